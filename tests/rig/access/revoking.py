"""Users whose keys follow from their names, and whether they may list the bucket "bkt"."""
from urllib.parse import urlsplit

import boto3
import botocore.config

from rig.s3.s3http import S3
from rig.setups import REGION

DENIED, GONE = "AccessDenied", "InvalidAccessKeyId"


def keys_of(name):
    return name.lstrip("/").upper(), "secret-of-" + name.lstrip("/")


def add_user(server, name, granted=True):
    """A name that begins with a slash is that of a user in root's account."""
    in_account = name.startswith("/")
    key, secret = keys_of(name)
    server.cli("user", "add", name.lstrip("/"), "--access-key", key, "--secret-key", secret,
               *(("--account", "root") if in_account else ()),
               *(("--attach" if in_account else "--policy", "readwrite") if granted else ()))


def answer(server, keys, method="GET", bucket="bkt"):
    reply = S3(urlsplit(server.endpoint).hostname, server.port, *keys).request(method, bucket)
    return "OK" if reply.status == 200 else reply.code


def iam(server):
    key, secret = server.credentials
    return boto3.client("iam", endpoint_url=server.endpoint, region_name=REGION,
                        aws_access_key_id=key, aws_secret_access_key=secret,
                        config=botocore.config.Config(parameter_validation=False))  # the keys are short
