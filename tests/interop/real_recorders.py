"""Goal: with the recipes of RECORDERS.md, a random period brings every frame that was recorded in it, and no answer is false.

Method: one camera writes its number into each frame, and notes when it sent it. Five real recorders record it for a minute,
each into the folder of its own agent. The originals stay, and say what was really recorded. ffmpeg decodes the playlist of
each period through the proxy. The recorders run in real time, so this needs a machine that is not busy.
"""
import contextlib
import ftplib
import os
import pathlib
import random
import re
import subprocess
import textwrap
import threading
import time

import pytest

from rig import util
from rig.edge import edge_at_store
from rig.edge.edge_agent import Device
from rig.edge.edge_policy import give
from rig.edge.fetching import fetch
from rig.edge.proxy import Proxy
from rig.ports import free_port
from rig.server import run_godwit

store = edge_at_store.store
RECIPES = (pathlib.Path(__file__).parents[2] / "docs/operate/RECORDERS.md").read_text()
BITS, BLOCK, HEIGHT, RATE = 12, 16, 96, 10
WIDTH = BITS * BLOCK
SECONDS, WARM_UP_S, SLACK_S = 60, 10, 1.5
CLIP_S = 4
RULES = {"ffmpeg": {"start": "%Y%m%d-%H%M%S"},
         "hls": {"start": "%Y%m%d-%H%M%S"},
         "mediamtx": {"start": "%Y-%m-%d_%H-%M-%S-%f"},
         "motion": {"start": "%Y%m%d-%H%M%S"},
         "ftp": {"start": "%Y%m%d%H%M%S", "length": f"{CLIP_S}s", "zone": "+02:00", "clock": "recorder"}}


