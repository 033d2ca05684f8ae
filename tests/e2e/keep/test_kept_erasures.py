"""Goal: erasures and a bucket's maximum remove just the kept objects that they cover, and receipts tell the truth.

Method: real agents at a real store. A device in Python shows what the store sends and refuses.
"""
import base64
import contextlib
import http.server
import itertools
import json
import os
import pathlib
import random
import threading
import time
from unittest import mock

import pytest

from rig import util
from rig.edge import edge_at_store, edge_device
from rig.edge.accounts import finding
from rig.edge.edge_agent import Device, enroll, versioned_bucket
from rig.edge.edge_device import STORED, Item
from rig.edge.failing_card import FailingCard
from rig.edge.fetching import fetch, keep, record, trigger
from rig.edge.ring_files import all_bytes
from rig.remotes.site_group import Site, wait_until_synced
from rig.storage import power_cut
from rig.util import eventually

store = edge_at_store.store
make_device = edge_at_store.make_device
GAP_S = 0.2  # between an erasure and a recording, whose order only their dates tell


def api(store, method, path, body=None, **query):
    reply = store.raw().request(method, path="/-/" + path, query={k: str(v) for k, v in query.items()},
                                body=json.dumps(body).encode() if body else b"")
    assert reply.status == 200, reply.body
    return json.loads(reply.body)


def cli(store, *arguments):
    out = store.cli(*arguments, "--ca", store.tls_ca, text=True)
    return out.stdout + out.stderr


def erase(store, **what):
    time.sleep(GAP_S)
    number = api(store, "POST", "erasures", bucket="sensors", **what)["id"]
    time.sleep(GAP_S)
    return number


def gap_in(answer, name):
    """Returns why the answer names the device, or None."""
    return next((why for why, who in answer.get("left", {}).get("kept", {}).items() if name in who["names"]), None)


def gap(d, number):
    return gap_in(api(d.store, "GET", "erasures", id=number, left="devices"), d.name)


def await_gap(d, number, why=None):
    eventually(lambda: gap(d, number) == why, timeout=90, every=0.2)


def fetch_all(d):
    fetch(d)
    d.flush()
    return set(d.versions())


@pytest.fixture
def set_rules(store, tmp_path):
    def apply(d, rules):
        (tmp_path / "rules").write_text(json.dumps({"version": 1, "bucket": "sensors", "rules": [
            {"name": name, "prefix": d.key("cam/" + name), "retention": rule} for name, rule in rules.items()]}))
        cli(store, "policy", "apply", str(tmp_path / "rules"))
    yield apply
    cli(store, "policy", "rm", "sensors")


def test_an_offline_device_is_named_until_it_has_erased(store, make_device, tmp_path):
    d = keep(make_device("--hours", util.distant_hours()))
    record(d, "cam/doomed/", 10, 1100000)
    for name, person in ("doomed-key", "x"), ("doomed-ann", "ann"), ("joint", "ann,bob"):
        d.give("cam/" + name, b"x", x_amz_meta_person=person)
    trigger(d)
    assert d.name in api(store, "GET", "subject", bucket="sensors", field="person", value="ann")["kept"]["unfetched"]["names"]
    d.kill()
    assert gap(d, erase(store, prefix="other/")) is None
    url = "s3://sensors/" + d.key("cam/doomed-key")
    assert "that are kept on 1 device\n" in cli(store, "erase", url, "--dry-run")
    assert "keeping_devices" not in cli(store, "erase", "s3://sensors/other", "--dry-run", "--json")
    cli(store, "erase", url)
    erase(store, field="person", value="ann")
    number = str(erase(store, prefix=d.key("cam/doomed/")))
    cli(store, "erase", "start", number, "--wait")
    (tmp_path / "receipt").write_text(cli(store, "receipt", "get", number))
    for command in ("erase", "show", number), ("receipt", "verify", str(tmp_path / "receipt")):
        assert f"not yet confirmed the erasure of their kept recordings: {d.name}\n" in cli(store, *command)
    d.flags = []
    d.start()
    await_gap(d, number)
    eventually(lambda: d.flush() or "left" not in json.loads(
        base64.urlsafe_b64decode(cli(store, "receipt", "get", number).split(".")[1] + "==")))
    assert fetch_all(d) == {"cam/joint"}
    assert d.status()["damaged_objects"] == 0 and "must confirm" not in d.text()
    d.stop()
    assert b"doomed" not in all_bytes(d.data)


