"""Goal: a remote keeps its own CA, every connection to it trusts that CA and no other, and
the advice of an error about a certificate works.

Method: stores with --tls auto on both sides. A change of CA is a restart with a certificate
of the test's own.
"""
import hashlib
import json
import ssl

import pytest
from cryptography.hazmat.primitives.serialization import Encoding

from rig.authorities import Holder
from rig.remotes.private_stores import Private, advice, certificate_flags
from rig.server import run_godwit
from rig.storage.traces import files_holding
from rig.util import blob, eventually

ROOT, OTHER = Holder("root"), Holder("other")
MIDDLE = Holder("middle", ROOT)
SERVER = Holder("server", MIDDLE)
UNKNOWN, WRONG = "the system does not trust its CA", "not issued by the given CA"


@pytest.fixture(scope="module")
def pair():
    here, there = Private(), Private()
    yield here, there
    here.close()
    there.close()


@pytest.fixture
def make():
    made = []

    def new(*flags, **how):
        made.append(Private(*flags, **how))
        return made[-1]
    yield new
    for store in made:
        store.close()


def test_the_advice_works_and_the_ca_serves_one_remote(pair):
    here, there = pair
    said = here.refuses(*there.as_remote("dr"))
    assert UNKNOWN in said and "dr" not in here.trusted()
    here.run(*there.as_remote("dr"), *advice(said, there.tls_ca))
    assert UNKNOWN in here.refuses(*there.as_remote("second"))

    with open(there.tls_ca) as file:
        digest = hashlib.sha256(ssl.PEM_cert_to_DER_cert(file.read())).hexdigest()
    [cert] = next(r["ca"] for r in here.ask("remote", "ls")["remotes"] if r["name"] == "dr")
    assert cert["sha256"] == digest
    assert f"CA {cert['subject']}, SHA-256 {digest[:16]}, expires 2" in here.run("remote", "ls")


def test_a_wrong_ca_or_host_name_changes_nothing(pair, make, tmp_path):
    here, there = pair
    here.run(*there.as_remote("kept"), "--remote-ca", there.tls_ca)
    before = here.trusted()
    for command in (there.as_remote("kept"), ("remote", "trust", "kept")):
        assert WRONG in here.refuses(*command, "--remote-ca", here.tls_ca)
        assert UNKNOWN in here.refuses(*command, "--system-ca")
    assert "no remote absent" in here.refuses("remote", "trust", "absent", "--system-ca")
    assert "is needed" in here.refuses("remote", "trust", "kept")

    named = make()
    named.change_certificate(ROOT, SERVER, MIDDLE)  # only for 127.0.0.1
    assert "'localhost'" in here.refuses(
        "remote", "add", "kept", "--url", f"https://localhost:{named.port}", *named.keys(),
        "--remote-ca", named.tls_ca)
    assert "ca: needs a URL with https" in here.refuses(
        "remote", "add", "kept", "--url", f"http://127.0.0.1:{there.port}", *there.keys(),
        "--remote-ca", there.tls_ca)
    assert here.trusted() == before

    (tmp_path / "middle").write_bytes(MIDDLE.pem)
    here.run(*named.as_remote("kept"), "--remote-ca", str(tmp_path / "middle"))
    assert here.trusted()["kept"] == ["CN=middle"]


def test_a_ca_stays_until_it_is_dropped(pair, make_server):
    here, there = pair
    here.run(*there.as_remote("again"), "--remote-ca", there.tls_ca)
    assert "still trust only this CA" in here.run(*there.as_remote("again"), "--users", "*")
    assert len(here.trusted()["again"]) == 1
    here.run("remote", "rm", "again")
    assert UNKNOWN in here.refuses(*there.as_remote("again"))

    here.run(*there.as_remote("again"), "--remote-ca", there.tls_ca)
    plain = make_server(env=dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"),
                                     there.credentials)))
    here.run("remote", "add", "again", "--url", plain.endpoint, *there.keys(), "--system-ca")
    assert here.trusted()["again"] == []


