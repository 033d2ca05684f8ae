"""A member whose port for the cluster is cut, while its own calls to the others still pass, and two
followers that cannot reach each other."""
import itertools

from model.lines import CUTS
from model.promise import Loss
from model.rules import Fault, Rule, Scope, need, prepare, step, wait_for, watch
from model.subjects.servers import ROLES, VOTERS, advertise_relay, pick_by_role

SCOPE = Scope(requires="views", excused={"network with servers=single servers=1": "One server calls no other."})


@prepare
def stand_behind_relay(w, server):
    advertise_relay(w, server)


@step(weight=4, role=ROLES, how=CUTS)
def cut_cluster_port(w, role, how):
    need(not w.failures and len(w.servers) > 1)
    server = pick_by_role(w, role)
    w.cut(f"port {server.name}", server.relay, how=how, server=server, stops_server=True, loss=Loss.SERVER)


@step(weight=3, how=("refuse", "silent"))
def cut_between_followers(w, how):
    """Both must go on serving. With partitions, each server leads some."""
    need(not w.failures and len(w.servers) >= VOTERS and w.setting["partitions"] == 1)
    leader = pick_by_role(w, "leader")
    one, other = [server for server in w.servers if server is not leader][:2]
    w.cut("link between followers", one.relay, other.relay, how=how, callers=(other, one), server=one)
    w.network = one, other


def leads(server):
    status = server.admin("status")
    return any(row["id"] == status["catalogue"]["leader"] and row["name"] == server.name for row in status["cluster"]["servers"])


@watch
def follow_election(w):
    """A busy machine may cause an election that one of the two wins. The catalogue is not relayed, so the other cannot serve."""
    trouble = w.troubles.get("link between followers")
    for one, other in itertools.permutations(w.network) if trouble and not trouble.stops_server else ():
        if one in w.usable and leads(one):
            w.shell.note(f"# {one.name} has become the leader, so {other.name} is cut from it.")
            trouble.server, trouble.stops_server, trouble.loss = other, True, Loss.SERVER
            break
    return ()


@step("node rm", weight=1)
def remove_across_cut_link(w):
    """A slip: every server runs, whatever this follower hears."""
    need(list(w.troubles) == ["link between followers"])
    one = w.troubles["link between followers"].server
    need(wait_for(lambda: "server-relayed" in one.ask("status").said))
    for other in w.servers:
        if one.order(f"node rm {other.name} --force --accept-loss", may_fail=True).ok:
            raise Fault(Rule.TRUE, "a running server is removed as lost", other.name, ends_history=True)
