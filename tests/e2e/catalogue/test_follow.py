"""Goal: a followed copy brings the catalogue back, as it was last or at an earlier
moment. It reveals nothing, keeps nothing that was erased, and ends no lock.

Method: a server with drives outside its data folder, and a second one as the remote."""
import base64
import json
import os
import re
import shutil
import types

import pytest

from rig.remotes import disguises
from rig.storage.advised import diagnose
from rig.storage.following import PLACE, add_remote, await_copy, chains, moment, restore, versions
from rig.storage.mistakes import alarms, asides, assert_has, fill, let_jobs_run, status
from rig.util import eventually
from rig.wall_clock import WallClock

FAR_AHEAD = "2099-01-01T00:00:00Z"
FARTHER = "2199-01-01T00:00:00Z"


@pytest.fixture
def far(make_server):
    server = make_server()
    server.client().create_bucket(Bucket="copies")
    return server


@pytest.fixture
def followed(make_server, far, tmp):
    def make(*flags, delay="1h"):
        drives = [x for i in range(6) for x in ("--drive", f"{tmp}/drive{i}")]
        s = make_server("--gc-delay", delay, "--gc-interval", "50ms", *drives, *flags)
        s.client().create_bucket(Bucket="bkt")
        add_remote(s, far, tmp)
        s.cli("catalogue", "follow", PLACE, "--data", s.data)
        await_copy(s)
        return s
    return make


def lose_data(s, tmp):
    """Leaves nothing but the root key, and returns the options that name it."""
    shutil.copy(s.data + "/master.key", tmp + "/key")
    shutil.rmtree(s.data)
    return "--master-key", tmp + "/key"


def start_again(s, tmp):
    shutil.copy(tmp + "/key", s.data + "/master.key")
    s.start()


def receipt(s, *what):
    s.cli("erase", *what, "--wait")
    number = json.loads(s.cli("erase", "ls", "--json").stdout)["erasures"][-1]["id"]
    payload = s.cli("receipt", "get", str(number)).stdout.split(b".")[1]
    return json.loads(base64.urlsafe_b64decode(payload + b"=="))


def test_the_copy_alone_brings_the_catalogue_back(followed, far, tmp):
    s = followed("--partitions", "3")
    bodies = fill(s, "secret-large") | fill(s, "secret-small", count=9, size=100)
    s.cli("user", "add", "secret-ann")
    await_copy(s)
    assert re.search(r"Followed +to far/copies/prod, at most \d+ s behind",
                     s.cli("status", check=False).stdout.decode())
    assert "godwit_catalogue_copy_age_seconds" in s.metrics()
    shown = status(s)
    assert len(shown["applied_indexes"]) == 3 and shown["applied_indexes"][0] == shown["catalogue"]["applied_index"]
    assert b"FOLLOW_SET" in s.cli("audit", "ls").stdout
    before = versions(far)
    let_jobs_run(s, ("follow",))
    assert versions(far) == before, "an idle store uploads nothing"
    for v in before:
        assert re.fullmatch(r"prod/godwit-catalogue/[0-9a-f]{32}/(head|(base|log)[-0-9]+)", v["Key"])
        body = far.raw().get("copies", v["Key"]).body
        assert b"secret-" not in body and b"SQLite" not in body
    s.kill9()
    key = lose_data(s, tmp)
    assert "root key" in restore(s.data, far, ok=False)
    with open(tmp + "/wrong", "w") as file:
        file.write("ab" * 32)
    assert "not written with this root key" in restore(
        s.data, far, "--master-key", tmp + "/wrong", ok=False)
    log = min(v["Key"] for v in before if "/log-" in v["Key"])
    good = far.raw().get("copies", log).body
    far.raw().put("copies", log, good[:-1] + bytes([good[-1] ^ 1]))
    assert "is damaged" in restore(s.data, far, *key, ok=False)
    far.raw().put("copies", log, good)
    origin = "--from", "s3://copies/prod", "--endpoint", far.endpoint, *key
    advice = diagnose("--data", s.data, *origin, env={"AWS_ACCESS_KEY_ID": far.credentials[0],
                                                      "AWS_SECRET_ACCESS_KEY": far.credentials[1]})
    assert advice["ways"][-1]["entry"] > 0 and set(origin) < set(advice["next"][0]["run"])
    assert "No catalogue here shows what happened after" in restore(s.data, far, *key)
    start_again(s, tmp)
    assert_has(s, bodies)
    assert b"secret-ann" in s.cli("user", "ls").stdout
    eventually(lambda: "catalogue-copy-behind" in alarms(s))
    assert len(chains(far)) == 1, "nothing is written before the restore is accepted"
    s.cli("catalogue", "resume", "--yes")
    await_copy(s)
    let_jobs_run(s, ("follow",))
    assert len(chains(far)) == 2 and not {a for a in alarms(s) if "copy" in a}


