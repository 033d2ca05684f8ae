"""When `godwit status` exits with 0, or /-/health is ok, on any server, then every
acknowledged object has all its shards. P3.

Method: the seeded faults of shard_faults.py; tests/seeded/status_histories.py applies many
more. Pausing the job "mender" holds a server in the state that is to be reported.
"""
import os
import threading

import pytest

from rig.storage.shard_faults import BUCKET, WAIT, History, Store, flip_a_bit
from rig.util import eventually

SLOW_REPAIRS = ("--repair-rate", "3")


def test_one_server_is_well_only_with_all_shards():
    with Store(1, SLOW_REPAIRS) as store:
        History(store, 1).run([
            "rolled_back_while_up", "segments_deleted_while_up", "segments_cut_while_up",
            "segments_cut_while_down", "full_drive", "loss_during_upload"])


def test_damage_that_a_scrub_found_is_not_forgotten_in_a_kill():
    with Store(1, [*SLOW_REPAIRS, "--scrub-interval", "200ms"]) as store:
        history, machine = History(store, 1), store.machines[0]
        history.put(machine, "k", 300_000)
        history.check()
        assert machine.cli("job", "pause", "mender").returncode == 0
        assert flip_a_bit(machine.drives, history.body("k", 300_000)[1000:1032])
        lists = [os.path.join(drive, "damaged") for drive in machine.drives]
        eventually(lambda: any(os.path.exists(path) and os.path.getsize(path) for path in lists))
        assert machine.admin("health")["state"] == "warning"
        machine.server.kill9()
        machine.server.flags[machine.server.flags.index("200ms")] = "0"
        store.start_all()
        history.check()
        store.verify()
        assert not any(map(os.path.exists, lists))


@pytest.fixture(scope="module")
def three():
    with Store(3, SLOW_REPAIRS) as store:
        yield store


def test_a_healthy_load_leaves_every_server_well(three):
    history = History(three, 2)
    for machine in three.machines:
        eventually(lambda: machine.cli("status").returncode == 0, WAIT)
    writers = [threading.Thread(target=history.write, args=(m, 30)) for m in three.machines]
    for writer in writers:
        writer.start()
    states = set()
    while not states or any(writer.is_alive() for writer in writers):
        states |= {m.admin("status")["redundancy"]["state"] for m in three.machines}
    skipped = sum(m.admin("status")["object"]["shards_missed"] for m in three.machines)
    assert states == {"complete"} or skipped > 0, "only a drive that stalls may change it"
    assert len(three.machines[0].server.raw().list_keys(BUCKET)) == 90


def test_after_a_kill_no_server_is_well_until_all_have_checked(three):
    """The killed server may have been the only one to know of a skipped shard."""
    killed, slow, _ = three.machines
    assert slow.cli("job", "pause", "mender").returncode == 0
    killed.server.kill9()
    three.start_all()
    for machine in three.machines:
        def only_the_paused_one_is_left():
            shards = machine.admin("status")["redundancy"]
            assert shards["state"] != "complete"
            return (shards["state"], shards["servers_unchecked"]) == ("checking", 1)
        eventually(only_the_paused_one_is_left, WAIT)
        assert machine.admin("health")["state"] == "warning"
    said = killed.cli("status")
    assert said.returncode == 1
    assert "SHARDS     the check for missing shards" in said.stdout
    assert f"on server {killed.admin('status')['cluster']['servers'][1]['name']}\n" in said.stdout
    assert killed.cli("status", "--json").returncode == 0
    assert slow.cli("job", "resume", "mender").returncode == 0
    History(three, 3).check()


def test_an_outage_that_loses_nothing_does_not_speak_of_unreadable_data(three):
    """Scripts search the text for the words in capitals."""
    killed, watcher, _ = three.machines
    killed.server.kill9()

    def outage():
        said = watcher.cli("status").stdout
        return "groups are missing shards" in said and said
    assert "CANNOT BE READ" not in eventually(outage, WAIT)
    three.start_all()
    History(three, 5).check()


def test_three_servers_are_well_only_with_all_shards(three):
    """This test is the last, because it stops the servers."""
    History(three, 4).run(["server_rolled_back", "full_drive", "loss_during_upload"])
