"""The agent of a device: takes objects, seals them, keeps them.

What is acknowledged is there after any kill; no plaintext is ever in the
spool's folder; what it cannot do as asked it refuses.
"""
import base64
import concurrent.futures
import fcntl
import http.client
import json
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import threading
import time

import pytest

from rig.edge import edge_agent
from rig import util
from rig.edge.edge_agent import EDGE, GODWIT, Unix, wait_for
from rig.util import MIB

make_agent = edge_agent.make_agent  # a fixture


def test_help_and_version():
    out = subprocess.run([EDGE, "--help"], capture_output=True, text=True)
    assert out.returncode == 0 and "--when-full" in out.stdout
    out = subprocess.run([EDGE, "--version"], capture_output=True, text=True)
    assert re.fullmatch(r"godwit-edge \d+\.\d+\.\d+ \(commit \S+\)\n", out.stdout)
    assert subprocess.run([EDGE, "fly"], capture_output=True).returncode == 2


def test_it_does_not_run_without_a_recipient(tmp_path):
    out = subprocess.run([EDGE, "run", "--data", str(tmp_path)],
                         capture_output=True, text=True)
    assert out.returncode == 2 and "--recipient" in out.stderr


def test_two_do_not_run_over_one_folder(make_agent):
    a = make_agent()
    out = subprocess.run([EDGE, "run", "--data", a.data, "--recipient",
                          a.recipient], capture_output=True, text=True)
    assert out.returncode == 1 and "lock" in out.stderr


def test_the_folder_stays_locked_without_its_lock_file(make_agent):
    a = make_agent()
    os.unlink(os.path.join(a.data, "lock"))
    for command in (["verify"], ["run", "--recipient", a.recipient]):
        out = subprocess.run([EDGE, *command, "--data", a.data], capture_output=True, text=True, timeout=30)
        assert out.returncode == 1 and "in use by another process" in out.stderr


def test_sighup_does_not_end_it(make_agent):
    a = make_agent()
    a.process.send_signal(signal.SIGHUP)
    a.put("bucket/key", b"after the signal")
    assert a.process.poll() is None
    a.stop()


def test_put_head_list_delete(make_agent):
    a = make_agent()
    body = util.blob(5000)
    fields = a.put("sensors/a/b c".replace(" ", "%20"), body,
                   Content_Type="text/x", x_amz_meta_unit="C")
    assert fields["ETag"] == util.etag(body)
    status, answer, fields = a.ask("HEAD", "/sensors/a/b%20c")
    assert status == 200 and answer == b""
    assert fields["Content-Length"] == "5000"
    assert fields["Content-Type"] == "text/x"
    assert fields["x-amz-meta-unit"] == "C"
    assert fields["ETag"] == util.etag(body)
    assert a.keys("sensors") == ["a/b c"]
    assert a.keys("other") == []
    assert a.ask("DELETE", "/sensors/a/b%20c")[0] == 204
    assert a.ask("HEAD", "/sensors/a/b%20c")[0] == 404
    assert a.keys("sensors") == []


def test_pages_prefixes_and_delimiters(make_agent):
    a = make_agent()
    want = sorted(f"{d}/{i:03}" for d in "abc" for i in range(20))
    for key in random.Random(1).sample(want, len(want)):
        a.put("bucket/" + key, b"x")
    assert a.keys("bucket", **{"max-keys": 7}) == want
    assert a.keys("bucket", prefix="b/01") == [k for k in want
                                              if k.startswith("b/01")]
    assert a.keys("bucket", **{"start-after": "c/010"}) == [
        k for k in want if k > "c/010"]
    _, body, _ = a.ask("GET", "/bucket?list-type=2&delimiter=%2F&max-keys=2")
    assert re.findall("<CommonPrefixes><Prefix>(.*?)<", body.decode()) == [
        "a/", "b/"]
    assert b"<IsTruncated>true<" in body


