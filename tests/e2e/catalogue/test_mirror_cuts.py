"""Goal: the drives bring back every acknowledged write, wherever the power is cut in a
recovery or in the change from one base to the next. A drive that fails in the mirror stops
nothing. P1, P3.

Method: power_cut.py counts the writes, syncs, renames and removals of an undisturbed run.
The run is then repeated from a copy of the folders, and cut at a few of these steps. At even
steps all files lose what was not synced, and at odd steps half of them do. CUTS=all cuts at
every step, which takes some minutes, and SEED=N chooses other steps."""
import http.client
import os
import pathlib
import random
import shutil
import time

import pytest

from rig.storage.mirrored import NO_HISTORY, Mirrored, await_one_base, fragments
from rig.storage.mistakes import assert_has, copy_folder, fill, status
from rig.storage.power_cut import PowerCut, build_library
from rig.util import eventually

SSE = {"x-amz-server-side-encryption": "AES256"}
SEED = os.environ.get("SEED", "1")
NEVER = 10 ** 9
GONE = (OSError, http.client.HTTPException)


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    return build_library(tmp_path_factory.mktemp("library"))


class Scene:
    """A stopped store with objects, which can be put back as it was."""

    def __init__(self, library, tmp, *flags):
        self.library, self.tmp, self.top = library, tmp, f"{tmp}/store"
        self.server = Mirrored(self.top, "--catalogue-mirror", "wait", *flags, start=False)

    def __enter__(self):
        s = self.server
        assert s.start().raw().request("PUT", "bkt").status == 200
        self.bodies = {**fill(s, "large", 1), **fill(s, "sse", 1, 9000, headers=SSE),
                       **fill(s, "tiny", 3, 700)}
        fill(s, "ann", 1, 900)
        self.credentials, self.root_key = s.credentials, root_key(s)
        assert s.stop() == 0
        copy_folder(self.top, f"{self.tmp}/saved")
        return self

    def __exit__(self, kind, error, _):
        if kind is not None and hasattr(self, "cut"):
            error.add_note("\n".join([f"step {len(self.cut.steps())}:", *self.cut.steps()[-5:],
                                      self.server.log()]))
        self.server.kill9()
        self.server.remove()

    def put_back(self, paths):
        self.server.kill9()
        copy_folder(f"{self.tmp}/saved", self.top)
        self.cut = PowerCut(self.library, f"{self.tmp}/cut", paths)
        self.server.env = self.cut.env

    def power_off(self, step):
        rng = random.Random(f"{SEED}/{step}")
        self.server.kill9()
        self.server.env = {}
        self.cut.lose_unsynced(self.top, lambda: step % 2 == 0 or rng.random() < 0.5)
        return rng

    def check(self, more=()):
        assert_has(self.server.start(), {**self.bodies, **dict(more)})
        assert self.server.credentials == self.credentials


def root_key(s):
    return pathlib.Path(s.data, "master.key").read_text()


def cut_in_turn(run, few):
    """@run takes the step to cut at, and returns how many it has seen."""
    count = run(NEVER)
    assert count > 50
    steps = range(1, count + 1)
    if os.environ.get("CUTS") != "all":
        rng = random.Random(SEED)
        steps = [rng.choice(steps[i * count // few:(i + 1) * count // few]) for i in range(few)]
    for step in steps:
        run(step)


def test_a_recovery_is_cut(library, tmp):
    def run(step):
        scene.put_back(scene.top)
        s.lose(1, 4)
        scene.cut.arm(step)
        s.start(wait=False)
        eventually(lambda: not s.alive() or s.health("ready") == 200, timeout=90, every=0.01)
        was_cut = not s.alive()  # asked first, because a server that is ready takes more steps
        count = len(scene.cut.steps())
        assert count == step or not was_cut
        if scene.power_off(step).random() < 0.25:
            shutil.rmtree(s.data)
        scene.check()
        assert root_key(s) == scene.root_key
        return count

    with Scene(library, tmp, "--partitions", "2") as scene:
        s = scene.server
        cut_in_turn(run, 6)


def erase(s):
    s.cli("erase", "s3://bkt/ann0", "--reason", "asked", check=False)


def replace_drive(s):
    shutil.rmtree(f"{s.drives[0]}.left", ignore_errors=True)
    os.rename(s.drives[0], f"{s.drives[0]}.left")
    os.mkdir(s.drives[0])


def rotate_root_key(s):
    s.cli("kms", "root", "rotate", check=False)


def names(s):
    return {name for drive in s.drives for name in fragments(drive)}


def write_while_renewed(s, cut, old):
    """Returns what was acknowledged before the files @old were gone, or the server."""
    bodies, seen, raw = {}, 0, s.raw()
    end = time.monotonic() + 90
    while s.alive() and old & names(s):
        assert time.monotonic() < end, old & names(s)
        if len(cut.steps()) > seen:  # so that the steps are few while nothing happens
            key = f"during{len(bodies)}"
            try:
                if raw.put("bkt", key, key.encode()).status == 200:
                    bodies[key] = key.encode()
            except GONE:
                break
            seen = len(cut.steps()) + 12
        time.sleep(0.002)
    return bodies


@pytest.mark.parametrize("cause", (erase, replace_drive, rotate_root_key))
def test_a_new_base_is_cut(library, tmp, cause):
    def run(step):
        scene.put_back("/catalogue/")
        s.start()
        old = {name for name in names(s) if name.startswith(("base", "journal")) or (
            name.startswith("key") and cause is not erase)}
        scene.cut.arm(step)
        cause(s)
        during = write_while_renewed(s, scene.cut, old)
        count = len(scene.cut.steps())
        rng = scene.power_off(step)
        s.lose(*((0, rng.randrange(1, 6)) if cause is replace_drive else rng.sample(range(6), 2)))
        scene.check(during)
        return count

    with Scene(library, tmp, "--partitions", "1", *NO_HISTORY) as scene:
        s = scene.server
        cut_in_turn(run, 2)


def mirror_state(s):
    return status(s)["mirror"]["state"]


@pytest.mark.parametrize("how, paths", (("fail", ""), ("fail", "journal"), ("hang", "journal")))
def test_a_drive_that_fails_in_the_mirror_stops_nothing(library, tmp, how, paths):
    with Scene(library, tmp) as scene:
        s = scene.server
        scene.put_back(f"drive2/catalogue/{paths}")
        s.start()
        scene.cut.arm(how)
        bodies = {**fill(s, "late-tiny", 5, 100), **fill(s, "late-large", 1)}
        if how == "fail":
            eventually(lambda: mirror_state(s) == "failing")
        assert scene.cut.steps() and s.stop() == 0
        scene.power_off(0)
        s.lose(5)
        scene.check(bodies)


def test_a_drive_that_hangs_in_its_journal_gets_no_other(library, tmp):
    with Scene(library, tmp, "--partitions", "1", *NO_HISTORY) as scene:
        s = scene.server
        scene.put_back("drive2/catalogue/journal")
        base = await_one_base(s.start())
        journals = fragments(s.drives[2], "journal")
        scene.cut.arm("hang")
        bodies = fill(s, "late", 2, 100)
        eventually(lambda: base not in fragments(s.drives[0]), timeout=90)
        assert fragments(s.drives[2], "journal") == journals
        eventually(lambda: mirror_state(s) == "failing")
        scene.cut.disarm()
        await_one_base(s)
        s.lose(0, 1)
        scene.check(bodies)
