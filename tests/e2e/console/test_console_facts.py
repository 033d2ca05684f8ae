"""Goal: the console shows each fact with its age and its limits, and nothing of a user outlives the sign-out.

Method: one browser at a store with TLS, simulated devices that report, and a second store as a remote.
tests/cluster/test_console_pages.py stops a server of a cluster.
"""
import contextlib
import json
import re
import ssl
import urllib.request

import pytest

from rig.console import browser as browser_module
from rig.console import console_fixtures
from rig.edge import edge_agent
from rig.edge.edge_device import AGE, Device, edge, tls_server
from rig.server import Server, free_port
from rig.util import eventually

axe = console_fixtures.axe  # a fixture
browser = console_fixtures.browser  # a fixture

KEEP = {"keep": [{"prefix": "", "size": "1GiB"}]}
# Lets the test decide when a page looks again.
LOOK_ON_DEMAND = """window.looks = new Set();
    window.setInterval = (look) => (looks.add(look), look);
    window.clearInterval = (look) => looks.delete(look);"""


@pytest.fixture(scope="module")
def store(axe):
    with browser_module.own_network(), tls_server() as s:
        edge_agent.versioned_bucket(s)
        yield s


@pytest.fixture
def page(browser, store):
    browser.driver.get(f"{store.console_endpoint}/-/console")
    if browser.find("nav#menu, [name=access]").tag_name != "nav":
        sign_in(browser, store.credentials)
    browser.run(LOOK_ON_DEMAND)
    browser.complaints()
    yield browser
    assert browser.complaints() == []


def sign_in(page, keys):
    """On the page that is open, as the next person would."""
    page.fill(access=keys[0], secret=keys[1])
    page.press("Sign in")
    page.find("main > *:not(.brand, .card)")


def sees_unasked(page, words, css="main"):
    page.until(lambda: page.run("looks.forEach((look) => look())") or words in page.text(css), words)


def cli(store, *arguments):
    done = store.cli(*arguments, "--ca", store.tls_ca, text=True)
    return done.stdout + done.stderr


def api(store, method, path, body=None, **query):
    reply = store.raw().request(method, path=f"/-/{path}", query={name: str(value) for name, value in query.items()},
                                body=json.dumps(body).encode() if body else b"")
    assert reply.status == 200, reply.body
    return json.loads(reply.body)


@contextlib.contextmanager
def blocked(page, pattern):
    page.driver.execute_cdp_cmd("Network.enable", {})
    page.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": [pattern]})
    try:
        yield
    finally:
        page.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
        page.complaints()


def reporting(store, name, *more, **report):
    with contextlib.closing(Device(store, name, "sensors", *more)) as device:
        assert device.ask("POST", "report", json.dumps(report))[0] == 204


# ---- devices ----

def test_a_report_shows_its_age_and_no_device_looks_online(page, store, axe):
    reporting(store, "buoy", backlog_objects=0)
    page.run("""const real = fetch;
        window.fetch = async (url, more) => {
            const reply = await real(url, more);
            if (!url.startsWith("/-/devices?")) return reply;
            const answer = await reply.json();
            return Response.json({...answer, now_ms: answer.devices[0].seen_ms + 120000});
        };""")
    page.go("#/device-search/buoy")
    page.sees("1 device; 0 objects not delivered at its last report, 2 min ago")
    assert page.text("table .badge.off") == "no problem reported"
    assert page.look_at("devices/buoy", "age", axe) == []
    assert page.text(".big") == "0 at its last report, 2 min ago" and page.text(".badge.good") == ""


def test_the_pages_of_devices_refresh(page, store):
    page.go("#/device-groups")
    edge(store, "group", "vans", "--bucket", "sensors", "--recipient", AGE)
    sees_unasked(page, "vans", "table")
    page.go("#/device-groups/vans")
    edge(store, "enroll", "van1", "--group", "vans")
    sees_unasked(page, "1", ".big")

    page.go("#/devices")
    page.fill(words="van")
    page.sees("not enrolled yet")
    reporting(store, "van1")
    sees_unasked(page, "no problem reported")
    assert page.run("return document.activeElement.value") == "van"

    page.go("#/devices/van1")
    api(store, "POST", "devices/policy", {"rate": "64K"}, name="van1")
    sees_unasked(page, "64K")
    page.press("Edit as JSON")
    assert "64K" in page.find("dialog textarea").get_property("value")
    page.press("Cancel")
    with blocked(page, "*/-/devices*"):
        sees_unasked(page, "This server does not respond.")
        page.sees("What follows is from ")


