"""Fixtures for tests of the console: a store, a browser and the accessibility checker."""
import pytest

import browser as browser_module
from server import Server, free_port


@pytest.fixture(scope="module")
def axe():
    """Fetched while there is a way out."""
    return browser_module.fetch_axe()


@pytest.fixture(scope="module")
def store(axe):
    with browser_module.own_network():
        s = Server(flags=("--cluster", f"127.0.0.1:{free_port()}"))
        yield s
        s.close()


@pytest.fixture(scope="module")
def browser(store):
    b = browser_module.Browser(store.endpoint)
    yield b
    b.close()
