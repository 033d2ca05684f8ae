"""Goal: clients come with whatever region they were set up for. Without --region
any is taken; with it only that one, and who is told it signs again.

Method: each way of signing by our own signer and boto3, then awscli, s3cmd and
rclone as people have them, for regions that this store has never heard of.
"""
import os
import urllib.request

import boto3
import botocore
import pytest

from rig.s3.s3http import S3
from rig.s3.sigv4 import STREAMING
from rig.util import MIB, blob, need, refused, run, same_clock

REGIONS = ("auto", "eu-central-1", "garage", "us-east-1")


def client(store, region, service="s3", **more):
    access, secret = store.credentials
    return boto3.client(
        service, endpoint_url=store.endpoint, region_name=region,
        aws_access_key_id=access, aws_secret_access_key=secret,
        config=botocore.config.Config(retries={"total_max_attempts": 1},
                                      signature_version="s3v4", **more)
        if service == "s3" else None)


@pytest.mark.parametrize("region", REGIONS)
def test_any_region_is_taken(server, region):
    bucket = f"any-{region}"
    raw = S3("127.0.0.1", server.port, *server.credentials, region=region)
    s3 = client(server, region)
    s3.create_bucket(Bucket=bucket, CreateBucketConfiguration={
        "LocationConstraint": region})
    assert raw.put(bucket, "header", b"1").status == 200
    assert raw.put_chunked(bucket, "chunks", blob(200000),
                           STREAMING).status == 200
    assert s3.get_object(Bucket=bucket, Key="chunks")["Body"].read() == \
        blob(200000)
    url = s3.generate_presigned_url("get_object", {"Bucket": bucket,
                                                   "Key": "header"})
    assert f"%2F{region}%2F" in url
    with urllib.request.urlopen(url, timeout=20) as reply:
        assert reply.read() == b"1"
    form = s3.generate_presigned_post(bucket, "form")
    assert run(need("curl"), "-sSf", *(
        word for name, value in form["fields"].items()
        for word in ("-F", f"{name}={value}")), "-F", "file=2",
        form["url"]).stdout == ""
    assert s3.get_object(Bucket=bucket, Key="form")["Body"].read() == b"2"
    client(server, region, "sts").get_caller_identity()
    client(server, region, "iam").get_user()
    assert s3.get_bucket_location(Bucket=bucket)["LocationConstraint"] is None


@pytest.mark.parametrize("command", [["status"], ["ls", "s3://photos"]])
def test_the_command_says_how_to_give_the_required_region(make_server, command):
    s = make_server("--region", "eu-central-1")
    s.cli("mb", "s3://photos", "--region", "eu-central-1")
    refused = s.cli(*command, "--region", "us-east-1", check=False, text=True)
    assert "expecting 'eu-central-1'; give it with --region" in refused.stderr


def test_a_region_that_was_given_is_the_only_one(make_server):
    s = make_server("--region", "us-east-1")
    access, secret = s.credentials
    raw = S3("127.0.0.1", s.port, access, secret)
    assert raw.request("PUT", "photos").status == 200
    away = S3("127.0.0.1", s.port, access, secret, region="eu-west-1")
    reply = away.get("photos", "k")
    assert (reply.status, reply.code) == (400, "AuthorizationHeaderMalformed")
    assert reply.xml.findtext("Region") == "us-east-1"
    assert reply.headers["x-amz-bucket-region"] == "us-east-1"
    query = away.signer.presign("GET", "/photos/k", [], raw.netloc)
    reply = raw.exchange("GET", f"/photos/k?{query}", [("Host", raw.netloc)])
    assert (reply.status, reply.code) == (
        400, "AuthorizationQueryParametersError"), reply
    assert reply.xml.findtext("Region") == "us-east-1"
    s3 = client(s, "us-east-1")
    s3.create_bucket(Bucket="here", CreateBucketConfiguration={
        "LocationConstraint": "us-east-1"})
    for name, code in (
            ("eu-west-1", "IllegalLocationConstraintException"),
            ("us-gov-east-1", "IllegalLocationConstraintException"),
            ("EU", "IllegalLocationConstraintException"),
            ("nowhere", "InvalidLocationConstraint"),
            ("eu-west-1x", "InvalidLocationConstraint"),
            ("eu-west-", "InvalidLocationConstraint"),
            ("west1", "InvalidLocationConstraint")):
        with refused(400, code):
            s3.create_bucket(Bucket="there", CreateBucketConfiguration={
                "LocationConstraint": name})
    with refused(404):
        s3.head_bucket(Bucket="there")
    # boto3 reads the answer and signs anew.
    client(s, "eu-west-1").put_object(Bucket="photos", Key="k", Body=b"1")


