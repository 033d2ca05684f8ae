"""Goal: the readings of a device without a gather rule come live too, each once, and its files stay out.

Method: a real agent with default settings. It is given some objects under the names of MQTT messages.
"""
import json

import pytest

from rig.edge.following import await_followed, fleet_of, send
from rig.edge.serving import Served
from rig.util import eventually


def publish(device, topic, n):
    device.give(f"{topic}/20200101T0000{n:02}.000Z-{n:012x}", b"%d" % n)


@pytest.mark.parametrize("seal, has_names", [("end-to-end", False), ("end-to-end", True), ("cluster", False)])
def test_each_object_of_one_reading_appears_once(tmp_path, seal, has_names):
    def values():
        return sorted(row.get("n", row.get("value")) for row in follower.rows())

    def await_values(count):
        eventually(lambda: len(values()) >= count, 60, what=follower.said())
        assert values() == list(range(count))

    with fleet_of(tmp_path, seal=seal) as fleet:
        names = ["--names", fleet.key] if has_names else []
        d = fleet.device(rights=names, policy={})
        publish(d, "temp/hall", 0)
        d.flush()
        follower = fleet.follow("--since", "2019-01-01", *names)
        await_values(1)
        served = Served(fleet, *names)
        d.give("cam/thumb.jpg", b"\xff\xd8\xff")
        d.give("cam/large", json.dumps({"n": 99, "rest": "".join(map(str, range(2000)))}).encode())
        publish(d, "temp/hall", 1)
        send(d, 2, 3, key="state")
        d.give("reading.json", b'{"n": 4}', x_amz_meta_unit="C")
        await_values(5)
        served.await_value(4)

        follower.stop()
        send(d, 5, key="late")
        d.flush()
        follower.start()
        await_values(6)
        row, = (row for row in follower.rows() if row.get("n") == 4)
        assert (row["device"], row["key"], row["meta_unit"]) == (d.name, "reading.json", "C")
        assert fleet.latest(*names) == {(d.name, key): n for key, n in
                                        {"temp/hall": 1, "state": 3, "reading.json": 4, "late": 5}.items()}
        assert Served(fleet, *names).lines(d.name, "value", since="2019-01-01") == {"temp/hall": [0, 1]}


def test_a_large_reading_under_a_rule_counts_only_as_its_line(tmp_path):
    with fleet_of(tmp_path) as fleet:
        d = fleet.device()
        follower = fleet.follow()
        await_followed(d)
        send(d, 1, padding="x" * 4200)
        d.flush()
        follower.stop()
        send(d, 2, key="z/outside")
        d.flush()
        follower.start()
        follower.await_values(2)
        assert follower.values() == [1, 2]


def test_a_chart_passes_over_the_messages_of_other_periods(tmp_path):
    """A listing has 1,000 names in a page, so it has to skip at the first page's end."""
    with fleet_of(tmp_path, seal="cluster") as fleet:
        d = fleet.device(policy={})
        for n, day in enumerate(["20200101"] * 1001 + ["20200601", "20200602", "20200901"]):
            d.give(f"temp/{day}T000000.000Z-{n:012x}", b"%d" % n)
        d.flush()
        assert Served(fleet).lines(d.name, "value", since="2020-05-01", until="2020-07-01") == {"temp": [1001, 1002]}
