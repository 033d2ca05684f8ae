"""Whichever step runs a command that has a dry run, that comes first. It must change nothing, and
say what the command then does. The subject `backups` does the same for restores."""
import re
import shlex

from model.machines import succeeded
from model.rules import Fault, Rule, observe, wait_for

PAGES = {"key-marker": "NextKeyMarker", "version-id-marker": "NextVersionIdMarker"}


def versions_named_by(server, command):
    """Returns the URL, the id and the state of each version below the URLs in @command."""
    places = [word.removeprefix("s3://").partition("/") for word in shlex.split(command) if word.startswith("s3://")]
    if "--names" in command:  # the store has such names only in their sealed form
        places = [(bucket, "/", "") for bucket, _, _ in places]
    return {(f"s3://{bucket}/{row.findtext('Key')}", *map(row.findtext, ("VersionId", "ETag", "LastModified")))
            for bucket, _, prefix in places if succeeded(server.request("HEAD", bucket))
            for row in server.rows(bucket, {"versions": "", "prefix": prefix}, PAGES)
            if row.tag in ("Version", "DeleteMarker")}


def report(w, command, what, *details):
    w.report(Fault(Rule.TRUE, f"the dry run of {command.split()[0]} {what}", [command, *details]))


@observe
def transfers_touch_what_they_name(w, server, command):
    def compare(real):
        named = set(re.findall(r"^would (?:delete|move) (s3://\S+?/.+?)(?: to .*| \(.*\))?$", dry.out, re.M) +
                    re.findall(r"^would (?:copy|move) .* to (s3://.+)$", dry.out, re.M))
        touched = {url for url, *_ in before ^ versions_named_by(server, command)}
        if real.ok and touched != named:
            report(w, command, "names other keys than the command touches", sorted(touched ^ named), dry.said)

    # A URL of a command with two stores may mean either.
    if not re.match("(cp|mv|sync|rm) ", command) or re.search(r"--\S*(endpoint|profile)", command):
        return None
    before = versions_named_by(server, command)
    dry = server.ask(f"{command} --dry-run", quiet=False)
    if changed := before ^ versions_named_by(server, command):
        report(w, command, "changes objects", changed)
    return compare


@observe
def erasures_take_what_they_count(w, server, command):
    def has_ended():
        return all(row["state"] != "running" for row in server.admin("erasures")["erasures"])

    def compare(real):
        if real.ok and wait_for(has_ended):
            gone = before - versions_named_by(server, command)
            if not dry.ok or not 0 <= dry.json["versions"] - len(gone) <= len(arrived):
                report(w, command, "counts other versions than go", dry.said, gone)

    if not re.match("erase '?s3://", command):
        return None
    before = versions_named_by(server, command)
    dry = server.ask(re.sub(r" --wait\S*", "", command) + " --dry-run --json", quiet=False)
    after = versions_named_by(server, command)
    arrived = after - before  # from a device, too late or just in time to be counted
    if before - after:
        report(w, command, "changes objects", before - after)
    return compare


@observe
def documents_apply_as_announced(w, server, command):
    def compare(real):
        if dry.ok != real.ok:
            report(w, command, "and the command do not both succeed", dry.said, real.said)
        elif command.startswith("apply") and dry.out != real.out:
            report(w, command, "names other changes than the command", dry.out, real.out)

    if command.startswith("apply "):
        dry = server.ask(f"{command} --dry-run", quiet=False)
    elif command.startswith("policy apply "):
        dry = server.ask(command.replace("apply", "dry-run", 1), quiet=False)
    else:
        return None
    return compare
