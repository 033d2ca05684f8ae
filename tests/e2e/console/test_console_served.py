"""How the server serves the console: its files, its address, and callers who guess keys.

These tests need no browser.
"""
import gzip
import os
import time
import urllib.error
import urllib.request
from urllib.parse import urlsplit

import pytest

from rig import ROOT
from rig.s3.raw_requests import get
from rig.s3.s3http import S3
from rig.server import Server, free_port

FILES = os.path.join(ROOT, "console")


@pytest.fixture(scope="module")
def store():
    s = Server()
    yield s
    s.close()


# ---- the files ----

def test_every_file_is_served_packed(store):
    for name in set(os.listdir(FILES)) - {"live"}:
        reply = get(store, f"/-/console/{name}")
        assert reply.status == 200, name
        assert reply.headers["Content-Encoding"] == "gzip"
        with open(os.path.join(FILES, name), "rb") as file:
            content = file.read()
        assert gzip.decompress(reply.read()) == content
        again = get(store, f"/-/console/{name}",
                    **{"If-None-Match": reply.headers["ETag"]})
        assert again.status == 304
    for path in "/-/console/../control", "/-/console/x", "/-/console/live/main.js", "/-/consoles":
        assert get(store, path).status == 404


def test_the_sandbox_of_an_object_depends_only_on_its_type(store):
    """A cache may answer a later request of another kind."""
    raw = S3(store.host, urlsplit(store.console_endpoint).port, *store.credentials)
    store.client().create_bucket(Bucket="pages")
    active = "image/svg+xml", "Text/HTML", "text/xsl", "unknown/unknown", "page"
    for kind in *active, "image/png", "application/pdf":
        raw.put("pages", "k", b"<html>", {"Content-Type": kind})
        for headers in {}, {"Accept": "image/*"}, {"Accept": "text/html"}:
            reply = raw.request("GET", path="/pages/k", headers=headers)
            policy = reply.headers.get("content-security-policy", "")
            assert (reply.status, policy.startswith("sandbox ")) == (200, kind in active), kind


def test_the_page_allows_nothing_from_elsewhere(store):
    headers = get(store, "/-/console").headers
    policy = headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy
    assert "frame-ancestors 'none'" in policy
    assert "unsafe" not in policy and "http" not in policy
    assert headers["X-Content-Type-Options"] == "nosniff"


# ---- who asks too often, and from where ----

def test_who_types_the_address_finds_it(store):
    reply = get(store, "/", Accept="text/html,*/*")
    assert reply.url == f"{store.console_endpoint}/-/console"
    assert get(store, "/").status == 403


def test_who_guesses_waits_and_nobody_else(store):
    """What is held back comes a second late; unit tests have the counting."""
    bad = S3("127.0.0.1", store.port, store.credentials[0], "wrong")
    late = False
    for _ in range(1000):
        begun = time.monotonic()
        assert bad.request("GET", path="/").status == 403
        late = time.monotonic() - begun >= 1
        if late:
            break
    assert late
    assert store.raw().request("GET", path="/").status == 200


def test_the_console_may_have_a_listener_of_its_own(make_server):
    port = free_port()
    s = make_server("--admin-listen", f"127.0.0.1:{port}")
    for path, status in (("console", 404), ("metrics", 404), ("status", 404),
                         ("live", 200), ("ready", 200)):
        assert get(s, f"/-/{path}").status == status, path
    other = f"http://127.0.0.1:{port}"
    assert urllib.request.urlopen(f"{other}/-/console").status == 200
    assert b"godwit_ready 1" in urllib.request.urlopen(f"{other}/-/metrics").read()
    s.client(endpoint=other).create_bucket(Bucket="either")
    assert [b["Name"] for b in s.client().list_buckets()["Buckets"]] == ["either"]
    assert b"Catalogue" in s.cli("status", "--data", s.data,
                                 env={"GODWIT_ENDPOINT": ""}).stdout
