"""Goal: sync, mv, rm, du and rb do what docs/reference/SYNC.md says, and never lose the only copy.

Method: the commands run against a real server. Where something must fail or change in
the middle of a command, a proxy calls the test before it passes a request on.
"""
import datetime
import functools
import json
import os
import pathlib
import re
import select
import subprocess

import pytest

from rig.remotes import site_group
from rig.remotes.linked import Linked, versioned
from rig.s3 import refusing_proxy
from rig.s3.site import Site
from rig.server import GODWIT, environment
from rig.setups import REGION
from rig.util import ACL, MIB, blob, eventually, share_with_one_user

proxy = refusing_proxy.proxy  # a fixture


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


# ---- what is copied ----

def test_a_dot_is_not_taken_for_the_name_of_a_copy(t):
    t.write("a")
    t.put("b")
    t.fails(2, "leave out the dot", "mv", t.dir / "a", f"{t.url}/.")
    t.fails(2, "leave out the dot", "mv", f"{t.url}/b", f"{t.url}/p/.")
    assert (t.files(), t.keys()) == (["a"], ["b"])


def test_sync_up_copies_only_what_changed(t):
    t.write("a", "d/b", "d/ä +&")
    assert t.run("sync", t.dir, f"{t.url}/p") == ["copy p/a", "copy p/d/b", "copy p/d/ä +&"]
    assert t.lines("sync", t.dir, f"{t.url}/p/") == [
        {"action": "summary", "copied": 0, "deleted": 0, "unchanged": 3, "failed": 0}]
    t.write("a", text="A")  # the same size, and an older time
    os.utime(t.dir / "a", (1, 1))
    os.utime(t.dir / "d/b")
    assert t.run("sync", "--size-only", t.dir, f"{t.url}/p") == []
    assert t.run("sync", t.dir, f"{t.url}/p") == ["copy p/a"]
    assert t.read("p/a") == b"A"


def test_sync_down_notices_a_change_on_either_side(t):
    t.put("a", "b", "d/c")
    t.raw.put(t.bucket, "mark/", b"")
    assert t.run("sync", t.url, t.dir) == ["copy a", "copy b", "copy d/c"]
    assert t.run("sync", t.url, t.dir) == t.run("sync", "--delete", t.dir, t.url) == []
    t.put("a", text="A")
    t.write("b", text="B")
    assert t.run("sync", t.url, t.dir) == ["copy a", "copy b"]
    assert (t.dir / "a").read_text() + (t.dir / "b").read_text() == "Ab"
    stamp = (t.dir / "b").stat().st_mtime_ns
    t.write("b", text="X")
    os.utime(t.dir / "b", ns=(stamp, stamp))
    assert t.run("sync", "--size-only", t.url, t.dir) == []
    assert t.run("sync", "--checksum", t.url, t.dir) == ["copy b"]


def test_a_download_keeps_the_permissions_of_the_file_that_it_replaces(t):
    key = t.tmp / "key"
    recipient = subprocess.run([GODWIT, "identity", "add", "--output", key], check=True,
                               capture_output=True, text=True).stdout.split()[-1]
    t.write("private", "fixed")
    subprocess.run([GODWIT, "seal", "-r", recipient, "--output", t.tmp / "sealed", t.dir / "fixed"],
                   check=True)
    t.put("p/private", "p/fixed")
    t.run("cp", t.tmp / "sealed", f"{t.url}/sealed")
    (t.dir / "private").chmod(0o600)
    (t.dir / "fixed").chmod(0o550)
    assert t.run("sync", f"{t.url}/p", t.dir) == ["copy fixed", "copy private"]
    t.run("cp", "--identity", key, f"{t.url}/sealed", t.dir / "private")
    assert {p.name: (p.read_text(), p.stat().st_mode & 0o777) for p in t.dir.iterdir()} == {
        "private": ("fixed", 0o600), "fixed": ("p/fixed", 0o550)}


def test_a_download_keeps_an_acl_and_the_mode_behind_a_link(t):
    t.write("shared", "private")
    acl = share_with_one_user(t.dir / "shared")
    (t.dir / "private").chmod(0o600)
    (t.dir / "link").symlink_to("private")
    t.put("k")
    for name in "shared", "link":
        t.run("cp", f"{t.url}/k", t.dir / name)
    assert os.getxattr(t.dir / "shared", ACL) == acl
    assert (t.dir / "link").lstat().st_mode & 0o777 == 0o600


def test_part_files_are_neither_left_in_vain_nor_uploaded(t):
    t.write("g/h", "mine.godwit-part", "big.0123456789abcdef.godwit-part")
    t.put("p/g")
    t.fails(1, "is a folder", "mv", "-r", f"{t.url}/p", t.dir)
    assert len(t.files()) == 3
    assert t.run("sync", t.dir, f"{t.url}/q") == ["copy q/g/h", "copy q/mine.godwit-part"]


