"""Goal: downloads lose nothing on a disk that takes two names for one, and odd names stop nothing.

Method: the commands run against a real server. The disk is an exFAT through FUSE, which ignores case
and gives one file a different inode number under each spelling. Mounting it needs root.
"""
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest

from rig.s3.site import Site
from rig.server import GODWIT
from rig.util import MIB, blob, eventually

TWINS = "p/IMG.JPG", "p/img.jpg"  # their contents have one size
REFUSED = "the disk takes this name"


def run(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()


@pytest.fixture(scope="module")
def exfat():
    with tempfile.TemporaryDirectory() as top:
        image, folder = f"{top}/image", f"{top}/disk"
        os.mkdir(folder)
        with open(image, "wb") as file:
            file.truncate(16 * MIB)
        device = None
        try:
            try:
                run("/usr/sbin/mkfs.exfat", image)
                device = run("/usr/sbin/losetup", "--find", "--show", image)
                run("/usr/sbin/mount.exfat-fuse", device, folder)
            except (OSError, subprocess.CalledProcessError):
                pytest.skip("no exFAT can be mounted here")
            yield folder
            eventually(lambda: subprocess.run(["umount", folder], capture_output=True).returncode == 0)
        finally:
            if device:
                run("/usr/sbin/losetup", "--detach", device)


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


@pytest.fixture
def x(server, bucket, exfat):
    return Site(server, bucket, tempfile.mkdtemp(dir=exfat))


def texts(site):
    """The kernel caches a file's size for each spelling, even if it is replaced under another."""
    run("stat", "--cached=never", site.dir, *(site.dir / name for name in site.files()))
    return sorted((site.dir / name).read_text() for name in site.files())


def sealed(t, keys):
    """Stores @keys sealed, and returns the options that open them."""
    top = pathlib.Path(tempfile.mkdtemp())
    recipient = run(GODWIT, "identity", "add", "--output", top / "key").split()[-1]
    for name in keys:
        (top / "plain").write_text(name)
        run(GODWIT, "seal", "-r", recipient, "--output", top / "sealed", top / "plain")
        t.run("cp", top / "sealed", f"{t.url}/{name}")
    shutil.copy(top / "key", t.tmp / "key")
    shutil.rmtree(top)
    return "--identity", t.tmp / "key"


@pytest.mark.parametrize("parallel", [1, 8])
def test_mv_keeps_every_object_that_has_no_file_of_its_own(x, parallel):
    keys = sorted([*TWINS, "p/Ä", "p/ä", "p/D/a", "p/d/a", "p/d/b", "p/alone"])
    x.put(*keys)
    for _ in range(2):
        x.fails(1, "not moved", "mv", "-r", "--parallel", parallel, f"{x.url}/p", x.dir)
        assert {*texts(x), *x.keys()} == set(keys)
        assert "p/alone" not in x.keys()
        for key in set(keys) - set(x.keys()):
            assert key[2:] in x.files() and (x.dir / key[2:]).read_text() == key


def test_mv_of_named_objects_and_prefixes_replaces_no_twin(x):
    x.put(*TWINS, "D/a", "d/a")
    x.fails(1, REFUSED, "mv", *(f"{x.url}/{key}" for key in TWINS), x.dir)
    x.fails(1, REFUSED, "mv", f"{x.url}/p/img.jpg", x.dir / "img.jpg")
    x.fails(1, REFUSED, "mv", "--dry-run", f"{x.url}/p/img.jpg", x.dir)
    x.fails(1, REFUSED, "mv", "-r", f"{x.url}/D", f"{x.url}/d", x.dir)
    assert (texts(x), x.keys()) == (["D/a", "p/IMG.JPG"], ["d/a", "p/img.jpg"])
    x.put("p/IMG.JPG", text="newer")
    x.run("mv", f"{x.url}/p/IMG.JPG", x.dir)
    assert texts(x) == ["D/a", "newer"]
    x.run("cp", f"{x.url}/p/img.jpg", x.dir / "img.jpg")
    assert texts(x) == ["D/a", "p/img.jpg"]


def test_opened_twins_do_not_replace_each_other(x):
    x.fails(1, REFUSED, "mv", "-r", *sealed(x, TWINS), f"{x.url}/p", x.dir)
    assert sorted(texts(x) + x.keys()) == list(TWINS)


@pytest.mark.parametrize("command", [("cp", "-r"), ("sync",)])
def test_a_copy_reports_a_twin_and_brings_the_rest(x, command):
    x.put(*TWINS, "p/D/a", "p/d/b")
    x.fails(1, REFUSED, *command, f"{x.url}/p", x.dir)
    first = texts(x)
    assert len(first) == 3 and {"p/D/a", "p/d/b"} < set(first)
    said = x.fails(1, REFUSED, *command, f"{x.url}/p", x.dir)
    assert texts(x) == first
    if command == ("sync",):
        assert said.count(REFUSED) == 1
        x.fails(1, REFUSED, "sync", "--size-only", f"{x.url}/p", x.dir)


def test_a_file_in_a_folder_of_another_spelling_is_not_replaced_later(x):
    """Each source, like each page of a listing, is copied by itself."""
    x.put("A/sub/y", "a/sub/y", "a/sub/old")
    x.write("a/sub/old", text="stale")
    x.fails(1, REFUSED, "cp", "-r", f"{x.url}/A", f"{x.url}/a", x.dir)
    assert texts(x) == ["A/sub/y", "a/sub/old"]


def test_sync_down_keeps_the_file_of_a_key_that_was_respelt(x):
    x.write("IMG.JPG", "extra")
    x.put("p/img.jpg", text="IMG.JPG")
    x.fails(1, "nothing was deleted", "sync", "--delete", f"{x.url}/p", x.dir)
    assert x.files() == ["IMG.JPG", "extra"]


def test_sync_up_deletes_a_twin_only_if_the_file_is_its_copy(x):
    x.put(*TWINS, "p/gone")
    x.put("p/old", text="same")
    x.write("IMG.JPG", text="p/IMG.JPG")
    x.write("OLD", text="same")
    x.fails(1, "p/img.jpg: not deleted", "sync", "--delete", x.dir, f"{x.url}/p")
    assert x.keys() == ["p/IMG.JPG", "p/OLD", "p/img.jpg"]


def test_twins_are_two_files_where_the_disk_tells_them_apart(t):
    keys = sorted([*TWINS, "p/\u00e9", "p/e\u0301"])
    for _ in range(2):
        t.put(*keys)
        t.run("mv", "-r", f"{t.url}/p", t.dir)
        assert (texts(t), t.keys()) == (keys, [])


@pytest.mark.parametrize("disk", ["t", "x"])
def test_the_longest_names_arrive(request, disk):
    site = request.getfixturevalue(disk)
    names = ["n" * 254 + "1", "n" * 254 + "2", "a" + "語" * 84]
    site.put(*(f"p/{name}" for name in names), "p/" + "n" * 256)
    site.fails(1, "1 failed", "sync", f"{site.url}/p", site.dir)
    assert site.files() == sorted(names)
    site.run("cp", "-r", *sealed(site, ["q/" + names[0]]), f"{site.url}/q", site.dir)
    assert (site.dir / names[0]).read_text() == "q/" + names[0]


@pytest.mark.parametrize("versions", [False, True])
def test_keys_that_xml_cannot_carry_are_copied_and_removed(t, s3, versions):
    names = ["a", "b\uffff", "c\ufffe", "d\x01", "z"]
    if versions:
        s3.put_bucket_versioning(Bucket=t.bucket, VersioningConfiguration={"Status": "Enabled"})
    t.write(*names)
    (t.dir / names[1]).write_bytes(blob(5 * MIB))
    assert len(t.run("sync", "--multipart-min", "5MiB", t.dir, f"{t.url}/p")) == 5
    assert len(t.run("cp", "-r", f"{t.url}/p", f"{t.url}/q")) == 5
    assert t.run("rm", "-r", f"{t.url}/p") == [f"delete p/{name}" for name in names]
    t.run("rb", "--force", "--versions", t.url)
    t.server.cli("mb", t.url)


def test_an_edit_that_keeps_size_and_time_is_synced_either_way(t):
    def edit(text):
        before = (t.dir / "f").stat()
        t.write("f", text=text)
        os.utime(t.dir / "f", ns=(before.st_atime_ns, before.st_mtime_ns))

    t.put("p/f", text="100")
    t.run("sync", f"{t.url}/p", t.dir)
    edit("200")
    assert t.run("sync", f"{t.url}/p", t.dir) == ["copy f"]
    edit("300")
    assert t.run("sync", t.dir, f"{t.url}/p") == ["copy p/f"]
    assert t.read("p/f") == b"300"
