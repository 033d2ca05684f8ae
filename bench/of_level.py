"""The highest rate of small PUTs at which a bucket with a short lifetime stays level in size."""
import contextlib
import json
import statistics
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from peers import bench
from rig.jobs import run_job
from rig.server import Server

FLAGS = ["--segment-bytes", "0", "--lifecycle-interval", "1s"]
SIZE, EXPIRING = "1KiB", "expiring"
GOAL = 0.6
GROWTH_MAX = 0.05  # of the PUTs; less than this is within the noise of a short run
RUN_TIMES = 4  # a run with expiry lasts so many times as long as one without
SAMPLE_SECONDS = 0.25
DRAIN_SECONDS = 10
# A job is overdue after 32 s with this interval, and late 6 s after that (store/health/late_rule.h).
HEAD_START_SECONDS, FORCED_HEAD_START_SECONDS, FINDING_SECONDS = 35, 60, 20

METHOD = f"""One server takes PUTs of {SIZE} over 32 connections, first into a bucket without rules, and then into one whose policy has a maximum
of one second. The job `lifecycle` runs each second, and the store's time is brought up to date four times a second, so that a short run shows the trend.

The first run with expiry sends as fast as the server answers. If the bucket grows, further runs send a fixed share of the rate without expiry, in a burst each second.
A bucket is level if a line fitted to its size, after the first quarter of the run, rises by less than {GROWTH_MAX:.0%} of the rate of PUTs.

The advice `job-late` needs items that have been due for over half a minute. So expiry is paused at first, for {HEAD_START_SECONDS} seconds, and is then resumed while the
PUTs go on at full speed. If the bucket was level even at full speed, no higher rate can be reached, and a pause of {FORCED_HEAD_START_SECONDS} seconds stands in for one."""


class Run(NamedTuple):
    name: str
    puts_per_s: float
    growth_per_s: float

    @property
    def is_level(self) -> bool:
        return self.growth_per_s < GROWTH_MAX * self.puts_per_s


def put(server: Server, bucket: str, seconds: float, requests: int = 0) -> dict[str, float]:
    return bench(server.endpoint, server.credentials, "put", "--bucket", bucket, "--size", SIZE,
                 "--duration", f"{seconds * 1000:.0f}ms", "--requests", str(requests))


def size(server: Server) -> float:
    """Counts the objects of all buckets."""
    return float(server.metrics()["godwit_catalogue_objects"])


def status(server: Server) -> Any:
    return json.loads(server.raw().request("GET", path="/-/status").body)


@contextlib.contextmanager
def sampling(server: Server) -> Iterator[list[tuple[float, float]]]:
    """Gives a list that fills with times and sizes, and keeps the store's time current."""
    samples: list[tuple[float, float]] = []
    ended = threading.Event()

    def sample() -> None:
        while not ended.wait(SAMPLE_SECONDS):
            run_job(server, "timekeeper")
            samples.append((time.monotonic(), size(server)))

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        ended.set()
        thread.join()


def put_at(server: Server, rate: int, seconds: float) -> float:
    """Returns the rate that was reached."""
    began, sent = time.monotonic(), 0.0
    for second in range(1, round(seconds) + 1):
        sent += put(server, EXPIRING, 1, rate)["ops"]
        time.sleep(max(0.0, began + second - time.monotonic()))
    return sent / (time.monotonic() - began)


def run(server: Server, seconds: float, plain_rate: float, share: float | None = None) -> Run:
    empty = size(server)
    with sampling(server) as samples:
        rate = (put(server, EXPIRING, seconds)["ops_per_s"] if share is None
                else put_at(server, round(share * plain_rate), seconds))
        times, sizes = zip(*samples[len(samples) // 4:])
        end = time.monotonic() + DRAIN_SECONDS
        while size(server) > empty and time.monotonic() < end:
            time.sleep(SAMPLE_SECONDS)
    name = "full speed" if share is None else f"{share:g} of the rate without expiry"
    return Run(name, rate, statistics.linear_regression(times, sizes).slope)


def search(server: Server, seconds: float, plain_rate: float) -> list[Run]:
    runs = [run(server, seconds, plain_rate)]
    if not runs[0].is_level:
        # The goal is a least value, so the run aims a little higher.
        runs.append(run(server, seconds, plain_rate, GOAL + 0.02))
        runs.append(run(server, seconds, plain_rate, 0.8 if runs[1].is_level else 0.4))
    return runs


def seconds_to_finding(server: Server, head_start: float) -> float | None:
    """Counts from the end of the pause."""
    server.cli("job", "pause", "lifecycle")
    put(server, EXPIRING, head_start)
    server.cli("job", "resume", "lifecycle")
    began = time.monotonic()
    with sampling(server):
        while time.monotonic() - began < FINDING_SECONDS:
            put(server, EXPIRING, 1)
            if any(found["name"] == "job-late" and EXPIRING in found["says"] for found in status(server)["findings"]):
                return time.monotonic() - began
    return None


def add_expiring_bucket(server: Server) -> None:
    server.cli("bucket", "add", EXPIRING)
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump({"version": 1, "bucket": EXPIRING, "rules": [
            {"name": "short", "retention": {"maximum": "1s", "at_end": "delete"}}]}, file)
        file.flush()
        server.cli("policy", "apply", file.name)
    run_job(server, "lifecycle")


def measure(result: Any) -> None:
    with contextlib.closing(Server(flags=FLAGS)) as server:
        plain = [put(server, "plain", result.seconds)["ops_per_s"] for _ in range(result.rounds)]
        result.measured("PUTs without expiry", plain, "a second")
        plain_rate = statistics.median(plain)
        add_expiring_bucket(server)
        runs = search(server, RUN_TIMES * result.seconds, plain_rate)
        print(*runs, sep="\n", flush=True)
        highest = max((each.puts_per_s for each in runs if each.is_level), default=0)
        result.figure("highest level rate, of the rate without expiry", highest / plain_rate, GOAL)
        after = seconds_to_finding(server, FORCED_HEAD_START_SECONDS if runs[0].is_level else HEAD_START_SECONDS)
    if after is None and not runs[0].is_level:
        raise RuntimeError("the bucket grows at full speed, but the finding job-late did not appear")
    finding = "did not appear, because expiry caught up first" if after is None else f"appeared {after:.0f} s after the pause"
    print(f"  the finding {finding}", flush=True)
    result.text += ["| PUTs | a second | growth, objects a second | level |", "|---|---|---|---|",
                    *(f"| {each.name} | {each.puts_per_s:.0f} | {each.growth_per_s:.0f} | {'yes' if each.is_level else 'no'} |"
                      for each in runs), "", f"The finding {finding}.", "", METHOD]
    result.write()
