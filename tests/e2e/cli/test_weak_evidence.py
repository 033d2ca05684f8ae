"""Goal: mv removes no source, --no-clobber replaces no object, and sync passes over nothing, on weak evidence.

Method: the commands reach a real server through relays with the habits of other stores.
test_copies_at_other_stores.py meets the stores themselves.
"""
import os
import re
from urllib.parse import unquote

import pytest

from rig.remotes import disguises
from rig.s3.site import Site
from rig.util import MIB, blob


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


class Other(disguises.Plain):
    """It passes on what rewrite() makes of a request, under a new signature."""

    headers = {"x-amz-request-id": "1"}

    def __init__(self, t):
        self.t, self.asked = t, []
        super().__init__(t.server.port)

    def rewrite(self, request, headers):
        """May change the request's key and query, and the headers."""

    def answer(self, request):
        request.key = unquote(request.key)
        self.asked.append((request.command, request.key))
        headers = {name.lower(): value for name, value in request.headers.items() if name.lower() not in (
            "authorization", "host", "content-length", "x-amz-date", "x-amz-content-sha256")}
        self.rewrite(request, headers)

        def forward():
            reply = self.t.raw.request(request.command, request.bucket, request.key or None, query=request.query,
                                       headers=headers, body=request.body)
            shown = {name.lower(): value for name, value in reply.headers.items()
                     if not name.lower().startswith(disguises.Plain.hidden)}
            return reply.status, self.edit(request, shown, reply.body), shown
        request.forward = forward


class IgnoresCase(Other):
    """It keeps every key in lower case. Like rclone, it lists a folder under the spelling of the request."""

    def rewrite(self, request, headers):
        request.key = request.key.lower()
        request.folder = request.query.get("prefix", "").rpartition("/")[0]
        if request.folder:
            request.query["prefix"] = request.query["prefix"].replace(request.folder, request.folder.lower(), 1)
        if "x-amz-copy-source" in headers:
            headers |= {"x-amz-copy-source": headers["x-amz-copy-source"].lower(), "x-amz-metadata-directive": "REPLACE"}

    def edit(self, request, headers, body):
        folder = request.folder.encode()
        return body.replace(b">" + folder.lower(), b">" + folder) if folder else body


class ShowsBothSteps(IgnoresCase):
    """Each key looks free until all are written, as it does to copies that run at the same time."""

    def answer(self, request):
        if request.command == "HEAD" and request.key and sum(method == "PUT" for method, _ in self.asked) < 2:
            return disguises.error(404, "NoSuchKey")
        return super().answer(request)


class OldestFirst(Other):
    """Like rclone, it lists by age. The key "a b" is the oldest on a first page, and is replaced before the second."""

    def rewrite(self, request, headers):
        if request.query.pop("continuation-token", None):
            request.query["start-after"] = "a b"
        elif request.query.get("max-keys") == "1":
            request.query["start-after"] = "a"


def test_a_key_is_found_in_a_listing_whose_order_changes_between_pages(t):
    t.write("a")
    for key in "a", "a b", "a c":
        assert t.raw.put(t.bucket, key, b"old").status == 200
    with OldestFirst(t) as store:
        t.server.cli("mv", str(t.dir / "a"), f"{t.url}/a", "--endpoint", store.url)
    assert t.files() == []


class TwoTimes(Other):
    """Like rclone for an upload in parts, it dates an object differently in its headers and in a listing.

    With @is_rewritten, the copy is followed by a write of the same bytes, which the listing does not show."""

    def __init__(self, t, is_rewritten=False):
        self.is_rewritten = is_rewritten
        super().__init__(t)

    def edit(self, request, headers, body):
        is_copied = {("GET", "from/a"), ("PUT", "to/a")} & set(self.asked[:-1])
        if "last-modified" in headers:
            headers["last-modified"] = f"Wed, 01 Jan 2020 00:00:0{int(self.is_rewritten and bool(is_copied))} GMT"
        return body


