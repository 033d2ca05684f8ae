"""Running agents for tests: alone, enrolled at a store, or with --s3-endpoint."""
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import time

import pytest

from rig import counts
from rig.edge import edge_device
from rig.edge import seal_reference
from rig.server import GODWIT
from rig.util import eventually

EDGE = os.environ.get("GODWIT_EDGE") or os.path.join(
    os.path.dirname(GODWIT), "godwit-edge")


class Unix(http.client.HTTPConnection):
    """HTTP over a socket file."""

    def __init__(self, path):
        super().__init__("agent", timeout=30)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(30)
        self.sock.connect(self.path)

    def send(self, data):
        """The timeout is for an agent that hangs. One call would have to send a whole body within it."""
        for start in range(0, len(data), self.blocksize):
            super().send(data[start:start + self.blocksize])


def answer_about_files(arguments):
    """A test that fills a watched folder before the start wants it emptied, unless it says otherwise."""
    words = list(map(str, arguments))
    if any(word.partition("=")[0] in ("--watch-leave", "--no-watch-leave") for word in words):
        return []
    folders = [value.rpartition("=")[2] for option, value in zip(words, words[1:]) if option == "--watch"]
    folders += [word.rpartition("=")[2] for word in words if word.startswith("--watch=")]
    return [] if all(os.path.isdir(folder) and not os.listdir(folder) for folder in folders) else ["--no-watch-leave"]


class Agent:
    """One agent over a folder of its own."""

    states_watch_mode = True  # Many tests fill a watched folder before the first start, and want it emptied.

    def __init__(self, folder, *flags):
        self.folder = str(folder)
        self.data = os.path.join(self.folder, "data")
        self.identity = os.path.join(self.folder, "identity")
        self.flags = list(flags)
        self.process = None
        if not os.path.exists(self.identity):
            out = subprocess.run(
                [GODWIT, "identity", "create", "--output", self.identity],
                check=True, capture_output=True, text=True).stdout
            self.recipient = re.search("age1[a-z0-9]+", out).group()
        try:
            self.start()
        except BaseException:
            if self.process is not None:
                self.kill()
            raise

    def arguments(self):
        return [EDGE, "run", "--data", self.data, "--recipient",
                self.recipient, "--listen", "127.0.0.1:0", *self.flags]

    def start(self, wait=True):
        self.log = open(os.path.join(self.folder, "log"), "a+b")
        arguments = self.arguments()
        if self.states_watch_mode:
            arguments = [*arguments, *answer_about_files(arguments)]
        self.process = subprocess.Popen(arguments, stderr=self.log)
        if wait:
            eventually(self.is_ready, timeout=60, every=0.01, what="the agent's start")
            self.port = int(re.findall(r"port=(\d+)", self.text())[-1])

    def is_ready(self):
        if self.process.poll() is not None:
            raise RuntimeError("the agent ended: " + self.text())
        try:
            return self.ask("GET", "/-/ready")[0] == 200
        except OSError:
            return False

    def text(self):
        with open(self.log.name, encoding="utf-8", errors="replace") as f:
            return f.read()

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WNOWAIT)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def kill(self):
        counts.kill(self.process)
        self.process.wait()
        self.log.close()

    def stop(self):
        if self.process and self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            assert self.process.wait(20) == 0, self.text()
        self.log.close()

    def ask(self, method, path, body=None, headers=None):
        c = Unix(os.path.join(self.data, "socket"))
        try:
            c.request(method, path, body, headers or {})
            r = c.getresponse()
            return r.status, r.read(), dict(r.getheaders())
        finally:
            c.close()

    def put(self, key, body, **headers):
        status, answer, fields = self.ask(
            "PUT", "/" + key, body,
            {k.replace("_", "-"): v for k, v in headers.items()})
        assert status == 200, answer
        return fields

    def raw(self, data, wait=5):
        """Send bytes to the port; gives all that comes until the end."""
        with socket.create_connection(("127.0.0.1", self.port), wait) as s:
            s.sendall(data)
            got = b""
            try:
                while True:
                    run = s.recv(65536)
                    if not run:
                        return got
                    got += run
            except TimeoutError:
                return got

    def status(self):
        return json.loads(self.ask("GET", "/-/status")[1])

    def keys(self, bucket, **query):
        out = []
        token = ""
        while True:
            q = "&".join(f"{k}={v}" for k, v in query.items())
            status, body, _ = self.ask(
                "GET", f"/{bucket}?list-type=2&{q}"
                f"&continuation-token={token.replace('=', '%3D')}")
            assert status == 200, body
            text = body.decode()
            out += re.findall("<Key>(.*?)</Key>", text)
            more = re.search("<NextContinuationToken>(.*?)<", text)
            if not more:
                return out
            token = more.group(1).replace("+", "%2B")

    def command(self, *args):
        return subprocess.run([EDGE, args[0], "--data", self.data, *args[1:]],
                              capture_output=True, text=True)

    def spool(self):
        """All bytes of the spool's folder."""
        folder = os.path.join(self.data, "spool")
        out = b""
        for name in sorted(os.listdir(folder)):
            with open(os.path.join(folder, name), "rb") as f:
                out += f.read()
        return out


def enroll(data, url, code, *flags):
    return subprocess.run(
        [EDGE, "enroll", "--data", str(data), "--gateway", url, "--code", code,
         *flags], capture_output=True, text=True, timeout=60)


def versioned_bucket(store):
    client = store.boto = store.client()
    client.create_bucket(Bucket="sensors")
    client.put_bucket_versioning(
        Bucket="sensors", VersioningConfiguration={"Status": "Enabled"})


