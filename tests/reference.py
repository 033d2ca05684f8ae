#!/usr/bin/env python3
"""Writes the reference pages in docs/ from what the programs themselves say.

usage: tests/reference.py [BUILD]

Run it after you change an option, a help text, a metric, a condition key, a limit, a feature's level, the inputs
of an admin route, or a command or table of the catalogue, and after you add a round of trials or a review.
"""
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
import reference_levels
import reference_limits
import reference_openapi
import reference_reviews
import reference_trials
from rig.access import key_table
from rig.beside_minio import listed

ROOT = pathlib.Path(__file__).resolve().parents[1]
MADE = "<!-- Made by tests/reference.py. -->"
VALUES = """\
Each option is a flag, or a line `key = value` in the file of `--config FILE`; flags win, but a repeatable one adds to the file's values, except for `roles`.
The server refuses two different values of any other option in the file, or among the flags. Brackets
give the default, then the range. In a file, only `#` begins a comment, and only double quotes enclose a value.
So a command that itself begins and ends with a double quote needs a further pair around it.
Like Godwit's other text files, the file must be UTF-8. It may have a byte-order mark, and its lines may end in CR LF.
[Sizes and times](CLI.md#sizes-and-times) can have units."""
# The page of each group in `godwit help`. The last group is described on the index itself.
GROUP_PAGES = {
    "Run servers": "COMMANDS_SERVERS.md",
    "Monitor and troubleshoot": "COMMANDS_MONITORING.md",
    "Back up and recover": "COMMANDS_RECOVERY.md",
    "Work with objects": "COMMANDS_OBJECTS.md",
    "Manage buckets": "COMMANDS_BUCKETS.md",
    "Manage users and access": "COMMANDS_USERS.md",
    "Replicate, migrate and tier": "COMMANDS_REMOTES.md",
    "Encrypt, retain and erase": "COMMANDS_PRIVACY.md",
    "Work with devices and their sealed data": "COMMANDS_DEVICES.md",
    "Measure and plan": "COMMANDS_PLANNING.md",
    "Get help": "COMMANDS.md",
}
OPTION = re.compile(r"^  (--\S+(?: \S+)?)(.*(?:\n {4}.*)*)", re.M)
# A metric that the source registers with its help text; some appear only after a rare event.
REGISTERED = re.compile(r'metric_(counter|gauge|histogram)\w*\(\s*"(godwit_\w+)",[^;]*?,'
                        r'\s*((?:"(?:[^"\\]|\\.)*"\s*)+)[,)]')
# Gauges whose help text follows the name, in a table or in a printed line.
LISTED = re.compile(r'"(godwit_\w+)",\s*("[A-Z][^"]*"(?:\s*"[^"]*")*)[})]')
PRINTED = re.compile(r'"# HELP (godwit_\w+) ([^"]*)\\n"\s*"# TYPE \1 gauge')


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def anchor(heading: str) -> str:
    return re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")


def output(*argv: str) -> str:
    return subprocess.run(argv, check=True, text=True, capture_output=True).stdout


def markdown(text: str) -> str:
    """Escapes what Markdown would take for its own, and links the pages that the help names."""
    text = re.sub(r"(`[^`]*`)|[*<]", lambda found: found[1] or {"*": r"\*", "<": "&lt;"}[found[0]], text)
    return re.sub(r"\bdocs/(\w+/(\w+\.md))", r"[\2](../\1)", text)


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
            lines.append(f"- `{flag}`{f' [{notes}]' if notes else ''}: {markdown(meaning)}\n")
    return "".join(lines)


def server_page(godwit: str) -> str:
    return (f"# Options of `godwit server`\n\n{MADE}\n\n{VALUES}\n\n" +
            option_list(output(godwit, "server", "--help"), keeps_json=False))  # it is no setting


