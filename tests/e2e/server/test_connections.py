"""Goal: a server goes on serving. Limits of connections are those that --help
names, who is over one is told at once, and all are served again when there is
room; an answer is read whole although the client still sends; nobody waits for a
server that stops. Method: sockets, TLS by Python's ssl, and nginx with its default
settings in front."""
import http.client
import os
import select
import signal
import socket
import ssl
import time

import pytest

from rig import libraries
from rig.nginx import nginx
from rig.s3.s3http import head_bytes
from rig.server import Server
from rig.s3.sigv4 import UNSIGNED
from rig.util import MIB, blob, eventually, need, preload

READY = b"GET /-/ready HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"


def connect(s, timeout=20):
    sock = socket.create_connection(("127.0.0.1", s.port), timeout)
    if s.tls_ca:
        context = ssl.create_default_context(cafile=s.tls_ca)
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        sock = context.wrap_socket(sock, server_hostname="127.0.0.1",
                                   suppress_ragged_eofs=False)
    return sock


def whole_answer(sock):
    """All that comes until the end; any reset, or an end of the connection
    without one of TLS, is an error."""
    out = b""
    while True:
        data = sock.recv(1 << 16)
        if not data:
            return out
        out += data


def status_of(answer):
    assert answer.startswith(b"HTTP/1.1 "), answer[:200]
    return int(answer[9:12])


# ---- limits ----

def hold(s, count, least):
    """Connections that ask nothing, of which at least so many are refused: those
    that are held, and the others."""
    every = [socket.create_connection(("127.0.0.1", s.port), 20)
             for _ in range(count)]
    eventually(lambda: len(select.select(every, [], [], 0)[0]) >= least)
    refused = select.select(every, [], [], 0)[0]
    return [sock for sock in every if sock not in refused], refused


def release(held, refused):
    for sock in held + refused:
        sock.close()


@pytest.mark.parametrize("flag,others", (("--connections", False),
                                         ("--connections-per-ip", True)))
def test_limits_are_of_the_process(make_server, flag, others):
    s = make_server(flag, "20", "--io-threads", "4")
    raw = s.raw()
    watcher = raw.connect()  # it stays open, because one that was closed counts for a while

    def is_alone():
        page = raw.request("GET", path="/-/metrics", sign=False, connection=watcher).body
        return b"\ngodwit_connections 1\n" in page

    for _ in range(3):
        eventually(is_alone)
        held, refused = hold(s, 24, 5)
        assert len([watcher, *held]) == 20, "not the limit that was given"
        for sock in refused:
            answer = whole_answer(sock)
            assert status_of(answer) == 503 and b"SlowDown" in answer
        with socket.create_connection(("127.0.0.1", s.port), 20,
                                      ("127.0.0.2", 0)) as other:
            other.sendall(READY)
            assert status_of(whole_answer(other)) == (200 if others else 503)
        release(held, refused)
        eventually(lambda: s.health("ready") == 200)
        assert [s.health("ready") for _ in range(40)] == [200] * 40
    watcher.close()
    assert s.metrics()["godwit_connections_refused_total"] >= 15
    assert "connections refused" in s.log(1000)


class FewFiles(Server):
    """May open @files, and no more."""
    files = 160

    def command(self, *more):
        return [need("prlimit"), f"--nofile={self.files}:{self.files}",
                *super().command(*more)]


def test_a_process_without_descriptors_serves_again(tmp):
    s = FewFiles(data=tmp, flags=["--io-threads", "2"])
    try:
        for _ in range(3):
            held, refused = hold(s, 170, 1)
            assert len(held) > 20
            release(held, refused)
            eventually(lambda: s.health("ready") == 200)
            assert [s.health("ready") for _ in range(20)] == [200] * 20
    finally:
        s.close()


