"""Goal: `godwit apply`, `server --apply` and the chart make a store what a file declares, as often
as they are run, and change nothing if any part is invalid.

Method: files are applied to one shared server, and judged by what its clients can then do.
"""
import json
import os
import pathlib
import re
import shutil
import subprocess

import jsonschema
import pytest
import yaml

from rig import ROOT
from rig.documented import Documents
from rig.server import GODWIT, Server, environment, free_port, run_godwit
from rig.util import eventually, refused

SECRET = "first-secret-0123456789"
SCHEMA = json.loads(pathlib.Path(ROOT, "docs/apply.schema.json").read_text())
DOCS = Documents()


def shown(language):
    return re.search(rf"```{language}\n(.*?)```", DOCS.texts["APPLY.md"], re.S).group(1)


def key(name, file="secret"):
    return {"access_key": name, "secret_key_file": file}


def allow(action, resource, **more):
    return {"Version": "2012-10-17",
            "Statement": [{"Effect": "Allow", "Action": action, "Resource": resource, **more}]}


def rules(bucket, **rule):
    return {"version": 1, "bucket": bucket, "rules": [{"name": "r", **rule}]}


def write(folder, declared):
    (folder / "secret").write_text(SECRET + "\n")
    (folder / "store.json").write_text(json.dumps(declared, indent=1))
    return str(folder / "store.json")


def apply(server, folder, declared, *more):
    done = run_godwit("apply", write(folder, declared), "--data", server.data, *more)
    assert SECRET not in done.stdout + done.stderr
    if done.returncode == 0:
        jsonschema.validate(declared, SCHEMA)
    return done


def asked(server, *words):
    return json.loads(server.cli(*words, "--json").stdout)


def test_the_page_works_as_it_stands(tmp_path):
    def sh(command):
        return subprocess.run(command.replace("godwit", os.path.abspath(GODWIT), 1), shell=True, cwd=tmp_path,
                              env=environment(), text=True, capture_output=True, check=True).stdout

    draw, check, write_it, serve = DOCS.commands["APPLY.md"]
    jsonschema.validate(json.loads(shown("json")), SCHEMA)
    (tmp_path / "store.json").write_text(shown("json"))
    sh(draw)
    store = Server(data=str(tmp_path / "data"))
    try:
        differences = sh(check)
        assert "bucket uploads: versioning: off -> on\n" in differences
        assert "user app: add the key APPKEY\n" in differences
        assert store.client().list_buckets()["Buckets"] == []
        assert sh(write_it) == differences and sh(write_it) == "no difference\n"
        app = store.client("APPKEY", (tmp_path / "app.secret").read_text().strip())
        stored = app.put_object(Bucket="uploads", Key="a", Body=b"a")
        assert stored["VersionId"] and stored["ServerSideEncryption"] == "AES256"
        with refused(403):
            app.put_object(Bucket="assets", Key="a", Body=b"a")
        store.client().delete_bucket(Bucket="assets")
        store.stop()
        assert serve.split()[:5] == ["godwit", "server", "--data", "./data", "--apply"]
        store.flags = ["--apply", str(tmp_path / serve.split()[5])]
        store.start()
        assert asked(store, "bucket", "show", "assets")["public_read"] == "on"
    finally:
        store.close()


def test_the_file_in_the_place_of_an_mc_script_works(server, tmp_path):
    (tmp_path / "web.secret").write_text(SECRET)
    declared = json.loads(re.findall(r"```json\n(.*?)```", DOCS.texts["APPLY.md"], re.S)[1])
    assert apply(server, tmp_path, declared).returncode == 0
    assert server.client("web", SECRET).put_object(Bucket="media", Key="tmp/a")["Expiration"]
    assert server.raw().get("media", "tmp/a", sign=False).status == 200
    assert apply(server, tmp_path, declared).stdout == "no difference\n"


