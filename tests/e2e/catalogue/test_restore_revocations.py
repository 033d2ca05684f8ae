"""Goal: a restore undoes no revocation, in whatever way a right was taken away.

Method: one user for each way. Each restore removes the catalogue that it has set aside.
"""
import json
import os
import shutil

import pytest

from rig.access.issuer import Issuer
from rig.access.minio_admin import Admin
from rig.access.revoking import DENIED, GONE, add_user, answer, iam, keys_of
from rig.access.signin import PATIENT, Session, by_token, signed_sts, with_photos
from rig.edge.edge_device import Device, edge, enrolment_code, tls_server
from rig.ports import free_port
from rig.remotes.link_ends import restore
from rig.s3.s3http import S3
from rig.server import run_godwit
from rig.storage.hung_disk import build_library
from rig.storage.mistakes import asides
from rig.util import preload

DENY = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]})


def test_what_was_revoked_stays_revoked_and_what_was_granted_is_lost(make_server, tmp_path):
    s = make_server()
    users = iam(s)
    s.client().create_bucket(Bucket="bkt")
    expected = {"removed": GONE, "owner": GONE, "/keyless": GONE, "/inactive": GONE, "cleared": DENIED,
                "/detached": DENIED, "/denied": DENIED, "/confined": DENIED, "member": DENIED,
                "/promoted": DENIED, "rekeyed": "SignatureDoesNotMatch", "/renamed": "OK", "same": "OK"}
    for name in expected:
        add_user(s, name, granted=name not in ("member", "/promoted"))
    s.cli("group", "add", "staff", "--policy", "readwrite")
    s.cli("group", "add", "staff", "member")
    s.client(*keys_of("owner")).create_bucket(Bucket="owned")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "first"))
    add_user(s, "/brief")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "second"))

    s.client().delete_bucket(Bucket="owned")
    for name in ("removed", "owner", "/brief"):
        s.cli("user", "rm", name)
    s.cli("key", "rm", "KEYLESS")
    s.cli("key", "rm", "REKEYED")
    s.cli("key", "add", "rekeyed", "--access-key", "REKEYED", "--secret-key", "another-secret")
    s.cli("user", "policy", "cleared", "--clear")
    s.cli("user", "policy", "/detached", "--detach", "readwrite")
    s.cli("user", "policy", "/promoted", "--attach", "readwrite")
    s.cli("group", "rm", "staff", "member")
    users.update_access_key(UserName="inactive", AccessKeyId="INACTIVE", Status="Inactive")
    users.update_user(UserName="renamed", NewUserName="other")
    deny = users.create_policy(PolicyName="nothing", PolicyDocument=DENY)["Policy"]["Arn"]
    users.attach_user_policy(UserName="denied", PolicyArn=deny)
    users.create_group(GroupName="outside")
    users.attach_group_policy(GroupName="outside", PolicyArn=deny)
    users.add_user_to_group(GroupName="outside", UserName="confined")

    # After the first restore, only the ledger knows that the user "brief" was removed.
    expected["/brief"] = GONE
    for backup in ("first", "second"):
        restore(s, tmp_path / backup)
        assert {name: answer(s, keys_of(name)) for name in expected} == expected, backup
        assert answer(s, ("REKEYED", "another-secret")) == "OK"
        assert b"owner" in s.cli("user", "ls").stdout

    # A mistaken removal can be undone on request, and the next restore does not repeat it.
    for how in ["--revive-users"], []:
        restore(s, tmp_path / "second", how=how)
        assert [name for name in expected if answer(s, keys_of(name)) != "OK"] == ["/promoted"], how


def test_a_revival_that_was_not_accepted_does_not_outlast_the_next_restore(make_server, tmp_path):
    def restore_only(*how):
        s.stop()
        result = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "backup"), "--force", *how)
        assert result.returncode == 0, result
        s.start()
        return {name: answer(s, keys_of(name)) for name in expected}

    s = make_server()
    users, s3 = iam(s), s.client()
    s3.create_bucket(Bucket="bkt")
    expected = {"removed": GONE, "/keyless": GONE, "/detached": DENIED, "/barred": DENIED, "/renamed": "OK",
                "/late": GONE, "/confined": DENIED, "same": "OK"}
    for name in expected:
        add_user(s, name)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.cli("user", "rm", "removed")
    s.cli("key", "rm", "KEYLESS")
    s.cli("user", "policy", "/detached", "--detach", "readwrite")
    users.update_user(UserName="renamed", NewUserName="other")
    s3.put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": {
        "Effect": "Deny", "Principal": {"AWS": users.get_user(UserName="barred")["User"]["Arn"]},
        "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bkt"}}))
    for _ in range(2):
        assert restore_only("--revive-users") == dict.fromkeys(expected, "OK")

    # What is withdrawn in the meantime counts too.
    s.cli("key", "rm", "LATE")
    users.create_group(GroupName="outside")
    users.put_group_policy(GroupName="outside", PolicyName="p", PolicyDocument=DENY)
    users.add_user_to_group(GroupName="outside", UserName="confined")
    for _ in range(2):
        assert restore_only() == expected
    assert users.get_user(UserName="other")

    # Once it is accepted, the catalogues that are still set aside do not count.
    restore_only("--revive-users")
    s.cli("catalogue", "resume", "--yes")
    assert restore_only() == dict.fromkeys(expected, "OK")


