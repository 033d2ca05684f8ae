"""An application moves in from the remote, with its users. It switches as soon as it is invited to."""
import copy
import dataclasses
import enum
import json
import re

from model import clients, costs, peers
from model.ledger import CROWD, Content
from model.machines import ANONYMOUS, iam_policy, refusal, succeeded
from model.rules import Fault, Rule, Scope, at_end, begin, check, need, remember, restored, step, wait_for
from model.subjects.links import await_link
from model.subjects.remotes import KEEP_EVERYTHING, KEEP_TAGS, KEEP_VERSIONS, cut_off_remote, write_profile
from rig.util import MIB

SCOPE = Scope(requires="remotes")
APP = "app"
NAMES = {"x": "x", "y": "y", "odd": clients.ODD_NAMES["spaces"]}
CUSTOMERS = 20
LATER_RULES = {"hold": {"retention": {"hold": True}}, "purpose": {"privacy": {"purpose": ["billing"]}}}
Stage = enum.IntEnum("Stage", "BEFORE COPYING SWITCHED ENDED LINKED_BACK")


@dataclasses.dataclass(frozen=True)
class Record:
    """What the application expects under one key."""
    content: Content | None  # None if it has deleted the key
    tag: str | None = None
    held: bool = False


@dataclasses.dataclass
class Migration:
    kind: str  # of the bucket
    stage: Stage = Stage.BEFORE
    buckets: list = dataclasses.field(default_factory=lambda: [APP])
    old: dict = dataclasses.field(default_factory=dict)  # the Record of each key at the old store
    new: dict = dataclasses.field(default_factory=dict)  # and here, from the cut-over on
    crowd: list = dataclasses.field(default_factory=list)
    secrets: list = dataclasses.field(default_factory=list)
    imported: bool = False  # since the last change of a user
    frozen: bool = False
    takes_uploads: bool = False
    maximum: str | None = None  # of the old store's rule
    follows_rules: bool = False
    seeded: dict = dataclasses.field(default_factory=dict)  # the records that were copied before the move


@begin
def make_old_bucket(w):
    w.migration = Migration(w.setting["bucket"] if w.setting["peer"] in KEEP_VERSIONS else "plain")
    w.remotes.peer.make_bucket(APP, w.migration.kind)
    write_as_app(w, "x", 20_000)


def reach(w, *stages):
    need(w.migration.stage in stages and not w.troubles)


def home(w):
    """Returns the store in which the application works now, and its records."""
    if w.migration.stage >= Stage.SWITCHED:
        return w.store, w.migration.new
    need(not w.migration.frozen)
    return w.remotes.peer, w.migration.old


@step(weight=4, name=tuple(NAMES), size=(20_000, 300_000, 0))
def write_as_app(w, name, size, tool=None):
    (store, records), content = home(w), w.ledger.content(size)
    clients.upload(store, f"{APP}/{NAMES[name]}", content, tool)
    records[NAMES[name]] = Record(content)


@step(weight=2, name=("y", "odd"), mib=(9, *clients.LARGE_MIB), tool=clients.TOOLS)
def write_large_as_app(w, name, mib, tool):
    clients.need_tool(tool)
    need(w.ledger.has_room(mib * MIB) and w.migration.stage < Stage.SWITCHED)
    write_as_app(w, name, mib * MIB, tool)
    w.ledger.room -= mib * MIB


@step(weight=5, change=("delete", "tag", "hold"), name=tuple(NAMES))
def change_as_app(w, change, name):
    (store, records), key = home(w), NAMES[name]
    path, record = f"{APP}/{key}", need(records.get(key))
    need(record.content)
    if change == "delete":
        store.send("DELETE", path)
        records[key] = Record(None)
    elif change == "tag":
        need(store is w.store or w.setting["peer"] in KEEP_TAGS)
        records[key] = dataclasses.replace(record, tag=w.ledger.name("v"))
        clients.send_tag(store, path, {}, records[key].tag)
    else:
        need(w.migration.kind == "locked" and not record.held)
        need(store is not w.store or "backups" not in w.subjects)  # the records cannot follow what a restore then keeps
        store.send("PUT", path, {"legal-hold": ""}, body="<LegalHold><Status>ON</Status></LegalHold>")
        records[key] = dataclasses.replace(record, held=True)