class Device(Agent):
    """An agent that is enrolled at a real store."""

    count = 0

    def __init__(self, folder, store, *flags, seal="end-to-end",
                 rights=(), name=None):
        self.seal = seal
        self.rights = rights
        Device.count += 1
        self.store = store
        self.name = name or f"dev{Device.count}"
        self.owner = os.path.join(str(folder), "owner.key")
        self.identity = self.owner
        out = subprocess.run([GODWIT, "identity", "create", "--output",
                              self.owner], check=True, capture_output=True,
                             text=True).stdout
        self.recipient = re.search("age1[a-z0-9]+", out).group()
        with open(self.owner, encoding="ascii") as f:
            secret = re.search("AGE-SECRET-KEY-1[A-Z0-9]+", f.read()).group()
        self.own = seal_reference.bech32_bytes(secret)
        self.url = f"https://127.0.0.1:{store.port}"
        out = enroll(os.path.join(str(folder), "data"), self.url, self.code())
        assert out.returncode == 0, out.stderr
        assert out.stdout == f"enrolled as {self.name}\n"
        super().__init__(folder, *flags)

    def code(self):
        to = [] if self.seal == "cluster" else ["--recipient", self.recipient]
        return edge_device.enrolment_code(self.store, self.name, "sensors",
                                          "--seal", self.seal, *to,
                                          *self.rights)

    def arguments(self):
        return [EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0",
                *self.flags]

    def key(self, name):
        return f"{self.name}/{name}"

    def give(self, name, body, **fields):
        self.put("sensors/" + self.key(name), body, **fields)

    def flush(self, seconds=120):
        """Until it is done: either side may have been killed meanwhile."""
        end = time.monotonic() + seconds
        while True:
            out = self.command("flush")
            if out.returncode == 0:
                return
            assert time.monotonic() < end, out.stderr + self.text()
            time.sleep(0.05)

    def versions(self, below=""):
        """Name -> count of versions and delete markers."""
        out = {}
        pages = self.store.boto.get_paginator("list_object_versions").paginate(
            Bucket="sensors", Prefix=f"{self.name}/{below}")
        for page in pages:
            for v in page.get("Versions", []) + page.get("DeleteMarkers", []):
                name = v["Key"].removeprefix(self.name + "/")
                out[name] = out.get(name, 0) + 1
        return out

    def read(self, name):
        o = self.store.boto.get_object(Bucket="sensors", Key=self.key(name))
        flags, body = seal_reference.open_envelope(self.own, o["Body"].read())
        assert flags == 0
        return body, o

    def proper(self, sent):
        assert self.status()["objects"] == 0
        assert self.versions() == dict.fromkeys(sent, 1)
        for name, body in sent.items():
            assert self.read(name)[0] == body, name


class FakeDevice(Agent):
    """An agent that is enrolled at an edge_gateway.Gateway."""

    def __init__(self, folder, gateway, *flags):
        self.gateway = gateway
        self.identity = os.path.join(str(folder), "owner.key")
        out = subprocess.run(
            [GODWIT, "identity", "create", "--output",
             self.identity], check=True, capture_output=True, text=True).stdout
        gateway.settings["recipients"] = [re.search("age1[a-z0-9]+",
                                                    out).group()]
        out = enroll(os.path.join(str(folder), "data"), gateway.url,
                     gateway.code())
        assert out.returncode == 0, out.stderr
        with open(self.identity, encoding="ascii") as f:
            secret = re.search("AGE-SECRET-KEY-1[A-Z0-9]+", f.read()).group()
        self.own = seal_reference.bech32_bytes(secret)
        super().__init__(folder, *flags)

    def arguments(self):
        return [EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0",
                *self.flags]

    def flush(self):
        out = self.command("flush")
        assert out.returncode == 0, out.stderr + self.text()

    def wait(self, what, seconds=60):
        end = time.monotonic() + seconds
        while not what():
            assert time.monotonic() < end, self.text()
            time.sleep(0.02)

    def open(self, envelope):
        flags, text = seal_reference.open_envelope(self.own, envelope)
        assert flags == 0
        return text

    def holds(self):
        return self.status()["objects"]

    def proper(self, sent):
        """All that was sent is at the gateway, once, byte for byte."""
        assert self.holds() == 0
        stored = {k: [self.open(v[1]) for v in versions]
                  for k, versions in self.gateway.objects.items()}
        assert stored == {k: [body] for k, body in sent.items()}


class S3Agent(Agent):
    """An agent that delivers to any S3 store."""

    def __init__(self, folder, endpoint, bucket, keys, *flags):
        self.bucket = bucket
        self.keys_file = os.path.join(str(folder), "keys")
        with open(self.keys_file, "w", encoding="ascii") as f:
            f.write("\n".join(keys) + "\n")
        super().__init__(folder, "--s3-endpoint", endpoint, "--bucket", bucket,
                         "--access-key-file", self.keys_file, *flags)
        with open(self.identity, encoding="ascii") as f:
            secret = re.search("AGE-SECRET-KEY-1[A-Z0-9]+", f.read()).group()
        self.own = seal_reference.bech32_bytes(secret)

    def give(self, key, body, **fields):
        self.put(f"{self.bucket}/{key}", body, **fields)

    def flush(self):
        out = self.command("flush")
        assert out.returncode == 0, out.stderr + self.text()

    def opened(self, raw):
        return seal_reference.open_envelope(self.own, raw)[1]


@pytest.fixture
def make_agent(tmp_path):
    agents = []

    def make(*flags):
        agents.append(Agent(tmp_path, *flags))
        return agents[-1]

    yield make
    for a in agents:
        if a.process.poll() is None:
            a.process.kill()
            a.process.wait()


def wait_for(what, seconds=20):
    end = time.monotonic() + seconds
    while not what():
        assert time.monotonic() < end, "it does not come"
        time.sleep(0.05)
