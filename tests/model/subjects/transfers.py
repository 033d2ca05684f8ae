"""Large objects, and slow clients whose uploads and downloads overlap with the next steps."""
import concurrent.futures
import contextlib
import dataclasses
import http.client
import socket
import threading
import types

from model import clients
from model.ledger import BUCKET, KEYS, Fate, Version
from model.rules import PATIENCE_S, Fault, Rule, at_end, begin, check, need, prepare, step, watch
from model.subjects.objects import is_out_of_reach, pick, record, write_large
from rig.s3.s3http import S3, Reply
from rig.util import MIB

UPLOAD_BYTES = 600_000
# A receipt waits for uploads that began before its erasure, and the server ends a silent one after 30 seconds.
UPLOAD_PAUSE_S = min(15, PATIENCE_S / 3)
DOWNLOAD_S = 20
PIECE_BYTES = 1 << 16


@dataclasses.dataclass
class Transfer:
    version: Version
    process: object  # of the server
    hurry: threading.Event = dataclasses.field(default_factory=threading.Event)
    outcome: concurrent.futures.Future | None = None
    disturbed: bool = False  # its server, or the hardware with its bytes, has failed meanwhile


@prepare
def collect_garbage_soon(w, server):
    server.options = {"gc-delay": "1s", "gc-interval": "1s"} | server.options


@begin
def no_transfer_yet(w):
    w.transfers = types.SimpleNamespace(upload=None, download=None, threads=concurrent.futures.ThreadPoolExecutor(2))


@step(weight=2.5, key=KEYS, mib=clients.LARGE_MIB, tool=clients.TOOLS)
def put_large(w, key, mib, tool):
    write_large(w, key, mib, tool)


@step(key=KEYS, tool=("godwit", "aws"))
def download(w, key, tool):
    version = pick(w, key, "newest")
    clients.need_tool(tool)
    need(w.store.get(version.path).body == bytes(version.content))
    if tool == "aws":
        clients.aws(w.store, "s3", "cp", f"s3://{version.path}", "download")
    else:
        w.store.order(f"cp s3://{version.path} download")
    if clients.downloaded() != bytes(version.content):
        raise Fault(Rule.KEPT, "a download has other bytes", version, tool)


def send_head(w, method, version, headers=()):
    store, line = w.store, w.store.connect()
    w.shell.note(f"# Begin a slow {method} of {version} at {store.url}.")
    line.connect()
    line.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * PIECE_BYTES)  # or the kernel would read ahead
    signed = S3("127.0.0.1", store.port, *store.keys).signed_head(
        method, "/" + version.path, headers, query=version.query.items())
    line.request(method, f"/{version.path}" + f"?versionId={version.id}" * bool(version.id), headers=dict(signed))
    return line


def go_on_in_background(w, version, line, work):
    """The outcome is the result of `work(hurry)`, or the error that has broken the connection."""
    def run():
        with contextlib.closing(line):
            try:
                return work(transfer.hurry)
            except (OSError, http.client.HTTPException) as error:
                return error

    transfer = Transfer(version, w.store.process)
    transfer.outcome = w.transfers.threads.submit(run)
    w.shell.callback(transfer.hurry.set)
    return transfer


@step(weight=5, key=KEYS)
def begin_upload(w, key):
    def send_rest(hurry):
        if not hurry.wait(UPLOAD_PAUSE_S):
            return None  # the client gives up
        line.send(data[len(data) // 2:])
        answer = line.getresponse()
        return Reply(answer.status, answer.headers, answer.read())

    need(not w.transfers.upload and not w.failures)
    version = Version(key, None, w.ledger.content(UPLOAD_BYTES))
    data = bytes(version.content)
    line = send_head(w, "PUT", version, [("content-length", str(len(data)))])
    line.send(data[:len(data) // 2])
    w.transfers.upload = go_on_in_background(w, version, line, send_rest)


@step(weight=5)
def finish_upload(w):
    upload, w.transfers.upload = need(w.transfers.upload), None
    upload.hurry.set()
    reply, version = upload.outcome.result(), upload.version
    w.shell.note(f"# The slow PUT {'ends' if reply else 'was given up'}.")
    if isinstance(reply, Reply) and reply.status == 200:
        record(w, version.key, version.content, reply)
    elif reply and not upload.disturbed:
        raise Fault(Rule.CALM, "a slow upload fails", reply)
    elif not reply and w.store.get(f"{BUCKET}/{version.key}").body.startswith(version.content.name.encode()):
        raise Fault(Rule.TRUE, "half of an upload is served", version)


@step(weight=6, key=KEYS)
def begin_download(w, key):
    def read(hurry):
        data = bytearray()
        while piece := answer.read(PIECE_BYTES):
            data += piece
            hurry.wait(DOWNLOAD_S * PIECE_BYTES / version.content.size)
        return data

    version = pick(w, key, "newest")
    need(not w.transfers.download and not w.troubles and version.content.size > MIB)
    line = send_head(w, "GET", version)
    answer = line.getresponse()
    w.transfers.download = go_on_in_background(w, version, line, read)


@watch
def note_disturbances(w):
    for transfer in filter(None, (w.transfers.upload, w.transfers.download)):
        if w.failures or transfer.process.poll() is not None or is_out_of_reach(w, transfer.version):
            transfer.disturbed = True
    return ()


@check
def a_download_arrives_whole(w):
    transfer = w.transfers.download
    if not (transfer and transfer.outcome.done()):
        return
    got, version, w.transfers.download = transfer.outcome.result(), transfer.version, None
    if isinstance(got, bytearray) and not bytes(version.content).startswith(got):
        yield Fault(Rule.KEPT, "a slow download has other bytes", got[:200], str(version))
    elif got != bytes(version.content) and not transfer.disturbed and version.fate is not Fate.ERASED:
        yield Fault(Rule.CALM, "a slow download is cut", len(got) if isinstance(got, bytearray) else got, str(version))


@at_end
def the_last_download_arrives_whole(w):
    if w.transfers.download:
        w.transfers.download.hurry.set()
        w.transfers.download.outcome.result()
    yield from a_download_arrives_whole(w)
