"""Goal: a site that joins again first erases what the group's erasures cover, and nothing else.

Method: two sites, whose clocks differ. The job `sites` is paused, so only the join can have erased.
"""
import pytest

from rig.remotes.link_ends import restore
from rig.remotes.site_group import Site, settle, wait_until_synced
from rig.util import eventually
from rig.wall_clock import WallClock

PADDING = {"x-amz-meta-padding": "x" * 1900}  # so that few versions fill a question


def leave(site, other):
    site.cli("site", "leave")
    eventually(lambda: not any(each.admin("GET", "remotes")["remotes"] for each in (site, other)), timeout=120)


def keys(site, bucket):
    return [row[0] for row in site.content()[f"s3://{bucket}"]]


@pytest.mark.parametrize("ahead", [300, pytest.param(-300, marks=pytest.mark.slow)])
def test_a_join_erases_what_was_written_before_an_erasure(make_server, tmp, ahead):
    clock = WallClock(tmp)
    clock.set(ahead)
    a, b = Site(make_server()), Site(make_server(env=clock.env()))
    for site in a, b:
        site.s3.create_bucket(Bucket="shared")
    b.s3.put_object(Bucket="shared", Key="bob/brought")
    a.cli("erase", "s3://shared/bob/", "--recursive", "--wait")
    b.join(a)
    settle(a, b)
    leave(b, a)

    for site in a, b:
        site.s3.create_bucket(Bucket="namesake")
    b.s3.put_object(Bucket="namesake", Key="ann/own")
    for _ in range(150):
        assert b.server.raw().put("shared", "ann/earlier", b"x", headers=PADDING).status == 200
    for bucket in "namesake", "shared":
        a.cli("erase", f"s3://{bucket}/ann/", "--recursive", "--wait")
    b.s3.put_object(Bucket="shared", Key="ann/later")
    b.cli("job", "pause", "sites")
    assert b.join(a).stderr == b""
    assert (keys(b, "shared"), keys(b, "namesake")) == (["ann/later", "bob/brought"], ["ann/own"])
    for site in a, b:
        site.line.close()


def test_a_first_join_erases_no_original_whose_replica_was_cleared(make_server, tmp_path):
    a, b = Site(make_server()), Site(make_server())
    for site in a, b:
        site.cli("bucket", "add", "shared", "--versioning", "on")
    (tmp_path / "secret").write_text(a.server.credentials[1])
    b.cli("remote", "add", "dr", "--url", a.server.endpoint, "--access-key", a.server.credentials[0],
          "--secret-file", str(tmp_path / "secret"))
    b.cli("link", "add", "shared", "dr")
    b.s3.put_object(Bucket="shared", Key="only")
    eventually(lambda: b.s3.head_object(Bucket="shared", Key="only")["ReplicationStatus"] == "COMPLETED", timeout=120)
    b.cli("link", "rm", "shared")
    b.cli("remote", "rm", "dr")
    a.cli("erase", "s3://shared/only", "--wait")
    b.join(a)
    eventually(lambda: "link-differs" in str(b.admin("GET", "status")), timeout=120)
    assert (keys(a, "shared"), keys(b, "shared")) == ([], ["only"])
    for site in a, b:
        site.line.close()


def test_a_join_sends_no_metadata_of_an_erased_version_that_a_lock_keeps(make_server, tmp_path, monkeypatch):
    a, b = Site(make_server()), Site(make_server())
    a.s3.create_bucket(Bucket="shared", ObjectLockEnabledForBucket=True)
    a.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    ann = {"Bucket": "shared", "Key": "ann"}
    ann["VersionId"] = a.s3.put_object(**ann, Metadata={"illness": "measles"}, ObjectLockLegalHoldStatus="ON")["VersionId"]
    a.s3.put_object(Bucket="shared", Key="bob", Metadata={"colour": "magenta"})
    a.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    a.s3.put_object_legal_hold(**ann, LegalHold={"Status": "OFF"})
    a.s3.delete_object(**ann)
    a.cli("erase", "s3://shared/ann", "--recursive", "--wait")
    for backup in "older", "newer":
        restore(a.server, tmp_path / backup)
    b.join(a)
    eventually(lambda: b.server.raw().get("shared", "bob").status == 200, timeout=120)
    b.s3.put_object(Bucket="shared", Key="carl")
    b.cli("erase", "s3://shared/carl", "--wait")
    wait_until_synced(a, b)
    leave(a, b)

    sent = []
    monkeypatch.setattr(b.line, "is_cut", lambda data, *_: sent.append(data))
    a.join(b)
    assert keys(a, "shared") == ["ann", "bob"]
    assert b"magenta" in b"".join(sent) and b"measles" not in b"".join(sent)
    for site in a, b:
        site.line.close()


@pytest.mark.parametrize("body", [b"", bytes(25), bytes(24 + 40)])
def test_a_malformed_question_is_refused(server, body):
    reply = server.raw().request("POST", path="/-/site/invite", query={"bucket": "any"}, body=body)
    assert reply.status == 400 and b"body: " in reply.body
