"""Goal: a remote that release 0.3.0 has added gets its identity at the first contact that agrees
with what was sent, and not from whoever answers first.

Method: that release links, moves and tiers to a store of its own release. The address leads to an
empty store with the same key and buckets when this program opens the folder.
"""
import json
import os

import pytest

from rig.cut_line import CutLine
from rig.releases.release import V0_3
from rig.server import Server
from rig.util import eventually

pytestmark = pytest.mark.skipif(V0_3.why_not() is not None, reason=str(V0_3.why_not()))
KEYS = {"GODWIT_ACCESS_KEY_ID": "one-key-for-all", "GODWIT_SECRET_ACCESS_KEY": "one-secret-for-all"}


class Released(Server):
    old = True

    def command(self, *more):
        words = super().command(*more)
        return [V0_3.program(), *words[1:]] if self.old else words


@pytest.fixture
def world():
    here, there, empty = (Released(env=KEYS) for _ in range(3))
    line = CutLine(there.port)
    yield here, there, empty, line
    for each in line, here, there, empty:
        each.close()


def test_the_first_contact_must_agree_with_what_was_sent(world, request):
    here, there, empty, line = world

    def says(*words):
        done = here.cli(*words, check=False, text=True, cwd=here.data)
        return done.stdout + done.stderr

    def await_words(wanted, *words):
        eventually(lambda: wanted in says(*words), timeout=300, every=0.2)

    def has_moved():
        move = json.loads(says("move", "status", "--json"))
        return move["state"] == "ready" and move["away_bytes"] == 0

    for server in here, there, empty:
        server.client().create_bucket(Bucket="linked", ObjectLockEnabledForBucket=True)
        server.client().create_bucket(Bucket="tiered")
    for server in there, empty:
        server.client().create_bucket(Bucket="moved")
    there.client().put_object(Bucket="moved", Key="k", Body=b"x")
    with open(here.data + "/secret", "w") as file:
        file.write(KEYS["GODWIT_SECRET_ACCESS_KEY"])
    here.cli("remote", "add", "far", "--url", f"http://127.0.0.1:{line.port}",
             "--access-key", KEYS["GODWIT_ACCESS_KEY_ID"], "--secret-file", file.name)
    s3 = here.client()
    s3.put_object(Bucket="linked", Key="k", Body=b"x")
    here.cli("link", "add", "linked", "far")
    eventually(lambda: s3.head_object(Bucket="linked", Key="k").get("ReplicationStatus") == "COMPLETED",
               timeout=300, every=0.2)
    here.cli("link", "check", "linked")
    here.cli("move", "start", "far", "moved")
    eventually(has_moved, timeout=300, every=0.2)
    here.cli("class", "add", "FAR", "--remote", "far", "--bucket", "tiered")
    s3.put_object(Bucket="tiered", Key="k", Body=os.urandom(300_000), StorageClass="FAR")
    eventually(lambda: json.loads(says("class", "ls", "--json"))["classes"][0]["runs"],
               timeout=300, every=0.2)

    here.stop()
    stranger = Server()  # it refuses the key, which proves nothing
    request.addfinalizer(stranger.close)
    line.lead_to(stranger.port)
    here.old = False
    here.start()
    await_words("InvalidAccessKeyId", "link", "check", "linked")
    line.lead_to(empty.port)
    for words in ("link", "check", "linked"), ("move", "prove", "far", "moved"), ("class", "check", "FAR"):
        await_words("it lacks what it had", *words)
    assert s3.get_object(Bucket="moved", Key="k")["Body"].read() == b"x"

    line.lead_to(there.port)
    here.cli("link", "check", "linked")
    here.cli("move", "prove", "far", "moved", cwd=here.data)
    assert s3.get_object(Bucket="tiered", Key="k")["ContentLength"] == 300_000
    line.lead_to(empty.port)
    assert "its bucket is new" in says("link", "check", "linked")
