"""The valid and damaged sealed files of tests/golden/seal-vectors-v1.txt, which explains them."""
from collections.abc import Iterator
from typing import NamedTuple

from rig import ROOT

GOLDEN = ROOT / "tests/golden"
IDENTITY = (GOLDEN / "seal-v1.txt").read_text().split()[1]


class Vector(NamedTuple):
    name: str
    outcome: str
    file: bytes

    @property
    def opens(self) -> bool:
        return len(self.outcome) == 64


def vectors() -> Iterator[Vector]:
    pool = (GOLDEN / "seal-vectors-v1.bin").read_bytes()
    for line in (GOLDEN / "seal-vectors-v1.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            name, outcome, *parts = line.split()
            yield Vector(name, outcome, b"".join(
                pool[slice(*map(int, part.split("-")))] if "-" in part else bytes.fromhex(part) for part in parts))
