"""Goal: a follower prints each reading once, before its object exists, and only with the rights to read it.

Method: real agents that gather for a day, so that only a flush or a kill makes an object. A reading that is
sent after the others shows that the follower has had its chance to repeat them.
"""
import json
import os
import re
import subprocess

import pytest

from rig.edge.following import POLICY, await_followed, fleet_of, send
from rig.server import GODWIT
from rig.util import distant_hours, eventually


@pytest.fixture
def fleet(tmp_path):
    with fleet_of(tmp_path) as made:
        yield made


def objects(fleet):
    return fleet.store.client().list_objects_v2(Bucket="sensors")["KeyCount"]


def held_bytes(fleet):
    return fleet.store.metrics()["godwit_live_bytes"]


def await_listing(fleet, follower, device, n):
    """Only the listing finds an object that no device's batch has brought."""
    line = json.dumps({"n": n}).encode()
    sealed = subprocess.run(["age", "-r", fleet.recipient], input=line, capture_output=True, check=True).stdout
    fleet.store.client().put_object(Bucket="sensors", Key=f"{device.name}/z/20200101T000000Z-{n:010}.jsonl", Body=sealed)
    follower.await_values(n)


def test_readings_come_before_their_object_and_only_once(fleet):
    d = fleet.device()
    send(d, 0)
    d.flush()
    send(d, 1)
    assert d.status()["followed"] is False
    follower = fleet.follow()
    await_followed(d)
    send(d, 2, 2, reading_id="own")
    send(d, 3)
    follower.await_values(3)
    assert objects(fleet) == 1
    d.flush()
    await_listing(fleet, follower, d, 4)
    assert follower.values() == [1, 2, 2, 3, 4]
    rows = follower.rows()
    assert len({row["reading_id"] for row in rows}) == 5
    assert (rows[1]["device"], rows[1]["key"], rows[1]["rest"]) == (d.name, "t/now", {"reading_id": "own"})


def test_the_pieces_of_a_killed_agent_are_joined_too(fleet):
    d = fleet.device()
    follower = fleet.follow()
    await_followed(d)
    send(d, 1, 2)
    follower.await_values(2)
    follower.stop()
    fleet.store.stop()
    send(d, 3)
    d.kill()
    fleet.store.start()
    d.start()
    d.flush()
    assert objects(fleet) == 3
    follower.start()
    await_listing(fleet, follower, d, 4)
    assert sorted(follower.values()) == [1, 2, 3, 4]


def test_a_follower_outlasts_the_store_and_repeats_only_after_its_own_crash(fleet):
    d = fleet.device()
    follower = fleet.follow()
    await_followed(d)
    fleet.store.kill9()
    eventually(lambda: "waiting for the store" in follower.said(), 60)
    send(d, 1)
    fleet.store.start()
    follower.await_values(1)
    assert objects(fleet) == 0
    send(d, 2)
    follower.await_values(2)
    follower.kill()
    send(d, 3)
    d.flush()
    follower.start()
    await_listing(fleet, follower, d, 4)
    pairs = {(row["n"], row["reading_id"]) for row in follower.rows()}
    assert sorted(n for n, _ in pairs) == [1, 2, 3, 4]


def test_since_filters_and_the_line_protocol(fleet):
    d = fleet.device()
    send(d, 1, room="hall")
    send(d, 2, room="lab")
    d.flush()
    chosen = fleet.follow("--since", "1h", "--where", "room=hall")
    influx = fleet.follow("--since", "1h", "--format", "influx", "--flatten", name="influx")
    send(d, 3, key="t/a%20b,c", room="hall", deep={"on": True}, a_text=4, a='say "x"\n', none=None)
    chosen.await_values(1, 3)
    assert sorted(chosen.values()) == [1, 3]
    eventually(lambda: len(influx.lines()) == 3, 60)
    line, = (line for line in influx.lines() if "n=3" in line)
    assert re.fullmatch(re.escape(rf'readings,device={d.name},key=t/a\ b\,c n=3,room_text="hall",deep_on=1,'
                                  r'a_text_=4,a_text="say \"x\"\\n" ') + r"\d{19}\n", line)


def test_a_place_serves_one_follower_of_one_prefix(fleet):
    place = os.path.join(fleet.folder, "place")
    first = fleet.follow("--place", place)
    eventually(lambda: os.path.exists(place), 60)
    assert "another follower keeps its place" in fleet.run("--follow", "--place", place).stderr
    first.stop()
    other = subprocess.run([GODWIT, "readings", "s3://sensors/x/", "--follow", "--place", place],
                           capture_output=True, text=True, env=fleet.env())
    assert "it is the place of a follower of s3://sensors/" in other.stderr
    with open(place, "r+b") as f:
        f.write(b"GWFP\1\xff")
    assert "it is damaged" in fleet.run("--follow", "--place", place).stderr


@pytest.mark.parametrize("flags, words", [
    (["--follow", "--latest"], "exclude each other"), (["--follow", "--until", "1h"], "--until"),
    (["--latest", "--format", "csv"], "--format csv"), (["--format", "influx"], "needs --follow"),
    (["--place", "x"], "--place needs --follow")])
def test_options_that_cannot_work_are_refused(flags, words):
    done = subprocess.run([GODWIT, "readings", "s3://sensors/", *flags], capture_output=True, text=True)
    assert done.returncode != 0 and words in done.stderr


