"""Goal: each level of access that the console offers can do what its label says, and an upload survives what `godwit cp` survives.

Method: users get the policies that the console's form builds, and work in the browser.
"""
import json
import os

from rig.console import console_fixtures
from rig.console.users import add_user, signed_in, statements_of

axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture
FULL = "List, download, upload and delete objects"


def choose_file(page, tmp, name, size):
    path = os.path.join(tmp, name)
    if not os.path.exists(path):
        with open(path, "wb") as file:
            file.write(os.urandom(size))
    page.find("input[type=file]").send_keys(path)


def test_whoever_may_change_objects_restores_tagged_and_deleted_ones(page, store):
    store.cli("bucket", "add", "undo", "--versioning", "on")
    s3 = store.client()
    for key in "overwritten", "deleted":
        s3.put_object(Bucket="undo", Key=key, Body=b"good", Tagging="project=apollo")
    s3.put_object(Bucket="undo", Key="overwritten", Body=b"bad")
    s3.delete_object(Bucket="undo", Key="deleted")
    with signed_in(page, add_user(store, "editor", statements_of(page, FULL, "undo"))):
        for key in "overwritten", "deleted":
            page.go(f"#/object/undo/{key}")
            page.until(lambda: page.run("return document.querySelector('[aria-label^=Restore]')")).click()
            page.press("Restore", "dialog button")
            page.sees("good", "pre")
            assert s3.get_object_tagging(Bucket="undo", Key=key)["TagSet"] == [{"Key": "project", "Value": "apollo"}]


def test_a_level_of_an_earlier_release_keeps_its_name(page, store):
    [statement] = statements_of(page, FULL, "undo")
    statement["Action"].remove("s3:GetObjectVersionTagging")
    add_user(store, "earlier", [statement])
    page.go("#/users/earlier")
    page.sees(FULL)


def test_whoever_may_only_upload_is_offered_that(page, store, tmp):
    store.cli("mb", "s3://letterbox")
    with signed_in(page, add_user(store, "courier", statements_of(page, "Upload objects", "letterbox"))):
        page.go("#/objects/letterbox")
        page.sees("You do not have permission to list")
        choose_file(page, tmp, "letter", 10)
        page.press("Replace")  # the console cannot know that the name is free
        page.sees("Uploaded letter.")
    assert store.client().head_object(Bucket="letterbox", Key="letter")["ContentLength"] == 10


def test_an_upload_whose_parts_cannot_be_listed_begins_again(page, store, tmp):
    store.cli("mb", "s3://tight")
    store.cli("limit", "set", "s3://tight", "--bytes", "1MiB")
    keys = add_user(store, "plain", [{"Effect": "Allow", "Action": ["s3:ListBucket", "s3:PutObject"], "Resource": "arn:aws:s3:::tight*"}])
    with signed_in(page, keys):
        page.go("#/objects/tight")
        choose_file(page, tmp, "video", 9 << 20)
        page.sees("could not be uploaded")
        store.cli("limit", "rm", "s3://tight")
        choose_file(page, tmp, "video", 9 << 20)
        page.sees("Uploaded video.")
    assert store.client().head_object(Bucket="tight", Key="video")["ContentLength"] == 9 << 20


def test_only_failures_that_may_pass_are_retried(page):
    """A transfer outlasts any number of failures of a proxy. Other requests get four attempts."""
    cases = [(0, False, 4), (500, True, 4), (408, False, 4), (502, True, 6), (504, True, 6), (403, True, 1), (507, True, 1)]
    assert page.driver.execute_async_script("""
        const [cases, done] = arguments, later = setTimeout;
        import("/-/console/api.js").then(async ({ retrying }) => {
            window.setTimeout = (wake) => later(wake);
            const counts = await Promise.all(cases.map(async ([status, isTransfer]) => {
                let count = 0;
                await retrying({ tell: isTransfer ? () => {} : undefined }, async () => {
                    if (++count < 6) throw { status };
                }).catch(() => {});
                return count;
            }));
            window.setTimeout = later;
            done(counts);
        });""", cases) == [count for _, _, count in cases]


