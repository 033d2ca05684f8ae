"""Goal: people who sign in can have access keys, which never allow more than the
person may (M7) and end with the person's rights (M6). Keys, sign-in and MinIO's admin
API hold on every server of a cluster, also when its leader dies.

Method: a provider of the test and Debian's slapd; one server, and three on loopback.
"""
import contextlib
import json
import time

import pytest
from botocore.credentials import Credentials

from rig.access import sealed_body
from rig.access.access_keys import DENIED, UNKNOWN, Key, allow, document
from rig.access.minio_admin import Admin
from rig.s3.s3http import S3
from rig.server import Server, free_port
from rig.access.signin import PATIENT, Session, by_password, by_token, refusal, signed_sts, with_photos
from rig.access.users import code
from rig.util import eventually

from rig.access.issuer import Issuer
from rig.access.slapd import ADMIN, BASE, READER, READER_PASSWORD, Slapd, group, group_dn, person, person_dn

OWN = {"own": ""}


@pytest.fixture(scope="module")
def issuer():
    i = Issuer(algorithm="ES256")
    yield i
    i.stop()


@pytest.fixture(scope="module")
def slapd():
    with contextlib.closing(Slapd(free_port(), free_port())) as s:
        yield s


def add_corp(store, issuer):
    store.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit",
              "--keys", *PATIENT)
    for name, policy in ("readers", "readonly"), ("admins", "consoleAdmin"):
        store.cli("provider", "map", "corp", "--claim", f"groups={name}", "--attach", policy)


@pytest.fixture(scope="module")
def store(issuer):
    with contextlib.closing(with_photos(Server(flags=["--minio-admin"]))) as s:
        add_corp(s, issuer)
        yield s


@pytest.fixture(scope="module")
def root(store):
    return Key(store, *store.credentials)


@pytest.fixture
def sign_in(store, issuer):
    def session(name, *groups, **more):
        return Session(store.raw(), by_token(
            store.raw(), issuer.token(sub=name, groups=list(groups)), **more))
    return session


def post(session, query=OWN, **body):
    return session.request("POST", "/-/keys", query=query, body=json.dumps(body).encode())


def key_in(store, reply):
    assert reply.status == 200, reply
    made = json.loads(reply.body)
    return Key(store, made["access_key"], made["secret_key"])


def may(raw):
    """What a key may do with photos/x, or that it is unknown."""
    codes = {"get": raw.get("photos", "x").code, "put": raw.put("photos", "x", b"x").code}
    return UNKNOWN if UNKNOWN in codes.values() else " ".join(
        what for what in codes if codes[what] is None)


def states(root, name):
    keys = json.loads(root.admin("GET", "keys", {"all": ""}).body)["keys"]
    return [key["state"] for key in keys if key["user"] == f"/person:{name}"]


def test_a_key_follows_the_last_sign_in_and_the_rules(store, root, issuer, sign_in):
    first = sign_in("ann", "admins")
    key = key_in(store, post(first))
    narrow = key_in(store, post(first, key_policy=document(allow("s3:PutObject"))))
    session = key.session("get_session_token")
    assert key.client("sts").get_caller_identity()["Arn"] == first.arn
    assert (may(key.raw), may(narrow.raw), session.put("x")) == ("get put", "put", "OK")
    sign_in("ann", "readers")
    assert (may(key.raw), may(narrow.raw), session.put("x")) == ("get", "", DENIED)
    assert may(key_in(store, post(first)).raw) == "get"  # an older session widens nothing
    for claims in {"groups": []}, {"_claim_names": {"groups": "src1"}}:
        assert refusal(by_token(store.raw(), issuer.token(sub="ann", **claims)))[0] == DENIED
        assert may(key.raw) == session.put("x") == UNKNOWN
        assert states(root, "corp:ann") == ["disabled"] * 3
        sign_in("ann", "readers").sign_out()
        assert may(key.raw) == "get"
    store.cli("provider", "map", "corp", "--claim", "groups=readers", "--attach", "writeonly")
    assert may(key.raw) == "put"
    store.cli("provider", "map", "corp", "--claim", "groups=readers", "--attach", "readonly")
    store.cli("provider", "set", "corp", "--no-keys")
    assert may(key.raw) == UNKNOWN and b"--keys" in post(first).body
    store.cli("provider", "set", "corp", "--keys")
    store.restart(kill=True)
    assert may(key.raw) == "get"
    store.cli("key", "rm", key.access)
    assert may(key.raw) == UNKNOWN and states(root, "corp:ann") == ["active"] * 2


