"""Goal: nothing counts as done at a remote unless the remote's own store has answered.

Method: three stores with the same root key. The first reaches the second by a line, which is led to
the first itself, to the third, or to a proxy without a route. A line can also hide that it leads to
a Godwit. Each test has a remote, a line and a bucket of its own, all of one name.
"""
import concurrent.futures
import contextlib
import json
import os
import re
import threading
import time

import pytest

from rig.cut_line import CutLine
from rig.remotes.site_group import Site, wait_until_synced
from rig.remotes.wrong_ends import NoRoute
from rig.server import Server, run_godwit
from rig.storage.mistakes import alarms, status
from rig.util import eventually

KEYS = {"GODWIT_ACCESS_KEY_ID": "one-key-for-all", "GODWIT_SECRET_ACCESS_KEY": "one-secret-for-all"}
kinds = pytest.mark.parametrize("plain", [False, True], ids=["godwit", "s3"])


def wait(ready):
    return eventually(ready, timeout=300, every=0.1)


@pytest.fixture(scope="module")
def stores():
    with contextlib.ExitStack() as stack:
        # By default, a new object can wait a minute for its transition.
        servers = [stack.enter_context(contextlib.closing(Server(env=KEYS, flags=flags)))
                   for flags in (("--lifecycle-interval", "1s"), (), ())]
        for server in servers:
            server.s3 = server.client()
        yield *servers, stack.enter_context(contextlib.closing(NoRoute()))


class Remote:
    count = 0

    def __init__(self, stores):
        Remote.count += 1
        self.here, self.there, self.other, self.proxy = stores
        self.name, self.cli = f"name{Remote.count}", self.here.cli
        self.at, self.line = {"Bucket": self.name}, CutLine(self.there.port)

    def add(self, *having):
        for server in having:
            self.create(server)
        with open(self.here.data + "/secret", "w") as file:
            file.write(KEYS["GODWIT_SECRET_ACCESS_KEY"])
        self.cli("remote", "add", self.name, "--url", f"http://127.0.0.1:{self.line.port}",
                 "--access-key", KEYS["GODWIT_ACCESS_KEY_ID"], "--secret-file", file.name,
                 "--accept", "ids,times")

    def create(self, server):
        server.s3.create_bucket(**self.at)
        self.set_versioning(server, "Enabled")

    def set_versioning(self, server, to):
        server.s3.put_bucket_versioning(**self.at, VersioningConfiguration={"Status": to})

    def link(self):
        self.add(self.here, self.there)
        self.cli("link", "add", self.name, self.name, "--removals")
        self.put("first")
        self.await_backlog()

    def put(self, key, server=None):
        return (server or self.here).s3.put_object(**self.at, Key=key, Body=b"x")["VersionId"]

    def keys(self, server):
        return [row["Key"] for row in server.s3.list_object_versions(**self.at).get("Versions", [])]

    def state(self):
        links = json.loads(self.here.raw().request("GET", path="/-/links").body)["links"]
        return next(link for link in links if link["bucket"] == self.name)

    def moved(self):
        moves = json.loads(self.here.raw().request("GET", path="/-/moves").body)["moves"]
        return next(move for move in moves if move["bucket"] == self.name)

    def await_move(self):
        wait(lambda: (now := self.moved())["state"] == "ready" and now["away_bytes"] == 0)

    def await_backlog(self):
        wait(lambda: (now := self.state())["owed"] == 0 and now["existing"] == "done" and
             now["check"]["state"] == "idle")

    def await_alarm(self, name, words):
        wait(lambda: any(alarm["name"] == name and words in alarm["says"] and
                         self.name in alarm["says"] for alarm in status(self.here)["alarms"]))

    def listed(self):
        rows = json.loads(self.cli("remote", "ls", "--json").stdout)["remotes"]
        return next((row for row in rows if row["name"] == self.name), None)

    def contact(self):
        """This route makes a contact of its own each time."""
        return self.here.raw().request("POST", path="/-/remotes/bucket",
                                       query={"name": self.name, "bucket": self.name})

    @contextlib.contextmanager
    def overtaking(self, words, slow):
        """Runs the block while slow() waits for an answer with these words."""
        with concurrent.futures.ThreadPoolExecutor() as pool, self.line.holding(words) as came:
            late = pool.submit(slow)
            assert came.wait(300)
            yield late

    def refusal(self, *words):
        done = self.cli(*words, check=False, text=True, cwd=self.here.data)
        assert done.returncode != 0, done
        return done.stdout + done.stderr


@pytest.fixture
def remote(stores):
    made = Remote(stores)
    yield made
    made.cli("link", "rm", made.name, check=False)
    made.line.close()


