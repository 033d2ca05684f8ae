"""Goal: godwit cp copies whole trees: odd keys to files within the folder, and
objects from one store to another with all that S3 keeps of them.

Method: boto3 puts and reads what the command copies; the stores are two servers,
named as people name them, by profiles.
"""
import os
import subprocess

import pytest

from rig.server import GODWIT, environment
from rig.util import MIB, blob, profiles


def tree(folder):
    return {os.path.relpath(os.path.join(above, name), folder):
            open(os.path.join(above, name), "rb").read()
            for above, _, names in os.walk(folder) for name in names}


def test_odd_keys_are_files_within_the_folder(server, s3, bucket, tmp):
    for key in ("a//b", "/lead", "x/./y", "plain/k", "../out", "in/../../out",
                "twice/k", "twice//k", "both//k", "both///k", "mark/"):
        s3.put_object(Bucket=bucket, Key=key,
                      Body=b"" if key == "mark/" else key.encode())
    s3.put_object(Bucket=bucket, Key="full/", Body=b"bytes")
    to = os.path.join(tmp, "to", "here")
    done = server.cli("cp", "-r", f"s3://{bucket}", to, check=False)
    assert done.returncode == 1
    told = done.stderr.decode()
    for key, why in (("../out", "the key would lead outside"),
                     ("in/../../out", "the key would lead outside"),
                     ("twice//k", "another key maps to the same file"),
                     ("full/", "is not a valid file name"),
                     ("", "5 not copied")):
        assert any(f"{bucket}/{key}:" in line and why in line
                   for line in told.splitlines()) or not key, (key, told)
        assert why in told
    got = tree(tmp)
    both = got.pop("to/here/both/k")
    assert both in (b"both//k", b"both///k")
    assert got == {
        "to/here/a/b": b"a//b", "to/here/lead": b"/lead",
        "to/here/x/y": b"x/./y", "to/here/plain/k": b"plain/k",
        "to/here/twice/k": b"twice/k"}


@pytest.fixture
def stores(server, make_server, tmp):
    """The shared store as "old", a new one as "new"; gives a function that runs
    godwit with just these profiles."""
    new = make_server()
    with open(profiles(tmp, old=server, new=new), "a") as file:
        file.write("[nowhere]\naws_access_key_id = a\n"
                   "aws_secret_access_key = b\n")
    env = environment(HOME=tmp, AWS_SHARED_CREDENTIALS_FILE=file.name)

    def godwit(*words):
        return subprocess.run([GODWIT, *words], env=env, timeout=120,
                              stdin=subprocess.DEVNULL, capture_output=True,
                              text=True)
    return new, godwit


def test_objects_go_to_another_store_with_what_they_have(stores, s3, bucket):
    new, godwit = stores
    there = new.client()
    there.create_bucket(Bucket="photos")
    more = {
        "ContentType": "image/x-odd", "CacheControl": "max-age=60, public",
        "ContentDisposition": 'attachment; filename="a b"',
        "ContentEncoding": "deflate, gzip", "ContentLanguage": "de, en",
        "Metadata": {"bird": "bar-tailed  godwit", "empty": ""},
    }
    tags = [{"Key": "a b", "Value": "c+d=e/@"}, {"Key": "ä", "Value": ""}]
    bodies = {"small": blob(70000), "empty": b"", "a//b": b"1",
              "large": blob(41 * MIB + 7), "not?&+ ä": b"2"}
    for key, body in bodies.items():
        s3.put_object(Bucket=bucket, Key=f"in/{key}", Body=body,
                      Tagging="a%20b=c%2Bd%3De%2F%40&%C3%A4=", **more)
    s3.put_object(Bucket=bucket, Key="outside", Body=b"no")
    done = godwit("cp", "-r", "--from-profile", "old", "--to-profile", "new",
                  f"s3://{bucket}/in/", "s3://photos/to/")
    assert done.returncode == 0, done.stderr
    assert "no older versions, retention, legal holds" in done.stderr
    keys = [o["Key"] for o in there.list_objects_v2(Bucket="photos")["Contents"]]
    assert sorted(keys) == sorted(f"to/{key}" for key in bodies)
    for key, body in bodies.items():
        got = there.get_object(Bucket="photos", Key=f"to/{key}")
        assert got["Body"].read() == body
        assert {name: got[name] for name in more} == more
        found = there.get_object_tagging(Bucket="photos", Key=f"to/{key}")
        assert found["TagSet"] == tags
    # One object, between an endpoint and a profile, and not over what is there.
    one = ("--from-profile", "old", "--to-profile", "new", "--to-endpoint",
           new.endpoint, f"s3://{bucket}/outside", "s3://photos")
    assert godwit("cp", "--quiet", *one).stderr == ""
    s3.put_object(Bucket=bucket, Key="outside", Body=b"changed")
    done = godwit("cp", "--no-clobber", *one)
    assert done.returncode == 1 and "already exists" in done.stderr
    assert there.get_object(Bucket="photos", Key="outside")[
        "Body"].read() == b"no"


def test_what_another_store_refuses_is_told_and_the_rest_goes_on(
        stores, s3, bucket):
    new, godwit = stores
    there = new.client()
    there.create_bucket(Bucket="photos")
    there.create_bucket(Bucket="denied")
    for key in ("a", "b", "c"):
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    there.put_bucket_policy(Bucket="photos", Policy="""{
        "Version": "2012-10-17", "Statement": [{
            "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject",
            "Resource": "arn:aws:s3:::photos/b"}]}""")
    done = godwit("cp", "-r", "--from-profile", "old", "--to-profile", "new",
                  f"s3://{bucket}", "s3://photos")
    assert done.returncode == 1
    assert f"s3://{bucket}/b: AccessDenied" in done.stderr
    assert "1 not copied" in done.stderr
    assert [o["Key"] for o in there.list_objects_v2(Bucket="photos")[
        "Contents"]] == ["a", "c"]


def test_stores_that_are_not_named_well_are_refused(stores, tmp):
    new, godwit = stores
    for words, why in (
            (("--from-profile", "nowhere", "s3://a/k", tmp),
             "has no endpoint_url"),
            (("--from-profile", "none", "s3://a/k", tmp),
             "no section [none]"),
            (("--from-profile", "old", tmp, "s3://b/k"),
             "--from-profile: cannot be used, because SOURCE does not begin with s3://"),
            (("--to-endpoint", new.endpoint, "s3://b/k", tmp),
             "--to-endpoint: cannot be used, because TARGET does not begin with s3://")):
        done = godwit("cp", *words)
        assert done.returncode in (1, 2) and why in done.stderr, done.stderr
