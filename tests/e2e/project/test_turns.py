"""Goal: CI runs the changed tests first, and gives the others equal turns, however long they take.
Method: the order for many commits with the real costs, and tests/turns.py in a small repository."""
import collections
import os
import statistics
import subprocess
import sys

import pytest

import run
import turns
from rig import ROOT

NEVER, PAST = "99999999999", "0"


def test_the_order_follows_from_the_commit():
    costs = run.read_costs()
    order = turns.in_turn(costs, "a", 2)
    assert sorted(order) == sorted(costs)
    assert order == turns.in_turn(dict(reversed(costs.items())), "a", 2) != turns.in_turn(costs, "b", 2)


def test_long_and_short_tests_have_the_same_chance():
    """Two processors work until a quarter of all is done."""
    costs = {f"a/{i}.py": run.Cost(seconds, seconds / 4) for i, seconds in enumerate([10] * 300 + [40] * 100 + [160] * 25)}
    deadline = sum(cost.processor for cost in costs.values()) / 2 / 4
    had = collections.Counter()
    for commit in range(200):
        free = [0] * 8
        for test in turns.in_turn(costs, str(commit), 2):
            free.sort()
            if free[0] + costs[test].seconds <= deadline:
                free[0] += costs[test].seconds
                had[test] += 1
    for seconds in 10, 40, 160:
        assert 0.2 < statistics.mean(had[test] / 200 for test in costs if costs[test].seconds == seconds) < 0.3


@pytest.fixture
def project(tmp_path):
    """Its last commit has changed test_new.py and test_slow_new.py."""
    def commit(date, *names):
        for name in names:
            (tmp_path / f"tests/test_{name}.py").write_text("def test_it(): pass\n")
        subprocess.run("git init -q && git add . && git -c user.name=a -c user.email=a@example.org commit -qm One",
                       shell=True, cwd=tmp_path, check=True, env=os.environ | {"GIT_COMMITTER_DATE": date})

    def take_turns(deadline, *options, **variables):
        env = {name: value for name, value in os.environ.items() if name != "BASE"} | variables
        return subprocess.run(
            [sys.executable, ROOT / "tests/turns.py", "--deadline", deadline, *options, "tests/test_old.py", "tests/test_new.py",
             "--if-changed", "tests/test_slow_old.py", "tests/test_slow_new.py"],
            cwd=tmp_path, env=env, check=not options, capture_output=True, text=True).stdout

    (tmp_path / "tests").mkdir()
    commit("2020-01-01T00:00:00Z", "old", "slow_old")
    commit("2020-01-02T00:00:00Z", "new", "slow_new")
    return take_turns


def test_after_the_deadline_only_changed_tests_run(project):
    printed = project(PAST)
    assert "Left out: tests/test_old.py\n" in printed and printed.endswith("2 passed, 0 failed\n")


def test_changed_tests_are_bounded_too(project):
    assert "Changed, and run: 0 of 2." in project(PAST, "--changed-seconds", "0")


def test_with_time_to_spare_all_have_their_turn(project):
    printed = project(NEVER)
    assert "Left out" not in printed and "test_slow_old" not in printed and printed.endswith("3 passed, 0 failed\n")


def test_the_base_can_be_named(project):
    assert "Changed, and run: 0 of 0." in project(PAST, BASE="HEAD")


def test_a_unit_test_changes_with_its_source():
    assert turns.has_changed("build/tests/unit/a/test_b", ["tests/unit/a/test_b.c"])
    assert not turns.has_changed("build/tests/unit/a/test_b", ["tests/unit/a/test_bc.c", "a/test_b.c"])
