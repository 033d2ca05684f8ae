"""Goal: a device that changes hands gives each owner just their own data, and every view tells how far it is.

Method: real agents at a real store, over a line that can be cut. A fake gateway offers orders that a store would not.
"""
import contextlib
import hashlib
import io
import json
import os
import pathlib
import re
import tarfile
import time
import urllib.parse

import pytest

from rig import util
from rig.cut_line import CutLine
from rig.edge import edge_at_gateway, edge_device, following
from rig.edge.edge_agent import EDGE, Agent, enroll
from rig.edge.edge_device import Item, edge
from rig.edge.edge_parcels import Post, signed
from rig.edge.edge_updates import Owner, kill, status_of, wait
from rig.edge.fetching import Fetch, fetch, now_ms, trigger
from rig.edge.group_users import OF_THE_MANUAL, user
from rig.edge.handovers import offer, order_for
from rig.server import GODWIT

gateway = edge_at_gateway.gateway
make_device = edge_at_gateway.make_device
GATHER = {"gather": [{"prefix": "t/", "wait": "24h"}]}
KEEP = {"keep": [{"prefix": "cam/", "size": "64MiB"}]}
INIT, FRAGMENT = "\0\0\0\10moov", "\0\0\0\10styp\0\0\0\10moof\0\0\0\10mdat"


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as s:
        s.s3 = s.client()
        yield s


@pytest.fixture
def signer(tmp_path):
    return Owner(tmp_path)


def cli(store, *words):
    done = store.cli(*words, "--ca", store.tls_ca, check=False, text=True)
    return done.returncode, done.stdout + done.stderr


def refusal(store, *words):
    code, said = cli(store, "edge", *words)
    assert code != 0, said
    return said


class Customer(following.Fleet):
    """Has a bucket, a group and a key of one name."""

    def __init__(self, stack, store, folder, name, policy=None, terms=None, versioned=True):
        self.stack, self.store, self.folder, self.name = stack, store, str(folder), name
        self.key = str(folder / f"{name}.key")
        self.recipient = util.run(GODWIT, "identity", "create", "--output", self.key).stdout.split()[-1]
        store.s3.create_bucket(Bucket=name)
        if versioned:
            store.s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
        edge(store, "group", name, "--bucket", name, *(terms or ("--recipient", self.recipient)))
        if policy:
            (folder / "policy").write_text(json.dumps(policy))
            edge(store, "policy", "--group", name, "--set", str(folder / "policy"))

    def words(self, *flags):
        return ["readings", f"s3://{self.name}/", "--ca", self.store.tls_ca, "--identity", self.key, *flags]

    def keys(self):
        return [o["Key"] for o in self.store.s3.list_objects_v2(Bucket=self.name).get("Contents", [])]

    def has(self, device):
        """Returns what the device has delivered, other than gathered readings. Each object must open."""
        found = {}
        for key in self.keys():
            code, text = cli(self.store, "cat", "--identity", self.key, f"s3://{self.name}/{key}")
            name = key.removeprefix(f"{self.name}/{device.name}/")
            assert code == 0 and name != key, text
            if not name.startswith("t/"):
                found[name] = text
        return found

    def readings(self):
        return [json.loads(line) for line in self.run().stdout.splitlines()]

    def employee(self):
        """Returns a user whose rights name only this customer's group."""
        return user(self.store, pathlib.Path(self.folder), f"of-{self.name}", OF_THE_MANUAL.replace("acme", self.name))

    def takes(self, device, signer):
        return edge(self.store, "move", device.name, "--group", self.name, "--key", signer.path,
                    "--recipient", self.recipient)