def test_a_link_to_this_store_itself_waits_and_cannot_be_accepted(remote):
    remote.link()
    remote.line.lead_to(remote.here.port)
    remote.put("second")
    remote.await_alarm("link-failing", "this store itself")
    assert "this store itself" in remote.refusal("link", "check", remote.name)
    assert "this store itself" in remote.refusal("remote", "accept", remote.name)
    remote.line.lead_to(remote.there.port)
    remote.await_backlog()
    assert remote.keys(remote.there) == ["first", "second"]


def test_a_bucket_is_not_linked_to_itself(remote):
    remote.line.lead_to(remote.here.port)
    remote.add(remote.here)
    assert "different bucket" in remote.refusal("link", "add", remote.name, remote.name)


@kinds
def test_another_store_counts_once_it_is_accepted_and_gets_what_it_lacks(remote, plain):
    remote.line.plain = plain
    remote.link()
    remote.cli("remote", "add", remote.name, "--assume", "literal-keys")
    remote.cli("remote", "accept", remote.name)
    assert b"literal-keys" in remote.cli("remote", "ls", "--json").stdout
    made = time.time()
    wait(lambda: not plain or time.time() > made + 1)  # S3 lists creation times in seconds
    remote.create(remote.other)
    remote.line.lead_to(remote.other.port)
    remote.put("second")
    remote.await_alarm("link-failing", f"godwit remote accept {remote.name}")
    remote.add()  # as for a new key
    assert "wrong store" in remote.refusal("link", "check", remote.name)
    remote.cli("remote", "accept", remote.name)
    remote.await_backlog()
    assert remote.keys(remote.other) == ["first", "second"]
    assert b"literal-keys" not in remote.cli("remote", "ls", "--json").stdout
    assert b"REMOTE_IDENTITY" in remote.cli("audit", "ls", "--json").stdout

    remote.cli("erase", f"s3://{remote.name}/first", "--wait")
    remote.await_backlog()
    number = max(row["id"] for row in json.loads(remote.cli("erase", "ls", "--json").stdout)["erasures"])
    with open(remote.here.data + "/receipt", "wb") as file:
        file.write(remote.cli("receipt", "get", str(number)).stdout)
    assert b"the store that was replaced" in remote.cli("receipt", "verify", file.name).stdout


def test_nothing_is_completed_until_a_check_has_filled_the_new_store(remote):
    def claims():
        return remote.state()["existing"], remote.here.s3.head_object(**remote.at, Key="first")["ReplicationStatus"]

    remote.link()
    remote.create(remote.other)
    remote.cli("job", "pause", "link_checks")
    try:
        remote.cli("remote", "add", remote.name, "--url", f"http://127.0.0.1:{remote.there.port}")
        assert claims() == ("done", "COMPLETED")
        remote.cli("remote", "add", remote.name, "--url", f"http://127.0.0.1:{remote.other.port}")
        assert claims() == ("walking", "PENDING")
    finally:
        remote.cli("job", "resume", "link_checks")
    remote.await_backlog()
    assert (claims(), remote.keys(remote.other)) == (("done", "COMPLETED"), ["first"])


@pytest.mark.parametrize("how", ["accept", "url"])
def test_a_late_contact_does_not_bring_back_the_marks_of_a_replaced_store(remote, how):
    def contact_with_news():
        remote.set_versioning(remote.there, "Suspended")
        remote.contact()

    remote.add(remote.there, remote.other)
    remote.cli("class", "add", remote.name.upper(), "--remote", remote.name, "--bucket", remote.name)
    remote.cli("remote", "add", remote.name, "--assume", "literal-keys")
    with remote.overtaking(b">Suspended<", contact_with_news):
        if how == "accept":
            remote.line.lead_to(remote.other.port)
            remote.cli("remote", "accept", remote.name)
        else:
            remote.cli("remote", "add", remote.name, "--url", f"http://127.0.0.1:{remote.other.port}")
        assert remote.listed()["assume"] == ""
    assert (remote.listed()["assume"], remote.contact().status) == ("", 200)


def test_a_slow_change_of_a_remote_keeps_what_was_changed_meanwhile(remote):
    remote.add()
    url = f"http://127.0.0.1:{remote.other.port}"
    with remote.overtaking(b"HTTP/", lambda: remote.cli("remote", "add", remote.name, "--users", "ann")) as late:
        remote.cli("remote", "add", remote.name, "--url", url)
    late.result()
    assert (remote.listed()["url"], remote.listed()["users"]) == (url, "ann")


def test_a_refused_address_is_taken_back_from_under_a_later_change(remote):
    remote.add(remote.there)
    remote.cli("class", "add", remote.name.upper(), "--remote", remote.name, "--bucket", remote.name)
    right, wrong = (f"http://127.0.0.1:{port}" for port in (remote.there.port, remote.line.port))
    remote.cli("remote", "add", remote.name, "--url", right)
    remote.line.lead_to(remote.other.port)
    with remote.overtaking(b"NoSuchBucket", lambda: remote.refusal("remote", "add", remote.name, "--url", wrong)) as late:
        remote.cli("remote", "add", remote.name, "--users", "ann")
    assert "of the class" in late.result()
    assert (remote.listed()["url"], remote.listed()["users"]) == (right, "ann")


