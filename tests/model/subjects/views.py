"""status, /-/health, /-/ready, the metrics and diagnose must agree with each other, on every
server, with what the history has broken, and with what clients experience."""
import copy
import dataclasses
import itertools
import json
import re

from model.ledger import BUCKET, Content
from model.machines import ANONYMOUS, succeeded
from model.promise import Promise
from model.rules import Fault, Rule, Scope, begin, check, prepare, soon, watch
from model.subjects.health import complaints, is_calm
from model.subjects.objects import write
from model.world import drive_folders

# A rebuild soon ends many a trouble by itself, and so would hide that the store does not serve until then.
SCOPE = Scope(settings={"repair": ("soon", "late")})
REPAIR_SOON_S = 5
PROBES = "probes"  # a bucket without versions, locks or links
PROBE = Content("probe", 150_000)
SMALL_PROBES = 3  # for each further partition, so that all are likely to get one
# How long a client waits for a server that is broken on purpose. The others get all the patience.
BROKEN_SERVER_TIMEOUT_S = 8


@dataclasses.dataclass
class View:
    well: dict   # by the name of the view
    ready: dict
    health: str
    critical: bool
    lost: bool
    says: list
    lists: bool
    reads: bool
    write_error: str | None
    changes: bool  # it takes at least a deletion


def metric(text, name):
    return sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)$", text, re.M)))


def diagnose(w, server, more=""):
    result = w.shell.run(f"godwit diagnose --json {server.arguments} {more}", server.env, quiet=True)
    return result.json if result.ok else {"state": "error", "says": result.said, "next": []}


def readable_versions(w):
    """Leaves out what an erasure is taking, what is at a remote that is down, and what a rolled-back catalogue lacks."""
    going = [version for erasure in w.ledger.erasures for version in erasure.covers]
    return [version for version in w.ledger.kept() if version not in going and "rolled back" not in w.troubles and
            not ("remote" in w.troubles and version.tiered)]


def write_probes(w, server):
    """Returns the first refusal, or the last reply."""
    for number, body in enumerate([bytes(PROBE), *[b"small"] * SMALL_PROBES * (w.setting["partitions"] - 1)]):
        if not succeeded(reply := server.request("PUT", f"{PROBES}/{number}", body=body)):
            break
    return reply


def look(w, server):
    if not (w.must_serve and server in w.usable):
        server = copy.copy(server)
        server.timeout_s = BROKEN_SERVER_TIMEOUT_S
    listing = server.get(BUCKET, {"max-keys": "1"})
    lists = succeeded(listing)
    reads = lists and all(map(server.serves, readable_versions(w)))
    written = write_probes(w, server) if lists else listing
    changes = succeeded(written) or lists and succeeded(server.request("DELETE", f"{PROBES}/0"))
    status = w.shell.run(f"godwit status --data {server.data}", server.env, quiet=True)
    reply = server.get("-/health", {"detail": ""}, ANONYMOUS)
    health = json.loads(reply.body) if reply.body.startswith(b"{") else {"state": "silent", "checks": []}
    metrics = server.get("-/metrics", keys=ANONYMOUS).body.decode()
    diagnosis = diagnose(w, server)
    well = {"status": status.ok, "health": health["state"] == "ok", "diagnose": diagnosis["state"] == "well"}
    advice = metric(metrics, 'godwit_findings{severity="advice"}')
    well["metrics"] = metric(metrics, "godwit_findings") == advice
    well["health"] |= health["state"] == "warning" and advice > 0 and well["metrics"]
    return View(
        well=well,
        ready={"/-/ready": server.is_ready(), "godwit_ready": metric(metrics, "godwit_ready") == 1},
        health=health["state"], critical=not succeeded(reply), lost=metric(metrics, "godwit_chunks_lost") > 0,
        says=[diagnosis["state"], *(row["says"] for row in health["checks"] if row["state"] != "ok"),
              *([] if status.ok else [complaints(status)])],
        lists=lists, reads=reads, changes=changes,
        write_error=None if succeeded(written) else f"{written.status} {written.code}")


