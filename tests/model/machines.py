"""Processes and clients. What changes anything goes into a transcript, as a shell command.

Paths are relative: each history has a process of its own, which works in its folder.
"""
import contextlib
import dataclasses
import http.client
import json
import os
import pathlib
import re
import shlex
import ssl
import subprocess
import urllib.parse

from model.ledger import CROWD, Content
from model.rules import PATIENCE_S, Fault, Rule, wait_for
from rig.ports import free_port
from rig.s3.s3http import S3, Reply
from rig.s3.sigv4 import UNSIGNED, Signer
from rig.server import GODWIT, environment
from rig.util import content_md5

PATH = f"{os.path.dirname(os.path.abspath(GODWIT))}:{os.environ['PATH']}:/usr/sbin"
ROOT_KEYS = "model-root", "model-root-secret"
ANONYMOUS = None, None
NO_ANSWER = 0
TIMED_OUT = 124
RESERVE_BYTES = 4 << 20
OPTIONS = {"segment-bytes": "3MiB", "reserve": RESERVE_BYTES, "lifecycle-interval": "1s"}


@dataclasses.dataclass
class Result:
    status: int
    out: str
    err: str

    @property
    def ok(self):
        return self.status == 0

    @property
    def said(self):
        return (self.out + self.err).strip()

    @property
    def json(self):
        return json.loads(self.out)


class Shell(contextlib.ExitStack):
    """Runs programs, and ends them when it is closed."""

    def __init__(self):
        super().__init__()
        self.transcript, self.exported = [], {}
        self.orders = []  # (server, command, result) of the present step
        self.observers = []  # see rules.observe

    def note(self, line, env=None):
        if news := {k: v for k, v in (env or {}).items() if self.exported.get(k) != v}:
            self.transcript.append("export " + shlex.join(f"{k}={v}" for k, v in news.items()))
            self.exported |= news
        self.transcript.append(line)

    def run(self, line, env=None, quiet=False):
        if not quiet:
            self.note(line, env)
        try:
            done = subprocess.run(
                shlex.split(line), env=environment(PATH=PATH, HOME=os.getcwd(), **env or {}), text=True,
                errors="replace", stdin=subprocess.DEVNULL, capture_output=True, timeout=2 * PATIENCE_S)
        except subprocess.TimeoutExpired:
            return Result(TIMED_OUT, "", "the command does not end")
        return Result(done.returncode, done.stdout, done.stderr)

    def must(self, line, env=None):
        """For the commands of the system and of peers, whose failure is not the product's."""
        result = self.run(line, env)
        assert result.ok, (line, result)
        return result

    def write(self, path, value):
        if isinstance(value, Content):
            self.note(f"{value.command} > {path}")
            pathlib.Path(path).write_bytes(bytes(value))
        else:
            text = value if isinstance(value, str) else json.dumps(value)
            self.note(f"printf %s {shlex.quote(text)} > {path}")
            pathlib.Path(path).write_text(text)
        return path

    def mount(self, what, path):
        self.must(f"mount --mkdir {what} {path}")
        self.callback(self.run, f"umount --lazy {path}", quiet=True)


