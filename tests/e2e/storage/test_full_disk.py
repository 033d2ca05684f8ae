"""Goal: a disk that others have filled, or that turned read-only, ends no
server and hides nothing: it starts, reads are answered, what adds something is
refused with 507 and the reason, and on a full disk deleting goes on. All resumes
by itself. Method: a small file system that is filled to the last byte, or
mounted anew for reading only, under a running and a killed server."""
import glob
import itertools
import json
import os
import subprocess
import time

import pytest

from rig import small_disk
from rig.s3.s3http import S3
from rig.server import Server, run_godwit
from rig.util import MIB, blob, eventually

make_disk = small_disk.make_disk  # a fixture
FLAGS = ["--segment-bytes", "4MiB", "--gc-interval", "200ms", "--gc-delay",
         "200ms", "--reserve", "32MiB"]


@pytest.fixture
def serve():
    servers = []

    def make(data, *flags):
        servers.append(Server(data=data, flags=[*FLAGS, *flags]))
        return servers[-1]

    yield make
    for server in servers:
        server.close()


def s3_of(s):
    return S3("127.0.0.1", s.port, *s.credentials)


def put_some(s3, count=300):
    """Small ones, which are in the catalogue, and some on the drives."""
    assert s3.request("PUT", "bkt").status == 200
    bodies = {f"small{i}": blob(1000, i) for i in range(count)}
    bodies.update({f"large{i}": blob(MIB, i) for i in range(8)})
    conn = s3.connect()
    for key, body in bodies.items():
        assert s3.put("bkt", key, body, connection=conn).status == 200
    conn.close()
    return bodies


def check_reads(s3, bodies):
    conn = s3.connect()
    for key, body in bodies.items():
        reply = s3.get("bkt", key, connection=conn)
        assert (reply.status, reply.body == body) == (200, True), (key, reply)
    conn.close()
    listed = s3.request("GET", "bkt", query={"list-type": "2"}).xml
    assert int(listed.findtext("KeyCount")) == len(bodies)


def check_refused(s3, folder, size=10):
    reply = s3.put("bkt", "more", blob(size))
    assert (reply.status, reply.code) == (507, "StorageFull"), reply
    assert folder in reply.xml.findtext("Message"), reply.body


def delete(s3, bodies, count):
    conn = s3.connect()
    for key in list(bodies)[:count]:
        reply = s3.delete("bkt", key, connection=conn)
        assert reply.status == 204, (key, reply, reply.body)
        del bodies[key]
    conn.close()


def resumes(s3):
    eventually(lambda: s3.put("bkt", "again", blob(MIB, 7)).status == 200,
               timeout=30, every=0.1, what="writes to be taken again")
    assert s3.get("bkt", "again").body == blob(MIB, 7)
    assert s3.delete("bkt", "again").status == 204


def test_deleting_goes_on_without_a_byte_free(make_disk, serve):
    disk = make_disk()
    s = serve(os.path.join(disk.path, "data"))
    s3 = s3_of(s)
    bodies = put_some(s3)
    disk.fill()
    # What is put before the server has seen that is taken, and stays.
    eventually(lambda: s.metrics()["godwit_catalogue_full"] == 1)
    check_refused(s3, disk.path)
    check_refused(s3, disk.path, 2 * MIB)
    check = s3.request("GET", path="/-/health", query={"detail": ""}).body
    assert disk.path.encode() in check, check
    assert "NO ROOM" in s.cli("status", check=False).stdout.decode()
    delete(s3, bodies, 100)
    check_reads(s3, bodies)
    for turn in range(3):  # a start needs no room that is not kept
        disk.fill()
        s.restart(kill=turn % 2 == 0)
        check_reads(s3, bodies)
        check_refused(s3, disk.path)
        delete(s3, bodies, 50)
    log_bytes = os.path.getsize(s.log_path)
    assert log_bytes < 20000, s.log()
    disk.clear()
    resumes(s3)
    check_reads(s3, bodies)
    s.restart(kill=True)
    check_reads(s3, bodies)


def test_access_can_be_withdrawn_below_the_reserve(make_disk, serve):
    disk = make_disk()
    s = serve(os.path.join(disk.path, "data"))
    s3 = s3_of(s)
    s.cli("bucket", "add", "bkt", "--public-read", "on")
    s.stop()
    s.flags += ["--reserve", "1TiB"]
    s.start()
    check_refused(s3, disk.path)
    s.cli("bucket", "set", "bkt", "--public-read", "off")
    assert s3.request("GET", "bkt", query={"policy": ""}).status == 404
    assert b"a smaller --reserve" in s.cli("status", check=False).stdout
    s.flags += ["--reserve", "32MiB"]
    s.restart()
    resumes(s3)


def test_status_says_what_frees_full_drives(make_disk, serve):
    disk = make_disk()
    s = serve(None, *(f"--drive={disk.path}/drive{i}" for i in range(6)))
    s3, body = s3_of(s), blob(4 * MIB)
    numbers = itertools.count()
    assert s3.request("PUT", "bkt").status == 200
    assert b"--orphan-age" not in s.cli("status", check=False).stdout
    s.flags += ["--reserve", "256MiB"]
    s.restart()
    eventually(lambda: s3.put("bkt", f"k{next(numbers)}", body).status == 507)
    eventually(lambda: b"--orphan-age" in s.cli("status", check=False).stdout)


