"""Replication to the remote. What it claims is checked at the peer itself."""
import types

from model import clients, costs
from model.ledger import BUCKET, KEYS
from model.machines import Server, succeeded
from model.rules import Fault, Rule, Scope, begin, check, need, remember, restored, soon, step, wait_for, wait_while_draining
from model.subjects.health import follow_advice
from model.subjects.objects import pick, write
from model.subjects.remotes import KEEP_EVERYTHING, LEAST, add_command, cut_off_remote, new_key

SCOPE = Scope(requires="remotes", excused={
    "links with bucket=plain peer=garage peer=rclone": "A link needs versions at both ends.",
    "links with sites": "A bucket replicates to one destination, which in a group is the other site."})


def is_connected(w):
    return "replica" in w.copies and not w.troubles


@begin
def make_destination(w):
    w.remotes.peer.make_bucket(BUCKET, w.setting["bucket"])
    w.links = types.SimpleNamespace(is_two_way=False)


def status_of(w, version):
    return w.store.request("HEAD", version.path, version.query).headers.get("x-amz-replication-status")


def unfinished(store, bucket):
    return [row for row in store.admin("links")["links"]
            if row["bucket"] == bucket and (row["owed"] or row["existing"] == "walking")]


def await_link(store, bucket):
    def backlog():
        return sum(row["owed"] or 1 for row in unfinished(store, bucket))  # a walk that owes nothing yet is work too

    if not wait_while_draining(lambda: not backlog(), backlog):
        for row in unfinished(store, bucket):
            raise Fault(Rule.CALM, "a link's backlog does not drain", row["trouble"] or row, ends_history=True)


@step("link add", weight=5, removals=("no", "yes"), outage=("no", "no", "midway"))
def link(w, removals, outage):
    def add():
        w.store.order(f"link add {BUCKET} far" + " --removals" * (removals == "yes"))
        w.copies["replica"] = w.remotes.peer

    need("replica" not in w.copies and not w.troubles)
    need(w.setting["bucket"] == "locked" or not succeeded(w.store.get(BUCKET, {"object-lock": ""})))  # else it is refused
    if outage == "midway":
        add()
        cut_off_remote(w, outage)
        return
    with costs.job(w, "a new link", [BUCKET], lambda: costs.sizes_in(w.store, BUCKET), transfers=1):
        add()
        await_link(w.store, BUCKET)


@step("link add", weight=0.3)
def link_with_reading_key(w):
    need(w.setting["peer"] in KEEP_EVERYTHING and not w.troubles)
    name = w.ledger.name("unsent")
    w.store.order(f"{add_command(w, name, new_key(w, ['s3:Get*', 's3:List*']))} {w.remotes.accepts}")
    w.store.order(f"bucket add {name} --versioning on")
    said = w.store.order(f"link add {name} {name}/{BUCKET} --shared").said
    for command in f"link rm {name}", f"rb s3://{name}", f"remote rm {name}":
        w.store.order(command)
    if "s3:PutObject" not in said:
        raise Fault(Rule.TRUE, "link add is silent about a key that may only read", said)


@step("link rm", weight=0.7)
def unlink(w):
    need(w.copies.pop("replica", None))
    w.store.order(f"link rm {BUCKET}")
    if w.links.is_two_way and w.troubles:  # the command asks for this if it cannot reach the other side
        drop_way_back(w)
    w.links.is_two_way = False


def drop_way_back(w):
    if w.remotes.peer.admin("links")["links"]:
        w.remotes.peer.order(f"link rm {BUCKET}")


@step("link check", weight=0.6)
def check_link(w):
    need(is_connected(w))
    # A device delivers meanwhile.
    with costs.job(w, "a link's check", [BUCKET], lambda: costs.sizes_in(w.store, BUCKET) + costs.sizes_in(w.remotes.peer, BUCKET),
                   transfers=int("devices" in w.subjects)):
        w.store.order(f"link check {BUCKET}")


