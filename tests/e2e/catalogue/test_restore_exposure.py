"""Goal: a restore gives no data to a reader or a store that the operator has not accepted.

Method: one object returns, after one change of access; and one outlet of each kind is cut off.
"""
import contextlib
import json

import pytest

from rig.access.revoking import add_user, answer, iam, keys_of
from rig.remotes.link_ends import Ends, restore
from rig.server import run_godwit

HELD = "ServiceUnavailable"
IS_SHARED = {"StringEquals": {"s3:ExistingObjectTag/shared": "yes"}}


def reading(resource, **more):
    return json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Allow", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{resource}", **more}})


def allow_reading(s, name, resource, **more):
    iam(s).put_user_policy(UserName=name, PolicyName="p", PolicyDocument=reading(resource, **more))


def back_up(s, path):
    s.cli("catalogue", "backup", "--output", str(path))
    return path


def restore_and_start(s, path):
    """Returns the report's line on exposed versions, from its count on."""
    s.stop()
    done = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(path), "--force")
    assert done.returncode == 0, done
    s.start()
    return done.stdout.partition("by new readers: ")[2].partition("\n")[0]


def test_the_heir_of_a_name_does_not_get_the_objects_that_return(make_server, tmp_path):
    s = make_server()
    s.client().create_bucket(Bucket="bkt")
    s.client().put_object(Bucket="bkt", Key="ann/diary")
    for name in "ann", "bob":
        add_user(s, "/" + name, granted=False)
        allow_reading(s, name, "bkt/${aws:username}/*")
    backup = back_up(s, tmp_path / "backup")
    s.client().delete_object(Bucket="bkt", Key="ann/diary")
    s.cli("user", "rm", "/ann")
    iam(s).update_user(UserName="bob", NewUserName="ann")
    line = restore_and_start(s, backup)
    assert (answer(s, keys_of("bob"), bucket="bkt/ann/diary"), line) == (HELD, "1 (bkt/ann/diary)")

    # A second restore finds the object in the newer state, and must not take that for consent.
    restore_and_start(s, backup)
    assert answer(s, keys_of("bob"), bucket="bkt/ann/diary") == HELD
    s.client().delete_object(Bucket="bkt", Key="ann/diary")
    s.client().put_object(Bucket="bkt", Key="ann/own")
    s.cli("catalogue", "resume", "--yes")
    assert answer(s, keys_of("bob"), bucket="bkt/ann/own") == "OK"


def test_no_version_returns_to_the_public_unseen(make_server, tmp_path):
    s = make_server("--partitions", "2")
    s3, names = s.client(), ("always", "hidden", "opened", "private")
    for name in names:
        s3.create_bucket(Bucket=name)
        if name == "hidden":
            s.cli("bucket", "set", name, "--versioning", "on")
        for key in "gone", "stays":
            s3.put_object(Bucket=name, Key=key)
    s3.put_object(Bucket="always", Key="erased")
    s.cli("bucket", "set", "always", "--public-read", "on")
    backup = back_up(s, tmp_path / "backup")
    s.cli("erase", "s3://always/erased", "--wait")
    for name in names:
        s3.delete_object(Bucket=name, Key="gone")
    for name in "hidden", "opened":
        s.cli("bucket", "set", name, "--public-read", "on")
    line = restore_and_start(s, backup)
    assert [s.raw().request("GET", name, "gone", sign=False).status for name in names] == [503] * len(names)
    assert sorted(line.removeprefix("3 (").removesuffix(")").split(", ")) == ["always/gone", "hidden/gone", "opened/gone"]


