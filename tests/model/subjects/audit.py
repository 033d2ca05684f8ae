"""The audit log has every change of every subject, at its true time and in the order of events."""
import copy
import dataclasses
import json
import pathlib
import re
import time
import types

from model.ledger import BUCKET
from model.machines import succeeded
from model.rules import Fault, Rule, at_end, begin, need, observe, restored, soon, step, wait_for
from model.subjects.rights import call_iam

# The operation that is logged for each command that changes something whenever it succeeds. The first match counts.
OPERATIONS = {
    "audit level ": "AUDIT_SETTINGS", "(mb|bucket add) ": "BUCKET_CREATE", "(rb|bucket rm) ": "BUCKET_DELETE",
    "user add ": "USER_PUT", "user rm ": "USER_REMOVE", "key add ": "KEY_(PUT|SET)", "key rm ": "KEY_REMOVE",
    r"group (add|rm) \S+ [^-]": "GROUP_MEMBER",
    "group add ": "GROUP_PUT", "group rm ": "GROUP_REMOVE", "limit set ": "LIMIT_SET", "policy apply ": "BUCKET_CONFIG",
    "erase '?s3:": "ERASE_BEGIN", "erase cancel ": "ERASE_CANCEL", "kms (add|rotate) ": "MASTER_KEY_PUT",
    "kms (disable|enable) ": "MASTER_KEY_STATE", "kms root rotate": "ROOT_KEY", "remote add ": "REMOTE_PUT",
    "remote rm ": "REMOTE_REMOVE", "class add ": "CLASS_PUT", "event target add ": "EVENT_TARGET",
    "event target rm ": "EVENT_TARGET_REMOVE", "edge revoke ": "DEVICE_REVOKE", "edge rm ": "DEVICE_REMOVE",
    "token add": "TOKEN_CREATE", "token revoke ": "TOKEN_REVOKE", "node rm ": "SERVER_REMOVE",
    "node (drain|resume) ": "SERVER_STATE", "drive (drain|resume) ": "DRIVE_STATE",
    "drive (label|unlabel) ": "DRIVE_LABEL",
}
LEVELS = ("none", "denied", "writes", "all")
AUDITOR = "auditor", "secret-of-the-auditor"
TOLERANCE_MS = 1000  # people read the log in whole seconds


@dataclasses.dataclass
class Event:
    """Something that the log must have. @fields has patterns for the members of its entry."""
    name: str
    fields: dict
    began_ms: float
    ended_ms: float

    def matches(self, entry):
        return all(re.fullmatch(pattern, entry[name]) for name, pattern in self.fields.items())

    def is_dated_by(self, entry):
        return self.began_ms - TOLERANCE_MS <= shown_ms(entry) <= self.ended_ms + TOLERANCE_MS


def shown_ms(entry):
    return entry["time_ms"] or entry["clock_ms"]


def now_ms():
    return time.time() * 1000


def entries(w):
    if not (result := w.store.ask("audit ls --json")).ok:
        raise Fault(Rule.CALM, "the audit log cannot be read", result.err)
    return [row for row in map(json.loads, result.out.splitlines()) if row["type"] == "entry"]


def hashes(log):
    return {entry["number"]: entry["hash"] for entry in log}


def note_as_seen(w, log):
    w.audit.changes, w.audit.requests, w.audit.seen = [], [], hashes(log)


def note_signer(w):
    """Each root key has a signing key of its own, which the operator records."""
    w.audit.signers.add(re.search("[0-9a-f]{64}", w.store.ask("audit level").out)[0])


def verify_command(w):
    return "audit verify" + "".join(f" --key {key}" for key in sorted(w.audit.signers))


@begin
def add_auditor(w):
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "godwit:AdminAudit", "Resource": "*"}]}
    w.store.order(f"user add {AUDITOR[0]} --account root --access-key {AUDITOR[0]} --secret-key {AUDITOR[1]} "
                  f"--policy {w.shell.write('auditor.json', policy)}")
    w.audit = types.SimpleNamespace(signers=set())
    start_anew(w)


@restored
def start_anew(w, _=None):
    note_signer(w)
    note_as_seen(w, entries(w))


@observe
def expect_change(w, server, command):
    def note(result):
        if result.ok:
            w.audit.changes.append(Event(command, {"operation": operation, "user": server.keys[0]}, began_ms, now_ms()))
        if operation == "ROOT_KEY":
            note_signer(w)

    began_ms = now_ms()
    operation = next((name for pattern, name in OPERATIONS.items() if re.match(pattern, command)), None)
    return note if operation and server in w.servers else None


@step("audit level all", "audit level writes", weight=2, level=("all", "writes"))
def log_requests(w, level):
    w.store.order(f"audit level {level}")


@step(weight=3, kind=LEVELS[1:], count=(1, 300))
def send_audited_requests(w, kind, count):
    """They go to all servers in turn. @kind is the lowest level that records them."""
    need(LEVELS.index(kind) <= LEVELS.index(w.store.ask("audit level --json").json["level"]))
    method, query = ("GET", "location") if kind == "all" else ("DELETE", "website")
    w.shell.note(f"# Send {method} /{BUCKET}?{query} {count} times, as {'the auditor' if kind == 'denied' else 'root'}.")
    for number in range(count):
        began_ms, server = now_ms(), w.usable[number % len(w.usable)]
        reply = server.request(method, BUCKET, {query: ""}, keys=AUDITOR if kind == "denied" else None)
        if not (reply.status == 403 if kind == "denied" else succeeded(reply)):
            raise Fault(Rule.CALM, f"a request is refused with {reply.status} {reply.code}", reply.body)
        fields = {"request": reply.headers["x-amz-request-id"].lower(), "kind": "decision"}
        w.audit.requests.append(Event(f"{method} at {server.name}", fields, began_ms, now_ms()))


