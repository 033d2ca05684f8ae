"""Reads tests/setups-excused.txt."""
import fnmatch
import pathlib
from typing import NamedTuple

from rig import ROOT


class Excuse(NamedTuple):
    setups: list[str]
    reason: str
    file: pathlib.Path
    test: str  # a pattern of the shell, in which brackets are ordinary characters

    def covers(self, name: str) -> bool:
        pattern = self.test.replace("[", "[[]")
        return any(fnmatch.fnmatchcase(form, pattern) for form in (name, name.partition("[")[0]))


def read() -> list[Excuse]:
    excuses, setups, reason = [], "", ""
    for line in (ROOT / "tests/setups-excused.txt").read_text().splitlines():
        if line.startswith(" "):
            file, test = line.split(None, 1)
            excuses.append(Excuse(setups.split(), reason, ROOT / "tests/e2e" / file, test))
        elif line and not line.startswith("#"):
            setups, reason = line.split(": ", 1)
    return excuses


def reason(excuses: list[Excuse], setup: str, file: pathlib.Path, name: str) -> str | None:
    return next((e.reason for e in excuses if setup in e.setups and e.file == file and e.covers(name)), None)