def test_no_acl_gives_a_hidden_version_back_unseen(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt", ObjectOwnership="ObjectWriter")
    s.cli("bucket", "set", "bkt", "--versioning", "on")
    for key, acl in ("deleted", "public-read"), ("overwritten", "public-read"), ("private", "private"):
        s3.put_object(Bucket="bkt", Key=key, ACL=acl)
    backup = back_up(s, tmp_path / "backup")
    s3.put_object(Bucket="bkt", Key="overwritten")
    for key in "deleted", "private":
        s3.delete_object(Bucket="bkt", Key=key)
    line = restore_and_start(s, backup)
    assert (s.raw().request("GET", "bkt", "deleted", sign=False).status, line) == (503, "2 (bkt/deleted, bkt/overwritten)")


def test_nothing_shows_who_was_barred_from_a_bucket_that_is_gone(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt")
    s3.put_object(Bucket="bkt", Key="k")
    add_user(s, "/ann")
    backup = back_up(s, tmp_path / "backup")
    s3.put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": {
        "Effect": "Deny", "Principal": {"AWS": iam(s).get_user(UserName="ann")["User"]["Arn"]},
        "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bkt/*"}}))
    s3.delete_object(Bucket="bkt", Key="k")
    s3.delete_bucket(Bucket="bkt")
    line = restore_and_start(s, backup)
    assert (answer(s, keys_of("ann"), bucket="bkt/k"), line) == (HELD, "1 (bkt/k)")


def test_the_policy_of_a_key_may_go_by_tags_and_a_deleted_version_has_lost_them(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt")
    for key in "deleted", "untagged":
        s3.put_object(Bucket="bkt", Key=key, Tagging="shared=yes")
    add_user(s, "/ann")
    (tmp_path / "policy").write_text(reading("bkt/*", Condition=IS_SHARED))
    key, secret = keys_of("guest")
    s.cli("key", "add", "/ann", "--policy", str(tmp_path / "policy"), "--access-key", key, "--secret-key", secret)
    backup = back_up(s, tmp_path / "backup")
    for key in "deleted", "untagged":
        s3.delete_object_tagging(Bucket="bkt", Key=key)
    s3.delete_object(Bucket="bkt", Key="deleted")
    line = restore_and_start(s, backup)
    assert (answer(s, keys_of("guest"), bucket="bkt/deleted"), line) == (HELD, "2 (bkt/deleted, bkt/untagged)")


def test_nobody_waits_unless_a_version_may_get_other_readers(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    for name in "bkt", "site":
        s3.create_bucket(Bucket=name)
        s3.put_object(Bucket=name, Key="k", Tagging="shared=yes")
    s.cli("bucket", "set", "site", "--public-read", "on")
    add_user(s, "/ann")
    backup = back_up(s, tmp_path / "first")
    s3.delete_object(Bucket="bkt", Key="k")
    s3.delete_object_tagging(Bucket="site", Key="k")
    s.cli("key", "add", "/ann")
    line = restore_and_start(s, backup)
    assert (answer(s, keys_of("ann"), bucket="bkt/k"), line) == ("OK", "")

    # A tag that a policy asks for is a grant.
    add_user(s, "/guest", granted=False)
    allow_reading(s, "guest", "bkt/*", Condition=IS_SHARED)
    backup = back_up(s, tmp_path / "second")
    s.client().delete_object_tagging(Bucket="bkt", Key="k")
    line = restore_and_start(s, backup)
    assert (answer(s, keys_of("guest"), bucket="bkt/k"), line) == (HELD, "1 (bkt/k)")


@pytest.mark.parametrize("partitions", ["1", "2"])
def test_what_was_cut_off_gets_no_data(tmp_path, partitions):
    def notify(bucket, *targets):
        here.s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [
            {"QueueArn": f"arn:aws:sqs:::{target}", "Events": [event]}
            for target, event in zip(targets, ("s3:ObjectCreated:*", "s3:ObjectRemoved:*"))]})

    def add_target(name, path):
        here.cli("event", "target", "add", name, "--url", f"http://127.0.0.1:{there.server.port}/{path}")

    def outlets():
        def ask(path):
            return json.loads(here.server.raw().request("GET", path=f"/-/{path}").body)

        return ([row["bucket"] for row in ask("links")["links"]],
                [(row["name"], row["url"]) for row in ask("remotes")["remotes"]],
                [(row["name"], row["url"]) for row in json.loads(here.cli("event", "target", "ls", "--json").stdout)["targets"]],
                here.server.raw().request("GET", "bucket0", query={"notification": ""}).body)

    with contextlib.closing(Ends("--partitions", partitions)) as ends:
        for remote in "plain", "godwit", "godwit", "godwit":
            here, there = ends.new_bucket()
            here.link(remote)
        for name in "kept", "removed":
            add_target(name, "old")
        notify("bucket0", "kept", "removed")
        there.s3.create_bucket(Bucket="copies")
        here.cli("catalogue", "follow", "plain/copies")
        backup = back_up(here.server, tmp_path / "backup")

        here.cli("catalogue", "follow", "--stop")
        for name in "bucket0", "bucket1":
            here.cli("link", "rm", name)
        here.cli("remote", "rm", "plain")
        here.cli("link", "add", "bucket3", "godwit", "--prefix", "shared/")
        here.cli("remote", "add", "godwit", "--url", there.server.endpoint, "--access-key", there.server.credentials[0],
                 "--secret-file", here.server.data + "/other-secret", "--accept", "ids,times")
        notify("bucket0", "kept")
        here.cli("event", "target", "rm", "removed")
        add_target("kept", "new")
        before = outlets()
        said = restore(here.server, backup).stdout
        assert outlets() == before
        for line in "link does not return: 3 (bucket0, bucket1, bucket3)", "stay removed: 1 (plain)", "stay removed: 1 (removed)":
            assert line in said, said
        for n in range(4):
            for key in "secret", "shared/k":
                here.s3.put_object(Bucket=f"bucket{n}", Key=key)
        for name in "bucket2", "bucket3":
            here.bucket = {"Bucket": name}
            here.drain()
        assert [there.s3.list_objects_v2(Bucket=f"bucket{n}")["KeyCount"] for n in range(4)] == [0, 0, 2, 1]


