"""Six drives on one disk report that disk's free space once, also if one has failed."""
import json
import os

import pytest

from rig.util import eventually


@pytest.mark.parametrize("how", ["is gone", "has lost its identity"])
def test_a_failed_drive_adds_no_free_space(make_server, how):
    server = make_server()
    assert server.raw().request("PUT", "bkt").status == 200
    assert server.raw().put("bkt", "k", b"x" * 300_000).status == 200

    def drives():
        return json.loads(server.cli("status", "--json").stdout)["drives"]

    if how == "is gone":
        os.rename(server.drive(2), f"{server.data}/gone")
    else:
        os.unlink(os.path.join(server.drive(2), "drive"))
    eventually(lambda: drives()[2]["state"] == "failed")
    working = drives()
    failed = working.pop(2)
    assert failed["room_bytes"] == failed["free_bytes"] == 0
    assert all(d["room_bytes"] == d["free_bytes"] // 5 for d in working)
    assert server.metrics()['godwit_drive_free_bytes{drive="2"}'] == 0
