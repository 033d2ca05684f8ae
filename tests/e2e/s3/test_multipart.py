"""Goal: multipart uploads as AWS documents them. Method: boto3 for the ways
that go well, hand-made requests for newer headers and for refusals. Parts of a
few bytes go to a store with --part-min 1."""
import hashlib
import random
import time

import pytest

from rig.s3.multipart_calls import complete, create, multi_etag
from rig.s3.s3http import b64, CHECKSUMS, checksum, crc64nvme
from rig.server import Server
from rig.util import MIB, blob, etag, eventually, md5, refused

ON_DISK = True  # for tests/run.py


@pytest.fixture(scope="module")
def small_parts_server():
    """A store that takes parts of any size."""
    s = Server(flags=["--part-min", "1"])
    yield s
    s.close()


def put_part(raw, bucket, key, upload, number, body, headers=()):
    return raw.request("PUT", bucket, key, {"partNumber": str(number),
                                            "uploadId": upload},
                       headers, body)


def upload_all(s3, bucket, key, bodies, numbers=None):
    upload = s3.create_multipart_upload(Bucket=bucket, Key=key)["UploadId"]
    parts = []
    for number, body in zip(numbers or range(1, len(bodies) + 1), bodies):
        put = s3.upload_part(Bucket=bucket, Key=key, UploadId=upload,
                             PartNumber=number, Body=body)
        assert put["ETag"] == etag(body)
        parts.append({"PartNumber": number, "ETag": put["ETag"]})
    return upload, parts


def test_parts_make_one_object(s3, bucket):
    bodies = [blob(5 * MIB, 1), blob(5 * MIB + 7, 2), blob(6 * MIB, 3),
              blob(11, 4)]
    upload, parts = upload_all(s3, bucket, "k", bodies)
    with refused(404, "NoSuchKey"):  # nothing shows before completion
        s3.get_object(Bucket=bucket, Key="k")
    done = s3.complete_multipart_upload(
        Bucket=bucket, Key="k", UploadId=upload,
        MultipartUpload={"Parts": parts})
    assert done["ETag"] == multi_etag(bodies)
    assert done["Bucket"] == bucket and done["Key"] == "k"
    got = s3.get_object(Bucket=bucket, Key="k")
    whole = b"".join(bodies)
    assert got["Body"].read() == whole
    assert got["ETag"] == multi_etag(bodies)
    # A range over the border of two parts.
    first = 5 * MIB - 100
    got = s3.get_object(Bucket=bucket, Key="k",
                        Range=f"bytes={first}-{first + 70000}")
    assert got["Body"].read() == whole[first:first + 70001]
    listed = s3.list_objects_v2(Bucket=bucket)["Contents"]
    assert [(o["Size"], o["ETag"]) for o in listed] == [
        (len(whole), multi_etag(bodies))]
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