def test_reads_need_a_local_key(make_agent):
    a = make_agent()
    a.put("bucket/key", b"x")
    status, body, _ = a.ask("GET", "/bucket/key")
    assert status == 403 and b"has no key" in body
    a.stop()
    a.flags = ["--local-read"]
    a.start()
    status, body, _ = a.ask("GET", "/bucket/key")
    assert status == 403 and b"last start" in body
    for size in (0, 1, 65535, 65536, 65537, 3 * MIB + 17):
        data = util.blob(size)
        assert a.put("bucket/again", data)["ETag"] == util.etag(data)
        status, body, _ = a.ask("GET", "/bucket/again")
        assert status == 200 and body == data


def test_no_plaintext_is_ever_in_the_spool(make_agent):
    a = make_agent("--local-read")
    secret = b"the quick brown fox 0123456789"
    small = secret * 20
    large = secret * 20000
    a.put("bucket/small", small)
    a.put("bucket/large", large)
    assert a.ask("GET", "/bucket/large")[1] == large
    a.kill()
    spool = a.spool()
    for i in range(0, len(secret) - 8):
        assert secret[i:i + 8] not in spool
    for md5 in (util.md5(small), util.md5(large)):  # it confirms a guess
        assert bytes.fromhex(md5) not in spool
    assert b"AGE-SECRET" not in spool


def envelopes(a):
    """(key, envelope) of all small objects, read from the spool by docs."""
    folder = os.path.join(a.data, "spool")
    for name in sorted(os.listdir(folder)):
        with open(os.path.join(folder, name), "rb") as f:
            p = f.read()
        if p[:4] != b"GWSS":
            continue
        n = int.from_bytes(p[10:12], "little")
        header, sequence = p[24:24 + n], p[16:24]
        at = (24 + n + 7) // 8 * 8
        while at + 88 <= len(p):
            if p[at:at + 4] != b"GWSR" or p[at + 16:at + 24] != sequence:
                at = at // 4096 * 4096 + 4096
                continue
            payload = int.from_bytes(p[at + 8:at + 12], "little")
            key = int.from_bytes(p[at + 12:at + 14], "little")
            meta = int.from_bytes(p[at + 14:at + 16], "little")
            body = at + 88 + key + meta
            if p[at + 48] == 1 and (p[at + 50] & ~8) == 0:  # 8 only marks the first of a key.
                head = (b"GWSE\x01" + p[at + 51:at + 52] +
                        n.to_bytes(2, "little") + p[at + 52:at + 56])
                yield (p[at + 88:at + 88 + key].decode(),
                       head + header + p[body:body + payload])
            at = (body + payload + 7) // 8 * 8


def test_the_owner_opens_what_was_sealed(make_agent, tmp_path):
    a = make_agent()
    want = {f"bucket/{i}": util.blob(i * 997 % 60000) for i in range(20)}
    for key, body in want.items():
        a.put(key, body)
    a.kill()
    got = {}
    for key, envelope in envelopes(a):
        path = tmp_path / "envelope"
        path.write_bytes(envelope)
        text = tmp_path / f"text-{len(got)}"
        out = subprocess.run([GODWIT, "open", "--identity", a.identity,
                              "--output", str(text), str(path)],
                             capture_output=True, text=True)
        assert out.returncode == 0, out.stderr
        got[key] = text.read_bytes()
    assert got == want


