"""Goal: a gather rule joins the objects of a log, and changes nothing else about them.

Method: agents at a real store. A test waits until each line is stored, so that it is a batch of its own.
"""
import json

from rig.edge import card as cards
from rig.edge import edge_at_store
from rig.edge.accounts import append, body_of, flush, lines_of, terms
from rig.edge.edge_policy import give
from rig.edge.fetching import fetch, keep
from rig.util import eventually

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = cards.make_card


def log_each(d, log, *lines):
    for line in lines:
        before = terms(d, "tail").get("stored", 0)
        append(log, line)
        eventually(lambda: terms(d, "tail").get("stored", 0) > before)


def metadata_of(d, name):
    fields = d.store.boto.head_object(Bucket="sensors", Key=d.key(name))["Metadata"]
    return {field: value for field, value in fields.items() if not field.startswith("godwit-")}


def test_a_gathered_log_keeps_its_folder_its_form_and_its_times(make_device, store, tmp_path):
    log, times = tmp_path / "app.log", ["2020-03-04T09:00:00.000Z", "2020-03-01T09:00:00.000Z"]
    append(log)
    d = make_device(f"--tail=app={log}", "--lines-count=1", seal="cluster")
    give(d, {"gather": [{"wait": "24h", "subject": "person"}], "redact": {"json": ["gps"]}})
    log_each(d, log, json.dumps({"time": times[0], "gps": 52}), json.dumps({"time": times[1], "n": 1}), "plain")
    d.give("app/reading", "7")
    assert not d.versions()
    d.flush()
    (name,) = d.versions("app/")
    first, second, third = map(json.loads, body_of(d, name).splitlines())
    assert (first, second, third["line"]) == ({"time": times[0]}, {"time": times[1], "n": 1}, "plain")
    assert metadata_of(d, name) == {"first": times[1], "last": third["time"]}
    rows = store.cli("readings", "s3://sensors/" + d.key(""), "--until", "2020-03-02T00:00:00Z", "--ca", store.tls_ca).stdout
    assert [(row["key"], row["n"]) for row in map(json.loads, rows.splitlines())] == [("app", 1)]

    log_each(d, log, '{"person": 17}', "nobody's")
    d.flush()
    (later,) = set(d.versions("app/")) - {name}
    assert metadata_of(d, later)["unsorted-by"] == "person"


def test_gathered_lines_arrive_once_through_cuts_and_rotations(make_device, make_card, tmp_path):
    card = make_card(commit_s=600)
    card.hold_agent(tmp_path)
    log, wanted = card.path / "app.log", []
    append(log)
    d = make_device(f"--tail=app={log}", "--lines-count=1", seal="cluster")
    give(d, {"gather": [{"prefix": "app/", "wait": "24h", "count": 3}]})
    for cut in range(2):
        wanted += [f"line {n} before cut {cut}" for n in range(5)]
        log_each(d, log, *wanted[-5:-3])
        log.rename(f"{log}.{2 - cut}")
        log_each(d, log, *wanted[-3:])
        cards.system("sync", "-f", card.path)
        card.cut_power(d)
        d.start()
    flush(d)
    assert sorted(lines_of(d)) == sorted(wanted)
    assert len(d.versions("app/")) == 2 * 3  # Each cut leaves two lines as they were stored.


def test_kept_lines_are_gathered_until_they_are_fetched(make_device, tmp_path):
    log = tmp_path / "app.log"
    append(log)
    d = keep(make_device(f"--tail=cam={log}", "--lines-count=1", seal="cluster"), gather=[{"wait": "24h"}])
    log_each(d, log, "one", "two", "three")
    fetch(d).done()
    assert lines_of(d, "cam") == ["one", "two", "three"] and len(d.versions()) == 1