def test_metadata_of_create_is_the_objects(s3, bucket):
    upload = s3.create_multipart_upload(
        Bucket=bucket, Key="k", ContentType="text/x", Metadata={"a": "1"},
        CacheControl="no-cache")["UploadId"]
    part = s3.upload_part(Bucket=bucket, Key="k", UploadId=upload,
                          PartNumber=1, Body=b"x")
    s3.complete_multipart_upload(
        Bucket=bucket, Key="k", UploadId=upload, MultipartUpload={
            "Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    head = s3.head_object(Bucket=bucket, Key="k")
    assert head["ContentType"] == "text/x"
    assert head["Metadata"] == {"a": "1"}
    assert head["CacheControl"] == "no-cache"


def test_parts_in_any_order_with_gaps_and_put_again(s3, bucket):
    numbers = [9000, 3, 10000, 17]
    bodies = [blob(5 * MIB, n) for n in numbers]
    upload, parts = upload_all(s3, bucket, "k", bodies, numbers)
    # Part 3 put once more: the last one counts.
    again = blob(5 * MIB + 1, "again")
    put = s3.upload_part(Bucket=bucket, Key="k", UploadId=upload,
                         PartNumber=3, Body=again)
    by_number = dict(zip(numbers, bodies))
    by_number[3] = again
    tags = {p["PartNumber"]: p["ETag"] for p in parts}
    old = tags[3]
    listed = s3.list_parts(Bucket=bucket, Key="k", UploadId=upload)["Parts"]
    assert [p["PartNumber"] for p in listed] == sorted(numbers)
    with refused(400, "InvalidPart"):
        s3.complete_multipart_upload(
            Bucket=bucket, Key="k", UploadId=upload, MultipartUpload={
                "Parts": [{"PartNumber": 3, "ETag": old}]})
    tags[3] = put["ETag"]
    # One part is left out: it is not in the object.
    use = [3, 17, 10000]
    s3.complete_multipart_upload(
        Bucket=bucket, Key="k", UploadId=upload, MultipartUpload={
            "Parts": [{"PartNumber": n, "ETag": tags[n]} for n in use]})
    got = s3.get_object(Bucket=bucket, Key="k")
    assert got["Body"].read() == b"".join(by_number[n] for n in use)
    assert got["ETag"] == multi_etag([by_number[n] for n in use])


def test_upload_part_copy(s3, raw, bucket):
    source = blob(12 * MIB)
    s3.put_object(Bucket=bucket, Key="from", Body=source)
    upload = s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    ranges = [(0, 5 * MIB), (3 * MIB + 5, 5 * MIB + 4), (12 * MIB - 10, 10)]
    parts = []
    for number, (first, count) in enumerate(ranges, 1):
        done = s3.upload_part_copy(
            Bucket=bucket, Key="k", UploadId=upload, PartNumber=number,
            CopySource={"Bucket": bucket, "Key": "from"},
            CopySourceRange=f"bytes={first}-{first + count - 1}")
        assert done["CopyPartResult"]["ETag"] == etag(
            source[first:first + count])
        parts.append({"PartNumber": number,
                      "ETag": done["CopyPartResult"]["ETag"]})
    whole = s3.upload_part_copy(
        Bucket=bucket, Key="k", UploadId=upload, PartNumber=4,
        CopySource={"Bucket": bucket, "Key": "from"})
    assert whole["CopyPartResult"]["ETag"] == etag(source)
    # Part 3 is too small to stand in the middle.
    with refused(400, "EntityTooSmall"):
        s3.complete_multipart_upload(
            Bucket=bucket, Key="k", UploadId=upload, MultipartUpload={
                "Parts": parts + [{"PartNumber": 4,
                                   "ETag": etag(source)}]})
    s3.complete_multipart_upload(Bucket=bucket, Key="k", UploadId=upload,
                                 MultipartUpload={"Parts": parts})
    want = b"".join(source[f:f + c] for f, c in ranges)
    s3.delete_object(Bucket=bucket, Key="from")
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == want


def test_upload_part_copy_refusals(s3, raw, bucket):
    s3.put_object(Bucket=bucket, Key="from", Body=blob(6 * MIB))
    upload = create(raw, bucket, "k")
    for text in ("bytes=0-99999999", "bytes=5-2", "bytes=-5", "bytes=0-",
                 "0-5", "bytes=6291456-6291460"):
        reply = put_part(raw, bucket, "k", upload, 1, b"", {
            "x-amz-copy-source": f"/{bucket}/from",
            "x-amz-copy-source-range": text})
        assert (reply.status, reply.code) in (
            (400, "InvalidArgument"), (416, "InvalidRange"),
            (400, "InvalidRequest")), text
    reply = put_part(raw, bucket, "k", upload, 1, b"", {
        "x-amz-copy-source": f"/{bucket}/none"})
    assert (reply.status, reply.code) == (404, "NoSuchKey")


def test_list_parts_pages(s3, small_parts_server, bucket_of):
    s3 = small_parts_server.client()
    raw = small_parts_server.raw()
    bucket = bucket_of(small_parts_server)
    upload = create(raw, bucket, "k")
    for number in range(1, 26):
        assert put_part(raw, bucket, "k", upload, number,
                        b"x" * number).status == 200
    got = []
    marker = 0
    while True:
        page = s3.list_parts(Bucket=bucket, Key="k", UploadId=upload,
                             MaxParts=10, PartNumberMarker=marker)
        got += [(p["PartNumber"], p["Size"], p["ETag"])
                for p in page["Parts"]]
        assert page["MaxParts"] == 10 and page["UploadId"] == upload
        if not page["IsTruncated"]:
            break
        marker = page["NextPartNumberMarker"]
        assert marker == got[-1][0]
    assert got == [(n, n, etag(b"x" * n)) for n in range(1, 26)]


def test_list_uploads_pages_prefix_and_delimiter(s3, raw, bucket):
    uploads = []
    for key in ("a", "a", "b/1", "b/2", "c", "ü &"):
        uploads.append((key, create(raw, bucket, key)))
    got = []
    markers = {}
    while True:
        page = s3.list_multipart_uploads(Bucket=bucket, MaxUploads=2,
                                         **markers)
        got += [(u["Key"], u["UploadId"]) for u in page["Uploads"]]
        if not page["IsTruncated"]:
            break
        markers = {"KeyMarker": page["NextKeyMarker"],
                   "UploadIdMarker": page["NextUploadIdMarker"]}
    assert sorted(got) == sorted(uploads)
    assert [k for k, _ in got] == [k for k, _ in uploads]
    page = s3.list_multipart_uploads(Bucket=bucket, Prefix="b/")
    assert [u["Key"] for u in page["Uploads"]] == ["b/1", "b/2"]
    page = s3.list_multipart_uploads(Bucket=bucket, Delimiter="/")
    assert [p["Prefix"] for p in page["CommonPrefixes"]] == ["b/"]
    assert [u["Key"] for u in page["Uploads"]] == ["a", "a", "c", "ü &"]
    for key, upload in uploads:
        s3.abort_multipart_upload(Bucket=bucket, Key=key, UploadId=upload)
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)
    s3.delete_bucket(Bucket=bucket)


def test_uploads_of_a_key_are_listed_in_the_order_of_time(s3, bucket):
    made = []
    for _ in range(8):
        made.append(s3.create_multipart_upload(Bucket=bucket,
                                               Key="k")["UploadId"])
        time.sleep(0.002)
    pages = s3.get_paginator("list_multipart_uploads").paginate(
        Bucket=bucket, PaginationConfig={"PageSize": 3})
    assert [u["UploadId"] for p in pages for u in p["Uploads"]] == made
    # A page goes on behind an upload that has ended meanwhile.
    s3.abort_multipart_upload(Bucket=bucket, Key="k", UploadId=made[3])
    page = s3.list_multipart_uploads(Bucket=bucket, KeyMarker="k", UploadIdMarker=made[3])
    assert [u["UploadId"] for u in page["Uploads"]] == made[4:]


def test_abort_and_unknown_uploads(s3, raw, bucket):
    upload, _ = upload_all(s3, bucket, "k", [blob(100)])
    assert raw.request("DELETE", bucket, "k",
                       {"uploadId": upload}).status == 204
    for bad in (upload, "nonsense", "", "x" * 2000, "../../etc"):
        for reply in (
                raw.request("DELETE", bucket, "k", {"uploadId": bad}),
                raw.request("GET", bucket, "k", {"uploadId": bad}),
                put_part(raw, bucket, "k", bad, 1, b"x"),
                complete(raw, bucket, "k", bad, [(1, etag(b"x"))])):
            assert (reply.status, reply.code) == (404, "NoSuchUpload"), (
                bad, reply)
    # An upload belongs to its key.
    upload = create(raw, bucket, "k")
    reply = put_part(raw, bucket, "other", upload, 1, b"x")
    assert (reply.status, reply.code) == (404, "NoSuchUpload")


def test_uploads_go_with_their_bucket(s3, bucket):
    uploads = [s3.create_multipart_upload(Bucket=bucket, Key=k)["UploadId"]
               for k in ("a", "a", "b")]
    s3.upload_part(Bucket=bucket, Key="a", UploadId=uploads[0], PartNumber=1,
                   Body=blob(100000))
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    with refused(409, "BucketNotEmpty"):
        s3.delete_bucket(Bucket=bucket)
    assert len(s3.list_multipart_uploads(Bucket=bucket)["Uploads"]) == 3
    s3.delete_object(Bucket=bucket, Key="k")
    s3.delete_bucket(Bucket=bucket)
    s3.create_bucket(Bucket=bucket)
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


def test_complete_refuses_wrong_lists(s3, raw, bucket):
    bodies = [blob(5 * MIB, 1), blob(5 * MIB, 2), blob(10, 3)]
    upload, parts = upload_all(s3, bucket, "k", bodies)
    tags = [p["ETag"] for p in parts]
    small = put_part(raw, bucket, "k", upload, 7, b"small")
    cases = [
        ([(1, tags[0]), (2, '"' + "0" * 32 + '"')], "InvalidPart", "2"),
        ([(1, tags[0]), (5, tags[1])], "InvalidPart", "5"),
        ([(2, tags[1]), (1, tags[0])], "InvalidPartOrder", None),
        ([(1, tags[0]), (1, tags[0])], "InvalidPartOrder", None),
        ([(1, tags[0]), (3, tags[2]), (7, small.headers["etag"])],
         "EntityTooSmall", "3"),
        ([], "MalformedXML", None),
    ]
    for wanted, code, part in cases:
        reply = complete(raw, bucket, "k", upload, wanted)
        assert (reply.status, reply.code) == (400, code), (wanted, reply)
        assert reply.xml.findtext("PartNumber") == part
        if code == "EntityTooSmall":
            assert reply.xml.findtext("ProposedSize") == "10"
            assert reply.xml.findtext("MinSizeAllowed") == str(5 * MIB)
    for body in (b"", b"<", b"<X/>", b"<CompleteMultipartUpload>",
                 b"<CompleteMultipartUpload><Part><PartNumber>x</PartNumber>"
                 b"<ETag>1</ETag></Part></CompleteMultipartUpload>",
                 b"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
                 b"</Part></CompleteMultipartUpload>"):
        reply = raw.request("POST", bucket, "k", {"uploadId": upload},
                            body=body)
        assert reply.status == 400 and reply.code in (
            "MalformedXML", "InvalidRequest", "MissingRequestBodyError",
            "InvalidArgument"), (body, reply)
    # All that changed nothing: the right list still completes.
    reply = complete(raw, bucket, "k", upload, [(1, tags[0]), (2, tags[1]),
                                               (3, tags[2])])
    assert reply.status == 200 and reply.xml.findtext(
        "ETag") == multi_etag(bodies)
    # ETags without quotes are taken too; the upload is gone now.
    reply = complete(raw, bucket, "k", upload, [(1, tags[0].strip('"'))])
    assert reply.status in (200, 404), reply
    assert s3.head_object(Bucket=bucket, Key="k")["ETag"] == multi_etag(
        bodies)


def test_part_numbers_out_of_bounds_are_refused(raw, bucket):
    upload = create(raw, bucket, "k")
    for number in ("0", "-1", "10001", "x", "", "1x", "99999999999999999999"):
        reply = put_part(raw, bucket, "k", upload, number, b"x")
        assert (reply.status, reply.code) == (400, "InvalidArgument"), number
    assert put_part(raw, bucket, "k", upload, 10000, b"x").status == 200


def test_get_and_head_by_part_number(s3, raw, small_parts_server, bucket_of):
    raw = small_parts_server.raw()
    s3 = small_parts_server.client()
    bucket = bucket_of(small_parts_server)
    bodies = [blob(70001, 1), blob(3, 2), blob(100000, 3)]
    upload, parts = upload_all(s3, bucket, "k", bodies, [2, 5, 9])
    s3.complete_multipart_upload(Bucket=bucket, Key="k", UploadId=upload,
                                 MultipartUpload={"Parts": parts})
    start = 0
    total = sum(map(len, bodies))
    for index, body in enumerate(bodies, 1):
        reply = raw.get(bucket, "k", query={"partNumber": str(index)})
        assert reply.status == 206, reply
        assert reply.body == body
        assert reply.headers["x-amz-mp-parts-count"] == "3"
        assert reply.headers["content-range"] == (
            f"bytes {start}-{start + len(body) - 1}/{total}")
        head = raw.head(bucket, "k", query={"partNumber": str(index)})
        assert head.status == 206
        assert head.headers["content-length"] == str(len(body))
        assert head.headers["x-amz-mp-parts-count"] == "3"
        start += len(body)
    reply = raw.get(bucket, "k", query={"partNumber": "4"})
    assert (reply.status, reply.code) == (416, "InvalidPartNumber")
    for bad in ("0", "-1", "x", "10001"):
        reply = raw.get(bucket, "k", query={"partNumber": bad})
        assert (reply.status, reply.code) == (400, "InvalidArgument"), bad
    reply = raw.get(bucket, "k", {"Range": "bytes=0-1"},
                    {"partNumber": "1"})
    assert (reply.status, reply.code) == (400, "InvalidRequest")
    # An object that was one PUT has one part.
    s3.put_object(Bucket=bucket, Key="one", Body=b"abc")
    reply = raw.get(bucket, "one", query={"partNumber": "1"})
    assert reply.status in (200, 206) and reply.body == b"abc"
    assert raw.get(bucket, "one",
                   query={"partNumber": "2"}).status == 416


def test_empty_parts(s3, raw, bucket):
    """An upload of nothing, and one whose last part is empty."""
    for key, bodies in ("nothing", [b""]), ("end", [blob(5 * MIB, 4), b""]):
        upload, parts = upload_all(s3, bucket, key, bodies)
        s3.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=upload,
                                     MultipartUpload={"Parts": parts})
        whole = b"".join(bodies)
        assert raw.get(bucket, key).body == whole
        for ask in raw.get, raw.head:
            reply = ask(bucket, key, {"x-amz-checksum-mode": "ENABLED"},
                        {"partNumber": str(len(bodies))})
            assert (reply.status, reply.body) == (200, b"")
            assert reply.headers["content-length"] == "0"
            assert "content-range" not in reply.headers
            assert reply.headers["x-amz-mp-parts-count"] == str(len(bodies))
            assert reply.headers.get("x-amz-checksum-crc64nvme") in (
                None, checksum("crc64nvme", b"")), "that of the part"
        s3.copy_object(Bucket=bucket, Key="copy", ChecksumAlgorithm="SHA256",
                       CopySource={"Bucket": bucket, "Key": key})
        assert raw.get(bucket, "copy").body == whole


