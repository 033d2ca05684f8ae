"""Measures processes, folders and catalogues for rig.soak.growth.

Whatever may grow is named here with its cause, and explains only its own share. The grains
are for chance alone.
"""
import contextlib
import os
import re
import sqlite3
import struct
from typing import Any, NamedTuple

from rig import libraries
from rig.soak.growth import Reading
from rig.util import MIB, preload

KIB = 1 << 10
# The tables whose rows come and go with objects. All others must not gain a single row.
OF_OBJECTS = ("body", "bundle_left", "bundled", "changed", "delivered", "delivered_mark", "due",
              "garbage", "history", "hollow", "owed", "part", "replica", "run", "twin", "upload",
              "version", "walk")

# What fills up to a bound of the program.
WAL_MAX = 64 * MIB  # WAL_LIMIT_BYTES
WRITER_CACHE_MAX = 4 * MIB  # WRITER_CACHE_KIB
READERS_MAX = 8 * 6  # META_READERS_MAX in each lane (base/threads/lane.h), with --io-threads 2
READER_BYTES_MAX = 768 * KIB  # READER_CACHE_KIB, and the connection's schema and statements

LATENESS_GRAIN = 15  # seconds; a step of the store's time
INLINE_MAX, SEGMENT_BYTES = 4 * KIB, 4 * MIB


class Causes(NamedTuple):
    """What the load has done to a store."""
    starts: int
    erasures: int
    facts: int  # of the ledger (meta/tables/erasures/ledger_id.h)
    flux: int  # objects written between two samples, by which a sample may miss a floor


class Catalogue:
    """A server's database at one moment. Its ledger is what a store keeps on purpose."""

    def __init__(self, data: str, causes: Causes) -> None:
        uri = f"file:{data}/meta/catalogue.db?mode=ro"
        with contextlib.closing(sqlite3.connect(uri, uri=True)) as db:
            def number(query: str) -> int:
                return int(db.execute(query).fetchone()[0])

            db.execute("BEGIN")
            sizes = dict(db.execute(
                "SELECT tbl_name, sum(pgsize) FROM dbstat JOIN sqlite_schema USING (name)"
                " GROUP BY tbl_name"))
            rows = {table: number(f'SELECT count(*) FROM "{table}"') for table in sizes}
            ledger = {
                "timeline": causes.starts,
                "erasure": causes.erasures,
                "erased": number("SELECT total(versions) FROM erasure"),
                # Each erased version has a fact, so that it never returns. A link passes them on.
                "ledger": causes.facts,
                "audit": rows["erasure"],
                "audit_checkpoint": rows["audit"],
                # A remote remembers for a week which replicas were removed.
                "replica": number("SELECT count(*) FROM replica WHERE removed > 0")}
        self.ledger_bytes = sum(sizes[table] for table in ledger)
        self.readings = [Reading(f"rows of {table}", count, causes.flux * (table in OF_OBJECTS),
                                 min(count, ledger.get(table, 0)))
                         for table, count in rows.items()]


def of_jobs(status: Any) -> list[Reading]:
    """Gives the lateness of each job in a leader's status, whatever its items wait for."""
    ages = {job["name"]: 0 for job in status["jobs"]}
    for item in status["oldest_due"]:
        ages[item["job"]] = max(ages[item["job"]], item["age_s"])
    return [Reading(f"lateness of {name}, in seconds", age, LATENESS_GRAIN) for name, age in ages.items()]


def sizes_in(folder: str, names: list[str]) -> dict[str, int]:
    sizes = {}
    for name in names:
        with contextlib.suppress(FileNotFoundError):
            sizes[name] = os.lstat(os.path.join(folder, name)).st_size
    return sizes


def of_folders(data: str, flux: int, ledger_bytes: int = 0) -> list[Reading]:
    """The database and each drive's mirror of it must have a whole copy of the ledger."""
    readings = []
    for folder, folders, files in os.walk(data):
        name = os.path.normpath("DATA/" + os.path.relpath(folder, data))
        sizes = sizes_in(folder, folders + files)
        files_grain, bytes_grain, explained = 0, 4 * KIB, 0  # texts whose numbers get longer
        if os.path.basename(folder) in ("meta", "catalogue"):
            bytes_grain = flux * INLINE_MAX // 4  # a quarter of the objects are in it
            explained = ledger_bytes + min(sizes.get("catalogue.db-wal", 0), WAL_MAX)
        elif "drive" in files:
            files_grain, bytes_grain = 1, SEGMENT_BYTES  # one may be begun or half dead
        readings += [Reading(f"files in {name}", len(sizes), files_grain),
                     Reading(f"bytes in {name}", sum(sizes.values()), bytes_grain, explained)]
    return readings


class Process:
    """Measures one process, which must be started with the variables in .env."""

    def __init__(self, folder: str, name: str) -> None:
        library = os.path.join(folder, "heap_gauge.so")
        if not os.path.exists(library):
            libraries.build(os.path.join(os.path.dirname(__file__), "heap_gauge.c"), folder)
        self.heap_path = os.path.join(folder, f"{name}.heap")
        # What malloc keeps in each thread's cache would count as allocated.
        self.env = {"LD_PRELOAD": preload(library), "GODWIT_TEST_HEAP": self.heap_path,
                    "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0"}

    def readings(self, pid: int) -> list[Reading]:
        with open(f"/proc/{pid}/status") as file:
            status = dict(re.findall(r"(\w+):\s+(\d+)", file.read()))
        with open(self.heap_path, "rb") as file:
            allocated, of_sqlite = struct.unpack("=QQ", file.read())
        paths = open_files(pid)
        # Each connection to the database has it and its WAL open. A drive keeps its segments
        # open, whose number is judged with its folder.
        readers = min(sum(path.endswith("/catalogue.db-wal") for path in paths), READERS_MAX)
        segments = len({path for path in paths if path.endswith(".seg")})
        caches = min(of_sqlite, WRITER_CACHE_MAX + readers * READER_BYTES_MAX)
        heap_grain = 256 * KIB if readers else 64 * KIB  # a server's clients come and go
        return [Reading("threads", int(status["Threads"])),
                Reading("open files", len(paths), 2, 2 * readers + segments),
                Reading("allocated bytes", allocated, heap_grain, caches),
                Reading("resident bytes", int(status["RssAnon"]) * KIB, 2 * MIB, caches)]


def open_files(pid: int) -> list[str]:
    paths = []
    for number in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            paths.append(os.readlink(f"/proc/{pid}/fd/{number}"))
    return paths
