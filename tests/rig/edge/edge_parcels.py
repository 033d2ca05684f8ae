"""Makes parcels without Godwit's code, and offers them at the fake gateway."""
import hashlib
import json
import os
import pathlib
import urllib.parse

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from rig.edge.edge_at_gateway import cut


def digest(data):
    return hashlib.sha256(data).hexdigest()


def signed(owner, serial, files, recipients=(), place="inbox/"):
    text = f"godwit-edge-parcel-1 {serial} {place}\n"
    text += "".join(f"recipient {r}\n" for r in recipients)
    text += "".join(f"file {digest(b)} {len(b)} {path}\n" for path, b in sorted(files.items()))
    key = serialization.load_pem_private_key(pathlib.Path(owner.path).read_bytes(), None)
    return f"{text}signature {key.sign(text.encode(), ec.ECDSA(hashes.SHA256())).hex()}\n".encode()


def files_in(folder):
    return {os.path.relpath(f"{top}/{name}", folder): pathlib.Path(top, name).read_bytes()
            for top, _, names in os.walk(folder) for name in names}


class Post:
    """Makes the fake gateway offer parcels. It cuts requests from the offset @limit on."""

    def __init__(self, gateway):
        self.gateway, self.id, self.header = gateway, 0, "none"
        self.objects, self.asked, self.limit = {}, [], 1 << 40
        gateway.fault = lambda _, path: {"report": self.report, "parcel": self.piece
                                         }.get(path.removeprefix("/-/edge/v1/"))

    def offer(self, text, files):
        self.objects.update({digest(b): b for b in (text, *files.values())})
        self.id += 1
        self.header = f"{self.id} {len(text)} {digest(text)}"

    def report(self, handler, body):
        self.gateway.reports.append(json.loads(body))
        handler.answer(204, x_godwit_parcel=self.header)

    def piece(self, handler, body):
        asked = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(handler.path).query))
        offset = int(asked["offset"])
        self.asked.append((asked["sha256"], offset))
        if offset >= self.limit:
            return cut(handler, body)
        return handler.answer(200, self.objects[asked["sha256"]][offset:][:int(asked["bytes"])])
