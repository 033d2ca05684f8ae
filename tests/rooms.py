#!/usr/bin/env python3
"""Check the order of the rooms of a folder. usage: rooms.py FOLDER...

A room is a folder in a folder. Rooms may include the headers that stand at the
top, and each other, in one direction only, also by way of others: a header at the
top may include a room that includes none of those headers. Where a room has rooms
of its own, the same holds among them, and from outside they count as that room.

In the folders of ORDERED, a room may include only rooms that stand above it in the
map of ARCHITECTURE.md. The map must have every room.

The files in meta/tables stand together by subject, but depend on each other by
layer. Each counts as part of the room that has the shared code of its layer.
"""
import collections
import glob
import os
import re
import sys

TOP_HEADERS = "its top-level headers"
MAP = "docs/internals/ARCHITECTURE.md"
ORDERED = ("store", "cli")
TABLES = "meta/tables"


def room_of(path: str, folder: str) -> str:
    """The room of @folder whose rules a file obeys, or @folder for a file at its top."""
    if not path.startswith(f"{TABLES}/"):
        return "/".join(os.path.dirname(path).split("/")[:folder.count("/") + 2])
    layer = os.path.basename(path).split("_")[0]
    return {"apply": "meta/apply", "meta": "meta/read"}.get(layer, "meta/command")


def read_includes(folder: str) -> dict[str, dict[str, str]]:
    """For each room the rooms that it includes, with an example."""
    uses: dict[str, dict[str, str]] = collections.defaultdict(dict)
    for path in glob.glob(f"{folder}/**/*.[ch]", recursive=True):
        room = room_of(path, folder)
        if room == folder:
            if path.endswith(".c"):
                continue  # it may use every room, and no room uses it
            room = TOP_HEADERS
        with open(path, encoding="utf-8") as file:
            for header in re.findall(r'#include "([^"]+)"', file.read()):
                other = room_of(header, folder)
                if header.startswith(f"{folder}/") and other != room:
                    uses[room].setdefault(
                        TOP_HEADERS if other == folder else other,
                        f"{path} includes {header}")
    return uses


def find_circle(uses: dict[str, dict[str, str]]) -> list[str]:
    """The rooms of a circle, the first one again at the end; or nothing."""
    done: set[str] = set()

    def walk(room: str, path: list[str]) -> list[str]:
        if room in path:
            return path[path.index(room):] + [room]
        if room not in done:
            done.add(room)
            for other in uses.get(room, {}):
                circle = walk(other, path + [room])
                if circle:
                    return circle
        return []

    for room in list(uses):
        circle = walk(room, [])
        if circle:
            return circle
    return []


def mapped_rooms(folder: str) -> list[str]:
    with open(MAP, encoding="utf-8") as file:
        lines = re.search(rf"^    {folder}/ .*\n((?:      .*\n)*)", file.read(), re.M)
    assert lines, f"{MAP} lacks {folder}/"
    return [f"{folder}/{room}" for room in re.findall(r"^      ([\w-]+)/", lines[1], re.M)]


def against_the_map(folder: str, uses: dict[str, dict[str, str]]) -> list[str]:
    order = mapped_rooms(folder)
    rooms = {path.rstrip("/") for path in glob.glob(f"{folder}/*/")}
    return ([f"{room}: is either in the tree or in the map of {MAP}, but not in both"
             for room in sorted(rooms ^ set(order))] +
            [f"{example}, but {other} stands below {room} in {MAP}"
             for i, room in enumerate(order) for other, example in uses[room].items()
             if other in order[i:]])


def divided(folders: list[str]) -> list[str]:
    """Those of @folders and of their rooms that have rooms."""
    return [path for folder in folders for path, rooms, _ in os.walk(folder) if rooms and path != TABLES]


def main() -> int:
    bad = 0
    for folder in divided(sys.argv[1:]):
        uses = read_includes(folder)
        uses[TOP_HEADERS].pop(TOP_HEADERS, None)
        circle = find_circle(uses)
        if circle:
            bad = 1
            print(f"{folder}: its rooms include each other in a circle:")
            for room, other in zip(circle, circle[1:]):
                print(f"  {uses[room][other]}")
        for fault in against_the_map(folder, uses) if folder in ORDERED else []:
            bad = 1
            print(fault)
    return bad


if __name__ == "__main__":
    sys.exit(main())
