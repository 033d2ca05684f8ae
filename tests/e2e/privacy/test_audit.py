"""Goal: what was allowed, denied and changed stands in the audit log, as far as
its level says; nothing of it can be removed or changed unseen, and a crash
loses no more than docs/operate/AUDIT.md says. Method: boto3 with good and bad keys;
the chain of an export is computed here from the fields of its lines."""
import base64
import concurrent.futures
import hashlib
import json
import re
import struct
import subprocess
import tarfile
import time
import urllib.parse

import boto3
import botocore.exceptions
import pytest

from rig.s3.s3http import S3
from rig.server import GODWIT, environment, run_godwit
from rig.util import content_md5, eventually
from rig.wall_clock import WallClock

KINDS = {"decision": 1, "change": 2, "lost": 3, "cut": 4}
RULES = ["", "root", "user policy", "bucket policy", "owner", "bucket acl",
         "object acl", "signature", "lock", "public access block",
         "no rule allows", "other"]
TEXTS = ("request", "operation", "user", "access_key", "address", "bucket",
         "key", "detail")
POLICY = ('{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":'
          '"s3:*","Resource":["arn:aws:s3:::open","arn:aws:s3:::open/*"]}]}')


def bytes_of(e):
    """What is hashed, as meta/tables/audit/audit_entry.h says."""
    out = struct.pack("<QQBBBBHIQQQQ", e["number"], e["clock_ms"], 1,
                      KINDS[e["kind"]], e["denied"], RULES.index(e["rule"]),
                      e["status"], e["server"], e["time_ms"], e["version"],
                      e["device"], e["count"])
    for name in TEXTS:
        text = e[name].encode()
        out += struct.pack("<H", len(text)) + text
    return out


def check_chain(lines):
    """The same as godwit audit verify does, without the signatures."""
    hashed, number = bytes(32), 0
    for line in lines[1:]:
        if line["type"] == "checkpoint":
            if number == 0:
                number = line["number"]
                hashed = bytes.fromhex(line["hash"])
            assert line["number"] == number
            assert line["hash"] == hashed.hex()
            continue
        assert line["number"] == number + 1
        number += 1
        hashed = hashlib.sha256(hashed + bytes_of(line)).digest()
        assert line["hash"] == hashed.hex()
    return number


def export(s, path):
    s.cli("audit", "export", str(path))
    with open(path, encoding="utf-8") as file:
        return [json.loads(line) for line in file]


def entries(s, *more):
    out = s.cli("audit", "ls", "--json", *more).stdout.decode()
    return [json.loads(line) for line in out.splitlines()]


def told(s, count=1, **want):
    """Entries that have all this; waits for the first @count."""
    def find():
        got = [e for e in entries(s)
               if all(e[k] == v for k, v in want.items())]
        return got if len(got) >= count else None
    return eventually(find)


def denied(call, *args, **more):
    with pytest.raises(botocore.exceptions.ClientError) as error:
        call(*args, **more)
    assert error.value.response["ResponseMetadata"]["HTTPStatusCode"] == 403


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    from rig import server as server_module
    s = server_module.Server()
    path = tmp_path_factory.mktemp("policy") / "policy.json"
    path.write_text(POLICY)
    s.client().create_bucket(Bucket="open")
    s.client().create_bucket(Bucket="shut")
    s.cli("user", "add", "ann", "--access-key", "ANNKEY", "--secret-key",
          "annsecret", "--policy", str(path))
    yield s
    s.close()


@pytest.fixture(scope="module")
def ann(store):
    return store.client(access="ANNKEY", secret="annsecret")


def test_denials_are_told_with_their_rule(store, ann):
    wrong = store.client(access="ANNKEY", secret="not her secret")
    swapped = store.client(access="annsecret", secret="ANNKEY")
    ann.put_object(Bucket="open", Key="mine", Body=b"x")
    denied(ann.put_object, Bucket="shut", Key="secret", Body=b"x")
    denied(wrong.get_object, Bucket="open", Key="mine")
    denied(swapped.get_object, Bucket="open", Key="mine")
    found, = told(store, operation="PutObject", denied=True)
    assert (found["user"], found["bucket"], found["key"], found["rule"],
            found["status"], found["address"]) == (
                "ann", "shut", "secret", "no rule allows", 403, "127.0.0.1")
    # Whoever has no good signature is not who the key says; what is nobody's
    # key may be a secret.
    bad = told(store, 2, rule="signature")
    assert {(e["user"], e["access_key"]) for e in bad} == {
        ("", "ANNKEY"), ("", "anns...")}
    # Allowed ones are not told at this level.
    assert not [e for e in entries(store)
                if e["kind"] == "decision" and not e["denied"]]


