"""Goal: a restore says what it undoes, applies erasures again, deletes nothing
until it is confirmed, gives out no identifier twice, and can be undone.

Method: a single server whose flags make it delete at once what it thinks it
may."""
import base64
import json
import os
import pathlib
import shutil

import pytest

from rig.edge import edge_device
from rig.storage.mirrored import NO_MIRROR
from rig.storage.mistakes import (HASTY, LARGE, alarms, asides, assert_has, fill,
                                  let_jobs_run, shards, status, undo_restore)
from rig.jobs import run_job
from rig.server import free_port, run_godwit
from rig.access.users import code
from rig.util import blob, eventually

FOR_EVER = "2999-01-01T00:00:00Z"
SSE = {"x-amz-server-side-encryption": "AES256"}


def make_store(make_server, tmp, *flags):
    drives = [x for i in range(6) for x in ("--drive", f"{tmp}/drive{i}")]
    s = make_server(*HASTY, "--lifecycle-interval", "100ms", *drives, *flags)
    s.backup = tmp + "/backup"
    s.s3 = s.client()
    s.s3.create_bucket(Bucket="bkt")
    return s


@pytest.fixture
def store(make_server, tmp):
    return make_store(make_server, tmp)


@pytest.fixture(params=("1", "3"))
def partitioned(request, make_server, tmp):
    return make_store(make_server, tmp, "--partitions", request.param)


def back_up(s):
    s.cli("catalogue", "backup", "--output", s.backup)


def restore(s, *more, ok=True):
    s.stop()
    result = run_godwit("catalogue", "restore", "--data", s.data, "--from",
                        s.backup, *more)
    assert (result.returncode == 0) == ok, result
    return result.stdout


def erasures(s):
    return {e["id"]: e for e in json.loads(
        s.cli("erase", "ls", "--json").stdout)["erasures"]}


def erase(s, *what):
    """Returns the number of the request, once it has had its pass."""
    before = erasures(s)
    s.cli("erase", *what)
    number, = set(erasures(s)) - set(before)
    eventually(lambda: erasures(s)[number]["state"] != "running")
    return number


