"""Damages a catalogue's files, and asks what a server says about it."""
import glob
import os

from rig.server import run_godwit

PAGE = 4096


def databases(data):
    """The database of each partition."""
    return sorted(glob.glob(f"{data}/meta/**/catalogue.db", recursive=True))


def fold(data, *flags):
    """Moves all pages of a stopped server's WALs into its database files. @flags are the
    server's. A stop does not promise that: on a busy machine it runs into its time limit.
    Python's SQLite would not do, because it leaves remains of rows in the pages."""
    def wals():
        return [path for path in databases(data) if os.path.exists(f"{path}-wal")]

    if wals():
        said = run_godwit("verify", "--data", data, *flags)
        assert not wals(), (said.stdout, said.stderr)


def flip(path, offset, mask=1):
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)[0]
        os.pwrite(file.fileno(), bytes([byte ^ mask]), offset)


def flip_in(data, body):
    """Flips a bit in @body, which a database file must hold. Returns the path
    of that file, and the number of the page."""
    for path in databases(data):
        with open(path, "rb") as file:
            at = file.read().find(body[:32])
        if at >= 0:
            flip(path, at + 100)
            return path, at // PAGE + 1
    raise AssertionError(f"no database in {data} has the object")


def alarms(status):
    """{name: details} from what `godwit status --json` prints."""
    return {alarm["name"]: alarm["says"] for alarm in status.get("alarms", [])}
