"""A device's card has a block that cannot be read, gives a wrong bit, or cannot be written, for a while or for good."""
import contextlib
import os
import pathlib

from model.fleet import PLACE
from model.machines import succeeded
from model.rules import Fault, Rule, Scope, begin, need, step
from model.subjects.devices import flush, go_offline, may_be_full, measure
from rig.edge.failing_card import BLOCK, FailingCard

SCOPE = Scope(requires="devices")
READINGS = 6  # after so many starts, the agent gives up what it cannot read
PLACES = {"head": 0, "objects": BLOCK, "footer": 255 * BLOCK}  # in the newest segment


@begin
def build_failing_card(w):
    w.bad_blocks = FailingCard(os.getcwd())


def newest_segment():
    segments = need(list(pathlib.Path("card/agent/spool").glob("segment-000*")))
    return max(segments, key=lambda path: path.stat().st_mtime_ns).name


@contextlib.contextmanager
def failing(w, kind, name, at):
    """The agent is stopped. It starts with the fault, and outlives it."""
    device, card, usual = w.devices, w.bad_blocks, w.devices.env
    device.env = usual | card.env() | {"LD_PRELOAD": f"{card.env()['LD_PRELOAD']} {usual.get('LD_PRELOAD', '')}"}
    w.shell.note(f"echo {kind} {name} {at} {at + BLOCK} > {card.path}  # See tests/rig/edge/failing_card.c.")
    card.fail(kind, name, at)
    try:
        device.start()
        yield
    finally:
        w.shell.note(f"rm {card.path}")
        card.mend()
        device.env = usual


def stop_with_backlog(w, signal):
    need(not w.troubles and not may_be_full(w))
    go_offline(w, "refuse")
    for _ in range(3):
        measure(w, "22", "none", "full")
    w.devices.stop(signal)


def flush_despite_fault(w):
    if not (result := w.devices.order("flush")).ok and "cannot read some objects" not in result.said:
        raise Fault(Rule.CALM, "a bad block stops a device's deliveries", result.said)


@step(weight=6, kind=("unreadable", "garbled"), place=(*PLACES, "cursor", "policy"), signal=("TERM", "KILL"),
      then=("run", "restart"))
def misread_for_a_while(w, kind, place, signal, then):
    stop_with_backlog(w, signal)
    with failing(w, kind, newest_segment() if place in PLACES else f"/{place}", PLACES.get(place, 0)):
        w.troubles.pop("uplink").mend()
        flush_despite_fault(w)
    if then == "restart":
        w.devices.stop()
        w.devices.start()
    flush(w)


@step(weight=3, kind=("unreadable", "garbled"), place=tuple(PLACES))
def lose_block(w, kind, place):
    """The device may lose a part of its backlog, and must then report that."""
    device = w.devices
    stop_with_backlog(w, "TERM")
    for item in device.backlog():
        item.may_be_lost = device.may_have_lost = True
    with failing(w, kind, newest_segment(), PLACES[place]):
        w.troubles.pop("uplink").mend()
        for _ in range(READINGS):
            flush_despite_fault(w)
            device.stop()
            device.start()
        flush(w)


@step(weight=3, name=("segment-00000", "cursor"), at=(0, BLOCK))
def write_to_bad_block(w, name, at):
    """A sensor repeats its upload. The last attempt must succeed."""
    device = w.devices
    need(not w.troubles and not may_be_full(w) and not device.broker)
    newest_segment()  # A spool cannot grow past a bad block in a segment that it is creating.
    flush(w)
    device.stop()
    with failing(w, "unwritable", name, at):
        for attempts_left in reversed(range(4)):
            reading = w.ledger.name("reading")
            text = f'{{"name": "{reading}"}}'
            if succeeded(device.send("PUT", f"{PLACE}s/{reading}", body=text, may_fail=attempts_left > 0)):
                device.add("reading", reading, len(text))
    flush(w)
