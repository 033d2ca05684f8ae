"""Works out from a server's catalogue which shards its store must keep (object/manifest.h, erasure/geometry.h)."""
import glob
import os
import struct

from rig.storage.traces import rows_of

CELL = 65536
HEAD = struct.Struct("<BBBBIQQI")
MANIFEST = 2  # the kind of a row's content
KEPT_FOR_BACKUPS = 1 << 62  # is added to the time of a garbage row
MOVED_GARBAGE = (1 << 32) - 3  # META_ERASE_MOVED_GARBAGE


def chunk_sizes(manifest, version, count):
    at = {1: 28, 2: 29, 3: 45}[version]
    shift = manifest[at - 1] if version > 1 else 0
    for _ in range(count):
        yield struct.unpack_from("<I", manifest, at)[0]
        at += 12
        if shift:
            plain = struct.unpack_from("<I", manifest, at)[0]
            at += 4 + 4 * -(-plain // (1 << shift))


def shards_of(manifest):
    """Returns each shard as its chunk's id and its slot. A manifest of bytes at a remote has none."""
    if manifest[0] == 4:
        return set()
    version, k, m, _, _, high, low, count = HEAD.unpack_from(manifest)
    return {((high, low + chunk), slot) for chunk, size in enumerate(chunk_sizes(manifest, version, count))
            for slot in (*range(min(k, -(-size // CELL))), *range(k, k + m))}


def needed_shards(data, deleted_after_ms):
    """Returns the shards of all versions and uploaded parts, and of what was deleted after that time."""
    query = (f"SELECT content FROM body WHERE kind = {MANIFEST} UNION ALL SELECT content FROM part WHERE kind = {MANIFEST}"
             f" UNION ALL SELECT manifest FROM garbage WHERE since % {KEPT_FOR_BACKUPS} > {deleted_after_ms}"
             f" AND id > ifnull((SELECT upto FROM erase_clean WHERE server = {MOVED_GARBAGE}), 0)")
    paths = [os.path.join(data, "meta/catalogue.db"), *glob.glob(os.path.join(data, "meta/partition-*/catalogue.db"))]
    return {shard for path in paths for manifest, in rows_of(path, query) if manifest for shard in shards_of(manifest)}
