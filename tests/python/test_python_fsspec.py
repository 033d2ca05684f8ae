"""Goal: the file system behaves as the others of fsspec do, and the libraries that build on fsspec can use it.
Method: fsspec's abstract tests, the same calls on s3fs with plain objects, and the libraries themselves,
all against a real store."""
import _thread
import contextlib
import errno
import io
import json
import os
import pickle
import queue
import random
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import fsspec
import pytest
from botocore.exceptions import EndpointConnectionError
from fsspec import generic
from fsspec.callbacks import Callback
from fsspec.spec import AbstractBufferedFile
from fsspec.tests import abstract

from godwit_sealed import (DamagedError, DownloadError, Identity, OptionWarning, PlainFile, WrongKeyError,
                           open_sealed)
from godwit_sealed.identity import load_identities

pytestmark = pytest.mark.filterwarnings("error::godwit_sealed.OptionWarning")
CHUNK = 65536
TEXT = random.Random(0).randbytes(8 * CHUNK)


def with_options(options, **more):
    return fsspec.filesystem("godwit", **options | more)


def files_in(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.fixture(scope="module")
def s3(options):
    return fsspec.filesystem("s3", use_listings_cache=False,
                             **{name: value for name, value in options.items() if name != "identity"})


class TestAbstractGet(abstract.AbstractGetTests, abstract.AbstractFixtures):
    """Of fsspec's abstract tests, only those of `get` do nothing but read."""

    test_get_glob_edge_cases = pytest.mark.slow(abstract.AbstractGetTests.test_get_glob_edge_cases)

    @pytest.fixture
    def fs(self, options, put, bucket):
        """The tests lay out their objects through the file system, so this one gets methods that seal."""
        fs = with_options(options)
        get = fs.get

        def get_unless_folder(*arguments, **more):
            with contextlib.suppress(IsADirectoryError):  # Without recursive=True, fsspec writes nothing, and succeeds.
                get(*arguments, **more)

        fs.get = get_unless_folder
        fs.touch = fs.pipe = lambda path, value=b"": put(path.partition("/")[2], value)
        fs.mkdir = fs.makedirs = fs.rm = lambda *_, **__: None
        return fs

    @pytest.fixture
    def fs_path(self, bucket):
        return bucket


def test_the_same_calls_on_s3fs_give_the_same_results(fs, s3, store, put, bucket, tmp_path):
    plain = f"{bucket}-plain"
    s3.mkdir(plain)
    for key, text in {"a.bin": TEXT, "empty": b"", "d/b é.txt": b"1\n2\n3", "d/e/c.txt": b"c", "d.txt": b"d"}.items():
        put(key, text, *["--compress"] * key.endswith(".txt"))
        s3.pipe(f"{plain}/{key}", text)

    def read_about(file):
        with file:
            return (file.size, file.read(3), file.seek(CHUNK - 1), file.read(2), file.tell(), file.loc,
                    file.seek(-5, 2), file.read(9), file.read(1), file.seek(7), file.readuntil(b"z"), file.readline(),
                    file.readinto(buffer := bytearray(5)), buffer, pickle.loads(pickle.dumps(file)).read(4),
                    file.path, file.full_name.partition("://")[2], file.info()["size"], file.mode, file.blocksize,
                    file.readable(), file.seekable(), file.writable(), isinstance(file, AbstractBufferedFile))

    def get(system, source, **more):
        shutil.rmtree(tmp_path / "got", ignore_errors=True)
        system.get(source, f"{tmp_path}/got/", **more)
        return sorted(files_in(tmp_path / "got").items())

    refused = ["fs.ls(b + '/x')", "fs.info(b + '/x')", "fs.cat(b + '/x')", "fs.cat(b + '/x*')", "fs.open(b + '/x')",
               "fs.get_mapper(b)['x']", "get(fs, b + '/x')"]
    calls = refused + [
        "[sorted(fs.ls(b + p)) for p in ('', '/d/', '/a.bin')]",
        "fs.find(b), fs.find(b, maxdepth=2), fs.find(b + '/d', withdirs=True), fs.find(b + '/x')",
        "[fs.glob(b + p) for p in ('/*', '/d*', '/**/*.txt', '/d/**', '/*/', '/d/?', '/[ae]*', '/x*', '/d', '/x')]",
        "[(top, sorted(folders), sorted(files)) for top, folders, files in fs.walk(b)]",
        "[f(b + p) for f in (fs.exists, fs.isfile, fs.isdir) for p in ('', '/d', '/d/', '/empty', '/x')]",
        "[fs.info(b + p)[k] for p in ('/d', '/d.txt', '/empty') for k in ('name', 'type', 'size')]",
        "fs.du(b), fs.du(b + '/d', total=False), fs.sizes([b + '/a.bin', b + '/empty'])",
        "fs.expand_path(b + '/d', recursive=True), fs.expand_path([b + '/d*', b + '/x'])",
        "fs.cat(b + '/a.bin'), fs.cat(b + '/d/*.txt'), fs.cat([b + '/empty', b + '/x'], on_error='omit')",
        "fs.cat(b + '/a.bin', start=5, end=9)",
        "[fs.cat_file(b + '/a.bin', start=s, end=e) for s, e in ((5, None), (None, 5), (-9, -2), (3, 10**7))]",
        "fs.cat_ranges([b + '/a.bin', b + '/d.txt'], [70000, 0], [70010, 1])",
        "fs.head(b + '/a.bin', 7), fs.tail(b + '/a.bin', 7), fs.read_text(b + '/d/b é.txt')",
        "fs.read_block(b + '/d/b é.txt', 1, 2, b'\\n'), list(fs.open(b + '/d/b é.txt'))",
        "fs.tree(b), fs.tree(b, display_size=True)",
        "dict(fs.get_mapper(b + '/d'))",
        "read_about(fs.open(b + '/a.bin', block_size=1 << 20))",
        "get(fs, b + '/d', recursive=True), get(fs, b + '/d/', recursive=True), get(fs, b + '/**/*.txt')",
        "get(fs, [b + '/empty', b + '/d/e/c.txt']), get(fs, b + '/', recursive=True, maxdepth=2)",
        "get(fs, b + '/d/e*', recursive=True), get(fs, b + '/d/*', recursive=True, maxdepth=1)",
    ]

    def outcome(call, system, root):
        try:
            return repr(eval(call, {"fs": system, "b": root, "get": get, "read_about": read_about})).replace(root, "B")
        except (FileNotFoundError, KeyError) as error:
            return type(error)

    for call in calls:
        ours, theirs = outcome(call, fs, bucket), outcome(call, s3, plain)
        assert ours == theirs and isinstance(ours, str) == (call not in refused), call


def test_get_fails_where_fsspec_would_omit_an_object(fs, put, bucket, tmp_path):
    put("d/a"), put("d/e/a")
    with pytest.raises(IsADirectoryError, match="give recursive=True"):
        fs.get(f"{bucket}/d", tmp_path)
    with pytest.raises(DownloadError, match="another object"):
        fs.get([f"{bucket}/d"], tmp_path, recursive=True)


def test_the_generic_rsync_downloads(options, put, bucket, tmp_path):
    put("d/a", b"a"), put("d/e/b", b"b")
    generic.set_generic_fs("godwit", **options)
    generic.set_generic_fs("file")
    generic.rsync(f"godwit://{bucket}/d", f"file://{tmp_path}/copy", inst_kwargs={"default_method": "generic"})
    assert files_in(tmp_path) == {"copy/a": b"a", "copy/e/b": b"b"}


def test_a_new_file_system_reads_the_credentials_again(options, store, put, tmp_path, monkeypatch):
    path, file = put("a", b"a"), tmp_path / "credentials"
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(file))
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")
    keyless = {name: options[name] for name in ("identity", "endpoint_url")}
    profile = f"[default]\naws_access_key_id = {store.credentials[0]}\naws_secret_access_key = "
    file.write_text(profile + "outdated")
    with pytest.raises(PermissionError):
        with_options(keyless).cat(path)
    file.write_text(profile + store.credentials[1])
    assert with_options(keyless).cat(path) == b"a"


