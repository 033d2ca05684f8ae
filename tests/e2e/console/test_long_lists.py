"""Goal: commands and the console reach the end of every list that the admin API gives in pages.
A terminal gets a summary, in which common rows hide no rare one.

Method: one store has a few more than a page of everything.
"""
import concurrent.futures
import json
import shlex
import subprocess
import threading

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from rig.console import browser as browser_module
from rig.console.console_fixtures import put_many
from rig.edge.edge_device import AGE, edge, tls_server
from rig.edge.edge_updates import Owner
from rig.events.brokers import Flow, wait
from rig.events.receiver import Receiver
from rig.s3.scripted_store import Handler, ScriptedStore
from rig.server import GODWIT, environment

COUNT = 1003
NAMES = [f"n{i:04}" for i in range(COUNT)]


class Refusing(Receiver):
    taking = threading.Lock()  # events arrive concurrently, and share the script

    def take(self, path, headers, body):
        with self.taking:
            self.script = [422] if b"Records" in body else []
            return super().take(path, headers, body)


def send_each(store, items, request):
    """request(item) gives the arguments of one. Concurrent requests share their commits."""
    raw, own, opened = store.raw(), threading.local(), []

    def send(item):
        if not hasattr(own, "connection"):
            own.connection = raw.connect()
            opened.append(own.connection)
        reply = raw.request(**request(item), connection=own.connection)
        assert reply.status == 200, reply

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(send, items))
    for connection in opened:
        connection.close()


@pytest.fixture(scope="module")
def store():
    with browser_module.own_network(), tls_server(["--partitions", "2"]) as s:
        yield s


@pytest.fixture(scope="module")
def page(store):
    browser = browser_module.Browser(store.console_endpoint)
    try:
        browser.sign_in(*store.credentials)
        browser.find("nav#menu")
        yield browser
    finally:
        browser.close()


def piped(store, *words):
    return store.cli(*words, "--ca", store.tls_ca).stdout.decode()


def on_terminal(store, *words):
    access, secret = store.credentials
    return subprocess.run(
        ["script", "-qec", shlex.join([GODWIT, *words, "--ca", store.tls_ca]), "/dev/null"],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True, timeout=120,
        env=environment(GODWIT_ENDPOINT=store.endpoint, AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret,
                        SHELL="/bin/sh")).stdout


def has_each_once(text, form="{}"):
    return all(text.count(form.format(name)) == 1 for name in NAMES)


