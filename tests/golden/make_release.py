#!/usr/bin/env python3
"""Make release-VERSION.tar.xz with the programs of that release. For the last release, also make
interface-VERSION.txt and openapi-VERSION.yaml.

usage: tests/golden/make_release.py VERSION      (0.2.0 or later)

It builds the release from its commit, uses each feature of its program formats from 3 on,
and leaves work unfinished: a replication backlog, waiting events, an open upload, a move,
a device's spool and requests for kept recordings. expect.json in the archive has what the release said of it all.

An encrypted copy of a catalogue takes 0.5 to 1 MB that cannot be packed. So the archive has
one backup, one followed copy and one mirror, all of the server `one`. Only `drill` has another mirror.

These files are records. Make them again only to cover more, never to make a test pass.
"""
import datetime
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time
from typing import Any

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path.insert(0, str(TESTS))

from rig.releases import interface  # noqa: E402
from rig.releases import released  # noqa: E402
from rig import server  # noqa: E402
from rig.access.issuer import Issuer  # noqa: E402
from rig.events.receiver import Receiver  # noqa: E402
from rig.releases.release import LAST, RELEASES  # noqa: E402
from rig.releases.released import CLOSED_PORT, CLUSTER_PORTS, HOOK_PORT, MEMBERS, Estate, pattern  # noqa: E402
from rig.access.signin import Session, by_token  # noqa: E402
from rig.remotes import disguises  # noqa: E402
from rig.storage.traces import ledger_rows  # noqa: E402
from rig.together import put_together  # noqa: E402
from rig.util import blob, eventually, md5, run  # noqa: E402

Expect = dict[str, Any]
VERSIONED = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
ENCRYPTED = {"x-amz-server-side-encryption": "AES256"}
# The listings that expect.json records, by server.
LISTINGS = {
    "one": ["user ls", "key ls", "group ls", "provider ls", "kms ls",
            "class ls", "remote ls", "bucket show packed", "policy show records",
            "erase ls", "edge groups", "edge update --group field", "usage"],
    "c2": ["user ls", "usage"],
    "twin": ["user ls"],
}


def put(e: Estate, name: str, path: str, size: int = 100, **headers: str) -> None:
    reply = e.raw(name).put(*path.split("/", 1), pattern(size, (path, size)), headers)
    assert reply.status == 200, reply


def bucket(e: Estate, name: str, bucket_name: str, versioned: bool = False) -> None:
    e.cli(name, f"mb {bucket_name}")
    if versioned:
        reply = e.raw(name).request("PUT", bucket_name, query={"versioning": ""}, body=VERSIONED)
        assert reply.status == 200, reply


def keys_of(made: dict[str, Any]) -> list[str]:
    return [made["access_key"], made["secret_key"]]


def secret_of(e: Estate, name: str) -> str:
    """The options that give a command root's key of a server."""
    access, secret = e[name].credentials
    (e.folder / "secret").write_text(secret)
    return f"--access-key {access} --secret-file secret"


def objects(e: Estate, expect: Expect) -> None:
    s3 = e["one"].client()
    for name in "plain", "packed", "records":
        bucket(e, "one", name)
    for size in 0, 1, 4096, 4097:
        put(e, "one", f"plain/{size}", size)
    put(e, "one", "plain/large", 300_000, **{
        "content-type": "image/x-test", "x-amz-meta-owner": "ada", "x-amz-tagging": "kind=test"})
    e.cli("one", "kms create payroll")
    put(e, "one", "plain/encrypted", 5000, **{"x-amz-server-side-encryption": "aws:kms",
                                              "x-amz-server-side-encryption-aws-kms-key-id": "payroll"})
    e.cli("one", "kms rotate payroll")
    e.cli("one", "bucket set packed --compression zstd")
    put(e, "one", "packed/text", 300_000)
    (e.folder / "records.json").write_text(e.cli("one", "policy template records records"))
    e.cli("one", "policy apply records.json")
    put(e, "one", "records/ledger")
    where = {"Bucket": "plain", "Key": "unfinished"}
    upload, part = s3.create_multipart_upload(**where)["UploadId"], pattern(7000, "part")
    tag = s3.upload_part(**where, UploadId=upload, PartNumber=1, Body=part)["ETag"]
    expect["upload"] = {"id": upload, "etag": tag, "md5": md5(part)}
    e.cli("one", "limit set s3://records --objects 2 --warn-at 50")
    e.cli("one", "clock set-back")


def shared_chunks(e: Estate, expect: Expect) -> None:
    """Plain and encrypted objects share chunks. One of each is gone already."""
    bucket(e, "one", "small")
    process = e["one"].process
    for prefix, size, headers in ("", 5000, {}), ("secret-", 600, ENCRYPTED):
        bodies = {f"{prefix}{i}": pattern(size, i) for i in range(8)}

        def all_share() -> bool:
            put_together(e.raw("one"), "small", bodies, lambda: process.send_signal(signal.SIGSTOP),
                         lambda: process.send_signal(signal.SIGCONT), list(headers.items()))
            chunks = [e.ask("one", f"explain s3://small/{key}")["chunks"][0] for key in bodies]
            return all("slice_bytes" in chunk for chunk in chunks[:4])
        eventually(all_share, timeout=300)
    e.cli("one", "rm s3://small/1")
    e.cli("one", "erase s3://small/secret-1 --wait")
    (e.folder / "receipt").write_text(e.cli("one", "receipt get 1"))
    expect["receipt_key"] = e.cli("one", "receipt key").strip()


