"""Goal: the console does an operator's daily work from start to end, and says what it means.

Method: one server and one browser. Pictures at both sizes go to build/console/.
"""
import json
import re

from rig import ROOT
from rig.console import console_fixtures
from rig.server import Server
from rig.setups import REGION
from rig.util import eventually


axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture


def texts(page, css):
    return page.run("return [...document.querySelectorAll(arguments[0])]"
                    ".map((e) => e.textContent)", css)


def test_charts_show_what_happened_before_the_page_was_opened(page, store):
    raw = store.raw()
    assert raw.request("PUT", "charted").status == 200
    assert raw.put("charted", "k", bytes(3 << 10)).status == 200
    for _ in range(4):
        assert raw.request("GET", "charted", "none").status == 404
    page.go("#/overview")
    for period, step in ("hour", "30 s"), ("week", "1 h"), ("day", "15 min"):
        page.choose(period=f"Last {period}")
        page.sees(f"in steps of {step}")
        assert {"in 3.0 KiB", "successful 2", "4xx 4", "5xx 0"} <= set(texts(page, ".key"))
        # The time before the start is a gap, and not a line at zero.
        gap, line = (page.run("return document.querySelector(arguments[0]).getBBox()", css)
                     for css in (".area.none", ".line.three"))
        assert gap["x"] == 0 and 250 < gap["width"] <= line["x"] + 0.2
    page.look("traffic", ".chart")


def test_a_warning_has_the_remedy_of_the_health_check(page, store):
    s3 = store.client()
    store.cli("event", "target", "add", "hook", "--url", "http://127.0.0.1:1/")
    s3.create_bucket(Bucket="told")
    s3.put_bucket_notification_configuration(
        Bucket="told", SkipDestinationValidation=True, NotificationConfiguration={
            "QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::hook",
                                     "Events": ["s3:ObjectCreated:*"]}]})
    s3.put_object(Bucket="told", Key="k", Body=b"")
    page.go("#/overview")
    page.sees("Events are not being delivered.")
    checks = json.loads(store.raw().request("GET", path="/-/health", query={"detail": ""}).body)
    todo, = (c["todo"] for c in checks["checks"] if c["name"] == "events")
    assert f"what to do: {todo.replace('`', '')}." in page.text("main").lower()
    assert "godwit event ls" in texts(page, ".health code")
    page.look("remedy")


def test_a_change_of_the_default_encryption_keeps_a_block(page, store):
    raw, setting = store.raw(), {"encryption": ""}
    block = b"<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"
    raw.request("PUT", "blocking")
    raw.request("PUT", "blocking", query=setting, body=b"<ServerSideEncryptionConfiguration><Rule>"
                + block + b"</Rule></ServerSideEncryptionConfiguration>")
    page.go("#/bucket/blocking")
    page.press("Edit default encryption")
    page.choose(how="SSE-S3, with the default master key")
    page.press("Save")
    page.sees("The setting was saved.")
    saved = raw.request("GET", "blocking", query=setting).body
    assert b"AES256" in saved and block in saved
    page.settled()  # it reads the bucket again
    raw.request("DELETE", "blocking")


