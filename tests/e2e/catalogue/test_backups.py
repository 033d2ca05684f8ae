"""Goal: the catalogue of one server is backed up while it works and while it
stands still, and made again from that; what does not fit is refused by name.
Method: real servers; the file cut and changed byte by byte."""
import json
import os
import shutil
import subprocess
import time

from rig.storage.mirrored import NO_MIRROR
from rig.server import GODWIT, environment, run_godwit
from rig.util import blob


def catalogue(*arguments):
    return subprocess.run([GODWIT, "catalogue", *arguments],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=120,
                          env=environment())


def refused(result, *words):
    assert result.returncode != 0, result.stdout
    for word in words:
        assert word in result.stderr, result.stderr


def kept(s, tmp, name="kept"):
    """A backup of the running server over its folder."""
    path = os.path.join(tmp, name)
    result = catalogue("backup", "--data", s.data, "--output", path)
    assert result.returncode == 0, result.stderr
    assert path in result.stdout
    return path


def test_a_backup_of_a_running_server_is_restored(make_server, tmp):
    s = make_server()
    raw = s.raw()
    raw.request("PUT", "bkt")
    small, large = blob(100), blob(300_000)
    raw.put("bkt", "small", small)
    raw.put("bkt", "large", large)
    path = kept(s, tmp)
    assert os.stat(path).st_mode & 0o777 == 0o600
    raw.put("bkt", "late", b"later")
    raw.delete("bkt", "small")
    s.stop()
    result = catalogue("restore", "--data", s.data, "--from", path)
    refused(result, "has a catalogue", "--force")
    result = catalogue("restore", "--data", s.data, "--from", path, "--force")
    assert result.returncode == 0, result.stderr
    aside = [n for n in os.listdir(s.data) if n.startswith("meta.aside-")]
    assert len(aside) == 1 and aside[0] in result.stdout
    s.start()
    raw = s.raw()
    assert raw.get("bkt", "small").body == small
    assert raw.get("bkt", "large").body == large
    assert raw.get("bkt", "late").status == 404
    assert raw.put("bkt", "after", b"on").status == 200
    s.restart()
    assert s.raw().get("bkt", "after").body == b"on"
    # From elsewhere, by root credentials, and of a stopped server.
    other = os.path.join(tmp, "by-network")
    s.cli("catalogue", "backup", "--output", other)
    s.stop()
    third = os.path.join(tmp, "stopped")
    assert catalogue("backup", "--data", s.data, "--output",
                     third).returncode == 0
    assert os.path.getsize(third) == os.path.getsize(other)
    s.start()


def test_a_store_without_catalogue_and_mirror_does_not_start(make_server, tmp):
    """An empty one in its place would have all objects collected."""
    s = make_server(*NO_MIRROR)
    raw = s.raw()
    raw.request("PUT", "bkt")
    body = blob(300_000)
    raw.put("bkt", "large", body)
    s.stop()
    meta = os.path.join(s.data, "meta")
    for away in (os.path.join(tmp, "away"), meta + ".aside-1"):
        os.rename(meta, away)
        for _ in range(2):
            result = run_godwit("server", "--data", s.data, "--listen",
                                "127.0.0.1:0")
            refused(result, meta, "is missing", "catalogue restore")
        assert not os.path.exists(meta)
        os.rename(away, meta)
    s.start()
    assert s.raw().get("bkt", "large").body == body


def test_a_backup_makes_a_new_folder_over_the_old_drives(make_server, tmp):
    drives = [os.path.join(tmp, f"d{i}") for i in range(6)]
    flags = [x for d in drives for x in ("--drive", d)]
    env = {"GODWIT_ACCESS_KEY_ID": "TESTKEY",
           "GODWIT_SECRET_ACCESS_KEY": "test-secret"}
    s = make_server(*flags, env=env)
    s.raw().request("PUT", "bkt")
    large = blob(300_000)
    s.raw().put("bkt", "large", large)
    path = kept(s, tmp)
    s.stop()
    t = make_server(*flags, env=env, start=False)
    shutil.copy(os.path.join(s.data, "master.key"), t.data)
    result = catalogue("restore", "--data", t.data, "--from", path)
    assert result.returncode == 0, result.stderr
    t.start()
    assert t.raw().get("bkt", "large").body == large


