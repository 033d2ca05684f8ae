"""The commands that the documents show, and machines that run them.

    docs = Documents()
    text = docs.take("SHRINK.md", "godwit node drain")   # as it stands there
    docs.left()            # (document, command) that nobody took

A command is a line of an indented block that begins with a program of PROGRAMS
(or sets variables before one), with the lines that a backslash joins to it,
less its comment. So one that is changed, added or removed in a document is run
as it is there, or found to be run nowhere.
"""
import glob
import os
import re
import subprocess
import textwrap
import time

from rig import ROOT
from rig import server as server_module
from rig.cluster.netlab import Process
from rig.util import pause_after

PROGRAMS = ("godwit", "godwit-edge", "aws", "curl", "make", "openssl", "sudo",
            "sudoedit", "podman", "kubectl", "export", "s3fs", "rclone", "age",
            "printf", "busctl", "docker", "helm")
COMMAND = re.compile(r"([A-Z_]+=\S+ )*(build/)?(%s)( |$)" % "|".join(PROGRAMS))
# What the first hour may use beside Godwit: every Debian has these.
BARE = ("cat", "cmp", "grep", "ln", "mkdir", "mv", "rm", "sleep", "tail")

# Commands that begin like this install software, or need systemd, FUSE, containers
# or NetworkManager. tests/fresh runs them; test_documented.py runs all others.
NEEDS_OWN_MACHINE = ("make", "sudo", "podman", "kubectl", "s3fs", "rclone mount", "busctl",
                     "docker", "helm")

# The operator's pages. Tests name them together, because they follow a day's work across pages.
OPERATING = ("CREATE.md", "HTTPS.md", "SIZING.md", "MONITOR.md", "FAILURES.md", "BACKUP.md",
             "RECOVER.md", "UPGRADE.md", "ENCRYPT.md", "ERASE.md", "AUDIT.md", "ACCOUNTS.md",
             "GROW.md", "SHRINK.md", "CODES.md", "TROUBLESHOOT.md", "STATUS.md", "QUORUM.md",
             "RESTORE.md", "RESTORES.md", "CONTINUOUS.md", "PITR.md", "TESTRESTORE.md",
             "ROOTKEY.md", "SUBJECT.md")
DEVICES = ("EDGE.md", "FLEET.md", "SETTINGS.md", "SOURCES.md", "GATHER.md", "DEVICES.md")
# They show forms of commands, and no examples.
GENERATED = ("AGENT.md", *glob.glob("COMMANDS*.md", root_dir=os.path.join(ROOT, "docs/reference")))
ABOUT_TESTS = ("TESTING.md", "RELEASING.md")  # their commands start the tests themselves


# `s3 PATH CURL-OPTION...` sends one signed request, with the settings that godwit has.
# Tests prepare and check with it, because each start of aws takes a second or more.
S3_PROGRAM = r"""#!/bin/sh
path=$1
shift
keys=$(sed -n 's/^aws_.*= //p' "$AWS_SHARED_CREDENTIALS_FILE" | paste -sd:)
exec curl -sS --fail-with-body --aws-sigv4 aws:amz:us-east-1:s3 --user "$keys" \
    -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@" \
    "${GODWIT_ENDPOINT:-http://127.0.0.1:9000}/$path"
"""


def pages(document):
    return (document,) if isinstance(document, str) else document


def commands_of(text):
    out, joined, fence_before = [], None, True
    for line in text.splitlines():
        shown = line.startswith("    ")
        if joined is not None and shown:
            joined += " " + line.strip()
        elif shown and (out or fence_before) and COMMAND.match(line.strip()):
            joined = line.strip()
        else:
            joined = None
        if joined is not None:
            if joined.endswith("\\"):
                joined = joined[:-1].rstrip()
                continue
            out.append(re.sub(r"\s+#\s.*$", "", joined))
            joined = None
    return out


