"""Backups, points in time and the mirror, and restores of them at any later point, in any order."""
import copy
import dataclasses
import datetime
import pathlib
import re
import types

from model.ledger import BUCKET, Fate, Ledger
from model.machines import iam_policy, refusal, succeeded
from model.rules import Fault, Rule, begin, need, observe, prepare, step, subject_of, wait_for
from model.subjects.drives import all_drives, claims_all_shards, replace_in_turn
from model.subjects.locks import unlock_and_delete
from model.subjects.servers import remove_old_catalogues
from model.subjects.views import PROBES
from model.world import drive_folders, start_together


@dataclasses.dataclass
class Point:
    """A state to which the store can be restored."""
    source: str  # the option of the restore that names it
    ledger: Ledger
    past: list   # the sources of the states that it continues, and its own
    memories: dict  # by subject
    hardware: set
    root_key: str | None
    is_outdated: bool = False  # status has asked for a new backup since


@prepare
def keep_deleted_data(w, server):
    server.options["gc-delay"] = "1h"


@begin
def no_backup_yet(w):
    w.backups = types.SimpleNamespace(files=[], moment=None, past=[])


def hardware(w):
    return {part for server in w.servers for part in (server, *server.drives)}


def stored_root_key(server):
    path = pathlib.Path(server.data, "master.key")
    return path.read_text() if path.exists() else None


def note_point(w, source):
    w.backups.past = [*w.backups.past, source]
    memories = {subject_of(remember): remember(w) for remember in w.hooks("remember")}
    return Point(source, copy.deepcopy(w.ledger), w.backups.past, memories, hardware(w), stored_root_key(w.store))


def note_outdated_backups(w):
    if "backup-needed" in w.store.ask("status").out:
        for point in w.backups.files:
            point.is_outdated = True


@step("catalogue backup", weight=3)
def backup(w):
    note_outdated_backups(w)
    path = w.ledger.name("backup")
    w.store.order(f"catalogue backup --output {path}")
    w.backups.files.append(note_point(w, f"--from {path}"))


@step("catalogue backup", weight=0.5)
def fail_backup(w):
    """The client receives all of the backup, and its disk keeps nothing."""
    def is_needed():
        return "backup-needed" in w.store.ask("status").out

    need(not w.troubles and w.backups.files)
    was_needed = is_needed()
    w.shell.must("ln -sf /dev/null failed.part")
    result = w.store.order("catalogue backup --output failed", may_fail=True)
    if result.ok or was_needed and not wait_for(is_needed):
        raise Fault(Rule.TRUE, "a backup that has failed counts as made", result.said)


@step(weight=0.7)
def note_time(w):
    now = datetime.datetime.now(datetime.timezone.utc)
    w.backups.moment = note_point(w, f"--until {now.isoformat(timespec='milliseconds')}")


@observe
def some_commands_end_the_mirrors_history(w, server, command):
    """A rotation wipes all traces of the old key, and a member that rejoins begins a new mirror."""
    if command.startswith(("kms root rotate", "catalogue rejoin")) and server in w.servers:
        w.backups.moment = None


def go_back(ledger, then):
    """The operator gives up the changes since the backup, but no erasure, no lock, and no change of access."""
    for version, old in zip(ledger.versions, then.versions):
        stays, may_stay = version.fate is Fate.KEPT, version.fate in (Fate.KEPT, Fate.OPEN)
        version.held = old.held or may_stay and version.held
        version.retained = old.retained or may_stay and version.retained
        if not (stays and ledger.is_locked(version)):
            version.person = old.person
        if version.fate is Fate.DELETED and old.fate is not Fate.DELETED:
            version.fate = Fate.OPEN
    for version in ledger.versions[len(then.versions):]:
        if version.fate is not Fate.ERASED and not ledger.is_locked(version):
            ledger.delete(version)
    known = {erasure.number for erasure in ledger.erasures}
    for cancelled in [erasure for erasure in then.erasures if erasure.number not in known]:
        for old in cancelled.covers:
            ledger.versions[then.versions.index(old)].fate = Fate.OPEN