@pytest.mark.parametrize("is_rewritten", [False, True])
@pytest.mark.parametrize("way", ["download", "within", "across"])
def test_a_source_is_compared_with_the_headers_that_its_copy_has_read(t, way, is_rewritten):
    t.put("from/a")
    target = {"download": [str(t.dir)], "within": [f"{t.url}/to"],
              "across": [f"{t.url}/to", "--to-endpoint", t.server.endpoint]}[way]
    with TwoTimes(t, is_rewritten) as store:
        done = t.server.cli("mv", "-r", f"{t.url}/from", *target, "--endpoint", store.url, check=False)
    assert (done.returncode, "from/a" in t.keys()) == (int(is_rewritten), is_rewritten), done.stderr


@pytest.mark.parametrize("words", [("D", "d", "-r"), ("D/k", "d/k")])
def test_two_spellings_of_one_object_may_have_different_times(t, words):
    class DatesBySpelling(IgnoresCase):
        """rclone gives the time of an upload only for the spelling that the upload had."""

        def edit(self, request, headers, body):
            if "last-modified" in headers and self.asked[-1][1] == "D/k":
                headers |= {"last-modified": "Wed, 01 Jan 2020 00:00:00 GMT", "x-amz-content-sha256": "UNSIGNED-PAYLOAD"}
            return super().edit(request, headers, body)

    t.put("d/k")
    source, target, *flags = words
    with DatesBySpelling(t) as store:
        t.fails(1, "nothing proves", "mv", *flags, f"{t.url}/{source}", f"{t.url}/{target}", "--endpoint", store.url)
    assert t.keys() == ["d/k"]


def test_a_store_without_times_in_its_headers_can_be_emptied(t):
    class Undated(Other):
        def edit(self, request, headers, body):
            headers.pop("last-modified", None)
            return body

    t.put("a")
    with Undated(t) as store:
        t.run("mv", "-r", t.url, t.dir, "--endpoint", store.url)
    assert (t.keys(), t.files()) == ([], ["a"])


def test_a_match_that_cannot_be_asked_for_again_must_still_have_its_listed_time(t):
    class Rewritten(TwoTimes):
        def answer(self, request):
            is_second_query = "query" in request.query and request.query.get("max-keys") == "1"
            return disguises.error(403, "AccessDenied") if is_second_query else super().answer(request)

    t.put("a")
    with Rewritten(t) as store:
        t.fails(1, "has changed meanwhile", "mv", "-r", "--where", "size > 0", t.url, t.dir, "--endpoint", store.url)
    assert t.keys() == ["a"]


@pytest.mark.parametrize("names", [("a", "A"), ("d/a", "D/a")])
def test_a_later_move_does_not_replace_an_earlier_one(t, names):
    t.write(*names)
    with IgnoresCase(t) as store:
        t.run("mv", t.dir / names[0], f"{t.url}/{names[0]}", "--endpoint", store.url)
        t.fails(1, f"does not list {names[1]}, but serves", "mv", "-r", t.dir, t.url, "--endpoint", store.url)
    assert t.files() == [names[1]] and t.read(names[0]).decode() == names[0]


@pytest.mark.parametrize("first,second", [({"a": b"file"}, {"a/": b""}), ({"a/": b"bytes"}, {"a": b"file"})])
def test_a_key_that_ends_in_a_slash_loses_no_bytes_where_the_slash_is_dropped(t, first, second):
    class DropsSlash(Other):
        def rewrite(self, request, headers):
            if request.key.startswith("to/"):
                request.key = request.key.rstrip("/")

    with DropsSlash(t) as store:
        def move(objects):
            for key, body in objects.items():
                t.raw.put(t.bucket, f"from/{key}", body)
            return t.server.cli("mv", "-r", f"{t.url}/from", f"{t.url}/to", "--to-endpoint", store.url,
                                check=False, text=True).stderr

        assert "does not list to/a/" in move(first) + move(second)
    assert {*first.values(), *second.values()} <= {t.read(key) for key in t.keys()}


