"""What users expect, and how a module of subjects/ declares its steps and checks."""
import collections
import dataclasses
import enum
import math
import os
import time
from collections.abc import Callable

# Only a history with a fault waits this long: the others go on at the first good answer.
PATIENCE_S = float(os.environ.get("MODEL_PATIENCE", 90))


class Rule(enum.Enum):
    KEPT = "What was acknowledged is there, was knowingly removed, or is named as a conflict."
    FINAL = "Nothing erased or revoked comes back, and nothing locked goes."
    TRUE = "Each claim is true when it is made."
    CALM = "After a harmless step nothing is refused, backlogs drain and alarms end."
    APART = "Changing one setting changes no other in silence."
    ADVICE = "Following an error's advice ends the error."


@dataclasses.dataclass
class Fault(Exception):
    """A broken rule. A step raises it and a check yields it. @what is the same in every history
    with this fault. @about names the thing, for which a history reports it only once.
    @backlog counts the work that the store must do before a passing fault ends."""
    rule: Rule
    what: str
    detail: object = ""
    about: str = ""
    ends_history: bool = False
    backlog: int = 0


class NotNow(Exception):
    """The step makes no sense in this state."""


def need(condition):
    """States a step's precondition, before the step does anything. Returns its argument."""
    if not condition:
        raise NotNow
    return condition


def wait_for(answer):
    """Returns the first true result of @answer, or its last one when patience runs out."""
    began = time.monotonic()
    while not (result := answer()) and (waited := time.monotonic() - began) < PATIENCE_S:
        time.sleep(0.05 + waited / 3)
    return result


def wait_while_draining(answer, backlog):
    """As wait_for, but patience lasts for as long as @backlog() shrinks, because its speed depends on the machine."""
    least = math.inf
    while not (result := wait_for(answer)) and 0 < (left := backlog()) < least:
        least = left
    return result


@dataclasses.dataclass
class Scope:
    """A subject's module may have one as SCOPE. Without it, the subject meets all others, in every
    setting. A trait is a subject or a value, such as "peer=minio". Spaces separate several names."""
    # The subjects that every history with this one has too. Their hooks run first.
    requires: str = ""
    # The values of each setting. Histories that do not name a value get the first.
    settings: dict = dataclasses.field(default_factory=dict)
    # For a trait, what it needs of this machine, as peers.lacking() names it.
    needs: dict = dataclasses.field(default_factory=dict)
    # For "TRAITS with TRAITS", why none on the left makes sense with any on the right.
    excused: dict = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Step:
    act: Callable
    subject: str
    choices: dict
    commands: tuple
    changes: tuple
    weight: float
    in_outage: bool


STEPS = {}
HOOKS = collections.defaultdict(list)  # by kind and subject


def subject_of(function):
    return function.__module__.rpartition(".")[2]


def step(*commands, changes=(), weight=1, in_outage=False, **choices):
    """Declares one ordinary action, whose arguments are drawn from @choices. It runs at least one
    of the @commands. @changes has patterns of the settings that it is meant to change, in which
    {NAME} is an argument. With @in_outage it is also drawn while the store cannot serve."""
    def declare(act):
        assert act.__name__ not in STEPS, act
        STEPS[act.__name__] = Step(act, subject_of(act), choices, commands, changes, weight, in_outage)
        return act
    return declare


def _hook(kind):
    def declare(function):
        HOOKS[kind, subject_of(function)].append(function)
        return function
    return declare


prepare = _hook("prepare")  # gets each new server before its first start
begin = _hook("begin")      # runs before the first step
watch = _hook("watch")      # yields faults after each step, which count only if they last
soon = _hook("soon")        # the same, but not during an outage
check = _hook("check")      # runs after those two, and its faults count at once
at_end = _hook("at_end")    # as check, but only after the last step, when all troubles are mended
settings = _hook("settings")  # returns settings by their names, for the rule APART
remember = _hook("remember")  # returns a copy of the subject's state, when a backup is made
restored = _hook("restored")  # gets that copy, or None, when the store and the ledger have gone back
# It gets the server and the command before any step runs one. It may return a function, which gets the result.
observe = _hook("observe")
