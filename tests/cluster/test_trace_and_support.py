"""Goal: a trace and a support archive cover every server, also without a majority, and name
the servers that they cannot cover."""
import json

from rig.cluster.cluster import ACCESS, SECRET, Cluster
from rig.cluster.netlab import Lab
from rig.tracing import Trace, read_archive


def trace(member):
    return Trace("--json", "--endpoint", member.endpoint,
                 AWS_ACCESS_KEY_ID=ACCESS, AWS_SECRET_ACCESS_KEY=SECRET)


def support(member, path):
    """Returns the folders of the archive, what it lacks, and its files."""
    done = member.cli("support", "--json", "--output", str(path))
    assert done.returncode == 0, done.stderr
    assert SECRET.encode() not in path.read_bytes()
    files, missing = read_archive(path), json.loads(done.stdout)["missing"]
    assert all(line in files["README.txt"] for line in missing)
    return {name.split("/")[0] for name in files if "/" in name}, missing, files


def test_three_servers_and_then_one(tmp_path):
    with Lab(loopback=True) as lab, Cluster(3, lab=lab) as c, trace(c.members[0]) as t:
        first, second, third = c.members
        for member in c.members:
            member.raw().get("none", f"at-{member.number}")
            t.wait_for(f"at-{member.number}")
        assert [(r["server"], r["key"]) for r in t.lines("request") if r["key"]] == [
            (1, "at-1"), (2, "at-2"), (3, "at-3")]
        folders, missing, files = support(second, tmp_path / "all.tar")
        assert (folders, missing) == ({"server-1", "server-2", "server-3"}, [])
        settings = json.loads(files["server-3/settings.json"])
        assert (settings["zone"], settings["token"]) == ("z3", "(withheld)")
        assert [s["id"] for s in third.status()["index"]["servers"] if "bytes" in s] == [1, 2, 3]

        second.kill9()
        third.kill9()
        t.wait_for('"notice":"missing","server":2')
        t.wait_for('"notice":"missing","server":3')
        first.raw().request("GET", "none", "alone", sign=False)
        t.wait_for("alone")
        first.kill9()
        first.spawn()  # it cannot become ready
        t.wait_for('"notice":"gap","server":1')
        folders, missing, files = support(first, tmp_path / "alone.tar")
        assert folders == {"server-1"} and len(missing) == 2
        assert all("it does not answer" in line for line in missing)
        assert json.loads(files["server-1/health.json"])["state"] == "failing"

        c.start_all()
        t.wait_for('"notice":"back","server":3')
