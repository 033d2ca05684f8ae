"""Goal: a page that has been open for a while does not undo what others have changed since.

Method: a setting is made, its page is opened, the setting is changed behind it, and the form is saved.
"""
import json
from datetime import date

import pytest

from rig.console import console_fixtures
from rig.server import Server

axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture

REFUSAL = "Somebody has changed this meanwhile."
NOWHERE = "http://127.0.0.1:1/"


def refuses(page, *buttons):
    for label in buttons:
        page.press(label)
    page.sees(REFUSAL)
    page.run("document.querySelectorAll('dialog').forEach((d) => d.close())")


def grant(bucket, folder, **more):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/{folder}/*", **more}]})


# A document in which {} is a number, and the buttons that write it back.
DOCUMENTS = {
    "policy": (grant("of-policy", "{}", Principal="*"), ["Remove permission 1", "Save"]),
    "lifecycle": ("<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter/><Expiration><Days>{}</Days>"
                  "</Expiration></Rule></LifecycleConfiguration>", ["Edit lifecycle rule 1", "Review", "Save"]),
    "cors": ("<CORSConfiguration><CORSRule><AllowedOrigin>https://{}.example</AllowedOrigin><AllowedMethod>GET"
             "</AllowedMethod></CORSRule></CORSConfiguration>", ["Edit as XML (CORS rules)", "Review", "Save"]),
    "tagging": ("<Tagging><TagSet><Tag><Key>k</Key><Value>{}</Value></Tag></TagSet></Tagging>", ["Remove tag 1", "Save"]),
    "object-lock": ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>"
                    "GOVERNANCE</Mode><Days>{}</Days></DefaultRetention></Rule></ObjectLockConfiguration>",
                    ["Edit Object Lock", "Save"]),
    "notification": ("<NotificationConfiguration><QueueConfiguration><Id>{}</Id><Queue>arn:aws:sqs:::hook</Queue><Event>"
                     "s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>",
                     ["Remove notification 1", "Remove"]),
}


@pytest.mark.parametrize("what", DOCUMENTS)
def test_a_document_of_a_bucket(page, store, what):
    raw, bucket, (document, buttons) = store.raw(), f"of-{what}", DOCUMENTS[what]

    def put(number):
        reply = raw.request("PUT", bucket, query={what: ""}, body=document.replace("{}", number).encode(),
                            headers={"x-amz-skip-destination-validation": "true"})
        assert reply.status in (200, 204), reply

    if what == "notification":
        store.cli("event", "target", "add", "hook", "--url", NOWHERE)
    raw.request("PUT", bucket, headers={"x-amz-bucket-object-lock-enabled": "true"})
    put("111")
    page.go(f"#/bucket/{bucket}")
    put("222")
    refuses(page, *buttons)
    assert b"222" in raw.request("GET", bucket, query={what: ""}).body


def test_a_policy_that_was_removed_does_not_return(page, store):
    store.cli("bucket", "add", "shown", "--public-read", "on")
    store.raw().put("shown", "k", b"x")
    page.go("#/bucket/shown")
    store.cli("bucket", "set", "shown", "--public-read", "off")
    refuses(page, "Edit as JSON (Bucket policy)", "Review", "Save")
    assert store.raw().request("GET", "shown", "k", sign=False).status == 403


def test_settings_that_were_made_since(page, store):
    store.cli("mb", "s3://plain")
    page.go("#/bucket/plain")
    store.cli("bucket", "set", "plain", "--encryption", "on", "--compression", "zstd")
    store.cli("limit", "set", "s3://plain", "--objects", "5")
    for what in "default encryption", "storage", "limits":
        refuses(page, f"Edit {what}", "Save")


def test_the_tags_of_an_object(page, store):
    store.cli("mb", "s3://tagged")
    store.raw().put("tagged", "k", b"x")
    page.go("#/object/tagged/k")
    store.client().put_object_tagging(Bucket="tagged", Key="k", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    refuses(page, "Edit tags", "Save")


def test_a_data_policy(page, store, tmp_path):
    def apply(maximum):
        (tmp_path / "p").write_text(json.dumps({"version": 1, "bucket": "ruled", "rules": [
            {"name": "r", "retention": {"maximum": maximum}}]}))
        store.cli("policy", "apply", str(tmp_path / "p"))

    store.cli("mb", "s3://ruled")
    apply("1y")
    page.go("#/policy/ruled")
    apply("7y")
    refuses(page, "Edit rule 1", "Review", "Save")


@pytest.mark.parametrize("kind, name", [("user", "/ann"), ("user", "bob"), ("group", "/staff")])
def test_permissions(page, store, tmp_path, kind, name):
    for folder in "wide", "narrow":
        (tmp_path / folder).write_text(grant("any", folder))
    new = ("ann", "--account", "root") if name == "/ann" else (name,)
    store.cli(kind, "add", *new, "--policy", str(tmp_path / "wide"))
    page.go(f"#/{kind}s/{name.replace('/', '%2F')}")
    store.cli(kind, "policy", name, "--policy", str(tmp_path / "narrow"))
    refuses(page, "Edit permission 1", "Review", "Save")
    assert b"any/narrow" in store.cli(kind, "show", name).stdout


def test_the_audit_log_and_an_event_target(page, store):
    page.go("#/audit")
    store.cli("audit", "level", "all")
    refuses(page, "Settings", "Save")
    store.cli("event", "target", "add", "moved", "--url", NOWHERE)
    page.go("#/events")
    page.press("Edit moved")
    store.raw().request("POST", path="/-/events", body=json.dumps({"name": "moved", "url": NOWHERE + "new"}).encode())
    refuses(page, "Save")


def test_a_remote_and_a_link(page, store):
    far = Server()
    try:
        def set_remote(**more):
            reply = store.raw().request("POST", path="/-/remotes", body=json.dumps({
                "name": "dr", "url": far.endpoint, "access_key": far.credentials[0], "secret": far.credentials[1],
                **more}).encode())
            assert reply.status == 200, reply

        set_remote(users="*")
        page.go("#/replication")
        page.press("Edit dr")
        set_remote(users="")
        page.fill(secret=far.credentials[1])
        refuses(page, "Save")

        for where, bucket in (store, "linked"), (far, "theirs"), (far, "ours"):
            where.cli("bucket", "add", bucket, "--versioning", "on")
        page.press("Link a bucket")
        page.until(lambda: "ours" in page.text("select[name=target]"))
        page.choose(bucket="linked", target="ours")
        store.cli("link", "add", "linked", "dr/theirs")
        refuses(page, "Review", "Link")
        assert b"theirs" in store.cli("link", "ls").stdout
    finally:
        far.close()


def test_a_lock_is_set_and_lifted_on_the_version_shown(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="evidence", ObjectLockEnabledForBucket=True)

    def overwritten(key, **more):
        """Opens the page of a version, and writes a newer one. Returns a function that gets a field of both."""
        ids = [s3.put_object(Bucket="evidence", Key=key, Body=b"shown", **more)["VersionId"]]
        page.go(f"#/object/evidence/{key}")
        page.sees(ids[0])
        ids.append(s3.put_object(Bucket="evidence", Key=key, Body=b"newer", **more)["VersionId"])
        return lambda name: [s3.head_object(Bucket="evidence", Key=key, VersionId=v).get(name) for v in ids]

    both = overwritten("set")
    page.press("Set legal hold")
    page.sees("Remove legal hold")
    assert both("ObjectLockLegalHoldStatus") == ["ON", None]

    both = overwritten("lifted", ObjectLockLegalHoldStatus="ON")
    page.press("Remove legal hold")
    page.press("Remove", "dialog button")
    page.sees("Set legal hold")
    assert both("ObjectLockLegalHoldStatus") == ["OFF", "ON"]

    both = overwritten("retained")
    page.press("Set retention…")
    page.run("document.querySelector('[name=day]').value = arguments[0]", f"{date.today().year + 2}-01-01")
    page.press("Save")
    page.sees("(governance)")
    assert both("ObjectLockMode") == ["GOVERNANCE", None]


def test_an_object_that_was_replaced_is_neither_tagged_nor_deleted(page, store):
    s3 = store.client()
    store.cli("bucket", "add", "replaced", "--versioning", "on")
    s3.put_object(Bucket="replaced", Key="k", Body=b"numbered")
    s3.put_bucket_versioning(Bucket="replaced", VersioningConfiguration={"Status": "Suspended"})
    s3.put_object(Bucket="replaced", Key="k", Body=b"shown")
    page.go("#/object/replaced/k")
    s3.put_object(Bucket="replaced", Key="k", Body=b"newer")
    refuses(page, "Edit tags", "Save")
    for button in ".head > button.destroys", "td button.destroys":  # the object, and its version "null"
        page.find(button).click()
        page.press("Delete", "dialog button")
        refuses(page)
    assert store.raw().get("replaced", "k").body == b"newer"
