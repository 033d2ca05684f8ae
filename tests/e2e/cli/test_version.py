"""Goal: the programs name their version and commit, however the source was obtained,
and a new commit costs almost no compiling.

Method: the real Makefile and packaging/commit.sh in a repository whose two main files
are all its source."""
import json
import os
import re
import shutil

import pytest
import yaml

from rig import ROOT
from rig.server import GODWIT, environment, run_godwit
from rig.util import need, run

VERSION = re.search(r"^VERSION := (.*)", (ROOT / "Makefile").read_text(), re.M)[1]
MAINS = ["cli/main", "edge-agent/main"]


def test_the_version_is_the_same_everywhere(server):
    """Scripts take the second word, and agents compare it as numbers."""
    assert re.fullmatch(r"\d+\.\d+\.\d+", VERSION)
    for name in ("godwit", "godwit-edge"):
        printed = run(os.path.join(os.path.dirname(GODWIT), name), "--version").stdout
        assert re.fullmatch(rf"{name} {VERSION} \(commit \S+\)\n", printed)
    status = json.loads(run_godwit("status", "--json", "--data", server.data).stdout)
    assert status["version"] == VERSION
    assert yaml.safe_load((ROOT / "docs/openapi.yaml").read_text())["info"]["version"] == VERSION


def tool(folder, *command, **variables):
    """Neither the user's settings nor those of a calling make or git apply."""
    env = {name: value for name, value in environment().items()
           if not name.startswith(("MAKE", "MFLAGS", "GIT_"))}
    return run(*command, cwd=folder, env={**env, "GIT_CONFIG_GLOBAL": os.devnull, **variables}).stdout


def commit(folder):
    tool(folder, "git", "add", ".")
    tool(folder, "git", "-c", "user.name=a", "-c", "user.email=a@example.org", "commit",
         "--allow-empty", "-m", "One more")
    return tool(folder, "git", "rev-parse", "HEAD")[:10]


@pytest.fixture
def source(tmp_path):
    folder = tmp_path / "source"
    for name in ("Makefile", ".gitattributes", ".gitignore", "packaging/commit.sh",
                 "packaging/compiler.sh", "packaging/hardening.sh"):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, folder / name)
    for name in [*MAINS, "base/other"]:
        (folder / name).parent.mkdir()
        text = "GODWIT_COMMIT" if name in MAINS else '""'
        (folder / f"{name}.c").write_text(f'const char text[] = "<" {text} ">";\n')
    tool(folder, need("git"), "init")
    return folder


def build(folder, **variables):
    """Returns the commit that was compiled in, and the files that were compiled."""
    output = tool(folder, "make", "B=build", "SAN=",
                  *(f"build/{name}.o" for name in [*MAINS, "base/other"]), **variables)
    named, = {re.search(rb"<([\w-]{4,})>\0", (folder / f"build/{name}.o").read_bytes())[1].decode()
              for name in MAINS}
    return named, re.findall(r"CC +(\S+)\.c", output)


def test_a_new_commit_compiles_only_the_main_files(source):
    first = commit(source)
    assert build(source) == (first, [*MAINS, "base/other"])
    assert build(source) == (first, [])
    with open(source / ".gitignore", "a") as file:
        file.write("changed\n")
    assert build(source) == (first + "-modified", MAINS)
    second = commit(source)
    assert build(source) == (second, MAINS)


def test_what_the_release_check_writes_does_not_modify_a_commit(source):
    records = [source / "tests/release-check/1.0.json", source / "tests/fuzz/corpus/fuzz_a.tar.xz"]
    for path in records:
        path.parent.mkdir(parents=True)
        path.touch()
    first = commit(source)
    for path in records:
        path.write_text("renewed")
    assert tool(source, "git", "status", "--porcelain").count(" M ") == 2
    assert tool(source, "packaging/commit.sh") == first + "\n"


def test_a_shallow_clone_knows_its_commit(source, tmp_path):
    commit(source)
    last = commit(source)
    tool(tmp_path, "git", "clone", "--depth", "1", source.as_uri(), "shallow")
    assert build(tmp_path / "shallow")[0] == last


def test_an_archive_knows_its_commit(source, tmp_path):
    last = commit(source)
    tool(source, "git", "archive", "--prefix", "unpacked/", "-o", "../source.tar", "HEAD")
    tool(tmp_path, "tar", "xf", "source.tar")
    assert build(tmp_path / "unpacked")[0] == last


def test_a_plain_copy_does_not_take_the_commit_of_a_repository_around_it(source, tmp_path):
    commit(source)
    (source / ".git").rename(tmp_path / ".git")
    assert build(source)[0] == "unknown"
    assert build(source, GODWIT_COMMIT="given")[0] == "given"
