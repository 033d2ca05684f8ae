"""Reads the reviews of the code in tests/reviews, applies the gate to them, and writes their table.

parts.txt divides the product. A review is a file PART-NUMBER.txt with a line for each suspicion that was run.
The first review of each part is in the folder "first".

    PART | ordinary, slip or rare | the suspicion | how it was run | RESULT

RESULT is "holds", or "same fault" if another line counts its cause. Or it begins with "fault A:", "fault B:" or
"fault C:", names the function that causes the fault, and ends with "; mended", "; documented" or "; left".
Lines that begin with "#" give the causes that the faults share.
"""
import dataclasses
import pathlib
import re

from reference_trials import FAILING_RANKS, Situation, faults

FOLDER = pathlib.Path(__file__).resolve().parent / "reviews"
LINE = re.compile(r"([\w-]+) \| (ordinary|slip|rare) \| [^|]+ \| [^|]+ \| "
                  r"(?:holds|same fault|fault ([ABC]): [^|]+; (?:mended|documented|left))")

Review = list[Situation]


@dataclasses.dataclass(frozen=True)
class Part:
    name: str
    lines: int
    areas: list[str]  # as in reference_trials.AREAS
    rooms: list[str]


def data_lines(path: pathlib.Path) -> list[str]:
    return [line for line in path.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]


def parts() -> list[Part]:
    rows = (line.split(" | ") for line in data_lines(FOLDER / "parts.txt"))
    return [Part(name, int(lines), [] if areas == "none" else areas.split(), rooms.split())
            for name, lines, areas, rooms in rows]


def read_review(part: Part, path: pathlib.Path) -> Review:
    suspicions = []
    for line in data_lines(path):
        fields = LINE.fullmatch(line)
        if not fields or fields[1] != part.name:
            raise ValueError(f"{path.name}: this is no suspicion about the part {part.name}: {line}")
        suspicions.append(Situation(fields[2], fields[3]))
    return suspicions


def reviews(part: Part) -> list[Review]:
    paths = sorted(FOLDER.rglob(f"{part.name}-[0-9].txt"), key=lambda path: path.name)
    return [read_review(part, path) for path in paths]


def part_passes(its_reviews: list[Review]) -> bool:
    return bool(its_reviews) and Situation("ordinary", "A") not in its_reviews[-1]


def area_passes(area: str) -> bool:
    return all(part_passes(reviews(part)) for part in parts() if area in part.areas)


def table() -> str:
    rows = ("| part | lines | reviews | suspicions run in the last | its faults in ordinary use | after a slip | in rare use |\n"
            "|---|---|---|---|---|---|---|\n")
    for part in parts():
        its_reviews = reviews(part)
        cells = [part.name, f"{part.lines:,}", str(len(its_reviews))]
        if its_reviews:
            cells += [str(len(its_reviews[-1])), *(faults(its_reviews[-1], use) for use in FAILING_RANKS)]
        else:
            cells += ["-"] * 4
        rows += f"| {' | '.join(cells)} |\n"
    return rows
