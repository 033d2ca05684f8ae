"""The continuous backup of the catalogue at the remote."""
import copy
import types

from model.ledger import KEYS
from model.rules import Fault, Rule, Scope, at_end, begin, check, need, remember, restored, step, wait_for
from model.subjects.objects import write

SCOPE = Scope(requires="remotes")


@begin
def make_bucket_for_copies(w):
    w.remotes.peer.make_bucket("copies")
    w.following = types.SimpleNamespace(on=False, confined=False)


@step("catalogue follow", weight=3)
def follow(w):
    need(not w.following.on and not w.troubles)
    w.following.on = w.store.order("catalogue follow far/copies", may_fail=w.following.confined).ok


@step("catalogue follow", weight=0.3)
def stop_following(w):
    need(w.following.on)
    w.store.order("catalogue follow --stop")
    w.following.on = False


@step("catalogue rehearse", weight=1.5)
def lose_copies(w):
    """Somebody empties the bucket. The recovery check finds that, and the backup is then uploaded again."""
    def is_made_again():
        # rclone dates a bucket by its folder's last change, so an emptied one cannot be told from a new one.
        if w.setting["peer"] == "rclone" and "remote accept far" in w.store.ask("catalogue follow").said:
            w.store.order("remote accept far")
        return w.store.order("catalogue rehearse", may_fail=True).ok

    need(w.following.on and not w.troubles)
    peer = w.remotes.peer
    for key in peer.current_keys("copies"):
        peer.send("DELETE", f"copies/{key}")
    if not wait_for(is_made_again):
        raise Fault(Rule.CALM, "a continuous backup that has lost its files is not made again", w.shell.orders[-1][2].said)


@step("policy apply", weight=0.3)
def confine_catalogue(w):
    need(w.is_cluster and not w.following.confined and w.has_drive_for_each_shard)  # or a strict rule is refused
    bucket, zones = w.ledger.name("confined"), sorted(set(w.zones))
    w.store.make_bucket(bucket)
    path = w.shell.write("residency.json", {
        "version": 1, "bucket": bucket,
        "residency": dict.fromkeys(("data", "catalogue", "keys", "repair"), zones) | {"strict": True}})
    w.following.confined = w.store.order(f"policy apply {path}", may_fail=w.following.on).ok


@remember
def note_following(w):
    return copy.copy(w.following)


@restored
def follow_as_then(w, then):
    w.following = copy.copy(then)


@check
def residency_holds(w):
    if w.following.on and w.following.confined:
        yield Fault(Rule.TRUE, "a catalogue that must stay in its zones is copied to a remote")


@at_end
def the_copy_follows(w):
    def files():
        return {row.findtext("ETag") for row in w.remotes.peer.get("copies").xml.iter("Contents")}

    def restore():
        peer = w.remotes.peer
        return w.shell.run(
            f"godwit catalogue restore --dry-run --data trial --from s3://copies --endpoint {peer.url} "
            f"--master-key {'root.key' if 'master-key-command' in w.store.options else w.store.data + '/master.key'}",
            {"AWS_ACCESS_KEY_ID": peer.keys[0], "AWS_SECRET_ACCESS_KEY": peer.keys[1]}, quiet=True)

    if not w.following.on:
        return
    w.shell.must("mkdir trial")
    if w.is_cluster:
        w.shell.must(f"cp -r {w.store.data}/identity trial/")
    before = files()
    write(w, KEYS[0], 100)
    if not wait_for(lambda: files() - before):
        yield Fault(Rule.CALM, "the followed copy gets no more changes", w.store.ask("catalogue follow").said)
    elif not wait_for(lambda: restore().ok):
        yield Fault(Rule.TRUE, "the followed copy cannot be restored", restore().said)
