"""Files of the data folder come back from the drives, and stay usable for the service."""
import glob
import os
import pathlib
import shutil

import pytest

from rig.server import free_port, run_godwit
from rig.storage.mirrored import Mirrored, await_one_base, fragments
from rig.storage.mistakes import assert_has, fill, frozen
from rig.util import eventually

SERVICE = 54321


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    s = Mirrored(tmp_path_factory.mktemp("files"))
    assert s.raw().request("PUT", "bkt").status == 200
    s.bodies = fill(s, "k", 1, headers=[("x-amz-server-side-encryption", "AES256")])
    await_one_base(s)
    s.stop()
    yield s
    s.close()


@pytest.mark.parametrize("env", [{}, {"GODWIT_ACCESS_KEY_ID": "", "GODWIT_SECRET_ACCESS_KEY": ""}],
                         ids=["no variables", "empty variables"])
def test_lost_credentials_come_back(store, env):
    keys = store.credentials
    os.unlink(store.credentials_path)
    store.env = env
    store.start().env = {}
    assert_has(store, store.bodies)
    assert store.stop() == 0 and store.credentials == keys


def test_credentials_that_go_bad_while_the_server_runs_stay_on_the_drives(store):
    keys = store.credentials
    for damage in os.unlink, lambda path: os.truncate(path, 0):
        await_one_base(store.start())
        damage(store.credentials_path)
        with frozen(store):  # so the files are certainly saved again
            for drive in store.drives:
                for name in fragments(drive, "files"):
                    pathlib.Path(drive, "catalogue", name).unlink()
        eventually(lambda: any(not name.endswith(".part") for name in set.intersection(
            *(set(fragments(drive, "files")) for drive in store.drives))))
        assert store.stop() == 0
        pathlib.Path(store.credentials_path).unlink(missing_ok=True)
        assert store.start().credentials == keys
        assert store.stop() == 0


@pytest.mark.parametrize("damage", [lambda key: "", lambda key: key[:20], lambda key: "ab" * 32],
                         ids=["empty", "cut off", "other digits"])
def test_a_damaged_root_key_is_replaced_and_kept(store, damage):
    path = pathlib.Path(store.data, "master.key")
    key = path.read_text()
    path.write_text(damage(key))
    assert_has(store.start(), store.bodies)
    assert store.stop() == 0 and path.read_text() == key
    kept, = pathlib.Path(store.data).glob("master.key.damaged-*")
    assert kept.read_text() == damage(key)
    kept.unlink()


def test_a_member_of_a_cluster_gets_both_files_back(tmp_path):
    s = Mirrored(tmp_path, "--cluster", f"127.0.0.1:{free_port()}")
    try:
        await_one_base(s)
        s.stop()
        path = pathlib.Path(s.data, "master.key")
        before = s.credentials, path.read_text()
        os.unlink(s.credentials_path)
        path.write_text("damaged")
        assert (s.start().credentials, path.read_text()) == before
    finally:
        s.close()


def test_a_start_removes_only_what_a_dry_run_has_left(store):
    for name in "dry-run", "newest", "new":
        os.makedirs(f"{store.data}/meta.{name}")
        shutil.copy(f"{store.data}/meta/catalogue.db", f"{store.data}/meta.{name}")
    store.start().stop()
    assert glob.glob(f"{store.data}/meta.*") == [f"{store.data}/meta.new"]
    said = run_godwit("catalogue", "restore", "--data", store.data, "--from-drives", "--dry-run")
    assert said.returncode == 0, said
    assert glob.glob(f"{store.data}/meta.*") == [f"{store.data}/meta.new"]
    shutil.rmtree(f"{store.data}/meta.new")


@pytest.mark.skipif(os.geteuid() != 0, reason="it needs root")
def test_what_root_makes_belongs_to_the_service(store, tmp_path):
    def paths():
        tops = [pathlib.Path(top) for top in (store.data, *store.drives)]
        return tops + [path for top in tops for path in top.rglob("*")]

    def run(*words):
        said = run_godwit(*words, "--data", store.data)
        assert said.returncode == 0, said
        assert [path for path in paths() if path.stat().st_uid != SERVICE] == []

    for path in paths():
        os.chown(path, SERVICE, SERVICE)
    run("catalogue", "backup", "--output", f"{tmp_path}/backup")
    os.chown(f"{tmp_path}/backup", 0, 0)
    run("verify", *store.drive_flags())
    run("catalogue", "restore", "--from", f"{tmp_path}/backup", "--force")
    shutil.rmtree(store.data)
    os.mkdir(store.data)
    run("catalogue", "restore", "--from-drives", *store.drive_flags())
