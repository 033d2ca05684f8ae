"""Goal: a bucket rule that cannot mean what its author meant is refused by every way in, and a stored one keeps its meaning."""
import json

import pytest

from rig.server import Server, free_port, run_godwit
from rig.util import eventually


@pytest.fixture(scope="module")
def server():
    s = Server(flags=["--zone", "eu", "--cluster", f"127.0.0.1:{free_port()}"])
    yield s
    s.close()


@pytest.fixture(scope="module")
def s3(server):
    return server.client()


def policy(bucket, *rules, **more):
    return {"version": 1, "bucket": bucket, "rules": [{"name": f"r{i}", **rule} for i, rule in enumerate(rules)], **more}


def post(server, document, **query):
    return server.raw().request("POST", path="/-/policy", query=query, body=json.dumps(document).encode())


def stored(server, bucket):
    return json.loads(server.raw().request("GET", path="/-/policy", query={"bucket": bucket}).body)["policy"]


@pytest.fixture
def run(server, tmp_path):
    def with_file(*words, document):
        (tmp_path / "file.json").write_text(json.dumps(document))
        return server.cli(*words, str(tmp_path / "file.json"), check=False, text=True)
    return with_file


@pytest.mark.parametrize("rule, advice", [({"prefix": "gate/*", "retention": {"hold": True}}, 'write "gate/"'),
                                          ({"retention": {"maximum": "6m"}}, '"6min" for minutes, or "183d"')])
def test_a_slip_is_refused_with_its_right_spelling(server, run, bucket, rule, advice):
    document = policy(bucket, rule)
    for done in (run("policy", "check", document=document), run("policy", "apply", document=document),
                 run("apply", document={"buckets": {bucket: {"policy": document}}})):
        assert done.returncode != 0 and advice in done.stderr, done
    assert advice in run("policy", "dry-run", document=document).stdout
    assert post(server, document).status == 400 and stored(server, bucket) is None


def test_a_stored_key_shows_that_a_prefix_is_meant(server, s3, bucket):
    for prefix, key in ("/gate/", "/gate/one"), (f"{bucket}/gate/", f"{bucket}/door/one"):
        document = policy(bucket, {"prefix": prefix, "retention": {"maximum": "1y"}})
        assert b"would match no key" in post(server, document).body
        s3.put_object(Bucket=bucket, Key=key)
        assert post(server, document).status == 200


def test_a_stored_slip_stays_and_is_named(server, s3, run, bucket):
    def named():
        return [line for line in server.cli("status", check=False, text=True).stdout.splitlines() if bucket in line]

    old = {"prefix": "tmp/*", "retention": {"maximum": "6m"}}
    assert post(server, policy(bucket, old), copied="").status == 200
    eventually(lambda: len(named()) == 2)
    assert all(line.startswith("BAD RULE") for line in named())
    assert run("policy", "apply", document=policy(bucket, old, {"retention": {"maximum": "1y"}})).returncode == 0
    assert stored(server, bucket)["rules"][0]["retention"] == {"maximum": "6m"}
    assert post(server, policy(bucket, {"prefix": "tmp/", "retention": {"maximum": "6min"}})).status == 200
    assert stored(server, bucket)["rules"][0]["retention"] == {"maximum": "360s"}
    eventually(lambda: not named())


@pytest.mark.parametrize("said, is_strict", [({}, True), ({"strict": False}, False)])
def test_a_residency_keeps_its_meaning_through_every_command(server, run, bucket, said, is_strict):
    zones = {"data": ["eu"], "catalogue": ["eu"]}
    document = policy(bucket, {"retention": {"maximum": "90min"}}, residency=zones | said)
    declared = {"buckets": {bucket: {"policy": document}}}

    def check(done):
        assert done.returncode == 0, done
        assert stored(server, bucket)["residency"] == zones | ({"strict": True} if is_strict else {})

    check(run("apply", document=declared))
    assert "residency" not in run("apply", document=declared).stdout
    check(run("policy", "apply", document=document))
    assert run("policy", "diff", document=document).stdout == "no difference\n"
    check(run("policy", "apply", document=json.loads(server.cli("policy", "show", bucket).stdout)))
    assert post(server, stored(server, bucket)).status == 200
    check(server.cli("policy", "show", bucket))
    assert run("apply", document={"buckets": {bucket: {"policy": document | {"residency": zones}}}}).returncode == 0
    assert stored(server, bucket)["residency"]["strict"]


def test_no_other_lifetime_takes_a_bare_m(server, run, tmp_path):
    server.cli("user", "add", "ann")
    server.cli("mb", "cold")
    access, secret = server.credentials
    (tmp_path / "secret").write_text(secret)
    server.cli("remote", "add", "far", "--url", server.endpoint, "--access-key", access, "--secret-file", str(tmp_path / "secret"))
    refusals = [server.cli(*line.split(), check=False, text=True) for line in (
        "audit level --keep 6m", "key add ann --expires 1y6m", "class add FAR --remote far --bucket cold --keep 6m")]
    server.cli("edge", "group", "gates", "--bucket", "cold", "--seal", "cluster")
    refusals.append(run("edge", "policy", "--group", "gates", "--set", document={"keep": [{"age": "6m"}]}))
    refusals.append(run_godwit("server", "--data", str(tmp_path / "unused"), "--upload-expiry", "6m"))
    for done in refusals:
        assert done.returncode != 0 and "m can mean minutes or months; write min" in done.stderr, done
    for lifetime in "6min", "1h30m":
        server.cli("key", "add", "ann", "--expires", lifetime)
