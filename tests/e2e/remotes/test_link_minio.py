"""Goal (R3): replicas keep their ids, times and ETags on their way to a MinIO, and
on their way from one.

Method: a stand-in with MinIO's rules is the remote, and the tests send the requests
that MinIO's replication sends.
"""
import datetime
import json
import uuid

import pytest

from rig.remotes.minio_stand_in import StandIn
from rig.server import Server
from rig.util import eventually

TIME = "2024-05-06T07:08:09.123456789Z"
FROM_MINIO = {"x-minio-source-replication-request": "true", "x-minio-source-mtime": TIME,
              "x-amz-replication-status": "REPLICA"}


@pytest.fixture(scope="module")
def store():
    s = Server()
    yield s
    s.close()


def versioned(store, bucket):
    s3 = store.client()
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    return s3


def rows(s3, bucket):
    found = s3.list_object_versions(Bucket=bucket)
    return found.get("Versions", []) + found.get("DeleteMarkers", [])


def add_remote(store, name, remote, tmp_path, *more):
    (tmp_path / "secret").write_text("any secret")
    return store.cli("remote", "add", name, "--url", remote.url, "--access-key", "key",
                     "--secret-file", str(tmp_path / "secret"), *more, check=False)


def link(store, bucket):
    links = json.loads(store.cli("link", "ls", "--json").stdout)["links"]
    return next(row for row in links if row["bucket"] == bucket)


def idle(store, bucket):
    eventually(lambda: (now := link(store, bucket))["owed"] == 0 and
               now["existing"] == "done", timeout=120)


