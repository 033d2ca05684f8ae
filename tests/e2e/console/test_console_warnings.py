"""Goal: an action in the console has the warnings and the effect of its command.

Method: each action is done to twins, once by the command and once in a browser. The names of the
twins differ only in their ends.
"""
import json
import pathlib
import re

import pytest

from rig.console import console_fixtures
from rig.util import eventually

axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture

HOLD = {"name": "court", "retention": {"hold": True, "minimum": "1d"}}
ODD = [{"name": "law", "prefix": "a*", "retention": {"minimum": "1d", "mode": "compliance"}},
       {"name": "brief", "prefix": "b", "retention": {"maximum": "9d", "at_end": "erase"}}]
DENY = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]}
FILES = {"hold": {"version": 1, "bucket": "@", "rules": [HOLD]}, "odd": {"version": 1, "bucket": "@", "rules": ODD},
         "deny": DENY}
DEVICE = "mb @; edge enroll @ --bucket @ --seal cluster"
FLEET = "mb @; edge group @ --bucket @ --seal cluster"
REMOTE = "remote add @ --url FAR --access-key ACCESS --secret-key-file secret"
GROUP = "group add @ --policy deny; user add @; group add @ @"


def action(name, *row, slow=True):
    return pytest.param(name, *row, id=name, marks=[pytest.mark.slow] * slow)


