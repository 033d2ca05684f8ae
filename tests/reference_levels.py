"""Reads the table of features in base/feature.h, and writes the table of levels in MATURITY.md from it."""
import dataclasses
import glob
import os
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = "docs/reference/MATURITY.md"
TEXT = r'"([^"]*)"'


@dataclasses.dataclass(frozen=True)
class Feature:
    level: str
    name: str
    commands: list[str]
    guides: list[str]  # paths from the project's root, some with a section


def source() -> str:
    """Returns the header with its continued lines, and the pieces of each string, joined."""
    text = (ROOT / "base/feature.h").read_text(encoding="utf-8").replace("\\\n", "")
    return re.sub(r'"\s+"', "", text)


def meanings() -> dict[str, str]:
    return dict(re.findall(rf"\bX\(([a-z]+), {TEXT}\)", source()))


def guide_path(guide: str) -> str:
    page, mark, section = guide.partition("#")
    paths = {os.path.basename(path): path for path in glob.glob("docs/*/*.md", root_dir=ROOT)}
    return paths[page] + mark + section


def features() -> list[Feature]:
    return [Feature(level, name, list(filter(None, commands.split(", "))), [*map(guide_path, guides.split(", "))])
            for level, name, commands, guides
            in re.findall(rf"\bX\([A-Z0-9_]+,\s+(\w+),\s+{TEXT},\s+{TEXT},\s+{TEXT}\)", source())]


def table() -> str:
    rows = "| level | meaning | features |\n|---|---|---|\n"
    for level, meaning in meanings().items():
        links = [f"[{feature.name}]({os.path.relpath(feature.guides[0], os.path.dirname(PAGE))})"
                 for feature in features() if feature.level == level]
        rows += f"| {level} | {meaning} | {' · '.join(links) or 'none yet'} |\n"
    return rows
