"""Goal: a move from Godwit names rules, waiting erasures and device policies, and --rules copies them.

Method: two real stores with their own CAs, which devices need.
"""
import json
import re
import tempfile

from rig.edge.edge_device import tls_server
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


def test_rules_erasures_and_device_policies_are_named_and_then_copied(tmp_path):
    with tls_server() as old, tls_server() as new:
        furnish(old)
        (tmp_path / "secret").write_text(old.credentials[1])
        run(new, f"remote add old --url {old.endpoint} --remote-ca {old.tls_ca} "
                 f"--access-key {old.credentials[0]} --secret-file {tmp_path}/secret")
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

        eventually(lambda: admin(new, "moves")[0]["last"]["done_ms"], timeout=120, every=0.1)
        run(new, "move cutover old --frozen")
        assert "Godwit's" not in run(new, "move start old clips --rules")
        await_erasures(new, "blocked", "blocked")
        assert [(row["selector"], row["key"]) for row in admin(new, "erasures")] == [
            ("prefix", "ann/"), ("version", "bob/held")]
        assert new.client().get_object(**AT, Key="bob/later")["Body"].read() == b"1"
