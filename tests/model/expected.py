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
    # Devices.
    Entry("A flush does not wait for watched files.", "a flush succeeds while watched files wait", "; film"),
    Entry("A file that does not fit on the card twice stays there without an alarm.",
          "watched files stay on an online device", "card=small.*; film"),
    Entry("Readings are dropped for a file that is not stored either.",
          "acknowledged readings are lost without an alarm", "card=small full=oldest.*; film"),
    Entry("A message that cannot be redacted is dropped without an alarm.",
          "acknowledged readings are lost without an alarm", "source=mqtt.*name=redact.*; measure value=NaN"),
]


def entry_for(finding):
    history = "; ".join(line for line in finding.lines if line != "again")
    return next((entry for entry in EXPECTED if re.search(entry.history, history) and
                 re.match(entry.fault, f"{finding.what}: {finding.detail}", re.S)), None)
