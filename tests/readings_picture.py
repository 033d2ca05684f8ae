#!/usr/bin/env -S python3 -B
"""Takes the README's picture of the page of live readings, docs/readings.png, with Chromium.

The agents of a dozen greenhouses deliver an invented day to a store, and then send a reading live.
Each reading brings its own time, so the day passes in a minute.
"""
import argparse
import contextlib
import json
import math
import random
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlencode

from rig import ROOT
from rig.console.browser import Browser, own_network
from rig.edge.edge_agent import Device
from rig.edge.following import await_followed, fleet_of
from rig.edge.serving import Served

HOUR = 3600
STEP = 300  # seconds between two readings
NAMES = [f"greenhouse-{number}" for number in range(1, 13)]
CHARTED = NAMES[:5]
STUCK_VENT, POWER_CUT, SILENT = NAMES[1], NAMES[2], NAMES[4]
# The browser gets a time zone in which the day ends at about this hour.
LAST_HOUR = 19


def zone_hours(now: float) -> int:
    return (LAST_HOUR - time.gmtime(now).tm_hour + 11) % 24 - 11


def day_of(name: str, now: float) -> Iterator[dict[str, float]]:
    """Heating holds the night's temperature, and the sun raises it between passing clouds."""
    own, sky = random.Random(name), random.Random(0)
    night = 11 + 2.4 * (2 * NAMES.index(name) % 5) + own.random()
    gain, cloud, temperature = own.uniform(8, 11), 0.0, night + 1
    for at in range(int(now) - 24 * HOUR + STEP, int(now) + 1, STEP):
        hour = (at / HOUR + zone_hours(now)) % 24
        cloud = 0.85 * cloud + sky.gauss(0, 0.09)
        sun = max(0, math.sin((hour - 6) * math.pi / 14)) * (1 - abs(cloud))
        trapped = 14 if name == STUCK_VENT and 13 < hour < 14 else 0
        temperature += 0.2 * (night + gain * sun + trapped - temperature) + own.gauss(0, 0.08)
        if name == POWER_CUT and 2 < hour < 4 or name == SILENT and hour > 16 and now - at < 12 * HOUR:
            continue
        yield {"temperature": round(temperature, 1), "humidity": round(104 - 1.6 * temperature + own.gauss(0, 1)),
               "co2": round(820 - 380 * sun + own.gauss(0, 25)), "at": at}


def give(device: Device, reading: dict[str, float]) -> None:
    device.give("t/air", json.dumps(reading).encode())


def deliver(device: Device, readings: list[dict[str, float]]) -> None:
    for reading in readings:
        give(device, reading)
    device.flush()


def photograph(browser: Browser, path: str) -> None:
    browser.until(lambda: browser.run(
        "return document.querySelectorAll('[aria-busy=false] .trace').length") == len(CHARTED), "the lines")
    browser.until(lambda: browser.text(".devices").count(" min ago") <= 1, "the live readings")
    assert browser.driver.save_screenshot(path), f"cannot write {path}"


def open_page(browser: Browser, now: float) -> None:
    browser.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
        "width": 1440, "height": 720, "deviceScaleFactor": 1, "mobile": False})
    browser.driver.execute_cdp_cmd("Emulation.setScrollbarsHidden", {"hidden": True})
    # These names have the opposite sign.
    browser.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": f"Etc/GMT{-zone_hours(now):+}"})
    choice = urlencode({"device": CHARTED, "member": "temperature", "period": "24h"}, doseq=True)
    browser.driver.get(f"{browser.base}/#{choice}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--output", default=str(ROOT / "docs/readings.png"))
    options = parser.parse_args()
    with own_network(), tempfile.TemporaryDirectory() as folder, fleet_of(folder) as fleet:
        devices = [fleet.device(name=name) for name in NAMES]
        now = time.time()
        days = [list(day_of(name, now)) for name in NAMES]
        with ThreadPoolExecutor() as pool:
            list(pool.map(deliver, devices, [day[:-1] for day in days]))
        browser = fleet.stack.enter_context(contextlib.closing(Browser(Served(fleet, "--time", "at").url)))
        open_page(browser, now)
        await_followed(*devices)
        for device, day in zip(devices, days):
            if device.name != SILENT:
                give(device, day[-1] | {"at": time.time()})
        photograph(browser, options.output)


if __name__ == "__main__":
    main()
