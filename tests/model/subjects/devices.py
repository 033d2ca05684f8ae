"""A device with a sensor and a camera, on a link that comes and goes. It delivers into the bucket
that the other subjects replicate, tier, lock and restore."""
import math
import os
import re
import time
import types

from model.fleet import PLACE, PREFIX, Device, holders, home, leaves_originals, stores_are_sound
from model.ledger import BUCKET, Fate
from model.lines import CUTS
from model.machines import Daemon, succeeded
from model.rules import (Fault, Rule, Scope, at_end, begin, check, need, prepare, remember, restored, settings, step,
                         wait_for)
from model.world import Trouble
from rig.ports import free_port
from rig.util import MIB

SCOPE = Scope(
    settings={"seal": ("end-to-end", "age", "cluster"), "names": ("plain", "sealed"), "source": ("http", "mqtt"),
              "card": ("large", "small"), "spool": ("default", "small"), "full": ("refuse", "oldest", "drop"),
              "watch": ("flat", "subfolders")},
    needs={"card=small": "mount", "source=mqtt": "mosquitto mosquitto_pub"})
OPTIONS = {"spool=small": "--max-bytes 4MiB", "watch=subfolders": "--watch-subfolders",  # drawn
           "full=oldest": "--when-full oldest", "full=drop": "--when-full oldest --watch-drop"}
POLICIES = {"redact": {"json": ["gps"]}, "gather": [{"prefix": "s/"}], "rate": "64M"}
TARGETS = {"group": "--group fleet", "device": "dev", "all": "--all"}
CARD_BYTES = 16 * MIB
DATA_BYTES_MAX = 24 * MIB
VISITOR = "visitor"
# What a device may send beside its data: for each item, and for its reports.
OVERHEAD_BYTES, OVERHEAD_BYTES_PER_S = 4096, 20_000
TIERED_BYTES_MIN = 128 * 1024  # smaller versions stay where they are


def waiting_files():
    return {os.path.relpath(f"{folder}/{name}", "card/camera")
            for folder, _, names in os.walk("card/camera") for name in names}


def has_taken_all(w):
    return not w.devices.status()["watch_waiting"] if leaves_originals(w) else not waiting_files()


def free_on_card():
    disk = os.statvfs("card")
    return disk.f_bavail * disk.f_frsize


def may_be_full(w):
    """Whether the card or the spool may have had no space for something."""
    is_small = "small" in (w.setting["card"], w.setting["spool"])
    return is_small and (free_on_card() < MIB or sum(item.size for item in w.devices.items) > MIB)


def is_held_back(w):
    """Whether the agent runs, but has to leave data with its sources once its small spool is full."""
    return (w.devices.runs and w.devices.line.down and "card" not in w.troubles and
            (w.setting["spool"], w.setting["full"], w.setting["card"]) == ("small", "refuse", "large"))


def need_space_for(w, size):
    """The owner reads everything after each step."""
    need(size + sum(item.size for item in w.devices.items) < DATA_BYTES_MAX)


@prepare
def serve_https(w, server):
    server.options["tls"] = "auto"


def try_to_enrol(w, options="--group fleet"):
    device = w.devices
    for item in device.items[device.confirmed:]:
        item.may_arrive_again = True
    device.code = home(w).order(f"edge enroll dev {options} {device.owner.names}").out.split()[-1]
    return device.order(f"enroll --gateway https://127.0.0.1:{device.line.port} --code {device.code}")


def enrol(w, *options):
    if not (result := try_to_enrol(w, *options)).ok:
        raise Fault(Rule.CALM, "a device cannot enrol", result.said, ends_history=True)


@begin
def set_up_device(w):
    drawn = filter(None, (OPTIONS.get(f"{name}={w.setting[name]}") for name in SCOPE.settings))
    device = w.devices = Device(w, " ".join(["--watch card/camera", *drawn]))
    if w.setting["card"] == "small":
        w.shell.mount(f"-t tmpfs -o size={CARD_BYTES} card", "card")
    if "power" in w.subjects:
        w.shell.must("sh -c 'truncate -s 256M card.img && mkfs.ext4 -q -b 4096 card.img'")
        w.shell.mount("-o loop card.img", "card")
    w.shell.must("mkdir -p card/camera")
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
    owner = w.devices.owner
    home(w).order(f"edge group fleet --bucket {BUCKET} --seal {w.setting['seal']} {owner.names}" +
                  f" --recipient {owner.recipient}" * owner.has_keys)


