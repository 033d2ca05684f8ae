"""Goal: `--latest` and the page have every key's newest value, lose what is erased or deleted, and nothing else.

Method: real agents that gather for a day, so that only a flush or a kill makes an object.
"""
import json
import os
import shutil
import subprocess
import threading

import pytest

from rig.edge.following import await_followed, fleet_of, send
from rig.edge.serving import Served
from rig.util import eventually


@pytest.fixture
def fleet(tmp_path):
    with fleet_of(tmp_path) as made:
        yield made


def erase(fleet, *words):
    fleet.store.cli("erase", *words, "--ca", fleet.store.tls_ca)


def keys_of(fleet, device):
    return [o["Key"] for o in fleet.store.client().list_objects_v2(Bucket="sensors", Prefix=f"{device.name}/")["Contents"]]


@pytest.mark.parametrize("has_names", [False, True])
def test_the_keys_of_earlier_objects_count_too(fleet, has_names):
    """The kill leaves more pieces than the command reads of whole objects."""
    names = ["--names", fleet.key] if has_names else []
    d = fleet.device(rights=names)
    send(d, 1, key="t/daily")
    d.flush()
    send(d, 2, key="t/a")
    send(d, 3, key="t/b")
    send(d, *range(4, 44), key="t/c")
    d.kill()
    d.start()
    d.flush()
    expected = {"t/daily": 1, "t/a": 2, "t/b": 3, "t/c": 43}
    assert {key: n for (_, key), n in fleet.latest(*names).items()} == expected
    assert {key: n for (_, key, _), n in Served(fleet, *names).values().items()} == expected


def test_only_the_newest_object_must_open(fleet):
    def put(day, recipient):
        sealed = subprocess.run(["age", "-r", recipient], input=b'{"n": %d}' % day, capture_output=True, check=True)
        fleet.store.client().put_object(Bucket="sensors", Key=f"d/t/2020010{day}T000000Z-{day:010}.jsonl", Body=sealed.stdout)

    former = fleet.device().recipient
    put(1, former)
    put(2, fleet.recipient)
    done = fleet.run("--latest")
    assert done.returncode == 0 and json.loads(done.stdout)["n"] == 2 and "skipped s3://sensors/d/t/20200101" in done.stderr
    put(3, former)
    done = fleet.run("--latest")
    assert done.returncode == 1 and "--skip-unreadable" in done.stderr


def test_an_erasure_takes_only_the_waiting_readings_that_it_selects(fleet):
    policy = {"gather": [{"prefix": "t/", "wait": "24h", "subject": "person"}]}
    other, erased, badge = fleet.device(), fleet.device(), fleet.device(policy=policy)
    served = Served(fleet)
    await_followed(other, erased, badge)
    begun_ms = served.json("/latest")["now_ms"]
    for n in range(20):  # A server keeps fewer pieces.
        send(other, n)
        served.await_value(n)
    send(erased, 100, 101)
    for n, person in (200, "ann"), (300, "bob"):
        badge.give(f"t/{person}", b'{"n": %d}' % n, x_amz_meta_person=person)
    for n in 101, 200, 300:
        served.await_value(n)

    def await_only(*values):
        eventually(lambda: sorted(v for (_, _, member), v in served.values().items() if member == "n") == list(values),
                   60, what=f"only {values}")
        assert served.lines(other.name, "n", since=begun_ms, points=4000) == {"t/now": list(range(20))}

    erase(fleet, "s3://sensors", "--subject", "person=ann")
    await_only(19, 101, 300)
    assert sorted(fleet.latest().values()) == [19, 101, 300]
    erase(fleet, "s3://sensors", "--device", erased.name)
    send(erased, 102)
    eventually(lambda: served.ask("/query", device=erased.name, member="n").data.count(b'"value"') == 1, 60)
    await_only(19, 102, 300)


def test_prometheus_misses_no_value_during_an_erasure(fleet):
    """A series that one scrape lacks would end its alert."""
    d = fleet.device()
    send(d, 1)
    d.flush()
    served = Served(fleet)
    era, scrapes, is_done = served.json("/latest")["era"], [], threading.Event()

    def scrape():
        while not is_done.is_set():
            scrapes.append(served.ask("/metrics").data)

    scraper = threading.Thread(target=scrape)
    scraper.start()
    try:
        erase(fleet, "s3://sensors/other/", "--recursive")
        eventually(lambda: served.json("/latest")["era"] != era, 60)
    finally:
        is_done.set()
        scraper.join()
    assert all(b"\ngodwit_reading{" in text and b"following 1\n" in text for text in scrapes)


@pytest.mark.parametrize("is_versioned", [False, True])
def test_the_readings_of_a_deleted_object_leave(fleet, is_versioned):
    s3 = fleet.store.client()
    if is_versioned:
        s3.put_bucket_versioning(Bucket="sensors", VersioningConfiguration={"Status": "Enabled"})
    d = fleet.device()
    served = Served(fleet)
    await_followed(d)
    for n in 1, 2:
        send(d, n - 0.5, n)
        served.await_value(n)
        d.flush()
    first, second = keys_of(fleet, d)
    s3.delete_object(Bucket="sensors", Key=second)
    assert fleet.latest() == {(d.name, "t/now"): 1}
    served.await_value(1)
    assert served.lines(d.name, "n") == {"t/now": [0.5, 1]}
    s3.delete_objects(Bucket="sensors", Delete={"Objects": [{"Key": first}]})
    eventually(lambda: served.values() == {}, 60)


def test_a_backlog_replaces_its_live_pieces_too(fleet):
    d = fleet.device()
    follower = fleet.follow()
    await_followed(d)
    send(d, *range(20))
    follower.await_values(19)
    d.kill()
    d.start()
    d.flush()
    fleet.store.cli("rm", "--recursive", "s3://sensors/", "--ca", fleet.store.tls_ca)
    assert fleet.latest() == {}


def test_a_lost_object_does_not_keep_the_page_from_loading(fleet):
    d = fleet.device()
    send(d, 1)
    d.flush()
    key = "lost/t/20200101T000000Z-0000000001.jsonl"
    fleet.store.client().put_object(Bucket="sensors", Key=key, Body=os.urandom(300_000))
    fleet.store.stop()
    shutil.rmtree(os.path.join(fleet.store.data, "drives"))
    fleet.store.flags = [*fleet.store.flags, "--accept-new-drives"]
    fleet.store.start()
    assert key in fleet.run("--latest").stderr
    served = Served(fleet)
    assert served.lines(d.name, "n", key="t/now") == {"t/now": [1]}
    eventually(lambda: key in served.said(), 60)
