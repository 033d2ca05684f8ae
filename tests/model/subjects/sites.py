"""A second site, which joins, is cut off, moves, leaves and joins again."""
import json
import pathlib
import re
import types

from model.ledger import BUCKET, KEYS, Fate
from model.lines import CUTS
from model.machines import Server, refusal, succeeded
from model.rules import Fault, Rule, Scope, begin, check, need, remember, restored, soon, step, wait_for, wait_while_draining
from model.subjects.backups import restore_server
from model.subjects.health import alarms
from model.subjects.locks import lift_locks, shows_lock
from model.subjects.objects import write
from model.subjects.races import has_busy_clients, stop_clients

SCOPE = Scope(excused={"sites with bucket=plain": "Sites replicate only buckets with versions."})
SHARED_SUBJECTS = {"health", "objects", "sites", "rights", "erasure", "locks"}
NARROWED_MAX = 2  # the checks read each such bucket after every step


def url(w, line):
    return f"http{'s' if w.store.ca else ''}://127.0.0.1:{line.port}"


def id_of(server):
    own = re.search(r"(\w+)\*", server.ask("site ls").out)
    return own and own[1]


def authority(w):
    return w.store.ca and pathlib.Path(w.store.ca).read_text()


def is_connected(w):
    return "site" in w.copies and not w.troubles


@begin
def start_site(w):
    other = Server(w.shell, "site")
    if w.store.ca:
        other.options["tls"] = "auto"
    other.start()
    w.sites = types.SimpleNamespace(other=other, here=w.relay_to_store(), there=w.relay_to(other.port),
                                    id=None, backup=None, changes=0, trusted=None, erased=[], revoked=set(),
                                    narrowed={}, drafts=set())
    w.shell.write("site.secret", w.store.keys[1])


def join_command(w, line):
    return (f"site join {url(w, w.sites.here)} --own-url {url(w, line)} "
            f"--access-key {w.store.keys[0]} --secret-key-file site.secret" + f" --remote-ca {w.store.ca}" * bool(w.store.ca))


def align_setting(w, bucket, setting):
    """A setting has changed while the sites were apart. The first site's counts, but Object Lock cannot end."""
    query = {setting.lower().replace("_", "-"): ""}
    if setting == "OBJECT_LOCK":
        for site in w.store, w.sites.other:
            site.order(f"bucket set {bucket} --object-lock on")
    elif setting == "rules":
        policy = json.loads(w.store.get("-/policy", {"bucket": bucket}).body)["policy"]
        if policy:
            w.sites.other.order("policy apply " + w.shell.write("aligned.json", policy))
        else:
            w.sites.other.order(f"policy rm {bucket}")
    elif succeeded(reply := w.store.get(bucket, query)):
        w.sites.other.send("PUT", bucket, query, body=reply.body.decode())
    else:
        w.sites.other.send("DELETE", bucket, query)


@step("site join", weight=7)
def join_site(w):
    need("site" not in w.copies and not w.troubles)
    need("following" not in w.subjects or not w.following.confined)  # residency forbids a site group
    aligned = set()
    while not (result := w.sites.other.order(join_command(w, w.sites.there), may_fail=True)).ok:
        conflict = re.search(r"bucket (\S+): its (?:setting )?(\w+) differ", result.said)
        if not conflict or conflict[0] in aligned or not w.sites.id:
            raise refusal("site join", result)
        align_setting(w, *conflict.groups())
        aligned.add(conflict[0])
    w.copies["site"] = w.sites.other
    w.sites.id, w.sites.trusted, w.sites.backup = id_of(w.sites.other), authority(w), None
    w.sites.changes += 1
    w.sites.revoked.clear()
    w.ledger.forget_deletions()


@step("site leave", weight=1.5)
def leave_site(w):
    need(("site" in w.troubles or not w.troubles) and "site" in w.copies)
    if is_connected(w) and has_busy_clients(w):  # the guide says to pause busy clients
        stop_clients(w)
        await_sync(w)
    del w.copies["site"]
    w.sites.changes += 1
    w.sites.drafts.clear()  # a site that has left keeps the rules that it knows
    if "site" in w.troubles:
        w.store.order(f"site leave {w.sites.id} --force")
    result = w.sites.other.order("site leave" + " --force" * ("site" in w.troubles), may_fail="site" in w.troubles)
    if not result.ok and "in no site group" not in result.said:  # a cut of one direction lets it hear of its removal
        raise refusal("site leave", result)


