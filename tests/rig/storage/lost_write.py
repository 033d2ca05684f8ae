"""A write to the catalogue that a disk has acknowledged, but never made."""
import contextlib
import os
import sqlite3

from rig.storage.damage import PAGE

LEAVES = 10, 13  # the first byte of a page that has rows, but no children


class OldPage:
    """The root page of a table or an index, as the database at @path has it now. The server is
    stopped and its WAL is folded, both now and when the page is put back."""

    def __init__(self, path, tree):
        with contextlib.closing(sqlite3.connect(f"file:{path}?immutable=1", uri=True)) as db:
            number, = db.execute("SELECT rootpage FROM sqlite_schema WHERE name = ?", [tree]).fetchone()
        self.path, self.offset = path, (number - 1) * PAGE
        self.content = self.present()

    def present(self):
        with open(self.path, "rb") as file:
            return os.pread(file.fileno(), PAGE, self.offset)

    def is_stale_leaf(self):
        """Whether the page has changed, and holds all rows of its tree both then and now."""
        now = self.present()
        return now != self.content and now[0] in LEAVES and self.content[0] in LEAVES

    def put_back(self):
        assert self.present() != self.content, "nothing was written to the page"
        with open(self.path, "r+b") as file:
            os.pwrite(file.fileno(), self.content, self.offset)
