"""Fixtures of the tests of python/, which `make python-test` runs in a virtual environment."""
import contextlib
import itertools
import os
import subprocess
import sys

import fsspec
import pytest

from rig.edge.python_package import SOURCE, Recorder, settings
from rig.server import GODWIT, Server, run_godwit

sys.path.insert(0, str(SOURCE))
fsspec.register_implementation("godwit", "godwit_sealed.filesystem.SealedFileSystem")
numbers = itertools.count()


@pytest.fixture(scope="session", autouse=True)
def user_environment():
    """Replaces the user's AWS settings and proxies, and gives the former environment for pip."""
    before, clean = dict(os.environ), settings()
    os.environ.clear()
    os.environ.update(clean)
    return before


class Owner:
    """An identity, for which `godwit` seals."""

    def __init__(self, folder):
        self.key = str(folder / "owner.key")
        self.recipient = run_godwit("identity", "add", "--output", self.key).stdout.split()[-1]

    def seal(self, text, *flags):
        return subprocess.run([GODWIT, "seal", "-", "--output", "-", "-r", self.recipient, *flags],
                              input=text, stdout=subprocess.PIPE, check=True).stdout


@pytest.fixture(scope="session")
def owner(tmp_path_factory):
    return Owner(tmp_path_factory.mktemp("owner"))


@pytest.fixture(scope="session")
def stranger(tmp_path_factory):
    return Owner(tmp_path_factory.mktemp("stranger"))


@pytest.fixture(scope="session")
def store():
    with contextlib.closing(Server()) as made:
        yield made


@pytest.fixture(scope="session")
def line(store):
    with contextlib.closing(Recorder(store)) as made:
        yield made


@pytest.fixture(scope="session")
def options(store, line, owner):
    """Those of a file system that reaches the store through the line."""
    return {"identity": owner.key, "endpoint_url": line.endpoint,
            "key": store.credentials[0], "secret": store.credentials[1]}


@pytest.fixture(scope="session")
def fs(options):
    return fsspec.filesystem("godwit", **options)


@pytest.fixture
def bucket(store):
    name = f"bucket-{next(numbers)}"
    assert store.raw().request("PUT", name).status == 200
    return name


@pytest.fixture
def put(store, bucket, owner, tmp_path_factory):
    """Stores a sealed @text, or else @raw bytes. With @names, `godwit` seals the key."""
    def put(key, text=b"", *flags, raw=None, names=None):
        body = owner.seal(text, *flags) if raw is None else raw
        if names:
            (file := tmp_path_factory.mktemp("put") / "file").write_bytes(body)
            store.cli("cp", "--names", names, str(file), f"s3://{bucket}/{key}")
        else:
            assert store.raw().put(bucket, key, body).status == 200
        return f"{bucket}/{key}"
    return put
