"""Goal: `make docs` builds the whole manual in strict mode, every page can be found, and the
links work on the site too, whose anchors MkDocs makes by its own rules."""
import html
import json
import os
import re
import subprocess

import pytest

from rig import ROOT
from rig.documented import Documents
from rig.util import need


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    need("mkdocs")
    folder = tmp_path_factory.mktemp("manual")
    subprocess.run([ROOT / "packaging/site/build.py", folder], check=True)
    return folder / "site"


def test_every_page_is_in_the_navigation_and_the_search(site):
    pages = {str(path.relative_to(ROOT).with_suffix(".html")) for path in ROOT.glob("docs/*/*.md")}
    menu = (site / "index.html").read_text(encoding="utf-8").split("<article")[0]
    assert pages and pages <= set(re.findall(r'href="(.*?)"', menu))
    index = json.loads((site / "search/search_index.json").read_bytes())
    assert pages <= {entry["location"] for entry in index["docs"]}


def test_links_reach_their_anchors(site):
    texts = {str(path): path.read_text(encoding="utf-8") for path in site.rglob("*.html")}
    broken = []
    for page, text in texts.items():
        for path, anchor in re.findall(r'<a href="([^":#]*)#([^"]+)"', text):
            target = os.path.normpath(os.path.join(page, "..", path)) if path else page
            if f'id="{anchor}"' not in texts[target]:
                broken.append((os.path.basename(page), path, anchor))
    assert broken == []


def test_commands_are_shown_as_code(site):
    """Within a list, MkDocs would show a wrongly indented command as prose."""
    commands = Documents().commands
    for page in site.glob("docs/*/*.html"):
        blocks = " ".join(re.findall(r"<pre.*?</pre>", page.read_text(encoding="utf-8"), re.S))
        words = set(html.unescape(re.sub(r"<.*?>", "", blocks)).split())
        assert [c for c in commands[page.stem + ".md"] if not set(c.split()) <= words] == [], page


def test_the_site_has_its_own_scripts_and_styles(site):
    home = (site / "index.html").read_text(encoding="utf-8")
    needed = re.findall(r'<(?:script src|link rel="stylesheet" href)="(.*?)"', home)
    assert needed and [path for path in needed if not (site / path).exists()] == []
