"""Fixtures for tests of the console: a store, a browser and the accessibility checker."""
import io
import tarfile

import pytest

from rig.console import browser as browser_module
from rig.server import Server, free_port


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
    b = browser_module.Browser(store.console_endpoint)
    yield b
    b.close()


@pytest.fixture
def page(browser, store):
    """The browser, signed in."""
    if not browser.run("return sessionStorage.length"):
        browser.sign_in(*store.credentials)
        browser.find("nav#menu")
    browser.complaints()
    yield browser
    assert browser.complaints() == []


def put_many(s3, bucket, keys):
    """Store empty objects with one request."""
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w") as t:
        for key in keys:
            t.addfile(tarfile.TarInfo(key))
    s3.put_object(Bucket=bucket, Key="x.tar", Body=tar.getvalue(),
                  Metadata={"snowball-auto-extract": "true"})


def names_shown(page):
    return page.run("return [...document.querySelectorAll('a.main')]"
                    ".map((a) => a.textContent)")
