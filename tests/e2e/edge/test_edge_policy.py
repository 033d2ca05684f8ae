"""Goal: a device does what its operator says: a policy that the cluster signed,
the newest, and no other; what each field of it means.

Method: an agent at a real store for what travels and what is delivered; one at
a fake gateway that signs by itself for what must not count.
"""
import json
import os
import time

import pytest

from rig import small_disk
from rig.edge import edge_agent
from rig.edge import edge_at_store
from rig.edge import edge_device
from rig.edge import edge_gateway
from rig.edge import edge_mqtt
from rig.edge import seal_reference
from rig.edge.edge_policy import edge, give, refused, wait_for

store = edge_at_store.store  # a fixture
make_disk = small_disk.make_disk  # a fixture
CLOCK = "noon"  # for tests/run.py: budgets and hours of delivery begin anew at midnight
KIB = 1024
MIB = 1 << 20


@pytest.fixture
def device(tmp_path, store):
    d = edge_agent.Device(tmp_path, store)
    yield d
    d.process.kill()
    d.process.wait()


def show(device):
    out = edge(device.store, device.name, "show")
    assert out.returncode == 0, out.stderr
    return out.stdout.decode()


# ---- what people type ----

def test_sizes_and_times_are_stored_in_the_form_that_every_agent_reads(device, store):
    give(device, {"max_bytes": "64MB", "flash_budget": "1.5GiB", "rate": "1M", "data_budget": {"month": "2 gb"},
                  "classes": {"1": {"deadline": "1h30m"}}, "gather": [{"prefix": "1.5GiB", "size": "10kB"}]})
    shown = show(device)
    assert json.loads(shown[shown.index("{"):shown.rindex("}") + 1]) == {
        "max_bytes": "62500KiB", "flash_budget": "1536MiB", "rate": "1M", "data_budget": {"month": "1953125KiB"},
        "classes": {"1": {"deadline": "5400s"}}, "gather": [{"prefix": "1.5GiB", "size": "10000"}]}
    give(device, {"keep": [{"prefix": "cam/", "size": "4MiB", "length": "2.5s"}]})
    assert '"2500ms"' in show(device)
    assert b"rate: that unit can mean bits" in edge(store, device.name, given={"rate": "10Mb"}).stderr
    done = edge(store, device.name, given={"redact": {"metadata": ["serial, gps"]}})
    assert done.returncode == 2 and b'"serial, gps" cannot match' in done.stderr


def test_the_agent_takes_empty_optional_headers_for_absent(device):
    assert device.ask("PUT", f"/sensors/{device.key('a')}", b"x", {"x-amz-acl": "", "If-None-Match": ""})[0] == 200
    status, *answer = device.ask("PUT", f"/sensors/{device.key('a')}", b"y", {"If-Match": ""})
    assert status == 501 and "does not support If-Match" in str(answer)


# ---- how it travels ----

def test_a_policy_is_shown_set_obeyed_and_cleared(device, store):
    assert show(device) == f"{device.name}: no policy\n"
    # As the operator wrote it, blanks and escapes and all.
    text = '{\n  "rate": "1M",\t"redact":{"json":["gr\\u00fcn \\"x\\"","grün"]}}'
    version = give(device, text)
    assert version == 1
    device.flush()
    wait_for(lambda: "has applied 1" in show(device))
    assert show(device).endswith(text + "\n")
    out = store.cli("edge", "show", device.name, "--ca", store.tls_ca)
    assert b"policy        version 1; the device has applied version 1" in out.stdout
    out = edge(store, device.name, "clear")
    assert out.stdout.decode() == f"{device.name}: version 2\n"
    device.flush()
    wait_for(lambda: device.status()["policy_version"] == 2)
    assert show(device).endswith("\n{}\n")


@pytest.mark.parametrize("policy, reason", [
    ('{"rate":', "line 1, column 9"),
    ({"colour": 1}, "policy: colour: not known"),
    ({"classes": {"3": {"deadline": "soon"}}}, "classes.3.deadline: must be a"),
    ({"redact": {"unreadable": 1}}, "redact.unreadable: must be refuse or seal"),
    ({"idle_report": "31d"}, "idle_report: must be a duration from 1s to 30d"),
    ({"max_bytes": 5}, "max_bytes: must be from 4MiB"),
])
def test_a_bad_policy_is_refused_at_once(device, store, policy, reason):
    out = edge(store, device.name, given=policy)
    assert out.returncode == 2 and reason in out.stderr.decode()
    assert show(device) == f"{device.name}: no policy\n"


