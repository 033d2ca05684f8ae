"""Goal: the release check covers every test, resumes, and repeats what a mend reaches.
Method: a repository whose Makefile has stand-ins for the parts, and the real Makefile's lists."""
import collections
import os
import re
import shutil
import subprocess
import sys
from unittest import mock

import pytest

import changed
import release_check
import renew_costs
import run
from fresh import parts as fresh_parts
from release_parts import PARTS, Part
from rig import ROOT

A, B, C = TESTS = [f"tests/e2e/test_{name}.py" for name in "abc"]
# The stand-in reports each test as tests/run.py does.
MAKEFILE = """VERSION := 1.0
list-tests:
\t@ls tests/e2e/test_*.py
soak fresh-test:
\t@echo $@$(SOAK_MINUTES)$(TESTS) >> ../ran; $(DO)
some:
\t@for t in $(filter-out $(FORGET),$(TESTS)); do echo $$t >> ../ran; \\
\t    [ $$t != "$(KILL)" ] || { kill -9 $$PPID; exit; }; \\
\t    [ $$t != "$(FAIL)" ]; echo "[  1/3]    1 passed   $$? failed     1 s    0 s CPU  $${t#tests/}"; \\
\tdone; $(or $(DO),[ -z "$(FAIL)" ])
"""
STAND_INS = [Part("thread", "some", pattern=".*"), Part("tests", "some", pattern=".*", follows_changes=True),
             Part("soak", "soak SOAK_MINUTES=60")]
COMMIT = "git add . && git -c user.name=a -c user.email=a@example.org commit -q --no-gpg-sign --allow-empty -m next"


def sh(command):
    return subprocess.check_output(command, shell=True, text=True).strip()


def commit(change="true"):
    return sh(f"{change} && {COMMIT} && git rev-parse --short=8 HEAD")


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    """A function that runs the check in a new repository, and returns the exit status and what ran."""
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setattr(release_check, "PARTS", STAND_INS)
    (tmp_path / "project/Makefile").write_text(MAKEFILE)
    shutil.copy(ROOT / ".gitignore", ".")
    commit(f"git init -q && mkdir -p tests/e2e && touch {' '.join(TESTS)}")

    def check(*arguments, **variables):
        (tmp_path / "ran").write_text("")
        for function in release_check.listed, release_check.is_ancestor, release_check.reached_since:
            function.cache_clear()
        with mock.patch.dict(os.environ, variables), mock.patch("sys.argv", ["check", *arguments]):
            try:
                status = release_check.main()
            except SystemExit as ending:
                status = ending.code
        check.said = re.sub(" +", " ", capsys.readouterr().out)
        return status, (tmp_path / "ran").read_text().split()
    return check


def test_a_part_resumes_with_what_has_not_passed(check):
    assert check("thread", KILL=B) == (1, [A, B]) and "thread did not finish" in check.said
    assert check("thread", FAIL=B) == (1, [B, C]) and "thread failed" in check.said
    assert check("--show") == (1, [])
    assert check() == (0, [B, *TESTS, "soak60"]) and "earlier: did not finish" in check.said
    assert check() == (0, [])
    assert check("--again", "thread") == (0, TESTS)


def test_a_mend_repeats_the_failure_and_what_reaches_the_change(check):
    first = commit()
    check("tests", "soak")
    check("thread", FAIL=A)
    mend = commit(f"echo pass > {C}")
    assert check("thread") == (1, [A, C]) and "tests must test the changes" in check.said
    assert check() == (0, [C])
    assert f"soak passed on {first}" in check.said and f"thread passed on {mend}" in check.said
    commit("touch tests/e2e/test_new.py")
    assert check() == (0, ["tests/e2e/test_new.py"])


def test_one_file_carries_the_record_but_not_to_another_branch_or_version(check, monkeypatch):
    commit()
    check()
    sh("git clone -q . ../other && mkdir ../other/tests/release-check && cp tests/release-check/1.0.json ../other/tests/release-check")
    monkeypatch.chdir("../other")
    assert check() == (0, [])
    commit("sed -i s/1.0/1.1/ Makefile")
    assert check("soak") == (1, ["soak60"])
    sh("git checkout -q HEAD~2 && cp ../project/tests/release-check/1.0.json tests/release-check")
    assert check("soak") == (1, ["soak60"]) and "is no ancestor" in check.said


def test_a_fresh_clone_resumes_from_the_committed_record(check, monkeypatch):
    check("tests")
    check("thread", KILL=B)
    commit("touch tests/release-check/taken.json tests/release-check/1.0.new")
    assert sh("git ls-files tests/release-check") == "tests/release-check/1.0.json", "the logs and the lock stay out"
    sh("git clone -q . ../other")
    monkeypatch.chdir("../other")
    assert check("--show") == (1, []) and "tests passed" in check.said
    assert check("thread") == (1, [B, C])
    commit()
    assert check() == (0, ["soak60"])
    assert sh("git diff --numstat").split() == ["2", "0", "tests/release-check/1.0.json"], "its attempt, and what it has left"