def test_going_back_undoes_a_deletion_and_keeps_later_locks(followed, far, tmp):
    s = followed("--partitions", "2")
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    too_early = moment()
    s3.put_object(Bucket="locked", Key="longer", Body=b"1", ObjectLockMode="COMPLIANCE",
                  ObjectLockRetainUntilDate=FAR_AHEAD)
    s3.put_object(Bucket="locked", Key="held", Body=b"2")
    s.cli("user", "add", "ann")
    bodies = fill(s, "large") | fill(s, "shared", size=20_000) | fill(s, "small", size=10)
    before = moment()
    s.cli("rm", "--recursive", "s3://bkt/")
    s.cli("user", "remove", "ann")
    s3.put_object_retention(Bucket="locked", Key="longer",
                            Retention={"Mode": "COMPLIANCE", "RetainUntilDate": FARTHER})
    s3.put_object_legal_hold(Bucket="locked", Key="held", LegalHold={"Status": "ON"})
    let_jobs_run(s)
    s.restart()  # so the newest base is later than the moment
    await_copy(s)
    s.stop()
    assert restore(s.data, far, "--until", before, "--dry-run").count("listed again") == 1
    key = lose_data(s, tmp)
    assert "goes back only to" in restore(s.data, far, *key, "--until", "1d ago", ok=False)
    said = restore(s.data, far, *key, "--until", too_early, "--dry-run")
    assert "under retention or legal hold: 2" in said
    assert not [name for name in os.listdir(s.data) if name.startswith("meta")]
    said = restore(s.data, far, *key, "--until", before)
    assert "listed again: 9" in said and "only the backup has: 1 (ann)" in said
    assert "keep a later retention or legal hold: 2" in said
    start_again(s, tmp)
    assert_has(s, bodies)
    s3 = s.client()
    assert s3.head_object(Bucket="locked", Key="longer")["ObjectLockRetainUntilDate"].year == 2199
    assert s3.head_object(Bucket="locked", Key="held")["ObjectLockLegalHoldStatus"] == "ON"


def test_going_back_is_refused_if_it_ends_a_hold_of_a_policy(followed, far, tmp):
    s = followed()
    fill(s, "k", count=1, size=10)
    before = moment()
    with open(tmp + "/policy", "w") as file:
        json.dump({"version": 1, "bucket": "bkt",
                   "rules": [{"name": "case", "retention": {"hold": True}}]}, file)
    s.cli("policy", "apply", tmp + "/policy")
    s.cli("catalogue", "follow", "--stop")  # so only DATA is sure to know
    s.stop()
    said = restore(s.data, far, "--until", before, "--force", "--incomplete", ok=False)
    assert "cannot be kept: 1 (bkt/k0)" in said and "stay stopped: 1" in said


def test_only_a_moment_that_the_copy_covers_is_restored(followed, far):
    s = followed("--partitions", "2")
    fill(s, "early", count=1, size=10)
    await_copy(s)
    s.stop()
    stopped = moment()
    s.start()
    fill(s, "copied", count=4, size=10)
    await_copy(s)
    far.stop()
    fill(s, "missed", count=1, size=10)
    in_gap = moment()
    s.stop()
    far.start()
    s.start()
    await_copy(s)
    idle = moment()
    window = eventually(lambda: status(s)["follow"].get("window"))
    assert window["oldest_ms"] < window["unbroken_ms"] and b"may have gaps" in s.cli("catalogue", "follow").stdout
    s.stop()
    for covered in stopped, idle:
        assert "does not cover" not in restore(s.data, far, "--until", covered, "--dry-run")
    assert "has a gap" in restore(s.data, far, "--until", in_gap, "--force", ok=False) and not asides(s.data)
    said = restore(s.data, far, "--until", in_gap, "--incomplete", "--dry-run")
    assert "does not cover that time" in said and "new versions that are lost: 1" in said
    assert "This is the oldest one" in restore(s.data, far, "--until", "1d ago", "--incomplete", "--dry-run")


