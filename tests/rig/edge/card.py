"""A device's memory card, whose power can be cut. It needs root."""
import os
import subprocess

import pytest

from rig.edge.shutdown import stop_writing
from rig.util import MIB


def system(*words):
    subprocess.run(list(map(str, words)), check=True, capture_output=True,
                   env=os.environ | {"PATH": os.environ["PATH"] + ":/usr/sbin"})


class Card:
    """An ext4 on a loop device. With @commit_s, its journal is committed so seldom unless something is synced.

    A @plain one shows neither a generation nor a time of birth for a file, like FAT."""

    def __init__(self, path, mib=64, commit_s=5, plain=False):
        self.path, self.image, self.below = path, path.with_suffix(".img"), path.with_suffix(".below")
        self.commit_s, self.plain, self.mounts = commit_s, plain, []
        path.mkdir(exist_ok=True)
        self.image.write_bytes(b"")
        os.truncate(self.image, mib * MIB)
        system("mkfs.ext4", "-q", "-F", "-b", 4096, "-I", 128 if plain else 256, self.image)
        self.put_in()

    def put_in(self):
        disk = self.below if self.plain else self.path
        system("mount", "--mkdir", "-o", f"loop,commit={self.commit_s}", self.image, disk)
        self.mounts.append(disk)
        if self.plain:
            for name in "lower", "upper", "work":
                (disk / name).mkdir(exist_ok=True)
            system("mount", "-t", "overlay", "-o", f"lowerdir={disk}/lower,upperdir={disk}/upper,workdir={disk}/work", "card", self.path)
            self.mounts.append(self.path)

    def take_out(self):
        while self.mounts:
            system("umount", self.mounts.pop())

    def hold_agent(self, folder):
        """Puts the data folder of the agent that will be made in @folder on this card."""
        (self.path / "agent").mkdir()
        (folder / "data").symlink_to(self.path / "agent")

    def commit_journal(self):
        """Names and times become durable, but not the contents of files that nobody has synced."""
        with open(self.path / ".journal", "ab", 0) as file:
            file.write(b".")
            os.fsync(file.fileno())

    def cut_power(self, agent):
        """The agent is stopped first, because it must not act on the errors of a dead disk."""
        if agent.process.poll() is None:
            agent.freeze()
        stop_writing(self.mounts[0])
        agent.kill()
        self.take_out()
        # Another test's mount namespace may hold on to the dead file system, and a mount of the same image would join it.
        system("cp", "--sparse=always", self.image, f"{self.image}.new")
        os.rename(f"{self.image}.new", self.image)
        self.put_in()


@pytest.fixture
def make_card(tmp_path):
    cards = []

    def make(name="card", **options):
        try:
            cards.append(Card(tmp_path / name, **options))
        except (OSError, subprocess.CalledProcessError):
            pytest.skip("no file system can be mounted here")
        return cards[-1]

    yield make
    for card in cards:
        for path in reversed(card.mounts):
            system("umount", "--lazy", path)
