"""Goal: an operator enrols, steers and watches many devices as groups.

Method: a store of three partitions, simulated devices, and one real agent.
"""
import concurrent.futures
import json
import os
import time

import pytest

from rig.edge import edge_device
from rig import util
from rig.edge.edge_agent import EDGE, Agent, enroll
from rig.edge.edge_device import AGE, STORED, Item


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server(("--partitions", "3",
                                 "--device-metrics", "1000")) as s:
        s.client().create_bucket(Bucket="sensors")
        yield s


class Enrolled(Agent):
    def arguments(self):
        return [EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0"]


def edge(store, *arguments):
    return edge_device.edge(store, *arguments)


def complaint(store, *arguments):
    out = store.cli("edge", *arguments, "--ca", store.tls_ca, check=False)
    assert out.returncode != 0
    return out.stderr.decode()


def group_code(store, group, limit, *more):
    edge(store, "group", group, "--bucket", "sensors", "--recipient", AGE)
    return edge(store, "enroll", "--group", group, "--limit", str(limit),
                *more).split()[-1]


def join(store, code, folder, *flags):
    return enroll(folder, store.endpoint, code, *flags)


def devices(store, group=None):
    reply = store.raw().request("GET", path="/-/devices",
                                query=[("group", group)] if group else [])
    return {d["name"]: d for d in json.loads(reply.body)["devices"]}


def policy_of(device):
    signed = device["settings"].get("policy")
    return signed and (signed["version"],
                       json.loads(signed["document"])["policy"])


def set_policy(store, tmp_path, policy, *whose):
    (tmp_path / "policy").write_text(json.dumps(policy) + "\n")
    return edge(store, "policy", *whose, "--set", str(tmp_path / "policy"))


def test_one_code_enrols_as_many_as_its_limit(store, tmp_path):
    code = group_code(store, "cams", 3)
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        outs = list(pool.map(
            lambda i: join(store, code, tmp_path / str(i)), range(5)))
    assert sorted(o.returncode for o in outs) == [0, 0, 0, 1, 1]
    assert sum("reached its limit" in o.stderr for o in outs) == 2
    made = devices(store, "cams")
    assert {o.stdout for o in outs if o.returncode == 0} == {
        f"enrolled as {name}\n" for name in made}
    assert edge(store, "ls", "--group", "cams").count("\ncams-") == 3
    for name, d in made.items():
        assert name.startswith("cams-") and d["state"] == "enrolled"
        assert d["settings"] == {"bucket": "sensors", "group": "cams",
                                 "prefix": f"cams/{name}/", "recipients": [AGE]}
        assert f"arn:aws:s3:::sensors/cams/{name}/*" in d["policy"]


@pytest.mark.parametrize("name", [".", ".."])
@pytest.mark.parametrize("command", ["enroll", "group"])
def test_dots_are_no_name(store, command, name):
    out = store.cli("edge", command, name, "--bucket", "sensors", "--prefix", "dots/",
                    "--seal", "cluster", "--ca", store.tls_ca, check=False)
    assert out.returncode != 0 and b"must not be . or .." in out.stderr, out


def test_a_device_named_like_a_group_does_not_get_its_prefix(store):
    terms = "--bucket", "sensors", "--recipient", AGE
    edge(store, "group", "doors", *terms)
    assert "all objects of the group" in complaint(store, "enroll", "doors", *terms)
    assert "doors" not in devices(store)
    edge(store, "enroll", "doors", *terms, "--prefix", "door/")
    assert "device of its name" in complaint(store, "group", "doors", *terms, "--prefix", "door/")
    edge(store, "rm", "doors")
    edge(store, "rm", "--group", "doors")


def test_a_code_of_a_group_replaces_no_device(store, tmp_path):
    code = group_code(store, "gates", 2)
    assert join(store, code, tmp_path / "a", "--name", "north").returncode == 0
    before = devices(store)["north"]
    for name, reason in ("north", "waits for approval"), ("a/b", "name:"), \
            ("..", "name:"):
        assert reason in join(store, code, tmp_path / "b", "--name", name).stderr
    assert {**devices(store)["north"], "waiting": []} == before
    # If the answer is lost, the same key asks again, and uses the code once.
    assert join(store, code, tmp_path / "b", "--name", "south").returncode == 0
    os.rename(tmp_path / "b/identity", tmp_path / "b/identity.new")
    assert join(store, code, tmp_path / "b").stdout == "enrolled as south\n"


def test_a_code_ends_when_it_is_replaced_cancelled_or_old(store, tmp_path):
    replaced, cancelled = (group_code(store, "ends", 5) for _ in range(2))
    edge(store, "enroll", "--group", "ends", "--limit", "0")
    for code in replaced, cancelled:
        assert "not known" in join(store, code, tmp_path).stderr
    old = json.loads(store.raw().request(
        "POST", path="/-/devices/groups/code",
        query=[("name", "ends"), ("limit", "5"), ("expires_ms", "1")]).body)
    util.eventually(lambda: time.time() * 1000 > old["expires_ms"] + 100)
    assert "expired" in join(store, old["code"], tmp_path).stderr
    edge(store, "remove", "--group", "ends")
    assert "ends" not in edge(store, "groups")


def test_likely_mistakes_are_pointed_out(store):
    def warnings(*arguments):
        return store.cli("edge", *arguments, "--ca", store.tls_ca).stderr.decode()

    group_code(store, "boats", 1)
    enroll = "enroll", "dinghy", "--group", "boats"
    assert "Parcels" not in warnings(*enroll)
    assert "Parcels" in warnings(*enroll, "--bucket", "sensors", "--recipient", AGE)


def test_devices_follow_their_group_unless_they_have_a_policy(store, tmp_path):
    slow, private, own = {"rate": "1K"}, {"redact": {"json": ["gps"]}}, {"zstd": True}
    code = group_code(store, "ships", 1)
    for name in "anna", "berta":
        edge(store, "enroll", name, "--group", "ships")
    edge(store, "enroll", "loner", "--bucket", "sensors", "--recipient", AGE)

    def policies():
        found = devices(store)
        return [policy_of(found[name]) for name in ("anna", "berta", "loner")]

    set_policy(store, tmp_path, own, "berta")
    assert "for 1 devices" in set_policy(store, tmp_path, slow, "--group", "ships")
    assert policies() == [(1, slow), (1, own), None]
    assert "for 0 devices" in set_policy(store, tmp_path, slow, "--group", "ships")
    edge(store, "policy", "berta", "clear")
    edge(store, "move", "loner", "--group", "ships")
    assert policies() == [(1, slow), (2, slow), (1, slow)]
    set_policy(store, tmp_path, private, "--group", "ships")
    assert json.loads(edge(store, "policy", "--group", "ships", "show")) == private
    edge(store, "move", "loner")
    edge(store, "enroll", "anna", "--bucket", "sensors", "--recipient", AGE)
    assert policies() == [(2, private), (3, private), (3, {})]
    assert devices(store)["loner"]["settings"]["prefix"] == "loner/"
    # A new device has the policy before it accepts its first object.
    assert join(store, code, tmp_path / "new").returncode == 0
    settings = json.loads((tmp_path / "new/identity/settings.json").read_text())
    assert policy_of({"settings": settings}) == (1, private)
    assert "(3 left)" in complaint(store, "remove", "--group", "ships")


def post(store, path, body, **query):
    reply = store.raw().request("POST", path="/-/devices" + path,
                                query=list(query.items()),
                                body=json.dumps(body).encode())
    assert reply.status == 200, reply.body
    return json.loads(reply.body)


def test_changes_at_the_same_time_undo_none_of_each_other(store):
    group_code(store, "busy", 1)
    names = [f"busy{i:02}" for i in range(24)]
    for name in names:
        post(store, "", {"name": name, "group": "busy"})
    own, readers, removed = names[:8], names[8:16], names[16:20]

    def change(name):
        if name in own:
            post(store, "/policy", {"zstd": True}, name=name)
        elif name in readers:
            post(store, "", {"name": name, "bucket": "sensors", "prefix": f"busy/{name}/", "read": True,
                             "recipients": [AGE]})
        elif name in removed:
            assert store.raw().request("DELETE", path="/-/devices",
                                       query=[("name", name)]).status == 200
        post(store, "/policy", {"rate": 1 + names.index(name)}, group="busy")

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(change, names))
    last = json.loads(edge(store, "policy", "--group", "busy", "show"))
    assert {name: (policy_of(d)[1], "GetObject" in d["policy"])
            for name, d in devices(store, "busy").items()} == {
        name: ({"zstd": True} if name in own else last, name in readers)
        for name in names if name not in removed}
    # The audit log has the name that release 0.1.0 gives such a change.
    logged = store.cli("audit", "ls", "--json", "--ca", store.tls_ca).stdout
    assert b'"DEVICE_PUT"' in logged and b"DEVICE_PUT_IF" not in logged