def test_replication_is_set_up_from_start_to_end(page, store, axe):
    s3 = store.client()
    s3.create_bucket(Bucket="photos")
    s3.put_object(Bucket="photos", Key="old", Body=b"before the link")
    far = Server()
    try:
        far.client().create_bucket(Bucket="unversioned")
        page.go("#/replication")
        page.press("Add a remote")
        page.fill(name="dr", url=far.endpoint, access_key=far.credentials[0],
                  secret=far.credentials[1])
        page.press("Add")
        page.press("Link a bucket")
        page.choose(bucket="photos", target="A new bucket\u2026")
        assert "unversioned" in texts(page, "dialog option")
        page.fill(target="No_Name")
        page.look("link", "dialog")
        assert not axe or page.judge_by(axe) == []
        page.press("Review")
        page.press("Link")
        page.sees("“Name of the bucket”: ", "dialog ~ dialog .wrong")
        page.heard_refusal(400)
        assert "Status" not in s3.get_bucket_versioning(Bucket="photos")
        page.press("Cancel")
        page.fill(target="copies")
        page.press("Review")
        page.sees("Enable versioning in photos.", "dialog ~ dialog")
        page.look("link-review", "dialog")
        page.press("Link")
        page.sees("to dr/copies", "table")
        page.until(lambda: far.raw().request("GET", "copies", "old").body
                   == b"before the link", "the replica")
        page.until(lambda: page.go("#/replication") or "up to date" in page.text("table"))
        page.look("replication")

        version = far.client().head_object(Bucket="copies", Key="old")["VersionId"]
        far.client().delete_object(Bucket="copies", Key="old", VersionId=version)
        page.press("Check photos")
        eventually(lambda: far.raw().request("HEAD", "copies", "old").status == 200)
        page.press("Unlink photos")
        page.press("Unlink")
        page.sees("No bucket is linked yet")

        far.raw().request("POST", path="/-/remotes", body=json.dumps({
            "name": "home", "url": store.endpoint_as_remote, "region": REGION,
            "access_key": store.credentials[0], "secret": store.credentials[1]}).encode())
        s3.create_bucket(Bucket="deeds", ObjectLockEnabledForBucket=True)
        page.press("Link a bucket")
        page.choose(bucket="deeds", target="A new bucket\u2026")
        page.fill(target="deeds", prefix="a&b/")
        page.find("[name=both]").click()
        page.press("Review")
        page.press("Link")
        page.sees("to and from dr/deeds", "table")
        assert far.raw().request("GET", "deeds", query={"object-lock": ""}).status == 200
        back = far.client().get_bucket_replication(Bucket="deeds")["ReplicationConfiguration"]
        assert back["Rules"][0]["Filter"] == {"Prefix": "a&b/"}
    finally:
        far.close()


def test_retention_modes_are_explained_where_they_are_chosen(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="kept", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="kept", Key="k", Body=b"")
    for place, label in (("bucket/kept", "Edit Object Lock"), ("policy/kept", "Add rule"),
                         ("object/kept/k", "Set retention\u2026")):
        page.go(f"#/{place}")
        page.press(label)
        page.sees("Nobody can delete a version or shorten its retention", "dialog")
        assert "s3:BypassGovernanceRetention" in page.text("dialog")
        page.look(f"modes-{place.split('/')[0]}", "dialog")
        page.press("Cancel")


def test_the_preview_of_an_erasure_names_the_objects(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="people", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="people", Key="ada/#<b>", Body=b"x", ObjectLockLegalHoldStatus="ON")
    console_fixtures.put_many(s3, "people", ["bob/cv", *(f"ada/{i:03}" for i in range(101))])
    page.go("#/erasures")
    page.press("Erase\u2026")
    page.choose(bucket="people", by="All objects with a prefix")
    page.fill(value="ada/")
    page.press("Preview")
    page.sees("Erase 101 versions?", "dialog")
    assert texts(page, ".names b") == ["ada/#<b>", *(f"ada/{i:03}" for i in range(99))]
    assert texts(page, ".names li")[0].endswith("postponed")
    assert "These are the first 100; 2 more will be erased." in page.text("dialog")
    page.look("erasure", "dialog")
    page.press("Cancel")


def test_the_list_of_erasures_tells_a_version_from_a_key(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="letters")
    s3.put_bucket_versioning(Bucket="letters", VersioningConfiguration={"Status": "Enabled"})
    version = s3.put_object(Bucket="letters", Key="a")["VersionId"]
    s3.put_object(Bucket="letters", Key="b")
    store.cli("erase", "s3://letters/a", "--version-id", version)
    store.cli("erase", "s3://letters/b")
    page.go("#/erasures")
    page.sees("letters: one version of a", "main")
    page.sees("letters: b", "main")


def test_the_newest_objects_come_first(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="recent")
    console_fixtures.put_many(s3, "recent", [f"m/{i:03}" for i in range(200)])
    for key in "z/one", "a/two":
        s3.put_object(Bucket="recent", Key=key, Body=b"x")
    found = json.loads(store.raw().request("GET", "recent", query={"query": "size >= 0"}).body)
    times = {o["key"]: o["modified"] for o in found["objects"]}
    page.go("#/objects/recent")
    page.choose(order="Newest first")
    page.sees("Only the 200 newest objects")
    assert [times[key] for key in texts(page, "a.main")] == sorted(times.values())[:1:-1]
    page.look("newest-first")
    page.find("input[type=search]").send_keys("TWO")
    page.until(lambda: texts(page, "a.main") == ["a/two"], "the search")
    assert "Only the" not in page.text()