def publish(w, name, text):
    def seen():
        status = w.devices.status()
        return status["mqtt_taken"] + status["rejected_objects"]

    before = seen()
    w.shell.must(f"mosquitto_pub -h 127.0.0.1 -p {w.devices.broker} -q 1 -t s/{name} -m '{text}'")
    if not wait_for(lambda: seen() > before):
        raise Fault(Rule.CALM, "the agent does not take a message", w.devices.log())


@step(weight=7, value=("21.5", "22", "23", "NaN"), person=("none", VISITOR), url=("full", "this-device"))
def measure(w, value, person, url):
    """NaN is not JSON, so a device that redacts refuses it."""
    device, is_invalid = w.devices, value == "NaN"
    need(device.runs)
    if device.broker:  # a message has no metadata, and stays at the broker while the spool is full
        need(person == "none" and url == "full" and not (may_be_full(w) and (device.backlog() or free_on_card() < MIB)))
    name = w.ledger.name("reading")
    text = f'{{"name": "{name}", "gps": "52.5,13.4", "celsius": {value}}}'
    place = PLACE if url == "full" else "this-device/"
    if device.broker:
        device.may_have_lost |= is_invalid
        publish(w, name, text)
        device.add("reading", name, len(text), may_be_lost=is_invalid)
    elif succeeded(device.send("PUT", f"{place}s/{name}", body=text, may_fail=is_invalid or may_be_full(w),
                               headers={"x-amz-meta-person": person} if person == VISITOR else {})):
        device.add("reading", name, len(text), person=person)


def need_space_to_film(w, size):
    need("card" not in w.troubles and size < min(CARD_BYTES, free_on_card() - MIB))
    need_space_for(w, size)


@step(weight=6, count=(1, 1, 6), size=(800_000, 0, 3 * MIB, 3 * MIB, 9_000_000), folder=("flat", "dated"))
def film(w, count, size, folder):
    need_space_to_film(w, count * size)
    need(folder == "flat" or w.setting["watch"] == "subfolders")
    below = w.ledger.name("day") + "/front/" if folder == "dated" else ""
    w.shell.must(f"mkdir -p card/camera/{below}")
    for _ in range(count):
        content = w.ledger.content(size)
        try:
            w.shell.write("card/recording", content)
        except OSError:  # the agent has taken the space meanwhile
            w.shell.must("rm card/recording")
            return
        name = f"{below}{content.name}.mp4"
        w.shell.must(f"mv card/recording card/camera/{name}")
        w.devices.add("file", name, size, content=content)
        # The next start cannot tell this file from one that the sudden stop has emptied.
        w.devices.causes["power cuts"] += size == 0 and w.devices.was_killed and not w.devices.runs


@step(weight=2, suffix=("jsonl", "json"))
def drop_cut_track(w, suffix):
    """A logger's file begins in the middle of a record, so a device that redacts must not take it."""
    device = w.devices
    need(not w.troubles and not may_be_full(w) and "redact" in device.in_force)
    flush(w)
    row = home(w).admin("devices")["devices"][0]
    need(wait_for(lambda: device.status()["policy_version"] == row["settings"]["policy"]["version"]))
    before, path = device.status(), f"card/camera/{w.ledger.name('track')}.{suffix}"
    w.shell.write("card/recording", 'us": 21}\n{"gps": "52.5,13.4"}\n')
    w.shell.must(f"mv card/recording {path}")
    device.may_have_lost = True
    device.causes["lost_files"] += 1
    device.uncounted.add("file")
    if not wait_for(lambda: device.status()["watch_refused"] > before["watch_refused"] or not os.path.exists(path)):
        raise Fault(Rule.CALM, "the agent ignores a watched file", device.log(), ends_history=True)
    if not os.path.exists(path):
        raise Fault(Rule.APART, "a watched JSON file is sent unredacted", device.log())
    w.shell.must(f"rm {path}")


@step(weight=5)
def reuse_clip_name(w):
    """The recorder's counter or clock has gone back. The older clip stays, if only as a version."""
    device = w.devices
    need(device.runs and not w.troubles and not may_be_full(w))
    old = need([item for item in device.arrived("file") if item.name.endswith(".mp4")])[-1]
    need(wait_for(lambda: has_taken_all(w)))  # A file that was set aside for deletion can outlast a flush.
    content = w.ledger.content(1000)
    w.shell.write("card/recording", content)
    w.shell.must(f"mv card/recording card/camera/{old.name}")
    if b"Enabled" in home(w).get(BUCKET, {"versioning": ""}).body:
        old.fate = Fate.OPEN
    device.add("file", old.name, 1000, content=content)
    wait_for(lambda: has_taken_all(w))


