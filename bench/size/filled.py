"""A store with millions of objects, and a small one to which it replicates."""
import os
import pathlib
import subprocess

from rig.ports import free_port
from rig.server import GODWIT, Server, environment
from rig.util import distant_hours

FILL = os.path.join(os.path.dirname(GODWIT), "bench/bench_fill")
KEYS = {"GODWIT_ACCESS_KEY_ID": "CENSUS", "GODWIT_SECRET_ACCESS_KEY": "census-secret-key"}
# For each bucket, its percentage of the objects, the versions of each key, and its settings.
BUCKETS = {"plain": (60, 1, []),
           "versions": (20, 4, ["--versioning", "on"]),
           "expiring": (10, 1, []),
           "locked": (5, 1, ["--retention", "governance:30d", "--yes"]),
           "linked": (5, 1, ["--versioning", "on"])}


class Filled:
    """The first of @servers is filled and stopped. The others have never run."""

    def __init__(self, folder: str, objects: int) -> None:
        self.folder, self.objects = folder, objects
        self.far, *self.servers = (Server(f"{folder}/{name}", env=KEYS, start=False)
                                   for name in ("far", "s1", "s2", "s3"))
        self.first = self.servers[0]

    def fill(self) -> None:
        self.far.start()
        self.first.start()
        self._make_buckets()
        self.stop()
        for bucket, (percent, versions, _) in BUCKETS.items():
            keys = self.objects * percent // 100 // versions
            subprocess.run([FILL, bucket, str(keys), str(versions), *self.first.command()[2:]],
                           env=environment(), check=True)

    def _make_buckets(self) -> None:
        first, secret = self.first, pathlib.Path(self.folder, "secret")
        for bucket, (_, _, settings) in BUCKETS.items():
            first.cli("bucket", "add", bucket, *settings)
        first.client().put_bucket_lifecycle_configuration(
            Bucket="expiring", LifecycleConfiguration={"Rules": [
                {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30}}]})
        self.far.cli("bucket", "add", "linked", "--versioning", "on")
        secret.write_text(self.far.credentials[1])
        first.cli("remote", "add", "far", "--url", self.far.endpoint, "--access-key",
                  self.far.credentials[0], "--secret-key-file", str(secret))
        # Outside its hours, the link keeps all objects in its backlog.
        first.cli("link", "add", "linked", "far", "--hours", distant_hours())

    def make_member(self, server: Server) -> None:
        """Takes effect at the server's next start."""
        server.flags = ["--cluster", f"127.0.0.1:{free_port()}",
                        "--zone", os.path.basename(server.data), "--lifecycle-interval", "10s"]
        if server is not self.first:
            token = self.first.cli("token", "add").stdout.split()[-1].decode()
            server.flags += ["--join", self.first.flags[1], "--token", token]

    def running(self) -> list[Server]:
        return [server for server in self.servers if server.alive()]

    def stop(self) -> None:
        for server in *self.servers, self.far:
            server.stop(timeout=600)

    def close(self) -> None:
        for server in *self.servers, self.far:
            server.kill9()
            server.remove()
