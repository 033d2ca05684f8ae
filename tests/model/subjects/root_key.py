"""The root key, in a file that may be lost or from a command that may stop working."""
from model.rules import Fault, Rule, Scope, need, prepare, step, wait_for
from model.world import Trouble

SCOPE = Scope(settings={"root_key_from": ("file", "command")})


@prepare
def use_key_command(w, server):
    if w.setting["root_key_from"] != "command":
        return
    w.shell.write("root.key", "5a" * 32)
    server.options["master-key-command"] = "cat root.key"
    server.options["master-key-check"] = "2s"


@step("kms root rotate", weight=2)
def rotate_root_key(w):
    need(w.setting["root_key_from"] == "file" and not w.failures)
    w.store.order("kms root rotate")
    if not wait_for(lambda: "on disk: none" in w.store.ask("kms root").out):
        raise Fault(Rule.CALM, "the traces of a replaced root key stay", w.store.ask("kms root").said)


@step("kms root save")
def lose_root_key_file(w):
    need(w.setting["root_key_from"] == "file" and not w.failures)
    w.shell.must(f"rm {w.store.data}/master.key")
    w.store.order("kms root save")


@step("kms root confirm", weight=0.5)
def confirm_root_key(w):
    need(w.setting["root_key_from"] == "command" and not w.troubles)
    w.store.order("kms root confirm")


@step(weight=2)
def break_key_command(w):
    need(w.setting["root_key_from"] == "command" and not w.troubles)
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
