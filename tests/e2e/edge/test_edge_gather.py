"""Goal: by policy, small objects and messages become lines of few objects, and
each arrives exactly once.

Method: an agent at a real store whose bucket keeps versions, and a broker that
the test plays byte by byte.
"""
import base64
import gzip
import json
import socket

import pytest

from rig.edge import edge_at_store
from rig.edge import edge_mqtt
from rig import util
from rig.edge.edge_at_store import offline
from rig.edge.edge_policy import edge, give, refused

store = edge_at_store.store
make_device = edge_at_store.make_device


def stored(device, below):
    """Returns the lines of each object, oldest first."""
    versions = device.versions(below)
    assert set(versions.values()) <= {1}
    return [[json.loads(line) for line in device.read(name)[0].splitlines()]
            for name in sorted(versions)]


def values(device, below):
    return [[line["value"] for line in o] for o in stored(device, below)]


def test_readings_become_one_object_by_count_size_or_time(make_device):
    d = make_device()
    give(d, {"gather": [{"prefix": "count/", "count": 5, "wait": "24h"},
                        {"prefix": "size/", "size": "1KiB", "wait": "24h"},
                        {"prefix": "time/", "wait": "1s"}]})
    for i in range(12):
        d.give(f"count/{i}", str(i))
        d.give(f"size/{i}", json.dumps("x" * 250))
    d.give("time/0", "0")
    util.eventually(lambda: d.status()["delivered_objects"] == 2 + 3 + 1)
    assert values(d, "count/") == [[0, 1, 2, 3, 4], [5, 6, 7, 8, 9]]
    assert [len(o) for o in stored(d, "size/")] == [3, 3, 3]
    assert values(d, "time/") == [[0]]
    assert d.status()["readings_waiting"] == 2 + 3
    d.flush()
    assert values(d, "count/")[2] == [10, 11]
    status = d.status()
    assert (status["objects"], status["gathered_readings"]) == (0, 25)
    assert status["accepted_objects"] == status["delivered_objects"] == 8


def test_lines_keep_any_content_and_are_indexed(make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "24h", "size": "256KiB"}]})
    binary = b"\xff" + util.blob(4095)
    for body in (b'{\n "t": 21.5\n}\n', 'a "b"\n\u00e4'.encode(), b"", *[binary] * 14):
        d.give("r/%C3%A4", body)
    d.give("r/alarm", "9", x_godwit_class="9")
    d.flush()
    alarm, name = sorted(d.versions(), key=lambda n: n.split("-")[-1])
    assert json.loads(d.read(alarm)[0])["key"] == "r/alarm"
    text, o = d.read(name)
    lines = [json.loads(line) for line in text.splitlines()]
    assert {line["key"] for line in lines} == {"r/ä"}
    assert lines[0]["value"] == {"t": 21.5}
    assert [line["text"] for line in lines[1:3]] == ['a "b"\nä', ""]
    assert base64.b64decode(lines[3]["base64"]) == binary
    meta = o["Metadata"]
    assert o["ContentType"] == "application/x-ndjson"
    assert (meta["readings"], meta["first"], meta["last"]) == (
        "17", lines[0]["time"], lines[-1]["time"])
    index = [entry.split("=") for entry in meta["index"].split(",")]
    assert len(index) == 5
    for time, offset in index:
        assert json.loads(text[int(offset):].splitlines()[0])["time"] == time


def test_what_may_be_a_file_keeps_its_key_and_gets_a_line(make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "24h", "size": "256KiB"}]})
    files = {"small": b"x" * 4097, "cached": b"1", "picture": bytes(65537),
             "table": json.dumps("x" * (256 << 10)).encode(),
             "long": json.dumps("x" * 100000).encode()}
    for name, body in files.items():
        d.give(name, body, **({"cache_control": "no-store"} if name == "cached" else {}))
    d.flush()
    assert {name: d.read(name)[0] for name in files} == files
    name, = set(d.versions()) - set(files)
    assert [list(json.loads(line).items())[2] for line in d.read(name)[0].splitlines()] == [
        ("text", "x" * 4097), ("value", 1), ("left_out_bytes", 65537),
        ("left_out_bytes", len(files["table"])), ("value", "x" * 100000)]


