"""Goal: with --minio-admin, MinIO's tools manage users, groups, policies, keys and
quotas, and nobody gains a right through them.

Method: the requests that mc 2025-08-13 sends, signed without a region as it does.
The expected answers are those of MinIO RELEASE.2025-01-20.
"""
import hashlib
import json
import os

import boto3
import pytest

from rig import libraries
from rig.access.access_keys import Key
from rig.access.minio_admin import Admin
from rig.access.users import code
from rig.server import Server, free_port
from rig.util import preload

EMPTY = hashlib.sha256().hexdigest()
READ = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::photos/*"]}]}


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


NOTHING, READS, ALL = (403, 403), (200, 403), (200, 200)
DENIED = (403, "AccessDenied")


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--minio-admin", "--region", "eu-1"])
    yield s
    s.close()


@pytest.fixture(scope="module")
def root(store):
    admin = Admin(store, *store.credentials)
    admin.s3.request("PUT", "photos")
    admin.s3.put("photos", "a", b"12345")
    admin("PUT", "add-canned-policy", READ, name="read")
    return admin


def add_user(store, root, name, policies=""):
    root("PUT", "add-user", {"secretKey": "one-secret", "status": "enabled"}, accessKey=name)
    root("PUT", "set-user-or-group-policy", userOrGroup=name, isGroup="false",
         policyName=policies)
    return Admin(store, name, "one-secret")


def test_a_user_from_creation_to_removal(store, root):
    ann = add_user(store, root, "ann")
    assert ann.can() == NOTHING and b"/ann " in store.cli(
        "user", "ls", "--region", "eu-1").stdout
    both = {"policies": ["read", "writeonly"], "user": "ann"}
    assert root("POST", "idp/builtin/policy/attach", both)["policiesAttached"] == both["policies"]
    assert ann.can() == ALL
    assert root.refusal("POST", "idp/builtin/policy/attach", both) == (
        400, "XMinioAdminPolicyChangeAlreadyApplied")
    root("POST", "idp/builtin/policy/detach", {"policies": ["writeonly"], "user": "ann"})
    assert ann.can() == READS
    assert root.refusal("DELETE", "remove-canned-policy", name="read") == (
        400, "XMinioIAMPolicyInUse")

    chunked = root.raw.request(  # as mc sends an empty body
        "PUT", path="/minio/admin/v3/set-user-status", body=b"0\r\n\r\n",
        query={"accessKey": "ann", "status": "disabled"},
        extra=[("Transfer-Encoding", "chunked")], payload=EMPTY)
    assert chunked.status == 200 and ann.can() == NOTHING
    listed = root("GET", "list-users")["ann"]
    assert (listed["status"], listed["policyName"]) == ("disabled", "read")
    root("PUT", "add-user", {"secretKey": "new-secret", "status": "enabled"}, accessKey="ann")
    assert ann.can() == NOTHING and Admin(store, "ann", "new-secret").can() == READS
    assert root.refusal("PUT", "add-user", {"secretKey": "new-secret"}, accessKey="ANN")[0] == 412

    root("DELETE", "remove-user", accessKey="ann")
    assert Admin(store, "ann", "new-secret").can() == NOTHING
    assert root.refusal("GET", "user-info", accessKey="ann") == (404, "XMinioAdminNoSuchUser")


def test_an_inline_policy_is_not_reported_as_detached(store, root):
    store.cli("user", "add", "ida", "--account", "root", "--policy", "readwrite", "--region", "eu-1")
    reply = root.send("POST", "idp/builtin/policy/detach", {"policies": ["readwrite"], "user": "ida"})
    assert reply.status == 400 and b"--clear" in reply.body and b"AlreadyApplied" not in reply.body


def test_the_listed_policies_can_be_copied_and_detached_and_an_inline_deny_stays(store, root, tmp_path):
    ivy, joe = add_user(store, root, "ivy", "read"), add_user(store, root, "joe")
    deny = tmp_path / "deny.json"
    deny.write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]}))
    store.cli("user", "policy", "ivy", "--policy", str(deny), "--region", "eu-1")
    listed = root("GET", "user-info", accessKey="ivy")["policyName"].split(",")
    assert root("GET", "idp/builtin/policy-entities", user="ivy")["userMappings"][0]["policies"] == listed

    root("POST", "idp/builtin/policy/detach", {"policies": listed, "user": "ivy"})
    root("POST", "idp/builtin/policy/attach", {"policies": ["readwrite"], "user": "ivy"})
    assert ivy.can() == NOTHING
    root("POST", "idp/builtin/policy/attach", {"policies": listed, "user": "joe"})
    assert joe.can() == READS
    for name in "ivy", "joe":
        root("DELETE", "remove-user", accessKey=name)


def test_misplaced_statements_do_not_make_a_key_without_a_policy(store, root):
    add_user(store, root, "kit", "readwrite")
    root.send("PUT", "add-service-account", {
        "targetUser": "kit", "accessKey": "kit-key", "secretKey": "kit-secret",
        "policy": {"Statement": [], "Statements": READ["Statement"]}})
    assert Admin(store, "kit-key", "kit-secret").can() == NOTHING
    root("DELETE", "remove-user", accessKey="kit")


def test_a_group(store, root):
    bob = add_user(store, root, "bob")
    assert root.refusal("PUT", "update-group-members", {
        "group": "team", "members": ["bob", "nobody"]}) == (404, "XMinioAdminNoSuchUser")
    assert root("GET", "groups") == []
    root("PUT", "update-group-members", {"group": "team", "members": ["bob"], "isRemove": False})
    root("PUT", "set-user-or-group-policy", userOrGroup="team", isGroup="true", policyName="read")
    assert bob.can() == READS
    info = root("GET", "group", group="team")
    assert (info["members"], info["policy"], info["status"]) == (["bob"], "read", "enabled")
    who = root("GET", "idp/builtin/policy-entities", user="bob", policy="read")
    assert who["userMappings"] == [{"user": "bob", "policies": [], "memberOfMappings": [
        {"group": "team", "policies": ["read"]}]}]
    assert who["policyMappings"][0]["groups"] == ["team"]
    assert b"disabled" not in store.cli("group", "ls", "--region", "eu-1").stdout
    root("PUT", "set-group-status", group="team", status="disabled")
    assert bob.can() == NOTHING
    assert b"/team disabled /bob" in b" ".join(store.cli("group", "ls", "--region", "eu-1").stdout.split())
    gone = {"group": "team", "members": [], "isRemove": True}
    assert root.refusal("PUT", "update-group-members", gone) == (400, "XMinioAdminGroupNotEmpty")
    root("PUT", "update-group-members", {**gone, "members": ["bob"]})
    root("PUT", "update-group-members", gone)
    assert root.refusal("GET", "group", group="team") == (404, "XMinioAdminNoSuchGroup")


def test_the_members_of_a_disabled_group_may_do_nothing(store, root):
    def client(service, key, secret, token=None):
        return boto3.client(service, "eu-1", endpoint_url=store.endpoint, aws_access_key_id=key,
                            aws_secret_access_key=secret, aws_session_token=token)

    def sessions_get():
        return [code(one.get_object, Bucket="photos", Key="a") for one in sessions]

    lea = add_user(store, root, "lea", "readwrite,consoleAdmin")
    lea("PUT", "add-service-account", {"accessKey": "lea-key", "secretKey": "lea-secret"})
    key = Admin(store, "lea-key", "lea-secret")
    iam, sts = client("iam", *store.credentials), client("sts", "lea", "one-secret")
    role = iam.create_role(RoleName="guest", AssumeRolePolicyDocument=json.dumps(policy({
        "Effect": "Allow", "Action": "sts:AssumeRole",
        "Principal": {"AWS": sts.get_caller_identity()["Arn"]}})))["Role"]["Arn"]
    sessions = [client("s3", *(lent["Credentials"][k] for k in ("AccessKeyId", "SecretAccessKey", "SessionToken")))
                for lent in (sts.get_session_token(), sts.assume_role(RoleArn=role, RoleSessionName="visit"))]
    root.s3.request("PUT", "photos", query={"policy": ""}, body=json.dumps(policy(
        {**READ["Statement"][0], "Principal": "*"})).encode())
    root("PUT", "update-group-members", {"group": "guests", "members": ["lea"]})

    root("PUT", "set-group-status", group="guests", status="disabled")
    assert lea.can() == key.can() == NOTHING
    assert sessions_get() == ["AccessDenied", "InvalidAccessKeyId"]
    assert lea.refusal("PUT", "set-group-status", group="guests", status="enabled") == DENIED
    assert lea.refusal("PUT", "add-service-account", {}) == DENIED

    root("PUT", "set-group-status", group="guests", status="enabled")
    assert lea.can() == key.can() == ALL
    assert sessions_get() == ["OK", "OK"]
    iam.delete_role(RoleName="guest")
    root.s3.request("DELETE", "photos", query={"policy": ""})
    root("DELETE", "remove-user", accessKey="lea")
    root("PUT", "update-group-members", {"group": "guests", "isRemove": True})


def test_a_policy_of_aws_is_listed_and_gives_way_to_its_namesake(store, root):
    name = "AmazonS3FullAccess"
    ned = add_user(store, root, "ned")
    boto3.client("iam", "eu-1", endpoint_url=store.endpoint, aws_access_key_id=store.credentials[0],
                 aws_secret_access_key=store.credentials[1]).attach_user_policy(
        UserName="ned", PolicyArn=f"arn:aws:iam::aws:policy/{name}")
    holders = root("GET", "idp/builtin/policy-entities", policy=name)["policyMappings"]
    root("PUT", "add-canned-policy", READ, name=name)
    root("PUT", "set-user-or-group-policy", userOrGroup="ned", isGroup="false", policyName=name)
    assert (holders, ned.can()) == ([{"policy": name, "users": ["ned"], "groups": []}], READS)
    root("DELETE", "remove-user", accessKey="ned")
    root("DELETE", "remove-canned-policy", name=name)


def test_a_policy_reads_back_as_written_and_keeps_minios_meaning(store, root):
    star = policy({"Effect": "Allow", "Action": "*", "Resource": "*"})
    root("PUT", "add-canned-policy", star, name="own")
    eva = add_user(store, root, "eva", "own")
    assert root("GET", "info-canned-policy", name="own", v="2")["Policy"] == star
    assert eva.can() == ALL and eva.refusal("GET", "groups") == DENIED
    assert eva.s3.request("GET", path="/-/users").status == 403

    lister = policy({"Effect": "Allow", "Action": ["admin:*"]},
                    {"Effect": "Deny", "Action": ["admin:GetUser", "admin:ListServiceAccounts"]})
    for _ in range(6):  # more than a managed policy can have versions
        root("PUT", "add-canned-policy", lister, name="own")
    assert root("GET", "list-canned-policies")["own"] == lister
    assert eva.can() == NOTHING and eva.send("GET", "groups").status == 200
    assert eva.refusal("GET", "user-info", accessKey="eva") == DENIED
    assert eva.refusal("GET", "list-service-accounts") == DENIED
    assert eva.refusal("PUT", "add-service-account", {
        "targetUser": store.credentials[0]}) == DENIED

    root("DELETE", "remove-user", accessKey="eva")
    root("DELETE", "remove-canned-policy", name="own")
    assert root.refusal("GET", "info-canned-policy", name="own") == (
        404, "XMinioAdminNoSuchPolicy")


def test_a_deny_of_everything_binds_an_administrator(store, root):
    root("PUT", "add-canned-policy",
         policy({"Effect": "Deny", "Action": "*", "Resource": "*"}), name="locked")
    max_ = add_user(store, root, "max", "consoleAdmin")
    assert max_.s3.request("GET", path="/-/users").status == 200
    root("PUT", "set-user-or-group-policy", policyName="consoleAdmin,locked",
         userOrGroup="max", isGroup="false")
    assert max_.s3.request("GET", path="/-/users").status == 403
    assert max_.refusal("GET", "groups") == DENIED
    root("DELETE", "remove-user", accessKey="max")
    root("DELETE", "remove-canned-policy", name="locked")


def test_a_user_manages_only_its_own_service_accounts(store, root):
    joe, kim = add_user(store, root, "joe", "readwrite"), add_user(store, root, "kim")
    made = joe("PUT", "add-service-account", {
        "accessKey": "joes", "secretKey": "one-secret", "policy": READ, "name": "backup",
        "expiration": "2100-01-01T02:00:00+02:00"})["credentials"]
    assert made["expiration"] == "2100-01-01T00:00:00.000Z"
    service = Admin(store, "joes", "one-secret")
    info = root("GET", "info-service-account", accessKey="joes")
    assert (info["parentUser"], info["name"], json.loads(info["policy"])) == ("joe", "backup", READ)
    assert service.can() == READS and info["expiration"] == made["expiration"]
    listed = joe("GET", "list-access-keys-bulk", listType="all")
    assert [key["accessKey"] for key in listed["joe"]["serviceAccounts"]] == ["joes"]
    # MinIO says "never" in two ways, and mc knows each only in its place.
    kim("PUT", "add-service-account", {"accessKey": "kims", "secretKey": "one-secret"})
    assert "expiration" not in kim("GET", "info-service-account", accessKey="kims")
    [lasting] = kim("GET", "list-service-accounts")["accounts"]
    assert lasting["expiration"] == "1970-01-01T00:00:00.000Z"
    kim("DELETE", "delete-service-account", accessKey="kims")

    widen = {"newPolicy": {}}
    assert service.refusal("POST", "update-service-account", widen, accessKey="joes") == DENIED
    assert service.refusal("PUT", "add-service-account", {}) == DENIED
    assert kim.refusal("PUT", "add-service-account", {"targetUser": "joe"}) == DENIED
    assert kim.refusal("DELETE", "delete-service-account", accessKey="joes")[0] == 404
    assert kim.refusal("GET", "list-service-accounts", user="joe") == DENIED
    assert kim.refusal("GET", "list-access-keys-bulk", all="true") == DENIED
    assert kim.refusal("PUT", "set-user-or-group-policy", userOrGroup="kim",
                       policyName="consoleAdmin") == DENIED

    for nothing in [], None:  # with a version, that is a policy that allows nothing
        joe.send("POST", "update-service-account",
                 {"newPolicy": {**policy(), "Statement": nothing}}, accessKey="joes")
        assert service.can()[1] == 403
    joe("POST", "update-service-account", {**widen, "newStatus": "off"}, accessKey="joes")
    assert service.can() == NOTHING
    joe("POST", "update-service-account", {"newStatus": "on"}, accessKey="joes")
    assert service.can() == ALL and service.refusal("PUT", "add-service-account", {}) == DENIED
    root("PUT", "set-user-status", accessKey="joe", status="disabled")
    assert service.can() == NOTHING
    root("DELETE", "delete-service-account", accessKey="joes")
    assert root.refusal("GET", "info-service-account", accessKey="joes")[0] == 404


def test_a_narrowed_key_of_root_changes_no_rights(store, root):
    root("PUT", "add-service-account", {
        "accessKey": "roots", "secretKey": "one-secret",
        "policy": policy({"Effect": "Allow", "Action": ["admin:*"]})})
    key = Admin(store, "roots", "one-secret")
    assert key.can() == NOTHING and key("GET", "info")["mode"] == "online"
    for method, call in (("PUT", "add-user"), ("PUT", "add-service-account"),
                         ("POST", "update-service-account"), ("PUT", "add-canned-policy"),
                         ("PUT", "set-user-or-group-policy"), ("PUT", "update-group-members"),
                         ("POST", "idp/builtin/policy/attach")):
        assert key.refusal(method, call) == DENIED, call


def test_no_key_is_made_if_the_reply_cannot_be_encrypted(make_server, tmp_path):
    library = libraries.build(os.path.join(os.path.dirname(__file__), "failing_argon2.c"), tmp_path)
    store = make_server("--minio-admin", env={"LD_PRELOAD": preload(library)})
    assert Admin(store, *store.credentials).send("PUT", "add-service-account", {}).status >= 500
    assert json.loads(store.cli("key", "ls", "--json").stdout) == {"keys": []}


def test_quota_usage_and_drives(root):
    root.s3.request("PUT", "small")
    root("PUT", "set-bucket-quota", {"quota": 10, "size": 0, "quotatype": "hard"}, bucket="small")
    assert root("GET", "get-bucket-quota", bucket="small")["quota"] == 10
    assert root.s3.put("small", "a", bytes(11)).code == "QuotaExceeded"
    root("PUT", "set-bucket-quota", {"quota": 0}, bucket="small")
    assert root.s3.put("small", "a", bytes(11)).status == 200
    assert root.refusal("GET", "get-bucket-quota", bucket="none") == (404, "NoSuchBucket")
    assert root("GET", "datausageinfo")["bucketsUsageInfo"]["small"]["size"] == 11
    info = root("GET", "info")
    assert (info["backend"]["onlineDisks"], info["backend"]["standardSCParity"]) == (6, 2)
    for drives in (info["servers"][0]["drives"], root("GET", "storageinfo")["Disks"],
                   root("POST", "background-heal/status")["sets"][0]["disks"]):
        assert [drive["state"] for drive in drives] == ["ok"] * 6


@pytest.mark.parametrize("method, call, body, query, status, why", [
    ("PUT", "add-user", b"{}", {"accessKey": "new"}, 400, "too short"),
    ("PUT", "add-user", bytes(80), {"accessKey": "new"}, 400, "secret key that signed"),
    ("PUT", "add-user", {"secretKey": "short"}, {"accessKey": "new"}, 400, "secret key: must have 8 to"),
    ("PUT", "add-canned-policy", b"[]", {"name": "new"}, 400, "not a JSON object"),
    ("PUT", "add-canned-policy", READ, {"name": "a/b"}, 400, "name: a policy needs"),
    ("PUT", "add-canned-policy", policy({"Effect": "Allow", "NotAction": "s3:Put*"}),
     {"name": "new"}, 400, "NotAction"),
    ("DELETE", "remove-canned-policy", None, {"name": "diagnostics"}, 400, "built-in"),
    ("PUT", "set-user-status", None, {"accessKey": "new", "status": "x"}, 400, "status: "),
    ("PUT", "set-bucket-quota", {"quota": -1}, {"bucket": "photos"}, 400, "quota: "),
    ("PUT", "add-service-account", {"targetUser": ["new"]}, {}, 400, "targetUser: must be a string"),
    ("PUT", "add-service-account", {"TargetUser": "new"}, {}, 404, "new"),
    ("PUT", "update-group-members", {"group": "new", "isRemove": "false"}, {}, 400, "isRemove: must be true or false"),
    ("PUT", "add-tier", None, {}, 501, "godwit link")])
def test_bad_input_is_refused_with_the_reason(root, method, call, body, query, status, why):
    reply = root.send(method, call, body, **query)
    assert reply.status == status and why in json.loads(reply.body)["Message"]
    assert root.refusal("GET", "user-info", accessKey="new")[0] == 404
    assert "new" not in root("GET", "list-canned-policies")


def test_strangers_other_versions_and_the_bucket_minio(store, root):
    assert root.raw.request("GET", path="/minio/admin/v3/info", sign=False).status == 403
    assert Admin(store, store.credentials[0], "a wrong secret").refusal("GET", "info") == (
        403, "SignatureDoesNotMatch")
    assert root.raw.request("GET", path="/minio/admin/v4/info").status == 426
    assert root.raw.get("photos", "a").status == 400  # S3 still needs a region
    reply = root.s3.request("PUT", "minio")
    assert reply.code == "InvalidBucketName" and b"--minio-admin" in reply.body


def test_a_bucket_called_minio_keeps_its_objects(make_server):
    store = make_server()
    store.raw().request("PUT", "minio")
    store.raw().put("minio", "admin/v3/info", b"an object")
    store.flags.append("--minio-admin")
    store.restart()
    assert store.raw().get("minio", "admin/v3/info").body == b"an object"
    reply = store.raw().get("minio", "admin/v3/info", headers=[("User-Agent", "madmin-go")])
    assert reply.status == 501 and b"there is a bucket called minio" in reply.body


def test_a_cluster_serves_it_only_on_the_admin_address(make_server):
    port = free_port()
    store = make_server("--minio-admin", "--admin-listen", f"127.0.0.1:{port}",
                        "--cluster", f"127.0.0.1:{free_port()}", "--name", "one")
    admin = Admin(store, *store.credentials)
    assert b"not served at this address" in admin.send("GET", "info").body
    admin.raw.port = port
    server, = admin("GET", "info")["servers"]
    assert (server["endpoint"], server["state"], len(server["drives"])) == ("one", "online", 6)


def test_a_key_that_one_api_has_switched_off_is_switched_on_by_the_other(make_server):
    def by_iam(status):
        return code(iam.update_access_key, UserName="both", AccessKeyId=access, Status=status)

    def by_minio(status):
        root("POST", "update-service-account", {"newStatus": status}, accessKey=access)

    def add_key():
        store.cli("key", "add", "both", "--access-key", access,
                  "--secret-key", "secret-of-both")

    store, access = make_server("--minio-admin"), "KEYOFBOTHAPIS001"
    root = Admin(store, *store.credentials)
    root.s3.request("PUT", "photos")
    root.s3.put("photos", "a", b"12345")
    iam = Key(store, *store.credentials).client("iam")
    key = Admin(store, access, "secret-of-both")
    store.cli("user", "add", "both", "--account", "root", "--attach", "readwrite")
    add_key()
    by_minio("off")
    assert by_iam("active") == "ValidationError" and key.can() == NOTHING
    assert by_iam("Active") == "OK" and key.can() == ALL
    assert by_iam("Inactive") == "OK" and key.can() == NOTHING
    by_minio("on")
    assert key.can() == ALL
    assert by_iam("Inactive") == "OK"
    store.cli("key", "rm", access)
    add_key()
    assert key.can() == ALL, "a new key does not inherit the state of its namesake"