def test_what_is_asked_wrongly_is_refused(store, device):
    for arguments, word in [((), "usage: godwit edge policy"), (("x",), "usage: godwit edge policy"),
                            ((device.name, "drop"), "usage: godwit edge policy"),
                            (("nobody", "show"), "nobody"),
                            (("nobody", "clear"), "nobody")]:
        out = edge(store, *arguments)
        assert out.returncode != 0 and word in out.stderr.decode()
    out = store.cli("edge", "policy", device.name, "--set", "/nowhere",
                    check=False)
    assert out.returncode != 0 and "/nowhere" in out.stderr.decode()


def test_all_devices_get_it_and_a_new_enrolment_keeps_it(store, device):
    other = "spare"
    edge_device.enrolment_code(store, other, "sensors")
    out = edge(store, "--all", given={"order": "newest"})
    lines = out.stdout.decode().splitlines()
    assert f"{device.name}: version 1" in lines
    assert f"{other}: version 1" in lines
    edge_device.enrolment_code(store, other, "sensors")
    out = edge(store, "--all", "show").stdout.decode()
    assert f"{other}: version 1, the device has applied none\n" in out
    device.flush()
    wait_for(lambda: device.status()["policy_version"] == 1)
    store.cli("edge", "remove", other, "--ca", store.tls_ca)


def test_a_policy_that_cannot_be_saved_is_reported_until_it_is(device, store):
    in_the_way = os.path.join(device.data, "policy.json")
    os.mkdir(in_the_way)
    give(device, {"redact": {"json": ["gps"]}})
    assert device.status()["policy_unsaved"] == 1
    device.flush()
    wait_for(lambda: "a restart would undo this policy" in show(device))
    wait_for(lambda: b"device-policy-unsaved" in
             store.cli("status", "--ca", store.tls_ca, check=False).stdout)
    os.rmdir(in_the_way)
    device.flush()
    wait_for(lambda: "a restart would undo this policy" not in show(device))
    device.kill()
    device.flags = ["--gateway", "https://127.0.0.1:1"]
    device.start()
    assert device.status()["policy_version"] == 1


def test_a_full_disk_takes_a_policy_and_a_new_enrolment(tmp_path, store, make_disk):
    disk = make_disk(16)
    os.symlink(disk.path, tmp_path / "data")
    d = edge_agent.Device(tmp_path, store)
    try:
        d.flush()
        d.stop()
        disk.fill()
        d.start()
        give(d, {"redact": {"json": ["gps"]}})
        d.kill()
        d.flags = ["--gateway", "https://127.0.0.1:1"]
        d.start()
        assert d.status()["policy_version"] == 1
        d.stop()
        edge_device.edge(store, "revoke", d.name)
        disk.fill()
        out = edge_agent.enroll(d.data, d.url, d.code())
        assert out.returncode == 0, out.stderr
        d.flags = []
        d.start()
        d.flush()
    finally:
        d.kill()


def test_a_policy_counts_from_the_start_without_a_link(device):
    give(device, {"redact": {"json": ["gps"]}})
    device.stop()
    device.flags = ["--gateway", "https://127.0.0.1:1"]
    device.start()
    assert device.status()["policy_version"] == 1
    refused(device, "x", b"no json", 400, "cannot be redacted",
            Content_Type="application/json")


# ---- what must not count ----

@pytest.fixture
def fake(tmp_path):
    g = edge_gateway.Gateway(tmp_path)
    d = edge_agent.FakeDevice(tmp_path, g)
    yield d, g
    d.process.kill()
    d.process.wait()
    g.stop()


def told(device, gateway):
    """What the device says once it has seen the present settings."""
    asked = gateway.requests.count(("GET", "/-/edge/v1/settings"))
    device.put("inbox/x", b"1")
    device.flush()
    wait_for(lambda: gateway.requests.count(
        ("GET", "/-/edge/v1/settings")) > asked)
    reports = len(gateway.reports)
    device.put("inbox/x", b"2")
    device.flush()
    wait_for(lambda: len(gateway.reports) > reports)
    report = gateway.reports[-1]
    status = device.status()
    assert status["policy_version"] == report["policy_version"]
    assert status.get("policy_error") == report.get("policy_error")
    return report["policy_version"], report.get("policy_error")


