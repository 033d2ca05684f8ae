"""Goal: following stays right behind a balancer, after a pause, and after a follower has given up.

Method: real agents that gather for a day, and the real nginx with the lines of the manual.
"""
import itertools
import json
import os
import signal
import subprocess
import types
from contextlib import ExitStack

import pytest

from rig.edge.following import Fleet, await_followed, fleet_of, send
from rig.edge.serving import Served
from rig.nginx import balancer, nginx
from rig.ports import free_port
from rig.s3.s3http import crc64nvme
from rig.server import Server
from rig.util import eventually
from rig.wall_clock import WallClock


def test_readings_come_live_through_nginx(tmp_path):
    """The balancer's second server is down. One follower uses it, and the other a proxy that ends TLS."""
    port, proxy_folder = free_port(), tmp_path / "proxy"
    proxy_folder.mkdir()
    with fleet_of(tmp_path) as fleet, nginx(proxy_folder, fleet.store) as proxy:
        servers = fleet.store.port, free_port(), fleet.store.port
        with balancer(tmp_path, port, servers):
            d = fleet.device("--gateway", f"https://127.0.0.1:{port}")
            followers = [fleet.follow(name=name, store=types.SimpleNamespace(endpoint=f"{name}://127.0.0.1:{at}"))
                         for name, at in (("https", port), ("http", proxy))]
            await_followed(d)
            send(d, 1)
            for follower in followers:
                follower.await_values(1)
        send(d, 2)
        with balancer(tmp_path, port, servers):
            for follower in followers:
                follower.await_values(2)
                assert follower.values() == [1, 2]
        assert fleet.store.client().list_objects_v2(Bucket="sensors")["KeyCount"] == 0


def test_a_quiet_device_notices_that_its_follower_has_gone(tmp_path):
    """Otherwise it would not give its waiting readings to the next one. The restart ends the interest at once."""
    with fleet_of(tmp_path) as fleet:
        d = fleet.device()
        follower = fleet.follow()
        await_followed(d)
        send(d, 1)
        follower.await_values(1)
        follower.stop()
        fleet.store.restart()
        eventually(lambda: d.status()["followed"] is False, 60, what="a device that is not followed")
        assert json.loads(eventually(lambda: fleet.run("--latest").stdout, 60))["n"] == 1


def test_the_latest_readings_have_more_keys_than_a_server_keeps_pieces(tmp_path):
    with fleet_of(tmp_path) as fleet:
        d = fleet.device()
        follower = fleet.follow()
        await_followed(d)
        for n in range(20):
            send(d, n, key=f"t/sensor{n}")
            follower.await_values(n)
        assert [json.loads(line)["n"] for line in fleet.run("--latest").stdout.splitlines()] == list(range(20))
        assert follower.values() == list(range(20))


def test_a_follower_that_met_unreadable_readings_goes_on_without_a_repeat(tmp_path):
    """Two objects are old enough to be forgotten. They lie in the first partition, so the page after theirs is empty."""
    def put(n, body):
        names = (f"d/t/2020010{n}T000000Z-{number:010}.jsonl" for number in itertools.count())
        key = next(name for name in names if crc64nvme(f"sensors/{name}".encode()) % 3 == 0)
        store.client().put_object(Bucket="sensors", Key=key, Body=body)

    def sealed(n):
        return subprocess.run(["age", "-r", fleet.recipient], input=b'{"n": %d}' % n, capture_output=True, check=True).stdout

    clock, data = WallClock(str(tmp_path)), tmp_path / "store"
    clock.set(-600)
    store = Server(str(data), ["--tls", "auto", "--partitions", "3"], clock.env(), tls_ca=f"{data}/identity/ca.crt")
    with ExitStack() as stack:
        stack.callback(store.close)
        fleet = Fleet(stack, store, tmp_path)
        put(1, sealed(1))
        put(2, sealed(2)[:-1])
        clock.set(600)
        follower = fleet.follow("--since", "2019-01-01")
        assert "--skip-unreadable" in follower.await_end()
        follower.flags += ("--skip-unreadable",)
        follower.start()
        put(3, sealed(3))
        follower.await_values(3)
        assert follower.values() == [1, 3]


@pytest.mark.slow
def test_the_page_soon_knows_of_a_store_that_says_nothing(tmp_path):
    """Other commands wait a minute for one attempt."""
    with fleet_of(tmp_path) as fleet:
        served = Served(fleet)
        os.kill(fleet.store.pid, signal.SIGSTOP)
        try:
            eventually(lambda: "trouble" in served.json("/latest"), 60, what="a page that is not live")
        finally:
            os.kill(fleet.store.pid, signal.SIGCONT)
        eventually(lambda: b"following 1\n" in served.ask("/metrics").data, 60)
