"""Goal: the console shows what devices keep, and asks for the period that the user means.

Method: a real browser in a zone with summer time, and devices that speak the protocol from Python.
"""
import json

import pytest
from selenium.webdriver import ActionChains, Keys

from rig.access.people import document, statement
from rig.console import browser as browser_module
from rig.console import console_fixtures
from rig.edge import edge_agent
from rig.edge.edge_device import AGE, Device, edge, tls_server
from rig.edge.fetching import keep, now_ms, record
from rig.server import run_godwit

axe = console_fixtures.axe  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture

MINUTE = 60000
MARKUP = "<img src=x>"


@pytest.fixture(scope="module")
def store(axe):
    with browser_module.own_network(), tls_server() as s:
        edge_agent.versioned_bucket(s)
        yield s


@pytest.fixture(scope="module", autouse=True)
def berlin(browser):
    browser.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Europe/Berlin"})
    browser.driver.get(f"{browser.base}/-/console")


def tell(device, **state):
    assert device.ask("POST", "kept", json.dumps(state))[0] == 204


@pytest.fixture
def make_car(store):
    """A car has made three trips, the last of which goes on, and has had one trigger."""
    cars = []

    def make(name):
        car, now = Device(store, name, "sensors"), now_ms()
        cars.append(car)
        assert car.ask("POST", "report", '{"keeps":1}')[0] == 204
        rules = [{"prefix": prefix, "size": "20GiB"} for prefix in ("front/", "rear/")]
        assert store.raw().request("POST", path="/-/devices/policy", query={"name": name},
                                   body=json.dumps({"keep": rules}).encode()).status == 200
        trips = [[now - a * MINUTE, now - b * MINUTE, (a - b) << 25] for a, b in ((300, 230), (170, 110), (60, 12))]
        event = [now - 250 * MINUTE, now - 248 * MINUTE]
        tell(car, clock="confirmed",
             rules=[dict(rule, size=20 << 30, objects=178, bytes=178 << 25, recording=True, periods=trips) for rule in rules],
             requests=[dict(id=name.encode().hex().zfill(16), trigger=True, reason=f"hard braking {MARKUP}", since=event[0],
                            until=event[1], finished=True, delivered=[event], delivered_objects=4, delivered_bytes=1 << 27)])
        return car

    yield make
    for car in cars:
        car.close()


def newest(store, *whose):
    return json.loads(edge(store, "fetches", *whose, "--json"))["fetches"][0]


def test_a_period_is_dragged_fetched_and_cancelled(page, store, make_car):
    car = make_car("car7")
    page.go("#/devices/car7")
    page.press("Recordings")
    page.sees(f"Trigger: hard braking {MARKUP}", "table")
    # The bars are drawn anew as time passes, so the drag goes by coordinates.
    trip = page.run("return document.querySelector('rect.held + rect.held').getBoundingClientRect().toJSON()")
    drag = ActionChains(page.driver)
    drag.w3c_actions.pointer_action.move_to_location(int(trip["right"]), int(trip["y"]) + 5)
    drag.click_and_hold().move_by_offset(-int(trip["width"] / 2), 0).release().perform()
    page.sees("GiB of reported recordings", ".fetch")
    page.press("Fetch")
    page.sees("no answer yet", "table")
    asked = newest(store, "car7")
    id, since, until = asked["id"], asked["since_ms"], asked["until_ms"]
    end = json.loads(edge(store, "show", "car7", "--json"))["kept"]["rules"][0]["periods"][1][1]
    assert [since, until] == pytest.approx([end - 30 * MINUTE, end], abs=3 * MINUTE)

    a, b = since + 5 * MINUTE, since + 15 * MINUTE
    tell(car, requests=[dict(id=id, missing=[[since, a]], delivered=[[a, b]], pending=[[b, until]], delivered_objects=20,
                             delivered_bytes=640 << 20, pending_objects=30, pending_bytes=960 << 20, waiting_reason=MARKUP)])
    page.sees("640 MiB of 1.6 GiB", "table")
    assert page.run("return document.querySelectorAll('main img').length") == 0
    page.look("recordings")
    page.press(f"Cancel {id}")
    page.press("Cancel the request")
    page.sees("cancelled", "table")
    assert newest(store, "car7")["state"] == "cancelled"


def test_an_erasure_says_that_it_takes_recordings(page, make_car):
    make_car("taxi")
    page.go("#/erasures/sensors")
    page.press("Erase\u2026")
    page.choose(by="All objects of a device")
    page.fill(value="taxi")
    page.press("Preview")
    page.sees("Erase 0 versions, and the matching recordings on 1 device?", "dialog")
    page.press("Cancel")


