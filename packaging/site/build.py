#!/usr/bin/env python3
"""Builds the manual as a searchable site, with MkDocs in strict mode.

usage: packaging/site/build.py FOLDER     (the site replaces FOLDER/site)

The README is the home page, and the tables of docs/README.md are the navigation. The site holds every
file that links lead to from the home page, so links work both in the source tree and on the site.
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
HOME = "README.md"
INDEX = "docs/README.md"
LOCAL_LINK = re.compile(r"(?<=\]\()[^):#\s]+(?=[#)])")
LIST_MARKER = re.compile(r"(\d+\.|-) ")
PAGE_TABLE = re.compile(r"^## (\w+)\n[^|]*\|.*\n\|[-|]+\n((?:\|.*\n)+)", re.M)


def published(path: str) -> str:
    """A source file gets the suffix .txt, so that a browser shows it instead of saving it."""
    return path if path.endswith((".md", ".png")) else path + ".txt"


def linked(page: str, link: str) -> str:
    """Returns the path, from the project's root, of the file that a link on @page leads to."""
    return os.path.normpath(os.path.join(os.path.dirname(page), link))


def subject(row: str) -> dict:
    _, title, links, _ = row.split("|")
    return {title.strip(): [{task: published(linked(INDEX, path))}
                            for task, path in re.findall(r"\[(.+?)\]\((.+?)\)", links)]}


def navigation(index: str) -> list[dict]:
    return [{"Overview": HOME}, {"All pages": INDEX},
            *({part: [subject(row) for row in rows.splitlines()]}
              for part, rows in PAGE_TABLE.findall(index))]


def with_wide_lists(text: str) -> str:
    """The pages are CommonMark, which indents the rest of a list item by its marker's width.
    MkDocs needs four spaces, and an empty line after an item that has several blocks."""
    lines: list[str] = []
    indent, has_blocks, fenced = "", False, False
    for line in text.splitlines():
        if not line:
            has_blocks = bool(indent)
        elif indent and line.startswith(indent):
            line = "    " + line.removeprefix(indent)
        else:
            fenced ^= line.startswith("```")
            marker = None if fenced else LIST_MARKER.match(line)
            if marker and has_blocks:
                lines.append("")
            indent = " " * marker.end() if marker else ""
            has_blocks = False
        lines.append(line)
    return "\n".join(lines)


def collect(path: str, folder: pathlib.Path) -> None:
    """Copies a file and all that it links to. MkDocs reports the links to missing files."""
    source, copy = ROOT / path, folder / published(path)
    if copy.exists() or not source.is_file():
        return
    copy.parent.mkdir(parents=True, exist_ok=True)
    if source.suffix != ".md":
        shutil.copyfile(source, copy)
        return
    text = with_wide_lists(source.read_text(encoding="utf-8"))
    copy.write_text(LOCAL_LINK.sub(lambda link: published(link[0]), text), encoding="utf-8")
    for link in LOCAL_LINK.findall(text):
        collect(linked(path, link), folder)


def build(site: pathlib.Path, work: pathlib.Path) -> int:
    collect(HOME, work / "docs")
    shutil.copy(HERE / "manual.css", work / "docs")
    settings = {
        "site_name": "Godwit",
        "site_dir": str(site),
        "nav": navigation((ROOT / INDEX).read_text(encoding="utf-8")),
        # The theme's own fonts would be loaded from another site.
        "theme": {"name": "material", "font": False, "features": ["navigation.sections"]},
        "extra_css": ["manual.css"],
        "markdown_extensions": ["sane_lists", "pymdownx.superfences", {"toc": {"permalink": True}}],
        "use_directory_urls": False,
    }
    (work / "mkdocs.yml").write_text(json.dumps(settings), encoding="utf-8")
    return subprocess.run(["mkdocs", "build", "--strict"], cwd=work).returncode


def main() -> int:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="godwit-site.") as work:
        return build(pathlib.Path(sys.argv[1], "site").resolve(), pathlib.Path(work))


if __name__ == "__main__":
    sys.exit(main())
