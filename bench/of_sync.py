"""A repeated `godwit sync` of unchanged files, beside `rclone sync` of the same files.

Each program fills a bucket of its own, because rclone compares a time that it keeps in
each object's metadata. Then they take turns. BENCH_FILES is the number of files.
"""
import os
import pathlib
import resource
import statistics
import subprocess
import tempfile
import time
from contextlib import closing
from typing import Any

from rig.server import GODWIT, Server, environment

FILES = int(os.environ.get("BENCH_FILES", "100000"))
METHOD = f"""{FILES:,} files of about 100 bytes lie in folders of 1,000, in the page cache. One server
answers over plain HTTP on the same cores. Each program first fills a bucket of its own. Then
the programs take turns, and no run writes an object. "rclone" has its default settings, with
which it asks for each object's metadata. "rclone, tuned" adds `--fast-list --update
--use-server-modtime`, so that it compares listings only, as `godwit sync` does. Processor time
is that of the client and, separately, of the server. A ratio is the median of the rounds' ratios."""


def server_seconds(server: Server) -> float:
    fields = pathlib.Path(f"/proc/{server.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def cost(server: Server, command: list[str]) -> list[float]:
    """Returns the seconds that elapse, those of the client and those of the server."""
    def now() -> list[float]:
        used = resource.getrusage(resource.RUSAGE_CHILDREN)
        return [time.perf_counter(), used.ru_utime + used.ru_stime, server_seconds(server)]

    env = environment(AWS_ACCESS_KEY_ID=server.credentials[0],
                      AWS_SECRET_ACCESS_KEY=server.credentials[1])
    before = now()
    subprocess.run(command, env=env, check=True, timeout=1800)
    return [end - start for end, start in zip(now(), before)]


def puts(server: Server) -> float:
    return sum(count for name, count in server.metrics().items()
               if name.startswith("godwit_requests_total")
               and ('"PutObject"' in name or '"CopyObject"' in name))


def clients(server: Server, folder: str) -> dict[str, list[str]]:
    rclone = ["rclone", "sync", folder, ":s3:rclone", "--config", "", "--s3-provider", "Minio",
              "--s3-env-auth", "--s3-endpoint", server.endpoint]
    return {"godwit": [GODWIT, "sync", "--quiet", "--delete", folder, "s3://godwit",
                       "--endpoint", server.endpoint],
            "rclone": rclone,
            "rclone, tuned": [*rclone, "--fast-list", "--update", "--use-server-modtime"]}


def fill(server: Server, folder: str) -> None:
    for i in range(FILES):
        path = pathlib.Path(folder, f"{i // 1000:03}", f"{i:06}.txt")
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"{i:99}\n")
    for name, more in (("godwit", ["--parallel", "64"]),
                       ("rclone", ["--transfers", "64", "--s3-no-head", "--s3-no-check-bucket"])):
        server.cli("mb", name)
        cost(server, clients(server, folder)[name] + more)


def compare(result: Any, server: Server, folder: str, rounds: int) -> None:
    written = puts(server)
    commands = clients(server, folder)
    costs: dict[str, list[list[float]]] = {name: [] for name in commands}
    for _ in range(rounds):
        for name, command in commands.items():
            costs[name].append(cost(server, command))
    assert puts(server) == written >= 2 * FILES
    for i, what in enumerate(("elapsed time", "client's processor time", "server's processor time")):
        for name, runs in costs.items():
            result.measured(f"{name}: {what}", [run[i] for run in runs], "s")
            if name != "godwit" and i < 2:
                result.figure(f"{what}, as a share of that of {name}", statistics.median(
                    ours[i] / theirs[i] for ours, theirs in zip(costs["godwit"], runs)),
                    1, at_least=False)
    version = subprocess.run(["rclone", "version"], capture_output=True, text=True, check=True)
    result.text = [METHOD, "", f"The peer was {version.stdout.splitlines()[0]}. The load average "
                               f"was {os.getloadavg()[0]:.0f} at the end."]
    result.write()


def measure(result: Any, flags: list[str], rounds: int) -> None:
    with tempfile.TemporaryDirectory() as folder, closing(Server(flags=flags)) as server:
        fill(server, folder)
        compare(result, server, folder, rounds)
