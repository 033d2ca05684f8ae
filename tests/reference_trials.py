"""Reads the rounds of trials in tests/trials, applies the gate to them, and writes their table.

A round is a file AREA-NUMBER.txt with a line for each situation:

    AREA | ordinary, slip or rare | what was tried, and what was expected | RESULT

RESULT begins with "holds", with "fault A:", "fault B:" or "fault C:", or with "same fault" if
another line counts its cause. That must be a line of the most common use in which it showed.
"""
import dataclasses
import pathlib
import re

FOLDER = pathlib.Path(__file__).resolve().parent / "trials"
# The name of each area in the files, and its feature in base/feature.h.
AREAS = {"s3": "S3 with real clients",
         "cluster": "running a server or a cluster",
         "backups": "backups, restores and the root key",
         "devices": "from a device to its owner",
         "privacy": "retention, residency, erasure and the audit log"}
# These have trials too, but stay beta whatever their rounds find.
OTHER_SUBJECTS = {"recordings": "kept recordings", "minio": "MinIO's place"}
LINE = re.compile(r"(\w+) \| (ordinary|slip|rare) \| [^|]+ \| (?:holds|same fault|fault ([ABC]):)[^|]*")
SITUATIONS_MIN = {"ordinary": 60, "slip": 20}
FAILING_RANKS = {"ordinary": "AB", "slip": "A", "rare": ""}
ROUNDS_MIN = 3
ROUNDS_IN_A_ROW = 2


@dataclasses.dataclass(frozen=True)
class Situation:
    use: str
    rank: str | None  # of the fault that it was the first to show


Round = list[Situation]


def read_round(area: str, path: pathlib.Path) -> Round:
    situations = []
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        fields = LINE.fullmatch(line)
        if not fields or fields[1] != area:
            raise ValueError(f"{path.name}:{number}: this is no situation of the area {area}")
        situations.append(Situation(fields[2], fields[3]))
    return situations


def rounds(area: str) -> list[Round]:
    count = len(list(FOLDER.glob(f"{area}-*.txt")))
    return [read_round(area, FOLDER / f"{area}-{number}.txt") for number in range(1, count + 1)]


def count_use(situations: Round, use: str) -> int:
    return sum(each.use == use for each in situations)


def round_passes(situations: Round) -> bool:
    if any(count_use(situations, use) < least for use, least in SITUATIONS_MIN.items()):
        return False
    return not any(each.rank and each.rank in FAILING_RANKS[each.use] for each in situations)


def area_passes(its_rounds: list[Round]) -> bool:
    return len(its_rounds) >= ROUNDS_MIN and all(map(round_passes, its_rounds[-ROUNDS_IN_A_ROW:]))


def faults(situations: Round, use: str) -> str:
    counts = {rank: situations.count(Situation(use, rank)) for rank in "ABC"}
    return ", ".join(f"{count} {rank}" for rank, count in counts.items() if count) or "none"


def table() -> str:
    rows = ("| area | round | ordinary situations | their faults | slips | their faults | faults in rare use | result |\n"
            "|---|---|---|---|---|---|---|---|\n")
    for area, name in (AREAS | OTHER_SUBJECTS).items():
        its_rounds = rounds(area)
        for number, situations in list(enumerate(its_rounds, 1))[-ROUNDS_IN_A_ROW:]:
            cells = [name, f"{number} of {len(its_rounds)}",
                     count_use(situations, "ordinary"), faults(situations, "ordinary"),
                     count_use(situations, "slip"), faults(situations, "slip"),
                     faults(situations, "rare"), "passed" if round_passes(situations) else "failed"]
            rows += f"| {' | '.join(map(str, cells))} |\n"
    return rows
