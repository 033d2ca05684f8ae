"""Stores that form a site group, each at the end of a line that can be cut."""
import json

from rig.cut_line import CutLine
from rig.util import eventually


class Site:
    def __init__(self, server):
        self.server = server
        self.s3 = server.client()
        self.line = CutLine(server.port)  # the way to this site
        self.url = f"http://127.0.0.1:{self.line.port}"

    def cli(self, *arguments, **how):
        return self.server.cli(*arguments, **how)

    def admin(self, method, path, query=(), body=None):
        reply = self.server.raw().request(method, path=f"/-/{path}", query=query,
                                          body=json.dumps(body).encode() if body else b"")
        assert reply.status == 200, reply
        return json.loads(reply.body)

    def join(self, other, *flags, **how):
        secret = self.server.data + "/other-secret"
        with open(secret, "w") as file:
            file.write(other.server.credentials[1])
        return self.cli("site", "join", other.url, "--access-key", other.server.credentials[0],
                        "--secret-file", secret, "--own-url", self.url, *flags, **how)

    def sites(self):
        return self.admin("GET", "site")["sites"]

    def content(self):
        """Every version of every bucket, in order, and all users and keys."""
        out = {user["name"]: sorted(key["access_key"] for key in self.admin(
            "GET", "keys", {"user": user["name"]})["keys"])
            for user in self.admin("GET", "users")["users"]}
        for bucket in self.s3.list_buckets()["Buckets"]:
            pages = self.s3.get_paginator("list_object_versions").paginate(Bucket=bucket["Name"])
            out["s3://" + bucket["Name"]] = [
                (row["Key"], row["VersionId"], row["LastModified"], row.get("ETag"),
                 row["IsLatest"]) for page in pages
                for row in page.get("Versions", []) + page.get("DeleteMarkers", [])]
        return out


def wait_until_synced(*sites, timeout=180):
    """A change may pass from a site that is yet to be asked to one that was, but not
    all the way round the ring, so three rounds in a row are enough."""
    def synced():
        return all([site["state"] for site in one.sites()] == ["synced"] * len(sites)
                   for one in (sites * 2)[:3])

    try:
        eventually(synced, timeout=timeout, every=0.2, what="all sites being synced")
    except AssertionError as error:
        raise AssertionError([site.sites() for site in sites]) from error


def settle(*sites):
    wait_until_synced(*sites)
    contents = [site.content() for site in sites]
    assert contents[1:] == contents[:-1]
    return contents[0]
