#!/usr/bin/env python3
"""Objects of 1 KiB that SQLite makes durable in a second: WAL, synchronous FULL.

usage: bench/edge/sqlite.py N SECONDS FOLDER      N inserts a transaction
"""
import os
import sqlite3
import sys
import time

count, seconds = int(sys.argv[1]), float(sys.argv[2])
db = sqlite3.connect(os.path.join(sys.argv[3], "db"), isolation_level=None)
db.execute("PRAGMA journal_mode=WAL")
db.execute("PRAGMA synchronous=FULL")
db.execute("CREATE TABLE o(id INTEGER PRIMARY KEY, k TEXT, b BLOB)")
body = os.urandom(1024)
done = 0
begin = time.monotonic()
while time.monotonic() - begin < seconds:
    db.execute("BEGIN")
    db.executemany("INSERT INTO o(k, b) VALUES(?, ?)",
                   [(f"c/{done + i}", body) for i in range(count)])
    db.execute("COMMIT")
    done += count
print(done / (time.monotonic() - begin))
