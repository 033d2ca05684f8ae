"""Another store as a remote: its keys, the spelling of its address, and its outages."""
import dataclasses
import os
import re
import types

from model import peers
from model.costs import Meter
from model.lines import CUTS
from model.machines import Endpoint, iam_policy, refusal
from model.rules import Fault, Rule, Scope, begin, need, settings, step
from rig.nginx import nginx

SCOPE = Scope(
    settings={"peer": ("godwit", "minio", "garage", "seaweedfs", "rclone"), "key": ("root", "least"),
              "front": ("none", "nginx")},
    needs={"peer=minio": "minio mc", "peer=garage": "garage", "peer=seaweedfs": "weed", "peer=rclone": "rclone",
           "front=nginx": "nginx"},
    excused={"key=least with peer=garage peer=seaweedfs peer=rclone": "Their keys take no policy here."})
KEEP_EVERYTHING = ("godwit", "minio")
KEEP_TAGS = KEEP_VERSIONS = (*KEEP_EVERYTHING, "seaweedfs")
# The least rights that the manual names for each use.
LEAST = {"links": ("s3:*", "data"), "classes": ("s3:*", "vault"), "migration": (["s3:Get*", "s3:List*"], "*"),
         "following": (["s3:PutObject", "s3:GetObject*", "s3:ListBucket*", "s3:DeleteObject*"], "copies"),
         "copying": ("s3:*", "shelf")}


@dataclasses.dataclass
class Remote:
    peer: Endpoint
    line: Meter
    keys: tuple
    url: str
    accepts: str = ""
    has_proxy: bool = False
    was_cut: bool = False
    lines_back: list = dataclasses.field(default_factory=list)  # by which the peer reaches the store


def new_key(w, only=None):
    """The key has the rights that the setting names. @only lists the actions of a key that is too weak."""
    peer, keys = w.remotes.peer, (w.ledger.name("remote"), w.ledger.name("secret-of-the-remote-"))
    policy = iam_policy(only or "s3:*", "*")
    if w.setting["key"] == "least" and not only and LEAST.keys() & w.subjects:
        policy["Statement"] = [iam_policy(actions, bucket, f"{bucket}/*")["Statement"][0]
                               for use, (actions, bucket) in LEAST.items() if use in w.subjects]
    if w.setting["key"] == "root" and not only and w.setting["peer"] == "godwit":
        policy["Statement"].append({"Effect": "Allow", "Action": "godwit:*", "Resource": "*"})
    path = w.shell.write("remote.json", policy)
    if w.setting["peer"] == "godwit":
        peer.order(f"user add {keys[0]} --account root --access-key {keys[0]} --secret-key {keys[1]} --policy {path}")
    else:
        peers.mc(peer, f"admin user add peer {keys[0]} {keys[1]}")
        peers.mc(peer, f"admin policy create peer {keys[0]} {path}")
        peers.mc(peer, f"admin policy attach peer {keys[0]} --user {keys[0]}")
    return keys


def put_nginx_in_front(w):
    os.mkdir("nginx")
    behind = types.SimpleNamespace(port=w.remotes.peer.port, tls_ca=None)
    w.remotes.line.lead_to(w.shell.enter_context(nginx(os.path.abspath("nginx"), behind)))
    w.shell.note(f"# Replace the relay on port {w.remotes.line.port} by nginx, with proxy_set_header Host $http_host.")
    w.remotes.has_proxy = True


def write_profile(w):
    """Gives `godwit cp` the profile far."""
    w.shell.must("mkdir -p .aws")
    w.shell.write(".aws/credentials", "[far]\nendpoint_url = %s\naws_access_key_id = %s\naws_secret_access_key = %s\n" % (
        w.remotes.url, *w.remotes.keys))


def add_command(w, name, keys):
    return (f"remote add {name} --url {w.remotes.url} --access-key {keys[0]} "
            f"--secret-key-file {w.shell.write('remote.secret', keys[1])}")


def add(w, name="far"):
    """If the command asks for consent to a loss, the operator follows that advice."""
    remote = w.remotes
    command = add_command(w, name, remote.keys)
    result = w.store.order(f"{command} {remote.accepts}", may_fail=True)
    if result.ok:
        return
    if not (advice := re.search(r"--accept [a-z,-]*[a-z]", result.said)):
        raise refusal(command, result)
    if w.setting["peer"] in KEEP_EVERYTHING:
        w.report(Fault(Rule.CALM, "remote add wants consent to a loss that does not happen", result.said))
    remote.accepts = advice[0]
    if not (result := w.store.order(f"{command} {remote.accepts}", may_fail=True)).ok:
        raise Fault(Rule.ADVICE, "remote add is refused with the option that it advised", result.said)


@begin
def add_remote(w):
    peer = peers.start(w.shell, w.setting["peer"])
    line = Meter(peer.port)
    w.shell.note(f"# Relay the port {line.port} to {peer.port}.")
    w.remotes = Remote(peer, line, peer.keys, f"http://127.0.0.1:{line.port}")
    if w.setting["key"] == "least" and w.setting["peer"] in KEEP_EVERYTHING:
        w.remotes.keys = new_key(w)
    if w.setting["front"] == "nginx":
        put_nginx_in_front(w)
    add(w)


@step("remote add", weight=0.7)
def give_remote_new_key(w):
    need(w.setting["peer"] in KEEP_EVERYTHING and not w.troubles)
    w.remotes.keys = new_key(w)
    add(w)


@step("remote add", weight=0.5)
def respell_remote(w):
    need(not w.troubles)
    url = w.remotes.url
    w.remotes.url = url.rstrip("/") if url.endswith("/") else url + "/"
    add(w)


@step("remote add", "remote rm", weight=0.2)
def use_second_remote(w):
    need(not w.troubles)
    add(w, "spare")
    w.store.order("remote rm spare")


@step(how=(*CUTS, "midway", "midway"))
def cut_off_remote(w, how):
    # In a silent cut, each read of tiered bytes and each copy would wait for its time-out.
    need(how in ("refuse", "midway") or not {"classes", "copying"} & set(w.subjects))
    w.cut("remote", w.remotes.line, *(w.remotes.lines_back if how in CUTS else ()), how=how)
    w.remotes.was_cut = True


@settings
def remote_settings(w):
    row = next(row for row in w.store.admin("remotes")["remotes"] if row["name"] == "far")
    return {f"remote {name}": row[name] for name in ("url", "region")}