def test_the_record_and_the_corpus_are_no_sources(check, monkeypatch):
    """Nothing says what the programs of such a listing reach, so any change of a source repeats them all."""
    monkeypatch.setattr(release_check, "PARTS", [*STAND_INS, Part("fuzz", "some", pattern=".*", listing="list-other")])
    commit("echo 'list-other: list-tests' >> Makefile")
    renew = "mkdir -p tests/fuzz/corpus && echo more >> tests/fuzz/corpus/fuzz_a.tar.xz"
    check("tests")
    check("fuzz", FAIL=B)
    assert check("thread", DO=renew) == (1, TESTS) and "thread passed" in check.said
    assert check("soak", DO=f"{renew} && {COMMIT}") == (1, ["soak60"]) and "soak passed" in check.said
    commit()
    assert check() == (0, [B])
    commit(f"echo pass > {C}")
    assert check() == (0, [C])
    assert "sources changed" in check("--again", "soak", DO=f"touch new.c && {COMMIT}")[0]


def test_the_record_is_shown_without_pytest(check):
    done = subprocess.run([sys.executable, "-S", "-E", ROOT / "tests/release_check.py", "--show"], capture_output=True, text=True)
    assert f"0 of {len(PARTS)} parts have passed" in done.stdout, done.stderr


def test_only_positive_evidence_counts(check, capsys):
    assert check("thread", FORGET=B) == (1, [A, C]) and "thread failed" in check.said
    run.show(run.Result("processes with an environment of their own", failed=1), 3, 3)
    assert check("thread", DO=f"echo '{capsys.readouterr().out.strip()}'; false") == (1, [B])
    assert check("thread", DO="false") == (1, TESTS)
    assert check("thread") == (1, TESTS) and "thread passed" in check.said


def test_nothing_narrows_a_part(check):
    assert check("soak", SOAK_MINUTES="1", TESTS="tests/unit", MAKEFLAGS="n") == (1, ["soak60"])
    assert check("sock") == check("--again") == (2, [])


def test_changed_sources_do_not_count(check):
    assert "sources changed" in check("soak", DO="touch new.c")[0]
    assert "git status" in check()[0]
    sh("rm new.c")
    assert check("soak") == (1, ["soak60"])


def test_fresh_parts_share_their_commands_and_fail_by_a_skip(check, monkeypatch, tmp_path):
    (tmp_path / "conftest.py").write_text("import pytest, types\n@pytest.fixture(scope='session')\n"
                                          "def docs(): return types.SimpleNamespace(taken=set())")
    (tmp_path / "test_services.py").write_text("def test(docs): docs.taken.add(('page', 'ls'))")
    (tmp_path / "test_containers.py").write_text("import pytest\ndef test(): pytest.skip()")
    (tmp_path / "test_unknown.py").write_text("def test(docs): assert docs.taken == {('page', 'ls')}")
    monkeypatch.setattr(release_check, "PARTS", PARTS)
    for name, result in ("systemd", "passed"), ("images", "failed"), ("rest", "passed"):
        check(f"fresh-{name}", PYTHONPATH=str(ROOT), PYTEST_DISABLE_PLUGIN_AUTOLOAD="1",
              DO=f"{sys.executable} -B -m pytest -p no:cacheprovider -p tests.fresh.parts --part=$(FRESH_PART) ../test_*.py")
        assert f"fresh-{name} {result}" in check.said
        fresh_parts.TAKEN.unlink()


def test_the_real_parts_have_every_test_once(monkeypatch):
    monkeypatch.chdir(ROOT)
    targets = re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.M)
    assert {target for part in PARTS for target in (part.arguments.split()[0], part.listing)} <= set(targets)
    tests = list(changed.listed("list-tests"))
    assert len(set(map(run.short_name, tests))) == len(tests), "the check knows a result by this name"
    files = changed.git("ls-files", "tests/**/test_*.py", "tests/unit/**/test_*.c", ":!tests/fresh", ":!tests/python")
    assert {file.removesuffix(".c") for file in files} <= set(tests)
    for stages, wanted in (("histories unit tests thread address", tests), ("fuzz", list(changed.listed("list-fuzzers")))):
        found = [test for part in PARTS if part.stage in stages.split() for test in wanted if part.has(test)]
        assert collections.Counter(found) == collections.Counter(wanted), stages


def test_costs_are_renewed_from_a_log(capsys):
    run.show(run.Result("a/ran.py", passed=1, seconds=30, processor=12), 1, 2)
    run.show(run.Result("a/failed.py", failed=10, seconds=1), 2, 2)
    Cost = run.Cost
    old = {"a/ran.py": Cost(5, 1), "a/failed.py": Cost(20, 2), "old/moved.py": Cost(10, 4), "a/gone": Cost(3, 3)}
    wanted = {"a/ran.py": (30, 12), "a/failed.py": (20, 2), "a/moved.py": (10, 4), "a/new.py": (20, 4)}
    assert renew_costs.renewed(old, capsys.readouterr().out, [*wanted, "a/quick_unit"]) == wanted