def test_what_is_not_signed_for_this_device_or_not_newer(fake, tmp_path):
    device, gateway = fake
    gateway.order_policy(5, {"order": "newest"})
    assert told(device, gateway) == (5, None)
    kept = open(os.path.join(device.data, "policy.json"), "rb").read()

    gateway.order_policy(4, {"order": "oldest"})
    assert told(device, gateway) == (
        5, "policy 4 refused: version: not newer than the current version 5")
    gateway.order_policy(6, {}, ca=edge_gateway.Ca(tmp_path))
    assert told(device, gateway) == (
        5, "policy 6 refused: the signature was not made by the cluster's CA")
    gateway.order_policy(7, {}, device="dev2")
    assert told(device, gateway) == (
        5, "policy 7 refused: device: the policy is for another device")
    gateway.order_policy(8, {"classes": {"3": {"deadline": "never"}}})
    version, error = told(device, gateway)
    assert version == 5
    assert error.startswith("policy 8 refused: classes.3.deadline: ")
    # A version outside that is not the one inside: the one inside counts.
    gateway.order_policy(3, {})
    gateway.settings["policy"]["version"] = 9
    assert told(device, gateway) == (
        5, "policy 3 refused: version: not newer than the current version 5")
    gateway.order_policy(10, {})
    gateway.settings["policy"]["document"] += " "
    assert told(device, gateway)[0] == 5
    gateway.settings["policy"] = {"version": 11, "document": "{}",
                                  "signature": "?"}
    assert told(device, gateway) == (
        5, "policy 11 refused: signature: not valid base64")
    assert open(os.path.join(device.data, "policy.json"), "rb").read() == kept
    device.stop()
    device.start()
    assert device.status()["policy_version"] == 5

    gateway.order_policy(12, {})
    assert told(device, gateway) == (12, None)


def test_reports_come_as_often_as_the_policy_says(fake):
    device, gateway = fake
    gateway.order_policy(1, {"report": "1s"})
    assert told(device, gateway) == (1, None)
    device.put("inbox/news", b"3")
    wait_for(lambda: gateway.reports[-1]["delivered"] == 3)
    gateway.order_policy(2, {"report": "1s", "idle_report": "1s"})
    device.flush()
    wait_for(lambda: device.status()["policy_version"] == 2)
    gateway.order_policy(3, {})  # an idle report fetches it
    wait_for(lambda: gateway.reports[-1]["policy_version"] == 3)


def test_a_policy_file_that_was_changed_does_not_count(fake):
    device, gateway = fake
    gateway.order_policy(5, {"order": "newest"})
    assert told(device, gateway) == (5, None)
    device.stop()
    gateway.stop()
    path = os.path.join(device.data, "policy.json")
    with open(path, encoding="utf-8") as f:
        text = f.read()
    for changed in (text.replace("newest", "oldest"), text[:-20], "",
                    text.replace('"number":1', '"number":2')):
        for copy in path, os.path.join(device.data, "policy-copy.json"):
            with open(copy, "w", encoding="utf-8") as f:
                f.write(changed)
        settings = os.path.join(device.data, "identity", "settings.json")
        with open(settings, "w", encoding="utf-8") as f:
            json.dump({k: v for k, v in gateway.settings.items()
                       if k != "policy"}, f)
        device.start()
        assert device.status()["policy_version"] == 0
        device.stop()
    gateway.start(gateway.port)
    device.start()


# ---- what the fields mean ----

