"""The stores in tests/golden/state-NAME.tar.xz, each of which an old release left in a state that
later ones no longer reach. tests/golden/make_states.py says how each was made.

    here     a single server
    there    its remote, or nothing if the state needs none
    c1..c3   a cluster with two partitions and four drives on each server
"""
import contextlib
import json
import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

from rig.releases.released import GOLDEN, home_of, make_reserves_sparse
from rig.remotes import disguises
from rig.server import Server
from rig.util import exclusive, run

# The catalogues remember these ports. The system hands out none of them.
PORTS = {"here": 21950, "there": 21951, "c1": 21952, "c2": 21953, "c3": 21954}
CLUSTER_PORTS = {"c1": 21962, "c2": 21963, "c3": 21964}
HOOK_PORT, RELAY_PORTS = 21970, (21971, 21972, 21973)
KEYS = {"GODWIT_ACCESS_KEY_ID": "one-key-for-all", "GODWIT_SECRET_ACCESS_KEY": "one-secret-for-all"}
# The name of a remote and its bucket, the relay before `there`, and that relay's header Server.
DISGUISES = ("minio", disguises.Minio, "MinIO"), ("proxied", disguises.Minio, "nginx"), ("aws", disguises.Aws, "AmazonS3")
LOCAL_GROUPS = "--ec", "6+2+2", "--scrub-interval", "0"


def archive(name: str) -> pathlib.Path:
    return GOLDEN / f"state-{name}.tar.xz"


class State:
    """The servers over the folders in @folder. None is started yet."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.here, self.there = self._server("here", "--partitions", "0"), self._server("there", "--partitions", "0")
        self.members = [self._server(name, "--partitions", "2", "--name", name, "--cluster", f"127.0.0.1:{port}",
                                     "--zone", f"zone-{name}", "--drives", "4", *LOCAL_GROUPS)
                        for name, port in CLUSTER_PORTS.items()]
        self.servers = [self.here, self.there, *self.members]

    def _server(self, name: str, *flags: str) -> Server:
        return Server(str(self.folder / name), flags, KEYS, PORTS[name], start=False)

    @property
    def expect(self) -> Any:
        """What the maker of the state has recorded."""
        return json.loads((self.folder / "expect.json").read_text())

    def attempt(self, line: str, server: Server | None = None) -> subprocess.CompletedProcess[str]:
        """Runs `godwit LINE` in the folder, by default against `here`."""
        return (server or self.here).cli(*line.split(), check=False, text=True, cwd=self.folder)

    def cli(self, line: str, server: Server | None = None) -> str:
        done = self.attempt(line, server)
        assert done.returncode == 0, f"{line}: {done.stdout}{done.stderr}"
        return done.stdout

    def ask(self, line: str, server: Server | None = None) -> Any:
        """Returns the command's JSON, whatever its exit status is."""
        return json.loads(self.attempt(line + " --json", server).stdout)

    def add_remote(self, name: str, url: str, options: str = "", server: Server | None = None) -> None:
        (self.folder / "secret").write_text(KEYS["GODWIT_SECRET_ACCESS_KEY"])
        self.cli(f"remote add {name} --url {url} --access-key {KEYS['GODWIT_ACCESS_KEY_ID']} "
                 f"--secret-file secret {options}", server)

    def link(self, bucket: str) -> Any:
        """What `here` says of a bucket's link."""
        return next(link for link in self.ask("link ls")["links"] if link["bucket"] == bucket)

    def is_settled(self, bucket: str) -> bool:
        """Has the link sent all that it can send?"""
        link = self.link(bucket)
        return link["existing"] != "walking" and bool(link["failed"] or not link["owed"])

    def join(self, member: Server) -> None:
        """Starts @member as a new server of the cluster of `c1`."""
        flags, token = member.flags, self.cli("token create", self.members[0]).split()[-1]
        member.flags = [*flags, "--join", f"127.0.0.1:{CLUSTER_PORTS['c1']}", "--token", token]
        member.start()
        member.flags = flags


@contextlib.contextmanager
def state(folder: pathlib.Path) -> Iterator[State]:
    """Only one at a time can have the ports. Every server must end well."""
    with exclusive("states"), contextlib.ExitStack() as stack:
        made = State(folder)
        for server in made.servers:
            stack.callback(server.close)
        yield made


def unpacked(name: str, folder: pathlib.Path) -> contextlib.AbstractContextManager[State]:
    """The stores look as if the release had run in @folder."""
    run("tar", "--no-same-owner", "-xf", str(archive(name)), cwd=folder)
    make_reserves_sparse(folder)
    for home in folder.glob("*/home"):
        home.write_text(home_of(home.parent))
    return state(folder)
