"""The server of release 0.1.0, built from its commit once and then kept.

It needs the commit, which a shallow clone has not, and libraft 0.15 of Debian 12.
Building takes about a minute of a processor.
"""
from __future__ import annotations

import fcntl
import os
import shutil
import signal
import subprocess
import tempfile

from server import environment

COMMIT = "d6e6513"
HERE = os.path.dirname(os.path.abspath(__file__))
# A fault of the release: a request that arrives just as a stop ends makes
# libmicrohttpd abort the process. All that was acknowledged is durable by then.
ABORTS_AT_STOP = "MHD_stop_daemon() called while we have suspended connections"
# Settings of a make that runs the tests are not those of the release.
OF_MAKE = ("MAKEFLAGS", "MFLAGS", "MAKELEVEL", "MAKEOVERRIDES")


def _succeeds(*command: str) -> bool:
    try:
        return subprocess.run(command, cwd=HERE, stdin=subprocess.DEVNULL,
                              capture_output=True).returncode == 0
    except FileNotFoundError:
        return False


def why_not() -> str | None:
    """Why the release cannot run here, or None."""
    if not _succeeds("pkg-config", "--max-version=0.15.99", "raft"):
        return "libraft-dev 0.15 (Debian 12) is missing"
    if not _succeeds("git", "cat-file", "-e", f"{COMMIT}^{{commit}}"):
        return f"the clone has no commit {COMMIT}: git fetch --unshallow"
    return None


def _build(path: str) -> None:
    env = {name: value for name, value in environment().items()
           if name not in OF_MAKE}
    with tempfile.TemporaryDirectory(prefix="godwit-release.") as folder:
        archive = os.path.join(folder, "source.tar")
        subprocess.run(["git", "archive", "-o", archive, f"{COMMIT}:"],
                       cwd=os.path.join(HERE, "../.."), check=True)
        subprocess.run(["tar", "xf", archive], cwd=folder, check=True)
        done = subprocess.run(
            ["make", "-s", f"-j{os.cpu_count()}", "WARN=-w", "CFLAGS=-O2",
             "build/godwit"], cwd=folder, env=env, stdin=subprocess.DEVNULL,
            capture_output=True, text=True)
        assert done.returncode == 0, done.stderr[-4000:]
        shutil.copy(os.path.join(folder, "build/godwit"), path + ".new")
        os.rename(path + ".new", path)


def _path() -> str:
    return os.path.join(os.environ.get("XDG_CACHE_HOME")
                        or os.path.expanduser("~/.cache"), "godwit",
                        f"godwit-{COMMIT}")


def aborted_at_stop(path: str, status: int | None, log: str) -> bool:
    """Is the program at @path the release, and did it end by that fault?"""
    return (path == _path() and status == -signal.SIGABRT
            and ABORTS_AT_STOP in log)


def program() -> str:
    """Returns its path. Whoever comes first builds it, and others wait."""
    path = _path()
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(path):
            _build(path)
    return path
