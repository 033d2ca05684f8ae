"""Goal: a person with a browser signs in, sees how the cluster is, and manages
buckets, users and remotes; nothing that is stored can act in the page.

Method: one server, one browser for the whole file. Every test ends with what the
browser complained of, which must be nothing. Pictures go to build/console/.
"""
import json
import re
import urllib.parse
import urllib.request
from datetime import datetime, timedelta

import boto3

from rig.access import people, users
from rig.as_minio import Minio
from rig.console import browser as browser_module
from rig.console import console_fixtures
from rig.console.console_fixtures import names_shown, put_many
from rig.edge.edge_device import AGE, Device, tls_server
from rig.remotes.private_stores import Private
from rig.s3.raw_requests import get
from rig.server import free_port
from rig.setups import REGION
from rig.util import eventually

axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture


def type_document(page, text):
    """The field is hidden, because drawing megabytes of text takes seconds."""
    page.run("Object.assign(arguments[0], {hidden: true, value: arguments[1]})",
             page.find("dialog textarea"), text)


# ---- pages ----

def test_overview_says_that_the_store_is_healthy(page):
    page.go("#/overview")
    page.sees("The store is healthy.", "h1")
    page.sees("Response time")
    page.sees("Audit log", "#menu [aria-label=Privacy]")


def test_lifecycle_rules_have_a_form_and_show_what_they_delete(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="forms")
    theirs = {"ID": "theirs", "Status": "Enabled", "Filter": {"And": {
        "Prefix": "b/", "ObjectSizeGreaterThan": 5}}, "Expiration": {"Days": 9}}
    s3.put_bucket_lifecycle_configuration(Bucket="forms",
                                          LifecycleConfiguration={"Rules": [theirs]})
    for key in "tmp/a", "tmp/b", "other":
        s3.put_object(Bucket="forms", Key=key, Body=bytes(1024))

    def rules():
        return s3.get_bucket_lifecycle_configuration(Bucket="forms")["Rules"]
    page.go("#/bucket/forms")
    page.press("Add lifecycle rule")
    page.press("Review")
    page.sees("at least one field", "dialog")
    page.fill(prefix="tmp/", days="30", uploads="7")
    page.press("Review")
    page.sees("Prefix tmp/: nothing is old enough")
    page.press("Cancel")
    assert rules() == [theirs]
    page.save()
    page.press("Edit lifecycle rule 1")
    page.fill(days="10")
    page.save()
    page.press("Edit lifecycle rule 2")
    page.fill(uploads="14")
    page.save()
    changed, ours = rules()
    assert changed == {**theirs, "Expiration": {"Days": 10}}
    assert ours["Filter"] == {"Prefix": "tmp/"} and ours["Expiration"] == {"Days": 30}
    assert ours["AbortIncompleteMultipartUpload"] == {"DaysAfterInitiation": 14}
    page.press("Edit as XML (Lifecycle rules)")
    document = page.find("dialog textarea").get_property("value")
    type_document(page, document[:-1])
    page.press("Review")
    page.sees("This is not valid XML", "dialog")
    page.complaints()  # Chromium's own error page has inline styles
    past = (datetime.now() - timedelta(days=2)).strftime("%Y-%m-%dT00:00:00Z")
    type_document(page, document.replace("<Days>30</Days>", f"<Date>{past}</Date>"))
    page.press("Review")
    page.sees("up to 2 objects (2.0 KiB) will be deleted")
    page.press("Cancel")
    page.press("Cancel")
    page.press("Remove lifecycle rule 2")
    page.press("Save")
    page.settled()
    assert rules() == [changed]


def test_cors_tags_and_default_retention_have_forms(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="forms2", ObjectLockEnabledForBucket=True)
    page.go("#/bucket/forms2")
    page.press("Add CORS rule")
    page.fill(origins="https://a.example, https://b.example")
    page.save()
    rule, = s3.get_bucket_cors(Bucket="forms2")["CORSRules"]
    assert rule["AllowedOrigins"] == ["https://a.example", "https://b.example"]
    assert rule["AllowedMethods"] == ["GET", "HEAD"]
    page.press("Add tag")
    page.fill(key="team", value="a b")
    page.save()
    assert s3.get_bucket_tagging(Bucket="forms2")["TagSet"] == [{"Key": "team", "Value": "a b"}]
    page.press("Edit Object Lock")
    page.fill(period="2")
    page.choose(unit="Years")
    page.press("Save")
    page.sees("retained for 2 years in governance mode")


