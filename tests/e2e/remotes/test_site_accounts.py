"""Goal: in a site group, an account gets nothing of another account that has its name.

Method: two sites, whose lines are cut while the accounts are made. The tests share them.
"""
import json
from contextlib import closing

import pytest

from rig.access.revoking import DENIED, GONE, answer, keys_of
from rig.jobs import run_job
from rig.releases.release import LAST
from rig.remotes.site_group import Site, settle, wait_until_synced
from rig.server import Server
from rig.util import eventually


@pytest.fixture(scope="module")
def group():
    a, b = Site(Server()), Site(Server())
    a.s3.create_bucket(Bucket="bkt")
    add_account(a, "firm", "firm-old")
    b.join(a)
    yield a, b
    for site in a, b:
        site.line.close()
        site.server.close()


@pytest.fixture
def sites(group):
    wait_until_synced(*group)
    return group


def add_account(site, name, key):
    site.cli("user", "add", name, "--access-key", keys_of(key)[0], "--secret-key", keys_of(key)[1])
    return site.server.client(*keys_of(key))


def fill(client, bucket, key):
    client.create_bucket(Bucket=bucket)
    client.put_object(Bucket=bucket, Key=key, Body=b"private")


def empty(site, bucket):
    for row in site.s3.list_object_versions(Bucket=bucket)["Versions"]:
        site.s3.delete_object(Bucket=bucket, Key=row["Key"], VersionId=row["VersionId"])


def cut(sites, is_cut=True):
    for site in sites:
        run_job(site.server, "sites")
        site.line.down = is_cut


def wait_for_conflict(a, b, words):
    def has_met():
        reports = [site.admin("GET", "site", {"alone": "true"}) for site in (a, b)]
        assert any(report["owed"] for report in reports) or reports[0]["digest"] != reports[1]["digest"], "they have merged"
        return reports[0]["digest"] == reports[1]["digest"] and words in reports[1]["trouble"]

    eventually(has_met, timeout=120)
    for site in a, b:
        run_job(site.server, "sites")
    assert words in " ".join(a.cli("site", "ls", check=False, text=True).stdout.split())


def test_a_recreated_account_gets_no_bucket_that_its_predecessor_made_meanwhile(sites):
    a, b = sites
    cut(sites)
    a.cli("user", "rm", "firm")
    add_account(a, "firm", "firm-new")
    fill(b.server.client(*keys_of("firm-old")), "late", "old")
    cut(sites, False)
    wait_for_conflict(a, b, "save the objects in bucket late")
    assert [answer(site.server, keys_of("firm-new"), bucket="late") for site in sites] == ["NoSuchBucket", GONE]
    assert answer(b.server, keys_of("firm-old"), bucket="late") == GONE
    assert b.s3.get_object(Bucket="late", Key="old")["Body"].read() == b"private"
    empty(b, "late")
    b.s3.delete_bucket(Bucket="late")
    assert settle(a, b)["firm"] == ["FIRM-NEW"]


def test_accounts_that_two_sites_create_stay_apart_even_with_buckets_of_one_name(sites):
    a, b = sites
    cut(sites)
    earlier = add_account(b, "twin", "twin-b")
    fill(add_account(a, "twin", "twin-a"), "both", "of-a")
    run_job(a.server, "sites")
    fill(earlier, "both", "of-b")
    b.cli("user", "policy", "twin", "--policy", "readwrite")
    earlier.put_bucket_policy(Bucket="both", Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::both/*"}]}))
    cut(sites, False)
    wait_for_conflict(a, b, "save the objects in bucket both")
    eventually(lambda: "belongs to another account" in a.admin("GET", "site", {"alone": "true"})["trouble"], timeout=120)
    assert [answer(site.server, keys_of("twin-a"), bucket="both") for site in sites] == ["OK", GONE]
    assert [answer(site.server, keys_of("twin-b"), bucket="both") for site in sites] == [GONE, GONE]
    assert [[row[0] for row in site.content()["s3://both"]] for site in sites] == [["of-a"], ["of-b"]]
    empty(b, "both")
    b.s3.delete_bucket(Bucket="both")
    content = settle(a, b)
    assert (content["twin"], [row[0] for row in content["s3://both"]]) == (["TWIN-A"], ["of-a"])
    for site in sites:
        assert answer(site.server, keys_of("twin-a")) == DENIED
        assert site.server.raw().request("GET", "both", query={"policy": ""}).code == "NoSuchBucketPolicy"


def test_an_account_and_its_bucket_can_be_made_anew_while_a_site_is_away(sites):
    a, b = sites
    add_account(a, "shop", "shop-old").create_bucket(Bucket="stock")
    a.s3.put_bucket_tagging(Bucket="stock", Tagging={"TagSet": [{"Key": "of", "Value": "old"}]})
    wait_until_synced(a, b)
    cut(sites)
    a.cli("job", "pause", "sites")  # It then finds the same bucket and the same user as before.
    a.s3.delete_bucket(Bucket="stock")
    a.cli("user", "rm", "shop")
    fill(add_account(a, "shop", "shop-new"), "stock", "new")
    a.cli("job", "resume", "sites")
    cut(sites, False)
    assert settle(a, b)["shop"] == ["SHOP-NEW"]
    assert b.server.client(*keys_of("shop-new")).get_object(Bucket="stock", Key="new")["Body"].read() == b"private"
    assert b.server.raw().request("GET", "stock", query={"tagging": ""}).code == "NoSuchTagSet"


class Released(Server):
    is_upgraded = False

    def command(self, *more):
        program, *arguments = super().command(*more)
        return [program if self.is_upgraded else LAST.program(), *arguments]

    def upgrade(self):
        self.stop()
        self.is_upgraded = True
        self.start()


def test_accounts_that_the_last_release_has_merged_stay_one_during_an_upgrade():
    if why := LAST.why_not():
        pytest.skip(why)
    with closing(Released()) as first, closing(Released()) as second:
        sites = a, b = Site(first), Site(second)
        b.join(a)
        wait_until_synced(a, b)
        cut(sites)
        for site, name in (a, "one"), (b, "two"):
            fill(add_account(site, "twin", name), name, "before")
        cut(sites, False)
        wait_until_synced(a, b)
        first.upgrade()
        for site, name in (a, "new"), (b, "old"):
            fill(add_account(site, name, name), name, "between")
            site.server.client(*keys_of("one")).put_object(Bucket="two", Key=name, Body=b"")
        content = settle(a, b)
        second.upgrade()
        assert settle(a, b) == content
        for key, bucket in ("one", "two"), ("two", "one"), ("new", "new"), ("old", "old"):
            assert [answer(site.server, keys_of(key), bucket=bucket) for site in sites] == ["OK"] * 2
