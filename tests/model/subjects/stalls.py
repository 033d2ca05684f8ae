"""Servers that are half alive: a disk that no longer ends any write, a log that nobody reads, or a process that stands still."""
import fcntl
import os
import shlex
import signal

from model.promise import Loss
from model.rules import Fault, Rule, Scope, need, prepare, step
from model.subjects.servers import ROLES, pick_by_role
from model.world import Trouble, drive_folders
from rig.storage import hung_disk
from rig.util import preload

SCOPE = Scope(requires="views", settings={"hangs": ("catalogue", "drive")})
STALLED_REQUESTS = 100


@prepare
def let_disk_hang(w, server):
    if not w.servers:
        w.stalls = hung_disk.build_library(os.getcwd())
    drive = server.drives[0] if server.drives else "drives/0"
    server.env |= {"LD_PRELOAD": preload(f"{w.stalls} {server.env.get('LD_PRELOAD', '')}".strip()),
                   "HUNG_DISK": os.getcwd(), "HUNG_NAME": "/meta/" if w.setting["hangs"] == "catalogue" else f"/{drive}/",
                   "HUNG_CALLS": "write sync", "HUNG_LOCK": w.shell.write(f"{server.name}.hangs", "")}


@step(weight=3, role=ROLES)
def hang_disk(w, role):
    def wake():
        w.shell.note("exec 9<&-")
        lock.close()

    need(not w.failures)
    server, is_drive = pick_by_role(w, role), w.setting["hangs"] == "drive"
    need(not is_drive or any(server.env["HUNG_NAME"] in f"/{path}/" for path in drive_folders(server)))
    lock = w.shell.enter_context(open(server.env["HUNG_LOCK"]))
    w.shell.note(f"exec 9<{lock.name}; flock 9  # see tests/rig/storage/hung_disk.c")
    fcntl.flock(lock, fcntl.LOCK_EX)
    loss = Loss.DRIVE if is_drive else Loss.SERVER
    w.troubles[f"hanging {server.name}"] = Trouble(wake, server, stops_server=not is_drive, loss=loss)


@step(weight=0.5, role=ROLES)
def stall_log_reader(w, role):
    """At the level debug each request is logged, here into a pipe that is full."""
    need(not w.troubles)
    server, pipe = pick_by_role(w, role), w.ledger.name("pipe")
    w.shell.must(f"mkfifo {pipe}")
    with open(os.open(pipe, os.O_RDWR | os.O_NONBLOCK), "r+b", buffering=0) as reader:
        server.stop()
        server.spawn("sh -c " + shlex.quote(f"exec godwit server {server.arguments} --log-level debug 2<>{pipe}"), **server.env)
        server.await_ready()
        w.shell.note(f"dd if=/dev/zero of={pipe} bs=1 oflag=nonblock")
        while reader.write(b"\n"):
            pass
        if not all(server.get("").status == 200 for _ in range(STALLED_REQUESTS)):
            raise Fault(Rule.CALM, "a server whose log is not read stops answering", server.name, ends_history=True)
        reader.read()
        server.stop()
    server.start()


@step(weight=1.5, role=ROLES)
def freeze_server(w, role):
    def send(name):
        w.shell.note(f"kill -{name} ${server.name}")
        server.process.send_signal(signal.Signals["SIG" + name])

    need(not w.failures and len(w.servers) > 1)
    server = pick_by_role(w, role)
    send("STOP")
    w.troubles[f"frozen {server.name}"] = Trouble(lambda: send("CONT"), server, stops_server=True, loss=Loss.SERVER)