@pytest.fixture
def customer(store, tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda *terms, **more: Customer(stack, store, tmp_path, *terms, **more)


class Machine(Agent):
    def __init__(self, owner, name, *flags):
        self.store, self.name, self.line = owner.store, name, CutLine(owner.store.port)
        owner.stack.callback(self.line.close)
        folder = os.path.join(owner.folder, name)
        os.mkdir(folder)
        code = edge(self.store, "enroll", name, "--group", owner.name).split()[-1]
        assert enroll(f"{folder}/data", f"https://127.0.0.1:{self.line.port}", code).returncode == 0
        super().__init__(folder, *flags)
        owner.stack.callback(kill if "--update-key" in flags else Agent.kill, self)
        self.flush()

    def arguments(self):
        return [EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0", *self.flags]

    def give(self, name, body, **fields):
        self.put("this-device/" + name, body, **fields)

    def flush(self):
        wait(lambda: self.command("flush").returncode == 0)

    def shown(self):
        return json.loads(edge(self.store, "show", self.name, "--json"))["devices"][0]

    def reaches(self, state):
        self.flush()
        return wait(lambda: (shown := self.shown())["handover_state"] == state and shown)

    def cut_off(self):
        self.line.down = True
        self.line.lead_to(self.store.port)


def test_the_backlog_stays_and_new_data_goes(store, customer, signer, tmp_path):
    former = customer("seller", {**GATHER, "redact": {"json": ["gps"]}})
    new = customer("buyer", {**GATHER, "redact": {"json": ["pin"]}})
    log = tmp_path / "app.log"
    log.write_text("")
    d = Machine(former, "dev42", "--update-key", signer.public, "--recipient", former.recipient, "--prefix",
                "seller/dev42/", "--hours", util.distant_hours(), "--tail", f"app={log}", "--lines-wait", "1h")
    assert "is no key of buyer" in refusal(store, "move", "dev42", "--group", "buyer")

    d.cut_off()
    assert "s3://buyer/buyer/dev42/" in new.takes(d, signer)
    d.give("before", b"old")
    d.give("large", b"x" * 300_000)
    following.send(d, 1, gps=1, pin=1)
    log.write_text("an old line\n")
    assert "changing hands" in edge(store, "ls") and "changing hands" in edge(store, "show", "dev42")
    wait(lambda: "device-changing-hands" in cli(store, "status", "--json")[1])
    assert "s3://buyer/buyer/  1 changing hands" in edge(store, "groups")
    for words in ("move", "dev42"), ("enroll", "dev42", "--group", "seller"):
        assert "is changing hands" in refusal(store, *words)

    kill(d)
    d.line.down = False
    d.start()
    wait(lambda: status_of(d).get("below") == "buyer/buyer/dev42/")
    d.cut_off()
    assert d.status()["former_backlog"] == 1
    kill(d)
    d.start()
    d.give("after", b"new")
    d.put("seller/seller/dev42/unaware", b"new")
    following.send(d, 2, gps=2, pin=2)
    d.line.down = False
    d.reaches("done")

    kept = former.has(d)
    assert [text for name, text in kept.items() if "an old line" in text] and len(kept) == 3
    assert (kept["before"], len(kept["large"])) == ("old", 300_000)
    assert new.has(d) == {"after": "new", "unaware": "new"}
    assert [(r["n"], "gps" in r, "pin" in r) for r in former.readings() if "n" in r] == [(1, False, True)]
    assert [(r["n"], "gps" in r, "pin" in r) for r in new.readings()] == [(2, True, False)]
    shown = wait(lambda: d.flush() or "handover" not in (shown := d.shown())["settings"] and shown)
    assert "seller" not in shown["policy"] and "settings_ignored" not in shown["report"]
    assert "changed hands" in edge(store, "show", "dev42") and "changing" not in edge(store, "ls") + edge(store, "groups")
    wait(lambda: "device-changing-hands" not in cli(store, "status", "--json")[1])


def test_files_that_wait_for_the_spool_stay_too(store, customer, signer, tmp_path):
    former, new = customer("mill"), customer("farm")
    (tmp_path / "out").mkdir()
    d = Machine(former, "press", "--update-key", signer.public, "--hours", util.distant_hours(),
                "--watch", f"out={tmp_path}/out", "--max-bytes", "4MiB")
    kill(d)
    files = {f"out/{i}": str(i) * 1_500_000 for i in range(4)}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    new.takes(d, signer)
    d.start()
    wait(lambda: "waits for room" in d.status().get("handover_reason", ""))
    assert d.shown()["handover_state"] == "changing"
    d.reaches("done")
    d.flush()
    assert (former.has(d) == files, new.keys()) == (True, [])


def test_each_owner_follows_only_their_own_readings(store, customer, signer):
    former, new = customer("lessor", GATHER), customer("lessee", GATHER)
    d = Machine(former, "pump", "--update-key", signer.public)
    followers = [c.follow(name=c.name) for c in (former, new)]
    wrong = Owner(signer.folder / "pump")
    new.takes(d, wrong)
    assert "not signed by any key" in d.reaches("refused")["report"]["handover_reason"]
    wait(lambda: "device-handover-refused" in cli(store, "status", "--json")[1])
    wait(lambda: d.status().get("followed"))
    following.send(d, 1)
    followers[0].await_values(1)

    new.takes(d, signer)
    d.reaches("done")
    wait(lambda: d.status().get("followed"))
    following.send(d, 2)
    followers[1].await_values(2)
    assert new.keys() == []

    edge(store, "send", "--group", "lessee", "--key", signer.path, "--store", "s3://lessor/parcels/",
         "--recipient", edge_device.AGE)
    wait(lambda: d.flush() or d.status()["recipients"] == [edge_device.AGE])
    former.takes(d, signer)
    d.reaches("done")
    assert d.status()["recipients"] == [former.recipient]
    assert [f.values() for f in followers] == [[1], [2]]


def test_recordings_and_their_erasures_stay_the_former_owners(store, customer, signer):
    former, new = customer("taxis", KEEP), customer("vans", KEEP)
    d = Machine(former, "car", "--update-key", signer.public)

    def record(name, person):
        d.give("cam/" + name, name.encode(), x_godwit_duration="1ms", x_amz_meta_person=person)

    def erase(owner, person):
        time.sleep(0.2)  # Only their dates tell the order of a recording and an erasure.
        reply = store.raw().request("POST", path="/-/erasures",
                                    query={"bucket": owner.name, "field": "person", "value": person})
        return str(json.loads(reply.body)["id"])

    record("old-ann", "ann")
    record("old-bob", "bob")
    new.takes(d, signer)
    d.reaches("done")
    record("new-ann", "ann")
    record("new-bob", "bob")
    d.cut_off()
    number = erase(former, "ann")
    erase(new, "bob")
    assert "kept recordings: car" in cli(store, "erase", "show", number)[1]
    d.line.down = False
    wait(lambda: d.flush() or d.status()["kept_objects"] == 2)

    assert "former owner's bucket" in cli(store, "edge", "fetch", "car", "--since", "1h ago")[1]
    fetch(d)
    d.flush()
    assert (former.has(d), new.has(d)) == ({"cam/old-bob": "old-bob"}, {"cam/new-ann": "new-ann"})
    assert "older data to s3://taxis/taxis/car/" in edge(store, "show", "car")
    erase(former, "bob")
    wait(lambda: d.flush() or "taxis" not in d.shown()["policy"])


def test_a_pattern_reaches_the_recordings_in_a_former_place(store, customer, signer):
    former, new = customer("trams", KEEP), customer("ferries", KEEP)
    d = Machine(former, "tram", "--update-key", signer.public)
    for name in "front/old", "rear/old":
        d.give("cam/" + name, b"x", x_godwit_duration="1ms")
    new.takes(d, signer)
    d.reaches("done")
    d.give("cam/front/new", b"x", x_godwit_duration="1ms")
    assert "kept on 1 device" in cli(store, "erase", "s3://trams/trams/*/cam/front/", "--pattern", "--dry-run")[1]
    cli(store, "erase", "s3://trams/trams/*/cam/front/", "--pattern")
    wait(lambda: d.flush() or d.status()["kept_objects"] == 2)
    fetch(d)
    d.flush()
    assert (list(former.has(d)), list(new.has(d))) == (["cam/rear/old"], ["cam/front/new"])


def test_the_place_decides_when_the_cluster_decrypts(store, customer, signer):
    former = customer("first", terms=("--seal", "cluster"))
    customer("second", terms=("--seal", "cluster", "--write-only"))
    d = Machine(former, "meter", "--update-key", signer.public, "--hours", util.distant_hours())
    assert "go on delivering" in refusal(store, "move", "meter", "--group", "second")
    d.give("before", b"old")
    edge(store, "move", "meter", "--group", "second", "--key", signer.path)
    d.reaches("done")
    d.give("after", b"new")
    d.flush()
    assert former.keys() == ["first/meter/before"]
    assert store.s3.get_object(Bucket="second", Key="second/meter/after")["Body"].read() == b"new"


def test_no_enrolment_moves_a_former_owners_backlog(store, customer, signer):
    former, new = (customer(name, terms=("--seal", "cluster")) for name in ("cafe", "bar"))
    d = Machine(former, "till", "--update-key", signer.public, "--hours", util.distant_hours())
    d.give("takings", b"old")
    kill(d)
    edge(store, "move", "till", "--group", "bar", "--key", signer.path)
    d.start()
    wait(lambda: status_of(d).get("below") == "bar/bar/till/")
    moment = d.status()["handover_ms"]
    d.give("own", b"new")
    kill(d)
    edge(store, "revoke", "till")
    again = d.data, f"https://127.0.0.1:{store.port}", edge(store, "enroll", "till", "--group", "bar").split()[-1]
    for choice in ("--backlog", "move"), ():
        assert "1 objects of a former owner" in enroll(*again, *choice).stderr
    assert enroll(*again, "--backlog", "drop").returncode == 0
    d.start()
    d.flush()
    assert (former.keys(), new.keys()) == ([], ["bar/till/own"])
    assert d.status().get("handover_ms") == moment


def test_what_preceded_the_first_enrolment_stays_the_first_owners(store, customer, signer, tmp_path):
    former, new = (customer(name, terms=("--seal", "cluster")) for name in ("bakery", "deli"))
    d = Agent(tmp_path, "--hours", util.distant_hours())
    former.stack.callback(kill, d)
    d.put("this-device/takings", b"old")
    d.kill()

    def enrol(group, *flags):
        code = edge(store, "enroll", "oven", "--group", group).split()[-1]
        return enroll(d.data, f"https://127.0.0.1:{store.port}", code, *flags)

    assert enrol("bakery").returncode == 0
    edge(store, "move", "oven", "--group", "deli", "--key", signer.path)
    d.flags += "--update-key", signer.public
    d.arguments = lambda: Machine.arguments(d)
    d.start()
    wait(lambda: status_of(d).get("below") == "deli/deli/oven/")
    d.put("this-device/own", b"new")
    kill(d)
    edge(store, "revoke", "oven")
    assert "1 objects of a former owner" in enrol("deli").stderr
    assert enrol("deli", "--backlog", "drop").returncode == 0
    d.start()
    Machine.flush(d)
    assert (former.keys(), new.keys()) == ([], ["deli/oven/own"])


def test_fetches_outlast_a_handover_that_is_taken_back(customer, signer):
    former, new = customer("hearses", KEEP), customer("limousines", KEEP)
    d = Machine(former, "estate", "--update-key", signer.public)
    for name in "cam/a", "cam/b":
        d.give(name, b"old", x_godwit_duration="1ms")
    kill(d)
    before = fetch(d, prefix="cam/a")
    new.takes(d, signer)
    former.takes(d, signer)
    after = Fetch(d, former.employee()("POST devices/fetches", {
        "group": former.name, "prefix": "cam/b", "since_ms": now_ms() - 3600000, "until_ms": now_ms()})["id"])
    with contextlib.closing(Holder(d.store, d.data)) as holder:
        orders = json.loads(holder.ask("GET", "listen?wait=0")[1])["document"]
    assert (before.id in orders, after.id in orders) == (True, False)
    d.start()
    d.reaches("done")
    d.flush()
    assert [f.done()["delivered_objects"] for f in (before, after)] == [1, 1]


def test_an_order_that_the_agent_cannot_take_can_be_taken_back(store, customer, signer):
    former, new = customer("smithy", versioned=False), customer("foundry")
    with contextlib.closing(edge_device.Device(store, "anvil", "smithy", "--group", former.name,
                                                 "--prefix", "smithy/anvil/")) as d:
        def writes(number):
            return d.batch([Item(number, "smithy/anvil/state", b"x", "smithy")])[number] == edge_device.STORED

        assert writes(1)
        new.takes(d, signer)
        assert d.ask("POST", "report", json.dumps({"version": "0.8.0"}))[0] < 300
        assert not writes(2)
        former.takes(d, signer)
        assert writes(2)


@pytest.mark.parametrize("size", [10, 300_000])
def test_an_object_under_its_own_key_arrives_once_if_the_answer_is_lost(store, customer, signer, size):
    former, new = customer(f"loser{size}"), customer(f"winner{size}")
    d = Machine(former, f"mute{size}", "--update-key", signer.public, "--hours", util.distant_hours())
    d.give("state", b"0")
    d.flush()
    d.give("state", b"1" * size)
    new.takes(d, signer)

    def lose_answer(data):
        if len(former.keys()) > 1:
            d.line.down = True
            raise OSError
        return data

    d.line.change = lose_answer
    wait(lambda: d.command("flush") and d.line.down)
    kill(d)
    d.line.change, d.line.down = None, False
    d.start()
    d.reaches("done")
    d.flush()
    assert sorted(former.has(d).values()) == ["0", "1" * size]
    assert len(store.s3.list_object_versions(Bucket=former.name)["Versions"]) == 2


def fetch_the_past(d):
    """Records a minute in one fragment, and waits for a part of that as the command does."""
    began = now_ms()
    d.give(f"cam/{began}.m4s", FRAGMENT.encode(), x_godwit_duration="1m")
    return cli(d.store, "edge", "fetch", "--wait", "--id", fetch(d, since_ms=began - 20000, until_ms=began - 10000).id)


@pytest.mark.parametrize("name, policy", [("keeper", KEEP), ("sender", None)])
def test_the_new_owner_gets_an_initialization_segment(customer, signer, name, policy):
    former, new = customer(name, policy), customer(f"after-{name}", KEEP)
    d = Machine(former, name[:3], "--update-key", signer.public)
    d.give("cam/init.mp4", INIT.encode(), x_amz_meta_driver="ann")
    d.give("cam/unused/init.mp4", INIT.encode())
    new.takes(d, signer)
    d.reaches("done")
    code, said = fetch_the_past(d)
    assert code == 0, said
    found = new.has(d)
    assert (found.pop("cam/init.mp4", None), list(found.values())) == (INIT, [FRAGMENT])
    assert "driver" not in d.store.s3.head_object(Bucket=new.name, Key=f"{new.name}/{d.name}/cam/init.mp4")["Metadata"]


def test_a_fetch_fails_if_the_agent_has_no_initialization_segment(customer, signer):
    former, new = customer("depot", KEEP), customer("port", KEEP)
    d = Machine(former, "crane", "--update-key", signer.public)
    d.give("cam/init.mp4", INIT.encode())
    kill(d)
    new.takes(d, signer)
    d.start()
    d.reaches("done")
    code, said = fetch_the_past(d)
    assert code != 0 and "no initialization segment" in said.splitlines()[-1], said
    assert list(new.has(d).values()) == [FRAGMENT]


def test_a_customer_learns_nothing_of_the_other_owner(store, customer, signer):
    former, new = customer("hauler", KEEP), customer("courier", KEEP)
    seller, buyer = former.employee(), new.employee()
    d = Machine(former, "lorry", "--update-key", signer.public)
    d.give("cam/old", b"old", x_godwit_duration="1ms")
    recorded = wait(lambda: d.flush() or (rules := seller("GET devices/kept?name=lorry")["rules"]) and rules[0]["periods"])
    hours = {"since_ms": now_ms() - 3600000, "until_ms": now_ms() + 3600000}
    sellers = Fetch(d, seller("POST devices/fetches", {**hours, "group": "hauler", "prefix": "cam/n"})["id"])
    sellers.until(lambda p: p["state"] == "delivering")

    def is_hidden():
        kept = buyer("GET devices/kept?name=lorry")["rules"]
        shown = store.cli("edge", "show", "lorry", "--ca", store.tls_ca, text=True,
                          env=dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), buyer.keys))).stdout
        return (not re.search(f"hauler|{former.recipient}", buyer.ask("GET devices")[1] + shown) and
                all(period[0] >= recorded[0][1] for rule in kept for period in rule["periods"]))

    d.cut_off()
    new.takes(d, signer)
    assert is_hidden() and buyer("GET devices")["devices"][0]["handover_state"] == "changing"
    status, words = buyer.ask("POST devices/fetches", {**hours, "device": "lorry"})
    assert status == 412 and "is changing hands" in words
    d.line.down = False
    moment = d.reaches("done")["report"]["handover_ms"]
    d.give("cam/new", b"new", x_godwit_duration="1ms")
    assert (sellers.done()["delivered"], sellers.done()["missing"]) == ([], [list(hours.values())])
    assert is_hidden() and "s3://hauler/hauler/lorry/" in edge(store, "show", "lorry")

    status, words = buyer.ask("POST devices/fetches", {**hours, "device": "lorry", "until_ms": moment})
    assert status == 412 and "before lorry changed hands" in words
    own = [buyer("POST devices/fetches", {**hours, "until_ms": now_ms() + 2000, kind: name})["id"]
           for kind, name in (("device", "lorry"), ("group", "courier"))]
    for identifier in own:
        outcome = Fetch(d, identifier).done()
        assert outcome["delivered_objects"] == 1 and outcome["delivered"][0][0] >= moment
    assert (former.keys(), new.has(d)) == ([], {"cam/new": "new"})

    assert fetch(d).done()["delivered_objects"] == 2 and trigger(d).done()
    assert former.has(d) == {"cam/old": "old"}
    assert [f["id"] for f in buyer("GET devices/fetches")["fetches"]] == own[::-1]


