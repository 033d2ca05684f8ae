"""Two stores that can be linked in either direction, with a new bucket for each test."""
import base64
import contextlib
import glob
import itertools
import json
import os
import re
import shutil

from rig.cut_line import CutLine
from rig.server import Server, run_godwit
from rig.util import eventually

# What a receipt says at best, by the remote of the link.
DONE = {"godwit": "confirmed", "plain": "sent and not verified"}


def restore(server, path, *options, how=()):
    server.stop()
    result = run_godwit("catalogue", "restore", "--data", server.data, "--from", str(path),
                        "--force", *how)
    assert result.returncode == 0, result
    server.start()
    server.cli("catalogue", "resume", "--yes", *options)
    for folder in glob.glob(os.path.join(server.data, "meta.aside-*")):
        shutil.rmtree(folder)
    return result


class End:
    """A store. It knows the other one as the remote "godwit", and as the remote "plain",
    whose line hides that it leads to a Godwit."""

    def __init__(self, *flags):
        self.server = Server(flags=flags)
        self.s3, self.cli = self.server.client(), self.server.cli
        self.lines = {name: CutLine(self.server.port) for name in ("godwit", "plain")}
        self.lines["plain"].plain = True
        self.bucket = {}

    def close(self):
        for line in self.lines.values():
            line.close()
        self.server.close()

    def add_remotes(self, other):
        path = os.path.join(self.server.data, "other-secret")
        with open(path, "w") as file:
            file.write(other.server.credentials[1])
        for name, line in other.lines.items():
            self.cli("remote", "add", name, "--url", f"http://127.0.0.1:{line.port}",
                     "--access-key", other.server.credentials[0], "--secret-file", path,
                     "--accept", "ids,times")

    def link(self, remote, *flags):
        self.cli("link", "add", self.bucket["Bucket"], remote, *flags)
        self.drain()

    def keep_expired_replicas(self):
        """Holds for all rules that boto3 puts from now on."""
        self.s3.meta.events.register("before-sign.s3.PutBucketReplication",
                                     lambda request, **_: request.headers.add_header("x-godwit-expiry", "false"))

    def redirect(self, remote, target=None):
        """Leads the link elsewhere, and one way only. `link add` refuses that, but S3 allows it."""
        raw, name = self.server.raw(), self.bucket["Bucket"]
        rules = raw.request("GET", name, query={"replication": ""}).body.decode()
        rules = re.sub(r"<Godwit>.*</Godwit>", "", re.sub(r"arn:aws:s3:[^<]*", f"arn:aws:s3:{remote}::{target or name}", rules))
        reply = raw.request("PUT", name, body=rules.encode(), query={"replication": ""})
        assert reply.status == 200, reply.body
        self.drain()

    def state(self):
        links = json.loads(self.server.raw().request("GET", path="/-/links").body)["links"]
        return next(link for link in links if link["bucket"] == self.bucket["Bucket"])

    def drain(self, left=0):
        def done():
            state = self.state()
            return state["owed"] == left and state["existing"] != "walking"
        try:
            eventually(done, timeout=120)
        except AssertionError as error:
            raise AssertionError(self.state()) from error

    @contextlib.contextmanager
    def backlog(self):
        """The store sends nothing meanwhile."""
        self.cli("job", "pause", "links")
        try:
            yield
        finally:
            self.cli("job", "resume", "links")

    def put(self, key, body=b"x", **more):
        """Returns the arguments that name the new version."""
        made = self.s3.put_object(**self.bucket, Key=key, Body=body, **more)
        return {**self.bucket, "Key": key, "VersionId": made["VersionId"]}

    def upload(self, key, **more):
        where = {**self.bucket, "Key": key}
        where["UploadId"] = self.s3.create_multipart_upload(**where, **more)["UploadId"]
        etag = self.s3.upload_part(**where, PartNumber=1, Body=b"x")["ETag"]
        self.s3.complete_multipart_upload(**where, MultipartUpload={
            "Parts": [{"PartNumber": 1, "ETag": etag}]})

    def head(self, key):
        return self.s3.head_object(**self.bucket, Key=key)

    def rows(self, kind="Versions"):
        return self.s3.list_object_versions(**self.bucket).get(kind, [])

    def keys(self, kind="Versions"):
        return [row["Key"] for row in self.rows(kind)]

    def erase(self, *what, may_leave_copies=False):
        """Returns a function that gets a field of the receipt."""
        done = self.server.cli("erase", *what, "--wait", check=False, text=True)
        assert done.returncode == 0 or may_leave_copies and "the data remains in copies" in done.stderr, done
        return self.receipt(max(erasure["id"] for erasure in self.erasures()))

    def erasures(self):
        return json.loads(self.cli("erase", "ls", "--json").stdout)["erasures"]

    def receipt(self, number):
        def replicas(field="replicas"):
            payload = self.cli("receipt", "get", str(number)).stdout.split(b".")[1]
            return json.loads(base64.urlsafe_b64decode(payload + b"=="))[field]
        return replicas


class Ends:
    def __init__(self, *flags, there=()):
        self.here, self.there = End(*flags), End(*there)
        self.here.add_remotes(self.there)
        self.there.add_remotes(self.here)
        self.numbers = itertools.count()

    def close(self):
        self.here.close()
        self.there.close()

    def new_bucket(self):
        bucket = {"Bucket": f"bucket{next(self.numbers)}"}
        for end in (self.here, self.there):
            end.bucket = bucket
            end.s3.create_bucket(**bucket, ObjectLockEnabledForBucket=True)
        return self.here, self.there
