"""Goal: once an agent has a token, every request over TCP needs it, and the socket stays free for local programs.
Method: plain requests, the agent's own commands, and S3 clients that have the token as their secret key."""
import http.client
import io
import os

import boto3
import boto3.s3.transfer
import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.exceptions
import pytest

from rig import util
from rig.edge import edge_agent

make_agent = edge_agent.make_agent
TOKEN = "0123456789/abc+def="
MIB = 1 << 20
ODD_KEY = "a b+c/ä=&%41~*(1)//x"


@pytest.fixture
def agent(make_agent, tmp_path):
    (tmp_path / "token").write_text(TOKEN + "\n")
    (tmp_path / "token").chmod(0o600)
    return make_agent("--token-file", str(tmp_path / "token"), "--local-read")


def over_tcp(agent, method, path, body=None, headers=()):
    connection = http.client.HTTPConnection("127.0.0.1", agent.port, timeout=30)
    try:
        connection.request(method, path, body, dict(headers))
        reply = connection.getresponse()
        return reply.status, reply.read()
    finally:
        connection.close()


def client(agent, secret=TOKEN, version="s3v4"):
    return boto3.client("s3", endpoint_url=f"http://127.0.0.1:{agent.port}", aws_access_key_id="any/name", aws_secret_access_key=secret,
                        region_name="eu-north-1", config=botocore.config.Config(signature_version=version, retries={"total_max_attempts": 1}))


def signed(agent, method, path, body=b"", **headers):
    request = botocore.awsrequest.AWSRequest(method, f"http://127.0.0.1:{agent.port}{path}", headers, body)
    botocore.auth.S3SigV4Auth(botocore.credentials.Credentials("any", TOKEN), "s3", "us-east-1").add_auth(request)
    return dict(request.headers)


def test_the_loopback_needs_the_token(agent):
    agent.put("bucket/k", b"private")
    for method, path in ("GET", "/bucket/k"), ("PUT", "/bucket/k"), ("DELETE", "/bucket/k"), ("GET", "/bucket?list-type=2"), ("GET", "/-/status"):
        for headers in {}, {"Authorization": "Bearer " + TOKEN[:-1]}, {"Authorization": "Bearer " + TOKEN + "x"}, {"Authorization": TOKEN}:
            status, body = over_tcp(agent, method, path, None, headers)
            assert status == 403 and b"needs the agent's token" in body.replace(b"&apos;", b"'"), body
    assert over_tcp(agent, "GET", "/bucket/k", None, {"Authorization": "Bearer " + TOKEN}) == (200, b"private")


@pytest.mark.parametrize("name", ["X-Forwarded-For", "X-Real-IP", "Forwarded"])
def test_what_a_proxy_forwards_to_the_socket_needs_the_token(agent, name):
    agent.put("bucket/k", b"private")
    status, body, _ = agent.ask("GET", "/bucket/k", None, {name: "x"})
    assert status == 403 and b"token" in body, body
    assert agent.ask("GET", "/bucket/k", None, {name: "x", "Authorization": "Bearer " + TOKEN})[1] == b"private"


def test_the_agents_commands_need_no_token(agent, tmp_path):
    (tmp_path / "token").unlink()
    (tmp_path / "file").write_text("content")
    assert agent.command("put", str(tmp_path / "file"), "bucket/k").returncode == 0
    assert "k" in agent.command("ls", "bucket").stdout
    assert agent.command("get", "bucket/k").stdout == "content"
    assert agent.command("status", "--token-file", str(tmp_path / "token")).returncode == 0
    assert "(403)" not in agent.command("flush").stderr


def test_boto3_signs_with_the_token(agent):
    s3, large = client(agent), util.blob(6 * MIB)
    s3.put_object(Bucket="bucket", Key=ODD_KEY, Body=b"1", Metadata={"unit": "a   b", "unit-2": ""})
    s3.upload_fileobj(io.BytesIO(large), "bucket", "large", Config=boto3.s3.transfer.TransferConfig(multipart_threshold=MIB))
    assert s3.get_object(Bucket="bucket", Key="large")["Body"].read() == large
    assert [o["Key"] for o in s3.list_objects_v2(Bucket="bucket", Prefix="a b+", StartAfter="a")["Contents"]] == [ODD_KEY]
    assert s3.get_bucket_location(Bucket="bucket")
    for stranger, code in (client(agent, TOKEN + "x"), "SignatureDoesNotMatch"), (client(agent, version="s3"), "AccessDenied"):
        with pytest.raises(botocore.exceptions.ClientError, match=code):
            stranger.delete_object(Bucket="bucket", Key="large")
    assert "large" in agent.keys("bucket")


def test_other_clients_sign_with_the_token(agent, tmp_path):
    url, file, env = f"http://127.0.0.1:{agent.port}", tmp_path / "a b=(1)", {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    file.write_bytes(util.blob(6 * MIB))
    util.run(util.need("rclone"), "copy", "--config", "/dev/null", "--s3-provider", "Other", "--s3-endpoint", url,
             "--s3-access-key-id", "any", "--s3-secret-access-key", TOKEN, "--s3-no-check-bucket", "--s3-no-head", "--no-check-dest",
             "--s3-upload-cutoff", "1M", str(file), ":s3:bucket/rclone", env=env)
    util.run(util.need("curl"), "-fsS", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "any:" + TOKEN,
             "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-T", str(file), url + "/bucket/curl=(1)", env=env)
    for path in "/bucket/rclone/a%20b=(1)", "/bucket/curl=(1)":
        assert agent.ask("GET", path)[1] == file.read_bytes()


def test_a_signature_fits_only_its_own_request(agent):
    headers = signed(agent, "PUT", "/bucket/k?x-id=PutObject", b"1", **{"x-amz-meta-a": "1"})
    for method, path, changed in [("DELETE", "/bucket/k?x-id=PutObject", {}), ("PUT", "/bucket/other?x-id=PutObject", {}), ("PUT", "/bucket/k", {}),
                                  ("PUT", "/bucket/k?x-id=PutObject", {"x-amz-meta-a": "2"}),
                                  ("PUT", "/bucket/k?x-id=PutObject", {"X-Amz-Content-SHA256": "UNSIGNED-PAYLOAD"})]:
        status, body = over_tcp(agent, method, path, b"1", headers | changed)
        assert status == 403 and b"SignatureDoesNotMatch" in body, body
    assert b"XAmzContentSHA256Mismatch" in over_tcp(agent, "PUT", "/bucket/k?x-id=PutObject", b"2", headers)[1]
    whole = headers["Authorization"]
    for end in range(len(whole)):
        assert over_tcp(agent, "PUT", "/bucket/k?x-id=PutObject", b"1", headers | {"Authorization": whole[:end].strip()})[0] == 403
    assert agent.keys("bucket") == []
    assert over_tcp(agent, "PUT", "/bucket/k?x-id=PutObject", b"1", headers)[0] == 200
