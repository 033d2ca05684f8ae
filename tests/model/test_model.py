"""Replays the short histories of the model test, and tests the model test's own parts."""
import ast
import contextlib
import itertools
import os
import re
import select
import socket
import subprocess
import sys
import types

import pytest

from model import commands, expected, history, scenes
from model.lines import Line
from model.replay import HERE, Replays, search
from model.rules import STEPS, Rule, wait_while_draining
from rig import ROOT, command_help
from rig.server import GODWIT


class TestHistories(Replays):
    histories = list(HERE.glob("histories/*.txt"))


def test_the_closing_mend_does_not_hide_an_impossible_step(tmp_path):
    (tmp_path / "short.txt").write_text("health objects devices\nmend\ngo_offline\n")
    done = search(tmp_path / "short.txt", "--output", tmp_path)
    assert "1 histories, 2 steps" in done.stdout and "that were possible: 1\n" in done.stdout, done


def test_a_lost_object_is_reported_with_its_shortest_history(tmp_path, monkeypatch):
    """Here `godwit catalogue shrink` deletes an object instead."""
    faulty = tmp_path / "godwit"
    faulty.write_text(f'#!/bin/sh\n[ "$2" != shrink ] || set -- rm s3://data/ann/a\nexec {GODWIT} "$@"\n')
    faulty.chmod(0o700)
    monkeypatch.setenv("GODWIT", str(faulty))
    (tmp_path / "loss.txt").write_text("health objects\nput key=ann/a\nput key=bob/a\nshrink_catalogue\nput\n")
    done = search(tmp_path / "loss.txt", "--output", tmp_path)
    assert done.returncode == 1 and "Fault: an acknowledged version is gone" in done.stdout, done
    assert history.read(tmp_path / "loss-1.txt") == ["health objects", "put key=ann/a", "shrink_catalogue"]
    assert "\n    godwit catalogue shrink\n" in done.stdout


def test_each_command_that_changes_something_is_drawn_or_excused():
    table = {" ".join((name, *form)) for name in command_help.helps() for form in command_help.forms(name)}
    changing = {command for command in table - commands.READING if command.split()[-1] not in commands.READING_VERBS}
    drawn = {command for step in STEPS.values() for command in step.commands}
    excused = set().union(*commands.EXCUSED.values())
    assert changing == drawn | excused, "add a step, or a reason to tests/model/commands.py"
    assert not drawn & excused


def heads(planner, first, count):
    return [head.split() for _, head in itertools.islice(planner.heads(first), count)]


def test_every_pair_of_subjects_and_settings_meets_or_is_excused():
    met = set().union(*map(scenes.pairs_of, heads(scenes.Planner(), 0, scenes.SEEDS_PER_PLAN)))
    unmet = {pair for pair in scenes.pairs_of(scenes.TRAITS) - met
             if not scenes.pairs_of(scenes.with_required(pair)) & scenes.CLASHES}
    assert not list(scenes.describe(unmet)), "no scene can have these; excuse them in a subject's SCOPE"
    assert not met & scenes.CLASHES
    assert set().union(*met) == set(scenes.TRAITS)


def test_excuses_and_needs_name_real_traits():
    assert scenes.EXCUSED.keys() <= scenes.pairs_of(scenes.TRAITS)
    assert scenes.NEEDS.keys() <= set(scenes.TRAITS)


def test_a_seed_gets_the_wanted_traits_wherever_the_search_began():
    planner = scenes.Planner(["following", "servers=3"], width=0)
    drawn = heads(planner, scenes.SEEDS_PER_PLAN - 2, 5)
    assert drawn[3:] == heads(planner, scenes.SEEDS_PER_PLAN + 1, 2)
    for head in drawn:
        assert "servers=3" in head
        assert [trait for trait in head if "=" not in trait] == ["health", "objects", "remotes", "following"]


def test_no_seed_needs_what_the_machine_lacks():
    planner = scenes.Planner(lacking=scenes.needs(scenes.TRAITS))
    assert not any(map(scenes.needs, planner.plan(0)))


def test_a_subject_without_a_step_has_met_no_other():
    head = "health objects backups events bucket=plain"
    assert history.traits_at_work([head, "backup", "again"]) == ["health", "objects", "backups", "bucket=plain"]
    assert history.traits_at_work([head]) == []


def test_a_fault_is_expected_only_after_its_cause(monkeypatch):
    def entry_for(what, *steps):
        return expected.entry_for(history.Finding(Rule.KEPT, what, "", ["objects", *steps], []))

    monkeypatch.setattr(expected, "EXPECTED", {"restores": [expected.Entry("A restore loses it.", "it is gone", "; restore$")]})
    assert entry_for("it is gone", "put", "restore", "again")
    assert not entry_for("it is gone", "restore", "put")
    assert not entry_for("it is back", "put", "restore")


