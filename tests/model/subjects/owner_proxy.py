"""The decrypting proxy, through which the owner's programs read the device's files as plain S3 objects."""
import concurrent.futures
import os
import time

from model.fleet import KEYRING, PLACE, PREFIX, holders
from model.ledger import BUCKET, Fate
from model.machines import NO_ANSWER, Daemon, Endpoint, succeeded
from model.rules import Fault, Rule, Scope, at_end, begin, check, need, step, wait_for
from model.subjects.devices import may_be_full, need_space_for
from rig.ports import free_port

SCOPE = Scope(requires="devices", excused={"owner_proxy with seal=cluster": "The store itself serves the plaintext."})
LATENCY_S = 0.02
PICTURES, PICTURE_BYTES = 8, 100_000


class Proxy(Endpoint, Daemon):
    def __init__(self, w):
        Endpoint.__init__(self, w.shell, free_port(), ("model-viewer", "secret-of-the-model-viewer"))
        Daemon.__init__(self, w.shell, "proxy")
        self.line = w.relay_to_store()
        self.recipient = None  # the newest one whose identity it has read
        self.has_right_names = True


@begin
def set_up_proxy(w):
    w.owner_proxy = Proxy(w)
    w.shell.write("viewer.keys", "[default]\naws_access_key_id = {}\naws_secret_access_key = {}\n".format(*w.owner_proxy.keys))
    restart_proxy(w, "first")


@step(weight=3, names_key=("first", "first", "newest"))
def restart_proxy(w, names_key):
    """Names stay sealed to the first key, which an owner with a new one easily forgets."""
    proxy, owner = w.owner_proxy, w.devices.owner
    need(names_key == "first" or owner.names and len(owner.files) > 1)
    proxy.stop()
    proxy.recipient, proxy.has_right_names = owner.recipient, names_key == "first"
    names = owner.names if proxy.has_right_names else f"--names {owner.files[-1]}"
    w.shell.must(f"cp {w.store.ca} store.crt")
    proxy.spawn(f"godwit proxy --identity {KEYRING} {names} --credentials viewer.keys --listen 127.0.0.1:{proxy.port} "
                f"--endpoint https://127.0.0.1:{proxy.line.port} --ca store.crt",
                AWS_ACCESS_KEY_ID=w.store.keys[0], AWS_SECRET_ACCESS_KEY=w.store.keys[1], HOME=os.getcwd())
    if not (wait_for(lambda: not proxy.runs or proxy.get("").status != NO_ANSWER) and proxy.runs) and proxy.has_right_names:
        raise Fault(Rule.CALM, "the proxy does not start", proxy.log(), ends_history=True)


@step(weight=3, clip=("newest", "oldest"), part=("all", "start", "middle", "end"))
def play_clip(w, clip, part):
    need(holders(w) and w.owner_proxy.has_right_names)
    item = need(w.devices.arrived("file"))[-1 if clip == "newest" else 0]
    need(item.size or part == "all")
    first, end = {"all": (0, item.size), "start": (0, 1000), "middle": (item.size // 4, item.size // 2),
                  "end": (item.size - 1000, item.size)}[part]
    reply = w.owner_proxy.send("GET", PLACE + item.name, headers={} if part == "all" else {"range": f"bytes={first}-{end - 1}"})
    if reply.body != bytes(item.content)[first:end]:
        raise Fault(Rule.KEPT, "the proxy serves other bytes", item)


def slowly(data):
    time.sleep(LATENCY_S)
    return data


@step()
def watch_live_picture(w):
    """The camera keeps replacing one picture, which a browser loads from a proxy that is far from the store."""
    def show(picture):
        device.send("PUT", path, body=picture)
        device.add("picture", picture.name, picture.size, fate=Fate.OPEN)
        device.order("flush")

    device, proxy, path = w.devices, w.owner_proxy, PLACE + "live.jpg"
    need(not w.troubles and not device.site and proxy.has_right_names and not may_be_full(w))
    need("backups" not in w.subjects or w.setting["bucket"] != "plain")  # a restore would list a replaced picture
    need_space_for(w, PICTURES * PICTURE_BYTES)
    pictures = [w.ledger.content(PICTURE_BYTES + number) for number in range(PICTURES)]
    show(pictures[0])
    replies, proxy.line.change = [], slowly
    with concurrent.futures.ThreadPoolExecutor(1) as camera:
        shown = [camera.submit(show, picture) for picture in pictures[1:]]
        while not shown[-1].done():
            replies.append(proxy.get(path))
    proxy.line.change = None
    for each in shown:
        each.result()
    if failed := [reply for reply in replies if not succeeded(reply)]:
        w.report(Fault(Rule.CALM, "the proxy fails for an object that is replaced", f"{failed[0].status} {failed[0].body}"))
    if {reply.body for reply in replies if succeeded(reply)} - set(map(bytes, pictures)):
        raise Fault(Rule.KEPT, "the proxy serves other bytes", path)


@at_end
@check
def the_proxy_lists_what_the_store_lists(w):
    """A program that mirrors the bucket deletes whatever a listing lacks."""
    proxy, clips = w.owner_proxy, w.devices.arrived("file")
    if proxy.recipient != w.devices.owner.recipient:
        restart_proxy(w, "first")
    if not clips or w.devices.site and not holders(w):
        return
    if not succeeded(reply := proxy.get(BUCKET, {"list-type": "2", "prefix": PREFIX})):
        if proxy.has_right_names:
            yield Fault(Rule.CALM, "the proxy cannot list a folder", f"with {list(w.troubles)}: {reply.status} {reply.body}")
        return
    sizes = {row.findtext("Key").removeprefix(PREFIX): int(row.findtext("Size")) for row in reply.xml.iter("Contents")}
    if hidden := [clip for clip in clips if clip.name not in sizes]:
        yield Fault(Rule.TRUE, f"a proxy with the {'right' if proxy.has_right_names else 'wrong'} key hides objects", hidden)
    elif holders(w) and (wrong := [clip for clip in clips if sizes[clip.name] != clip.size]):
        yield Fault(Rule.TRUE, "the proxy lists a wrong size", wrong)
