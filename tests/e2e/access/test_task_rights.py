"""Goal: replication, notifications, access logs and inventories need the rights to do the
same directly, both when they are configured and when they act. A task that lacks a right
pauses, loses nothing, and is named by an alarm.

Method: two linked stores and a receiver of events. Rights are taken away and given back.
"""
import json
import time

import pytest

from rig.remotes.linked import Linked, keys_of, versioned
from rig.access.people import Caller, arn, document, made, policy_file, statement
from rig.access.users import code
from rig.events.receiver import Receiver
from rig.access.signin import PATIENT, by_token
from rig.s3.tasks import inventory, link, log, notify
from rig.setups import REGION
from rig.util import error_field, eventually

from rig.access.issuer import Issuer

CLOCK = "noon"  # for tests/run.py: a new inventory report is due at midnight


@pytest.fixture(scope="module")
def pair():
    with Linked("--log-interval", "200ms") as linked:
        linked.add_remote("open", "--users", "*")
        yield linked


@pytest.fixture
def hook():
    receiver = Receiver()
    yield receiver
    receiver.stop()


def all_of(*buckets):
    return statement("Allow", "s3:*", [arn(b + end) for b in buckets for end in ("", "/*")])


def allow(pair, name, *statements):
    pair.root.iam.put_user_policy(UserName=name, PolicyName="p",
                                  PolicyDocument=document(*statements))


def user(pair, name, *statements):
    pair.root.iam.create_user(UserName=name)
    allow(pair, name, *statements)
    key = pair.root.iam.create_access_key(UserName=name)["AccessKey"]
    return Caller(pair.here, key["AccessKeyId"], key["SecretAccessKey"])


def remove(pair, name, caller):
    pair.root.iam.delete_access_key(UserName=name, AccessKeyId=caller.keys[0])
    pair.root.iam.delete_user_policy(UserName=name, PolicyName="p")
    pair.root.iam.delete_user(UserName=name)


def buckets(pair, *names):
    versioned(pair.root, *names)
    versioned(pair.far, *names)


def put(caller, bucket, *keys, **more):
    for key in keys:
        caller.s3.put_object(Bucket=bucket, Key=key, Body=b"x", **more)


def add_target(pair, name, hook, *flags):
    return pair.here.cli("event", "target", "add", name, "--url",
                         f"http://127.0.0.1:{hook.port}/", *flags)


def add_loop(pair, name):
    secret = pair.here.data + "/own-secret"
    with open(secret, "w") as file:
        file.write(pair.here.credentials[1])
    pair.here.cli("remote", "add", name, "--url", pair.here.endpoint_as_remote, "--remote-region", REGION, "--users", "*",
                  "--access-key", pair.here.credentials[0], "--secret-file", secret)


def listed(pair, command, member, name):
    rows = json.loads(pair.here.cli(command, "ls", "--json").stdout)[member]
    return next(row for row in rows if row["name"] == name)


def target(pair, name):
    return listed(pair, "event", "targets", name)


def heard(hook):
    return [key for _, key in hook.names()]


def paused(pair):
    alarms = json.loads(pair.here.cli("status", "--json", check=False).stdout)["alarms"]
    return "".join(a["says"] for a in alarms if a["name"] == "task-paused")


def wait_for_alarm(pair, text, raised=True):
    eventually(lambda: (text in paused(pair)) == raised, timeout=120, every=0.3)


def test_a_remote_serves_only_its_users(pair):
    buckets(pair, "named")
    ann = user(pair, "ann", all_of("named"))
    assert link(ann, "named", "dr") == "AccessDenied"
    pair.add_remote("named", "--users", "/ann")
    assert link(ann, "named", "named") == "OK"
    rules = ann.s3.get_bucket_replication(Bucket="named")["ReplicationConfiguration"]["Rules"]
    assert [rule["ID"] for rule in rules] == ["r"]
    admin = user(pair, "admin", all_of("named"), statement("Allow", "godwit:AdminRemotePut"))
    assert link(admin, "named", "dr") == "OK"
    narrow = pair.root.session(pair.root.sts.assume_role(
        RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="me", Policy=document(all_of("named"))))
    assert link(narrow, "named", "dr") == "AccessDenied"


