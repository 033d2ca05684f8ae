"""Goal: every page of the console is of use whatever the cluster is: new, at work, with a
server gone, with most of them gone; and says what to do.

Method: three real servers, one browser; servers go while a page is open. Pages are judged
by axe-core, and their pictures go to build/console/.
"""
import pytest

from rig.console import browser as browser_module
from rig.cluster import cluster as cluster_module
from rig.cluster import netlab

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

BEGIN = {"overview": "Create the first one", "buckets": "No buckets yet",
         "servers": "Add a server", "devices": "No devices yet", "users": "No users besides root",
         "encryption": "Root key", "events": "No targets yet", "erasures": "No erasures yet",
         "replication": "No remotes yet", "audit": "Verify"}
FILLED = {"overview": "1 object", "buckets": "desk", "objects/desk": "a.txt",
          "object/desk/a.txt": "text", "bucket/desk": "Bucket policy",
          "policy/desk": "Data policy", "calendar/desk": "Not protected",
          "deleted/desk": "No deleted objects",
          "servers": "voter", "devices": "dev7",
          "devices/dev7": "not enrolled yet", "users": "bob", "users/bob": "Access key",
          "groups/team": "No members", "encryption": "Root key", "events": "hook",
          "erasures": "gone.txt", "keys": "bob", "audit": "Created a bucket"}


@pytest.fixture(scope="module")
def axe():
    """Fetched while there is a way out."""
    return browser_module.fetch_axe()


@pytest.fixture(scope="module")
def cluster(axe):
    with browser_module.own_network(), netlab.Lab(loopback=True) as lab:
        with cluster_module.Cluster(3, lab=lab) as c:
            yield c


@pytest.fixture(scope="module")
def browser(cluster):
    b = browser_module.Browser(cluster.members[0].endpoint)
    b.sign_in(cluster_module.ACCESS, cluster_module.SECRET)
    b.find("nav#menu")
    yield b
    b.close()


@pytest.fixture
def page(browser):
    yield browser
    assert browser.complaints() == []


def look_at(page, pages, name, axe, rules=None):
    """Each says these words, and is for everybody."""
    for place, words in pages.items():
        assert page.look_at(place, name, axe, rules) == [], place
        page.sees(words, "main")


def test_a_new_cluster_says_how_to_begin(page, axe):
    look_at(page, BEGIN, "new", axe)


def test_a_cluster_at_work(cluster, page, axe):
    one = cluster.members[0]
    s3 = one.raw()
    assert s3.request("PUT", "desk").status == 200
    for key in "a.txt", "gone.txt":
        assert s3.put("desk", key, b"text\n" * 9999).status == 200
    for line in ("user add bob", "group add team",
                 "edge enroll dev7 --bucket desk --seal cluster",
                 "event target add hook --url http://127.0.0.1:1/",
                 "erase s3://desk/gone.txt"):
        done = one.cli(*line.split())
        assert done.returncode == 0, done
    look_at(page, FILLED, "work", axe)
    page.resize("phone")
    page.colours("dark")
    look_at(page, FILLED, "phone", axe, ["color-contrast"])
    page.resize("desktop")
    page.colours("light")


def test_what_the_cluster_survives_is_told_before_a_step(cluster, page, axe):
    """Three servers with 4+2 hold two shards each of every chunk."""
    def told(label, words):
        """A dialog is not updated, so ask again if a drive was slow to answer."""
        page.run("document.querySelector('dialog')?.close()")
        page.settled()
        page.press(label)
        return words in page.find("dialog").get_property("innerText")
    name = cluster.members[0].status()["cluster"]["servers"][1]["name"]
    page.go("#/servers")
    page.until(lambda: told(
        f"Drain\u2026 {name}",
        "Now\nThe data survives the loss of any 2 drives or 1 server or 1 zone.\n"
        "If it stops\nAll objects can be read, but one more failed drive can lose data.\n"
        "After draining\nThe data survives the loss of any 2 drives, but not of a whole "
        "server. With only 2 servers for the catalogue, one failure can stop the cluster."),
        "the forecast")
    assert not axe or page.judge_by(axe) == []
    page.until(lambda: told("Check impact drive 0", "If it fails\nThe data survives the loss "
                            "of any 1 drive, but not"), "the forecast of a drive")
    page.press("Close")
    status = cluster.members[0].status()["cluster"]
    assert not any(d["draining"] for d in status["drives"])
    assert {s["state"] for s in status["servers"]} == {"in"}


def test_a_server_goes_and_all_pages_go_on(cluster, page, axe):
    gone = cluster.members[2]
    name = cluster.members[0].status()["cluster"]["servers"][2]["name"]
    own = gone.status()["traffic"]["client_errors"] + 5
    for _ in range(5):
        assert gone.raw().request("GET", "desk", "none").status == 404
    refused = sum(m.status()["traffic"]["client_errors"] for m in cluster.members)
    page.go("#/overview")
    page.sees(f"4xx {refused}\n")
    page.go("#/servers")
    gone.kill9()
    page.sees("down", ".zones")  # unasked
    look_at(page, FILLED, "gone", None)  # only the next two look different
    look_at(page, {"overview": " is down.", "servers": " is down."}, "gone", axe)
    page.press(f"Drain\u2026 {cluster.members[0].status()['cluster']['servers'][1]['name']}")
    page.sees("The cluster loses its quorum and cannot serve requests.", "dialog")
    page.run("document.querySelector('dialog').close()")
    page.go("#/overview")
    page.sees("Reads and writes go on. A server is down.", "h1")
    page.sees(f"Server {name} does not answer.", ".health")
    page.sees(f"The store survives no further failure while {name} is away", ".health + .health")
    page.sees(f"because server {name} did not answer")
    page.sees("If a voting server stops now, the cluster loses its quorum.", ".health + .health")
    page.sees("if a server is permanently lost, remove it with godwit node", ".health")
    page.sees(f"The charts lack server {name}: it does not answer.")
    assert page.find(".area.part").get_attribute("d")
    page.look("server-down", ".chart")
    gone.start()
    page.sees("The store is healthy.")
    page.until(lambda: "The charts lack" not in page.text())
    page.sees(f"4xx {refused - own}\n")  # a restart loses its share


def test_without_a_majority_pages_say_what_to_do(cluster, browser, axe):
    for gone in cluster.members[1:]:
        gone.kill9()
    browser.go("#/overview")
    browser.sees("The cluster has lost its quorum.")
    look_at(browser, {"overview": "Start ", "servers": "lost its quorum",
                      "buckets": "A majority of the voting servers must be running",
                      "object/desk/a.txt": "The overview shows which are down"},
            "majority", axe)
    browser.heard_refusal(503)
    for gone in cluster.members[1:]:
        gone.spawn()
    browser.go("#/overview")
    browser.sees("The store is healthy.")


@pytest.mark.parametrize("place", ["overview", "servers", "events", "erasures"])
def test_who_does_not_answer_any_more_is_told_and_found_again(cluster, browser, axe, place):
    """Frozen, which is worse than gone: connections stand."""
    browser.go(f"#/{place}")
    browser.run("window.patience = AbortSignal.timeout; AbortSignal.timeout = () => "
                "patience.call(AbortSignal, 300)")
    cluster.members[0].freeze()
    try:
        browser.sees("This server does not respond.")
        assert "The store is healthy" not in browser.text()
        browser.picture(f"frozen-{place}")
        assert not axe or browser.judge_by(axe) == []
    finally:
        browser.run("AbortSignal.timeout = patience")  # a busy server needs more
        cluster.members[0].go_on()
    browser.until(lambda: "does not respond" not in browser.text())
