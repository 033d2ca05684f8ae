"""What replication costs the clients, and how fast a link catches up: two servers
on this machine, a bucket with a link and one without, taking turns."""
import contextlib
import json
import os
import signal
import time
from collections.abc import Iterator
from typing import Any

from peers import bench, ratio
from rig.server import Server

OBJECTS, OBJECT_BYTES = 2000, 64 << 10
BUCKETS = ("plain", "linked", "existing", "copied")


def add_remote(server: Server, name: str, url: str, keys: tuple[str, str]) -> None:
    secret = os.path.join(server.data, "remote-secret")
    with open(secret, "w", encoding="ascii") as file:
        file.write(keys[1])
    server.cli("remote", "add", name, "--url", url, "--access-key", keys[0],
               "--secret-file", secret)


@contextlib.contextmanager
def two_servers(flags: list[str]) -> Iterator[tuple[Server, Server]]:
    with contextlib.closing(Server(flags=flags)) as here, \
            contextlib.closing(Server(flags=flags)) as there:
        for s3 in (here.client(), there.client()):
            for bucket in BUCKETS:
                s3.create_bucket(Bucket=bucket)
                s3.put_bucket_versioning(
                    Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        add_remote(here, "there", there.endpoint, there.credentials)
        yield here, there


def put(server: Server, bucket: str, seconds: float) -> dict[str, float]:
    return bench(server.endpoint, server.credentials, "put", "--bucket", bucket,
                 "--duration", f"{seconds * 1000:.0f}ms")


def await_idle(server: Server) -> None:
    """Asks by HTTP: starting `godwit link ls` so often would slow the link down."""
    raw = server.raw()
    while any(link["owed"] > 0 or link["existing"] != "done" for link in
              json.loads(raw.request("GET", path="/-/links").body)["links"]):
        time.sleep(0.05)


def catch_up(here: Server, there: Server) -> tuple[float, float]:
    """Returns the objects a second of a link and of godwit cp."""
    bench(here.endpoint, here.credentials, "get", "--bucket", "existing", "--size",
          str(OBJECT_BYTES), "--objects", str(OBJECTS), "--duration", "10ms")
    start = time.monotonic()
    here.cli("link", "add", "existing", "there")
    await_idle(here)
    linked = time.monotonic()
    profiles = os.path.join(here.data, "profiles")
    with open(profiles, "w", encoding="ascii") as file:
        file.write(f"[there]\naws_access_key_id = {there.credentials[0]}\n"
                   f"aws_secret_access_key = {there.credentials[1]}\n"
                   f"endpoint_url = {there.endpoint}\n")
    here.cli("cp", "-r", "--to-profile", "there", "s3://existing/", "s3://copied/",
             env={"AWS_SHARED_CREDENTIALS_FILE": profiles})
    return OBJECTS / (linked - start), OBJECTS / (time.monotonic() - linked)


def one_round(flags: list[str], seconds: float) -> dict[str, float]:
    with two_servers(flags) as (here, there):
        by_link, by_cp = catch_up(here, there)
        plain = put(here, "plain", seconds)
        here.cli("link", "add", "linked", "there")
        os.kill(there.pid, signal.SIGSTOP)  # so that it takes none of this machine's processors
        queued = put(here, "linked", seconds)
        os.kill(there.pid, signal.SIGCONT)
        busy = put(here, "plain", seconds)
    return {"PUT 4 KiB, no link": plain["ops_per_s"],
            "PUT 4 KiB, linked to a remote that hangs": queued["ops_per_s"],
            "64 KiB objects by a new link": by_link,
            "64 KiB objects by godwit cp": by_cp,
            "p99 of PUT, links idle": plain["p99_ms"],
            "p99 of PUT, a link catches up": busy["p99_ms"]}


def measure(result: Any, flags: list[str], rounds: int, seconds: float) -> None:
    got = [one_round(flags, seconds) for _ in range(rounds)]
    series = {name: [one[name] for one in got] for name in got[0]}
    for name, values in series.items():
        result.measured(name, values, "ms" if name.startswith("p99") else "/s")
    plain, queued, by_link, by_cp, idle, busy = series.values()
    result.figure("PUT rate, linked / not linked", ratio(queued, plain), 0.95)
    result.figure("catching up / godwit cp", ratio(by_link, by_cp), 0.8)
    result.figure("clients' p99, catching up / idle", ratio(busy, idle), 1.2,
                  at_least=False)
    result.text += ["Both servers and the load share this machine's processors and disk. So the",
                    "clients' p99 includes the work of the remote, too. A linked PUT also writes",
                    "its row of the backlog.", ""]
    result.write()