def test_a_slow_change_does_not_bring_back_a_removed_remote(remote):
    remote.add()
    with remote.overtaking(b"HTTP/", lambda: remote.refusal("remote", "add", remote.name, "--users", "ann")) as late:
        remote.cli("remote", "rm", remote.name)
    assert remote.listed() is None
    late.result()


def test_a_slow_accept_does_not_bring_back_a_withdrawn_assumption(remote):
    remote.add()
    remote.cli("remote", "add", remote.name, "--assume", "literal-keys")
    with remote.overtaking(b"HTTP/", lambda: remote.cli("remote", "accept", remote.name)) as late:
        remote.cli("remote", "add", remote.name, "--assume", "")
    late.result()
    assert remote.listed()["assume"] == ""


def test_a_bucket_that_was_created_anew_is_not_the_same(remote):
    remote.link()
    there = remote.there.s3
    there.delete_object(**remote.at, Key="first",
                        VersionId=there.head_object(**remote.at, Key="first")["VersionId"])
    there.delete_bucket(**remote.at)
    remote.create(remote.there)
    remote.put("second")
    remote.await_alarm("link-failing", "its bucket is new")
    remote.cli("link", "rm", remote.name)
    remote.cli("link", "add", remote.name, remote.name)
    remote.await_backlog()
    assert remote.keys(remote.there) == ["first", "second"]


@pytest.mark.parametrize("command", ["add {0} {0}", "check {0} --force"])
def test_an_explicit_command_fills_a_new_bucket_of_the_same_store(remote, command):
    remote.link()
    remote.there.cli("rb", "--force", "--versions", f"s3://{remote.name}")
    remote.create(remote.there)
    remote.cli("link", *command.format(remote.name).split())
    wait(lambda: remote.keys(remote.there) == ["first"])


def test_those_commands_accept_no_other_store(remote):
    remote.link()
    remote.create(remote.other)
    remote.line.lead_to(remote.other.port)
    for words in ("add", remote.name, remote.name), ("check", remote.name, "--force"):
        assert "the wrong store answers" in remote.refusal("link", *words)
    assert remote.keys(remote.other) == []


def test_nothing_counts_while_the_destination_keeps_no_versions(remote):
    remote.line.plain = True
    remote.link()
    remote.set_versioning(remote.there, "Suspended")
    remote.put("second")
    remote.await_alarm("link-failing", "no longer versioned")
    assert "no longer versioned" in remote.refusal("remote", "accept", remote.name)
    assert remote.state()["owed"] == 1


@pytest.mark.parametrize("answer", [404, 200])
def test_a_proxys_page_is_no_answer(remote, answer):
    """A removal begins by asking whether the remote has the version."""
    remote.line.plain = True
    remote.link()
    remote.proxy.status = answer
    remote.line.lead_to(remote.proxy.port)
    first = remote.here.s3.head_object(**remote.at, Key="first")["VersionId"]
    remote.here.s3.delete_object(**remote.at, Key="first", VersionId=first)
    remote.await_alarm("link-failing", "answer")
    remote.line.lead_to(remote.there.port)
    remote.await_backlog()
    assert remote.keys(remote.there) == []


def test_a_move_neither_proves_nor_deletes_by_another_store(remote):
    def move(verb):
        return "move", verb, remote.name, remote.name

    remote.add(remote.there, remote.other)
    remote.put("early", remote.there)
    remote.cli(*move("start"))
    remote.await_move()
    remote.cli(*move("switch"))
    for server, words in (remote.here, "this store itself"), (remote.other, "remote accept"):
        remote.line.lead_to(server.port)
        assert words in remote.refusal(*move("prove"))
    assert "remote accept" in remote.refusal(*move("end"))
    remote.await_alarm("move-source-failing", "remote accept")
    assert remote.keys(remote.here) == ["early"]


def test_a_class_and_a_followed_copy_count_nothing_at_another_store(remote):
    remote.add(remote.there, remote.other)
    remote.cli("class", "add", "FAR", "--remote", remote.name, "--bucket", remote.name)
    remote.cli("catalogue", "follow", f"{remote.name}/{remote.name}/copy")
    remote.line.lead_to(remote.other.port)
    remote.create(remote.here)
    remote.here.s3.put_object(**remote.at, Key="k", Body=os.urandom(300_000), StorageClass="FAR")
    wait(lambda: b"remote accept" in remote.cli("class", "ls").stdout)
    wait(lambda: "remote accept" in status(remote.here)["follow"]["trouble"])
    assert remote.here.s3.get_object(**remote.at, Key="k")["ContentLength"] == 300_000
    remote.cli("remote", "accept", remote.name)
    wait(lambda: not status(remote.here)["follow"]["trouble"])
    assert any(key.startswith("copy/") for key in remote.keys(remote.other))
    remote.cli("catalogue", "follow", "--stop")


