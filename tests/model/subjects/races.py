"""Requests that run side by side: the clients of the linearizability test beside the other steps, and
chosen pairs. Either order of a pair is right, but all servers must then agree on one."""
import concurrent.futures
import dataclasses
import itertools
import threading
import time
import types

from model.machines import iam_policy, succeeded
from model.rules import Fault, Rule, Scope, at_end, begin, check, need, step
from model.subjects.locks import send_hold
from rig.cluster import history

SCOPE = Scope(excused={
    "races with backups data_folders": "A restore goes back to earlier values, which the clients would call a fault.",
    "races with clocks": "The clients take every refused signature for a fault.",
    "races with disks=small": "The clients' garbage would fill them."})
CLIENTS = {"clients": 3, "keys": 4, "pause": 0.1, "sizes": (0, 300, 5000, 70_000, 200_000)}
CONTESTS = "contests"  # a bucket with Object Lock
ROUNDS = 8
OBJECT_BYTES = 200_000


@begin
def nobody_races_yet(w):
    w.races = types.SimpleNamespace(load=None, answered=0)
    w.store.make_bucket(CONTESTS, "locked")


def endpoints(w):
    return [("127.0.0.1", server.port) for server in w.servers]


def has_busy_clients(w):
    return "races" in w.subjects and w.races.load is not None


@step(weight=8)
def start_clients(w):
    need(not w.races.load)
    load = history.Load(endpoints(w), *w.store.keys, "registers", tls=bool(w.store.ca), **CLIENTS)
    w.store.make_bucket(load.bucket, "versioned" if "sites" in w.subjects else "plain")
    w.shell.note(f"# Start the clients of tests/rig/cluster/history.py in the bucket {load.bucket}.")
    w.shell.callback(load.ending.set)
    w.races.load, w.races.answered = load.start(), 0


@step(weight=0.5)
def stop_clients(w):
    load, w.races.load = need(not w.failures and w.races.load), None
    w.shell.note("# Stop the clients.")
    try:
        history.judge(load.stop())
    except AssertionError as error:
        raise Fault(Rule.KEPT, "clients beside the history get answers that no order explains", error) from None


@check
def follow_the_servers(w):
    if load := w.races.load:
        load.endpoints = endpoints(w)
        w.overlaps["a step and the clients"] += load.acked() > w.races.answered
        w.races.answered = load.acked()
    return ()


@at_end
def the_clients_were_told_one_story(w):
    if w.races.load:
        stop_clients(w)
    return ()


@dataclasses.dataclass
class Call:
    began: float
    result: object
    ended: float

    @classmethod
    def of(cls, function):
        return cls(time.monotonic(), function(), time.monotonic())

    def overlaps(self, other):
        return self.began < other.ended and other.began < self.ended


def together(*functions):
    """Begins the @functions at one moment, and returns their calls."""
    def run(function):
        start.wait()
        return Call.of(function)

    start = threading.Barrier(len(functions))
    with concurrent.futures.ThreadPoolExecutor(len(functions)) as pool:
        return list(pool.map(run, functions))


def repeat_beside(w, command, request):
    """Sends `request(server, number)` to one server after the other, until the @command has ended.
    Returns the call of the command, and those of the requests."""
    def run_command():
        try:
            return Call.of(lambda: w.store.ask(command, quiet=False))
        finally:
            has_ended.set()

    def repeat():
        turns = itertools.takewhile(lambda _: not has_ended.is_set(), enumerate(itertools.cycle(w.usable)))
        return [Call.of(lambda: request(server, number)) for number, server in turns]

    has_ended = threading.Event()
    order, requests = (call.result for call in together(run_command, repeat))
    if not order.result.ok and "the data remains in copies" not in order.result.said:
        raise Fault(Rule.CALM, f"godwit {command.split()[0]} is refused beside requests", order.result.said)
    return order, requests


def put_contested(w, key, headers=None):
    content = w.ledger.content(OBJECT_BYTES)
    reply = w.store.send("PUT", f"{CONTESTS}/{key}", body=content, headers=headers)
    return types.SimpleNamespace(path=f"{CONTESTS}/{key}", content=content,
                                 query={"versionId": reply.headers["x-amz-version-id"]})


