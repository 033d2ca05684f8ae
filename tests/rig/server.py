"""A Godwit server of the test's own: start, stop, kill, look inside."""
import configparser
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

import boto3
import botocore.config

from rig import ROOT, counts, parent_death, sanitizers, setups
from rig.ports import free_port
from rig.s3.s3http import S3

GODWIT = os.environ.get("GODWIT") or os.path.join(ROOT, "build/godwit")
# Such a program's memory is mostly the sanitizer's.
SANITIZED = sanitizers.built_into(GODWIT)
# Segments small enough that a store of tests takes little of the disk.
SEGMENT = "4MiB"
# The whole suite can run with a catalogue in partitions: PARTITIONS=8.
PARTITIONS = os.environ.get("PARTITIONS")
LISTS = "--drive", "--peer", "--tls-name", "--trusted-proxy", "--website-domain"
# A session of boto3 for all clients: each new one reads S3's model for 0.1 s.
_session = threading.Lock()


def partitions_of_this_run():
    return ["--partitions", PARTITIONS] if PARTITIONS else []


def last_values(flags):
    """Lets a test's flags override those of the rig, because a server refuses two values of one option."""
    options = []
    for word in flags:
        if str(word).startswith("--") or not options:
            options.append([])
        options[-1].append(word)
    names = [str(option[0]).split("=")[0].replace("--no-", "--") for option in options]
    return [word for at, option in enumerate(options) if names[at] in LISTS or names[at] not in names[at + 1:] for word in option]


def scratch():
    """A new folder; whoever asks removes it."""
    return tempfile.mkdtemp(prefix="godwit-e2e.")


def environment(**more):
    """The environment of a child: no credentials or settings of the user."""
    env = {k: v for k, v in os.environ.items()
           if not k.startswith(("AWS_", "GODWIT_", "S3_"))
           and k.lower() not in ("http_proxy", "https_proxy", "all_proxy")}
    env["AWS_CONFIG_FILE"] = os.devnull
    return env | setups.variables | more