def test_what_is_to_be_left_out_never_reaches_the_disk(device):
    give(device, {"redact": {"metadata": ["Serial"], "json": ["gps", "who"]}})
    device.ask("PUT", f"/sensors/{device.key('a')}",
               b'{"t": 21.5, "gps":[1,2], "wh\\u006f":"ann", "n":{"gps":3}}',
               {"Content-Type": "application/json; charset=utf-8",
                "x-amz-meta-serial": "SECRET-SERIAL",
                "x-amz-meta-site": "north"})
    device.give("b", b'{"gps":1}', Content_Type="text/plain")
    device.give("repeats", b'{"id":1,"gps":2,"id":2}')
    assert b"SECRET-SERIAL" not in device.spool()
    refused(device, "c", b'{"gps":1', 400, "cannot be redacted",
            Content_Type="application/json")
    refused(device, "c", b'{"a":"' + b"x" * 70000 + b'"}', 400, "more than",
            Content_Type="application/json")
    device.flush()
    body, o = device.read("a")
    assert body == b'{"t": 21.5,"n":{}}'
    assert o["Metadata"]["site"] == "north" and "serial" not in o["Metadata"]
    assert device.read("b")[0] == b"{}"
    assert device.read("repeats")[0] == b'{"id":1,"id":2}'
    assert device.status()["objects"] == 0


def test_fields_are_left_out_on_every_way_in(device, tmp_path):
    give(device, {"redact": {"json": ["gps"]}})
    reading = b'{"gps":"52.1,13.4","t":3}'
    folder, file, login = (tmp_path / n for n in ("cam", "command", "login"))
    folder.mkdir()
    login.write_text("edge\nsecret\n")
    broker = edge_mqtt.Broker(tmp_path)
    try:
        device.stop()
        device.flags = ["--watch", str(folder), "--mqtt-topic", "s/#", "--mqtt",
                        f"mqtt://127.0.0.1:{broker.port}", "--mqtt-login-file",
                        str(login)]
        device.start()
        wait_for(lambda: device.status()["mqtt"] == "up")
        broker.publish("s/x", [reading.decode()])
        file.write_bytes(reading)
        assert device.command("put", str(file)).returncode == 0
        file.rename(folder / "watched")
        device.give("untyped", reading)
        device.give("lines", (reading + b"\n") * 20000)
        wait_for(lambda: device.status()["accepted_objects"] == 5)
    finally:
        broker.stop()
    device.flush()
    assert sorted(device.read(name)[0] for name in device.versions()) == (
        [b'{"t":3}'] * 4 + [b'{"t":3}\n' * 20000])
    assert device.status()["unredacted_objects"] == 0


def test_what_redact_cannot_read_is_refused_or_counted(device):
    image, cut = b"\xff\xd8" + os.urandom(100 * KIB), b'{"gps":1,"t'
    give(device, {"redact": {"json": ["gps"]}})
    device.give("image", image)
    refused(device, "cut", cut, 400, "cannot be redacted")
    assert device.status()["unredacted_objects"] == 1
    assert "sealed it unredacted" in device.text()
    give(device, {"redact": {"json": ["gps"], "unreadable": "refuse"}})
    refused(device, "other", image[:100], 400, "not JSON")
    give(device, {"redact": {"json": ["gps"], "unreadable": "seal"}})
    device.give("cut", cut)
    assert device.status()["unredacted_objects"] == 2
    device.flush()
    device.proper({"image": image, "cut": cut})


def test_what_the_bucket_wants_left_out_is_too(device, store, tmp_path):
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({
        "version": 1, "bucket": "sensors", "rules": [{"name": "any"}],
        "redact": {"metadata": ["serial"], "json": ["gps"]}}))
    give(device, {"redact": {"json": ["who"]}})
    store.cli("policy", "apply", str(file), "--ca", store.tls_ca)
    try:
        assert '{"metadata":["serial"],"json":["gps"]}\n{"redact"' in (
            show(device))
        device.flush()
        wait_for(lambda: device.status()["policy_version"] == 2)
        device.give("a", b'{"t":1,"gps":2,"who":3}', x_amz_meta_serial="17",
                    Content_Type="application/json")
        device.flush()
        body, o = device.read("a")
        assert body == b'{"t":1}' and "serial" not in o["Metadata"]
        edge_device.enrolment_code(store, "fresh", "sensors")
        assert b'fresh: the device\'s bucket or group also redacts {"metadata"' in edge(
            store, "fresh", "show").stdout
        store.cli("edge", "remove", "fresh", "--ca", store.tls_ca)
    finally:
        store.cli("policy", "remove", "sensors", "--ca", store.tls_ca)
    assert "also redacts" not in show(device)
    assert "version 3" in show(device)


