"""Goal: the console shows a device as changing hands until it has confirmed.

Method: a real browser, and a simulated device that reports.
"""
import json

from rig.console import browser as browser_module
from rig.edge.edge_device import AGE, Device, edge, tls_server
from rig.edge.edge_updates import Owner


def test_the_pages_show_a_handover(tmp_path):
    with browser_module.own_network(), tls_server() as s:
        s.client().create_bucket(Bucket="sensors")
        edge(s, "group", "buyer", "--bucket", "sensors", "--recipient", AGE)
        device = Device(s, "cam1", "sensors")
        edge(s, "move", "cam1", "--group", "buyer", "--key", Owner(tmp_path).path, "--recipient", AGE)
        serial = json.loads(edge(s, "show", "cam1", "--json"))["devices"][0]["settings"]["handover"]["serial"]
        page = browser_module.Browser(s.console_endpoint)

        def after(**report):
            assert device.ask("POST", "report", json.dumps(report))[0] == 204
            page.go("#/devices")
            page.sees("1 device")
            page.go("#/devices/cam1")

        try:
            page.sign_in(*s.credentials)
            page.find("nav#menu")
            page.go("#/devices")
            page.sees("changing hands")
            page.go("#/device-groups/buyer")
            page.sees("Changing hands")
            after(handover_serial=0, handover_refused=serial, handover_reason="<b>no key")
            page.sees("order refused")
            page.sees("The device says: <b>no key")
            after(handover_serial=serial, handover_ms=serial, former_backlog=1, former_recordings=0)
            page.sees("Changed hands")
            page.sees("sensors/cam1/")
            assert page.complaints() == []
        finally:
            page.close()
            device.close()
