"""A running `godwit trace`, and the archive of `godwit support`."""
import json
import os
import subprocess
import tarfile
import tempfile

from rig.server import GODWIT, environment
from rig.util import eventually


class Trace:
    """Use it in a `with`, which begins once the servers are watching."""

    def __init__(self, *arguments, **env):
        self.output = tempfile.NamedTemporaryFile(prefix="godwit-trace.")
        self.process = subprocess.Popen(
            [GODWIT, "trace", *arguments], stdin=subprocess.DEVNULL, stdout=self.output,
            stderr=subprocess.STDOUT, env=environment(**env))

    def __enter__(self):
        self.wait_for("waiting for requests")
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.output.close()

    def text(self):
        """The whole lines so far, of both standard output and standard error."""
        with open(self.output.name, "rb") as file:
            return file.read().rpartition(b"\n")[0].decode()

    def wait_for(self, text):
        def seen():
            ended = self.process.poll() is not None
            assert text in self.text() or not ended, self.text()
            return text in self.text()
        eventually(seen, every=0.05, what=f"{text!r} in the trace")

    def lines(self, having):
        """The lines of --json that have the member @having."""
        return [line for line in map(json.loads, self.text().split("\n")) if having in line]

    def keys(self):
        return [line["key"] for line in self.lines("request")]


def read_archive(path):
    """The texts of its files, by their paths below the archive's one folder."""
    with tarfile.open(path) as tar:
        return {os.path.relpath(member.name, "godwit-support"):
                tar.extractfile(member).read().decode() for member in tar}