def test_the_list_shows_usage_and_limits(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="quota")
    s3.put_object(Bucket="quota", Key="a", Body=bytes(2048))
    page.go("#/bucket/quota")
    page.press("Edit limits")
    page.fill(gib="1.5", objects="1")
    page.press("Save")
    page.settled()
    page.until(lambda: page.go("#/buckets") or
               "Private\t1 of 1\t2.0 KiB of 1.5 GiB" in page.text("table"), "the usage")
    page.go("#/overview")
    page.sees("Bucket quota is at 100%.")
    store.cli("limit", "rm", "s3://quota")


def test_a_policy_that_opens_a_bucket_needs_consent(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="rules")
    s3.put_object(Bucket="rules", Key="pub/a", Body=b"")
    page.go("#/bucket/rules")
    page.press("Add permission")
    page.fill(users="*", prefix="pub/")
    page.choose(level="Download objects")
    page.press("Review")
    page.sees("Make this bucket public?")
    page.press("Cancel")
    assert get(store, "/rules/pub/a").status == 403
    page.press("Review")
    page.press("Make it public")
    page.sees("This bucket is public.")
    assert get(store, "/rules/pub/a").status == 200
    assert get(store, "/rules/other").status == 403
    page.press("Edit as JSON (Bucket policy)")
    policy = json.loads(page.find("dialog textarea").get_property("value"))
    old, = policy["Statement"]
    for more in ({"Action": "s3:PutObject"},
                 {"Condition": {"Bool": {"aws:SecureTransport": "true"}}}):
        type_document(page, json.dumps({**policy, "Statement": [old, {**old, **more}]}))
        page.press("Review")
        page.sees("Make this bucket public?")
        page.press("Cancel")
    type_document(page, "{")
    page.press("Review")
    page.sees("This is not valid JSON")
    for text, why in ((json.dumps({"Statement": [{**old, "Effect": "Perhaps"}]}), "Effect"),
                      (json.dumps({"Id": "x" * (30 << 10)}), "20480 bytes"),
                      (json.dumps({"Id": "x" * (5 << 20)}), "too large")):
        type_document(page, text)
        page.press("Review")
        page.press("Save")
        page.sees(why, "dialog ~ dialog .wrong")
        page.heard_refusal(400)
        page.press("Cancel")
    page.press("Cancel")
    assert json.loads(s3.get_bucket_policy(Bucket="rules")["Policy"]) == policy
    page.press("Edit as JSON (Bucket policy)")
    type_document(page, json.dumps({**policy, "Statement": [old, {
        **old, "Condition": {"StringEquals": {"aws:<b>é": "x"}}}]}))
    page.press("Review")
    page.press("Make it public")
    page.sees('statement 2: the key "aws:<b>é" never occurs here', ".tray")
    page.press("Dismiss")
    page.go("#/buckets")
    page.find("input[type=search]").send_keys("rules")
    page.sees("Public", "table")


def test_a_data_policy_shows_its_effect_before_it_is_saved(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="kept")
    s3.put_object(Bucket="kept", Key="a", Body=b"")
    page.go("#/policy/kept")
    page.press("Add rule")
    page.fill(**{"name": "keep", "'retention.minimum'": "45d", "'retention.maximum'": "1y"})
    page.press("Review")
    page.sees("Object Lock permanently")
    page.sees("Protected from deletion\n1")
    page.press("Save")
    page.settled()
    reply = store.raw().request("GET", path="/-/policy", query={"bucket": "kept"})
    assert json.loads(reply.body)["policy"]["rules"] == [
        {"name": "keep", "retention": {"minimum": "45d", "maximum": "1y"}}]
    page.go("#/policy/kept/a")
    page.sees("by rule \u201ckeep\u201d")


def test_a_pattern_is_entered_and_shown(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="kinds")
    for key in "d1/cam/a", "d2/cam/a", "d1/temp/a":
        s3.put_object(Bucket="kinds", Key=key, Body=b"")
    page.go("#/policy/kinds")
    page.press("Add rule")
    page.fill(**{"name": "pictures", "pattern": "*/cam/", "'retention.maximum'": "30d"})
    page.press("Review")
    page.sees("Deleted later\n2 versions")
    page.press("Save")
    page.sees("pattern */cam/", "table")
    page.go("#/erasures/kinds")
    page.press("Erase\u2026")
    page.choose(by="All objects that match a pattern, such as fleet/*/cam/")
    page.fill(value="*/temp/")
    page.press("Preview")
    page.sees("Erase 1 version?")
    page.press("Erase permanently")
    page.sees("kinds: all objects that match the pattern */temp/")