def test_a_link_cannot_change_another_bucket(pair):
    buckets(pair, "payroll", "scratch")
    intern = user(pair, "intern", all_of("scratch"))
    assert link(pair.root, "payroll", "open", prefix="pay/") == "OK"
    assert link(intern, "scratch", "open", "payroll") == "AccessDenied"
    assert link(intern, "scratch", "open", "payroll", "pay/2") == "AccessDenied"
    assert link(intern, "scratch", "open", "payroll", "other/") == "OK"

    pair.here.cli("link", "add", "payroll", "open", "--prefix", "", "--shared")
    assert "another bucket" in pair.state("scratch")["forbidden"]
    pair.root.s3.delete_bucket_replication(Bucket="scratch")

    versioned(pair.far, "vault")
    pair.here.cli("class", "add", "VAULT", "--remote", "open", "--bucket", "vault")
    assert link(intern, "scratch", "open", "vault") == "AccessDenied"

    add_loop(pair, "self")
    assert link(intern, "scratch", "self", "payroll") == "AccessDenied"


def test_a_link_back_to_this_store_needs_the_right_whenever_it_acts(pair):
    tenant = made(pair.here, "account", "add", "looper")
    versioned(tenant, "looper")
    buckets(pair, "inbox")
    add_loop(pair, "loop")
    grant = document({**all_of("inbox"), "Principal": {"AWS": tenant.identity()["Account"]}})
    pair.root.s3.put_bucket_policy(Bucket="inbox", Policy=grant)
    assert link(tenant, "looper", "loop", "inbox") == "OK"
    put(tenant, "looper", "1")
    pair.drain("looper")

    pair.root.s3.delete_bucket_policy(Bucket="inbox")
    put(tenant, "looper", "2")
    tenant.s3.delete_object(Bucket="looper", Key="1")
    wait_for_alarm(pair, "the replication of looper (looper is not allowed s3:PutObject on inbox/")
    assert pair.state("looper")["owed"] == 2 and keys_of(pair.root, "inbox") == ["1"]
    pair.root.s3.put_bucket_policy(Bucket="inbox", Policy=grant)
    pair.drain("looper")
    assert keys_of(pair.root, "inbox") == ["2"]

    # This remote leads here only after the rules were put.
    pair.root.s3.delete_bucket_policy(Bucket="inbox")
    pair.add_remote("turned", "--users", "*")
    assert link(tenant, "looper", "turned", "inbox") == "OK"
    add_loop(pair, "turned")
    put(tenant, "looper", "3")
    tenant.s3.delete_object(Bucket="looper", Key="2")
    eventually(lambda: pair.state("looper")["failed"] == 2, timeout=120)
    assert "looper is not allowed" in pair.state("looper")["trouble"]
    assert keys_of(pair.root, "inbox") == ["2"]
    tenant.s3.delete_bucket_replication(Bucket="looper")


def test_a_link_sends_only_what_its_author_may_read(pair):
    buckets(pair, "partly")
    secret = {"StringEquals": {"s3:ExistingObjectTag/kind": "secret"}}
    bob = user(pair, "bob", all_of("partly"),
               statement("Deny", "s3:GetObject*", arn("partly/private/*")))
    assert link(bob, "partly", "open") == "AccessDenied"
    session = bob.session(bob.sts.assume_role(
        RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="me", Policy=document(
            all_of("partly"), statement("Deny", "s3:GetObject*", Condition=secret))))
    assert link(session, "partly", "open", prefix="public/") == "OK"
    put(pair.root, "partly", "public/secret", Tagging="kind=secret")
    put(pair.root, "partly", "public/plain")
    eventually(lambda: [pair.state("partly")[n] for n in ("owed", "failed")] == [1, 1])
    assert "/bob is not allowed s3:GetObjectVersion" in pair.state("partly")["trouble"]
    assert keys_of(pair.far, "partly") == ["public/plain"]


