"""Goal: a server that is killed more often than a scrub takes still reads everything."""
import pathlib
import re
import struct

from rig.storage.damage import flip_in, fold
from rig.storage.mistakes import alarms, fill, status
from rig.util import MIB, blob, eventually


def test_short_runs_reach_the_newest_shard(make_server):
    s = make_server("--ec", "1+1", "--drives", "2", "--segment-bytes", "32MiB")
    assert s.raw().request("PUT", "bkt").status == 200
    newest = fill(s, "k", 20, MIB // 2)["k19"][1000:1064]
    s.stop()
    for path in pathlib.Path(s.data).glob("drives/*/*.seg"):
        if (at := path.read_bytes().find(newest)) >= 0:
            with open(path, "r+b") as file:
                file.seek(at)
                file.write(blob(64))
            break
    s.flags += ["--scrub-interval", "3s"]
    for _ in range(12):
        s.start()
        eventually(lambda: all(d["scrubbed_bytes"] >= 4 * MIB for d in status(s)["drives"]))
        if any(d["corrupt"] for d in status(s)["drives"]):
            return
        s.kill9()
    raise AssertionError("no run has found the damage")


def test_an_interrupted_pass_over_the_catalogue_ends_and_hides_no_damage(make_server):
    s = make_server()
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k", 8, 3000)
    s.restart().stop()
    fold(s.data, *s.flags)
    _, page = flip_in(s.data, bodies["k3"])
    place = pathlib.Path(s.data, "scrubbing")
    for left in struct.pack("<II", 0, page), struct.pack("<II", 0, 2**32 - 1), b"torn":
        place.write_bytes(left)
        s.start()
        eventually(lambda: not place.exists() and "catalogue-damaged" in alarms(s))
        s.stop()


def test_a_start_resumes_the_pass_over_the_catalogue(make_server):
    s = make_server()
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k", 8, 4096)
    s.restart().stop()
    fold(s.data, *s.flags)
    # The end of such a body is in an overflow page, which the jobs that walk the rows do not read.
    early, late = sorted(flip_in(s.data, bodies[key][2048:])[1] for key in ("k2", "k5"))
    assert early < late
    for pages_read, found_first in (0, early), (early, late):
        pathlib.Path(s.data, "scrubbing").write_bytes(struct.pack("<II", 0, pages_read))
        s.start()
        eventually(lambda: "catalogue-damaged" in alarms(s))
        says = next(a["says"] for a in status(s)["alarms"] if a["name"] == "catalogue-damaged")
        assert re.search(rf"page {found_first}\b", says), says
        s.stop()
