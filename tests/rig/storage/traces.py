"""Wrapped keys of objects: what the catalogue has, and in which files."""
import base64
import contextlib
import glob
import os
import sqlite3
import struct
import time


def attrs_of(attrs):
    """{name: value} of what the catalogue keeps with an object."""
    texts, at = [], 1
    while at < len(attrs):
        size = struct.unpack_from("<I", attrs, at)[0]
        texts.append(attrs[at + 4:at + 4 + size])
        at += 4 + size
    return dict(zip(texts[::2], texts[1::2]))


def rows_of(path, query, seconds=60):
    """A read from outside can fail while the server wipes the database's
    files, so it is repeated."""
    end = time.monotonic() + seconds
    while True:
        try:
            with contextlib.closing(
                    sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as db:
                return db.execute(query).fetchall()
        except sqlite3.DatabaseError:
            if time.monotonic() > end:
                raise
            time.sleep(0.1)


def keys_in_catalogue(data, tables=("version", "history")):
    """(key of an object, its wrapped key in base64) of all that have one."""
    meta = os.path.join(data, "meta")
    out = []
    for path in [os.path.join(meta, "catalogue.db"),
                 *glob.glob(os.path.join(meta, "partition-*/catalogue.db"))]:
        for table in tables:
            for key, attrs in rows_of(path, f"SELECT key, attrs FROM {table}"):
                wrapped = attrs_of(attrs).get(b"godwit-sse-key")
                if wrapped:
                    out.append((key.decode(), wrapped.split()[-1]))
    return out


def files_with(data, secrets):
    """Names of files that hold one of them, as text or as bytes."""
    return files_holding(data, [s for text in secrets for s in (text, base64.b64decode(text))])


def without_long_zeros(path, keep):
    """The file's bytes, with each block of zeros cut to @keep bytes. Most of a store's
    files is zeros, and comparing them is much faster than searching them."""
    zeros = bytes(1 << 16)
    with open(path, "rb") as file:
        return b"".join(zeros[:keep] if block == zeros else block
                        for block in iter(lambda: file.read(len(zeros)), b""))


def files_holding(data, wanted):
    out = set()
    longest = max(map(len, wanted), default=0)
    for folder, _, names in os.walk(data):
        for name in names:
            path = os.path.join(folder, name)
            try:
                content = without_long_zeros(path, longest)
            except FileNotFoundError:
                continue
            if any(w in content for w in wanted):
                out.add(os.path.relpath(path, data))
    return out


def stored_secrets(data):
    """Returns {name: the secret as it is stored} of the access keys and HTTP event targets."""
    return dict(rows_of(os.path.join(data, "meta/catalogue.db"),
                        "SELECT id, secret FROM access_key UNION ALL "
                        "SELECT name, secret FROM event_target WHERE url LIKE 'http%'"))


def catalogue_files_with(data, secrets):
    """Returns the files of the catalogue, including its log, that hold one of the texts."""
    assert secrets
    return files_holding(os.path.join(data, "meta"), [text.encode() for text in secrets])


def ledger_rows(data, table="ledger"):
    """The facts of all partitions."""
    paths = glob.glob(os.path.join(data, "meta", "**", "catalogue.db"), recursive=True)
    return [row for path in paths for row in rows_of(path, f"SELECT * FROM {table}")]
