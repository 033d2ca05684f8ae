"""Runs one history: each step, and then all checks of its subjects.

As text, a history has a line with its subjects and its setting, and then a line for each step:

    objects erasure bucket=versioned
    put key=ann/a size=100
    erase by=key key=ann/a
    again
"""
import collections
import ctypes
import dataclasses
import fnmatch
import itertools
import os
import signal
import sys
import tempfile
import time
import traceback

from model import scenes
from model.machines import Shell
from model.rules import STEPS, Fault, NotNow, Rule, need, wait_while_draining
from model.world import World

LENGTH = 30
AGAIN = "again"  # repeats the step before it
AGAIN_SHARE = 0.15
LEFT_OUT_SHARE = 0.25  # of the light steps: some faults show only if no other step tidies up
CLONE_NEWNS = 0x20000


def read(path):
    return [line for line in path.read_text().splitlines() if line and not line.startswith("#")]


def parse(line):
    """Returns the bare words of a line, and its NAME=VALUE pairs."""
    pairs = [word.split("=") for word in line.split() if "=" in word]
    return ([word for word in line.split() if "=" not in word],
            {name: int(value) if value.isdigit() else value for name, value in pairs})


def spell(words, pairs):
    return " ".join([*words, *(f"{name}={value}" for name, value in pairs.items())])


def traits_at_work(lines):
    """A subject that has steps takes part in a history only if one of them was taken."""
    acted = {STEPS[line.split()[0]].subject for line in lines[1:] if line != AGAIN}
    idle = {step.subject for step in STEPS.values()} - set(scenes.with_required([*scenes.ALWAYS, *acted]))
    return [trait for trait in lines[0].split() if acted and trait not in idle]


@dataclasses.dataclass
class Finding:
    """A fault, with the history that led to it."""
    rule: Rule
    what: str
    detail: str
    lines: list
    transcript: list


@dataclasses.dataclass
class Outcome:
    lines: list
    findings: list = dataclasses.field(default_factory=list)
    replayed: int = 0  # how many of the given steps were taken, to which a history may add a last `mend`
    overlaps: collections.Counter = dataclasses.field(default_factory=collections.Counter)
    seconds: float = 0
    error: str = ""  # of the test itself


class Over(Exception):
    """The history cannot or need not go on."""


