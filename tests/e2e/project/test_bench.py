"""Goal: the pages of bench/run.sh say what was measured, and what was not.
Method: their tables from rounds that are written down here, and one short run."""
import os
import subprocess
import sys
import threading
import time
from types import SimpleNamespace

import pytest

from rig import ROOT
from rig.server import GODWIT, environment

sys.path.insert(1, os.path.join(ROOT, "bench"))

import artefacts  # noqa: E402
import bench  # noqa: E402
import compare  # noqa: E402
import machine  # noqa: E402
import of_peers  # noqa: E402
import of_peers_cluster  # noqa: E402
import of_put_sizes  # noqa: E402
import pages  # noqa: E402
import peers  # noqa: E402
import threads  # noqa: E402


def rounds(*rates):
    return [rate and {"ops_per_s": rate} for rate in rates]


def test_a_ratio_is_the_median_of_the_rounds_ratios():
    case, *others = of_peers.CASES
    got = {**{(c, "Godwit"): [] for c in others},
           (case, "Godwit"): rounds(100, 10, 80, 7),
           (case, "MinIO"): rounds(10, 5, 20, None),  # which failed once
           (case, "SeaweedFS"): rounds(50, 20, 160, 14),
           (case, "nginx"): rounds(0, 0, 0, 0)}
    assert of_peers.ratio(got, case, "nginx") is None
    assert of_peers.ratio(got, case, "MinIO") == 4
    assert of_peers.ratio(got, case, "MinIO", "SeaweedFS") == 0.5
    assert of_peers.ratio(got, case, "nobody") is None
    running = [peers.Godwit, peers.MinIO, peers.SeaweedFS, peers.Nginx]
    lines = of_peers.ratios(got, [peer.name for peer in running[1:]])
    assert lines[0].endswith("| to MinIO | to SeaweedFS | to nginx |")
    assert f"| {case} | 4.00 (2.00 to 10.0) | 0.50 (0.50 to 2.00) | - |" in lines
    assert lines[3].endswith("| - | - | - |")
    judged = []
    of_peers.judge(SimpleNamespace(figure=lambda *row: judged.append(row)), got,
                   running)
    assert judged == [(f"{case} without TLS, to the fastest other store", 0.5, 10)]
    readme = of_peers.readme_lines(got, running, "1.2.3")
    assert f"| {case} | 4.00 (2.00 to 10.0) | 0.50 (0.50 to 2.00) | - |" in readme
    assert f"| on disk when a PUT is answered (Godwit: data and metadata) | {peers.MinIO.syncs} | nothing | nothing |" in readme
    assert "Godwit 1.2.3." in "".join(readme)


def cell(rates=(700, 760, 820), p50_ms=10, p99_ms=90, idle=0.3, disk=0.1):
    return [{"ops_per_s": rate, "p50_ms": p50_ms, "p99_ms": p99_ms, "idle_share": idle, "disk_busy_share": disk}
            for rate in rates]


STALLED = cell((716, 715, 718), p50_ms=44.5, p99_ms=48.6, idle=0.6, disk=0)


@pytest.mark.parametrize("measured, words", [
    (cell(), []),
    (STALLED, ["the same in all rounds", "40 ms", "the cores are 60% idle, and the disk is 100% idle"]),
    (cell((716, 715, 718)), ["the same in all rounds"]),
    (cell((716, 715)), []),  # Two rounds may agree by chance.
    (cell((716, 715, 718), p50_ms=44, p99_ms=50, idle=0.02), []),  # Full cores explain it.
    ([*cell(p50_ms=44, p99_ms=50), None], ["40 ms"]),
    (cell(p50_ms=205, p99_ms=230), ["200 ms"]),
    (cell(p50_ms=38, p99_ms=39), []),
    (cell((700,), p50_ms=44, p99_ms=50) + cell((760, 820)), []),
    (cell(p50_ms=44, p99_ms=90), []),  # a queue
    (cell((15, 16, 17), p50_ms=245, p99_ms=258), []),  # large objects
    (cell(p50_ms=44, p99_ms=47, disk=0.95), ["40 ms"]),
    (cell(idle=0.7), ["70% idle"]),
    (cell(idle=0.7, disk=0.95), []),
    ([{"ops_per_s": 5, "idle_share": 0.7}], []),  # Nothing is known of the disk.
    ([None, None], [])])