def test_sync_between_stores_compares_objects_of_other_parts(t, make_server):
    other = make_server(env=dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"),
                                     t.server.credentials)))
    t.server.cli("mb", t.url, "--endpoint", other.endpoint)
    (t.dir / "large").write_bytes(blob(6 * MIB))
    t.write("small")
    up = ("sync", "--multipart-min", "5MiB", "--part-size", "5MiB", t.dir, t.url)
    across = ("sync", "--delete", "--to-endpoint", other.endpoint, t.url, t.url)
    assert t.run(*up) == t.run(*across) == ["copy large", "copy small"]
    assert t.run(*up, "--checksum") == t.run(*across) == []
    (t.dir / "large").write_bytes(blob(6 * MIB, seed=1))
    (t.dir / "small").unlink()
    assert t.run(*up, "--delete") == t.run(*across) == ["copy large", "delete small"]
    assert t.run("mv", "-r", "--to-endpoint", other.endpoint, t.url, t.url) == ["move large"]
    assert t.keys() == []


def test_the_target_is_examined_once(t, proxy):
    asked = []
    store = proxy(lambda *request: asked.append(request), name="Godwit")
    t.write("a", "b", "c")
    t.run("sync", t.dir, t.url, "--endpoint", store)
    t.run("mv", *t.dir.iterdir(), f"{t.url}/p/", "--endpoint", store)
    t.run("cp", f"{t.url}/a", f"{t.url}/b", f"{t.url}/q/", "--endpoint", store)
    assert asked.count(("HEAD", f"/{t.bucket}")) == 3
    assert sum("?encryption" in target for _, target in asked) == 1


@pytest.mark.parametrize("attributes", [True, False])
def test_an_opened_file_is_fetched_again_after_an_edit_but_not_after_a_chmod(t, attributes):
    if not attributes and subprocess.run(["unshare", "-rm", "true"], capture_output=True).returncode:
        pytest.skip("no mount namespaces here")
    recipient = t.server.cli("identity", "add", "--output", str(t.tmp / "key"), text=True).stdout.strip()
    script = f"""{"" if attributes else "mount -t ramfs none out"}
        put() {{ echo $1 | "$0" seal -r {recipient} --output - - | "$0" cp - {t.url}/f >&2; }}
        fetch() {{ "$0" sync --json --identity key {t.url} out | tail -1; }}
        put one; fetch
        chmod 640 out/f; fetch
        chmod 660 out/f; fetch
        touch -r out/f time; echo ONE >out/f; touch -r time out/f; fetch
        put two; fetch; grep -q two out/f"""
    (t.tmp / "out").mkdir()
    done = subprocess.run(
        [*([] if attributes else ["unshare", "-rm"]), "sh", "-ec", script, GODWIT], cwd=t.tmp,
        check=True, stdout=subprocess.PIPE, env=environment(
            GODWIT_ENDPOINT=t.server.endpoint, AWS_SHARED_CREDENTIALS_FILE=t.server.credentials_path))
    assert [json.loads(line)["copied"] for line in done.stdout.splitlines()] == [1, 0, 0, 1, 1]


def test_sync_opens_sealed_objects_and_names(t):
    key = t.tmp / "key"
    recipient = t.server.cli("identity", "create", "--output", str(key)).stdout.decode().strip()

    def seal(name, text):
        (t.tmp / "plain").write_text(text)
        (t.dir / name).unlink(missing_ok=True)
        t.server.cli("seal", str(t.tmp / "plain"), "-r", recipient, "--output", str(t.dir / name))

    seal("a", "one")
    seal("b", "two")
    out = t.tmp / "out"
    up = ("sync", "--delete", "--names", key, t.dir, f"{t.url}/p")
    down = ("sync", "--delete", "--names", key, "--identity", key, f"{t.url}/p", out)
    assert t.run(*up) == ["copy p/a", "copy p/b"] and "p/a" not in t.keys()
    for command in ("sync", "--names", key, f"{t.url}/p", out), down:  # plaintext replaces ciphertext
        assert t.run(*command) == [f"copy {out}/a", f"copy {out}/b"]
    assert t.run(*up) == t.run(*down) == []
    assert t.lines("du", "--names", key, f"{t.url}/p")[0]["objects"] == 2
    t.fails(1, "looks sealed", "rm", "-r", "--force", "--exclude", "*/a", t.url)
    assert len(t.keys()) == 2
    seal("a", "ONE")
    (t.dir / "b").unlink()
    assert t.run(*up, "--exclude", "b") == ["copy p/a"]
    assert t.run(*up) == ["delete p/b"]
    assert t.run(*down) == [f"copy {out}/a", f"delete {out}/b"]
    assert (out / "a").read_text() == "ONE"
    foreign = t.keys()[0].split("/")[0] + "/foreign"
    t.put(foreign)
    assert t.run(*up) == [] and foreign in t.keys()
    t.fails(1, "not sealed by this identity", *down)


def test_a_large_file_that_changes_is_not_published(t, proxy):
    (t.dir / "f").write_bytes(blob(6 * MIB))
    through = proxy(lambda method, target: "partNumber=2" in target and os.utime(t.dir / "f", (1, 1)))
    t.fails(1, "changed during the upload", "sync", "--endpoint", through,
            "--multipart-min", "5MiB", "--part-size", "5MiB", t.dir, t.url)
    assert t.keys() == []


# ---- filters and dry runs ----