def test_a_restore_that_was_undone_hides_no_later_withdrawal(make_server, tmp_path):
    def restore_only():
        result = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "backup"), "--force")
        assert result.returncode == 0, result

    s = make_server()
    users, s3 = iam(s), s.client()
    s3.create_bucket(Bucket="bkt")
    expected = {"/barred": DENIED, "/confined": DENIED, "/renamed": "OK", "same": "OK"}
    for name in expected:
        add_user(s, name)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.stop()
    restore_only()
    [original] = asides(s.data)
    restore_only()
    # The catalogue of the first restore stays among the folders that are set aside.
    os.rename(s.data + "/meta", tmp_path / "undone")
    os.rename(original, s.data + "/meta")
    s.start()
    s3.put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": {
        "Effect": "Deny", "Principal": {"AWS": users.get_user(UserName="barred")["User"]["Arn"]},
        "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bkt"}}))
    users.create_group(GroupName="outside")
    users.put_group_policy(GroupName="outside", PolicyName="p", PolicyDocument=DENY)
    users.add_user_to_group(GroupName="outside", UserName="confined")
    users.update_user(UserName="renamed", NewUserName="other")
    s.stop()
    restore_only()
    s.start()
    assert {name: answer(s, keys_of(name)) for name in expected} == expected


def test_what_is_carried_over_gives_nobody_a_new_right(make_server, tmp_path):
    s = make_server()
    users = iam(s)
    s.client().create_bucket(Bucket="bkt")
    effects = {"renamed": "Deny", "moved": "Deny", "gone": "Allow"}
    for name, effect in effects.items():
        add_user(s, "/" + name, granted=effect == "Deny")
    s.client().put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": [
        {"Effect": effect, "Principal": {"AWS": users.get_user(UserName=name)["User"]["Arn"]},
         "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bkt"} for name, effect in effects.items()]}))
    add_user(s, "grouped")
    s.client(*keys_of("grouped")).create_bucket(Bucket="own")
    s.cli("user", "policy", "grouped", "--policy", "writeonly")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))

    users.update_user(UserName="renamed", NewUserName="other", NewPath="/too/")
    users.update_user(UserName="moved", NewPath="/elsewhere/")
    s.cli("user", "rm", "/gone")
    s.cli("group", "add", "writers", "--policy", "writeonly")
    s.cli("group", "add", "writers", "grouped")
    s.cli("user", "policy", "grouped", "--clear")
    restore(s, tmp_path / "backup")
    add_user(s, "/gone", granted=False)
    own = answer(s, keys_of("grouped"), bucket="own")
    assert [answer(s, keys_of(name)) for name in effects] + [own] == [DENIED] * 4


