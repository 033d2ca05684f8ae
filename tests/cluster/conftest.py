"""Fixtures of the cluster tests."""
import contextlib

import pytest

_notes = []


@pytest.fixture
def note(request):
    """Gives a function whose lines stand at the end of the run: figures."""
    return lambda text: _notes.append(f"{request.node.name}: {text}")


def pytest_terminal_summary(terminalreporter):
    for line in _notes:
        terminalreporter.write_line(line)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """What the servers of a cluster said, when its test fails."""
    outcome = yield
    if call.when == "call" and call.excinfo is not None:
        from rig.cluster import cluster
        for each in cluster.living:
            each.suspect = True
            outcome.get_result().sections.append(
                ("servers' logs", each.logs()))


@pytest.fixture(scope="module")
def shared_three():
    from rig.cluster.cluster import Cluster
    with Cluster(3) as c:
        yield c


@pytest.fixture
def healthy(shared_three):
    """Three servers of the module, all alive and one before the test and after
    it."""
    c = shared_three
    yield c
    for member in c.live():
        member.go_on()
    if c.lab.separate:
        c.lab.heal()
    c.start_all()
    c.settle()


@pytest.fixture
def cuttable(healthy):
    if not healthy.lab.separate:
        pytest.skip(f"links cannot be cut here: {healthy.lab.why}")
    return healthy


def is_as_new(c):
    """Three servers with all their drives, and nothing is to be moved."""
    if c.suspect or len(c.lab.hosts) != 3:
        return False
    c.start_all()
    c.settle()
    status = c.members[0].status()["cluster"]
    return (status["layout"]["moves_left"] == 0
            and status["layout"]["degraded"] == 0
            and [d["state"] for d in status["drives"]] == ["up"] * 18
            and all(d["slots"] > 0 for d in status["drives"]))


@pytest.fixture(scope="module")
def handed_on():
    kept = []
    yield kept
    for c in kept:
        c.close()


@pytest.fixture
def three(handed_on):
    """Three servers to be changed. Who leaves them as they were hands them on
    to the next test."""
    from rig.cluster.cluster import Cluster
    c = handed_on.pop() if handed_on else Cluster(
        3, flags=["--repair-after", "3s"])
    yield c
    with contextlib.ExitStack() as left:
        left.callback(c.close)
        if is_as_new(c):
            c.remove_bucket("bkt")
            left.pop_all()
            handed_on.append(c)
