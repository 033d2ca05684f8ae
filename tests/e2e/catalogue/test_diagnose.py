"""Goal: `godwit diagnose` leads a single server back by the way that loses least, and
nothing takes what it cannot see for absent. P3, P10.

Method: folders are lost, rolled back, hidden or attached late, and only the advice is followed."""
import contextlib
import glob
import os
import shlex
import shutil
import socket
import subprocess

import pytest

from rig import small_disk
from rig.server import GODWIT, environment, run_godwit
from rig.storage.advised import commands, contents, diagnose, follow
from rig.storage.damage import fold
from rig.storage.mirrored import NO_MIRROR, Mirrored, await_one_base, fragments
from rig.storage.mistakes import (alarms, asides, assert_has, copy_folder, fill, frozen,
                                  replace_folder, status)
from rig.util import eventually

# Without these rights, root is held to the permissions of files.
AS_USER = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.getuid() == 0 else []
make_disk = small_disk.make_disk  # a fixture


@pytest.fixture
def s(tmp):
    server = Mirrored(f"{tmp}/it's 100%?")
    assert server.raw().request("PUT", "bkt").status == 200
    yield server
    server.close()


def usual(server):
    return server.command()[2:]


def heal(server, *more):
    return follow([server], lambda _: [*usual(server), *more], lambda *_: server.start())


def roll_back(server, tmp):
    """Returns the objects, of which the data folder lacks half."""
    bodies = fill(server, "old", 2)
    server.stop()
    copy_folder(server.data, f"{tmp}/old")
    bodies |= fill(server.start(), "new", 2)
    server.stop()
    replace_folder(f"{tmp}/old", server.data)
    return bodies


def as_user(*words):
    return subprocess.run([*AS_USER, GODWIT, *words], capture_output=True, text=True, timeout=60,
                          env=environment())


def test_a_sound_server_is_only_started_and_a_lost_folder_comes_back(s):
    bodies = fill(s, "k", 2)
    assert heal(s) == []
    mirror = status(s)["mirror"]
    assert [mirror[name] for name in ("restores", "drives", "needed", "yields_key")] == ["all", 6, 4, True]
    s.kill9()
    before = contents(s.data, *s.drives)
    advice = diagnose(*usual(s))
    assert (advice["state"], commands(advice)) == ("stopped", [])
    assert contents(s.data, *s.drives) == before

    s.lose(1, 4)
    advice = diagnose(*usual(s))
    assert advice["state"] == "catalogue-lost" and not os.path.exists(s.data)
    printed = run_godwit("diagnose", *usual(s)).stdout
    assert f"The copy in {s.data} cannot be used: " in printed
    assert "The copy in the mirror has the catalogue's changes up to log entry " in printed
    shown = [line for line in printed.splitlines() if "--data" in line]
    assert [shlex.split(line) for line in shown] == [advice["next"][0]["run"]]
    assert heal(s) == ["catalogue restore", "catalogue resume"]
    assert_has(s, bodies)


def test_recover_does_not_drop_a_newer_mirror(s, tmp):
    bodies = roll_back(s, tmp)
    own, mirror = diagnose(*usual(s))["ways"]
    assert own["entry"] < mirror["entry"]
    refused = run_godwit("catalogue", "recover", "--yes", "--data", s.data)
    assert refused.returncode == 1 and asides(s.data) == []
    assert f"entry {own['entry']}," in refused.stderr and f"entry {mirror['entry']}," in refused.stderr
    refused = run_godwit("catalogue", "recover", "--yes", "--accept-loss", "--data", s.data,
                         "--other-drive", f"{tmp}/typo")
    assert "typo: No such file" in refused.stderr and asides(s.data) == []
    assert status(s.start())["mirror"]["restores"] == "newer"
    assert heal(s) == ["catalogue restore", "catalogue resume"]
    assert_has(s, bodies)


def test_drives_that_come_late_keep_their_newer_mirror(s, tmp):
    bodies = roll_back(s, tmp)
    kept = fragments(s.drives[0])
    for drive in s.drives:
        os.rename(drive, f"{drive}.away")
        os.mkdir(drive)
        with open(f"{s.data}/mounts", "a") as mounts:
            print(os.path.realpath(drive), file=mounts)
    assert status(s.start())["mirror"]["restores"] == "nothing"
    assert "would NOT bring" in s.cli("status", check=False).stdout.decode()
    with frozen(s):
        for drive in s.drives:
            replace_folder(f"{drive}.away", drive)
    eventually(lambda: "catalogue-rolled-back" in alarms(s))
    assert s.raw().put("bkt", "more", b"").status == 503
    assert fragments(s.drives[0]) == kept
    assert heal(s) == ["catalogue restore", "catalogue resume"]
    assert_has(s, bodies)


