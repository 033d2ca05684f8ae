"""A device with a sensor and a camera, on a link that comes and goes."""
import json
import os
import re

from model.machines import ANONYMOUS, Daemon, Endpoint, refusal, succeeded
from model.rules import Fault, Rule, Scope, at_end, begin, need, prepare, settings, step, wait_for
from model.world import Trouble
from rig.ports import free_port
from rig.util import MIB

SCOPE = Scope(
    settings={"card": ("large", "small"), "full": ("refuse", "oldest", "drop"), "source": ("http", "mqtt")},
    needs={"card=small": "mount", "source=mqtt": "mosquitto mosquitto_pub"})
PLACE = "sensors/fleet/dev"
POLICIES = {"redact": {"json": ["gps"]}, "gather": [{"prefix": "s/"}], "rate": "64M"}
TARGETS = {"group": "--group fleet", "device": "dev", "all": "--all"}
SPOOL_BYTES = {"large": 4 * MIB, "small": 256 * MIB}  # either the spool or the card fills first
CARD_BYTES = 16 * MIB
WHEN_FULL = {"refuse": "refuse", "oldest": "oldest", "drop": "oldest --watch-drop"}


class Device(Endpoint, Daemon):
    def __init__(self, w):
        Endpoint.__init__(self, w.shell, free_port(), ANONYMOUS)
        Daemon.__init__(self, w.shell, "agent")
        self.line = w.relay_to(w.store.port)
        self.gateway = f"--gateway https://127.0.0.1:{self.line.port}"
        self.options = (f"--listen 127.0.0.1:{self.port} --watch card/camera --watch-subfolders "
                        "--report 1s --idle-report 2s "
                        f"--max-bytes {SPOOL_BYTES[w.setting['card']]} --when-full {WHEN_FULL[w.setting['full']]}")
        self.broker = self.recipient = None
        self.may_have_lost = False
        self.policies = {target: {} for target in TARGETS}
        self.readings, self.files, self.erased = set(), {}, set()
        self.in_force = set()
        self.ended = set()  # those that the last step has ended

    def order(self, command):
        return self.shell.run(f"godwit-edge {command} --data card/agent")

    def start(self):
        self.spawn(f"godwit-edge run --data card/agent {self.options}")
        if not (wait_for(lambda: not self.runs or succeeded(self.get("-/status"))) and self.runs):
            raise Fault(Rule.CALM, "the agent does not start", self.log(), ends_history=True)

    def status(self):
        return json.loads(self.get("-/status").body)


def waiting_files():
    return {os.path.relpath(f"{folder}/{name}", "card/camera")
            for folder, _, names in os.walk("card/camera") for name in names}


def card_is_full():
    disk = os.statvfs("card")
    return disk.f_bavail * disk.f_frsize < MIB


@prepare
def serve_https(w, server):
    server.options["tls"], server.ca = "auto", f"{server.data}/identity/ca.crt"


def enrol(w):
    code = w.store.order("edge enroll dev --group fleet").out.split()[-1]
    if not (result := w.devices.order(f"enroll {w.devices.gateway} --code {code}")).ok:
        raise Fault(Rule.CALM, "a device cannot enrol", result.said, ends_history=True)


@begin
def set_up_device(w):
    device = w.devices = Device(w)
    if w.setting["card"] == "small":
        w.shell.mount(f"-t tmpfs -o size={CARD_BYTES} card", "card")
    w.shell.must("mkdir -p card/camera")
    w.store.make_bucket("sensors")
    device.recipient = w.store.order("identity add --output owner.key --json").json["recipient"]
    define_group(w)
    enrol(w)
    broker = Daemon(w.shell, "broker")
    if w.setting["source"] == "mqtt":
        device.broker = free_port()
        broker.spawn(f"mosquitto -v -p {device.broker}")
        device.options += f" --mqtt mqtt://127.0.0.1:{device.broker} --mqtt-topic 's/#'"
    device.start()
    assert not device.broker or wait_for(lambda: "SUBACK" in broker.log()), broker.log()


@step("edge group", weight=0.3)
def define_group(w):
    w.store.order(f"edge group fleet --bucket sensors --recipient {w.devices.recipient}")


