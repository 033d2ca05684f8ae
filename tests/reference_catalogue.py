"""Describes the catalogue's commands and schema for tests/reference.py: a page of the manual, and
a record of every field and column, in which any change of a format shows.

A small C program includes the tables that the server is built from, and prints them. So the
compiler works out each limit, and SQLite, which runs the schema's steps, says what they create.
Whatever this module does not understand raises an error.
"""
import contextlib
import ctypes
import json
import pathlib
import re
import sqlite3
import subprocess
import tempfile
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
Row = dict[str, Any]

# Prints one JSON object for each line. The options and the schema are static, so it includes
# their sources.
PRINTER = r"""
#include <stdio.h>

#include "meta/command/command_options.c"
#include "meta/db/meta_schema.c"

static const char *kind_name(enum field_kind kind)
{
#define KIND(name) case FIELD_IS_##name: return #name;
    switch (kind) { /* -Werror=switch finds a new kind */
        KIND(END) KIND(NUMBER) KIND(TEXT) KIND(BLOB) KIND(REST) KIND(ID) KIND(DIGEST)
        KIND(ARRAY) KIND(STRUCT) KIND(ITEMS) KIND(IF) KIND(WHOLE)
    }
    return "?";
}

static void print_fields(const struct field *list)
{
    printf("\"list\":\"%p\",\"fields\":[", (const void *)list);
    for (const struct field *f = list; f->kind != FIELD_IS_END; f++) {
        printf("%s{\"kind\":\"%s\",\"name\":\"%s\",\"size\":%zu,\"width\":%zu,"
               "\"min\":%llu,\"max\":%llu,\"optional\":%d", f == list ? "" : ",",
               kind_name(f->kind), f->name, f->size, f->width, (unsigned long long)f->min,
               (unsigned long long)f->max, f->optional);
        if (f->fields != NULL) {
            printf(",");
            print_fields(f->fields());
        }
        printf("}");
    }
    printf("]");
}

int main(void)
{
#define X(name, number, format, of, ...) \
    printf("{\"is\":\"command\",\"name\":\"%s\",\"number\":%d,\"format\":%d,\"struct\":\"%s\",", \
           #name, number, format, #of); \
    print_fields(command_##of##_fields()); \
    printf("}\n");
    COMMAND_TABLE(X)
#undef X
#define X(name, number) printf("{\"is\":\"config\",\"name\":\"%s\",\"number\":%d}\n", #name, number);
    META_CONFIG_TABLE(X)
    for (const struct option *o = options; o < options_end; o++) {
        printf("{\"is\":\"option\",\"name\":\"%s\",\"number\":%d,\"format\":%u,\"only\":[",
               o->name, o->number, o->format);
        for (size_t i = 0; i < sizeof o->only / sizeof *o->only && o->only[i] != 0; i++) {
            printf("%s%d", i == 0 ? "" : ",", o->only[i]);
        }
        printf("],");
        print_fields(o->fields);
        printf("}\n");
    }
    for (int format = 0; format < DB_FORMAT; format++) {
        for (int n = 0; meta_sql_step(format, n) != NULL; n++) {
            printf("{\"is\":\"step\",\"format\":%d,\"sql\":\"%s\"}\n", format + 1,
                   meta_sql_step(format, n));
        }
    }
    return 0;
}
"""

PAGE = """\
# The catalogue's commands and tables

{made}

The source declares both in tables. [A record](../../{record}) spells out every field, limit, column and index,
and a test fails if it differs from the source. What a release has written must never change.
[The page of disk formats](DISK.md#entries-and-commands) gives the encoding and the meanings.

## Commands

[meta/command/command_table.h](../../meta/command/command_table.h) gives each command's number, its struct, and the first program format that knew it.
The structs are in `meta/tables/*/command_*.h`. The comment above each says what the command does, and the FIELD_LIST below it gives
the order and limits of its fields. [Options](DISK.md#options) may follow them.

## Tables

[meta/db/meta_schema.c](../../meta/db/meta_schema.c) has the SQL of each database format. SQLite's `.schema` prints it for any `catalogue.db`.

| database format | tables that it adds |
|---|---|
{tables}"""

