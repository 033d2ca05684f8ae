"""Goal: `job run` has a job do its work now, and skips no safeguard.
Method: a store whose intervals are so long that only a request, or the rig's clock, starts the work.
"""
import datetime
import json

import pytest

from rig.jobs import JobClock, run_job
from rig.server import GODWIT, Server, run_godwit
from rig.util import blob, eventually

IDLE = ["--gc-interval", "1h", "--log-interval", "1h"]
EXPIRED = {"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "old/"},
                      "Expiration": {"Date": datetime.datetime(2000, 1, 1, tzinfo=datetime.timezone.utc)}}]}


@pytest.fixture(scope="module")
def store():
    s = Server(flags=[*IDLE, "--gc-delay", "0s"])
    yield s
    s.close()


def status(server):
    return json.loads(server.raw().request("GET", path="/-/status").body)


def with_expired_object(server, bucket):
    """The object comes after the round that the new rule has started."""
    s3 = server.client()
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=EXPIRED)
    run_job(server, "lifecycle", "lifecycle")
    s3.put_object(Bucket=bucket, Key="old/a", Body=b"a")
    s3.put_object(Bucket=bucket, Key="new/a", Body=b"a")
    return lambda: set(server.raw().list_keys(bucket))


def with_garbage(server, bucket):
    raw = server.raw()
    run_job(server, "janitor")
    assert raw.request("PUT", bucket).status == raw.put(bucket, "a", blob(100000)).status == 200
    assert raw.delete(bucket, "a").status == 204
    return lambda: status(server)["catalogue"]["garbage"]


def test_what_is_due_is_gone_when_the_command_returns(store):
    keys = with_expired_object(store, "due")
    assert keys() == {"old/a", "new/a"}
    assert store.cli("job", "run", "lifecycle", "--wait", text=True).stdout == "lifecycle has finished a round\n"
    assert keys() == {"new/a"}


def test_without_wait_the_round_still_runs(store):
    keys = with_expired_object(store, "later")
    answer = json.loads(store.cli("job", "run", "lifecycle", "--json").stdout)
    assert (answer["name"], answer["done"]) == ("lifecycle", False)
    eventually(lambda: keys() == {"new/a"})


def test_work_with_an_interval_of_its_own_is_done_too(store):
    garbage = with_garbage(store, "heap")
    assert garbage() == 1
    run_job(store, "janitor")
    assert garbage() == 0


def test_an_access_log_is_delivered_before_its_interval(store):
    s3 = store.client()
    for name in ("watched", "lines"):
        s3.create_bucket(Bucket=name)
    s3.put_bucket_logging(Bucket="watched", BucketLoggingStatus={
        "LoggingEnabled": {"TargetBucket": "lines", "TargetPrefix": "log/"}})
    # A request is logged after its answer, so one round may come too early.
    eventually(lambda: s3.list_objects_v2(Bucket="watched") and run_job(store, "access-log")
               or store.raw().list_keys("lines"))


def test_a_request_is_one_line_of_the_access_log(store):
    s3, raw = store.client(), store.raw()
    for name in ("asked", "asked-lines"):
        s3.create_bucket(Bucket=name)
    s3.put_bucket_logging(Bucket="asked", BucketLoggingStatus={
        "LoggingEnabled": {"TargetBucket": "asked-lines", "TargetPrefix": ""}})
    assert raw.get("asked", "k", query={"versionId": "abc\n"}).status == 400

    def delivered():
        run_job(store, "access-log")
        log = b"".join(raw.get("asked-lines", key).body for key in raw.list_keys("asked-lines"))
        return log if b"abc%0A" in log else None
    assert all(b" asked [" in line for line in eventually(delivered).splitlines())


def test_every_job_can_be_run(store):
    for job in status(store)["jobs"]:
        run_job(store, job["name"])
    assert all(job["rounds"] > 0 for job in status(store)["jobs"])
    assert status(store)["alarms"] == []


def test_a_paused_job_is_refused_and_stays_paused(store):
    keys = with_expired_object(store, "paused")
    store.cli("job", "pause", "lifecycle")
    for wait in ([], ["--wait"]):
        refused = store.cli("job", "run", "lifecycle", *wait, check=False, text=True)
        assert refused.returncode == 1 and "lifecycle is paused; to continue it, run godwit job resume" in refused.stderr
    assert keys() == {"old/a", "new/a"}
    store.cli("job", "resume", "lifecycle")


def test_an_unknown_job_or_request_is_refused_by_its_name(store):
    assert 'name: there is no job "cleaner"' in store.cli("job", "run", "cleaner", check=False, text=True).stderr
    reply = store.raw().request("POST", path="/-/jobs/run", query=[("name", "janitor"), ("request", "soon")])
    assert reply.status == 400 and b"request" in reply.body


def test_neither_a_request_nor_the_rigs_clock_shortens_the_delay_of_garbage(make_server, tmp):
    clock = JobClock(tmp)
    server = make_server("--gc-delay", "1h", job_clock=clock)
    garbage = with_garbage(server, "delayed")
    clock.advance(2 * 3600)
    run_job(server, "timekeeper", "janitor")
    assert garbage() == 1


def test_the_rigs_clock_ends_the_waits_of_jobs(make_server, tmp):
    clock = JobClock(tmp)
    server = make_server(*IDLE, "--gc-delay", "0s", job_clock=clock)
    garbage, keys = with_garbage(server, "heap"), with_expired_object(server, "due")
    assert (garbage(), keys()) == (1, {"old/a", "new/a"})
    clock.advance(3600)
    eventually(lambda: keys() == {"new/a"} and garbage() == 0)


def test_the_released_program_does_not_know_that_clock(tmp):
    (variable,) = JobClock(tmp).env()
    for program, knows in ((GODWIT, False), (JobClock.program(GODWIT), True)):
        with open(program, "rb") as file:
            assert (variable.encode() in file.read()) == knows


def test_while_deletion_is_paused_a_round_deletes_nothing_and_says_so(make_server, tmp):
    server = make_server(*IDLE)
    keys = with_expired_object(server, "doubted")
    server.cli("job", "pause", "lifecycle")
    server.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    assert server.stop() == 0
    restored = run_godwit("catalogue", "restore", "--data", server.data, "--from", f"{tmp}/backup", "--force", "--yes")
    assert restored.returncode == 0, restored.stderr
    server.start()
    done = server.cli("job", "run", "lifecycle", "--wait", text=True)
    assert "deletion is paused" in done.stderr
    assert keys() == {"old/a", "new/a"}
    refused = server.cli("job", "run", "recode", "--wait", check=False, text=True)
    assert refused.returncode == 1 and "recode may not run now" in refused.stderr
