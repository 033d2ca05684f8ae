"""The set-ups. Each is a store that a test uses like one Server."""
import contextlib
import ctypes
import json
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from typing import Any

from rig import ROOT, setups
from rig.authorities import Holder
from rig.nginx import running
from rig.ports import free_port
from rig.s3.s3http import S3
from rig.server import Server, scratch
from rig.util import eventually

CLONE_NEWNS = 0x20000
HOSTS = ("one.godwit.test", "two.godwit.test", "three.godwit.test")
# These commands need nothing but S3, unless they search for a subject.
S3_COMMANDS = "ls cp mv sync cat rm stat du mb rb".split()


def manual_settings(upstream: str) -> str:
    """The lines that the manual gives for nginx's block `server`."""
    page = (ROOT / "docs/reference/APPS.md").read_text()
    lines = re.search(r"For nginx [^\n]*\n\n((?:    .*\n)+)", page)
    assert lines and "http://127.0.0.1:9000;" in lines[1]
    return lines[1].replace("127.0.0.1:9000", upstream)


def without(option: str, flags: Sequence[str]) -> list[str]:
    return [flag for before, flag in zip(["", *flags], flags) if option not in (before, flag)]


class SetUp(Server):
    """Its @port and @endpoint are those for clients. The rest of a Server is the first server's."""

    # A test that gives one of these options has arranged its store itself.
    OWN_OPTIONS: tuple[str, ...] = ("--tls", "--tls-cert", "--join", "--admin-listen", "--trusted-proxy")

    @classmethod
    def prepare(cls, folder: pathlib.Path) -> None:
        """Runs once, before the first test of a process."""

    @classmethod
    def can_replace(cls, data: str | None = None, flags: Sequence[str] = (), *, port: int | None = None,
                    start: bool = True, **_: Any) -> bool:
        given = {flag.partition("=")[0] for flag in flags}
        return start and not data and not port and not given & set(cls.OWN_OPTIONS)

    def __init__(self, *arguments: Any, **more: Any) -> None:
        self.inner_port = free_port()
        self.front = contextlib.ExitStack()
        super().__init__(*arguments, **more)

    @property
    def listen(self) -> str:
        return f"127.0.0.1:{self.inner_port}"

    @property
    def own_endpoint(self) -> str:
        return f"http://{self.listen}"

    def start_nginx(self, text: str, *ports: int) -> None:
        """It starts anew with the servers, or it would avoid them for ten seconds after a restart."""
        folder = scratch()
        self.front.callback(shutil.rmtree, folder, ignore_errors=True)
        self.front.enter_context(running(folder, text, ports[0]))
        for port in ports:
            setups.fronts[port] = self.tls_ca
            self.front.callback(setups.fronts.pop, port)

    def stop(self, timeout: float = 30) -> int | None:
        self.front.close()
        return super().stop(timeout)

    def kill9(self) -> None:
        self.front.close()
        super().kill9()


class Proxy(SetUp):
    """TLS ends at nginx. One of its ports leads to --listen, for the commands that need only S3, and one
    to --admin-listen, for the browser. Other tests mix both kinds of request, so a third chooses by the path."""

    OWN_OPTIONS = (*SetUp.OWN_OPTIONS, "--region")
    folder: pathlib.Path

    @classmethod
    def prepare(cls, folder: pathlib.Path) -> None:
        authority = Holder("authority")
        server = Holder("server", authority)
        cls.folder = folder
        (folder / "ca.crt").write_bytes(authority.pem)
        (folder / "server.pem").write_bytes(server.pem + server.key_bytes())
        names = "SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE"
        trust = dict.fromkeys(names, str(folder / "ca.crt"))
        os.environ.update(trust, AWS_CA_BUNDLE=str(folder / "ca.crt"))  # rclone does not start with that one
        setups.variables.update(trust, AWS_DEFAULT_REGION=setups.REGION)

    def __init__(self, *arguments: Any, **more: Any) -> None:
        self.admin_port, self.s3_port, self.console_port = free_port(), free_port(), free_port()
        super().__init__(*arguments, **more | {"tls_ca": str(self.folder / "ca.crt")})

    def command(self, *more: str) -> list[str]:
        return super().command("--trusted-proxy", "127.0.0.3", "--region", setups.REGION,
                               "--admin-listen", f"127.0.0.1:{self.admin_port}", *more)

    def start(self, timeout: float = 60, wait: bool = True) -> Server:
        super().start(timeout, wait)
        self.start_nginx(f"""
            ssl_certificate {self.folder}/server.pem; ssl_certificate_key {self.folder}/server.pem;
            map $request_uri $inner {{ ~^/(-|minio/admin)/ {self.admin_port}; default {self.inner_port}; }}
            server {{ listen 127.0.0.1:{self.port} ssl; {manual_settings("127.0.0.1:$inner")} }}
            server {{ listen 127.0.0.1:{self.s3_port} ssl; {manual_settings(self.listen)} }}
            server {{ listen 127.0.0.1:{self.console_port} ssl; {manual_settings(f"127.0.0.1:{self.admin_port}")} }}""",
                         self.port, self.s3_port, self.console_port)
        return self

    @property
    def console_endpoint(self) -> str:
        return f"https://127.0.0.1:{self.console_port}"

    def endpoint_for(self, arguments: Sequence[str]) -> str:
        needs_only_s3 = arguments and arguments[0] in S3_COMMANDS and "--subject" not in arguments
        return f"https://127.0.0.1:{self.s3_port}" if needs_only_s3 else self.endpoint