def test_a_group_of_several_pages_gets_its_policy(store, tmp_path):
    group_code(store, "many", 1)
    raw = store.raw()
    connection = raw.connect()
    for i in range(210):
        body = json.dumps({"name": f"many{i:03}", "group": "many"}).encode()
        assert raw.request("POST", "-", "devices", body=body,
                           connection=connection).status == 200
    connection.close()
    set_policy(store, tmp_path, {"rate": 5}, "--group", "many")
    assert [policy_of(d) for d in devices(store, "many").values()] \
        == [(1, {"rate": 5})] * 210


@pytest.mark.parametrize("arguments, reason", [
    (("group", "a b", "--bucket", "sensors"), "name: must have 1 to 64"),
    (("group", "g"), "--bucket"),
    (("group", "g", "--bucket", "none"), "NoSuchBucket"),
    (("group", "g", "--bucket", "sensors"), "recipients:"),
    (("enroll", "--group", "g"), "--uses"),
    (("enroll", "--group", "g", "--limit", "1"), "no such group"),
    (("enroll", "--group", "g", "--limit", "1", "--read"), "godwit edge group"),
    (("enroll", "d", "--group", "g"), "no such group"),
    (("enroll", "d", "--group", "g", "--read"), "--bucket"),
    (("policy", "--group", "g", "clear"), "no such group"),
    (("ls", "--group", "g"), "no such group"),
    (("move", "d"), "no such device"),
])
def test_wrong_requests_are_refused(store, arguments, reason):
    assert reason in complaint(store, *arguments)


