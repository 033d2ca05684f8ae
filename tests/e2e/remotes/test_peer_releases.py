"""Goal: the command, sites and links work with the previous release and refuse older ones, in both directions.
The refusal names both releases, changes nothing, loses nothing, and ends with the upgrade.

Method: a relay makes one side look old (rig/remotes/aged.py). "Upgrading" ends the disguise.
"""
import contextlib
import json

import pytest

from rig.access.people import root_of
from rig.remotes.aged import Aged
from rig.remotes.disguises import error
from rig.remotes.linked import keys_of, versioned
from rig.remotes.site_group import Site, settle
from rig.server import run_godwit
from rig.setups import REGION
from rig.storage.mistakes import alarms
from rig.util import eventually

OWN = run_godwit("version").stdout.split()[1]
MAJOR, MINOR, _ = map(int, OWN.split("."))
PREVIOUS, OLD = f"{MAJOR}.{MINOR - 1}.0", f"{MAJOR}.{MINOR - 2}.0"
SIDES = pytest.mark.parametrize("side", ["server", "caller"])
S3_ONLY = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}


def names_both(text):
    return f"release {OLD}, which is too old for" in text and f"release {OWN}" in text


@pytest.fixture
def aged():
    with contextlib.ExitStack() as stack:
        yield lambda behind, **how: stack.enter_context(Aged(behind.port, **how))


def through(relay, server, *words):
    return server.cli(*words, env={"GODWIT_ENDPOINT": relay.url}, check=False, text=True)


def add_remote(here, relay, keys, tmp_path):
    (tmp_path / "secret").write_text(keys[1])
    here.cli("remote", "add", "dr", "--url", relay.url, "--remote-region", REGION, "--access-key", keys[0],
             "--secret-file", str(tmp_path / "secret"))


def questions(relay):
    return [path for _, path in relay.seen if path.startswith("/-/")]


# ---- the command ----

@SIDES
def test_the_command_manages_only_the_previous_release_but_copies_with_any(make_server, aged, side, tmp_path):
    server = make_server()
    relay = aged(server, **{side: OLD})
    for words in (("group", "add", "staff"), ("group", "ls"), ("status",)):
        done = through(relay, server, *words)
        assert done.returncode != 0 and names_both(done.stderr), done
    assert b"staff" not in server.cli("group", "ls").stdout

    (tmp_path / "k").write_text("data")
    relay.seen.clear()
    assert through(relay, server, "mb", "s3://photos").returncode == 0
    assert through(relay, server, "cp", str(tmp_path / "k"), "s3://photos/").returncode == 0
    assert through(relay, server, "cat", "s3://photos/k").stdout == "data"
    assert through(relay, server, "ls", "s3://photos").returncode == 0
    assert questions(relay) == []

    for release in (PREVIOUS, "next"):
        setattr(relay, side, release)
        assert through(relay, server, "group", "add", f"of-{release}").returncode == 0


def test_a_command_that_begins_with_plain_s3_is_refused_before_that(make_server, aged):
    server = make_server()
    done = through(aged(server, server=OLD), server, "bucket", "add", "photos", "--versioning", "on")
    assert names_both(done.stderr), done
    assert server.client().list_buckets()["Buckets"] == []


def test_agents_and_other_clients_are_not_refused(make_server):
    raw = make_server().raw()
    for agent in ("godwit-edge/0.1.0", "aws-cli/0.1.0", "mytool godwit/0.1.0", "godwit/"):
        assert raw.request("GET", path="/-/users", extra=[("User-Agent", agent)]).status == 200


@pytest.mark.parametrize("path", ["/-/live", "/-/status"])
@pytest.mark.parametrize("status", [403, 502])
def test_a_proxy_that_blocks_the_question_causes_no_refusal(make_server, aged, path, status):
    server = make_server()
    relay = aged(server, server=PREVIOUS)
    relay.answer = lambda request: error(status, "Blocked") if request.path == path else None
    assert through(relay, server, "group", "add", "staff").returncode == 0


# ---- links and moves ----

@pytest.fixture
def pair(make_server):
    here, there = make_server(), make_server()
    for server in (here, there):
        versioned(root_of(server), "photos")
    return here, there