def test_the_days_flash_is_for_reserved_classes_once_it_is_used_up(device):
    device.give("a", b"1")  # its segment of 1 MiB is zeroed first
    give(device, {"flash_budget": "1MiB",
                  "classes": {"8": {"reserved": 10}}})
    refused(device, "b", b"2", 503, "SlowDown", "flash budget (")
    device.give("c", b"3", x_godwit_class="8")
    assert device.status()["budget_refused_objects"] == 1
    device.stop()
    device.start()
    refused(device, "b", b"2", 503, "flash budget (")
    give(device, {"flash_budget": "100MiB"})
    device.give("b", b"2")
    device.flush()
    assert device.versions() == {"a": 1, "b": 1, "c": 1}


def test_a_link_that_costs_is_for_what_matters(device, tmp_path):
    path = tmp_path / "metered"
    path.write_text("yes\n")
    give(device, {"metered": {"file": str(path), "priority": 7},
                  "classes": {"2": {"priority": 8}}})
    device.give("low", b"1", x_godwit_class="6")
    device.give("high", b"2", x_godwit_class="7")
    device.give("raised", b"3", x_godwit_class="2")
    device.give("large", b"4" * 3000 * KIB)
    wait_for(lambda: device.status()["objects"] == 2)
    time.sleep(0.5)
    assert device.versions() == {"high": 1, "raised": 1}
    path.write_text("no\n")
    wait_for(lambda: device.status()["objects"] == 0)
    assert device.versions() == {"low": 1, "high": 1, "raised": 1, "large": 1}


def test_an_upload_waits_while_the_link_costs(device, tmp_path):
    path = tmp_path / "metered"
    path.write_text("no\n")
    give(device, {"metered": {"file": str(path), "priority": 7},
                  "rate": "1M"})
    device.give("large", os.urandom(9 << 20))
    wait_for(lambda: device.status()["sent_bytes"] > 2 << 20)
    path.write_text("yes\n")
    time.sleep(6)
    device.give("high", b"2", x_godwit_class="7")
    wait_for(lambda: "high" in device.versions())
    sent = device.status()["sent_bytes"]
    time.sleep(1.5)
    assert device.status()["sent_bytes"] < sent + 64 * KIB
    assert device.versions() == {"high": 1}
    path.write_text("no\n")
    wait_for(lambda: device.status()["objects"] == 0)


def test_full_is_as_the_policy_says(device):
    give(device, {"max_bytes": "4MiB", "when_full": "oldest", "hours": "0-1"
                  if time.gmtime().tm_hour != 0 else "5-6",
                  "classes": {"1": {"reserved": 25}}})
    for i in range(12):
        device.give(f"keep{i}", b"k" * 60 * KIB, x_godwit_class="1")
    for i in range(100):
        device.give(f"more{i}", b"m" * 60 * KIB)
    held = device.keys("sensors", prefix=device.key(""))
    assert len([k for k in held if "keep" in k]) == 12
    assert len(held) < 112
    st = device.status()
    assert st["shed_objects"] == 112 - len(held)
    assert "dropped an object to make room" in device.text()
    give(device, {})  # flushes, at any hour
    wait_for(lambda: device.status()["objects"] == 0)


def test_what_is_past_its_deadline_is_shed_first_and_reported(device):
    hour = "0-1" if time.gmtime().tm_hour != 0 else "5-6"
    give(device, {"max_bytes": "4MiB", "hours": hour,
                  "classes": {"3": {"deadline": "1s"}}})
    for i in range(30):
        device.give(f"late{i}", b"l" * 60 * KIB, x_godwit_class="3")
    time.sleep(1.1)
    full = 0
    for i in range(90):
        status = device.ask("PUT", f"/sensors/{device.key(f'new{i}')}",
                            b"n" * 60 * KIB)[0]
        full += status == 507
    st = device.status()
    assert st["expired_objects"] == 30 == st["shed_objects"]
    assert full > 0
    assert "dropped an object that was past its deadline" in device.text()
    device.flush()

    def reported():
        out = device.store.cli("edge", "show", device.name, "--json", "--ca",
                               device.store.tls_ca).stdout
        report = json.loads(out)["devices"][0]["report"]
        return report and report.get("expired") == 30 == report["shed"]
    wait_for(reported)


