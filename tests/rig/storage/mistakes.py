"""What an operator does to folders by mistake, and what a store then says."""
import contextlib
import json
import os
import shutil
import signal
import subprocess

from rig.util import blob, eventually

# With these flags, whatever a server would delete is gone after a few rounds of
# its jobs.
HASTY = ("--orphan-age", "0s", "--gc-delay", "0s", "--gc-interval", "50ms")
LARGE = 300_000  # has six shards of its own


def copy_folder(source, target):
    """Replaces @target by a copy of @source."""
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def replace_folder(source, target):
    """Moves @source to the place of @target."""
    shutil.rmtree(target, ignore_errors=True)
    shutil.move(source, target)


@contextlib.contextmanager
def frozen(server):
    """No thread of the server runs meanwhile, so it sees all changes at once."""
    server.process.send_signal(signal.SIGSTOP)
    try:
        os.waitid(os.P_PID, server.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        yield
    finally:
        server.process.send_signal(signal.SIGCONT)


def status(server):
    reply = server.raw().request("GET", path="/-/status")
    assert reply.status == 200, reply
    return json.loads(reply.body)


def alarms(server):
    return {alarm["name"] for alarm in status(server)["alarms"]}


def shards(server):
    return sum(drive["shards"] for drive in status(server)["drives"])


def let_jobs_run(server, names=("janitor", "orphans"), timeout=30):
    """Waits until the jobs have had whole rounds."""
    def rounds():
        return {job["name"]: job["rounds"] for job in status(server)["jobs"]}

    before = rounds()
    eventually(lambda: all(rounds()[name] >= before[name] + 3 for name in names),
               timeout=timeout, every=0.05, what=f"rounds of {names}")


def fill(server, prefix, count=3, size=LARGE, bucket="bkt", headers=()):
    """Returns the objects that were stored."""
    bodies = {f"{prefix}{i}": blob(size, f"{prefix}{i}") for i in range(count)}
    raw = server.raw()
    for key, body in bodies.items():
        reply = raw.put(bucket, key, body, headers)
        assert reply.status == 200, reply
    return bodies


def assert_has(server, bodies, bucket="bkt"):
    raw = server.raw()
    for key, body in bodies.items():
        reply = raw.get(bucket, key)
        assert reply.status == 200 and reply.body == body, (key, reply)


def asides(data):
    return sorted(os.path.join(data, name) for name in os.listdir(data)
                  if name.startswith("meta.aside-"))


def undo_restore(data):
    """As docs/operate/RESTORE.md says."""
    replace_folder(asides(data)[-1], os.path.join(data, "meta"))
