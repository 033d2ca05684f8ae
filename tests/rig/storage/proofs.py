"""What the tests of the job prover share."""
import json

from rig import ROOT, libraries
from rig.storage.records import records
from rig.util import blob, preload


def proof(server):
    """The member "proof" of the status of a single server, or of a member of a cluster."""
    reply = server.raw().request("GET", path="/-/status")
    assert reply.status == 200, reply
    return json.loads(reply.body)["proof"]


def upload_part(server, bucket, key, body):
    """Begins an upload with one part, and leaves it unfinished."""
    raw = server.raw()
    upload = raw.request("POST", bucket, key, query=[("uploads", "")]).xml.findtext("UploadId")
    assert raw.request("PUT", bucket, key, query=[("partNumber", "1"), ("uploadId", upload)], body=body).status == 200


def put_all(server, bucket, sizes):
    bodies = {key: blob(size, key) for key, size in sizes.items()}
    for key, body in bodies.items():
        assert server.raw().put(bucket, key, body).status == 200
    return bodies


def shard_bytes(record):
    with open(record.path, "rb") as file:
        file.seek(record.at + record.data_at)
        return file.read(record.length)


def zeroed_shards(drives):
    """The chunks and slots of which the drives have no record but one of zeros."""
    zeroed, other = set(), set()
    for drive in drives:
        for record in records(drive):
            (other if shard_bytes(record).strip(b"\0") else zeroed).add((record.chunk, record.slot))
    return zeroed - other


def with_packed_tables(folder):
    """The variables with which release 0.7.0 writes global parity of zeros, as it does with isa-l 2.31 and GFNI."""
    library = libraries.build(ROOT / "tests/rig/storage/packed_tables.c", folder, "-O2")
    return {"LD_PRELOAD": preload(library)}