def test_only_what_began_before_the_erasure_goes(store, make_device):
    earlier = erase(store, prefix="")
    d = keep(make_device())
    d.give("cam/1", b"older than the device", x_godwit_duration="1h")
    await_gap(d, earlier)
    assert d.status()["kept_objects"] == 1
    time.sleep(GAP_S)
    cli(store, "erase", "s3://sensors", "--device", d.name, "--wait-for-devices")
    assert d.status()["kept_objects"] == 0
    d.give("cam/2", b"reaches back to its predecessor")
    d.give("cam/3", b"was being recorded", x_godwit_duration="1h")
    assert fetch_all(d) == {"cam/2"}
    version = d.read("cam/2")[1]["VersionId"]
    time.sleep(GAP_S)
    d.give("cam/2", b"another version", x_godwit_duration="1ms")
    await_gap(d, erase(store, key=d.key("cam/2"), version=version))
    assert d.status()["kept_objects"] == 1
    fetch_all(d)
    d.proper({"cam/2": b"another version"})


def test_a_pattern_reaches_the_recordings_that_match(store, make_device):
    d = keep(make_device())
    for folder in "cam/front/", "cam/rear/raw/", "cam/rear/rawer/", "cam/raw/":
        record(d, folder, 10)
    assert gap(d, erase(store, pattern="other/*/")) is None
    await_gap(d, erase(store, pattern="*/cam/front/"))
    await_gap(d, erase(store, pattern="*/cam/*/raw/"))
    assert fetch_all(d) == {"cam/rear/rawer/000", "cam/raw/000"}


def test_the_store_takes_no_kept_object_before_the_confirmation(store):
    with contextlib.closing(edge_device.Device(store, "van", "sensors")) as van:
        erase(store, key="bus/secret")
        erase(store, device="bus")
        number = erase(store, field="person", value="secret")
        document = json.loads(van.ask("GET", "listen")[1])["document"]
        assert "secret" not in document
        assert [e["id"] for e in json.loads(document)["erasures"] if e["id"] >= number - 2] == [number]
        kept, header = Item(2, "van/a", meta={"godwit-recorded": "unknown"}), {"x-amz-meta-godwit-recorded": "unknown"}

        def statuses():
            return {van.ask(*request)[0] for request in [("POST", "batch", edge_device.encode([kept], 1)),
                                                         ("PUT", "/sensors/van/b", b"x", header),
                                                         ("POST", "/sensors/van/c?uploads", b"", header)]}
        assert statuses() == {412}
        assert van.batch([Item(1, "van/ordinary")]) == {1: STORED}
        van.ask("POST", "kept", json.dumps({"erasures_mark": f"{number} 0 0"}))
        assert statuses() == {200}


def test_a_device_cannot_move_away_from_an_erasure(store):
    def move(**terms):
        return store.raw().request("POST", path="/-/devices", body=json.dumps({"name": "cab", "merge": terms}).encode()).status

    store.boto.create_bucket(Bucket="elsewhere")
    with contextlib.closing(edge_device.Device(store, "cab", "sensors")) as cab:
        number = erase(store, device="cab")
        assert move(prefix="") == 200  # It keeps nothing yet.
        api(store, "POST", "devices/policy", {"keep": [{"prefix": "", "size": "1GiB"}]}, name="cab")
        assert [move(prefix="taxi/"), move(bucket="elsewhere"), move(read=True)] == [412, 412, 200]
        for locked, status in (number, 412), (0, 200):
            cab.ask("POST", "kept", json.dumps({"erasures_mark": f"{number} {locked} {locked}"}))
            assert move(prefix="taxi/") == status
        number = erase(store, prefix="taxi/")
        assert f"may still keep recordings that erasure {number} covers" in cli(store, "edge", "rm", "cab")


def enrol_and_move(d):
    return enroll(d.data, d.store.endpoint, d.code(), "--backlog", "move")