def test_saving_an_unchanged_policy_replaces_one_that_the_store_does_not_have(page, store):
    def state():
        return api(store, "GET", "devices", name="stray")["devices"][0]["policy_state"]

    with contextlib.closing(Device(store, "stray", "sensors")) as device:
        version = api(store, "POST", "devices/policy", {"rate": "1K"}, name="stray")["version"]
        for reported in version, version + 1:
            assert device.ask("POST", "report", json.dumps({"policy_version": reported}))[0] == 204
    page.go("#/devices/stray")
    page.sees("Save the policy again.")
    page.press("Edit policy")
    page.save()
    assert state() == "behind"


def test_a_device_shows_who_can_read_and_whether_it_can_delete(page, store):
    reporting(store, "open", "--seal", "cluster", "--write-only")
    reporting(store, "sealed")
    page.go("#/devices/open")
    page.sees("Write-only\nYes: it cannot delete objects\nWho can read\nThe cluster, and all users with access")
    assert "age1" not in page.text()
    page.go("#/devices/sealed")
    page.sees(f"No: it can delete objects\nWho can read\nOnly the holders of these keys, and not the cluster:\n{AGE}")
    for name, can in ("open", True), ("sealed", False):
        page.go(f"#/device-search/{name}")
        assert ("the cluster can read" in page.text("table")) == can


def test_a_name_stays_whole_at_1280_pixels(page, store, monkeypatch):
    name = "turbine-north-0042"
    edge(store, "group", "offshore", "--bucket", "sensors", "--recipient", AGE)
    api(store, "POST", "devices/policy", KEEP, group="offshore")
    reporting(store, name, "--group", "offshore", shed=30, lost_files=1, backlog_bytes=3 << 20, oldest_ms=1,
              skew_ms=-4000000, flash_bytes=5 << 30)
    monkeypatch.setitem(browser_module.SIZES, "laptop", (1280, 800))
    page.resize("laptop")
    try:
        page.look_at("devices", "laptop", None)
        assert page.find(f"a.main[href$={name}]").size["height"] < 30
    finally:
        page.resize("desktop")


# ---- erasures ----

def test_removing_a_device_names_the_erasures_that_it_abandons(page, store):
    Device(store, "cab", "sensors").close()
    api(store, "POST", "devices/policy", KEEP, name="cab")
    first, _, last = (api(store, "POST", "erasures", bucket="sensors", prefix=prefix)["id"]
                      for prefix in ("cab/a/", "other/", "cab/b/"))
    edge(store, "revoke", "cab")
    page.go("#/devices/cab")
    page.press("Remove")
    page.sees(f"cab may still keep recordings that erasures {first} and {last} cover", "dialog")
    page.press("Cancel")
    assert f"erasures {first} and {last} cover" in cli(store, "edge", "rm", "cab")


def test_an_erasure_is_not_done_while_replicas_remain(page, store, axe):
    def erase(folder):
        number = api(store, "POST", "erasures", bucket="linked", prefix=folder)["id"]
        eventually(lambda: api(store, "GET", "erasures", id=number)["erasures"][0]["state"] == "done")
        return number

    def await_link():
        eventually(lambda: api(store, "GET", "links")["links"][0]["owed"] == 0)

    with contextlib.closing(Server()) as far:
        far.cli("bucket", "add", "linked", "--versioning", "on")
        cli(store, "bucket", "add", "linked", "--versioning", "on")
        api(store, "POST", "remotes", {"name": "dr", "url": far.endpoint_as_remote,
                                       "access_key": far.credentials[0], "secret": far.credentials[1]})
        cli(store, "link", "add", "linked", "dr")
        for key in "sent/k", "stuck/k":
            assert store.raw().put("linked", key, b"x").status == 200
        await_link()
        erase("sent/")
        await_link()
        place = f"{far.endpoint_as_remote}/linked"
    stuck = erase("stuck/")

    assert page.look_at("erasures", "replicas", axe) == []
    assert page.text("tbody tr .badge.warn") == "done only here"
    page.sees(f"Replicas remain in {place}", "tbody tr")
    page.sees("The link has sent it.", "tbody tr + tr")
    assert cli(store, "erase", "ls").count("replicas remain") == 1

    warning = f"removing the link abandons erasure {stuck}: replicas stay in dr/linked"
    page.go("#/replication")
    page.press("Unlink linked")
    page.sees(warning, "dialog")
    page.press("Cancel")
    assert warning in cli(store, "link", "rm", "linked")
    page.go("#/erasures")
    page.sees(f"done only here Replicas may remain in {place}", "tbody tr")


