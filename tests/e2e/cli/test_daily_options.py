"""Goal: versions can be read, uploads get their headers, and commands work in a home folder.

Method: the commands run against a real server, and boto3 looks at the result.
"""
import json

import pytest

from rig.s3.site import Site
from rig.util import MIB, blob


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


def test_cp_and_cat_read_a_version_behind_a_delete_marker(t, s3):
    s3.put_bucket_versioning(Bucket=t.bucket, VersioningConfiguration={"Status": "Enabled"})
    old = "--version-id", s3.put_object(Bucket=t.bucket, Key="k", Body=b"first")["VersionId"]
    t.put("k", text="the second")
    t.run("rm", f"{t.url}/k")
    assert t.server.cli("cat", *old, "--offset", "1", f"{t.url}/k").stdout == b"irst"
    assert t.server.cli("cp", *old, f"{t.url}/k", "-").stdout == b"first"
    assert t.lines("cp", *old, f"{t.url}/k", t.dir)[0]["bytes"] == 5
    t.run("cp", *old, "--to-endpoint", t.server.endpoint, f"{t.url}/k", f"{t.url}/far")
    t.run("cp", *old, f"{t.url}/k", f"{t.url}/k")
    assert (t.dir / "k").read_bytes() == t.read("far") == t.read("k") == b"first"
    t.fails(2, "is empty", "cat", "--version-id", "", f"{t.url}/k")
    for words in (("cat", f"{t.url}/k", f"{t.url}/far"), ("cp", "-r", t.url, t.dir),
                  ("cp", t.dir / "k", t.url), ("cp", f"{t.url}/k", f"{t.url}/far", t.dir)):
        t.fails(2, "exactly one object", *words, *old)


@pytest.mark.parametrize("command", [("cp", "-r"), ("sync",), ("mv", "-r")])
def test_uploads_get_their_headers(t, s3, command):
    t.write("a.woff2")
    (t.dir / "b.MJS").write_bytes(blob(5 * MIB))
    t.run(*command, "--multipart-min", "5MiB", "--metadata", "Owner=a=b, c", "--metadata", "n=1",
          "--tag", "a b=c+d", "--tag", "e=", "--cache-control", "max-age=60",
          "--storage-class", "REDUCED_REDUNDANCY", t.dir, t.url)
    for key, kind in ("a.woff2", "font/woff2"), ("b.MJS", "text/javascript"):
        head = s3.head_object(Bucket=t.bucket, Key=key)
        assert [head[name] for name in ("ContentType", "Metadata", "CacheControl", "StorageClass")] == [
            kind, {"owner": "a=b, c", "n": "1"}, "max-age=60", "REDUCED_REDUNDANCY"]
        tags = s3.get_object_tagging(Bucket=t.bucket, Key=key)["TagSet"]
        assert {tag["Key"]: tag["Value"] for tag in tags} == {"a b": "c+d", "e": ""}


def test_bad_headers_upload_nothing(t):
    t.write("f")
    for message, *words in (
            ("NAME=VALUE", "--metadata", "a"), ("NAME=VALUE", "--metadata", "a b=c"),
            ("NAME=VALUE", "--tag", "=a"), ("twice", "--metadata", "a=1", "--metadata", "A=2"),
            ("control", "--metadata", "a=1\r\nb: 2"), ("control", "--cache-control", "a\nb"),
            ("empty", "--storage-class", ""), ("InvalidStorageClass", "--storage-class", "NONE"),
            ("at most", *(f"--metadata=n{i}=1" for i in range(600)))):
        t.fails(2, message, "cp", *words, t.dir / "f", t.url)
    t.fails(2, "only when copying files to a store", "cp", "--tag", "a=b", f"{t.url}/f", f"{t.url}/g")
    assert t.keys() == []


def test_a_content_type_is_given_or_refused(t, s3):
    t.put("f")
    words = "--content-type", "text/x-new", f"{t.url}/f", f"{t.url}/g"
    for command in "cp", "mv":
        t.fails(2, "--content-type", command, *words)
    assert t.keys() == ["f"]
    t.run("cp", "--to-endpoint", t.server.endpoint, *words)
    assert s3.head_object(Bucket=t.bucket, Key="g")["ContentType"] == "text/x-new"
    for command, source, target in ("cp", "g", "a/g"), ("sync", "a", "b"), ("mv", "b/g", "h"):
        t.run(command, *words[:2], f"{t.url}/{source}", f"{t.url}/{target}")
    assert s3.head_object(Bucket=t.bucket, Key="h")["ContentType"] == "text/x-new"