def test_what_an_accepted_store_lacks_is_written_anew_or_reported(remote):
    def has_base(server):
        return any(key.endswith("/head") for key in remote.keys(server))

    remote.add(remote.here, remote.there, remote.other)
    remote.cli("class", "add", "LOST", "--remote", remote.name, "--bucket", remote.name)
    remote.cli("catalogue", "follow", f"{remote.name}/{remote.name}/copy")
    remote.here.s3.put_object(**remote.at, Key="k", Body=os.urandom(300_000), StorageClass="LOST")
    wait(lambda: has_base(remote.there) and re.search(rb"LOST .* KiB", remote.cli("class", "ls").stdout))
    assert "no data of the class LOST" in remote.refusal(
        "remote", "add", remote.name, "--url", remote.other.endpoint, "--access-key",
        KEYS["GODWIT_ACCESS_KEY_ID"], "--secret-file", remote.here.data + "/secret")
    assert remote.here.s3.get_object(**remote.at, Key="k")["Body"].read()
    remote.line.lead_to(remote.other.port)
    remote.cli("remote", "accept", remote.name)
    wait(lambda: "class-data-missing" in alarms(remote.here) and has_base(remote.other))
    remote.cli("catalogue", "follow", "--stop")


def test_a_drill_says_why_it_cannot_rehearse_its_followed_copy(remote):
    remote.add(remote.here, remote.there)
    remote.cli("catalogue", "follow", f"{remote.name}/{remote.name}/copy")
    remote.cli("catalogue", "resume", "--drill", "--yes")
    try:
        remote.put("change")
        wait(lambda: "drill" in status(remote.here)["follow"]["trouble"])
        assert "as a drill" in remote.refusal("catalogue", "rehearse")
    finally:
        remote.cli("catalogue", "resume", "--live", "--yes")
        remote.cli("catalogue", "follow", "--stop")


def test_nothing_counts_at_a_drill_until_it_is_live(remote):
    remote.link()
    remote.there.cli("catalogue", "resume", "--drill", "--yes")
    try:
        remote.put("second")
        wait(lambda: (now := remote.state())["failed"] or not now["owed"])
        assert remote.state()["owed"] == 1
        remote.await_alarm("link-failing", "it is a drill")
    finally:
        remote.there.cli("catalogue", "resume", "--live", "--yes")
    remote.await_backlog()


def test_a_move_keeps_what_a_restore_of_the_old_store_has_lost(remote, make_server, tmp_path):
    def hide_the_restore(data):
        """To a pass it then seems that the restore has come just before its listing."""
        if b"<ListVersionsResult" in data:
            listed.set()
        return data if listed.is_set() else data.replace(b"x-godwit-restored", b"x-hidden-restored")

    old, listed = make_server(env=KEYS), threading.Event()
    s3 = old.client()
    remote.line.lead_to(old.port)
    remote.add()
    s3.create_bucket(**remote.at)
    s3.put_object(**remote.at, Key="changed", Body=b"old")
    old.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    made = time.time()
    wait(lambda: time.time() > made + 1)  # S3 lists times in seconds
    for key in "changed", "added":
        s3.put_object(**remote.at, Key=key, Body=b"newer")
    remote.cli("move", "start", remote.name, remote.name)
    remote.await_move()
    old.stop()
    done = run_godwit("catalogue", "restore", "--data", old.data, "--from", str(tmp_path / "backup"),
                      "--force")
    assert done.returncode == 0, done
    remote.line.change = hide_the_restore
    old.start()
    remote.cli("move", "start", remote.name, remote.name)
    wait(lambda: (now := remote.moved())["last"]["keys"] == 1 and now["away_bytes"] == 0)
    for key in "changed", "added":
        assert remote.here.s3.get_object(**remote.at, Key=key)["Body"].read() == b"newer"
    assert "the old store was restored" in remote.moved()["left_out"]


def test_a_site_that_does_not_answer_raises_an_alarm_though_no_object_is_owed(make_server):
    a, b = Site(make_server()), Site(make_server())
    b.join(a)
    wait_until_synced(a, b)
    b.line.lead_to(a.server.port)
    a.cli("user", "add", "ann")
    wait(lambda: "site-unreachable" in alarms(a.server))
    assert b"this store itself" in a.cli("status", check=False).stdout
    b.line.lead_to(b.server.port)
    wait(lambda: not alarms(a.server))
    wait(lambda: "ann" in b.content())
    for site in a, b:
        site.line.close()
