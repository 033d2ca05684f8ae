#!/usr/bin/env python3
"""Compare what generated policies allow in a real MinIO and, translated, in Godwit.

    tests/interop/minio_policies.py --minio PATH [--seed N] [--seconds N]

It starts a MinIO and two Godwits on loopback. The policies of users reach one Godwit through
MinIO's admin API, and the other through MinIO's export. Bucket policies come with a move.
Godwit must answer each request as MinIO does, except as docs/reference/MINIO.md says. The table that the
ordinary tests use is checked first.
"""
import argparse
import collections
import contextlib
import fnmatch
import io
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import time
import zipfile
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.access import minio_rights as rights  # noqa: E402
from rig.access import sealed_body  # noqa: E402
from rig.s3.s3http import S3  # noqa: E402
from rig.server import Server, free_port  # noqa: E402
from rig.util import eventually  # noqa: E402

Statements = list[dict[str, Any]]
Question = tuple[str, str, Any]
KEYS = "minio-root", "minio-secret"
USER = "ada", "secret-of-ada"
REQUESTS_PER_POLICY = 40
ACTIONS = """* * * * Get* Put* List* Delete* *Object *Object* *Tagging *Version* GetObject*
    PutObject* *Bucket* GetObject GetObject PutObject PutObject DeleteObject ListBucket ListBucket
    GetObjectVersion DeleteObjectVersion ListBucketVersions HeadBucket GetObjectTagging
    PutObjectTagging DeleteObjectTagging GetObjectVersionTagging PutObjectVersionTagging
    DeleteObjectVersionTagging GetBucketPolicy PutBucketPolicy DeleteBucketPolicy GetBucketCors
    GetObjectAttributes GetObjectVersionAttributes AbortMultipartUpload ListMultipartUploadParts
    ListBucketMultipartUploads GetBucketLocation PutObjectLegalHold GetObjectLegalHold
    GetObjectRetention PutLifecycleConfiguration PutBucketTagging CreateBucket""".split()
RESOURCES = """* * */* pay pay/ pay/* pay/* pay* pay*/* pay/home/* pay/home/b pay/dir pay/*/a pay/?*
    pay/home/${aws:username}/* pay? pa? pa?/* pay?* *-logs *-logs/* pay-logs pay-logs/*""".split()
STRINGS = {"s3:prefix": ["", "home/", "home/*", "home/${aws:username}/"],
           "s3:delimiter": ["/"], "s3:versionid": ["", "*", "?*"],
           "aws:Referer": ["", "*", "http://a.example/", "HTTP://A.*"], "aws:UserAgent": ["", "x"],
           "aws:username": ["ada", "A*"], "s3:authType": ["REST-HEADER", "POST"],
           "s3:x-amz-storage-class": ["STANDARD"], "s3:x-amz-metadata-directive": ["REPLACE"],
           "s3:x-amz-server-side-encryption": ["AES256"], "s3:x-amz-copy-source": ["pay/home/*"],
           "s3:object-lock-legal-hold": ["OFF"], "s3:ExistingObjectTag/team": ["red", "blue"],
           "s3:RequestObjectTag/team": ["red", "blue"], "s3:RequestObjectTagKeys": ["team", "more"]}
OTHERS = [("NumericNotEquals", "s3:max-keys", "7"), ("NumericLessThan", "s3:max-keys", "7"),
          ("NumericGreaterThanIfExists", "s3:max-keys", "7"),
          ("Bool", "aws:SecureTransport", "false"), ("Bool", "aws:SecureTransport", "true"),
          ("IpAddress", "aws:SourceIp", "127.0.0.0/8"),
          ("NotIpAddress", "aws:SourceIp", "127.0.0.0/8"),
          ("DateGreaterThan", "aws:CurrentTime", "2001-01-01T00:00:00Z"),
          ("NumericLessThan", "aws:EpochTime", "1000")]


def make_condition(rng: random.Random) -> dict[str, Any]:
    key = rng.choice(list(STRINGS))
    if rng.random() < 0.25:
        return rights.when(*rng.choice(OTHERS))
    if rng.random() < 0.15:
        return rights.when("Null", key, rng.choice(["true", "false"]))
    operator = (rng.choice(["", "", "ForAllValues:", "ForAnyValue:"]) + "String" +
                rng.choice(["", "Not"]) + rng.choice(["Equals", "Like", "EqualsIgnoreCase"]))
    return rights.when(operator, key, *sorted(set(rng.choices(STRINGS[key], k=rng.randint(1, 2)))))


def make_policy(rng: random.Random, resources: list[str]) -> Statements:
    def make(effect: str) -> dict[str, Any]:
        made = rights.statement(effect, " ".join(sorted(set(rng.choices(ACTIONS, k=count())))),
                                *sorted(set(rng.choices(resources, k=count()))),
                                **(make_condition(rng) if rng.random() < 0.4 else {}))
        if rng.random() < 0.1:
            made["NotResource"] = made.pop("Resource")
        return made

    def count() -> int:
        return rng.choice([1, 1, 2, 3])

    if rng.random() < 0.4:
        return [rights.allow("*", resources[0]), make("Deny")]
    return [make("Allow")] + [make(rng.choice(["Allow", "Deny"])) for _ in range(count() - 1)]