@pytest.mark.parametrize("has_homes", [True, False])
def test_a_name_that_has_passed_to_another_user_opens_no_folder(make_server, tmp_path, has_homes):
    def homes_of(name):
        return [home for home in names if answer(s, keys_of(name), bucket=f"bkt/{home}/file") == "OK"]

    def name_of(key):
        return users.get_access_key_last_used(AccessKeyId=key.upper())["UserName"]

    s = make_server()
    users, s3 = iam(s), s.client()
    s3.create_bucket(Bucket="bkt")
    # A chain in each order, a swap, the name of a removed user, and a name that was free.
    names = ["an1", "an2", "bo1", "bo2", "cy1", "cy2", "gone", "heir", "plain"]
    steps = [("an1", "an0"), ("an2", "an1"), ("bo2", "bo3"), ("bo1", "bo2"), ("cy1", "cy0"), ("cy2", "cy1"),
             ("cy0", "cy2"), ("heir", "gone"), ("plain", "free")]
    later = {"an1": "an0", "an2": "an1", "bo1": "bo2", "bo2": "bo3", "cy1": "cy2", "cy2": "cy1",
             "heir": "gone", "plain": "free"}
    for name in names:
        add_user(s, "/" + name, granted=False)
        s3.put_object(Bucket="bkt", Key=f"{name}/file")
        if has_homes:
            users.put_user_policy(UserName=name, PolicyName="home", PolicyDocument=json.dumps({
                "Version": "2012-10-17", "Statement": {
                    "Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bkt/${aws:username}/*"}}))
    principal = {"AWS": users.get_user(UserName="an2")["User"]["Arn"]}
    s3.put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": {
        "Effect": "Allow", "Principal": principal, "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bkt"}}))
    users.create_role(RoleName="role", AssumeRolePolicyDocument=json.dumps({"Statement": {
        "Effect": "Allow", "Principal": principal, "Action": "sts:AssumeRole"}}))
    s.cli("key", "add", "/an2", "--access-key", "SPARE", "--secret-key", "secret-of-spare")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))

    s.cli("user", "rm", "/gone")
    for old, new in steps:
        users.update_user(UserName=old, NewUserName=new)
    s.cli("key", "rm", "SPARE")
    expected = {name: name for name in later} | {"plain": "free"} if has_homes else later
    for _ in range(2):
        said = restore(s, tmp_path / "backup").stdout
        assert {name: name_of(name) for name in later} == expected
        assert ("/plain to /free" in said) == has_homes and "come back" not in said, said
        assert [answer(s, keys_of(name)) for name in ("gone", "spare", "an1", "an2")] == [GONE, GONE, DENIED, "OK"]
        trust = users.get_role(RoleName="role")["Role"]["AssumeRolePolicyDocument"]
        assert trust["Statement"]["Principal"]["AWS"].endswith("/" + expected["an2"])
        for name in later:
            assert homes_of(name) == ([name] if has_homes and name != "plain" else []), name


def test_edits_of_policies_are_undone_only_if_they_grant_more(make_server, tmp_path):
    def policy(action, effect="Allow"):
        return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": effect, "Action": action, "Resource": "*"}})

    def put(name, *statement):
        users.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=policy(*statement))

    s = make_server()
    users = iam(s)
    s.client().create_bucket(Bucket="bkt")
    less, more = "s3:PutObject", ["s3:Put*", "s3:ListBucket"]
    edits = {"wider": (less, more), "narrower": (more, less), "other": ("s3:ListBucket", less)}
    names = ["/pardoned", "/promoted", "/demoted", "account", *(f"/{kind}{name}" for name in edits for kind in "im")]
    for name in names:
        add_user(s, name, granted=name in ("/pardoned", "/demoted"))
    arns = {}
    for name, (then, _) in edits.items():
        put("i" + name, then)
        arns[name] = users.create_policy(PolicyName=name, PolicyDocument=policy(then))["Policy"]["Arn"]
        users.attach_user_policy(UserName="m" + name, PolicyArn=arns[name])
    put("pardoned", "s3:List*", "Deny")
    full, reading = (f"arn:aws:iam::aws:policy/AmazonS3{kind}Access" for kind in ("Full", "ReadOnly"))
    listing = users.create_policy(PolicyName="listing", PolicyDocument=policy("s3:ListBucket"))["Policy"]["Arn"]
    swaps = {"raised": (reading, full), "lowered": (full, reading), "lifted": (listing, full)}
    for name, (then, _) in swaps.items():
        add_user(s, "/" + name, granted=False)
        users.attach_user_policy(UserName=name, PolicyArn=then)
    s.cli("user", "policy", "/promoted", "--attach", "writeonly")
    s.cli("user", "policy", "account", "--policy", "writeonly")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))

    for name, (_, now) in edits.items():
        put("i" + name, now)
        users.create_policy_version(PolicyArn=arns[name], PolicyDocument=policy(now), SetAsDefault=True)
    for name, (then, now) in swaps.items():
        users.detach_user_policy(UserName=name, PolicyArn=then)
        users.attach_user_policy(UserName=name, PolicyArn=now)
    users.delete_user_policy(UserName="pardoned", PolicyName="p")
    for name, then, now in ("/promoted", "writeonly", "readwrite"), ("/demoted", "readwrite", "writeonly"):
        s.cli("user", "policy", name, "--detach", then)
        s.cli("user", "policy", name, "--attach", now)
    s.cli("user", "policy", "account", "--policy", "readwrite")
    restore(s, tmp_path / "backup")
    assert {name: answer(s, keys_of(name)) for name in names} == dict.fromkeys(names, DENIED)
    assert answer(s, keys_of("account"), "PUT", "own") == DENIED
    for name in swaps:
        assert (answer(s, keys_of(name)), answer(s, keys_of(name), "PUT", "bkt/new")) == ("OK", DENIED), name


