"""The stores and the device in tests/golden/release-VERSION.tar.xz, from 0.2.0 on: how to
start them, and how to ask what they hold. tests/golden/make_release.py asks the release, and
the tests ask the present programs the same.

    one      a single server with TLS; the device delivers to it
    far      the remote of `one`, for replication, a storage class and a move
    c1..c3   a cluster with two partitions
    twin     a single server in a site group with the cluster
    device   an agent with a backlog

From program format 9 on there are also:

    camera   an agent that takes parcels into the folder `received`
    earlier  the catalogue of `far` at an earlier time

From program format 10 on there is also:

    drill    a single server with three drives, which was restored and resumed as a drill

From program format 12 on there are also:

    car      an agent that keeps its recordings, and watches the folder `inbox`
    worn     a single server with a drive that had damage, and one that is drained

From program format 13 on there are also:

    plant    a single server with TLS, which took a bucket with rules from `far`, and whose restore was undone
    logger   an agent of `plant` that keeps clips, follows `log.txt`, and leaves the files in `shelf`

From program format 14 on there is also:

    heir     a single server that has migrated all of `worn`, and has links to `far`
"""
import contextlib
import functools
import json
import os
import pathlib
import re
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any

from rig import ROOT
from rig import server as server_module
from rig.ports import free_port
from rig.releases.release import Release
from rig.s3.s3http import S3
from rig.server import Server, environment, run_godwit
from rig.util import blob, eventually, exclusive, md5, run

GOLDEN = ROOT / "tests/golden"
# The catalogues and the device remember these ports. The system hands out none of them.
PORTS = {"one": 21920, "far": 21921, "twin": 21922, "c1": 21923, "c2": 21924, "c3": 21925,
         "drill": 21926, "worn": 21927, "plant": 21928, "heir": 21929}
FIRST_FORMATS = {"drill": 10, "worn": 12, "plant": 13, "heir": 14}
CLUSTER_PORTS = {"c1": 21933, "c2": 21934, "c3": 21935}
HOOK_PORT, CLOSED_PORT, TEAM_PORT = 21940, 21942, 21943
MINIO_PORT, PLAIN_PORT = 21944, 21945  # of relays before `far`
MEMBERS = tuple(CLUSTER_PORTS)

BUCKET_SETTINGS = ("acl", "cors", "encryption", "inventory", "lifecycle", "notification",
                   "object-lock", "policy", "replication", "tagging", "versioning", "website")
# These headers of a reply say nothing of the object, or change when a backlog is sent.
PASSING_HEADERS = {"date", "server", "connection", "x-amz-request-id", "x-amz-id-2",
                   "x-amz-replication-status"}
PASSING_MEMBERS = {"now_ms", "used_ms", "checked_ms", "source"}


def archive(release: Release) -> pathlib.Path:
    return GOLDEN / f"release-{release.name}.tar.xz"


