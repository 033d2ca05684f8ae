"""Goal: S3 programs on a device work unchanged: their checksums are checked, their
large files go in parts, and their headers arrive at the store.

Method: boto3, rclone and plain requests at an agent.
"""
import base64
import contextlib
import hashlib
import http.client
import io
import os
import re
import shutil
import signal
import socket
import zlib

import boto3
import boto3.s3.transfer
import pytest

from rig.edge import edge_agent
from rig.edge import edge_at_store
from rig.edge import edge_device
from rig.edge import edge_policy
from rig import util

MIB = 1 << 20
make_agent = edge_agent.make_agent
store = edge_at_store.store
make_device = edge_at_store.make_device


def b64(digest):
    return base64.b64encode(digest).decode()


def test_one_url_works_before_and_after_the_enrolment(make_agent, store):
    a = make_agent()
    a.put("this-device/early", b"1")
    assert "not enrolled" in a.status()["waiting_reason"]
    a.stop()
    code = edge_device.enrolment_code(store, "fixed", "sensors", "--recipient", a.recipient)
    assert edge_agent.enroll(a.data, store.endpoint, code).returncode == 0
    a.flags = ["--hours", util.distant_hours()]
    a.start()
    a.put("this-device/late", b"2")
    assert a.ask("HEAD", "/this-device/late")[0] == 200
    assert a.keys("this-device") == ["early", "late"]
    assert a.command("flush").returncode == 0
    stored = store.boto.list_objects_v2(Bucket="sensors", Prefix="fixed/")["Contents"]
    assert [o["Key"] for o in stored] == ["fixed/early", "fixed/late"]


def test_the_own_bucket_may_be_in_the_host_name(make_agent):
    a, host = make_agent(), "this-device.localhost:9080"
    for path in "temp/a", "b", "this-device/c":
        a.put(path, b"1", Host=host)
    a.put("other/d", b"1", Host="agent.localhost")
    assert (a.keys("this-device"), a.keys("temp"), a.keys("other")) == (["b", "c", "temp/a"], [], ["d"])
    assert b"<Key>temp/a</Key>" in a.ask("GET", "/?list-type=2", None, {"Host": host})[1]


def test_an_enrolled_device_finds_its_bucket_in_the_host_name_or_the_path(make_device):
    d = make_device()
    for path in "temp/a", "sensors/" + d.key("b"):
        d.put(path, b"1", Host="this-device.localhost")
    d.flush()
    assert d.versions() == {"temp/a": 1, "b": 1}


def test_signed_chunks_are_decoded(make_agent):
    def put(body, length):
        return a.ask("PUT", "/bucket/k", body, {
            "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "Content-Encoding": "aws-chunked,br",
            "x-amz-decoded-content-length": length})[0]

    a = make_agent("--local-read")
    body = b"".join(b"%x;chunk-signature=%s\r\n%s\r\n" % (len(run), b"0" * 64, run) for run in (b"abc", b"de", b""))
    for wrong in (body, "4"), (body, "6"), (body, "x"), (body[:-2], "5"), (body + b"x", "5"), (b"plain\r\n", "5"):
        assert put(*wrong) == 400
    assert a.keys("bucket") == []
    assert put(body, "5") == 200
    _, content, fields = a.ask("GET", "/bucket/k")
    assert (content, fields["Content-Encoding"]) == (b"abcde", "br")
    assert a.ask("HEAD", "/bucket/")[0] == 200
    assert b"<LocationConstraint" in a.ask("GET", "/bucket/?location=")[1]


@pytest.mark.skipif(not shutil.which(os.environ.get("MC", "mcli")), reason="needs MinIO's client; set MC")
def test_mc_copies_files(make_agent, tmp_path, monkeypatch):
    a = make_agent("--local-read")
    monkeypatch.setenv("MC_HOST_agent", f"http://any:anything@127.0.0.1:{a.port}")
    for size, target in (0, ""), (100_000, "a/"), (17 * MIB, "b/"):
        body = util.blob(size)
        (tmp_path / "file").write_bytes(body)
        util.run(os.environ.get("MC", "mcli"), "-C", str(tmp_path / "mc"), "cp", str(tmp_path / "file"),
                 "agent/this-device/" + target)
        assert a.ask("GET", f"/this-device/{target}file")[1] == body


