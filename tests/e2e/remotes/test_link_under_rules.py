"""A rule that turns Object Lock on does not stop the bucket's replication."""
import json

import pytest

from rig import server
from rig.releases.release import V0_4
from rig.remotes.linked import Linked, keys_of, versioned
from rig.util import eventually

LOCKS = [{"hold": True}, {"minimum": "1y", "mode": "governance"}]


def link_then_lock_and_put(pair, retention, folder):
    versioned(pair.root, "data")
    pair.far.s3.create_bucket(Bucket="data", ObjectLockEnabledForBucket=True)
    pair.here.cli("link", "add", "data", "dr")
    pair.drain("data")
    file = folder / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": "data", "rules": [{"name": "keep", "retention": retention}]}))
    pair.here.cli("policy", "apply", str(file))
    pair.root.s3.put_object(Bucket="data", Key="later", Body=b"x")
    pair.drain("data")


@pytest.mark.parametrize("retention", LOCKS)
def test_replication_goes_on(retention, tmp_path):
    with Linked() as pair:
        link_then_lock_and_put(pair, retention, tmp_path)
        assert keys_of(pair.far, "data") == ["later"]


@pytest.mark.skipif(V0_4.why_not() is not None, reason=str(V0_4.why_not()))
def test_a_link_that_a_release_has_stopped_is_named_and_can_be_resumed(tmp_path, monkeypatch):
    monkeypatch.setattr(server, "GODWIT", V0_4.program())
    with Linked() as pair:
        link_then_lock_and_put(pair, LOCKS[1], tmp_path)
        assert keys_of(pair.far, "data") == []
        monkeypatch.undo()
        pair.here.restart()
        eventually(lambda: b"repeat godwit link add" in pair.here.cli("status", check=False).stdout)
        pair.here.cli("link", "add", "data", "dr")
        pair.here.cli("link", "check", "data")
        eventually(lambda: keys_of(pair.far, "data") == ["later"])
        assert pair.state("data")["failed"] == 0
