"""The programs of each release, built from its commit once and then kept.

That needs the commit, which a shallow clone has not. Tests take a build without optimization,
which compiles in half the time. They run only the last release's programs, and the agent of 0.1.0.
What the other releases stored is in tests/golden.
"""
import dataclasses
import fcntl
import os
import shutil
import subprocess
import tempfile

from rig import ROOT
from rig.server import environment

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME")
                     or os.path.expanduser("~/.cache"), "godwit")
# Settings of a make that runs the tests are not those of the release.
OF_MAKE = ("MAKEFLAGS", "MFLAGS", "MAKELEVEL", "MAKEOVERRIDES")


def _succeeds(*command: str) -> bool:
    try:
        return subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL,
                              capture_output=True).returncode == 0
    except FileNotFoundError:
        return False


@dataclasses.dataclass(frozen=True)
class Release:
    name: str
    commit: str
    format: int  # its program format (meta/format.h)

    def why_not(self) -> str | None:
        """Why the release cannot run here, or None."""
        if not _succeeds("git", "cat-file", "-e", f"{self.commit}^{{commit}}"):
            return f"the clone has no commit {self.commit}: git fetch --unshallow"
        return None

    def program(self, name: str = "godwit", optimization: str = "-O0") -> str:
        """Returns the path of its program @name. Whoever comes first builds it, and
        others wait."""
        path = os.path.join(CACHE, self.commit + optimization, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path + ".lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not os.path.exists(path):
                _build(self.commit, f"build/{name}", optimization, path)
        return path


V0_1 = Release("0.1.0", "d6e6513", 2)
V0_2 = Release("0.2.0", "ab8f28d", 8)
V0_3 = Release("0.3.0", "bc7957e3", 9)
V0_4 = Release("0.4.0", "f4743430", 10)
V0_5 = Release("0.5.0", "a4bd511d", 11)
V0_6 = Release("0.6.0", "2f23eae3", 12)
V0_7 = Release("0.7.0", "f2fab0c0", 13)
V0_8 = Release("0.8.0", "657491358", 14)
RELEASES = (V0_1, V0_2, V0_3, V0_4, V0_5, V0_6, V0_7, V0_8)
LAST = RELEASES[-1]


def _build(commit: str, target: str, optimization: str, path: str) -> None:
    env = {name: value for name, value in environment().items()
           if name not in OF_MAKE}
    env["CCACHE_DISABLE"] = "1"  # The whole program is kept, so its objects need not be.
    with tempfile.TemporaryDirectory(prefix="godwit-release.") as folder:
        archive = os.path.join(folder, "source.tar")
        subprocess.run(["git", "archive", "-o", archive, f"{commit}:"],
                       cwd=ROOT, check=True)
        subprocess.run(["tar", "xf", archive], cwd=folder, check=True)
        done = subprocess.run(
            ["make", "-s", f"-j{os.cpu_count()}", "WARN=-w", f"CFLAGS={optimization} -pipe",
             "CC=gcc", "SAN=", "B=build", target], cwd=folder, env=env, stdin=subprocess.DEVNULL,
            capture_output=True, text=True)
        assert done.returncode == 0, done.stderr[-4000:]
        shutil.copy(os.path.join(folder, target), path + ".new")
        os.rename(path + ".new", path)
