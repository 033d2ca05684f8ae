"""Goal: whatever deletes by a period or a selector says beforehand, in words, what will go.

Method: the spellings that people mean in another way than the store reads them."""
import json

import pytest

from rig.server import GODWIT
from rig.terminal import on_terminal
from rig.util import eventually


def said(server, *words, check=True):
    return server.cli(*words, check=check, text=True,
                      env=server.tls_ca and {"GODWIT_CA_BUNDLE": server.tls_ca})


def keys(s3, bucket):
    return [o["Key"] for o in s3.list_objects_v2(Bucket=bucket).get("Contents", ())]


def test_a_policy_repeats_its_periods(server, s3, bucket, tmp):
    for key in "soon/a", "soon/b", "late/a", "other":
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    path = f"{tmp}/rules.json"
    with open(path, "w") as file:
        json.dump({"version": 1, "bucket": bucket, "rules": [
            {"name": "half", "prefix": "soon/", "retention": {"maximum": "600min", "at_end": "erase"}},
            {"name": "long", "prefix": "late/", "retention": {"maximum": "7y", "versions": 2}}]}, file)
    found = json.loads(said(server, "policy", "dry-run", path, "--json").stdout)
    assert (found["due"], found["due_in_day"], found["due_later"]) == (0, 2, 1)
    assert "2 more versions would be removed within a day" in said(server, "policy", "dry-run", path).stdout
    for verb in "check", "dry-run", "apply":
        text = said(server, "policy", verb, path).stdout
        assert '"soon/": every version is erased 10 hours after it was written; those from before' in text
        assert "deleted 7 years after" in text and "the newest 2 are kept" in text
    assert "10 hours" in said(server, "policy", "check", path, "--json").stderr


def test_other_periods_are_repeated(make_server, tmp):
    ca = f"{tmp}/data/identity/ca.crt"
    s = make_server("--upload-expiry", "6min", "--tls", "auto", data=f"{tmp}/data", tls_ca=ca)
    eventually(lambda: 'unfinished_uploads="6 minutes"' in s.log())
    assert "older than 6 minutes are deleted" in said(s, "audit", "level", "--keep", "6min").stderr
    assert "keep        6 minutes" in said(s, "audit", "level").stdout
    said(s, "audit", "level", "--keep", "0")
    assert "keep        0d" in said(s, "audit", "level").stdout
    with open(f"{tmp}/policy", "w") as file:
        file.write('{"classes": {"3": {"deadline": "6min"}}}')
    said(s, "mb", "s3://sensors")
    said(s, "edge", "group", "all", "--bucket", "sensors", "--recipient",
          "age13aqvttdk3ujkyjh9kg2w5an6dmy5mq5a84a4uxk3hfhnugfc9p0sy5p2wh")
    assert "class 3 that are older than 6 minutes" in said(
        s, "edge", "policy", "--group", "all", "--set", f"{tmp}/policy").stderr


def declined(server, *words):
    """Answers no on a terminal, and returns what was shown."""
    status, shown = on_terminal(b"n\n", [GODWIT, *words], GODWIT_ENDPOINT=server.endpoint,
                                AWS_SHARED_CREDENTIALS_FILE=server.credentials_path)
    assert status != 0
    return shown


def test_a_shorter_audit_log_is_asked_about(server):
    assert b"older than 30 seconds?" in declined(server, "audit", "level", "--keep", "30")
    assert "keep        365d" in said(server, "audit", "level").stdout


def test_a_hold_is_repeated(server, tmp):
    with open(f"{tmp}/hold.json", "w") as file:
        json.dump({"version": 1, "bucket": "logs", "rules": [
            {"name": "case", "prefix": "log/", "retention": {"hold": True}}]}, file)
    assert 'begin with "log/": no version is removed' in said(
        server, "policy", "check", f"{tmp}/hold.json").stdout


def test_an_empty_expiry_makes_no_key(server):
    server.cli("user", "add", "ephemeral")
    before = said(server, "key", "ls", "--json").stdout.count("access_key")
    refused = said(server, "key", "add", "ephemeral", "--expires", "", check=False)
    assert refused.returncode != 0 and "--expires: is empty" in refused.stderr
    assert said(server, "key", "ls", "--json").stdout.count("access_key") == before


@pytest.fixture
def people(s3, bucket):
    for key in "ann", "ann/x", "anna/x":
        s3.put_object(Bucket=bucket, Key=key, Body=b"x", Metadata={"person": "17"})
    return f"s3://{bucket}"


def test_a_prefix_that_reaches_beyond_its_folder(server, s3, bucket, people):
    preview = said(server, "erase", f"{people}/ann", "--recursive", "--dry-run")
    assert "  anna/x  1 B" in preview.stdout and "end it with a slash" in preview.stderr
    for target in "ann/", "anna":
        assert said(server, "erase", f"{people}/{target}", "--recursive", "--dry-run").stderr == ""

    assert b"end it with a slash" in declined(server, "erase", f"{people}/ann", "--recursive")
    assert bucket not in said(server, "erase", "ls").stdout

    assert "end it with a slash" in said(server, "erase", f"{people}/ann", "--recursive").stderr
    eventually(lambda: keys(s3, bucket) == [])


