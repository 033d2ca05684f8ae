"""Goal: the agent deletes no archive unless it is told to, and a folder keeps its mode.

Method: an agent without a store is started again and again, with and without the mode."""
import contextlib
import os
import re
import subprocess

import pytest

from rig import libraries
from rig.edge import edge_agent
from rig.edge.accounts import record
from rig.edge.skip_clock import SkipClock
from rig.util import eventually


class Agent(edge_agent.Agent):
    states_watch_mode = False
    launcher = ()

    def arguments(self):
        return [*self.launcher, *super().arguments()]

    def restart(self, *flags):
        self.stop()
        self.flags = flags
        self.start()

    def settle(self, objects):
        """Waits until it has so many objects, and is done with their files."""
        eventually(lambda: (status := self.status())["objects"] == objects and not status["watch_waiting"])

    def question(self):
        return self.status().get("watch_question", "")


@pytest.fixture
def agent(tmp_path):
    for name in "archive", "queue":
        (tmp_path / name).mkdir()
    a = Agent(tmp_path)
    yield a
    a.kill()


def test_a_folder_that_has_files_is_left_until_its_mode_is_stated(agent, tmp_path):
    archive, queue = tmp_path / "archive", tmp_path / "queue"
    both = f"--watch={archive}", f"--watch={queue}"
    record(archive / "old")
    os.utime(archive / "old", ns=(0, 1_700_000_000_123_456_789))
    for name in "a.part", "a.filepart", "a.crdownload":
        record(queue / name)
    agent.restart(*both)
    record(tmp_path / "new")
    os.utime(tmp_path / "new", ns=(0, 1_700_000_000_123_456_789))
    (tmp_path / "new").rename(archive / "new")
    record(queue / "new")
    eventually(lambda: len(os.listdir(queue)) == 3 and not agent.status()["watch_waiting"])
    agent.restart(*both)
    assert f"in {archive}, so" in agent.question() and "--no-watch-leave" in agent.command("status").stdout
    assert sorted(os.listdir(archive)) == ["new", "old"]
    objects = agent.status()["objects"]
    agent.restart(*both, "--no-watch-leave")
    eventually(lambda: not os.listdir(archive))
    assert agent.status()["objects"] == objects and not agent.question()
    agent.stop()
    record(archive / "waiting")
    agent.restart(*both)
    eventually(lambda: not os.listdir(archive))
    assert sorted(os.listdir(queue)) == ["a.crdownload", "a.filepart", "a.part"]


@pytest.mark.parametrize("has_record", [True, False])
def test_a_forgotten_option_deletes_no_archive(agent, tmp_path, has_record):
    """Agents before 0.9.0 leave no record."""
    archive = tmp_path / "archive"
    (tmp_path / "edge.conf").write_text("watch-leave = yes\n")
    agent.restart(f"--watch={archive}", f"--config={tmp_path}/edge.conf")
    record(archive / "1")
    agent.settle(1)
    if not has_record:
        os.unlink(tmp_path / "data/watch-modes")
    agent.restart(f"--watch={archive}/")
    record(archive / "2")
    agent.settle(2)
    assert sorted(os.listdir(archive)) == ["1", "2"] and bool(agent.question()) != has_record


def test_a_folder_that_an_older_agent_has_emptied_goes_on_draining(agent, tmp_path):
    queue = tmp_path / "queue"
    agent.restart(f"--watch={queue}")
    agent.stop()
    os.unlink(tmp_path / "data/watch-modes")
    record(queue / "waiting")
    agent.start()
    assert not agent.question()
    eventually(lambda: not os.listdir(queue))


def test_subfolders_that_come_into_view_may_be_an_archive(agent, tmp_path):
    queue = tmp_path / "queue"
    (queue / "kept").mkdir()
    record(queue / "kept/1")
    agent.restart(f"--watch={queue}")
    assert not agent.question()
    agent.restart(f"--watch={queue}", "--watch-subfolders")
    assert str(queue) in agent.question()


@pytest.mark.parametrize("before, after", [((), ("--watch-subfolders",)), (("--watch-subfolders",), ())])
def test_a_waiting_snapshot_is_not_absent_after_a_change_of_view(agent, tmp_path, before, after):
    flags = f"--watch={tmp_path}/queue", "--watch-latest=latest.jpg", "--max-bytes=4MiB"
    agent.restart(*flags, *before)
    record(tmp_path / "queue/latest.jpg", 5 << 20)
    eventually(lambda: agent.status()["sources"][0]["waiting"] == 1)
    agent.restart(*flags, *after)
    account, = agent.status()["sources"]
    assert (account["waiting"], account["absent"]) == (1, 0)


