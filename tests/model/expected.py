"""The faults that are known, and not yet mended. Whoever mends one deletes its entry, and puts
its shortest history into histories/."""
import dataclasses
import re


@dataclasses.dataclass(frozen=True)
class Entry:
    why: str
    fault: str    # a pattern for the beginning of "WHAT: DETAIL"
    history: str  # a pattern that is found in the history's lines up to the fault, joined by "; "



EXPECTED = [
]


def entry_for(finding):
    history = "; ".join(line for line in finding.lines if line != "again")
    return next((entry for entry in EXPECTED if re.search(entry.history, history) and
                 re.match(entry.fault, f"{finding.what}: {finding.detail}", re.S)), None)
