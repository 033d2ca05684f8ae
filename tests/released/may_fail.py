"""A plugin of pytest that expects the tests in may-fail.txt to fail, so that no line outlives its
reason. It runs among the modules of a release, so it imports nothing of this project."""
from __future__ import annotations

import pathlib
import re
from collections.abc import Generator
from typing import Any

import pytest

LIST = pathlib.Path(__file__).with_name("may-fail.txt")
LISTED = ("listed in", LIST.name)
KINDS = "corrected|reworded|internals"
# What made a result wrong: a page of the release's manual, the manual of S3, or its effect on data.
GROUNDS = r"docs/\S+\.(?:md|yaml)|README\.md|S3|loss|disclosure"


def parse(line: str) -> tuple[str, str]:
    """Returns the PATH::TEST of a line, and its reason."""
    found = re.fullmatch(rf"(tests/\S+\.py::.+?) +(({KINDS})(?: \((.*?)\))?: \S.*)", line)
    if not found:
        raise ValueError(f"expected PATH::TEST {KINDS}: what has changed")
    test, reason, kind, ground = found.groups()
    if kind == "corrected" and not re.fullmatch(GROUNDS, ground or ""):
        raise ValueError("say why the result was wrong: corrected (docs/PAGE.md), (S3), (loss) or (disclosure)")
    return test, reason


def read(path: pathlib.Path = LIST) -> dict[str, str]:
    """Returns the reason for each PATH::TEST."""
    reasons = {}
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        try:
            test, reason = parse(line)
        except ValueError as error:
            raise ValueError(f"{path}:{number}: {error}") from None
        reasons[test] = reason
    return reasons


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    reasons = read()
    for item in items:
        name = f"tests/{item.nodeid}"
        if reason := reasons.get(name) or reasons.get(name.partition("[")[0]):
            item.add_marker(pytest.mark.xfail(reason=f"failed as listed, {reason}"))
            item.user_properties.append(LISTED)


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Unlike a strict xfail, this tells what to do."""
    report = (yield).get_result()
    if report.when == "call" and report.passed and LISTED in item.user_properties:
        report.outcome = "failed"
        report.longrepr = "This test passes. Remove its line from may-fail.txt, or name the [parameters] that fail."
        del report.wasxfail