@pytest.mark.parametrize("place", ["", "card"])
def test_an_archive_that_is_mounted_later_is_left(agent, tmp_path, place):
    archive, queue = tmp_path / "archive", tmp_path / "queue"
    for name in "card", "spare":
        (queue / name).mkdir()
    record(archive / "old")
    agent.restart(f"--watch={queue}", "--watch-subfolders")
    record(queue / "drained")
    eventually(lambda: not (queue / "drained").exists())
    if subprocess.run(["mount", "--bind", archive, queue / place], capture_output=True).returncode != 0:
        pytest.skip("needs root")
    try:
        if place:
            (queue / "spare").rename(queue / "moved")  # That makes it read the folders now.
        else:
            agent.restart(*agent.flags)
        agent.settle(2)
        assert os.listdir(archive) == ["old"] and str(queue) in agent.question()
        agent.restart(*agent.flags)
        agent.settle(2)
        assert os.listdir(archive) == ["old"] and str(queue) in agent.question()
    finally:
        agent.kill()
        subprocess.run(["umount", queue / place], check=True)


@pytest.mark.parametrize("first, second, drains", [
    ("//nas/queue", "//nas/archive", False), ("nas:/queue", "nas:/queue", True), ("card", "card", False)])
def test_a_volume_without_a_serial_number_is_not_taken_for_another(agent, tmp_path, first, second, drains):
    """ramfs has no serial number, and takes any text for its source. Its files wait for a minute, so the question shows the mode."""
    queue = tmp_path / "queue"
    if subprocess.run(["mount", "-t", "ramfs", first, queue], capture_output=True).returncode != 0:
        pytest.skip("needs root")
    try:
        if first == "card" and tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) < (6, 8):
            pytest.skip("this kernel reuses the ids of mounts")
        agent.restart(f"--watch={queue}")
        eventually(lambda: (tmp_path / "data/watch-modes").stat().st_size == 48)  # It has the folder and the volume.
        agent.stop()
        record(queue / "waiting")
        agent.start()
        eventually(lambda: agent.status()["watch_waiting"] == 1)
        assert not agent.question()
        agent.stop()
        subprocess.run(["umount", queue], check=True)
        subprocess.run(["mount", "-t", "ramfs", second, queue], check=True)
        record(queue / "old")
        agent.start()
        eventually(lambda: agent.status()["watch_waiting"] >= 1)
        assert bool(agent.question()) != drains
    finally:
        agent.kill()
        subprocess.run(["umount", queue], check=True)


@contextlib.contextmanager
def mounted(agent, kind, folder):
    if subprocess.run(["mount", "-t", kind, "card", folder], capture_output=True).returncode != 0:
        pytest.skip("needs root")
    try:
        yield
    finally:
        agent.stop()
        subprocess.run(["umount", folder], check=True)


def test_an_id_that_the_next_mount_gets_too_proves_nothing(agent, tmp_path):
    queue = tmp_path / "queue"
    source = os.path.join(os.path.dirname(edge_agent.__file__), "reused_mounts.c")
    agent.launcher = "env", f"LD_PRELOAD={libraries.build(source, tmp_path)} {os.environ.get('LD_PRELOAD', '')}"
    with mounted(agent, "ramfs", queue):
        agent.restart(f"--watch={queue}")
        assert not agent.question()
    with mounted(agent, "ramfs", queue):
        record(queue / "old")
        agent.start()
        assert str(queue) in agent.question()


def test_a_queue_in_memory_keeps_its_stated_mode(agent, tmp_path):
    queue = tmp_path / "queue"
    for flags in ["--no-watch-leave"], []:
        with mounted(agent, "tmpfs", queue):
            record(queue / "early")
            agent.restart(f"--watch={queue}", *flags)
            eventually(lambda: not os.listdir(queue))
            assert not agent.question()


def test_a_queue_drains_where_the_kernel_may_grant_no_lease(agent, tmp_path):
    """Recent kernels grant none on ramfs. A file then has to rest before it is stored, and again before it is deleted."""
    queue, clock = tmp_path / "queue", SkipClock(tmp_path)
    agent.launcher = clock.command([])
    with mounted(agent, "ramfs", queue):
        record(queue / "early")
        agent.restart(f"--watch={queue}", "--no-watch-leave")
        clock.skip(61)
        eventually(lambda: "early" not in os.listdir(queue))
        clock.skip(61)
        eventually(lambda: not os.listdir(queue))
        assert agent.status()["objects"] == 1
