"""Goal: a UTF-8 file does the same however its editor saved it, whichever of the
files that Godwit reads it is. Any other encoding gets one message, except in a
device's files and in a passphrase, which count as stored data.

Method: each kind of file is written as Notepad and PowerShell do, and used by
the programs themselves; documents are sent over HTTP as such files, too.
"""
import json
import os
import subprocess

import pytest

from rig import authorities
from rig.edge import edge_agent
from rig.server import GODWIT, environment, free_port, run_godwit
from rig.util import run

certificates = authorities.certificates  # a fixture

SAVED = {
    "mark": lambda s: s.replace("\n", "\r\n").encode("utf-8-sig"),
    "little": lambda s: b"\xff\xfe" + s.replace("\n", "\r\n").encode("utf-16-le"),
    "big": lambda s: b"\xfe\xff" + s.encode("utf-16-be"),
    "bare": lambda s: s.encode("utf-16-le"),
    "blanks": lambda s: s.rstrip("\n").encode() + b" \xc2\xa0\r\n",
    "latin": lambda s: s.encode("latin-1"),
    "mac": lambda s: s.replace("\n", "\r").encode(),
}
POLICY = json.dumps({"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": "s3:ListAllMyBuckets", "Resource": "*"}]},
    indent=1) + "\n"


@pytest.fixture(params=["mark", "blanks"])
def save(request, tmp):
    """Writes a text as an editor does; gives its path."""
    def write(name, text):
        path = os.path.join(tmp, name)
        with open(path, "wb") as file:
            file.write(SAVED[request.param](text))
        return path
    write.how = request.param
    return write


def test_settings(make_server, save):
    port = free_port()
    s = make_server("--config", save("server.conf", "region = eu-süd-1 # ü\n"
                                     f"admin-listen = 127.0.0.1:{port}\n"))
    with open(os.path.join(s.data, "control"), encoding="utf-8") as file:
        control = file.read()
    assert "region = eu-süd-1\n" in control and f":{port}" in control


def test_credentials(server, save):
    access, secret = server.credentials
    path = save("credentials", "# Schlüssel\n[default] # main\n"
                f"aws_access_key_id = {access} # mine\n"
                f"aws_secret_access_key = {secret}\n"
                "region = us-east-1\n")
    env = environment(AWS_SHARED_CREDENTIALS_FILE=path,
                      GODWIT_ENDPOINT=server.endpoint)
    run(GODWIT, "ls", env=env)


def test_a_secret_of_ones_own_may_have_quotes(server, tmp):
    def ls(secret, status):
        path = os.path.join(tmp, "credentials")
        with open(path, "w", encoding="ascii") as file:
            file.write("[default]\naws_access_key_id = QUOTES\n"
                       f"aws_secret_access_key = {secret}\n")
        done = run_godwit("ls", env={"AWS_SHARED_CREDENTIALS_FILE": path,
                                     "GODWIT_ENDPOINT": server.endpoint})
        assert (done.returncode == 0) == (status == 0), done.stderr
        return done.stderr

    server.cli("user", "add", "quotes", "--access-key", "QUOTES",
               "--secret-key", "'my-own-key'")
    ls("'my-own-key'", 0)
    assert "is in quotes" in ls("\"'my-own-key'\"", 1)


def test_policies_and_secrets_of_users(server, save):
    name = f"saved-{save.how}"
    secret = "s#e;c\"r'e=t!\\"
    server.cli("user", "add", name, "--policy", save("policy.json", POLICY),
               "--access-key", f"KEY-{save.how}", "--secret-key-file",
               save("secret", secret + "\n"))
    run(GODWIT, "ls", env=environment(
        AWS_ACCESS_KEY_ID=f"KEY-{save.how}", AWS_SECRET_ACCESS_KEY=secret,
        GODWIT_ENDPOINT=server.endpoint))
    server.cli("group", "add", name, "--policy", save("group.json", POLICY))


def test_policies_of_buckets(server, s3, save):
    bucket = f"demands-{save.how}"
    s3.create_bucket(Bucket=bucket)
    path = save("demands.json", json.dumps(
        {"version": 1, "bucket": bucket, "rules": [
            {"name": "a", "retention": {"minimum": "1d", "mode": "governance"}}]}))
    server.cli("policy", "apply", path)
    assert b"no difference" in server.cli("policy", "diff", path).stdout


