"""The faults that are known, and not yet mended. No step or check excuses a fault by itself.
Whoever mends one deletes its entry, and puts its shortest history into histories/."""
import dataclasses
import re


@dataclasses.dataclass(frozen=True)
class Entry:
    why: str
    fault: str    # a pattern for the beginning of "WHAT: DETAIL"
    history: str  # a pattern that is found in the history's lines up to the fault, joined by "; "


def during(step):
    """Returns the pattern of a history in which the trouble of @step has not been mended."""
    return f"; (?:{step})(?!.*; mend)"


# By the feature, in the words with which docs/reference/MATURITY.md lists it among the known faults.
EXPECTED = {}


def entry_for(finding):
    history = "; ".join(line for line in finding.lines if line != "again")
    return next((entry for entries in EXPECTED.values() for entry in entries if re.search(entry.history, history) and
                 re.match(entry.fault, f"{finding.what}: {finding.detail}", re.S)), None)
