"""A store whose clock was wrong: what was accepted holds by a right clock, it says
what is wrong, and an operator has a way back.

The clocks are those of the server alone (tests/rig/clock_shim.c); requests are
signed for the time that the server has."""
import datetime
import json
import os
import re
from email.utils import parsedate_to_datetime

import pytest
from rig.util import eventually
from rig.server import Server
from rig.wall_clock import WallClock
from rig.year import Year

DAY = 86400


@pytest.fixture
def store(tmp_path):
    s = Year(str(tmp_path))
    yield s
    s.server.close()


def date(days):
    when = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=days)
    return when.strftime("%Y-%m-%dT%H:%M:%SZ")


def put_locked(store, bucket, key, days):
    reply = store.request("PUT", bucket, key, body=b"kept", headers={
        "x-amz-object-lock-mode": "COMPLIANCE",
        "x-amz-object-lock-retain-until-date": date(days)})
    assert reply.status == 200, reply
    return reply.headers["x-amz-version-id"]


def remove(store, bucket, key, version):
    reply = store.request("DELETE", bucket, key, query=[("versionId", version)])
    return reply.status, reply.code


def lock_bucket(store, name):
    assert store.request("PUT", name, headers={
        "x-amz-bucket-object-lock-enabled": "true"}).status == 200


def test_a_lock_holds_after_the_clock_was_ahead(store):
    store.go_to(40)
    lock_bucket(store, "locked")
    store.go_to(0)
    version = put_locked(store, "locked", "k", 30)
    assert remove(store, "locked", "k", version) == (403, "AccessDenied")
    store.go_to(29)
    assert remove(store, "locked", "k", version) == (403, "AccessDenied")
    store.go_to(31)
    assert remove(store, "locked", "k", version)[0] == 204


def test_a_lock_holds_when_the_clock_is_set_right_while_it_runs(store):
    store.go_to(40)
    lock_bucket(store, "locked")
    store.clock.set(0)
    store.day = 0
    version = put_locked(store, "locked", "k", 30)
    assert remove(store, "locked", "k", version) == (403, "AccessDenied")


def health(store):
    """Of the clock: its state, what it says, and what is to be done."""
    reply = store.request("GET", path="/-/health", query=[("detail", "")])
    [clock] = [c for c in json.loads(reply.body)["checks"]
               if c["name"] == "clock"]
    return clock["state"], clock["says"], clock["todo"]


