"""Goal: a person with a browser uploads, finds, views, downloads and deletes objects.

Method: one server, one browser for the whole file. Every test ends with what the
browser complained of, which must be nothing. Pictures go to build/console/.
"""
import base64
import gzip
import hashlib
import os
import re
import urllib.request
import zipfile

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys

from rig.console import console_fixtures
from rig.console.console_fixtures import names_shown, put_many
from rig.s3.raw_requests import get

axe = console_fixtures.axe  # a fixture
store = console_fixtures.store  # a fixture
browser = console_fixtures.browser  # a fixture
page = console_fixtures.page  # a fixture
FILM = (  # WebM: one black frame of 16 by 16 pixels
    "GkXfo59ChoEBQveBAULygQRC84EIQoKEd2VibUKHgQRChYECGFOAZwEAAAAAAAFFEU2bdLlNu4tTq4QVSalm"
    "U6yBbk27i1OrhBZUrmtTrIGTTbuLU6uEH0O2dVOsgdRNu4xTq4QcU7trU6yCATPsrgAAAAAAAAAAAAAAAAAA"
    "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAVSalmoCrXsYMPQkBEiYQ/gAAATYCGQ2hyb21lV0GG"
    "Q2hyb21lFlSua7yuuteBAXPFh+dZKbGJUg+DgQFV7oEBhoVWX1ZQOOCdsIEQuoEQU8CBAVWwkFWxgQFVuYEC"
    "VbqBDVW7gQEfQ7Z1AQAAAAAAAFPngQCgzqGjgQAAABACAJ0BKhAAEAAABwiFhYiZhIgBJBAAYGsA/v+6/0B1"
    "oaampO6BAaWfEAIAnQEqEAAQAAAHCIWFiJmEiAEkEABgawD+/7qDABxTu2uNu4uzgQC3hveBAfGB1A==")


def test_a_bucket_is_made_filled_and_read(page, store, tmp):
    page.go("#/buckets")
    page.press("Create bucket")
    page.fill(name="photos")
    page.press("Create")
    page.sees("No objects yet")
    path = os.path.join(tmp, "hello.txt")
    with open(path, "w") as file:
        file.write("a first line\n")
    page.find("input[type=file]").send_keys(path)
    page.press("hello.txt")
    page.sees("a first line", "pre")
    body = store.client().get_object(Bucket="photos", Key="hello.txt")["Body"]
    assert body.read() == b"a first line\n"


