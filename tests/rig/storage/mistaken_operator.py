"""An operator who makes random mistakes, and then puts back what was taken away.

    with World(servers=3, seed=7) as world:
        world.sequence()

A sequence has one to three mistakes. The servers run with each of them, with
flags that make them delete at once what they think they may, and clients go on
writing. The operator then follows the advice of `status`, and every acknowledged
object must be there, with the right bytes. Data folders and drives that are destroyed
for good are not put back: the other drives stand in for them.

A write is not counted if its loss is what the operator asked for: while a restore
is in place that will be undone, or after all folders of all servers were rolled
back. A mistake never takes the content of more drives than 4+2 can rebuild.

The mistakes stay within two limits that the manual states. A rollback loses more than
the very last write of a single server, or than the moment before a cluster's crash, which
the drives have not noted yet (docs/reference/RECOVERY.md). And one whole machine goes back only while
the others run, for only they can tell (docs/reference/RECOVERY.md).
"""
import http.client
import itertools
import os
import pathlib
import random
import shutil
import signal
import time

from rig.storage.mirrored import fragments
from rig.storage.mistakes import (HASTY, alarms, asides, copy_folder, let_jobs_run, replace_folder,
                                  status)
from rig.server import Server, free_port, run_godwit, scratch
from rig.util import blob, eventually

SIZES = (0, 900, 4096, 20_000, 300_000)
SSE = {"x-amz-server-side-encryption": "AES256"}
DOUBTS = {"catalogue-restored", "catalogue-behind", "shards-kept"}
# How long servers get to show what they make of a mistake. If that is too short,
# the sequence tests less, but does not fail.
REACTION_S = 3
UNANSWERED = (OSError, http.client.HTTPException)


def options(name, values):
    return [word for value in values for word in (name, value)]


def await_voters(machines):
    """A server is ready before it votes, and until then the others cannot do without any voter."""
    def voters(m):
        return sum(s["catalogue"] in ("votes", "leads") for s in status(m)["cluster"]["servers"])

    if len(machines) >= 3:
        eventually(lambda: all(voters(m) >= 3 for m in machines), timeout=90, what="three voters")


class Machine(Server):
    def __init__(self, folder, drives, flags):
        self.drives = [f"{folder}/drive{i}" for i in range(drives)]
        self.usual = [*flags, *options("--drive", self.drives)]
        super().__init__(data=f"{folder}/data", flags=self.usual, start=False)
        self.folder = folder
        self.meta = f"{self.data}/meta"

    def is_ready(self):
        return self.alive() and self.health("ready") == 200

    def spawn(self):
        if not self.alive():
            self.process = None
            self.start(wait=False)

    def end(self, kill):
        if self.alive() and not kill:
            self.stop()
        self.kill9()

    def join(self, member):
        token = run_godwit("token", "create", "--data", member.data)
        assert token.returncode == 0, token
        self.flags = [*self.usual, "--token", token.stdout.split()[-1], "--join",
                      member.usual[member.usual.index("--cluster") + 1]]
        self.start()
        self.flags = list(self.usual)

    def restore_from_drives(self, *more):
        said = run_godwit("catalogue", "restore", "--data", self.data, "--from-drives",
                          "--yes", *options("--drive", self.drives), *more)
        assert said.returncode == 0, said


