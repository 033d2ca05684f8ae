"""Reads tests/slow-cases.txt."""
import collections

from rig import ROOT

Case = collections.namedtuple("Case", "file test quicker")


def read():
    cases, file = [], None
    for line in (ROOT / "tests/slow-cases.txt").read_text().splitlines():
        if line.startswith(" "):
            cases.append(Case(file, *line.strip().split(" <- ")))
        elif line and not line.startswith("#"):
            file = line
    return cases


def has(case, name):
    """Does the line @case cover the test that pytest calls @name?"""
    return name.startswith(case.test) if "[" in case.test else name.partition("[")[0] == case.test