def test_many_small_parts(small_parts_server, bucket_of):
    """The whole range of numbers, a few hundred of them."""
    raw = small_parts_server.raw()
    bucket = bucket_of(small_parts_server)
    upload = create(raw, bucket, "k")
    conn = raw.connect()
    numbers = sorted({1, 10000, *random.Random(1).sample(range(2, 10000),
                                                         300)})
    parts = []
    bodies = []
    for number in numbers:
        body = blob(number % 9000, number)
        reply = raw.request("PUT", bucket, "k",
                            {"partNumber": str(number), "uploadId": upload},
                            body=body, connection=conn)
        assert reply.status == 200
        parts.append((number, reply.headers["etag"]))
        bodies.append(body)
    conn.close()
    reply = complete(raw, bucket, "k", upload, parts)
    assert reply.status == 200, reply
    got = raw.get(bucket, "k")
    assert got.body == b"".join(bodies)
    assert got.headers["etag"] == multi_etag(bodies)
    first = sum(map(len, bodies[:100])) - 50
    part = raw.get(bucket, "k", {"Range": f"bytes={first}-{first + 30000}"})
    assert part.body == got.body[first:first + 30001]


@pytest.mark.parametrize("algorithm", sorted(CHECKSUMS))
def test_composite_checksums(small_parts_server, bucket_of, algorithm):
    if algorithm == "crc64nvme":
        kind = "FULL_OBJECT"  # the only kind that it has
    else:
        kind = "COMPOSITE"
    raw = small_parts_server.raw()
    bucket = bucket_of(small_parts_server)
    name = f"x-amz-checksum-{algorithm}"
    upload = create(raw, bucket, "k", {
        "x-amz-checksum-algorithm": algorithm.upper(),
        "x-amz-checksum-type": kind})
    bodies = [blob(3000, 1), blob(70000, 2), blob(9, 3)]
    parts = []
    element = f"Checksum{algorithm.upper()}"
    for number, body in enumerate(bodies, 1):
        value = checksum(algorithm, body)
        reply = put_part(raw, bucket, "k", upload, number, body,
                         {name: value})
        assert reply.status == 200, reply
        assert reply.headers[name] == value
        parts.append((number, reply.headers["etag"],
                      f"<{element}>{value}</{element}>"))
    wrong = list(parts)
    bad = checksum(algorithm, b"other")
    wrong[1] = (2, parts[1][1], f"<{element}>{bad}</{element}>")
    reply = complete(raw, bucket, "k", upload, wrong)
    assert (reply.status, reply.code) == (400, "InvalidPart"), reply
    reply = complete(raw, bucket, "k", upload, parts)
    assert reply.status == 200, reply
    if kind == "COMPOSITE":
        joined = b"".join(CHECKSUMS[algorithm](b) for b in bodies)
        want = checksum(algorithm, joined) + "-3"
    else:
        want = checksum(algorithm, b"".join(bodies))
    root = reply.xml
    assert root.findtext(element) == want
    head = raw.head(bucket, "k", {"x-amz-checksum-mode": "ENABLED"})
    assert head.headers[name] == want
    assert head.headers["x-amz-checksum-type"] == kind
    assert name not in raw.head(bucket, "k").headers
    for number, body in enumerate(bodies, 1):
        reply = raw.get(bucket, "k", {"x-amz-checksum-mode": "ENABLED"},
                        {"partNumber": str(number)})
        assert reply.headers[name] == checksum(algorithm, body)