class Run:
    def __init__(self, shell, head, until, length):
        names, setting = parse(head)
        self.w = World(shell, names, scenes.DEFAULTS | setting, self.report)
        self.outcome, self.until, self.length = Outcome([head], overlaps=self.w.overlaps), until, length
        self.reported, self.settings = set(), {}

    def is_new(self, fault):
        return (fault.what, fault.about) not in self.reported

    def report(self, fault):
        if self.is_new(fault):
            self.reported.add((fault.what, fault.about))
            self.outcome.findings.append(Finding(fault.rule, fault.what, f"{fault.about} {fault.detail}".strip(),
                                                 list(self.outcome.lines), list(self.w.shell.transcript)))
        if fault.ends_history or fault.what == self.until:
            raise Over

    def faults_of(self, kind):
        faults = []
        for check in self.w.hooks(kind):
            try:
                faults.extend(check(self.w))
            except Fault as fault:
                faults.append(fault)
        return sorted(filter(self.is_new, faults), key=lambda fault: fault.ends_history)

    def apply(self, kind):
        for fault in self.faults_of(kind):
            self.report(fault)

    def settle(self, kind):
        """Waits for a moment without faults. A passing fault beside a lasting one does not count."""
        looks = []

        def is_quiet():
            looks.append(self.faults_of(kind))
            return not looks[-1]

        if not wait_while_draining(is_quiet, lambda: sum(fault.backlog for fault in looks[-1])):
            last = self.faults_of(kind)
            earlier = {fault.what for fault in looks[-1]}
            for fault in [fault for fault in last if fault.what in earlier] or last:
                self.report(fault)

    def compare_settings(self, meant):
        before = self.settings
        self.settings = {name: value for read in self.w.hooks("settings") for name, value in read(self.w).items()}
        said = " ".join(result.said for _, _, result in self.w.shell.orders).lower()
        for name in sorted(before.keys() & self.settings.keys()):
            known = name.split()[-1].replace("_", " ") in said or any(fnmatch.fnmatch(name, pattern) for pattern in meant)
            if before[name] != self.settings[name] and not known:
                self.report(Fault(Rule.APART, f"the setting '{name}' changes in silence",
                                  f"from {before[name]} to {self.settings[name]}", self.outcome.lines[-1].split()[0]))

    def check(self, meant=()):
        self.w.note_failures()
        self.w.steer_balancers()
        self.settle("watch")
        if self.w.must_serve:
            self.compare_settings(meant)
            self.settle("soon")
            self.settle("soon")  # the work of one subject may have made work for another
            self.apply("check")

    def act(self, step, arguments, again):
        shell = self.w.shell
        need(step.in_outage or self.w.must_serve)
        earlier, shell.orders = shell.orders, []
        try:
            step.act(self.w, **arguments)
        except NotNow:
            shell.orders = earlier
            # The operator repeats a command that has done its work. It may fail, but does no harm.
            server, command, _ = need(again and earlier)[-1]
            server.order(command, may_fail=True)
        else:
            assert not step.commands or any(line.startswith(step.commands) for _, line, _ in shell.orders), step

    def take(self, line):
        """Returns whether the step was possible."""
        lines, transcript = self.outcome.lines, self.w.shell.transcript
        if line == AGAIN and (len(lines) == 1 or lines[-1] == AGAIN):
            return False
        (name,), given = parse(lines[-1] if line == AGAIN else line)
        step = STEPS[name]
        arguments = {name: values[0] for name, values in step.choices.items()} | given
        lines.append(line)
        transcript.append(f"# {line}")
        try:
            self.act(step, arguments, line == AGAIN)
        except NotNow:
            assert transcript.pop() == f"# {lines.pop()}", f"{name} has acted before its precondition"
            return False
        except Fault as fault:
            self.report(fault)
        self.check([pattern.format(**arguments) for pattern in step.changes])
        return True

    def draw(self, dice):
        names = [name for name, step in STEPS.items()
                 if step.subject in self.w.subjects and (step.weight > 1 or dice.random() > LEFT_OUT_SHARE)]
        for name in dice.choices(names, [STEPS[name].weight for name in names], k=20 * max(LENGTH, self.length)):
            choices = STEPS[name].choices
            lines = [spell([name], dict(zip(choices, values))) for values in itertools.product(*choices.values())]
            dice.shuffle(lines)
            if any(map(self.take, lines)) and dice.random() < AGAIN_SHARE:
                self.take(AGAIN)
            if len(self.outcome.lines) > self.length:
                return

    def replay(self, steps):
        try:
            for line in steps:
                self.take(line)
        finally:
            self.outcome.replayed = len(self.outcome.lines) - 1

    def play(self, steps, dice):
        try:
            self.w.begin()
            self.check()
            self.replay(steps)
            if dice:
                self.draw(dice)
            self.take("mend")
            self.apply("at_end")
        except Fault as fault:
            self.report(fault)


def run(lines, dice=None, until=None, length=LENGTH):
    """Runs the history @lines, and goes on at random if it has @dice. It ends early at the fault
    @until. The calling process serves no other history, because it gets mounts of its own."""
    os.setsid()  # Ctrl-C reaches only the search, which then ends each history in good order
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="model.") as folder, Shell() as shell:
        os.chdir(folder)
        os.umask(0o077)
        if ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0:
            shell.run("mount --make-rprivate /", quiet=True)
        history = Run(shell, lines[0], until, length)
        try:
            history.play(lines[1:], dice)
        except Over:
            pass
        except Exception:
            history.outcome.error = traceback.format_exc()
    history.outcome.seconds = time.monotonic() - began
    return history.outcome


def shrink(lines, attempt):
    """Drops ever smaller runs of steps. `attempt(lines)` returns the lines that led to the same
    fault, or None."""
    size = len(lines) // 2
    while size:
        before, end = len(lines), len(lines)
        while end > 1:
            start = max(1, end - size)
            shorter = attempt(lines[:start] + lines[end:])
            if shorter and len(shorter) < len(lines):
                lines = shorter
            end = min(start, len(lines))
        if size > 1 or len(lines) == before:
            size //= 2
    return lines