@step(weight=2)
def race_hold_and_deletion(w):
    for one, other in itertools.islice(itertools.cycle(itertools.product(w.usable, repeat=2)), ROUNDS):
        version = put_contested(w, "held")
        hold, deletion = together(
            lambda: one.send("PUT", version.path, {"legal-hold": "", **version.query}, may_fail=True,
                             body="<LegalHold><Status>ON</Status></LegalHold>"),
            lambda: other.send("DELETE", version.path, version.query, may_fail=True))
        w.overlaps["a hold and a deletion"] += hold.overlaps(deletion)
        answers = hold.result.status, deletion.result.status
        if answers not in ((200, 403), (404, 204)):
            raise Fault(Rule.FINAL, "a hold and a deletion end in no order", answers)
        is_held = succeeded(hold.result)
        if any(server.serves(version) != is_held for server in w.usable):
            raise Fault(Rule.TRUE, "a server disagrees on who won of a hold and a deletion", answers)
        if is_held:
            send_hold(w.store, version, False)
            w.store.send("DELETE", version.path, version.query)


@step(weight=2)
def race_erasure_and_copies(w):
    """A copy has the subject of its source. One that begins after the erasure is a new write, and may stay."""
    def copy(server, number):
        return server.request("PUT", f"{CONTESTS}/{person}/{number}", headers={"x-amz-copy-source": source.path})

    need(not w.troubles and not ("transfers" in w.subjects and w.transfers.upload))  # the receipt would wait
    person = w.ledger.name("person")
    source = put_contested(w, f"{person}/source", {"x-amz-meta-person": person})
    order, copies = repeat_beside(w, f"erase s3://{CONTESTS} --subject person={person} --wait", copy)
    w.overlaps["an erasure and a copy"] += any(succeeded(each.result) and each.overlaps(order) for each in copies)
    if strange := [each.result for each in copies if each.result.status not in (200, 404)]:
        raise Fault(Rule.CALM, "a copy beside an erasure neither works nor misses its source", strange[0])
    made = {f"{person}/{number}" for number, each in enumerate(copies) if succeeded(each.result)}
    left = w.store.current_keys(CONTESTS, person)
    for server in w.usable:
        served = {key for key in [*made, f"{person}/source"] if server.get(f"{CONTESTS}/{key}").body == bytes(source.content)}
        if served != set(left) or not served <= made or server.current_keys(CONTESTS, person) != left:
            raise Fault(Rule.TRUE, "the views disagree after an erasure beside copies", [left, served, server.name])


@step(weight=2)
def race_revocation_and_requests(w):
    """A server authorizes by its own copy of the catalogue, which may lag, as S3.md says. So only the answers
    of one server have an order. A server has the change once it has answered a listing that began after it."""
    def look(server, _=None):
        return server, server.get(CONTESTS, {"max-keys": "1"}, keys).status

    def catch_up():
        for server in w.usable:
            server.send("GET", CONTESTS, {"max-keys": "1"})

    keys = w.ledger.name("racer"), w.ledger.name("secret-of-the-racer-")
    policy = w.shell.write("racer.json", iam_policy("s3:ListBucket", CONTESTS))
    w.store.order(f"user add {keys[0]} --account root --access-key {keys[0]} --secret-key {keys[1]} --policy {policy}")
    catch_up()
    answers = [look(server) for server in w.usable]
    order, requests = repeat_beside(w, f"user rm /{keys[0]}", look)
    w.overlaps["a revocation and a request"] += any(each.overlaps(order) for each in requests)
    answers += [each.result for each in requests]
    if look(w.store)[1] != 403:
        raise Fault(Rule.FINAL, "a key works at the server that has revoked it", w.store.name)
    catch_up()
    answers += [look(server) for server in w.usable]
    for server in w.usable:
        own = [status for asked, status in answers if asked is server]
        if set(own) != {200, 403} or own != sorted(own):
            raise Fault(Rule.FINAL, "a key works after its revocation, or fails before it", [server.name, own])
