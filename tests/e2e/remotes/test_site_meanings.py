"""Goal: a right or a setting means at every site what it meant where it was made, and
ends there too.

Method: two new stores with different roots for each test.
"""
import contextlib
import json
import struct
from concurrent.futures import ThreadPoolExecutor

import boto3
import pytest

from rig.access.revoking import DENIED, GONE, add_user, answer, keys_of
from rig.access.users import code
from rig.jobs import run_job
from rig.remotes.site_group import Site, wait_until_synced
from rig.util import eventually


@pytest.fixture
def sites(make_server):
    made = Site(make_server()), Site(make_server())
    yield made
    for site in made:
        site.line.close()


def iam(site, service="iam"):
    return boto3.client(service, endpoint_url=site.server.endpoint, region_name="us-east-1",
                        aws_access_key_id=site.server.credentials[0],
                        aws_secret_access_key=site.server.credentials[1])


def account(site):
    return iam(site, "sts").get_caller_identity()["Account"]


def policy(resource, **more):
    return json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{resource}",
        **more}]})


def test_an_account_id_is_translated_only_where_it_names_the_account(sites):
    a, b = sites
    number = account(a)
    bucket, prefix = f"state-{number}", f"{number} x:{number}:"

    def text(site):
        return policy(f"{bucket}/{number}/*{number}*/arn:aws:iam::{number}:root",
                      Principal={"AWS": [account(site), f"arn:aws:iam::{account(site)}:root"]})

    a.s3.create_bucket(Bucket=bucket)
    a.s3.put_bucket_policy(Bucket=bucket, Policy=text(a))
    a.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Days": 1}}]})
    b.join(a)
    wait_until_synced(a, b)
    for site in sites:
        assert site.s3.get_bucket_policy(Bucket=bucket)["Policy"] == text(site)
        assert site.s3.get_bucket_lifecycle_configuration(
            Bucket=bucket)["Rules"][0]["Filter"] == {"Prefix": prefix}


def test_an_item_of_an_earlier_release_is_taken_for_no_local_change(sites):
    """Those releases sent a placeholder for the account's id within names too."""
    a, b = sites
    a.s3.create_bucket(Bucket="logs")
    a.s3.put_bucket_policy(Bucket="logs", Policy=policy("logs/first", Principal="*"))
    b.join(a)
    wait_until_synced(a, b)
    items = a.server.raw().request("GET", path="/-/site/items").body
    begin = items.index(b"setting\nlogs\n") - 4
    name = items[begin:begin + 4 + struct.unpack_from("<I", items, begin)[0]]
    stamp = struct.unpack_from("<Q", items, begin + len(name))[0]
    value = b"+" + policy("logs/ID/*", Principal="*").encode().replace(b"ID", b"\1A")
    item = name + struct.pack("<QI", stamp + 1, len(value)) + value + b"\0"
    assert a.server.raw().request("POST", path="/-/site/items", body=item).status == 200
    wait_until_synced(a, b)
    for site in sites:
        assert f"logs/{account(site)}/*" in site.s3.get_bucket_policy(Bucket="logs")["Policy"]
    a.s3.put_bucket_policy(Bucket="logs", Policy=policy("logs/last", Principal="*"))
    wait_until_synced(a, b)
    for site in sites:
        assert "logs/last" in site.s3.get_bucket_policy(Bucket="logs")["Policy"]


def test_a_first_join_refuses_namesakes_that_grant_other_rights(sites):
    a, b = sites
    for site, resource in ((a, "*"), (b, "own/*")):
        iam(site).create_group(GroupName="staff")
        iam(site).put_group_policy(GroupName="staff", PolicyName="p",
                                   PolicyDocument=policy(resource))
        arn = iam(site).create_policy(PolicyName="app",
                                      PolicyDocument=policy(resource))["Policy"]["Arn"]
    assert b"staff grants different rights" in b.join(a, check=False).stderr
    iam(b).put_group_policy(GroupName="staff", PolicyName="p", PolicyDocument=policy("*"))
    assert b"app grants different rights" in b.join(a, check=False).stderr
    iam(b).create_policy_version(PolicyArn=arn, SetAsDefault=True,
                                 PolicyDocument=json.dumps(json.loads(policy("*")), indent=1))
    b.join(a)