def test_a_calendar_says_when_what_may_go(page, store):
    """Of three objects: one kept until a day, one on hold, one by nothing. Then more
    than it looks at without being asked."""
    s3 = store.client()
    s3.create_bucket(Bucket="diary", ObjectLockEnabledForBucket=True)
    until = datetime(datetime.now().year + 1, 5, 17, 12)
    s3.put_object(Bucket="diary", Key="free", Body=b"")
    s3.put_object(Bucket="diary", Key="held", Body=b"", ObjectLockLegalHoldStatus="ON")
    s3.put_object(Bucket="diary", Key="kept", Body=bytes(2048),
                  ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until)
    page.go("#/calendar/diary")
    page.sees("Checked 3 versions.")
    page.sees(f"May {until.year}", "caption")
    page.find(".month button").click()
    page.sees(f"17 May {until.year}", "h2")
    page.sees("kept", ".scroll")
    page.press("Show legal hold")
    page.until(lambda: "held" in page.text(".scroll"))
    put_many(s3, "diary", [f"many/{i}" for i in range(10100)])
    page.go("#/calendar/diary/many%2F")
    page.sees("Checked the first 9,")
    page.press("Continue")
    page.sees("Checked 10,100 versions.")
    page.go("#/objects/diary")
    page.press("Select many/", "input")
    page.press("Download as ZIP")
    page.sees("too much for one archive", "dialog")
    page.sees("godwit cp -r 's3://diary/many/' .", "dialog")
    page.press("Close")


def test_lifting_a_hold_names_the_erasure_that_waits(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="court", ObjectLockEnabledForBucket=True)
    for key in "wanted/a", "d1/cam/a", "other":
        s3.put_object(Bucket="court", Key=key, Body=b"", ObjectLockLegalHoldStatus="ON")
    store.cli("erase", "s3://court/wanted/a")
    store.cli("erase", "s3://court/*/cam/", "--pattern")
    for key, name in ("wanted%2Fa", "wanted"), ("d1%2Fcam%2Fa", "d1"):
        page.go(f"#/object/court/{key}")
        page.sees(name)
        page.press("Remove legal hold")
        page.sees("is waiting", "dialog")
        page.press("Cancel")
    assert s3.head_object(Bucket="court", Key="wanted/a")["ObjectLockLegalHoldStatus"] == "ON"
    page.go("#/object/court/other")
    page.sees("other", "h1")
    page.press("Remove legal hold")
    page.sees("Any erasure", "dialog")
    page.press("Remove", "dialog button")
    page.sees("Set legal hold")


def test_a_user_of_two_buckets_sees_these_two_and_opens_a_folder_by_name(page, store):
    s3 = store.client()
    for bucket in "ada-1", "ada-2", "not-ada":
        s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket="not-ada", Key="shared/note", Body=b"")
    page.go("#/users")
    page.press("Create user")
    page.fill(name="ada")
    page.choose(may="List and download objects")
    page.press("ada-1", "label")
    page.press("ada-2", "label")
    page.press("Create")
    page.sees("It is not shown again.")
    access, secret = [c.text for c in
                      page.driver.find_elements("css selector", "dialog code")]
    page.press("Close")
    page.sees(access, "table")
    page.go("#/keys")
    page.sees(f"{access}\tada", "table")
    page.go("#/bucket/not-ada")
    page.press("Add permission")
    page.fill(users="ada", prefix="shared/")
    page.save()
    page.run("sessionStorage.clear()")
    page.driver.get("about:blank")
    try:
        page.sign_in(access, secret)
        page.until(lambda: names_shown(page) == ["ada-1", "ada-2"], "two buckets")
        assert page.text("nav#menu").split() == ["Buckets"]
        page.press("Open by name")
        page.fill(name="not-ada/shared")
        page.press("Open")
        page.until(lambda: names_shown(page) == ["note"], "the shared folder")
        assert page.complaints() == []
        page.go("#/objects/not-ada")
        page.sees("You do not have permission")
        page.heard_refusal(403)
    finally:
        page.run("sessionStorage.clear()")