@pytest.mark.parametrize("filters,selected", [
    (["--exclude", "*.tmp"], ["a.jpg", "d/c.jpg", "é"]),
    (["--exclude", "*", "--include=*.jpg"], ["a.jpg", "d/c.jpg"]),
    (["--exclude", "*", "--include", "*.jpg", "--exclude", "d/"], ["a.jpg"]),
    (["--exclude", "d/*", "--include", "d/e/*", "--exclude", "?", "--exclude", "[a-b].*"],
     ["d/e/f.tmp"]),
    (["--exclude", "d"], ["a.jpg", "b.tmp", "é"]),
    (["--exclude", "*", "--include", "*/e", "--include", "a"], ["d/e/f.tmp"]),
])
def test_the_last_pattern_decides_and_a_dry_run_changes_nothing(t, filters, selected):
    names = ["a.jpg", "b.tmp", "d/c.jpg", "d/e/f.tmp", "é"]
    t.write(*names)
    t.put(*(f"p/{name}" for name in names))
    for command, action in ((["cp", "-r"], "copy"), (["mv", "-r"], "move"), (["sync"], "copy")):
        for source, target, shown in ((t.dir, f"{t.url}/q", "q"), (f"{t.url}/p", t.dir / "q", "q"),
                                      (f"{t.url}/p", f"{t.url}/q", "q")):
            assert t.run(*command, "--dry-run", *filters, source, target) == [
                f"{action} {shown}/{name}" for name in selected]
    removed = [f"delete p/{name}" for name in selected]
    assert t.run("rm", "-r", "--dry-run", *filters, f"{t.url}/p") == removed
    assert t.files() == names and len(t.keys()) == 5 and not (t.dir / "q").exists()
    assert t.run("rm", "-r", *filters, f"{t.url}/p") == removed
    assert t.keys() == [f"p/{name}" for name in names if name not in selected]


def test_a_dry_run_names_the_patterns_without_effect(t):
    t.write("a.log", "cache/x", "conf.d/y", "{a,b}[")
    t.run("sync", t.dir, t.url)
    filters = ["--exclude", "cache", "--exclude", "*.d", "--include", "*.log",
               "--exclude", "[{]a,b}[[]"]
    for words in (["sync", t.dir, f"{t.url}/q"], ["mv", "-r", t.url, t.tmp], ["rm", "-r", t.url]):
        told = t.fails(0, "warning", *words, "--dry-run", *filters)
        assert re.findall(r'(--\w+ ".*") had no effect', told) == [
            '--exclude "*.d"', '--include "*.log"']
    assert t.fails(0, "", "sync", t.dir, t.url, *filters) == ""
    t.write("deep/cache/x")
    up = ("sync", "--dry-run", t.dir, t.url, "--exclude", "cache")
    t.fails(0, 'matches only at the top; for the deeper ones, add --exclude "*/cache"', *up)
    assert t.fails(0, "", *up, "--exclude", "*/cache") == ""


def test_single_names_in_text_and_json(t):
    t.write("a")
    t.put("k")
    assert t.server.cli("cp", "--dry-run", str(t.dir / "a"), t.url).stdout.decode() == \
        f"would copy {t.dir}/a to {t.url}/a\n"
    assert t.lines("rm", "--dryrun", f"{t.url}/k") == [
        {"action": "delete", "dry_run": True, "target": f"{t.url}/k"}]
    assert t.run("rm", "-r", "--bucket", "--dry-run", t.url) == ["delete k", f"delete {t.url}"]
    assert t.run("rm", "--exclude", "k", f"{t.url}/k") == []
    assert t.run("cp", "--exclude", "a", t.dir / "a", t.url) == [] and t.keys() == ["k"]
    assert t.lines("cp", f"{t.url}/k", t.dir) == [
        {"action": "copy", "source": f"{t.url}/k", "target": f"{t.dir}/k", "bytes": 1}]
    for words in (["cp", "--dry-run", f"{t.url}/none", str(t.dir)], ["rb", t.url],
                  ["du", "s3://no-such-bucket"],
                  ["cp", "--dry-run", str(t.dir / "a"), "s3://no-such-bucket"]):
        done = t.server.cli(*words, "--json", check=False)
        assert done.returncode == 1 and json.loads(done.stdout)["action"] == "error"


def test_names_do_not_control_the_terminal(t):
    t.write("a\x1b[2J")
    (t.dir / "b\x1b[2J").symlink_to("nowhere")
    screen, terminal = os.openpty()
    subprocess.run([GODWIT, "sync", "--endpoint", t.server.endpoint, t.dir, t.url],
                   env=environment(AWS_SHARED_CREDENTIALS_FILE=t.server.credentials_path),
                   stdout=terminal, stderr=terminal, timeout=120)
    shown = b""
    while b"1 failed" not in shown and select.select([screen], [], [], 30)[0]:
        shown += os.read(screen, 4096)
    os.close(terminal)
    os.close(screen)
    assert b"a?[2J" in shown and b"b?[2J: No such file" in shown and b"\x1b[2J" not in shown


