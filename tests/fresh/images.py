"""Builds the container images on this machine: a virtual one would compile for an hour.

No registry is asked: a minimal Debian stands in for each base image. The layers are kept
beside that Debian for later runs.
"""
import os
import re
import shlex

import debian
from rig.documented import ROOT
from reference import read

BASES = re.findall(r"^ARG \w*BASE=(\S+:(\d+)-slim)", read("Dockerfile"), re.M)  # image, release
BASE = BASES[0][0]
FOLDER = os.path.join(debian.KEPT, "images")
PAUSE = "localhost/pause:latest"  # holds a pod's namespaces


def argv(command: str) -> list[str]:
    """podman gets a storage of its own. Its mounts and processes end with @command."""
    podman = shlex.join(["command", "podman", "--root", f"{FOLDER}/storage", "--runroot",
                         "/run/images", "--storage-driver", "overlay", "--events-backend", "none",
                         "--cgroup-manager", "cgroupfs"])
    return ["unshare", "--mount-proc", "--pid", "--kill-child", "env", "BUILDAH_ISOLATION=chroot",
            "bash", "-eo", "pipefail", "-c",
            f'mount -t tmpfs run /run; cd {shlex.quote(str(ROOT))}; podman() {{ {podman} "$@"; }}; '
            + command]


def sh(command: str) -> str:
    return debian.run(argv(command))


def remove_old_layers() -> None:
    """The compiled stage has no name either, but the next part of the tests needs it."""
    sh(f"podman image prune -f --filter until={debian.KEPT_HOURS}h")


def import_base() -> None:
    left_out = [f"--exclude=./{folder}/*" for folder in (
        "dev", "usr/share/doc", "usr/share/locale", "usr/share/man", "var/lib/apt/lists")]
    for image, release in BASES:
        tar = shlex.join(["tar", "-cC", debian.minimal(release).root, *left_out, "."])
        sh(f"podman image exists {image} || {tar} | podman import - {image}")
    sh(f"mkdir /run/empty; printf 'FROM {BASE}\\nENTRYPOINT [\"sleep\", \"infinity\"]\\n' | "
       f"podman build -t {PAUSE} -f - /run/empty")


def send(names: str, machine, command: str) -> None:
    """Pipes an archive of the images @names into @command on @machine."""
    debian.pipe(argv(f"podman save -m {names}"), machine.argv(command))
