"""Goal: the holds and minimums of a bucket's policy are reported, replicated and guarded as Object Lock is,
and none ends in silence; P7. Method: two linked stores, of which the first has two partitions."""
import contextlib
import datetime
import io
import json
import tarfile

import pytest

from rig.remotes.linked import Linked, keys_of, versioned
from rig.server import Server, run_godwit
from rig.util import eventually, refused

HOLD = {"name": "court", "retention": {"hold": True}}
YEAR = {"name": "year", "retention": {"minimum": "1y"}}


def keys_flags(server, folder):
    (folder / "secret").write_text(server.credentials[1])
    return "--access-key", server.credentials[0], "--secret-file", str(folder / "secret")


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with Linked("--partitions", "2") as both:
        both.there.cli("remote", "add", "home", "--url", both.here.endpoint,
                       *keys_flags(both.here, tmp_path_factory.mktemp("keys")))
        yield both


def document(bucket, *rules):
    return {"version": 1, "bucket": bucket, "subject": "person", "rules": rules}


@pytest.fixture
def set_rules(tmp_path):
    def run(server, bucket, *rules):
        (tmp_path / "policy.json").write_text(json.dumps(document(bucket, *rules)))
        return server.cli("policy", "apply", str(tmp_path / "policy.json")).stderr.decode()
    return run


def link(pair, bucket, *flags):
    versioned(pair.root, bucket)
    pair.far.s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    if "--both" in flags:
        pair.here.cli("bucket", "set", bucket, "--object-lock", "on")
    pair.here.cli("link", "add", bucket, "dr", *flags)


def put(caller, bucket, key, **more):
    version = caller.s3.put_object(Bucket=bucket, Key=key, Body=b"x", **more)["VersionId"]
    return {"Bucket": bucket, "Key": key, "VersionId": version}


def lock(caller, version):
    head = caller.s3.head_object(**version)
    return head.get("ObjectLockLegalHoldStatus") == "ON", head.get("ObjectLockMode")


def settle(pair, bucket):
    def is_idle(server):
        links = json.loads(server.raw().request("GET", path="/-/links").body)["links"]
        return all(row["owed"] == 0 and row["existing"] != "walking" for row in links if row["bucket"] == bucket)
    eventually(lambda: is_idle(pair.here) and is_idle(pair.there) and is_idle(pair.here), timeout=120)


@pytest.mark.parametrize("bucket, flags", [("one-way", []), ("two-way", ["--both"])])
def test_locks_begin_and_end_on_both_sides(pair, set_rules, bucket, flags):
    link(pair, bucket, *flags)
    old = [put(pair.root, bucket, key) for key in "aabcd"]
    pair.root.s3.delete_object(Bucket=bucket, Key="b")
    settle(pair, bucket)
    said = set_rules(pair.here, bucket, HOLD, YEAR)
    assert ("Object Lock permanently" in said) == (not flags)
    new, own = put(pair.root, bucket, "new"), put(pair.root, bucket, "own", ObjectLockLegalHoldStatus="ON")
    settle(pair, bucket)
    for side in pair.root, pair.far:
        assert {lock(side, version) for version in (*old, new, own)} == {(True, "GOVERNANCE")}
        assert side.s3.get_object_legal_hold(**old[0])["LegalHold"] == {"Status": "ON"}
    assert (pair.root.s3.get_object_retention(**old[0])["Retention"] ==
            pair.far.s3.get_object_retention(**old[0])["Retention"])

    said = pair.here.cli("policy", "rm", bucket).stderr.decode()
    assert 'ends a hold: rule "court"' in said and "shortens a minimum" in said
    settle(pair, bucket)
    for side in pair.root, pair.far:
        assert {lock(side, version) for version in old} == {(False, None)}
        assert (lock(side, new), lock(side, own)) == ((False, "GOVERNANCE"), (True, "GOVERNANCE"))


def test_a_hold_of_both_sides_lasts_until_both_have_ended_it(pair, set_rules):
    link(pair, "shared", "--both")
    set_rules(pair.here, "shared", HOLD)
    version = put(pair.far, "shared", "theirs")
    eventually(lambda: lock(pair.far, version)[0])
    set_rules(pair.there, "shared", HOLD)
    for server, held in (pair.here, True), (pair.there, False):
        set_rules(server, "shared")
        settle(pair, "shared")
        eventually(lambda: lock(pair.root, version) == lock(pair.far, version) == (held, None))


def test_a_deletion_may_overtake_the_scan(pair, set_rules):
    link(pair, "hasty", "--removals")
    version = put(pair.root, "hasty", "old")
    set_rules(pair.here, "hasty", HOLD, YEAR)
    settle(pair, "hasty")
    with refused(403):
        pair.far.s3.delete_object(**version)
    pair.here.cli("job", "pause", "links")
    set_rules(pair.here, "hasty")
    pair.root.s3.delete_object(**version)
    pair.here.cli("job", "resume", "links")
    eventually(lambda: keys_of(pair.far, "hasty") == [])


