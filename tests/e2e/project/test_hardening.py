"""Goal: the programs are hardened as docs/reference/SECURITY.md says.

Method: readelf and objdump read each program. HARDENED names other programs than those beside
GODWIT, such as the static agent or what a package has installed.
"""
import glob
import os
import re
import subprocess

import pytest

from rig.server import GODWIT, SANITIZED

PROGRAMS = os.environ.get("HARDENED", "").split() or [
    GODWIT, f"{GODWIT}-edge", *sorted(glob.glob(f"{GODWIT}-send-*"))]
# For each processor: its objdump, and the instruction at which an indirect call may arrive.
MACHINES = {"X86-64": ("x86_64-linux-gnu-objdump", r"\tendbr64"),
            "AArch64": ("aarch64-linux-gnu-objdump", r"\t(paciasp|bti)"),
            "ARM": ("arm-linux-gnueabihf-objdump", None)}

pytestmark = [pytest.mark.parametrize("program", PROGRAMS, ids=os.path.basename),
              pytest.mark.skipif(SANITIZED, reason="a build with sanitizers is not hardened")]


def output(*argv):
    return subprocess.run(argv, check=True, capture_output=True, text=True,
                          env={**os.environ, "LC_ALL": "C"}).stdout


def test_it_is_loaded_at_a_random_address_with_read_only_tables(program):
    headers = output("readelf", "-Whld", program)
    assert re.search(r"Type: +DYN", headers) and "TEXTREL" not in headers
    assert re.search(r"FLAGS_1.* NOW.* PIE", headers) and "GNU_RELRO" in headers


def test_no_memory_is_both_writable_and_executable(program):
    segments = re.findall(r"^ +(\w+) +(?:0x\w+ +){5}([RWE ]{3})", output("readelf", "-Wl", program),
                          re.M)
    assert ("GNU_STACK", "RW ") in segments
    assert [name for name, flags in segments if "WE" in flags] == []


def test_functions_guard_their_stack_and_their_entry(program):
    machine = re.search(r"Machine:.* (\S+)", output("readelf", "-h", program))[1]
    objdump, entry = MACHINES[machine]
    code = output(objdump, "-d", "--no-show-raw-insn", program)
    # A library, or the start-up code, accounts for a few of each.
    least = os.path.getsize(program) // 100_000 + 5
    assert len(re.findall(r"<__stack_chk_fail(?:@plt|_local)?>\n", code)) > least
    assert entry is None or len(re.findall(entry, code)) > least


def test_the_c_library_checks_the_sizes_of_buffers(program):
    if "INTERP" not in output("readelf", "-Wl", program):
        pytest.skip("musl, the static agent's C library, has no such checks")
    if "__gcov_dump" in output("readelf", "-W", "--syms", program):
        pytest.skip("make coverage does not optimize, and the C library checks only optimized code")
    called = set(re.findall(r" UND (\w+)", output("readelf", "-W", "--dyn-syms", program)))
    assert {"__snprintf_chk", "__vsnprintf_chk"} <= called
