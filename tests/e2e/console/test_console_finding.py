"""Goal: a person finds what was deleted or logged, however much lies before it, and can undo a deletion or a lock.

Method: one server, one browser for the whole file.
"""
import contextlib
import datetime
import json
import re

import pytest

from rig.console import browser as browser_module
from rig.console import console_fixtures
from rig.console.console_fixtures import names_shown, put_many
from rig.console.users import add_user, signed_in, statements_of
from rig.edge.edge_device import Device, tls_server
from rig.server import Server
from rig.util import eventually

axe = console_fixtures.axe  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture


@pytest.fixture(scope="module")
def store(axe):
    """Devices enrol only over TLS."""
    with browser_module.own_network(), tls_server() as s:
        yield s


def versioned(store, bucket, keys, deleted=()):
    s3 = store.client()
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    put_many(s3, bucket, keys)
    for key in deleted:
        s3.delete_object(Bucket=bucket, Key=key)
    return s3


def keys_in(s3, bucket, prefix=""):
    return [o["Key"] for o in s3.list_objects_v2(Bucket=bucket, Prefix=prefix).get("Contents", [])]


def press_in_row(page, row, verb):
    page.find(f"[aria-label=Versions] tr:nth-child({row}) [aria-label^={verb}]").click()


# ---- deleted objects ----

def test_deleted_shows_no_empty_page_and_no_empty_folder(page, store):
    hay = [f"hay-{i:04}" for i in range(1000)]
    versioned(store, "haystack", [*hay, "kept/a", "lost/deep/a", "needle"], ["lost/deep/a", "needle"])
    page.go("#/deleted/haystack")
    page.until(lambda: names_shown(page) == ["lost/", "needle"], "the deleted names")
    assert "Show more" not in page.text("main")


def test_a_large_folder_hides_nothing_behind_it_and_is_restored_across_pages(page, store):
    """The first page ends between the two markers of big/0999."""
    s3 = versioned(store, "pages", ["z", *(f"big/{i:04}" for i in range(1000))], ["big/0999", "big/0999", "z"])
    page.go("#/deleted/pages")
    assert names_shown(page) == ["big/", "z"]
    page.press("Select big/", "input")
    page.press("Restore")
    page.press("Restore")
    page.sees("Restored 1 object.")
    assert keys_in(s3, "pages", "big/099")[-1] == "big/0999"
    page.sees("Open it to search it", "tbody tr")


def test_a_folder_and_a_selection_are_restored(page, store):
    keys = ["a", "a-stays", "b", "f/one", "f/sub/two", "f0"]
    s3 = versioned(store, "mistake", keys, [*keys, "f/one", "f/never-stored"])
    s3.put_object(Bucket="mistake", Key="f/alive", Body=b"")
    page.go("#/deleted/mistake")
    for name in "f/", "a", "b":
        page.press(f"Select {name}", "input")
    page.press("Restore")
    page.sees("whenever it was deleted", "dialog")
    page.press("Restore")
    page.sees("Restored 4 objects. Of 1 other, no version is left.")
    assert keys_in(s3, "mistake") == ["a", "b", "f/alive", "f/one", "f/sub/two"]
    assert len(s3.list_object_versions(Bucket="mistake")["Versions"]) == len(keys) + 1


def test_whoever_may_not_remove_markers_restores_a_folder_by_copies(page, store):
    s3 = versioned(store, "copies", ["f/a"], ["f/a"])
    rights = statements_of(page, "List, download, upload and delete objects", "copies")
    with signed_in(page, add_user(store, "copier", rights)):
        page.go("#/deleted/copies")
        page.press("Select f/", "input")
        page.press("Restore")
        page.sees("a copy of each object is stored", "dialog")
        page.press("Restore")
        page.sees("Restored 1 object.")
    assert keys_in(s3, "copies") == ["f/a"]


def restore_folder(page, bucket):
    page.go(f"#/deleted/{bucket}")
    page.press("Select f/", "input")
    page.press("Restore")
    page.press("Restore", "dialog button")


def test_a_right_to_remove_markers_elsewhere_does_not_stop_a_restore(page, store):
    s3 = versioned(store, "partly", ["f/a"], ["f/a"])
    rights = [{"Effect": "Allow", "Action": ["s3:Get*", "s3:List*", "s3:PutObject"], "Resource": "*"},
              {"Effect": "Allow", "Action": "s3:DeleteObjectVersion", "Resource": "arn:aws:s3:::partly/tmp/*"}]
    with signed_in(page, add_user(store, "sweeper", rights)):
        restore_folder(page, "partly")
        page.sees("Restored 1 object.")
    assert keys_in(s3, "partly") == ["f/a"]


