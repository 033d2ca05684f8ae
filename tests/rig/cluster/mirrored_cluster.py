"""A cluster whose drives are outside its data folders, and its recovery from them."""
import contextlib

from rig.cluster.cluster import Cluster
from rig.server import GODWIT, run_godwit
from rig.storage.mirrored import fragments
from rig.util import eventually


@contextlib.contextmanager
def three_mirrored(program=GODWIT, flags=()):
    """Three servers of @program with two drives each, and the bucket `bkt`."""
    with Cluster(3, flags=flags, start=False) as c:
        for m in c.members:
            m.program = program
            m.drives = [f"{m.folder}/drive{i}" for i in range(2)]
            m.more = options("--drive", m.drives)
        c.start()
        assert c.raw(0).request("PUT", "bkt").status == 200
        yield c


def options(name, folders):
    return [word for folder in folders for word in (name, folder)]


def await_shares(members, other_than=None):
    """Waits until the drives have one share each, all of one round, and returns its name."""
    def agreed():
        found = {tuple(fragments(drive, "key")) for m in members for drive in m.drives}
        names = found.pop()
        return not found and len(names) == 1 and names[0] != other_than and names[0]

    return eventually(agreed, timeout=90, what="shares of one round")


def restore(m, others, *more):
    return run_godwit("catalogue", "restore", "--data", m.data, "--from-drives", *m.more,
                      *options("--other-drive", others), *more)