def test_connections_that_are_refused_leave_descriptors_for_drives(tmp):
    s = FewFiles(data=tmp, flags=["--io-threads", "2"], start=False)
    s.files = 400
    s.start()
    try:
        raw = s.raw()
        connection = raw.connect()
        assert raw.request("PUT", "bkt").status == 200
        body = blob(9 * MIB)
        assert raw.put("bkt", "k", body, connection=connection).status == 200
        held = [connect(s) for _ in range(800)]
        for n in range(4):
            reply = raw.put("bkt", f"k{n}", body, connection=connection)
            assert reply.status == 200, reply.body
        release(held, [connection])
    finally:
        s.close()


def watched_by_each_epoll(s, socks):
    """How many of these connections each epoll of the server watches, if any."""
    ports = {(s.port, sock.getsockname()[1]) for sock in socks}
    with open(f"/proc/{s.pid}/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table][1:]
    inodes = {f"ino:{int(row[9]):x}" for row in rows
              if (int(row[1][-4:], 16), int(row[2][-4:], 16)) in ports}
    counts = []
    for fd in os.listdir(f"/proc/{s.pid}/fdinfo"):
        try:
            with open(f"/proc/{s.pid}/fdinfo/{fd}", encoding="ascii") as info:
                counts.append(len(inodes.intersection(info.read().split())))
        except FileNotFoundError:  # it was closed meanwhile
            pass
    return [count for count in counts if count > 0]


def test_loops_take_connections_in_turn(make_server):
    s = make_server("--io-threads", "4", "--header-timeout", "1h")
    socks = []
    for _ in range(24):
        socks.append(connect(s))
        socks[-1].sendall(b"GET /-/live HTTP/1.1\r\nHost: a\r\n\r\n")
        assert status_of(socks[-1].recv(4096)) == 200
    eventually(lambda: watched_by_each_epoll(s, socks) == [6] * 4)
    for sock in socks:
        sock.close()


# ---- answers to who still sends ----

@pytest.fixture(scope="module", params=("http", "https"))
def store(request, tmp_path_factory):
    data = str(tmp_path_factory.mktemp("store"))
    https = request.param == "https"
    s = Server(data=data, flags=["--tls", "auto"] if https else [],
               tls_ca=os.path.join(data, "identity/ca.crt") if https else None)
    assert s.raw().request("PUT", "bkt").status == 200
    yield s
    s.close()


def refused_put(s, size, chunked=False, bucket="nosuch", headers=(), sign=True):
    raw = s.raw()
    path = f"/{bucket}/k"
    head = (raw.signed_head("PUT", path, headers, UNSIGNED) if sign
            else [("Host", raw.netloc)])
    head.append(("Transfer-Encoding", "chunked") if chunked
                else ("Content-Length", str(size)))
    return head_bytes("PUT", path, head)


@pytest.mark.parametrize("chunked", (False, True))
@pytest.mark.parametrize("why,status", (("nosuch", 404), ("unsigned", 403),
                                        ("digest", 400)))
def test_a_refusal_is_read_after_the_whole_body(store, why, status, chunked):
    """As by clients that read when they have sent all."""
    size = 40 * MIB
    head = refused_put(store, size, chunked,
                       "nosuch" if why == "nosuch" else "bkt",
                       [("Content-MD5", "nonsense")] if why == "digest" else (),
                       why != "unsigned")
    block = bytes(MIB)
    with connect(store) as sock:
        sock.sendall(head)
        for _ in range(size // MIB):
            sock.sendall(b"%x\r\n%s\r\n" % (MIB, block) if chunked else block)
        if chunked:
            sock.sendall(b"0\r\n\r\n")
        answer = whole_answer(sock)
    assert status_of(answer) == status, answer
    assert answer.endswith(b"</Error>")


def test_an_error_in_the_middle_of_a_body_is_told_at_once(store):
    """A chunk that is none, with most of the body to come: who looks is told
    before that is sent, and who does not is told after."""
    raw = store.raw()
    size = 40 * MIB
    headers = [("Content-Encoding", "aws-chunked"),
               ("x-amz-decoded-content-length", str(size - 1000))]
    head = raw.signed_head("PUT", "/bkt/k", headers,
                           "STREAMING-UNSIGNED-PAYLOAD-TRAILER")
    head.append(("Content-Length", str(size)))
    begin = head_bytes("PUT", "/bkt/k", head) + b"this is no chunk\r\n" * 1000
    with connect(store) as sock:
        sock.sendall(begin)
        answer = whole_answer(sock)
        assert status_of(answer) == 400, answer
        assert b"Connection: close" in answer
    with connect(store) as sock:
        sock.sendall(begin + bytes(size - 18000))
        assert status_of(whole_answer(sock)) == 400
    assert raw.get("bkt", "k").status == 404


def test_small_bodies_that_are_refused_keep_the_connection(store):
    raw = store.raw()
    connection = raw.connect()
    for _ in range(3):
        reply = raw.put("nosuch", "k", b"x" * 1000, connection=connection)
        assert reply.status == 404
        sock = connection.sock
        assert sock is not None
    connection.close()


@pytest.mark.parametrize("size", (100000, 20 * MIB))
def test_refusals_pass_through_nginx(store, tmp_path, size):
    """A connection that is cut would count as a failure of the server, and
    take it out of service for everybody."""
    with nginx(tmp_path, store) as port:
        for _ in range(5):
            connection = http.client.HTTPConnection("127.0.0.1", port,
                                                    timeout=30)
            connection.request("PUT", "/bkt/k", bytes(size))
            reply = connection.getresponse()
            assert reply.status == 403, reply.read()
            assert b"AccessDenied" in reply.read()
            connection.request("GET", "/-/ready")
            assert connection.getresponse().status == 200
            connection.close()


# ---- the ends of connections ----

@pytest.mark.parametrize("slow", (False, True))
def test_tls_says_when_it_ends(store, slow):
    """Also when the client has not yet taken what came before."""
    raw = store.raw()
    body = blob(12 * MIB if slow else 1000)
    assert raw.put("bkt", "large", body).status == 200
    head = raw.signed_head("GET", "/bkt/large") + [("Connection", "close")]
    with connect(store) as sock:
        sock.sendall(head_bytes("GET", "/bkt/large", head))
        if slow:
            time.sleep(1)
        answer = whole_answer(sock)  # an SSLEOFError if TLS does not end
    assert answer.endswith(body)


def test_who_connects_while_it_stops_does_not_wait(make_server):
    s = make_server()
    raw = s.raw()
    assert raw.request("PUT", "bkt").status == 200
    body = blob(300000)
    head = raw.signed_head("PUT", "/bkt/k", (), UNSIGNED)
    head.append(("Content-Length", str(len(body))))
    with connect(s) as held, connect(s) as quiet:
        held.sendall(head_bytes("PUT", "/bkt/k", head) + body[:1000])
        time.sleep(0.2)
        s.process.send_signal(signal.SIGTERM)
        quiet.sendall(READY)  # it was accepted: it is answered
        assert status_of(whole_answer(quiet)) in (200, 503)

        def is_closed():
            try:
                with socket.create_connection(("127.0.0.1", s.port), 5) as late:
                    late.sendall(READY)
                    late.settimeout(5)
                    assert late.recv(100), "connected, and nobody answers"
                return False
            except (ConnectionRefusedError, ConnectionResetError):
                return True
        eventually(is_closed, timeout=5)
        held.sendall(body[1000:])
        assert status_of(whole_answer(held)) == 200
    assert s.process.wait(20) == 0
    s.process = None


def test_a_request_that_comes_as_it_stops_ends_nothing(tmp_path, make_server):
    """One that a worker would have, on a connection that was idle."""
    library = libraries.build(os.path.join(os.path.dirname(__file__), "slow_loop.c"), tmp_path)
    slow = tmp_path / "slow"
    s = make_server("--io-threads", "1",
                    env={"LD_PRELOAD": preload(library), "GODWIT_TEST_SLOW": str(slow)})
    raw = s.raw()
    assert raw.request("PUT", "bkt").status == 200
    head = raw.signed_head("PUT", "/bkt/k", (), UNSIGNED)
    put = head_bytes("PUT", "/bkt/k", head + [("Content-Length", "1")]) + b"x"
    idle = [connect(s) for _ in range(4)]
    for sock in idle:
        sock.sendall(put)
        assert status_of(sock.recv(4096)) == 200
    slow.touch()
    s.process.send_signal(signal.SIGTERM)
    for sock in idle:
        time.sleep(0.1)
        try:
            sock.sendall(put)
        except OSError:  # it has ended
            pass
    assert s.process.wait(20) == 0, s.log()
    s.process = None
    for sock in idle:
        sock.close()


# ---- answers without a body ----

def heads(s, method, path, headers=()):
    """Headers of the answer, and what came behind them."""
    raw = s.raw()
    head = raw.signed_head(method, path, headers) + [("Connection", "close")]
    with connect(s) as sock:
        sock.sendall(head_bytes(method, path, head))
        answer = whole_answer(sock)
    lines, _, body = answer.partition(b"\r\n\r\n")
    fields = dict(line.decode().lower().split(": ", 1)
                  for line in lines.split(b"\r\n")[1:])
    return status_of(answer), fields, body


def test_nothing_follows_an_answer_without_a_body(store):
    """What follows is the next answer on the same connection."""
    raw = store.raw()
    tag = raw.put("bkt", "there", b"x").headers["etag"]
    with connect(store) as sock:
        for method, path, more, status in (
                ("HEAD", "/bkt", [], 200),
                ("HEAD", "/bkt/there", [], 200),
                ("HEAD", "/bkt/missing", [], 404),
                ("HEAD", "/nosuch", [], 404),
                ("HEAD", "/-/ready", [], 200),
                ("HEAD", "/bkt/there", [("If-None-Match", tag)], 304),
                ("GET", "/bkt/there", [("If-None-Match", tag)], 304),
                ("DELETE", "/bkt/there", [], 204)):
            head = raw.signed_head(method, path, more)
            sock.sendall(head_bytes(method, path, head))
            # The next answer shows where this one ends.
            sock.sendall(head_bytes("GET", "/-/live", [("Host", raw.netloc)]))
            answers = b""
            while not answers.endswith(b"\r\n\r\nlive\n"):
                data = sock.recv(1 << 16)
                assert data, (path, answers)
                answers += data
            first, second = answers.split(b"\r\n\r\n", 1)
            assert status_of(first) == status, (path, answers)
            assert second.startswith(b"HTTP/1.1 200 "), (path, answers)


def test_lengths_of_answers_without_a_body(store):
    """RFC 9110, 8.6: HEAD tells the length of what a GET has; 304 that of the
    200, or none; 204 none."""
    raw = store.raw()
    data = blob(5000)
    tag = raw.put("bkt", "there", data).headers["etag"]
    for path in ("/bkt/there", "/bkt/missing", "/nosuch", "/nosuch/k",
                 "/-/ready", "/-/console", "/-/nothing"):
        status, get, body = heads(store, "GET", path)
        got, head, none = heads(store, "HEAD", path)
        assert (got, none) == (status, b""), path
        assert head.get("content-length") in (None, get["content-length"]), path
        assert int(get["content-length"]) == len(body), path
    assert heads(store, "HEAD", "/bkt/there")[1]["content-length"] == "5000"
    for method in ("GET", "HEAD"):
        status, fields, body = heads(store, method, "/bkt/there",
                                     [("If-None-Match", tag)])
        assert (status, body) == (304, b"")
        assert fields.get("content-length") in (None, "5000")
    page = heads(store, "GET", "/-/console")[1]
    status, fields, body = heads(store, "GET", "/-/console",
                                 [("If-None-Match", page["etag"])])
    assert (status, body) == (304, b"")
    assert fields.get("content-length") in (None, page["content-length"])
    status, fields, body = heads(store, "DELETE", "/bkt/there")
    assert (status, body) == (204, b"")
    assert not {"content-length", "transfer-encoding"} & set(fields)