@step(weight=5)
def write_crowd_as_app(w):
    reach(w, Stage.BEFORE)
    need("crowds" in w.subjects and not w.migration.crowd)
    w.migration.crowd = [f"{CROWD}{number:04}" for number in range(2 * clients.CROWD_SIZE)]
    clients.write_crowd(w.remotes.peer, [f"{APP}/{key}" for key in w.migration.crowd])


@step(weight=0.7)
def add_customers(w):
    reach(w, Stage.BEFORE)
    need(w.migration.buckets == [APP])
    for number in range(CUSTOMERS):
        w.migration.buckets.append(f"customer-{number:02}")
        w.remotes.peer.send("PUT", w.migration.buckets[-1])


@step("sync", weight=1.5)
def seed_bucket(w):
    """The operator has tried Godwit on a copy, before deciding to move."""
    reach(w, Stage.BEFORE)
    need(w.store.request("HEAD", APP).status == 404)
    w.store.make_bucket(APP, w.migration.kind)
    w.migration.seeded = dict(w.migration.old)
    write_profile(w)
    w.store.order(f"sync --from-profile far s3://{APP} s3://{APP}")


@step("policy apply", weight=1.5, maximum=("1y", "7y"))
def set_old_rule(w, maximum):
    reach(w, Stage.BEFORE, Stage.COPYING)
    need(w.setting["peer"] == "godwit")
    rule = {"name": "yearly", "retention": {"maximum": maximum, "at_end": "erase"}}
    w.remotes.peer.order("policy apply " + w.shell.write("old.json", {"version": 1, "bucket": APP, "rules": [rule]}))
    w.migration.maximum = maximum


def set_old_policy(w, effect):
    need(w.setting["peer"] in ("godwit", "minio"))
    policy = iam_policy(["s3:PutObject"], f"{APP}/*", Effect=effect, Principal={"AWS": ["*"]})
    w.remotes.peer.send("PUT", APP, {"policy": ""}, body=json.dumps(policy))


@step(weight=2)
def allow_anonymous_uploads(w):
    reach(w, Stage.BEFORE)
    set_old_policy(w, "Allow")
    w.migration.takes_uploads = True


@step(weight=0.7)
def freeze_old_bucket(w):
    reach(w, Stage.COPYING, Stage.SWITCHED)
    need(not w.migration.takes_uploads)
    set_old_policy(w, "Deny")
    w.migration.frozen = True


def accept_if_doubted(w, said):
    """Nobody replaces the old store, so such a doubt is a false alarm. Its advice must end it."""
    if is_doubted := "remote accept far" in said:
        w.report(Fault(Rule.CALM, "the old store is taken for another", said))
        w.store.order("remote accept far")
    return is_doubted


def settle_emptied(w, said):
    """A folder in which nothing is as it was looks as if its disk were gone. The operator confirms the deletions."""
    if is_emptied := "mount its disk" in said:
        if w.migration.crowd or w.migration.kind != "plain":
            raise Fault(Rule.CALM, "the old store is taken for empty", said, ends_history=True)
        for key, record in w.migration.old.items():
            if not record.content:
                w.store.send("DELETE", f"{APP}/{key}")
    return is_emptied


def order_move(w, verb, options=""):
    command = f"move {verb} far {' '.join(w.migration.buckets)} {options}"
    result = w.store.order(command, may_fail=True)
    if accept_if_doubted(w, result.said) or settle_emptied(w, result.said):
        result = w.store.order(command, may_fail=True)
    return result


def settle_conflicts(w, said):
    """Settles the keys that @said names and that may differ in a seeded bucket. Returns whether there were any.

    They are the seeded keys that have changed since, and all deleted ones, because such a bucket gets no deletions."""
    def may_differ(key):
        record = seeded.get(key)
        return not old[key].content or (record and (record != old[key] or record.held or record.tag))

    old, seeded = w.migration.old, w.migration.seeded
    keys = [key for key in old if seeded and may_differ(key) and f" {key}: " in said]
    if not keys or w.migration.stage is not Stage.COPYING:
        return False
    for key in keys:
        if not old[key].content:
            w.store.send("DELETE", f"{APP}/{key}")
            continue
        headers = {"x-amz-tagging": f"k={old[key].tag}"} if old[key].tag else {}
        headers |= {"x-amz-object-lock-legal-hold": "ON"} if old[key].held else {}
        w.store.send("PUT", f"{APP}/{key}", headers=headers, body=old[key].content)
    await_bytes(w)
    prove(w, "--force")
    return True


