"""Commands and values are taken as people type them, or refused by their cause."""
import json
import os
import pty
import socket
import subprocess
import urllib.request

import pytest

from rig.server import GODWIT, environment, run_godwit


@pytest.fixture(scope="module")
def account(server):
    server.cli("account", "add", "typist")
    return "typist"


@pytest.mark.parametrize("typed", ["2099-06-01", "2099-06-01T00:00:00+00:00",
                                   "2099-06-01T02:00:00+02:00"])
def test_a_key_expires_at_a_day_or_a_time_with_an_offset(server, account, typed):
    made = json.loads(server.cli("key", "add", account, "--expires", typed, "--json").stdout)
    listed = server.cli("key", "ls", account).stdout.decode()
    line, = [line for line in listed.splitlines() if made["access_key"] in line]
    assert "2099-06-01 00:00" in line.replace("T", " ")


def test_a_day_without_hyphens_is_not_taken_for_seconds(server, account):
    done = server.cli("key", "add", account, "--expires", "20990601", check=False)
    assert done.returncode != 0 and b"write 2099-06-01 or 20990601s" in done.stderr
    server.cli("key", "add", account, "--expires", "31536000")


def test_a_condition_takes_a_time_with_an_offset(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
        "Resource": f"arn:aws:s3:::{bucket}/*",
        "Condition": {"DateLessThan": {"aws:CurrentTime": "2099-06-01T02:00:00+02:00"}}}]}))
    assert urllib.request.urlopen(f"{server.endpoint}/{bucket}/k").read() == b"x"


