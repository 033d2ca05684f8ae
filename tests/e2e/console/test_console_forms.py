"""Goal: a grave step shows its consequence before it is taken, and a form saves only what will work.

Method: each step is taken in a browser, and the store is asked what has happened before and after its confirmation.
"""
import json
from datetime import UTC, date, datetime

import pytest
from selenium.webdriver import ActionChains

from rig.access.users import code
from rig.console import browser as browser_module
from rig.console import console_fixtures
from rig.edge.edge_device import AGE, edge, tls_server
from rig.server import Server, free_port
from rig.util import eventually

axe = console_fixtures.axe  # a fixture
browser = console_fixtures.browser  # a fixture


@pytest.fixture(scope="module")
def store():
    with browser_module.own_network(), tls_server(["--cluster", f"127.0.0.1:{free_port()}"]) as s:
        yield s


@pytest.fixture(scope="module")
def far(store):
    """The store of the remote "dr"."""
    s = Server()
    ask(store, "POST", "remotes", body={"name": "dr", "url": s.endpoint, "access_key": s.credentials[0], "secret": s.credentials[1]})
    yield s
    s.close()


@pytest.fixture
def page(browser, store):
    if not browser.run("return location.protocol === 'https:'"):
        browser.sign_in(*store.credentials)
        browser.find("nav#menu")
    yield browser
    browser.run("document.querySelectorAll('dialog').forEach((d) => d.close())")
    browser.settled()
    assert browser.complaints() == []


def ask(store, method, route, body=None, **query):
    reply = store.raw().request(method, path=f"/-/{route}", query=query, body=json.dumps(body).encode() if body else b"")
    assert reply.status == 200, reply
    return json.loads(reply.body)


def cli(store, *words):
    return store.cli(*words, env={"GODWIT_CA_BUNDLE": store.tls_ca})


def versions(store, bucket):
    return store.client().list_object_versions(Bucket=bucket).get("Versions", [])


def refuses(page, button, words):
    page.press(button)
    page.sees(words, "dialog:last-of-type .wrong")


# ---- retention ----

def choose_retention(page, store, bucket, day, mode):
    """Returns a function that gets the object's date."""
    s3 = store.client()
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket=bucket, Key="k", Body=b"")
    page.go(f"#/object/{bucket}/k")
    page.press("Set retention…")
    page.run("arguments[0].value = arguments[1]", page.find("[name=day]"), day)
    page.choose(mode=mode)
    page.press("Save")
    return lambda: s3.head_object(Bucket=bucket, Key="k").get("ObjectLockRetainUntilDate")


def test_compliance_needs_a_confirmation_with_its_period(page, store):
    day = date(date.today().year + 180, date.today().month, 15)
    until = choose_retention(page, store, "ages", day.isoformat(), "Compliance")
    page.sees("not even root, can delete or erase this version for about 180 years", "dialog ~ dialog")
    page.press("Cancel")
    assert until() is None
    page.press("Save")
    page.press("Use it")
    page.sees("(compliance)")
    assert until().year == day.year


def test_a_retention_lasts_through_the_users_day(page, store):
    page.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "America/Los_Angeles"})
    try:
        page.driver.refresh()
        page.find("nav#menu")
        until = choose_retention(page, store, "west", "2099-01-20", "Governance")
        page.sees("20 Jan 2099, 23:59 (governance)")
        assert until().replace(microsecond=0) == datetime(2099, 1, 21, 7, 59, 59, tzinfo=UTC)
        page.press("Set retention…")
        assert page.find("[name=day]").get_property("value") == "2099-01-20"
    finally:
        page.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": ""})


# ---- links and erasures ----

def linked(store, far, bucket):
    for where in store, far:
        where.client().create_bucket(Bucket=bucket)
        where.client().put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    cli(store, "link", "add", bucket, "dr")


def test_a_destination_is_shared_only_if_that_is_accepted(page, store, far):
    linked(store, far, "first")
    store.client().create_bucket(Bucket="second")
    page.go("#/replication")
    page.press("Link a bucket")
    page.sees("first", "select[name=target]")
    page.choose(bucket="second", target="first")
    page.press("Review")
    page.sees("dr/first is already the replica of first", "dialog ~ dialog")
    refuses(page, "Link", "Tick the box")
    assert "Status" not in store.client().get_bucket_versioning(Bucket="second")
    page.find("[name=shared]").click()
    page.press("Link")
    page.sees("Replication has started.")
    assert ask(store, "GET", "links", review="second")["links"][0]["target"] == "first"


