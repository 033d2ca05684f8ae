"""Multipart uploads by raw requests, and the ETag that they must get."""
import hashlib


def multi_etag(parts):
    joined = b"".join(hashlib.md5(p).digest() for p in parts)
    return f'"{hashlib.md5(joined).hexdigest()}-{len(parts)}"'


def complete_xml(parts):
    return ("<CompleteMultipartUpload>" + "".join(
        f"<Part><PartNumber>{n}</PartNumber><ETag>{e}</ETag>{more}</Part>"
        for n, e, more in parts) + "</CompleteMultipartUpload>").encode()


def create(raw, bucket, key, headers=()):
    reply = raw.request("POST", bucket, key, {"uploads": ""}, headers)
    assert reply.status == 200, reply
    root = reply.xml
    assert root.tag == "InitiateMultipartUploadResult"
    assert (root.findtext("Bucket"), root.findtext("Key")) == (bucket, key)
    return root.findtext("UploadId")


def complete(raw, bucket, key, upload, parts, headers=()):
    """@parts: (number, etag) or (number, etag, more XML)."""
    parts = [p if len(p) == 3 else (*p, "") for p in parts]
    return raw.request("POST", bucket, key, {"uploadId": upload}, headers,
                       complete_xml(parts))