@pytest.mark.parametrize("sealed_names", [False, True])
def test_a_version_is_read_even_if_the_object_is_deleted(options, s3, put, bucket, owner, tmp_path, sealed_names):
    names = owner.key if sealed_names else None
    s3.call_s3("put_bucket_versioning", Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    fs, aware = with_options(options, names=names), with_options(options, names=names, version_aware=True)
    path = put("a", TEXT, names=names)
    old = aware.info(path)["VersionId"]
    put("a", b"new", names=names)
    new, named = aware.info(path)["VersionId"], f"{path}?versionId={old}"
    assert fs.cat(path) == fs.cat(path, version_id=new) == b"new"
    assert with_options(options, names=names, version_id=None).cat(path) == b"new"
    for _ in "replaced", "deleted":
        copy = pickle.loads(pickle.dumps(fs.open(path, version_id=old)))
        assert copy.read() == aware.open(named).read() == aware.cat_file(named) == TEXT
        assert fs.cat(path, version_id=old) == fs.read_bytes(path, version_id=old) == TEXT
        assert fs.cat_ranges([path], [-5], [None], version_id=old) == [TEXT[-5:]]
        assert fs.info(path, version_id=old)["size"] == aware.size(named) == copy.info()["size"] == len(TEXT)
        assert aware.ls(named, detail=True, sizes=True)[0]["size"] == len(TEXT)
        assert aware.find(named, detail=True, sizes=True)[path]["size"] == len(TEXT)
        assert fs.exists(path, version_id=old) and fs.modified(path, old) <= fs.modified(path, new)
        fs.get(path, tmp_path / "1", version_id=old)
        fs.get(path, f"{tmp_path}/2/", version_id=old)
        fs.get([path], [tmp_path / "3"], version_id=old)
        fs.get_file(path, tmp_path / "4", version_id=old)
        aware.get(named, tmp_path / "5")
        aware.get([named], tmp_path / "6")
        assert files_in(tmp_path) == dict.fromkeys(["1", "2/a", "3", "4", "5", "6/a"], TEXT)
        shutil.rmtree(tmp_path)
        for stored in s3.find(bucket):
            s3.rm_file(stored)
    other = put("d/b", names=names)
    for missing in other, f"{bucket}/d":
        assert not fs.exists(missing, version_id=old)
        with pytest.raises(FileNotFoundError, match=f"no version {old}"):
            fs.get(missing, tmp_path / "x", recursive=True, version_id=old)
    with pytest.raises(ValueError, match="version_id: a version belongs to one object"):
        fs.get(f"{bucket}/*", tmp_path, version_id=old)
    with pytest.raises(ValueError, match="version_id: .* but the path names"):
        aware.open(named, version_id=new)
    with pytest.raises(TypeError, match="version_id: give it to a method"):
        fsspec.open(f"godwit://{path}", version_id=old, **options)


def test_a_store_that_ignores_the_version_is_not_believed(options, put, monkeypatch):
    path, fs = put("a", b"newest"), with_options(options)
    call = fs._store.call
    monkeypatch.setattr(fs._store, "call", lambda operation, VersionId=None, **rest: call(operation, **rest))
    for read in fs.cat, fs.exists:
        with pytest.raises(OSError, match="did not answer with the version 1"):
            read(path, version_id="1")
    assert fs.cat(path, version_id="null") == b"newest"


def test_an_option_without_effect_gets_a_warning(fs, options, put, bucket, tmp_path):
    path = put("a", b"a")
    for call in (fs.open, fs.cat, fs.cat_file, fs.ls, fs.find, fs.glob, fs.info, fs.exists, fs.du,
                 lambda at, **more: list(fs.walk(at, **more)), lambda at, **more: fs.get(at, tmp_path, **more),
                 lambda at, **more: fs.get_file(at, io.BytesIO(), **more)):
        with pytest.warns(OptionWarning, match="^versions: ") as seen:
            call(path, versions=True)
        assert len(seen) == 1
        call(path, versions=False, refresh=True)
    with pytest.warns(OptionWarning, match="^version_id: "):
        fs.ls(path, version_id="1")
    with pytest.warns(OptionWarning, match="^default_cache_type: "):
        with_options(options, default_cache_type="all")


def test_a_pattern_that_could_match_sealed_names_fails(fs, options, put, bucket, owner):
    path = put("plain/temp/1")
    put("TemperaturesOfBuilding12/notes.txt")  # That folder has the form of a sealed one.
    assert fs.glob(f"{bucket}/*/temp/*") == [path] and not fs.exists(f"{bucket}/other")
    assert fs.glob(f"{bucket}/**/1") == [path] and fs.glob(f"{bucket}/*.csv") == []
    put("hidden/temp/1", names=owner.key)
    for pattern in "*/temp/*", "**/1", "plain*/*/*":
        with pytest.raises(WrongKeyError, match="pass names="):
            fs.glob(f"{bucket}/{pattern}")
        assert with_options(options, skip_unopened=True).glob(f"{bucket}/{pattern}") == [path]
    assert len(fs.glob(f"{bucket}/*/*/*")) == 2 and fs.glob(f"{bucket}/plain/*/*") == [path]
    assert fs.glob(f"{bucket}/*/*/*/x") == fs.glob(f"{bucket}/plain/x*") == [], "no sealed name lies there"


@pytest.mark.parametrize("way", ["download_folder", "folder", "pattern", "list", "pairs"])
def test_a_download_goes_on_after_a_denied_object(store, options, put, bucket, tmp_path, way):
    paths = [put(f"d/{name}", name.encode()) for name in "abcd"]
    (policy := tmp_path / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"], "Resource": f"arn:aws:s3:::{bucket}*"},
        {"Effect": "Deny", "Action": "s3:GetObject", "Resource": [f"arn:aws:s3:::{path}" for path in paths[:3:2]]}]}))
    user = json.loads(store.cli("user", "add", bucket, "--account", "root", "--policy", str(policy), "--json").stdout)
    fs, folder = with_options(options, key=user["access_key"], secret=user["secret_key"]), tmp_path / "folder"
    with pytest.raises(DownloadError) as raised:
        {"download_folder": lambda: fs.download_folder(f"{bucket}/d", folder),
         "folder": lambda: fs.get(f"/{bucket}/d", folder, recursive=True),
         "pattern": lambda: fs.get(f"{bucket}/d/*", folder),
         "list": lambda: fs.get(paths, folder),
         "pairs": lambda: fs.get(paths, [folder / name for name in "abcd"])}[way]()
    assert files_in(folder) == {"b": b"b", "d": b"d"}
    for error in raised.value, pickle.loads(pickle.dumps(raised.value)):
        assert isinstance(error, PermissionError) and isinstance(error, DownloadError)
        assert [line.partition(": ")[0] for line in str(error).splitlines()] == paths[:3:2]


