"""Goal: a class on labelled drives has them to itself. Other objects leave them, and
neither a substitute nor a repair puts a shard on the wrong side. Too few drives are
refused with the reason.

Method: one server with seven drives. The drives' own counts of shards, and the bytes in
their files, say where the objects are.
"""
import json
import pathlib
import shutil

from rig.server import run_godwit
from rig.util import blob, eventually

FLAGS = ("--drives", "7", "--ec", "2+1", "--segment-bytes", "9MiB",
         "--lifecycle-interval", "100ms",
         "--gc-interval", "100ms", "--gc-delay", "0s", "--orphan-age", "3s")
SIZE = 200_000


def wait(check):
    return eventually(check, timeout=120, every=0.2)


def status(server):
    return json.loads(server.raw().request("GET", path="/-/status").body)


def holds(server, drives):
    """Returns how many shards these drives have, or None while slots must move."""
    told = status(server)
    if told["moves_left"] == 0:
        return sum(d["shards"] for d in told["drives"] if d["id"] in drives)
    return None


def drives_with(server, data):
    """Returns the drives whose files contain the first bytes of @data."""
    def has(path):
        try:
            return path.is_file() and data[:64] in path.read_bytes()
        except FileNotFoundError:
            return False

    return {i for i in range(7)
            if any(map(has, pathlib.Path(server.drive(i)).rglob("*")))}


def refusal(server, *command):
    result = server.cli(*command, check=False, text=True)
    assert result.returncode != 0
    return result.stderr


def test_a_class_has_its_drives_to_itself(make_server):
    server = make_server(*FLAGS)
    data = {f"old{i}": blob(SIZE, i) for i in range(8)}

    def put(key, headers=None):
        data.setdefault(key, blob(SIZE, key))
        assert server.raw().put("photos", key, data[key], headers or {}).status == 200

    def all_there():
        for key, body in data.items():
            assert server.raw().get("photos", key).body == body

    server.raw().request("PUT", "photos")
    for key in data:
        put(key)
    server.cli("drive", "label", "ssd", "0", "1", "2", "3")
    server.cli("drive", "label", "hdd", "4", "5", "6")
    assert status(server)["moves_left"] == 0

    # The reservation outlasts a crash before any slot has moved.
    server.cli("job", "pause", "strays")
    server.cli("class", "add", "COLD", "--ec", "1+1", "--drives", "hdd")
    shown = server.cli("status", check=False, text=True).stdout
    assert "ssd: drives 0 1 2 3\n" in shown
    assert "hdd: drives 4 5 6, reserved by a storage class\n" in shown
    assert "1+1 on hdd" in server.cli("class", "ls", text=True).stdout
    server.restart(kill=True)
    wait(lambda: holds(server, {4, 5, 6}) == 0 and holds(server, {0, 1, 2, 3}) == 24)

    server.restart()
    since = server.log(1000).rpartition("were moved to other drives")[2]
    assert f'will be rebuilt" path={server.drive(6)}' not in since

    for i in range(6):
        put(f"cold{i}", {"x-amz-storage-class": "COLD"})
    wait(lambda: holds(server, {4, 5, 6}) == 12 and holds(server, {0, 1, 2, 3}) == 24)

    # Two drives change sides, and their shards do not go with them.
    server.cli("drive", "label", "hdd", "0")
    server.cli("drive", "unlabel", "6")
    wait(lambda: holds(server, {0, 4, 5}) == 12 and holds(server, {1, 2, 3, 6}) == 24)
    assert server.stop() == 0
    server.verify()
    assert "made with 7 drives" in run_godwit(
        *server.command("--drives", "6")[1:]).stderr

    # A replaced disk keeps its label, and is filled again.
    shutil.rmtree(server.drive(4))
    pathlib.Path(server.drive(4)).mkdir()
    server.start()
    wait(lambda: holds(server, {0, 4, 5}) == 12)
    all_there()

    server.cli("class", "empty", "COLD")
    wait(lambda: holds(server, {0, 4, 5}) == 0 and holds(server, {1, 2, 3, 6}) == 42)
    wait(lambda: server.cli("class", "rm", "COLD", check=False).returncode == 0)
    assert status(server)["labels"] == [
        {"name": "hdd", "reserved": False, "drives": [0, 4, 5]},
        {"name": "ssd", "reserved": False, "drives": [1, 2, 3]}]
    wait(lambda: holds(server, {0, 4, 5}))
    all_there()


def test_a_reserved_drive_is_no_substitute(make_server):
    server = make_server(*FLAGS, "--ec", "1+2")
    server.raw().request("PUT", "photos")
    server.cli("drive", "label", "hdd", "3", "4", "5", "6")
    server.cli("class", "add", "COLD", "--drives", "hdd")
    wait(lambda: status(server)["moves_left"] == 0)
    assert server.stop() == 0
    for i in 0, 1:
        shutil.rmtree(server.drive(i))
        pathlib.Path(server.drive(i)).write_text("not a folder")
    server.start()

    # The write quorum of two needs a substitute, and only drive 2 may be one.
    assert server.raw().put("photos", "k", blob(SIZE)).status in (200, 503)
    assert drives_with(server, blob(SIZE)) <= {2}


def test_what_is_refused(make_server):
    server = make_server(*FLAGS)
    for command, reason in (
            ("drive label HDD 1", "label: must have 1 to 32 lower-case letters"),
            ("drive label 1 2", "begin with a letter"),
            ("drive label hdd", "expected a label, and the ids of drives"),
            ("drive label hdd 1 7", "there is no drive 7"),
            ("drive label hdd 1 two", 'drive: "two" is not the id of a drive'),
            ("class add COLD --drives hdd", "no drive has the label hdd")):
        assert reason in refusal(server, *command.split())
    assert status(server)["labels"] == []

    server.cli("drive", "label", "hdd", "2", "3", "4", "5", "6")
    assert "8+3 needs 11 drives with the label hdd, but only 5 would be" in refusal(
        server, "class", "add", "COLD", "--ec", "8+3", "--drives", "hdd")
    assert "objects use the erasure code 2+1, which needs 3 drives, but only" in refusal(
        server, "class", "add", "COLD", "--drives", "hdd")
    assert "COLD" not in server.cli("class", "ls", text=True).stdout

    server.cli("drive", "unlabel", "2")
    for _ in range(2):
        server.cli("class", "add", "COLD", "--ec", "2+2", "--drives", "hdd")
    assert "needs 4 drives with the label hdd" in refusal(server, "drive", "unlabel", "3")
    assert "needs 3 drives, but only" in refusal(server, "drive", "label", "hdd", "0")
    assert "exists with a different location" in refusal(
        server, "class", "add", "COLD", "--ec", "2+2")
    assert "needs 4 drives" in refusal(server, "class", "add", "WIDE", "--ec", "3+1")
    assert status(server)["labels"] == [
        {"name": "hdd", "reserved": True, "drives": [3, 4, 5, 6]}]