def test_an_older_token_does_not_restore_the_rights_of_keys(store, issuer, sign_in):
    older = issuer.token(sub="zoe", groups=["admins"], iat=int(time.time()) - 60)
    key = key_in(store, post(sign_in("zoe", "admins")))
    sign_in("zoe", "readers")
    assert Session(store.raw(), by_token(store.raw(), older)).may() == "get"
    assert may(key.raw) == "get"


def test_only_the_person_gives_a_key_a_new_secret(store, root, sign_in):
    key = key_in(store, post(sign_in("lea", "admins")))
    for caller in root, key:
        assert Admin(store, caller.access, caller.secret).refusal(
            "POST", "update-service-account", {"newSecretKey": "another-secret"},
            accessKey=key.access) == (403, DENIED)
    assert may(key.raw) == "get put"


def test_policies_know_the_claims_of_a_keys_person(store, root, sign_in):
    root.client("iam").create_policy(PolicyName="home", PolicyDocument=document(
        allow("s3:PutObject", "arn:aws:s3:::photos/${jwt:sub}/*"),
        {"Effect": "Deny", "Action": "godwit:AdminKeyRemove", "Resource": "*"}))
    store.cli("provider", "map", "corp", "--claim", "groups=homes", "--attach", "home")
    session = sign_in("eve", "homes")
    key = key_in(store, post(session))
    assert (key.put("eve/a"), key.put("ann/a")) == ("OK", DENIED)
    assert session.request("DELETE", "/-/keys", query={
        **OWN, "access_key": key.access}).code == DENIED


def test_people_manage_only_their_own_keys(store, root, sign_in):
    bob, kim = sign_in("bob", "readers"), sign_in("kim", "readers")

    def cli(*words):
        return json.loads(store.cli("key", *words, "--own", "--json", env={
            "AWS_ACCESS_KEY_ID": bob.keys.access_key, "AWS_SESSION_TOKEN": bob.keys.token,
            "AWS_SECRET_ACCESS_KEY": bob.keys.secret_key}).stdout or "null")
    assert cli("ls") == {"keys": []}
    old = cli("add", "--expires", "90d")
    assert old["name"] == "/person:corp:bob"
    for other in old["access_key"], root.access, root.make(name="root").access, "GWNONE":
        for reply in post(kim, rotate=other), kim.request(
                "DELETE", "/-/keys", query={**OWN, "access_key": other}):
            assert reply.status == 404 and b"you have no such" in reply.body
    for others in {"user": "root"}, {"all": ""}:
        assert b"cannot be combined with own" in kim.request("GET", "/-/keys", query=OWN | others).body
    assert kim.request("GET", "/-/keys", query={"own": "false", "all": ""}).code == DENIED
    assert post(kim, name="root").status == 400
    assert post(kim, query={}, name="root").code == DENIED
    assert kim.request("GET", "/-/users", query=OWN).code == DENIED
    assert post(sign_in("kim", "readers", Policy=document(allow("*")))).code == DENIED
    assert root.admin("POST", "keys", rotate=old["access_key"]).code == DENIED
    assert root.admin("GET", "keys", OWN).code == DENIED
    new = cli("rotate", old["access_key"])
    cli("rm", old["access_key"])
    assert [key["access_key"] for key in cli("ls")["keys"]] == [new["access_key"]]


def test_a_key_gets_no_credentials_that_its_person_cannot(store, root, sign_in):
    role = root.client("iam").create_role(RoleName="wide", AssumeRolePolicyDocument=document(
        {"Effect": "Allow", "Principal": "*", "Action": "sts:AssumeRole"}))["Role"]["Arn"]
    key = key_in(store, post(sign_in("max", "admins")))
    assert key.admin("GET", "users").status == 200
    assert code(key.session, "assume_role", RoleArn=role, RoleSessionName="ab") == DENIED
    assert code(key.client("iam").list_users) == DENIED
    for query, body in (OWN, {"expires": "1d"}), ({}, {"rotate": key.access, "expires": "1d"}):
        assert key.admin("POST", "keys", query, **body).code == DENIED
    later = Session(key.raw, signed_sts(key.raw, Credentials(key.access, key.secret),
                                        "GetSessionToken"))
    assert post(later).code == DENIED