def advance(w, verb, options=""):
    result = order_move(w, verb, options)
    if not result.ok and settle_conflicts(w, result.said):
        result = order_move(w, verb, options)
    if not result.ok:
        raise Fault(Rule.CALM, f"godwit move {verb} is refused", result.err + result.out, ends_history=True)
    return result


def await_moves(w, is_done, what):
    def are_done():
        moves = w.store.admin("moves")["moves"]
        accept_if_doubted(w, json.dumps(moves))
        return all(map(is_done, moves))

    if not wait_for(are_done):
        raise Fault(Rule.CALM, what, w.store.ask("move status").said, ends_history=True)


def await_listing(w):
    await_moves(w, lambda move: move["last"]["done_ms"] and not move["read_trouble"], "a move never gets ready")


def await_bytes(w):
    await_moves(w, lambda move: not move["away_bytes"], "a move does not fetch all bytes")


def metered(w, name, transfers):
    def sizes():
        """A move that has just begun has read rows of the old store's listing which it does not show yet."""
        shown = costs.sizes_in(w.store, APP)
        return shown + [0] * (len(existing(w, w.migration.old)) - len(shown))

    # A site group's link reads what is not fetched yet from the old store: for its checksum, and then to send it.
    reads_of_link = 2 if "sites" in w.subjects else 0
    return costs.job(w, name, w.migration.buckets, sizes, transfers + reads_of_link)


@step("move start", weight=3, then=("wait", "go_on", "outage"), rules=("named", "copied"))
def start_move(w, then, rules):
    reach(w, Stage.BEFORE)
    with metered(w, "a move", transfers=1):
        w.migration.follows_rules = rules == "copied" and w.setting["key"] == "root"
        opens_seeded = bool(w.migration.seeded) and w.migration.takes_uploads  # which the operator must accept
        said = advance(w, "start", "--rules " * w.migration.follows_rules + "--force" * opens_seeded).said
        w.migration.stage = Stage.COPYING
        if then == "outage":
            cut_off_remote(w, "midway")
        elif then == "wait":
            await_listing(w)
            await_bytes(w)
    if w.migration.maximum and "yearly" not in w.store.ask(f"policy show {APP}").out and not re.search("Not copied: .*rules", said):
        raise Fault(Rule.KEPT, "a move neither copies nor names the rules of a bucket", said)


@step("move cutover", weight=3)
def switch_clients(w):
    """The operator deletes what the cut-over names as deleted at the old store."""
    reach(w, Stage.COPYING)
    await_listing(w)
    result = advance(w, "cutover", "--frozen")
    w.migration.stage, w.migration.new = Stage.SWITCHED, dict(w.migration.old)
    if w.migration.follows_rules and w.migration.maximum and f'"{w.migration.maximum}"' not in w.store.ask(f"policy show {APP}").out:
        raise Fault(Rule.KEPT, "a cut-over leaves a bucket with rules that the old store has changed", result.said)
    for key, record in w.migration.new.items():
        if not record.content and re.search(rf"(?<!\w){re.escape(key)}(?!\w)", result.said):
            w.store.send("DELETE", f"{APP}/{key}")


@step("move switch")
def switch_move(w):
    reach(w, Stage.SWITCHED)
    advance(w, "switch")


def prove(w, option):
    """MinIO counts its objects in the background, and the proof asks to be repeated until it has."""
    def is_final():
        with metered(w, "a proof", transfers=1):
            result = order_move(w, "prove", option)
        return result.ok or w.setting["peer"] != "minio" or "count" not in result.said

    wait_for(is_final)
    if not (result := w.shell.orders[-1][2]).ok:
        raise refusal("move prove", result)


@step("move prove", weight=2)
def prove_move(w):
    reach(w, Stage.SWITCHED)
    await_bytes(w)
    prove(w, "--bytes")
    counted = next(move for move in w.store.admin("moves")["moves"] if move["bucket"] == APP)["proof"]["versions"]
    there = len(existing(w, w.migration.old) if w.migration.kind == "plain" else w.remotes.peer.listing(APP))
    if counted != there:
        raise Fault(Rule.TRUE, "a proof miscounts the old store's versions", f"{counted} of {there}")


@step("move end", weight=2)
def end_move(w):
    reach(w, Stage.SWITCHED)
    await_bytes(w)
    advance(w, "end")
    w.migration.stage = Stage.ENDED


