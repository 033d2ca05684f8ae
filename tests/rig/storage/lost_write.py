"""A write to the catalogue that a disk has acknowledged, but never made."""
import contextlib
import os
import sqlite3

from rig.storage.damage import PAGE

LEAVES = 10, 13  # the first byte of a page that has rows, but no children


def rows(path, sql, *values):
    """Queries the database at @path, whose server is stopped and whose WAL is folded."""
    with contextlib.closing(sqlite3.connect(f"file:{path}?immutable=1", uri=True)) as db:
        return db.execute(sql, values).fetchall()


class OldPage:
    """The root page of a table or an index, as the database at @path has it now. The server is
    stopped and its WAL is folded, both now and when the page is put back."""

    def __init__(self, path, tree):
        (number,), = rows(path, "SELECT rootpage FROM sqlite_schema WHERE name = ?", tree)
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
