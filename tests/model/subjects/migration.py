"""An application moves in from the remote, with its users. It switches as soon as it is invited to."""
import dataclasses
import enum
import json

from model import peers
from model.machines import ANONYMOUS, iam_policy, succeeded
from model.rules import Fault, Rule, Scope, begin, check, need, step, wait_for

SCOPE = Scope(requires="remotes")
APP = "app"
NAMES = ("x", "y")
Stage = enum.IntEnum("Stage", "BEFORE COPYING SWITCHED ENDED")


@dataclasses.dataclass
class Migration:
    stage: Stage = Stage.BEFORE
    objects: dict = dataclasses.field(default_factory=dict)
    secrets: list = dataclasses.field(default_factory=list)
    imported: bool = False  # since the last change of a user
    frozen: bool = False
    takes_uploads: bool = False


@begin
def make_old_bucket(w):
    w.remotes.peer.make_bucket(APP)
    w.migration = Migration()
    write_as_app(w, NAMES[0])


def reach(w, *stages):
    need(w.migration.stage in stages and not w.troubles)


@step(weight=5, name=NAMES)
def write_as_app(w, name):
    switched = w.migration.stage >= Stage.SWITCHED
    need(switched or not w.migration.frozen)
    content = w.ledger.content(20_000)
    (w.store if switched else w.remotes.peer).send("PUT", f"{APP}/{name}", body=content)
    w.migration.objects[name] = content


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


@step("move start", weight=5)
def start_move(w):
    reach(w, Stage.BEFORE)
    w.store.order(f"move start far {APP}")
    w.migration.stage = Stage.COPYING


@step("move cutover", weight=4)
def switch_clients(w):
    reach(w, Stage.COPYING)
    if not wait_for(lambda: "ready: clients may be switched after" in w.store.ask("move status").out):
        raise Fault(Rule.CALM, "a move never gets ready", w.store.ask("move status").said, ends_history=True)
    w.store.order(f"move cutover far {APP} --frozen")
    w.migration.stage = Stage.SWITCHED


@step("move switch")
def switch_move(w):
    reach(w, Stage.SWITCHED)
    w.store.order(f"move switch far {APP}")


def await_bytes(w):
    if not wait_for(lambda: not any(move["away_bytes"] for move in w.store.admin("moves")["moves"])):
        raise Fault(Rule.CALM, "a move does not fetch all bytes", w.store.ask("move status").said, ends_history=True)


@step("move prove")
def prove_move(w):
    """MinIO counts its objects in the background, and a proof rightly fails until it has."""
    reach(w, Stage.SWITCHED)
    await_bytes(w)
    w.store.order(f"move prove far {APP} --bytes", may_fail=w.setting["peer"] == "minio")


@step("move end", weight=2)
def end_move(w):
    reach(w, Stage.SWITCHED)
    await_bytes(w)
    w.store.order(f"move end far {APP}")
    w.migration.stage = Stage.ENDED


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


@step("move", weight=5)
def import_users(w):
    need(w.migration.secrets and not w.migration.imported)
    folder = w.ledger.name("export")
    peers.mc(w.remotes.peer, f"admin cluster iam export peer --output {folder}.zip")
    w.shell.must(f"python3 -m zipfile -e {folder}.zip {folder}")
    # It rightly refuses a service account of MinIO's root. The users' answers are checked all the same.
    w.store.order(f"move --users {folder}/iam-assets", may_fail=True)
    w.migration.imported = True


@check
def the_application_reads_its_writes(w):
    if w.migration.stage < Stage.SWITCHED or w.troubles:
        return
    for name, content in w.migration.objects.items():
        if (reply := w.store.get(f"{APP}/{name}")).body != bytes(content):
            yield Fault(Rule.KEPT, f"the application misses a write at the stage {w.migration.stage.name}",
                        f"{name} should be {content.name}, and is {reply.code or reply.body[:8]}")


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