@step("link add", weight=3)
def replicate_back(w):
    reach(w, Stage.ENDED)
    need(w.setting["peer"] in KEEP_EVERYTHING and w.setting["key"] == "root")
    need(not {"sites", "backups"} & set(w.subjects))  # a group has the bucket's link, and a restore may undo the move
    need(w.migration.kind != "plain" and not w.migration.frozen)
    w.store.order(f"link add {APP} far")
    w.migration.stage, w.migration.old = Stage.LINKED_BACK, w.migration.new


def erase_before_end_of_move(w, bucket):
    """Devices may still deliver to the old store, and this one cannot count them."""
    said = w.store.order(f"erase s3://{bucket} --subject person=nobody --wait-for-devices").said
    if not re.search(f"[Dd]evices.*{re.escape(w.remotes.url.rstrip('/'))}", said):
        w.report(Fault(Rule.TRUE, "an erasure is silent about the devices of a migration's old store", said))


@step("move start", weight=1.5, rule=tuple(LATER_RULES), erasure=("no", "yes"))
def move_bucket_with_later_rule(w, rule, erasure):
    """Another bucket moves from start to end. It has got its rule after its object."""
    def is_copied():
        move = next(move for move in w.store.admin("moves")["moves"] if move["bucket"] == bucket)
        return move["last"]["done_ms"] and not move["away_bytes"]

    def move(verb, options=""):
        if not (result := w.store.order(f"move {verb} far {bucket} {options}", may_fail=True)).ok:
            raise Fault(Rule.CALM, f"godwit move {verb} is refused for a bucket with a later rule", result.said, ends_history=True)

    def is_held():
        return clients.locks_of(w.store.request("HEAD", path))[0]

    need(w.setting["peer"] == "godwit" and w.setting["key"] == "root" and not w.troubles)
    peer, bucket = w.remotes.peer, w.ledger.name("ruled")
    path, policy = f"{bucket}/older", {"version": 1, "bucket": bucket, "rules": [{"name": "later", **LATER_RULES[rule]}]}
    peer.make_bucket(bucket, "versioned")
    peer.send("PUT", path, body="older")
    peer.order("policy apply " + w.shell.write("later.json", policy))
    move("start", "--rules")
    if not wait_for(is_copied):
        raise Fault(Rule.CALM, "a bucket with a later rule never gets ready", w.store.ask("move status").said, ends_history=True)
    move("cutover", "--frozen")
    if erasure == "yes":
        erase_before_end_of_move(w, bucket)
    move("end")
    if (reply := w.store.get(path)).body != b"older":
        raise Fault(Rule.KEPT, "a move leaves out an object that is older than its rule", reply.code, ends_history=True)
    if not (is_held() if rule == "hold" else w.store.send("PUT", f"{bucket}/aimless", body="x", may_fail=True).status in (400, 403)):
        raise Fault(Rule.FINAL, "a copied rule is not in force", rule, ends_history=True)
    w.store.order(f"policy rm {bucket}")
    if not wait_for(lambda: not is_held()):
        raise Fault(Rule.TRUE, "a moved hold outlasts its rule", path)


@remember
def state_of_move(w):
    return copy.deepcopy(w.migration)


@restored
def go_on_from_earlier_state(w, then):
    """The old store has not gone back. What the application has changed here since is given up."""
    now = w.migration
    now.stage, now.imported = then.stage, False
    now.new = {key: record for key, record in then.new.items() if now.new.get(key) == record}
    if then.stage > Stage.BEFORE:
        now.buckets, now.takes_uploads = list(then.buckets), then.takes_uploads


@step(weight=2.5)
def set_old_password(w):
    need(w.setting["peer"] == "minio")
    secret = w.ledger.name("password")
    peers.mc(w.remotes.peer, f"admin user add peer ann {secret}")
    if not w.migration.secrets:
        peers.mc(w.remotes.peer, "admin policy attach peer readwrite --user ann")
    w.migration.secrets.append(("ann", secret))
    w.migration.imported = False


@step()
def disable_old_user(w):
    need(w.migration.secrets)
    peers.mc(w.remotes.peer, "admin user disable peer ann")
    w.migration.imported = False


@step(weight=2.5)
def add_old_service_account(w):
    need(w.migration.secrets)
    keys = w.ledger.name("service"), w.ledger.name("secret-of-the-service-")
    peers.mc(w.remotes.peer, f"admin user svcacct add peer ann --access-key {keys[0]} --secret-key {keys[1]}")
    w.migration.secrets.append(keys)
    w.migration.imported = False


