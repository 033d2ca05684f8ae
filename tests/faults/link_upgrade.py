#!/usr/bin/env python3
"""A cluster upgrades while its bucket is linked in both directions (R1, R3, R4).

    tests/faults/link_upgrade.py --old PATH

PATH is a godwit of format 7, such as that of the commit in docs/internals/DISK.md. Three servers
of it are replaced one by one, while clients write to them and to the other store. Then
the two form a site group, and the cluster's leader is killed. Each time both must end
with the same versions, and ids that were given out must stay valid.
"""
import argparse
import json
import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
os.environ["GODWIT_LOOPBACK"] = "1"  # a link allows plain HTTP only there
sys.path.insert(0, str(ROOT / "tests"))
from rig import server  # noqa: E402
from rig.cluster.cluster import ACCESS, SECRET, Cluster, persist  # noqa: E402
from rig.util import eventually  # noqa: E402


class Pair:
    def __init__(self, three, other):
        self.three, self.other = three, other
        self.clients = (other.client(ACCESS, SECRET, endpoint=three.members[0].endpoint),
                        other.client())
        self.given = []  # which store, key, id

    def cli(self, *words):
        done = self.three.members[0].cli(*words)
        assert done.returncode == 0, (words, done.stderr)
        return done.stdout

    def secret(self, text):
        path = pathlib.Path(self.three.folder, "secret")
        path.write_text(text)
        return "--secret-file", str(path)

    def write(self):
        for n in range(20):
            raw, key = (self.three.live()[0].raw(), self.other.raw())[n % 2], f"k{n % 5}"
            reply = persist(lambda: raw.request("PUT", "both", key, body=os.urandom(9000)))
            self.given.append((n % 2, key, reply.headers["x-amz-version-id"]))

    def agree(self, what):
        def content(s3):
            return [[row[f] for f in ("Key", "ETag", "LastModified", "IsLatest")]
                    for row in s3.list_object_versions(Bucket="both")["Versions"]]

        self.three.settle()
        eventually(lambda: content(self.clients[0]) == content(self.clients[1]), timeout=300)
        for side, key, version in self.given:
            self.clients[side].head_object(Bucket="both", Key=key, VersionId=version)
        print(f"{what}: {len(content(self.clients[0]))} versions are equal", flush=True)


def upgrade(pair):
    three, other = pair.three, pair.other
    for s3 in pair.clients:
        s3.create_bucket(Bucket="both", ObjectLockEnabledForBucket=True)
    pair.cli("remote", "add", "other", "--url", other.endpoint, "--accept", "ids,times",
             "--access-key", other.credentials[0], *pair.secret(other.credentials[1]))
    other.cli("remote", "add", "three", "--url", three.members[0].endpoint,
              "--access-key", ACCESS, *pair.secret(SECRET))
    pair.cli("link", "add", "both", "other", "--removals")
    other.cli("link", "add", "both", "three", "--removals")
    for member in three.members:
        pair.write()
        member.stop()
        pair.write()
        member.program = server.GODWIT
        member.start()
    pair.write()
    pair.agree("upgraded")


def join(pair):
    three, other = pair.three, pair.other
    pair.cli("link", "rm", "both")
    other.cli("link", "rm", "both")
    pair.cli("site", "join", other.endpoint, "--access-key", other.credentials[0],
             *pair.secret(other.credentials[1]))
    leader = three.leader()
    leader.kill9()
    other.cli("user", "add", "alice")
    pair.write()
    leader.start()
    pair.agree("joined")
    eventually(lambda: [site["state"] for site in json.loads(
        pair.cli("site", "ls", "--json"))["sites"]] == ["synced"] * 2, timeout=300)
    assert "alice" in pair.cli("user", "ls")
    print(pair.cli("site", "ls"))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--old", required=True)
    old, other = parser.parse_args().old, server.Server()
    try:
        with Cluster(3, flags=["--partitions", "2"], start=False) as three:
            for member in three.members:
                member.program = old
            three.start()
            pair = Pair(three, other)
            upgrade(pair)
            join(pair)
    finally:
        other.close()


if __name__ == "__main__":
    main()
