"""Goal: a remote is used for what it does, whatever it calls itself, and an update changes only
what it names.

Method: relays give the second of two stores the habits of others. Each test has a remote and a bucket
of its own, both of one name. test_other_stores.py runs the real stores.
"""
import contextlib
import itertools
import json
import os
import re

import pytest

from rig.remotes import disguises
from rig.server import Server
from rig.util import eventually

NUMBERS = itertools.count()


class Trial(contextlib.ExitStack):
    def __init__(self, here, there):
        super().__init__()
        self.here, self.there, self.name = here, there, f"trial{next(NUMBERS)}"
        self.at = {"Bucket": self.name}
        for server in here, there:
            server.s3.create_bucket(**self.at, ObjectLockEnabledForBucket=True)

    def change(self, *options, keys=None, check=True):
        if keys:
            with open(self.here.data + "/secret", "w") as file:
                file.write(keys[1])
            options += "--access-key", keys[0], "--secret-file", file.name
        return self.here.cli("remote", "add", self.name, *options, check=check, text=True)

    def add(self, disguise, **headers):
        relay = self.enter_context(disguise(self.there.port))
        relay.headers = relay.headers | headers
        self.change("--url", relay.url, "--accept", "ids,times", keys=self.there.credentials)
        return relay

    def row(self, route, member):
        rows = json.loads(self.here.raw().request("GET", path=f"/-/{route}").body)[route]
        return next(row for row in rows if row[member] == self.name)

    def link(self):
        self.here.cli("link", "add", self.name, self.name)
        self.callback(self.here.cli, "link", "rm", self.name)

    def settle(self):
        """Returns the link's trouble once nothing else is left to send."""
        def settled():
            row = self.row("links", "bucket")
            return row["existing"] != "walking" and (row["failed"] or not row["owed"]) and row
        return eventually(settled, timeout=120, every=0.05).get("trouble")

    def drain(self):
        eventually(lambda: not self.settle(), timeout=120, every=0.1)

    def put(self, key):
        return self.here.s3.put_object(**self.at, Key=key, Body=b"x")["VersionId"]

    def erase(self, key, version):
        self.here.cli("erase", f"s3://{self.name}/{key}", "--version-id", version, "--wait")

    def replicas(self, member="Key"):
        listed = self.there.s3.list_object_versions(**self.at)
        return [row[member] for row in listed.get("Versions", []) + listed.get("DeleteMarkers", [])]

    def add_class(self):
        return self.here.cli("class", "add", self.name.upper(), "--remote", self.name, "--bucket", self.name,
                             check=False, text=True)

    def key_for(self, *actions):
        keys = f"key{next(NUMBERS)}", "the-secret-of-a-narrow-key"
        with open(self.there.data + "/policy", "w") as file:
            json.dump({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": actions, "Resource": [
                f"arn:aws:s3:::{self.name}", f"arn:aws:s3:::{self.name}/*"]}]}, file)
        self.there.cli("user", "add", keys[0], "--account", "root", "--access-key", keys[0],
                       "--secret-key", keys[1], "--policy", file.name)
        return keys


@pytest.fixture(scope="module")
def stores():
    with contextlib.closing(Server()) as here, contextlib.closing(Server(flags=["--domain", "localhost"])) as there:
        here.s3, there.s3 = here.client(), there.client()
        yield here, there


@pytest.fixture
def t(stores):
    with Trial(*stores) as trial:
        yield trial


# ---- protocols and identity ----

@pytest.mark.parametrize("first", ["MinIO", "nginx"])
def test_a_proxy_changes_nothing_for_a_minio(t, first):
    relay = t.add(disguises.Minio, server=first)
    t.link()
    early = t.put("early")
    assert not t.settle() and t.row("remotes", "name")["store"] == "MinIO"
    relay.headers = disguises.Minio.headers
    late = t.put("late")
    t.here.cli("link", "check", t.name)
    t.erase("early", early)
    assert not t.settle() and t.replicas("VersionId") == [late]


def test_an_erasure_does_not_count_while_the_replica_is_there(t):
    relay = t.add(disguises.Minio)
    t.link()
    version, usual = t.put("k"), relay.answer
    assert not t.settle()
    relay.answer = lambda request: (204, b"") if request.command == "DELETE" else usual(request)
    t.erase("k", version)
    assert "still has the replica" in t.settle()


def test_a_store_that_only_calls_itself_minio_confirms_nothing(t):
    relay = t.add(disguises.Plain, server="MinIO")
    relay.headers["x-amz-version-id"] = "its-own"
    t.link()
    t.put("k")
    assert "has not kept the version id" in t.settle()


