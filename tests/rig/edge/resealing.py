"""A bucket with sealed objects, and the keys with which `godwit reseal` changes them."""
import contextlib
import copy
import http.client
import http.server
import json
import re
import threading

from rig.edge import seal_reference

PARTS = (8 << 20) + 200_000  # bytes that take two parts


class Key:
    def __init__(self, store, path):
        self.path = str(path)
        self.recipient = store.cli("identity", "create", "--output", self.path).stdout.decode().strip()
        self.private = seal_reference.bech32_bytes(
            re.search("AGE-SECRET-KEY-1[A-Z0-9]+", path.read_text()).group())


class World:
    def __init__(self, store, bucket, folder):
        self.store, self.bucket, self.folder = store, bucket, folder
        self.s3 = store.client()
        self.old, self.new, self.spare = (Key(store, folder / n) for n in ("old", "new", "spare"))

    @staticmethod
    def at(store, world):
        """The same bucket and keys at another store."""
        other = copy.copy(world)
        other.store, other.s3 = store, store.client()
        return other

    def do(self, operation, key=None, **more):
        return getattr(self.s3, operation)(Bucket=self.bucket, **({"Key": key} if key else {}), **more)

    def versioned(self):
        self.do("put_bucket_versioning", VersioningConfiguration={"Status": "Enabled"})

    def policy(self, **members):
        path = self.folder / "policy"
        path.write_text(json.dumps({"version": 1, "bucket": self.bucket, **members}))
        self.store.cli("policy", "apply", str(path))

    def remote(self, name, server):
        access, secret = server.credentials
        (self.folder / "secret").write_text(secret)
        self.store.cli("remote", "add", name, "--url", server.endpoint, "--access-key", access,
                       "--secret-file", str(self.folder / "secret"))

    def sealed(self, text, *flags, to=None):
        (self.folder / "text").write_bytes(text)
        return self.store.cli("seal", str(self.folder / "text"), "--output", "-", "-r",
                              (to or self.old).recipient, *flags).stdout

    def put(self, key, text=b"text", flags=(), **more):
        return self.do("put_object", key, Body=self.sealed(text, *flags), **more).get("VersionId", "null")

    def stored(self, key, version=None):
        return self.do("get_object", key, **({"VersionId": version} if version else {}))["Body"].read()

    def opened(self, by, key, version=None):
        return seal_reference.open_envelope(by.private, self.stored(key, version))[1]

    def openers(self, key, *more, version=None, store=None):
        """Those of the keys that open the version, at this store or at the other."""
        sealed = (store or self.store).client().get_object(
            Bucket=self.bucket, Key=key, **({"VersionId": version} if version else {}))["Body"].read()
        (self.folder / "stored").write_bytes(sealed)
        return [each for each in (self.old, self.new, self.spare, *more) if self.store.cli(
            "open", "--identity", each.path, str(self.folder / "stored"), "--output", "-", check=False).returncode == 0]

    def reseal(self, *flags, place="", status=0, to=None, **more):
        recipients = [word for k in to or (self.new, self.spare) for word in ("-r", k.recipient)]
        out = self.store.cli("reseal", f"s3://{self.bucket}/{place}", "--identity", self.old.path,
                             "--identity", self.new.path, *recipients, *flags, check=False, **more)
        said = (out.stdout + out.stderr).decode()
        assert out.returncode == status, said
        assert status == 0 or "now has the new recipients" not in said
        return said

    def versions(self):
        listed = self.do("list_object_versions")
        return listed.get("Versions", []), listed.get("DeleteMarkers", [])

    def facts(self):
        """All that a reseal must keep."""
        versions, markers = self.versions()
        for v in versions:
            which = {"VersionId": v["VersionId"]}
            head = self.do("head_object", v["Key"], **which)
            v.update(head, ResponseMetadata=None, ETag=None, Size=None, ContentLength=None,
                     ChecksumAlgorithm=None, ChecksumType=None, LastModified=v["LastModified"],
                     tags=self.do("get_object_tagging", v["Key"], **which)["TagSet"],
                     acl=self.do("get_object_acl", v["Key"], **which)["Grants"])
        return versions, markers

    def uploads(self):
        return self.do("list_multipart_uploads").get("Uploads", [])

    @contextlib.contextmanager
    def proxy(self, hook):
        """Calls hook(request) before it passes a request on. The hook may change the
        request's body and headers, or return a status to answer with."""
        port = self.store.port

        class Handler(http.server.BaseHTTPRequestHandler):
            def relay(self):
                self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                status = hook(self)
                if status:
                    self.send_error(status)
                    return
                with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as c:
                    c.request(self.command, self.path, self.body, dict(self.headers))
                    reply = c.getresponse()
                    body = reply.read()
                self.send_response_only(reply.status)
                for name, value in reply.getheaders():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = do_POST = do_DELETE = relay
            protocol_version = "HTTP/1.1"

            def log_message(self, *_):
                pass

        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
            try:
                yield {"GODWIT_ENDPOINT": f"http://127.0.0.1:{server.server_port}"}
            finally:
                server.shutdown()