def test_every_setting_is_applied_once_and_can_be_changed(server, tmp_path):
    server.cli("kms", "add", "declared")
    bucket = {"retention": "governance:30d", "kms_key": "declared", "public_read": True,
              "compression": "zstd", "ec": "4+1", "policy": rules("every", retention={"maximum": "180d"}),
              "bucket_policy": allow("s3:ListBucket", "arn:aws:s3:::every", Principal="*")}
    user = {"policy": allow(["s3:GetObject", "s3:PutObjetc"], "*"), "keys": [key("EVERYKEY")]}
    declared = {"buckets": {"every": bucket}, "users": {"every": user}}
    done = apply(server, tmp_path, declared)
    assert done.returncode == 0, done.stderr
    for warning in "Object Lock can never", "anyone who can reach", "is deleted 180 days after", "PutObjetc":
        assert re.search(f"^warning: .*{warning}", done.stderr, re.M), done.stderr
    now = asked(server, "bucket", "show", "every")
    assert [now[name] for name in ("versioning", "retention", "kms_key", "public_read", "compression", "ec")] == \
        ["on", "governance:30d", "declared", "on", "zstd", "4+1"]
    assert asked(server, "policy", "show", "every") == bucket["policy"]
    assert "s3:ListBucket" in server.client().get_bucket_policy(Bucket="every")["Policy"]
    assert json.loads(apply(server, tmp_path, declared, "--json").stdout) == {"differences": []}

    (tmp_path / "other").write_text("second-secret-0123456789")
    bucket.update(retention="off", ec="default")
    user.update(policy="readwrite", keys=[key("EVERYKEY", "other")])
    done = apply(server, tmp_path, declared)
    assert "retention: governance:30d -> off" in done.stdout and "second-secret" not in done.stdout
    assert not asked(server, "bucket", "show", "every")["ec_set"]
    server.client("EVERYKEY", "second-secret-0123456789").put_object(Bucket="every", Key="a", Body=b"")
    with refused(403):
        server.client("EVERYKEY", SECRET).list_buckets()

    done = apply(server, tmp_path, {"users": {"every": {"policy": ""}}})
    assert "also has the key EVERYKEY" in done.stderr
    with refused(403, "AccessDenied"):
        server.client("EVERYKEY", "second-secret-0123456789").put_object(Bucket="every", Key="a", Body=b"")
    assert asked(server, "policy", "show", "every") == bucket["policy"]
    assert "-secret-" not in server.log(10000) + server.cli("audit", "ls", "--json").stdout.decode()


def test_a_repeated_file_undoes_no_later_restriction(server, tmp_path):
    def state():
        now = asked(server, "bucket", "show", "again")
        return ([now[name] for name in ("public_read", "encryption", "versioning")], asked(server, "policy", "show", "again"),
                "ListBucket" in server.raw().request("GET", "again", query={"policy": ""}).body.decode(),
                server.raw().request("POST", path="/-/apply", query={"user": "again", "check": ""}, body=b"{}").body.count(b"s3:*"))

    bucket = {"public_read": "on", "encryption": "off", "versioning": "off", "policy": rules("again", retention={"maximum": "1y"}),
              "bucket_policy": allow("s3:ListBucket", "arn:aws:s3:::again", Principal="*")}
    declared = {"buckets": {"again": bucket}, "users": {"again": {"policy": allow("s3:*", "*")}}}
    assert apply(server, tmp_path, declared).returncode == 0
    server.client().delete_bucket_policy(Bucket="again")
    server.cli("bucket", "set", "again", "--encryption", "on", "--versioning", "on")
    (tmp_path / "rules.json").write_text(json.dumps(rules("again", privacy={"sealing": "cluster"})))
    server.cli("policy", "apply", str(tmp_path / "rules.json"))
    server.cli("user", "policy", "/again", "--policy", "readonly")
    restricted = state()
    done = apply(server, tmp_path, declared)
    assert (done.returncode, done.stdout, state()) == (0, "no difference\n", restricted), done.stderr
    assert sorted(re.findall(r"(\w+) was changed in the store", done.stderr)) == sorted([*bucket, "policy"])

    bucket["bucket_policy"]["Statement"][0]["Sid"] = "changed"
    assert apply(server, tmp_path, declared).returncode == 0
    assert state() == (*restricted[:2], True, restricted[3])


