"""A storage class at the remote."""
from model import costs
from model.ledger import BUCKET, KEYS
from model.rules import Fault, Rule, Scope, begin, need, prepare, remember, restored, step, wait_for
from model.subjects.objects import write
from model.subjects.remotes import KEEP_EVERYTHING, add_command, new_key
from rig.util import MIB

SCOPE = Scope(requires="remotes")
SIZES = (300_000, 300_000, 3 * MIB, 9 * MIB)


@prepare
def collect_garbage_soon(w, server):
    server.options = {"gc-delay": "1s", "gc-interval": "1s"} | server.options


@begin
def make_vault(w):
    w.remotes.peer.make_bucket("vault")
    w.classes = None  # the name of the open class


@step("class add", weight=4)
def add_class(w):
    need(not w.classes and not w.troubles)
    name = w.ledger.name("VAULT")
    w.store.order(f"class add {name} --remote far --bucket vault")
    w.classes = name


def is_at_remote(w, version):
    return "remote" in w.store.ask(f"explain s3://{version.path}").out


def await_transition(w, version):
    if not wait_for(lambda: is_at_remote(w, version)):
        raise Fault(Rule.CALM, "a class's data does not reach its remote", w.store.ask("class ls").said, ends_history=True)


@step(weight=4, key=KEYS, size=SIZES)
def put_in_class(w, key, size):
    def put():
        version = write(w, key, size, headers={"x-amz-storage-class": w.classes})
        version.tiered = True
        return version

    need(w.classes and w.ledger.has_room(size))
    if w.ledger.rules or not all(name.startswith("clock ") for name in w.troubles):  # a locked version stays here
        put()
        return
    if w.troubles:  # A wrong clock stops nothing, but the change of leader may repeat a transfer.
        await_transition(w, put())
        return
    # Each object is read back. What an outage or a lock has kept here may go out in the same pass.
    with costs.job(w, "tiering", ["vault"], lambda: costs.sizes_in(w.store, BUCKET, w.classes), transfers=2):
        await_transition(w, put())


@step("remote add", weight=0.5, key=KEYS)
def offer_key_that_cannot_read(w, key):
    need(w.classes and w.setting["peer"] in KEEP_EVERYTHING and not w.troubles and not w.ledger.rules)
    put_in_class(w, key, SIZES[0])
    keys = new_key(w, ["s3:List*", "s3:GetBucket*", "s3:Put*", "s3:Delete*", "s3:Abort*"])
    if w.store.order(add_command(w, "far", keys), may_fail=True).ok:
        raise Fault(Rule.KEPT, "a remote takes a key that cannot read a class's data", ends_history=True)


@step("class check")
def check_class(w):
    w.store.order(f"class check {need(not w.troubles and w.classes)}")


@step("class empty", "class rm", weight=0.4)
def give_up_class(w):
    name, w.classes = need(not w.troubles and w.classes), None
    w.store.order(f"class empty {name} --keep 0")
    if not wait_for(lambda: not any(row["runs"] for row in w.store.admin("classes")["classes"] if row["name"] == name)):
        raise Fault(Rule.CALM, "a class's data does not come back", w.store.ask("class ls").said, ends_history=True)
    for version in w.ledger.versions:
        version.tiered = False
    # The remote keeps its data for --gc-delay, and that of a broken upload for --orphan-age. No history lasts an hour.
    if w.store.options["gc-delay"] != "1s" or w.remotes.was_cut:
        return
    if not wait_for(lambda: w.store.order(f"class rm {name}", may_fail=True).ok):
        raise Fault(Rule.CALM, "an emptied class cannot be removed", w.shell.orders[-1][2].said)


@remember
def open_class(w):
    return w.classes, [version.tiered for version in w.ledger.versions]


@restored
def take_earlier_class(w, then):
    w.classes, tiered = then
    for version, was_tiered in zip(w.ledger.versions, tiered):
        version.tiered |= was_tiered
