#!/usr/bin/env python3
"""Fresh Debian systems, as folders. Needs root.

usage: debian.py 12|13 COMMAND...

Runs COMMAND as an ordinary user on a new system, in a clone of the last commit.
Each system has git, make, GCC 16, Python 3.15, and the user "ada", who may use sudo. It is installed
from the archives that this machine's own packages come from.
"""
import os
import shlex
import shutil
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SUITES = {"12": "bookworm", "13": "trixie"}
KEPT = os.path.join(ROOT, "build-debian")
KEPT_HOURS = 12  # how long later runs may use what is costly to make, but grows stale
USER, UID = "ada", 1000
TREE = f"/home/{USER}/godwit"
TOOLCHAIN = "/opt/godwit"  # as in docs/start/INSTALL.md
PATH = f"{TOOLCHAIN}/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
AUTHORITIES = "/usr/local/share/ca-certificates"

# Runs a command in the system $1, with the folder $2, if any, mounted at $3. A plain
# chroot would not do: it forbids the namespaces that Chromium's sandbox needs.
ENTER = """
mount --bind "$1" "$1"
[ -z "$2" ] || mount --bind "$2" "$1$3"
mount --rbind /dev "$1/dev"
mount -t tmpfs shm "$1/dev/shm"
mount -t proc proc "$1/proc"
cd "$1"
shift 3
pivot_root . mnt
umount -l /mnt
exec "$@"
"""


def run(argv: list[str], typed: str = "") -> str:
    """Returns the standard output. Fails the test if the command fails."""
    done = subprocess.run(argv, input=typed, capture_output=True, text=True,
                          errors="replace", timeout=2 * 3600, check=False)
    if done.returncode != 0:
        print(done.stdout, done.stderr)  # pytest shows this with the failure
    assert done.returncode == 0, f"{argv[-1]}\n{done.stderr[-2000:]}"
    return done.stdout


def pipe(writer: list[str], reader: list[str]) -> None:
    run(["bash", "-eo", "pipefail", "-c", f"{shlex.join(writer)} | {shlex.join(reader)}"])


def scratch() -> tempfile.TemporaryDirectory:
    """A temporary folder in /var/tmp, because /tmp may be too small for a system."""
    return tempfile.TemporaryDirectory(prefix="godwit-fresh.", dir="/var/tmp")


class Debian:
    """The system in the folder @root. If @tree is given, it is the user's checkout."""

    def __init__(self, root: str, tree: str = ""):
        self.root, self.tree = root, tree

    def argv(self, command: str) -> list[str]:
        """Every process and mount of @command ends with it."""
        return ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", ENTER, "sh",
                self.root, self.tree, TREE, "env", "-i", f"PATH={PATH}", "LC_ALL=C.UTF-8",
                "DEBIAN_FRONTEND=noninteractive", "bash", "-ec", command]

    def user_argv(self, command: str) -> list[str]:
        return self.argv(f"cd {TREE}; runuser -u {USER} -- bash -ec {shlex.quote(command)}")

    def as_root(self, command: str) -> str:
        return run(self.argv(command))

    def sh(self, command: str) -> str:
        """Runs @command as the user, in the checkout."""
        return run(self.user_argv(command))

    def install(self, *packages: str) -> None:
        self.as_root("apt-get update -q; apt-get install -y -q --no-install-recommends " +
                     " ".join(packages))

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        os.makedirs(os.path.dirname(self.root + path), exist_ok=True)
        with open(self.root + path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(self.root + path, mode)


def minimal(release: str = "12") -> Debian:
    """A system with the required packages only. It is kept for later runs; use a copy."""
    root = os.path.join(KEPT, f"fresh-{release}")
    if os.path.isdir(root):
        return Debian(root)
    sites = run(["apt-get", "indextargets", "--format", "$(SITE)", "Created-By: Packages",
                 "Origin: Debian"]).split()
    site = next(site for site in sites if "security" not in site)
    security = next(site for site in sites if "security" in site)
    suite = SUITES[release]
    new = Debian(root + ".new")
    run(["rm", "-rf", "--one-file-system", new.root])
    os.makedirs(new.root)
    run([f"{ROOT}/packaging/deps.sh", "package"])
    run(["debootstrap", "--variant=minbase", suite, new.root, site])
    new.write("/etc/apt/sources.list",
              f"deb {site} {suite} main\ndeb {security} {suite}-security main\n")
    new.write("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n", 0o755)  # start no service
    new.as_root("apt-get clean")
    os.rename(new.root, root)
    return Debian(root)


def workstation(root: str, tree: str = "", release: str = "12") -> Debian:
    """Creates a system in @root that has what the README asks for, and nothing more."""
    run(["cp", "-a", minimal(release).root, root])
    system = Debian(root)
    system.write("/etc/hosts", f"127.0.0.1 localhost {os.uname().nodename}\n")
    system.write("/etc/dpkg/dpkg.cfg.d/no-sync", "force-unsafe-io\n")
    # Behind a proxy or a mirror, pip needs the authorities that this machine has added.
    if os.path.isdir(AUTHORITIES):
        shutil.copytree(AUTHORITIES, root + AUTHORITIES, dirs_exist_ok=True)
    system.install("git", "make", "sudo", "ca-certificates")
    shutil.copy(shutil.which("micromamba") or sys.exit("These tests need micromamba."), f"{root}/usr/local/bin")
    system.as_root(f"useradd -m -u {UID} -s /bin/bash {USER}; install -d -o {USER} {TREE}")
    system.write(f"/etc/sudoers.d/{USER}", f"{USER} ALL=(ALL) NOPASSWD: ALL\n", 0o440)
    Debian(root, ROOT).as_root(f"MAMBA_SSL_VERIFY=/etc/ssl/certs/ca-certificates.crt "
                               f"{TREE}/packaging/toolchain.sh {TOOLCHAIN}")
    return Debian(root, tree)


def clone(path: str) -> str:
    """Gives the user a clone of the last commit, with the history, from which
    `make test-all` builds the releases."""
    run(["git", "clone", "-q", "--no-hardlinks", ROOT, path])
    run(["chown", "-R", f"{UID}:{UID}", path])
    return path


def kept_clone(release: str = "12") -> str:
    """A clone of the last commit that still has what earlier runs on @release have built in it."""
    path = os.path.join(KEPT, f"clone-{release}")
    if not os.path.isdir(path):
        return clone(path)
    git = ["git", "-c", f"safe.directory={path}", "-C", path]
    run([*git, "fetch", "-q", ROOT, "HEAD"])
    # After a chown, git would write every file again, and make would compile them all.
    run([*git, "update-index", "-q", "--refresh"])
    run([*git, "reset", "-q", "--hard", "FETCH_HEAD"])
    # What was built keeps its owner: a file that sudo has left there may be a fault.
    run(["chown", "-R", f"{UID}:{UID}", *(f"{path}/{name}" for name in os.listdir(path) if not name.startswith("build"))])
    return path


def main() -> int:
    if len(sys.argv) < 3 or sys.argv[1] not in SUITES:
        sys.exit(__doc__)
    with scratch() as folder:
        system = workstation(f"{folder}/root", clone(f"{folder}/tree"), sys.argv[1])
        return subprocess.call(system.user_argv(shlex.join(sys.argv[2:])))


if __name__ == "__main__":
    sys.exit(main())
