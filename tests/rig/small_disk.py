"""A file system of its own, to be filled or turned read-only; needs root."""
import os
import subprocess

import pytest

from rig.server import scratch
from rig.util import MIB, eventually


class SmallDisk:
    """An ext4 of its own on a loop device."""

    def __init__(self, folder, mib):
        self.image = os.path.join(folder, f"image{mib}")
        self.path = os.path.join(folder, f"mount{mib}")
        os.mkdir(self.path)
        with open(self.image, "wb") as file:
            file.truncate(mib * MIB)
        subprocess.run(["/usr/sbin/mkfs.ext4", "-q", "-m", "0", self.image],
                       check=True)
        subprocess.run(["mount", "-o", "loop,errors=remount-ro", self.image,
                        self.path], check=True, capture_output=True)

    def free(self):
        stat = os.statvfs(self.path)
        return stat.f_bavail * stat.f_frsize

    def fill(self):
        """To the last byte, as others would."""
        with open(os.path.join(self.path, "filler"), "ab", 0) as file:
            for size in (MIB, 4096, 1):
                try:
                    while True:
                        file.write(b"x" * size)
                except OSError:
                    pass
        assert self.free() == 0

    def clear(self):
        os.unlink(os.path.join(self.path, "filler"))

    def remount(self, how, process=None):
        """@process: one that has mounts of its own, which are flagged, too."""
        inside = ["nsenter", "-t", str(process), "-m"] if process else []
        subprocess.run([*inside, "mount", "-o", f"remount,{how}", self.path],
                       check=True, capture_output=True)

    def wear_out(self):
        """An error turns it read-only, which newer kernels do not show in its flags."""
        device = os.path.basename(os.path.realpath(
            f"/sys/dev/block/7:{os.minor(os.stat(self.path).st_dev)}"))
        with open(f"/sys/fs/ext4/{device}/trigger_fs_error", "w") as file:
            file.write("worn out\n")

    def close(self):
        eventually(lambda: subprocess.run(
            ["umount", self.path], capture_output=True).returncode == 0)


@pytest.fixture
def make_disk():
    folder = scratch()
    disks = []

    def make(mib=256):
        try:
            disks.append(SmallDisk(folder, mib))
        except (OSError, subprocess.CalledProcessError):
            pytest.skip("no file system can be mounted here")
        return disks[-1]

    yield make
    for disk in disks:
        disk.close()
    subprocess.run(["rm", "-rf", "--one-file-system", folder])
