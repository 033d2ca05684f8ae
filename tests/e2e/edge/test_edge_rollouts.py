"""Goal: a rollout reaches only its share, and no further device once it has halted.

Method: a real store, and simulated devices that report what the test says.
"""
import functools
import hashlib
import json

import pytest

from rig.edge.edge_device import AGE, Device, edge, tls_server
from rig.edge.edge_updates import ARCH, Owner, wait
from rig.edge.edge_agent import EDGE
from rig.wall_clock import WallClock

# In the order in which they join a share: at 1%, 33% and 99%.
NAMES = sorted((f"cam{i}" for i in range(40)), key=lambda name: hashlib.sha256(name.encode()).digest())
FIRST, SECOND, LAST = NAMES[0], NAMES[15], NAMES[-1]


class Group:
    def __init__(self, store):
        self.store = store
        edge(store, "group", "cams", "--bucket", "sensors", "--recipient", AGE)
        self.devices = {name: Device(store, name, "sensors", "--group", "cams") for name in (FIRST, SECOND, LAST)}
        for name in self.devices:
            self.report(name)

    def report(self, name, **members):
        """Returns the answer's header fields."""
        connection = self.devices[name].connect()
        connection.request("POST", "/-/edge/v1/report", json.dumps(
            {"version": "0.9.0", "arch": ARCH, "parcel": "none", **members}))
        answer = connection.getresponse()
        connection.close()
        assert answer.status == 204
        return answer.headers

    def obey(self, name, refuses=False):
        """Reports, fetches the policy, and reports again. Returns the policy."""
        self.report(name)
        signed = json.loads(self.devices[name].ask("GET", "settings")[1])["policy"]
        self.report(name, **{"policy_error": f"policy {signed['version']} refused: no"} if refuses
                    else {"policy_version": signed["version"]})
        return json.loads(signed["document"])["policy"]

    def run(self, *words):
        return edge(self.store, *words, "--group", "cams")

    def refusal(self, *words):
        out = self.store.cli("edge", *words, "--group", "cams", "--ca", self.store.tls_ca, check=False)
        assert out.returncode != 0
        return out.stderr.decode()

    def rollout(self):
        return json.loads(self.run("rollouts", "--json"))["rollouts"][0]

    def halted(self):
        return wait(lambda: (r := self.rollout())["state"] == "halted" and r)


@pytest.fixture
def group():
    with tls_server() as store:
        for bucket in "sensors", "releases":
            store.client().create_bucket(Bucket=bucket)
        made = Group(store)
        yield made
        for device in made.devices.values():
            device.close()


def test_a_policy_goes_out_in_steps_and_halts(group, tmp_path):
    def file(**policy):
        (tmp_path / "policy").write_text(json.dumps(policy, indent=1))
        return str(tmp_path / "policy")

    def rates():
        return [group.obey(name)["rate"] for name in group.devices]

    group.run("policy", "--set", file(rate="1M"))
    assert "running" in group.run("policy", "--merge", file(rate="2M"), "--share", "10")
    assert rates() == ["2M", "1M", "1M"]
    assert group.rollout().items() >= {"state": "done", "devices": 3, "selected": 1, "current": 1}.items()
    assert "share: is required" in group.refusal("policy", "--merge", file(zstd=True))
    edge(group.store, "group", "cams", "--bucket", "sensors", "--recipient", AGE)  # The rollout outlasts this.

    group.run("policy", "--share", "99")
    group.obey(SECOND, refuses=True)
    assert group.halted()["problems"] == [{"name": SECOND, "state": "failed", "reason": "policy 2 refused: no"}]
    assert group.obey(LAST)["rate"] == "1M" and group.rollout()["held"] == 1
    wait(lambda: b"the policy of the group cams" in group.store.cli("status", "--ca", group.store.tls_ca, check=False).stdout)
    assert "has halted" in group.refusal("policy", "--share", "100")
    assert "has halted" in group.refusal("policy", "--set", file(rate="2M"), "--share", "100")

    group.run("policy", "--share", "99")
    assert rates() == ["2M"] * 3
    group.run("policy", "--share", "0")
    assert rates() == ["1M"] * 3 and "no rollout" in group.run("rollouts")

    # A policy that has gone to all is the earlier one of the next, and needs no share to change.
    group.run("policy", "--set", file(rate="3M"), "--share", "100")
    group.run("policy", "--set", file(rate="4M"), "--share", "10")
    assert rates() == ["4M", "3M", "3M"]
    group.run("policy", "--share", "100")
    group.run("policy", "--merge", file(zstd=True))
    assert group.obey(LAST) == {"rate": "4M", "zstd": True}


