"""Goal: under the name `minio`, what applications are used to works and opens nothing else, and the webhooks of
MinIO's variables get MinIO's messages. Under its own name, Godwit keeps AWS's answers.

Method: tests/interop/beside_minio.py compares these answers with a real MinIO's.
"""
import contextlib
import hashlib
import json
import time

import pytest

from rig.access.minio_admin import Admin
from rig.as_minio import KEYS, Minio
from rig.beside_minio import answers, scenes
from rig.edge.edge_gateway import Ca
from rig.events.receiver import Receiver
from rig.remotes.link_ends import restore
from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.s3.s3http import S3
from rig.s3.sigv4 import amz_date
from rig.server import Server
from rig.util import eventually

PUBLIC = {"x-amz-acl": "public-read"}
ASKS = scenes.ORIGIN | {"Access-Control-Request-Method": "GET"}


@pytest.fixture(scope="module", params=["minio", "godwit"])
def store(request, tmp_path_factory):
    top = tmp_path_factory.mktemp("habits")
    server = Minio(top, top / "data") if request.param == "minio" else Server(flags=["--minio-admin"])
    s = answers.Store(server.port, server.credentials)
    s.server, s.as_minio = server, request.param == "minio"
    for bucket in "app", "web", "blocked":
        s.root(None, "PUT", bucket)
        s.root(None, "PUT", f"{bucket}/a", "x", {"Content-Type": "image/png"})
    s.root(None, "PUT", "web?policy", json.dumps(scenes.policy(("s3:GetObject", "web/*"), Principal="*")))
    s.user, s.service = scenes.add_user(s, "app", scenes.policy(
        ("s3:GetObject s3:PutObject", "app/* blocked/*"), ("s3:CreateBucket", "made")))
    yield s
    server.close()


