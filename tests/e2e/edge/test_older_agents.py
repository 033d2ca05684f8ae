"""Goal: the store takes the deliveries and reports of every agent. A policy that an agent is too old for is refused
or raises an alarm, and holds back only deliveries that would break it, without loss.
Method: the real agent of release 0.1.0, and simulated devices that name other releases."""
import json
import re
from pathlib import Path

import pytest

from rig import util
from rig.edge import edge_agent, edge_at_store, edge_device
from rig.edge.edge_device import AGE, STORED, Item
from rig.releases.release import V0_1
from rig.storage import damage, mistakes
from rig.util import eventually

store = edge_at_store.store
GPS = {"redact": {"json": ["gps"]}}
NESTED = {"redact": {"json": ["fields.gps"]}}
GATHER = {"gather": [{"prefix": "temp/", "wait": "1h"}]}
KEEP = {"keep": [{"size": "64MiB"}]}


def post(store, path, body, status=200, **query):
    reply = store.raw().request("POST", path="/-/devices" + path, query=query, body=json.dumps(body).encode())
    assert reply.status == status, reply.body
    return reply.body.decode()


def report_of(store, name):
    return json.loads(edge_device.edge(store, "show", name, "--json"))["devices"][0]["report"]


def alarm(store):
    return damage.alarms(mistakes.status(store)).get("device-agent-too-old", "")


class Simulated(edge_device.Device):
    release = "0.9.0"

    def ask(self, method, path, body=None, headers=None, certificate=True):
        return super().ask(method, path, body, {"User-Agent": "godwit-edge/" + self.release}, certificate)

    def become(self, release, **report):
        self.release = release
        assert self.ask("POST", "report", json.dumps({"version": "99.0", **report}))[0] == 204

    def refusals(self):
        """Returns the answers to a batch, a PUT and the beginning of a multipart upload, if all are 503."""
        answers = []
        for method, path in ("POST", "batch"), ("PUT", f"/sensors/{self.name}/a"), ("POST", f"/sensors/{self.name}/a?uploads"):
            status, body = self.ask(method, path, b"")
            assert status == 503, body
            answers.append(body.decode())
            self.disconnect()
        return answers


@pytest.fixture
def simulate(store, request):
    def make(name):
        device = Simulated(store, name, "sensors")
        request.addfinalizer(device.close)
        request.addfinalizer(lambda: store.raw().request("DELETE", path="/-/devices", query={"name": name}))
        return device
    return make


def test_a_star_within_a_keeping_device_needs_a_new_agent(store, simulate):
    def erase(pattern):
        return store.raw().request("POST", path="/-/erasures", query={"bucket": "sensors", "pattern": pattern, "dry-run": ""})

    bus = simulate("bus")
    post(store, "/policy", KEEP, name="bus")
    bus.become("0.8.0")
    assert json.loads(erase("*/cam/").body)["keeping_devices"] == 1
    assert b"the device bus keeps recordings" in erase("bus/*/raw/").body
    assert erase("other/*/raw/").status == 200
    bus.become("0.9.0")
    assert erase("bus/*/raw/").status == 200


def test_a_policy_is_refused_for_a_device_whose_agent_is_too_old(store, simulate):
    simulate("van").become("0.4.0")
    for group in "plain", "nested":
        post(store, "/groups", {"name": group, "bucket": "sensors", "prefix": group + "/", "recipients": [AGE]})
    post(store, "/policy", NESTED, group="nested")
    post(store, "/move", {}, name="van", group="plain")
    for path, body, query in [("/policy", NESTED, {"name": "van"}), ("/policy", {"merge": NESTED}, {"all": "true"}),
                              ("/policy", NESTED, {"group": "plain"}), ("", {"name": "van", "group": "nested"}, {}),
                              ("/move", {}, {"name": "van", "group": "nested"})]:
        assert "a nested member in redact.json needs agent 0.5.0 or newer; first update it on van" in post(store, path, body, 400, **query)
    assert "van is too old" in post(store, "/fetches", {"device": "van", "since_ms": 1, "until_ms": 2}, 412)
    post(store, "/policy", GPS | GATHER, group="plain")


