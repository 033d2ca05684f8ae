"""`godwit readings` on sealed objects, beside `rclone copy` of the same objects unsealed.

Twenty devices each deliver one object a minute, with six readings. The objects are sealed
here and not by agents, with one segment for each device and seven links of its key chain
for each object. Both clients use TLS, and their own processor time is compared. For the
memory, the same hours are read from ten times as many devices.
"""
import hashlib
import io
import json
import os
import pathlib
import re
import resource
import struct
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Iterator
from typing import Any

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from rig.edge.edge_device import SEALED, STORED, Device, Item, tls_server
from rig.edge.seal_reference import bech32_bytes, expand, extract, hpke_open
from rig.server import GODWIT, environment

DEVICES, LINKS = 20, 7
HOURS = int(os.environ.get("BENCH_HOURS", "24"))
START = 1583280000


def objects(device: int) -> Iterator[tuple[str, bytes]]:
    for minute in range(60 * HOURS):
        first = START + 60 * minute
        lines = "".join(
            time.strftime('{"time":"%Y-%m-%dT%H:%M:%S.000Z","key":"t/1","value":', time.gmtime(t))
            + f'{{"celsius":{(t * 7 + device) % 300 / 10},"humidity":{t % 97},"ok":true}}}}\n'
            for t in range(first, first + 60, 10))
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(first))
        yield f"d{device}/t/{stamp}-{minute:010}.jsonl", lines.encode()


def sealed_items(device: int, key: pathlib.Path, recipient: str) -> Iterator[Item]:
    header = subprocess.run([GODWIT, "seal", "-r", recipient, "--output", "-", "-"], input=b"",
                            check=True, capture_output=True).stdout[12:108]
    private = X25519PrivateKey.from_private_bytes(bech32_bytes(key.read_text().split()[-1]))
    root = hpke_open(private, header[5], AESGCM, header[16:48], b"godwit seal 1 segment",
                     header[:8], header[48:])
    link = extract(hashlib.sha256(header).digest(), root)
    for i, (name, text) in enumerate(objects(device)):
        salt = os.urandom(16)
        okm = expand(extract(salt, extract(link, b"object")), b"godwit seal 1 body\0", 39)
        body = AESGCM(okm[:32]).encrypt(okm[32:] + struct.pack(">IB", 0, 1), text, None)
        head = struct.pack("<4sBBHI", b"GWSE", 1, 0, len(header), i * LINKS)
        yield Item(i + 1, name, head + salt + body, flags=SEALED, segment=header,
                   meta={"readings": "6"})
        for _ in range(LINKS):
            link = extract(link, b"next")


def deliver(store: Any, devices: range, key: pathlib.Path, recipient: str) -> None:
    for number in devices:
        device = Device(store, f"d{number}", "sealed", "--recipient", recipient)
        items = list(sealed_items(number, key, recipient))
        for at in range(0, len(items), 500):
            assert set(device.batch(items[at:at + 500]).values()) == {STORED}
        device.close()


def store_plain(store: Any) -> None:
    for number in range(DEVICES):
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            for name, text in objects(number):
                info = tarfile.TarInfo(name)
                info.size = len(text)
                tar.addfile(info, io.BytesIO(text))
        assert store.raw().request("PUT", "plain", "tar", body=archive.getvalue(), headers={
            "x-amz-meta-snowball-auto-extract": "true"}).status == 200


def cost(command: list[str], env: dict[str, str]) -> tuple[float, float]:
    """Processor seconds, and the peak of resident MiB."""
    before, peak = resource.getrusage(resource.RUSAGE_CHILDREN), 0
    with subprocess.Popen(command, env=env) as process:
        while process.poll() is None:
            found = re.search(r"VmHWM:\s+(\d+)",
                              pathlib.Path(f"/proc/{process.pid}/status").read_text())
            peak = int(found[1]) if found else peak
            time.sleep(0.02)
    assert process.returncode == 0
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, peak / 1024


def gets(store: Any) -> float:
    return sum(count for name, count in store.metrics().items()
               if name.startswith("godwit_requests_total") and '"GetObject"' in name)


def measure(result: Any) -> None:
    with tls_server() as store, tempfile.TemporaryDirectory() as folder:
        key = pathlib.Path(folder, "key")
        recipient = store.cli("identity", "create", "--output", str(key)).stdout.split()[-1]
        env = environment(GODWIT_ENDPOINT=store.endpoint, GODWIT_CA_BUNDLE=store.tls_ca,
                          AWS_ACCESS_KEY_ID=store.credentials[0],
                          AWS_SECRET_ACCESS_KEY=store.credentials[1])
        for bucket in "sealed", "plain":
            store.cli("mb", bucket, "--ca", store.tls_ca)
        deliver(store, range(DEVICES), key, recipient.decode())
        store_plain(store)
        readings = [GODWIT, "readings", "s3://sealed", "--identity", str(key), "--output"]
        first, _ = cost([*readings, f"{folder}/table"], env)
        before = gets(store)
        again, _ = cost([*readings, f"{folder}/table"], env)
        fetched = gets(store) - before
        rclone, _ = cost(["rclone", "copy", ":s3:plain", f"{folder}/copy", "--config", "",
                          "--s3-provider", "Other", "--s3-env-auth", "--s3-endpoint",
                          store.endpoint, "--ca-cert", store.tls_ca], env)
        assert len(list(pathlib.Path(folder, "copy").rglob("*.jsonl"))) == DEVICES * 60 * HOURS
        result.figure("first run: processor time, of rclone's", first / rclone, 0.5, at_least=False)
        result.figure("repeated run: objects fetched", fetched, 0, at_least=False)
        deliver(store, range(DEVICES, 10 * DEVICES), key, recipient.decode())
        large, peak = cost([*readings, f"{folder}/large"], env)
        count = subprocess.run(
            [os.path.join(os.path.dirname(__file__), "../build/duckdb"), "-json", "-c",
             f"SELECT count(celsius) AS n FROM '{folder}/large/*.parquet'"],
            check=True, capture_output=True).stdout
        assert json.loads(count) == [{"n": 10 * DEVICES * 360 * HOURS}]
    result.figure("memory with ten times the devices", peak, 256, at_least=False, unit=" MiB")
    for name, seconds in (("first run", first), ("repeated run", again), ("rclone copy", rclone),
                          ("ten times the devices", large)):
        result.measured(f"{name}: processor time", [seconds], "s")
    result.text += [__doc__.split("\n\n")[1],
                    f"Each ran once, on {HOURS} hours (BENCH_HOURS; a day is the default)."]
    result.write()