def test_what_an_agent_cannot_do_it_refuses(make_agent):
    a = make_agent()
    md5 = base64.b64encode(b"0" * 16).decode()
    rows = [
        ("PUT", "/bucket/k", {"Content-MD5": md5}, 400, b"BadDigest"),
        ("PUT", "/bucket/k", {"Content-MD5": "x"}, 400, b"Content-MD5"),
        ("PUT", "/bucket/k", {"x-godwit-class": "10"}, 400, b"class"),
        ("PUT", "/bucket/k", {"x-amz-copy-source": "/a/b"}, 501, b"copy"),
        ("PUT", "/bucket/k", {"If-None-Match": "*"}, 501, b"If-None"),
        ("PUT", "/bucket/k",
         {"x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER"}, 501,
         b"aws-chunked"),
        ("PUT", "/bucket/k?partNumber=1&uploadId=x", {}, 404, b"NoSuchUpload"),
        ("PUT", "/bucket/k?tagging", {}, 501, b"parameters"),
        ("PUT", "/bucket/k", {"x-amz-acl": "public-read"}, 501, b"x-amz-acl"),
        ("PUT", "/bucket/" + "k" * 1025, {}, 400, b"1024"),
        ("PUT", "/bucket/k%00", {}, 400, b"path"),
        ("PUT", "/bucket/%ff", {}, 400, b"path"),
        ("PUT", "/Bucket/k", {}, 400, b"a-z"),
        ("PUT", "/b/k", {}, 400, b"3 to 63"),
        ("PUT", "/bucket", {}, 501, b"cluster"),
        ("POST", "/bucket/k", {}, 405, b"PUT"),
        ("GET", "/bucket?list-type=1", {}, 501, b"list-type"),
        ("GET", "/bucket?list-type=2&max-keys=x", {}, 400, b"parameter"),
        ("GET", "/bucket?list-type=2&continuation-token=%21", {}, 400,
         b"token"),
        ("GET", "/-/nothing", {}, 404, b"no such path"),
        ("PUT", "/bucket/k", {"Origin": "http://evil.test"}, 403, b"web"),
        ("GET", "/-/status", {"Host": "evil.test:9080"}, 403, b"web"),
        ("GET", "/-/status", {"Host": "1.evil.test"}, 403, b"web"),
        ("GET", "/-/nothing", {"Host": "[::1]:9080"}, 404, b"no such path"),
        ("GET", "/-/nothing", {"Host": "a.localhost"}, 404, b"no such path"),
    ]
    for method, path, headers, status, text in rows:
        got, body, _ = a.ask(method, path, b"x" if method == "PUT" else None,
                             headers)
        assert (got, text in body) == (status, True), (path, got, body)
    assert a.status()["objects"] == 0


def test_bad_http_is_answered_and_changes_nothing(make_agent):
    a = make_agent()
    rows = [
        (b"PUT /bucket/k HTTP/1.1\r\nHost: h\r\n\r\n", b"411"),
        (b"PUT /bucket/k HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n"
         b"Transfer-Encoding: chunked\r\n\r\n", b"400"),
        (b"PUT /bucket/k HTTP/1.1\r\nHost: h\r\n"
         b"Transfer-Encoding: chunked\r\n\r\nzz\r\n", b"400"),
        (b"GET / HTTP/1.1\nHost: h\n\n\r\n\r\n", b"400"),
        (b"A" * 20000, b"431"),
        (b"\x16\x03\x01\x02\x00\x01", b"400"),  # the start of a TLS handshake
        (b"PUT /bucket/k HTTP/1.1\r\nHost: h\r\n"
         b"Content-Length: 9999999999\r\n\r\n", b"400"),
    ]
    for request, status in rows:
        assert a.raw(request).startswith(b"HTTP/1.1 " + status), request[:60]
    # A body that does not end is no object.
    with socket.create_connection(("127.0.0.1", a.port)) as s:
        s.sendall(b"PUT /bucket/k HTTP/1.1\r\nHost: h\r\n"
                  b"Content-Length: 10\r\n\r\n12345")
        time.sleep(0.1)
    assert a.status()["objects"] == 0
    # Requests that come at once are answered in their order.
    got = a.raw(b"PUT /bucket/a HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n"
                b"\r\n1PUT /bucket/b HTTP/1.1\r\nHost: h\r\n"
                b"Transfer-Encoding: chunked\r\n\r\n2\r\n22\r\n0\r\n\r\n"
                b"HEAD /bucket/b HTTP/1.1\r\nHost: h\r\n"
                b"Connection: close\r\n\r\n")
    assert re.findall(b"HTTP/1.1 (\\d+)", got) == [b"200"] * 3
    assert b"Content-Length: 2\r\n" in got
    # 100-continue is said before the body comes, and an error instead of it.
    with socket.create_connection(("127.0.0.1", a.port)) as s:
        s.settimeout(10)
        head = (b"PUT /bucket/%s HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n"
                b"Expect: 100-continue\r\n\r\n")
        s.sendall(head % b"c")
        assert s.recv(1000) == b"HTTP/1.1 100 Continue\r\n\r\n"
        s.sendall(b"333")
        assert s.recv(1000).startswith(b"HTTP/1.1 200")
        s.sendall(head % b"%zz")
        assert s.recv(1000).startswith(b"HTTP/1.1 400")
    # boto3 needs it before the answer to an empty upload, too.
    with socket.create_connection(("127.0.0.1", a.port), 10) as s:
        s.sendall(head.replace(b"Length: 3", b"Length: 0") % b"empty")
        assert s.recv(1000).startswith(b"HTTP/1.1 100 Continue\r\n\r\n")


