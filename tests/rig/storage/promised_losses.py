"""An operator who believes `status`, and after a loss does only what `godwit diagnose` says.

    with Estate(seed=7) as estate:
        estate.sequence()

A seed draws the number of servers, their 1 to 12 drives, and the erasure code. In a sequence,
clients write, and perhaps a drive comes late or hangs at a start. Then `status` says which
losses the store would survive. One of them, of exactly that size, strikes a copy of the store.
The operator follows the advice until all is well, and every acknowledged object must be there.
The next sequence goes on with either the recovered copy or the original.
"""
import os
import random
import shutil

from rig.server import free_port, run_godwit, scratch
from rig.storage.advised import follow
from rig.storage.hung_disk import ALL_CALLS, HungDisk, build_library
from rig.storage.mistaken_operator import SIZES, SSE, Machine, await_voters, options
from rig.storage.mistakes import HASTY, copy_folder, replace_folder, status
from rig.util import blob, eventually

CODES = ("1+0", "1+1", "1+2", "2+1", "2+2", "3+2", "4+2", "4+2", "6+3", "8+4", "4+2+2")
PROMISES = ("drives", "drives_with_data_folders")
ADVICE_S = 180  # for the whole recovery


class Estate:
    def __init__(self, seed, servers=None, drives=None, code=None, hangs=0.03):
        self.rng = random.Random(seed)
        servers = servers or self.rng.choice((1, 1, 1, 2, 3, 3, 4))
        drives = drives or self.rng.randint(servers, 12)
        self.waits = self.rng.random() < 0.6
        flags = [*HASTY[:4], "--gc-interval", "500ms", "--ec", code or self.rng.choice(CODES), "--segment-bytes", "32MiB",
                 "--partitions", self.rng.choice("112"),
                 "--catalogue-mirror", "wait" if self.waits else "auto"]  # drawn; on one disk, auto follows
        self.hangs = hangs  # each costs a quarter of a minute
        self.best = [-1] * len(PROMISES)
        self.top = scratch()
        self.live = f"{self.top}/live"
        self.machines, self.objects, self.written = [], {}, 0
        self.story = [f"{servers} servers, {drives} drives, {' '.join(flags)}"]
        clustered = servers > 1 or self.rng.random() < 0.2
        try:
            for i in range(servers):
                own = ["--cluster", f"127.0.0.1:{free_port()}", "--zone", f"z{i}"] * clustered
                m = Machine(f"{self.live}/s{i}", (drives + i) // servers, [*flags, *own])
                self.machines.append(m)
                if i > 0:
                    m.join(self.machines[0])
                else:
                    m.start()
            self.follow_advice()
            await_voters(self.machines)
            assert self.machines[0].raw().request("PUT", "bkt").status == 200
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise

    def __enter__(self):
        return self

    def __exit__(self, kind, error, _):
        if kind is not None:
            error.add_note("\n".join([self.story[0], *self.story[1:][-40:],
                                      *(f"--- {m.folder}\n{m.log(15)}" for m in self.machines)]))
        for m in self.machines:
            m.kill9()
            m.remove()
        shutil.rmtree(self.top, ignore_errors=True)

    def tell(self, what):
        what = what.replace(f"{self.live}/", "")
        if what not in self.story[-len(self.machines):]:
            self.story.append(what)

    @property
    def drives(self):
        return [drive for m in self.machines for drive in m.drives]

    # Clients.
    def write(self, count, refusable=False):
        for _ in range(count):
            self.written += 1
            key, m = f"k{self.written}", self.rng.choice(self.machines)
            body, headers = blob(self.rng.choice(SIZES), key), self.rng.choice(({}, {}, SSE))
            if m.is_ready() or not refusable:
                reply = m.raw().put("bkt", key, body, headers)
                assert reply.status == 200 or refusable, reply
                if reply.status == 200:
                    self.objects[key] = body

    def check(self):
        for i, (key, body) in enumerate(self.objects.items()):
            reply = self.machines[i % len(self.machines)].raw().get("bkt", key)
            assert reply.status == 200 and reply.body == body, (key, reply)

    # The operator.
    def options_of(self, m):
        others = [other for other in self.machines if other is not m]
        return ["--data", m.data, *m.usual,
                *options("--other-data", [other.data for other in others]),
                *options("--other-drive", [drive for other in others for drive in other.drives])]

    def hear(self, m, advice):
        said = " ".join(step["say"] for step in advice["next"])
        self.tell(f"{m.folder}: {advice['state']}: {advice['says']} {said}")
        if "Stop the other servers" in said:
            for other in self.machines:
                other.end(kill=False)
        if "empty folder" in said:
            for drive in self.drives:
                os.makedirs(drive, exist_ok=True)

    def follow_advice(self):
        def start(m, more):
            m.flags = [*m.usual, *more]
            m.spawn()
            m.flags = list(m.usual)
            eventually(lambda: not m.alive() or m.health("live") == 200, every=0.02)

        follow(self.machines, self.options_of, start, ADVICE_S, self.hear)

    # What happens to the store.
    def stop_all(self):
        """A mirror that follows may lack the last second before a crash."""
        kill = self.waits and self.rng.random() < 0.5
        for m in self.machines:
            m.end(kill=kill)

    def run_without(self, m, writes, come_back):
        m.spawn()
        eventually(lambda: not m.alive() or m.is_ready(), timeout=120, what="a start or a refusal")
        self.write(writes, refusable=True)
        come_back()

    def delay_drive(self):
        m = self.rng.choice(self.machines)
        drive = self.rng.choice(m.drives)
        m.end(kill=self.rng.random() < 0.5)
        if self.rng.random() < self.hangs:
            self.tell(f"{drive} hangs")
            disk = HungDisk(build_library(self.top), drive, ALL_CALLS)
            m.env = disk.env
            self.run_without(m, 2, disk.wake)
            m.env = {}
        else:
            self.tell(f"{drive} is late")
            os.rename(drive, f"{self.top}/late")
            # The folder is no mount point, so the server may write to a new one in its place.
            # Replacing that loses a drive.
            self.run_without(m, 2 if self.best[0] > 0 else 0,
                             lambda: replace_folder(f"{self.top}/late", drive))
        # Until the server has looked at the drive again, status speaks of the folder that stood in for it.
        self.follow_advice()
        eventually(lambda: run_godwit("catalogue", "rehearse", "--data", m.data, timeout=ADVICE_S).returncode == 0,
                   timeout=ADVICE_S, what="a rehearsal")

    def await_promise(self, *numbers):
        """A store that has just grown promises less, until its slots and shares have moved and its
        new servers vote."""
        def reached(m):
            promise = status(m)["survives"]
            self.tell(f"status promises {promise}")
            return tuple(promise[name] for name in PROMISES) == numbers

        eventually(lambda: all(map(reached, self.machines)), timeout=ADVICE_S,
                   what=f"the promise {numbers}")
        self.best = list(numbers)

    def promised_losses(self):
        """Returns lists of folders, one for each kind of loss that a server says is survived."""
        m = self.rng.choice(self.machines)

        def settled():
            promise = status(m)["survives"]
            numbers = [-1 if promise[name] is None else promise[name] for name in PROMISES]
            self.tell(f"status promises {promise}")
            if "No more is promised" in str(promise["says"]) or any(map(int.__lt__, numbers, self.best)):
                return None  # a mended store must promise again what it has promised before
            self.best = numbers
            return promise

        promise = eventually(settled, timeout=ADVICE_S, what="a promise")
        data = [m.data for m in self.machines]
        losses = [self.rng.sample(self.drives, promise["drives"])]
        if promise["drives_with_data_folders"] is not None:
            for folders in data, data, self.rng.sample(data, self.rng.randint(1, len(data))):
                losses.append(folders + self.rng.sample(self.drives, promise["drives_with_data_folders"]))
        return losses

    def sequence(self):
        del self.story[1:]
        self.write(3)
        if self.rng.random() < 0.3:
            self.delay_drive()
        self.follow_advice()
        lost = self.rng.choice(self.promised_losses())
        self.stop_all()
        original = f"{self.top}/original"
        replace_folder(self.live, original)
        copy_folder(original, self.live)
        self.tell(f"lost: {lost}")
        for folder in lost:
            shutil.rmtree(folder)
            if self.rng.random() < 0.7:  # a new disk is mounted at once
                os.mkdir(folder)
        self.follow_advice()
        self.check()
        if self.rng.random() < 0.3:
            self.tell("back to the original")
            self.stop_all()
            replace_folder(original, self.live)
            self.follow_advice()