def test_checksums_are_checked(make_agent):
    a = make_agent()
    body = b"123456789"
    sums = {name: hashlib.new(name, body).digest()
            for name in ("md5", "sha1", "sha256", "sha512")}
    sums["crc32"] = zlib.crc32(body).to_bytes(4, "big")
    sums["crc32c"] = edge_device.crc32c(body).to_bytes(4, "big")
    sums["crc64nvme"] = bytes.fromhex("ae8b14860a799888")  # its check value
    rows = [("x-amz-checksum-" + name, b64(digest), b"BadDigest")
            for name, digest in sums.items()]
    rows.append(("x-amz-content-sha256", sums["sha256"].hex(),
                 b"XAmzContentSHA256Mismatch"))
    for header, value, error in rows:
        assert a.ask("PUT", "/bucket/good", body, {header: value})[0] == 200
        status, text, _ = a.ask("PUT", "/bucket/bad", b"123456780",
                                {header: value})
        assert status == 400 and error in text and header.encode() in text
        status, text, _ = a.ask("PUT", "/bucket/bad", body, {header: "AA=="})
        assert status == 400 and header.encode() in text
    assert a.ask("PUT", "/bucket/bad", body,
                 {"x-amz-checksum-xxhash3": b64(bytes(8))})[0] == 501
    assert a.keys("bucket") == ["good"]


def test_boto3_and_rclone_upload_in_parts(make_agent, tmp_path):
    a = make_agent("--local-read")
    url = f"http://127.0.0.1:{a.port}"
    marker = b"never plain on the disk "
    body = marker + util.blob(6 * MIB) + marker
    boto3.client(
        "s3", endpoint_url=url, aws_access_key_id="x",
        aws_secret_access_key="y", region_name="us-east-1").upload_fileobj(
            io.BytesIO(body), "bucket", "boto", {"Metadata": {"unit": "C"}},
            Config=boto3.s3.transfer.TransferConfig(multipart_threshold=MIB))
    (tmp_path / "rclone").write_bytes(body)
    util.run(util.need("rclone"), "copy", "--config", "/dev/null",
             "--s3-provider", "Other", "--s3-endpoint", url,
             "--s3-no-check-bucket", "--s3-no-head", "--no-check-dest",
             "--s3-upload-cutoff", "1M", str(tmp_path / "rclone"), ":s3:bucket",
             env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)})
    for key in "rclone", "boto":
        status, got, fields = a.ask("GET", "/bucket/" + key)
        assert status == 200 and got == body
    assert fields["x-amz-meta-unit"] == "C"
    assert marker not in a.spool()
    assert a.status()["rejected_objects"] == 0


class Upload:
    def __init__(self, agent, key):
        self.agent = agent
        text = agent.ask("POST", f"/bucket/{key}?uploads")[1].decode()
        self.path = f"/bucket/{key}?uploadId=" + re.search(
            "<UploadId>(.*)</UploadId>", text)[1]

    def part(self, number, body):
        return self.agent.ask("PUT", f"{self.path}&partNumber={number}", body)[0]

    def complete(self, parts, headers=None):
        """Gives the ETag, or the code of the error."""
        xml = "".join(f"<Part><ETag>&#34;{hashlib.md5(body).hexdigest()}&#34;"
                      f"</ETag><PartNumber>{number}</PartNumber></Part>"
                      for number, body in parts)
        text = self.agent.ask(
            "POST", self.path,
            f"<CompleteMultipartUpload>{xml}</CompleteMultipartUpload>",
            headers)[1].decode()
        return re.search(r"<(?:Code>|ETag>&quot;)([\w-]+)", text)[1]


