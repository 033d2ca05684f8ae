"""Goal: `godwit support` writes what a maintainer needs, and none of the secrets and names
that were planted in the store."""
import json
import os

from rig.ports import free_port
from rig.tracing import read_archive
from rig.util import eventually


def plant(s):
    """Makes the status, the metrics and the log quote things that are called canary."""
    raw = s.raw()
    nowhere = f"http://127.0.0.1:{free_port()}"
    for bucket in "canary-bucket", "canary-copies":
        raw.request("PUT", bucket)
    s.cli("user", "add", "canary-user", "--access-key", "CANARYKEY", "--secret-key", "canary-word")
    s.cli("event", "target", "add", "canary-target", "--url", f"{nowhere}/canary?token=canary")
    s.client().put_bucket_notification_configuration(
        Bucket="canary-bucket", SkipDestinationValidation=True, NotificationConfiguration={
            "QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::canary-target",
                                     "Events": ["s3:ObjectCreated:*"]}]})
    raw.put("canary-bucket", "canary-key", b"canary", {"x-amz-meta-who": "canary"})
    s.cli("limit", "set", "s3://canary-bucket", "--objects", "1")

    def status():
        return json.loads(raw.request("GET", path="/-/status").body)
    eventually(lambda: "canary" in str(status()["alarms"]), what="an alarm")
    eventually(lambda: "canary" in str(status()["limit_warnings"]), what="a limit")
    eventually(lambda: "canary" in str(s.metrics()), what="a bucket's metrics")
    assert "canary-key" in s.log(1000)


def test_the_archive_has_the_state_and_no_canary(make_server, tmp_path):
    root_key = "5a" * 32
    s = make_server("--master-key-command", f"echo {root_key} # canary", "--log-level", "debug",
                    "--bucket-metrics", "10", "--zone", "attic",
                    env={"GODWIT_ACCESS_KEY_ID": "CANARYROOT",
                         "GODWIT_SECRET_ACCESS_KEY": "canary-root-secret"})
    plant(s)
    metrics = {name for name in s.metrics() if "{bucket=" not in name}
    done = s.cli("support", "--json", cwd=tmp_path)
    summary = json.loads(done.stdout)
    assert (summary["servers"], summary["missing"]) == (1, [])
    path = tmp_path / summary["file"]
    assert os.stat(path).st_mode & 0o777 == 0o600
    for secret in b"canary", root_key.encode():
        assert secret not in path.read_bytes().lower()

    files = read_archive(path)
    assert "Missing:\nnothing" in files["README.txt"]
    status, settings, health, system, log = (
        json.loads(files[f"server-0/{name}.json"])
        for name in ("status", "settings", "health", "system", "log"))
    alarm = next(a for a in status["alarms"] if a["name"] == "event-target-failing")
    assert alarm["says"] == "(withheld)" and len(alarm["todo"]) > 20
    assert status["version"] in files["README.txt"] and status["catalogue"]["objects"] == 1
    assert "mender" in [job["name"] for job in status["jobs"]]
    assert (settings["zone"], settings["workers"], settings["token"]) == ("attic", 32, "")
    assert settings["master-key-command"] == "(withheld)"
    assert health["state"] == "warning" and health["checks"]
    assert system["kernel"].startswith("Linux") and len(system["file_systems"]) == 7
    assert next(line for line in log if line["message"] == "request")["count"] > 5
    assert not metrics - set(files["server-0/metrics.txt"].split()), "is a new label harmless?"
    assert 'godwit_requests_total{op="PutObject",outcome="ok"} 1\n' in files["server-0/metrics.txt"]


def test_refusals_and_a_server_that_is_down(make_server, tmp_path):
    s = make_server()
    path = tmp_path / "report.tar"
    s.cli("user", "add", "ann", "--access-key", "ANNKEY", "--secret-key", "ann-secret")
    done = s.cli("support", "--output", path, check=False,
                 env={"AWS_ACCESS_KEY_ID": "ANNKEY", "AWS_SECRET_ACCESS_KEY": "ann-secret"})
    assert done.returncode == 1 and b"godwit:AdminSupport" in done.stderr and not path.exists()

    path.write_text("mine")
    done = s.cli("support", "--output", path, check=False)
    assert done.returncode == 1 and b"File exists" in done.stderr and path.read_text() == "mine"
    path.unlink()

    assert s.stop() == 0
    done = s.cli("support", "--data", s.data, "--output", path, check=False)
    assert done.returncode == 1 and b"only this machine" in done.stderr
    files = read_archive(path)
    assert "Missing:\nall servers" in files["README.txt"]
    assert any(f["bytes"] > 0 for f in json.loads(files["this-machine/system.json"])["files"])
    assert s.credentials[1].encode() not in path.read_bytes()
