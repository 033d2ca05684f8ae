"""Goal: each job that walks by the walker's rules reaches an old item, although uploads go on, the server restarts, and
an earlier item always fails.

Method: the table in store/jobs/walker.h names the jobs, and each needs a scene here. A scene lays out its items while the
job is paused. A step is an advance of the jobs' clock and a round of the job, and the server is killed after the first.
"""
import itertools
import json
import re
import threading
import time

import pytest

from rig import ROOT
from rig.jobs import JobClock, run_job
from rig.remotes.disguises import Plain, error
from rig.storage.records import flip_before_the_drive, records
from rig.storage.sharing import chunk_of, explain, put_until_shared
from rig.together import GROUP
from rig.util import blob, eventually

TABLE = dict(re.findall(r"^    X\((\w+), (\w+),", (ROOT / "store/jobs/walker.h").read_text(), re.MULTILINE))
STEPS = 12
SIZE = 150_000  # It is stored on the drives, and is large enough for a storage class.
VERSIONED = {"Bucket": "bkt", "VersioningConfiguration": {"Status": "Enabled"}}


class Refusing(Plain):
    """It fails each request that @refuses picks, in a way that does not say whether the whole store is to blame."""

    def __init__(self, behind):
        super().__init__(behind)
        self.refuses, self.refused = lambda request: False, 0

    def answer(self, request):
        if not self.refuses(request):
            return None
        self.refused += 1
        return error(500, "InternalError")


class Stage:
    def __init__(self, server, make_server, folder):
        self.server, self.s3, self.make_server, self.folder = server, server.client(), make_server, folder
        self.relay = self.far = None

    def put(self, key, body=b"x", **more):
        return self.s3.put_object(Bucket="bkt", Key=key, Body=body, **more)

    def add_remote(self):
        far = self.make_server("--drives", "1")
        self.relay, self.far = Refusing(far.port), far.client()
        self.far.create_bucket(Bucket="bkt")
        (self.folder / "secret").write_text(far.credentials[1])
        self.server.cli("remote", "add", "far", "--url", self.relay.url, "--access-key", far.credentials[0],
                        "--secret-file", str(self.folder / "secret"), "--accept", "ids,times")

    def add_class(self):
        self.add_remote()
        self.server.cli("class", "add", "VAULT", "--remote", "far", "--bucket", "bkt", "--keep", "0")

    def far_keys(self):
        return {row["Key"] for row in self.far.list_objects_v2(Bucket="bkt").get("Contents", [])}

    def is_away(self, key):
        return bool(explain(self.server, key)["away"])

    def damage(self, *slots_of_keys):
        """Flips a bit in these shards of each key's chunk, and restarts the server."""
        chunks = [(int(chunk_of(self.server, key), 16), slots) for key, slots in slots_of_keys]
        self.server.stop()
        for record in [record for drive in range(6) for record in records(self.server.drive(drive))]:
            if any(chunk == record.chunk[0] << 64 | record.chunk[1] and record.slot in slots for chunk, slots in chunks):
                flip_before_the_drive(record, record.slot)
        self.server.start()


# Each scene returns a function that tells whether the old item has been reached.

