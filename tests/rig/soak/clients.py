"""The clients of a soak. Each keeps its stored data level, and checks what it reads.

A client's step() is called at an even pace by one thread, and its finish() once, when all
servers are up. Both raise AssertionError if the store has broken a promise.
"""
import collections
import contextlib
import http.client
import itertools
import json
import random
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from rig.cluster.history import expand, label_of
from rig.edge import seal_reference
from rig.edge.edge_agent import Device
from rig.s3.multipart_calls import complete_xml
from rig.s3.raw_requests import put_head
from rig.s3.s3http import Reply
from rig.server import Server
from rig.storage.traces import files_holding
from rig.util import eventually

PLAIN, LINKED, EXPIRING, SENSORS = "plain", "linked", "expiring", "sensors"
LIFETIME = 20  # seconds, of an object in EXPIRING
PATIENCE = 300  # seconds for a request, a delivery, an expiry or a receipt
SIZES = (100, 3000, 6000, 20_000, 150_000)  # in the catalogue, in shared chunks, in their own
ENCRYPTED = {"x-amz-server-side-encryption": "AES256"}
ERASED = "to-be-erased"  # begins the bytes of all objects that are erased


class Session:
    """Keeps a connection to one of the servers, and changes it now and then."""

    def __init__(self, servers: Sequence[Server], rng: random.Random) -> None:
        self.raws, self.rng = [server.raw() for server in servers], rng
        self.raw = self.raws[0]
        self.connection = self.raw.connect(PATIENCE)
        self.requests = 0

    def reconnect(self) -> None:
        self.connection.close()
        self.raw = self.rng.choice(self.raws)
        self.connection = self.raw.connect(PATIENCE)

    def ask(self, *request: Any, wanted: Sequence[int] = (200, 204), **more: Any) -> Reply:
        """Repeats a request that meets a dead server or an election, as S3's clients do."""
        end = time.monotonic() + PATIENCE
        if self.rng.random() < 0.02:
            self.reconnect()
        while True:
            self.requests += 1
            try:
                reply = self.raw.request(*request, connection=self.connection, **more)
                if reply.status != 503:
                    assert reply.status in wanted, f"{request} {more.get('path', '')}: {reply}"
                    return reply
            except (OSError, http.client.HTTPException) as error:
                reply = error
            assert time.monotonic() < end, f"{request} is not served: {reply}"
            time.sleep(0.2)
            self.reconnect()

    def read(self, bucket: str, key: str) -> str | None:
        """Returns the label of the object's bytes, or None if there is no object."""
        reply = self.ask("GET", bucket, key, wanted=(200, 404))
        if reply.status == 404:
            return None
        label = label_of(reply.body)
        assert label, f"{bucket}/{key} has wrong bytes: {reply}"
        return label

    def expect(self, bucket: str, key: str, label: str | None) -> None:
        found = self.read(bucket, key)
        assert found == label, f"{bucket}/{key} is {found}, but {label} was acknowledged"

    def versions(self, bucket: str, prefix: str) -> list[tuple[str, str]]:
        root = self.ask("GET", bucket, query={"versions": "", "prefix": prefix}).xml
        assert root.findtext("IsTruncated") == "false", f"{bucket}/{prefix} has too many versions"
        return [(row.findtext("Key"), row.findtext("VersionId"))
                for row in root if row.tag in ("Version", "DeleteMarker")]


class Client:
    def __init__(self, name: str, servers: Sequence[Server], seed: int) -> None:
        self.name = name
        self.rng = random.Random(f"{seed} {name}")
        self.store = Session(servers, random.Random(f"{seed} {name} session"))
        self.numbers = itertools.count()

    def label(self, size: int, stem: str = "kept") -> str:
        return f"{stem}.{self.name}.{next(self.numbers)}.{size}"

    def put(self, bucket: str, key: str, label: str) -> Reply:
        return self.store.ask("PUT", bucket, key, body=expand(label),
                              headers=ENCRYPTED if self.rng.random() < 0.2 else {})

    def step(self) -> None:
        raise NotImplementedError

    def finish(self) -> None:
        raise NotImplementedError


