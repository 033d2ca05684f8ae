"""The console's pages for devices, in a real browser, with a real agent."""
import json
import shlex

import pytest

from rig.access.people import document, statement
from rig.console import browser as browser_module
from rig.console import console_fixtures
from rig.edge import edge_agent
from rig.edge.edge_device import AGE, Device, edge, tls_server
from rig.util import eventually

axe = console_fixtures.axe  # a fixture
browser = console_fixtures.browser  # a fixture


@pytest.fixture(scope="module")
def store(axe):
    with browser_module.own_network(), tls_server() as s:
        edge_agent.versioned_bucket(s)
        yield s


@pytest.fixture
def page(browser, store):
    if browser.run("return location.protocol === 'https:'"):
        browser.driver.refresh()
    else:
        browser.sign_in(*store.credentials)
    browser.find("nav#menu")
    browser.complaints()
    yield browser
    assert browser.complaints() == []


def test_a_device_that_never_reported_is_not_ok(page, store, axe):
    Device(store, "mute", "sensors").close()
    assert edge(store, "ls").splitlines()[-1].split()[:2] == ["mute", "unseen"]
    assert "last seen     never" in edge(store, "show", "mute")
    assert page.look_at("devices/mute", "unseen", axe) == []
    page.sees("never seen", ".badge")
    assert "Not delivered yet" not in page.text()


@pytest.mark.parametrize("name, report, words", [
    ("stubborn", {"policy_error": "rate: too low"}, "refused its policy"),
    ("jammed", {"delivery_failures": 2, "delivery_error": "limit"}, "cannot deliver"),
    ("hoarder", {"set_aside_objects": 2, "set_aside_reason": "denied"}, "set aside 2 objects"),
    ("deaf", {"settings_ignored": 1, "settings_error": "prefix"}, "ignores changed settings")])
def test_a_device_in_trouble_is_not_ok(page, store, name, report, words):
    device = Device(store, name, "sensors")
    assert device.ask("POST", "report", json.dumps(report))[0] == 204
    device.close()
    page.go(f"#/device-search/{name}")
    assert page.text("table .badge.warn") == words


def test_adding_a_device_that_exists_needs_consent(page, store):
    edge(store, "enroll", "twin", "--bucket", "sensors", "--recipient", AGE)
    page.go("#/devices")
    page.press("Add a device")
    page.fill(name="twin", prefix="wider/", recipients=AGE)
    page.choose(bucket="sensors")
    page.press("Create the code")
    page.sees("Can write to sensors/twin/", "dialog ~ dialog")
    page.look("twin", "dialog")
    page.press("Cancel")
    assert "wider/" not in edge(store, "show", "twin")
    page.press("Create the code")
    page.press("Replace its rights")
    page.sees("--code gwe1.")
    assert "wider/" in edge(store, "show", "twin")
    page.heard_refusal(412)


def test_a_search_among_ten_thousand(page, store):
    """The browser multiplies a real device, because enrolling so many takes too long."""
    edge(store, "enroll", "model", "--bucket", "sensors", "--recipient", AGE)
    page.run("""const real = fetch;
        window.fetch = async (url, more) => {
            const reply = await real(url, more);
            if (!url.startsWith("/-/devices?")) return reply;
            const answer = await reply.json();
            window.model ??= answer.devices[0];
            const from = Number(/after=cam(\\d+)/.exec(url)?.[1] ?? -1) + 1;
            return Response.json({...answer, devices: Array.from(
                {length: Math.min(1000, 10000 - from)}, (_, i) => ({...model, name: `cam${from + i}`}))});
        };""")
    page.go("#/devices")
    page.sees("The first 100 of 10,000 devices")
    page.look("devices")
    page.fill(words="CAM9999")
    page.sees("1 device;")
    page.sees("cam9999", "table")


