"""Goal: the tutorial of a device's life ends as it says, with a dead link and power cuts in each of the device's steps.

Method: bash runs docs/start/LIFE.md, but asks this test to start and stop the agent, whose data is on a real file
system. Each step begins with a dead link. The power is cut when the step first waits, and the agent starts without a
link. The link then returns, and the power is cut again after the step's last wait.
Another test pastes the page as it is.
"""
import os
import re
import signal
import subprocess
import textwrap
from contextlib import closing, suppress

import pytest

from rig import ROOT, manual_steps
from rig.cluster import netlab
from rig.cut_line import CutLine
from rig.documented import BARE
from rig.edge import card as cards
from rig.edge import edge_agent
from rig.server import GODWIT, environment, free_port
from rig.util import eventually

lab = manual_steps.lab  # a fixture
machines = manual_steps.machines  # a fixture
make_card = cards.make_card  # a fixture
PRELUDE = """set -e; exec 2>&1
rig() { echo "RIG $1"; read -r; }
sleep() { test $SECONDS -lt 600 || exit; command sleep 0.2; }
"""
BOOT = "build/godwit-edge run --config L/image.conf >> L/oven.log 2>&1 &"
CLEAN_UP = "kill $(jobs -p)"
# It runs before the page cleans up, and prints a line for each fact.
INSPECTION = r"""
for key in $(build/godwit ls --recursive s3://ovens | grep -o '[a-z]*/SN-1001/.*'); do
    for owner in factory acme bolt; do
        if text=$(build/godwit cat s3://ovens/$key --identity L/$owner.key 2> /dev/null); then
            echo "FACT $owner opens $key:" $text
        fi
    done
    for name in acme bolt; do
        if as $name stat s3://ovens/$key > /dev/null 2>&1; then echo "FACT $name finds $key"; fi
    done
done
for name in acme bolt; do echo "FACT $name sees" $(as $name edge ls | grep -o '^SN-1001 *[a-z]*'); done
echo "FACT pictures:" $(build/godwit policy explain s3://ovens/bolt/SN-1001/cam/pie.jpg | grep -om1 pictures)
"""


def inspected(text):
    assert text.count(CLEAN_UP) == 1
    return text.replace(CLEAN_UP, INSPECTION + CLEAN_UP)


def check(output):
    facts = [re.sub(r"app/[^:\s]+", "app/LOG", line) for line in re.findall(r"^FACT (.*)", output, re.M)]
    assert sorted(re.sub(r"LOG: .*door opened.*", "LOG: door opened", fact) for fact in facts) == [
        "acme finds acme/SN-1001/app/LOG", "acme finds acme/SN-1001/last-shift.txt",
        "acme opens acme/SN-1001/app/LOG: door opened", "acme opens acme/SN-1001/last-shift.txt: 40 loaves",
        "acme sees",
        "bolt finds bolt/SN-1001/last-day.txt", "bolt opens bolt/SN-1001/last-day.txt: 12 pies",
        "bolt sees SN-1001 revoked",
        "factory opens factory/SN-1001/self-test.txt: passed",
        "pictures: pictures"], output
    assert output.count("door opened") == 1, output
    for shown in "\na loaf\n", "\na cake\n", "SN-1001 is approved", "Erased: 2 versions":
        assert shown in output, output


def with_faults(step):
    lines = step.replace(BOOT, "rig boot").replace("kill $!; wait $!", "rig stop").splitlines()
    waits = [i for i, line in enumerate(lines) if line.startswith("until ") and ("flush" in line or "waiting" in line)]
    if waits:
        lines.insert(waits[-1] + 1, "rig cut")
        lines.insert(waits[0], "rig cut; rig link_up")
        lines.insert(0, "rig link_down")
    return "\n".join(lines) + "\n"


def script(port, line):
    with open(f"{ROOT}/docs/start/LIFE.md", encoding="utf-8") as page:
        steps = [textwrap.dedent(block) for block in re.findall(r"(?:^    .*\n)+", page.read(), re.M)]
    text = inspected("".join(map(with_faults, steps[:-1])) + CLEAN_UP + "; wait\n")
    text = text.replace("gateway = https://127.0.0.1:9443", f"gateway = https://127.0.0.1:{line.port}")
    return PRELUDE + text.replace("127.0.0.1:9443", f"127.0.0.1:{port}").replace("mkdir L L/card", "mkdir")


class Oven:
    """With an update key, the agent runs below a launcher, so signals go to their process group."""

    def __init__(self, folder, card, line):
        self.folder, self.card, self.line = folder, card, line
        self.log, self.process = folder / "L/oven.log", None

    def boot(self):
        """Returns when the agent is ready, or has found that it cannot enrol."""
        with open(self.log, "ab") as log:
            start = log.tell()
            self.process = subprocess.Popen([edge_agent.EDGE, "run", "--config", "L/image.conf"], cwd=self.folder,
                                            stdin=subprocess.DEVNULL, stderr=log, start_new_session=True)
        eventually(lambda: re.search(b"msg=ready|could not enrol", self.log.read_bytes()[start:]), 120)

    def freeze(self):
        os.killpg(self.process.pid, signal.SIGSTOP)
        eventually(lambda: self.states() <= {"T", "Z"})

    def kill(self):
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        eventually(lambda: self.states() <= {"Z"})

    def states(self):
        out = subprocess.run(["ps", "-L", "-o", "state=", "--sid", str(self.process.pid)], capture_output=True, text=True)
        return set(out.stdout.split())

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def cut(self):
        self.card.cut_power(self)
        self.boot()

    def link_down(self):
        self.line.down = True

    def link_up(self):
        self.line.down = False


@pytest.mark.skipif(netlab.why_not() is not None, reason=str(netlab.why_not()))
def test_the_tutorial_as_pasted(machines):
    m = machines()
    m.sh(f"mkdir bare; ln -s $(which {' '.join(BARE)}) bare")
    output = m.sh("exec 2>&1\n" + inspected(manual_steps.docs.pasted("LIFE.md")), timeout=600)
    assert "NOT FOUND" not in output
    check(output)
    assert m.sh("ls").split() == ["bare", "build"]


def test_the_tutorial_with_power_cuts_and_dead_links(tmp_path, make_card):
    (tmp_path / "L").mkdir()
    (tmp_path / "build").mkdir()
    (tmp_path / "build/godwit").symlink_to(os.path.abspath(GODWIT))
    (tmp_path / "build/godwit-edge").symlink_to(os.path.abspath(edge_agent.EDGE))
    port, output = free_port(), ""
    with closing(CutLine(port)) as line:
        oven = Oven(tmp_path, make_card("L/card", mib=512), line)
        shell = subprocess.Popen(["bash", "-c", script(port, line)], cwd=tmp_path, env=environment(), text=True,
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        try:
            for said in shell.stdout:
                output += said
                if said.startswith("RIG "):
                    getattr(oven, said.split()[1])()
                    print(file=shell.stdin, flush=True)
            assert shell.wait() == 0, output[-3000:] + oven.log.read_text()[-3000:]
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            shell.communicate()
            if oven.process is not None:
                oven.kill()
    check(output)
    assert (output.count("RIG link_down"), output.count("RIG cut")) == (6, 12)
