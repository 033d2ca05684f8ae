"""Goal: mv, rm and sync --delete remove nothing that the user meant to have afterwards.

Method: the commands run against a real server, on sources that lead to each other, and with mistyped patterns.
"""
import os
import pty
import subprocess

import pytest

from rig.s3 import refusing_proxy
from rig.s3.site import Site
from rig.server import GODWIT, environment

proxy = refusing_proxy.proxy  # a fixture


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


@pytest.mark.parametrize("sources", [("current", "r"), ("r", "current"), ("r", "r/sub"), ("r", "current/sub/f")])
def test_mv_stores_a_file_under_each_name_that_leads_to_it(t, sources):
    t.write("r/sub/f")
    (t.dir / "current").symlink_to("r")
    other = {"current": "current/sub/f", "r/sub": "sub/f", "current/sub/f": "f"}[(set(sources) - {"r"}).pop()]
    expected = sorted(["r/sub/f", other])
    assert t.run("mv", "-r", *(t.dir / name for name in sources), t.url) == [f"move {key}" for key in expected]
    assert t.keys() == expected and t.files() == []


@pytest.mark.parametrize("sources", [("",), ("a", "b", "c", "d"), ("d", "c", "b", "a")])
def test_mv_takes_chains_of_links_in_any_order(t, sources):
    t.write("a/f")
    (t.dir / "d").mkdir()
    for link, to in ("b", "a/f"), ("c", t.dir / "b"), ("d/e", "../c"), ("a/g", "../d/e"):
        (t.dir / link).symlink_to(to)
    t.run("mv", "-r", *(t.dir / name for name in sources), t.url)
    assert {key: t.read(key) for key in t.keys()} == dict.fromkeys(("a/f", "a/g", "b", "c", "d/e"), b"a/f")
    assert [path for path in t.dir.rglob("*") if not path.is_dir()] == []


def test_mv_keeps_the_file_of_a_link_that_was_not_copied(t, proxy):
    t.write("a")
    (t.dir / "latest").symlink_to("a")
    move = "mv", t.dir / "a", t.dir / "latest", t.url
    t.fails(1, "another source", *move, "--endpoint", proxy(lambda _, target: "latest" in target))
    assert t.run(*move) == ["move a", "move latest"] and list(t.dir.iterdir()) == []


def test_mv_keeps_a_redirect(t, s3):
    s3.put_object(Bucket=t.bucket, Key="a", WebsiteRedirectLocation="/new", Metadata={"m": "1"})
    t.run("mv", f"{t.url}/a", f"{t.url}/p/b")
    t.run("mv", "-r", f"{t.url}/p", f"{t.url}/q")
    head = s3.head_object(Bucket=t.bucket, Key="q/b")
    assert (head.get("WebsiteRedirectLocation"), head["Metadata"]) == ("/new", {"m": "1"})


@pytest.mark.parametrize("pattern", ["cache\\*", ".\\cache\\", "*.db\r", " *.db", "'*.db'", "\ufeffcache"])
def test_a_mistyped_exclude_still_protects(t, pattern):
    t.write("new")
    for words in ("sync", "--delete", t.dir, t.url), ("rm", "-r", t.url):
        t.put("cache/a.db", "old")
        t.fails(0, "seems to mean", *words, "--exclude", pattern)
        assert set(t.keys()) - {"new"} == {"cache/a.db"}
    t.fails(0, "did you mean", "cp", "-r", t.url, t.dir, "--exclude", pattern)
    assert t.files() == ["cache/a.db", "new"]


def test_a_backslash_in_brackets_is_only_that(t):
    t.put("a\\b", "a/b")
    assert t.fails(0, "", "rm", "-r", t.url, "--exclude", "a[\\]b") == ""
    assert t.keys() == ["a\\b"]


@pytest.mark.parametrize("entry", ["link to a folder", "excluded link", "pipe"])
def test_a_source_without_files_is_empty(t, entry):
    t.put("only")
    if entry == "pipe":
        os.mkfifo(t.dir / entry)
    else:
        (t.dir / entry).symlink_to(t.tmp)
    t.fails(1, "--allow-empty", "sync", "--delete", "--exclude", "excluded*", t.dir, t.url)
    assert t.keys() == ["only"]


def test_delete_spares_what_is_written_while_it_only_compares(t, proxy):
    t.write("p/same")
    t.put("p/same", "p/old")
    written = []

    def write_once(body):
        if b"<Key>p/old</Key>" in body and not written:
            written.append(t.put("p/old", text="new"))
        return body

    t.fails(0, "has changed meanwhile", "sync", "--delete", "--checksum", t.dir, t.url,
            "--endpoint", proxy(edits=write_once))
    assert t.read("p/old") == b"new"


def test_the_rest_of_a_long_answer_confirms_nothing(t):
    t.put("a/1", "b/1")
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b"no thanks, not yet\nn\n")
    access, secret = t.server.credentials
    done = subprocess.run([GODWIT, "rm", "-r", f"{t.url}/a", f"{t.url}/b", "--endpoint", t.server.endpoint],
                          stdin=terminal, stderr=terminal, timeout=60,
                          env=environment(AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret))
    os.close(keyboard)
    os.close(terminal)
    assert (done.returncode, t.keys()) == (1, ["a/1", "b/1"])


def test_mv_keeps_a_source_whose_tags_change_during_the_copy(t, s3, proxy):
    def tag(method, _):
        if method == "PUT":
            s3.put_object_tagging(Bucket=t.bucket, Key="a", Tagging={"TagSet": [{"Key": "k", "Value": "new"}]})

    s3.put_object(Bucket=t.bucket, Key="a", Tagging="k=old")
    move = "mv", f"{t.url}/a", f"{t.url}/b", "--to-endpoint", proxy(tag, name="Godwit")
    t.fails(1, "lacks its tags", *move)
    assert t.run(*move) == ["move b"]


@pytest.mark.parametrize("command", ["cp", "mv"])
def test_no_copy_is_written_into_a_later_source(t, command):
    t.put("new/logs/old/f", "logs/old/f")
    for _ in range(2):
        t.fails(1, "another source", command, "-r", f"{t.url}/new/logs", f"{t.url}/logs/old", t.url)
        assert (t.read("new/logs/old/f"), t.read("old/f")) == (b"new/logs/old/f", b"logs/old/f")


def test_a_second_address_lets_no_copy_replace_a_source(t, proxy):
    t.put("p/q/x", "p/q/q/x", "p/q/q/y", "r/x")
    other = "--to-endpoint", proxy()
    t.fails(1, "another source", "cp", "-r", f"{t.url}/p/q", f"{t.url}/p", *other)
    assert (t.read("p/q/x"), t.read("p/x"), t.read("p/q/y")) == (b"p/q/x", b"p/q/x", b"p/q/q/y")
    # A replica looks the same, and may restore each object under its own key.
    t.run("cp", "-r", f"{t.url}/p", f"{t.url}/r", t.url, *other)
