"""Goal: lint refuses an option that would hide a default from the users of a shared rig, and nothing else.
Method: tests/rig_options.py reads trees of one file."""
import subprocess

import pytest

import rig_options


def lint(root, source, path="tests/rig/remotes/pair.py"):
    (root / path).parent.mkdir(parents=True)
    (root / path).write_text(source)
    return list(rig_options.findings(root))


@pytest.mark.parametrize("source, option", [
    ('Server(flags=("--part-min", "1"))', "part-min"),
    ('class A:\n    def f(self, n):\n        spawn(f"server --data d --partitions={n}")', "partitions"),
    ('def start(flags=("--when-full", "oldest")):\n    pass  # drawn', "when-full"),
    ('with Cluster(3, ["--ec", "1+2"]):\n    run("class add WIDE --ec 5+1")', "ec"),
    ('assert run("server --bundle 0") == 0', "bundle"),
    ('server.options["part-min"] = 1', "part-min"),
    ('self.options = {"data": folder, "hedge": "1s"}', "hedge"),
    ('NO_MIRROR = "--catalogue-mirror", "off"', "catalogue-mirror"),
])
def test_an_option_outside_the_list_is_refused(tmp_path, source, option):
    finding, = lint(tmp_path, source)
    assert f"--{option};" in finding


@pytest.mark.parametrize("source", [
    'Server(flags=["--listen", address, "--gc-delay", "1s", "--segment-bytes", "4MiB"])',
    'flags = ["--partitions",\n         dice.choice("012")]  # drawn',
    'server.cli("class", "add", "WIDE", "--ec", "5+1")',
    '"""A test may pass --part-min."""\nsplit = "--partitions" in flags  # or --ec',
])
def test_listed_and_drawn_options_and_those_of_clients_pass(tmp_path, source):
    assert lint(tmp_path, source) == []


@pytest.mark.parametrize("path, shared", [
    ("tests/rig/server.py", True), ("tests/e2e/conftest.py", True), ("tests/model/subjects/links.py", True),
    ("tests/e2e/s3/test_multipart.py", False)])
def test_the_program_fails_for_shared_files_only(tmp_path, path, shared):
    lint(tmp_path, '\nFLAGS = ["--part-min", "1"]', path)
    done = subprocess.run([rig_options.__file__, tmp_path], capture_output=True, text=True)
    assert (done.returncode, done.stderr.startswith(f"{path}:2: ")) == (shared, shared)