def picture(number):
    """The top has the number, and the rest moves for 8 of every 16 seconds."""
    top = b"".join(bytes([235 if number >> bit & 1 else 16]) * BLOCK for bit in range(BITS))
    shift = number * 53 % WIDTH if number // (8 * RATE) % 2 else 0
    row = (b"\xeb" * (WIDTH // 2) + b"\x10" * (WIDTH // 2)) * 2
    return top * BLOCK + row[shift:shift + WIDTH] * (HEIGHT - BLOCK)


def numbers_in(*source):
    raw = subprocess.run(["ffmpeg", "-nostdin", "-v", "fatal", *source, "-vsync", "passthrough", "-vf", f"crop={WIDTH}:2:0:{BLOCK // 2}",
                          "-pix_fmt", "gray", "-f", "rawvideo", "-"], capture_output=True, check=False).stdout
    return {sum((raw[at + bit * BLOCK + BLOCK // 2] > 128) << bit for bit in range(BITS)) for at in range(0, len(raw), 2 * WIDTH)}


class Studio(contextlib.ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder, self.sent, self.port = folder, [], free_port()
        self.url = f"rtsp://127.0.0.1:{self.port}/cam"

    def start(self, name, command, **more):
        log = self.enter_context(open(self.folder / f"{name}.log", "w"))
        process = subprocess.Popen(command, stdout=log, stderr=log, **{"cwd": self.folder / name, **more})
        self.callback(process.wait)
        self.callback(process.terminate)
        return process

    def start_mediamtx(self):
        settings = re.search(r"record: yes.*?(?=```)", RECIPES, re.S)[0].replace("60s", f"{CLIP_S}s")
        (self.folder / "mediamtx/mediamtx.yml").write_text(
            f"rtspAddress: 127.0.0.1:{self.port}\nrtspTransports: [tcp]\nrtmp: no\nhls: no\nwebrtc: no\nsrt: no\n"
            f"paths:\n  cam:\n{textwrap.indent(settings, '    ')}"
            "    recordPath: clips/%path/%Y-%m-%d_%H-%M-%S-%f\n")
        self.start("mediamtx", [util.need("mediamtx")])
        util.eventually(lambda: "[RTSP]" in (self.folder / "mediamtx.log").read_text())

    def film(self):
        camera = self.start("camera", f"ffmpeg -v error -f rawvideo -pix_fmt gray -s {WIDTH}x{HEIGHT} -r {RATE} -probesize 32 -i - "
                            f"-pix_fmt yuv420p -c:v libx264 -preset ultrafast -tune zerolatency -g {RATE} -sc_threshold 0 -f rtsp "
                            f"-rtsp_transport tcp {self.url}".split(), stdin=subprocess.PIPE, bufsize=0, cwd=self.folder)
        begin = time.time()
        for number in range(SECONDS * RATE):
            time.sleep(max(0, begin + number / RATE - time.time()))
            self.sent.append(time.time())
            camera.stdin.write(picture(number))
        camera.stdin.close()

    def start_ffmpeg(self, name, heading, **more):
        command = re.search(r"ffmpeg -nostdin.*?\n```", RECIPES.partition("## " + heading)[2], re.S)[0].strip("`").replace("\\\n", "")
        command = command.replace("rtsp://CAMERA/stream", self.url).replace("-segment_time 60", f"-segment_time {CLIP_S}")
        (self.folder / name / "playlists").mkdir()
        self.start(name, command.split(), **more)

    def start_motion(self):
        settings = re.findall(r"`((?:movie_filename|event_gap) .+?)`", RECIPES)
        (self.folder / "motion/motion.conf").write_text("\n".join([
            *settings, "daemon off", f"netcam_url {self.url}", "netcam_params rtsp_transport=tcp", f"width {WIDTH}", f"height {HEIGHT}",
            f"framerate {RATE}", "threshold 3500", "noise_tune off", "post_capture 5", "movie_output on",
            f"target_dir {self.folder}/motion/clips", "webcontrol_port 0", ""]))
        self.start("motion", [util.need("motion"), "-c", "motion.conf"])

    def upload(self, is_over):
        """A camera in another time zone sends each clip when the next one begins."""
        port, top = free_port(), self.folder / "ftp"
        (top / "clips").chmod(0o777)
        (top / "vsftpd.conf").write_text(
            f"listen=YES\nlisten_address=127.0.0.1\nlisten_port={port}\nanon_root={top}\nsecure_chroot_dir={top}\nwrite_enable=YES\n"
            "anon_upload_enable=YES\nanonymous_enable=YES\nseccomp_sandbox=NO\n")
        self.start("ftp", [util.need("vsftpd"), "vsftpd.conf"])
        (self.folder / "card/clips").mkdir(parents=True)
        self.start_ffmpeg("card", "ffmpeg from RTSP", env={**os.environ, "TZ": "CAM-2"})
        while not is_over.wait(0.5):
            for clip in sorted((self.folder / "card/clips").iterdir())[:-1]:
                with ftplib.FTP() as ftp, clip.open("rb") as file:
                    ftp.connect("127.0.0.1", port)
                    ftp.login()
                    ftp.storbinary(f"STOR clips/cam_01_{clip.name.replace('-', '')}", file)
                clip.unlink()


@pytest.fixture(scope="module")
def session(store, tmp_path_factory):
    """Gives the devices, and the time of each frame."""
    folder, devices, is_over = tmp_path_factory.mktemp("studio"), {}, threading.Event()
    for name, rule in RULES.items():
        (folder / name / "clips").mkdir(parents=True)
        devices[name] = Device(folder / name, store, "--watch", str(folder / name / "clips"), "--watch-subfolders", "--watch-leave")
        give(devices[name], {"keep": [{"prefix": "", "size": "64MiB", **rule}]})
    with Studio(folder) as studio:
        studio.start_mediamtx()
        filming, uploading = threading.Thread(target=studio.film), threading.Thread(target=studio.upload, args=[is_over])
        filming.start()
        util.eventually(lambda: "is publishing" in (folder / "mediamtx.log").read_text())
        studio.start_ffmpeg("ffmpeg", "ffmpeg from RTSP")
        studio.start_ffmpeg("hls", "HLS")
        studio.start_motion()
        uploading.start()
        filming.join()
        is_over.set()
        uploading.join()
    yield devices, studio.sent
    for device in devices.values():
        device.stop()


def recorded_by(device):
    clips = pathlib.Path(device.folder, "clips")
    init = f"concat:{clips}/init.mp4|" if (clips / "init.mp4").exists() else ""
    return set().union(*(numbers_in("-i", f"{init}{path}") for path in clips.rglob("*.*") if path.name != "init.mp4"))


def inner(parts):
    return [(since / 1000 + SLACK_S, until / 1000 - SLACK_S) for since, until in parts if until - since > 2000 * SLACK_S]


@pytest.mark.parametrize("name", RULES)
def test_ten_random_periods(store, session, name):
    device, sent = session[0][name], session[1]
    device.flush()
    times, draw = {number: sent[number] for number in recorded_by(device)}, random.Random(name)
    assert len(times) > 15 * RATE
    with Proxy(store, device.folder, device.owner) as proxy:
        for _ in range(10):
            since = sent[0] + draw.uniform(WARM_UP_S, SECONDS - 24)
            period = round(since * 1000), round((since + draw.uniform(4, 12)) * 1000)
            request = fetch(device, since_ms=period[0], until_ms=period[1])
            answer = request.done()
            playlist = pathlib.Path(device.folder, "period.m3u8")
            playlist.write_text(run_godwit("edge", "fetch", "--id", request.id, "--playlist", proxy.credentials,
                                           "--proxy", proxy.endpoint, "--data", store.data).stdout)
            played = numbers_in("-protocol_whitelist", "file,http,tcp", *["-safe", "0"] * (name == "motion"), "-i", playlist)
            for begin, end in inner([period]):
                assert {number for number, at in times.items() if begin <= at <= end} <= played, answer
            for begin, end in inner(answer["missing"]):
                assert not any(begin <= at <= end for at in times.values()), answer
            for begin, end in answer["delivered"]:
                for moment in range(begin, end, 100):
                    assert min(abs(at - moment / 1000) for at in times.values()) <= SLACK_S, answer
