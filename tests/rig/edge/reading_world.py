"""Devices that gather readings through kills, wrong clocks, new cards and restores.

All devices share one prefix and one key, and their clocks are set to the same few moments,
so that names would repeat if they could. The world keeps its own list of the readings that
were acknowledged, and compares it with the exports of random adjacent periods.
"""
import base64
import json
import random
import re
import shutil
import subprocess
import time

from rig.edge import edge_agent, edge_device, readers
from rig.edge.edge_policy import give
from rig.wall_clock import WallClock

MIDNIGHT = 1583366400  # of a day in 2020
MOMENTS = [100, 100, MIDNIGHT - 2, MIDNIGHT - 0.01, MIDNIGHT + 1, MIDNIGHT + 3599.99,
           MIDNIGHT + 5000, MIDNIGHT + 86000, MIDNIGHT + 200000, 4102444800]
LINE_MAX = {"json": 256 << 10, "text": 64 << 10, "bytes": 64 << 10}


def iso(ms):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(ms // 1000)) + f".{ms % 1000:03}Z"


class Card(edge_agent.Device):
    """A device with a clock of its own."""

    def __init__(self, world, number):
        folder = world.folder / f"device{number}"
        folder.mkdir()
        self.clock, self.world, self.ahead = WallClock(world.folder), world, 0
        super().__init__(folder, world.store, rights=["--prefix", "fleet/", "--recipient",
                                                      world.recipient])

    def arguments(self):
        return ["env", *(f"{k}={v}" for k, v in self.clock.env().items()), *super().arguments()]

    def enrol_again(self, blank):
        self.stop()
        if blank:
            shutil.rmtree(self.data)
        done = edge_agent.enroll(self.data, self.url, self.code())
        assert done.returncode == 0, done.stderr
        self.start()
        give(self, self.world.policy)


class World:
    def __init__(self, store, folder, seed):
        self.store, self.folder, self.random = store, folder, random.Random(seed)
        self.key = str(folder / "key")
        self.recipient = subprocess.run([edge_agent.GODWIT, "identity", "create", "--output", self.key],
                                        check=True, capture_output=True, text=True).stdout.split()[-1]
        self.policy = {"zstd": self.random.random() < 0.5, "gather": [
            {"prefix": "t/", "wait": "24h", "count": self.random.choice([3, 1000])}]}
        self.sent = []        # the content of each acknowledged reading
        self.too_large = set()
        self.undone = set()   # may have been delivered between a backup and its restore
        self.taken = []       # the earliest and the latest time that each reading can have
        self.warned = []      # the times for which an export has blamed a restore
        self.devices = []

    def close(self):
        for d in self.devices:
            d.kill()

    def read(self, device, moment=None):
        n, draw = len(self.sent), self.random
        kind = draw.choice(["json"] * 4 + ["text", "bytes"])
        size = draw.choice([0] * 8 + [4060, 5000, 40000, 65500, 70000, 250000, 270000])
        pad = draw.randbytes((size + draw.randrange(60)) // 2).hex()
        body = {"json": json.dumps({"id": f"n{n}n{pad}"}).encode(), "text": f"n{n}n{pad}".encode(),
                "bytes": f"n{n}n{pad}".encode() + b"\xff"}[kind]
        fields = draw.choice([{}] * 8 + [{"cache_control": "no-store"},
                                         {"x_amz_meta_note": "n" * 1500}])
        if moment is not None or draw.random() < 0.4:
            device.ahead = (moment or draw.choice(MOMENTS)) - time.time()
            device.clock.set(device.ahead)
        began = time.time()
        device.put("sensors/fleet/t/now", body, **fields)
        self.taken.append((iso(int((began + device.ahead) * 1000) - 2),
                           iso(int((time.time() + device.ahead) * 1000) + 2)))
        self.sent.append(f"n{n}n{pad}")
        if len(body) > LINE_MAX[kind]:
            self.too_large.add(n)

    def read_some(self):
        for _ in range(self.random.randrange(2, 9)):
            self.read(self.random.choice(self.devices))

    def flush(self):
        for d in self.devices:
            d.flush()

    def kill(self):
        d = self.random.choice(self.devices)
        d.kill()
        d.start()

    def new_card(self):
        d = self.random.choice(self.devices)
        d.flush()
        d.enrol_again(blank=True)
        self.read(d, MOMENTS[0])
        return d

    def catalogue(self, *words):
        self.store.cli("catalogue", *words, "--data", self.store.data)

    def restore(self):
        backup = str(self.folder / f"backup{len(self.sent)}")
        self.flush()
        self.catalogue("backup", "--output", backup)
        first = len(self.sent)
        self.read_some()
        self.flush()
        self.read_some()
        renewed = self.new_card() if self.random.random() < 0.5 else None
        self.store.stop()
        self.undone.update(range(first, len(self.sent)))
        self.read_some()
        self.catalogue("restore", "--from", backup, "--force")
        self.store.start()
        self.catalogue("resume", "--yes")
        if renewed is not None:  # the backup does not know its key
            renewed.enrol_again(blank=False)

    def set_versioning(self, status):
        self.store.client().put_bucket_versioning(Bucket="sensors", VersioningConfiguration={"Status": status})

    def run(self, rounds):
        for number in range(2):
            self.set_versioning("Enabled")  # Only then may two devices get one prefix.
            self.devices.append(Card(self, number))
            self.set_versioning("Suspended")
            give(self.devices[-1], self.policy)
            self.read(self.devices[-1], MOMENTS[0])
        for _ in range(rounds):
            for step in self.random.sample([self.kill, self.kill, self.new_card, self.restore], 4):
                self.read_some()
                step()
        self.read_some()
        self.flush()
        self.compare(self.printed, 1)
        self.compare(self.written, 3600000)  # A folder has whole hours.

    def export(self, since, until, *more):
        """Returns the command's output, and how many readings it says it left out."""
        done = self.store.cli("readings", "s3://sensors/fleet/", "--identity", self.key, "--ca",
                              self.store.tls_ca, "--since", iso(since), "--until", iso(until),
                              *more, check=False)
        said = re.search(rb"left out (\d+) large reading", done.stderr)
        warned = re.findall(r"readings from (\S+) to (\S+) may be missing", done.stderr.decode())
        assert done.returncode == (1 if said or warned else 0), done.stderr
        assert all(iso(since) <= first <= last < iso(until) for first, last in warned)
        self.warned += warned
        return done.stdout, int(said[1]) if said else 0

    def printed(self, since, until):
        out, left_out = self.export(since, until)
        rows = [json.loads(line) for line in out.splitlines()]
        assert all(iso(since) <= row["time"] < iso(until) for row in rows)
        return rows, left_out

    def written(self, since, until):
        """All periods use one folder, so each must also replace the one before."""
        _, left_out = self.export(since, until, "--output", str(self.folder / "table"),
                                  *(f"--column={c}:text" for c in ("id", "text", "base64")))
        rows = readers.arrow_rows(self.folder / "table")
        assert all(since <= row["time"] < until for row in rows)
        return rows, left_out

    def compare(self, export, step_ms):
        cuts = {0, MIDNIGHT * 1000, 5000000000000}
        for moment in self.random.sample(MOMENTS, 3):
            cuts.add(int(moment * 1000) + self.random.choice([0, 10, 300, 1000, 20000]))
        cuts, found, left_out, self.warned = sorted({cut - cut % step_ms for cut in cuts}), [], 0, []
        for since, until in zip(cuts, cuts[1:]):
            rows, count = export(since, until)
            left_out += count
            for row in rows:
                text = row.get("id") or row.get("text") or base64.b64decode(row["base64"])[:-1].decode()
                found.append(int(text.split("n")[1]))
                assert text == self.sent[found[-1]]
        assert len(found) == len(set(found)), "a reading is there twice"
        assert set(found) - self.undone == set(range(len(self.sent))) - self.too_large - self.undone
        lost = self.undone - set(found) - self.too_large
        for earliest, latest in (self.taken[n] for n in lost):
            assert any(first <= latest and earliest <= last for first, last in self.warned), \
                "a restore has lost a reading, and no export says so"
        days = {moment[:10] for n in self.undone for moment in self.taken[n]}
        assert all(first[:10] in days and last[:10] in days for first, last in self.warned)
        assert len(self.too_large - self.undone) <= left_out <= len(self.too_large)


def run(folder, seed, rounds):
    """Returns the number of readings."""
    with edge_device.tls_server() as store:
        store.client().create_bucket(Bucket="sensors")
        world = World(store, folder, seed)
        try:
            world.run(rounds)
        finally:
            world.close()
        return len(world.sent)