@pytest.mark.slow
def test_the_keyboard_asks_as_the_command_does(page, store, make_car, axe):
    make_car("van")
    page.go("#/recordings/van")
    for since, until, words in [("2020-10-25 02:30", "", "add the offset"), ("2020-03-29 02:30", "", "add the offset"),
                                ("2020-02-30 10:00", "", "From: write a time"), ("14:07", "14:02", "must end after"),
                                ("2020-07-04 23:58", "0:03", "to 2020-07-05 00:03:00 is 5 min"),
                                ("2020-10-25 02:50 +02", "2:10+01:00", "02:50:00 +02:00 to 02:10:00 +01:00 is 20 min")]:
        page.fill(since=since, until=until + Keys.TAB)
        page.sees(words, ".fetch")
    page.choose(prefix="rear/")
    page.find("[name=urgent]").send_keys(" ", Keys.ENTER)
    page.sees("rear/ · urgent", "table")
    clicked = newest(store, "van")
    typed = json.loads(edge(store, "fetch", "van", "--since", since, "--until", until, "--prefix", "rear/", "--urgent", "--json"))
    assert {name for name in typed if typed[name] != clicked[name]} <= {"id", "created_ms", "by"}
    page.press(f"Show {clicked['id']}")
    page.driver.switch_to.active_element.send_keys(Keys.LEFT, Keys.SHIFT, Keys.RIGHT, Keys.RIGHT)
    page.sees("02:49:00 +02:00 to 02:11:00 +01:00", ".fetch")
    for label, words in ("Zoom in", "02:50:00 +02:00 to 02:10:00 +01:00"), ("Later", "02:00:00 +01:00 to 02:20:00"):
        page.press(label)
        page.sees(words, ".card .head")
    for scheme in "dark", "light":
        page.colours(scheme)
        assert page.look_at("recordings/van", scheme, axe) == []
    page.look("requests", "table")


@pytest.mark.slow
def test_a_group_is_paged_and_asked_as_a_whole(page, store, make_car, axe):
    edge(store, "group", "buses", "--bucket", "sensors", "--recipient", AGE)
    for name in (f"bus{i:02}" for i in range(13)):
        make_car(name)
        edge(store, "move", name, "--group", "buses")
    page.go("#/device-groups/buses")
    page.press("Edit policy")
    page.press("Add a keep rule")
    page.fill(**{"keep-0-size": "1GiB", "keep-0-age": "6min"})
    page.look("keep-rule", "[name=keep-0-size]")
    page.press("Review")
    page.sees("drops kept objects after 6 minutes")
    page.press("Save")
    page.sees("keep.0.size", "main")
    page.settled()
    page.press("Recordings")
    page.press("Next devices")
    page.sees("bus12", ".timeline")
    page.find(".timeline").send_keys(Keys.RIGHT)
    page.press("Fetch from all devices")
    page.sees("0 of 13 devices done")
    page.look("group-recordings")
    assert not axe or page.judge_by(axe) == []
    page.press(f"Details {newest(store, '--group', 'buses')['id']}")
    page.sees("bus00", "dialog")
    page.look("group-request", "dialog")
    page.press("Close")


@pytest.mark.slow
def test_a_real_device_s_clips_are_linked(page, store, tmp_path):
    d = edge_agent.Device(tmp_path, store)
    try:
        record(keep(d), "cam/", 1000, 2000)
        asked = json.loads(run_godwit("edge", "fetch", d.name, "--since", "1m", "--wait", "--json", "--data", store.data).stdout)
    finally:
        d.stop()
    page.go(f"#/recordings/{d.name}")
    page.sees("done, with gaps")
    page.press(f"Details {asked['id']}")
    page.until(lambda: console_fixtures.names_shown(page) == ["cam/000", "cam/001"])
    page.look("request", "dialog")
    page.press("cam/001")
    page.sees("godwit-recorded")


@pytest.mark.slow
def test_the_right_to_fetch_is_enough(page, store, make_car):
    make_car("taxi")
    for route, more in ("users", {"policy": document(statement("Allow", "godwit:AdminFetch"))}), ("keys", {}):
        key = json.loads(store.raw().request("POST", path=f"/-/{route}", body=json.dumps({"name": "clerk", **more}).encode()).body)
    page.run("sessionStorage.clear()")
    try:
        page.sign_in(key["access_key"], key["secret_key"])
        page.find("nav#menu")
        page.settled()
        page.complaints()  # the first page lists buckets
        page.go("#/recordings/taxi")
        page.fill(since="2020-01-01" + Keys.ENTER)
        page.sees("no answer yet")
        page.press(f"Cancel {newest(store, 'taxi')['id']}")
        page.press("Cancel the request")
        page.sees("cancelled", "table")
    finally:
        page.run("sessionStorage.clear()")
