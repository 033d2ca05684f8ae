"""Goal: `godwit edge fetch` says what came and what did not, and --wait succeeds only if all has come.

Method: real agents at a real store.
"""
import json
import re
import subprocess

import pytest

from rig import util
from rig.access.people import document, statement
from rig.edge import edge_at_store
from rig.edge.fetching import fetch, keep, record, trigger
from rig.server import GODWIT, environment, run_godwit

store = edge_at_store.store
make_device = edge_at_store.make_device


def edge(store, *words, code=0):
    done = run_godwit("edge", *words, "--data", store.data, env={"TZ": "IST-5:30"})
    assert done.returncode == code, done.stderr
    return done.stderr if code else done.stdout


def with_gaps(store, *words, env=None):
    """Returns what a wait prints for a period that was not recorded from end to end."""
    done = run_godwit("edge", "fetch", *words, "--wait", *(() if env else ("--data", store.data)), env=env)
    assert done.returncode == 1 and "a part of the period is not there" in done.stderr, done.stderr
    return done.stdout


def waiting(store, *words):
    """Returns the command and the id of its request."""
    process = subprocess.Popen([GODWIT, "edge", "fetch", *words, "--since", "1h", "--wait", "--data", store.data],
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment())
    return process, re.search("[0-9a-f]{16}", process.stdout.readline())[0]


def test_a_period_is_fetched_and_its_objects_are_listed_in_order(store, make_device, tmp_path):
    d = keep(make_device())
    d.give("cam/z", b"first", x_godwit_duration="200ms")
    d.give("cam/a", b"second", x_godwit_duration="1ms")
    d.give("log", b"not kept")
    util.eventually(lambda: re.search(r"keeps +cam/: .*\nholds .* \+0530 ", edge(store, "show", d.name)))
    assert "times without a zone are in UTC" in edge(store, "show", d.name)
    assert json.loads(edge(store, "show", d.name, "--json"))["kept"]["rules"][0]["prefix"] == "cam/"

    (tmp_path / "rights").write_text(document(statement("Allow", "godwit:AdminFetch")))
    store.cli("user", "add", "clerk", "--policy", str(tmp_path / "rights"), "--data", store.data)
    key = json.loads(store.cli("key", "add", "clerk", "--json", "--data", store.data).stdout)
    said = with_gaps(store, d.name, "--since", "10m ago", "--ca", store.tls_ca, env={
        "GODWIT_ENDPOINT": f"https://127.0.0.1:{store.port}",
        "AWS_ACCESS_KEY_ID": key["access_key"], "AWS_SECRET_ACCESS_KEY": key["secret_key"]})
    assert re.search(r"\(10 minutes\)\nstate +done: 2 objects .*\n(delivered .*\n)+not there ", said), said
    assert "on its way" not in said and "goes to the bucket without a request" in said
    names = [f"s3://sensors/{d.name}/cam/{name}" for name in "za"]
    assert edge(store, *said.partition("godwit edge ")[2].split()).split() == names
    assert edge(store, *said.partition("godwit edge ")[2].split(), "--prefix", "cam/z").split() == names[:1]
    assert edge(store, "fetch", d.name, "--since", "1h", "--prefix", "cam/a", "--objects").split() == names[1:]
    assert edge(store, "fetch", d.name, "--since", "2h", "--until", "1h", "--objects") == ""
    trigger(d, "after=0s&reason=bump").until(bool)
    assert re.search(r"trigger: bump\n.*root\n.*root\n.*done, gaps .* clerk\n$", edge(store, "fetches", d.name))


def test_a_wait_succeeds_for_a_whole_period_whose_small_segments_have_init_in_their_names(store, make_device):
    d = keep(make_device())
    d.give("cam/init.mp4", b"\0\0\0\x08moov")
    d.give("cam/trinity-1.m4s", b"\0\0\0\x08mdat", x_godwit_duration="10min")
    d.flush()
    listed = edge(store, "fetch", d.name, "--since", "6min", "--until", "5min", "--wait", "--objects").split()
    assert listed == [f"s3://sensors/{d.name}/cam/{name}" for name in ("init.mp4", "trinity-1.m4s")]


def test_the_hint_asks_for_the_key_of_sealed_names(store, make_device, tmp_path):
    d = keep(make_device(rights=("--names", str(tmp_path / "owner.key"))))
    record(d, "cam/", 10)
    hint = with_gaps(store, d.name, "--since", "1h").partition("godwit edge ")[2]
    assert edge(store, *hint.replace("FILE", d.owner).split()) == f"s3://sensors/{d.name}/cam/000\n"


