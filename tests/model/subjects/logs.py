"""A log that the agent follows, and that is rotated in each of logrotate's ways. A command adds lines too."""
import os
import pathlib
import shlex

from model.rules import Fault, Rule, Scope, begin, need, step, wait_for
from model.subjects.devices import flush, is_held_back, may_be_full, need_space_for
from rig.util import MIB, next_tick

SCOPE = Scope(requires="devices")
LOG = "log/app.log"
BANNER_LINES = 4
LINE_BYTES = {3: 50, 600: 8000}  # by the number of lines; the second fills a small spool


@begin
def follow_log(w):
    w.shell.must("sh -c 'mkdir card/log && ln -s card/log log'" if "power" in w.subjects else "mkdir log")
    w.logs = [[]]  # the lines of the log, and of each rotated file
    write_log(w, 3)
    w.devices.restart_with(f"--tail app={os.path.abspath(LOG)} --lines-wait 200ms")


@step(weight=0.5)
def run_hanging_command(w):
    """The command prints its result only when it is told to end, after a minute. Its later runs succeed."""
    device = w.devices
    need(not w.troubles and not may_be_full(w) and "--command" not in device.options)
    name = w.ledger.name("line")
    script = f"[ -e probed ] && exit; trap 'echo {name}; touch probed; exit 0' TERM; tail -f /dev/null & wait"
    device.restart_with("--command " + shlex.quote(f"probe@2s={script}"))  # drawn
    if not wait_for(lambda: os.path.exists("probed")):
        raise Fault(Rule.KEPT, "a command gets no SIGTERM at its time-out", device.log(), ends_history=True)
    if not wait_for(lambda: "timed out" in pathlib.Path("agent.log").read_text()):
        raise Fault(Rule.TRUE, "a command times out in silence", device.log())
    device.add("line", name, len(name))
    flush(w)  # Unlike a log, a command does not give its lines again after a kill.


@step(weight=0.5)
def run_slow_command(w):
    """The command prints a line and goes on measuring. Its later runs print nothing."""
    device = w.devices
    need(not w.troubles and not may_be_full(w) and "--command" not in device.options)
    name = w.ledger.name("line")
    script = f"[ -e probed ] && exit; echo {name}; touch probed; tail -f /dev/null & trap 'exit 0' TERM; wait"
    device.restart_with("--command " + shlex.quote(f"probe@1h={script}"))  # drawn
    if not wait_for(lambda: os.path.exists("probed")):
        raise Fault(Rule.CALM, "a command does not run", device.log(), ends_history=True)
    device.add("line", name, len(name))
    flush(w)


@step(weight=6, count=(3, 3, 600))
def write_log(w, count):
    size = LINE_BYTES[count]
    need_space_for(w, count * size)
    names = [w.ledger.name("line") for _ in range(count)]
    first, last = (name.removeprefix("line") for name in (names[0], names[-1]))
    w.shell.must(f"""sh -c 'printf "line%03d %0{size}d\\n" $(seq -f "%g 0" {first} {last}) >> {LOG}'""")
    for name in names:
        w.devices.add("line", name, size)
    w.logs[0] += w.devices.items[-count:]


@step(weight=1)
def copy_log(w):
    """An operator keeps a dated copy beside the log, and rotates it. Only file times tell a copy, as SOURCES.md says."""
    need(w.logs[0] and "power" not in w.subjects and not os.path.exists(f"{LOG}-20200304"))
    next_tick(pathlib.Path())
    w.shell.must(f"cp {LOG} {LOG}-20200304")
    next_tick(pathlib.Path())
    rotate_log(w, "create", "none")


@step(weight=2)
def begin_log_anew(w):
    """The log is gone after a clean stop, as from a RAM disk. The next one has the same banner, which must count."""
    device = w.devices
    need(not w.troubles and not may_be_full(w))
    need_space_for(w, 6 * LINE_BYTES[3])
    flush(w)
    for _ in range(2):
        device.stop()
        next_tick(pathlib.Path())
        w.shell.must(f"sh -c 'rm {LOG}; seq -f banner%g {BANNER_LINES} > {LOG}'")
        device.fed["line"] += BANNER_LINES
        w.logs[0] = []
        write_log(w, 3)
        device.start()
        flush(w)


