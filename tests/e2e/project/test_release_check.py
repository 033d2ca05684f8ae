"""Goal: the release check resumes, and counts only whole stages that passed on the present commit.
Method: a repository whose Makefile has stand-ins for the stages."""
import re
import subprocess
import sys

import pytest

from rig import ROOT
from rig.server import environment

STAGES = ["test-all", "test-released", "sanitize", "soak", "model", "fresh-test", "bench-compare"]
MAKEFILE = " ".join(STAGES) + """:
\t@echo $@ >> ../ran; echo "minutes=$(SOAK_MINUTES) tests=$(TESTS)."; $(DO_$@)
"""


class Project:
    def __init__(self, folder):
        self.folder, self.ran = folder / "project", folder / "ran"
        self.folder.mkdir()
        (self.folder / "Makefile").write_text(MAKEFILE)
        (self.folder / ".gitignore").write_text((ROOT / ".gitignore").read_text())
        self.commit()

    def commit(self):
        subprocess.run("git init -q && git add . && git -c user.name=a -c user.email=a@example.org "
                       "commit -q --no-gpg-sign --allow-empty -m next", shell=True, cwd=self.folder, check=True)

    def check(self, *arguments, **variables):
        """Returns the exit status and the stages that ran."""
        self.ran.write_text("")
        done = subprocess.run([sys.executable, ROOT / "tests/release_check.py", *arguments], text=True,
                              cwd=self.folder, capture_output=True, env=environment(**variables))
        self.said = re.sub(" +", " ", done.stdout + done.stderr)
        return done.returncode, self.ran.read_text().split()


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_only_what_has_not_passed_runs_again(project):
    assert project.check(DO_sanitize="false", DO_model="kill -9 $$PPID") == (1, STAGES)
    assert project.check("--show") == (1, [])
    assert "sanitize failed" in project.said and "model did not finish" in project.said
    assert project.check() == (0, ["sanitize", "model"])
    assert "(earlier: failed)" in project.said and "7 of 7" in project.said
    project.commit()
    assert project.check() == (0, STAGES)


def test_a_part_does_not_count_as_the_whole(project):
    assert project.check("soak", SOAK_MINUTES="1", TESTS="tests/unit", MAKEFLAGS="n") == (1, ["soak"])
    assert "test-all not run" in project.said
    assert "minutes=60 tests=." in next(project.folder.glob("release-check/*/soak.log")).read_text()
    assert project.check("sock") == (2, [])


def test_changed_sources_do_not_count(project):
    assert project.check("soak", "model", DO_soak="touch new.c") == (1, ["soak"])
    assert project.check() == (1, []) and "git status" in project.said
    (project.folder / "new.c").unlink()
    assert project.check("soak") == (1, ["soak"])


def test_the_real_makefile_has_every_stage():
    assert set(STAGES) <= set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.M))