def test_a_download_goes_on_after_a_vanished_object_or_a_refusal_of_the_disk(fs, s3, put, bucket, tmp_path):
    paths = [put(key, b"text") for key in ("a/b", "c", "d")]
    (tmp_path / "a").write_bytes(b"no folder")
    remove = Callback(hooks={"remove": lambda size, value: value == 1 and s3.rm_file(paths[1])})
    with pytest.raises(DownloadError, match=f"{paths[0]}: .*\n{paths[1]}: .*no such object") as raised:
        fs.get(f"{bucket}/", tmp_path, recursive=True, callback=remove)
    assert raised.value.errno == errno.ENOTDIR and files_in(tmp_path) == {"a": b"no folder", "d": b"text"}
    with pytest.raises(DownloadError, match="another object of this download"):
        fs.get([paths[0], paths[2]], [tmp_path / "e"] * 2)


def test_a_download_ends_if_the_store_is_unreachable(options, tmp_path, monkeypatch):
    fs, calls = with_options(options), []

    def refuse(*arguments, **_):
        calls.append(arguments)
        raise EndpointConnectionError(endpoint_url="the store")

    monkeypatch.setattr(fs._store, "call", refuse)
    with pytest.raises(EndpointConnectionError):
        fs.get(["b/1", "b/2"], [tmp_path / "1", tmp_path / "2"])
    assert len(calls) == 1


