"""A person signs in to the console with a key, an identity provider or a directory.

The server and the browser are set up by console_fixtures.py.
"""
import json

import pytest

from rig.console import console_fixtures
from rig.s3.s3http import S3
from rig.server import free_port
from rig.access.signin import PATIENT
from rig.util import eventually

from rig.access.issuer import Issuer
from rig.access.slapd import Slapd, person, person_dn

axe = console_fixtures.axe
store = console_fixtures.store
browser = console_fixtures.browser


# ---- keys ----

def test_a_wrong_secret_is_told_and_nothing_is_kept(store, browser):
    access, secret = store.credentials
    browser.sign_in(access, secret[::-1])
    browser.sees("The secret key is wrong.", "form")
    browser.fill(access="GWNOBODY", secret=secret)
    browser.press("Sign in")
    browser.sees("This access key does not exist.", "form")
    assert browser.run("return sessionStorage.length") == 0
    browser.heard_refusal(403)


def test_only_keys_that_end_are_kept(store, browser):
    access, secret = store.credentials
    browser.sign_in(access, secret)
    browser.find("nav#menu")
    kept = browser.run("return JSON.stringify([{...sessionStorage}, "
                       "{...localStorage}, document.cookie])")
    assert secret not in kept and "until" in kept


# ---- identity providers; these come last, because they change the sign-in page ----

@pytest.fixture(scope="module")
def issuer(store):
    """The provider "corp" and the directory "office", with a rule each."""
    corp, office = Issuer(algorithm="ES256"), Slapd(free_port(), free_port())
    office.add(person("jörg"))
    # After a restart, the server refuses providers until it knows its cluster's format.
    eventually(lambda: store.raw().request("POST", path="/-/providers", body=b"{}").status == 400,
               120)
    for words in (
            ["add", "corp", "--oidc", corp.url, "--client-id", "godwit", *PATIENT],
            ["map", "corp", "--claim", "groups=admins", "--attach", "consoleAdmin"],
            ["add", "programs", "--oidc", corp.url + "/2", "--client-id", "x", "--no-console"],
            ["add", "office", *office.flags(), *PATIENT],
            ["map", "office", "--user", person_dn("jörg"), "--attach", "readonly"]):
        store.cli("provider", *words)
    store.client().create_bucket(Bucket="a-shared")
    yield corp
    office.close()
    corp.stop()


def open_console(browser, rest=""):
    browser.run("try { sessionStorage.clear() } catch {}")
    browser.driver.get("about:blank")
    browser.driver.get(f"{browser.base}/-/console{rest}")
    browser.sees("Sign in with corp")


def test_the_sign_in_page_offers_every_way_and_fits(store, browser, issuer):
    open_console(browser)
    assert browser.run("return [...document.querySelectorAll('button')].map((b) => b.innerText)"
                       ) == ["Sign in with corp", "Sign in with office", "Sign in"]
    for size in "phone", "desktop":
        browser.resize(size)
        browser.picture(f"{size}-sign-in-providers")
        assert browser.too_wide() == []


def test_a_provider_signs_in_and_signing_out_ends_the_session(store, browser, issuer):
    issuer.person = {"groups": ["admins"], "sub": "1234", "preferred_username": "ann"}
    open_console(browser, "#/buckets")
    browser.press("Sign in with corp")
    browser.sees("a-shared", "main")
    assert browser.text(".me .name") == "ann"
    assert browser.driver.current_url == f"{store.console_endpoint}/-/console#/buckets"
    kept = json.loads(browser.run("return sessionStorage.getItem('godwit-session')"))

    def read():
        return S3("127.0.0.1", store.port, kept["access"], kept["secret"]).request(
            "GET", "a-shared", headers=[("x-amz-security-token", kept["token"])])
    assert read().status == 200
    browser.press("Sign out")
    browser.sees("Sign in with corp")
    assert browser.run("return sessionStorage.length") == 0
    eventually(lambda: read().code == "InvalidAccessKeyId", 120)


def test_a_refused_sign_in_is_explained(store, browser, issuer):
    open_console(browser, "?code=x&state=y")
    browser.sees("This sign-in was not started in this tab.")
    for issuer.person, words in ((None, "corp refused the sign-in: access_denied"),
                                 ({"groups": ["guests"]}, "the provider corp has no sign-in rule")):
        browser.press("Sign in with corp")
        browser.sees(words)
    assert browser.run("return sessionStorage.length") == 0


def test_the_directory_signs_in_and_an_ended_session_shows_the_page(store, browser, issuer):
    open_console(browser)
    browser.fill(user="Jörg", password="wrong")
    browser.press("Sign in with office")
    browser.sees("The user name or password is wrong.")
    browser.fill(password="jörg-password")
    browser.press("Sign in with office")
    browser.sees("a-shared", "main")
    assert (browser.text(".me .name"), browser.text("nav#menu")) == ("jörg", "Buckets")
    assert "password" not in browser.run("return JSON.stringify({...sessionStorage})")
    store.cli("provider", "unmap", "office", "--user", person_dn("jörg"))
    browser.driver.refresh()
    browser.sees("Your session has expired or was ended.")
    browser.sees("Sign in with office")


def test_a_person_makes_and_deletes_a_key(store, browser, issuer):
    store.cli("provider", "map", "corp", "--claim", "sub=keeper", "--attach", "readonly")
    store.cli("provider", "set", "corp", "--keys")
    issuer.person = {"sub": "keeper"}
    open_console(browser, "#/keys")
    browser.press("Sign in with corp")
    browser.press("Create a key for yourself")
    browser.press("Create")
    browser.sees("Copy the secret key now.")
    key, = (k["access_key"] for k in json.loads(store.cli("key", "ls", "--json").stdout)["keys"]
            if k["user"] == "/person:corp:keeper")
    browser.driver.refresh()
    browser.press(f"Delete {key}")
    browser.press("Delete")
    eventually(lambda: key.encode() not in store.cli("key", "ls").stdout, 120)
    store.cli("provider", "set", "corp", "--no-keys")