@pytest.mark.parametrize("outage", ["of the server", "of its network"])
def test_silence_halts_a_rollout_unless_the_store_was_out_of_reach(group, tmp_path, outage):
    """A new device is overdue after 24 hours."""
    def state_after(hours):
        clock.set(hours * 3600)
        store.cli("job", "run", "devices", "--ca", store.tls_ca)
        return group.rollout()["state"]

    store, clock = group.store, WallClock(str(tmp_path))
    store.env |= clock.env()
    store.cli = functools.partial(store.cli, env=clock.env())
    store.restart()
    share, told = ("100", list(group.devices)) if outage == "of the server" else ("10", [FIRST])
    (tmp_path / "policy").write_text('{"rate": "1M"}')
    group.run("policy", "--set", str(tmp_path / "policy"), "--share", share)
    for name in told:
        group.obey(name)
    if outage == "of the server":
        store.stop()
        clock.set(48 * 3600)
        store.start()
    assert state_after(48) != "halted"
    group.report(LAST)
    assert [state_after(hours) == "halted" for hours in (77, 79)] == [False, True]
    assert (FIRST, "silent") in [(p["name"], p["state"]) for p in group.rollout()["problems"]]


def test_a_halted_parcel_reaches_no_further_device(group, tmp_path):
    send = "send", "--key", Owner(tmp_path).path, "--store", "s3://releases/", "--recipient", AGE, "--share"
    earlier = json.loads(group.run(*send, "100", "--json"))["parcel"]
    group.run(*send, "99")
    offer = group.report(FIRST)["x-godwit-parcel"]
    failure = {"parcel": "failed", "parcel_failed": int(offer.split()[0]), "parcel_error": "no"}
    group.report(FIRST, **failure)
    group.halted()
    assert group.report(FIRST, **failure)["x-godwit-parcel"] == offer
    assert group.report(LAST)["x-godwit-parcel"].endswith(earlier["sha256"])
    assert group.devices[LAST].ask("GET", f"parcel?sha256={earlier['sha256']}&offset=0&bytes=6") == (200, b"godwit")
    assert "has halted" in group.refusal("send", "--share", "100")

    # One that has halted on its way to all is not what the others get beside the next.
    group.run(*send, "100")
    group.report(FIRST, **{**failure, "parcel_failed": int(group.report(FIRST)["x-godwit-parcel"].split()[0])})
    group.halted()
    group.run(*send, "10")
    assert group.report(LAST)["x-godwit-parcel"] == "none"


def test_a_halted_update_ends_downloads_and_can_be_resumed(group, tmp_path):
    with open(EDGE, "rb") as program:
        group.store.client().put_object(Bucket="releases", Key="next", Body=Owner(tmp_path).sign(program.read(4096), "9.0"))
    update = "update", "--release", "s3://releases/next", "--share", "100"
    failure = {"update": "failed", "update_version": "9.0", "update_error": "rolled back"}
    group.run(*update)
    assert "9.0" in group.report(SECOND)["x-godwit-update"] and "9.0" in group.report(FIRST)["x-godwit-update"]
    group.report(FIRST, **failure)
    group.halted()
    assert "has halted" in group.run("update")
    assert group.report(SECOND, update="downloading", update_version="9.0")["x-godwit-update"] == "none"
    assert group.report(LAST)["x-godwit-update"] == "none"

    group.run(*update, "--tolerate", "50")
    for _ in range(2):
        group.report(FIRST, **failure)
    group.store.cli("job", "run", "devices", "--ca", group.store.tls_ca)
    assert "9.0" in group.report(LAST)["x-godwit-update"]
