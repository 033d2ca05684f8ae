"""Damages a catalogue's files, and asks what a server says about it."""
import glob
import os

PAGE = 4096


def databases(data):
    """The database of each partition."""
    return sorted(glob.glob(f"{data}/meta/**/catalogue.db", recursive=True))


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
