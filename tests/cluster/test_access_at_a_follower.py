"""Goal: once a change of access is confirmed, every server applies it to the very next request.

Method: a follower's copy of the catalogue is usually a little behind the leader's answer. So each test
grants and withdraws a right there many times, and tries it over a connection that is already open.
A server that stood still during a change must apply it to the requests that have waited for it.
"""
import functools
import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from rig.access.rotation import client
from rig.access.users import code
from rig.cluster.cluster import ACCESS, SECRET, Cluster, why_not
from rig.s3.queued import answers_on_waking
from rig.s3.s3http import S3
from rig.s3.sigv4 import uri_encode
from rig.util import eventually

pytestmark = pytest.mark.skipif(why_not() is not None, reason=str(why_not()))

ROUNDS = 20


def policy(effect, **more):
    statement = {"Effect": effect, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*", **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def is_down(member, witness):
    return any(row["zone"] == member.zone and not row["heard"] for row in witness.status()["cluster"]["servers"])


@pytest.fixture(scope="module", params=[1, 4], ids="{}-partitions".format)
def cluster(request):
    with Cluster(3, flags=["--partitions", str(request.param), "--log-level", "debug"]) as cluster:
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


@pytest.mark.parametrize("changer", ["leader", "follower"])
def test_the_other_servers_have_a_change_when_it_is_answered(cluster, follower, changer):
    here = follower if changer == "follower" else cluster.leader().endpoint
    iam, s3 = (client(service, here, ACCESS, SECRET) for service in ("iam", "s3"))
    user = {"UserName": f"app-{changer}"}
    iam.create_user(**user)
    iam.attach_user_policy(**user, PolicyArn="arn:aws:iam::aws:policy/AmazonS3FullAccess")
    for number, other in enumerate([member for member in cluster.members if member.endpoint != here] * 3):
        bucket = f"app-{changer}-{number}"
        key = iam.create_access_key(**user)["AccessKey"]
        app = S3(*other.address, key["AccessKeyId"], key["SecretAccessKey"])
        assert app.put(bucket, "early").code == "NoSuchBucket"
        s3.create_bucket(Bucket=bucket)
        assert app.put(bucket, "first").status == 200
        s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={
            "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
        assert app.put(bucket, "secret", b"text").headers.get("x-amz-server-side-encryption") == "AES256"
        iam.delete_access_key(**user, AccessKeyId=key["AccessKeyId"])
        assert app.put(bucket, "late").code == "InvalidAccessKeyId"


def test_tags_that_are_added_at_once_at_all_servers_stay(cluster, follower):
    def add(key):
        return cluster.members[key % 3].raw().request(
            "POST", path="/v20180820/tags/" + uri_encode("arn:aws:s3:::photos", safe="/"),
            headers={"x-amz-account-id": "123456789012"},
            body=(f"<TagResourceRequest><Tags><Tag><Key>{key}</Key><Value/></Tag></Tags>"
                  "</TagResourceRequest>").encode()).status

    with ThreadPoolExecutor(6) as pool:
        assert set(pool.map(add, range(24))) == {204}
    tags = client("s3", follower, ACCESS, SECRET).get_bucket_tagging(Bucket="photos")["TagSet"]
    assert len(tags) == 24


def test_the_last_user_of_a_file_waits_for_the_changes_of_all(cluster, follower):
    """Only the first user changes. The requests stand for the command, whose end takes too long to tell."""
    leader = cluster.leader()
    other = next(member for member in cluster.members if member.endpoint == follower)

    def apply(user, secret, *more):
        body = json.dumps({"keys": [{"access_key": f"{user}-key", "secret_key": secret}]}).encode()
        assert leader.raw().request("POST", path="/-/apply", query=[("user", user), *more], body=body).status == 200

    for number in range(5):
        apply("first", f"secret-number-{number}", ("more", ""))
        apply("last", "the-same-secret")
        assert S3(*other.address, "first-key", f"secret-number-{number}").put("photos", "dog").code == "AccessDenied"


@pytest.mark.slow
def test_a_silent_server_is_awaited_once_for_a_file_and_not_when_it_is_down(cluster, tmp_path):
    leader = cluster.leader()
    sleeper = next(member for member in cluster.members if member is not leader)
    silence = f"a server has not confirmed a change.*server {sleeper.number}"

    def vain_waits_of(*command):
        before = len(re.findall(silence, leader.log(10**6)))
        done = leader.cli(*command)
        assert done.returncode == 0, done.stderr
        return len(re.findall(silence, leader.log(10**6))) - before

    (tmp_path / "store.json").write_text(json.dumps({"users": {f"user-{n}": {"policy": "readonly"} for n in range(20)}}))
    sleeper.freeze()
    try:
        waits = vain_waits_of("apply", str(tmp_path / "store.json"))
        assert waits == 1 or (waits == 0 and is_down(sleeper, leader))
        eventually(lambda: is_down(sleeper, leader))
        assert vain_waits_of("mb", "while-it-is-down") == 0
    finally:
        sleeper.go_on()
    cluster.settle()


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
        eventually(lambda: is_down(sleeper, leader))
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
