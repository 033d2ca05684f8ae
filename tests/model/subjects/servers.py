"""Servers that are lost, replaced, added, retired and given new addresses."""
import glob
import shlex

from model.machines import ANONYMOUS, refusal, succeeded
from model.promise import Loss
from model.rules import Fault, Rule, Scope, need, soon, step, wait_for
from model.subjects.views import diagnose, metric, readable_versions
from model.world import Trouble, drive_folders
from rig.ports import free_port

SCOPE = Scope(requires="views", excused={"servers with servers=single": "Only a cluster has members."})
NUMBERS = (0, 1, 2)
ROLES = ("leader", "follower")
VOTERS = 3


def remove_old_catalogues(w, servers):
    w.shell.must("rm -rf " + " ".join(path for server in servers for path in glob.glob(f"{server.data}/meta.aside-*")))


def pick(w, server):
    chosen = need(w.servers[server:])[0]
    need(chosen in w.usable)
    return chosen


def pick_by_role(w, role):
    """The role is that in the first partition."""
    if not w.is_cluster:
        return need(role == "leader") and w.store
    status = w.store.admin("status")
    names = [row["name"] for row in status["cluster"]["servers"]
             if (row["id"] == status["catalogue"]["leader"]) == (role == "leader")]
    return need([server for server in w.usable if server.name in names])[0]


def advertise_relay(w, server):
    server.relay = w.relay_to(int(server.options["cluster"].rpartition(":")[2]))
    server.options["advertise"] = f"127.0.0.1:{server.relay.port}"


def give_new_address(w, server):
    server.options["cluster"] = f"127.0.0.1:{free_port()}"
    if "advertise" in server.options:
        advertise_relay(w, server)


def takes_new_zones(w):
    """A new server may have a new zone, which an earlier residency rule rightly keeps out."""
    return not ("following" in w.subjects and w.following.confined)


def is_loaded(w):
    return "drives" in w.subjects and bool(w.drives.load)


@step(weight=3, in_outage=True, server=NUMBERS)
def lose_server(w, server):
    server = pick(w, server)
    need(not any(name.startswith("rotten") for name in w.troubles))  # as in drives.pick
    need(len(w.usable) > 1 and not any(trouble.server is server for trouble in w.failures))
    server.stop("KILL")
    w.troubles[f"down {server.name}"] = Trouble(server.launch, server, stops_server=True, loss=Loss.SERVER)


def rebalance_as_far_as_it_fits(w):
    """The command may rightly say that the rest has too little space, if the disks are loaded or one is full."""
    result = w.store.order("cluster rebalance", may_fail=True)
    is_tight = is_loaded(w) or any(name.startswith("full ") for name in w.troubles)
    if not (result.ok or is_tight and "space" in result.said):
        w.report(refusal("cluster rebalance", result))


@step("cluster rebalance", weight=2)
def await_rebuild(w):
    need(w.setting["repair"] == "soon" and any(name.startswith("down") for name in w.troubles))
    rebalance_as_far_as_it_fits(w)


@step("node rm", weight=2)
def replace_lost_server(w):
    name = need([name for name in w.troubles if name.startswith("down")])[0]
    need(takes_new_zones(w))
    lost = w.troubles[name].server
    w.add_server()
    if not wait_for(lambda: w.store.order(f"node rm {lost.name} --force", may_fail=True).ok):
        raise Fault(Rule.CALM, "a lost server cannot be removed", w.shell.orders[-1][2].said, ends_history=True)
    w.servers.remove(lost)
    del w.troubles[name]
    w.store.order("cluster rebalance")


