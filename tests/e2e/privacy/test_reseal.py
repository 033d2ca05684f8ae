"""Goal: `godwit reseal` changes who can open a stored version, and nothing else; it
undoes no other change; and it succeeds only if no sealed version needs the old key.

Method: one store of three partitions. Results are opened by seal_reference.py or by
age. A proxy lets a test act just before a chosen request of the command.
"""
import base64
import datetime
import json
import re

import pytest

from rig import util
from rig.edge.resealing import PARTS, Key, World
from rig.server import Server

RESEAL = "x-amz-godwit-reseal"


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--partitions", "3", "--lifecycle-interval", "200ms"])
    try:
        yield s
        s.stop()
        s.verify()
    finally:
        s.close()


def commits(request):
    return RESEAL in request.headers and "if-match" in request.headers


@pytest.fixture
def w(store, bucket_of, tmp_path):
    return World(store, bucket_of(store), tmp_path)


def test_only_the_recipients_change(w):
    texts = {("before versioning", w.put("before versioning", b"")): b""}
    w.versioned()
    w.do("put_bucket_lifecycle_configuration", LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30}}]})
    about = dict(Metadata={"person": "17", "godwit-device": "cam7"}, ContentType="image/jpeg",
                 CacheControl="no-store", Tagging="a=b", StorageClass="STANDARD_IA")
    for key, size, more in (("k", 100, about), ("k", 65536, {}), ("hidden", 20_000, about),
                            ("kms", 300_000, {"ServerSideEncryption": "aws:kms"}),
                            ("parts", PARTS, {**about, "ServerSideEncryption": "AES256"})):
        text = b"SECRET" * 4 + util.blob(size - 24)
        texts[key, w.put(key, text, **more)] = text
    w.do("delete_object", "hidden")
    w.do("put_object", "plain", Body=b"not sealed")
    w.do("put_object", "empty", Body=b"")
    facts, listed = w.facts(), w.versions()
    expiry = w.do("head_object", "k")["Expiration"]

    said = w.reseal("--dry-run")
    assert said.count("would reseal") == 6 and w.versions() == listed
    seen = []
    with w.proxy(lambda r: seen.append(b"SECRET" in r.body or "SECRET" in str(r.headers))) as env:
        assert re.search("6 resealed .*, 0 had these recipients, 2 not sealed, 0 left", w.reseal(env=env))
    assert not any(seen) and not w.uploads()
    assert w.facts() == facts and w.do("head_object", "k")["Expiration"] == expiry
    for (key, version), text in texts.items():
        assert w.opened(w.new, key, version) == w.opened(w.spare, key, version) == text
    assert w.store.cli("cat", "--identity", w.old.path, f"s3://{w.bucket}/k", check=False).returncode
    assert w.stored("plain") == b"not sealed"

    listed = w.versions()
    assert "0 resealed (0 B), 6 had" in w.reseal() and w.versions() == listed
    assert "OBJECT_RESEAL" in w.store.cli("audit", "ls").stdout.decode()
    w.store.cli("erase", f"s3://{w.bucket}", "--device", "cam7", "--wait")
    assert len(w.versions()[0]) == len(listed[0]) - 3


def test_formats_stay(w):
    util.need("age")
    text = b"a line of a log\n" * 10_000
    w.put("zstd", text, ["--compress", "--algorithm", "chacha20-poly1305"])
    w.put("age", text, ["--age"])
    before = w.stored("zstd")
    assert "2 resealed" in w.reseal()
    after = w.stored("zstd")
    assert len(after) == len(before) + 88 and (after[5], after[17]) == (1, 3)
    assert w.store.cli("cat", "--identity", w.spare.path, f"s3://{w.bucket}/zstd").stdout == text
    (w.folder / "file.age").write_bytes(w.stored("age"))
    util.run("age", "-d", "-i", w.spare.path, "-o", str(w.folder / "out"), str(w.folder / "file.age"))
    assert (w.folder / "out").read_bytes() == text
    assert "2 had" in w.reseal()
    others = w.new, Key(w.store, w.folder / "other spare")
    said = w.reseal(to=others, status=1)
    assert "/age: it is an age file with a recipient" in said and "/zstd: it would lose the recipient" in said
    assert "2 resealed" in w.reseal("--drop-others", to=others)


