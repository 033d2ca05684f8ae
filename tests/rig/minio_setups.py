"""Set-ups for MinIO, and a trial of each with nothing changed but the image.

They were written for this project. Each habit is as common among them as it was in a survey of 33
public compose files, manifests and scripts, but the combinations are ours.
"""
import shlex

from rig.authorities import Holder
from rig.util import eventually

IMAGE = "localhost/godwit-minio"
USER, PASSWORD = "minio", "minio123"

# The numbers of the set-ups that have each habit.
HABITS = {
    "no command": [0], "console address": range(1, 19), "address": range(15, 24),
    "quiet": [3, 16, 24], "certificates": [5, 19], "older keys": [*range(2, 26, 3), 24, 25, 29],
    "domain": [1, 8, 20], "public metrics": [4, 9, 17, 22],
    "the word minio": [2, 6, 21], "mkdir": [7, 10, 11, 14, 18, 25],
    "curl inside": [1, 2, 5, 7, 12, 15, 19, 24], "live from outside": [3, 16],
    "ready from outside": [20], "mc ready": [4, 10, 13], "full mc": [26],
    "lasting volume": [*range(0, 17), 26, 27], "chosen user": [6, 11, 16, 21],
    # These cannot work.
    "several servers": [27, 28], "late mkdir": [29], "line in the log": [30],
    "keys in config.json": [31], "another program": [32]}
WORKING = 27


class Setup:
    def __init__(self, number):
        self.number = number
        self.habits = has = {name for name, numbers in HABITS.items() if number in numbers}
        port = 9000 + 100 * (number % 2) if "address" in has else 9000
        self.url = f"http{'s' * ('certificates' in has)}://localhost:{port}"
        names = ("ACCESS_KEY", "SECRET_KEY") if "older keys" in has else ("ROOT_USER", "ROOT_PASSWORD")
        self.env = {"MINIO_" + name: value for name, value in zip(names, (USER, PASSWORD))
                    if "keys in config.json" not in has}
        if "domain" in has:
            self.env["MINIO_DOMAIN"] = "store.test"
        if "public metrics" in has:
            self.env["MINIO_PROMETHEUS_AUTH_TYPE"] = "public"
        flags = " ".join(flag for habit, flag in (
            ("console address", "--console-address :9001"), ("address", f"--address=:{port}"),
            ("quiet", "--quiet"), ("certificates", "--certs-dir /certs"),
            ("keys in config.json", "-C /certs")) if habit in has)
        folder = "http://minio{1...4}/data" if "several servers" in has else "/data"
        line = f"server {folder} {flags}" if number % 2 else f"server {flags} {folder}"
        self.entry_point, self.command = None, [] if "no command" in has else line.split()
        if "the word minio" in has:
            self.command.insert(0, "minio")
        for habit, script in (
                ("mkdir", f"mkdir -p /data/made && exec minio {line}"),
                ("late mkdir", f"exec minio {line}"), ("another program", f"exec fork-of-it {line}")):
            if habit in has:
                self.entry_point, self.command = "sh", ["-c", script]

    def __str__(self):
        return str(self.number)


SETUPS = [Setup(number) for number in range(33)]


def files_of(setup):
    """What the folder /certs holds."""
    if "certificates" not in setup.habits:
        return {"config.json": f'{{"credential": {{"accessKey": "{USER}", "secretKey": "{PASSWORD}"}}}}'}
    server = Holder("server")
    return {"public.crt": server.pem.decode(), "private.key": server.key_bytes().decode()}


def comes_up(setup, box):
    box.start(setup)
    eventually(lambda: not box.runs() or box.succeeds(f"curl -kfs {setup.url}/minio/health/live"),
               600, every=0.05, what="the server")
    return box.runs()


def works(setup, box):
    has, url = setup.habits, setup.url
    s3 = (f"curl -kfsS --aws-sigv4 aws:amz:us-east-1:s3 --user {USER}:{PASSWORD} "
          "-H x-amz-content-sha256:UNSIGNED-PAYLOAD")
    read = f"{s3} {url}/made/a | cmp - /bin/ls"
    steps = [step for habit, step in (
        ("curl inside", f"curl -kf {url}/minio/health/live"), ("mc ready", "mc ready local"),
        ("live from outside", f"curl -fI {url}/minio/health/live"),
        ("ready from outside", f"curl -f {url}/minio/health/ready"),
        ("public metrics", f"curl -f -o /dev/null {url}/-/metrics"),
        ("console address", f"curl -kfIL {url.rsplit(':', 1)[0]}:9001/ | grep text/html"),
        ("full mc", f"mc alias set s {url} {USER} {PASSWORD} && mc mb --ignore-existing s/open && "
         "mc anonymous set download s/open && mc cp /bin/ls s/open && "
         f"curl -f {url}/open/ls | cmp - /bin/ls && mc admin user add s app app-secret && "
         "mc admin policy attach s readwrite --user app"),
        ("late mkdir", "mkdir /data/made")) if habit in has]
    if not has & {"mkdir", "late mkdir"}:
        steps.append(f"{s3} -X PUT {url}/made")
    steps += [f"{s3} -T /bin/ls {url}/made/a", read]
    if "domain" in has:
        steps.append(f"{s3} --connect-to ::localhost: {url.replace('localhost', 'made.store.test')}/a"
                     " | cmp - /bin/ls")
    if not (comes_up(setup, box) and box.succeeds(" && ".join(steps))):
        return False
    if "lasting volume" in has:
        box.stop()
        return comes_up(setup, box) and box.succeeds(read)
    return "line in the log" not in has or "MinIO Object Storage Server" in box.log()


def try_out(setup, box):
    """@box starts and stops the set-up, and runs commands beside it, as Container does."""
    try:
        assert works(setup, box) == (setup.number < WORKING), (setup.habits, box.said, box.log())
        assert ("This is Godwit" in box.log()) == ("another program" not in setup.habits)
    finally:
        box.stop()


class Container:
    """@sh runs a command where podman is. It returns the output, whose last line is ok or failed."""

    def __init__(self, sh):
        self.sh, self.said = sh, ""

    def must(self, command):
        said = self.sh(command)
        assert said.endswith("ok\n"), said
        return said

    def start(self, setup):
        home = f"$PWD/setup-{setup}"
        self.must(f"mkdir -p {home}/certs {home}/volume && chmod 777 {home}/volume" + "".join(
            f" && printf %s {shlex.quote(text)} > {home}/certs/{name}"
            for name, text in files_of(setup).items()))
        words = [f"--env={name}={value}" for name, value in setup.env.items()]
        words += [f"--entrypoint={setup.entry_point}"] * bool(setup.entry_point)
        words += ["--user=1000:1000"] * ("chosen user" in setup.habits)
        volume = f"-v {home}/volume:/data" * bool(setup.habits & {"lasting volume", "chosen user"})
        self.must(f"podman run -d --name minio --network none -v {home}/certs:/certs:ro {volume} "
                  + shlex.join([*words, IMAGE, *setup.command]))

    def runs(self):
        return "true" in self.must("podman inspect -f {{.State.Running}} minio")

    def succeeds(self, command):
        self.said = self.sh(f"podman exec minio sh -c {shlex.quote(command)}")
        return self.said.endswith("ok\n")

    def log(self):
        return self.must("podman logs minio")

    def stop(self):
        self.must("podman rm -f --volumes --time 60 minio")
