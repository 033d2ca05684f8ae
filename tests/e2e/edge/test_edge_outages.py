"""Goal: the owner of a fleet sees at the store which sources are down, and why.

Method: an agent with a source of each kind, which are broken and repaired.
"""
import json
import os
import socket

from rig.edge import edge_agent
from rig.edge import edge_device
from rig import util


def reported(store):
    return json.loads(edge_device.edge(store, "ls", "--json"))["devices"][0]["report"] or {}


def status(store):
    return store.cli("status", "--ca", store.tls_ca, check=False, text=True)


def test_sources_that_are_down_are_shown_until_they_work(tmp_path):
    folder, log, sock, flag = (tmp_path / name for name in ("in", "app.log", "s", "flag"))
    folder.mkdir()
    log.touch()
    flag.touch()
    with edge_device.tls_server() as store, socket.socket() as no_broker:
        no_broker.bind(("127.0.0.1", 0))
        broker = f"127.0.0.1:{no_broker.getsockname()[1]}"
        edge_agent.versioned_bucket(store)
        d = edge_agent.Device(tmp_path, store, "--report", "1s", "--watch", str(folder),
                              "--tail", f"app={log}", "--syslog", str(sock),
                              "--command", f"probe@200ms=test -e {flag}")
        try:
            util.eventually(lambda: reported(store).get("sources_down") == 0)
            folder.rmdir()
            for path in log, sock, flag:
                path.unlink()
            util.eventually(lambda: reported(store)["sources_down"] == 4)  # with no flush
            for text in (edge_device.edge(store, "ls"), edge_device.edge(store, "show", d.name),
                         d.command("status").stdout):
                for words in (f"watch {folder}: No such file", "tail app: No such file",
                              f"syslog {sock}: the socket file was deleted",
                              "command probe: exit status 1"):
                    assert words in text
            util.eventually(lambda: "This concerns " + d.name in status(store).stdout)
            assert status(store).returncode == 1
            util.eventually(lambda: store.metrics()["godwit_devices_source_down"] == 1)

            log.touch()
            flag.touch()
            util.eventually(lambda: reported(store)["sources_down"] == 2)
            d.stop()
            folder.mkdir()
            no_key = os.fsencode(folder) + b"/secret-\xe4"
            open(no_key, "wb").close()
            d.flags += ["--mqtt", f"mqtt://{broker}", "--mqtt-topic", "a"]
            d.start()
            util.eventually(lambda: reported(store).get("source_error") == (
                f"mqtt {broker}: Connection refused; "
                f"watch {folder}: a file cannot be stored; see the agent's log"))
            d.stop()
            os.unlink(no_key)
            del d.flags[-4:]
            d.start()
            util.eventually(lambda: reported(store)["sources_down"] == 0)
            util.eventually(lambda: status(store).returncode == 0)
            assert "source" not in edge_device.edge(store, "ls")
        finally:
            d.kill()