class World:
    def __init__(self, servers, seed):
        # Timing decides how much the clients do, so they have dice of their own. Otherwise
        # a busy machine would get other mistakes from the same seed.
        self.rng = random.Random(f"{servers}/{seed}")
        self.dice = random.Random(f"{servers}/{seed}/clients")
        self.seeds = (f"{servers}/{seed}/{i}" for i in itertools.count())
        self.top = scratch()
        self.machines, self.clones, self.story = [], [], []
        self.objects, self.tried = {}, {}
        self.names = 0
        self.rotten = set()  # drives whose shards may have damage that nobody has met
        self.others_must_run = False
        flags = [*HASTY, "--partitions", self.rng.choice("112")]  # drawn
        self.clustered = servers > 1 or self.rng.random() < 0.3
        try:
            for i in range(servers):
                self.add_machine(i, 6 // servers, flags)
            self.wait_well()
            assert self.machines[0].raw().request("PUT", "bkt").status == 200
        except BaseException:
            self.close()
            raise

    def add_machine(self, i, drives, flags):
        if self.clustered:
            flags = [*flags, "--cluster", f"127.0.0.1:{free_port()}",
                     "--zone", f"z{i}"]
        m = Machine(f"{self.top}/s{i}", drives, flags)
        self.machines.append(m)
        if i > 0:
            m.join(self.machines[0])
        else:
            m.start()

    def close(self):
        for m in self.machines + self.clones:
            m.kill9()
            m.remove()
        shutil.rmtree(self.top, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, kind, error, _):
        if kind is not None:
            error.add_note("\n".join(
                [*self.story, *(f"--- {m.folder}\n{m.log(25)}"
                                for m in self.machines)]))
        self.close()

    def spare(self):
        """Returns an unused path."""
        self.names += 1
        return f"{self.top}/spare/{self.names}"

    def below(self, limit):
        """Unlike randrange, it takes as much from the generator for any @limit."""
        return int(self.rng.random() * limit)

    def tell(self, what, *machines):
        self.story.append(f"{what} {[os.path.basename(m.folder) for m in machines]}")

    # Clients.
    def request(self, m, method, key, body=b"", headers=()):
        """Returns None if there is no answer."""
        raw = m.raw()
        try:
            connection = raw.connect(timeout=20)
            reply = raw.request(method, "bkt", key, body=body, headers=headers,
                                connection=connection)
            connection.close()
            return reply
        except UNANSWERED:
            return None

    def write(self, machines, count, counted=True):
        for _ in range(count):
            m = self.dice.choice(machines)
            if self.objects and self.dice.random() < 0.25:
                key = self.dice.choice(sorted(self.objects))
                reply = self.request(m, "DELETE", key)
                refused = reply is not None and b"read-only" in reply.body
                if counted and not refused:  # it may have taken effect
                    del self.objects[key]
                continue
            key = f"k{len(self.tried)}"
            body = self.tried[key] = blob(self.dice.choice(SIZES), key)
            reply = self.request(m, "PUT", key, body,
                                 self.dice.choice(({}, {}, SSE)))
            if counted and reply is not None and reply.status == 200:
                self.objects[key] = body

    def read_some(self, machines):
        """Errors are allowed, wrong bytes never."""
        for key in self.dice.sample(sorted(self.tried), min(4, len(self.tried))):
            reply = self.request(self.dice.choice(machines), "GET", key)
            if reply is not None and reply.status == 200:
                assert reply.body == self.tried[key], f"{key} has wrong bytes"

    def check(self):
        for key, body in self.objects.items():
            reply = self.request(self.dice.choice(self.machines), "GET", key)
            assert reply is not None and reply.status == 200, (key, reply)
            assert reply.body == body, f"{key} has wrong bytes"

    # Servers.
    def stop(self, *machines):
        """Stops at least @machines."""
        everyone = self.rng.random() < 0.3 and not self.others_must_run
        for m in self.machines:
            if m.is_ready():  # so that it has all that was acknowledged
                self.request(m, "HEAD", "none")
        for m in self.machines if everyone else machines:
            m.end(kill=self.rng.random() < 0.5)

    def wait_ready(self, machines):
        for m in machines:
            m.spawn()
        for m in machines:
            m.wait_ready()

    def wait_well(self):
        def well(m):
            raised = alarms(m)
            if "catalogue-rolled-back" in raised:
                self.tell("restore from the drives", m)
                m.stop()
                m.restore_from_drives("--force")
                m.start()
            elif DOUBTS & raised:
                m.cli("catalogue", "resume", "--yes", check=False)
            self.said = m.cli("status", check=False)
            return self.said.returncode == 0

        self.wait_ready(self.machines)
        try:
            eventually(lambda: all(map(well, self.machines)), timeout=90)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.said.stdout.decode()}") from None
        await_voters(self.machines)

    def run_with_mistakes(self):
        everyone = self.machines + self.clones
        for m in everyone:
            m.spawn()
        end = time.monotonic() + REACTION_S
        while time.monotonic() < end and any(
                m.alive() and not m.is_ready() for m in everyone):
            time.sleep(0.02)
        ready = [m for m in everyone if m.is_ready()]
        self.tell("ready:", *ready)
        self.healed |= set(ready)
        # With a server down, a drive can get two shards of a chunk.
        if ready and (set(self.machines) <= set(ready) or not self.emptied):
            self.write(ready, 5, counted=not self.doomed)
            self.read_some(ready)
        for m in ready:
            try:
                let_jobs_run(m, timeout=REACTION_S)
            except (AssertionError, *UNANSWERED):
                pass

    # Mistakes. Each is made on stopped servers, and returns how to put it right.
    def replace(self, folder, copy=None):
        """Takes @folder away, and leaves a copy of @copy or nothing."""
        kept = self.spare()
        shutil.move(folder, kept)
        if copy:
            copy_folder(copy, folder)
        return lambda: replace_folder(kept, folder)

    def wipe_catalogue(self, m):
        return self.replace(m.meta)

    def wipe_data(self, m):
        keys = self.spare()
        shutil.copy(m.credentials_path, keys)
        undo = self.replace(m.data)
        os.mkdir(m.data)
        shutil.copy(keys, m.credentials_path)  # for the clients of this test
        return undo

    def roll_back_catalogue(self, m):
        return self.replace(m.meta, f"{m.snapshot}/data/meta")

    def roll_back_data(self, m):
        return self.replace(m.data, f"{m.snapshot}/data")

    def roll_back_machine(self, m):
        return self.replace(m.folder, m.snapshot)

    def rejoin(self, m):
        before = asides(m.data)
        run_godwit("catalogue", "rejoin", "--data", m.data, "--yes")
        return self.undo_setting_aside(m, before)

    def undo_setting_aside(self, m, before):
        new = [aside for aside in asides(m.data) if aside not in before]
        return lambda: new and replace_folder(new[-1], m.meta)

    def flip_catalogue(self, m):
        """A page that the server has rewritten meanwhile needs no repair."""
        if len(self.machines) == 1:
            m.start().stop()  # which leaves no WAL
        path = f"{m.meta}/catalogue.db"
        at = self.below(os.path.getsize(path))
        damaged = flip(path, at)
        return lambda: (len(self.machines) == 1 and page_at(path, at) == damaged
                        and flip(path, at))

    def forget_drives(self, m):
        keep = self.rng.choice((0, len(m.drives) - 1))
        m.flags = m.usual[:len(m.usual) - 2 * (len(m.drives) - keep)]
        return lambda: setattr(m, "flags", list(m.usual))

    def forget_cluster(self, m):
        if "--cluster" in m.flags:
            at = m.flags.index("--cluster")
            m.flags = m.flags[:at] + m.flags[at + 2:]
        return lambda: setattr(m, "flags", list(m.usual))

    def swap_drives(self, m):
        other = self.rng.choice(self.machines)
        other.end(kill=False)
        a, b = m.drives[0], other.drives[-1]

        def swap():
            other.end(kill=False)
            between = self.spare()
            for source, target in (a, between), (b, a), (between, b):
                shutil.move(source, target)

        swap()
        return swap

    def wipe_drives(self, m):
        undos = [self.replace(drive) for drive in self.some_drives(m)]
        return lambda: [undo() for undo in undos]

    def roll_back_drives(self, m):
        undos = [self.replace(d, f"{m.snapshot}/{os.path.basename(d)}")
                 for d in self.some_drives(m)]
        return lambda: [undo() for undo in undos]

    def flip_drives(self, m):
        for drive in self.some_drives(m):
            folder = self.rng.choice((drive, f"{drive}/catalogue"))
            names = sorted(set(os.listdir(folder)) - {"drive", "catalogue", "home"})
            path = os.path.join(folder, names[self.below(len(names))])
            if folder == drive:
                self.rotten.add(drive)
            size = os.path.getsize(path)
            at = self.below(min(size, 1 << 20))
            if size:
                flip(path, at)
        return lambda: None

    def some_drives(self, m):
        return self.rng.sample(m.drives, self.rng.randint(1, 2))

    def clone(self, m):
        """The copy starts beside the original, on a copy of the drives or not."""
        flags = m.usual[:-2 * len(m.drives)]
        if self.clustered:
            flags[flags.index("--cluster") + 1] = f"127.0.0.1:{free_port()}"
        clone = Machine(self.spare(), len(m.drives), flags)
        copy_folder(m.folder, clone.folder)
        if len(self.machines) == 1 or self.rng.random() < 0.5:
            clone.flags = flags + m.usual[-2 * len(m.drives):]
        self.wait_ready(self.machines)
        self.clones.append(clone)

        def undo():
            self.clones.remove(clone)
            clone.kill9()
            clone.remove()

        return undo

    def restore(self, m):
        before = {each: asides(each.data) for each in self.machines}
        said = run_godwit("catalogue", "restore", "--data", m.data, "--from",
                          self.backup, "--force")
        assert said.returncode == 0, said
        for other in self.machines:
            if other is not m and self.rng.random() < 0.8:
                run_godwit("catalogue", "rejoin", "--data", other.data, "--yes")
        undos = [self.undo_setting_aside(*each) for each in before.items()]
        return lambda: [undo() for undo in undos]

    def roll_back_everything(self, _):
        undos = [self.roll_back_machine(m) for m in self.machines]
        return lambda: [undo() for undo in undos]

    def roll_back_catalogues(self, _):
        undos = [self.roll_back_catalogue(m) for m in self.machines]
        return lambda: [undo() for undo in undos]

    def wipe_catalogues(self, _):
        undos = [self.wipe_catalogue(m) for m in self.machines]
        return lambda: [undo() for undo in undos]

    # Losses for good. What they return brings the servers back without the folders.
    def destroy(self, machines):
        """Destroys their data folders, and up to two drives. Each server keeps one."""
        lost = set()
        for m in self.rng.sample(self.machines * 2, 2):
            drive = self.rng.choice(m.drives)
            if len(lost | self.rotten | {drive}) <= 2 and set(m.drives) - lost - {drive}:
                m.end(kill=True)
                lost.add(drive)
        self.story.append(f"with {sorted(lost)}")
        self.rotten -= lost
        for folder in (*lost, *(m.data for m in machines)):
            shutil.rmtree(folder)
            os.mkdir(folder)

    def destroy_data(self, m):
        def come_back():
            others = [other for other in self.machines if other is not m]
            self.wait_ready(others)
            if others:
                m.join(self.rng.choice(others))
            elif self.clustered:
                m.restore_from_drives()

        self.destroy([m])
        return come_back

    def destroy_all_data(self, m):
        def come_back():
            others = [other for other in self.machines if other is not m]
            m.restore_from_drives(*options(
                "--other-drive", [drive for other in others for drive in other.drives]))
            m.start()
            for other in others:
                other.join(m)

        self.destroy(self.machines)
        return come_back

    def wait_for_shares(self):
        """After a drive was replaced, each member takes a moment to renew its shares."""
        eventually(lambda: set.intersection(*(set(fragments(drive, "key"))
                                              for m in self.machines for drive in m.drives)),
                   what="shares of one round")

    # A sequence.
    def take_snapshots(self):
        """Of running or stopped servers. Each misses some writes."""
        self.backup = self.spare()
        self.machines[0].cli("catalogue", "backup", "--output", self.backup)
        for m in self.machines:
            m.snapshot = self.spare()
            if self.rng.random() < 0.7:
                m.process.send_signal(signal.SIGSTOP)
                os.waitpid(m.pid, os.WUNTRACED)  # until all its threads have stopped
                copy_folder(m.folder, m.snapshot)
                m.process.send_signal(signal.SIGCONT)
            else:
                m.end(kill=self.rng.random() < 0.5)
                copy_folder(m.folder, m.snapshot)
                self.wait_well()
        self.wait_well()
        self.write(self.machines, 5)
        self.wait_well()  # only with all six shards does an object survive two drives
        # The mirror shows all writes but the last. In a cluster only the notes count, and
        # the first that follows may have been composed before the snapshots.
        write = self.write_last if len(self.machines) == 1 else self.write_until_noted
        write()
        write()

    def write_last(self):
        assert self.request(self.machines[0], "PUT", "last").status == 200

    def write_until_noted(self):
        files = [pathlib.Path(drive, "history")
                 for m in self.machines for drive in m.drives]
        before = {file: file.read_bytes() for file in files}
        self.write_last()
        eventually(lambda: all(file.read_bytes() != before[file] for file in files),
                   every=0.02, what="a new note on each drive")

    def choose(self, taken, only=None):
        """Returns a mistake, its server, whether it is made on all servers, and what
        it uses up; or None if earlier mistakes have @taken everything."""
        choices = []
        for (name, uses, everyone), m in itertools.product(MISTAKES, self.machines):
            if only not in (None, name) or (name in OF_SEVERAL and len(self.machines) == 1):
                continue
            if name in ("clone", "flip_catalogue", "roll_back_machine", *FOR_GOOD) and taken:
                continue  # these need a store that runs
            needs = {use if use == DRIVES else (use, each) for use in uses
                     for each in (self.machines if everyone else [m])}
            if not needs & taken:
                choices.append((name, m, everyone, needs))
        return self.rng.choice(choices) if choices else None

    def sequence(self, first=None):
        self.story = []
        self.rng.seed(next(self.seeds))
        shutil.rmtree(f"{self.top}/spare", ignore_errors=True)
        os.mkdir(f"{self.top}/spare")
        self.write(self.machines, 5)
        self.take_snapshots()
        self.doomed = self.emptied = False
        taken, made = set(), []
        choice = self.choose(taken, first)
        while choice:
            name, m, everyone, needs = choice
            taken |= needs
            self.tell(name, m)
            self.others_must_run = name == "roll_back_machine"
            if name == "destroy_all_data":
                self.wait_for_shares()
            self.stop(*(self.machines if everyone else [m]))
            made.append([name, m, everyone, getattr(self, name)(m), False])
            self.doomed |= name in ("restore", "roll_back_everything")
            self.emptied = DRIVES in taken
            self.healed = set()
            choice = (len(made) < 3 and not self.others_must_run and name not in FOR_GOOD
                      and self.rng.random() < 0.6 and self.choose(taken))
            if not choice or name == "clone" or self.rng.random() < 0.5:
                self.run_with_mistakes()
            for mistake in made:
                mistake[4] |= mistake[1] in self.healed
        self.put_back(made)
        self.wait_well()
        for m in self.machines:
            let_jobs_run(m)
        self.check()

    def put_back(self, made):
        """A cluster member that has caught up by itself forgets something when its
        old folder returns. So such members get their folders one at a time."""
        later = []
        if len(self.machines) > 1 and not any(each[2] for each in made):
            later = [each for each in made if each[4] and each[0] in FORGETFUL]
        self.tell("put back")
        for name, m, everyone, undo, _ in reversed(made):
            if not any(undo is each[3] for each in later):
                self.stop(*(self.machines if everyone else [m]))
                undo()
        for _, m, _, undo, _ in later:
            self.wait_well()
            self.tell("put back", m)
            self.stop(m)
            undo()