def test_a_secret_sent_as_the_key_of_a_session_is_not_told(make_server):
    s = make_server()
    s.cli("audit", "level", "all")
    keys = boto3.client(
        "sts", endpoint_url=s.endpoint, region_name="us-east-1",
        aws_access_key_id=s.credentials[0],
        aws_secret_access_key=s.credentials[1],
    ).get_session_token()["Credentials"]
    reply = S3("127.0.0.1", s.port, keys["SecretAccessKey"], "x").request(
        "GET", path="/-/users",
        headers=[("x-amz-security-token", keys["SessionToken"])])
    assert reply.code == "InvalidToken", reply
    assert told(s, status=400)[0]["access_key"] == (
        keys["SecretAccessKey"][:4] + "...")


def test_a_lock_that_denies_is_the_rule(store):
    s3 = store.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    version = s3.put_object(Bucket="locked", Key="kept",
                            Body=b"x")["VersionId"]
    s3.put_object_legal_hold(Bucket="locked", Key="kept",
                             LegalHold={"Status": "ON"})
    denied(s3.delete_object, Bucket="locked", Key="kept", VersionId=version)
    reply = s3.delete_objects(Bucket="locked", Delete={
        "Objects": [{"Key": "kept", "VersionId": version}]})
    assert reply["Errors"][0]["Code"] == "AccessDenied"
    found = eventually(lambda: (
        lambda got: got if len(got) == 2 else None)(
            [e for e in entries(store) if e["rule"] == "lock"]))
    assert {e["key"] for e in found} == {"kept"}
    hold, = told(store, operation="OBJECT_HOLD")
    assert (hold["kind"], hold["detail"], hold["user"]) == (
        "change", "hold=on", store.credentials[0])
    s3.put_object_legal_hold(Bucket="locked", Key="kept",
                             LegalHold={"Status": "OFF"})


def test_changes_tell_who_made_them(store):
    made = told(store, kind="change", operation="USER_PUT")[0]
    assert made["detail"].startswith("name=ann value=sha256:")
    assert made["user"] == store.credentials[0]
    assert made["address"] == "127.0.0.1" and made["request"]
    key, = told(store, kind="change", operation="KEY_PUT")
    assert "ANNKEY" in key["detail"]
    s3 = store.client()
    s3.put_bucket_policy(Bucket="shut", Policy=json.dumps({
        "Version": "2012-10-17", "Statement": [{
            "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject",
            "Resource": "arn:aws:s3:::shut/*"}]}))
    change = told(store, kind="change", operation="BUCKET_CONFIG",
                  bucket="shut")[-1]
    assert change["detail"].startswith("kind=POLICY value=sha256:")
    denied(s3.get_object, Bucket="shut", Key="any")
    assert told(store, rule="bucket policy")[0]["user"] == (
        store.credentials[0])
    s3.put_object(Bucket="open", Key="gone", Body=b"x")
    store.cli("erase", "s3://open/gone")
    erased, = told(store, kind="change", operation="ERASE_BEGIN")
    assert (erased["key"], erased["user"]) == ("gone", store.credentials[0])
    text = json.dumps(entries(store))
    assert "annsecret" not in text


def test_levels_tell_what_they_say(store, ann):
    def since(number):
        return [e for e in entries(store) if e["number"] > number
                and e["kind"] == "decision"
                and not e["operation"].startswith("Admin")]

    def do(level):
        store.cli("audit", "level", level)
        first = entries(store)[-1]["number"]
        ann.put_object(Bucket="open", Key="k " + level, Body=b"x")
        ann.get_object(Bucket="open", Key="k " + level)
        denied(ann.get_object, Bucket="shut", Key="k")
        time.sleep(0.5)
        return {(e["operation"], e["denied"]) for e in since(first)}

    assert do("none") == set()
    assert do("denied") == {("GetObject", True)}
    assert do("writes") == {("PutObject", False), ("GetObject", True)}
    assert do("all") == {("PutObject", False), ("GetObject", False),
                         ("GetObject", True)}
    allowed = told(store, operation="GetObject", denied=False)[0]
    assert (allowed["rule"], allowed["user"], allowed["key"]) == (
        "user policy", "ann", "k all")
    assert told(store, operation="AUDIT_SETTINGS")[0]["detail"].startswith(
        "level=none")
    store.cli("audit", "level", "all", "--keys", "hashed", "--keep", "90d")
    ann.put_object(Bucket="open", Key="name of a patient", Body=b"x")
    digest = hashlib.sha256(b"open/name of a patient").hexdigest()
    assert told(store, key="sha256:" + digest)
    assert "name of a patient" not in json.dumps(entries(store))
    store.cli("audit", "level", "denied", "--keys", "plain", "--keep", "365d")