def test_keys_end_when_the_directory_drops_a_person(store, root, slapd):
    names = ["deleted", "disabled", "moved", "promoted", "stays"]
    slapd.add(*map(person, names), group("staff", *map(person_dn, names)), group("writers"))
    store.cli("provider", "add", "office", *slapd.flags(), "--keys", "--recheck", "1s", *PATIENT)
    for name, policy in ("staff", "readonly"), ("writers", "writeonly"):
        store.cli("provider", "map", "office", "--group", group_dn(name), "--attach", policy)
    sessions = {name: Session(store.raw(), by_password(store.raw(), name)) for name in names}
    keys = {name: key_in(store, post(sessions[name])).raw for name in names[1:]}
    secret = sessions["deleted"].keys.secret_key  # as `mc idp ldap accesskey create-with-login`
    reply = sessions["deleted"].request("PUT", "/minio/admin/v3/idp/ldap/add-service-account",
                                        body=sealed_body.seal(secret, b"{}"))
    made = json.loads(sealed_body.unseal(secret, reply.body))["credentials"]
    keys["deleted"] = S3("127.0.0.1", store.port, made["accessKey"], made["secretKey"])
    assert {may(key) for key in keys.values()} == {"get"}

    slapd.delete(person_dn("deleted"))
    slapd.replace(person_dn("disabled"), "userAccountControl", "514")
    slapd.replace(group_dn("staff"), "member", [person_dn(n) for n in names if n != "moved"])
    slapd.replace(group_dn("writers"), "member", [ADMIN, person_dn("promoted")])
    eventually(lambda: [may(keys[name]) for name in names] == [
        UNKNOWN, UNKNOWN, UNKNOWN, "get put", "get"], 120)
    assert [states(root, f"office:{name}") for name in names[:3]] == [[], [], ["disabled"]]
    slapd.add(person("deleted"))  # a namesake
    assert Session(store.raw(), by_password(store.raw(), "deleted")).may() == "get"
    assert may(keys["deleted"]) == UNKNOWN

    # Wrong settings find nobody, but that only pauses the keys.
    for wrong in ("--base", f"ou=typo,{BASE}"), ("--user-filter", "(mail=%s)"):
        store.cli("provider", "set", "office", *wrong)
        eventually(lambda: may(keys["stays"]) == UNKNOWN, 120)
        assert states(root, "office:stays") == ["disabled"]
        store.cli("provider", "set", "office", "--base", BASE, "--user-filter", "(uid=%s)")
        eventually(lambda: may(keys["stays"]) == "get", 120)

    # A directory that is added again has none of the old keys.
    store.cli("provider", "rm", "office")
    assert may(keys["stays"]) == UNKNOWN
    store.cli("provider", "add", "office", *slapd.flags(), "--keys", "--recheck", "1s", *PATIENT)
    eventually(lambda: states(root, "office:stays") == [], 120)


def test_only_evidence_about_an_entry_deletes_its_keys(store, root):
    names = ["filtered", "unreadable", "hidden", "renamed"]
    with contextlib.closing(Slapd(free_port(), free_port())) as own:
        outside = f"ou=outside,{BASE}"
        dns = [person_dn("filtered"), person_dn("unreadable"), f"uid=hidden,{outside}",
               f"cn=WEIẞ,ou=people,{BASE}"]  # slapd does not know the small form of this letter
        own.add({"dn": outside, "objectClass": "organizationalUnit", "ou": "outside"},
                *map(person, names, dns), group("staff", *dns))
        store.cli("provider", "add", "branch", *own.flags(), "--keys", "--recheck", "1s", *PATIENT,
                  "--user-filter", "(&(uid=%s)(!(userAccountControl=514)))")
        store.cli("provider", "map", "branch", "--group", group_dn("staff"), "--attach", "readonly")
        keys = [key_in(store, post(Session(store.raw(), by_password(store.raw(), name, ConfigName="branch")))).raw
                for name in names]

        # A check of the directory has seen everybody once it grants this.
        own.add(group("writers", *dns))
        store.cli("provider", "map", "branch", "--group", group_dn("writers"), "--attach", "writeonly")
        eventually(lambda: {may(key) for key in keys} == {"get put"}, 120)

        own.replace(dns[0], "userAccountControl", "514")
        own.replace(dns[3], "uid", "other")
        own.hide(f'dn.exact="{dns[1]}" attrs=objectClass,uid', f'dn.subtree="{outside}"')
        eventually(lambda: [may(key) for key in keys] == [UNKNOWN] * 4, 120)
        assert [states(root, f"branch:{name}") for name in names] == [[], *[["disabled"]] * 3]
        own.hide()
        own.replace(dns[3], "uid", "renamed")
        eventually(lambda: [may(key) for key in keys] == [UNKNOWN, *["get put"] * 3], 120)
        store.cli("provider", "rm", "branch")


