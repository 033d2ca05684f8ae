"""Goal: `godwit readings` gives exactly the readings that devices sent, keeps its
folder equal to the store, and refuses what would lose or leak data.

Method: real agents deliver in every seal mode, and DuckDB, pyarrow and polars read the files.
For other hours and for odd contents, the tests store the objects themselves.
"""
import base64
import calendar
import csv
import io
import itertools
import json
import os
import pty
import signal
import subprocess
import tarfile
import time

import pytest

from rig.edge import edge_at_store
from rig.storage import power_cut
from rig.edge import readers
from rig.edge.edge_policy import give
from rig.server import GODWIT, environment
from rig.util import eventually

store = edge_at_store.store
make_device = edge_at_store.make_device

NINE = calendar.timegm((2020, 3, 4, 9, 0, 0)) * 1000
HOUR = 3600000
_numbers = itertools.count()


def iso(ms):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(ms // 1000)) + f".{ms % 1000:03}Z"


def gathered(value, ms=NINE):
    return json.dumps({"time": iso(ms), "key": "t/1", "value": value}) + "\n"


def without(rows, *names):
    return [{k: v for k, v in row.items() if k not in names} for row in rows]


def members(rows):
    return without(rows, "time", "received", "device", "key")


def requests(store, operation):
    return sum(count for name, count in store.metrics().items()
               if name.startswith("godwit_requests_total") and f'"{operation}"' in name)


class Place:
    """A prefix of the store, and a folder for its table."""

    def __init__(self, store, tmp_path, prefix=None):
        self.store, self.folder = store, tmp_path / "table"
        self.prefix = prefix or f"place{next(_numbers)}/"
        self.url = f"s3://sensors/{self.prefix}"
        keys = store.credentials
        self.env = environment(GODWIT_ENDPOINT=store.endpoint, GODWIT_CA_BUNDLE=store.tls_ca,
                               AWS_ACCESS_KEY_ID=keys[0], AWS_SECRET_ACCESS_KEY=keys[1])

    def name(self, ms, stem="t/"):
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(ms // 1000))
        return f"{self.prefix}{stem}{stamp}-{next(_numbers):010}.jsonl"

    def put(self, body, ms=NINE, stem="t/"):
        key = self.name(ms, stem)
        self.store.boto.put_object(Bucket="sensors", Key=key, Body=body)
        return key

    def delete(self, key):
        self.store.boto.delete_object(Bucket="sensors", Key=key)

    def command(self, *words):
        return [GODWIT, "readings", self.url, *map(str, words)]

    def run(self, *words, status=0, env=None):
        done = subprocess.run(self.command(*words), env={**self.env, **(env or {})},
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
        assert status is None or done.returncode == status, done.stderr
        return done

    def printed(self, *words):
        return [json.loads(line) for line in self.run(*words).stdout.splitlines()]

    def update(self, *words, **more):
        """Returns what it says."""
        return self.run("--output", self.folder, *words, **more).stderr.decode()

    def hours(self):
        return sorted(path.name[9:11] for path in self.folder.glob("*.parquet"))

    def rows(self):
        return readers.rows(self.folder)

    def values(self):
        return [row["value"] for row in readers.arrow_rows(self.folder)]


@pytest.fixture
def place(store, tmp_path):
    return Place(store, tmp_path)


class Owner:
    def __init__(self, path):
        self.key = str(path)
        self.recipient = subprocess.run([GODWIT, "identity", "create", "--output", self.key],
                                        check=True, capture_output=True,
                                        text=True).stdout.split()[-1]

    def seal(self, text, *more):
        return subprocess.run([GODWIT, "seal", "-r", self.recipient, "--output", "-", "-", *more],
                              input=text.encode(), check=True, capture_output=True).stdout


# From real agents.

@pytest.mark.parametrize("mode", ["end-to-end", "zstd", "names", "age", "cluster"])
def test_the_table_has_exactly_what_a_device_sent(make_device, store, tmp_path, mode):
    key, log = str(tmp_path / "owner.key"), tmp_path / "app.log"
    names = ["--names", key] if mode == "names" else []
    log.write_bytes(b'started\n{"key": "k", "value": 5}\n')
    began = time.time() * 1000 - 1
    d = make_device("--tail", f"app={log}", rights=names,
                    seal=mode if mode in ("age", "cluster") else "end-to-end")
    give(d, {"zstd": mode == "zstd", "gather": [{"prefix": "t/", "count": 7, "wait": "24h"}]})
    sent = [{"n": i, "celsius": i / 7 - 1, "open": i % 3 == 0, "room": f"Küche {i % 2}"}
            for i in range(20)]
    for i, reading in enumerate(sent):
        d.give(f"t/{i}", json.dumps(reading).encode())
    for body in b"21.5", b"ON", b"\xff\x00":
        d.give("t/bare", body)
    d.give("picture.jpg", b"not a reading")
    place = Place(store, tmp_path, d.key(""))
    keys = [*names, *([] if mode == "cluster" else ["--identity", key])]

    def delivered():
        d.flush()
        return len(place.printed(*keys)) == 25
    eventually(delivered)
    # Whichever hour comes first, these are the columns.
    columns = ("n:double", "celsius:double", "open:boolean", "room:text", "value:double",
               "text:text", "base64:text")
    place.update(*keys, "--since", "24h", *(f"--column={c}" for c in columns))
    rows = sorted(place.rows(), key=lambda row: row["key"] != "app")
    expected = [{"key": "app", "line": "started"},
                {"key": "app", "value": 5, "rest": {"key": "k"}},
                *({"key": f"t/{i}", **reading} for i, reading in enumerate(sent)),
                {"key": "t/bare", "value": 21.5}, {"key": "t/bare", "text": "ON"},
                {"key": "t/bare", "base64": "/wA="}]
    assert without(rows, "time", "received", "device") == expected
    assert {row["device"] for row in rows} == {d.name}
    for row in rows:  # a listing has whole seconds
        assert began <= row["time"] < row["received"] + 1000 <= time.time() * 1000 + 1000
    assert sorted(place.printed(*keys), key=lambda row: row["key"] != "app") == [
        {**row, "time": iso(row["time"]), "received": iso(row["received"])} for row in rows]
    assert {path.stat().st_mode & 0o777 for path in place.folder.iterdir()} == {0o600}
    if mode == "names":
        wrong = "--names", Owner(tmp_path / "spare").key
        said = place.run(*wrong, "--identity", key, status=1).stderr
        assert b"opens none of the sealed names" in said and b"omit --names" not in said
        for words in ("ls", place.url), ("cat", place.url + "picture.jpg"):
            done = store.cli(*words, *wrong, "--ca", store.tls_ca, check=False)
            assert done.returncode == 1 and b"opens none of the sealed names" in done.stderr
        place.url += "empty/"
        assert place.printed(*keys) == []
        place.url = "s3://sensors"
        assert "--names opens such names" in place.run("--until", "2001-01-01 00:00",
                                                       status=1).stderr.decode()
        place.folder = tmp_path / "bucket"
        place.update(*keys, "--skip-unreadable", "--where", f"device={d.name}")
        files = {path: path.read_bytes() for path in place.folder.iterdir()}
        assert "is unchanged" in place.update("--identity", key, status=1)
        assert files == {path: path.read_bytes() for path in place.folder.iterdir()}


def test_an_escaped_nul_is_json_and_shortens_nothing(make_device, store, tmp_path):
    log, kept = tmp_path / "app.log", {"kwh": 5, "serial": "A\0B"}
    log.touch()
    d = make_device("--tail", f"app={log}", seal="cluster")
    give(d, {"redact": {"json": ["gps"]}, "gather": [{"prefix": "t/", "wait": "24h"}]})
    reading = json.dumps({**kept, "gps": 1, "gps\0": 2})
    log.write_text(reading + "\n")
    d.give("t/meter", reading.encode())
    d.give("t/pack", json.dumps([{"n": "a\0b", "vs": "c\0d"}]).encode())
    d.flush()
    place = Place(store, tmp_path, d.key(""))
    assert members(place.printed("--where", "kwh=5")) == [kept] * 2
    assert place.printed("--where", "serial=A") == []
    table = place.run("--senml", "--format", "csv").stdout.decode()
    assert [table.count(text) for text in ("A␀B", "a␀b", "c␀d")] == [2, 1, 1]


def test_the_erasure_of_a_key_says_that_its_line_remains(make_device, store):
    d = make_device()
    give(d, {"gather": [{"prefix": "t/", "wait": "24h"}]})
    for name in "t/a", "t/deep/b", "other":
        d.give(name, json.dumps({"scan": "x" * 5000}))
    d.flush()

    def warns(name, *more):
        done = store.cli("erase", f"s3://sensors/{d.key(name)}", *more, "--json",
                         "--ca", store.tls_ca, text=True)
        if "--wait" in more:
            receipt = store.cli("receipt", "get", str(json.loads(done.stdout)["id"]),
                                "--ca", store.tls_ca).stdout
            claims = json.loads(base64.urlsafe_b64decode(receipt.split(b".")[1] + b"=="))
            assert claims["gathered_lines_may_remain"]
        return "Not erased: gathered readings" in done.stderr

    assert warns("t/a", "--wait") and not warns("other")
    give(d, {"gather": [{"prefix": "undelivered/"}]})
    assert warns("t/deep/", "--recursive") and warns("undelivered/a", "--recursive")
    assert warns("*/deep/", "--pattern") and not warns("*/", "--pattern")
    assert not warns("t/", "--recursive")


def test_one_person_is_found_and_erased(make_device, store, tmp_path):
    d = make_device("--reveal-subject", "person")
    give(d, {"gather": [{"subject": "person", "wait": "24h"}]})
    d.give("a", b'\xef\xbb\xbf{"n": 1, "person": 17}')  # with a byte order mark
    d.give("a", '{"n": 2, "meta_unit": "own"}', x_amz_meta_person="17", x_amz_meta_unit="C")
    d.give("a", '{"n": 3, "person": 18}')
    d.flush()
    place = Place(store, tmp_path, d.key(""))
    key = "--identity", d.owner
    assert members(place.printed(*key, "--where", "person=17")) == [
        {"n": 1, "person": 17},
        {"n": 2, "meta_unit": "own", "meta_person": "17", "meta_unit_": "C"}]
    place.update(*key)
    assert sorted(row["n"] for row in place.rows()) == [1, 2, 3]
    store.cli("erase", "s3://sensors", "--subject", "person=17", "--reason", "asked", "--wait",
              "--ca", store.tls_ca)
    place.update(*key)
    assert [row["n"] for row in place.rows()] == [3]


# The folder follows the store.

def test_only_changed_hours_are_fetched_and_empty_ones_go(place, store):
    keys = [place.put(gathered(i, NINE + i * HOUR), NINE + i * HOUR) for i in range(3)]
    assert "wrote 3 readings in 3 files" in place.update()
    (place.folder / "notes.parquet.txt").write_text("mine")
    before = requests(store, "GetObject")
    assert before > 0
    assert "wrote 0 readings in 0 files; 3 unchanged" in place.update()
    assert requests(store, "GetObject") == before
    place.put(gathered(7), NINE + 1000)  # late
    place.delete(keys[1])
    assert "wrote 2 readings in 1 file; 1 unchanged, 1 removed" in place.update()
    assert (place.hours(), place.values()) == (["09", "11"], [0, 7, 2])
    store.boto.put_object(Bucket="sensors", Key=keys[0], Body=gathered(5))
    os.truncate(place.folder / "20200304T11.parquet", 300)
    place.update()
    assert place.values() == [5, 7, 2]
    place.update("--where", "value=7.0")
    assert (place.hours(), members(place.rows())) == (["09", "11"], [{"value": 7}])
    place.update("--since", "2020-03-04 11:00Z")
    assert place.values() == [2]
    place.update("--until", "2020-03-04 11:00Z")
    assert place.values() == [5, 7]
    assert sorted(os.listdir(place.folder)) == [  # The last hour records that the later object has no row for it.
        "20200304T09.parquet", "20200304T10.parquet", "_columns.json", "notes.parquet.txt"]


def test_a_damaged_file_is_written_again(place):
    place.put(gathered(1))
    place.update()
    path = place.folder / "20200304T09.parquet"
    good = path.read_bytes()
    for at in 30, good.rindex(b"schema"):
        path.write_bytes(good[:at] + bytes([good[at] ^ 1]) + good[at + 1:])
        place.update()
        assert path.read_bytes() == good


def test_a_filter_that_matches_nothing_fetches_once(place, store):
    place.put(gathered({"a": 1}))
    place.update("--where", "a=2")
    before = requests(store, "GetObject")
    place.update("--where", "a=2")
    assert requests(store, "GetObject") == before and place.rows() == []
    place.put(gathered({"a": 2}), NINE + HOUR)
    place.update("--where", "a=2")
    assert members(place.rows()) == [{"a": 2}]


def test_the_listing_skips_old_names_but_no_folder(place, store):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for i in range(1005):
            tar.addfile(tarfile.TarInfo(place.name(i * 1000, "")))  # in 1970
        for i in range(1500):
            tar.addfile(tarfile.TarInfo(place.name(NINE - (i + 1) * HOUR, "")))
    store.boto.put_object(Bucket="sensors", Key=place.prefix + "tar", Body=archive.getvalue(),
                          Metadata={"snowball-auto-extract": "true"})
    for value, stem in enumerate(("2/", "2020/", "", "temp")):
        place.put(gathered(value), stem=stem)
    before = requests(store, "ListObjectsV2")
    assert [row["value"] for row in place.printed("--since", iso(NINE))] == [0, 1, 2, 3]
    assert requests(store, "ListObjectsV2") == before + 3


def test_every_keeps_the_folder_current_and_to_itself(place):
    first = place.put(gathered(1))
    with subprocess.Popen(place.command("--output", place.folder, "--every", "1s"),
                          env=place.env, stderr=subprocess.DEVNULL) as running:
        try:
            eventually(lambda: place.hours() == ["09"])
            assert "in use by another run" in place.update(status=1)
            place.put(gathered(2), NINE + HOUR)
            place.delete(first)
            eventually(lambda: place.hours() == ["10"])
        finally:
            running.terminate()
    assert running.returncode == -signal.SIGTERM and place.values() == [2]


def test_every_reads_a_file_again_only_if_it_has_changed(place, store):
    for _ in range(2):
        place.put("".join(gathered(os.urandom(500).hex()) for _ in range(1000)))
    place.update()
    path = place.folder / "20200304T09.parquet"
    good = path.read_bytes()
    with subprocess.Popen(place.command("--output", place.folder, "--every", "1s"),
                          env=place.env, stderr=subprocess.DEVNULL) as running:
        def read_by_now():
            """Waits until a pass has ended that began after this call."""
            before = requests(store, "ListObjectsV2")
            eventually(lambda: requests(store, "ListObjectsV2") >= before + 2)
            with open(f"/proc/{running.pid}/io") as file:
                return int(file.readline().split()[1])

        try:
            first = read_by_now()
            assert read_by_now() - first < len(good)
            damaged = place.folder.with_name("damaged")
            damaged.write_bytes(good[:30] + bytes([good[30] ^ 1]) + good[31:])
            damaged.replace(path)
            eventually(lambda: path.read_bytes() == good)
        finally:
            running.terminate()


def test_a_file_is_whole_or_absent_after_a_cut_at_any_write(place, tmp_path):
    library = power_cut.build_library(tmp_path)
    for i in range(2):
        place.put(gathered(i), NINE + i * HOUR)
    for step in itertools.count(1):
        place.folder = tmp_path / f"table{step}"
        cut = power_cut.PowerCut(library, str(tmp_path / "cut"), str(place.folder))
        cut.arm(step)
        status = place.run("--output", place.folder, status=None, env=cut.env).returncode
        if status == 0:
            break
        assert status == -signal.SIGKILL
        cut.lose_unsynced(place.folder, lambda: True)
        assert place.values() == list(range(len(place.hours())))
        place.update()
        assert place.values() == [0, 1] and len(os.listdir(place.folder)) == 3
    assert step > 10
    place.put(gathered(2))
    cut.arm("fail")
    assert "Input/output error" in place.update(status=1, env=cut.env)
    assert ".godwit-part" not in os.listdir(place.folder)


# Columns.

def test_what_fits_no_column_goes_into_rest(place):
    odd = {"Time": 1, "device": "x", "T": 2, "": 3, "gps": {"a": [1]}, "id": 2**53 + 1, "z": None}
    place.put(gathered({"t": "error"}) + gathered({"t": 1.5, **odd}) + gathered({"t": -2**53}))
    place.put(gathered({"t": None, "new": True}) + gathered([1]), NINE + HOUR)
    said = place.update()
    assert '9 values went into the column rest, from "t", "Time"' in said
    assert members(place.rows()) == [
        {"rest": {"t": "error"}}, {"t": 1.5, "rest": odd}, {"t": -2**53},
        {"new": True}, {"rest": {"value": [1]}}]
    assert "in 2 files" in place.update("--column", "new:boolean", "--column", "id:integer",
                                        "--column", "t:text")
    assert "2 unchanged" in place.update()
    rows = place.rows()
    assert (rows[0]["t"], rows[1]["id"], rows[1]["rest"]["t"], rows[3]["new"]) == (
        "error", 2**53 + 1, 1.5, True)
    assert "clashes with the column new" in place.update("--column", "NEW:text", status=2)


def test_any_line_becomes_a_row(place):
    place.put(b'plain\n\n\xff\n{"a": 1, "a": 2}\n{"time": 5}\n'
              b'{"time": "2020-03-04T10:00:00.5+01:00", "x": 1e999}\n7', stem="app/")
    place.update()
    rows = place.rows()
    assert members(rows) == [
        {"line": "plain"}, {"base64": base64.b64encode(b"\xff").decode()},
        {"line": '{"a": 1, "a": 2}'}, {"rest": {"time": 5}},
        {"rest": {"time": "2020-03-04T10:00:00.5+01:00", "x": float("inf")}}, {"value": 7}]
    assert [row["time"] - NINE for row in rows] == [0, 0, 0, 0, 500, 0]
    assert {(row["key"], row.get("device")) for row in rows} == {("app", None)}


def test_a_log_lines_time_may_have_a_space_or_lower_case(place):
    times = "2020-03-04 10:00:01+01:00", "2020-03-04t09:00:02z", "2020-03-04 09:00:03"
    place.put("".join(json.dumps({"time": text}) + "\n" for text in times).encode(), stem="app/")
    place.update()
    assert {row["rest"]["time"]: row["time"] - NINE for row in place.rows()} == dict(zip(times, (1000, 2000, 0)))


def test_a_wide_table_and_several_row_groups(place, tmp_path):
    owner = Owner(tmp_path / "key")
    wide = {f"c{i}": i for i in range(300)}
    place.put(owner.seal(gathered({"text": "", **wide})))
    large = owner.seal("".join(gathered({"text": "x" * 900000}, NINE + i) for i in range(4)),
                       "--compress")
    for _ in range(5):
        place.put(large, NINE + HOUR)
    place.update("--identity", owner.key)
    first, second = sorted(place.folder.glob("*.parquet"))
    row, = readers.parquet().ParquetFile(first).read().drop_columns(["time", "received"]).to_pylist()
    assert len(row) == 254
    assert {k: v for k, v in {**row, **json.loads(row["rest"])}.items() if k[0] == "c"} == wide
    assert readers.parquet().ParquetFile(second).metadata.num_row_groups == 2
    assert readers.sql(f"SELECT count(*) AS n, min(length(text)) AS size FROM '{second}' "
                       f"WHERE time >= '{iso(NINE + 3)}'") == [{"n": 5, "size": 900000}]
    assert "2 unchanged" in place.update("--identity", owner.key)


def test_one_odd_first_message_does_not_decide_the_columns(place):
    place.put(gathered({"t": "starting", "id": 1}))
    place.update("--column", "id:integer")
    place.put(gathered({"t": 1.5, "h": 40, "id": 2.5}) * 100, NINE + HOUR)
    place.update()
    assert members(place.rows())[:2] == [{"id": 1, "rest": {"t": "starting"}},
                                         {"t": 1.5, "h": 40, "rest": {"id": 2.5}}]
    place.put(gathered({"t": "x", "late": 1}) * 200)  # by now they are final
    place.update()
    assert members(place.rows())[1] == {"rest": {"t": "x", "late": 1}}


def test_a_folder_of_an_earlier_release_keeps_its_columns(place):
    place.put(gathered({"a": 1, "b": 2}))
    place.folder.mkdir()
    (place.folder / "_columns.json").write_text(
        json.dumps({"format": 1, "source": place.url, "columns": ["a:double"]}))
    place.update()
    assert members(place.rows()) == [{"a": 1, "rest": {"b": 2}}]


def test_polars_reads_a_bare_folder_without_a_pattern(place, tmp_path):
    place.put(gathered({"a": 1}))
    place.update("--column", "b:text")
    assert "1 unchanged" in place.update("--bare")
    assert readers.polars_rows(place.folder) == readers.arrow_rows(place.folder)
    assert "1 unchanged" in place.update()  # it stays bare
    (tmp_path / "table_columns.json").unlink()
    assert "table_columns.json" in place.update(status=1) and place.hours() == ["09"]


def test_the_member_with_the_time_may_have_dots_in_its_name(place):
    values = [{"a.b.c": NINE + 1}, {"a": {"b.c": NINE + 2}}, {"a": 0, "a.b": {"c": NINE + 3}},
              {"a.b.c": NINE + 9, "a": {"b": {"c": NINE + 4}}}]
    place.put("".join(gathered({**value, "n": 1}) for value in values) + gathered({"n": 2}))
    words = "--time", "a.b.c", "--where", "n=1"
    assert [row["time"] for row in place.printed(*words)] == [iso(NINE + i) for i in (1, 2, 3, 4)]
    assert b"no valid time" not in place.run(*words).stderr


def test_an_output_that_is_named_like_a_file_is_said_to_be_a_folder(place, tmp_path):
    place.put(gathered(1))
    assert b"--output is a folder" in place.run("--output", tmp_path / "table.csv").stderr


def test_tasmota_gets_columns_and_its_own_time(place):
    place.put(gathered({"Time": "2020-03-04T09:59:58", "ENERGY": {"Power": [7, 8], "Total": 1.5},
                        "ENERGY_Total": 3}) + gathered({"Time": "2020-03-04T08:00:00-01:00"}) +
              gathered({"Time": NINE / 1000 + 1.5}) + gathered({"Time": NINE + 7}) +
              gathered({"Time": "5m ago"}, NINE + 9) + gathered({"Time": 20200304090000}, NINE + 11))
    place.update()
    said = place.update("--flatten", "--time", "Time", env={"TZ": "CET-1"})
    assert "2 readings had no valid time in Time" in said
    rows = place.rows()
    assert [row["time"] - NINE for row in rows] == [-2000, 0, 1500, 7, 9, 11]
    assert members(rows)[0] == {"ENERGY_Power_0": 7, "ENERGY_Power_1": 8, "ENERGY_Total_": 1.5,
                                "ENERGY_Total": 3, "rest": {"Time": "2020-03-04T09:59:58"}}
    place.update("--flatten", "--time", "Time", env={"TZ": "UTC"})
    assert place.rows()[0]["time"] == NINE + HOUR - 2000


def test_an_uplink_of_the_things_stack_is_found_by_a_nested_member(place):
    heard = [{"gateway_ids": {"gateway_id": "roof"}, "rssi": -80}]
    place.put("".join(gathered({"end_device_ids": {"device_id": name}, "uplink_message": {
        "received_at": "2020-03-04T08:59:59.123456789Z", "decoded_payload": {"celsius": 4.5},
        "rx_metadata": heard}}) for name in ("a", "b")))
    place.update("--flatten", "--time", "uplink_message.received_at",
                 "--where", "end_device_ids_device_id=b")
    row, = place.rows()
    assert (row["time"], row["uplink_message_decoded_payload_celsius"], row["rest"]) == (
        NINE - 877, 4.5, {"uplink_message_rx_metadata": heard})


def test_senml_records_are_resolved(place):
    place.put(gathered([{"bn": "a/", "bt": NINE / 1000 - 60, "bu": "A", "n": "x", "v": 1.25},
                        {"n": "y", "u": "V", "t": -0.5, "bv": 200, "v": 30, "ut": 5},
                        {"bn": "b", "bt": 0, "t": -3, "vb": True}]) + gathered([{"n": 5}]))
    place.update("--senml")
    rows = place.rows()
    assert members(rows) == [
        {"n": "a/x", "u": "A", "v": 1.25}, {"n": "a/y", "u": "V", "v": 230, "ut": 5},
        {"n": "b", "u": "A", "vb": True}, {"rest": {"value": [{"n": 5}]}}]
    assert [row["time"] - NINE for row in rows] == [-60000, -60500, -3000, 0]


def test_senml_drops_no_base_sum_and_no_time(place):
    place.put(gathered([{"bs": 1000, "n": "a", "v": 1}, {"n": "b", "s": 5}]))
    place.put(gathered([{"bt": NINE, "n": "c", "v": 2}, {"n": "d", "t": 7, "v": 3}]))  # in milliseconds
    done = place.run("--senml")
    assert members(map(json.loads, done.stdout.splitlines())) == [
        {"n": "a", "v": 1, "s": 1000}, {"n": "b", "s": 1005},
        {"n": "c", "v": 2, "bt": NINE}, {"n": "d", "v": 3, "bt": NINE, "t": 7}]
    assert b"2 readings had no valid time in bt and t" in done.stderr


def test_a_senml_base_value_alone_is_the_value(place):
    place.put(gathered([{"bv": 20, "n": "a"}, {"n": "b", "v": 1}, {"n": "c", "vb": True}]))
    assert members(place.printed("--senml")) == [{"n": "a", "v": 20}, {"n": "b", "v": 21}, {"n": "c", "vb": True}]


def test_a_folder_has_the_whole_hours_of_its_period(place):
    for start in NINE - HOUR, NINE, NINE + HOUR:  # each object reaches into the next hour
        times = start, start + HOUR // 2, start + HOUR + 1
        place.put("".join(gathered(ms - NINE, ms) for ms in times), start)
    period = "--since", iso(NINE + 1000), "--until", iso(NINE + HOUR - 1000)
    assert [row["value"] for row in place.printed(*period)] == [HOUR // 2]
    place.update(*period)
    assert place.hours() == ["09"] and place.values() == [1, 0, HOUR // 2]
    assert "1 unchanged" in place.update("--since", iso(NINE + 2000), "--until", iso(NINE + HOUR))


def test_an_own_time_may_be_a_string_in_any_usual_unit(place):
    ms = NINE - 72 * HOUR + 250
    counts = ms / 1000, ms, ms * 1000, ms * 1000000
    place.put("".join(gathered({"at": at}) for at in (*counts, *map(str, counts), 20200301090000, "0x5e5b7990")))
    done = place.run("--time", "at", "--until", iso(NINE))
    assert [json.loads(line)["time"] for line in done.stdout.splitlines()] == [iso(ms)] * 8
    assert b"2 readings had no valid time in at" in done.stderr


# What agents of earlier releases have delivered.

def test_an_old_name_does_not_hide_later_readings(place):
    times = [NINE, NINE + HOUR, NINE + 24 * HOUR, NINE + 900 * HOUR, 5]  # the clock was set twice
    place.put("".join(gathered(i, ms) for i, ms in enumerate(times)))
    cuts = [0, NINE, NINE + 20 * HOUR, NINE + 25 * HOUR, NINE + 1000 * HOUR]
    for since, until, values in zip(cuts, cuts[1:], ([4], [0, 1, 3], [2], [])):
        period = "--since", iso(since), "--until", iso(until)
        place.update(*period)
        assert [row["value"] for row in place.printed(*period)] == place.values() == values


def test_an_object_beside_old_names_is_reported(place, store):
    place.put(gathered(1))
    for key in "t/now", "picture", "new/now", "new/20200304T090000Z-" + "0" * 33 + ".jsonl":
        store.boto.put_object(Bucket="sensors", Key=place.prefix + key, Body=b"1")
    for _ in range(2):
        said = place.update(status=1)
        assert f"left out 1 object beside gathered ones, such as {place.prefix}t/now" in said
    place.update("--skip-unreadable")
    place.update("--until", iso(NINE + HOUR))
    assert place.values() == [1, 1]


def test_files_that_are_named_like_old_readings_raise_no_alarm(store, tmp_path, make_device):
    d = make_device(seal="cluster")
    for name in "a/20200304T090000Z-0001.jsonl", "b/20200304T090000Z-1583312400.jsonl":
        d.give(name, gathered(1).encode())
        d.give(name[:2] + "picture.jpg", b"\xff" * 9000)
    d.flush()
    assert [row["value"] for row in Place(store, tmp_path, d.key("")).printed()] == [1, 1]


def test_a_prefix_that_also_selects_a_neighbour_is_pointed_out(place, store, tmp_path):
    place.put(gathered(1), stem="dev4/")
    short = Place(store, tmp_path, place.prefix + "dev4")
    assert "also selects" not in short.update()
    place.put(gathered(2), stem="dev42/")
    assert f"also selects objects such as {place.prefix}dev42/" in short.update()


# Printing.

def test_printing_keeps_to_the_period_and_the_conditions(place):
    place.put("".join(gathered({"n": i, "on": i < 3, "who": f"p{i % 2}"}, NINE + i * 60000)
                      for i in range(5)))

    def numbers(*words):
        return [row["n"] for row in place.printed(*words)]
    assert numbers("--since", iso(NINE + 60000), "--until", iso(NINE + 180000)) == [1, 2]
    assert numbers("--where", "who=p0", "--where", "on=true", "--where", "key=t/1") == [0, 2]
    assert numbers("--where", "n=2") == [2] and numbers("--where", "n=002") == []
    assert numbers("--where", "device=x") == numbers("--since", "10m") == []


def test_csv_has_no_formula_and_a_terminal_gets_no_control(place):
    texts = {"=1+1": "'=1+1", " @a": "' @a", "+1+1": "'+1+1", "-3.5": "-3.5", "+1e3": "+1e3", "-inf": "'-inf", "-x": "'-x", "\tx": "'\tx",
             "a;=b": "a;'=b", "a\n-b": "a\n'-b", "＝a": "'＝a", 'a,"b"': 'a,"b"',
             "a\x1b[2J\x9b": "a\x1b[2J\x9b"}
    place.put("".join(gathered({"=name": text, "n": -0.1 - 0.2}) for text in texts))
    out = place.run("--format", "csv").stdout.decode()
    rows = list(csv.DictReader(io.StringIO(out, newline="")))
    assert [row["'=name"] for row in rows] == list(texts.values())
    assert {(row["time"], float(row["n"])) for row in rows} == {(iso(NINE), -0.1 - 0.2)}
    for form in "csv", "jsonl":
        ours, theirs = pty.openpty()
        subprocess.run(place.command("--format", form, "--where", "n=-0.30000000000000004"),
                       env=place.env, stdout=theirs, check=True, timeout=120)
        os.write(theirs, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(ours, 65536)
        os.close(ours)
        os.close(theirs)
        assert b"[2J" in shown and b"\x1b" not in shown and b"\xc2\x9b" not in shown


# Refusals.

def test_an_unreadable_object_outside_the_period_fails_nothing(place, store, tmp_path):
    owner, other = Owner(tmp_path / "key"), Owner(tmp_path / "other")
    for ms in NINE, NINE + 20000:
        store.boto.put_object(Bucket="sensors", Key=place.name(ms), Body=other.seal(gathered(0, ms)),
                              Metadata={"readings": "2", "first": iso(ms), "last": iso(ms + 1000)})
    place.put(owner.seal(gathered(1, NINE + 5000)), NINE + 5000)

    def period(since, until):
        return "--identity", owner.key, "--since", iso(NINE + since), "--until", iso(NINE + until)

    assert members(place.printed(*period(2000, 20000))) == [{"value": 1}]
    place.run(*period(1000, 20000), status=1)
    place.run(*period(2000, 21000), status=1)
    place.update(*period(2000, 20000), status=1)


def test_only_log_lines_that_may_be_in_the_period_need_a_key(place, store, tmp_path):
    owner, other = Owner(tmp_path / "key"), Owner(tmp_path / "other")

    def put(key, ms, **bounds):
        name = place.name(ms, "app/").replace(".jsonl", f"{2:05}{ms:018}.jsonl")  # Its lines span three seconds.
        store.boto.put_object(Bucket="sensors", Key=name, Body=key.seal(json.dumps({"time": iso(ms), "line": "a"}) + "\n"),
                              Metadata={"godwit-device": "d", **bounds})
    put(other, NINE + 1000, first=iso(NINE + 1000), last=iso(NINE + 3000))
    put(owner, NINE + 9000)
    period = "--identity", owner.key, "--since", iso(NINE + 4000)
    assert [row["time"] for row in place.printed(*period)] == [iso(NINE + 9000)]
    put(other, NINE + 1000)  # A line's own time could be later.
    assert b"not encrypted for this identity" in place.run(*period, status=1).stderr


def test_an_unreadable_object_fails_its_hour_alone(place, store, tmp_path):
    owner, other = Owner(tmp_path / "key"), Owner(tmp_path / "other")
    key = "--identity", owner.key
    sealed = owner.seal(gathered(1))
    place.put(sealed)
    place.put(owner.seal(gathered(2)), NINE + HOUR)
    assert "it is sealed: give its key with --identity" in place.update(status=1)
    place.update(*key)
    bad = {"not sealed": gathered(3), "not encrypted for this identity": other.seal(gathered(4)),
           "": sealed[:-1] + bytes([sealed[-1] ^ 1]), "truncated": sealed[:110],
           "more than 4194304 bytes": owner.seal("1" * (5 << 20), "--compress")}
    for reason, body in bad.items():
        name = place.put(body, stem="\x1b[2J/")
        said = place.update(*key, status=1)
        assert name.replace("\x1b", "?") in said and reason in said and "1 of 2 hours" in said
        assert place.values() == [2]
        assert "skipped 1 unreadable object" in place.update(*key, "--skip-unreadable")
        assert place.values() == [1, 2]
        place.delete(name)
    place.put(other.seal(gathered(4)))
    place.update(*key, "--skip-unreadable")
    before = requests(store, "GetObject")
    assert "skipped 1 unreadable object" in place.update(*key, "--skip-unreadable")
    assert requests(store, "GetObject") == before
    with open(owner.key, "a") as both, open(other.key) as second:
        both.write(second.read())
    place.update(*key, "--skip-unreadable")
    assert place.values() == [1, 4, 2]


def test_a_wrong_key_is_never_a_success(place, tmp_path):
    owner, other = Owner(tmp_path / "key"), Owner(tmp_path / "other")
    place.put(owner.seal(gathered(1)))
    place.update("--identity", owner.key)
    place.put(owner.seal(gathered(2)))
    assert "0 unchanged, 1 removed" in place.update("--identity", other.key, status=1)
    for _ in range(2):
        assert "no object could be opened" in place.update("--identity", other.key,
                                                           "--skip-unreadable", status=1)
    place.update("--identity", owner.key)
    assert place.values() == [1, 2]


def test_a_forgotten_key_costs_only_the_changed_hours(place, tmp_path):
    owner = Owner(tmp_path / "key")
    keys = [place.put(owner.seal(gathered(i)), NINE + i // 2 * HOUR) for i in range(3)]
    place.update("--identity", owner.key)
    place.delete(keys[0])
    assert "give its key with --identity" in place.update(status=1)
    assert place.values() == [2]
    assert "its file is kept" in place.update("--skip-unreadable", status=1)
    assert place.values() == [2]


def test_an_empty_answer_comes_with_a_hint(place, tmp_path):
    place.put(gathered(1))
    assert b"no reading matches --where" in place.run("--where", "vlaue=1").stderr
    assert b"omit --names" in place.run("--names", Owner(tmp_path / "key").key).stderr


def test_a_period_may_be_whole_days(place):
    place.put(gathered(1))
    day = iso(NINE)[:10]
    for words, count in ((("--since", day, "--until", "2099-01-01"), 1), (("--until", day), 0)):
        assert len(place.run(*words, env={"TZ": "UTC"}).stdout.splitlines()) == count


def test_a_mistake_costs_no_file(place, tmp_path):
    place.put(gathered(1))
    place.folder.mkdir()
    (place.folder / "20190101T00.parquet").write_text("mine")
    assert "is not empty and has no _columns.json" in place.update(status=2)
    (place.folder / "20190101T00.parquet").unlink()
    url, place.url = place.url, place.url + "typo/"
    assert "found no object named TIME-ID.jsonl" in place.update()
    place.url = url
    place.update()
    assert "another place" in place.update("--names", Owner(tmp_path / "key").key, status=2)
    assert "list s3://sensors" in place.update(status=1, env={"AWS_SECRET_ACCESS_KEY": "wrong"})
    place.url += "typo/"
    assert f"another place, {url}" in place.update(status=2)
    assert place.values() == [1]


@pytest.mark.parametrize("words, reason", [
    ("--output s3://sensors/out/", "must be a local folder"),
    ("--output out --format csv", "omit it to print"),
    ("--format parquet", "needs --output"),
    ("--format xls", "expected jsonl, csv, parquet or influx"),
    ("--every 1m", "needs --output"),
    ("--output out --every 5ms", "at least 1s"),
    ("--output out --where a>=1", "only equality"),
    ("--where time=1", "--since and --until"),
    ("--output out --column a:float", "--column a:float: expected NAME:TYPE"),
    ("--output out --column time:text", "clashes with the column time"),
    ("--senml --time t", "exclude each other"),
    ("--bare", "--bare needs --output"),
    ("--since yesterday", "--since yesterday: expected a time"),
    ("--since 1h --until 2h", "--since must be before --until")])
def test_bad_options_are_explained(tmp_path, words, reason):
    done = subprocess.run([GODWIT, "readings", "s3://sensors/", *words.split()], cwd=tmp_path,
                          env=environment(), capture_output=True, text=True)
    assert (done.returncode, os.listdir(tmp_path)) == (2, []) and reason in done.stderr


def test_a_prefix_without_a_gather_rule_is_named(store, tmp_path):
    place = Place(store, tmp_path)
    place.put(gathered(1))
    assert "no gather rule" not in place.update()
    store.client().put_object(Bucket="sensors", Key=f"{place.prefix}wind/now", Body=b"7")
    assert f"no gather rule seems to cover 1 object, such as {place.prefix}wind/now" in place.update()


def test_where_also_finds_a_member_that_has_the_name_of_a_column(place):
    place.put("".join(gathered({"n": n, "device": f"probe{n}", "key": n}) for n in (1, 2)))
    for condition, numbers in ("device=probe1", [1]), ("key=2", [2]), ("key=t/1", [1, 2]), ("device=x", []):
        assert [row["n"] for row in place.printed("--where", condition)] == numbers


def test_a_period_finds_the_log_lines_that_an_agent_has_read_in_another(make_device, store, tmp_path):
    log, times = tmp_path / "app.log", [NINE - 72 * HOUR, NINE - 1, NINE, NINE + 5 * HOUR]
    log.write_text("".join(json.dumps({"time": iso(ms), "value": i}) + "\n" for i, ms in enumerate(times)))
    d = make_device("--tail", f"app={log}", "--lines-wait", "100ms", seal="cluster")
    place = Place(store, tmp_path, d.key(""))
    eventually(lambda: (d.flush(), len(place.printed()) == 4)[1])
    cuts = [NINE - 99 * HOUR, NINE - HOUR, NINE, NINE + HOUR, NINE + 9 * HOUR]
    for i, (since, until) in enumerate(itertools.pairwise(cuts)):
        period = "--since", iso(since), "--until", iso(until)
        place.update(*period)
        assert [row["value"] for row in place.printed(*period)] == place.values() == [i]
    before = requests(store, "GetObject")
    assert place.printed("--until", iso(cuts[0])) == [] and requests(store, "GetObject") == before


def test_a_watched_file_under_a_rule_is_no_reading(make_device, store, tmp_path):
    folder = tmp_path / "watched"
    folder.mkdir()
    d = make_device("--watch", str(folder), seal="cluster")
    give(d, {"gather": [{"wait": "24h"}]})
    for name in "limit.json", "limit":
        (tmp_path / name).write_text("90")
        (tmp_path / name).rename(folder / name)
    d.give("now", b"20")
    eventually(lambda: not any(folder.iterdir()))
    d.flush()
    assert len(d.versions()) == 3
    assert members(Place(store, tmp_path, d.key("")).printed()) == [{"value": 20}]


def test_an_object_that_may_be_a_file_or_a_reading_is_named(place, store):
    def put(name, **metadata):
        store.boto.put_object(Bucket="sensors", Key=f"{place.prefix}t/{name}", Body=b"7", Metadata=metadata)
    put("20200304T090000Z-" + "0" * 33 + ".jsonl")
    put("notes.txt")
    assert place.run().stderr == b""
    put("before.json", **{"godwit-device-time": iso(NINE - HOUR)})
    put("after.json", **{"godwit-device-time": iso(NINE + HOUR)})
    said = place.run().stderr.decode()
    assert f"took 1 object from before a gather rule as readings, such as {place.prefix}t/before.json" in said
    assert f"passed over 1 object below a gather rule's prefix, such as {place.prefix}t/after.json" in said


def test_a_reading_from_before_its_rule_goes_by_its_time_and_must_open(place, store, tmp_path):
    owner, other = Owner(tmp_path / "key"), Owner(tmp_path / "other")

    def put(name, body, **metadata):
        store.boto.put_object(Bucket="sensors", Key=f"{place.prefix}t/{name}", Body=body, Metadata=metadata)
    put("20200304T090000Z-" + "0" * 33 + ".jsonl", owner.seal(gathered(1)))
    put("a", owner.seal("2"), **{"godwit-device-time": iso(NINE - HOUR)})
    assert members(place.printed("--identity", owner.key, "--until", iso(NINE))) == [{"value": 2}]
    put("b", other.seal("3"), **{"godwit-device-time": iso(NINE - HOUR)})
    for _ in range(2):
        assert "readings were left out" in place.update("--identity", owner.key, status=1)
    place.update("--identity", owner.key, "--skip-unreadable")
    assert place.values() == [1, 2]
