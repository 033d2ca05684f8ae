"""The console in a real browser says what the commands say: the same findings, and the same warnings."""
import functools
import json
import pathlib
import re
import urllib.parse

from model.ledger import BUCKET
from model.machines import succeeded
from model.rules import PATIENCE_S, Fault, Rule, Scope, begin, check, need, observe, prepare, soon, step

SCOPE = Scope(needs={"console": "chromedriver"})
# For a command, the page and the button that do the same. {} is the name in the command.
BUTTONS = {
    r"key rm (\S+)": ("keys", "Delete {}"),
    r"user rm /?(\S+)": ("users/%2F{}", "Delete user"),
    r"group rm /?(\S+)": ("groups/%2F{}", "Delete group"),
    r"kms disable (\S+)": ("encryption", "Disable {}"),
    r"link rm (\S+)": ("replication", "Unlink {}"),
    r"remote rm (\S+)": ("replication", "Remove {}"),
    r"event target rm (\S+)": ("events", "Remove {}"),
    r"erase cancel (\d+)": ("erasures", "Cancel {}"),
    r"edge revoke (\S+)": ("devices/{}", "Revoke"),
    r"edge rm (\S+)": ("devices/{}", "Remove"),
}
LEVELS = {"read": "Download objects", "all": "List, download, upload and delete objects"}
VISITOR = "visitor", "secret-of-the-visitor"
LEAST_SHARED_WORDS = 0.5  # of a warning, for a dialog to count as saying the same
TOP_DIALOG = "return [...document.querySelectorAll('dialog[open]')].pop()?.innerText ?? ''"


@prepare
def start_browser(w, server):
    from rig.console.browser import Browser, own_network  # only the histories with this subject need selenium

    if w.servers:
        return
    w.shell.enter_context(own_network())
    w.console = Browser(None)
    w.console.until = functools.partial(w.console.until, seconds=PATIENCE_S)
    w.shell.callback(w.console.close)


@begin
def add_visitor(w):
    w.store.order(f"user add {VISITOR[0]} --account root --attach readonly --access-key {VISITOR[0]} --secret-key {VISITOR[1]}")


def open_page(w, place):
    page = w.console
    if page.run("return location.origin") != w.store.url or page.run(TOP_DIALOG):
        page.driver.get(f"{w.store.url}/-/console")
    if page.find("nav#menu, [name=access]").tag_name != "nav":
        page.fill(access=w.store.keys[0], secret=w.store.keys[1])
        page.press("Sign in")
        page.find("nav#menu")
    page.go(f"#/{place}")
    return page


@observe
def rotations_end_the_session(w, server, command):
    """The page would notice it only at its next request, in the middle of another step."""
    if command.startswith("kms root rotate") and w.console.run("return location.origin") == server.url:
        w.console.run("sessionStorage.clear()")
        w.console.driver.get("about:blank")


@step(weight=0.5)
def verify_audit_log(w):
    need(not w.troubles)
    page = open_page(w, "audit")
    page.press("Verify")
    verdict = page.until(lambda: re.search("The log (is|could) .*", page.text("main")), "the verdict")[0]
    if "are intact" not in verdict:
        raise Fault(Rule.CALM, "the console doubts an untouched audit log", verdict)


def review_policy(w, bucket, text):
    page = open_page(w, f"policy/{bucket}")
    page.press("Edit as JSON (Data policy)")
    page.run("arguments[0].value = arguments[1]", page.find("[name=document]"), text)
    form = page.run(TOP_DIALOG)
    page.press("Review")
    page.until(lambda: page.run(TOP_DIALOG) != form, "the review")
    return page.run(TOP_DIALOG)


def dialog_for(w, command):
    """Returns what the console asks before it would do as @command, or None if it offers no such action."""
    if found := re.fullmatch(r"policy rm (\S+)", command):
        return review_policy(w, found[1], "")
    if found := re.fullmatch(r"policy apply (\S+)", command):
        text = pathlib.Path(found[1]).read_text()
        return review_policy(w, json.loads(text)["bucket"], text)
    for pattern, (place, label) in BUTTONS.items():
        if found := re.match(pattern, command):
            page, label = open_page(w, place.format(urllib.parse.quote(found[1], safe=""))), label.format(found[1])
            if label in page.run("return [...document.querySelectorAll('button')].map((b) => b.ariaLabel ?? b.innerText)"):
                page.press(label)
                return page.until(lambda: page.run(TOP_DIALOG), "a dialog")
    return None


def stems(text):
    return {word[:4] for word in re.findall("[a-z]{4,}", text.lower())}


@observe
def dialogs_have_the_warnings(w, server, command):
    def compare(result):
        for warning in re.findall("^warning: (.*)", result.said, re.M) if result.ok else ():
            if len(stems(warning) & stems(dialog)) < LEAST_SHARED_WORDS * len(stems(warning)):
                w.report(Fault(Rule.TRUE, f"the console lacks a warning of {' '.join(command.split()[:2])}",
                               f"The dialog says: {dialog}", warning))

    dialog = server is w.store and dialog_for(w, command)
    return compare if dialog else None


@soon
def overview_has_the_findings(w):
    text, status = open_page(w, "overview").text("main"), w.store.ask("status --json")
    if ("The store is healthy." in text) != w.store.ask("status").ok:  # With --json, it always succeeds.
        yield Fault(Rule.TRUE, "the console and status disagree on the store's health", text)
    if missing := status.out and [row["title"] for row in status.json["findings"] if row["title"] not in text]:
        yield Fault(Rule.TRUE, "the console lacks a finding of status", missing)


def is_denied(w):
    return VISITOR[0].encode() in w.store.get(BUCKET, {"policy": ""}).body


@step(weight=3, level=tuple(LEVELS))
def deny_in_console(w, level):
    need(not w.troubles and not is_denied(w))
    w.shell.note(f"# In the console, add a permission to the bucket: Deny, {VISITOR[0]}, {LEVELS[level]}.")
    page = open_page(w, f"bucket/{BUCKET}")
    page.press("Add permission")
    page.choose(effect="Deny", level=LEVELS[level])
    page.fill(users=VISITOR[0])
    page.save()
    if not is_denied(w):
        raise Fault(Rule.TRUE, "the console has not saved a Deny")


@step()
def save_old_page(w):
    def tag(value):
        w.store.send("PUT", BUCKET, {"tagging": ""},
                     body=f"<Tagging><TagSet><Tag><Key>team</Key><Value>{value}</Value></Tag></TagSet></Tagging>")

    need(not w.troubles)
    tag("former")
    page = open_page(w, f"bucket/{BUCKET}")
    tag("present")
    w.shell.note("# In the console, save the bucket's tags in a page that was opened before that.")
    for label in "Edit tag 1", "Review", "Save":
        page.press(label)
    page.until(lambda: not (text := page.run(TOP_DIALOG)) or "meanwhile" in text, "an answer")
    if b"present" not in w.store.get(BUCKET, {"tagging": ""}).body:
        raise Fault(Rule.APART, "an old page of the console undoes a change")


@check
def a_deny_covers_every_version(w):
    for version in w.ledger.kept() if is_denied(w) else ():
        if any(succeeded(w.store.get(version.path, query, VISITOR)) for query in ({}, version.query)):
            yield Fault(Rule.TRUE, "a user downloads what the console has denied", version)
