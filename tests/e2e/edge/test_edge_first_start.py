"""Goal: a device enrols itself once, and its first start after an upgrade replaces no object.

Method: agents with a group's code at a real store; data folders as an earlier release left them.
"""
import hashlib
import json
import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from rig import util
from rig.edge import edge_agent, edge_at_store, edge_device
from rig.edge.edge_device import AGE

store = edge_at_store.store
make_agent = edge_agent.make_agent


def group_code(store, name):
    edge_device.edge(store, "group", name, "--bucket", "sensors", "--recipient", AGE)
    return edge_device.edge(store, "enroll", "--group", name, "--uses", "5").split()[-1]


def members(store, group):
    return json.loads(edge_device.edge(store, "ls", "--group", group, "--json"))["devices"]


def test_one_image_makes_one_device_of_each_data_folder(store, tmp_path):
    code, url = group_code(store, "image"), f"https://127.0.0.1:{store.port}"
    config = tmp_path / "edge.conf"
    config.write_text(f"gateway = {url}\ncode = {code}\n")
    for folder in "a", "b", "a":
        flags = ["--config", str(config), "--data", str(tmp_path / folder)]
        with subprocess.Popen([edge_agent.EDGE, "run", *flags]) as agent:
            try:
                util.eventually(lambda: subprocess.run(
                    [edge_agent.EDGE, "flush", *flags], capture_output=True).returncode == 0)
            finally:
                agent.terminate()
        assert agent.returncode == 0
    out = edge_agent.enroll(tmp_path / "a", url, code)
    assert out.returncode == 0 and out.stderr == f"seals to {AGE}\n"
    assert len(members(store, "image")) == 2


def test_a_device_that_starts_offline_keeps_its_readings(store, make_agent):
    code = group_code(store, "late")
    store.stop()
    try:
        a = make_agent("--gateway", f"https://127.0.0.1:{store.port}", "--code", code, "--cache", "1MiB")
        a.put("inbox/first", b"1")
    finally:
        store.start()
    listed = lambda: store.boto.list_objects_v2(Bucket="sensors", Prefix="late/").get("Contents")
    util.eventually(listed, timeout=120)
    (device,) = members(store, "late")
    assert [o["Key"] for o in listed()] == [f"late/{device['name']}/first"]
    util.eventually(lambda: f"does not use {AGE}" in edge_device.edge(store, "show", device["name"]))
    starts = a.text().count("msg=ready")
    a.process.send_signal(signal.SIGUSR1)
    util.eventually(lambda: a.text().count("msg=ready") > starts)
    a.stop()
    out = edge_agent.enroll(a.data, f"https://127.0.0.1:{store.port}", code,
                            "--recipient", a.recipient)
    assert out.stderr.startswith(f"seals to {a.recipient}\ndoes not use {AGE}, because")


def test_a_malformed_code_stops_the_start(tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        out = util.run(edge_agent.EDGE, "run", "--data", str(tmp_path), "--code", "gwe1.x",
                       "--gateway", f"https://127.0.0.1:{closed.getsockname()[1]}", check=False)
    assert out.returncode == 2


def record_of_plain_keys(folders):
    """Returns DATA/watch-keys as release 0.8.0 kept it for a device of 0.2.0. @folders gives each key's folder."""
    record = bytearray(8 + 8 * 65536)
    for key, folder in folders.items():
        digest = hashlib.sha256(key.encode()).digest()
        at = 8 + 8 * int.from_bytes(digest[8:10])
        record[at:at + 8] = bytes([folder]) + digest[1:8]
    return record


@pytest.mark.parametrize("recorded", [True, False])
def test_no_watched_folder_replaces_what_another_has_stored_without_its_name(make_agent, tmp_path, recorded):
    def take(folder, name):
        taken = a.status()["watch_taken"]
        (tmp_path / "new").write_text(folder)
        os.rename(tmp_path / "new", tmp_path / folder / name)
        util.eventually(lambda: a.status()["watch_taken"] > taken and
                        not os.listdir(tmp_path / folder))

    for folder in "front", "back":
        (tmp_path / folder).mkdir()
    a = make_agent()
    a.stop()
    os.utime(os.path.join(a.data, "lock"), (0, 0))  # The folder's age decides nothing.
    if recorded:
        Path(a.data, "watch-keys").write_bytes(record_of_plain_keys({"of-front": 0, "of-back": 1}))
    a.flags = ["--watch", str(tmp_path / "front"), "--watch", str(tmp_path / "back")]
    a.start()
    for folder, name in ("back", "new"), ("back", "of-back"), ("front", "new"), ("front", "of-front"), ("front", "of-back"):
        take(folder, name)
    assert set(a.keys("inbox")) == {"back/new", "back/of-back", "new", "of-front", "front/of-back" if recorded else "of-back"}