@pytest.mark.parametrize("algorithm", ("crc32", "crc32c", "crc64nvme"))
def test_full_object_checksums(small_parts_server, bucket_of, algorithm):
    raw = small_parts_server.raw()
    bucket = bucket_of(small_parts_server)
    name = f"x-amz-checksum-{algorithm}"
    bodies = [blob(5000, 1), blob(1, 2), blob(66000, 3), blob(7, 4)]
    whole = b"".join(bodies)
    want = checksum(algorithm, whole)
    for given, status in (({}, 200), ({name: want}, 200),
                          ({name: checksum(algorithm, b"no")}, 400)):
        upload = create(raw, bucket, "k", {
            "x-amz-checksum-algorithm": algorithm.upper(),
            "x-amz-checksum-type": "FULL_OBJECT"})
        parts = []
        for number, body in enumerate(bodies, 1):
            reply = put_part(raw, bucket, "k", upload, number, body,
                             {name: checksum(algorithm, body)})
            assert reply.status == 200, reply
            parts.append((number, reply.headers["etag"]))
        reply = complete(raw, bucket, "k", upload, parts,
                         {"x-amz-checksum-type": "COMPOSITE"})
        assert (reply.status, reply.code) == (400, "BadDigest")
        reply = complete(raw, bucket, "k", upload, parts,
                         {**given, "x-amz-checksum-type": "FULL_OBJECT"})
        assert reply.status == status, reply
        if status != 200:
            assert reply.code == "BadDigest"
            continue
        assert reply.xml.findtext(f"Checksum{algorithm.upper()}") == want
        head = raw.head(bucket, "k", {"x-amz-checksum-mode": "ENABLED"})
        assert head.headers[name] == want
        assert head.headers["x-amz-checksum-type"] == "FULL_OBJECT"


