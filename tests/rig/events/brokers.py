"""Message brokers of a test's own, and a bucket that sends events to one.

Mosquitto, NATS, Redis and PostgreSQL are the real programs. Each listens with
TLS, where it wants a password and a client certificate. messages() returns what
a broker has stored, in its order, as parsed JSON.
"""
import base64
import contextlib
import datetime
import glob
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import urllib.parse

from cryptography.x509.oid import ExtendedKeyUsageOID

from rig.edge.edge_gateway import Ca, pem
from rig.util import children, eventually

PATIENCE = 240  # seconds; a target that failed may rest for a minute
USER = "ann"
# It has what must be escaped in a URL, in JSON, in SQL and in libpq's settings.
PASSWORD = "s3cret \"pa\\ss'/@:wörd"
LIMIT = 2000  # bytes of a message; the event of a key of 1,000 bytes has more
KEYS = ["a", "dir/b c+é", "it's \"c\"\\", "d"]


def wait(check, what):
    return eventually(check, PATIENCE, 0.05, what)


def run(*command, **more):
    done = subprocess.run(command, capture_output=True, encoding="utf-8",
                          timeout=PATIENCE, **more)
    assert done.returncode == 0, (command, done.stdout, done.stderr)
    return done.stdout


def program(name):
    return shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin") or name


class Flow:
    """A target, and a bucket of the same name that sends everything to it."""

    def __init__(self, server, name, url, password=None):
        self.server, self.name, self.raw = server, name, server.raw()
        self.sizes = {}
        reply = self.define(url, password)
        assert reply.status == 200, reply
        assert self.raw.request("PUT", name).status == 200
        self.configure(f"<QueueConfiguration><Queue>arn:minio:sqs::{name}:any"
                       "</Queue><Event>s3:ObjectCreated:*</Event>"
                       "</QueueConfiguration>")

    def define(self, url, password=None):
        body = {"name": self.name, "url": url}
        if password is not None:
            body["password"] = password
        return self.raw.request("POST", path="/-/events",
                                body=json.dumps(body).encode())

    def configure(self, rules):
        reply = self.raw.request(
            "PUT", self.name, query={"notification": ""},
            body=f"<NotificationConfiguration>{rules}"
            "</NotificationConfiguration>".encode())
        assert reply.status == 200, reply

    def remove(self):
        self.configure("")
        assert self.raw.request("DELETE", path="/-/events",
                                query={"name": self.name}).status == 200

    def put(self, count, keys=KEYS):
        """Each version of a key is a byte longer than the one before."""
        for i in range(count):
            key = keys[i % len(keys)]
            sizes = self.sizes.setdefault(f"{self.name}/{key}", [])
            assert self.raw.request("PUT", self.name, key,
                                    body=b"x" * len(sizes)).status == 200
            sizes.append(len(sizes))

    def state(self):
        reply = self.raw.request("GET", path="/-/events")
        return next(t for t in json.loads(reply.body)["targets"]
                    if t["name"] == self.name)

    def until(self, check, what):
        try:
            wait(lambda: check(self.state()), what)
        except AssertionError as error:
            raise AssertionError(f"{what}: {self.state()}") from error

    def drained(self):
        self.until(lambda t: t["waiting"] == 0, "all events are confirmed")

    def fails(self, words=""):
        self.until(lambda t: t["trouble"] and words in t["trouble"],
                   f"the target reports '{words}'")

    def refused(self):
        reply = self.raw.request("GET", path="/-/events/refused",
                                 query={"name": self.name})
        return json.loads(reply.body)["refused"]

    def check(self, messages):
        """Every event arrived; one may be repeated, but none came too early."""
        seen = {}
        for message in messages:
            record, = message["Records"]
            if record["s3"]["bucket"]["name"] != self.name:
                continue
            what = record["s3"]["object"]
            assert message["EventName"] == record["eventName"] == \
                "s3:ObjectCreated:Put"
            assert message["Key"] == \
                f"{self.name}/{urllib.parse.unquote_plus(what['key'])}"
            seen.setdefault(message["Key"], {})[what["size"]] = True
        seen = {key: list(sizes) for key, sizes in seen.items()}
        assert seen == self.sizes, (seen, self.sizes)