def test_who_sends_no_more_is_still_answered(make_agent):
    """Small devices close their sending side behind the request (nc -N)."""
    a = make_agent()

    def put(i):
        with socket.create_connection(("127.0.0.1", a.port), 20) as s:
            s.sendall(b"PUT /bucket/%d HTTP/1.1\r\nHost: h\r\n"
                      b"Content-Length: 2\r\n\r\n22HEAD /bucket/%d HTTP/1.1"
                      b"\r\nHost: h\r\n\r\n" % (i, i))
            s.shutdown(socket.SHUT_WR)
            got = b""
            while run := s.recv(65536):
                got += run
            return re.findall(b"HTTP/1.1 (\\d+)", got)

    # Many at once, so that they wait for the disk.
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        assert list(pool.map(put, range(320))) == [[b"200", b"200"]] * 320
    assert a.status()["objects"] == 320


def test_boto3_puts_heads_lists_and_deletes(make_agent):
    boto3 = pytest.importorskip("boto3")
    import botocore.config
    a = make_agent("--local-read")
    s3 = boto3.client(
        "s3", endpoint_url=f"http://127.0.0.1:{a.port}", region_name="x",
        aws_access_key_id="a", aws_secret_access_key="b",
        config=botocore.config.Config(s3={"addressing_style": "path"}))
    s3.put_object(Bucket="bucket", Key="a/ü", Body=b"hello",
                  Metadata={"unit": "C"})
    got = s3.get_object(Bucket="bucket", Key="a/ü")
    assert got["Body"].read() == b"hello"
    assert got["Metadata"] == {"unit": "C"}
    assert [o["Key"] for o in s3.list_objects_v2(Bucket="bucket")["Contents"]
            ] == ["a/ü"]
    s3.delete_object(Bucket="bucket", Key="a/ü")
    assert "Contents" not in s3.list_objects_v2(Bucket="bucket")
    odd = "\x01 +%41"  # XML cannot hold the first
    for key in f"{odd}/{odd}", f"{odd}/{odd}/x":
        s3.put_object(Bucket="bucket", Key=key, Body=b"")
    page = s3.list_objects_v2(Bucket="bucket", Prefix=f"{odd}/", Delimiter="/", StartAfter=odd)
    assert [o["Key"] for o in page["Contents"]] == [f"{odd}/{odd}"]
    assert page["CommonPrefixes"] == [{"Prefix": f"{odd}/{odd}/"}]


