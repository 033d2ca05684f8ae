"""Erasures by every selector, which may stay blocked, and their receipts."""
import base64
import json
import pathlib
import re

from model.ledger import BUCKET, KEYS, PEOPLE, Erasure, Fate
from model.machines import succeeded
from model.rules import Fault, Rule, at_end, begin, check, need, soon, step, wait_for
from model.subjects.objects import is_out_of_reach, pick

ARCHIVE = "archive"
JOINT = "joint-letter"


def states(w):
    return {row["id"]: row for row in w.store.admin("erasures")["erasures"]}


def receipt_of(w, number):
    signed = re.search(r"^ey[\w-]+\.([\w-]+)", w.store.ask(f"receipt get {number}").out, re.M)
    return signed and json.loads(base64.urlsafe_b64decode(signed[1] + "=="))


def current(w):
    """What a plain GET gives for each key, at each store."""
    return {(place, key): reply.body for place, store in {"store": w.store, **w.copies}.items()
            for key in KEYS if succeeded(reply := store.get(f"{BUCKET}/{key}"))}


@begin
def nothing_is_erased(w):
    w.erasure = None  # what was current before the present step, if that erases


@step("erase", weight=3, by=("key", "folder", "person", "version", "hiding"), key=KEYS)
def erase(w, by, key):
    person = key.partition("/")[0]
    newest = need([v for v in w.ledger.versions if v.key == key and v.fate is not Fate.ERASED])[-1]
    need(by not in ("version", "hiding") or newest.id and newest.fate is Fate.KEPT)
    need(by != "key" or key in dict(w.store.listing(BUCKET)))
    words, matches = {
        "key": (f"/{key}", lambda v: v.key == key),
        "folder": (f"/{person}/ --recursive", lambda v: v.key.startswith(person)),
        "person": (f" --subject person={person}", lambda v: v.person == person),
        "version": (f"/{key} --version-id {newest.id}", lambda v: v is newest),
        "hiding": (f"/{key} --version-id {newest.id} --hide-older", lambda v: v is newest)}[by]
    before = current(w)
    w.store.order(f"erase s3://{BUCKET}{words}")
    covers = [v for v in w.ledger.versions if matches(v) and v.fate is not Fate.ERASED]
    w.ledger.erasures.append(Erasure(max(states(w)), by, covers))
    w.erasure = None if w.troubles else before


@step("policy apply", "policy rm", weight=0.8, person=PEOPLE)
def erase_by_rule(w, person):
    """The rule is removed once it has taken what is there, so that the next writes stay."""
    need("policies" not in w.subjects and not w.troubles)
    under_rule = [v for v in w.ledger.versions if v.key.startswith(person) and v.fate in (Fate.KEPT, Fate.OPEN)]
    covers = need([v for v in under_rule if v.fate is Fate.KEPT and not w.ledger.is_locked(v)])
    need(all(v.fate is Fate.KEPT for v in under_rule))
    before = current(w)
    rule = {"name": "brief", "prefix": f"{person}/", "retention": {"maximum": "1s", "at_end": "erase"}}
    w.store.order("policy apply " + w.shell.write("rule.json", {"version": 1, "bucket": BUCKET, "rules": [rule]}))
    if not wait_for(lambda: not any(map(w.store.serves, covers))):
        raise Fault(Rule.CALM, "a rule leaves versions that nothing locks", states(w), ends_history=True)
    w.store.order(f"policy rm {BUCKET}")
    w.ledger.erasures.append(Erasure(max(states(w)), "rule", covers))
    w.erasure = before


@step("mv", weight=5, key=KEYS, encryption=("off", "on", "on"))
def move_to_archive(w, key, encryption):
    """With versions, the old name would keep the data."""
    version = pick(w, key, "newest")
    need(version.id is None and not is_out_of_reach(w, version))
    verb = "set" if succeeded(w.store.get(ARCHIVE)) else "add"
    w.store.order(f"bucket {verb} {ARCHIVE} --encryption {encryption}")
    w.store.order(f"mv s3://{version.path} s3://{ARCHIVE}/{version.content.name}")
    w.ledger.delete(version)


