"""Goal: erasures that release 0.4.0 has left in any state go on after the upgrade, and travel
between a site of that release and a new one.

Method: the release's own program.
"""
import contextlib
import json

import pytest

from rig import server
from rig.releases.release import V0_4
from rig.remotes.link_ends import Ends, restore
from rig.util import eventually

pytestmark = pytest.mark.skipif(V0_4.why_not() is not None, reason=str(V0_4.why_not()))


def test_erasures_outlast_the_upgrade(monkeypatch, tmp_path):
    def erase(end, person):
        end.cli("erase", "s3://" + end.bucket["Bucket"], "--subject", f"person={person}", "--wait", check=False)

    def erasures():
        return json.loads(here.cli("erase", "ls", "--json").stdout)["erasures"]

    monkeypatch.setattr(server, "GODWIT", V0_4.program())
    with contextlib.closing(Ends()) as ends:
        here, old = ends.new_bucket()
        held = here.put("held", Metadata={"person": "bob"}, ObjectLockLegalHoldStatus="ON")
        for person in "ann", "bob", "cy", "di":
            here.put(person, Metadata={"person": person})
        here.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
        erase(here, "ann")
        erase(here, "bob")
        here.server.stop()
        assert server.run_godwit("catalogue", "restore", "--data", here.server.data, "--from",
                                 str(tmp_path / "backup"), "--force").returncode == 0
        monkeypatch.undo()
        here.server.start()
        assert here.keys() == ["cy", "di", "held"]
        restore(here.server, tmp_path / "backup")
        assert here.keys() == ["cy", "di", "held"]
        eventually(lambda: "interim" in erasures()[1], timeout=120, every=0.2)

        here.link("godwit", "--both")
        here.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
        erase(here, "cy")
        erase(old, "di")
        eventually(lambda: here.keys() == old.keys() == [], timeout=120, every=0.2)
