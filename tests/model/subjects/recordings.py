"""The device keeps what two dashcams record, and delivers only what a request or a trigger asks for.

The model has no ring. It knows which clips a ring of that size must still hold, and dates each clip by its own
clock. Clips are uploaded, written into the watched folder while they are recorded, or moved there late with their time in the name.
A clip that has arrived becomes one of the device's items, which `devices` follows to every copy.
"""
import collections
import contextlib
import dataclasses
import datetime
import json
import os
import pathlib
import re
import types

from model.fleet import PLACE, Item, holders, home, stores_are_sound
from model.ledger import BUCKET, Fate
from model.machines import succeeded
from model.rules import (PATIENCE_S, Fault, Rule, Scope, at_end, begin, check, need, observe, restored, settings, step, wait_for,
                         wait_while_draining)
from model.subjects.devices import VISITOR, flush, has_taken_all, need_space_for
from rig.edge.fetching import now_ms
from rig.util import MIB
from rig.wall_clock import WallClock

SCOPE = Scope(requires="devices", settings={"keep": ("together", "apart")})
PREFIXES = {"both": "", "front": "dash/front/", "rear": "dash/rear/"}
RULES = {"together": ["dash/"], "apart": [PREFIXES["front"], PREFIXES["rear"]]}
DRIVES = {"short": [2000, 200_000], "large": [2_500_000], "long": [950_000] * 10}  # the sizes of the clips
CLIP_MS = 100
WRITING_S = 2.5  # for which a recorder writes a clip that the agent is to observe
SLACK_MS = 300  # by which the device's dates may differ from the model's
# Parts of a rule's size, each somewhat below the promise, because the ring also stores names and seals.
HELD_SHARE, REQUESTED_SHARE, TRIGGERED_SHARE = 0.75, 0.55, 0.45


@dataclasses.dataclass(eq=False, repr=False)
class Clip(Item):
    """Its period lies somewhere between the two times."""
    earliest_ms: int = 0
    latest_ms: int = 0
    is_held: bool = True  # for certain
    may_be_undone: bool = False  # by a restore, after its delivery

    def may_overlap(self, since_ms, until_ms):
        return since_ms < self.latest_ms and self.earliest_ms < until_ms


@dataclasses.dataclass(eq=False)
class Request:
    id: str
    prefix: str
    since_ms: int
    until_ms: int
    doubt_ms: int = 0  # the period may reach so much further at each end
    is_trigger: bool = False
    is_unheard: bool = False  # the agent has not run since it was made
    is_cancelled: bool = False
    may_fail: bool = False  # it has met a new enrolment or a restore
    is_open: bool = True  # the device may still work on it
    wanted: set = dataclasses.field(default_factory=set)  # the clips that it must bring, if they are held
    protected: set = dataclasses.field(default_factory=set)

    def may_want(self, clip):
        return (clip.name.startswith(self.prefix) and not (self.is_cancelled and self.is_unheard) and
                clip.may_overlap(self.since_ms - self.doubt_ms, self.until_ms + self.doubt_ms))

    def covers(self, clip):
        return self.may_want(clip) and self.since_ms <= clip.earliest_ms and clip.latest_ms <= self.until_ms

    def owed(self):
        return [clip for clip in self.wanted if clip.is_held and clip.fate is Fate.KEPT]

    def give_up(self):
        self.wanted, self.protected = set(), set()


def clips(w):
    return [clip for drive in w.recordings.drives for clip in drive]


def open_requests(w):
    return [request for request in w.recordings.requests if request.is_open]


def asked_by(w, requests):
    return {clip for clip in clips(w) if any(request.may_want(clip) for request in requests)}


def fit(w, some, share):
    """A small card may leave the ring any size."""
    return w.setting["card"] == "large" and sum(clip.size for clip in some) <= share * w.recordings.size


def note_evictions(w):
    pinned, ordered = asked_by(w, open_requests(w)), clips(w)
    for place, clip in enumerate(ordered):
        if not any(clip in request.protected for request in open_requests(w)):
            clip.is_held &= fit(w, pinned.union(ordered[place:]), HELD_SHARE)