def survives_a_crash(flow, broker, count=12):
    """The broker dies while it holds events that it has not confirmed."""
    flow.drained()
    flow.put(count)
    broker.freeze()
    flow.put(count)
    broker.kill()
    flow.put(count)
    flow.fails()
    assert flow.state()["waiting"] >= count
    broker.start()
    flow.put(count)
    flow.drained()
    assert flow.state()["trouble"] == ""
    flow.check(broker.messages())


def sets_aside(flow, messages, words, key="x" * 1000):
    """The broker takes every event except that of @key."""
    flow.put(6, keys=["a", key, "b", "a", "c", "b"])
    flow.drained()
    event, = flow.refused()
    assert event["key"] == key and words in event["reason"], event
    assert flow.state()["trouble"] == ""
    del flow.sizes[f"{flow.name}/{key}"]
    flow.check(messages())
    flow.remove()


def refuses(server, name, cases):
    """Each of @cases is a URL, a password, and words of the expected error."""
    flows = [Flow(server, f"{name}-bad-{i}", url, password)
             for i, (url, password, _) in enumerate(cases)]
    for flow in flows:
        flow.put(1)
    for flow, (_, _, words) in zip(flows, cases):
        flow.fails(words)
        assert flow.state()["waiting"] >= 1 and not flow.refused()
        flow.remove()


class Broker:
    """A folder, certificates for "localhost", two ports and a process."""
    ending = signal.SIGKILL
    owner = None  # of the process, if that must not be root

    def __init__(self):
        # Another user cannot enter the test's own temporary folder.
        self.folder = pathlib.Path(tempfile.mkdtemp(
            prefix="godwit-broker.", dir="/tmp" if self.owner else None))
        # Senders and some brokers keep the real date when the tests run at another.
        always = {"start": datetime.datetime(2000, 1, 1), "days": 7000 * 365}
        authority = Ca(self.folder, **always)
        self.ca = authority.path
        self.other_ca = self.write("other.pem", pem(authority.build(
            "other", authority.key.public_key(), ca=True, **always)).decode())
        self.cert = authority.server(["localhost"], **always)
        self.client = authority.server(
            [], purpose=ExtendedKeyUsageOID.CLIENT_AUTH, **always)
        for path in self.cert, self.client:
            os.chmod(path, 0o600)
        self.held = []
        self.port, self.plain_port = self.reserve(), self.reserve()
        self.process, self.frozen = None, []

    def reserve(self):
        """A port that no other test gets, even while the broker is down."""
        sock = socket.socket()
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind(("127.0.0.1", 0))
        self.held.append(sock)
        return sock.getsockname()[1]

    def __enter__(self):
        try:
            self.prepare()
            self.start()
            self.furnish()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill()
        for sock in self.held:
            sock.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def prepare(self):
        """Writes what the program needs to start."""

    def furnish(self):
        """Creates what the running broker needs to store events."""

    def write(self, name, text):
        (self.folder / name).write_text(text, encoding="utf-8")
        return str(self.folder / name)

    def url(self, host="localhost", ca=None):
        return (f"{self.scheme}+tls://{USER}@{host}:{self.port}{self.place}"
                f"ca={ca or self.ca}&cert={self.client}&key={self.client}")

    def bad_logins(self, password, authority, name):
        """Cases for refuses(); the arguments are the words of the errors."""
        return [(self.url(), "not the password", password),
                (self.url(ca=self.other_ca), PASSWORD, authority),
                (self.url(host="127.0.0.1"), PASSWORD, name)]

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def start(self, env=None):
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                cwd=self.folder, user=self.owner, env=env)

        def is_ready():
            assert self.process.poll() is None
            return self.ready in self.log()
        try:
            wait(is_ready, f"{self.scheme} is ready")
        except AssertionError as error:
            raise AssertionError(self.log()[-3000:]) from error

    def signal_frozen(self, number):
        for pid in self.frozen:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def freeze(self):
        self.frozen = [self.process.pid, *children(self.process.pid)]
        self.signal_frozen(signal.SIGSTOP)

    def kill(self):
        if self.process is not None:
            self.process.send_signal(self.ending)
            self.signal_frozen(signal.SIGCONT)
            self.process.wait(PATIENCE)
        self.process, self.frozen = None, []