@step("node rm", weight=1, in_outage=True)
def remove_lost_server_at_once(w):
    """No rebuild is awaited. What counts is whether objects need the server, and not whether the layout does."""
    def has_lost_data():
        return metric(w.store.get("-/metrics", keys=ANONYMOUS).body.decode(), "godwit_chunks_lost") > 0

    def remove():
        return w.store.order(f"node rm {lost.name} --force", may_fail=True).ok

    name = need([name for name in w.troubles if name.startswith("down")])[0]
    lost = w.troubles[name].server
    need(len(w.troubles) == 1 and takes_new_zones(w) and not is_loaded(w))
    need(succeeded(w.store.get("")) and all(map(w.store.serves, readable_versions(w))))
    if not wait_for(lambda: remove() or has_lost_data()):
        raise Fault(Rule.CALM, "a lost server that no object needs cannot be removed", w.shell.orders[-1][2].said,
                    ends_history=True)
    if w.shell.orders[-1][2].ok:
        w.servers.remove(lost)
        del w.troubles[name]
        w.add_server()
        w.store.order("cluster rebalance")


@step("token add", "cluster rebalance", weight=1.5)
def add_server(w):
    need(len(set(w.zones)) < VOTERS and not w.troubles and takes_new_zones(w))
    w.add_server()
    w.store.order("cluster rebalance")


@step("token revoke", weight=0.2, by=("id", "token"))
def withdraw_invitation(w, by):
    def tokens():
        return {row["id"] for row in w.store.admin("tokens")["tokens"]}

    before = tokens()
    token = w.invitation().split()[-1]
    listed = (tokens() - before).pop()
    w.store.order(f"token revoke {listed if by == 'id' else token}")
    if listed in tokens():
        w.report(Fault(Rule.TRUE, "a revoked token is still listed", listed))


def retire(w, server, called):
    try:
        for command in f"node drain {called}", "cluster rebalance", f"node rm {called}":
            w.store.order(command)
    except Fault as fault:
        fault.ends_history = True
        raise
    if not wait_for(lambda: "removed" in diagnose(w, server)["says"]):
        w.report(Fault(Rule.ADVICE, "diagnose does not say that a server was removed", diagnose(w, server)["says"]))
    w.servers.remove(server)
    server.stop()


@step("node drain", "node rm", weight=1.5, server=NUMBERS)
def retire_server(w, server):
    server = pick(w, server)
    need(len(w.servers) > 1 and not w.troubles and not is_loaded(w))
    retire(w, server, server.name)


@step("node drain", "node rm", weight=0.4, server=NUMBERS)
def retire_server_with_log_lines(w, server):
    """The server has answered a request whose line of the access log is not delivered yet."""
    server = pick(w, server)
    need(len(w.servers) > 1 and not w.troubles and not is_loaded(w) and "sites" not in w.subjects)
    watched, lines = w.ledger.name("watched"), w.ledger.name("lines")
    for bucket in watched, lines:
        server.make_bucket(bucket)
    server.send("PUT", watched, {"logging": ""}, body=(
        f"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{lines}</TargetBucket>"
        "<TargetPrefix>log/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>"))
    server.send("PUT", f"{watched}/last-words")
    retire(w, server, server.name)
    if not any(b"last-words" in body for body in w.store.contents(lines)):
        w.report(Fault(Rule.KEPT, "lines of the access log leave with a retired server", server.name))
    w.store.send("PUT", watched, {"logging": ""}, body="<BucketLoggingStatus/>")
    for bucket in watched, lines:
        w.store.order(f"rb --force s3://{bucket}")


@step("node drain", "node resume", "node rm", weight=0.3)
def name_server_like_an_id(w):
    """A newcomer's name is the id of another server. The ids must still mean what the list shows."""
    def rows():
        return w.store.admin("status")["cluster"]["servers"]

    need(len(w.servers) < VOTERS and not w.troubles and not is_loaded(w) and takes_new_zones(w))
    number = next(row["id"] for row in rows() if row["name"] == w.store.name)
    w.add_server(name=number)
    w.store.order(f"node drain {number}")
    if (drained := [row["id"] for row in rows() if row["state"] == "draining"]) != [number]:
        raise Fault(Rule.TRUE, "a command reaches another server than the one with that id", drained, ends_history=True)
    w.store.order(f"node resume {number}")
    retire(w, w.servers[-1], next(row["id"] for row in rows() if row["name"] == str(number)))


