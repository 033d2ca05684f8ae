"""Goal: a move from Godwit names rules, waiting erasures and device policies, and --rules copies them.

Method: two real stores with their own CAs, which devices need.
"""
import contextlib
import json
import re
import tempfile

import pytest

from rig import server
from rig.edge.edge_device import tls_server
from rig.jobs import run_job
from rig.releases.release import LAST
from rig.storage.mistakes import alarms
from rig.util import eventually

AT = {"Bucket": "clips"}
RULES = {"version": 1, "bucket": "clips", "redact": {"json": ["gps"]}, "rules": [
    {"name": "private", "privacy": {"sealing": "cluster", "key": "vault", "may_open": ["root"]}}]}


def run(store, command, document=None, ok=True):
    with tempfile.NamedTemporaryFile("w") as file:
        print(json.dumps(document), file=file, flush=True)
        done = store.cli(*command.replace("FILE", file.name).split(), "--ca", store.tls_ca, text=True, check=False)
    assert (done.returncode == 0) == ok, done.stdout + done.stderr
    return done.stdout + done.stderr


def admin(store, route):
    return json.loads(store.raw().request("GET", path=f"/-/{route}").body)[route]


def await_erasures(store, *states):
    eventually(lambda: tuple(row["state"] for row in admin(store, "erasures")) == states, timeout=120, every=0.2)


def device_policies(store):
    documents = {row["name"]: json.loads(row["settings"]["policy"]["document"]) for row in admin(store, "devices")}
    return {name: (document["policy"], document["redact"]) for name, document in documents.items()}


def furnish(old):
    s3 = old.client()
    s3.create_bucket(**AT, ObjectLockEnabledForBucket=True)
    run(old, "kms add vault")
    run(old, "policy apply FILE", RULES)
    for person in "ann", "bob":
        s3.put_object(**AT, Key=f"{person}/held", Body=b"1", ObjectLockLegalHoldStatus="ON")
        old.raw().request("POST", path="/-/erasures", query={"bucket": "clips", "prefix": f"{person}/"})
    await_erasures(old, "blocked", "blocked")
    s3.put_object(**AT, Key="bob/later", Body=b"1")
    run(old, "edge group doors --bucket clips --seal cluster")
    run(old, "edge policy --group doors --merge FILE", {"redact": {"json": ["face"]}})
    run(old, "edge enroll front --group doors")
    run(old, "edge enroll roof --bucket clips --seal cluster")
    for device in "front", "roof":
        run(old, f"edge policy {device} --merge FILE", {"redact": {"metadata": [device]}})


def add_remote(new, old, folder):
    (folder / "secret").write_text(old.credentials[1])
    run(new, f"remote add old --url {old.endpoint} --remote-ca {old.tls_ca} "
             f"--access-key {old.credentials[0]} --secret-file {folder}/secret")


def await_pass(new):
    eventually(lambda: admin(new, "moves")[0]["last"]["done_ms"], timeout=120, every=0.1)


def test_rules_erasures_and_device_policies_are_named_and_then_copied(tmp_path):
    with tls_server() as old, tls_server() as new:
        furnish(old)
        add_remote(new, old, tmp_path)
        assert "godwit kms add vault" in run(new, "move start old clips --rules", ok=False)
        assert admin(new, "moves") == []

        run(new, "move start old clips")
        assert re.findall("Not copied: Godwit's (.*?):", run(new, "move status")) == [
            "rules for the bucket", "waiting erasure 1", "waiting erasure 2", "policies of devices and groups (3)"]
        run(new, "kms add vault")
        run(new, "move start old clips --rules")
        assert "Godwit's" not in run(new, "move status")
        assert json.loads(run(new, "policy show clips")) == RULES
        run(new, "edge enroll roof --merge FILE", {})
        assert device_policies(new) == device_policies(old)

        await_pass(new)
        run(new, "move cutover old --frozen")
        assert "Godwit's" not in run(new, "move start old clips --rules")
        await_erasures(new, "blocked", "blocked")
        assert [(row["selector"], row["key"]) for row in admin(new, "erasures")] == [
            ("prefix", "ann/"), ("version", "bob/held")]
        assert new.client().get_object(**AT, Key="bob/later")["Body"].read() == b"1"


def set_rules(store, *rules):
    run(store, "policy apply FILE", {"version": 1, "bucket": "clips", "rules": rules})


def locks(store):
    """Returns each key's hold, and the second in which its retention ends."""
    s3 = store.client()
    heads = {row["Key"]: s3.head_object(**AT, Key=row["Key"]) for row in s3.list_objects_v2(**AT)["Contents"]}
    return {key: (head.get("ObjectLockLegalHoldStatus") == "ON", str(head.get("ObjectLockRetainUntilDate"))[:19]) for key, head in heads.items()}


