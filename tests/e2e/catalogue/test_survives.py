"""Goal: `status` promises no loss that would not be survived, and says what lowers the promise."""
import os
import subprocess
import tempfile

import pytest

from rig import small_disk
from rig.storage.hung_disk import HungDisk, build_library
from rig.storage.mirrored import NO_MIRROR, Mirrored
from rig.storage.mistakes import assert_has, fill, status
from rig.util import blob, eventually

ASKS = "godwit kms root confirm"
LARGE_SEGMENTS = ("--segment-bytes", "9MiB")
make_disk = small_disk.make_disk  # a fixture


@pytest.fixture
def store(tmp):
    made = []

    def make(*flags, **more):
        made.append(Mirrored(f"{tmp}/{len(made)}", *flags, **more))
        return made[-1]

    yield make
    for s in made:
        s.close()


def says(s):
    return " ".join(status(s)["survives"]["says"])


def numbers(s):
    def sure():
        now = status(s)
        return "No more is promised" not in str(now["survives"]) and now["survives"]

    v = eventually(sure, timeout=90)
    return v["drives"], v["disks"], v["drives_with_data_folders"]


@pytest.mark.parametrize("code, drives, alone, with_data", [
    ("4+2", 2, 0, 0), ("4+2", 3, 1, 1), ("1+2", 3, 2, 1), ("4+2", 8, 2, 2)])
def test_what_is_promised_is_survived(store, code, drives, alone, with_data):
    s = store("--ec", code, *LARGE_SEGMENTS, drives=drives)
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k", 2)
    s.await_well()
    assert numbers(s) == (alone, 0, with_data) and ASKS not in says(s)
    assert f"{drives} drives share one disk" in s.cli("status", text=True).stdout
    s.lose(*range(with_data))
    assert_has(s.start(), bodies)


def test_disks_are_counted_and_not_folders(make_disk, store):
    disks, s = [make_disk(mib) for mib in (200, 201, 202)], store("--reserve", "32MiB", start=False)
    s.drives = [f"{disk.path}/{name}" for disk in disks for name in "ab"]
    assert numbers(s.start()) == (2, 1, 2) and "2 drives share one disk" in says(s)


def test_file_systems_whose_disks_are_hidden_count_as_one(store, tmp):
    s, mounted = store("--reserve", "1MiB", start=False), []
    try:
        for folder in s.drives:
            os.makedirs(folder)
            if subprocess.run(["mount", "-t", "tmpfs", "none", folder], capture_output=True).returncode != 0:
                pytest.skip("no file system can be mounted here")
            mounted.append(folder)
        assert numbers(s.start()) == (2, 0, 2) and "cannot be told apart" in says(s)
    finally:
        for folder in mounted:
            subprocess.run(["umount", "--lazy", folder], check=True)


def test_drives_in_the_data_folder_and_those_without_a_mirror_do_not_replace_it(store, make_server):
    assert numbers(make_server()) == (2, 0, None)
    assert numbers(store(*NO_MIRROR)) == (2, 0, None)


def test_the_key_is_asked_for_until_it_is_confirmed(store):
    s = store(drives=1)
    assert numbers(s) == (0, 0, None) and ASKS in says(s)
    s.await_well()
    s.cli("kms", "root", "confirm")
    assert numbers(s.restart()) == (0, 0, None) and ASKS not in says(s)
    s.cli("kms", "root", "rotate")
    assert ASKS in s.cli("status", check=False, text=True).stdout


def test_a_provided_key_counts_once_it_is_confirmed(store, tmp):
    with open(f"{tmp}/key", "w") as file:
        file.write(blob(32).hex() + "\n")
    s = store("--master-key", file.name)
    assert numbers(s) == (2, 0, None) and ASKS in says(s)
    s.cli("kms", "root", "confirm")
    assert numbers(s) == (2, 0, 2)


def test_the_numbers_are_printed_as_sentences(store):
    s = store("--ec", "1+2", *LARGE_SEGMENTS, drives=3)
    eventually(lambda: numbers(s) == (2, 0, 1))
    shown = s.cli("status", check=False, text=True).stdout
    assert "Survives   2 drive failures, but no disk failure\n           3 drives share one disk" in shown
    assert "can restore the store, and tolerate 1 drive failure.\n" in shown


def test_status_begins_with_a_verdict_that_nothing_contradicts(make_server):
    def lines():
        return s.cli("status", check=False, text=True).stdout.splitlines()[1:]

    s = make_server()
    eventually(lambda: lines()[:2] == ["Health     The store is healthy.",
                                       "Survives   2 drive failures, but no disk failure"])
    [restore] = [line for line in lines() if "restore" in line]
    assert "cannot restore the store: drives inside a data folder" in restore
    for drive in status(s)["drives"][:2]:
        os.rename(drive["path"], drive["path"] + ".gone")
    eventually(lambda: "2 drives are out of service" in says(s))
    health, survives, *_ = lines()
    assert health.startswith("Health     The store is NOT healthy") and survives.startswith("Survives   nothing")


def test_a_weaker_code_is_named(store):
    s = store(*LARGE_SEGMENTS)
    assert s.raw().request("PUT", "bkt").status == 200
    s.cli("bucket", "set", "s3://bkt", "--ec", "2+1")
    assert numbers(s) == (1, 0, 1) and "the code 2+1, which is weaker" in says(s)


def test_a_drive_that_hangs_is_named_and_not_counted(store, tmp):
    s = store(start=False)
    with tempfile.TemporaryDirectory() as folder:
        s.start().stop()
        disk = HungDisk(build_library(folder), s.drives[3], "write", ".seg")
        s.env = disk.env
        try:
            assert s.start().raw().request("PUT", "bkt").status == 200
            eventually(lambda: fill(s, "k", 1) and "Drive 3 hangs" in says(s), timeout=90)
            assert status(s)["survives"]["drives"] < 2
        finally:
            disk.wake()
    eventually(lambda: numbers(s) == (2, 0, 2), timeout=90)
