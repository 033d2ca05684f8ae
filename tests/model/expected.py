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


# By the feature, in the words with which the README lists it as having known faults.
EXPECTED = {
    "servers that are half alive": [
        Entry("Health is inferred from states, so no view notices that the catalogue's disk hangs.",
              "all views say that all is well|a server is ready, but refuses|every change fails, but",
              "hangs=catalogue.*" + during("hang_disk")),
        Entry("A leader whose disk hangs is still heard, so it keeps the lead.",
              "a store that should bear its trouble|a sound server does not serve",
              f"hangs=catalogue.*{during('hang_disk role=leader')}|partitions=4.*hangs=catalogue.*{during('hang_disk')}"),
        Entry("A server whose data disk is full is given partitions to lead.",
              ".*(507|InsufficientStorage)", "partitions=4.*" + during("fill_data_disk")),
        Entry("An alarm is never critical, even that of a rolled-back store, which refuses every change.",
              "every change fails, but", during("roll_catalogue_back")),
    ],
    "disks with damaged blocks": [
        Entry("A restart forgets a drive's damage, and a single server gives up no drive that seems sound.",
              "a drive that has shown damage cannot", "servers=single.*; rot_drive.*; restart"),
    ],
    "restores after a change of servers or keys": [
        Entry("The dry run of a restore does not know the reasons of the alarm backup-needed.",
              "a dry run hides that the restore of an outdated backup", "; restore [^;]*$"),
        Entry("Servers that rejoin a restored cluster do not get its earlier root key.",
              "a server does not become ready: .*root key", "; rotate_root_key.*; restore[^;]*$"),
    ],
    "the audit log": [
        Entry("A change whose command has no time is dated by the last tick of the cluster's clock.",
              "the audit log misdates a change without a time of its own", ""),
        Entry("An export signs the log first, which takes the right to change its settings.",
              "auditor cannot export and verify the audit log: .*AdminAuditSet", ""),
    ],
    "the console's warnings": [
        Entry("The console words its own warnings, and leaves out the end of a hold.",
              "the console lacks a warning of policy (rm|apply): this ends a hold", ""),
    ],
}


def entry_for(finding):
    history = "; ".join(line for line in finding.lines if line != "again")
    return next((entry for entries in EXPECTED.values() for entry in entries if re.search(entry.history, history) and
                 re.match(entry.fault, f"{finding.what}: {finding.detail}", re.S)), None)