def test_a_rule_is_refused_if_the_link_would_send_what_it_excludes(pair):
    def answer(status="Enabled", **more):
        return code(pair.root.s3.put_bucket_replication, Bucket="narrow", ReplicationConfiguration={
            "Role": "", "Rules": [{"Status": status, **more,
                                   "Destination": {"Bucket": "arn:aws:s3:dr::narrow"}}]})

    def kms(status):
        return {"SourceSelectionCriteria": {"SseKmsEncryptedObjects": {"Status": status}}}
    buckets(pair, "narrow")
    assert answer(Prefix="public/", Filter={}) == "MalformedXML"
    assert answer(**kms("disabled")) == "MalformedXML"
    assert answer("Disabled", Prefix="public/", Filter={}, **kms("Disabled")) == "OK"
    assert answer(Prefix="", Filter={"Prefix": "public/"}, **kms("Enabled")) == "OK"
    assert answer(Prefix="public/", Filter={"Prefix": "public/"}) == "OK"


def test_a_rule_may_leave_out_objects_with_kms(pair):
    def set_rule(status):
        pair.root.s3.put_bucket_replication(Bucket="nokms", ReplicationConfiguration={"Role": "", "Rules": [{
            "Status": "Enabled", "Prefix": "", "Destination": {"Bucket": "arn:aws:s3:dr::nokms"},
            "ExistingObjectReplication": {"Status": "Enabled"},
            "SourceSelectionCriteria": {"SseKmsEncryptedObjects": {"Status": status}}}]})
    buckets(pair, "nokms")
    put(pair.root, "nokms", "old-kms", ServerSideEncryption="aws:kms")
    set_rule("Disabled")
    put(pair.root, "nokms", "kms", ServerSideEncryption="aws:kms")
    put(pair.root, "nokms", "aes", ServerSideEncryption="AES256")
    put(pair.root, "nokms", "plain")
    pair.drain("nokms")
    pair.here.cli("link", "check", "nokms")
    assert keys_of(pair.far, "nokms") == ["aes", "plain"]
    assert "ReplicationStatus" not in pair.root.s3.head_object(Bucket="nokms", Key="kms")
    set_rule("Enabled")
    eventually(lambda: keys_of(pair.far, "nokms") == ["aes", "kms", "old-kms", "plain"])


def test_a_link_pauses_and_keeps_what_it_owes(pair):
    buckets(pair, "paused")
    here = {"IpAddress": {"aws:SourceIp": "127.0.0.1"}}
    cat = user(pair, "cat", {**all_of("paused"), "Condition": here})
    pair.add_remote("cats", "--users", "/cat,/cat,nobody")
    assert link(cat, "paused", "cats") == "OK"
    pair.root.iam.update_user(UserName="cat", NewUserName="kit")
    assert listed(pair, "remote", "remotes", "cats")["users"] == "/kit,/kit,nobody"
    put(pair.root, "paused", "1")
    pair.drain("paused")

    remove(pair, "kit", cat)
    put(pair.root, "paused", "2")
    pair.root.s3.delete_object(Bucket="paused", Key="1")
    for name in ("cat", "kit"):
        assert link(user(pair, name, all_of("paused")), "paused", "cats") == "AccessDenied"
    wait_for_alarm(pair, "the replication of paused (/cat was removed or disabled)")
    assert b"/cat was removed" in pair.here.cli("link", "ls").stdout
    assert pair.state("paused")["owed"] == 2 and keys_of(pair.far, "paused") == ["1"]

    assert link(pair.root, "paused", "cats") == "OK"
    pair.drain("paused")
    assert keys_of(pair.far, "paused") == ["2"]
    wait_for_alarm(pair, "replication of paused", False)