def is_named(statements: Statements, name: str) -> bool:
    return any(fnmatch.fnmatch(f"s3:{action}".lower(), pattern.lower())
               for s in statements for pattern in s["Action"]
               for action in rights.REQUESTS[name][4].split())


def make_questions(rng: random.Random, statements: Statements, names: list[str],
                   buckets: list[str]) -> list[Question]:
    """Prefers the requests that the narrowest statements are about."""
    near = [[name for name in names if is_named([s], name)] or names for s in statements]

    def key_for(name: str) -> str | None:
        in_parts = "upload" in rights.REQUESTS[name][1]  # which MinIO refuses for a folder
        keys = [key for key in rights.OBJECTS if not (in_parts and key.endswith("/"))]
        return rng.choice(keys) if name in rights.ON_OBJECTS else None

    return [(name, rng.choice(buckets), key_for(name))
            for name in (rng.choice(rng.choice([names, *near]))
                         for _ in range(REQUESTS_PER_POLICY))]


def excuse(statements: Statements, name: str, on_minio: bool) -> str | None:
    """Returns the documented difference that explains why Godwit's answer is not @on_minio."""
    text = json.dumps(statements)
    denials = [s for s in statements if s["Effect"] == "Deny"]
    if name == "copy" and "ObjectTag" in text:
        return "a copy is judged by the tags of its source"
    if name == "get-missing" and not on_minio and is_named(statements, "list"):
        return "whoever may list a bucket is told that an object is missing"
    if not on_minio:
        return None
    if name in ("put-public", "put-with-hold"):
        return "an upload with a public ACL or a legal hold"
    if "version" in name and is_named(denials, name):
        return "a Deny holds for the actions on versions that it names"
    if name == "version-attributes":
        return "one statement must allow both actions for the attributes of a version"
    if name in ("get-acl", "put-acl", "put-version-acl") and re.search(
            r':::[^"/]*(\?|\*[^"/])', text):
        return "the ACLs of objects, with a wildcard inside a bucket's name"
    if (name.endswith("-acl") or name in ("get-website", "get-logging", "get-payer")) and is_named(
            denials, name):
        return "a Deny holds for the actions that it names and MinIO lacks"
    return None


class Peer:
    """One of the three stores."""

    def __init__(self, port: int, keys: tuple[str, str]) -> None:
        self.root, self.user = S3("127.0.0.1", port, *keys), S3("127.0.0.1", port, *USER)
        self.secret = keys[1]
        self.stage = rights.Stage(self.root, *rights.BUCKETS)

    def admin(self, method: str, call: str, body: bytes = b"", **query: str) -> Any:
        return self.root.request(method, path=f"/minio/admin/v3/{call}", query=query, body=body)

    def set_policy(self, statements: Statements) -> Any:
        return self.admin("PUT", "add-canned-policy",
                          json.dumps(rights.document(statements)).encode(), name="own")

    def add_user(self) -> None:
        body = json.dumps({"secretKey": USER[1], "status": "enabled"}).encode()
        rights.checked(self.admin("PUT", "add-user", sealed_body.seal(self.secret, body),
                                  accessKey=USER[0]))
        rights.checked(self.set_policy([rights.ALL]))
        rights.checked(self.admin("PUT", "set-user-or-group-policy", policyName="own",
                                  userOrGroup=USER[0], isGroup="false"))


