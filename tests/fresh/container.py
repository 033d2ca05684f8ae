"""A fresh Debian in a container that can run containers itself, at the host's speed. Needs root.

It has a network of its own, with no route to any other. runc makes its cgroups, and removes them.
"""
import json
import os
import shlex
import subprocess

import debian
from debian import run

ADDRESS = "10.0.3.15"
# Without the others, it cannot load modules, set the clock or raise its own limits.
CAPABILITIES = [f"CAP_{name}" for name in (
    "AUDIT_WRITE CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL MKNOD NET_ADMIN NET_BIND_SERVICE "
    "NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_ADMIN SYS_CHROOT SYS_PTRACE").split()]

# The first process ends with its input, so the container cannot outlive the tests.
INIT = f"""
mount --make-rshared /
ip address add {ADDRESS} dev lo
# With version 2, only a cgroup without processes can pass its controllers on.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    mkdir /sys/fs/cgroup/init
    echo $$ > /sys/fs/cgroup/init/cgroup.procs
    sed 's/\\</+/g' /sys/fs/cgroup/cgroup.controllers > /sys/fs/cgroup/cgroup.subtree_control
fi
echo started
cat
exit
"""


def specification(programs: list[str]) -> dict:
    def new(kind, path):
        return {"type": kind, "source": kind, "destination": path}

    def bind(source, path, *options):
        return {"source": source, "destination": path, "options": ["rbind", "rprivate", *options]}

    return {
        "ociVersion": "1.0.2", "root": {"path": "root"}, "hostname": "node",
        "process": {"args": ["bash", "-ec", INIT], "cwd": "/root", "env": [f"PATH={debian.PATH}"],
                    "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), CAPABILITIES)},
        "mounts": [new("proc", "/proc"), new("sysfs", "/sys") | {"options": ["ro"]},
                   new("cgroup", "/sys/fs/cgroup"), new("tmpfs", "/run"),
                   bind("/dev", "/dev"),  # New loop devices appear only there.
                   *(bind(path, f"/usr/local/bin/{os.path.basename(path)}", "ro") for path in programs)],
        "linux": {"namespaces": [{"type": kind} for kind in ("cgroup", "ipc", "mount", "network", "pid", "uts")],
                  "resources": {"devices": [{"allow": True, "access": "rwm"}]},
                  # These settings are the host's too.
                  "readonlyPaths": ["/proc/sys/kernel", "/proc/sys/vm"]}}


class Container(debian.Debian):
    """Installs a system with @packages in @folder, and starts it. It can also run the host's @programs."""

    def __init__(self, folder: str, packages: list[str], programs: list[str]):
        system = debian.workstation(f"{folder}/root")
        system.install("iproute2", *packages)
        super().__init__(system.root)
        with open(f"{folder}/config.json", "w", encoding="utf-8") as file:
            json.dump(specification(programs), file)
        self.runc, self.name = ["runc", "--root", f"{folder}/state"], os.path.basename(folder)
        self.init = subprocess.Popen([*self.runc, "run", "--bundle", folder, self.name],
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.init.stdout.readline() == "started\n"

    def close(self) -> None:
        self.init.communicate()

    def argv(self, command: str) -> list[str]:
        return [*self.runc, "exec", self.name, "bash", "-eo", "pipefail", "-c", command]

    def sh(self, command: str, typed: str = "") -> str:
        """Runs @command as root, in /root, with @typed as its input."""
        return run(self.argv(command), typed=typed)

    def start(self, command: str) -> None:
        """Leaves @command running, with its log in /var/log."""
        self.sh(f"setsid -f {command} < /dev/null &> /var/log/{shlex.split(command)[0]}.log")
