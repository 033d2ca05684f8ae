"""Goal: with a pattern, every mode of `godwit readings` gives one kind of readings from all devices, and does not
list what it skips.

Method: real agents with two gather rules; a relay that counts the listed keys.
"""
import json

import pytest

from rig.edge.following import await_followed, fleet_of, send
from rig.edge.serving import Served
from rig.remotes.disguises import Plain

POLICY = {"gather": [{"prefix": prefix, "wait": "24h"} for prefix in ("a/", "t/", "tx/")]}


@pytest.fixture
def fleet(tmp_path):
    with fleet_of(tmp_path) as made:
        made.source = "s3://sensors/*/t/"
        yield made


def values(done):
    assert done.returncode == 0, done
    return sorted(json.loads(line)["n"] for line in done.stdout.splitlines())


def send_among_others(device, n):
    for key in "a/now", "tx/now":
        send(device, -n, key=key)
    send(device, n)


def test_every_mode_takes_a_pattern(fleet):
    devices = [fleet.device(policy=POLICY) for _ in range(2)]
    for n, d in enumerate(devices, 1):
        send_among_others(d, n)
        d.flush()
    assert values(fleet.run()) == values(fleet.run("--latest")) == [1, 2]
    assert Served(fleet).values() == {(d.name, "t/now", "n"): n for n, d in enumerate(devices, 1)}
    follower = fleet.follow("--since", "1h")
    await_followed(*devices)
    send_among_others(devices[0], 3)
    follower.await_values(1, 2, 3)
    assert sorted(follower.values()) == [1, 2, 3]


def test_a_pattern_is_refused_for_sealed_names(fleet):
    assert "a pattern cannot match sealed names" in fleet.run("--names", fleet.key).stderr
    fleet.device(rights=("--names", fleet.key))
    asked = {"bucket": "sensors", "pattern": "fleet/*/t/", "dry-run": ""}
    assert b"devices seal their names" in fleet.store.raw().request("POST", path="/-/erasures", query=asked).body
    fleet.store.client().put_object(Bucket="sensors", Key="fleet/plain/t/a")
    assert fleet.store.raw().request("POST", path="/-/erasures", query=asked).status == 200
    assert "no pattern can name their folders" in fleet.store.cli(
        "erase", "s3://sensors/fleet/*/t/", "--pattern", "--ca", fleet.store.tls_ca, text=True).stderr


class Counting(Plain):
    listed = 0

    def edit(self, request, headers, body):
        self.listed += body.count(b"<Contents>")
        return body


def test_the_listing_leaps_over_other_folders(make_server, tmp_path):
    def listed_with(others):
        for n in others:
            (tmp_path / "keys/d1/cam" / f"{n:04}").touch()
        server.cli("sync", str(tmp_path / "keys"), "s3://sensors/")
        relay.listed = 0
        done = server.cli("readings", "s3://sensors/*/t/", env={"GODWIT_ENDPOINT": relay.url}, text=True)
        assert values(done) == [1]
        return relay.listed

    server = make_server()
    server.client().create_bucket(Bucket="sensors")
    server.client().put_object(Bucket="sensors", Key="d1/t/20200101T000000Z-0000000001.jsonl", Body=b'{"n":1}\n')
    (tmp_path / "keys/d1/cam").mkdir(parents=True)
    with Counting(server.port) as relay:
        assert listed_with(range(1001)) == listed_with(range(1001, 1100))
