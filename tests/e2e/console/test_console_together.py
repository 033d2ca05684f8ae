"""Goal: the console works in a cluster with HTTPS, for people from OpenID Connect and LDAP, and with a real broker and a real MinIO.

Method: three servers with --tls auto, and one browser that goes from one to the other. The directory is OpenLDAP,
and the broker Mosquitto. What the console has set up is checked at the far end.
"""
import contextlib
import json
import os

import pytest

from model import peers
from rig.access.issuer import Issuer
from rig.access.signin import PATIENT
from rig.access.slapd import Slapd, person, person_dn
from rig.cluster.tls_cluster import start_cluster
from rig.console import browser as browser_module
from rig.console.console_fixtures import names_shown
from rig.events import brokers
from rig.remotes import other_stores
from rig.s3.s3http import S3
from rig.server import free_port
from rig.util import eventually, need


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        stack.enter_context(browser_module.own_network())
        yield start_cluster(stack, str(tmp_path_factory.mktemp("cluster")), [], [{}] * 3)


@pytest.fixture(scope="module")
def browser(servers):
    b = browser_module.Browser(servers[0].endpoint)
    yield b
    b.close()


@pytest.fixture
def page(browser):
    browser.complaints()
    yield browser
    assert browser.complaints() == []


def order(server, *words):
    return server.cli(*words, env={"GODWIT_CA_BUNDLE": server.tls_ca})


def sign_in_page(page, server):
    page.run("try { sessionStorage.clear() } catch {}")
    page.driver.get("about:blank")
    page.base = server.endpoint
    page.driver.get(f"{page.base}/-/console")


def as_root(page, server):
    sign_in_page(page, server)
    page.sign_in(*server.credentials)
    page.find("nav#menu")


def upload(page, bucket, path, body):
    path.write_bytes(body)
    page.go(f"#/objects/{bucket}")
    page.find("input[type=file]").send_keys(str(path))
    page.sees(f"Uploaded {path.name}.")


def test_a_person_from_openid_connect_uploads_and_signs_out_of_all_servers(page, servers, tmp_path):
    first, second, third = servers
    corp = Issuer(algorithm="ES256")
    try:
        order(first, "provider", "add", "corp", "--oidc", corp.url, "--client-id", "godwit", *PATIENT)
        order(first, "provider", "map", "corp", "--claim", "groups=staff", "--attach", "readwrite")
        first.client().create_bucket(Bucket="shared")
        corp.person = {"groups": ["staff"], "sub": "1", "preferred_username": "ann"}
        sign_in_page(page, second)
        page.press("Sign in with corp")
        page.sees("ann", ".me .name")
        assert page.driver.current_url.startswith(f"https://127.0.0.1:{second.port}/")
        body = os.urandom(9 << 20)  # in parts
        upload(page, "shared", tmp_path / "film", body)

        kept = json.loads(page.run("return sessionStorage.getItem('godwit-session')"))
        elsewhere = S3(third.host, third.port, kept["access"], kept["secret"], ca=third.tls_ca)

        def read():
            return elsewhere.request("GET", "shared", "film", headers=[("x-amz-security-token", kept["token"])])
        assert read().body == body
        page.press("Sign out")
        eventually(lambda: read().code == "InvalidAccessKeyId", 120)
    finally:
        corp.stop()


def test_a_person_from_ldap_gets_the_rights_of_the_rule(page, servers):
    first, _, third = servers
    office = Slapd(free_port(), free_port())
    try:
        office.add(person("jörg"))
        order(first, "provider", "add", "office", *office.flags(), *PATIENT)
        order(first, "provider", "map", "office", "--user", person_dn("jörg"), "--attach", "readonly")
        first.client().create_bucket(Bucket="library")
        first.raw().put("library", "book", b"the text")
        sign_in_page(page, third)
        page.fill(user="jörg", password="jörg-password")
        page.press("Sign in with office")
        page.press("library")
        page.until(lambda: names_shown(page) == ["book"], "the objects")
        assert "Upload" not in page.text("main")
        page.press("book")
        page.sees("the text", "pre")
        page.complaints()  # of the parts of this page that the rule does not allow
    finally:
        office.close()


def test_an_upload_reaches_a_broker(page, servers, tmp_path):
    need("mosquitto")
    servers[0].client().create_bucket(Bucket="loud")
    with brokers.Mosquitto() as broker:
        as_root(page, servers[1])
        page.go("#/events")
        page.press("Add a target")
        page.fill(name="mqtt", url=broker.url(), password=brokers.PASSWORD)
        page.press("Add")
        page.settled()
        page.go("#/bucket/loud")
        page.press("Add notification")
        page.fill(suffix=".jpg")
        page.press("Add")
        page.sees(".jpg", '[aria-label="Event notifications"]')
        for name in "note.txt", "cat.jpg":
            upload(page, "loud", tmp_path / name, b"x")
        keys = brokers.wait(lambda: [m["Key"] for m in broker.messages() if "Records" in m], "the event")
        assert set(keys) == {"loud/cat.jpg"}
        page.go("#/events")
        page.sees("ok", "tbody .badge")


def test_a_bucket_is_linked_to_minio(page, servers, tmp_path):
    servers[0].client().create_bucket(Bucket="photos")
    servers[0].raw().put("photos", "old", b"before the link")
    with other_stores.minio(peers.find_or_skip("minio")) as minio:
        def stored():
            return {o["Key"]: minio.s3.get_object(Bucket="copies", Key=o["Key"])["Body"].read()
                    for o in minio.s3.list_objects_v2(Bucket="copies").get("Contents", [])}
        as_root(page, servers[2])
        page.go("#/replication")
        page.press("Add a remote")
        page.fill(name="minio", url=minio.url, access_key=other_stores.KEYS[0], secret=other_stores.KEYS[1])
        page.press("Add")
        page.press("Link a bucket")
        page.choose(bucket="photos", target="A new bucket…")
        page.fill(target="copies")
        page.press("Review")
        page.press("Link")
        page.sees("to minio/copies", "table")
        upload(page, "photos", tmp_path / "new", b"after the link")
        eventually(lambda: stored() == {"old": b"before the link", "new": b"after the link"}, 120)
        page.go("#/replication")
        page.until(lambda: "up to date" in page.text("table"), "an empty queue", 120)
        page.press("Unlink photos")
        page.press("Unlink")
        page.sees("No bucket is linked yet")
