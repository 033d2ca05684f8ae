"""Goal: a compiler that is too old gets one clear line, before anything is installed or compiled.
Method: make, with the real compiler behind a script that changes the version which it claims."""
import os
import shutil
import subprocess

import pytest

from rig import ROOT


def make(folder, major, *arguments):
    (folder / "gcc").write_text(f"""#!/bin/sh
[ "$1" != -dumpfullversion ] || exec echo {major}.2.0
PATH="{os.environ['PATH']}" exec {shutil.which('gcc')} -U__GNUC__ -D__GNUC__={major} "$@"
""")
    (folder / "gcc").chmod(0o755)
    return subprocess.run(["make", "--dry-run", f"B={folder}/build", *arguments], cwd=ROOT, capture_output=True,
                          text=True, env={"PATH": f"{folder}:{os.environ['PATH']}"})


@pytest.mark.parametrize("target", ["{}/build/base/buf.o", "run", "test", "deps"])
def test_the_default_must_be_gcc_16(tmp_path, target):
    done = make(tmp_path, 15, target.format(tmp_path))
    [line] = done.stderr.splitlines()
    assert done.returncode == 2 and "Godwit needs GCC 16 or later, but gcc is version 15.2.0" in line


def test_a_named_compiler_needs_only_c23(tmp_path):
    assert make(tmp_path, 14, "CC=gcc", "deps-build").returncode == 0
    assert "needs a compiler of C23" in make(tmp_path, 12, "CC=gcc", "deps-build").stderr
    assert "but no-such-cc does not run" in make(tmp_path, 16, "CC=no-such-cc", "deps-build").stderr


def test_help_needs_no_compiler(tmp_path):
    assert make(tmp_path, 12, "help").returncode == 0