def test_a_deny_covers_every_action_with_its_effect(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="wages")
    s3.put_bucket_versioning(Bucket="wages", VersioningConfiguration={"Status": "Enabled"})
    version = dict(Bucket="wages", Key="hr/k", VersionId=s3.put_object(Bucket="wages", Key="hr/k")["VersionId"])
    temp = people.made(store, "user", "add", "temp", "--account", "root", "--attach", "readwrite")
    s3.put_bucket_policy(Bucket="wages", Policy=people.document(people.statement(  # as 0.5.0 saved it
        "Deny", ["s3:GetObject"], [people.arn("wages/*")], Principal={"AWS": [temp.identity()["Arn"]]})))
    assert users.code(temp.s3.get_object, **version) == "OK"
    page.go("#/bucket/wages")
    page.sees("s3:GetObject")
    page.press("Edit permission 1")
    page.save()
    page.sees("Download objects")
    assert users.code(temp.s3.get_object, **version) == "AccessDenied"

    for prefix in "", "hr/":
        page.press("Edit permission 1")
        page.choose(level="List, download, upload and delete objects")
        page.fill(prefix=prefix)
        page.save()
        page.sees(f"List, download, upload and delete objects\twages/{prefix}*")
        assert {users.code(temp.s3.list_multipart_uploads, Bucket="wages", Prefix="hr/"),
                users.code(temp.s3.put_object_tagging, **version, Tagging={"TagSet": []}),
                *(users.code(call, **version) for call in (
                    temp.s3.get_object, temp.s3.get_object_tagging, temp.s3.delete_object_tagging,
                    temp.s3.delete_object))} == {"AccessDenied"}
        assert b"temp" not in store.cli("access", "who", "s3://wages/hr/").stdout
        assert users.code(temp.s3.delete_bucket_lifecycle, Bucket="wages") == ("OK" if prefix else "AccessDenied")
    store.cli("user", "rm", "/temp")


def test_a_deny_binds_the_user_that_it_names(page, store):
    store.client().create_bucket(Bucket="denied")
    made = json.loads(store.cli("user", "add", "shop", "--account", "root", "--attach", "readonly", "--json").stdout)
    page.go("#/bucket/denied")
    page.press("Add permission")
    page.choose(effect="Deny")
    page.fill(users="shpo")
    page.press("Review")
    page.sees("shpo: there is no such user", "dialog")
    page.heard_refusal(404)
    page.fill(users="shop")
    page.save()
    assert store.cli("access", "can", made["access_key"], "s3:ListBucket", "s3://denied",
                     check=False).stdout.startswith(b"no")
    page.go("#/users")
    page.press("Create tenant")
    page.fill(name="shop")
    page.press("Create")
    page.sees("already called shop", "dialog")
    page.fill(name="lab")
    page.press("Create")
    page.press("Close")
    page.sees("only restricts a tenant")
    page.go("#/users/%2Fshop")
    page.press("Detach readonly")
    page.press("Detach")
    page.settled()
    assert b"readonly" not in store.cli("user", "show", "shop").stdout


def test_a_group_gives_its_members_a_policy(page, store):
    store.cli("user", "add", "eve", "--account", "root")
    page.go("#/users")
    page.press("Create group")
    page.fill(name="readers")
    page.press("Create")
    page.sees("No members")
    page.choose(user="eve")
    page.press("Add member")
    page.press("Remove eve")
    page.sees("No members")
    page.choose(user="eve")
    page.press("Add member")
    page.sees("eve", "table")
    page.press("Add permission")
    page.press("All buckets, also future ones", "label")
    page.save()
    shown = store.cli("group", "show", "/readers").stdout
    assert b"eve" in shown and b"s3:ListBucket" in shown
    page.go("#/users")
    assert {"eve", "readers"} <= set(names_shown(page))
    page.go("#/groups/%2Freaders")
    page.press("Delete group")
    page.press("Delete")
    page.sees("Users and groups", "h1")


def test_whom_the_iam_api_made_is_shown(page, store):
    """Their policies stand in a record of another form."""
    access, secret = store.credentials
    iam = boto3.client("iam", endpoint_url=store.endpoint, region_name=REGION,
                       aws_access_key_id=access, aws_secret_access_key=secret)
    iam.create_user(UserName="robot")
    iam.put_user_policy(UserName="robot", PolicyName="look", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}))
    page.go("#/users")
    page.sees("robot\tUser\tlook\t\troot", "table")
    page.press("robot")
    page.sees("Download objects")
    iam.delete_user_policy(UserName="robot", PolicyName="look")
    iam.delete_user(UserName="robot")


