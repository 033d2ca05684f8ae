"""Puts that a server finds at hand all at once, however busy the machine is."""
import http.client
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

from rig.s3.raw_requests import put_head
from rig.util import eventually

GROUP = 24
SENT_FIRST = 30000  # bytes that the system takes for a server that stands still


def put_group(raw, bucket, group, freeze, go_on, headers=()):
    """The server stands still until each connection has sent most of its body.
    Gives the ETags; None for a put that met an election."""
    ready = threading.Barrier(len(group) + 1)

    def put(item):
        key, body = item
        head = put_head(raw, bucket, key, len(body), headers)
        with socket.create_connection((raw.host, raw.port)) as sock:
            sock.sendall(head + body[:SENT_FIRST])
            ready.wait()
            sock.sendall(body[SENT_FIRST:])
            reply = http.client.HTTPResponse(sock)
            reply.begin()
            assert reply.status in (200, 503), reply.read()
            return reply.getheader("etag")

    with ThreadPoolExecutor(len(group)) as pool:
        freeze()
        tags = pool.map(put, group)
        ready.wait()
        go_on()
        return list(tags)


def put_together(raw, bucket, bodies, freeze, go_on, headers=()):
    """Put {key: body}, a group at a time. As S3 clients do, it repeats what was
    answered with 503."""
    tags = {}

    def put_missing():
        items = [item for item in bodies.items() if tags.get(item[0]) is None]
        for i in range(0, len(items), GROUP):
            group = items[i:i + GROUP]
            tags.update(zip(dict(group), put_group(raw, bucket, group, freeze,
                                                   go_on, headers)))
        return None not in tags.values()

    eventually(put_missing, timeout=120, what="all puts are accepted")
    return [tags[key] for key in bodies]
