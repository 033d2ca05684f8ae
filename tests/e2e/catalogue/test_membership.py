"""Goal: a cluster moves to other machines or addresses, and shrinks to one server. No change of its
members leaves the remaining servers without a quorum.

Method: real servers with two partitions follow the steps of the manual. A removed server
is killed at once, and the others must go on reading and writing."""
from concurrent.futures import ThreadPoolExecutor

from rig.cluster.changing import body, until
from rig.cluster.cluster import Cluster, persist

FLAGS = ["--drives", "2", "--partitions", "2"]
OBJECTS = 4


def run(member, *words):
    done = member.cli(*words)
    assert done.returncode == 0, done
    return done


def stock(member):
    assert member.raw().request("PUT", "bkt").status == 200
    for i in range(OBJECTS):
        assert member.raw().put("bkt", f"k{i}", body(i)).status == 200


def serves(member):
    for i in range(OBJECTS):
        assert persist(lambda: member.raw().get("bkt", f"k{i}")).body == body(i)
        persist(lambda: member.raw().put("bkt", f"new{i}", body(i)))


def servers(member, field):
    return [s[field] for s in member.status()["cluster"]["servers"]]


def test_a_store_moves_to_a_new_machine():
    with Cluster(1, flags=FLAGS) as c:
        old, new = c.members[0], c.add("z2")
        stock(old)
        new.start(old.peer_address, old.token())
        run(new, "node", "drain", "1")
        run(new, "cluster", "rebalance")
        run(old, "node", "rm", "1")
        old.kill9()
        serves(new)
        new.kill9()
        serves(new.start())
        c.settle()


def test_three_servers_shrink_to_one_by_simultaneous_removals():
    with Cluster(3, flags=FLAGS) as c:
        *old, last = c.members
        stock(last)
        run(last, "node", "drain", "1")
        assert "only one server holds the catalogue" in run(last, "node", "drain", "2").stderr
        run(last, "cluster", "rebalance")

        def remove(member):
            run(last, "node", "rm", str(member.number))
            member.kill9()

        with ThreadPoolExecutor() as pool:
            list(pool.map(remove, old))
        serves(last)
        c.settle()


def test_a_voter_stays_while_the_others_need_it():
    """The servers without drives can be removed without a drain."""
    with Cluster(3, flags=FLAGS, start=False) as c:
        first, second, third = c.members
        second.more = third.more = ["--roles", "meta,gateway"]
        c.start()
        stock(first)
        until(lambda: c.logs(1000).count(': votes"') == 4, c.logs)  # two in each partition
        third.kill9()  # it still counts as heard
        refused = first.cli("node", "rm", "2")
        assert refused.returncode == 1 and "majority" in refused.stderr, refused
        serves(first)  # The status shows the server's own copy, which a read brings up to date.
        assert servers(first, "state") == ["in"] * 3, refused
        until(lambda: first.cli("node", "rm", "3", "--force").returncode == 0)
        run(first, "node", "rm", "2")
        second.kill9()
        serves(first)


def test_a_forced_removal_does_not_count_on_drives_that_may_be_removed_with_it():
    """The only server is drained, so no shard can move. Any one of its drives could be spared."""
    with Cluster(1, flags=["--drives", "3"]) as c:
        [only] = c.members
        stock(only)
        run(only, "node", "drain", "1")
        until(lambda: "together with the other drained drives" in only.cli("drive", "rm", "0", "--force").stderr,
              lambda: only.cli("drive", "ls").stdout, timeout=20)
        run(only, "node", "resume", "1")
        run(only, "drive", "drain", "0")
        until(lambda: only.cli("drive", "rm", "0", "--force").returncode == 0)
        serves(only)


def test_servers_find_each_other_after_all_addresses_have_changed(tmp_path):
    with Cluster(3, flags=FLAGS) as c:
        stock(c.members[0])

        def restart_at(places, hints):
            c.kill_all()
            for member, place in zip(c.members, places):
                member.host, member.port, member.cluster_port = place
            for member in c.members:
                member.more = hints(member)
            c.start_all()
            for member in c.members:
                until(lambda: servers(member, "address") == [m.peer_address for m in c.members]
                      and all(servers(member, "heard")), c.logs)
                serves(member)

        hub = c.members[2]
        new = [(m.host, m.port, m.host.port(9200)) for m in c.members]
        restart_at(new, lambda m: [] if m is hub else ["--join", hub.peer_address])
        # Each takes the address that another one had.
        swapped = new[1:] + new[:1]
        (tmp_path / "secret").write_text("s" * 32)
        restart_at(swapped, lambda _: ["--join-secret-file", f"{tmp_path}/secret",
                                       *(f"--peer={m.peer_address}" for m in c.members)])
        restart_at(swapped, lambda _: [])