def test_a_chain_from_a_clock_that_is_behind_does_not_pass_for_an_earlier_state(followed, far, tmp):
    def start_chain():
        known = chains(far)
        s.start()
        eventually(lambda: chains(far) - known and status(s)["follow"].get("window"))  # after a sweep
        s.stop()

    s, clock = followed("--partitions", "2", delay="5m"), WallClock(tmp)
    bodies = fill(s, "k", count=2)
    before = moment()
    s.cli("rm", "--recursive", "s3://bkt/")
    s.stop()
    s.env = clock.env()
    clock.set(-600)
    start_chain()
    s.env = {}
    start_chain()
    assert "clock that was set back" in restore(s.data, far, "--until", before, "--force", ok=False)
    restore(s.data, far, "--until", before, "--force", "--incomplete")
    assert_has(s.start(), bodies)


def test_the_report_goes_by_the_newest_catalogue(followed, far):
    s = followed()
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    s.cli("user", "add", "ann")
    fill(s, "k", count=1, size=10)
    before = moment()
    s3.delete_object(Bucket="bkt", Key="k0")
    await_copy(s)
    far.stop()
    s3.put_object(Bucket="locked", Key="late", Body=bytes(200_000), ObjectLockLegalHoldStatus="ON")
    s.cli("user", "remove", "ann")
    s.stop()
    far.start()
    said = restore(s.data, far, "--until", before, "--dry-run")
    assert "under retention or legal hold: 1" in said and "only the backup has: 1 (ann)" in said
    assert said.count("listed again") == 1 and "freed" not in said and "only the newer" not in said


def test_going_back_says_when_the_data_is_gone(followed, far):
    s = followed(delay="0s")
    fill(s, "large")
    before = moment()
    s.cli("rm", "--recursive", "s3://bkt/")
    eventually(lambda: status(s)["catalogue"]["garbage"] == 0)
    s.stop()
    said = restore(s.data, far, "--until", before, "--force", ok=False)
    assert "already been deleted: 3" in said and "--incomplete" in said and not asides(s.data)
    restore(s.data, far, "--until", before, "--incomplete", "--dry-run")
    old = chains(far)
    s.start()
    eventually(lambda: chains(far) and not chains(far) & old, timeout=60)


def test_an_erasure_reaches_the_copy_or_the_receipt_says_so(followed, far):
    far.client().put_bucket_versioning(Bucket="copies",
                                       VersioningConfiguration={"Status": "Enabled"})
    s = followed("--partitions", "2")
    fill(s, "k", size=100)
    before = moment()
    old = chains(far)
    assert receipt(s, "s3://bkt/k0")["catalogue_copies_may_remain"] == []
    assert len(chains(far)) == 1 and not chains(far) & old
    later = moment()
    far.stop()
    s.cli("erase", "s3://bkt/k1")
    eventually(lambda: b"is not yet replaced" in s.cli("erase", "show", "2").stdout, timeout=60)
    assert s.cli("receipt", "get", "2", check=False).returncode != 0
    eventually(lambda: "catalogue-copy-behind" in alarms(s), timeout=60)
    s.cli("catalogue", "follow", "--stop")
    assert receipt(s, "s3://bkt/k2")["catalogue_copies_may_remain"] == [far.endpoint + "/copies/prod"]
    eventually(lambda: "catalogue-copy-behind" not in alarms(s))
    s.stop()
    far.start()
    assert "goes back only to" in restore(s.data, far, "--until", before, "--force", ok=False)
    assert "stay erased: 2" in restore(s.data, far, "--until", later, "--force", "--incomplete")


def test_a_place_that_another_store_uses_gets_a_warning(followed, make_server, far, tmp):
    assert b"another store" not in followed().cli("catalogue", "follow", PLACE).stderr
    second = make_server()
    add_remote(second, far, tmp)
    assert b"another store" not in second.cli("catalogue", "follow", PLACE + "2").stderr
    assert b"already has the copy of another store" in second.cli("catalogue", "follow", PLACE).stderr


class Interrupting(disguises.Plain):
    """Refuses a new base. The next attempt begins by listing what that one has left, and @action runs then."""
    action = refused = None

    def answer(self, request):
        if self.action and "/base-" in request.key:
            self.refused = request.key.split("/")[2]
            return disguises.error(403, "AccessDenied")
        if self.action and self.refused and self.refused in request.query.get("prefix", ""):
            action, self.action = self.action, None
            action()
        return None