def test_a_rule_that_gathers_nothing_is_named(make_device, store):
    def alarm():
        return b"gather.1 gathers too little" in store.cli("status", "--ca", store.tls_ca,
                                                           check=False).stdout
    d = make_device()
    policy = {"gather": [{"prefix": "a/", "wait": "1h"}, {"wait": "1s"}]}
    said = edge(store, d.name, given=policy).stderr
    assert b"gather.1 waits" in said and b'"wait": "1h"' in said and b"gather.0" not in said
    give(d, policy)
    for i in range(10):
        d.give("r", "1", x_amz_meta_sensor=str(i))
    util.eventually(lambda: "set its wait to 1h" in d.command("status").stdout)
    d.flush()
    util.eventually(alarm)
    findings = json.loads(store.cli("status", "--ca", store.tls_ca, "--json").stdout)["findings"]
    assert [f["severity"] for f in findings if f["name"] == "device-gathers-nothing"] == ["advice"]
    give(d, {"gather": [{"wait": "1h"}]})
    assert "sparse_reason" not in d.status()


def labelled(device):
    """Returns each object's metadata that is about its readings, and its lines."""
    out = []
    for name in sorted(device.versions()):
        text, o = device.read(name)
        out.append(({k: v for k, v in o["Metadata"].items() if not k.startswith("godwit-")
                     and k not in ("readings", "first", "last", "index")},
                    [json.loads(line) for line in text.splitlines()]))
    return out


def test_readings_keep_their_metadata(make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "24h"}], "redact": {"metadata": ["serial"]}})
    for i in range(4):
        d.give("r", str(i), x_amz_meta_Unit="CF"[i % 2], x_amz_meta_serial=str(i),
               x_amz_meta_readings=f'"{i}"')
    d.give("r", "4")
    d.give("wordy", "5", x_amz_meta_note="n" * 1500)
    d.flush()
    *gathered, alone = labelled(d)
    assert alone == ({"note": "n" * 1500}, [5])
    assert sorted((label.get("unit", ""), [(r["value"], r.get("meta")) for r in lines])
                  for label, lines in gathered) == [
        ("", [(4, None), (5, None)]),
        ("C", [(i, {"unit": "C", "readings": f'"{i}"'}) for i in (0, 2)]),
        ("F", [(i, {"unit": "F", "readings": f'"{i}"'}) for i in (1, 3)])]


def test_a_subject_sorts_readings_into_objects(make_device):
    d = make_device("--reveal-subject", "personId")
    give(d, {"gather": [{"prefix": "secret/", "subject": "pin", "wait": "24h"},
                        {"subject": "personId", "wait": "24h"}]})
    for n, person in enumerate([17, "17", "Zoe M", None, [1, 2], " 17", "x" * 129]):
        d.give("r", json.dumps({"n": n, "personId": person}), x_amz_meta_seq=str(n))
    d.give("r", '{"n": 7}', x_amz_meta_personid="17")
    d.give("r", '{"n": 8}')
    d.give("r", '{"n": 9, "personId": 17}', x_amz_meta_purpose="care")
    d.give("long", json.dumps({"n": 10, "personId": 17, "pad": "x" * 5000}))
    d.give("secret/r", '{"n": 11, "pin": 1234}')
    d.flush()
    by = {"sorted-by": "personId"}
    assert d.read("long")[1]["Metadata"]["personid"] == "17"
    assert sorted(([r["value"]["n"] for r in lines], label) for label, lines in labelled(d)
                  if "pad" not in lines[0]) == [
        ([0, 1, 7, 10], {**by, "personid": "17"}), ([2], {**by, "personid": "Zoe M"}),
        ([3, 8], by), ([4, 5, 6], {}), ([9], {**by, "personid": "17", "purpose": "care"}),
        ([11], {})]
    assert "--reveal-subject does not name the member" in d.text()