def signed_out(e: Estate, expect: Expect, issuer: Issuer) -> None:
    """Two people have sessions that outlast the tests' clock. One of them is signed out."""
    raw, expect["sessions"] = e.raw("one"), {}
    for who in "stays", "left":
        token = issuer.token(sub=who, groups=["readers"], exp=int(time.time()) + 86400)
        keys = Session(raw, by_token(raw, token, DurationSeconds=43200)).keys
        expect["sessions"][who] = [keys.access_key, keys.secret_key, keys.token]
    e.cli("one", "provider sign-out corp --user left")


def people(e: Estate, expect: Expect) -> None:
    keys = expect["keys"] = {"lab": keys_of(e.ask("one", "account add lab"))}
    lab = e.raw("one", keys["lab"])
    assert lab.request("PUT", "lab").status == lab.put("lab", "result", b"x" * 600).status == 200
    keys["ada"] = keys_of(e.ask("one", "user add ada --account lab --attach readonly"))
    keys["narrow"] = keys_of(e.ask("one", "key add lab --policy readonly --expires 30d"))
    keys["expired"] = keys_of(e.ask("one", "key add lab --expires 2s"))
    keys["grace"] = keys_of(e.ask("one", "user add grace --account root --attach writeonly"))
    keys["spare"] = keys_of(e.ask(
        "one", "user add spare --access-key SPAREKEY0001 --secret-key secret-of-spare"))
    for line in ("group add staff --policy readonly", "group add staff spare",
                 "limit set account/lab --bytes 1000 --requests 900/s --download 1GiB/s",
                 f"provider add office --ldap ldaps://127.0.0.1:{CLOSED_PORT} --base dc=test",
                 "provider map office --group cn=staff,dc=test --attach readonly"):
        e.cli("one", line)
    issuer = Issuer(algorithm="ES256")
    try:
        e.cli("one", f"provider add corp --oidc {issuer.url} --client-id godwit --keys")
        e.cli("one", "provider map corp --claim groups=readers --attach readonly")
        raw = e.raw("one")
        session = Session(raw, by_token(raw, issuer.token(sub="kim", groups=["readers"])))
        reply = session.request("POST", "/-/keys", query={"own": ""}, body=b"{}")
        assert reply.status == 200, reply
        keys["person"] = keys_of(json.loads(reply.body))
        if e.release.format >= 12:
            signed_out(e, expect, issuer)
    finally:
        issuer.stop()


def bucket_settings(e: Estate, expect: Expect) -> None:
    s3 = e["one"].client()
    for name in "pages", "reports", "watched":
        bucket(e, "one", name)
    put(e, "one", "pages/index.html")
    s3.put_bucket_website(Bucket="pages", WebsiteConfiguration={
        "IndexDocument": {"Suffix": "index.html"}})
    s3.put_bucket_policy(Bucket="pages", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
         "Resource": "arn:aws:s3:::pages/*"}]}))
    s3.put_bucket_inventory_configuration(Bucket="pages", Id="all", InventoryConfiguration={
        "Id": "all", "IsEnabled": True, "IncludedObjectVersions": "Current",
        "Schedule": {"Frequency": "Weekly"},
        "Destination": {"S3BucketDestination": {"Bucket": "arn:aws:s3:::reports", "Format": "CSV"}}})
    eventually(lambda: any(key.endswith("checksum") for key in e.raw("one").list_keys("reports")))
    e.cli("one", f"event target add hook --url http://127.0.0.1:{HOOK_PORT}/")
    e.cli("one", f"event target add bus --url nats://127.0.0.1:{CLOSED_PORT}/changes")
    s3.put_bucket_notification_configuration(Bucket="watched", NotificationConfiguration={
        "QueueConfigurations": [{"QueueArn": f"arn:aws:sqs:::{target}", "Events": [event]} for
                                target, event in (("hook", "s3:ObjectCreated:*"),
                                                  ("bus", "s3:ObjectRemoved:*"))]},
        SkipDestinationValidation=True)
    expect["events"] = ["first", "second", "third"]
    for key in expect["events"]:
        put(e, "one", f"watched/{key}")
    e.cli("one", "rm s3://watched/second")
    expect["waiting"] = {t["name"]: t["waiting"] for t in e.ask("one", "event ls")["targets"]}


def remotes(e: Estate, expect: Expect) -> None:
    """Storage classes, a move that still follows its old store, and a link."""
    e.cli("one", f"remote add far --url {e['far'].endpoint} {secret_of(e, 'far')}")
    bucket(e, "far", "vault")
    bucket(e, "one", "tiers")
    for line in ("drive label hdd 6 7 8 9", "class add COLD --ec 3+1 --drives hdd",
                 "class add VAULT --remote far --bucket vault"):
        e.cli("one", line)
    put(e, "one", "tiers/labelled", 200_000, **{"x-amz-storage-class": "COLD"})
    put(e, "one", "tiers/remote", 128 << 10, **{"x-amz-storage-class": "VAULT"})
    eventually(lambda: e.ask("one", "explain s3://tiers/remote").get("away"), timeout=60)
    eventually(lambda: e.drives_of("tiers/labelled") == {6, 7, 8, 9}, timeout=60)
    bucket(e, "far", "moved", versioned=True)
    for size in 10, 6000:
        put(e, "far", "moved/twice", size)
    e.cli("one", "move start far moved")
    eventually(lambda: e.ask("one", "move status far")["state"] == "ready", timeout=60)
    for name in "one", "far":
        bucket(e, name, "linked", versioned=True)
    e.cli("one", "link add linked far")
    put(e, "one", "linked/sent", 6000)
    eventually(lambda: e.raw("far").head("linked", "sent").status == 200)