@pytest.mark.parametrize("upload", [True, False])
def test_no_source_is_removed_before_its_rivals_are_written(t, upload):
    t.write("A", "a")
    t.put("from/A", "from/a")
    source = (t.dir,) if upload else (f"{t.url}/from",)
    with ShowsBothSteps(t) as store:
        told = t.fails(1, "does not list to/A", "mv", "-r", "--parallel", "1", *source, f"{t.url}/to",
                       "--to-endpoint", store.url)
    left = [(t.dir / name).read_bytes() for name in t.files()] if upload else []
    held = {text[-1:] for text in left + [t.read(key) for key in t.keys() if not upload or key == "to/a"]}
    assert held == {b"A", b"a"}
    assert ("may have replaced this one" in told) == upload, "only an object has an ETag that proves its copy"


class EmptiesItsSource(IgnoresCase):
    """Like rclone, it destroys an object that it copies onto itself. Its listings have stale ETags."""

    def rewrite(self, request, headers):
        super().rewrite(request, headers)
        if headers.get("x-amz-copy-source", "").endswith(f"/{request.key}"):
            del headers["x-amz-copy-source"]

    def edit(self, request, headers, body):
        return re.sub(rb"<ETag>.*?</ETag>", b'<ETag>"stale"</ETag>', super().edit(request, headers, body))


@pytest.mark.parametrize("words", ["K k", "k K", "D/k d/k", "-r D d"])
@pytest.mark.parametrize("command", ["cp", "mv"])
def test_a_copy_onto_another_spelling_of_itself_keeps_the_object(t, command, words):
    *flags, source, target = words.split()
    key = "k" if len(words) == 3 else "d/k"
    t.put(key, text="only copy")
    with EmptiesItsSource(t) as store:
        done = t.server.cli(command, *flags, f"{t.url}/{source}", f"{t.url}/{target}", "--endpoint", store.url,
                            check=False, text=True)
    assert (done.returncode, t.keys(), t.read(key)) == (int(command == "mv"), [key], b"only copy"), done.stderr
    assert command == "cp" or ("does not list K" if target == "K" else "nothing proves") in done.stderr


def test_a_copy_to_another_object_is_left_to_the_store(t):
    t.put("from/k", "to/other")
    with Other(t) as store:
        for target in "to/k", "to/other":
            t.run("cp", f"{t.url}/from/k", f"{t.url}/{target}", "--endpoint", store.url)
    assert t.read("to/k") == t.read("to/other") == t.read("from/k") and ("GET", "from/k") not in store.asked


def test_a_move_replaces_an_equal_object_and_needs_no_right_to_look(t):
    class WriteOnly(Other):
        def answer(self, request):
            return disguises.error(403, "AccessDenied") if request.command != "PUT" else super().answer(request)

    class OldSource(Other):
        def edit(self, request, headers, body):
            if request.key == "d/a":
                headers["last-modified"] = "Wed, 01 Jan 2020 00:00:00 GMT"
            return body

    t.put("d/a", "d/b", text="same")
    t.write("d/c", "d/e")
    with OldSource(t) as store, WriteOnly(t) as box:
        t.run("mv", f"{t.url}/d/a", f"{t.url}/d/b", "--endpoint", store.url)
        t.fails(0, "could not be verified", "mv", t.dir / "d/c", f"{t.url}/d/", "--endpoint", box.url)
        t.fails(0, "relies on If-None-Match", "mv", "--no-clobber", "-r", t.dir, t.url, "--endpoint", box.url)
    assert (t.keys(), t.files()) == (["d/b", "d/c", "d/e"], [])


