"""A client of MinIO's admin API."""
import json

from rig.access import sealed_body
from rig.s3.s3http import S3

SEALED_IN = ("add-user", "attach", "detach", "add-service-account", "update-service-account")


class Admin:
    def __init__(self, store, access, secret):
        self.secret = secret
        self.raw = S3("127.0.0.1", store.port, access, secret, region="")
        self.s3 = S3("127.0.0.1", store.port, access, secret, region="eu-1")

    def send(self, method, call, body=None, **query):
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
            if call.endswith(SEALED_IN):
                body = sealed_body.seal(self.secret, body, cipher=len(body) % 2)
        return self.raw.request(method, path=f"/minio/admin/v3/{call}", query=query,
                                headers={"Content-Type": "application/octet-stream"}, body=body or b"")

    def __call__(self, method, call, body=None, **query):
        reply = self.send(method, call, body, **query)
        assert reply.status in (200, 204), reply
        if reply.headers["content-type"] == "application/octet-stream":
            return json.loads(sealed_body.unseal(self.secret, reply.body))
        return json.loads(reply.body or "null")

    def refusal(self, method, call, body=None, **query):
        reply = self.send(method, call, body, **query)
        assert reply.status >= 400, reply
        return reply.status, json.loads(reply.body)["Code"]

    def can(self):
        """What it can do in the bucket: a status each for reading and writing."""
        return self.s3.get("photos", "a").status, self.s3.put("photos", "b").status
