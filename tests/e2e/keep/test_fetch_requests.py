"""Goal: the store passes requests for recordings on to the right devices, tells how far they
are, and believes a device only about itself.

Method: devices that speak the protocol from Python.
"""
import base64
import hashlib
import json
import os

import jsonschema
import pytest
import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from rig import ROOT
from rig.access.people import document, statement
from rig.edge import edge_agent
from rig.edge.edge_device import AGE, STORED, Device, Item, tls_server
from rig.s3.s3http import S3
from rig.storage.damage import alarms
from rig.util import eventually

KEEP = {"keep": [{"prefix": "cam/", "size": "1GiB"}]}
PERIOD = {"since_ms": 1000, "until_ms": 9000}
FETCHES = "devices/fetches"


class Api:
    def __init__(self, raw):
        self.raw = raw

    def __call__(self, method, path, body=None, status=200, **query):
        """Returns the answer, or the text of the expected error."""
        reply = self.raw.request(method, path="/-/" + path, query=query,
                                 body=b"" if body is None else json.dumps(body).encode())
        assert reply.status == status, reply.body
        return json.loads(reply.body) if status == 200 else reply.body.decode()

    def fetch(self, status=200, **members):
        return self("POST", FETCHES, {**PERIOD, **members}, status)

    def group(self, name, policy):
        self("POST", "devices/groups", {"name": name, "bucket": "sensors", "prefix": name + "/", "recipients": [AGE]})
        self("POST", "devices/policy", policy, group=name)

    def alarms_of(self, device):
        return {name for name, says in alarms(self("GET", "status")).items() if device in says}


class Keeper(Device):
    def orders(self):
        status, body = self.ask("GET", "listen")
        assert status == 200, body
        answer = json.loads(body)
        digest = hashlib.sha256(answer["document"].encode()).hexdigest()
        x509.load_pem_x509_certificate(self.identity["ca"].encode()).public_key().verify(
            base64.b64decode(answer["signature"]), f"godwit edge policy 1\norders 1\n{digest}".encode(),
            ec.ECDSA(hashes.SHA256()))
        return {r["id"]: r for r in json.loads(answer["document"])["requests"]}

    def tell(self, *requests, **state):
        assert self.ask("POST", "kept", json.dumps({"requests": requests, **state})) == (204, b"")


@pytest.fixture(scope="module")
def store():
    with tls_server(["--partitions", "2"]) as s:
        edge_agent.versioned_bucket(s)
        yield s


@pytest.fixture
def api(store):
    return Api(store.raw())


@pytest.fixture
def keeper(store, api):
    devices = []

    def make(name, policy=KEEP, group=""):
        devices.append(Keeper(store, name, "sensors"))
        assert devices[-1].ask("POST", "report", '{"keeps":1}')[0] == 204
        api("POST", "devices/move", name=name, group=group)
        api("POST", "devices/policy", policy, name=name)
        return devices[-1]

    yield make
    for d in devices:
        d.close()


def test_a_request_goes_to_its_device_and_shows_the_answer(store, api, keeper):
    car, van = keeper("car"), keeper("van")
    asked = api.fetch(device="car", prefix="cam/a b", urgent=True)
    id = asked["id"]
    assert (asked["state"], asked["by"], asked["devices"][0]["pending"]) == ("waiting", "root", [[1000, 9000]])
    assert car.orders() == {id: dict(id=id, since=1000, until=9000, prefix="cam/a b", urgent=True,
                                     uncertain=False, cancelled=False)}
    assert van.orders() == {}
    van.tell({"id": id, "finished": True, "trigger": True})
    assert api("GET", FETCHES, id=id) == asked

    period = "1970-01-01T00:00:04.000Z/1970-01-01T00:00:09.000Z"
    assert car.batch([Item(1, "car/cam/a b", meta={"godwit-recorded": period, "x": "y" * 2047})]) == {1: STORED}
    assert store.raw().request("HEAD", "sensors", "car/cam/a b").headers["x-amz-meta-godwit-recorded"] == period
    car.tell({"id": id, "finished": True, "missing": [[1000, 4000]], "delivered": [[4000, 9000]],
              "delivered_bytes": 7, "name": "van", "state": "failed"})
    shown = api("DELETE", FETCHES, id=id)
    assert (shown["state"], shown["totals"]["incomplete"], shown["totals"]["delivered_bytes"]) == ("done", 1, 7)
    assert [(d["name"], d["state"], d["missing"]) for d in shown["devices"]] == [("car", "done", [[1000, 4000]])]
    assert car.orders() == {}
    with open(os.path.join(ROOT, "docs/openapi.yaml")) as file:
        schemas = yaml.safe_load(file.read().partition("\ncomponents:\n")[2])
    jsonschema.validate(shown, {"$ref": "#/components/schemas/Fetch", "components": schemas})
    assert (f"name=car of=device id={id} since=1970-01-01T00:00:01.000Z until=1970-01-01T00:00:09.000Z urgent "
            "prefix=cam/a%20b") in store.cli("audit", "ls", "--json", "--ca", store.tls_ca).stdout.decode()


