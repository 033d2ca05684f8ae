"""Goal: usage is exact, and limits hold, on one server. Method: a store of three
partitions is asked as an operator, a client and a device would ask it."""
import contextlib
import json
import time
import urllib.request

import pytest

from rig.edge import edge_device
from rig.s3 import s3http
from rig import util
from rig.s3.recount import counts, recount
from rig.server import Server
from rig.edge.edge_agent import Device, versioned_bucket
from rig.util import eventually, refused

KIB = 1024
MIB = 1 << 20


@pytest.fixture(scope="module")
def store():
    with contextlib.closing(Server(flags=("--partitions", "3",
                                          "--bucket-metrics", "1"))) as s:
        s.boto = s.client()
        eventually(lambda: s.cli("limit", "set", "account/root", "--bytes",
                                 "none").stdout == b"")
        yield s


@pytest.fixture
def name(store, request):
    """Of a new bucket."""
    made = request.node.name.replace("_", "-")[5:50].strip("-")
    assert store.raw().request("PUT", made).status == 200
    return made


def usage(store, bucket=None, account=None):
    said = json.loads(store.raw().request("GET", path="/-/usage").body)
    return next(line for line in said["buckets" if bucket else "accounts"]
                if line.get("bucket", line["account"]) == (bucket or account))


def limit(store, subject, *flags):
    store.cli("limit", "set", subject, *flags)


def test_usage_includes_the_last_write(store, name):
    s3, raw = store.boto, store.raw()
    s3.put_bucket_versioning(Bucket=name,
                             VersioningConfiguration={"Status": "Enabled"})
    for i, size in enumerate((0, 100, 70 * KIB, 9 * MIB)):
        s3.put_object(Bucket=name, Key=f"k{i % 3}", Body=bytes(size),
                      ServerSideEncryption="AES256")
        assert counts(usage(store, name)) == recount(raw, name)
    s3.delete_object(Bucket=name, Key="k1")
    upload = s3.create_multipart_upload(Bucket=name, Key="big")["UploadId"]
    s3.upload_part(Bucket=name, Key="big", UploadId=upload, PartNumber=1,
                   Body=bytes(2 * KIB))
    total = 100 + 72 * KIB + 9 * MIB
    assert counts(usage(store, name)) == recount(raw, name) == {
        "bytes": total, "objects": 3, "versions": 4, "delete_markers": 1,
        "uploads": 1, "upload_bytes": 2 * KIB}
    rows = [" ".join(row.split()) for row in
            store.cli("usage").stdout.decode().splitlines()]
    assert f"{name} root 9.1 MiB 3 4 2 KiB -" in rows

    raw.request("PUT", "smaller")
    raw.put("smaller", "k", b"12345")
    page = raw.request("GET", path="/-/metrics", sign=False).body.decode()
    assert f'godwit_bucket_bytes{{bucket="{name}"}} {total}\n' in page
    assert "smaller" not in page
    others = usage(store, account="root")["bytes"] - total
    assert f'godwit_bucket_bytes{{bucket="(others)"}} {others}\n' in page


def test_usage_and_limits_outlive_a_crash_and_a_restore(make_server, tmp_path):
    s, backup = make_server("--partitions", "3"), str(tmp_path / "backup")
    raw = s.raw()

    def holds(size):
        assert counts(usage(s, "kept")) == recount(raw, "kept")
        assert usage(s, "kept")["bytes"] == size
        assert raw.put("kept", "over", bytes(1001 - size)).code == "QuotaExceeded"
    raw.request("PUT", "kept")
    eventually(lambda: usage(s, "kept")["counted"], 120)
    limit(s, "s3://kept", "--bytes", "1000")
    for i in range(9):
        if i == 6:
            s.cli("catalogue", "backup", "--output", backup)
        assert raw.put("kept", f"k{i}", bytes(100)).status == 200
    s.restart(kill=True)
    holds(900)
    s.stop()
    s.cli("catalogue", "restore", "--data", s.data, "--from", backup, "--force")
    s.start()
    holds(600)
    assert raw.put("kept", "rest", bytes(400)).status == 200


