"""Faults of a device's card, for an agent that starts with env() (failing_card.c)."""
import pathlib

from rig import libraries
from rig.util import preload

BLOCK = 4096


class FailingCard:
    def __init__(self, folder):
        self.library = libraries.build(pathlib.Path(__file__).with_suffix(".c"), folder)
        self.path = pathlib.Path(folder, "card-fault")

    def env(self):
        return {"LD_PRELOAD": preload(self.library), "FAILING_CARD": str(self.path)}

    def fail(self, kind, name="-", at=0, size=BLOCK):
        """@kind is unreadable, garbled (one bit), unwritable, cipher, inotify, or clock (from the next start on)."""
        new = self.path.with_suffix(".new")
        new.write_text(f"{kind} {name} {at} {at + size}")
        new.rename(self.path)

    def mend(self):
        self.path.unlink(missing_ok=True)
