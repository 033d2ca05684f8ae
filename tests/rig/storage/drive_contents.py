"""Fills a store with objects, checks them, and damages the segments on its drives."""
import os
import random
from contextlib import suppress

from rig.util import MIB, blob

SIZES = (100, 4096, 4097, 65536, 65537, 200000, MIB + 1, 5 * MIB, 9 * MIB)


def fill(client, sizes=SIZES, bucket="bkt", name="k", seed=0):
    if bucket not in [b["Name"] for b in client.list_buckets()["Buckets"]]:
        client.create_bucket(Bucket=bucket)
    for size in sizes:
        client.put_object(Bucket=bucket, Key=f"{name}{size}",
                          Body=blob(size, seed))


def check(client, sizes=SIZES, bucket="bkt", name="k", seed=0):
    for size in sizes:
        got = client.get_object(Bucket=bucket, Key=f"{name}{size}")
        assert got["Body"].read() == blob(size, seed), size


def segments(drive):
    """Files of a drive that hold records, by name."""
    out = []
    for folder, _, names in os.walk(drive):
        for path in (os.path.join(folder, n) for n in names):
            with suppress(FileNotFoundError):  # the server has renamed it
                if os.path.getsize(path) >= 65536:
                    out.append(path)
    return sorted(out)


def damage(drive, seed=1, every=65536):
    """Flip bits in each written block of a drive's segments, in place."""
    rng = random.Random(seed)
    flipped = 0
    for path in segments(drive):
        with open(path, "r+b") as file:
            size = os.path.getsize(path)
            for at in range(0, size, every):
                file.seek(at)
                block = file.read(every)
                if block.count(0) > len(block) * 9 // 10:
                    continue
                where = at + rng.randrange(len(block))
                file.seek(where)
                byte = file.read(1)
                file.seek(where)
                file.write(bytes([byte[0] ^ 0x40]))
                flipped += 1
    return flipped


def defects(s, *more):
    """What `godwit verify` reports, as lines, and its status."""
    result = s.verify(*more, check=False)
    return result.returncode, result.stdout.decode(errors="replace")