def claim(w, request, candidates):
    """A trigger protects its clips at once, but takes none beyond its share."""
    covered = set(filter(request.covers, candidates))
    if not request.is_trigger:
        request.wanted |= set() if request.is_cancelled or request.may_fail else covered
    elif fit(w, asked_by(w, open_requests(w)), TRIGGERED_SHARE):
        request.wanted |= covered
        request.protected |= covered
    elif any(map(request.may_want, candidates)):
        w.recordings.may_have_refused = True


def add_request(w, request):
    w.recordings.requests.append(request)
    w.devices.traffic = None
    claim(w, request, clips(w))


@begin
def fit_dashcams(w):
    w.recordings = types.SimpleNamespace(drives=[], requests=[], size=0, keeps=False, may_have_refused=False,
                                         may_repeat=False, clock=WallClock(os.getcwd()), moved_ms={}, expected_until_ms=0)
    w.devices.env = w.recordings.clock.env()
    w.devices.restart_with("")
    set_keep_rules(w, 8)


@step("edge policy", changes=["device keep"], mebibytes=(8, 32))
def set_keep_rules(w, mebibytes):
    need(not w.troubles)
    rules = [{"prefix": prefix, "size": f"{mebibytes}MiB", "age": "7d", "start": "at%s.%f"}
             for prefix in RULES[w.setting["keep"]]]
    home(w).order("edge policy dev --merge " + w.shell.write("keep.json", {"keep": rules}))
    w.recordings.size = mebibytes * MIB
    note_evictions(w)
    version = home(w).admin("devices", name="dev")["devices"][0]["settings"]["policy"]["version"]
    flush(w)
    if not wait_for(lambda: w.devices.status()["policy_version"] == version):
        raise Fault(Rule.CALM, "a device does not get its keep rules", w.devices.log(), ends_history=True)
    w.recordings.keeps = True


