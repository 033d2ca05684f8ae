"""The interface of the programs as a set of lines, each of which names one thing that a
script or a dashboard may rely on:

    command godwit key rotate
    flag godwit key --old-for
    metric godwit_drive_up gauge             label godwit_drive_up drive
    route GET /-/explain                     parameter GET /-/explain bucket
    json one: status: .catalogue.term number

The running programs are those of released.py. A line of the last release may be gone only if the
changelog names what it is about, in backticks and in a section of a later version. A parameter,
a label or a JSON member needs its route, metric or command in the same item.
"""
import functools
import json
import os
import pathlib
import re
import time
from collections.abc import Iterator
from typing import Any

import yaml

from rig import ROOT
from rig import server as server_module
from rig.releases import changelog
from rig.releases.release import LAST
from rig.releases.released import GOLDEN, MEMBERS, Estate, unpacked
from rig.util import eventually, run

# Commands that are run with --json, by the program format that they are about, and by server.
QUESTIONS = {8: {
    "one": [
        "status", "clock", "job ls", "usage", "limit ls", "class ls", "bucket show packed",
        "explain s3://plain/large", "explain s3://small/0", "explain s3://tiers/remote",
        "explain --lost s3://plain", "find s3://plain size>0", "account ls", "user ls",
        "user list", "key rotate SPAREKEY0001", "key ls", "key list lab", "key add lab --expires 1d",
        "group ls", "provider ls", "kms ls", "kms root", "event ls",
        "erase ls", "erase show 1", "erase s3://plain --recursive --dry-run", "audit ls",
        "audit level", "policy show records", "policy explain s3://records/ledger",
        "policy dry-run records.json", "remote ls", "link ls", "move status far", "edge ls",
        "edge groups", "edge show probe", "edge update --group field",
        "edge enroll spare --group field"],
    "c1": ["status", "clock", "node list", "drive list", "site ls", "usage",
           "explain s3://spread/large", "bench put --duration 20ms --concurrency 1"],
}, 9: {
    "one": [
        "version", "help", "ls", "ls s3://plain --summary", "ls s3://linked --versions",
        "ls s3://sensors", "stat s3://plain/large", "cat s3://plain/1", "du s3://plain",
        "share s3://plain/1", "bucket ls", "mb asked", "cp records.json s3://asked/a",
        "mv s3://asked/a s3://asked/b", "sync s3://pages s3://asked/c", "rm s3://asked --recursive",
        "rb asked", "account kind", "access who s3://lab/result",
        "access can lab/ada s3:GetObject s3://lab/result", "event refused team",
        "catalogue follow", "link check linked", "class check VAULT", "audit verify",
        "receipt get 1", "receipt key", "edge send --group cams", "edge show camera",
        "readings --identity owner.key s3://sensors/field/probe/heat/",
        "support"],
    "far": ["remote ls"],
    "c1": ["token add", "token ls"],
}, 10: {
    "one": ["status --ready", "apply store.json --check", "apply store.json", "remote accept far",
            "explain --lost --heal s3://linked", "diagnose --data one"],
    "drill": ["catalogue rehearse", "kms root confirm", "catalogue resume",
              "diagnose --data lost --drive drill/drives/0 --drive drill/drives/1"],
}, 11: {
    "one": ["edge show meter", "erase show 2", "receipt get 3"],
}, 12: {
    "one": ["edge show car", "edge fetches car", "edge fetches --group cars", "edge fetch car --since 1h",
            "edge fetch --group cars --since 1h", "erase show 5", "receipt get 5",
            "explain s3://tiers/joined", "provider sign-out corp --user left"],
    "worn": ["status"],
}, 13: {
    "one": ["job run janitor", "job run janitor --wait"],
    "plant": ["move status far", "policy explain s3://files/ruled", "edge show logger"],
}, 14: {
    "heir": ["move all worn --check", "move verify worn.proof", "job run prover --wait", "erase show 1", "link ls",
             "bench warp --size 1KiB --parallel 1 --objects 20 --requests 100 --duration 60s"],
}}
SIMULATION = "simulate --zones 3 --nodes 1 --drives 2 --years 1 --json"
TWINS = {"ls": "list", "rm": "remove", "add": "create"}
TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number",
         float: "number"}
RECORD = GOLDEN / f"interface-{LAST.name}.txt"
OPENAPI = GOLDEN / f"openapi-{LAST.name}.yaml"


def _flags(program: str, text: str) -> Iterator[str]:
    for negation, name in re.findall(r"^  --(\[no-\])?([\w-]+)", text, re.M):
        yield f"flag {program} --{name}"
        if negation:
            yield f"flag {program} --no-{name}"
    for letter in re.findall(r"\s(-\w)\s+for\s+short", text):
        yield f"flag {program} {letter}"


def _takes(name: str, verb: str) -> bool:
    """Does the command get as far as its work? Its server is never there."""
    data = [] if name == "identity" else ["--data", os.devnull]
    tries = (run(server_module.GODWIT, name, verb, *rest, *data, check=False)
             for rest in ([], ["name"]))
    return any(done.returncode == 0 or f"{os.devnull}/control" in done.stdout for done in tries)


