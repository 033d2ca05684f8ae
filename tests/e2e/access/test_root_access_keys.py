"""Goal: other keys take the place of root's without one refused request, and
root's account stays what it is: its id, what it owns, and what policies call
its users.

Method: as the manual says, while programs work with the old keys, with keys of
a user, with temporary credentials and with a presigned URL.
"""
import hashlib
import json
import signal
import sqlite3
import subprocess

import pytest

from rig.edge.edge_device import STORED, Device, Item, tls_server
from rig.access.rotation import (BUCKET, LATER, NEW, Programs, account, client,
                                 credentials_file, variables)
from rig.server import environment
from rig.access.users import code
from rig.util import eventually


def write(s, *pairs):
    with open(s.credentials_path, "w", encoding="ascii") as file:
        file.write(credentials_file(*pairs))


def lists(s, keys):
    return code(client("s3", s.endpoint, *keys).list_buckets)


def released_account(access_key):
    """What the release 0.1.0 makes of root's key."""
    digest = hashlib.sha256(access_key.encode()).hexdigest()
    return f"{int(digest[:10], 16) % 10**12:012}"


def reload(s, *pairs):
    write(s, *pairs)
    s.process.send_signal(signal.SIGHUP)


def test_other_keys_take_the_place_of_roots(make_server):
    s = make_server()
    old = s.credentials
    programs = Programs([s.endpoint], old)
    before = account(s.endpoint, old)
    assert before[0] == released_account(old[0])
    assert lists(s, NEW) == "InvalidAccessKeyId"

    reload(s, NEW, old)
    eventually(lambda: lists(s, NEW) == "OK")
    programs.go_on()
    assert account(s.endpoint, NEW) == before
    user = programs.who["user"]
    programs.end()

    reload(s, NEW)
    eventually(lambda: lists(s, old) == "InvalidAccessKeyId")
    assert account(s.endpoint, NEW) == before
    for again in (NEW, LATER):
        write(s, again)
        s.restart()
        assert account(s.endpoint, again) == before
        got = client("s3", s.endpoint, *user).get_object(Bucket=BUCKET, Key="k")
        assert got["Body"].read() == b"body"


def test_a_configured_key_is_rotated_by_one_command(make_server):
    s = make_server()
    old = s.credentials

    def key(*words, **more):
        return s.cli("key", *words, "--data", s.data, "--json", **more)

    def rotate(old_for):
        made = json.loads(key("rotate", old[0], "--old-for", old_for).stdout)
        return made["access_key"], made["secret_key"]
    programs = Programs([s.endpoint], old)
    before = account(s.endpoint, old)
    assert key("rotate", old[0], "--expires", "soon", check=False).returncode != 0
    assert json.loads(key("ls").stdout)["keys"][0]["user"] == "/ann"  # root has none
    new = rotate("7d")
    programs.go_on()
    assert account(s.endpoint, new) == account(s.endpoint, old) == before
    eventually(lambda: [k["used_ms"] for k in json.loads(key("ls").stdout)["keys"]
                        if k["access_key"] == old[0]][0])
    programs.end()

    reload(s, LATER)  # the file still decides whether the key exists at all
    eventually(lambda: lists(s, old) == "InvalidAccessKeyId")
    reload(s, old)
    eventually(lambda: lists(s, old) == "OK")

    rotate("0s")
    assert lists(s, programs.who["session"]) == "InvalidAccessKeyId"
    assert b"first remove it from the file" in key("rm", old[0], check=False).stderr
    s.restart(kill=True)
    assert lists(s, old) == "InvalidAccessKeyId"
    assert account(s.endpoint, new) == before
    write(s, LATER)
    s.restart()
    key("rm", old[0])
    assert account(s.endpoint, LATER) == before


def test_devices_deliver_meanwhile():
    with tls_server() as s:
        old = s.credentials
        s.client().create_bucket(Bucket="sensors")
        device = Device(s, "dev", "sensors")
        try:
            for number, pairs in enumerate(((old,), (NEW, old), (NEW,)), 1):
                reload(s, *pairs)
                eventually(lambda: s.log().count("loaded the root user's access keys") == number)
                item = Item(number, f"dev/{number}", b"reading")
                assert device.batch([item]) == {number: STORED}
        finally:
            device.close()


def test_keys_of_the_environment(make_server):
    s = make_server(env=variables(NEW))
    s.client().create_bucket(Bucket=BUCKET)
    before = account(s.endpoint, NEW)
    s.env = variables(LATER, NEW)
    s.restart()
    assert account(s.endpoint, NEW) == account(s.endpoint, LATER) == before
    s.env = variables(LATER)
    s.restart()
    assert lists(s, NEW) == "InvalidAccessKeyId"
    assert account(s.endpoint, LATER) == before


@pytest.mark.parametrize("text, why", [
    ("[default]\naws_access_key_id = A\n", "no aws_secret_access_key"),
    (credentials_file(NEW, (NEW[0], "another-secret-key")), "have the same access key"),
    ("[default]\nnonsense\n", "line 2"),
])
def test_keys_that_cannot_be_read_change_nothing(make_server, text, why):
    s = make_server()
    old = s.credentials
    with open(s.credentials_path, "w", encoding="ascii") as file:
        file.write(text)
    s.process.send_signal(signal.SIGHUP)
    eventually(lambda: why in s.log(), what=why)
    assert lists(s, old) == "OK"
    s.stop()
    done = subprocess.run(s.command(), capture_output=True, text=True,
                          env=environment(), timeout=60)
    assert done.returncode == 2 and why in done.stderr


def test_a_secret_of_several_words_counts_as_a_whole(make_server):
    s = make_server()
    phrase = ("PHRASEKEY", "correct horse battery staple")
    reload(s, phrase)
    eventually(lambda: lists(s, phrase) == "OK")
    assert lists(s, (phrase[0], "correct")) == "SignatureDoesNotMatch"


def account_is_kept(s):
    """The catalogue has root's name."""
    db = sqlite3.connect(f"file:{s.data}/meta/catalogue.db?mode=ro", uri=True)
    try:
        return db.execute("SELECT name FROM account").fetchall()
    finally:
        db.close()


def test_roots_name_and_keys_are_nobody_elses(make_server):
    s = make_server()
    old = s.credentials
    write(s, NEW, old)
    s.restart()
    eventually(lambda: account_is_kept(s))
    write(s, NEW)
    s.restart()
    for flags in ((old[0],), ("ann", "--access-key", old[0], "--secret-key",
                              "secret-secret")):
        refused = s.cli("user", "add", *flags, check=False)
        assert refused.returncode != 0, flags
