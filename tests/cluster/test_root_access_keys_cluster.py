"""Goal: root's keys are replaced on one server of a cluster after the other, and
nobody who works with the old ones is refused anywhere.

Method: as the manual says, by the environment with a new start of each server,
and by DATA/credentials without one; programs go on asking all servers.
"""
import os
import signal

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import ACCESS, SECRET, Cluster
from rig.access.rotation import (NEW, Programs, account, client, credentials_file,
                                 variables)
from rig.access.users import code
from rig.util import eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

OLD = (ACCESS, SECRET)


def lists(member, keys):
    return code(client("s3", member.endpoint, *keys).list_buckets)


def by_environment(member, *pairs):
    member.keys = variables(*pairs)
    member.stop()
    member.start()


def write(member, *pairs):
    os.makedirs(member.data, exist_ok=True)
    with open(os.path.join(member.data, "credentials"), "w",
              encoding="ascii") as file:
        file.write(credentials_file(*pairs))


def by_file(member, *pairs):
    write(member, *pairs)
    member.process.popen.send_signal(signal.SIGHUP)


def test_who_joins_meanwhile_takes_both_pairs():
    with Cluster(1, start=False) as c:
        first = c.members[0]
        first.keys = {}
        write(first, NEW, OLD)
        c.start()
        second = c.add("z2")
        second.keys = {}
        second.start(first.peer_address, first.token())
        for _ in range(2):
            assert lists(second, NEW) == lists(second, OLD) == "OK"
            second.stop()
            second.start()

        def advice():
            return [f["severity"] for f in first.status()["findings"]
                    if f["name"] == "root-credentials-differ"]

        by_file(second, (NEW[0], "another-secret-for-the-same-key"), OLD)
        eventually(lambda: advice() == ["advice"])
        by_file(second, OLD, NEW)
        eventually(lambda: advice() == [])


@pytest.mark.parametrize("tell", [by_environment, by_file])
def test_root_keys_are_replaced_server_by_server(tell):
    with Cluster(3, start=False) as c:
        if tell == by_file:  # those that join get them
            for member in c.members:
                member.keys = {}
            write(c.members[0], OLD)
        c.start()
        programs = Programs([m.endpoint for m in c.members], OLD)
        before = account(c.members[0].endpoint, OLD)
        for member in c.members:
            tell(member, NEW, OLD)
            eventually(lambda: lists(member, NEW) == "OK")
            programs.go_on()
        for member in c.members:
            assert account(member.endpoint, NEW) == before
        programs.end()
        for member in c.members:
            tell(member, NEW)
            eventually(lambda: lists(member, OLD) == "InvalidAccessKeyId")
            assert account(member.endpoint, NEW) == before


def test_who_joins_stores_no_part_of_a_secret():
    phrase = ("PHRASEKEY", "phrase #1 of root")
    with Cluster(1, start=False) as c:
        first = c.members[0]
        first.keys = variables(phrase, OLD)
        c.start()
        second = c.add("z2")
        second.keys, second.may_end = {}, True
        assert second.spawn(first.peer_address, first.token()).ended() != 0
        assert "cannot hold root's secret key" in second.log()
