"""Goal: set-ups for MinIO work with only the image changed. Method: the image's entry point and
scripts run in a network of their own, with folders in place of its volumes. tests/fresh runs the
same set-ups in the real image.
"""
import json
import os
import re
import shutil
import subprocess

import pytest

from reference import read
from rig import ROOT, minio_setups
from rig.cluster import netlab
from rig.server import GODWIT, environment

pytestmark = pytest.mark.skipif(netlab.why_not() is not None, reason=str(netlab.why_not()))

STAGE = read("Dockerfile").split(" AS minio\n")[1].split("\nFROM ")[0]
MC = os.environ.get("MC") or shutil.which("minio-client")


def instruction(name):
    return json.loads(re.search(rf"^{name} (.*)", STAGE, re.M)[1])


class Folders:
    def __init__(self, host, top):
        self.host, self.top, self.process, self.said = host, top, None, ""
        for name in "bin", "certs", "data":
            (top / name).mkdir()
        (top / "bin/minio").symlink_to(os.path.abspath(GODWIT))
        if MC:
            (top / "bin/mc").symlink_to(MC)
        for script in re.search(r"^COPY (packaging.*) /usr/bin/$", STAGE, re.M)[1].split():
            shutil.copy(os.path.join(ROOT, script), top / "bin")
        self.env = environment(PATH=f"{top}/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME=str(top))

    def here(self, text):
        return re.sub(r"(?<![\w}])/(data|certs)\b|/usr(/bin/docker)",
                      lambda found: f"{self.top}{found[2] or found[0]}", text)

    def start(self, setup):
        for name, text in minio_setups.files_of(setup).items():
            (self.top / "certs" / name).write_text(text)
        words = [setup.entry_point] if setup.entry_point else instruction("ENTRYPOINT")
        self.process = self.host.spawn(
            [self.here(word) for word in words + (setup.command or instruction("CMD"))],
            str(self.top / "log"), {**self.env, **setup.env}, str(self.top))

    def runs(self):
        return self.process.alive()

    def succeeds(self, command):
        self.said = subprocess.run(
            ["ip", "netns", "exec", self.host.namespace, "sh", "-c", self.here(command)], env=self.env,
            capture_output=True, timeout=120, check=False)
        return self.said.returncode == 0

    def log(self):
        return (self.top / "log").read_text()

    def stop(self):
        if self.runs():
            assert self.process.term() == 0


@pytest.fixture(scope="module")
def host():
    with netlab.Lab() as lab:
        yield lab.host()


@pytest.mark.parametrize("setup", minio_setups.SETUPS, ids=str)
def test_a_setup(host, tmp_path, setup):
    if setup.habits & {"mc ready", "full mc"} and not MC:
        pytest.skip("needs Debian 13's minio-client, or MinIO's client in $MC")
    minio_setups.try_out(setup, Folders(host, tmp_path))


def test_the_pages_name_the_image_that_is_built():
    build = f"docker build -t {minio_setups.IMAGE} --target minio ."
    assert build in read("README.md") and build in read("docs/start/DROPIN.md")
    assert f"\n+    image: {minio_setups.IMAGE}\n" in read("README.md")


def test_the_compose_file_of_the_readme(host, tmp_path):
    setup, box = minio_setups.Setup(1), Folders(host, tmp_path)
    setup.command = re.search(r"^     command: (.*)", read("README.md"), re.M)[1].split()
    minio_setups.try_out(setup, box)
