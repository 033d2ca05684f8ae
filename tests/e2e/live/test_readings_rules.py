"""Goal: each packaged alert on readings fires in its situation, and in no harmless one.

Method: promtool evaluates the rules over invented histories, with a sample for each minute.
"""
import yaml

from rig import ROOT
from rig.util import need, run

TARGET = 'job="godwit-readings",instance="a"'
MINUTES = 60


def history(value=20, member="temperature", times=f"0+60x{MINUTES}", following=1, up=1, left_out=0):
    labels = f'{TARGET},device="pump7",key="t",member="{member}"'
    return [{"series": name, "values": values} for name, values in {
        f"godwit_reading{{{labels}}}": f"{value}x{MINUTES}",
        f"godwit_reading_timestamp_seconds{{{labels}}}": times,
        f"godwit_readings_following{{{TARGET}}}": f"{following}x{MINUTES}",
        f"godwit_readings_left_out_total{{{TARGET}}}": f"0+{left_out}x{MINUTES}",
        f"up{{{TARGET}}}": f"{up}x{MINUTES}"}.items()]


CASES = [
    (history(), None), (history(80), None), (history(900, "rpm"), None),
    (history(81), "GodwitReadingAboveLimit"), (history(-41), "GodwitReadingBelowLimit"),
    (history(81, times=f"0x{MINUTES}"), "GodwitReadingsSilent"),
    (history(times=f"0+60x{MINUTES - 10} 0x10"), None),  # A restart has left only the archive's values.
    (history(times=f"0x{MINUTES}", following=0), "GodwitReadingsNotFollowed"),
    (history(up=0), "GodwitReadingsNotFollowed"), (history(left_out=3), "GodwitReadingsLeftOut"),
]


def test_each_alert_fires_only_in_its_situation(tmp_path):
    tests = [{"interval": "1m", "input_series": series, "promql_expr_test": [{
        "expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": f"{MINUTES}m",
        "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else []}]}
        for series, alert in CASES]
    path = tmp_path / "tests.yml"
    path.write_text(yaml.safe_dump({"rule_files": [str(ROOT / "packaging/grafana/readings.yml")], "tests": tests}))
    run(need("promtool"), "test", "rules", str(path))
