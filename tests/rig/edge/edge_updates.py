"""Builds, signs and offers updates of the agent, and watches the agent that takes them."""
import hashlib
import http.client
import json
import os
import platform
import urllib.parse

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from rig import util
from rig.edge.edge_agent import EDGE
from rig.edge.edge_at_gateway import cut
from rig.server import GODWIT

ARCH = {"aarch64": "arm64"}.get(platform.machine(), platform.machine())


def wait(check):
    return util.eventually(check, timeout=120, every=0.05)


def compiled(path, statements):
    path.with_suffix(".c").write_text(
        "#include <signal.h>\n#include <unistd.h>\n"
        f"int main(int argc, char **argv) {{ {statements} }}\n")
    util.run("gcc", "-o", str(path), str(path.with_suffix(".c")))
    return path.read_bytes()


def the_agent(*flags):
    """The statements of a small program that becomes the agent."""
    added = "".join(f'all[argc++] = "{flag}";' for flag in flags)
    return ("char *all[99] = {0}; for (int i = 0; i < argc; i++) all[i] = argv[i];"
            f'{added} return execv("{EDGE}", all);')


class Owner:
    """Holds a signing key."""

    def __init__(self, folder):
        self.folder = folder
        self.path = str(folder / "update.key")
        self.public = util.run(GODWIT, "edge", "keygen", self.path).stdout.strip()

    def sign(self, program, version):
        name = self.folder / hashlib.md5(program + version.encode()).hexdigest()
        name.write_bytes(program)
        util.run(GODWIT, "edge", "sign", str(name), "--key", self.path,
                 "--version", version, "--output", f"{name}.release")
        return name.with_suffix(".release").read_bytes()

    def line(self, program, version, arch=ARCH):
        """The first line of a release, made without Godwit's code."""
        text = (f"godwit-edge-release-1 {version} {arch} {len(program)} "
                f"{hashlib.sha256(program).hexdigest()}")
        with open(self.path, "rb") as file:
            key = serialization.load_pem_private_key(file.read(), None)
        return f"{text} {key.sign(text.encode(), ec.ECDSA(hashes.SHA256())).hex()}"


def status_of(agent):
    """Returns {} while the agent is being replaced."""
    try:
        return agent.status()
    except (OSError, http.client.HTTPException):
        return {}


def kill(agent):
    """Kills only the launcher, and waits until its child has followed."""
    agent.kill()
    for lock in "lock", "update/lock":
        util.run("flock", os.path.join(agent.data, lock), "true")


class Offering:
    """Makes the fake gateway offer @line, and serve @program for it."""

    def __init__(self, gateway, line, program):
        self.gateway, self.line, self.program = gateway, line, program
        self.offsets, self.limit = [], len(program)
        gateway.fault = lambda _, path: {"report": self.report, "update": self.piece
                                         }.get(path.removeprefix("/-/edge/v1/"))

    def report(self, handler, body):
        self.gateway.reports.append(json.loads(body))
        handler.answer(204, x_godwit_update=f"1 {self.line}")

    def piece(self, handler, body):
        asked = dict(urllib.parse.parse_qsl(handler.path))
        offset = int(asked["offset"])
        self.offsets.append(offset)
        if offset >= self.limit:
            return cut(handler, body)
        return handler.answer(200, self.program[offset:][:int(asked["bytes"])])
