"""Goal: an agent delivers to any store that speaks S3, with nothing of ours on
the other side: one PUT each, tars, uploads in parts; what fails is sent again.

Method: our own store as one that knows S3 alone (signatures are judged by it,
and by no code of the agent), and a fake one that misbehaves.
"""
import hashlib
import http.server
import json
import os
import re
import subprocess
import threading
import time

import pytest

from rig.edge import edge_agent, edge_device
from rig.edge import odd_server
from rig import util
from rig.edge.edge_agent import EDGE, GODWIT, Agent, S3Agent, enroll
from rig.edge.odd_server import Odd
from rig.releases.release import LAST

odd = odd_server.odd  # a fixture
KIB = 1024
MIB = 1 << 20


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as s:
        s.boto = s.client()
        yield s


@pytest.fixture
def make(tmp_path, store, request):
    agents = []

    def start(*flags, keys=None, versions=True):
        bucket = "s3-" + hashlib.md5(
            request.node.name.encode()).hexdigest()[:12]
        store.boto.create_bucket(Bucket=bucket)
        if versions:
            store.boto.put_bucket_versioning(
                Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        agents.append(S3Agent(tmp_path, f"https://127.0.0.1:{store.port}", bucket,
                            keys or store.credentials, "--s3-ca", store.tls_ca,
                            *flags))
        return agents[-1]

    yield start
    for a in agents:
        a.process.kill()
        a.process.wait()


def versions(store, bucket):
    out = {}
    for page in store.boto.get_paginator("list_object_versions").paginate(
            Bucket=bucket):
        for v in page.get("Versions", []) + page.get("DeleteMarkers", []):
            out[v["Key"]] = out.get(v["Key"], 0) + 1
    return out


def read(store, agent, key):
    o = store.boto.get_object(Bucket=agent.bucket, Key=key)
    return agent.opened(o["Body"].read()), o


@pytest.mark.parametrize("budget, size, flags", [("1MiB", 210 * KIB, ()), ("1MiB", 210 * KIB, ("--snowball",)),
                                                 ("9MiB", 12 * MIB, ())])
def test_an_ordinary_object_leaves_the_reserve_alone(make, store, budget, size, flags):
    agent = make("--data-day", budget, *flags)
    for i in range(6 if size < MIB else 1):
        agent.give(f"picture{i}", os.urandom(size))
    assert util.eventually(lambda: agent.status().get("data_budget"), timeout=120) == "reserve"
    agent.give("alarm", b"!", x_godwit_class="9")
    util.eventually(lambda: "alarm" in versions(store, agent.bucket), timeout=120)


@pytest.mark.parametrize("flags", [(), ("--snowball",)])
def test_all_arrives_as_it_was(make, store, flags):
    agent = make(*flags)
    sent = {f"a/{size}": os.urandom(size) for size in
            (0, 1, 4096, 65536, 65537, 300 * KIB, 3 * MIB, 6 * MIB,
             12 * MIB + 5)}
    sent["odd key/ü?&=+ %/x"] = b"odd"
    sent.update({f"many/{i}": b"%d" % i for i in range(300)})
    for key, body in sent.items():
        agent.give(re.sub("[^A-Za-z0-9/]",
                          lambda m: "".join(f"%{c:02X}" for c in
                                            m.group().encode()), key), body)
    agent.give("meta", b"m", Content_Type="text/plain",
               x_amz_meta_site="north  west", x_amz_meta_a="grün".encode())
    sent["meta"] = b"m"
    agent.flush()
    assert agent.status()["objects"] == 0
    assert versions(store, agent.bucket) == dict.fromkeys(sent, 1)
    for key, body in sent.items():
        assert read(store, agent, key)[0] == body, key
    o = read(store, agent, "meta")[1]
    assert o["ContentType"] == "text/plain"
    assert o["Metadata"]["site"] == "north  west"


def test_metadata_cannot_make_the_store_unpack_an_object(make, store):
    agent = make()
    agent.give("k", b"1", x_amz_meta_snowball_auto_extract="true")
    agent.flush()
    body, answer = read(store, agent, "k")
    assert body == b"1" and answer["Metadata"]["godwit-snowball-auto-extract"] == "true"


def test_many_small_ones_go_in_few_tars(make, store):
    agent = make("--snowball", "--hours", util.distant_hours())
    for i in range(500):
        agent.give(f"k/{i}", b"%d" % i)
    agent.flush()
    assert agent.status()["batches"] <= 5
    assert versions(store, agent.bucket) == {f"k/{i}": 1 for i in range(500)}


@pytest.mark.parametrize("flags", [(), ("--snowball",)])
def test_the_order_of_a_key_is_kept_and_deletes_are_told(make, store, flags):
    agent = make(*flags)
    for i in range(20):
        agent.give("k", b"%d" % i)
        agent.give(f"gone{i}", b"x")
    for i in range(20):
        status, _, _ = agent.ask("DELETE", f"/{agent.bucket}/gone{i}")
        assert status == 204
    agent.flush()
    assert read(store, agent, "k")[0] == b"19"
    listed = store.boto.list_objects_v2(Bucket=agent.bucket)["Contents"]
    assert [o["Key"] for o in listed] == ["k"]


def parts(store, bucket):
    """How many the uploads under way have."""
    try:
        return sum(
            len(store.boto.list_parts(Bucket=bucket, Key=u["Key"],
                                      UploadId=u["UploadId"]).get("Parts", []))
            for u in store.boto.list_multipart_uploads(Bucket=bucket).get(
                "Uploads", []))
    except store.boto.exceptions.NoSuchUpload:  # completed between the requests
        return 0


def test_kills_lose_nothing_and_a_large_one_goes_on(make, store):
    agent = make("--rate", "8M")
    unheard = 0
    sent = {"large": os.urandom(24 * MIB)}
    agent.give("large", sent["large"])
    for i in range(60):
        sent[f"k{i}"] = os.urandom(2000)
        agent.give(f"k{i}", sent[f"k{i}"])
        if i % 20 == 19:
            # On a busy machine it may be there before the small ones are given.
            util.eventually(lambda: parts(store, agent.bucket) >= i // 20
                            or "large" in versions(store, agent.bucket))
            agent.kill()
            agent.start()
            # Who was killed before the answer came puts it again.
            unheard += "large" in versions(store, agent.bucket)
    agent.flush()
    for key, body in sent.items():
        assert read(store, agent, key)[0] == body
    assert 1 <= versions(store, agent.bucket)["large"] <= 1 + unheard
    # An upload whose beginning a kill cut off may stay, but no part of one.
    assert parts(store, agent.bucket) == 0


def test_wrong_keys_keep_all_and_say_so(make, store):
    agent = make(keys=(store.credentials[0], "wrong"))
    agent.give("k", b"1")
    out = agent.command("flush")
    assert out.returncode == 1
    assert "403 SignatureDoesNotMatch" in out.stderr
    assert agent.status()["objects"] == 1
    agent.stop()
    with open(agent.keys_file, "w", encoding="ascii") as f:
        f.write("\n".join(store.credentials))
    agent.start()
    agent.flush()
    assert read(store, agent, "k")[0] == b"1"


def test_only_its_bucket_is_taken(make):
    agent = make("--prefix", "in/")
    status, body, _ = agent.ask("PUT", "/other/k", b"1")
    assert status == 403, body
    assert agent.ask("PUT", f"/{agent.bucket}/out/k", b"1")[0] == 403
    assert agent.ask("PUT", f"/{agent.bucket}/in/k", b"1")[0] == 200


def test_another_ca_is_refused(make, store, tmp_path):
    other = tmp_path / "other.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-keyout",
                    str(tmp_path / "k.pem"), "-out", str(other), "-subj",
                    "/CN=x"], check=True, capture_output=True)
    agent = make("--s3-ca", str(other))
    agent.give("k", b"1")
    out = agent.command("flush")
    assert out.returncode == 1 and "impostor" in out.stderr
    assert agent.status()["objects"] == 1