def device(e: Estate, expect: Expect) -> None:
    """It delivers some objects. Others stay in its spool, because the server is stopped."""
    def accept(key: str, body: bytes) -> None:
        assert e.to_agent("PUT", f"/sensors/field/probe/{key}", body).status == 200

    def measure(name: str, numbers: range) -> None:
        expect["device"][name] = body = f"the picture {name} " * 300
        accept(name, body.encode())
        for number in numbers:
            accept("heat/1", json.dumps({"n": number}).encode())
        expect["readings"] += numbers

    expect["device"], expect["readings"] = {}, []
    bucket(e, "one", "sensors")
    recipient = e.cli("one", "identity create --output owner.key").split()[-1]
    e.cli("one", f"edge group field --bucket sensors --prefix field/ --recipient {recipient}")
    (e.folder / "device.json").write_text(json.dumps(
        {"gather": [{"prefix": "heat/", "wait": "1h", "count": 4}]}))
    e.cli("one", "edge policy --group field --set device.json")
    expect["code"] = e.cli("one", "edge enroll --group field --limit 3 --expires 30d").split()[-1]
    e.device(f"enroll --gateway {e['one'].endpoint} --code {expect['code']} --name probe")
    (e.folder / "empty.c").write_text("int main(void) { return 0; }\n")
    run("gcc", "-s", "-o", "update", "empty.c", cwd=e.folder)
    for line in ("edge keygen update.key", "edge sign update --key update.key --version 9 "
                 "--output update.signed", "cp update.signed s3://plain/",
                 "edge update --group field --release s3://plain/update.signed --share 1"):
        e.cli("one", line)
    e.start_agent()
    e.device("flush")
    eventually(lambda: json.loads(e.device("status --json"))["policy_version"])
    measure("delivered", range(3))
    e.device("flush")
    assert e["one"].stop() == 0
    measure("held", range(3, 9))
    e.stop_agent()
    e.start("one")


def tasks(e: Estate, expect: Expect) -> None:
    """Notifications of two authors. One event was refused, one is held because its author
    may no longer use the target, and one waits."""
    hook = Receiver(released.TEAM_PORT)
    try:
        for user in "ann", "bob":
            expect["keys"][user] = keys_of(
                e.ask("one", f"user add {user} --account root --attach readwrite"))
        expect["team_secret"] = json.loads(e.allow_team("/ann,/bob"))["secret"]
        for user in "ann", "bob":
            bucket(e, "one", f"of-{user}")
            e["one"].client(*expect["keys"][user]).put_bucket_notification_configuration(
                Bucket=f"of-{user}", SkipDestinationValidation=True, NotificationConfiguration={
                    "QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::team",
                                             "Events": ["s3:ObjectCreated:*"]}]})
        eventually(lambda: e.target("team")["waiting"] == 0)  # the test events
        hook.script = [422] * 100
        put(e, "one", "of-ann/refused")
        eventually(lambda: e.target("team")["refused"] == 1, timeout=60)
    finally:
        hook.stop()
    e["one"].restart()  # This ends its connection to the receiver.
    e.allow_team("/ann")
    put(e, "one", "of-bob/held")
    put(e, "one", "of-ann/waiting")
    eventually(lambda: e.target("team")["held"] == 1, timeout=120)


def camera(e: Estate, expect: Expect) -> None:
    """A parcel gave it files and a new recipient, and a second parcel waits for it. The
    store has refused one of its objects, and taken a later one."""
    def send(files: dict[str, str], options: str) -> dict[str, str]:
        (e.folder / "files").mkdir(exist_ok=True)
        for name, text in files.items():
            (e.folder / "files" / name).write_text(text)
        e.cli("one", f"edge send --group cams --key parcel.key --folder files {options}")
        return files

    for name in "pictures", "parcels":
        bucket(e, "one", name)
    first, second = (e.cli("one", f"identity create --output {name}.key").split()[-1]
                     for name in ("retired", "renewed"))
    key = next(word for word in e.cli("one", "edge keygen parcel.key").split()
               if word.startswith("gwu1"))
    (e.folder / "camera.conf").write_text(f"update-key = {key}\n")
    (e.folder / "received").mkdir()
    e.cli("one", f"edge group cams --bucket pictures --prefix cams/ --recipient {first}")
    code = e.cli("one", "edge enroll --group cams --uses 1").split()[-1]
    e.device(f"enroll --gateway {e['one'].endpoint} --code {code} --name camera", "camera")
    files = send({"model": "first model", "labels": "godwit"},
                 f"--store s3://parcels/ --recipient {second}")
    e["one"].client().put_bucket_policy(Bucket="pictures", Policy=json.dumps({
        "Version": "2012-10-17", "Statement": [
            {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject",
             "Resource": "arn:aws:s3:::pictures/*/refused"}]}))
    e.start_camera()
    e.device("flush", "camera")
    eventually(lambda: e.received() == files, timeout=60)
    for name in "refused", "taken":
        assert e.to_agent("PUT", f"/pictures/cams/camera/{name}", name.encode()).status == 200
    eventually(lambda: "cams/camera/taken" in e.raw("one").list_keys("pictures")
               and json.loads(e.device("status --json", "camera"))["set_aside_objects"], timeout=60)
    e.stop_agent()
    expect["parcels"] = [files, send(files | {"model": "second model"}, "")]


