"""Goal: a move compares the old store with what exists here, and says what the operator must know.

Method: the bucket is set up here first, as an init job would do it, and the store in old_store.py is moved in.
"""
import json
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from rig.access.minio_admin import Admin
from rig.as_minio import Minio
from rig.events.receiver import Receiver
from rig.remotes import disguises
from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.s3.s3http import S3
from rig.util import eventually

PHOTOS = {"Bucket": "photos"}


@pytest.fixture
def old():
    store = OldStore()
    store.put("old", b"bytes")
    yield store
    store.close()


@pytest.fixture
def move(old, make_server, tmp):
    made = Move(make_server(), old.endpoint, old.credentials, tmp)
    made.s3.create_bucket(**PHOTOS)
    return made


@pytest.fixture
def heard(move):
    """Gives a function that returns the keys of the bucket's events so far."""
    hook = Receiver()
    move.new.cli("event", "target", "add", "hook", "--url", f"http://127.0.0.1:{hook.port}/")
    move.s3.put_bucket_notification_configuration(**PHOTOS, NotificationConfiguration={"QueueConfigurations": [{
        "QueueArn": "arn:aws:sqs:::hook",
        "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectTagging:*"]}]})
    yield lambda: [record["s3"]["object"]["key"] for *_, body in list(hook.messages)
                   for record in json.loads(body).get("Records", [])]
    hook.stop()


def test_only_the_writes_of_clients_raise_events(old, move, heard):
    old.put("parts", b"123456", parts=2)
    old.put("hidden", None)
    gone = old.put("gone", b"1")
    move.look()
    old.remove(gone)
    old.versions["old"][0].tags = {"a": "b"}
    old.put("later", b"1")
    move.look()
    move.fetch()
    assert move.s3.get_object_tagging(**PHOTOS, Key="old")["TagSet"] and move.state()["no_events"]
    move.s3.put_object(**PHOTOS, Key="new", Body=b"1")
    eventually(lambda: "new" in heard(), timeout=120)
    assert heard() == ["new"]


def test_the_start_needs_force_if_the_data_will_not_fit(old, move):
    def needed():
        reply = move.new.raw().request("GET", path="/-/moves/source",
                                       query={"remote": "old", "bucket": "photos", "space": "true"})
        return json.loads(reply.body)["needed_bytes"]

    old.page = 1
    old.put("old", b"1234567")
    assert needed() == 18  # with the parity of 4+2
    old.admin["datausageinfo"] = {"lastUpdate": "2025-01-20T00:00:00Z",
                                  "bucketsUsageInfo": {"photos": {"size": 1 << 50}}}
    assert "it cannot finish until you free space" in move("start", ok=False) and move.state() is None
    assert "it cannot finish until you free space" in move("start", "--force")
    assert "space" not in move("start")  # the catalogue knows better by now


def test_notifications_that_both_stores_have_are_compared(old, move, heard):
    old.documents["notification"] = move.new.raw().request("GET", "photos", query={"notification": ""}).body.decode()
    assert "notifications" not in move("start")
    old.documents["notification"] = old.documents["notification"].replace("ObjectTagging", "ObjectAcl")
    assert "the bucket here has its own, which differ" in move("start", "--force", ok=False)


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": [
        {"Effect": effect, "Action": [action], "Resource": ["arn:aws:s3:::photos/*"], **dict(more)}
        for effect, action, *more in statements]}


PUBLIC = json.dumps(policy(("Allow", "s3:GetObject", ("Principal", "*"))))


@pytest.mark.parametrize("setting", ["policy", pytest.param("ACL", marks=pytest.mark.slow)])
def test_a_bucket_that_is_public_only_here_stops_each_step(move, setting):
    if setting == "policy":
        move.s3.put_bucket_policy(**PHOTOS, Policy=PUBLIC)
    else:
        move.s3.put_bucket_acl(**PHOTOS, ACL="public-read")
    difference = f"the bucket's {setting} makes it public here, but it is private in the old store"
    assert difference in move("start", ok=False) and move.state() is None
    move("start", "--allow-wider-access")
    move.look()
    for step in ("cutover", "--frozen"), ("switch",), ("switch", "--force"):
        assert f"godwit move: photos: {difference}" in move(*step, ok=False)
    assert move.state()["switched_ms"] == 0
    assert "has every write" in move("cutover", "--frozen", "--allow-wider-access")