class Documents:
    def __init__(self):
        self.commands, self.texts = {}, {}
        for path in [os.path.join(ROOT, "README.md"),
                     *sorted(glob.glob(os.path.join(ROOT, "docs/*/*.md")))]:
            with open(path, encoding="utf-8") as f:
                text = f.read()
            self.texts[os.path.basename(path)] = text
            self.commands[os.path.basename(path)] = \
                [] if path.endswith(GENERATED + ABOUT_TESTS) else commands_of(text)
        self.taken = set()

    def take(self, document, start):
        found = sorted({c for page in pages(document) for c in self.commands[page]
                        if c.startswith(start)})
        assert found, f"{document} shows no command that begins: {start}"
        exact = [c for c in found if c == start]
        command = (exact or found)[0]
        assert exact or len(found) == 1, f"which one of {document}: {found}"
        self.taken |= {(page, command) for page in pages(document)}
        return command

    def section(self, document, heading):
        """The commands below a heading, in their order."""
        text = self.texts[document].split(f"\n## {heading}\n", 1)[1]
        return commands_of(text.split("\n## ", 1)[0])

    def pasted(self, document):
        """All indented blocks, as one pastes them, but for those that run make or docker.
        Only blocks that show aws, curl or ffmpeg find more than BARE in their PATH; a
        program that is not found is named on standard output."""
        unfenced = re.sub(r"^```.*?^```", "", self.texts[document], flags=re.M | re.S)
        shown = re.findall(r"(?:^    .*\n)+", unfenced, re.M)
        text = 'ALL=$PATH; command_not_found_handle() { echo "NOT FOUND: $1"; }\n'
        for block in shown:
            if not block.startswith(("    make ", "    docker ")):
                more = re.search(r"^    (aws|curl|ffmpeg) ", block, re.M)
                text += "PATH=$ALL\n" if more else "PATH=$PWD/bare\n"
                text += re.sub("^    ", "", block, flags=re.M)
        self.taken |= {(document, c) for c in self.commands[document]
                       if not c.startswith(("make ", "docker "))}
        return text

    def examples(self, document):
        """Each indented block but those that run make, with the output that the page shows in a fence
        directly below it, or None."""
        blocks = re.findall(r"\n\n((?:    .*\n)+)(?:\n```\n((?:.*\n)*?)```)?", self.texts[document])
        self.taken |= {(document, c) for c in self.commands[document] if not c.startswith("make ")}
        return [(textwrap.dedent(block), output or None) for block, output in blocks
                if not block.startswith("    make ")]

    def left(self):
        return sorted({(d, c) for d, commands in self.commands.items()
                       for c in commands} - self.taken)


class Machine:
    """A host with a folder of its own; @here maps what a document writes (a
    folder, an address) to what that is here."""

    def __init__(self, docs, host, folder, here=()):
        self.docs, self.host, self.folder = docs, host, str(folder)
        self.here = dict(here)
        build = os.path.join(self.folder, "build")
        os.makedirs(build)
        programs = os.path.dirname(os.path.abspath(server_module.GODWIT))
        edge = os.environ.get("GODWIT_EDGE") or os.path.join(programs,
                                                             "godwit-edge")
        os.symlink(os.path.abspath(server_module.GODWIT), f"{build}/godwit")
        os.symlink(os.path.abspath(edge), f"{build}/godwit-edge")
        self.env = server_module.environment(
            PATH=f"{build}:{os.environ['PATH']}", AWS_PAGER="",
            HOME=self.folder, AWS_DEFAULT_REGION="us-east-1")
        self.started = 0
        self.install("s3", S3_PROGRAM)

    def install(self, name, script):
        path = os.path.join(self.folder, "build", name)
        with open(path, "w", encoding="utf-8") as f:
            f.write(script)
        os.chmod(path, 0o755)

    def use_aws(self, endpoint):
        """Let aws ask @endpoint: Debian's does not know AWS_ENDPOINT_URL."""
        self.install("aws", f'#!/bin/sh\nexec /usr/bin/aws --endpoint-url {endpoint} "$@"\n')

    def text(self, document, start, replaced):
        command = self.docs.take(document, start)
        for old, new in {**self.here, **replaced}.items():
            command = command.replace(old, str(new))
        return command

    def _argv(self, command):
        enter = ["ip", "netns", "exec", self.host.namespace] \
            if self.host.namespace else []
        return [*enter, "bash", "-c", command]

    def sh(self, command, ok=True, timeout=120):
        """Any command; its standard output."""
        done = subprocess.run(self._argv(command), cwd=self.folder,
                              env=self.env, text=True, timeout=timeout,
                              stdin=subprocess.DEVNULL, capture_output=True)
        assert ok is None or (done.returncode == 0) == ok, (
            f"{command}\nended with {done.returncode}:\n"
            f"{done.stdout}{done.stderr}")
        return done.stdout

    def run(self, document, start, replaced=None, ok=True):
        """The command of @document that begins with @start, where words
        stand for something with these @replaced."""
        return self.sh(self.text(document, start, replaced or {}), ok)

    def export(self, document, start):
        for name, value in re.findall(
                r"([A-Z_]+)=(\S+)", self.text(document, start, {})):
            self.env[name] = value

    def daemon(self, document, start, replaced=None):
        return self.background(self.text(document, start, replaced or {}).rstrip("& "))

    def background(self, command):
        self.started += 1
        log = os.path.join(self.folder, f"log-{self.started}")
        process = Process(self._argv("exec " + command), log, self.env,
                          self.folder)
        self.host.processes.append(process)
        return process

    def until_run(self, document, start, replaced=None, timeout=60):
        """As run, again and again until it succeeds."""
        self.until(self.text(document, start, replaced or {}), timeout)

    def until(self, command, timeout=60):
        """Until the command succeeds."""
        began = time.monotonic()
        while True:
            done = subprocess.run(self._argv(command), cwd=self.folder,
                                  env=self.env, stdin=subprocess.DEVNULL,
                                  text=True, capture_output=True, timeout=60)
            if done.returncode == 0:
                return
            waited = time.monotonic() - began
            assert waited < timeout, (
                f"{command}\n{done.stdout}{done.stderr}{self.logs()}")
            time.sleep(pause_after(waited))

    def logs(self):
        out = ""
        for number in range(1, self.started + 1):
            with open(os.path.join(self.folder, f"log-{number}")) as f:
                out += f"\n{number}:\n" + f.read()[-2000:]
        return out
