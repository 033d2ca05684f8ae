"""Goal: a customer whose rights name one group sees and changes no device outside it.

Method: two customers' devices at one store. One customer has the manual's policy, and calls every route about devices.
"""
import json
import re

import pytest

from rig import ROOT
from rig.access.people import document, statement
from rig.edge import edge_agent, edge_device, following
from rig.edge.edge_device import AGE, edge
from rig.edge.edge_updates import Owner
from rig.edge.group_users import OF_THE_MANUAL, User, user
from rig.storage.damage import alarms
from rig.util import eventually

GROUP = "arn:godwit:devices:::group/"
KEEP = {"keep": [{"prefix": "cam/", "size": "1GiB"}]}
PERIOD = {"since_ms": 1000, "until_ms": 9000}


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as s:
        root = User(s, s.credentials)
        s.client().create_bucket(Bucket="sensors")
        for group in "acme", "bolt":
            edge(s, "group", group, "--bucket", "sensors", "--recipient", AGE)
            root(f"POST devices/policy?group={group}", KEEP)
        for name, group in ("a1", "acme"), ("b1", "bolt"), ("c1", "acme"), ("loose", None):
            d = edge_device.Device(s, name, "sensors", *(["--group", group] if group else []))
            assert d.ask("POST", "report", json.dumps({"keeps": 1, "sources_down": int(name == "b1")}))[0] == 204
            d.close()
        yield s


@pytest.fixture(scope="module")
def acme(store, tmp_path_factory):
    return user(store, tmp_path_factory.mktemp("acme"), "acme", OF_THE_MANUAL)


@pytest.fixture
def root(store):
    return User(store, store.credentials)


def test_lists_and_metrics_have_only_the_customers_own(acme, root):
    assert (acme.names(), acme.names("max=1&after=a1")) == (["a1", "c1"], ["c1"])
    assert [g["name"] for g in acme("GET devices/groups")["groups"]] == ["acme"]
    for who, devices, down in (acme, {"a1", "c1"}, 0), (root, {"a1", "b1", "c1", "loose"}, 1):
        metrics = who.ask("GET devices/metrics")[1]
        assert set(re.findall(r'device="(\w+)"', metrics)) == devices and ("bolt" in metrics) == (who is root)
        assert f"\ngodwit_devices_source_down {down}\n" in metrics
    operations = acme("GET console/permissions")["operations"]
    assert "AdminDevices" in operations and not {"Status", "AdminUsers", "AdminDeviceGroupPut"} & set(operations)


def of_others(device, group):
    return [(f"GET devices?name={device}", None), (f"GET devices?group={group}", None),
            ("POST devices", {"name": "new", "group": group}), (f"DELETE devices?name={device}", None),
            (f"POST devices/approve?name={device}", None), (f"POST devices/revoke?name={device}", None),
            (f"POST devices/policy?name={device}", KEEP), (f"POST devices/policy?group={group}", KEEP),
            (f"POST devices/move?name={device}&group=acme", None), (f"POST devices/move?name=a1&group={group}", None),
            ("POST devices/fetches", {**PERIOD, "device": device}), ("POST devices/fetches", {**PERIOD, "group": group}),
            ("POST devices/handover", {"name": device, "group": "acme", "order": "{}", "signature": "00"}),
            ("POST devices/handover", {"name": "a1", "group": group, "order": "{}", "signature": "00"}),
            (f"GET devices/kept?name={device}", None), (f"DELETE devices/groups?name={group}", None),
            (f"POST devices/groups/code?name={group}", None), (f"GET devices/groups/rollouts?name={group}", None),
            (f"GET devices/groups/updates?name={group}", None), (f"POST devices/groups/updates?name={group}&share=0", None),
            (f"GET devices/groups/parcels?name={group}", None), (f"POST devices/groups/parcels?name={group}&share=0", None)]


@pytest.mark.parametrize("device", ["b1", "loose"])
def test_the_devices_of_others_seem_not_to_exist(acme, root, device):
    before = root("GET devices")["devices"]
    for (line, body), absent in zip(of_others(device, "bolt"), of_others("no1", "none"), strict=True):
        status, words = acme.ask(line, body)
        assert (status, words.replace(device, "no1").replace("bolt", "none")) == acme.ask(*absent), line
        assert status == 404 and "there is no such" in words, line
    assert root("GET devices")["devices"] == before


def test_no_route_about_devices_is_left_out():
    with open(f"{ROOT}/gateway/http/admin_routes.h", encoding="utf-8") as file:
        routes = {f"{method} {path}" for method, path in re.findall(r'X\((\w+), "/-/(devices[^"]*)"', file.read())}
    assert routes - {line.partition("?")[0] for line, _ in of_others("", "")} == {
        "GET devices/groups", "POST devices/groups", "GET devices/metrics", "GET devices/fetches", "DELETE devices/fetches"}


