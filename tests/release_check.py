#!/usr/bin/env python3
"""Runs every check that a release needs, in parts, and records each result with its commit.

usage: make release-check [STAGES="STAGE-OR-PART ..."]
       tests/release_check.py --show

A part that has passed on this commit or an ancestor is not run again, except for the ordinary tests
that reach what has changed since. Any other part resumes with the test programs that have not passed.
The whole record is tests/release-check/VERSION.json. Commit it with the fuzzers' corpus, at any time: such
a commit changes no source. The exit status is 0 only if all parts have passed.
"""
import argparse
import contextlib
import fcntl
import functools
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import time
from collections.abc import Iterator

sys.dont_write_bytecode = True
import changed  # noqa: E402
from changed import WITHOUT_RECORDS, git  # noqa: E402
from fresh.part_names import TAKEN  # noqa: E402
from release_parts import PARTS, Part  # noqa: E402

# Variables that begin so would narrow a part, or make it check another build.
NARROWING = ("MAKE", "MFLAGS", "TESTS", "TEST_SAN", "SAN", "CFLAGS", "SIM_SECONDS", "MODEL_", "BENCH_",
             "PYTEST_ADDOPTS", "BELOW", "FUZZ", "FRESH_PART", "GODWIT_KILLS", "GODWIT_SAMPLE", "GODWIT_EDGE",
             "ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS")
FOLDER = pathlib.Path("tests/release-check")  # `make clean` leaves it alone.
NOT_RUN, UNFINISHED, FAILED, PASSED = "not run", "did not finish", "failed", "passed"
BEHIND = "must test the changes since it passed"
# How tests/run.py and tests/run_fuzz.sh report one program.
REPORTS = (re.compile(r"\[ *\d+/\d+\] +\d+ passed +(?:0|(?P<failed>\d+)) failed .* s CPU  (?P<name>[^,\n]+)"),
           re.compile(r"  (?P<name>fuzz_\w+): (?:Done|(?P<failed>FAILED))"))

listed = functools.cache(changed.listed)


def is_clean() -> bool:
    """Is everything committed, apart from the files that the check writes?"""
    return not git("status", "--porcelain", "--", *WITHOUT_RECORDS)


def has_present_sources(commit: str) -> bool:
    """Does @commit differ from the one that is checked out only in the record and the corpus?"""
    return not git("diff", "--name-only", commit, "HEAD", "--", *WITHOUT_RECORDS)


def as_lines(value: object, depth: int = 2) -> str:
    """JSON with a line for each part and command, so that a commit shows what has changed."""
    if not depth or not value or not isinstance(value, (dict, list)):
        return json.dumps(value, separators=(",", ":"))
    if isinstance(value, list):
        return "[\n" + ",\n".join(as_lines(item, depth - 1) for item in value) + "\n]"
    return "{\n" + ",\n".join(f"{json.dumps(name)}: {as_lines(value[name], depth - 1)}" for name in sorted(value)) + "\n}"


@functools.cache
def is_ancestor(commit: str) -> bool:
    return subprocess.run(["git", "merge-base", "--is-ancestor", commit, "HEAD"], capture_output=True).returncode == 0


@functools.cache
def reached_since(commit: str) -> set[str]:
    return set(changed.Sources.read().choose(changed.files_since(commit)))


def follow(path: pathlib.Path, start: int, writer: subprocess.Popen) -> Iterator[str]:
    """Yields a log's lines until @writer ends. A pipe would also wait for any process that a test has left."""
    with path.open("rb") as log:
        log.seek(start)
        rest = b""
        while writer.returncode is None:
            with contextlib.suppress(subprocess.TimeoutExpired):
                writer.wait(1)
            *lines, rest = (rest + log.read()).split(b"\n")
            yield from (line.decode(errors="replace") for line in lines)


class Record:
    """Each version has its own, so that nothing counts that passed for an earlier release."""

    def __init__(self) -> None:
        version = re.search(r"^VERSION := (\S+)", pathlib.Path("Makefile").read_text(), re.M)[1]
        self.path = FOLDER / f"{version}.json"
        self.logs = FOLDER / version
        self.head = git("rev-parse", "HEAD")[0]
        self.data = {"seed": random.randrange(1, 10**6), "attempts": {}, "left": {}, "taken": []}
        if self.path.exists():
            try:
                self.data = json.loads(self.path.read_text())
            except ValueError as error:
                sys.exit(f"release-check: {self.path} is damaged: {error}")

    def save(self) -> None:
        with self.path.with_suffix(".new").open("w") as new:
            print(as_lines(self.data), file=new, flush=True)
            os.fsync(new.fileno())
        os.replace(new.name, self.path)

    def attempts(self, part: Part) -> list[dict]:
        return self.data["attempts"].setdefault(part.name, [])

    def result(self, part: Part) -> str:
        if not self.attempts(part) or not is_ancestor((last := self.attempts(part)[-1])["commit"]):
            return NOT_RUN
        if last["result"] == PASSED and part.follows_changes and not has_present_sources(last["commit"]):
            return BEHIND
        return last["result"]

    def pending(self, part: Part, again: bool) -> list[str]:
        """The part's test programs that have not passed, or that reach a change since they did."""
        if not part.pattern:
            return []
        tests = list(filter(part.has, listed(part.listing)))
        if again or self.result(part) == NOT_RUN:
            return tests
        left, commit = self.data["left"][part.name], self.attempts(part)[-1]["commit"]
        if has_present_sources(commit):
            return left
        if part.listing != "list-tests":  # Nothing says what the other programs reach.
            return tests
        return [test for test in tests if test in left or test in reached_since(commit)]

    def describe(self, part: Part) -> str:
        text = f"{part.name:<20} {self.result(part)}"
        if not self.attempts(part):
            return text
        *earlier, last = self.attempts(part)
        if self.result(part) == NOT_RUN:
            return f"{text}: its commit {last['commit'][:8]} is no ancestor of this one"
        text += f" on {last['commit'][:8]}, started {last['started']}, {last['minutes']} min"
        if left := self.data["left"][part.name]:
            text += f", programs left: {len(left)}"
        if earlier:
            text += f" (earlier: {', '.join('{result} on {commit:.8}'.format(**attempt) for attempt in earlier)})"
        return text


