"""Large objects, and requests with a beginning and an end, between which other steps run: a half-sent
upload, a half-read download, an open multipart upload, and a listing between its pages.

Between its steps a slow client trickles, because the server ends a silent request after 30 seconds.
"""
import concurrent.futures
import contextlib
import dataclasses
import http.client
import re
import socket
import threading
import types

from model import clients
from model.ledger import BUCKET, KEYS, Content, Fate, Version
from model.machines import succeeded
from model.rules import PATIENCE_S, Fault, Rule, at_end, begin, check, need, observe, prepare, step, wait_for, watch
from model.subjects.objects import is_out_of_reach, pick, record, write_large
from rig.s3.s3http import S3, Reply
from rig.util import MIB

UPLOAD_BYTES = (600_000, 20 * MIB)  # half of the larger one has reached the drives
UPLOAD_TRICKLE_BYTES = 2048  # each second, which is above the default --body-rate
# A receipt waits for uploads that began before its erasure, so the client gives up this long after one.
UPLOAD_PAUSE_S = min(15, PATIENCE_S / 3)
PIECE_BYTES = 1 << 16
PIECE_PAUSE_S = 0.4
FIRST_PART_BYTES = 5 * MIB
LISTINGS = {
    "keys": ({"list-type": "2"}, {"continuation-token": "NextContinuationToken"}),
    "versions": ({"versions": ""}, {"key-marker": "NextKeyMarker", "version-id-marker": "NextVersionIdMarker"})}


@dataclasses.dataclass
class Transfer:
    version: Version
    server: object
    processes: dict  # of each server, at the beginning
    hurry: threading.Event = dataclasses.field(default_factory=threading.Event)
    is_awaited: threading.Event = dataclasses.field(default_factory=threading.Event)  # by an erasure
    outcome: concurrent.futures.Future | None = None
    got: bytearray = dataclasses.field(default_factory=bytearray)
    wanted_bytes: int = 0    # so many are read without a pause
    is_excused: bool = False  # its own server has failed meanwhile, or more than the store had promised to bear


@dataclasses.dataclass
class Multipart:
    version: Version
    query: dict
    etags: list
    may_be_gone: bool = False


@dataclasses.dataclass
class Listing:
    of: str
    query: dict | None  # of the next page
    lasting: set        # the entries that were there at every page
    entries: list


@prepare
def collect_garbage_soon(w, server):
    server.options = {"gc-delay": "1s", "gc-interval": "1s"} | server.options


@begin
def no_transfer_yet(w):
    w.transfers = types.SimpleNamespace(upload=None, download=None, multipart=None, listing=None, begun=set(),
                                        threads=concurrent.futures.ThreadPoolExecutor(2))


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
    """The outcome is the result of `work(transfer)`, or the error that has broken the connection."""
    def run():
        with contextlib.closing(line):
            try:
                return work(transfer)
            except (OSError, http.client.HTTPException) as error:
                return error

    transfer = Transfer(version, w.store, {server: server.process for server in w.servers if server.runs})
    transfer.outcome = w.transfers.threads.submit(run)
    w.shell.callback(transfer.hurry.set)
    return transfer


def begin_version(w, key, size):
    """Its bytes take room from now on, also if the upload is given up."""
    w.ledger.room -= size
    return Version(key, None, w.ledger.content(size))


def end_version(w, version, reply):
    w.ledger.room += version.content.size
    record(w, version.key, version.content, reply)