@step(weight=5)
def delete_waiting_clip(w):
    """The recorder frees space by itself."""
    device = w.devices
    need(is_held_back(w))
    clip = need([item for item in device.backlog() if item.size > 4 * MIB and waiting_files() == {item.name}])[0]
    before = device.status()
    need(wait_for(lambda: device.status()["watch_refused"] > before["watch_refused"]))
    w.shell.must(f"rm card/camera/{clip.name}")
    clip.may_be_lost = device.may_have_lost = True
    device.causes["lost_files"] += 1
    if not wait_for(lambda: device.status().get("lost_files", 0) > before.get("lost_files", 0)):
        raise Fault(Rule.KEPT, "a device does not count a deleted file", device.log())


@step()
def fill_card(w):
    """Another program takes all free space, and keeps it."""
    need(w.setting["card"] == "small" and free_on_card() >= MIB)
    w.shell.run(f"sh -c 'head -c {CARD_BYTES} /dev/zero >> card/other'")


@step(weight=3, how=CUTS)
def go_offline(w, how):
    w.cut("uplink", w.devices.line, how=how)


@step(signal=("TERM", "KILL"))
def stop_agent(w, signal):
    need(w.devices.runs)
    w.devices.stop(signal)
    # Troubles are mended from last to first, so this one comes after that of the card.
    w.troubles = {"agent": Trouble(w.devices.start), **w.troubles}


@step(weight=10, uplink=("unchanged", "down"))
def start_agent(w, uplink):
    """A device is often up before its network."""
    need("agent" in w.troubles)
    if uplink == "down":
        go_offline(w, "refuse")
    if "card" not in w.troubles:
        w.devices.start()
    elif not w.devices.launch():
        raise Fault(Rule.CALM, "the agent does not start without its watched folder", w.devices.log())
    del w.troubles["agent"]


@step(weight=3)
def pull_card(w):
    """The camera's folder is gone while the device is off. The spool stays."""
    need("agent" in w.troubles and "card" not in w.troubles)
    w.shell.must("mv card/camera card/pulled")
    w.troubles["card"] = Trouble(lambda: w.shell.must("mv card/pulled card/camera"))


@step("edge move", changes=["device *"], weight=0.3)
def regroup_device(w):
    home(w).order("edge move dev")
    home(w).order("edge move dev --group fleet")


@step("edge rm", weight=0.3)
def give_up_second_device(w):
    home(w).order(f"edge enroll second --group fleet {w.devices.owner.names}")
    home(w).order("edge rm second")


@step()
def list_devices_on_server(w):
    """The operator's shell trusts the certificate that browsers get."""
    trusted = w.store.options.get("tls-cert", w.store.ca)
    result = w.shell.run(f"godwit edge ls --data {w.store.data}", w.store.env | {"GODWIT_CA_BUNDLE": trusted})
    if not result.ok:
        raise Fault(Rule.CALM, "a command with --data fails in the operator's shell", result.said)


@step("edge revoke", "edge enroll", weight=2.5, reason=("revoked", "new_right"))
def enrol_again(w, reason):
    need(w.troubles.keys() <= {"agent", "card"})
    if w.devices.runs:
        stop_agent(w, "TERM")
    if reason == "revoked":
        home(w).order("edge revoke dev")
        enrol(w)
    else:
        enrol(w, "--merge " + w.shell.write("right.json", {"read": True}))