def test_a_revoked_device_stays_revoked(tmp_path):
    with tls_server() as s:
        s.client().create_bucket(Bucket="bkt")
        for name in ("kept", "removed", "stolen"):
            Device(s, name, "bkt").close()
        s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"), "--ca", s.tls_ca)
        edge(s, "revoke", "stolen")
        edge(s, "rm", "removed")
        for _ in range(2):
            restore(s, tmp_path / "backup", "--ca", s.tls_ca)
            devices = json.loads(edge(s, "ls", "--json"))["devices"]
            assert [device["state"] for device in devices] == ["enrolled", "revoked", "revoked"]


def test_buckets_objects_providers_and_tokens_keep_what_both_states_allow(make_server, tmp_path):
    def statement(effect, *names):
        return {"Effect": effect, "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bkt",
                "Principal": {"AWS": [arns[name] for name in names]}}

    def put_policy(*statements):
        s3.put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": statements}))

    def dry_run(*options):
        return run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "backup"),
                          "--dry-run", *options).stdout

    s = make_server("--partitions", "2", "--cluster", f"127.0.0.1:{free_port()}",
                    env={"GODWIT_ACCESS_KEY_ID": "TESTKEY", "GODWIT_SECRET_ACCESS_KEY": "test-secret"})
    issuers = {name: Issuer(algorithm="ES256") for name in ("corp", "former")}
    s3, users = s.client(), iam(s)
    expected = {"stays": "OK", "dropped": DENIED, "added": DENIED, "barred": DENIED, "pardoned": DENIED}
    for name in expected:
        add_user(s, "/" + name, granted=name in ("barred", "pardoned"))
    arns = {name: users.get_user(UserName=name)["User"]["Arn"] for name in expected}
    for bucket in ("bkt", "web"):
        s3.create_bucket(Bucket=bucket, ObjectOwnership="ObjectWriter")
    put_policy(statement("Allow", "stays", "dropped"), statement("Deny", "pardoned"))
    s.cli("bucket", "set", "web", "--public-read", "on")
    s3.put_bucket_acl(Bucket="web", ACL="public-read-write")
    s3.put_public_access_block(Bucket="bkt", PublicAccessBlockConfiguration={"BlockPublicPolicy": True})
    acls = {"closed": ("public-read", "private"), "opened": ("private", "public-read"), "open": ("public-read",) * 2}
    objects = [{"Bucket": bucket, "Key": key} for bucket in ("bkt", "web") for key in acls]
    for one in objects:
        s3.put_object(**one, ACL=acls[one["Key"]][0], Metadata={"a": "b"})
    for name, issuer in issuers.items():
        s.cli("provider", "add", name, "--oidc", issuer.url, "--client-id", "godwit", *PATIENT)
    s.cli("provider", "map", "corp", "--claim", "groups=staff", "--attach", "readonly,writeonly")
    s.cli("token", "add")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))

    put_policy(statement("Allow", "stays", "added"), statement("Deny", "barred"))
    s3.delete_bucket_policy(Bucket="web")
    s3.put_bucket_acl(Bucket="web", ACL="public-read")
    for one in objects:
        s3.put_object_acl(**one, ACL=acls[one["Key"]][1])
    s3.put_public_access_block(Bucket="bkt", PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    s.cli("provider", "rm", "former")
    s.cli("provider", "map", "corp", "--claim", "groups=staff", "--attach", "readonly,readwrite")
    s.cli("token", "rm", json.loads(s.cli("token", "ls", "--json").stdout)["tokens"][0]["id"])
    for issuer in issuers.values():
        issuer.stop()
    s.stop()
    said = dry_run()
    assert "later restrictions: 2 (bkt, web)" in said and "used or revoked: 1" in said and "work again" not in said, said
    said = dry_run("--revive-users")
    assert "later restrictions" not in said and "tokens that work again: 1" in said, said

    s.start()
    restore(s, tmp_path / "backup")
    s3 = s.client()
    assert {name: answer(s, keys_of(name)) for name in expected} == expected
    assert json.loads(s.cli("bucket", "show", "web", "--json").stdout)["public_read"] == "off"
    assert {grant["Permission"] for grant in s3.get_bucket_acl(Bucket="web")["Grants"]} == {"FULL_CONTROL", "READ"}
    block = s3.get_public_access_block(Bucket="bkt")["PublicAccessBlockConfiguration"]
    assert {flag for flag in block if block[flag]} == {"BlockPublicAcls", "BlockPublicPolicy"}
    for one in objects:
        assert len(s3.get_object_acl(**one)["Grants"]) == 1 + (one["Key"] == "open"), one
        assert s3.get_object(**one)["Metadata"] == {"a": "b"}
    providers = s.cli("provider", "ls", "--json").stdout.decode()
    assert [word for word in ("corp", "former", "readonly", "writeonly", "readwrite") if word in providers] == [
        "corp", "readonly", "writeonly"]

    s3.put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": {
        "Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::bkt"}}))
    restore(s, tmp_path / "backup")
    assert answer(s, keys_of("stays")) == DENIED
    s.client().delete_bucket_policy(Bucket="bkt")  # no Deny locks the owner out


