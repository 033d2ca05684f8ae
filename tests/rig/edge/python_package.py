"""What the tests and the benchmark of the Python package share."""
import re
import subprocess
import sys
from typing import Any

from rig import ROOT
from rig.edge.proxy import Meter
from rig.server import Server, environment

SOURCE = ROOT / "python"


def settings(store: Server | None = None, **more: str) -> dict[str, str]:
    """An environment whose AWS settings lead to @store, or else to a closed port."""
    key, secret = store.credentials if store else ("none", "none")
    return environment(AWS_ENDPOINT_URL=store.endpoint if store else "http://127.0.0.1:1",
                       AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=secret,
                       AWS_EC2_METADATA_DISABLED="true") | more


def command(*arguments: Any, store: Server | None = None, **more: Any) -> subprocess.CompletedProcess[bytes]:
    """Runs `godwit-sealed` from the source."""
    return subprocess.run([sys.executable, "-m", "godwit_sealed", *map(str, arguments)], capture_output=True,
                          env=settings(store, PYTHONPATH=str(SOURCE)), timeout=300, **more)


class Recorder(Meter):
    """Also keeps each request. It can cut the line once, after `cut_answer_at` bytes of answers."""

    def __init__(self, store: Server) -> None:
        self.asked: list[bytes] = []
        self.cut_answer_at: int | None = None
        super().__init__(store)

    def is_cut(self, data: bytes, passed: int, answers: bool) -> bool:
        if not answers:
            self.asked.append(data)
        elif self.cut_answer_at is not None and sum(self.sizes) >= self.cut_answer_at:
            self.cut_answer_at = None
            return True
        return bool(super().is_cut(data, passed, answers))

    def take_requests(self) -> list[int | None]:
        """For each request since the last call, the length of its range, if it has one."""
        requests, self.asked = b"".join(self.asked).split(b"\r\n\r\n")[:-1], []
        ranges = [re.search(rb"\nrange: bytes=(\d+)-(\d+)", request, re.I) for request in requests]
        return [int(found[2]) - int(found[1]) + 1 if found else None for found in ranges]
