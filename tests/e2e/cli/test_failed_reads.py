"""Goal: no command takes a failed read of a file or folder for its end.

Method: failing_file.c makes reads fail. It cannot reach the reads of stdio, so those commands get a folder as their file.
"""
import os
import re
import subprocess

import pytest

from rig import libraries
from rig.server import GODWIT, environment, run_godwit
from rig.util import MIB, preload


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    return libraries.build(os.path.join(os.path.dirname(__file__), "failing_file.c"), str(tmp_path_factory.mktemp("library")))


@pytest.mark.parametrize("line", [
    "cp file.bad URL/new", "mv file.bad URL/kept", "cp large.bad URL/new --multipart-min 5MiB", "sync --delete tree URL",
    "cp -r folder.bad URL", "cp -r --subject a=b URL folder.bad", "seal -r RECIPIENT file.bad --output new",
    "seal -r RECIPIENT key --output key.bad", "open --identity key file.bad --output new", "cat --identity key.bad URL/kept",
    "apply file.bad", "user add ann --policy file.bad", "server --config file.bad"])
def test_a_command_fails_and_changes_nothing(server, s3, bucket, tmp_path, library, line):
    def files():
        return {path: path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()}

    identity = run_godwit("identity", "add").stdout
    (tmp_path / "folder.bad").mkdir()
    (tmp_path / "tree/folder.bad").mkdir(parents=True)
    for name, text in {"key": identity, "key.bad": identity, "file.bad": "{}  more", "large.bad": "x" * 6 * MIB * ("large" in line),
                       "folder.bad/a": "a", "tree/kept": "kept"}.items():
        (tmp_path / name).write_text(text)
    s3.put_object(Bucket=bucket, Key="kept", Body=b"kept")
    s3.put_object(Bucket=bucket, Key="folder.bad/a", Body=b"kept")
    before = files()
    words = line.replace("URL", f"s3://{bucket}").replace("RECIPIENT", re.search(r"age1\w+", identity)[0]).split()
    done = server.cli(*words, cwd=tmp_path, check=False, text=True, env={"LD_PRELOAD": preload(library)})
    assert done.returncode != 0 and "Input/output error" in done.stderr, done.stderr
    assert files() == before
    assert [(o["Key"], o["Size"]) for o in s3.list_objects_v2(Bucket=bucket)["Contents"]] == [("folder.bad/a", 4), ("kept", 4)]


@pytest.mark.parametrize("line", ["audit verify -", "remote add far --url https://127.0.0.1:1 --access-key KEY"])
def test_standard_input_that_fails_is_not_empty(server, tmp_path, line):
    folder = os.open(tmp_path, os.O_RDONLY)
    done = subprocess.run([GODWIT, *line.split(), "--data", server.data], stdin=folder, capture_output=True, text=True,
                          env=environment(), timeout=60)
    os.close(folder)
    assert done.returncode != 0 and "Is a directory" in done.stderr, done.stderr