def remote_with_ca(e: Estate, expect: Expect) -> None:
    """`far` trusts `one` by a CA of that remote. The catalogue from before is kept."""
    assert e["far"].stop() == 0
    shutil.copytree(e.folder / "far/meta", e.folder / "earlier")
    e.start("far")
    e.cli("far", f"remote add one --url {e['one'].endpoint} {secret_of(e, 'one')} "
                 f"--remote-ca {e['one'].tls_ca}")
    for name in "one", "far":
        bucket(e, name, "returned", versioned=True)
    e.cli("far", "link add returned one")


def followed_copy(e: Estate, expect: Expect) -> None:
    """An object is only in the changes that follow the copy's base."""
    bucket(e, "far", "copies")
    e.cli("one", "catalogue follow far/copies/one")
    eventually(lambda: e.ask("one", "catalogue follow")["follow"]["state"] == "following", timeout=60)
    put(e, "one", "packed/after-the-base", 6000)
    time.sleep(10)  # The copy is at most that far behind.
    assert any("/log-" in key for key in e.raw("far").list_keys("copies"))


def declared_upload(e: Estate, expect: Expect) -> None:
    """An open upload has declared a tag to policies."""
    s3, where = e["one"].client(), {"Bucket": "declared", "Key": "tagged"}
    bucket(e, "one", "declared")
    where["UploadId"] = s3.create_multipart_upload(**where, Tagging="kind=secret")["UploadId"]
    tag = s3.upload_part(**where, PartNumber=1, Body=b"part")["ETag"]
    expect["declared"] = where | {"MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": tag}]}}


def drill(e: Estate, expect: Expect) -> None:
    """It was restored without its catalogue and mirror, so it may have lost readings. Its root
    key is confirmed, and its recovery is rehearsed."""
    e.start("drill")
    for name in "kept", "sensors":
        bucket(e, "drill", name)
    put(e, "drill", "kept/encrypted", 5000, **ENCRYPTED)
    e.cli("drill", "readings s3://sensors")
    e.cli("drill", "catalogue backup --output before-drill")
    assert e["drill"].stop() == 0
    for folder in e.folder / "drill/meta", *e.folder.glob("drill/drives/*/catalogue"):
        shutil.rmtree(folder)
    e.cli("drill", "catalogue restore --data drill --from before-drill")
    e.start("drill")
    for line in "catalogue resume --drill --yes", "catalogue rehearse", "kms root confirm":
        eventually(lambda: e.attempt("drill", line).returncode == 0, timeout=120, what=line)
    assert e.attempt("drill", "readings s3://sensors").returncode == 1
    expect["drill"] = e.contents("drill")


def rule_locks(e: Estate, expect: Expect) -> None:
    """The hold of a rule has reached the replicas. It blocks an erasure, which has an interim receipt."""
    bucket(e, "one", "ruled", versioned=True)
    e["far"].client().create_bucket(Bucket="ruled", ObjectLockEnabledForBucket=True)
    e.cli("one", "link add ruled far")
    for key in "held", "person/held", "person/free":
        put(e, "one", f"ruled/{key}")
    (e.folder / "ruled.json").write_text(json.dumps({"version": 1, "bucket": "ruled", "rules": [
        {"name": name, "prefix": prefix, "retention": {"hold": True}}
        for name, prefix in (("court", "held"), ("dispute", "person/held"))]}))
    e.cli("one", "policy apply ruled.json")
    eventually(lambda: e.is_held("far", "ruled/held") and e.is_held("far", "ruled/person/held"), timeout=60)
    e.cli("one", "erase s3://ruled/person/ --recursive")
    eventually(lambda: e.attempt("one", "receipt get 3").returncode == 0, timeout=90)
    expect["interim"] = e.cli("one", "receipt get 3")


def narrow_device(e: Estate, expect: Expect) -> None:
    """It is write-only, and overrides a part of its group's policy."""
    bucket(e, "one", "meters", versioned=True)
    e.cli("one", "edge group meters --bucket meters --seal cluster --write-only")
    e.cli("one", "edge policy --group meters --set device.json")
    e.cli("one", "edge enroll meter --group meters")
    (e.folder / "meter.json").write_text(json.dumps({"redact": {"json": ["gps"]}}))
    e.cli("one", "edge policy meter --merge meter.json")
    expect["meter"] = e.ask("one", "edge show meter")


def revoked_user(e: Estate, expect: Expect) -> None:
    """The ledger of revocations has a user of the site group."""
    keys = expect["revoked"] = keys_of(e.ask("c1", "user add leaver --account root --attach readwrite"))
    eventually(lambda: e.raw("twin", keys).request("GET").status == 200, timeout=60)
    e.cli("c1", "user rm /leaver")
    eventually(lambda: e.raw("twin", keys).request("GET").status == 403, timeout=60)


