"""A client of the IAM API, and policy documents for it."""
import json

import boto3
import botocore.config

from rig.setups import REGION


def iam_of(store, key=None, secret=None):
    keys = (key, secret) if key else store.credentials
    return boto3.client(
        "iam", endpoint_url=store.endpoint, region_name=REGION,
        aws_access_key_id=keys[0], aws_secret_access_key=keys[1],
        config=botocore.config.Config(retries={"total_max_attempts": 1}))


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def key_of(iam, name):
    made = iam.create_access_key(UserName=name)["AccessKey"]
    assert (made["UserName"], made["Status"]) == (name, "Active")
    return made["AccessKeyId"], made["SecretAccessKey"]


def trust(*principals):
    return document({"Effect": "Allow", "Principal": {"AWS": list(principals)},
                     "Action": "sts:AssumeRole"})