def test_get_omits_no_folder_that_is_named_like_an_object(fs, put, bucket, tmp_path):
    for key in "top/a", "top/a/x", "top/b":
        put(key, key.encode())
    fs.get(f"{bucket}/top/a/", tmp_path / "folder", recursive=True)
    assert (tmp_path / "folder/x").read_bytes() == b"top/a/x"
    fs.get(f"{bucket}/top/a", tmp_path / "object")
    assert (tmp_path / "object").read_bytes() == b"top/a"
    with pytest.raises(DownloadError, match="'a/x': 'a/' collides with 'a'"):
        fs.get(f"{bucket}/top/*", tmp_path / "all", recursive=True)
    assert (tmp_path / "all/b").read_bytes() == b"top/b"


def test_a_tilde_is_the_home_folder(fs, put, bucket, tmp_path, monkeypatch):
    path = put("a", b"a")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    fs.get(path, "~/1"), fs.get(bucket, "~/2", recursive=True), fs.get([path], ["~/3"]), fs.get_file(path, "~/4")
    fs.download_folder(bucket, "~/5"), fs.get(path, "~")
    assert sorted(files_in(tmp_path)) == [f"home/{name}" for name in ("1", "2/a", "3", "4", "5/a", "a")]


class Tree(Callback):
    def branched(self, source, target, **_):
        self.kw[source] = Callback()
        return self.kw[source]


