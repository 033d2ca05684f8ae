"""Goal: a bucket tells what happens to its objects, in S3's words, signed, in
order for each key, and nothing is lost: not by a target that fails, hangs or is
gone, and not by a server that is killed.

Method: a receiver that does as it is told, and keeps what it took.
"""
import hashlib
import hmac
import json
import re
import socket
import time

import pytest

from rig.events.receiver import Receiver
from rig.server import free_port
from rig.access.users import code
from rig.util import eventually


@pytest.fixture
def receiver():
    r = Receiver()
    yield r
    r.stop()


def add_target(store, receiver, name):
    out = store.cli("event", "target", "add", name, "--url",
                    f"http://127.0.0.1:{receiver.port}/hook?a=1",
                    text=True).stdout
    return re.search("secret: (.*)", out)[1]


def tell(s3, bucket, name, events=("s3:ObjectCreated:*",), **more):
    s3.put_bucket_notification_configuration(
        Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [
            {"QueueArn": f"arn:aws:sqs:us-east-1::{name}",
             "Events": list(events), **more}]})


def by_key(names):
    """What happened to each, in order; there is none between keys."""
    return {key: [n for n, k in names if k == key] for _, key in names}


def test_a_bucket_tells_what_happens(server, s3, bucket, receiver):
    secret = add_target(server, receiver, "all")
    events = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectTagging:*",
              "s3:ObjectAcl:Put"]
    tell(s3, bucket, "all", events, Id="mine")
    got = s3.get_bucket_notification_configuration(Bucket=bucket)
    assert got["QueueConfigurations"] == [
        {"Id": "mine", "QueueArn": "arn:aws:sqs:us-east-1::all",
         "Events": events}]

    etag = s3.put_object(Bucket=bucket, Key="a/b c+é", Body=b"12345")["ETag"]
    s3.copy_object(Bucket=bucket, Key="copy",
                   CopySource={"Bucket": bucket, "Key": "a/b c+é"})
    upload = s3.create_multipart_upload(Bucket=bucket, Key="parts")["UploadId"]
    part = s3.upload_part(Bucket=bucket, Key="parts", UploadId=upload,
                          PartNumber=1, Body=b"x")["ETag"]
    s3.complete_multipart_upload(
        Bucket=bucket, Key="parts", UploadId=upload,
        MultipartUpload={"Parts": [{"ETag": part, "PartNumber": 1}]})
    s3.put_object_tagging(Bucket=bucket, Key="copy", Tagging={
        "TagSet": [{"Key": "k", "Value": "v"}]})
    s3.delete_object_tagging(Bucket=bucket, Key="copy")
    s3.put_object_acl(Bucket=bucket, Key="copy", ACL="public-read")
    s3.delete_object(Bucket=bucket, Key="copy")
    s3.delete_object(Bucket=bucket, Key="was never there")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={
        "Status": "Enabled"})
    marker = s3.delete_object(Bucket=bucket, Key="parts")["VersionId"]
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [
        {"Key": "parts", "VersionId": marker}]})
    expected = [("ObjectCreated:Put", "a/b c+é"),
                ("ObjectCreated:Copy", "copy"),
                ("ObjectCreated:CompleteMultipartUpload", "parts"),
                ("ObjectTagging:Put", "copy"),
                ("ObjectTagging:Delete", "copy"),
                ("ObjectAcl:Put", "copy"),
                ("ObjectRemoved:Delete", "copy"),
                ("ObjectRemoved:DeleteMarkerCreated", "parts"),
                ("ObjectRemoved:Delete", "parts")]
    receiver.wait(lambda: len(receiver.records()) >= len(expected))
    assert by_key(receiver.names()) == by_key(expected)

    test = next(json.loads(m[3]) for m in receiver.messages
                if b"TestEvent" in m[3])
    assert (test["Event"], test["Bucket"]) == ("s3:TestEvent", bucket)
    record = next(r for r in receiver.records()
                  if r["eventName"] == "ObjectCreated:Put")
    assert record["eventTime"].endswith("Z")
    assert record["userIdentity"]["principalId"] == server.credentials[0]
    assert record["requestParameters"] == {"sourceIPAddress": "127.0.0.1"}
    assert record["s3"]["configurationId"] == "mine"
    assert record["s3"]["bucket"]["arn"] == f"arn:aws:s3:::{bucket}"
    object_ = record["s3"]["object"]
    assert (object_["size"], f'"{object_["eTag"]}"') == (5, etag)
    assert any(r["s3"]["object"].get("versionId") == marker and
               r["eventName"] == "ObjectRemoved:Delete"
               for r in receiver.records())

    for _, path, headers, body in receiver.messages:
        assert path == "/hook?a=1"
        seconds, mac = re.fullmatch(r"t=(\d+),v1=(\w+)",
                                    headers["x-godwit-signature"]).groups()
        assert mac == hmac.new(secret.encode(), f"{seconds}.".encode() + body,
                               hashlib.sha256).hexdigest()

    assert b"still sends events" in server.cli(
        "event", "target", "rm", "all", check=False).stderr
    s3.put_bucket_notification_configuration(Bucket=bucket,
                                             NotificationConfiguration={})
    server.cli("event", "target", "rm", "all")


