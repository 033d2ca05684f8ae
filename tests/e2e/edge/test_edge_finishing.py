"""Goal: a flush and an enrolment leave neither side half-way, and a refusal names its cause.

Method: real agents, at a real store or at the fake gateway, which can fail on demand."""
import json
import subprocess
import threading

import pytest

from rig.edge import edge_at_gateway, edge_at_store, edge_device
from rig.edge.accounts import body_of, flush, record
from rig.edge.edge_agent import EDGE, FakeDevice, enroll
from rig.edge.edge_policy import edge
from rig.util import distant_hours, need, run

store = edge_at_store.store
make_device = edge_at_store.make_device
gateway = edge_at_gateway.gateway


def test_a_flush_has_reported_and_applied_its_policy(make_device, store, tmp_path):
    (tmp_path / "cam").mkdir()
    d = make_device("--hours", distant_hours(), f"--watch={tmp_path}/cam")
    record(tmp_path / "cam/a")
    version = int(edge(store, d.name, given={"zstd": True}).stdout.split()[-1])
    assert flush(d) == ""
    d.kill()
    report = json.loads(store.raw().request("GET", path="/-/devices", query={"name": d.name}).body)["devices"][0]["report"]
    assert (report["backlog_objects"], report["watch_waiting"], report["delivered"], report["policy_version"]) == (0, 0, 1, version)
    store.stop()
    try:
        d.start()
        assert d.status()["policy_version"] == version
        assert "may not have got the device's report" in flush(d)
    finally:
        store.start()


@pytest.mark.parametrize("hangs, reason", [(False, "(500)"), (True, "has not answered within 5 seconds")])
def test_a_flush_succeeds_and_says_so_if_only_its_report_fails(gateway, tmp_path, hangs, reason):
    def fail(handler, _):
        if hangs:
            over.wait()
        handler.answer(500, b'{"error":"not now"}')

    over = threading.Event()
    d = FakeDevice(tmp_path, gateway)
    try:
        assert flush(d) == ""
        gateway.fault = lambda _, path: fail if path.endswith("/report") else None
        d.put("inbox/a", b"1")
        assert reason in flush(d)
        assert d.holds() == 0 and len(gateway.objects) == 1
    finally:
        over.set()
        d.kill()


def test_a_refused_enrolment_blocks_neither_its_code_nor_a_new_one(make_device):
    d = make_device("--hours", distant_hours(), seal="cluster")
    for name, repeats_code in ("pump7", False), ("pump8", True):
        d.give("waiting", name.encode())
        d.stop()
        d.name = name
        code = d.code()
        assert "--backlog" in enroll(d.data, d.url, code).stderr
        assert enroll(d.data, d.url, code[:-4] + "AAAA").returncode == 1, "a slip must not cost the key"
        done = enroll(d.data, d.url, code if repeats_code else d.code(), "--backlog", "move")
        assert done.stdout == f"enrolled as {name}\n", done.stderr
        d.start()
        flush(d)
        assert body_of(d, "waiting") == name.encode()


def refusal(tmp_path, *flags):
    done = subprocess.run([EDGE, "run", "--recipient", edge_device.AGE, *flags], cwd=tmp_path, capture_output=True, text=True, timeout=60)
    assert done.returncode == 2
    return done.stderr


@pytest.mark.parametrize("options, cause", [
    ("-newkey rsa:2048 -addext nameConstraints=critical,permitted;DNS:localhost", "has name constraints"),
    ("-newkey rsa:2048 -addext nameConstraints=critical,permitted;DNS:localhost -outform DER", "has name constraints"),
    ("-newkey ed25519", "uses Ed25519"), ("-newkey ed25519 -noout", "has a private key, but no certificate")])
def test_a_ca_that_cannot_be_read_is_refused_by_its_cause(tmp_path, options, cause):
    (tmp_path / "keys").write_text("key\nsecret\n")
    (tmp_path / "keys").chmod(0o600)
    run(need("openssl"), "req", "-x509", "-nodes", "-subj", "/CN=ca", "-keyout", f"{tmp_path}/key", "-out", f"{tmp_path}/ca", *options.split())
    assert cause in refusal(tmp_path, "--data=data", "--s3-endpoint=https://127.0.0.1:1", "--access-key-file=keys",
                            "--s3-ca=key" if "-noout" in options else "--s3-ca=ca")


def test_the_agents_own_folders_cannot_be_watched(tmp_path):
    (tmp_path / "data/spool").mkdir(parents=True)
    assert "would upload and delete its own file" in refusal(tmp_path, "--data=data", "--watch=data/spool")


def test_a_socket_that_cannot_be_made_points_to_its_option(tmp_path):
    assert "--socket" in refusal(tmp_path, "--data=" + "d" * 120)
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
        pytest.skip("needs root")
    (tmp_path / "queues").mkdir()  # Like FAT, this file system takes files, but no sockets.
    done = subprocess.run(["unshare", "--mount", "--ipc", "sh", "-c", f"mount -t mqueue none queues && exec {EDGE} run --data data "
                           f"--recipient {edge_device.AGE} --socket queues/socket"], cwd=tmp_path, capture_output=True, text=True, timeout=60)
    assert "cannot hold a socket" in done.stderr and "--socket" in done.stderr