@step(weight=8, value=("21.5", "22", "23", "NaN"))
def measure(w, value):
    def seen():
        status = device.status()
        return status["mqtt_taken"] + status["rejected_objects"]

    device = w.devices
    need(device.runs and not (device.broker and (waiting_files() or card_is_full())))  # a full spool takes no message
    name = w.ledger.name("reading")
    text = f'{{"name": "{name}", "gps": "52.5,13.4", "celsius": {value}}}'
    if device.broker:
        device.may_have_lost |= value == "NaN"
        before = seen()
        w.shell.must(f"mosquitto_pub -h 127.0.0.1 -p {device.broker} -q 1 -t s/{name} -m '{text}'")
        wait_for(lambda: seen() > before)
    elif not succeeded(device.send("PUT", f"{PLACE}/s/{name}", body=text,
                                   may_fail=value == "NaN" or bool(device.files) or card_is_full())):
        return
    device.readings.add(name)


@step(weight=4, count=(1, 6), size=(800_000, 800_000, 9_000_000), folder=("flat", "dated"))
def film(w, count, size, folder):
    disk = os.statvfs("card")
    need(count * size < min(CARD_BYTES, disk.f_bavail * disk.f_frsize - MIB))
    below = w.ledger.name("day") + "/front/" if folder == "dated" else ""
    w.shell.must(f"mkdir -p card/camera/{below}")
    for _ in range(count):
        content = w.ledger.content(size)
        try:
            w.shell.write("card/recording", content)
        except OSError:  # the agent has taken the space meanwhile
            w.shell.must("rm card/recording")
            return
        w.shell.must(f"mv card/recording card/camera/{below}{content.name}")
        w.devices.files[below + content.name] = content
        w.devices.may_have_lost |= w.setting["full"] != "refuse"


@step(weight=2)
def fill_card(w):
    """Another program takes all free space, and keeps it."""
    need(w.setting["card"] == "small" and not card_is_full())
    w.shell.run(f"head -c {CARD_BYTES} /dev/zero >> card/other")
    w.devices.may_have_lost |= w.setting["full"] != "refuse"


@step(weight=2)
def go_offline(w):
    w.cut("link", w.devices.line)


@step(signal=("TERM", "KILL"))
def stop_agent(w, signal):
    need(w.devices.runs)
    w.devices.stop(signal)
    w.troubles["agent"] = Trouble(w.devices.start)


@step("edge move", changes=["device *"], weight=0.3)
def regroup_device(w):
    w.store.order("edge move dev")
    w.store.order("edge move dev --group fleet")


@step("edge rm", weight=0.3)
def give_up_second_device(w):
    w.store.order("edge enroll second --group fleet")
    w.store.order("edge rm second")


@step("reseal", weight=0.3)
def add_spare_recipient(w):
    need(w.store.listing("sensors"))
    spare = w.store.order(f"identity add --output {w.ledger.name('spare')} --json").json["recipient"]
    command = f"reseal --identity owner.key --recipient {w.devices.recipient} --recipient {spare} s3://sensors"
    result = w.store.order(command, may_fail=True)
    # The agent may still be delivering, and then the command has to ask for another run.
    if not result.ok and "arrived or changed during the run" not in result.said:
        raise refusal(command, result)


@step("edge revoke", "edge enroll")
def enrol_again(w):
    need(list(w.troubles) == ["agent"])
    w.store.order("edge revoke dev")
    enrol(w)


@step("edge policy", changes=["device {name}"], weight=3, target=("group", *TARGETS), name=tuple(POLICIES))
def set_device_policy(w, target, name):
    """The operator keeps a file for each target, and adds one setting to it."""
    policy = w.devices.policies[target]
    policy[name] = POLICIES[name]
    w.store.order(f"edge policy {TARGETS[target]} --set {w.shell.write('device.json', policy)}")


