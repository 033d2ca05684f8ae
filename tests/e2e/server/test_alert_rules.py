"""Goal: each packaged alert fires in the situation that it is for, and not in a harmless one.

Method: promtool evaluates the rules over invented histories, with a sample for each minute. Their
series must be ones that a real server exports, with exactly its labels.
"""
import re

import pytest
import yaml

from rig import ROOT
from rig.util import need, run

RULES_FILE = ROOT / "packaging/grafana/alerts.yml"
RULES = {rule["alert"]: rule for group in yaml.safe_load(RULES_FILE.read_text())["groups"]
         for rule in group["rules"]}
MINUTES = 90
# The labels that Prometheus adds to the series of each server.
TARGETS = {"a": 'job="godwit",instance="a",pod="a"', "b": 'job="godwit",instance="b",pod="b"',
           "other-store": 'job="godwit",instance="c",pod="c",cluster="other"'}


def on(target, labels="", **metrics):
    """A history, as (target, metric, labels, values). A number stays constant; a text is in
    promtool's notation."""
    return [(target, name if name == "up" else f"godwit_{name}", labels,
             values if isinstance(values, str) else f"{values}x{MINUTES}")
            for name, values in metrics.items()]


def drive(**metrics):
    return on("a", 'drive="0"', **{f"drive_{name}": v for name, v in {"removed": 0, **metrics}.items()})


def rising(step):
    return f"0+{step}x{MINUTES}"


def lately(before, after):
    return f"{before}x{MINUTES - 4} {after}x3"


def gauge(name, bad=1, good=0):
    """One of two servers has the bad value; both are well; it has recovered."""
    return [on("a", **{name: values}) + on("b", **{name: good})
            for values in (bad, good, lately(bad, good))]


def applied(target, index, others=1):
    return on(target, catalogue_applied_index=index, cluster_servers=others)


def commits(slow):
    return [series for limit, count in (("0.5", 1000), ("1", 1000), ("2.5", 1000 + slow), ("+Inf", 1000 + slow))
            for series in on("a", f'le="{limit}"', catalogue_commit_seconds_bucket=rising(count))]


def requests(**outcomes):
    return [series for outcome, count in outcomes.items()
            for series in on("a", f'op="GetObject",outcome="{outcome}"', requests_total=rising(count))]


# The alert fires at the end of the first history, and at the end of no other.
HISTORIES = {
    "GodwitServerDown": gauge("up", 0, 1),
    "GodwitNotReady": gauge("ready", 0, 1),
    "GodwitAlarm": gauge("alarms"),
    "GodwitNoLeader": gauge("catalogue_leader_known", 0, 1),
    "GodwitServersSilent": gauge("cluster_servers_silent"),
    "GodwitCatalogueBehind": [
        applied("a", 5) + applied("b", 30000),
        applied("a", 29000) + applied("b", 30000),
        applied("a", 5) + applied("other-store", 30000),
        applied("a", 5, others=0) + applied("b", 30000),
        applied("a", 5) + applied("b", 30000, others=0)],
    "GodwitCatalogueSlow": [commits(slow=50), commits(slow=5)],
    "GodwitCatalogueFull": gauge("catalogue_full"),
    "GodwitDriveFailed": [
        drive(up=0, full=0), drive(up=1, full=0), drive(up=0, full=1), drive(up=0, full=0, removed=1)],
    "GodwitDriveFull": [drive(full=1), drive(full=0), drive(full=1, removed=1)],
    "GodwitDriveFillsUp": [
        drive(free_bytes=9, size_bytes=100), drive(free_bytes=11, size_bytes=100),
        drive(free_bytes=0, size_bytes=0), drive(free_bytes=9, size_bytes=100, removed=1)],
    "GodwitDriveFullInAWeek": [
        drive(free_bytes=f"15000-2x{MINUTES}", size_bytes=20000),
        drive(free_bytes=f"15000-1x{MINUTES}", size_bytes=20000),
        drive(free_bytes=f"15000-2x{MINUTES}", size_bytes=20000, removed=1)],
    "GodwitCorruptBlocks": [
        drive(corrupt_blocks_total=lately(0, 1)), drive(corrupt_blocks_total=3),
        drive(corrupt_blocks_total=lately(3, 0))],
    "GodwitScrubLate": [
        drive(scrub_age_seconds=91 * 86400), drive(scrub_age_seconds=60 * 86400),
        drive(scrub_age_seconds=91 * 86400, removed=1)],
    "GodwitCritical": [on("a", 'severity="critical"', findings=1), on("a", 'severity="critical"', findings=0),
                       on("a", 'severity="advice"', findings=1)],
    "GodwitChunksLost": gauge("chunks_lost"),
    "GodwitRepairStands": [
        on("a", repairs_waiting=9, shards_repaired_total=4),
        on("a", repairs_waiting=9, shards_repaired_total=rising(1)),
        on("a", repairs_waiting=0, shards_repaired_total=4)],
    "GodwitNowhereToGo": gauge("slots_homeless"),
    "GodwitClockWrong": gauge("clock_wrong"),
    "GodwitErrors": [requests(ok=1000, server_error=20), requests(ok=1000, client_error=500, server_error=5),
                     requests(ok=0, server_error=0)],
    "GodwitEventsNotTaken": gauge("event_targets_failing"),
    "GodwitEventsRefused": gauge("events_refused"),
    "GodwitEventsLost": [
        on("a", events_lost=lately(7, 8)) + on("b", events_lost=0) + on("other-store", events_lost=50),
        on("a", events_lost=7),
        on("a", events_lost=lately(7, 0)) + on("b", events_lost=lately(0, 7))],  # a new leader
    "GodwitLinkLate": gauge("link_oldest_seconds", 1000, 800),
    "GodwitLinkRefused": gauge("link_failed"),
    "GodwitLinkDiffers": gauge("link_different"),
    "GodwitSiteUnsettled": gauge("site_unsettled"),
    "GodwitRemoteLostData": gauge("away_missing"),
    "GodwitCatalogueCopyBehind": gauge("catalogue_copy_age_seconds", 40, 20),
    "GodwitMoveFailing": gauge("move_failed"),
    "GodwitLimitNear": gauge("limit_warnings"),
    "GodwitDevicesOverdue": gauge("devices_overdue"),
    "GodwitMemoryShort": [on("a", pool_used_bytes=75, pool_budget_bytes=100),
                          on("a", pool_used_bytes=60, pool_budget_bytes=100)],
}


