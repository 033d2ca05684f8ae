"""Goal: each job with due times reports its oldest due item and what that waits for, and only
a job that waits for nothing is called late. Method: the time of day jumps while the jobs sleep."""
import json
import os
import time

import pytest

from rig.jobs import JobClock, run_job
from rig.util import eventually
from rig.wall_clock import WallClock

JUMP = 600  # seconds; signatures allow this much skew


class Store:
    def __init__(self, make_server, folder):
        self.wall, self.jobs, self.folder = WallClock(folder), JobClock(folder), folder
        self.server = make_server("--lifecycle-interval", "2m", env=self.wall.env(), job_clock=self.jobs)
        self.s3 = self.server.client()

    def cli(self, *words, **more):
        return self.server.cli(*words, **more).stdout.decode()

    def oldest(self, name):
        run_job(self.server, "lateness")
        return {item["waits_for"]: item for item in self.status()["oldest_due"] if item["job"] == name}

    def status(self):
        return json.loads(self.cli("status", "--json", check=False))

    def findings(self):
        return {each["name"]: each for each in self.status()["findings"]}

    def jump(self):
        self.wall.set(JUMP)
        self.wall.sync()  # The store accepts a jump from a time server.
        run_job(self.server, "timekeeper")

    def expire_after_a_minute(self, bucket):
        path = f"{self.folder}/policy.json"
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"version": 1, "bucket": bucket, "rules": [
                {"name": "short", "retention": {"maximum": "1min", "at_end": "delete"}}]}, file)
        self.cli("policy", "apply", path)
        run_job(self.server, "lifecycle")


@pytest.fixture
def store(make_server, tmp_path):
    return Store(make_server, str(tmp_path))


def test_expiry_that_is_behind_is_measured_and_a_pause_is_shown_as_that(store):
    store.s3.create_bucket(Bucket="short")
    store.expire_after_a_minute("short")
    store.s3.put_object(Bucket="short", Key="k", Body=b"x")
    assert store.oldest("lifecycle") == {}
    store.cli("job", "pause", "lifecycle")
    store.jump()
    item = store.oldest("lifecycle")["pause"]
    assert item["bucket"] == "short" and item["age_s"] >= JUMP - 60
    assert "in short (paused)" in store.cli("job", "ls")
    assert store.server.metrics()['godwit_job_oldest_due_seconds{job="lifecycle",waits_for="pause"}'] >= JUMP - 60
    store.jobs.advance(3600)
    assert not store.oldest("lifecycle")["pause"]["late"] and "job-late" not in store.findings()
    store.cli("job", "resume", "lifecycle")
    run_job(store.server, "lifecycle")
    assert store.oldest("lifecycle") == {}


def test_keys_that_are_gone_do_not_hide_the_due_ones_behind_them(store):
    store.s3.create_bucket(Bucket="short")
    store.expire_after_a_minute("short")
    store.cli("job", "pause", "lifecycle")
    gone = [{"Key": f"gone{n}"} for n in range(100)]
    for each in gone:
        store.s3.put_object(Bucket="short", **each)
    store.s3.put_object(Bucket="short", Key="due")
    store.s3.delete_objects(Bucket="short", Delete={"Objects": gone})
    store.jump()
    assert store.oldest("lifecycle")["pause"]["age_s"] >= JUMP - 60