def test_get_reports_its_progress(fs, put, bucket, tmp_path):
    paths = [put("a", TEXT), put("b", TEXT, "--compress")]
    for source, target, count in (f"{bucket}/*", tmp_path, 2), (paths, [tmp_path / "1", tmp_path / "2"], 2), (paths[0], tmp_path / "3", 1):
        fs.get(source, target, callback=(tree := Tree()))
        assert (tree.size, tree.value) == (count, count)
        assert {path: (of.size, of.value) for path, of in tree.kw.items()} == dict.fromkeys(paths[:count], (len(TEXT),) * 2)


def test_a_pickled_file_reads_the_same_bytes_and_has_no_key(options, put, owner, tmp_path, monkeypatch):
    path = put("a", TEXT, names=owner.key)
    for folder in "here", "there":
        (tmp_path / folder).mkdir()
    shutil.copy(owner.key, tmp_path / "here/my.key")
    monkeypatch.chdir(tmp_path / "here")
    with with_options(options, identity=["my.key"], names="my.key").open(path) as file:
        assert isinstance(file, PlainFile) and file.read(10) == TEXT[:10]
        packed = pickle.dumps(file)
    assert load_identities(owner.key)[0].secret not in packed and b"AGE-SECRET-KEY" not in packed
    monkeypatch.chdir(tmp_path / "there")
    assert pickle.loads(packed).read() == pickle.loads(pickle.dumps(file)).read() == TEXT[10:]
    os.rename(tmp_path / "here/my.key", "my.key")  # as on another machine
    assert pickle.loads(packed).read() == TEXT[10:]
    with open(owner.key) as key:
        by_text = with_options(options, identity=(identity := Identity(key.read())), names=identity)
    assert identity.secret in pickle.dumps(by_text) and pickle.loads(pickle.dumps(by_text.open(path))).read() == TEXT
    put("a", bytes(len(TEXT)), names=owner.key)
    with pytest.raises(OSError, match="replaced while it was open"):
        pickle.loads(packed)