def test_a_full_bucket_refuses_every_way_in(store, name):
    s3 = store.boto
    limit(store, f"s3://{name}", "--bytes", "100KiB", "--objects", "3")
    upload = dict(Bucket=name, Key="big", UploadId=s3.create_multipart_upload(
        Bucket=name, Key="big")["UploadId"])
    etag = s3.upload_part(**upload, PartNumber=1, Body=bytes(10 * KIB))["ETag"]
    s3.put_object(Bucket=name, Key="a", Body=bytes(90 * KIB))
    before = usage(store, name)
    assert before["percent"] == 100 and before["warning"]
    reply = store.raw().put(name, "b", b"x")
    assert (reply.status, reply.code) == (403, "QuotaExceeded")
    assert b"the bucket above its limit of 100 KiB" in reply.body
    for call, more in (
            (s3.put_object, dict(Bucket=name, Key="b", Body=bytes(64 * KIB))),
            (s3.upload_part, dict(upload, PartNumber=2, Body=b"x")),
            (s3.upload_part_copy, dict(upload, PartNumber=2,
                                       CopySource=f"{name}/a")),
            *((s3.copy_object, dict(Bucket=name, Key=f"copy{i}",
                                    CopySource=f"{name}/a")) for i in range(4))):
        with refused(403, "QuotaExceeded"):
            call(**more)
    assert usage(store, name) == before
    s3.put_object(Bucket=name, Key="empty", Body=b"")
    with refused(403, "QuotaExceeded"):
        s3.create_multipart_upload(Bucket=name, Key="fourth")
    s3.complete_multipart_upload(**upload, MultipartUpload={
        "Parts": [{"PartNumber": 1, "ETag": etag}]})
    s3.delete_object(Bucket=name, Key="a")
    s3.put_object(Bucket=name, Key="b", Body=bytes(90 * KIB))
    store.cli("limit", "rm", f"s3://{name}")
    s3.put_object(Bucket=name, Key="c", Body=bytes(90 * KIB))


def test_too_much_is_refused_before_it_is_sent(store, name):
    raw = store.raw()
    limit(store, f"s3://{name}", "--bytes", "1MiB")
    assert raw.put(name, "k", bytes(MIB)).status == 200
    head = raw.signed_head("PUT", f"/{name}/other")
    with raw.socket() as sock:
        sock.sendall(s3http.head_bytes("PUT", f"/{name}/other", [
            *head, ("Content-Length", str(MIB)), ("Expect", "100-continue")]))
        assert sock.recv(4096).startswith(b"HTTP/1.1 403")
    assert raw.put(name, "k", bytes(MIB)).status == 200  # it replaces as much


def test_an_account_has_one_limit_for_its_buckets(store):
    store.cli("user", "add", "science", "--access-key", "SCIENCE",
              "--secret-key", "science-secret")
    limit(store, "account/science", "--bytes", "1000", "--warn-at", "80%")
    own = s3http.S3("127.0.0.1", store.port, "SCIENCE", "science-secret")

    def warned():
        status = json.loads(store.cli("status", "--json").stdout)
        return [line["percent"] for line in status["limit_warnings"]
                if line["account"] == "science"]
    for bucket in "physics", "biology":
        own.request("PUT", bucket)
        assert not warned()
        assert own.put(bucket, "k", bytes(400)).status == 200
    assert warned() == [80]
    assert store.metrics()["godwit_limit_warnings"] >= 1
    assert b"account/science is at 80% of its limit" in store.cli("status").stdout
    assert b"the bucket's account" in own.put("physics", "l", bytes(201)).body
    assert own.put("physics", "l", bytes(200)).status == 200
    assert (b"account/science: bytes 1000 B, warn-at 80% (100% used) WARNING\n"
            in store.cli("limit", "ls").stdout)
    assert own.request("POST", path="/-/limits", query={
        "account": "science", "bytes": "0"}).status == 403
    log = store.raw().request("GET", path="/-/audit").body
    assert b"name=account/science bytes=1000 warn_at=80" in log


@pytest.mark.parametrize("words, says", [
    ("set photos --bytes 1", "neither s3://BUCKET nor account/NAME"),
    ("set s3://missing --bytes 1", "NoSuchBucket"),
    ("set account/nobody --bytes 1", 'there is no account "nobody"'),
    ("set account/root", "set needs a limit"),
    ("set account/root --bytes 0", "--bytes: \"0\" is not a limit"),
    ("set account/root --bytes 8192PiB", "it is too large"),
    ("set account/root --objects 99999999999G", "--objects:"),
    ("set account/root --requests 5/h", "such as 500/s"),
    ("set account/root --warn-at 101%", "1 to 100 percent"),
    ("set account/root --warn-at 80%", "requires a limit"),
    ("rm account/root --bytes 1", "is not an option of limit rm"),
])
def test_bad_input_is_named(store, words, says):
    done = store.cli("limit", *words.split(), check=False)
    assert done.returncode != 0 and says in done.stderr.decode()
    assert usage(store, account="root")["limits"] == {}


