"""Goal: after `godwit move --users`, the keys of MinIO's users work here and allow
what they allowed there, and never more.

Method: minio-export/ is what `mc admin cluster iam export` wrote for a MinIO
RELEASE.2025-01-20 with made-up users. ON_MINIO is what that server let them do.
"""
import json
import os
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from botocore.exceptions import ClientError

from rig import ROOT
from rig.access.minio_admin import Admin
from rig.remotes import disguises
from rig.s3.s3http import S3
from rig.s3.tasks import notify

EXPORT = os.path.join(ROOT, "tests/rig/access/minio-export")
READS = "get get-version list list-versions"
# With photos/NAME/x, with photos/other and with logs/l.
ON_MINIO = {
    "alice": (f"{READS} put", "", ""),
    "bob": (f"{READS} tags put",) * 2 + (f"{READS} tags put delete delete-version",),
    "carol": ("get get-version",) * 3,
    "dave": ("", "", ""),  # disabled
    "erin": (f"{READS} put", "", ""),  # by a group
    "frank": ("", "", ""),  # whose group is disabled
}


def may(ask, **words):
    try:
        ask(**words)
    except ClientError as error:
        assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 403, error
        return False
    return True


def rights(root, user, bucket, key):
    at = {"Bucket": bucket, "Key": key}
    version = {**at, "VersionId": root.put_object(**at, Body=b"1")["VersionId"]}
    below = {"Bucket": bucket, "Prefix": key}
    can = {"get": may(user.get_object, **at),
           "get-version": may(user.get_object, **version),
           "list": may(user.list_objects_v2, **below),
           "list-versions": may(user.list_object_versions, **below),
           "tags": may(user.get_object_tagging, **at),
           "put": may(user.put_object, **at, Body=b"2"),
           "delete": may(user.delete_object, **at),
           "delete-version": may(user.delete_object, **version)}
    return " ".join(what for what in can if can[what])