@step("edge policy", changes=["device {name}"], weight=2, target=tuple(TARGETS), name=tuple(POLICIES))
def merge_device_policy(w, target, name):
    w.store.order(f"edge policy {TARGETS[target]} --merge {w.shell.write('patch.json', {name: POLICIES[name]})}")
    shown = w.store.ask("edge policy dev show").out
    if lost := [kept for kept in w.devices.in_force if f'"{kept}"' not in shown]:
        raise Fault(Rule.APART, "a merged setting ends another", lost)


@step("edge policy", weight=0.5, target=tuple(TARGETS))
def clear_device_policy(w, target):
    w.store.order(f"edge policy {TARGETS[target]} clear")


@step("edge move", weight=0.3)
def take_device_out_of_group(w):
    w.store.order("edge move dev")


@settings
def policy_in_force(w):
    """Only what a policy turns on is watched, because a file may bring earlier settings back."""
    text = w.store.ask("edge policy dev show").out
    before, w.devices.in_force = w.devices.in_force, {name for name in POLICIES if f'"{name}"' in text}
    just_ended, w.devices.ended = w.devices.ended, before - w.devices.in_force
    return {f"device {name}": name in w.devices.in_force for name in (before | w.devices.in_force) - just_ended}


@step("erase", weight=0.7)
def erase_device(w):
    device = w.devices
    need(device.readings)
    arrived = set(w.store.listing("sensors"))
    result = w.store.order("erase s3://sensors --device dev --wait")
    if left := arrived & set(w.store.listing("sensors")):
        w.report(Fault(Rule.FINAL, "a device's erasure leaves what it has delivered", sorted(left)))
    if not re.search("deliver|backlog|arrive", result.said):
        device.erased |= device.readings
    device.readings, device.files = set(), dict.fromkeys(device.files)


def delivered(w):
    """Returns the names of the readings, and those of the files."""
    keys = [key for key, _ in w.store.listing("sensors")]
    urls = " ".join(f"s3://sensors/{key}" for key in keys if "/s/" in key)
    text = urls and w.store.ask(f"cat --identity owner.key {urls}").out
    return set(re.findall(r"reading\d+", text)), {f"sensors/{key}".removeprefix(PLACE + "/") for key in keys}


def may_have_shed(w):
    """The operator has chosen to lose the oldest objects to newer ones."""
    return w.setting["full"] != "refuse" and bool(w.devices.files.keys() - waiting_files())


def missing(w):
    readings, files = delivered(w)
    wanted = {name for name, content in w.devices.files.items() if content}
    if back := readings & w.devices.erased:
        w.report(Fault(Rule.FINAL, "readings from before a device's erasure arrive after it", sorted(back)))
    if may_have_shed(w):
        return set(), wanted & waiting_files() - files
    return w.devices.readings - readings, wanted - files


@step(weight=3)
def flush(w):
    need(not w.troubles)
    if not (result := w.devices.order("flush")).ok:
        raise Fault(Rule.CALM, "a flush fails", result.said)
    readings, files = missing(w)
    if files:
        w.report(Fault(Rule.TRUE, "a flush succeeds while watched files wait",
                       f"{sorted(files)}; {w.devices.status()['watch_waiting']} wait for space"))
    w.devices.readings -= readings
    if readings and not wait_for(lambda: re.search("device-(data-lost|objects-rejected)", w.store.ask("status").out)):
        raise Fault(Rule.KEPT, "acknowledged readings are lost without an alarm",
                    [sorted(readings), {name: w.devices.status()[name] for name in ("rejected_objects", "shed_objects")}])


@at_end
def everything_arrives(w):
    flush(w)
    if not wait_for(lambda: not waiting_files()):
        yield Fault(Rule.CALM, "watched files stay on an online device", w.devices.log())
    readings, files = delivered(w)
    for name, content in w.devices.files.items():
        if content and name in files and w.store.ask(f"cat --identity owner.key s3://{PLACE}/{name}").out.encode() != bytes(content):
            yield Fault(Rule.KEPT, "a delivered file has other bytes", name)
    table = w.store.ask("readings s3://sensors/ --identity owner.key")
    left_out = readings - set(re.findall(r"reading\d+", table.out))
    if table.ok and table.out and not table.err and left_out:
        yield Fault(Rule.TRUE, "godwit readings leaves readings out in silence", sorted(left_out))