@pytest.fixture(scope="module")
def devices(store, tmp_path_factory):
    tmp_path = tmp_path_factory.mktemp("parcel")
    (tmp_path / "files").mkdir()
    (tmp_path / "files/model").write_bytes(b"1")
    for bucket in "sensors", "releases":
        store.raw().request("PUT", bucket)
    edge(store, "group", "cams", "--bucket", "sensors", "--recipient", AGE)
    edge(store, "send", "--group", "cams", "--key", Owner(tmp_path).path, "--store", "s3://releases/",
         "--folder", str(tmp_path / "files"))
    code = edge(store, "enroll", "--group", "cams", "--uses", str(COUNT)).split()[-1].split(".")[2]

    def enrolment(name):
        request = x509.CertificateSigningRequestBuilder(x509.Name.from_rfc4514_string("CN=any")).sign(
            ec.generate_private_key(ec.SECP256R1()), hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
        return {"method": "POST", "path": "/-/edge/v1/enroll", "sign": False,
                "body": json.dumps({"code": code, "name": name, "request": request.decode()}).encode()}

    send_each(store, NAMES, enrolment)


@pytest.mark.slow
def test_devices_and_their_parcels(store, devices):
    for command in ("edge", "ls"), ("edge", "send", "--group", "cams"):
        assert has_each_once(piped(store, *command), "\n{} ")
        assert f"Not shown: {COUNT - 200} of {COUNT} devices" in on_terminal(store, *command)


@pytest.mark.slow
def test_devices_and_their_parcels_in_the_console(devices, page):
    for place in "#/devices", "#/device-groups/cams":
        page.go(place)
        page.sees(f"100 of {COUNT:,}")
        page.press("Show more")
        page.sees(f"200 of {COUNT:,}")


def test_refused_events(store):
    hook = Refusing()
    try:
        flow = Flow(store, "inbox", f"http://127.0.0.1:{hook.port}/")
        put_many(store.client(), "inbox", NAMES)
        flow.until(lambda target: target["refused"] == COUNT, "all are refused")
    finally:
        hook.stop()
    assert has_each_once(piped(store, "event", "refused", "inbox"))
    listed = json.loads(piped(store, "event", "refused", "inbox", "--json"))
    assert len(listed["refused"]) == listed["total"] == COUNT and "next" not in listed
    assert f"of {COUNT} refused events" in on_terminal(store, "event", "refused", "inbox")
    for after in "7", "2-1":
        assert flow.raw.request("GET", path="/-/events/refused", query={"name": "inbox", "after": after}).status == 400


def test_lost_versions(store):
    """Their pages end after some seconds, so a stand-in gives them."""
    def answer(method, target):
        following = None if "key=a" in target and "version=1" in target else {"key": "a", "version": "1"}
        return 200, json.dumps({"lost": [], "looked": 5, "next": following}).encode(), {}

    with ScriptedStore() as stand_in:
        stand_in.RequestHandlerClass, stand_in.instead = type("Reader", (Handler,), {"do_GET": Handler.serve}), answer
        done = store.cli("explain", "--lost", "s3://scans", env={"GODWIT_ENDPOINT": stand_in.url})
    assert b"all 10 versions" in done.stdout


@pytest.mark.slow
def test_the_versions_of_a_subject_and_of_a_dry_run(store, tmp_path):
    store.raw().request("PUT", "scans")
    send_each(store, NAMES, lambda name: {"method": "PUT", "bucket": "scans", "key": name,
                                          "headers": {"x-amz-meta-patient": "ann"}})
    piped(store, "cp", "-r", "--subject", "patient=ann", "s3://scans/", str(tmp_path / "export"))
    assert has_each_once(" ".join(path.name for path in (tmp_path / "export").rglob("*") if path.is_file()))
    policy = tmp_path / "policy.json"
    policy.write_text(json.dumps({"version": 1, "bucket": "scans", "rules": [
        {"name": "r", "privacy": {"sealing": "cluster"}}]}))
    assert has_each_once(piped(store, "policy", "dry-run", str(policy)))
    shown = on_terminal(store, "policy", "dry-run", str(policy))
    assert f"of {COUNT} versions" in shown and "the first 200 versions" in shown and NAMES[200] not in shown


@pytest.mark.slow
def test_the_versions_of_one_key_in_the_console(store, page):
    store.raw().request("PUT", "drafts", headers={"x-amz-bucket-object-lock-enabled": "true"})
    send_each(store, range(103), lambda _: {"method": "PUT", "bucket": "drafts", "key": "k"})
    page.go("#/object/drafts/k")
    page.press("Show older versions")
    page.until(lambda: page.text().count("Old version") == 102)


def test_the_versions_of_one_key_in_an_explanation(store):
    store.raw().request("PUT", "notes", headers={"x-amz-bucket-object-lock-enabled": "true"})
    store.raw().put("notes", "k", headers={"x-amz-object-lock-legal-hold": "ON"})
    send_each(store, range(203), lambda _: {"method": "PUT", "bucket": "notes", "key": "k"})
    assert piped(store, "policy", "explain", "s3://notes/k").count("k  version ") == 204
    shown = on_terminal(store, "policy", "explain", "s3://notes/k")
    assert shown.count("k  version ") == 201 and "hold" in shown and "Not shown: 3 of 203" in shown


@pytest.mark.slow
def test_buckets_in_the_console(store, page):
    send_each(store, NAMES[:103], lambda name: {"method": "PUT", "bucket": f"many-{name}"})
    page.go("#/buckets")
    page.find("[type=search]").send_keys("many-")
    page.sees("100 of 103")
    assert f"many-{NAMES[102]}" not in page.text()
    page.press("Show more")
    page.sees(f"many-{NAMES[102]}")


@pytest.fixture(scope="module")
def erasures(store):
    raw = store.raw()
    raw.request("PUT", "people", headers={"x-amz-bucket-object-lock-enabled": "true"})
    assert raw.put("people", "held", headers={"x-amz-object-lock-legal-hold": "ON"}).status == 200
    piped(store, "erase", "s3://people/held")
    wait(lambda: "blocked" in piped(store, "erase", "ls"), "the oldest erasure is blocked")
    for names in NAMES[:-1], NAMES[-1:]:
        send_each(store, names, lambda name: {"method": "POST", "path": "/-/erasures",
                                              "query": {"bucket": "people", "prefix": name}})


def test_erasures(store, erasures):
    assert has_each_once(piped(store, "erase", "ls"))
    assert len(json.loads(on_terminal(store, "erase", "ls", "--json"))["erasures"]) == COUNT + 1
    assert piped(store, "audit", "ls").count("ERASE_BEGIN") == COUNT + 1
    shown = on_terminal(store, "erase", "ls")
    assert "people/held" in shown and NAMES[-1] in shown and "Not shown: " in shown and shown.count("\n") < 420


@pytest.mark.slow
def test_erasures_in_the_console(erasures, page):
    page.go("#/erasures")
    page.sees(NAMES[-1])
    page.sees("on legal hold")


@pytest.mark.slow
def test_reports_on_users_and_buckets_are_summarized(store, tmp_path):
    names = NAMES[:203]
    for file in "svcaccts", "policies", "groups", "group_mappings":
        (tmp_path / f"{file}.json").write_text("{}")
    for file, entry in ("users", {"status": "enabled", "secretKey": "long-enough"}), ("user_mappings", {"policy": "all"}):
        (tmp_path / f"{file}.json").write_text(json.dumps({f"u{name}": entry for name in names}))
    (tmp_path / "policies.json").write_text(json.dumps({"all": {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*"}]}}))
    assert "Not shown: 3 of 203 users" in on_terminal(store, "move", "--users", str(tmp_path))
    send_each(store, names, lambda name: {"method": "PUT", "bucket": name})
    for command in ("user", "ls"), ("key", "ls"), ("usage",), ("access", "who", f"s3://{names[0]}"):
        assert "Not shown: " in on_terminal(store, *command), command
        whole = piped(store, *command)
        assert all(name in whole for name in names) and "Not shown: " not in whole
