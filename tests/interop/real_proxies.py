#!/usr/bin/env python3
"""Runs the proxy configurations that docs/reference/APPS.md prints, with the real proxies.

    tests/interop/real_proxies.py [nginx] [haproxy] [caddy] [traefik]

Each named proxy (by default all four) must be in PATH. Debian has the first three,
and conda-forge has Traefik. The program starts a server and the proxies on
loopback, and changes only addresses in the configurations. It prints a line for
each check, and exits with status 1 if any failed. It takes over a minute, because
one upload is slow on purpose.
"""
import concurrent.futures
import contextlib
import gzip
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.s3 import sigv4  # noqa: E402
from rig.nginx import nginx  # noqa: E402
from rig.s3.s3http import S3, checksum  # noqa: E402
from rig.server import Server, environment, free_port  # noqa: E402
from rig.util import eventually  # noqa: E402

PROXIES = {"nginx": "nginx", "haproxy": "HAProxy", "caddy": "Caddy", "traefik": "Traefik"}
ALLOWED, OTHER = "127.0.0.7", "127.0.0.8"  # clients; the proxies connect from 127.0.0.1
SLOW_SECONDS = 70  # several of the proxies' default time limits are 60 seconds
KEYS = ["a//b", "a/../b", "./a", "/a", "a/", "a b+c", "a%2Fb", "100%", "a?b#c;d", "a\\b",
        "a=b&c:d@e,f", "(a)[b]*!~'", "grüße/日本"]


def printed(name, port):
    """Returns the indented blocks that follow "For NAME", aimed at the server's @port."""
    page = (ROOT / "docs/reference/APPS.md").read_text(encoding="utf-8")
    text = re.search(rf"For\s+{PROXIES[name]}\s.*?:\n\n((?:    [^\n]*\n|\n)+)", page, re.S)[1]
    return textwrap.dedent(text).replace(":9000", f":{port}").strip().split("\n\n")


def command_of(name, blocks, folder, port):
    """Writes the proxy's files into @folder, and returns its command line."""
    if name == "haproxy":
        (folder / "haproxy.cfg").write_text(f"listen s3\nbind 127.0.0.1:{port}\n{blocks[0]}\n")
        return ["haproxy", "-db", "-f", "haproxy.cfg"]
    if name == "caddy":
        (folder / "Caddyfile").write_text(
            f"{{\nadmin off\n}}\n:{port} {{\nbind 127.0.0.1\n{blocks[0]}\n}}\n")
        return ["caddy", "run", "--config", "Caddyfile"]
    (folder / "godwit.yml").write_text(blocks[1])
    return ["traefik", "--global.checkNewVersion=false",
            *blocks[0].replace("=:8000", f"=127.0.0.1:{port}").split()]


@contextlib.contextmanager
def proxy(name, store):
    """Runs the proxy in front of @store, and gives its port."""
    blocks = printed(name, store.port)
    with tempfile.TemporaryDirectory() as path:
        folder = pathlib.Path(path)
        if name == "nginx":  # the helper has a "location /" of its own
            with nginx(folder, store, more=blocks[0].replace("location /", "location ~ ^/")) as port:
                yield port
            return
        port = free_port()
        with open(folder / "log", "wb") as log:
            process = subprocess.Popen(command_of(name, blocks, folder, port), cwd=folder,
                                       env=environment(HOME=path), stdout=log, stderr=log)

        def ready():
            assert process.poll() is None, (folder / "log").read_text()
            with contextlib.suppress(ConnectionError):
                return S3("127.0.0.1", port, "", "").request(
                    "GET", path="/-/ready", sign=False).status == 200

        try:
            eventually(ready, timeout=120, what=name)
            yield port
        finally:
            process.kill()
            process.wait()