def test_a_read_that_was_slow_to_fail_is_not_repeated(page):
    """A cluster without a majority waits for a leader before each refusal."""
    assert page.driver.execute_async_script("""
        const [done] = arguments, now = Date.now;
        let count = 0;
        import("/-/console/api.js").then(({ retrying }) => retrying({}, async () => {
            count++;
            Date.now = () => now() + count * 5000;
            throw { status: 503 };
        })).catch(() => {
            Date.now = now;
            done(count);
        });""") == 1


def test_an_upload_goes_on_when_the_network_is_back_and_can_be_stopped_meanwhile(page, store, tmp):
    store.cli("mb", "s3://shaky")
    page.go("#/objects/shaky")
    page.driver.execute_cdp_cmd("Network.enable", {})
    page.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/shaky/*"]})
    try:
        choose_file(page, tmp, "stopped", 10)
        page.sees("Waiting for the server")
        page.press("Stop Uploading stopped")
        page.sees("The upload was stopped")
        choose_file(page, tmp, "patient", 10)
        page.sees("Waiting for the server")
    finally:
        page.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
    page.sees("Uploaded patient.")
    assert [o["Key"] for o in store.client().list_objects_v2(Bucket="shaky")["Contents"]] == ["patient"]
    page.complaints()


def test_a_rule_with_only_transitions_says_what_it_does(page, store):
    store.cli("mb", "s3://cooling")
    page.go("#/bucket/cooling")
    page.press("Edit as XML (Lifecycle rules)")
    page.fill(document="<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
                       "<Transition><Days>30</Days><StorageClass>COLD</StorageClass></Transition>"
                       "<NoncurrentVersionTransition><NoncurrentDays>1</NoncurrentDays><StorageClass>COLD</StorageClass>"
                       "</NoncurrentVersionTransition></Rule></LifecycleConfiguration>")
    page.press("Review")
    page.sees("All objects: move objects to COLD after 30 days; move old versions to COLD after 1 day.")


def test_a_file_that_changes_during_its_upload_is_reported(page, store, tmp):
    """The browser refuses to send it, and fails just as it does without a network."""
    store.cli("mb", "s3://growing")
    page.go("#/objects/growing")
    page.driver.execute_cdp_cmd("Network.enable", {})
    page.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/growing/*"]})
    try:
        choose_file(page, tmp, "log", 10)
        page.sees("Waiting for the server")
        os.utime(os.path.join(tmp, "log"), (0, 0))
    finally:
        page.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
    page.sees("log: The file has changed or cannot be read.")
    page.press("Dismiss")
    page.complaints()


def put_statement(store, bucket, **statement):
    store.cli("mb", f"s3://{bucket}")
    store.client().put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Resource": f"arn:aws:s3:::{bucket}/*", **statement}]}))


def test_a_permission_for_objects_does_not_spread_to_the_bucket_unseen(page, store):
    put_statement(store, "inside", Principal="*", Action="s3:*")
    page.go("#/bucket/inside")
    page.press("Edit permission 1")
    page.find("dialog")
    assert "as JSON" in page.text("dialog")  # the form would add the bucket
    page.run("const field = document.querySelector('[name=document]');"
             "field.value = field.value.replace(/(\"arn:[^/]*)\\/\\*\"/, '[$&, $1\"]')")
    page.press("Review")
    page.sees("This includes inside itself.")
    page.sees("Make this bucket public?")
    page.run("document.querySelectorAll('dialog').forEach((d) => d.close())")


def test_an_edited_permission_does_not_spread_to_the_objects_of_other_accounts(page, store):
    put_statement(store, "mixed", Principal="*", Action="s3:GetObject")
    page.go("#/bucket/mixed")
    page.press("Edit permission 1")
    page.save()
    assert "GodwitAnyOwner" not in store.client().get_bucket_policy(Bucket="mixed")["Policy"]
