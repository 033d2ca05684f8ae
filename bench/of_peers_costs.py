"""What TLS costs Godwit and MinIO in processor time, with one client at a time."""
from __future__ import annotations

import os
import socket
import ssl
import statistics
import subprocess
import time
import urllib.parse
from collections.abc import Callable
from typing import Any

import boto3
import botocore.config

from peers import Peer, ratio, uncache
from server import environment

BUCKET = "costs"
NEW, RESUMED = "a new connection with one GET", "a resumed connection with one GET"
# The most that Godwit should need, as a share of MinIO's time.
GOALS = {"PUT of the large object": 0.8, "GET of the large object, cached": 0.65,
         "GET of the large object, from the disk": 0.7, NEW: 0.5, RESUMED: 0.25}

ABOUT = """\
## Processor time over TLS

This is the server's time in ms for each operation, with one client at a time. curl sends
and gets an object of {mib} MiB. Python's ssl module opens the connections, and gets an object
of 1 KiB on each.
"""


class Client:
    """Asks one store by presigned URLs."""

    def __init__(self, peer: Peer, large: str) -> None:
        assert peer.tls is not None
        self.peer, self.large, self.ca = peer, large, peer.tls.ca
        self.s3 = boto3.client(
            "s3", endpoint_url=peer.endpoint, verify=self.ca, region_name="us-east-1",
            aws_access_key_id=peer.keys[0], aws_secret_access_key=peer.keys[1],
            config=botocore.config.Config(signature_version="s3v4", proxies={},
                                          s3={"addressing_style": "path"}))
        self.s3.create_bucket(Bucket=BUCKET)
        self.s3.put_object(Bucket=BUCKET, Key="small", Body=os.urandom(1024))
        small = urllib.parse.urlsplit(self.url("get_object", "small"))
        self.request = (f"GET {small.path}?{small.query} HTTP/1.1\r\nHost: {small.netloc}\r\n"
                        "Connection: close\r\n\r\n").encode()
        self.context = ssl.create_default_context(cafile=self.ca)
        self.session: ssl.SSLSession | None = None

    def url(self, operation: str, key: str) -> str:
        return str(self.s3.generate_presigned_url(operation, {"Bucket": BUCKET, "Key": key},
                                                  ExpiresIn=86400))

    def curl(self, operation: str, *flags: str) -> None:
        subprocess.run(["curl", "-sSf", "--http1.1", "--cacert", self.ca, "-o", os.devnull,
                        *flags, self.url(operation, "large")],
                       check=True, timeout=600, env=environment())

    def connect(self, resume: bool) -> None:
        with socket.create_connection(("127.0.0.1", self.peer.port), 30) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self.context.wrap_socket(plain, server_hostname="127.0.0.1",
                                          session=self.session if resume else None) as tls:
                tls.sendall(self.request)
                answer = b"".join(iter(lambda: tls.recv(65536), b""))
                if not answer.startswith(b"HTTP/1.1 200") or tls.session_reused != resume:
                    raise RuntimeError(f"{self.peer.name}: resumed: {tls.session_reused}, "
                                       f"{answer[:200]!r}")
                self.session = tls.session

    def cpu_ms(self, operation: Callable[[], None], seconds: float) -> float:
        """The server's time for each @operation, which is repeated for @seconds."""
        clock = ~self.peer.pid << 3 | 2  # what clock_getcpuclockid gives on Linux
        count, before, end = 0, time.clock_gettime(clock), time.monotonic() + seconds
        while count == 0 or time.monotonic() < end:
            operation()
            count += 1
        return (time.clock_gettime(clock) - before) * 1000 / count

    def round(self, seconds: float) -> list[float]:
        """A figure for each of GOALS."""
        put = self.cpu_ms(lambda: self.curl("put_object", "-T", self.large), seconds)
        files = self.peer.large_files()

        def get(dropped: list[str]) -> None:
            uncache(dropped)
            self.curl("get_object")
        from_disk = self.cpu_ms(lambda: get(files), seconds)
        return [put, self.cpu_ms(lambda: get([]), seconds), from_disk,
                self.cpu_ms(lambda: self.connect(False), seconds),
                self.cpu_ms(lambda: self.connect(True), seconds)]


def measure(result: Any, pair: list[Peer], rounds: int, seconds: float,
            large_bytes: int) -> list[str]:
    """Gives @result the ratios of @pair, Godwit and MinIO, and returns the times."""
    large = os.path.join(os.path.dirname(pair[0].folder), "large")
    with open(large, "wb") as file:
        block = os.urandom(1 << 20)
        file.writelines(block for _ in range(large_bytes >> 20))
    clients = [Client(peer, large) for peer in pair]
    turns = [[client.round(seconds) for client in clients] for _ in range(rounds)]
    os.unlink(large)
    for client in clients:
        client.s3.delete_object(Bucket=BUCKET, Key="large")
    ours, theirs = ({case: [turn[who][at] for turn in turns] for at, case in enumerate(GOALS)}
                    for who in (0, 1))
    lines = [ABOUT.format(mib=large_bytes >> 20), "| | Godwit | MinIO |", "|---|---|---|"]
    for case, goal in GOALS.items():
        result.figure(f"{case}: processor time over TLS, to MinIO's",
                      ratio(ours[case], theirs[case]), goal, at_least=False)
        lines.append(f"| {case} | {statistics.median(ours[case]):.4g} "
                     f"| {statistics.median(theirs[case]):.4g} |")
    result.figure(f"{RESUMED}: processor time over TLS, to MinIO's for a new one",
                  ratio(ours[RESUMED], theirs[NEW]), GOALS[RESUMED], at_least=False)
    return [*lines, ""]