def test_a_part_that_is_public_only_here_stops_the_cut_over(old, move):
    old.documents["policy"] = PUBLIC.replace("/*", "/open/*")
    move("start")
    move.s3.put_bucket_policy(**PHOTOS, Policy=PUBLIC)
    move.look()
    assert "allows everyone s3:GetObject on arn:aws:s3:::photos/* here" in move("cutover", "--frozen", ok=False)
    move.s3.put_bucket_policy(**PHOTOS, Policy=old.documents["policy"])
    assert "has every write" in move("cutover", "--frozen")


def test_a_public_acl_needs_a_public_acl_in_the_old_store(old, move):
    old.documents["policy"] = PUBLIC.replace("/*", "/open/*")
    move.s3.put_bucket_acl(**PHOTOS, ACL="public-read")
    move.new.cli("move", "start", "old", "--allow-wider-access", check=False)
    move.look()
    assert "the bucket's ACL makes it public here" in move("cutover", "--frozen", ok=False)


def test_an_error_is_no_evidence_that_the_bucket_is_private(move):
    class Fails(disguises.Plain):
        def answer(self, request):
            return disguises.error(400, "InvalidRequest") if "policyStatus" in request.query else None

    move.look()
    move.s3.put_bucket_policy(**PHOTOS, Policy=PUBLIC)
    with Fails(move.new.port) as proxy:
        said = move("cutover", "--frozen", "--endpoint", proxy.url, ok=False)
    assert "godwit move: photos: it is not known whether the bucket is public here" in said
    assert move.state()["switched_ms"] == 0