def test_a_damaged_catalogue_comes_from_the_mirror_and_not_from_an_older_backup(s, tmp):
    s.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    bodies = fill(s, "k", 2)
    s.stop()
    fold(s.data, *s.flags)
    with open(f"{s.data}/meta/catalogue.db", "r+b") as file:
        file.seek(5000)
        file.write(b"damage")
    advice = diagnose(*usual(s), "--from", f"{tmp}/backup")
    assert advice["state"] == "catalogue-damaged" and "--from-drives" in advice["next"][0]["run"]
    assert 0 < advice["ways"][2]["entry"] < advice["ways"][1]["entry"]
    heal(s, "--from", f"{tmp}/backup")
    assert_has(s, bodies)


def test_without_a_mirror_the_backup_is_the_way(tmp):
    s = Mirrored(tmp, *NO_MIRROR)
    try:
        assert s.raw().request("PUT", "bkt").status == 200
        bodies = fill(s, "k", 2)
        s.cli("catalogue", "backup", "--output", f"{tmp}/backup")
        s.stop()
        shutil.rmtree(f"{s.data}/meta")
        assert [set(step) for step in diagnose(*usual(s))["next"]] == [{"say"}]
        assert heal(s, "--from", f"{tmp}/backup") == ["catalogue restore", "catalogue resume"]
        assert_has(s, bodies)
    finally:
        s.close()


def said(advice):
    return " ".join(step["say"] for step in advice["next"])


def test_the_folders_of_another_store_are_no_rollback(s, tmp):
    other = Mirrored(f"{tmp}/other")
    other.close()
    bodies = fill(s, "k", 2)
    s.stop()
    mixed = ["--data", s.data, "--drive", other.drives[0], *s.drive_flags()[2:]]
    for options in mixed, ["--data", other.data, *s.drive_flags()]:
        advice = diagnose(*options)
        assert (advice["state"], commands(advice)) == ("wrong-folders", [])
    refused = run_godwit("catalogue", "recover", "--yes", *mixed)
    assert "different stores" in refused.stderr and asides(s.data) == []
    assert_has(s.start(), bodies)


def test_a_way_that_a_restore_would_refuse_brings_back_nothing(s, tmp):
    with contextlib.closing(Mirrored(f"{tmp}/other")) as other:
        other.cli("catalogue", "backup", "--output", f"{tmp}/foreign")
    s.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    await_one_base(s)
    s.stop()
    wrong_key = "--master-key", f"{other.data}/master.key"
    assert "another root key" in said(diagnose(*usual(s), *wrong_key))
    assert "cannot be changed" in said(diagnose(*usual(s), "--partitions", "4"))
    assert "another store" in diagnose(*usual(s), "--other-data", other.data)["ways"][1]["why_not"]

    for drive in s.drives:
        for base in fragments(drive, "base"):
            with open(f"{drive}/catalogue/{base}", "r+b") as file:
                file.seek(10000)
                file.write(b"damage")
    shutil.rmtree(f"{s.data}/meta")
    for why, more in (("another store", ["--from", f"{tmp}/foreign"]),
                      ("root key", ["--from", f"{tmp}/backup", *wrong_key])):
        advice = diagnose(*usual(s), *more)
        assert commands(advice) == [] and why in advice["ways"][2]["why_not"]
    advice = diagnose(*usual(s), "--from", f"{tmp}/backup")
    assert "damaged on too many drives" in advice["ways"][1]["why_not"]
    assert "--from" in advice["next"][0]["run"]
    assert run_godwit(*advice["next"][0]["run"][1:]).returncode == 0


def test_older_copies_of_drives_are_a_way_when_the_newest_mirror_lacks_drives(s, tmp):
    await_one_base(s)
    s.stop()
    for i in range(4):
        copy_folder(s.drives[i], f"{tmp}/old{i}")
    s.start()
    eventually(lambda: set(fragments(s.drives[5], "files")).isdisjoint(fragments(f"{tmp}/old0", "files")),
               timeout=90)
    s.stop()
    shutil.rmtree(s.data)
    for i in range(4):
        replace_folder(f"{tmp}/old{i}", s.drives[i])
    assert "try only those" in said(diagnose(*usual(s)))
    advice = diagnose("--data", s.data, *s.drive_flags()[:8])
    assert run_godwit(*advice["next"][0]["run"][1:]).returncode == 0