def test_a_join_gives_no_key_the_rights_of_its_users_namesake(sites):
    def refusal():
        return " ".join(b.join(a, check=False, text=True).stderr.split())

    a, b = sites
    add_user(a.server, "/app")
    add_user(b.server, "/app", granted=False)
    assert "user app grants different rights" in refusal()
    b.cli("user", "policy", "/app", "--attach", "readwrite")
    for site in sites:
        iam(site).create_group(GroupName="admins")
    for site in sites:
        iam(site).add_user_to_group(GroupName="admins", UserName="app")
        assert "user app grants different rights" in refusal()
        iam(site).remove_user_from_group(GroupName="admins", UserName="app")
    a.s3.create_bucket(Bucket="payroll")
    a.s3.put_bucket_policy(Bucket="payroll", Policy=policy(
        "payroll/*", Principal={"AWS": f"arn:aws:iam::{account(a)}:user/app"}))
    key = iam(b).create_access_key(UserName="app")["AccessKey"]["AccessKeyId"]
    assert "user app has rights in a bucket of only one cluster" in refusal()
    b.cli("key", "rm", key)
    for site, flags in (a, ()), (b, ("--expires", "1d")):
        site.cli("key", "add", "/app", "--access-key", "BRIEF", "--secret-key", "brief-secret", *flags)
    assert "access key BRIEF has another policy, expiry or state" in refusal()


def test_a_namesake_inherits_nothing_from_a_site_that_was_cut_off(sites):
    def add_key(site, user, name):
        site.cli("key", "add", user, "--access-key", keys_of(name)[0], "--secret-key", keys_of(name)[1])

    a, b = sites
    a.s3.create_bucket(Bucket="bkt")
    for name in "/ann", "firm":
        add_user(a.server, name)
    add_user(a.server, "/bob", granted=False)
    for group in "staff", "night":
        iam(a).create_group(GroupName=group)
    iam(a).create_policy(PolicyName="app", PolicyDocument=policy("menu/*"))
    b.join(a)
    wait_until_synced(a, b)
    arns = {site: f"arn:aws:iam::{account(site)}:policy/app" for site in sites}
    a.line.down = b.line.down = True
    for name in "/ann", "firm":
        a.cli("user", "rm", name)
        add_user(a.server, name)
        add_key(b, name, name + "-late")
    iam(a).delete_group(GroupName="night")
    iam(a).create_group(GroupName="night")
    iam(a).delete_policy(PolicyArn=arns[a])
    iam(a).create_policy(PolicyName="app", PolicyDocument=policy("*"))
    iam(b).add_user_to_group(GroupName="staff", UserName="ann")
    iam(b).add_user_to_group(GroupName="night", UserName="bob")
    iam(b).attach_user_policy(UserName="bob", PolicyArn=arns[b])
    iam(b).create_user(UserName="twin")
    add_key(b, "/twin", "twin-weak")
    run_job(b.server, "sites")
    add_user(a.server, "/twin")
    run_job(a.server, "sites")
    a.line.down = False  # At first, only the site with the namesakes gets news.
    eventually(lambda: b"TWIN-WEAK" in a.server.raw().request(
        "GET", path="/-/site/items", query={"stored": "true"}).body, timeout=120)
    run_job(a.server, "sites")
    late = "ann-late", "firm-late", "twin-weak"
    assert [answer(a.server, keys_of(name)) for name in late] == [GONE] * 3
    b.line.down = False
    wait_until_synced(a, b)
    for site in sites:
        assert [answer(site.server, keys_of(name)) for name in late] == [GONE] * 3
        assert [answer(site.server, keys_of(name)) for name in ("ann", "firm", "twin", "bob")] == ["OK", "OK", "OK", DENIED]
        assert [iam(site).get_group(GroupName=group)["Users"] for group in ("staff", "night")] == [[], []]
        assert iam(site).list_attached_user_policies(UserName="bob")["AttachedPolicies"] == []


def test_a_later_setting_wins_although_it_changed_nothing_at_its_site(sites):
    a, b = sites
    a.s3.create_bucket(Bucket="shown")
    b.join(a)
    wait_until_synced(a, b)
    a.line.down = b.line.down = True
    a.s3.put_bucket_policy(Bucket="shown", Policy=policy("shown/*", Principal="*"))
    b.s3.delete_bucket_policy(Bucket="shown")
    a.line.down = b.line.down = False
    wait_until_synced(a, b)
    assert [site.server.raw().request("GET", "shown", query=[("policy", "")]).status
            for site in sites] == [404, 404]


def test_all_keys_of_the_group_end_although_its_remote_is_in_use(sites):
    """The keys are in the order of the sites' ids, so the first remote matters."""
    sites[1].join(sites[0])
    sites[0].s3.create_bucket(Bucket="vault")
    wait_until_synced(*sites)
    stays = next(site for site in sites if site.sites()[1]["own"])
    other = stays.sites()[0]["id"]
    stays.cli("class", "add", "VAULT", "--remote", f"site-{other}", "--bucket", "vault")
    stays.cli("site", "leave", other, "--force")
    eventually(lambda: b"GODWITSITE" not in stays.cli("key", "ls").stdout, timeout=20)
    eventually(lambda: f"site-{other} is still used" in stays.server.log())


def add_inactive_key(site, user):
    key = iam(site).create_access_key(UserName=user)["AccessKey"]
    iam(site).update_access_key(UserName=user, AccessKeyId=key["AccessKeyId"], Status="Inactive")
    return key["AccessKeyId"], key["SecretAccessKey"]


