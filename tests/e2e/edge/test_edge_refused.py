"""Goal: an object that the store refuses stays on the device, blocks no other key, and is seen.

Method: a real store with a Deny policy, and an S3 store in memory that refuses some keys.
"""
import json

import pytest

from rig.edge import edge_device
from rig import util
from rig.edge.edge_agent import Device, S3Agent, versioned_bucket
from rig.s3.scripted_store import ScriptedStore, error

LARGE = util.blob(5 << 20)


@pytest.fixture
def store():
    with ScriptedStore() as s:
        s.instead = lambda method, target: "/bad" in target and error(403, "AccessDenied")
        yield s


@pytest.fixture
def agent(tmp_path, store):
    a = S3Agent(tmp_path, store.url, "box", ("A", "S"), "--hours", util.distant_hours())
    yield a
    a.kill()


def listed(agent):
    """Returns the ids of the refused objects by their keys."""
    out = agent.command("refused", "ls")
    assert out.returncode == 0, out.stderr
    return {line.split()[-6]: line.split()[0] for line in out.stdout.splitlines()}


def test_a_mistaken_deny_policy_loses_nothing(tmp_path):
    with edge_device.tls_server() as store:
        versioned_bucket(store)
        d = Device(tmp_path, store, "--report", "1s")

        def status():
            return store.cli("status", "--ca", store.tls_ca, check=False).stdout.decode()

        try:
            store.boto.put_bucket_policy(Bucket="sensors", Policy=json.dumps({
                "Version": "2012-10-17", "Statement": [{
                    "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject",
                    "Resource": "arn:aws:s3:::sensors/*/alarm*"}]}))
            sent = {f"alarm{i}": b"fire" for i in range(40)}
            sent.update({"alarm-clip": LARGE[:600000], "reading": b"21.5"})
            for name, body in sent.items():
                d.give(name, body)
            util.eventually(lambda: d.status()["set_aside_objects"] == 41)
            util.eventually(lambda: d.versions() == {"reading": 1})
            util.eventually(lambda: "set aside     41: the " in
                            edge_device.edge(store, "show", d.name))
            util.eventually(lambda: "objects that the store has refused" in status())
            d.kill()
            d.start()
            util.eventually(lambda: d.status()["set_aside_objects"] == 41)
            store.boto.delete_bucket_policy(Bucket="sensors")
            util.eventually(lambda: d.status()["objects"] == 0, timeout=120)  # by itself
            d.proper(sent)
            assert d.status()["shed_objects"] == 0
            util.eventually(lambda: "objects that the store has refused" not in status())
        finally:
            d.kill()


def test_a_rule_refuses_an_object_before_it_travels(tmp_path):
    with edge_device.tls_server() as store:
        def run(*args):
            return store.cli(*args, "--ca", store.tls_ca).stderr.decode()

        versioned_bucket(store)
        (tmp_path / "clips").mkdir()
        (tmp_path / "rule.json").write_text(json.dumps({"version": 1, "bucket": "sensors", "rules": [
            {"name": "keys", "prefix": "dev", "privacy": {"sealing": "end-to-end", "recipients": [edge_device.AGE]}}]}))
        run("policy", "apply", str(tmp_path / "rule.json"))
        d = Device(tmp_path, store, "--max-bytes", "4MiB", "--watch", str(tmp_path / "clips"))
        try:
            sent = {"picture": LARGE[:200_000], "clip": LARGE[:900_000]}
            for name, body in sent.items():
                d.give(name, body)
            (tmp_path / "film").write_bytes(LARGE)  # It bypasses the spool.
            (tmp_path / "film").rename(tmp_path / "clips/film")
            for _ in range(3):
                assert d.command("flush").returncode == 1
            status = d.status()
            assert status["set_aside_objects"] == 2 and status["sent_bytes"] < 300_000
            assert "has refused" in status["waiting_reason"]

            run("edge", "group", "devs", "--bucket", "sensors", "--recipient", d.recipient)
            assert '"keys" requires other recipients' in run("edge", "enroll", "--group", "devs", "--limit", "2")
            for name, terms, warned in (
                    ("dev-a", ("--recipient", d.recipient), True), ("dev-b", ("--seal", "cluster"), True),
                    ("dev-c", ("--recipient", edge_device.AGE), False), ("other", ("--seal", "cluster"), False)):
                assert ("will refuse" in run("edge", "enroll", name, "--bucket", "sensors", *terms)) == warned

            run("policy", "rm", "sensors")
            d.flush()
            d.proper({**sent, "film": LARGE})
        finally:
            d.kill()