def test_a_drive_without_its_label_does_not_stop_the_server(s):
    eventually(lambda: os.path.exists(f"{s.drives[0]}/history"), timeout=90)
    bodies = fill(s, "k", 2)
    s.stop()
    os.remove(f"{s.drives[0]}/drive")
    before = contents(s.drives[0])
    assert_has(s.start(), bodies)
    assert diagnose(*usual(s))["state"] == "drive-down"
    assert contents(s.drives[0]) == before


def test_the_advice_names_what_a_start_would_refuse(s, tmp):
    await_one_base(s)
    assert b"add --force" in s.cli("drive", "rm", "0", check=False).stderr
    s.stop()
    before = contents(s.data, *s.drives)
    flags = s.drive_flags()
    for drives in flags[2:], flags[:-2], [*flags[:-1], f"{tmp}/typo"]:
        assert diagnose("--data", s.data, *drives)["state"] == "wrong-folders"
    assert [len(diagnose(*options)["next"]) for options in (usual(s), ["--data", s.data])] == [1, 1]
    assert contents(s.data, *s.drives) == before

    for path in f"{s.data}/master.key", s.credentials_path:
        os.chmod(path, 0)
        assert as_user("diagnose", *usual(s)).stdout.startswith(f"unreadable: {path}")
        os.chmod(path, 0o600)
    os.truncate(s.credentials_path, 0)
    assert "move it away" in said(diagnose(*usual(s)))
    os.unlink(f"{s.data}/master.key")
    assert "root key" not in said(diagnose(*usual(s)))
    for drive in s.drives[:3]:
        shutil.rmtree(drive)
    assert "The root key is missing" in said(diagnose(*usual(s)))
    assert "node rm" in said(diagnose("--data", f"{tmp}/lost", "--cluster", "127.0.0.1:1"))


def test_the_advice_names_more_empty_drives_than_a_start_takes(s):
    await_one_base(s)
    s.stop()
    for count, drive in enumerate(s.drives[:3], 1):
        shutil.rmtree(drive)
        os.mkdir(drive)
        assert ("--accept-new-drives" in said(diagnose(*usual(s)))) == (count == 3)


def test_what_may_not_be_read_is_not_lost(s, tmp):
    await_one_base(s)
    roll_back(s, tmp)

    def refuses(hidden, *words):
        for folder in hidden:
            os.chmod(folder, 0)
        done = as_user(*words)
        advice = as_user("diagnose", *usual(s)).stdout
        for folder in hidden:
            os.chmod(folder, 0o700)
        assert done.returncode == 1 and "godwit diagnose" in done.stderr, done
        assert "godwit catalogue" not in advice and "Permission denied" in advice, advice

    refuses([f"{s.data}/meta"], "server", *usual(s))
    for hidden in s.drives, [f"{drive}/catalogue" for drive in s.drives]:
        refuses(hidden, "catalogue", "recover", "--yes", "--data", s.data)
    assert asides(s.data) == []
    shutil.rmtree(s.data)
    for hidden in s.drives, [f"{drive}/catalogue" for drive in s.drives]:
        refuses(hidden, "server", *usual(s))
    refuses(s.drives, "server", *usual(s), *NO_MIRROR)
    assert not os.path.exists(f"{s.data}/meta")


def test_after_a_total_loss_the_advice_leads_to_a_start_and_to_the_ending(s, tmp):
    fill(s, "lost", 1)
    s.cli("catalogue", "backup", "--output", tmp + "/backup")
    s.more += "--master-key", shutil.copy(s.data + "/master.key", tmp + "/key")
    s.stop()
    for folder in s.data, *s.drives:
        shutil.rmtree(folder)
        os.mkdir(folder)
    advice = diagnose(*usual(s), "--from", tmp + "/backup")
    restore, start = advice["next"]
    assert "--accept-new-drives" in start["say"] and "options" not in start
    steps = "explain --lost", "node rm", "enrol", "catalogue resume", "catalogue backup", "meta.aside-N"
    assert all(words in sentence for words, sentence in zip(steps, advice["ending"], strict=True))
    assert "6. Only then remove" in run_godwit("diagnose", *usual(s), "--from", tmp + "/backup").stdout

    assert run_godwit(*restore["run"][1:]).returncode == 0
    obstacle, start = diagnose(*usual(s))["next"]
    assert "--accept-new-drives" in obstacle["say"] and "as usual" not in start["say"]
    s.more.append("--accept-new-drives")
    s.start()
    eventually(lambda: diagnose(*usual(s))["state"] == "lost", timeout=60)
    advice = diagnose(*usual(s))
    assert asides(s.data) == [] and "aside" not in str(advice["next"])
    assert commands(advice) == [] and len(advice["ending"]) == len(steps)