def test_keys_roles_and_people_are_authors(pair):
    buckets(pair, "keyed", "roled", "signed")
    pair.root.iam.create_user(UserName="dan")
    allow(pair, "dan", all_of("keyed"))
    key = json.loads(pair.here.cli("key", "add", "/dan", "--json", "--policy",
                                   policy_file(pair.here, all_of("keyed"))).stdout)
    assert link(Caller(pair.here, key["access_key"], key["secret_key"]), "keyed", "open") == "OK"

    account = pair.root.identity()["Account"]
    role = pair.root.iam.create_role(RoleName="copier", AssumeRolePolicyDocument=document(
        statement("Allow", "sts:AssumeRole", None, Principal={"AWS": account})))["Role"]
    pair.root.iam.put_role_policy(RoleName="copier", PolicyName="p",
                                  PolicyDocument=document(all_of("roled")))
    assert link(pair.root.assume(role["Arn"]), "roled", "open") == "OK"

    issuer = Issuer(algorithm="ES256")
    try:
        pair.here.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit",
                      *PATIENT)
        pair.here.cli("provider", "map", "corp", "--claim", "groups=it", "--attach", "readwrite")
        reply = by_token(pair.here.raw(), issuer.token(groups=["it"]))
        person = Caller(pair.here, *(error_field(reply, name) for name in (
            "AccessKeyId", "SecretAccessKey", "SessionToken")))
    finally:
        issuer.stop()
    assert link(person, "signed", "open") == "OK"

    names = ("keyed", "roled", "signed")
    for name in names:
        put(pair.root, name, "k")
        pair.drain(name)
    pair.here.cli("key", "rm", key["access_key"])
    pair.root.iam.delete_role_policy(RoleName="copier", PolicyName="p")
    pair.here.cli("provider", "rm", "corp")
    for name in names:
        assert pair.state(name)["forbidden"], name
        pair.root.s3.delete_bucket_replication(Bucket=name)


def test_a_task_ends_with_its_key(pair, hook):
    pair.root.make_bucket("brief")
    user(pair, "fay", all_of("brief"))
    add_target(pair, "brief", hook, "--users", "/fay")
    key = made(pair.here, "key", "add", "/fay", "--policy", "readwrite")
    assert notify(key, "brief", "brief") == "OK"
    put(pair.root, "brief", "before")
    hook.wait(lambda: heard(hook))

    # The rights are checked once more before the key expires, and nothing changes afterwards.
    end_ms = json.loads(pair.here.cli("key", "rotate", key.keys[0], "--old-for", "3s",
                                      "--json").stdout)["old_expires_ms"]
    put(pair.root, "brief", "either")
    eventually(lambda: time.time() * 1000 > end_ms + 10)
    put(pair.root, "brief", "after")
    eventually(lambda: target(pair, "brief")["held"] or "after" in heard(hook))
    assert "after" not in heard(hook)
    wait_for_alarm(pair, "the notifications of brief (the access key of /fay has expired")
    pair.root.s3.put_bucket_notification_configuration(Bucket="brief", NotificationConfiguration={})


def test_a_new_key_with_an_old_id_is_not_the_author(pair):
    buckets(pair, "rekeyed")
    user(pair, "gus", all_of("rekeyed"))
    key = made(pair.here, "key", "add", "/gus", "--policy", "readwrite")
    assert link(key, "rekeyed", "open") == "OK"
    pair.here.cli("key", "rotate", key.keys[0], "--old-for", "1d")
    assert not pair.state("rekeyed")["forbidden"]
    pair.here.cli("key", "rm", key.keys[0])
    made(pair.here, "key", "add", "/gus", "--access-key", key.keys[0], "--secret-key", key.keys[1])
    assert "the access key of /gus" in pair.state("rekeyed")["forbidden"]
    pair.root.s3.delete_bucket_replication(Bucket="rekeyed")