def test_a_restore_can_be_undone(partitioned):
    s = partitioned
    old = fill(s, "old")
    back_up(s)
    new = fill(s, "new", headers=SSE)
    restore(s, "--force")
    s.start()
    assert s.raw().get("bkt", "new0").status == 404
    assert s.raw().delete("bkt", "old0").status == 204
    s.s3.put_bucket_lifecycle_configuration(Bucket="bkt", LifecycleConfiguration={
        "Rules": [{"Status": "Enabled", "Filter": {},
                   "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
    let_jobs_run(s, ("janitor", "orphans", "lifecycle"))
    assert alarms(s) >= {"catalogue-restored", "shards-kept"}
    assert shards(s) == 36 and s.raw().get("bkt", "old1").status == 200
    s.kill9()
    undo_restore(s.data)
    s.start()
    assert_has(s, old | new | fill(s, "more"))
    assert "catalogue-behind" in alarms(s), "the deletion of old0 is lost"
    s.cli("catalogue", "resume", "--yes")
    let_jobs_run(s)
    assert alarms(s) == set()
    assert_has(s, old | new)


@pytest.mark.parametrize("in_parts", [False, True])
def test_an_object_whose_data_is_gone_is_not_copied(store, in_parts):
    where = {"Bucket": "bkt", "Key": "gone"}
    if in_parts:
        where["UploadId"] = store.s3.create_multipart_upload(**where)["UploadId"]
        part = store.s3.upload_part(**where, PartNumber=1, Body=blob(LARGE))
        store.s3.complete_multipart_upload(**where, MultipartUpload={
            "Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    else:
        store.s3.put_object(**where, Body=blob(LARGE))
    good = fill(store, "good", count=1)
    back_up(store)
    store.raw().delete("bkt", "gone")
    eventually(lambda: shards(store) == 6)
    restore(store, "--force")
    reply = store.start().raw().put("bkt", "good0", b"", {"x-amz-copy-source": "/bkt/gone"})
    assert reply.status == 503 and b"source cannot be read" in reply.body, reply
    assert_has(store, good)


def test_a_restore_that_was_only_looked_at_leaves_no_doubt(store):
    back_up(store)
    store.cli("kms", "root", "rotate")
    shutil.copy(store.data + "/master.key", store.backup + ".new-key")
    new = fill(store, "new", headers=SSE)
    store.stop()
    restore(store, "--force", ok=False)  # the backup needs the old key
    assert asides(store.data) == [] and not os.path.exists(store.data + "/meta.new")
    store.start()
    os.remove(store.backup)
    back_up(store)
    newer = fill(store, "newer")
    restore(store, "--force")
    let_jobs_run(store.start())
    store.stop()
    undo_restore(store.data)
    assert_has(store.start(), new | newer)
    assert alarms(store) == set()


def test_the_newer_root_key_outlives_a_restore(store):
    back_up(store)
    shutil.copy(store.data + "/master.key", store.backup + ".key")
    store.cli("kms", "root", "rotate")
    new = fill(store, "new", headers=SSE)
    restore(store, "--force", "--master-key", store.backup + ".key")
    store.start().cli("kms", "root", "rotate")
    let_jobs_run(store)
    store.stop()
    undo_restore(store.data)
    assert_has(store.start(), new)


def test_the_newer_root_key_returns_if_the_old_one_was_copied_over_it(store):
    path = pathlib.Path(store.data, "master.key")
    back_up(store)
    old_key = path.read_text()
    store.cli("kms", "root", "rotate")
    new = fill(store, "new", headers=SSE)
    eventually(lambda: "on disk: none" in store.cli("kms", "root").stdout.decode())
    store.stop()
    new_key = path.read_text()
    path.write_text(old_key)
    restore(store, "--force")
    assert path.read_text() == new_key + old_key
    store.start().stop()
    undo_restore(store.data)
    assert_has(store.start(), new)


def test_a_restore_that_is_told_to_write_elsewhere_is_refused(store, tmp):
    back_up(store)
    restore(store, "--force", "--output", tmp + "/elsewhere", ok=False)
    assert asides(store.data) == []


def test_a_rotation_after_a_restore_makes_a_key_that_no_backup_has(store):
    def keys():
        with open(store.data + "/master.key") as file:
            return set(file.read().split())

    back_up(store)
    shutil.copy(store.data + "/master.key", store.backup + ".key")
    store.cli("kms", "root", "rotate")
    restore(store, "--force", "--master-key", store.backup + ".key")
    earlier = keys()
    number = erase(store.start(), "s3://bkt/k", "--recursive")
    store.cli("kms", "root", "rotate")
    assert earlier < keys() and erasures(store)[number]["in_backups"]
    store.cli("catalogue", "resume", "--yes")
    eventually(lambda: not earlier & keys())
    assert len(keys()) == 1 and not erasures(store)[number]["in_backups"]


def test_resume_lets_a_drain_finish_before_the_next_periodic_search(make_server, tmp):
    s = make_server("--drives", "7")
    s.backup = os.path.join(tmp, "backup")
    assert s.raw().request("PUT", "bkt").status == 200
    fill(s, "old")
    back_up(s)
    restore(s, "--force")
    fullest = max(status(s.start())["drives"], key=lambda drive: drive["shards"])
    s.cli("drive", "drain", str(fullest["id"]))
    eventually(lambda: shards(s) == 18 + fullest["shards"])
    run_job(s, "strays")
    s.cli("catalogue", "resume", "--yes")
    eventually(lambda: shards(s) == 18, timeout=30)


def test_resume_lets_rules_and_garbage_collection_run(store):
    fill(store, "old")
    store.s3.create_multipart_upload(Bucket="bkt", Key="unfinished")
    back_up(store)
    fill(store, "new")
    restore(store, "--force")
    store.flags += ["--upload-expiry", "100ms"]
    store.start()
    store.s3.put_bucket_lifecycle_configuration(
        Bucket="bkt", LifecycleConfiguration={"Rules": [{
            "Status": "Enabled", "Filter": {},
            "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
    let_jobs_run(store.restart(), ("janitor", "orphans", "lifecycle"))
    assert status(store)["catalogue"]["uploads"] == 1 and shards(store) == 36
    assert store.cli("status", check=False).returncode == 1
    store.cli("catalogue", "resume", "--yes")
    eventually(lambda: shards(store) == 0
               and status(store)["catalogue"]["uploads"] == 0)
    assert alarms(store) == set()
    assert b"DELETION_RESUME" in store.cli("audit", "ls").stdout


def test_it_says_what_it_undoes_before_it_acts(partitioned):
    s = partitioned
    s.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    versions = {key: dict(Bucket="locked", Key=key, VersionId=s.s3.put_object(
        Bucket="locked", Key=key, Body=b"x")["VersionId"])
        for key in ("held", "retained", "un\x1btouched")}
    fill(s, "person-")
    s.cli("user", "add", "eve", "--access-key", "EVEKEY", "--secret-key",
          "eve-secret")
    s.cli("kms", "create", "payroll")
    back_up(s)
    assert "No later change is known" in restore(s, "--dry-run")
    s.start()
    s.cli("user", "remove", "eve")
    s.cli("kms", "disable", "payroll")
    s.s3.put_object_legal_hold(**versions["held"], LegalHold={"Status": "ON"})
    s.s3.put_object_retention(**versions["retained"], Retention={
        "Mode": "COMPLIANCE", "RetainUntilDate": FOR_EVER})
    s.s3.put_bucket_tagging(Bucket="bkt", Tagging={
        "TagSet": [{"Key": "a", "Value": "b"}]})
    number = erase(s, "s3://bkt/person-0")
    fill(s, "new", 2)
    s.kill9()
    before = sorted(os.listdir(s.data)), sorted(os.listdir(s.data + "/meta"))
    said = restore(s, "--dry-run")
    for line in (f"applied again at the start: 1 (number {number})",
                 "only the backup has: 1 (eve)", "only the backup has: 1 (EVEKEY)",
                 "disabled or enabled: 1 (payroll)", "settings back: 1 (bkt)",
                 "keep a later retention or legal hold: 2\n",
                 "new versions that are lost: 2\n"):
        assert line in said, said
    assert "touched" not in said and "person-0" not in said
    assert "listed again" not in said, "the erased version is not"
    assert restore(s, ok=False) == said.replace("nothing was changed\n", "")
    assert sorted(os.listdir(s.data)) == before[0]
    assert restore(s, "--force").startswith(said.split("nothing was")[0])


def test_it_names_the_rights_that_differ(tmp):
    with edge_device.tls_server() as s:
        def cli(*words):
            return s.cli(*words, "--ca", s.tls_ca)

        s3 = s.client()
        s3.create_bucket(Bucket="bkt", ObjectOwnership="ObjectWriter")
        s3.put_object(Bucket="bkt", Key="public", Body=b"x", ACL="public-read")
        s3.put_object(Bucket="bkt", Key="same", Body=b"x")
        cli("user", "add", "col", "--policy", "readonly")
        hook = ("event", "target", "add", "hook", "--url", "http://127.0.0.1:1/")
        cli(*hook, "--users", "col")
        terms = ("--bucket", "bkt", "--seal", "cluster")
        cli("edge", "group", "cams", *terms)
        cli("edge", "enroll", "--group", "cams", "--limit", "5")
        cli("edge", "enroll", "dev", *terms, "--read")
        cli("catalogue", "backup", "--output", f"{tmp}/backup")
        cli("account", "kind", "col", "tenant")
        s3.put_object_acl(Bucket="bkt", Key="public", ACL="private")
        cli(*hook, "--users", "root")
        cli("edge", "enroll", "--group", "cams", "--limit", "0")
        cli("edge", "enroll", "dev", *terms)
        cli("limit", "set", "s3://bkt", "--objects", "9")
        cli("audit", "level", "all")
        s.stop()
        said = run_godwit("catalogue", "restore", "--data", s.data, "--from", f"{tmp}/backup",
                          "--dry-run").stdout
    for line in ("policies that have changed: 1 (col)", "  devices that have changed: 1 (dev)",
                 "groups of devices that have changed: 1 (cams)", "whose users have changed: 1 (hook)",
                 "limits that are lost or as before: 1", "audit settings that have changed",
                 "Versions that keep a later ACL: 1 (bkt/public)"):
        assert line in said, said


def test_the_mirror_tells_what_a_lost_database_had(store):
    store.cli("user", "add", "eve")
    back_up(store)
    store.cli("user", "remove", "eve")
    store.kill9()
    for name in ("catalogue.db", "catalogue.db-wal"):
        os.remove(f"{store.data}/meta/{name}")
    assert "only the backup has: 1 (eve)" in restore(store)


def test_erasures_are_applied_again(partitioned):
    s = partitioned
    s.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    kept = fill(s, "kept", size=100) | fill(s, "again", 1, size=100)
    fill(s, "ann/", 4, size=100)
    fill(s, "bob", 1, size=100, headers={"x-amz-meta-person": "bob"})
    s.s3.create_multipart_upload(Bucket="bkt", Key="ann/unfinished")
    ids = [s.s3.put_object(Bucket="locked", Key=key, Body=b"x")["VersionId"]
           for key in ("one", "one", "case/free", "case/held")]
    back_up(s)
    s.s3.delete_object(Bucket="bkt", Key="ann/0")
    s.s3.put_object_legal_hold(Bucket="locked", Key="case/held",
                               LegalHold={"Status": "ON"})
    numbers = [erase(s, "s3://bkt/ann/", "--recursive"),
               erase(s, "s3://bkt", "--subject", "person=bob"),
               erase(s, "s3://locked/one", "--version", ids[0]),
               erase(s, "s3://locked/case/", "--recursive")]
    restore(s, "--force")
    for aside in asides(s.data):
        shutil.rmtree(aside)
    s.start()
    assert set(s.raw().list_keys("bkt")) == set(kept)
    assert "Uploads" not in s.s3.list_multipart_uploads(Bucket="bkt")
    left = s.s3.list_object_versions(Bucket="locked")["Versions"]
    assert [v["VersionId"] for v in left] == [ids[3], ids[1]]
    assert [erasures(s)[n]["state"] for n in numbers] == ["done"] * 3 + ["blocked"]
    assert not os.path.exists(s.data + "/erase-again")
    assert s.s3.head_object(Bucket="locked", Key="case/held")["ObjectLockLegalHoldStatus"] == "ON"
    s.s3.put_object_legal_hold(Bucket="locked", Key="case/held", LegalHold={"Status": "OFF"})
    let_jobs_run(s.restart(), ("eraser",))
    assert code(s.s3.head_object, Bucket="locked", Key="case/held") == "OK"
    later = fill(s, "ann/", 1, size=100)
    s.cli("catalogue", "resume", "--yes")
    eventually(lambda: erasures(s)[numbers[3]]["state"] == "done")
    assert_has(s, kept | later)


def test_the_erasures_of_another_store_are_not_applied(store, make_server):
    bodies = fill(store, "k", size=100)
    back_up(store)
    other = make_server()
    other.client().create_bucket(Bucket="bkt")
    fill(other, "k", size=100)
    erase(other, "s3://bkt/k0")
    other.stop()
    shutil.move(other.data + "/meta", store.data + "/meta.aside-1")
    assert "catalogue of another store" in restore(store, "--force")
    assert_has(store.start(), bodies)


def test_no_identifier_is_given_out_twice(store, tmp):
    store.s3.put_bucket_versioning(Bucket="bkt",
                                   VersioningConfiguration={"Status": "Enabled"})
    back_up(store)
    given = []
    for _ in range(3):
        version = store.s3.put_object(Bucket="bkt", Key="k", Body=b"")["VersionId"]
        entry = json.loads(store.cli("audit", "level", "--json").stdout)["number"]
        given.append((version, erase(store, "s3://bkt/k"), entry))
        store.stop()
        shutil.rmtree(store.data + "/meta")
        if len(given) == 1:  # not even the drives can be asked
            os.remove(store.data + "/drive-paths")
        assert "No catalogue here shows" in restore(store) or len(given) > 1
        store.start()
    for earlier, later in zip(given, given[1:]):
        assert all(a < b for a, b in zip(earlier, later)), given
    assert b"CATALOGUE_RESTORE" in store.cli("audit", "ls").stdout
    store.cli("audit", "verify")
    store.cli("audit", "export", tmp + "/audit")
    store.cli("audit", "verify", tmp + "/audit")
    store.stop()
    store.verify()


@pytest.mark.parametrize("cluster", (False, True))
def test_the_files_that_the_manual_lists_are_enough(make_server, tmp, cluster):
    s = make_store(make_server, tmp, "--partitions", "2", *NO_MIRROR,
                   *["--cluster", f"127.0.0.1:{free_port()}"] * cluster)
    bodies = fill(s, "k", headers=SSE)
    back_up(s)
    s.stop()
    shutil.move(s.data, tmp + "/dead")
    with pytest.raises(AssertionError, match="catalogue restore"):
        s.start()
    os.mkdir(s.data)
    for name in ["credentials", "master.key"] + ["identity"] * cluster:
        shutil.move(f"{tmp}/dead/{name}", s.data)
    with pytest.raises(AssertionError, match="catalogue restore"):
        s.start()
    restore(s)
    assert_has(s.start(), bodies)
    assert s.raw().put("bkt", "more", blob(LARGE)).status == 200


def test_a_lock_that_was_lifted_for_an_erasure_does_not_come_back(store):
    s3 = store.s3
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    hold = {"ObjectLockLegalHoldStatus": "ON"}
    for key, lock in {"p/held": hold, "p/stays": hold, "p/retained": {
            "ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": FOR_EVER}}.items():
        s3.put_object(Bucket="locked", Key=key, Body=b"x", **lock)
    back_up(store)
    s3.put_object_legal_hold(Bucket="locked", Key="p/held", LegalHold={"Status": "OFF"})
    erase(store, "s3://locked/p/held")
    s3.put_object_retention(Bucket="locked", Key="p/retained", Retention={},
                            BypassGovernanceRetention=True)
    erase(store, "s3://locked/p/", "--recursive")
    restore(store, "--force")
    store.start()
    assert [v["Key"] for v in s3.list_object_versions(Bucket="locked")["Versions"]] == [
        "p/stays"]
    assert s3.head_object(Bucket="locked", Key="p/stays")["ObjectLockLegalHoldStatus"] == "ON"


def lock(s, key, **more):
    """Writes a version with both locks, and returns its id."""
    return s.s3.put_object(
        Bucket="locked", Key=key, Body=b"x", ObjectLockLegalHoldStatus="ON",
        ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=FOR_EVER, **more)["VersionId"]


def delete_locked(s, key, version):
    where = {"Bucket": "locked", "Key": key, "VersionId": version}
    s.s3.put_object_legal_hold(**where, LegalHold={"Status": "OFF"})
    s.s3.delete_object(**where, BypassGovernanceRetention=True)


def assert_only_locked(s, keys):
    assert [v["Key"] for v in s.s3.list_object_versions(Bucket="locked")["Versions"]] == keys
    for key in keys:
        head = s.s3.head_object(Bucket="locked", Key=key)
        assert (head["ObjectLockLegalHoldStatus"], head["ObjectLockMode"]) == ("ON", "GOVERNANCE")


def test_a_locked_version_that_was_deleted_before_an_erasure_stays_erased(make_server, tmp):
    s = make_store(make_server, tmp, "--partitions", "3")
    s.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    gone = [(key, lock(s, key)) for key in ("k", "k", "k2", "p/a", "p/b", "q/deleted")]
    gone.append(("r", lock(s, "r", Metadata={"person": "bob"})))
    lock(s, "q/stays")
    back_up(s)
    for key, version in gone:
        delete_locked(s, key, version)
    s.s3.put_object(Bucket="locked", Key="k", Body=b"new")
    numbers = [erase(s, "s3://locked/k"), erase(s, "s3://locked/p/", "--recursive"),
               erase(s, "s3://locked/q/", "--recursive")]
    erase(s, "s3://locked", "--subject", "person=bob")
    restore(s, "--force")
    assert_only_locked(s.start(), ["k2", "q/stays"])
    assert [erasures(s)[n]["state"] for n in numbers] == ["done", "done", "blocked"]


def test_an_erasure_of_another_history_lifts_no_lock(store, tmp):
    store.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    back_up(store)
    version = lock(store, "k")
    store.cli("catalogue", "backup", "--output", tmp + "/later")
    delete_locked(store, "k", version)
    restore(store, "--force")
    number = erase(store.start(), "s3://locked/k", "--recursive")
    store.backup = tmp + "/later"
    restore(store, "--force")
    assert_only_locked(store.start(), ["k"])
    eventually(lambda: [e["state"] for e in erasures(store).values()] == ["done", "blocked"])
    assert list(erasures(store).values())[1]["reason"].endswith(f"erasure {number}")


def test_a_receipt_does_not_confirm_replicas_that_a_restore_has_forgotten(store, make_server, tmp):
    remote = make_server()
    for s in store, remote:
        s.client().create_bucket(Bucket="linked")
        s.client().put_bucket_versioning(Bucket="linked",
                                         VersioningConfiguration={"Status": "Enabled"})
    with open(tmp + "/secret", "w") as file:
        file.write(remote.credentials[1])
    store.cli("remote", "add", "dr", "--url", remote.endpoint,
              "--access-key", remote.credentials[0], "--secret-file", tmp + "/secret")
    store.cli("link", "add", "linked", "dr")
    back_up(store)
    store.s3.put_object(Bucket="linked", Key="ann", Body=b"x")
    eventually(lambda: remote.raw().get("linked", "ann").status == 200)
    remote.stop()
    number = erase(store, "s3://linked/ann")
    restore(store, "--force")
    for aside in asides(store.data):
        shutil.rmtree(aside)
    store.start().cli("catalogue", "resume", "--yes")
    eventually(lambda: store.cli("receipt", "get", str(number), check=False).returncode == 0)
    payload = store.cli("receipt", "get", str(number)).stdout.split(b".")[1]
    assert json.loads(base64.urlsafe_b64decode(payload + b"=="))["replicas"] == "unknown"