def test_deleted_clips_come_again_once_and_only_on_demand(store, make_device):
    d = keep(make_device())
    clips = record(d, "cam/a", 10, 1500000)
    record(d, "cam/b", 10)
    fetch(d).done()
    for name in clips:
        store.boto.delete_object(Bucket="sensors", Key=d.key(name))
    said = run_godwit("edge", "fetch", d.name, "--since", "1h", "--wait", "--objects", "--data", store.data)
    assert re.search("found 1 of 3 delivered objects.*--again", said.stderr)
    # The period lasts, so the request is still open at the kill.
    edge(store, "fetch", d.name, "--since", "1h", "--until", "9000-01-01", "--prefix", "cam/a", "--again")
    assert [f["again"] for f in json.loads(edge(store, "fetches", d.name, "--json"))["fetches"][:2]] == [True, False]
    versions = {"cam/a000": 3, "cam/a001": 3, "cam/b000": 1}  # with the delete markers
    util.eventually(lambda: d.versions() == versions, timeout=90)
    d.process.kill()
    d.process.wait()
    d.start()
    fetch(d).done()
    d.flush()
    assert d.versions() == versions
    assert {name: d.read(name)[0] for name in clips} == clips


def test_clips_that_are_still_in_the_bucket_stay_as_they_are(store, make_device):
    d = keep(make_device())
    clips = record(d, "cam/", 10, 1500000, 20, 1500000)
    fetch(d).done()
    places = [{"Bucket": "sensors", "Key": d.key(name)} for name in clips]
    for place in places[:2]:
        store.boto.put_object_tagging(**place, Tagging={"TagSet": [{"Key": "case", "Value": "7"}]})
    for place in places[2:]:
        store.boto.put_object(**place, Body=b"edited", Metadata=store.boto.head_object(**place)["Metadata"])
    versions = d.versions()
    assert fetch(d, again=True).done()["delivered_objects"] == 4
    assert d.versions() == versions
    assert "Uploads" not in store.boto.list_multipart_uploads(Bucket="sensors", Prefix=d.key(""))


def test_a_request_that_was_cancelled_unheard_has_delivered_nothing(make_device):
    d = keep(make_device())
    clips = record(d, "cam/", 10)
    fetch(d).done()
    d.stop()
    requests = fetch(d), fetch(d, again=True)
    for asked in requests:
        asked.cancel()
    d.start()
    for asked in requests:
        answer = asked.until(lambda p: p["reported_ms"])
        assert (answer["delivered_objects"], answer["delivered"]) == (0, [])
    fetch(d).done()
    d.proper(clips)


def test_a_wait_fails_if_something_never_came(store, make_device):
    d = keep(make_device())
    d.stop()
    process, id = waiting(store, d.name)
    assert "on its way" in edge(store, "fetch", "--id", id)
    edge(store, "fetch", "--id", id, "--cancel")
    assert "not delivered" in process.stdout.read() and process.wait() == 1
    process, id = waiting(store, d.name)
    edge(store, "revoke", d.name)
    assert "the device was revoked" in process.stdout.read() and process.wait() == 1


@pytest.mark.slow
def test_a_wait_for_a_group_outlasts_the_server(store, make_device):
    d = keep(make_device())
    record(d, "cam/", 10)
    edge(store, "group", "cars", "--bucket", "sensors", "--recipient", d.status()["recipients"][0])
    d.stop()
    edge(store, "move", d.name, "--group", "cars")
    edge(store, "enroll", "unborn", "--group", "cars")
    process, _ = waiting(store, "--group", "cars")
    store.kill9()
    assert any("waiting for the server" in line for line in process.stdout)
    store.start()
    d.start()
    assert re.search(r"(?s)done: 1 of 1 device done, 1 object .*not asked +1 device", process.stdout.read())
    assert process.wait() == 1  # The hour has gaps.


def test_bad_input_is_named(store):
    for words, why in [("fetch --since 1m", "exactly one of"), ("fetch car", "--since is required"),
                       ("fetch car --cancel", "--cancel needs --id"), ("fetch --id 1 --urgent", "cannot be changed"),
                       ("fetch car --since 25:00", "--since 25:00: "), ("rm car --id 1", "--id")]:
        assert why in edge(store, *words.split(), code=2)


@pytest.mark.slow
def test_a_large_clip_and_more_than_a_page_of_small_ones_arrive_once(store, make_device):
    d = keep(make_device(), "1GiB")
    clips = record(d, "cam/", 40 << 20, *[10] * 1100)
    listed = with_gaps(store, d.name, "--since", "1h", "--objects").split()
    assert sorted(listed) == sorted(f"s3://sensors/{d.key(name)}" for name in clips)
    assert d.versions() == dict.fromkeys(clips, 1)
    opened = store.cli("cat", "--identity", d.owner, f"s3://sensors/{d.key('cam/000')}", "--ca", store.tls_ca)
    assert opened.stdout == clips["cam/000"]