def test_a_change_of_code_that_does_not_fit_waits_and_leaves_room_for_uploads(make_disk, serve):
    disk = make_disk()
    s = serve(None, "--segment-bytes", "9MiB", "--reserve", str(disk.free() - 100 * MIB),
              *(f"--drive={disk.path}/drive{i}" for i in range(6)))
    s3, body = s3_of(s), blob(20 * MIB)
    for bucket in "bkt", "other":
        assert s3.request("PUT", bucket).status == 200
    assert s3.put("other", "first", blob(MIB)).status == 200
    assert b"can be spared" not in s.cli("bucket", "set", "other", "--ec", "1+2").stderr
    for key in "a", "b":
        assert s3.put("bkt", key, body).status == 200

    assert b"need about 60" in s.cli("bucket", "set", "bkt", "--ec", "1+2").stderr
    eventually(lambda: b"waits for space: drive" in s.cli("bucket", "show", "bkt").stdout)
    assert b"Recoding   bkt waits for space" in s.cli("status", check=False).stdout
    assert s3.put("other", "second", blob(MIB)).status == 200

    s.cli("bucket", "set", "bkt", "--ec", "default")
    eventually(lambda: b"recoding" not in s.cli("bucket", "show", "bkt").stdout)
    assert b"waits for space" not in s.cli("status", check=False).stdout
    assert s3.get("bkt", "a").body == body


def test_a_move_to_a_class_that_does_not_fit_waits_and_leaves_room_for_uploads(make_disk, serve):
    disk = make_disk()
    s = serve(None, "--segment-bytes", "9MiB", "--reserve", str(disk.free() - 100 * MIB),
              "--lifecycle-interval", "200ms", *(f"--drive={disk.path}/drive{i}" for i in range(6)))
    s3, body = s3_of(s), blob(30 * MIB)
    assert s3.request("PUT", "bkt").status == 200
    assert s3.put("bkt", "large", body).status == 200
    s.cli("class", "add", "COPIES", "--ec", "1+2")
    s.client().put_bucket_lifecycle_configuration(Bucket="bkt", LifecycleConfiguration={"Rules": [{
        "Status": "Enabled", "Filter": {"Prefix": "large"},
        "Transitions": [{"Date": "2020-01-01T00:00:00Z", "StorageClass": "COPIES"}]}]})

    eventually(lambda: b"is kept for uploads" in s.cli("class", "ls").stdout, what="the wait for space")
    assert s3.put("bkt", "other", blob(MIB)).status == 200
    assert b"4+2" in s.cli("explain", "s3://bkt/large").stdout
    assert s3.get("bkt", "large").body == body


def test_what_is_refused_while_a_disk_fills_is_never_there(make_disk, serve):
    """And what is taken is, also when the server is killed meanwhile."""
    disk = make_disk()
    s = serve(os.path.join(disk.path, "data"))
    s3 = s3_of(s)
    assert s3.request("PUT", "bkt").status == 200
    answers = {}

    def put(key):
        answers[key] = s3.put("bkt", key, b"x").status
        return answers[key]

    for turn in range(6):
        disk.fill()
        for i in range(20):
            put(f"{turn}-{i}")
        eventually(lambda: put(f"{turn}-{len(answers)}") == 507)
        if turn % 3 == 2:
            s.restart(kill=True)
        disk.clear()
        eventually(lambda: put(f"{turn}-{len(answers)}") == 200, timeout=30)
    assert set(answers.values()) == {200, 507}
    listed = s3.request("GET", "bkt", query={"list-type": "2"}).xml
    assert {key.text for key in listed.iter("Key")} == \
        {key for key, status in answers.items() if status == 200}


def test_deleting_makes_room_on_a_disk_without_a_byte_free(make_disk, serve):
    disk = make_disk()
    s = serve(os.path.join(disk.path, "data"))
    s3 = s3_of(s)
    assert s3.request("PUT", "bkt").status == 200
    for i in range(40):
        assert s3.put("bkt", f"k{i}", blob(MIB, i)).status == 200
    disk.fill()
    eventually(lambda: s3.put("bkt", "more", b"x").status == 507)
    for i in range(40):
        assert s3.delete("bkt", f"k{i}").status == 204
    eventually(lambda: disk.free() > 33 * MIB, timeout=60,
               what="the room that was deleted")
    resumes(s3)


