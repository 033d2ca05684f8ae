"""Goal: sync passes over a file only on evidence of identity, and reads an unchanged tree only once."""
import re
import time

import pytest

from rig.remotes import disguises
from rig.s3.site import Site
from rig.util import MIB, blob, eventually

IN_PARTS = "--part-size", "5MiB", "--multipart-min", "5MiB"


@pytest.fixture
def t(server, bucket, tmp, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", f"{tmp}/state")
    return Site(server, bucket, tmp)


class Opaque(disguises.Plain):
    """It has no checksums, and its objects at to/ are newer than anything. It notes the requests for objects."""

    def __init__(self, t):
        self.asked = []
        super().__init__(t.server.port)

    def edit(self, request, headers, body):
        if request.key:
            self.asked.append((request.command, request.key))
        for name in [name for name in headers if "checksum" in name]:
            del headers[name]
        if request.command == "HEAD":
            headers["x-amz-server-side-encryption"] = "aws:kms"
        return re.sub(rb"(<Key>to(?:/|%2F).*?<LastModified>)\d{4}", rb"\g<1>2200", body) if not request.key else body

    def sync(self, t, source, *options):
        self.asked.clear()
        return t.run("sync", source, f"{t.url}/to", "--to-endpoint", self.url, *IN_PARTS, *options)


def settle(folder):
    """A file is recorded only once the clock of its disk has moved on."""
    newest = max(path.stat().st_ctime for path in folder.rglob("*"))
    eventually(lambda: time.time() > newest + (0.1 if newest % 1 else 2.1))


def test_an_older_file_of_the_same_size_is_sent(t):
    t.write("first/version", text="1.4.0")
    t.write("second/version", text="1.4.1")
    settle(t.dir)
    with Opaque(t) as store:
        for folder in "first", "second", "first":
            assert store.sync(t, t.dir / folder) == ["copy to/version"]
        t.put("to/version", text="other")
        assert store.sync(t, t.dir / "first") == ["copy to/version"]


def test_an_unchanged_tree_is_compared_at_most_once(t):
    t.write("small")
    (t.dir / "large").write_bytes(blob(6 * MIB))
    settle(t.dir)
    with Opaque(t) as store:
        assert store.sync(t, t.dir) == ["copy to/large", "copy to/small"]
        (record,) = (t.tmp / "state/godwit/sync").iterdir()
        assert len(record.read_bytes()) == 2 * 24
        for options in ["--exclude", "large"], ["--size-only"], []:
            assert store.sync(t, t.dir, *options) == store.asked == []
        record.write_bytes(record.read_bytes()[::-1] + b"x")
        assert store.sync(t, t.dir) == [] and ("GET", "to/large") in store.asked
        assert store.sync(t, t.dir) == store.asked == []


def test_objects_that_differ_only_in_the_middle_are_not_equal(t):
    data = blob(6 * MIB)
    t.raw.put(t.bucket, "one/large", data)
    t.raw.put(t.bucket, "two/large", data[:3 * MIB] + bytes(9) + data[3 * MIB + 9:])
    with Opaque(t) as store:
        assert store.sync(t, f"{t.url}/one") == store.sync(t, f"{t.url}/two") == ["copy to/large"]
        assert store.sync(t, f"{t.url}/two") == store.asked == []