def test_one_recipient_is_replaced_and_the_others_stay(w):
    lost, partner = Key(w.store, w.folder / "lost"), Key(w.store, w.folder / "partner")
    w.put("own", flags=["-r", lost.recipient])
    w.put("shared", flags=["-r", lost.recipient, "-r", partner.recipient])
    w.do("put_object", "foreign", Body=w.sealed(b"text", to=partner))
    foreign = w.stored("foreign")
    lost_id, = re.findall("/own: it would lose the recipient ([0-9a-f]{16}):", w.reseal(status=1))
    assert "found no version with a recipient" in w.reseal("--replace", w.spare.recipient, to=[w.new], status=1)
    said = w.reseal("--replace", lost_id, to=[w.new], status=1)
    assert re.search("/shared: it would lose .* with --keep", said) and "1 resealed" in said
    said = w.reseal("--replace", lost.recipient, "--keep", partner.recipient, "--json", to=[w.new])
    assert {"resealed": 1, "already": 1, "other_keys": 1}.items() <= json.loads(said.splitlines()[0]).items()
    assert w.openers("own", lost, partner) == [w.old, w.new]
    assert w.openers("shared", lost, partner) == [w.old, w.new, partner]
    assert w.stored("foreign") == foreign


def test_a_file_in_armor_is_not_taken_for_plain(w):
    def put_armored(to):
        text = base64.encodebytes(w.sealed(util.blob(50_000), "--age", to=to)).decode()
        w.do("put_object", "armored", Body=f"-----BEGIN AGE ENCRYPTED FILE-----\n{text}-----END AGE ENCRYPTED FILE-----\n")

    w.put("binary")
    put_armored(w.old)
    assert re.search("^left .*/armored: .*ASCII armor", w.reseal(to=[w.new], status=1), re.M)
    put_armored(w.new)
    assert "2 had" in w.reseal(to=[w.new])


