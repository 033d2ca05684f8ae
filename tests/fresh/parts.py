"""A plugin of pytest that runs one part of these tests: make fresh-test FRESH_PART=NAME

Each test belongs to exactly one part. A skipped test fails its part. The file TAKEN collects the
manual's commands that the parts have run, so that the last part can see whether any is left.
"""
import json
import pathlib
import re

import pytest

# A test belongs to the first part whose pattern is in "FILE::TEST FIXTURE...". Tests that continue
# each other's work must stay together.
PATTERNS = {
    "make-install": r"_make\.py::(?!test_the_static_agent|test_packages|test_make_test)",
    "make-static": r"_make\.py::test_the_static_agent",
    "make-cross": r"_make\.py::test_packages\[(?!make package-packages)",
    "make-package": r"_make\.py::test_packages",
    "make-test-13": r"_make\.py::test_make_test_on_debian_13",
    "make-test": r"_make\.py::",
    "systemd": r"_services\.py::",
    "kubernetes": r"_containers\.py::.* k8s\b",
    "images": r"_containers\.py::(?!.* machine\b)",
    "drop-in": r"_containers\.py::.* minio_image\b",
    "containers": r"_containers\.py::",
    "rest": r"",
}
NAMES = list(PATTERNS)
TAKEN = pathlib.Path("release-check/taken.json")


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