def test_an_audit_log_with_hashed_keys_shows_no_prefix(store, api, keeper):
    keeper("taxi")
    api("POST", "audit", keys="hashed")
    try:
        api.fetch(device="taxi", prefix="cam/anna.mp4")
    finally:
        api("POST", "audit", keys="plain")
    log = store.cli("audit", "ls", "--json", "--ca", store.tls_ca).stdout
    assert b" with_prefix" in log and b"anna.mp4" not in log


def test_a_group_is_paged_and_a_cancellation_waits_for_each_device(api, keeper):
    api.group("buses", KEEP)
    first, second, _ = (keeper(f"bus{i}", policy={}, group="buses") for i in range(3))
    keeper("bus3", policy={"max_objects": 5000}, group="buses")
    id, later = (api.fetch(group="buses")["id"] for _ in range(2))
    first.tell({"id": id, "finished": True})
    api("POST", "devices/revoke", name="bus2")
    page = api("GET", FETCHES, id=id, max="2")
    assert {k: n for k, n in page["totals"].items() if n} == dict(devices=3, waiting=1, done=1, failed=1, skipped=1)
    rest = api("GET", FETCHES, id=id, after=page["next"])
    assert [d["error"] for d in rest["devices"]] == ["the device was revoked"] and "next" not in rest
    page = api("GET", FETCHES, group="buses", max="1")
    assert [(f["id"], f["devices"]) for f in page["fetches"]] == [(later, [])]
    rest = api("GET", FETCHES, device="bus0", after=page["next"])
    assert [(f["id"], d["state"]) for f in rest["fetches"] for d in f["devices"]] == [(id, "done")]

    assert api("DELETE", FETCHES, id=id)["state"] == "cancelled"
    assert second.orders()[id]["cancelled"]
    second.tell({"id": id, "finished": True})
    assert list(second.orders()) == [later] and api("GET", FETCHES, id=id)["state"] == "cancelled"
    assert "bus2 was revoked" in api.fetch(412, device="bus2")
    assert "bus3 keeps no recordings" in api.fetch(412, device="bus3")


def test_holdings_and_triggers_are_shown_and_outlast_their_rule(api, keeper):
    robot = keeper("robot")
    robot.tell(rules=[{"prefix": "cam/", "objects": 2, "periods": [[1, 5, 70]]}])
    robot.tell({"id": "ab" * 8, "trigger": True, "since": 2, "until": 3, "reason": '\x1b"<b>'})
    trigger, = api("GET", FETCHES, device="robot")["fetches"]
    assert (trigger["trigger"], trigger["reason"], robot.orders()) == (True, '?"<b>', {})
    assert "cannot be cancelled" in api("DELETE", FETCHES, status=412, id=trigger["id"])
    api("POST", "devices/policy", {}, name="robot")
    held = api("GET", "devices/kept", name="robot")
    assert (held["keeps"], held["rules"][0]["periods"]) == (False, [[1, 5, 70]])
    id = api.fetch(device="robot", prefix="cam/")["id"]
    assert list(keeper("robot").orders()) == [id]
    assert api("GET", "devices/kept", name="robot")["rules"] == []


