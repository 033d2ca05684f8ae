"""Goal: a copy of the catalogue holds no secret that signs, and the secrets keep working
through whatever happens to the root key.

Method: secrets are made in every way, and then looked for in all files of the catalogue. The
conversion of older catalogues is tested with the releases' stores and clusters.
"""
import hmac
import json
import pathlib
import re
import shutil
import struct

import boto3

from rig import ROOT
from rig.events.receiver import Receiver
from rig.s3.s3http import S3
from rig.server import run_godwit
from rig.remotes.site_group import Site, settle
from rig.storage.mirrored import lose_key_shares
from rig.storage.traces import catalogue_files_with, stored_secrets
from rig.util import eventually

EXPORT = ROOT / "tests/rig/access/minio-export"
ANN = "ANNKEY", "the-secret-of-ann"


def ask(s, *words):
    return json.loads(s.cli(*words, "--json", check=False).stdout)


def add_user(s, name="ann", keys=ANN):
    s.cli("user", "add", name, "--access-key", keys[0], "--secret-key", keys[1])


def status(s, keys=ANN):
    return S3("127.0.0.1", s.port, *keys).request("GET").status


def alarms(s):
    return {a["name"]: a["says"] for a in ask(s, "status")["alarms"]}


def lose_root_key(s):
    """Restarts @s without its root key, and returns that key."""
    s.stop()
    path = pathlib.Path(s.data, "master.key")
    lost = path.read_text()
    path.unlink()
    lose_key_shares(s)
    s.flags += ["--master-key", "none"]
    s.start()
    del s.flags[-2:]
    return lost


def test_a_copy_of_the_catalogue_has_no_secret(make_server):
    s = make_server("--partitions", "2")
    add_user(s)
    keys = [ANN] + [(made["access_key"], made["secret_key"]) for made in (
        ask(s, "key", "add", "ann", "--policy", "readwrite"),
        ask(s, "key", "add", "root"))]
    made = boto3.client("iam", endpoint_url=s.endpoint, region_name="us-east-1",
                        aws_access_key_id=ANN[0], aws_secret_access_key=ANN[1]
                        ).create_access_key()["AccessKey"]
    rotated = ask(s, "key", "rotate", ANN[0])
    keys += [(made["AccessKeyId"], made["SecretAccessKey"]),
             (rotated["access_key"], rotated["secret_key"])]
    s.cli("move", "--users", str(EXPORT), check=False)
    imported = json.loads(next(EXPORT.rglob("users.json")).read_text())
    assert "alice" in stored_secrets(s.data)
    said = s.cli("event", "target", "add", "hook", "--url", f"{s.endpoint}/hook", text=True).stdout
    hook = re.search(r"secret: (\w+)", said)[1]

    assert catalogue_files_with(s.data, [hook, s.credentials[1], *(key[1] for key in keys), *(
        user["secretKey"] for user in imported.values())]) == set()
    assert ask(s, "kms", "root")["secrets"]["clean"]
    s.restart(kill=True)
    assert {status(s, key) for key in keys} == {200}
    assert status(s, (ANN[0], stored_secrets(s.data)[ANN[0]])) == 403


def test_secrets_outlive_new_keys_and_a_restore(make_server, tmp_path):
    s = make_server()
    add_user(s)
    (tmp_path / "secret").write_text("s" * 256)
    hook = Receiver()
    try:
        s.cli("event", "target", "add", "hook", "--url", f"http://127.0.0.1:{hook.port}/",
              "--secret-file", str(tmp_path / "secret"))
        s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
        shutil.copy(pathlib.Path(s.data, "master.key"), tmp_path / "old.key")
        for words in ("rotate", "s3"), ("root", "rotate"), ("disable", "s3"):
            s.cli("kms", *words)
            assert status(s) == 200, words
        add_user(s, "ben", ("BENKEY", "b" * 128))
        assert status(s.restart()) == status(s, ("BENKEY", "b" * 128)) == 200

        s.stop()
        done = run_godwit("catalogue", "restore", "--data", s.data, "--force", "--from",
                          str(tmp_path / "backup"), "--master-key", str(tmp_path / "old.key"))
        assert done.returncode == 0 and ANN[0] not in done.stdout, done
        assert status(s.start()) == 200
        s.cli("catalogue", "resume", "--yes")
        s3 = s.client()
        s3.create_bucket(Bucket="bkt")
        s3.put_bucket_notification_configuration(Bucket="bkt", NotificationConfiguration={
            "QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::hook",
                                     "Events": ["s3:ObjectCreated:*"]}]})
        s3.put_object(Bucket="bkt", Key="k", Body=b"x")
        _, _, headers, body = hook.wait(lambda: hook.messages)[0]
    finally:
        hook.stop()
    seconds, mac = re.fullmatch(r"t=(\d+),v1=(\w+)", headers["x-godwit-signature"]).groups()
    assert mac == hmac.new(b"s" * 256, f"{seconds}.".encode() + body, "sha256").hexdigest()