def test_a_drill_is_refused_on_the_drives_of_its_original(s, tmp):
    s.cli("catalogue", "backup", "--output", tmp + "/backup")
    s.stop()
    key = "--master-key", s.data + "/master.key"
    with contextlib.closing(Mirrored(tmp + "/drill", *key, start=False)) as drill:
        copies, drill.drives = drill.drives, s.drives
        done = run_godwit("catalogue", "restore", "--data", drill.data, "--from", tmp + "/backup", *key)
        assert done.returncode == 0, done.stderr
        resume = "catalogue", "resume", "--drill", "--yes"
        assert b"the live store's own drive" in drill.start().cli(*resume, check=False).stderr
        assert status(drill)["standing"] == "restored"
        drill.stop()
        for drive, copy in zip(s.drives, copies):
            shutil.move(shutil.copytree(drive, tmp + "/copy"), copy)
        drill.drives = copies
        drill.more.append("--accept-new-drives")
        drill.start().cli(*resume)
        assert status(drill)["standing"] == "drill"
        with frozen(drill):  # as if the wrong disk were mounted
            os.rename(copies[0], tmp + "/copy")
            os.symlink(s.drives[0], copies[0])
        eventually(lambda: "the live store's own drive" in drill.log(), timeout=60)
        eventually(lambda: status(drill)["drives"][0]["state"] == "failed")
        drill.stop()
        drill.drives = s.drives
        with pytest.raises(AssertionError, match="the live store's own drive"):
            drill.start()


def test_a_drive_that_is_replaced_under_the_server_is_marked_as_its_own(s):
    home = s.drives[0] + "/home"
    eventually(lambda: os.path.exists(home), timeout=90)
    with frozen(s):
        os.rename(s.drives[0], s.drives[0] + ".failed")
        os.mkdir(s.drives[0])
    eventually(lambda: os.path.exists(home), timeout=45)


def test_a_start_without_the_database_and_its_log_is_refused(s):
    bodies = fill(s, "k", 2)
    s.stop()
    for path in glob.glob(glob.escape(s.data) + "/meta/*log*"):
        os.unlink(path)
    for _ in range(2):  # the first start leaves an empty database
        done = subprocess.run(s.command(), capture_output=True, timeout=30, env=environment())
        assert done.returncode == 1 and b"catalogue restore" in done.stderr
    assert "catalogue restore" in heal(s)
    assert_has(s, bodies)


def test_a_damaged_file_is_not_called_sound(s):
    s.stop()
    os.truncate(s.data + "/meta/vote", 0)
    advice = diagnose(*usual(s))
    assert advice["state"] == "catalogue-damaged"
    assert run_godwit(*advice["next"][0]["run"][1:]).returncode == 0
    assert diagnose(*usual(s))["state"] == "stopped"

    os.rename(s.data + "/cluster", s.data + "/whole")
    assert "its two lines are" in diagnose(*usual(s))["next"][0]["say"]
    open(s.data + "/cluster", "w").close()
    assert "move it away" in diagnose(*usual(s))["next"][0]["say"]
    os.rename(s.data + "/whole", s.data + "/cluster")

    os.truncate(s.data + "/meta/catalogue.db", 0)  # since the restore, the log cannot replace it
    assert diagnose(*usual(s))["state"] == "catalogue-damaged"


def test_the_drives_keep_a_file_that_is_deleted_under_the_running_server(s):
    await_one_base(s)
    os.remove(s.data + "/cluster")
    eventually(lambda: "/cluster is gone" in str(status(s)["alarms"]), timeout=90)
    s.lose()
    done = run_godwit("catalogue", "restore", "--from-drives", "--data", s.data, *s.drive_flags())
    assert done.returncode == 0 and os.path.exists(s.data + "/cluster"), done.stderr