def test_the_markers_of_two_folders_are_not_taken_for_one(t):
    for marker in "p/", "q/":
        t.raw.put(t.bucket, marker, b"")
    with Other(t) as store:
        t.run("mv", "-r", f"{t.url}/p", f"{t.url}/q", "--endpoint", store.url)
    assert t.keys() == ["q/"]


@pytest.mark.slow
def test_a_move_removes_the_sources_of_one_batch_before_it_copies_the_next(t):
    class Counts(Other):
        def rewrite(self, request, headers):
            if request.command == "PUT" and sum(method == "PUT" for method, _ in self.asked) == 1001:
                self.left = len(t.files())

    t.write(*map(str, range(1003)))
    with Counts(t) as store:
        t.run("mv", "-r", "--parallel", "1", t.dir, t.url, "--endpoint", store.url)
    assert (store.left, t.files(), len(t.keys())) == (3, [], 1003)


class Drops(Other):
    dropped = None

    def rewrite(self, request, headers):
        headers.pop(self.dropped, None)


@pytest.mark.parametrize("header", ["x-amz-website-redirect-location", "x-amz-meta-camera", "content-type"])
def test_metadata_counts(t, s3, header):
    s3.put_object(Bucket=t.bucket, Key="from/a")
    s3.put_object(Bucket=t.bucket, Key="from/b", WebsiteRedirectLocation="/new", Metadata={"camera": "x"},
                  ContentType="text/html")
    with Drops(t) as store:
        store.dropped = header
        words = "-r", f"{t.url}/from", f"{t.url}/to", "--to-endpoint", store.url
        assert "metadata and" not in t.fails(0, f"lack their {header}", "cp", *words)
        t.fails(1, f"lacks its {header}", "mv", *words)
    assert t.keys() == ["from/b", "to/a", "to/b"]


@pytest.mark.parametrize("command", ["cp", "mv"])
def test_no_clobber_looks_first_at_a_store_that_may_ignore_the_condition(t, command):
    t.put("old", text="theirs")
    t.write("old", "new")
    with Drops(t) as store:
        store.dropped = "if-none-match"
        t.fails(1, "already exists", command, "--no-clobber", t.dir / "old", t.url, "--endpoint", store.url)
        t.fails(1, "already exists", "cp", "--no-clobber", "-", f"{t.url}/old", "--endpoint", store.url)
        t.run(command, "--no-clobber", "-r", t.dir, t.url, "--endpoint", store.url)
    assert (t.read("old"), t.read("new")) == (b"theirs", b"new") and "old" in t.files()


class HidesBelowObjects(Other):
    """Like MinIO, it does not list "a/b" while there is an "a"."""

    def edit(self, request, headers, body):
        if "list-type" in request.query and "notes" in self.t.keys():
            return re.sub(rb"<Contents><Key>notes(/|%2F).*?</Contents>", b"", body)
        return body


def test_delete_reaches_what_a_new_object_hides_or_names_it(t):
    t.write("notes")
    with HidesBelowObjects(t) as store:
        sync = "sync", "--delete", t.dir, t.url, "--endpoint", store.url
        t.put("notes/private")
        assert t.run(*sync) == ["copy notes", "delete notes/private"] and t.keys() == ["notes"]
        t.raw.delete(t.bucket, "notes")
        t.put("notes/private")
        (t.dir / "broken").symlink_to("nowhere")
        t.fails(1, "notes/private: not deleted, and the store has stopped listing it", *sync)


def test_delete_says_what_it_leaves(t):
    t.write("kept/a")
    (t.dir / "link").symlink_to("kept")
    t.put("link/x", "a.0123456789abcdef.godwit-part", "excluded")
    for marker in "kept/", "gone/":
        t.raw.put(t.bucket, marker, b"")
    sync = "sync", "--delete", "--exclude", "excluded", t.dir, t.url
    assert re.findall(r"--delete leaves .*\(1, such as (.*)\)", t.fails(0, "", *sync)) == [
        "gone/", "a.0123456789abcdef.godwit-part", "link/x"]
    assert "leaves" not in t.fails(0, "", *sync, "--quiet")
    t.fails(0, "leaves links and special files (1, such as link)", "sync", "--delete", f"{t.url}/kept", t.dir)


