"""Goal: any four of six drives bring back all that a server has acknowledged, after its
data folder is lost, and one drive reveals nothing. P1, P3, P8.

Method: the server is killed right after a write, and folders are deleted."""
import base64
import contextlib
import itertools
import json
import os
import pathlib
import shutil
import sqlite3

import pytest

from rig.storage.advised import diagnose
from rig.storage.damage import fold
from rig.storage.following import moment
from rig.storage.mirrored import NO_HISTORY, NO_MIRROR, Mirrored, await_one_base, mirror_bytes, fragments
from rig.storage.mistakes import alarms, assert_has, copy_folder, fill, frozen, replace_folder, status
from rig.server import free_port, run_godwit
from rig.storage.traces import files_holding
from rig.util import MIB, blob, eventually, refused
from rig.wall_clock import WallClock

SSE = {"x-amz-server-side-encryption": "AES256"}


@pytest.fixture
def store(tmp):
    made = []

    def make(*flags, **more):
        s = Mirrored(f"{tmp}/{len(made)}", *flags, **more)
        made.append(s)
        if s.alive():
            assert s.raw().request("PUT", "bkt").status == 200
        return s

    yield make
    for s in made:
        s.close()


def fill_all_sizes(s, prefix):
    return {**fill(s, f"{prefix}-large", 1), **fill(s, f"{prefix}-sse", 1, 9000, headers=SSE),
            **fill(s, f"{prefix}-tiny", 2, 700)}


def refusal(s):
    with pytest.raises(AssertionError) as error:
        s.start()
    assert not os.path.exists(f"{s.data}/meta")
    return str(error.value).splitlines()[-1]


def restore(s, *more):
    return run_godwit("catalogue", "restore", "--data", s.data, "--from-drives", *more)


def root_key(s):
    return pathlib.Path(s.data, "master.key").read_text()


def test_users_versions_and_locks_come_back(store):
    s = store("--partitions", "2")
    s3, root = s.client(), s.credentials
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    versions = [s3.put_object(Bucket="locked", Key="k", Body=body)["VersionId"]
                for body in (b"first", b"second")]
    s3.put_object_legal_hold(Bucket="locked", Key="k", VersionId=versions[0],
                             LegalHold={"Status": "ON"})
    policy = json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
        "Resource": "arn:aws:s3:::bkt/last*"}]})
    s3.put_bucket_policy(Bucket="bkt", Policy=policy)
    ann = json.loads(s.cli("user", "add", "ann", "--json").stdout)
    bodies = fill_all_sizes(s, "last")
    s.lose(0, 3)
    s.drives.reverse()
    s.start()

    assert s.credentials == root
    assert_has(s, bodies)
    assert s3.get_object(Bucket="locked", Key="k", VersionId=versions[0])["Body"].read() == b"first"
    with refused(403):
        s3.delete_object(Bucket="locked", Key="k", VersionId=versions[0])
    assert s.raw().request("GET", "bkt", "last-tiny0", sign=False).status == 200
    as_ann = s.client(ann["access_key"], ann["secret_key"])
    assert as_ann.get_object(Bucket="bkt", Key="last-tiny0")["ContentLength"] == 700
    assert s3.put_object(Bucket="locked", Key="k", Body=b"")["VersionId"] not in versions
    assert "catalogue-restored" in alarms(s) and "undone" not in s.log(1000)
    s.resume()


@pytest.mark.parametrize("pace", ("auto", "wait"))
def test_any_two_drives_may_be_lost_too(store, pace):
    s = store("--catalogue-mirror", pace)
    assert status(s)["mirror"]["waits"] == (pace == "wait")
    assert ("writes wait for the drives" if pace == "wait" else
            "follow within a second (all folders are on one disk)") in s.cli(
                "status", text=True).stdout
    bodies = fill_all_sizes(s, "early")
    s.restart(kill=True)
    bodies |= fill(s, "late", 2, 100)
    acknowledged = status(s)["catalogue"]["applied_index"]
    s.lose()
    for kept in itertools.combinations(s.drives, 4):
        said = restore(s, *(word for drive in kept for word in ("--drive", drive)))
        assert said.returncode == 0 and "undone" not in said.stdout, said
        assert int(said.stdout.split("log entry ")[1].split(".")[0]) >= acknowledged
        shutil.rmtree(s.data)
    assert_has(s.start(), bodies)


