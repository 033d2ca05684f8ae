"""The servers of a cluster help each other after the loss of root key files."""
import pathlib
import shutil

from rig.cluster.cluster import Cluster, persist
from rig.server import run_godwit
from rig.util import eventually

S3 = [("x-amz-server-side-encryption", "AES256")]
NONE = ["--master-key", "none"]


def key_file(member):
    return pathlib.Path(member.data, "master.key")


def restart(member, flags):
    member.stop()
    member.more = flags
    member.start()


def alarms(member):
    return {(a["name"], a["server"]) for a in member.status()["alarms"]}


def rounds_of_shares(cluster):
    return {share.name for m in cluster.members for share in pathlib.Path(m.data).glob("drives/*/*/key-*")}


def test_lost_files_come_back_and_a_lost_key_is_replaced(tmp_path):
    with Cluster(2, flags=["--drives", "3"]) as c:
        one, two = c.members
        key = key_file(one).read_text()
        persist(lambda: one.raw().request("PUT", "bkt"))
        persist(lambda: one.raw().put("bkt", "k", b"secret", S3))

        # While it runs, and at its start.
        key_file(two).unlink()
        eventually(lambda: alarms(one) == {("root-key-file", 2)})
        assert one.cli("kms", "root", "save").returncode == 0
        assert key_file(two).read_text() == key
        key_file(two).unlink()
        restart(two, [])
        assert key_file(two).read_text() == key
        assert persist(lambda: two.raw().get("bkt", "k")).body == b"secret"

        # A key that the operator provides is not handed out to be stored.
        key_file(one).rename(tmp_path / "key")
        restart(one, ["--master-key", str(tmp_path / "key")])
        two.stop()
        key_file(two).unlink()
        two.may_end = True
        assert two.spawn().ended() == 1
        assert "the root key is missing" in two.log() and not key_file(two).exists()

        # No key is replaced that another server has, or may have.
        two.more = NONE
        two.start()
        eventually(lambda: "server 1 has it" in two.cli(
            "kms", "root", "rotate", "--accept-loss").stderr)
        two.stop()
        restart(one, NONE)
        assert "another server may still have" in one.cli(
            "kms", "root", "rotate", "--accept-loss").stderr
        two.start()
        eventually(lambda: "encrypted objects: 1" in one.cli("kms", "root", "rotate").stderr)
        assert one.cli("kms", "root", "rotate", "--accept-loss").returncode == 0
        assert key_file(one).read_text() == key_file(two).read_text() != key
        restart(two, [])
        persist(lambda: two.raw().put("bkt", "new", b"new", S3))
        assert persist(lambda: one.raw().get("bkt", "new")).body == b"new"


def test_a_key_that_only_all_drives_together_have_is_not_given_up():
    with Cluster(2, flags=["--drives", "3"]) as c:
        one, two = c.members
        key = key_file(one).read_text()
        persist(lambda: one.raw().request("PUT", "bkt"))
        persist(lambda: one.raw().put("bkt", "k", b"secret", S3))
        eventually(lambda: len(rounds_of_shares(c)) == 1)
        for member in c.members:
            member.stop()
            key_file(member).unlink()
            member.more = NONE
        c.start_all()
        eventually(lambda: two.cli("kms", "root", "rotate").stderr.count("drives still have the root key"))
        assert "drives still have the root key" in two.cli("kms", "root", "rotate", "--accept-loss").stderr

        c.kill_all()
        others = [f"--other-drive={drive}" for drive in pathlib.Path(two.data, "drives").iterdir()]
        done = run_godwit("catalogue", "restore", "--data", one.data, "--from-drives", "--force", "--yes", *others)
        assert done.returncode == 0 and key_file(one).read_text() == key, done


def test_servers_that_rejoin_get_the_earlier_key_and_keep_the_later_one(tmp_path):
    def catalogue(member, *words):
        done = run_godwit("catalogue", *words, "--data", member.data)
        assert done.returncode == 0, done

    with Cluster(3, flags=["--drives", "2"]) as c:
        *others, restored = c.members  # the others ask each other first
        persist(lambda: restored.raw().request("PUT", "bkt"))
        persist(lambda: restored.raw().put("bkt", "k", b"secret", S3))
        c.settle()
        catalogue(restored, "backup", "--output", f"{tmp_path}/backup")
        earlier = key_file(restored).read_text()
        (tmp_path / "key").write_text(earlier)
        assert restored.cli("kms", "root", "rotate").returncode == 0
        eventually(lambda: all(len(key_file(m).read_text().split()) == 1 for m in c.members), timeout=120)
        c.kill_all()
        later = key_file(restored).read_text()
        # Otherwise the restore would keep the rotation.
        for folder in [pathlib.Path(restored.data, "meta"), *pathlib.Path(restored.data).rglob("catalogue")]:
            shutil.rmtree(folder)
        catalogue(restored, "restore", "--from", f"{tmp_path}/backup", "--force", "--master-key", f"{tmp_path}/key")
        for member in others:
            catalogue(member, "rejoin", "--yes")
        c.start_all()
        for member in others:
            assert persist(lambda: member.raw().get("bkt", "k")).body == b"secret"
            assert key_file(member).read_text() == later + earlier


def test_a_server_that_rejoins_from_a_copy_with_the_previous_key_reports_its_traces(tmp_path):
    def traces(member):
        return member.cli("kms", "root").stdout.partition("on disk: ")[2].partition("\n")[0]

    with Cluster(3, flags=["--drives", "2"]) as c:
        first, _, returned = c.members
        persist(lambda: first.raw().request("PUT", "bkt"))
        c.settle()
        previous = key_file(returned).read_text()
        eventually(lambda: first.cli("kms", "root", "rotate").returncode == 0)
        eventually(lambda: traces(first) == "none", timeout=120)
        returned.stop()
        key_file(returned).write_text(previous)  # a rejoin uses nothing else of the older copy
        assert run_godwit("catalogue", "rejoin", "--yes", "--data", returned.data).returncode == 0
        returned.start()
        aside = eventually(lambda: traces(returned))
        assert aside.startswith("remain until you remove ") and previous in key_file(returned).read_text()
        for folder in pathlib.Path(returned.data).glob("meta*.aside-*"):
            shutil.rmtree(folder)
        assert "until you rotate again" in traces(returned)
        eventually(lambda: first.cli("kms", "root", "rotate").returncode == 0)
        eventually(lambda: traces(returned) == "none", timeout=120)
        eventually(lambda: previous not in key_file(returned).read_text())


def test_a_server_that_joined_only_to_store_serves_with_other_options_but_gets_no_key():
    with Cluster(2, start=False, flags=["--drives", "3"]) as c:
        one, two = c.members
        one.start()
        two.more = ["--roles", "node", "--name", "shelf"]
        two.start(one.peer_address, one.token())
        persist(lambda: one.raw().request("PUT", "bkt"))
        persist(lambda: one.raw().put("bkt", "k", b"plain"))
        assert "--roles" not in two.log(1000) and "--name" not in two.log(1000)

        restart(two, ["--name", "other"])
        assert persist(lambda: two.raw().get("bkt", "k")).body == b"plain"
        eventually(lambda: ("roles-not-granted", 2) in alarms(one))
        assert not key_file(two).exists()
        assert "--roles has changed" in two.log(1000) and "here shelf" in two.log(1000)

        restart(two, ["--roles", "node"])
        eventually(lambda: not alarms(one))