class Mosquitto(Broker):
    scheme, place, ready = "mqtt", "/s3/events?", " running"
    ending = signal.SIGTERM  # it saves its queues only when it is told to stop

    def prepare(self):
        passwords = self.write("passwords", "")
        run("mosquitto_passwd", "-b", passwords, USER, PASSWORD)
        # After a restart, only patterns apply to a session that is offline.
        rules = self.write("rules", "pattern s3/#\n")
        self.command = [program("mosquitto"), "-c", self.write("conf", f"""
user root
persistence true
persistence_location {self.folder}/
allow_anonymous true
max_packet_size {LIMIT}
acl_file {rules}
password_file {passwords}
listener {self.plain_port} 127.0.0.1
listener {self.port} 127.0.0.1
cafile {self.ca}
certfile {self.cert}
keyfile {self.cert}
require_certificate true
""")]
        self.address = ["-h", "127.0.0.1", "-p", str(self.plain_port), "-q", "1",
                        "-t", "s3/events"]
        self.reader = ["mosquitto_sub", *self.address, "-c", "-i", "reader"]
        self.read = []

    def furnish(self):
        run(*self.reader, "-E")  # the broker now queues messages for it

    def messages(self):
        end = f"the end after {len(self.read)}"
        with subprocess.Popen(self.reader, stdout=subprocess.PIPE,
                              encoding="utf-8") as reader:
            run("mosquitto_pub", *self.address, "-m", end)
            for line in reader.stdout:
                if line.strip() == end:
                    break
                self.read += [json.loads(line)] if line[0] == "{" else []
            reader.kill()
        return self.read


class Nats(Broker):
    scheme, place, ready = "nats", "/s3.events?", "Server is ready"

    def prepare(self):
        quoted = json.dumps(PASSWORD, ensure_ascii=False)
        self.command = [program("nats-server"), "-c", self.write("conf", f"""
listen: "127.0.0.1:{self.port}"
max_payload: {LIMIT}
jetstream {{ store_dir: "{self.folder}", max_file_store: 16MB }}
authorization {{ user: {USER}, password: {quoted}, timeout: {PATIENCE} }}
tls {{ cert_file: "{self.cert}", key_file: "{self.cert}", ca_file: "{self.ca}"
       verify: true, timeout: {PATIENCE} }}
""")]

    @contextlib.contextmanager
    def api(self):
        """Gives a function that calls JetStream's API."""
        context = ssl.create_default_context(cafile=self.ca)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the default from Python 3.13
        context.load_cert_chain(self.client)
        plain = socket.create_connection(("127.0.0.1", self.port), PATIENCE)
        with plain.makefile("rb") as greeting:
            greeting.readline()
        with context.wrap_socket(plain, server_hostname="localhost") as sock, \
                sock.makefile("rb") as lines:
            login = json.dumps({"user": USER, "pass": PASSWORD, "verbose": False})
            sock.sendall(f"CONNECT {login}\r\nSUB reply 1\r\n".encode())

            def call(name, /, **body):
                text = json.dumps(body)
                sock.sendall(f"PUB $JS.API.{name} reply {len(text)}\r\n"
                             f"{text}\r\n".encode())
                while not (line := lines.readline()).startswith(b"MSG"):
                    assert line and not line.startswith(b"-ERR"), line
                reply = json.loads(lines.read(int(line.split()[-1]) + 2))
                assert "error" not in reply, reply
                return reply
            yield call

    def furnish(self):
        with self.api() as call:
            call("STREAM.CREATE.events", name="events", subjects=["s3.events"])
            call("STREAM.CREATE.tiny", name="tiny", subjects=["s3.tiny"],
                 max_msg_size=10)

    def messages(self):
        with self.api() as call:
            last = call("STREAM.INFO.events")["state"]["last_seq"]
            return [json.loads(base64.b64decode(
                call("STREAM.MSG.GET.events", seq=n)["message"]["data"]))
                for n in range(1, last + 1)]


