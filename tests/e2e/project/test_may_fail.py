"""Goal: a test of the last release is excused as `corrected` only with the reason why its result
was wrong, and only while it fails. CI does not run the release's tests, so the list itself is checked here."""
import runpy
import shutil
import sys
import xml.etree.ElementTree as tree

import pytest

from rig import ROOT
from rig.util import run

read = runpy.run_path(str(ROOT / "tests/released/may_fail.py"))["read"]
TEST = "tests/e2e/test_some.py::test_one[a b]"


def read_line(folder, reason):
    (folder / "list").write_text(f"# a comment\n{TEST} {reason}\n")
    return read(folder / "list")


def test_the_list_is_valid():
    assert read()


@pytest.mark.parametrize("kind", ["corrected (docs/reference/S3.md)", "corrected (S3)", "corrected (loss)",
                                  "corrected (disclosure)", "reworded", "internals"])
def test_a_known_reason_is_accepted(tmp_path, kind):
    assert read_line(tmp_path, f"{kind}: it differs") == {TEST: f"{kind}: it differs"}


@pytest.mark.parametrize("kind", ["corrected", "corrected ()", "corrected (safer)", "corrected (manual)"])
def test_a_correction_without_its_ground_is_refused(tmp_path, kind):
    with pytest.raises(ValueError, match="list:2: say why the result was wrong"):
        read_line(tmp_path, f"{kind}: it differs")


def test_a_line_excuses_a_test_only_while_it_fails(tmp_path):
    shutil.copy(ROOT / "tests/released/may_fail.py", tmp_path)
    (tmp_path / "may-fail.txt").write_text(
        "".join(f"tests/test_some.py::test_it[listed-{fails}] internals: it differs\n" for fails in (True, False)))
    (tmp_path / "test_some.py").write_text(
        "import pytest\n"
        "@pytest.mark.parametrize('fails', [True, False])\n"
        "@pytest.mark.parametrize('kind', ['listed', 'other'])\n"
        "def test_it(kind, fails):\n"
        "    assert not fails\n")
    done = run(sys.executable, "-B", "-m", "pytest", "-p", "may_fail", "--junitxml=results.xml", "test_some.py",
               cwd=tmp_path, check=False)
    cases = {case.get("name"): case for case in tree.parse(tmp_path / "results.xml").iter("testcase")}
    assert done.returncode == 1
    assert {name: [part.tag for part in case if part.tag != "properties"] for name, case in cases.items()} == {
        "test_it[listed-True]": ["skipped"], "test_it[listed-False]": ["failure"],
        "test_it[other-True]": ["failure"], "test_it[other-False]": []}
    assert "Remove its line from may-fail.txt" in cases["test_it[listed-False]"].find("failure").text