def lifecycle(stage):
    def versions(key):
        return len(stage.s3.list_object_versions(Bucket="bkt", Prefix=key)["Versions"])

    stage.s3.put_bucket_versioning(**VERSIONED)
    stage.s3.put_object_lock_configuration(Bucket="bkt", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    stage.put("bad", ObjectLockLegalHoldStatus="ON", ChecksumAlgorithm="CRC32")
    for key in "bad", "old", "old":
        stage.put(key)
    (stage.folder / "policy").write_text(json.dumps(
        {"version": 1, "bucket": "bkt", "rules": [{"name": "all", "retention": {"versions": 0}}]}))
    stage.server.cli("policy", "apply", str(stage.folder / "policy"))
    return lambda: (versions("bad"), versions("old")) == (2, 1)


def transition(stage):
    """More objects fail in a row than would show a remote to be down."""
    stage.add_class()
    stage.relay.refuses = lambda request: request.command == "PUT" and len(request.body) > 1.5 * SIZE
    for number in range(14):
        stage.put(f"bad{number}", blob(2 * SIZE), StorageClass="VAULT")
    stage.put("old", blob(SIZE), StorageClass="VAULT")
    run_job(stage.server, "lifecycle")
    return lambda: stage.is_away("old") and stage.relay.refused >= 14


def away(stage):
    stage.add_class()
    pieces = []
    for key in "one", "two":
        stage.put(key, blob(SIZE, key), StorageClass="VAULT")
        eventually(lambda: run_job(stage.server, "lifecycle", "transition") or stage.is_away(key))
        pieces += stage.far_keys() - set(pieces)
    bad = []

    def refuses(request):
        if request.command == "DELETE" and not bad:
            bad.append(request.key)
        return request.command == "DELETE" and request.key == bad[0]

    stage.relay.refuses = refuses
    for key in "one", "two":
        stage.s3.delete_object(Bucket="bkt", Key=key)
    return lambda: bad and stage.far_keys() & set(pieces) == set(bad)


def link_checks(stage):
    stage.add_remote()
    for s3 in stage.s3, stage.far:
        s3.put_bucket_versioning(**VERSIONED)
    for key in "bad", "old":
        stage.put(key, Tagging="only=a-request-compares-this")
    stage.server.cli("link", "add", "bkt", "far")
    # The first check of a link waits for its sender, whose steps are not counted.
    stage.server.cli("job", "resume", "link_checks")
    stage.server.cli("link", "check", "bkt")
    stage.server.cli("job", "pause", "link_checks")
    asked = set()
    stage.relay.refuses = lambda request: asked.add(request.key) or request.key == "bad"
    reply = stage.server.raw().request("POST", path="/-/links/check", query=[("bucket", "bkt")])
    assert reply.status == 200, reply
    return lambda: asked >= {"bad", "old"}


def recode(stage):
    def code(key):
        return explain(stage.server, key)["chunks"][0]["ec"]

    def is_wanted():
        return json.loads(stage.server.cli("bucket", "show", "bkt", "--json").stdout)["recoding"]["wanted"]

    for key in "bad", "old":
        stage.put(key, blob(SIZE, key))
    stage.damage(("bad", range(6)))
    stage.server.cli("bucket", "set", "bkt", "--ec", "5+1")
    return lambda: (code("bad"), code("old")) == ("4+2", "5+1") and is_wanted()


def prover(stage):
    for key in "bad", "old":
        stage.put(key, blob(SIZE, key))
    stage.damage(("bad", range(6)), ("old", [5]))
    told = re.compile(f"{chunk_of(stage.server, 'old')}.*wrong bytes")
    return lambda: told.search(stage.server.log(10**6)) and stage.server.metrics()["godwit_proved_timestamp_seconds"] == 0


def bundles(stage):
    def hollow(name):
        """Returns the one key that is left in a shared chunk."""
        bodies = {f"{name}{i}": blob(20000, i) for i in range(GROUP)}
        key, *others = max(put_until_shared(stage.server, bodies).values(), key=len)
        return key, others

    (bad, with_bad), (old, with_old) = hollow("bad"), hollow("old")
    chunks = chunk_of(stage.server, bad), chunk_of(stage.server, old)
    stage.damage((bad, range(6)))
    stage.server.cli("job", "pause", "bundles")
    for key in with_bad + with_old:
        stage.s3.delete_object(Bucket="bkt", Key=key)
    return lambda: chunk_of(stage.server, bad) == chunks[0] and chunk_of(stage.server, old) != chunks[1]


SCENES = {scene.__name__: scene for scene in (lifecycle, transition, away, link_checks, recode, prover, bundles)}


def upload(server, stop):
    """Keys rise under a prefix before the scene's keys, and under one between them."""
    for number in itertools.count():
        if stop.wait(0.02):
            return
        try:
            server.raw().put("bkt", f"{'an'[number % 2]}/{number:08}", b"x")
        except Exception:  # The server restarts.
            continue


def test_the_table_has_every_job_and_each_walking_job_has_a_scene(server):
    jobs = json.loads(server.cli("job", "ls", "--json").stdout)
    assert {job["name"].replace("-", "_") for job in jobs} == set(TABLE)
    assert set(TABLE.values()) == {"RULES", "OWN", "NOTHING"}
    assert {job for job, how in TABLE.items() if how == "RULES"} == set(SCENES)


@pytest.mark.parametrize("job", [job for job, how in TABLE.items() if how == "RULES"])
def test_an_old_item_is_reached_past_uploads_restarts_and_a_failing_item(job, make_server, tmp_path):
    clock, stop = JobClock(tmp_path), threading.Event()
    server = make_server("--drives", "6", "--gc-delay", "0s", "--scrub-interval", "0", job_clock=clock)
    stage = Stage(server, make_server, tmp_path)
    stage.s3.create_bucket(Bucket="bkt")
    server.cli("job", "pause", job)
    uploads = threading.Thread(target=upload, args=(server, stop))
    try:
        is_reached = SCENES[job](stage)
        uploads.start()
        server.restart(kill=True)
        for step in range(STEPS):
            clock.advance(60)
            run_job(server, job)
            if step == 0:
                server.restart(kill=True)
            elif is_reached():
                break
        else:
            told = [line for line in server.log(1000).splitlines() if "level=warn" in line and "msg=request" not in line]
            pytest.fail("\n".join([f"{job} has not reached the old item in {STEPS} steps", *told[-20:]]))
    finally:
        stop.set()
        if uploads.is_alive():
            uploads.join()
        if stage.relay:
            stage.relay.__exit__()


def test_the_check_of_a_link_goes_on_from_its_place_after_a_restart(make_server, tmp_path):
    server = make_server("--partitions", "1")
    stage = Stage(server, make_server, tmp_path)
    stage.s3.create_bucket(Bucket="bkt")
    stage.put("ahead", Tagging="only=a-request-compares-this")
    link_checks(stage)
    with stage.relay:
        # Once the remote fails as a whole, no key is set aside, however long the pause takes to come.
        stage.relay.refuses = lambda request: request.key == "bad" or stage.relay.refused > 0
        server.cli("job", "resume", "link_checks")
        run_job(server, "link_checks")
        server.cli("job", "pause", "link_checks")
        assert stage.relay.refused > 0
        server.stop()
        asked = set()
        stage.relay.refuses = lambda request: asked.add(request.key)
        server.start()
        eventually(lambda: "old" in asked)
        assert "bad" in asked and "ahead" not in asked


@pytest.mark.slow
def test_the_comparison_of_a_class_goes_on_from_its_place_after_a_restart(make_server, tmp_path):
    """It may pause after each 1,000 objects, and does so here because each listing takes a minute of the jobs' clock."""
    def state():
        return json.loads(server.raw().request("GET", path="/-/classes").body)["classes"][0]

    def note_listing(request):
        if "list-type" in request.query and request.query.get("max-keys") != "1":
            begun_after.append(request.query.get("start-after"))
            clock.advance(60)
            return fails and begun_after[-1] is not None
        return False

    clock, begun_after, fails = JobClock(tmp_path), [], True
    server = make_server("--partitions", "1", "--orphan-age", "1s", job_clock=clock)
    stage = Stage(server, make_server, tmp_path)
    stage.s3.create_bucket(Bucket="bkt")
    stage.add_class()
    with stage.relay:
        for number in range(1050):
            assert server.raw().put("bkt", f"k{number}", bytes(SIZE), [("x-amz-storage-class", "VAULT")]).status == 200
        run_job(server, "lifecycle", "transition")
        pieces = [row["Key"] for page in stage.far.get_paginator("list_objects_v2").paginate(Bucket="bkt")
                  for row in page["Contents"] if "/00/" in row["Key"]]
        stage.far.delete_object(Bucket="bkt", Key=pieces[-1])
        unknown = pieces[999][:-len("0123456789-00000000")] + "ffffffffff-00000000"  # It lies where the pause is.
        stage.far.put_object(Bucket="bkt", Key=unknown, Body=b"x")
        written = time.time()
        eventually(lambda: time.time() > written + 2)  # Only data that is older than --orphan-age is deleted.
        stage.relay.refuses = note_listing
        server.cli("class", "check", "VAULT")
        clock.advance_until(lambda: any(begun_after), step=5)
        server.kill9()
        fails, begun_after = False, []
        server.start()
        clock.advance_until(lambda: state()["checked_ms"] > 0, step=5)
        assert all(begun_after) and state()["missing"] == 1
        assert "Contents" not in stage.far.list_objects_v2(Bucket="bkt", Prefix=unknown)
