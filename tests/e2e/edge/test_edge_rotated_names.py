"""Goal: the file that has the agent's place is the log's under any name, and other files are neither read nor reported.

Method: one agent follows a log for each history, each in a folder of its own, and does not run while the files change."""
import gzip
import itertools
import shutil

import pytest

from rig.edge import edge_at_store
from rig.edge.accounts import account, append, flush, records_of
from rig.util import next_tick

store = edge_at_store.store
make_device = edge_at_store.make_device

NAMES = {
    "lumberjack": lambda n: f"app-2020-03-04T10-00-0{n}.120.log",
    "caddy": lambda n: f"app-2020-03-04T10-00-0{n}.120-{('size', 'time')[n % 2]}.log",
    "counted": lambda n: f"part{n}",
    "word": lambda n: "yesterday",
}


class Log:
    def __init__(self, folder):
        folder.mkdir()
        self.path, self.wanted, self.rotations = folder / "app.log", [], 0
        self.write()

    def tick(self):
        next_tick(self.path.parent.parent)

    def write(self):
        lines = [f"request {len(self.wanted) + n} was handled" for n in range(20)]
        self.wanted += lines
        append(self.path, *lines)

    def rotate(self, naming, packs):
        """Like lumberjack, it compresses the old file after the new one has got its first lines."""
        self.write()
        self.tick()
        self.rotations += 1
        rotated = self.path.rename(self.path.with_name(NAMES[naming](self.rotations)))
        self.write()
        self.tick()
        if packs:
            rotated.with_name(rotated.name + ".gz").write_bytes(gzip.compress(rotated.read_bytes()))
            rotated.unlink()

    def save_state(self):
        self.tick()
        append(self.path.with_name("state.new"), '{"counter": 7}')
        self.tick()
        self.path.with_name("state.new").rename(self.path.with_name("state.json"))
        self.tick()


def follow(make_device, tmp_path, names):
    logs = {name: Log(tmp_path / name) for name in names}
    d = make_device(*(f"--tail={name}={log.path}" for name, log in logs.items()), seal="cluster")
    flush(d)
    return d, logs


def assert_all_arrive_once(d, logs):
    said = flush(d)
    assert {name: [r["line"] for r in records_of(d, name)] for name in logs} == {name: log.wanted for name, log in logs.items()}
    assert said == "", d.text()


@pytest.mark.parametrize("stopped", (False, True))
@pytest.mark.parametrize("packs", (False, True))
def test_rotated_lines_arrive_once_whatever_the_files_are_called(make_device, tmp_path, stopped, packs):
    d, logs = follow(make_device, tmp_path, NAMES)
    for count in 1, 3, 0:
        d.stop() if stopped else d.freeze()
        for (name, log), _ in itertools.product(logs.items(), range(count)):
            if name != "word" or count == 1:
                log.rotate(name, packs)
        d.start() if stopped else d.thaw()
        assert_all_arrive_once(d, logs)


@pytest.mark.parametrize("stopped", (False, True))
def test_other_files_are_neither_read_nor_reported(make_device, tmp_path, stopped):
    d, logs = follow(make_device, tmp_path, ("emptied", "deleted", "saved", "rotated"))
    d.stop() if stopped else d.freeze()
    for log in logs.values():
        log.save_state()
    logs["emptied"].path.write_text("")
    logs["deleted"].path.unlink()
    logs["saved"].write()
    shutil.copy(logs["saved"].path, tmp_path / "saved/app.log.bak")
    logs["saved"].rotate("caddy", packs=True)
    logs["rotated"].rotate("caddy", packs=True)
    (tmp_path / "rotated/app-admin-2020-03-04T10-00-02.120-size.log.gz").write_bytes(gzip.compress(b"of another log\n"))
    for log in logs.values():
        log.write()
    d.start() if stopped else d.thaw()
    assert_all_arrive_once(d, logs)


def test_rotated_files_are_reported_once_the_one_with_the_place_is_gone(make_device, tmp_path):
    d, logs = follow(make_device, tmp_path, ["app"])
    d.stop()
    for _ in range(2):
        logs["app"].rotate("caddy", packs=True)
    (tmp_path / "app" / (NAMES["caddy"](1) + ".gz")).unlink()
    d.start()
    assert "rotated lines were left unread" in flush(d) and account(d, "tail", "app")["possible_losses"] == 1


@pytest.mark.parametrize("packs", (False, True))
def test_rotated_files_are_reported_if_the_log_had_no_line_yet(make_device, tmp_path, packs):
    log = Log(tmp_path / "app")
    log.rotate("caddy", packs)
    log.path.write_text("")
    d = make_device(f"--tail=app={log.path}", seal="cluster")
    d.stop()
    d.start()
    assert flush(d) == ""
    d.stop()
    log.rotate("caddy", packs)
    d.start()
    assert "rotated lines were left unread" in flush(d) and account(d, "tail", "app")["possible_losses"] == 1
