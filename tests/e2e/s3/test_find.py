"""Goal: objects are found by what is known of them, page by page, and nobody
learns by it what he may not read.

Method: a bucket of objects that differ in everything; each expression names
those that it must find. Two users ask the same of the same bucket.
"""
import json

import pytest

from rig.s3.s3http import S3
from rig.access.users import KEYS, store_with_users

CAT = "album/cat 1.jpg"


@pytest.fixture(scope="module")
def store():
    s = store_with_users()
    yield s
    s.close()


@pytest.fixture(scope="module")
def photos(store):
    alice = store.client(*KEYS["alice"])
    alice.create_bucket(Bucket="photos")
    alice.put_object(Bucket="photos", Key=CAT, Body=b"x" * 5000,
                     ContentType="image/jpeg", Metadata={"camera": "nikon z6"},
                     Tagging="project=apollo&n=7")
    alice.put_object(Bucket="photos", Key="album/dog.jpg", Body=b"x",
                     ContentType="image/jpeg", Tagging="project=gemini")
    alice.put_object(Bucket="photos", Key="notes", Body=b"")
    return "photos"


def ask(store, bucket, expression, user="alice", **more):
    return S3("127.0.0.1", store.port, *KEYS[user]).request(
        "GET", bucket, query={"query": expression, **more})


def find(store, bucket, expression, user="alice", **more):
    reply = ask(store, bucket, expression, user, **more)
    assert reply.status == 200, reply
    return json.loads(reply.body)


def keys(answer):
    return [o["key"] for o in answer["objects"]]


@pytest.mark.parametrize("expression, found", [
    ("size > 1KiB", [CAT]),
    ("type like image/* and not tag.project = apollo", ["album/dog.jpg"]),
    ("meta.camera like 'nikon*' or size = 0", [CAT, "notes"]),
    ("modified > 2026-01-01 and tag.n >= 7", [CAT]),
    ("age > 1h", []),
    ("key like album/*", [CAT, "album/dog.jpg"])])
def test_objects_are_found(store, photos, expression, found):
    answer = find(store, photos, expression)
    assert keys(answer) == found
    assert "next" not in answer


def test_an_object_is_shown_whole(store, photos):
    answer = find(store, photos, "tag.n", prefix="album/")
    cat = answer["objects"][0]
    assert cat.pop("modified").endswith("Z") and len(cat.pop("etag")) == 32
    assert cat == {"key": CAT, "size": 5000, "type": "image/jpeg",
                   "meta": {"camera": "nikon z6"},
                   "tags": {"project": "apollo", "n": "7"}}
    assert answer["looked"] == 2


def test_pages_go_on_where_they_ended(store, photos):
    found, more = [], {}
    while True:
        page = find(store, photos, "size >= 0", **{"max-keys": "1"}, **more)
        found += keys(page)
        if "next" not in page:
            break
        more = {"continuation-token": page["next"]}
    assert found == [CAT, "album/dog.jpg", "notes"]


def test_a_mistake_is_told_with_its_column(store, photos):
    reply = ask(store, photos, "size > 1 & size < 2")
    assert (reply.status, reply.code) == (400, "InvalidArgument")
    assert b"column 10: 'and', 'or' or the end expected" in reply.body


def test_who_may_list_but_not_read_finds_no_more_than_a_listing(store, photos):
    alice = store.client(*KEYS["alice"])
    assert ask(store, photos, "size = 0", "bob").status == 403

    def let(*statements):
        alice.put_bucket_policy(Bucket=photos, Policy=json.dumps({
            "Version": "2012-10-17", "Statement": [
                {"Effect": "Allow", "Principal": "*", **s}
                for s in statements]}))

    listing = {"Action": "s3:ListBucket", "Resource": "arn:aws:s3:::photos"}
    let(listing)
    assert len(keys(find(store, photos, "size >= 0", "bob"))) == 3
    for secret in ["tag.n", "tag.n = 7", "meta.camera", "type like *"]:
        assert keys(find(store, photos, secret, "bob")) == []
    cat = find(store, photos, "size > 1KiB", "bob")["objects"][0]
    assert (cat["meta"], cat["tags"], "type" in cat) == ({}, {}, False)
    let(listing, {"Action": "s3:GetObject",
                  "Resource": "arn:aws:s3:::photos/album/cat*"})
    assert keys(find(store, photos, "type like image/*", "bob")) == [CAT]
    assert keys(find(store, photos, "tag.n", "bob")) == []
    alice.delete_bucket_policy(Bucket=photos)


def test_the_command_line_finds(store, photos):
    def godwit(*args):
        return store.cli("find", *args, text=True).stdout.splitlines()

    lines = godwit("s3://photos/album/", "size > 1KiB")
    assert len(lines) == 1 and lines[0].endswith(f"5000  {CAT}")
    assert [json.loads(line)["key"]
            for line in godwit("--json", "--limit", "2", "photos",
                               "size >= 0")] == [CAT, "album/dog.jpg"]


def test_a_match_that_rests_on_what_is_hidden_is_marked_and_not_moved(store, tmp_path):
    alice = store.client(*KEYS["alice"])
    alice.create_bucket(Bucket="inbox")
    alice.put_object(Bucket="inbox", Key="kept", Body=b"x", Tagging="keep=yes")
    alice.put_object(Bucket="inbox", Key="plain", Body=b"x")
    alice.put_bucket_policy(Bucket="inbox", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": ["s3:ListBucket", "s3:GetObject", "s3:DeleteObject"],
         "Resource": ["arn:aws:s3:::inbox", "arn:aws:s3:::inbox/*"]}]}))

    def marks(expression, user="bob"):
        return [o.get("uncertain", False) for o in find(store, "inbox", expression, user)["objects"]]

    def as_bob(*args):
        env = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), KEYS["bob"]))
        return store.cli(*args, env=env, check=False, text=True)

    assert marks("not tag.keep") == [True, True]  # the mark must not tell which object has tags
    assert marks("not (tag.keep and size = 1)") == marks("size = 1 and not tag.keep") == [True, True]
    assert marks("not tag.keep or size = 1") == marks("not meta.keep") == [False, False]
    assert marks("not tag.keep", "alice") == [False]
    assert "may not read" in as_bob("find", "s3://inbox", "not tag.keep").stderr
    assert "may be missing" in as_bob("find", "s3://inbox", "tag.keep").stderr
    assert as_bob("find", "s3://inbox", "tag.keep and size = 2").stderr == ""
    done = as_bob("mv", "-r", "--where", "not tag.keep", "s3://inbox", f"{tmp_path}/out/")
    assert done.returncode == 1 and "kept: not moved" in done.stderr
    assert keys(find(store, "inbox", "size = 1")) == ["kept", "plain"]
