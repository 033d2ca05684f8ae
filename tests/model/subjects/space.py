"""The space of replaced data comes back, also while a server stays away."""
from model.ledger import Content
from model.machines import ANONYMOUS
from model.rules import Fault, Rule, Scope, need, step, wait_for
from model.subjects.races import has_busy_clients
from model.subjects.servers import NUMBERS, VOTERS, lose_server
from model.subjects.views import PROBES, REPAIR_SOON_S, metric

SCOPE = Scope(requires="views", excused={
    "space with backups": "Replaced data is kept for an hour there.",
    "space with sites": "A site has versioning in every bucket, so an overwrite replaces nothing."})
DUMP = Content("dump", 400_000)
OVERWRITES = 5
# Other work may add shards meanwhile. That ends or is small, whereas a leak recurs in every trial.
TOLERATED_BYTES = DUMP.size // 2


def total(servers, name):
    return sum(metric(server.get("-/metrics", keys=ANONYMOUS).body.decode(), name) for server in servers)


def garbage_runs_out(w):
    """Busy clients replace data all the time, so beside them there is no moment without garbage."""
    return (w.store.options["gc-delay"] == "1s" and not has_busy_clients(w)
            and not total(w.usable, "godwit_deletion_paused"))


def live_bytes_without_garbage(w):
    if not wait_for(lambda: total(w.usable, "godwit_catalogue_garbage") == 0):
        raise Fault(Rule.CALM, "replaced data is not collected", list(w.troubles))
    return total(w.usable, "godwit_drive_live_bytes")


def bytes_left_by_overwrites(w):
    before = live_bytes_without_garbage(w)
    for _ in range(OVERWRITES):
        w.store.send("PUT", f"{PROBES}/{DUMP.name}", body=DUMP)
    w.store.send("DELETE", f"{PROBES}/{DUMP.name}")
    return live_bytes_without_garbage(w) - before


def check_that_overwrites_leave_nothing(w):
    left = []
    if not wait_for(lambda: left.append(bytes_left_by_overwrites(w)) or left[-1] <= TOLERATED_BYTES):
        raise Fault(Rule.CALM, "replaced data is not freed", f"with {list(w.troubles)}, the trials left {left} bytes")


@step(weight=2)
def overwrite_often(w):
    need(all(name.startswith("down") for name in w.troubles) and w.must_serve and garbage_runs_out(w))
    check_that_overwrites_leave_nothing(w)


def be_slow_to_find_a_spare_part(w):
    """With repair=soon, the absence thus outlasts --repair-after. No check relies on this time."""
    if w.setting["repair"] == "soon":
        w.shell.must(f"sleep {REPAIR_SOON_S + 1}")


@step(weight=2, server=NUMBERS)
def overwrite_during_long_absence(w, server):
    need(len(w.servers) >= VOTERS and not w.troubles and w.promise.servers and garbage_runs_out(w))
    lose_server(w, server)
    be_slow_to_find_a_spare_part(w)
    wait_for(lambda: all(each.is_ready() and each.get("").status == 200 for each in w.usable))
    check_that_overwrites_leave_nothing(w)
