"""Goal: what is probably a slip in a file or a command line keeps its meaning, and gets a message that names it. What is
meant gets none."""
import json

import pytest

from rig.as_minio import KEYS, Minio
from rig.edge.edge_agent import EDGE
from rig.server import run_godwit
from rig.util import run


def agent_says(tmp_path, line, *words):
    (tmp_path / "edge.conf").write_text(line + "\n", encoding="utf-8")
    return run(EDGE, "status", "--config", str(tmp_path / "edge.conf"), "--data", str(tmp_path), *words, check=False).stdout


@pytest.mark.parametrize("line, cause", [
    ("mqtt-client = 'secret'", "single quotes"), ("mqtt-client = \u201csecret\u201d", "curly quotes"),
    ('mqtt-client = "secret', "not closed"), ("mqtt-client = secret ; the hall", "semicolon"),
    ('mqtt-client = "secret"; the hall', "semicolon"), ("redact-metadata = serial,gps", "not as a list"),
    ("redact-metadata = serial gps", "with its spaces")])
def test_a_slip_in_a_file_is_named(tmp_path, line, cause):
    said = agent_says(tmp_path, line)
    assert cause in said and "setting=" + line.split()[0] in said and "secret" not in said


@pytest.mark.parametrize("line", ['mqtt-client = "a ; b"', "mqtt-client = \"'a'\"", "mqtt-client = ann's;x # a ; b",
                                  "command = load=date ; uptime", "redact-metadata = serial"])
def test_what_is_meant_gets_no_warning(tmp_path, line):
    assert agent_says(tmp_path, line) == agent_says(tmp_path, "")


def test_a_list_in_one_name_of_a_bucket_s_policy_is_named(tmp_path):
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": "abc", "redact": {"json": ["gps, name"]}, "rules": []}))
    done = run_godwit("policy", "check", str(file))
    assert done.returncode == 0 and 'redact.json has "gps, name"' in done.stderr


def test_the_last_value_of_an_option_counts_with_a_warning(server, tmp_path):
    done = server.cli("ls", "--endpoint=nonsense", "--endpoint-url", server.endpoint, text=True)
    assert done.stderr == "warning: --endpoint is repeated, and only its last value counts\n"
    assert server.cli("ls", "--json", "--json").stderr == b""
    assert agent_says(tmp_path, "", "--zstd", "--no-zstd").count("--zstd is repeated") == 1
    assert "repeated" not in agent_says(tmp_path, "rate = 1M", "--rate=2M", "--redact-metadata=a", "--redact-metadata=b")


def test_to_replace_a_default_of_minio_repeats_nothing(tmp_path):
    store = Minio(tmp_path, tmp_path / "data", env={**KEYS, "GODWIT_OPTIONS": "--reserve 64MiB --gc-delay=1h --gc-delay=2h"})
    log = store.log(1000)
    store.close()
    assert "--gc-delay is repeated" in log and "--reserve is repeated" not in log