@pytest.mark.parametrize("backlogs, drains", [([9, 5, 1], True), ([9, 9], False), ([9, 5, 7], False), ([0], False)])
def test_patience_lasts_for_as_long_as_a_backlog_shrinks(monkeypatch, backlogs, drains):
    monkeypatch.setattr("model.rules.PATIENCE_S", 0)
    left = list(backlogs)
    assert wait_while_draining(lambda: not left, lambda: left.pop(0)) == drains
    assert not left


def hidden_excuses(source):
    """Yields the lines that sleep, unless being slow is their job, and those that accept any failure."""
    for function in ast.parse(source).body:
        for node in ast.walk(function):
            if not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Call)):
                continue
            sleeps = re.search(r"\bsleep\b", ast.unparse(node)) and "slow" not in getattr(function, "name", "")
            if sleeps or "may_fail=True" in map(ast.unparse, node.value.keywords):
                yield node.lineno


def test_no_step_sleeps_over_a_fault_or_ignores_a_failure():
    assert list(hidden_excuses("def step(w):\n time.sleep(1)\n w.order('x', may_fail=True)\n w.order('y')")) == [2, 3]
    found = [f"{path.name}:{line}" for path in HERE.glob("subjects/*.py") for line in hidden_excuses(path.read_text())]
    assert not found, "mend the cause, or list it in tests/model/expected.py"


def test_the_manual_names_each_feature_with_known_faults():
    _, section = (ROOT / "docs/reference/MATURITY.md").read_text().split("\n## Known faults\n")
    assert not [feature for feature in expected.EXPECTED if feature not in " ".join(section.split())]


@pytest.mark.parametrize("how", ["silent", "one_way"])
def test_a_line_drops_packets_without_a_sign_until_it_is_mended(how):
    with socket.create_server(("127.0.0.1", 0)) as listener, contextlib.closing(Line(listener.getsockname()[1])) as line:
        line.cut(how)
        with socket.create_connection(("127.0.0.1", line.port)) as client, listener.accept()[0] as server:
            client.sendall(b"?")
            server.sendall(b"!")
            if how == "one_way":
                assert server.recv(1) == b"?"
            assert not select.select([client, server], [], [], 0.1)[0]
            line.mend()
            assert client.recv(1) == b"!"


@pytest.mark.parametrize("is_caller", [True, False])
def test_a_cut_for_one_caller_holds_up_no_open_connection_to_find_its_owner(monkeypatch, is_caller):
    with socket.create_server(("127.0.0.1", 0)) as listener, contextlib.closing(Line(listener.getsockname()[1])) as line:
        with socket.create_connection(("127.0.0.1", line.port)) as client, listener.accept()[0] as server:
            client.sendall(b"?")
            server.sendall(b"!")
            assert (server.recv(1), client.recv(1)) == (b"?", b"!")
            line.cut("refuse", types.SimpleNamespace(process=types.SimpleNamespace(pid=os.getpid()) if is_caller else None))
            searches = []
            monkeypatch.setattr("model.lines.connections_to", lambda *asked: searches.append(asked) or {})
            client.sendall(b"?")
            assert server.recv(1) == (b"" if is_caller else b"?")
            assert not searches


STUCK_SEARCH = """
import os, signal, sys
from model import history, rules, search

def play(run, steps, dice):
    if run.until:  # an attempt to shorten the history
        run.w.shell.callback(print, "cleaned up", flush=True)
        os.kill(os.getppid(), signal.SIGTERM)
        history.time.sleep(600)
    run.outcome.lines += steps
    run.report(rules.Fault(rules.Rule.KEPT, "made up", ""))

history.Run.play = play
sys.exit(search.main())
"""


def test_a_search_ends_and_cleans_up_while_it_shrinks(tmp_path):
    (tmp_path / "fault.txt").write_text("health objects\nput\nput\n")
    done = subprocess.run([sys.executable, "-B", "-c", STUCK_SEARCH, "--jobs", "1", "--output", tmp_path,
                           tmp_path / "fault.txt"], cwd=HERE.parent, capture_output=True, text=True,
                          env={**os.environ, "TMPDIR": str(tmp_path)}, timeout=60)
    assert (done.returncode, done.stderr) == (1, "") and done.stdout.endswith("cleaned up\n"), done
    assert not list(tmp_path.glob("model.*"))
    assert history.read(tmp_path / "fault-1.txt") == ["health objects", "put", "put"]