def test_a_minio_gets_the_same_ids_times_and_etags(store, tmp_path):
    s3, where = versioned(store, "out"), {"Bucket": "out", "Key": "k"}
    older = s3.put_object(**where, Body=b"before the link")["VersionId"]
    foreign = str(uuid.uuid4())
    assert store.raw().request("PUT", "out", "k", {"versionId": foreign}, FROM_MINIO,
                               b"foreign").status == 200
    with StandIn() as minio:
        assert b"runs MinIO" in add_remote(store, "minio", minio, tmp_path).stdout
        store.cli("link", "add", "out", "minio", "--removals")
        s3.delete_object(**where)
        upload = s3.create_multipart_upload(**where)["UploadId"]
        part = s3.upload_part(**where, UploadId=upload, PartNumber=1, Body=b"part")
        newest = s3.complete_multipart_upload(**where, UploadId=upload, MultipartUpload={
            "Parts": [{"ETag": part["ETag"], "PartNumber": 1}]})["VersionId"]
        idle(store, "out")
        there = {name: (datetime.datetime.fromisoformat(v["time"][:19] + "Z"), v["etag"])
                 for (_, name), v in minio.versions.items()}
        here = {row["VersionId"]: (row["LastModified"], row.get("ETag", "").strip('"') or None)
                for row in rows(s3, "out")}
        (renamed,) = set(there) - set(here)  # MinIO takes no id of 16 digits
        here[renamed] = here.pop(older)
        assert there == here and len(here) == 4

        s3.put_object_tagging(**where, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        for name in (older, foreign, rows(s3, "out")[-1]["VersionId"]):
            s3.delete_object(**where, VersionId=name)
        idle(store, "out")
        assert list(minio.versions) == [("k", newest)]
        assert "<Key>a</Key>" in minio.versions["k", newest]["tags"]

        store.cli("link", "add", "out", "minio")  # another walk sends nothing again
        idle(store, "out")
        assert minio.writes == 4
        requests = minio.requests
        store.restart()
        idle(store, "out")
        assert minio.requests == requests  # an idle link costs nothing


def test_a_store_that_keeps_wrong_bytes_shows_as_failed(store, tmp_path):
    s3 = versioned(store, "wrong")
    with StandIn("another store") as plain:
        plain.damage = b"!"
        assert b"--accept ids,times" in add_remote(store, "plain", plain, tmp_path).stderr
        add_remote(store, "plain", plain, tmp_path, "--accept", "ids,times")
        store.cli("link", "add", "wrong", "plain")
        s3.put_object(Bucket="wrong", Key="k", Body=b"x")
        eventually(lambda: link(store, "wrong")["failed"] == 1, timeout=120)
        assert s3.head_object(Bucket="wrong", Key="k")["ReplicationStatus"] == "FAILED"
        store.cli("link", "rm", "wrong")


def test_a_minio_replicates_into_godwit(store):
    s3, raw = versioned(store, "into"), store.raw()
    whole, parts, marker = (str(uuid.uuid4()) for _ in range(3))

    def send(method, query, more=(), body=b""):
        return raw.request(method, "into", "k", query, {**FROM_MINIO, **dict(more)}, body)

    assert raw.request("GET", path="/minio/health/live", sign=False).status == 200
    etag = {"x-minio-source-etag": "0123456789abcdef0123456789abcdef-3"}
    assert [send("PUT", {"versionId": whole}, etag, b"x").status for _ in "12"] == [200, 412]
    upload = send("POST", {"uploads": "", "versionId": parts}).body.split(b"UploadId>")[1]
    upload = {"uploadId": upload[:-2].decode()}
    part = raw.request("PUT", "into", "k", {**upload, "partNumber": "1"}, body=b"part")
    assert send("POST", upload, body=(
        f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{part.headers['etag']}"
        "</ETag></Part></CompleteMultipartUpload>").encode()).status == 200
    for _ in "12":
        assert send("DELETE", {"versionId": marker},
                    {"x-minio-source-deletemarker": "true"}).status == 204
    assert send("PUT", {"versionId": whole}, {
        "x-amz-copy-source": f"into/k?versionId={whole}", "x-amz-tagging": "a=b",
        "x-amz-object-lock-legal-hold": "ON"}).status == 200
    for bad in ({"x-minio-source-mtime": "never"}, {"x-minio-source-etag": 'a"b'},
                {"x-minio-source-mtime": "2999-01-01T00:00:00Z"}):
        assert send("PUT", {"versionId": str(uuid.uuid4())}, bad, b"x").status == 400

    assert [(row["VersionId"], row["IsLatest"], row["LastModified"].isoformat())
            for row in rows(s3, "into")] == [
        (name, name == marker, "2024-05-06T07:08:09+00:00")
        for name in (parts, whole, marker)]
    got = s3.get_object(Bucket="into", Key="k", VersionId=whole)
    assert (got["ETag"].strip('"'), got["TagCount"], got["ObjectLockLegalHoldStatus"],
            got["ReplicationStatus"]) == (etag["x-minio-source-etag"], 1, "ON", "REPLICA")

    s3.put_bucket_policy(Bucket="into", Policy=json.dumps({"Statement": [{
        "Effect": "Deny", "Principal": "*", "Resource": "arn:aws:s3:::into/*",
        "Action": "s3:Replicate*"}]}))
    new = {"versionId": str(uuid.uuid4())}
    assert {send("PUT", new).status, send("POST", {**new, "uploads": ""}).status,
            send("DELETE", new, {"x-minio-source-deletemarker": "true"}).status,
            send("PUT", {"versionId": whole}, {"x-amz-copy-source": "into/k"}).status} == {403}


def from_minio(store, bucket, version, more=(), body=b"", method="PUT", query=()):
    return store.raw().request(method, bucket, "k", {"versionId": version, **dict(query)},
                               {**FROM_MINIO, **dict(more)}, body).status


def retention(mode, year):
    return {"x-amz-object-lock-mode": mode,
            "x-amz-object-lock-retain-until-date": f"{year}-01-01T00:00:00Z"}


def test_what_minio_has_encrypted_with_sse_c_is_refused(store):
    """MinIO sends the ciphertext, which must not pass for the object's bytes."""
    s3, name = versioned(store, "cipher"), str(uuid.uuid4())
    sealed = {"X-Minio-Replication-Server-Side-Encryption-Sealed-Key": "c2VhbGVk"}
    assert from_minio(store, "cipher", name, sealed, b"ciphertext") == 501
    assert from_minio(store, "cipher", name, sealed, method="POST", query={"uploads": ""}) == 501
    assert rows(s3, "cipher") == []


def test_a_retention_from_minio_counts_only_if_it_is_stricter(store):
    """R3, R11. One that has ended is no reason to refuse the version."""
    s3, name = versioned(store, "locks"), str(uuid.uuid4())

    def after(mode, year):
        assert from_minio(store, "locks", name, {"x-amz-copy-source": "locks/k",
                                                 **retention(mode, year)}) == 200
        head = s3.head_object(Bucket="locks", Key="k")
        return head["ObjectLockMode"], head["ObjectLockRetainUntilDate"].year

    assert from_minio(store, "locks", name, retention("COMPLIANCE", 2025), b"x") == 200
    assert after("GOVERNANCE", 2099) == ("GOVERNANCE", 2099)
    assert after("GOVERNANCE", 2098) == ("GOVERNANCE", 2099)
    assert after("COMPLIANCE", 2099) == ("COMPLIANCE", 2099)
    assert after("GOVERNANCE", 2025) == ("COMPLIANCE", 2099)


def test_a_null_version_from_minio_replaces_none_that_is_held(store):
    """R11."""
    s3 = versioned(store, "held")
    assert from_minio(store, "held", "null", {"x-amz-object-lock-legal-hold": "ON"}, b"1") == 200
    assert from_minio(store, "held", "null", {"x-minio-source-mtime": "2025-01-01T00:00:00Z"},
                      b"2") == 403
    assert s3.get_object(Bucket="held", Key="k", VersionId="null")["Body"].read() == b"1"


def test_an_older_change_from_minio_undoes_none_that_is_on_its_way_there(store, tmp_path):
    """R4. MinIO sends tags and hold together, whichever of them has changed."""
    s3, name = versioned(store, "cross"), str(uuid.uuid4())
    where = {"Bucket": "cross", "Key": "k"}
    stamp = "x-minio-source-replication-{}-timestamp".format
    with StandIn() as minio:
        add_remote(store, "cross", minio, tmp_path)
        far = (datetime.datetime.now(datetime.timezone.utc).hour + 12) % 24
        store.cli("link", "add", "cross", "cross", "--hours", f"{far}-{far + 1}")
        assert from_minio(store, "cross", name, body=b"x") == 200
        s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
        for value, second in (("first", 1), ("second", 2)):
            assert from_minio(store, "cross", name, {
                "x-amz-copy-source": "cross/k", "x-amz-tagging": f"a={value}",
                stamp("tagging"): f"2025-01-01T00:00:0{second}.5Z",
                "x-amz-object-lock-legal-hold": "OFF", stamp("legalhold"): TIME}) == 200
        assert s3.head_object(**where)["ObjectLockLegalHoldStatus"] == "ON"
        assert s3.get_object_tagging(**where)["TagSet"] == [{"Key": "a", "Value": "second"}]
        store.cli("link", "rm", "cross")
    # Nothing will correct MinIO now, so its word counts even if its clock is slow.
    # The backlog of a removed link is discarded in the background.
    eventually(lambda: from_minio(store, "cross", name, {
        "x-amz-copy-source": "cross/k", stamp("tagging"): TIME}) == 200 and
        s3.get_object_tagging(**where)["TagSet"] == [])


def test_a_retention_that_minio_refuses_holds_up_no_legal_hold(store, tmp_path):
    s3, where = versioned(store, "refused"), {"Bucket": "refused", "Key": "k"}
    with StandIn() as minio:
        add_remote(store, "refusing", minio, tmp_path)
        store.cli("link", "add", "refused", "refusing")
        name = s3.put_object(**where, Body=b"x")["VersionId"]
        idle(store, "refused")
        s3.put_object_retention(**where, Retention={
            "Mode": "GOVERNANCE", "RetainUntilDate": datetime.datetime(2099, 1, 1)})
        s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
        eventually(lambda: minio.versions["k", name].get("hold") and
                   link(store, "refused")["failed"] == 1, timeout=120)
        store.cli("link", "rm", "refused")
