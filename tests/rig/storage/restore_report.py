"""What a restore says about the objects that it makes unreadable."""
import re

from rig.server import run_godwit


def unreadable(server, backup, *more):
    """Restores the stopped @server. Returns the keys that both the dry run and the restore count, and the report."""
    def report(mode):
        done = run_godwit("catalogue", "restore", "--data", server.data, "--from", str(backup), mode, *more)
        assert done.returncode == 0 and "cannot be read in full" not in done.stdout, done
        keys = set()
        for count, names in re.findall(r"become unreadable, because .*: (\d+) \((.*)\)", done.stdout):
            assert int(count) == len(names.split(", "))
            keys |= {name.split("/", 1)[1] for name in names.split(", ")}
        return keys, done.stdout

    dry, real = report("--dry-run"), report("--force")
    assert dry[0] == real[0]
    return real


def failing(server, keys, bucket="bkt"):
    return {key for key in keys if server.raw().get(bucket, key).status != 200}