def test_what_fails_or_is_refused_is_kept(tmp_path, odd):
    agent = S3Agent(tmp_path, odd, "box", ("A", "S"))
    Odd.script = [500, 503, 403, 404, 413, 413]
    agent.give("bad", b"1")
    end = time.monotonic() + 60
    while agent.status()["objects"] and time.monotonic() < end:
        agent.command("flush")
    assert [s for _, _, _, s in Odd.seen] == [500, 503, 403, 404, 413, 413, 200]
    assert agent.status()["refused_objects"] == 0
    agent.give("good", b"2")
    agent.flush()
    assert Odd.seen[-1][0] == "/box/good" and Odd.seen[-1][3] == 200
    assert "Signature=" in Odd.seen[-1][2]["Authorization"]
    agent.stop()


@pytest.mark.parametrize("goes_back", [False, True])  # as after a failed update
def test_a_restart_brings_no_older_version_back(tmp_path, odd, monkeypatch, goes_back):
    if goes_back and LAST.why_not():
        pytest.skip(LAST.why_not())
    agent = S3Agent(tmp_path, odd, "box", ("A", "S"), "--hours", util.distant_hours())
    try:
        assert len(agent.spool()) == 76 << 10  # The lists and the witness have their room before the disk can be full.
        agent.give("waits", b"")
        agent.give("state", b"old")
        agent.give("state", b"urgent", x_godwit_class="9")
        util.eventually(lambda: agent.status()["delivered_objects"] == 2)
        agent.stop()
        if goes_back:
            monkeypatch.setattr(edge_agent, "EDGE", LAST.program("godwit-edge"))
        agent.start()
        agent.flush()
        assert [path for path, *_ in Odd.seen] == ["/box/state", "/box/state", "/box/waits"]
    finally:
        agent.kill()