@pytest.mark.parametrize("encryption", [None, "AES256"])
def test_a_large_file_goes_in_parts_and_on_where_it_stopped(page, store, tmp, encryption):
    """Part 2 is of another file with the same size and time, as an archive's or a disk image's can be."""
    s3 = store.client()
    bucket = "large-encrypted" if encryption else "large"
    s3.create_bucket(Bucket=bucket)
    path = os.path.join(tmp, "film.bin")
    content = os.urandom(17 << 20)
    with open(path, "wb") as file:
        file.write(content)
    upload = s3.create_multipart_upload(Bucket=bucket, Key="film.bin")["UploadId"]
    for number, part in enumerate([content[:8 << 20], bytes(8 << 20), content[16 << 20:]], 1):
        s3.upload_part(Bucket=bucket, Key="film.bin", UploadId=upload, PartNumber=number, Body=part)
    if encryption:  # the upload has none, so it must begin again
        store.cli("bucket", "set", bucket, "--encryption", "on")
    page.go(f"#/objects/{bucket}")
    page.run(f"localStorage.setItem('godwit-upload {bucket}/film.bin', "
             "JSON.stringify(arguments[0]))",
             {"id": upload, "size": len(content), "part": 8 << 20,
              "modified": os.stat(path).st_mtime_ns // 1000000})
    page.run("performance.clearResourceTimings()")
    page.find("input[type=file]").send_keys(path)
    page.press("film.bin")
    page.sees("17.0 MiB")
    stored = s3.get_object(Bucket=bucket, Key="film.bin")
    sent = re.findall(r"partNumber=(\d)", page.run("return performance.getEntriesByType('resource').map((r) => r.name).join()"))
    assert stored.get("ServerSideEncryption") == encryption
    assert hashlib.md5(stored["Body"].read()).digest() == hashlib.md5(content).digest()
    assert sorted(sent) == (["1", "2", "3"] if encryption else ["2"])
    assert stored["ETag"].endswith('-3"')
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


def test_the_digest_of_a_part_is_right_at_every_edge_of_a_block(page):
    page.go("#/buckets")
    sizes = [0, 1, 55, 56, 63, 64, 65, 119, 120, 1000]
    assert page.driver.execute_async_script("""
        const [sizes, done] = arguments;
        import("/-/console/md5.js").then(({ md5 }) =>
            done(sizes.map((length) => md5(Uint8Array.from({ length }, (_, i) => 7 * i)))));""", sizes
    ) == [hashlib.md5(bytes(7 * i % 256 for i in range(size))).hexdigest() for size in sizes]


def test_editing_tags_keeps_stored_keys_and_untouched_values(page, store):
    s3 = store.client()
    where = {"Bucket": "labels", "Key": "k"}
    s3.create_bucket(Bucket="labels")
    s3.put_object(**where, Tagging="a%3Db=c&d%3De=f&pad=%20x%20&sum=1%3D1")
    page.go("#/object/labels/k")
    page.press("Edit tags")
    page.fill(tags="a=b=c\nd=e=edited\npad= x \nsum=1=1\nnew = p=q")
    page.press("Save")
    page.sees("p=q")
    assert {t["Key"]: t["Value"] for t in s3.get_object_tagging(**where)["TagSet"]} == {
        "a=b": "c", "d=e": "edited", "pad": " x ", "sum": "1=1", "new": "p=q"}


def test_an_object_is_tagged_shared_and_deleted(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="desk")
    s3.put_object(Bucket="desk", Key="a/note.txt", Body=b"to share",
                  Metadata={"author": "Ada"})
    page.go("#/object/desk/a%2Fnote.txt")
    page.sees("Ada")
    page.press("Edit tags")
    page.fill(tags="kind=letter\nyear=2026")
    page.press("Save")
    page.sees("letter")
    tags = s3.get_object_tagging(Bucket="desk", Key="a/note.txt")["TagSet"]
    assert {t["Key"]: t["Value"] for t in tags} == {"kind": "letter", "year": "2026"}
    page.press("Share")
    page.press("Create the link")
    link = page.find("dialog code").text
    assert urllib.request.urlopen(link).read() == b"to share"
    page.press("Close")
    page.press("Delete")
    page.press("Delete")
    page.sees("This folder is empty")
    assert "Contents" not in s3.list_objects_v2(Bucket="desk")


def test_what_was_deleted_comes_back_and_so_does_an_older_version(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="kept2")
    s3.put_bucket_versioning(Bucket="kept2", VersioningConfiguration={"Status": "Enabled"})
    for text in b"first", b"second":
        s3.put_object(Bucket="kept2", Key="a/b c.txt", Body=text, Metadata={"by": "Ada"})
    for _ in range(2):  # One press removes both markers.
        s3.delete_object(Bucket="kept2", Key="a/b c.txt")
    page.go("#/deleted/kept2")
    page.press("a/")
    page.press("b c.txt")
    page.sees("This object is deleted.")
    page.heard_refusal(404)
    page.find("tr:first-child [aria-label^=Restore]").click()
    page.sees("second", "pre")
    page.find("tr:last-child [aria-label^=Restore]").click()
    page.sees("first", "pre")
    assert s3.get_object(Bucket="kept2", Key="a/b c.txt")["Metadata"] == {"by": "Ada"}
    page.go("#/deleted/kept2")
    page.sees("No deleted objects")


def test_a_restore_asks_before_it_destroys_a_version(page, store):
    s3, where = store.client(), {"Bucket": "paused", "Key": "a.txt"}
    s3.create_bucket(Bucket="paused")
    for state in "Enabled", "Suspended":
        s3.put_bucket_versioning(Bucket="paused", VersioningConfiguration={"Status": state})
        s3.put_object(**where, Body=state.encode())
    page.go("#/object/paused/a.txt")
    page.find("tr:last-child [aria-label^=Restore]").click()
    page.sees("Versioning is suspended, so this destroys")
    assert s3.get_object(**where)["Body"].read() == b"Suspended"
    page.press("Restore")
    page.sees("Enabled", "pre")


def test_a_prefix_of_a_permission_has_no_wildcards(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="asked")
    for key in "a?b*/f", "axb*/f", "a?bc/f":
        s3.put_object(Bucket="asked", Key=key, Body=b"")
    page.go("#/bucket/asked")
    page.press("Add permission")
    page.fill(users="*", prefix="a/*")
    page.press("Review")
    page.sees("Leave out the *")
    page.fill(prefix="a?b*/")
    page.press("Review")
    page.press("Make it public")
    page.sees("This bucket is public.")
    for name, status in ("a%3Fb%2A/", 200), ("axb%2A/", 403), ("a%3Fbc/", 403):
        assert get(store, f"/asked/{name}f").status == get(store, f"/asked?prefix={name}").status == status


def test_a_retention_that_is_saved_unchanged_keeps_its_time(page, store):
    s3, where = store.client(), {"Bucket": "retained", "Key": "a"}
    s3.create_bucket(Bucket="retained", ObjectLockEnabledForBucket=True)
    s3.put_object(**where, Body=b"", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate="2099-01-01T12:00:00Z")
    page.go("#/object/retained/a")
    page.press("Set retention…")
    page.press("Save")
    page.settled()
    assert s3.get_object_retention(**where)["Retention"]["RetainUntilDate"].hour == 12


def test_a_picture_is_shown_and_downloaded(page, store, tmp):
    png = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAC"
                           "hwGA60e6kgAAAABJRU5ErkJggg==")
    s3 = store.client()
    s3.create_bucket(Bucket="album")
    s3.put_object(Bucket="album", Key="dot", Body=png)
    page.go("#/object/album/dot")
    page.until(lambda: page.run("return document.querySelector('img.picture').naturalWidth"))
    page.driver.execute_cdp_cmd("Browser.setDownloadBehavior",
                                {"behavior": "allow", "downloadPath": tmp})
    page.press("Download")
    path = os.path.join(tmp, "dot")
    page.until(lambda: os.path.exists(path), "the file")
    with open(path, "rb") as file:
        assert file.read() == png


def test_by_keyboard_alone(page, store):
    """Past the menu, to the search, into a dialog and out: the focus is never lost."""
    def press(*keys):
        ActionChains(page.driver).send_keys(*keys).perform()

    def focus():
        return page.run("const a = document.activeElement; return a.id || a.name ||"
                        " a.ariaLabel || a.innerText.trim() || a.tagName")
    store.client().create_bucket(Bucket="keys")
    page.go("#/buckets")
    page.driver.refresh()
    page.sees("Create bucket")
    press(Keys.TAB)
    assert focus() == "Skip to content"
    press(Keys.ENTER)
    assert focus() == "main"
    press(Keys.TAB, Keys.TAB)
    assert focus() == "Create bucket"
    press(Keys.ENTER)
    assert focus() == "name"
    press("by-key", Keys.ENTER)
    page.sees("No objects yet")
    page.until(lambda: focus() == "main")
    press("/", "abc")
    assert page.run("return document.activeElement.value") == "abc"
    page.sees("No matches")
    page.go("#/buckets")
    page.press("Delete by-key")
    press(Keys.ESCAPE)
    page.until(lambda: focus() == "Delete by-key")


def test_objects_are_found_chosen_and_deleted(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="heap")
    put_many(s3, "heap", [f"logs/{i}" for i in range(1000)])  # a page without a match
    s3.put_object(Bucket="heap", Key="year=2026/May Report*.txt", Body=b"")
    for i in range(4):
        s3.put_object(Bucket="heap", Key=f"{'ab'[i % 2]}{i}", Body=bytes(i * 1000))
    page.go("#/objects/heap")
    find = page.find("input[type=search]")
    for kind, words, found in (
            ("Name contains", "=2026/may report*", ["year=2026/May Report*.txt"]),
            ("Name starts with", "a", ["a0", "a2"]),
            ("Expression", "size > 1500", ["a2", "b3"])):
        find.clear()
        page.choose(search=kind)
        find.send_keys(words + "\n")
        page.until(lambda: names_shown(page) == found, words)
    page.press("Select all", "input")
    page.press("Delete")
    page.press("Delete")
    page.sees("Deleted 2 objects.")
    left = s3.list_objects_v2(Bucket="heap", Delimiter="/")["Contents"]
    assert [o["Key"] for o in left] == ["a0", "b1"]


def test_a_folder_is_uploaded_and_comes_back_as_an_archive(page, store, tmp):
    s3 = store.client()
    s3.create_bucket(Bucket="trips")
    files = {"trip/a.txt": b"one", "trip/day 2/\u00e4.bin": os.urandom(70000), "trip/none": b""}
    for name, content in files.items():
        os.makedirs(os.path.dirname(f"{tmp}/{name}"), exist_ok=True)
        with open(f"{tmp}/{name}", "wb") as file:
            file.write(content)
    packed = gzip.compress(b"stays packed")
    s3.put_object(Bucket="trips", Key="a.gz", Body=packed, ContentEncoding="gzip")
    s3.put_object(Bucket="trips", Key="..\\up", Body=b"stays inside")
    page.go("#/objects/trips")
    page.find("input[webkitdirectory]").send_keys(f"{tmp}/trip")
    page.sees("Uploaded 3 files.")
    page.sees("trip/", "table")
    page.driver.execute_cdp_cmd("Browser.setDownloadBehavior",
                                {"behavior": "allow", "downloadPath": tmp})
    page.press("Select all", "input")
    page.press("Download as ZIP")
    page.until(lambda: zipfile.is_zipfile(f"{tmp}/trips.zip"), "the archive")
    with zipfile.ZipFile(f"{tmp}/trips.zip") as archive:  # it checks each CRC
        assert {name: archive.read(name) for name in archive.namelist()} == {
            **files, "a.gz": packed, ".._up": b"stays inside"}
    s3.delete_object(Bucket="trips", Key="a.gz")
    page.press("Download as ZIP")
    page.sees("No archive was created. a.gz: ")
    page.heard_refusal(404)
    for size in "phone", "desktop":  # the message has room of its own
        page.resize(size)
        assert page.run("""
            const box = (css) => document.querySelector(css).getBoundingClientRect();
            return box("main").bottom <= box(".message").top + 0.5 &&
                box(".message.bad").bottom <= innerHeight + 0.5""")
    page.press("Dismiss")


def test_a_dropped_folder_is_uploaded(page, store, tmp):
    s3 = store.client()
    s3.create_bucket(Bucket="drops")
    os.makedirs(f"{tmp}/top/inner")
    with open(f"{tmp}/top/inner/a", "w") as file:
        file.write("dropped")
    page.go("#/objects/drops")
    at = page.find(".drop").rect
    for step in "dragEnter", "dragOver", "drop":
        page.driver.execute_cdp_cmd("Input.dispatchDragEvent", {
            "type": step, "x": at["x"] + 50, "y": at["y"] + 50,
            "data": {"items": [], "files": [f"{tmp}/top"], "dragOperationsMask": 1}})
    page.sees("Uploaded top/inner/a.")
    assert s3.get_object(Bucket="drops", Key="top/inner/a")["Body"].read() == b"dropped"


def test_folders_are_made_and_deleted_with_what_is_in_them(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="shelf")
    put_many(s3, "shelf", [f"old/{i}" for i in range(1001)])  # more than a page
    s3.put_object(Bucket="shelf", Key="old-letter", Body=b"")
    page.go("#/objects/shelf")
    page.press("New folder")
    page.fill(name="/new year/")
    page.press("Create")
    page.sees("new year", "h1")
    page.sees("This folder is empty")
    page.go("#/objects/shelf")
    page.press("Select old/", "input")
    page.press("Delete")
    page.sees("Everything in a folder is deleted", "dialog")
    page.press("Delete")
    page.sees("Deleted 1 folder.")
    left = s3.list_objects_v2(Bucket="shelf")["Contents"]
    assert [o["Key"] for o in left] == ["new year/", "old-letter"]


def test_keys_that_xml_cannot_carry_are_deleted(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="controls")
    for key in "a/plain", "a/red\x1b[0m", "a/\uffff", "a/../bell\x07", "bell\x07":
        s3.put_object(Bucket="controls", Key=key, Body=b"")
    page.go("#/objects/controls")
    page.press("Select a/", "input")
    page.press("Delete")
    page.press("Delete")
    page.settled()
    assert [o["Key"] for o in s3.list_objects_v2(Bucket="controls")["Contents"]] == ["bell\x07"]


def test_delete_says_whether_it_can_be_undone(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="undo")
    s3.put_object(Bucket="undo", Key="a", Body=b"a")
    page.go("#/object/undo/a")
    for status, words in ((None, "cannot be undone, because"), ("Enabled", "This can be undone:"),
                          ("Suspended", "cannot be undone, except")):
        if status:
            s3.put_bucket_versioning(Bucket="undo", VersioningConfiguration={"Status": status})
        page.press("Delete", ".destroys")
        page.sees(words, "dialog")
        page.press("Cancel")
        page.settled()


def test_an_upload_asks_before_it_replaces(page, store, tmp_path):
    s3 = store.client()
    s3.create_bucket(Bucket="twice")
    for key in "in/old", "in/newer":
        s3.put_object(Bucket="twice", Key=key, Body=b"1")
    for name in "old", "new":
        (tmp_path / name).write_text("22")
    page.go("#/objects/twice/in%2F")
    for question, answer, said, sizes in (
            ("1 object", "Cancel", "", {"in/old": 1}),
            ("1 object", "Skip existing", "Uploaded new.", {"in/old": 1, "in/new": 2}),
            ("2 objects", "Replace", "Uploaded 2 files.", {"in/old": 2, "in/new": 2})):
        page.find("input[type=file]").send_keys(f"{tmp_path}/old\n{tmp_path}/new")
        page.sees(f"Replace {question}?", "dialog")
        page.press(answer)
        page.sees(said)
        page.settled()
        stored = s3.list_objects_v2(Bucket="twice")["Contents"]
        assert {o["Key"]: o["Size"] for o in stored} == {"in/newer": 1, **sizes}


def test_a_column_sorts_the_whole_folder(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="sorted")
    put_many(s3, "sorted", ["dir/a", *(f"m{i:03}" for i in range(200))])  # more than a page
    for key, size in ("x.JPG", 100), ("y.csv", 20), ("z.zip", 3):
        s3.put_object(Bucket="sorted", Key=key, Body=bytes(size))
    page.go("#/objects/sorted")
    for title, way, first in (("Name", "descending", ["z.zip", "y.csv"]),
                              ("Size", "ascending", ["m000", "m001"]),
                              ("Size", "descending", ["x.JPG", "y.csv"])):
        page.press(title)
        page.sees(title, f"[aria-sort={way}]")
        assert names_shown(page)[:3] == ["dir/", *first]
        assert page.run("return document.activeElement.innerText") == title
    icons = page.run("return [...document.querySelectorAll('a.main svg')].map((i) => i.dataset.icon)")
    assert icons[:5] == ["folder", "image", "table", "archive", "file"]
    page.picture("sorted")
    page.press("Show more")
    page.sees("204 items")
    assert len(set(names_shown(page))) == 204


def test_json_sound_video_and_pdf_are_shown(page, store):
    s3 = store.client()
    s3.create_bucket(Bucket="media")
    wave = (b"RIFF\x2c\0\0\0WAVEfmt \x10\0\0\0\1\0\1\0\x40\x1f\0\0\x40\x1f\0\0"
            b"\1\0\x08\0data\x08\0\0\0" + b"\x80" * 8)
    s3.put_object(Bucket="media", Key="sound", Body=wave)
    s3.put_object(Bucket="media", Key="film", Body=base64.b64decode(FILM))
    s3.put_object(Bucket="media", Key="a.json", Body=b'{"a":[12345678901234567890,{}],"b":"c, d"}')
    s3.put_object(Bucket="media", Key="paper", ContentType="text/html",
                  Body=b"%PDF-1.4\n<script>parent.hurt=1</script>")
    for key, tag in ("sound", "audio"), ("film", "video"):
        page.go(f"#/object/media/{key}")
        page.until(lambda: page.run(f"return document.querySelector('{tag}').readyState"), tag)
    page.go("#/object/media/a.json")
    page.sees('{\n  "a": [\n    12345678901234567890,\n    {}\n  ],\n  "b": "c, d"\n}', "pre")
    page.go("#/object/media/paper")
    page.until(lambda: page.run("return document.querySelector('iframe').contentDocument"
                                "?.contentType") == "application/pdf", "the PDF viewer")
    assert page.run("return window.hurt") is None
    page.go("#/buckets")


def downloaded(page, button, path):
    page.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(path.parent)})
    page.press(button)
    page.until(path.exists, "the file")
    return path


@pytest.mark.parametrize("name, body", [("packed", gzip.compress(b"stays packed")), ("sealed", b"GWSE\x01\x00" + bytes(99))],
                         ids=["packed", "sealed"])
def test_a_download_has_the_stored_bytes(page, store, tmp_path, name, body):
    """A sealed object may carry the Content-Encoding of what is inside it."""
    store.client().create_bucket(Bucket=name)
    store.client().put_object(Bucket=name, Key="a.json.gz", Body=body, ContentEncoding="gzip")
    page.go(f"#/object/{name}/a.json.gz")
    assert downloaded(page, "Download", tmp_path / "a.json.gz").read_bytes() == body


def test_a_folder_that_a_search_has_found_is_archived_with_its_objects(page, store, tmp_path):
    store.client().create_bucket(Bucket="sought")
    for key in "trip/", "trip/a":
        store.client().put_object(Bucket="sought", Key=key, Body=b"")
    page.go("#/objects/sought")
    page.find("input[type=search]").send_keys("t")
    page.sees("trip/a")
    page.press("Select trip/", "input")
    assert zipfile.ZipFile(downloaded(page, "Download as ZIP", tmp_path / "trip.zip")).namelist() == ["trip/", "trip/a"]
