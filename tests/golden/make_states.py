#!/usr/bin/env python3
"""Make state-NAME.tar.xz with the programs of the release that NAME ends with.

usage: tests/golden/make_states.py NAME...

Each is a small store in a state that only old releases could leave, and that the archive of a whole
release (make_release.py) lacks. tests/rig/releases/states.py opens them.

The files are records. Make them again only to cover more, never to make a test pass.
"""
import contextlib
import datetime
import json
import pathlib
import sys
import tempfile
from collections.abc import Callable
from typing import Any

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from rig import server  # noqa: E402
from rig.access.people import arn, made, policy_file, root_of, statement  # noqa: E402
from rig.events.receiver import Receiver  # noqa: E402
from rig.releases import released, states  # noqa: E402
from rig.releases.release import V0_2, V0_3, V0_4, V0_7, Release  # noqa: E402
from rig.releases.released import pattern  # noqa: E402
from rig.releases.states import State  # noqa: E402
from rig.remotes.linked import keys_of, versioned  # noqa: E402
from rig.s3.tasks import link, log, notify  # noqa: E402
from rig.storage.mirrored import fragments  # noqa: E402
from rig.storage.proofs import upload_part, with_packed_tables, zeroed_shards  # noqa: E402
from rig.util import MIB, eventually, md5  # noqa: E402

type Expect = dict[str, Any]
NO_MIRROR = ["--catalogue-mirror", "off"]  # A mirror is encrypted, so it cannot be packed.


def start_pair(s: State) -> None:
    for each in s.here, s.there:
        each.flags += NO_MIRROR
        each.start()
    s.add_remote("dr", s.there.endpoint)


def put_all(store: server.Server, bodies: dict[str, bytes]) -> dict[str, str]:
    """Fills the bucket `bkt`, and returns the MD5 of each object."""
    assert store.raw().request("PUT", "bkt").status == 200
    for key, body in bodies.items():
        assert store.raw().put("bkt", key, body).status == 200
    return {key: md5(body) for key, body in bodies.items()}


def tasks(s: State) -> Expect:
    """Tasks have no author. Three are root's. An intern replicates to a bucket that is not hers, and
    an account notifies a target that has no list of users."""
    s.here.start()
    s.there.start()
    s.add_remote("dr", s.there.endpoint)
    root = root_of(s.here)
    s.cli(f"event target add hook --url http://127.0.0.1:{states.HOOK_PORT}/")
    versioned(root, "payroll", "scratch", "logs")
    versioned(root_of(s.there), "payroll")
    intern = made(s.here, "user", "add", "intern", "--account", "root", "--policy", policy_file(
        s.here, statement("Allow", "s3:*", [arn("scratch"), arn("scratch/*")])))
    ann = made(s.here, "user", "add", "ann")
    versioned(ann, "anns", "later")
    hook = Receiver(states.HOOK_PORT)
    try:
        assert [link(root, "payroll", "dr"), notify(root, "payroll", "hook"), log(root, "payroll", "logs", ""),
                link(intern, "scratch", "dr", "payroll"), notify(ann, "anns", "hook")] == ["OK"] * 5
    finally:
        hook.stop()
    return {"intern": intern.keys[:2], "ann": ann.keys[:2]}


def remote(s: State) -> Expect:
    """`here` has linked, moved and tiered an object with `there`, whose identity it has not recorded."""
    start_pair(s)
    for each in s.here, s.there:
        each.client().create_bucket(Bucket="linked", ObjectLockEnabledForBucket=True)
        each.client().create_bucket(Bucket="tiered")
    s3, far = s.here.client(), s.there.client()
    far.create_bucket(Bucket="moved")
    far.put_object(Bucket="moved", Key="k", Body=b"x")
    s3.put_object(Bucket="linked", Key="k", Body=b"x")
    s.cli("link add linked dr")
    eventually(lambda: s3.head_object(Bucket="linked", Key="k").get("ReplicationStatus") == "COMPLETED", timeout=120)
    s.cli("link check linked")
    s.cli("move start dr moved")
    eventually(lambda: (move := s.ask("move status"))["state"] == "ready" and move["away_bytes"] == 0, timeout=120)
    s.cli("class add FAR --remote dr --bucket tiered")
    body = pattern(128 << 10, "tiered")
    s3.put_object(Bucket="tiered", Key="k", Body=body, StorageClass="FAR")
    eventually(lambda: s.ask("class ls")["classes"][0]["runs"], timeout=120)
    assert s.here.stop() == 0
    return {"tiered": md5(body)}