def test_another_machine_needs_the_token(make_agent, tmp_path):
    out = subprocess.run(
        [EDGE, "run", "--data", str(tmp_path / "d"), "--listen", "0.0.0.0:0",
         "--recipient", "age1" + "q" * 58], capture_output=True, text=True)
    assert out.returncode == 2, out.stderr
    address = next((ip for ip in subprocess.run(
        ["hostname", "-I"], capture_output=True, text=True).stdout.split()
        if ":" not in ip and not ip.startswith("127.")), None)
    if address is None:
        pytest.skip("this machine has loopback alone")
    token = tmp_path / "token"
    token.write_text("0123456789abcdef\n")
    a = make_agent("--token-file", str(token), "--listen", "0.0.0.0:0")
    for header, want in (({}, 403), ({"Authorization": "Bearer wrong"}, 403),
                         ({"Authorization": "Bearer 0123456789abcdef"}, 200)):
        c = http.client.HTTPConnection(address, a.port, timeout=10)
        c.request("PUT", "/bucket/k", b"x", header)
        assert c.getresponse().status == want
        c.close()


def get_and_break(agent, key, file):
    out = subprocess.run(["sh", "-c", 'trap "" XFSZ; ulimit -f 8; exec "$@"', "sh", EDGE, "get",
                          "--data", agent.data, key, file], capture_output=True)
    assert out.returncode == 1 and b"too large" in out.stderr


def test_get_keeps_all_of_a_file_but_its_bytes(make_agent, tmp_path):
    a, body = make_agent("--local-read"), os.urandom(200_000)
    source, file, link = (tmp_path / name for name in ("source", "file", "link"))
    source.write_bytes(body)
    assert a.command("put", str(source), "sensors/k").returncode == 0
    file.write_bytes(b"old")
    file.chmod(0o666)
    if os.geteuid() == 0:
        os.chown(file, 12345, 12346)
    before = file.stat()
    assert a.command("get", "sensors/k", str(file)).returncode == 0
    after = file.stat()
    assert (after.st_uid, after.st_gid, after.st_mode) == (before.st_uid, before.st_gid, before.st_mode)

    file.write_bytes(bytes(MIB))
    os.link(file, link)
    assert a.command("get", "sensors/k", str(file)).returncode == 0
    assert link.read_bytes() == body
    for old in bytes(MIB), b"":
        file.write_bytes(old)
        get_and_break(a, "sensors/k", file)
        assert a.command("get", "sensors/none", str(file)).returncode == 1
        assert file.read_bytes() == link.read_bytes() == old

    link.unlink()
    link.symlink_to("new")
    assert a.command("get", "sensors/k", str(link)).returncode == 0
    assert link.is_symlink() and (tmp_path / "new").read_bytes() == body
    assert not list(tmp_path.glob("*part"))

    acl = util.share_with_one_user(file)
    assert a.command("get", "sensors/k", str(file)).returncode == 0
    assert (os.getxattr(file, util.ACL), file.read_bytes()) == (acl, body)
    os.setxattr(file, "trusted.x" if os.geteuid() == 0 else "user.x", b"y")
    names = sorted(os.listxattr(file))
    assert a.command("get", "sensors/k", str(file)).returncode == 0
    assert sorted(os.listxattr(file)) == names


def test_gets_that_write_in_place_take_turns(make_agent, tmp_path):
    a, file = make_agent("--local-read"), tmp_path / "file"
    a.put("sensors/k", b"new")
    file.write_bytes(b"old")
    os.link(file, tmp_path / "link")
    with open(file, "r+b") as other:
        fcntl.lockf(other, fcntl.LOCK_EX)
        get = subprocess.Popen([EDGE, "get", "--data", a.data, "sensors/k", file])
        util.eventually(lambda: get.poll() is not None or re.search(
            rf"-> POSIX .* {get.pid} ", pathlib.Path("/proc/locks").read_text()))
        assert other.read() == b"old"
    assert get.wait() == 0 and file.read_bytes() == b"new"


@pytest.mark.parametrize("mounts, limit, left", [
    ("ln small/f small/link", "unlimited", b"old" * 3000),  # no room for the second copy
    ("mount -o remount,nr_inodes=2 none small", "unlimited", b"old" * 3000),
    ("mount --bind file small/f; mount -o remount,ro,bind small", "8", b"n" * 4096)],
    ids=["full", "out of inodes", "killed in place"])
