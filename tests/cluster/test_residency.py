"""Goal: what a bucket's policy keeps in some zones never stands elsewhere, and
what was there before moves; P7.

Method: the example of docs/operate/POLICY.md over servers in three zones; where each
shard lies is asked of the store (godwit explain), also while a server is down.
"""
import json
import random
from pathlib import Path

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster
from rig.s3.policy_example import example
from rig.cluster.waiting import until
from rig.storage.mistakes import assert_has

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

SMALL, LARGE = b"small" * 9, random.Random(1).randbytes(700_000)
HOME = {"de-1", "de-2"}


def zones(member, key):
    told = member.cli("explain", f"s3://clinic/{key}", "--json")
    assert told.returncode == 0, told.stderr
    told = json.loads(told.stdout)
    if told["kept"] == "catalogue":
        return {"everywhere"}
    return {shard["zone"] for chunk in told["chunks"]
            for shard in chunk["shards"]}


def test_a_bucket_keeps_to_its_zones(tmp_path):
    file = tmp_path / "policy.json"
    policy = example("clinic")
    with Cluster(3, zones=["de-1", "de-2", "us"],
                 flags=["--drives", "2", "--segment-bytes", "16MiB"]) as c:
        one, two, three = c.live()

        def godwit(*arguments, refused=None):
            result = one.cli(*arguments)
            assert (result.returncode == 0) == (refused is None), result
            assert refused is None or refused in result.stderr
            return result.stdout

        def apply(zones, **more):
            file.write_text(json.dumps(
                {**policy, "residency": {"data": zones}}))
            godwit("policy", "apply", str(file), **more)
        for bucket in ("clinic", "other"):
            assert c.raw(0).request("PUT", bucket).status == 200
        for key, body in (("before", LARGE), ("tiny", SMALL)):
            assert c.raw(2).put("clinic", key, body).status == 200
        godwit("kms", "create", "clinic")
        upload = {"uploadId": c.raw(0).request("POST", "clinic", "parts", {"uploads": ""}, {
            "x-amz-server-side-encryption": "aws:kms",
            "x-amz-server-side-encryption-aws-kms-key-id": "clinic"}).xml.findtext("UploadId")}

        def put_part():
            return c.raw(0).request("PUT", "clinic", "parts", {**upload, "partNumber": "1"},
                                    body=LARGE).headers.get("etag")

        def complete(etag):
            return c.raw(0).request("POST", "clinic", "parts", upload, body=(
                "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
                f"<ETag>{etag}</ETag></Part></CompleteMultipartUpload>").encode())
        early = put_part()
        home = policy["residency"]["data"]
        file.write_text(json.dumps(policy))
        assert ("the policy would be refused: residency.data: the erasure code 4+2 is meant "
                "to survive") in godwit("policy", "dry-run", str(file))
        apply(["mars"], refused="residency.data: there is no zone mars")
        apply(home, refused="4+2 is meant to survive the loss of any 2 drives")
        godwit("bucket", "set", "clinic", "--ec", "1+1")
        file.write_text(json.dumps(policy))
        report = godwit("policy", "dry-run", str(file), "--json")
        report = json.loads(report)
        assert (report["elsewhere"], report["refused"]) == (2, [])
        apply(home)
        until(lambda: all(zones(one, key) <= HOME
                          for key in ("before", "tiny")))

        def holds(key, body):
            """Through every server, once it has heard of the layout."""
            for i, member in enumerate(c.live()):
                name = f"{key}{i}"
                until(lambda: member.raw().put("clinic", name, body).status
                      == 200)
                assert zones(member, name) <= HOME
        holds("small", SMALL)
        holds("large", LARGE)
        refusal = complete(early)
        assert refusal.code == "InvalidPart" and b"outside the zones" in refusal.body, refusal
        assert complete(put_part()).status == 200
        assert zones(one, "parts") <= HOME
        copied = three.raw().request(
            "PUT", "other", "copy",
            headers={"x-amz-copy-source": "/clinic/before"})
        assert copied.status == 200, copied
        c.settle()  # a write may have left out a slow drive
        two.kill9()
        holds("away", LARGE)  # the other drives of the zones stand in
        for member in c.live():
            assert_has(member, {"before": LARGE, "tiny": SMALL}, "clinic")
            assert_has(member, {"copy": LARGE}, "other")