def test_what_cannot_be_meant_is_refused(t):
    t.put("k")
    for message, *words in (
            ("put --exclude '*' before it", "rm", "-r", "--include", "*.tmp", t.url),
            ("give a name below", "sync", "--delete", "--exclude", "./k", t.dir, t.url),
            ("put --exclude '*' before it", "sync", "--include", "*.jpg", t.dir, t.url),
            ("every file in every folder", "sync", "--exclude", "*", "--include", "*/", t.dir, t.url),
            ("write [v]/cache", "rm", "-r", "--exclude", "v/cache", f"{t.url}/u/v/"),
            ("patterns begin below", "mv", "-r", "--exclude", "u/v/*", f"{t.url}/u/v", t.dir),
            ("patterns begin below", "sync", "--delete", "--exclude", "dir/mine", t.url, t.dir),
            ("a pattern for each", "rm", "-r", "--exclude", "*.{log,txt}", t.url),
            ("[ has no ]", "rm", "-r", "--exclude", "[!]", t.url),
            ("** is not supported", "rm", "-r", "--exclude", "**/logs/**", t.url),
            ("cannot be combined", "rm", "-r", "--bucket", "--exclude", "k", t.url),
            ("TARGET is empty", "sync", "--dry-run", "--delete", t.url, ""),
            ("neither", "sync", t.dir, t.tmp),
            ("standard output", "mv", f"{t.url}/k", "-"),
            ("standard output", "cp", "--json", f"{t.url}/k", "-"),
            ("without a key", "rb", "--force", f"{t.url}/k")):
        t.fails(2, message, *words)
    assert t.keys() == ["k"]


# ---- sync --delete ----

def test_delete_spares_what_is_excluded_linked_or_beside(t):
    t.write("a")
    (t.dir / "linked").symlink_to(t.tmp)
    t.put("p/old", "p/keep.tmp", "p/linked/x", "p2/other", "p")
    up = ("sync", "--delete", "--exclude", "*.tmp", t.dir, f"{t.url}/p")
    assert t.run(*up, "--dry-run") == t.run(*up) == ["copy p/a", "delete p/old"]
    t.fails(0, "linked: is a link to a folder, and is not followed", *up)
    assert t.keys() == ["p", "p/a", "p/keep.tmp", "p/linked/x", "p2/other"]
    t.write("gone/deep/x", "mine.tmp")
    down = ("sync", "--delete", "--exclude", "*.tmp", f"{t.url}/p2", t.dir)
    assert t.run(*down, "--dry-run") == t.run(*down) == [
        "copy other", "delete a", "delete gone/deep/x"]
    assert sorted(os.listdir(t.dir)) == ["linked", "mine.tmp", "other"]


def test_delete_needs_a_whole_folder(t):
    t.put("only")
    t.fails(1, "No such file", "sync", "--delete", t.tmp / "typo", t.url)
    t.fails(1, "--allow-empty", "sync", "--delete", t.dir, t.url)
    t.fails(1, "for a single object, use cp", "sync", f"{t.url}/only", t.dir)
    t.write("a")
    t.fails(1, "Not a directory", "sync", "--delete", t.dir / "a", t.url)
    (t.dir / "broken").symlink_to("nowhere")
    t.fails(1, "nothing was deleted", "sync", "--delete", t.dir, t.url)
    (t.dir / "broken").unlink()
    (t.dir / ("d/" * 260)).mkdir(parents=True)  # not even root can list it whole
    t.fails(1, "nothing was deleted", "sync", "--delete", t.dir, t.url)
    assert t.keys() == ["a", "only"]
    assert t.run("sync", "--delete", "--exclude", "d/*", t.dir, t.url) == ["delete only"]
    (t.tmp / "empty").mkdir()
    assert t.run("sync", "--delete", "--allow-empty", t.tmp / "empty", t.url) == ["delete a"]


def test_delete_needs_every_page_and_every_copy(t, proxy):
    t.write(*(f"{i:04}" for i in range(1001)))
    t.run("sync", "--parallel", "32", t.dir, t.url)
    t.fails(1, "nothing there", "sync", "--delete", f"{t.url}/typo", t.dir)
    t.fails(1, "NoSuchBucket", "sync", "--delete", "s3://no-such-bucket", t.dir)
    t.fails(1, "403", "sync", "--delete", t.url, t.dir, "--endpoint",
            proxy(lambda method, target: "continuation-token" in target))
    assert len(t.files()) == 1001
    new = t.tmp / "new"
    new.mkdir()
    (new / "f").write_text("f")
    t.fails(1, "nothing was deleted", "sync", "--delete", new, t.url, "--endpoint",
            proxy(lambda method, target: method == "PUT"))
    assert t.lines("du", t.url) == [{"target": t.url, "objects": 1001, "bytes": 4004}]
    assert len(t.run("sync", "--delete", new, t.url)) == 1002 and t.keys() == ["f"]


@pytest.mark.parametrize("command", [["sync", "--delete"], ["mv", "-r"], ["cp", "-r"]])
def test_nothing_is_written_or_deleted_outside_the_folder(t, s3, command):
    outside = t.tmp / "outside"
    outside.mkdir()
    (outside / "mine").write_text("mine")
    (t.dir / "link").symlink_to(outside)
    (t.dir / "file").symlink_to(outside / "mine")
    for key in ("../outside/up", "link/new", "link/mine", "file", "a/b", "a//b"):
        s3.put_object(Bucket=t.bucket, Key=key, Body=key.encode())
    told = t.fails(1, "is a link", *command, t.url, t.dir)
    assert "would lead outside" in told and "a//b: not copied" in told
    assert {p.name: p.read_text() for p in outside.iterdir()} == {"mine": "mine"}
    assert (t.dir / "a/b").read_text() == "a/b" and (t.dir / "file").read_text() == "file"
    assert {"../outside/up", "link/new", "link/mine", "a//b"} <= set(t.keys())


# ---- mv ----

