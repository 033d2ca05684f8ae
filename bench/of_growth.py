"""How listings and checks grow with the number of users, groups, keys and erased versions.

A store is filled with N users of the IAM API, N groups, one group that has all the users, N
access keys of one account, and a receipt for N erased versions. The export from MinIO has N
users, N/10 groups and N service accounts. Each figure is the processor time of the server and,
for a command, of the command too. The IAM listings fetch all their pages of 100. Ten times the
items should cost about ten times as much.
"""
import io
import json
import os
import resource
import tarfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3
from rig.server import Server
from threads import process_seconds

SIZES = (1000, 10000)
ROUNDS = 3


def cost_ms(server: Server, work: Callable[[], object]) -> float:
    def used() -> float:
        return process_seconds(server.pid) + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    def once() -> float:
        before = used()
        work()
        return (used() - before) * 1000

    return min(once() for _ in range(ROUNDS))


def fill(server: Server, iam: Any, count: int) -> None:
    raw = server.raw()

    def add(i: int) -> None:
        iam.create_user(UserName=f"user{i}")
        iam.add_user_to_group(GroupName="everybody", UserName=f"user{i}")
        iam.create_group(GroupName=f"group{i}")

    iam.create_group(GroupName="everybody")
    server.cli("account", "add", "many")
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(add, range(count)))
    for _ in range(count):
        assert raw.request("POST", path="/-/keys", body=b'{"name":"many"}').status == 200


def make_receipt(server: Server, count: int) -> str:
    s3, archive, path = server.client(), io.BytesIO(), server.data + "/receipt"
    s3.create_bucket(Bucket="people")
    with tarfile.open(fileobj=archive, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for i in range(count):
            tar.addfile(tarfile.TarInfo(f"{i}.jpg"))
    s3.put_object(Bucket="people", Key="all.tar", Body=archive.getvalue(),
                  Metadata={"snowball-auto-extract": "true"})
    server.cli("erase", "s3://people", "--recursive", "--wait", timeout=600)
    with open(path, "wb") as file:
        file.write(server.cli("receipt", "get", "1").stdout)
    return path


def make_export(folder: str, count: int) -> str:
    users = [f"old{i}" for i in range(count)]
    read = {"Statement": [{"Effect": "Allow", "Action": ["s3:GetObject"],
                           "Resource": ["arn:aws:s3:::*"]}]}
    files = {
        "policies": {"reader": read}, "group_mappings": {},
        "users": {user: {"secretKey": "s" * 40, "status": "enabled"} for user in users},
        "user_mappings": {user: {"policy": "reader"} for user in users},
        "groups": {f"team{i}": {"status": "enabled", "members": users[i:i + 10]}
                   for i in range(0, count, 10)},
        "svcaccts": {f"KEY{i:017}": {"parent": user, "secretKey": "s" * 40, "status": "on"}
                     for i, user in enumerate(users)}}
    os.mkdir(folder)
    for name, content in files.items():
        with open(f"{folder}/{name}.json", "w") as file:
            json.dump(content, file)
    return folder


def costs(count: int) -> dict[str, float]:
    server = Server()
    try:
        iam = boto3.client("iam", endpoint_url=server.endpoint, region_name="us-east-1",
                           aws_access_key_id=server.credentials[0],
                           aws_secret_access_key=server.credentials[1])
        fill(server, iam, count)
        receipt = make_receipt(server, count)
        export = make_export(server.data + "/iam-assets", count)

        def command(*words: str, status: int = 0) -> float:
            def run() -> None:
                assert server.cli(*words, check=False).returncode == status, words
            return cost_ms(server, run)

        def pages(call: str, **more: str) -> float:
            return cost_ms(server, lambda: list(iam.get_paginator(call).paginate(**more)))

        return {"`godwit user ls`": command("user", "ls"),
                "`godwit group ls`": command("group", "ls"),
                "`godwit key ls`": command("key", "ls"),
                "`godwit access who`": command("access", "who", "s3://people"),
                "`godwit receipt verify`": command("receipt", "verify", receipt),
                "`godwit move --users --check`": command("move", "--users", export, "--check",
                                                         status=1),
                "ListUsers": pages("list_users"), "ListGroups": pages("list_groups"),
                "GetGroup": pages("get_group", GroupName="everybody")}
    finally:
        server.close()


def measure(result: Any) -> None:
    few, many = (costs(count) for count in SIZES)
    result.text += [f"| | {SIZES[0]:,}, ms | {SIZES[1]:,}, ms | ratio |", "|---|---|---|---|"]
    result.text += [f"| {name} | {few[name]:.0f} | {many[name]:.0f} | {many[name] / few[name]:.1f} |"
                    for name in few]
    result.text += ["", __doc__.split("\n\n")[1], f"Each is the least of {ROUNDS} runs."]
    print("\n".join(result.text))
    result.write()
