"""The owner replaces the key to which the device seals, and seals stored objects to the new one."""
import pathlib
import re
import tempfile

from model.fleet import PLACE, holders, home, stores_are_sound
from model.ledger import BUCKET
from model.machines import refusal
from model.rules import Fault, Rule, Scope, at_end, begin, check, need, restored, step, wait_for
from model.subjects.devices import flush

SCOPE = Scope(requires="devices", excused={"owner_keys with seal=cluster": "The cluster has the only key."})


@begin
def accept_parcels(w):
    printed = w.shell.must("godwit edge keygen update.key").out
    w.devices.restart_with("--update-key " + re.search(r"gwu1\S+", printed)[0])


def send_recipient(w):
    device, recipient = w.devices, w.devices.owner.recipient
    home(w).order("edge move dev --group fleet")
    home(w).order(f"edge send --group fleet --key update.key --store s3://{BUCKET}/parcels/ --recipient {recipient}")
    home(w).order("edge group fleet --merge " + w.shell.write("group.json", {"recipients": [recipient]}))
    flush(w)
    if not wait_for(lambda: device.status()["recipients"] == [recipient]):
        raise Fault(Rule.CALM, "a device does not get its new recipient", device.log(), ends_history=True)
    flush(w)  # A device can rejoin its group only once the store knows that it has the group's key.


@step("edge send", changes=["device *"], weight=5)
def retire_owner_key(w):
    owner = w.devices.owner
    need(not w.troubles and len(owner.files) < 3)
    owner.add_identity()
    send_recipient(w)
    w.devices.retired_keys = tuple(owner.files[:-1])


@restored
def repeat_parcel(w, then):
    if w.devices.retired_keys:
        send_recipient(w)


@step("reseal", weight=1.5)
def reseal(w):
    """The command refuses locked versions and links to other kinds of store, and a restore would undo its work."""
    device = w.devices
    need(device.retired_keys and device.arrived() and stores_are_sound(w) and not device.has_met_locks)
    need({"links", "sites", "backups"}.isdisjoint(w.subjects) and "recipient" not in w.troubles)
    command = f"reseal {device.owner.options()} --recipient {device.owner.recipient} s3://{PLACE}"
    result = w.store.order(command, may_fail=True)
    # The agent may still be delivering, and then the command has to ask for another run.
    if not result.ok and "arrived or changed during the run" not in result.said:
        raise refusal(command, result)
    for item in device.arrived():
        item.retired_keys = device.retired_keys


@step(weight=2, order=("oldest_first", "newest_first"))
def open_with_each_key_file(w, order):
    """The owner names each file, instead of the one that has all identities."""
    owner = w.devices.owner
    need(holders(w) and len(owner.files) > 1)
    for clip in need(w.devices.arrived("file")):
        result = owner.ask(w.store, f"cat s3://{PLACE}{clip.name}", owner.files[::1 if order == "oldest_first" else -1])
        if not result.ok or result.out.encode() != bytes(clip.content):
            raise Fault(Rule.CALM, "a command does not use each --identity", result.err)


@step()
def read_with_wrong_names_key(w):
    owner = w.devices.owner
    need(holders(w) and owner.names and w.devices.arrived())
    spare = w.ledger.name("spare")
    w.shell.must(f"godwit identity add --output {spare}")
    result = w.store.ask(f"readings s3://{PLACE} --identity {owner.files[0]} --names {spare}")
    if result.ok:
        raise Fault(Rule.TRUE, "a wrong key for names gives an empty table", result.said)


@step()
def sync_first_without_key(w):
    """The owner forgets --identity, and repeats the command with it."""
    owner = w.devices.owner
    need(holders(w) and owner.has_keys)
    clips = need(w.devices.arrived("file"))
    with tempfile.TemporaryDirectory(dir=".") as folder:
        command = f"sync s3://{PLACE} {folder}/"
        owner.ask(w.store, command, ())
        need(owner.ask(w.store, command).ok)
        files = {path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file()}
    if sealed := [clip for clip in clips if bytes(clip.content) not in files]:
        raise Fault(Rule.TRUE, "sync --identity succeeds without giving the plaintext", sealed)


@at_end
@check
def retired_keys_open_nothing_new(w):
    for path in w.devices.retired_keys if holders(w) else ():
        got = w.devices.owner.download(w.store, path)
        if opened := [item for item in w.devices.arrived() if path in item.retired_keys and item in got]:
            yield Fault(Rule.FINAL, "a retired key opens newer data", opened[:9])