def test_reports_are_summed_up_by_group(store):
    group_code(store, "pumps", 1)
    for name, backlog in ("pump1", 3), ("pump2", 4):
        d = edge_device.Device(store, name, "sensors", "--group", "pumps")
        report = {"backlog_objects": backlog, "shed": 1}
        assert d.ask("POST", "report", json.dumps(report))[0] == 204
        d.close()
        shown = devices(store)[name]
        assert (shown["report"], shown["overdue"]) == (report, False)
    row = next(line.split() for line in edge(store, "groups").splitlines()
               if line.startswith("pumps"))
    assert row[1:4] == ["2", "0", "7"]
    wanted = {
        'godwit_device_group_backlog_objects{group="pumps"}': 7,
        'godwit_device_group_shed_objects{group="pumps"}': 2,
        'godwit_device_backlog_objects{device="pump2",group="pumps"}': 4,
        "godwit_devices_overdue": 0}
    util.eventually(lambda: wanted.items() <= store.metrics().items())


def test_a_batch_may_use_all_of_a_limit(store):
    """Each partition has a third of the limit, and each object needs more."""
    store.client().create_bucket(Bucket="tight")
    util.eventually(lambda: store.cli(
        "limit", "set", "s3://tight", "--ca", store.tls_ca, "--bytes", "3000",
        check=False).returncode == 0)
    d = edge_device.Device(store, "tight1", "tight")
    assert d.batch([Item(1, "tight1/a", bytes(2500))]) == {1: STORED}
    assert d.batch([Item(2, "tight1/b", bytes(2500))]) == {2: edge_device.RETRY}
    d.close()


def test_one_recipient_brings_the_advice_of_a_spare(store, tmp_path):
    spare = store.cli("identity", "create", "--output", str(tmp_path / "spare")).stdout.decode().strip()
    for verb in "enroll", "group":
        for more, advised in ((["--recipient", AGE], True),
                              (["--recipient", AGE, "--recipient", AGE], True),
                              (["--recipient", AGE, "--recipient", spare], False),
                              (["--seal", "cluster"], False)):
            out = store.cli("edge", verb, "advised-" + verb, "--bucket", "sensors", *more,
                            "--ca", store.tls_ca)
            assert (b"Make a spare" in out.stderr) == advised, (verb, more)


def test_a_group_seals_names(store, tmp_path):
    key, other = str(tmp_path / "key"), str(tmp_path / "other")
    recipient = store.cli("identity", "create", "--output", key).stdout.decode().strip()
    store.cli("identity", "create", "--output", other)
    edge(store, "group", "wards", "--bucket", "sensors", "--prefix", "clinic/wards/",
         "--recipient", recipient, "--names", key)
    many = "enroll", "--group", "wards", "--limit", "5"
    code = json.loads(edge(store, *many, "--names", key, "--json"))["code"]
    for how in many, ("enroll", "bed9", "--group", "wards"):
        assert "the option --names" in complaint(store, *how)
        assert "another key" in complaint(store, *how, "--names", other)
    edge(store, "group", "plain", "--bucket", "sensors", "--recipient", AGE)
    assert "does not seal names" in complaint(store, "enroll", "bed9", "--group", "plain",
                                              "--names", key)

    cut = join(store, code.rpartition(".")[0], tmp_path / "cut")
    assert "copy the whole code" in cut.stderr and not devices(store, "wards")
    own = edge(store, "enroll", "bed2", "--group", "wards", "--names", key).split()[-1]
    for folder, with_code, flags in ("1", code, ["--name", "bed1"]), ("2", own, []), ("3", code, []):
        assert join(store, with_code, tmp_path / folder / "data", *flags).returncode == 0
        agent = Enrolled(tmp_path / folder)
        try:
            (tmp_path / "pulse.json").write_text("72")
            assert agent.command("put", str(tmp_path / "pulse.json")).returncode == 0
            assert agent.command("flush").returncode == 0
        finally:
            agent.kill()
    assert "exists" in join(store, code, tmp_path / "again", "--name", "bed1").stderr

    members = devices(store, "wards")
    assert len(members) == 3
    for name in members:
        assert store.cli("cat", "--names", key, "--identity", key, "--ca", store.tls_ca,
                         f"s3://sensors/clinic/wards/{name}/pulse.json").stdout == b"72"
    stored = store.cli("ls", "--recursive", "s3://sensors/", "--ca", store.tls_ca).stdout
    assert not any(word in stored for word in (b"clinic", b"wards", b"pulse"))

    taken = members["bed1"]["settings"]["prefix"]
    for prefix, why in (taken, b"another device"), (taken + taken, b"must be"), ("a/", b"must be"):
        reply = store.raw().request("POST", path="/-/devices", body=json.dumps(
            {"name": "bed3", "group": "wards", "sealed_prefix": prefix}).encode())
        assert reply.status == 400 and why in reply.body