def test_a_restore_says_if_the_deletion_may_have_destroyed_the_newest_version(page, store):
    s3 = versioned(store, "suspended", ["f/a", "f/b"], ["f/b"])
    s3.put_bucket_versioning(Bucket="suspended", VersioningConfiguration={"Status": "Suspended"})
    s3.put_object(Bucket="suspended", Key="f/a", Body=b"newer")
    s3.delete_object(Bucket="suspended", Key="f/a")
    restore_folder(page, "suspended")
    page.sees("Restored 2 objects. 1 object was deleted while versioning was suspended, and may be back in an older version.")


def test_what_is_restored_in_a_linked_bucket_comes_back_at_the_remote(page, store):
    """No browser can ask for a copy of f/../b."""
    keys = ["f/../b", "f/a", "single"]
    s3 = versioned(store, "linked", keys[1:])
    s3.put_object(Bucket="linked", Key=keys[0], Body=b"")
    with contextlib.closing(Server()) as far:
        there = versioned(far, "linked", ["own"], ["own"])
        remote = {"name": "dr", "url": far.endpoint, "access_key": far.credentials[0], "secret": far.credentials[1]}
        store.raw().request("POST", path="/-/remotes", body=json.dumps(remote).encode())
        store.cli("link", "add", "linked", "dr", "--ca", store.tls_ca)
        eventually(lambda: keys_in(there, "linked") == keys)
        s3.delete_objects(Bucket="linked", Delete={"Objects": [{"Key": key} for key in keys]})
        eventually(lambda: keys_in(there, "linked") == [])

        restore_folder(page, "linked")
        page.sees("Restored 2 objects. 1 object could not be copied, and stays deleted at the remote.")
        page.go("#/object/linked/single")
        page.heard_refusal(404)
        press_in_row(page, 1, "Restore")
        eventually(lambda: keys_in(there, "linked") == ["f/a", "single"])
        assert keys_in(s3, "linked") == keys
        store.cli("link", "rm", "linked", "--ca", store.tls_ca)


def test_a_folder_among_search_results_is_deleted_whole_and_once(page, store):
    s3 = versioned(store, "found", ["trip/a", "trip/b", "other"])
    s3.put_object(Bucket="found", Key="trip/", Body=b"")
    page.go("#/objects/found")
    page.choose(search="Expression")
    page.find("input[type=search]").send_keys("size < 1\n")
    page.until(lambda: names_shown(page) == ["other", "trip/a", "trip/b"], "objects, but no folder")
    page.go("#/objects/found")
    page.find("input[type=search]").send_keys("trip")
    page.press("Select trip/a", "input")
    page.press("Select trip/", "input")
    page.press("Delete")
    page.sees("Everything in a folder is deleted", "dialog")
    page.press("Delete")
    page.sees("Deleted 1 folder.")
    assert [m["Key"] for m in s3.list_object_versions(Bucket="found")["DeleteMarkers"]] == ["trip/", "trip/a", "trip/b"]


# ---- versions ----

def test_an_old_version_is_described_and_its_deletion_leads_on(page, store):
    s3 = versioned(store, "drafts", ["other"])
    old, _ = (s3.put_object(Bucket="drafts", Key="k", Body=body)["VersionId"] for body in (bytes(1 << 20), b"newer"))
    page.go(f"#/object/drafts/k/{old}")
    page.sees("all in place")
    page.press("Delete this version")
    page.press("Delete")
    page.sees("newer", "pre")
    page.sees("stored in the catalogue")
    press_in_row(page, 1, "Delete")
    page.press("Delete", "dialog button")
    page.until(lambda: names_shown(page) == ["other"], "the folder")


