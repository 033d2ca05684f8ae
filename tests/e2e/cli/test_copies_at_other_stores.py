"""Goal: at MinIO, Garage, SeaweedFS and rclone, cp, mv and sync lose nothing, and refuse no ordinary use.

Method: the real stores, from the PATH or as `make model` has installed them. Each test gets a bucket in both stores.
"""
import contextlib
import itertools
import os
import resource
import shutil
from pathlib import Path

import pytest

from model import peers
from model.costs import Meter
from model.machines import Shell
from rig.s3.site import Site
from rig.util import MIB, blob, same_clock

PROGRAMS = {"minio": "minio", "garage": "garage", "seaweedfs": "weed", "rclone": "rclone"}
IN_PARTS = "--multipart-min", "5MiB", "--part-size", "5MiB"
COMPOSED, DECOMPOSED = "caf\u00e9", "cafe\u0301"


@pytest.fixture(scope="module", params=PROGRAMS)
def peer(request, tmp_path_factory):
    if not peers.find(PROGRAMS[request.param]) or same_clock():
        pytest.skip(f"needs {PROGRAMS[request.param]}, at the real date")
    with contextlib.chdir(tmp_path_factory.mktemp(request.param)), Shell() as shell:
        started = peers.start(shell, request.param)
        started.is_rclone = request.param == "rclone"
        yield started


class Both(Site):
    """The profile "far" leads to the other store's bucket `far`."""

    numbers = itertools.count()

    def __init__(self, server, bucket, tmp, peer):
        super().__init__(server, bucket, tmp)
        self.peer, self.name = peer, f"far{next(self.numbers)}"
        self.far, self.credentials = f"s3://{self.name}", self.tmp / "credentials"
        peer.make_bucket(self.name)
        self.credentials.write_text(
            "[far]\naws_access_key_id = %s\naws_secret_access_key = %s\n" % peer.keys + f"endpoint_url = {peer.url}\n")

    def order(self, *words, **more):
        sides = [side for side, word in zip(("from", "to"), words[-2:]) if str(word).startswith(self.far)]
        profiles = ["--profile=far", f"--endpoint={self.peer.url}"] if len(sides) == 2 else [
            f"--{side}-profile=far" for side in sides]
        keys = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), self.peer.keys)) if len(sides) == 2 else {}
        return self.server.cli(*map(str, words), *profiles, check=False, text=True, **more, env=keys | {
            "AWS_SHARED_CREDENTIALS_FILE": str(self.credentials), "XDG_STATE_HOME": str(self.tmp / "state")})

    def must(self, *words):
        done = self.order(*words)
        assert done.returncode == 0 and "warning" not in done.stderr, done.stderr
        return done.stdout

    def move_within(self, *words):
        """At rclone, the sources stay."""
        done = self.order("mv", *words)
        assert (done.returncode, "nothing proves" in done.stderr) == (self.peer.is_rclone,) * 2, done.stderr
        assert "warning" not in done.stderr

    def there(self, key):
        reply = self.peer.get(f"{self.name}/{key}")
        return reply.body if reply.status == 200 else None


@pytest.fixture
def t(server, bucket, tmp, peer):
    return Both(server, bucket, tmp, peer)


def test_an_ordinary_tree_is_moved_in_every_direction(t):
    names = ["a", "a b+c", "d/e/f.jpg", "d-1/x.txt", "d.txt", f"{COMPOSED}/{COMPOSED}", "large"]
    t.write(*names)
    (t.dir / "large").write_bytes(large := blob(6 * MIB))
    for _ in "new", "replacing":
        t.must("cp", "-r", t.dir, f"{t.far}/one")
    t.must("mv", "-r", *IN_PARTS, "--metadata", "camera=x 100", "--cache-control", "max-age=1, public",
           t.dir, f"{t.far}/one")
    assert t.files() == []
    t.move_within("-r", f"{t.far}/one", f"{t.far}/two")
    t.move_within(f"{t.far}/two/d.txt", f"{t.far}/two/renamed.txt")
    t.must("mv", "-r", *IN_PARTS, f"{t.far}/two", t.url)
    t.must("mv", "-r", *IN_PARTS, t.url, f"{t.far}/three")
    assert t.keys() == []
    t.must("mv", "-r", f"{t.far}/three", t.dir)
    assert t.files() == sorted({*names, "renamed.txt"} - (set() if t.peer.is_rclone else {"d.txt"}))
    assert (t.dir / "large").read_bytes() == large