@step("erase", weight=8)
def erase_archive(w):
    need(not w.troubles and succeeded(w.store.get(ARCHIVE)))
    names = need(dict(w.store.listing(ARCHIVE)))
    w.store.order(f"erase s3://{ARCHIVE} --recursive --wait")
    for version in w.ledger.versions:
        if version.content.name in names:
            version.fate = Fate.ERASED


@step(weight=1.5)
def put_joint_letter(w):
    """It concerns both people, so the erasure of either leaves it."""
    w.store.send("PUT", f"{BUCKET}/{JOINT}", headers={"x-amz-meta-person": ",".join(PEOPLE)}, body=JOINT)


@step("cp", weight=2.5, person=PEOPLE)
def export_person(w, person):
    versions = need(not w.troubles and [v for v in w.ledger.versions if v.person == person])
    fates = {version.fate for version in versions}
    need(Fate.KEPT in fates and Fate.OPEN not in fates)  # a restore may list the latter without their data
    folder = w.ledger.name("export")
    result = w.store.order(f"cp -r --subject person={person} --skip-unsorted s3://{BUCKET} {folder}/")
    exported = {path.read_bytes() for path in pathlib.Path(folder).iterdir()}
    w.shell.must(f"rm -r {folder}")
    for version in [v for v in w.ledger.versions if v.content.size]:
        belongs = version in versions and version.fate is Fate.KEPT
        if version.fate is not Fate.OPEN and belongs != (bytes(version.content) in exported):
            raise Fault(Rule.TRUE, f"a person's export {'lacks a' if belongs else 'has a wrong'} version", version)
    if succeeded(w.store.get(f"{BUCKET}/{JOINT}")) and JOINT.encode() not in exported and "among" not in result.said:
        raise Fault(Rule.TRUE, "a person's export leaves a joint object out in silence", result.said)


@step("erase cancel", weight=0.3)
def cancel_erasure(w):
    erasure = need([each for each in w.ledger.erasures if not each.done])[-1]
    w.store.order(f"erase cancel {erasure.number}")
    w.ledger.erasures.remove(erasure)


@step("erase start", weight=2)
def fetch_receipt(w):
    erasure = need(not w.troubles and [each for each in w.ledger.erasures if each.done and not each.receipt])[-1]
    w.store.order(f"erase start {erasure.number}")
    if fault := await_receipt(w, erasure):
        raise fault


@step("erase", weight=0.5)
def erase_and_remove_bucket(w):
    """A customer leaves, and asks for the receipt afterwards. In a group, every bucket has a link."""
    need(not w.troubles and "site" not in w.copies)
    bucket = w.ledger.name("leaver")
    w.store.make_bucket(bucket)
    w.store.send("PUT", f"{bucket}/file", body="personal")
    w.store.order(f"erase s3://{bucket} --recursive --wait")
    number = max(states(w))
    w.store.order(f"rb s3://{bucket}")
    w.store.order(f"erase start {number}")
    if not (receipt := wait_for(lambda: receipt_of(w, number))):
        raise Fault(Rule.CALM, "a finished erasure gets no receipt", w.store.ask(f"erase show {number}").said, ends_history=True)
    if receipt["replicas"] != "none":
        raise Fault(Rule.TRUE, "a receipt doubts replicas that never existed", receipt["replicas"])


@step("erase", weight=0.5, slip=("marker", "encoding"))
def erase_too_narrowly(w, slip):
    """The user means all of a person's objects, and must learn that one stays."""
    need(not w.troubles and "site" not in w.copies)
    bucket = w.ledger.name("narrow")
    w.store.make_bucket(bucket)
    for key, person in ("zoe/", "Zo%C3%AB"), ("zoe/scan", "=?UTF-8?Q?Zo=C3=AB?="):
        w.store.send("PUT", f"{bucket}/{key}", headers={"x-amz-meta-person": person}, body="")
    words = "/zoe/" if slip == "marker" else " --subject person=Zo%C3%AB"
    result = w.store.order(f"erase s3://{bucket}{words} --wait")
    stays = succeeded(w.store.get(f"{bucket}/zoe/scan"))
    w.store.order(f"erase s3://{bucket} --recursive --wait")
    w.store.order(f"rb s3://{bucket}")
    if stays and "Not erased" not in result.said:
        raise Fault(Rule.TRUE, "an erasure leaves a person's object in silence", result.said)


