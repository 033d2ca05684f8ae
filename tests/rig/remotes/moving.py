"""Runs `godwit move` against a store, and compares buckets."""
import json
import os

from rig.util import eventually


class Move:
    """The store @new, which knows @endpoint as the remote "old"."""

    def __init__(self, new, endpoint, credentials, folder, bucket="photos"):
        self.new, self.s3, self.folder, self.bucket = new, new.client(), folder, bucket
        secret = os.path.join(folder, "secret")
        with open(secret, "w") as file:
            file.write(credentials[1])
        new.cli("remote", "add", "old", "--url", endpoint, "--access-key", credentials[0],
                "--secret-file", secret, "--accept", "ids,times")

    def __call__(self, action, *more, ok=True):
        """Returns all that the command has printed."""
        done = self.new.cli("move", action, "old", self.bucket, *more, check=False, text=True,
                            cwd=self.folder, timeout=600)
        assert (done.returncode == 0) == ok, done.stdout + done.stderr + self.new.log()
        return done.stdout + done.stderr

    def state(self):
        moves = json.loads(self.new.raw().request("GET", path="/-/moves").body)["moves"]
        return next((m for m in moves if m["bucket"] == self.bucket), None)

    def wait(self, ready):
        try:
            eventually(lambda: ready(self.state()), timeout=300, every=0.05)
        except AssertionError as error:
            raise AssertionError(f"{self.state()}\n{self.new.log()}") from error
        return self.state()

    def look(self):
        """Starts the move unless it runs, and returns what a pass counts that began later."""
        before = self.state()
        wanted = before["pass"]["number"] + 1 if before else 1  # one may be running
        while (state := self.state()) is None or state["last"]["number"] < wanted:
            self("start")
            self.wait(lambda s, n=state["last"]["number"] if state else 0: s["last"]["number"] > n)
        return state["last"]

    def fetch(self):
        self.new.cli("job", "resume", "move-bytes")
        self.wait(lambda s: s["away_bytes"] == 0)

    def hold_bytes(self):
        self.new.cli("job", "pause", "move-bytes")

    def prove(self, *more, ok=True):
        """Returns the counts of a proof that are not 0."""
        self("prove", *more, ok=ok)
        proof = self.state()["proof"]
        return {name: proof[name] for name in (
            "equal", "missing", "different", "failed", "changed_here", "deleted_here",
            "only_here", "away") if proof[name]}


def listing(s3, bucket="photos", prefix=""):
    """All versions, then all delete markers, as a client sees them listed."""
    pages = list(s3.get_paginator("list_object_versions").paginate(Bucket=bucket, Prefix=prefix))
    return [(v["Key"], v["VersionId"], v["IsLatest"], v["LastModified"].replace(microsecond=0),
             v.get("ETag") if kind == "Versions" else None, v.get("Size"))
            for kind in ("Versions", "DeleteMarkers") for page in pages for v in page.get(kind, [])]


SHOWN = ("ETag", "LastModified", "ContentType", "Metadata", "CacheControl", "ContentEncoding",
         "ContentDisposition", "ContentLanguage", "Expires", "ObjectLockMode",
         "ObjectLockRetainUntilDate", "ObjectLockLegalHoldStatus", "ServerSideEncryption")


def contents(s3, bucket="photos", prefix=""):
    """The listing, with the bytes, headers and tags of each version."""
    out = []
    for row in listing(s3, bucket, prefix):
        if row[4] is not None:
            at = {"Bucket": bucket, "Key": row[0], "VersionId": row[1]}
            got = s3.get_object(**at)
            row += (got["Body"].read(), {name: got.get(name) for name in SHOWN},
                    {t["Key"]: t["Value"] for t in s3.get_object_tagging(**at)["TagSet"]})
        out.append(row)
    return out