def test_parts_have_the_checksum_of_their_upload(raw, bucket):
    upload = create(raw, bucket, "k", {"x-amz-checksum-algorithm": "SHA256"})
    reply = put_part(raw, bucket, "k", upload, 1, b"x",
                     {"x-amz-checksum-crc32": checksum("crc32", b"x")})
    assert (reply.status, reply.code) == (400, "InvalidRequest")
    # One that comes without gets it here.
    reply = put_part(raw, bucket, "k", upload, 1, b"x")
    want = checksum("sha256", b"x")
    assert reply.headers["x-amz-checksum-sha256"] == want
    reply = complete(raw, bucket, "k", upload, [
        (1, reply.headers["etag"],
         f"<ChecksumSHA256>{want}</ChecksumSHA256>")])
    assert reply.status == 200, reply


def test_full_object_checksum_of_a_hash_is_refused(raw, bucket):
    for algorithm in ("SHA1", "SHA256"):
        reply = raw.request("POST", bucket, "k", {"uploads": ""}, {
            "x-amz-checksum-algorithm": algorithm,
            "x-amz-checksum-type": "FULL_OBJECT"})
        assert (reply.status, reply.code) == (400, "InvalidRequest")
    reply = raw.request("POST", bucket, "k", {"uploads": ""}, {
        "x-amz-checksum-algorithm": "CRC64NVME",
        "x-amz-checksum-type": "COMPOSITE"})
    assert (reply.status, reply.code) == (400, "InvalidRequest")
    reply = raw.request("POST", bucket, "k", {"uploads": ""}, {
        "x-amz-checksum-algorithm": "MD4"})
    assert (reply.status, reply.code) == (400, "InvalidRequest")


