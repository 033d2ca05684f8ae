"""Goal: the manual's links lead somewhere, and the page of options is that
of the program.
"""
import os
import re
import sys

import pytest

from server import GODWIT

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))
import config_page  # noqa: E402
from sample_words import ROOT, manual, read  # noqa: E402


def test_the_page_of_options_is_current():
    page = config_page.page(GODWIT)
    assert page == read("docs/CONFIG.md"), \
        "run: tests/config_page.py build/godwit > docs/CONFIG.md"
    assert re.findall(r"^- `--([^ `]+)", page, re.M) == \
        re.findall(r'\bROW\("([^"]+)"', read("store/options.c"))


@pytest.mark.parametrize("page", ["README.md", "CONTRIBUTING.md", *manual()])
def test_links_lead_somewhere(page):
    for path, anchor in re.findall(r"\]\(([^):#]*)#?([^):]*)\)", read(page)):
        target = os.path.join(os.path.dirname(page), path) if path else page
        assert os.path.exists(os.path.join(ROOT, target)), path
        if anchor:
            headings = re.findall(r"^#+ (.*)", read(target), re.M)
            assert anchor in [re.sub(r"[^\w -]", "", h).lower().replace(" ", "-")
                              for h in headings], f"{path}#{anchor}"
