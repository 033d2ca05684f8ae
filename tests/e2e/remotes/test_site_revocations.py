"""Goal: what one site revokes stays revoked at all sites, through outages, leaving and restores;
and the sites' own addresses and keys can change.

Method: three stores, each behind a line that can go down. The tests build on each other.
"""
import contextlib
import re

import pytest

from rig.access.revoking import DENIED, GONE, add_user, answer, iam, keys_of
from rig.cut_line import CutLine
from rig.remotes.link_ends import restore
from rig.remotes.site_group import Site, wait_until_synced
from rig.server import Server
from rig.storage.mistakes import alarms
from rig.util import eventually


@pytest.fixture(scope="module")
def sites():
    made = [Site(Server()) for _ in range(3)]
    made[0].s3.create_bucket(Bucket="bkt")
    yield made
    for site in made:
        site.line.close()
        site.server.close()


def answers(name, *sites):
    return {answer(site.server, keys_of(name)) for site in sites}


def site_keys(site):
    items = site.server.raw().request("GET", path="/-/site/items", query={"stored": "true"}).body
    found = re.findall(r"site\n(\w{16}).{12}\+\w+\n\S+\n\S+\n(\w{40})", items.decode("latin-1"), re.S)
    return {("GODWITSITE" + name, secret) for name, secret in found}


def leave(site, *alone_then):
    site.cli("site", "leave")
    for one in (site, *alone_then):
        eventually(lambda: one.admin("GET", "site")["digest"] == 0, timeout=120)


@contextlib.contextmanager
def apart(*sites):
    for site in sites:
        site.line.down = True
    yield
    for site in sites:
        site.line.down = False
    wait_until_synced(*sites)


def test_a_first_join_takes_no_name_for_proof(sites):
    a, b, _ = sites
    for name, remover in (("theirs", b), ("ours", a)):
        for site in (a, b):
            add_user(site.server, name)
        remover.cli("user", "rm", name)
    assert b"group has deleted the key OURS" in b.join(a, check=False).stderr
    b.cli("user", "rm", "ours")
    b.join(a)
    wait_until_synced(a, b)
    assert answers("theirs", a, b) == {"OK"}


def test_a_later_edit_undoes_no_revocation(sites):
    a, b, _ = sites
    for name in ("/narrowed", "/removed", "/again"):
        add_user(a.server, name)
    wait_until_synced(a, b)
    with apart(a, b):
        a.cli("user", "policy", "/narrowed", "--detach", "readwrite")
        a.cli("user", "rm", "/removed")
        a.cli("user", "rm", "/again")
        add_user(a.server, "/again")
        eventually(lambda: a.admin("GET", "site", {"alone": "true"})["owed"] == 0)
        for name in ("narrowed", "removed"):
            iam(b.server).tag_user(UserName=name, Tags=[{"Key": "room", "Value": "12"}])
    assert (answers("narrowed", a, b), answers("again", a, b)) == ({DENIED}, {"OK"})
    assert iam(a.server).list_user_tags(UserName="narrowed")["Tags"] == [{"Key": "room", "Value": "12"}]
    assert "/removed" not in {**a.content(), **b.content()}


def test_a_site_that_returns_merges_what_both_sides_revoked(sites):
    a, b, _ = sites
    sides = {"a": a, "b": b}
    a.cli("group", "add", "staff", "--policy", "readwrite")
    for side in sides:
        for name in ("user", "key", "policy", "back", "/right"):
            add_user(a.server, name + side)
        add_user(a.server, "member" + side, granted=False)
        a.cli("group", "add", "staff", "member" + side)
    wait_until_synced(a, b)
    leave(b, a)
    for side, site in sides.items():
        site.cli("user", "rm", "user" + side)
        site.cli("key", "rm", keys_of("key" + side)[0])
        site.cli("user", "policy", "policy" + side, "--clear")
        site.cli("user", "policy", "/right" + side, "--detach", "readwrite")
        site.cli("group", "rm", "staff", "member" + side)
        site.cli("user", "rm", "back" + side)
        add_user(site.server, "back" + side)
    said = b.join(a).stdout.decode()
    wait_until_synced(a, b)
    expected = {"user": GONE, "key": GONE, "policy": DENIED, "right": DENIED, "member": DENIED, "back": "OK"}
    for side in sides:
        assert f"user user{side}\n" in said and f"member member{side} of staff\n" in said
        for name, result in expected.items():
            assert answers(name + side, a, b) == {result}, name + side


def test_a_site_is_not_synced_before_its_buckets_are_checked(sites):
    a, b, c = sites
    a.s3.put_object(Bucket="bkt", Key="erased", Body=b"x")
    a.cli("erase", "s3://bkt/erased", "--wait")
    a.cli("job", "pause", "link_checks")
    c.join(a)

    def only_checks_are_left():
        reports = [site.admin("GET", "site", {"alone": "true"}) for site in sites]
        return len({r["digest"] for r in reports}) == 1 and all(r["owed"] == r["unchecked"] for r in reports)

    eventually(only_checks_are_left, timeout=120)
    assert {site["state"] for site in c.sites()} == {"syncing"}
    a.cli("job", "resume", "link_checks")
    wait_until_synced(*sites)