def test_pages_hide_no_rights_and_tell_namesakes_apart(page, store):
    for command in ("user add kim --account root", "user add kim", "group add night",
                    "group add /day --policy readwrite", "group add /day /kim"):
        store.cli(*command.split())
    page.go("#/users")
    page.sees("kim\tUser\tOnly those of groups\tday", "table")
    page.press("Create group")
    page.fill(name="night")
    page.press("Create")
    page.sees("the group /night has the same name as the group night")
    page.press("Close")
    page.go("#/users/%2Fkim")
    assert "no permissions" not in page.text("main")
    page.go("#/keys")
    assert {"/kim", "kim"} <= set(page.text("table").split())
    for command in "user rm /kim", "user rm kim", "group rm night", "group rm /night", "group rm /day":
        store.cli(*command.split())


def test_a_master_key_is_made_rotated_and_disabled(page, store):
    page.go("#/encryption")
    page.sees("Enabled")
    page.press("Create master key")
    page.fill(name="clinic")
    page.press("Create")
    for what in "Rotate", "Disable":
        page.press(f"{what} clinic")
        page.press(what)
        page.settled()
    page.press("Enable clinic")
    page.press("Disable clinic")
    page.press("Cancel")
    keys = json.loads(store.raw().request("GET", path="/-/master-keys").body)["keys"]
    assert [(k["number"], k["disabled"]) for k in keys if k["name"] == "clinic"] == [
        (2, False)]


def test_a_bucket_tells_a_target(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="loud")
    page.go("#/events")
    page.sees("No targets yet")
    page.press("Add a target")
    page.fill(name="hook", url=f"http://127.0.0.1:{free_port()}/")
    page.press("Add")
    page.sees("shown only now", "dialog")
    page.press("Close")
    page.press("Add a target")
    page.fill(name="hook", url=f"http://127.0.0.1:{free_port()}/other")
    page.press("Add")
    page.sees("hook already exists", "dialog")
    page.press("Cancel")
    page.go("#/bucket/loud")
    page.press("Add notification")
    page.fill(prefix="in/", suffix=".jpg")
    page.press("Add")
    page.sees(".jpg", '[aria-label="Event notifications"]')
    rule, = s3.get_bucket_notification_configuration(Bucket="loud")["QueueConfigurations"]
    assert rule["QueueArn"].endswith(":hook") and rule["Events"] == ["s3:ObjectCreated:*"]
    page.go("#/events")
    page.sees("Connection refused")  # of the test event
    page.press("Remove hook")
    page.press("Remove")
    page.sees("a bucket still sends events", ".wrong")
    page.heard_refusal(412)
    page.press("Cancel")
    page.go("#/bucket/loud")
    page.press("Remove notification 1")
    page.press("Remove")
    page.until(lambda: "in/" not in page.text())
    page.go("#/events")
    page.press("Remove hook")
    page.press("Remove")
    page.sees("No targets yet")


def test_a_remote_is_added_and_its_link_is_shown(page, store, make_server, tmp_path):
    """The store is its own remote, except for the move and the class."""
    s3 = store.client()
    for bucket in ("original", "replica"):
        s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    page.go("#/replication")
    page.sees("No remotes yet")
    page.press("Add a remote")
    page.fill(name="dr", url=store.endpoint_as_remote, region=REGION, access_key=store.credentials[0],
              secret=store.credentials[1])
    page.press("Add")
    page.sees("No bucket is linked yet")
    store.cli("link", "add", "original", "dr/replica")
    store.cli("limit", "set", "s3://replica", "--bytes", "1")
    s3.put_object(Bucket="original", Key="k", Body=b"too much")
    page.sees("QuotaExceeded", "table")
    store.cli("link", "rm", "original")
    store.cli("limit", "rm", "s3://replica")
    far = make_server()
    for bucket in "vault", "moved":
        far.client().create_bucket(Bucket=bucket)
    (tmp_path / "secret").write_text(far.credentials[1])
    store.cli("remote", "add", "dr", "--url", far.endpoint, "--access-key", far.credentials[0],
              "--secret-file", str(tmp_path / "secret"))
    store.cli("move", "start", "dr", "moved")
    page.sees("for godwit move cutover", "table")
    store.cli("move", "end", "dr", "moved", "--force")
    store.cli("class", "add", "VAULT", "--remote", "dr", "--bucket", "vault")
    page.sees("in dr/vault", "table")
    store.cli("class", "empty", "VAULT")
    eventually(lambda: store.cli("class", "rm", "VAULT", check=False).returncode == 0, 120)
    page.press("Remove dr")
    page.press("Remove")
    page.sees("No remotes yet")