TAKEN = {
    "CRLF and BOM": lambda pem: b"\xef\xbb\xbf" + pem.replace(b"\n", b"\r\n"),
    "DER": lambda pem: ssl.PEM_cert_to_DER_cert(pem.decode()),
    "no last newline": lambda pem: pem.rstrip(),
    "several, with comments": lambda pem: b"# caf\xe9\n" + OTHER.pem + b"subject=x\n" + pem,
}
REFUSED = {
    "empty": (lambda pem: b"", "no certificate in PEM form"),
    "text": (lambda pem: b"hello\n", "no certificate in PEM form"),
    "UTF-16": (lambda pem: pem.decode().encode("utf-16"), "convert it with iconv"),
    "a key in DER": (lambda pem: ROOT.key_bytes(Encoding.DER), "no certificate in PEM form"),
    "a key too": (lambda pem: pem + ROOT.key_bytes(), "contains a private key"),
    "a revocation list": (lambda pem: pem + ROOT.revokes(), "block 2 is a revocation list"),
    "cut short": (lambda pem: pem[:200] + b"\n" + pem, "certificate 1 is damaged"),
    "too many": (lambda pem: pem * 100, "more than 32 KiB"),
    "too large": (lambda pem: pem + b"\n" * (1 << 20), "1048576"),
}


def changed_ca(store, change, path):
    with open(store.tls_ca, "rb") as file:
        path.write_bytes(change(file.read()))
    return str(path)


@pytest.mark.parametrize("case", TAKEN)
def test_a_file_is_taken(pair, tmp_path, case):
    here, there = pair
    path = changed_ca(there, TAKEN[case], tmp_path / "ca")
    here.run(*there.as_remote("taken"), "--remote-ca", path)
    assert len(here.trusted()["taken"]) == 1 + case.startswith("several")


@pytest.mark.parametrize("case", REFUSED)
def test_a_file_is_refused_before_anything_is_sent(pair, tmp_path, case):
    here, there = pair
    path = changed_ca(there, REFUSED[case][0], tmp_path / "ca")
    said = here.refuses(*there.as_remote("bad"), "--remote-ca", path)
    assert "--remote-ca: " in said and path in said and REFUSED[case][1] in said


def test_a_missing_file_is_named(pair, tmp_path):
    here, there = pair
    for option in ("--remote-ca", "--own-ca"):
        said = here.refuses(*there.as_site(), option, str(tmp_path / "none"))
        assert option in said and "No such file" in said


def test_the_api_stores_no_private_key(pair):
    here, there = pair
    here.run(*there.as_remote("api"), "--remote-ca", there.tls_ca)
    with open(there.tls_ca) as file:
        both = file.read() + ROOT.key_bytes().decode()
    access = {"url": there.endpoint, "region": "us-east-1",
              "access_key": there.credentials[0], "secret": there.credentials[1]}
    bodies = {"remotes": {"name": "api", **access}, "remotes/ca": {"name": "api"},
              "site": {"own_url": here.endpoint, **access}}
    for path, member, value, why in [
            ("remotes", "ca", both, "ca: contains a private key"),
            ("remotes", "ca", None, "ca: must be a string"),
            ("remotes/ca", "ca", both, "ca: contains a private key"),
            ("remotes/ca", "name", "api", "ca: is missing"),
            ("site", "ca", both, "ca: contains a private key"),
            ("site", "own_ca", both, "own_ca: contains a private key")]:
        reply = here.raw().request("POST", path=f"/-/{path}",
                                   body=json.dumps({**bodies[path], member: value}).encode())
        assert reply.status == 400 and why in reply.body.decode(), reply
    assert not files_holding(here.data, [ROOT.key_bytes().splitlines()[2]])


def test_links_use_the_ca_also_after_a_restore(make, tmp_path):
    here, there = make(), make()
    here.run(*there.as_remote("dr"), "--remote-ca", there.tls_ca)
    there.run(*here.as_remote("home"), "--remote-ca", here.tls_ca)
    for bucket, more in (("one", ()), ("two", ("--both",))):
        here.versioned(bucket)
        there.versioned(bucket)
        here.run("link", "add", bucket, "dr", *more)
    backup = str(tmp_path / "backup")
    here.run("catalogue", "backup", "--data", here.data, "--output", backup)
    here.stop()
    done = run_godwit("catalogue", "restore", "--data", here.data, "--from", backup, "--force")
    assert done.returncode == 0, done.stderr
    here.start()
    here.run("catalogue", "resume", "--yes")

    for source, target, bucket in ((here, there, "one"), (there, here, "two")):
        source.raw().put(bucket, "k", b"x")
        target.gets(bucket, "k")
    here.run("link", "check", "one")
    here.run("erase", "s3://one/k")
    eventually(lambda: there.raw().get("one", "k").status == 404, 120)