def test_the_rules_of_a_provider_keep_the_denies_of_both_states_and_the_grants_that_they_share(
        make_server, tmp_path, request):
    def add_policy(name, **actions):
        statements = [{"Effect": effect, "Action": [f"s3:{action}Object" for action in which.split()], "Resource": "*"}
                      for effect, which in actions.items()]
        return iam(s).create_policy(PolicyName=name, PolicyDocument=json.dumps(
            {"Version": "2012-10-17", "Statement": statements}))["Policy"]["Arn"]

    def attach(state):
        for group, policies in rules.items():
            if policies[state]:
                s.cli("provider", "map", "corp", "--claim", f"groups={group}", "--attach", policies[state])
            elif state:
                s.cli("provider", "unmap", "corp", "--claim", f"groups={group}")

    def may(group):
        """Whoever is in a group that has only one rule gets a grant from another."""
        groups = [group] if all(rules[group][:2]) else [group, "staff"]
        return Session(s.raw(), by_token(s.raw(), issuer.token(sub=group, groups=groups))).may()

    rules = {"staff": ("readwrite", "readwrite", "get put"),
             "lowered": ("readwrite", "readonly", "get"),
             "raised": ("readonly", "readwrite", "get"),
             "confined": ("readwrite", "readwrite,new-no-put", "get"),
             "exchanged": ("readwrite,no-put", "readwrite,new-no-put", "get"),
             "pardoned": ("readwrite,no-put", "readwrite", "get"),
             "overlapping": ("get-put", "new-get-delete", "get"),
             "replaced": ("former", "new-get-delete", "get"),
             "unmapped": ("no-put", "", "get"),
             "mapped": ("", "new-no-put", "get"),
             "mixed": ("", "new-mixed", "get")}
    s, issuer = with_photos(make_server()), Issuer(algorithm="ES256")
    request.addfinalizer(issuer.stop)
    s.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", *PATIENT)
    add_policy("no-put", Deny="Put")
    add_policy("get-put", Allow="Get Put")
    former = add_policy("former", Allow="Get")
    attach(0)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    add_policy("new-no-put", Deny="Put Delete")
    add_policy("new-get-delete", Allow="Get Delete")
    add_policy("new-mixed", Allow="Delete", Deny="Put")
    attach(1)
    iam(s).delete_policy(PolicyArn=former)
    for _ in range(2):
        said = restore(s, tmp_path / "backup").stdout
        assert {group: may(group) for group in rules} == {group: rule[-1] for group, rule in rules.items()}
        assert "later restrictions: 1 (corp)" in said and "/provider:" not in said, said
    assert "new-mixed" not in [policy["PolicyName"] for policy in iam(s).list_policies(Scope="Local")["Policies"]]


def test_a_grantee_whom_the_backup_admits_as_one_of_all_keeps_access(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="bkt", ObjectOwnership="ObjectWriter")
    s.cli("account", "add", "guest", "--access-key", "GUESTKEY", "--secret-key", "guest-secret")
    guest = S3(s.raw().host, s.raw().port, "GUESTKEY", "guest-secret").request("GET", path="/").xml.findtext(".//ID")
    for acl in "public-read", "authenticated-read":
        s3.put_object(Bucket="bkt", Key=acl, ACL=acl)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    for acl in "public-read", "authenticated-read":
        s3.put_object_acl(Bucket="bkt", Key=acl, GrantFullControl="id=" + guest)
    restore(s, tmp_path / "backup")
    for acl in "public-read", "authenticated-read":
        grants = s.client().get_object_acl(Bucket="bkt", Key=acl)["Grants"]
        assert [(grant["Grantee"].get("ID"), grant["Permission"]) for grant in grants[1:]] == [(guest, "READ")]