def test_get_neither_mixes_nor_needlessly_empties_a_file(make_agent, tmp_path, mounts, limit, left):
    if subprocess.run(["unshare", "-rm", "true"], capture_output=True).returncode != 0:
        pytest.skip("no mount namespaces here")
    a = make_agent("--local-read")
    assert a.ask("PUT", "/sensors/k", b"n" * 100_000)[0] == 200
    (tmp_path / "small").mkdir()
    (tmp_path / "file").write_bytes(b"old" * 3000)
    script = f"""mount -t tmpfs -o size=160k none small; cp file small/f; {mounts}
        if (ulimit -c 0; ulimit -f {limit}; exec "$@"); then exit 1; fi; cat small/f"""
    out = subprocess.run(["unshare", "-rm", "sh", "-ec", script, "sh", EDGE, "get", "--data", a.data,
                          "sensors/k", "small/f"], cwd=tmp_path, capture_output=True)
    assert (out.returncode, out.stdout) == (0, left), out.stderr


def test_commands(make_agent, tmp_path):
    a = make_agent("--local-read")
    path = tmp_path / "reading.json"
    path.write_bytes(util.blob(200000))
    assert a.command("put", str(path)).returncode == 0
    assert a.command("put", str(path), "sensors/x/y").returncode == 0
    out = a.command("ls", "sensors")
    assert out.stdout.split()[1:] == ["200000", "sensors/x/y"], out
    assert "inbox/reading.json" in a.command("ls").stdout
    assert a.command("get", "sensors/x/y",
                     str(tmp_path / "back")).returncode == 0
    assert (tmp_path / "back").read_bytes() == path.read_bytes()
    out = a.command("get", "sensors/none", str(tmp_path / "none"))
    assert out.returncode == 1 and "404" in out.stderr
    assert not (tmp_path / "none").exists()
    # A transfer that breaks leaves the file as it was.
    (tmp_path / "back").write_bytes(b"old")
    get_and_break(a, "sensors/x/y", tmp_path / "back")
    assert [p.read_bytes() for p in tmp_path.glob("*back*")] == [b"old"]
    longest = tmp_path / ("n" * 255)  # its part file's name is shortened
    longest.write_bytes(bytes(16 * MIB))
    assert a.command("get", "sensors/none", str(longest)).returncode == 1
    assert longest.stat().st_size == 16 * MIB
    for file in longest, tmp_path / "back":
        assert a.command("get", "sensors/x/y", str(file)).returncode == 0
    assert longest.read_bytes() == (tmp_path / "back").read_bytes()
    out = a.command("status", "--json")
    assert json.loads(out.stdout)["objects"] == 2
    assert re.search(r"^objects +2$", a.command("status").stdout, re.M)
    assert a.command("put", str(path), "s3://sensors/in/").returncode == 0
    assert a.keys("sensors", prefix="in/") == ["in/reading.json"]
    out = a.command("flush")
    assert out.returncode == 1 and "not enrolled" in out.stderr
    assert a.command("put", "/nowhere").returncode == 1
    out = a.command("verify")
    assert out.returncode == 1 and "stop the agent" in out.stderr
    a.stop()
    out = a.command("verify")
    assert out.returncode == 0 and out.stdout == "3 objects, 0 damaged\n"
    (tmp_path / "mount").mkdir()
    out = a.command("verify", "--data", str(tmp_path / "mount"))
    assert out.returncode == 1 and "not an agent's data folder" in out.stderr
    out = a.command("status")
    assert out.returncode == 1 and "no agent" in out.stderr


def test_a_listing_that_cannot_be_written_is_no_success(make_agent):
    a = make_agent()
    a.put("inbox/reading", b"1")
    for command in ["ls"], ["status", "--json"]:
        with open("/dev/full", "wb") as full:
            out = subprocess.run([EDGE, *command, "--data", a.data], stdout=full, stderr=subprocess.PIPE, text=True)
        assert out.returncode == 1 and "could not write" in out.stderr


