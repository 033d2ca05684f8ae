"""A fresh Debian in a virtual machine, for commands that need systemd, containers,
FUSE or NetworkManager. qemu emulates the processor, so the host needs no support
for virtualization, and the guest is about ten times slower than the host.
"""
import glob
import os
import shlex
import subprocess
import time

import debian
from debian import TREE, USER, run
from rig.documented import ROOT
from rig.server import free_port
from rig.util import eventually

NETWORK = "10.0.3.0/24"  # qemu's own
PACKAGES = ("linux-image-cloud-amd64", "systemd-sysv", "udev", "libpam-systemd",
            "dbus-user-session", "network-manager", "openssh-server", "e2fsprogs", "procps",
            "podman", "crun", "uidmap", "slirp4netns", "netavark", "aardvark-dns", "s3fs", "rclone", "fuse3",
            "iptables", "ca-certificates")


def make_disk(folder: str) -> None:
    """Writes disk, vmlinuz, initrd.img and the ssh key of the user into @folder."""
    system = debian.workstation(f"{folder}/root")
    system.install(*PACKAGES)
    run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{folder}/key"])
    with open(f"{folder}/key.pub", encoding="ascii") as key:
        system.write(f"/home/{USER}/.ssh/authorized_keys", key.read())
    # By default, Debian 12's podman copies the whole image for each step of a build.
    system.write(f"/home/{USER}/.config/containers/storage.conf", '[storage]\ndriver = "overlay"\n')
    system.write("/etc/hostname", "localhost\n")
    system.write(f"/var/lib/systemd/linger/{USER}", "")  # containers outlive an ssh login
    system.as_root(f"chown -R {USER}: /home/{USER}; rm /usr/sbin/policy-rc.d /etc/resolv.conf; "
                   "systemctl disable apt-daily.timer apt-daily-upgrade.timer")
    for name in "vmlinuz", "initrd.img":
        run(["cp", *glob.glob(f"{system.root}/boot/{name}-*"), f"{folder}/{name}"])
    run(["mkfs.ext4", "-q", "-d", system.root, f"{folder}/disk", "32G"])
    run(["rm", "-rf", "--one-file-system", system.root])


def kept_disk() -> str:
    """The folder that make_disk has filled. It serves until its recipe changes or its lists of packages are old."""
    folder = os.path.join(debian.KEPT, "machine")
    oldest = max(time.time() - debian.KEPT_HOURS * 3600, *map(os.path.getmtime, (__file__, debian.__file__)))
    if not os.path.isdir(folder) or os.path.getmtime(folder) < oldest:
        new = folder + ".new"
        run(["rm", "-rf", "--one-file-system", folder, new])
        os.makedirs(new)
        make_disk(new)
        os.rename(new, folder)
    return folder


class VirtualMachine:
    """Boots the kept disk, and never changes it. The console's output is in @folder."""

    def __init__(self, folder: str):
        kept = kept_disk()
        ssh_port = free_port()
        self.ssh = ["ssh", "-F", "none", "-i", f"{kept}/key", "-p", str(ssh_port),
                    "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no",
                    "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR",
                    "-o", "ControlMaster=auto", "-o", "ControlPersist=60",
                    "-o", f"ControlPath={folder}/ssh-%p", f"{USER}@127.0.0.1"]
        # One processor: on a busy host, two spend most of their time waiting for each other.
        self.qemu = subprocess.Popen([
            "qemu-system-x86_64", "-accel", "tcg", "-cpu", "Westmere", "-smp", "1", "-m", "4G",
            "-nodefaults", "-display", "none", "-serial", f"file:{folder}/console",
            "-kernel", f"{kept}/vmlinuz", "-initrd", f"{kept}/initrd.img",
            # With fixed addresses, qemu reuses its translation of a program at each start.
            "-append", "root=/dev/vda rw console=ttyS0 mitigations=off init_on_alloc=0 norandmaps",
            "-drive", f"file={kept}/disk,format=raw,if=virtio,snapshot=on",
            "-device", "virtio-rng-pci", "-nic",
            f"user,model=virtio-net-pci,ipv6=off,net={NETWORK},hostfwd=tcp:127.0.0.1:{ssh_port}-:22"],
            stdin=subprocess.DEVNULL)

    def close(self) -> None:
        self.qemu.kill()
        self.qemu.wait()

    def argv(self, command: str) -> list[str]:
        return [*self.ssh, f"cd {TREE}; bash -eo pipefail -c {shlex.quote(command)}"]

    def sh(self, command: str, typed: str = "") -> str:
        """Runs @command as the user, in the checkout, with @typed as its input."""
        return run(self.argv(command), typed=typed)

    def succeeds(self, command: str) -> bool:
        return subprocess.run(self.argv(command), stdin=subprocess.DEVNULL, timeout=600,
                              capture_output=True, check=False).returncode == 0

    def until(self, command: str, timeout: int = 600) -> None:
        eventually(lambda: self.succeeds(command), timeout, every=2, what=command)

    def write(self, path: str, text: str, mode: str = "644") -> None:
        self.sh(f"sudo install -D -m {mode} /dev/stdin {path}", typed=text)

    def receive(self, folder: str | os.PathLike[str], names: list[str], command: str = "tar -x") -> None:
        """Pipes a tar archive of the host's files @names in @folder into @command."""
        debian.pipe(["tar", "-cC", str(folder), *names], self.argv(command))

    def receive_packages(self) -> None:
        packages = glob.glob("build/godwit*_amd64.deb", root_dir=ROOT)
        assert packages, "run `make package` first"
        self.receive(ROOT, packages)

    def reboot(self) -> None:
        boot = self.sh("cat /proc/sys/kernel/random/boot_id").strip()
        self.succeeds("sudo systemctl reboot")  # the connection may end first
        self.until(f"! grep -q {boot} /proc/sys/kernel/random/boot_id && nm-online")
