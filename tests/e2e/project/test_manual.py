"""Goal: the manual's links lead somewhere, and its reference pages are those of the programs."""
import glob
import os
import re

import pytest

from rig import ROOT
from rig.server import GODWIT

import reference
from reference import read

MANUAL = sorted(glob.glob("docs/*.md", root_dir=ROOT))


def test_the_pages_of_commands_and_options_are_current():
    for path, text in reference.help_pages(os.path.dirname(GODWIT)).items():
        assert text == read(path), f"{path} is out of date: run tests/reference.py"
    assert re.findall(r"^- `--([^ `]+)", read("docs/CONFIG.md"), re.M) == \
        re.findall(r'\bROW\("([^"]+)"', read("store/options.c"))


def test_the_page_of_metrics_is_current():
    """A server may not show all its metrics yet, so the page can have more."""
    lines = set(reference.metrics_page(GODWIT).splitlines())
    assert len(lines) > 50
    assert lines <= set(read("docs/METRICS.md").splitlines()), "run tests/reference.py"


def test_the_readme_lists_every_page():
    assert [page for page in MANUAL if f"({page})" not in read("README.md")] == []


@pytest.mark.parametrize("page", ["README.md", "CONTRIBUTING.md", *MANUAL])
def test_links_lead_somewhere(page):
    for path, anchor in re.findall(r"\]\(([^):#]*)#?([^):]*)\)", read(page)):
        target = os.path.join(os.path.dirname(page), path) if path else page
        assert os.path.exists(os.path.join(ROOT, target)), path
        if anchor:
            headings = re.findall(r"^#+ (.*)", read(target), re.M)
            assert anchor in [re.sub(r"[^\w -]", "", h).lower().replace(" ", "-")
                              for h in headings], f"{path}#{anchor}"
