"""Goal: a download arrives whole, whatever becomes of its object meanwhile. The bytes that it
keeps hold up no other garbage, no erasure and no write.

Method: garbage is due at once. A download is left open until newer garbage has been collected."""
import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from rig import small_disk
from rig.remotes.vault import Vault
from rig.server import Server
from rig.storage.long_reads import QUICK_COLLECTION, SIZE, Download, await_collection, garbage, put_parts
from rig.storage.sharing import explain
from rig.util import MIB, blob, eventually

# A download that a test keeps waiting must not be cut for its rate.
FLAGS = (*QUICK_COLLECTION, "--body-rate", "0", "--part-min", "1KiB")

make_disk = small_disk.make_disk  # a fixture
BODY = blob(SIZE)
ENCRYPTED = [("x-amz-server-side-encryption", "AES256")]


def with_bucket(s):
    assert s.raw().request("PUT", "bkt").status == 200
    return s, s.raw()


def begin_download(raw, key="k", body=BODY):
    assert raw.put("bkt", key, body).status == 200
    return Download(raw, key)


def erasure(s):
    return json.loads(s.raw().request("GET", path="/-/erasures").body)["erasures"][-1]


def test_an_overwritten_object_arrives_and_takes_no_quota(make_server):
    s, raw = with_bucket(make_server(*FLAGS))
    s.cli("limit", "set", "s3://bkt", "--bytes", "40MiB")
    download = begin_download(raw)
    assert raw.put("bkt", "k", b"new").status == 200
    await_collection(raw, pinned=1)
    assert raw.put("bkt", "other", BODY).status == 200
    assert download.yields(BODY)
    await_collection(raw, pinned=0)


def test_an_object_of_parts_is_never_missing_while_it_is_overwritten(make_server):
    """Its parts leave the catalogue at once, also between a read of its row and that of a part."""
    s, raw = with_bucket(make_server(*FLAGS))

    def overwrite(times):
        for _ in range(times):
            put_parts(raw, "k", [b"x"], ENCRYPTED)

    def read(query):
        reader, statuses = s.raw(), set()
        while not (statuses and writing.done()):
            statuses.add(reader.request("GET", "bkt", "k", query=query).status)
        return statuses

    overwrite(1)
    with ThreadPoolExecutor(7) as pool:
        writing = pool.submit(overwrite, 100)
        statuses = set().union(*pool.map(read, [{}, {"partNumber": "1"}] * 3))
    writing.result()
    assert statuses - {503} == {200, 206}


@pytest.mark.parametrize("headers, runs", [((), 2), (ENCRYPTED, 3)], ids=["plain", "encrypted"])
def test_a_range_keeps_its_parts_and_no_others(make_server, headers, runs):
    _, raw = with_bucket(make_server(*FLAGS))
    parts = [blob(MIB, 1), BODY, blob(2000, 2), blob(MIB, 3), blob(MIB, 4)]  # a small plain part has no run
    put_parts(raw, "k", parts, headers)
    first, last = MIB + 7, MIB + SIZE + 9000
    download = Download(raw, "k", [("range", f"bytes={first}-{last}")])
    assert raw.delete("bkt", "k").status == 204
    await_collection(raw, pinned=runs)
    assert download.yields(b"".join(parts)[first:last + 1])


def test_more_than_a_batch_of_pinned_parts_holds_up_no_other_garbage(make_server):
    _, raw = with_bucket(make_server(*FLAGS, "--partitions", "2"))
    parts = [BODY] + [blob(5000, n) for n in range(1010)]
    put_parts(raw, "k", parts)
    download = Download(raw, "k")
    assert raw.delete("bkt", "k").status == 204
    await_collection(raw, pinned=len(parts))
    assert download.yields(b"".join(parts))
    await_collection(raw, pinned=0)