def test_bad_input_is_named(api, keeper):
    drone = keeper("drone")
    for members, words in [({"group": "g"}, "device: give exactly one"), ({"until_ms": 1000}, "until_ms: must be after"),
                           ({"since_ms": -1}, "since_ms: must be an integer"), ({"until_ms": 1 << 60}, "until_ms: must be"),
                           ({"urgent": "yes"}, "urgent: "), ({"sinse": 1}, "sinse"), ({"prefix": "x" * 129}, "prefix: is longer"),
                           ({"prefix": "drone/cam/"}, "prefix: no keep rule")]:
        assert words in api.fetch(400, device="drone", **members)
    assert "nobody" in api.fetch(404, group="nobody")
    assert "id: must be" in api("GET", FETCHES, status=400, id="7")
    for state, words in [([], "body: "), ({"rules": [{"periods": [[2, 1]]}]}, "rules[0]: periods: "),
                         ({"requests": [{}]}, "requests[0]: id: "), ({"requests": [{}] * 129}, "requests: "),
                         ({"erasures_mark": 1}, "erasures_mark: ")]:
        status, body = drone.ask("POST", "kept", json.dumps(state))
        assert status == 400 and words in body.decode()
    assert drone.ask("POST", "kept", " " * 40000)[0] == 413
    assert api("GET", FETCHES, device="drone")["fetches"] == []


def test_a_prefix_cannot_probe_sealed_names(api, keeper):
    keeper("discreet")
    api.group("mixed", {})
    api("POST", "devices", {"name": "discreet", "group": "mixed", "bucket": "sensors", "prefix": "", "names": True,
                            "recipients": [AGE]})
    for target in {"device": "discreet"}, {"group": "mixed"}:
        assert "discreet seals the names" in api.fetch(400, prefix="cam/a", **target)
        api.fetch(prefix="cam/", **target)


def test_the_right_to_fetch_covers_only_one_s_own_requests(store, api, keeper):
    def user(name, *statements):
        api("POST", "users", {"name": name, "policy": document(*statements)})
        key = api("POST", "keys", {"name": name})
        raw = store.raw()
        return Api(S3(raw.host, raw.port, key["access_key"], key["secret_key"], ca=raw.ca))

    keeper("taxi")
    others = api.fetch(device="taxi")["id"]
    user("manager", statement("Allow", ["godwit:AdminDevice*", "s3:*"])).fetch(403, device="taxi")
    clerk = user("clerk", statement("Allow", "godwit:AdminFetch"))
    own = clerk.fetch(device="taxi")["id"]
    assert [(f["id"], f["by"]) for f in clerk("GET", FETCHES)["fetches"]] == [(own, "clerk")]
    for method in "GET", "DELETE":
        clerk(method, FETCHES, status=404, id=others)
        clerk(method, FETCHES, id=own)
    clerk("GET", "devices/kept", status=403, name="taxi")
    bound = user("bound", statement("Allow", "godwit:*"), statement("Deny", "godwit:AdminFetchCancel"))
    bound("DELETE", FETCHES, status=403, id=bound.fetch(device="taxi")["id"])


def test_only_trouble_raises_alarms(api, keeper):
    rule = {"size": 9, "bytes": 9, "uncertain_objects": 1}
    keeper("just-booted").tell(rules=[rule], clock="unknown")
    keeper("worn-out").tell(rules=[rule], clock="confirmed", trigger_endless=True, triggers_refused=1, damaged_objects=1)
    eventually(lambda: api.alarms_of("worn-out") == {"device-trigger-endless", "device-triggers-refused",
                                                   "device-recordings-damaged", "device-recordings-undated"}, every=0.5)
    assert not api.alarms_of("just-booted")


def test_a_restore_names_the_requests_that_it_undoes(store, api, keeper, tmp_path):
    keeper("ferry")
    keeper("stolen")
    cancelled, failed = (api.fetch(device=name)["id"] for name in ("ferry", "stolen"))
    store.cli("catalogue", "backup", "--data", store.data, "--output", str(tmp_path / "backup"))
    api("DELETE", FETCHES, id=cancelled)
    api("POST", "devices/revoke", name="stolen")
    lost = api.fetch(device="ferry")["id"]
    store.stop()
    out = store.cli("catalogue", "restore", "--data", store.data, "--from", str(tmp_path / "backup"), "--force")
    store.start()
    for words in b"unfinished requests for recordings are lost", b"cancelled requests for recordings return":
        assert words in out.stdout + out.stderr
    api = Api(store.raw())
    assert [api("GET", FETCHES, id=id)["state"] for id in (cancelled, failed)] == ["waiting", "failed"]
    api("GET", FETCHES, status=404, id=lost)