def test_an_erasure_that_ends_while_a_new_base_is_prepared_gets_its_receipt(make_server, far, tmp):
    def erase_another():
        s.cli("erase", "s3://bkt/k1")
        eventually(lambda: b"done" in s.cli("erase", "show", "2").stdout)

    s = make_server("--gc-delay", "1h")
    s.client().create_bucket(Bucket="bkt")
    fill(s, "k", size=100)
    with Interrupting(far.port) as relay:
        add_remote(s, types.SimpleNamespace(endpoint=relay.url, credentials=far.credentials), tmp,
                   "--accept", "ids,times")
        s.cli("catalogue", "follow", PLACE, "--data", s.data)
        await_copy(s)
        relay.action = erase_another
        s.cli("erase", "s3://bkt/k0")
        eventually(lambda: s.cli("receipt", "get", "2", check=False).returncode == 0)


def test_a_new_root_key_and_a_lost_copy_get_a_new_base(followed, far, tmp):
    s = followed()
    s.cli("catalogue", "backup", "--output", tmp + "/backup")
    s.cli("kms", "root", "rotate")
    eventually(lambda: sum(v["Key"].endswith("/head") for v in versions(far)) == 2, timeout=60)
    bodies = fill(s, "k", size=100)
    eventually(lambda: "backup-needed" not in alarms(s))
    s.cli("catalogue", "follow", "--stop")
    eventually(lambda: "backup-needed" in alarms(s))
    s.cli("catalogue", "follow", PLACE)
    await_copy(s)
    far.cli("rm", "-r", "s3://copies/")
    s.cli("catalogue", "follow", PLACE)  # which looks at the copy at once
    eventually(lambda: any(v["Key"].endswith("/head") for v in versions(far)), timeout=60)
    s.stop()
    restore(s.data, far, *lose_data(s, tmp))
    start_again(s, tmp)
    assert_has(s, bodies)


def test_a_restored_copy_leaves_the_history_of_the_store_alone(followed, far, make_server, tmp):
    s = followed()
    old = chains(far)
    key = "--master-key", s.data + "/master.key"
    drives = [x for i in range(6) for x in ("--drive", f"{tmp}/other{i}")]
    s.stop()
    for i in range(6):
        shutil.copytree(f"{tmp}/drive{i}", f"{tmp}/other{i}")
    restore(tmp + "/test", far, *key)
    s.start()
    await_copy(s)
    test = make_server("--gc-delay", "0s", *key, *drives, data=tmp + "/test")
    test.cli("catalogue", "resume", "--yes")
    eventually(lambda: "catalogue-copy-untidy" in alarms(test), timeout=60)
    assert len(chains(far)) == 3 and old < chains(far)
    fill(s, "k", size=100)
    await_copy(s)
    assert "a restored copy of the store" in restore(tmp + "/third", far, *key, ok=False)


def test_a_bad_place_is_refused_by_cause(far, make_server, tmp):
    def refusal(s, *arguments, **more):
        result = s.cli(*arguments, check=False, **more)
        assert result.returncode != 0
        return result.stderr.decode()

    s = make_server()
    add_remote(s, far, tmp)
    add_remote(far, far, tmp)
    assert "this store itself" in refusal(far, "catalogue", "follow", PLACE)
    for place, cause in (("far", "REMOTE/BUCKET"), ("near/copies", "near"),
                         ("far/missing", "NoSuchBucket"), ("far/copies/../x", "dot")):
        assert cause in refusal(s, "catalogue", "follow", place)
    assert "not being followed" in refusal(s, "catalogue", "follow", "--stop")
    assert not versions(far)
    with open(tmp + "/policy", "w") as file:
        json.dump({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": "godwit:AdminFollowSet", "Resource": "*"}]}, file)
    s.cli("user", "add", "ann", "--policy", tmp + "/policy")
    key = json.loads(s.cli("key", "add", "ann", "--json").stdout)
    ann = {"AWS_ACCESS_KEY_ID": key["access_key"], "AWS_SECRET_ACCESS_KEY": key["secret_key"]}
    assert "not among the users" in refusal(s, "catalogue", "follow", PLACE, env=ann)
    add_remote(s, far, tmp, "--users", "ann")
    s.cli("catalogue", "follow", PLACE, env=ann)
    await_copy(s)
    assert "catalogue follow" in refusal(s, "remote", "rm", "far")
    add_remote(s, far, tmp, "--users", "")
    s.client().create_bucket(Bucket="bkt")
    eventually(lambda: "not among the users" in status(s)["follow"]["trouble"], timeout=60)
