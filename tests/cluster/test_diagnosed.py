"""Goal: the advice of `godwit diagnose` alone brings a cluster of three back. P3.

Method: one cluster suffers one loss after the other, and must keep every object."""
import shutil

from rig.cluster.mirrored_cluster import await_shares, options, three_mirrored
from rig.server import run_godwit
from rig.storage.advised import commands, diagnose, follow
from rig.storage.mistakes import assert_has, copy_folder, fill, replace_folder, status
from rig.storage.promised_losses import Estate
from rig.util import eventually


def heal(cluster):
    def options_of(member):
        others = [m for m in cluster.members if m is not member]
        return [*member.command()[2:], *options("--other-data", [m.data for m in others]),
                *options("--other-drive", [drive for m in others for drive in m.drives])]

    def start(member, more):
        if not member.alive():
            member.spawn(*more[1::2])
        # Until it has taken its lock, it would be diagnosed as stopped.
        eventually(lambda: not member.alive() or member.health("live") == 200, timeout=120, every=0.02)

    ran = follow(cluster.members, options_of, start)
    cluster.await_voters()
    cluster.spread()
    cluster.settle()
    await_shares(cluster.members)
    return ran


def test_one_loss_after_the_other():
    with three_mirrored(flags=("--partitions", "2")) as c:
        first, second, third = c.members
        for m in c.members:
            m.may_end = True  # one that starts with an outdated catalogue does
        bodies = fill(first, "a", 2)

        def survives(*folders):
            c.kill_all()
            for folder in folders:
                shutil.rmtree(folder)
            ran = heal(c)
            assert_has(third, bodies)
            return ran

        await_shares(c.members)
        c.kill_all()
        for m in c.members:
            copy_folder(m.data, f"{m.data}.old")
        c.start_all()
        bodies |= fill(first, "b", 2)
        for m in c.members:
            m.stop()
        for m in c.members:
            replace_folder(f"{m.data}.old", m.data)
        assert survives().count("catalogue restore") == 1

        assert "catalogue restore" not in survives(first.data, *first.drives)
        bodies |= fill(first, "c", 2)
        c.settle()  # only with all six shards does an object survive two drives
        survives(first.data, third.data, *second.drives)
        assert survives(*(m.data for m in c.members), first.drives[0]).count("catalogue restore") == 1


def await_status(member, words):
    def shown():
        return run_godwit("status", "--data", member.data).stdout

    try:
        eventually(lambda: words in shown(), timeout=90, what=repr(words))
    except AssertionError as error:
        error.add_note(shown() + member.log(40))
        raise


def test_the_empty_catalogue_after_a_rejoin_is_no_way_back(tmp_path):
    with three_mirrored(flags=("--partitions", "2")) as c:
        first, second, third = c.members
        await_shares(c.members)
        eventually(lambda: all(status(m)["mirror"]["state"] == "kept" for m in c.members), timeout=90)
        first.cli("catalogue", "backup", "--output", f"{tmp_path}/backup")
        c.kill_all()
        twice = diagnose(*first.command()[2:], *options("--other-data", [first.data, f"{tmp_path}/lost"]))
        assert "the same server" in twice["ways"][1]["why_not"]
        first.cli("catalogue", "restore", "--data", first.data, "--from", f"{tmp_path}/backup", "--force")
        first.spawn()
        await_status(first, "\nMirror     kept")
        first.stop()
        for m in c.members:
            m.cli("catalogue", "rejoin", "--data", m.data, "--yes")
        second.spawn()
        await_status(second, "catalogue-needs-voter")
        second.stop()
        others = first, third
        advice = diagnose(*second.command()[2:], *options("--other-data", [m.data for m in others]),
                          *options("--other-drive", [drive for m in others for drive in m.drives]))
        assert commands(advice) == ["catalogue restore"], advice
        done = run_godwit(*advice["next"][0]["run"][1:])
        assert done.returncode == 0 and "another store" not in done.stdout, (advice, done)


def test_the_only_voter_of_two_servers_loses_its_data_folder():
    with Estate(1, servers=2, drives=6, code="4+2") as estate:
        estate.write(3)
        estate.promised_losses()
        estate.stop_all()
        shutil.rmtree(estate.machines[0].data)
        estate.follow_advice()
        estate.check()
