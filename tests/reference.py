#!/usr/bin/python3
"""Writes the reference pages in docs/ from what the programs themselves say.

usage: tests/reference.py [BUILD]

Run it after you change an option, a help text, a metric, a condition key, a limit, or a command or
table of the catalogue.
"""
from __future__ import annotations

import glob
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator

import reference_catalogue
import reference_limits
from rig.access import key_table

ROOT = pathlib.Path(__file__).resolve().parents[1]
MADE = "<!-- Made by tests/reference.py. -->"
VALUES = """\
Each option is a flag, or a line `key = value` in the file of `--config FILE`; flags win. Brackets
give the default, then the range. In a file, only `#` begins a comment, and only double quotes enclose a value.

Options of every command take sizes and times in these forms, in upper or lower case, and with or
without a space before the unit:

| kind | examples | meaning | refused as ambiguous |
|---|---|---|---|
| size | `4096`, `1.5GiB`, `10G`, `10GB` | A bare number is bytes. K, M, G, T and P are powers of 1024, like KiB. kB, MB and so on are powers of 1000. | `1,5GiB`, `10Gb` |
| time | `250ms`, `1h30m`, `1.5h`, `7d`, `2 weeks`, `1y` | A bare number is seconds. Years have 365.25 days, and are rounded up to whole days. | `6M`, `6 months` |

A device's policy takes them too. A bucket's rules and a broker's URL take only a whole number with a short
unit, such as `90m`."""
OPTION = re.compile(r"^  (--\S+(?: \S+)?)(.*(?:\n {4}.*)*)", re.M)
# A metric that the source registers with its help text; some appear only after a rare event.
REGISTERED = re.compile(r'metric_(counter|gauge|histogram)\w*\(\s*"(godwit_\w+)",[^;]*?,'
                        r'\s*((?:"(?:[^"\\]|\\.)*"\s*)+)[,)]')
# Gauges whose help text follows the name, in a table or in a printed line.
LISTED = re.compile(r'"(godwit_\w+)",\s*("[A-Z][^"]*"(?:\s*"[^"]*")*)[})]')
PRINTED = re.compile(r'"# HELP (godwit_\w+) ([^"]*)\\n"\s*"# TYPE \1 gauge')


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def output(*argv: str) -> str:
    return subprocess.run(argv, check=True, text=True, capture_output=True).stdout


def option_list(text: str, keeps_json: bool = True) -> str:
    lines = []
    for flag, words in OPTION.findall(text.replace("--[no-]", "--")):
        found = re.fullmatch(r"(.*?)(?: From (\S+) to (\S+)\.)?(?: Default: (\S*)\.)?"
                             r"( May be repeated\.)?", " ".join(words.split()))
        assert found
        meaning, low, high, default, repeated = found.groups()
        notes = "; ".join(filter(None, [default, low and f"{low}–{high}",
                                        repeated and "repeatable"]))
        if not flag.startswith("--config ") and (flag != "--json" or keeps_json):
            lines.append(f"- `{flag}`{f' [{notes}]' if notes else ''}: {meaning}\n")
    return "".join(lines)


def server_page(godwit: str) -> str:
    return (f"# Options of `godwit server`\n\n{MADE}\n\n{VALUES}\n\n" +
            option_list(output(godwit, "server", "--help"), keeps_json=False))  # it is no setting


def agent_page(edge: str) -> str:
    text = output(edge, "help")
    commands = text.split("Commands:\n\n")[1].split("\n\n")[0]
    return (f"# Commands and options of `godwit-edge`\n\n{MADE}\n\n"
            f"A tutorial shows how to [connect a device](../start/EDGE.md).\n\n```\n{commands}\n```\n\n"
            f"{VALUES}\n\n{option_list(text)}")


def commands_page(godwit: str) -> str:
    """Options that most commands have are listed once."""
    names = re.findall(r"^  (\w+) +(.*)", output(godwit, "help"), re.M)
    described = [json.loads(line)["name"] for line in output(godwit, "help", "--json").splitlines()]
    helps = {name: output(godwit, name, "--help") for name in described if name != "server"}
    options = [found[0] + "\n" for text in helps.values() for found in OPTION.finditer(text)]
    common = [o for o in dict.fromkeys(options) if options.count(o) > len(helps) * 3 / 4]
    page = f"# Commands of `godwit`\n\n{MADE}\n\n| command | purpose |\n|---|---|\n"
    for name, purpose in names:
        link = "CONFIG.md" if name == "server" else f"#{name}"
        page += f"| [{name}]({link})" if name in (*helps, "server") else f"| {name}"
        page += f" | {purpose} |\n"
    page += f"\n## Options of the commands that talk to a server\n\n```\n{''.join(common)}```\n"
    for name, text in helps.items():
        for option in common:
            text = text.replace(option, "")
        page += f"\n## {name}\n\n```\n{text.rstrip().removesuffix('Options:').rstrip()}\n```\n"
    return page