def test_ls_shows_what_is_asked_for(store):
    shown = store.cli("audit", "ls", "--bucket", "shut", "--user",
                      "ann").stdout.decode()
    assert shown and all("  ann  " in line and "  shut" in line
                         for line in shown.splitlines())
    assert store.cli("audit", "ls", "--since", "2100-01-01T00:00:00Z"
                     ).stdout == b""
    assert len(entries(store, "--since", "1h")) == len(entries(store))
    level = json.loads(store.cli("audit", "level", "--json").stdout)
    assert (level["level"], level["keys"]) == ("denied", "plain")


def test_an_export_goes_to_standard_output(store, tmp_path):
    (tmp_path / "log").write_bytes(store.cli("audit", "export", "-").stdout)
    assert b"intact" in store.cli("audit", "verify", str(tmp_path / "log")).stdout


def test_what_is_asked_wrongly_is_refused(store):
    for args, why in ((("level", "loud"), b"none, denied, writes or all"),
                      (("level", "--keys", "some"), b"plain or hashed"),
                      (("level", "--keep", "soon"), b"expected a duration"),
                      (("ls", "--since", "then"), b"expected a time"),
                      (("verify", "--key", "abc"), b"64 hex digits"),
                      (("show",), b"expected ls")):
        done = store.cli("audit", *args, check=False)
        assert done.returncode != 0 and why in done.stderr, (args, done)


def test_reading_the_log_needs_a_permission(store):
    got = store.cli("audit", "ls", check=False, env={
        "AWS_ACCESS_KEY_ID": "ANNKEY", "AWS_SECRET_ACCESS_KEY": "annsecret"})
    assert got.returncode == 1 and b"godwit:AdminAudit" in got.stderr


def test_an_export_is_whole_and_no_line_of_it_can_be_another(store, tmp_path):
    path = tmp_path / "log"
    lines = export(store, path)
    assert check_chain(lines) >= len(
        [x for x in lines if x["type"] == "entry"]) > 20
    key = json.loads(store.cli("audit", "level", "--json").stdout)["key"]
    assert run_godwit("audit", "verify", str(path), "--key",
                      key).returncode == 0
    assert b"are intact" in store.cli("audit", "verify").stdout
    other = run_godwit("audit", "verify", str(path), "--key", "0" * 64)
    assert other.returncode == 1 and "not trusted" in other.stderr
    text = path.read_text(encoding="utf-8").splitlines(keepends=True)
    at = next(i for i, x in enumerate(lines) if x.get("denied"))
    for name, changed in {
            "removed": text[:at] + text[at + 1:],
            "changed": text[:at] + [text[at].replace('"denied":true',
                                                     '"denied":false')] +
            text[at + 1:],
            "moved": text[:at] + [text[at + 1], text[at]] + text[at + 2:],
            "cut": text[:-1],
            "begun late": text[:1] + text[at + 1:]}.items():
        bad = tmp_path / "bad"
        bad.write_text("".join(changed), encoding="utf-8")
        got = run_godwit("audit", "verify", str(bad), "--key", key)
        assert got.returncode == 1, (name, got)