def test_readings_are_redacted_and_sealed_one_by_one(make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "24h"}], "redact": {"json": ["gps", "time"]}})
    d.give("a", '{"gps": "secret", "t": "private"}')
    refused(d, "b", '{"gps": "secret', 400)
    d.give("c", '{"time": 1}\0')  # as firmware in C sends it
    assert b"private" not in d.spool()
    d.flush()
    assert values(d, "") == [[{"t": "private"}, {}]]
    assert "time" in stored(d, "")[0][0]


def test_a_kill_loses_no_reading_and_a_stop_completes_the_object(make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "24h"}]})
    for end, first in (d.kill, 0), (d.stop, 3):
        for i in range(first, first + 3):
            d.give("r", str(i))
        end()
        d.start()
    d.flush()
    assert values(d, "") == [[0], [1], [2], [3, 4, 5]]


def subscribe(device, listener):
    """Restarts it with the broker, and so that only a flush delivers."""
    offline(device, "--mqtt", f"mqtt://127.0.0.1:{listener.getsockname()[1]}",
            "--mqtt-topic", "sensors/#")
    return edge_mqtt.Wire(listener)


def test_a_message_that_is_repeated_after_a_kill_is_gathered_once(make_device):
    d = make_device()
    give(d, {"gather": [{"prefix": "sensors/", "wait": "24h", "count": 3}]})
    with edge_mqtt.listening() as listener:
        wire = subscribe(d, listener)
        for i in range(1, 5):
            wire.publish(i, b"%d" % i)
            assert wire.acknowledged() == i
        d.kill()
        d.start()
        wire = edge_mqtt.Wire(listener)
        for i in range(2, 6):
            wire.publish(i, b"%d" % i, again=True)
            assert wire.acknowledged() == i
        d.flush()
    assert values(d, "sensors/") == [[1, 2, 3], [4], [5]]
    assert stored(d, "sensors/")[0][0]["key"] == "sensors/a"


@pytest.mark.parametrize("rules", [[], [{"wait": "24h"}]])
def test_a_delivered_message_is_recognized_after_a_kill(make_device, rules):
    d = make_device()
    give(d, {"gather": rules})
    with edge_mqtt.listening() as listener:
        wire = subscribe(d, listener)
        wire.publish(1, b"1")
        assert wire.acknowledged() == 1  # and the broker does not hear it
        d.flush()
        d.kill()
        d.start()
        wire = edge_mqtt.Wire(listener)
        wire.publish(1, b"1", again=True)
        assert wire.acknowledged() == 1
        d.flush()
    assert len(d.versions()) == 1


def test_delayed_messages_share_a_write_across_connections(make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "24h", "commit_delay": "1h", "count": 3}]})
    with edge_mqtt.listening() as listener:
        wire = subscribe(d, listener)
        wire.publish(1, b"1")
        wire.publish(2, b"2")
        util.eventually(lambda: d.status()["readings_waiting"] == 2)
        wire.socket.close()
        wire = edge_mqtt.Wire(listener)
        for i in 1, 2, 3:
            wire.publish(i, b"%d" % i, again=True)
        assert [wire.acknowledged() for _ in range(3)] == [1, 2, 3]
        assert d.status()["syncs"] == 1
        d.flush()
    assert values(d, "") == [[1, 2, 3]]


def test_senders_that_do_not_wait_use_up_no_connections(make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "1h", "commit_delay": "1h"}]})
    for i in range(300):
        with socket.create_connection(("127.0.0.1", d.port)) as s:
            s.sendall(b"PUT /this-device/r HTTP/1.1\r\nHost: agent\r\nContent-Length: 3\r\n\r\n%3d" % i)
        util.eventually(lambda: d.status()["gathered_readings"] == i + 1, every=0.001)
    d.flush()
    assert values(d, "") == [list(range(300))]


