"""Makes the parameters and request bodies of the admin API in docs/openapi.yaml from the routes' rows.

The rows use the constants of the source, so a small program is compiled with them, and prints them.
"""
import functools
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = "docs/openapi.yaml"
EXACT_MAX = 2**53  # a higher limit tells a reader nothing
MADE = re.compile(r"^      (?:parameters|requestBody):.*\n(?: {8}.*\n)*", re.M)
OPERATION = re.compile(r"^(      operationId: (\w+)\n(?: {6}.*\n|\n)*?)(?=      responses:)", re.M)

type Fields = dict[str, Any]


@functools.cache
def rows() -> dict[str, Fields]:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([*shlex.split(os.environ.get("CC", "gcc")), "-std=c23", "-D_GNU_SOURCE", "-I.",
                        "-o", f"{folder}/rows", "tests/reference_openapi.c",
                        *ROOT.glob("gateway/admin/*/*_inputs.c")], cwd=ROOT, check=True)
        lines = subprocess.run([f"{folder}/rows"], check=True, text=True, capture_output=True).stdout
    return {row["operation"]: row for row in map(json.loads, lines.splitlines())}


def flow(value: Any) -> str:
    """YAML on one line, with quotes only around the values."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{name}: {flow(item)}" for name, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(flow, value)) + "]"
    is_plain = isinstance(value, str) and re.fullmatch(r"(?!(?:null|true|false|yes|no|on|off)$)[a-z][\w-]*", value)
    return value if is_plain else json.dumps(value)


def stated(**fields: Any) -> Fields:
    return {name: value for name, value in fields.items() if value}


def description(field: Fields) -> str:
    def either(terms: str) -> str:
        return " or ".join(terms.split()).replace("!", "without ")

    sentences = [field["about"], field["retired"] and "It has no effect",
                 field["with"] and f"Only with {either(field['with'])}",
                 field["without"] and f"Not with {either(field['without'])}"]
    if "allows" in field:
        sentences.append(f"Nothing but {either(field['allows'])} may come with it" if field["allows"]
                         else "It must come alone")
    return ". ".join(filter(None, sentences))


def object_schema(members: list[Fields]) -> Fields:
    return {"type": "object", "additionalProperties": False,
            **stated(required=[member["name"] for member in members if member["required"]]),
            "properties": {member["name"]: schema(member) | stated(description=description(member))
                           for member in members}}


def schema(field: Fields) -> Fields:
    found = stated(type=field["type"], enum=field["words"].split())
    if field["type"] == "object":
        found = object_schema(field["members"])
    elif field["type"] == "integer":
        found |= {"minimum": field["min"],
                  **stated(maximum=field["max"] < EXACT_MAX and field["max"], default=field["otherwise"])}
    else:
        found |= stated(minLength=field["min"], maxLength=field["max"])
    if field["is_list"]:
        found = {"type": "array", "items": found}
    if field["nullable"]:
        found["type"] = [found["type"], "null"]
    return found


def parameter(field: Fields) -> Fields:
    return {"name": field["name"], "in": "query",
            **stated(required=bool(field["required"]), deprecated=bool(field["retired"]),
                     allowEmptyValue=field["type"] == "boolean" and not field["needs_value"],
                     description=description(field)),
            "schema": schema(field)}


def lines(row: Fields) -> Iterator[str]:
    if row["params"]:
        yield "parameters:"
        yield from (f"  - {flow(parameter(field))}" for field in row["params"])
    if row["document"] or row["members"]:
        yield "requestBody:"
    if row["document"]:
        yield f"  description: {flow(row['document'])}"
    if row["members"]:
        body = object_schema(row["members"])
        properties = body.pop("properties")
        yield from ("  required: true", "  content:", "    application/json:", "      schema:")
        yield from (f"        {name}: {flow(value)}" for name, value in body.items())
        yield "        properties:"
        yield from (f"          {name}: {flow(value)}" for name, value in properties.items())
    elif row["is_binary"]:
        yield "  content: {application/octet-stream: {}}"
    elif row["document"]:
        yield "  content: {application/json: {schema: {type: object}}}"


def page() -> str:
    """What precedes the responses of an operation keeps its other fields."""
    def rewritten(found: re.Match[str]) -> str:
        if found[2] not in rows():
            return found[0]
        return MADE.sub("", found[0]) + "".join(f"      {line}\n" for line in lines(rows()[found[2]]))

    return OPERATION.sub(rewritten, (ROOT / PAGE).read_text(encoding="utf-8"))