def test_too_many_requests_are_told_to_slow_down(store, name):
    raw = store.raw()
    limit(store, f"s3://{name}", "--requests", "1/s")
    eventually(lambda: raw.get(name, "k").code == "SlowDown", every=0)
    assert raw.request("GET").status == 200
    eventually(lambda: raw.get(name, "k").code == "NoSuchKey")


def test_the_command_line_waits_for_its_turn(store, name, tmp_path):
    for i in range(32):
        (tmp_path / str(i)).write_text("x")
    limit(store, f"s3://{name}", "--requests", "8/s")
    eventually(lambda: store.raw().get(name, "k").code == "SlowDown", every=0)
    store.cli("sync", "--parallel", "32", str(tmp_path), f"s3://{name}")
    assert usage(store, name)["objects"] == 32


@pytest.mark.parametrize("size, count", [(3 * MIB // 2, 1), (4000, 6)],
                         ids=["large", "small"])
def test_bytes_are_slowed_and_arrive_whole(store, size, count):
    """A slow machine only makes the transfers last longer."""
    raw, body, name = store.raw(), util.blob(size), f"slowed-{size}"
    rate = size * count * 2 // 3
    raw.request("PUT", name)
    limit(store, f"s3://{name}", "--upload", f"{rate}/s", "--download",
          f"{rate}/s")

    def is_slowed(transfer):
        began = time.monotonic()
        assert all(transfer() for _ in range(count))
        return time.monotonic() - began >= 0.45  # a second's worth is free
    eventually(lambda: is_slowed(lambda: raw.put(name, "k", body).status == 200))
    eventually(lambda: is_slowed(lambda: raw.get(name, "k").body == body))


def test_a_full_bucket_tells_a_device_to_try_again():
    """The agent gives up an object that is denied."""
    with edge_device.tls_server() as store:
        store.client().create_bucket(Bucket="sensors")
        at = ("s3://sensors", "--ca", store.tls_ca, "--objects")
        with contextlib.closing(edge_device.Device(store, "dev", "sensors")) as device:
            first, second = ([edge_device.Item(n, f"dev/{n}", b"reading")] for n in (1, 2))
            limit(store, *at, "1")
            assert device.batch(first) == {1: edge_device.STORED}
            assert device.batch(second) == {2: edge_device.RETRY}
            assert device.batch(first) == {1: edge_device.REPEATED}
            limit(store, *at, "2")
            assert device.batch(second) == {2: edge_device.STORED}


def test_a_full_bucket_costs_a_device_no_object(tmp_path):
    """In a batch and in parts. The store opens the large one when the parts
    already fill the bucket."""
    sent = {"small": util.blob(300), "large": util.blob(3 * MIB)}
    with edge_device.tls_server() as store:
        versioned_bucket(store)
        at = ("s3://sensors", "--ca", store.tls_ca, "--bytes")
        device = Device(tmp_path, store, seal="cluster")
        try:
            for (key, body), room in zip(sent.items(), (300, 3 * MIB + 64 * KIB)):
                limit(store, *at, "1")
                device.give(key, body)
                assert device.command("flush").returncode != 0
                assert device.status()["objects"] == 1
                assert key not in device.versions()
                limit(store, *at, str(room))
                device.flush()
        finally:
            device.kill()
        assert device.versions() == dict.fromkeys(sent, 1)
        for key, body in sent.items():
            assert store.raw().get("sensors", device.key(key)).body == body
        assert usage(store, "sensors")["bytes"] == 300 + 3 * MIB


def test_a_slowed_download_comes_in_pieces_that_fit_its_limit(store, name):
    """Whoever comes next waits for the pieces of all others, also of those who have
    left. One piece of 64 KiB would take 64 seconds here."""
    assert store.raw().put(name, "large", util.blob(1 << 20)).status == 200
    limit(store, f"s3://{name}", "--download", "1KiB/s")
    url = store.boto.generate_presigned_url(
        "get_object", Params={"Bucket": name, "Key": "large"})
    with urllib.request.urlopen(url, timeout=40) as reply:
        assert reply.read(100) == util.blob(1 << 20)[:100]