def test_a_public_acl_is_dropped(store):
    everybody = {"x-amz-grant-read": 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'}
    replies = [store.user("puts", "PUT", "app/put", "x", PUBLIC), store.user("grants", "PUT", "app/granted", "x", everybody),
               store.user("copies", "PUT", "app/copy", headers=PUBLIC | {"x-amz-copy-source": "app/a"}),
               store.user("begins", "POST", "app/parts?uploads", headers=PUBLIC),
               store.user.form("posts", "app", {"key": "form", "acl": "public-read"}),
               store.user("makes", "PUT", "made", headers=PUBLIC)]
    assert [reply.status < 300 for reply in replies] == [store.as_minio] * len(replies)
    for target in ("app/put", "app/granted", "app/copy", "app/form", "made") * store.as_minio:
        assert b"AllUsers" not in store.root(None, "GET", f"{target}?acl").body
    store.root(None, "PUT", "app/kept", "x", PUBLIC)
    assert (b"AllUsers" in store.root(None, "GET", "app/kept?acl").body) != store.as_minio

    store.root(None, "PUT", "blocked?publicAccessBlock",
               "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>")
    for target, headers in (("blocked/b", PUBLIC), ("web/b", PUBLIC), ("app/a?acl", PUBLIC),
                            ("app/b", {"x-amz-grant-read": "id=" + "0" * 64})):
        assert store.user(target, "PUT", target, headers=headers).status == 403


def test_a_public_acl_is_dropped_where_acls_are_disabled(store):
    root = store.root
    root(None, "PUT", "plain", headers={"x-amz-object-ownership": "BucketOwnerEnforced"})
    replies = [root("puts", "PUT", "plain/a", "x", PUBLIC), root("begins", "POST", "plain/parts?uploads", headers=PUBLIC),
               root("copies", "PUT", "plain/copy", headers=PUBLIC | {"x-amz-copy-source": "app/a"}),
               root.form("posts", "plain", {"key": "form", "acl": "public-read"})]
    assert [reply.status < 300 for reply in replies] == [store.as_minio] * len(replies)
    assert root("sets", "PUT", "plain?acl", headers=PUBLIC).status == 400
    assert root.s3.get("plain", "a", sign=False).status == 403


def test_a_public_link_may_ask_only_for_a_download(store):
    for name, value, downloads in (
            ("content-disposition", "attachment", True), ("content-disposition", 'Attachment; filename="b.png"', True),
            ("content-type", "application/octet-stream", True), ("content-disposition", "inline", False),
            ("content-disposition", "attachments", False), ("content-type", "text/html", False),
            ("content-type", "application/octet-stream, text/html", False), ("content-encoding", "attachment", False)):
        reply = store.root.s3.get("web", "a", query={f"response-{name}": value}, sign=False)
        assert (reply.status, reply.headers.get(name) == value) == ((200, True) if downloads and store.as_minio else (400, False))
    private = store.root.s3.get("app", "a", query={"response-content-disposition": "attachment"}, sign=False)
    assert private.status == (403 if store.as_minio else 400)


def test_a_service_account_reads_only_its_own_entry(store):
    store.root.admin(None, "PUT", "add-service-account", {"targetUser": "app", "accessKey": "sibling", "secretKey": "sibling-secret"})
    service = Admin(store, *store.service.keys)
    assert service.send("GET", "info-service-account", accessKey="app-key").status == (200 if store.as_minio else 403)
    for method, call, key in ("GET", "info-service-account", "sibling"), ("DELETE", "delete-service-account", "app-key"):
        assert service.refusal(method, call, accessKey=key) == (403, "AccessDenied")


def test_repeats_and_missing_things_succeed_as_at_minio(store):
    root, anonymous = store.root, store.anonymous
    replies = [root("aborts", "DELETE", "app/a?uploadId=unknown"), root("aborts again", "DELETE", "app/a?uploadId=" + "0" * 32),
               root("asks", "GET", "app?policyStatus"), root.admin("removes", "DELETE", "remove-canned-policy", name="gone"),
               anonymous("asks for all", "OPTIONS", "", headers=ASKS), anonymous("asks", "OPTIONS", "absent/a", headers=ASKS)]
    assert [reply.status < 300 for reply in replies] == [store.as_minio] * len(replies)
    root(None, "PUT", "web/b", "x")
    assert [b"<NextMarker>" in root(None, "GET", "web?max-keys=1").body,
            "etag" in root(None, "PUT", "web/c", headers={"x-amz-copy-source": "web/a"}).headers] == [store.as_minio] * 2
    for path in "-/metrics", "minio/health/live":
        for method in "GET", "OPTIONS":
            assert "access-control-allow-origin" not in root.s3.request(method, path=f"/{path}", headers=ASKS, sign=False).headers


def test_a_session_needs_no_region(store):
    assert store.user.sts("assumes", "", Action="AssumeRole").status == (200 if store.as_minio else 400)


def test_a_link_drops_only_an_unsigned_acl(store):
    root = store.root
    for n, headers in enumerate(({"X-Amz-Acl": "private"}, PUBLIC, {"x-amz-grant-read": "id=" + "0" * 64})):
        assert root.link(f"links {n}", "PUT", "app/linked", headers=headers).status == (200 if store.as_minio else 403)
        assert root.s3.get("app", "linked", query={"acl": ""}).body.count(b"<Grant>") == store.as_minio
    assert root.link("links to an ACL", "PUT", "app/a", [("acl", "")], PUBLIC).code == "AccessDenied"
    assert root.link("links with tags", "PUT", "app/a", headers={"x-amz-tagging": "k=v"}).code == "AccessDenied"


def test_a_user_changes_only_its_own_password(store):
    def change(caller, name, **more):
        return Admin(store, *caller.keys).send("PUT", "add-user", {"secretKey": "a-new-secret", **more}, accessKey=name).status

    user, service = scenes.add_user(store, "ann", "readwrite")
    barred, _ = scenes.add_user(store, "bob", {"Statement": [{"Effect": "Deny", "Action": "admin:CreateUser"}]})
    assert [change(user, "app"), change(user, "new"), change(user, "ann", status="disabled"), change(service, "ann"),
            change(service, "ann-key"), change(barred, "bob")] == [403] * 6
    assert change(user, "ann", status="enabled") == (200 if store.as_minio else 403)
    assert [store.caller("ann", "ann", secret).s3.get("app", "a").status == 200
            for secret in ("a-new-secret", user.keys[1])] == [store.as_minio, not store.as_minio]


@pytest.mark.parametrize("name, call", [("consoleAdmin", "groups"), ("diagnostics", "info")])
def test_a_copy_of_a_built_in_policy_allows_its_calls(store, name, call):
    root = Admin(store, *store.root.keys)
    shown = root("GET", "info-canned-policy", name=name)
    assert shown == root("GET", "list-canned-policies")[name] == root("GET", "info-canned-policy", name=name, v="2")["Policy"]
    user, _ = scenes.add_user(store, f"like-{name}", shown)
    assert Admin(store, *user.keys).send("GET", call).status == (200 if store.as_minio else 403)


def test_what_godwit_lacks_is_refused_by_its_cause(store):
    large = scenes.policy(("s3:GetObject s3:ListBucket", " ".join(f"customer-{n} customer-{n}/*" for n in range(170))))
    assert b"split the policy" in Admin(store, *store.root.keys).send("PUT", "add-canned-policy", large, name="large").body


def test_a_misspelt_deny_is_refused_under_either_name(store):
    misspelt = scenes.policy(("s3:DeleteObjects", "app/*"), Effect="Deny")
    reply = Admin(store, *store.root.keys).send("PUT", "add-canned-policy", misspelt, name="slip")
    assert reply.status == 400 and b"s3:DeleteObjects" in reply.body


def session_of(store, document):
    """Returns a function like a caller, for a session of root with this policy."""
    reply = store.root.sts(None, Action="AssumeRole", Policy=json.dumps(document))
    access, secret, token = (reply.xml.findtext(".//{*}" + name) for name in ("AccessKeyId", "SecretAccessKey", "SessionToken"))
    caller = store.caller("session", access, secret)
    return lambda what, method, target, **headers: caller(what, method, target, headers=headers | {"x-amz-security-token": token})


def test_a_lock_is_shown_to_those_who_may_read_it(store):
    store.root(None, "PUT", "court", headers={"x-amz-bucket-object-lock-enabled": "true"})
    store.root(None, "PUT", "court/a", "x", {"x-amz-object-lock-legal-hold": "ON", "x-amz-object-lock-mode": "GOVERNANCE",
                                             "x-amz-object-lock-retain-until-date": "2999-01-01T00:00:00Z"})
    store.root(None, "PUT", "court?policy", json.dumps(scenes.policy(("s3:GetObject", "court/*"), Principal="*")))
    hold, retention = {"legal-hold"}, {"mode", "retain-until-date"}

    def shown(caller):
        return [{name.removeprefix("x-amz-object-lock-") for name in caller(None, method, "court/a").headers if "object-lock" in name}
                for method in ("GET", "HEAD")]

    assert shown(store.anonymous) == [set()] * 2
    assert shown(store.root) == [hold | retention] * 2
    for action, parts in (("GetObject", set()), ("GetObjectLegalHold", hold), ("GetObjectRetention", retention),
                          ("Get*", hold | retention), ("ReplicateObject", hold | retention)):
        user = session_of(store, scenes.policy((f"s3:GetObject s3:{action}", "court/*")))
        assert shown(user) == [parts] * 2, action


def test_a_bearer_token_of_an_application_is_ignored(store):
    replies = [store.anonymous.s3.get(bucket, "a", headers={"Authorization": "Bearer abc"}, sign=False) for bucket in ("web", "app")]
    assert [reply.status for reply in replies] == ([200, 403] if store.as_minio else [400, 400])


def test_a_signature_without_the_header_of_the_hash_is_that_of_an_empty_body(store):
    def send(method, path, body=b"", hashed=b"", query=(), secret=store.root.keys[1]):
        s3, date = S3("127.0.0.1", store.port, store.root.keys[0], secret), amz_date(time.time())
        headers = [("Host", s3.netloc), ("x-amz-date", date)]
        signature = s3.signer.signature(method, path, query, headers, ["host", "x-amz-date"], hashlib.sha256(hashed).hexdigest(), date)
        reply = s3.request(method, path=path, query=query, body=body, sign=False, headers={
            "x-amz-date": date, "Authorization": f"AWS4-HMAC-SHA256 Credential={store.root.keys[0]}/{s3.signer.scope(date)}, "
                                                 f"SignedHeaders=host;x-amz-date, Signature={signature}"})
        return reply.code if reply.status >= 300 else reply.body

    got = [send("PUT", "/app/curl", b"sent"), send("GET", "/app/curl"), send("GET", "/app/curl", secret="another-secret"),
           send("PUT", "/app/curl", b"sent", b"sent"), send("PUT", "/app", b"{}", query=[("policy", "")]), send("DELETE", "/app/curl")]
    assert got == ([b"", b"sent", "SignatureDoesNotMatch", "InvalidRequest", "XAmzContentSHA256Mismatch", b""]
                   if store.as_minio else ["InvalidRequest"] * 6)


@pytest.mark.parametrize("secret, fits", [("correct horse battery", True), ("grüne Wiese", True), ("two\nlines here", False),
                                          ("encrypted at rest", False)])
def test_a_secret_may_be_a_phrase(store, secret, fits):
    reply = Admin(store, *store.root.keys).send("PUT", "add-user", {"secretKey": secret, "status": "enabled"}, accessKey="poet")
    assert reply.status == (200 if fits and store.as_minio else 400)
    assert store.caller("poet", "poet", secret).sts(f"signs with {secret}", Action="GetCallerIdentity").status == (
        200 if reply.status == 200 else 403)


@pytest.fixture(scope="module")
def alike(tmp_path_factory):
    top = tmp_path_factory.mktemp("alike")
    server = Minio(top, top / "data", env=KEYS)
    yield answers.Store(server.port, server.credentials)
    server.close()


def test_under_its_name_a_bucket_policy_has_minios_meaning(alike):
    scenes.meanings_of_policies(alike)
    assert [facts["answer"] for facts in alike.notes.values()] == ["refused"] * 4 + ["200", "403", "200", "403", "403", "403"]
    shown = alike.root(None, "GET", "meant?policy").body
    alike.root(None, "PUT", "meant?policy", shown)
    assert alike.root(None, "GET", "meant?policy").body == shown and b"PrincipalType" not in shown


def test_under_its_name_a_bucket_policy_is_edited_by_its_statements(alike):
    root, everybody = alike.root, {"Principal": {"AWS": ["*"]}}
    root(None, "PUT", "edited")
    for name in "abc":
        root(None, "PUT", f"edited/{name}/x", "x")
    document = scenes.policy(*(("s3:GetObject", f"edited/{name}/*") for name in "cab"), **everybody) | {"Id": "mine"}
    document["Statement"][1]["Sid"] = "Leaves"
    document["Statement"][2]["Condition"] = {"IpAddress": {"aws:SourceIp": ["127.0.0.0/8"]}}
    terse = json.dumps(document, indent=2).replace('"AWS": [\n          "*"\n        ]', '"AWS": "*"')
    root(None, "PUT", "edited?policy", terse)
    shown = json.loads(root(None, "GET", "edited?policy").body)
    assert shown == document and '"AWS": "*"' in terse
    shown["Statement"] = [statement for statement in shown["Statement"] if statement.get("Sid") != "Leaves"]
    root(None, "PUT", "edited?policy", json.dumps(shown))
    assert [root.s3.get("edited", f"{name}/x", sign=False).status for name in "abc"] == [403, 200, 200]

    large = scenes.policy(*(("s3:GetObject", f"edited/{n}/*") for n in range(150)), **everybody)
    assert b"together exceed" in root("is too large", "PUT", "edited?policy", json.dumps(large)).body
    assert json.loads(root(None, "GET", "edited?policy").body) == shown


def test_under_its_name_a_migration_brings_the_bucket_policy(tmp_path):
    document = scenes.policy(("s3:GetObject", "photos/*"), ("s3:GetObject", "photos/secret"), Principal="*")
    document["Statement"][1]["Effect"] = "Deny"
    with contextlib.closing(OldStore()) as old, contextlib.closing(
            Minio(tmp_path, tmp_path / "data", env=KEYS)) as new:
        new.data = str(tmp_path / "data" / ".godwit")
        old.documents["policy"] = json.dumps(document)
        for key in "open", "secret":
            old.put(key, b"x")
        Move(new, old.endpoint, old.credentials, tmp_path).look()
        assert [new.raw().get("photos", key, sign=False).status for key in ("open", "secret")] == [200, 403]
        assert new.raw().get("photos", "secret").status == 200


def test_under_its_name_a_session_policy_has_minios_meaning(alike):
    root = alike.root
    root(None, "PUT", "lent")
    root(None, "PUT", "lent/secret/a", "x")
    document = scenes.policy(("s3:GetObject s3:PutObject s3:DeleteObject s3:DeleteObjectVersion s3:ListBucket",
                              "lent/* " + " ".join(f"other-{n}/*" for n in range(50))))  # its translation would not fit a token
    document["Statement"] += scenes.policy(("s3:GetObject s3:DeleteObject", "lent/secret/*"), Effect="Deny")["Statement"]
    session = session_of(alike, document)
    assert [session(f"{method} {target}", method, target, **more).status for method, target, more in (
        ("GET", "lent/secret/a?versionId=null", {}), ("DELETE", "lent/secret/a?versionId=null", {}), ("GET", "lent", {}),
        ("PUT", "lent/b", {"x-amz-tagging": "a=b"}), ("GET", "lent/b?versionId=null", {}))] == [403, 403, 200, 200, 200]
    misspelt = json.dumps(scenes.policy(("s3:DeleteObjects", "lent/*"), Effect="Deny"))
    assert root.sts("misspells", Action="AssumeRole", Policy=misspelt).status == 400


def test_under_its_name_an_anonymous_upload_cannot_publish_itself(alike):
    root, anonymous = alike.root, alike.anonymous
    root(None, "PUT", "drop")
    root(None, "PUT", "drop?policy", json.dumps(scenes.policy(("s3:PutObject", "drop/*"), Principal="*")))
    anonymous(None, "PUT", "drop/put", "x", PUBLIC)
    anonymous(None, "PUT", "drop/granted", "x", {"x-amz-grant-read": 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'})
    anonymous.form(None, "drop", {"key": "form", "acl": "public-read"})
    upload = anonymous(None, "POST", "drop/parts?uploads", headers=PUBLIC).xml.findtext("{*}UploadId")
    part = anonymous(None, "PUT", f"drop/parts?partNumber=1&uploadId={upload}", "x")
    anonymous(None, "POST", f"drop/parts?uploadId={upload}", scenes.completion((1, part.headers["etag"])))
    for key in "put", "granted", "form", "parts":
        assert [root.s3.get("drop", key, sign=sign).status for sign in (True, False)] == [200, 403], key


@pytest.mark.parametrize("action, key, status", [
    ("s3:Delete*", "aws:SourceIp", 200), ("s3:ForceDeleteBucket", "s3:x-amz-storage-class", 200), ("admin:ServerTrace", "aws:SourceIp", 200),
    ("*", "aws:SourceIp", 200), ("kms:CreateKey", "aws:SourceIp", 200), ("s3:Delte*", "aws:SourceIp", 400),
    ("s4:GetObject", "aws:SourceIp", 400), ("admin:CreateUsr", "aws:SourceIp", 400), ("s3:PutObject", "s3:x-amz-storage-clas", 400)])
def test_under_its_name_only_misspelt_names_are_refused(alike, action, key, status):
    root = Admin(alike, *alike.root.keys)
    document = scenes.policy((action, "meant/*"), Effect="Deny", Condition={"StringEquals": {key: "x"}})
    assert root.send("PUT", "add-canned-policy", document, name="spelt").status == status
    if status == 400:
        assert b"never occurs here" in root.send("PUT", "add-service-account", {"policy": document}).body


@pytest.fixture
def hooked(tmp_path):
    """Yields a receiver, and a function that starts the server anew with these variables of webhooks."""
    receiver, servers = Receiver(), []

    def start(**variables):
        for server in servers[-1:]:
            server.stop()
        named = {f"MINIO_NOTIFY_WEBHOOK_{name}": value.replace("URL", f"http://127.0.0.1:{receiver.port}")
                 for name, value in variables.items()}
        servers.append(Minio(tmp_path, tmp_path / "data", env=KEYS | named))
        return servers[-1]

    yield receiver, start
    receiver.stop()
    for server in servers:
        server.close()


def subscribe(server, target, *kinds):
    server.raw().request("PUT", "app")
    body = scenes.NOTIFY % ("".join(f"<Event>s3:{kind}:*</Event>" for kind in kinds or ["ObjectCreated"]), target)
    return server.raw().request("PUT", "app", query={"notification": ""}, body=body.encode()).status


def targets(server):
    return {row["name"]: row for row in json.loads(server.raw().request("GET", path="/-/events").body)["targets"]}


def heard(receiver, count):
    receiver.wait(lambda: len(receiver.messages) >= count)
    return [(path, headers["Authorization"], json.loads(body)) for _, path, headers, body in receiver.messages]


def test_a_webhook_is_listed_and_hears_the_name_of_the_user(hooked):
    receiver, start = hooked
    server = start(ENABLE_PRIMARY="on", ENDPOINT_PRIMARY="URL/")
    s = answers.Store(server.port, server.credentials)
    assert subscribe(server, "PRIMARY") == 200
    for caller in scenes.add_user(s, "ann", "readwrite"):
        caller(None, "PUT", f"app/{caller.name}", "x")
    for _, _, message in heard(receiver, 2):
        [record] = message["Records"]
        assert record["userIdentity"]["principalId"] == record["requestParameters"]["principalId"] == "ann"
        assert record["s3"]["object"]["userMetadata"] == {"content-type": "binary/octet-stream"}
    assert Admin(s, *s.root.keys)("GET", "info")["sqsARN"] == ["arn:minio:sqs::PRIMARY:webhook"]


def test_a_webhook_hears_no_metadata_of_an_erased_version(hooked, tmp_path):
    """A restore has brought the version back with its hold."""
    receiver, start = hooked
    server = start(ENABLE="on", ENDPOINT="URL/")
    s3 = server.client()
    s3.create_bucket(Bucket="app", ObjectLockEnabledForBucket=True)
    assert subscribe(server, "_", "ObjectTagging") == 200
    server.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    held = {"Bucket": "app", "Key": "ann"}
    held["VersionId"] = s3.put_object(**held, Metadata={"person": "ann"}, ObjectLockLegalHoldStatus="ON")["VersionId"]
    server.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    s3.delete_object(**held)
    server.cli("erase", "s3://app", "--subject", "person=ann", "--wait")
    [server.data] = [str(folder.parent) for folder in (tmp_path / "data").rglob("meta")]
    for backup in "older", "newer":
        restore(server, tmp_path / backup)
    s3.put_object_tagging(**held, Tagging={"TagSet": []})
    [(_, _, message)] = heard(receiver, 1)
    about = message["Records"][0]["s3"]["object"]
    assert about["versionId"] == held["VersionId"] and "userMetadata" not in about


def test_a_webhook_follows_its_variables_and_gets_minios_messages(hooked):
    receiver, start = hooked
    server = start(ENABLE="on", ENDPOINT="URL/first?a=1", AUTH_TOKEN="hidden")
    assert subscribe(server, "_", "ObjectCreated", "ObjectRemoved", "ObjectAccessed") == 200
    assert "s3:ObjectAccessed: events, which Godwit does not send" in server.log(1000)
    server.raw().put("app", "in/a b", b"123", {"Content-Type": "text/csv", "x-amz-meta-sent-by": "ann"})
    [(path, token, message)] = heard(receiver, 1)
    about = message["Records"][0]["s3"]["object"]
    assert (path, token, message["Key"], message["EventName"]) == ("/first?a=1", "Bearer hidden", "app/in/a b", "s3:ObjectCreated:Put")
    assert (about["key"], about["contentType"], about["userMetadata"]["X-Amz-Meta-Sent-By"]) == ("in%2Fa+b", "text/csv", "ann")
    eventually(lambda: targets(server)["_"]["waiting"] == 0)
    assert "hidden" not in server.log(1000) + json.dumps(targets(server))

    server = start()
    for key in "bcd":
        server.raw().put("app", key)
    eventually(lambda: "variables MINIO_NOTIFY_WEBHOOK_* are gone" in targets(server)["_"]["trouble"])
    start(ENABLE="on", ENDPOINT="URL/second", AUTH_TOKEN="Basic abc")
    assert [(path, token, message["Key"], len(message["Records"])) for path, token, message in heard(receiver, 4)[1:]] == [
        ("/second", "Basic abc", f"app/{key}", 1) for key in "bcd"]


def test_only_a_webhook_of_the_variables_follows_a_redirect_and_only_at_its_server(hooked):
    receiver, start = hooked
    receiver.script = [(307, f"http://localhost:{receiver.port}/other"), (302, "/found"), (307, "/events/"), (308, "last")]
    server = start(ENABLE="on", ENDPOINT="URL/events", AUTH_TOKEN="token")
    assert subscribe(server, "_") == 200
    server.raw().put("app", "a")
    assert [(path, token, message["Key"]) for path, token, message in heard(receiver, 5)] == [
        (path, "Bearer token", "app/a") for path in ("/events", "/events", "/events", "/events/", "/events/last")]
    eventually(lambda: targets(server)["_"]["waiting"] == 0)

    receiver.script = [(307, "/moved")]
    server.cli("event", "target", "add", "own", "--url", f"http://127.0.0.1:{receiver.port}/own")
    assert subscribe(server, "own") == 200
    assert [path for path, _, _ in heard(receiver, 7)[5:]] == ["/own", "/own"]


@pytest.mark.slow
def test_a_webhook_of_the_variables_may_take_longer_than_ten_seconds(hooked):
    receiver, start = hooked
    receiver.script = ["hang"]
    server = start(ENABLE="on", ENDPOINT="URL")
    assert subscribe(server, "_") == 200
    server.raw().put("app", "a")
    heard(receiver, 1)
    time.sleep(13)
    assert len(receiver.messages) == 1


def test_the_folder_of_authorities_is_trusted(tmp_path):
    folder = tmp_path / "certs/CAs"
    (folder / "..data").mkdir(parents=True)
    (folder / "README").write_text("not a certificate")
    trusted, other = Ca(tmp_path), Ca(tmp_path)
    (folder / "ours.crt").symlink_to(trusted.path)
    good, bad = Receiver(cert=trusted.server()), Receiver(cert=other.server())
    server = Minio(tmp_path, tmp_path / "data", "--certs-dir", tmp_path / "certs", env=KEYS | {
        f"MINIO_NOTIFY_WEBHOOK_{setting}_{name}": value for name, receiver in (("good", good), ("bad", bad))
        for setting, value in (("ENABLE", "on"), ("ENDPOINT", f"https://127.0.0.1:{receiver.port}"))})
    try:
        for name in "good", "bad":
            assert subscribe(server, name) == 200
            server.raw().put("app", name)
        assert heard(good, 1)[0][2]["Key"] == "app/good"
        eventually(lambda: targets(server)["bad"]["trouble"].startswith("connect https"))
        assert bad.messages == []
        assert "CAs/README" in server.log(1000) and "public.crt" not in server.log(1000)
    finally:
        server.close(), good.stop(), bad.stop()


def test_what_is_gone_has_minios_wording_under_its_name(store):
    root = Admin(store, *store.server.credentials)
    key, group = (json.loads(root.send("GET", call, **query).body)["Message"] for call, query in (
        ("info-service-account", {"accessKey": "gone"}), ("group", {"group": "gone"})))
    if store.as_minio:
        assert key == "The specified service account is not found (Specified service account does not exist)"
        assert "group does not exist" in group
    else:
        assert "gone" in key and "gone" in group


@pytest.mark.parametrize("agent, has_checksum", [
    ("MinIO (Linux; amd64) minio-java/8.5.17", False), ("MinIO (Linux; amd64) minio-java/7.1.4 app/1", False),
    ("MinIO (Linux; amd64) minio-java/8.6.0", True), ("MinIO (linux; amd64) minio-go/v7.0.90", True)])
def test_only_minios_older_java_sdk_gets_no_checksum_of_a_completed_upload(store, agent, has_checksum):
    s3 = store.server.raw()
    upload = {"uploadId": s3.request("POST", "app", "java", query={"uploads": ""}).xml.findtext("UploadId")}
    etag = s3.request("PUT", "app", "java", query=upload | {"partNumber": "1"}, body=b"1").headers["etag"]
    parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    answer = s3.request("POST", "app", "java", query=upload, body=parts.encode(), headers={"User-Agent": agent}).xml
    assert [member.tag for member in answer] == [
        "Location", "Bucket", "Key", "ETag", *["ChecksumCRC64NVME", "ChecksumType"] * has_checksum]


def test_a_signature_may_name_the_empty_region_unless_a_region_is_set(store, make_server):
    def regionless(server):
        return S3("127.0.0.1", server.port, *server.credentials, region="")

    assert regionless(store.server).put("app", "libcloud", b"1").status == 200
    assert regionless(make_server("--region", "eu-west-1")).request("PUT", "app").code == "AuthorizationHeaderMalformed"


def test_a_stored_target_wins_and_unusable_variables_stop_nothing(hooked):
    receiver, start = hooked
    server = start(ENABLE_A="on", ENDPOINT_A="URL/variable")
    added = server.cli("event", "target", "add", "A", "--url", f"http://127.0.0.1:{receiver.port}/stored", "--json")
    assert json.loads(added.stdout)["secret"]
    server = start(ENABLE_A="on", ENDPOINT_A="URL/variable", AUTH_TOKEN_A="token", ENABLE_B="on", ENABLE_C="off", ENDPOINT_C="URL",
                   ENABLE_D="on", ENDPOINT_D="ftp://hidden", ENABLE_E="on", ENDPOINT_E="URL", AUTH_TOKEN_E="hidden\nline")
    log = server.log(1000)
    assert all(text in log for text in ("a stored one has its name", "ENDPOINT_B", "ENABLE_C", "ENDPOINT_D", "AUTH_TOKEN_E"))
    assert "hidden" not in log and list(targets(server)) == ["A"]
    assert subscribe(server, "A") == 200
    server.raw().put("app", "a")
    assert [(path, token, "Key" in message) for path, token, message in heard(receiver, 2)] == [("/stored", None, False)] * 2


def test_events_of_reads_are_accepted_only_under_the_name_minio(store):
    store.server.cli("event", "target", "add", "reads", "--url", store.server.endpoint)
    assert subscribe(store.server, "reads", "ObjectAccessed") == (200 if store.as_minio else 400)


def test_a_repeated_rule_is_kept_once_under_the_name_minio(store):
    def rule(name="", events=("Created", "Removed"), suffix=".jpg", more=""):
        return (f"<QueueConfiguration><Id>{name}</Id>" + "".join(f"<Event>s3:Object{event}:*</Event>" for event in events) +
                f"<Filter><S3Key><FilterRule><Name>suffix</Name><Value>{suffix}</Value></FilterRule></S3Key></Filter>"
                f"<Queue>arn:minio:sqs::twice:webhook</Queue>{more}</QueueConfiguration>")

    def put(*rules):
        body = f"<NotificationConfiguration>{''.join(rules)}</NotificationConfiguration>"
        return store.root.s3.request("PUT", "rules", query={"notification": ""}, body=body.encode()).status

    store.server.cli("event", "target", "add", "twice", "--url", store.server.endpoint)
    store.root(None, "PUT", "rules")
    for second, repeats in ((rule(), True), (rule(events=("Removed", "Created")), True), (rule("named"), False),
                            (rule(suffix=".png"), False), (rule(events=["Created"]), False)):
        assert put(rule("rule-1"), second) == 200
        count = store.root(None, "GET", "rules?notification").body.count(b"<QueueConfiguration>")
        assert count == (1 if repeats and store.as_minio else 2), second
    assert put(rule(), rule(more="<Unknown/>")) == 400


def test_under_its_name_refusals_and_listings_are_minios(tmp_path):
    """tests/interop/beside_minio.py gets these answers from the real one."""
    with contextlib.closing(Minio(tmp_path, tmp_path / "data", env=KEYS)) as server:
        s = answers.Store(server.port, server.credentials)
        for scene in (scenes.buckets, scenes.settings, scenes.objects, scenes.listings, scenes.uploads_in_parts,
                      scenes.versions_and_locks, scenes.web_pages, scenes.applications, scenes.scripts_of_mc,
                      scenes.administration):
            scene(s)
    expected = {
        ("root puts a wrong CRC32", "answer"): "400 XAmzContentChecksumMismatch",
        ("root puts a wrong MD5", "answer"): "400 BadDigest",
        ("root puts part 0", "answer"): "400 InvalidPart",
        ("root completes with no part", "answer"): "400 InvalidRequest",
        ("root deletes a retained version", "answer"): "400 InvalidRequest",
        ("root suspends its versions", "answer"): "400 InvalidBucketState",
        ("root gets no retention", "answer"): "400 NoSuchObjectLockConfiguration",
        ("root adds a key again", "answer"): "400 XMinioIAMServiceAccountNotAllowed",
        ("root links to an upload with unsigned metadata", "answer"): "400 AccessDenied",
        ("root makes the bucket minio", "answer"): "403 AllAccessDisabled",
        ("root sets an empty policy", "answer"): "411 MissingContentLength",
        ("service sets the user's password", "answer"): "403 XMinioInvalidIAMCredentials",
        ("service assumes a role", "answer"): "403 AccessDenied",
        ("user assumes a role", "answer"): "200",
        ("anonymous HEADs /", "answer"): "400",
        ("anonymous probes cluster", "answer"): "200",
        ("anonymous probes cluster?maintenance=true", "answer"): "412",
        ("root lists V2 with 'max-keys=5000'", "member MaxKeys"): "5000",
        ("root lists no parts", "member MaxParts"): "10000",
        ("root lists V2 with 'encoding-type=url'", "member Contents/Key"): "a,b+c%2Bd,dir/,dir/sub/y,dir/x,z",
        ("root lists a marker", "member DeleteMarker/Size"): "0"}
    assert {(request, fact): s.notes[request].get(fact) for request, fact in expected} == expected


def test_under_its_name_godwits_own_command_keeps_the_meaning_of_a_policy(tmp_path):
    denial = scenes.policy(("s3:GetObject", "*/hidden"), Effect="Deny", Principal="*")

    def denial_of(bucket):
        return json.loads(json.dumps(denial).replace("*/hidden", f"{bucket}/hidden"))

    with contextlib.closing(Minio(tmp_path, tmp_path / "data", env=KEYS)) as server:
        server.data = str(tmp_path / "data" / ".godwit")
        raw = server.raw()
        (tmp_path / "store.json").write_text(json.dumps({"buckets": {"aws": {"bucket_policy": denial_of("aws")}, "theirs": {}}}))
        server.cli("apply", str(tmp_path / "store.json"))
        assert b"bucket_policy" not in server.cli("apply", str(tmp_path / "store.json")).stdout
        assert raw.request("PUT", "theirs", query={"policy": ""}, body=json.dumps(denial_of("theirs")).encode()).status == 204
        for bucket, for_root in ("aws", 403), ("theirs", 200):
            for key in "hidden", "open":
                assert raw.put(bucket, key, b"x").status == 200
            server.cli("bucket", "set", bucket, "--public-read", "on")
            assert raw.get(bucket, "hidden").status == for_root
            assert [raw.get(bucket, key, sign=False).status for key in ("hidden", "open")] == [403, 200]
