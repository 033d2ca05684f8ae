"""Goal: a fuzzer starts from its archive, which keeps only what matters, and survives a failed run.
Method: tests/run_fuzz.sh with a real fuzzer, whose one branch cannot be found by chance."""
import os
import tarfile

import pytest

from rig import ROOT
from rig.util import need, run

RARE = b"only the archive has this"
SOURCE = r"""
#include <stdio.h>
#include <stdlib.h>
/* The fuzzer sees nothing of this comparison. */
__attribute__((no_sanitize("coverage"), noinline)) static int is_rare(const char *p, size_t n)
{
    const char *rare = RARE;
    while (n > 0 && *rare && *p == *rare) p++, rare++, n--;
    return n == 0 && !*rare;
}
int LLVMFuzzerTestOneInput(const char *p, size_t n)
{
    if (is_rare(p, n) && getenv("BROKEN")) abort();
    return 0;
}
"""


@pytest.fixture
def fuzz(tmp_path):
    """It gets no options for sanitizers, or the runner would count the intended crash."""
    (tmp_path / "tests/fuzz").mkdir(parents=True)
    (tmp_path / "a.c").write_text(SOURCE)
    run(need("clang-22"), "-fsanitize=fuzzer", f'-DRARE="{RARE.decode()}"', "-o", "tests/fuzz/fuzz_a", "a.c", cwd=tmp_path)
    return lambda **more: run(str(ROOT / "tests/run_fuzz.sh"), str(tmp_path), "1", "fuzz_a", check=False,
                              env=dict(PATH=os.environ["PATH"], FUZZ_CORPUS=str(tmp_path / "archives"), **more))


def test_the_corpus_is_minimized_and_kept(fuzz, tmp_path):
    def inputs():
        with tarfile.open(archive) as tar:
            assert {(member.mtime, member.uid, member.uname) for member in tar} == {(0, 0, "")}
            return [tar.extractfile(member).read() for member in tar if member.isfile()]

    archive, work = tmp_path / "archives/fuzz_a.tar.xz", tmp_path / "corpus/fuzz_a"
    work.mkdir(parents=True)  # as an interrupted run leaves it
    for number, data in enumerate([RARE, *(b"alike %d" % n for n in range(20))]):
        (work / str(number)).write_bytes(data)
    done = fuzz()
    assert done.returncode == 0 and "  fuzz_a: Done" in done.stdout, done.stdout
    assert RARE in inputs() and len(inputs()) == 2 and not work.exists()

    before = archive.read_bytes()
    done = fuzz(BROKEN="1")
    assert done.returncode == 1 and "  fuzz_a: FAILED" in done.stdout, done.stdout
    assert [path.read_bytes() for path in (tmp_path / "crashes").iterdir()] == [RARE]
    assert archive.read_bytes() == before