@pytest.mark.parametrize("line, body, status, words", [
    ("POST devices", {"name": "new", "group": "acme", "bucket": "sensors", "prefix": "bolt/x/", "seal": "cluster"},
     403, "other settings than its group"),
    ("POST devices", {"name": "a1", "merge": {"prefix": "bolt/x/"}}, 403, "other settings than its group"),
    ("POST devices", {"name": "b1", "group": "acme"}, 412, "already exists"),
    ("POST devices/groups", {"name": "acme", "merge": {"prefix": "bolt/"}}, 403, "AdminDeviceGroupPut"),
    ("POST devices/policy?all=true", {}, 403, "for all devices"),
    ("POST devices/move?name=a1", None, 403, "for all devices"),
    ("POST devices/groups/updates?name=acme&share=1&bucket=sensors&key=bolt/x", None, 403, "s3:GetObject"),
    (f"POST devices/groups/parcels?name=acme&share=1&bucket=sensors&prefix=bolt/&sha256={'0' * 64}", None, 403, "s3:GetObject"),
    ("GET status", None, 403, "godwit:Status")])
def test_a_customer_cannot_reach_beyond_the_group(acme, line, body, status, words):
    answer = acme.ask(line, body)
    assert answer[0] == status and words in answer[1], answer


def test_a_customer_manages_their_own(acme):
    assert acme("POST devices", {"name": "a2", "group": "acme"})["code"].startswith("gwe1.")
    assert acme("POST devices/policy?name=a2", {"rate": 100000})["version"] > 0
    acme("POST devices/revoke?name=a2")
    assert acme("GET devices?name=a2")["devices"][0]["state"] == "revoked"
    acme("DELETE devices?name=a2")
    assert "a2" not in acme.names()


def test_a_customer_cannot_capture_anothers_machine_by_taking_its_name(store, acme, root, tmp_path):
    acme("POST devices", {"name": "guessed", "group": "acme"})
    code = root("POST devices/groups/code?name=bolt")["code"]
    assert "waits for approval" in edge_agent.enroll(tmp_path, store.endpoint, code, "--name", "guessed").stderr
    (machine,) = acme("GET devices?name=guessed")["devices"][0]["waiting"]
    assert not {"address", "code_group"} & set(machine)
    status, words = acme.ask("POST devices/approve?name=guessed")
    assert status == 403 and "needs the right for that group too" in words
    acme("DELETE devices?name=guessed")


def test_a_device_that_leaves_a_group_loses_its_unused_code(store, acme, root, tmp_path):
    ours = acme("POST devices", {"name": "leaver", "group": "acme"})["code"]
    answer = root("POST devices/move?name=leaver&group=bolt")
    assert "not known" in edge_agent.enroll(tmp_path / "leaver", store.endpoint, ours).stderr
    assert "the enrolment code of leaver is cancelled" in str(answer["notices"])
    operators = edge(store, "enroll", "joiner", "--bucket", "sensors", "--recipient", AGE).split()[-1]
    root("POST devices/move?name=joiner&group=bolt")
    assert edge_agent.enroll(tmp_path / "joiner", store.endpoint, operators).returncode == 0
    for name in "leaver", "joiner":
        root(f"DELETE devices?name={name}")


def test_no_name_leads_into_the_prefix_of_another_group(store, acme, root, tmp_path):
    groups = {"eastern": "acme/east/", "short": "site/", "long": "site/0/"}
    for group, prefix in groups.items():
        edge(store, "group", group, "--bucket", "sensors", "--prefix", prefix, "--recipient", AGE)
    for who, name, group in (acme, "east", "acme"), (root, "0", "short"):
        status, words = who.ask("POST devices", {"name": name, "group": group})
        assert status == 400 and "another group's prefix" in words, words
    code = root("POST devices/groups/code?name=short")["code"]
    assert "another group's prefix" in edge_agent.enroll(tmp_path, store.endpoint, code, "--name", "0").stderr
    for name, group in ("east1", "acme"), ("inner", "eastern"), ("01", "short"):
        root("POST devices", {"name": name, "group": group})
        root(f"DELETE devices?name={name}")
    for group in groups:
        root(f"DELETE devices/groups?name={group}")