def test_wrong_part_checksum_is_refused(raw, bucket):
    upload = create(raw, bucket, "k")
    reply = put_part(raw, bucket, "k", upload, 1, b"abc", {
        "x-amz-checksum-crc32": checksum("crc32", b"abd")})
    assert (reply.status, reply.code) == (400, "BadDigest")
    reply = put_part(raw, bucket, "k", upload, 1, b"abc", {
        "Content-MD5": b64(hashlib.md5(b"abd").digest())})
    assert (reply.status, reply.code) == (400, "BadDigest")
    root = raw.request("GET", bucket, "k", {"uploadId": upload}).xml
    assert not root.findall("Part")


def test_conditional_complete(s3, raw, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"there")
    upload, parts = upload_all(s3, bucket, "k", [b"new"])
    parts = [(p["PartNumber"], p["ETag"]) for p in parts]
    reply = complete(raw, bucket, "k", upload, parts,
                     {"If-None-Match": "*"})
    assert (reply.status, reply.code) == (412, "PreconditionFailed")
    assert raw.get(bucket, "k").body == b"there"
    reply = complete(raw, bucket, "k", upload, parts,
                     {"If-Match": etag(b"there")})
    assert reply.status == 200, reply
    assert raw.get(bucket, "k").body == b"new"


def test_uploads_outlive_a_restart(make_server):
    s = make_server()
    client = s.client()
    client.create_bucket(Bucket="bkt")
    bodies = [blob(5 * MIB, 1), blob(70000, 2)]
    upload, parts = upload_all(client, "bkt", "k", bodies)
    s.restart(kill=True)
    listed = client.list_parts(Bucket="bkt", Key="k", UploadId=upload)["Parts"]
    assert [p["Size"] for p in listed] == [5 * MIB, 70000]
    client.complete_multipart_upload(Bucket="bkt", Key="k", UploadId=upload,
                                     MultipartUpload={"Parts": parts})
    s.restart(kill=True)
    assert client.get_object(Bucket="bkt",
                             Key="k")["Body"].read() == b"".join(bodies)