class StoresLate(Other):
    """Its objects seem to have been completed long after they were sent."""

    during_upload = None

    def rewrite(self, request, headers):
        if request.command == "PUT" and self.during_upload:
            self.during_upload()

    def edit(self, request, headers, body):
        return re.sub(rb"<LastModified>\d{4}", b"<LastModified>2200", body)


@pytest.mark.parametrize("command,size,keeps_time", [("sync", 9, False), ("cp", MIB, False), ("sync", 9, True)])
def test_the_next_sync_sends_an_edit_made_during_the_upload(t, monkeypatch, command, size, keeps_time):
    def edit():
        while path.stat().st_ctime_ns == before.st_ctime_ns:
            path.write_bytes(b"n" * size)
        os.utime(path, (1, 1) if keeps_time else (2, 2))

    monkeypatch.setenv("XDG_STATE_HOME", str(t.tmp / "state"))
    (path := t.dir / "f").write_bytes(blob(size))
    os.utime(path, (1, 1))
    before = path.stat()
    with StoresLate(t) as store:
        words = t.dir, t.url, "--endpoint", store.url
        store.during_upload = edit
        t.fails(int(not keeps_time), "" if keeps_time else "changed during the upload",
                command, *["-r"] * (command == "cp"), *words)
        store.during_upload = None
        assert t.run("sync", *words) == ["copy f"] and t.read("f") == b"n" * size
        assert t.run("sync", *words) == []


def test_a_move_to_a_device_does_not_wait_for_a_listing(t):
    """What an agent has delivered leaves its listing, so a batch would find its first copies gone."""
    class Device(Other):
        headers = {"server": "godwit-edge"}

    t.write("d/a", "d/b")
    with Device(t) as store:
        t.run("mv", "-r", "--parallel", "1", t.dir, t.url, "--endpoint", store.url)
    assert [method for method, _ in store.asked] == ["HEAD"] + ["PUT", "HEAD"] * 2 and t.files() == []


IN_PARTS = ("--part-size", "5MiB", "--multipart-min", "5MiB")


@pytest.mark.parametrize("algorithm", ["CRC32", "SHA256"])
def test_a_move_in_parts_checks_the_bytes_that_it_has_read(t, s3, algorithm):
    class Spoils(disguises.Plain):
        def edit(self, request, headers, body):
            return body[::-1] if "range" in request.headers else body

    data = blob(6 * MIB)
    s3.put_object(Bucket=t.bucket, Key="a", Body=data, ChecksumAlgorithm=algorithm)
    with Spoils(t.server.port) as source, Other(t) as target:
        move = ("mv", f"{t.url}/a", f"{t.url}/b", "--to-endpoint", target.url, *IN_PARTS)
        t.fails(1, f"do not match the stored {algorithm}", *move, "--endpoint", source.url)
        assert t.keys() == ["a"]
        t.run(*move)
    assert t.keys() == ["b"] and t.read("b") == data


