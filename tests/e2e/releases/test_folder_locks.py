"""Goal: only one server or agent uses a data folder, whichever of them is of the last release, and a
script's `flock DATA COMMAND` meets none of their locks.

Method: the present programs, those of the release, and flock of util-linux."""
import fcntl
import json
import os
import subprocess

import pytest

from rig import server
from rig.edge import edge_agent
from rig.ports import free_port
from rig.releases.release import LAST
from rig.util import run

make_agent = edge_agent.make_agent  # a fixture
GODWIT, EDGE = server.GODWIT, edge_agent.EDGE
needs_release = pytest.mark.skipif(bool(LAST.why_not()), reason=LAST.why_not() or "")
TAKEN = "another godwit server uses this folder"


def refusal(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=server.environment())
    assert done.returncode > 0, done
    return done.stderr


def second_server(program, s):
    return refusal(program, "server", "--data", s.data, "--listen", f"127.0.0.1:{free_port()}")


def second_agent(program, a):
    return refusal(program, "run", "--data", a.data, "--recipient", a.recipient)


def under_flock(folder, *command):
    return run("flock", "--nonblock", folder, *command, "--data", folder, env=server.environment()).stdout


def test_jobs_under_flock_run_beside_a_server_and_without_it(make_server, tmp_path):
    s = make_server()
    under_flock(s.data, GODWIT, "catalogue", "backup", "--output", str(tmp_path / "first"))
    assert s.stop() == 0
    os.unlink(f"{s.data}/lock")  # Even then, the script is not taken for a server.
    assert json.loads(under_flock(s.data, GODWIT, "diagnose", "--json"))["state"] == "stopped"
    under_flock(s.data, GODWIT, "catalogue", "backup", "--output", str(tmp_path / "second"))
    assert (tmp_path / "first").exists() and (tmp_path / "second").exists()


def test_jobs_under_flock_run_beside_an_agent_and_it_starts_beside_them(make_agent):
    a = make_agent()
    assert json.loads(under_flock(a.data, EDGE, "status", "--json"))
    a.kill()
    job = os.open(a.data, os.O_RDONLY)
    try:
        fcntl.flock(job, fcntl.LOCK_EX | fcntl.LOCK_NB)
        a.start()
    finally:
        os.close(job)


@needs_release
def test_a_server_keeps_the_release_out(make_server):
    s = make_server()
    assert TAKEN in second_server(LAST.program(), s)
    assert TAKEN in refusal(LAST.program(), "verify", "--data", s.data)


@needs_release
def test_an_agent_keeps_the_release_out(make_agent):
    assert "in use by another process" in second_agent(LAST.program("godwit-edge"), make_agent())


@needs_release
def test_a_server_of_the_release_keeps_the_present_one_out_even_without_its_lock_file(make_server, monkeypatch):
    monkeypatch.setattr(server, "GODWIT", LAST.program())
    s = make_server()
    assert TAKEN in second_server(GODWIT, s)
    os.unlink(f"{s.data}/lock")
    for _ in range(2):  # A refused start must not leave a file that admits the next.
        assert TAKEN in second_server(GODWIT, s)
    assert json.loads(run(GODWIT, "diagnose", "--data", s.data, "--json", check=False).stdout)["state"] == "well"


@needs_release
def test_an_agent_of_the_release_keeps_the_present_one_out_even_without_its_lock_file(make_agent, monkeypatch):
    monkeypatch.setattr(edge_agent, "EDGE", LAST.program("godwit-edge"))
    a = make_agent()
    assert "in use by another process" in second_agent(EDGE, a)
    os.unlink(f"{a.data}/lock")
    assert "in use by another process" in second_agent(EDGE, a)