@step(weight=5, key=KEYS, size=UPLOAD_BYTES)
def begin_upload(w, key, size):
    def send_rest(transfer):
        sent = size // 2
        while sent + UPLOAD_TRICKLE_BYTES < size and not (transfer.is_awaited.is_set() or transfer.hurry.wait(1)):
            line.send(data[sent:sent + UPLOAD_TRICKLE_BYTES])
            sent += UPLOAD_TRICKLE_BYTES
        if not transfer.hurry.wait(UPLOAD_PAUSE_S):
            return None  # the client gives up
        line.send(data[sent:])
        answer = line.getresponse()
        return Reply(answer.status, answer.headers, answer.read())

    need(not w.transfers.upload and w.ledger.has_room(size))
    version = begin_version(w, key, size)
    data = bytes(version.content)
    line = send_head(w, "PUT", version, [("content-length", str(size))])
    line.send(data[:size // 2])
    w.transfers.upload = go_on_in_background(w, version, line, send_rest)


@step(weight=3)
def finish_upload(w):
    upload, w.transfers.upload = need(w.transfers.upload), None
    upload.hurry.set()
    reply, version = upload.outcome.result(), upload.version
    w.shell.note(f"# The slow PUT {'ends' if reply else 'was given up'}.")
    if isinstance(reply, Reply) and reply.status == 200:
        end_version(w, version, reply)
    elif reply and not upload.is_excused:
        raise Fault(Rule.CALM, "a slow upload fails", reply)
    elif not reply and w.store.get(f"{BUCKET}/{version.key}").body.startswith(version.content.name.encode()):
        raise Fault(Rule.TRUE, "half of an upload is served", version)


@step(weight=6, key=KEYS)
def begin_download(w, key):
    def read(transfer):
        while piece := answer.read(PIECE_BYTES):
            transfer.got += piece
            if len(transfer.got) >= transfer.wanted_bytes:
                transfer.hurry.wait(PIECE_PAUSE_S)

    version = pick(w, key, "newest")
    need(not w.transfers.download and not is_out_of_reach(w, version) and version.content.size > MIB)
    line = send_head(w, "GET", version)
    answer = line.getresponse()
    w.transfers.download = go_on_in_background(w, version, line, read)


@step(weight=4)
def read_on(w):
    """The client takes a third of the object, so that the server must go to the drives as they are now."""
    download = need(w.transfers.download)
    download.wanted_bytes = len(download.got) + download.version.content.size // 3
    w.shell.note(f"# The slow GET reads on to byte {download.wanted_bytes}.")
    if not wait_for(lambda: download.outcome.done() or len(download.got) >= download.wanted_bytes):
        raise Fault(Rule.CALM, "a slow download stands still", download.version)


@step(weight=1.5)
def finish_download(w):
    download = need(w.transfers.download)
    w.shell.note("# The slow GET reads to the end.")
    download.hurry.set()
    download.outcome.result()


def send_part(w, multipart, start, size):
    part = Content(multipart.version.content.name, size, start)
    query = multipart.query | {"partNumber": str(len(multipart.etags) + 1)}
    reply = w.store.send("PUT", multipart.version.path, query, body=part, may_fail=multipart.may_be_gone)
    multipart.etags.append(reply.headers.get("etag"))


@step(weight=3, key=KEYS)
def open_multipart(w, key):
    need(not w.transfers.multipart and w.ledger.has_room(FIRST_PART_BYTES))
    version = begin_version(w, key, FIRST_PART_BYTES + UPLOAD_BYTES[0])
    begun = w.store.send("POST", version.path, {"uploads": ""})
    w.transfers.multipart = Multipart(version, {"uploadId": begun.xml.findtext("UploadId")}, [])
    send_part(w, w.transfers.multipart, 0, FIRST_PART_BYTES)


@step(weight=2)
def complete_multipart(w):
    multipart, w.transfers.multipart = need(w.transfers.multipart), None
    version = multipart.version
    send_part(w, multipart, FIRST_PART_BYTES, UPLOAD_BYTES[0])
    parts = "".join(f"<Part><ETag>{etag}</ETag><PartNumber>{number}</PartNumber></Part>"
                    for number, etag in enumerate(multipart.etags, 1))
    reply = w.store.send("POST", version.path, multipart.query, may_fail=multipart.may_be_gone,
                         body=f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>")
    if succeeded(reply):
        end_version(w, version, reply)


def entries_of(rows):
    return [(row.findtext("Key"), row.findtext("VersionId")) for row in rows
            if row.tag in ("Contents", "Version", "DeleteMarker")]


def whole_listing(w, of):
    return set(entries_of(w.store.rows(BUCKET, *LISTINGS[of])))


def turn_page(w, listing, size):
    w.shell.note(f"# List the next {size} {listing.of} at {w.store.url}, with {listing.query}.")
    reply = w.store.get(BUCKET, listing.query | {"max-keys": str(size)})
    if not succeeded(reply):
        w.transfers.listing = None
        raise Fault(Rule.CALM, f"the next page of a listing is refused with {reply.status} {reply.code}", reply.body)
    listing.entries += entries_of(page := reply.xml)
    listing.lasting &= whole_listing(w, listing.of)
    markers = {name: page.findtext(element, "") for name, element in LISTINGS[listing.of][1].items()}
    listing.query = listing.query | markers if page.findtext("IsTruncated") == "true" else None


@step(weight=2, of=tuple(LISTINGS), size=(1, 2))
def begin_listing(w, of, size):
    need(not w.transfers.listing and len(entries := whole_listing(w, of)) > size)
    w.transfers.listing = Listing(of, LISTINGS[of][0], entries, [])
    turn_page(w, w.transfers.listing, size)


@step(weight=2)
def finish_listing(w):
    """What came or went between the pages may be listed or not."""
    listing, w.transfers.listing = need(w.transfers.listing), None
    listing.lasting &= whole_listing(w, listing.of)
    while listing.query:
        turn_page(w, listing, 1000)
    if len(set(listing.entries)) < len(listing.entries):
        raise Fault(Rule.TRUE, "a listing in pages repeats an entry", listing.entries[:20], listing.of)
    if missing := listing.lasting - set(listing.entries):
        raise Fault(Rule.TRUE, "a listing in pages skips an entry", missing, listing.of)


@observe
def erasures_and_restores_end_uploads(w, server, command):
    if w.transfers.upload and re.match("erase|policy apply", command):
        w.transfers.upload.is_awaited.set()
    if w.transfers.multipart and re.match("erase|policy apply|catalogue restore", command):
        w.transfers.multipart.may_be_gone = True


@watch
def note_excuses(w):
    for transfer in filter(None, (w.transfers.upload, w.transfers.download)):
        ended = {server for server, process in transfer.processes.items() if process.poll() is not None}
        has_lost_its_server = transfer.server in ended or transfer.server not in w.usable
        transfer.is_excused |= (has_lost_its_server or not w.must_serve or bool(ended and not w.promise.servers) or
                                is_out_of_reach(w, transfer.version))
        transfer.processes = {server: server.process for server in w.servers if server.runs}
    return ()


@check
def count_overlaps(w):
    """A step overlaps with what was open before it and still is."""
    transfers = w.transfers
    at_work = {kind: request for kind in ("upload", "download", "multipart", "listing")
               if (request := getattr(transfers, kind)) and not (isinstance(request, Transfer) and request.outcome.done())}
    w.overlaps.update(f"a step and an open {kind}" for kind in at_work.keys() & transfers.begun)
    transfers.begun = set(at_work)
    return ()


@check
def a_download_arrives_whole(w):
    transfer = w.transfers.download
    if not (transfer and transfer.outcome.done()):
        return
    got, version, w.transfers.download = transfer.got, transfer.version, None
    if not bytes(version.content).startswith(got):
        yield Fault(Rule.KEPT, "a slow download has other bytes", got[:200], str(version))
    elif len(got) < version.content.size and not transfer.is_excused and version.fate is not Fate.ERASED:
        yield Fault(Rule.CALM, "a slow download is cut", transfer.outcome.result() or len(got), str(version))


@at_end
def the_last_download_arrives_whole(w):
    if w.transfers.download:
        finish_download(w)
    yield from a_download_arrives_whole(w)
