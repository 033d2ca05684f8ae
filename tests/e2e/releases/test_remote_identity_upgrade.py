"""Goal: a remote that release 0.3.0 has added gets its identity at the first contact that agrees
with what was sent, and not from whoever answers first.

Method: in that release's archive, `one` links, moves and tiers to `far`. When the present program
opens it, other stores have the address of `far`, one of them with the same key and buckets.
"""
import contextlib

from rig.access.people import root_of
from rig.releases import released
from rig.releases.release import V0_3
from rig.remotes.linked import versioned
from rig.server import Server
from rig.util import eventually

CLOCK = "2026-12-29T05:11:00Z"  # shortly after the archive was made


def test_the_first_contact_must_agree_with_what_was_sent(tmp_path):
    def await_words(wanted, line):
        eventually(lambda: wanted in (done := e.attempt("one", line)).stdout + done.stderr, timeout=300, every=0.2)

    def in_place_of_far(*keys):
        env = dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"), keys))
        return contextlib.closing(Server(env=env, port=released.PORTS["far"]))

    with released.unpacked(V0_3, tmp_path) as e, in_place_of_far(*e["far"].credentials) as empty:
        versioned(root_of(empty), "linked", "moved")
        empty.client().create_bucket(Bucket="vault")
        assert empty.stop() == 0
        with in_place_of_far():  # It refuses the key, which proves nothing.
            e.start("one")
            await_words("InvalidAccessKeyId", "link check linked")
        empty.start()
        for line in "link check linked", "move prove far moved", "class check VAULT":
            await_words("it lacks what it had", line)
        assert len(e.raw("one").get("moved", "twice").body) == 6000

        assert empty.stop() == 0
        e.start("far")
        e.cli("one", "link check linked")
        e.cli("one", "move prove far moved")
        assert len(e.raw("one").get("tiers", "remote").body) == 128 << 10
        assert e["far"].stop() == 0
        empty.start()
        await_words("its bucket is new", "link check linked")