def test_no_control_character_of_a_name_reaches_the_terminal(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a\x1bb\u009bc\u202ed\u2066é", Body=b"")
    screen, terminal = pty.openpty()
    subprocess.run([GODWIT, "ls", f"s3://{bucket}", "--endpoint", server.endpoint],
                   stdout=terminal, check=True, env=environment(
                       AWS_SHARED_CREDENTIALS_FILE=f"{server.data}/credentials"))
    os.close(terminal)
    with open(screen, "rb") as shown:
        assert shown.readline().decode().rstrip().endswith(" a?b?c?d?é")


def test_no_control_character_of_a_warning_reaches_the_terminal(server, tmp_path):
    policy = tmp_path / "policy.json"
    policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:Get\u202eObject", "Resource": "*"}]}))
    screen, terminal = pty.openpty()
    subprocess.run([GODWIT, "user", "add", "warned", "--policy", policy, "--data", server.data],
                   stdout=subprocess.DEVNULL, stderr=terminal, check=True, env=environment())
    os.close(terminal)
    with open(screen, "rb") as shown:
        line = shown.readline().decode()
    assert line.startswith("warning: ") and "s3:Get???Object" in line


def test_a_misspelt_command_gets_a_suggestion():
    done = run_godwit("stauts")
    assert done.returncode == 2 and "did you mean status?" in done.stderr
    assert "did you mean" not in run_godwit("xyzzy").stderr
    assert run_godwit("version").stdout == run_godwit("--version").stdout != ""


def test_a_list_of_users_may_have_spaces(server, make_server, account, tmp_path):
    far = make_server()
    (tmp_path / "secret").write_text(far.credentials[1])
    server.cli("account", "add", "arts")
    server.cli("remote", "add", "far", "--url", far.endpoint, "--access-key", far.credentials[0],
               "--secret-file", str(tmp_path / "secret"), "--users", f" arts , {account} ")
    server.cli("event", "target", "add", "hook", "--url", far.endpoint, "--users", f"arts, {account}")
    for noun in ("remote", "event"):
        assert f'"arts,{account}"'.encode() in server.cli(noun, "ls", "--json").stdout


@pytest.mark.parametrize("typed, size", [("1.5GiB", 3 << 29), ("10GB", 10 ** 10), ("10 G", 10 << 30)])
def test_a_quota_is_taken_as_it_is_typed(server, bucket, typed, size):
    server.cli("limit", "set", f"s3://{bucket}", "--bytes", typed)
    assert f":{size}".encode() in server.cli("limit", "ls", "--json").stdout


def test_what_is_ambiguous_is_refused_by_its_cause(server, account, bucket):
    for words, cause in (
            (("limit", "set", f"s3://{bucket}", "--bytes", "1,5GiB"), b"a comma is ambiguous"),
            (("key", "add", account, "--expires", "6M"), b"minutes or months"),
            (("audit", "ls", "--since", "2 months"), b"months differ in length"),
            (("bench", "put", "--size", "10Mb"), b"can mean bits")):
        done = server.cli(*words, check=False)
        assert done.returncode != 0 and cause in done.stderr, done.stderr
    server.cli("key", "add", account, "--expires", "1y")


def test_a_private_key_in_the_wrong_place_is_neither_shown_nor_sent(tmp_path):
    run_godwit("identity", "create", "--output", str(tmp_path / "key"))
    key = (tmp_path / "key").read_text().split()[-1]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setblocking(False)
        here = "--endpoint", f"http://127.0.0.1:{listener.getsockname()[1]}"
        for words in (("seal", str(tmp_path / "key"), "--recipient", key),
                      ("cat", "s3://bucket/k", "--identity", key, *here),
                      ("edge", "enroll", "d", "--bucket", "bucket", "--recipient", key, *here)):
            done = subprocess.run([GODWIT, *words], capture_output=True, text=True, env=environment(
                AWS_ACCESS_KEY_ID="key", AWS_SECRET_ACCESS_KEY="secret"))
            assert "private key" in done.stderr and key[16:] not in done.stdout + done.stderr
        with pytest.raises(BlockingIOError):
            listener.accept()


def test_a_url_may_end_in_a_slash_or_name_the_discovery_document(server, make_server, tmp_path):
    far = make_server()
    (tmp_path / "secret").write_text(far.credentials[1])
    server.cli("remote", "add", "slash", "--url", far.endpoint + "/", "--access-key",
               far.credentials[0], "--secret-file", str(tmp_path / "secret"))
    far.client().create_bucket(Bucket="behind-a-slash")
    assert b"behind-a-slash" in server.cli("move", "start", "slash").stdout
    subprocess.run([GODWIT, "ls", "--endpoint", far.endpoint + "/"], check=True, env=environment(
        AWS_SHARED_CREDENTIALS_FILE=f"{far.data}/credentials"))
    issuer = far.endpoint + "/realms/corp"
    server.cli("provider", "add", "corp", "--client-id", "godwit", "--oidc",
               issuer + "/.well-known/openid-configuration", check=False)
    listed, = json.loads(server.cli("provider", "ls", "--json").stdout)["providers"]
    assert listed["url"] == issuer


@pytest.mark.parametrize("option, message", [
    ("--data=~/store", "expands neither ~"), ("--drive=~/disk", "expands neither ~"),
    ("--data=$HOME/store", "nor variables"), ("--drive=disks/${DISK}", "nor variables"),
    ("--drive=", "names no folder"), ("--domain=https://s3.test", "not the name of one host")])
def test_a_server_refuses_what_cannot_be_meant(tmp_path, option, message):
    data = [] if option.startswith("--data") else ["--data=store"]
    done = subprocess.run([GODWIT, "server", "--listen=127.0.0.1:0", *data, option], cwd=tmp_path,
                          capture_output=True, text=True, env=environment(), timeout=60)
    assert done.returncode == 2 and message in done.stderr and os.listdir(tmp_path) == []


def test_the_credentials_file_may_begin_with_a_tilde(server):
    subprocess.run([GODWIT, "ls", "--endpoint", server.endpoint], check=True, capture_output=True,
                   env=environment(HOME=server.data, AWS_SHARED_CREDENTIALS_FILE="~/credentials"))


@pytest.mark.parametrize("key", ["a/../b", "./c", "d/."])
def test_a_link_to_a_key_with_dots_works_in_curl(server, bucket, key):
    server.raw().put(bucket, key, b"shared")
    link = server.cli("share", f"s3://{bucket}/{key}").stdout.decode().strip()
    assert subprocess.check_output(["curl", "-s", "--noproxy", "*", link]) == b"shared"


def test_a_code_without_parity_gets_a_warning(server, bucket, tmp_path):
    (tmp_path / "file").write_text(json.dumps({"buckets": {bucket: {"ec": "4+0"}}}))
    assert b"no parity" in server.cli("apply", str(tmp_path / "file"), "--dry-run").stderr
    assert b"4+0" not in server.cli("bucket", "show", bucket).stdout
    assert b"no parity" in server.cli("bucket", "set", bucket, "--ec", "4+0").stderr
    assert b"no parity" not in server.cli("bucket", "set", bucket, "--ec", "default").stderr