def test_no_selector_replaces_another(server, s3, bucket, people):
    for words in (("erase", people, "--subject", "person=18", "--subject", "person=17"),
                  ("erase", people, "--device", "a", "--device", "b"),
                  ("rm", f"{people}/ann", "--version-id", "1", "--version-id", "null"),
                  ("mv", "-r", f"{people}/ann/", f"{people}/to/", "--where", "size > 9", "--where", "size > 0")):
        assert "is given twice" in said(server, *words, check=False).stderr, words
    assert keys(s3, bucket) == ["ann", "ann/x", "anna/x"]


def test_a_selector_that_matches_nothing(server, s3, bucket, people):
    refused = said(server, "erase", people, "--subject", "x-amz-meta-person=17", check=False)
    assert refused.returncode != 0 and "write person=VALUE" in refused.stderr
    assert said(server, "erase", people, "--subject", "person=", check=False).returncode == 2
    assert bucket not in said(server, "erase", "ls").stdout
    for selector in ("--subject", "person=71"), ("--device", "typo"):
        assert "no stored object matches" in said(server, "erase", people, *selector).stderr
    assert "no stored object matches" in said(server, "erase", f"{people}/bob/", "--recursive").stderr
    assert len(keys(s3, bucket)) == 3
    assert "warning" not in said(server, "erase", people, "--subject", "person=17").stderr


def test_a_missing_id_stands_for_no_erasure(server, people):
    server.cli("erase", people, "--subject", "person=17")
    for missing in "", "0":
        for words in ("receipt", "get", missing), ("erase", "start", missing, "--wait"):
            refused = said(server, *words, check=False)
            assert refused.returncode == 2 and "not the id of an erasure" in refused.stderr, words


def test_an_option_of_another_subcommand_is_refused(server, tmp):
    server.cli("user", "add", "twin", "--access-key", "TWINKEY", "--secret-key", "twin-secret-key")
    server.cli("user", "add", "twin", "--account", "root")
    server.cli("group", "add", "twins")
    for line, why in (("user rm twin --account root", "--account is not an option of user rm; it belongs to add"),
                      ("user rm /twin --detach readonly", "--detach is not an option of user rm"),
                      ("account remove twin --policy readonly", "--policy is not an option of account rm"),
                      ("key ls twin --old-for 7d", "--old-for is not an option of key ls"),
                      ("group add twins twin --policy readonly", "either USER or --policy"),
                      (f"audit export {tmp}/log --keys hashed", "--keys is not an option of audit export"),
                      ("audit --since=1h verify", "--since is not an option of audit verify"),
                      ("bucket show twins --ec 1+0", "--ec is not an option of bucket show"),
                      ("event target rm hook --users twin", "it belongs to target add"),
                      ("edge ls --share 5", "--share is not an option of edge ls"),
                      ("edge enroll gate --limit 1 --set x", "--set is not an option of edge enroll"),
                      ("edge rm gate --limit 1", "--uses is not an option of edge rm"),
                      ("link rm twins --prefix a/", "--prefix is not an option of link rm"),
                      ("move --users export --frozen", "--frozen is not an option of move;"),
                      ("erase list --no-recursive", "--recursive is not an option of erase ls"),
                      ("erase cancel 1 --dry-run", "--dry-run is not an option of erase cancel")):
        refused = said(server, *line.split(), check=False)
        assert refused.returncode == 2 and why in refused.stderr, (line, refused.stderr)
    assert "TWINKEY" in said(server, "key", "ls", "twin").stdout
    for line in "audit ls --since 1h --json", "audit ls --user keep", "erase ls --json":
        assert said(server, *line.split()).stderr == ""


def test_no_colleague_is_called_root(server):
    assert "reserved for root" in said(server, "user", "add", "root", check=False).stderr


def test_a_policy_that_ends_a_hold_says_so(server, bucket, tmp):
    def holding(prefix):
        with open(f"{tmp}/hold.json", "w") as file:
            json.dump({"version": 1, "bucket": bucket, "rules": [
                {"name": "court", "prefix": prefix, "retention": {"hold": True}}]}, file)
        return file.name

    for wider in "gate/1/", "gate/":
        assert "hold" not in said(server, "policy", "apply", holding(wider)).stderr
    for verb in "dry-run", "apply":
        warning = said(server, "policy", verb, holding("door/")).stderr
        assert "this ends a hold" in warning and '"gate/"' in warning
    assert "door/" in said(server, "policy", "show", bucket).stdout
    missing = said(server, "policy", "apply", holding("door/"), "--endpoint", "no url", check=False)
    assert missing.returncode > 0 and "hold" not in missing.stderr


def test_a_policy_that_protects_less_says_so(server, bucket, tmp):
    def warned(verb, prefix="a/", users=("root",), **privacy):
        privacy = {"sealing": "cluster", "may_open": users, "access_log": "all", **privacy}
        with open(f"{tmp}/private.json", "w") as file:
            json.dump({"version": 1, "bucket": bucket, "rules": [{"name": "r", "prefix": prefix, "privacy": privacy}]}, file)
        text = said(server, "policy", verb, file.name).stderr
        return [word for word in ("widens may_open", "sealing", "access_log") if word in text]

    assert warned("apply") == warned("dry-run", prefix="") == []
    assert warned("dry-run", users=("root", "/ann")) == ["widens may_open"]
    assert warned("dry-run", access_log="writes") == ["access_log"]
    assert warned("dry-run", prefix="a/b/") == ["widens may_open", "sealing", "access_log"]
    assert "widens may_open" in said(server, "policy", "rm", bucket).stderr