def await_receipt(w, erasure):
    number = erasure.number if erasure.done else states(w)[erasure.number].get("interim", erasure.number)
    receipt = wait_for(lambda: receipt_of(w, number))
    if not receipt:
        return Fault(Rule.CALM, f"a {'finished' if erasure.done else 'blocked'} erasure gets no receipt",
                     w.store.ask(f"erase show {erasure.number}").said, ends_history=True)
    erasure.receipt = erasure.receipt or receipt
    if changed := [name for name in ("versions", "done", "sha256", "erased") if receipt[name] != erasure.receipt[name]]:
        return Fault(Rule.TRUE, "a receipt changes", {name: (erasure.receipt[name], receipt[name]) for name in changed})
    stores = [w.remotes.peer] if "links" in w.subjects else w.copies.values()  # also without a link now
    if receipt["replicas"] == "confirmed" and "links" in w.subjects and w.setting["peer"] != "godwit":
        return Fault(Rule.TRUE, "a receipt confirms the replicas at another kind of store", w.setting["peer"])
    denies_replicas = receipt["replicas"] == "confirmed" or receipt["replicas"] == "none" and erasure.done
    for store in stores if denies_replicas else ():
        there = store.contents(BUCKET)
        for version in erasure.covers:
            if version.fate is Fate.ERASED and version.fingerprint in there:
                kind = "a deleted version" if version.was_deleted else "a version"
                return Fault(Rule.TRUE, f"a receipt confirms the replicas, but that of {kind} is served",
                             f"{version}, erased by {erasure.selector}")
    return None


@soon
def erasures_take_all_but_the_locked(w):
    for erasure in [each for each in w.ledger.erasures if not each.done]:
        row = states(w)[erasure.number]
        locked = [v for v in erasure.covers if v.fate in (Fate.KEPT, Fate.OPEN) and w.ledger.is_locked(v)]
        free = [v for v in erasure.covers if v not in locked]
        erasure.done = row["state"] == "done"
        if not erasure.done and (row["state"] == "running" or not locked or any(map(w.store.serves, free))):
            yield Fault(Rule.CALM, "an erasure leaves versions that nothing locks", row, ends_history=True)
            continue
        for version in free:
            version.fate = Fate.ERASED


@check
def an_erasure_reveals_nothing(w):
    before, w.erasure = w.erasure, None
    if before is None:
        return
    erasure = w.ledger.erasures[-1]
    # As with DeleteObject, the erasure of one version may uncover another.
    covered = {bytes(v.content): v for v in (erasure.covers if erasure.selector == "version" else w.ledger.versions)}
    for (place, key), body in current(w).items():
        if body in covered and body != before.get((place, key)):
            yield Fault(Rule.FINAL, f"an erasure makes a hidden version current at the {place}", covered[body])
    if erasure.done and erasure.selector != "version":
        spared = {v.key for v in w.ledger.versions if v.fate is not Fate.ERASED}
        listed = {key for key, _ in w.store.listing(BUCKET)}
        # Nothing ties a delete marker to a person once its versions are deleted.
        erased = {v.key for v in erasure.covers if erasure.selector != "person" or not v.was_deleted}
        if names := listed & erased - spared:
            yield Fault(Rule.FINAL, "the name of an erased object is still listed", names, erasure.selector)


@at_end
def what_was_erased_has_a_true_receipt(w):
    rows = states(w)
    for erasure in sorted(w.ledger.erasures, key=lambda each: not each.done):
        if (erasure.done or rows[erasure.number]["versions"]) and (fault := await_receipt(w, erasure)):
            yield fault
            if fault.ends_history:
                return
