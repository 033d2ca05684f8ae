"""Cuts a server's power, or makes some of its files fail. power_cut.c says how."""
import os
import pathlib
import shutil
import struct

from rig import libraries
from rig.util import preload

RECORD = struct.Struct("=QQQ")


def build_library(folder):
    return libraries.build(pathlib.Path(__file__).with_suffix(".c"), folder)


class PowerCut:
    """Watches the @paths of a server that is started with self.env."""

    def __init__(self, library, folder, paths):
        self.folder = pathlib.Path(folder)
        shutil.rmtree(folder, ignore_errors=True)
        self.folder.mkdir()
        (self.folder / "steps").touch()
        self.env = {"LD_PRELOAD": preload(library), "POWER_CUT": folder, "POWER_CUT_PATHS": paths}

    def arm(self, how):
        (self.folder / "next").write_text(str(how))
        (self.folder / "next").rename(self.folder / "armed")

    def disarm(self):
        (self.folder / "armed").unlink()

    def steps(self):
        return (self.folder / "steps").read_text().splitlines()

    def lose_unsynced(self, top, loses):
        """Takes back what was not synced of each file below @top, if @loses() says so.
        Names stay as they are."""
        for path in sorted(pathlib.Path(top).rglob("*")):
            undo = self.folder / f"undo-{path.stat().st_ino}"
            if path.is_file() and undo.exists() and loses():
                take_back(path, undo.read_bytes())


def take_back(path, log):
    records, at = [], 0
    while at + RECORD.size <= len(log):
        size, offset, length = RECORD.unpack_from(log, at)
        at += RECORD.size + length
        records.append((size, offset, log[at - length:at]))
    with open(path, "r+b") as file:
        for size, offset, old in reversed(records):
            os.pwrite(file.fileno(), old, offset)
            file.truncate(size)
