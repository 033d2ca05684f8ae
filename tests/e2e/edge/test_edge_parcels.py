"""Goal: only the owner changes a device's recipients and files, and its folder is always
one whole parcel.

Method: real agents, with a real store or with a fake gateway that misbehaves.
"""
import contextlib
import json
import os
import pathlib
import re
import socket

import pytest

from rig.edge import edge_at_gateway
from rig.edge import edge_device
from rig.remotes import link_ends
from rig import util
from rig.edge.edge_agent import EDGE, Agent, enroll
from rig.edge.edge_device import AGE, edge
from rig.edge.edge_parcels import Post, digest, files_in, signed
from rig.edge.edge_updates import Owner, kill, status_of, wait
from rig.server import GODWIT

CLOCK = "noon"  # for tests/run.py: the data budget begins anew at midnight

gateway = edge_at_gateway.gateway
make_device = edge_at_gateway.make_device
FIRST = {"model.bin": util.blob(700_000, seed=1), "etc/a b.conf": b"a=1\n", "empty": b""}
SECOND = {"model.bin": FIRST["model.bin"], "etc/new": b"b=2\n", "copy": b"b=2\n"}


@pytest.fixture
def owner(tmp_path):
    return Owner(tmp_path)


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as s:
        s.s3 = s.client()
        for bucket in "sensors", "releases":
            s.s3.create_bucket(Bucket=bucket)
        yield s


def folder_of(path, files):
    for name, body in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(body)
    return str(path)


def identity(path):
    return re.search("age1[a-z0-9]+", util.run(GODWIT, "identity", "create", "--output",
                                               str(path)).stdout).group()


def flags(owner, tmp_path):
    return ("--update-key", owner.public, "--receive", str(tmp_path / "in"),
            "--idle-report", "1s", "--report", "1s")


def reaches(device, **wanted):
    def matches():
        status = status_of(device)
        return wanted.items() <= status.items() and status
    return wait(matches)


def send(store, group, *more):
    return json.loads(edge(store, "send", "--group", group, "--json", *more))


def refusal(store, group, *more):
    out = store.cli("edge", "send", "--group", group, *more, "--ca", store.tls_ca, check=False)
    assert out.returncode != 0
    return out.stderr.decode()


