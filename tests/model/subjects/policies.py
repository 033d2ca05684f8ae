"""The bucket's rules, from commands and from the file of `--apply`."""
from model.ledger import BUCKET, KEYS, Fate
from model.rules import Fault, Rule, Scope, begin, check, need, settings, step
from model.subjects.links import await_link, is_connected, unlink
from model.subjects.locks import send_hold
from model.subjects.objects import pick
from model.subjects.remotes import KEEP_EVERYTHING
from model.world import Trouble

SCOPE = Scope(settings={"start": ("plain", "apply")},
              excused={"policies with bucket=plain": "A rule locks only versions."})
LOCKS = {"hold": {"hold": True}, "minimum": {"minimum": "1y", "mode": "governance"}}


def document(locks):
    rules = [{"name": name, "retention": LOCKS[name]} for name in sorted(locks)]
    return {"version": 1, "bucket": BUCKET, "subject": "person", **({"rules": rules} if rules else {})}


@begin
def write_file(w):
    w.shell.write("store.json", {"buckets": {BUCKET: {"policy": document([])}}})
    if w.setting["start"] == "apply":
        for server in w.servers:
            server.options["apply"] = "store.json"  # drawn
            server.stop()
            server.start()


@step("policy apply", changes=["policy {lock}"], weight=4, lock=tuple(LOCKS))
def add_rule(w, lock):
    path = w.shell.write("policy.json", document(w.ledger.rules | {lock}))
    if "replica" in w.copies and w.setting["bucket"] != "locked":
        must_refuse = is_connected(w) and w.setting["peer"] in KEEP_EVERYTHING and not w.ledger.rules
        if must_refuse and "lacks Object Lock" not in w.store.ask(f"policy dry-run {path}").said:
            raise Fault(Rule.TRUE, "a lock is accepted for a link that cannot keep it", lock)
        unlink(w)  # not every peer can enable Object Lock later
    w.store.order(f"policy apply {path}")
    if lock not in locks_in_force(w):
        raise Fault(Rule.TRUE, "an applied rule is not in force", lock)


@step("policy apply", changes=["policy {lock}"], weight=6, lock=tuple(LOCKS))
def drop_rule(w, lock):
    need(lock in w.ledger.rules)
    w.store.order("policy apply " + w.shell.write("policy.json", document(w.ledger.rules - {lock})))


@step("policy rm", changes=["policy minimum"])
def remove_policy(w):
    """Whoever tidies up may not know of a colleague's hold, so its end must be said or refused."""
    need(w.ledger.rules)
    w.store.order(f"policy rm {BUCKET}", may_fail="hold" in w.ledger.rules)


@step("apply", weight=0.5)
def apply_file(w):
    w.store.order("apply store.json")


@step(weight=10, key=KEYS)
def hold_at_destination(w, key):
    """The destination of a one-way link holds a replica for a reason of its own, and later releases it."""
    def release():
        w.store.await_ready()  # it may just have been mended itself
        if version.fate is Fate.KEPT:  # else the hold keeps its deletion in the backlog
            await_link(w.store, BUCKET)
        if b">ON<" not in peer.get(version.path, {"legal-hold": "", **version.query}).body:
            w.report(Fault(Rule.FINAL, "a link lifts a hold that its destination has set", version, ends_history=True))
        send_hold(peer, version, version.fate is Fate.KEPT and "hold" in w.ledger.rules)

    peer, version = need(w.copies.get("replica")), pick(w, key, "newest")
    need(w.setting["peer"] == "godwit" and w.setting["bucket"] == "locked" and "locks" not in w.subjects)
    need(not w.troubles and "hold" not in w.ledger.rules and not w.links.is_two_way)
    send_hold(peer, version, True)
    w.troubles["own hold"] = Trouble(release)


def locks_in_force(w):
    text = w.store.ask(f"policy show {BUCKET}").out
    return {name for name in LOCKS if f'"{name}"' in text}


@settings
def policy(w):
    """A change that nobody meant is a fault of its own, after which the ledger follows the store."""
    w.ledger.rules = locks_in_force(w)
    return {f"policy {name}": name in w.ledger.rules for name in LOCKS}


@check
def locks_are_shown(w):
    for version in w.ledger.kept() if w.ledger.rules else ():
        headers = w.store.request("HEAD", version.path, version.query).headers
        if "minimum" in w.ledger.rules and "x-amz-object-lock-mode" not in headers:
            yield Fault(Rule.TRUE, "HEAD shows no retention for a version that a rule retains", version)
        if "hold" in w.ledger.rules and headers.get("x-amz-object-lock-legal-hold") != "ON":
            yield Fault(Rule.TRUE, "HEAD shows no legal hold for a version that a rule holds", version)
