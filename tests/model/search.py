#!/usr/bin/env python3
"""Runs random histories of the whole product, or replays some. Exits with 1 if it finds a fault
that tests/model/expected.py does not list, or if no two things overlapped in a search that could have
had them. GODWIT names the server, beside which the agent is.
MODEL_PATIENCE is the number of seconds after which a lasting disagreement is a fault (90)."""
import argparse
import collections
import itertools
import multiprocessing
import os
import pathlib
import random
import signal
import sys
import tempfile
import textwrap
import threading
import time
# This registers hooks for fork, which must not happen while the pool of workers is forking.
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True
sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])
from model import expected, history, peers, scenes  # noqa: E402
from rig import ROOT  # noqa: E402
from run import MEMORY, memory_has_room  # noqa: E402

DETAIL_CHARACTERS = 600
OVERLAPPING = {"races", "transfers"}  # subjects


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=pathlib.Path, help="histories to replay, instead of a search")
    parser.add_argument("--minutes", type=float, default=10, help="for how long to begin new histories")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6) * scenes.SEEDS_PER_PLAN,
                        help="the first seed")
    parser.add_argument("--stride", type=int, default=1, help="take every Nth seed, to share a search among N runs")
    parser.add_argument("--prepare", action="store_true", help="only install the peers, and fail if any is lacking")
    parser.add_argument("--count", type=int, help="the most seeds to run")
    parser.add_argument("--subjects", nargs="*", default=[], choices=scenes.TRAITS, metavar="TRAIT",
                        help="only histories with all of these subjects and values: " + " ".join(scenes.TRAITS))
    parser.add_argument("--width", type=int, default=scenes.WIDTH,
                        help="add other subjects until a history has this many, beside health and objects")
    parser.add_argument("--steps", type=int, default=history.LENGTH, help="in each history")
    parser.add_argument("--jobs", type=int, default=3 * os.cpu_count(), help="histories side by side")
    parser.add_argument("--shrink-minutes", type=float, default=10, help="for how long to shorten failed histories")
    parser.add_argument("--all", action="store_true", help="treat the expected faults as new ones")
    parser.add_argument("--output", type=pathlib.Path, default=ROOT / "build/model", help="for failed histories")
    return parser.parse_args()


def describe(finding):
    return f"{finding.what}: {' '.join(finding.detail.split())[:DETAIL_CHARACTERS]}"


