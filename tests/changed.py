#!/usr/bin/env python3
"""Runs the tests that reach the files which you have changed, and says why it chose each.

usage: make test-changed [BASE=COMMIT] [LIST=1]

The choice is computed from the sources each time:

- A header stands for all files that include it, directly or not.
- A C file reaches the unit tests that link its folder, and every Python test. Only in a room of
  SUBJECTS does it reach fewer Python tests: those that mention the room's subject.
- Any other file reaches the tests that import it or name it, directly or through their rigs.
- A file that no rule explains reaches every test.
"""
import argparse
import collections
import functools
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable, Iterable

# These rooms do nothing for a test that never asks for their feature. A room that is missing here
# reaches all tests, and a test fails if a room here no longer exists.
SUBJECTS = {
    "console/": r"console|--serve|\.serve\(",
    "edge-agent/": r"godwit.edge|rig\.edge|agent",
    "gateway/edge/": r"\bedge|agent|device",
    "cli/devices/": r"\bedge|agent|device",
    "cli/bench/": r"bench|simulate",
    "cli/proxy/": r"proxy",
    "cli/sealed/": r"seal|identity",
    "cli/readings/": r"readings|live",
    "cli/remotes/": r"remote|\blink|\bsite|\bmove",
    "events/": r"\bevents?\b|notification|broker",
    "store/events/": r"\bevents?\b|notification|broker",
    "gateway/minio/": r"minio|\bmc\b",
    "store/remotes/links/": r"remote|\blink|\bsite|replica",
    "store/remotes/moves/": r"remote|\bmove",
    "store/remotes/sites/": r"remote|\bsite",
}
# These read all sources, or run all commands, without naming them.
ALWAYS = ("test_sources.py", "test_manual.py")
MODEL = ("test_model.py", "test_replay_devices.py", "test_replay_others.py", "test_replay_servers.py", "test_replay_stores.py")
WHOLE_PRODUCT = (*MODEL, "test_documented.py", "test_cli_json.py")
# Every test is built or run by these.
FOUNDATION = ("Makefile", "packaging/compiler.sh", "packaging/hardening.sh", "tests/run.py", "tests/preloaded.py",
              "tests/pytest.ini", "tests/sanitized.c", ".python-version", "packaging/python.sh", "packaging/venv.sh",
              "tests/requirements.txt")
# The programs in these folders have commands of their own, such as `make fresh-test`.
RUN_SEPARATELY = ("bench/", "tests/faults/", "tests/fresh/", "tests/fuzz/", "tests/interop/", "tests/journey/",
                  "tests/seeded/", "tests/soak/", "python/", "tests/python/")
# Checks write these tracked files, and no test depends on them. They are pathspecs of git.
WITHOUT_RECORDS = (".", ":!tests/release-check", ":!tests/fuzz/corpus")


def lines_of(*command: str) -> list[str]:
    return subprocess.check_output(command, text=True).splitlines()


def git(*arguments: str) -> list[str]:
    return lines_of("git", "-c", "core.quotePath=false", *arguments)


def listed(target: str) -> dict[str, list[str]]:
    """The tests that the Makefile's @target prints, each with the folders that it links."""
    rows = map(str.split, lines_of("env", "MAKEFLAGS=", "make", "-s", "--no-print-directory", target))
    return {name: folders for name, *folders in rows}


def files_since(commit: str) -> list[str]:
    return (git("diff", "--name-only", "--no-renames", commit, "--", *WITHOUT_RECORDS)
            + git("ls-files", "-o", "--exclude-standard", "--", *WITHOUT_RECORDS))


def closure(first: str, neighbours: Callable[[str], Iterable[str]]) -> set[str]:
    found, pending = {first}, [first]
    while pending:
        new = set(neighbours(pending.pop())) - found
        found |= new
        pending += new
    return found


