"""Object stores to measure Godwit beside. Each runs on loopback, on free ports,
over a folder of its own, and ends with its stop()."""
from __future__ import annotations

import json
import os
import re
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable
from typing import TypeVar

from server import GODWIT, Server, environment, free_port

T = TypeVar("T")
START_S = 60
ACCESS, SECRET = "benchbench", "bench-secret-key"


class Missing(Exception):
    """The program is not on this machine."""


class Peer:
    """One server in a process of its own. @syncs says what it has synced when it
    answers a PUT, @keeps in what form an object is stored, and @install how to
    have the program."""

    name = ""
    program = ""
    install = ""
    version = ["--version"]
    syncs = ""
    keeps = ""
    is_store = True  # it speaks S3, and so checks signatures and lists keys

    def __init__(self, folder: str) -> None:
        path = os.environ.get("PATH", "") + ":/usr/sbin"
        found = shutil.which(self.program, path=path)
        if found is None:
            raise Missing(self.program)
        self.path = found
        self.folder = folder
        self.port = free_port()
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self.keys = (ACCESS, SECRET)
        os.makedirs(folder)
        self.log = os.path.join(folder, "log")
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                self.command(), stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, cwd=folder, start_new_session=True,
                env=environment(HOME=folder, **self.settings()))
        try:
            self.wait()
        except BaseException:
            self.stop()
            raise

    def command(self) -> list[str]:
        raise NotImplementedError

    def settings(self) -> dict[str, str]:
        return {}

    def wait(self) -> None:
        """Until it takes an object."""
        self.once_it_serves(lambda: self.bench(
            "put", "--size", "1", "--duration", "10ms", "--concurrency", "1"))

    def once_it_serves(self, attempt: Callable[[], T]) -> T:
        """Repeats @attempt while the server starts."""
        end = time.monotonic() + START_S
        while True:
            try:
                return attempt()
            except RuntimeError as error:
                if self.process.poll() is not None or time.monotonic() > end:
                    raise RuntimeError(f"{self.name} does not serve: {error}\n"
                                       f"{self.tail()}") from None
                time.sleep(0.2)

    def tail(self) -> str:
        with open(self.log, errors="replace") as file:
            return "".join(file.readlines()[-10:])

    def stop(self) -> None:
        self.process.terminate()
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    @property
    def pid(self) -> int:
        return self.process.pid

    def flags(self) -> list[str]:
        """Of godwit bench."""
        return ["--pid", str(self.pid)]

    def bench(self, *flags: str) -> dict[str, float]:
        return bench(self.endpoint, self.keys, *flags, *self.flags())

    def ask(self, *command: str) -> str:
        return subprocess.run(
            command, text=True, timeout=20, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, env=environment(HOME=self.folder)).stdout

    def says_version(self) -> str:
        """What it prints, or else what `go install` has noted in it."""
        said = self.ask(self.path, *self.version).partition("\n")[0]
        match = re.search(r"(\d+(?:\.\d+)+|RELEASE\S+|git:\w+)", said)
        if match is None and shutil.which("go"):
            match = re.search(r"\tmod\t\S+\t(\S+)",
                              self.ask("go", "version", "-m", self.path))
        return match[1] if match else "unknown"


def ratio(ours: list[float], peers: list[float]) -> float:
    """The median of the rounds' ratios."""
    return statistics.median(a / b for a, b in zip(ours, peers))


def bench(endpoint: str, keys: tuple[str, str],
          *flags: str) -> dict[str, float]:
    """One run of the load; its JSON."""
    result = subprocess.run(
        [GODWIT, "bench", *flags, "--endpoint", endpoint, "--json"],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600,
        env=environment(AWS_ACCESS_KEY_ID=keys[0],
                        AWS_SECRET_ACCESS_KEY=keys[1]))
    if result.returncode != 0:
        raise RuntimeError(f"godwit bench {' '.join(flags)}: "
                           f"{result.stderr[-1000:].strip()}")
    figures: dict[str, float] = json.loads(result.stdout.split("\n")[-2])
    return figures


