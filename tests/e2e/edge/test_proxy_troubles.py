"""Goal: `godwit proxy` passes none of its own troubles on, and serves browsers. Method: a line to the store
spoils chosen answers; clients that never retry read through the proxy."""
import calendar
import http.client
import subprocess
import time
import types
from contextlib import closing, contextmanager
from urllib.parse import parse_qs, urlsplit

import pytest

from rig.edge.proxy import Meter, Proxy, frame_at
from rig.server import GODWIT, Server, environment
from rig.util import blob, need, refused, run

ORIGIN = "https://app.example.org"
BUSY = b"<Error><Code>SlowDown</Code></Error>"
SLOW_DOWN = b"HTTP/1.1 503 Slow Down\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(BUSY), BUSY)


@contextmanager
def owner_at(server, folder):
    key = str(folder / "own.key")
    recipient = server.cli("identity", "add", "--output", key).stdout.decode().split()[-1]

    def put(bucket, name, text, **headers):
        sealed = subprocess.check_output([GODWIT, "seal", "-r", recipient, "--output", "-", "-"], input=text)
        assert server.raw().request("PUT", bucket, name, body=sealed, headers=list(headers.items())).status == 200

    with closing(Meter(server)) as line, Proxy(server, folder, key, "--hls", "--cors", ORIGIN, through=line) as proxy:
        yield types.SimpleNamespace(key=key, put=put, line=line, proxy=proxy)


@pytest.fixture(scope="module")
def owner(server, tmp_path_factory):
    with owner_at(server, tmp_path_factory.mktemp("owner")) as started:
        yield started


@pytest.fixture
def line(owner):
    yield owner.line
    owner.line.change, owner.line.down = None, False


def ask(url, method="GET", **headers):
    parts = urlsplit(url)
    with closing(http.client.HTTPConnection(parts.netloc)) as connection:
        connection.request(method, f"{parts.path}?{parts.query}", headers=headers)
        reply = connection.getresponse()
        return types.SimpleNamespace(status=reply.status, headers=reply.headers, body=reply.read())


def test_an_object_that_is_replaced_after_each_request_is_served_whole(owner, line, bucket):
    pictures = []

    def replace(answer):
        if answer.startswith(b"HTTP/1.1 206"):
            pictures.append(blob(200_000, len(pictures)))
            owner.put(bucket, "live", pictures[-1])
        return answer

    owner.put(bucket, "live", blob(300_000))
    line.change = replace
    assert ask(owner.proxy.link(bucket, "live")).body in pictures


def test_a_busy_store_is_asked_again(owner, line, bucket):
    owner.put(bucket, "a", b"text")
    line.change = lambda answer: refusals.pop() if refusals and answer.startswith(b"HTTP/1.1 206") else answer
    refusals = [SLOW_DOWN] * 2
    assert owner.proxy.s3.list_objects_v2(Bucket=bucket)["Contents"][0]["Size"] == 4
    refusals = [SLOW_DOWN] * 5
    assert ask(owner.proxy.link(bucket, "a")).body == b"text" and not refusals


def test_an_object_that_is_away_is_listed_beside_the_others(owner, line, bucket):
    owner.put(bucket, "old", b"text", **{"x-amz-meta-place": "far-away"})
    owner.put(bucket, "today", b"text")
    line.change = lambda answer: SLOW_DOWN if b"far-away" in answer else answer
    sizes = {o["Key"]: o["Size"] for o in owner.proxy.s3.list_objects_v2(Bucket=bucket)["Contents"]}
    assert sizes["old"] > sizes["today"] == 4


def test_a_wrong_key_for_names_is_no_empty_bucket(server, owner, bucket, tmp_path):
    wrong, copy = str(tmp_path / "wrong.key"), tmp_path / "copy"
    server.cli("identity", "add", "--output", wrong)
    copy.mkdir()
    (copy / "a").write_text("text")
    with Proxy(server, tmp_path, owner.key, "--names", wrong) as proxy:
        assert proxy.s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
        server.cli("cp", "--names", owner.key, str(copy / "a"), f"s3://{bucket}/door/a")
        for query in {}, {"Prefix": "door/", "Delimiter": "/"}:
            with refused(403, "AccessDenied"):
                proxy.s3.list_objects_v2(Bucket=bucket, **query)
    done = server.cli("sync", "--delete", "--names", wrong, f"s3://{bucket}/door/", str(copy), check=False)
    assert b"opens none" in done.stderr and (copy / "a").exists()
    with Proxy(server, tmp_path, owner.key, "--names", owner.key) as proxy:
        assert proxy.s3.list_objects_v2(Bucket=bucket, Prefix="hall/")["KeyCount"] == 0