@pytest.mark.parametrize("policy, release, need", [(NESTED, "0.4.0", "redact.json needs agent 0.5.0"), (KEEP, "0.5.0", "keep needs agent 0.6.0")])
def test_a_device_that_goes_back_to_an_older_agent_is_held_back(store, simulate, policy, release, need):
    tram = simulate("tram" + release[2])
    post(store, "/policy", policy, name=tram.name)
    tram.become(release)
    assert all(need in answer for answer in tram.refusals())
    assert tram.ask("GET", "settings")[0] == 200
    eventually(lambda: f"{need} or newer; its objects are held back" in alarm(store))
    post(store, "/policy", {"merge": {"rate": "1M"}}, name=tram.name)
    tram.become("0.6.0", keeps=1)
    assert tram.batch([Item(1, tram.name + "/a", b"1")]) == {1: STORED}
    eventually(lambda: tram.name not in alarm(store))


def test_release_0_2_is_told_from_the_first_by_its_report(store, simulate):
    bus = simulate("bus")
    post(store, "/policy", GPS | GATHER, name="bus")
    bus.release = "0.1.0"
    assert "gather needs agent 0.2.0" in bus.refusals()[0]
    bus.become("0.1.0", rejected=0)
    assert bus.batch([Item(1, "bus/a", b"1")]) == {1: STORED}


@pytest.fixture
def first_agent(store, tmp_path, monkeypatch):
    if why := V0_1.why_not():
        pytest.skip(why)
    monkeypatch.setattr(edge_agent, "EDGE", V0_1.program("godwit-edge"))
    device = edge_agent.Device(tmp_path, store)
    device.recipient = re.search("age1[a-z0-9]+", Path(device.owner).read_text()).group()
    yield device
    device.kill()


def enrol_anew_with(store, device, policy):
    """Until the first report after an enrolment, the store does not know the agent, and accepts any policy."""
    device.stop()
    assert edge_agent.enroll(device.data, device.url, device.code()).returncode == 0
    post(store, "/policy", policy, name=device.name)
    device.start()


@pytest.mark.slow
def test_the_first_agent_delivers_and_loses_nothing_while_it_is_held_back(store, first_agent):
    d, sent = first_agent, {}

    def give(label):
        for name, size in ("small", 100), ("medium", 1 << 20), ("large", 12 << 20):
            sent[f"{label}/{name}"] = body = util.blob(size, label + name)
            d.give(f"{label}/{name}", body)

    give("first")
    d.flush()
    d.proper(sent)
    assert "-" in d.read("first/large")[1]["ETag"], "it did not come as a multipart upload"
    eventually(lambda: (report_of(store, d.name) or {}).get("version") == "0.1.0")
    assert f"gather needs agent 0.2.0 or newer; first update it on {d.name}" in post(store, "/policy", GATHER, 400, name=d.name)

    enrol_anew_with(store, d, GATHER)
    give("disobeyed")
    d.flush()
    d.proper(sent)
    eventually(lambda: f"{d.name} (gather needs agent 0.2.0 or newer)" in alarm(store))
    assert f"first update it on {d.name}" in post(store, "/policy", GATHER | GPS, 400, name=d.name)

    enrol_anew_with(store, d, KEEP)
    delivered = d.versions()
    for name, size in ("large", 12 << 20), ("small", 100):
        sent["held/" + name] = body = util.blob(size, name)
        d.give("held/" + name, body, x_godwit_class="9" if name == "small" else "1")
        out = d.command("flush")
        assert out.returncode != 0 and "503" in out.stderr, out.stderr
    eventually(lambda: f"{d.name} (keep needs agent 0.6.0 or newer; its objects are held back)" in alarm(store))
    assert (d.versions(), d.status()["objects"]) == (delivered, 2)
    post(store, "/policy", {}, name=d.name)
    d.flush()
    d.proper(sent)
    eventually(lambda: d.name not in alarm(store))


@pytest.mark.slow
def test_the_first_agent_cannot_enrol_where_it_would_be_held_back(store, first_agent, tmp_path):
    post(store, "/groups", {"name": "keepers", "bucket": "sensors", "prefix": "keepers/", "recipients": [AGE]})
    post(store, "/policy", KEEP, group="keepers")
    for answer in post(store, "/groups/code", {}, name="keepers", limit="1"), post(store, "", {"name": "keepers-1", "group": "keepers"}):
        code = json.loads(answer)
        out = edge_agent.enroll(tmp_path / code["name"], store.endpoint, code["code"])
        assert out.returncode != 0 and "keep needs agent 0.6.0" in out.stderr, out.stderr
