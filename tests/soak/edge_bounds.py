#!/usr/bin/env python3
"""The agent's memory and flash, with default options and without a link.

usage: edge_bounds.py x86_64|arm64|armhf; `make edge-bounds` calls it

It puts 100,000 readings of 10 bytes, each after the answer to the last, as a
sensor does in 28 hours. None may be refused, and the agent may use 2 MiB of memory
before and 8 MiB afterwards. Only the static agent meets these bounds, because
shared libraries count as resident, too. An agent for another processor runs under
qemu, whose own memory is not counted.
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
# Each reading takes a page of 4 KiB. Creating segments and packing them may add half as much.
FLASH_BYTES_MAX = 6144
MACHINES = {"x86_64": "x86_64", "arm64": "aarch64", "armhf": "arm"}
# qemu is told to keep all of the guest's memory, and nothing else, at these addresses.
GUEST = range(1 << 44, (1 << 44) + 0xfffff000)


class StaticAgent(Agent):
    def __init__(self, folder, arch):
        self.program = ROOT / f"build-static-{arch}/godwit-edge"
        self.qemu = []
        if not os.uname().machine.startswith(MACHINES[arch]):
            self.qemu = [f"qemu-{MACHINES[arch]}-static", "-B", hex(GUEST.start), "-R", hex(len(GUEST))]
        super().__init__(folder)

    def arguments(self):
        return [*self.qemu, self.program, *super().arguments()[1:]]

    def resident_mib(self):
        smaps = pathlib.Path(f"/proc/{self.process.pid}/smaps").read_text("utf-8")
        mappings = re.findall(r"^([0-9a-f]+)-(.*?)^Rss: +(\d+)", smaps, re.M | re.S)
        if self.qemu:
            mappings = [mapping for mapping in mappings if int(mapping[0], 16) in GUEST]
        assert any(str(self.program) in details for _, details, _ in mappings)
        return sum(int(kib) for _, _, kib in mappings) / 1024


def check_memory(agent, when, mib_max):
    mib = agent.resident_mib()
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
    if len(sys.argv) != 2 or sys.argv[1] not in MACHINES:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as folder:
        agent = StaticAgent(folder, sys.argv[1])
        try:
            check_memory(agent, "idle", 2)
            put_readings(agent)
            status = agent.status()
            assert status["objects"] == READINGS
            print(f"{status['segments']} of {status['segments_max']} segments, "
                  f"{status['flash_bytes'] // READINGS} bytes written for each")
            assert status["flash_bytes"] <= READINGS * FLASH_BYTES_MAX
            check_memory(agent, f"with {READINGS} objects", 8)
            agent.kill()
            agent.start()
            assert agent.status()["objects"] == READINGS
            check_memory(agent, "after a kill", 8)
        finally:
            agent.kill()


if __name__ == "__main__":
    main()