def test_the_latest_readings_include_those_that_wait_on_a_device(fleet):
    away, d = fleet.device(), fleet.device()
    for n in range(3):
        send(away, n)
        away.flush()
    away.stop()
    send(d, 10, key="t/rare")
    send(d, 11)
    d.flush()
    send(d, 12, 13)
    assert fleet.latest().keys() == {(away.name, "t/now"), (d.name, "t/rare"), (d.name, "t/now")}
    eventually(lambda: fleet.latest() == {(away.name, "t/now"): 2, (d.name, "t/rare"): 10, (d.name, "t/now"): 13}, 60)


def test_what_is_sealed_to_the_cluster_needs_no_key(tmp_path):
    with fleet_of(tmp_path, seal="cluster") as fleet:
        d = fleet.device()
        follower = fleet.follow()
        await_followed(d)
        send(d, 1)
        follower.await_values(1)
        assert objects(fleet) == 0


def test_sealed_names_need_their_key(fleet):
    d = fleet.device(rights=["--names", fleet.key])
    blind = fleet.follow("--place", os.path.join(fleet.folder, "blind"), name="blind")
    follower = fleet.follow("--names", fleet.key)
    await_followed(d)
    send(d, 1)
    follower.await_values(1)
    assert "give its key with --names" in blind.await_end()
    follower.stop()
    send(d, 2)
    d.flush()
    fleet.store.restart()
    follower.start()
    follower.await_values(2)
    assert follower.values() == [1, 2]
    assert json.loads(fleet.run("--latest", "--names", fleet.key).stdout)["n"] == 2


def test_redaction_and_keep_rules_hold_and_no_server_has_the_plaintext(fleet):
    d = fleet.device(policy={"gather": [{"prefix": "t/", "wait": "24h"}], "redact": {"json": ["secret"]},
                             "keep": [{"prefix": "t/kept/", "size": "8MiB"}]})
    follower = fleet.follow()
    await_followed(d)
    send(d, 1, key="t/kept/x")
    send(d, 2, secret="hidden", word="zebra-crossing-4711")
    follower.await_values(2)
    assert [(row["n"], "secret" in row) for row in follower.rows()] == [(2, False)]
    assert d.name.encode() + b"/t/" in (memory := memory_of(fleet.store.pid))
    assert b"zebra-crossing" not in memory
    assert subprocess.run(["grep", "-rqaF", "zebra-crossing", fleet.store.data]).returncode == 1


def memory_of(pid):
    """Returns the writable pages that the process has in use."""
    page, used = os.sysconf("SC_PAGESIZE"), []
    with open(f"/proc/{pid}/maps", encoding="utf-8") as f:
        areas = [(int(start, 16), int(end, 16)) for start, end in re.findall(r"^(\w+)-(\w+) rw.p", f.read(), re.M)]
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory, open(f"/proc/{pid}/pagemap", "rb", buffering=0) as table:
        for start, end in areas:
            if end - start > 8 << 30:
                continue  # This is a sanitizer's shadow, which has none of the program's bytes.
            flags = os.pread(table.fileno(), (end - start) // page * 8, start // page * 8)[7::8]
            for run in re.finditer(rb"[\x40-\xff]+", flags):  # They are present or swapped.
                used.append(os.pread(memory.fileno(), len(run[0]) * page, start + run.start() * page))
    return b"".join(used)


def test_a_device_outside_its_hours_sends_nothing(fleet):
    resting, awake = fleet.device(policy={**POLICY, "hours": distant_hours()}), fleet.device()
    follower = fleet.follow()
    await_followed(awake)
    send(resting, 1)
    send(awake, 2)
    follower.await_values(2)
    assert "followed" not in resting.status() and follower.values() == [2]


def test_an_erasure_and_a_revocation_clear_the_memory(fleet):
    d = fleet.device()
    follower = fleet.follow()
    await_followed(d)
    for n, words in enumerate([["erase", f"s3://sensors/{d.name}/", "--recursive"], ["edge", "revoke", d.name]]):
        send(d, n)
        follower.await_values(n)
        eventually(lambda: held_bytes(fleet) > 0, 60)
        fleet.store.cli(*words, "--ca", fleet.store.tls_ca)
        eventually(lambda: held_bytes(fleet) == 0, 60)


def test_a_follower_loses_its_stream_with_its_rights(fleet):
    def deny(*actions):
        fleet.store.client().put_bucket_policy(Bucket="sensors", Policy=json.dumps({
            "Version": "2012-10-17", "Statement": [{
                "Effect": "Deny", "Principal": "*", "Action": list(actions),
                "Resource": ["arn:aws:s3:::sensors", "arn:aws:s3:::sensors/*"]}]}))

    made = json.loads(fleet.store.cli("user", "add", "ann", "--policy", "readonly", "--json", "--ca", fleet.store.tls_ca).stdout)
    keys = made["access_key"], made["secret_key"]
    d = fleet.device()
    follower = fleet.follow(keys=keys)
    await_followed(d)
    send(d, 1)
    follower.await_values(1)
    deny("s3:GetObject")
    send(d, 2)
    assert "you may not read" in follower.await_end()
    deny("s3:ListBucket")
    follower.start()
    assert "s3:ListBucket" in follower.await_end()
    assert follower.values() == [1]