class Server:
    own_session = True
    job_clock = None
    host = "127.0.0.1"  # by which clients call it
    replacement = None  # may give a store of this run's set-up instead (rig/setups/choice.py)

    def __new__(cls, *arguments, **more):
        replaced = cls is Server and Server.replacement and Server.replacement(*arguments, **more)
        return replaced or super().__new__(cls)

    def __init__(self, data=None, flags=(), env=None, port=None, tls_ca=None,
                 start=True, job_clock=None):
        self.own_data = data is None
        self.data = data or scratch()
        self.flags = list(flags)
        self.env = dict(env or {}) | (job_clock.env() if job_clock else {})
        self.job_clock = job_clock
        self.port = port or free_port()
        self.tls_ca = tls_ca
        self.process = None
        handle, self.log_path = tempfile.mkstemp(prefix="godwit-e2e-log.")
        os.close(handle)
        if start:
            try:
                self.start()
            except BaseException:
                self.kill9()
                self.remove()
                raise

    # Life.
    def command(self, *more):
        program = self.job_clock.program(GODWIT) if self.job_clock else GODWIT
        out = [program, "server", "--data", self.data, "--listen", self.listen]
        if not any(f.startswith("--segment-bytes") for f in self.flags):
            out += ["--segment-bytes", SEGMENT]
        if "--partitions" not in self.flags:
            out += partitions_of_this_run()
        return last_values(out + self.flags + list(more))

    def start(self, timeout=60, wait=True):
        assert self.process is None
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                self.command(), stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, env=environment(**self.env),
                start_new_session=self.own_session,
                preexec_fn=parent_death.with_this_process())
        if wait:
            self.wait_ready(timeout)
        return self

    def wait_ready(self, timeout=60):
        end = time.monotonic() + timeout
        while True:
            if self.process.poll() is not None:
                status = self.process.returncode
                self.process = None
                raise AssertionError(
                    f"server ended with {status} at start:\n{self.log()}")
            if self.health("ready") == 200:
                return
            if time.monotonic() > end:
                raise AssertionError(f"server not ready after {timeout} s:\n"
                                     f"{self.log()}")
            time.sleep(0.01)

    def health(self, what):
        """The status of /-/live or /-/ready; 0 when nothing answers."""
        context = None
        if self.tls_ca:
            import ssl
            if not os.path.exists(self.tls_ca):  # the server makes it
                return 0
            context = ssl.create_default_context(cafile=self.tls_ca)
        try:
            with urllib.request.urlopen(f"{self.own_endpoint}/-/{what}",
                                        timeout=5, context=context) as reply:
                return reply.status
        except urllib.error.HTTPError as error:
            return error.code
        except (OSError, ValueError):
            return 0
        except Exception:  # a half answer of a server that goes
            return 0

    def stop(self, timeout=30):
        """SIGTERM; gives the exit status."""
        if self.process is None:
            return None
        self.process.send_signal(signal.SIGTERM)
        return self.await_end(timeout)

    def await_end(self, timeout):
        try:
            status = self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            self.kill9()
            raise AssertionError(
                f"server did not stop within {timeout} s of SIGTERM:\n"
                f"{self.log()}") from None
        self.process = None
        return status

    def kill9(self):
        if self.process is not None:
            counts.kill(self.process)
            self.process.wait()
            self.process = None

    def restart(self, kill=False):
        if kill:
            self.kill9()
        else:
            assert self.stop() == 0
        return self.start()

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def close(self):
        """End and remove everything; complains about a server that died."""
        died = None
        if self.process is not None and self.process.poll() is not None:
            died = self.process.returncode
            self.process = None
        try:
            status = self.stop()
        finally:
            log = self.log()
            self.remove()
        assert died is None, f"server died by itself, status {died}:\n{log}"
        assert status in (None, 0), f"server ended with {status}:\n{log}"

    def remove(self):
        """Its folder, unless a caller's, and its log."""
        if self.own_data:
            shutil.rmtree(self.data, ignore_errors=True)
        try:
            os.unlink(self.log_path)
        except FileNotFoundError:
            pass

    # A look inside.
    @property
    def pid(self):
        return self.process.pid

    @property
    def endpoint(self):
        scheme = "https" if self.tls_ca else "http"
        return f"{scheme}://{self.host}:{self.port}"

    @property
    def listen(self):
        return f"127.0.0.1:{self.port}"

    @property
    def own_endpoint(self):
        """Where the process itself answers, even if clients go through a proxy."""
        return self.endpoint

    @property
    def console_endpoint(self):
        return self.endpoint

    @property
    def endpoint_as_remote(self):
        """Only at the loopback address may a remote or a target of events speak plain HTTP."""
        return self.endpoint.replace(self.host, "127.0.0.1")

    def endpoint_for(self, arguments):
        """The address for the command with these @arguments."""
        return self.endpoint

    def log(self, lines=40):
        with open(self.log_path, errors="replace") as file:
            return "".join(file.readlines()[-lines:])

    def drive(self, index):
        return os.path.join(self.data, "drives", str(index))

    @property
    def credentials_path(self):
        return os.path.join(self.data, "credentials")

    @property
    def credentials(self):
        if "GODWIT_ACCESS_KEY_ID" in self.env:
            return (self.env["GODWIT_ACCESS_KEY_ID"],
                    self.env["GODWIT_SECRET_ACCESS_KEY"])
        parser = configparser.RawConfigParser()
        assert parser.read(self.credentials_path), "no credentials file"
        return (parser.get("default", "aws_access_key_id"),
                parser.get("default", "aws_secret_access_key"))

    def rss_bytes(self):
        with open(f"/proc/{self.pid}/status") as file:
            match = re.search(r"VmRSS:\s+(\d+) kB", file.read())
        return int(match.group(1)) * 1024

    signs_for_metrics = False

    def metrics(self):
        """Lines of /-/metrics as {name{labels}: value}."""
        reply = self.raw().request("GET", path="/-/metrics", sign=self.signs_for_metrics)
        assert reply.status == 200, reply
        out = {}
        for line in reply.body.decode().splitlines():
            if line and not line.startswith("#"):
                name, _, value = line.rpartition(" ")
                out[name] = float(value)
        return out

    # Clients.
    def client(self, access=None, secret=None, style="path", endpoint=None,
               read_timeout=60, signature="s3v4", **more):
        keys = self.credentials
        with _session:
            return boto3.client(
                "s3", endpoint_url=endpoint or self.endpoint,
                aws_access_key_id=access or keys[0],
                aws_secret_access_key=secret or keys[1],
                region_name=setups.REGION, verify=self.tls_ca,
                config=botocore.config.Config(
                    signature_version=signature,
                    s3={"addressing_style": style},
                    retries={"total_max_attempts": 1}, connect_timeout=10,
                    read_timeout=read_timeout, max_pool_connections=32,
                    **more))

    def raw(self):
        keys = self.credentials
        return S3(self.host, self.port, keys[0], keys[1], ca=self.tls_ca)

    def cli(self, *arguments, timeout=120, check=True, env=None, **more):
        """Run a godwit client command against this server."""
        keys = self.credentials
        result = subprocess.run(
            [GODWIT, *arguments], stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=timeout,
            env=environment(**{"GODWIT_ENDPOINT": self.endpoint_for(arguments),
                               "AWS_ACCESS_KEY_ID": keys[0],
                               "AWS_SECRET_ACCESS_KEY": keys[1],
                               **(env or {})}), **more)
        if check:
            assert result.returncode == 0, (
                f"godwit {' '.join(arguments)}: {result.returncode}\n"
                f"{result.stdout[-2000:]}\n{result.stderr[-2000:]}")
        return result

    def verify(self, *more, check=True, timeout=300):
        """`godwit verify` on the stopped store. Gives the process result."""
        assert self.process is None, "verify wants a stopped store"
        flags = [f for f in self.flags]
        keep = []
        while flags:
            flag = flags.pop(0)
            name = flag.split("=")[0]
            value = [] if "=" in flag or not flags else [flags.pop(0)]
            if name in ("--drive", "--drives", "--ec"):
                keep += [flag] + value
        result = subprocess.run(
            [GODWIT, "verify", "--data", self.data, *keep, *more],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, timeout=timeout, env=environment())
        if check:
            assert result.returncode == 0, result.stdout.decode(
                errors="replace")[-4000:]
        return result


def run_godwit(*arguments, env=None, timeout=60, **more):
    """The binary, without a server: status, output and errors as text."""
    return subprocess.run([GODWIT, *arguments], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          timeout=timeout, text=True,
                          env=environment(**(env or {})), **more)


if __name__ == "__main__":
    server = Server(flags=sys.argv[1:])
    print(server.endpoint, server.data, server.credentials)