class Godwit(Peer):
    name = "Godwit"
    install = "make"
    syncs = "object and catalogue"
    keeps = "4+2 over six folders; small ones once, in the catalogue"

    def __init__(self, folder: str) -> None:
        self.folder = folder
        os.makedirs(folder)
        self.server = Server(data=os.path.join(folder, "data"),
                             flags=["--segment-bytes", "0"])
        self.process = self.server.process
        self.port = self.server.port
        self.endpoint = self.server.endpoint
        self.keys = self.server.credentials
        self.path = GODWIT

    def flags(self) -> list[str]:
        return []  # the server's own metrics say what it uses

    def stop(self) -> None:
        self.server.close()


class MinIO(Peer):
    name = "MinIO"
    program = "minio"
    install = "conda install -c conda-forge minio-server"
    syncs = "object and its metadata"
    keeps = "4+2 over six folders"

    def command(self) -> list[str]:
        drives = [os.path.join(self.folder, f"drive{i}") for i in range(6)]
        return [self.path, "server", "--quiet", "--address",
                f"127.0.0.1:{self.port}", "--console-address",
                f"127.0.0.1:{free_port()}", *drives]

    @staticmethod
    def settings_of(access: str, secret: str) -> dict[str, str]:
        return {"MINIO_ROOT_USER": access, "MINIO_ROOT_PASSWORD": secret,
                "MINIO_STORAGE_CLASS_STANDARD": "EC:2",  # 4+2, as Godwit
                "MINIO_CI_CD": "on",  # drives on the disk of the system
                "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"}

    def settings(self) -> dict[str, str]:
        return self.settings_of(ACCESS, SECRET)


class SeaweedFS(Peer):
    """As `weed server` starts it: the page cache has what a PUT wrote."""

    name = "SeaweedFS"
    program = "weed"
    install = "conda install -c conda-forge seaweedfs"
    version = ["version"]
    syncs = "nothing"
    keeps = "one copy, in one of six folders"

    def command(self) -> list[str]:
        config = os.path.join(self.folder, "s3.json")
        with open(config, "w") as file:
            json.dump({"identities": [{
                "name": "bench", "actions": ["Admin", "Read", "List", "Write"],
                "credentials": [{"accessKey": ACCESS, "secretKey": SECRET}]}]},
                file)
        drives = [os.path.join(self.folder, f"drive{i}") for i in range(6)]
        for drive in drives:
            os.makedirs(drive)
        out = [self.path, "server", f"-dir={','.join(drives)}",
               "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
               "-master.telemetry=false", "-master.volumeSizeLimitMB=1024",
               "-volume.preStopSeconds=0", "-s3", f"-s3.port={self.port}",
               f"-s3.config={config}"]
        # Catalogues on fixed ports, which only some of its versions have.
        known = self.ask(self.path, "server", "-h")
        out += [f"{flag}=0" for flag in ("-s3.port.iceberg", "-s3.port.lance")
                if flag in known]
        for part in ("filer", "s3"):
            out.append(f"-{part}.localSocket={self.folder}/{part}.sock")
        self.master, *others = [(part, free_port(), free_port())
                                for part in ("master", "volume", "filer")]
        for part, port, grpc in (self.master, *others):
            out += [f"-{part}.port={port}", f"-{part}.port.grpc={grpc}"]
        return [*out, f"-s3.port.grpc={free_port()}"]


class SyncedSeaweedFS(SeaweedFS):
    """With the rule that has each write synced, as Godwit does."""

    name = "SeaweedFS with fsync"
    syncs = "object, not its metadata"

    def wait(self) -> None:
        super().wait()
        _, port, grpc = self.master
        subprocess.run(
            [self.path, "shell", f"-master=127.0.0.1:{port}.{grpc}"], text=True,
            input="fs.configure -locationPrefix=/buckets/ -fsync -apply\n",
            check=True, capture_output=True, timeout=START_S, cwd=self.folder,
            env=environment(HOME=self.folder))


