"""Finds the records of shards in a drive's segments, and changes them as only faulty memory would (docs/internals/DISK.md)."""
import glob
import os
import pathlib
import struct
from typing import NamedTuple

from rig.s3.s3http import crc32c

UNIT, BLOCK = 4096, 65536
HEADER = struct.Struct("<4sHBB16sQQIII")


class Record(NamedTuple):
    path: str
    at: int
    chunk: tuple  # the high and the low half of its id
    slot: int
    length: int
    data_at: int  # from the start of the record


def contents(path):
    try:
        return pathlib.Path(path).read_bytes()
    except FileNotFoundError:  # a running server has compacted it
        return b""


def shard_of(record):
    start = record.at + record.data_at
    return contents(record.path)[start:start + record.length]


def records(drive):
    """The records of shards in the drive's segments, including those of deleted shards."""
    found = []
    for path in sorted(glob.glob(os.path.join(drive, "*.seg"))):
        data = contents(path)
        at = UNIT
        while at + UNIT <= len(data):
            magic, _, kind, slot, use, high, low, _, length, data_at = HEADER.unpack_from(data, at)
            if magic != b"GWSR" or use != data[8:24]:
                at += UNIT
                continue
            if kind == 1:
                found.append(Record(path, at, (high, low), slot, length, data_at))
            at += -(-(data_at + length) // UNIT) * UNIT
    return found


def flip_before_the_drive(record, offset=0):
    """Flips a bit at this offset of the shard, as if that had happened before the drive computed its checksums. So the
    record's own checksums are right afterwards. The server must be stopped."""
    assert 0 <= offset < record.length
    blocks, block = -(-record.length // BLOCK), offset // BLOCK
    with open(record.path, "r+b") as file:
        fd, block_at = file.fileno(), record.at + record.data_at + block * BLOCK
        header = bytearray(os.pread(fd, HEADER.size + 4 * blocks, record.at))
        data = bytearray(os.pread(fd, min(BLOCK, record.length - block * BLOCK), block_at))
        data[offset % BLOCK] ^= 1
        struct.pack_into("<I", header, HEADER.size + 4 * block, crc32c(data))
        os.pwrite(fd, data, block_at)
        os.pwrite(fd, header + struct.pack("<I", crc32c(header)), record.at)
        os.fsync(fd)
