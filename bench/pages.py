#!/usr/bin/env python3
"""Puts a benchmark's report into the page of its subject in bench/results.

usage: bench/pages.py NAME < REPORT

A report is Markdown that begins with a title. It replaces the section from the line
`<a id="NAME"></a>` to the next such line, in whichever page has that line. If none has it,
the report is added to other.md.
"""
import pathlib
import re
import sys

RESULTS = pathlib.Path(__file__).resolve().parent / "results"
ANCHOR_START = '<a id="'


def anchor(name: str) -> str:
    return f'{ANCHOR_START}{name}"></a>'


def as_section(report: str) -> str:
    """Lowers each heading by one level, and leaves fenced output as it is."""
    parts = report.strip().split("```")
    parts[::2] = [re.sub(r"^(#+ )", r"#\1", prose, flags=re.M) for prose in parts[::2]]
    return "```".join(parts)


def with_report(page: str, name: str, report: str) -> str:
    before, _, rest = page.partition(anchor(name))
    _, next_anchor, after = rest.partition(ANCHOR_START)
    parts = before.rstrip(), anchor(name), as_section(report), next_anchor + after
    return "\n\n".join(parts).rstrip() + "\n"


def write(name: str, report: str, folder: pathlib.Path = RESULTS) -> None:
    texts = {path: path.read_text(encoding="utf-8") for path in folder.glob("*.md")}
    path = next((path for path in texts if anchor(name) in texts[path]), folder / "other.md")
    page = texts.get(path, "# Other measurements")
    path.write_text(with_report(page, name, report), encoding="utf-8")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    report = sys.stdin.read()
    if not report.startswith("# "):
        sys.exit("pages.py: the report must begin with a title, as in '# Title'")
    write(sys.argv[1], report)


if __name__ == "__main__":
    main()
