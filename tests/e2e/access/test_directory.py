"""Goal: people of an LDAP directory sign in with their password and get what the
rules give their groups (M4, M5); their sessions end when the directory drops them
(M6); and a directory that is down or hangs harms nothing else (M2).

Method: Debian's slapd on loopback, and sockets of the test that never answer.
"""
import concurrent.futures
import json
import socket
import unicodedata

import pytest

from rig.access.iam_client import document, iam_of
from rig.server import Server, free_port
from rig.access.signin import (PATIENT, Session, by_password, code_for, failure, refusal, run_section,
                               sts, with_photos)
from rig.storage.mistakes import status
from rig.util import eventually

from rig.access.issuer import Issuer
from rig.access.slapd import (ADMIN, BASE, READER, READER_PASSWORD, SIZE_LIMIT, Slapd, group, group_dn,
                              person, person_dn, write_certificate, write_revocations)

WRONG = ("AccessDenied", "The user name or password is wrong.")
JUERGEN = f"cn=Müller\\, Jürgen (IT),ou=people,{BASE}"


@pytest.fixture(scope="module")
def slapd():
    s = Slapd(free_port(), free_port())
    s.add(*map(person, ["ann", "bob", "deep", "nobody"]),
          person("Jürgen", JUERGEN, cn="Müller, Jürgen (IT)"),
          group("readers", person_dn("ann")),
          group("Ärzte", JUERGEN, group_dn("Все")),  # a circle
          group("Все", group_dn("Ärzte")),
          group("level1", person_dn("deep")),
          *(group(f"level{i + 1}", group_dn(f"level{i}")) for i in range(1, 11)),
          {"dn": group_dn("posix"), "objectClass": "posixGroup", "cn": "posix",
           "gidNumber": "1", "memberUid": "bob"})
    yield s
    s.close()


@pytest.fixture(scope="module")
def store():
    s = with_photos(Server(flags=["--workers", "8"]))
    yield s
    s.close()


@pytest.fixture(scope="module")
def raw(store):
    return store.raw()


@pytest.fixture
def office(store, slapd):
    """The directory as "office", where the group "readers" may read."""
    store.cli("provider", "add", "office", *slapd.flags(), *PATIENT)
    rule(store, group_dn("readers"), "readonly")
    yield slapd
    for each in json.loads(store.cli("provider", "ls", "--json").stdout)["providers"]:
        store.cli("provider", "rm", each["name"])


