"""Object stores to measure Godwit beside. Each runs on loopback, on free ports,
over a folder of its own, and ends with its stop(). Given a Certificate, it speaks
only HTTPS."""
import contextlib
import glob
import json
import os
import re
import shutil
import statistics
import subprocess
import time
import urllib.request
from collections.abc import Callable
from typing import Any, TypeVar

import machine
from rig.authorities import Holder
from rig.server import GODWIT, Server, environment, free_port

T = TypeVar("T")
START_S = 60
ACCESS, SECRET = "benchbench", "bench-secret-key"


class Missing(Exception):
    """The program is not on this machine."""


class Certificate:
    """A certificate for @host (None: 127.0.0.1) with a P-256 key, and its CA. The
    @folder has the layout of MinIO's --certs-dir."""

    def __init__(self, folder: str, host: str | None = None,
                 authority: Holder | None = None) -> None:
        self.folder = folder
        self.ca, self.cert, self.key = (os.path.join(folder, name) for name in (
            "CAs/ca.crt", "public.crt", "private.key"))
        authority = authority or Holder("bench")
        server = Holder("server", authority, host)
        os.makedirs(os.path.dirname(self.ca))
        for path, text in ((self.ca, authority.pem), (self.cert, server.pem),
                           (self.key, server.key_bytes())):
            with open(path, "wb") as file:
                file.write(text)


