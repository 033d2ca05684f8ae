#!/usr/bin/env python3
"""Run the last release's own end-to-end tests against the present programs.

usage: run_released.py [--jobs N] [--list] PATH... [-- PYTEST-ARGUMENT...]

It checks out the release in a temporary folder, and runs those of its files in tests/e2e and
tests/cluster whose paths begin with a PATH. Only the tests in may-fail.txt may fail, and they must.
GODWIT names the server's binary (default: build/godwit).
"""
from __future__ import annotations

import argparse
import os
import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.insert(0, str(HERE.parent))

import may_fail  # noqa: E402
from rig import ROOT  # noqa: E402
from rig.cluster.upgrading import PRESENT_FORMAT  # noqa: E402
from rig.releases.release import RELEASES  # noqa: E402
from rig.server import GODWIT  # noqa: E402

LAST = RELEASES[-1]
# The release's tests were written for Debian's Python, its modules and its compiler.
RELEASE_PYTHON = "/usr/bin/python3"
RELEASE_TOOLS = {"PYTHON": RELEASE_PYTHON, "PATH": f"/usr/bin:{os.environ['PATH']}"}


def check_out(tree: pathlib.Path) -> None:
    """Makes a clone, because the release's upgrade tests build earlier commits."""
    subprocess.run(["git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, tree], check=True)
    subprocess.run(["git", "checkout", "--quiet", "--detach", LAST.commit], cwd=tree, check=True)
    tree.chmod(0o755)  # Some tests run programs as another user.


def fetch_readers(tree: pathlib.Path) -> None:
    """The release names its own versions of what its tests fetch from PyPI."""
    subprocess.run(["make", "--no-print-directory", "deps-readers"], cwd=tree, check=True,
                   env=os.environ | RELEASE_TOOLS | {"MAKEFLAGS": ""})


def set_present_format(tree: pathlib.Path) -> None:
    """The release's upgrade tests have the format of the program under test as a constant."""
    rig = tree / "tests/rig/cluster/upgrading.py"
    text, count = re.subn(r"(?m)^PRESENT_FORMAT = \d+", f"PRESENT_FORMAT = {PRESENT_FORMAT}", rig.read_text())
    assert count == 1, f"{rig} does not define PRESENT_FORMAT"
    rig.write_text(text)


def select(tree: pathlib.Path, beginnings: list[str]) -> list[str]:
    files = [str(path.relative_to(tree)) for folder in ("tests/e2e", "tests/cluster")
             for path in (tree / folder).rglob("test_*.py")]
    for beginning in beginnings:
        if not any(file.startswith(beginning) for file in files):
            sys.exit(f"{beginning}: no test of release {LAST.name} has a path that begins so")
    return sorted(file for file in files if file.startswith(tuple(beginnings)))


def main() -> int:
    words = sys.argv[1:]
    end = words.index("--") if "--" in words else len(words)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs")
    parser.add_argument("--list", action="store_true", help="print the files, and run nothing")
    parser.add_argument("paths", nargs="+")
    options = parser.parse_args(words[:end])
    if why := LAST.why_not():
        sys.exit(why)
    try:
        may_fail.read()
    except ValueError as error:
        sys.exit(str(error))
    with tempfile.TemporaryDirectory(prefix="godwit-released.") as folder:
        tree = pathlib.Path(folder)
        check_out(tree)
        if options.list:
            print(*select(tree, options.paths), sep="\n")
            return 0
        set_present_format(tree)
        fetch_readers(tree)
        jobs = ["--jobs", options.jobs] if options.jobs else []
        return subprocess.call(
            [RELEASE_PYTHON, "tests/run.py", *jobs, *select(tree, options.paths),
             "--", "-p", "may_fail", *words[end + 1:]],
            cwd=tree, env=dict(os.environ | RELEASE_TOOLS, GODWIT=os.path.abspath(GODWIT), PYTHONPATH=str(HERE)))


if __name__ == "__main__":
    sys.exit(main())
