"""Goal: packaging/deps.sh installs what is missing, or names it, and enables no service.

Method: the script with a list of its own, on the release files of several systems. Its PATH has the
real tools, and stand-ins for apt, dpkg, id and sudo.
"""
import os
import shutil
import subprocess

import pytest

from rig import ROOT

PACKAGING = ROOT / "packaging"
TOOLS = "sh dirname sed tr grep awk find install rm mv env ln mkdir".split()
RELEASES = {"bookworm": 'ID=debian\nVERSION_ID="12"\nVERSION_CODENAME=bookworm\n',
            "trixie": 'ID=debian\nVERSION_ID="13"\nVERSION_CODENAME=trixie\n',
            "fedora": 'ID=fedora\nVERSION_ID=42\nVERSION_CODENAME=""\n'}
LIST = """# a comment
build make
build libssl-dev
lacking libnone-dev
lacking none
more none
more old/bookworm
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
        (root / "etc/os-release").write_text(RELEASES[release])
        (root / "deps.txt").write_text(LIST)
        shutil.copy(PACKAGING / "deps.sh", root)
        for tool in TOOLS:
            (root / "bin" / tool).symlink_to(shutil.which(tool, path=os.defpath))
        self.program("id", f"echo {user}")
        if release != "fedora":
            self.program("dpkg-query", "case $4 in make | libssl-dev) echo installed ;; old) echo config-files ;; esac")
            self.program("apt-get", APT_GET)

    def program(self, name, text):
        (self.root / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.root / "bin" / name).chmod(0o755)

    def deps(self, *kinds):
        return subprocess.run([self.root / "deps.sh", *kinds], capture_output=True, text=True, env={
            "PATH": str(self.root / "bin"), "SYSTEM_ROOT": str(self.root)})

    def installed(self):
        return (self.root / "installed").read_text().partition("recommends")[2].split()


def test_nothing_is_needed_if_all_is_there(tmp_path):
    out = System(tmp_path, "bookworm", user="1000").deps("build")
    assert (out.returncode, out.stdout, out.stderr) == (0, "", "")


@pytest.mark.parametrize("release, more", [("bookworm", ["old"]), ("trixie", [])])
def test_what_is_missing_is_installed_without_its_services(tmp_path, release, more):
    system = System(tmp_path, release)
    out = system.deps("build", "lacking", "more")
    assert out.returncode == 0
    assert system.installed() == ["libnone-dev", "none", *more, "broker"]
    assert (tmp_path / "policy").read_text() == "101\n"
    assert not os.listdir(tmp_path / "usr/sbin")
    assert os.listdir(system.wants) == ["ssh.service"]
    assert os.listdir(tmp_path / "etc/rc2.d") == ["K01broker"]


def test_an_ordinary_user_installs_by_sudo(tmp_path):
    system = System(tmp_path, "trixie", user="1000")
    system.program("sudo", 'echo "$1" >> "$SYSTEM_ROOT/by-sudo"; [ "$1" = true ] || exec "$@"')
    assert system.deps("lacking").returncode == 0
    assert system.installed() == ["libnone-dev", "none"]
    assert "env" in (tmp_path / "by-sudo").read_text().split()


def test_what_cannot_be_installed_is_named(tmp_path):
    out = System(tmp_path, "trixie", user="1000").deps("build", "lacking")
    assert out.returncode == 1 and "needs root or sudo" in out.stderr
    assert out.stderr.endswith("apt-get install libnone-dev none\n")


def test_another_system_is_told_what_it_needs_and_goes_on(tmp_path):
    out = System(tmp_path, "fedora").deps("build")
    assert out.returncode == 0 and out.stderr.split(": ")[-1].split() == ["make", "libssl-dev"]


def test_a_failed_installation_fails_and_leaves_no_policy(tmp_path):
    system = System(tmp_path, "trixie")
    system.program("apt-get", '[ "$1" = update ]')
    assert system.deps("lacking").returncode == 1
    assert not os.listdir(tmp_path / "usr/sbin")


def test_a_list_installs_nothing(tmp_path):
    assert System(tmp_path, "trixie").deps("--list", "build", "more").stdout.split() == ["make", "libssl-dev", "none", "broker"]
    assert not (tmp_path / "installed").exists()