class Overwriter(Client):
    """Replaces, deletes, copies and reads a fixed set of keys, each of a fixed size. A third
    of them are only read, so they have to survive every compaction and purge."""

    def __init__(self, name: str, servers: Sequence[Server], seed: int,
                 sizes: Sequence[int] = SIZES) -> None:
        super().__init__(name, servers, seed)
        self.sizes = {f"{name}/{i}": sizes[i % len(sizes)] for i in range(30)}
        self.changing = list(self.sizes)[10:]
        self.labels: dict[str, str] = {}
        for key in self.sizes:
            self.replace(key)

    def replace(self, key: str) -> None:
        self.labels[key] = self.label(self.sizes[key])
        self.put(PLAIN, key, self.labels[key])

    def delete_and_put(self, key: str) -> None:
        self.store.ask("DELETE", PLAIN, key)
        self.store.expect(PLAIN, key, None)
        self.replace(key)

    def copy(self, key: str) -> None:
        source = self.rng.choice([k for k in self.sizes
                                  if k != key and self.sizes[k] == self.sizes[key]])
        self.store.ask("PUT", PLAIN, key, headers={"x-amz-copy-source": f"/{PLAIN}/{source}"})
        self.labels[key] = self.labels[source]

    def begin_upload(self, key: str, label: str) -> tuple[dict[str, str], str]:
        made = self.store.ask("POST", PLAIN, key, {"uploads": ""})
        upload = {"uploadId": made.xml.findtext("UploadId")}
        part = self.store.ask("PUT", PLAIN, key, {**upload, "partNumber": "1"}, body=expand(label))
        return upload, part.headers["etag"]

    def upload(self, key: str) -> None:
        self.labels[key] = self.label(self.sizes[key])
        upload, etag = self.begin_upload(key, self.labels[key])
        # A repeated request may find the upload completed.
        self.store.ask("POST", PLAIN, key, upload, body=complete_xml([(1, etag, "")]),
                       wanted=(200, 404))
        self.store.expect(PLAIN, key, self.labels[key])

    def abandon_upload(self, key: str) -> None:
        self.begin_upload(key, self.label(self.sizes[key]))

    def break_off(self, key: str) -> None:
        raw, size = self.store.raw, self.sizes[key]
        with contextlib.suppress(OSError), contextlib.closing(raw.connect()) as connection:
            connection.send(put_head(raw, PLAIN, key, size) + bytes(size // 2))

    def check(self, _: str) -> None:
        key = self.rng.choice(list(self.labels))
        self.store.expect(PLAIN, key, self.labels[key])

    def check_listing(self, _: str = "") -> None:
        listed = sorted(key for key, _ in self.store.versions(PLAIN, f"{self.name}/"))
        assert listed == sorted(self.labels), f"{PLAIN}/{self.name}/ lists {listed}"

    def step(self) -> None:
        mix = {self.replace: 45, self.check: 35, self.delete_and_put: 5, self.copy: 5,
               self.upload: 4, self.check_listing: 2, self.abandon_upload: 2, self.break_off: 2}
        self.rng.choices(list(mix), list(mix.values()))[0](self.rng.choice(self.changing))

    def finish(self) -> None:
        self.check_listing()
        for key, label in self.labels.items():
            self.store.expect(PLAIN, key, label)


class Bundler(Overwriter):
    """Replaces several small objects at once, so that they share chunks, which get gaps."""

    def __init__(self, servers: Sequence[Server], seed: int) -> None:
        super().__init__("bundler", servers, seed, [6000])
        self.sessions = [Session(servers[:1], random.Random(seed + i)) for i in range(8)]

    def step(self) -> None:
        self.check("")
        if self.rng.random() < 0.15:
            keys = self.rng.sample(self.changing, len(self.sessions))
            self.labels |= {key: self.label(self.sizes[key]) for key in keys}
            with ThreadPoolExecutor(len(keys)) as pool:
                list(pool.map(lambda session, key: session.ask(
                    "PUT", PLAIN, key, body=expand(self.labels[key])), self.sessions, keys))


class Replicator(Client):
    """Adds a version to a key of a linked bucket, and deletes the older ones."""

    def __init__(self, servers: Sequence[Server], remote: Server, seed: int) -> None:
        super().__init__("replicator", servers, seed)
        self.remote = Session([remote], self.rng)
        self.labels: dict[str, str] = {}

    def step(self) -> None:
        number = self.rng.randrange(2 * len(SIZES))
        key = f"{self.name}/{number}"
        self.store.expect(LINKED, key, self.labels.get(key))
        self.labels[key] = self.label(SIZES[number % len(SIZES)])
        newest = self.put(LINKED, key, self.labels[key]).headers["x-amz-version-id"]
        for _, version in self.store.versions(LINKED, key):
            if version != newest:
                self.store.ask("DELETE", LINKED, key, {"versionId": version})

    def finish(self) -> None:
        versions = self.store.versions(LINKED, self.name)
        eventually(lambda: self.remote.versions(LINKED, self.name) == versions, PATIENCE, 1,
                   "the same versions at the remote")
        for key, label in self.labels.items():
            self.store.expect(LINKED, key, label)
            self.remote.expect(LINKED, key, label)


class Expirer(Client):
    """Writes ever new keys, which a rule deletes: not too early, and not much too late."""

    def __init__(self, servers: Sequence[Server], seed: int) -> None:
        super().__init__("expirer", servers, seed)
        self.living: collections.deque[tuple[float, str]] = collections.deque()

    def forget_expired(self) -> bool:
        while self.living:
            began, label = self.living[0]
            found = self.store.read(EXPIRING, label)
            age = time.monotonic() - began
            if found:
                assert found == label, f"{EXPIRING}/{label} is {found}"
                assert age < LIFETIME + PATIENCE, f"{EXPIRING}/{label} does not expire"
                return False
            assert age >= LIFETIME, f"{EXPIRING}/{label} is gone after {age:.0f} s"
            self.living.popleft()
        return True

    def step(self) -> None:
        label = self.label(self.rng.choice(SIZES[:-1]))
        self.living.append((time.monotonic(), label))
        self.put(EXPIRING, label, label)
        self.forget_expired()

    def finish(self) -> None:
        eventually(self.forget_expired, 2 * PATIENCE, 1, "the last expiry")


class Eraser(Client):
    """Erases a person's replicated objects, and follows the receipts. Once one is final, it
    erases at the remote too, as docs/operate/ERASE.md advises."""

    def __init__(self, servers: Sequence[Server], remote: Server, seed: int) -> None:
        super().__init__("eraser", servers, seed)
        self.remote = Session([remote], self.rng)
        self.folders = [server.data for server in (*servers, remote)]
        self.open: list[tuple[Session, int, str, float]] = []
        self.asked: collections.Counter[Session] = collections.Counter()  # with repetitions
        self.waits: list[float] = []  # seconds, for each final receipt
        self.person = self.write_person()

    def write_person(self) -> str:
        prefix = f"people/{next(self.numbers)}/"
        for size in SIZES:
            self.put(LINKED, f"{prefix}{size}", self.label(size, ERASED))
        return prefix

    def erase(self, store: Session, prefix: str) -> None:
        before = store.requests
        reply = store.ask("POST", path="/-/erasures", query={"bucket": LINKED, "prefix": prefix})
        self.asked[store] += store.requests - before
        self.open.append((store, json.loads(reply.body)["id"], prefix, time.monotonic()))

    def follow_receipts(self) -> bool:
        for erasure in list(self.open):
            store, number, prefix, began = erasure
            reply = store.ask("GET", path="/-/erasures", query={"id": str(number)})
            state, waited = json.loads(reply.body)["erasures"][0], time.monotonic() - began
            if not state["clean"]:
                assert waited < PATIENCE, f"a receipt is not final after {waited:.0f} s: {state}"
                continue
            store.ask("GET", path="/-/erasures/receipt", query={"id": str(number)})
            self.open.remove(erasure)
            self.waits.append(waited)
            if store is self.store:
                self.erase(self.remote, prefix)
        return not self.open

    def longest_wait(self) -> float:
        return max((time.monotonic() - began for *_, began in list(self.open)), default=0)

    def check_erased(self, store: Session) -> None:
        pending = (self.person, *(prefix for _, _, prefix, _ in self.open))
        back = [key for key, _ in store.versions(LINKED, "people/") if not key.startswith(pending)]
        assert not back, f"erased objects are back: {back}"

    def step(self) -> None:
        for size in SIZES:
            assert self.store.read(LINKED, f"{self.person}{size}"), f"{self.person} is missing"
        self.erase(self.store, self.person)
        self.person = self.write_person()
        self.check_erased(self.store)
        self.check_erased(self.remote)

    def finish(self) -> None:
        self.erase(self.store, self.person)
        eventually(self.follow_receipts, 3 * PATIENCE, 1, "the last receipt")
        for store in self.store, self.remote:
            assert store.versions(LINKED, "people/") == []
        for folder in self.folders:
            files = files_holding(folder, [ERASED.encode()])
            assert not files, f"{folder} has erased bytes in {files}"


class Sensor(Client):
    """Gives readings to an agent. Deletes each from the store when it has arrived, so a
    reading that arrives twice is left over."""

    def __init__(self, device: Device, servers: Sequence[Server], seed: int) -> None:
        super().__init__(device.name, servers, seed)
        self.device = device
        self.underway: collections.deque[tuple[float, str]] = collections.deque()
        self.kill_is_due = False

    def collect(self) -> bool:
        while self.underway:
            given, label = self.underway[0]
            key = self.device.key(label)
            reply = self.store.ask("GET", SENSORS, key, wanted=(200, 404))
            if reply.status == 404:
                assert time.monotonic() - given < PATIENCE, f"{key} does not arrive"
                return False
            _, text = seal_reference.open_envelope(self.device.own, reply.body)
            assert text == expand(label), f"{key} has wrong bytes"
            self.store.ask("DELETE", SENSORS, key, {"versionId": reply.headers["x-amz-version-id"]})
            self.underway.popleft()
        return True

    def step(self) -> None:
        self.collect()
        label = self.label(self.rng.choice(SIZES[:-1]))
        self.device.give(label, expand(label))
        self.underway.append((time.monotonic(), label))
        if self.kill_is_due:
            self.kill_is_due = False
            self.device.kill()
            self.device.start()

    def finish(self) -> None:
        eventually(self.collect, 2 * PATIENCE, 1, "the last reading")
        twice = self.store.versions(SENSORS, self.device.key(""))
        assert not twice, f"readings have arrived twice: {twice}"
