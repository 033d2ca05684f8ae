"""Status, /-/health, /-/ready, the metrics and diagnose agree with each other, on every server,
and with what clients experience."""
import json
import os
import pathlib
import re

from rig import ROOT, small_disk
from rig.cluster.cluster import Cluster
from rig.server import Server, run_godwit
from rig.storage.advised import diagnose
from rig.util import MIB, eventually
from rig.wall_clock import WallClock

make_disk = small_disk.make_disk

HEALTHY = {"findings": set(), "exit": 0, "health": 200, "ready": 200, "critical": 0, "diagnose": "well"}
FULL = {"findings": {("drive-full", 0), ("writes-refused", 0)}, "exit": 1, "health": 503, "critical": 1,
        "diagnose": "drive-full"}


def public(server, path):
    return server.raw().request("GET", path=path, sign=False)


def metric(server, name):
    return int(re.search(rf"^{name} (\d+)$", public(server, "/-/metrics").body.decode(), re.M)[1])


def status(server):
    return json.loads(server.raw().request("GET", path="/-/status").body)


def views(server):
    """Advice is left out, because it depends on the free space of the machine."""
    return {"findings": {(f["name"], f["server"]) for f in status(server)["findings"]
                         if f["severity"] != "advice"},
            "exit": run_godwit("status", "--data", server.data).returncode,
            "health": public(server, "/-/health").status,
            "ready": server.health("ready"),
            "critical": metric(server, 'godwit_findings{severity="critical"}'),
            "diagnose": diagnose("--data", server.data)["state"]}


def all_show(servers, **differences):
    expected = HEALTHY | differences
    for server in servers:
        try:
            eventually(lambda: views(server) == expected, timeout=90, every=0.2)
        except AssertionError:
            assert views(server) == expected


def test_unreadable_objects_are_critical_but_the_server_stays_ready():
    s = Server(flags=["--catalogue-mirror", "off"])  # it has an alarm of its own
    try:
        s3 = s.raw()
        assert s3.request("PUT", "docs").status == 200
        for key, size in ("a", MIB), ("b", MIB), ("inline", 10):
            assert s3.put("docs", key, bytes(size)).status == 200
        all_show([s])
        for i in range(2):
            os.rename(s.drive(i), s.drive(i) + ".away")
        all_show([s], findings={("drive-failed", 0), ("shards-missing", 0)}, exit=1, diagnose="drive-down")
        assert s3.get("docs", "a").status == 200
        os.rename(s.drive(2), s.drive(2) + ".away")
        all_show([s], findings={("drive-failed", 0), ("data-unreadable", 0)}, exit=1, health=503,
                 critical=1, diagnose="drive-down")
        eventually(lambda: metric(s, "godwit_chunks_lost") == 2)
        assert {"say": "Some objects cannot be read."} in diagnose("--data", s.data)["next"]
        assert [s3.get("docs", key).status for key in ("a", "inline")] == [503, 200]
        for i in range(3):
            os.rename(s.drive(i) + ".away", s.drive(i))
        all_show([s])
        assert metric(s, "godwit_chunks_lost") == 0
    finally:
        s.close()


def on_one_drive(disk):
    return Server(flags=["--drive", disk.path + "/drive", "--ec", "1+0", "--reserve", "16MiB", "--gc-delay", "2h",
                         "--segment-bytes", "9MiB", "--catalogue-mirror", "off"])


def test_a_full_store_says_that_it_waits_for_the_delay(make_disk):
    disk = make_disk(64)
    s = on_one_drive(disk)
    try:
        s3 = s.raw()
        assert s3.request("PUT", "docs").status == 200
        assert any(s3.put("docs", str(n), os.urandom(8 * MIB)).status == 507 for n in range(40))
        all_show([s], **FULL)
        assert s3.delete("docs", "0").status == 204
        assert b"--gc-delay, which is 2 hours" in s.cli("status", check=False).stdout
    finally:
        s.close()


def test_a_disk_that_others_fill_is_reported_before_an_upload_fails(make_disk):
    disk = make_disk(64)
    s = on_one_drive(disk)
    try:
        all_show([s])
        disk.fill()
        all_show([s], **FULL)
        disk.clear()
        all_show([s])
    finally:
        s.close()


def test_every_server_reports_the_fault_of_one(tmp_path):
    clocks = [WallClock(str(tmp_path)) for _ in range(3)]
    with Cluster(3, flags=["--drives", "2"], clocks=clocks) as cluster:
        *others, third = cluster.members
        all_show(cluster.members)
        for record in status(third)["records"]:
            assert (record["state"], record["key_source"], len(record["drives"])) == ("fresh", "data-folder", 2)
            assert record["certificate_until_ms"] > record["clock_ms"]
            assert record["data_folder"]["disk"] == record["drives"][0]["disk"]
            assert record["data_folder"]["write_age_ms"] > 0

        clocks[2].set(1200)
        all_show(others, findings={("server-not-ready", 3)}, exit=1, diagnose="clock")
        assert third.raw().request("GET").status == 403
        assert (third.health("ready"), public(third, "/-/health").status) == (503, 503)
        # A fault that all servers share takes none of them from the load balancer.
        for clock in clocks:
            clock.set(1200)
        eventually(lambda: all(m.health("ready") == 200 for m in cluster.members))
        for clock in clocks:
            clock.set(0)

        third.kill9()
        all_show(others, findings={("server-down", 3), ("shards-missing", 0)}, exit=1, diagnose="degraded")
        assert "godwit node rm" in diagnose("--data", others[0].data)["next"][0]["say"]


def test_the_manual_lists_every_kind_as_the_source_has_it():
    source = pathlib.Path(ROOT, "store/health/finding_kinds.h").read_text()
    page = pathlib.Path(ROOT, "docs/reference/FINDINGS.md").read_text()
    kinds = re.findall(r'kind\(\s*\w+,\s+"([\w-]+)",\s+(\w+),\s+(?:no_check|(\w+))', source.lower())
    assert kinds and sorted(kinds) == sorted(re.findall(r"^\| `([\w-]+)` \| (\w+) \| (\w*) ?\|", page, re.M))