class Peer:
    """One server in a process of its own. @syncs says what is durable when it answers
    a PUT, @source where that is written, @keeps in what form an object is stored, and
    @install how to have the program."""

    name = ""
    program = ""
    install = ""
    version = ["--version"]
    syncs = ""
    source = ""
    keeps = ""
    is_store = True  # it speaks S3, and so checks signatures and lists keys

    def __init__(self, folder: str, tls: Certificate | None = None) -> None:
        path = os.environ.get("PATH", "") + ":/usr/sbin"
        found = shutil.which(self.program, path=path)
        if found is None:
            raise Missing(self.program)
        self.path = found
        self.folder = folder
        self.port = free_port()
        self.tls = tls
        self.endpoint = f"http{'s' if tls else ''}://127.0.0.1:{self.port}"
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
            "put", "--size", "1", "--requests", "1", "--concurrency", "1"))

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

    def large_files(self) -> list[str]:
        """The files that may hold the data of objects of 1 MiB or more."""
        sync(self.folder)
        found = []
        for folder, _, names in os.walk(self.folder):
            for path in (os.path.join(folder, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    if os.path.getsize(path) >= 128 << 10:
                        found.append(path)
        return found

    def read_bytes(self) -> int:
        """What its process has read from the disk."""
        with open(f"/proc/{self.pid}/io") as file:
            return int(dict(line.split(": ") for line in file)["read_bytes"])

    def flags(self) -> list[str]:
        """Of godwit bench."""
        return ["--pid", str(self.pid)]

    def bench(self, *flags: str) -> dict[str, float]:
        trust = ["--ca", self.tls.ca] if self.tls else []
        return bench(self.endpoint, self.keys, *flags, *self.flags(), *trust)

    def watched_bench(self, *flags: str) -> dict[str, float]:
        """The load's figures, with those of the machine meanwhile."""
        before = machine.counters(self.folder)
        return self.bench(*flags) | machine.used(before, machine.counters(self.folder))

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


def sync(folder: str) -> None:
    """What one turn has left unwritten is not to burden the next one."""
    subprocess.run(["sync", "-f", folder], check=False)


def duration(seconds: float) -> tuple[str, str]:
    return "--duration", f"{seconds * 1000:.0f}ms"


def uncache(paths: list[str]) -> None:
    """Drops files from the page cache."""
    for path in paths:
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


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


class ServerOf(Server):
    """A server of any build."""

    def __init__(self, program: str, **options: Any) -> None:
        self.program = program
        super().__init__(**options)

    def command(self, *more: str) -> list[str]:
        return [self.program, *super().command(*more)[1:]]


class Godwit(Peer):
    name = "Godwit"
    install = "make"
    syncs = "data and metadata"
    source = "promise P1 in docs/internals/ARCHITECTURE.md"
    keeps = "4+2 over six folders; small ones once, in the catalogue"

    def __init__(self, folder: str, tls: Certificate | None = None, program: str = GODWIT) -> None:
        self.folder = folder
        self.tls = tls
        os.makedirs(folder)
        https = ["--tls-cert", tls.cert, "--tls-key", tls.key] if tls else []
        self.server = ServerOf(program, data=os.path.join(folder, "data"),
                               flags=["--segment-bytes", "0", *https], tls_ca=tls and tls.ca)
        self.process = self.server.process
        self.port = self.server.port
        self.endpoint = self.server.endpoint
        self.keys = self.server.credentials
        self.path = program

    @staticmethod
    def says_build(program: str = GODWIT) -> str:
        """The first line of its --version."""
        return subprocess.check_output([program, "--version"], text=True).partition("\n")[0]

    def flags(self) -> list[str]:
        return []  # the server's own metrics say what it uses

    def stop(self) -> None:
        self.server.close()


class MinIO(Peer):
    name = "MinIO"
    program = "minio"
    install = "conda install -c conda-forge minio-server"
    syncs = "data and metadata, but not the renames that publish them"
    source = "cmd/xl-storage.go: `RenameData` syncs no folder"
    keeps = "4+2 over six folders"

    def command(self) -> list[str]:
        drives = [os.path.join(self.folder, f"drive{i}") for i in range(6)]
        https = ["--certs-dir", self.tls.folder] if self.tls else []
        return [self.path, "server", "--quiet", *https, "--address",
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
    source = "`ReplicatedWrite` syncs only if the request has `fsync=true`"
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
        if self.tls:
            out += [f"-s3.cert.file={self.tls.cert}", f"-s3.key.file={self.tls.key}"]
        # Catalogues on fixed ports, which only some of its versions have.
        known = self.ask(self.path, "server", "-h")
        out += [f"{flag}=0" for flag in ("-s3.port.iceberg", "-s3.port.lance")
                if flag in known]
        for part in ("filer", "s3"):
            out.append(f"-{part}.localSocket={self.folder}/{part}.sock")
        self.ports = {f"{part}.port{kind}": free_port()
                      for part in ("master", "volume", "filer") for kind in ("", ".grpc")}
        self.ports["s3.port.grpc"] = free_port()
        return [*out, *(f"-{name}={port}" for name, port in self.ports.items())]

    def wait(self) -> None:
        """A new master creates volumes only after some seconds, and uploads fail or wait meanwhile.
        So the volumes of the load's bucket are created beforehand, one for each folder."""
        def grow() -> None:
            url = f"http://127.0.0.1:{self.ports['master.port']}/vol/grow?collection=godwit-bench&count=6"
            try:
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=START_S).close()
            except OSError as error:
                raise RuntimeError(f"{url}: {error}") from None
        self.once_it_serves(grow)
        super().wait()

    def stop(self) -> None:
        """An orderly stop takes 20 seconds, and its data is not needed again."""
        self.process.kill()
        self.process.wait()
        for port in self.ports.values():
            for path in glob.glob(f"/tmp/seaweedfs-*-grpc-{port}.sock"):
                os.unlink(path)


class Nginx(Peer):
    """A web server with DAV, sendfile and no S3: near what the machine can do."""

    name = "nginx"
    program = "nginx"
    install = "apt install nginx-light libnginx-mod-http-dav-ext"
    version = ["-v"]
    syncs = "nothing"
    source = "ngx_http_dav_module.c only renames the body's file"
    keeps = "one file"
    is_store = False

    def flags(self) -> list[str]:
        return ["--unsigned"]  # and no --pid: it has several processes

    def serves(self) -> tuple[str, str]:
        """Lines for the block `http`, and for the block `server`."""
        return "open_file_cache max=10000 inactive=60s;", f"""
        root {self.folder}/root;
        # What stands for a bucket: always there.
        location ~ ^/[^/]+/?$ {{
            return 200 '';
        }}
        location / {{
            dav_methods PUT DELETE;
            create_full_put_path on;
        }}"""

    def command(self) -> list[str]:
        folder = self.folder
        in_http, in_server = self.serves()
        https = (f" ssl; ssl_protocols TLSv1.3; ssl_certificate {self.tls.cert}; "
                 f"ssl_certificate_key {self.tls.key}; "
                 "ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256") if self.tls else ""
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
    client_body_buffer_size 128k;
    {temporary}
    {in_http}
    server {{
        listen 127.0.0.1:{self.port}{https};
        {in_server}
    }}
}}
""")
        return [self.path, "-p", folder, "-c", config, "-e",
                os.path.join(folder, "error.log")]


class Proxy(Nginx):
    """nginx with TLS in front of the Unix socket @to, and no buffering."""

    def __init__(self, folder: str, tls: Certificate, to: str) -> None:
        self.to = to
        super().__init__(folder, tls)

    def wait(self) -> None:
        """The store behind it is asked."""

    def serves(self) -> tuple[str, str]:
        return (f"upstream store {{ server unix:{self.to}; keepalive 64; }}", """
        location / {
            proxy_pass http://store;
            proxy_http_version 1.1;
            proxy_set_header Host $http_host;
            proxy_set_header Connection "";
            proxy_buffering off;
            proxy_buffer_size 128k;
            proxy_buffers 4 128k;
            proxy_request_buffering off;
        }""")


class Garage(Peer):
    """One server that keeps one copy, with its settings for fsync on. It has no TLS of
    its own, so nginx stands in front, as its manual advises.

    Garage leaves Nagle's algorithm on, and writes an answer's head and body separately. Over TCP, a
    small body thus waits 40 ms for the acknowledgement of the head. A Unix socket has no such wait.
    Its manual recommends blocks of 10 MiB for large files on a fast network."""

    name = "Garage"
    program = "garage"
    install = "conda install -c conda-forge garage"
    syncs = "data; metadata except the last commit"
    source = ("its configuration reference: `data_fsync`, and `metadata_fsync`, which "
              "leaves LMDB with `MDB_NOMETASYNC`; both are on here, and off by default")
    proxy: Proxy | None = None
    keeps = "one copy, in one of six folders"
    KEYS = ("GK" + "be" * 12, "5e" * 32)  # it takes keys of this form only

    def command(self) -> list[str]:
        self.keys = self.KEYS
        address = f"127.0.0.1:{self.port}"
        if self.tls:
            address = os.path.join(self.folder, "s3.sock")
            self.proxy = Proxy(os.path.join(self.folder, "proxy"), self.tls, address)
            self.endpoint = self.proxy.endpoint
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
block_size = "10MiB"
compression_level = "none"
rpc_bind_addr = "127.0.0.1:{free_port()}"
rpc_secret = "{os.urandom(32).hex()}"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "{address}"
""")
        return [self.path, "-c", self.config, "server"]

    def settings(self) -> dict[str, str]:
        return {"RUST_LOG": "warn"}  # else it logs each request

    def stop(self) -> None:
        if self.proxy:
            self.proxy.stop()
        super().stop()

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