@pytest.mark.slow
def test_copies_behind_the_walk_move_too(tmp_path):
    """The walk is paused in the large object, which takes it some seconds. Only an encrypted object
    shares its bytes with its copy, because the policy demands encryption."""
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": "clinic", "residency": {"data": ["de-1"]}}))
    with Cluster(1, zones=["de-1"], flags=["--drives", "2", "--ec", "1+1", "--recode-rate", "1", "--partitions", "1",
                                           "--segment-bytes", "16MiB"]) as c:
        one = c.members[0]
        assert one.raw().request("PUT", "clinic").status == 200
        for key, body in ("first", SMALL), ("large", LARGE * 3), ("tiny", SMALL):
            assert one.raw().put("clinic", key, body).status == 200
        assert one.raw().put("clinic", "sealed", SMALL, [("x-amz-server-side-encryption", "AES256")]).status == 200
        applied = one.cli("policy", "apply", str(file))
        assert applied.returncode == 0, applied
        until(lambda: zones(one, "first") == {"de-1"})
        assert one.cli("job", "pause", "recode").returncode == 0
        for key in "tiny", "sealed":
            copied = one.raw().request("PUT", "clinic", f"copy-{key}", headers={"x-amz-copy-source": f"/clinic/{key}"})
            assert copied.status == 200, copied
        assert one.cli("job", "resume", "recode").returncode == 0
        until(lambda: not json.loads(one.cli("bucket", "show", "clinic", "--json").stdout)["recoding"]["wanted"])
        report = json.loads(one.cli("policy", "dry-run", str(file), "--json").stdout)
        assert report["elsewhere"] == 0
        assert_has(one, {"copy-tiny": SMALL, "copy-sealed": SMALL}, "clinic")


def has_bytes(folder, secret):
    def has(path):
        try:
            return path.is_file() and secret in path.read_bytes()
        except FileNotFoundError:
            return False
    return any(has(path) for path in Path(folder).rglob("*"))


def test_a_server_that_joins_abroad_gets_no_old_bytes(tmp_path):
    tiny, large = b"in the catalogue", b"in a chunk"
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": "clinic",
                                "residency": {"data": ["de-1", "de-2"]}}))
    with Cluster(3, zones=["de-1", "de-2", "us"],
                 flags=["--drives", "2", "--ec", "1+1", "--gc-delay", "1h",
                        "--segment-bytes", "16MiB"]) as c:
        one = c.members[0]
        for bucket in ("clinic", "other"):
            assert one.raw().request("PUT", bucket).status == 200
        objects = {"tiny": tiny, **{f"k{i}": large * 30_000 for i in range(20)}}
        for key, body in objects.items():
            assert one.raw().put("clinic", key, body).status == 200
        assert has_bytes(f"{one.data}/meta", tiny)
        applied = one.cli("policy", "apply", str(file))
        assert applied.returncode == 0, applied
        until(lambda: not any(has_bytes(f"{m.data}/meta", tiny) for m in c.members), 60)
        assert "can leave old copies outside the zones" in applied.stderr

        late = c.add("cn").start(one.peer_address, one.token())
        until(lambda: one.status()["cluster"]["layout"]["moves_held"] > 0)
        assert "wait until the data of a new residency" in one.cli("status").stdout
        # Drives in the zones get their share meanwhile, so the mover has been at work.
        c.add("de-2").start(one.peer_address, one.token())
        until(lambda: all(d["slots"] > 0 for d in one.status()["cluster"]["drives"][-2:]))
        assert not has_bytes(late.data, large)

        # An erasure deletes all garbage at once.
        assert one.raw().put("other", "k", b"x").status == 200
        assert one.cli("erase", "s3://other/k", "--wait", timeout=120).returncode == 0
        c.spread(120)
        assert not has_bytes(late.data, large) and not has_bytes(late.data, tiny)
        assert_has(late, objects, "clinic")


def test_a_policy_keeps_every_server_in_its_zones(tmp_path):
    """Names and wrapped keys are on every server: so none stands elsewhere."""
    file = tmp_path / "policy.json"
    home = ["de-1", "de-2"]
    file.write_text(json.dumps({
        "version": 1, "bucket": "clinic", "rules": [{"name": "all"}],
        "residency": {"data": home, "catalogue": home, "keys": home,
                      "repair": home}}))
    with Cluster(3, zones=["de-1", "de-2", "us"], start=False,
                 flags=["--drives", "2", "--ec", "1+1",
                        "--segment-bytes", "16MiB"]) as c:
        one, _, abroad = c.members
        abroad.more = ["--roles", "gateway"]
        c.start()
        assert c.raw(0).request("PUT", "clinic").status == 200
        # The second code is too wide for the drives: nor does the first come.
        rules = [{"name": ec, "prefix": f"{ec}/",
                  "recode": {"after": "90d", "ec": ec}} for ec in ("1+2", "6+3")]
        (tmp_path / "codes.json").write_text(json.dumps(
            {"version": 1, "bucket": "clinic", "rules": rules}))
        refused = one.cli("policy", "apply", str(tmp_path / "codes.json"))
        assert "rules[1].recode.ec" in refused.stderr, refused
        assert one.status()["cluster"]["layout"]["groups"] == 256
        told = one.cli("policy", "dry-run", str(file))
        assert "is in zone us" in told.stdout, told
        refused = one.cli("policy", "apply", str(file))
        assert refused.returncode != 0 and " in us)" in refused.stderr, refused
        assert one.cli("node", "remove", "3").returncode == 0
        abroad.stop()
        assert one.cli("policy", "apply", str(file)).returncode == 0
        late = c.add("us")
        late.may_end = True
        late.spawn(one.peer_address, one.token())
        assert late.ended() != 0
        assert "a bucket's policy does not allow servers in this zone" in (
            late.log())
        c.add("de-2").start(one.peer_address, one.token())
