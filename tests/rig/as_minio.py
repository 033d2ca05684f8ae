"""The server under the name `minio`."""
import os

from rig.server import GODWIT, Server

KEYS = {"MINIO_ROOT_USER": "admin", "MINIO_ROOT_PASSWORD": "password"}


class Minio(Server):
    credentials = ("admin", "password")
    signs_for_metrics = True

    def __init__(self, top, *words, env=KEYS, start=True):
        self.link = top / "minio"
        if not self.link.exists():
            self.link.symlink_to(os.path.abspath(GODWIT))
        super().__init__(str(top), map(str, words), {"HOME": str(top), **env}, start=start)

    def command(self):
        return [self.link, "server", "-address", f"127.0.0.1:{self.port}", *self.flags]