def test_a_lowered_limit_keeps_the_objects_and_refuses_more(make_agent):
    a = make_agent()
    a.put("sensors/large", bytes(5 << 20))
    a.stop()
    a.flags = ["--max-bytes", "4MiB"]
    a.start()
    assert a.status()["segments_max"] == 4 and a.keys("sensors") == ["large"]
    status, answer, _ = a.ask("PUT", "/sensors/more", b"1")
    assert status == 507 and b"the spool is full" in answer


def test_a_full_agent_refuses_or_sheds_by_policy(make_agent):
    a = make_agent("--max-objects", "5")
    for i in range(5):
        a.put(f"bucket/{i}", b"x")
    status, body, _ = a.ask("PUT", "/bucket/5", b"x")
    assert status == 507 and b"InsufficientStorage" in body
    a.stop()
    a.flags = ["--max-objects", "5", "--when-full", "oldest"]
    a.start()
    a.put("bucket/5", b"x")
    assert a.keys("bucket") == ["1", "2", "3", "4", "5"]
    assert a.status()["shed_objects"] == 1
    assert "dropped an object to make room" in a.text() and "key=bucket/0" in a.text()
    a.stop()
    a.flags = ["--max-objects", "5", "--when-full", "class"]
    a.start()
    a.put("bucket/high", b"x", x_godwit_class="9")
    assert a.keys("bucket") == ["2", "3", "4", "5", "high"]
    status, _, _ = a.ask("PUT", "/bucket/low", b"x", {"x-godwit-class": "1"})
    assert status == 507
    assert a.status()["shed_objects"] == 2


def test_a_bounded_spool_stays_within_its_bound(make_agent):
    a = make_agent("--max-bytes", "4MiB", "--when-full", "oldest")
    body = util.blob(50000)
    for i in range(200):
        a.put(f"bucket/{i:03}", body)
    sizes = {entry.name: entry.stat().st_size for entry in os.scandir(os.path.join(a.data, "spool"))}
    assert sizes.pop("cursor") <= 8192 + 65536, "its two slots, and one piece of its list"
    assert sum(sizes.values()) <= 4 * MIB, sizes
    s = a.status()
    assert s["objects"] + s["shed_objects"] == 200 and s["objects"] > 40
    assert "bucket/199" not in a.text()


def test_small_objects_wait_for_company(make_agent):
    a = make_agent("--commit-delay", "30s")
    waiting = [Unix(os.path.join(a.data, "socket")) for _ in range(11)]
    for i, c in enumerate(waiting[:10]):
        c.request("PUT", f"/bucket/{i}", b"reading")
        assert a.status()["accepted_objects"] == 0
    waiting[10].request("PUT", "/bucket/enough", bytes(20000))
    for c in waiting:
        assert c.getresponse().status == 200
        c.close()
    assert a.status()["syncs"] == 1
    a.stop()
    a.flags = ["--commit-delay", "50ms"]
    a.start()
    a.put("bucket/alone", b"reading")


def test_what_never_fits_sheds_nothing(make_agent, tmp_path):
    folder = tmp_path / "in"
    folder.mkdir()
    (folder / "huge").write_bytes(b"x" * (5 << 20))
    a = make_agent("--max-bytes", "4MiB", "--when-full", "oldest", "--watch",
                   str(folder), "--bucket", "files")
    for i in range(3):
        a.put(f"files/{i}", b"kept")
    assert a.ask("PUT", "/files/huge", b"x" * (5 << 20))[0] == 507
    wait_for(lambda: a.status()["watch_refused"] > 0)
    # In chunks, so that nobody knows its length until its end.
    status, body, _ = a.ask("PUT", "/files/huge", iter([b"x" * MIB] * 5))
    assert status == 507 and b"unknown length" in body
    assert a.ask("PUT", "/files/3", iter([b"x" * MIB] * 2))[0] == 200
    assert a.status()["shed_objects"] == 0
    assert a.keys("files") == ["0", "1", "2", "3"]
    a.put("files/large", b"x" * (3 << 20))  # sheds when it must