class Daemon:
    def __init__(self, shell, name):
        self.shell, self.name, self.process = shell, name, None

    @property
    def runs(self):
        return self.process is not None and self.process.poll() is None

    def spawn(self, line, **env):
        words = [f"{k}={shlex.quote(v)}" for k, v in env.items()]
        self.shell.note(" ".join([*words, line, f"& {self.name}=$!"]))
        with open(self.name + ".log", "ab") as log:
            self.process = subprocess.Popen(shlex.split(line), env=environment(PATH=PATH, **env),
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.shell.callback(self.process.wait)
        self.shell.callback(self.process.kill)

    def stop(self, signal="TERM"):
        process, self.process = self.process, None
        if process is None:
            return
        self.shell.note(f"kill -{signal} ${self.name}; wait ${self.name}")
        {"TERM": process.terminate, "KILL": process.kill}[signal]()
        if not wait_for(lambda: process.poll() is not None):
            raise Fault(Rule.CALM, "a process does not stop", self.log(), ends_history=True)

    def log(self):
        lines = pathlib.Path(self.name + ".log").read_text(errors="replace").splitlines()
        return "\n".join([line for line in lines if line and not line.startswith(" ")][-4:])


class Endpoint:
    """An S3 store of any make."""
    timeout_s = PATIENCE_S
    ca = None

    def __init__(self, shell, port, keys):
        self.shell, self.port, self.keys = shell, port, keys

    @property
    def url(self):
        return f"http{'s' if self.ca else ''}://127.0.0.1:{self.port}"

    def connect(self):
        if not self.ca:
            return http.client.HTTPConnection("127.0.0.1", self.port, timeout=self.timeout_s)
        # The commands check the certificate. A probe may come before its CA's file.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=self.timeout_s, context=context)

    def request(self, method, path, query=(), headers=(), body=b"", keys=None, service="s3", host=None):
        keys = keys or self.keys
        with contextlib.closing(self.connect()) as line:
            try:
                return S3("127.0.0.1", self.port, *keys).request(
                    method, path="/" + urllib.parse.quote(path), query=query, headers=headers, body=body, host=host,
                    connection=line, sign=keys != ANONYMOUS, signer=Signer(*keys, service=service))
            except (OSError, http.client.HTTPException) as error:
                return Reply(NO_ANSWER, {}, repr(error).encode())

    def get(self, path, query=(), keys=None):
        return self.request("GET", path, query, keys=keys)

    def send(self, method, path, query=None, headers=None, body="", keys=None, service="s3", may_fail=False):
        """A request that changes something. @body is text or a Content."""
        query, headers, keys = query or {}, dict(headers or {}), keys or self.keys
        data = body.encode() if isinstance(body, str) else bytes(body)
        target = f"{urllib.parse.quote(path)}?{Signer.canonical_query(query.items())}".rstrip("?")
        words = ["curl", "-skX", method, f"{self.url}/{target}"]
        if keys != ANONYMOUS:
            words += ["--aws-sigv4", f"aws:amz:us-east-1:{service}", "-u", ":".join(keys)]
            words += ["-H", f"x-amz-content-sha256:{UNSIGNED}"] * (service == "s3")
        if data:
            headers["content-md5"] = content_md5(data)
            words += ["--data-binary", body if isinstance(body, str) else "@-"]
        line = shlex.join(words + [f"-H{name}:{value}" for name, value in headers.items()])
        self.shell.note(line if isinstance(body, str) else f"{body.command} | {line}")
        reply = self.request(method, path, query, headers, data, keys, service)
        if version := reply.headers.get("x-amz-version-id"):
            self.shell.transcript[-1] += f"  # version {version}"
        if not (succeeded(reply) or may_fail):
            raise Fault(Rule.CALM, f"a request is refused with {reply.status} {reply.code}", reply.body)
        return reply

    def make_bucket(self, name, kind="plain"):
        self.send("PUT", name, headers={"x-amz-bucket-object-lock-enabled": "true"} if kind == "locked" else {})
        if kind == "versioned":
            self.send("PUT", name, {"versioning": ""},
                      body="<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")

    def rows(self, bucket, query, markers):
        """Yields the elements of all pages. @markers maps each parameter of the next page to its element."""
        while True:
            reply = self.get(bucket, query)
            if not succeeded(reply):
                raise Fault(Rule.CALM, f"a listing is refused with {reply.status} {reply.code}", reply.body)
            yield from (page := reply.xml)
            if page.findtext("IsTruncated") != "true":
                return
            following = query | {name: page.findtext(element, "") for name, element in markers.items()}
            if following == query:
                raise Fault(Rule.CALM, "a listing does not end", query)
            query = following

    def listing(self, bucket, kinds=("Version", "DeleteMarker"), prefix=""):
        """Returns the key and the id of each version."""
        rows = self.rows(bucket, {"versions": "", "prefix": prefix},
                         {"key-marker": "NextKeyMarker", "version-id-marker": "NextVersionIdMarker"})
        return [(row.findtext("Key"), row.findtext("VersionId")) for row in rows if row.tag in kinds]

    def current_keys(self, bucket, prefix=""):
        rows = self.rows(bucket, {"list-type": "2", "prefix": prefix}, {"continuation-token": "NextContinuationToken"})
        return [row.findtext("Key") for row in rows if row.tag == "Contents"]

    def contents(self, bucket):
        """Returns the reply for each version by its bytes, because a replica may have another id.

        An empty version goes by its key, because devices store empty objects too."""
        replies = [(key, self.get(f"{bucket}/{key}", {"versionId": version}))
                   for key, version in self.listing(bucket, ["Version"]) if CROWD not in key]
        return {reply.body or key.encode(): reply for key, reply in replies if succeeded(reply)}

    def serves(self, version):
        reply = self.get(version.path, version.query)
        return succeeded(reply) and reply.body == bytes(version.content)


class Server(Endpoint, Daemon):
    """One `godwit server`."""

    def __init__(self, shell, name):
        Endpoint.__init__(self, shell, free_port(), ROOT_KEYS)
        Daemon.__init__(self, shell, name)
        self.data, self.drives, self.options = name, [], dict(OPTIONS)
        self.launched_drives = []
        self.env = {"GODWIT_ACCESS_KEY_ID": self.keys[0], "GODWIT_SECRET_ACCESS_KEY": self.keys[1]}

    @property
    def ca(self):
        """With --tls auto, a client that gives an address and no name is shown the cluster's certificate."""
        return f"{self.data}/identity/ca.crt" if self.options.get("tls") == "auto" else self.options.get("tls-cert")

    @property
    def folders(self):
        return " ".join([f"--data {self.data}", *(f"--drive {drive}" for drive in self.drives)])

    @property
    def arguments(self):
        options = {"listen": f"127.0.0.1:{self.port}", **self.options}
        return f"{self.folders} {shlex.join(f'--{name}={value}' for name, value in options.items())}"

    def launch(self, more=""):
        self.launched_drives = list(self.drives)
        self.spawn(f"godwit server {self.arguments} {more}", **self.env)

    def is_ready(self):
        return succeeded(self.get("-/ready", keys=ANONYMOUS))

    def await_ready(self):
        self.shell.note(f"until curl -skf {self.url}/-/ready; do sleep 1; done")
        if not (wait_for(lambda: not self.runs or self.is_ready()) and self.runs):
            raise Fault(Rule.CALM, "a server does not become ready", self.log(), ends_history=True)

    def start(self, more=""):
        self.launch(more)
        self.await_ready()

    def admin(self, route, **query):
        reply = self.get("-/" + route, query)
        if not succeeded(reply):
            raise Fault(Rule.CALM, f"/-/{route} answers {reply.status}", reply.body)
        return json.loads(reply.body)

    def ask(self, command, quiet=True):
        """Runs a command that changes nothing."""
        env = {"GODWIT_ENDPOINT": self.url, "AWS_ACCESS_KEY_ID": self.keys[0], "AWS_SECRET_ACCESS_KEY": self.keys[1]}
        return self.shell.run("godwit " + command, env | ({"GODWIT_CA_BUNDLE": self.ca} if self.ca else {}), quiet)

    def order(self, command, may_fail=False):
        """Runs a command that changes something."""
        conclusions = [observe(self, command) for observe in self.shell.observers]
        result = self.ask(command, quiet=False)
        for conclude in filter(None, conclusions):
            conclude(result)
        self.shell.orders.append((self, command, result))
        if result.status < 0:
            raise Fault(Rule.CALM, "a command crashes", command)
        if not (result.ok or may_fail):
            raise refusal(command, result)
        return result


def refusal(command, result):
    name = re.match(r"\w+( [a-z]+(?= |$))?", command)[0]
    return Fault(Rule.CALM, f"godwit {name} is refused", result.said)


def succeeded(reply):
    return 200 <= reply.status < 300


def iam_policy(actions, *resources, **more):
    return {"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Action": actions, "Resource": [f"arn:aws:s3:::{r}" for r in resources], **more}]}