def command_line(estate: Estate) -> Iterator[str]:
    """What the programs' help lists, and the other spellings of its verbs that work."""
    for name in re.findall(r"^  (\w+)  ", run(server_module.GODWIT, "help").stdout, re.M):
        text = run(server_module.GODWIT, name, "--help", check=False).stdout
        yield f"command godwit {name}"
        yield from _flags(f"godwit {name}", text)
        for usage in re.findall(rf"^ *(?:usage|or): godwit {name} (.*)", text, re.M):
            for word in re.split(r"[][| ]+", re.sub(r"\[options.*?]|\(the same as .*", "", usage)):
                if re.fullmatch(r"[a-z][a-z-]*", word):
                    yield f"command godwit {name} {word}"
                    if word in TWINS and _takes(name, TWINS[word]):
                        yield f"command godwit {name} {TWINS[word]}"
    text = run(estate.edge, "--help").stdout
    yield from (f"command godwit-edge {name}" for name in re.findall(r"^  (\w+)  ", text, re.M))
    yield from _flags("godwit-edge", text)


@functools.cache
def _parsed(openapi: str) -> Any:
    return yaml.load(openapi, getattr(yaml, "CSafeLoader", yaml.SafeLoader))


def routes(openapi: str) -> Iterator[str]:
    """test_openapi.py checks that the document has the routes that are served."""
    document = _parsed(openapi)
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            yield f"route {method.upper()} {path}"
            for parameter in operation.get("parameters", ()):
                if "$ref" in parameter:
                    parameter = document["components"]["parameters"][
                        parameter["$ref"].rpartition("/")[2]]
                yield f"parameter {method.upper()} {path} {parameter['name']}"


def metrics(estate: Estate) -> Iterator[str]:
    pages = [estate.raw(name).request("GET", path="/-/metrics") for name in ("one", *MEMBERS)]
    text = b"".join(page.body for page in [*pages, estate.to_agent("GET", "/-/metrics")]).decode()
    yield from (f"metric {line}" for line in re.findall(r"^# TYPE (.*)", text, re.M))
    for name, labels in re.findall(r"^(\w+)(?:\{(.*)\})? ", text, re.M):
        yield f"series {name}"
        yield from (f"label {name} {label}" for label in re.findall(r'(\w+)="[^"]*"', labels))


def counter_names(estate: Estate) -> Iterator[str]:
    """Some counters appear only after a rare event, so their names are read from the
    programs' files."""
    for path in server_module.GODWIT, estate.edge:
        for name in re.findall(rb"(godwit_\w+_total)(?=\0)", pathlib.Path(path).read_bytes()):
            yield f"counter {name.decode()}"


def _members(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, list):
        for item in value:
            yield from _members(item, path + "[]")
    elif isinstance(value, dict):
        for name, member in value.items():
            yield f"{path}.{name}" + ("" if member is None else f" {TYPES[type(member)]}")
            yield from _members(member, f"{path}.{name}")


def _json(question: str, text: str) -> Iterator[str]:
    """@text is one document, or one on each line. Anything else has no members."""
    while text := text.lstrip():
        try:
            value, end = json.JSONDecoder().raw_decode(text)
        except ValueError:
            return
        yield from _members(value, f"json {question}: ")
        text = text[end:]


def answers(estate: Estate, openapi: str, only: set[str] | None = None) -> Iterator[str]:
    """The members in the answers to QUESTIONS, and to each GET of the admin API. With @only, it asks
    just the questions that give those lines."""
    def is_wanted(question: str) -> bool:
        return only is None or any(line.startswith(f"json {question}: ") for line in only)

    paths = [line.split()[2] for line in routes(openapi) if line.startswith("route GET")
             and line != "route GET /-/trace"]  # That one waits for requests.
    for questions in QUESTIONS.values():
        for name, lines in questions.items():
            for line in lines:
                if is_wanted(f"{name}: {line}"):
                    yield from _json(f"{name}: {line}", estate.attempt(name, line + " --json").stdout)
    for path in (path for path in paths if is_wanted(f"GET {path}")):
        reply = estate.raw("c1" if path == "/-/tokens" else "one").request(
            "GET", path=path, query={"detail": ""} if path == "/-/health" else {})
        if reply.status == 200 and "json" in reply.headers.get("content-type", ""):
            yield from _json(f"GET {path}", reply.body.decode())
    if is_wanted("simulate"):
        yield from _json("simulate", estate.cli("one", SIMULATION))
    if is_wanted("godwit-edge status"):
        yield from _json("godwit-edge status", estate.device("status --json"))


def start(estate: Estate) -> None:
    estate.start(*estate.servers)
    estate.start_agent()
    estate.device("flush")
    eventually(lambda: estate.attempt("c1", "status").returncode == 0, timeout=120)


def observe(estate: Estate, openapi: str) -> set[str]:
    """Call start() first. @openapi is the text of docs/openapi.yaml."""
    return _also_untyped({*command_line(estate), *routes(openapi), *answers(estate, openapi),
                          *metrics(estate), *counter_names(estate)})


def _also_untyped(lines: set[str]) -> set[str]:
    """A member that was null in the record may have any type."""
    return lines | {line.rpartition(" ")[0] for line in lines
                    if line.startswith("json") and line.rpartition(" ")[2] in TYPES.values()}


def check(folder: pathlib.Path) -> None:
    """Asserts that the present programs have every line of the record, unless the changelog names it."""
    promised, announced = set(RECORD.read_text().splitlines()), changelog.announced()
    assert len(promised) > 3000
    with unpacked(LAST, folder) as estate:
        start(estate)
        openapi = (ROOT / "docs/openapi.yaml").read_text()
        present = observe(estate, openapi)
        # Some metrics and members appear only once a background job has run.
        end = time.monotonic() + 60
        while (missing := changelog.unannounced(promised, present, announced)) and time.monotonic() < end:
            time.sleep(1)
            present |= _also_untyped({*answers(estate, openapi, missing), *metrics(estate)})
    assert not missing, "\n".join(["These are gone, and CHANGELOG.md does not name them:", *sorted(missing)])