def wait_for_sync(w):
    return wait_while_draining(lambda: not any(sites_get_in_sync(w)),
                               lambda: sum(fault.backlog for fault in sites_get_in_sync(w)))


def await_sync(w):
    if not wait_for_sync(w):
        raise Fault(Rule.CALM, "the sites do not get in sync", w.store.ask("site ls").said, ends_history=True)


def send_hold(site, path, status):
    site.send("PUT", path, {"legal-hold": ""}, body=f"<LegalHold><Status>{status}</Status></LegalHold>")


@step("site leave", weight=0.5)
def leave_with_waiting_erasure(w):
    """Only the site that took the request knows it. The operator repeats it at the other one."""
    def waiting():
        return [row for row in other.admin("erasures")["erasures"] if row["bucket"] == bucket and row["state"] == "blocked"]

    need(is_connected(w))
    other, bucket = w.sites.other, w.ledger.name("invoices")
    path = f"{bucket}/invoice"
    w.store.make_bucket(bucket, "locked")
    w.store.send("PUT", path, headers={"x-amz-object-lock-legal-hold": "ON"}, body="personal")
    await_sync(w)
    other.order(f"erase s3://{path}")
    if not wait_for(waiting):
        raise Fault(Rule.FINAL, "an erasure does not wait for the other site's hold", path, ends_history=True)
    await_sync(w)
    leave_site(w)
    if not re.search(f"erasure.*{bucket}", said := w.shell.orders[-1][2].said):
        w.report(Fault(Rule.TRUE, "a site leaves without naming its waiting erasure", said))
    for site in w.store, other:
        send_hold(site, path, "OFF")
    w.store.order(f"erase s3://{path} --wait")
    if not wait_for(lambda: not other.listing(bucket)):
        raise Fault(Rule.CALM, "a site that has left does not finish its erasure", waiting(), ends_history=True)


@step("policy apply", weight=2.5, meanwhile=("other_backup", "first_backup", *CUTS, "nothing"), hold=("no", "yes"))
def narrow_shared_rules(w, meanwhile, hold):
    """A reader and a maximum are taken out of a bucket's rules. A backup or an absent site still has them.
    A restore adds a later @hold to the backup's rules, which then look like a new change."""
    def apply(*rules):
        w.store.order("policy apply " + w.shell.write("personnel.json", {"version": 1, "bucket": bucket, "rules": rules}))

    def readers(*names):
        return {"name": "readers", "privacy": {"sealing": "cluster", "may_open": ["root", *names]}}

    need(is_connected(w) and len(w.sites.narrowed) < NARROWED_MAX)
    need(meanwhile != "first_backup" or set(w.subjects) <= SHARED_SUBJECTS)
    need(hold == "no" or "backups" not in w.subjects)  # it is a reason to refuse a restore to an earlier time
    bucket, keys = w.ledger.name("personnel"), (w.ledger.name("reader"), w.ledger.name("secret-of-the-reader-"))
    w.store.order(f"user add {keys[0]} --account root --attach readonly --access-key {keys[0]} --secret-key {keys[1]}")
    w.store.make_bucket(bucket, "versioned")
    apply(readers(f"/{keys[0]}"), {"name": "fleeting", "prefix": "draft", "retention": {"maximum": "1s"}})
    w.store.send("PUT", f"{bucket}/file", body="confidential")
    await_sync(w)
    if not succeeded(reply := w.sites.other.get(f"{bucket}/file", keys=keys)):
        raise Fault(Rule.CALM, "a user who is in may_open cannot read at the other site", reply.body)
    if meanwhile in CUTS:
        cut_off_site(w, meanwhile)
    elif meanwhile != "nothing":
        back_up_site(w, meanwhile.removesuffix("_backup"))
    apply(readers(), *[{"name": "court", "prefix": "court/", "retention": {"hold": True}}] * (hold == "yes"))
    w.store.send("PUT", f"{bucket}/draft", body="to be kept")
    w.sites.narrowed[bucket] = keys
    w.sites.drafts.add(bucket)