class Three(SetUp):
    """Three servers, which start and stop together."""

    OWN_OPTIONS = (*SetUp.OWN_OPTIONS, "--zone", "--drive", "--drives", "--ec")
    hosts: Sequence[str] = ("127.0.0.1",) * 3

    def __init__(self, *arguments: Any, **more: Any) -> None:
        self.links = [free_port() for _ in self.hosts]
        self.others: list[Server] = []
        super().__init__(*arguments, **more)

    @property
    def region(self) -> str:
        return dict(zip(self.flags, self.flags[1:])).get("--region", setups.REGION)

    def flags_of(self, number: int) -> list[str]:
        link = self.links[number]
        return ["--cluster", f"127.0.0.1:{link}", "--advertise", f"{self.hosts[number]}:{link}",
                "--zone", f"z{number + 1}", "--drives", "2"]

    def command(self, *more: str) -> list[str]:
        return [*without("--cluster", super().command(*more)), *self.flags_of(0)]

    def start(self, timeout: float = 60, wait: bool = True) -> Server:
        is_new = not self.others
        super().start(timeout, wait=is_new)
        joining = []
        if is_new:
            token = self.cli("token", "add", "--uses", "2",
                             env={"GODWIT_ENDPOINT": self.own_endpoint, "AWS_REGION": self.region})
            joining = ["--join", f"{self.hosts[0]}:{self.links[0]}", "--token", token.stdout.decode().split()[-1]]
            self.others = [Member(start=False, job_clock=self.job_clock) for _ in self.hosts[1:]]
        for number, other in enumerate(self.others, 1):
            other.flags = [*without("--cluster", self.flags), *self.flags_of(number), *joining]
            other.env = self.env
            other.start(wait=False)
        if wait:
            for server in self, *self.others:
                server.wait_ready(timeout)
        self.open_to_clients()
        if is_new:
            eventually(self.is_formed, timeout, what="a cluster with three voters")
        return self

    def open_to_clients(self) -> None:
        """Runs whenever the servers have started."""

    def is_formed(self) -> bool:
        root = S3(self.host, self.port, *self.credentials, region=self.region)
        cluster = json.loads(root.request("GET", path="/-/status").body)["cluster"]
        return (sum(server["catalogue"] in ("votes", "leads") for server in cluster["servers"]) == 3
                and len(cluster["drives"]) == 6 and all(drive["slots"] > 0 for drive in cluster["drives"])
                and cluster["layout"]["moves_left"] == 0)

    def stop(self, timeout: float = 30) -> int | None:
        servers = [server for server in (self, *self.others) if server.process]
        for server in servers:
            server.process.terminate()
        self.front.close()
        statuses = [server.await_end(timeout) for server in servers]
        return max(statuses, key=abs, default=None)

    def kill9(self) -> None:
        super().kill9()
        for other in self.others:
            other.kill9()

    def alive(self) -> bool:
        return super().alive() and all(other.alive() for other in self.others)

    def remove(self) -> None:
        super().remove()
        for other in self.others:
            other.remove()

    def log(self, lines: int = 40) -> str:
        return super().log(lines) + "".join(other.log(lines) for other in self.others)

    def drive(self, index: int) -> str:
        setups.excuse("it looks at the drives of one server")

    def metrics(self) -> dict[str, float]:
        setups.excuse("it reads the metrics of one server")

    def verify(self, *more: str, **_: Any) -> None:
        setups.excuse("it verifies the folder of one server")


class Member(Server):
    """A further server of a set-up. Only a plain Server is ever replaced by a set-up."""


class Cluster(Three):
    """nginx sends each request to the next server."""

    def flags_of(self, number: int) -> list[str]:
        return [*super().flags_of(number), "--trusted-proxy", "127.0.0.3"]

    def cli(self, *arguments: str, **more: Any) -> subprocess.CompletedProcess[Any]:
        if arguments[:2] == ("job", "pause"):
            setups.excuse("it pauses a job, which affects only the server that is asked")
        return super().cli(*arguments, **more)

    def open_to_clients(self) -> None:
        servers = "".join(f"server {server.listen};" for server in (self, *self.others))
        self.start_nginx(f"""upstream store {{ {servers} }}
            server {{ listen 127.0.0.1:{self.port}; {manual_settings("store")} }}""", self.port)


class Names(Three):
    """Servers and clients use names whose first address, ::1, refuses every connection."""

    hosts = HOSTS

    @classmethod
    def prepare(cls, folder: pathlib.Path) -> None:
        """Only this process and its children see the names, in mounts of their own."""
        if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
            setups.excuse("only root may have an /etc/hosts of its own")
        names = " ".join(HOSTS)
        (folder / "hosts").write_text(f"127.0.0.1 localhost\n::1 {names}\n127.0.0.1 {names}\n")
        subprocess.run(["mount", "--make-rprivate", "/"], check=True)
        subprocess.run(["mount", "--bind", folder / "hosts", "/etc/hosts"], check=True)

    @property
    def listen(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def host(self) -> str:
        return HOSTS[0]


BY_NAME: dict[str, type[SetUp]] = {"cluster": Cluster, "proxy": Proxy, "names": Names}


@contextlib.contextmanager
def replacing_servers(kind: type[SetUp], made: list[SetUp]) -> Iterator[None]:
    """Meanwhile, Server() gives a store of this @kind where it can, and adds that to @made."""
    def choose(*arguments: Any, **more: Any) -> SetUp | None:
        if not kind.can_replace(*arguments, **more):
            return None
        made.append(object.__new__(kind))
        return made[-1]

    before, Server.replacement = Server.replacement, choose
    try:
        yield
    finally:
        Server.replacement = before
