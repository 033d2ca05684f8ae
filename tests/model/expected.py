"""The faults that are known, and not yet mended. Whoever mends one deletes its entry, and puts
its shortest history into histories/."""
import dataclasses
import re


@dataclasses.dataclass(frozen=True)
class Entry:
    why: str
    fault: str    # a pattern for the beginning of "WHAT: DETAIL"
    history: str  # a pattern that is found in the history's lines up to the fault, joined by "; "


REJOINED = "; leave_site.*; join_site"

EXPECTED = [
    # Sites.
    Entry("A site that joins again is called synced before its buckets are checked.",
          "godwit site leave is refused: .*not all sites are synced", "; erase.*; join_site.*; leave_site$"),
    Entry("A site that joins again brings revoked keys back.", "a revoked key works again", REJOINED),
    Entry("Tagging a user at one site undoes a change of rights at the other.",
          "a revoked right works again|a granted right is gone", "; cut_off_site.*; tag_user_at_other_site.*; mend$"),
    Entry("No command changes a site's address.", "a site cannot change its address", "; give_site_new_address$"),
    Entry("A site's key comes back after key rm.", "a site's revoked key is active again", "; remove_key_of_lost_site"),

    # Devices.
    Entry("A flush does not wait for watched files.", "a flush succeeds while watched files wait", "; film"),
    Entry("A file that does not fit on the card twice stays there without an alarm.",
          "watched files stay on an online device", "card=small.*; film"),
    Entry("Readings are dropped for a file that is not stored either.",
          "acknowledged readings are lost without an alarm", "card=small full=oldest.*; film"),
    Entry("A message that cannot be redacted is dropped without an alarm.",
          "acknowledged readings are lost without an alarm", "source=mqtt.*name=redact.*; measure value=NaN"),
    Entry("godwit readings skips what arrived without a gather rule.",
          "godwit readings leaves readings out in silence", "name=gather"),
]


def entry_for(finding):
    history = "; ".join(line for line in finding.lines if line != "again")
    return next((entry for entry in EXPECTED if re.search(entry.history, history) and
                 re.match(entry.fault, f"{finding.what}: {finding.detail}", re.S)), None)
