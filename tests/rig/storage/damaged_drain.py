"""Drains a drive that has damaged shards of live objects, and of one that is deleted meanwhile. P10."""
import contextlib
import pathlib

from rig.storage.mirrored import Mirrored
from rig.storage.mistakes import assert_has, fill, let_jobs_run, status
from rig.util import eventually


def damage(folder, bodies):
    """Spoils a block of each shard with which one of the @bodies begins. Returns their keys."""
    keys = set()
    for path in pathlib.Path(folder).glob("*.seg"):
        stored = path.read_bytes()
        with open(path, "r+b") as file:
            for key, body in bodies.items():
                if (at := stored.find(body[:64])) >= 0:
                    file.seek(at)
                    file.write(bytes(64))
                    keys.add(key)
    return keys


def assert_damaged_drive_drains(tmp, *flags):
    def left():
        return status(s)["drives"][0]["shards"]

    with contextlib.closing(Mirrored(tmp, "--segment-bytes", "5MiB", "--gc-delay", "0s",
                                     "--gc-interval", "50ms", *flags, drives=4, start=False)) as s:
        assert s.start().raw().request("PUT", "bkt").status == 200
        bodies = fill(s, "k", 100, 150_000)
        s.await_well()
        s.cli("job", "pause", "mender")
        deleted, *live = damage(s.drives[0], bodies)
        s.cli("drive", "drain", "0")
        eventually(lambda: left() == len(live) + 1, timeout=90, what="the move of the good shards")
        assert s.raw().request("DELETE", "bkt", deleted).status == 204
        del bodies[deleted]
        eventually(lambda: left() <= len(live), timeout=90, what="the end of the deleted object's shard")
        said = s.log(1000).count("their assigned drives")
        let_jobs_run(s, ("strays", "orphans"))
        assert left() == len(live) > 0
        assert s.log(1000).count("their assigned drives") == said
        s.cli("job", "resume", "mender")
        eventually(lambda: s.cli("drive", "rm", "0", check=False).returncode == 0, timeout=60)
        assert_has(s, bodies)
