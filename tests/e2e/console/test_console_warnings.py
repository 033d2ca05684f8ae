"""Goal: an action in the console has the warnings and the effect of its command.

Method: each action is done to twins, once by the command and once in a browser. The names of the
twins differ only in their ends. If the action concerns a whole store, each twin has its own.
"""
import json
import pathlib
import re

import pytest

from rig.console import console_fixtures
from rig.server import free_port
from rig.util import eventually

axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture

COMPACT = (",", ":")  # the console writes JSON so, and the store keeps the text
HOLD = {"name": "court", "retention": {"hold": True, "minimum": "1d"}}
ODD = [{"name": "law", "prefix": "a", "retention": {"minimum": "1d", "mode": "compliance"}},
       {"name": "brief", "prefix": "b", "retention": {"maximum": "9d", "at_end": "erase"}}]
DENY = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]}
NARROW = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": "*", "Resource": "*"},
    {"Effect": "Deny", "Action": ["s3:DeleteObject*", "s3:ReplicateDelete"], "Resource": "*"}]}
PUBLIC = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::@/*"}]}
FILES = {"hold": {"version": 1, "bucket": "@", "rules": [HOLD]}, "odd": {"version": 1, "bucket": "@", "rules": ODD},
         "sealed": {"version": 1, "bucket": "@", "rules": [{"name": "private", "privacy": {"sealing": "end-to-end"}}]},
         "deny": DENY, "narrow": NARROW, "redact": {"redact": {"json": ["name"]}}, "rate": {"rate": "64K"}}
DEVICE = "mb @; edge enroll @ --bucket @ --seal cluster"
FLEET = "mb @; edge group @ --bucket @ --seal cluster"
REMOTE = "remote add @ --url FAR --access-key ACCESS --secret-key-file secret"
GROUP = "group add @ --policy deny; user add @; group add @ @"
USER = "user add @ --account root"
SEALED = "mb @; policy apply sealed"
PAIR = "bucket add @ --versioning on; bucket add @ --versioning on --endpoint FAR"
NARROW_KEY = "user add @ --account root --policy narrow --access-key @ --secret-key-file secret --endpoint FAR"
NARROW_REMOTE = REMOTE.replace("ACCESS", "@")
DRIVES = r"drive ls | ^ *\d+|draining|removed"
SERVERS = r"node ls | @ +default +(\w+)"
TERMS = {"name": "@", "bucket": "@", "seal": "cluster"}
LINK = ["Link a bucket", {"bucket": "@", "remote": "@", "target": "@"}, "Review", "Link"]
RATE = ["Edit policy", {"redact-json": "", "rate": "64K"}, "Review", "Save"]


def action(name, *row, slow=True):
    return pytest.param(name, *row, id=name, marks=[pytest.mark.slow] * slow)


def as_json(title, document):
    return [f"Edit as JSON ({title})", {"document": json.dumps(document, separators=COMPACT)}, "Review"]


# The commands that prepare, the command, the page, what to press or enter there, the command that
# shows the effect, and the number of warnings. @ is the twin's name, and ID starts its row in a list.
ACTIONS = [
    action("policy-rm", "mb @; policy apply hold", "policy rm @", "policy/@", ["Remove rule 1", "Remove"],
           "policy show @", 2, slow=False),
    action("policy-apply", "mb @", "policy apply odd", "policy/@",
           [*as_json("Data policy", FILES["odd"]), "Save"], "policy show @", 3),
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
    action("folder-rm", "mb @; cp deny s3://@/a/k; cp deny s3://@/ab", "rm -r s3://@/a", "objects/@",
           ["Select a/", "Delete", "Delete"], "ls s3://@", 0),
    action("erase-cancel", "mb @; cp deny s3://@/k; policy apply hold; erase s3://@/k", "erase cancel ID", "erasures",
           ["Cancel ID", "Cancel the erasure"], "erase ls", 0),
    action("device-add", SEALED, "edge enroll @ --bucket @ --seal cluster", "devices",
           ["Add a device", TERMS, "Create the code", "Close"], "edge show @", 1),
    action("device-again", DEVICE + "; policy apply sealed", "edge enroll @ --bucket @ --seal cluster --prefix new/", "devices",
           ["Add a device", {**TERMS, "prefix": "new/"}, "Create the code", "Replace its rights", 412, "Close"], "edge show @", 2),
    action("fleet-add", "mb @", "edge group @ --bucket @ --seal cluster", "device-groups",
           ["Create a group", TERMS, "Create"], "edge groups", 0),
    action("device-pattern", SEALED, "edge enroll @ --bucket @ --seal cluster --prefix a/#", "devices",
           ["Add a device", {**TERMS, "prefix": "a/#"}, "Create the code", "Close"], "edge show @", 2),
    action("fleet-pattern", "mb @", "edge group @ --bucket @ --seal cluster --prefix a/+/", "device-groups",
           ["Create a group", {**TERMS, "prefix": "a/+/"}, "Create"], "edge groups", 1),
    action("fleet-code", FLEET + "; policy apply sealed", "edge enroll --group @ --uses 3", "device-groups/@",
           ["Add devices", {"limit": "3"}, "Create the code", "Close"], "edge groups", 1),
    action("token-rm", "token add --note @", "token revoke ID", "servers", ["Revoke ID"], "token ls", 0),
    action("user-add", "ls", USER, "users", ["Create user", {"name": "@"}, "Create", "Close"], "user show /@", 0),
    action("tenant-add", "ls", "account add @", "users", ["Create tenant", {"name": "@"}, "Create", "Close"], "account kind", 0),
    action("user-policy", USER + " --attach readonly", "user policy /@ --policy deny", "users/%2F@",
           [*as_json("Permissions", DENY), "Save"], "user policy /@", 1),
    action("user-detach", USER + " --attach readonly", "user policy /@ --detach readonly", "users/%2F@",
           ["Detach readonly", "Detach"], "user show /@", 0),
    action("key-add", "user add @", "key add @", "users/@", ["Create access key", "Close"], "key ls @", 0),
    action("key-expiring", "user add @", "key add @ --expires 30d", "keys",
           ["Create access key", {"name": "@", "expires": "30d"}, "Create", "Close"], "key ls @", 0),
    action("key-rotate", "user add @ --access-key @ --secret-key a-secret-key", "key rotate @", "keys",
           ["Rotate @", "Rotate", "Close"], "key ls @", 0),
    action("group-add", "ls", "group add /@", "users", ["Create group", {"name": "@"}, "Create"], "group show /@", 0),
    action("member-add", "group add @ --policy deny; user add @", "group add @ @", "groups/@",
           [{"user": "@"}, "Add member"], "group show @", 0),
    action("group-policy", GROUP, "group policy @ --clear", "groups/@",
           ["Edit as JSON (Permissions)", {"document": ""}, "Review", "Save"], "group show @", 1),
    action("suspend", "bucket add @ --versioning on", "bucket set @ --versioning off", "bucket/@",
           ["Suspend versioning", "Suspend"], "bucket show @", 0),
    action("encrypt", "mb @; kms add @", "bucket set @ --kms-key @", "bucket/@",
           ["Edit default encryption", {"how": "aws:kms", "name": "@"}, "Save"], "bucket show @", 0),
    action("encrypt-off", "bucket add @ --encryption on", "bucket set @ --encryption off", "bucket/@",
           ["Edit default encryption", {"how": ""}, "Save"], "bucket show @", 0),
    action("public", "mb @", "bucket set @ --public-read on", "bucket/@",
           [*as_json("Bucket policy", PUBLIC), "Make it public"], "bucket show @", 1),
    action("public-off", "bucket add @ --public-read on", "bucket set @ --public-read off", "bucket/@",
           ["Edit as JSON (Bucket policy)", {"document": ""}, "Review", "Save"], "bucket show @", 0),
    action("limits", "mb @", "limit set s3://@ --bytes 2GiB --objects 5", "bucket/@",
           ["Edit limits", {"gib": "2", "objects": "5"}, "Save"], "limit ls", 0),
    action("kms-add", "ls", "kms add @", "encryption", ["Create master key", {"name": "@"}, "Create"], "kms ls", 0),
    action("target-add", "ls", "event target add @ --url ENDPOINT", "events",
           ["Add a target", {"name": "@", "url": "ENDPOINT"}, "Add", "Close"], "event ls", 0),
]
# These change a whole store, need TLS, or would meet the remotes of other rows. After | stands what counts of the output.
STORE_ACTIONS = [
    action("remote-add", "ls", REMOTE, "replication",
           ["Add a remote", {"name": "@", "url": "FAR", "access_key": "ACCESS", "secret": "SECRET"}, "Add"], "remote ls", 0),
    action("remote-narrow", f"{REMOTE}; {PAIR}; link add @ @; {NARROW_KEY}", NARROW_REMOTE, "replication",
           ["Edit @", {"access_key": "@", "secret": "SECRET"}, "Save"], "remote ls", 1),
    action("link-add", f"{REMOTE}; {PAIR}; cp deny s3://@/k", "link add @ @", "replication", LINK, "link ls | @ +@/@", 0),
    action("link-narrow", f"{NARROW_KEY}; {NARROW_REMOTE}; {PAIR}", "link add @ @", "replication", LINK, "link ls | @ +@/@", 1),
    action("link-check", f"{REMOTE}; {PAIR}; link add @ @", "link check @", "replication", ["Check @"], r"link ls | \bok\b", 0),
    action("device-move", FLEET + "; edge policy --group @ --set redact; edge enroll @ --group @", "edge move @", "devices/@",
           ["Change group", {"group": ""}, "Save", "Move"], "edge show @ | .*@.*", 1),
    action("device-policy", DEVICE + "; edge policy @ --set redact", "edge policy @ --set rate", "devices/@", RATE, "edge policy @ show", 1),
    action("fleet-policy", FLEET + "; edge policy --group @ --set redact", "edge policy --group @ --set rate", "device-groups/@", RATE,
           "edge policy --group @ show", 1),
    action("device-gather", DEVICE + "; edge policy @ --set rate", "edge enroll @ --bucket @ --seal cluster --gather t/", "devices",
           ["Add a device", {**TERMS, "gather": "t/"}, "Create the code", "Replace its rights", 412, "Close"], "edge policy @ show", 0),
    action("fleet-gather", FLEET + "; edge policy --group @ --set rate", "edge enroll --group @ --uses 1 --gather t/", "device-groups/@",
           ["Add devices", {"gather": "t/"}, "Create the code", "Close"], "edge policy --group @ show", 0),
    action("drive-drain", "ls", "drive drain 1", "servers", ["Drain… drive 1", "Drain"], DRIVES, 0),
    action("drive-resume", "drive drain 1", "drive resume 1", "servers", ["Cancel draining drive 1"], DRIVES, 0),
    action("drive-rm", "drive drain 1; cluster rebalance --wait", "drive rm 1", "servers", ["Remove… drive 1", "Remove"], DRIVES, 0),
    action("server-drain", "JOIN", "node drain @", "servers", ["Drain… @", "Drain"], SERVERS, 1),
    action("server-resume", "JOIN; node drain @", "node resume @", "servers", ["Cancel draining @"], SERVERS, 0),
    action("server-rm", "JOIN; node drain @; cluster rebalance --wait", "node rm @", "servers", ["Remove… @", "Remove"], SERVERS, 0),
    action("token-add", "ls", "token add", "servers", ["Add a server", "Close"], r'token ls --json | "uses":\d+', 0),
    action("root-rotate", "kms add @", "kms root rotate", "encryption", ["Replace…", "Replace"],
           "kms root | never", 0),
    action("audit-level", "ls", "audit level writes --keys hashed --keep 9d", "audit",
           ["Settings", {"level": "writes", "keys": "hashed", "days": "9"}, "Save"], "audit level | ^(?:level|keys|keep) .*", 0),
]
CHANGE = re.compile(r'"(?:PUT|POST|DELETE)"|\b(?:put|drop|post|act|update|deleteObjects|saveSetting)\(')
# For each script, its calls of that form: those that are compared above, and the number of others.
# A plus joins the rows of one call. The others are helpers, have no command, or have no comparison yet.
CHANGES = {
    "api": ("", 8),
    "audit": ("audit-level", 0),
    "bucket": ("ec versioning+suspend lock encrypt encrypt-off limits public+public-off", 1),
    "bucket_fields": ("", 2),
    "buckets": ("bucket-rm lock-new", 0),
    "calendar": ("", 3),
    "demands": ("policy-rm policy-apply", 0),
    "device_groups": ("fleet-rm fleet-add+fleet-pattern fleet-code", 0),
    "device_policy": ("device-policy+fleet-policy device-gather+fleet-gather", 5),
    "device_waiting": ("", 1),
    "devices": ("device-revoke device-rm device-add+device-pattern device-again device-move", 0),
    "dom": ("", 2),
    "encryption": ("kms-disable kms-enable kms-rotate kms-add root-rotate", 1),
    "erasures": ("erase erase-cancel", 0),
    "events": ("target-rm target-add", 0),
    "fetches": ("", 1),  # test_console_recordings.py compares it
    "groups": ("group-rm member-rm group-add member-add group-policy", 0),
    "keys": ("key-rm key-add key-expiring key-rotate", 1),
    "link": ("link-add+link-narrow link-check", 2),
    "notify": ("", 1),
    "object": ("object-rm", 8),
    "objects": ("folder-rm", 4),
    "recordings": ("", 1),  # test_console_recordings.py compares it
    "replication": ("remote-rm link-rm remote-add+remote-narrow", 0),
    "rollouts": ("", 3),
    "rules": ("", 4),
    "servers": ("drive-drain+server-drain drive-resume+server-resume drive-rm+server-rm token-add token-rm", 4),
    "undelete": ("", 2),
    "upload": ("", 7),
    "users": ("user-rm user-add+tenant-add user-policy user-detach", 2),
}
# Gathers every warning that appears, because dialogs close.
WATCH = """window.warned = new Set();
    window.watcher ??= new MutationObserver(() => document.querySelectorAll("dialog .warn, .message span")
        .forEach((e) => e.textContent.split("Warning: ").slice(1).forEach((w) => warned.add(w.trim()))));
    document.querySelectorAll(".message").forEach((e) => e.remove());
    watcher.observe(document.body, {childList: true, subtree: true});"""

# Returns false while the field is missing or does not offer the value.
ENTER = """const [name, value] = arguments;
    const field = (document.querySelector("dialog") ?? document).querySelector(`[name=${name}]`);
    if (!field) return false;
    field.value = value;
    field.dispatchEvent(new Event("input"));
    return field.value === value;"""


class Twin:
    def __init__(self, store, name, folder, far=""):
        self.far, self.id = far, ""
        self.store, self.name, self.folder = store, name, folder / name
        self.folder.mkdir()
        (self.folder / "secret").write_text(store.credentials[1])
        for file, document in FILES.items():
            (self.folder / file).write_text(self.own(json.dumps(document, separators=COMPACT)))

    def own(self, text):
        access, secret = self.store.credentials
        words = {"@": self.name, "ENDPOINT": self.store.endpoint_as_remote, "FAR": self.far, "ACCESS": access, "SECRET": secret, "ID": self.id}
        return re.sub("|".join(words), lambda found: words[found[0]], text)

    def run(self, line, check=True):
        done = self.store.cli(*(str(self.folder / w) if w in (*FILES, "secret") else self.own(w) for w in line.split()), check=check,
                              env=self.store.tls_ca and {"GODWIT_CA_BUNDLE": self.store.tls_ca})
        return (done.stdout + done.stderr).decode().replace(self.name, "@")

    def state(self, line):
        """What @line prints, without times, ids and progress. Of a list, only the twin's rows count."""
        line, _, pattern = line.partition(" | ")
        if pattern:
            return re.findall(pattern, self.run(line), re.M)
        rows = [row for row in self.run(line, check=False).splitlines() if "@" in line + row and "recoding" not in row]
        return sorted(re.sub(r"^\s*\d+ |\w{64}|[A-Z\d]{20,}|\d+-\d+-\d+.\d+:\d+:\d+|(running|blocked).*", "", row).split()
                      for row in rows)


def keys_of(store):
    return dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"), store.credentials))


def take(page, twin, step):
    if isinstance(step, str):
        page.press(twin.own(step), "button, a, input")
    elif isinstance(step, int):  # the status of a refusal that the console expects
        assert all(f"status of {step}" in line for line in page.until(page.complaints, "a refusal"))
    elif isinstance(step, tuple):  # a box that warns when it is ticked
        page.find(f"dialog [name={step[0]}]").click()
        page.find("dialog .warn")
    else:
        for field, value in step.items():
            page.until(lambda: page.run(ENTER, field, twin.own(value)), field)


def compare(page, typed, clicked, prepare, command, place, steps, show, count):
    for twin in typed, clicked:
        for line in filter(None, prepare.split(";")):
            twin.run(line)
        if "ID" in command:
            twin.id, = (row.split()[0] for row in twin.run(show).splitlines() if "@" in row)
    before = typed.state(show)
    said = re.findall(r"^(?:godwit \w+: )?warning: (?:--)?(.*)", typed.run(command), re.M)  # fields have no dashes
    warnings = {line.replace("@", clicked.name) + "." for line in said}
    after = typed.state(show)
    assert len(warnings) == count and after != before and after != clicked.state(show)

    page.go(f"#/{clicked.own(place)}")
    page.run(WATCH)
    for step in steps:
        take(page, clicked, step)
    page.until(lambda: clicked.state(show) == after, after)
    page.settled()
    page.until(lambda: set(page.run("return [...warned]")) == warnings, warnings)


@pytest.mark.parametrize("name, prepare, command, place, steps, show, count", ACTIONS)
def test_the_console_does_as_the_command(page, store, make_server, tmp_path, name, prepare, command, place, steps, show, count):
    far = make_server(env=keys_of(store)).endpoint if REMOTE in prepare else ""
    typed, clicked = (Twin(store, f"{name}-{end}", tmp_path, far) for end in ("cli", "web"))
    compare(page, typed, clicked, prepare, command, place, steps, show, count)


def has_spread(store):
    cluster = json.loads(store.cli("status", "--json", check=False).stdout)["cluster"]
    return {d["server"] for d in cluster["drives"] if d["slots"] > 0} == {1, 2} and cluster["layout"]["moves_left"] == 0


def make_cluster(make_server, keys, folder, prepare):
    """A server with two drives, or with TLS if it must sign policies. JOIN adds a server that has the twin's name."""
    if "edge policy" in prepare:
        return make_server("--tls", "auto", data=f"{folder}-data", tls_ca=f"{folder}-data/identity/ca.crt", env=keys)
    address = f"127.0.0.1:{free_port()}"
    first = make_server("--cluster", address, "--drive", f"{folder}-1", "--drive", f"{folder}-2", env=keys)
    if "JOIN" in prepare:
        token = json.loads(first.cli("token", "add", "--json").stdout)["token"]
        make_server("--cluster", f"127.0.0.1:{free_port()}", "--join", address, "--token", token, "--name", folder.name, env=keys)
        eventually(lambda: has_spread(first), timeout=60)  # The warnings depend on the layout.
    return first


@pytest.mark.parametrize("name, prepare, command, place, steps, show, count", STORE_ACTIONS)
def test_the_console_changes_a_store_as_the_command(page, store, make_server, tmp_path, name, prepare, command, place, steps,
                                                    show, count):
    keys = keys_of(store)
    far = make_server(env=keys).endpoint if "FAR" in prepare + command else ""
    typed, clicked = (Twin(make_cluster(make_server, keys, tmp_path / twin, prepare), twin, tmp_path, far)
                      for twin in (f"{name}-cli", f"{name}-web"))
    page.base = clicked.store.console_endpoint
    try:
        page.sign_in(*store.credentials)
        page.find("nav#menu")
        compare(page, typed, clicked, prepare.removeprefix("JOIN"), command, place, steps, show, count)
        if name == "root-rotate":  # it ends all sessions
            page.sees("The root key was replaced. Copy the new key", "body")
        afterwards = 0 if name in ("device-move", "device-policy") else count  # their dialogs warn
        assert page.text(".tray").count("Warning: ") == afterwards, "one warning has displaced another"
    finally:
        page.run("sessionStorage.clear()")  # a later store may get the same port
        page.base = store.console_endpoint
        page.driver.get(f"{page.base}/-/console")
        page.find("nav#menu")


def test_a_new_action_needs_a_comparison():
    scripts = (pathlib.Path(__file__).resolve().parents[3] / "console").glob("*.js")
    found = {script.stem: len(CHANGE.findall(script.read_text())) for script in scripts}
    assert {name: n for name, n in found.items() if n} == {
        name: len(compared.split()) + others for name, (compared, others) in CHANGES.items()}, "add to ACTIONS and CHANGES"
    assert sorted(" ".join(compared for compared, _ in CHANGES.values()).replace("+", " ").split()) == sorted(
        a.id for a in ACTIONS + STORE_ACTIONS)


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