@step("edge enroll", changes=["device *"], weight=15)
def fail_over_device(w):
    """Sites share no devices, so the device is enrolled anew. It stays if only its own site can open its backlog,
    or can tell which erased recordings are locked."""
    device = w.devices
    need("site" in w.copies and not device.site and "recipient" not in w.troubles and stores_are_sound(w))
    need(device.backlog())  # else nobody misses anything
    if device.runs:
        stop_agent(w, "TERM")
    first_line = device.line
    row = w.store.admin("devices")["devices"][0]
    redacts = "redact" in device.in_force and (row["report"] or {}).get("policy_version") == row["settings"]["policy"]["version"]
    device.site, device.line = w.copies["site"], w.relay_to(w.copies["site"].port)
    define_group(w)
    if (result := try_to_enrol(w)).ok:
        w.store.order("edge rm dev")
        w.troubles.pop("uplink", None)
        if redacts and '"gps"' not in device.site.ask("edge policy dev show").out:
            raise Fault(Rule.APART, "a fail-over ends a device's redaction", result.said)
        return
    device.site.order("edge rm dev")
    device.site, device.line = None, first_line
    is_stranded = not device.owner.has_keys and "cannot open" in result.said
    if not (is_stranded or device.has_met_locks and "wait for a hold" in result.said):
        raise Fault(Rule.CALM, "a device cannot enrol", result.said, ends_history=True)


@step("policy apply", weight=1.5)
def forget_recipient_in_rule(w):
    """The store refuses the device's objects until the operator has removed the rule."""
    def remove_rule():
        w.store.await_ready()  # it may just have been mended itself
        w.store.order(f"policy rm {BUCKET}")

    need(w.setting["seal"] == "end-to-end" and w.setting["names"] == "plain" and "policies" not in w.subjects)
    need("recipient" not in w.troubles and not w.devices.site)
    other = w.shell.must(f"godwit identity add --output {w.ledger.name('other')} --json").json["recipient"]
    rule = {"name": "keys", "prefix": PREFIX, "privacy": {"sealing": "end-to-end", "recipients": [other]}}
    w.store.order("policy apply " + w.shell.write("keys.json", {"version": 1, "bucket": BUCKET, "rules": [rule]}))
    w.troubles = {"recipient": Trouble(remove_rule), **w.troubles}


@step(weight=10)
def tier_device_data(w):
    """The rule is removed once it has taken what is there, so that the class can be given up."""
    def is_tiered():
        return "remote" in w.store.ask(f"explain s3://{PLACE}{clip.name}").out

    need("classes" in w.subjects and w.classes and w.setting["names"] == "plain" and stores_are_sound(w))
    need("sites" not in w.subjects)  # they share lifecycle rules, but no classes
    need(not w.devices.has_met_locks)  # a locked version stays here
    clip = need([item for item in w.devices.arrived("file") if item.size >= TIERED_BYTES_MIN])[-1]
    w.store.send("PUT", BUCKET, {"lifecycle": ""}, body=(
        f"<LifecycleConfiguration><Rule><ID>cold</ID><Status>Enabled</Status><Filter><Prefix>{PREFIX}</Prefix></Filter>"
        f"<Transition><Date>2020-01-01T00:00:00Z</Date><StorageClass>{w.classes}</StorageClass></Transition>"
        "</Rule></LifecycleConfiguration>"))
    if not wait_for(is_tiered):
        w.report(Fault(Rule.CALM, "a lifecycle rule does not tier a device's file", clip))
    w.store.send("DELETE", BUCKET, {"lifecycle": ""})


def shown_policy(w):
    """What the group redacts stands in a line of its own, beside a device's own policy."""
    return home(w).ask("edge policy dev show").out.replace("also redacts", '"redact"')


@step("edge policy", changes=["device {name}"], weight=1, target=("group", *TARGETS), name=tuple(POLICIES))
def set_device_policy(w, target, name):
    """The operator keeps a file for each target, and adds one setting to it."""
    policy = w.devices.policies[target]
    policy[name] = POLICIES[name]
    home(w).order(f"edge policy {TARGETS[target]} --set {w.shell.write('device.json', policy)}")


@step("edge policy", changes=["device {name}"], weight=1, target=tuple(TARGETS), name=tuple(POLICIES))
def merge_device_policy(w, target, name):
    home(w).order(f"edge policy {TARGETS[target]} --merge {w.shell.write('patch.json', {name: POLICIES[name]})}")
    shown = shown_policy(w)
    if lost := [kept for kept in w.devices.in_force if f'"{kept}"' not in shown]:
        raise Fault(Rule.APART, "a merged setting ends another", lost)


@step("edge policy", weight=0.5, target=tuple(TARGETS))
def clear_device_policy(w, target):
    home(w).order(f"edge policy {TARGETS[target]} clear")


@step("edge move", weight=0.3)
def take_device_out_of_group(w):
    home(w).order("edge move dev")