def hold(caller, version, status):
    caller.s3.put_object_legal_hold(**version, LegalHold={"Status": status})


def retain(caller, version, year):
    retention = {"Mode": "GOVERNANCE", "RetainUntilDate": datetime.datetime(year, 6, 1)} if year else {}
    caller.s3.put_object_retention(**version, Retention=retention, BypassGovernanceRetention=True)


def test_the_source_ends_only_its_own_lock_and_a_client_of_the_replica_ends_all(pair):
    link(pair, "apart")
    pair.here.cli("bucket", "set", "apart", "--object-lock", "on")
    first, second = put(pair.root, "apart", "first"), put(pair.root, "apart", "second")
    for side, year in (pair.root, 2099), (pair.far, 2100):
        for version in first, second:
            hold(side, version, "ON")
            retain(side, version, year)
        settle(pair, "apart")
    for side, version in (pair.root, first), (pair.far, second):
        hold(side, version, "OFF")
        retain(side, version, None)
    settle(pair, "apart")
    assert (lock(pair.far, first), lock(pair.far, second)) == ((True, "GOVERNANCE"), (False, None))
    assert pair.far.s3.head_object(**first)["ObjectLockRetainUntilDate"].year == 2100


@pytest.mark.parametrize("bucket, flags", [("unheard", []), ("unheard-both", ["--both"])])
def test_the_end_of_a_rule_leaves_the_locks_of_the_other_side(pair, set_rules, bucket, flags):
    def failed():
        links = json.loads(pair.here.cli("link", "ls", "--json").stdout)["links"]
        return [(row["owed"], row["failed"]) for row in links if row["bucket"] == bucket] == [(1, 1)]

    link(pair, bucket, "--removals", *flags)
    held, retained, deleted = (put(pair.root, bucket, key) for key in ("held", "retained", "deleted"))
    set_rules(pair.here, bucket, HOLD, YEAR)
    settle(pair, bucket)
    for server in pair.here, pair.there:
        server.cli("job", "pause", "links")
    hold(pair.far, held, "ON")
    for version in retained, deleted:
        retain(pair.far, version, 2099)
    set_rules(pair.here, bucket)
    pair.root.s3.delete_object(**deleted)
    pair.here.cli("job", "resume", "links")
    expected = [(True, None), (False, "GOVERNANCE")]
    eventually(lambda: [lock(pair.far, held), lock(pair.far, retained)] == expected and failed(), timeout=120)
    assert lock(pair.far, deleted) == (False, "GOVERNANCE")
    pair.there.cli("job", "resume", "links")
    if flags:
        eventually(lambda: [lock(pair.root, held), lock(pair.root, retained)] == expected, timeout=120)


def test_a_hold_that_the_other_side_lifts_under_a_rule_stays_lifted(pair, set_rules):
    link(pair, "lifted", "--both")
    version = put(pair.root, "lifted", "k")
    set_rules(pair.here, "lifted", HOLD)
    for side, status in (pair.far, "ON"), (pair.root, "OFF"):
        settle(pair, "lifted")
        hold(side, version, status)
    settle(pair, "lifted")
    assert lock(pair.far, version)[0]
    set_rules(pair.here, "lifted")
    settle(pair, "lifted")
    assert lock(pair.root, version) == lock(pair.far, version) == (False, None)


def fill_beyond_a_page(pair, bucket):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for number in range(1200):
            tar.addfile(tarfile.TarInfo(f"a/{number}"))
    pair.root.s3.put_object(Bucket=bucket, Key="all.tar", Body=archive.getvalue(),
                            Metadata={"snowball-auto-extract": "true"})
    assert len(keys_of(pair.root, bucket)) == 1000


def test_the_scan_reaches_the_end_of_a_long_bucket(pair, set_rules):
    versioned(pair.root, "long")
    fill_beyond_a_page(pair, "long")
    pair.far.s3.create_bucket(Bucket="long", ObjectLockEnabledForBucket=True)
    pair.here.cli("link", "add", "long", "dr", "--prefix", "z")
    last = put(pair.root, "long", "z")
    settle(pair, "long")
    set_rules(pair.here, "long", {"name": "law", "prefix": "z", "retention": {"minimum": "1y", "mode": "compliance"}})
    settle(pair, "long")
    assert lock(pair.far, last) == (False, "COMPLIANCE")


def test_a_hold_reaches_the_other_site(set_rules, tmp_path):
    with Linked() as sites:
        sites.there.cli("site", "join", sites.here.endpoint, *keys_flags(sites.here, tmp_path))
        versioned(sites.root, "group")
        version = put(sites.root, "group", "old")
        eventually(lambda: sites.there.raw().request("HEAD", path="/group/old").status == 200)
        set_rules(sites.here, "group", HOLD)
        eventually(lambda: lock(sites.far, version)[0], timeout=60)
        set_rules(sites.here, "group")
        eventually(lambda: not lock(sites.far, version)[0], timeout=60)