def test_a_public_acl_that_is_ignored_keeps_no_grantee_of_the_backup(make_server, tmp_path):
    s = make_server()
    s3 = s.client()
    s.cli("account", "add", "guest", "--access-key", "GUESTKEY", "--secret-key", "guest-secret")
    guest = S3(s.raw().host, s.raw().port, "GUESTKEY", "guest-secret")
    grantee = "id=" + guest.request("GET", path="/").xml.findtext(".//ID")
    for bucket in "blocked", "open":
        s3.create_bucket(Bucket=bucket, ObjectOwnership="ObjectWriter")
        s3.put_object(Bucket=bucket, Key="k", GrantRead=grantee)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    for bucket in "blocked", "open":
        s3.put_object_acl(Bucket=bucket, Key="k", ACL="public-read")
    s3.put_public_access_block(Bucket="blocked", PublicAccessBlockConfiguration={"IgnorePublicAcls": True})
    restore(s, tmp_path / "backup")
    guest = S3(s.raw().host, s.raw().port, "GUESTKEY", "guest-secret")
    assert [guest.request("GET", path=f"/{bucket}/k").status for bucket in ("blocked", "open")] == [403, 200]


def test_an_account_that_a_restricted_public_policy_shuts_out_stays_out(make_server, tmp_path):
    def allow(bucket, *principals):
        s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": who, "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
            for who in principals]}))

    def restrict(bucket):
        s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})

    def answers():
        client = S3(s.raw().host, s.raw().port, "GUESTKEY", "guest-secret")
        return [client.request("GET", path=f"/{bucket}/k").status for bucket in buckets]

    s = make_server()
    s3 = s.client()
    s.cli("account", "add", "guest", "--access-key", "GUESTKEY", "--secret-key", "guest-secret")
    own = S3(s.raw().host, s.raw().port, "GUESTKEY", "guest-secret").request("GET", path="/")
    guest = {"CanonicalUser": own.xml.findtext(".//ID")}
    buckets = "shut-later", "shut-before", "never-shut"
    for bucket, principal in zip(buckets, (guest, "*", "*")):
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="k")
        allow(bucket, principal)
    restrict("shut-before")
    assert answers() == [200, 403, 200]
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    allow("shut-later", guest, "*")
    allow("shut-before", guest)
    allow("never-shut", guest)
    restrict("shut-later")
    restrict("never-shut")
    assert answers() == [403, 200, 200]
    restore(s, tmp_path / "backup")
    assert answers() == [403, 403, 200]


def test_a_user_who_was_put_into_a_disabled_group_stays_shut_out(make_server, tmp_path):
    s = make_server("--minio-admin")
    s.client().create_bucket(Bucket="bkt")
    add_user(s, "/ann")
    root = Admin(s, *s.credentials)
    root("PUT", "update-group-members", {"group": "suspended", "members": []})
    root("PUT", "set-group-status", group="suspended", status="disabled")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    assert answer(s, keys_of("/ann")) == "OK"
    root("PUT", "update-group-members", {"group": "suspended", "members": ["ann"]})
    restore(s, tmp_path / "backup")
    assert answer(s, keys_of("/ann")) == DENIED


def test_sessions_that_were_ended_stay_ended(make_server, tmp_path, request):
    s, issuer = with_photos(make_server()), Issuer(algorithm="ES256")
    request.addfinalizer(issuer.stop)
    raw = s.raw()
    s.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", *PATIENT)
    s.cli("provider", "map", "corp", "--claim", "groups=staff", "--attach", "readonly")
    sessions = [Session(raw, by_token(raw, issuer.token(sub=who, groups=["staff"])))
                for who in ("stays", "earlier", "later", "quits")]
    s.cli("provider", "sign-out", "corp", "--user", "earlier")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.cli("provider", "sign-out", "corp", "--user", "later")
    assert signed_sts(raw, sessions[-1].keys, "EndSession").status == 200
    for _ in range(2):
        restore(s, tmp_path / "backup")
        assert [one.request("GET", "/photos/x").status == 200 for one in sessions] == [True, False, False, False]


def test_a_minimum_that_was_raised_stays_raised(make_server, tmp_path):
    def demand(bucket, **retention):
        (tmp_path / "policy").write_text(json.dumps(
            {"version": 1, "bucket": bucket, "rules": [{"name": "records", "retention": retention}]}))
        s.cli("policy", "apply", str(tmp_path / "policy"))

    def retention(bucket):
        return s.client().get_object_retention(Bucket=bucket, Key="old")["Retention"]

    s, modes = make_server(), ("compliance", "governance")
    for mode in modes:
        s.client().create_bucket(Bucket=mode)
        demand(mode, minimum="1y", maximum="2y", mode=mode)
        s.client().put_object(Bucket=mode, Key="old")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    for mode in modes:
        demand(mode, minimum="7y", mode="compliance")
    raised = [retention(mode) for mode in modes]
    for _ in range(2):
        restore(s, tmp_path / "backup")
        assert [retention(mode) for mode in modes] == raised
    demand("compliance", minimum="7y", mode="compliance")