# ---- reading back ----

def test_a_local_key_is_kept_only_while_the_policy_says_so(device):
    hour = "0-1" if time.gmtime().tm_hour != 0 else "5-6"
    for local, answer in ((False, 403), (True, 200), (None, 403)):
        give(device, {"hours": hour} if local is None else
             {"hours": hour, "local_read": local})
        device.give("back", b"here")
        status, body, _ = device.ask("GET", f"/sensors/{device.key('back')}")
        assert status == answer
        assert (body == b"here") is (answer == 200)


# ---- zstd ----

def stored(device, name):
    return device.store.boto.get_object(
        Bucket="sensors", Key=device.key(name))["Body"].read()


def test_what_pays_is_shrunk_and_opens_as_it_was(device):
    give(device, {"zstd": True})
    text = b"".join(b'{"sensor":%d,"t":21.5}\n' % i for i in range(40000))
    noise = os.urandom(300 * KIB)
    bodies = {"small": text[:3000], "edge": text[:64 * KIB],
              "over": text[:64 * KIB + 1], "large": text + text,
              "noise": noise, "little": noise[:3000], "tiny": b"a" * 63,
              "none": b"", "mixed": text[:100000] + noise}
    for name, body in bodies.items():
        device.give(name, body)
    device.flush()
    for name, body in bodies.items():
        pays = name in ("small", "edge", "over", "large", "mixed")
        raw = stored(device, name)
        assert (raw[5] & 1 == 1) is pays, name
        assert (len(raw) < len(body) // 4) is (pays and name != "mixed"), name
        result = device.store.cli(
            "cat", f"s3://sensors/{device.key(name)}", "--identity",
            device.owner, "--ca", device.store.tls_ca, check=False)
        assert result.returncode == 0, result.stderr
        assert result.stdout == body, name
    assert len(stored(device, "mixed")) < len(bodies["mixed"]) + KIB
    give(device, {"zstd": False})
    device.give("plain", text[:3000])
    device.flush()
    assert stored(device, "plain")[5] == 0


def test_what_was_shrunk_is_read_locally(tmp_path):
    agent = edge_agent.Agent(tmp_path, "--local-read", "--zstd")
    for size in 0, 3000, 64 * KIB, 64 * KIB + 1, 5 << 20:
        body = (b"0123456789abcdef" * (size // 16 + 1))[:size]
        agent.put("box/k", body)
        status, got, fields = agent.ask("GET", "/box/k")
        assert status == 200 and got == body
        assert fields["Content-Length"] == str(size)
    assert agent.status()["bytes"] < MIB
    agent.stop()


def test_many_large_texts_at_once_are_all_kept(device):
    give(device, {"zstd": True})
    text = b"the same again and again\n" * 20000
    parts = []
    for i in range(9):
        c = edge_agent.Unix(os.path.join(device.data, "socket"))
        c.putrequest("PUT", f"/sensors/{device.key(str(i))}")
        c.putheader("Content-Length", str(len(text)))
        c.endheaders()
        c.send(text[:200000])
        parts.append(c)
    for c in parts:
        c.send(text[200000:])
    for c in parts:
        assert c.getresponse().status == 200
        c.close()
    device.flush()
    small = 0
    for i in range(9):
        raw = stored(device, str(i))
        small += raw[5] & 1
        flags, body = seal_reference.open_envelope(device.own, raw)
        assert flags == raw[5] and (flags == 1 or body == text)
    assert small == 4


def test_a_batch_that_the_budget_repeats_in_parts_is_no_sign_of_a_copy(tmp_path):
    def store_and_fail(handler, body):
        gateway.fault = None
        gateway.batch(1, body)
        handler.answer(503)

    gateway = edge_gateway.Gateway(tmp_path)
    d = edge_agent.FakeDevice(tmp_path, gateway, "--data-day", "100KiB")
    try:
        picture = os.urandom(72 * KIB)
        d.flush()
        gateway.fault = lambda handler, path: path.endswith("/batch") and store_and_fail
        d.put("inbox/picture", picture)
        d.wait(lambda: gateway.parts > 0)
        d.flush()
        d.proper({"inbox/picture": picture})
    finally:
        d.kill()
        gateway.stop()