def test_an_empty_header_does_not_spoil_the_subject(make_device):
    d = make_device("--reveal-subject", "person")
    give(d, {"gather": [{"subject": "person"}]})
    d.give("long", json.dumps({"person": 17, "pad": "x" * 5000}), x_amz_meta_person="", x_amz_meta_unit="C")
    d.flush()
    assert {"person": "17", "unit": "C"}.items() <= d.read("long")[1]["Metadata"].items()


def test_redaction_leaves_the_metadata_of_gathered_objects_alone(make_device):
    d = make_device("--reveal-subject", "person")
    policy = {"report": "1s", "idle_report": "1s", "gather": [{"subject": "person", "wait": "24h"}]}
    version = give(d, policy)
    for _ in range(2):
        d.give("r", '{"person": 17}')
    policy["redact"] = {"metadata": ["person", "readings"]}
    assert edge(d.store, d.name, given=policy).returncode == 0  # A flush would close the object first.
    util.eventually(lambda: d.status()["policy_version"] > version)
    d.flush()
    (name,) = d.versions()
    assert {"person": "17", "sorted-by": "person", "readings": "2"}.items() <= d.read(name)[1]["Metadata"].items()


@pytest.mark.parametrize("flags, rule", [([], {"commit_delay": "1h"}), (["--commit-delay", "30s"], {})])
def test_a_flush_delivers_readings_that_wait_for_their_write(make_device, flags, rule):
    d = make_device(*flags)
    give(d, {"gather": [{"wait": "1h", **rule}], "hours": util.distant_hours()})
    with socket.create_connection(("127.0.0.1", d.port)) as s:
        s.sendall(b"PUT /this-device/r HTTP/1.1\r\nHost: agent\r\nContent-Length: 1\r\n\r\n7")
    util.eventually(lambda: d.status()["gathered_readings"] == 1, every=0.001)
    assert d.command("flush").returncode == 0
    assert values(d, "") == [[7]]


def test_a_repeated_header_does_not_spoil_the_subject(make_device):
    d = make_device()
    give(d, {"gather": [{"subject": "person"}]})
    for name, first, second in ("same", "5", "5"), ("empty", "", "5"), ("other", "5", "6"):
        d.give(name, "1", x_amz_meta_person=first, X_Amz_Meta_Person=second)
    d.flush()
    assert [d.read(name)[1]["Metadata"]["person"] for name in ("same", "empty")] == ["5", "5"]
    assert d.read("other")[1]["Metadata"]["unsorted-by"] == "person"


def test_a_compressed_or_wide_reading_is_not_taken_for_nobodys(make_device):
    d = make_device("--reveal-subject", "person")
    give(d, {"gather": [{"subject": "person"}]})
    text = '{"person": 17}'
    for name, body in {"gzip": gzip.compress(text.encode() * 9), "zstd": b"\x28\xb5\x2f\xfd\0",
                       "wide": text.encode("utf-16"), "nobody": b"\x1f\0p\0e\0"}.items():
        d.give(name, body)
    d.flush()
    assert sorted(([r["key"] for r in lines], label) for label, lines in labelled(d)) == [
        (["gzip", "zstd", "wide"], {}), (["nobody"], {"sorted-by": "person"})]


def test_a_label_of_too_many_fields_is_refused(make_device):
    d = make_device()
    give(d, {"gather": [{"subject": "person"}]})
    head = b"PUT /this-device/r HTTP/1.1\r\nHost: agent\r\nConnection: close\r\nContent-Length: 0\r\n"
    assert d.raw(head + b"x-amz-meta-purpose: a\r\n" * 32 + b"\r\n").startswith(b"HTTP/1.1 400")
    d.give("r", "1")