def test_what_is_not_there_is_deleted(tmp_path, odd):
    """Some stores say so by an error, and a delete goes before all else."""
    agent = S3Agent(tmp_path, odd, "box", ("A", "S"))
    Odd.script = [(404, "NoSuchBucket"), (404, "NoSuchKey"), (404, "NoSuchKey")]
    assert agent.ask("DELETE", "/box/gone")[0] == 204
    util.eventually(lambda: "404 NoSuchBucket" in agent.text())
    assert agent.status()["objects"] == 1
    agent.flush()
    agent.give("put", b"1")
    util.eventually(lambda: "404 NoSuchKey" in agent.text())  # of a PUT
    agent.flush()
    assert [(p, s) for p, _, _, s in Odd.seen] == [
        ("/box/gone", 404), ("/box/gone", 404), ("/box/put", 404),
        ("/box/put", 200)]
    agent.stop()


def test_a_store_that_takes_no_tars_gets_one_put_each(tmp_path, odd):
    agent = S3Agent(tmp_path, odd, "box", ("A", "S"), "--snowball")
    agent.stop()
    agent.flags += ["--hours", util.distant_hours()]
    agent.start()
    for i in range(10):
        agent.give(f"k{i}", b"1")
    end = time.monotonic() + 60
    while agent.status()["objects"] and time.monotonic() < end:
        agent.command("flush")
    assert Odd.seen[0][0].startswith("/box/godwit-edge-")
    stored = [p for p, _, _, s in Odd.seen if s == 200]
    assert sorted(stored) == [f"/box/k{i}" for i in range(10)]
    assert "refuses tar archives" in agent.text()
    agent.stop()


@pytest.mark.parametrize("flags,word", [
    (("--access-key-file", "/nowhere"), "/nowhere"),
    ((), "--access-key-file"),
])
def test_what_is_missing_is_told(tmp_path, flags, word):
    out = subprocess.run(
        [GODWIT, "identity", "create", "--output", str(tmp_path / "id")],
        check=True, capture_output=True, text=True).stdout
    recipient = re.search("age1[a-z0-9]+", out).group()
    out = subprocess.run(
        [EDGE, "run", "--data", str(tmp_path / "d"), "--recipient", recipient,
         "--s3-endpoint", "https://127.0.0.1:1", "--bucket", "box", *flags],
        capture_output=True, text=True, timeout=20)
    assert out.returncode != 0 and word in out.stderr


@pytest.mark.parametrize("flags", [(), ("--snowball",)])
def test_the_backlog_moves_to_a_corrected_bucket(make, store, flags):
    agent = make("--bucket", "mistyped", *flags)
    sent = {"a/1": b"1", "a/2": b"2", "large": util.blob(300 * KIB)}
    for key, body in sent.items():
        agent.put("mistyped/" + key, body)
    agent.stop()
    agent.flags += ["--bucket", agent.bucket, "--backlog", "move"]
    agent.start()
    agent.flush()
    assert {key: read(store, agent, key)[0] for key in sent} == sent