def test_no_order_leaves_the_old_keys_in_use(store, customer, signer):
    former, new = customer("one"), customer("two")
    customer("open", terms=("--seal", "cluster"))
    customer("secret", terms=("--recipient", new.recipient, "--names", new.key))
    Machine(former, "keyless")
    d = Machine(former, "able", "--update-key", signer.public)
    edge(store, "enroll", "unborn", "--group", "one")
    key, to = ("--key", signer.path), ("--recipient", new.recipient)
    for name, group, more, reason in (
            ("able", "two", key, "--recipient is required"),
            ("able", "two", to, "--recipient needs --key"),
            ("able", "two", (*key, "--recipient", former.recipient), "must be all those of the group"),
            ("able", "two", (*key, *to, "--recipient", former.recipient), "must be all those of the group"),
            ("able", "open", key, "only an enrolment can change"),
            ("able", "secret", (*key, *to), "it seals names"),
            ("keyless", "two", (*key, *to), "has an update-key"),
            ("unborn", "two", (*key, *to), "is not enrolled")):
        assert reason in refusal(store, "move", name, "--group", group, *more)
    assert (d.shown()["handover_state"], d.shown()["settings"]["group"]) == ("none", "one")


def test_a_device_obeys_only_its_owners_latest_order(gateway, make_device, signer, tmp_path):
    post = Post(gateway)
    old_parcel = signed(signer, 5, {}, [edge_device.AGE])
    post.offer(old_parcel, {})
    d = make_device("--update-key", signer.public)
    wait(lambda: d.status()["recipients"] == [edge_device.AGE])
    buyer = util.run(GODWIT, "identity", "create", "--output", str(tmp_path / "buyer")).stdout.split()[-1]

    def answer_to(order, serial, by=signer):
        kill(d)
        offer(gateway, by, order, serial)
        d.start()
        return wait(lambda: serial in ((s := status_of(d)).get("handover_refused"), s.get("handover_serial")) and s)

    (tmp_path / "thief").mkdir()
    assert "not signed" in answer_to(order_for(d, 7, buyer), 7, Owner(tmp_path / "thief"))["handover_reason"]
    assert "another device" in answer_to(order_for(d, 7, buyer, key="0" * 64), 7)["handover_reason"]
    obstacle = pathlib.Path(d.data, "identity.new")
    obstacle.write_text("")
    failed = answer_to(order_for(d, 7, buyer), 7)
    assert "identity.new" in failed["handover_reason"] and failed["recipients"] == [edge_device.AGE]
    obstacle.unlink()
    assert answer_to(order_for(d, 7, buyer, bucket="inbox"), 7)["below"] == "inbox/b/"
    assert "not newer" in answer_to(order_for(d, 6, edge_device.AGE), 8)["handover_reason"]
    assert wait(lambda: (s := d.status()).get("parcel_serial") == 5 and s)["recipients"] == [buyer]
    kill(d)