@step(weight=1)
def use_disabled_key(w):
    """The key is the auditor's, and is removed again."""
    need(w.store.ask("audit level --json").json["level"] != "none")
    keys = w.ledger.name("disabled"), AUDITOR[1]
    w.store.order(f"key add /{AUDITOR[0]} --access-key {keys[0]} --secret-key {keys[1]}")
    call_iam(w.store, "UpdateAccessKey", {"UserName": AUDITOR[0], "AccessKeyId": keys[0], "Status": "Inactive"})
    w.shell.note(f"# Send GET /{BUCKET}?location with that key.")
    w.store.request("GET", BUCKET, {"location": ""}, keys=keys)
    if not wait_for(lambda: any(e["denied"] and e["access_key"] == keys[0] and
                                e["detail"].startswith(f"key_of=/{AUDITOR[0]} ") for e in entries(w))):
        raise Fault(Rule.KEPT, "the audit log does not say whose disabled key was used", keys[0])
    w.store.order(f"key rm {keys[0]}")


@step(weight=1.5, how=("apply", "rm"))
def try_to_end_compliance(w, how):
    """The rule is on a bucket of its own, which is empty and so can be removed with it."""
    def rules(minimum):
        return w.shell.write("compliance.json", {"version": 1, "bucket": bucket, "rules": [
            {"name": "law", "retention": {"minimum": minimum, "mode": "compliance"}}]})

    need(w.store.ask("audit level --json").json["level"] != "none")
    bucket = w.ledger.name("records")
    w.store.order(f"mb {bucket}")
    w.store.order("policy apply " + rules("6y"))
    command = "policy apply " + rules("1d") if how == "apply" else f"policy rm {bucket}"
    if w.store.ask(command, quiet=False).ok:
        raise Fault(Rule.FINAL, "a rule in compliance mode is weakened", command)
    if not wait_for(lambda: any(e["denied"] and e["bucket"] == bucket for e in entries(w))):
        raise Fault(Rule.KEPT, "the audit log lacks a refused attempt on a rule in compliance mode", command)
    w.store.order(f"rb {bucket}")


@step(weight=1.5, who=("root", "auditor"))
def export_audit_log(w, who):
    reader, path = copy.copy(w.store), w.ledger.name("audit")
    if who == "auditor":
        reader.keys = AUDITOR
    for command in f"audit export {path}", verify_command(w):
        if not (result := reader.ask(command, quiet=False)).ok:
            raise Fault(Rule.CALM, f"{who} cannot export and verify the audit log", result.said)
    exported = [row for row in map(json.loads, pathlib.Path(path).read_text().splitlines()) if row["type"] == "entry"]
    if missing := w.audit.seen.items() - hashes(exported).items():
        raise Fault(Rule.KEPT, "an export lacks entries of the audit log", sorted(missing))
    search_by_time(w, exported[-1])


def search_by_time(w, entry):
    """The export has just signed @entry, with a time that may be older than the entry's own."""
    since = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(shown_ms(entry) // 1000)) + f".{shown_ms(entry) % 1000:03}Z"
    if entry not in map(json.loads, w.store.ask(f"audit ls --json --since {since}", quiet=False).out.splitlines()):
        raise Fault(Rule.TRUE, "a search by time skips an entry of the audit log", entry["number"])


def find_entries(w, log):
    """Yields each pending event with its entry, or with None. Changes must come in their order.
    A request that no command has sent may have logged the same operation, so an entry of the right time comes first."""
    later = [entry for entry in log if entry["number"] not in w.audit.seen]
    for event in w.audit.changes:
        alike = list(filter(event.matches, later))
        entry = next(filter(event.is_dated_by, alike), alike[0] if alike else None)
        later = later[later.index(entry) + 1:] if entry else []
        yield event, entry
    decisions = {entry["request"]: entry for entry in log if entry["kind"] == "decision"}
    for event in w.audit.requests:
        yield event, decisions.get(event.fields["request"])


@soon
def events_are_logged(w):
    log = entries(w)
    if changed := w.audit.seen.items() - hashes(log).items():
        yield Fault(Rule.KEPT, "entries of the audit log change or go", sorted(dict(changed)), ends_history=True)
    found = list(find_entries(w, log))
    if missing := [event.name for event, entry in found if not entry]:
        yield Fault(Rule.KEPT, "the audit log lacks an event, or has it out of order", missing, ends_history=True)
        return
    note_as_seen(w, log)
    for event, entry in found:
        if not event.is_dated_by(entry):
            kind = "an entry" if entry["time_ms"] else "a change without a time of its own"
            w.report(Fault(Rule.TRUE, f"the audit log misdates {kind}",
                           f"{event.name}, by {(shown_ms(entry) - event.began_ms) / 1000:.1f} s"))


@at_end
def the_log_is_intact(w):
    if not (result := w.store.ask(verify_command(w))).ok:
        yield Fault(Rule.TRUE, "the audit log does not pass its check", result.said)