def test_a_read_only_disk_is_served_from_the_start(make_disk, serve):
    disk = make_disk()
    s = serve(os.path.join(disk.path, "data"))
    s3 = s3_of(s)
    bodies = put_some(s3, 50)
    for kill in (True, False):
        s.kill9() if kill else s.stop()
        disk.remount("ro")
        s.start()
        check_reads(s3, bodies)
        check_refused(s3, disk.path)
        check_refused(s3, disk.path, 2 * MIB)
        reply = s3.delete("bkt", "small0")
        assert (reply.status, reply.code) == (507, "StorageFull"), reply
        check_reads(s3, bodies)
        assert s.metrics()["godwit_catalogue_full"] == 2
        status = json.loads(s.cli("status", "--json", check=False).stdout)
        assert status["catalogue"]["leaderless_ms"] == 0  # or it would soon be unready
        if not kill:  # A stop removes DATA/control.
            assert "the disk is read-only" in run_godwit("status", "--data", s.data).stderr
        disk.remount("rw")
        resumes(s3)
        eventually(lambda: s.metrics()["godwit_catalogue_full"] == 0)
        check_reads(s3, bodies)
    s.restart(kill=True)
    check_reads(s3, bodies)


def test_what_only_the_log_has_is_read_from_a_read_only_disk(make_disk, serve):
    """A power cut may take the last commits from the database, not from the
    log."""
    disk = make_disk()
    data = os.path.join(disk.path, "data")
    s = serve(data)
    s3 = s3_of(s)
    assert s3.request("PUT", "bkt").status == 200
    s.stop()
    subprocess.run(["cp", "-a", os.path.join(data, "meta/catalogue.db"),
                    os.path.join(disk.path, "before")], check=True)
    s.start()
    bodies = {f"k{i}": blob(1000, i) for i in range(200)}
    for key, body in bodies.items():
        assert s3.put("bkt", key, body).status == 200
    s.kill9()
    for path in glob.glob(os.path.join(data, "meta/catalogue.db*")):
        os.unlink(path)
    os.rename(os.path.join(disk.path, "before"),
              os.path.join(data, "meta/catalogue.db"))
    disk.remount("ro")
    s.start()
    check_reads(s3, bodies)
    disk.remount("rw")
    resumes(s3)
    s.restart(kill=True)
    check_reads(s3, bodies)


def test_a_disk_that_turns_read_only_is_read(make_disk, serve):
    """As ext4 does by itself after an error."""
    disk = make_disk()
    s = serve(os.path.join(disk.path, "data"))
    s3 = s3_of(s)
    bodies = put_some(s3, 50)
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        device = next(line.split(" - ")[1].split()[1] for line in file
                      if line.split()[4] == disk.path)
    trigger = f"/sys/fs/ext4/{os.path.basename(device)}/trigger_fs_error"
    try:
        with open(trigger, "w", encoding="utf-8") as file:
            file.write("a test")
    except OSError:
        pytest.skip("this kernel makes no errors of file systems")
    eventually(lambda: s3.put("bkt", "more", b"x").status == 507)
    check_refused(s3, disk.path)
    assert b"below the reserve" not in s3.put("bkt", "more", b"x").body
    check_reads(s3, bodies)
    assert s3.delete("bkt", "small0").status in (503, 507)
    time.sleep(2)
    check_reads(s3, bodies)
    assert s.stop() == 0


def test_one_read_only_drive_is_no_failed_one(make_disk, serve, tmp_path):
    disk = make_disk()
    drives = [str(tmp_path / f"drive{i}") for i in range(5)]
    drives.append(os.path.join(disk.path, "drive"))
    s = serve(str(tmp_path / "data"), *(f"--drive={d}" for d in drives))
    s3 = s3_of(s)
    bodies = put_some(s3, 10)
    s.stop()
    disk.remount("ro")
    s.start()

    def state():
        return json.loads(s.cli("status", "--json").stdout)["drives"][5]

    eventually(lambda: state()["state"] == "full", what="the drive to be full")
    assert "Read-only" in state()["reason"]
    assert b"NO ROOM    drive 5 " in s.cli("status", check=False).stdout
    assert "Drive 5 is read-only." in json.loads(s.cli("status", "--json").stdout)["survives"]["says"]
    assert s3.put("bkt", "new", blob(MIB, 3)).status == 200
    assert s3.delete("bkt", "large0").status == 204
    del bodies["large0"]
    bodies["new"] = blob(MIB, 3)
    check_reads(s3, bodies)
    disk.remount("rw")
    eventually(lambda: state()["state"] == "up", what="the drive to be up")
    assert "drive failed" not in s.log()
    check_reads(s3, bodies)


def test_a_catalogue_that_is_told_to_shrink_waits_for_room(make_disk, serve):
    disk = make_disk(512)
    s = serve(os.path.join(disk.path, "data"))
    s.cli("bench", "get", "--bucket", "gone", "--objects", "1500", "--size",
          "4KiB", "--duration", "10ms")  # less than is given back unasked
    s.cli("rm", "s3://gone", "--recursive")

    def database_bytes():
        status = json.loads(s.cli("status", "--json").stdout)
        return status["catalogue"]["database_bytes"]

    assert database_bytes() > 8 * MIB
    with open(os.path.join(disk.path, "filler"), "wb") as file:
        os.posix_fallocate(file.fileno(), 0, disk.free() - 48 * MIB)
    s.cli("catalogue", "shrink")
    time.sleep(1)
    assert database_bytes() > 8 * MIB
    disk.clear()
    eventually(lambda: database_bytes() < 2 * MIB)