def test_no_later_group_approval_or_handover_lets_a_name_into_a_prefix(store, root, tmp_path):
    def refusal(*words):
        out = store.cli("edge", *words, "--ca", store.tls_ca, check=False)
        assert out.returncode != 0, words
        return out.stderr.decode()

    def enrol(folder, group):
        code = root(f"POST devices/groups/code?name={group}")["code"]
        return edge_agent.enroll(tmp_path / folder, store.endpoint, code, "--name", "west")

    western = "group", "western", "--bucket", "sensors", "--prefix", "acme/west/", "--recipient", AGE
    assert enrol("first", "acme").returncode == 0
    assert "the folder of the device west" in refusal(*western)
    edge(store, "revoke", "west")
    edge(store, *western)
    assert "waits for approval" in enrol("reflashed", "acme").stderr
    assert "another group's prefix" in refusal("approve", "west")
    edge(store, "rm", "west")

    assert enrol("other", "bolt").returncode == 0
    assert "another group's prefix" in refusal("move", "west", "--group", "acme", "--key", Owner(tmp_path).path, "--recipient", AGE)
    root("DELETE devices?name=west")
    root("DELETE devices/groups?name=western")


def test_requests_for_recordings_are_shown_by_their_targets(acme, root):
    targets = [("device", "a1"), ("device", "b1"), ("group", "acme"), ("group", "bolt")]
    a1, b1, of_acme, of_bolt = (root("POST devices/fetches", {**PERIOD, kind: name})["id"] for kind, name in targets)
    first = acme("GET devices/fetches?max=1")
    second = acme(f"GET devices/fetches?max=1&after={first['next']}")
    assert [f["id"] for f in first["fetches"] + second["fetches"]] == [of_acme, a1] and "next" not in second
    assert acme("GET devices/fetches?device=b1")["fetches"] == []
    for method in "GET", "DELETE":
        for hidden in b1, of_bolt:
            assert acme.ask(f"{method} devices/fetches?id={hidden}") == (404, "id: there is no such request")
    assert acme(f"DELETE devices/fetches?id={a1}")["state"] == "cancelled"


def test_a_former_owners_requests_are_not_the_next_owners(store, acme, root):
    sold = edge_device.Device(store, "sold", "sensors", "--group", "acme")
    assert sold.ask("POST", "report", '{"keeps": 1}')[0] == 204
    asked = root("POST devices/fetches", {**PERIOD, "device": "sold"})
    assert acme.ask(f"GET devices/fetches?id={asked['id']}")[0] == 200
    assert sold.ask("POST", "report", json.dumps({"keeps": 1, "handover_ms": asked["created_ms"] + 1}))[0] == 204
    assert acme.ask(f"GET devices/fetches?id={asked['id']}") == (404, "id: there is no such request")
    sold.close()
    acme("DELETE devices?name=sold")


def test_rights_are_for_each_action_and_a_deny_hides_a_group(store, root, tmp_path):
    clerk = user(store, tmp_path, "clerk", document(
        statement("Allow", ["godwit:AdminDevices", "godwit:AdminDeviceGroupPut", "godwit:Status"]),
        statement("Deny", "godwit:*", GROUP + "bolt"), statement("Allow", "godwit:AdminDeviceRevoke", GROUP + "other")))
    assert clerk.names() == ["a1", "c1", "loose"]
    assert clerk.ask("POST devices/revoke?name=a1") == (403, "you lack the right godwit:AdminDeviceRevoke for the group acme")
    assert clerk.ask("POST devices/groups", {"name": "bolt", "merge": {}})[0] == 403
    eventually(lambda: "b1" in alarms(root("GET status")).get("device-source-down", ""))
    assert "may not see" in alarms(clerk("GET status"))["device-source-down"]
    assert not re.search(r"\bb1\b", clerk.ask("GET status")[1])
    for group, allowed in ("acme", True), ("bolt", False):
        assert root(f"GET access/can?user=/clerk&action=godwit:AdminDevices&resource={GROUP}{group}")["allowed"] == allowed
    assert user(store, tmp_path, "wide", document(statement("Allow", "*", "arn:aws:*"))).ask("GET devices")[0] == 403


def test_a_customer_follows_only_their_own_readings(tmp_path):
    with following.fleet_of(tmp_path, seal="cluster") as fleet:
        keys = user(fleet.store, tmp_path, "policy", OF_THE_MANUAL).keys
        ours, theirs = fleet.device(name="acme"), fleet.device(name="bolt")
        assert "s3:ListBucket" in fleet.follow(name="all", keys=keys).await_end()
        everything = fleet.follow(name="root")
        fleet.words = lambda *flags: ["readings", "s3://sensors/acme/", "--ca", fleet.store.tls_ca, *flags]
        follower = fleet.follow(keys=keys)
        following.await_followed(ours, theirs)
        following.send(theirs, 1)
        everything.await_values(1)
        following.send(ours, 2)
        follower.await_values(2)
        assert follower.values() == [2]
