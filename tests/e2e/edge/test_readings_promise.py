"""Goal: each acknowledged reading is in the table of its period exactly once, or the
command says what it left out (P11).

Method: one seed of tests/rig/edge/reading_world.py. tests/seeded/reading_worlds.py runs more.
Single histories show what a restore without the old catalogue and a cloned card do.
"""
import glob
import json
import shutil
import time

import pytest

from rig.edge import edge_device, reading_world
from rig.edge.edge_policy import give
from rig.storage.mistakes import frozen
from rig.util import eventually

DAY = 86400


def test_adjacent_periods_hold_every_reading_once(tmp_path):
    assert reading_world.run(tmp_path, seed=1, rounds=1) > 20


@pytest.fixture
def world(tmp_path):
    with edge_device.tls_server() as store:
        store.client().create_bucket(Bucket="sensors")
        world = reading_world.World(store, tmp_path, seed=1)
        world.policy = {"gather": [{"prefix": "t/", "wait": "24h"}]}
        try:
            world.devices.append(reading_world.Card(world, 0))
            give(world.devices[0], world.policy)
            yield world
        finally:
            world.close()


def readings(world, *more, prefix="fleet/"):
    """Returns the exit status and the values."""
    done = world.store.cli("readings", f"s3://sensors/{prefix}", "--identity", world.key, "--ca",
                           world.store.tls_ca, *more, check=False)
    assert done.returncode == 0 or b"because of a restore" in done.stderr, done.stderr
    return done.returncode, sorted(json.loads(line)["value"] for line in done.stdout.splitlines())


def now(seconds=0):
    return reading_world.iso(int((time.time() + seconds) * 1000))


def lose_catalogue_and_mirror(store):
    for folder in f"{store.data}/meta", *glob.glob(f"{store.data}/drives/*/catalogue"):
        shutil.rmtree(folder)


def test_what_a_restore_has_undone_stays_known_for_its_own_time_and_prefix(world):
    device, store, backup = world.devices[0], world.store, str(world.folder / "backup")

    def deliver(value, ahead):
        device.clock.set(ahead)
        device.put("sensors/fleet/t/now", b"%d" % value)
        device.flush()

    def restore(blind=False):
        store.stop()
        for name in glob.glob(f"{store.data}/meta.aside-*"):
            shutil.rmtree(name)
        if blind:
            lose_catalogue_and_mirror(store)
        world.catalogue("restore", "--from", backup, "--force")
        store.start()

    deliver(1, -5 * DAY)
    world.catalogue("backup", "--output", backup)
    restore()
    assert readings(world) == (0, [1]), "this restore has lost nothing"
    deliver(2, -3 * DAY)
    for _ in range(2):  # the second time, no catalogue has the object any more
        restore()
        assert readings(world) == (1, [1])
    deliver(3, 0)
    assert readings(world, "--skip-unreadable") == (0, [1, 3])
    assert readings(world, "--until", now(-4 * DAY)) == (0, [1])
    assert readings(world, "--since", now(-2 * DAY)) == (0, [3])
    assert readings(world, prefix="fleet/t/2") == (1, [1, 3])
    assert readings(world, prefix="other/") == (0, [])

    restore(blind=True)
    assert readings(world, "--since", now(-DAY)) == (1, []), "it may have delivered, as it has"
    assert readings(world, "--since", now(-DAY), prefix="other/") == (1, []), "so may a new device"
    assert readings(world, "--until", now(-6 * DAY)) == (0, [])
    assert readings(world, "--since", now(6 * DAY)) == (0, [])


@pytest.mark.parametrize("delivers", [True, False])
def test_an_undone_restore_leaves_a_gap_if_it_has_taken_deliveries(world, delivers):
    device, store, backup = world.devices[0], world.store, str(world.folder / "backup")
    world.catalogue("backup", "--output", backup)
    device.put("sensors/fleet/t/now", b"1")
    device.flush()
    store.stop()
    world.catalogue("restore", "--from", backup, "--force")
    if delivers:
        device.put("sensors/fleet/t/now", b"2")
        store.start()
        device.flush()
        store.stop()
    shutil.rmtree(f"{store.data}/meta")
    shutil.move(*glob.glob(f"{store.data}/meta.aside-*"), f"{store.data}/meta")
    store.start()
    assert readings(world) == (int(delivers), [1])
    assert readings(world, "--until", now(-DAY)) == readings(world, "--since", now(DAY)) == (0, [])


def test_a_restore_names_lost_log_lines_and_new_devices(world):
    store, backup = world.store, str(world.folder / "backup")
    world.catalogue("backup", "--output", backup)
    world.devices[0].enrol_again(blank=True)
    store.client().put_object(Bucket="sensors", Body=b"",
                              Key=f"fleet/app/20200304T093000Z-{0:033}.jsonl")
    store.stop()
    said = store.cli("catalogue", "restore", "--from", backup, "--force", "--data", store.data)
    assert (f"devices that have changed: 1 ({world.devices[0].name})".encode()
            in said.stdout + said.stderr)
    store.start()
    assert readings(world, "--until", "2020-03-04T09:00:00Z") == (0, [])
    assert readings(world, "--until", "2020-03-04T09:01:00Z") == (1, [])
    assert readings(world, "--since", "2020-03-04T10:00:00Z") == (0, [])