@step(weight=2.5, how=CUTS)
def cut_off_site(w, how):
    need("site" in w.copies)
    w.cut("site", w.sites.here, w.sites.there, how=how)


@step("policy apply", "policy rm", "job run", "job pause", "job resume", weight=1, how=CUTS)
def hold_what_expires_at_absent_site(w, how):
    """The other site has the rule, but hears of the hold only after its lifecycle job has run."""
    def is_due():
        return json.loads(other.get("-/policy", {"bucket": bucket, "key": key}).body)["listed"][0]["due"]

    need(is_connected(w) and set(w.subjects) <= SHARED_SUBJECTS)
    other, bucket, key = w.sites.other, w.ledger.name("brief"), "evidence"
    path, rule = f"{bucket}/{key}", {"name": "brief", "retention": {"maximum": "1s"}}
    need(wait_for_sync(w))
    for site in w.store, other:
        site.order("job pause lifecycle")
    w.store.make_bucket(bucket, "locked")
    w.store.send("PUT", path, body="x")
    w.store.order("policy apply " + w.shell.write("brief.json", {"version": 1, "bucket": bucket, "rules": [rule]}))
    if not (wait_for_sync(w) and wait_for(is_due)):
        raise Fault(Rule.CALM, "a shared rule does not reach the other site", key, ends_history=True)
    w.cut("site", w.sites.here, w.sites.there, how=how)
    send_hold(w.store, path, "ON")
    for site in w.store, other:
        site.order("job resume lifecycle")
    other.order("job run lifecycle --wait")
    if other.get(path).status != 200:
        w.report(Fault(Rule.FINAL, "a site that is cut off expires a version that is on hold", key, ends_history=True))
    w.store.order(f"policy rm {bucket}")
    send_hold(w.store, path, "OFF")
    w.sites.backup = None  # it lacks the bucket


@step(key=KEYS)
def put_at_other_site(w, key):
    need(is_connected(w))
    write(w, key, 100, w.sites.other)


@step("erase", weight=0.7)
def erase_what_the_absent_site_has_written(w):
    need(w.sites.id and "site" not in w.copies and not w.troubles)
    path = f"{BUCKET}/{w.ledger.name('absent')}"
    w.sites.other.send("PUT", path, body="personal")
    w.store.order(f"erase s3://{path} --recursive")
    w.sites.erased.append(path)


@step("site join", weight=0.3)
def give_site_new_address(w):
    need(is_connected(w))
    line = w.relay_to(w.sites.other.port)
    result = w.sites.other.order(join_command(w, line), may_fail=True)
    if not (result.ok and wait_for(lambda: url(w, line) in w.store.ask("site ls").out)):
        raise Fault(Rule.CALM, "a site cannot change its address", result.said)
    w.sites.there.down, w.sites.there = True, line
    w.sites.changes += 1
    if w.sites.backup and w.sites.backup[0] is w.store:
        w.sites.backup = None  # the operator would have to enter the address again


@step("site rotate", weight=0.5)
def rotate_site_keys(w):
    need("site" in w.copies)
    w.store.order("site rotate")


@step("catalogue backup", weight=1.5, site=("other", "first"))
def back_up_site(w, site):
    """The subject `backups` restores the first site beside what sites do not share."""
    need(is_connected(w) and (site == "other" or set(w.subjects) <= SHARED_SUBJECTS))
    server, path = w.sites.other if site == "other" else w.store, w.ledger.name("backup")
    server.order(f"catalogue backup --output {path}")
    w.sites.backup = server, path, [v for v in w.ledger.versions if v.fate in (Fate.KEPT, Fate.OPEN)]


@step("catalogue restore", "link check", weight=2)
def restore_site(w):
    """A version that was merely deleted since would come back, and be left to the operator."""
    server, path, versions = need(is_connected(w) and w.sites.backup)
    need(all(version.fate in (Fate.KEPT, Fate.ERASED) for version in versions))
    need("devices" not in w.subjects or not w.devices.site)  # it would forget the device
    restore_server(w, server, f"--from {path}")
    wait_for_sync(w)  # it may have to catch up with a rotation of the keys
    for bucket in BUCKET, *sorted(w.sites.drafts):
        server.order(f"link check {bucket}")


@remember
def state_of_group(w):
    return w.sites.changes


