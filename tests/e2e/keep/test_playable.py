"""Goal: a fetched period plays, with the initialization segment that its clips need, from a playlist that fetch prints.

Method: ffmpeg makes the clips, a real agent takes them with declared times, and ffmpeg decodes them through the proxy.
"""
import contextlib
import functools
import http.server
import json
import pathlib
import re
import threading
import time

import pytest

from rig import util
from rig.edge import edge_at_store
from rig.edge.fetching import fetch, keep, record, trigger
from rig.edge.proxy import Proxy
from rig.server import run_godwit

store = edge_at_store.store
make_device = edge_at_store.make_device
RECIPES = pathlib.Path(__file__).parents[3] / "docs/operate/RECORDERS.md"
KEYS = "[default]\naws_access_key_id = a\naws_secret_access_key = b\n"
FORMATS = {"m4s": "-f hls -hls_time 2 -hls_segment_type fmp4 -hls_segment_filename {0}/%d.m4s {0}/list.m3u8",
           "frag.mp4": "-f hls -hls_time 2 -hls_segment_type fmp4 -hls_segment_filename {0}/%d.frag.mp4 {0}/list.m3u8",
           "ts": "-f segment -segment_time 2 {0}/%d.ts",
           "mp4": "-f segment -segment_time 2 -reset_timestamps 1 {0}/%d.mp4"}


def ffmpeg(*words):
    return util.run(util.need("ffmpeg"), "-nostdin", "-v", "error", *words).stdout


def film(d, folder, kind, begin_s, size="64x48", name="cam/"):
    """Gives the device four clips of 20 frames each. They count for ten seconds each, which absorbs its clock's error."""
    folder.mkdir()
    ffmpeg("-f", "lavfi", "-i", f"testsrc=size={size}:rate=10", "-t", "8", "-g", "10", "-c:v", "libx264", "-preset", "ultrafast",
           *FORMATS[kind].format(folder).split())
    put(d, folder / "init.mp4", name, begin_s - 10)
    for n in range(4):
        put(d, folder / f"{n}.{kind}", name, begin_s + 10 * n)


def put(d, path, name, start_s):
    if path.exists():
        start = time.strftime("%FT%TZ", time.gmtime(start_s))
        done = d.command("put", str(path), f"sensors/{d.key(name)}", "--start", start, "--duration=10s")
        assert done.returncode == 0, done.stderr


def fetch_seconds(d, since_s, until_s, **more):
    request = fetch(d, since_ms=since_s * 1000, until_ms=until_s * 1000, **more)
    request.done()
    return request


def listed(store, request, *words):
    return run_godwit("edge", "fetch", "--id", request.id, *words, "--data", store.data)


def names(store, request):
    return [line.partition("/cam/")[2] for line in listed(store, request, "--objects").stdout.split()]


@pytest.fixture
def begin_s():
    return int(time.time()) - 3600


@pytest.mark.parametrize("kind", FORMATS)
def test_the_playlist_has_every_frame_of_the_period(store, make_device, tmp_path, begin_s, kind):
    d = keep(make_device())
    if kind == "mp4":  # Another recorder has left it behind.
        d.give("cam/init.mp4", b"\0\0\0\10moov")
    film(d, tmp_path / "film", kind, begin_s)
    request = fetch_seconds(d, begin_s + 15, begin_s + 25)
    with Proxy(store, tmp_path, d.owner) as proxy:
        playlist = tmp_path / "period.m3u8"
        playlist.write_text(listed(store, request, "--playlist", proxy.credentials, "--proxy", proxy.endpoint).stdout)
        frames = ffmpeg("-protocol_whitelist", "file,http,tcp", *["-safe", "0"] * (kind == "mp4"), "-i", playlist,
                        "-vsync", "passthrough", "-f", "framecrc", "-")
    assert sum(line.startswith("0,") for line in frames.splitlines()) == 40
    assert playlist.read_text().count("#EXT-X-DISCONTINUITY") == (kind == "ts"), "its timestamps may begin anew"


def test_each_run_of_a_recorder_comes_with_its_own_init_and_no_other_camera_does(store, make_device, tmp_path, begin_s):
    d = keep(make_device())
    film(d, tmp_path / "rear", "m4s", begin_s, name="cam/rear/")
    film(d, tmp_path / "first", "m4s", begin_s, name="cam/front/")
    first = fetch_seconds(d, begin_s + 32, begin_s + 38, prefix="cam/front/")
    assert names(store, first) == ["front/init.mp4", "front/3.m4s"] == sorted(name[4:] for name in d.versions())[::-1]
    d.kill()
    d.start()
    film(d, tmp_path / "second", "m4s", begin_s + 100, size="32x32", name="cam/front/")
    second = names(store, fetch_seconds(d, begin_s + 122, begin_s + 128, prefix="cam/front/"))
    assert [d.read("cam/" + name)[0] for name in second] == [(tmp_path / "second" / name).read_bytes() for name in ("init.mp4", "2.m4s")]
    assert names(store, first) == ["front/init.mp4", "front/3.m4s"]
    (tmp_path / "keys").write_text(KEYS)
    both = listed(store, fetch_seconds(d, begin_s, begin_s + 200, prefix="cam/front/"), "--playlist", tmp_path / "keys")
    assert both.stdout.count("#EXT-X-MAP") == 2 and "was restarted" in both.stderr


