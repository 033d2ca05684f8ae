#!/usr/bin/python3
"""The agent's memory and flash, with default options and without a link.

    GODWIT_EDGE=build-static-x86_64/godwit-edge tests/soak/edge_bounds.py

It puts 100,000 readings of 10 bytes, each after the answer to the last, as a
sensor does in 28 hours. None may be refused, and the agent may use 2 MiB of memory
before and 8 MiB afterwards. Only the static agent meets these bounds, because
shared libraries count as resident, too.
"""
import os
import pathlib
import re
import socket
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.edge.edge_agent import Agent  # noqa: E402

READINGS = 100_000


def check_memory(agent, when, mib_max):
    status = pathlib.Path(f"/proc/{agent.process.pid}/status").read_text("ascii")
    mib = int(re.search(r"VmRSS:\s+(\d+)", status)[1]) / 1024
    print(f"{when}: {mib:.1f} MiB resident", flush=True)
    assert mib <= mib_max


def put_readings(agent):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(os.path.join(agent.data, "socket"))
        for i in range(READINGS):
            s.sendall(b"PUT /sensors/dev42/%06d HTTP/1.1\r\nHost: agent\r\n"
                      b'Content-Length: 10\r\n\r\n{"t":21.5}' % i)
            answer = s.recv(4096)
            assert answer.startswith(b"HTTP/1.1 200"), answer


def main():
    with tempfile.TemporaryDirectory() as folder:
        agent = Agent(folder)
        try:
            check_memory(agent, "idle", 2)
            put_readings(agent)
            status = agent.status()
            assert status["objects"] == READINGS
            print(f"{status['segments']} of {status['segments_max']} segments, "
                  f"{status['flash_bytes'] // READINGS} bytes written for each")
            check_memory(agent, f"with {READINGS} objects", 8)
            agent.kill()
            agent.start()
            assert agent.status()["objects"] == READINGS
            check_memory(agent, "after a kill", 8)
        finally:
            agent.kill()


if __name__ == "__main__":
    main()
