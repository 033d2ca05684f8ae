"""Goal: usage is exact and limits hold for a whole cluster. Method: three servers
with five partitions; clients at all of them, while leaders are killed."""
import http.client
import json
import random
import threading
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster, persist
from rig.s3.recount import counts, recount
from rig.util import eventually

pytestmark = pytest.mark.skipif(cluster_module.why_not() is not None,
                                reason=str(cluster_module.why_not()))
LIMIT = 60000
RATE = 10
BUCKETS = ("plain", "kept", "mixed")
VERSIONS = (b"<VersioningConfiguration><Status>Enabled</Status>"
            b"</VersioningConfiguration>")


@pytest.fixture(scope="module")
def three():
    """The last server answers requests too, although it lacks the role gateway."""
    with Cluster(3, flags=["--partitions", "5"], start=False) as c:
        c.members[2].more = ["--roles", "node,meta"]
        c.start()
        yield c


def limit(member, **query):
    eventually(lambda: json.loads(persist(lambda: member.raw().request(
        "POST", path="/-/limits", query=query)).body)["counted"])


def usage(member):
    reply = persist(lambda: member.raw().request("GET", path="/-/usage"))
    return {line["bucket"]: line for line in json.loads(reply.body)["buckets"]}


class Clients:
    """One thread for each member calls @ask(raw, dice) again and again."""

    def __init__(self, members, ask):
        self.statuses, self.ending = [], threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(m, ask))
                        for m in members]

    def run(self, member, ask):
        dice = random.Random(member.address[0])
        while not self.ending.wait(0.01):
            try:
                self.statuses.append(ask(member.raw(), dice).status)
            except (OSError, http.client.HTTPException):
                pass  # its server was killed

    def wait_for(self, count, status):
        before = self.statuses.count(status)
        eventually(lambda: self.statuses.count(status) >= before + count,
                   timeout=120)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        for thread in self.threads:
            thread.join()


def test_a_rate_is_shared_and_follows_the_load(three):
    """Without sharing, three servers would serve three times the rate, or one
    server a third of it."""
    persist(lambda: three.raw(0).request("PUT", "rated"))
    limit(three.members[0], bucket="rated", requests=str(RATE))
    for members in three.members, three.members[2:]:
        with Clients(members, lambda raw, _: raw.head("rated", "k")) as clients:
            def holds():
                began, before = time.monotonic(), len(clients.statuses)
                clients.wait_for(2 * RATE, 404)
                seen = clients.statuses[before:]
                served = seen.count(404) / (time.monotonic() - began)
                return 503 in seen and 0.5 * RATE < served < 1.3 * RATE
            eventually(holds, timeout=120)


def upload(raw, bucket, key, body, end):
    reply = raw.request("POST", bucket, key, query={"uploads": ""})
    if reply.status != 200:
        return reply
    which = {"uploadId": reply.xml.findtext("UploadId")}
    reply = raw.request("PUT", bucket, key, body=body, query={"partNumber": "1", **which})
    if reply.status != 200 or end == "leave":
        return reply
    if end == "abort":
        return raw.request("DELETE", bucket, key, query=which)
    return raw.request("POST", bucket, key, query=which, body=(
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
        f"<ETag>{reply.headers['etag']}</ETag></Part></CompleteMultipartUpload>").encode())


def delete_a_version(raw, dice):
    reply = raw.get("mixed", None, query={"versions": ""})
    found = reply.status == 200 and reply.xml.findall("*[VersionId]")
    if not found:
        return reply
    version = dice.choice(found)
    return raw.request("DELETE", "mixed", version.findtext("Key"),
                       query={"versionId": version.findtext("VersionId")})


def change(raw, dice):
    """The bucket "kept" never shrinks, so its size at the end is the largest that it had."""
    bucket, key = dice.choice(BUCKETS), f"k{dice.randrange(20)}"
    body, kind = bytes(dice.randrange(6000)), dice.randrange(10)
    if kind > 7 and bucket == "mixed":
        return delete_a_version(raw, dice)
    if kind < 2:
        return raw.delete(bucket, key)
    if kind == 2:
        return raw.put(bucket, key, headers={
            "x-amz-copy-source": f"plain/k{dice.randrange(20)}"})
    if kind == 3:
        return upload(raw, bucket, key, body, dice.choice(
            ("leave", "complete") if bucket == "kept" else ("complete", "abort")))
    return raw.put(bucket, key, body)


def test_counts_and_limits_outlive_leaders(three):
    for bucket in BUCKETS:
        persist(lambda: three.raw(0).request("PUT", bucket))
    for bucket in "kept", "mixed":
        persist(lambda: three.raw(0).request("PUT", bucket, body=VERSIONS,
                                             query={"versioning": ""}))
    limit(three.members[1], bucket="kept", bytes=str(LIMIT), objects="100")
    limit(three.members[2], account="root", bytes=str(2 * LIMIT))
    with Clients(three.members * 2, change) as clients:
        for status, count in (200, 10), (403, 5):
            clients.wait_for(count, status)
            three.leader().kill9()
            clients.wait_for(10, 200)
            three.start_all()
    assert 500 not in clients.statuses

    def agree():  # a write whose client was cut off may still land
        said = [usage(member) for member in three.members]
        return all(counts(lines[bucket]) == recount(three.raw(0), bucket)
                   for lines in said for bucket in BUCKETS)
    eventually(agree)
    held = {name: line["bytes"] for name, line in usage(three.members[0]).items()}
    assert held["kept"] <= LIMIT and sum(held.values()) <= 2 * LIMIT
    early = persist(lambda: three.raw(1).put("kept", "large", bytes(300000)),
                    wanted=(200, 403))
    assert early.code == "QuotaExceeded"
