"""What a store says that it holds, and what a client counts by listing."""

COUNTS = ("bytes", "objects", "versions", "delete_markers", "uploads",
          "upload_bytes")


def listed(raw, bucket, key=None, **query):
    reply = raw.get(bucket, key, query=query)
    assert reply.status == 200, reply
    root = reply.xml
    assert root.findtext("IsTruncated") == "false"
    return root


def recount(raw, bucket):
    """The counts of a bucket with at most 1,000 versions."""
    root = listed(raw, bucket, versions="")
    versions = root.findall("Version")
    uploads = listed(raw, bucket, uploads="").findall("Upload")
    parts = sum(int(size.text) for upload in uploads for size in listed(
        raw, bucket, upload.findtext("Key"),
        uploadId=upload.findtext("UploadId")).findall("Part/Size"))
    return dict(zip(COUNTS, (
        sum(int(v.findtext("Size")) for v in versions) + parts,
        sum(v.findtext("IsLatest") == "true" for v in versions) + len(uploads),
        len(versions), len(root.findall("DeleteMarker")), len(uploads),
        parts)))


def counts(line):
    """Those of a line of /-/usage."""
    return {name: line[name] for name in COUNTS}
