"""Goal: the table in fleet/agent_needs.c has a row for each field of a device's policy, and the manual shows it.
Method: compare it with the parser's tables of members, and with DEVICES.md."""
import re
from collections import Counter

from reference import read

ROWS = re.findall(r'\{"([\d.]+)", \.path = "([^"]+)"\}', read("fleet/agent_needs.c"))


def test_each_field_of_the_policy_has_a_row():
    tables = re.findall(r"struct member \w+\[\] = \{(.*?)\{\.name = (?:NULL|nullptr)\}", read("fleet/edge_policy.c"), re.S)
    members = [name for table in tables for name in re.findall(r'\{(?:\.name = )?"(\w+)"', table)]
    assert len(members) > 40
    assert len({path for _, path in ROWS}) == len(ROWS)
    assert Counter(path.split(".")[-1] for _, path in ROWS) == Counter(members)


def test_the_manual_shows_each_field_that_is_newer_than_its_parent():
    release_of = {path: release for release, path in ROWS}
    wanted = {(release, path) for release, path in ROWS
              if release != release_of.get(path.rpartition(".")[0].removesuffix(".*"), "0.1.0")}
    wanted |= set(re.findall(r'\{"([\d.]+)", "([^"]+)", \w+,', read("fleet/agent_needs.c")))
    shown = {(release, path) for release, paths in re.findall(r"^\| (\d+\.\d+\.\d+) \|(.*)", read("docs/reference/DEVICES.md"), re.M)
             for path in re.findall("`(.*?)`", paths)}
    assert shown == wanted