def slices(e: Estate, expect: Expect) -> None:
    """The small parts of an object share one object at the remote."""
    s3, where = e["one"].client(), {"Bucket": "tiers", "Key": "joined"}
    parts = [pattern(50_000, number) for number in range(3)]
    before = len(e.raw("far").list_keys("vault"))
    where["UploadId"] = s3.create_multipart_upload(**where, StorageClass="VAULT")["UploadId"]
    s3.complete_multipart_upload(**where, MultipartUpload={"Parts": [
        {"PartNumber": number, "ETag": s3.upload_part(**where, PartNumber=number, Body=part)["ETag"]}
        for number, part in enumerate(parts, 1)]})
    eventually(lambda: len(e.ask("one", "explain s3://tiers/joined").get("away", ())) == 3, timeout=60)
    assert len(e.raw("far").list_keys("vault")) == before + 1
    expect["slices"] = {"parts": [md5(part) for part in parts], "across": md5(parts[0][-10:] + parts[1][:10])}


def lock_setters(e: Estate, expect: Expect) -> None:
    """The source holds two replicas, and a client of the remote holds one of them too."""
    for name in "one", "far":
        e[name].client().create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    e.cli("one", "link add locked far")
    for path in "locked/source", "locked/both":
        put(e, "one", path)
        e.set_hold("one", path, "ON")
        eventually(lambda: e.is_held("far", path), timeout=60)
    e.set_hold("far", "locked/both", "ON")


def shared_rules(e: Estate, expect: Expect) -> None:
    """The sites share a rule that holds an object."""
    e.attempt("c1", "site share-rules")  # Releases before 0.9.0 need it.
    bucket(e, "c1", "shared", versioned=True)
    (e.folder / "shared.json").write_text(json.dumps({"version": 1, "bucket": "shared", "rules": [
        {"name": "court", "retention": {"hold": True}}]}))
    e.cli("c1", "policy apply shared.json")
    put(e, "c1", "shared/held")
    eventually(lambda: "court" in e.attempt("twin", "policy show shared").stdout
               and e.is_held("twin", "shared/held"), timeout=60)


def recordings(e: Estate, expect: Expect) -> None:
    """The car has delivered one clip, and erased one. While it was offline, it had a trigger, and the
    store got three requests, of which one is cancelled, and another erasure."""
    def record(*names: str) -> None:
        for name in names:  # A large one has a file of its own in the ring.
            body = pattern(80_000 if name.endswith("large") else 3000, name)
            e.record(name, body)
            expect["clips"][name] = md5(body)

    def ask(whom: str, prefix: str) -> None:
        fetches[prefix] = e.ask("one", f"edge fetch {whom} --since {since} --until {now()} --prefix {prefix}/")["id"]

    def now() -> str:
        return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")

    expect["clips"], fetches, since = {}, {}, now()
    expect |= {"fetches": fetches, "since": since}
    bucket(e, "one", "cars", versioned=True)
    recipient = e.cli("one", "identity show owner.key").split()[-1]
    e.cli("one", f"edge group cars --bucket cars --prefix cars/ --recipient {recipient}")
    (e.folder / "keep.json").write_text(json.dumps({"keep": [{"prefix": "", "size": "4MiB"}]}))
    e.cli("one", "edge policy --group cars --set keep.json")
    code = e.cli("one", "edge enroll car --group cars").split()[-1]
    e.device(f"enroll --gateway {e['one'].endpoint} --code {code}", "car")
    (e.folder / "inbox").mkdir()
    e.start_car()
    e.device("flush", "car")
    record("sent/small", "kept/small", "kept/large", "asked/small", "asked/large", "group/small",
           "cancelled/small", "erased/small", "doomed/small")
    ask("car", "sent")
    eventually(lambda: e.ask("one", f"edge fetch --id {fetches['sent']}")["state"] == "done", timeout=60)
    e.cli("one", "erase s3://cars/cars/car/erased/ --recursive --wait")
    eventually(lambda: e.device("flush", "car") is not None
               and json.loads(e.device("status --json", "car"))["kept_objects"] == 8, timeout=60)
    assert e["one"].stop() == 0
    record("crash/small")
    e.device("trigger --before 1m --after 0s --prefix crash/ --reason braking", "car")
    expect["car"] = {name: value for name, value in json.loads(e.device("status --json", "car")).items()
                     if name.startswith("kept_")}
    e.stop_agent()
    e.start("one")
    ask("car", "asked")
    ask("--group cars", "group")
    ask("car", "cancelled")
    e.cli("one", f"edge fetch --id {fetches['cancelled']} --cancel")
    e.cli("one", "erase s3://cars/cars/car/doomed/ --recursive")
    eventually(lambda: e.attempt("one", "receipt get 5").returncode == 0, timeout=90)
    expect["holdings"] = e.listing("one", "edge show car")["kept"]["rules"]
    assert e.clips() == ["sent/small"] and expect["holdings"]


def worn(e: Estate, expect: Expect) -> None:
    """A read has found a damaged block on one drive. Another drive is drained."""
    def drives() -> list[dict[str, Any]]:
        return e.status("worn")["drives"]

    e.start("worn")
    bucket(e, "worn", "worn")
    body = pattern(200_000, "worn")
    assert e.raw("worn").put("worn", "k", body).status == 200
    damaged = e.ask("worn", "explain s3://worn/k")["chunks"][0]["shards"][0]["drive"]
    assert e["worn"].stop() == 0
    for path in (e.folder / f"worn/drives/{damaged}").rglob("*"):
        if path.is_file() and body[:509] in (data := path.read_bytes()):
            path.write_bytes(data.replace(body[:509], bytes(509), 1))
    e.start("worn")
    assert e.raw("worn").get("worn", "k").body == body
    eventually(lambda: drives()[damaged]["corrupt"])
    drained = (damaged + 1) % 3
    e.cli("worn", f"drive drain {drained}")
    eventually(lambda: drained not in {shard["drive"] for shard in
                                       e.ask("worn", "explain s3://worn/k")["chunks"][0]["shards"]}, timeout=60)
    expect["worn"] = {"damaged": damaged, "corrupt": drives()[damaged]["corrupt"], "drained": drained,
                      "state": drives()[drained]["state"], "contents": e.contents("worn")}


