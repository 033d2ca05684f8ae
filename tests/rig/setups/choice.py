"""A plugin of pytest that decides which tests run in the set-up, and gives them its store.

The set-up replaces each Server that a fixture starts, unless that has options which arrange a
store in another way. A server that a test starts in its body stays a single one, such as the far end of a link.
tests/setups-excused.txt lists the rules and the tests that are excused.
"""
from collections.abc import Iterator
from typing import Any

import pytest

from rig import setups
from rig.setups import excused, stores

KIND = stores.BY_NAME[setups.NAME]
EXCUSED = excused.read()
fixtures_with_a_store: set[str] = set()


@pytest.fixture(scope="session", autouse=True)
def prepared_set_up(tmp_path_factory: pytest.TempPathFactory) -> None:
    KIND.prepare(tmp_path_factory.mktemp("set-up"))


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if reason := excused.reason(EXCUSED, setups.NAME, item.path, item.name):
            item.add_marker(pytest.mark.skip(f"excused: {reason}"))


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef: Any) -> Iterator[None]:
    made: list[stores.SetUp] = []
    with stores.replacing_servers(KIND, made):
        yield
    if made:
        fixtures_with_a_store.add(fixturedef.argname)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item: pytest.Function) -> None:
    if not fixtures_with_a_store & set(item.fixturenames):
        setups.excuse("it arranges its own servers, or needs none")
