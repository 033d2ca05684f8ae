"""Goal: a forecast says what the data survives without a drive or a server, and changes
nothing.

Method: a cluster of one server with six drives and 4+2.
"""
import json

from rig.server import free_port


def test_a_forecast_names_what_cannot_be_moved_and_changes_nothing(make_server):
    store = make_server("--cluster", f"127.0.0.1:{free_port()}")

    def forecast(kind, which):
        return store.raw().request("POST", path=f"/-/{kind}s",
                                   query={kind: which, "action": "forecast"})
    store.client().create_bucket(Bucket="ready")
    store.client().put_object(Bucket="ready", Key="a", Body=bytes(1 << 20))  # needs a layout
    drive = json.loads(forecast("drive", "0").body)
    assert (drive["now"]["drives"], drive["stopped"]["drives"]) == (2, 1)
    server = json.loads(forecast("server", "1").body)
    assert server["stopped"]["lost"] > 0 and server["homeless"] > 0
    assert forecast("drive", "99").status == forecast("server", "nobody").status == 404
    status = json.loads(store.raw().request("GET", path="/-/status").body)
    assert {d["state"] for d in status["cluster"]["drives"]} == {"up"}
