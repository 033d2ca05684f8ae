"""Goal: cp, mv and sync act on the version that they have selected or compared, whatever checksum its client chose.

Method: a proxy changes an object just before it passes a certain request on.
"""
import re

import pytest

from rig.s3 import refusing_proxy
from rig.s3.s3http import checksum
from rig.s3.site import Site
from rig.util import MIB, blob

proxy = refusing_proxy.proxy  # a fixture
SIZE = 6 * MIB


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


def before(happens, change):
    """Returns a hook for the proxy that makes the @change before the first request for which @happens is true."""
    left = [change]

    def hook(method, target):
        if left and happens(method, target):
            left.pop()()
    return hook


@pytest.mark.parametrize("command", ["cp", "mv"])
@pytest.mark.parametrize("way", ["within", "between", "down"])
@pytest.mark.parametrize("change", ["rewritten", "untagged", "rewritten late"])
def test_where_takes_no_object_that_has_ceased_to_match(t, s3, proxy, command, way, change):
    for name in "az":
        s3.put_object(Bucket=t.bucket, Key=f"in/{name}", Body=b"good", Tagging="ok=yes")
    name = "z" if change == "rewritten late" else "a"
    hook = before(lambda method, target: method != "HEAD" and target.endswith(f"/{name}"),
                  lambda: s3.delete_object_tagging(Bucket=t.bucket, Key="in/z") if change == "untagged"
                  else t.put("in/z", text="bad!"))
    done = t.server.cli(command, "-r", "--parallel", "1", "--where", "tag.ok = yes", f"{t.url}/in",
                        str(t.dir) if way == "down" else f"{t.url}/out",
                        "--from-endpoint" if way == "between" else "--endpoint", proxy(hook), check=False, text=True)
    assert (t.files() if way == "down" else [key[4:] for key in t.keys() if key.startswith("out/")]) == ["a"]
    assert "in/z" in t.keys() and "in/z" in done.stderr
    assert done.returncode == (change == "rewritten late"), done.stderr


def test_mv_keeps_a_source_that_ceases_to_match_during_its_copy(t, s3, proxy):
    s3.put_object(Bucket=t.bucket, Key="in/a", Tagging="ok=yes")
    hook = before(lambda _, target: target.endswith("/a"), lambda: s3.delete_object_tagging(Bucket=t.bucket, Key="in/a"))
    t.fails(1, "no longer matches", "mv", "-r", "--where", "tag.ok", f"{t.url}/in", t.dir, "--endpoint", proxy(hook))
    assert t.keys() == ["in/a"]


def test_a_regular_job_may_find_nothing_but_the_bucket_must_exist(t):
    t.put("in/a")
    move = ["mv", "-r", "--where", "size > 9"]
    t.fails(1, "add --no-match-ok", *move, f"{t.url}/in", f"{t.url}/out")
    assert t.run(*move, "--no-match-ok", f"{t.url}/in", f"{t.url}/out") == []
    for job in move, move[:2]:
        drained = *job, f"{t.url}/drained", f"{t.url}/out"
        t.fails(1, "nothing there", *drained)
        t.fails(0, "drained/: nothing there", *drained, "--no-match-ok")
        assert t.fails(0, "", *drained, "--no-match-ok", "--quiet") == ""
        t.fails(1, "bucket", *job, "--no-match-ok", f"{t.url}-typo/in", f"{t.url}/out")


def test_sync_deletes_no_object_that_was_written_during_its_copies(t, proxy):
    t.write("new")
    t.put("old", "rewritten")
    hook = before(lambda method, _: method == "PUT", lambda: t.put("rewritten", text="by another"))
    t.fails(0, "has changed meanwhile", "sync", "--delete", t.dir, t.url, "--endpoint", proxy(hook))
    assert t.keys() == ["new", "rewritten"]


def test_a_download_is_marked_as_the_version_that_was_read(t, s3, proxy):
    s3.put_bucket_versioning(Bucket=t.bucket, VersioningConfiguration={"Status": "Enabled"})
    t.put("k", text="one")
    t.run("sync", t.url, t.dir, "--endpoint",
          proxy(before(lambda _, target: target.endswith("/k"), lambda: t.put("k", text="two"))))
    s3.delete_object(Bucket=t.bucket, Key="k", VersionId=s3.head_object(Bucket=t.bucket, Key="k")["VersionId"])
    assert t.run("sync", t.url, t.dir) == ["copy k"]


def put_in_parts(t, s3, key, data, kind):
    upload = {"Bucket": t.bucket, "Key": key}
    upload["UploadId"] = s3.create_multipart_upload(**upload, ChecksumAlgorithm=kind)["UploadId"]
    parts = []
    for number, piece in enumerate((data[:5 * MIB], data[5 * MIB:]), 1):
        part = {"PartNumber": number, f"Checksum{kind}": checksum(kind.lower(), piece)}
        parts.append(part | {"ETag": s3.upload_part(**upload, **part, Body=piece)["ETag"]})
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})


def edited(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]


@pytest.mark.parametrize("kind", ["CRC32", "SHA256"])
def test_sync_compares_a_file_by_the_checksum_of_any_client(t, s3, kind):
    t.server.cli("kms", "add", "mine", check=False)
    put_in_parts(t, s3, "large", blob(SIZE), kind)
    s3.put_object(Bucket=t.bucket, Key="small", Body=b"small", ServerSideEncryption="aws:kms", SSEKMSKeyId="mine",
                  **{f"Checksum{kind}": checksum(kind.lower(), b"small")})
    t.write("small")
    (t.dir / "large").write_bytes(blob(SIZE))
    assert t.run("sync", "--checksum", t.dir, t.url) == []
    t.write("small", text="SMALL")
    (t.dir / "large").write_bytes(edited(blob(SIZE), SIZE - 1))
    assert t.run("sync", "--checksum", t.dir, t.url) == ["copy large", "copy small"]


@pytest.mark.parametrize("between", [False, True])
def test_sync_puts_an_older_object_of_the_same_size_back(t, s3, proxy, between):
    def sync(source, *options):
        far = proxy(edits=lambda body: re.sub(rb"(<Key>old/.*?<LastModified>)\d{4}", rb"\g<1>1999", body))
        return t.run("sync", "--from-endpoint" if between else "--endpoint", far, *options,
                     f"{t.url}/{source}", f"{t.url}/live")

    first = blob(SIZE)
    for name, data in ("1", first), ("2", edited(first, SIZE - 1)), ("3", edited(first, MIB)):
        put_in_parts(t, s3, f"old/{name}/app", data, "CRC32")
    assert sync("old/2") == sync("old/1") == ["copy live/app"]
    assert sync("old/1") == sync("old/1", "--checksum") == []
    assert sync("old/3") == ["copy live/app"]