def agent_page(edge: str) -> str:
    text = output(edge, "help")
    commands = text.split("Commands:\n\n")[1].split("\n\n")[0]
    return (f"# Commands and options of `godwit-edge`\n\n{MADE}\n\n"
            f"A tutorial shows how to [connect a device](../start/EDGE.md).\n\n```\n{commands}\n```\n\n"
            f"Options are given, and described here, [as for the server](CONFIG.md).\n\n{option_list(text)}")


class GroupPage:
    """Describes commands. An option that several of them share is described only the first time."""

    def __init__(self, godwit: str, common: str) -> None:
        self.godwit = godwit
        self.common = common.splitlines()
        self.places: dict[str, str] = {}  # the command or verb that describes each option
        self.text = ""

    def options(self, name: str) -> str:
        section = output(self.godwit, *name.split(), "--help").partition("\nOptions:\n")[2].split("\n\n")[0]
        own = ""
        shared: dict[str, list[str]] = {}
        for line in option_list(section, keeps_json=False).splitlines():  # CLI.md says what --json prints
            if line in self.common or ": Another name for --" in line:  # CLI.md has those
                continue
            if line in self.places:
                shared.setdefault(self.places[line], []).append(f"`{line.split('`')[1].split()[0]}`")
            else:
                self.places[line] = name
                own += line + "\n"
        shared.pop(name.split()[0], None)  # the options of all its verbs
        return own + "".join(f"- {', '.join(flags)}: See [{place}](#{place.split()[0]}).\n"
                             for place, flags in shared.items())

    def entry(self, name: str, forms: list[str], details: str) -> list[str]:
        lines = [f"**`godwit {name.split()[0]} {form}`**".replace(" [options]", "") for form in forms]
        return ["<br>\n".join([*lines, markdown(details)]), self.options(name)]

    def exceptions(self, name: str) -> str:
        """MATURITY.md has the levels, so a page only warns of what is experimental."""
        sentence = " ".join(output(self.godwit, name, "--help").partition("\nLevel: ")[2].split("\n\n")[0].split())
        found = re.search(r"(?:^|; )experimental( for [^;]*[^;.])?", sentence)
        return f"This is [experimental](MATURITY.md#levels){found[1] or ''}." if found else ""

    def add(self, command: dict) -> None:
        name, verbs = command["name"], command["subcommands"]
        of_verbs = [form for verb in verbs for form in verb["usage"].split(" | ")]
        own = [form for form in command["usage"].split(" | ") if form not in of_verbs]
        text, options = self.entry(name, own, command["details"])
        parts = [f"## {name}", text, self.exceptions(name), options]
        for verb in verbs:
            parts += self.entry(f"{name} {verb['name']}", verb["usage"].split(" | "), verb["details"])
        self.text += "".join(f"\n{part.rstrip()}\n" for part in parts if part)