def test_three_drives_bring_back_nothing_and_lose_nothing(store, tmp):
    s = store()
    bodies = fill_all_sizes(s, "k")
    copy_folder(s.drives[2], f"{tmp}/found")
    s.lose(0, 1, 2)
    assert "4 of its 6 drives are needed, but only 3" in refusal(s)
    replace_folder(f"{tmp}/found", s.drives[2])
    assert_has(s.start(), bodies)


def test_damage_in_different_places_of_all_drives_is_mended(store):
    s = store()
    bodies = fill(s, "tiny", 60, 4000)
    s.lose()
    for i, drive in enumerate(s.drives):
        path = pathlib.Path(drive, "catalogue", fragments(drive, "journal")[-1])
        content = bytearray(path.read_bytes())
        content[len(content) * (i + 1) // 8] ^= 1
        path.write_bytes(content)
    assert_has(s.start(), bodies)


def test_one_drive_reveals_no_name_and_no_key(store):
    s = store()
    fill(s, "a-telling-name", 1)
    tiny = fill(s, "tiny", 1, 500)["tiny0"]
    key = root_key(s).strip()
    secrets = [b"a-telling-name", tiny[:32], key.encode(), bytes.fromhex(key),
               base64.b64encode(bytes.fromhex(key)), s.credentials[1].encode()]
    assert s.stop() == 0
    assert files_holding(s.data, secrets[:1]) and mirror_bytes(s.drives) > 0
    assert [files_holding(drive, secrets) for drive in s.drives] == [set()] * 6


def test_a_provided_root_key_is_not_stored_and_is_asked_for(store, tmp):
    pathlib.Path(tmp, "right").write_text(blob(32, 1).hex() + "\n")
    pathlib.Path(tmp, "wrong").write_text(blob(32, 2).hex() + "\n")
    s = store("--master-key", f"{tmp}/right")
    bodies = fill_all_sizes(s, "k")
    assert "the root key is not on the drives" in s.cli("status", text=True).stdout
    assert [fragments(drive, "key") for drive in s.drives] == [[]] * 6
    s.lose(5)
    for s.more in [], ["--master-key", f"{tmp}/wrong"]:
        assert "needs the store's root key" in refusal(s)
    s.more = ["--master-key", f"{tmp}/right"]
    assert_has(s.start(), bodies)
    assert not os.path.exists(f"{s.data}/master.key")


def test_shares_end_when_the_operator_takes_the_key_over(store, tmp):
    s = store()
    s.stop()
    shutil.move(f"{s.data}/master.key", f"{tmp}/key")
    s.more = ["--master-key", f"{tmp}/key"]
    s.start()
    eventually(lambda: not any(fragments(drive, "key") for drive in s.drives))


def test_a_lost_root_key_comes_back(store):
    s = store()
    bodies, key = fill_all_sizes(s, "k"), root_key(s)
    s.stop()
    os.unlink(f"{s.data}/master.key")
    assert_has(s.start(), bodies)
    assert root_key(s) == key


def test_a_new_root_key_is_on_the_drives_at_once_and_the_old_one_goes(store):
    s = store()
    bodies, old = fill_all_sizes(s, "before"), await_one_base(s)
    s.cli("kms", "root", "rotate")
    s.cli("kms", "root", "rotate")
    bodies |= fill_all_sizes(s, "after")
    s.lose(1, 2)
    assert_has(s.start(), bodies)
    s.resume()
    mark = old.split("-")[-1]
    eventually(lambda: not any(mark in name for d in s.drives for name in fragments(d)))
    s.lose(3, 4)
    assert_has(s.start(), bodies)


def test_a_drive_that_left_is_of_no_use_and_its_successor_is(store, tmp):
    s = store(*NO_HISTORY)
    bodies, base = fill_all_sizes(s, "k"), await_one_base(s)
    shutil.move(s.drives[0], f"{tmp}/left")
    os.mkdir(s.drives[0])
    await_one_base(s, other_than=[base])
    assert not set(fragments(f"{tmp}/left")) & set(fragments(s.drives[1]))
    s.await_well()
    s.lose(4, 5)
    assert_has(s.start(), bodies)


def test_an_erasure_reaches_the_mirror_before_its_receipt(store):
    s = store("--gc-delay", "7d")
    kept, secret = fill_all_sizes(s, "k"), fill(s, "ann", 1, 900)["ann0"]
    before = {name for kind in ("base", "journal") for name in fragments(s.drives[0], kind)}
    s.cli("erase", "s3://bkt/ann0", "--reason", "asked")
    eventually(lambda: s.cli("receipt", "get", "1", check=False).returncode == 0, timeout=120)
    s.lose()
    assert not before & {name for drive in s.drives for name in fragments(drive)}
    assert_has(s.start(), kept)
    assert not files_holding(s.data, [secret[:32]])


def test_a_rollback_is_noticed_without_the_marks_and_undone_from_the_drives(store, tmp):
    s = store()
    bodies = fill_all_sizes(s, "old")
    s.stop()
    copy_folder(s.data, f"{tmp}/old")
    marks = {path: path.read_bytes() for path in (pathlib.Path(d, "history") for d in s.drives)}
    bodies |= fill_all_sizes(s.start(), "new")
    s.kill9()
    replace_folder(f"{tmp}/old", s.data)
    for path, content in marks.items():
        path.write_bytes(content)
    mirror = [fragments(drive) for drive in s.drives]

    assert "catalogue-rolled-back" in alarms(s.start())
    assert s.raw().put("bkt", "more", b"").status == 503
    s.stop()
    assert [fragments(drive) for drive in s.drives] == mirror
    assert "--force" in restore(s).stderr
    assert restore(s, "--force").returncode == 0
    assert_has(s.start(), bodies)


def test_the_mirror_outlives_a_restore_from_an_old_backup(store, tmp):
    s = store(*NO_HISTORY)
    s.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    fill(s, "late", 1, 100)
    base = await_one_base(s)
    s.stop()
    assert run_godwit("catalogue", "restore", "--data", s.data, "--from", f"{tmp}/backup",
                      "--force").returncode == 0
    s.start().restart()
    assert all(len(fragments(d, "base")) == 2 and base in fragments(d) for d in s.drives)
    s.resume()
    await_one_base(s, other_than=[base])


def test_a_restore_from_a_backup_points_to_the_mirror(store, tmp):
    s = store()
    s.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    bodies = fill_all_sizes(s, "late")
    s.stop()
    shutil.rmtree(f"{s.data}/meta")
    said = run_godwit("catalogue", "restore", "--data", s.data, "--from", f"{tmp}/backup")
    assert "with --from-drives --force before you start" in said.stdout
    assert restore(s, "--force").returncode == 0
    assert_has(s.start(), bodies)


def test_drives_in_use_and_those_of_two_stores_are_refused(store, tmp):
    s, other = store(), store(start=False)
    own, other.drives = other.drives, s.drives
    assert "a running server uses this drive" in refusal(other)
    other.drives = own
    other.start().lose()
    s.stop()
    other.drives[5] = s.drives[5]
    assert "belong to different stores" in refusal(other)


def test_overwrites_do_not_fill_the_drives(store):
    s = store(*NO_HISTORY)
    base, raw = await_one_base(s), s.raw()
    connection = raw.connect()
    for i in range(30_000):
        body = b"%08d" % i * 512
        assert raw.request("PUT", "bkt", "k", body=body, connection=connection).status == 200
        if i % 100 == 0 and base not in fragments(s.drives[0]):
            break
    await_one_base(s, other_than=[base])
    sizes = status(s)["catalogue"]
    # What was written while that base was made may call for another.
    eventually(lambda: mirror_bytes(s.drives) < 4 * sizes["database_bytes"] + 6 * MIB)
    s.lose(2, 3)
    assert_has(s.start(), {"k": body})


def test_a_clean_restart_keeps_the_base(store):
    s = store()
    base = await_one_base(s)
    bodies = fill_all_sizes(s, "k")
    s.restart().restart()
    assert await_one_base(s) == base
    s.lose(0, 5)
    assert_has(s.start(), bodies)


def test_drives_that_take_no_mirror_raise_an_alarm_until_they_do(store):
    s = store(*NO_HISTORY)
    with frozen(s):
        for drive in s.drives[:3]:
            os.rename(f"{drive}/catalogue", f"{drive}/moved")
            os.symlink("nowhere", f"{drive}/catalogue")
    eventually(lambda: "catalogue-mirror" in alarms(s))
    bodies = fill_all_sizes(s, "k")
    assert s.cli("status", check=False).returncode == 1
    for drive in s.drives[:3]:
        os.unlink(f"{drive}/catalogue")
    await_one_base(s)
    s.lose(3, 4)
    assert_has(s.start(), bodies)


def test_the_mirror_can_be_turned_off_and_on(store):
    s = store()
    s.more = list(NO_MIRROR)
    bodies = fill_all_sizes(s.restart(), "k")
    eventually(lambda: mirror_bytes(s.drives) == 0)
    assert "Mirror     none: --catalogue-mirror is off" in s.cli("status", text=True).stdout
    s.more = []
    s.restart().lose(1, 4)
    assert_has(s.start(), bodies)
    said = run_godwit("server", "--data", s.data, "--catalogue-mirror", "yes")
    assert "catalogue-mirror: yes is not auto, wait, follow or off" in said.stderr


def test_the_only_server_of_a_cluster_comes_back_by_command(store):
    s = store("--cluster", f"127.0.0.1:{free_port()}")
    bodies = fill_all_sizes(s, "k")
    s.lose(1, 2)
    drives = [word for drive in s.drives for word in ("--drive", drive)]
    for options in (s.more, []):  # also if --cluster is forgotten
        said = run_godwit("server", "--data", s.data, "--listen", "127.0.0.1:0", *drives, *options)
        assert said.returncode == 1 and "--from-drives" in said.stderr, said
    for more in ([], ["--other-drive", s.drives[0]]):  # the list of the drives was in the folder
        said = restore(s, "--yes", *more)
        assert said.returncode == 1 and "each of them with --drive" in said.stderr, said
    said = run_godwit("diagnose", "--data", s.data)
    assert "have no mirror" not in said.stdout + said.stderr, said
    said = run_godwit("catalogue", "restore", "--data", s.data, "--from-drives", "--yes", *drives)
    assert said.returncode == 0, said
    assert_has(s.start(), bodies)
    s.resume()


def test_a_mistaken_removal_is_undone_from_the_drives(store):
    s = store("--gc-delay", "1h")
    bodies = fill_all_sizes(s, "k")
    before = moment()
    s.cli("rm", "-r", "s3://bkt")
    s.stop()
    back = ("catalogue", "restore", "--data", s.data, "--force", "--until")
    assert "the mirror goes back only to" in run_godwit(*back, "30m ago").stderr
    assert "This is the oldest one" in run_godwit(*back, "30m ago", "--incomplete", "--dry-run").stdout
    said = run_godwit(*back, before)
    assert said.returncode == 0, said
    assert_has(s.start(), bodies)


def test_a_new_base_leaves_the_way_back_to_deleted_data_with_the_default_delay(store):
    s = store("--partitions", "1")
    base, bodies = await_one_base(s), fill(s, "k", 2, 700)  # which leave no garbage on the drives
    before = moment()
    s.cli("rm", "-r", "s3://bkt")
    with frozen(s):
        shutil.rmtree(f"{s.drives[5]}/catalogue")
    eventually(lambda: set(fragments(s.drives[5], "base")) - {base})
    s.cli("job", "run", "mirror", "--wait")
    s.await_well()
    s.stop()
    said = restore(s, "--force", "--until", before)
    assert said.returncode == 0, said
    assert_has(s.start(), bodies)


def write_base(s):
    """Starts a stopped server so that it writes a new base."""
    known = set(fragments(s.drives[0], "base"))
    shutil.rmtree(f"{s.drives[5]}/catalogue")
    s.start()
    eventually(lambda: {name for name in fragments(s.drives[0], "base") if "." not in name} - known)


def test_a_base_from_a_clock_that_is_behind_does_not_pass_for_an_earlier_state(store, tmp):
    s, clock = store("--gc-delay", "5m", "--partitions", "2"), WallClock(tmp)
    s.await_well()
    bodies = fill(s, "k", 2)
    before = moment()
    s.cli("rm", "-r", "s3://bkt")
    s.stop()
    s.env = clock.env()
    clock.set(-600)
    write_base(s)
    s.stop()
    s.env = {}
    s.start().cli("job", "run", "mirror", "--wait")  # which must keep the older base
    s.stop()
    said = restore(s, "--force", "--until", before)
    assert said.returncode == 1 and "clock that was set back" in said.stderr, said
    assert said.stderr.endswith("use only the mirrors of other servers\n")
    said = restore(s, "--force", "--until", before, "--incomplete")
    assert said.returncode == 0 and "clock was wrong" in said.stdout, said
    assert_has(s.start(), bodies)


@pytest.mark.parametrize("days, more", [(1, ["--incomplete"]), (365, [])])
def test_a_clock_that_was_ahead_leaves_the_way_back_to_later_moments(store, tmp, days, more):
    s, clock = store("--gc-delay", "1h", "--partitions", "1", start=False), WallClock(tmp)
    s.env = clock.env()
    clock.set(days * 86400)
    s.start().stop()
    s.env = {}
    write_base(s)
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k", 2)
    before = moment()
    s.cli("rm", "-r", "s3://bkt")
    s.stop()
    said = restore(s, "--force", "--until", before, *more)
    assert said.returncode == 0, said
    assert_has(s.start(), bodies)


def test_earlier_states_are_rebuilt_on_new_drives(store):
    s = store("--gc-delay", "1h", "--partitions", "1")
    s.await_well()
    window = eventually(lambda: status(s)["mirror"].get("window"))
    bodies = fill(s, "k", 2, 100)
    before = moment()
    s.cli("rm", "-r", "s3://bkt")
    first = fragments(s.drives[0], "base")[0]
    for drive in s.drives[:3]:
        s.stop()
        shutil.rmtree(f"{drive}/catalogue")
        s.start()
        eventually(lambda: fragments(drive, "base")[:1] == [first] and
                   fragments(drive, "journal") == fragments(s.drives[5], "journal"))
    eventually(lambda: status(s)["mirror"].get("window") == window)
    assert b"goes back to" in s.cli("status", check=False).stdout
    s.stop()
    for drive in s.drives[4:]:  # so that all three rebuilt fragments are needed
        shutil.rmtree(f"{drive}/catalogue")
    said = restore(s, "--force", "--until", before)
    assert said.returncode == 0, said
    assert_has(s.start(), bodies)


def test_a_state_from_before_an_erasure_is_not_rebuilt(store, tmp):
    s = store("--gc-delay", "1h", "--partitions", "1", drives=3)  # so each drive has a whole copy
    s.await_well()
    fill(s, "ann", 1, 100)
    with frozen(s):
        copy_folder(f"{s.drives[2]}/catalogue", f"{tmp}/before")
    erased = {name for name in os.listdir(f"{tmp}/before") if name.startswith(("base", "journal"))}
    s.cli("erase", "s3://bkt/ann0", "--wait")
    s.stop()
    later = fragments(s.drives[0], "base")[0]
    shutil.rmtree(f"{s.drives[0]}/catalogue")
    for name in erased:  # as on a disk that the erasure could not wipe
        shutil.copy(f"{tmp}/before/{name}", f"{s.drives[2]}/catalogue")
    s.start()
    eventually(lambda: later in fragments(s.drives[0]))
    s.cli("job", "run", "mirror", "--wait")
    assert erased and not erased & {name for drive in s.drives[:2] for name in fragments(drive)}


def test_a_gap_in_the_mirror_is_shown_and_refused(store):
    s = store("--gc-delay", "1h", "--partitions", "1")
    s.await_well()
    journals = set(fragments(s.drives[0], "journal"))
    s.restart().await_well()
    fill(s, "missed", 1, 100)
    in_gap = moment()
    s.stop()
    for drive in s.drives:
        for name in set(fragments(drive, "journal")) - journals:
            pathlib.Path(drive, "catalogue", name).unlink()
        os.truncate(f"{drive}/catalogue/{max(journals)}", 128)
    s.start().await_well()
    window = eventually(lambda: status(s)["mirror"].get("window"))
    assert window["oldest_ms"] < window["unbroken_ms"]
    s.stop()
    assert "has a gap" in restore(s, "--force", "--until", in_gap).stderr


def test_a_rotation_of_the_root_key_ends_the_history_and_says_so(store):
    s = store("--gc-delay", "1h")
    before = moment()
    assert b"the mirror's history ends" in s.cli("kms", "root", "rotate").stderr
    eventually(lambda: b"on disk: none" in s.cli("kms", "root").stdout, timeout=120)
    s.stop()
    said = run_godwit("catalogue", "restore", "--data", s.data, "--dry-run", "--until", before)
    assert said.returncode == 1 and "a rotation of the root key" in said.stderr, said


def test_writes_that_a_damaged_catalogue_refused_stay_undone(store):
    s = store()
    bodies = fill_all_sizes(s, "k")
    s.restart().stop()
    fold(s.data, *s.flags)
    path = pathlib.Path(s.data, "meta/catalogue.db")
    with contextlib.closing(sqlite3.connect(f"file:{path}?immutable=1", uri=True)) as db:
        (page,), = db.execute("SELECT rootpage FROM sqlite_schema WHERE name = 'version'")
    with path.open("r+b") as file:
        file.seek((page - 1) * 4096 + 2000)
        file.write(b"damage")
    raw = s.start().raw()
    assert raw.put("bkt", "k-large0", blob(300_000)).status == 503
    assert raw.put("bkt", "refused", b"x").status == 503
    assert raw.delete("bkt", "k-tiny0").status == 503
    s.kill9()
    assert restore(s, "--force").returncode == 0
    assert_has(s.start(), bodies)
    assert s.raw().get("bkt", "refused").status == 404


@pytest.mark.parametrize("kind", ["base", "journal"])
def test_status_is_not_healthy_while_a_drive_in_service_lacks_its_part(store, kind):
    """The mirror pauses between repairs, so a drive that keeps losing its part stays without it."""
    s = store()
    await_one_base(s)

    def is_reported():
        for name in fragments(s.drives[2], kind):
            pathlib.Path(s.drives[2], "catalogue", name).unlink(missing_ok=True)
        said = s.cli("status", check=False)
        return said.returncode != 0 and b"wait for their part of the mirror: 1" in said.stdout

    eventually(is_reported, timeout=30, what="the finding mirror-pending")
    s.await_well()
    s.lose(4, 5)
    assert s.start().raw().request("HEAD", "bkt").status == 200


def test_a_journal_that_some_drives_lack_is_replaced_at_the_start(store):
    s = store()
    bodies = fill(s.restart(), "early", 2, 100)
    s.restart().stop()
    for drive in s.drives[:2]:
        os.unlink(f"{drive}/catalogue/{fragments(drive, 'journal')[1]}")
    bodies |= fill(s.start(), "late", 2, 100)
    s.lose(2, 3)
    assert_has(s.start(), bodies)


def test_a_repeated_restore_names_the_way_to_the_earlier_mirror(store):
    s = store()
    fill(s, "early", 1)
    before = moment()
    late = fill(s, "late", 1)
    s.stop()
    assert "earlier mirror" not in restore(s, "--dry-run").stdout
    assert restore(s, "--force", "--until", before).returncode == 0
    s.start()
    eventually(lambda: status(s)["mirror"]["state"] == "kept")
    advice = eventually(lambda: (told := diagnose("--data", s.data))["state"] == "paused" and told)
    assert "have seen later ones" in advice["says"] and "earlier mirror" in advice["says"]
    s.stop()
    said = restore(s, "--force").stdout
    assert "earlier mirror" in said and "No later change" not in said
    way = said[said.index("--force --incomplete --until"):].split()[:4]
    done = restore(s, *way)
    assert done.returncode == 0, done
    assert_has(s.start(), late)