def release_returned_versions(w, then):
    """An abandoned backup may have a locked version that was gone before its erasure. Nobody may read it. The operator
    lifts its locks again, and deletes it."""
    for version, old in zip(w.ledger.versions, then.versions):
        was_locked = then.is_locked(old) or w.ledger.rules
        if version.fate is Fate.ERASED and version.was_deleted and was_locked:
            if (version.key, version.id) in w.store.listing(BUCKET):
                if w.store.serves(version):
                    raise Fault(Rule.FINAL, "an abandoned backup makes an erased version readable", version, ends_history=True)
                unlock_and_delete(w, version)


def is_public(w):
    return w.store.ask(f"bucket show {BUCKET} --json").json["public_read"] == "on"


def undone_changes(result):
    return re.findall(r"^  \S.*", result.out, re.M)


def replace_catalogue(w, server, source, may_fail):
    """The operator reads the dry run, and goes no further if objects would become unreadable."""
    command = f"catalogue restore {server.folders} {source}" + " --yes" * ("cluster" in server.options)
    if key_command := server.options.get("master-key-command"):
        command += f" --master-key-command '{key_command}'"
    dry = server.order(f"{command} --dry-run", may_fail=True)
    if dry.ok and re.search("unreadable|cannot be read|storage class", dry.said):
        return False
    # Data may have moved or gone, and a crash may leave a gap. But the mirror must not drop a state that it should keep.
    may_fail = may_fail or "--incomplete" in dry.said and "goes back only to" not in dry.said
    real = server.order(f"{command} --force", may_fail=True)
    if dry.ok != real.ok or undone_changes(dry) != undone_changes(real):
        w.report(Fault(Rule.TRUE, "a restore differs from its dry run", [dry.said, real.said]))
    if not (real.ok or may_fail):
        raise refusal(command, real)
    return real.ok


def restore_members(w, members, source, may_fail=False, newcomers=()):
    """Restores the first of the @members as the manual says, and returns whether that was done.
    The @newcomers have joined since the backup, and then stay away."""
    for server in [*members, *newcomers]:
        server.stop()
    try:
        done = replace_catalogue(w, members[0], source, may_fail)
        for server in members[1:] if done else ():
            server.order(f"catalogue rejoin --data {server.data} --yes")
    except Fault as fault:
        fault.ends_history = True
        raise
    if done:
        members[0].start()
        w.servers = [server for server in w.servers if server not in newcomers]
    start_together(members[1:] if done else [*members, *newcomers])
    return done


def accept_restore(w, members):
    """The command refuses until all servers have caught up, and have found the small objects that had moved."""
    if not wait_for(lambda: members[0].order("catalogue resume --yes", may_fail=True).ok):
        raise Fault(Rule.CALM, "a restore cannot be accepted", w.shell.orders[-1][2].said, ends_history=True)
    remove_old_catalogues(w, members)


def restore_server(w, server, source, may_fail=False):
    """Restores the store to which @server belongs. Returns whether the catalogue was replaced."""
    members = w.servers if server in w.servers else [server]
    if done := restore_members(w, members, source, may_fail):
        accept_restore(w, members)
    return done


def root_key_option(w, point):
    if point.root_key == stored_root_key(w.store):
        return ""
    return " --master-key " + w.shell.write("earlier.key", point.root_key)


def await_unchanged_objects(w, point):
    def unreadable():
        return [str(version) for version in unchanged if w.store.get(version.path, version.query).status >= 500]

    unchanged = [now for now, old in zip(w.ledger.versions, point.ledger.versions) if now.fate is old.fate is Fate.KEPT]
    if not wait_for(lambda: not unreadable()):
        backup = "an outdated" if point.is_outdated else "a current"
        raise Fault(Rule.TRUE, f"a dry run hides that the restore of {backup} backup makes objects unreadable",
                    unreadable(), ends_history=True)