def days_between(says):
    """The two times that it tells."""
    one, other = (datetime.datetime.fromisoformat(t) for t in re.findall(
        r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", says))
    return round(abs((one - other).total_seconds()) / DAY, 2)


def test_a_clock_that_is_wrong_is_told(store):
    assert health(store) == ("ok", "the clocks agree", "")
    store.clock.set(3 * DAY)  # it is not believed before a restart
    store.day = 3
    state, says, todo = health(store)
    assert state == "warning" and days_between(says) == 3
    assert "restart" in todo
    store.go_to(3)
    assert health(store)[0] == "ok"
    store.go_to(0)
    state, says, todo = health(store)
    assert state == "warning" and days_between(says) == 3
    assert "godwit clock set-back" in todo
    eventually(lambda: "godwit clock set-back" in store.server.log())
    eventually(lambda: store.server.cli("diagnose", "--data", store.server.data,
                                        env=store.clock.env()).stdout.startswith(b"clock: "))


def test_the_manuals_remedy_corrects_a_date_in_a_bucket_with_versioning(store):
    def put(key, **more):
        reply = store.request("PUT", "kept", key, **more)
        assert reply.status == 200, reply
        return reply.headers["x-amz-version-id"]

    def days_ahead():
        reply = store.request("GET", "kept", "k")
        assert reply.body == b"newest"
        made = parsedate_to_datetime(reply.headers["last-modified"])
        return round((made - datetime.datetime.now(datetime.UTC)).total_seconds() / DAY)

    lock_bucket(store, "kept")  # This turns versioning on, and locks nothing.
    early = put("k", body=b"early")
    store.go_to(40)
    future = [put("k", body=b"newer")]
    store.go_to(0)
    store.server.cli("clock", "set-back", "--data", store.server.data, env=store.clock.env())
    future.append(put("k", body=b"newest"))
    assert days_ahead() == 40
    put("aside", headers={"x-amz-copy-source": "kept/k"})
    for version in future:
        assert remove(store, "kept", "k", version)[0] == 204
    put("k", headers={"x-amz-copy-source": "kept/aside"})
    assert days_ahead() == 0
    assert store.request("GET", "kept", "k", query=[("versionId", early)]).body == b"early"


def test_an_operator_sets_it_back(store):
    def godwit(*words, check=True):
        return store.server.cli(*words, "--data", store.server.data,
                                check=check, env=store.clock.env())

    def made(key):
        assert store.request("PUT", "locked", key, body=b"x").status == 200
        reply = store.request("HEAD", "locked", key)
        return parsedate_to_datetime(reply.headers["last-modified"])

    assert b"the clocks agree" in godwit("clock", "set-back").stdout
    store.go_to(40)
    lock_bucket(store, "locked")
    store.go_to(0)
    version = put_locked(store, "locked", "k", 30)
    now = datetime.datetime.now(datetime.timezone.utc)
    assert made("before") - now > datetime.timedelta(days=39)
    assert b"CLOCK  " in godwit("status", check=False).stdout
    assert b"godwit clock set-back" in godwit("clock").stdout
    assert b"the clocks agree" in godwit("clock", "set-back").stdout
    assert b"CLOCK  " not in godwit("status").stdout
    assert abs(made("after") - now) < datetime.timedelta(minutes=10)
    # Nothing ends earlier by it, and the audit log tells it.
    assert remove(store, "locked", "k", version) == (403, "AccessDenied")
    file = os.path.join(store.server.data, "audit.log")
    godwit("audit", "export", file)
    with open(file, "rb") as f:
        assert b"CLOCK_SET_BACK" in f.read()
    godwit("audit", "verify", file)


def test_https_lets_clients_in_whatever_the_clock(tmp_path):
    """The store's first start is 80 days ahead; its clients' clocks are right."""
    clock = WallClock(str(tmp_path))
    clock.set(80 * DAY)
    data = str(tmp_path / "store")
    s = Server(data=data, flags=["--tls", "auto"], env=clock.env(),
               tls_ca=os.path.join(data, "identity/ca.crt"))
    try:
        assert s.health("live") == 200
        clock.set(0)
        assert s.health("ready") == 200
    finally:
        s.close()


def test_a_machine_without_a_battery_is_put_right(store):
    """It starts in the past and hears a time server later: locks end and rules
    are gone by without a restart."""
    store.go_to(40)
    lock_bucket(store, "locked")
    version = put_locked(store, "locked", "k", 41)
    store.go_to(0)
    state, _, todo = health(store)
    assert state == "warning" and "otherwise correct the clocks" in todo
    store.clock.set(42 * DAY)
    store.day = 42
    assert remove(store, "locked", "k", version) == (403, "AccessDenied")
    store.clock.sync()
    eventually(lambda: health(store)[0] == "ok")
    assert remove(store, "locked", "k", version)[0] == 204


def test_a_start_in_the_past_ends_no_delay_for_deleted_data(tmp_path):
    """The delay of a day still holds after the clock has returned, and it still ends."""
    store = Year(str(tmp_path), "--gc-delay", "24h", "--partitions", "2")

    def delete(keys):
        for key in keys:
            assert store.request("PUT", "plain", key, body=os.urandom(1 << 20)).status == 200
            assert store.request("DELETE", "plain", key).status == 204

    def collected():
        return store.server.metrics()["godwit_garbage_runs_total"]

    try:
        assert store.request("PUT", "plain").status == 200
        delete("abcd")
        store.go_to(-3)
        store.go_to(1 / 24)
        delete("efgh")
        store.go_to(2 / 24)
        assert store.server.metrics()["godwit_catalogue_garbage"] == 8
        store.go_to(24.5 / 24)
        eventually(lambda: collected() == 4)
    finally:
        store.server.close()
