"""Goal: a reader is not told "not modified" about an object that a slower upload has replaced."""
from email.utils import parsedate_to_datetime

from rig.s3.s3http import head_bytes, read_reply
from rig.util import eventually


def test_an_overtaken_upload_is_newer_than_what_it_replaces(raw, bucket):
    def overtake():
        assert raw.put(bucket, "k", b"fast").status == 200
        return raw.head(bucket, "k").headers["last-modified"]

    with raw.socket() as slow:
        path = f"/{bucket}/k"
        slow.sendall(head_bytes("PUT", path, raw.signed_head("PUT", path, [("Content-Length", "4")]) + [("Expect", "100-continue")]))
        assert slow.recv(100).startswith(b"HTTP/1.1 100")
        began = overtake()
        eventually(lambda: overtake() != began)
        held = raw.head(bucket, "k").headers["last-modified"]
        slow.sendall(b"slow")
        assert read_reply(slow).status == 200
    got = raw.get(bucket, "k", {"If-Modified-Since": held})
    assert (got.status, got.body) == (200, b"slow")
    assert parsedate_to_datetime(got.headers["last-modified"]) > parsedate_to_datetime(held)
