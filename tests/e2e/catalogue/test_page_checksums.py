"""Goal: P5 holds for the catalogue of a single server. Damage is found, named and
never served, and a released catalogue gets checksums.

Method: bits are flipped in the database of a stopped or running server.
"""
import json
import os
import sqlite3
import subprocess
import tarfile

import pytest

from rig import ROOT
from rig.storage.damage import PAGE, alarms, databases, flip, flip_in, fold
from rig.s3.s3http import S3
from rig.server import Server
from rig.small_disk import SmallDisk
from rig.util import MIB, blob, eventually

ARCHIVE = os.path.join(ROOT, "tests/golden/release-0.1.0.tar.xz")
BODIES = {f"k{i}": blob(3000, i) for i in range(8)}


def status(s):
    return json.loads(s.cli("status", "--json", check=False).stdout)


def filled(s):
    """After the restart, the database file has everything."""
    assert s.raw().request("PUT", "bkt").status == 200
    for key, body in BODIES.items():
        assert s.raw().put("bkt", key, body).status == 200
    assert s.stop() == 0
    fold(s.data, *s.flags)
    return s.start()


def test_an_operator_gets_a_scrub_even_without_an_interval(make_server):
    s = filled(make_server("--scrub-interval", "0"))
    flip_in(s.data, BODIES["k3"])
    assert "catalogue-damaged" not in alarms(status(s))
    s.cli("job", "run", "scrubber", "--wait")
    assert "catalogue-damaged" in alarms(status(s))


def test_a_flipped_bit_is_found_and_never_served(make_server, tmp_path):
    s = filled(make_server("--scrub-interval", "200ms"))
    assert status(s)["catalogue"]["checksums"]
    s.cli("catalogue", "backup", "--output", str(tmp_path / "good"))
    path, page = flip_in(s.data, BODIES["k3"])
    place = f"{os.path.realpath(path)}: page {page} at offset {(page - 1) * PAGE}"
    said = eventually(lambda: alarms(status(s)), what="the scrubber's alarm")
    assert place in said["catalogue-damaged"]
    # A reader may have cached the page while it was intact. A write empties those caches.
    assert s.raw().put("bkt", "large", blob(50000)).status == 200
    for key, body in BODIES.items():
        reply = s.raw().get("bkt", key)
        assert reply.status == 500 if key == "k3" else reply.body == body
    assert s.raw().delete("bkt", "k3").status >= 500
    refused = s.cli("catalogue", "backup", "--output", str(tmp_path / "bad"),
                    check=False)
    assert refused.returncode != 0 and not (tmp_path / "bad").exists()
    assert s.stop() == 0
    found = s.verify(check=False)
    assert found.returncode == 1 and place in found.stdout.decode()

    s.flags = []  # the next pass is in 30 days, but a start has its own
    s.start()
    eventually(lambda: "catalogue-damaged" in alarms(status(s)))
    assert s.raw().get("bkt", "large").body == blob(50000)
    assert s.stop() == 0
    flip(path, 200)  # without its first page, nothing can be served
    with pytest.raises(AssertionError, match="page 1 .* catalogue restore"):
        s.start()
    s.cli("catalogue", "restore", "--data", s.data, "--from",
          str(tmp_path / "good"), "--force")
    s.start()
    assert s.raw().get("bkt", "k3").body == BODIES["k3"]
    assert "catalogue-damaged" not in alarms(status(s))


def test_a_user_whose_groups_cannot_be_read_is_not_unknown(make_server):
    s = filled(make_server())
    s.cli("user", "add", "ann", "--access-key", "ANNACCESS", "--secret-key",
          "ann-secret-key")
    assert s.stop() == 0
    path = databases(s.data)[0]
    db = sqlite3.connect(path)
    pages = db.execute("SELECT rootpage FROM sqlite_schema "
                       "WHERE tbl_name = 'group_member'").fetchall()
    db.close()
    for page, in pages:
        flip(path, page * PAGE - 100)
    s.start()
    ann = S3("127.0.0.1", s.port, "ANNACCESS", "ann-secret-key")
    assert ann.request("GET").status >= 500


def released_store(folder):
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(folder, [m for m in archive
                                    if os.path.normpath(m.name).startswith("one/")])
    return os.path.join(folder, "one")


def test_a_released_catalogue_gets_checksums_once_there_is_room(tmp_path):
    try:
        disk = SmallDisk(str(tmp_path), 256)
    except (OSError, subprocess.CalledProcessError):
        pytest.skip("no file system can be mounted here")
    s = None
    try:
        data = released_store(tmp_path)
        subprocess.run(["mv", f"{data}/meta", disk.path], check=True)
        os.symlink(f"{disk.path}/meta", f"{data}/meta")
        s = Server(data, ("--reserve", "0", "--segment-bytes", "16MiB"),
                   start=False)
        with open(f"{disk.path}/filler", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, disk.free() - 50 * MIB)
        s.start()
        said = eventually(lambda: alarms(status(s)).get("catalogue-unchecked"))
        assert "of free space" in said
        before = status(s)["catalogue"]
        assert not before["checksums"]
        disk.clear()
        s.cli("catalogue", "shrink")
        eventually(lambda: "catalogue-unchecked" not in alarms(status(s)))
        after = status(s)["catalogue"]
        assert after["checksums"] and after["objects"] == before["objects"] > 0
        assert s.stop() == 0
        fold(data, *s.flags)
        flip(databases(data)[0], 3 * PAGE + 2000)
        assert b"page 4 at offset" in s.verify(check=False).stdout
    finally:
        if s:
            s.close()
        disk.close()