def test_mv_in_every_direction(t):
    t.write("a", "d/e/b")
    (t.dir / "link").symlink_to("a")
    assert t.run("mv", "-r", t.dir, f"{t.url}/p") == ["move p/a", "move p/d/e/b", "move p/link"]
    assert os.listdir(t.dir) == [] and t.read("p/link") == b"a"
    assert t.run("mv", f"{t.url}/p/a", f"{t.url}/p/c") == ["move p/c"]
    assert t.run("mv", "-r", "--where", "size > 1", f"{t.url}/p", f"{t.url}/p2") == ["move p2/d/e/b"]
    t.write("c")
    assert t.run("mv", "-r", "--no-clobber", f"{t.url}/p", t.dir) == ["move link"]
    assert t.keys() == ["p/c", "p2/d/e/b"] and (t.dir / "c").read_text() == "c"


def test_mv_keeps_a_source_that_failed_or_changed(t, proxy):
    t.write("f", "newer")
    t.fails(1, "403", "mv", t.dir / "f", t.url, "--endpoint", proxy(lambda *_: True))
    t.fails(1, "copied, but not removed", "mv", t.dir / "f", t.url, "--endpoint",
            proxy(lambda method, _: method == "PUT" and os.replace(t.dir / "newer", t.dir / "f")))
    assert (t.dir / "f").read_text() == "newer"
    for target in t.dir, f"{t.url}/g":
        t.put("f")
        t.fails(1, "has changed meanwhile", "mv", f"{t.url}/f", target, "--endpoint",
                proxy(lambda method, _: method == "DELETE" and t.put("f", text="F")))
        assert t.read("f") == b"F"


@pytest.mark.parametrize("name", ["MinIO", "AmazonS3"])
def test_a_store_that_treats_keys_as_paths_costs_no_object(t, proxy, s3, name):
    def without_g_h(body):
        def blank(entry):
            return b" " * len(entry[0]) if re.search(b"<Key>g(/|%2F)h<", entry[0]) else entry[0]
        return re.sub(b"<Contents>.*?</Contents>", blank, body)

    store, paths = proxy(lambda _, target: "//" in target and 400, without_g_h, name), f"paths-{name.lower()}"
    s3.create_bucket(Bucket=paths)
    for key in "/lead", "lead", "g", "g/h":
        s3.put_object(Bucket=t.bucket, Key=key)
    told = t.fails(1, "2 not moved", "mv", "-r", t.url, f"s3://{paths}", "--to-endpoint", store)
    assert "/lead: not copied" in told and f"s3://{paths} does not list g/h" in told
    assert t.keys() == ["/lead", "g/h"]
    t.write("g/h")
    t.fails(1, "does not list g/h", "mv", "-r", t.dir, f"s3://{paths}", "--endpoint", store)
    assert t.files() == ["g/h"]
    t.put("g/old")
    back = "sync", "--delete", f"s3://{paths}", t.url, "--from-endpoint"
    assert t.run(*back, store) == ["copy g", "copy lead", "delete /lead", "delete g/old"]
    t.fails(1, "g/h: not deleted", *back,
            proxy(lambda _, target: target.endswith("g/h"), without_g_h, name))
    assert "g/h" in t.keys()


def test_a_store_that_keeps_unusual_keys_gets_them_and_no_probe(t, proxy, s3):
    s3.create_bucket(Bucket="literal")
    for key in "a//b", "a/b":
        s3.put_object(Bucket=t.bucket, Key=key)
    t.run("mv", "-r", t.url, "s3://literal", "--to-endpoint", proxy())
    assert [row["Key"] for row in s3.list_object_versions(Bucket="literal")["Versions"]] == ["a//b", "a/b"]


@pytest.mark.parametrize("second_address", [False, True])
def test_overlaps_are_refused(t, proxy, second_address):
    t.put("p/a", "p/q/a")
    more = ["--to-endpoint", proxy()] if second_address else []
    for message, command, source, target in (
            ("are the same", ["mv"], "p/a", "p/a"), ("are the same", ["mv"], "p/a", "p/"),
            ("are the same", ["mv", "-r"], "p", "p/"), ("overlap", ["mv", "-r"], "p", "p/q"),
            ("overlap", ["mv", "-r"], "p/q", ""), ("overlap", ["sync", "--delete"], "p/q", "p")):
        t.fails(2, message, *command, *more, f"{t.url}/{source}", f"{t.url}/{target}")
    assert t.keys() == ["p/a", "p/q/a"]


# ---- du and rb ----

def test_du_and_rb(t):
    t.put("log", "log/1", "logo")
    assert t.server.cli("du", f"{t.url}/log").stdout.decode() == f"8\t2 objects\t{t.url}/log\n"
    assert {"target": t.url, "objects": 3, "bytes": 12} in t.lines("du")
    for dry in [], ["--dry-run"]:
        t.fails(1, "not empty; --force", "rb", *dry, t.url)
        t.fails(1, "not empty", "rm", "--bucket", *dry, t.url)
    assert t.run("rb", "--force", "--dry-run", t.url) == t.run("rb", "--force", t.url) == [
        "delete log", "delete log/1", "delete logo", f"delete {t.url}"]
    t.fails(1, "NoSuchBucket", "rb", t.url)