def export_users(w):
    name = w.ledger.name("export")
    peers.mc(w.remotes.peer, f"admin cluster iam export peer --output {name}.zip")
    return name


@step(weight=2)
def restore_old_users(w):
    """MinIO gets its users from its own export, as on new machines."""
    need(w.migration.secrets)
    peers.mc(w.remotes.peer, f"admin cluster iam import peer {export_users(w)}.zip")
    w.migration.imported = False


@step("move", weight=5)
def import_users(w):
    need(w.migration.secrets and not w.migration.imported)
    folder = export_users(w)
    w.shell.must(f"python3 -m zipfile -e {folder}.zip {folder}")
    w.store.order(f"move --users {folder}/iam-assets")
    w.migration.imported = True


@step("move", weight=2)
def remove_imported_key(w):
    keys = need([keys for keys in w.migration.secrets if keys[0] != "ann"])[-1]
    need(w.migration.imported and not w.troubles and succeeded(w.store.get("", keys=keys)))
    w.store.order(f"key rm {keys[0]}")
    folder = export_users(w)
    w.shell.must(f"python3 -m zipfile -e {folder}.zip {folder}")
    w.store.order(f"move --users {folder}/iam-assets")
    if succeeded(w.store.get("", keys=keys)):
        raise Fault(Rule.FINAL, "an import brings back a removed key", keys, ends_history=True)


def existing(w, records):
    return w.migration.crowd + [key for key, record in records.items() if record.content]


def differences(w, store, place):
    for key, record in w.migration.new.items():
        path = f"{APP}/{key}"
        reply = store.get(path)
        if not record.content:
            if reply.status != 404:
                yield Fault(Rule.TRUE, f"the application finds a deleted object {place}", reply.status, key)
        elif (reply.status, reply.body) != (200, bytes(record.content)):
            yield Fault(Rule.KEPT, f"the application misses a write {place}",
                        f"{key} should be {record.content.name}, and is {reply.code or reply.body[:8]}", ends_history=True)
        elif (found := (clients.tag_of(store, path), clients.locks_of(reply)[0])) != (record.tag, record.held):
            yield Fault(Rule.KEPT, f"the application misses a tag or a hold {place}", f"{found} of {record}", key)
        elif store is w.store:
            yield from clients.faults_of_reading(store, path, {}, record.content)
    if w.migration.crowd and (listed := store.current_keys(APP, CROWD)) != w.migration.crowd:
        yield Fault(Rule.KEPT, f"the application misses keys {place}", f"{len(listed)} of {len(w.migration.crowd)}")


@check
def the_application_reads_its_writes(w):
    """Until the move has ended, bytes may still come from the old store."""
    stage = w.migration.stage
    if stage >= Stage.ENDED or stage is Stage.SWITCHED and "remote" not in w.troubles:
        yield from differences(w, w.store, "after the cut-over")
    if stage is Stage.LINKED_BACK and not w.troubles:
        await_link(w.store, APP)
        yield from differences(w, w.remotes.peer, "on the way back")


@at_end
def a_move_can_be_completed(w):
    if w.migration.stage is Stage.COPYING:
        switch_clients(w)
        yield from the_application_reads_its_writes(w)
    if w.migration.stage is Stage.SWITCHED:
        prove_move(w)


def abilities(store, keys):
    return {"list the objects": succeeded(store.get(APP, keys=keys)),
            "see the bucket": f"<Name>{APP}<".encode() in store.get("", keys=keys).body}


@check
def users_get_the_old_answers(w):
    if w.migration.stage is Stage.BEFORE or not w.migration.imported:
        return
    for keys in w.migration.secrets:
        old, new = abilities(w.remotes.peer, keys), abilities(w.store, keys)
        for what in old:
            if new[what] and not old[what]:
                yield Fault(Rule.FINAL, f"a secret that the old store refuses can {what}", keys)
            if old[what] and not new[what]:
                yield Fault(Rule.CALM, f"an imported user can no longer {what}", keys)


@step(weight=2)
def upload_anonymously(w):
    reach(w, Stage.SWITCHED, Stage.ENDED)
    need(w.migration.takes_uploads and w.setting["peer"] == "minio")
    path = f"{APP}/{w.ledger.name('letter')}"
    w.store.send("PUT", path, body="private", keys=ANONYMOUS)
    if succeeded(w.store.get(path, keys=ANONYMOUS)):
        raise Fault(Rule.FINAL, "anybody can read an upload, which the old store forbade", path)
