"""Goal: a shard with good checksums but wrong bytes is found and mended, by the job prover and by `godwit verify`,
and `godwit status` claims a proof only when a whole pass has made one.

Method: bits are flipped in the records of a stopped server, as if before the drive had computed their checksums.
"""
import os
import shutil
import time

import pytest

from rig.jobs import run_job
from rig.s3.multipart_calls import complete, create
from rig.storage.mistakes import assert_has, status
from rig.storage.proofs import proof, put_all, upload_part
from rig.storage.records import flip_before_the_drive, records
from rig.util import MIB, blob, eventually
from rig.wall_clock import WallClock

WRONG = "godwit_shards_wrong_total"


def chunks_of(server):
    """The records of each chunk by their slots, the oldest chunk first."""
    chunks = {}
    for drive in os.listdir(os.path.join(server.data, "drives")):
        for record in records(server.drive(drive)):
            chunks.setdefault(record.chunk, {})[record.slot] = record
    return [chunks[chunk] for chunk in sorted(chunks)]


def filled(server, **sizes):
    assert server.raw().request("PUT", "bkt").status == 200
    bodies = put_all(server, "bkt", sizes)
    eventually(lambda: status(server)["redundancy"]["state"] == "complete")
    return bodies


def test_a_pass_mends_each_kind_of_chunk_and_says_when_it_began(make_server):
    s = make_server("--scrub-interval", "0", "--partitions", "2")
    bodies = filled(s, copies=5000, short=100_000, whole=MIB)
    upload_part(s, "bkt", "unfinished", blob(MIB))
    assert s.metrics()["godwit_proved_timestamp_seconds"] == 0
    assert "has not been proved yet" in s.cli("status").stdout.decode()
    assert "--scrub-interval 0" in proof(s)["details"][-1]
    s.stop()
    for chunk, slot in zip(chunks_of(s), (5, 1, 4, 3), strict=True):
        flip_before_the_drive(chunk[slot], chunk[slot].length - 1)
    began_ms = time.time() * 1000
    s.start().cli("job", "run", "prover", "--wait")
    proved_ms = proof(s)["proved_ms"]
    assert began_ms <= proved_ms <= time.time() * 1000
    assert s.metrics()["godwit_proved_timestamp_seconds"] == proved_ms // 1000
    assert s.metrics()[WRONG] == s.log(1000).count("wrong bytes") == 4
    assert "Proof      The redundancy of every chunk stored by 2" in s.cli("status").stdout.decode()
    assert proof(s.restart())["proved_ms"] == proved_ms
    assert_has(s, bodies)
    s.stop()
    s.verify()


def test_passes_follow_each_other_by_themselves(make_server):
    s = make_server("--scrub-interval", "200ms")
    filled(s, whole=MIB)
    s.stop()
    flip_before_the_drive(chunks_of(s)[0][5])
    began_ms = time.time() * 1000
    s.start()
    eventually(lambda: proof(s)["proved_ms"] >= began_ms)
    assert s.metrics()[WRONG] == 1


def test_a_pass_rests_between_batches_and_goes_on_from_its_place_within_an_object(make_server):
    s = make_server("--scrub-interval", "0", "--segment-bytes", "32MiB")
    filled(s, large=40 * MIB)
    s.stop()
    first, *_, last = chunks_of(s)
    flip_before_the_drive(last[0])
    s.flags += ["--scrub-interval", "30d"]
    s.start()
    eventually(lambda: next(job for job in status(s)["jobs"] if job["name"] == "prover")["rounds"] >= 2)
    assert proof(s)["proved_ms"] == 0 and s.metrics()[WRONG] == 0
    s.stop()
    flip_before_the_drive(first[0])
    stopped_ms = time.time() * 1000
    s.flags[-1] = "1s"
    s.start()
    eventually(lambda: s.log(1000).count("wrong bytes") == 2 and proof(s)["proved_ms"] > stopped_ms)
    found = [line for line in s.log(1000).splitlines() if "wrong bytes" in line]
    assert "%016x%016x" % last[0].chunk in found[0] and "%016x%016x" % first[0].chunk in found[1]


def test_a_lost_chunk_prevents_the_proof_but_no_other_repair(make_server):
    s = make_server("--scrub-interval", "0")
    filled(s, lost=MIB, later=MIB)
    s.stop()
    lost, later = chunks_of(s)
    for record in lost[0], lost[1], lost[2], later[4]:
        flip_before_the_drive(record, record.slot)
    assert b"bkt/lost: CHUNK LOST" in s.verify(check=False).stdout
    run_job(s.start(), "prover")
    assert proof(s)["proved_ms"] == 0 and "still to be proved" in proof(s)["details"][-1]
    assert s.metrics()[WRONG] == 1
    eventually(lambda: status(s)["redundancy"]["chunks_lost"] == 1)
    assert s.raw().delete("bkt", "lost").status == 204
    run_job(s, "prover")
    assert proof(s)["proved_ms"] > 0


