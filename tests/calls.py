#!/usr/bin/env python3
"""Refuse calls between folders that the MAY_* lines of the Makefile do not allow.

usage: calls.py BUILD

layers.sh reads the includes, but a header of an allowed folder may declare what a
forbidden one defines. So this reads the compiled files in BUILD.
"""
import os
import re
import subprocess
import sys


def symbols(build: str, folder: str, *options: str) -> list[tuple[str, str]]:
    """Each source file of @folder with each of its symbols that nm's @options choose."""
    sources = [os.path.join(above, name) for above, _, names in os.walk(folder)
               for name in names if name.endswith(".c")]
    listed = subprocess.run(["nm", "-APg", *options, *(path[:-1] + "o" for path in sources)],
                            cwd=build, check=True, capture_output=True, text=True).stdout
    return [(f"{path}.c", name) for path, name in re.findall(r"^(\S+)\.o: (\S+)", listed, re.M)]


def main() -> int:
    with open("Makefile", encoding="utf-8") as file:
        may = {folder: {folder, *others.split()}
               for folder, others in re.findall(r"^MAY_(\S+) :=(.*)", file.read(), re.M)}
    homes: dict[str, set[str]] = {}
    for folder in may:
        for _, name in symbols(sys.argv[1], folder, "--defined-only"):
            homes.setdefault(name, set()).add(folder)
    refused = [f"{path}: uses {name}, but {folder} may not use {min(homes[name])}"
               for folder, allowed in may.items()
               for path, name in symbols(sys.argv[1], folder, "--undefined-only")
               if name in homes and not homes[name] & allowed]
    for line in refused:
        print(line)
    return 1 if refused else 0


if __name__ == "__main__":
    sys.exit(main())