class Member(Agent):
    def arguments(self):
        return [EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0", *self.flags]


def test_no_enrolment_brings_back_a_retired_key(store, owner, tmp_path):
    def offline_recipients(folder, *terms, key=owner.public):
        code = re.search(r"gwe1\S+", edge(store, "enroll", *terms))[0]
        assert enroll(folder / "data", store.endpoint, code).returncode == 0
        with socket.create_server(("127.0.0.1", 0)) as silent:
            device = Member(folder, "--update-key", key, "--gateway", f"https://127.0.0.1:{silent.getsockname()[1]}")
            try:
                return device.status()["recipients"]
            finally:
                kill(device)

    old, new, buyer = (identity(tmp_path / name) for name in ("old", "new", "buyer"))
    edge(store, "group", "doors", "--bucket", "sensors", "--recipient", old)
    send(store, "doors", "--key", owner.path, "--store", "s3://releases/doors", "--recipient", new)
    assert offline_recipients(tmp_path, "--group", "doors", "--limit", "1") == [new]
    alone = ("door", "--bucket", "sensors", "--recipient")  # Without a group, it is offered no parcel.
    for _ in range(2):
        assert offline_recipients(tmp_path, *alone, old) == [new]
    assert offline_recipients(tmp_path, *alone, buyer) == [buyer]

    other = tmp_path / "other"
    other.mkdir()
    assert offline_recipients(other, "gate", "--group", "doors", key=Owner(other).public) == [old]


def test_a_foreign_file_keeps_no_old_parcel(gateway, make_device, owner, tmp_path, monkeypatch):
    device, post, current = make_device(*flags(owner, tmp_path)), Post(gateway), tmp_path / "in/current"
    if os.geteuid() == 0:
        device.stop()
        plain = device.arguments()
        monkeypatch.setattr(device, "arguments", lambda: ["setpriv", "--bounding-set=-dac_override", *plain])
        device.start()
    old = {f"{i}/model": b"%d" % i for i in range(4)}
    post.offer(signed(owner, 1, old), old)
    wait(lambda: files_in(current) == old)
    for i in range(4):
        folder_of(current, {f"{i}/cache/foreign": b""})
        (current / f"{i}/cache").chmod(0o555)
    post.offer(signed(owner, 2, {"new": b"new"}), {"new": b"new"})
    wait(lambda: os.listdir(tmp_path / "in/.parcel-files") == [digest(b"new")])


def test_a_group_gets_files_and_recipients(store, owner, tmp_path):
    old, new = identity(tmp_path / "identity"), identity(tmp_path / "new.key")
    edge(store, "group", "cams", "--bucket", "sensors", "--recipient", old)
    code = edge(store, "enroll", "cam1", "--group", "cams").split()[-1]
    assert enroll(tmp_path / "data", store.endpoint, code).returncode == 0
    device = Member(tmp_path, *flags(owner, tmp_path), "--recipient", old, "--local-read")

    def state_is(state):
        wait(lambda: send(store, "cams")["devices"][0]["state"] == state)

    def opens_with(name):
        for size in 10, 100_000:
            device.put(f"sensors/cams/cam1/{name}", b"x" * size)
            assert device.command("flush").returncode == 0
            assert [key for key in ("identity", "new.key") if store.cli(
                "cat", "--identity", str(tmp_path / key), f"s3://sensors/cams/cam1/{name}",
                "--ca", store.tls_ca, check=False).returncode == 0] == [name]

    try:
        opens_with("identity")
        store.cli("audit", "level", "all", "--ca", store.tls_ca)
        first = send(store, "cams", "--key", owner.path, "--store", "s3://releases/cams",
                     "--folder", folder_of(tmp_path / "1", FIRST), "--recipient", new)["parcel"]
        state_is("current")
        assert files_in(tmp_path / "in/current") == FIRST
        wait(lambda: digest(FIRST["model.bin"]) in store.cli(
            "audit", "ls", "--user", "device/cam1", "--bucket", "releases", "--ca", store.tls_ca).stdout.decode())
        opens_with("new.key")
        assert f"{first['serial']}, current, without sources" in edge(store, "show", "cam1")
        assert re.search(f"cam1 +current +{first['serial']}", edge(store, "send", "--group", "cams"))

        statement, _, signature = first["text"].rpartition("signature ")
        (tmp_path / "text").write_text(statement)
        (tmp_path / "signature").write_bytes(bytes.fromhex(signature))
        util.run("openssl", "dgst", "-sha256", "-prverify", owner.path, "-signature",
                 str(tmp_path / "signature"), str(tmp_path / "text"))

        second = send(store, "cams", "--key", owner.path, "--share", "0", "--store",
                      "s3://releases/other/", "--folder", folder_of(tmp_path / "2", SECOND))
        assert second["parcel"]["recipients"] == [new]
        assert second["parcel"]["earlier_serial"] == first["serial"]
        assert second["devices"][0]["state"] == "unselected"
        assert "--share" in refusal(store, "cams", "--key", owner.path, "--recipient", old)

        # The offer outlasts a change of the group, and a lost object is noticed.
        edge(store, "group", "cams", "--bucket", "sensors", "--recipient", new)
        edge(store, "enroll", "cam2", "--group", "cams")
        store.s3.delete_object(Bucket="releases", Key="other/" + digest(SECOND["copy"]))
        assert "missing" in send(store, "cams", "--share", "100")["parcel"]["error"]
        state_is("failed")
        assert files_in(tmp_path / "in/current") == FIRST
        send(store, "cams", "--key", owner.path, "--folder", str(tmp_path / "2"))
        state_is("current")
        assert files_in(tmp_path / "in/current") == SECOND
        assert len(os.listdir(tmp_path / "in")) == 3

        kill(device)
        device.flags = ["--recipient", old]
        device.start()
        opens_with("new.key")
        state_is("unable")
    finally:
        device.kill()


def test_the_command_and_the_store_refuse_mistakes(store, owner, tmp_path):
    edge(store, "group", "g", "--bucket", "sensors", "--recipient", AGE)
    good = folder_of(tmp_path / "good", {"a": b"1"})
    os.symlink("a", folder_of(tmp_path / "link", {"a": b"1"}) + "/b")
    (tmp_path / "none").mkdir()
    key = ("--key", owner.path)
    to = (*key, "--store", "s3://releases/g/")
    for words, more in [
            ("--key is required", ("--folder", good)),
            ("--store s3", (*key, "--folder", good)),
            ("can write", (*key, "--folder", good, "--store", "s3://sensors/g/x/")),
            ("no such bucket", (*key, "--folder", good, "--store", "s3://typo/")),
            ("links", (*to, "--folder", str(tmp_path / "link"))),
            ("no files", (*to, "--folder", str(tmp_path / "none"))),
            ("control", (*to, "--folder", folder_of(tmp_path / "c", {"a\nb": b""}))),
            ("256", (*to, "--folder", folder_of(tmp_path / "m", {str(i): b"" for i in range(257)}))),
            ("private key", (*to, "--folder", folder_of(
                tmp_path / "k", {"k": pathlib.Path(owner.path).read_bytes()}))),
            ("private key", (*to, "--folder", folder_of(
                tmp_path / "crlf", {"k": pathlib.Path(owner.path).read_bytes().replace(b"\n", b"\r\n")}))),
            ("--recipient", (*to, "--recipient", "age1typo")),
            ("at most 7", (*to, *["--recipient", AGE] * 8)),
            ("no parcel", ("--share", "5"))]:
        assert words in refusal(store, "g", *more)
    send(store, "g", *to, "--folder", good)
    other = Owner(tmp_path / "none")
    assert "another key" in refusal(store, "g", "--key", other.path, "--recipient", AGE)


def test_a_retired_recipient_does_not_come_back_unasked(owner, tmp_path):
    retired, present = identity(tmp_path / "retired"), identity(tmp_path / "present")
    files = "--key", owner.path, "--folder", folder_of(tmp_path / "files", {"a": b"1"})
    with edge_device.tls_server() as s:
        s3, ca = s.client(), ("--ca", s.tls_ca)
        for bucket in "sensors", "releases":
            s3.create_bucket(Bucket=bucket)
        edge(s, "group", "g", "--bucket", "sensors", "--recipient", retired)
        send(s, "g", *files, "--store", "s3://releases/", "--recipient", retired)
        s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"), *ca)
        send(s, "g", *files, "--recipient", present)
        link_ends.restore(s, tmp_path / "backup", *ca, how=["--revive-users"])
        assert send(s, "g", "--share", "100")["parcel"]["restored"]
        assert "--recipient is required, because the catalogue was restored" in refusal(s, "g", *files)
        send(s, "g", *files, "--recipient", present)
        parcel = send(s, "g", *files)["parcel"]
        assert parcel["recipients"] == [present]

        s3.delete_object(Bucket="releases", Key=digest(b"1"))
        assert "a: its object is missing" in refusal(s, "g", *files[:2], "--recipient", present)
        s3.delete_object(Bucket="releases", Key=parcel["sha256"])
        assert "--recipient is required" in refusal(s, "g", *files)

        (tmp_path / "policy").write_text(json.dumps({"version": 1, "bucket": "sensors", "rules": [
            {"name": "ours", "privacy": {"sealing": "end-to-end", "recipients": [present]}}]}))
        s.cli("policy", "apply", str(tmp_path / "policy"), *ca)
        assert "add it to the policy first" in refusal(s, "g", *files, "--recipient", retired)
        send(s, "g", *files, "--recipient", present)


def test_a_device_refuses_what_the_owner_did_not_send(gateway, make_device, owner, tmp_path):
    post, device = Post(gateway), make_device(*flags(owner, tmp_path))
    post.offer(signed(owner, 5, FIRST, [AGE]), FIRST)
    reaches(device, parcel="current", parcel_files=5, recipients=[AGE])
    (tmp_path / "thief").mkdir()
    for words, text in [
            ("not signed", signed(Owner(tmp_path / "thief"), 6, SECOND, [AGE])),
            ("not signed", signed(owner, 6, SECOND, [AGE]).replace(b"copy", b"copz")),
            ("not newer", signed(owner, 4, SECOND, [AGE])),
            ("enrolled below", signed(owner, 6, SECOND, [AGE], "inbox/other/")),
            ("no recipients", signed(owner, 6, SECOND)),
            ("relative", signed(owner, 6, {"../x": b""}, [AGE])),
            ("clashes", signed(owner, 6, {"a": b"", "a/b": b""}, [AGE]))]:
        post.offer(text, SECOND)
        assert words in reaches(device, parcel_failed=post.id, parcel_serial=5)["parcel_error"]
    post.objects[digest(b"true")] = b"fake"
    post.offer(signed(owner, 6, {"a": b"true"}, [AGE]), {})
    assert "digest" in reaches(device, parcel_failed=post.id, parcel_files=5)["parcel_error"]
    assert files_in(tmp_path / "in/current") == FIRST

    post.asked.clear()
    post.offer(signed(owner, 7, SECOND, [AGE]), SECOND)
    reaches(device, parcel="current", parcel_files=7)
    assert files_in(tmp_path / "in/current") == SECOND
    assert len(post.asked) == 2  # the parcel, and the one new content


def test_a_parcel_is_not_for_a_folder_that_only_begins_like_its_prefix(gateway, make_device, owner, tmp_path):
    gateway.settings["prefix"] = "all/site10dev1/"
    post, device = Post(gateway), make_device(*flags(owner, tmp_path))
    for serial, (prefix, fits) in enumerate([("all/site1", False), ("al", False), ("all/site10", True), ("all", True), ("all/", True)], 1):
        post.offer(signed(owner, serial, {}, [AGE], f"inbox/{prefix}"), {})
        status = wait(lambda: (s := device.status()) and serial in (s.get("parcel_serial"), s.get("parcel_failed")) and s)
        assert ("enrolled below" not in status.get("parcel_error", "")) == fits, prefix


def test_a_download_obeys_limits_and_resumes(gateway, make_device, owner, tmp_path):
    post, model = Post(gateway), digest(FIRST["model.bin"])
    post.offer(signed(owner, 1, FIRST, [AGE]), FIRST)
    device = make_device(*flags(owner, tmp_path), "--hours", util.distant_hours())
    reaches(device, parcel="paused", recipients=[AGE], parcel_missing=700_004)
    assert len(post.asked) == 1

    def restart(*more):
        kill(device)
        post.asked.clear()
        device.flags = [*flags(owner, tmp_path), *more]
        device.start()

    restart("--data-day", "600KiB")
    wait(lambda: (model, 0) in post.asked)
    assert 390_000 < reaches(device, parcel="paused")["parcel_missing"] < 700_000
    assert not os.path.lexists(tmp_path / "in/current")

    part = tmp_path / "in/.parcel-files" / model
    have = part.stat().st_size
    part.write_bytes(b"torn" + part.read_bytes()[4:])
    restart()
    reaches(device, parcel="current")
    offsets = [offset for sha256, offset in post.asked if sha256 == model]
    assert offsets[0] == have and 0 in offsets
    assert files_in(tmp_path / "in/current") == FIRST


def test_the_store_serves_only_the_offered_files(store, owner, tmp_path):
    edge(store, "group", "h", "--bucket", "sensors", "--recipient", AGE)
    device = edge_device.Device(store, "h1", "sensors", "--group", "h")
    store.s3.put_object(Bucket="releases", Key="h/" + digest(b"other"), Body=b"other")

    def piece(body, offset=0, count=4):
        return device.ask("GET", f"parcel?sha256={digest(body)}&offset={offset}&bytes={count}")

    try:
        send(store, "h", "--key", owner.path, "--store", "s3://releases/h/",
             "--folder", folder_of(tmp_path / "h", {"a": b"listed"}))
        assert piece(b"listed", 2) == (200, b"sted")
        assert piece(b"other")[0] == 404
        for offset, count in (3, 4), (0, 0), (2**64 - 1, 2), ("x", 1):
            assert piece(b"listed", offset, count)[0] == 400
        send(store, "h", "--share", "0")
        assert piece(b"listed")[0] == 404
    finally:
        device.close()


def test_a_halted_parcel_brings_no_retired_key_back_to_new_devices(store, owner, tmp_path):
    def enrols_with(name):
        with contextlib.closing(edge_device.Device(store, name, "sensors", "--group", "halt")) as device:
            assert device.ask("GET", f"parcel?sha256={digest(b'1')}&offset=0&bytes=1")[0] == 404
            return device.identity.get("parcel")

    edge(store, "group", "halt", "--bucket", "sensors", "--recipient", AGE)
    key = "--key", owner.path, "--folder", folder_of(tmp_path / "files", {"a": b"1"})
    to_all = send(store, "halt", *key, "--store", "s3://releases/halt/", "--recipient", identity(tmp_path / "new"))
    assert "earlier_serial" not in send(store, "halt", "--share", "0")["parcel"]
    assert enrols_with("halt1") == to_all["parcel"]["text"]
    send(store, "halt", *key, "--share", "0")
    assert enrols_with("halt2") == to_all["parcel"]["text"]


def test_another_parcel_with_the_same_serial_is_not_current(store, owner, tmp_path):
    edge(store, "group", "twin", "--bucket", "sensors", "--recipient", AGE)
    device = edge_device.Device(store, "twin1", "sensors", "--group", "twin")
    try:
        parcel = send(store, "twin", "--key", owner.path, "--store", "s3://releases/twin/",
                      "--recipient", AGE)["parcel"]
        for text, state in (parcel["text"], "current"), ("another", "waiting"):
            assert device.ask("POST", "report", json.dumps({
                "parcel": "current", "parcel_serial": parcel["serial"],
                "parcel_sha256": digest(text.encode())}))[0] == 204
            wait(lambda: send(store, "twin")["devices"][0]["state"] == state)
    finally:
        device.close()