def test_a_chunk_stays_lost_through_restarts_until_it_is_right_or_deleted(make_server):
    def lost():
        return status(s)["redundancy"]["chunks_lost"]

    s = make_server("--scrub-interval", "0")
    bodies = filled(s, healed=MIB, deleted=MIB)
    s.stop()
    healed, deleted = chunks_of(s)
    for slot in range(3):
        flip_before_the_drive(healed[slot], slot)
        flip_before_the_drive(deleted[slot], slot)
    run_job(s.start(), "prover")
    eventually(lambda: lost() == 2)
    run_job(s, "mender")
    for kill in True, False:
        s.restart(kill)
        assert lost() == 2 and s.cli("status", check=False).returncode != 0
    s.stop()
    flip_before_the_drive(healed[0], 0)
    s.start()
    eventually(lambda: lost() == 1)
    assert_has(s, {"healed": bodies["healed"]})
    assert s.raw().delete("bkt", "deleted").status == 204
    eventually(lambda: lost() == 0 and not os.path.exists(os.path.join(s.data, "unsolved")))


def damage(record, offset=0):
    with open(record.path, "r+b") as file:
        file.seek(record.at + record.data_at + offset)
        file.write(blob(64))
        file.flush()
        os.fsync(file.fileno())


@pytest.mark.parametrize("spoil", (flip_before_the_drive, damage))
def test_a_part_that_is_known_to_be_lost_completes_no_upload(make_server, spoil):
    s = make_server("--scrub-interval", "0")
    filled(s)
    upload = create(s.raw(), "bkt", "parts", ())
    part = s.raw().request("PUT", "bkt", "parts", {"uploadId": upload, "partNumber": "1"}, body=blob(MIB))
    s.stop()
    for slot in range(3):
        spoil(chunks_of(s)[0][slot], slot)
    run_job(s.start(), "prover")
    eventually(lambda: status(s)["redundancy"]["chunks_lost"] == 1)
    refused = complete(s.raw(), "bkt", "parts", upload, [(1, part.headers["etag"])])
    assert refused.code == "InvalidPart" and b"upload it again" in refused.body, refused


def test_a_pass_that_met_a_failed_drive_ends_after_a_restart_with_it(make_server, tmp_path):
    s = make_server()
    filled(s, whole=MIB)
    before_ms = eventually(lambda: proof(s)["proved_ms"])
    shutil.move(s.drive(3), tmp_path / "away")
    eventually(lambda: status(s)["drives"][3]["state"] == "failed")
    run_job(s, "prover")
    assert proof(s)["proved_ms"] == before_ms
    s.stop()
    stopped_ms = time.time() * 1000
    shutil.move(tmp_path / "away", s.drive(3))
    s.start()
    eventually(lambda: proof(s)["proved_ms"] > before_ms)
    assert proof(s)["proved_ms"] < stopped_ms


def test_a_damaged_shard_is_proved_only_after_the_mender_has_rebuilt_it(make_server):
    s = make_server()
    filled(s, whole=MIB)
    before_ms = eventually(lambda: proof(s)["proved_ms"])
    s.cli("job", "pause", "mender")
    damage(chunks_of(s)[0][5])
    run_job(s, "prover")
    assert proof(s)["proved_ms"] == before_ms
    s.cli("job", "resume", "mender")
    eventually(lambda: proof(s)["proved_ms"] > before_ms)


def test_a_proof_from_the_future_does_not_count_when_its_time_comes(make_server, tmp_path):
    clock = WallClock(str(tmp_path))
    clock.set(600)
    s = make_server("--scrub-interval", "0", env=clock.env())
    run_job(s, "prover")
    assert proof(s)["proved_ms"] > time.time() * 1000
    s.stop()
    clock.set(0)
    assert proof(s.start())["proved_ms"] == 0
    s.cli("clock", "set-back")
    s.restart()
    eventually(lambda: any(job["name"] == "prover" and job["rounds"] for job in status(s)["jobs"]))
    clock.set(700)
    assert proof(s)["proved_ms"] == 0


def test_explain_reads_what_it_calls_readable(make_server):
    s = make_server("--scrub-interval", "0")
    filled(s, wrong=MIB, sound=MIB)
    s.stop()
    for slot in range(3):
        flip_before_the_drive(chunks_of(s)[0][slot], 70_000)
    listed = s.start().cli("explain", "--lost", "s3://bkt", check=False, text=True)
    assert listed.stdout.startswith("wrong ") and "1 of 2 versions cannot be read" in listed.stderr
    healed = s.cli("explain", "--heal", "s3://bkt", check=False, text=True)
    assert "1 of 2 versions cannot be read" in healed.stderr


def test_verify_names_a_wrong_shard_and_mends_it_only_if_asked(make_server):
    s = make_server("--scrub-interval", "0")
    bodies = filled(s, whole=MIB)
    s.stop()
    chunk = chunks_of(s)[0]
    flip_before_the_drive(chunk[4], 70_000)
    drive = os.path.basename(os.path.dirname(chunk[4].path))
    for more in (), (), ("--repair",):
        checked = s.verify(*more, check=False)
        assert checked.returncode == 1 and b"1 defect found" in checked.stdout
        assert b"bkt/whole: shard wrong" in checked.stdout and f"slot 4 on drive {drive}".encode() in checked.stdout
    s.verify()
    for slot in 0, 1:
        shutil.rmtree(os.path.dirname(chunk[slot].path))
        os.mkdir(os.path.dirname(chunk[slot].path))
    assert_has(s.start(), bodies)


def test_a_new_store_with_local_groups_has_nothing_to_check(make_server):
    s = make_server("--ec", "6+2+2", "--drives", "10", "--scrub-interval", "0")
    assert not proof(s)["global_parity_unchecked"]
    filled(s, whole=MIB)
    assert not proof(s.restart())["global_parity_unchecked"]
    eventually(lambda: status(s)["survives"]["drives"] == 3)