@pytest.mark.parametrize("fate", ["rolled back", "lost"])
def test_a_restore_applies_the_erasures_that_only_the_mirror_knows(s, tmp, fate):
    assert b"must be a local file" in s.cli("catalogue", "backup", "--output", "-", check=False).stderr
    for key in "ann", "bob":
        assert s.raw().put("bkt", key, b"small").status == 200
    s.cli("catalogue", "backup", "--output", tmp + "/backup")
    s.stop()
    copy_folder(s.data, tmp + "/old")
    s.start().cli("erase", "s3://bkt/ann", "--wait")
    s.stop()
    replace_folder(tmp + "/old", s.data)
    if fate == "lost":
        shutil.rmtree(s.data + "/meta")
    said = run_godwit("catalogue", "restore", "--data", s.data, "--from", tmp + "/backup", "--force")
    assert list(s.start().raw().list_keys("bkt")) == ["bob"], said
    assert "applied again at the start: 1" in said.stdout and "are undone" not in said.stdout, said
    assert not os.path.exists(s.data + "/meta.newest")


def test_a_catalogue_that_vanishes_under_the_server_is_not_well(s):
    s.await_well()
    os.rename(s.data + "/meta/catalogue.db", s.data + "/away")
    eventually(lambda: "catalogue-missing" in alarms(s))
    assert diagnose(*usual(s))["state"] != "well"
    assert s.raw().request("PUT", "more").status >= 500
    os.rename(s.data + "/away", s.data + "/meta/catalogue.db")
    eventually(lambda: "catalogue-missing" not in alarms(s))


def test_a_disk_that_takes_no_writes_is_named(make_disk, tmp):
    disk = make_disk(200)
    with contextlib.closing(Mirrored(disk.path, "--reserve", "64MiB", start=False)) as s:
        s.drives = [f"{tmp}/drive{i}" for i in range(6)]
        s.start().await_well()
        # The server may still be making its spare files. All that it can give back is below the reserve.
        with frozen(s), open(disk.path + "/filler", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, disk.free() - (8 << 20))
        eventually(lambda: (now := diagnose(*usual(s)))["state"] == "drive-full" and "make room at" in now["says"])
    disk.clear()
    with contextlib.closing(Mirrored(tmp + "/other", "--reserve", "32MiB", start=False)) as s:
        s.drives[0] = disk.path + "/drive"
        assert s.start().raw().request("PUT", "bkt").status == 200
        s.stop()
        disk.remount("ro")
        s.start()
        eventually(lambda: fill(s, "k", 2) and status(s)["redundancy"]["state"] == "repairing")
        eventually(lambda: diagnose(*usual(s))["state"] == "drive-full")


def test_no_drive_is_called_missing_when_all_answer(s):
    fill(s, "k", 1)
    s.stop()
    for drive in s.drives:
        for segment in glob.glob(glob.escape(drive) + "/*.seg"):
            os.remove(segment)
    s.start()
    advice = eventually(lambda: (now := diagnose(*usual(s)))["state"] == "lost" and now, timeout=90)
    assert "all drives answer" in said(advice)


def test_a_catalogue_behind_a_link_is_not_left_behind(s, tmp):
    """Removing DATA/meta.aside-N removes only a link, so an erasure waits for its target."""
    s.cli("mb", "s3://people")
    await_one_base(s)
    s.stop()
    os.rename(s.data + "/meta", tmp + "/elsewhere")
    os.symlink(tmp + "/elsewhere", s.data + "/meta")
    restore = "catalogue", "restore", "--from-drives", "--force", "--data", s.data
    assert run_godwit(*restore).returncode == 0
    os.remove(*glob.glob(glob.escape(s.data) + "/meta.*"))
    s.start().cli("catalogue", "resume", "--yes")
    erase = "erase", "s3://people", "--recursive", "--wait"
    assert b"/elsewhere still contains the data" in s.cli(*erase, check=False).stderr

    s.stop()
    shutil.rmtree(tmp + "/elsewhere")
    os.rename(s.data + "/meta", tmp + "/elsewhere")
    os.symlink(tmp + "/elsewhere", s.data + "/meta")
    s.start().cli(*erase)


@pytest.mark.parametrize("option", [["--listen"], ["--listen", "127.0.0.1:0", "--cluster"]])
def test_a_new_server_whose_port_is_taken_has_lost_nothing(tmp, option):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        options = "--data", f"{tmp}/new", *option, f"127.0.0.1:{taken.getsockname()[1]}"
        assert "already in use" in run_godwit("server", *options).stderr
        advice = diagnose(*options)
    assert (advice["state"], commands(advice)) == ("no-store", [])
    assert "port that is in use" in said(advice)
