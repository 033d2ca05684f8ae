"""Goal: the recipes of docs/operate/SIGNIN.md let the right people in, and nobody else.

Method: a provider on this machine has the claims and habits that each real one documents.
"""
import json
import os

import pytest

from rig.access.issuer import Issuer
from rig.access.keycloak import Keycloak
from rig.access.signin import Documents, Session, by_console, by_token, refusal, run_section, with_photos
from rig.server import Server

GOOGLE = "https://accounts.google.com"


@pytest.fixture(scope="module")
def store():
    s = with_photos(Server())
    yield s
    s.close()


@pytest.fixture
def issuer(store):
    i = Issuer()
    i.client, i.secret = "CLIENT", "s"
    yield i
    store.cli("provider", "rm", i.url, check=False)
    i.stop()


def rights(store, reply):
    return Session(store.raw(), reply).may() if reply.status == 200 else refusal(reply)[0]


def may(store, token):
    return rights(store, by_token(store.raw(), token, RoleArn="arn:minio:iam:::role/any", RoleSessionName="sdk"))


def may_in_console(store, name, issuer, **person):
    issuer.person = person
    return rights(store, by_console(store.raw(), name, issuer))


def test_every_command_of_the_page_is_in_a_section_that_is_run():
    docs = Documents()
    assert docs.commands["SIGNIN.md"] == [
        command for heading in ("Keycloak", "Entra", "Okta", "Google", "Active Directory",
                                "Kubernetes service accounts", "GitHub Actions")
        for command in docs.section("SIGNIN.md", heading)]


def test_keycloak(store, issuer, tmp_path):
    claims = {"sub": "5b3cf6a1-0c4e-4b5e-9d0a-6a1f2f0c7e11", "typ": "ID", "azp": "godwit",
              "preferred_username": "ann", "email_verified": False}
    token = issuer.token(groups=["storage-admins"], **claims)
    assert "consoleAdmin" in run_section(store, "Keycloak", issuer.url, tmp_path, secret="s",
                                         token=token)
    assert may(store, token) == "get put admin"
    assert may(store, issuer.token(groups=["staff"], **claims)) == "AccessDenied"


@pytest.mark.slow
@pytest.mark.skipif("KEYCLOAK" not in os.environ, reason="KEYCLOAK must name the folder of a Keycloak")
def test_a_real_keycloak(store, tmp_path):
    with Keycloak(tmp_path, {"ann": "storage-admins", "bob": "staff"}) as real:
        assert "consoleAdmin" in run_section(store, "Keycloak", real.url, tmp_path, secret=real.secret,
                                             token=real.token("ann"))
        for user, allowed in ("ann", "get put admin"), ("bob", "AccessDenied"):
            assert may(store, real.token(user)) == allowed
            assert may_in_console(store, "corp", real, username=user) == allowed


def test_entra(store, issuer, tmp_path):
    run_section(store, "Entra", issuer.url, tmp_path, secret="s")
    claims = {"aud": "CLIENT", "sub": "AAAAAAAAAAAAAAAAAAAAAIkzqFVrSaSaFHy782bbtaQ",
              "oid": "00000000-0000-0000-66f3-3332eca7ea81", "ver": "2.0",
              "_claim_names": {"groups": "src1"}, "_claim_sources": {"src1": {}}}
    assert may(store, issuer.token(roles=["Storage.Write"], **claims)) == "get put"
    assert may(store, issuer.token(**claims)) == "AccessDenied"
    assert may_in_console(store, "entra", issuer, roles=["Storage.Write"], **claims) == "get put"


def test_okta(store, issuer, tmp_path):
    run_section(store, "Okta", issuer.url, tmp_path, secret="s")
    claims = {"sub": "00u1a2b3c4d5e6f7g8h9", "ver": 1, "amr": ["pwd"], "preferred_username": "ann@example.org"}
    assert may_in_console(store, "okta", issuer, groups=["Everyone", "storage-users"], **claims) == "get put"
    assert may_in_console(store, "okta", issuer, groups=["Everyone"], **claims) == "AccessDenied"


def test_googles_other_hosts_are_called_only_if_they_are_named(store, issuer, tmp_path):
    issuer.spread("127.0.0.2", "127.0.0.3")
    run_section(store, "Google", issuer.url, tmp_path, secret="s")
    for hosts, missing, path in ("", "127.0.0.2", "/keys"), ("127.0.0.2,127.0.0.3:1", "127.0.0.3", "/token"):
        store.cli("provider", "set", "google", "--hosts", hosts)
        assert f"add {missing}:" in refusal(by_console(store.raw(), "google", issuer))[1]
        assert path not in issuer.asked
    for settings in ["127.0.0.2, 127.0.0.3"], ["127.0.0.3", "--jwks", issuer.key_url, "--console"]:
        store.cli("provider", "set", "google", "--hosts", *settings)
        assert may_in_console(store, "google", issuer, hd="example.org") == "get"


def test_google_vouches_only_for_its_own_addresses(store, issuer, tmp_path):
    run_section(store, "Google", GOOGLE, tmp_path, secret="s")
    assert "google" in json.loads(store.raw().request("GET", path="/-/console/sign-in", sign=False).body)["providers"]
    (tmp_path / "keys").write_text(json.dumps(issuer.key_set()))  # With these, Google is never called.
    store.cli("provider", "set", "google", "--no-console", "--jwks", str(tmp_path / "keys"))
    store.cli("provider", "map", "google", "--claim", "email=bob@gmail.com", "--attach", "writeonly")
    ann = {"iss": GOOGLE, "aud": "CLIENT", "sub": "110000000000000000001", "email": "ann@example.org",
           "email_verified": True, "hd": "example.org"}
    for other, allowed in (({}, "get put admin"), ({"iss": "accounts.google.com"}, "get put admin"),
                           ({"email": "bob@example.org"}, "get"), ({"hd": None}, "AccessDenied"),
                           ({"hd": None, "email": "bob@gmail.com"}, "put")):
        assert may(store, issuer.token(**ann | other)) == allowed, other
    store.cli("provider", "rm", "google")


def test_kubernetes(store, issuer, tmp_path):
    def token(namespace):
        return issuer.token(aud=["godwit"], sub=f"system:serviceaccount:{namespace}:app", **{
            "kubernetes.io": {"namespace": namespace, "serviceaccount": {"name": "app"}}})
    run_section(store, "Kubernetes service accounts", issuer.url, tmp_path,
                jwks_json=json.dumps(issuer.key_set()))
    assert (may(store, token("prod")), may(store, token("prod2"))) == ("get put", "AccessDenied")
    store.cli("provider", "map", "k8s", "--claim", "kubernetes.io.namespace=prod2",
              "--attach", "readonly")
    assert may(store, token("prod2")) == "get"
    assert issuer.asked == []


def test_github(store, issuer, tmp_path):
    run_section(store, "GitHub Actions", issuer.url, tmp_path)
    for repository, allowed in (("acme/site", "put"), ("acme/site2", "AccessDenied"),
                                ("acme@1234/shop@5678", "put"), ("acme@4321/shop@8765", "AccessDenied")):
        assert may(store, issuer.token(sub=f"repo:{repository}:ref:refs/heads/main")) == allowed