# ---- three servers ----

def served(ask):
    """An election, or the wait for the cluster's format, may refuse with 5xx."""
    return eventually(lambda: (reply := ask()).status not in (501, 503) and reply, 120)


def order(at, path, **body):
    reply = served(lambda: at.request("POST", path=f"/-/{path}", body=json.dumps(body).encode()))
    assert reply.status in (200, 412), reply  # 412: an earlier try got through
    return reply


def pair_in(reply):
    made = json.loads(reply.body)
    return made["access_key"], made["secret_key"]


def new_pair(at, **body):
    return pair_in(eventually(
        lambda: (reply := order(at, "keys", **body)).status == 200 and reply, 120))


def test_keys_sign_in_and_minios_api_hold_on_all_servers(make_server, issuer, slapd, tmp_path):
    configured = "TESTKEY", "test-secret"
    env = dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"), configured))
    address = f"127.0.0.1:{free_port()}"
    servers = [make_server("--minio-admin", "--cluster", address, env=env)]
    served(lambda: servers[0].raw().request("PUT", "photos"))
    for _ in range(2):
        (tmp_path / "token").write_bytes(servers[0].cli("token", "create").stdout.split()[-1])
        servers.append(make_server("--minio-admin", "--cluster", f"127.0.0.1:{free_port()}",
                                   "--join", address, "--token-file", str(tmp_path / "token"),
                                   env=env))

    def at(server, pair):
        return S3("127.0.0.1", server.port, *pair)

    def reads(pair):
        """The answers of all servers, once each has caught up with the log. They list
        the bucket, which needs no shard of a server that is away."""
        for s in servers:
            eventually(lambda: at(s, admin).request("GET", path="/-/providers").status == 200, 120)
        return {served(lambda: at(s, pair).request("GET", "photos")).code for s in servers}

    # Root's configured key is rotated on one server, for all.
    admin = new_pair(servers[0].raw(), name="root")
    assert reads(admin) == {None}
    one, two, three = (at(s, admin) for s in servers)
    assert reads(new_pair(two, rotate=configured[0])) == reads(configured) == {None}
    new_pair(three, rotate=configured[0], old_for="0s")
    assert reads(configured) == {UNKNOWN}

    # MinIO's API.
    minio = [Admin(s, *admin) for s in servers]
    served(lambda: minio[1].send("PUT", "add-user", {"secretKey": "one-secret"}, accessKey="joe"))
    joe = "joe", "one-secret"
    assert reads(joe) == {DENIED}
    served(lambda: minio[2].send("PUT", "set-user-or-group-policy", userOrGroup="joe",
                                 isGroup="false", policyName="readonly"))
    assert reads(joe) == {None}
    assert len(json.loads(served(lambda: minio[1].send("GET", "info")).body)["servers"]) == 3

    # People sign in at one server, and make a key at another.
    slapd.add(person("leaver"))
    order(one, "providers", name="corp", url=issuer.url, clients=["godwit"], keys=True,
          timeout_ms=60000)
    order(two, "providers", name="office", url=slapd.url, base=BASE, bind_dn=READER, keys=True,
          bind_password=READER_PASSWORD, timeout_ms=60000, recheck_ms=1000)
    for name, match in ("corp", "groups=readers"), ("office", f"user={person_dn('leaver')}"):
        order(three, "providers/rules", provider=name, match=match, policies=["readonly"])
    reads(admin)
    sessions = [Session(three, served(lambda: by_token(two, issuer.token(groups=["readers"])))),
                Session(two, served(lambda: by_password(three, "leaver")))]
    ann, leaver = (pair_in(served(lambda: post(session))) for session in sessions)
    assert reads(ann) == reads(leaver) == {None}

    def leader():
        status = json.loads(served(lambda: one.request("GET", path="/-/status")).body)
        roles = {s["catalogue"] for s in status["cluster"]["servers"]}
        return roles == {"votes"} and status["catalogue"]["leader"]
    dead = servers.pop(eventually(leader, 120) - 1)
    dead.kill9()
    slapd.delete(person_dn("leaver"))
    served(lambda: by_token(at(servers[0], admin), issuer.token(groups=[])))
    served(lambda: Admin(servers[1], *admin).send("DELETE", "remove-user", accessKey="joe"))
    servers.append(dead.start())
    eventually(lambda: reads(leaver) == {UNKNOWN}, 120)
    assert reads(ann) == reads(joe) == reads(configured) == {UNKNOWN}
