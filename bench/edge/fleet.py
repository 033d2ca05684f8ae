#!/usr/bin/env python3
"""Times what an operator does with a large fleet, on one server.

usage: GODWIT=build/godwit bench/edge/fleet.py [DEVICES]

The devices are simulated: each enrols with a key of its own by the code of one
group, and every tenth sends a report with its certificate. Prints a table.
"""
import concurrent.futures
import http.client
import json
import pathlib
import ssl
import sys
import tempfile
import threading
import time
from collections.abc import Callable

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests"))
from rig.edge import edge_device  # noqa: E402
from rig.server import Server  # noqa: E402

PEM = serialization.Encoding.PEM
REPORT = json.dumps({"version": "0.1.0", "backlog_objects": 3, "shed": 0,
                     "backlog_bytes": 3000, "delivered": 9000, "skew_ms": 12})
REPORT_EVERY = 10  # each report needs a TLS handshake of its own
own = threading.local()


def connect(store: Server, identity: str | None) -> http.client.HTTPSConnection:
    context = ssl.create_default_context(cafile=store.tls_ca)
    if identity:
        context.load_cert_chain(identity)
    return http.client.HTTPSConnection("127.0.0.1", store.port, context=context)


def post(connection: http.client.HTTPSConnection, path: str, body: str) -> bytes:
    connection.request("POST", "/-/edge/v1/" + path, body)
    reply = connection.getresponse()
    answer = reply.read()
    assert reply.status in (200, 204), answer
    return answer


def enrol(store: Server, code: str) -> tuple[str, bytes]:
    """Enrols a device. Returns its prefix, and its certificate and key as PEM."""
    key = ec.generate_private_key(ec.SECP256R1())
    request = x509.CertificateSigningRequestBuilder(x509.Name([])).sign(
        key, hashes.SHA256()).public_bytes(PEM).decode()
    own.connection = getattr(own, "connection", None) or connect(store, None)
    answer = json.loads(post(own.connection, "enroll", json.dumps(
        {"code": code.split(".")[2], "request": request, "keeps": 1})))
    return answer["settings"]["prefix"], answer["certificate"].encode() + (
        key.private_bytes(PEM, serialization.PrivateFormat.TraditionalOpenSSL,
                          serialization.NoEncryption()))


def join(store: Server, code: str, number: int) -> None:
    _, identity = enrol(store, code)
    if number % REPORT_EVERY == 0:
        with tempfile.NamedTemporaryFile() as file:
            file.write(identity)
            file.flush()
            connection = connect(store, file.name)
        post(connection, "report", REPORT)
        connection.close()


def processor_seconds(store: Server) -> float:
    fields = pathlib.Path(f"/proc/{store.pid}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / 100


def timed(store: Server, what: str, act: Callable[[], bool]) -> None:
    begun, used = time.monotonic(), processor_seconds(store)
    assert act(), what
    print(f"| {what} | {time.monotonic() - begun:.2f} | "
          f"{processor_seconds(store) - used:.2f} |", flush=True)


def measure(store: Server, count: int, policy: str) -> None:
    def edge(*arguments: str) -> str:
        return str(store.cli("edge", *arguments, "--ca", store.tls_ca,
                             timeout=1800).stdout.decode())

    def enrol_all() -> bool:
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            return len(list(pool.map(lambda i: join(store, code, i),
                                     range(count)))) == count

    edge("group", "cams", "--bucket", "sensors", "--recipient", edge_device.AGE)
    code = edge("enroll", "--group", "cams", "--limit", str(count)).split()[-1]
    print(f"| {count:,} devices | seconds | of the server's processor |\n|---|---|---|")
    timed(store, "enrol all, 16 at a time", enrol_all)
    timed(store, "`godwit edge policy --group cams --set`", lambda: f": {count}\n"
          in edge("policy", "--group", "cams", "--set", policy))
    timed(store, "`godwit edge ls`", lambda: edge("ls").count("\n") == count + 1)
    timed(store, "`godwit edge groups`", lambda: f" {count} " in edge("groups"))
    timed(store, "`/-/metrics` with every device",
          lambda: len(store.metrics()) > count)


def main() -> None:
    count = int(sys.argv[1]) if len(sys.argv) > 1 else 10000
    with edge_device.tls_server(("--device-metrics", str(count))) as store, \
            tempfile.NamedTemporaryFile("w") as policy:
        store.client().create_bucket(Bucket="sensors")
        policy.write('{"when_full": "class", "rate": "64K", "hours": "22-6"}')
        policy.flush()
        measure(store, count, policy.name)


if __name__ == "__main__":
    main()