def test_a_remote_gets_and_keeps_its_ca(page, store):
    far = Private()
    try:
        with open(far.tls_ca) as file:
            ca = file.read()
        page.go("#/replication")
        page.press("Add a remote")
        page.fill(name="private", url=far.endpoint, access_key=far.credentials[0],
                  secret=far.credentials[1], ca="-----BEGIN PRIVATE KEY-----")
        page.press("Add")
        page.sees("Give no private key")
        page.fill(ca=ca)
        page.press("Add")
        page.press("Edit private")
        page.sees("keep the remote's CA")
        page.fill(secret=far.credentials[1])
        page.press("Save")
        page.press("Remove private")
        page.press("Remove")
        page.sees("No remotes yet")
    finally:
        far.close()


def test_a_device_gets_a_code(page, store):
    store.client().create_bucket(Bucket="sensors")
    page.go("#/devices")
    page.press("Add a device")
    page.fill(name="dev42", recipients=AGE)
    page.choose(bucket="sensors")
    page.press("Create the code")
    page.sees("godwit-edge enroll --gateway http")
    page.press("Close")
    page.press("dev42")
    page.sees("sensors/dev42/")
    page.press("Revoke")
    page.press("Revoke")
    page.sees("revoked", ".badge")


def test_what_devices_say_of_themselves_is_shown(axe, tmp_path):
    with browser_module.own_network(), tls_server() as s:
        s.client().create_bucket(Bucket="sensors")
        report = {"backlog_objects": 7, "backlog_bytes": 3 << 20, "oldest_ms": 1700000000000,
                  "flash_bytes": 5 << 30, "delivered": 9000, "version": "0.1.0"}
        gate = {"skew_ms": 12, "shed": 3, "lost_files": 1, "rejected": 4001, "unredacted": 4002,
                "watch_waiting": 4003, "sources_down": 1, "source_error": "tail app: No such file"}
        for name, more in {"buoy": {"skew_ms": -400000}, "gate": gate,
                           "lamp": {"skew_ms": 0}}.items():
            device = Device(s, name, "sensors")
            status, _ = device.ask("POST", "report", json.dumps({**report, **more}))
            device.close()
            assert status == 204
        (tmp_path / "policy").write_text('{"hours": "22-6"}')
        s.cli("edge", "policy", "gate", "--set", str(tmp_path / "policy"), "--ca", s.tls_ca)
        page = browser_module.Browser(s.console_endpoint)
        try:
            page.sign_in(*s.credentials)
            page.find("nav#menu")
            assert page.look_at("devices", "tls", axe) == []
            page.sees("3 devices; 21 objects not delivered at their last reports")
            shown = page.text("table")
            for words in ("wrong clock", "6 min ahead", "lost or dropped 3 objects", "no problem reported",
                          "3.0 MiB", "5.0 GiB"):
                assert words in shown, words
            assert re.search(r"just now|\d (s|min) ago", shown)
            assert page.look_at("devices/gate", "tls", axe) == []
            for words in "9,000", "4,001", "4,002", "4,003", "Lost to damage", "tail app: No such":
                page.sees(words)
            assert "22-6" in page.text(".tiles")
            assert page.complaints() == []
        finally:
            page.close()


def test_the_console_port_of_minio_is_all_that_a_browser_needs(page, store, tmp_path):
    """Its one volume has no parity."""
    port = free_port()
    minio = Minio(tmp_path, "--console-address", f"127.0.0.1:{port}", tmp_path / "volume")
    try:
        minio.client().create_bucket(Bucket="first")
        minio.raw().put("first", "a", b"seen")
        page.driver.get(f"http://127.0.0.1:{port}/login")
        page.fill(access="admin", secret="password")
        page.press("Sign in")
        page.sees("The store is healthy.", ".health.good")
        page.sees("The store has no redundancy.", ".health.warn")
        assert "cannot be rebuilt" in page.text() and "are rebuilt" not in page.text()
        page.look("no-parity")
        page.go("#/object/first/a")
        page.press("Share")
        page.press("Create the link")
        link = page.find("dialog code").text
        assert f":{port}/" in link and urllib.request.urlopen(link).read() == b"seen"

        page.press("Close")
        minio.data = str(tmp_path / "volume" / ".godwit")
        denial = people.document(people.statement("Deny", ["s3:GetObject"], [people.arn("first/*")], Principal="*"))
        (tmp_path / "store.json").write_text(json.dumps({"buckets": {"first": {"bucket_policy": json.loads(denial)}}}))
        minio.cli("apply", str(tmp_path / "store.json"))
        page.go("#/bucket/first")
        page.sees("s3:GetObject")
        page.press("Edit permission 1")
        page.save()
        page.sees("Download objects")
        assert minio.raw().get("first", "a").status == 403  # with MinIO's meaning, it would not bind root
    finally:
        page.driver.get(f"{store.console_endpoint}/-/console")
        minio.close()
    page.find("nav#menu")