def test_a_group_and_its_policy(page, store, tmp_path):
    page.go("#/device-groups")
    page.press("Create a group")
    page.fill(name="cams", recipients="AGE-SECRET-KEY-1QQ")
    page.choose(bucket="sensors")
    page.press("Create")
    page.sees("it was not sent")
    page.fill(recipients=AGE)
    page.press("Create")
    page.press("Add devices")
    page.press("Create the code")
    page.sees("--code gwe1.")
    page.press("Close")
    policy = {"classes": {"3": {"priority": 8}}, "hours": "", "max_bytes": 1 << 26, "rate": "1K",
              "data_budget": {"day": "1MiB", "reserved": 20}, "gather": [{"wait": "5s"}]}
    (tmp_path / "p").write_text(json.dumps(policy))
    edge(store, "policy", "--group", "cams", "--set", str(tmp_path / "p"))
    page.go("#/device-groups/cams")
    page.sees("classes.3.priority")
    page.look("group")
    page.press("Edit policy")
    page.fill(**{"rate": "", "data_budget-day": "2MiB", "gather-0-subject": "person",
                 "gather-0-count": "7"})
    page.look("policy")
    page.save()
    page.sees("Warning: this ends")
    page.press("Dismiss")
    del policy["rate"]
    policy["data_budget"]["day"] = "2MiB"
    policy["gather"][0].update(subject="person", count=7)
    assert json.loads(edge(store, "policy", "--group", "cams", "show")) == policy

    edge(store, "enroll", "joiner", "--bucket", "sensors", "--recipient", AGE)
    page.go("#/devices/joiner")
    page.press("Change group")
    page.choose(group="cams")
    page.press("Save")
    page.sees("from its group")
    page.go("#/device-groups")
    page.look("groups")
    page.press("cams")
    page.press("Show the devices")
    page.sees("1 device;")


@pytest.mark.parametrize("seal", ["cluster", "end-to-end", "age"])
def test_readings_are_plotted_or_said_to_be_sealed(page, store, tmp_path, seal):
    d = edge_agent.Device(tmp_path, store, seal=seal)
    try:
        (tmp_path / "p").write_text('{"gather": [{"prefix": "temp/"}]}')
        edge(store, "policy", d.name, "--set", str(tmp_path / "p"))
        d.flush()
        eventually(lambda: d.status()["policy_version"] == 1)
        for celsius in 20, -3.5, 21:
            d.give("temp/7", json.dumps({"celsius": celsius, "room": "a"}).encode())
        d.give("temp/hall", b"18")
        d.flush()
        d.give("a.json", b'{"<b>volts": 12}')
        d.flush()
    finally:
        d.stop()
    page.go(f"#/devices/{d.name}")
    if seal == "cluster":
        for words in "temp/7: celsius", "temp/hall: value", "-3.5 to 21", "3 readings", "<b>volts":
            page.sees(words)
        page.look("plots", ".chart")
    page.press("Newest objects")
    page.sees("a.json", "tbody tr")
    if seal == "cluster":
        page.look("newest")
    page.press("a.json")
    page.sees('"<b>volts": 12' if seal == "cluster" else "This object is sealed.")
    if seal == "end-to-end":
        page.look("sealed")
    if seal != "cluster":
        files = {"owner.key": d.owner, "opened": str(tmp_path / "opened")}
        words = shlex.split(page.text(".command code"))[1:]
        store.cli(*(files.get(word, word) for word in words), "--ca", store.tls_ca)
        assert (tmp_path / "opened").read_bytes() == b'{"<b>volts": 12}'


def test_a_customer_sees_only_their_devices_and_approves_a_reflashed_one(page, store, axe, tmp_path):
    edge(store, "group", "acme", "--bucket", "sensors", "--recipient", AGE)
    code = edge(store, "enroll", "--group", "acme", "--uses", "1").split()[-1]
    edge(store, "enroll", "foreign", "--bucket", "sensors", "--recipient", AGE)
    for card in "first", "second":
        edge_agent.enroll(tmp_path / card, store.endpoint, code, "--name", "SN-7")
    (tmp_path / "policy").write_text(document(statement("Allow", "godwit:*", "arn:godwit:devices:::group/acme")))
    made = json.loads(store.cli("user", "add", "acme", "--account", "root", "--policy", str(tmp_path / "policy"),
                                "--json", "--ca", store.tls_ca).stdout)
    page.find("[aria-label='Sign out']").click()
    page.sign_in(made["access_key"], made["secret_key"])
    page.go("#/devices")
    page.sees("waiting for approval", "table .badge.warn")
    assert "foreign" not in page.text() and "1 device;" in page.text()
    assert page.look_at("devices/SN-7", "waiting", axe) == []
    page.find("td button").click()
    page.sees("127.0.0.1", "dialog")
    page.press("Approve", "dialog button")
    page.sees("never seen", ".badge")
    assert edge_agent.enroll(tmp_path / "second", store.endpoint, code, "--name", "SN-7").returncode == 0
    page.find("[aria-label='Sign out']").click()
    page.sign_in(*store.credentials)