def unchecked_link(e: Estate, expect: Expect) -> None:
    """A new link has sent its bucket, but has yet to make the check that it requires."""
    for name in "one", "far":
        bucket(e, name, "unchecked", versioned=True)
    put(e, "one", "unchecked/existing")
    e.cli("one", "job pause link_checks")
    e.cli("one", "link add unchecked far")
    eventually(lambda: e.raw("far").head("unchecked", "existing").status == 200
               and e.link("unchecked")["owed"] == 0, timeout=60)
    assert e.link("unchecked")["existing"] == "walking"


def moved_rules(e: Estate, expect: Expect) -> None:
    """A migration has copied rules, and versions that are older than those rules and break one of them."""
    e.start("plant")
    e["far"].client().create_bucket(Bucket="files", ObjectLockEnabledForBucket=True)
    for key in "ruled", "own":
        put(e, "far", f"files/{key}")
    e.set_hold("far", "files/own", "ON")
    (e.folder / "files.json").write_text(json.dumps({"version": 1, "bucket": "files", "rules": [
        {"name": "court", "retention": {"hold": True}}, {"name": "why", "privacy": {"purpose": ["billing"]}}]}))
    e.cli("far", "policy apply files.json")
    e.cli("plant", f"remote add far --url {e['far'].endpoint} {secret_of(e, 'far')}")
    e.cli("plant", "move start far files --rules")
    eventually(lambda: e.ask("plant", "move status far")["state"] == "ready", timeout=60)
    e.cli("plant", "move cutover far --frozen")
    expect["files"] = e.contents("plant", "files")


def logger(e: Estate, expect: Expect) -> None:
    """It has delivered files that it leaves in place, and the lines of a log. It keeps an
    initialization segment, and two clips whose declared times are an hour old."""
    bucket(e, "plant", "works", versioned=True)
    code = e.cli("plant", "edge enroll logger --bucket works --prefix logger/ --seal cluster").split()[-1]
    (e.folder / "clips.json").write_text(json.dumps({"keep": [{"prefix": "clips/", "size": "4MiB"}]}))
    e.cli("plant", "edge policy logger --set clips.json")
    e.device(f"enroll --gateway {e['plant'].endpoint} --code {code}", "logger")
    (e.folder / "shelf").mkdir()
    (e.folder / "log.txt").write_text("line 0\nline 1\nline 2\n")
    for name in "first", "second":
        (e.folder / "shelf" / name).write_text(name)
        os.utime(e.folder / "shelf" / name, (int(time.time()) - 3600,) * 2)  # The archive keeps whole seconds.
    e.start_logger()
    eventually(lambda: e.device("flush", "logger") is not None
               and e.accounts() == {"watch": (2, 2), "tail": (3, 3)}, timeout=120)
    e.device("flush", "logger")
    begin = expect["clips_begin"] = int(time.time()) - 3600
    assert e.to_agent("PUT", "/works/logger/clips/init.mp4", b"\0\0\0\10moov").status == 200
    for number in range(2):
        declared = {"x-godwit-start": released.utc(begin + 100 * number), "x-godwit-duration": "10s"}
        assert e.to_agent("PUT", f"/works/logger/clips/{number}.m4s", pattern(3000, number), declared).status == 200
    assert e.logged("clips/") == []


def undone_restore(e: Estate, expect: Expect) -> None:
    """The logger has delivered a reading to a restored catalogue, and that restore was undone."""
    data = e.folder / "plant"
    e.cli("plant", "catalogue backup --output before-undone")
    assert e["plant"].stop() == 0
    e.cli("plant", "catalogue restore --data plant --from before-undone --force")
    e.start("plant")
    assert e.to_agent("PUT", "/works/logger/heat/1", b"1").status == 200
    eventually(lambda: e.logged("heat/"), timeout=120)
    e.stop_agent()
    assert e["plant"].stop() == 0
    shutil.rmtree(data / "meta")
    next(data.glob("meta.aside-*")).rename(data / "meta")
    e.start("plant")
    eventually(lambda: e.attempt("plant", "catalogue resume --yes").returncode == 0, timeout=60)
    assert e.attempt("plant", "readings s3://works/logger/heat/").returncode == 1


def hidden_prefix(e: Estate, expect: Expect) -> None:
    """The audit log has hashed keys, so it lacks the prefix of a request for recordings."""
    e.cli("plant", "audit level --keys hashed")
    expect["hidden_fetch"] = e.ask("plant", "edge fetch logger --since 1h --prefix clips/anna")["id"]
    e.cli("plant", f"edge fetch --id {expect['hidden_fetch']} --cancel")


def whole_migration(e: Estate, expect: Expect) -> None:
    """`heir` has taken all of `worn`, and has proved its own redundancy."""
    e.start("heir")
    e.cli("heir", f"remote add worn --url {e['worn'].endpoint} {secret_of(e, 'worn')}")
    e.cli("heir", "move all worn --frozen")
    e.cli("heir", "job run prover --wait")
    expect["proved_ms"] = e.status("heir")["proof"]["proved_ms"]
    assert expect["proved_ms"] > 0


