"""How real programs write and read, at a store of any make."""
import concurrent.futures
import pathlib
import random
import shlex

from model import peers
from model.ledger import Content
from model.machines import succeeded
from model.rules import Fault, Rule, need
from rig.s3.s3http import checksum
from rig.util import MIB

TOOLS = ("boto3", "aws")
LARGE_MIB = (9, 40)  # just above the sizes from which AWS's tools and godwit cp send parts
PART_BYTES = 8 * MIB
CROWD_SIZE = 1100  # more than a page of a listing
# A history's line has no room for spaces, so it names these by a word.
ODD_NAMES = {"spaces": "report (final) + copy.txt", "signs": "50%25 <a&b>'s?x=1#2", "unicode": "Zoë/日本語😀",
             "long": "/".join(["long" * 50] * 4)}


def need_tool(tool):
    need(tool != "aws" or peers.find("aws"))


def aws(store, *words):
    env = {"AWS_ACCESS_KEY_ID": store.keys[0], "AWS_SECRET_ACCESS_KEY": store.keys[1], "AWS_REGION": "us-east-1",
           "AWS_EC2_METADATA_DISABLED": "true"}
    trust = ["--ca-bundle", store.ca] if store.ca else []
    result = store.shell.run(shlex.join([peers.find("aws"), "--endpoint-url", store.url, *trust, *words]), env)
    if not result.ok:
        raise Fault(Rule.CALM, "AWS's command line fails", result.err)


def upload_as_boto3(store, path, content):
    """Sends what upload_file does since boto3 1.36: parts of 8 MiB, each with its CRC32. Debian's boto3 is older."""
    begun = store.send("POST", path, {"uploads": ""}, {"x-amz-checksum-algorithm": "CRC32"})
    upload, parts = {"uploadId": begun.xml.findtext("UploadId")}, ""
    for number, start in enumerate(range(0, content.size, PART_BYTES), 1):
        part = Content(content.name, min(PART_BYTES, content.size - start), start)
        crc = checksum("crc32", bytes(part))
        reply = store.send("PUT", path, {**upload, "partNumber": str(number)},
                           {"x-amz-sdk-checksum-algorithm": "CRC32", "x-amz-checksum-crc32": crc}, part)
        parts += (f"<Part><ETag>{reply.headers['etag']}</ETag><PartNumber>{number}</PartNumber>"
                  f"<ChecksumCRC32>{crc}</ChecksumCRC32></Part>")
    store.send("POST", path, upload, body=f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>")


def upload(store, path, content, tool):
    if content.size < PART_BYTES:
        store.send("PUT", path, body=content)
    elif tool == "boto3":
        upload_as_boto3(store, path, content)
    else:
        aws(store, "s3", "cp", store.shell.write("upload", content), f"s3://{path}")


def downloaded():
    """Takes away the file "download", and returns its bytes."""
    path = pathlib.Path("download")
    data = path.read_bytes()
    path.unlink()
    return data


def write_crowd(store, paths, headers=()):
    """Writes a byte to each of the @paths, in no order."""
    store.shell.note(f"# Write a byte to each of the {len(paths)} paths from {store.url}/{paths[0]} to {paths[-1]}.")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for reply in pool.map(lambda path: store.request("PUT", path, headers=headers, body=b"x"),
                              random.Random(paths[0]).sample(paths, len(paths))):
            if not succeeded(reply):
                raise Fault(Rule.CALM, f"a request is refused with {reply.status} {reply.code}", reply.body,
                            ends_history=True)


def send_tag(store, path, query, value):
    store.send("PUT", path, {"tagging": "", **query},
               body=f"<Tagging><TagSet><Tag><Key>k</Key><Value>{value}</Value></Tag></TagSet></Tagging>")


def tag_of(store, path, query=None):
    reply = store.get(path, {"tagging": "", **(query or {})})
    return reply.xml.findtext("TagSet/Tag/Value") if succeeded(reply) and b"<Tagging" in reply.body[:200] else None


def locks_of(reply):
    """Returns whether a GET or HEAD shows a legal hold, and whether it shows a retention."""
    return reply.headers.get("x-amz-object-lock-legal-hold") == "ON", "x-amz-object-lock-mode" in reply.headers


def faults_of_reading(store, path, query, content):
    """A client that reads a range, or verifies a checksum, must find the same bytes as one that does not."""
    data, about = bytes(content), f"{path} ({content.name})"
    given = store.request("HEAD", path, query, {"x-amz-checksum-mode": "ENABLED"}).headers.get("x-amz-checksum-crc32")
    if given and "-" not in given and given != checksum("crc32", data):
        yield Fault(Rule.TRUE, "an object's checksum is not that of its bytes", given, about)
    if not data:
        return
    middle = PART_BYTES if len(data) > PART_BYTES else len(data) // 2
    first, last = max(0, middle - 40), middle + 40
    reply = store.request("GET", path, query, {"range": f"bytes={first}-{last}"})
    if (reply.status, reply.body) != (206, data[first:last + 1]):
        yield Fault(Rule.KEPT, "a range of an object cannot be read", f"{reply.status} {reply.code}", about)
