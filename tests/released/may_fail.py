"""A plugin of pytest that lets the tests in may-fail.txt fail. It runs among the modules of a
release, so it imports nothing of this project."""
from __future__ import annotations

import gc
import pathlib
import re
import sys

import pytest

LIST = pathlib.Path(__file__).with_name("may-fail.txt")
KINDS = "corrected|reworded|internals"


def read() -> dict[str, str]:
    """Returns the reason for each PATH::TEST."""
    reasons = {}
    for number, line in enumerate(LIST.read_text(encoding="utf-8").splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        found = re.fullmatch(rf"(tests/\S+\.py::.+?) +((?:{KINDS}): \S.*)", line)
        if not found:
            raise ValueError(f"{LIST}:{number}: expected PATH::TEST {KINDS}: what has changed")
        reasons[found[1]] = found[2]
    return reasons


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    reasons = read()
    for item in items:
        name = f"tests/{item.nodeid}"
        if reason := reasons.get(name) or reasons.get(name.partition("[")[0]):
            item.add_marker(pytest.mark.xfail(reason=f"failed as listed, {reason}"))


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """In release 0.4.0 a test that fails leaves its load running. The next test's cluster gets
    the same addresses, and would receive those requests."""
    history = sys.modules.get("rig.cluster.history")
    if history is None or report.passed:
        return
    for each in gc.get_objects():
        if type(each) is history.Load:
            each.ending.set()