def test_a_filter_chooses(server, s3, bucket, receiver):
    add_target(server, receiver, "some")
    tell(s3, bucket, "some", Filter={"Key": {"FilterRules": [
        {"Name": "prefix", "Value": "in/"}, {"Name": "Suffix",
                                             "Value": ".jpg"}]}})
    for key in ["in/a.jpg", "in/a.png", "a.jpg", "in.jpg", "in/b.jpg"]:
        s3.put_object(Bucket=bucket, Key=key, Body=b"")
    s3.delete_object(Bucket=bucket, Key="in/a.jpg")
    s3.put_object(Bucket=bucket, Key="in/last.jpg", Body=b"")
    receiver.wait(lambda: len(receiver.records()) == 3)
    assert {key for _, key in receiver.names()} == {"in/a.jpg", "in/b.jpg",
                                                    "in/last.jpg"}


def test_a_filter_may_be_encoded_as_for_aws(server, s3, bucket, receiver):
    add_target(server, receiver, "encoded")
    rules = [{"Name": "prefix", "Value": "day%3D1/"}, {"Name": "suffix", "Value": "a+b"}]
    tell(s3, bucket, "encoded", Filter={"Key": {"FilterRules": rules}})
    stored, = s3.get_bucket_notification_configuration(Bucket=bucket)["QueueConfigurations"]
    assert stored["Filter"]["Key"]["FilterRules"] == rules
    for key in "day=2/a b", "day=1/a b", "day%3D1/a+b":
        s3.put_object(Bucket=bucket, Key=key, Body=b"")
    receiver.wait(lambda: len(receiver.records()) == 2)
    assert {key for _, key in receiver.names()} == {"day=1/a b", "day%3D1/a+b"}
    assert code(s3.put_bucket_notification_configuration, Bucket=bucket,
                NotificationConfiguration={"QueueConfigurations": [
                    {**stored, "Id": str(i)} for i in range(51)]}) == "InvalidArgument"


def test_what_cannot_be_is_refused(s3, bucket):
    def put(arn="arn:aws:sqs:us-east-1::none", event="s3:ObjectCreated:*",
            kind="Queue", **more):
        return code(s3.put_bucket_notification_configuration, Bucket=bucket,
                    NotificationConfiguration={f"{kind}Configurations": [
                        {f"{kind}Arn": arn, "Events": [event], **more}]})

    assert put() == "InvalidArgument"  # no such target
    assert put(event="s3:IntelligentTiering") == "InvalidArgument"
    assert put("none") == "InvalidArgument"
    assert put("arn:aws:sqs:us-east-1::none", kind="Topic") == \
        "InvalidArgument"
    assert put(Filter={"Key": {"FilterRules": [
        {"Name": "infix", "Value": "a"}]}}) == "InvalidArgument"
    got = s3.get_bucket_notification_configuration(Bucket=bucket)
    assert "QueueConfigurations" not in got


