"""Goal: a restore gives no data to a reader or a store that the operator has not accepted.

Method: an object returns in each way, and one outlet of each kind is cut off.
"""
import contextlib
import json
import urllib.error
import urllib.request

import pytest
import urllib3

from rig.access.revoking import add_user, answer, iam, keys_of
from rig.remotes.link_ends import Ends, restore
from rig.server import run_godwit
from rig.storage.following import await_copy

HELD = "ServiceUnavailable"


def reading(resource):
    return json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Allow", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{resource}"}})


def allow_reading(s, name, resource):
    iam(s).put_user_policy(UserName=name, PolicyName="p", PolicyDocument=reading(resource))


def status_of(request):
    try:
        with urllib.request.urlopen(request) as reply:
            return reply.status
    except urllib.error.HTTPError as error:
        with error:
            return error.status


def back_up(s, path):
    s.cli("catalogue", "backup", "--output", str(path))
    return path


def restore_and_start(s, path):
    """Returns the report's line on the versions that return, from its count on."""
    s.stop()
    done = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(path), "--force")
    assert done.returncode == 0, done
    s.start()
    return done.stdout.partition("or get earlier tags back: ")[2].partition("\n")[0]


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


def test_a_later_key_or_presigned_url_gets_no_version_that_returns(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt")
    for key in "shared/misplaced", "report":
        s3.put_object(Bucket="bkt", Key=key, Body=b"secret")
    backup = back_up(s, tmp_path / "backup")
    s3.delete_object(Bucket="bkt", Key="shared/misplaced")
    s3.put_object(Bucket="bkt", Key="report", Body=b"redacted")
    (tmp_path / "policy").write_text(reading("bkt/shared/*"))
    key, secret = keys_of("guest")
    s.cli("key", "add", "root", "--policy", str(tmp_path / "policy"), "--access-key", key, "--secret-key", secret)
    url = s3.generate_presigned_url("get_object", {"Bucket": "bkt", "Key": "report"})
    restore_and_start(s, backup)
    assert (answer(s, keys_of("guest"), bucket="bkt/shared/misplaced"), status_of(url)) == (HELD, 503)
    s.cli("catalogue", "resume", "--yes")
    assert (answer(s, keys_of("guest"), bucket="bkt/shared/misplaced"), status_of(url)) == ("OK", 200)


def test_what_root_has_signed_for_others_waits_too(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt")
    s3.put_object(Bucket="bkt", Key="k")
    backup = back_up(s, tmp_path / "backup")
    s3.delete_object(Bucket="bkt", Key="k")
    requests = [s.client(signature=version).generate_presigned_url("get_object", {"Bucket": "bkt", "Key": "k"})
                for version in ("s3v4", "s3")]
    form = s3.generate_presigned_post("bkt", "upload")
    body, kind = urllib3.encode_multipart_formdata(form["fields"] | {"file": ("name", b"text")})
    requests.append(urllib.request.Request(form["url"], body, {"Content-Type": kind}))
    restore_and_start(s, backup)
    assert [status_of(request) for request in requests] == [503] * 3
    assert answer(s, s.credentials, bucket="bkt/k") == "OK"
    s.cli("catalogue", "resume", "--yes")
    assert [status_of(request) for request in requests] == [200, 200, 204]


def test_every_way_to_return_is_named_and_makes_others_wait(make_server, tmp_path):
    s = make_server("--partitions", "2")
    s3 = s.client()
    old, new = (s.cli("identity", "add", "--output", f"{tmp_path}/{name}").stdout.decode().strip() for name in ("old", "new"))
    (tmp_path / "text").write_text("secret")
    sealed = s.cli("seal", f"{tmp_path}/text", "--output", "-", "-r", old).stdout
    for name in "bkt", "gone", "versioned":
        s3.create_bucket(Bucket=name)
    s.cli("bucket", "set", "versioned", "--versioning", "on")
    returning = ["bkt/deleted", "bkt/overwritten", "bkt/resealed", "bkt/untagged", "gone/k", "versioned/deleted",
                 "versioned/overwritten"]
    for path in *returning, "bkt/erased", "bkt/stays":
        bucket, key = path.split("/")
        s3.put_object(Bucket=bucket, Key=key, Body=sealed, Tagging="shared=yes")
    add_user(s, "/ann")
    backup = back_up(s, tmp_path / "backup")
    s.cli("erase", "s3://bkt/erased", "--wait")
    for name in "bkt", "versioned":
        s3.delete_object(Bucket=name, Key="deleted")
        s3.put_object(Bucket=name, Key="overwritten")
    s.cli("reseal", "s3://bkt/resealed", "--identity", f"{tmp_path}/old", "--identity", f"{tmp_path}/new", "-r", new)
    s3.delete_object_tagging(Bucket="bkt", Key="untagged")
    s3.delete_object(Bucket="gone", Key="k")
    s3.delete_bucket(Bucket="gone")
    line = restore_and_start(s, backup)
    assert answer(s, keys_of("ann"), bucket="bkt/resealed") == HELD
    assert sorted(line.removeprefix("7 (").removesuffix(")").split(", ")) == returning


def test_nobody_waits_if_no_version_returns(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt")
    for key in "k", "erased":
        s3.put_object(Bucket="bkt", Key=key)
    backup = back_up(s, tmp_path / "backup")
    s.cli("erase", "s3://bkt/erased", "--wait")
    s3.put_object(Bucket="bkt", Key="later")
    s.cli("bucket", "set", "bkt", "--public-read", "on")
    add_user(s, "/ann")
    line = restore_and_start(s, backup)
    assert (answer(s, keys_of("ann"), bucket="bkt/k"), line) == ("OK", "")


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


def test_a_later_continuous_backup_goes_on_or_is_named_by_receipts(tmp_path):
    with contextlib.closing(Ends()) as ends:
        here, there = ends.new_bucket()
        here.put("k")
        there.s3.create_bucket(Bucket="copies")
        backup = back_up(here.server, tmp_path / "backup")
        for place in "ended", "running":
            here.cli("catalogue", "follow", f"plain/copies/{place}")
            await_copy(here.server)
        restore(here.server, backup)
        assert b"plain/copies/running" in here.cli("catalogue", "follow").stdout
        [left] = here.erase("s3://bucket0/k")("catalogue_copies_may_remain")
        assert left.endswith("/copies/ended")


def test_a_second_restore_names_what_returns_since_the_last_accepted_state(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt")
    for key in "deleted", "held", "erased":
        s3.put_object(Bucket="bkt", Key=key)
    first = back_up(s, tmp_path / "first")
    s3.put_object(Bucket="bkt", Key="later")
    second = back_up(s, tmp_path / "second")
    s3.delete_object(Bucket="bkt", Key="deleted")
    s.cli("erase", "s3://bkt/erased", "--wait")
    assert restore_and_start(s, first) == "1 (bkt/deleted)"
    s3.delete_object(Bucket="bkt", Key="held")
    s.stop()
    said = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(second), "--dry-run").stdout
    assert "tags back: 2 (bkt/deleted, bkt/held)\n" in said and "only root is admitted" in said, said
    assert "Nothing here proves" not in said
