"""`godwit proxy` on one sealed video of uncompressed frames.

The store, the proxy and the client share the machine, and use plain HTTP. curl reads through the proxy.
`godwit cat --identity` writes either into a pipe that `cat` reads, as it would for an application, or to
/dev/null, which spares it all output. Fetched bytes are counted between the proxy and the store. A seek
asks for the rest of the video from some byte, as players do, reads one frame of 150 KiB and hangs up. ffmpeg
makes several such requests, because it also reads the video's start and its index.
"""
import os
import pathlib
import subprocess
import tempfile
import time
import urllib.request
from contextlib import ExitStack, closing
from typing import Any

from peers import ratio
from rig.edge.proxy import Meter, Proxy, frame_at, record_video
from rig.server import GODWIT, Server, environment
from rig.util import MIB

SIZE = int(os.environ.get("BENCH_LARGE_MIB", "1024")) * MIB
READERS, READER_BYTES = 32, min(32 * MIB, SIZE // 2)
FRAME = 150 * 1024
SETTLE_S = 0.3  # for what the proxy fetches ahead of a reader


def open_at(link: str, offset: int) -> Any:
    return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        urllib.request.Request(link, headers={"Range": f"bytes={offset}-"}))


def measure_rates(result: Any, rounds: int, commands: dict[str, str], size: int, env: dict[str, str]) -> None:
    rates: dict[str, list[float]] = {name: [] for name in commands}
    for _ in range(1 + rounds):  # the first one fills the page cache
        for name, command in commands.items():
            start = time.perf_counter()
            subprocess.run(["bash", "-o", "pipefail", "-c", command], env=env, stdout=subprocess.DEVNULL, check=True)
            rates[name].append(size / 1e6 / (time.perf_counter() - start))
    for name, values in rates.items():
        result.measured(name, values[1:], "MB/s")
        if name != "proxy":
            result.figure(f"rate, of that of {name}", ratio(rates["proxy"][1:], values[1:]), 0.8)


def measure_memory(result: Any, proxy: Proxy) -> None:
    with ExitStack() as stack:
        readers = [stack.enter_context(open_at(proxy.link("videos", "a.mov"), i)) for i in range(READERS)]
        for _ in range(READER_BYTES // MIB):
            assert all(len(reader.read(MIB)) == MIB for reader in readers)
    result.figure(f"peak of memory with {READERS} readers", proxy.peak_bytes() / MIB, 64, at_least=False, unit=" MiB")


def measure_seeks(result: Any, link: str, meter: Meter, video: pathlib.Path, seconds: int) -> None:
    fetched = []
    for quarter in 1, 2, 3:
        with open_at(link, SIZE * quarter // 4 + FRAME) as reader:
            assert len(reader.read(FRAME)) == FRAME
            time.sleep(SETTLE_S)
        time.sleep(SETTLE_S)
        fetched.append(meter.take() / MIB)
    result.figure("fetched for a seek, the most of three", max(fetched), 1, at_least=False, unit=" MiB")
    assert frame_at(link, seconds // 2) == frame_at(video, seconds // 2)
    result.measured("fetched while ffmpeg opens the video, seeks and decodes a frame", [meter.take() / MIB], "MiB")


def measure(result: Any, rounds: int) -> None:
    with closing(Server(flags=["--segment-bytes", "0"])) as store, tempfile.TemporaryDirectory() as folder:
        key, video = f"{folder}/key", pathlib.Path(folder, "a.mov")
        env = environment(GODWIT_ENDPOINT=store.endpoint, AWS_SHARED_CREDENTIALS_FILE=store.credentials_path)
        recipient = store.cli("identity", "add", "--output", key).stdout.decode().split()[-1]
        seconds = record_video(video, SIZE)
        size = video.stat().st_size
        store.cli("mb", "videos")
        subprocess.run(f"'{GODWIT}' seal {video} -r {recipient} --output - | '{GODWIT}' cp --quiet - s3://videos/a.mov",
                       shell=True, env=env, check=True)
        with closing(Meter(store)) as meter, Proxy(store, folder, key, through=meter) as proxy:
            measure_seeks(result, proxy.link("videos", "a.mov"), meter, video, seconds)
        video.unlink()  # so that it is not written back during the rounds
        with Proxy(store, folder, key) as proxy:
            cat = f"'{GODWIT}' cat --identity {key} s3://videos/a.mov"
            measure_rates(result, rounds, {"proxy": f"curl -sSf --noproxy '*' '{proxy.link('videos', 'a.mov')}'",
                                           "godwit cat into a pipe": f"{cat} | cat",
                                           "godwit cat to /dev/null": cat}, size, env)
            measure_memory(result, proxy)
    result.text += [f"The video has {size / MIB:.0f} MiB.", __doc__.split("\n\n")[1]]
    result.write()
