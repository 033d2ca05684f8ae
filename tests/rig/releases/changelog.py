"""Decides whether CHANGELOG.md announces the end of a line of the interface (interface.py)."""
import re
from collections.abc import Iterator, Set

from rig import ROOT
from rig.releases.release import LAST


def _names_in_item(item: str) -> set[str]:
    names, words, owners = set(), set(), set()
    for span in re.findall(r"`([^`\n]+)`", item):
        names.add(span)
        names.update(re.findall(r"(?<![\w/-])(--?[a-z][\w-]*|/-/[\w/-]+)", span))
        owners.update(re.findall(r"/-/[\w/-]+|^godwit(?:_| |-edge )\w+", span))
        words.update(re.findall(r"[?&]([\w-]+)", span))
        if path := re.fullmatch(r"(?:[\w\[\]]*\.)*([\w-]+)(?:\[])?", span):
            words.add(path[1])
    return names | {f"{word} of {owner}" for word in words for owner in owners}


def names_in(text: str) -> set[str]:
    """Returns the names that stand in backticks in @text. Prose may have any word, so it does not count.
    Each span is a name, and so are its options and routes. Parameters, labels and JSON members are common
    words, so each is "WORD of OWNER", for the routes, commands and metrics of its own item or paragraph."""
    return {name for item in re.split(r"\n(?:\n|- )", text) for name in _names_in_item(item)}


def announced() -> set[str]:
    """Returns the names in the sections of the versions after the last release."""
    later, heading, _ = (ROOT / "CHANGELOG.md").read_text().partition(f"\n## {LAST.name}\n")
    assert heading, f"CHANGELOG.md has no section for {LAST.name}"
    return names_in(later.partition("\n## ")[2])


def _command(words: list[str], present: Set[str]) -> Iterator[str]:
    """Yields the command @words and the commands above it, as far as they are gone."""
    for count in range(2, len(words) + 1):
        if f"command {(name := ' '.join(words[:count]))}" not in present:
            yield name


def _words(line: str) -> list[str]:
    """Returns the method and route, or the command line, whose answer has the JSON member of @line."""
    return line.rpartition(": ")[0].removeprefix("json ").rpartition(": ")[2].split()


def _member(line: str, present: Set[str]) -> Iterator[str]:
    """Yields the outermost member that is gone, or else the one whose type has changed. Some answers
    have a member for each option, which goes with that option."""
    question, _, rest = line.rpartition(": ")
    steps = rest.split(" ")[0].split(".")
    match _words(line):
        case ["GET", route]:
            owner = route
        case ["godwit-edge", command, *_]:
            owner = f"godwit-edge {command}"
        case ["drive" | "node", "list"]:  # They print the whole status.
            owner = "godwit status"
        case [command, *_]:
            owner = f"godwit {command}"
    for count in range(2, len(steps) + 1):
        path = ".".join(steps[:count]).rstrip("[]")
        if f"{question}: {path}" not in present or count == len(steps):
            parent, _, name = path.rpartition(".")
            yield f"{name} of {owner}"
            if parent.endswith((".options", ".settings")):
                yield "--" + name
            return


def _question(line: str, promised: Set[str], present: Set[str]) -> Iterator[str]:
    """Yields the route, command or option without which the question of @line gets no answer."""
    words = _words(line)
    needs = [f"route {' '.join(words)}", f"command godwit {words[0]}", f"command godwit {' '.join(words[:2])}",
             *(f"flag godwit {words[0]} {word}" for word in words)]
    for need in needs:
        if need in promised and need not in present:
            yield from _names(need, promised, present)


def _names(line: str, promised: Set[str], present: Set[str]) -> Iterator[str]:
    """Yields the names that announce the end of @line: its own, and those of what it has gone with."""
    match line.split():
        case ["command", *words]:
            yield from _command(words, present)
        case ["flag", *words, flag]:
            yield flag
            if f"flag {' '.join(words)} {(positive := flag.replace('--no-', '--', 1))}" not in present:
                yield positive
            yield from _command(words, present)
        case ["route", _, path]:
            yield path
        case ["parameter", method, path, name]:
            yield f"{name} of {path}"
            if f"route {method} {path}" not in present:
                yield path
        case ["label", series, label]:
            yield from (f"{label} of {metric}" for metric in _names(f"series {series}", promised, present))
            if f"series {series}" not in present:
                yield from _names(f"series {series}", promised, present)
        case ["metric" | "series" | "counter", name, *_]:
            yield from (name, re.sub(r"_(bucket|sum|count)$", "", name))
        case ["json", *_]:
            yield from _member(line, present)
            yield from _question(line, promised, present)
        case _:
            raise ValueError(f"not a line of the interface: {line}")


def unannounced(promised: Set[str], present: Set[str], names: Set[str]) -> set[str]:
    """Returns the lines of @promised that @present lacks, and whose end none of @names announces."""
    return {line for line in promised if line not in present and names.isdisjoint(_names(line, promised, present))}
