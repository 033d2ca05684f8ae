"""Goal: mv keeps its source if the target has dropped bytes, tags or encryption, and names what it could not
verify. No command says that it has copied tags that are missing.

Method: the target is the same store, behind relays with the habits of others.
"""
import re

import pytest

from rig.remotes import disguises


class Faithful(disguises.Plain):
    headers = {"x-amz-request-id": "1"}


class DropsTags(Faithful):
    def answer(self, request):
        return "tagging" in request.query and disguises.error(501, "NotImplemented")


class HidesTags(Faithful):
    def answer(self, request):
        return "tagging" in request.query and disguises.error(403, "AccessDenied")

    def edit(self, request, headers, body):
        headers.pop("x-amz-tagging-count", None)
        return body


class AddsSystemTag(Faithful):
    def edit(self, request, headers, body):
        return body.replace(b"<TagSet>", b"<TagSet><Tag><Key>aws:createdBy</Key><Value>me</Value></Tag>")


class Truncates(Faithful):
    def edit(self, request, headers, body):
        if request.command == "HEAD":
            headers["content-length"] = "1"
        return body


class Echoes(Faithful):
    """Like rclone, it repeats the headers of the upload."""

    headers = Faithful.headers | {"x-amz-content-sha256": "UNSIGNED-PAYLOAD"}


class ListsByAge(Faithful):
    def answer(self, request):
        if "list-type" not in request.query:
            return None
        is_first = "continuation-token" not in request.query
        more = "<IsTruncated>true</IsTruncated><NextContinuationToken>2</NextContinuationToken>" * is_first
        return 200, (f"<ListBucketResult><Contents><Key>copy{'-older' * is_first}</Key><Size>4</Size><ETag>e</ETag>"
                     f"<LastModified>2020-01-01T00:00:00Z</LastModified></Contents>{more}</ListBucketResult>").encode()


@pytest.mark.parametrize("command,side,disguise,status,pattern", [
    ("mv", "to", Faithful, 0, r"\Agodwit mv: metadata and tags were copied"),
    ("mv", "to", ListsByAge, 0, "tags were copied"),
    ("mv", "from", AddsSystemTag, 0, "tags were copied"),
    ("mv", "to", DropsTags, 1, "not removed.*lacks its tags"),
    ("mv", "to", disguises.B2, 1, "not removed.*lacks its tags"),
    ("mv", "to", Truncates, 1, "not removed.*other bytes"),
    ("mv", "to", Echoes, 1, "not removed.*in the clear"),
    ("mv", "to", HidesTags, 0, "tags .* could not be verified\n.*metadata was copied"),
    ("mv", "from", HidesTags, 0, "tags .* could not be verified\n.*metadata was copied"),
    ("cp", "to", DropsTags, 0, "lack their tags\n.*metadata was copied"),
    ("cp", "to", disguises.B2, 0, "lack their tags\n.*metadata was copied")])
def test_an_object(server, s3, bucket, command, side, disguise, status, pattern):
    s3.put_object(Bucket=bucket, Key="source", Body=b"text", Tagging="client=a%20b", ServerSideEncryption="AES256")
    with disguise(server.port) as relay:
        done = server.cli(command, f"--{side}-endpoint", relay.url, f"s3://{bucket}/source", f"s3://{bucket}/copy",
                          check=False, text=True)
    assert done.returncode == status and re.search(pattern, done.stderr), done.stderr
    keys = [row["Key"] for row in s3.list_objects_v2(Bucket=bucket)["Contents"]]
    assert keys == (["copy"] if (command, status) == ("mv", 0) else ["copy", "source"])


@pytest.mark.parametrize("disguise", [Faithful, DropsTags, Truncates])
def test_a_file(server, bucket, tmp_path, disguise):
    (path := tmp_path / "file").write_text("text")
    with disguise(server.port) as relay:
        done = server.cli("mv", "--tag", "client=a", "--endpoint", relay.url, str(path), f"s3://{bucket}/", check=False)
    assert (done.returncode, path.exists()) == ((0, False) if disguise is Faithful else (1, True))
