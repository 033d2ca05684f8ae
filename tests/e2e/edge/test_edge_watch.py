"""Goal: files that come into watched folders become objects, whole, and none is
lost, whoever still writes to them and whatever becomes of the folders.

Method: a real agent, with writers as cameras and loggers have them."""
import os
import re
import shutil
import subprocess
import time

import pytest

from rig import util
from rig.edge.edge_agent import EDGE, Agent, wait_for
from rig.edge.edge_device import AGE
from rig.edge.edge_updates import Owner
from rig.util import MIB


@pytest.fixture
def make_agent(tmp_path):
    agents = []

    def make(*flags):
        agents.append(Agent(tmp_path, *flags))
        return agents[-1]

    yield make
    for a in agents:
        a.kill()


def test_watched_files_are_taken_and_deleted(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    (folder / "there").write_bytes(util.blob(300000))
    (folder / ".hidden").write_bytes(b"x")
    (folder / "half.part").write_bytes(b"x")
    (folder / "half.0123456789abcdef.godwit-part").write_bytes(b"x")
    (folder / "link").symlink_to("/etc/passwd")
    (folder / "sub").mkdir()
    a = make_agent("--watch", str(folder), "--bucket", "files", "--prefix",
                   "dev/", "--local-read")
    body = util.blob(1000)
    (folder / "x.tmp").write_bytes(body)
    began = time.monotonic()
    (folder / "x.tmp").rename(folder / "x")
    wait_for(lambda: not (folder / "x").exists())
    assert time.monotonic() - began < 1.5  # complete: no need to wait
    assert a.ask("GET", "/files/dev/x")[1] == body
    # A writer that goes on is waited for.
    with open(folder / "slow", "wb") as f:
        for _ in range(6):
            f.write(b"y" * 1000)
            f.flush()
            time.sleep(0.5)
            assert "dev/slow" not in a.keys("files")
    wait_for(lambda: not (folder / "slow").exists())
    assert a.ask("GET", "/files/dev/slow")[1] == b"y" * 6000
    wait_for(lambda: not (folder / "there").exists())
    assert a.keys("files") == ["dev/slow", "dev/there", "dev/x"]
    wait_for(lambda: sorted(p.name for p in folder.iterdir()) == [
        ".hidden", "half.0123456789abcdef.godwit-part", "half.part", "link", "sub"])
    assert a.status()["watch_taken"] == 3


def test_a_watched_file_whose_name_is_no_key_stays(make_agent, tmp_path):
    """Taken, it would be deleted here and refused by the cluster."""
    folder = tmp_path / "in"
    folder.mkdir()
    path = os.path.join(os.fsencode(folder), b"M\xe4rz.csv")  # ISO 8859-1
    with open(path, "wb") as f:
        f.write(b"1;2\n")
    a = make_agent("--watch", str(folder), "--bucket", "files")
    wait_for(lambda: a.status()["watch_refused"] +
             a.status()["watch_taken"] > 0)
    assert os.path.exists(path)
    assert a.status()["watch_taken"] == 0


def test_many_watched_files_and_kills_lose_none(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    a = make_agent("--watch", str(folder), "--bucket", "files")
    want = set()
    for cycle in range(4):
        for i in range(700):
            name = f"{cycle}-{i}"
            (folder / (name + ".tmp")).write_bytes(name.encode() * 50)
            (folder / (name + ".tmp")).rename(folder / name)
            want.add(name)
        if cycle < 3:
            a.kill()
            assert want == (set(a_keys_after(a)) |
                            {p.name.split(".")[-1] for p in folder.iterdir()})
    wait_for(lambda: not list(folder.iterdir()), 60)
    assert set(a.keys("files")) == want


def a_keys_after(a):
    a.start()
    return a.keys("files")


def test_a_file_that_is_open_is_left_to_its_writer(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    with open(folder / "sensor.csv", "w") as f:
        f.write("line 0\n")
        f.flush()
        a = make_agent("--watch", str(folder), "--bucket", "files",
                       "--local-read")
        time.sleep(5)  # it was not written to for longer than files rest
        assert a.keys("files") == []
        os.rename(folder / "sensor.csv", folder / "day.csv")
        time.sleep(3)
        f.write("line 1\n")
    wait_for(lambda: not list(folder.iterdir()))
    assert a.keys("files") == ["day.csv"]
    assert a.ask("GET", "/files/day.csv")[1] == b"line 0\nline 1\n"
    assert a.status()["watch_taken"] == 1


def test_what_is_appended_after_the_delivery_is_delivered(make_agent, tmp_path):
    """Programs open a file, append a line and close it, at any time."""
    folder = tmp_path / "in"
    folder.mkdir()
    a = make_agent("--watch", str(folder), "--bucket", "files", "--local-read")
    seen, lines = set(), 0
    end = time.monotonic() + 12
    while time.monotonic() < end:
        with open(folder / "log", "a") as f:
            f.write(f"{lines}\n")
        lines += 1
        time.sleep(2.3)  # longer than files rest: it is delivered in between
        if "log" in a.keys("files"):
            seen |= set(a.ask("GET", "/files/log")[1].split())
    wait_for(lambda: not list(folder.iterdir()))
    seen |= set(a.ask("GET", "/files/log")[1].split())
    assert seen == {str(i).encode() for i in range(lines)}


def test_a_snapshot_that_never_rests_arrives(make_agent, tmp_path):
    def rewrite():
        (folder / "latest.jpg").write_bytes(os.urandom(1000))
        return a.status()["watch_taken"]

    folder = tmp_path / "in"
    folder.mkdir()
    a = make_agent("--watch", str(folder), "--watch-latest", "latest.jpg")
    util.eventually(rewrite, every=0.3)


def test_a_hidden_file_of_before_a_kill_is_not_delivered_twice(make_agent,
                                                               tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    a = make_agent("--watch", str(folder), "--bucket", "files", "--local-read")
    for i in range(50):
        (folder / f"{i}.tmp").write_bytes(b"x")
        (folder / f"{i}.tmp").rename(folder / str(i))
    wait_for(lambda: a.status()["watch_taken"] == 50)
    a.kill()  # within 250 ms: some are still there
    left = list(folder.iterdir())
    assert all(p.name.startswith(".godwit-delivered.") for p in left)
    for p in left[:1]:
        with open(p, "ab") as f:
            f.write(b"y")  # who had it open wrote on
    a.start()
    wait_for(lambda: not list(folder.iterdir()))
    assert a.status()["watch_taken"] == len(left[:1])
    for p in left[:1]:
        assert a.ask("GET", "/files/" + p.name.split(".")[-1])[1] == b"xy"


def test_files_in_folders_by_date(make_agent, tmp_path):
    folder = tmp_path / "cam"
    (folder / "2026" / "12").mkdir(parents=True)
    (folder / "2026" / "12" / "old.jpg").write_bytes(b"old")
    (folder / "loop").symlink_to(folder)
    (folder / ".thumbs").mkdir()
    (folder / ".thumbs" / "t.jpg").write_bytes(b"t")
    a = make_agent("--watch", str(folder), "--watch-subfolders", "--bucket",
                   "files", "--prefix", "cam1/", "--local-read")
    wait_for(lambda: a.keys("files") == ["cam1/2026/12/old.jpg"])
    (folder / "2026" / "12" / "22").mkdir()
    (folder / "2026" / "12" / "22" / "new.jpg").write_bytes(b"new")
    wait_for(lambda: len(a.keys("files")) == 2)
    assert a.ask("GET", "/files/cam1/2026/12/22/new.jpg")[1] == b"new"
    # It tells of files there from now on, without waiting for the next scan.
    (folder / "2026" / "12" / "22" / "x.tmp").write_bytes(b"x")
    (folder / "2026" / "12" / "22" / "x.tmp").rename(
        folder / "2026" / "12" / "22" / "x")
    wait_for(lambda: len(a.keys("files")) == 3, 2)
    assert (folder / ".thumbs" / "t.jpg").exists()


def test_a_folder_that_is_replaced_goes_on_being_watched(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    a = make_agent("--watch", str(folder), "--bucket", "files")
    folder.rename(tmp_path / "away")
    wait_for(lambda: "cannot be read" in a.text())
    folder.mkdir()
    (folder / "x").write_bytes(b"x")
    (tmp_path / "away" / "y").write_bytes(b"y")
    wait_for(lambda: a.keys("files") == ["x"], 70)
    shutil.rmtree(tmp_path / "away")
    assert a.text().count("cannot be read") == 1


def test_a_full_spool_says_so_and_no_more(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    a = make_agent("--max-bytes", "4MiB", "--watch", str(folder), "--bucket",
                   "files")
    for i in range(400):
        (folder / f"{i:03}.tmp").write_bytes(util.blob(20000))
        (folder / f"{i:03}.tmp").rename(folder / f"{i:03}")
    wait_for(lambda: a.status()["watch_refused"] > 2)
    time.sleep(12)
    assert a.text().count("could not accept") == 1
    taken = a.status()["watch_taken"]
    assert taken == len(a.keys("files")) > 100
    wait_for(lambda: len(list(folder.iterdir())) == 400 - taken)


def test_a_file_that_is_too_large_holds_up_no_other(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    (folder / "huge").write_bytes(b"x" * (5 * MIB))
    a = make_agent("--max-bytes", "4MiB", "--watch", str(folder), "--bucket",
                   "files")
    wait_for(lambda: a.status()["watch_refused"] > 0)
    for i in range(20):
        (folder / "x.tmp").write_bytes(b"x")
        (folder / "x.tmp").rename(folder / str(i))
    wait_for(lambda: len(a.keys("files")) == 20)
    assert (folder / "huge").exists()
    wait_for(lambda: a.status()["sources_down"] == 1)


def test_the_agent_does_not_take_its_own_files(make_agent, tmp_path):
    (tmp_path / "in").mkdir()
    a = make_agent("--watch", str(tmp_path / "in"))
    a.stop()
    for name in "token", ".token":
        (tmp_path / "in" / name).write_text("t" * 20)
    (tmp_path / "7").mkdir()
    (tmp_path / "current").symlink_to("7")
    for flags in (["--watch", str(tmp_path), "--watch-subfolders"], ["--watch", a.data],
                  ["--watch", f"{tmp_path}/current", "--receive", str(tmp_path),
                   "--update-key", Owner(tmp_path).public],
                  ["--watch", f"{tmp_path}/in/", "--token-file", f"{tmp_path}/in/token"]):
        a.flags = flags
        a.start(wait=False)
        assert a.process.wait(60) == 2
    assert a.text().count("would upload and delete its own file") == 4
    a.flags[-1] = f"{tmp_path}/in/.token"
    a.start()


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root for chroot")
def test_the_root_folder_is_not_emptied(tmp_path):
    """`--watch "$UNSET/"` asks for that. The agent runs in a root folder of its own."""
    shutil.copy(EDGE, tmp_path / "edge")
    libraries = subprocess.run(["ldd", EDGE], capture_output=True, text=True).stdout
    paths = re.findall(r"(/\S+) \(", libraries)
    for path in paths:
        os.makedirs(f"{tmp_path}{os.path.dirname(path)}", exist_ok=True)
        shutil.copy(path, f"{tmp_path}{path}")
    # That root has no cache of the loader, which may be all that knows the folder of a library.
    env = os.environ | {"LD_LIBRARY_PATH": ":".join(map(os.path.dirname, paths))}
    with subprocess.Popen(["chroot", tmp_path, "/edge", "run", "--data", "/data", "--recipient", AGE,
                           "--watch", "/", "--watch-subfolders"], stderr=subprocess.PIPE, text=True, env=env) as agent:
        last = next((line for line in agent.stderr if "own file" in line or "msg=ready" in line), "")
        agent.kill()
    assert "would upload and delete its own file /data/lock" in last


def test_the_data_folder_is_not_emptied_under_another_name(make_agent, tmp_path):
    """A link that comes later hides it from the check at the start, as a container's second mount does."""
    (tmp_path / "in").mkdir()
    a = make_agent("--watch", f"{tmp_path}/in")
    (tmp_path / "in").rmdir()
    (tmp_path / "in").symlink_to(a.data)
    wait_for(lambda: a.status()["watch_taken"] or "its own data folder" in a.status().get("source_error", ""))
    assert (a.status()["watch_taken"], a.status()["watch_waiting"]) == (0, 0)


def test_the_agent_does_not_delete_its_program(tmp_path):
    (tmp_path / "in").mkdir()
    shutil.copy(EDGE, tmp_path / "in/edge")
    with subprocess.Popen(["./edge", "run", "--data", tmp_path / "data", "--recipient", AGE, "--watch", "."],
                          cwd=tmp_path / "in", stderr=subprocess.PIPE, text=True) as agent:
        last = next((line for line in agent.stderr if "own file" in line or "msg=ready" in line), "")
        agent.kill()
    assert "would upload and delete its own file" in last


def test_the_longest_names(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    (folder / ("n" * 255)).write_bytes(b"x")
    a = make_agent("--watch", str(folder), "--bucket", "files")
    wait_for(lambda: not list(folder.iterdir()))
    assert a.keys("files") == ["n" * 255]


def test_folders_do_not_overwrite_each_other(make_agent, tmp_path):
    files = ("front/1.jpg", "front/back/1.jpg", "back/1.jpg", "old/back/1.jpg",
             "side/1.jpg", "a=b/1.jpg", "logs/1.txt")
    for name in files:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    folders = ("{}/front", "{}/back/", "{}/old/back", "left={}/side", "{}/a=b", "={}/logs")
    a = make_agent("--local-read", "--watch-subfolders",
                   *(f"--watch={f.format(tmp_path)}" for f in folders))
    util.eventually(lambda: (a.status()["watch_taken"], a.status()["sources_down"]) == (5, 2))
    assert {key: a.ask("GET", f"/inbox/{key}")[1].decode() for key in a.keys("inbox")} == {
        "1.jpg": "front/1.jpg", "back/1.jpg": "back/1.jpg", "left/1.jpg": "side/1.jpg",
        "a=b/1.jpg": "a=b/1.jpg", "1.txt": "logs/1.txt"}
    assert (tmp_path / "front/back/1.jpg").exists() and (tmp_path / "old/back/1.jpg").exists()
    assert "its key belongs to another watched folder" in a.text()


def test_a_second_folder_without_a_name_is_refused(make_agent, tmp_path):
    with pytest.raises(RuntimeError, match="needs a name for its keys"):
        make_agent("--watch", str(tmp_path), "--watch", f"{tmp_path}/..")


def test_a_slip_that_would_collect_nothing_is_named(make_agent, tmp_path):
    (tmp_path / "in" / "monday").mkdir(parents=True)
    a = make_agent("--watch", str(tmp_path / "in"), "--bucket", "files", "--mqtt-topic", "a/#")
    wait_for(lambda: "ignored without --watch-subfolders" in a.text())
    assert "--mqtt-topic collects nothing without --mqtt" in a.text()
    for stream in "-", "/dev/null":
        assert "curl -T -" in a.command("put", stream, "name").stderr