@pytest.mark.parametrize("flags", [[], ["--compress"]])
def test_native_threads_that_seek_and_read_get_their_own_bytes(fs, put, flags):
    file, all_have_sought = fs.open(put("a", TEXT, *flags)), threading.Barrier(4, timeout=120)
    results = queue.Queue()

    def read(start):
        file.seek(start)
        all_have_sought.wait()
        results.put((start, file.read(CHUNK)))

    starts = range(0, 7 * CHUNK, 7 * CHUNK // 4)
    for start in starts:
        _thread.start_new_thread(read, (start,))
    assert dict(results.get(timeout=120) for _ in starts) == {start: TEXT[start:start + CHUNK] for start in starts}
    with ThreadPoolExecutor(4) as threads:
        file.seek(0)
        parts = threads.map(file.read, [CHUNK] * 8)
        assert sorted(parts) == sorted(TEXT[at:at + CHUNK] for at in range(0, len(TEXT), CHUNK))


def test_threads_can_take_a_file_over_from_each_other(owner):
    file = open_sealed(io.BytesIO(owner.seal(b"0123456789")), owner.key)
    with ThreadPoolExecutor(1) as thread:
        def other(method, *arguments):
            return thread.submit(method, *arguments).result()

        file.seek(2)
        assert (other(file.read, 2), file.read(2), other(file.tell)) == (b"23", b"45", 6)
        assert (file.seek(0, io.SEEK_END), other(file.seek, 1), file.read(1), other(file.read, 1)) == (10, 1, b"1", b"2")
        assert (file.seek(0), other(file.seek, 7), other(file.read, 1), file.read()) == (0, 7, b"7", b"89")


def cached(kind, options, tmp_path, **more):
    return fsspec.filesystem(kind, target_protocol="godwit", target_options=options, cache_storage=str(tmp_path),
                             skip_instance_cache=True, **more)


@pytest.mark.parametrize("kind", ["blockcache", "filecache", "simplecache"])
@pytest.mark.parametrize("flags", [[], ["--compress"]])
def test_the_caches_of_fsspec_keep_what_they_have_read(options, line, put, tmp_path, kind, flags):
    for path, text in (put("a", TEXT, *flags), TEXT), (put("empty", b"", *flags), b""):
        fs = cached(kind, options, tmp_path)
        # The second part leaves out one block, and ends with the last one.
        for start, end in (CHUNK + 5, CHUNK + 9), (2 * CHUNK, 9 * CHUNK), (0, 9 * CHUNK):
            with fs.open(path, block_size=CHUNK) as file:
                file.seek(start)
                assert file.read(end - start) == text[start:end]
        line.take_requests()
        with fs.open(path, block_size=CHUNK) as file:
            assert file.read() == text
        assert not text or not any(line.take_requests())  # The block cache has no file for an empty object.


def test_the_block_cache_keeps_no_block_that_is_damaged(options, put, owner, tmp_path):
    sealed = bytearray(owner.seal(TEXT))
    sealed[3 * CHUNK] ^= 1
    path, fs = put("a", raw=bytes(sealed)), cached("blockcache", options, tmp_path)
    for _ in range(2):
        with fs.open(path, block_size=CHUNK) as file, pytest.raises(DamagedError, match="chunk 2"):
            file.read()


def test_zarr_opens_a_url(options, put, bucket, tmp_path):
    import zarr

    zarr.open_group(tmp_path).create_array("n", shape=(400,), chunks=(50,), shards=(100,), dtype="i8")[:300] = range(300)
    for name, text in files_in(tmp_path).items():
        put(f"g.zarr/{name}", text)
    group = zarr.open_group(f"godwit://{bucket}/g.zarr", mode="r", storage_options=options)
    assert list(group) == ["n"] and group["n"][160] == 160 and list(group["n"][:]) == [*range(300)] + [0] * 100


@pytest.fixture
def table(put):
    """A Parquet file of several row groups, and the sums of its columns."""
    import numpy
    import pyarrow.parquet

    columns = dict(zip("abc", numpy.random.default_rng(0).integers(0, 1 << 40, (3, 200_000))))
    pyarrow.parquet.write_table(pyarrow.table(columns), file := io.BytesIO(), row_group_size=25_000)
    return put("t/1.parquet", file.getvalue()), {name: int(values.sum()) for name, values in columns.items()}


def test_duckdb_and_pyarrow_read_columns_with_many_threads(fs, table):
    import duckdb
    import pyarrow.parquet

    path, sums = table
    assert sum(pyarrow.parquet.read_table(path, columns=["c"], filesystem=fs)["c"].to_pylist()) == sums["c"]
    for _ in range(3):
        with duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 8}) as sql:
            sql.register_filesystem(fs)
            assert sql.sql(f"SELECT sum(a), sum(c) FROM 'godwit://{path}'").fetchall() == [(sums["a"], sums["c"])]


@pytest.mark.slow
def test_the_workers_of_dask_read_open_files_and_tables(fs, options, put, bucket, table, monkeypatch):
    import dask
    import dask.dataframe

    from rig.edge.python_package import SOURCE

    monkeypatch.setenv("PYTHONPATH", str(SOURCE))
    file, (_, sums) = fs.open(put("a", TEXT)), table
    put("1.csv", b"n\n1\n2\n", "--compress"), put("2.csv", b"n\n4\n")
    work = (dask.delayed(lambda file: file.read())(file),
            dask.dataframe.read_parquet(f"godwit://{bucket}/t", storage_options=options).a.sum(),
            dask.dataframe.read_csv(f"godwit://{bucket}/*.csv", storage_options=options).n.sum())
    for part, expected in zip(work, (TEXT, sums["a"], 7)):
        assert part.compute(scheduler="processes", num_workers=1) == expected