def test_no_restart_or_restore_ends_a_lock(set_rules, tmp_path):
    file, backup = tmp_path / "store.json", str(tmp_path / "backup")
    file.write_text(json.dumps({"buckets": {name: {"policy": document(name)} for name in ("held", "free")}}))
    with contextlib.closing(Server(flags=["--apply", str(file)])) as server:
        server.cli("catalogue", "backup", "--output", backup)
        set_rules(server, "held", HOLD, YEAR)
        server.restart()
        again = server.cli("apply", str(file))
        assert again.stdout == b"no difference\n" and b"the hold of rule court stays" in again.stderr
        assert json.loads(server.cli("policy", "show", "held").stdout)["rules"] == [HOLD, YEAR]
        server.stop()
        said = run_godwit("catalogue", "restore", "--data", server.data, "--from", backup, "--force")
        assert "Policies that keep a later hold or minimum: 1" in said.stdout
        assert json.loads(server.start().cli("policy", "show", "held").stdout)["rules"] == [HOLD, YEAR]


@pytest.fixture
def declare(pair, tmp_path):
    def run(bucket, minimum, *flags):
        policy = document(bucket, {"name": "keep", "retention": {"minimum": minimum}})
        (tmp_path / "store.json").write_text(json.dumps({"buckets": {bucket: {"policy": policy}}}))
        return pair.here.cli("apply", str(tmp_path / "store.json"), *flags, check=False)
    return run


def retained_days(caller, version):
    head = caller.s3.head_object(**version)
    return round((head["ObjectLockRetainUntilDate"] - head["LastModified"]) / datetime.timedelta(days=1))


def test_a_file_lowers_a_minimum_only_for_new_objects(pair, declare):
    pair.root.s3.create_bucket(Bucket="lowered")
    fill_beyond_a_page(pair, "lowered")
    old = [{"Bucket": "lowered", "Key": f"a/{number}", "VersionId": "null"} for number in range(0, 1200, 37)]
    pair.here.cli("bucket", "set", "lowered", "--versioning", "on")
    pair.far.s3.create_bucket(Bucket="lowered", ObjectLockEnabledForBucket=True)
    pair.here.cli("link", "add", "lowered", "dr", "--prefix", "z")
    replicated = [put(pair.root, "lowered", "z"), put(pair.root, "lowered", "z")]
    pair.root.s3.delete_object(Bucket="lowered", Key="z")
    assert declare("lowered", "900d").returncode == 0
    replicated.append(put(pair.root, "lowered", "z-under-the-rule"))
    settle(pair, "lowered")

    assert b"existing versions keep" in declare("lowered", "30d", "--check").stderr
    done = declare("lowered", "30d")
    assert done.returncode == 0, done.stderr
    assert retained_days(pair.root, put(pair.root, "lowered", "new")) == 30
    assert {retained_days(pair.root, version) for version in old + replicated} == {900}
    settle(pair, "lowered")
    assert {retained_days(pair.far, version) for version in replicated} == {900}
    again = declare("lowered", "30d")
    assert (again.stdout, again.stderr) == (b"no difference\n", b"")


def test_a_lowered_rule_keeps_its_hold(pair, declare, set_rules):
    versioned(pair.root, "disputed")
    set_rules(pair.here, "disputed", {"name": "keep", "retention": {"minimum": "900d", "hold": True}})
    assert b"the hold of rule keep stays" in declare("disputed", "30d").stderr
    new = put(pair.root, "disputed", "new")
    assert (lock(pair.root, new), retained_days(pair.root, new)) == ((True, "GOVERNANCE"), 30)


def test_a_minimum_stays_if_a_version_cannot_take_it_over(pair, declare):
    pair.root.s3.create_bucket(Bucket="mixed", ObjectLockEnabledForBucket=True)
    put(pair.root, "mixed", "strict", ObjectLockMode="COMPLIANCE",
        ObjectLockRetainUntilDate=datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=2))
    assert declare("mixed", "900d").returncode == 0
    done = declare("mixed", "30d")
    assert done.returncode == 1 and b"strict has another retention" in done.stderr, done
    assert b"900d" in pair.here.cli("policy", "show", "mixed").stdout


@pytest.mark.parametrize("mode", ["governance", "compliance"])
def test_a_retention_that_a_rule_would_override_is_refused(pair, set_rules, mode):
    bucket = f"undercut-{mode}"
    versioned(pair.root, bucket)
    old = put(pair.root, bucket, "kept/old")
    set_rules(pair.here, bucket, {"name": "keep", "prefix": "kept/", "retention": {"minimum": "100y", "mode": mode}})
    for version in old, put(pair.root, bucket, "kept/new"):
        for year in None, 2099:
            with pytest.raises(pair.root.s3.exceptions.ClientError, match="AccessDenied.*A rule .* until"):
                retain(pair.root, version, year)
        shown = pair.root.s3.get_object_retention(**version)["Retention"]
        pair.root.s3.put_object_retention(**version, Retention=shown)
    other = put(pair.root, bucket, "other")
    for year in 2099, None:
        retain(pair.root, other, year)
    assert lock(pair.root, other) == (False, None)