def test_a_refusal_by_may_open_says_so(pair):
    buckets(pair, "closed")
    hal = user(pair, "hal", all_of("closed"))
    assert link(hal, "closed", "open") == "OK"
    path = pair.here.data + "/closed.json"
    with open(path, "w") as file:
        json.dump({"version": 1, "bucket": "closed", "rules": [
            {"name": "all", "privacy": {"sealing": "cluster", "may_open": ["/hr"]}}]}, file)
    pair.here.cli("policy", "apply", path)
    assert "may_open" in pair.state("closed")["forbidden"]
    pair.root.s3.delete_bucket_replication(Bucket="closed")
    put(pair.root, "closed", "k")
    with pytest.raises(hal.s3.exceptions.ClientError, match="may_open"):
        hal.s3.copy_object(Bucket="closed", Key="copy", CopySource="closed/k")


def test_a_misspelt_user_gets_a_warning(pair, hook):
    user(pair, "ivy", all_of("none"))
    for add in (lambda users: add_target(pair, "spelt", hook, "--users", users),
                lambda users: pair.add_remote("spelt", "--users", users)):
        assert add("/ivy,root").stderr == b""
        lines = add("ivy,/ivy,/ivvy").stderr.decode().splitlines()
        assert [line.split('"')[1] for line in lines] == ["ivy", "/ivvy"]


def test_a_target_serves_only_its_users(pair, hook):
    tenant = made(pair.here, "account", "add", "acme")
    tenant.make_bucket("acme")
    add_target(pair, "closed", hook)
    assert notify(tenant, "acme", "closed") == "AccessDenied"
    add_target(pair, "closed", hook, "--users", "acme")
    add_target(pair, "closed", hook)
    assert notify(tenant, "acme", "closed") == "OK"
    assert tenant.s3.get_bucket_notification_configuration(Bucket="acme")["QueueConfigurations"]
    blind = made(pair.here, "user", "add", "blind", "--account", "acme", "--policy", policy_file(
        pair.here, statement("Allow", "s3:PutBucketNotification")))
    assert notify(blind, "acme", "closed") == "AccessDenied"

    add_target(pair, "closed", hook, "--users", "gone")
    made(pair.here, "account", "add", "gone")
    pair.here.cli("account", "rm", "gone")
    heir = made(pair.here, "account", "add", "gone")
    heir.make_bucket("heir")
    assert notify(heir, "heir", "closed") == "AccessDenied"
    tenant.s3.put_bucket_notification_configuration(Bucket="acme", NotificationConfiguration={})
    refused = pair.here.cli("event", "target", "add", "closed", "--url", "http://127.0.0.1:1/",
                            "--users", "a b", check=False)
    assert refused.returncode != 0 and b"users: must be names" in refused.stderr


def test_paused_events_wait_without_using_the_room_of_others(pair, hook):
    tenant = made(pair.here, "account", "add", "guest")
    tenant.make_bucket("guest")
    pair.root.make_bucket("orders")
    add_target(pair, "shared", hook, "--room", "4", "--users", "guest")
    assert notify(tenant, "guest", "shared") == notify(pair.root, "orders", "shared") == "OK"
    eventually(lambda: target(pair, "shared")["waiting"] == 0)

    add_target(pair, "shared", hook, "--room", "4", "--users", "")
    put(tenant, "guest", "a", "b", "c", "d")
    eventually(lambda: target(pair, "shared")["held"] == 4)
    put(pair.root, "orders", "order")
    hook.wait(lambda: heard(hook))
    wait_for_alarm(pair, "the notifications of guest (guest is not among the users")
    assert heard(hook) == ["order"]

    add_target(pair, "shared", hook, "--room", "4", "--users", "guest")
    hook.wait(lambda: len(heard(hook)) == 5)
    assert sorted(heard(hook)) == ["a", "b", "c", "d", "order"]
    assert target(pair, "shared")["lost"] == 0

    # Removing the rule must not let the held events through.
    add_target(pair, "shared", hook, "--users", "")
    put(tenant, "guest", "e")
    eventually(lambda: target(pair, "shared")["held"] == 1)
    tenant.s3.put_bucket_notification_configuration(Bucket="guest", NotificationConfiguration={})
    eventually(lambda: target(pair, "shared")["lost"] == 1)
    assert "e" not in heard(hook)


