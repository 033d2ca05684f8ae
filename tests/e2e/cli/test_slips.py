"""Goal: what is probably a slip in a file or a command line keeps its meaning, and gets a message that names it. What is
meant gets none."""
import json

import pytest

from rig.as_minio import KEYS, Minio
from rig.edge.edge_agent import EDGE
from rig.s3 import refusing_proxy
from rig.s3.site import Site
from rig.server import run_godwit
from rig.util import run

proxy = refusing_proxy.proxy  # a fixture


def agent_says(tmp_path, line, *words):
    (tmp_path / "edge.conf").write_text(line + "\n", encoding="utf-8")
    return run(EDGE, "status", "--config", str(tmp_path / "edge.conf"), "--data", str(tmp_path), *words, check=False).stdout


@pytest.mark.parametrize("line, cause", [
    ("redact-metadata = serial,gps", "not as a list"), ("redact-metadata = serial gps", "with its spaces")])
def test_a_slip_in_a_file_is_named(tmp_path, line, cause):
    said = agent_says(tmp_path, line)
    assert cause in said and "setting=" + line.split()[0] in said


def test_what_is_meant_gets_no_warning(tmp_path):
    assert agent_says(tmp_path, "redact-metadata = serial") == agent_says(tmp_path, "")


def test_a_list_in_one_name_of_a_bucket_s_policy_is_refused(tmp_path):
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": "abc", "redact": {"json": ["gps, name"]}, "rules": []}))
    done = run_godwit("policy", "check", str(file))
    assert done.returncode != 0 and 'write "gps", "name"' in done.stderr


def test_an_agent_starts_with_a_repeated_setting(tmp_path):
    assert agent_says(tmp_path, "zstd = on\nzstd = off", "--rate=1M", "--rate=2M").count("its last value counts") == 2
    assert "repeated" not in agent_says(tmp_path, "rate = 1M", "--rate=2M", "--redact-metadata=a", "--redact-metadata=b")


def test_to_replace_a_default_of_minio_repeats_nothing(tmp_path):
    store = Minio(tmp_path, tmp_path / "data", env={**KEYS, "GODWIT_OPTIONS": "--reserve 64MiB --no-minio-admin"})
    log = store.log(1000)
    store.close()
    assert "repeated" not in log


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


def test_rm_of_a_marker_says_that_the_folder_s_objects_stay(t):
    t.put("f/", "f/a", "empty/")
    for more in ["--dry-run"], []:
        t.fails(0, "--recursive removes them", "rm", f"{t.url}/f/", *more)
        assert t.fails(0, "", "rm", f"{t.url}/empty/", *more) == ""
    assert t.keys() == ["f/a"]


def test_metadata_with_its_header_s_prefix_is_named(t):
    t.write("a")
    t.fails(0, "x-amz-meta- twice", "cp", t.dir / "a", t.url, "--metadata", "X-Amz-Meta-a=1")
    assert t.fails(0, "", "cp", t.dir / "a", t.url, "--metadata", "a=x-amz-meta-") == ""


@pytest.mark.parametrize("expression, warning", [
    ("not meta.X-Amz-Meta-keep", "without x-amz-meta-"), ("not key like '%.keep'", "% stands for itself"),
    ("not (meta.keep or tag.x-amz-meta-a or key like '*%20*' or tag.load = 5%)", "")])
def test_a_slip_in_an_expression_is_named(t, expression, warning):
    t.put("in/a")
    for words in ["find", t.url, expression], ["mv", "-r", "--where", expression, f"{t.url}/in", f"{t.url}/out"]:
        assert ("warning" in t.fails(0, warning, *words)) == bool(warning)


def test_a_regular_expression_as_a_filter_is_named(t):
    t.put("a")
    remove = "rm", "-r", "--dry-run", t.url, "--exclude"
    for pattern in r".*\.keep$", r".*\.keep", r"\.keep$", "^keep":
        assert t.fails(0, "not read as a regular expression", *remove, pattern).count("warning") == 1
    for pattern in ".*", ".*.swp", "C$", "~$*", r"src\.git":
        assert "regular" not in t.fails(0, "", *remove, pattern)


def test_a_repeated_event_target_keeps_its_room(t, proxy):
    add = "event", "target", "add", t.bucket, "--url", proxy(lambda *_: False)
    t.server.cli(*add, "--room", "500000")
    t.server.cli(*add)
    assert [target["room"] for target in t.lines("event", "ls")[0]["targets"] if target["name"] == t.bucket] == [500000]
    t.server.cli("event", "target", "rm", t.bucket)