def awscli(store, region, home):
    access, secret = store.credentials
    return [need("aws"), "--endpoint-url", store.endpoint, "--region", region,
            "s3"], {"AWS_ACCESS_KEY_ID": access,
                    "AWS_SECRET_ACCESS_KEY": secret}


def s3cmd(store, region, home):
    access, secret = store.credentials
    host = f"127.0.0.1:{store.port}"
    with open(os.path.join(home, "s3cfg"), "w") as file:
        file.write(f"[default]\naccess_key = {access}\nsecret_key = {secret}\n"
                   f"host_base = {host}\nhost_bucket = {host}\n"
                   f"use_https = False\nbucket_location = {region}\n")
    return [need("s3cmd"), "-c", os.path.join(home, "s3cfg"),
            "--no-progress"], {}


@pytest.mark.parametrize("region", ("auto", "eu-central-1"))
@pytest.mark.parametrize("program", (awscli, s3cmd))
def test_tools_work_with_odd_regions(server, tmp, region, program):
    command, env = program(server, region, tmp)
    env = {"PATH": os.environ["PATH"], "HOME": tmp, "LC_ALL": "C.UTF-8", **same_clock(), **env}
    bucket = f"s3://{program.__name__}-{region}"
    source, back = os.path.join(tmp, "in"), os.path.join(tmp, "out")
    data = blob(20 * MIB)
    with open(source, "wb") as file:
        file.write(data)
    run(*command, "mb", bucket, env=env)
    put, get = (("cp", "cp") if program is awscli else ("put", "get"))
    run(*command, put, source, f"{bucket}/k", env=env)
    assert "k" in run(*command, "ls", f"{bucket}/", env=env).stdout
    run(*command, get, f"{bucket}/k", back, env=env)
    with open(back, "rb") as file:
        assert file.read() == data


@pytest.mark.parametrize("region", ("auto", "eu-central-1", ""))
def test_rclone_works_with_odd_regions(server, tmp, region):
    access, secret = server.credentials
    env = {"PATH": os.environ["PATH"], "HOME": tmp,
           "RCLONE_CONFIG": os.path.join(tmp, "rclone.conf"),
           "RCLONE_CONFIG_G_TYPE": "s3", "RCLONE_CONFIG_G_PROVIDER": "Other",
           "RCLONE_CONFIG_G_ENDPOINT": server.endpoint,
           "RCLONE_CONFIG_G_REGION": region,
           "RCLONE_CONFIG_G_LOCATION_CONSTRAINT": region,
           "RCLONE_CONFIG_G_ACCESS_KEY_ID": access,
           "RCLONE_CONFIG_G_SECRET_ACCESS_KEY": secret}
    open(env["RCLONE_CONFIG"], "w").close()
    source = os.path.join(tmp, "in")
    os.mkdir(source)
    with open(os.path.join(source, "k"), "wb") as file:
        file.write(blob(MIB))
    bucket = f"g:rclone-{region or 'none'}"
    for words in (("mkdir", bucket), ("copy", source, bucket),
                  ("check", "--download", source, bucket)):
        run(need("rclone"), "--retries", "1", "--low-level-retries", "1",
            *words, env=env)
