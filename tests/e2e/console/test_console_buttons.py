"""Goal: the console offers no button that the user's rights or the bucket's state rule out, and an error names the form's field.

Method: users with few rights visit every page. Whatever they can press there must be in a short list.
"""
import re

import pytest

from rig import ROOT
from rig.console import console_fixtures
from rig.console.users import add_user, signed_in
from rig.remotes.private_stores import Private
from rig.setups import REGION

axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture


def buttons(page, place):
    page.go(f"#/{place}")
    assert "Try again" not in page.text("main"), page.text("main")
    return set(page.run("return [...document.querySelectorAll('main button:not(.sort)')].map((b) => b.textContent)"))


def allow(actions, resource="*"):
    return {"Effect": "Allow", "Action": actions, "Resource": resource}


@pytest.fixture(scope="module")
def filled(store, tmp_path_factory):
    """The store has something on every page."""
    s3 = store.client()
    for bucket in "desk", "copy", "empty":
        s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=bucket != "empty")
    secret = tmp_path_factory.mktemp("remote") / "secret"
    secret.write_text(store.credentials[1])
    for line in ("user add bob --account root --attach readonly", "group add team", "kms add second", "token add",
                 "edge enroll dev7 --bucket desk --seal cluster", "edge group fleet --bucket desk --seal cluster",
                 f"event target add hook --url {store.endpoint_as_remote}/-/live",
                 f"remote add dr --url {store.endpoint_as_remote} --region {REGION} "
                 f"--access-key {store.credentials[0]} --secret-file {secret}", "link add desk dr/copy"):
        store.cli(*line.split())
    s3.put_bucket_tagging(Bucket="desk", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    for key in "in/a", "in/a", "gone", "held":
        s3.put_object(Bucket="desk", Key=key, Body=b"text")
    s3.delete_object(Bucket="desk", Key="gone")
    s3.put_object_legal_hold(Bucket="desk", Key="held", LegalHold={"Status": "ON"})
    store.raw().request("POST", path="/-/erasures", query={"bucket": "desk", "key": "held"})
    return store


def test_whoever_may_only_look_is_offered_no_change(page, filled):
    reads = re.findall(r'X\(GET, "[^"]+", (\w+)', (ROOT / "gateway/http/admin_routes.h").read_text().split("PLAIN_ROUTES(X)")[0])
    offered = {
        "buckets": {"Open by name"}, "objects/desk": {"Download as ZIP"}, "deleted/desk": set(),
        "object/desk/in%2Fa": {"Share", "Download"}, "object/desk/held": {"Share", "Download"},
        "bucket/desk": set(), "policy/desk": {"Check"}, "servers": {"Add a drive"}, "users": set(), "users/%2Fbob": set(),
        "groups/team": set(), "keys": set(), "devices": set(), "devices/dev7": set(), "device-groups/fleet": set(),
        "replication": set(), "events": set(), "encryption": {"Copy"}, "erasures": {"Check"}, "audit": {"Verify"}}
    with signed_in(page, add_user(filled, "watcher", [allow(["s3:Get*", "s3:List*", *(f"godwit:{op}" for op in reads)])])):
        assert {place: buttons(page, place) for place in offered} == offered


def test_the_buttons_follow_the_folder(page, filled):
    rights = [allow("s3:ListBucket"), allow("s3:*Object", "arn:aws:s3:::desk/in/*")]
    changes = {"Upload files", "Delete"}
    filled.client().put_object(Bucket="desk", Key="out/a", Body=b"")
    with signed_in(page, add_user(filled, "clerk", rights)):
        assert [buttons(page, f"objects/desk/{folder}%2F") & changes for folder in ("in", "out")] == [changes, set()]
        page.go("#/objects/desk")
        assert page.text("nav.tabs").split() == ["Objects", "Settings"]


def test_the_state_of_a_bucket_rules_buttons_out_even_for_root(page, filled):
    def offers(place):
        page.go(f"#/{place}")
        return set(page.run("return [...document.querySelectorAll('main button')].map((b) => b.ariaLabel ?? b.textContent)"))
    by_state = {"Suspend versioning", "Enable versioning", "Edit Object Lock", "Delete bucket"}
    assert offers("bucket/desk") & by_state == {"Edit Object Lock"}
    assert offers("bucket/empty") & by_state == {"Enable versioning", "Delete bucket"}
    assert offers("buckets") & {"Delete desk", "Delete empty"} == {"Delete empty"}
    filled.cli("bucket", "set", "empty", "--versioning", "on")
    filled.client().put_object(Bucket="empty", Key="k", Body=b"")
    assert offers("bucket/empty") & by_state == {"Suspend versioning", "Edit Object Lock"}
    locks = {"Set retention…", "Set legal hold"}
    assert (offers("object/empty/k") & locks, offers("object/desk/in%2Fa") & locks) == (set(), locks)


@pytest.mark.parametrize("place, opener, fields, verb, words", [
    ("bucket/desk", "Edit storage", {"ec": "many"}, "Save", "“Erasure code”: "),
    ("policy/desk", "Add rule", {"name": "r", "'retention.minimum'": "long"}, "Review", "“Keep for at least”: "),
    ("events", "Add a target", {"name": "new", "url": "nowhere"}, "Add", "“URL”: "),
    ("devices", "Add a device", {"name": "cam"}, "Create the code",
     "set “Who can read the objects” to “Users with access to the bucket”"),
], ids=["storage", "rule", "target", "device"])
def test_an_error_names_the_field(page, filled, place, opener, fields, verb, words):
    page.go(f"#/{place}")
    page.press(opener)
    page.fill(**fields)
    if place == "devices":
        page.choose(bucket="desk")
    page.press(verb)
    page.sees(words, "dialog .wrong")
    assert "--" not in page.text("dialog .wrong")
    page.heard_refusal(400)
    page.press("Cancel")


def test_an_option_in_an_error_becomes_its_field(page, filled):
    far = Private()
    try:
        page.go("#/replication")
        page.press("Add a remote")
        page.fill(name="private", url=far.endpoint, access_key=far.credentials[0], secret=far.credentials[1])
        page.press("Add")
        page.sees("with “CA certificate”", "dialog .wrong")
        page.complaints()  # of the refusal
        page.press("Cancel")
    finally:
        far.close()