class Breaks(Other):
    """It has no checksums and ignores If-Match. Its first download breaks in the middle, and then it calls broken()."""

    is_new = True

    def rewrite(self, request, headers):
        headers.pop("if-match", None)
        headers.pop("x-amz-checksum-mode", None)

    def broken(self):
        pass

    def edit(self, request, headers, body):
        if not (self.is_new and request.command == "GET" and request.key == "a"):
            return body
        self.is_new = False
        self.broken()
        request.send_response_only(200)
        for name, value in (headers | self.headers).items():
            request.send_header(name, value)
        request.end_headers()
        request.wfile.write(body[:len(body) // 2])
        raise ConnectionAbortedError


@pytest.mark.parametrize("to_store", [False, True])
def test_a_replaced_object_is_noticed_where_every_etag_is_empty(t, to_store):
    """rclone sends such ETags if it has no hashes."""
    class Nameless(Breaks):
        def broken(self):
            t.put("a", text="n" * 6 * MIB)

        def edit(self, request, headers, body):
            if request.key == "a":
                headers |= {"etag": '""', "last-modified": f"Mon, 01 Jan 2024 00:00:0{int(not self.is_new)} GMT"}
            return super().edit(request, headers, body)

    t.put("a", text="o" * 6 * MIB)
    target = (f"{t.url}/b", "--to-endpoint", t.server.endpoint, *IN_PARTS) if to_store else (t.dir / "a",)
    with Nameless(t) as store:
        t.fails(1, "was replaced", "cp", f"{t.url}/a", *target, "--endpoint", store.url)
    assert t.files() == [] and t.keys() == ["a"]


def test_a_part_file_does_not_block_a_store_that_ignores_ranges(t):
    class Whole(Breaks):
        def rewrite(self, request, headers):
            headers.pop("range", None)

    t.put("a", text="o" * MIB)
    with Whole(t) as store:
        copy = ("cp", f"{t.url}/a", t.dir / "a", "--endpoint", store.url)
        t.fails(1, "ignored the Range", *copy)
        t.run(*copy)
    assert t.files() == ["a"]


@pytest.mark.parametrize("method,status,code", [
    ("GET", 501, "NotImplemented"), ("GET", 404, "NoSuchKey"), ("POST", 400, "InvalidPart")])
def test_an_upload_that_cannot_be_resumed_begins_anew(t, monkeypatch, method, status, code):
    class Forgets(disguises.Plain):
        old = None

        def answer(self, request):
            if self.old is None and request.query.get("partNumber") == "2":
                self.old = request.query["uploadId"]
                return disguises.error(403, "ExpiredToken")
            if request.command == method and request.query.get("uploadId", "") == self.old:
                return disguises.error(status, code)
            return None

    monkeypatch.setenv("XDG_STATE_HOME", str(t.tmp / "state"))
    t.write("a", text="o" * 6 * MIB)
    with Forgets(t.server.port) as store:
        copy = ("cp", t.dir / "a", t.url, "--endpoint", store.url, *IN_PARTS)
        t.fails(1, "ExpiredToken", *copy)
        if method == "POST":
            t.fails(1, code, *copy)
        t.run(*copy)
    assert t.keys() == ["a"]


def test_sync_refuses_the_bytes_of_a_key_whose_slash_would_be_dropped(t):
    class DropsSlash(Other):
        def rewrite(self, request, headers):
            request.key = request.key.rstrip("/")

    t.put("from/a", "from/a/")
    with DropsSlash(t) as store:
        t.fails(1, "ends with a slash", "sync", f"{t.url}/from", f"{t.url}/to", "--to-endpoint", store.url)
    assert t.read("to/a") == b"from/a"


@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_copy_needs_no_right_to_the_tags_of_versions(t, s3, is_replaced):
    class NoVersions(disguises.Plain):
        def answer(self, request):
            if "versionId" not in request.query:
                return None
            if is_replaced:
                s3.put_object(Bucket=t.bucket, Key="a", Body=b"new", Tagging="k=new")
            return disguises.error(403, "AccessDenied")

    s3.put_bucket_versioning(Bucket=t.bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=t.bucket, Key="a", Body=b"old", Tagging="k=old")
    with NoVersions(t.server.port) as store:
        copy = ("cp", f"{t.url}/a", f"{t.url}/b", "--endpoint", store.url, "--to-endpoint", t.server.endpoint)
        if is_replaced:
            t.fails(1, "was replaced", *copy)
            return
        t.run(*copy)
    assert s3.get_object_tagging(Bucket=t.bucket, Key="b")["TagSet"] == [{"Key": "k", "Value": "old"}]