class Comparison:
    def __init__(self, folder: str, port: int, managed: Server, importing: Server) -> None:
        self.folder, self.server = folder, importing
        self.minio = Peer(port, KEYS)
        self.managed = Peer(managed.port, managed.credentials)
        self.importing = Peer(importing.port, importing.credentials)
        self.counts: collections.Counter[str] = collections.Counter()
        self.minio.add_user()
        self.managed.add_user()
        pathlib.Path(folder, "secret").write_text(KEYS[1])
        importing.cli("remote", "add", "old", "--url", f"http://127.0.0.1:{port}",
                      "--access-key", KEYS[0], "--secret-file", f"{folder}/secret")

    def check_findings(self) -> None:
        def check(client: S3 | None, allowed: str, refused: str, about: Statements) -> None:
            for text, expected in (allowed, True), (refused, False):
                for question in rights.questions(text):
                    if self.minio.stage.allows(client, *question) != expected:
                        self.fail(f"the table is wrong about {question}", about)

        for statements, allowed, refused in rights.FINDINGS:
            rights.checked(self.minio.set_policy(statements))
            check(self.minio.user, allowed, refused, statements)
        statements, allowed, refused = rights.BUCKET_FINDING
        rights.checked(self.set_bucket_policy("pay", statements))
        rights.checked(self.minio.set_policy([rights.allow("GetObject", "pay/home/*")]))
        check(None, allowed, refused, statements)
        check(self.minio.user, "get:home/ada/a", "get:x-logs list delete", statements)
        rights.checked(self.minio.root.request("DELETE", "pay", query={"policy": ""}))

    def set_bucket_policy(self, bucket: str, statements: Statements) -> Any:
        return self.minio.root.request("PUT", bucket, query={"policy": ""},
                                       body=json.dumps(rights.document(statements)).encode())

    def fail(self, what: str, statements: Statements) -> None:
        self.counts["FAULTS"] += 1
        print(f"FAULT: {what}: {json.dumps(statements)}", flush=True)

    def note_refusal(self, message: str, statements: Statements) -> None:
        named = re.search(r"the policy (uses|tests) [^ ,]+|invalid resource", message)
        if named is None:
            self.fail(f"refused without naming the cause: {message}", statements)
        else:
            self.counts[f"policies refused: {named[0]}"] += 1

    def compare(self, statements: Statements, asked: list[Question], peers: list[Peer],
                signed: bool) -> None:
        for question in asked:
            there, *here = (peer.stage.allows(peer.user if signed else None, *question)
                            for peer in (self.minio, *peers))
            why = excuse(statements, question[0], there)
            if set(here) == {there}:
                self.counts[f"requests that both {'allow' if there else 'refuse'}"] += 1
            elif why is not None and len(set(here)) == 1:
                self.counts[f"requests that differ: {why}"] += 1
            else:
                self.fail(f"{question}: MinIO {there}, Godwit {here}", statements)

    def import_user(self) -> str:
        export = rights.checked(self.minio.admin("GET", "export-iam")).body
        zipfile.ZipFile(io.BytesIO(export)).extractall(self.folder)
        return self.server.cli("move", "--users", self.folder, check=False).stdout.decode()

    def try_user_policy(self, rng: random.Random) -> None:
        statements = make_policy(rng, RESOURCES)
        if self.minio.set_policy(statements).status != 200:
            return
        reply, said = self.managed.set_policy(statements), self.import_user()
        if (reply.status == 200) != any(f"ada: {state}" in said for state in ("moved", "updated", "here already")):
            self.fail(f"only one way takes it: {reply} {said}", statements)
        elif reply.status != 200:
            self.note_refusal(said, statements)
        else:
            self.counts["policies of users"] += 1
            self.compare(statements, make_questions(rng, statements, list(rights.REQUESTS),
                                                    ["pay", *rights.BUCKETS]),
                         [self.managed, self.importing], signed=True)

    def try_bucket_policy(self, rng: random.Random, bucket: str) -> None:
        resources = [bucket + end for end in ("*", "", "/*", "/*", "/home/*", "/dir", "/*/a")]
        self.minio.stage.create(bucket)
        while True:
            statements = [{**s, **rights.EVERYBODY} for s in make_policy(rng, resources)]
            if self.set_bucket_policy(bucket, statements).status < 300:
                break
        said = self.server.cli("move", "start", "old", bucket, check=False)
        self.server.cli("move", "end", "old", bucket, "--force")
        if said.returncode != 0:
            self.note_refusal(said.stderr.decode(), statements)
            return
        self.counts["policies of buckets"] += 1
        self.minio.stage.fill(bucket)
        self.importing.stage.fill(bucket)
        # Godwit lets no anonymous request create a bucket or touch a policy, and it has no ACLs
        # in this bucket.
        names = [name for name in rights.REQUESTS
                 if not re.search("create|-policy|put-.*acl|private|public|begin-upload", name)]
        self.compare(statements, make_questions(rng, statements, names, [bucket]),
                     [self.importing], signed=False)


@contextlib.contextmanager
def real_minio(program: str, folder: str) -> Iterator[int]:
    port = free_port()
    process = subprocess.Popen(
        [program, "server", "--quiet", "--address", f"127.0.0.1:{port}", "--certs-dir",
         f"{folder}/certs", f"{folder}/data"],
        env={"MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1], "HOME": folder,
             "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"})

    def is_up() -> bool:
        with contextlib.suppress(OSError):
            return S3("127.0.0.1", port, *KEYS).request("GET").status == 200
        return False

    try:
        eventually(is_up, timeout=120)
        yield port
    finally:
        process.kill()
        process.wait()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minio", required=True)
    parser.add_argument("--seed", type=int, default=1, help="of the first policy")
    parser.add_argument("--seconds", type=int, default=180)
    options = parser.parse_args()
    with (tempfile.TemporaryDirectory() as folder, real_minio(options.minio, folder) as port,
          contextlib.closing(Server(flags=["--minio-admin"])) as managed,
          contextlib.closing(Server()) as importing):
        c = Comparison(folder, port, managed, importing)
        c.check_findings()
        seed, end = options.seed, time.monotonic() + options.seconds
        while time.monotonic() < end:
            faults = c.counts["FAULTS"]
            if seed % 8 == 0:
                c.try_bucket_policy(random.Random(seed), f"site{seed}")
            else:
                c.try_user_policy(random.Random(seed))
            if c.counts["FAULTS"] > faults:
                print(f"that was seed {seed}")
            seed += 1
    print(f"seeds {options.seed} to {seed - 1}")
    for what, count in sorted(c.counts.items()):
        print(f"{count:7} {what}")
    return 1 if c.counts["FAULTS"] else 0


if __name__ == "__main__":
    sys.exit(main())