@pytest.mark.parametrize("init, segment, is_clear", [("init-stream{}.m4s", "chunk-stream{}-00001.m4s", True),
                                                     ("init_{}.mp4", "out_{}_1.m4s", True),
                                                     ("init-{}x.mp4", "{}y.m4s", False)])
def test_streams_in_one_folder_get_their_own_init_or_a_warning(store, make_device, tmp_path, init, segment, is_clear):
    d, streams = keep(make_device()), (0, 1, 10)
    (tmp_path / "keys").write_text(KEYS)
    for n in streams:
        d.give("cam/" + init.format(n), b"\0\0\0\10moov")
    for n in streams:
        d.give("cam/" + segment.format(n), b"frames", x_godwit_duration="1ms")
    request = fetch(d)
    request.done()

    def play(n):
        return listed(store, request, "--playlist", tmp_path / "keys", "--prefix", "cam/" + segment.format(n))
    for n in streams:
        said = play(n)
        assert ("another stream" not in said.stderr) == is_clear
        assert not is_clear or f"/{init.format(n)}?" in said.stdout
    if "stream" in init:
        store.boto.delete_object(Bucket="sensors", Key=d.key("cam/" + init.format(0)))
        assert "another stream" in play(0).stderr


def test_an_init_outlives_the_clips_around_it_and_comes_with_a_trigger(make_device, tmp_path, begin_s):
    d = keep(make_device(), "4MiB")
    film(d, tmp_path / "film", "m4s", begin_s)
    record(d, "cam/later", *[400000] * 20)
    d.give("cam/last/9.m4s", b"segment")
    trigger(d, "before=1m&after=0s&prefix=cam/last/").done()
    d.proper({"cam/init.mp4": (tmp_path / "film/init.mp4").read_bytes(), "cam/last/9.m4s": b"segment"})


def test_cameras_below_dated_folders_are_told_apart(store, make_device, tmp_path, begin_s):
    d = keep(make_device())
    (tmp_path / "keys").write_text(KEYS)
    for n, camera in (0, "door"), (0, "yard"), (1, "door"):
        (tmp_path / "0.ts").write_text("clip")
        put(d, tmp_path / "0.ts", f"cam/hour{n}/{camera}/", begin_s + 10 * n)
    request = fetch_seconds(d, begin_s, begin_s + 20)
    assert "cover the same time" in listed(store, request, "--playlist", tmp_path / "keys").stderr
    one = listed(store, request, "--playlist", tmp_path / "keys", "--prefix", "*/*/door/")
    assert one.stdout.count("/door/0.ts?") == one.stdout.count("#EXTINF") == 2 and "warning" not in one.stderr

    def held():
        shown = json.loads(run_godwit("edge", "show", d.name, "--json", "--data", store.data).stdout)
        return [rule["periods"] for rule in shown.get("kept", {}).get("rules", []) if rule["objects"] == 3]
    assert max(period[1] for period in util.eventually(held)[0]) < (begin_s + 600) * 1000, "it has recorded nothing at their arrival"


def test_a_finished_clip_takes_the_place_of_its_copy(store, make_device, tmp_path, begin_s):
    d, start = keep(make_device()), time.strftime("%FT%TZ", time.gmtime(begin_s))
    (tmp_path / "keys").write_text(KEYS)
    d.give("cam/a.ts", b"crash", x_godwit_start=start, x_godwit_duration="10s")
    d.give("cam/a.ts", b"crash and the rest", x_godwit_start=start, x_godwit_duration="50s")
    said = listed(store, fetch_seconds(d, begin_s, begin_s + 20), "--playlist", tmp_path / "keys")
    assert len(d.versions()) == 2 and re.findall(r"#EXTINF:(\d+)", said.stdout) == ["50"] and "warning" not in said.stderr


def test_a_playlist_that_could_not_play_is_refused_by_its_cause(store, make_device, tmp_path):
    d = keep(make_device())
    (tmp_path / "keys").write_text(KEYS)
    for name, cause in ("a.jpg", "no video of the period"), ("a.m4s", "without their init.mp4"), ("a.ts", "choose one camera"):
        d.give("cam/" + name, b"x", x_godwit_duration="1ms")
        request = fetch(d)
        request.done()
        refused = listed(store, request, "--playlist", tmp_path / "keys")
        assert refused.returncode and cause in refused.stderr and not refused.stdout


