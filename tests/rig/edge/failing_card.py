"""Faults of a device's card, for an agent that starts with env() (failing_card.c)."""
import os
import pathlib
import subprocess

from rig.util import preload

BLOCK = 4096


class FailingCard:
    def __init__(self, folder):
        self.library, self.path = os.path.join(folder, "failing_card.so"), pathlib.Path(folder, "card-fault")
        subprocess.run(["gcc", "-std=c2x", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", self.library,
                        pathlib.Path(__file__).with_suffix(".c")], check=True)

    def env(self):
        return {"LD_PRELOAD": preload(self.library), "FAILING_CARD": str(self.path)}

    def fail(self, kind, name="-", at=0, size=BLOCK):
        """@kind is unreadable, garbled (one bit), unwritable, cipher, inotify, or clock (from the next start on)."""
        new = self.path.with_suffix(".new")
        new.write_text(f"{kind} {name} {at} {at + size}")
        new.rename(self.path)

    def mend(self):
        self.path.unlink(missing_ok=True)