class Attempt:
    """One run of a part, or of its pending @tests."""

    def __init__(self, record: Record, part: Part, tests: list[str]) -> None:
        self.record, self.part, self.tests = record, part, tests
        self.passed: set[str] = set()
        self.failed: set[str] = set()
        self.began = time.monotonic()
        self.entry = {"commit": record.head, "started": time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime())}

    @property
    def left(self) -> list[str]:
        return sorted(set(self.tests) - self.passed | self.failed)

    def save(self, result: str) -> None:
        if not is_clean() or not has_present_sources(self.record.head):
            sys.exit(f"release-check: the sources changed during {self.part.name}, so the rest of it does not count")
        self.entry.update(result=result, minutes=round((time.monotonic() - self.began) / 60))
        # If no test is left although the part has not passed, the fault may lie with any of them.
        self.record.data["left"][self.part.name] = [] if result == PASSED else self.left or self.tests
        self.record.save()

    def note(self, report: re.Match[str]) -> None:
        tests = [test for test in self.tests if f"/{test}".endswith(f"/{report['name']}")]
        if report["failed"]:  # A sanitizer's report that names no test may come from any.
            self.failed.update(tests or filter(self.part.has, listed(self.part.listing)))
        else:
            self.passed.update(tests)
        self.save(UNFINISHED)

    def make(self) -> int:
        part = self.part
        arguments = part.arguments.format(seed=self.record.data["seed"])
        command = ["make", *arguments.split(), *([f"TESTS={' '.join(self.tests)}"] if self.tests else [])]
        path = self.record.logs / f"{part.name}.log"
        print(f"Running make {arguments}; its output goes to {path}", flush=True)
        with path.open("a") as log:
            print(f"==== {self.entry['started']}, {self.record.head}: {' '.join(command)}", file=log, flush=True)
            start = log.tell()
            with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as make:
                for line in follow(path, start, make):
                    if self.tests and (report := REPORTS[0].match(line) or REPORTS[1].match(line)):
                        self.note(report)
        return make.returncode

    def make_fresh(self) -> int:
        TAKEN.unlink(missing_ok=True)  # It may be root's.
        TAKEN.write_text(json.dumps(self.record.data["taken"]))
        status = self.make()
        if status == 0:
            self.record.data["taken"] = json.loads(TAKEN.read_text())
        return status

    def run(self) -> None:
        """The attempt is recorded first, so that even a killed check leaves it unfinished."""
        self.record.attempts(self.part).append(self.entry)
        if self.part.pattern and not self.tests:
            self.save(PASSED)
            return
        self.save(UNFINISHED)
        status = self.make_fresh() if self.part.stage == "fresh" else self.make()
        if status == 0 and not self.left:
            self.save(PASSED)
        else:
            self.save(UNFINISHED if status < 0 else FAILED)


def run_parts(parts: list[Part], again: bool) -> None:
    if not is_clean():
        sys.exit("release-check: commit or remove the changes that `git status` shows first")
    FOLDER.mkdir(exist_ok=True)
    with (FOLDER / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit("release-check: another check is running in this folder")
        record = Record()
        record.logs.mkdir(exist_ok=True)
        for part in parts:
            if again or record.result(part) != PASSED:
                Attempt(record, part, record.pending(part, again)).run()
                print(record.describe(part), flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--show", action="store_true", help="print the record, and run nothing")
    parser.add_argument("--again", action="store_true", help="run the named parts whole, even if they have passed")
    parser.add_argument("names", nargs="*", help="run only these stages or parts now")
    options = parser.parse_args()
    parts = []
    for name in options.names:
        if not (named := [part for part in PARTS if name in (part.stage, part.name)]):
            parser.error(f"there is no stage or part {name!r}; --show lists the parts")
        parts += named
    if options.again and not parts:
        parser.error("--again needs the name of a stage or part")
    os.chdir(git("rev-parse", "--show-toplevel")[0])
    for name in [name for name in os.environ if name.startswith(NARROWING)]:
        del os.environ[name]
    if not options.show:
        try:
            run_parts(parts or PARTS, options.again)
        except KeyboardInterrupt:
            print("\nInterrupted. Run the same command to resume.")
    record = Record()
    passed = sum(record.result(part) == PASSED for part in PARTS)
    print(*map(record.describe, PARTS), f"{passed} of {len(PARTS)} parts have passed for commit {record.head}", sep="\n")
    return 0 if passed == len(PARTS) else 1


if __name__ == "__main__":
    sys.exit(main())