# ---- health ----

def test_a_stopped_server_has_its_name_and_the_risk_comes_second(page):
    status = {"serves": True, "cluster": {"servers": [{"id": 2, "name": "s3"}]},
              "findings": [{"severity": "degraded", "title": "A server is down.", "server": 2, "says": says}
                           for says in ("s3 does not answer", "it is valid until 2031-05-15T12:00:00.000Z")],
              "survives": {"disks": 0, "title": "Reduced.", "summary": "little", "says": ["Risk."], "details": ["Risk.", "Code."]},
              "proof": {"details": ["All by 2031-05-15T12:00:00.000Z is proved."]}}
    page.driver.execute_async_script("""
        const [status, done] = arguments;
        import("/-/console/overview.js").then(({condition}) =>
            done(document.querySelector("main").replaceChildren(...condition(status, "h1"))));""", status)
    assert page.text("h1") == "Reads and writes go on. A server is down."
    assert re.fullmatch(r"Server s3 does not answer\. Server s3: it is valid until 1\d May 2031, \d\d:\d\d\.", page.text(".health p"))
    assert page.text(".health + .health p") == "The store survives little. Risk."
    page.press("Details")
    assert re.fullmatch(r"Code\. All by 1\d May 2031, \d\d:\d\d is proved\.", page.text("details p"))


# ---- access ----

def anonymous_rights(page):
    return page.run("""return [...[...document.querySelectorAll("[aria-label='Who has access'] tbody tr")]
        .find((row) => row.innerText.startsWith("anonymous"))?.cells ?? []].slice(1).map((cell) => cell.firstChild.data)""")


def test_a_public_folder_is_one_row_without_deleted_files_and_the_table_is_true(page, store):
    def status(key=None, **query):
        return store.raw().request("GET", "site", key, query=query, sign=False).status

    cli(store, "bucket", "add", "site", "--versioning", "on")
    s3 = store.client()
    s3.put_object(Bucket="site", Key="pub/kept", Body=b"")
    gone = s3.put_object(Bucket="site", Key="pub/gone", Body=b"")["VersionId"]
    s3.delete_object(Bucket="site", Key="pub/gone")
    page.go("#/bucket/site")
    page.press("Add permission")
    page.fill(users="*", prefix="pub/")
    page.press("Review")
    page.press("Make it public")
    page.sees("This bucket is public.")
    assert [status("pub/kept"), status(prefix="pub/")] == [200, 200]
    assert [status("pub/gone", versionId=gone), status(prefix="pub/", versions=""), status()] == [403] * 3
    assert page.text("[aria-label='Bucket policy'] tbody").count("Allow") == 1
    assert anonymous_rights(page) == ["Some keys", "Some keys", "No", "No"]
    page.look("public-folder", "[aria-label='Bucket policy']")
    policy = json.loads(s3.get_bucket_policy(Bucket="site")["Policy"])

    page.press("Edit permission 1")
    page.fill(prefix="web/")
    page.press("Review")
    page.press("Make it public")
    page.sees("site/web/*", "main")
    assert [status(prefix="pub/"), status(prefix="web/")] == [403, 200]
    page.press("Remove permission 1")
    page.press("Save")
    page.sees("There are no permissions yet.")
    assert status(prefix="web/") == 403 and anonymous_rights(page) == []

    s3.put_bucket_policy(Bucket="site", Policy=json.dumps({**policy, "Statement": policy["Statement"][1:]}))
    page.go("#/bucket/site")
    assert anonymous_rights(page) == ["Some keys", "No", "No", "No"]
    assert re.search(r"anonymous +list +some", cli(store, "access", "who", "s3://site"))


def test_links_for_others_do_not_lead_to_the_admin_address(page):
    admin = f"127.0.0.1:{free_port()}"
    with tls_server(["--admin-listen", admin]) as s:
        s.client().create_bucket(Bucket="data")
        s.raw().put("data", "k", b"shared")
        page.driver.get(f"https://{admin}/-/console#/object/data/k")
        sign_in(page, s.credentials)
        for address in None, f"https://localhost:{s.port}":
            page.press("Share")
            if address:
                page.fill(address=address)
            page.press("Create the link")
            link = page.find("dialog code").text
            assert link.startswith(f"{address or f'https://127.0.0.1:{s.port}'}/data/k?")
            assert urllib.request.urlopen(link, context=ssl.create_default_context(cafile=s.tls_ca)).read() == b"shared"
            page.press("Close")
        page.go("#/devices")
        page.press("Add a device")
        page.fill(name="far", recipients=AGE)
        page.choose(bucket="data")
        page.press("Create the code")
        page.sees(f"--gateway https://127.0.0.1:{s.port} ")
        page.driver.get("about:blank")


