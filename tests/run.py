#!/usr/bin/env python3
"""Run tests from one queue, the longest first, and count them.

usage: run.py [--jobs N] [--sim-seconds N] [--hung-seconds N] TEST...
              [-- PYTEST-ARGUMENT...]

A TEST is the path of a unit test's binary (cmocka), of a file of Python tests,
or of the simulator. What a failed one printed is shown at once, what took
longest at the end. The last line is "N passed, N failed", and the exit status
is 1 if any failed. A program that crashes, that runs no test, or that does not
end within --hung-seconds counts as one failure. tests/costs.txt has the order;
tests/renew_costs.py renews it from this program's output.

What tests store lies in memory where there is room for it: on a disk they would
wait more than half of their time. A file with the line ON_DISK = True runs on a disk,
as do the unit tests of node/. They show that a disk works too, and that the loop reads
what the system has cached of a disk, which it does not do for /dev/shm.

GODWIT names the server's binary for the Python tests (default: build/godwit).
If the programs were built with sanitizers, a report from any process is a failure of the
test program that started it. The reports are kept in the folder reports beside GODWIT.
With UNDER="qemu-aarch64-static" or UNDER="$PWD/tests/stall.py 50 300", that
command runs each test program.
With DAYS_AHEAD=3653 each test program and its children run ten years from now. A file
with a line such as CLOCK = "2026-12-22T00:00:00Z" always starts at that time instead,
and one with CLOCK = "noon" at noon (UTC) of the day.
With BELOW=10 programs that take 10 seconds or more by tests/costs.txt are left out.
With TEST_JOBS=3 only three programs run at once, instead of three for each processor.
With COUNTS=FILE the two numbers are appended there too.
"""
import argparse
import concurrent.futures
import dataclasses
import datetime
import glob
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import xml.etree.ElementTree as tree
from collections.abc import Callable
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.dont_write_bytecode = True
import preloaded  # noqa: E402
from rig import sanitizers, wall_clock  # noqa: E402

COSTS = os.path.join(HERE, "costs.txt")
LONGEST = 12
# What a failed program printed last.
TAIL_BYTES = 12000
REASON_CHARACTERS = 800
REPORTS_SHOWN = 2
MEMORY = "/dev/shm"
MEMORY_BYTES = 6 << 30  # no program takes more than 1.5 GiB, most 0.2
# No program takes a third of this on a busy machine.
HUNG_SECONDS = 1500
UNDER = os.environ.get("UNDER", "").split()
PYTEST = [sys.executable, "-X", "faulthandler", "-m", "pytest"]
worker = threading.local()  # has the launcher of this thread


class Cost(NamedTuple):
    seconds: float
    processor: float  # of the program and of all children that it has waited for


@dataclasses.dataclass
class Result:
    name: str
    passed: int = 0
    failed: int = 0
    skipped: list[str] = dataclasses.field(default_factory=list)
    seconds: float = 0
    processor: float = 0
    output: str = ""
    reasons: list[str] = dataclasses.field(default_factory=list)


def run_program(argv: list[str], folder: str, env: dict[str, str],
                hung_seconds: float,
                launcher: preloaded.Launcher | None = None) -> tuple[int, str, float, float]:
    """Returns exit status, output, seconds that passed, and seconds of a
    processor. A program that hangs gets SIGABRT, at which Python prints where
    each of its threads is. With a @launcher, @argv has only pytest's arguments."""
    with tempfile.NamedTemporaryFile() as output:
        start = time.monotonic()
        if launcher:
            pid = launcher.start(argv, folder, env, output.name)
        else:
            process = subprocess.Popen(argv, cwd=folder, env=env, stdout=output,
                                       stderr=output, stdin=subprocess.DEVNULL)
            pid = process.pid
        alarm = threading.Timer(hung_seconds, os.kill, [pid, signal.SIGABRT])
        alarm.daemon = True
        alarm.start()
        status, processor = launcher.wait() if launcher else preloaded.wait_for(pid)
        alarm.cancel()
        if not launcher:
            process.returncode = status
        seconds = time.monotonic() - start
        output.seek(0)
        return status, output.read().decode(errors="replace"), seconds, processor


def short_name(path: str) -> str:
    """The file with its folder, such as meta/test_event."""
    return "/".join(os.path.abspath(path).split("/")[-2:])


def memory_has_room() -> bool:
    """And programs may run from there."""
    if not os.path.isdir(MEMORY):
        return False
    stat = os.statvfs(MEMORY)
    return (stat.f_bavail * stat.f_frsize >= MEMORY_BYTES
            and not stat.f_flag & os.ST_NOEXEC)


def marker(path: str, pattern: str) -> re.Match[str] | None:
    """The first line of a file of Python tests that begins with @pattern."""
    if not (path.endswith(".py") and os.path.exists(path)):
        return None
    with open(path, encoding="utf-8") as file:
        return re.search(f"^{pattern}", file.read(), re.MULTILINE)


def needs_disk(path: str) -> bool:
    return short_name(path).startswith("node/") or bool(marker(path, "ON_DISK = True"))