def test_what_is_no_whole_backup_is_refused(make_server, tmp):
    s = make_server()
    s.raw().request("PUT", "bkt")
    path = kept(s, tmp)
    refused(catalogue("backup", "--data", s.data, "--output", path),
            path, "already exists")
    refused(catalogue("restore", "--data", s.data, "--from", path),
            "another godwit server uses")
    refused(catalogue("recover", "--data", s.data), "--yes")
    s.stop()
    with open(path, "rb") as file:
        whole = file.read()
    bad = os.path.join(tmp, "bad")
    for change, word in [(whole[:-1], "is truncated"), (whole[:100], "is truncated"),
                         (whole + b"x", "is truncated"),
                         (b"x" + whole[1:], "is not a catalogue backup"),
                         (whole[:5000] + b"\0\xff" + whole[5002:],
                          "SHA-256")]:
        with open(bad, "wb") as file:
            file.write(change)
        refused(catalogue("restore", "--data", s.data, "--from", bad,
                          "--force"), bad, word)
    other = make_server()
    refused(catalogue("restore", "--data", s.data, "--from",
                      kept(other, tmp, "other"), "--force"),
            "a different cluster")
    for what in ("recover", "rejoin"):
        refused(catalogue(what, "--data", s.data, "--yes"), "not in a cluster")
    refused(catalogue("backup", "--data", os.path.join(tmp, "none"),
                      "--output", bad), "No such file")
    s.start()
    assert s.raw().request("HEAD", "bkt").status == 200


def test_only_root_may_have_it(make_server):
    s = make_server()
    reply = s.raw().request("GET", path="/-/catalogue", sign=False)
    assert reply.status == 403
    assert s.raw().request("HEAD", path="/-/catalogue").status == 405


def test_the_help_says_what_each_does():
    text = run_godwit("catalogue", "--help").stdout
    for word in ("backup", "restore", "recover", "rejoin"):
        assert word in text


def catalogue_of(server):
    return json.loads(server.cli("status", "--json").stdout)["catalogue"]


def fill_and_delete(server, count):
    """What is left of COUNT objects of 4 KiB is a file that is nearly free."""
    server.cli("bench", "get", "--bucket", "gone", "--objects", str(count),
               "--size", "4KiB", "--duration", "10ms", timeout=600)
    server.cli("rm", "s3://gone", "--recursive", timeout=600)


def wait_until(true, server, seconds=60):
    end = time.monotonic() + seconds
    while not true(catalogue_of(server)):
        assert time.monotonic() < end, (catalogue_of(server), server.log())
        time.sleep(0.05)


def test_the_database_gives_back_what_deleted_rows_left(make_server):
    s = make_server()
    raw = s.raw()
    assert raw.request("PUT", "bkt").status == 200
    fill_and_delete(s, 8000)
    assert raw.put("bkt", "k", b"left").status == 200
    # If it shrank in the middle of the deletes, up to 16 MiB are free again, which
    # is too little for another time unless somebody asks. The WAL has grown again, too.
    wait_until(lambda c: "the database has shrunk" in s.log(1000) and not c["shrinking"]
               and c["database_free_bytes"] <= 16 << 20, s)
    assert b"is shrinking" in s.cli("catalogue", "shrink").stdout
    wait_until(lambda c: c["database_bytes"] < 10 << 20 and not c["shrinking"],
               s)
    assert raw.get("bkt", "k").body == b"left"
    assert s.metrics()["godwit_catalogue_shrinking"] == 0
    assert s.metrics()["godwit_catalogue_database_free_bytes"] < 8 << 20
    s.stop()
    s.verify()


def test_a_server_that_is_killed_while_its_database_shrinks(make_server):
    s = make_server()
    assert s.raw().request("PUT", "bkt").status == 200
    fill_and_delete(s, 4000)
    kept = {}
    for i in range(12):
        s.cli("catalogue", "shrink")
        end = time.monotonic() + 0.02 * i
        while time.monotonic() < end:
            key = f"k{len(kept)}"
            kept[key] = key.encode() * (1 + len(kept) % 200)
            assert s.raw().put("bkt", key, kept[key]).status == 200
        s.restart(kill=True)
    for key, body in kept.items():
        assert s.raw().get("bkt", key).body == body
    s.stop()
    s.verify()