def command_pages(godwit: str) -> dict[str, str]:
    commands = {command["name"]: command for command in map(json.loads, output(godwit, "help", "--json").splitlines())}
    common_help = output(godwit, "help", "options")
    common = option_list(common_help)
    index = f"# Commands of `godwit`\n\n{MADE}\n\n| task | commands |\n|---|---|\n"
    pages = {}
    for title, lines in re.findall(r"^([A-Z].*):\n((?:  .*\n)+)", output(godwit, "help"), re.M):
        path, page, links = GROUP_PAGES[title], GroupPage(godwit, common), []
        for name in re.findall(r"^  (\w+)", lines, re.M):
            if name == "server":
                links.append("[server](CONFIG.md)")
            elif name in commands:
                links.append(f"[{name}]({path}#{name})")
                page.add(commands[name])
            else:
                links.append(name)
        index += f"| {title} | {', '.join(links)} |\n"
        head = f"# Commands: {title.lower()}\n\n{MADE}\n\nSee also the [common options](COMMANDS.md#common-options).\n"
        pages[path] = page.text if path == "COMMANDS.md" else head + page.text
    pages["COMMANDS.md"] = (f"{index}\nBrackets after an option give its default, then its range. "
                            "`--no-NAME` turns the switch `--NAME` off.\n"
                            "All commands follow the same [conventions](CLI.md).\n\n## Common options\n\n" +
                            common_help.partition("Options:")[0] + common + pages["COMMANDS.md"])
    return {f"docs/reference/{path}": text for path, text in pages.items()}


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
    for name, (kind, _) in metrics.items():
        assert (kind == "counter") == name.endswith("_total"), name
    return (f"# Metrics\n\n{MADE}\n\nEach server has these at `/-/metrics`, in the format of "
            "Prometheus. Some appear only once their feature\nis in use. "
            "There are [alert rules](../operate/MONITOR.md#alerts) for them. The gauges `godwit_device_*` and\n"
            "`godwit_device_group_*` give the figures of each device and each group of devices.\n"
            "`godwit_devices_overdue`, `godwit_devices_source_down`, `godwit_devices_updating`,\n"
            "`godwit_devices_update_failed` and `godwit_devices_changing_hands` count the [devices](../start/EDGE.md) in those states.\n\n"
            "A name that ends in `_total` is a counter. The others are gauges, except for the histograms.\n\n"
            "The label `drive` is a drive's position among those of its server, counted from 0. In a cluster, that is not the number that\n"
            "commands such as `godwit drive drain` take. `godwit status` of that server lists its drives in this order, with their numbers.\n\n"
            "| metric | meaning |\n|---|---|\n" +
            "".join(f"| `{name}`{' (histogram)' * (kind == 'histogram')} | {words} |\n"
                    for name, (kind, words) in sorted(metrics.items())))


def help_pages(build: str) -> dict[str, str]:
    server = server_page(f"{build}/godwit")
    return {"docs/reference/CONFIG.md": server,
            "packaging/helm/godwit/options.txt": "".join(
                f"{name}\n" for name in re.findall(r"^- `--([^ `]+)", server, re.M)),
            **command_pages(f"{build}/godwit"),
            "docs/reference/AGENT.md": agent_page(f"{build}/godwit-edge")}


def catalogue_files() -> dict[str, str]:
    return reference_catalogue.files(MADE)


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
    return f"{before}{MADE}\n\n| what | at most |\n|---|---|\n{reference_limits.table()}"


def minio_page() -> str:
    """Only the table of differences is made, which ends the page."""
    return f"{read('docs/reference/MINIO.md').partition(MADE)[0]}{MADE}\n\n{listed.table()}"


def trials_page() -> str:
    """Only the table of rounds is made, which ends the page."""
    return f"{read('bench/results/trials.md').partition(MADE)[0]}{MADE}\n\n{reference_trials.table()}"


def reviews_page() -> str:
    """Only the table of parts is made, which ends the page."""
    return f"{read('bench/results/reviews.md').partition(MADE)[0]}{MADE}\n\n{reference_reviews.table()}"


def maturity_page() -> str:
    """Only the table of levels is made."""
    before, _, rest = read(reference_levels.PAGE).partition(f"{MADE}\n\n")
    return f"{before}{MADE}\n\n{reference_levels.table()}" + re.sub(r"\A(\|.*\n)*", "", rest)


def main() -> None:
    build = os.path.abspath(sys.argv[1] if sys.argv[1:] else ROOT / "build")
    pages = help_pages(build) | {"docs/reference/METRICS.md": metrics_page(f"{build}/godwit"),
                                 **catalogue_files(),
                                 reference_levels.PAGE: maturity_page(),
                                 "bench/results/trials.md": trials_page(),
                                 "bench/results/reviews.md": reviews_page(),
                                 reference_openapi.PAGE: reference_openapi.page(),
                                 "docs/reference/CAPACITY.md": capacity_page(),
                                 "docs/reference/MINIO.md": minio_page(),
                                 "docs/reference/ACCESS.md": access_page()}
    for path, text in pages.items():
        (ROOT / path).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
