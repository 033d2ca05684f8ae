"""Goal: a test of the last release is excused as `corrected` only with the reason why its result
was wrong. CI does not run the release's tests, so the list itself is checked here."""
import runpy

import pytest

from rig import ROOT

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