def test_rb_says_what_versions_and_locks_keep(server, s3, tmp):
    t = Site(server, "rb-locked", tmp)
    s3.create_bucket(Bucket=t.bucket, ObjectLockEnabledForBucket=True)
    t.put("a", "a", "held")
    s3.delete_object(Bucket=t.bucket, Key="a")
    s3.put_object_legal_hold(Bucket=t.bucket, Key="held", LegalHold={"Status": "ON"})
    kept = s3.put_object(Bucket=t.bucket, Key="kept", ObjectLockMode="GOVERNANCE",
                         ObjectLockRetainUntilDate=datetime.datetime.now(datetime.timezone.utc)
                         + datetime.timedelta(days=2))["VersionId"]
    told = t.fails(1, "Object Lock keeps 2 versions", "rb", "--force", "--versions", t.url)
    assert "legal hold" in told and f"kept, version {kept}: is under GOVERNANCE retention" in told
    s3.put_object_legal_hold(Bucket=t.bucket, Key="held", LegalHold={"Status": "OFF"})
    s3.delete_object(Bucket=t.bucket, Key="kept", VersionId=kept, BypassGovernanceRetention=True)
    t.fails(1, "it keeps versions", "rb", "--force", t.url)
    assert t.keys() == ["held"] and t.lines("du", "--versions", t.url)[0]["objects"] == 3
    for dry in ["--dry-run"], []:
        t.fails(1, "rb --force --versions", "rm", "-r", "--bucket", *dry, t.url)
    assert len(t.run("rb", "--force", "--versions", "--dry-run", t.url)) == 5
    assert len(t.run("rb", "--force", "--versions", t.url)) == 5
    t.fails(1, "NoSuchBucket", "du", t.url)


@pytest.mark.parametrize("refusal, single", [(False, 0), (400, 4)])
def test_rb_removes_versions_one_by_one_only_if_their_batch_fails(t, s3, proxy, refusal, single):
    s3.put_bucket_versioning(Bucket=t.bucket, VersioningConfiguration={"Status": "Enabled"})
    t.put("a", "a", "b <&>")
    s3.delete_object(Bucket=t.bucket, Key="a")
    asked = []
    through = proxy(lambda method, target: asked.append(target) or method == "POST" and refusal)
    assert len(t.run("rb", "--force", "--versions", t.url, "--endpoint", through)) == 5
    assert sum("versionId=" in target for target in asked) == single
    t.fails(1, "NoSuchBucket", "du", t.url)


def test_rm_looks_at_the_version_first(server, s3, tmp):
    t = Site(server, "rm-locked", tmp)
    s3.create_bucket(Bucket=t.bucket, ObjectLockEnabledForBucket=True)
    free = s3.put_object(Bucket=t.bucket, Key="a")["VersionId"]
    held = s3.put_object(Bucket=t.bucket, Key="a", ObjectLockLegalHoldStatus="ON")["VersionId"]
    marker = s3.delete_object(Bucket=t.bucket, Key="a")["VersionId"]
    remove = "rm", f"{t.url}/a", "--version-id"
    t.fails(1, "is under a legal hold", *remove, held, "--dry-run")
    t.fails(2, "--version-id: is empty", *remove, "")
    for version in marker, free:
        assert t.run(*remove, version, "--dry-run") == t.run(*remove, version) == ["delete a"]
        t.fails(1, "no such version", *remove, version)
        t.fails(0, "", *remove, version, "--force")


@pytest.mark.parametrize("retention,told", [
    ({"hold": True}, "is held by the policy's rule case"),
    ({"minimum": "1y", "mode": "governance"}, "is retained by the policy's rule case until")])
def test_rb_removes_nothing_if_a_policy_keeps_a_version(t, retention, told):
    t.put("free", "gate/1")
    (t.tmp / "rules").write_text(json.dumps({"version": 1, "bucket": t.bucket, "rules": [
        {"name": "case", "prefix": "gate/", "retention": retention}]}))
    t.server.cli("policy", "apply", str(t.tmp / "rules"))
    t.fails(1, told, "rb", "--force", "--versions", t.url)
    assert t.keys() == ["free", "gate/1"]


def add_profile(server, tmp, name, other):
    profiles = pathlib.Path(tmp, "profiles")
    profiles.write_text("[{}]\nendpoint_url={}\naws_access_key_id={}\naws_secret_access_key={}\n"
                        .format(name, other.endpoint, *other.credentials))
    server.cli = functools.partial(server.cli, env={"AWS_SHARED_CREDENTIALS_FILE": str(profiles)})


def test_a_replica_is_not_emptied_by_accident(tmp):
    with Linked() as pair:
        add_profile(pair.here, tmp, "dr", pair.there)
        versioned(pair.root, "main")
        versioned(pair.far, "spare", "other")
        pair.here.cli("link", "add", "main", "dr/spare", "--removals")
        t = Site(pair.here, "main", tmp)
        t.put("p/a", "p/b", "p/c")
        for words in (["s3://main/p/a", "s3://spare/p/"], ["-r", "s3://main/p", "s3://spare"]):
            t.fails(2, "replicates its deletions", "mv", "--to-profile", "dr", *words)
        t.fails(2, "replicates to a bucket spare", "mv", "-r", "--from-profile", "dr", "s3://spare", t.url)
        t.fails(1, "first run godwit link rm main", "rb", "--force", "--versions", t.url)
        pair.root.s3.put_bucket_policy(Bucket="main", Policy=json.dumps({
            "Version": "2012-10-17", "Statement": [{
                "Effect": "Deny", "Principal": "*", "Action": "s3:GetReplicationConfiguration",
                "Resource": "arn:aws:s3:::main"}]}))
        for dry in ["--dry-run"], []:
            t.fails(1, "rules could not be read", "mv", *dry, "--to-profile", "dr", "s3://main/p/c",
                    "s3://spare/p/")
        pair.root.s3.delete_bucket_policy(Bucket="main")
        assert t.keys() == ["p/a", "p/b", "p/c"]
        t.run("mv", "--to-profile", "dr", "s3://main/p/a", "s3://spare/q/")
        t.run("mv", "--to-profile", "dr", "s3://main/p/b", "s3://other/p/")
        pair.drain("main")
        pair.here.cli("link", "rm", "main")
        t.run("rb", "--force", "--versions", t.url)
        assert sorted(pair.there.raw().list_keys("spare")) == ["p/c", "q/a"]