class Sources:
    """What uses what, by the @texts of all C and Python files. The @tests are as `listed` returns them."""

    def __init__(self, texts: dict[str, str], tests: dict[str, list[str]]) -> None:
        self.texts, self.tests = texts, tests
        self.python_tests = [test for test in tests if test.endswith(".py")]
        self.users: dict[str, set[str]] = collections.defaultdict(set)
        self.modules: dict[str, list[str]] = collections.defaultdict(list)
        for path in texts:
            if path.endswith(".py"):
                self.modules[os.path.basename(path[:-3].removesuffix("/__init__"))].append(path)
        for path in texts:
            for used in self.imports(path) if path.endswith(".py") else self.includes(path):
                self.users[used].add(path)

    @classmethod
    def read(cls) -> Sources:
        paths = map(pathlib.Path, git("ls-files", "-co", "--exclude-standard", "*.[ch]", "*.py"))
        return cls({str(path): path.read_text(errors="replace") for path in paths if path.exists()},
                   listed("list-tests"))

    def includes(self, path: str) -> list[str]:
        names = re.findall(r'#include "(.*?)"', self.texts[path])
        return names + [os.path.join(os.path.dirname(path), name) for name in names]

    def imports(self, path: str) -> list[str]:
        """A name stands for each module that Python might find under it. A script that is run counts too."""
        text = self.texts[path]
        words = set(re.findall(r"\w+", " ".join(re.findall(r"^ *(?:from \S+ )?import (?:\([^)]*|.*)", text, re.M))))
        found = [module for word in words for module in self.modules.get(word, []) if may_import(path, words, module)]
        found += [module for word in re.findall(r"""(\w+)\.py["']""", text) for module in self.modules.get(word, [])]
        if path in self.tests:
            found += [str(folder / "conftest.py") for folder in pathlib.PurePath(path).parents]
        return found

    @functools.cache
    def users_of(self, path: str) -> set[str]:
        return closure(path, self.users.__getitem__)

    @functools.cache
    def mentioning(self, pattern: str, ignore_common: bool = False) -> set[str]:
        """The Python tests in which, or in whose rigs, @pattern occurs."""
        found: set[str] = set()
        for path, text in self.texts.items():
            if path.endswith(".py") and path != "tests/changed.py" and re.search(pattern, f"{path} {text}".lower()):
                tests = self.users_of(path) & self.tests.keys()
                is_common = len(tests) > len(self.python_tests) / 2
                if not (ignore_common and is_common):
                    found |= tests
        return found

    def named(self, names: tuple[str, ...]) -> set[str]:
        return {test for test in self.python_tests if os.path.basename(test) in names}

    def of_product(self, path: str) -> dict[str, str]:
        folder = path.split("/")[0]
        why = {test: f"links {path}" for test, folders in self.tests.items() if folder in folders}
        subject = next((words for room, words in SUBJECTS.items() if path.startswith(room)), None)
        if subject is None:
            return why | dict.fromkeys(self.python_tests, f"runs a program with {path}")
        # The rigs that most tests share mention every subject.
        why |= dict.fromkeys(self.mentioning(subject, ignore_common=True), f"mentions the subject of {path}")
        return why | dict.fromkeys(self.named(WHOLE_PRODUCT), f"tries the whole product, with {path}")

    def of_test_code(self, path: str) -> dict[str, str]:
        """The unit tests, or the simulator, that the C file @path is a part of."""
        return {test: f"is built from {path}" for test, folders in self.tests.items()
                if test.removesuffix("_mbed") == path[:-2] or os.path.dirname(path) in folders}

    def of_other(self, path: str) -> dict[str, str]:
        name = re.escape(os.path.basename(path).lower())
        if path.endswith(".py"):
            return dict.fromkeys(self.users_of(path) & self.tests.keys(), f"uses {path}")
        if path.endswith(".md"):
            readers = self.mentioning(rf"""(\*\.md|{name})["']""") | self.named(ALWAYS)
            return dict.fromkeys(readers, f"reads pages such as {path}")
        why = dict.fromkeys(self.mentioning(name), f"names {path}")
        if path.startswith("packaging/"):  # These files use each other.
            return dict.fromkeys(self.mentioning("packaging"), f"names the folder of {path}") | why
        return why

    @functools.cache
    def reaching(self, path: str) -> dict[str, str]:
        """Each test that reaches @path, with the reason."""
        if path in FOUNDATION or path.startswith("tests/golden/"):
            return dict.fromkeys(self.tests, f"any test may depend on {path}")
        why: dict[str, str] = {}
        if path.endswith(".h"):
            for user in sorted(user for user in self.users_of(path) if user.endswith(".c")):
                why |= {test: f"{reason}, which includes {path}" for test, reason in self.reaching(user).items()}
        elif path.startswith("console/") or path.endswith(".c") and not path.startswith(("tests/", "bench/")):
            why = self.of_product(path)
        elif path.endswith(".c"):
            why = self.of_test_code(path) | self.of_other(path)
        else:
            why = self.of_other(path)
        if path.startswith("tests/model/"):  # The model finds its subjects and histories by itself.
            why |= dict.fromkeys(self.named(MODEL), f"uses {path}")
        if why or path.startswith(RUN_SEPARATELY):
            return why
        return dict.fromkeys(self.tests, f"no rule says what reaches {path}")

    def choose(self, paths: list[str]) -> dict[str, str]:
        why = dict.fromkeys(self.named(ALWAYS), "checks the whole tree") if paths else {}
        for path in paths:
            why |= self.reaching(path)
        return why | {path: "has changed" for path in paths if path in self.tests}


def may_import(path: str, words: set[str], module: str) -> bool:
    """Can the file @path, whose imports have these @words, mean @module?"""
    folder = os.path.dirname(module.removesuffix("/__init__.py"))
    if path.startswith(folder + "/") or os.path.basename(folder) in words:
        return True
    # Tests and scripts add other folders to their search path. Rigs do not.
    return not path.startswith("tests/rig/") and not module.startswith(("tests/rig/", "tests/model/subjects/"))


def default_base() -> str:
    """Where this branch left its upstream, or else main."""
    for branch in "@{upstream}", "main":
        done = subprocess.run(["git", "merge-base", "HEAD", branch], capture_output=True, text=True)
        if done.returncode == 0:
            return done.stdout.strip()
    return "HEAD"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--base", help="the commit to compare with (default: where the branch left its upstream, or main)")
    parser.add_argument("--list", action="store_true", help="print the choice, and run nothing")
    options = parser.parse_args()
    os.chdir(git("rev-parse", "--show-toplevel")[0])
    base = options.base or default_base()
    try:
        paths = files_since(base)
    except subprocess.CalledProcessError:
        parser.error(f"--base: {base!r} is not a commit")
    sources = Sources.read()
    why = sources.choose(paths)
    for test in sorted(why):
        print(f"{test}: {why[test]}")
    for path in paths:
        if not sources.reaching(path):
            print(f"None of these tests reaches {path}. Run the program that it belongs to.")
    print(f"Files changed since {base}: {len(paths)}. Test programs chosen: {len(why)} of {len(sources.tests)}.", flush=True)
    if options.list or not why:
        return 0
    return subprocess.call(["make", "--no-print-directory", "test-some", f"TESTS={' '.join(sorted(why))}"],
                           close_fds=False)  # make shares its jobs through a pipe.


if __name__ == "__main__":
    sys.exit(main())