@SIDES
def test_a_link_waits_for_the_upgrade_and_says_why(pair, aged, side, tmp_path):
    here, there = pair
    relay = aged(there, **{side: PREVIOUS})
    add_remote(here, relay, there.credentials, tmp_path)
    here.cli("link", "add", "photos", "dr")
    here.stop()
    setattr(relay, side, OLD)
    here.start()
    for key in "abcd":
        here.client().put_object(Bucket="photos", Key=key, Body=b"data")
    here.client().delete_object(Bucket="photos", Key="a")
    eventually(lambda: "link-failing" in alarms(here) and names_both(here.cli("status", check=False, text=True).stdout))
    assert "Versions" not in there.client().list_object_versions(Bucket="photos")
    assert there.cli("status", check=False).returncode == 0

    setattr(relay, side, PREVIOUS)
    eventually(lambda: keys_of(root_of(there), "photos") == list("bcd") and not alarms(here), timeout=120)
    assert len(there.client().list_object_versions(Bucket="photos")["Versions"]) == 4


def test_a_proxy_that_answers_the_question_itself_is_no_wrong_store(pair, aged, tmp_path):
    here, there = pair
    relay = aged(there, server=PREVIOUS)
    relay.answer = lambda request: (200, b"ok") if request.path == "/-/live" else None
    add_remote(here, relay, there.credentials, tmp_path)
    here.cli("link", "add", "photos", "dr")
    here.client().put_object(Bucket="photos", Key="k", Body=b"data")
    eventually(lambda: keys_of(root_of(there), "photos") == ["k"])
    assert not alarms(here)


def test_no_link_is_made_to_an_old_store(make_server, aged, tmp_path):
    here, there = make_server(), make_server()
    versioned(root_of(here), "photos")
    versioned(root_of(there), "photos")
    add_remote(here, aged(there, server=OLD), there.credentials, tmp_path)
    assert names_both(here.cli("link", "add", "photos", "dr", check=False, text=True).stderr)
    assert names_both(here.raw().request("POST", path="/-/remotes/bucket", query={"name": "dr", "bucket": "films"}).body.decode())
    assert json.loads(here.cli("link", "ls", "--json").stdout)["links"] == []
    assert [bucket["Name"] for bucket in there.client().list_buckets()["Buckets"]] == ["photos"]


@pytest.mark.parametrize("release", [None, PREVIOUS])
def test_a_link_with_few_rights_asks_nothing_for_each_object(pair, aged, release, tmp_path):
    here, there = pair
    iam = root_of(there).iam
    iam.create_user(UserName="link")
    iam.put_user_policy(UserName="link", PolicyName="s3", PolicyDocument=json.dumps(S3_ONLY))
    key = iam.create_access_key(UserName="link")["AccessKey"]
    relay = aged(there, server=release)
    add_remote(here, relay, (key["AccessKeyId"], key["SecretAccessKey"]), tmp_path)
    here.cli("link", "add", "photos", "dr")
    for count in range(1, 11):
        here.client().put_object(Bucket="photos", Key=f"k{count}", Body=b"data")
        eventually(lambda: len(keys_of(root_of(there), "photos")) == count)
        if count == 1:
            assert ("/-/status" in questions(relay)) == (release is not None)
            relay.seen.clear()
    assert questions(relay) == []


def test_objects_can_be_moved_out_of_an_old_store(make_server, aged, tmp_path):
    here, there = make_server(), make_server()
    versioned(root_of(there), "photos")
    there.client().put_object(Bucket="photos", Key="k", Body=b"data")
    add_remote(here, aged(there, server=OLD), there.credentials, tmp_path)
    done = here.cli("move", "start", "dr", check=False, text=True)
    assert "photos: started" in done.stdout and names_both(done.stdout + done.stderr), done
    eventually(lambda: keys_of(root_of(here), "photos") == ["k"])
    assert here.client().get_object(Bucket="photos", Key="k")["Body"].read() == b"data"


# ---- sites ----

@SIDES
def test_sites_wait_for_the_upgrade_and_say_why(make_server, aged, side):
    one, two = Site(make_server()), Site(make_server())
    relay = aged(two.server, **{side: OLD})
    two.url = relay.url
    assert names_both(one.join(two, check=False, text=True).stderr)
    assert one.sites() == two.sites() == []

    setattr(relay, side, PREVIOUS)
    one.join(two)
    settle(one, two)
    setattr(relay, side, OLD)
    one.cli("group", "add", "staff")
    eventually(lambda: "site-unreachable" in alarms(one.server), timeout=120)
    assert names_both(one.cli("status", check=False, text=True).stdout)
    assert names_both(one.cli("site", "ls", check=False, text=True).stdout)
    assert b"staff" not in two.cli("group", "ls").stdout

    setattr(relay, side, PREVIOUS)
    settle(one, two)
    assert b"staff" in two.cli("group", "ls").stdout
    eventually(lambda: not alarms(one.server))
