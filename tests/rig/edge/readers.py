"""Reads tables with DuckDB, pyarrow and polars, which `make deps-readers` puts into build/."""
import json
import pathlib
import subprocess
import sys

import pytest

from rig import ROOT

BUILD = ROOT / "build"
DUCKDB = BUILD / "duckdb"
PYARROW = BUILD / "pypi" / "pyarrow"


def need(path):
    if not path.exists():
        pytest.skip(f"{path.name} is not installed: make deps-readers")
    return str(path)


def sql(query):
    """The rows of a query, as dicts."""
    done = subprocess.run([need(DUCKDB), "-init", "/dev/null", "-jsonlines", "-c", query],
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines() if line]


def parquet():
    """The module pyarrow.parquet."""
    if need(PYARROW) not in sys.path:
        sys.path.append(str(PYARROW))
    sys.modules["numpy"] = None  # pyarrow needs none, and refuses the old one that Debian may have
    import pyarrow.parquet
    return pyarrow.parquet


def polars():
    for name in "polars", "polars-runtime-32":
        if need(BUILD / "pypi" / name) not in sys.path:
            sys.path.append(str(BUILD / "pypi" / name))
    import polars
    return polars


def polars_rows(source):
    """The rows of a folder or pattern, with times in milliseconds."""
    times = polars().col("time", "received").dt.epoch("ms")
    return polars().scan_parquet(str(source)).with_columns(times).collect().to_dicts()


def arrow_rows(folder):
    """The rows of all files, with times in milliseconds."""
    rows = []
    for path in sorted(pathlib.Path(folder).glob("*.parquet")):
        table = parquet().ParquetFile(path, page_checksum_verification=True).read()
        table.validate(full=True)
        for i in 0, 1:
            assert str(table.field(i).type) == "timestamp[ms, tz=UTC]"
            table = table.set_column(i, table.field(i).name, table[i].cast("int64"))
        rows += table.to_pylist()
    return rows


def rows(folder):
    """The rows on which all readers agree, without their nulls, and with `rest` parsed."""
    found = arrow_rows(folder)
    assert found == sql("SELECT * REPLACE (epoch_ms(time) AS time, epoch_ms(received) AS received) "
                        f"FROM '{folder}/*.parquet'")
    assert found == polars_rows(f"{folder}/*.parquet")
    return [{name: json.loads(value) if name == "rest" else value
             for name, value in row.items() if value is not None} for row in found]
