"""Goal: a restored or copied store changes nothing outside itself until it is declared live,
and keeps what it owes until then.

Method: a store with a link, a remote class, a followed copy and an event target. Its copies
run while it is stopped, so whatever changes at the far store or reaches the target is theirs.
"""
import contextlib
import json
import os
import pathlib
import shutil

import pytest

from rig.cut_line import CutLine
from rig.events.receiver import Receiver
from rig.server import Server, run_godwit, scratch
from rig.storage.following import PLACE, await_copy
from rig.storage.mistakes import alarms, copy_folder, let_jobs_run, status
from rig.util import blob, eventually

QUICK = ("--lifecycle-interval", "100ms", "--gc-interval", "100ms", "--gc-delay", "0s",
         "--orphan-age", "0s")
SENDERS = ("links", "events", "follow", "away", "transition")
BODY = blob(200_000)


def wait(check):
    return eventually(check, timeout=120, every=0.05)


def ask(server, path):
    return json.loads(server.raw().request("GET", path=f"/-/{path}").body)


def put_cold(server, key):
    server.client().put_object(Bucket="tiered", Key=key, Body=BODY, StorageClass="VAULT")


def vault_class(server):
    return next(c for c in ask(server, "classes")["classes"] if c["name"] == "VAULT")


class World:
    """The backup has "cold" at the remote, and "moving" on its way there."""

    def __init__(self, stack):
        self.folder = scratch()
        stack.callback(shutil.rmtree, self.folder)
        self.far, self.live = (stack.enter_context(contextlib.closing(Server(flags=flags)))
                               for flags in ((), QUICK))
        self.line = stack.enter_context(contextlib.closing(CutLine(self.far.port)))
        self.target = Receiver()
        stack.callback(self.target.stop)
        self.far_s3, self.backup = self.far.client(), self.folder + "/backup"
        self.connect()
        put_cold(self.live, "cold")
        wait(lambda: self.pieces() == 1 and vault_class(self.live)["to_delete"] == 0)
        self.line.open.clear()
        put_cold(self.live, "moving")
        wait(lambda: self.line.waiting)
        self.live.cli("catalogue", "backup", "--output", self.backup)
        self.line.open.set()
        wait(lambda: self.pieces() == 2 and vault_class(self.live)["to_delete"] == 0)
        self.live.cli("catalogue", "follow", PLACE)
        await_copy(self.live)
        assert self.live.stop() == 0

    def connect(self):
        s3, cli = self.live.client(), self.live.cli
        for client, buckets in (s3, ("tiered",)), (self.far_s3, ("vault", "copies")):
            client.create_bucket(Bucket="linked", ObjectLockEnabledForBucket=True)
            for bucket in buckets:
                client.create_bucket(Bucket=bucket)
        with open(self.folder + "/secret", "w") as file:
            file.write(self.far.credentials[1])
        cli("remote", "add", "far", "--url", f"http://127.0.0.1:{self.line.port}",
            "--access-key", self.far.credentials[0], "--secret-file", file.name)
        cli("link", "add", "linked", "far")
        cli("class", "add", "VAULT", "--remote", "far", "--bucket", "vault", "--keep", "0")
        cli("event", "target", "add", "hook", "--url", f"http://127.0.0.1:{self.target.port}/")
        s3.put_bucket_notification_configuration(Bucket="linked", NotificationConfiguration={
            "QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::hook",
                                     "Events": ["s3:ObjectCreated:*"]}]})
        s3.put_object(Bucket="linked", Key="ann", Body=b"x")
        wait(lambda: self.keys("linked") and self.target.names())
        wait(lambda: ask(self.live, "links")["links"][0]["owed"] == 0)

    def keys(self, bucket):
        return [row["Key"] for row in
                self.far_s3.list_object_versions(Bucket=bucket).get("Versions", [])]

    def pieces(self):
        return len(self.keys("vault"))

    def outside(self):
        return [self.keys(bucket) for bucket in ("linked", "vault", "copies")], \
            len(self.target.messages)


@pytest.fixture(scope="module")
def world():
    with contextlib.ExitStack() as stack:
        yield World(stack)


def resume(server, *flags, **how):
    return server.cli("catalogue", "resume", *flags, **how).stdout.decode()


