"""The commands of godwit and their subcommands, as its help shows them."""
import functools
import itertools
import re

from rig.server import run_godwit


@functools.cache
def helps():
    """The help text of each command."""
    names = re.findall(r"^  (\w+)  ", run_godwit("help").stdout, re.M)
    return {name: run_godwit(name, "--help").stdout for name in names}


def forms(name):
    """Each sequence of subcommands in the usage lines of @name, such as ("target", "add")."""
    found = set()
    for usage in re.findall(rf"^ *(?:usage|or): godwit {name} (?!\.)(.*)", helps()[name], re.M):
        words = itertools.takewhile(lambda word: re.fullmatch(r"(?!options|-)[a-z|-]+", word),
                                    (word.strip("[]") for word in usage.split()))
        found |= set(itertools.product(*(word.split("|") for word in words)))
    return found or {()}