def test_what_a_new_rule_has_not_reached_is_measured(store):
    store.s3.create_bucket(Bucket="unread")
    store.s3.put_object(Bucket="unread", Key="k", Body=b"x")
    store.cli("job", "pause", "lifecycle")
    store.s3.put_bucket_lifecycle_configuration(Bucket="unread", LifecycleConfiguration={"Rules": [{
        "Status": "Enabled", "Filter": {}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
    store.jump()
    item = store.oldest("lifecycle")["pause"]
    assert item["bucket"] == "unread" and JUMP - 60 <= item["age_s"] < 86400


def test_aborts_and_the_walk_for_ages_are_measured(make_server, tmp_path):
    """Both are due after days, so the requests are signed at the server's time."""
    def ask(method, path, *query):
        reply = server.raw().request(method, path=path, query=query, now=time.time() + days * 86400)
        assert reply.status == 200, reply
        return json.loads(reply.body)

    def run(*jobs):
        for job in jobs:
            answer = ask("POST", "/-/jobs/run", ("name", job), ("wait", "true"))
            while not answer["done"]:
                answer = ask("POST", "/-/jobs/run", ("name", job), ("wait", "true"), ("request", str(answer["request"])))

    def oldest():
        run("lateness")
        return {item["job"]: item for item in ask("GET", "/-/status")["oldest_due"]}

    wall, days = WallClock(str(tmp_path)), 0
    server = make_server(env=wall.env())
    s3 = server.client()
    s3.create_bucket(Bucket="daily")
    (tmp_path / "policy").write_text(json.dumps({"version": 1, "bucket": "daily", "rules": [
        {"name": "cold", "recode": {"after": "30d", "ec": "3+3"}}]}))
    server.cli("policy", "apply", str(tmp_path / "policy"))
    s3.put_bucket_lifecycle_configuration(Bucket="daily", LifecycleConfiguration={"Rules": [{
        "Status": "Enabled", "Filter": {}, "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}]})
    s3.create_multipart_upload(Bucket="daily", Key="k")
    run("recode")
    for job in "recode", "lifecycle":
        server.cli("job", "pause", job)
    days = 4
    wall.set(days * 86400)
    wall.sync()
    run("timekeeper")
    found = oldest()
    for job, least_days in ("recode", 3), ("lifecycle", 2):
        assert (found[job]["bucket"], found[job]["waits_for"]) == ("daily", "pause")
        assert least_days * 86400 - 60 <= found[job]["age_s"] <= (least_days + 1) * 86400 + 600
        ask("POST", "/-/jobs", ("name", job), ("paused", "false"))
    run("recode", "lifecycle")
    assert all(item["job"] == "recode" and item["age_s"] < 600 for item in oldest().values())  # if midnight has just passed


def test_events_and_deletions_at_a_remote_are_measured(store, make_server, tmp_path):
    far = make_server()
    far.cli("bucket", "add", "cold")
    (tmp_path / "secret").write_text(far.credentials[1])
    store.cli("remote", "add", "far", "--url", far.endpoint, "--access-key", far.credentials[0], "--secret-file", str(tmp_path / "secret"))
    store.cli("class", "add", "COLD", "--remote", "far", "--bucket", "cold", "--keep", "0")
    store.cli("event", "target", "add", "hook", "--url", far.endpoint)  # It refuses every event.
    store.cli("bucket", "add", "tiered")
    store.s3.put_object(Bucket="tiered", Key="k", Body=bytes(1 << 18), StorageClass="COLD")
    run_job(store.server, "lifecycle", "transition")
    store.s3.put_bucket_notification_configuration(Bucket="tiered", NotificationConfiguration={"QueueConfigurations": [
        {"QueueArn": "arn:aws:sqs:::hook", "Events": ["s3:ObjectRemoved:*"]}]})
    store.cli("job", "pause", "away")
    store.s3.delete_object(Bucket="tiered", Key="k")
    store.jump()
    item = store.oldest("events")["remote"]
    assert item["bucket"] == "tiered" and item["age_s"] >= JUMP - 60
    assert store.oldest("away")["pause"]["age_s"] >= JUMP - 60
    far.stop()
    store.cli("job", "resume", "away")
    run_job(store.server, "away")
    assert list(store.oldest("away")) == ["remote"]


def test_an_erasure_waits_for_a_lock(store):
    store.s3.create_bucket(Bucket="held", ObjectLockEnabledForBucket=True)
    store.s3.put_object(Bucket="held", Key="k", Body=b"x", ObjectLockLegalHoldStatus="ON")
    store.cli("erase", "s3://held/k")
    run_job(store.server, "eraser")
    store.jump()
    eventually(lambda: list(store.oldest("eraser")) == ["lock"])
    assert "in held (waits for a lock)" in store.cli("job", "ls")


def test_deleted_data_is_due_after_the_delay(store):
    store.cli("job", "pause", "janitor")
    store.s3.create_bucket(Bucket="gone")
    store.s3.put_object(Bucket="gone", Key="k", Body=bytes(1 << 20))
    store.s3.delete_object(Bucket="gone", Key="k")
    store.jump()
    assert store.oldest("janitor")["pause"]["age_s"] >= JUMP - 60
    store.cli("job", "resume", "janitor")
    run_job(store.server, "janitor")
    assert store.oldest("janitor") == {}


def test_expiry_waits_for_a_remote_and_a_transition_is_measured(store, make_server, tmp_path):
    far = make_server()
    far.cli("bucket", "add", "linked", "--versioning", "on")
    far.cli("bucket", "add", "cold")
    access, secret = far.credentials
    (tmp_path / "secret").write_text(secret)
    store.cli("remote", "add", "far", "--url", far.endpoint, "--access-key", access, "--secret-file", str(tmp_path / "secret"))
    store.cli("class", "add", "COLD", "--remote", "far", "--bucket", "cold")
    store.cli("bucket", "add", "tiered")
    store.cli("bucket", "add", "linked", "--versioning", "on")
    store.cli("link", "add", "linked", "far")
    store.expire_after_a_minute("linked")
    far.stop()
    store.cli("job", "pause", "transition")
    store.s3.put_object(Bucket="linked", Key="k", Body=b"x")
    store.s3.put_object(Bucket="tiered", Key="k", Body=bytes(1 << 18), StorageClass="COLD")
    store.jump()
    run_job(store.server, "lifecycle")
    for job, wait, bucket in ("lifecycle", "remote", "linked"), ("links", "remote", "linked"), ("transition", "pause", "tiered"):
        oldest = store.oldest(job)
        assert list(oldest) == [wait] and oldest[wait]["bucket"] == bucket and oldest[wait]["age_s"] >= JUMP - 60


def test_a_job_that_gets_nowhere_is_late_and_the_advice_names_the_bucket(store):
    store.cli("class", "add", "WIDE", "--ec", "5+1")
    store.s3.create_bucket(Bucket="stuck")
    store.s3.put_object(Bucket="stuck", Key="k", Body=bytes(1 << 18))
    store.cli("job", "pause", "transition")
    store.s3.put_bucket_lifecycle_configuration(Bucket="stuck", LifecycleConfiguration={"Rules": [{
        "Status": "Enabled", "Filter": {}, "Transitions": [{"Date": "2020-01-01T00:00:00Z", "StorageClass": "WIDE"}]}]})
    run_job(store.server, "lifecycle")
    for drive in map(store.server.drive, range(3)):
        os.rename(drive, drive + ".away")
    eventually(lambda: "data-unreadable" in store.findings())
    store.cli("job", "resume", "transition")
    store.jump()
    assert not store.oldest("transition")["nothing"]["late"] and "job-late" not in store.findings()
    store.jobs.advance(200)
    assert store.oldest("transition")["nothing"]["late"]
    found = store.findings()["job-late"]
    assert found["severity"] == "advice" and "transition is" in found["says"] and "the bucket stuck" in found["says"]
    assert "LATE, oldest item due for" in store.cli("job", "ls")
    store.s3.delete_bucket_lifecycle(Bucket="stuck")
    assert store.oldest("transition") == {} and "job-late" not in store.findings()