def test_a_log_waits_for_its_target_bucket(pair):
    owner, other = (made(pair.here, "account", "add", name) for name in ("logger", "squatter"))
    for name in ("logged", "logbook"):
        owner.s3.create_bucket(Bucket=name)
    pair.here.cli("job", "pause", "access-log")
    assert log(owner, "logged", "logbook", "") == "OK"
    owner.s3.delete_bucket(Bucket="logbook")
    put(owner, "logged", "while-missing")
    pair.here.cli("job", "resume", "access-log")
    eventually(lambda: 'target=logbook reason="there is no bucket' in pair.here.log(1000))
    wait_for_alarm(pair, "the access log of logged (there is no bucket logbook)")

    other.s3.create_bucket(Bucket="logbook", ACL="public-read-write")
    put(owner, "logged", "while-taken")
    wait_for_alarm(pair, "the access log of logged (the bucket logbook has a different owner)")
    other.s3.delete_bucket(Bucket="logbook")  # it is empty

    def logged():
        return b"".join(owner.s3.get_object(Bucket="logbook", Key=key)["Body"].read()
                        for key in keys_of(owner, "logbook"))
    owner.s3.create_bucket(Bucket="logbook")
    eventually(lambda: b"while-missing" in logged() and b"while-taken" in logged())
    wait_for_alarm(pair, "access log of logged", False)


def test_logs_and_inventories_need_their_authors_rights(pair):
    pair.root.make_bucket("source")
    pair.root.s3.create_bucket(Bucket="reports")
    writes = statement("Allow", "s3:PutObject", [arn("reports/log/*"), arn("reports/source/*")])
    eve = user(pair, "eve", all_of("source"))
    assert log(eve, "source", "reports", "log/") == "AccessDenied"
    assert inventory(eve, "source", "reports") == "AccessDenied"
    allow(pair, "eve", all_of("source"), writes, statement("Deny", "s3:ListBucket"))
    assert log(eve, "source", "reports", "log/") == "AccessDenied"
    assert inventory(eve, "source", "reports") == "AccessDenied"

    for job in ("access-log", "inventory"):
        pair.here.cli("job", "pause", job)
    allow(pair, "eve", all_of("source"), writes)
    assert log(eve, "source", "reports", "lo") == "AccessDenied"
    assert log(eve, "source", "reports", "log/") == inventory(eve, "source", "reports") == "OK"
    assert eve.s3.get_bucket_logging(Bucket="source")["LoggingEnabled"]["TargetPrefix"] == "log/"
    assert eve.s3.list_bucket_inventory_configurations(
        Bucket="source")["InventoryConfigurationList"][0]["Id"] == "all"
    allow(pair, "eve", all_of("source"))
    put(pair.root, "source", "while-paused")
    for job in ("access-log", "inventory"):
        pair.here.cli("job", "resume", job)
    eventually(lambda: pair.here.metrics()["godwit_inventory_failures_total"] > 0)
    eventually(lambda: 'an access log" bucket=source' in pair.here.log(1000))
    wait_for_alarm(pair, "the access log of source (/eve is not allowed s3:PutObject")
    assert "the inventory of source" in paused(pair) and keys_of(pair.root, "reports") == []

    def logged():
        return b"".join(pair.root.s3.get_object(Bucket="reports", Key=key)["Body"].read()
                        for key in keys_of(pair.root, "reports") if key.startswith("log/"))
    allow(pair, "eve", all_of("source"), writes)
    eventually(lambda: b"while-paused" in logged())
    eventually(lambda: any(k.endswith("manifest.checksum") for k in keys_of(pair.root, "reports")))