def test_an_upload_under_way_in_the_backup_outlives_a_resume(world, make_server, tmp):
    """The original has finished that upload, and has no other copy of the object."""
    key = "--master-key", world.live.data + "/master.key"
    pieces = world.keys("vault")
    assert run_godwit("catalogue", "restore", "--data", tmp + "/restored", "--from",
                      world.backup, *key).returncode == 0
    copy = make_server(*QUICK, *key, "--accept-new-drives", data=tmp + "/restored")
    assert status(copy)["standing"] == "restored" and "store-not-live" in alarms(copy)
    assert copy.client().get_object(Bucket="tiered", Key="cold")["Body"].read() == BODY
    assert "changes nothing outside" in copy.cli("link", "check", "linked",
                                                 check=False).stderr.decode()
    for flags in (), ("--yes",):
        said = resume(copy, *flags, check=False)
        assert f"remote far at http://127.0.0.1:{world.line.port}\n" in said
        assert "event target hook\n" in said and "to change" in said
    assert status(copy)["standing"] == "live" and "store-not-live" not in alarms(copy)
    let_jobs_run(copy, ("transition", "away"))
    let_jobs_run(copy, ("away",))
    assert world.keys("vault") == pieces


def test_a_copy_keeps_what_it_owes_until_it_is_live(world, make_server, tmp):
    before = world.outside()
    copy_folder(world.live.data, tmp + "/copy")
    copy = make_server(*QUICK, data=tmp + "/copy")
    s3 = copy.client()
    assert status(copy)["standing"] == "copied" and "store-not-live" in alarms(copy)
    s3.put_object(Bucket="linked", Key="bob", Body=b"x")
    s3.delete_object(Bucket="tiered", Key="cold")
    put_cold(copy, "new")
    copy.cli("erase", "s3://linked/ann")
    copy.cli("class", "check", "VAULT")
    refused = copy.cli("catalogue", "follow", "far/copies/other", check=False)
    assert b"a data folder was copied or moved" in refused.stderr

    assert "leaves these alone" in resume(copy, "--drill", "--yes")
    copy.restart(kill=True)
    assert "this is a drill" in resume(copy, "--yes")
    assert status(copy)["standing"] == "drill" and "store-not-live" in alarms(copy)
    wait(lambda: ask(copy, "links")["links"][0]["owed"] == 2)
    wait(lambda: [job["state"] for job in json.loads(copy.cli("job", "ls", "--json").stdout)
                  if job["name"] == "link_checks"] == ["paused"])
    copy.cli("job", "pause", "scrubber")
    said = wait(lambda: [found["says"] for found in status(copy)["findings"] if found["name"] == "job-paused"])
    assert said == ["paused: scrubber"]
    assert b"test restore" in copy.cli("status", check=False).stdout
    let_jobs_run(copy, SENDERS, timeout=120)
    assert world.outside() == before
    assert ask(copy, "links")["links"][0]["failed"] == 0

    assert "remote far" in resume(copy, "--live", "--yes")
    wait(lambda: world.keys("linked") == ["bob"] and world.keys("copies") != before[0][2])
    wait(lambda: len(set(world.keys("vault")) ^ set(before[0][1])) == 2)
    world.target.wait(lambda: ("ObjectCreated:Put", "bob") in world.target.names())
    assert status(copy.restart())["standing"] == "live"


@pytest.mark.parametrize("line", ["born", "path", "machine"])
def test_each_fact_about_the_folder_shows_a_copy(world, line):
    """The store cannot tell a record that was changed from a folder that was."""
    path = world.live.data + "/home"
    with open(path) as file:
        record = file.read()
    assert f"\npath {os.path.realpath(world.live.data)}\n" in record
    with open(path, "w") as file:
        file.write(record.replace(f"{line} ", f"{line} 1", 1))
    try:
        assert status(world.live.start())["standing"] == "copied"
        resume(world.live, "--yes")
        assert status(world.live)["standing"] == "live"
    finally:
        world.live.stop()
    with open(path) as file:
        assert file.read() == record


def test_a_renamed_folder_is_no_copy_but_a_snapshot_is(world, make_server):
    old, new = world.live.data, os.path.realpath(world.folder + "/renamed")
    if pathlib.Path(old, "home").read_text().startswith("born 0."):
        pytest.skip("this file system keeps no creation times")
    os.rename(old, new)
    renamed = make_server(data=new)
    assert status(renamed)["standing"] == "live" and renamed.stop() == 0

    # A snapshot has the creation time of a folder on another file system.
    home = pathlib.Path(new, "home")
    home.write_text(home.read_text().replace(f"path {new}", "path /proc/unmounted/data"))
    assert status(renamed.start())["standing"] == "copied"
    resume(renamed, "--yes")
    renamed.stop()
    os.rename(new, old)


def test_a_store_that_knows_nothing_outside_may_be_moved(make_server, tmp):
    assert make_server(data=tmp + "/old").stop() == 0
    copy_folder(tmp + "/old", tmp + "/new")
    moved = make_server(data=tmp + "/new")
    assert status(moved)["standing"] == "live"
    for words, why in ((("resume", "--drill", "--live", "--yes"), b"--drill: cannot be used with --live"),
                       (("shrink", "--drill"), b"--drill is not an option of catalogue shrink")):
        assert why in moved.cli("catalogue", *words, check=False).stderr