def test_a_join_lifts_no_restriction_of_a_user_or_a_role(sites):
    """Policies can know both by their paths, and a role by its tags."""
    a, b = sites
    for site, team in ((a, "red"), (b, "blue")):
        iam(site).create_user(UserName="ann", Path=f"/{team}/")
        iam(site).create_role(
            RoleName="job", Tags=[{"Key": "team", "Value": team}],
            AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [{
                "Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": account(site)}}]}))
    key = add_inactive_key(b, "ann")
    assert b"ann has different paths" in b.join(a, check=False).stderr
    iam(b).update_user(UserName="ann", NewPath="/red/")
    assert b"delete those keys" in b.join(a, check=False).stderr
    iam(b).delete_access_key(UserName="ann", AccessKeyId=key[0])
    assert b"job grants different rights" in b.join(a, check=False).stderr
    iam(b).tag_role(RoleName="job", Tags=[{"Key": "team", "Value": "red"}])
    b.join(a)


def test_a_site_that_returns_has_its_new_namesakes_compared(sites):
    a, b = sites
    b.join(a)
    wait_until_synced(a, b)
    b.cli("site", "leave")
    eventually(lambda: not a.sites())
    for site, resource in ((a, "*"), (b, "own/*")):
        iam(site).create_policy(PolicyName="app", PolicyDocument=policy(resource))
    assert b"app grants different rights" in b.join(a, check=False).stderr


def test_a_key_stays_inactive_when_its_user_gives_way_to_a_namesake(sites):
    """Each site has such a key, so it does not matter whose user wins."""
    a, b = sites
    b.join(a)
    wait_until_synced(a, b)
    a.line.down = b.line.down = True
    keys = []
    for site in sites:
        iam(site).create_user(UserName="ann")
        keys.append(add_inactive_key(site, "ann"))
    a.line.down = b.line.down = False
    wait_until_synced(a, b)
    assert {code(site.server.client(*key).list_buckets)
            for site in sites for key in keys} == {"InvalidAccessKeyId"}


def test_an_arriving_setting_never_replaces_a_later_one(sites):
    """The later one is made while the site works through the buckets before it."""
    a, b = sites
    names = [f"bucket-{n:02}" for n in range(40)]
    for name in names:
        a.s3.create_bucket(Bucket=name)
    b.join(a)
    wait_until_synced(a, b)
    b.line.down = True
    for name in names:
        a.s3.put_bucket_policy(Bucket=name, Policy=policy(f"{name}/earlier", Principal="*"))
    b.line.down = False
    raw, query = b.server.raw(), {"policy": ""}
    eventually(lambda: raw.request("GET", names[0], query=query).status == 200, every=0)
    later = policy(f"{names[30]}/later", Principal="*").encode()
    assert raw.request("PUT", names[30], query=query, body=later).status == 204
    assert raw.request("DELETE", names[31], query=query).status == 204
    with ThreadPoolExecutor(1) as pool:
        synced = pool.submit(wait_until_synced, a, b)
        while not synced.done():
            assert raw.request("GET", names[30], query=query).body == later
            assert raw.request("GET", names[31], query=query).status == 404
    synced.result()


def test_arriving_rules_never_replace_later_ones(sites):
    """The later ones are applied while the site works through the buckets before theirs."""
    def apply(site, name, rule):
        site.admin("POST", "policy", body={"version": 1, "bucket": name, "rules": [rule]})

    def rules(site, name):
        return (site.admin("GET", "policy", {"bucket": name})["policy"] or {}).get("rules")

    a, b = sites
    names = [f"bucket-{n:02}" for n in range(40)]
    for name in names:
        a.s3.create_bucket(Bucket=name)
    b.join(a)
    wait_until_synced(a, b)
    b.cli("job", "pause", "sites")
    for name in names:
        apply(a, name, {"name": "earlier", "retention": {"maximum": "1y"}})
    eventually(lambda: b.server.raw().request("GET", path="/-/site/items", query={"stored": "true"}).body.count(b"earlier") == len(names))
    b.cli("job", "resume", "sites")
    eventually(lambda: rules(b, names[0]), every=0)
    later = {"name": "later", "privacy": {"sealing": "cluster"}}
    apply(b, names[-1], later)
    with ThreadPoolExecutor(1) as pool:
        synced = pool.submit(wait_until_synced, a, b)
        while not synced.done():
            assert rules(b, names[-1]) == [later]
    synced.result()
    assert rules(a, names[-1]) == rules(b, names[-1]) == [later]


def test_a_join_takes_the_region_that_the_other_site_names(make_server):
    a, b = Site(make_server("--region", "eu-west-1")), Site(make_server())
    with contextlib.closing(a.line), contextlib.closing(b.line):
        b.join(a)
        eventually(lambda: [remote["region"] for remote in b.admin("GET", "remotes")["remotes"]] == ["eu-west-1"])
