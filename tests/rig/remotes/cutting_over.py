"""Histories of a cut-over that hold for any old store. Each takes a Move, and a client of that store."""
import json
import re

from rig.remotes.moving import contents, listing
from rig.util import eventually


def make_bucket(s3, bucket, versioned):
    s3.create_bucket(Bucket=bucket)
    if versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


def change(s3, bucket, **bodies):
    """None deletes the key."""
    for key, body in bodies.items():
        if body is None:
            s3.delete_object(Bucket=bucket, Key=key)
        else:
            s3.put_object(Bucket=bucket, Key=key, Body=body)


def last_writes_come(move, old, versioned):
    make_bucket(old, move.bucket, versioned)
    change(old, move.bucket, ledger=b"1", lock=b"1", tagged=b"1")
    move.look()
    move.fetch()
    change(old, move.bucket, ledger=b"1,2", lock=None, new=b"1")
    old.put_object_tagging(Bucket=move.bucket, Key="tagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    assert "may be switched after godwit move cutover" in move("status")
    assert "has every write" in move("cutover", "--frozen")
    assert contents(move.s3, move.bucket) == contents(old, move.bucket)


def conflicts_are_named(move, change_there):
    change_there(both=b"1", gone_here=b"1", gone_there=b"1", alike=b"1", here=b"1", there=b"1", seen=b"1")
    move.look()
    change_there(seen=b"2")
    move.look()
    move.fetch()
    move.new.cli("job", "pause", "move-names")
    change_there(both=b"2", gone_here=b"2", gone_there=None, alike=b"2", there=b"2", new=b"2")
    change(move.s3, move.bucket, both=b"3", gone_here=None, gone_there=b"3", alike=b"2", here=b"3", seen=b"3", new=b"3")
    move.new.cli("job", "resume", "move-names")
    assert "both: conflict" in move("cutover", "--frozen", ok=False)
    assert "both: conflict" in move("switch")
    move.fetch()
    said = move("prove", ok=False)
    assert sorted(re.findall(r"(\w+): conflict:", said)) == ["both", "gone_here", "gone_there", "new"], said
    assert "both: conflict" in move("end", ok=False)
    assert move.s3.get_object(Bucket=move.bucket, Key="both")["Body"].read() == b"3"


def settle(store, bucket):
    def is_idle():
        link, = (row for row in json.loads(store.cli("link", "ls", "--json").stdout)["links"] if row["bucket"] == bucket)
        return link["owed"] == 0 and link["existing"] == "done"
    eventually(is_idle, timeout=120, every=0.3)


def a_link_duplicates_nothing(move, old, *options):
    bucket = move.bucket
    old.create_bucket(Bucket=bucket)
    change(old, bucket, null=b"1")
    old.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    change(old, bucket, twice=b"1", hidden=b"1", secret=b"1")
    change(old, bucket, twice=b"2", hidden=None)
    before = listing(old, bucket)
    move.look()
    move.fetch()
    move("end", "--force")
    move.new.cli("link", "add", bucket, "old", *options)
    settle(move.new, bucket)
    move.new.cli("link", "check", bucket)
    assert listing(old, bucket) == listing(move.s3, bucket) == before
    move.new.cli("erase", f"s3://{bucket}/secret")
    eventually(lambda: listing(old, bucket) == [row for row in before if row[0] != "secret"], timeout=120, every=0.3)