def test_a_repeated_file_takes_away_what_was_granted_later(server, tmp_path):
    bucket = {"public_read": "off", "bucket_policy": allow("s3:PutObject", "arn:aws:s3:::closed/x", Effect="Deny", Principal="*")}
    declared = {"buckets": {"closed": bucket}, "users": {"closed": {"policy": "readonly", "keys": [key("CLOSEDKEY")]}}}
    assert apply(server, tmp_path, declared).returncode == 0
    server.cli("bucket", "set", "closed", "--public-read", "on")
    server.cli("user", "policy", "/closed", "--policy", "readwrite")
    assert apply(server, tmp_path, declared).returncode == 0
    assert asked(server, "bucket", "show", "closed")["public_read"] == "off"
    with refused(403, "AccessDenied"):
        server.client("CLOSEDKEY", SECRET).put_object(Bucket="closed", Key="a", Body=b"")
    bucket["public_read"] = "on"
    assert apply(server, tmp_path, declared).returncode == 0
    assert asked(server, "bucket", "show", "closed")["public_read"] == "on"


def test_cors_and_lifecycle_rules_are_put_once_and_removed(server, tmp_path):
    cors = [{"AllowedOrigins": ["https://a.test"], "AllowedMethods": ["GET", "PUT"], "MaxAgeSeconds": 60}]
    expiry = [{"ID": "<tmp>", "Status": "Enabled", "Expiration": {"Days": 7},
               "Filter": {"And": {"Prefix": "tmp/", "Tags": [{"Key": "k", "Value": "v"}]}}}]
    declared = {"buckets": {"ruled": {"cors": {"CORSRules": cors}, "lifecycle": {"Rules": expiry}}}}
    s3 = server.client()
    assert "objects that exist already" in apply(server, tmp_path, declared).stderr
    assert s3.get_bucket_cors(Bucket="ruled")["CORSRules"] == cors
    assert s3.get_bucket_lifecycle_configuration(Bucket="ruled")["Rules"] == expiry
    assert apply(server, tmp_path, declared).stdout == "no difference\n"
    expiry.clear()
    assert apply(server, tmp_path, declared).stdout == "bucket ruled: lifecycle: remove all rules\n"
    with refused(404):
        s3.get_bucket_lifecycle_configuration(Bucket="ruled")


@pytest.mark.parametrize("text, named", [("buckets:\n  a: {}\n", "like YAML"), ("{ // none\n}", "without comments"),
                                         ("# ours\n{}", "without comments"), ('{"$schema": "http://a#b",}', "json: JSON: line")])
def test_yaml_and_comments_are_named(tmp_path, text, named):
    (tmp_path / "store.json").write_text(text)
    done = run_godwit("apply", "store.json", "--data", "none", cwd=tmp_path)
    assert done.returncode == 2 and named in done.stderr


def test_a_file_whose_bucket_policy_denies_root_can_be_repeated_and_mended(server, tmp_path):
    deny = allow("s3:*", ["arn:aws:s3:::shut", "arn:aws:s3:::shut/*"], Effect="Deny", Principal="*",
                 Condition={"Bool": {"aws:SecureTransport": "false"}})
    bucket = {"retention": "governance:2y", "encryption": "on", "public_read": "off", "bucket_policy": deny}
    assert apply(server, tmp_path, {"buckets": {"shut": bucket}}).returncode == 0
    done = apply(server, tmp_path, {"buckets": {"shut": bucket}})
    assert (done.returncode, done.stdout) == (0, "no difference\n"), done.stderr
    for change in {"retention": "governance:2d"}, {"encryption": "off"}:
        done = apply(server, tmp_path, {"buckets": {"before": {}, "shut": {**bucket, **change}}})
        assert done.returncode == 1 and "AccessDenied" in done.stderr
        assert server.raw().request("HEAD", "before").status == 404
    deny["Statement"][0]["Action"] = "s3:GetObject"
    assert apply(server, tmp_path, {"buckets": {"shut": bucket}}).returncode == 0
    assert asked(server, "bucket", "show", "shut")["retention"] == "governance:2y"


@pytest.fixture(scope="module")
def lived_in(server, tmp_path_factory):
    made = asked(server, "account", "add", "tenant")
    server.client(made["access_key"], made["secret_key"]).create_bucket(Bucket="theirs")
    assert apply(server, tmp_path_factory.mktemp("apply"), {
        "buckets": {"locked": {"policy": rules("locked", retention={"minimum": "2d", "mode": "compliance"})},
                    "blocked": {}},
        "users": {"ann": {"keys": [key("ANNKEY")]}}}).returncode == 0
    server.client().put_public_access_block(Bucket="blocked",
                                            PublicAccessBlockConfiguration={"BlockPublicPolicy": True})
    return server


