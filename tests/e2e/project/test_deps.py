"""Goal: packaging/deps.sh installs what is missing, or names it, and enables no service.

Method: the script with a list of its own, on the release files of several systems. Its PATH has the
real compiler and tools, and stand-ins for apt, dpkg, id and sudo.
"""
import os
import shutil
import subprocess
import sys

import pytest

from rig import ROOT

PACKAGING = ROOT / "packaging"
TOOLS = "sh dirname sed tr grep awk find install rm mv env gcc pkg-config ln mkdir".split()
RELEASES = {
    "bookworm": ('ID=debian\nVERSION_ID="12"\nVERSION_CODENAME=bookworm\n', "12.11"),
    "trixie": ('ID=debian\nVERSION_ID="13"\nVERSION_CODENAME=trixie\n', "13.1"),
    "noble": ('ID=ubuntu\nVERSION_ID="24.04"\nVERSION_CODENAME=noble\n', "trixie/sid"),
    "fedora": ('ID=fedora\nVERSION_ID=42\nVERSION_CODENAME=""\n', None)}
LIST = """# a comment
build gcc gcc gcc gcc gcc
build libc6-dev stdio.h glibc-devel glibc musl-dev
build libssl-dev openssl.pc openssl-devel openssl openssl-dev
test python3-pytest pytest.py a b c
lacking libnone-dev none/none.h none-devel none none-dev
lacking python3-none none.py python3-none python-none py3-none
more old/bookworm
more snap-only
more broker
"""
APT_GET = """[ "$1" = install ] || exit 0
echo "$@" > "$SYSTEM_ROOT/installed"
"$SYSTEM_ROOT/usr/sbin/policy-rc.d" || echo $? > "$SYSTEM_ROOT/policy"
ln -s broker "$SYSTEM_ROOT/etc/systemd/system/multi-user.target.wants/broker.service"
ln -s broker "$SYSTEM_ROOT/etc/rc2.d/S01broker"
"""


class System:
    def __init__(self, root, release, user="0"):
        self.root = root
        self.wants = root / "etc/systemd/system/multi-user.target.wants"
        for folder in self.wants, root / "etc/rc2.d", root / "usr/sbin", root / "bin":
            folder.mkdir(parents=True)
        (self.wants / "ssh.service").symlink_to("ssh")
        (root / "etc/os-release").write_text(RELEASES[release][0])
        (root / "deps.txt").write_text(LIST)
        shutil.copy(PACKAGING / "deps.sh", root)
        for tool in TOOLS:
            (root / "bin" / tool).symlink_to(shutil.which(tool, path=os.defpath))
        self.program("id", f"echo {user}")
        if RELEASES[release][1]:
            (root / "etc/debian_version").write_text(RELEASES[release][1])
            self.program("dpkg-query", "exit 1")
            self.program("apt-get", APT_GET)
            self.program("apt-cache", '[ "$2" = snap-only ] && echo "Candidate: (none)" || '
                                      'echo "Candidate: 1.0"')

    def program(self, name, text):
        (self.root / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.root / "bin" / name).chmod(0o755)

    def deps(self, *kinds):
        return subprocess.run([self.root / "deps.sh", *kinds], capture_output=True, text=True, env={
            "PATH": str(self.root / "bin"), "SYSTEM_ROOT": str(self.root), "PYTHON": sys.executable})

    def installed(self):
        return (self.root / "installed").read_text().partition("recommends")[2].split()


@pytest.mark.parametrize("release", RELEASES)
def test_nothing_is_needed_if_all_is_there(tmp_path, release):
    out = System(tmp_path, release, user="1000").deps("build", "test")
    assert (out.returncode, out.stdout, out.stderr) == (0, "", "")


@pytest.mark.parametrize("release, more", [("bookworm", ["old"]), ("trixie", []), ("noble", [])])
def test_what_is_missing_is_installed_without_its_services(tmp_path, release, more):
    system = System(tmp_path, release)
    out = system.deps("build", "lacking", "more")
    assert out.returncode == 0 and out.stderr.endswith("skipped: snap-only\n")
    assert system.installed() == ["libnone-dev", "python3-none", *more, "broker"]
    assert (tmp_path / "policy").read_text() == "101\n"
    assert not os.listdir(tmp_path / "usr/sbin")
    assert os.listdir(system.wants) == ["ssh.service"]
    assert os.listdir(tmp_path / "etc/rc2.d") == ["K01broker"]


def test_an_ordinary_user_installs_by_sudo(tmp_path):
    system = System(tmp_path, "noble", user="1000")
    system.program("sudo", 'echo "$1" >> "$SYSTEM_ROOT/by-sudo"; [ "$1" = true ] || exec "$@"')
    assert system.deps("lacking").returncode == 0
    assert system.installed() == ["libnone-dev", "python3-none"]
    assert "env" in (tmp_path / "by-sudo").read_text().split()


@pytest.mark.parametrize("release, user, why", [("fedora", "0", "has no apt-get"),
                                                ("noble", "1000", "needs root or sudo")])
def test_what_cannot_be_installed_is_named(tmp_path, release, user, why):
    out = System(tmp_path, release, user).deps("build", "lacking")
    assert out.returncode == 1 and why in out.stderr
    assert [line.partition(":")[2].strip() for line in out.stderr.splitlines()[1:]] == [
        "apt-get install libnone-dev python3-none", "dnf install none-devel python3-none",
        "pacman -S none python-none", "apk add none-dev py3-none"]


def test_a_failed_installation_fails_and_leaves_no_policy(tmp_path):
    system = System(tmp_path, "trixie")
    system.program("apt-get", '[ "$1" = update ]')
    assert system.deps("lacking").returncode == 1
    assert not os.listdir(tmp_path / "usr/sbin")


def test_what_two_commands_need_has_a_name_on_every_system():
    for line in (PACKAGING / "deps.txt").read_text().splitlines():
        if line.startswith(("build ", "unit ", "test ")):
            assert len(line.split()) == 6, line
