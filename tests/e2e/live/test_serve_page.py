"""Goal: the page of `godwit readings --serve` shows what comes, keeps text as text, and forgets what is erased.

Method: Chromium, and real agents. The readings of one bring an old time, and so are stale.
"""
import json

from selenium.webdriver import ActionChains

from rig.console.browser import Browser, fetch_axe, own_network
from rig.edge.following import await_followed, fleet_of, send
from rig.edge.serving import Served

MARKUP = '<img src=x onerror="document.title=1">'
OLD = 1_600_000_000


def strokes(page):
    return page.run("return [...document.querySelectorAll('.trace')].map((p) => p.getAttribute('d').match(/M/g)?.length ?? 0)")


def test_the_page(tmp_path):
    axe = fetch_axe()
    with own_network(), fleet_of(tmp_path) as fleet:
        live, silent = fleet.device(), fleet.device()
        for second in 0, 10, 20, 30, 600, 610, 620:
            silent.give("t/now", json.dumps({"n": 7000 + second, "at": OLD + second, MARKUP: MARKUP}).encode())
        silent.flush()
        send(live, 11)
        live.flush()
        served = Served(fleet, "--time", "at")
        page = Browser(served.url)
        fleet.stack.callback(page.close)
        page.driver.get(served.url)
        page.sees("11", ".figures tbody b")
        await_followed(live)
        send(live, 4242)
        page.sees("4,242", ".devices")
        page.sees("4,000", ".graph")
        assert page.text(".figures").count(live.name) == 1
        assert silent.name in page.text("li.stale") and live.name not in page.text("li.stale")
        assert page.text(".tile.text").count(MARKUP) == 2 and page.run("return document.querySelector('main img')") is None
        for scheme in "light", "dark":
            page.colours(scheme)
            page.look(f"live-{scheme}")
            assert not axe or page.judge_by(axe) == []

        page.fill(search=f"{silent.name} onerror")
        page.until(lambda: live.name not in page.text(".devices"), "the search")
        page.driver.refresh()
        page.sees(silent.name, ".devices")
        assert live.name not in page.text(".devices")

        page.driver.get(f"{served.url}/#device={silent.name}&member=n&since=2020-09-13T12:25Z&until=2020-09-13T12:40Z")
        page.until(lambda: strokes(page) == [2], "a line with one gap")
        page.sees("7,000", ".figures")
        ActionChains(page.driver).move_to_element(page.find(".graph")).click_and_hold().move_by_offset(400, 0).release().perform()
        page.until(lambda: strokes(page) == [1] and "7,000" not in page.text(".figures"), "the dragged period")

        fleet.store.cli("erase", f"s3://sensors/{silent.name}/", "--recursive", "--ca", fleet.store.tls_ca)
        page.until(lambda: "7,6" not in page.text() and strokes(page) == [], "the erasure", 60)
        # A chart is refused while the values are loaded again.
        assert [line for line in page.complaints() if "status of 503" not in line] == []
        served.stop()
        page.sees("does not answer", ".alerts")