def test_a_new_date_makes_another_bucket_only_if_the_contents_are_gone(t):
    relay = t.add(disguises.Folders)
    t.link()
    for key in "ab":
        t.put(key)
        t.here.cli("link", "check", t.name)
    t.there.cli("rb", "--force", "--versions", f"s3://{t.name}")
    t.there.s3.create_bucket(**t.at, ObjectLockEnabledForBucket=True)
    relay.changes[t.name] += 1
    assert b"the wrong store answers" in t.here.cli("link", "check", t.name, check=False).stderr


# ---- odd answers ----

def test_an_empty_404_counts_only_while_the_store_answers(t):
    relay = t.add(disguises.Plain)
    asked = []

    def lose_route_at_lifecycle(request):
        asked.extend(request.query)
        return "lifecycle" in asked and (404, b"")

    relay.answer = lose_route_at_lifecycle
    assert "is not the store's" in t.add_class().stderr
    relay.answer = lambda request: "lifecycle" in request.query and (404, b"")
    assert t.add_class().returncode == 0


def test_parts_need_no_listing(t, tmp_path):
    relay, keys = t.enter_context(disguises.Minio(t.there.port)), t.key_for("s3:PutObject")
    usual = relay.answer
    relay.answer = lambda request: disguises.error(403, "AccessDenied") if request.command == "GET" else usual(request)
    (tmp_path / "large").write_bytes(os.urandom(6 << 20))
    t.there.cli("cp", "--multipart-min", "5MiB", str(tmp_path / "large"), f"s3://{t.name}/", "--endpoint", relay.url,
                env={"AWS_ACCESS_KEY_ID": keys[0], "AWS_SECRET_ACCESS_KEY": keys[1]})
    assert "-" in t.replicas("ETag")[0]


def test_versions_are_found_where_only_a_special_listing_names_them(t):
    t.add(disguises.Google)
    t.link()
    version = t.put("k")
    assert not t.settle()
    t.erase("k", version)
    assert not t.settle() and t.add_class().returncode == 0 and t.replicas() == []


def test_a_link_back_finds_the_originals_by_the_ids_in_the_listing(t):
    t.add(disguises.Google)
    for key, body in ("twice", b"1"), ("twice", b"2"), ("secret", b"1"):
        t.there.s3.put_object(**t.at, Key=key, Body=body)
    before = t.replicas("VersionId")
    t.here.cli("move", "start", t.name, t.name)
    eventually(lambda: (move := t.row("moves", "bucket"))["last"]["done_ms"] and not move["away_bytes"],
               timeout=120, every=0.1)
    t.here.cli("move", "cutover", t.name, t.name, "--frozen")
    t.here.cli("move", "end", t.name, t.name)
    t.link()
    t.here.cli("link", "check", t.name)
    assert not t.settle() and t.replicas("VersionId") == before
    t.erase("secret", before[0])
    assert not t.settle() and t.replicas("VersionId") == before[1:]


def test_a_check_takes_an_empty_document_for_no_lifecycle_rules(t):
    t.add(disguises.Google)
    t.link()
    t.put("k")
    assert not t.settle()
    t.there.s3.delete_object(**t.at, Key="k", VersionId=t.replicas("VersionId")[0])
    t.here.cli("link", "check", t.name)
    assert t.replicas() == ["k"]


def test_a_store_that_sends_the_object_for_its_tags_can_be_migrated(t):
    def ignore_tagging(request, headers, body):
        if request.key and "tagging" in request.query:
            headers["etag"], body = '"of-the-object"', bytes(int(request.key))
        return body

    t.add(disguises.Plain).edit = ignore_tagging
    for size in 0, 9, 300_000:
        t.there.s3.put_object(**t.at, Key=str(size), Body=bytes(size))
    t.here.cli("move", "start", t.name, t.name)
    eventually(lambda: t.row("moves", "bucket")["last"]["done_ms"], timeout=120, every=0.1)
    assert t.here.s3.list_objects_v2(**t.at)["KeyCount"] == 3


def test_a_destination_must_list_its_versions(t):
    t.add(disguises.R2).lacks = {"versions"}
    assert b"needs ListObjectVersions" in t.here.cli("link", "add", t.name, t.name, check=False).stderr


def test_a_class_reads_lifecycle_rules_with_conditions(t):
    relay = t.add(disguises.Google)
    rule = "<Rule><Action><Delete/></Action><Condition><Age>9</Age>{}</Condition></Rule>".format
    for more in "", "<MatchesPrefix><Prefix>logs/</Prefix><Prefix>godwit</Prefix></MatchesPrefix>":
        relay.rules = rule(more)
        assert "a lifecycle rule" in t.add_class().stderr
    relay.rules = rule("<IsLive>false</IsLive>") + rule("<MatchesPrefix><Prefix>logs/</Prefix></MatchesPrefix>")
    assert t.add_class().returncode == 0


