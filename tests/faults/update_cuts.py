"""Goal: a power cut at any step of an update leaves an agent that works, and the
update still ends as it would have.

Method: a preloaded library counts each sync, rename, removal and execution in
DATA/update. At step N it tears the file that was to be synced and kills the agent with
its launcher. N grows until an update ends without a cut.

usage: tests/run.py tests/faults/update_cuts.py
"""
import itertools
import os
import subprocess
import sys

import pytest

sys.path.insert(0, os.path.join(os.path.dirname(__file__), ".."))
from rig.edge import edge_gateway  # noqa: E402
from rig import libraries  # noqa: E402
from rig.edge.edge_agent import FakeDevice as Device  # noqa: E402
from rig.edge.edge_updates import Offering, Owner, compiled, kill, status_of, the_agent, wait  # noqa: E402

CUTTER = r"""
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* All processes count their steps by the length of one file. */
static void step(const char *path, int fd)
{
    struct stat st;
    int steps;

    if (strstr(path, "/data/update") == NULL) return;
    steps = open(getenv("STEPS"), O_WRONLY | O_APPEND | O_CREAT, 0600);
    write(steps, "", 1);
    fstat(steps, &st);
    close(steps);
    if (st.st_size != atoi(getenv("CUT"))) return;
    if (fstat(fd, &st) == 0) pwrite(fd, "torn", 4, st.st_size - 4);
    kill(0, SIGKILL);
}

static void step_fd(int fd)
{
    char link[64], path[4096] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    readlink(link, path, sizeof path - 1);
    step(path, fd);
}

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))
int fsync(int fd) { step_fd(fd); return REAL(fsync)(fd); }
int fdatasync(int fd) { step_fd(fd); return REAL(fdatasync)(fd); }
int unlinkat(int d, const char *p, int f) { step_fd(d); return REAL(unlinkat)(d, p, f); }
int rename(const char *a, const char *b) { step(b, -1); return REAL(rename)(a, b); }
int execv(const char *p, char *const v[]) { step(p, -1); return REAL(execv)(p, v); }
"""


def update_with_a_cut(folder, owner, program, env, ended):
    """Returns False if the update ended before the cut."""
    gateway = edge_gateway.Gateway(folder)
    device = Device(folder, gateway, "--update-key", owner.public, "--update-trial", "1h")
    was_cut = False

    def drive():
        """Keeps objects coming, so that a good update can pass its trial."""
        nonlocal was_cut
        if device.process.poll() is not None:
            assert not was_cut, device.text()
            was_cut = True
            kill(device)
            device.start(wait=False)
        status = status_of(device)
        if status.get("update") == "trial":
            device.command("put", __file__, "inbox/during")
        return ended(status, gateway)

    try:
        device.put("inbox/before", b"acknowledged")
        kill(device)
        Offering(gateway, owner.line(program, "2"), program)
        device.process = subprocess.Popen(device.arguments(), env=env,
                                          stderr=subprocess.DEVNULL, start_new_session=True)
        wait(drive)
        device.flush()
        assert [device.open(v[1]) for v in gateway.objects["inbox/before"]] == [b"acknowledged"]
    finally:
        kill(device)
        gateway.stop()
    return was_cut


def is_kept(status, gateway):
    return status.get("update") == "none" and gateway.reports and \
        gateway.reports[-1]["version"] == "2"


def is_rolled_back(status, gateway):
    return "status 3" in status.get("update_error", "")


@pytest.mark.parametrize("statements, ended", [(the_agent(), is_kept),
                                               ("return 3;", is_rolled_back)],
                         ids=["good", "bad"])
def test_a_cut_at_each_step(tmp_path, statements, ended):
    owner, program = Owner(tmp_path), compiled(tmp_path / "new", statements)
    (tmp_path / "cutter.c").write_text(CUTTER)
    cutter = libraries.build(tmp_path / "cutter.c", tmp_path, "-w")
    for cut in itertools.count(1):
        folder = tmp_path / str(cut)
        folder.mkdir()
        env = {**os.environ, "LD_PRELOAD": cutter,
               "STEPS": str(folder / "steps"), "CUT": str(cut)}
        if not update_with_a_cut(folder, owner, program, env, ended):
            break
    print(f"{cut - 1} steps")
    assert cut > 15
