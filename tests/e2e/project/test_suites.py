"""Goal: `make test` touches every subject, and CI keeps a test of each rule whose slow test it leaves out.
Method: the lists of tests are compared with the files."""
import re

from rig import ROOT, slow_cases
from rig.setups import excused, stores

TESTS = ROOT / "tests"


def listed(name):
    return {ROOT / line for line in (TESTS / name).read_text().splitlines() if line.startswith("tests/")}


def quick_tests_of(path):
    return set(re.findall(r"^(?<!@pytest.mark.slow\n)(?:def|static void) (\w+)\(", path.read_text(), re.M))


def test_make_test_has_a_file_of_every_subject():
    subjects = {path.parent for path in TESTS.glob("e2e/*/test_*.py")} | {TESTS / "cluster"}
    assert subjects <= {path.parent for path in listed("quick.txt")}
    assert all(path.exists() for path in listed("quick.txt") | listed("slow.txt"))


def test_each_slow_case_exists_and_names_a_test_that_ci_runs():
    cases = slow_cases.read()
    files = {*TESTS.rglob("test_*.py"), *TESTS.glob("unit/**/test_*.c")} - listed("slow.txt")
    in_ci = set().union(*map(quick_tests_of, files)) - {case.test for case in cases}
    for case in cases:
        assert case.test.partition("[")[0] in quick_tests_of(TESTS / case.file), case
        assert case.quicker in in_ci, case


def test_a_line_covers_a_whole_test_or_the_cases_that_it_names():
    whole, some = slow_cases.Case("", "test_a", ""), slow_cases.Case("", "test_a[4-", "")
    names = ("test_a", "test_a[1-x]", "test_a[4-x]", "test_ab")
    assert [slow_cases.has(whole, name) for name in names] == [True, True, True, False]
    assert [slow_cases.has(some, name) for name in names] == [False, False, True, False]


def test_each_excuse_names_set_ups_and_a_test_that_exist():
    for excuse in excused.read():
        assert set(excuse.setups) <= set(stores.BY_NAME), excuse
        any_case = excuse._replace(test=excuse.test.partition("[")[0])
        assert any(map(any_case.covers, re.findall(r"^def (test_\w+)", excuse.file.read_text(), re.M))), excuse


def test_an_excuse_covers_only_the_cases_that_it_names():
    names = ("test_a", "test_a[1-x]", "test_a[4-x]", "test_ab")
    for pattern, covered in ("test_a", names[:3]), ("test_a[4-*", names[2:3]), ("test_a*", names):
        assert tuple(filter(excused.Excuse([], "", TESTS, pattern).covers, names)) == covered