def test_a_list_of_metadata_gets_a_warning(t):
    t.write("f")
    for pair, warned in ("a=1,b=2", True), ("a=1;b=2", True), ("a=x=y, z", False):
        said = t.server.cli("cp", "--metadata", pair, str(t.dir / "f"), t.url).stderr
        assert (b"one --metadata for each" in said) == warned


def test_a_home_folder_needs_no_final_slash(t, server):
    arn, home = f"arn:aws:s3:::{t.bucket}", f"{t.url}/home/ann"
    (t.tmp / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:ListBucket", "s3:ListBucketVersions"], "Resource": arn,
         "Condition": {"StringLike": {"s3:prefix": "home/ann/*"}}},
        {"Effect": "Allow", "Action": "s3:DeleteObject", "Resource": f"{arn}/home/ann/*"}]}))
    server.cli("user", "add", "at-home", "--account", "root", "--policy", str(t.tmp / "policy"),
               "--access-key", "at-home", "--secret-key", "secret-at-home")
    t.put("home/ann/a", "home/ann/log", "home/ann/log/1", "home/anna", "home/bob/b")

    def ann(*words, check=True):
        return server.cli(*words, check=check,
                          env={"AWS_ACCESS_KEY_ID": "at-home", "AWS_SECRET_ACCESS_KEY": "secret-at-home"})

    for more in (), ("--versions",):
        assert json.loads(ann("du", "--json", *more, home).stdout)["objects"] == 3
    assert ann("find", home, "size > 0").stdout.count(b"home/ann/") == 3
    for command in ("du",), ("rm", "-r", "--force"):
        assert b"AccessDenied" in ann(*command, f"{t.url}/home/bob", check=False).stderr
    assert ann("rm", "-r", f"{home}/log").stderr == b""  # She may not read it, but her listing has it.
    assert t.keys() == ["home/ann/a", "home/anna", "home/bob/b"]
    assert b"would stay" in ann("rm", "-r", home).stderr
    assert t.keys() == ["home/anna", "home/bob/b"]
    server.cli("user", "rm", "/at-home")


def test_rm_says_how_to_remove_many(t):
    t.put("logs/a.txt")
    for name in "logs", "logs/":
        t.fails(1, "it is a folder, which --recursive removes", "rm", f"{t.url}/{name}")
    t.fails(1, "--recursive with --include", "rm", f"{t.url}/logs/*.txt")
    assert "--recursive" not in t.fails(1, "no such key", "rm", f"{t.url}/log")
    assert t.keys() == ["logs/a.txt"]


def test_ls_finds_its_way_to_a_home_folder(t, s3):
    t.put("home/ann/a", "home/bob/b")
    s3.put_bucket_policy(Bucket=t.bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Deny", "Principal": "*", "Action": ["s3:ListBucket", "s3:ListBucketVersions"],
        "Resource": f"arn:aws:s3:::{t.bucket}",
        "Condition": {"StringNotLike": {"s3:prefix": ["", "home/", "home/ann/*"]}}}]}))
    try:
        def ls(*words):
            return [line.get("key") or line["prefix"] for line in t.lines("ls", *words)]
        assert ls(t.url) == ["home/"]
        assert ls(f"{t.url}/home/") == ["home/ann/", "home/bob/"]
        assert ls(f"{t.url}/home/ann") == ls("--versions", f"{t.url}/home/ann") == ["home/ann/a"]
        t.fails(1, "AccessDenied", "ls", f"{t.url}/home/bob")
    finally:
        s3.delete_bucket_policy(Bucket=t.bucket)


def test_cat_takes_the_first_bytes_of_an_empty_object(server, s3, bucket):
    for key, body in ("empty", b""), ("full", b"abcdef"):
        s3.put_object(Bucket=bucket, Key=key, Body=body)
    assert server.cli("cat", "--length", "3", f"s3://{bucket}/empty", f"s3://{bucket}/full").stdout == b"abc"
