"""A member whose port for the cluster is cut, while its own calls to the others still pass, and two
followers that cannot reach each other."""
from model.lines import CUTS
from model.promise import Loss
from model.rules import Fault, Rule, Scope, need, prepare, step, wait_for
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


@step("node rm", weight=1)
def remove_across_cut_link(w):
    """A slip: every server runs, whatever this follower hears."""
    need(list(w.troubles) == ["link between followers"])
    one = w.troubles["link between followers"].server
    need(wait_for(lambda: "server-relayed" in one.ask("status").said))
    for other in w.servers:
        if one.order(f"node rm {other.name} --force --accept-loss", may_fail=True).ok:
            raise Fault(Rule.TRUE, "a running server is removed as lost", other.name, ends_history=True)