def test_the_signs_of_an_artefact(measured, words):
    found = artefacts.signs(measured)
    assert len(found) == len(words) and all(word in sign for word, sign in zip(words, found)), found


@pytest.mark.parametrize("who", ("Godwit", "MinIO"))
def test_an_artefact_is_named_and_gives_no_ratio(who):
    got = {(case, name): cell() for case in of_peers.CASES for name in ("Godwit", "MinIO")}
    got[of_peers.MIXED, who] = STALLED
    running = [peers.Godwit, peers.MinIO]
    for lines in of_peers.ratios(got, ["MinIO"]), of_peers.readme_lines(got, running, "1.2.3"):
        assert {"| PUT 4 KiB | 1.00 (1.00 to 1.00) |", f"| {of_peers.MIXED} | not comparable |"} <= set(lines)
    assert [line.split(":")[0] for line in of_peers.flagged(got) if line.startswith("- ")] == [f"- {who}, {of_peers.MIXED}"]
    of_peers.judge_mixed(SimpleNamespace(), got, running)  # which has nothing to take a figure
    near = {(of_peers_cluster.NEAR_MS, *key): value for key, value in got.items()}
    assert f"| to MinIO | {'1.00 (1.00 to 1.00) | ' * 4}not comparable |" in of_peers_cluster.readme_lines(near, 3, "1.2.3")


def test_the_machine_is_described_by_the_change_of_its_counters():
    before = machine.Counters(10, 1000, 2000, (7,) * 17)
    after = machine.Counters(12, 1100, 2400, (7, 7, 7, 7, 107, 7, 25607, 7, 7, 1507, 7, 7, 7, 7, 7, 47, 7))
    assert machine.used(before, after) == {
        "idle_share": 0.25, "disk_busy_share": 0.75, "disk_writes_per_s": 50, "disk_mb_per_s": 6.5536,
        "disk_write_kib": 128, "disk_flushes_per_s": 20}
    assert machine.used(before._replace(disk=()), after._replace(disk=())) == {"idle_share": 0.25}


def test_puts_of_each_size_are_compared_within_their_round():
    speeds = {"256 KiB": (100, 300), "1 MiB": (150, 400), "64 MiB": (200, 400)}
    got = {(size, build): [{"mb_per_s": speed * factor, "idle_share": 0.5} for speed in speeds[size]]
           for size in speeds for build, factor in ((of_put_sizes.PRESENT, 1), (of_put_sizes.PREVIOUS, 0.5))}
    assert of_put_sizes.page(got, of_put_sizes.PRESENT)[2] == (
        "| 256 KiB | 32 | 200 (100 to 300) | 0.62 (0.50 to 0.75) | 2.00 (2.00 to 2.00) | 50% | - | - | - | - | - |")


def test_a_load_that_takes_most_of_the_machine_is_called_the_limit():
    busy = {"ops_per_s": 1000, "client_cpu_us_per_op": 1200}
    assert of_peers.load_share([busy, None], cores=2) == "60%, the limit"
    assert of_peers.load_share([busy], cores=4) == "30%"
    assert of_peers.load_share([None], cores=2) == "-"


def test_the_readme_has_the_figures_of_the_last_run(tmp):
    path = os.path.join(tmp, "README.md")
    start, end = of_peers.readme_mark("peers"), of_peers.README_END
    with open(path, "w") as file:
        file.write(f"before\n{start}\nold\n{end}\nafter\n")
    for _ in range(2):
        of_peers.write_readme(path, "peers", ["| new |", ""])
    with open(path) as file:
        assert file.read() == f"before\n{start}\n| new |\n\n{end}\nafter\n"


def test_the_readme_has_a_place_for_each_table():
    text = (ROOT / "README.md").read_text(encoding="utf-8")
    assert [text.count(of_peers.readme_mark(name)) for name in ("peers", "peers-cluster")] == [1, 1]


def test_a_run_replaces_its_own_section_only(tmp_path):
    def page(a, b):
        return f'# Subject\n\n<a id="a"></a>\n\n{a}\n\n<a id="a-b"></a>\n\n{b}\n'
    path = tmp_path / "subject.md"
    path.write_text(page("## Old\n### Part", "## Other"))
    pages.write("a", "# New\n```\n# output\n```\n## Part\n", tmp_path)
    new = "## New\n```\n# output\n```\n### Part"
    assert path.read_text() == page(new, "## Other")
    pages.write("a-b", "# Last", tmp_path)
    pages.write("c", "# Unknown", tmp_path)
    assert path.read_text() == page(new, "## Last")
    assert (tmp_path / "other.md").read_text().endswith('<a id="c"></a>\n\n## Unknown\n')