def test_an_erasure_does_what_its_preview_names(page, store, far):
    def arrive():
        store.client().put_object(Bucket="people", Key="ann", Body=b"x")

    linked(store, far, "people")
    arrive()
    page.go("#/erasures/people")
    page.press("Erase…")
    page.fill(value="ann")
    page.press("Preview")
    page.sees("Erase 1 version?")
    page.sees("this also erases the replicas in dr/people", "dialog")
    for count in 2, 3:
        arrive()
        page.press("Erase permanently")
        page.sees(f"Erase {count} versions?")
        page.sees("the erasure has not started", "dialog")
    page.heard_refusal(412)
    assert len(versions(store, "people")) == 3 and ask(store, "GET", "erasures")["erasures"] == []
    arrive()
    page.find("[name=later]").click()
    page.press("Erase permanently")
    eventually(lambda: versions(store, "people") == [])


# ---- devices ----

def member_of(store, group, policy):
    """Returns the name of a new device in a new group."""
    store.client().create_bucket(Bucket=group)
    edge(store, "group", group, "--bucket", group, "--recipient", AGE)
    ask(store, "POST", "devices/policy", body=policy, group=group)
    edge(store, "enroll", f"{group}-1", "--group", group)
    return f"{group}-1"


def settings(store, device):
    return ask(store, "GET", "devices", name=device)["devices"][0]["settings"]


def policy_of(store, device):
    return json.loads(settings(store, device)["policy"]["document"])["policy"]


def test_a_member_owns_only_the_fields_that_were_changed(page, store):
    def edit(**fields):
        page.go(f"#/devices/{device}")
        page.press("Edit policy")
        page.fill(**fields)
        page.press("Review")

    def save():
        page.press("Save")
        page.settled()

    def group_gets(report):
        ask(store, "POST", "devices/policy", body={"merge": {"report": report, "data_budget": {"month": "9MiB"}}}, group="pumps")

    device = member_of(store, "pumps", {"rate": "1K", "report": "1h", "data_budget": {"day": "1MiB", "month": "5MiB"}})
    edit()
    save()
    edit(**{"rate": "2K", "data_budget-day": "2MiB"})
    page.sees('rate: "1K" → "2K"', "dialog ~ dialog")
    assert policy_of(store, device)["rate"] == "1K"
    save()
    group_gets("2h")
    assert policy_of(store, device) == {"rate": "2K", "report": "2h", "data_budget": {"day": "2MiB", "month": "9MiB"}}

    edit(rate="")
    page.sees('rate: "2K" → "1K"', "dialog ~ dialog")
    page.sees("The group's policy sets rate", "dialog ~ dialog")
    save()
    assert settings(store, device)["policy"]["overrides"] == {"data_budget": {"day": "2MiB"}}


def test_leaving_a_group_that_redacts_is_warned_of_first(page, store):
    device = member_of(store, "cars", {"redact": {"json": ["gps"]}})
    page.go(f"#/devices/{device}")
    page.press("Change group")
    page.choose(group="No group")
    page.press("Save")
    page.sees('this ends redact.json = "gps"', "dialog ~ dialog")
    assert settings(store, device)["group"] == "cars"
    page.press("Move")
    page.settled()
    assert "group" not in settings(store, device)


def test_the_prefix_of_a_group_is_a_folder(page, store):
    store.client().create_bucket(Bucket="plant")
    page.go("#/device-groups")
    page.press("Create a group")
    page.fill(name="plant", prefix="site", recipients=AGE)
    page.choose(bucket="plant")
    page.press("Create")
    page.sees("plant/site/DEVICE/")
    edge(store, "enroll", "p1", "--group", "plant")
    assert settings(store, "p1")["prefix"] == "site/p1/"


# ---- double clicks ----

