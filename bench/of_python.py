"""The Python package on one sealed video of uncompressed frames, beside `godwit cat`.

The store and the reader share the machine, and use plain HTTP. The two commands take turns, and write into a pipe that `cat`
reads. A round is a whole process, so it includes Python's start and imports. Memory is that process's
largest resident size. For the range, a new process opens the object and reads 1,000 bytes across a chunk's end.
"""
import filecmp
import os
import pathlib
import subprocess
import tempfile
import time
from contextlib import closing
from typing import Any

from peers import ratio
from rig import ROOT
from rig.edge.proxy import record_video
from rig.edge.python_package import Recorder, settings
from rig.server import GODWIT, Server
from rig.util import MIB

SIZE = int(os.environ.get("BENCH_LARGE_MIB", "1024")) * MIB
READ_RANGE = """import fsspec, sys
with fsspec.open("godwit://videos/a.mov", identity=sys.argv[1]) as file:
    file.seek(int(sys.argv[2]))
    sys.stdout.buffer.write(file.read(1000))
"""
# A child's peak would otherwise include the memory of this large process, which has forked it.
USAGE = ["/usr/bin/time", "--format=%M %U %S", "--output"]


def install(folder: pathlib.Path) -> pathlib.Path:
    """Installs the package into @folder, and returns the Python that has its dependencies."""
    venv = subprocess.check_output([ROOT / "packaging/venv.sh", "tests/requirements.txt", "tests/python/requirements.txt"],
                                   text=True).strip()
    python = pathlib.Path(venv, "bin/python")
    subprocess.run([python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-index", "--no-deps",
                    "--no-build-isolation", "--target", folder, ROOT / "python"], check=True)
    return python


def into_pipe(command: list[Any], env: dict[str, str], output: Any = subprocess.DEVNULL) -> float:
    """Returns the seconds that it took."""
    start = time.perf_counter()
    subprocess.run(["bash", "-o", "pipefail", "-c", '"$@" | cat', "-", *command], env=env, stdout=output, check=True)
    return time.perf_counter() - start


def measure_range(result: Any, command: list[Any], store: Server, env: dict[str, str], video: pathlib.Path) -> None:
    offset = SIZE // 2 - 500
    with closing(Recorder(store)) as line, video.open("rb") as file:
        file.seek(offset)
        assert file.read(1000) == subprocess.check_output(
            [*command, str(offset)], env=env | {"AWS_ENDPOINT_URL": line.endpoint})
        result.figure("requests for a range of 1 kB", len(line.take_requests()), 3, at_least=False)
        result.measured("fetched for that range", [line.take() / 1024], "KiB")


def measure(result: Any, rounds: int) -> None:
    with closing(Server(flags=["--segment-bytes", "0"])) as store, tempfile.TemporaryDirectory() as name:
        site, key, video, opened, usage = (pathlib.Path(name, part) for part in ("site", "key", "a.mov", "b.mov", "usage"))
        python = install(site)
        env = settings(store, GODWIT_ENDPOINT=store.endpoint, PYTHONPATH=str(site))
        recipient = store.cli("identity", "add", "--output", str(key)).stdout.decode().split()[-1]
        record_video(video, SIZE)
        size = video.stat().st_size
        store.cli("mb", "videos")
        subprocess.run(f"'{GODWIT}' seal {video} -r {recipient} --output - | '{GODWIT}' cp --quiet - s3://videos/a.mov",
                       shell=True, env=env, check=True)
        commands = {"godwit-sealed open": [site / "bin/godwit-sealed", "open", "--output", "-"], "godwit cat": [GODWIT, "cat"]}
        commands = {what: [*USAGE, usage, *words, "--identity", key, "s3://videos/a.mov"] for what, words in commands.items()}
        measure_range(result, [python, "-c", READ_RANGE, key], store, env, video)
        with opened.open("wb") as output:  # This also fills the page cache.
            into_pipe(commands["godwit-sealed open"], env, output)
        assert filecmp.cmp(video, opened, shallow=False)
        for path in video, opened:
            path.unlink()  # so that it is not written back during the rounds
        rates: dict[str, list[float]] = {what: [] for what in commands}
        peaks: dict[str, list[float]] = {what: [] for what in commands}
        seconds: dict[str, list[float]] = {what: [] for what in commands}
        for _ in range(rounds):
            for what, command in commands.items():
                rates[what].append(size / 1e6 / into_pipe(command, env))
                kib, user, system = map(float, usage.read_text().split())
                peaks[what].append(kib / 1024)
                seconds[what].append(user + system)
        start = [into_pipe([python, "-c", READ_RANGE, key, "0"], env) for _ in range(rounds)]
    result.measured("a process that only starts, and reads 1 kB", start, "s")
    for what in commands:
        result.measured(what, rates[what], "MB/s")
        result.measured(f"memory of {what}", peaks[what], "MiB")
        result.measured(f"processor time of {what}", seconds[what], "s")
    result.figure("rate, of that of godwit cat", ratio(rates["godwit-sealed open"], rates["godwit cat"]), 0.5)
    result.figure("peak of memory", max(peaks["godwit-sealed open"]), 100, at_least=False, unit=" MiB")
    version = subprocess.check_output([python, "--version"], text=True).strip()
    result.text += [f"The video has {size / MIB:.0f} MiB, and is sealed with AES-256-GCM. The package runs on {version}.",
                    __doc__.split("\n\n")[1]]
    result.write()
