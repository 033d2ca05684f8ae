"""The parts of the release check, in their order. Each is meant to take at most 30 minutes on two cores."""
import dataclasses
import os
import re
import zlib
from typing import Any

from fresh.part_names import NAMES as FRESH_PARTS

UNIT, HISTORIES = r"tests/unit/.*", r"tests/model/test_.*\.py"
# Each test program runs once. These need the real build: stored data, upgrades, and the project's own files.
PLAIN = r"tests/sim|tests/e2e/(releases|project)/.*|tests/cluster/test_(release|upgrade)\.py"
# In these subjects many threads meet, so they get TSan. The others get ASan and UBSan.
THREAD = rf"(?!{PLAIN})tests/(cluster|e2e/(storage|catalogue|events))/.*"
ADDRESS = rf"(?!{UNIT}|{HISTORIES}|{PLAIN}|{THREAD}).*"


@dataclasses.dataclass(frozen=True)
class Part:
    """In the @arguments of make, {seed} stands for the check's seed."""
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


def divided(count: int, stage: str, arguments: str, **fields: Any) -> list[Part]:
    return [Part(stage, arguments, number=number, count=count, **fields) for number in range(1, count + 1)]


def fresh(name: str) -> Part:
    """Only one part installs this machine's packages, so the others need not build and lint them again."""
    options = "" if name == "systemd" else " --assume-old=package"
    return Part("fresh", f"fresh-test FRESH_PART={name}{options}", f"-{name}")


PARTS = [
    Part("tests", "test-some", pattern=PLAIN, follows_changes=True),
    Part("unit", "test-some TEST_SAN=address,undefined", pattern=UNIT, follows_changes=True),
    Part("histories", "test-histories", pattern=HISTORIES, follows_changes=True),
    *divided(3, "address", "sanitize-address", pattern=ADDRESS, follows_changes=True),
    *divided(2, "thread", "sanitize-thread", pattern=THREAD, follows_changes=True),
    # The other set-ups differ from this one in little, and CI tries a sample in each.
    Part("setups", "test-setup SETUP=cluster", "-cluster", pattern=".*", listing="list-setup"),
    Part("package", "package"),  # The next two stages would otherwise spend their time on it.
    *map(fresh, FRESH_PARTS),
    Part("package-test", "package-test"),
    Part("python", "python-test-all"),
    Part("minio", "beside-minio"),
    Part("journey", "journey"),
    Part("model", "model MODEL_MINUTES=20 MODEL_SEED={seed}000"),
    Part("fuzz", "fuzz FUZZ_MINUTES=20", pattern=".*", listing="list-fuzzers"),
    # This alone stays an hour. A slow leak shows only in a process that lives, and two halves would miss it.
    Part("soak", "soak SOAK_MINUTES=60"),
    Part("bench-compare", "bench-compare"),
]