@step("edge policy", changes=["device keep"], weight=20)
def keep_again(w):
    need(not w.recordings.keeps)
    set_keep_rules(w, w.recordings.size // MIB)


@settings
def keep_rules_in_force(w):
    """What was kept under a rule that has ended must still wait for a request."""
    w.recordings.keeps &= '"keep"' in home(w).ask("edge policy dev show").out
    return {"device keep": w.recordings.keeps}


def start_slowly(w):
    """After this pause, times alone tell a drive from whatever came before it."""
    w.shell.must(f"sleep {(2 * SLACK_MS + CLIP_MS) / 1000}")


@step(weight=18, length=("short", *DRIVES), camera=("front", "rear"), person=("none", VISITOR))
def record_drive(w, length, camera, person):
    device, drive = w.devices, []
    need(device.runs and w.recordings.keeps)
    need_space_for(w, sum(DRIVES[length]))
    start_slowly(w)
    folder = PREFIXES[camera] + w.ledger.name("trip")
    for number, size in enumerate(DRIVES[length]):
        name, content, began_ms = f"{folder}/{number}.ts", w.ledger.content(size), now_ms()
        headers = {"x-godwit-duration": f"{CLIP_MS}ms", "x-amz-meta-person": person}
        if not succeeded(device.send("PUT", PLACE + name, headers=headers, body=content, may_fail=w.setting["card"] == "small")):
            return
        if not drive:
            w.recordings.drives.append(drive)
        drive.append(Clip("file", name, size, device.retired_keys, content=content, person=person,
                          earliest_ms=began_ms - CLIP_MS - SLACK_MS, latest_ms=now_ms() + SLACK_MS))
        for request in open_requests(w):
            claim(w, request, drive[-1:])
        note_evictions(w)


def record_slowly(w, seconds):
    """A camera works in real time."""
    w.shell.must(f"sleep {seconds}")


def watched_name(w, camera, last):
    need(w.devices.runs and w.recordings.keeps and w.setting["watch"] == "subfolders" and w.setting["card"] == "large")
    need("card" not in w.troubles and has_taken_all(w))
    start_slowly(w)
    folder = PREFIXES[camera] + w.ledger.name("trip")
    w.shell.must(f"mkdir -p card/camera/{folder}")
    w.devices.status()  # The agent now watches the new folder.
    return f"{folder}/{last}"


def await_watched(w, name, content, began_ms, ended_ms, is_awaited):
    """Unless the clip @is_awaited, a request may have ended before it came."""
    w.devices.fed["file"] += 1
    if not wait_for(lambda: has_taken_all(w)):
        raise Fault(Rule.CALM, "the agent does not take a recorder's file", w.devices.log(), ends_history=True)
    clip = Clip("file", name, len(bytes(content)), w.devices.retired_keys, content=content,
                earliest_ms=began_ms - SLACK_MS, latest_ms=ended_ms + SLACK_MS)
    w.recordings.drives.append([clip])
    for request in open_requests(w):
        claim(w, request, [clip] * (is_awaited or request.until_ms > now_ms()))
    note_evictions(w)


@step(weight=14, camera=("front", "rear"), event=("nothing", "clock_forward", "clock_back", "power_cut"))
def record_into_folder(w, camera, event):
    """The recorder writes for some seconds. The kernel's clock cannot be set here, so the file gets the device's time by hand."""
    name, content = watched_name(w, camera, "0.ts"), w.ledger.content(200_000)
    step_s = {"clock_forward": 7200, "clock_back": -7200}.get(event, 0)
    w.shell.note(f"# Write card/camera/{name} for {WRITING_S} s. Meanwhile: {event}.")
    began_ms = now_ms()
    with open(f"card/camera/{name}", "wb", 0) as file:
        file.write(bytes(content)[:1000])
        record_slowly(w, WRITING_S)
        if event == "power_cut":
            wait_for(lambda: os.path.exists("card/agent/watch-writing") and os.path.getmtime("card/agent/watch-writing") * 1000 > began_ms)
        w.recordings.clock.set(step_s)
        file.write(bytes(content)[1000:])
        os.utime(file.fileno(), (now_ms() / 1000 + step_s,) * 2)
        os.fsync(file.fileno())
        if event == "power_cut":
            w.devices.stop("KILL")
            w.devices.uncounted.add("file")
    if event == "power_cut":
        w.devices.start()
    w.devices.status()  # The agent has seen the close.
    await_watched(w, name, content, began_ms, now_ms(), is_awaited=True)
    w.recordings.clock.set(0)


def move_into_folder(w, camera, name, content, began_ms, ended_ms):
    """Such a camera gives no sign of its next clip, so requests expect one for twice the time between its last two."""
    w.shell.must(f"mv card/recording card/camera/{name}")
    await_watched(w, name, content, began_ms, ended_ms, is_awaited=False)
    interval_ms = ended_ms - w.recordings.moved_ms.get(camera, ended_ms)
    w.recordings.moved_ms[camera] = ended_ms
    w.recordings.expected_until_ms = max(w.recordings.expected_until_ms, ended_ms + 2 * interval_ms)


@step(weight=10, camera=("front", "rear"))
def bring_late_file(w, camera):
    """Its name says when it began. Without a length, it lasts until it was written."""
    folder, content = watched_name(w, camera, ""), w.ledger.content(2000)
    began_ms = now_ms()
    record_slowly(w, 0.5)
    w.shell.write("card/recording", content)
    name, ended_ms = f"{folder}at{began_ms / 1000:.3f}.ts", now_ms()
    record_slowly(w, 1.5)  # its next clip
    move_into_folder(w, camera, name, content, began_ms, ended_ms)


def period_of(w, drives):
    chosen = need(w.recordings.drives[{"last": slice(-1, None), "previous": slice(-2, -1), "first": slice(1),
                                       "all": slice(None)}[drives]])
    return chosen[0][0].earliest_ms, chosen[-1][-1].latest_ms


def spell_time(ms):
    return datetime.datetime.fromtimestamp(ms / 1000, datetime.timezone.utc).isoformat(timespec="milliseconds")


@step("edge fetch", weight=10, drives=("last", "previous", "first", "all"), camera=("both", *PREFIXES),
      haste=("no-urgent", "urgent"))
def fetch_drives(w, drives, camera, haste):
    """With sealed names, a request may name only the prefix of a rule."""
    need(w.recordings.keeps and (camera == "both" or w.setting["names"] == "plain" or w.setting["keep"] == "apart"))
    since_ms, until_ms = period_of(w, drives)
    made = home(w).order(f"edge fetch dev --since {spell_time(since_ms)} --until {spell_time(until_ms)} --{haste} --json" +
                         f" --prefix {PREFIXES[camera]}" * (camera != "both"))
    add_request(w, Request(made.json["id"], PREFIXES[camera], since_ms, until_ms, is_unheard=not w.devices.runs))


@step(weight=7, drives=("last", "last", "all"), camera=("both", *PREFIXES), after=(1, 5))
def trigger_drives(w, drives, camera, after):
    need(w.devices.runs and w.recordings.keeps)
    since_ms, began_ms = period_of(w, drives)[0], now_ms()
    reply = w.devices.send("POST", "-/trigger", {"before": f"{began_ms - since_ms + SLACK_MS}ms", "after": f"{after}s",
                                                 "prefix": PREFIXES[camera]})
    took_ms = now_ms() - began_ms
    add_request(w, Request(json.loads(reply.body)["id"], PREFIXES[camera], since_ms - SLACK_MS + took_ms,
                           began_ms + 1000 * after, took_ms, is_trigger=True))


@step(weight=4, camera=("front", "rear"))
def trigger_in_unseen_clip(w, camera):
    """As with HLS, nothing shows the clip before its end."""
    def has_arrived():
        for fault in faults_of_arrivals(w):
            w.report(fault)
        return w.recordings.drives[-1][0].arrived

    need(not w.troubles and holders(w) and fit(w, clips(w), TRIGGERED_SHARE / 2))
    folder, content = watched_name(w, camera, ""), w.ledger.content(2000)
    began_ms = now_ms()
    record_slowly(w, 0.5)
    fired_ms = now_ms()
    reply = w.devices.send("POST", "-/trigger", {"before": "100ms", "after": "0s", "prefix": folder})
    add_request(w, Request(json.loads(reply.body)["id"], folder, fired_ms - 100, fired_ms, now_ms() - fired_ms, is_trigger=True))
    record_slowly(w, 3)
    w.shell.write("card/recording", content)
    name, ended_ms = f"{folder}at{began_ms / 1000:.3f}.ts", now_ms()
    move_into_folder(w, camera, name, content, began_ms, ended_ms)
    if not wait_for(has_arrived):
        raise Fault(Rule.KEPT, "a trigger misses the clip in which it fired", name, ends_history=True)


@step("edge fetch", weight=5, which=("newest", "oldest"))
def cancel_fetch(w, which):
    requests = need([each for each in open_requests(w) if not (each.is_trigger or each.is_cancelled or each.may_fail)])
    request = requests[-1 if which == "newest" else 0]
    home(w).order(f"edge fetch --id {request.id} --cancel")
    request.is_cancelled = True
    request.give_up()
    note_evictions(w)


def note_erasure(w, server, covered):
    """Only the device's own site tells it of an erasure."""
    for clip in covered:
        if clip.fate is not Fate.ERASED:
            clip.fate = Fate.ERASED if server is home(w) else Fate.OPEN
            clip.erased_at = tuple(holders(w).values())


@step("erase", weight=3, which=("newest", "oldest"))
def erase_drive(w, which):
    need(stores_are_sound(w) and holders(w) and not w.devices.has_met_locks)
    drive = need(w.recordings.drives)[-1 if which == "newest" else 0]
    home(w).order(f"erase s3://{PLACE}{os.path.dirname(drive[0].name)}/ --recursive {w.devices.owner.names} --wait")
    note_erasure(w, home(w), drive)


def unsettle_requests(w):
    """The store may forget them. The device still owes what its triggers have saved."""
    for request in open_requests(w):
        request.may_fail = True
        if not request.is_trigger:
            request.give_up()
    note_evictions(w)


@observe
def follow_other_subjects(w, server, command):
    def conclude(result):
        if result.ok:
            note_erasure(w, server, [clip for clip in clips(w)
                                     if not clip.arrived and ("--subject" not in command or clip.person == VISITOR)])

    w.recordings.may_repeat |= command.startswith("catalogue restore")
    if re.match("edge (enroll|revoke) dev", command):
        w.recordings.may_repeat |= bool(open_requests(w))
        unsettle_requests(w)
    selectors = f"{BUCKET} --device dev|{BUCKET} --subject person={VISITOR}|{PLACE} --recursive"
    return conclude if re.match(f"erase s3://({selectors})", command) else None


@restored
def repeat_keep_rules(w, then):
    """A restore undoes cancellations and deliveries, and may open a finished request again. A new request must
    bring back what the device still holds."""
    device = w.devices
    for request in w.recordings.requests:
        request.is_unheard, request.is_open = False, True
        request.give_up()
    for clip in asked_by(w, w.recordings.requests):
        if not (clip.erased_at or device.site or clip in device.arrived()):
            clip.fate, clip.arrived, clip.may_be_undone = Fate.KEPT, False, True
            device.items = [item for item in device.items if item is not clip]
            device.confirmed = 0
    unsettle_requests(w)
    set_keep_rules(w, w.recordings.size // MIB)


def answer_to(w, request):
    """Returns None if the store does not know the request."""
    reply = home(w).get("-/devices/fetches", {"id": request.id})
    if succeeded(reply):
        whole = json.loads(reply.body)
        return whole | whole["devices"][0]
    if reply.status != 404 or not (request.is_trigger or request.may_fail):
        raise Fault(Rule.KEPT, f"the store answers {reply.status} about a request for recordings", reply.body)
    return None


def summary(answer):
    names = "trigger state since_ms until_ms delivered pending missing delivered_objects waiting_reason".split()
    return answer and {name: answer[name] for name in names}


def is_covered(since_ms, until_ms, some):
    for clip in some:
        if clip.earliest_ms <= since_ms:
            since_ms = max(since_ms, clip.latest_ms)
    return since_ms >= until_ms


def is_done(request, answer):
    """A trigger may have extended an earlier one, whose answer then lags."""
    return answer["state"] == "done" and answer["until_ms"] >= request.until_ms - SLACK_MS


def untruths(w, request, answer):
    asked = asked_by(w, w.recordings.requests)
    came = [clip for clip in clips(w) if clip.name.startswith(request.prefix) and
            (clip.arrived or clip.fate is not Fate.KEPT and clip in asked or clip.may_be_undone and request.may_fail)]
    parts = sorted(answer["delivered"] + answer["pending"] + answer["missing"])
    if [answer["since_ms"], *(part[1] for part in parts)] != [*(part[0] for part in parts), answer["until_ms"]]:
        yield "does not account for each moment once"
    if not all(is_covered(*part, came) for part in answer["delivered"]):
        yield "calls a period delivered of which nothing came"
    if answer["delivered_objects"] > sum(clip.may_overlap(answer["since_ms"], answer["until_ms"]) for clip in came):
        yield "counts more clips than came"
    if answer["state"] == "failed" and not request.may_fail or answer["state"] == "cancelled" and not request.is_cancelled:
        yield "gives up without a reason"
    if not is_done(request, answer):
        return
    owed = request.owed()
    # Of a clip that another request delivered and the ring has dropped, the device knows only the period.
    counted = set(owed) - asked_by(w, [other for other in w.recordings.requests if other is not request])
    if answer["pending"] or not all(clip.arrived for clip in owed):
        yield "says done before all has come"
    elif answer["delivered_objects"] < len(counted) or not all(
            any(clip.may_overlap(*part) for part in answer["delivered"]) for clip in owed):
        yield "leaves out a clip that came"


def faults_of_arrivals(w):
    asked = asked_by(w, w.recordings.requests)
    for store in {w.store, home(w)}:
        got = w.devices.owner.download(store)
        if strays := {name for name in got.objects if name.startswith("dash/")} - {clip.name for clip in clips(w)}:
            yield Fault(Rule.KEPT, "a kept clip arrives under another name", sorted(strays))
        for clip in [clip for clip in clips(w) if clip.name in got.objects and not clip.arrived]:
            if clip not in asked:
                yield Fault(Rule.FINAL, "a device delivers a clip that nobody has asked for", clip)
            elif clip not in got:
                yield Fault(Rule.KEPT, "a kept clip arrives with other bytes", clip)
            elif clip.fate is Fate.ERASED:
                yield Fault(Rule.FINAL, "an erased clip is fetched", clip)
            else:
                clip.arrived = True
                w.devices.items.append(clip)


@check
def only_what_is_asked_for_arrives_and_answers_are_true(w):
    for request in open_requests(w):
        request.is_unheard &= request.is_cancelled or not w.devices.runs
        w.devices.traffic = None  # it knows nothing of the clips that are on their way
    if not (holders(w) and clips(w)):
        return
    answers = [(request, answer) for request in open_requests(w) if (answer := answer_to(w, request))]
    yield from faults_of_arrivals(w)  # after the answers, so that all which they claim is there
    for request, answer in answers:
        for untruth in untruths(w, request, answer):
            yield Fault(Rule.TRUE, f"the answer to a request {untruth}", f"{summary(answer)} {request.owed()}")
        if answer["reported_ms"] and fit(w, asked_by(w, open_requests(w)), REQUESTED_SHARE):
            request.protected |= request.wanted
        request.is_open = not is_done(request, answer)


@check
def no_clip_arrives_twice(w):
    """A device with a new identity may repeat what was not confirmed to the old one. After any restore it may
    repeat what is asked for, because it cannot know what the store has lost."""
    if w.recordings.may_repeat or not (w.recordings.requests and holders(w)):
        return
    for key, count in collections.Counter(key for key, _ in home(w).listing(BUCKET, ["Version"])).items():
        if count > 1 and "x-amz-meta-godwit-recorded" in home(w).request("HEAD", f"{BUCKET}/{key}").headers:
            yield Fault(Rule.KEPT, "a kept clip arrives twice", key)


@check
def the_card_has_no_plaintext(w):
    texts = {clip.content.name.encode() for clip in clips(w)}
    for path in [pathlib.Path(folder, name) for folder, _, names in os.walk("card/agent") for name in names]:
        with contextlib.suppress(FileNotFoundError):  # the agent goes on working
            if path.is_file() and texts.intersection(re.findall(rb"write\d+", path.read_bytes())):
                yield Fault(Rule.FINAL, "a kept clip lies on the card in plaintext", path)


def has_ended(w, request):
    if answer := answer_to(w, request):
        return answer["state"] in ("cancelled", "failed") or is_done(request, answer)
    return request.may_fail


@step(weight=3)
def await_answers(w):
    """Nobody flushes, because a device that listens needs no help."""
    def unfinished():
        for fault in only_what_is_asked_for_arrives_and_answers_are_true(w):
            w.report(fault)
        return [request for request in open_requests(w)
                if not (has_ended(w, request) and all(clip.arrived for clip in request.owed()))]

    need(not w.troubles and holders(w))
    if not wait_while_draining(lambda: not unfinished(), lambda: w.recordings.expected_until_ms + 1000 * PATIENCE_S - now_ms()):
        raise Fault(Rule.CALM, "a request for recordings is not fulfilled",
                    [(summary(answer_to(w, request)), request.owed()) for request in unfinished()], ends_history=True)


@at_end
def all_that_is_held_can_be_fetched(w):
    if not (holders(w) and clips(w)):
        return
    await_answers(w)
    set_keep_rules(w, w.recordings.size // MIB)
    yield from only_what_is_asked_for_arrives_and_answers_are_true(w)
    fetch_drives(w, "all", "both", "no-urgent")
    await_answers(w)
    yield from only_what_is_asked_for_arrives_and_answers_are_true(w)
    yield from no_clip_arrives_twice(w)
