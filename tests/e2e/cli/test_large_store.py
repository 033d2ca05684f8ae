"""Goal: commands cope with the long answers and the long waits of a large store.

Method: a stand-in gives the answers that only such a store would give.
"""
import json
import os

import pytest

from rig import libraries
from rig.s3.scripted_store import Handler, ScriptedStore
from rig.util import preload


class Reader(Handler):
    do_GET = Handler.serve


def ask(server, answer, *command, **env):
    """As a real server does, the stand-in tells its release, so that the command need not ask for its status."""
    def instead(method, target):
        return 200, answer() if method == "GET" and target != "/-/live" else b"{}", {"x-godwit-release": "99.0.0"}

    with ScriptedStore() as store:
        store.RequestHandlerClass = Reader
        store.instead = instead
        return server.cli(*command, env={"GODWIT_ENDPOINT": store.url, **env})


def test_a_receipt_of_many_long_keys_arrives_whole(server):
    receipt = b"r" * (17 << 20) + b"\n"
    assert len(ask(server, lambda: receipt, "receipt", "get", "1").stdout) == len(receipt)


def test_rebalance_waits_for_the_last_shards_of_a_drain(server):
    left = list(range(10))  # more looks than fit into its wait for a plan

    def status():
        drive = {"server": 1, "draining": True, "slots": 0}
        return json.dumps({"cluster": {"drives": [
            {**drive, "state": "draining", "shards": left.pop() if left else 0},
            {**drive, "state": "silent", "shards": 5}]}}).encode()

    done = ask(server, status, "cluster", "rebalance")
    assert not left and b"9 shards are left to drain" in done.stdout, done
    assert b"does not answer, and may still hold shards" in done.stderr


def test_rebalance_waits_for_a_server_that_is_joining(server):
    joining = [{"state": "fresh", "starting": True}] * 8 + [{"state": "awaited"}] * 8
    moves = [3]

    def status():
        if joining:  # for more looks than fit into its wait for a plan
            return json.dumps({"records": [{"server": 4, **joining.pop()}]}).encode()
        return json.dumps({"records": [{"server": 3, "state": "silent"}],
                           "cluster": {"layout": {"moves_left": moves.pop() if moves else 0}}}).encode()

    done = ask(server, status, "cluster", "rebalance")
    assert not moves and b"waiting for server 4 to start" in done.stdout, done
    assert not done.stderr


@pytest.mark.parametrize("record, said", [
    ({"state": "stale"}, b"sends no health report"),
    ({"state": "fresh", "starting": True}, b"has not finished its start")])
def test_rebalance_ends_and_names_a_server_that_never_starts(server, tmp_path, record, said):
    library = libraries.build(os.path.join(os.path.dirname(__file__), "instant_sleep.c"), tmp_path)
    status = json.dumps({"records": [{"server": 4, **record}, {"server": 5, **record}],
                         "cluster": {"servers": [{"id": 4, "name": "dora"}, {"id": 5, "name": "emil"}]}})
    done = ask(server, status.encode, "cluster", "rebalance", "--json", LD_PRELOAD=preload(library))
    assert json.loads(done.stdout)["state"] == "done"
    assert b"server 4 (dora) " + said in done.stderr and b"server 5 (emil) " + said in done.stderr
