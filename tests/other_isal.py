#!/usr/bin/env python3
"""Run the unit tests of the erasure codes and the digests with several releases of isa-l.

usage: tests/other_isal.py

It builds those tests, and installs the releases from conda-forge into ~/.cache/godwit, with micromamba,
mamba or conda. One more round has the tables that 2.31 packs only on a processor with GFNI. A test
counts only if the loader reports that each function of isa-l came from the intended file.

The last line is "N passed, N failed". With COUNTS=FILE the two numbers are appended there too.
"""
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

sys.dont_write_bytecode = True
from rig import ROOT, libraries  # noqa: E402

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "godwit/isa-l")
RELEASES = ("2.30", "2.31", "2.32")
# The other tests of erasure/ are about the placement of shards, and never reach the library.
SOURCES = ("erasure/test_codec*.c", "erasure/test_lrc.c", "erasure/test_summary.c",
           "crypto/test_crypto_check.c", "crypto/test_digest.c", "crypto/test_md5_*.c")
HUNG_SECONDS = 600


class Round(NamedTuple):
    name: str
    libraries: list[pathlib.Path]  # in the order in which the loader searches them


def installed(release: str) -> pathlib.Path:
    """Returns the library's file. An installation that was interrupted has no record, and is repeated."""
    prefix = CACHE / release
    if not any(prefix.glob(f"conda-meta/isa-l-{release}.*.json")):
        tool = next(filter(shutil.which, ("micromamba", "mamba", "conda")), None)
        if tool is None:
            sys.exit(f"isa-l {release} comes from conda-forge: install micromamba, mamba or conda")
        print(f"Installing isa-l {release} into {prefix}", flush=True)
        shutil.rmtree(prefix, ignore_errors=True)
        subprocess.run([tool, "create", "-qy", "-p", prefix, "--override-channels", "-c", "conda-forge",
                        "--no-deps", f"isa-l={release}"], check=True)
    library = (prefix / "lib/libisal.so.2").resolve(strict=True)
    assert release.removeprefix("2.") in library.name.split("."), f"{library} is not release {release}"
    return library


def build_tests() -> list[pathlib.Path]:
    found = [sorted((ROOT / "tests/unit").glob(pattern)) for pattern in SOURCES]
    assert all(found), "a pattern of SOURCES matches no test"
    targets = ["build" / path.relative_to(ROOT).with_suffix("") for paths in found for path in paths]
    subprocess.run(["make", "-s", f"-j{os.cpu_count()}", "SAN=", "B=build", *targets], cwd=ROOT, check=True)
    return [ROOT / target for target in targets]


def exports(library: pathlib.Path) -> set[str]:
    listing = subprocess.check_output(["nm", "--dynamic", "--defined-only", library], text=True)
    return {name for _, kind, name in map(str.split, listing.splitlines()) if kind in "Ti"} - {"_init", "_fini"}


def bindings(program: pathlib.Path, report: str) -> dict[str, pathlib.Path]:
    """Returns the file from which the loader gave @program each symbol."""
    found = re.findall(rf"binding file {re.escape(str(program))} \[0] to (\S+) \[0]: \w+ symbol `(\w+)'", report)
    return {symbol: pathlib.Path(path).resolve() for path, symbol in found}


def run_test(each: Round, program: pathlib.Path) -> tuple[str, set[pathlib.Path]]:
    """Returns what went wrong, if anything, and those of the round's libraries that the program has used."""
    *preloaded, isal = each.libraries
    owners = {symbol: library for library in reversed(each.libraries) for symbol in exports(library)}
    with tempfile.TemporaryDirectory() as folder:
        env = dict(os.environ, LD_LIBRARY_PATH=str(isal.parent), LD_BIND_NOW="1", GODWIT_SAMPLE="1",
                   LD_PRELOAD=" ".join(map(str, preloaded)), LD_DEBUG="bindings", LD_DEBUG_OUTPUT=f"{folder}/loader")
        done = subprocess.run([program], cwd=ROOT, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace", timeout=HUNG_SECONDS)
        report = "".join(path.read_text() for path in pathlib.Path(folder).iterdir())
    bound = {symbol: path for symbol, path in bindings(program, report).items() if symbol in owners}
    faults = [f"{symbol} came from {path} instead of {owners[symbol]}"
              for symbol, path in bound.items() if path != owners[symbol]]
    if done.returncode != 0:
        faults.append(f"{done.stdout}It ended with status {done.returncode}.")
    return "\n".join(faults), set(bound.values())


def run_round(each: Round, programs: list[pathlib.Path]) -> list[bool]:
    """Returns whether each program has passed, and whether the libraries were used at all."""
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        faults, used = zip(*pool.map(lambda program: run_test(each, program), programs))
    for program, fault in zip(programs, faults):
        if fault:
            print(f"{program.name} failed with {each.name}:\n{fault}")
    loaded = set().union(*used)
    results = [not fault for fault in faults] + [loaded == set(each.libraries)]
    print(f"{each.name}: {'passed' if all(results) else 'FAILED'}; the loader bound",
          " and ".join(sorted(map(str, loaded))) or "nothing", flush=True)
    return results


def main() -> int:
    if sys.argv[1:]:
        sys.exit(__doc__)
    rounds = [Round(f"isa-l {release}", [installed(release)]) for release in RELEASES]
    programs = build_tests()
    with tempfile.TemporaryDirectory() as folder:
        packed = libraries.build(ROOT / "tests/rig/storage/packed_tables.c", folder, "-O3", "-lisal")
        rounds.append(Round("packed tables", [pathlib.Path(packed).resolve(), installed("2.31")]))
        results = [result for each in rounds for result in run_round(each, programs)]
    passed, failed = results.count(True), results.count(False)
    if counts := os.environ.get("COUNTS"):
        with open(counts, "a") as file:
            print(passed, failed, file=file)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