def test_an_upload_is_made_of_the_parts_that_are_named(make_agent):
    a = make_agent("--local-read")
    u = Upload(a, "k")
    for number, body in (7, b"old"), (2, b"a"), (5, b"x"), (7, b"b"), (9, b""):
        assert u.part(number, body) == 200
    assert u.part(0, b"x") == u.part(10001, b"x") == 400
    assert u.complete([]) == "InvalidArgument"
    assert u.complete([(7, b"old")]) == u.complete([(3, b"")]) == "InvalidPart"
    assert u.complete([(7, b"b"), (2, b"a")]) == "InvalidPartOrder"
    assert a.keys("bucket") == []
    parts = [(2, b"a"), (7, b"b"), (9, b"")]
    assert u.complete(parts) == hashlib.md5(b"".join(
        hashlib.md5(body).digest() for _, body in parts)).hexdigest() + "-3"
    assert a.ask("GET", "/bucket/k")[1] == b"ab"
    assert u.complete(parts) == "NoSuchUpload"
    u = Upload(a, "wrong")
    assert u.part(1, b"a") == 200
    assert u.complete([(1, b"a")], {
        "x-amz-checksum-type": "FULL_OBJECT",
        "x-amz-checksum-crc32": b64(bytes(4))}) == "BadDigest"
    a.kill()
    a.start()
    assert a.keys("bucket") == ["k"]


