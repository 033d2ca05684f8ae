"""The device loses power. Its agent, its camera and its log share a real file system, and sync nothing for it."""
import gzip
import pathlib
import sys
import zlib

from model.fleet import names_in
from model.ledger import Fate
from model.rules import Fault, Rule, Scope, need, step, wait_for
from model.subjects.devices import film, flush, has_taken_all, need_space_to_film, waiting_files
from model.world import Trouble
from rig import ROOT

SCOPE = Scope(requires="devices", needs={"power": "mount"},
              excused={"power with card=small": "a small card is in memory"})
CLIP_BYTES = 800_000


def text_of(log):
    try:
        return (gzip.decompress(log.read_bytes()) if log.suffix == ".gz" else log.read_bytes()).decode(errors="replace")
    except (OSError, EOFError, zlib.error):
        return ""


def is_on_card(item, lines):
    if item.kind == "line":
        return item.name in lines
    path = pathlib.Path("card/camera", item.name)
    return path.exists() and path.read_bytes() == bytes(item.content)


def has_noticed(w):
    """The agent can report only on a source of which it has seen something."""
    return all(seen >= w.devices.fed[kind] or w.devices.status()["waiting_reason"] or kind in w.devices.uncounted
               for kind, seen in w.devices.seen().items() if kind != "reading")


@step(weight=14, after=("clip", "nothing", "flush"))
def cut_power(w, after):
    """The names of files are durable, as they are within five seconds. Their contents need not be."""
    device = w.devices
    need(device.runs and "card" not in w.troubles and (after != "flush" or w.troubles.keys() <= {"recipient"}))
    need(wait_for(lambda: has_noticed(w)))
    if after == "flush":
        flush(w)
    if after == "clip":
        need_space_to_film(w, CLIP_BYTES)
    device.send_signal("STOP")
    try:
        if after == "clip":
            film(w, 1, CLIP_BYTES, "flat")
        w.shell.must("sh -c 'date > card/journal; sync card/journal'")
    finally:
        device.send_signal("CONT")
    if after == "clip":
        name = device.items[-1].name
        wait_for(lambda: name not in waiting_files() or has_taken_all(w) or device.status()["watch_refused"])
    left = waiting_files()
    device.send_signal("STOP")
    w.shell.must(f"""env PYTHONPATH={ROOT}/tests {sys.executable} -B -c 'from rig.edge.shutdown import stop_writing; stop_writing("card")'""")
    device.stop("KILL")
    w.shell.must("sh -c 'umount card && mount -o loop card.img card'")
    w.troubles = {"agent": Trouble(device.start), **w.troubles}
    lines = names_in("\n".join(map(text_of, pathlib.Path("log").glob("app.log*"))))
    for item in device.items:
        is_exposed = item.kind == "line" or item.kind == "file" and item.name in left
        if is_exposed and item.fate is Fate.KEPT and not item.arrived and not is_on_card(item, lines):
            item.may_be_lost = device.may_have_lost = True
            device.causes["lost_files"] += item.kind == "file"
    device.causes["power cuts"] += after != "flush"
    device.uncounted |= {"file", "line", "reading"}


@step(weight=6)
def sleep_after_flush(w):
    """A device on a battery switches its power off when a flush has succeeded. A command may print at any time, though."""
    def doubts():
        return [account.get("possible_losses") for account in w.devices.status()["sources"] if account["kind"] != "command"]

    need(w.devices.runs and not w.troubles)
    before = doubts()
    cut_power(w, "flush")
    w.troubles.pop("agent").mend()
    flush(w)
    if doubts() != before:
        raise Fault(Rule.TRUE, "a power-off after a flush counts as a possible loss", w.devices.log())
