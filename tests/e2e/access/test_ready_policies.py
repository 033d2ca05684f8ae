"""Goal: the ready-made policies allow what their names say, and no more.

Method: a user of each, by boto3, in a bucket of root's.
"""
import os

import pytest
from botocore.exceptions import ClientError

ALLOWED = {"readonly": "get list", "readwrite": "get list put", "writeonly": "put",
           "diagnostics": "status", "consoleAdmin": "get list put status"}


def may(ask, *words, **more):
    try:
        answer = ask(*words, **more)
    except ClientError as error:
        assert error.response["Error"]["Code"] == "AccessDenied", error
        return False
    return getattr(answer, "status", 200) != 403


@pytest.mark.parametrize("name", ALLOWED)
def test_a_ready_policy_allows_what_its_name_says(server, s3, bucket, name):
    s3.put_object(Bucket=bucket, Key="k", Body=b"1")
    said = server.cli("user", "add", f"a-{name.lower()}", "--policy", name).stdout
    access, secret = [line.split()[-1] for line in said.decode().splitlines()[2:4]]
    user = server.client(access, secret)
    can = {"get": may(user.get_object, Bucket=bucket, Key="k"),
           "list": may(user.list_objects_v2, Bucket=bucket),
           "put": may(user.put_object, Bucket=bucket, Key=name, Body=b"2"),
           "status": server.cli("status", check=False, env={
               "AWS_ACCESS_KEY_ID": access,
               "AWS_SECRET_ACCESS_KEY": secret}).returncode == 0}
    assert " ".join(what for what in can if can[what]) == ALLOWED[name]


def test_a_file_comes_first_and_other_names_are_refused(server, tmp):
    with open(os.path.join(tmp, "readonly"), "w") as file:
        file.write("no JSON")
    wrong = server.cli("group", "add", "g", "--policy", "readonly", cwd=tmp, check=False)
    assert wrong.returncode != 0 and b"JSON" in wrong.stderr
    wrong = server.cli("user", "add", "u", "--policy", "readwrit", check=False)
    assert wrong.returncode == 2
    assert b'no file "readwrit"' in wrong.stderr and b"readwrite" in wrong.stderr