def test_a_stalled_download_loses_its_bytes(make_server):
    _, raw = with_bucket(make_server("--gc-delay", "0s", "--gc-interval", "50ms", "--body-timeout", "1s"))
    download = begin_download(raw)
    assert raw.delete("bkt", "k").status == 204
    await_collection(raw, pinned=0)
    assert not download.yields(BODY)


def test_an_erasure_overrides_pins_and_a_recoded_object_still_arrives(make_server):
    s, raw = with_bucket(make_server(*FLAGS))
    erased = begin_download(raw, "erased")
    assert raw.delete("bkt", "erased").status == 204
    assert raw.put("bkt", "k", BODY, headers=ENCRYPTED).status == 200
    recoded = Download(raw, "k")
    s.cli("bucket", "set", "bkt", "--ec", "3+2")
    eventually(lambda: explain(s, "k")["chunks"][0]["ec"] == "3+2", timeout=120, what="recoding")
    await_collection(raw, pinned=2)
    s.cli("erase", "s3://bkt/erased", "--recursive")
    eventually(lambda: erasure(s)["clean"], timeout=120, what="the receipt")
    assert garbage(raw) == 0
    assert not erased.yields(BODY)
    assert recoded.yields(BODY)


def test_a_receipt_does_not_wait_for_a_read_that_has_outlasted_the_delay(make_server):
    s, raw = with_bucket(make_server("--gc-delay", "1500ms", *FLAGS[2:]))
    download = begin_download(raw)
    assert raw.delete("bkt", "k").status == 204
    await_collection(raw, pinned=1)
    s.cli("erase", "s3://bkt/k", "--recursive")
    seen = []
    eventually(lambda: seen.append(erasure(s)) or seen[-1]["clean"], timeout=120, every=0.05, what="the receipt")
    assert not any("being read" in state["waiting"] for state in seen)
    assert not download.yields(BODY)


@pytest.fixture
def vault():
    made = Vault()
    yield made
    made.close()


def test_bytes_stay_on_the_drives_and_at_the_remote_of_a_class(make_server, tmp_path, vault):
    s, raw = with_bucket(make_server(*FLAGS, "--lifecycle-interval", "100ms"))
    (tmp_path / "secret").write_text("any-secret")
    s.cli("remote", "add", "far", "--url", vault.url, "--access-key", "any-key",
          "--secret-file", str(tmp_path / "secret"), "--accept", "ids,times")
    s.cli("class", "add", "VAULT", "--remote", "far", "--bucket", "vault", "--keep", "0")
    s.cli("job", "pause", "transition")
    for key, body in ("k", BODY), ("other", blob(MIB)):
        assert raw.put("bkt", key, body, headers=[("x-amz-storage-class", "VAULT")]).status == 200
    from_drives = Download(raw, "k")
    s.cli("job", "resume", "transition")
    eventually(lambda: explain(s, "k")["away"] and explain(s, "other")["away"], timeout=120, what="tiering")
    from_remote = Download(raw, "k")
    pieces = len(vault.objects)
    for key in "k", "other":
        assert raw.delete("bkt", key).status == 204
    eventually(lambda: len(vault.objects) < pieces, timeout=120, what="a deletion at the remote")
    await_collection(raw, pinned=1)
    assert from_drives.yields(BODY)
    assert from_remote.yields(BODY)
    eventually(lambda: not vault.objects, timeout=120, what="an empty remote")


def test_pinned_bytes_go_before_a_write_is_refused(make_disk):
    disk = make_disk(320)
    s = Server(data=os.path.join(disk.path, "data"), flags=[*FLAGS, "--segment-bytes", "4MiB", "--reserve", "16MiB"])
    try:
        _, raw = with_bucket(s)
        download = begin_download(raw, body=BODY * 2)
        assert raw.delete("bkt", "k").status == 204
        await_collection(raw, pinned=1)
        too_much = disk.free() * 2 // 3  # with its parity, this needs the reserve too
        assert raw.put("bkt", "new", bytes(too_much)).status == 200
        assert not download.yields(BODY * 2)
        assert "still being read" in s.log()
    finally:
        s.close()