def test_other_differences_get_a_warning_and_no_setting_is_removed(old, move):
    old.documents["policy"] = PUBLIC
    old.documents["tagging"] = "<Tagging><TagSet><Tag><Key>a</Key><Value>old</Value></Tag></TagSet></Tagging>"
    old.put("held", b"1", headers={"x-amz-object-lock-event-hold": "ON"})
    move.s3.put_bucket_policy(**PHOTOS, Policy=PUBLIC)
    move.s3.put_bucket_tagging(**PHOTOS, Tagging={"TagSet": [{"Key": "a", "Value": "new"}]})
    move.s3.put_bucket_cors(**PHOTOS, CORSConfiguration={
        "CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
    assert [line for line in move("start").splitlines() if line.startswith("warning: photos")] == [
        "warning: photos: the bucket's setting \"tagging\" was replaced by the old store's",
        "warning: photos: the bucket has CORS rules here, but not in the old store"]
    move.look()
    said = move("cutover", "--frozen")
    assert "has CORS rules here" in said and said.count("Not copied: the event holds") == 1
    assert move.s3.get_bucket_cors(**PHOTOS)["CORSRules"]


@pytest.mark.parametrize("action, differs", [("s3:GetObject", False), ("s3:PutObject", True)])
def test_only_a_policy_that_differs_is_said_to_be_replaced(old, move, action, differs):
    everyone = "Principal", {"AWS": ["*"]}
    old.documents["policy"] = json.dumps(policy(("Allow", "s3:GetObject", everyone)))
    as_mc_writes = policy(("Allow", action, everyone, ("Sid", "")))
    move.s3.put_bucket_policy(**PHOTOS, Policy=json.dumps(as_mc_writes))
    assert ('setting "policy" was replaced' in move("start")) == differs


def test_under_the_name_minio_a_migrated_bucket_takes_uploads_with_a_public_acl(old, tmp_path):
    old.documents["policy"] = json.dumps(policy(("Allow", "s3:GetObject", ("Principal", "*")))).replace("/*", "/open/*")
    new = Minio(tmp_path, tmp_path / "volume")
    try:
        assert "public-read" not in Move(new, old.endpoint, old.credentials, tmp_path)("start")
        assert new.raw().request("PUT", "photos", "mine", headers={"x-amz-acl": "public-read"}).status == 200
        with pytest.raises(urllib.error.HTTPError, match="403"):
            urllib.request.urlopen(f"{new.endpoint}/photos/mine")
    finally:
        new.close()


class Import:
    """An export with the user "app" in the group "staff", and a store in which mc has made both."""

    def __init__(self, server, folder):
        self.server, self.folder, self.mc = server, folder, Admin(server, *server.credentials)
        self.files = {
            "policies": {"app": policy(("Allow", "s3:GetObject"), ("Allow", "s3:DeleteObject")),
                         "keep": policy(("Deny", "s3:DeleteObject"))},
            "users": {"app": {"status": "enabled", "secretKey": "secret-of-app"}},
            "user_mappings": {"app": {"policy": "app"}},
            "groups": {"staff": {"status": "enabled", "members": ["app"]}},
            "group_mappings": {"staff": {"policy": "app"}},
            "svcaccts": {"LAPTOP": {"parent": "app", "status": "on", "secretKey": "secret-of-LAPTOP",
                                    "name": "laptop", "description": "at home",
                                    "expiration": "1970-01-01T00:00:00Z"}}}
        server.cli("mb", "photos")
        self.mc("PUT", "add-canned-policy", self.files["policies"]["app"], name="app")
        self.mc("PUT", "add-user", self.files["users"]["app"], accessKey="app")
        self.mc("PUT", "update-group-members", {"group": "staff", "members": ["app"], "isRemove": False})
        for holder in {"user": "app"}, {"group": "staff"}:
            self.mc("POST", "idp/builtin/policy/attach", {"policies": ["app"], **holder})

    def __call__(self, *words, status=0):
        for name, content in self.files.items():
            Path(self.folder, f"{name}.json").write_text(json.dumps(content))
        done = self.server.cli("move", "--users", self.folder, *words, check=False, text=True)
        assert done.returncode == status, done
        return done.stdout + done.stderr

    def may_delete(self, key):
        return S3("127.0.0.1", self.server.port, key, f"secret-of-{key}").request("DELETE", "photos", "a").status == 204


@pytest.fixture
def users(make_server, tmp):
    return Import(make_server("--minio-admin"), tmp)


@pytest.mark.parametrize("mappings, kind, name", [("user_mappings", "user", "app"), ("group_mappings", "group", "staff")])
def test_who_was_made_here_with_more_rights_stops_the_import(users, mappings, kind, name):
    users.files[mappings][name]["policy"] = "app,keep"
    for check in ["--check"], []:
        assert (f"{name}: not moved: the {kind} was made here, and has more rights: s3:DeleteObject on "
                "arn:aws:s3:::photos/* is denied in MinIO") in users(*check, status=1)
    assert not users.may_delete("LAPTOP")
    assert f"warning: the {kind} {name} was made here, and keeps more rights" in users("--allow-wider-access")
    assert users.may_delete("LAPTOP")


def test_what_was_made_here_as_in_minio_passes_and_takes_members(users):
    users.files["users"]["bob"] = {"status": "enabled", "secretKey": "secret-of-bob"}
    users.files["groups"]["staff"]["members"].append("bob")
    assert "warning" not in users() and users.may_delete("bob")
    users.files["groups"]["staff"]["members"].remove("bob")
    assert "warning" not in users() and not users.may_delete("bob")

    users.mc("PUT", "add-user", {"status": "enabled", "secretKey": "secret-of-former"}, accessKey="former")
    users.files["policies"]["app"] = policy(("Allow", "s3:*"))
    del users.files["svcaccts"]["LAPTOP"]["expiration"]
    said = users()
    for warning in ("the user app was made here, and keeps fewer rights", "such as former",
                    "the policy app was made here, and keeps fewer rights", "does not say when 1 of its service accounts expire"):
        assert warning in said
    assert len(users.mc("GET", "info-canned-policy", name="app")["Statement"]) == 2


def test_named_policies_are_created(users):
    users.files["policies"]["odd"] = policy(("Allow", "s3:GetObject", ("NotAction", ["s3:PutObject"])))
    assert "policy keep: missing" in users("--check", status=1)
    said = users()
    assert "policy keep: moved" in said and "the policy odd cannot be created here" in said
    assert users.mc("GET", "info-canned-policy", name="keep") == users.files["policies"]["keep"]
    users.mc("POST", "idp/builtin/policy/attach", {"policies": ["keep"], "user": "app"})
    assert not users.may_delete("app")


def test_an_import_owns_the_policies_that_it_has_made(users):
    def keep():
        return users.mc("GET", "info-canned-policy", name="keep")

    users()
    edited = policy(("Deny", "s3:*"))
    users.mc("PUT", "add-canned-policy", edited, name="keep")
    assert "keep" not in users() and keep() == edited
    users.files["policies"]["keep"] = policy(("Deny", "s3:PutObject"))
    assert "policy keep: updated" in users() and keep() == users.files["policies"]["keep"]
    users.mc("DELETE", "remove-canned-policy", name="keep")
    assert "policy keep: left out" in users() and "keep" not in users.mc("GET", "list-canned-policies")


def test_a_wider_policy_that_was_made_here_stops_the_import(users):
    users.mc("PUT", "add-canned-policy", policy(("Allow", "s3:*")), name="keep")
    assert "policy keep: not moved: the policy was made here, and has more rights" in users(status=1)
    assert "the policy keep was made here, and keeps more rights" in users("--allow-wider-access")


def test_a_key_keeps_its_labels_and_is_revoked_although_they_were_edited(users):
    def labels():
        key = users.mc("GET", "info-service-account", accessKey="LAPTOP")
        return key["name"], key["description"]

    users()
    assert labels() == ("laptop", "at home")
    users.mc("POST", "update-service-account", {"newDescription": "at work"}, accessKey="LAPTOP")
    assert "LAPTOP: here already" in users() and labels() == ("laptop", "at work")
    users.files["svcaccts"] = {}
    assert "LAPTOP: revoked" in users() and not users.may_delete("LAPTOP")


PUBLIC = json.dumps(policy(("Allow", "s3:GetObject", ("Principal", "*"))))


def anonymous_status(move, key):
    try:
        return urllib.request.urlopen(f"{move.new.endpoint}/photos/{key}").status
    except urllib.error.HTTPError as error:
        return error.code


def test_a_start_publishes_objects_that_are_private_here_only_by_force(old, move):
    move.s3.put_object(**PHOTOS, Key="mine", Body=b"1")
    old.documents["policy"] = PUBLIC
    assert "private objects" in move("start", ok=False)
    assert (anonymous_status(move, "mine"), move.state()) == (403, None)
    move("start", "--force")
    assert anonymous_status(move, "mine") == 200


def test_a_refused_start_copies_no_setting_from_another_remote(old, move):
    move.look()
    old.documents["policy"] = PUBLIC
    move.new.cli("remote", "add", "other", "--url", old.endpoint, "--access-key", old.credentials[0],
                 "--secret-file", str(Path(move.folder, "secret")), "--accept", "ids,times")
    done = move.new.cli("move", "start", "other", "photos", "--force", check=False, text=True)
    assert done.returncode == 1 and "already being moved in from old" in done.stderr
    assert anonymous_status(move, "old") == 403


def test_only_force_suspends_versioning(old, move):
    move.s3.put_bucket_versioning(**PHOTOS, VersioningConfiguration={"Status": "Enabled"})
    old.documents["versioning"] = "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"
    assert "versioning stays on" in move("start") and move.s3.get_bucket_versioning(**PHOTOS)["Status"] == "Enabled"
    move("start", "--force")
    assert move.s3.get_bucket_versioning(**PHOTOS)["Status"] == "Suspended"


def test_a_bucket_from_minio_ignores_the_public_acl_of_an_upload(move):
    assert "public-read" not in move("start")
    move.s3.put_object(**PHOTOS, Key="mine", Body=b"1", ACL="public-read")
    assert anonymous_status(move, "mine") == 403


def test_a_kept_key_that_was_removed_stays_removed(old, move):
    move("start", "--keep-key")
    move.new.cli("key", "rm", old.credentials[0])
    assert "was removed here" in move("start", "--keep-key", ok=False)
    assert old.credentials[0] not in move.new.cli("key", "ls", "root", text=True).stdout