def test_without_the_root_key_only_root_gets_in(make_server):
    s = make_server()
    add_user(s)
    lost = lose_root_key(s)
    assert (status(s), status(s, s.credentials)) == (503, 200)
    eventually(lambda: ANN[0] in alarms(s).get("secrets-unreadable", ""))
    assert [key["state"] for key in ask(s, "key", "ls", "ann")["keys"]] == ["unreadable"]
    refused = s.cli("key", "add", "ann", "--access-key", "NEWKEY", "--secret-key", "a-new-secret",
                    check=False)
    assert refused.returncode == 1 and "NEWKEY" not in stored_secrets(s.data)
    assert b"secrets of access keys: 1" in s.cli("kms", "root", "rotate", check=False).stderr

    s.cli("kms", "root", "rotate", "--accept-loss")
    new = ask(s.restart(), "key", "add", "ann")
    assert (status(s), status(s, (new["access_key"], new["secret_key"]))) == (503, 200)
    eventually(lambda: "secrets-unreadable" in alarms(s))

    with open(f"{s.data}/master.key", "a") as file:
        file.write(lost)
    assert status(s.restart()) == 200 and alarms(s) == {}


def send_key(site, secret):
    """Acts as another site that has changed a key at a fixed time. Like a site, it sends
    the item again after SlowDown, which it gets if the receiver is just applying that item."""
    def taken():
        reply = site.server.raw().request("POST", path="/-/site/items", body=item)
        assert reply.status == 200 or reply.code == "SlowDown", reply
        return reply.status == 200

    name, value = b"key\nTIEKEY", b"+ann\n" + secret + b"\n"
    item = b"".join([struct.pack("<I", len(name)), name, struct.pack("<QI", 1000, len(value)),
                     value, b"\0"])
    eventually(taken)


def test_sites_share_keys_that_each_encrypts_for_itself(make_server):
    a, b = sites = Site(make_server()), Site(make_server())
    try:
        add_user(a.server)
        b.join(a)
        settle(a, b)
        tied = [f"tied-secret-{n}" for n in (3, 1, 5, 2, 4)]
        for secret in tied:  # the greatest wins, in whatever order they come
            send_key(a, secret.encode())
        eventually(lambda: {status(site.server, ("TIEKEY", max(tied))) for site in sites} == {200},
                   timeout=120)
        items = a.server.raw().request("GET", path="/-/site/items").body.decode("latin-1")
        of_sites = re.findall(r"\n([0-9a-f]{40})", items)
        assert len(of_sites) == 2
        for site in sites:
            assert status(site.server) == 200
            assert catalogue_files_with(site.server.data, [ANN[1], *tied, *of_sites]) == set()

        # A site that loses its root key does not spread what it cannot read.
        lose_root_key(b.server)
        b.cli("kms", "root", "rotate", "--accept-loss")
        b.server.restart()
        assert b"site leave --force" in b.cli("site", "ls", check=False).stdout
        b.cli("site", "leave", "--force")
        a.cli("site", "leave", next(s["id"] for s in a.sites() if not s["own"]), "--force")
        eventually(lambda: b.admin("GET", "remotes")["remotes"] == [], timeout=120)
        eventually(lambda: b.join(a, check=False).returncode == 0, timeout=120)
        eventually(lambda: status(b.server) == 200, timeout=120)
        assert status(a.server) == 200
    finally:
        for site in sites:
            site.line.close()