def scratch(path: str) -> tempfile.TemporaryDirectory[str]:
    """A folder for all that a test program writes."""
    in_memory = memory_has_room() and not needs_disk(path)
    return tempfile.TemporaryDirectory(
        prefix=f"gt.{os.getpid()}.", dir=MEMORY if in_memory else None,
        ignore_cleanup_errors=True)


def remove_orphans() -> None:
    """What runs that were killed have left in memory."""
    for path in glob.glob(f"{MEMORY}/gt.*"):
        if not os.path.exists(f"/proc/{path.split('.')[1]}"):
            shutil.rmtree(path, ignore_errors=True)


def start_time(path: str) -> float | None:
    """The time of day at which the test program is to start, or None for now."""
    days = float(os.environ.get("DAYS_AHEAD") or 0)
    now = time.time() + days * 86400
    if line := marker(path, 'CLOCK = "(.*)"'):
        return (now // 86400 * 86400 + 12 * 3600 if line[1] == "noon" else
                datetime.datetime.fromisoformat(line[1]).timestamp())
    return now if days else None


def reports_of(folder: str) -> str:
    """Beside the scratch @folder, which other users may not enter."""
    return f"{folder}.reports"


def count_reports(result: Result, reports: list[str]) -> Result:
    result.failed += bool(reports)
    result.output += "".join(reports[:REPORTS_SHOWN])
    result.reasons += sorted({sanitizers.summary(report) for report in reports})
    return result


def environment(path: str, folder: str, **more: str) -> dict[str, str]:
    """The variables of a test program that may write to @folder."""
    env = dict(os.environ, TMPDIR=folder, **more) | sanitizers.reporting_to(reports_of(folder))
    env.pop("DAYS_AHEAD", None)  # a runner that a test starts is ahead already
    env.pop("COUNTS", None)
    when = start_time(path)
    if when is not None:
        env |= wall_clock.at_date(wall_clock.library(folder), when)
    return env


def run_unit(path: str, folder: str, hung_seconds: float) -> Result:
    """cmocka ends with "[  PASSED  ] N test(s)" and "[  FAILED  ] N test(s)",
    older versions with the name of the group before N."""
    env = environment(path, folder, CMOCKA_MESSAGE_OUTPUT="stdout")
    status, output, seconds, processor = run_program(
        [*UNDER, path], os.getcwd(), env, hung_seconds)

    def count(word: str) -> int:
        line = rf"^\[  {word}  \] (?:\w+: )?(\d+) test\(s\)"
        return sum(int(n) for n in re.findall(line, output, re.MULTILINE))

    passed, failed = count("PASSED"), count("FAILED")
    if failed == 0 and (status != 0 or passed == 0):
        failed = 1
    shown = re.sub(r"^\[ *(RUN|OK) *\].*\n", "", output, flags=re.MULTILINE)
    return Result(short_name(path), passed, failed, [], seconds,
                  processor, f"exit status {status}\n{shown}")


def launcher_for(env: dict[str, str]) -> preloaded.Launcher | None:
    """This thread's launcher, or None if a program with @env needs a new Python."""
    if UNDER or "LD_PRELOAD" in env:
        return None
    if not hasattr(worker, "launcher"):
        worker.launcher = preloaded.Launcher()
    launcher: preloaded.Launcher = worker.launcher
    return launcher


def run_python(path: str, folder: str, arguments: list[str],
               hung_seconds: float) -> Result:
    env = environment(path, folder, PYTHONDONTWRITEBYTECODE="1")
    home, name = os.path.split(os.path.abspath(path))
    result = Result(short_name(path))
    report = os.path.join(folder, "report.xml")
    argv = ["-q", "-rfE", "--tb=short", "-p", "no:cacheprovider", "-p", "no:xdist",
            "--durations=5", f"--junitxml={report}", *arguments, name]
    launcher = launcher_for(env)
    status, result.output, result.seconds, result.processor = run_program(
        argv if launcher else [*UNDER, *PYTEST, *argv], home, env, hung_seconds, launcher)
    if os.path.exists(report):
        count_cases(report, result)
    no_test = 5  # pytest's exit status, also when the arguments choose none
    if result.failed == 0 and (status not in (0, no_test) or
                               (status == no_test and not arguments)):
        result.failed = 1
    return result


def count_cases(report: str, result: Result) -> None:
    for case in tree.parse(report).getroot().iter("testcase"):
        kinds = {child.tag: child for child in case}
        broken = kinds.get("failure", kinds.get("error"))
        if broken is not None:
            result.failed += 1
            reason = (broken.get("message") or "")[:REASON_CHARACTERS]
            result.reasons.append(f"{case.get('name')}: {reason}")
        elif "skipped" in kinds:
            result.skipped.append(f"{case.get('name')}: "
                                  f"{kinds['skipped'].get('message')}")
        else:
            result.passed += 1


def run_simulator(path: str, seconds: int, hung_seconds: float) -> Result:
    """New histories of the catalogue's log. They count as one test."""
    seed = int(time.time()) * 1000000
    status, output, spent, processor = run_program(
        [path, "--seed", str(seed), "--seconds", str(seconds)], os.getcwd(),
        dict(os.environ), hung_seconds)
    return Result(f"sim, from seed {seed}", status == 0, status != 0, [], spent,
                  processor, output)