@pytest.mark.parametrize("sealed", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_erasures_follow_a_removed_device_to_its_new_name(store, make_device, tmp_path, sealed):
    names = ("--names", str(tmp_path / "owner.key")) * sealed
    d = keep(make_device("--hours", util.distant_hours(), rights=names))
    record(d, "cam/doomed/", 10, 1100000)
    record(d, "cam/spared/", 10)
    trigger(d)
    d.stop()
    time.sleep(GAP_S)
    cli(store, "erase", "s3://sensors/" + d.key("cam/doomed/"), "--recursive", *names)
    cli(store, "edge", "rm", d.name)
    d.name, d.flags = d.name + "-new", []
    out = enrol_and_move(d)
    assert out.returncode == 0 and "erased" not in out.stderr
    d.start()
    fetch(keep(d)).done()
    listing = cli(store, "ls", "s3://sensors/" + d.key(""), "--recursive", *names)
    assert "spared" in listing and "doomed" not in listing
    d.stop()
    assert b"doomed" not in all_bytes(d.data)


def test_erasures_follow_a_device_to_another_site(tmp_path):
    def assert_refused(reason):
        out = enroll(d.data, new.endpoint, code)
        assert out.returncode != 0 and reason in out.stderr and "--backlog move" in out.stderr

    with edge_device.tls_server() as old, edge_device.tls_server() as new:
        versioned_bucket(old)
        versioned_bucket(new)
        d = keep(Device(tmp_path, old))
        try:
            record(d, "cam/doomed", 10)
            d.stop()
            erase(old, device=d.name)
            d.store = new
            code = d.code()
            assert_refused("not a site")
            a, b = Site(old), Site(new)
            a.url, b.url = old.endpoint, new.endpoint
            b.join(a, "--ca", new.tls_ca, "--remote-ca", old.tls_ca)
            wait_until_synced(a, b)
            old.stop()
            assert_refused("could not be asked")
            d.start()
            clips = record(d, "cam/later", 10)
            d.stop()
            old.start()
            assert enroll(d.data, new.endpoint, code).returncode == 0
            d.start()
            assert fetch_all(keep(d)) == set(clips)
        finally:
            d.kill()


def test_a_new_enrolment_takes_no_erasure_past_a_hold(store, make_device, set_rules):
    d = keep(make_device())
    d.give("cam/held", b"x")
    set_rules(d, {"held": {"hold": True}})
    await_gap(d, erase(store, prefix=d.key("")), "locked")
    d.stop()
    d.name += "-new"
    assert "wait for a hold" in enrol_and_move(d).stderr
    d.start()
    assert fetch_all(keep(d)) == {"cam/held"}


def test_a_device_cannot_probe_for_erased_keys(store):
    def ask(**former):
        former = {"ca": tram.identity["ca"], "bucket": "sensors"} | former
        body = json.dumps({"code": "A" * 22, "request": tram.request_pem, "former": former})
        return json.loads(tram.ask("POST", "enroll", body)[1])["former"]

    with contextlib.closing(edge_device.Device(store, "tram", "sensors")) as tram:
        number = erase(store, key="ferry/secret")
        assert ask(prefix="ferry/")["erasures"][-1]["id"] == number
        assert ask(prefix="ferry/s") == ask(prefix="ferry/x")
        assert ask(bucket="other") == {"error": "the device had another bucket"}
        assert ask(ca="nonsense")["error"].startswith("former.ca: ")


def test_a_hold_postpones_an_erasure_and_the_maximum(store, make_device, set_rules):
    d = keep(make_device())
    for name in "held", "old", "other":
        d.give("cam/" + name, b"x")
    set_rules(d, {"held": {"hold": True}, "h": {"maximum": "1s"}, "old": {"maximum": "1s", "at_end": "erase"}})
    number = erase(store, key=d.key("cam/held"))
    await_gap(d, number, "locked")
    eventually(lambda: d.status()["kept_objects"] == 2)
    d.stop()
    pathlib.Path(d.data, "erasures").write_bytes(b"damaged")
    set_rules(d, {"old": {"maximum": "1s"}})
    d.start()
    await_gap(d, number)
    assert fetch_all(d) == {"cam/other"}


def test_erasures_that_cannot_be_read_come_from_their_copy(store, make_device, tmp_path):
    d, card = keep(make_device()), FailingCard(tmp_path)
    record(d, "cam/clip", 10)
    await_gap(d, erase(store, key=d.key("cam/other")))
    for name, damaged in ("/erasures$", False), ("/erasures", True):
        d.stop()
        card.fail("unreadable", name)
        with mock.patch.dict(os.environ, card.env()):
            d.start()
        assert ("erasures_damaged" in d.status()) == damaged


def test_a_misread_costs_no_clip_that_the_erasure_spares(store, make_device, tmp_path):
    card = FailingCard(tmp_path)
    with mock.patch.dict(os.environ, card.env()):
        d = keep(make_device())
    clips = record(d, "cam/crash", 200000)
    card.fail("garbled", "/0$", next(pathlib.Path(d.data).glob("ring/[0-9]*/0")).stat().st_size - 20, 1)
    number = erase(store, key=d.key("cam/other"))
    eventually(lambda: "could not remove" in d.text() or gap(d, number) is None)
    assert d.status()["kept_objects"] == 1 and gap(d, number) == "unconfirmed"
    d.stop()
    d.start()
    await_gap(d, number)
    assert fetch_all(d) == set(clips)


def test_damaged_erasures_are_reported_until_their_file_is_removed(store, make_device):
    def advice():
        return finding(store, "device-erasures-damaged")

    d = keep(make_device())
    record(d, "cam/clip", 10)
    d.stop()
    pathlib.Path(d.data, "erasures").write_bytes(b"damaged")
    for _ in range(2):
        d.start()
        d.flush()
        assert d.status()["erasures_damaged"] == 1
        d.stop()
    eventually(lambda: d.name in advice())
    assert "'severity': 'advice'" in advice()
    pathlib.Path(d.data, "erasures.damaged").unlink()
    d.start()
    d.flush()
    eventually(lambda: d.name not in advice())


@pytest.mark.slow
def test_the_maximum_works_offline_on_what_is_asked_for(store, make_device, set_rules):
    d = keep(make_device())
    set_rules(d, {"old": {"maximum": "3s"}})
    d.flush()
    d.kill()
    store.stop()
    d.start()
    record(d, "cam/old", 10, 1100000)
    clips = record(d, "cam/other", 10)
    trigger(d)
    eventually(lambda: d.status()["kept_objects"] == 1)
    store.start()
    d.flush()
    d.proper(clips)


@pytest.mark.slow
def test_a_cancelled_erasure_takes_nothing_more(store, make_device, set_rules):
    d = keep(make_device())
    set_rules(d, {"held": {"hold": True}})
    d.give("cam/held1", b"x")
    fetch_all(d)
    d.give("cam/held2", b"x")
    number = erase(store, device=d.name)
    await_gap(d, number, "locked")
    d.stop()
    for each in number, erase(store, device=d.name):
        api(store, "DELETE", "erasures", id=each)
    set_rules(d, {"else": {"hold": True}})
    d.start()
    assert fetch_all(d) == {"cam/held1", "cam/held2"}


@pytest.mark.slow
def test_a_half_uploaded_object_goes(store, make_device):
    d = keep(make_device("--data-day", "1MiB"))
    record(d, "cam/", 3000000)
    asked = fetch(d)
    asked.until(lambda p: "budget" in p["waiting_reason"])
    await_gap(d, erase(store, device=d.name))
    assert asked.done()["delivered"] == []
    assert fetch_all(d) == set()
    assert "Uploads" not in store.boto.list_multipart_uploads(Bucket="sensors", Prefix=d.key(""))


@pytest.mark.slow
def test_sealed_names_and_gathered_readings(store, make_device, tmp_path):
    names = "--names", str(tmp_path / "owner.key")
    d = keep(make_device(rights=names), gather=[{"prefix": "cam/r/", "wait": "1h", "subject": "person"}])
    for name, person in ("a/1", "x"), ("b/1", "x"), ("r/1", "eve"), ("r/2", "bob"):
        d.give("cam/" + name, b"{}", x_amz_meta_person=person)
    await_gap(d, erase(store, field="person", value="eve"))
    assert d.status()["kept_objects"] == 3
    cli(store, "erase", "s3://sensors/" + d.key("cam/a/"), "--recursive", *names)
    await_gap(d, erase(store, field="room", value="1"), "unsorted")
    assert d.status()["kept_objects"] == 2


@pytest.mark.slow
def test_a_confirmation_outlasts_a_power_cut_at_each_step(store, make_device, tmp_path):
    library, rng = power_cut.build_library(tmp_path), random.Random(1)
    d, wanted = keep(make_device()), {}
    for step in itertools.count(1):
        record(d, "cam/doomed", 100, 100000)
        wanted |= record(d, f"cam/{step}/", 100)
        d.stop()
        cut = power_cut.PowerCut(library, str(tmp_path / "cut"), d.data)
        with mock.patch.dict(os.environ, cut.env):
            d.start()
        cut.arm(step)
        number = erase(store, prefix=d.key("cam/doomed"))
        eventually(lambda: d.process.poll() is not None or gap(d, number) is None)
        d.kill()
        cut.lose_unsynced(d.data, lambda: rng.random() < 0.8)
        if gap(d, number) is None:
            break
        d.start()
        await_gap(d, number)
        assert d.status()["kept_objects"] == step, cut.steps()
    assert step > 5 and b"doomed" not in all_bytes(d.data)
    d.start()
    assert fetch_all(d) == set(wanted)


@pytest.mark.slow
def test_another_site_is_named_until_the_erasure_is_repeated_there(make_server, tmp_path):
    with edge_device.tls_server() as there:
        versioned_bucket(there)
        a, b = Site(make_server()), Site(there)
        b.url = there.endpoint
        b.join(a, "--ca", there.tls_ca)
        wait_until_synced(a, b)
        d = keep(Device(tmp_path, there))
        try:
            for what in {"prefix": d.key("")}, {"field": "person", "value": "ann"}:
                number = erase(a.server, **what)

                def seen():
                    return gap_in(api(a.server, "GET", "erasures", id=number, left="all", replicas=""), f"{d.name} at {b.url}")
                eventually(lambda: seen() == "untold")
                erase(there, **what)
                eventually(lambda: seen() is None)
        finally:
            d.kill()


@pytest.mark.slow
def test_a_site_that_is_down_is_asked_only_about_replicas(make_server):
    a, b = Site(make_server()), Site(make_server())
    versioned_bucket(a.server)
    a.server.boto.put_object(Bucket="sensors", Key="a", Body=b"x")
    b.join(a)
    wait_until_synced(a, b)
    b.server.stop()
    paths = []

    class Unavailable(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            paths.append(self.path)
            self.send_error(503)

    with http.server.ThreadingHTTPServer(("127.0.0.1", b.server.port), Unavailable) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        a.server.cli("erase", "s3://sensors/a", "--wait")
        receipt = json.loads(base64.urlsafe_b64decode(a.server.cli("receipt", "get", "1").stdout.split(b".")[1] + b"=="))
        proxy.shutdown()
    assert receipt["replicas"] == "pending" and "left" not in receipt
    assert paths and not any(path.startswith("/-/site/devices") for path in paths)


@pytest.mark.slow
def test_many_erasures_outlast_a_restore_a_revocation_and_a_new_enrolment(store, make_device, tmp_path):
    d = keep(make_device())
    clips = record(d, "cam/", *[10] * 600)
    d.stop()
    store.cli("catalogue", "backup", "--data", store.data, "--output", str(tmp_path / "backup"))
    for name in list(clips)[1:]:
        number = api(store, "POST", "erasures", bucket="sensors", key=d.key(name))["id"]
    store.stop()
    store.cli("catalogue", "restore", "--data", store.data, "--from", str(tmp_path / "backup"), "--force")
    store.start()
    api(store, "POST", "devices/revoke", name=d.name)
    assert gap(d, number) == "revoked"
    assert enroll(d.data, d.url, d.code()).returncode == 0
    assert gap(d, number) == "unconfirmed"
    d.start()
    await_gap(d, number)
    assert fetch_all(d) == {"cam/000"}
