"""Access keys with their clients, and policies for them."""
import json
import urllib.parse

import boto3
import botocore.config

from rig.s3.s3http import S3
from rig.access.users import code
from rig.setups import REGION

DENIED, UNKNOWN = "AccessDenied", "InvalidAccessKeyId"
SESSION = boto3.session.Session()


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def allow(action, resource="*", **more):
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


class Key:
    """An access key, with clients for each API."""

    def __init__(self, store, access, secret, token=None):
        self.store, self.access, self.secret, self.token = store, access, secret, token
        self.raw = S3("127.0.0.1", store.port, access, secret)
        self.s3 = self.client("s3", "s3v4")

    def client(self, kind, signature=None):
        return SESSION.client(
            kind, endpoint_url=self.store.endpoint, aws_access_key_id=self.access,
            aws_secret_access_key=self.secret, aws_session_token=self.token,
            region_name=REGION, config=botocore.config.Config(
                signature_version=signature, retries={"total_max_attempts": 1}))

    def admin(self, method, path, query=(), **body):
        return self.raw.request(method, path=f"/-/{path}", query=query,
                                body=json.dumps(body).encode() if body else b"")

    def make(self, path="keys", **body):
        reply = self.admin("POST", path, **body)
        assert reply.status == 200, reply
        made = json.loads(reply.body)
        return Key(self.store, made["access_key"], made["secret_key"])

    def session(self, call, **words):
        got = getattr(self.client("sts"), call)(**words)["Credentials"]
        return Key(self.store, got["AccessKeyId"], got["SecretAccessKey"], got["SessionToken"])

    def put(self, key, bucket="photos"):
        return code(self.s3.put_object, Bucket=bucket, Key=key, Body=b"1")

    def send(self, method, url, body=b"", headers=()):
        url = urllib.parse.urlsplit(url)
        reply = self.raw.exchange(method, f"{url.path}?{url.query}", [
            ("Host", url.netloc), ("Content-Length", str(len(body))), *headers], body)
        return "OK" if reply.status < 300 else reply.code

    def post_form(self, s3, key):
        form = s3.generate_presigned_post("photos", key)
        parts = [f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                 for name, value in {**form["fields"], "file": "1"}.items()]
        return self.send("POST", form["url"], ("".join(parts) + "--B--\r\n").encode(),
                         [("Content-Type", "multipart/form-data; boundary=B")])
