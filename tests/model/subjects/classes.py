"""A storage class at the remote."""
from model.ledger import KEYS
from model.rules import Fault, Rule, Scope, begin, need, prepare, step, wait_for
from model.subjects.objects import write
from model.subjects.remotes import KEEP_EVERYTHING, add_command, new_key

SCOPE = Scope(requires="remotes")


@prepare
def collect_garbage_soon(w, server):
    server.options = {"gc-delay": "1s", "gc-interval": "1s"} | server.options


@begin
def make_vault(w):
    w.remotes.peer.make_bucket("vault")
    w.classes = None  # the name of the open class


@step("class add", weight=4)
def add_class(w):
    need(not w.classes)
    name = w.ledger.name("VAULT")
    w.store.order(f"class add {name} --remote far --bucket vault")
    w.classes = name


@step(weight=3, key=KEYS)
def put_in_class(w, key):
    write(w, key, 300_000, headers={"x-amz-storage-class": need(w.classes)})


def vault_keys(w):
    return {node.text for node in w.remotes.peer.get("vault").xml.iter("Key")}


@step("remote add", weight=0.5, key=KEYS)
def offer_key_that_cannot_read(w, key):
    need(w.classes and w.setting["peer"] in KEEP_EVERYTHING and not w.troubles)
    before = vault_keys(w)
    put_in_class(w, key)
    if not wait_for(lambda: vault_keys(w) - before):
        raise Fault(Rule.CALM, "a class's data does not reach its remote", ends_history=True)
    keys = new_key(w, ["s3:List*", "s3:GetBucket*", "s3:Put*", "s3:Delete*", "s3:Abort*"])
    if w.store.order(add_command(w, "far", keys), may_fail=True).ok:
        raise Fault(Rule.KEPT, "a remote takes a key that cannot read a class's data", ends_history=True)


@step("class check")
def check_class(w):
    w.store.order(f"class check {need(w.classes)}")


@step("class empty", "class rm", weight=0.4)
def give_up_class(w):
    name, w.classes = need(w.classes), None
    w.store.order(f"class empty {name} --keep 0")
    if not wait_for(lambda: w.store.order(f"class rm {name}", may_fail=True).ok):
        raise Fault(Rule.CALM, "an emptied class cannot be removed", w.shell.orders[-1][2].said)