def test_what_cannot_be_resealed_is_named_and_kept(w):
    w.versioned()
    w.do("put_object_lock_configuration", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    until = {"ObjectLockRetainUntilDate": datetime.datetime(2099, 1, 1)}
    w.put("compliance", ObjectLockMode="COMPLIANCE", **until)
    w.put("governance", ObjectLockMode="GOVERNANCE", **until)
    w.put("held", ObjectLockLegalHoldStatus="ON")
    w.put("ruled/k")
    w.put("bound/k")
    w.policy(rules=[{"name": "case", "prefix": "ruled/", "retention": {"hold": True}},
                    {"name": "keys", "prefix": "bound/",
                     "privacy": {"sealing": "end-to-end", "recipients": [w.old.recipient]}}])
    w.do("put_object", "foreign", Body=w.sealed(b"text", to=Key(w.store, w.folder / "stranger")))
    w.do("put_object", "cut", Body=w.sealed(util.blob(PARTS + 9 * 2**20))[:-1])
    listed, facts = w.versions(), w.facts()
    reasons = {"compliance": "compliance mode until 2099", "governance": "governance mode until 2099",
               "held": "legal hold", "ruled/k": "legal hold", "bound/k": "by rule keys",
               "foreign": "none of the identities"}
    for flags, more in (["--dry-run"], {}), ([], {"cut": "chunk"}):
        said = w.reseal(*flags, status=1)
        for key, reason in {**reasons, **more}.items():
            assert re.search(f"^left s3://{w.bucket}/{key}, version .*{reason}", said, re.M), said
        assert "keep the old key" in said and w.versions() == listed and not w.uploads()
    w.reseal("--bypass-governance", place="governance")
    w.reseal("--bypass-governance", place="compliance", status=1)
    assert w.opened(w.new, "governance") == b"text" and w.facts() == facts


@pytest.mark.parametrize("size", [100, PARTS])
@pytest.mark.parametrize("change", ["write", "delete", "erase", "tag"])
def test_a_change_just_before_the_commit_stays(w, change, size):
    w.put("k", util.blob(size), Metadata={"person": "17"})

    def interfere(request):
        if not commits(request):
            return
        if change == "write":
            w.do("put_object", "k", Body=b"newer")
        elif change == "delete":
            w.do("delete_object", "k")
        elif change == "tag":
            w.do("put_object_tagging", "k", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        else:
            w.store.cli("erase", f"s3://{w.bucket}", "--subject", "person=17")
            util.eventually(lambda: not w.versions()[0])
            left.extend(w.uploads())

    left = []
    with w.proxy(interfere) as env:
        w.reseal(env=env, status=0 if change == "tag" else 1)
    assert not left and not w.uploads()
    if change == "write":
        assert w.stored("k") == b"newer"
    elif change == "tag":
        assert w.do("get_object_tagging", "k")["TagSet"] and len(w.opened(w.new, "k")) == size
    else:
        assert w.versions() == ([], [])


def test_a_failed_run_is_resumed_and_late_objects_are_reported(w):
    for key in "abc":
        w.put(key, util.blob(2 << 20))  # too large for its hash to be signed

    def spoil(request):
        if commits(request) and request.path.endswith("/b"):
            request.body = request.body[:-1] + bytes([request.body[-1] ^ 1])

    with w.proxy(spoil) as env:
        assert re.search("2 resealed .* 1 left", w.reseal(env=env, status=1))
    assert w.opened(w.old, "b") == util.blob(2 << 20)

    def deliver(request):
        if commits(request) and request.path.endswith("/b"):
            w.put("0 late")

    with w.proxy(deliver) as env:
        assert "1 of the resealed versions arrived" in w.reseal(env=env, status=1)
    assert "4 had" in w.reseal()


def test_places_and_names(w):
    for key in "dev4/a", "dev42/a":
        w.put(key)
    assert "found no sealed object" in w.reseal(place="dev4", status=1)
    assert "1 resealed" in w.reseal(place="dev4/") and w.opened(w.old, "dev42/a") == b"text"
    (w.folder / "sealed").write_bytes(w.sealed(b"named"))
    url, names = f"s3://{w.bucket}/site/a", ("--names", w.old.path)
    w.store.cli("cp", *names, str(w.folder / "sealed"), url)
    assert f"would reseal {url}\n" in w.reseal(*names, "--dry-run", place="site/")
    assert "Keep the identity" in w.reseal(*names, place="site/")
    assert "Keep the identity" in w.reseal()
    assert w.store.cli("cat", *names, "--identity", w.new.path, url).stdout == b"named"


def test_erase_takes_sealed_names_and_tells_the_store_no_plain_one(w):
    top, names = f"s3://{w.bucket}/", ("--names", w.old.path)
    (w.folder / "sealed").write_bytes(w.sealed(b"named"))
    for key in "annabel/letter", "annabel/photo", "annabelle/letter":
        w.store.cli("cp", *names, str(w.folder / "sealed"), top + key)
    wrong = w.store.cli("erase", "--names", w.new.path, top + "annabel/photo", check=False)
    assert wrong.returncode != 0 and b"nothing there has exactly this key" in wrong.stderr
    assert b"  annabel/photo  " in w.store.cli("erase", *names, top + "annabel/photo", "--dry-run").stdout
    w.store.cli("erase", *names, top + "annabel", "--recursive")
    util.eventually(lambda: b"annabel/" not in w.store.cli("ls", *names, top).stdout)
    assert b"annabelle/" in w.store.cli("ls", *names, top).stdout
    assert b"annabel" not in w.store.cli("erase", "ls").stdout


def test_new_bytes_return_to_their_class_and_only_growth_needs_quota(w, server, bucket_of):
    vault, text = bucket_of(server), util.blob(300_000)

    def is_away():
        reply = w.store.raw().request("GET", path="/-/explain", query={"bucket": w.bucket, "key": "k"})
        return json.loads(reply.body)["away"]

    w.remote("vault", server)
    w.store.cli("class", "add", "VAULT", "--remote", "vault", "--bucket", vault)
    w.put("k", text, StorageClass="VAULT")
    util.eventually(is_away)
    w.store.cli("limit", "set", f"s3://{w.bucket}", "--bytes", "310000")
    w.reseal()
    util.eventually(is_away)
    assert w.opened(w.new, "k") == text and w.do("head_object", "k")["StorageClass"] == "VAULT"


def test_refusals(w):
    w.versioned()
    version = w.put("k")
    listed = w.versions()
    assert "identity of a new recipient" in w.reseal(to=[w.spare], status=2)
    with w.proxy(lambda r: 405 if r.command == "POST" else None) as env:
        assert "only Godwit can reseal" in w.reseal(env=env, status=1)

    raw, target = w.store.raw(), {RESEAL: version + " " + listed[0][0]["ETag"].strip('"')}
    assert b"must be sealed" in raw.request("PUT", w.bucket, "k", headers=target, body=b"plain").body
    raw.request("POST", w.bucket, "k", {"uploads": ""}, target)
    upload = {"UploadId": w.uploads()[0]["UploadId"]}
    etag = w.do("upload_part", "k", PartNumber=1, Body=w.sealed(b"text"), **upload)["ETag"]
    with util.refused(400, "InvalidRequest"):
        w.do("complete_multipart_upload", "k", **upload,
             MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
    assert w.versions() == listed
