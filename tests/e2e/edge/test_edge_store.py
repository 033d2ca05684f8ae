"""An agent and a real store: what a device takes is in the store exactly once,
byte for byte, after kills of both sides.

The bucket keeps its versions, so whatever is stored twice is seen.
"""
import os
import re
import subprocess
import time
import urllib.parse

from rig.edge import edge_at_store
from rig.edge import edge_device
from rig.edge import seal_reference
from rig import util
from rig.edge.edge_agent import enroll

store = edge_at_store.store  # a fixture
make_device = edge_at_store.make_device  # a fixture
KIB = 1024
MIB = 1 << 20
SIZES = [0, 1, 300, 4096, 65536, 65537, 200 * KIB, 256 * KIB, 3 * MIB + 17]


def test_what_a_device_takes_is_in_the_store(make_device, store, tmp_path):
    d = make_device()
    sent = {f"{size}": util.blob(size) for size in SIZES}
    for name, body in sent.items():
        d.give(name, body, Content_Type="text/x", x_amz_meta_Unit="C")
    d.flush()
    d.proper(sent)
    for name in ("300", str(3 * MIB + 17)):
        _, o = d.read(name)
        assert o["ContentType"] == "text/x"
        assert o["Metadata"]["unit"] == "C"
        assert o["Metadata"]["godwit-device"] == d.name
        assert re.fullmatch(r"20\d\d-\d\d-\d\dT.*Z",
                            o["Metadata"]["godwit-device-time"])
        out = store.cli("cat", f"sensors/{d.key(name)}", "--identity", d.owner,
                        "--ca", store.tls_ca)
        assert out.stdout == sent[name]
    # A delete is a delete there.
    assert d.ask("DELETE", "/sensors/" + d.key("300"))[0] == 204
    d.flush()
    assert d.versions()["300"] == 2
    # The operator sees it.
    end = time.monotonic() + 30
    while not re.search(f"delivered +{len(SIZES) + 1}\n",
                        edge_device.edge(store, "show", d.name)):
        assert time.monotonic() < end, edge_device.edge(store, "show", d.name)
        time.sleep(0.1)


def test_files_of_age_that_any_age_opens(make_device, store, tmp_path):
    d = make_device(seal="age")
    assert b"age-encryption" not in d.spool()
    sent = {f"{size}": util.blob(size) for size in SIZES}
    for name, body in sent.items():
        d.give(name, body)
    d.kill()
    d.start()
    assert b"age-encryption.org/v1" in d.spool()
    d.flush()
    assert d.versions() == dict.fromkeys(sent, 1)
    for name, body in sent.items():
        stored = store.boto.get_object(
            Bucket="sensors", Key=d.key(name))["Body"].read()
        out = subprocess.run([util.need("age"), "-d", "-i", d.owner],
                             input=stored, capture_output=True, check=True)
        assert out.stdout == body
    out = store.cli("cat", f"sensors/{d.key('300')}", "--identity", d.owner,
                    "--ca", store.tls_ca)
    assert out.stdout == sent["300"]
    d.stop()
    out = d.command("run", "--format", "zip")
    assert out.returncode == 2 and "godwit or age" in out.stderr