def test_what_is_withdrawn_in_an_older_state_stays_withdrawn_in_a_newer_one(make_server, tmp_path):
    def set_public(value, *names):
        for name in names:
            s.cli("bucket", "set", name, "--public-read", value)

    s = make_server()
    names = ["closed", "early", "opened"]
    for name in names:
        s.client().create_bucket(Bucket=name)
        s.client().put_object(Bucket=name, Key="k")
    set_public("on", "closed", "early")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    set_public("on", "opened")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    restore(s, tmp_path / "older")
    set_public("off", "closed")
    # The older state lacks the grant of "opened" too, but nobody has withdrawn that.
    for _ in range(2):
        restore(s, tmp_path / "newer")
        assert [s.raw().request("GET", name, "k", sign=False).status for name in names] == [403, 200, 200]


@pytest.mark.parametrize("keys", ["plain", "hashed"])
def test_acls_and_tokens_that_are_withdrawn_in_an_older_state_stay_withdrawn(make_server, tmp_path, keys):
    def set_acl(key, acl):
        for bucket in buckets:
            s.client().put_object_acl(Bucket=bucket, Key=key, ACL=acl)

    def tokens():
        return {one["note"]: one["id"] for one in json.loads(s.cli("token", "ls", "--json").stdout)["tokens"] if one["uses"]}

    s = make_server("--partitions", "2", "--cluster", f"127.0.0.1:{free_port()}",
                    env={"GODWIT_ACCESS_KEY_ID": "TESTKEY", "GODWIT_SECRET_ACCESS_KEY": "test-secret"})
    s.cli("audit", "level", "--keys", keys)
    buckets, expected = ("bkt", "web"), {"closed": 403, "early": 200, "opened": 200}
    for bucket in buckets:
        s.client().create_bucket(Bucket=bucket, ObjectOwnership="ObjectWriter")
        for key in expected:
            s.client().put_object(Bucket=bucket, Key=key, ACL="private" if key == "opened" else "public-read")
    for note in "kept", "revoked":
        s.cli("token", "add", "--note", note)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    set_acl("opened", "public-read")
    s.cli("user", "add", "later")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    restore(s, tmp_path / "older")
    set_acl("closed", "private")
    s.cli("token", "rm", tokens()["revoked"])
    if keys == "hashed":  # the audit log loses the changes themselves
        restore(s, tmp_path / "older")
    restore(s, tmp_path / "newer")
    for bucket in buckets:
        assert {key: s.raw().request("GET", bucket, key, sign=False).status for key in expected} == expected
    assert list(tokens()) == ["kept"]
    assert b"intact" in s.cli("audit", "verify").stdout


def test_people_who_are_shut_out_in_an_older_state_stay_out(make_server, tmp_path, request):
    def sign_in(who, group="staff"):
        return Session(s.raw(), by_token(s.raw(), issuer.token(sub=who, groups=[group])))

    s, issuer = with_photos(make_server()), Issuer(algorithm="ES256")
    request.addfinalizer(issuer.stop)
    s.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", *PATIENT)
    for group in "staff", "guests":
        s.cli("provider", "map", "corp", "--claim", f"groups={group}", "--attach", "readonly")
    sessions = [sign_in("stays"), sign_in("leaves"), sign_in("quits"), sign_in("guest", "guests")]
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    s.cli("user", "add", "later")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    restore(s, tmp_path / "older")
    s.cli("provider", "sign-out", "corp", "--user", "leaves")
    assert signed_sts(s.raw(), sessions[2].keys, "EndSession").status == 200
    s.cli("provider", "unmap", "corp", "--claim", "groups=guests")
    restore(s, tmp_path / "newer")
    assert [one.request("GET", "/photos/x").status == 200 for one in sessions] == [True, False, False, False]


def test_devices_and_codes_that_end_in_an_older_state_stay_ended(tmp_path):
    def back_up(name):
        s.cli("catalogue", "backup", "--output", str(tmp_path / name), "--ca", s.tls_ca)

    with tls_server() as s:
        s.client().create_bucket(Bucket="bkt")
        for name in "kept", "removed", "replaced":
            Device(s, name, "bkt").close()
        enrolment_code(s, "waiting", "bkt")
        back_up("older")
        Device(s, "later", "bkt").close()
        back_up("newer")
        restore(s, tmp_path / "older", "--ca", s.tls_ca)
        for name in "removed", "waiting":
            edge(s, "rm", name)
        Device(s, "replaced", "bkt").close()
        said = restore(s, tmp_path / "newer", "--ca", s.tls_ca).stdout
        devices = json.loads(edge(s, "ls", "--json"))["devices"]
        assert [one["name"] for one in devices if one["state"] == "enrolled"] == ["kept", "later"]
        assert "used or cancelled: 1 (waiting)" in said, said


