"""What TLS costs Godwit and MinIO in processor time, with one client at a time."""
import os
import statistics
import subprocess
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import boto3
import botocore.config

from peers import Peer, ratio, uncache
from rig.server import environment
from threads import process_seconds

BUCKET = "costs"
CONNECTIONS = 200  # of one curl
NEW, RESUMED = "a new connection with one GET", "a resumed connection with one GET"
X25519 = ", offering only X25519"
# The most that Godwit should need, as a share of MinIO's time.
GOALS = {"PUT of the large object": 0.8, "GET of the large object, cached": 0.65,
         "GET of the large object, from the disk": 0.7, NEW: 0.5, RESUMED: 0.25,
         NEW + X25519: 0.5, RESUMED + X25519: 0.25}

ABOUT = """\
This is the server's time in ms for each operation of one curl. The large object has {mib} MiB,
and the GET on a new or resumed connection is for 1 KiB. curl offers the curves that the system's
openssl.cnf names, unless a row says otherwise. If that file puts a costly curve first, the two
rows differ, and Godwit spends a round trip to ask for X25519.

The ratios for the large object depend on the machine, because most of the work is the same in
both stores. In a profile of Godwit on an AMD EPYC (`perf record -e cpu-clock`), a PUT spends 45%
of its time on the MD5 of the ETag, 19% in the kernel, 13% in GnuTLS, and 11% on CRCs and parity.
A cached GET spends 48% in the kernel, 28% in GnuTLS, 9% on copies, and 4% on CRCs. So the ratios
approach 1 where MD5, the cipher or the kernel's copies are slow beside the rest. Virtual machines
have given 0.75 to 1.07 for the PUT, and 0.72 to 1.02 for the cached GET, so expect about MinIO's cost.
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

    def url(self, operation: str, key: str) -> str:
        return str(self.s3.generate_presigned_url(operation, {"Bucket": BUCKET, "Key": key},
                                                  ExpiresIn=86400))

    def curl(self, *words: str) -> str:
        return subprocess.run(["curl", "-sSf", "--http1.1", "--cacert", self.ca, "-o", os.devnull,
                               *words], check=True, timeout=600, env=environment(),
                              capture_output=True, text=True).stderr

    def put(self) -> None:
        self.curl("-T", self.large, self.url("put_object", "large"))

    def get(self, dropped: list[str]) -> None:
        uncache(dropped)
        self.curl(self.url("get_object", "large"))

    def connect(self, resume: bool, *flags: str) -> None:
        """Opens CONNECTIONS in a row. Only the first of resumed ones is new."""
        said = self.curl("-v", "-H", "Connection: close", *flags,
                         "--sessionid" if resume else "--no-sessionid",
                         f"{self.url('get_object', 'small')}#[1-{CONNECTIONS}]")
        new = said.count("(IN), TLS handshake, Certificate (11)")
        if new != (1 if resume else CONNECTIONS):
            raise RuntimeError(f"{self.peer.name}: {new} of {CONNECTIONS} handshakes were full")

    def cpu_ms(self, operation: Callable[[], None], seconds: float) -> float:
        """The server's time for each @operation, which is repeated for @seconds."""
        count, before, end = 0, process_seconds(self.peer.pid), time.monotonic() + seconds
        while count == 0 or time.monotonic() < end:
            operation()
            count += 1
        return (process_seconds(self.peer.pid) - before) * 1000 / count

    def round(self, seconds: float) -> list[float]:
        """A figure for each of GOALS."""
        put = self.cpu_ms(self.put, seconds)
        from_disk = self.cpu_ms(partial(self.get, self.peer.large_files()), seconds)
        self.get([])  # Godwit caches a large object only at its second read.
        return [put, self.cpu_ms(partial(self.get, []), seconds), from_disk,
                *[self.cpu_ms(partial(self.connect, resume, *flags), seconds) / CONNECTIONS
                  for flags in ((), ("--curves", "X25519")) for resume in (False, True)]]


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
