"""Finds measurements that show a wait, and not what a store can do. These are pure functions."""
import statistics
from collections.abc import Mapping, Sequence

Round = Mapping[str, float]

FULL_IDLE = 0.15  # Cores that idle less explain any rate.
IDLE_CORES, IDLE_DISK = 0.5, 0.5
CONSTANT_ROUNDS, CONSTANT_SPREAD = 3, 0.005  # Work is never so even, but a timer is.
TIMERS_MS = {40: "TCP's delayed acknowledgement", 200: "TCP's retransmission or cork"}
NEAR = 1.25  # A request waits for the timer, and also does its work.
NARROW = 1.5  # of the 99th percentile to the median; a queue spreads the times further
WORK_MAX = 0.1  # the machine's time for one request, as a share of the timer

METHOD = """\
The benchmark checks each cell, Godwit's too, for three signs that it has measured a wait instead of the store. The rate is the
same in all rounds, to within 0.5%. Or nearly all requests take just over 40 or 200 ms, which are timers of TCP, although they are little work. Or both the cores and the disk
are idle for half of the time. No sign counts while the cores are full. A cell with a sign gives no ratio.
"""


def is_constant(rounds: Sequence[Round]) -> bool:
    rates = [one["ops_per_s"] for one in rounds]
    return len(rates) >= CONSTANT_ROUNDS and max(rates) - min(rates) < CONSTANT_SPREAD * min(rates)


def waits_for(timer_ms: float, one: Round) -> bool:
    """Requests also take as long by chance, if they queue, or if each is that much work."""
    if not timer_ms <= one.get("p50_ms", 0) <= timer_ms * NEAR:
        return False
    work_ms = 1000 * (1 - one.get("idle_share", 1)) / one["ops_per_s"]
    return one["p99_ms"] <= one["p50_ms"] * NARROW and work_ms <= timer_ms * WORK_MAX


def signs(rounds: Sequence[Round | None]) -> list[str]:
    """Why the cell with these @rounds is an artefact; empty if it is none. None is a round that failed."""
    done = [one for one in rounds if one]

    def middle(name: str) -> float | None:
        known = [one[name] for one in done if name in one]
        return statistics.median(known) if known else None
    idle, disk = middle("idle_share"), middle("disk_busy_share")
    if not done or (idle is not None and idle < FULL_IDLE):
        return []
    found = ["the rate is the same in all rounds"] if is_constant(done) else []
    found += [f"requests take just over the {timer_ms} ms of {timer}" for timer_ms, timer in TIMERS_MS.items()
              if 2 * sum(waits_for(timer_ms, one) for one in done) > len(done)]
    if idle is not None and disk is not None and idle >= IDLE_CORES and disk <= 1 - IDLE_DISK:
        found.append(f"the cores are {idle:.0%} idle, and the disk is {1 - disk:.0%} idle")
    return found


def report(cells: Mapping[str, Sequence[Round | None]]) -> list[str]:
    """Markdown that names the artefacts among @cells."""
    lines = [f"- {name}: {'; '.join(found)}." for name, rounds in cells.items() if (found := signs(rounds))]
    if not lines:
        return ["No cell shows a sign of an artefact.", ""]
    return ["These cells show signs of an artefact:", "", *lines, ""]