def test_a_bucket_is_created_in_the_region_that_the_store_wants(make_server):
    server = make_server("--region", "eu-west-3")
    with disguises.Aws(server.port) as aws:
        server.cli("mb", "s3://paris", "--endpoint", aws.url, "--region", "eu-west-3")
    assert b"paris" in server.cli("ls", "--region", "eu-west-3").stdout


@pytest.mark.parametrize("stated", [False, True])
def test_no_probe_is_left_in_a_locked_bucket(t, stated):
    t.there.s3.put_object_lock_configuration(**t.at, ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
    t.add(disguises.Plain)
    t.link()
    t.put("a//b")
    assert "cannot be tested" in t.settle()
    if stated:
        t.change("--assume", "literal-keys")
    else:
        t.put("usual")
    t.drain()
    assert t.replicas() == ["a//b"] + ["usual"] * (not stated)


def test_minio_may_name_its_release(t):
    t.add(disguises.Plain, server="MinIO/RELEASE.2020-10-28T08-16-50Z")
    assert t.row("remotes", "name")["store"] == "MinIO"


def test_a_trial_removes_the_probe_of_one_that_failed(t):
    class LosesAnAnswer(disguises.Plain):
        lost = False

        def answer(self, request):
            if request.command != "PUT" or "probe" not in request.key or self.lost:
                return None
            self.lost = request.forward()
            return disguises.error(507, "StorageFull")

    relay = t.add(LosesAnAnswer)
    t.link()
    t.put("a//b")
    t.drain()
    assert relay.lost and t.replicas() == ["a//b"]


@pytest.mark.parametrize("announced", [True, False])
def test_replicas_reach_a_store_that_refuses_tags(t, announced):
    relay = t.add(disguises.B2)
    if not announced:
        relay.answer = lambda request: None
    said = t.here.cli("link", "add", t.name, t.name, text=True).stderr
    t.callback(t.here.cli, "link", "rm", t.name)
    assert ("cannot keep tags" in said) == announced
    vars(relay).pop("answer", None)
    t.here.s3.put_object(**t.at, Key="k", Body=b"x", Tagging="keep=long")
    assert not t.settle()
    t.here.s3.put_object_tagging(**t.at, Key="k", Tagging={"TagSet": [{"Key": "keep", "Value": "short"}]})
    assert not t.settle() and t.replicas() == ["k"]
    t.here.cli("link", "check", t.name)
    assert t.replicas() == ["k"] and "Uploads" not in t.there.s3.list_multipart_uploads(**t.at)


def test_no_receipt_confirms_a_deletion_that_may_be_soft(t):
    t.add(disguises.Google)
    t.here.cli("link", "add", t.name, t.name)
    t.callback(t.here.cli, "link", "rm", t.name)
    t.put("k")
    assert not t.settle()
    number = t.here.cli("erase", f"s3://{t.name}/k", "--wait", text=True).stdout.split()[-1]
    eventually(lambda: "sent and not verified" in t.here.cli("erase", "show", number, text=True).stdout)
    assert t.replicas() == []


def test_a_store_gets_virtual_hosts_if_it_refuses_paths(t):
    relay = t.add(disguises.VirtualHosts)
    t.link()
    t.put("a b/c")
    assert not t.settle() and t.replicas() == ["a b/c"] and t.add_class().returncode == 0
    t.there.cli("stat", f"s3://{t.name}/a b/c", "--endpoint", relay.url)  # a HEAD is refused without a code


def test_a_bucket_in_another_region_is_refused_with_its_region(t):
    relay = t.add(disguises.Aws, **{"x-amz-bucket-region": "eu-west-3"})
    relay.answer = lambda request: request.bucket and disguises.error(301, "PermanentRedirect")
    for done in t.here.cli("link", "add", t.name, t.name, check=False, text=True), t.add_class():
        assert done.returncode != 0 and "another region, eu-west-3" in done.stderr


def test_an_archived_replica_is_not_sent_again(t):
    def is_download(request):
        return request.command == "GET" and request.key == "k" and request.query.keys() <= {"versionId"}

    relay = t.add(disguises.Aws, **{"x-amz-storage-class": "GLACIER"})
    relay.answer = lambda request: is_download(request) and disguises.error(403, "InvalidObjectState")
    t.link()
    version = t.put("k")
    assert not t.settle()
    t.here.cli("link", "check", t.name)
    assert t.replicas() == ["k"]
    t.erase("k", version)
    assert not t.settle() and t.replicas() == []


# ---- updates ----

def test_an_update_changes_only_what_it_names(t):
    assert "--url and --access-key are needed" in t.change("--users", "*", check=False).stderr
    assert "runs Godwit" in t.change("--url", t.there.endpoint, "--users", "*", "--assume", "literal-keys",
                                     keys=t.key_for("s3:*")).stdout
    t.link()
    before, keys = t.row("remotes", "name"), t.key_for("s3:*")
    assert "lacks s3:PutObject" in t.change(keys=t.key_for("s3:Get*", "s3:List*"), check=False).stderr
    assert "assume: must be" in t.change("--assume", "all", check=False).stderr
    t.change("--url", t.there.endpoint.upper() + "/")
    assert t.row("remotes", "name") == before
    for _ in range(2):
        assert "users are still *" in t.change("--url", t.there.endpoint, keys=keys).stdout
        assert t.row("remotes", "name") == before | {"access_key": keys[0]}
    t.change("--users", "")
    assert t.row("remotes", "name")["users"] == ""
    assert "Uploads" not in t.there.s3.list_multipart_uploads(**t.at)


READS = "s3:List*", "s3:Get*"


@pytest.mark.parametrize("disguise,actions,lacking", [
    (None, READS, "s3:PutObject s3:ReplicateObject s3:DeleteObjectVersion"),
    (None, (*READS, "s3:PutObject", "s3:ReplicateObject"), "s3:ReplicateDelete s3:DeleteObjectVersion"),
    (None, ("s3:*",), ""),
    (disguises.Plain, READS, "s3:PutObject s3:DeleteObjectVersion"),
    (disguises.Plain, (*READS, "s3:PutObject", "s3:DeleteObject*"), "")])
def test_link_add_names_the_rights_that_the_key_lacks(t, disguise, actions, lacking):
    url = t.enter_context(disguise(t.there.port)).url if disguise else t.there.endpoint
    t.change("--url", url, "--accept", "ids,times", keys=t.key_for(*actions))
    said = t.here.cli("link", "add", t.name, t.name, text=True).stderr
    t.callback(t.here.cli, "link", "rm", t.name)
    assert re.findall(r"s3:\w+", said) == lacking.split()
    assert not t.replicas() and "Uploads" not in t.there.s3.list_multipart_uploads(**t.at)
    assert not t.change(keys=t.there.credentials).stderr  # the right may come later
    t.put("k")
    t.drain()
    assert t.replicas() == ["k"]


def test_a_new_key_that_may_not_delete_is_taken_with_a_warning(t):
    t.add(disguises.Plain)
    t.link()
    said = t.change(keys=t.key_for(*READS, "s3:PutObject")).stderr
    assert "denied s3:DeleteObjectVersion; deletions and erasures" in said
    assert not t.replicas() and "Uploads" not in t.there.s3.list_multipart_uploads(**t.at)


def test_a_class_warns_of_a_new_key_that_may_not_delete(t):
    t.change("--url", t.there.endpoint, keys=t.there.credentials)
    assert t.add_class().returncode == 0
    said = t.change(keys=t.key_for(*READS, "s3:PutObject", "s3:DeleteObject")).stderr
    assert f"denied s3:DeleteObjectVersion; unused data of the class {t.name.upper()} stays" in said
    assert not t.change(keys=t.there.credentials).stderr
    assert not t.replicas()


def test_a_new_key_must_be_able_to_read_what_only_the_remote_has(t):
    t.there.s3.put_object(**t.at, Key="k", Body=b"x")
    t.change("--url", t.there.endpoint, keys=t.there.credentials)
    t.here.cli("move", "start", t.name, t.name)
    assert "lacks s3:GetObject" in t.change(keys=t.key_for("s3:List*", "s3:GetBucket*"), check=False).stderr
    t.change(keys=t.key_for("s3:List*", "s3:Get*"))
    assert t.replicas() == ["k"]


def test_the_followed_copy_goes_on_at_a_new_address(t):
    def heads():
        return {key for key in t.replicas() if key.endswith("/head")}

    t.add(disguises.Plain)
    t.here.cli("catalogue", "follow", f"{t.name}/{t.name}")
    before = eventually(heads, timeout=120, every=0.1)
    t.change("--url", t.enter_context(disguises.Plain(t.there.port)).url)
    eventually(lambda: heads() - before, timeout=120, every=0.1)
    t.here.cli("catalogue", "follow", "--stop")
