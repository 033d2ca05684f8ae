"""Goal: the packaged units allow every system call that their programs make. A forbidden call only gets EPERM,
so a program can lose a feature without any sign.

Method: strace records two busy servers and an agent, and systemd-analyze expands the units' filters.
The programs' imports stand in for the paths that this load does not reach."""
import contextlib
import functools
import os
import re
import shutil
import signal
import subprocess

import pytest

from reference import read
from rig.edge.edge_agent import EDGE, Device, versioned_bucket
from rig.server import GODWIT, SANITIZED, Server, free_port
from rig.util import eventually

ON_DISK = True  # direct reads need one
# Some processors have system calls with these names, but the C library makes others for them.
LIBRARY_FUNCTIONS = {"execv", "gethostname", "setrlimit", "syscall"}

pytestmark = [pytest.mark.skipif(SANITIZED, reason="a sanitizer makes calls of its own"),
              pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="needs systemd-analyze")]


@functools.cache
def expand(name):
    if not name.startswith("@"):
        return {name}
    text = subprocess.check_output(["systemd-analyze", "syscall-filter", name], text=True)
    return {call for member in re.findall(r"^ +([@\w-]+)$", text, re.M) for call in expand(member)}


def allowed_by(unit):
    calls = set(expand("@default"))
    for negated, names in re.findall(r"^SystemCallFilter=(~?)(.+)", read(f"packaging/systemd/{unit}.service"), re.M):
        (calls.difference_update if negated else calls.update)(*map(expand, names.split()))
    return calls


def strace(path):
    """With -D the program stays the test's own child, and gets its signals."""
    return ["strace", "-D", "-f", "-q", "-e", "raw=all", "-o", str(path)]


def calls_in(path):
    first = path.read_text().split(maxsplit=1)[0]
    eventually(lambda: re.search(rf"^{first} +\+\+\+ exited", path.read_text(), re.M), what="the end of the trace")
    return set(re.findall(r"^\d+ +(\w+)\(", path.read_text(), re.M))


class TracedServer(Server):
    def command(self, *more):
        return strace(self.data + ".trace") + super().command(*more)


class TracedDevice(Device):
    def arguments(self):
        return strace(f"{self.folder}/agent.trace") + super().arguments()


def load_agent(folder, store, stack):
    (folder / "in").mkdir()
    (folder / "in/file").write_bytes(os.urandom(3 << 20))
    (folder / "app.log").write_text("a line\n")
    device = TracedDevice(folder, store, "--watch", str(folder / "in"), "--tail", f"app={folder}/app.log",
                          "--command", "probe@1h=echo 1", "--lines-count", "1", seal="cluster")
    stack.callback(device.stop)
    device.give("reading", b"1")

    def delivered():
        device.flush()
        return all(word in " ".join(device.versions()) for word in ("file", "probe", "reading"))
    eventually(delivered, timeout=120)


def load_servers(folder, store, replica):
    (folder / "secret").write_text(replica.credentials[1])
    for words in (["remote", "add", "far", "--url", replica.endpoint, "--access-key", replica.credentials[0],
                   "--secret-file", str(folder / "secret")], ["link", "add", "sensors", "far"]):
        store.cli(*words, "--ca", store.tls_ca)
    for size in 100, 100_000, 32 << 20:
        place, body = {"Bucket": "sensors", "Key": f"sizes/{size}"}, os.urandom(size)
        store.boto.put_object(**place, Body=body)
        eventually(lambda: store.boto.head_object(**place)["ReplicationStatus"] == "COMPLETED", timeout=120)
        for server in store, replica:
            assert server.boto.get_object(**place)["Body"].read() == body
    store.boto.copy_object(Bucket="sensors", Key="copy", CopySource="sensors/sizes/100000", ServerSideEncryption="AES256")
    for words in (["erase", "s3://sensors/copy"], ["catalogue", "backup", "--output", str(folder / "backup")],
                  ["support", "--output", str(folder / "support.tar")]):
        store.cli(*words, "--ca", store.tls_ca)
    store.process.send_signal(signal.SIGHUP)


@pytest.mark.skipif(not shutil.which("strace"), reason="needs strace")
def test_busy_programs_make_only_allowed_calls(tmp_path):
    if subprocess.run([*strace(os.devnull), "true"], capture_output=True, check=False).stderr:
        pytest.skip("this user may not trace processes")
    with contextlib.ExitStack() as stack:
        store = TracedServer(str(tmp_path / "store"), ["--tls", "auto"], tls_ca=str(tmp_path / "store/identity/ca.crt"))
        stack.callback(store.close)
        replica = TracedServer(str(tmp_path / "replica"), ["--cluster", f"127.0.0.1:{free_port()}"])
        stack.callback(replica.close)
        for server in store, replica:
            versioned_bucket(server)
        load_agent(tmp_path, store, stack)
        load_servers(tmp_path, store, replica)
    of_servers = calls_in(tmp_path / "store.trace") | calls_in(tmp_path / "replica.trace")
    of_agent = calls_in(tmp_path / "agent.trace")
    assert of_servers >= {"fdatasync", "mincore", "setpriority"}, "the load is too light"
    assert of_agent >= {"fdatasync", "connect"}, "the load is too light"
    assert of_agent - allowed_by("godwit-edge") == set()
    if os.geteuid() == 0:
        of_servers.discard("fchown")  # SQLite calls it only as root, which the unit's user is not.
    assert of_servers - allowed_by("godwit") == set()


# Only commands that a person runs change the owner of files. The agent links the check for a time server,
# but never makes it.
@pytest.mark.parametrize("unit, program, unused", [
    ("godwit", GODWIT, {"chown", "fchown", "setfsgid", "setfsuid"}),
    ("godwit-edge", EDGE, {"adjtimex", "fchown"})], ids=["server", "agent"])
def test_the_programs_import_only_allowed_calls(unit, program, unused):
    symbols = subprocess.check_output(["nm", "--dynamic", "--undefined-only", program], text=True)
    calls = set(re.findall(r" U (\w+)", symbols)) & expand("@known") - LIBRARY_FUNCTIONS
    assert "fdatasync" in calls
    assert calls - unused - allowed_by(unit) == set()