@settings
def policy_in_force(w):
    """Only what a policy turns on is watched, because a file may bring earlier settings back."""
    text = shown_policy(w)
    before, w.devices.in_force = w.devices.in_force, {name for name in POLICIES if f'"{name}"' in text}
    just_ended, w.devices.ended = w.devices.ended, before - w.devices.in_force
    return {f"device {name}": name in w.devices.in_force for name in (before | w.devices.in_force) - just_ended}


@step("erase", by=("device", "person", "prefix"), unmarked=("no", "yes"))
def erase_device_data(w, by, unmarked):
    """Unless the command says that the device may still deliver, it has erased the backlog too.
    An @unmarked object lies below the device's prefix, as one from before its enrolment does."""
    device = w.devices
    need(stores_are_sound(w) and holders(w) and not device.has_met_locks)
    covers = need([item for item in device.items
                   if item.fate is not Fate.ERASED and (by != "person" or item.person == VISITOR)])
    if unmarked == "yes":
        need(by == "device" and w.setting["names"] == "plain" and not device.site and "recipient" not in w.troubles)
        w.store.send("PUT", f"{PLACE}unmarked", body="from before the enrolment")
    need(by != "prefix" or w.setting["names"] == "plain")
    selector = {"device": f"{BUCKET} --device dev", "person": f"{BUCKET} --subject person={VISITOR}",
                "prefix": f"{PLACE} --recursive"}[by]
    out_of_reach = device.backlog() if device.line.down or not device.runs else []
    for store in holders(w).values() if out_of_reach else ():
        got = device.owner.download(store)
        out_of_reach = [item for item in out_of_reach if item not in got]
    said = w.store.order(f"erase s3://{selector} --wait").said
    device.traffic = None  # An erasure ends unfinished uploads, so it is an interruption.
    names_backlog = re.search("deliver|backlog|arrive", said)
    for item in set(covers) - set(out_of_reach if names_backlog else ()):
        is_erased = item.fate is Fate.KEPT and (item.arrived or not names_backlog)
        item.fate, item.erased_at = Fate.ERASED if is_erased else Fate.OPEN, tuple(holders(w).values())
    if unmarked == "yes":
        if succeeded(w.store.get(f"{PLACE}unmarked")) and "below the device's prefix" not in said:
            w.report(Fault(Rule.TRUE, "the erasure of a device is silent about an unmarked object below its prefix", said))
        w.store.order(f"erase s3://{PLACE}unmarked --recursive --wait")


@remember
def deliveries(w):
    return w.devices.arrived()


@restored
def give_up_later_deliveries(w, arrived):
    """A device does not deliver again what a restore has undone. It keeps its enrolment and its settings."""
    w.devices.has_met_restore = True
    for item in set(w.devices.items) - set(arrived):
        if item.fate is Fate.KEPT:
            item.fate = Fate.OPEN


def note_arrivals(w, got):
    for item in w.devices.backlog():
        item.arrived = item in got


def reports_loss(w):
    return re.search("device-(data-lost|objects-rejected|stopped-suddenly)", home(w).ask("status").out)


def check_accounts(w):
    """After a flush, the sources have seen all that they were given, and nothing waits. Where the number cannot be
    known, the count begins anew."""
    device = w.devices
    for account in device.status()["sources"]:
        if account["waiting"] or account["seen"] != sum(account[term] for term in ("stored", "absent", "dropped", "lost")):
            raise Fault(Rule.TRUE, "a source's account does not balance after a flush", account)
        if account["absent"]:
            raise Fault(Rule.TRUE, "files count as absent although every card is there", account)
    for kind, seen in device.seen().items():
        fed, device.fed[kind] = device.fed[kind], seen
        if seen != fed and kind not in device.uncounted:
            raise Fault(Rule.TRUE, f"the accounts of a device miscount each {kind}", f"{seen} of {fed}: {device.status()['sources']}")
    device.uncounted.clear()