class Holder(edge_device.Device):
    """Speaks to the store with the key of a machine, as whoever holds that machine can."""

    def __init__(self, store, data):
        self.server, self.folder, self._connection = store, os.path.join(data, "identity"), None

    def changes(self, bucket, key):
        """Tries each way to replace or delete the object, and returns those that the store has not refused."""
        period = self.server.s3.head_object(Bucket=bucket, Key=key)["Metadata"].get("godwit-recorded", "unknown")
        clip, path = {"x-amz-meta-godwit-recorded": period}, f"/{bucket}/{key}"
        with tarfile.open(fileobj=(archive := io.BytesIO()), mode="w") as tar:
            tar.addfile(tarfile.TarInfo(key))
        items = {"batch": Item(9001, key, b"x", bucket),
                 "batch with a clip": Item(9002, key, b"x", bucket, meta={"godwit-recorded": period}),
                 "batch with a deletion": Item(9003, key, bucket=bucket, flags=edge_device.DELETE)}
        requests = {"upload": ("PUT", path, b"x"), "upload of a clip": ("PUT", path, b"x", clip),
                    "upload with an empty period": ("PUT", path, b"x", dict.fromkeys(clip, "")),
                    "archive": ("PUT", path, archive.getvalue(), {**clip, "x-amz-meta-snowball-auto-extract": "true"}),
                    "deletion": ("DELETE", path)}
        with contextlib.closing(self):
            status, begun = self.ask("POST", path + "?uploads")[:2]
            if status == 200:
                upload = path + "?uploadId=" + re.search(rb"<UploadId>(.*)</UploadId>", begun)[1].decode()
                assert self.ask("PUT", upload + "&partNumber=1", b"x")[0] == 200
                requests["upload in parts"] = ("POST", upload, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"
                                               f"{hashlib.md5(b'x').hexdigest()}</ETag></Part></CompleteMultipartUpload>")
            return ([way for way, item in items.items() if self.batch([item])[item.sequence] == edge_device.STORED] +
                    [way for way, request in requests.items() if self.ask(*request)[0] not in (403, 412)])

    def close(self):
        self.disconnect()