RECORD_PATH = "tests/e2e/project/catalogue_formats.txt"
RECORD = """\
Made by tests/reference.py. docs/internals/DISK.md gives the encoding.

COMMANDS. The fields stand in the order of the log. Brackets give the range of a number, the length
of a text or blob in bytes, or the count of a list's items. u63 is a u64 below 2^63.

| type | command | program format | fields |
{commands}
OPTIONS.

| number | option | program format | fields | only in |
{options}
KINDS OF BUCKET CONFIGURATION.

{configs}

TABLES. All are STRICT. A column is an INTEGER unless it names another type, and is NOT NULL unless
it says "or NULL". A column or index that came later has its own format in brackets.

| table | database format | columns | indexes |
{tables}"""


def run(*argv: str | pathlib.Path) -> str:
    return subprocess.run(argv, check=True, text=True, stdout=subprocess.PIPE).stdout


def printed_rows() -> list[Row]:
    """The tables point to functions that the printer never calls, so those get stubs."""
    libc = ctypes.CDLL("libc.so.6")
    with tempfile.TemporaryDirectory() as name:
        source, compiled, stubs, program = (pathlib.Path(name, file) for file in
                                            ("print.c", "print.o", "stubs.c", "print"))
        source.write_text(PRINTER, encoding="utf-8")
        run("gcc", "-std=c23", "-D_GNU_SOURCE", "-Werror=switch", f"-I{ROOT}", "-c", source,
            "-o", compiled)
        missing = [symbol for symbol in run("nm", "-uj", compiled).split()
                   if not symbol.startswith("_") and not hasattr(libc, symbol)]
        stubs.write_text("".join(f"void {symbol}(void) {{ __builtin_trap(); }}\n"
                                 for symbol in missing), encoding="utf-8")
        run("gcc", compiled, stubs, "-o", program)
        return [json.loads(line) for line in run(program).splitlines()]


def number_text(n: int) -> str:
    """Large limits lie at, or just below, a power of two."""
    for less in (0, 1, 2):
        if n > 1 << 19 and (n + less).bit_count() == 1:
            return f"2^{(n + less).bit_length() - 1}" + (f"-{less}" if less else "")
    return str(n)


def range_text(field: Row) -> str:
    low, high = number_text(field["min"]), number_text(field["max"])
    return f"[{low}]" if low == high else f"[{low}..{high}]"


def field_text(field: Row, commands: dict[str, str]) -> str:
    name = f"`{field['name']}`"
    match field["kind"]:
        case "NUMBER":
            bits = field["width"] * 8
            short = {(0, 2 ** bits - 1): f"u{bits}", (0, 2 ** 63 - 1): "u63"}
            whole = short.get((field["min"], field["max"]))
            return f"{whole} {name}" if whole else f"u{bits} {name} {range_text(field)}"
        case "TEXT" | "BLOB" | "REST":
            return (f"{field['kind'].lower()} {name} {range_text(field)}" +
                    (" or none" if field["optional"] else ""))
        case "ID":
            return f"{field['max']} bytes {name}"
        case "ARRAY":
            return f"{field['size']} bytes {name}"
        case "DIGEST":
            return f"blob {name} [{'0 or ' if field['optional'] else ''}{field['max']}]"
        case "STRUCT":
            return f"{name} ({fields_text(field, commands)})"
        case "ITEMS":
            return f"list {name} {range_text(field)} of ({fields_text(field, commands)})"
    raise ValueError(f"a field of an unknown kind: {field}")


def fields_text(row: Row, commands: dict[str, str]) -> str:
    """@commands names the command that has already shown a list, by the list's address."""
    if row["list"] in commands:
        return f"as {commands[row['list']]}"
    texts, condition = [], ""
    for field in row["fields"]:
        if field["kind"] == "IF":
            condition = f" if `{field['name']}` is {field['min']}"
        elif field["kind"] != "WHOLE":  # which takes no room in the log
            texts.append(field_text(field, commands) + condition)
            condition = ""
    return ", ".join(texts) or "none"


def command_lines(rows: list[Row]) -> str:
    shown: dict[str, str] = {}
    lines = ""
    for row in sorted(rows, key=lambda row: row["number"]):
        lines += (f"| {row['number']} | {row['name']} | "
                  f"{row['format']} | {fields_text(row, shown)} |\n")
        shown.setdefault(row["list"], row["name"])
    return lines