@pytest.mark.parametrize("header,value", [
    ("x-amz-website-redirect-location", "/new"), ("x-amz-meta-snake_case", "a b"), ("content-language", "de"),
    ("content-disposition", 'attachment; filename="a"'), ("content-type", "text/x-own; charset=utf-8"),
    ("expires", "Thu, 01 Jan 2099 00:00:00 GMT"), ("content-encoding", "br"), ("cache-control", "no-store")])
def test_a_source_stays_exactly_if_its_metadata_is_dropped(t, header, value):
    assert t.raw.request("PUT", t.bucket, "k", headers={header: value}, body=b"x").status == 200
    done = t.order("mv", f"{t.url}/k", f"{t.far}/")
    is_kept = t.peer.request("HEAD", f"{t.name}/k").headers.get(header, "").split() == value.split()
    assert (done.returncode, t.keys()) == ((0, []) if is_kept else (1, ["k"])), done.stderr
    assert is_kept or f"lacks its {header}" in done.stderr


@pytest.mark.parametrize("parallel", ["1", "4"])
@pytest.mark.parametrize("keys", [
    (COMPOSED, DECOMPOSED), (f"{COMPOSED}/k", f"{DECOMPOSED}/k"), ("a", "a/b"), ("a/b", "a//b"), ("k", "K")])
def test_keys_that_may_collide_lose_no_bytes_in_any_run(t, keys, parallel):
    for number, key in enumerate(keys):
        t.put(key, text=f"body {number}")
    for _ in range(2):
        t.order("mv", "-r", "--parallel", parallel, t.url, f"{t.far}/to")
        for number, key in enumerate(keys):
            assert f"body {number}".encode() in (t.read(key), t.there(f"to/{key}"))


@pytest.mark.parametrize("objects", [{"a": b"file", "a/": b""}, {"a/": b"bytes", "a": b"file"}])
def test_a_key_that_ends_in_a_slash_and_its_namesake_lose_no_bytes(t, objects):
    for key, body in objects.items():
        t.raw.put(t.bucket, key, body)
        t.order("mv", "-r", t.url, f"{t.far}/to")
    for key, body in objects.items():
        assert body in (t.read(key), t.there(f"to/{key}"))


