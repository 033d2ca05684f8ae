"""A plugin of pytest that runs one part of these tests: make fresh-test FRESH_PART=NAME

Each test belongs to exactly one part. A skipped test fails its part. The file TAKEN collects the
manual's commands that the parts have run, so that the last part can see whether any is left.
"""
import json
import re

import pytest

from .part_names import NAMES, PATTERNS, TAKEN


def part_of(item) -> str:
    text = " ".join([item.nodeid, *item.fixturenames])
    return next(name for name, pattern in PATTERNS.items() if re.search(pattern, text))


def pytest_addoption(parser):
    parser.addoption("--part", choices=NAMES)


def pytest_collection_modifyitems(config, items):
    items[:] = [item for item in items if part_of(item) == config.option.part]


def pytest_sessionfinish(session):
    if session.config.pluginmanager.get_plugin("terminalreporter").stats.get("skipped"):
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


@pytest.fixture(scope="session", autouse=True)
def commands_of_other_parts(docs):
    if TAKEN.exists():
        docs.taken |= set(map(tuple, json.loads(TAKEN.read_text())))
    yield
    TAKEN.parent.mkdir(exist_ok=True)
    TAKEN.write_text(json.dumps(sorted(docs.taken)))