def test_links_classes_and_moves_follow_a_new_ca(make, tmp_path):
    here, there = make("--lifecycle-interval", "100ms"), make()
    here.run(*there.as_remote("dr"), "--remote-ca", there.tls_ca)
    there.run(*here.as_remote("home"), "--remote-ca", here.tls_ca)
    for store, bucket in ((here, "linked"), (there, "linked"), (here, "two"), (there, "two"),
                          (here, "photos"), (there, "old")):
        store.versioned(bucket)
    there.s3.create_bucket(Bucket="vault")
    data = blob(200_000)
    there.raw().put("old", "k", data)
    here.run("link", "add", "linked", "dr")
    here.run("class", "add", "VAULT", "--remote", "dr", "--bucket", "vault")
    here.s3.put_object(Bucket="photos", Key="k", Body=data, StorageClass="VAULT")
    eventually(lambda: not here.ask("explain", "s3://photos/k")["chunks"], 120)

    there.change_certificate(ROOT, SERVER, MIDDLE)
    here.raw().put("linked", "k", b"x")
    said = eventually(lambda: [link["trouble"] for link in here.ask("link", "ls")["links"]
                               if WRONG in link["trouble"]], 120)[0]
    assert here.raw().get("photos", "k").status == 503
    for refusal in (here.refuses("move", "start", "dr", "old"),
                    there.refuses("link", "add", "two", "home", "--both")):
        assert advice(refusal, "") == advice(said, "")
    here.run(*advice(said, there.tls_ca))
    there.gets("linked", "k")
    assert here.raw().get("photos", "k").body == data

    (tmp_path / "two").write_bytes(OTHER.pem + ROOT.pem)
    here.run("move", "start", "dr", "old", "--remote-ca", str(tmp_path / "two"))
    assert here.trusted() == {"dr": ["CN=other", "CN=root"]}
    here.gets("old", "k")

    def move():
        return json.loads(here.raw().request("GET", path="/-/moves").body)["moves"][0]

    eventually(lambda: move()["state"] == "ready", 120)
    here.run("move", "switch", "dr", "old")
    eventually(lambda: move()["away_bytes"] == 0, 120)
    here.run("move", "prove", "dr", "old", "--bytes", "--proofs", str(tmp_path))


def synced(*sites):
    eventually(lambda: all([row["state"] for row in site.ask("site", "ls")["sites"]]
                           == ["synced"] * len(sites) for site in sites), 180, every=0.3)


def test_three_sites_learn_each_others_ca(make):
    a, b, c = make(), make(), make()
    said = b.refuses(*a.as_site())
    assert UNKNOWN in said and WRONG in b.refuses(*a.as_site(), "--remote-ca", c.tls_ca)
    b.run(*a.as_site(), *advice(said, a.tls_ca))
    synced(a, b)

    c.change_certificate(OTHER, Holder("server", OTHER))
    join = (*b.as_site(), "--remote-ca", b.tls_ca)
    said = c.refuses(*join)
    assert UNKNOWN in said and WRONG in c.refuses(*join, "--own-ca", a.tls_ca)
    c.run(*join, *advice(said, c.tls_ca))
    synced(a, b, c)

    c.change_certificate(ROOT, SERVER, MIDDLE)
    [said] = [row["trouble"] for row in a.ask("site", "ls")["sites"] if row["url"] == c.endpoint]
    a.run(*advice(said, c.tls_ca))
    synced(a, b, c)
    assert ["CN=root"] in b.trusted().values()
    a.versioned("shared")
    a.raw().put("shared", "k", b"x")
    b.gets("shared", "k")
    c.gets("shared", "k")


def test_a_site_with_a_public_certificate_hands_on_no_ca(make, tmp_path):
    """It has --tls auto too, for its devices."""
    b = make(*certificate_flags(tmp_path, ROOT, Holder("server", ROOT, "localhost")))
    a = make(env={"SSL_CERT_FILE": str(tmp_path / "root")})
    b.run(*a.as_site(), "--remote-ca", a.tls_ca, "--own-url", f"https://localhost:{b.port}")
    synced(a, b)
    assert list(a.trusted().values()) == [[]]