def described(text: str) -> Iterator[tuple[str, tuple[str, str]]]:
    """The name, type and help text of each metric on a page of /-/metrics."""
    helps = dict(re.findall(r"^# HELP (\w+) (.*)", text, re.M))
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.M):
        yield name, (kind, helps.get(name, ""))


def registered() -> Iterator[tuple[str, tuple[str, str]]]:
    for path in sorted(glob.glob("**/*.c", root_dir=ROOT, recursive=True)):
        if not path.startswith(("build", "tests", "bench")):
            text = read(path)
            for name, words in PRINTED.findall(text):
                yield name, ("gauge", words)
            for kind, name, words in ([("gauge", *row) for row in LISTED.findall(text)] +
                                      REGISTERED.findall(text)):
                yield name, (kind, re.sub(r'"\s+"', "", words.strip())[1:-1])


def served(godwit: str) -> str:
    """What a new server says at /-/metrics."""
    with tempfile.TemporaryDirectory() as data, subprocess.Popen(
            [godwit, "server", "--data", data, "--listen", "127.0.0.1:0", "--cluster",
             "127.0.0.1:0", "--segment-bytes", "4MiB"],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
        try:
            assert server.stdout
            url = server.stdout.readline().split()[-1] + "/-/metrics"
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return str(opener.open(url, timeout=60).read().decode())
        finally:
            server.kill()


def metrics_page(godwit: str) -> str:
    metrics = dict(registered()) | dict(described(served(godwit)))
    return (f"# Metrics\n\n{MADE}\n\nEach server has these at `/-/metrics`, in the format of "
            "Prometheus. Some appear only once their feature\nis in use. "
            "There are [alert rules](../operate/MONITOR.md#alerts) for them. The gauges `godwit_device_*` and\n"
            "`godwit_device_group_*` give the figures of each device and each group of devices.\n"
            "`godwit_devices_overdue`, `godwit_devices_source_down`, `godwit_devices_updating` and\n"
            "`godwit_devices_update_failed` count the [devices](../start/EDGE.md) in those states.\n\n"
            "| metric | type | meaning |\n|---|---|---|\n" +
            "".join(f"| `{name}` | {kind} | {words} |\n"
                    for name, (kind, words) in sorted(metrics.items())))


def help_pages(build: str) -> dict[str, str]:
    server = server_page(f"{build}/godwit")
    return {"docs/reference/CONFIG.md": server,
            "packaging/helm/godwit/options.txt": "".join(
                f"{name}\n" for name in re.findall(r"^- `--([^ `]+)", server, re.M)),
            "docs/reference/COMMANDS.md": commands_page(f"{build}/godwit"),
            "docs/reference/AGENT.md": agent_page(f"{build}/godwit-edge")}


def catalogue_page() -> str:
    return reference_catalogue.page(MADE)


def access_page() -> str:
    """Only the table of condition keys is made. Keys with the same actions share a row."""
    rows: dict[str, list[str]] = {}
    for key, actions in key_table.TABLE.items():
        uploads = set(key_table.UPLOADS) <= set(actions)
        named = ["uploads"] * uploads + [f"`{action}`" for action in actions
                                         if not uploads or action not in key_table.UPLOADS]
        rows.setdefault("all" if actions == ["*"] else ", ".join(named), []).append(f"`{key}`")
    table = "".join(f"| {', '.join(keys)} | {actions} |\n" for actions, keys in rows.items())
    head = f"{MADE}\n\n| keys | actions |\n|---|---|\n"
    before, _, rest = read("docs/reference/ACCESS.md").partition(head)
    return before + head + table + re.sub(r"\A(\|.*\n)*", "", rest)


def capacity_page() -> str:
    """Only the table of fixed limits is made, which ends the page."""
    before = read("docs/reference/CAPACITY.md").partition(MADE)[0]
    return f"{before}{MADE}\n\n| what | at most | beyond that |\n|---|---|---|\n{reference_limits.table()}"


def main() -> None:
    build = os.path.abspath(sys.argv[1] if sys.argv[1:] else ROOT / "build")
    pages = help_pages(build) | {"docs/reference/METRICS.md": metrics_page(f"{build}/godwit"),
                                 "docs/internals/CATALOGUE.md": catalogue_page(),
                                 "docs/reference/CAPACITY.md": capacity_page(),
                                 "docs/reference/ACCESS.md": access_page()}
    for path, text in pages.items():
        (ROOT / path).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
