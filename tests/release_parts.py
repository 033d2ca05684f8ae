"""The parts of the release check, in their order. Each is meant to take at most 30 minutes on two cores."""
from __future__ import annotations

import dataclasses
import os
import re
import zlib

from fresh.part_names import NAMES as FRESH_PARTS

PYTHON, UNIT, HISTORIES = r".*\.py", r"tests/unit/.*", r"tests/model/test_.*\.py"


@dataclasses.dataclass(frozen=True)
class Part:
    """In the @arguments of make, {number} and {count} stand for those fields, and {seed} for the check's seed."""
    stage: str
    arguments: str
    suffix: str = ""
    number: int = 1
    count: int = 1
    pattern: str = ""  # If the stage consists of test programs, their paths match this.
    listing: str = "list-tests"  # This target of make prints the programs.
    follows_changes: bool = False  # After it has passed, it still runs the tests that reach later commits.

    @property
    def name(self) -> str:
        """A stage that is divided anew gets new names, so that no old result counts for other tests."""
        return self.stage + (f"-{self.number}-of-{self.count}" if self.count > 1 else self.suffix)

    def has(self, test: str) -> bool:
        """Only a file's own name decides, so it stays in its part when files come, go, move or get slower."""
        number = zlib.crc32(os.path.basename(test).encode()) % self.count + 1
        return number == self.number and bool(re.fullmatch(self.pattern, test))


def divided(count: int, stage: str, arguments: str, **fields) -> list[Part]:
    return [Part(stage, arguments, number=number, count=count, **fields) for number in range(1, count + 1)]


def fresh(name: str) -> Part:
    """Only one part installs this machine's packages, so the others need not build and lint them again."""
    options = "" if name == "systemd" else " --assume-old=package"
    return Part("fresh", f"fresh-test FRESH_PART={name}{options}", f"-{name}")


PARTS = [
    *divided(10, "thread", "sanitize-thread", pattern=PYTHON),
    Part("package", "package"),  # The next two stages would otherwise spend their time on it.
    *map(fresh, FRESH_PARTS),
    Part("package-test", "package-test"),
    Part("histories", "test-histories", pattern=HISTORIES, follows_changes=True),
    Part("unit", "test-some TEST_SAN=address,undefined", pattern=UNIT, follows_changes=True),
    *divided(3, "tests", "test-some", pattern=f"(?!{UNIT}|{HISTORIES}).*", follows_changes=True),
    *(Part("setups", f"test-setup SETUP={name}", f"-{name}", pattern=".*", listing="list-setup")
      for name in ("cluster", "proxy", "names")),
    *divided(3, "released", "test-released", pattern=".*", listing="list-released"),
    *divided(6, "address", "sanitize-address", pattern=PYTHON),
    Part("python", "python-test-all"),
    Part("minio", "beside-minio"),
    Part("journey", "journey"),
    # The parts take turns at consecutive seeds, so together they meet the same pairs of subjects as one hour.
    *divided(3, "model", "model MODEL_MINUTES=20 MODEL_SEED={seed}00{number} MODEL_STRIDE={count}"),
    *divided(4, "fuzz", "fuzz FUZZ_MINUTES=60", pattern=".*", listing="list-fuzzers"),
    # This alone stays an hour. A slow leak shows only in a process that lives, and two halves would miss it.
    Part("soak", "soak SOAK_MINUTES=60"),
    Part("bench-compare", "bench-compare"),
    # No other stage can count as well: sanitizers add branches, and the others must test the real build.
    *divided(5, "coverage", "coverage COVERAGE_OUTPUT=counts", pattern=f"{PYTHON}|{UNIT}"),
]