def test_what_was_narrowed_stopped_or_deleted_sends_no_more(tmp_path):
    def notify(prefix):
        here.s3.put_bucket_notification_configuration(Bucket="bucket0", NotificationConfiguration={"QueueConfigurations": [{
            "QueueArn": "arn:aws:sqs:::hook", "Events": ["s3:ObjectCreated:*"],
            "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": prefix}]}}}]})

    def outlets():
        raw = here.server.raw()
        return (json.loads(raw.request("GET", path="/-/links").body)["links"],
                raw.request("GET", "bucket0", query={"notification": ""}).body,
                here.server.cli("catalogue", "follow", check=False).stdout)

    with contextlib.closing(Ends()) as ends:
        for _ in range(2):
            here, there = ends.new_bucket()
        here.link("plain")
        here.cli("event", "target", "add", "hook", "--url", f"http://127.0.0.1:{there.server.port}/hook")
        notify("mail/")
        there.s3.create_bucket(Bucket="copies")
        here.cli("catalogue", "follow", "plain/copies")
        backup = back_up(here.server, tmp_path / "backup")

        here.cli("link", "rm", "bucket1")
        here.s3.delete_bucket(Bucket="bucket1")
        notify("mail/shared/")
        here.cli("catalogue", "follow", "--stop")
        before = outlets()
        said = restore(here.server, backup).stdout
        assert outlets() == before
        for line in "link does not return: 1 (bucket1)", "notifications do not return: 1 (bucket0)", "stopped: 1 (copies)":
            assert line in said, said


def test_the_audit_settings_stay_as_they_are(make_server, tmp_path):
    def settings():
        shown = json.loads(s.cli("audit", "level", "--json").stdout)
        return {name: value for name, value in shown.items() if name == "level" or name.startswith("keep")}

    s = make_server()
    s.client().create_bucket(Bucket="bkt")
    s.cli("audit", "level", "none", "--keep", "1d")
    earlier, backup = settings(), back_up(s, tmp_path / "backup")
    s.cli("audit", "level", "all", "--keep", "3650d")
    later = settings()
    said = restore(s, backup).stdout
    assert settings() == later != earlier
    assert "audit settings that have changed" in said
