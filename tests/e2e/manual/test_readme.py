"""Goal: the README's examples work as they are printed, and print what it shows. Method: one shell
runs their blocks in order, beside the server of `make run`."""
import re

import pytest

from rig import manual_steps
from rig.cluster import netlab
from rig.manual_steps import docs, ready

pytestmark = pytest.mark.skipif(netlab.why_not() is not None, reason=str(netlab.why_not()))

lab = manual_steps.lab  # a fixture
machines = manual_steps.machines  # a fixture
END = "end of a block"


def without_times(output):
    """The form of each time stays, so it is compared too."""
    return re.sub(r"^[\d-]{10}[ T][\d:.]+", lambda time: re.sub(r"\d", "0", time[0]), output, flags=re.M)


def test_the_examples_print_what_the_readme_shows(machines):
    m = machines()
    m.background("build/godwit server --data ./data")
    ready(m, "--data ./data")
    # The examples must find the programs by themselves, and their temporary folder is to be the test's.
    m.env.update(PATH=m.env["PATH"].partition(":")[2], TMPDIR=m.folder)
    examples = docs.examples("README.md")
    script = "".join(f"{commands}echo '{END}' $?\n" for commands, _ in examples)
    printed = m.sh(f"exec 2>&1\n{script}wait")
    *outputs, rest = printed.split(f"{END} 0\n")
    assert (len(outputs), rest) == (len(examples), ""), printed
    compared = [(output, shown) for output, (_, shown) in zip(outputs, examples) if shown is not None]
    assert len(compared) == 3
    for output, shown in compared:
        assert without_times(output) == without_times(shown)
    # The reading has arrived, and neither the store nor the device has its plaintext or the owner's key.
    assert m.sh('cd tmp.*; grep -rlF -e celsius -e "$(grep ^AGE-SECRET owner.key)" . | sort').split() == \
        ["./owner.key", "./reading.json"]
