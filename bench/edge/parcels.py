#!/usr/bin/env python3
"""Times a parcel's way to twenty devices, beside twenty parallel curl downloads.

usage: GODWIT=build/godwit bench/edge/parcels.py

All use one server, TLS and the loopback. The agents are timed from their start until
each has the file in its folder. Prints a table with a row for each round.
"""
import os
import pathlib
import resource
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests"))
from rig.edge import edge_device  # noqa: E402
from rig import util  # noqa: E402
from rig.edge.edge_agent import EDGE, enroll  # noqa: E402
from rig.edge.edge_updates import Owner  # noqa: E402
from rig.server import Server  # noqa: E402

DEVICES, SIZE, ROUNDS = 20, 50 << 20, 2


def processor_seconds(store: Server) -> float:
    """Of the server, and of the children that have ended."""
    fields = pathlib.Path(f"/proc/{store.pid}/stat").read_text().split()
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (int(fields[13]) + int(fields[14])) / 100 + children.ru_utime + children.ru_stime


def timed(store: Server, commands: list[list[str]], files: list[pathlib.Path]) -> str:
    """Runs the commands until they end, or until all @files exist."""
    begun, used = time.monotonic(), processor_seconds(store)
    running = [subprocess.Popen(c, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
               for c in commands]
    try:
        util.eventually(lambda: all(f.exists() for f in files) if files
                        else all(p.poll() == 0 for p in running), timeout=300, every=0.05)
        seconds = time.monotonic() - begun
    finally:
        for process in running:
            process.terminate()
            process.wait()
    return f"{seconds:.1f} / {processor_seconds(store) - used:.1f}"


def measure(store: Server, top: pathlib.Path) -> None:
    s3, owner, out = store.client(), Owner(top), top / "out"
    for bucket in "sensors", "releases":
        s3.create_bucket(Bucket=bucket)
    (top / "models").mkdir()
    (top / "models/model").write_bytes(os.urandom(SIZE))
    edge_device.edge(store, "group", "cams", "--bucket", "sensors", "--recipient", edge_device.AGE)
    code = edge_device.edge(store, "enroll", "--group", "cams", "--limit", str(DEVICES)).split()[-1]
    for i in range(DEVICES):
        assert enroll(top / f"data{i}", store.endpoint, code).returncode == 0
    edge_device.edge(store, "send", "--group", "cams", "--key", owner.path,
                     "--store", "s3://releases/", "--folder", str(top / "models"))
    key = max(s3.list_objects_v2(Bucket="releases")["Contents"], key=lambda o: o["Size"])["Key"]
    url = s3.generate_presigned_url("get_object", {"Bucket": "releases", "Key": key})
    curl = 'curl -sf --noproxy "*" --cacert "$0" -o "$1" "$2"'

    def curls(script: str) -> list[list[str]]:
        return [["sh", "-c", script, store.tls_ca, f"{out}/{i}", url] for i in range(DEVICES)]

    agents = [[EDGE, "run", "--data", f"{top}/data{i}", "--update-key", owner.public,
               "--receive", f"{out}/{i}"] for i in range(DEVICES)]
    print("| agents | curl | curl, sha256sum and sync |\n|---|---|---|")
    for _ in range(ROUNDS):
        cells = []
        for commands, files in [(agents, [out / f"{i}/current/model" for i in range(DEVICES)]),
                                (curls(curl), []),
                                (curls(curl + ' && sha256sum "$1" && sync "$1"'), [])]:
            out.mkdir()
            cells.append(timed(store, commands, files))
            shutil.rmtree(out)
        print(f"| {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    with edge_device.tls_server() as server, tempfile.TemporaryDirectory() as folder:
        measure(server, pathlib.Path(folder))