@pytest.mark.parametrize("key,spelling", [("k", "/k"), (COMPOSED, DECOMPOSED), (f"{COMPOSED}/k", f"{DECOMPOSED}/k")])
@pytest.mark.parametrize("command", ["cp", "mv"])
def test_a_copy_between_two_spellings_keeps_the_object(t, command, key, spelling):
    """rclone destroys an object that it copies onto itself, unless the object is small."""
    only_copy = "only copy" * (MIB // 3)
    for source, target in (spelling, key), (key, spelling):
        t.peer.send("PUT", f"{t.name}/{key}", body=only_copy)
        t.order(command, f"{t.far}/{source}", f"{t.far}/{target}")
        assert only_copy.encode() in (t.there(key), t.there(spelling))


def test_a_move_between_two_spellings_with_different_times_keeps_the_object(t):
    """rclone dates the spelling of the upload by the upload, and the other one by its file."""
    t.peer.send("PUT", f"{t.name}/{COMPOSED}/first", body="makes the folder")
    t.peer.send("PUT", f"{t.name}/{DECOMPOSED}/k", headers={"x-amz-meta-mtime": "1600000000"}, body="only copy")
    t.order("mv", "-r", f"{t.far}/{DECOMPOSED}", f"{t.far}/{COMPOSED}")
    assert b"only copy" in (t.there(f"{COMPOSED}/k"), t.there(f"{DECOMPOSED}/k"))


@pytest.mark.parametrize("peer", ["rclone"], indirect=True)
@pytest.mark.parametrize("command", ["cp", "sync", "mv"])
def test_a_link_to_a_folder_costs_no_object(t, command):
    only_copy = "only copy" * (MIB // 3)
    os.mkdir(f"served/{t.name}/real")
    os.symlink("real", f"served/{t.name}/link")
    t.peer.send("PUT", f"{t.name}/first", body="makes rclone read the folder")
    assert t.there("link/k") is None  # rclone remembers that
    t.peer.send("PUT", f"{t.name}/real/k", body=only_copy)
    done = t.order(command, *["-r"] * (command != "sync"), f"{t.far}/real", f"{t.far}/link")
    assert (done.returncode, "nothing proves" in done.stderr) == (command == "mv",) * 2, done.stderr
    assert Path(f"served/{t.name}/real/k").read_text() == only_copy


@pytest.mark.parametrize("peer", ["rclone"], indirect=True)
@pytest.mark.parametrize("command, is_download", [("mv", True), ("mv", False), ("cp", False)])
def test_a_copy_between_a_file_and_the_server_of_that_file_keeps_it(t, command, is_download):
    only_copy, file = blob(20 * MIB), Path(f"served/{t.name}/k").absolute()
    t.write("k")
    (t.dir / "k").write_bytes(only_copy)
    t.must("cp", t.dir / "k", f"{t.far}/k")
    done = t.order(command, *((f"{t.far}/k", file) if is_download else (file, f"{t.far}/k")))
    assert file.exists() and file.read_bytes() == only_copy
    assert done.returncode == 1 and ("nothing proves" if is_download else "changed") in done.stderr


@pytest.mark.parametrize("peer", ["rclone"], indirect=True)
def test_a_look_for_tags_does_not_fetch_the_copy(t):
    t.raw.request("PUT", t.bucket, "k", headers={"x-amz-tagging": "a=b"}, body=blob(MIB))
    with contextlib.closing(Meter(t.peer.port)) as meter:
        t.credentials.write_text(t.credentials.read_text().replace(f":{t.peer.port}", f":{meter.port}"))
        assert "lacks its tags" in t.order("mv", f"{t.url}/k", f"{t.far}/").stderr
        assert MIB < meter.carried.total() < 1.05 * MIB


@pytest.mark.parametrize("command", ["cp", "mv"])
def test_no_clobber_replaces_nothing(t, command):
    t.write("old", "new")
    t.put("old")
    for key in "old", "other":
        t.peer.send("PUT", f"{t.name}/{key}", body=f"their {key}")
    for source in t.dir / "old", f"{t.url}/old", f"{t.far}/other":
        assert "already exists" in t.order(command, "--no-clobber", source, f"{t.far}/old").stderr
    t.must(command, "--no-clobber", "-r", t.dir, t.far)
    assert (t.there("old"), t.there("new")) == (b"their old", b"new")


def test_a_folder_s_marker_replaces_nothing(t):
    t.raw.put(t.bucket, "f/", b"")
    t.peer.send("PUT", f"{t.name}/old", body="theirs")
    assert "is a folder" in t.order("cp", f"{t.url}/f/", f"{t.far}/old").stderr
    assert t.order("cp", f"{t.url}/f/", f"{t.far}/new").returncode == 0
    assert (t.there("old"), t.there("new")) == (b"theirs", b"")


def test_sync_follows_a_folder_that_becomes_a_file_or_says_that_it_cannot(t):
    t.write("notes/private", "same", "old")
    t.must("sync", "--delete", t.dir, t.far)
    (t.dir / "old").unlink()
    assert t.must("sync", "--delete", t.dir, t.far) == f"delete {t.far}/old\n"
    shutil.rmtree(t.dir / "notes")
    t.write("notes")
    done = t.order("sync", "--delete", t.dir, t.far)
    if done.returncode == 0:
        assert (t.there("notes"), t.there("notes/private")) == (b"notes", None)
    else:
        assert "nothing was deleted" in done.stderr and t.there("notes/private") == b"notes/private"


def test_a_damaged_part_file_does_not_become_the_file(t):
    (t.dir / "film").write_bytes(film := blob(12 * MIB))
    t.must("mv", *IN_PARTS, t.dir / "film", f"{t.far}/")
    move = "mv", f"{t.far}/film", t.dir
    assert t.order(*move, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (10 * MIB, 10 * MIB))).returncode
    with open(max(t.dir.iterdir(), key=os.path.getsize), "r+b") as part:
        part.seek(6 * MIB)
        part.write(bytes(100))
    if (done := t.order(*move)).returncode:
        assert "do not match" in done.stderr
        t.must(*move)
    assert t.files() == ["film"] and (t.dir / "film").read_bytes() == film