class Redis(Broker):
    scheme, place = "redis", "/2?stream=events&maxlen=100000&"
    ready = "Ready to accept connections"

    def prepare(self):
        self.command = [
            "redis-server", "--bind", "127.0.0.1", "--port", str(self.plain_port),
            "--tls-port", str(self.port), "--tls-ca-cert-file", self.ca,
            "--tls-cert-file", self.cert, "--tls-key-file", self.cert,
            "--appendonly", "yes", "--appendfsync", "always", "--save", "",
            "--aclfile", self.write("users", "")]

    def cli(self, *words):
        return run("redis-cli", "-h", "127.0.0.1", "-p", str(self.plain_port),
                   "-n", "2", "--raw", *words)

    def furnish(self):
        self.cli("ACL", "SETUSER", USER, "on", f">{PASSWORD}", "~events",
                 "+xadd", "+select")
        self.cli("ACL", "SAVE")

    def messages(self):
        lines = self.cli("XRANGE", "events", "-", "+").splitlines()
        found = [json.loads(line) for line in lines[4::5]]
        assert lines[2::5] == [message["Key"] for message in found]
        return found


class Postgres(Broker):
    scheme, place = "postgres", "/postgres?table=s3.my%22events&"
    ready = "is ready to accept connections"
    ending = signal.SIGQUIT  # it stops at once, and recovers as after a crash
    owner = "nobody" if os.getuid() == 0 else None

    def prepare(self):
        self.bin = max(glob.glob("/usr/lib/postgresql/*/bin"))
        rules = self.write("rules", f"""
local all admin trust
hostssl all {USER} 127.0.0.1/32 scram-sha-256 clientcert=verify-ca
hostnossl all bob 127.0.0.1/32 trust
""")
        if self.owner:
            for path in self.folder, self.cert, self.ca, rules:
                shutil.chown(path, self.owner)
        run(f"{self.bin}/initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-U",
            "admin", "data", cwd=self.folder, user=self.owner)
        settings = {
            "listen_addresses": "127.0.0.1", "port": self.port, "ssl": "on",
            "ssl_cert_file": self.cert, "ssl_key_file": self.cert,
            "ssl_ca_file": self.ca, "hba_file": rules, "fsync": "off",
            "unix_socket_directories": self.folder, "shared_buffers": "4MB",
            "synchronous_commit": "off"}  # which the sender must override
        self.command = [f"{self.bin}/postgres", "-D", "data",
                        *(f"--{name}={value}" for name, value in settings.items())]

    def sql(self, text, database="postgres"):
        return run(f"{self.bin}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h",
                   str(self.folder), "-p", str(self.port), database, "admin",
                   input=f"SET synchronous_commit = on; {text}",
                   env={"PGCLIENTENCODING": "UTF8"})

    def furnish(self):
        self.sql(f"""
CREATE USER {USER} PASSWORD $x${PASSWORD}$x$;
CREATE SCHEMA s3 AUTHORIZATION {USER};
CREATE USER bob;
CREATE TABLE minio (event_time timestamptz NOT NULL, event_data jsonb);
GRANT INSERT ON minio TO bob;""")

    def messages(self, table='s3."my""events"', order="id", database="postgres"):
        return [json.loads(line) for line in self.sql(
            f"SELECT event_data FROM {table} ORDER BY {order}", database).splitlines()]