# The commands that prepare, the command, the page, what to press or enter there, the command that
# shows the effect, and the number of warnings. @ is the twin's name.
ACTIONS = [
    action("policy-rm", "mb @; policy apply hold", "policy rm @", "policy/@", ["Remove rule 1", "Remove"],
           "policy show @", 2, slow=False),
    action("policy-apply", "mb @", "policy apply odd", "policy/@",
           ["Edit as JSON (Data policy)", {"document": json.dumps(FILES["odd"])}, "Review", "Save"], "policy show @", 4),
    action("group-rm", GROUP, "group rm @", "groups/@", ["Delete group", "Delete"], "group show @", 2, slow=False),
    action("member-rm", GROUP, "group rm @ @", "groups/@", ["Remove @"], "user policy @", 2),
    action("ec", "mb @", "bucket set @ --ec 4+0", "bucket/@", ["Edit storage", {"ec": "4+0"}, "Save"], "bucket show @", 1),
    action("erase", "mb @; cp deny s3://@/anna; policy apply hold", "erase s3://@/ann --recursive", "erasures/@",
           ["Erase…", {"by": "prefix", "value": "ann"}, "Preview", "Erase permanently"], "erase ls", 2),
    action("user-rm", "user add @", "user rm @", "users/@", ["Delete user", "Delete"], "user ls", 0),
    action("key-rm", "user add @ --access-key @ --secret-key a-secret-key", "key rm @", "keys", ["Delete @", "Delete"], "key ls @", 0),
    action("kms-disable", "kms add @", "kms disable @", "encryption", ["Disable @", "Disable"], "kms ls", 0),
    action("kms-enable", "kms add @; kms disable @", "kms enable @", "encryption", ["Enable @"], "kms ls", 0),
    action("kms-rotate", "kms add @", "kms rotate @", "encryption", ["Rotate @", "Rotate"], "kms ls", 0),
    action("target-rm", "event target add @ --url ENDPOINT", "event target rm @", "events", ["Remove @", "Remove"],
           "event ls", 0),
    action("bucket-rm", "mb @", "rb @", "bucket/@", ["Delete bucket", "Delete"], "ls", 0),
    action("versioning", "mb @", "bucket set @ --versioning on", "bucket/@", ["Enable versioning", "Enable"], "bucket show @", 1),
    action("lock", "bucket add @ --versioning on", "bucket set @ --object-lock on --retention compliance:2d", "bucket/@",
           ["Edit Object Lock", {"period": "2", "mode": "COMPLIANCE"}, "Save", "Use it"], "bucket show @", 2),
    action("lock-new", "ls", "bucket add @ --object-lock on", "buckets",
           ["Create bucket", {"name": "@"}, ("lock",), "Create"], "bucket show @", 2),
    action("device-revoke", DEVICE, "edge revoke @", "devices/@", ["Revoke", "Revoke"], "edge ls", 0),
    action("device-rm", DEVICE + "; edge revoke @", "edge rm @", "devices/@", ["Remove", "Remove"], "edge ls", 0),
    action("fleet-rm", FLEET, "edge rm --group @", "device-groups/@", ["Remove", "Remove"], "edge groups", 0),
    action("remote-rm", REMOTE, "remote rm @", "replication", ["Remove @", "Remove"], "remote ls", 0),
    action("link-rm", REMOTE + "; bucket add @ --versioning on; bucket add @ --versioning on --endpoint FAR; link add @ @",
           "link rm @", "replication", ["Unlink @", "Unlink"], "link ls", 0),
    action("object-rm", "mb @; cp deny s3://@/k", "rm s3://@/k", "object/@/k", ["Delete", "Delete"], "ls s3://@", 0),
]
CHANGE = re.compile(r'"(?:PUT|POST|DELETE)"|\b(?:put|drop|post|act|update|deleteObjects)\(')
# For each script, its calls of that form: those that are compared above, and the number of others.
# The others are helpers, or have no comparison yet.
CHANGES = {
    "api": ("", 6),
    "audit": ("", 1),
    "bucket": ("ec versioning lock", 8),
    "bucket_fields": ("", 2),
    "buckets": ("bucket-rm lock-new", 0),
    "calendar": ("", 3),
    "demands": ("policy-rm policy-apply", 0),
    "device_groups": ("fleet-rm", 2),
    "device_policy": ("", 5),
    "devices": ("device-revoke device-rm", 3),
    "dom": ("", 1),
    "encryption": ("kms-disable kms-enable kms-rotate", 3),
    "erasures": ("erase", 1),
    "events": ("target-rm", 1),
    "groups": ("group-rm member-rm", 3),
    "keys": ("key-rm", 4),
    "link": ("", 5),
    "notify": ("", 1),
    "object": ("object-rm", 8),
    "objects": ("", 5),
    "replication": ("remote-rm link-rm", 1),
    "rules": ("", 5),
    "servers": ("", 9),
    "upload": ("", 8),
    "users": ("user-rm", 5),
}
# Gathers every warning that appears, because dialogs close.
WATCH = """window.warned = new Set();
    window.watcher ??= new MutationObserver(() => document.querySelectorAll("dialog .warn, .message span")
        .forEach((e) => e.textContent.split("Warning: ").slice(1).forEach((w) => warned.add(w.trim()))));
    document.querySelectorAll(".message").forEach((e) => e.remove());
    watcher.observe(document.body, {childList: true, subtree: true});"""


class Twin:
    def __init__(self, store, name, folder, far=""):
        self.far = far
        self.store, self.name, self.folder = store, name, folder / name
        self.folder.mkdir()
        (self.folder / "secret").write_text(store.credentials[1])
        for file, document in FILES.items():
            (self.folder / file).write_text(self.own(json.dumps(document)))

    def own(self, text):
        return text.replace("@", self.name).replace("ENDPOINT", self.store.endpoint).replace("FAR", self.far).replace(
            "ACCESS", self.store.credentials[0])

    def run(self, line, check=True):
        done = self.store.cli(*(str(self.folder / w) if w in (*FILES, "secret") else self.own(w) for w in line.split()), check=check)
        return (done.stdout + done.stderr).decode().replace(self.name, "@")

    def state(self, line):
        """What @line prints, without times, ids and progress. Of a list, only the twin's rows count."""
        rows = [row for row in self.run(line, check=False).splitlines() if "@" in line + row and "recoding" not in row]
        return [re.sub(r"^\s*\d+ |\w{64}|\d+-\d+-\d+.\d+:\d+:\d+|(running|blocked).*", "", row).split() for row in rows]


