"""Goal: every command takes both spellings of its verbs and the other names of its options, shows
one of them, and never takes a name for a verb.

Method: the commands are found in the help. With --data and no server, a command that has understood
its words fails for the missing server."""
import json
import re

import boto3
import pytest

from rig.command_help import forms, helps
from rig.server import run_godwit
from rig.setups import REGION

TWINS = {"ls": "list", "rm": "remove", "add": "create"}


def test_the_help_lists_each_command_under_one_task():
    tasks = re.findall(r"^[A-Z].*:\n((?:  .*\n)+)", run_godwit("--help").stdout, re.M)
    listed = [line.split()[0] for task in tasks for line in task.splitlines()]
    names = [json.loads(line)["name"] for line in run_godwit("help", "--json").stdout.splitlines()]
    assert len(tasks) > 1 and sorted(listed) == sorted([*names, "help", "man", "version"])


def test_the_help_shows_one_spelling():
    shown = {(name, *form) for name in helps() for form in forms(name) if {*form} & {*TWINS.values()}}
    assert shown == {("bench", "list")}  # the S3 operation, like put, get and delete
    assert "list|create|remove ...  (the same as ls|add|rm)" in run_godwit("user", "--help").stdout


def test_every_command_takes_the_other_spelling(tmp_path):
    def outcome(name, words):
        done = run_godwit(name, *words, "--data", str(tmp_path))
        return done.returncode, done.stderr

    tried = [(name, form) for name in helps() for form in forms(name)
             if form and form[-1] in TWINS and name != "identity"]
    assert len(tried) > 35
    for name, form in tried:
        for rest in [["s3://name"], [], ["name", "other"]][form[-1] == "ls":]:
            first = outcome(name, [*form, *rest])
            if re.search("no server is running|--url is|are needed|--client-id is", first[1]):
                break
        else:
            pytest.fail(f"{name} {form}: {first}")
        assert outcome(name, [*form[:-1], TWINS[form[-1]], *rest]) == first, (name, form)
    for verb in "add", "create":
        assert "AGE-SECRET-KEY-" in run_godwit("identity", verb).stdout


def test_names_are_never_rewritten(server):
    def said(*words):
        return json.loads(server.cli(*words, "--json").stdout)

    names = [*TWINS, *TWINS.values(), "lst"]
    for name in names:
        assert said("user", "create", name)["name"] == name
        assert said("kms", "create", name)["name"] == name
    server.cli("group", "create", "remove")
    server.cli("group", "create", "remove", "list")
    assert [g["members"] for g in said("group", "list")["groups"] if g["name"] == "remove"] == [["list"]]
    server.cli("user", "remove", "list")
    assert {u["name"] for u in said("user", "list")["users"]} & {*names} == {*names} - {"list"}


@pytest.mark.parametrize("line", [
    "site rm", "site remove x", "erase rm 1", "erase remove 1", "kms remove key", "job remove janitor",
    "edge create dev", "bench remove", "catalogue remove", "move remove old", "user delete ann"])
def test_no_other_verb_stands_in(server, line):
    done = server.cli(*line.split(), check=False)
    assert (done.returncode, done.stdout) == (2, b""), done


@pytest.mark.parametrize("line, meant", [
    ("user lsit", "ls"), ("user remvoe ann", "rm"), ("user delete ann", "rm"), ("kms craete k", "add"),
    ("kms root rotat", "rotate"), ("event targte add x", "target"), ("event target ad x", "add"),
    ("erase shwo 1", "show"), ("policy aply", "apply"), ("list", "ls"), ("user ls --jsno", "--json"),
    ("user ls -json", "--json"), ("sync -n a b", "--dry-run"),
    ("remote add x --secret-keyfile f", "--secret-key-file")])
def test_did_you_mean(server, line, meant):
    done = server.cli(*line.split(), check=False)
    assert done.returncode == 2 and f"did you mean {meant}?" in done.stderr.decode(), done


@pytest.mark.parametrize("line, advice", [
    ("node add", "godwit token add"), ("drive add /mnt/d7", "another --drive"), ("drive replace 1", "mount the new disk")])
def test_a_task_without_a_command_is_explained(server, line, advice):
    done = server.cli(*line.split(), check=False)
    assert done.returncode == 2 and advice in done.stderr.decode(), done


def test_du_takes_h_beside_a_name(server, bucket):
    server.raw().put(bucket, "k", bytes(1536))
    assert server.cli("du", "-h", f"s3://{bucket}").stdout.startswith(b"1.5 KiB")
    assert server.cli("du", "-h").stdout.startswith(b"usage:")


def test_errors_name_the_endpoint_but_not_its_password(server):
    place = server.endpoint_for(["ls"]).partition("://")[2]
    told = server.cli("ls", "--endpoint", f"http://ann:hunter2@{place}", check=False).stderr
    assert b"has a user or password" in told and b"hunter2" not in told
    told = server.cli("ls", env={"AWS_ACCESS_KEY_ID": "OFANOTHERSTORE"}, check=False).stderr
    assert b"InvalidAccessKeyId" in told and f"(at {place})".encode() in told


def test_other_names_of_options(server, tmp_path):
    (tmp_path / "secret").write_text("a-secret-of-some-length\n")
    for i, option in enumerate(("--secret-file", "--secret-key-file")):
        made = server.cli("user", "add", f"named{i}", "--access-key", f"NAMEDKEY000{i}", option,
                          str(tmp_path / "secret"))
        assert b"a-secret-of-some-length" in made.stdout
    others = [(name, *pair) for name, text in helps().items()
              for pair in re.findall(r"^  (--\S+) +Another name for (--\S+)\.", text, re.M)]
    assert ("remote", "--secret-file", "--secret-key-file") in others
    for name, other, option in others:
        said = run_godwit(name, other).stderr
        assert "unknown option" not in said
        assert said.replace(other, option) == run_godwit(name, option).stderr


def test_a_flag_counts_after_awscli_s_name_of_an_option(server):
    def nested():
        shown = json.loads(server.cli("provider", "ls", "--json").stdout)["providers"]
        return [p.get("nested", False) for p in shown if p["name"] == "flags"]

    server.cli("provider", "add", "flags", "--ldap", f"ldaps://localhost:{server.port}", "--base",
               "dc=test", "--nested")
    assert nested() == [True]
    server.cli("provider", "set", "flags", "--endpoint-url", server.endpoint, "--no-nested")
    assert nested() == [False]


def test_user_ls_lists_only_users(server):
    iam = boto3.client("iam", REGION, endpoint_url=server.endpoint,
                       aws_access_key_id=server.credentials[0],
                       aws_secret_access_key=server.credentials[1])
    allow = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}}
    iam.create_user(UserName="listed")
    iam.create_policy(PolicyName="unlisted", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": [allow]}))
    iam.create_role(RoleName="unlisted", AssumeRolePolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": [trust]}))
    server.cli("provider", "add", "far", "--ldap", f"ldaps://127.0.0.1:{server.port}", "--base", "dc=test")
    names = [line.split()[0] for line in server.cli("user", "ls").stdout.decode().splitlines()]
    assert "/listed" in names and not [name for name in names if ":" in name]
    assert {"/listed", "/policy:unlisted", "/role:unlisted"} <= {
        user["name"] for user in json.loads(server.cli("user", "ls", "--json").stdout)["users"]}