def test_an_older_state_hides_no_restriction_of_users_that_it_lacks(make_server, tmp_path):
    s = make_server()
    users = iam(s)
    s.client().create_bucket(Bucket="bkt")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    expected = {"/confined": DENIED, "/renamed": "OK"}
    for name in expected:
        add_user(s, name)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    users.create_group(GroupName="outside")
    users.put_group_policy(GroupName="outside", PolicyName="p", PolicyDocument=DENY)
    users.add_user_to_group(GroupName="outside", UserName="confined")
    users.update_user(UserName="renamed", NewUserName="other")
    s.stop()
    for backup in "older", "newer":
        result = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / backup), "--force")
        assert result.returncode == 0, result
    s.start()
    assert {name: answer(s, keys_of(name)) for name in expected} == expected


def test_a_mistaken_revival_of_a_newer_state_can_be_taken_back(make_server, tmp_path):
    s = make_server()
    s.client().create_bucket(Bucket="bkt", ObjectOwnership="ObjectWriter")
    s.client().put_object(Bucket="bkt", Key="k", ACL="public-read")
    add_user(s, "removed")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    add_user(s, "later")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    restore(s, tmp_path / "older")
    s.cli("user", "rm", "removed")
    s.client().put_object_acl(Bucket="bkt", Key="k", ACL="private")
    s.stop()
    for how in ["--revive-users"], []:
        result = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "newer"), "--force", *how)
        assert result.returncode == 0, result
    s.start()
    assert [answer(s, keys_of(name)) for name in ("removed", "later")] == [GONE, "OK"]
    assert s.raw().request("GET", "bkt", "k", sign=False).status == 403


def test_a_restore_that_was_undone_shortens_no_later_sign_out(make_server, tmp_path, request):
    def restore_only():
        result = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "backup"), "--force")
        assert result.returncode == 0, result

    s, issuer = with_photos(make_server()), Issuer(algorithm="ES256")
    request.addfinalizer(issuer.stop)
    s.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", *PATIENT)
    s.cli("provider", "map", "corp", "--claim", "groups=staff", "--attach", "readonly")
    sessions = [Session(s.raw(), by_token(s.raw(), issuer.token(sub="ada", groups=["staff"]))) for _ in range(3)]
    assert signed_sts(s.raw(), sessions[0].keys, "EndSession").status == 200
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.stop()
    restore_only()
    [original] = asides(s.data)
    os.rename(s.data + "/meta", s.data + "/meta.undone")
    os.rename(original, s.data + "/meta")
    s.start()
    assert signed_sts(s.raw(), sessions[1].keys, "EndSession").status == 200
    s.stop()
    restore_only()
    s.start()
    assert [one.request("GET", "/photos/x").status == 200 for one in sessions] == [False, False, True]


def test_a_disk_that_is_full_at_any_step_costs_no_lock_and_no_revocation(make_server, tmp_path):
    def restore_with_full(folder, use):
        result = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "backup"), "--force",
                            env={"LD_PRELOAD": preload(library), "FULL_FILE": f"{folder}/catalogue.db-wal",
                                 "FULL_USE": str(use)})
        was_full = "a write has failed" in result.stderr
        assert result.returncode == int(was_full), result
        assert not was_full or ("too full" in result.stderr and not asides(s.data)), result
        return was_full

    library = build_library(tmp_path, "full_file")
    s = make_server("--partitions", "1")
    users, s3 = iam(s), s.client()
    s3.create_bucket(Bucket="bkt", ObjectLockEnabledForBucket=True)
    expected = {"/keyless": GONE, "/barred": DENIED, "/renamed": "OK"}
    for name in expected:
        add_user(s, name)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s3.put_object(Bucket="bkt", Key="held", ObjectLockLegalHoldStatus="ON")
    s.cli("key", "rm", "KEYLESS")
    users.update_user(UserName="renamed", NewUserName="other")
    s3.put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": {
        "Effect": "Deny", "Principal": {"AWS": users.get_user(UserName="barred")["User"]["Arn"]},
        "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bkt"}}))
    s.stop()

    # Only the mirror knows the later changes, and it needs space too.
    shutil.rmtree(s.data + "/meta")
    assert restore_with_full("meta.newest", 1)
    use = 1
    while restore_with_full("meta.new", use):
        use += 1
    assert use > 4  # locks, revocations, bucket policies, and the new era
    s.start()
    assert {name: answer(s, keys_of(name)) for name in expected} == expected
    assert s.raw().get("bkt", "held").status == 200