def test_identities(save, tmp):
    key = os.path.join(tmp, "key")
    recipient = run_godwit("identity", "create", "--output", key).stdout.split()
    with open(key, encoding="ascii") as file:
        saved = save("identity", "# Büro\n" + file.read())
    plain, sealed = os.path.join(tmp, "plain"), os.path.join(tmp, "sealed")
    with open(plain, "w", encoding="ascii") as file:
        file.write("body")
    to = next(word for word in recipient if word.startswith("age1"))
    run(GODWIT, "seal", "--recipient", to, "--output", sealed, plain)
    assert run(GODWIT, "open", "--identity", saved, "--output", "-",
               sealed).stdout == "body"


def test_certificates_and_keys(make_server, certificates, save):
    def text(path):
        with open(path, encoding="ascii") as file:
            return file.read()

    ca, cert, key, _ = certificates
    s = make_server("--tls-cert", save("cert", text(cert)), "--tls-key",
                    save("key", text(key)), tls_ca=ca)
    access, secret = s.credentials
    run(GODWIT, "ls", "--ca", save("ca", text(ca)), env=environment(
        AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret,
        GODWIT_ENDPOINT=s.endpoint))


@pytest.mark.parametrize("save, flag, text", [
    ("mark", "--master-key", "5a" * 32), ("blanks", "--master-key", "5a" * 32),
    *((how, "--master-key-passphrase", "grüne Wiese im Mai") for how in ("mark", "little", "big", "bare"))],
    indirect=["save"])
def test_root_keys(make_server, bucket_of, save, tmp, flag, text):
    """Converted to plain UTF-8, it is the same key."""
    encrypted = [("x-amz-server-side-encryption", "AES256")]
    s = make_server(flag, save("root", text + "\n"))
    bucket = bucket_of(s)
    assert s.raw().put(bucket, "k", b"body", encrypted).status == 200
    s.stop()
    with open(os.path.join(tmp, "plain"), "w", encoding="utf-8") as file:
        file.write(text + "\n")
    s.flags = [flag, file.name]
    s.start()
    assert s.raw().get(bucket, "k").body == b"body"


@pytest.mark.parametrize("save", ["mark", "little", "big", "bare"], indirect=True)
def test_documents_over_http(server, raw, s3, save):
    """JSON with a mark; XML in whatever its parser reads."""
    bucket = f"sent-{save.how}"
    s3.create_bucket(Bucket=bucket)
    rules = ("<LifecycleConfiguration><Rule><ID>ü</ID><Status>Enabled</Status>"
             "<Filter/><Expiration><Days>9</Days></Expiration></Rule>"
             "</LifecycleConfiguration>")
    if save.how in ("mark", "little", "big"):
        reply = raw.request("PUT", bucket, query=[("lifecycle", "")],
                            body=SAVED[save.how](rules))
        assert reply.status == 200, reply.body
        rule, = s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"]
        assert rule["ID"] == "ü"
    policy = json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
         "Resource": f"arn:aws:s3:::{bucket}/*"}]})
    reply = raw.request("PUT", bucket, query=[("policy", "")],
                        body=SAVED[save.how](policy))
    if save.how == "mark":
        assert reply.status == 204, reply.body
        assert s3.get_bucket_policy(Bucket=bucket)["Policy"] == policy
    else:
        assert reply.status == 400 and b"JSON: " in reply.body


@pytest.mark.parametrize("save", SAVED, indirect=True)
def test_what_a_device_reads(server, s3, save, tmp_path):
    bucket = f"device-{save.how}"
    s3.create_bucket(Bucket=bucket)
    access, secret = server.credentials
    keys = save("keys", f"{access}\n{secret}\n")
    token = save("token", "0123456789abcdef\n")
    agent = edge_agent.Agent(tmp_path, "--config", save(
        "edge.conf", f"# Büro\ns3-endpoint = {server.endpoint}\nbucket = {bucket}\n"
        f"access-key-file = {keys}\ntoken-file = {token}\n"))
    try:
        agent.put(f"{bucket}/k", b"body")
        assert agent.command("flush").returncode == 0, agent.text()
        assert s3.head_object(Bucket=bucket, Key="k")["ContentLength"] > 0
    finally:
        agent.stop()


@pytest.mark.parametrize("save, kind, cause", [
    ("little", "--config", "iconv"), ("bare", "--config", "iconv"), ("latin", "--config", "iconv"),
    ("mac", "--config", "CR alone"), ("little", "--master-key", "iconv")], indirect=["save"])
def test_another_encoding_is_refused_by_its_cause(tmp, save, kind, cause):
    path = save("file", "# Büro\nregion = eu\n")
    done = subprocess.run(
        [GODWIT, "server", "--data", os.path.join(tmp, "data"), "--listen", f"127.0.0.1:{free_port()}", kind, path],
        capture_output=True, text=True, env=environment(), timeout=60)
    assert done.returncode in (1, 2)
    assert path in done.stderr and cause in done.stderr
