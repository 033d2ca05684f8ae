"""A policy that is rolled out to a fleet in steps, and one that every device refuses.
of_fleet.py has the servers and the simulated devices."""
import json
import os
import resource
import tempfile
import time
from contextlib import ExitStack
from typing import Any

from of_fleet import DEVICES, SERVERS, Figures, Fleet, Member
from of_peers import text_of
from rig.cluster.tls_cluster import start_cluster
from rig.edge import edge_device
from rig.server import Server
from threads import total

SHARES = (1, 10, 50, 100)
REPORT_SECONDS = int(os.environ.get("BENCH_REPORT_SECONDS", "60"))  # the agent's default


def timed(server: Server, *arguments: str) -> tuple[float, Any]:
    begun = time.monotonic()
    answer = edge_device.edge(server, *arguments, "--group", "all", "--json")
    return time.monotonic() - begun, json.loads(answer)


def offer(server: Server, folder: str, rate: str, share: int) -> float:
    """Returns the seconds that the command takes."""
    path = os.path.join(folder, "policy.json")
    with open(path, "w") as file:
        json.dump({"rate": rate}, file)
    return timed(server, "policy", "--set", path, "--share", str(share))[0]


def step(fleet: Fleet, folder: str, share: int) -> dict[str, float]:
    command = offer(fleet.servers[0], folder, "32K", share)
    wave = fleet.deliver("report 0")
    query, answer = timed(fleet.servers[-1], "rollouts")
    rollout = answer["rollouts"][0]
    if rollout["state"] != "done" or rollout["current"] != rollout["selected"]:
        raise RuntimeError(f"the step to {share}% is not done: {rollout}")
    return {"devices that have the policy": rollout["current"],
            "seconds for the command": command,
            "seconds until all have reported, and confirmed it": wave["seconds"],
            "processor seconds of the servers for that": total(wave["kinds"]),
            "requests that were refused or failed": wave["refusals"] + wave["failures"],
            "seconds for `edge rollouts`": query}


def refuse(fleet: Fleet, folder: str) -> Figures:
    offer(fleet.servers[0], folder, "64K", 100)
    begun = time.time()
    fleet.deliver(f"refuse {REPORT_SECONDS}")
    rollout = timed(fleet.servers[-1], "rollouts")[1]["rollouts"][0]
    if rollout["state"] != "halted":
        raise RuntimeError(f"the rollout has not halted: {rollout}")
    return {"reached": rollout["selected"] - rollout["held"], "seconds": rollout["halted_ms"] / 1000 - begun}


def cell(value: float) -> str:
    return f"{value:,}" if isinstance(value, int) else text_of(value)


METHOD = f"""\
The group's policy goes to {", ".join(f"{share}%" for share in SHARES)} of the devices. After each command, all devices report at the same instant over
their open connections. Those that are told of another policy fetch it and report again, as the agent does; they do not check its signature.
The store signs a policy for each device when that reports, which parcels and updates do not need.

Then a policy that every device refuses goes to 100% in one step, while the devices' reports are spread evenly over {REPORT_SECONDS} seconds.
The time of the halt is that at which the store began the count that found it due. The servers and the devices share this machine's cores and disk.
"""


def measure(result: Any) -> None:
    count = DEVICES[-1]
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-bench.", dir="/tmp"))
        servers = start_cluster(stack, folder, ["--segment-bytes", "0"], [{}] * SERVERS, Member)
        fleet = Fleet(servers, count, folder)
        stack.callback(fleet.close)
        fleet.deliver()
        plain = fleet.deliver("report 0")
        columns = [step(fleet, folder, share) for share in SHARES]
        halt = refuse(fleet, folder)
    lines = [f"| share of {count:,} devices | " + " | ".join(f"{share}%" for share in SHARES) + " |",
             "|---" * (len(SHARES) + 1) + "|",
             *(f"| {name} | " + " | ".join(cell(c[name]) for c in columns) + " |" for name in columns[0]), "",
             f"Without a rollout, the same reports take {plain['seconds']:.1f} seconds, and "
             f"{total(plain['kinds']):.1f} processor seconds.", "",
             f"The policy that is refused halted after {halt['seconds']:.1f} seconds, and reached "
             f"{halt['reached']:,} of the {count:,} devices."]
    print("\n".join(lines), flush=True)
    result.text += [*lines, "", METHOD]
    result.write()