def erased_copy(e: Estate, expect: Expect) -> None:
    """An erasure has met an object whose data a copy shares, and has then erased that copy too."""
    bucket(e, "heir", "copied")
    put(e, "heir", "copied/first", 9000)
    e["heir"].client().copy_object(Bucket="copied", Key="second", CopySource="copied/first")
    e.cli("heir", "erase s3://copied --recursive --wait")
    assert e.ask("heir", "erase show 1")["erasures"][0]["shared_then_erased"] == 1


def hidden_part(e: Estate, expect: Expect) -> None:
    """Under a rule of end-to-end sealing, the second part of an upload has arrived before the first."""
    bucket(e, "heir", "sealed")
    recipient = e.cli("heir", "identity show owner.key").split()[-1]
    (e.folder / "sealed.json").write_text(json.dumps({"version": 1, "bucket": "sealed", "rules": [
        {"name": "owner", "privacy": {"sealing": "end-to-end", "recipients": [recipient]}}]}))
    e.cli("heir", "policy apply sealed.json")
    (e.folder / "text").write_bytes(blob(3000))
    e.cli("heir", f"seal text -r {recipient} --output text.sealed")
    s3, where = e["heir"].client(), {"Bucket": "sealed", "Key": "k"}
    where["UploadId"] = s3.create_multipart_upload(**where)["UploadId"]
    tag = s3.upload_part(**where, PartNumber=2, Body=(e.folder / "text.sealed").read_bytes()[2000:])["ETag"]
    expect["hidden_part"] = {"where": where, "etag": tag, "begins": 2000}


def walk_place(e: Estate, expect: Expect) -> None:
    """A bucket has a code for old objects, so the catalogue notes its daily walk."""
    bucket(e, "heir", "aging")
    put(e, "heir", "aging/k", 9000)
    (e.folder / "aging.json").write_text(json.dumps({"version": 1, "bucket": "aging", "rules": [
        {"name": "old", "recode": {"after": "90d", "ec": "2+1"}}]}))
    e.cli("heir", "policy apply aging.json")
    eventually(lambda: ledger_rows(e["heir"].data, "walk"), timeout=120)


def left_folder(e: Estate, expect: Expect) -> None:
    """A version was deleted in a folder of a bucket that replicates to a MinIO."""
    for name in "heir", "far":
        bucket(e, name, "folders", versioned=True)
    with disguises.Minio(e["far"].port, released.MINIO_PORT) as relay:
        e.cli("heir", f"remote add minio --url {relay.url} --accept ids,times {secret_of(e, 'far')}")
        e.cli("heir", "link add folders minio")
        s3, where = e["heir"].client(), {"Bucket": "folders", "Key": "ann/k"}
        version = s3.put_object(**where, Body=b"x")["VersionId"]
        eventually(lambda: s3.head_object(**where).get("ReplicationStatus") == "COMPLETED", timeout=60)
        s3.delete_object(**where, VersionId=version)
    assert len(ledger_rows(e["heir"].data, "left_folder")) == 2


def lacking_replica(e: Estate, expect: Expect) -> None:
    """A plain store has lost an old version, which would become the current one if a check sent it again."""
    for name in "heir", "far":
        bucket(e, name, "lacking", versioned=True)
    with disguises.Plain(e["far"].port, released.PLAIN_PORT) as relay:
        e.cli("heir", f"remote add plain --url {relay.url} --accept ids,times {secret_of(e, 'far')}")
        e.cli("heir", "link add lacking plain")
        s3, far, where = e["heir"].client(), e["far"].client(), {"Bucket": "lacking", "Key": "k"}
        versions = [s3.put_object(**where, Body=body)["VersionId"] for body in (b"old", b"newer")]
        eventually(lambda: s3.head_object(**where).get("ReplicationStatus") == "COMPLETED", timeout=60)
        _, older = far.list_object_versions(Bucket="lacking")["Versions"]
        far.delete_object(**where, VersionId=older["VersionId"])
        assert json.loads(e.attempt("heir", "link check lacking --json").stdout)["different"] == 1
    expect["lacking"] = where | {"VersionId": versions[0]}
    assert s3.head_object(**expect["lacking"])["ReplicationStatus"] == "FAILED"


def cluster(e: Estate, expect: Expect) -> None:
    e.start("c1")
    for name in MEMBERS[1:]:
        token = e.cli("c1", "token create").split()[-1]
        flags = list(e[name].flags)
        e[name].flags += ["--join", f"127.0.0.1:{CLUSTER_PORTS['c1']}", "--token", token]
        e.start(name)
        e[name].flags = flags

    def is_spread() -> bool:
        status = json.loads(e.attempt("c1", "status --json").stdout)["cluster"]
        return status["layout"]["moves_left"] == 0 and all(d["slots"] for d in status["drives"])
    eventually(is_spread, timeout=120)
    bucket(e, "c1", "spread")
    for number, size in enumerate((0, 50, 4096, 5000, 9000, 140_000)):
        put(e, MEMBERS[number % 3], f"spread/{size}", size)
    put(e, "c2", "spread/large", 300_000)
    put(e, "c3", "spread/encrypted", 5000, **ENCRYPTED)
    expect["keys"]["shop"] = keys_of(e.ask("c1", "account add shop"))
    e.cli("c1", "limit set s3://spread --bytes 1MiB")
    e.cli("twin", f"site join {e['c1'].endpoint} {secret_of(e, 'c1')}")
    eventually(lambda: e.raw("twin").head("spread", "large").status == 200, timeout=60)
    put(e, "twin", "spread/from-twin", 6000)
    eventually(lambda: len(e.raw("c3").list_keys("spread")) == 9
               == len(e.raw("twin").list_keys("spread")), timeout=60)