def move(server, folder, *words, status=1):
    """What it says of each group, user and key."""
    done = server.cli("move", "--users", folder, *words, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return dict(line[6:].split(": ", 1) for line in done.stdout.decode().splitlines() if not line.startswith("policy "))


def users(server):
    listed = json.loads(server.cli("user", "list", "--json").stdout)["users"]
    return sorted(user["name"] for user in listed if ":" not in user["name"])


@pytest.fixture
def export(tmp):
    """A copy, and a function that changes one of its files."""
    folder = shutil.copytree(EXPORT, os.path.join(tmp, "export", "iam-assets"))

    def change(name, **members):
        path = os.path.join(folder, f"{name}.json")
        with open(path) as file:
            document = json.load(file)
        with open(path, "w") as file:
            json.dump({**document, **members}, file)
    return folder, change


def test_users_may_do_what_they_may_on_minio(make_server):
    server = make_server()
    root = server.client()
    for bucket in ("photos", "logs"):
        root.create_bucket(Bucket=bucket)
        root.put_bucket_versioning(Bucket=bucket,
                                   VersioningConfiguration={"Status": "Enabled"})
    assert move(server, EXPORT, "--check")["alice"] == "missing"
    assert users(server) == []

    said = move(server, EXPORT)
    for name, allowed in ON_MINIO.items():
        user = server.client(name, f"secret-of-{name}")
        assert tuple(rights(root, user, *at) for at in (
            ("photos", f"{name}/x"), ("photos", "other"), ("logs", "l"))) == allowed, name
        assert may(user.create_bucket, Bucket=f"of-{name}") == (name == "bob")
    service = server.client("BOBSERVICE0000000001", "secret-of-service-1")
    assert rights(root, service, "photos", "other") == ON_MINIO["bob"][1]
    narrow = server.client("BOBSERVICE0000000002", "secret-of-service-2")
    assert rights(root, narrow, "photos", "other") == "get get-version"
    assert rights(root, narrow, "logs", "l") == ""
    assert {"bob", "BOBSERVICE0000000001", "BOBSERVICE0000000002"} <= set(
        server.cli("key", "list", "bob").stdout.decode().split()[::3])

    assert said["bob"] == said["editors"] == "moved"
    assert "without its MinIO admin permissions" in said["carol"]
    for name in ("dave", "former", "BOBSERVICE0000000004"):
        assert "disabled" in said[name]
    assert said["frank"] == "left out, because it is in a disabled group"
    assert "its user minioroot was not moved" in said["ROOTSERVICE000000001"]


@pytest.mark.parametrize("kind, name", [("key", "BOBSERVICE0000000001"), ("user", "/bob")])
def test_what_was_removed_here_stays_removed(make_server, kind, name):
    server = make_server()
    service = server.client("BOBSERVICE0000000001", "secret-of-service-1")
    move(server, EXPORT)
    server.cli(kind, "rm", name)
    for check in ["--check"], []:
        said = move(server, EXPORT, *check)
        assert "removed here" in said[name.strip("/")] and said["BOBSERVICE0000000001"].startswith("left out")
    assert said["alice"] == "here already" and not may(service.list_buckets)


def test_a_key_of_root_stays_removed(make_server, export):
    folder, change = export
    server = make_server()
    change("svcaccts", OFROOT={"parent": server.credentials[0], "secretKey": "secret-of-service", "status": "on"})
    assert move(server, folder, "--root-keys")["OFROOT"].startswith("moved")
    server.cli("key", "rm", "OFROOT")
    assert "removed here" in move(server, folder, "--root-keys")["OFROOT"]


def test_a_key_that_an_import_has_revoked_was_not_removed_here(make_server, export):
    folder, change = export
    server = make_server()
    for status, state in ("on", "moved"), ("off", "revoked"), ("on", "moved"):
        change("svcaccts", TOGGLED={"parent": "bob", "secretKey": "secret-of-service", "status": status})
        assert move(server, folder)["TOGGLED"].startswith(state)
    server.cli("key", "rm", "TOGGLED")
    assert move(server, folder)["TOGGLED"].startswith("left out")


def test_a_service_account_keeps_its_expiry(make_server, export):
    folder, change = export
    server = make_server()
    key = {"parent": "bob", "secretKey": "secret-of-service", "status": "on"}
    change("svcaccts", LATER={**key, "expiration": "2100-01-01T00:00:00Z"},
           EARLIER={**key, "expiration": "2020-01-01T00:00:00Z"},
           FOREIGN={**key, "sessionPolicy": statement(Effect="Allow", NotAction="s3:Put*")})
    said = move(server, folder)
    assert said["LATER"] == "moved" and "has expired" in said["EARLIER"]
    assert "not moved: policy: the policy uses NotAction" in said["FOREIGN"]
    keys = json.loads(server.cli("key", "ls", "bob", "--json").stdout)["keys"]
    expiry = {key["access_key"]: key["expires_ms"] for key in keys}
    assert expiry["LATER"] == 4102444800000 and not {"EARLIER", "FOREIGN"} & set(expiry)


def test_a_file_of_the_export_may_be_large(server, export):
    folder, change = export
    own = statement(Effect="Allow", Action="s3:GetObject", Sid="x" * 300)
    change("svcaccts", **{f"MANY{i:016}": {"parent": "bob", "secretKey": "s" * 40, "status": "on",
                                           "sessionPolicy": own} for i in range(8000)})
    assert os.path.getsize(f"{folder}/svcaccts.json") > 2 << 20
    said = move(server, folder, "--check")
    assert [said[key] for key in said if key.startswith("MANY")] == ["missing"] * 8000


def test_a_second_move_adds_what_is_new_and_changes_nothing(make_server, export):
    folder, change = export
    server = make_server()
    change("groups", former={"status": "disabled", "members": []})
    with open(os.path.join(folder, "svcaccts.json"), "w") as file:
        file.write("{}")
    move(server, os.path.dirname(folder), status=0)
    frank = server.client("frank", "secret-of-frank")  # who has no policy
    assert not may(frank.create_bucket, Bucket="his")
    server.cli("user", "policy", "alice", "--policy", "readonly")
    with open(os.path.join(folder, "policies.json")) as file:
        home = json.load(file)["home"]
    home["Statement"][0]["Action"].reverse()  # MinIO writes them in any order
    change("policies", home=home)
    change("users", grace={"secretKey": "secret-of-grace", "status": "enabled"})
    move(server, folder, "--check")
    said = move(server, folder, status=0)
    assert said["grace"] == "moved"
    assert said["alice"] == said["editors"] == "here already"
    assert b"s3:Get*" in server.cli("user", "show", "alice").stdout
    move(server, folder, "--check", status=0)


def sees(server, name, secret=None):
    """The names of the buckets that a key is shown, or why it is refused."""
    reply = S3("127.0.0.1", server.port, name, secret or f"secret-of-{name}").request("GET", path="/")
    return reply.xml.findtext("Code") or [name.text for name in reply.xml.iter("Name")]


def write_export(folder, users, policies=(), members=(), keys=()):
    """@users and @keys have what differs from an enabled one with its usual secret."""
    def complete(items):
        return {name: {"status": "enabled", "secretKey": f"secret-of-{name}", **more}
                for name, more in dict(items).items()}
    files = {"users": complete(users), "svcaccts": complete(keys),
             "policies": {"all": statement(Effect="Allow", Action="s3:*"),
                          "logs": statement(Effect="Allow", Action="s3:*", Resource="arn:aws:s3:::logs/*")},
             "user_mappings": {name: {"policy": policy} for name, policy in dict(policies).items()},
             "groups": {"staff": {"status": "enabled", "members": list(members)}},
             "group_mappings": {"staff": {"policy": "all"}}}
    for name, content in files.items():
        Path(folder, f"{name}.json").write_text(json.dumps(content))


def test_a_group_that_an_import_disables_shuts_out_the_members_that_are_left(make_server, tmp):
    server = make_server("--minio-admin")
    server.client().create_bucket(Bucket="logs")
    write_export(tmp, {"ann": {}}, {"ann": "all"}, members=["ann"])
    Path(tmp, "policies.json").write_text(json.dumps({
        "all": statement(Effect="Allow", Action="s3:*"), "frozen": statement(Effect="Deny", Action="s3:PutObject")}))
    Path(tmp, "group_mappings.json").write_text(json.dumps({"staff": {"policy": "frozen"}}))
    move(server, tmp, status=0)
    root = Admin(server, *server.credentials)
    root("PUT", "add-user", {"secretKey": "secret-of-local"}, accessKey="local")
    root("PUT", "set-user-or-group-policy", userOrGroup="local", isGroup="false", policyName="readwrite")
    root("PUT", "update-group-members", {"group": "staff", "members": ["local"]})

    for name in "groups", "group_mappings":
        Path(tmp, f"{name}.json").write_text("{}")
    move(server, tmp, status=0)
    assert (sees(server, "ann"), sees(server, "local")) == (["logs"], "AccessDenied")


def test_an_outage_during_a_second_move_revokes_nothing(make_server, tmp):
    class Failing(disguises.Plain):
        def answer(self, request):
            return disguises.error(507, "StorageFull") if request.query.get("import") == "group" else None

    server = make_server()
    write_export(tmp, {"ann": {}}, members=["ann"], keys={"ANNSERVICE": {"parent": "ann"}})
    move(server, tmp, status=0)
    with Failing(server.port) as relay:
        assert "not moved" in move(server, tmp, "--endpoint", relay.url)["ann"]
    assert set(move(server, tmp, "--check", status=0).values()) == {"here already"}


def test_a_second_move_carries_over_what_was_revoked(make_server, tmp):
    server = make_server()
    both, unknown = ["logs", "photos"], "InvalidAccessKeyId"
    for bucket in both:
        server.cli("mb", bucket)
    later = {"disabled": unknown, "removed": unknown, "rotated": "SignatureDoesNotMatch", "left": "AccessDenied",
             "narrowed": ["logs"], "same": both, "GONE": unknown, "OFF": unknown, "LIMITED": "AccessDenied"}
    people = {name: {} for name in later if name.islower()}
    key = {"parent": "same"}
    first = people, {"narrowed": "all"}, set(people) - {"narrowed"}, {name: key for name in later if name.isupper()}
    write_export(tmp, *first)
    move(server, tmp, status=0)
    server.cli("key", "add", "same", "--access-key", "OWN", "--secret-key", "secret-of-OWN")

    changed = {**people, "disabled": {"status": "disabled"}, "rotated": {"secretKey": "another-secret"}}
    del changed["removed"]
    write_export(tmp, changed, {"narrowed": "logs"}, ["disabled", "rotated", "same"], {
        "OFF": {**key, "status": "off"},
        "LIMITED": {**key, "sessionPolicy": statement(Effect="Allow", Action="s3:GetObject")}})
    assert {name for name, said in move(server, tmp, "--check").items() if "to be" in said} == set(later) - {"same"}
    assert all(sees(server, name) == both for name in later)
    move(server, tmp, status=0)
    assert {name: sees(server, name) for name in later} == later
    assert sees(server, "rotated", "another-secret") == sees(server, "OWN") == both
    move(server, tmp, "--check", status=0)

    write_export(tmp, *first)
    move(server, tmp, status=0)
    assert all(sees(server, name) == both for name in later)
    write_export(tmp, people, {"same": "not-in-the-export"}, people)
    assert move(server, tmp)["same"].startswith("revoked: policy") and sees(server, "OWN") == unknown

    write_export(tmp, {"stranger": {}}, {"stranger": "all"})
    move(server, tmp, "--source", "second", status=0)
    assert sees(server, "stranger") == sees(server, "left") == both


def test_a_key_that_was_restricted_here_does_not_return_without_that(make_server, tmp):
    server = make_server("--minio-admin")
    minio = Admin(server, *server.credentials)
    changes = {"OFF": {"newStatus": "off"}, "ENDING": {"newExpiration": "2999-01-01T00:00:00Z"},
               "NARROW": {"newPolicy": statement(Effect="Allow", Action="s3:GetObject")}, "NAMED": {"newName": "x"}}
    changes["SOONER"] = changes["ENDING"]
    keys = dict.fromkeys([*changes, "ROTATED"], {"parent": "ann"})
    keys |= dict.fromkeys(["SOONER", "NAMED"], {"parent": "ann", "expiration": "3999-01-01T00:00:00.123456Z"})
    write_export(tmp, {"ann": {}}, members=["ann"], keys=keys)
    move(server, tmp, status=0)
    for key, change in changes.items():
        minio("POST", "update-service-account", change, accessKey=key)
    server.cli("key", "rotate", "ROTATED")
    for there in {}, keys:
        write_export(tmp, {"ann": {}}, members=["ann"], keys=there)
        move(server, tmp, status=0)
        move(server, tmp, "--check", status=0)
        assert [key for key in keys if sees(server, key) != "InvalidAccessKeyId"] == (["NAMED"] if there else [])
    minio("POST", "update-service-account", {"newStatus": "on"}, accessKey="NARROW")
    assert sees(server, "NARROW") == "AccessDenied"


def test_a_secret_that_was_replaced_here_stays_until_minio_has_a_new_one(make_server, tmp):
    server = make_server("--minio-admin")
    minio = Admin(server, *server.credentials)
    write_export(tmp, {"ann": {}}, members=["ann"], keys={"LEAKED": {"parent": "ann"}})
    move(server, tmp, status=0)
    minio("PUT", "add-user", {"secretKey": "secret-of-here"}, accessKey="ann")
    minio("POST", "update-service-account", {"newSecretKey": "secret-of-here"}, accessKey="LEAKED")
    move(server, tmp, status=0)
    for key in "ann", "LEAKED":
        assert (sees(server, key), sees(server, key, "secret-of-here")) == ("SignatureDoesNotMatch", [])
    new = {"secretKey": "secret-of-minio"}
    write_export(tmp, {"ann": new}, members=["ann"], keys={"LEAKED": {"parent": "ann", **new}})
    move(server, tmp, status=0)
    assert sees(server, "ann", "secret-of-minio") == sees(server, "LEAKED", "secret-of-minio") == []


def test_each_minio_revokes_only_its_own_users(make_server, tmp):
    server = make_server()
    for export in "ann bob backup", "cat dan backup", "Ann host$", "", "ann bob backup", "cat backup":
        write_export(tmp, dict.fromkeys(export.split(), {}), members=export.split())
        move(server, tmp, status=0)
    assert [name for name in "ann bob backup cat dan Ann host$".split() if sees(server, name) != []] == ["dan"]


def test_what_is_imported_goes_by_its_bare_name(make_server, tmp):
    def document(content):
        Path(tmp, "policy").write_text(json.dumps(content))
        return f"{tmp}/policy"

    server = make_server()
    write_export(tmp, {"ann": {}}, members=["ann"])
    move(server, tmp, status=0)
    root, ann = server.client(), S3("127.0.0.1", server.port, "ann", "secret-of-ann")
    root.create_bucket(Bucket="bkt")
    root.put_bucket_policy(Bucket="bkt", Policy=json.dumps(statement(
        Effect="Deny", Action="s3:DeleteObject", Resource="arn:aws:s3:::bkt/*",
        Principal={"AWS": "arn:aws:iam:::user/ann"})))
    assert b"may_open" not in server.cli("policy", "apply", document({"version": 1, "bucket": "bkt", "rules": [
        {"name": "hers", "privacy": {"sealing": "cluster", "may_open": ["ann"]}}]})).stderr
    assert [ann.request(method, "bkt", "a").status for method in ("PUT", "GET", "DELETE")] == [200, 200, 403]
    server.cli("event", "target", "add", "hook", "--url", server.endpoint, "--users", "ann")
    assert notify(SimpleNamespace(s3=server.client("ann", "secret-of-ann")), "bkt", "hook") == "OK"

    lister = document(statement(Effect="Allow", Action=["godwit:AdminGroups", "godwit:AdminKeys"], Resource="*"))
    server.cli("user", "add", "bob", "--access-key", "bob", "--secret-key", "secret-of-bob", "--policy", lister)
    done = server.cli("move", "--users", tmp, "--check", check=False,
                      env={"AWS_ACCESS_KEY_ID": "bob", "AWS_SECRET_ACCESS_KEY": "secret-of-bob"})
    assert done.returncode != 0 and b"AccessDenied" in done.stderr, done

    assert b"already exists" in server.cli("user", "add", "ann", check=False).stderr
    for command in ("key add ann", "user policy ann --policy readonly", "group show staff", "group add staff bob",
                    "group rm staff ann", "group policy staff --policy readonly", "group rm staff", "user rm ann"):
        server.cli(*command.split())
    assert b"ann:removed" in server.cli("policy", "show", "bkt").stdout


def test_an_account_of_a_users_name_needs_consent(make_server, tmp):
    server = make_server()
    server.cli("user", "add", "ann", "--access-key", "ann", "--secret-key", "secret-of-ann")
    write_export(tmp, {"ann": {}}, {"ann": "all"})
    assert "godwit user rm ann" in move(server, tmp)["ann"]
    assert move(server, tmp, "--allow-wider-access", status=0)["ann"] == "here already"
    for user in {"status": "disabled"}, {"secretKey": "another-secret"}:
        write_export(tmp, {"ann": user}, {"ann": "all"})
        assert "godwit user rm ann" in move(server, tmp, "--allow-wider-access")["ann"]
    assert users(server) == ["ann"]


def statement(**members):
    return {"Version": "2012-10-17", "Statement": [
        {"Resource": ["arn:aws:s3:::*"], **members}]}


def test_nobody_is_moved_without_what_restricts_them(make_server, export):
    folder, change = export
    server = make_server()
    server.cli("user", "add", "alice")
    change("policies",
           keep=statement(Effect="Deny", Action=["s3:*"], Condition={
               "StringEquals": {"aws:groups": ["editors"]}}),
           ops=statement(Effect="Allow", NotAction=["s3:PutObject"]),
           star=statement(Effect="Allow", Action="*", Resource="*"))
    change("users", grace={"secretKey": "secret-of-grace", "status": "enabled"},
           heidi={"secretKey": "secret with blanks", "status": "enabled"})
    change("groups", former={"status": "disabled", "members": []})
    change("user_mappings", frank={"policy": "readwrite,gone"}, grace={"policy": "star"})
    said = move(server, folder)
    assert "exists here, with different keys" in said["alice"]
    assert "policy keep: the policy uses aws:groups" in said["editors"]
    assert "its group editors was not moved" in said["bob"]
    assert "its user bob was not moved" in said["BOBSERVICE0000000001"]
    assert "policy ops: the policy uses NotAction" in said["carol"]
    assert "policy gone: the policy is missing from MinIO's export" in said["frank"]
    assert "secret key" in said["heidi"]
    assert users(server) == ["/grace", "alice"]
    assert may(server.client("grace", "secret-of-grace").create_bucket, Bucket="hers")
    assert server.cli("user", "list", check=False, env={
        "AWS_ACCESS_KEY_ID": "grace",
        "AWS_SECRET_ACCESS_KEY": "secret-of-grace"}).returncode == 1


@pytest.mark.parametrize("text, reason", [
    (None, "No such file"), ("[]", "is not a JSON object"), ('{"a":', "groups.json: ")])
def test_a_damaged_export_moves_nobody(server, export, text, reason):
    path = os.path.join(export[0], "groups.json")
    os.unlink(path)
    if text is not None:
        with open(path, "w") as file:
            file.write(text)
    done = server.cli("move", "--users", export[0], check=False)
    assert done.returncode == 2 and path in done.stderr.decode()
    assert reason in done.stderr.decode()
    assert users(server) == []


def test_an_export_that_is_still_packed_is_refused(server, export):
    packed = shutil.make_archive(export[0], "zip", export[0])
    done = server.cli("move", "--users", packed, check=False)
    assert done.returncode == 2 and b"unzip the export" in done.stderr


def test_mc_shows_and_detaches_an_imported_policy(make_server):
    server = make_server("--minio-admin")
    move(server, EXPORT)
    minio = Admin(server, *server.credentials)
    assert minio("GET", "user-info", accessKey="carol")["policyName"] == "ops,readonly"
    minio("POST", "idp/builtin/policy/detach", {"policies": ["readonly"], "user": "carol"})
    assert minio("GET", "user-info", accessKey="carol")["policyName"] == "ops"


def test_a_key_whose_policy_is_empty_in_all_fields_has_its_users_rights(make_server, tmp):
    server = make_server()
    server.cli("mb", "logs")
    write_export(tmp, {"ann": {}}, members=["ann"], keys={
        "INHERITS": {"parent": "ann", "sessionPolicy": {"Version": "", "Statement": None}},
        "NOTHING": {"parent": "ann", "sessionPolicy": {"Version": "2012-10-17", "Statement": None}}})
    move(server, tmp)
    assert [sees(server, key) for key in ("INHERITS", "NOTHING")] == [["logs"], "InvalidAccessKeyId"]