def test_every_benchmark_has_one_section():
    text = "".join(path.read_text(encoding="utf-8") for path in pages.RESULTS.glob("*.md"))
    assert [name for name in (*bench.BENCHES, "edge") if text.count(pages.anchor(name)) != 1] == []


def test_who_is_not_there_is_said_to_be_missing(tmp, monkeypatch):
    monkeypatch.setenv("PATH", tmp)
    monkeypatch.setattr(of_peers, "KINDS", [peers.MinIO, peers.SeaweedFS])
    running, missing = of_peers.start(os.path.join(tmp, "peers"))
    assert running == []
    assert [line.split()[0] for line in missing] == ["MinIO", "SeaweedFS"]
    assert all("no `" in line for line in missing)


@pytest.mark.parametrize("https", (False, True))
def test_peers_are_measured_by_turns(tmp, monkeypatch, https):
    monkeypatch.setattr(of_peers, "KINDS", [peers.Godwit, peers.Nginx])
    monkeypatch.setattr(of_peers, "CASES", {
        c: of_peers.CASES[c] for c in ("PUT 4 KiB", "GET 4 KiB",
                                       "LIST 1,000 keys")})
    monkeypatch.setattr(of_peers, "SCRATCH", tmp)
    monkeypatch.setattr(of_peers, "sync", lambda folder: None)  # It would wait for the writes of all other tests.
    run = of_peers.measure(https, 2, 0.05)
    got, running = run.got, run.running
    assert len(running) + len(run.missing) == 2
    for case in of_peers.CASES:
        assert len(got[case, "Godwit"]) == 2
        assert all(r["ops_per_s"] >= 0 and "server_cpu_us_per_op" in r
                   for r in got[case, "Godwit"]), got
    page = "\n".join(of_peers.tables(got, running))
    assert "| PUT 4 KiB |" in page and "99th percentile" in page


@pytest.mark.parametrize("present, verdict", [
    ((80, 164, 39, 81, 79), "slower"),
    ((120, 236, 61, 119, 122), "faster"),
    ((50, 240, 35, 110, 80), "within the noise"),  # much slower on average, but not reliably
    ((98, 196, 49, 98, 98), "within the noise")])
def test_only_a_change_beyond_the_noise_is_named(present, verdict):
    assert compare.Change.of((100, 200, 50, 100, 100), present).verdict == verdict


@pytest.mark.parametrize("present, status, last", [
    (100, 0, "Slower beyond the noise: none"), (80, 1, "Slower beyond the noise: list"),
    (None, 1, "Not measured: list")])
def test_a_comparison_fails_for_a_slower_or_a_broken_load(monkeypatch, capsys, present, status, last):
    monkeypatch.setenv("BENCH_LOADS", "list")
    monkeypatch.setenv("BENCH_PREVIOUS", "old")
    monkeypatch.setattr(compare, "rate", lambda program, *_: float(100 if program == "old" else present))
    assert compare.main() == status
    assert capsys.readouterr().out.splitlines()[-1] == last


def test_the_busiest_thread_limits_the_cores():
    kinds = {"http": [4.0, 4.0], "apply": [2.0], "worker": [1.0, 1.0]}
    assert threads.total(kinds) == 12
    assert threads.cores(kinds) == 6
    stop = threading.Event()

    def work():
        while not stop.is_set():
            pass
    watch = threads.Watch([os.getpid()])
    thread = threading.Thread(target=work)
    thread.start()
    try:
        while threads.total(watch.used()) < 0.05:
            time.sleep(0.01)
    finally:
        stop.set()
        thread.join()


@pytest.mark.parametrize("name", ("peer", "PEERS"))
def test_a_figure_that_is_not_known_is_refused(name):
    wrong = subprocess.run([os.path.join(ROOT, "bench/run.sh"), name],
                           stdin=subprocess.DEVNULL, capture_output=True,
                           text=True, env=environment(GODWIT=GODWIT))
    assert wrong.returncode != 0
    assert name in wrong.stderr and "peers-cluster" in wrong.stderr
