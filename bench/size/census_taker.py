"""Runs the steps of the census on a filled store, and keeps what each one costs."""
import contextlib
import json
import re
import shlex
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from rig import ROOT
from rig.server import GODWIT, Server, environment
from rig.util import eventually
from size import costs
from size.costs import Cost
from size.filled import Filled

HOUR = 3600
MIB = 1 << 20
LASTING = "link-|backup-needed"  # alarms that the backlog and the steps raise on purpose
JOBS = re.findall(r"^    X\((\w+)\)", (ROOT / "store/jobs/jobs.h").read_text(), re.M)


def figure(value: float) -> str:
    return f"{value:,.0f}" if value >= 10 else f"{value:.1f}" if value >= 0.05 else "0"


@dataclass
class Row:
    cost: Cost = Cost()
    memory_bytes: int | None = None  # a job has none of its own
    seconds: float = 0
    silent_seconds: float | None = None  # of a command
    note: str = ""

    def cells(self) -> list[str]:
        return [figure(self.cost.read / MIB), figure(self.cost.written / MIB),
                figure(self.cost.seconds),
                "-" if self.memory_bytes is None else figure(self.memory_bytes / MIB),
                "-" if self.silent_seconds is None else figure(self.silent_seconds)]


@dataclass
class Census:
    store: Filled
    rows: dict[str, Row] = field(default_factory=dict)
    operations: set[str] = field(default_factory=set)  # that the servers have served
    jobs: dict[int, dict[str, Cost]] = field(default_factory=dict)  # by the server's process
    facts: list[str] = field(default_factory=list)

    def _used(self, with_jobs: bool) -> dict[int, Cost]:
        used = {}
        for server in self.store.running():
            self.jobs[server.pid] = costs.of_threads(server.pid, JOBS)
            used[server.pid] = costs.of_process(server.pid) - sum(
                () if with_jobs else self.jobs[server.pid].values(), Cost())
        return used

    @contextlib.contextmanager
    def step(self, name: str, with_jobs: bool = True) -> Iterator[Row]:
        """Adds to the row what all servers use meanwhile, and the most that one of them grows."""
        row, before, began = Row(), self._used(with_jobs), time.monotonic()
        for pid in before:
            costs.forget_peak(pid)
        memory = {pid: costs.peak_bytes(pid) for pid in before}
        yield row
        row.seconds = time.monotonic() - began
        for pid, cost in self._used(with_jobs).items():
            row.cost += cost - before.get(pid, Cost())
            row.memory_bytes = max(row.memory_bytes or 0,
                                   costs.peak_bytes(pid) - memory.get(pid, 0))
        self.rows[name] = row
        print(f"  {name}: {row.seconds:.1f} s |", " | ".join(row.cells()), row.note, flush=True)

    def command(self, line: str, then: Callable[[], object] | None = None,
                server: Server | None = None, **words: str) -> str:
        """Runs `godwit @line`, and returns the end of its output. With @then, the step lasts until
        that is true, and includes the jobs. @words fill the {fields} of @line."""
        server = server or self.store.first
        access, secret = server.credentials
        env = environment(GODWIT_ENDPOINT=server.endpoint, AWS_ACCESS_KEY_ID=access,
                          AWS_SECRET_ACCESS_KEY=secret)
        arguments = shlex.split(line.format(DATA=server.data, **words))
        with self.step("`" + re.sub("[{}]", "", line) + "`", with_jobs=then is not None) as row:
            ran = costs.run([GODWIT, *arguments], env, self.store.folder)
            row.cost, row.memory_bytes = ran.cost, ran.peak_bytes
            row.silent_seconds = ran.silent_seconds
            if ran.status != 0:
                row.note = f"exits with {ran.status}"
                print(ran.output[-300:], ran.errors[-300:], flush=True)
            elif then is not None:
                eventually(then, HOUR, 0.5, line)
        return ran.output

    def ask(self, path: str, server: Server | None = None) -> dict:
        reply = (server or self.store.first).raw().request("GET", path=path, timeout=HOUR)
        return json.loads(reply.body) if reply.status == 200 else {}

    def unrest(self, server: Server) -> list[str]:
        """What the server still has to do."""
        status = self.ask("/-/status", server)
        if not status.get("ready"):
            return ["starting"]
        moves = status["cluster"]["layout"] if "cluster" in status else status
        return [*(check["says"] for check in status["checks"]
                  if check["state"] != "ok" and check["name"] in ("catalogue", "servers", "data")),
                *(alarm["name"] for alarm in status["alarms"] if not re.match(LASTING, alarm["name"])),
                *(job["task"] for job in status["jobs"] if job["task"] and job["name"] != "scrubber"),
                *(job["name"] for job in status["jobs"]
                  if job["name"] == "strays" and job["state"] == "running"),
                *(["moving shards"] if moves["moves_left"] else []),
                *(["shrinking"] if status["catalogue"]["shrinking"] else [])]

    def is_calm(self) -> bool:
        return not any(self.unrest(server) for server in self.store.running())

    def settle(self) -> None:
        said: set[str] = set()
        while unrest := {what for server in self.store.running() for what in self.unrest(server)}:
            if unrest != said:
                print("    waiting:", "; ".join(said := unrest), flush=True)
            time.sleep(1)

    def stop(self, *servers: Server) -> None:
        """Keeps their counts first."""
        self._used(True)
        for server in servers:
            served = " ".join(name for name, count in server.metrics().items() if count > 0)
            self.operations |= set(re.findall(r'godwit_requests_total{op="(\w+)"', served))
        for server in servers:
            server.stop(HOUR)

    def add_jobs(self) -> None:
        for name in JOBS:
            self.rows[f"job {name}, in the whole census"] = Row(
                sum((jobs.get(name, Cost()) for jobs in self.jobs.values()), Cost()))