def test_mv_does_not_replace_a_replica_at_the_end_of_a_chain(tmp, s3, server):
    with Linked() as pair:
        add_profile(pair.here, tmp, "end", server)
        versioned(pair.root, "first")
        versioned(pair.far, "second")
        server.cli("bucket", "add", "third", "--versioning", "on")
        pair.here.cli("link", "add", "first", "dr/second")
        pathlib.Path(tmp, "secret").write_text(server.credentials[1])
        pair.there.cli("remote", "add", "end", "--url", server.endpoint_as_remote, "--remote-region", REGION, "--access-key",
                       server.credentials[0], "--secret-file", f"{tmp}/secret")
        pair.there.cli("link", "add", "second", "end/third")
        t = Site(pair.here, "first", tmp)
        t.put("a")
        eventually(lambda: "a" in server.raw().list_keys("third"))
        for dry in ["--dry-run"], []:
            t.fails(1, "s3://third has a replica", "mv", "-r", *dry, "--to-profile", "end", t.url,
                    "s3://third")
        assert t.keys() == ["a"]
        t.run("mv", "-r", "--to-profile", "end", t.url, "s3://third/moved")


def test_sync_does_not_delete_at_its_source_through_another_site(make_server, tmp):
    p, q = sites = [site_group.Site(make_server()) for _ in range(2)]
    add_profile(p.server, tmp, "q", q.server)
    p.s3.create_bucket(Bucket="both")
    q.join(p)
    site_group.settle(*sites)
    p.line.down = q.line.down = True
    t = Site(p.server, "both", tmp)
    t.put("d/only-at-p")
    q.s3.put_object(Bucket="both", Key="d/only-at-q")
    for source in f"{t.url}/d", t.url:
        t.fails(2, "replicates its deletions", "sync", "--delete", "--to-profile", "q", source, t.url)
    assert list(q.server.raw().list_keys("both")) == ["d/only-at-q"]
    t.run("sync", "--delete", "--to-profile", "q", f"{t.url}/d", f"{t.url}/e")
    for site in sites:
        site.line.close()


def test_an_object_without_a_replication_status_may_still_have_a_link(t, s3, proxy):
    other = f"{t.bucket}-to"
    s3.create_bucket(Bucket=other)
    move = "mv", "-r", t.url, f"s3://{other}", "--endpoint", proxy(lambda _, target: "?replication" in target)
    t.put("plain")
    t.fails(0, "", *move)
    s3.put_bucket_versioning(Bucket=t.bucket, VersioningConfiguration={"Status": "Enabled"})
    t.put("versioned")
    t.fails(1, "allow s3:GetReplicationConfiguration", *move)
    assert t.keys() == ["versioned"] and list(t.raw.list_keys(other)) == ["plain"]


def test_bucket_settings_need_no_admin_api(t, proxy):
    other = proxy(lambda _, target: target.startswith("/-/") and 400)
    shown, = t.lines("bucket", "set", t.bucket, "--versioning", "on", "--endpoint", other)
    assert shown["versioning"] == "on"
    other = proxy(lambda method, target: 404 if method == "HEAD" else target.startswith("/-/") and 400)
    t.fails(1, "no such bucket", "bucket", "show", t.bucket, "--endpoint", other)


def test_a_missing_target_is_named(t):
    t.put("a")
    for command in "cp", "mv":
        t.fails(1, "s3://no-such-target: NoSuchBucket", command, f"{t.url}/a", "s3://no-such-target")


def test_nothing_replaces_the_identity_that_opens_it(t):
    t.write("a")
    key, sealed = t.dir / "key", t.dir / "key.sealed"
    made = subprocess.run([GODWIT, "identity", "add", "--output", key], check=True, capture_output=True, text=True)
    before = key.read_bytes()
    subprocess.run([GODWIT, "seal", "-r", made.stdout.strip(), t.dir / "a", "--output", sealed], check=True)
    t.run("cp", sealed, f"{t.url}/key")
    t.run("cp", "--names", key, sealed, f"{t.url}/key")
    opened = subprocess.run([GODWIT, "open", "--identity", key, sealed], capture_output=True, text=True)
    assert opened.returncode == 1 and "it is the identity file" in opened.stderr
    for option in "--identity", "--names":
        t.fails(1, "it is the identity file", "sync", option, key, t.url, t.dir)
        for command in "cp", "mv":
            t.fails(1, "it is the identity file", command, option, key, f"{t.url}/key", t.dir)
    assert key.read_bytes() == before and len(t.keys()) == 2