def test_without_the_old_catalogue_the_times_follow_from_the_last_reports(world):
    device, store, backup = world.devices[0], world.store, str(world.folder / "backup")
    device.stop()
    device.clock.set(-5 * DAY)
    device.start()
    give(device, {})
    eventually(lambda: json.loads(edge_device.edge(store, "show", device.name, "--json"))
               ["devices"][0]["policy_state"] == "current", what="the report of that policy")
    world.catalogue("backup", "--output", backup)
    store.stop()
    lose_catalogue_and_mirror(store)
    world.catalogue("restore", "--from", backup, "--force")
    store.start()
    assert readings(world, "--until", now(-4 * DAY)) == (1, [])
    assert readings(world, "--until", now(-4 * DAY), prefix="other/") == (0, [])
    assert readings(world, "--until", now(-6 * DAY)) == (0, [])


def test_a_card_that_was_cloned_with_an_open_group_adds_no_reading(world):
    device, clone = world.devices[0], world.folder / "clone"
    for value in b"123":
        device.put("sensors/fleet/t/now", bytes([value]))
    with frozen(device):
        shutil.copytree(device.data, clone, ignore=shutil.ignore_patterns("socket"))
    device.put("sensors/fleet/t/now", b"4")
    device.flush()  # as one object, while the clone has three pieces
    device.stop()
    shutil.rmtree(device.data)
    clone.rename(device.data)
    device.enrol_again(blank=False)
    device.flush()
    boto = world.store.client()
    keys = [o["Key"] for o in boto.list_objects_v2(Bucket="sensors")["Contents"]]
    assert len(keys) == 4
    assert readings(world) == (0, [1, 2, 3, 4])
    for key in keys:  # as a clone with another prefix delivers them
        boto.copy_object(Bucket="sensors", Key=key.replace("fleet/", "fleet/moved/"),
                         CopySource=f"sensors/{key}")
    assert readings(world) == (0, [1, 2, 3, 4])
    assert readings(world, prefix="fleet/moved/") == (0, [1, 2, 3, 4])


def test_a_gap_ends_when_each_lost_object_is_back(world):
    device, store, backup = world.devices[0], world.store, str(world.folder / "backup")
    world.catalogue("backup", "--output", backup)
    for value in b"123":
        device.put("sensors/fleet/t/now", bytes([value]))
        device.flush()
    boto = store.client()
    keys = [o["Key"] for o in boto.list_objects_v2(Bucket="sensors")["Contents"]]
    copies = [boto.get_object(Bucket="sensors", Key=key)["Body"].read() for key in keys]
    store.stop()
    world.catalogue("restore", "--from", backup, "--force")
    store.start()
    boto = store.client()
    boto.put_bucket_versioning(Bucket="sensors", VersioningConfiguration={"Status": "Enabled"})
    boto.delete_object(Bucket="sensors", Key=keys[1])  # a delete marker fills nothing
    for i, expected in (0, (1, [1])), (2, (1, [1, 3])), (1, (0, [1, 2, 3])):
        boto.put_object(Bucket="sensors", Key=keys[i], Body=copies[i])
        assert readings(world) == expected


def test_only_the_time_after_a_catalogue_that_may_lag_is_estimated(world):
    """A catalogue that was set aside may end early, like that of a cluster's member."""
    device, store, backup = world.devices[0], world.store, str(world.folder / "backup")

    def report(ahead, count):
        device.stop()
        device.clock.set(ahead)
        device.start()
        give(device, {"gather": [{"prefix": "t/", "count": count}]})
        eventually(lambda: json.loads(edge_device.edge(store, "show", device.name, "--json"))
                   ["devices"][0]["policy_state"] == "current", what="the report of that policy")

    report(-5 * DAY, 10)
    world.catalogue("backup", "--output", backup)
    device.put("sensors/fleet/t/now", b"1")
    device.flush()
    report(0, 20)
    boto = store.client()
    key = boto.list_objects_v2(Bucket="sensors")["Contents"][0]["Key"]
    copy = boto.get_object(Bucket="sensors", Key=key)["Body"].read()
    store.stop()
    world.catalogue("restore", "--from", backup, "--force")
    lose_catalogue_and_mirror(store)
    world.catalogue("restore", "--from", backup, "--force")
    store.start()
    assert readings(world, "--until", now(-DAY)) == (1, [])
    store.client().put_object(Bucket="sensors", Key=key, Body=copy)
    assert readings(world, "--until", now(-DAY)) == (0, [1])
    assert readings(world, "--since", now(-DAY)) == (1, []), "nothing shows what came after that catalogue"