@pytest.mark.parametrize("name, versioned", [("buses", False), ("trains", True)])
def test_from_the_order_on_a_device_only_adds_to_its_former_place(store, customer, signer, name, versioned):
    former, new = customer(name, KEEP, versioned=versioned), customer(f"after-{name}", KEEP)
    d = Machine(former, name[:3], "--update-key", signer.public)
    objects = {"cam/clip": "clip", "trip": "trip"}
    for key, text in objects.items():
        d.give(key, text.encode(), x_godwit_duration="1ms")
    fetch(d)
    wait(lambda: d.flush() or len(former.keys()) == 2)
    kill(d)
    new.takes(d, signer)
    for key in former.keys():
        assert Holder(store, d.data).changes(name, key) == []
    assert former.has(d) == objects
    with contextlib.closing(Holder(store, d.data)) as holder:
        late = Item(9010, f"{name}/{d.name}/late", b"x", name)
        assert [holder.batch([late])[9010] for _ in range(2)] == [edge_device.STORED, edge_device.REPEATED]


@pytest.mark.parametrize("name", ["signed", "unsigned"])
def test_a_backlog_that_reuses_keys_arrives_whole_and_replaces_nothing(store, customer, signer, name):
    former, new = customer(name, versioned=False), customer(f"after-{name}")
    d = Machine(former, name[:3], "--update-key", signer.public, "--hours", util.distant_hours())
    longest = "l" * (1023 - len(f"{name}/{d.name}/") - 28) + "é" * 14 + "l"
    delivered = {"state.json": "0", "large": "0", "gone": "0", longest: "0"}
    for key, text in delivered.items():
        d.give(urllib.parse.quote(key), text.encode())
    d.flush()
    d.cut_off()
    assert d.ask("DELETE", "/this-device/gone")[0] == 204
    backlog = [("state.json", "1"), ("state.json", "2"), ("large", "3" * 300_000), ("gone", "4"), (longest, "5")]
    for key, text in backlog:
        d.give(urllib.parse.quote(key), text.encode())
    new.takes(d, signer if name == "signed" else Owner(signer.folder / d.name))
    d.line.down = False
    d.reaches("done" if name == "signed" else "refused")
    d.flush()
    found = former.has(d)
    assert {key: found.pop(key, None) for key in delivered} == delivered
    assert sorted((text, key[:4]) for key, text in found.items()) == [(text, key[:4]) for key, text in backlog]
    assert wait(lambda: d.flush() or d.shown()["report"]["refused"]) == 1
    wait(lambda: re.search(f"DeleteObject.*{name}/{d.name}/gone", cli(store, "audit", "ls", "--bucket", name)[1]))
    assert (d.status()["set_aside_objects"], d.shown()["report"]["shed"], new.keys()) == (0, 0, [])