PUBLIC = allow("s3:GetObject", "arn:aws:s3:::blocked/*", Principal="*")


@pytest.mark.parametrize("part, name, item, line, reason", [
    ("buckets", "new", {"versoining": "on"}, "versoining", "is not known"),
    ("buckets", "new", {"ec": "4+2", "object_lock": "maybe"}, "maybe", "is not on or off"),
    ("buckets", "new", {"retention": 30}, "retention", "must be a string"),
    ("buckets", "New_", {}, "New_", "bucket New_"),
    ("buckets", "new", {"ec": "30+30"}, "30+30", "ec: "),
    ("buckets", "new", {"compression": "lzma"}, "lzma", "compression"),
    ("buckets", "new", {"kms_key": "none"}, "kms_key", "there is no key none"),
    ("buckets", "new", {"policy": rules("new", retention={"minimum": "soon"})}, "soon", "minimum"),
    ("buckets", "new", {"policy": rules("old", retention={"hold": True})}, '"old"', "must be new"),
    ("buckets", "new", {"policy": rules("new", privacy={"sealing": "cluster", "key": "none"})},
     '"none"', "there is no key none"),
    ("buckets", "new", {"versioning": "off", "policy": rules("new", retention={"minimum": "1d"})},
     '"policy"', "needs versioning"),
    ("buckets", "new", {"bucket_policy": PUBLIC}, "Resource", "Resource"),
    ("buckets", "new", {"cors": {"CORSRules": [{"AllowedOrigins": ["*"]}]}}, "cors", "AllowedMethod"),
    *(("buckets", "new", {"lifecycle": {"Rules": [{"Status": "Enabled", "Expiration": {"Days": 1}, "Filter": inexact}]}},
       "lifecycle", field) for inexact, field in (
        ({"Prefix": []}, "Prefix:"), ({"Prefix": {}}, "Prefix:"), ({"Tags": []}, "Tags:"), ({"And": {"Tags": []}}, "Tags:"),
        ({"And": {}}, "And:"), ({"Prefixes": []}, "Prefixes:"), ("", "Filter:"))),
    ("buckets", "new", {"lifecycle": {"Rules": [{"Status": "Enabled", "Filter": {}, "Transitions": [
        {"Days": 1, "StorageClass": "COLD"}]}]}}, '"new"', "no class COLD"),
    ("buckets", "theirs", {}, "theirs", "another account"),
    ("buckets", "locked", {"versioning": "off"}, '"off"', "has Object Lock"),
    ("buckets", "locked", {"policy": rules("locked", retention={"minimum": "1d", "mode": "compliance"})},
     '"policy"', "weakens rule r"),
    ("buckets", "blocked", {"bucket_policy": PUBLIC}, "bucket_policy", "public access block"),
    ("buckets", "blocked", {"bucket_policy": PUBLIC, "public_read": "off"}, "bucket_policy", "is off"),
    ("users", "Ann", {}, '"Ann"', "only in case"),
    ("users", "FIRST", {}, '"FIRST"', "only in case"),
    ("users", "bob", {"policy": "readall"}, "readall", "readonly"),
    ("users", "bob", {"policy": allow("s3:*", "*", Effect="Maybe")}, "Maybe", "Effect"),
    ("users", "bob", {"keys": [key("ANNKEY")]}, "    {", "is taken"),
    ("users", "bob", {"keys": [key("BOBKEY"), key("FIRSTKEY", "./secret")]}, '"FIRSTKEY"', "declared twice"),
    ("users", "bob", {"keys": [key("BOBKEY", SECRET)]}, SECRET, "cannot be read"),
    ("users", "bob", {"keys": [key("BOBKEY", "store.json")]}, "    {", "without spaces"),
    ("users", "bob", {"keys": [{"access_key": "BOBKEY", "secret_key": SECRET}]}, SECRET, "is not known"),
])
def test_an_invalid_part_is_named_by_its_line_and_nothing_changes(lived_in, tmp_path, part, name, item, line, reason):
    declared = {"buckets": {"first": {}}, "users": {"first": {"keys": [key("FIRSTKEY")]}}}
    declared[part][name] = item
    done = apply(lived_in, tmp_path, declared)
    assert done.returncode != 0 and reason in done.stderr and done.stdout == "", done.stderr
    number = int(re.search(r"store.json: line (\d+): ", done.stderr).group(1))
    assert line in (tmp_path / "store.json").read_text().splitlines()[number - 1], done.stderr
    assert lived_in.raw().request("HEAD", "first").status == 404
    assert lived_in.raw().request("GET", path="/-/keys", query={"user": "first"}).status == 404


