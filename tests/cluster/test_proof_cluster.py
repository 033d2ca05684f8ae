"""Goal: a cluster proves each chunk once, without sending its shards, and goes on after an outage and under another leader.
"""
import glob
import os
import time

from rig.cluster.cluster import Cluster
from rig.jobs import run_job
from rig.s3.multipart_calls import complete, create
from rig.server import run_godwit
from rig.storage.proofs import proof, put_all
from rig.storage.records import flip_before_the_drive, records
from rig.util import MIB, blob, eventually


def drives_of(*members):
    return [drive for m in members for drive in glob.glob(os.path.join(m.data, "drives", "*"))]


def records_of(member):
    """The shortest come first."""
    return sorted((record for drive in drives_of(member) for record in records(drive)), key=lambda record: record.length)


def test_a_pass_mends_a_shard_of_another_server_and_outlasts_its_leader():
    with Cluster(3, flags=["--partitions", "2", "--scrub-interval", "1d"]) as c:
        assert c.raw(0).request("PUT", "bkt").status == 200
        put_all(c.members[0], "bkt", {f"k{n}": MIB for n in range(6)} | {"copies": 5000})
        c.settle()
        leader = c.leader()
        other = next(m for m in c.members if m is not leader and records_of(m)[0].length == 5000)
        before_ms = eventually(lambda: proof(leader)["proved_ms"])
        other.stop()
        copy, *_, piece = records_of(other)
        flip_before_the_drive(copy)
        flip_before_the_drive(piece)
        # Alone, a server can judge its copy of a small chunk, but not its part of a large one.
        checked = run_godwit("verify", "--data", other.data)
        assert "bkt/copies: " in checked.stdout and "1 defect found" in checked.stdout, checked
        began_ms = int(time.time() * 1000)
        run_job(leader, "prover")
        assert proof(leader)["proved_ms"] == before_ms and "out of reach" in proof(leader)["details"][-1]

        # The leader that began the pass does no more, so another one must end it.
        assert leader.cli("job", "pause", "prover").returncode == 0
        stopped_ms = time.time() * 1000
        other.start()
        c.settle()
        leader.stop()
        assert c.leader() is not leader
        leader.start()
        eventually(lambda: all(began_ms <= proof(m)["proved_ms"] < stopped_ms for m in c.members), timeout=60)
        assert sum(m.log(1000).count("wrong bytes") for m in c.members) == 2


def test_no_server_completes_an_upload_whose_part_another_has_found_lost():
    def begin(key):
        upload = create(c.raw(0), "bkt", key)
        part = c.raw(0).request("PUT", "bkt", key, {"uploadId": upload, "partNumber": "1"}, body=blob(MIB))
        return "bkt", key, upload, [(1, part.headers["etag"])]

    with Cluster(3, flags=["--ec", "4+2", "--scrub-interval", "0"]) as c:
        assert c.raw(0).request("PUT", "bkt").status == 200
        lost = begin("lost")
        eventually(lambda: sum(len(records_of(m)) for m in c.members) == 6)
        for m in c.members:
            record = records_of(m)[0]
            flip_before_the_drive(record, record.slot)
        whole = begin("whole")
        run_job(c.leader(), "prover")
        for m in c.members:
            eventually(lambda m=m: m.status()["redundancy"]["chunks_lost"] == 1)
            refused = complete(m.raw(), *lost)
            assert refused.code == "InvalidPart" and b"upload it again" in refused.body, refused
        assert complete(c.raw(1), *whole).status == 200