@step("link check", weight=0.4, key=KEYS)
def lose_replica(w, key):
    version, peer = pick(w, key, "newest"), w.remotes.peer
    need(is_connected(w) and w.setting["bucket"] == "versioned" and not w.links.is_two_way)
    reply = peer.get(version.path)
    need(reply.body == bytes(version.content))
    peer.send("DELETE", version.path, {"versionId": reply.headers["x-amz-version-id"]})
    w.store.order(f"link check {BUCKET}")


def replica_of(w, version):
    """Returns the query that names it, if it is the current version there."""
    need(is_connected(w) and not w.links.is_two_way)
    reply = w.remotes.peer.get(version.path)
    need(reply.body == bytes(version.content))
    return {"versionId": reply.headers["x-amz-version-id"]}


@step("link check", weight=0.4, key=KEYS)
def overwrite_replica(w, key):
    version, peer = pick(w, key, "newest"), w.remotes.peer
    need(w.setting["bucket"] == "versioned" and w.store.get(version.path).body == bytes(version.content))
    replica_of(w, version)
    other = peer.send("PUT", version.path, body="other bytes").headers["x-amz-version-id"]
    w.store.order(f"link check {BUCKET}")
    shown = w.store.ask("link ls").out
    peer.send("DELETE", version.path, {"versionId": other})
    w.store.order(f"link check {BUCKET}")
    if "superseded" not in shown:
        raise Fault(Rule.TRUE, "a check hides that the replica serves other bytes", shown)


@step("link check", weight=0.6, key=KEYS)
def bypass_at_replica(w, key):
    """The check completed_means_replicated then looks for the retention."""
    version = pick(w, key, "newest")
    need(version.retained and w.setting["peer"] == "godwit" and not w.ledger.rules)
    query = {"retention": "", **replica_of(w, version)}
    need(b"GOVERNANCE" in w.remotes.peer.get(version.path, query).body)
    w.remotes.peer.send("PUT", version.path, query, {"x-amz-bypass-governance-retention": "true"}, "<Retention/>")
    w.store.order(f"link check {BUCKET}")


@step("erase", weight=0.7, replica=("of_a_version", "of_a_deleted_version"))
def erase_along_chain(w, replica):
    """The peer replicates another bucket on to an archive. Only a check finds the replica of a deleted version."""
    def drain():
        for store in w.store, peer:
            await_link(store, bucket)

    need(w.setting["peer"] == "godwit" and w.setting["key"] == "root" and not w.troubles)
    peer, bucket = w.remotes.peer, w.ledger.name("chain")
    archive = Server(w.shell, w.ledger.name("archive"))
    archive.start()
    for store in w.store, peer, archive:
        store.make_bucket(bucket, "versioned")
    peer.order(f"remote add archive --url {archive.url} --access-key {archive.keys[0]} "
               f"--secret-key-file {w.shell.write('archive.secret', archive.keys[1])}")
    peer.order(f"link add {bucket} archive")
    w.store.order(f"link add {bucket} far")
    ids = {key: w.store.send("PUT", f"{bucket}/{key}", body=key).headers["x-amz-version-id"] for key in KEYS}
    drain()
    if replica == "of_a_deleted_version":
        w.store.send("DELETE", f"{bucket}/{KEYS[0]}", {"versionId": ids[KEYS[0]]})
    w.store.order(f"erase s3://{bucket}/{KEYS[0]} --recursive --wait")
    drain()
    if replica == "of_a_deleted_version":
        w.store.order(f"link check {bucket}")
    if not wait_for(lambda: [key for key, _ in archive.listing(bucket)] == list(KEYS[1:])):
        w.report(Fault(Rule.FINAL, "an erasure is not passed along a chain", archive.listing(bucket), replica))
    drain()
    for store in w.store, peer:
        store.order(f"link rm {bucket}")
    peer.order("remote rm archive")
    archive.stop()


def need_plain_link_to_godwit(w):
    need(is_connected(w) and w.setting["bucket"] == "versioned" and w.setting["peer"] == "godwit")
    need(not w.links.is_two_way)


def claim_nothing_early(w):
    """The claims are read first, so the destination can only have gained since."""
    completed = [version for version in w.ledger.kept() if status_of(w, version) == "COMPLETED"]
    there = w.remotes.peer.contents(BUCKET)
    if lacking := [version for version in completed if version.fingerprint not in there]:
        raise Fault(Rule.TRUE, "a version is COMPLETED, but a new destination lacks it", lacking[0])