@pytest.mark.parametrize("name, prepare, command, place, steps, show, count", ACTIONS)
def test_the_console_does_as_the_command(page, store, make_server, tmp_path, name, prepare, command, place, steps, show, count):
    keys = dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"), store.credentials))
    far = make_server(env=keys).endpoint if REMOTE in prepare else ""
    typed, clicked = (Twin(store, f"{name}-{end}", tmp_path, far) for end in ("cli", "web"))
    for twin in typed, clicked:
        for line in prepare.split(";"):
            twin.run(line)
    before = typed.state(show)
    warnings = {clicked.own(line) + "." for line in re.findall("^warning: (.*)", typed.run(command), re.M)}
    after = typed.state(show)
    assert len(warnings) == count and after != before

    page.go(f"#/{clicked.own(place)}")
    page.run(WATCH)
    for step in steps:
        if isinstance(step, str):
            page.press(clicked.own(step))
            continue
        if isinstance(step, tuple):  # a box that warns when it is ticked
            page.find(f"dialog [name={step[0]}]").click()
            page.find("dialog .warn")
            continue
        for field, value in step.items():
            page.run("arguments[0].value = arguments[1]", page.find(f"dialog [name={field}]"), clicked.own(value))
    page.until(lambda: clicked.state(show) == after, after)
    page.settled()
    page.until(lambda: set(page.run("return [...warned]")) == warnings, warnings)


def test_a_new_action_needs_a_comparison():
    scripts = (pathlib.Path(__file__).resolve().parents[3] / "console").glob("*.js")
    found = {script.stem: len(CHANGE.findall(script.read_text())) for script in scripts}
    assert {name: n for name, n in found.items() if n} == {
        name: len(compared.split()) + others for name, (compared, others) in CHANGES.items()}, "add to ACTIONS and CHANGES"
    assert sorted(" ".join(compared for compared, _ in CHANGES.values()).split()) == sorted(a.id for a in ACTIONS)


def test_the_console_warns_before_it_ends_a_hold(page, store, tmp_path):
    twin = Twin(store, "held", tmp_path)
    twin.run("mb @")
    twin.run("policy apply hold")
    page.go("#/policy/held")
    page.press("Remove rule 1")
    page.sees('this ends a hold: rule "court"', "dialog")
    page.press("Cancel")
    assert "court" in twin.run("policy show @")


def test_every_front_end_names_an_object_of_several_people(page, store, tmp_path):
    raw = store.raw()
    raw.request("PUT", "ward")
    for key, who in ("own", "4"), ("both", "4,5"):
        assert raw.put("ward", key, b"x", headers={"x-amz-meta-who": who}).status == 200
    words = '1 versions whose field has this value among others, such as "both"'
    assert words in store.cli("cp", "-r", "--subject", "who=4", "s3://ward", str(tmp_path)).stderr.decode()
    done = store.cli("erase", "s3://ward", "--subject", "who=4")
    assert words in done.stderr.decode()
    page.go("#/erasures")
    page.press(f"Check what {done.stdout.split()[1].decode()} has left")
    page.sees(words, "dialog")
    page.press("Close")


def test_a_dialog_can_ask_whether_a_user_or_key_would_return(make_server, tmp_path):
    (tmp_path / "secret").write_text("a-secret-key")
    (tmp_path / "store.json").write_text(json.dumps(
        {"users": {"app": {"keys": [{"access_key": "apps-key", "secret_key_file": "secret"}]}}}))
    s = make_server("--apply", str(tmp_path / "store.json"))
    eventually(lambda: b"apps-key" in s.cli("key", "ls", "/app", check=False).stdout)
    for noun, name, query in ("key", "apps-key", {"removal": "apps-key"}), ("user", "/app", {"name": "/app", "removal": ""}):
        notice, = json.loads(s.raw().request("GET", path=f"/-/{noun}s", query=query).body)["notices"]
        assert notice in s.cli(noun, "rm", name).stderr.decode()
