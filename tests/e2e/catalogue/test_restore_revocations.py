"""Goal: a restore leaves access as it is, or admits only root if it cannot know how that is.

Method: one user, bucket or device for each way in which access can change after the backup.
"""
import contextlib
import json
import os
import shutil

import pytest

from rig.access.issuer import Issuer
from rig.access.revoking import DENIED, GONE, add_user, answer, iam, keys_of
from rig.access.signin import PATIENT, Session, by_token, signed_sts, with_photos
from rig.edge import edge_agent
from rig.edge.edge_device import AGE, Device, edge, enrolment_code, tls_server
from rig.remotes.link_ends import restore
from rig.server import run_godwit
from rig.storage.hung_disk import build_library
from rig.storage.mirrored import Mirrored
from rig.storage.mistakes import asides, let_jobs_run, undo_restore
from rig.util import eventually, preload

DENY = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]})
HELD = "ServiceUnavailable"


def back_up(server, path, *options):
    server.cli("catalogue", "backup", "--output", str(path), *options)
    return path


def restore_only(server, path, *how):
    """Leaves the server stopped, and the restore unaccepted."""
    server.stop()
    result = run_godwit("catalogue", "restore", "--data", server.data, "--from", str(path), "--force", *how)
    assert result.returncode == 0, result
    return result.stdout


def lose_catalogue(server):
    server.stop()
    shutil.rmtree(server.data + "/meta")
    for folder, folders, _ in os.walk(server.data):
        if "catalogue" in folders:
            shutil.rmtree(folder + "/catalogue")


def anonymous(server, bucket, key):
    return server.raw().request("GET", bucket, key, sign=False).status


def test_users_and_keys_stay_as_they_are(make_server, tmp_path):
    s = make_server()
    users = iam(s)
    s.client().create_bucket(Bucket="bkt")
    expected = {"removed": GONE, "owner": GONE, "/keyless": GONE, "/inactive": GONE, "cleared": DENIED,
                "/detached": DENIED, "/denied": DENIED, "/confined": DENIED, "member": DENIED,
                "/promoted": "OK", "rekeyed": "SignatureDoesNotMatch", "/renamed": "OK", "same": "OK"}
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

    add_user(s, "/new")
    expected |= {"/brief": GONE, "/new": "OK"}
    for backup in ("first", "second"):
        restore(s, tmp_path / backup)
        assert {name: answer(s, keys_of(name)) for name in expected} == expected, backup
        assert answer(s, ("REKEYED", "another-secret")) == "OK"
        assert b"owner" in s.cli("user", "ls").stdout

    # A mistaken removal can be undone on request, and the next restore does not repeat it.
    for how in ["--revive-users"], []:
        restore(s, tmp_path / "second", how=how)
        assert [name for name in expected if answer(s, keys_of(name)) != "OK"] == ["/promoted", "/new"], how


def test_only_root_is_admitted_while_nothing_proves_the_access(make_server, tmp_path):
    def answers():
        return [answer(s, keys) for keys in (s.credentials, keys_of("/ann"), keys_of("second"))], anonymous(s, "bkt", "k")

    s = make_server()
    s.client().create_bucket(Bucket="bkt")
    s.client().put_object(Bucket="bkt", Key="k")
    s.cli("bucket", "set", "bkt", "--public-read", "on")
    add_user(s, "/ann")
    s.cli("key", "add", "root", "--access-key", "SECOND", "--secret-key", "secret-of-second")
    backup = back_up(s, tmp_path / "backup")
    lose_catalogue(s)
    assert "only root is admitted" in restore_only(s, backup)
    s.start()
    assert answers() == (["OK", HELD, HELD], 503)
    assert by_token(s.raw(), "any-token").status == 503

    # Neither another restore nor the mirror makes that access a proven one.
    s.cli("key", "rm", "SECOND")
    assert "only root is admitted" in restore_only(s, backup)
    s.start().stop()
    assert run_godwit("catalogue", "restore", "--data", s.data, "--from-drives", "--force").returncode == 0
    s.start()
    assert answers() == (["OK", HELD, GONE], 503)
    s.cli("catalogue", "resume", "--yes")
    assert answers() == (["OK", "OK", GONE], 200)
    assert "only root" not in restore_only(s, backup)
    s.start()
    assert answers() == (["OK", "OK", GONE], 200)


