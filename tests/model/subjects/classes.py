"""A storage class at the remote."""
from model.ledger import KEYS
from model.rules import Fault, Rule, begin, need, prepare, step, wait_for
from model.subjects.objects import write


@prepare
def collect_garbage_soon(w, server):
    server.options |= {"gc-delay": "1s", "gc-interval": "1s"}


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


@step("class check")
def check_class(w):
    w.store.order(f"class check {need(w.classes)}")


@step("class empty", "class rm", weight=0.4)
def give_up_class(w):
    name, w.classes = need(w.classes), None
    w.store.order(f"class empty {name} --keep 0")
    if not wait_for(lambda: w.store.order(f"class rm {name}", may_fail=True).ok):
        raise Fault(Rule.CALM, "an emptied class cannot be removed", w.shell.orders[-1][2].said)