def writer(a, name, stop, acked, sizes):
    """Put until it fails; each acknowledged key is recorded."""
    rng = random.Random(name)
    c = Unix(os.path.join(a.data, "socket"))
    i = 0
    try:
        while not stop.is_set():
            body = rng.randbytes(rng.choice(sizes))
            c.request("PUT", f"/bucket/{name}-{i}", body)
            r = c.getresponse()
            r.read()
            if r.status != 200:
                return
            acked[f"{name}-{i}"] = body
            i += 1
    except (OSError, http.client.HTTPException):
        pass
    finally:
        c.close()


def test_what_is_acknowledged_survives_kill_9_under_load(make_agent):
    a = make_agent("--max-bytes", "512MiB")
    acked = {}
    rng = random.Random(17)
    for cycle in range(25):
        stop = threading.Event()
        threads = [threading.Thread(
            target=writer, args=(a, f"{cycle}-{n}", stop, acked,
                                 [0, 10, 1000, 5000, 70000, 200000]),
            daemon=True)
            for n in range(6)]
        for t in threads:
            t.start()
        enough = len(acked) + 10  # a busy machine needs longer for them
        util.eventually(lambda: len(acked) >= enough)
        time.sleep(rng.random() * 0.1)
        a.kill()
        stop.set()
        for t in threads:
            t.join()
        a.start()
        have = set(a.keys("bucket"))
        missing = set(acked) - have
        assert not missing, (cycle, sorted(missing)[:5])
        # Nobody was told so, but each was about to be.
        assert len(have - set(acked)) <= 6 * (cycle + 1)
    for key in rng.sample(sorted(acked), 50):
        status, _, fields = a.ask("HEAD", "/bucket/" + key)
        assert (status, int(fields["Content-Length"])) == (200,
                                                          len(acked[key]))
    a.stop()
    out = a.command("verify")
    assert out.returncode == 0, out.stderr


def test_who_is_one_too_many_is_told_and_served_later(make_agent):
    a = make_agent()
    held = [socket.create_connection(("127.0.0.1", a.port), 20)
            for _ in range(300)]
    head, text = held[-1].recv(1000).split(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 503 ") and head.endswith(b" %d" % len(text)) and b"limit is 256" in text
    for s in held:
        s.close()
    request = b"GET /-/ready HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
    util.eventually(lambda: a.raw(request).startswith(b"HTTP/1.1 200 "))
    a.stop()


def test_a_refusal_is_read_after_the_whole_body(make_agent):
    a = make_agent()
    size = 32 * MIB
    head = (f"PATCH /bucket/key HTTP/1.1\r\nHost: a\r\n"
            f"Content-Length: {size}\r\n\r\n").encode()
    with socket.create_connection(("127.0.0.1", a.port), 20) as s:
        s.sendall(head + bytes(size))
        assert s.recv(100).startswith(b"HTTP/1.1 4")
    a.stop()


def test_a_flag_neither_drops_nor_keeps_a_recipient_of_the_file_in_silence(make_agent, tmp_path):
    other = re.search("age1[a-z0-9]+", subprocess.check_output(
        [edge_agent.GODWIT, "identity", "create", "--output", str(tmp_path / "other")], text=True))[0]
    config = tmp_path / "edge.conf"
    config.write_text(f"recipient = {other}\n")
    a = make_agent("--config", str(config), "--recipient", other)
    assert set(a.status()["recipients"]) == {a.recipient, other}
    a.stop()
    refused = a.command("run", "--config", str(config), "--recipient", a.recipient)
    assert refused.returncode == 2 and "name the recipients in one place" in refused.stderr


def test_ls_writes_nothing_that_a_terminal_would_obey(make_agent):
    a = make_agent()
    a.put("inbox/%C3%A4%C2%9B2J%E2%80%AEgpj", b"1")
    assert a.command("ls", "inbox").stdout.endswith(" inbox/\u00e4%C2%9B2J%E2%80%AEgpj\n")