def test_a_file_that_was_cut_back_says_how_far_it_reaches(store, tmp_path):
    path = tmp_path / "log"
    store.cli("audit", "verify")
    store.cli("user", "add", "afterwards")
    lines = export(store, path)
    last = [i for i, line in enumerate(lines) if line["type"] == "checkpoint"][-2]
    path.write_bytes(b"".join(path.read_bytes().splitlines(keepends=True)[:last + 1]))
    signed_ms = lines[last]["clock_ms"]
    said = run_godwit("audit", "verify", str(path)).stdout
    assert time.strftime("checkpoint of %Y-%m-%dT%H:%M:%S", time.gmtime(signed_ms // 1000)) in said
    assert "later entries may be missing" in said
    assert json.loads(run_godwit("audit", "verify", str(path), "--json").stdout)["signed_ms"] == signed_ms


@pytest.mark.parametrize("signed", [True, False])
def test_entries_expire_in_a_quiet_log(make_server, tmp_path, signed):
    clock, day = WallClock(str(tmp_path)), 86400
    s = make_server(env=clock.env())

    def names_on(days):
        s.stop()
        clock.set(days * day)
        s.start()
        return lambda: "".join(s.cli("audit", "ls", env=clock.env()).stdout.decode().split())

    s.cli("audit", "level", "--keep", "90d")
    s.cli("audit", "verify")  # The next checkpoint is a minute away.
    s.cli("user", "add", "forgotten")
    if signed:
        s.cli("audit", "verify")
    names = names_on(89)
    s.cli("audit", "verify", env=clock.env())
    assert "forgotten" in names()
    s.cli("user", "add", "recent", env=clock.env())
    s.cli("audit", "verify", env=clock.env())
    names = names_on(91)
    eventually(lambda: "forgotten" not in names())
    assert "recent" in names()
    assert b"are intact" in s.cli("audit", "verify", env=clock.env()).stdout


def test_entries_expire_without_a_root_key_and_a_later_key_signs_the_rest(make_server, tmp_path):
    clock, day = WallClock(str(tmp_path)), 86400
    s = make_server("--master-key", "none", env=clock.env())

    def names():
        return s.cli("audit", "ls", env=clock.env()).stdout.decode()

    s.cli("audit", "level", "--keep", "90d")
    for name, days in ("forgotten", 89), ("recent", 91):
        s.cli("mb", f"s3://{name}", env=clock.env())
        assert "forgotten" in names()
        s.stop()
        clock.set(days * day)
        s.start()
    eventually(lambda: s.cli("job", "run", "audit", "--wait", env=clock.env()) and "forgotten" not in names())
    assert "recent" in names()
    s.stop()
    at = s.flags.index("--master-key")
    del s.flags[at:at + 2]
    assert b"are intact" in s.start().cli("audit", "verify", env=clock.env()).stdout


def test_an_export_that_an_expiry_overtakes_fails(make_server, tmp_path):
    """The pipe is full long before the first page ends."""
    clock = WallClock(str(tmp_path))
    s = make_server(env=clock.env())
    s.cli("audit", "level", "writes")
    s.client().create_bucket(Bucket="many")
    for _ in range(2):
        s.client().delete_objects(Bucket="many", Delete={"Objects": [{"Key": f"k{i}"} for i in range(800)]})
    access, secret = s.credentials
    env = environment() | {"AWS_ACCESS_KEY_ID": access, "AWS_SECRET_ACCESS_KEY": secret, "GODWIT_ENDPOINT": s.endpoint}
    with subprocess.Popen([GODWIT, "audit", "export", "-"], env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as slow:
        assert slow.stdout.readline()
        s.cli("audit", "level", "--keep", "1min")
        clock.set(120)
        s.restart()  # A start reports its time at once.
        eventually(lambda: json.loads(s.cli("audit", "level", "--json").stdout)["base"] > 1600)
        said = slow.communicate()[1]
    assert slow.returncode == 1 and b"expired before they were read" in said


def test_a_start_in_the_past_expires_no_entry(make_server, tmp_path):
    clock = WallClock(str(tmp_path))
    s = make_server(env=clock.env())
    for name, days in ("before", -400), ("during", 0):
        s.cli("user", "add", name, env=clock.env())
        s.cli("audit", "verify", env=clock.env())
        s.stop()
        clock.set(days * 86400)
        s.start()
    s.cli("user", "add", "afterwards")
    assert b"entries 1 to " in s.cli("audit", "verify").stdout


def test_a_crash_loses_no_change_and_no_decision_of_a_second_ago(
        make_server, tmp_path):
    s = make_server()
    s.cli("audit", "level", "all")
    s3 = s.client()
    s3.create_bucket(Bucket="bucket")
    for i in range(20):
        s3.put_object(Bucket="bucket", Key=f"old {i}", Body=b"x")
    time.sleep(1)
    for i in range(20):
        s3.put_object(Bucket="bucket", Key=f"new {i}", Body=b"x")
    s.cli("user", "add", "late")
    s.restart(kill=True)
    got = entries(s)
    keys = {e["key"] for e in got}
    assert {f"old {i}" for i in range(20)} <= keys
    assert any(e["operation"] == "USER_PUT" for e in got)
    lines = export(s, tmp_path / "log")
    check_chain(lines)
    assert b"are intact" in s.cli("audit", "verify").stdout
    # A server that is stopped in order loses none.
    s3 = s.client()
    for i in range(20):
        s3.put_object(Bucket="bucket", Key=f"last {i}", Body=b"x")
    s.restart()
    assert {f"last {i}" for i in range(20)} <= {e["key"] for e in entries(s)}


def test_a_flood_of_strangers_is_counted_not_told(make_server):
    s = make_server()
    s.client().create_bucket(Bucket="bucket")
    stranger = s.raw()
    for i in range(200):
        reply = stranger.request("GET", path=f"/bucket/{i}", sign=False)
        assert reply.status == 403
    lost = told(s, kind="lost")
    assert sum(e["count"] for e in lost) > 0
    assert b"records only how many" in s.cli("audit", "verify").stdout


# ---- PutBucketLogging: AWS's access logs ----

FIELD = re.compile(r'"[^"]*"|\[[^\]]*\]|\S+')
NAMES = ("owner bucket time ip requester request operation key uri status "
         "error sent size total turn referer agent version host_id signature "
         "cipher auth host tls point acl").split()


def log_lines(s3, target, prefix):
    """The lines of all logs, in order of their names."""
    out = []
    for page in s3.get_paginator("list_objects_v2").paginate(
            Bucket=target, Prefix=prefix):
        for item in page.get("Contents", []):
            body = s3.get_object(Bucket=target, Key=item["Key"])["Body"].read()
            for line in body.decode().splitlines():
                fields = FIELD.findall(line)
                assert len(fields) == len(NAMES), line
                out.append(dict(zip(NAMES, fields)))
    return out


@pytest.fixture(scope="module")
def logging_store():
    from rig import server as server_module
    s = server_module.Server(flags=["--log-interval", "300ms"])
    yield s
    s.close()


def enable(s3, bucket, target, prefix):
    s3.put_bucket_logging(Bucket=bucket, BucketLoggingStatus={
        "LoggingEnabled": {"TargetBucket": target, "TargetPrefix": prefix}})


def test_access_logs_are_delivered_as_aws_writes_them(logging_store):
    s = logging_store
    s3 = s.client()
    s3.create_bucket(Bucket="source")
    s3.create_bucket(Bucket="target")
    s3.put_object(Bucket="source", Key="before", Body=b"not logged")
    enable(s3, "source", "target", "logs/")
    key = 'a key with "quotes" & caf\xe9'
    s3.put_object(Bucket="source", Key=key, Body=b"x" * 5000)
    assert len(s3.get_object(Bucket="source", Key=key)["Body"].read()) == 5000
    with pytest.raises(botocore.exceptions.ClientError):
        s3.get_object(Bucket="source", Key="missing")
    s.raw().request("GET", path="/source/before", sign=False)
    s3.copy_object(Bucket="source", Key="copy",
                   CopySource={"Bucket": "source", "Key": "before"})
    s3.get_bucket_versioning(Bucket="source")
    s3.list_objects_v2(Bucket="source", Prefix="a")
    s3.delete_objects(Bucket="source", Delete={
        "Objects": [{"Key": "copy"}, {"Key": "never was"}]})
    want = {("REST.PUT.OBJECT", "200"), ("REST.GET.OBJECT", "200"),
            ("REST.GET.OBJECT", "404"), ("REST.GET.OBJECT", "403"),
            ("REST.COPY.OBJECT", "200"), ("REST.GET.VERSIONING", "200"),
            ("REST.GET.BUCKET", "200"), ("BATCH.DELETE.OBJECT", "204"),
            ("REST.POST.MULTI_OBJECT_DELETE", "200")}

    def seen():
        lines = log_lines(s3, "target", "logs/")
        got = {(x["operation"], x["status"]) for x in lines}
        return lines if want <= got else None

    lines = eventually(seen, timeout=15)
    owner = s3.list_buckets()["Owner"]["ID"]
    put = next(x for x in lines if x["operation"] == "REST.PUT.OBJECT")
    assert (put["owner"], put["bucket"], put["requester"], put["ip"]) == (
        owner, "source", owner, "127.0.0.1")
    assert re.fullmatch(r"\[\d\d/[A-Z][a-z]{2}/\d{4}:\d\d:\d\d:\d\d \+0000\]",
                        put["time"])
    assert put["key"] == urllib.parse.quote(key, safe="/~")
    assert put["uri"].startswith('"PUT /source/a%20key')
    assert put["uri"].endswith(' HTTP/1.1"')
    assert (put["size"], put["error"], put["signature"], put["auth"]) == (
        "5000", "-", "SigV4", "AuthHeader")
    assert put["host"] == f"127.0.0.1:{s.port}" and "Boto3" in put["agent"]
    assert int(put["total"]) >= int(put["turn"]) >= 0
    get = next(x for x in lines if x["operation"] == "REST.GET.OBJECT"
               and x["status"] == "200")
    assert (get["sent"], get["size"]) == ("5000", "5000")
    missing = next(x for x in lines if x["status"] == "404")
    assert missing["error"] == "NoSuchKey"
    nobody = next(x for x in lines if x["status"] == "403")
    assert (nobody["requester"], nobody["signature"], nobody["auth"]) == (
        "-", "-", "-")
    assert {x["key"] for x in lines
            if x["operation"] == "BATCH.DELETE.OBJECT"} == {
        "copy", "never%20was"}
    assert not [x for x in lines if x["key"] == "before"
                and x["operation"] == "REST.PUT.OBJECT"]
    name = s3.list_objects_v2(Bucket="target")["Contents"][0]["Key"]
    assert re.fullmatch(r"logs/\d{4}(-\d\d){5}-[0-9A-F]{16}", name)
    assert s3.head_object(Bucket="target", Key=name)[
        "ContentType"] == "text/plain"
    s3.put_bucket_logging(Bucket="source", BucketLoggingStatus={})
    time.sleep(1)
    count = len(log_lines(s3, "target", "logs/"))
    s3.list_objects_v2(Bucket="source")
    time.sleep(1)
    assert len(log_lines(s3, "target", "logs/")) == count


def test_access_logs_have_no_secrets_of_uris(logging_store):
    """Who may read the logs may not ask again what a presigned URL asked, nor
    read what a customer's key encrypts."""
    s = logging_store
    s3 = s.client()
    s3.create_bucket(Bucket="asked")
    s3.create_bucket(Bucket="told")
    enable(s3, "asked", "told", "")
    customer = {"SSECustomerKey": "A" * 32, "SSECustomerAlgorithm": "AES256"}
    s3.put_object(Bucket="asked", Key="k", Body=b"x", **customer)
    urls = [s.client(signature=version).generate_presigned_url(
        "get_object", Params={"Bucket": "asked", "Key": "k", **more})
        for version, more in (("s3v4", {}), ("s3", customer))]
    if "customer-key" not in urls[1]:  # Only older releases of botocore put the key there.
        urls[1] += "&" + urllib.parse.urlencode({
            "x-amz-server-side-encryption-customer-algorithm": "AES256",
            "x-amz-server-side-encryption-customer-key": base64.b64encode(b"A" * 32),
            "x-amz-server-side-encryption-customer-key-md5": content_md5(b"A" * 32)})
    raw = s.raw()
    for url in urls:
        path = url.removeprefix(s.endpoint)
        raw.exchange("GET", path, [
            ("Host", raw.netloc),
            ("Referer", url.replace("ignature=", "%69gnature=") + "&a=b")])
    lines = eventually(lambda: [
        x for x in log_lines(s3, "told", "") if x["auth"] == "QueryString"
        and x["operation"] == "REST.GET.OBJECT"][1:] and
        log_lines(s3, "told", ""), timeout=15)
    text = " ".join(x["uri"] + x["referer"] for x in lines)
    for url in urls:
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(url).query)
        for name, (value,) in query.items():
            if name.lower().endswith(("signature", "customer-key")):
                assert urllib.parse.quote(value, safe="") not in text, name
    assert text.count("ignature=REDACTED") == 2
    assert text.count("%69gnature=REDACTED") == 2
    assert text.count("&a=b\"") == 2


def test_more_lines_than_a_log_takes_are_no_harm(logging_store):
    s3 = logging_store.client()
    s3.create_bucket(Bucket="busy")
    s3.create_bucket(Bucket="busy-logs")
    enable(s3, "busy", "busy-logs", "")
    keys = {"Objects": [{"Key": "k" * 900 + str(i)} for i in range(1000)]}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:  # 1.3 MB each
        for done in [pool.submit(s3.delete_objects, Bucket="busy", Delete=keys)
                     for _ in range(16)]:
            done.result()
    assert eventually(lambda: log_lines(s3, "busy-logs", ""), timeout=15)


def test_access_logs_are_encrypted_and_partitioned_as_told(logging_store):
    s3 = logging_store.client()
    s3.create_bucket(Bucket="parted")
    s3.create_bucket(Bucket="sealed")
    s3.put_bucket_encryption(
        Bucket="sealed", ServerSideEncryptionConfiguration={"Rules": [{
            "ApplyServerSideEncryptionByDefault": {
                "SSEAlgorithm": "AES256"}}]})
    reply = logging_store.raw().request(  # boto3 here is older than this
        "PUT", "parted", query=[("logging", "")], body=(
            b"<BucketLoggingStatus><LoggingEnabled><TargetBucket>sealed"
            b"</TargetBucket><TargetPrefix>p/</TargetPrefix>"
            b"<TargetObjectKeyFormat><PartitionedPrefix><PartitionDateSource>"
            b"DeliveryTime</PartitionDateSource></PartitionedPrefix>"
            b"</TargetObjectKeyFormat></LoggingEnabled></BucketLoggingStatus>"))
    assert reply.status == 200, reply
    for i in range(300):  # more than is kept in a row
        s3.head_bucket(Bucket="parted")
    found = eventually(lambda: s3.list_objects_v2(
        Bucket="sealed", Prefix="p/").get("Contents"), timeout=15)
    owner = s3.list_buckets()["Owner"]["ID"]
    assert re.fullmatch(
        rf"p/{owner}/us-east-1/parted/\d{{4}}/\d\d/\d\d/"
        r"\d{4}(-\d\d){5}-[0-9A-F]{16}", found[0]["Key"])
    assert s3.head_object(Bucket="sealed", Key=found[0]["Key"])[
        "ServerSideEncryption"] == "AES256"
    eventually(lambda: len(log_lines(s3, "sealed", "p/")) >= 300, timeout=15)


def test_access_logs_wait_for_a_key_that_is_disabled(logging_store):
    s = logging_store
    s3 = s.client()
    s3.create_bucket(Bucket="patient")
    s3.create_bucket(Bucket="shut")
    s.cli("kms", "create", "shut")
    s3.put_bucket_encryption(
        Bucket="shut", ServerSideEncryptionConfiguration={"Rules": [{
            "ApplyServerSideEncryptionByDefault": {
                "SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "shut"}}]})
    s.cli("kms", "disable", "shut")
    enable(s3, "patient", "shut", "")
    s3.head_bucket(Bucket="patient")
    eventually(lambda: "could not deliver an access log" in s.log())
    s.cli("kms", "enable", "shut")
    eventually(lambda: "REST.HEAD.BUCKET" in {
        x["operation"] for x in log_lines(s3, "shut", "")})


def test_a_full_target_raises_an_alarm_and_holds_up_no_other_log(logging_store):
    s = logging_store
    s3 = s.client()

    def alarm():
        alarms = json.loads(s.cli("status", "--json", check=False).stdout)["alarms"]
        return "".join(a["says"] for a in alarms if a["name"] == "access-log-failing")

    for name in "loud", "brimful", "quiet", "roomy":
        s3.create_bucket(Bucket=name)
    s.cli("limit", "set", "s3://brimful", "--bytes", "1")
    enable(s3, "loud", "brimful", "")
    enable(s3, "quiet", "roomy", "")
    raw = s.raw()
    for _ in range(160):  # more than one log object holds
        raw.request("HEAD", "loud", headers={"User-Agent": "a" * 7000})
    s3.head_bucket(Bucket="quiet")
    eventually(lambda: "REST.HEAD.BUCKET" in {
        x["operation"] for x in log_lines(s3, "roomy", "")})
    eventually(lambda: re.search("loud.*brimful.*limit", alarm()))
    s.cli("limit", "rm", "s3://brimful")
    eventually(lambda: not alarm())
    eventually(lambda: sum(x["operation"] == "REST.HEAD.BUCKET"
                           for x in log_lines(s3, "brimful", "")) == 160)


def test_access_logs_go_to_no_one_elses_bucket(logging_store):
    s = logging_store
    s.cli("user", "add", "eve", "--access-key", "EVEKEY", "--secret-key",
          "evesecret")
    eve = s.client(access="EVEKEY", secret="evesecret")
    eve.create_bucket(Bucket="eves")
    s.client().create_bucket(Bucket="roots")
    with pytest.raises(botocore.exceptions.ClientError) as error:
        enable(eve, "eves", "roots", "")
    assert error.value.response["Error"]["Code"] == (
        "InvalidTargetBucketForLogging")


def test_a_server_that_stops_delivers_what_it_has(make_server):
    s = make_server("--log-interval", "1h")
    s3 = s.client()
    s3.create_bucket(Bucket="one")
    enable(s3, "one", "one", "log")
    s3.list_objects_v2(Bucket="one")
    s.restart()
    lines = log_lines(s.client(), "one", "log")
    assert "REST.GET.BUCKET" in {x["operation"] for x in lines}


def test_a_line_has_its_request_s_time_and_no_key_forges_another(server, raw, bucket):
    key = "x\x1b[2J\n 99 forged"
    assert raw.request("GET", bucket, key, sign=False).status == 403
    entry, = told(server, bucket=bucket, key=key)
    line = server.cli("audit", "ls", "--bucket", bucket).stdout.decode().splitlines()[-1]
    assert f"{bucket}/x\\u001b[2J\\u000a 99 forged" in line
    seconds = max(entry["time_ms"], entry["clock_ms"]) // 1000
    assert time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(seconds)) in line


def test_changes_of_master_keys_and_bypassed_locks_name_their_author(make_server):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    one, two, held = (s3.put_object(Bucket="locked", Key="k", Body=b"x")["VersionId"] for _ in range(3))
    s3.delete_object(Bucket="locked", Key="k", VersionId=one, BypassGovernanceRetention=True)
    s3.delete_objects(Bucket="locked", BypassGovernanceRetention=True,
                      Delete={"Objects": [{"Key": "k", "VersionId": two}]})
    for words in ("add", "pay"), ("disable", "pay"), ("root", "rotate"):
        s.cli("kms", *words)
    authors = {e["operation"]: e["access_key"] for e in entries(s)}
    for name in "OBJECT_DELETE", "OBJECTS_DELETE", "MASTER_KEY_PUT", "MASTER_KEY_STATE", "ROOT_KEY":
        assert authors[name] == s.credentials[0], name
    assert entries(s, "--bucket", "s3://locked/") == entries(s, "--bucket", "locked") != []

    s3.put_object_legal_hold(Bucket="locked", Key="k", VersionId=held, LegalHold={"Status": "ON"})
    assert b"stay readable" in s.cli("erase", "s3://locked/k").stderr


def test_both_logs_name_who_has_assumed_a_role_and_each_object(logging_store):
    def client(service, access, secret, token=None):
        return boto3.client(service, endpoint_url=s.endpoint, region_name="us-east-1", aws_access_key_id=access,
                            aws_secret_access_key=secret, aws_session_token=token)

    def logged(operation):
        return eventually(lambda: [x for x in log_lines(root, "journal", "") if x["operation"] == operation])[0]

    s, root = logging_store, logging_store.client()
    for bucket in "files", "journal", "elsewhere":
        root.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=bucket == "files")
    enable(root, "files", "journal", "")
    objects = [{"Key": key, "VersionId": root.put_object(
        Bucket="files", Key=key, ObjectLockMode=mode, ObjectLockRetainUntilDate="2099-01-01")["VersionId"]}
        for key, mode in (("goes", "GOVERNANCE"), ("stays", "COMPLIANCE"))]
    iam = client("iam", *s.credentials)
    role = iam.create_role(RoleName="clerk", AssumeRolePolicyDocument=json.dumps({"Statement": [{
        "Effect": "Allow", "Action": "sts:AssumeRole",
        "Principal": {"AWS": iam.create_user(UserName="ann")["User"]["Arn"]}}]}))["Role"]["Arn"]
    iam.attach_role_policy(RoleName="clerk", PolicyArn="arn:aws:iam::aws:policy/AmazonS3FullAccess")
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    keys = client("sts", key["AccessKeyId"], key["SecretAccessKey"]).assume_role(
        RoleArn=role, RoleSessionName="bob")["Credentials"]
    clerk = client("s3", keys["AccessKeyId"], keys["SecretAccessKey"], keys["SessionToken"])

    clerk.copy_object(Bucket="elsewhere", Key="copy", CopySource="files/goes")
    clerk.delete_objects(Bucket="files", Delete={"Objects": objects}, BypassGovernanceRetention=True)
    archive = tarfile.TarInfo("member").tobuf() + bytes(1024)
    clerk.put_object(Bucket="files", Key="all.tar", Body=archive, Metadata={"snowball-auto-extract": "true"})

    told(s, key="stays", denied=True, detail="assumed_by=/ann session=bob")
    assert [(e["key"], e["detail"]) for e in entries(s, "--user", "ann") if e["operation"] == "OBJECT_DELETE"] == [
        ("goes", "assumed_by=/ann session=bob bypass")]
    for line in logged("REST.COPY.OBJECT_GET"), logged("BATCH.DELETE.OBJECT"):
        assert {"Key": line["key"], "VersionId": line["version"]} == objects[0]
        assert line["requester"].endswith(":assumed-role/clerk/bob;assumed_by=/ann")
    assert logged("BATCH.PUT.OBJECT")["key"] == "member"
