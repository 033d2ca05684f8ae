"""Goal: a move of all buckets does not list them for each one, and copes with what such a list shows.

Method: relays give a second Godwit the habits of other stores.
"""
import json
import time

import pytest

from rig.remotes import disguises
from rig.remotes.moving import Move
from rig.util import eventually


def test_all_buckets_of_one_region_are_moved_with_few_lists(make_server, tmp):
    old, lists, count = make_server(), [], 10

    def answer(request):
        lists.extend([] if request.bucket else [request])
        return request.bucket == "abroad" and disguises.error(301, "PermanentRedirect")

    for name in ["abroad"] + [f"customer{number}" for number in range(count)]:
        old.raw().request("PUT", name)
    with disguises.Plain(old.port) as relay:
        relay.answer, began = answer, time.monotonic()
        new = Move(make_server(), relay.url, old.credentials, tmp).new
        assert "abroad: skipped" in new.cli("move", "start", "old", check=False, text=True).stderr
        eventually(lambda: new.cli("move", "status", text=True).stdout.count("ready") == count, timeout=120, every=0.3)
        said = new.cli("move", "cutover", "old", "--frozen", text=True).stdout
    assert said.count(": switched") == count and '"abroad" is in another region' in said
    # Each of two clients checks every two seconds who answers.
    assert len(lists) < 4 * count + 2 * (time.monotonic() - began)


def test_a_date_that_moves_does_not_make_another_bucket_unless_much_is_gone(server, make_server, tmp):
    old = server.client()
    old.create_bucket(Bucket="inbox")

    def change(action, keys):
        for key in keys:
            action(Bucket="inbox", Key=str(key))

    with disguises.Folders(server.port) as relay:
        move = Move(make_server(), relay.url, server.credentials, tmp, "inbox")
        change(old.put_object, ["only"])
        relay.changes["inbox"] += 3600
        move.look()
        move.new.stop()  # It must not look between these changes.
        change(old.delete_object, ["only"])
        relay.changes["inbox"] += 1
        change(old.put_object, range(20))
        move.new.start()
        move("start")
        move.wait(lambda state: "mount its disk" in state["pass"]["trouble"])
        change(move.s3.delete_object, ["only"])
        move.look()
        assert move.s3.list_objects_v2(Bucket="inbox")["KeyCount"] == 20

        relay.answer = lambda request: disguises.error(500, "InternalError")
        change(old.delete_object, range(20))
        relay.changes["inbox"] += 1
        del relay.answer
        move("cutover", "--frozen", ok=False)
        move.wait(lambda state: "remote accept" in state["pass"]["trouble"] + state["last"]["problems"])
        assert move.s3.list_objects_v2(Bucket="inbox")["KeyCount"] == 20


@pytest.mark.parametrize("versioned, advice", [(False, "mount its disk"), (True, "remote accept")])
def test_a_folder_that_loses_its_disk_during_a_pass_costs_no_copy(make_server, tmp, versioned, advice):
    server = make_server()
    old = server.client()
    old.create_bucket(Bucket="inbox")
    if versioned:
        old.put_bucket_versioning(Bucket="inbox", VersioningConfiguration={"Status": "Enabled"})
    version = old.put_object(Bucket="inbox", Key="only").get("VersionId", "null")

    def unmount_before_the_listing(request):
        if "versions" in request.query:
            del relay.answer
            old.delete_object(Bucket="inbox", Key="only", VersionId=version)
            relay.changes["inbox"] += 1

    with disguises.Folders(server.port) as relay:
        relay.changes["inbox"] += 3600
        move = Move(make_server(), relay.url, server.credentials, tmp, "inbox")
        move.look()
        relay.answer = unmount_before_the_listing
        move("start")
        state = move.wait(lambda state: advice in str(state) or state["last"]["removed"])
        assert move.s3.list_objects_v2(Bucket="inbox")["KeyCount"] == 1, state


@pytest.mark.parametrize("disguise", [disguises.Rclone, disguises.RcloneBehindProxy])
def test_a_date_of_rclone_that_moves_late_does_not_make_another_bucket(server, make_server, tmp, disguise):
    old = server.client()
    old.create_bucket(Bucket="inbox")
    old.put_object(Bucket="inbox", Key="only")
    with disguise(server.port) as relay:
        relay.changes["inbox"] -= 3600  # Its cache still has a date from before the object.
        move = Move(make_server(), relay.url, server.credentials, tmp, "inbox")
        move.look()
        move.new.stop()  # It must not look between these changes.
        old.delete_object(Bucket="inbox", Key="only")
        relay.changes["inbox"] = 0
        move.new.start()
        move("start")
        state = move.wait(lambda state: state["pass"]["trouble"])
        assert "delete here what was deleted there" in state["pass"]["trouble"]
        move.s3.delete_object(Bucket="inbox", Key="only")
        move("cutover", "--frozen")


def test_a_further_start_of_all_buckets_leaves_an_ended_one_alone(make_server, tmp):
    old = make_server()
    move = Move(make_server(), old.endpoint, old.credentials, tmp)
    for name in "photos", "slow":
        old.raw().request("PUT", name)
    old.client().put_object(Bucket="photos", Key="a")
    old.client().put_bucket_policy(Bucket="photos", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*"}]}))
    move.new.cli("move", "start", "old")
    move.wait(lambda s: s["state"] == "ready")
    move("switch")
    move("end")
    move.s3.delete_bucket_policy(Bucket="photos")

    old.raw().request("PUT", "later")
    done = move.new.cli("move", "start", "old", check=False, text=True)
    assert move.new.raw().request("GET", path="/photos", query={"policy": ""}).status == 404
    assert done.returncode == 1 and "photos: skipped" in done.stderr and "later: started" in done.stdout
    assert move.state() is None
    move.s3.delete_object(Bucket="photos", Key="a")
    assert "it was moved in before" in move("start", ok=False) and move.state() is None
    assert "photos: started" in move("start", "--force")


@pytest.mark.parametrize("relay", [False, True])
def test_a_remote_gets_the_region_that_its_store_names(make_server, tmp, relay):
    """The relay refuses every other region, and names its own only in the error's document, as Garage does."""
    def answer(request):
        if "/eu-west-1/" in request.headers.get("Authorization", "/eu-west-1/"):
            return None
        return 400, b"<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>"

    old = make_server("--region", "eu-west-1")
    old.cli("mb", "s3://photos", "--region", "eu-west-1")
    with disguises.Plain(old.port) as front:
        front.answer = answer
        move = Move(make_server(), front.url if relay else old.endpoint, old.credentials, tmp)
        assert json.loads(move.new.cli("remote", "ls", "--json").stdout)["remotes"][0]["region"] == "eu-west-1"
        assert "photos: started" in move("start")