def test_other_keys_pass_and_a_key_keeps_its_order(agent, store):
    for key, body in ("bad", b"1"), ("bad", b"2"), ("good", b"1"), ("bad", b"3"), ("good", b"2"):
        agent.give(key, body)
    util.eventually(lambda: "outside the hours" in agent.status()["waiting_reason"])
    for _ in range(2):
        out = agent.command("flush")
        assert out.returncode == 1 and "403 AccessDenied; the refused objects stay" in out.stderr
        status = agent.status()
        assert (status["objects"], status["set_aside_objects"]) == (3, 1)
        assert status["set_aside_reason"] == "the store answered 403 AccessDenied"
        agent.stop()
        agent.start()  # what was delivered is not sent again
    assert store.seen.count(("PUT", "/box/good")) == 2
    assert agent.opened(store.objects["box/good"]) == b"2"
    store.instead = lambda *request: None
    assert agent.command("refused", "retry").returncode == 0
    assert agent.opened(store.objects["box/bad"]) == b"3"
    assert "set_aside_reason" not in agent.status()
    assert agent.status()["waiting_reason"] == ""


def test_later_versions_are_listed_as_waiting(agent, tmp_path):
    agent.give("bad", b"1")
    assert agent.command("flush").returncode == 1
    first = listed(agent)["box/bad"]
    agent.give("good", b"1")
    agent.give("bad", b"2")
    assert agent.ask("DELETE", "/box/bad")[0] == 204
    out = agent.command("refused", "export", str(tmp_path / "out")).stdout
    assert out == agent.command("refused", "ls").stdout
    assert [line.split(None, 3)[3] for line in out.splitlines()] == [
        "box/bad (the store answered 403 AccessDenied)", f"box/bad (waiting behind {first})",
        f"deletion of box/bad (waiting behind {first})"]
    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == [first, first + ".json"]


def test_they_are_listed_exported_and_dropped(agent, store, tmp_path):
    sent = {"bad-small": b"21.5", "bad-large": LARGE}
    for key, body in sent.items():
        agent.give(key, body, x_amz_meta_unit="C", Content_Type="text/x")
    assert agent.ask("DELETE", "/box/bad-gone")[0] == 204
    assert agent.command("flush").returncode == 1
    ids = listed(agent)
    assert sorted(ids) == ["box/bad-gone", "box/bad-large", "box/bad-small"]

    out = tmp_path / "out"
    assert agent.command("refused", "export", str(out)).returncode == 0
    for key, body in sent.items():
        about = json.loads((out / f"{ids['box/' + key]}.json").read_text())
        assert (about["key"], about["metadata"], about["headers"]) == (
            "box/" + key, {"unit": "C"}, {"Content-Type": "text/x"})
        assert agent.opened((out / str(about["id"])).read_bytes()) == body
    assert json.loads((out / f"{ids['box/bad-gone']}.json").read_text())["delete"]

    agent.give("waits", b"not refused")
    waits = str(agent.status()["newest_id"])
    for wrong in ("drop",), ("drop", "some"), ("ls", "x"), ("export",):
        assert agent.command("refused", *wrong).returncode == 2
    for wrong in waits, "0":
        assert agent.command("refused", "drop", wrong).returncode == 1
    assert agent.ask("GET", "/-/refused/" + waits)[0] == 404
    assert agent.ask("DELETE", "/-/refused")[0] == 400
    assert agent.command("refused", "drop", ids["box/bad-large"]).stdout == "objects dropped: 1\n"
    agent.kill()
    agent.start()
    assert agent.command("flush").returncode == 1
    assert sorted(listed(agent)) == ["box/bad-gone", "box/bad-small"]
    assert agent.command("refused", "drop", "all").stdout == "objects dropped: 2\n"
    agent.flush()
    status = agent.status()
    assert (status["objects"], status["refused_objects"], status["shed_objects"]) == (0, 3, 3)
    assert list(store.objects) == ["box/waits"]