@step("bucket set", weight=0.3)
def use_code_with_more_shards_than_drives(w):
    """CODES.md gives figures for 6+4 on three servers with two drives each."""
    need([len(drive_folders(server)) for server in w.servers] == [2, 2, 2] and len(set(w.zones)) == VOTERS)
    need(not w.troubles and not is_loaded(w) and "sites" not in w.subjects)
    name, content = w.ledger.name("wide"), w.ledger.content(300_000)
    w.store.make_bucket(name)
    w.store.order(f"bucket set {name} --ec 6+4")
    w.store.send("PUT", f"{name}/k", body=content)
    if w.servers[-1].get(f"{name}/k").body != bytes(content):
        w.report(Fault(Rule.KEPT, "an object with a wide code cannot be read", name))
    w.store.order(f"rb --force s3://{name}")


@step("node drain", "node resume", weight=0.4, server=NUMBERS)
def drain_server_and_resume(w, server):
    server = pick(w, server)
    need(len(w.servers) > 1 and not w.troubles and not is_loaded(w))
    for command in f"node drain {server.name}", f"node resume {server.name}", "cluster rebalance":
        w.store.order(command)


@step(server=NUMBERS)
def change_address(w, server):
    server = pick(w, server)
    need(not w.troubles)
    server.stop()
    give_new_address(w, server)
    server.start()


@step(weight=0.6)
def change_all_addresses(w):
    need(len(w.servers) > 1 and not w.troubles)
    for server in w.servers:
        server.stop()
        give_new_address(w, server)
    for server in w.servers:
        server.launch("" if server is w.store else f"--join {w.store.options['cluster']}")
    for server in w.servers:
        server.await_ready()


@step("catalogue rejoin", weight=0.4, server=NUMBERS)
def rejoin(w, server):
    server = pick(w, server)
    need(len(w.servers) >= VOTERS and not w.troubles)
    server.stop()
    server.order(f"catalogue rejoin --data {server.data} --yes")
    server.start()
    remove_old_catalogues(w, [server])


@step(weight=0.7, server=NUMBERS)
def lose_data_folder(w, server):
    """The operator then does what `godwit diagnose` says, and nothing else."""
    def follow():
        advice, printed = diagnose(w, server, others), ""
        for todo in advice["next"]:
            if "run" in todo:
                printed = other.order(shlex.join(todo["run"][1:]), may_fail=True).out.strip()
            elif todo.get("stop"):
                server.stop()
            elif todo.get("start") and not server.runs:
                server.launch(shlex.join(todo.get("options", ())).replace("TOKEN", printed))
        return advice["state"] == "well"

    server = pick(w, server)
    need(len(w.servers) >= VOTERS and server.drives and not w.troubles)
    other = next(each for each in w.servers if each is not server)
    others = " ".join(f"--other-data {each.data}" for each in w.servers if each is not server)
    server.stop("KILL")
    w.shell.must(f"rm -r {server.data}")
    if not wait_for(follow):
        raise Fault(Rule.ADVICE, "the advice of diagnose does not make a server well", diagnose(w, server, others),
                    ends_history=True)


@soon
def three_servers_vote(w):
    if len(w.servers) >= VOTERS and not w.troubles:
        names = {server.name for server in w.servers}
        rows = [row for row in w.store.admin("status")["cluster"]["servers"] if row["name"] in names]
        if sum(row["catalogue"] in ("votes", "leads") for row in rows) < VOTERS:
            yield Fault(Rule.CALM, "three servers do not get three votes", rows, ends_history=True)
        zone_of = {server.name: server.options["zone"] for server in w.servers}
        if {zone_of[row["name"]] for row in rows if row["catalogue"] in ("votes", "leads")} != set(w.zones):
            yield Fault(Rule.CALM, "a zone gets no vote", rows)