def test_a_handover_ends_the_former_owners_enrolment_code(store, customer, signer, tmp_path):
    former, new = customer("dairy"), customer("brewery")
    d = Machine(former, "tank", "--update-key", signer.public)
    code = edge(store, "enroll", "tank", "--group", "dairy").split()[-1]
    new.takes(d, signer)
    assert "not known" in enroll(tmp_path / "other", f"https://127.0.0.1:{store.port}", code).stderr
    d.reaches("done")


def test_a_new_enrolment_has_no_rights_at_a_former_place(store, customer, signer, tmp_path):
    former, new = customer("quarry"), customer("mine")
    d = Machine(former, "digger", "--update-key", signer.public)
    d.give("load", b"old")
    d.flush()
    kill(d)
    new.takes(d, signer)
    edge(store, "revoke", "digger")
    code = edge(store, "enroll", "--group", "mine", "--uses", "1").split()[-1]
    other = tmp_path / "other", f"https://127.0.0.1:{store.port}", code, "--name", "digger"
    assert "approve" in enroll(*other).stderr
    edge(store, "approve", "digger")
    assert enroll(*other).returncode == 0
    assert Holder(store, tmp_path / "other").changes("quarry", "quarry/digger/load") == []


def test_an_agent_that_knows_no_orders_keeps_the_former_policy(store, customer, signer):
    former, new = customer("clinic", {"redact": {"json": ["gps"]}}), customer("garage")
    with contextlib.closing(edge_device.Device(store, "scale", "clinic", "--group", former.name)) as d:
        new.takes(d, signer)
        for release, gets_policy in ("0.8.0", False), ("0.9.0", True):
            settings = json.loads(d.ask("GET", "settings", headers={"user-agent": f"godwit-edge/{release}"})[1])
            assert (settings["group"], "policy" in settings) == ("garage", gets_policy)
        edge(store, "send", "--group", "garage", "--key", signer.path, "--store", "s3://garage/parcels/",
             "--recipient", new.recipient)
        assert "it is changing hands" in edge(store, "send", "--group", "garage")
