"""Goal: what a group's policy allows or denies, its members may or may not, beside
their own policy, from the next request on; and the audit log tells who came and
went.

Method: the shared server; users and groups by the command line, raw requests.
"""
import json
import os

import pytest

from rig.s3.s3http import S3


def policy(path, effect, action, resource):
    with open(path, "w") as file:
        json.dump({"Version": "2012-10-17", "Statement": [{
            "Effect": effect, "Action": action,
            "Resource": f"arn:aws:s3:::{resource}"}]}, file)
    return path


@pytest.fixture
def ann(server):
    done = server.cli("user", "add", "ann-of-groups", "--json").stdout
    made = json.loads(done)
    yield S3("127.0.0.1", server.port, made["access_key"], made["secret_key"])
    server.cli("user", "remove", "ann-of-groups")


def test_a_group_lets_its_members_in(server, raw, bucket, ann, tmp):
    raw.put(bucket, "k", b"body")
    raw.put(bucket, "secret/k", b"secret")
    allow = policy(os.path.join(tmp, "allow"), "Allow", "s3:GetObject",
                   f"{bucket}/*")
    deny = policy(os.path.join(tmp, "deny"), "Deny", "s3:*",
                  f"{bucket}/secret/*")

    def group(*words, **more):
        return server.cli("group", *words, **more)

    assert ann.get(bucket, "k").status == 403
    group("add", "readers", "--policy", allow)
    assert ann.get(bucket, "k").status == 403
    group("add", "readers", "ann-of-groups")
    assert ann.get(bucket, "k").body == b"body"
    assert ann.get(bucket, "secret/k").status == 200
    group("add", "outsiders", "--policy", deny)
    group("add", "outsiders", "ann-of-groups")
    assert ann.get(bucket, "k").status == 200
    assert ann.get(bucket, "secret/k").status == 403
    assert b"ann-of-groups" in group("show", "readers").stdout
    assert b"outsiders" in group("ls").stdout
    group("remove", "outsiders", "ann-of-groups")
    assert ann.get(bucket, "secret/k").status == 200
    assert b"s3:" in group("policy", "readers").stdout
    group("policy", "readers", "--clear")
    assert ann.get(bucket, "k").status == 403
    for words, why in ((("add", "readers"), "already exists"),
                       (("add", "readers", "nobody"), "the group or the user"),
                       (("remove", "outsiders", "ann-of-groups"), "member"),
                       (("show", "none"), "no such group"),
                       (("add", "a b"), "name:"),
                       (("add", "readers", "a b"), "user: a user's name must"),
                       (("policy", "readers", "--policy", __file__), "policy")):
        done = group(*words, check=False)
        assert done.returncode != 0 and why in done.stderr.decode(), done
    group("remove", "readers")
    group("remove", "outsiders")
    told = server.cli("audit", "ls", "--since", "5m", "--json").stdout
    assert b"takes=ann-of-groups" in told and b"loses=ann-of-groups" in told
