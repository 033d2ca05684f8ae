"""What every history has: harmless operations, the end of troubles, and a quiet status."""
import os
import re

from model.ledger import Fate
from model.promise import Promise
from model.rules import Fault, Rule, Scope, at_end, check, need, step, wait_for, watch
from model.subjects.locks import unlock_and_delete

SCOPE = Scope(
    # "single" is one server without --cluster.
    settings={"servers": ("single", 1, 2, 3), "drives": (6, 2, 8, 1, "unequal"), "zones": ("own", "shared"),
              "partitions": (1, 4)},
    excused={"drives=1 drives=unequal zones=shared with servers=single servers=1 servers=2":
             "These shapes matter once a server may fail. Smaller ones come about when a server retires."})


def complaints(result):
    """The lines of `godwit status` that ask for attention."""
    return re.findall(r"^(?!SERVER|DRIVE )[A-Z]{2}.*|.*SILENT.*", result.out, re.M) or result.err


def follow_advice(server):
    """Waits until an alarm names a complete command, and runs it."""
    def advice():
        return re.findall(r"godwit (\w+ (?:accept|resume|check) [a-z]+)", server.ask("status").said)

    if not (commands := wait_for(advice)):
        raise Fault(Rule.ADVICE, "status names no remedy", complaints(server.ask("status")), ends_history=True)
    server.order(commands[0])
    if not wait_for(lambda: commands[0] not in advice()):
        raise Fault(Rule.ADVICE, "an alarm stays after its remedy", commands[0], ends_history=True)


@step(weight=1.5, server=(0, 1, 2), signal=("TERM", "KILL"))
def restart(w, server, signal):
    need(server < len(w.servers) and not any(trouble.lasts() for trouble in w.failures))
    w.servers[server].stop(signal)
    w.servers[server].start()


@step(weight=0.15)
def rename_data_folder(w):
    need(not w.failures and not w.store.ca)
    server, name = w.store, os.path.join(os.path.dirname(w.store.data), w.ledger.name("folder"))
    server.stop()
    w.shell.must(f"mv {server.data} {name}")
    server.data = name
    server.start()
    if (standing := server.admin("status")["standing"]) != "live":
        w.report(Fault(Rule.CALM, "a store in a renamed folder is not live", standing))
        server.order("catalogue resume --yes")


@step("job pause", "job resume", weight=0.2, job=("janitor", "links", "eraser", "mender"))
def pause_job_briefly(w, job):
    w.store.order(f"job pause {job}")
    w.store.order(f"job resume {job}")


@step("job run", weight=0.3, job=("janitor", "orphans", "strays", "lifecycle", "eraser", "backups", "access-log",
                                  "scrubber"))
def run_job_early(w, job):
    """It skips no safeguard, so nothing in the ledger changes."""
    w.store.order(f"job run {job}")


@step("catalogue shrink", weight=0.2)
def shrink_catalogue(w):
    w.store.order("catalogue shrink")


@step(in_outage=True)
def be_slow_to_mend(w):
    """The store's timers run out meanwhile, such as the one that hands partitions back."""
    need(w.failures)
    w.shell.must("sleep 15")


@step(weight=3, in_outage=True)
def mend(w):
    need(w.troubles)
    while w.troubles:
        w.troubles.popitem()[1].mend()


@watch
def servers_serve(w):
    for server in w.usable if w.must_serve else ():
        if not (server.is_ready() and server.get("").status == 200):
            yield Fault(Rule.CALM, "a sound server does not serve", server.log(), ends_history=True)


@check
def note_promise(w):
    if not w.failures:
        w.promise = Promise.of(w.store.admin("status"))
    return ()


def alarms(result):
    return set(re.findall(r"^ALARM +([\w-]+)", result.out, re.M))


def is_calm(w, *founded):
    """Whether status asks for attention only with the alarms @founded. A device's real loss is shown for a day."""
    if "devices" in w.subjects and w.devices.may_have_lost:
        founded += ("device-data-lost", "device-loss-unplanned")
    if "recordings" in w.subjects and w.recordings.may_have_refused:
        founded += ("device-triggers-refused",)
    result = w.store.ask("status --json")
    if result.ok or not result.out:
        return result.ok
    names = {row["name"] for row in result.json.get("findings", ()) if row["severity"] != "advice"}
    return bool(names) and names <= set(founded)


def delete_again(w):
    """A restore lists deleted versions again, whose data may be gone. Status rightly says so until the
    operator deletes them once more, for which later locks have to go."""
    for version in w.ledger.versions:
        if version.fate is Fate.OPEN and version.was_deleted and w.store.get(version.path, version.query).status >= 500:
            unlock_and_delete(w, version)
            w.ledger.delete(version)


@at_end
def alarms_end(w):
    delete_again(w)
    if "backup-needed" in w.store.ask("status").out:
        w.store.order(f"catalogue backup --output {w.ledger.name('backup')}")
    if not wait_for(lambda: is_calm(w)):
        result = w.store.ask("status")
        for name in sorted(alarms(result)) or ["no alarm"]:
            yield Fault(Rule.CALM, f"status fails on a sound store, with {name}", complaints(result))
