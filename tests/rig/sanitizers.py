"""Finds out whether a program has sanitizers, and collects what they report."""
import functools
import glob
import os
import re
import shutil

VARIABLES = ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS")


@functools.cache
def _has_symbol(program: str, name: bytes) -> bool:
    if not os.path.exists(program):
        return False
    with open(program, "rb") as file:
        return name in file.read()


def built_into(program: str) -> bool:
    return _has_symbol(program, b"__tsan_default_options")  # of tests/sanitized.c


def watches_threads(program: str) -> bool:
    return _has_symbol(program, b"__tsan_init")


def make_folder(path: str) -> None:
    """Some tests run their servers as another user."""
    os.makedirs(path, exist_ok=True)
    os.chmod(path, 0o1777)


def reporting_to(folder: str) -> dict[str, str]:
    """The variables with which each process writes its reports to a file in @folder."""
    return {name: f"{os.environ.get(name, '')}:log_path={folder}/report" for name in VARIABLES}


def collect(folder: str, kept: str, name: str) -> list[str]:
    """Returns the reports in @folder, and moves them to @kept, as NAME.PID."""
    reports = []
    for path in sorted(glob.glob(f"{folder}/report.*")):
        with open(path, errors="replace") as file:
            reports.append(file.read())
        make_folder(kept)
        shutil.move(path, f"{kept}/{name}.{path.rsplit('.', 1)[1]}")
    return reports


def summary(report: str) -> str:
    line = re.search(r"SUMMARY: .*|\S+ runtime error: .*", report)
    return line[0] if line else f"a sanitizer wrote: {report.strip()[:200]}"