# ---- transfers ----

def choose_files(page, folder, *names, size=1):
    for name in names:
        (folder / name).write_bytes(bytes(size))
    page.find("input[type=file]").send_keys("\n".join(str(folder / name) for name in names))


def deny(store, bucket, action, keys):
    store.client().put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": f"arn:aws:s3:::{bucket}/{keys}"}]}))


def test_a_download_that_cannot_begin_says_why(page, store, tmp_path):
    cli(store, "mb", "s3://files")
    store.raw().put("files", "empty", b"")
    page.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(tmp_path)})
    page.go("#/object/files/empty")
    with blocked(page, "*/files/*"):
        page.press("Download")
        page.sees("empty could not be downloaded. This server does not respond.", ".tray")
    page.press("Download")
    page.until((tmp_path / "empty").exists, "the file")
    page.heard_refusal(416)

    made = json.loads(cli(store, "user", "add", "leaver", "--account", "root", "--attach", "readonly", "--json"))
    page.press("Sign out")
    sign_in(page, [made["access_key"], made["secret_key"]])
    page.go("#/object/files/empty")
    cli(store, "key", "rm", made["access_key"])
    page.press("Download")
    page.sees("Your session has expired or was ended.")
    page.complaints()


def test_every_file_that_fails_is_named_and_can_be_retried(page, store, tmp_path, axe):
    cli(store, "mb", "s3://mixed")
    deny(store, "mixed", "s3:PutObject", "bad*")
    page.go("#/objects/mixed")
    bad = [f"bad{i}" for i in range(4)]
    choose_files(page, tmp_path, "good1", *bad, "good2")
    page.sees("4 of 6 files could not be uploaded to mixed/.")
    assert [line.split(":")[0] for line in page.text(".tray ul").splitlines()] == bad
    page.heard_refusal(403)
    page.look("failed-uploads")
    assert not axe or page.judge_by(axe) == []
    store.client().delete_bucket_policy(Bucket="mixed")
    page.press("Retry")
    page.sees("Uploaded 4 files.")
    assert "could not" not in page.text() and store.client().list_objects_v2(Bucket="mixed")["KeyCount"] == 6


# ---- signing out ----

@pytest.mark.parametrize("end", ["sign-out", "expiry"])
def test_the_next_user_sees_nothing_of_the_last(page, store, tmp_path, end):
    cli(store, "mb", f"s3://{end}")
    deny(store, end, "s3:PutObject", "secret*")
    page.go(f"#/objects/{end}")
    choose_files(page, tmp_path, "secret-plan")
    page.sees("secret-plan:")
    page.run("window.left = 1; return import('/-/console/dom.js').then((dom) => { window.dom = dom; dom.say('secret', 'bad'); })")
    if end == "sign-out":
        page.run("localStorage.setItem('godwit-upload b/secret', '{}'); location.hash += '/secret%2F'")
        page.press("Sign out")
    else:
        page.run("return import('/-/console/api.js').then((api) => api.over())")
    page.find("[name=access]")
    page.run("dom.say('secret, late', 'bad'); dom.ask({title: 'secret, late'})")
    everything = "return [document.documentElement.outerHTML, location, ...Object.keys(localStorage)].join()"
    assert not re.search("secret[-,%]|/secret|>secret<", page.run(everything))
    sign_in(page, store.credentials)
    assert page.run("return window.left") is None and page.text(".tray") == ""
    page.complaints()


def test_a_sign_out_during_an_upload_asks_first_and_leaves_no_parts(page, store, tmp_path):
    def uploads():
        return store.client().list_multipart_uploads(Bucket="slow").get("Uploads", [])

    cli(store, "mb", "s3://slow")
    page.go("#/objects/slow")
    with blocked(page, "*partNumber=*"):
        choose_files(page, tmp_path, "film", size=9 << 20)
        page.until(uploads, "the upload")
        page.sees("Waiting for the server")
        page.press("Sign out")
        page.sees("Uploading film", "dialog")
        page.press("Cancel")
        assert page.text(".transfer span") == "Uploading film" and len(uploads()) == 1
        page.press("Sign out")
        page.press("Stop and sign out")
        page.find("[name=access]")
    eventually(lambda: not uploads())