def test_what_is_sealed_to_the_cluster_it_opens(make_device, store):
    d = make_device("--local-read", seal="cluster")
    marker = b"seen by readers alone "
    sent = {f"{size}": (marker * (size // 22 + 1))[:size] for size in SIZES}
    for name, body in sent.items():
        d.give(name, body, Content_Type="text/x", x_amz_meta_Unit="C")
    assert marker not in d.spool()
    d.flush()
    assert d.versions() == dict.fromkeys(sent, 1)
    listed = {o["Key"]: o for o in store.boto.list_objects_v2(
        Bucket="sensors", Prefix=d.name + "/")["Contents"]}
    for name, body in sent.items():
        o = store.boto.get_object(Bucket="sensors", Key=d.key(name))
        assert o["Body"].read() == body, name
        assert o["ETag"] == util.etag(body) == listed[d.key(name)]["ETag"]
        assert o["ContentLength"] == len(body) == listed[d.key(name)]["Size"]
        assert o["ContentType"] == "text/x" and o["Metadata"]["unit"] == "C"
        assert o["ServerSideEncryption"] == "AES256"
    large = str(SIZES[-1])
    part = store.boto.get_object(Bucket="sensors", Key=d.key(large),
                                 Range="bytes=1048570-1048600")
    assert part["Body"].read() == sent[large][1048570:1048601]
    assert not store.boto.list_multipart_uploads(
        Bucket="sensors", Prefix=d.name + "/").get("Uploads")
    # On no disk of the server either (P7).
    for folder, _, names in os.walk(store.data):
        for name in names:
            with open(os.path.join(folder, name), "rb") as f:
                assert marker not in f.read(), name
    # A new master key: what was sealed to the old one opens still.
    store.cli("kms", "rotate", "s3", "--ca", store.tls_ca)
    d.give("old", b"old")
    d.flush()
    o = store.boto.get_object(Bucket="sensors", Key=d.key("old"))
    assert o["Body"].read() == b"old"


def test_what_the_cluster_has_is_read_by_way_of_a_cache(make_device, store):
    d = make_device("--cache", "8MiB", seal="cluster", rights=["--read"])

    def put(name, body):
        store.boto.put_object(Bucket="sensors", Key=d.key(name), Body=body,
                              ContentType="text/x", Metadata={"unit": "C"})

    def get(name, method="GET"):
        status, body, fields = d.ask(method, "/sensors/" + d.key(name))
        return status, body, fields.get("x-godwit-cache")

    def cached():
        return d.status()["cached_objects"]

    marker = b"kept for bad days "
    sent = {str(size): (marker * (size // 18 + 1))[:size]
            for size in (0, 300, MIB, 3 * MIB + 17)}
    for name, body in sent.items():
        put(name, body)
        status, got, fields = d.ask("HEAD", "/sensors/" + d.key(name))
        assert status == 200 and int(fields["Content-Length"]) == len(body)
    assert cached() == 0
    for _ in range(2):
        for name, body in sent.items():
            status, got, fields = d.ask("GET", "/sensors/" + d.key(name))
            assert status == 200 and got == body, name
            assert fields["ETag"] == util.etag(body)
            assert fields["Content-Type"] == "text/x"
            assert fields["x-amz-meta-unit"] == "C"
            assert fields["x-godwit-cache"] == "current"
    assert d.status()["cache_given"] == 8 and cached() == 4
    # The newest, always: changed there, deleted there, put here, deleted here.
    put("300", b"new")
    assert get("300") == (200, b"new", "current")
    store.boto.delete_object(Bucket="sensors", Key=d.key("0"))
    assert get("0")[0] == 404 and cached() == 3
    store.kill9()  # so that it waits on the device
    d.give("300", b"newer")
    assert get("300")[0] == 403 and cached() == 2  # no local key
    store.start()
    d.flush()
    assert get("300") == (200, b"newer", "current")
    # It has its bound: what was not read for the longest time went.
    put("other", os.urandom(5 * MIB))
    assert len(get("other")[1]) == 5 * MIB
    assert d.status()["cached_bytes"] <= 8 * MIB
    put("huge", bytes(9 * MIB))
    assert get("huge")[0] == 507
    assert get("300")[0] == 200
    # Without a link, and after a restart, as it was.
    store.kill9()
    assert get("300") == (200, b"newer", "unchecked")
    assert get("300", "HEAD") == (200, b"", "unchecked")
    assert get("unseen")[0] == 503
    d.kill()
    for name in os.listdir(os.path.join(d.data, "cache")):
        with open(os.path.join(d.data, "cache", name), "rb") as f:
            assert marker not in f.read()
    d.start()
    assert get("300") == (200, b"newer", "unchecked")
    assert d.ask("DELETE", "/sensors/" + d.key("300"))[0] == 204
    assert get("300")[0] == 404
    store.start()
    d.flush()
    assert get("300")[0] == 404
    # Not without the right.
    assert d.ask("GET", "/sensors/another/key")[0] == 403


def test_names_that_only_their_owner_reads(make_device, store, tmp_path):
    owner = str(tmp_path / "owner.key")
    d = make_device("--cache", "8MiB", rights=["--read", "--names", owner])
    assert d.status()["below"] == f"sensors/{d.name}/"

    def cli(*arguments):
        out = store.cli(*arguments, "--names", owner, "--ca", store.tls_ca)
        return out.stdout

    def keys():
        page = store.boto.list_object_versions(Bucket="sensors")
        return {v["Key"] for v in page.get("Versions", [])}

    before = keys()
    sent = {"site/7/cow.json": b"moo", "site/7/more/\u00e4 b": b"x",
            "site/8/large": util.blob(300 * KIB)}
    for name, body in sent.items():
        d.ask("PUT", "/" + urllib.parse.quote("sensors/" + d.key(name)), body)
    assert d.ask("PUT", "/sensors/other/key", b"x")[0] == 403
    assert d.ask("PUT", "/sensors/" + d.key("k" * 760), b"x")[0] == 400
    d.flush()
    seen = keys() - before
    assert len(seen) == 3
    for word in (d.name, "site", "cow", "large", "json"):
        assert word not in "".join(seen)
    folder = f"s3://sensors/{d.name}/site/7/"
    listed = cli("ls", folder).decode()
    assert sorted(re.findall(r"(\S+)$", listed, re.M)) == ["cow.json", "more/"]
    for name, body in sent.items():
        assert cli("cat", f"s3://sensors/{d.key(name)}", "--identity",
                   owner) == body
    # The device finds them again, and deletes what it means.
    path = "/sensors/" + d.key("site/7/cow.json")
    status, body, _ = d.ask("GET", path)
    assert status == 200
    assert seal_reference.open_envelope(d.own, body)[1] == b"moo"
    assert d.ask("DELETE", path)[0] == 204
    d.flush()
    assert "cow.json" not in cli("ls", folder).decode()
    assert d.ask("GET", path)[0] == 404


def test_odd_keys_arrive_in_a_batch_and_in_parts(make_device, store):
    d = make_device()
    odd = ["a//b", "./x", "../x", "/", "x/", "+", "a b", "%41", "?", "#x", "&=",
           "'\"<>", "\u00e4\u20ac\U0001f600", "\x01\x7f", "a\nb", ";:@$,!~*()",
           "k" * (1023 - len(d.name))]
    sent = {}
    for name in odd:
        for tail, size in ("", 300), ("L", 300 * KIB):
            sent[tail + name] = util.blob(size, len(sent))
    sent.pop("L" + odd[-1])
    for name, body in sent.items():
        d.ask("PUT", "/" + urllib.parse.quote("sensors/" + d.key(name)), body)
    assert d.status()["accepted_objects"] == len(sent)
    d.flush()
    assert d.status()["refused_objects"] == 0, d.text()
    d.proper(sent)


def test_metadata_arrive_in_a_batch_and_in_parts(make_device, store):
    """As much as S3 allows, and what the agent adds does not count."""
    d = make_device()
    meta = {f"x-amz-meta-m{i:02}": "v" * 61 for i in range(32)}
    assert sum(len(k) - 11 + len(v) for k, v in meta.items()) == 2048
    sent = {"small": util.blob(300), "large": util.blob(300 * KIB)}
    for name, body in sent.items():
        d.give(name, body, **meta)
    d.flush()
    assert d.status()["refused_objects"] == 0, d.text()
    d.proper(sent)
    for name in sent:
        have = d.read(name)[1]["Metadata"]
        assert have["m31"] == "v" * 61 and len(have) == 34


def test_below_its_prefix_alone(make_device):
    d = make_device()
    assert d.ask("PUT", "/sensors/other/key", b"x")[0] == 403
    assert d.status()["below"] == f"sensors/{d.name}/"


def test_a_revoked_device_keeps_its_objects(make_device, store):
    d = make_device()
    d.flush()
    edge_device.edge(store, "revoke", d.name)
    sent = {f"r{i}": util.blob(300, i) for i in range(20)}
    for name, body in sent.items():
        d.give(name, body)
    out = d.command("flush")
    assert out.returncode == 1 and "403" in out.stderr, out.stderr
    st = d.status()
    assert st["objects"] == 20 and st["refused_objects"] == 0
    assert st["last_error"] != ""
    d.stop()
    assert enroll(d.data, d.url, d.code()).returncode == 0
    d.start()
    d.flush()
    d.proper(sent)


def test_a_revoked_device_keeps_its_large_objects(make_device, store):
    """What is refused is the device, not the object: not even after many
    tries is it given up."""
    d = make_device()
    d.flush()
    edge_device.edge(store, "revoke", d.name)
    sent = {"large": util.blob(MIB, 5)}
    d.give("large", sent["large"])
    for _ in range(4):
        d.command("flush")
    st = d.status()
    assert st["objects"] == 1 and st["refused_objects"] == 0, st
    d.stop()
    assert enroll(d.data, d.url, d.code()).returncode == 0
    d.start()
    d.flush()
    d.proper(sent)
