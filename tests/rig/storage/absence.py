"""Reads the catalogue's record of absent drives (cluster/absence.h)."""
import contextlib
import sqlite3
import struct


def recorded_absence(server):
    """Returns the milliseconds of each absent drive, by its id."""
    with contextlib.closing(sqlite3.connect(f"file:{server.data}/meta/catalogue.db?mode=ro", uri=True)) as db:
        row = db.execute("SELECT state FROM proof WHERE kind = 255").fetchone()
    return dict(struct.iter_unpack("<HQ", row[0][1:])) if row else {}