def test_only_root_is_admitted_to_a_catalogue_or_mirror_that_is_older_than_the_drives(tmp_path):
    def begin_with(*command):
        shutil.rmtree(s.data + "/meta")
        if "restore" not in command:
            shutil.copytree(tmp_path / "older", s.data + "/meta")
        assert not command or run_godwit("catalogue", *command, "--data", s.data).returncode == 0
        answers = anonymous(s.start(), "bkt", "k"), answer(s, s.credentials)
        s.stop()
        return answers

    with contextlib.closing(Mirrored(tmp_path)) as s:
        s.client().create_bucket(Bucket="bkt")
        s.client().put_object(Bucket="bkt", Key="k")
        s.cli("bucket", "set", "bkt", "--public-read", "on")
        backup = back_up(s, tmp_path / "backup")
        s.stop()
        shutil.copytree(s.data + "/meta", tmp_path / "older")
        for drive in s.drives:
            os.rename(drive + "/catalogue", drive + "/mirror")
            open(drive + "/catalogue", "w").close()
        s.start().cli("bucket", "set", "bkt", "--public-read", "off")
        eventually(lambda: b"catalogue-mirror" in s.cli("status", check=False).stdout)
        s.client().put_object(Bucket="bkt", Key="later", Body=bytes(300_000))
        s.stop()
        for drive in s.drives:
            os.remove(drive + "/catalogue")
            os.rename(drive + "/mirror", drive + "/catalogue")
        folders = s.data, *s.drives
        for folder in folders:
            shutil.copytree(folder, folder + ".saved")
        for command in (), ("recover", "--yes"), ("restore", "--from-drives"), ("restore", "--from", str(backup)):
            assert begin_with(*command) == (503, "OK"), command
            for folder in folders:
                shutil.rmtree(folder)
                shutil.copytree(folder + ".saved", folder)


def test_a_revival_that_was_not_accepted_does_not_outlast_the_next_restore(make_server, tmp_path):
    def answers():
        return [answer(s, keys_of(name)) for name in ("removed", "same")]

    s = make_server()
    s.client().create_bucket(Bucket="bkt")
    for name in "removed", "same":
        add_user(s, name)
    backup = back_up(s, tmp_path / "backup")
    s.cli("user", "rm", "removed")
    said = restore_only(s, backup, "--revive-users")
    assert "Access goes back" in said and "only the backup has: 1 (removed)" in said, said
    s.start()
    assert answers() == ["OK", "OK"]
    restore_only(s, backup)
    s.start().cli("catalogue", "resume", "--yes")
    assert answers() == [GONE, "OK"]

    # Once it is accepted, the catalogues that are still set aside do not count.
    restore_only(s, backup, "--revive-users")
    s.start().cli("catalogue", "resume", "--yes")
    restore_only(s, backup)
    s.start()
    assert answers() == ["OK", "OK"]


def test_a_restore_that_was_undone_hides_no_later_withdrawal(make_server, tmp_path):
    s = make_server()
    users, s3 = iam(s), s.client()
    s3.create_bucket(Bucket="bkt")
    expected = {"/barred": DENIED, "/confined": DENIED, "/renamed": "OK", "same": "OK"}
    for name in expected:
        add_user(s, name)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    restore_only(s, tmp_path / "backup")
    [original] = asides(s.data)
    restore_only(s, tmp_path / "backup")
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
    restore_only(s, tmp_path / "backup")
    s.start()
    assert {name: answer(s, keys_of(name)) for name in expected} == expected


@pytest.mark.parametrize("restores_again", [False, True])
def test_only_root_is_admitted_after_an_undo_that_loses_changes(make_server, tmp_path, restores_again):
    def undo():
        s.stop()
        undo_restore(s.data)
        s.start()

    s = make_server()
    s.client().create_bucket(Bucket="bkt")
    for name in "/ann", "/intruder":
        add_user(s, name)
    backup = back_up(s, tmp_path / "backup")
    restore_only(s, backup)
    let_jobs_run(s.start())
    undo()
    assert answer(s, keys_of("/ann")) == "OK"

    restore_only(s, backup)
    s.start().cli("key", "rm", "INTRUDER")
    undo()
    if restores_again:
        restore_only(s, backup)
        s.start()
    assert answer(s, keys_of("/intruder")) == HELD
    s.cli("key", "rm", "INTRUDER")
    s.cli("catalogue", "resume", "--yes")
    assert [answer(s, keys_of(name)) for name in ("/ann", "/intruder")] == ["OK", GONE]