def disagreements(w, server, view, others):
    """Yields the rule and the sentence for each way in which @view is wrong."""
    content = ", ".join(name for name, well in view.well.items() if well)
    serves = view.reads and not view.write_error
    if content and not all(view.well.values()):
        yield Rule.TRUE, f"all is well only for {content}"
    elif content and (any(trouble.lasts() for trouble in w.failures) or not serves):
        yield Rule.TRUE, "all views say that all is well, but it is not"
    elif not content and not w.troubles and not is_calm(w, "backup-needed"):
        yield Rule.CALM, "no view calls a sound store well"
    if len(set(view.ready.values())) > 1:
        yield Rule.TRUE, "/-/ready and godwit_ready disagree"
    if view.reads and not view.ready["/-/ready"] and (serves or not any(o.ready["/-/ready"] for o in others)):
        yield Rule.CALM, "a server that serves is not ready"
    if view.ready["/-/ready"] and not view.lists and any(other.lists for other in others):
        yield Rule.TRUE, "a server is ready, but refuses what the others serve"
    if view.lists and not view.reads and not (view.critical and view.lost):
        yield Rule.TRUE, "objects cannot be read, but /-/health or godwit_chunks_lost does not show it"
    if not (view.critical or any(each.changes for each in [view, *others])):
        yield Rule.TRUE, "every change fails, but /-/health is not critical"
    if view.lists and any(other.lists and other.health != view.health for other in others):
        yield Rule.TRUE, "the servers disagree on the store's health"
    if w.must_serve and server in w.usable and not serves:
        yield Rule.CALM, f"a store that should bear its trouble refuses {'writes' if view.reads else 'reads'}"
    if w.must_serve and view.lost:
        yield Rule.CALM, "godwit_chunks_lost is raised, but nothing is lost"


@prepare
def repair_and_collect_soon(w, server):
    repair = {"repair-after": f"{REPAIR_SOON_S}s"} if w.setting["repair"] == "soon" else {}
    server.options = repair | {"gc-delay": "1s", "gc-interval": "1s"} | server.options


@begin
def store_something(w):
    w.store.make_bucket(PROBES)
    write(w, "first", 300_000)


def least_promise(w):
    """What the manual promises for the plain shapes. Otherwise a store could excuse itself by promising nothing."""
    counts = {len(drive_folders(server)) for server in w.servers}
    is_even = len(set(w.zones)) == len(w.servers) >= 3 and (min(counts) > 1 or counts == {1})
    return Promise(drives=int(is_even or w.has_drive_for_each_shard and w.setting["zones"] == "own"), servers=int(is_even))


@soon
def status_promises_what_the_shape_gives(w):
    if not w.failures and not Promise.of(status := w.store.admin("status")).includes(least_promise(w)):
        yield Fault(Rule.CALM, "status promises less than the shape gives", status["survives"])


@check
def each_server_reads_what_another_has_acknowledged(w):
    for writer, reader in itertools.permutations(w.usable if w.failures else (), 2):
        if succeeded(writer.request("PUT", f"{PROBES}/shared", body=bytes(PROBE))):
            if (reply := reader.get(f"{PROBES}/shared")).body != bytes(PROBE):
                yield Fault(Rule.KEPT, "a server cannot read what another has acknowledged", [list(w.troubles), reply.body[:400]])


@watch
def views_agree(w):
    views = {server: look(w, server) for server in w.servers if server.process and f"frozen {server.name}" not in w.troubles}
    for server, view in views.items():
        for rule, what in disagreements(w, server, view, [v for v in views.values() if v is not view]):
            yield Fault(rule, what, f"with {list(w.troubles)}, {server.name} has {view}",
                        ends_history="should bear" in what)
