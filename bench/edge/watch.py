#!/usr/bin/env python3
"""Measures how fast small watched files are stored, and what files and lines cost the flash, beside an earlier agent.

usage: GODWIT=build/godwit bench/edge/watch.py EARLIER-AGENT

It needs root, because each run gets an ext4 of its own on a loop device. The two agents take turns.
"""
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "tests"))
from rig.edge import edge_agent  # noqa: E402
from rig.edge.card import Card  # noqa: E402
from rig.util import eventually  # noqa: E402

ROUNDS, FILES, SLOW_ITEMS = 9, 500, 20
Workload = Callable[[edge_agent.Agent, Card], float]


def drop_file(folder: pathlib.Path, number: int) -> None:
    (folder / ".new").write_bytes(bytes(1024))
    (folder / ".new").rename(folder / f"{number:06}")


def flash_bytes(card: Card) -> int:
    subprocess.run(["sync", "-f", card.path], check=True)
    stat = pathlib.Path(f"/sys/dev/block/7:{os.minor(os.stat(card.mounts[0]).st_dev)}/stat")
    return 512 * int(stat.read_text().split()[6])


def file_rate(agent: edge_agent.Agent, card: Card) -> float:
    """The files come while the agent is stopped, so that their writer sets no limit."""
    agent.freeze()
    for number in range(FILES):
        drop_file(card.path / "in", number)
    began = time.perf_counter()
    agent.thaw()
    eventually(lambda: agent.status()["watch_taken"] == FILES, timeout=120, every=0.002)
    return FILES / (time.perf_counter() - began)


def flash_per_item(feed: Callable[[Card, int], object]) -> Workload:
    def measure(agent: edge_agent.Agent, card: Card) -> float:
        before = 0
        for number in range(SLOW_ITEMS + 1):
            feed(card, number)
            eventually(lambda stored=number: agent.status()["accepted_objects"] > stored)
            before = before or flash_bytes(card)  # The first makes the spool's files.
        return (flash_bytes(card) - before) / SLOW_ITEMS
    return measure


def add_lines(card: Card, number: int) -> None:
    with open(card.path / "app.log", "a") as log:
        log.writelines(f"line {number} {n} {'x' * 80}\n" for n in range(10))


def run(program: str, workload: Workload, is_plain: bool) -> float:
    with tempfile.TemporaryDirectory() as folder:
        card = Card(pathlib.Path(folder, "card"), mib=256, plain=is_plain)
        (card.path / "in").mkdir()
        edge_agent.EDGE = program
        agent = edge_agent.Agent(card.path, f"--watch={card.path}/in", f"--tail=app={card.path}/app.log", "--lines-count=10")
        try:
            return workload(agent, card)
        finally:
            agent.stop()
            card.take_out()


def compare(label: str, workload: Workload, rounds: int, is_plain: bool = False) -> None:
    runs = [[run(program, workload, is_plain) for program in (sys.argv[1], PRESENT)] for _ in range(rounds)]
    earlier, present = (statistics.median(column) for column in zip(*runs))
    print(f"| {label} | {earlier:,.0f} | {present:,.0f} | {present / earlier:.2f} |", flush=True)


PRESENT = edge_agent.EDGE

if __name__ == "__main__":
    print("| | earlier | now | ratio |\n|---|---|---|---|")
    compare("files of 1 KiB a second", file_rate, ROUNDS)
    compare("the same, where a file's origin is uncertain", file_rate, ROUNDS, is_plain=True)
    compare("bytes written for each file, one at a time", flash_per_item(lambda card, n: drop_file(card.path / "in", n)), 1)
    compare("bytes written for each object of ten lines", flash_per_item(add_lines), 1)
    with tempfile.NamedTemporaryFile(suffix=".so") as library:
        subprocess.run(["cc", "-D_GNU_SOURCE", "-DFLUSH_MS=5", "-shared", "-fPIC", "-o", library.name, HERE / "slow_flush.c"], check=True)
        os.environ["LD_PRELOAD"] = library.name
        compare("files of 1 KiB a second, if each sync takes 5 ms", file_rate, ROUNDS)
        compare("the same, where a file's origin is uncertain", file_rate, ROUNDS, is_plain=True)