@step(weight=3)
def flush(w):
    device = w.devices
    need(w.troubles.keys() <= {"recipient"})
    result = device.order("flush")
    if not result.ok and w.troubles:
        return
    if not result.ok:
        raise Fault(Rule.CALM, "a flush fails", result.said)
    device.confirmed = len(device.items)
    if device.site:
        note_arrivals(w, device.owner.download(w.store))
    note_arrivals(w, got := device.owner.download(home(w)))
    # Without --watch-drop, only other data displaces a watched file.
    may_displace = w.setting["full"] == "drop" or w.setting["full"] == "oldest" and (
        "recordings" in w.subjects or any(item.kind != "file" for item in device.items))
    missing, sheds = device.backlog(), may_displace and may_be_full(w)
    for item in missing:
        item.fate = Fate.OPEN
    if not leaves_originals(w) and (waiting := waiting_files() & {item.name for item in missing}):
        raise Fault(Rule.TRUE, "a flush succeeds while watched files wait", sorted(waiting))
    if lost := [item for item in missing if not (item.may_be_lost or sheds)]:
        raise Fault(Rule.KEPT, f"a flush succeeds, but the owner cannot open a {lost[0].kind}", f"{lost} {got.errors}")
    if missing and not wait_for(lambda: reports_loss(w)):
        raise Fault(Rule.KEPT, f"a device loses a {missing[0].kind} without a report", missing)
    check_accounts(w)


def faults_at(w, role, store):
    """Returns each fault with the items that have it."""
    device, got = w.devices, w.devices.owner.download(store)
    if role == "store":
        note_arrivals(w, got)
    back = [item for item in device.items if item.fate is Fate.ERASED and store in item.erased_at and item in got]
    wrong = {
        (Rule.KEPT, f"the owner cannot open a device's data at the {role}"): [i for i in device.arrived() if i not in got],
        (Rule.KEPT, "a device's data arrives twice"): [i for i in device.arrived() if got.names[i.name] > 1],
        (Rule.FINAL, f"a device's erased data is served at the {role}"):
            [i for i in back if i.arrived and not i.may_arrive_again],
        (Rule.FINAL, "a device delivers data from before an erasure that did not say so"): [i for i in back if not i.arrived]}
    return [(Fault(*fault, f"{items[:9]} {got.errors}"), items) for fault, items in wrong.items() if items]


@check
def the_owner_opens_everything_at_every_copy(w):
    w.devices.has_met_locks |= bool(w.ledger.rules)
    for role, store in holders(w).items() if w.devices.items else ():
        # The device delivers at any moment, so only the store that it delivers to is always up to date.
        if (role != "store" or w.devices.site) and wait_for(lambda: not faults_at(w, role, store)):
            continue
        for fault, items in faults_at(w, role, store):
            for item in items:
                item.fate = Fate.OPEN
            yield fault


@check
def each_report_of_a_loss_has_a_cause(w):
    device = w.devices
    if not device.runs:
        return
    status = device.status()
    folders = [account for account in status["sources"] if account["kind"] == "watch"]
    status["possible losses of a folder"] = max(account.get("possible_losses", 0) for account in folders)
    most = {name: device.causes[name] for name in ("lost_files", "dropped_files", "repeated_files")}
    most["possible losses of a folder"] = device.causes["power cuts"]
    most["absent_files"] = sum(item.kind == "file" for item in device.items[device.confirmed:])
    if (w.setting["full"], w.setting["card"]) == ("drop", "small"):
        most["dropped_files"] = math.inf
    if device.was_killed:
        most["repeated_files"] = sum(item.kind == "file" for item in device.items)
    for name, limit in most.items():
        if status.get(name, 0) > limit:
            yield Fault(Rule.TRUE, f"a device reports {name} without a cause", f"{status[name]}, for {limit} causes: {device.log()}")


@check
def traffic_is_in_proportion(w):
    """An interruption may cost an object once more, so each stretch without one counts by itself."""
    device, start = w.devices, w.devices.traffic
    parties = [device.line, device.process, *(server.process for server in [*w.servers, home(w)])]
    if not start or start.parties != parties or w.troubles.keys() - {"recipient"}:
        device.traffic = types.SimpleNamespace(parties=parties, time=time.monotonic(), sent=device.line.request_bytes,
                                               done={item for item in device.items if item.arrived})
        return
    data = sum(item.size + OVERHEAD_BYTES for item in set(device.items) - start.done)
    sent = device.line.request_bytes - start.sent
    if sent > 1.5 * data + OVERHEAD_BYTES_PER_S * (time.monotonic() - start.time) + MIB / 8:
        yield Fault(Rule.CALM, "a device sends its data again and again", f"{sent} bytes for {data}")


@at_end
def everything_arrives(w):
    flush(w)
    if not wait_for(lambda: has_taken_all(w)):
        yield Fault(Rule.CALM, "watched files stay on an online device", w.devices.log())
    yield from the_owner_opens_everything_at_every_copy(w)