def restore_to(w, point, may_fail=False):
    need(point.hardware <= hardware(w))  # what was retired has been wiped
    note_outdated_backups(w)
    was_public = is_public(w)
    members = [server for server in w.servers if server in point.hardware]
    newcomers = [server for server in w.servers if server not in members]
    if not restore_members(w, members, point.source + root_key_option(w, point), may_fail, newcomers):
        return
    await_unchanged_objects(w, point)
    accept_restore(w, members)
    if is_public(w) != was_public:
        raise Fault(Rule.FINAL, "a restore changes whether a bucket is public", point.source, ends_history=True)
    policy = w.store.ask(f"policy show {BUCKET}").out
    if ended := [name for name in w.ledger.rules if f'"{name}"' not in policy]:
        raise Fault(Rule.FINAL, "a restore ends a rule's lock", ended, ends_history=True)
    go_back(w.ledger, point.ledger)
    if point.source not in w.backups.past:
        release_returned_versions(w, point.ledger)
    w.backups.past, w.backups.moment = point.past, None
    for restored in w.hooks("restored"):
        restored(w, point.memories.get(subject_of(restored)))


@step("catalogue restore", "catalogue resume", changes=["*"], weight=2, which=("newest", "oldest", "middle"))
def restore(w, which):
    files = need(not w.troubles and w.backups.files)
    restore_to(w, files[{"newest": -1, "oldest": 0, "middle": len(files) // 2}[which]])


@step("catalogue restore", changes=["*"], weight=1.5, first=(0, 1, 3))
def restore_after_new_disks(w, first):
    """An object is deleted by mistake. Before anybody notices, more disks are replaced than its code survives at once."""
    need("drives" in w.subjects and not w.troubles and w.promise.drives and claims_all_shards(w))
    need(not w.store.admin("erasures")["erasures"])  # their purges wipe all deleted data
    drives = need(all_drives(w)[first:first + 3])
    content = w.ledger.content(400_000)
    path = f"{PROBES}/{content.name}"
    w.store.send("PUT", path, body=content)
    backup(w)
    point = w.backups.files.pop()
    w.store.send("DELETE", path)
    replace_in_turn(w, drives)
    restore_to(w, point)
    if (reply := w.store.get(path)).status != 404 and reply.body != bytes(content):
        raise Fault(Rule.KEPT, "a restore within --gc-delay brings back an object without its data", path,
                    ends_history=True)
    w.store.send("DELETE", path)


@step("catalogue restore", changes=["*"], weight=0.3)
def restore_remade_bucket(w):
    """Only the bucket that takes the name after the backup has Object Lock."""
    need(not w.troubles and "sites" not in w.subjects)
    name = w.ledger.name("remade")
    w.store.make_bucket(name)
    backup(w)
    point = w.backups.files.pop()
    w.store.send("DELETE", name)
    w.store.make_bucket(name, "locked")
    w.store.send("PUT", f"{name}/record", headers={"x-amz-object-lock-legal-hold": "ON"}, body="record")
    restore_to(w, point)
    if w.store.get(f"{name}/record").body != b"record":
        raise Fault(Rule.FINAL, "a restore drops a locked version of a bucket that was made anew", name,
                    ends_history=True)
    w.store.send("PUT", f"{name}/record", {"legal-hold": ""}, body="<LegalHold><Status>OFF</Status></LegalHold>")
    for _, version in w.store.listing(name):
        w.store.send("DELETE", f"{name}/record", {"versionId": version})
    w.store.send("DELETE", name)


@step("catalogue restore", changes=["*"], weight=0.3)
def restore_raised_minimum(w):
    """The bucket has no version, so that the lock does not outlast the step."""
    def demand(minimum):
        rule = {"name": "records", "retention": {"minimum": minimum, "mode": "compliance"}}
        w.store.order("policy apply " + w.shell.write("raised.json", {"version": 1, "bucket": name, "rules": [rule]}))

    need(not w.troubles and "sites" not in w.subjects)
    name = w.ledger.name("raised")
    w.store.make_bucket(name)
    demand("1y")
    backup(w)
    point = w.backups.files.pop()
    demand("7y")
    restore_to(w, point)
    if '"7y"' not in w.store.ask(f"policy show {name}").out:
        raise Fault(Rule.FINAL, "a restore lowers a minimum that was raised", name, ends_history=True)
    w.store.send("DELETE", name)


@step("catalogue restore", changes=["*"], weight=0.3)
def restore_public_bucket(w):
    """A public bucket is deleted after the backup."""
    need(not w.troubles and "sites" not in w.subjects)
    name = w.ledger.name("public")
    w.store.make_bucket(name)
    w.store.order(f"bucket set {name} --public-read on")
    backup(w)
    point = w.backups.files.pop()
    w.store.send("DELETE", name)
    restore_to(w, point)
    if w.store.ask(f"bucket show {name} --json").json["public_read"] != "off":
        raise Fault(Rule.FINAL, "a deleted bucket comes back public", name, ends_history=True)
    w.store.send("DELETE", name)


def add_reader(w, resource):
    """Returns the keys of a new user, whose name is its access key."""
    keys = w.ledger.name("reader"), w.ledger.name("secret-of-the-key-")
    policy = w.shell.write("reader.json", iam_policy("s3:GetObject", resource))
    w.store.order(f"user add {keys[0]} --account root --policy {policy} --access-key {keys[0]} --secret-key {keys[1]}")
    return keys


def remove_readers(w, bucket, key, *readers):
    for name, _ in readers:
        w.store.order(f"user rm /{name}")
    w.store.send("DELETE", f"{bucket}/{key}")
    w.store.send("DELETE", bucket)


@step("catalogue restore", changes=["*"], weight=0.3)
def revive_by_mistake(w):
    """The operator notices the option before accepting the restore, and repeats that without it."""
    need(not w.troubles and "sites" not in w.subjects)
    bucket = w.ledger.name("letters")
    w.store.make_bucket(bucket)
    w.store.send("PUT", f"{bucket}/letter", body="letter")
    reader = add_reader(w, f"{bucket}/*")
    backup(w)
    point = w.backups.files.pop()
    w.store.order(f"key rm {reader[0]}")
    restore_members(w, w.servers, point.source + " --revive-users")
    restore_to(w, point)
    if succeeded(w.store.get(f"{bucket}/letter", keys=reader)):
        raise Fault(Rule.FINAL, "a revival outlasts the restore that replaces it", reader[0], ends_history=True)
    remove_readers(w, bucket, "letter", reader)


@step("catalogue restore", changes=["*"], weight=1.5)
def restore_to_time(w):
    """An erasure ends the mirror's history, and a later rule's lock is a reason to refuse."""
    point = need(not w.troubles and w.backups.moment)
    restore_to(w, point, may_fail=bool(w.store.admin("erasures")["erasures"] or w.ledger.rules))


def restore_without_data_folder(w):
    """Only the data folder lists the drives, so a restore without it must ask for them."""
    w.shell.must("mkdir -p new-disk")
    said = w.shell.run("godwit catalogue restore --data new-disk --from-drives --yes --dry-run").said
    w.shell.must("rm -r new-disk")
    if "--drive" not in said:
        w.report(Fault(Rule.ADVICE, "a restore that knows no drives does not ask for them", said))


def restore_mirrors(w):
    restore_without_data_folder(w)
    others = [f"--other-drive {path}" for server in w.servers[1:] for path in drive_folders(server)]
    restore_server(w, w.servers[0], " ".join(["--from-drives", *others]))
    if "backups" in w.subjects:
        w.backups.moment = None
    if "devices" in w.subjects and w.is_cluster:
        w.devices.has_met_restore = True  # A cluster cannot prove that its mirror had the last delivery.


@step("catalogue restore", weight=0.5)
def restore_mirror(w):
    need(not w.troubles)
    restore_mirrors(w)
