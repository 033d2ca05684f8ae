"""A root key that comes from a command, which may stop working."""
from model.rules import Fault, Rule, need, prepare, step, wait_for
from model.world import Trouble


@prepare
def use_key_command(w, server):
    w.shell.write("root.key", "5a" * 32)
    server.options["master-key-command"] = "cat root.key"
    if "--master-key-check" in server.ask("server --help").out:  # earlier releases can be tested too
        server.options["master-key-check"] = "2s"


@step("kms root confirm", weight=0.5)
def confirm_root_key(w):
    need(not w.troubles)
    w.store.order("kms root confirm")


@step(weight=2)
def break_key_command(w):
    need(not w.troubles)
    w.shell.must("mv root.key root.key.away")
    w.troubles["key command"] = Trouble(lambda: w.shell.must("mv root.key.away root.key"), w.store)


@step("catalogue rehearse", weight=3)
def rehearse(w):
    need(set(w.troubles) <= {"key command"})
    if w.troubles:
        result = w.store.order("catalogue rehearse", may_fail=True)
        if result.ok:
            raise Fault(Rule.TRUE, "a rehearsal passes although the root key cannot be had", result.said)
    elif not wait_for(lambda: w.store.order("catalogue rehearse", may_fail=True).ok):
        raise Fault(Rule.CALM, "a rehearsal fails on a sound store", w.shell.orders[-1][2].said)
