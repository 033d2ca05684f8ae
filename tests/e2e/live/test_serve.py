"""Goal: `godwit readings --serve` gives the latest values and whole charts, and only to those who may see them.

Method: real agents that gather for a day, so that only a flush makes an object. Readings that need
a certain time bring their own.
"""
import json
import os
import subprocess

import pytest
from urllib3.util import make_headers

from rig import authorities
from rig.edge.following import await_followed, fleet_of, send
from rig.edge.serving import Served
from rig.util import eventually, need

certificates = authorities.certificates  # a fixture
START = 1_600_000_000  # in seconds
PERIOD = {"since": START * 1000, "until": (START + 1000) * 1000}


@pytest.fixture
def fleet(tmp_path):
    with fleet_of(tmp_path) as made:
        yield made


def give(device, key, reading):
    device.give(key, json.dumps(reading).encode())


@pytest.mark.parametrize("seal, has_names", [("end-to-end", True), ("cluster", False)])
def test_a_chart_joins_the_archive_and_the_live_readings(tmp_path, seal, has_names):
    def measure(*seconds, key="t/hall", kind="real"):
        for s in seconds:
            give(d, key, {"at": START + s, "kind": kind, "air": {"c": 900 if s == 70 else s}})

    with fleet_of(tmp_path, seal=seal) as fleet:
        names = ["--names", fleet.key] if has_names else []
        d = fleet.device(rights=names)
        measure(*range(0, 100, 10))
        measure(5, 15, key="t/yard")
        measure(95, kind="test")
        d.flush()
        served = Served(fleet, "--flatten", "--time", "at", "--where", "kind=real", *names)
        hall, yard = "t/hall", "t/yard"
        assert served.values(search="AIR") == {(d.name, hall, "air_c"): 90, (d.name, yard, "air_c"): 15}
        await_followed(d)
        measure(500, 510, 520)
        served.await_value(520)

        points = served.json("/query", device=d.name, member="air_c", key=hall, **PERIOD)["points"]
        assert [p["value"] for p in points] == [0, 10, 20, 30, 40, 50, 60, 900, 80, 90, None, 500, 510, 520]
        assert points[1] == {"time": "2020-09-13T12:26:50.000Z", "device": d.name, "key": hall, "value": 10}
        assert served.lines(d.name, "air_c", points=2, **PERIOD) == {hall: [0, 900], yard: [5, 15]}
        assert served.lines(d.name, "air_c", archive="false", **PERIOD)[hall] == [80, 90, 500, 510, 520]
        d.flush()
        assert served.json("/query", device=d.name, member="air_c", key=hall, **PERIOD)["points"] == points
        served.stop()
        assert not os.path.exists(os.path.join(fleet.folder, "state"))


def test_a_time_is_a_value_only_where_it_stands_alone(fleet):
    d = fleet.device()
    give(d, "t/beat", {"at": START})
    give(d, "t/hall", {"at": START, "c": 21})
    give(d, "t/odd", {"at": "noon", "c": 22})
    d.flush()
    assert sorted(map(str, Served(fleet, "--time", "at").values().values())) == [str(START), "21", "22", "noon"]


def test_senml_records_and_odd_names_reach_prometheus(fleet):
    odd = 'a"b\\c\n} 1\nup'
    d = fleet.device()
    give(d, "t/pack", [{"bn": "hall/", "n": "c", "u": "Cel", "v": 21.5}, {"n": odd, "vb": True}, {"n": "mode", "vs": "eco"}])
    d.flush()
    served = Served(fleet, "--senml")
    assert {member: v for (_, _, member), v in served.values().items()} == {
        "hall/c": 21.5, f"hall/{odd}": True, "hall/mode": "eco"}
    assert served.lines(d.name, "hall/c") == {"": [21.5]}
    text = served.ask("/metrics").data.decode()
    labels = f'device="{d.name}",key="t/pack",member='
    assert [line for line in text.splitlines() if line.startswith("godwit_reading{")] == [
        f'godwit_reading{{{labels}"hall/c"}} 21.5', f'godwit_reading{{{labels}"hall/a\\"b\\\\c\\n}} 1\\nup"}} 1']
    assert "\ngodwit_readings_following 1\n" in text
    checked = subprocess.run([need("promtool"), "check", "metrics"], input=text, capture_output=True, text=True)
    assert checked.returncode == 0, checked.stdout + checked.stderr


