"""Goal: a server that has confirmed a change of access applies it to the very next request.

Method: a follower's copy of the catalogue is usually a little behind the leader's answer. So each test
grants and withdraws a right there many times, and tries it over a connection that is already open.
A server that stood still during a change must apply it to the requests that have waited for it.
"""
import functools
import json

import pytest

from rig.access.rotation import client
from rig.access.users import code
from rig.cluster.cluster import ACCESS, SECRET, Cluster, why_not
from rig.s3.queued import answers_on_waking
from rig.s3.s3http import S3
from rig.util import eventually

pytestmark = pytest.mark.skipif(why_not() is not None, reason=str(why_not()))

ROUNDS = 20


def policy(effect, **more):
    statement = {"Effect": effect, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*", **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


@pytest.fixture(scope="module", params=[1, 4], ids="{}-partitions".format)
def cluster(request):
    with Cluster(3, flags=["--partitions", str(request.param)]) as cluster:
        leader = cluster.leader()
        s3 = client("s3", leader.endpoint, ACCESS, SECRET)
        s3.create_bucket(Bucket="photos")
        s3.put_object(Bucket="photos", Key="cat", Body=b"cat")
        yield cluster


@pytest.fixture
def follower(cluster):
    leader = cluster.leader()
    return next(member.endpoint for member in cluster.members if member is not leader)


@pytest.mark.parametrize("way", ["key", "group", "user-policy", "bucket-policy"])
def test_the_next_request_meets_the_change(follower, way):
    iam, s3 = (client(service, follower, ACCESS, SECRET) for service in ("iam", "s3"))
    user, group = {"UserName": way}, {"GroupName": way}
    iam.create_user(**user)
    iam.create_group(**group)
    iam.put_group_policy(**group, PolicyName="read", PolicyDocument=policy("Allow"))
    iam.add_user_to_group(**user, **group)
    key = iam.create_access_key(**user)["AccessKey"]
    reader = client("s3", follower, key["AccessKeyId"], key["SecretAccessKey"])
    withdraw, grant = {
        "key": (lambda: iam.update_access_key(**user, AccessKeyId=key["AccessKeyId"], Status="Inactive"),
                lambda: iam.update_access_key(**user, AccessKeyId=key["AccessKeyId"], Status="Active")),
        "group": (lambda: iam.remove_user_from_group(**user, **group),
                  lambda: iam.add_user_to_group(**user, **group)),
        "user-policy": (lambda: iam.put_user_policy(**user, PolicyName="no", PolicyDocument=policy("Deny")),
                        lambda: iam.delete_user_policy(**user, PolicyName="no")),
        "bucket-policy": (lambda: s3.put_bucket_policy(Bucket="photos", Policy=policy("Deny", Principal="*")),
                          lambda: s3.delete_bucket_policy(Bucket="photos")),
    }[way]

    def read():
        return code(lambda: reader.head_object(Bucket="photos", Key="cat"))

    for _ in range(ROUNDS):
        withdraw()
        assert read() == "403"
        grant()
        assert read() == "OK"
    iam.delete_access_key(**user, AccessKeyId=key["AccessKeyId"])
    assert read() == "403"


def test_a_server_that_wakes_judges_by_what_has_changed(cluster):
    leader = cluster.leader()
    sleeper = next(member for member in cluster.members if member is not leader)

    def order(*words):
        done = leader.cli(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def add(name):
        order("user", "add", name, "--account", "root", "--attach", "readwrite",
              "--access-key", f"{name}-key", "--secret-key", f"{name}-secret")

    def ask(name, method, path, line=None):
        caller = S3(sleeper.host.address, sleeper.port, f"{name}-key", f"{name}-secret")
        return caller.request(method, path=path, connection=line).status

    add("leaver")
    eventually(lambda: ask("leaver", "GET", "/photos/cat") == 200)
    sleeper.freeze()
    try:
        eventually(lambda: any(row["zone"] == sleeper.zone and not row["heard"] for row in leader.status()["cluster"]["servers"]))
        order("user", "rm", "/leaver")
        add("newcomer")
        order("audit", "level", "all")
        wanted = {("leaver", "GET", "/photos/cat"): 403, ("leaver", "PUT", "/photos/dog"): 403,
                  ("leaver", "DELETE", "/photos/mouse"): 403, ("newcomer", "GET", "/photos/unheard-of"): 404}
        got = answers_on_waking(sleeper.raw().connect, [functools.partial(ask, *request) for request in wanted],
                                sleeper.go_on)
    finally:
        sleeper.go_on()
    assert dict(zip(wanted, got)) == wanted
    eventually(lambda: "unheard-of" in order("audit", "ls", "--json"))
