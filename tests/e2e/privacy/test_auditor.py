"""Goal: an auditor accepts the logs. They lack nothing, and the right to read the audit log is enough to verify it.

Method: real servers. Batch deletions of missing keys make many entries at little cost.
"""
import base64
import concurrent.futures
import hashlib
import json

import pytest

from rig import ROOT, libraries
from rig.s3.s3http import S3
from rig.util import eventually, preload

AUDITOR = "auditors-key", "auditors-secret"


def ask(raw, **query):
    reply = raw.request("GET", path="/-/audit", query={"state": "", **query})
    assert reply.status == 200, reply.body
    return json.loads(reply.body)


def verdict(raw, page_size, **more):
    query = {"verify": str(ask(raw, sign="")["signed"]), "max": str(page_size), **more}
    while "resume" in (page := ask(raw, **query)):
        query["resume"] = page["resume"]
    return page


def delete_batches(server, bucket, batches):
    """Each makes 1,000 entries of 1 KiB."""
    body = ("<Delete><Quiet>true</Quiet>" + "".join(
        f"<Object><Key>{n:01000}</Key></Object>" for n in range(1000)) + "</Delete>").encode()
    headers = {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert set(pool.map(lambda _: server.raw().request(
            "POST", bucket, query={"delete": ""}, body=body, headers=headers).status, range(batches))) == {200}


def make_logged(raw, bucket, target):
    raw.request("PUT", bucket)
    assert raw.request("PUT", bucket, query={"logging": ""}, body=(
        f"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{target}</TargetBucket><TargetPrefix>{bucket}/</TargetPrefix>"
        "</LoggingEnabled></BucketLoggingStatus>").encode()).status == 200


def test_a_reader_exports_and_verifies_but_changes_nothing(server, raw, tmp_path):
    (tmp_path / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "godwit:AdminAudit", "Resource": "*"}]}))
    server.cli("user", "add", "auditor", "--access-key", AUDITOR[0], "--secret-key", AUDITOR[1],
               "--policy", str(tmp_path / "policy"))
    env = {f"{lead}_{name}": value for lead in ("AWS", "GODWIT")
           for name, value in zip(("ACCESS_KEY_ID", "SECRET_ACCESS_KEY"), AUDITOR)}
    assert b"AdminAuditSet" in server.cli("audit", "level", "none", env=env, check=False).stderr
    server.cli("audit", "export", str(tmp_path / "log"), env=env)
    assert b"intact" in server.cli("audit", "verify", str(tmp_path / "log")).stdout

    reader = S3(raw.host, raw.port, *AUDITOR)
    assert verdict(reader, 1)["complete"]
    eventually(lambda: verdict(reader, 2)["verdict"].encode() in server.cli("audit", "verify", env=env).stdout)
    assert "ends before" in ask(reader, verify="999999", resume=ask(reader, verify="999999")["resume"])["verdict"]
    resume = ask(reader, verify="2", max="1")["resume"]
    broken = ask(reader, verify="2", resume=resume[:-64] + "0" * 64)  # another hash of entry 1
    assert not broken["complete"] and "was changed" in broken["verdict"]
    for bad in "", "zz", resume[2:], resume * 2:
        assert reader.request("GET", path="/-/audit", query={"state": "", "verify": "2", "resume": bad}).status == 400


def test_the_log_is_checked_across_rotations_of_the_root_key(make_server):
    s, keys = make_server(), []
    for bucket in "one", "two", "three":
        if keys:
            s.cli("kms", "root", "rotate")
        s.cli("mb", bucket)
        keys.append(ask(s.raw(), sign="")["key"])
    page = verdict(s.raw(), 1, rotated="")
    assert "intact" in page["verdict"] and " ".join(keys) in page["verdict"]
    assert page["several_keys"] and not page["complete"]  # only people know the earlier keys
    assert "--key" in verdict(s.raw(), 1)["verdict"]


def test_a_line_has_the_version_the_failure_and_the_access_key(server, s3, bucket):
    server.cli("audit", "level", "all")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    version = s3.put_object(Bucket=bucket, Key="k", Body=b"")["VersionId"]
    s3.delete_object(Bucket=bucket, Key="k", VersionId=version)
    server.cli("key", "add", "root", "--access-key", "roots-second-key", "--secret-key", "roots-second-secret")
    raw = server.raw()
    assert S3(raw.host, raw.port, "roots-second-key", "roots-second-secret").request("GET", bucket, "k").status == 404
    server.cli("erase", f"s3://{bucket}", "--subject", "person=17")
    ask(raw, sign="")
    lines = server.cli("audit", "ls", "--bucket", bucket).stdout.decode()
    server.cli("audit", "level", "denied")
    for words in f"version={version}\n", "status=404  with_key=roots-second-key\n", "selector=subject\n":
        assert words in lines


@pytest.mark.slow
def test_the_checkpoint_of_an_export_may_expire_entries(make_server):
    s = make_server()
    s.cli("audit", "level", "all", "--keep", "1s")
    eventually(lambda: b"intact" in s.cli("audit", "verify").stdout and ask(s.raw())["base"] > 0, timeout=90, every=1)


def test_a_burst_loses_no_audit_entry(make_server):
    s = make_server()
    s.raw().request("PUT", "busy")
    s.cli("audit", "level", "all")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        burst, raw = pool.submit(delete_batches, s, "busy", 8), s.raw()
        while not burst.done():  # these replies are delayed too
            for body in b"small", bytes(3 << 20):
                assert raw.put("busy", "k", body).status == 200
                assert raw.request("GET", "busy", "k").body == body
    burst.result()
    state = ask(s.raw(), sign="")
    assert state["dropped"] == 0 and state["number"] > 8000


def test_hundreds_of_buckets_keep_their_access_logs(make_server, tmp_path):
    """With a rotating disk's flushes, writing them takes longer than a stop waits for anything else."""
    library = libraries.build(ROOT / "bench/edge/slow_flush.c", tmp_path, "-DFLUSH_MS=10")
    s = make_server(env={"LD_PRELOAD": preload(library)})
    raw, buckets = s.raw(), {f"shop-{n}" for n in range(270)}
    raw.request("PUT", "logs")
    for bucket in buckets:
        make_logged(raw, bucket, "logs")
        assert raw.request("GET", bucket, "k").status == 404
    s.stop()
    s.start()
    assert {key.text.split("/")[0] for key in s.raw().request("GET", "logs").xml.iter("Key")} == buckets


@pytest.mark.slow
def test_only_a_failing_target_loses_lines_and_that_is_advice(make_server):
    s = make_server()
    raw = s.raw()

    def advice():
        return [f["severity"] for f in json.loads(s.cli("status", "--json", check=False).stdout)["findings"]
                if "A log lacks entries" in f["title"]]

    for name in "good", "bad":
        raw.request("PUT", f"{name}-logs")
        make_logged(raw, name, f"{name}-logs")
    delete_batches(s, "good", 70)
    assert b"\ngodwit_access_log_dropped_total 0\n" in s.raw().request("GET", path="/-/metrics").body
    s.cli("rb", "bad-logs")
    delete_batches(s, "bad", 70)
    assert eventually(advice) == ["advice"]
