"""Makes accounts, users and policies in a store, and clients that act as them."""
import json
import os

import boto3
import botocore.config

from rig.access.users import code
from rig.setups import REGION


def statement(effect, action, resource="*", **more):
    return {"Effect": effect, "Action": action,
            **({"Resource": resource} if resource else {}), **more}


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def arn(path):
    return "arn:aws:s3:::" + path


def policy_file(store, *statements):
    path = os.path.join(store.data, "policy.json")
    with open(path, "w") as file:
        file.write(document(*statements))
    return path


class Caller:
    def __init__(self, store, access, secret, token=None):
        self.store, self.keys = store, (access, secret, token)

    def __getattr__(self, service):
        """The clients s3, iam and sts."""
        client = boto3.client(
            service, endpoint_url=self.store.endpoint, region_name=REGION,
            aws_access_key_id=self.keys[0], aws_secret_access_key=self.keys[1],
            aws_session_token=self.keys[2],
            config=botocore.config.Config(retries={"total_max_attempts": 1}))
        setattr(self, service, client)
        return client

    def identity(self):
        return self.sts.get_caller_identity()

    def reads(self, bucket, key="k"):
        answer = code(self.s3.get_object, Bucket=bucket, Key=key)
        assert answer in ("OK", "AccessDenied"), answer
        return answer == "OK"

    def make_bucket(self, name, *statements):
        """The bucket has the object "k"."""
        self.s3.create_bucket(Bucket=name)
        self.s3.put_object(Bucket=name, Key="k", Body=b"x")
        if statements:
            self.s3.put_bucket_policy(Bucket=name, Policy=document(*statements))

    def session(self, answer):
        c = answer["Credentials"]
        return Caller(self.store, c["AccessKeyId"], c["SecretAccessKey"],
                      c["SessionToken"])

    def assume(self, role):
        return self.session(self.sts.assume_role(RoleArn=role, RoleSessionName="me"))


def root_of(store):
    return Caller(store, *store.credentials)


def made(store, *words):
    """Runs a command that prints a new key."""
    answer = json.loads(store.cli(*words, "--json").stdout)
    caller = Caller(store, answer["access_key"], answer["secret_key"])
    caller.canonical_id = answer["canonical_id"]
    return caller


def admin(store, method, path, body=None, **query):
    return store.raw().request(method, path="/-/" + path, query=query,
                               body=json.dumps(body).encode() if body else b"")