def erasures(s: State) -> Expect:
    """After a backup, ann was erased, and a hold has blocked the erasure of bob. That backup was then
    restored, and the store has not started since."""
    start_pair(s)
    s.add_remote("dr", s.here.endpoint, server=s.there)
    for each in s.here, s.there:
        each.client().create_bucket(Bucket="people", ObjectLockEnabledForBucket=True)
    s3 = s.here.client()
    held = s3.put_object(Bucket="people", Key="held", Body=b"x", Metadata={"person": "bob"},
                         ObjectLockLegalHoldStatus="ON")["VersionId"]
    for person in "ann", "bob", "cy", "di":
        s3.put_object(Bucket="people", Key=person, Body=b"x", Metadata={"person": person})
    s.cli("catalogue backup --output backup")
    s.cli("erase s3://people --subject person=ann --wait")
    s.attempt("erase s3://people --subject person=bob --wait")
    assert keys_of(root_of(s.here), "people") == ["cy", "di", "held"]
    assert s.here.stop() == 0
    s.cli("catalogue restore --data here --from backup --force")
    return {"held": held}


def stopped_link(s: State) -> None:
    versioned(root_of(s.here), "stopped")
    s.there.client().create_bucket(Bucket="stopped", ObjectLockEnabledForBucket=True)
    s.cli("link add stopped dr")
    eventually(lambda: s.is_settled("stopped"), timeout=120)
    (s.folder / "rules.json").write_text(json.dumps({"version": 1, "bucket": "stopped", "rules": [
        {"name": "keep", "retention": {"minimum": "1y", "mode": "governance"}}]}))
    s.cli("policy apply rules.json")
    s.here.client().put_object(Bucket="stopped", Key="later", Body=b"x")
    assert s.link("stopped")["owed"] == 0 and keys_of(root_of(s.there), "stopped") == []


def small_parts(s: State) -> str:
    for each in s.here, s.there:
        versioned(root_of(each), "parts")
    s.cli("link add parts dr")
    s3, where, parts = s.here.client(), {"Bucket": "parts", "Key": "k"}, [pattern(6000, n) for n in range(2)]
    where["UploadId"] = s3.create_multipart_upload(**where)["UploadId"]
    s3.complete_multipart_upload(**where, MultipartUpload={"Parts": [
        {"PartNumber": number, "ETag": s3.upload_part(**where, PartNumber=number, Body=part)["ETag"]}
        for number, part in enumerate(parts, 1)]})
    eventually(lambda: "EntityTooSmall" in s.link("parts")["trouble"], timeout=120)
    return md5(b"".join(parts))


def named_stores(s: State, stack: contextlib.ExitStack) -> dict[str, str]:
    versions = {}
    for (name, disguise, header), port in zip(states.DISGUISES, states.RELAY_PORTS):
        relay = stack.enter_context(disguise(s.there.port, port))
        relay.headers = relay.headers | {"server": header}
        for each in s.here, s.there:
            each.client().create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
        s.add_remote(name, relay.url, "--accept ids,times")
        s.cli(f"link add {name} {name}")
        for key in "kept", "erased":
            versions[name] = s.here.client().put_object(Bucket=name, Key=key, Body=b"x")["VersionId"]
        eventually(lambda: s.is_settled(name), timeout=120)
        assert keys_of(root_of(s.there), name) == ["erased", "kept"]
    return versions


def links(s: State) -> Expect:
    """A bucket's first retention rule has stopped its link, and another link fails for an object of
    small parts. Three more lead to stores that the release has judged by their header Server."""
    s.here.flags += ["--part-min", "1"]
    start_pair(s)
    stopped_link(s)
    with contextlib.ExitStack() as stack:
        expect = {"parts": small_parts(s), "erased": named_stores(s, stack)}
        assert s.here.stop() == 0
    return expect