def test_a_server_gets_its_command(page):
    page.go("#/servers")
    page.press("Add a server")
    page.sees("--token gwj1.", "dialog")
    page.sees("HOST:9000 --cluster", "dialog")  # without TLS, as this cluster
    page.press("Close")
    page.sees("made in the console", "table:last-of-type, main")


def test_a_server_gets_the_clusters_tls():
    with browser_module.own_network(), tls_server(["--cluster", f"127.0.0.1:{free_port()}"]) as s:
        page = browser_module.Browser(s.console_endpoint)
        try:
            page.sign_in(*s.credentials)
            page.find("nav#menu")
            page.go("#/servers")
            page.press("Add a server")
            page.sees("HOST:9000 --tls auto --cluster", "dialog")
        finally:
            page.close()


def test_an_erasure_ends_with_a_receipt(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="people")
    s3.put_object(Bucket="people", Key="ada.txt", Body=b"private")
    page.go("#/erasures/people")
    page.press("Erase\u2026")
    page.fill(value="ada.txt", reason="she asked")
    page.press("Preview")
    page.press("Erase permanently")
    page.sees("people: ada.txt")

    def receipt():  # the log forgets what it has something behind
        s3.put_object(Bucket="people", Key="other", Body=b"")
        return "Receipt" in page.text("table")
    page.until(receipt, "the receipt")
    newest = max(erasure["id"] for erasure in json.loads(store.cli("erase", "ls", "--json").stdout)["erasures"])
    page.press(f"Receipt of {newest}")
    page.sees("she asked", "dialog pre")
    page.press("Close")


def test_an_erasure_says_that_a_copy_kept_the_data(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="copied")
    s3.put_object(Bucket="copied", Key="a", Body=b"private")
    s3.copy_object(Bucket="copied", Key="b", CopySource="copied/a")
    store.cli("erase", "s3://copied/a", check=False)
    page.go("#/erasures/copied")
    page.sees("Copies still used the data of 1 version.", "table")
    page.look("erasure-with-a-copy")


def test_the_audit_log_is_verified_here(page):
    page.go("#/audit")
    page.sees("Created a bucket")
    page.press("Verify")
    page.sees("The log is complete")
    page.sees("signed by")


def test_an_expiry_during_the_verification_is_not_shown_as_a_removal(page):
    page.go("#/audit")
    page.sees("Founded the cluster")
    page.driver.execute_script("""
        const real = window.fetch;
        window.fetch = async (url, ...more) => {
            const reply = await real(url, ...more);
            if (!String(url).includes("verify=")) return reply;
            window.fetch = real;
            return Response.json({ ...await reply.json(), base: 1, complete: false, verdict: "entries were removed" });
        };""")
    page.press("Verify")
    page.sees("have expired meanwhile")


# ---- when not all is well: tests/cluster/test_console_pages.py has the rest ----

def test_it_says_what_is_wrong_and_what_to_do(page):
    """The console renders the server's findings, and adds no judgement."""
    def notices(*findings, **more):
        return page.driver.execute_async_script("""
            const [status, done] = arguments;
            import("/-/console/health.js").then(({notices}) => done(notices(status).map(
                (x) => [x.level, x.title, x.advice, x.todo ?? ""].join("|"))));""",
                                                {"findings": findings, **more})

    def finding(severity, says="it is so", server=0):
        return {"severity": severity, "title": "Title.", "says": says, "todo": "act", "server": server}

    assert notices()[0].startswith("good|The store is healthy.|")
    assert notices(finding("advice")) == [*notices(), "warn|Title.|It is so.|Act."]
    assert notices(finding("critical")) == ["bad|Title.|It is so.|Act."]
    assert notices(finding("degraded", server=2)) == ["warn|Title.|Server 2: it is so.|Act."]
    assert notices(*(finding("critical", says) for says in "abcdefg")) == [
        "bad|Title.|A. B. C. D. E. And 2 more.|Act."]


def test_redundancy_is_a_fact_beside_health(page):
    """The console shows the server's words, and guesses none for a server that sends only numbers."""
    def told(proof=None, **survives):
        return page.driver.execute_async_script("""
            const [status, done] = arguments;
            import("/-/console/health.js").then(({redundancy}) =>
                done(Object.values(redundancy(status)).join("|")));""", {"survives": survives, "proof": proof})

    words = {"title": "Title.", "summary": "this", "details": ["A.", "B."]}
    assert told(disks=1, **words) == "good|Title.|The store survives this. A. B."
    assert told({"details": ["Proved."]}, disks=1, **words).endswith("A. B. Proved.")
    assert told(disks=0, **words).startswith("warn|Title.|")
    assert told(disks=1).startswith("warn|Redundancy is unknown.|")


