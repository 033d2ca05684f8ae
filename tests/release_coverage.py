"""Adds up what the parts of the release check reach, and writes the page of bench/results.

The sum has, for each source file, a checksum and a string each for its lines and its branches:
"COUNT:MASK", where the hexadecimal mask has a bit for each one that was reached.
"""
from __future__ import annotations

import collections
import json
import pathlib
import zlib

# `make coverage-counts` writes gcov's own JSON here, a line for each object file. That of gcovr cannot be added up,
# because which lines it lists depends on which were reached.
COUNTS = pathlib.Path("build-coverage/counts.jsonl")
PAGE = pathlib.Path("bench/results/coverage.md")
KINDS = ("lines", "branches")
Sum = dict[str, dict[str, str]]


def decode(text: str) -> tuple[int, int]:
    count, mask = text.split(":")
    return int(count), int(mask, 16)


def reached_in(lines: list[dict], source: bytes) -> dict[str, list[bool]]:
    """A thread that was running when its process was killed can leave a negative count, which proves nothing."""
    assertions = {number for number, text in enumerate(source.splitlines(), 1) if text.lstrip().startswith(b"CHECK")}
    branches = [branch for line in lines if line["line_number"] not in assertions for branch in line["branches"]]
    return {kind: [item["count"] > 0 for item in items] for kind, items in zip(KINDS, (lines, branches))}


def add(total: Sum) -> None:
    """What was counted for another text of a file is dropped, so a mend can only lower the figures."""
    for file in (file for unit in COUNTS.read_text().splitlines() for file in json.loads(unit)["files"]):
        path = pathlib.Path(file["file"])
        if path.suffix != ".c" or not path.exists():
            continue
        source = path.read_bytes()
        shape = [(line["line_number"], len(line["branches"])) for line in file["lines"]]
        checksum = f"{zlib.crc32(source + str(shape).encode()):x}"
        if total.get(str(path), {}).get("checksum") != checksum:
            total[str(path)] = {"checksum": checksum, **dict.fromkeys(KINDS, "0:0")}
        entry = total[str(path)]
        for kind, reached in reached_in(file["lines"], source).items():
            mask = sum(bit << place for place, bit in enumerate(reached))
            entry[kind] = f"{len(reached)}:{mask | decode(entry[kind])[1]:x}"


def row(name: str, entries: list[dict[str, str]]) -> str:
    cells = [name]
    for kind in KINDS:
        pairs = [decode(entry[kind]) for entry in entries]
        count, reached = sum(count for count, _ in pairs), sum(mask.bit_count() for _, mask in pairs)
        cells += [f"{count:,}", f"{reached / count:.1%}" if count else "-"]
    return f"| {' | '.join(cells)} |\n"


def write_page(total: Sum, commit: str, day: str) -> None:
    folders = collections.defaultdict(list)
    for path in sorted(total):
        if pathlib.Path(path).exists():
            folders[path.split("/")[0]].append(total[path])
    PAGE.write_text(
        "# What the tests reach\n\n"
        f"Command: `make release-check STAGES=coverage`, {day}, commit {commit[:8]}\n\n"
        "gcov counts the unit tests and the Python tests of `make test-all`, in a build without optimization.\n"
        "Functions in headers and the branches of assertions are left out.\n\n"
        "| folder | lines | reached | branches | taken |\n|---|---|---|---|---|\n"
        + "".join(row(*folder) for folder in folders.items()) + row("all", sum(folders.values(), [])))