def test_the_audit_log_says_who_did_what(page, store):
    store.cli("user", "add", "ann")
    store.client().create_bucket(Bucket="audited", ObjectLockEnabledForBucket=True)
    store.client().put_bucket_tagging(Bucket="audited", Tagging={"TagSet": [
        {"Key": "a", "Value": "b"}]})
    page.go("#/audit")
    shown = " ".join(page.text("tbody").split())
    assert re.search(r"root 127\S+ Changed the tags audited done", shown)
    assert re.search(r"root 127\S+ Created or changed a user name: ann", shown)
    assert not re.search(r"[A-Z]+_[A-Z]+|sha256:", shown) and store.credentials[0] not in shown
    page.look("audit-words")

    with open(f"{ROOT}/meta/command/command_table.h") as file:
        audited = set(re.findall(r"X\((\w+), .* AUDITED,", file.read()))
    known, people = page.driver.execute_async_script("""
        import("/-/console/audit_words.js").then(({ CHANGES, actor }) => arguments[0]([
            Object.keys(CHANGES), ["/person:corp:ada", "shop/bob", "/role:ci", "device/cam"]
                .map((user) => actor({ user }, "KEY").join(" "))]));""")
    # These are logged under the name of the command of which they are a variant.
    assert audited - set(known) == {"DEVICE_PUT_IF", "DEVICE_GROUP_IF", "USER_REMOVE_IF",
                                    "REMOTE_PUT_CA", "DEVICE_GROUP_POLICY_IF", "DEVICE_GROUP_BOTH_IF",
                                    "ERASE_REQUEST"}
    assert people == ["ada through corp", "bob user of shop", "ci role of root", "cam device"]


def test_the_audit_log_is_searched_as_it_is_shown(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="sought", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="sought", Key="a/b", Body=b"")
    s3.put_object_legal_hold(Bucket="sought", Key="a/b", LegalHold={"Status": "ON"})
    page.go("#/audit")
    search = page.find("input[type=search]")
    search.send_keys("sought/a/b ")
    page.until(lambda: "Set a legal hold" in page.text("tbody") and "Created a bucket" not in page.text("tbody"))
    search.send_keys("allowed")
    page.sees("No matches")


def test_the_audit_log_does_not_overstate_how_long_it_keeps_entries(page, store):
    for hours, words in (36, "for 1 d 12 h."), (365 * 24, "for 365 days."):
        store.raw().request("POST", path="/-/audit", query={"keep_ms": str(hours * 3_600_000)})
        page.go("#/audit")
        assert page.text("main > .hint").endswith(words)


def test_buckets_are_chosen_or_else_typed(page, store, axe):
    store.client().create_bucket(Bucket="chosen")
    page.go("#/users")
    page.press("Create user")
    page.fill(name="eraser")
    page.choose(may="Upload objects")
    page.press("chosen", "label")
    page.fill(others="logs-*")
    page.look("bucket-list", "dialog")
    assert not axe or page.judge_by(axe) == []
    page.press("Create")
    page.sees("It is not shown again.")
    keys = texts(page, "dialog code")
    page.press("Close")
    page.sees("chosen/*, logs-*/*", "main")

    store.raw().request("POST", path="/-/users", query={"update": ""}, body=json.dumps({
        "name": "eraser", "policy": json.dumps({"Statement": [
            {"Effect": "Allow", "Action": "godwit:AdminEras*", "Resource": "*"}]})}).encode())
    store.client().put_object(Bucket="chosen", Key="secret", Body=b"")
    page.run("sessionStorage.clear()")
    page.driver.get("about:blank")
    try:
        page.sign_in(*keys)
        page.press("Erasures")
        page.press("Erase\u2026")
        page.fill(bucket="chosen", value="secret")
        page.press("Preview")
        page.sees("The objects are not named, because you may not list", "dialog")
        assert "Erase 1 version?" in page.text("dialog")
    finally:
        page.run("sessionStorage.clear()")
