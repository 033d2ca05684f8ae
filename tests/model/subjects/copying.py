"""`godwit cp`, `mv` and `sync` between the store and the remote. What they report as done must be there."""
import shlex

from model import clients, costs
from model.ledger import BUCKET, KEYS
from model.machines import refusal, succeeded
from model.rules import Fault, Rule, Scope, begin, need, step
from model.subjects.objects import ODD, is_out_of_reach, pick, record
from model.subjects.remotes import KEEP_TAGS, write_profile
from rig.util import MIB

SCOPE = Scope(requires="remotes")
SHELF = "shelf"
SIZES = (20_000, *(mib * MIB for mib in clients.LARGE_MIB))


@begin
def make_shelf(w):
    w.remotes.peer.make_bucket(SHELF)


def transfer(w, command, content, may_refuse=False):
    """Runs a command that carries @content over the line, and returns its result."""
    write_profile(w)
    if "remote" in w.troubles:
        return w.store.order(command, may_fail=True)
    with costs.job(w, f"godwit {command.split()[0]}", [SHELF], lambda: [content.size], transfers=1):
        return w.store.order(command, may_fail=may_refuse)


@step("cp", "mv", weight=5, command=("mv", "mv", "cp"), key=(*KEYS, ODD))
def send_object(w, command, key):
    version, peer = pick(w, key, "newest"), w.remotes.peer
    need(not is_out_of_reach(w, version) and w.store.get(version.path).body == bytes(version.content))
    target, tag = f"{SHELF}/{w.ledger.name('box')}/{version.key}", clients.tag_of(w.store, version.path)
    loses_tag = bool(tag) and w.setting["peer"] not in KEEP_TAGS
    line = shlex.join([command, "--to-profile=far", "--encryption=target", f"s3://{version.path}", f"s3://{target}"])
    result = transfer(w, line, version.content, may_refuse=loses_tag)
    is_gone = w.store.request("HEAD", version.path).status == 404
    if is_gone and version.id is None:
        w.ledger.delete(version)
    if not (result.ok or "remote" in w.troubles or "tag" in result.said):
        raise refusal(line, result)
    if is_gone != (result.ok and command == "mv"):
        raise Fault(Rule.TRUE, f"godwit {command} {'removes' if is_gone else 'keeps'} its source", result.said)
    if result.ok and peer.get(target).body != bytes(version.content):
        raise Fault(Rule.KEPT, f"the target of godwit {command} lacks the bytes", version)
    if result.ok and (is_gone or "tags were copied" in result.said) and clients.tag_of(peer, target) != tag:
        raise Fault(Rule.KEPT, f"the target of godwit {command} lacks the tags", result.said)


@step("mv", "sync", weight=2, command=("mv", "sync"), size=SIZES)
def send_file(w, command, size):
    content = w.ledger.content(size)
    w.shell.must(f"mkdir {content.name}")
    path = w.shell.write(f"{content.name}/file", content)
    result = transfer(w, f"{command} --profile far --endpoint {w.remotes.url} "
                         f"{path if command == 'mv' else content.name} s3://{SHELF}/{content.name}/", content)
    is_gone = not w.shell.run(f"rm {path}").ok
    if (result.ok or is_gone) and w.remotes.peer.get(f"{SHELF}/{path}").body != bytes(content):
        raise Fault(Rule.KEPT, f"the target of godwit {command} lacks the bytes", result.said)


@step("mv", weight=1, link=("current", "stable"))
def send_linked(w, link):
    """A shell pattern names a folder and a link to it, which sorts before or after it."""
    content = w.ledger.content(SIZES[0])
    top = content.name
    w.shell.must(f"mkdir -p {top}/release")
    w.shell.write(f"{top}/release/file", content)
    w.shell.must(f"ln -s release {top}/{link}")
    write_profile(w)
    names = sorted((f"{top}/release", f"{top}/{link}"))
    result = w.store.order(f"mv -r --profile far --endpoint {w.remotes.url} {' '.join(names)} s3://{SHELF}/{top}/",
                           may_fail=True)
    is_gone = not w.shell.run(f"rm {top}/release/file").ok
    for name in names if result.ok or is_gone else ():
        if w.remotes.peer.get(f"{SHELF}/{name}/file").body != bytes(content):
            raise Fault(Rule.KEPT, "the target of godwit mv lacks the bytes", result.said)


@step("cp", "mv", weight=0.4, command=("mv", "cp"))
def fetch_folder_without_r(w, command):
    need("remote" not in w.troubles and w.setting["peer"] == "godwit")
    write_profile(w)
    content = w.ledger.content(SIZES[0])
    w.remotes.peer.send("PUT", f"{SHELF}/{content.name}/")
    path = w.shell.write(content.name, content)
    result = w.store.order(f"{command} --from-profile far s3://{SHELF}/{content.name}/ {path}", may_fail=True)
    is_kept = w.shell.run(f"test -s {path}").ok
    w.shell.must(f"rm {path}")
    if not is_kept:
        raise Fault(Rule.KEPT, f"godwit {command} replaces a file by a folder's marker", result.said)


@step("sync", weight=1, tool=clients.TOOLS)
def roll_back(w, tool):
    """Two releases of one size take turns in a prefix of the remote. An equal file is not sent."""
    clients.need_tool(tool)
    need("remote" not in w.troubles and w.setting["peer"] == "godwit")
    write_profile(w)
    peer, box = w.remotes.peer, f"{SHELF}/{w.ledger.name('box')}"
    sync = f"sync --json --profile far --endpoint {w.remotes.url}"
    old, new = (w.ledger.content(SIZES[1]) for _ in range(2))
    for content in old, new:
        clients.upload(peer, f"{box}/{content.name}/app", content, tool)
    for content in new, old:
        result = w.store.order(f"{sync} s3://{box}/{content.name} s3://{box}/live")
        if peer.get(f"{box}/live/app").body != bytes(content):
            raise Fault(Rule.KEPT, "the target of godwit sync lacks the bytes", result.said)
    w.shell.must(f"mkdir {old.name}")
    path = w.shell.write(f"{old.name}/app", old)
    result = w.store.order(f"{sync} --checksum {old.name} s3://{box}/live")
    w.shell.must(f"rm {path}")
    if '"copied":0' not in result.out:
        raise Fault(Rule.CALM, "godwit sync sends an equal file", result.said)


@step("cp", "mv", weight=2, command=("mv", "cp"), key=KEYS, size=SIZES[:2], tool=clients.TOOLS)
def fetch_object(w, command, key, size, tool):
    clients.need_tool(tool)
    size = size if w.ledger.has_room(size) else SIZES[0]  # "again" must not repeat the command unrecorded
    content, peer, target = w.ledger.content(size), w.remotes.peer, f"{BUCKET}/{key}"
    source = f"{SHELF}/{content.name}"
    clients.upload(peer, source, content, tool)
    if tag := w.ledger.name("v") if w.setting["peer"] in KEEP_TAGS else None:
        clients.send_tag(peer, source, {}, tag)
    result = transfer(w, f"{command} --from-profile far s3://{source} s3://{target}", content)
    if (reply := w.store.get(target)).body == bytes(content):
        record(w, key, content, reply).tag = tag
    elif result.ok or not succeeded(peer.request("HEAD", source)):
        raise Fault(Rule.KEPT, f"the target of godwit {command} lacks the bytes", result.said)
