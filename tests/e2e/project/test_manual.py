"""Goal: the manual's links lead somewhere, every page that a message or a comment names exists,
the reference pages are those of the programs, and the pages state the present."""
import glob
import os
import re

import pytest

from rig import ROOT
from rig.releases.release import RELEASES
from rig.server import GODWIT

import reference
from reference import read

INDEX = "docs/README.md"
MANUAL = sorted(glob.glob("docs/*/*.md", root_dir=ROOT))


def test_the_pages_of_commands_and_options_are_current():
    for path, text in reference.help_pages(os.path.dirname(GODWIT)).items():
        assert text == read(path), f"{path} is out of date: run tests/reference.py"
    assert re.findall(r"^- `--([^ `]+)", read("docs/reference/CONFIG.md"), re.M) == \
        re.findall(r'\bROW\("([^"]+)"', read("store/options.c"))


def test_the_page_of_metrics_is_current():
    """A server may not show all its metrics yet, so the page can have more."""
    lines = set(reference.metrics_page(GODWIT).splitlines())
    assert len(lines) > 50
    assert lines <= set(read("docs/reference/METRICS.md").splitlines()), "run tests/reference.py"


def test_the_page_and_the_record_of_the_catalogue_are_current():
    for path, text in reference.catalogue_files().items():
        assert text == read(path), f"{path} is out of date: run tests/reference.py"


def test_the_table_of_condition_keys_is_current():
    assert reference.access_page() == read("docs/reference/ACCESS.md"), "run tests/reference.py"


def test_the_table_of_limits_is_current():
    assert reference.capacity_page() == read("docs/reference/CAPACITY.md"), "run tests/reference.py"


def test_the_table_of_differences_from_minio_is_current():
    assert reference.minio_page() == read("docs/reference/MINIO.md"), "run tests/reference.py"


def test_the_index_lists_every_page_in_the_group_of_its_folder():
    listed = []
    for group, rows in re.findall(r"^## (\w+)\n[^|]*((?:\|.*\n)+)", read(INDEX), re.M):
        listed += [f"docs/{page}" for page in re.findall(rf"\(({group.lower()}/\w+\.md)\)", rows)]
    assert sorted(listed) == MANUAL
    assert glob.glob("docs/*.md", root_dir=ROOT) == [INDEX]


def test_only_the_pages_of_upgrades_and_formats_name_a_release_before_the_last():
    """The other pages state the present. The README's figures name the release that was measured,
    and one table names the agent that each field of a policy needs."""
    earlier = "|".join(re.escape(release.name) for release in RELEASES[:-1])
    allowed = ("UPGRADE.md", "DISK.md", "WIRE.md", "CATALOGUE.md")
    assert [(page, line) for page in ("README.md", *MANUAL) if os.path.basename(page) not in allowed
            for line in re.sub(r"<!-- figures .*?<!-- end -->|\| agent \| fields .*?\n\n", "", read(page), flags=re.S).splitlines()
            if re.search(rf"(?<![\d.])({earlier})(?!\.?\d)", line)] == []


def texts_of_the_tree():
    """Each file's text, with the pieces of a C string, or of a comment, joined."""
    folders = re.search(r"^FOLDERS := (.*)", read("Makefile"), re.M)[1].split()
    paths = [path for folder in (*folders, "console", "packaging", "docs", "bench")
             for path in (ROOT / folder).rglob("*")]
    for path in (*paths, *ROOT.iterdir()):
        if path.is_file() and path.suffix not in (".png", ".pyc"):
            text = path.read_text(encoding="utf-8", errors="replace")
            yield path.relative_to(ROOT), re.sub(r"\n +(\* )?", " ", re.sub(r'"\n\s*"', "", text))


def test_every_page_that_is_named_exists():
    """With its folder, or by its name alone."""
    pages = {*MANUAL, *map(os.path.basename, MANUAL), INDEX, "README.md", "CHANGELOG.md", "CONTRIBUTING.md"}
    named = [(str(path), page) for path, text in texts_of_the_tree()
             for page in re.findall(r"\bdocs/[\w/]+\.md|(?<![\w/])[A-Z][A-Z0-9]+\.md", text)]
    assert len(named) > 300
    assert [(path, page) for path, page in named if page not in pages] == []


@pytest.mark.parametrize("page", ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", INDEX, *MANUAL,
                                  *sorted(glob.glob("bench/results/*.md", root_dir=ROOT))])
def test_links_lead_somewhere(page):
    for path, anchor in re.findall(r"\]\(([^):#]*)#?([^):]*)\)", read(page)):
        target = os.path.join(os.path.dirname(page), path) if path else page
        assert os.path.exists(os.path.join(ROOT, target)), path
        if anchor and f'<a id="{anchor}">' not in read(target):
            headings = re.findall(r"^#+ (.*)", read(target), re.M)
            assert anchor in map(reference.anchor, headings), f"{path}#{anchor}"
