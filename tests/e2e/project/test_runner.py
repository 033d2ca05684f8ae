"""The runner of all tests says of a program that hangs where it hangs, and ends.
It also runs programs at another date, and notices what a sanitizer reports.

Method: tests/run.py with a test whose thread never ends, as after an assertion
that failed before the thread was told to.
"""
import concurrent.futures
import os
import select
import signal
import subprocess
import sys
import time

import pytest

from rig import ROOT
from rig.server import Server
from rig.util import pidfd_open

RUN = os.path.join(ROOT, "tests/run.py")


def test_a_program_that_hangs_is_a_failure(tmp_path):
    test = tmp_path / "test_hangs.py"
    test.write_text("import threading\n\n"
                    "def work_for_ever():\n"
                    "    threading.Event().wait()\n\n"
                    "def test_it():\n"
                    "    threading.Thread(target=work_for_ever).start()\n")
    done = subprocess.run([sys.executable, RUN, "--hung-seconds", "5",
                           str(test)], text=True, capture_output=True,
                          timeout=60)
    assert done.returncode == 1
    assert "in work_for_ever" in done.stdout
    assert done.stdout.endswith("1 passed, 1 failed\n"), done.stdout


def test_a_program_inherits_nothing_from_the_one_before(tmp_path):
    """All come from one launcher. The second one crashes, which counts as a failure."""
    for name, end in ("a", "pass"), ("b", "os.kill(os.getpid(), 9)"), ("c", "pass"):
        (tmp_path / f"test_{name}.py").write_text(f"""
import os, sys, tempfile

def test_it():
    assert "TOUCHED" not in os.environ and not hasattr(os, "touched")
    os.environ["TOUCHED"] = os.touched = "yes"
    assert tempfile.gettempdir() == os.environ["TMPDIR"]
    assert os.getcwd() == sys.path[0] == os.path.dirname(__file__)
    {end}
""")
    done = subprocess.run([sys.executable, RUN, "--jobs", "1", *sorted(tmp_path.glob("test_*.py"))],
                          text=True, capture_output=True)
    assert done.stdout.endswith("2 passed, 1 failed\n"), done.stdout + done.stderr


def test_the_summary_repeats_why_a_test_has_failed(tmp_path):
    test = tmp_path / "test_fails.py"
    test.write_text("def test_it():\n    raise OSError('the cause')\n")
    done = subprocess.run([sys.executable, RUN, test], text=True, capture_output=True)
    assert "test_fails.py: test_it: OSError: the cause" in done.stdout.partition("\nFailed: ")[2], done.stdout


def test_a_server_ends_with_a_test_that_is_killed(tmp_path):
    code = "from rig.server import Server; print(Server().process.pid, flush=True); input()"
    with subprocess.Popen([sys.executable, "-B", "-c", code], cwd=ROOT / "tests", stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, env={**os.environ, "TMPDIR": str(tmp_path)}) as test:
        pid = int(test.stdout.readline())
        server = pidfd_open(pid)
        test.kill()
    ended = select.select([server], [], [], 30)[0]
    if not ended:
        os.kill(pid, signal.SIGKILL)
    os.close(server)
    assert ended


def test_a_server_outlives_the_thread_that_started_it():
    with concurrent.futures.ThreadPoolExecutor() as threads:
        server = threads.submit(Server).result()
    try:
        server.client().list_buckets()
    finally:
        server.close()


def test_programs_run_at_another_date(tmp_path):
    """So do their children and their files, and sleeping still works."""
    ahead = time.time() + 3653 * 86400
    for name, first_line, error in (("ahead", "", f"seen - {ahead}"),
                                    ("fixed", 'CLOCK = "2001-09-09T01:46:40Z"', "seen - 1e9"),
                                    ("noon", 'CLOCK = "noon"', "seen % 86400 - 12 * 3600")):
        (tmp_path / f"test_{name}.py").write_text(f"""{first_line}
import os, subprocess, time

def test_it(tmp_path):
    time.sleep(0.01)
    file = tmp_path / "file"
    file.write_text("new")
    child = int(subprocess.check_output(["date", "+%s"]))
    for seen in time.time(), child, file.stat().st_mtime:
        assert abs({error}) < 3600
    os.utime(file, (5, 7))
    assert file.stat().st_mtime == 7
""")
    done = subprocess.run([sys.executable, RUN, *tmp_path.glob("test_*.py")], text=True,
                          capture_output=True, env={**os.environ, "DAYS_AHEAD": "3653"})
    assert done.stdout.endswith("3 passed, 0 failed\n"), done.stdout + done.stderr


FAULTS = {"address,undefined": {"heap-use-after-free": "char *p = malloc(1); free(p); return *p;",
                                "signed integer overflow": "return 0x7fffffff + argc;",
                                "leaked": "for (; argc < 9; argc++) kept = malloc(9); return 0;"},
          "thread": {"data race": "pthread_t t; pthread_create(&t, 0, race, 0); race(0); "
                                  "return pthread_join(t, 0);"}}


@pytest.mark.parametrize("env", ("None", "{}"))
@pytest.mark.parametrize("kinds, fault", [(k, f) for k in FAULTS for f in FAULTS[k]])
def test_a_report_of_any_child_is_a_failure(tmp_path, kinds, fault, env):
    """The test itself looks neither at the child's status nor at its output."""
    (tmp_path / "faulty.c").write_text(f"""
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>
void *kept;
void *race(void *arg) {{ for (int i = 0; i < 50; i++) {{ kept = arg; usleep(1000); }} return 0; }}
int main(int argc, char **argv) {{ {FAULTS[kinds][fault]} }}
""")
    subprocess.run(["gcc", f"-fsanitize={kinds}", "-static-libasan", "-static-libubsan",
                    "-static-libtsan", f'-DSANITIZER_REPORTS="{tmp_path}/reports"', "-o", "faulty",
                    "faulty.c", ROOT / "tests/sanitized.c"], cwd=tmp_path, check=True)
    (tmp_path / "test_careless.py").write_text(f"""import subprocess

def test_it():
    subprocess.run(["./faulty"], env={env}, stderr=subprocess.DEVNULL)
""")
    done = subprocess.run([sys.executable, RUN, tmp_path / "test_careless.py"], text=True,
                          capture_output=True, env={**os.environ, "GODWIT": f"{tmp_path}/faulty"})
    assert done.returncode == 1 and done.stdout.endswith("1 passed, 1 failed\n"), done.stdout
    assert fault in done.stdout
    [kept] = (tmp_path / "reports").iterdir()
    assert fault in kept.read_text()