@pytest.fixture
def silent():
    """A socket that takes connections and says nothing."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(120)
        yield listener


def rule(store, dn, policies, kind="--group"):
    store.cli("provider", "map", "office", kind, dn, "--attach", policies)


def session(raw, user, password=None, **more):
    return Session(raw, by_password(raw, user, password, **more))


def test_groups_and_users_get_the_policies_of_their_rules(store, raw, office):
    rule(store, group_dn("posix"), "writeonly")
    rule(store, person_dn("deep"), "consoleAdmin", "--user")
    assert session(raw, "ann").may() == "get"
    assert session(raw, "bob", in_query=True).may() == "put"
    assert session(raw, "deep", DurationSeconds=900).may() == "get put admin"
    code, message = refusal(by_password(raw, "nobody"))
    assert code == "AccessDenied" and "no sign-in rule" in message
    assert "-password" not in store.log(10000)


def test_a_wrong_or_empty_password_never_signs_in(store, raw, office):
    for user, password in (("ann", "wrong"), ("ann", " "), ("ann", "bob-password"),
                           ("unknown", "ann-password"), ("an*", "ann-password"),
                           ("ann)(uid=*", "ann-password"), ("\\61nn", "ann-password")):
        assert refusal(by_password(raw, user, password)) == WRONG, user
    for password in "", "\0", "\ufeff", "ann-password\0x":
        for in_query in False, True:
            assert by_password(raw, "ann", password, in_query=in_query).status == 400
    reply = raw.request("POST", path="/-/providers/test", body=json.dumps(
        {"provider": "office", "user": "ann", "password": ""}).encode())
    assert reply.status == 400 and b"password is empty" in reply.body


def test_a_name_that_two_entries_have_signs_nobody_in(store, raw, office):
    office.add(person("twin"), person("twin", f"cn=twin,ou=people,{BASE}"))
    rule(store, person_dn("twin"), "readonly", "--user")
    assert refusal(by_password(raw, "twin")) == WRONG
    assert "more than one" in failure(store, "test", "office", "--user", "twin")


def test_all_spellings_are_one_person(store, raw, office):
    typed = "CN=MÜLLER\\2C  jürgen (it), OU=People,DC=Example, DC=org"
    rule(store, typed, "writeonly", "--user")
    rule(store, unicodedata.normalize("NFD", JUERGEN), "readonly", "--user")
    rules = json.loads(store.cli("provider", "ls", "--json").stdout)["providers"][0]["rules"]
    assert rules[1:] == [{"match": f"user={typed}", "policies": ["readonly"]}]
    sessions = [session(raw, name, "Jürgen-password")
                for name in ("Jürgen", "JÜRGEN", " jürgen ")]
    assert {s.may() for s in sessions} == {"get"}
    assert len({(s.arn, s.id) for s in sessions}) == 1
    assert sessions[0].arn.endswith("/office:jürgen")


def test_policies_know_the_login_name(store, raw, office):
    office.add(person("X"))
    iam_of(store).create_policy(PolicyName="home", PolicyDocument=document(
        {"Effect": "Allow", "Action": "s3:GetObject",
         "Resource": "arn:aws:s3:::photos/${ldap:username}"}))
    for name in "X", "bob":
        rule(store, person_dn(name), "home", "--user")
    assert (session(raw, "X").may(), session(raw, "bob").may()) == ("get", "")


def test_nested_groups_count_up_to_ten_levels(store, raw, office):
    rule(store, group_dn("все"), "readwrite")
    rule(store, group_dn("level10"), "readonly")
    rule(store, group_dn("level11"), "writeonly")
    assert "no sign-in rule" in refusal(by_password(raw, "Jürgen"))[1]
    store.cli("provider", "set", "office", "--nested")
    assert session(raw, "Jürgen").may() == "get put"
    assert session(raw, "deep").may() == "get"
    told = store.cli("provider", "test", "office", "--user", "Jürgen").stdout.decode()
    assert f"{group_dn('ärzte')}; {group_dn('все')}" in told and "readwrite" in told
    store.cli("provider", "set", "office", "--no-nested")
    assert "no sign-in rule" in failure(store, "test", "office", "--user", "Jürgen")


def test_nobody_signs_in_with_only_some_of_their_groups(store, raw, office):
    office.add(person("joiner"), *(group(f"g{i}", person_dn("joiner"))
                                   for i in range(SIZE_LIMIT + 1)))
    rule(store, person_dn("joiner"), "readwrite", "--user")
    assert "did not list them all" in refusal(by_password(raw, "joiner"))[1]
    store.cli("provider", "unmap", "office", "--group", group_dn("READERS"))
    assert session(raw, "joiner").may() == "get put"


@pytest.mark.parametrize("starttls", [False, True])
def test_tls_needs_a_trusted_certificate_for_the_host(store, raw, office, starttls,
                                                      tmp_path):
    def use(url, *more):
        store.cli("provider", "set", "office", *office.flags(url), *more,
                  "--starttls" if starttls else "--no-starttls")
        return by_password(raw, "ann")
    url = office.url if starttls else office.tls_url
    stem, lists = office.ca.removesuffix(".pem"), tmp_path / "lists.pem"
    assert Session(raw, use(url, "--ca", write_revocations(stem, lists, []))).may() == "get"
    revoked = write_revocations(stem, lists, [office.certificate])
    assert "revocation" in refusal(use(url, "--ca", revoked))[1]
    for reply in (use(url, "--ca", ""),
                  use(url, "--ca", write_certificate(str(tmp_path / "other"))),
                  use(url.replace("127.0.0.1", "localhost"), "--ca", office.ca)):
        code, message = refusal(reply)
        assert code == "IDPCommunicationError" and "TLS" in message
    assert Session(raw, use(url, "--ca", office.ca)).may() == "get"


def test_bad_settings_are_refused(store, raw, office, tmp_path):
    for arguments, named in (
            (["set", "office", "--ldap", office.tls_url], "bind_password"),
            (["set", "office", "--base", "example.org"], "base:"),
            (["set", "office", "--user-filter", "(uid=ann)"], "user_filter:"),
            (["set", "office", "--user-filter", "(&(uid=%s)"], "user_filter:"),
            (["set", "office", "--recheck", "11m"], "recheck"),
            (["add", "office", *office.flags()], "already"),
            (["map", "office", "--group", "readers", "--attach", "readonly"], "DN"),
            (["map", "office", "--claim", "a=b", "--attach", "readonly"], "DN")):
        assert named in failure(store, *arguments), arguments
    assert session(raw, "ann").may() == "get"
    (tmp_path / "wrong").write_text("wrong")
    store.cli("provider", "set", "office", "--bind-password-file", str(tmp_path / "wrong"))
    assert "bind DN" in failure(store, "test", "office")
    assert refusal(by_password(raw, "ann"))[0] == "IDPCommunicationError"


def test_two_people_cannot_share_a_name(store, raw, office):
    entries = [f"cn=double{i},ou=people,{BASE}" for i in range(2)]
    office.add(person("double", entries[0]))
    office.replace(entries[0], "title", "first")
    rule(store, entries[0], "readonly", "--user")
    store.cli("provider", "set", "office", "--user-filter", "(title=%s)")
    assert b"readonly" in store.cli("provider", "test", "office", "--user", "first").stdout
    office.add(person("double", entries[1]))
    refused = store.cli("provider", "test", "office", "--user", "first", check=False)
    assert b"more than one entry has the name double" in refused.stdout + refused.stderr


def test_sessions_end_when_the_directory_drops_a_person(store, raw, office):
    names = ["deleted", "moved", "disabled", "expired", "filtered", "replaced", "stays"]
    office.add(*map(person, names), group("staff", *map(person_dn, names)))
    rule(store, group_dn("staff"), "readonly")
    rule(store, person_dn("moved"), "writeonly", "--user")
    store.cli("provider", "set", "office", "--recheck", "1s",
              "--user-filter", "(&(uid=%s)(!(title=former)))")
    sessions = {name: session(raw, name) for name in names}
    office.delete(person_dn("deleted"))
    office.replace(person_dn("disabled"), "userAccountControl", "514")
    office.replace(person_dn("expired"), "accountExpires", "131000000000000000")
    office.replace(person_dn("filtered"), "title", "former")
    office.replace(person_dn("stays"), "accountExpires", str(2 ** 63 - 1))
    office.delete(person_dn("replaced"))
    namesake = f"cn=replaced,ou=people,{BASE}"
    office.add(person("replaced", namesake))
    office.replace(group_dn("staff"), "member",
                   [ADMIN, namesake, *(person_dn(n) for n in names if n != "moved")])
    for name in names[:-1]:
        eventually(sessions[name].has_ended, timeout=120, what=name)
    assert sessions["stays"].may() == "get"
    assert refusal(by_password(raw, "disabled")) == WRONG
    assert session(raw, "moved").may() == "put"
    office.add(person("deleted"))
    assert session(raw, "deleted").may() == "get"
    assert sessions["deleted"].has_ended() and sessions["moved"].has_ended()
    assert b"provider:" not in raw.request("GET", path="/-/users").body
    assert iam_of(store).get_account_summary()["SummaryMap"]["Providers"] == 0


def test_only_an_administrators_lock_in_openldap_ends_sessions(store, raw, office):
    """Anybody can cause the other kind of lock, with wrong passwords."""
    locks = {"guessed": "20260101000000Z", "locked": "000001010000Z"}
    office.add(*map(person, locks), group("lockable", *map(person_dn, locks)))
    rule(store, group_dn("lockable"), "readonly")
    store.cli("provider", "set", "office", "--recheck", "1s")
    sessions = {name: session(raw, name) for name in locks}
    for name, since in locks.items():
        office.replace(person_dn(name), "pwdAccountLockedTime", since)
    eventually(sessions["locked"].has_ended, timeout=120)
    assert refusal(by_password(raw, "locked")) == WRONG
    assert "is disabled" in failure(store, "test", "office", "--user", "locked")
    store.cli("provider", "test", "office", "--user", "guessed")
    assert sessions["guessed"].may() == "get"


@pytest.mark.parametrize("name, attribute, value, disabled", [
    ("seconds", "pwdAccountLockedTime", "00000101000000Z", True),
    ("ended", "pwdEndTime", "20200101000000Z", True),
    ("offset", "pwdEndTime", "202001010000.5+0200", True),
    ("always", "pwdEndTime", "000001010000Z", True),
    ("lasting", "pwdEndTime", "29990101000000Z", False)])
def test_openldap_has_several_ways_to_disable_an_entry(store, office, name, attribute, value, disabled):
    office.add(person(name), group(name, person_dn(name)))
    rule(store, group_dn(name), "readonly")
    office.replace(person_dn(name), attribute, value)
    answer = store.cli("provider", "test", "office", "--user", name, check=False)
    assert (b"is disabled" in answer.stderr, answer.returncode != 0) == (disabled, disabled)


def test_nothing_needs_the_directory_to_start(store, raw, office):
    ann = session(raw, "ann")
    office.stop()
    try:
        store.restart()
        eventually(lambda: "cannot check whether" in store.log(), timeout=120)
        assert raw.get("photos", "x").status == 200
        assert ann.may() == "get"
        assert refusal(by_password(raw, "ann"))[0] == "IDPCommunicationError"
    finally:
        office.start()
    assert session(raw, "ann").may() == "get"


def test_a_directory_that_is_down_is_advice_until_it_answers_or_is_removed(store, raw, office):
    def findings():
        return [(f["severity"], f["says"].split(":")[0]) for f in status(store)["findings"]
                if f["name"] == "directory-unreachable"]

    store.cli("provider", "set", "office", "--recheck", "1s")
    assert refusal(by_password(raw, "stranger")) == WRONG and findings() == []
    for removed in False, True:
        office.stop()
        try:
            assert refusal(by_password(raw, "ann"))[0] == "IDPCommunicationError"
            assert findings() == [("advice", "office")]
            if removed:
                store.cli("provider", "rm", "office")
        finally:
            office.start()
        eventually(lambda: findings() == [])


def test_a_hanging_directory_starves_nothing(store, raw, office, silent):
    """Of eight workers it gets two."""
    store.cli("provider", "add", "hangs", "--base", BASE, *PATIENT,
              "--ldap", f"ldap://127.0.0.1:{silent.getsockname()[1]}")
    assert "ConfigName" in refusal(by_password(raw, "ann"))[1]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        waiting = [pool.submit(by_password, raw, "ann", ConfigName="hangs")
                   for _ in range(2)]
        with silent.accept()[0], silent.accept()[0]:
            for _ in range(10):
                assert refusal(by_password(raw, "ann", ConfigName="hangs"))[0] == "SlowDown"
            assert session(raw, "ann", ConfigName="office").may() == "get"
        assert {refusal(w.result())[0] for w in waiting} == {"IDPCommunicationError"}


@pytest.mark.parametrize("scheme, start", [
    ("ldaps", b"\x16\x03\x03\x00\x50"), ("ldap", b"\x30\x0c\x02")])
def test_a_message_that_stops_halfway_meets_the_deadline(store, raw, office, silent,
                                                         scheme, start):
    store.cli("provider", "add", "hangs", "--base", BASE, "--timeout", "1s", "--ca", office.ca,
              "--ldap", f"{scheme}://127.0.0.1:{silent.getsockname()[1]}")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(by_password, raw, "ann", ConfigName="hangs")
        with silent.accept()[0] as connection:
            connection.sendall(start)
            code, message = refusal(waiting.result())
    assert code == "IDPCommunicationError" and ("in time" in message or "timed out" in message)


def test_the_manuals_section_on_active_directory(store, raw, office, tmp_path):
    store.cli("provider", "rm", "office")
    lee = f"cn=Ann Lee,ou=people,{BASE}"
    office.add(person("Ann Lee", lee, uid=[], sAMAccountName="Lee", userAccountControl="512",
                      userPrincipalName="lee@example.org", userPassword="hers"),
               group("team", lee, person_dn("ann")), group("storage", group_dn("team")))
    with open(office.ca) as file:
        assert "readwrite" in run_section(store, "Active Directory", office.tls_url, tmp_path,
                                          ca_pem=file.read(), password=READER_PASSWORD)
    for name in "lee", "Lee@Example.org":
        signed_in = session(raw, name, "hers")
        assert signed_in.may() == "get put" and signed_in.arn.endswith("/office:lee")


def test_sign_ins_and_their_ends_hold_on_all_servers(make_server, slapd, tmp_path):
    env = {"GODWIT_ACCESS_KEY_ID": "TESTKEY", "GODWIT_SECRET_ACCESS_KEY": "test-secret"}
    address, issuer = f"127.0.0.1:{free_port()}", Issuer(algorithm="ES256")
    first = make_server("--cluster", address, env=env)
    (tmp_path / "token").write_bytes(first.cli("token", "create").stdout.split()[-1])
    second = make_server("--cluster", f"127.0.0.1:{free_port()}", "--join", address,
                         "--token-file", str(tmp_path / "token"), env=env)
    one, two = first.raw(), second.raw()

    def served(ask):
        """An election, or the wait for the cluster's format, may refuse with 503."""
        return eventually(lambda: (reply := ask()).status != 503 and reply, 120)

    def order(at, path, **body):
        reply = served(lambda: at.request("POST", path=path, body=json.dumps(body).encode()))
        assert reply.status in (200, 412), reply  # 412: an earlier try got through

    def has_ended(session, at):
        served(lambda: at.request("GET", path="/-/providers"))  # it waits for the log
        return served(lambda: session.request("GET", "/", at)).code == "InvalidAccessKeyId"

    slapd.add(person("leaver"))
    issuer.secret = "secret"
    order(one, "/-/providers", name="corp", url=issuer.url, clients=["godwit"],
          client_secret="secret", timeout_ms=60000)
    order(two, "/-/providers", name="office", url=slapd.url, base=BASE, bind_dn=READER,
          bind_password=READER_PASSWORD, timeout_ms=60000, recheck_ms=1000)
    for name, match in ("corp", "sub=ann"), ("office", f"user={person_dn('leaver')}"):
        order(two, "/-/providers/rules", provider=name, match=match, policies=["readonly"])
    ann = Session(two, served(lambda: sts(two, "AssumeRoleWithAuthorizationCode",
                                          ConfigName="corp", **code_for(issuer, "mine"))))
    leaver = Session(two, served(lambda: by_password(two, "leaver")))
    issuer.stop()
    assert not any(has_ended(s, at) for s in (ann, leaver) for at in (one, two))
    served(ann.sign_out)
    assert has_ended(ann, one) and has_ended(ann, two)
    slapd.delete(person_dn("leaver"))
    eventually(lambda: has_ended(leaver, two), 120)
    assert has_ended(leaver, one)


def test_an_administrator_signs_a_person_out_by_the_login_name(store, raw, office):
    rule(store, group_dn("posix"), "readonly")
    ann, bob = session(raw, "ann"), session(raw, "bob")
    assert ann.may() == bob.may() == "get"
    assert "does not confirm" in failure(store, "sign-out", "office", "--user", "Bbo")
    store.cli("provider", "sign-out", "office", "--user", "Bob")
    assert bob.request("GET", "/photos/x").status != 200
    assert ann.may() == session(raw, "bob").may() == "get"