def test_governance_is_bypassed_with_consent_and_compliance_is_not(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
    now = datetime.datetime.now(datetime.UTC)
    for mode in "GOVERNANCE", "COMPLIANCE":
        s3.put_object(Bucket="vault", Key=mode, Body=b"", ObjectLockMode=mode,
                      ObjectLockRetainUntilDate=now + datetime.timedelta(days=90))
    page.go("#/object/vault/COMPLIANCE")
    press_in_row(page, 1, "Delete")
    page.sees("It is retained in compliance mode", "dialog")
    page.press("Close")

    page.go("#/object/vault/GOVERNANCE")
    page.press("Set retention…")
    page.run("document.querySelector('[name=day]').value = arguments[0]", str(now.date() + datetime.timedelta(days=9)))
    page.press("Save")
    page.sees("object lock", "dialog .wrong")
    page.heard_refusal(403)
    page.find("[name=bypass]").click()
    page.press("Save")
    page.settled()
    assert (s3.head_object(Bucket="vault", Key="GOVERNANCE")["ObjectLockRetainUntilDate"] - now).days < 11

    page.go("#/object/vault/GOVERNANCE")
    press_in_row(page, 1, "Delete")
    assert page.find("[name=bypass]").get_property("required")
    page.find("[name=bypass]").click()
    page.press("Delete", "dialog button")
    page.until(lambda: names_shown(page) == ["COMPLIANCE"], "the folder")
    assert [v["Key"] for v in s3.list_object_versions(Bucket="vault")["Versions"]] == ["COMPLIANCE"]


# ---- the audit log ----

def rows_for(page, words):
    page.go("#/audit")
    page.run("document.querySelector('tbody').id = 'before'")
    page.run("arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))",
             page.find("input[type=search]"), words)
    page.until(lambda: page.run("return !document.querySelector('#before')") and "Searching" not in page.text("main"))
    return page.run("return [...document.querySelectorAll('tbody tr')].map((row) => row.innerText)")


def test_entries_name_their_devices_and_erasures(page, store):
    store.client().create_bucket(Bucket="sensors")
    Device(store, "pump-7", "sensors").close()
    reply = store.raw().request("POST", path="/-/erasures", query={"bucket": "sensors", "device": "pump-7"})
    enrolled, = rows_for(page, "enrolled pump-7")
    assert "name: pump-7" in enrolled
    erased, = rows_for(page, "pump-7 erasure")
    assert f"erasure: {json.loads(reply.body)['id']}, selector: device, device: pump-7" in erased


def test_the_search_finds_what_was_logged_after_the_page_was_opened(page, store):
    page.go("#/audit")
    store.client().create_bucket(Bucket="latecomer")
    page.find("input[type=search]").send_keys("latecomer")
    page.sees("latecomer", "tbody")


def test_the_server_drops_no_entry_that_shows_the_words(page, store):
    """Whatever a row says must be in the entry itself, or must not be sent to the server."""
    add_user(store, "auditor", [{"Effect": "Allow", "Action": "*", "Resource": "*"}])
    store.raw().request("GET", "sensors", "Jörg's notes", sign=False)
    eventually(lambda: b"notes" in store.raw().request("GET", path="/-/audit").body, 60)
    rows = rows_for(page, "")
    lines = store.raw().request("GET", path="/-/audit").body.splitlines()
    entries = [e for e in map(json.loads, lines) if e["type"] == "entry"][::-1]
    sent = page.driver.execute_async_script(
        "import('/-/console/audit_words.js').then((m) => arguments[1](arguments[0].map(m.storedWords)))", rows)
    assert len(rows) > 2 and any(sent)
    for entry, words in zip(entries, sent):
        stored = " ".join(str(value) for value in entry.values()).lower() + " denied" * entry["denied"]
        assert [word for word in words.split() if word not in stored] == [], entry


def test_the_search_reaches_old_entries_and_takes_several_words(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="long-ago")
    s3.put_bucket_tagging(Bucket="long-ago", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    store.raw().request("POST", path="/-/audit", query={"level": "writes"})
    for _ in range(6):  # more than the server examines at once
        s3.delete_objects(Bucket="sensors", Delete={"Objects": [{"Key": f"k{i}"} for i in range(1000)], "Quiet": True})
    eventually(lambda: json.loads(store.raw().request("GET", path="/-/audit", query={"state": ""}).body)["number"] > 6000, 60)
    created, = rows_for(page, "LONG-AGO root created")
    assert re.search(r"Created a bucket\s+long-ago", created)
    assert len(rows_for(page, "long-ago")) == 2
    assert rows_for(page, "long-ago denied") == [] and "No matches" in page.text("main")
    assert len(rows_for(page, "delete sensors")) == 200
    page.press("Show older entries")
    page.until(lambda: page.run("return document.querySelectorAll('tbody tr').length") == 400, "more rows")
    listed = store.cli("audit", "ls", "--bucket", "long-ago", "--ca", store.tls_ca).stdout.decode()
    assert re.findall(r"BUCKET_\w+", listed) == ["BUCKET_CREATE", "BUCKET_CONFIG"]