def test_an_abort_or_a_restart_frees_the_room_of_parts(make_agent):
    a = make_agent("--max-bytes", "4MiB")
    for restart in False, True, False:
        u = Upload(a, "k")
        assert [u.part(n, bytes(5 * MIB // 2)) for n in (1, 2)] == [200, 507]
        if restart:
            a.kill()
            a.start()
        else:
            assert a.ask("DELETE", u.path)[0] == 204
        assert u.part(1, b"x") == 404


@pytest.mark.parametrize("readings", [False, True])
def test_an_upload_is_completed_in_the_room_of_its_parts(make_agent, readings):
    a = make_agent("--local-read", "--max-bytes", "8MiB")
    u, size = Upload(a, "k"), MIB // 2 if readings else 5 * MIB
    parts = [(n + 1, util.blob(size, n)) for n in range(5 * MIB // size)]
    for number, body in parts:
        assert u.part(number, body) == 200
        if readings:  # They keep every segment of the parts in use.
            a.put(f"readings/{number}", body[:100])
    status, text, _ = a.ask("PUT", u.path + "&partNumber=99", None, {"Content-Length": str(3 * MIB)})
    assert status == 507 and b"larger than the whole spool" in text
    assert u.complete(parts).endswith(f"-{len(parts)}")
    assert a.ask("GET", "/bucket/k")[1] == b"".join(body for _, body in parts)
    a.kill()
    assert a.command("verify").stdout == f"{1 + readings * len(parts)} objects, 0 damaged\n"


def test_parts_that_came_at_once_are_completed_in_their_room(make_agent):
    a = make_agent("--local-read", "--max-bytes", "16MiB")
    u, parts = Upload(a, "k"), [(n, util.blob(5 * MIB, n)) for n in (1, 2)]
    senders = [edge_agent.Unix(os.path.join(a.data, "socket")) for _ in parts]
    for sender, (number, body) in zip(senders, parts):
        sender.request("PUT", f"{u.path}&partNumber={number}", None, {"Content-Length": str(len(body))})
    for at in range(0, 5 * MIB, MIB // 4):
        for sender, (_, body) in zip(senders, parts):
            sender.send(body[at:at + MIB // 4])
    for sender in senders:
        assert sender.getresponse().status == 200
        sender.close()
    assert u.complete(parts).endswith("-2")
    assert a.ask("GET", "/bucket/k")[1] == parts[0][1] + parts[1][1]


def test_a_completion_without_room_can_be_repeated(make_agent):
    a = make_agent("--max-bytes", "4MiB")
    u, other, body = Upload(a, "k"), Upload(a, "other"), bytes(7 * MIB // 4)
    assert u.part(1, body) == other.part(1, body) == 200
    assert u.complete([(1, body)]) == "InsufficientStorage"
    assert "free bytes beside the parts" in a.text()
    assert a.ask("DELETE", other.path)[0] == 204
    assert u.complete([(1, body)]).endswith("-1")


def test_headers_arrive_at_the_store(make_device):
    d = make_device(seal="cluster")
    headers = {"cache-control": "max-age=60", "content-encoding": "gzip",
               "content-disposition": 'attachment; filename="a b"',
               "content-language": "de",
               "expires": "Thu, 01 Jan 2032 00:00:00 GMT"}
    sent = {"empty": b"", "small": b"x", "large": util.blob(MIB)}
    for name, body in sent.items():
        d.give(name, body, **headers)
        d.give(name + "-plain", body[:1])
    d.flush()
    assert len(d.versions()) == sum(d.versions().values()) == 6
    for name, body in sent.items():
        o = d.store.boto.get_object(Bucket="sensors", Key=d.key(name))
        assert o["Body"].read() == body
        assert headers.items() <= o["ResponseMetadata"]["HTTPHeaders"].items()


def test_ranges_come_from_the_spool_and_from_the_cache(make_device, tmp_path):
    body = util.blob(300000)
    d = make_device("--cache", "8MiB", seal="cluster", rights=["--read"])
    d.give("k", body)
    d.flush()
    (tmp_path / "alone").mkdir()
    a = edge_agent.Agent(tmp_path / "alone", "--local-read")
    try:
        a.put("sensors/" + d.key("k"), body)
        for agent in a, d:
            def ask(method="GET", **fields):
                return agent.ask(method, "/sensors/" + d.key("k"), None,
                                 {k.replace("_", "-"): v for k, v in fields.items()})

            etag = ask()[2]["ETag"]
            for text, first, last in (("0-0", 0, 0), ("65535-200000", 65535, 200000),
                                      ("299990-", 299990, 299999), ("-3", 299997, 299999)):
                status, got, fields = ask(Range="bytes=" + text, If_Match=etag)
                assert status == 206 and got == body[first:last + 1]
                assert fields["Content-Range"] == f"bytes {first}-{last}/300000"
            assert ask(Range="bytes=300000-")[0] == 416
            assert ask(Range="bytes=1-2", If_Range='"old"')[:2] == (200, body)
            assert ask(If_Match='"old"')[0] == ask("HEAD", If_Match='"old"')[0] == 412
            assert ask("DELETE", If_Match='"old"')[0] == 501
            assert ask("PUT", x_amz_write_offset_bytes="300000")[0] == 501
            assert ask(If_Match="*")[1] == body
    finally:
        a.kill()


@pytest.mark.parametrize("spool, whole", [("16MiB", True), ("4MiB", False)])
def test_a_read_outlasts_the_delivery_but_costs_no_object(make_device, spool, whole):
    d, body = make_device("--local-read", "--max-bytes", spool, "--hours", util.distant_hours()), util.blob(3 * MIB)
    d.give("read", body)
    with contextlib.closing(edge_agent.Unix(os.path.join(d.data, "socket"))) as reader:
        reader.request("GET", "/this-device/read")
        answer = reader.getresponse()
        d.flush()
        d.give("next", bytes(3 * MIB))
        if whole:
            assert answer.read() == body
        else:
            with pytest.raises(http.client.IncompleteRead) as cut:
                answer.read()
            assert body.startswith(cut.value.partial)


def test_put_and_get_lose_no_bytes(make_agent, tmp_path):
    a = make_agent("--local-read")
    file = tmp_path / "file"
    for source in "/proc/version", "/sys/devices/system/cpu/possible":  # their sizes are false
        file.write_bytes(b"x" * 5000)
        assert a.command("put", source, "inbox/k").returncode == 0
        assert a.command("get", "inbox/k", str(file)).returncode == 0
        with open(source, "rb") as f:
            assert file.read_bytes() == f.read() != b""
    before = file.read_bytes()
    assert a.command("get", "inbox/mistyped", str(file)).returncode == 1
    assert file.read_bytes() == before
    assert a.command("get", "s3://inbox/k").stdout == before.decode()
    assert " inbox/k" in a.command("ls", "s3://inbox").stdout


def test_a_field_is_redacted_however_it_was_named(make_agent):
    a = make_agent("--redact-metadata", "X-Amz-Meta-Serial", "--redact-metadata", "owner, room")
    a.put("inbox/k", b"", **{"x-amz-meta-" + name: "1" for name in
                             ("serial", "owner", "room", "meta-serial", "own")})
    assert {name for name in a.ask("HEAD", "/inbox/k")[2] if "meta" in name} == {
        "x-amz-meta-meta-serial", "x-amz-meta-own"}


def test_no_grant_lock_or_key_is_dropped_in_silence(make_agent):
    a = make_agent()
    for name in ("X-Amz-Grant-Read", "x-amz-object-lock-retain-until-date",
                 "x-amz-server-side-encryption-aws-kms-key-id"):
        assert a.ask("PUT", "/bucket/k", b"1", {name: "x"})[0] == 501
        assert a.ask("POST", "/bucket/k?uploads", None, {name: "x"})[0] == 501
    a.put("bucket/k", b"1", x_amz_server_side_encryption_bucket_key_enabled="false")


def test_an_object_from_before_local_reads_is_denied(make_device):
    d = make_device()
    policy = {"keep": [{"prefix": "cam/", "size": "16MiB"}]}
    edge_policy.give(d, policy)
    d.give("cam/small", b"1")
    d.give("cam/large", util.blob(200_000))
    edge_policy.give(d, {**policy, "local_read": True})
    for name in "small", "large":
        assert d.ask("GET", "/this-device/cam/" + name)[0] == 403


def test_a_read_unfolds_little_at_a_time(make_agent):
    def peak():
        with open(f"/proc/{a.process.pid}/status", encoding="ascii") as f:
            return int(re.search(r"VmHWM:\s*(\d+)", f.read())[1]) * 1024

    a = make_agent("--local-read", "--zstd")
    a.put("bucket/zeros", bytes(32 * MIB))
    before = peak()
    assert a.ask("GET", "/bucket/zeros", None, {"Range": "bytes=0-3"})[1] == bytes(4)
    assert peak() - before < 16 * MIB


def test_a_sender_that_has_left_the_socket_is_heard_to_the_end(make_agent):
    a = make_agent()
    a.freeze()
    for name, length, size in ("cut", 100_000, 90_000), ("large", 100_000, 100_000), ("small", 1, 1):
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(os.path.join(a.data, "socket"))
            s.sendall(f"PUT /bucket/{name} HTTP/1.1\r\nHost: agent\r\nContent-Length: {length}\r\n\r\n".encode() + bytes(size))
    a.thaw()
    util.eventually(lambda: a.keys("bucket") == ["large", "small"], timeout=20)


def test_abandoned_flushes_use_up_no_connections(make_device):
    d = make_device()
    d.store.process.send_signal(signal.SIGSTOP)
    try:
        d.give("waiting", b"1")
        for _ in range(260):
            with socket.create_connection(("127.0.0.1", d.port)) as s:
                s.sendall(b"POST /-/flush HTTP/1.1\r\nHost: agent\r\nContent-Length: 0\r\n\r\n")
            assert d.ask("GET", "/-/ready")[0] == 200
    finally:
        d.store.process.send_signal(signal.SIGCONT)


def test_the_start_of_an_upload_can_announce_a_checksum_of_the_whole(make_agent):
    a = make_agent()
    for crc, status in (0, 400), (zlib.crc32(b"abc"), 200):
        start = a.ask("POST", "/bucket/k?uploads", None, {"x-amz-checksum-type": "FULL_OBJECT"})[1]
        key = "bucket/k?uploadId=" + re.search("<UploadId>(.*?)<", start.decode())[1]
        etag = a.put(key + "&partNumber=1", b"abc")["ETag"]
        parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
        assert a.ask("POST", "/" + key, parts.encode(), {"x-amz-checksum-crc32": b64(crc.to_bytes(4, "big"))})[0] == status


def test_an_empty_line_after_a_body_does_not_spoil_the_next_request(make_agent):
    a = make_agent()
    put = b"PUT /bucket/%s HTTP/1.1\r\nHost: agent\r\nContent-Length: 1\r\n%s\r\n7\r\n"
    assert a.raw(put % (b"a", b"") + put % (b"b", b"Connection: close\r\n")).count(b"HTTP/1.1 200") == 2
    assert a.keys("bucket") == ["a", "b"]
