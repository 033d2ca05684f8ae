"""Goal: cp and mv take an object of more than 5 GiB to a bucket where its bytes must be rewritten.

Method: a stand-in that only claims the size shows the requests. One slow test has real bytes.
"""
import pytest

from rig.s3.scripted_store import Handler, ScriptedStore, error

SIZE = (5 << 30) + 1
SSE = "x-amz-server-side-encryption"


class Claiming(Handler):
    """Its one object is encrypted, and it refuses CopyObject as AWS does."""

    def do_HEAD(self):
        if self.path == "/vault/big" and not self.server.objects:
            return self.send_error(404)
        self.send_response(200)
        for name, text in {"Content-Length": SIZE, "ETag": '"e-2"', "Content-Type": "a/b", "x-amz-meta-who": "ann",
                           "Last-Modified": "Mon, 01 Jan 2024 00:00:00 GMT", SSE: "AES256"}.items():
            self.send_header(name, text)
        self.end_headers()

    def record(self):
        self.server.requests.append((self.command, self.path, self.headers))
        self.serve()

    do_GET = do_PUT = do_POST = do_DELETE = record


def copy_at_stand_in(server, part_answer):
    def answer(method, target):
        if "partNumber" in target:
            return part_answer
        if "?tagging" in target:
            return 200, b"<Tagging><TagSet><Tag><Key>t</Key><Value>1</Value></Tag></TagSet></Tagging>", {}
        return {"PUT": error(400, "InvalidRequest"), "GET": error(403, "AccessDenied")}.get(method)

    with ScriptedStore() as store:
        store.RequestHandlerClass, store.instead, store.requests, store.parts = Claiming, answer, [], {"p": b""}
        return store, server.cli("cp", "s3://from/big", "s3://vault/big", "--part-size", "2GiB", "--encryption",
                                 "target", env={"GODWIT_ENDPOINT": store.url}, check=False)


def test_the_parts_cover_the_source_and_the_copy_keeps_its_properties(server):
    store, done = copy_at_stand_in(server, (200, b"<CopyPartResult><ETag>p</ETag></CopyPartResult>", {}))
    assert done.returncode == 0 and "vault/big" in store.objects, done
    parts = [headers for _, path, headers in store.requests if "partNumber" in path]
    assert sorted(h["x-amz-copy-source-range"] for h in parts) == [
        f"bytes={at}-{min(at + (2 << 30), SIZE) - 1}" for at in range(0, SIZE, 2 << 30)]
    assert {h["x-amz-copy-source-if-match"] for h in parts} == {'"e-2"'}
    *_, begun = (headers for _, path, headers in store.requests if "?uploads" in path)
    assert [begun[name] for name in ("content-type", "x-amz-meta-who", "x-amz-tagging", SSE)] == \
        ["a/b", "ann", "t=1", "AES256"]


def test_a_source_that_is_replaced_meanwhile_leaves_no_copy(server):
    store, done = copy_at_stand_in(server, error(412, "PreconditionFailed"))
    assert done.returncode == 1 and b"replaced during the copy" in done.stderr
    assert not store.objects and store.seen[-1] == ("DELETE", "/vault/big?uploadId=id")


@pytest.mark.slow
def test_a_real_object_moves_into_an_encrypted_bucket(make_server, tmp_path):
    server = make_server()
    s3, tags = server.client(), [{"Key": "t", "Value": "1"}]
    server.cli("bucket", "add", "plain", "--compression", "zstd")
    server.cli("bucket", "add", "vault", "--encryption", "on")
    with open(tmp_path / "big", "wb") as file:
        file.seek(SIZE - 3)
        file.write(b"end")
    server.cli("cp", str(tmp_path / "big"), "s3://plain/", timeout=900)
    s3.put_object_tagging(Bucket="plain", Key="big", Tagging={"TagSet": tags})
    server.cli("mv", "s3://plain/big", "s3://vault/", timeout=900)
    tail = s3.get_object(Bucket="vault", Key="big", Range=f"bytes={SIZE - 4}-")
    assert (tail["Body"].read(), tail["ServerSideEncryption"]) == (b"\0end", "AES256")
    assert s3.get_object_tagging(Bucket="vault", Key="big")["TagSet"] == tags
    assert s3.list_objects_v2(Bucket="plain")["KeyCount"] == 0
