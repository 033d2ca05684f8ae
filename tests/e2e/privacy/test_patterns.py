"""Goal: a pattern in a rule or an erasure takes one kind of data from every device, and nothing else. It is refused
where it would not do that.

Method: keys that lie just beside those that match. A relay makes a site look like release 0.8.0.
"""
import contextlib
import json
import pathlib

import pytest

from rig.remotes.disguises import Plain
from rig.remotes.link_ends import Ends, restore
from rig.remotes.site_group import Site, wait_until_synced
from rig.server import Server
from rig.util import eventually

CAM = "fleet/*/cam/"
MATCHING = ["fleet/*/cam/a", "fleet/d1/cam/", "fleet/d1/cam/a", "fleet/d2/cam/2027/b"]
OTHERS = ["fleet//cam/a", "fleet/cam/a", "fleet/d1/cam", "fleet/d1/camera/a", "fleet/d1/temp/a", "fleet/n/d3/cam/a",
          "other/d1/cam/a"]


@pytest.fixture(scope="module")
def server():
    with contextlib.closing(Server(flags=["--lifecycle-interval", "100ms"])) as s:
        yield s


@pytest.fixture(scope="module")
def s3(server):
    return server.client()


def fill(s3, bucket):
    for key in MATCHING + OTHERS:
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")


def keys(s3, bucket):
    return [v["Key"] for v in s3.list_object_versions(Bucket=bucket).get("Versions", [])]


def policy(server, verb, bucket, *rules):
    document = {"version": 1, "bucket": bucket, "rules": [{"name": f"r{i}", **rule} for i, rule in enumerate(rules)]}
    file = pathlib.Path(server.data, "rules.json")
    file.write_text(json.dumps(document))
    return server.cli("policy", verb, str(file), check=False, text=True)


def refusal(done):
    assert done.returncode != 0, done
    return done.stderr


def test_a_rule_expires_and_holds_by_its_pattern(server, s3, bucket):
    fill(s3, bucket)
    month = {"pattern": CAM, "retention": {"maximum": "30d"}}
    assert f'for keys that match "{CAM}"' in policy(server, "dry-run", bucket, month).stdout
    assert 'write "pattern": "fleet/*/temp/"' in refusal(policy(server, "apply", bucket, {"prefix": "fleet/*/temp/"}))
    assert policy(server, "apply", bucket, month).returncode == 0
    explained = server.cli("policy", "explain", f"s3://{bucket}/fleet/d1/cam/a", text=True).stdout
    assert f"rules: r0 (pattern {CAM})" in explained and "by rule r0" in explained
    assert policy(server, "apply", bucket, {"pattern": CAM, "retention": {"maximum": "1ms"}},
                  {"pattern": "*/d2/", "retention": {"hold": True}}).returncode == 0
    eventually(lambda: keys(s3, bucket) == sorted([*OTHERS, "fleet/d2/cam/2027/b"]), timeout=90)


def test_an_erasure_takes_a_pattern_only_when_it_is_told_to(server, s3, bucket):
    def erase(path, *flags):
        return server.cli("erase", f"s3://{bucket}/{path}", *flags, check=False, text=True)

    fill(s3, bucket)
    for key in "fleet/d1/cam/big", "fleet/d1/camera/big":
        s3.create_multipart_upload(Bucket=bucket, Key=key)
    assert "only with --pattern" in refusal(erase("fleet/*/temp/", "--recursive"))
    assert "must end in /" in refusal(erase("fleet/*/cam", "--pattern"))
    assert "cannot match sealed names" in refusal(erase(CAM, "--pattern", "--names", "owner.key"))
    assert server.raw().request("POST", path="/-/erasures", query={"bucket": bucket, "pattern": ""}).status == 400
    assert "would erase 1 version " in erase(CAM, "--recursive", "--dry-run").stdout
    assert "would erase 4 versions " in erase(CAM, "--pattern", "--dry-run").stdout
    assert erase(CAM, "--pattern").returncode == 0
    assert keys(s3, bucket) == OTHERS
    assert [u["Key"] for u in s3.list_multipart_uploads(Bucket=bucket)["Uploads"]] == ["fleet/d1/camera/big"]
    assert f"s3://{bucket} with the pattern {CAM}" in server.cli("erase", "ls", text=True).stdout


def test_a_pattern_for_sealed_names_is_refused(server, bucket):
    sealed = {"prefix": "fleet/", "privacy": {"names": "sealed"}}
    assert "names are sealed there" in refusal(policy(server, "apply", bucket, sealed, {"pattern": CAM}))
    assert policy(server, "apply", bucket, sealed).returncode == 0
    assert "names are sealed there" in refusal(server.cli("erase", f"s3://{bucket}/{CAM}", "--pattern", check=False, text=True))


def test_an_erasure_reaches_the_replicas_and_outlasts_a_restore(tmp_path):
    with contextlib.closing(Ends()) as ends:
        here, there = ends.new_bucket()
        bucket = here.bucket["Bucket"]
        here.link("godwit")
        fill(here.s3, bucket)
        here.drain()
        here.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
        receipt = here.erase(f"s3://{bucket}/{CAM}", "--pattern")
        assert [receipt("selector"), receipt("key"), receipt("versions")] == ["pattern", CAM, len(MATCHING)]
        eventually(lambda: receipt() == "confirmed", timeout=90)
        assert there.keys() == OTHERS
        restore(here.server, tmp_path / "backup")
        assert here.keys() == OTHERS
        assert [e["selector"] for e in here.erasures()] == ["pattern"]


class BeforePatterns(Plain):
    hidden = ("transfer-encoding", "connection")
    is_old = True

    def edit(self, request, headers, body):
        return body.replace(b'"takes_patterns"', b'"unknown"') if self.is_old else body


def test_a_rule_waits_until_every_site_reads_patterns(make_server):
    a, b = Site(make_server()), Site(make_server())
    hold = {"pattern": CAM, "retention": {"hold": True}}
    with BeforePatterns(b.server.port) as relay, contextlib.closing(a.line), contextlib.closing(b.line):
        b.url = relay.url
        a.s3.create_bucket(Bucket="shared")
        assert policy(a.server, "apply", "shared", hold).returncode == 0
        for one, other in (a, b), (b, a):
            assert "cannot read a rule with a pattern" in refusal(one.join(other, check=False, text=True))
        a.cli("policy", "rm", "shared")
        b.join(a)
        wait_until_synced(a, b)
        assert "cannot read a rule with a pattern" in refusal(policy(a.server, "apply", "shared", hold))
        relay.is_old = False
        assert policy(a.server, "apply", "shared", hold).returncode == 0
        wait_until_synced(a, b)
        assert b.admin("GET", "policy", {"bucket": "shared", "key": "fleet/d1/cam/a"})["rules"][0]["pattern"] == CAM