def read_costs() -> dict[str, Cost]:
    costs = {}
    if os.path.exists(COSTS):
        with open(COSTS, encoding="utf-8") as file:
            for line in file:
                if not line.startswith("#"):
                    seconds, processor, name = line.split(None, 2)
                    costs[name.strip()] = Cost(float(seconds), float(processor))
    return costs


def cost(path: str, costs: dict[str, Cost]) -> float:
    """Seconds that are expected; a test that is new comes first."""
    if known := costs.get(short_name(path)):
        return known.seconds
    return float("inf") if path.endswith(".py") or os.path.basename(path) == "sim" else 0


def show(result: Result, done: int, count: int) -> None:
    print(f"[{done:3}/{count}] {result.passed:4} passed {result.failed:3} failed "
          f"{result.seconds:5.0f} s {result.processor:4.0f} s CPU  {result.name}")
    if result.failed:
        print(result.output[-TAIL_BYTES:])
    for reason in result.reasons:
        print(f"      failed {reason}")
    for reason in result.skipped:
        print(f"      skipped {reason}")
    sys.stdout.flush()


def summary(results: list[Result], seconds: float) -> bool:
    results = sorted(results, key=lambda r: -r.seconds)
    print(f"\nThe longest of {len(results)} test programs:")
    for r in results[:LONGEST]:
        print(f"  {r.seconds:5.0f} s, {r.processor:4.0f} s of a processor  "
              f"{r.name}")
    broken = [r.name for r in results if r.failed]
    if broken:
        print("Failed: " + ", ".join(broken))
    for r in results:  # again, because a long log is often kept only from its end
        for reason in r.reasons:
            print(f"  {r.name}: {reason}")
    processor = sum(r.processor for r in results)
    print(f"All took {seconds / 60:.1f} minutes, and {processor / 60:.1f} "
          "minutes of a processor.")
    passed = sum(r.passed for r in results)
    failed = sum(r.failed for r in results)
    if "COUNTS" in os.environ:
        with open(os.environ["COUNTS"], "a", encoding="utf-8") as file:
            file.write(f"{passed} {failed}\n")
    print(f"{passed} passed, {failed} failed")
    return failed == 0


def common_options(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--jobs", type=int, default=os.environ.get("TEST_JOBS") or 3 * (os.cpu_count() or 1))
    parser.add_argument("--sim-seconds", type=int, default=60)
    parser.add_argument("--hung-seconds", type=float, default=HUNG_SECONDS)
    parser.add_argument("tests", nargs="+")
    return parser


def run_queue(queue: list[str], options: argparse.Namespace, pytest_arguments: list[str],
              may_start: Callable[[str], bool] = lambda path: True) -> list[Result]:
    """Starts the programs in their order. It passes over one that @may_start refuses when its turn has come."""
    os.environ.setdefault("GODWIT", os.path.join(HERE, "../build/godwit"))
    os.environ["GODWIT"] = os.path.abspath(os.environ["GODWIT"])

    def run(path: str) -> Result | None:
        if not may_start(path):
            return None
        if os.path.basename(path) == "sim":
            return run_simulator(path, options.sim_seconds,
                                 options.hung_seconds)
        with scratch(path) as folder:
            sanitizers.make_folder(reports_of(folder))
            if path.endswith(".py"):
                result = run_python(path, folder, pytest_arguments, options.hung_seconds)
            else:
                result = run_unit(os.path.abspath(path), folder, options.hung_seconds)
            reports = sanitizers.collect(reports_of(folder), kept, os.path.basename(path))
            os.rmdir(reports_of(folder))
            return count_reports(result, reports)

    kept = os.path.join(os.path.dirname(os.environ["GODWIT"]), "reports")
    if sanitizers.built_into(os.environ["GODWIT"]):
        sanitizers.make_folder(kept)
    remove_orphans()
    results = []
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for done in concurrent.futures.as_completed([pool.submit(run, path) for path in queue]):
            if result := done.result():
                results.append(result)
                show(result, len(results), len(queue))
    if strays := sanitizers.collect(kept, kept, "unknown"):
        results.append(count_reports(Result("processes with an environment of their own"), strays))
        show(results[-1], len(queue), len(queue))
    return results


def main() -> int:
    arguments = sys.argv[1:]
    pytest_arguments: list[str] = []
    if "--" in arguments:
        at = arguments.index("--")
        arguments, pytest_arguments = arguments[:at], arguments[at + 1:]
    options = common_options(__doc__).parse_args(arguments)
    costs = read_costs()
    tests = options.tests
    if "BELOW" in os.environ:
        below = float(os.environ["BELOW"])
        tests = [path for path in tests if cost(path, costs) < below]
    started = time.monotonic()
    results = run_queue(sorted(tests, key=lambda path: -cost(path, costs)), options, pytest_arguments)
    return 0 if summary(results, time.monotonic() - started) else 1


if __name__ == "__main__":
    sys.exit(main())
