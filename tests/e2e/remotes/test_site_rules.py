"""Goal: rules, users and erasures mean the same at every site of a group.

Method: two stores, each behind a line that can go down. The tests build on each other.
"""
import contextlib
import json
import pathlib

import pytest

from rig import server
from rig.access.revoking import GONE, add_user, answer, iam, keys_of
from rig.access.users import code
from rig.remotes.site_group import Site, wait_until_synced
from rig.s3.s3http import S3
from rig.util import eventually

HOLD = {"name": "court", "retention": {"hold": True}}


@contextlib.contextmanager
def new_site():
    with contextlib.closing(server.Server()) as store:
        site = Site(store)
        with contextlib.closing(site.line):
            yield site


@pytest.fixture(scope="module")
def sites():
    with new_site() as a, new_site() as b:
        a.s3.create_bucket(Bucket="bkt")
        b.join(a)
        wait_until_synced(a, b)
        yield a, b


def only(*names):
    return {"name": "staff", "privacy": {"sealing": "cluster", "may_open": list(names)}}


def set_rules(site, *rules):
    file = pathlib.Path(site.server.data, "rules.json")
    file.write_text(json.dumps({"version": 1, "bucket": "bkt", "rules": rules}))
    return site.cli("policy", "apply", str(file)).stderr.decode()


def rules_of(site):
    return (site.admin("GET", "policy", {"bucket": "bkt"})["policy"] or {}).get("rules")


def keys_at(site, user):
    return {key["access_key"]: {**key, "user": None, "created_ms": None}
            for key in site.admin("GET", "keys", {"user": "/" + user})["keys"]}


@contextlib.contextmanager
def cut_off(a, b):
    a.line.down = b.line.down = True
    try:
        yield
    finally:
        a.line.down = b.line.down = False
    wait_until_synced(a, b)


def leave(a, b):
    wait_until_synced(a, b)
    b.cli("site", "leave", "--force")
    eventually(lambda: a.admin("GET", "site")["digest"] == b.admin("GET", "site")["digest"] == 0, timeout=120)


@contextlib.contextmanager
def out_of_group(a, b):
    leave(a, b)
    yield
    for site in a, b:  # A removal or a rename has changed only one site's rules.
        site.cli("policy", "rm", "bkt")
    assert b"KEPT" not in b.join(a).stdout
    wait_until_synced(a, b)


@pytest.mark.parametrize("tag, apart, renamer", [("c", cut_off, 0), ("g", out_of_group, 0), ("j", out_of_group, 1)])
def test_a_user_is_the_same_after_a_rename_and_another_after_a_removal(sites, tag, apart, renamer):
    here, there = sites[renamer], sites[1 - renamer]
    kept, paused, fired, left, twice = (name + tag for name in ("kept", "paused", "fired", "left", "twice"))
    for name in kept, paused, fired, left, twice:
        add_user(here.server, "/" + name)
    near, far = iam(here.server), iam(there.server)
    spare = near.create_access_key(UserName=paused)["AccessKey"]
    wait_until_synced(*sites)
    set_rules(there, only(f"/{kept}", f"/{left}", f"/{twice}"))
    wait_until_synced(*sites)
    with apart(*sites):
        later = far.create_access_key(UserName=kept)["AccessKey"]
        far.update_access_key(UserName=paused, AccessKeyId=keys_of(paused)[0], Status="Inactive")
        there.cli("key", "rotate", spare["AccessKeyId"])
        changed = keys_at(there, paused)
        there.cli("user", "rm", "/" + fired)
        for name in kept, paused, fired:
            near.update_user(UserName=name, NewUserName="new-" + name)
        for name in left, twice:
            here.cli("user", "rm", "/" + name)
        near.create_user(UserName=twice)
    for site in sites:
        assert [answer(site.server, keys_of(name)) for name in (kept, fired, twice)] == ["OK", GONE, GONE]
        assert answer(site.server, (later["AccessKeyId"], later["SecretAccessKey"])) == "OK"
        assert keys_at(site, "new-" + paused) == changed
    assert "OK" not in {answer(site.server, keys_of(paused)) for site in sites}
    if apart is cut_off:
        assert rules_of(there) == [only(f"/new-{kept}", f"/{left}:removed", f"/{twice}:removed")]


def test_rules_bind_the_other_site(sites):
    a, b = sites
    for name in "/ann", "/bob":
        add_user(a.server, name)
    set_rules(a, only("/ann"))
    a.s3.put_object(Bucket="bkt", Key="letter", Body=b"x")
    wait_until_synced(a, b)
    assert [S3("127.0.0.1", b.server.port, *keys_of(name)).request("GET", "bkt", "letter").status
            for name in ("ann", "bob")] == [200, 403]


def test_a_change_ends_only_the_holds_that_it_knows(sites):
    def held():
        return [site.s3.head_object(Bucket="bkt", Key="letter").get("ObjectLockLegalHoldStatus") == "ON" for site in sites]

    a, b = sites
    with cut_off(a, b):
        set_rules(a, only("root"), HOLD)
        set_rules(b, only("root", "/bob"))
    assert rules_of(a) == rules_of(b) and HOLD in rules_of(a)
    assert held() == [True, True]
    b.cli("policy", "rm", "bkt")
    wait_until_synced(a, b)
    assert rules_of(a) is None
    eventually(lambda: held() == [False, False], timeout=120)


@pytest.mark.parametrize("lock", [{"hold": True}, {"minimum": "1y"}])
def test_a_rules_lock_ends_at_once_although_a_site_is_away(sites, lock):
    """The site that will be away has the rule first, and is first to send what follows from it."""
    a, b = sites
    version = {"Bucket": "bkt", "Key": "brief"}
    version["VersionId"] = a.s3.put_object(**version, Body=b"x")["VersionId"]
    wait_until_synced(a, b)
    set_rules(b, {"name": "court", "prefix": "brief", "retention": lock})
    wait_until_synced(a, b)
    assert [code(site.s3.delete_object, **version) for site in sites] == ["AccessDenied"] * 2
    a.cli("link", "check", "bkt")
    wait_until_synced(a, b)
    with cut_off(a, b):
        a.cli("policy", "rm", "bkt")
        a.s3.delete_object(**version)
    assert "Versions" not in b.s3.list_object_versions(Bucket="bkt", Prefix="brief")


def test_a_join_shares_rules_unless_they_differ(sites):
    a, b = sites
    leave(a, b)
    set_rules(b, only("root"))
    said = b.join(a, check=False).stderr
    assert b"its rules differ" in said and b"godwit policy rm" in said
    set_rules(a, only("root"))
    b.join(a)
    wait_until_synced(a, b)
    set_rules(a, only("/ann"))
    wait_until_synced(a, b)
    assert rules_of(b) == [only("/ann")]


def left_by_erasure(site):
    number = site.admin("POST", "erasures", {"bucket": "bkt", "device": "door"})["id"]
    return site.admin("GET", "erasures", {"id": str(number), "left": "devices"})["left"]


def test_an_erasure_names_the_site_that_it_cannot_ask(sites):
    a, b = sites
    assert "devices_not_counted_at" not in left_by_erasure(a)
    with cut_off(a, b):
        left = left_by_erasure(a)
    assert (left["devices_not_counted_at"], left["unreachable_sites"]) == ([b.url], 1)