@pytest.mark.parametrize("partitions", ["1", "2"])
def test_buckets_and_versions_keep_their_access_or_come_back_private(make_server, tmp_path, partitions):
    def set_rules(maximum, *users):
        (tmp_path / "rules").write_text(json.dumps({"version": 1, "bucket": "ruled", "rules": [{
            "name": "all", "retention": {"maximum": maximum}, "privacy": {"sealing": "cluster", "may_open": users}}]}))
        s.cli("policy", "apply", str(tmp_path / "rules"))

    s = make_server("--partitions", partitions)
    s3 = s.client()
    for name in "/ann", "/eve":
        add_user(s, name)
    buckets = {"closed": 403, "opened": 200, "deleted": 403, "remade": 403}
    for name in *buckets, "bkt", "ruled":
        s3.create_bucket(Bucket=name, ObjectOwnership="ObjectWriter")
    for name in buckets:
        s3.put_object(Bucket=name, Key="k")
    s3.put_bucket_policy(Bucket="deleted", Policy=json.dumps({"Statement": [
        {"Effect": effect, "Principal": who, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::deleted/*"}
        for effect, who in (("Allow", "*"), ("Deny", {"AWS": iam(s).get_user(UserName="eve")["User"]["Arn"]}))]}))
    s.cli("bucket", "set", "closed", "--public-read", "on")
    keys = {"closed": 403, "opened": 200, "open": 200, "deleted": 403, "replaced": 403}
    for key in keys:
        s3.put_object(Bucket="bkt", Key=key, Metadata={"a": "b"}, **({} if key == "opened" else {"ACL": "public-read"}))
    set_rules("9y", "root", "/eve")
    s3.put_object(Bucket="ruled", Key="k")
    backup = back_up(s, tmp_path / "backup")

    for name in "deleted", "remade":
        s3.delete_object(Bucket=name, Key="k")
        s3.delete_bucket(Bucket=name)
    s3.create_bucket(Bucket="remade")
    for name, value in ("closed", "off"), ("opened", "on"), ("remade", "on"):
        s.cli("bucket", "set", name, "--public-read", value)
    s3.put_object_acl(Bucket="bkt", Key="closed", ACL="private")
    s3.put_object_acl(Bucket="bkt", Key="opened", ACL="public-read")
    s3.delete_object(Bucket="bkt", Key="deleted")
    s3.put_object(Bucket="bkt", Key="replaced", ACL="public-read")
    set_rules("1y", "root", "/ann")
    said = restore(s, backup).stdout
    for line in ("opened policy", "Buckets that come back private: 2 (deleted, remade)", "privacy settings: 1 (ruled)",
                 "later ACL: 2 (", "Versions that come back private: 2\n"):
        assert line in said, said
    assert {name: anonymous(s, name, "k") for name in buckets} == buckets
    assert {key: anonymous(s, "bkt", key) for key in keys} == keys
    assert all(s.client().get_object(Bucket="bkt", Key=key)["Metadata"] == {"a": "b"} for key in keys)
    for place in "ruled/k", "deleted/k":
        assert [answer(s, keys_of(name), bucket=place) for name in ("/ann", "/eve")] == ["OK", DENIED], place
    assert b'"9y"' in s.cli("policy", "show", "ruled").stdout


def test_an_account_inherits_no_bucket_of_its_namesake(make_server, tmp_path):
    s = make_server()
    add_user(s, "firm", granted=False)
    s.client(*keys_of("firm")).create_bucket(Bucket="bkt")
    backup = back_up(s, tmp_path / "backup")
    s.client().delete_bucket(Bucket="bkt")
    s.cli("user", "rm", "firm")
    add_user(s, "firm", granted=False)
    assert "because their owner has changed: 1 (bkt)" in restore(s, backup).stdout
    assert answer(s, keys_of("firm")) == DENIED


def test_a_second_restore_to_a_later_state_finds_the_access_of_what_the_first_has_lost(make_server, tmp_path):
    def add_public(name):
        s.client().create_bucket(Bucket=name)
        s.client().put_object(Bucket=name, Key="k")
        s.cli("bucket", "set", name, "--public-read", "on")
        s.client().put_object(Bucket="bkt", Key=name, ACL="public-read")

    s = make_server()
    s.client().create_bucket(Bucket="bkt", ObjectOwnership="ObjectWriter")
    add_public("early")
    older = back_up(s, tmp_path / "older")
    add_public("late")
    add_user(s, "/ann")
    newer = back_up(s, tmp_path / "newer")
    restore_only(s, older)
    s.start().cli("key", "rm", "ANN")
    s.client().delete_object(Bucket="bkt", Key="early")
    s.cli("bucket", "set", "early", "--public-read", "off")
    restore_only(s, newer)
    s.start().cli("catalogue", "resume", "--yes")
    assert [(anonymous(s, name, "k"), anonymous(s, "bkt", name)) for name in ("early", "late")] == [(403, 403), (200, 200)]
    assert answer(s, keys_of("/ann")) == GONE


def test_devices_and_codes_stay_as_they_are(tmp_path):
    def states():
        return {one["name"]: (one["state"], one.get("recipients")) for one in json.loads(edge(s, "ls", "--json"))["devices"]}

    def asks(device):
        device.disconnect()
        return device.ask("GET", "settings")

    with tls_server() as s:
        s.client().create_bucket(Bucket="bkt")
        devices = {name: Device(s, name, "bkt") for name in ("changed", "removed", "stolen")}
        enrolment_code(s, "waiting", "bkt")
        backup = back_up(s, tmp_path / "backup", "--ca", s.tls_ca)
        edge(s, "revoke", "stolen")
        for name in "removed", "waiting":
            edge(s, "rm", name)
        devices["changed"].close()
        devices |= {name: Device(s, name, "bkt", "--seal", "cluster") for name in ("changed", "later")}
        before = states(), {name: asks(device)[0] for name, device in devices.items()}
        assert before[1] == {"changed": 200, "removed": 403, "stolen": 403, "later": 200}
        said = restore(s, backup, "--ca", s.tls_ca).stdout
        assert "devices that have changed: 2 (changed, stolen)" in said, said
        assert (states(), {name: asks(device)[0] for name, device in devices.items()}) == before

        lose_catalogue(s)
        restore_only(s, backup)
        s.start()
        status, reply = asks(devices["stolen"])
        assert status == 503 and b"admits only root" in reply
        for device in devices.values():
            device.close()


def test_a_device_that_has_got_another_recipient_goes_on_delivering(tmp_path):
    def demand_recipient():
        (tmp_path / "rules").write_text(json.dumps({"version": 1, "bucket": "sensors", "rules": [{
            "name": "sealed", "privacy": {"sealing": "end-to-end", "recipients": [d.recipient]}}]}))
        s.cli("policy", "apply", str(tmp_path / "rules"), "--ca", s.tls_ca)

    with tls_server() as s:
        edge_agent.versioned_bucket(s)
        d = edge_agent.Device(tmp_path, s)
        try:
            demand_recipient()
            backup = back_up(s, tmp_path / "backup", "--ca", s.tls_ca)
            d.stop()
            d.recipient = AGE
            demand_recipient()
            assert edge_agent.enroll(d.data, d.url, d.code()).returncode == 0
            restore(s, backup, "--ca", s.tls_ca)
            d.start()
            d.give("k", b"reading")
            d.flush()
            assert d.versions() == {"k": 1}
        finally:
            d.kill()


def test_providers_and_sign_outs_stay_as_they_are(make_server, tmp_path, request):
    def sign_in(who, group="staff"):
        return Session(s.raw(), by_token(s.raw(), issuer.token(sub=who, groups=[group])))

    s, issuer = with_photos(make_server()), Issuer(algorithm="ES256")
    request.addfinalizer(issuer.stop)
    s.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", *PATIENT)
    for group in "staff", "guests":
        s.cli("provider", "map", "corp", "--claim", f"groups={group}", "--attach", "readonly")
    sessions = [sign_in("stays"), sign_in("leaves"), sign_in("quits"), sign_in("guest", "guests")]
    backup = back_up(s, tmp_path / "backup")
    s.cli("provider", "sign-out", "corp", "--user", "leaves")
    assert signed_sts(s.raw(), sessions[2].keys, "EndSession").status == 200
    s.cli("provider", "unmap", "corp", "--claim", "groups=guests")
    said = restore(s, backup).stdout
    assert "providers that have changed: 1 (corp)" in said and "/provider:" not in said, said
    assert [one.request("GET", "/photos/x").status == 200 for one in sessions] == [True, False, False, False]


def test_the_records_and_keys_of_people_stay_as_they_are(make_server, tmp_path, request):
    def sign_in(who, group="staff"):
        return Session(s.raw(), by_token(s.raw(), issuer.token(sub=who, groups=[group])))

    def key_of(who):
        made = json.loads(sign_in(who).request("POST", "/-/keys", query={"own": ""}, body=b"{}").body)
        return made["access_key"], made["secret_key"]

    def rights():
        return {who: [answer(s, key, method, "photos/x") == "OK" for method in ("GET", "PUT")] for who, key in keys.items()}

    s, issuer = with_photos(make_server()), Issuer(algorithm="ES256")
    request.addfinalizer(issuer.stop)
    s.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", "--keys", *PATIENT)
    for group, policy in ("staff", "readwrite"), ("guests", "readonly"):
        s.cli("provider", "map", "corp", "--claim", f"groups={group}", "--attach", policy)
    keys = {who: key_of(who) for who in ("stays", "demoted", "leaves", "keyless")}
    backup = back_up(s, tmp_path / "backup")
    sign_in("demoted", "guests")
    s.cli("provider", "sign-out", "corp", "--user", "leaves")
    s.cli("key", "rm", keys["keyless"][0])
    keys["new"] = key_of("new")
    restore(s, backup)
    assert rights() == {"stays": [True, True], "demoted": [True, False], "leaves": [False, False],
                        "keyless": [False, False], "new": [True, True]}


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
    assert use > 3  # locks, access, and the new era
    s.start()
    assert {name: answer(s, keys_of(name)) for name in expected} == expected
    assert s.raw().get("bkt", "held").status == 200
