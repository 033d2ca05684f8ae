"""Runs `godwit proxy` in front of a store."""
import configparser
import json
import pathlib
import re
import subprocess

from rig.cut_line import CutLine
from rig.server import GODWIT, environment
from rig.util import need, run


class Proxy:
    def __init__(self, store, folder, identity, *flags, through=None):
        self.credentials = pathlib.Path(folder, "proxy.credentials")
        trust = ["--ca", store.tls_ca] if store.tls_ca else []
        self.process = subprocess.Popen(
            [GODWIT, "proxy", "--identity", identity, "--credentials", self.credentials, "--json",
             "--listen", "127.0.0.1:0", "--endpoint", (through or store).endpoint, *trust, *flags],
            env=environment(AWS_ACCESS_KEY_ID=store.credentials[0], AWS_SECRET_ACCESS_KEY=store.credentials[1]),
            stdout=subprocess.PIPE)
        self.endpoint = json.loads(self.process.stdout.readline())["endpoint"]
        file = configparser.ConfigParser()
        file.read(self.credentials)
        self.keys = file["default"]["aws_access_key_id"], file["default"]["aws_secret_access_key"]
        self.s3 = store.client(*self.keys, endpoint=self.endpoint)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.communicate(timeout=60)
        assert self.process.returncode == 0

    def link(self, bucket, key):
        return self.s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": key})

    def peak_bytes(self):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) * 1024


class Meter(CutLine):
    """A line to a store that counts the bytes of its answers, with their headers."""

    def __init__(self, store):
        super().__init__(store.port)
        self.endpoint = f"{store.endpoint.rpartition(':')[0]}:{self.port}"
        self.sizes = []
        self.change = self.count

    def count(self, data):
        self.sizes.append(len(data))
        return data

    def take(self):
        """The bytes since the last call."""
        sizes, self.sizes = self.sizes, []
        return sum(sizes)


def record_video(path, size):
    """Writes about @size bytes of uncompressed frames. Returns the video's seconds."""
    seconds = size // (320 * 240 * 2 * 10)
    run(need("ffmpeg"), "-nostdin", "-v", "error", "-f", "lavfi", "-i", "testsrc2=size=320x240:rate=10",
        "-t", str(seconds), "-c:v", "rawvideo", "-pix_fmt", "uyvy422", "-f", "mov", str(path))
    return seconds


def frame_at(video, second):
    """The digest of one frame of a file or a URL."""
    return run("ffmpeg", "-nostdin", "-v", "error", "-ss", str(second), "-i", str(video), "-frames:v", "1",
               "-f", "md5", "-", env=environment(no_proxy="*")).stdout