@step("remote accept", weight=0.3)
def replace_destination(w):
    need_plain_link_to_godwit(w)
    w.remotes.peer.order(f"rb --force --versions s3://{BUCKET}")
    make_destination(w)
    write(w, KEYS[0], 100)
    follow_advice(w.store)
    claim_nothing_early(w)
    w.store.order(f"link check {BUCKET} --force")


@step("link rm", "link add", weight=0.3, wipe=("rb", "erase"))
def link_to_recreated_bucket(w, wipe):
    need_plain_link_to_godwit(w)
    unlink(w)
    if wipe == "erase":
        w.remotes.peer.order(f"erase s3://{BUCKET} --recursive --wait")
    w.remotes.peer.order(f"rb --force --versions s3://{BUCKET}")
    make_destination(w)
    w.store.order(f"link add {BUCKET} far")
    w.copies["replica"] = w.remotes.peer
    claim_nothing_early(w)


@step("remote accept", weight=0.3)
def replace_remote(w):
    """An empty store takes the peer's place. Only a link can fill one again."""
    need_plain_link_to_godwit(w)
    need(not w.remotes.has_proxy and w.remotes.keys == w.remotes.peer.keys)
    need({*LEAST, "backups", "failover"} & set(w.subjects) == {"links"})
    w.remotes.peer.stop()
    w.remotes.peer = w.copies["replica"] = Server(w.shell, w.ledger.name("peer"))
    w.remotes.peer.start()
    make_destination(w)
    w.remotes.line.lead_to(w.remotes.peer.port)
    w.shell.note(f"# Relay the port {w.remotes.line.port} to {w.remotes.peer.port}.")
    w.store.order("remote accept far")
    claim_nothing_early(w)


@remember
def kind_of_link(w):
    return "replica" in w.copies, w.links.is_two_way


@restored
def settle_with_replica(w, then):
    """The peer keeps what the restore loses, even if that is the link. The operator decides for the restored state."""
    was_two_way, (had_link, was_two_way_then) = w.links.is_two_way, then
    is_linked = bool(w.copies.pop("replica", None)) and had_link  # A link that the backup has stays as it is.
    w.links.is_two_way = was_two_way and is_linked
    if was_two_way or was_two_way_then:
        w.ledger.forget_deletions()
    if was_two_way and not w.links.is_two_way:
        drop_way_back(w)
    if is_linked:
        w.copies["replica"] = w.remotes.peer
        w.store.order(f"link check {BUCKET} --force")


@soon
def backlog_drains(w):
    if is_connected(w):
        for store in (w.store, w.remotes.peer, w.store) if w.links.is_two_way else (w.store,):
            await_link(store, BUCKET)
    return ()


@check
def completed_means_replicated(w):
    if not is_connected(w):
        return
    there = w.remotes.peer.contents(BUCKET)
    keeps_all = w.setting["peer"] in KEEP_EVERYTHING and not w.remotes.accepts
    for version in w.ledger.kept():
        status = status_of(w, version)
        replica = there.get(version.fingerprint)
        held = version.held or "hold" in w.ledger.rules
        if not replica and (status == "COMPLETED" or keeps_all):
            yield Fault(Rule.TRUE, "an idle link has not replicated a version", f"{version} is {status}")
        elif status == "COMPLETED" and held != (replica.headers.get("x-amz-object-lock-legal-hold") == "ON"):
            yield Fault(Rule.TRUE, "a version is COMPLETED, but its replica has another legal hold", version)
        elif status == "COMPLETED" and version.retained and not clients.locks_of(replica)[1]:
            yield Fault(Rule.TRUE, "a version is COMPLETED, but its replica lacks its retention", version)
        elif status == "COMPLETED" and version.tag and version.tag != clients.tag_of(
                w.remotes.peer, version.path, {"versionId": replica.headers["x-amz-version-id"]}):
            yield Fault(Rule.TRUE, "a version is COMPLETED, but its replica has other tags", version)