def test_it_serves_only_once_the_store_has_accepted_its_keys(server, owner, line, tmp_path):
    def start(access, secret):
        return subprocess.Popen(
            [GODWIT, "proxy", "--identity", owner.key, "--credentials", tmp_path / "keys", "--listen", "127.0.0.1:0",
             "--endpoint", line.endpoint], env=environment(AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    server.cli("user", "add", "viewer", "--account", "root", "--access-key", "viewer", "--secret-key", "has-no-rights-at-all")
    for secret, words in ("a-wrong-secret", "SignatureDoesNotMatch"), ("has-no-rights-at-all", "Serving"):
        line.down = True
        with start("viewer", secret) as proxy:
            try:
                assert "not serving until" in proxy.stdout.readline()
                line.down = False
                assert words in proxy.stdout.readline()
            finally:
                proxy.terminate()
        assert (proxy.returncode == 0) == (words == "Serving")


def test_browsers_cache_nothing_and_only_named_origins_read(owner, bucket):
    owner.put(bucket, "a", b"text", **{"cache-control": "public, max-age=3600"})
    link = owner.proxy.link(bucket, "a")
    assert ask(link).headers.get_all("Cache-Control") == ["no-store"]
    preflight = {"Access-Control-Request-Method": "GET", "Access-Control-Request-Headers": "authorization,range"}
    for origin, allowed in (ORIGIN, ORIGIN), ("https://other.example.org", None):
        for reply in ask(link, Origin=origin), ask(link.partition("?")[0], "OPTIONS", Origin=origin, **preflight):
            assert reply.headers["Access-Control-Allow-Origin"] == allowed
    assert ask(link.partition("?")[0], Origin=ORIGIN).status == 403


@pytest.mark.parametrize("signature, key", [("s3", "door 1/list.m3u8"), ("s3v4", "door 1/list.m3u8"), ("s3v4", "door 1/LIST.M3U8")])
def test_a_playlists_link_opens_its_own_folder_for_as_long_as_it_lasts(server, owner, bucket, signature, key):
    foreign = ["../secret", "%2E%2E/secret", f"/{bucket}/secret", "https://example.org/a.ts", "a?acl", "a?v=1&versionId=2"]
    playlist = "\r\n".join(["#EXTM3U", '#EXT-X-MAP:URI="./a ä.ts",BYTERANGE="1@0"', "a%20ä.ts", "a%20ä.ts?v=1",
                            *foreign]).encode()
    owner.put(bucket, key, playlist)
    owner.put(bucket, "door 1/a ä.ts", b"frames")
    client = server.client(*owner.proxy.keys, endpoint=owner.proxy.endpoint, signature=signature)
    where = {"Bucket": bucket, "Key": key}
    link = client.generate_presigned_url("get_object", where, ExpiresIn=600)
    _, tag, segment, with_query, *others = ask(link).body.decode().splitlines()
    assert with_query == segment
    assert others == foreign and tag == f'#EXT-X-MAP:URI="{segment}",BYTERANGE="1@0"'
    assert ask(owner.proxy.endpoint + segment).body == b"frames"
    assert end_of(segment) == end_of(link)
    assert owner.proxy.s3.get_object(**where)["Body"].read() == playlist


def end_of(link):
    query = {name: values[0] for name, values in parse_qs(urlsplit(link).query).items()}
    if "Expires" in query:
        return int(query["Expires"])
    return calendar.timegm(time.strptime(query["X-Amz-Date"], "%Y%m%dT%H%M%SZ")) + int(query["X-Amz-Expires"])


@pytest.fixture
def viewer(tmp_path_factory):
    """An owner with the bucket "videos", and a browser, in a network of their own."""
    from rig.console.browser import Browser, own_network  # Only this needs Selenium.
    with own_network(), closing(Server()) as store, owner_at(store, tmp_path_factory.mktemp("viewer")) as owner:
        store.cli("mb", "videos")
        with closing(Browser(owner.proxy.endpoint)) as browser:
            yield owner, "videos", browser


@pytest.mark.slow
def test_ffmpeg_and_a_browser_play_an_hls_recording(viewer, tmp_path):
    owner, bucket, browser = viewer
    run(need("ffmpeg"), "-nostdin", "-v", "error", "-f", "lavfi", "-i", "testsrc2=size=160x120:rate=10", "-t", "3",
        "-pix_fmt", "yuv420p", "-g", "10", "-hls_time", "1", str(tmp_path / "day.m3u8"))
    for file in tmp_path.iterdir():
        owner.put(bucket, f"door/{file.name}", file.read_bytes())
    link = owner.proxy.link(bucket, "door/day.m3u8")
    assert frame_at(link, 1) == frame_at(tmp_path / "day.m3u8", 1)
    owner.put(bucket, "page", b"<video muted autoplay></video>", **{"content-type": "text/html"})
    browser.driver.get(owner.proxy.link(bucket, "page"))
    browser.run("document.querySelector('video').src = arguments[0]", link)
    browser.until(lambda: browser.run("const v = document.querySelector('video'); return v.ended || v.error"), seconds=120)
    assert browser.run("const v = document.querySelector('video'); return [v.error?.message, v.videoWidth]") == [None, 160]