class Client:
    """The checks of one proxy, which has a bucket to itself."""

    def __init__(self, store, bucket, port):
        self.bucket = bucket
        self.direct = store.raw()
        self.raw = S3("127.0.0.1", port, *store.credentials)
        self.boto = store.client(endpoint=f"http://127.0.0.1:{port}")
        self.boto.create_bucket(Bucket=bucket)

    def stored(self, reply, key, data):
        """Checks that the upload succeeded, and reads it with and without the proxy."""
        assert reply is None or reply.status == 200, (key, reply)
        for s3 in self.direct, self.raw:
            got = s3.get(self.bucket, key)
            assert got.body == data, (key, got)

    def check_signed_requests(self):
        for key in KEYS:
            self.stored(self.raw.put(self.bucket, key, key.encode()), key, key.encode())
        assert set(KEYS) <= set(self.raw.list_keys(self.bucket))
        assert self.raw.get(self.bucket, "a b+c", {"Range": "bytes=2-3"}).body == b"b+"
        assert self.raw.delete(self.bucket, "a//b").status == 204
        assert self.raw.get(self.bucket, "a//b").code == "NoSuchKey"

    def check_empty_objects(self):
        self.stored(self.raw.put(self.bucket, "empty", b"", {"Content-Length": "0"}), "empty", b"")

    def check_metadata(self):
        self.boto.put_object(Bucket=self.bucket, Key="meta", Body=b"1", Metadata={"a_b": "2"})
        assert self.raw.head(self.bucket, "meta").headers["x-amz-meta-a_b"] == "2"

    def check_compressed_objects_stay_compressed(self):
        data = gzip.compress(b"text" * 1000)
        self.stored(self.raw.put(self.bucket, "gz", data, {"Content-Encoding": "gzip"}), "gz", data)

    def check_presigned_urls(self):
        def send(method, operation, key, body=b""):
            url = self.boto.generate_presigned_url(operation, {"Bucket": self.bucket, "Key": key})
            return self.raw.exchange(method, url.split(self.raw.netloc)[1], [
                ("Host", self.raw.netloc), ("Content-Length", str(len(body)))], body)

        for key in KEYS:
            self.stored(send("PUT", "put_object", key, b"presigned"), key, b"presigned")
            assert send("GET", "get_object", key).body == b"presigned", key

    def check_large_uploads(self):
        data = os.urandom(1 << 20) * 40
        self.boto.put_object(Bucket=self.bucket, Key="large", Body=data)  # expects 100 Continue
        self.stored(None, "large", data)
        self.boto.upload_fileobj(io.BytesIO(data[:17 << 20]), self.bucket, "parts")
        self.stored(None, "parts", data[:17 << 20])
        assert self.raw.head(self.bucket, "parts").headers["etag"].endswith('-3"')

    def check_aws_chunked_uploads(self):
        data = os.urandom(300000)
        crc = [("x-amz-checksum-crc32", checksum("crc32", data))]
        for mode, trailer in ((sigv4.STREAMING, ()), (sigv4.STREAMING_TRAILER, crc),
                              (sigv4.STREAMING_UNSIGNED_TRAILER, crc)):
            self.stored(self.raw.put_chunked(self.bucket, mode, data, mode, trailer), mode, data)

    def check_uploads_without_a_length(self):
        data = os.urandom(100000)
        body = b"%x\r\n%s\r\n" % (len(data), data) * 3 + b"0\r\n\r\n"
        self.stored(self.raw.put(self.bucket, "stream", body, payload=sigv4.UNSIGNED,
                                 extra=[("Transfer-Encoding", "chunked")]), "stream", data * 3)

    def check_forwarded_headers(self):
        conditions = {"near": {"IpAddress": {"aws:SourceIp": ALLOWED}},
                      "secure": {"Bool": {"aws:SecureTransport": "true"}}}
        for key in conditions:
            self.boto.put_object(Bucket=self.bucket, Key=key, Body=b"1")
        self.boto.put_bucket_policy(Bucket=self.bucket, Policy=json.dumps({"Statement": [
            {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
             "Resource": f"arn:aws:s3:::{self.bucket}/{key}", "Condition": condition}
            for key, condition in conditions.items()]}))
        for key, source, headers, status in (
                ("near", ALLOWED, {}, 200), ("near", OTHER, {}, 403),
                ("near", OTHER, {"X-Forwarded-For": ALLOWED}, 403),
                ("near", ALLOWED, {"X-Forwarded-For": OTHER}, 200),
                ("secure", ALLOWED, {"X-Forwarded-Proto": "https"}, 403)):
            with contextlib.closing(self.raw.connect()) as connection:
                connection.source_address = (source, 0)
                reply = self.raw.get(self.bucket, key, headers, sign=False, connection=connection)
            assert reply.status == status, (key, source, headers, reply)

    def check_slow_uploads(self):
        piece = os.urandom(16384)
        path = self.raw.path(self.bucket, "slow")
        headers = dict(self.raw.signed_head("PUT", path))

        def pieces():
            for _ in range(SLOW_SECONDS):
                yield piece
                time.sleep(1)

        with contextlib.closing(self.raw.connect()) as connection:
            connection.request("PUT", path, pieces(),
                               {**headers, "Content-Length": len(piece) * SLOW_SECONDS})
            assert connection.getresponse().status == 200
        self.stored(None, "slow", piece * SLOW_SECONDS)


def failures_of(name, store):
    failures = 0
    with proxy(name, store) as port:
        client = Client(store, name, port)
        for check in (method for method in vars(Client) if method.startswith("check_")):
            try:
                getattr(client, check)()
                result = "ok"
            except Exception as error:  # report it, and go on with the other checks
                result = f"FAILED: {error!r}"
                failures += 1
            sys.stdout.write(f"{name}: {check[6:].replace('_', ' ')}: {result}\n")
    return failures


def main():
    names = sys.argv[1:] or list(PROXIES)
    if not set(names) <= set(PROXIES):
        sys.exit(__doc__)
    for name in names:
        if not shutil.which(name):
            sys.exit(f"{name} is not in PATH")
    store = Server(flags=["--trusted-proxy", "127.0.0.1", "--trusted-proxy", "127.0.0.3"])
    try:
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            failures = sum(pool.map(lambda name: failures_of(name, store), names))
    finally:
        store.close()
    print(f"{failures} checks failed")
    sys.exit(failures > 0)


if __name__ == "__main__":
    main()
