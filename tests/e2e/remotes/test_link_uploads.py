"""Goal: an upload counts only with the ETag or checksum of its bytes, for links and for
`godwit cp`. A replica has all the headers of its source, or is reported as failed.

Method: a line to a Godwit hides its checksums, and changes its ETags.
"""
import http.client
import os
import re

import pytest

from rig.remotes.link_ends import Ends
from rig.util import eventually


@pytest.fixture(scope="module")
def ends():
    made = Ends()
    yield made
    made.close()


def without_checksum(answer):
    return answer.replace(b"x-amz-checksum-crc64nvme", b"x-hidden-checksum")


def with_wrong_etag(answer):
    return re.sub(rb'(?i)(etag: ")[0-9a-f]{32}"', rb"\g<1>" + b"0" * 32 + b'"',
                  without_checksum(answer))


@pytest.mark.parametrize("size", [10, 6 << 20])
def test_cp_compares_the_etag(ends, monkeypatch, tmp, size):
    _, there = ends.new_bucket()
    line = there.lines["plain"]
    with open(os.path.join(tmp, "file"), "wb") as file:
        file.write(bytes(size))

    def copy(change):
        monkeypatch.setattr(line, "change", change)
        return there.cli("cp", file.name, f"s3://{there.bucket['Bucket']}/k", "--part-size", "5MiB",
                         "--endpoint", f"http://127.0.0.1:{line.port}", check=False)

    result = copy(with_wrong_etag)
    assert result.returncode != 0 and b"the ETag of other bytes" in result.stderr
    assert copy(without_checksum).returncode == 0
    there.s3.put_bucket_encryption(**there.bucket, ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}]})
    assert copy(without_checksum).returncode == 0


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_link_compares_the_etag(ends, monkeypatch, remote):
    here, there = ends.new_bucket()
    here.link(remote)
    monkeypatch.setattr(there.lines[remote], "change", with_wrong_etag)
    here.upload("parts")
    eventually(lambda: "the ETag of other bytes" in here.state()["trouble"], timeout=120)
    assert there.keys() == []
    monkeypatch.setattr(there.lines[remote], "change", without_checksum)
    here.put("plain")
    here.put("secret", ServerSideEncryption="aws:kms")
    here.upload("secret parts", ServerSideEncryption="aws:kms")
    here.drain()
    assert there.keys() == here.keys()


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_an_object_with_many_headers_arrives_whole_or_fails(ends, monkeypatch, remote):
    """A Godwit takes 128 headers in a request, and a replica needs some of its own."""
    monkeypatch.setattr(http.client, "_MAXHEADERS", 200)
    here, there = ends.new_bucket()
    here.link(remote)
    fields = {f"f{n}": "v" for n in range(100)}
    here.put("many", Metadata=fields)
    eventually(lambda: here.head("many")["ReplicationStatus"] != "PENDING", timeout=120)
    assert there.head("many")["Metadata"].items() >= fields.items()
    most = {f"x-amz-meta-f{n}": "v" for n in range(121)}
    assert here.server.raw().request("PUT", here.bucket["Bucket"], "most", body=b"x",
                                     headers=most).status == 200
    eventually(lambda: here.head("most")["ReplicationStatus"] == "FAILED", timeout=120)
    assert there.keys() == ["many"] and "RequestHeaderSectionTooLarge" in here.state()["trouble"]