def test_expired_uploads_are_aborted(make_server):
    s = make_server("--gc-interval", "200ms")
    client = s.client()
    client.create_bucket(Bucket="bkt")
    upload, _ = upload_all(client, "bkt", "k", [blob(MIB)])
    # Only now may the upload expire, however long its part took.
    s.flags += ["--upload-expiry", "500ms"]
    client = s.restart().client()
    eventually(lambda: "Uploads" not in client.list_multipart_uploads(
        Bucket="bkt"), what="the end of an abandoned upload")
    with refused(404, "NoSuchUpload"):
        client.upload_part(Bucket="bkt", Key="k", UploadId=upload,
                           PartNumber=2, Body=b"x")


def test_copy_of_a_multipart_object(s3, raw, bucket):
    bodies = [blob(5 * MIB, 1), blob(100000, 2)]
    upload, parts = upload_all(s3, bucket, "from", bodies)
    s3.complete_multipart_upload(Bucket=bucket, Key="from", UploadId=upload,
                                 MultipartUpload={"Parts": parts})
    s3.copy_object(Bucket=bucket, Key="to",
                   CopySource={"Bucket": bucket, "Key": "from"})
    s3.delete_object(Bucket=bucket, Key="from")
    got = s3.get_object(Bucket=bucket, Key="to")
    assert got["Body"].read() == b"".join(bodies)
    # AWS gives the copy a plain MD5; shared data may keep the source's tag.
    assert got["ETag"] in (multi_etag(bodies), etag(b"".join(bodies)))
    assert md5(b"") and crc64nvme(b"") == 0


def test_an_older_object_with_the_same_bytes_completes_no_aborted_upload(raw, bucket):
    def upload(headers):
        upload_id = create(raw, bucket, "k", headers)
        raw.request("PUT", bucket, "k", {"uploadId": upload_id, "partNumber": "1"}, body=b"same")
        return upload_id

    parts = [(1, etag(b"same"))]
    first = upload({})
    assert complete(raw, bucket, "k", first, parts).status == 200
    time.sleep(0.002)  # dates are whole milliseconds
    second = upload({"x-amz-meta-state": "new"})
    assert raw.request("DELETE", bucket, "k", {"uploadId": second}).status == 204
    assert complete(raw, bucket, "k", second, parts).code == "NoSuchUpload"
    assert complete(raw, bucket, "k", first, parts).status == 200


def test_a_newer_object_with_the_same_bytes_completes_no_aborted_upload(raw, bucket):
    aborted, other = (create(raw, bucket, "k", {"x-amz-meta-by": name}) for name in "ab")
    for upload_id in aborted, other:
        raw.request("PUT", bucket, "k", {"uploadId": upload_id, "partNumber": "1"}, body=b"same")
    assert raw.request("DELETE", bucket, "k", {"uploadId": aborted}).status == 204
    statuses = [complete(raw, bucket, "k", u, [(1, etag(b"same"))]).status for u in (other, aborted, other)]
    assert statuses == [200, 404, 200]
