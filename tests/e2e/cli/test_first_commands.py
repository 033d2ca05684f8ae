"""Goal: links of `godwit share`, and the commands that a server prints at its
start, work as they are printed.

Method: the links are fetched without credentials; the commands are pasted into
a shell that has no other program.
"""
import os
import re
import subprocess
import time
import urllib.parse

import boto3
import pytest

from rig import wall_clock
from rig.s3.s3http import connection_to
from rig.setups import REGION
from rig.util import eventually, same_clock


def fetch(link, method="GET", body=None):
    url = urllib.parse.urlsplit(link)
    connection = connection_to(url.hostname, url.port)
    connection.request(method, f"{url.path}?{url.query}", body)
    reply = connection.getresponse()
    answer = reply.status, reply.read()
    connection.close()
    return answer


def share(server, *words, **more):
    return server.cli("share", *words, **more).stdout.decode().strip()


def test_a_link_gives_one_object(server, s3, bucket):
    key = "a b/ü+?#&%.txt"
    s3.put_object(Bucket=bucket, Key=key, Body=b"shared")
    link = share(server, f"s3://{bucket}/{key}", "--expires", "2d")
    assert "&X-Amz-Expires=172800&" in link
    assert fetch(link) == (200, b"shared")
    assert fetch(link.replace(".txt", ".bin"))[0] == 403
    assert fetch(link, "PUT", b"other")[0] == 403


def test_links_to_upload_and_to_a_version(server, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket,
                             VersioningConfiguration={"Status": "Enabled"})
    first = s3.put_object(Bucket=bucket, Key="k", Body=b"1")["VersionId"]
    name = f"s3://{bucket}/k"
    assert fetch(share(server, name, "--upload"), "PUT", b"2")[0] == 200
    assert fetch(share(server, name)) == (200, b"2")
    assert fetch(share(server, name, "--version-id", first)) == (200, b"1")


def test_a_link_of_temporary_credentials(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"1")
    access, secret = server.credentials[:2]
    keys = boto3.client(
        "sts", endpoint_url=server.endpoint, region_name=REGION,
        aws_access_key_id=access,
        aws_secret_access_key=secret).get_session_token()["Credentials"]
    assert fetch(share(server, f"s3://{bucket}/k", env={
        "AWS_ACCESS_KEY_ID": keys["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
        "AWS_SESSION_TOKEN": keys["SessionToken"]})) == (200, b"1")


@pytest.mark.parametrize("key, words, code, said", [
    ("missing", [], 1, b"missing"),
    ("", [], 2, b"s3://BUCKET/KEY"),
    ("k", ["--expires", "8d"], 2, b"expires"),
    ("k", ["--upload", "--version-id", "1"], 2, b"--upload")])
def test_no_link_is_made_that_cannot_work(server, bucket, key, words, code, said):
    done = server.cli("share", f"s3://{bucket}/{key}", *words, check=False)
    assert (done.returncode, done.stdout) == (code, b"")
    assert said in done.stderr


def test_a_wrong_clock_is_not_taken_for_a_missing_right(server, bucket, tmp):
    done = server.cli("share", f"s3://{bucket}/k", check=False,
                      env=wall_clock.at_date(wall_clock.library(tmp), time.time() - 86400))
    assert done.returncode == 1 and b"its clock and this machine's differ" in done.stderr


@pytest.mark.parametrize("flags", [(), ("--region", "eu-1")])
def test_the_commands_of_a_start_need_no_other_program(make_server, tmp, flags):
    store = make_server(*flags, data=os.path.join(tmp, "it's $my data"))
    eventually(lambda: " ls s3://" in store.log())
    shown = "".join(re.findall(r"^  .*\n", store.log(), re.M))
    done = subprocess.run(["/bin/sh", "-ec", shown], env={"PATH": tmp, **same_clock()},
                          cwd=tmp, capture_output=True, timeout=120)
    assert done.returncode == 0, (shown, done.stderr)
    assert done.stdout.splitlines()[-1].endswith(b"first.txt")
