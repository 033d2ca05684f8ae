"""Goal: in a large store, erasures share one removal of their traces. It starts when its
time has come, even after a restart, or when somebody waits for it. P8.

Method: objects of 4 KiB make a followed catalogue of two partitions just large. The mirror's
bases and the followed chains are told by their names, and erased bytes by their marks."""
import base64
import glob
import json

from rig.storage.following import PLACE, add_remote, await_copy, chains
from rig.storage.mistakes import alarms, let_jobs_run
from rig.storage.traces import files_with
from rig.util import blob, eventually
from rig.wall_clock import WallClock

CLOCK = "2026-12-23T23:48:00Z"  # for tests/run.py: a period ends at midnight
START_MS = 1798070400000
JOBS = ("mirror", "follow", "purge")


def erasures(s):
    return json.loads(s.raw().request("GET", path="/-/erasures").body)["erasures"]


def bases(s):
    return set(glob.glob(f"{s.drive(0)}/catalogue/base-*"))


def erase(s, names):
    """Puts and erases an object in the catalogue and one on the drives for each name.
    Returns the marks of their bytes."""
    marks = set()
    for name in names:
        for size in 320, 320000:
            mark = blob(32, f"{name}{size}")
            marks.add(base64.b64encode(mark))
            assert s.raw().put("bkt", f"{name}/{size}", mark * (size // 32)).status == 200
        s.cli("erase", f"s3://bkt/{name}/", "--recursive")
    eventually(lambda: all(e["state"] == "done" for e in erasures(s)), what="finished erasures")
    assert all(s.raw().get("bkt", f"{name}/320").status == 404 for name in names)
    return marks


def test_erasures_wait_for_their_time_or_for_somebody_who_waits(make_server, tmp):
    clock = WallClock(tmp)
    s, far = make_server("--partitions", "2", "--gc-delay", "7d", env=clock.env()), make_server()
    s.cli("bench", "get", "--bucket", "bkt", "--objects", "15000", "--size", "4096",
          "--duration", "10ms")
    marks = erase(s, ("ann", "bob"))
    let_jobs_run(s, JOBS)
    before = bases(s)
    s.restart()
    let_jobs_run(s, JOBS)
    assert [(e["start_ms"], e["clean"]) for e in erasures(s)] == [(START_MS, False)] * 2
    said = s.cli("erase", "show", "2", text=True).stdout
    assert "2026-12-24T00:00:00" in said and "godwit erase start 2" in said
    assert bases(s) == before and alarms(s) == set()

    clock.set(13 * 60)
    clock.sync()  # the store's time follows only the first such jump
    eventually(lambda: all(e["clean"] for e in erasures(s)), timeout=120, what="the receipts")
    assert files_with(s.data, marks) == set() and not bases(s) & before

    far.client().create_bucket(Bucket="copies")
    add_remote(s, far, tmp)
    s.cli("catalogue", "follow", PLACE)
    await_copy(s)
    before, followed = bases(s), chains(far)
    marks = erase(s, ("cy", "di", "ed"))
    let_jobs_run(s, JOBS)
    assert (bases(s), chains(far)) == (before, followed) and alarms(s) == set()
    s.cli("erase", "s3://bkt/nobody", "--recursive", "--wait")
    assert all(e["clean"] for e in erasures(s))
    assert files_with(s.data, marks) == set()
    assert not bases(s) & before and not chains(far) & followed

    s.cli("catalogue", "follow", "--stop")
    erase(s, ("flo",))
    s.cli("erase", "start", "7")
    assert erasures(s)[-1]["start_ms"] == 0
    erase(s, ("gus",))
    assert erasures(s)[-1]["start_ms"] > START_MS
    s.cli("erase", "start", "8")
    assert erasures(s)[-1]["start_ms"] == 0

    erase(s, ("hal",))
    assert erasures(s)[-1]["start_ms"] > START_MS
    s.flags += ["--erase-interval", "0"]
    s.restart()
    marks = erase(s, ("ida",))
    eventually(lambda: all(e["clean"] for e in erasures(s)), timeout=120, what="the receipts")
    assert files_with(s.data, marks) == set()
