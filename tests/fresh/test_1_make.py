"""Goal: each block of make commands in the manual works on a Debian that has only
what the README asks for. Method: an ordinary user runs each block on a new system, in a
folder. The systems share one clone of the last commit, so that it is compiled once.
The first test empties it; the others continue there, also when they run as separate parts.
"""
import glob
import os
import subprocess

import pytest

import debian


@pytest.fixture(scope="module")
def tree():
    return debian.kept_clone()


@pytest.fixture
def system(folder, tree):
    return debian.workstation(os.path.join(folder, "root"), tree)


def test_make_run_serves_the_first_object(docs, system):
    system.sh("sudo git clean -qffdx")
    with subprocess.Popen(system.user_argv(docs.take("README.md", "make run")), text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as make:
        try:
            printed = ""
            while "http://127.0.0.1:9000" not in printed:
                line = make.stdout.readline()
                assert line, printed[-6000:]
                printed += line
            commands, shown = docs.examples("README.md")[0]
            printed = system.sh(commands)
        finally:
            make.kill()
    assert printed.splitlines()[-1] == shown.splitlines()[-1]


def test_building_and_installing(docs, system):
    for command in "make deps-build", "make", "sudo make install", "make events":
        system.sh(docs.take("INSTALL.md", command))
    system.sh("cd; godwit --version; godwit-edge --version")
    for path in ("share/man/man1/godwit.1", "share/man/man1/godwit-edge.1",
                 "share/bash-completion/completions/godwit", "share/zsh/site-functions/_godwit",
                 "share/fish/vendor_completions.d/godwit.fish", "lib/godwit/godwit-send-kafka"):
        assert os.path.getsize(f"{system.root}/usr/local/{path}") > 0


def test_the_static_agent(docs, system):
    for command in "make deps-cross", "make edge-static ARCH", "make edge-static-test":
        printed = system.sh(docs.take("BUILDING.md", command))
    assert printed.endswith(" 0 failed\n")


@pytest.mark.parametrize("command, packages", [
    ("make package-edge", ["godwit-edge_armhf"]),
    ("make package-arm64", ["godwit_arm64"]),
    ("make package", ["godwit-edge_amd64", "godwit-edge_arm64", "godwit-edge_armhf",
                      "godwit-events_amd64", "godwit_amd64", "godwit_arm64"])])
def test_packages(docs, system, command, packages):
    system.sh("rm -f build/*.deb")
    system.sh(docs.take("BUILDING.md", command))
    built = [os.path.basename(path)[:-4].split("_")
             for path in glob.glob(f"{system.tree}/build/*.deb")]
    assert sorted(f"{name}_{arch}" for name, _, arch in built) == packages


def test_make_test_installs_what_it_needs(docs, system):
    assert system.sh(docs.take("README.md", "make test")).endswith(" 0 failed\n")


def test_make_test_on_debian_13(folder):
    system = debian.workstation(f"{folder}/root", debian.kept_clone("13"), "13")
    assert system.sh("make test").endswith(" 0 failed\n")