class Search:
    def __init__(self, options, pool):
        self.options, self.pool = options, pool
        self.new = {}  # for each fault, the file and the finding of its shortest history
        self.known = collections.Counter()
        self.lengths, self.errors = [], 0
        self.overlaps, self.could_overlap = collections.Counter(), False
        self.unmet = set()  # the pairs of traits that no history has had yet
        self.ending = threading.Event()

    def save(self, name, comment, lines):
        self.options.output.mkdir(parents=True, exist_ok=True)
        path = self.options.output / f"{name}.txt"
        path.write_text("\n".join([f"# {comment}", *lines, ""]))
        return path

    def is_new(self, finding):
        return self.options.all or not expected.entry_for(finding)

    def record(self, name, outcome):
        self.lengths.append(len(outcome.lines) - 1)
        print(f"{name}, {outcome.seconds:.0f} s: {len(outcome.lines) - 1} steps of {outcome.lines[0]}")
        if self.options.files:
            print(f"  Steps of the file that were possible: {outcome.replayed}")
        self.unmet -= scenes.pairs_of(history.traits_at_work(outcome.lines))
        self.overlaps += outcome.overlaps
        self.could_overlap |= not OVERLAPPING.isdisjoint(outcome.lines[0].split())
        if outcome.error:
            self.errors += 1
            print(f"{self.save(name, 'The test itself failed.', outcome.lines)}: {outcome.error}")
        for number, finding in enumerate(outcome.findings, 1):
            if not self.is_new(finding):
                self.known[expected.entry_for(finding)] += 1
                continue
            path = self.save(f"{name}-{number}", describe(finding), finding.lines)
            print(f"  FAULT {path.stem} after {finding.lines[-1].split()[0]}: {describe(finding)}")
            if finding.what not in self.new or len(finding.lines) < len(self.new[finding.what][1].lines):
                self.new[finding.what] = path, finding

    @property
    def lacks_overlap(self):
        """A search by chosen subjects, or of chosen seeds, needs an overlap only if it had a subject for one."""
        is_general = not (self.options.subjects or self.options.count)
        return not self.options.files and (is_general or self.could_overlap) and not self.overlaps

    def side_by_side(self, tasks):
        """@tasks yields names, functions and their arguments, and is asked when a job is free."""
        running = {}
        while True:
            for name, function, *arguments in itertools.islice(tasks, self.options.jobs - len(running)):
                running[self.pool.apply_async(function, arguments)] = name
            if not running:
                return
            next(iter(running)).wait(0.2)
            for result in [result for result in running if result.ready()]:
                self.record(running.pop(result), result.get())

    def seeds(self, lacking):
        try:
            planner = scenes.Planner(self.options.subjects, lacking, self.options.width)
        except ValueError as error:
            sys.exit(str(error))
        self.unmet = scenes.Planner(self.options.subjects, width=self.options.width).pairs
        end = time.monotonic() + 60 * self.options.minutes
        heads = itertools.islice(planner.heads(self.options.seed), 0, None, self.options.stride)
        for seed, head in itertools.islice(heads, self.options.count):
            if time.monotonic() > end:
                return
            yield f"seed-{seed}", history.run, [head], random.Random(seed), None, self.options.steps

    def files(self, lacking):
        for path in self.options.files:
            lines = history.read(path)
            if missing := scenes.needs(lines[0].split()) & lacking.keys():
                sys.exit(f"{path} needs {', '.join(sorted(missing))}")
            yield path.stem, history.run, lines

    def shrink(self, path, finding, end):
        """Returns the report of the shortest history that shows the fault before the time @end."""
        found = [finding]

        def attempt(lines):
            if time.monotonic() >= end or self.ending.is_set():
                return None
            result = self.pool.apply_async(history.run, (lines, None, finding.what))
            while not result.ready():
                if self.ending.wait(0.2):
                    return None
            same = [each for each in result.get().findings if each.what == finding.what and self.is_new(each)]
            found.extend(same)
            return same[0].lines if same else None

        history.shrink(finding.lines, attempt)
        best = min(found, key=lambda each: len(each.lines))
        self.save(path.stem, describe(best), best.lines)
        steps, commands = (textwrap.indent("\n".join(lines), "    ") for lines in (best.lines, best.transcript))
        return (f"\nFault: {describe(best)}\nRule: {best.rule.value}\nReplay: tests/model/search.py {path}\n{steps}\n"
                f"By hand, in an empty folder, with the ids and tokens that you get:\n{commands}")

    def report(self):
        end = time.monotonic() + 60 * self.options.shrink_minutes
        with ThreadPoolExecutor(self.options.jobs) as threads:
            try:
                for text in threads.map(lambda pair: self.shrink(*pair, end), self.new.values()):
                    print(text)
            finally:
                self.ending.set()  # a signal reaches only this thread, which then waits for the others
        for line in scenes.describe(self.unmet):
            print(f"Not reached: {line}")
        if self.lacks_overlap:
            print("Nothing overlapped, so this search says nothing about requests that run side by side.")
        for kind, count in sorted(self.overlaps.items()):
            print(f"Overlapped, {count} times: {kind}")
        for entry, count in self.known.most_common():
            print(f"Expected, {count} times: {entry.why}")
        print(f"{len(self.lengths)} histories, {sum(self.lengths)} steps: {len(self.new)} new faults, "
              f"{len(self.known)} expected ones, {self.errors} errors of the test, {len(self.unmet)} pairs not reached")


def main():
    options = parse_options()
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if "TMPDIR" not in os.environ and memory_has_room():
        tempfile.tempdir = MEMORY
    if not options.files:
        peers.install()
    lacking = peers.lacking()
    for what, way in lacking.items():
        print(f"No history will use {what}, which is lacking: {way}.")
    if options.prepare:
        return 1 if lacking else 0
    with multiprocessing.get_context("fork").Pool(options.jobs, maxtasksperchild=1) as pool:
        search = Search(options, pool)
        search.side_by_side(search.files(lacking) if options.files else search.seeds(lacking))
        search.report()
        # Leaving the block would signal the workers, and one that has just been forked can miss that.
        pool.close()
        pool.join()
    return 1 if search.new or search.errors or search.lacks_overlap else 0


if __name__ == "__main__":
    sys.exit(main())