def test_a_slip_of_habit_is_explained(t):
    t.write("a")
    t.run("sync", t.dir, t.url)
    t.fails(1, "for a single object, leave out -r", "cp", "-r", f"{t.url}/a", t.dir)
    t.fails(2, "did you mean --recursive --force?", "rm", "-rf", t.url)


def test_no_slip_costs_the_key_or_the_objects(t):
    t.write("a")
    t.run("sync", t.dir, t.url)
    key = t.dir / "key"
    subprocess.run([GODWIT, "identity", "add", "--output", key], check=True, capture_output=True)
    t.fails(2, "holds the identity file", "sync", "--delete", "--identity", key, t.url, t.dir)
    t.fails(2, "holds the identity file", "mv", "-r", "--names", key, t.dir, t.url)
    t.fails(2, "write s3://", "mv", "-r", t.url, "s3:/typo/")
    (t.dir / "a").unlink()
    t.fails(1, "--allow-empty", "sync", "--delete", "--exclude", "key", t.dir, t.url)
    assert key.exists() and t.keys() == ["a"]
    (t.tmp / "linked").mkdir()
    (t.tmp / "linked/k").symlink_to(key)
    for command in ["mv", "-r"], ["sync"], ["cp", "-r"]:
        t.fails(1, "it is the identity file", *command, "--names", key, t.tmp / "linked", t.url)
    assert t.keys() == ["a"]


def test_rm_goes_on_key_by_key_if_the_store_refuses_the_batch(t, proxy):
    t.put("p/a", "p/kept", "p/z")
    through = proxy(lambda method, target: 400 if method == "POST" else method == "DELETE" and "kept" in target)
    t.fails(1, "1 objects were not removed", "rm", "-r", "--endpoint", through, f"{t.url}/p/")
    assert t.keys() == ["p/kept"]


def test_an_upload_with_other_metadata_is_not_resumed(t, s3, proxy):
    (t.dir / "f").write_bytes(blob(6 * MIB))
    words = "cp", "--multipart-min", "5MiB", "--part-size", "5MiB", "--parallel", "1", t.dir / "f", t.url, "--endpoint"
    t.fails(1, "part 2", *words, proxy(lambda method, target: "partNumber=2" in target), "--metadata", "n=1")
    t.run(*words, proxy(), "--metadata", "n=2")
    assert s3.head_object(Bucket=t.bucket, Key="f")["Metadata"] == {"n": "2"}


@pytest.mark.parametrize("target", ["s3:/other/a", "gs://other/a", "https://host.test/other/a"])
def test_a_mistyped_address_is_no_local_name(t, target, monkeypatch):
    monkeypatch.chdir(t.dir)
    t.put("a")
    for words in ("cp", "-r"), ("mv", "-r"), ("sync",):
        t.fails(2, "write s3://", *words, t.url, target)
    assert (t.keys(), t.files()) == (["a"], [])
    t.run("cp", f"{t.url}/a", f"./{target}")
    assert len(t.files()) == 1


def test_sync_deletes_no_object_whose_file_it_leaves_out(t):
    part = "sub/a.0123456789abcdef.godwit-part"
    t.put(part, "extra")
    t.write(part, "b")
    assert t.run("sync", "--delete", t.dir, t.url) == ["copy b", "delete extra"]


@pytest.mark.parametrize("path", ["/proc/version", "/sys/class/net/lo/mtu"])
def test_a_file_that_gives_a_wrong_size_is_read_to_its_end(t, path):
    if not os.path.exists(path):
        pytest.skip(f"there is no {path}")
    t.run("cp", path, f"{t.url}/k")
    assert t.read("k") == pathlib.Path(path).read_bytes() != b""


def test_a_prefix_without_r_and_an_alias_are_explained(t):
    t.put("a/b")
    t.fails(2, "use -r", "cp", f"{t.url}/a/", t.dir)
    t.fails(2, "the bucket's name", "rm", "-r", f"My_Alias/{t.bucket}")


@pytest.mark.parametrize("command", ["cp", "mv"])
def test_a_folder_s_marker_replaces_nothing(t, command):
    t.raw.put(t.bucket, "f/", b"")
    t.put("f/a", "old", "full/")
    t.write("old")
    for target in t.dir / "old", t.dir / "new", f"{t.url}/old":
        t.fails(2, "is a folder; use -r", command, f"{t.url}/f/", target)
    assert t.files() == ["old"] and (t.dir / "old").read_bytes() == t.read("old") == b"old"
    t.fails(0, "empty marker; use -r", command, f"{t.url}/f/", f"{t.url}/new")
    t.run(command, f"{t.url}/full/", t.dir / "old")
    assert (t.dir / "old").read_text() == "full/"


def test_bucket_settings_at_a_store_that_lacks_some(t, proxy):
    def lacks(method, target):
        return 501 if "publicAccessBlock" in target else 400 if target.startswith("/-/") else False

    other = "--endpoint", proxy(lacks)
    shown, = t.lines("bucket", "set", t.bucket, "--public-read", "on", "--encryption", "on", *other)
    assert (shown["public_read"], shown["encryption"]) == ("on", "on")
    t.fails(2, "and removed again", "bucket", "add", f"{t.bucket}-2", "--ec", "2+1", *other)