def test_nothing_is_lost(make_server):
    receiver = Receiver(script=[500, 200, 503, "hang"])
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="log")
    add_target(s, receiver, "shaky")
    tell(s3, "log", "shaky")
    keys = []

    def put(count):
        for _ in range(count):
            keys.append(f"k{len(keys) % 7}")
            s3.put_object(Bucket="log", Key=keys[-1], Body=b"")

    put(10)
    receiver.wait(lambda: "hang" in [m[0] for m in receiver.messages])
    put(10)
    s.kill9()
    receiver.stop()
    s.start()
    put(10)
    again = Receiver(receiver.port)

    def events():
        return [(r["s3"]["object"]["key"], r["s3"]["object"]["sequencer"])
                for r in receiver.records() + again.records()]

    again.wait(lambda: len(set(events())) == len(keys))
    seen = {}
    for key, sequencer in events():
        seen.setdefault(key, []).append(sequencer)
    assert {k: len(set(v)) for k, v in seen.items()} == \
        {k: keys.count(k) for k in keys}
    for sequence in seen.values():  # one may come again, none too early
        assert sorted(set(sequence)) == list(dict.fromkeys(sequence))
    end = time.monotonic() + 60
    while s.metrics()["godwit_events_sent_total"] < len(again.records()):
        assert time.monotonic() < end, s.cli("event", "ls").stdout
    again.stop()


def test_what_finds_no_room_is_counted(server, s3, bucket):
    port = free_port()  # nobody listens
    server.cli("event", "target", "add", "gone", "--url",
               f"http://127.0.0.1:{port}", "--room", "3")
    tell(s3, bucket, "gone")
    for _ in range(5):  # one key: all in one partition
        s3.put_object(Bucket=bucket, Key="k", Body=b"")
    target = next(t for t in json.loads(
        server.cli("event", "ls", "--json").stdout)["targets"]
        if t["name"] == "gone")
    assert target["waiting"] + target["lost"] == 6  # one was a test
    assert target["lost"] >= 2
    end = time.monotonic() + 60
    while b"Connection refused" not in server.cli("event", "ls").stdout:
        assert time.monotonic() < end
    s3.put_bucket_notification_configuration(Bucket=bucket,
                                             NotificationConfiguration={})
    server.cli("event", "target", "rm", "gone")


def test_targets_that_hang_delay_no_other(make_server, receiver):
    """If targets shared eight threads, these would hold them for 100 seconds."""
    s = make_server("--partitions", "1")
    s3, raw = s.client(), s.raw()
    s3.create_bucket(Bucket="log")
    dead = [f"dead{i}" for i in range(80)]
    with socket.create_server(("127.0.0.1", 0), backlog=128) as silent:
        for name in dead:
            reply = raw.request("POST", path="/-/events", body=json.dumps({
                "name": name, "url": f"http://127.0.0.1:{silent.getsockname()[1]}"}).encode())
            assert reply.status == 200, reply
        add_target(s, receiver, "well")
        s3.put_bucket_notification_configuration(Bucket="log", NotificationConfiguration={
            "QueueConfigurations": [
                {"QueueArn": f"arn:aws:sqs:::{name}", "Events": ["s3:ObjectCreated:*"]}
                for name in (*dead, "well")]})
        s3.put_object(Bucket="log", Key="k", Body=b"")
        assert receiver.wait(receiver.names) == [("ObjectCreated:Put", "k")]


def test_a_busy_target_takes_a_new_url_with_its_next_message(server, s3, bucket, receiver):
    class Slow(Receiver):
        def take(self, *message):
            status = super().take(*message)
            self.over.wait()
            return status

    old = Slow()
    try:
        add_target(server, old, "moving")
        tell(s3, bucket, "moving")
        old.wait(lambda: old.messages)  # the test event, which is not yet answered
        server.cli("event", "target", "add", "moving", "--url",
                   f"http://127.0.0.1:{receiver.port}")
        s3.put_object(Bucket=bucket, Key="k", Body=b"")
        old.over.set()
        eventually(lambda: receiver.names() or old.names(), 120)
        assert old.names() == []
    finally:
        old.stop()
    s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={})
    server.cli("event", "target", "rm", "moving")


def test_a_message_that_fails_slowly_is_followed_by_a_smaller_one(make_server, receiver):
    """The endpoint works on a large message for a while, and then gives up."""
    def take(path, headers, body):
        if len(json.loads(body).get("Records", [])) <= 5:
            return Receiver.take(receiver, path, headers, body)
        time.sleep(0.6)
        return 503

    server, receiver.take = make_server(), take
    s3 = server.client()
    s3.create_bucket(Bucket="burst")
    add_target(server, receiver, "slow")
    tell(s3, "burst", "slow")
    server.cli("job", "pause", "events")
    for n in range(12):
        s3.put_object(Bucket="burst", Key=f"{n:02}", Body=b"")
    server.cli("job", "resume", "events")
    receiver.wait(lambda: len(receiver.records()) == 12)
    assert [key for _, key in receiver.names()] == [f"{n:02}" for n in range(12)]
