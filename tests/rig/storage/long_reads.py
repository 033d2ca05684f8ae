"""A download that stays open while its object changes, and evidence that garbage was collected meanwhile."""
import http.client
import socket

from rig.s3.multipart_calls import complete, create
from rig.s3.s3http import head_bytes
from rig.util import MIB, blob, eventually

QUICK_COLLECTION = ("--gc-delay", "0s", "--gc-interval", "50ms")
SIZE = 32 * MIB  # more than the server reads ahead and the sockets hold


class Download:
    """A GET whose headers have arrived."""

    def __init__(self, raw, key, headers=()):
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
        self.socket.settimeout(120)
        self.socket.connect((raw.host, raw.port))
        self.socket.sendall(head_bytes("GET", f"/bkt/{key}", raw.signed_head("GET", f"/bkt/{key}", headers)))
        self.reply = http.client.HTTPResponse(self.socket)
        self.reply.begin()
        assert self.reply.status in (200, 206)

    def yields(self, body):
        """Reads to the end, and returns False if the download is cut."""
        with self.socket, self.reply:
            try:
                is_same = self.reply.read() == body
            except (http.client.IncompleteRead, ConnectionError):
                return False
        assert is_same
        return True


def put_parts(raw, key, parts, headers=()):
    upload = create(raw, "bkt", key, headers)
    etags = [(n, raw.request("PUT", "bkt", key, {"uploadId": upload, "partNumber": str(n)}, body=part).headers["etag"])
             for n, part in enumerate(parts, 1)]
    assert complete(raw, "bkt", key, upload, etags).status == 200


def garbage(raw):
    lines = raw.request("GET", path="/-/metrics").body.decode().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("godwit_catalogue_garbage "))


def await_collection(raw, pinned):
    """Makes newer garbage, and waits until only so many runs are left."""
    assert raw.put("bkt", "unread", blob(200_000)).status == 200
    assert raw.delete("bkt", "unread").status == 204
    assert raw.head("bkt", "unread").status == 404  # a follower has applied the deletion now
    eventually(lambda: garbage(raw) <= pinned, timeout=120, what="garbage collection")
    assert garbage(raw) >= pinned, "a pinned run was collected"
