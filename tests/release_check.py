#!/usr/bin/python3
"""Runs every check that a release needs, and records each result for the present commit.

usage: make release-check [STAGES="NAME ..."]
       tests/release_check.py --show

A stage that has passed on this commit is not run again, so the same command resumes an
interrupted check. The exit status is 0 only if all stages have passed.
"""
from __future__ import annotations

import argparse
import fcntl
import json
import os
import pathlib
import subprocess
import sys
import time

# Each stage is a target of the Makefile, with these variables.
STAGES = {"test-all": [], "test-released": [], "sanitize": [], "soak": ["SOAK_MINUTES=60"],
          "model": ["MODEL_MINUTES=60"], "fresh-test": [], "bench-compare": []}
# Variables that begin so would narrow a stage, or make it check another build.
NARROWING = ("MAKE", "MFLAGS", "TESTS", "TEST_SAN", "SAN", "CFLAGS", "SIM_SECONDS", "MODEL_",
             "BENCH_", "PYTEST_ADDOPTS")
RECORDS = pathlib.Path("release-check")  # `make clean` leaves it alone.
NOT_RUN, UNFINISHED, FAILED, PASSED = "not run", "did not finish", "failed", "passed"


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], text=True).strip()


def clean_commit() -> str | None:
    """The commit that is checked out, or None if any file differs from it."""
    return None if git("status", "--porcelain") else git("rev-parse", "HEAD")


class Stage:
    def __init__(self, commit: str, name: str) -> None:
        self.commit, self.name = commit, name
        self.log = RECORDS / commit / f"{name}.log"
        self.path = self.log.with_suffix(".json")
        self.attempts = json.loads(self.path.read_text()) if self.path.exists() else []

    @property
    def result(self) -> str:
        return self.attempts[-1]["result"] if self.attempts else NOT_RUN

    def save(self) -> None:
        new = self.path.with_suffix(".new")
        new.write_text(json.dumps(self.attempts, indent=2) + "\n")
        new.replace(self.path)

    def run(self) -> None:
        """The attempt is recorded first, so that even a killed check leaves it unfinished."""
        command = ["make", self.name, *STAGES[self.name]]
        started = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime())
        self.attempts.append({"started": started, "result": UNFINISHED})
        self.save()
        print(f"Running {' '.join(command)}; its output goes to {self.log}", flush=True)
        env = {name: value for name, value in os.environ.items() if not name.startswith(NARROWING)}
        began = time.monotonic()
        with self.log.open("a") as log:
            print(f"==== {started}: {' '.join(command)}", file=log, flush=True)
            status = subprocess.call(command, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        if clean_commit() != self.commit:
            sys.exit(f"release-check: the sources changed during {self.name}, so it does not count")
        if status >= 0:  # Otherwise a signal ended it.
            self.attempts[-1].update(result=PASSED if status == 0 else FAILED,
                                     minutes=round((time.monotonic() - began) / 60))
            self.save()

    def __str__(self) -> str:
        text = f"{self.name:<14} {self.result}"
        if self.result in (PASSED, FAILED):
            text += " after {minutes} min, started {started}".format(**self.attempts[-1])
        if len(self.attempts) > 1:
            text += f" (earlier: {', '.join(attempt['result'] for attempt in self.attempts[:-1])})"
        return text


def run_stages(commit: str, names: list[str]) -> None:
    (RECORDS / commit).mkdir(parents=True, exist_ok=True)
    with (RECORDS / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit("release-check: another check is running in this folder")
        for name in names:
            stage = Stage(commit, name)
            if stage.result != PASSED:
                stage.run()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--show", action="store_true", help="print the record, and run nothing")
    parser.add_argument("stages", nargs="*", help="run only these stages now")
    options = parser.parse_args()
    if unknown := [name for name in options.stages if name not in STAGES]:
        parser.error(f"there is no stage {unknown[0]!r}; choose from: {' '.join(STAGES)}")
    os.chdir(git("rev-parse", "--show-toplevel"))
    commit = clean_commit()
    if commit is None:
        sys.exit("release-check: commit or remove the changes that `git status` shows first")
    if not options.show:
        try:
            run_stages(commit, options.stages or list(STAGES))
        except KeyboardInterrupt:
            print("\nInterrupted. Run the same command to resume.")
    stages = [Stage(commit, name) for name in STAGES]
    passed = sum(stage.result == PASSED for stage in stages)
    print(*stages, f"{passed} of {len(stages)} stages have passed on commit {commit}", sep="\n")
    return 0 if passed == len(stages) else 1


if __name__ == "__main__":
    sys.exit(main())
