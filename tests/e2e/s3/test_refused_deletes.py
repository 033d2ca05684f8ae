"""Goal: a deletion that is unclear, altered or declined deletes nothing.

Method: each request or command names the one object of a bucket, which must be there afterwards.
"""
import base64
import hashlib

import pytest

from rig.server import GODWIT
from rig.terminal import on_terminal

KEY = "folder/kept"


@pytest.fixture
def is_there(raw, bucket):
    assert raw.put(bucket, KEY, b"kept").status == 200
    return lambda: raw.head(bucket, KEY).status == 200


def delete_many(raw, bucket, entry, headers=(), **more):
    body = f"<Delete><Object>{entry}</Object></Delete>".encode()
    md5 = base64.b64encode(hashlib.md5(body).digest()).decode()
    return raw.request("POST", bucket, query={"delete": ""}, body=body,
                       headers={"content-md5": md5, **dict(headers)}, **more)


@pytest.mark.parametrize("header, value, code", [
    ("if-none-match", "*", "NotImplemented"),
    ("x-amz-if-match-size", "5", "NotImplemented"),
    ("x-amz-if-match-last-modified-time", "Sat, 01 Jan 2000 00:00:00 GMT", "NotImplemented"),
    ("if-match", "e" * 300, "PreconditionFailed"),
    ("x-amz-bypass-governance-retention", "yes", "InvalidArgument")], ids=lambda text: text[:20])
def test_no_condition_is_ignored(raw, bucket, is_there, header, value, code):
    assert raw.request("DELETE", bucket, KEY, headers={header: value}).code == code
    assert is_there()


@pytest.mark.parametrize("fault, code", [
    ({"payload": hashlib.sha256(b"another list").hexdigest()}, "XAmzContentSHA256Mismatch"),
    ({"headers": {"x-amz-checksum-crc32": "AAAAAA=="}}, "BadDigest"),
    ({"headers": {"content-md5": "AAAA"}}, "InvalidDigest")])
def test_a_list_of_keys_must_be_the_one_that_was_sent(raw, bucket, is_there, fault, code):
    assert delete_many(raw, bucket, f"<Key>{KEY}</Key>", **fault).code == code
    assert is_there()
    assert delete_many(raw, bucket, f"<Key>{KEY}</Key>").status == 200 and not is_there()


def test_an_etag_that_no_object_can_have_matches_none(raw, bucket, is_there):
    reply = delete_many(raw, bucket, f"<Key>{KEY}</Key><ETag>{'e' * 100}</ETag>")
    assert reply.xml.findtext("Error/Code") == "PreconditionFailed", reply
    assert is_there()


@pytest.mark.parametrize("line, says", [
    ("s3://{}", "is a bucket"), ("-r s3://", "bucket"),
    ("-r --bucket s3://{}/folder/", "without a key")])
def test_rm_does_not_guess_what_is_meant(server, bucket, is_there, line, says):
    done = server.cli("rm", *line.format(bucket).split(), check=False, text=True)
    assert done.returncode != 0 and says in done.stderr, done
    assert is_there()


def test_rm_asks_a_person_before_it_removes_a_folder(server, bucket, is_there):
    access, secret = server.credentials
    for answer, removes in (b"\n", False), (b"n\n", False), (b"y\n", True):
        status, shown = on_terminal(answer, [GODWIT, "rm", "-r", f"s3://{bucket}/folder/"],
                                    GODWIT_ENDPOINT=server.endpoint, AWS_ACCESS_KEY_ID=access,
                                    AWS_SECRET_ACCESS_KEY=secret)
        assert b"everything below it?" in shown
        assert (status == 0, is_there()) == (removes, not removes)