def backlog(e: Estate, expect: Expect) -> None:
    """Changes that the link cannot send, because its remote is stopped."""
    assert e["far"].stop() == 0
    for size in 10, 6000:
        put(e, "one", "linked/owed", size, **{"x-amz-tagging": f"size={size}"})
    e.cli("one", "rm s3://linked/sent")


def fill(e: Estate) -> None:
    expect: Expect = {}
    one, steps = e["one"], [objects, bucket_settings, remotes, device, cluster]
    listings = dict(LISTINGS)
    if e.release.format >= 9:
        steps += [tasks, camera, remote_with_ca, followed_copy]
        listings["one"] = [*LISTINGS["one"], "account kind", "event refused team"]
        for name in "far", "twin", *MEMBERS:
            e[name].flags += ["--catalogue-mirror", "off"]
    if e.release.format >= 10:
        steps = [drill, declared_upload, *steps]
    if e.release.format >= 11:  # Before the followed copy, which an erasure would renew.
        steps[-1:-1] = [narrow_device, revoked_user, rule_locks]
    if e.release.format >= 12:  # A restart would end the pause of the last step.
        steps = [worn, *steps[:-1], slices, lock_setters, shared_rules, recordings, followed_copy, unchecked_link]
        one.flags += ["--part-min", "1"]
    if e.release.format >= 13:
        steps = [moved_rules, logger, undone_restore, *steps]
    if e.release.format >= 14:  # They need `worn`, `plant` and the owner's key.
        at = steps.index(device) + 1
        steps[at:at] = [hidden_prefix, whole_migration, erased_copy, hidden_part, walk_place, left_folder,
                        lacking_replica]
    flags, ca = one.flags, one.tls_ca
    one.flags, one.tls_ca = [flag for flag in flags if flag not in ("--tls", "auto")], None
    e.start("one", "far", "twin")
    for step in shared_chunks, people:  # Their helpers do not speak TLS.
        step(e, expect)
    assert one.stop() == 0
    one.flags, one.tls_ca = [*flags, "--lifecycle-interval", "200ms"], ca
    e.start("one")
    for step in steps:
        step(e, expect)
    contents = expect["contents"] = {name: e.contents(name) for name in ("one", "c2", "twin")}
    backlog(e, expect)
    contents["one"] = ({path: facts for path, facts in contents["one"].items()
                        if not path.startswith("linked/")} | e.contents("one", "linked"))
    expect["listings"] = {name: {line: e.listing(name, line) for line in lines}
                          for name, lines in listings.items()}
    expect["audit"] = {name: e.cli(name, "audit ls --json").splitlines() for name in ("one", "c2")}
    e.cli("one", "catalogue backup --output backup")
    (e.folder / "store.json").write_text(json.dumps(
        {"buckets": {"applied": {"versioning": "on"}}, "users": {"app": {"policy": "readonly"}}}))
    expect["made"] = time.time()
    (e.folder / "expect.json").write_text(json.dumps(expect, indent=1))


def pack(e: Estate) -> None:
    release, folder = e.release, e.folder
    names = [*e.servers, "device", "backup", "expect.json", "owner.key", "receipt", "records.json"]
    if release.format >= 9:
        names += ["earlier", "camera", "camera.conf", "received", "retired.key", "renewed.key"]
    if release.format >= 10:
        names += ["store.json"]
    if release.format >= 12:
        names += ["car", "inbox"]
    if release.format >= 13:
        names += ["logger", "shelf", "log.txt"]
    if release.format >= 14:
        names += ["text.sealed", "worn.proof"]
    released.pack(folder, names, released.archive(release))


def record_interface(folder: pathlib.Path) -> None:
    """It keeps the lines that are there each time, not those of a passing state."""
    openapi = run("git", "show", f"{LAST.commit}:docs/openapi.yaml", cwd=TESTS).stdout
    interface.OPENAPI.write_text(openapi)
    seen = []
    for attempt in range(3):
        (folder / str(attempt)).mkdir()
        with released.unpacked(LAST, folder / str(attempt)) as e:
            interface.start(e)
            seen.append(interface.observe(e, openapi))
    # Only a file system on a disk counts the bytes that are written.
    lines = {line for line in set.intersection(*seen) if "server_written_per_byte" not in line}
    lines -= {line.rpartition(" ")[0] for line in lines if line.startswith("json")}
    interface.RECORD.write_text("".join(line + "\n" for line in sorted(lines)))


def main() -> None:
    release = next((r for r in RELEASES if r.format >= 8 and sys.argv[1:] == [r.name]), None)
    if release is None:
        sys.exit(__doc__)
    server.GODWIT = release.program()
    os.environ["GODWIT_EDGE"] = release.program("godwit-edge")
    release.program("godwit-send-nats")
    with tempfile.TemporaryDirectory() as name:
        with released.estate(release, pathlib.Path(name)) as e:
            fill(e)
        pack(e)
    if release is LAST:
        with tempfile.TemporaryDirectory() as name:
            record_interface(pathlib.Path(name))
    soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    print(f'Set CLOCK = "{soon:%Y-%m-%dT%H:%M}:00Z" in its files in tests/e2e/releases.')


if __name__ == "__main__":
    main()