def pattern(size: int, seed: Any) -> bytes:
    """Bytes that differ by @seed, and that xz packs well even as parity."""
    return (blob(509, seed) * (size // 509 + 1))[:size]


def utc(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


class Estate:
    """All programs over the folders of @release in @folder. None is started yet."""

    def __init__(self, release: Release, folder: pathlib.Path) -> None:
        self.release = release
        self.folder = folder
        self.agent: subprocess.Popen[bytes] | None = None
        self.agent_port = free_port()
        self.edge = os.environ.get("GODWIT_EDGE") or os.path.join(
            os.path.dirname(server_module.GODWIT), "godwit-edge")
        self.servers = {name: self._server(name) for name in PORTS
                        if release.format >= FIRST_FORMATS.get(name, 0)}

    def _server(self, name: str) -> Server:
        flags, ca = ["--name", name, "--partitions", "2" if name in MEMBERS else "0"], None
        if name == "one":
            flags += ["--tls", "auto", "--drives", "10", "--website-domain", "pages.test",
                      "--bucket-metrics", "20", "--device-metrics", "20"]
            ca = str(self.folder / "one/identity/ca.crt")
        if name == "far" and self.release.format >= 9:  # Parity of ciphertext cannot be packed.
            flags += ["--drives", "2", "--ec", "1+1", "--segment-bytes", "9MiB"]
        if name == "drill":
            flags += ["--drives", "3"]
        if name == "worn":
            flags += ["--drives", "3", "--ec", "1+1", "--segment-bytes", "9MiB", "--catalogue-mirror", "off"]
        if name == "plant":
            flags += ["--tls", "auto", "--drives", "2", "--ec", "1+1", "--segment-bytes", "9MiB",
                      "--catalogue-mirror", "off"]
            ca = str(self.folder / "plant/identity/ca.crt")
        if name == "heir":
            flags += ["--drives", "3", "--ec", "1+1", "--segment-bytes", "9MiB", "--catalogue-mirror", "off",
                      "--part-min", "1"]
        if name in MEMBERS:
            flags += ["--cluster", f"127.0.0.1:{CLUSTER_PORTS[name]}", "--zone", f"zone-{name}",
                      "--drives", "2"]
        return Server(str(self.folder / name), flags, port=PORTS[name], tls_ca=ca, start=False)

    def __getitem__(self, name: str) -> Server:
        return self.servers[name]

    def start(self, *names: str) -> None:
        """Starts those of the servers that do not run, all at once."""
        stopped = [self[name] for name in names if self[name].process is None]
        for server in stopped:
            if server in (self["c2"], self["c3"]):
                server.env = dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"),
                                      self["c1"].credentials))
            server.start(wait=False)
        for server in stopped:
            server.wait_ready()

    def raw(self, name: str, keys: list[str] | None = None) -> S3:
        """A client of a server, by default with root's keys."""
        keys = keys or self[name].credentials
        return S3("127.0.0.1", PORTS[name], *keys, ca=self[name].tls_ca)

    def attempt(self, name: str, line: str) -> subprocess.CompletedProcess[str]:
        """Runs `godwit LINE` in the folder, as root of a server."""
        access, secret = self[name].credentials
        return run_godwit(*line.split(), cwd=self.folder, env={
            "GODWIT_ENDPOINT": self[name].endpoint, "GODWIT_CA_BUNDLE": self[name].tls_ca or "",
            "AWS_ACCESS_KEY_ID": access, "AWS_SECRET_ACCESS_KEY": secret})

    def cli(self, name: str, line: str) -> str:
        done = self.attempt(name, line)
        assert done.returncode == 0, f"{line}: {done.stdout}{done.stderr}"
        return done.stdout

    def ask(self, name: str, line: str) -> Any:
        return json.loads(self.cli(name, line + " --json"))

    def status(self, name: str) -> Any:
        """What `godwit status` says, whether or not all is well."""
        return json.loads(self.attempt(name, "status --json").stdout)

    def listing(self, name: str, line: str) -> Any:
        """Like ask, but without the members that change by themselves."""
        return json.loads(self.cli(name, line + " --json"), object_hook=lambda members: {
            key: value for key, value in members.items() if key not in PASSING_MEMBERS})

    def drives_of(self, path: str) -> set[int]:
        """The drives of `one` that have the shards of an object."""
        return {shard["drive"] for chunk in self.ask("one", f"explain s3://{path}")["chunks"]
                for shard in chunk["shards"]}

    def is_held(self, name: str, path: str) -> bool:
        return self.raw(name).head(*path.split("/", 1)).headers.get("x-amz-object-lock-legal-hold") == "ON"

    def device(self, line: str, data: str = "device") -> str:
        return run(self.edge, *line.split(), "--data", data, cwd=self.folder,
                   env=environment()).stdout

    def start_agent(self, data: str = "device", *flags: str) -> None:
        self.stop_agent()  # A test that has failed leaves its agent running.
        self.agent = agent = subprocess.Popen(
            [self.edge, "run", "--data", data, "--listen", f"127.0.0.1:{self.agent_port}", *flags],
            cwd=self.folder, env=environment(), stdin=subprocess.DEVNULL)

        def is_ready() -> bool:
            assert agent.poll() is None
            with contextlib.suppress(OSError):
                return self.to_agent("GET", "/-/ready").status == 200
            return False
        eventually(is_ready, timeout=60)

    def start_camera(self) -> None:
        self.start_agent("camera", "--config", "camera.conf", "--receive", str(self.folder / "received"))

    def start_car(self) -> None:
        self.start_agent("car", "--watch", str(self.folder / "inbox"))

    def start_logger(self) -> None:
        """The watched folder is relative, because its account goes by that name."""
        self.start_agent("logger", "--watch", "shelf", "--watch-leave",
                         "--tail", f"log={self.folder}/log.txt", "--lines-wait", "100ms")

    def logged(self, prefix: str) -> list[str]:
        """The objects below @prefix that the logger has delivered, once for each version."""
        prefix = "logger/" + prefix
        listing = self.raw("plant").request("GET", "works", query={"versions": "", "prefix": prefix}).xml
        return [entry.findtext("Key").removeprefix("logger/") for entry in listing.iter("Version")]

    def accounts(self) -> dict[str, tuple[int, int]]:
        """How many items each kind of the logger's sources has seen, and how many it has stored."""
        return {source["kind"]: (source["seen"], source["stored"])
                for source in json.loads(self.device("status --json", "logger"))["sources"]
                if source["kind"] in ("watch", "tail")}

    def record(self, name: str, body: bytes) -> None:
        reply = self.to_agent("PUT", f"/cars/cars/car/{name}", body, {"x-godwit-duration": "1ms"})
        assert reply.status == 200, reply

    def clips(self) -> list[str]:
        """The recordings that the car has delivered, once for each version."""
        listing = self.raw("one").request("GET", "cars", query={"versions": ""}).xml
        return [entry.findtext("Key").removeprefix("cars/car/") for entry in listing.iter("Version")]

    def link(self, bucket: str) -> Any:
        """What `one` says of a bucket's link."""
        return next(link for link in self.ask("one", "link ls")["links"] if link["bucket"] == bucket)

    def set_hold(self, name: str, path: str, status: str) -> None:
        bucket, key = path.split("/", 1)
        self[name].client().put_object_legal_hold(Bucket=bucket, Key=key, LegalHold={"Status": status})

    def received(self) -> dict[str, str]:
        """The files of the camera's parcel. It has none while one parcel replaces another."""
        with contextlib.suppress(FileNotFoundError):
            return {path.name: path.read_text()
                    for path in (self.folder / "received/current").resolve().iterdir()}
        return {}

    def target(self, name: str) -> Any:
        """What `one` says of an event target."""
        return next(t for t in self.ask("one", "event ls")["targets"] if t["name"] == name)

    def allow_team(self, users: str) -> str:
        """Sets who may send to the event target `team` of `one`."""
        return self.cli("one", f"event target add team --url http://127.0.0.1:{TEAM_PORT}/ "
                               f"--users {users} --json")

    def to_agent(self, method: str, path: str, body: bytes = b"", headers: dict[str, str] | None = None) -> Any:
        return S3("127.0.0.1", self.agent_port, "", "").request(
            method, path=path, body=body, headers=headers or {}, sign=False)

    def stop_agent(self) -> None:
        if self.agent is not None:
            self.agent.terminate()
            self.agent.wait()
            self.agent = None

    def contents(self, name: str, *buckets: str) -> dict[str, Any]:
        """The settings of a server's @buckets (by default all), and every version with its
        headers, its tags and the MD5 of its bytes."""
        raw, found = self.raw(name), {}
        with contextlib.closing(raw.connect()) as connection:
            def get(bucket: str | None, key: str | None = None, **query: str) -> Any:
                return raw.request("GET", bucket, key, query, connection=connection)

            for bucket in buckets or [e.text for e in get(None).xml.iter("Name")]:
                for setting in BUCKET_SETTINGS:
                    reply = get(bucket, **{setting: ""})
                    found[f"{bucket}?{setting}"] = reply.code or reply.body.decode()
                listing = get(bucket, versions="").xml
                assert listing.findtext("IsTruncated") == "false"
                for entry in (e for e in listing if e.tag in ("Version", "DeleteMarker")):
                    key, version = entry.findtext("Key"), entry.findtext("VersionId")
                    facts = {e.tag: e.text for e in entry.iter() if len(e) == 0}
                    if entry.tag == "Version":
                        reply = get(bucket, key, versionId=version)
                        facts |= {header: value for header, value in reply.headers.items()
                                  if header not in PASSING_HEADERS}
                        facts |= {"status": reply.status, "md5": md5(reply.body)}
                    if "x-amz-tagging-count" in facts:
                        facts["tags"] = get(bucket, key, versionId=version, tagging="").body.decode()
                    found[f"{bucket}/{key} {version}"] = facts
        return found


@contextlib.contextmanager
def estate(release: Release, folder: pathlib.Path) -> Iterator[Estate]:
    """Only one at a time can have the ports, which all releases since 0.2.0 share. Every
    server must end well."""
    with exclusive("release-0.2.0"), contextlib.ExitStack() as stack:
        made = Estate(release, folder)
        for server in made.servers.values():
            stack.callback(server.close)
        stack.callback(made.stop_agent)
        yield made


def home_of(data: pathlib.Path) -> str:
    """Returns the file `home` that release 0.4.0 would have written in the folder @data."""
    born = run("stat", "-c", "%.9W", str(data), env=environment(LC_ALL="C")).stdout.strip()
    id_file = pathlib.Path("/etc/machine-id")
    lasts = id_file.exists() and run("stat", "-f", "-c", "%T", str(id_file)).stdout.strip() not in (
        "tmpfs", "overlayfs")
    return f"born {born}\npath {data.resolve()}\nmachine {id_file.read_text() if lasts else ''}"


def make_reserves_sparse(folder: pathlib.Path) -> None:
    """A catalogue's reserve is zeros, of which a server knows only the length. They are 97% of the stores' bytes."""
    for path in folder.rglob("reserve"):
        if "meta" in path.relative_to(folder).parts:
            size = path.stat().st_size
            os.truncate(path, 0)
            os.truncate(path, size)


def pack(folder: pathlib.Path, names: list[str], path: pathlib.Path) -> None:
    """Writes @names of @folder to the archive @path. Their zeros become holes, which take no time to unpack."""
    for home in folder.glob("*/home"):
        assert home.read_text() == home_of(home.parent), "home_of() must write the same"
    for home in folder.rglob("home"):  # A machine's id is confidential.
        home.write_text(re.sub(r"(?m)^machine \w+", "machine " + "0" * 32, home.read_text()))
    make_reserves_sparse(folder)  # fallocate leaves what was allocated but never written.
    for file in folder.rglob("*"):
        if file.is_file():
            run("fallocate", "--dig-holes", str(file), check=file.stat().st_size > 0)
    run("tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
        "-I", "xz -9e", "-cf", str(path), *names, cwd=folder, timeout=900)


@functools.cache
def _original(release: Release) -> tempfile.TemporaryDirectory[str]:
    """Unpacking takes far longer than a copy, so a process does it once."""
    folder = tempfile.TemporaryDirectory(prefix="godwit-release.")
    run("tar", "--no-same-owner", "-xf", str(archive(release)), cwd=folder.name)
    make_reserves_sparse(pathlib.Path(folder.name))
    return folder


def unpacked(release: Release, folder: pathlib.Path) -> contextlib.AbstractContextManager[Estate]:
    """The stores look as if the release had run in @folder. Copies would wait to be resumed."""
    run("cp", "-a", *map(str, pathlib.Path(_original(release).name).iterdir()), str(folder))
    for home in folder.glob("*/home"):
        home.write_text(home_of(home.parent))
    return estate(release, folder)