def test_a_new_address_is_tested_and_reaches_all_sites(sites):
    a, b, c = sites
    b.url = c.url
    assert b"cannot reach" in b.join(a, check=False).stderr
    old, b.line = b.line, CutLine(b.server.port)
    old.close()
    b.url = f"http://127.0.0.1:{b.line.port}"
    assert b.url in b.join(a).stdout.decode()
    c.s3.put_object(Bucket="bkt", Key="moved", Body=b"x")
    wait_until_synced(*sites)
    assert {site["url"] for site in c.sites()} == {site.url for site in sites}
    assert b.s3.get_object(Bucket="bkt", Key="moved")["Body"].read() == b"x"

    remote = "site-" + next(site["id"] for site in b.sites() if site["own"])
    assert b"not the expected" in c.cli("remote", "add", remote, "--url", a.url, check=False).stderr
    for url in (b.server.endpoint, b.url):
        c.cli("remote", "add", remote, "--url", url)
        wait_until_synced(*sites)
        assert url in {row["url"] for row in a.admin("GET", "remotes")["remotes"]}


def test_the_keys_are_rotated_even_if_a_site_is_down(sites):
    a, _, c = sites
    old = site_keys(a)
    for verb in ("rm", "rotate"):
        assert b"godwit site rotate" in a.cli("key", verb, min(old)[0], check=False).stderr
    assert [answer(a.server, keys) for keys in old] == ["OK"] * 3
    c.server.stop()
    a.cli("site", "rotate")
    eventually(lambda: len(site_keys(a) - old) == 2, timeout=120)
    c.server.start()
    wait_until_synced(*sites)
    assert {answer(site.server, keys) for site in sites for keys in old} == {"SignatureDoesNotMatch"}


def test_a_site_that_has_left_knows_no_key_that_works_even_after_a_restore(sites, tmp_path):
    a, b, c = sites
    known = site_keys(c)
    b.cli("bucket", "set", "bkt", "--public-read", "on")
    wait_until_synced(*sites)
    b.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    leave(c)
    a.cli("user", "policy", "theirs", "--clear")
    a.cli("bucket", "set", "bkt", "--public-read", "off")
    wait_until_synced(a, b)
    with apart(a, b):
        a.cli("bucket", "set", "bkt", "--public-read", "on")
        a.cli("user", "policy", "theirs", "--policy", "readwrite")
        restore(b.server, tmp_path / "backup")
        assert "OK" not in {answer(site.server, keys) for site in (a, b) for keys in known}
        assert answers("theirs", b) == {DENIED}
        assert b"public-read  off" in b.cli("bucket", "show", "bkt").stdout
    assert answers("theirs", a, b) == {"OK"}
    assert b"public-read  on" in b.cli("bucket", "show", "bkt").stdout
    a.server.client().delete_public_access_block(Bucket="bkt")  # The site that has left lacks what `off` has set.
    wait_until_synced(a, b)


def test_an_alarm_lasts_while_a_rotation_waits_for_a_site_that_is_down(sites):
    a, b, c = sites
    c.join(a)
    wait_until_synced(*sites)
    first = site_keys(a)
    b.server.stop()
    a.cli("site", "rotate")
    eventually(lambda: len(site_keys(c) - first) == 2, timeout=120)
    known = site_keys(c)
    a.cli("site", "leave", next(site["id"] for site in c.sites() if site["own"]), "--force")
    eventually(lambda: "site-keys-not-rotated" in alarms(a.server), timeout=120)
    c.cli("site", "leave", "--force", check=False)  # it may have heard already
    b.server.start()
    wait_until_synced(a, b)
    eventually(lambda: "site-keys-not-rotated" not in alarms(a.server), timeout=120)
    assert "OK" not in {answer(site.server, keys) for site in (a, b) for keys in known}


def test_a_join_through_the_api_says_what_it_has_revoked(make_server):
    a, b = Site(make_server()), Site(make_server())
    access_key, secret = a.server.credentials
    assert b.admin("POST", "site", body={"url": a.url, "region": "us-east-1", "access_key": access_key,
                                         "secret": secret, "own_url": b.url}) == {"revoked": []}


@pytest.mark.parametrize("count", [2, 3])
def test_a_namesake_inherits_nothing_when_its_site_returns(make_server, count):
    sites = [Site(make_server()) for _ in range(count)]
    a, b, *third = sites
    for site in sites[1:]:
        site.join(a)
        wait_until_synced(*sites[:sites.index(site) + 1])
    at_a, at_b = iam(a.server), iam(b.server)
    names = ("twice", "renamed", "left", "right")
    for group in ("staff", "late"):
        at_a.create_group(GroupName=group)
    for name in names:
        add_user(a.server, "/" + name)
        at_a.add_user_to_group(GroupName="staff", UserName=name)
    wait_until_synced(*sites)
    if third:
        leave(b)
        wait_until_synced(a, *third)
    else:
        leave(b, a)
    b.cli("user", "rm", "/twice")
    for old, new in (("renamed", "successor"), ("left", "aside"), ("right", "left"), ("aside", "right")):
        at_b.update_user(UserName=old, NewUserName=new)
    for name in ("twice", "renamed"):
        at_b.create_user(UserName=name)
    late_keys = {}  # The site that has left never sees these, so its ledger cannot name them.
    for name in names:
        key = at_a.create_access_key(UserName=name)["AccessKey"]
        late_keys[name] = key["AccessKeyId"], key["SecretAccessKey"]
        at_a.add_user_to_group(GroupName="late", UserName=name)
    if third:
        wait_until_synced(a, *third)
    b.join(a)
    wait_until_synced(*sites)
    for site in sites:
        for name in names:
            found = {answer(site.server, keys) for keys in (keys_of(name), late_keys[name])}
            assert found == {GONE if name == "twice" else "NoSuchBucket"}, name
        for group in ("staff", "late"):
            members = {user["UserName"] for user in iam(site.server).get_group(GroupName=group)["Users"]}
            assert members == {"successor", "left", "right"}, group
