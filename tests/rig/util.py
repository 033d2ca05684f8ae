"""Small helpers of the tests."""
import base64
import contextlib
import ctypes
import hashlib
import os
import random
import re
import shutil
import socket
import struct
import subprocess
import time

import botocore.exceptions
import pytest

MIB = 1 << 20
ACL = "system.posix_acl_access"


def blob(size, seed=0):
    """@size bytes that differ by @seed and never repeat within themselves."""
    return random.Random(f"{size}/{seed}").randbytes(size)


def share_with_one_user(path):
    """Gives @path an ACL for its owner and one user, but not its group, and returns it."""
    nobody = 0xffffffff
    acl = struct.pack("<I" + "HHI" * 5, 2, 1, 6, nobody, 2, 6, 1234, 4, 0, nobody, 16, 6, nobody,
                      32, 0, nobody)
    try:
        os.setxattr(path, ACL, acl)
    except OSError as error:
        pytest.skip(f"no ACLs here: {error}")
    return acl


def md5(data):
    return hashlib.md5(data).hexdigest()


def etag(data):
    return f'"{md5(data)}"'


def content_md5(data):
    return base64.b64encode(hashlib.md5(data).digest()).decode()


def distant_hours():
    """A value for --hours that does not begin while a test runs."""
    hour = (time.gmtime().tm_hour + 12) % 24
    return f"{hour}-{hour + 1}"


def profiles(folder, **stores):
    """A credentials file with a section for each store; gives its path."""
    path = os.path.join(folder, "credentials")
    with open(path, "w") as file:
        for name, store in stores.items():
            access, secret = store.credentials
            file.write(f"[{name}]\naws_access_key_id = {access}\n"
                       f"aws_secret_access_key = {secret}\n"
                       f"endpoint_url = {store.endpoint}\n")
    return path


def refused(status, code=None):
    """Context: boto3 must raise with this status and error code."""
    return _Refused(status, code)


class _Refused:
    def __init__(self, status, code):
        self.status = status
        self.codes = (code,) if isinstance(code, str) else code
        self.error = None

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        assert kind is not None, (
            f"went well; expected {self.status} {self.codes}")
        if not isinstance(error, botocore.exceptions.ClientError):
            return False
        self.error = error
        got = (error.response["ResponseMetadata"]["HTTPStatusCode"],
               error.response["Error"]["Code"])
        assert got[0] == self.status, got
        # The answer to a HEAD has no body: boto3 makes the status its code.
        assert self.codes is None or got[1] in self.codes, got
        return True


def pause_after(waited):
    """Many checks start a command, so a long wait looks less often. It then ends an eighth later at most."""
    return min(max(waited / 8, 0.1), 1)


def eventually(check, timeout=30, every=None, what="condition"):
    """Wait until @check() is true; gives its value. Pass @every to catch a state that passes."""
    began = time.monotonic()
    while True:
        value = check()
        if value:
            return value
        waited = time.monotonic() - began
        if waited > timeout:
            raise AssertionError(f"{what} did not come within {timeout} s")
        time.sleep(pause_after(waited) if every is None else every)


@contextlib.contextmanager
def exclusive(name):
    """Waits until no other test run on this machine holds @name, and holds it. The lock is
    an abstract socket, because each run has a temporary folder of its own."""
    with socket.socket(socket.AF_UNIX) as lock:
        def taken():
            try:
                lock.bind(f"\0godwit-tests-{name}")
            except OSError:
                return False
            return True
        eventually(taken, timeout=900, what=f"the lock {name}")
        yield


def run(*command, timeout=120, env=None, check=True, **more):
    """A program of the system, its output as text."""
    result = subprocess.run(command, stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            timeout=timeout, env=env, text=True,
                            errors="replace", **more)
    if check:
        assert result.returncode == 0, (
            f"{' '.join(map(str, command))}: status {result.returncode}\n"
            f"{result.stdout[-3000:]}")
    return result


def pidfd_open(pid):
    """A descriptor that becomes readable when @pid ends. Portable builds of Python lack os.pidfd_open."""
    descriptor = ctypes.CDLL(None, use_errno=True).pidfd_open(pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor


def children(pid):
    return [int(word) for word in run("ps", "-o", "pid=", "--ppid", str(pid), check=False).stdout.split()]


def disk_use(path):
    """Allocated bytes below @path."""
    total = 0
    for folder, _, files in os.walk(path):
        for name in files:
            try:
                total += os.lstat(os.path.join(folder, name)).st_blocks * 512
            except FileNotFoundError:
                pass
    return total


def need(program):
    """The path of a program of the system; the test is skipped without it."""
    if program == "rclone" and "CLOCK_SHIM_SECONDS" in os.environ:
        pytest.skip("rclone signs with the real date: Go does not ask the C library")
    for folder in ("/usr/bin", "/usr/sbin", "/bin", "/sbin"):
        path = os.path.join(folder, program)
        if os.access(path, os.X_OK):
            return path
    return shutil.which(program) or pytest.skip(f"{program} is not installed")


def same_clock():
    """The variables that give a child with an environment of its own this process's date."""
    return {name: os.environ[name] for name in ("LD_PRELOAD", "CLOCK_SHIM_SECONDS")
            if name in os.environ}


def preload(library):
    """The value of LD_PRELOAD that adds @library to those of this process."""
    return f"{library} {os.environ.get('LD_PRELOAD', '')}"


def error_field(reply, name):
    match = re.search(f"<{name}>([^<]*)</{name}>".encode(), reply.body)
    return match.group(1).decode() if match else None


def next_tick(folder):
    """Waits until the file system gives a later time than to anything so far."""
    probe = folder / "tick"
    probe.touch()
    then = probe.stat().st_mtime_ns
    eventually(lambda: probe.touch() or probe.stat().st_mtime_ns > then, every=0.001)