@restored
def rebuild_group(w, changes):
    """The other site brings back what a restore has undone. A group that has changed is formed anew."""
    w.ledger.forget_deletions()
    w.sites.drafts.clear()
    if changes != w.sites.changes or "site" not in w.copies:
        w.sites.narrowed.clear()  # at the next join, the operator decides for the restored rules
    if changes == w.sites.changes:
        return
    w.sites.changes += 1
    w.copies.pop("site", None)
    for server in filter(id_of, (w.store, w.sites.other)):
        server.order("site leave --force")


def active_site_keys(w):
    return [word for line in w.store.ask("key ls").out.splitlines() if " active " in line
            for word in line.split() if word.endswith(w.sites.id)]


@step("key rm", weight=1)
def remove_key_of_lost_site(w):
    key = need("site" in w.troubles and "site" in w.copies and active_site_keys(w))[0]
    if w.store.order(f"key rm {key}", may_fail=True).ok:
        w.sites.revoked.add(key)


@soon
def trust_renewed_certificate(w):
    if is_connected(w) and w.sites.trusted != authority(w):
        w.sites.other.order(f"remote trust site-{id_of(w.store)} --remote-ca {w.store.ca}")
        w.sites.trusted = authority(w)
    return ()


@soon
def sites_get_in_sync(w):
    """A change may pass from the second site to the first between two questions, so there are three."""
    for site in (w.store, w.sites.other, w.store) if is_connected(w) else ():
        rows = site.admin("site")["sites"]
        if [row["state"] for row in rows] != ["synced"] * 2:
            yield Fault(Rule.CALM, "the sites do not get in sync", rows, ends_history=True,
                        backlog=sum(row["owed"] for row in rows))


def settle_erasures_against_locks(w):
    """A site that was away keeps the locks that it knows, because locked data never goes. That must raise
    an alarm, and the manual's remedy must complete the erasure."""
    other = w.sites.other
    kept = [v for v in w.ledger.versions if v.fate is Fate.ERASED and shows_lock(other, v)]
    if not kept:
        return
    if not wait_for(lambda: "link-differs" in alarms(w.store.ask("status"))):
        yield Fault(Rule.TRUE, "a site's lock keeps an erased version, and no alarm says so", kept[0])
    for version in kept:
        lift_locks(other, version)
    w.store.order(f"link check {BUCKET}")


@check
def synced_sites_agree_with_the_ledger(w):
    if not is_connected(w):
        return
    yield from settle_erasures_against_locks(w)
    for version in w.ledger.versions:
        served = w.sites.other.serves(version)
        if version.fate is Fate.KEPT and not served:
            yield Fault(Rule.TRUE, "a synced site lacks a version", version)
        if version.fate is Fate.ERASED and served:
            kind = "a deleted and then" if version.was_deleted else "an"
            span = "for a while" if wait_for(lambda: not w.sites.other.serves(version)) else "for good"
            yield Fault(Rule.FINAL, f"a synced site serves {kind} erased version {span}", version)


@check
def erasures_bind_a_site_that_returns(w):
    for path in w.sites.erased if is_connected(w) else ():
        if any(site.get(path).status == 200 for site in (w.store, w.sites.other)):
            yield Fault(Rule.FINAL, "what a site has written in its absence outlasts an erasure", path)


@check
def narrowed_rules_stay_narrow(w):
    for role, site in (("store", w.store), ("site", w.sites.other)) if is_connected(w) else ():
        for bucket, keys in w.sites.narrowed.items():
            if succeeded(site.get(f"{bucket}/file", keys=keys)):
                yield Fault(Rule.FINAL, f"a reader who was removed from a shared rule reads again at the {role}", about=bucket)
            if b"fleeting" in site.get("-/policy", {"bucket": bucket}).body:
                yield Fault(Rule.FINAL, f"a shared rule that was removed is back at the {role}", about=bucket)
            if bucket in w.sites.drafts and not succeeded(reply := site.get(f"{bucket}/draft")):
                yield Fault(Rule.KEPT, f"the {role} lacks an object that only a removed rule would expire", reply.code, bucket)


@check
def revoked_site_keys_stay_revoked(w):
    if w.sites.revoked and (back := w.sites.revoked & set(active_site_keys(w))):
        yield Fault(Rule.FINAL, "a site's revoked key is active again", back)