@pytest.mark.parametrize("fields", [{"x-amz-meta-note": '{"a": 1}'},
                                    {"x-amz-meta-note": "2", "x-amz-meta-other": "", "X-Amz-Meta-Note": "1"}])
def test_any_metadata_is_signed_as_the_store_expects(make, store, fields):
    agent = make()
    assert agent.ask("PUT", f"/{agent.bucket}/k", b"1", fields)[0] == 200
    agent.flush()
    assert read(store, agent, "k")[0] == b"1"


def test_a_name_that_minio_refuses_holds_up_no_other(tmp_path, odd):
    Odd.script = [(400, "XMinioInvalidResourceName")]
    agent = S3Agent(tmp_path, odd, "inbox", ("a", "b"), "--hours", util.distant_hours())
    try:
        agent.give("./k", b"1")
        assert "the refused objects stay on the device" in agent.command("flush").stderr
    finally:
        agent.kill()


def test_tars_need_no_right_outside_the_prefix(make, store):
    agent = make("--snowball", "--prefix", "cam 1/", "--hours", util.distant_hours())
    store.boto.put_bucket_policy(Bucket=agent.bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject",
        "NotResource": f"arn:aws:s3:::{agent.bucket}/cam 1/*"}]}))
    agent.give("cam%201/k", b"1")
    agent.flush()
    assert versions(store, agent.bucket) == {"cam 1/k": 1}


def test_a_tar_that_stays_packed_replaces_no_other(tmp_path, odd):
    for name in "ab":
        (tmp_path / name).mkdir()
        agent = S3Agent(tmp_path / name, odd, "inbox", ("a", "b"), "--snowball", "--hours", util.distant_hours())
        try:
            agent.give(name, b"1")
            agent.command("flush")
        finally:
            agent.kill()
    assert len({seen[0] for seen in Odd.seen if re.fullmatch(r"/inbox/godwit-edge-\d+\.tar", seen[0])}) == 2


@pytest.mark.parametrize("host, requests", [("localhost:80", 2), ("localhost", 3)])
def test_a_proxy_may_drop_the_default_port_from_the_host(tmp_path, host, requests):
    """nginx does so with `proxy_set_header Host $host`. The mock is also the agent's --proxy, so it needs no port 80."""
    class Behind(Odd):
        def do_CONNECT(self):
            self.send_response(200)
            self.end_headers()

        def do_PUT(self):
            Odd.script = [200 if self.headers["Host"] == host else (403, "SignatureDoesNotMatch")]
            super().do_PUT()

    Odd.seen = []
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Behind) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        agent = S3Agent(tmp_path, "http://localhost", "inbox", ("a", "b"), "--hours", util.distant_hours(),
                        "--proxy", f"http://127.0.0.1:{server.server_address[1]}")
        try:
            for key in "ab":
                agent.give(key, b"1")
                agent.flush()
            assert len(Odd.seen) == requests
        finally:
            agent.kill()
            server.shutdown()


@pytest.mark.parametrize("enrols", [False, True])
@pytest.mark.parametrize("second, expected", [("rear/1", {"front/1", "rear/1"}), ("rear/2", {"1", "2"})])
def test_a_moved_object_replaces_none_of_another_bucket(tmp_path, store, enrols, second, expected):
    bucket, url = f"moved-{enrols:d}-{second[-1]}", f"https://127.0.0.1:{store.port}"
    store.boto.create_bucket(Bucket=bucket)
    agent = Agent(tmp_path)
    try:
        agent.put("front/1", b"front")
        agent.put(second, b"rear")
        agent.stop()
        if enrols:
            code = edge_device.enrolment_code(store, bucket, bucket, "--recipient", agent.recipient)
            assert enroll(agent.data, url, code, "--backlog", "move").returncode == 0
        else:
            (tmp_path / "keys").write_text("\n".join(store.credentials))
            agent.flags = ["--s3-endpoint", url, "--s3-ca", store.tls_ca, "--bucket", bucket,
                           "--access-key-file", str(tmp_path / "keys"), "--backlog", "move"]
        agent.start()
        assert agent.command("flush").returncode == 0
        assert {key.removeprefix(bucket + "/") for key in versions(store, bucket)} == expected
    finally:
        agent.kill()
