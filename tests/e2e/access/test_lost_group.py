"""An account that loses its group's policy does not get an owner's rights by that."""
import json

import pytest

from rig.util import refused


@pytest.mark.parametrize("kind, name, loss", [
    ("user", "leaver", "rm {0} {0}"), ("account", "orphan", "rm {0}"), ("user", "cleared", "policy {0} --clear")])
def test_losing_a_group_gives_no_right(server, kind, name, loss):
    keys = json.loads(server.cli(kind, "add", name, "--json").stdout)
    s3, note = server.client(keys["access_key"], keys["secret_key"]), {"Bucket": name, "Key": "note"}
    s3.create_bucket(Bucket=name)
    server.cli("group", "add", name, "--policy", "writeonly")
    server.cli("group", "add", name, name)
    s3.put_object(**note)
    assert f"godwit user policy {name} --clear" in server.cli("group", *loss.format(name).split()).stderr.decode()
    for call in s3.get_object, s3.put_object:
        with refused(403):
            call(**note)
    server.cli("user", "policy", name, "--clear")
    s3.get_object(**note)


def test_only_the_loss_of_the_last_policy_is_announced(server):
    server.cli("user", "add", "twice")
    for group in "first", "second":
        server.cli("group", "add", group, "--policy", "readonly")
        server.cli("group", "add", group, "twice")
    assert server.cli("group", "rm", "first", "twice").stderr == b""
    assert b"account twice without rights" in server.cli("group", "rm", "second", "twice").stderr


def test_the_end_of_a_deny_is_announced(server, tmp_path):
    (tmp_path / "deny.json").write_text(json.dumps({"Statement": {"Effect": "Deny", "Action": "s3:*", "Resource": "*"}}))
    server.cli("group", "add", "barred", "--policy", str(tmp_path / "deny.json"))
    assert b"loses its Deny" in server.cli("group", "rm", "barred").stderr


def test_every_verb_takes_the_name_that_created_a_group(server):
    server.cli("user", "add", "ida", "--account", "root")
    server.cli("group", "add", "root/team")
    for verb, members in ("add", ["/ida"]), ("rm", []):
        server.cli("group", verb, "root/team", "ida")
        assert json.loads(server.cli("group", "show", "root/team", "--json").stdout)["members"] == members
    server.cli("group", "rm", "root/team")
    assert b"team" not in server.cli("group", "ls").stdout
