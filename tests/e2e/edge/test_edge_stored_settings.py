"""Goal: nobody can edit a device's settings in the field, so an updated agent starts with those of every release.
Method: give the agent each setting that a release has had, in a file and as an option, and files in each encoding."""
import re
import socket

import pytest

from rig import util
from rig.edge import edge_agent
from rig.edge.edge_agent import EDGE

make_agent = edge_agent.make_agent

# A new setting is added here, and none is ever taken out.
SWITCHES = """insecure local-read newest-first snowball syslog-remote token-always watch-drop watch-leave watch-subfolders
zstd""".split()
TEXTS = """access-key-file backlog bucket cipher code command data format gateway hours listen mqtt mqtt-ca mqtt-cert mqtt-client
mqtt-key mqtt-login-file mqtt-topic name name-file prefix proxy receive recipient redact-metadata region reveal-subject s3-ca s3-endpoint
socket syslog tail token-file trigger-topic update-key watch watch-latest watch-replace when-full""".split()
# The least and the greatest value that a release has accepted.
RANGES = {
    "answer-timeout": ("100ms", "1h"), "cache": ("0", "1TiB"), "commit-delay": ("0", "30s"), "config": ("", "/dev/null"),
    "data-day": ("0", "1TiB"), "data-month": ("0", "1TiB"), "fetch-limit": ("0", "1TiB"), "idle-report": ("1s", "30d"),
    "lines-class": ("0", "9"), "lines-count": ("1", "100000"), "lines-size": ("1", "64KiB"), "lines-wait": ("10ms", "1d"),
    "log-level": ("error", "debug"), "max-bytes": ("4MiB", "60GiB"), "max-objects": ("1", "10000000"), "rate": ("0", "1T"),
    "refused-after": ("1ms", "365d"), "report": ("1s", "30d"), "update-trial": ("1s", "7d")}
RETIRED = {"token-always", "watch-replace"}


@pytest.mark.parametrize("end", [0, 1])
def test_each_setting_of_any_release_is_accepted(tmp_path, end):
    values = {name: "x" for name in TEXTS} | {name: ends[end] for name, ends in RANGES.items()}
    lines = values | dict.fromkeys(SWITCHES, ("no", "yes")[end])
    (tmp_path / "edge.conf").write_text("".join(f"{name} = {value}\n" for name, value in lines.items()))
    util.run(EDGE, "run", "--config", str(tmp_path / "edge.conf"), "--help")
    util.run(EDGE, "run", *(f"--{name}={value}" for name, value in values.items()), *(("--no-", "--")[end] + name for name in SWITCHES), "--help")


def test_each_setting_is_listed_above_and_shown_unless_it_is_retired():
    shown = set(re.findall(r"^  --(?:\[no-\])?([\w-]+)", util.run(EDGE, "--help").stdout, re.M))
    assert shown == {*SWITCHES, *TEXTS, *RANGES} - RETIRED
    assert "token-always" not in util.run(EDGE, "man").stdout.replace("\\", "")


def test_a_device_that_had_token_always_still_guards_its_socket(make_agent, tmp_path):
    """A proxy on the device may lead there."""
    token, config = tmp_path / "token", tmp_path / "edge.conf"
    token.write_text("t" * 32 + "\n")
    token.chmod(0o600)
    config.write_text(f"token-file = {token}\ntoken-always = yes\n")
    a = make_agent()
    a.stop()
    a.flags = ["--config", str(config)]
    a.is_ready = lambda: a.command("status", "--config", str(config)).returncode == 0
    a.start()
    status, body, _ = a.ask("PUT", "/bucket/k", b"1")
    assert status == 403 and b"token" in body, body
    assert "token" in a.command("status").stderr
    a.put("bucket/k", b"1", Authorization="Bearer " + "t" * 32)
    assert a.raw(b"GET /-/status HTTP/1.0\r\n\r\n").split()[1] == b"403"


@pytest.mark.parametrize("encoding, line_end", [("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("utf-16-be", "\n"), ("latin-1", "\n"), ("utf-8", "\r")])
def test_files_count_in_every_encoding_that_a_release_has_read(make_agent, tmp_path, encoding, line_end):
    def save(name, *lines):
        (tmp_path / name).write_bytes("".join(line + line_end for line in lines).encode(encoding))
        (tmp_path / name).chmod(0o600)
        return str(tmp_path / name)

    with socket.create_server(("127.0.0.1", 0)) as broker:
        a = make_agent("--config", save(
            "edge.conf", "# Büro", "token-file = " + save("token", "t" * 32), f"mqtt = mqtt://127.0.0.1:{broker.getsockname()[1]}",
            "mqtt-topic = sensors/#", "mqtt-login-file = " + save("login", "user", "password")))
        broker.settimeout(30)
        with broker.accept()[0] as connection, connection.makefile("rb") as stream:
            connect = stream.read(stream.read(2)[1])
    assert connect.endswith(b"\0\4user\0\10password")
    for field, status in (b"", b"403"), (b"Authorization: Bearer %s\r\n" % (b"t" * 32), b"200"):
        assert a.raw(b"GET /-/status HTTP/1.0\r\n%s\r\n" % field).split()[1] == status