def promtool_test(alert, number):
    firing = f'alertname="{alert}",alertstate="firing"'
    if number == 0:  # The labels that its text shows must be there, and name the right server.
        for label in re.findall(r"\$labels\.(\w+)", str(RULES[alert]["annotations"])):
            firing += ',instance="a"' if label == "instance" else f',{label}!=""'
    return {
        "name": f"{alert}, history {number}", "interval": "1m",
        "input_series": [{"series": f"{metric}{{{TARGETS[target]},{labels}}}", "values": values}
                         for target, metric, labels, values in HISTORIES[alert][number]],
        "promql_expr_test": [{"expr": f"count(ALERTS{{{firing}}}) or vector(0)", "eval_time": f"{MINUTES}m",
                              "exp_samples": [{"labels": "{}", "value": int(number == 0)}]}]}


def test_every_rule_has_both_kinds_of_history_with_all_its_metrics():
    assert set(HISTORIES) == set(RULES)
    for alert, (firing, *harmless) in HISTORIES.items():
        assert harmless, alert
        for history in firing, *harmless:
            assert set(re.findall(r"godwit_\w+", RULES[alert]["expr"])) <= {s[1] for s in history}, alert


def test_a_server_exports_the_series_of_the_histories(server):
    used = {f"{metric}{{{labels}}}" if labels else metric for histories in HISTORIES.values()
            for history in histories for _, metric, labels, _ in history}
    assert used - set(server.metrics()) == {"up"}  # which is Prometheus's own


def test_no_alert_passes_a_drives_position_off_as_its_number():
    """In a cluster, `godwit drive drain 0` would empty a drive of another server."""
    for alert, rule in RULES.items():
        for text in rule["annotations"].values():
            assert text.count("$labels.drive") == text.count("position {{ $labels.drive }}"), alert


@pytest.mark.parametrize("alert", HISTORIES)
def test_it_fires_only_in_its_first_history(alert, tmp_path):
    (tmp_path / "rule.yml").write_text(yaml.safe_dump({"groups": [{"name": "one", "rules": [RULES[alert]]}]}))
    (tmp_path / "test.yml").write_text(yaml.safe_dump({
        "rule_files": ["rule.yml"], "tests": [promtool_test(alert, n) for n in range(len(HISTORIES[alert]))]}))
    assert "SUCCESS" in run(need("promtool"), "test", "rules", str(tmp_path / "test.yml")).stdout