def page_at(path, at):
    with open(path, "rb") as file:
        file.seek(at - at % 4096)
        return file.read(4096)


def flip(path, at):
    """Returns the page with the flipped bit."""
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 0x10]))
    return page_at(path, at)


# A sequence touches the catalogue and the options of each server once at most, and
# the content of drives once in all. Rows: name, what it touches, on all servers?
CATALOGUE, OPTIONS, DRIVES = "catalogue", "options", "drives"
MISTAKES = (
    ("wipe_catalogue", [CATALOGUE], False),
    ("wipe_data", [CATALOGUE], False),
    ("roll_back_catalogue", [CATALOGUE], False),
    ("roll_back_data", [CATALOGUE], False),
    ("roll_back_machine", [CATALOGUE, DRIVES], False),
    ("rejoin", [CATALOGUE], False),
    ("flip_catalogue", [CATALOGUE], False),
    ("forget_drives", [OPTIONS], False),
    ("forget_cluster", [OPTIONS], False),
    ("swap_drives", [DRIVES], False),
    ("wipe_drives", [DRIVES], False),
    ("roll_back_drives", [DRIVES], False),
    ("flip_drives", [DRIVES], False),
    ("clone", [CATALOGUE, OPTIONS, DRIVES], False),
    ("restore", [CATALOGUE], True),
    ("restore", [CATALOGUE], True),
    ("roll_back_catalogues", [CATALOGUE], True),
    ("wipe_catalogues", [CATALOGUE], True),
    ("roll_back_everything", [CATALOGUE, DRIVES], True),
    ("destroy_data", [CATALOGUE, DRIVES], False),
    ("destroy_all_data", [CATALOGUE, DRIVES], True),
)
FOR_GOOD = ("destroy_data", "destroy_all_data")  # each is the only mistake of its sequence
OF_SEVERAL = ("roll_back_machine", "destroy_all_data")
FORGETFUL = {name for name, uses, _ in MISTAKES if CATALOGUE in uses} - {"clone"}
