"""Goal: cp, mv, rm and rb check their whole line before they change anything, --no-clobber replaces nothing, and neither
it nor rm needs to read an object."""
import json

import pytest

from rig.s3 import refusing_proxy
from rig.s3.site import Site
from rig.util import MIB

proxy = refusing_proxy.proxy  # a fixture


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


@pytest.mark.parametrize("line, says", [
    ("rm -r {url}/d \u2013dry-run", "did you mean --dry-run?"), ("rb --force {url} \u2014dryrun", "long dash"),
    ("mv -r \u2013dry-run {url}/d {url}/e/", "long dash"), ("cp \u2013no-clobber {dir}/f {url}/d/", "long dash"),
    ("rm -r {url}/d \u2013exclude=f", "long dash"), ("rm -r {url}/d \u2013dry-rn", "does not begin with s3://"),
    ("rm -r {url}/old {bucket}", "in quotes"), ("rm -r {url}/old {bucket}/d", "in quotes"),
    ("rm -r {bucket}/old {bucket}", "in quotes"), ("rm -r --exclude e f {url}", "in quotes"),
    ("rb --force {url} other", "in quotes"), ("rm {url}/d/f {url}", "is a bucket"),
    ("mv {url}/d/f half {dir}", "neither half nor"), ("mv --tag a=b {dir}/f {url}/g {url}/d/", "only when copying files"),
    ("cp --clobber false {dir}/f {url}/d/", "--no-clobber"), ("mv --clobber 0 {dir}/f {url}/d/", "--no-clobber"),
    ("rb {bucket} --force no", "no separate value")])
def test_a_line_with_a_slip_changes_nothing(t, line, says):
    t.put("d/f")
    t.write("f")
    t.fails(2, says, *line.format(**vars(t)).split())
    assert (t.keys(), t.read("d/f"), t.files()) == (["d/f"], b"d/f", ["f"])


def test_what_only_looks_like_a_slip_is_done(t, monkeypatch):
    t.write("no", "\u2013quiet")
    monkeypatch.chdir(t.dir)
    t.run("cp", "--quiet", "no", "\u2013quiet", "--exclude", "\u2013json", t.url)
    t.run("cp", f"{t.url}/no", "--quiet", "yes")
    assert "yes" in t.files()
    assert t.run("rm", f"{t.bucket}/no", f"{t.bucket}/\u2013quiet") == ["delete no", "delete \u2013quiet"]
    t.run("rb", t.bucket)


def test_no_clobber_keeps_a_file_that_appears_during_the_download(t, proxy):
    t.put("k")
    t.fails(1, "already exists", "cp", "--no-clobber", f"{t.url}/k", t.dir / "f", "--endpoint",
            proxy(lambda *_: t.write("f", text="mine")))
    assert (t.files(), (t.dir / "f").read_text()) == (["f"], "mine")


def user(t, *actions):
    """Returns a function that runs a command with only these rights."""
    (t.tmp / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": actions, "Resource": f"arn:aws:s3:::{t.bucket}*"}]}))
    t.server.cli("user", "add", t.bucket, "--account", "root", "--policy", str(t.tmp / "policy"),
                 "--access-key", t.bucket, "--secret-key", "secret-of-a-user")
    return lambda *words: t.server.cli(*map(str, words), check=False, text=True, env={
        "AWS_ACCESS_KEY_ID": t.bucket, "AWS_SECRET_ACCESS_KEY": "secret-of-a-user"})


def test_rm_needs_no_right_to_read(t):
    t.put("a", "bb")
    cleaner = user(t, "s3:ListBucket", "s3:DeleteObject")
    assert cleaner("rm", f"{t.url}/a").returncode == 0
    assert "no such key" in cleaner("rm", f"{t.url}/b").stderr
    assert t.keys() == ["bb"]


def test_rm_names_force_to_one_who_may_only_delete(t):
    t.put("a")
    cleaner = user(t, "s3:DeleteObject")
    assert "--force" in cleaner("rm", f"{t.url}/a").stderr
    assert cleaner("rm", "--force", f"{t.url}/a").returncode == 0 and t.keys() == []


def test_a_customer_s_key_is_not_needed_to_see_that_its_object_exists(t):
    for key in "a", "b":
        t.server.client().put_object(Bucket=t.bucket, Key=key, SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    t.put("b/c")
    t.fails(1, "already exists", "mv", "--no-clobber", f"{t.url}/b/c", f"{t.url}/a")
    assert t.run("rm", f"{t.url}/a") + t.run("rm", "-r", f"{t.url}/b") == ["delete a", "delete b", "delete b/c"]


def test_no_clobber_needs_no_right_to_look_where_the_condition_is_known_to_hold(t, proxy):
    t.write("large", text="x" * 5 * MIB)
    t.put("taken")
    writer = user(t, "s3:PutObject")
    upload = "cp", "--no-clobber", "--multipart-min", "5MiB", t.dir / "large"
    assert writer(*upload, f"{t.url}/new").returncode == 0
    assert "already exists" in writer(*upload, f"{t.url}/taken").stderr
    assert "403" in writer(*upload, f"{t.url}/elsewhere", "--endpoint", proxy()).stderr
    assert (t.keys(), t.read("taken")) == (["new", "taken"], b"taken")


def test_a_folder_s_marker_is_copied_by_one_who_may_not_see_the_target(t):
    t.raw.put(t.bucket, "f/", b"")
    t.put("taken")
    copier = user(t, "s3:GetObject", "s3:PutObject")
    t.server.client().put_bucket_policy(Bucket=t.bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "NotResource": f"arn:aws:s3:::{t.bucket}/f/"}]}))
    assert copier("cp", f"{t.url}/f/", f"{t.url}/new").returncode == 0
    assert "already exists" in copier("cp", f"{t.url}/f/", f"{t.url}/taken").stderr
    t.server.client().delete_bucket_policy(Bucket=t.bucket)
    assert (t.keys(), t.read("taken")) == (["f/", "new", "taken"], b"taken")


def test_a_folder_s_marker_is_copied_in_a_store_without_conditional_writes(t, proxy):
    t.raw.put(t.bucket, "f/", b"")
    t.run("cp", f"{t.url}/f/", f"{t.url}/new", "--endpoint", proxy(lacks=["If-None-Match"]))
    assert t.keys() == ["f/", "new"]
