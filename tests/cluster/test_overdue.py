"""Goal: a device is shown as overdue when it is silent for longer than its own habit.

Method: two simulated devices report to a server whose clock the test moves.
"""
import json

from rig.edge import edge_device
from rig import util
from rig import wall_clock
from rig.server import Server

HOUR = 3600


def test_each_device_is_overdue_by_its_own_habit(tmp_path):
    clock = wall_clock.WallClock(tmp_path)
    data = tmp_path / "data"
    store = Server(data=str(data), flags=("--tls", "auto"), env=clock.env(),
                   tls_ca=str(data / "identity/ca.crt"))

    def report(device):
        device.disconnect()
        assert device.ask("POST", "report", json.dumps({"shed": 0}))[0] == 204

    def overdue():
        out = store.cli("edge", "ls", "--ca", store.tls_ca, env=clock.env())
        return [line.split()[0] for line in out.stdout.decode().splitlines()
                if line.split()[1] == "overdue"]

    try:
        store.client().create_bucket(Bucket="sensors")
        camera, ship = (edge_device.Device(store, name, "sensors")
                        for name in ("camera", "ship"))
        for hour in range(0, 31, 3):
            clock.set(hour * HOUR)
            for device in (camera, ship) if hour % 15 == 0 else (camera,):
                report(device)
        for hours, expected in (5, []), (7, ["camera"]), (31, ["camera", "ship"]):
            clock.set((30 + hours) * HOUR)
            assert overdue() == expected
        report(camera)
        assert overdue() == ["ship"]
        util.eventually(lambda: store.metrics()["godwit_devices_overdue"] == 1, 120)
        camera.close()
        ship.close()
    finally:
        store.close()