def readings(s: State) -> Expect:
    """`godwit readings` has written the folder `table`."""
    s.here.flags += NO_MIRROR
    s.here.start()
    s.cli("mb sensors")
    line = json.dumps({"time": "2020-03-04T09:00:00.000Z", "key": "t/1", "value": 1}) + "\n"
    s.here.client().put_object(Bucket="sensors", Key="t/20200304T090000Z-0000000001.jsonl", Body=line)
    s.cli("readings s3://sensors --output table")
    return {}


def zero_parity(s: State) -> Expect:
    """Three chunks of 6+2+2 have global parity of zeros, one of them of an unfinished upload. Another
    has such parity rightly, because its data is zeros."""
    s.here.flags += ["--drives", "10", *states.LOCAL_GROUPS, *NO_MIRROR]
    with tempfile.TemporaryDirectory() as folder:
        s.here.env |= with_packed_tables(folder)
        objects = put_all(s.here.start(), {"first": pattern(MIB, 1), "short": pattern(100_000, 2),
                                           "second": pattern(MIB, 3), "zeros": bytes(MIB)})
        upload_part(s.here, "bkt", "unfinished", pattern(MIB, 4))
        eventually(lambda: s.ask("status")["redundancy"]["state"] == "complete")
        assert s.here.stop() == 0
    assert len(zeroed_shards([s.here.drive(n) for n in range(10)])) == 3 * 2 + 10
    return {"objects": objects}


def cluster(s: State) -> Expect:
    """A chunk of 6+2+2 has global parity of zeros. The drives have a mirror, and shares of the root key."""
    first, *others = s.members
    drives = [member.drive(n) for member in s.members for n in range(4)]

    def is_spread() -> bool:
        status = s.ask("status", first)["cluster"]
        return status["layout"]["moves_left"] == 0 and all(drive["slots"] for drive in status["drives"])

    def has_shares() -> bool:
        rounds = {tuple(fragments(drive, "key")) for drive in drives}
        return len(rounds) == 1 and len(rounds.pop()) == 1

    with tempfile.TemporaryDirectory() as folder:
        for member in s.members:
            member.env |= with_packed_tables(folder)
        first.start()
        for member in others:
            s.join(member)
        eventually(is_spread, timeout=120)
        objects = put_all(first, {"large": pattern(MIB, 1), "tiny": pattern(600, 2)})
        secret = pattern(600, 3)
        assert first.raw().put("bkt", "encrypted", secret, {"x-amz-server-side-encryption": "AES256"}).status == 200
        eventually(lambda: has_shares() and s.attempt("status", first).returncode == 0, timeout=120)
        for member in s.members:
            assert member.stop() == 0
    assert len(zeroed_shards(drives)) == 2
    return {"objects": objects | {"encrypted": md5(secret)}}


STATES: dict[str, tuple[Callable[[State], Expect], Release]] = {
    f"{make.__name__.replace('_', '-')}-{release.name}": (make, release) for make, release in (
        (tasks, V0_2), (remote, V0_3), (readings, V0_3), (erasures, V0_4), (links, V0_4), (cluster, V0_4),
        (zero_parity, V0_7))}


def main() -> None:
    if not sys.argv[1:] or not set(sys.argv[1:]) <= set(STATES):
        sys.exit(f"{__doc__}\nThe names are {', '.join(STATES)}.")
    for name in sys.argv[1:]:
        make, release = STATES[name]
        server.GODWIT = release.program()
        with tempfile.TemporaryDirectory() as made_in:
            folder = pathlib.Path(made_in)
            with states.state(folder) as s:
                (folder / "expect.json").write_text(json.dumps(make(s), indent=1))
            released.pack(folder, sorted(path.name for path in folder.iterdir()), states.archive(name))
    soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
    print(f'Set CLOCK = "{soon:%Y-%m-%dT%H:%M}:00Z" in the files that open them, in tests/e2e/releases.')


if __name__ == "__main__":
    main()
