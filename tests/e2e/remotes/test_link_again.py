"""Goal: what happens while a link is removed or held up reaches the other side in its order.

Method: two stores, with a new bucket for each test.
"""
import datetime

import pytest

from rig.events.receiver import Receiver
from rig.remotes.link_ends import Ends, restore


@pytest.fixture(scope="module")
def ends():
    made = Ends("--partitions", "2", there=("--partitions", "2"))
    yield made
    made.close()


def governed(year):
    return {"Mode": "GOVERNANCE",
            "RetainUntilDate": datetime.datetime(year, 1, 1, tzinfo=datetime.timezone.utc)}


def details(end):
    return {key: (end.s3.get_object_tagging(**end.bucket, Key=key)["TagSet"],
                  end.head(key).get("ObjectLockLegalHoldStatus") == "ON",
                  end.head(key).get("ObjectLockRetainUntilDate")) for key in end.keys()}


def tag(end, version, value):
    end.s3.put_object_tagging(**version, Tagging={"TagSet": [{"Key": "a", "Value": value}]})


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_tags_and_locks_that_were_set_without_a_link_arrive_with_the_next(ends, remote):
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    here.link(remote)
    tagged, untagged, held, longer = (here.put(key, Tagging="a=first") for key in "abcd")
    shorter = here.put("e", **{"ObjectLock" + k: v for k, v in governed(2199).items()})
    here.drain()
    here.cli("link", "rm", name)
    tag(here, tagged, "second")
    here.s3.delete_object_tagging(**untagged)
    here.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    here.s3.put_object_retention(**longer, Retention=governed(2150))
    if remote == "godwit":
        here.s3.put_object_retention(**shorter, Retention=governed(2100),
                                     BypassGovernanceRetention=True)
    here.link(remote)
    here.cli("link", "check", name)
    assert details(there) == details(here) and len(there.rows()) == 5


def test_a_check_sends_a_change_that_has_no_stamp(ends, tmp_path):
    """As under an older release, the catalogue knows of no earlier link when the version changes."""
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    version = here.put("k", b"", Tagging="a=first")
    here.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    here.link("godwit")
    restore(here.server, tmp_path / "backup")
    tag(here, version, "second")
    here.s3.put_object_legal_hold(**version, LegalHold={"Status": "ON"})
    here.link("godwit")
    here.cli("link", "check", name)
    assert details(there) == details(here) and len(there.rows()) == 1


def test_a_late_replica_has_a_lower_sequencer_than_the_current_version(ends):
    here, there = ends.new_bucket()
    receiver = Receiver()
    try:
        there.cli("event", "target", "add", "index", "--url", f"http://127.0.0.1:{receiver.port}/")
        there.s3.put_bucket_notification_configuration(**there.bucket, NotificationConfiguration={
            "QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::index",
                                     "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]}]})
        here.link("godwit", "--both")
        with here.backlog(), there.backlog():
            here.put("k")
            here.upload("k")
            here.s3.delete_object(**here.bucket, Key="k")
            for _ in range(4):  # each is dated after the one before
                current = there.put("k")["VersionId"]
        here.drain()
        there.drain()

        def sequencers():
            return {r["s3"]["object"]["versionId"]: r["s3"]["object"]["sequencer"]
                    for r in receiver.records()}
        receiver.wait(lambda: len(sequencers()) == 7)
    finally:
        receiver.stop()
    order = sorted(sequencers(), key=sequencers().get, reverse=True)
    listed = [row["VersionId"] for row in there.rows()]
    assert len(set(sequencers().values())) == 7
    assert order[0] == current == listed[0] and [v for v in order if v in listed] == listed


def test_link_add_keeps_what_it_does_not_name(ends):
    def add(*options):
        here.cli("link", "add", here.bucket["Bucket"], "godwit", *options)
        rules = here.server.raw().request("GET", here.bucket["Bucket"], query={"replication": ""}).body
        return [setting in rules for setting in (b">public/<", b"<DeleteReplication>", b"<Hours>22-6<", b"<Rate>1048576<")]

    here, _ = ends.new_bucket()
    assert add("--prefix", "public/", "--removals", "--hours", "22-6") == [True, True, True, False]
    assert add("--rate", "1MiB") == add() == [True] * 4
    assert add("--prefix", "", "--no-removals", "--hours", "", "--rate", "0") == [False] * 4


def test_two_buckets_send_the_same_keys_to_one_destination_only_if_that_is_accepted(ends):
    def add(*options):
        return here.cli("link", "add", second, f"godwit/{first}", *options, check=False, text=True)

    here, _ = ends.new_bucket()
    first = here.bucket["Bucket"]
    here.link("godwit", "--prefix", "a/")
    second = ends.new_bucket()[0].bucket["Bucket"]
    refusal = f"godwit/{first} is already the replica of {first}"
    assert refusal in add().stderr and refusal in add("--prefix", "a/b").stderr
    assert add("--prefix", "b/").returncode == 0
    assert refusal in add("--prefix", "").stderr
    assert add("--prefix", "", "--shared").returncode == add("--rate", "1MiB").returncode == 0
    here.cli("link", "add", first, "godwit", "--removals")


def test_link_add_drops_no_destination_and_no_filter(ends):
    def refusal(*words):
        done = here.cli("link", "add", here.bucket["Bucket"], *words, check=False)
        assert done.returncode != 0
        return done.stderr

    here, _ = ends.new_bucket()
    here.link("godwit")
    assert b"REMOTE/BUCKET" in refusal("plain/bucket/folder")
    assert b"godwit link rm" in refusal("plain")
    assert b"--no-removals" in refusal("godwit", "--both", "--no-removals")
    config = here.s3.get_bucket_replication(**here.bucket)["ReplicationConfiguration"]
    rule = config["Rules"][0]
    rule.update(Filter={"Tag": {"Key": "shared", "Value": "yes"}}, DeleteMarkerReplication={"Status": "Disabled"})
    here.s3.put_bucket_replication(**here.bucket, ReplicationConfiguration={"Role": config["Role"], "Rules": [
        {k: rule[k] for k in ("Filter", "DeleteMarkerReplication", "Destination", "Status", "Priority")}]})
    assert b"would drop the link's filters" in refusal("godwit", "--rate", "1MiB")
    here.link("godwit", "--prefix", "a/")


def test_link_add_does_not_begin_to_replicate_deletions_or_resume_a_rule(ends):
    def rule():
        return here.s3.get_bucket_replication(**here.bucket)["ReplicationConfiguration"]["Rules"][0]

    def change(**elements):
        here.s3.put_bucket_replication(**here.bucket, ReplicationConfiguration={"Role": "", "Rules": [rule() | elements]})

    here, _ = ends.new_bucket()
    here.link("godwit")
    off = dict.fromkeys(["DeleteMarkerReplication", "ExistingObjectReplication"], {"Status": "Disabled"})
    change(**off)
    here.link("godwit", "--rate", "1MiB")
    assert {name: rule()[name] for name in off} == off
    change(Status="Disabled")
    assert b"disabled rule" in here.cli("link", "add", here.bucket["Bucket"], "godwit", check=False).stderr
    assert rule()["Status"] == "Disabled"