@pytest.mark.parametrize("release", [None, LAST], ids=["present", "last"])
def test_older_objects_arrive_and_their_locks_end_with_the_copied_rules(release, monkeypatch, tmp_path):
    with contextlib.ExitStack() as stack:
        if release:
            if why := release.why_not():
                pytest.skip(why)
            monkeypatch.setattr(server, "GODWIT", release.program())
        old = stack.enter_context(tls_server())
        monkeypatch.undo()
        new, s3 = stack.enter_context(tls_server()), old.client()
        s3.create_bucket(**AT, ObjectLockEnabledForBucket=True)
        for key in "case/ruled", "books/older", "gone/a":
            s3.put_object(**AT, Key=key, Body=b"1")
        s3.delete_object(**AT, Key="gone/a")
        s3.put_object(**AT, Key="case/own", Body=b"1", ObjectLockLegalHoldStatus="ON")
        upload = {**AT, "Key": "parts/a", "UploadId": s3.create_multipart_upload(**AT, Key="parts/a")["UploadId"]}
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"1")["ETag"]}
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        set_rules(old, {"name": "case", "prefix": "case/", "retention": {"hold": True}},
                  {"name": "books", "prefix": "books/", "retention": {"minimum": "1y", "mode": "governance"}},
                  {"name": "why", "privacy": {"purpose": ["billing"]}},
                  *({"name": key, "prefix": key + "/", "privacy": {"sealing": "at-rest", "names": "sealed"}} for key in ("gone", "parts")))
        s3.put_object(**AT, Key="books/newer", Body=b"1", Metadata={"purpose": "billing"})
        add_remote(new, old, tmp_path)
        run(new, "move start old clips --rules")
        await_pass(new)
        run(new, "move cutover old --frozen")
        assert locks(new) == locks(old)
        assert new.raw().request("PUT", "clips", "aimless", body=b"1").status >= 400

        for store in old, new:
            run(store, "policy rm clips")
        assert locks(new) == locks(old)


@pytest.mark.parametrize("change", ["rules", "hold"])
def test_nothing_expires_that_the_old_store_now_keeps(change, tmp_path):
    def is_due():
        run_job(new, "timekeeper")
        return json.loads(run(new, "policy explain s3://clips/a --json"))["listed"][0]["due"]

    with tls_server() as old, tls_server() as new:
        for store in old, new:
            run(store, "job pause lifecycle")
        old.client().create_bucket(**AT, ObjectLockEnabledForBucket=change == "hold")
        old.client().put_object(**AT, Key="a", Body=b"1")
        set_rules(old, {"name": "end", "retention": {"maximum": "1s"}})
        add_remote(new, old, tmp_path)
        run(new, "move start old clips --rules")
        await_pass(new)
        if change == "rules":
            run(old, "policy rm clips")
        else:
            old.client().put_object_legal_hold(**AT, Key="a", LegalHold={"Status": "ON"})
        eventually(is_due, timeout=60, every=0.3)
        run(new, "job resume lifecycle")
        run_job(new, "lifecycle")
        assert ("expiry-waits" in alarms(new)) == (change == "rules")
        assert ("its rules were removed" in run(new, "move cutover old --frozen")) == (change == "rules")
        run_job(new, "lifecycle")
        assert list(locks(new)) == ["a"]


def test_a_first_hold_during_the_move_does_not_stop_the_cut_over(tmp_path):
    def set_default(**rule):
        old.client().put_object_lock_configuration(**AT, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", **rule})

    with tls_server() as old, tls_server() as new:
        run(old, "bucket add clips --versioning on")
        for key in "case/a", "own":
            old.client().put_object(**AT, Key=key, Body=b"1")
        add_remote(new, old, tmp_path)
        run(new, "move start old clips --rules")
        await_pass(new)
        set_rules(old, {"name": "case", "prefix": "case/", "retention": {"hold": True}})
        old.client().put_object_legal_hold(**AT, Key="own", LegalHold={"Status": "ON"})
        set_default(Rule={"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}})
        assert 'changed the setting "object-lock"' in run(new, "move cutover old --frozen", ok=False)
        set_default()
        assert "were deleted" not in run(new, "move cutover old --frozen")
        assert locks(new) == locks(old)


def test_the_cut_over_and_the_proof_warn_of_what_only_the_old_store_still_has(tmp_path):
    with tls_server() as old, tls_server() as new:
        run(old, "bucket add clips --versioning on")
        old.client().put_object(**AT, Key="a", Body=b"1")
        add_remote(new, old, tmp_path)
        run(new, "move start old clips")
        await_pass(new)
        set_rules(new, {"name": "end", "retention": {"maximum": "1s"}})
        eventually(lambda: run_job(new, "timekeeper", "lifecycle") or "Versions" not in new.client().list_object_versions(**AT),
                   timeout=60, every=0.3)
        for command in "cutover old --frozen", "switch old", f"prove old --output {tmp_path}":
            assert "clips: 1 versions that the old store still has were deleted" in run(new, "move " + command), command