def click_thrice(page, label, change):
    """Double-clicks a button, and clicks it again, while requests of the method @change are held back."""
    def find():
        return page.until(lambda: page.run("""return [...document.querySelectorAll("main button")]
            .find((b) => b.innerText === arguments[0] && !b.ariaDisabled)""", label), label)

    page.run("""const [real, change] = [fetch, arguments[0]];
        const held = new Promise((resolve) => { window.release = () => { window.fetch = real; resolve(); }; });
        window.sent = 0;
        window.fetch = (url, more) => {
            if (more.method !== change) return real(url, more);
            sent++;
            return held.then(() => real(url, more));
        };""", change)
    button = find()
    ActionChains(page.driver).double_click(button).perform()
    button.click()
    page.until(lambda: page.run("return sent"), "the request")
    page.run("release()")


def test_a_double_click_makes_one_key(page, store):
    cli(store, "user", "add", "twice", "--account", "root")
    before = len(ask(store, "GET", "keys", user="/twice")["keys"])
    page.go("#/users/%2Ftwice")
    click_thrice(page, "Create access key", "POST")
    page.sees("It is not shown again.")
    # The second click of a double click may also come after the answer, and hit what that has opened.
    page.run("""document.querySelector("dialog .actions button").dispatchEvent(
        new MouseEvent("click", {detail: 2, bubbles: true, cancelable: true}))""")
    assert page.run("return [sent, document.querySelector('dialog').open]") == [1, True]
    assert len(ask(store, "GET", "keys", user="/twice")["keys"]) == before + 1


def test_a_double_click_restores_once(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="drafts", ObjectLockEnabledForBucket=True)
    for body in b"old", b"new":
        s3.put_object(Bucket="drafts", Key="k", Body=body)
    page.go("#/object/drafts/k")
    click_thrice(page, "Restore", "PUT")
    page.sees("old", "pre")
    assert page.run("return sent") == 1 and len(versions(store, "drafts")) == 3


def test_a_double_click_makes_one_token(page, store):
    page.go("#/servers")
    click_thrice(page, "Add a server", "POST")
    page.sees("--token", "dialog")
    assert page.run("return sent") == len(ask(store, "GET", "tokens")["tokens"]) == 1


# ---- forms ----

def test_default_encryption_needs_its_master_key(page, store):
    store.client().create_bucket(Bucket="keyed")
    page.go("#/bucket/keyed")
    page.press("Edit default encryption")
    page.choose(how="SSE-KMS, with a master key that you name")
    page.fill(name="typo")
    refuses(page, "Save", "there is no master key typo")
    page.heard_refusal(400)
    assert store.raw().put("keyed", "k", b"x").status == 200


def test_a_new_user_gets_a_folder_that_can_be_listed(page, store):
    store.client().create_bucket(Bucket="photos")
    page.go("#/users")
    page.press("Create user")
    page.choose(may="List and download objects")
    page.fill(name="reader", others="photos/pub")
    refuses(page, "Create", "A folder goes under Prefix")
    page.fill(others="photos", prefix="pub/")
    page.press("Create")
    page.sees("It is not shown again.")
    reader = store.client(*(c.text for c in page.driver.find_elements("css selector", "dialog code")))
    assert [code(reader.list_objects_v2, Bucket="photos", Prefix=prefix) for prefix in ("pub/", "")] == ["OK", "AccessDenied"]


def test_a_deny_that_would_block_nothing_is_refused(page, store):
    store.client().create_bucket(Bucket="files")
    page.go("#/bucket/files")
    page.press("Add permission")
    page.choose(effect="Deny", level="Download objects")
    for prefix, slip in ("hr/ ", "the space"), ("/hr/", "the /"), ("s3://files/hr/", "s3://"), ("hr/*", "the *"):
        page.fill(users="*", prefix=prefix)
        refuses(page, "Review", f"Leave out {slip}")
    page.fill(prefix="files/hr/")
    page.press("Review")
    refuses(page, "Save", "has the bucket's name twice")
    page.heard_refusal(400)
    assert code(store.client().get_bucket_policy, Bucket="files") == "NoSuchBucketPolicy"


def test_a_limit_of_0_is_refused(page, store):
    store.client().create_bucket(Bucket="limited")
    cli(store, "limit", "set", "s3://limited", "--objects", "5")
    page.go("#/bucket/limited")
    page.press("Edit limits")
    page.fill(objects="0")
    refuses(page, "Save", "“Objects”: a limit must be above 0")
    page.fill(objects="5", gib="0")
    refuses(page, "Save", "“Size (GiB)”: a limit must be above 0")
    assert b"objects 5" in cli(store, "limit", "ls").stdout
