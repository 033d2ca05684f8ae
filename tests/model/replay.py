"""Replays recorded histories for the tests. They are slow under a sanitizer, so several test programs share them."""
import concurrent.futures
import os
import pathlib
import subprocess
import sys

import pytest

from model import history, peers, scenes
from rig.util import same_clock

HERE = pathlib.Path(__file__).parent
SLOW = HERE / "histories/slow"
# These folders of SLOW have a test program of their own. test_replay_others.py takes the rest.
PROGRAMS = {"devices": "devices", "restores": "servers", "servers": "servers", "stores": "stores"}


def search(*arguments):
    return subprocess.run([sys.executable, HERE / "search.py", "--jobs", "1", *arguments],
                          capture_output=True, text=True, env={"MODEL_PATIENCE": "240", **os.environ})


def replay(path, output):
    needs = scenes.needs(history.read(path)[0].split())
    if needs & peers.CONDA.keys() and same_clock():
        pytest.skip("the peer keeps the real date")
    if missing := needs & peers.lacking().keys():
        pytest.skip(f"needs {', '.join(sorted(missing))}")
    strictness = [] if "# It meets a fault of expected.py" in path.read_text() else ["--all"]
    return search(path, *strictness, "--shrink-minutes", "0", "--output", output)


def slow_histories(program):
    return [path for path in SLOW.rglob("*.txt") if PROGRAMS.get(path.parent.name, "others") == program]


class Replays:
    """A test class inherits from this one, and names its histories."""
    histories = ()

    def pytest_generate_tests(self, metafunc):
        metafunc.parametrize("path", sorted(self.histories), ids=lambda path: path.stem)

    @pytest.fixture(scope="class")
    def replays(self, request, tmp_path_factory):
        """The chosen histories run side by side, because each waits for much of its time."""
        paths = [item.callspec.params["path"] for item in request.session.items if item.cls is request.cls]
        pool = concurrent.futures.ThreadPoolExecutor(3)
        yield {path: pool.submit(replay, path, tmp_path_factory.mktemp(path.stem)) for path in paths}
        pool.shutdown(cancel_futures=True)

    def test_a_recorded_history_breaks_no_rule(self, path, replays):
        lines, done = history.read(path), replays[path].result()
        assert done.returncode == 0, done.stdout + done.stderr
        assert f"that were possible: {len(lines) - 1}\n" in done.stdout, done.stdout
