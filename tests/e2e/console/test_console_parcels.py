"""Goal: the pages of a device and of its group show how far it has got with a parcel, and
that its rollout has halted.

Method: a real browser, and a simulated device that reports.
"""
import json

from rig.console import browser as browser_module
from rig.edge.edge_device import AGE, Device, edge, tls_server
from rig.edge.edge_updates import Owner, wait


def test_the_pages_show_a_parcel(tmp_path):
    (tmp_path / "files").mkdir()
    (tmp_path / "files/<b>model").write_bytes(bytes(100))
    (tmp_path / "sources").write_text("tail = app=/<b>.log")
    with browser_module.own_network(), tls_server() as s:
        for bucket in "sensors", "releases":
            s.client().create_bucket(Bucket=bucket)
        edge(s, "group", "cams", "--bucket", "sensors", "--recipient", AGE)
        device = Device(s, "cam1", "sensors", "--group", "cams")
        serial = json.loads(edge(
            s, "send", "--group", "cams", "--json", "--key", Owner(tmp_path).path, "--store",
            "s3://releases/", "--folder", str(tmp_path / "files"), "--sources", str(tmp_path / "sources")))["parcel"]["serial"]
        assert device.ask("POST", "report", json.dumps(
            {"parcel": "downloading", "parcel_serial": serial, "parcel_sources": True,
             "parcel_missing": 60}))[0] == 204
        device.disconnect()
        assert "downloading 40%" in edge(s, "send", "--group", "cams")
        page = browser_module.Browser(s.console_endpoint)
        try:
            page.sign_in(*s.credentials)
            page.find("nav#menu")
            page.go("#/devices/cam1")
            page.sees("downloading 40%")
            page.sees(f"{serial}, offered to 100%")
            page.go("#/device-groups/cams")
            page.sees("<b>model (100")
            page.sees("downloading 40%")
            page.sees("tail = app=/<b>.log")

            assert device.ask("POST", "report", json.dumps(
                {"parcel": "current", "parcel_serial": serial, "parcel_sources": True,
                 "sources_down": 1, "source_error": "tail <b>app"}))[0] == 204
            wait(lambda: "halted" in edge(s, "send", "--group", "cams"))
            page.go("#/devices/cam1")
            page.sees("halted")
            page.go("#/device-groups/cams")
            page.sees("the rollout halted")
            page.sees("tail <b>app")
            page.press(f"Change the share of Parcel {serial}")
            page.press("Offer")
            wait(lambda: "halted" not in edge(s, "send", "--group", "cams"))
            assert page.complaints() == []
        finally:
            page.close()
            device.close()