class Garage(Peer):
    """One server that keeps one copy, with its settings for fsync on."""

    name = "Garage"
    program = "garage"
    install = "conda install -c conda-forge garage"
    syncs = "object and its metadata"
    keeps = "one copy, in one of six folders"
    KEYS = ("GK" + "be" * 12, "5e" * 32)  # it takes keys of this form only

    def command(self) -> list[str]:
        self.keys = self.KEYS
        self.config = os.path.join(self.folder, "garage.toml")
        drives = ", ".join(
            f'{{ path = "{self.folder}/drive{i}", capacity = "100G" }}'
            for i in range(6))
        with open(self.config, "w") as file:
            file.write(f"""
metadata_dir = "{self.folder}/meta"
data_dir = [{drives}]
metadata_fsync = true
data_fsync = true
replication_factor = 1
compression_level = "none"
rpc_bind_addr = "127.0.0.1:{free_port()}"
rpc_secret = "{os.urandom(32).hex()}"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "127.0.0.1:{self.port}"
""")
        return [self.path, "-c", self.config, "server"]

    def settings(self) -> dict[str, str]:
        return {"RUST_LOG": "warn"}  # else it logs each request

    def order(self, *words: str) -> str:
        """Runs one of its commands, once the server takes it."""
        def attempt() -> str:
            done = subprocess.run(
                [self.path, "-c", self.config, *words], text=True,
                capture_output=True, timeout=START_S,
                env=environment(HOME=self.folder))
            if done.returncode != 0:
                raise RuntimeError(done.stderr[-1000:])
            return done.stdout
        return self.once_it_serves(attempt)

    def wait(self) -> None:
        node = self.order("node", "id", "-q").strip().partition("@")[0]
        self.order("layout", "assign", "-z", "bench", "-c", "600G", node)
        self.order("layout", "apply", "--version", "1")
        self.order("key", "import", "--yes", *self.keys)
        self.order("key", "allow", "--create-bucket", self.keys[0])
        super().wait()


class Nginx(Peer):
    """A web server with DAV, sendfile and no S3: near what the machine can do."""

    name = "nginx"
    program = "nginx"
    install = "apt install nginx-light libnginx-mod-http-dav-ext"
    version = ["-v"]
    syncs = "nothing"
    keeps = "one file"
    is_store = False

    def flags(self) -> list[str]:
        return ["--unsigned"]  # and no --pid: it has several processes

    def command(self) -> list[str]:
        folder = self.folder
        for name in ("root", "body"):
            os.makedirs(os.path.join(folder, name))
        config = os.path.join(folder, "nginx.conf")
        user = "user root;" if os.geteuid() == 0 else ""
        temporary = "\n".join(f"{what}_temp_path {folder}/body;" for what in (
            "client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        with open(config, "w") as file:
            file.write(f"""
{user}
daemon off;
worker_processes {os.cpu_count()};
pid {folder}/nginx.pid;
error_log {folder}/error.log crit;
events {{ worker_connections 1024; }}
http {{
    access_log off;
    sendfile on;
    tcp_nopush on;
    keepalive_requests 1000000;
    client_max_body_size 0;
    {temporary}
    open_file_cache max=10000 inactive=60s;
    server {{
        listen 127.0.0.1:{self.port};
        root {folder}/root;
        # What stands for a bucket: always there.
        location ~ ^/[^/]+/?$ {{
            return 200 '';
        }}
        location / {{
            dav_methods PUT DELETE;
            create_full_put_path on;
        }}
    }}
}}
""")
        return [self.path, "-p", folder, "-c", config, "-e",
                os.path.join(folder, "error.log")]