def test_a_session_that_ended_asks_to_sign_in_and_goes_on(page, store):
    page.go("#/users")
    page.run("sessionStorage.setItem('godwit-session', JSON.stringify({"
             "...JSON.parse(sessionStorage.getItem('godwit-session')),"
             "token: 'old'}))")
    page.driver.refresh()
    page.sees("Your session has expired")
    page.heard_refusal(400)
    page.fill(**dict(zip(("access", "secret"), store.credentials)))
    page.press("Sign in")
    page.sees("Users and groups")


def test_a_server_that_went_is_told_and_found_again(page, store):
    store.kill9()
    page.go("#/overview")
    page.sees("This server does not respond.")
    store.start()
    page.press("Try again")
    page.sees("The store is healthy.")
    page.complaints()  # of connections


# ---- what others stored ----

PAYLOADS = ["<img src=x onerror=window.hurt=1>", "<script>window.hurt=1</script>",
            "\"><svg onload=window.hurt=1>", "javascript:window.hurt=1",
            "' onmouseover='window.hurt=1", "${window.hurt=1}", "a/<b>b</b>/c",
            "..%2f..%2f-%2fstatus", "%00", "\u202egnp.exe"]


def test_an_answer_that_does_not_end_is_told_and_asked_for_again(page):
    page.run("""
        const asked = window.fetch, patience = AbortSignal.timeout;
        AbortSignal.timeout = () => patience.call(AbortSignal, 50);
        window.fetch = async (url, options) => new Response(new ReadableStream({
            start: (body) => options.signal.addEventListener("abort",
                () => body.error(options.signal.reason)) }));
        window.restore = () => {
            AbortSignal.timeout = patience;
            window.fetch = asked;
        };""")
    page.go("#/events")
    page.sees("This server does not respond.")
    page.run("restore()")
    page.press("Try again")
    page.until(lambda: "does not respond" not in page.text())


def test_what_others_stored_does_nothing(page, store):
    """Names, metadata and tags of objects, and objects that are pages."""
    s3 = store.client()
    s3.create_bucket(Bucket="hostile")
    page_of = b"<!doctype html><script>window.hurt=1;parent.hurt=1</script><h1>hi</h1>"
    picture = (b'<svg xmlns="http://www.w3.org/2000/svg"><script>window.hurt=1'
               b"</script></svg>")
    for payload in PAYLOADS:
        s3.put_object(Bucket="hostile", Key=payload, Body=page_of,
                      ContentType="text/html",
                      Metadata={"note": payload.encode("ascii", "ignore").decode()})
    s3.put_object(Bucket="hostile", Key="a.svg", Body=picture,
                  ContentType="image/svg+xml")
    page.go("#/objects/hostile")
    shown = page.text("table")
    for payload in PAYLOADS:
        assert payload.split("/")[0] in shown, payload
    for key in [*PAYLOADS, "a.svg"]:
        page.go(f"#/object/hostile/{urllib.parse.quote(key, safe='')}")
        page.sees("hurt=1", "pre")
    s3.put_bucket_lifecycle_configuration(Bucket="hostile", LifecycleConfiguration={
        "Rules": [{"ID": PAYLOADS[0], "Status": "Enabled", "Filter": {"Prefix": ""},
                   "Expiration": {"Days": 9}}]})
    page.go("#/calendar/hostile")
    page.press("Show not protected")
    page.sees(f"by rule \u201c{PAYLOADS[0]}\u201d", ".scroll")
    assert page.run("return window.hurt") is None
    assert page.run("return document.querySelectorAll('script').length") == 1


def test_a_stored_page_has_an_origin_of_its_own(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="site")
    s3.put_object(Bucket="site", Key="a.html", ContentType="text/html", Body=b"""
        <title>?</title><script>
        try { document.title = "read " + sessionStorage.length; }
        catch (error) { document.title = "refused"; }</script>""")
    link = store.client(endpoint=store.console_endpoint).generate_presigned_url("get_object", {"Bucket": "site", "Key": "a.html"})
    page.driver.get(link)
    page.until(lambda: page.driver.title != "?")
    assert page.driver.title == "refused"
    page.driver.get(f"{store.console_endpoint}/-/console")
    page.find("nav#menu")
