"""Goal: by no way into the agent does a redacted value reach the store, and what is refused is counted and harms nothing
else. Method: one agent with every kind of source at a real store. The cases are in tests/unit/edge-agent/test_redact*.c."""
import gzip
import json
import re
import socket
import subprocess
import zlib
from compression import zstd

from rig.edge import edge_at_store
from rig.edge.edge_mqtt import Broker
from rig.edge.edge_policy import give
from rig.util import eventually, need

store = edge_at_store.store
make_device = edge_at_store.make_device
POLICY = {"redact": {"json": ["gps"]}}
RECORD, REDACTED = b'{"gps":"52.5170","speed":3}', b'{"speed":3}'
TEXT = b"app[7]: at " + RECORD + b"\n"
PICTURE = b"\xff\xd8\xff\xe0\0" + RECORD


def delivered(device):
    device.flush()
    return {key: device.store.boto.get_object(Bucket="sensors", Key=device.key(key))["Body"].read() for key in device.versions()}


def test_objects_are_redacted_or_refused(make_device, tmp_path):
    folder = tmp_path / "drop"
    folder.mkdir()
    d = make_device(f"--watch={folder}", seal="cluster")
    give(d, {**POLICY, "keep": [{"prefix": "cam/", "size": "16MiB"}]})
    path = "/sensors/" + d.key("refused")
    for codec in gzip, zlib, zstd:
        d.give(codec.__name__, codec.compress(RECORD))
    d.give("picture", PICTURE)
    upload = re.search(rb"<UploadId>(.*)</UploadId>", d.ask("POST", path + "?uploads")[1])[1].decode()
    parts = "".join(f"<Part><PartNumber>{n}</PartNumber><ETag>{d.ask('PUT', f'{path}?uploadId={upload}&partNumber={n}', body)[2]['ETag']}</ETag></Part>"
                    for n, body in ((1, b"x" * (5 << 20) + TEXT[:14]), (2, TEXT[14:])))
    for status, said, _ in (d.ask("PUT", "/sensors/" + d.key("cam/kept"), TEXT), d.ask("PUT", path, gzip.compress(TEXT)),
                       d.ask("PUT", path, b"1", {"x-amz-meta-fix": RECORD.decode()}),
                       d.ask("POST", f"{path}?uploadId={upload}", f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>")):
        assert status == 400 and b"a member that the policy redacts" in said, said
    assert d.status()["rejected_objects"] == 4
    (tmp_path / "trip.log").write_bytes(TEXT)
    (tmp_path / "trip.log").rename(folder / "trip.log")
    eventually(lambda: d.status()["watch_refused"])
    assert (folder / "trip.log").rename(tmp_path / "trip.log").read_bytes() == TEXT
    got = delivered(d)
    assert [codec.decompress(got.pop(codec.__name__)) for codec in (gzip, zlib, zstd)] == [REDACTED] * 3
    assert got == {"picture": PICTURE}


def test_lines_are_redacted_or_refused_one_by_one(make_device, tmp_path):
    log, path = tmp_path / "app.log", str(tmp_path / "syslog")
    d = make_device("--tail", f"f={log}", "--syslog", path, seal="cluster")
    give(d, POLICY)
    docker = [{"log": text + "\n", "stream": "stdout"} for text in (RECORD.decode(), RECORD.decode()[:18], "harmless")]
    log.write_text("".join(json.dumps(line) + "\n" for line in docker))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        # The name of a host is no free text, so only the check of the whole object sees it.
        for message in b"<8>1 - 'gps':52.5170 - - - - hello", b"<8>1 - box - - - - " + RECORD:
            sender.sendto(message, path)
    lines = [json.loads(line) for body in delivered(d).values() for line in body.splitlines()]
    assert sorted(line.get("log") or line["message"] for line in lines) == ["harmless\n", '{"speed":3}', '{"speed":3}\n']
    assert "52.5170" not in str(lines) + d.text()
    assert d.status()["rejected_objects"] == d.status()["lost_messages"] == 2


def test_messages_are_redacted_or_refused_and_may_end_with_nul(make_device, tmp_path):
    broker = Broker(tmp_path)
    try:
        (tmp_path / "login").write_text("edge\nsecret\n")
        d = make_device(f"--mqtt=mqtt://127.0.0.1:{broker.port}", "--mqtt-topic=#", f"--mqtt-login-file={tmp_path}/login", seal="cluster")
        eventually(lambda: d.status()["mqtt"] == "up")
        for refused, policy in (1, POLICY), (2, {**POLICY, "gather": [{"prefix": "room/", "wait": "24h"}]}):
            give(d, policy)
            for message in RECORD + b"\0", TEXT:
                subprocess.run([need("mosquitto_pub"), "-p", str(broker.port), "-u", "edge", "-P", "secret", "-q", "1", "-t", "room/a", "-s"],
                               input=message, check=True)
            eventually(lambda refused=refused: d.status()["rejected_objects"] == refused)
        assert b"52.5170" not in b"".join(delivered(d).values())
        rows = d.store.cli("readings", f"s3://sensors/{d.key('')}", "--ca", d.store.tls_ca).stdout.splitlines()
        assert [json.loads(row).get("speed") for row in rows] == [3, 3], rows
    finally:
        broker.stop()


def test_a_wrapped_value_stays_open_across_a_restart(make_device, tmp_path):
    log, path = tmp_path / "app.log", str(tmp_path / "syslog")
    d = make_device("--tail", f"f={log}", "--syslog", path, seal="cluster")
    give(d, POLICY)
    for texts in ["before", '  "gps": [', "    52.5170,"], ["    13.4100", "  ]", "after"]:
        d.stop()
        d.start()
        lines = [json.dumps({"log": text + "\n"}) for text in texts]
        with open(log, "a") as file, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            for line in lines:
                print(line, file=file)
                sender.sendto(b"<8>1 - box - - - - " + line.encode(), path)
        d.flush()
    got = b"".join(delivered(d).values())
    assert [got.count(text) for text in (b"before", b"52.5170", b"13.4100", b"after")] == [2, 0, 0, 2]


def test_a_value_whose_name_never_came_is_refused(make_device, tmp_path):
    log, path = tmp_path / "app.log", str(tmp_path / "syslog")
    d = make_device("--tail", f"f={log}", "--syslog", path, "--lines-wait=1h", seal="cluster")
    give(d, POLICY)
    texts = ["52.5170,", "13.4100", "]", "21.5", "ready", "    47.3770", "other text", "  ]", "22.5"]
    log.write_text("".join(json.dumps({"log": text + "\n"}) + "\n" for text in texts if text != "other text"))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        for text in texts:
            sender.sendto(b"<8>1 - box - - - - " + text.encode(), path)
    got = b"".join(delivered(d).values())
    assert [got.count(text) for text in (b"52.5170", b"13.4100", b"47.3770", b'"21.5', b"ready", b'"22.5')] == [0, 0, 0, 2, 2, 2]
    assert d.status()["rejected_objects"] == 6 and "whose beginning is missing" in d.text()


def test_the_members_that_the_agent_adds_are_not_redacted(make_device, tmp_path):
    log = tmp_path / "app.log"
    d = make_device("--tail", f"f={log}", seal="cluster")
    give(d, {"redact": {"json": ["time", "line", "key", "value", "meta", "first"]}, "gather": [{"prefix": "room/", "wait": "24h"}]})
    log.write_text('plain\n{"line":7,"time":"noon","a":1}\n')
    assert d.ask("PUT", "/sensors/" + d.key("room/a"), b'{"a":2}', {"x-amz-meta-value": "3"})[0] == 200
    d.give("picture", PICTURE)
    got = delivered(d)
    assert got.pop("picture") == PICTURE and d.status()["rejected_objects"] == 0
    lines = [json.loads(line) for key in sorted(got) for line in got[key].splitlines()]
    assert all(line.pop("time") != "noon" for line in lines)
    assert lines[:2] == [{"line": "plain"}, {"a": 1}] and lines[2]["value"] == {"a": 2} and lines[2]["meta"] == {"value": "3"}
