"""`godwit readings --serve` beside a fleet of following.py."""
import json
import os
import signal
import subprocess
from urllib.parse import urlencode

import urllib3

from rig.server import GODWIT
from rig.util import eventually


class Served:
    """It has the stored values once this is made. The fleet ends it."""

    def __init__(self, fleet, *flags, address="0", ca=None):
        self.errors = os.path.join(fleet.folder, "serve.err")
        with open(self.errors, "ab") as err:
            self.process = subprocess.Popen(
                [GODWIT, *fleet.words("--serve", address, "--json", *flags)], stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE, stderr=err, env=fleet.env())
        fleet.stack.callback(self.kill)
        line = self.process.stdout.readline()
        assert line, self.said()
        self.url = json.loads(line)["endpoint"]
        self.pool = urllib3.PoolManager(ca_certs=ca, retries=False, timeout=60)

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(60) == 0, self.said()

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    def said(self):
        with open(self.errors, encoding="utf-8") as f:
            return f.read()

    def ask(self, path, headers=None, method="GET", **parameters):
        return self.pool.request(method, f"{self.url}{path}?{urlencode(parameters, doseq=True)}", headers=headers)

    def json(self, path, **parameters):
        reply = self.ask(path, **parameters)
        assert reply.status == 200, reply.data
        return reply.json()

    def values(self, **parameters):
        """The latest values, by device, key and member."""
        return {(d["device"], v["key"], v["member"]): v["value"]
                for d in self.json("/latest", **parameters)["devices"] for v in d["values"]}

    def await_value(self, value):
        eventually(lambda: value in self.values().values(), 60, what=f"the value {value}")

    def lines(self, device, member, **parameters):
        """The values of a chart, by key, without its gaps."""
        lines = {}
        for point in self.json("/query", device=device, member=member, **parameters)["points"]:
            if point["value"] is not None:
                lines.setdefault(point["key"], []).append(point["value"])
        return lines
