"""Goal: no request's work grows with a bucket, and commands that go through one show their
progress. Method: a bucket with more versions than the first slices of a dry run have."""
import contextlib
import io
import json
import os
import pathlib
import pty
import re
import select
import subprocess
import tarfile

import pytest

from rig.server import GODWIT, Server, environment
from rig.storage.mistakes import frozen
from rig.util import eventually

KEYS = [f"k{i:04}" for i in range(3100)]
# The first slice of 1,000 would end among the versions of this key.
VERSIONS = sorted(KEYS + 4 * ["k0998"])
POLICY = {"version": 1, "bucket": "large", "rules": [
    {"name": "kept", "retention": {"minimum": "1d"}},
    *({"name": prefix, "prefix": prefix, "privacy": {"sealing": "cluster"}}
      for prefix in ("k150", "k305"))]}
DRY_RUNS = {"/-/erasures": ({"bucket": "large", "prefix": ""}, b""),
            "/-/policy": ({}, json.dumps(POLICY).encode())}


@pytest.fixture(scope="module")
def store():
    server = Server(flags=["--lifecycle-interval", "200ms"])
    server.cli("bucket", "add", "large", "--versioning", "on")
    server.cli("bucket", "add", "large-too")
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for key in KEYS:
            tar.addfile(tarfile.TarInfo(key))
    raw = server.raw()
    assert raw.put("large", "all.tar", archive.getvalue(),
                   {"x-amz-meta-snowball-auto-extract": "true"}).status == 200
    for _ in range(4):
        assert raw.put("large", "k0998", b"x").status == 200
    assert raw.request("POST", "large", "k3000", {"uploads": ""}).status == 200
    yield server
    server.close()


def dry_run(store, path, **more):
    query, body = DRY_RUNS[path]
    return store.raw().request("POST", path=path, query={"dry-run": "", **query, **more}, body=body)


@pytest.mark.parametrize("path", DRY_RUNS)
def test_slices_end_with_a_whole_key_and_cover_each_version_once(store, path):
    counts, after = [], {}
    while not counts or after["slice-after"]:
        answer = json.loads(dry_run(store, path, slice="1000", **after).body)
        counts.append(answer["versions"])
        after = {"slice-after": answer["slice_next"]}
    assert counts == [1003, 1000, 1000, 101]
    whole = json.loads(dry_run(store, path).body)
    assert whole["versions"] == len(VERSIONS) and "slice_next" not in whole


@pytest.mark.parametrize("path", DRY_RUNS)
@pytest.mark.parametrize("name, value", [("slice", "0"), ("slice-after", 1025 * "k")])
def test_a_bad_slice_is_refused(store, path, name, value):
    reply = dry_run(store, path, **{name: value})
    assert reply.status == 400 and name.encode() in reply.body


def test_the_command_adds_up_the_slices_of_an_erasure(store):
    said = json.loads(store.cli("erase", "s3://large", "--recursive", "--dry-run", "--json").stdout)
    assert len(said.pop("names")) == 20
    whole = json.loads(dry_run(store, "/-/erasures").body)
    assert said.pop("preview") and whole.pop("preview"), "each names the moment of its dry run"
    assert said == whole
    assert (said["versions"], said["bytes"], said["uploads"]) == (len(VERSIONS), 4, 1)


def test_the_command_adds_up_the_slices_of_a_policy(store, tmp_path):
    (tmp_path / "policy").write_text(json.dumps(POLICY))
    said = store.cli("policy", "dry-run", str(tmp_path / "policy"), "--json").stdout
    first, *_ = answers = [json.loads(line) for line in said.splitlines()]
    assert (first["versions"], first["retained"]) == (len(VERSIONS), len(VERSIONS))
    listed = [version["key"] for answer in answers for version in answer["listed"]]
    assert listed == KEYS[1500:1510] + KEYS[3050:3060] and first["unsealed"] == len(listed)


def test_explaining_a_key_leaves_out_the_keys_that_begin_with_it(store):
    def listed(key):
        said = store.cli("policy", "explain", f"s3://large/{key}", "--json").stdout
        return [version["key"] for version in json.loads(said)["listed"]]

    assert listed("k") == [] and listed("k0998") == 5 * ["k0998"]


@pytest.mark.parametrize("words", ["du s3://large", "du s3://large --versions",
                                   "explain --lost s3://large", "find s3://large size=0",
                                   "erase s3://large --recursive --dry-run",
                                   "sync s3://large s3://large-too --exclude *"])
def test_only_a_terminal_shows_progress(store, words):
    assert store.cli(*words.split()).stderr == b""
    ours, theirs = pty.openpty()
    access, secret = store.credentials
    with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as errors:
        subprocess.run([GODWIT, *words.split()], stdout=subprocess.DEVNULL, stderr=errors,
                       check=True, env=environment(GODWIT_ENDPOINT=store.endpoint,
                                                   AWS_ACCESS_KEY_ID=access,
                                                   AWS_SECRET_ACCESS_KEY=secret))
        os.write(theirs, b"end\n")
        shown = terminal.readline()
    assert re.search(rb"looked at [1-9]\d* objects\033\[K\r\033\[K", shown)  # wiped


@contextlib.contextmanager
def eraser_paused(server):
    server.cli("job", "pause", "eraser")
    try:
        yield
    finally:
        server.cli("job", "resume", "eraser")


@pytest.mark.parametrize("words, delay, step", [
    ("erase s3://{}/k --wait", eraser_paused, b"searching for versions"),
    ("sync s3://{} folder", frozen, b"listing the source"),
    ("catalogue backup --output backup", frozen, b"the server is making a copy")])
def test_a_long_step_without_a_result_shows_a_clock(server, bucket, tmp_path, words, delay, step):
    assert server.raw().put(bucket, "k", b"x").status == 200
    ours, theirs = pty.openpty()
    env = environment(GODWIT_ENDPOINT=server.endpoint, AWS_SHARED_CREDENTIALS_FILE=server.credentials_path)
    with open(ours, "rb", buffering=0) as terminal, open(theirs, "wb") as errors:
        with delay(server):
            command = subprocess.Popen([GODWIT, *words.format(bucket).split()], cwd=tmp_path,
                                       stdout=subprocess.PIPE, stderr=errors, env=env)
            shown = b""
            while not re.search(rb"\r\d+:\d\d  .*\033\[K", shown):
                assert select.select([terminal], [], [], 30)[0], shown
                shown += terminal.read(4096)
        assert b"\033" not in command.communicate(timeout=120)[0] and command.returncode == 0
    assert step in shown


def test_new_rules_write_nothing_to_the_log_for_a_key_that_no_rule_ends(store):
    def mentions():
        return sum(log.read_bytes().count(b"k2000")
                   for log in pathlib.Path(store.data, "meta").glob("log-*"))

    def looked():
        return store.metrics()["godwit_lifecycle_looked_total"]

    before = mentions()
    for prefix in "none", "nothing":
        goal = looked() + len(VERSIONS)
        store.client().put_bucket_lifecycle_configuration(Bucket="large", LifecycleConfiguration={
            "Rules": [{"Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Days": 1}}]})
        eventually(lambda: looked() >= goal)
    assert before > 0 and mentions() <= before