@step(weight=1)
def rotate_log_by_weeks(w):
    """The agent is off for two weeks, in which logrotate names the files by the ISO week."""
    device = w.devices
    need(w.logs[0] and not w.troubles and not may_be_full(w) and not os.path.exists(f"{LOG}-2020W09"))
    need_space_for(w, 6 * LINE_BYTES[3])
    flush(w)
    device.stop()
    for week in "09", "10":
        w.shell.must(f"mv {LOG} {LOG}-2020W{week}")
        next_tick(pathlib.Path())
        w.logs[0] = []
        write_log(w, 3)
    device.start()
    flush(w)


@step(weight=1)
def rotate_log_by_prefix(w):
    """The agent is off while a script twice moves the log to a name that begins with a number."""
    device = w.devices
    folder, name = os.path.split(LOG)
    need(w.logs[0] and not w.troubles and not may_be_full(w) and not os.path.exists(f"{folder}/1-{name}"))
    need_space_for(w, 6 * LINE_BYTES[3])
    flush(w)
    device.stop()
    for number in 1, 2:
        w.shell.must(f"mv {LOG} {folder}/{number}-{name}")
        next_tick(pathlib.Path())
        w.logs[0] = []
        write_log(w, 3)
    device.start()
    flush(w)


@step(weight=1, compression=("none", "prompt"))
def rotate_log_as_caddy(w, compression):
    """The agent is off while the log twice gets a name with the time and the reason."""
    device = w.devices
    names = [LOG.replace(".log", f"-2020-03-04T10-00-0{n}.120-{why}.log") for n, why in enumerate(("size", "time"))]
    need(w.logs[0] and not w.troubles and not may_be_full(w))
    need(not os.path.exists(names[0]) and not os.path.exists(names[0] + ".gz"))
    need_space_for(w, 6 * LINE_BYTES[3])
    flush(w)
    device.stop()
    for name in names:
        w.shell.must(f"mv {LOG} {name}")
        next_tick(pathlib.Path())
        w.logs[0] = []
        write_log(w, 3)
        if compression != "none":
            w.shell.must(f"sh -c 'gzip -1 < {name} > {name}.gz && rm {name}'")
    device.start()
    flush(w)


def compress(w, number):
    if os.path.exists(f"{LOG}.{number}"):
        w.shell.must(f"gzip -1 {LOG}.{number}")


@step(weight=5, how=("create", "copytruncate"), compression=("none", "delayed", "prompt"))
def rotate_log(w, how, compression):
    need(w.logs[0])
    for number in range(len(w.logs) - 1, 0, -1):
        suffix = "" if os.path.exists(f"{LOG}.{number}") else ".gz"
        w.shell.must(f"mv {LOG}.{number}{suffix} {LOG}.{number + 1}{suffix}")
    w.shell.must(f"{'mv' if how == 'create' else 'cp'} {LOG} {LOG}.1")
    w.shell.must(f"truncate -s 0 {LOG}")
    w.logs.insert(0, [])
    if compression != "none":
        compress(w, 1 if compression == "prompt" else 2)


@step(weight=5, how=("truncate", "delete"))
def clear_log(w, how):
    """An operator frees space on an offline device, whose agent has seen more lines than its spool takes."""
    device = w.devices
    need(is_held_back(w) and len(w.logs) == 1)
    need(sum(item.size for item in set(device.backlog()) & set(w.logs[0])) > 4 * MIB)
    need(wait_for(lambda: os.path.exists("card/agent/tail/app.backlog")))
    if how == "delete":
        w.shell.must(f"rm {LOG}")
    w.shell.must(f"truncate -s 0 {LOG}")
    for item in w.logs[0]:
        item.may_be_lost = True
    w.logs, device.may_have_lost = [[]], True
    device.uncounted.add("line")  # The agent has read only some of them.