def test_only_root_may_apply(server, tmp_path):
    made = asked(server, "user", "add", "admin", "--policy", "consoleAdmin")
    done = server.cli("apply", write(tmp_path, {"users": {"more": {}}}), check=False, env={
        "AWS_ACCESS_KEY_ID": made["access_key"], "AWS_SECRET_ACCESS_KEY": made["secret_key"]})
    assert done.returncode != 0 and b"not authorized" in done.stderr


def test_a_malformed_file_stops_the_start(tmp_path):
    (tmp_path / "store.json").write_text('{\n"buckets": {,}}')
    done = run_godwit("server", "--data", "data", "--listen", "127.0.0.1:0", "--apply", "store.json", cwd=tmp_path)
    assert done.returncode == 2 and "line 2" in done.stderr and not (tmp_path / "data").exists()


def test_no_server_of_a_cluster_is_ready_before_the_file_is_applied(make_server, tmp_path):
    """All of them wait for a master key, and then race for the same changes."""
    file = write(tmp_path, {"buckets": {"shared": {"kms_key": "late", "versioning": "on"}},
                            "users": {"app": {"policy": "readwrite", "keys": [key("APPKEY")]}}})
    (tmp_path / "join").write_text("j" * 40)
    peers = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    servers = [make_server("--cluster", peer, "--apply", file, "--join-secret-file", str(tmp_path / "join"),
                           "--drives", "2", *[word for other in peers for word in ("--peer", other)], start=False)
               .start(wait=False) for peer in peers]
    for s in servers:
        eventually(lambda: "there is no key late" in s.log(1000), timeout=120)
        assert s.health("ready") == 503
    eventually(lambda: run_godwit("kms", "add", "late", "--data", servers[0].data).returncode == 0)
    for s in servers:
        s.wait_ready(120)
        assert s.client("APPKEY", SECRET).get_bucket_versioning(Bucket="shared")["Status"] == "Enabled"
        assert SECRET not in s.log(1000)


@pytest.mark.skipif(not shutil.which("helm"), reason="PATH must have helm")
def test_the_chart_hands_its_values_to_the_servers(server, tmp_path):
    def render(values):
        text = subprocess.run(["helm", "template", "godwit", f"{ROOT}/packaging/helm/godwit", "-f", "-"],
                              input=values, text=True, capture_output=True, check=True).stdout
        kinds = {item["kind"]: item for item in yaml.safe_load_all(text) if item}
        return kinds["ConfigMap"]["data"], kinds["StatefulSet"]["spec"]["template"]

    files, pod = render(shown("yaml"))
    assert "\napply = /config/apply.json\n" in files["godwit.conf"]
    assert {"name": "users", "mountPath": "/secrets/users", "readOnly": True} in \
        pod["spec"]["containers"][0]["volumeMounts"]
    assert [v["secret"]["secretName"] for v in pod["spec"]["volumes"] if v["name"] == "users"] == ["app-keys"]
    declared = json.loads(files["apply.json"].replace("/secrets/users/app", "secret"))
    assert apply(server, tmp_path, declared).returncode == 0
    assert server.client("APPKEY", SECRET).put_object(Bucket="uploads", Key="a", Body=b"")["VersionId"]
    assert render(shown("yaml").replace("readwrite", "readonly"))[1]["metadata"] != pod["metadata"]
    assert "apply" not in render("{}")[0]["godwit.conf"]


def test_standard_input_finds_its_secrets_in_the_current_folder(server, tmp_path):
    declared = pathlib.Path(write(tmp_path, {"users": {"piped": {"keys": [key("PIPEDKEY")]}}})).read_bytes()
    subprocess.run([GODWIT, "apply", "-", "--data", server.data], input=declared, cwd=tmp_path,
                   env=environment(), check=True)
    assert b"PIPEDKEY" in server.cli("key", "ls", "piped").stdout