def option_lines(rows: list[Row], commands: list[Row]) -> str:
    names = {command["number"]: command["name"] for command in commands}
    return "".join(f"| {row['number']} | {row['name']} | {row['format']} | {fields_text(row, {})} | "
                   f"{', '.join(names[number] for number in row['only'])} |\n" for row in rows)


def understood(pattern: str, sql: str) -> re.Match[str]:
    found = re.fullmatch(pattern, sql)
    if not found:
        raise ValueError(f"SQL of an unknown form: {sql}")
    return found


def schema(steps: list[Row]) -> list[tuple[str, str, str, dict[str, int]]]:
    """The name, table and SQL of each table and index, and the formats that added it ("") and
    each of its columns."""
    since: dict[str, dict[str, int]] = {}
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        for step in steps:
            db.executescript(step["sql"])
            made = db.execute("SELECT name, tbl_name, sql FROM sqlite_schema"
                              " WHERE name NOT GLOB 'sqlite_*' ORDER BY name").fetchall()
            for name, _, _ in made:
                columns = db.execute("SELECT name FROM pragma_table_info(?)", [name])
                for part in ("", *(column for column, in columns)):
                    since.setdefault(name, {}).setdefault(part, step["format"])
    return [(name, table, " ".join(sql.split()), since[name]) for name, table, sql in made]


def later(format_of_part: int, format_of_table: int) -> str:
    return f" [{format_of_part}]" if format_of_part != format_of_table else ""


def columns_text(sql: str, since: dict[str, int]) -> str:
    body, key, rowid = understood(r"CREATE TABLE \w+ \((.*?)(?:, (PRIMARY KEY \([\w, ]+\)))?\)"
                                  r" STRICT(?:, (WITHOUT ROWID))?", sql).groups()
    texts = []
    for column in body.split(","):
        name, kind, rest = understood(r"(\w+) (INTEGER|TEXT|BLOB)(.*)", column.strip()).groups()
        nullable = "NOT NULL" not in rest and "PRIMARY KEY" not in rest
        texts.append(f"`{name}`{'' if kind == 'INTEGER' else ' ' + kind}"
                     f"{' or NULL' if nullable else ''}{rest.replace(' NOT NULL', '')}"
                     f"{later(since[name], since[''])}")
    return "; ".join(filter(None, [", ".join(texts), key, rowid]))


def index_text(sql: str) -> str:
    unique, name, rest = understood(r"CREATE( UNIQUE)? INDEX (\w+) ON \w+ ([^|]*)", sql).groups()
    return f"`{name}`{unique or ''} `{rest}`"


def table_lines(steps: list[Row]) -> str:
    made = schema(steps)
    lines = ""
    for name, table, sql, since in made:
        if name == table:
            indexes = [index_text(text) + later(added[""], since[""])
                       for other, of, text, added in made if of == table and other != table]
            lines += (f"| `{name}` | {since['']} | {columns_text(sql, since)} | "
                      f"{', '.join(indexes)} |\n")
    return lines


def format_lines(steps: list[Row]) -> str:
    added: dict[int, list[str]] = {}
    for name, table, _, since in schema(steps):
        if name == table:
            added.setdefault(since[""], []).append(f"`{name}`")
    return "".join(f"| {number} | {', '.join(names)} |\n" for number, names in sorted(added.items()))


def files(made: str) -> dict[str, str]:
    """The texts of the page and of the record, by their paths."""
    rows: dict[str, list[Row]] = {"command": [], "option": [], "config": [], "step": []}
    for row in printed_rows():
        rows[row["is"]].append(row)
    record = RECORD.format(
        commands=command_lines(rows["command"]),
        options=option_lines(rows["option"], rows["command"]),
        configs=", ".join(f"{row['number']} {row['name']}" for row in rows["config"]),
        tables=table_lines(rows["step"]))
    page = PAGE.format(made=made, record=RECORD_PATH, tables=format_lines(rows["step"]))
    return {"docs/internals/CATALOGUE.md": page, RECORD_PATH: record}