def test_clips_that_the_store_can_read_play_from_the_store(store, make_device, tmp_path):
    d = keep(make_device(seal="cluster"))
    d.give("cam/a.ts", b"clip", x_godwit_duration="1ms")
    request = fetch(d)
    request.done()
    said = listed(store, request, "--playlist", f"{store.data}/credentials", "--proxy", d.url)
    assert "no proxy serves its clips" in said.stderr
    assert util.run(util.need("curl"), "-s", "--cacert", store.tls_ca, said.stdout.split()[-2]).stdout == "clip"


def test_a_prefix_that_cannot_do_what_it_seems_to_is_explained(store, make_device):
    d = keep(make_device())
    said = run_godwit("edge", "fetch", d.name, "--since", "1h", "--prefix", "cam/*", "--data", store.data)
    assert said.returncode == 0 and "is no pattern" in said.stderr
    assert "make a request with its --prefix" in listed(store, fetch(d), "--prefix", "cam/a").stderr


@pytest.mark.parametrize("option, value", [("--start", "14:02"), ("--duration", "10\r\nHost: x")])
def test_put_names_the_option_that_it_cannot_read(make_device, option, value):
    refused = make_device().command("put", __file__, option, value)
    assert refused.returncode == 2 and option + ": must be" in refused.stderr


# At the event "seeked", the element may still show the frame from before the seek.
SEEK = """const [url, done] = arguments, v = document.createElement('video'), pen = document.createElement('canvas').getContext('2d');
Object.assign(v, {muted: true, crossOrigin: 'anonymous', playbackRate: 4, src: url});
v.onerror = () => done(v.error.message);
v.requestVideoFrameCallback(() => {
  v.requestVideoFrameCallback(() => { pen.drawImage(v, 0, 0); v.play(); });
  v.currentTime = 13.5;
});
v.onended = () => done(Math.round(pen.getImageData(1, 1, 1, 1).data[0] * 219 / 255 / 8));"""


@pytest.mark.slow
@pytest.mark.parametrize("heading, change", [("ffmpeg from RTSP", ("", "")), ("ffmpeg from RTSP", ("-f segment", "-f segment -reset_timestamps 1")),
                                             ("HLS", ("", "")), ("HLS", (".m4s", ".mp4"))], ids=["ts", "reset", "m4s", "mp4"])
def test_the_playlist_of_a_recipe_seeks_in_ffmpeg_and_in_chromium(store, make_device, tmp_path, begin_s, heading, change):
    """The brightness of a frame tells its second."""
    from rig.console.browser import Browser  # Only this needs Selenium.
    d, recipe = keep(make_device()), RECIPES.read_text().partition("## " + heading)[2]
    output = re.search(r"-c copy(.*?)```", recipe, re.S)[1].replace("\\\n", "").replace("time 60", "time 4").replace(*change)
    for folder in "clips", "playlists":
        (tmp_path / folder).mkdir()
    util.run(util.need("ffmpeg"), *"-nostdin -v error -f lavfi -i color=s=64x48:r=10:d=20,geq=16+8*floor(T):128:128 -pix_fmt yuv420p -g 10".split(),
             "-c:v", "libx264", *output.replace("-strftime 1", "").replace("%Y%m%d-%H%M%S", "%d").split(), cwd=tmp_path)
    put(d, tmp_path / "clips/init.mp4", "cam/", begin_s - 100)
    for clip in sorted((tmp_path / "clips").glob("[0-9]*")):
        start = time.strftime("%FT%TZ", time.gmtime(begin_s + 4 * int(clip.stem)))
        d.give("cam/" + clip.name, clip.read_bytes(), x_godwit_start=start, x_godwit_duration="4900ms")
    request, playlist = fetch_seconds(d, begin_s, begin_s + 20), tmp_path / "period.m3u8"
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as web:
        origin = f"http://127.0.0.1:{web.server_port}"
        threading.Thread(target=web.serve_forever, daemon=True).start()
        with Proxy(store, tmp_path, d.owner, "--cors", origin) as proxy, contextlib.closing(Browser(origin)) as browser:
            playlist.write_text(listed(store, request, "--playlist", proxy.credentials, "--proxy", proxy.endpoint).stdout)
            browser.driver.get(origin)
            browser.driver.set_script_timeout(120)
            assert browser.driver.execute_async_script(SEEK, origin + "/period.m3u8") == 13
            words = ["-ss", "13.5", "-i", playlist] if heading != "HLS" and not change[0] else ["-i", playlist, "-ss", "13.5"]
            ffmpeg("-protocol_whitelist", "file,http,tcp", *words, "-frames:v", "1", "-f", "rawvideo", tmp_path / "frame")
        web.shutdown()
    assert round(((tmp_path / "frame").read_bytes()[0] - 16) / 8) == 13