def test_what_is_erased_leaves_and_the_rest_stays(fleet):
    erased, other = fleet.device(), fleet.device()
    served = Served(fleet)
    await_followed(erased, other)
    send(erased, 1)
    erased.flush()
    send(other, 2)
    served.await_value(1)
    served.await_value(2)
    era = served.json("/latest")["era"]
    fleet.store.cli("erase", f"s3://sensors/{erased.name}/", "--recursive", "--ca", fleet.store.tls_ca)
    eventually(lambda: served.json("/latest")["era"] != era, 60)
    eventually(lambda: list(served.values().values()) == [2], 60)
    assert erased.name not in served.ask("/metrics").data.decode()
    assert eventually(lambda: served.ask("/query", device=erased.name, member="n").json().get("notices")) == [
        f"No readings of {erased.name} are known."]


def test_no_other_page_reads_from_it_and_bad_input_is_named(fleet):
    served = Served(fleet)
    assert served.url.startswith("http://127.0.0.1:")
    for path in "/", "/latest", "/metrics", "/files/live/main.js":
        for headers in {"Host": "localhost:1"}, {"Host": "[::1]"}, {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}:
            reply = served.ask(path, {**headers, "Origin": "https://other.example"})
            assert reply.status == 200 and reply.headers["Cache-Control"] == "no-store"
            assert reply.headers["Cross-Origin-Resource-Policy"] == "same-origin"
            assert not any(name.lower().startswith("access-control") for name in reply.headers)
        for headers, reason in [({"Host": "other.example"}, "Host:"), ({"Host": "127.0.0.1.other.example"}, "Host:"),
                                ({"Sec-Fetch-Site": "same-site", "Sec-Fetch-Dest": "script"}, "other sites")]:
            reply = served.ask(path, headers)
            assert reply.status == 403 and reason in reply.json()["error"]
    assert served.ask("/latest", method="OPTIONS").status == 405
    assert served.ask("/files/none.js").status == 404
    for more, reason in [({"member": []}, "member are required"), ({"points": 1}, "points: expected a number from 2"),
                         ({"since": "soon"}, "since: expected a time"), ({"since": "1h", "until": "2h"}, "before until"),
                         ({"until": 2**63}, "until: it is after"), ({"from": 1}, "from: there is no such"),
                         ({"key": ["a", "b"]}, "key: it is given twice"), ({"device": list(range(21))}, "device: at most 20")]:
        reply = served.ask("/query", **{"device": "d", "member": "n", **more})
        assert reply.status == 400 and reason in reply.json()["error"]


def test_another_address_needs_credentials_and_tls(fleet, certificates):
    ca, cert, key, _ = certificates
    file = os.path.join(fleet.folder, "viewer")
    tls, credentials = ["--tls-cert", cert, "--tls-key", key], ["--credentials", file]
    for flags, reason in [*((["--serve", "0.0.0.0:0", *some], "needs --credentials, --tls-cert") for some in ([], tls, credentials)),
                          (["--serve", "70000"], "expected a port"), (credentials, "need --serve"),
                          (["--serve", "0", "--since", "1h"], "excludes --since"), (["--serve", "0", "--follow"], "excludes --follow")]:
        refused = fleet.run(*flags)
        assert refused.returncode != 0 and reason in refused.stderr
    with open(file, encoding="ascii") as f:
        user, password = (line.split("=")[1].strip() for line in f if line.startswith("aws_"))
    served = Served(fleet, *tls, *credentials, ca=ca)
    assert served.url.startswith("https://")
    for headers in {}, make_headers(basic_auth=f"{user}:{password[:-1]}"), make_headers(basic_auth=f"x:{password}"):
        reply = served.ask("/metrics", headers)
        assert reply.status == 401 and reply.headers["WWW-Authenticate"].startswith("Basic ")
    assert served.ask("/metrics", {"Host": "plant.example", **make_headers(basic_auth=f"{user}:{password}")}).status == 200
