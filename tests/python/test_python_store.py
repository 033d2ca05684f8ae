"""Goal: the file system lists, reads and downloads what real programs have sealed, fetches no more
than it needs, and hides no failure.
Method: a real store behind a line that records requests. PYTHON_SEEDS (1) is the number of seeds
for each setting of the agent."""
import errno
import io
import json
import os
import pickle
import random
import shutil

import fsspec
import pytest

from godwit_sealed import DamagedError, DownloadError, NotSealedError, WrongKeyError
from godwit_sealed.names import Names
from rig.edge import edge_device
from rig.edge.edge_agent import Device, versioned_bucket
from rig.edge.python_package import command

CHUNK, MIB = 65536, 1 << 20
HEAD, SEALED = 17 << 10, CHUNK + 16
LONG = random.Random(0).randbytes(6 * MIB)


def with_options(options, **more):
    return fsspec.filesystem("godwit", **options | more)


def files_in(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.fixture(scope="module")
def gateway():
    with edge_device.tls_server() as made:
        versioned_bucket(made)
        yield made


def at_gateway(gateway, identity, **more):
    return fsspec.filesystem("godwit", identity=identity, endpoint_url=gateway.endpoint, key=gateway.credentials[0],
                             secret=gateway.credentials[1], client_kwargs={"verify": gateway.tls_ca}, **more)


def deliver(device, texts):
    try:
        for name, text in texts.items():
            device.give(name, text)
        device.flush()
    finally:
        device.stop()


@pytest.mark.parametrize("seed", range(int(os.environ.get("PYTHON_SEEDS", 1))))
@pytest.mark.parametrize("flags", ["--cipher aes", "--cipher chacha", "--cipher aes --zstd", "--zstd", "--format age"])
def test_what_the_agent_seals_opens_in_any_range(gateway, owner, stranger, tmp_path, flags, seed):
    """The largest object travels in parts. Every other device seals its names."""
    rng = random.Random(f"{flags} {seed}")
    names = owner.key if (len(flags) + seed) % 2 else None
    sizes = [0, 1, CHUNK, rng.choice([CHUNK - 1, CHUNK + 1, 2 * CHUNK]), rng.randrange(5 * CHUNK),
             rng.randrange(3 * MIB, 4 * MIB)]
    texts = {f"d{i % 2}/{i}": rng.randbytes(size).hex().encode()[:size] for i, size in enumerate(sizes)}
    device = Device(tmp_path, gateway, *flags.split(), rights=["--names", names] if names else [])
    deliver(device, texts)
    fs = at_gateway(gateway, [stranger.key, device.owner], names=names)
    folder = f"sensors/{device.name}"
    listed = fs.find(folder, detail=True, sizes=True)
    assert {name: info["size"] for name, info in listed.items()} == {f"{folder}/{n}": len(t) for n, t in texts.items()}
    assert (listed[f"{folder}/d1/5"]["stored_size"] < sizes[5]) == ("--zstd" in flags)
    for name, text in texts.items():
        with fs.open(f"{folder}/{name}") as file:
            assert file.read() == text
            for _ in range(6):
                start = max(0, rng.choice([rng.randint(0, len(text)), rng.randint(0, len(text) // CHUNK) * CHUNK])
                            + rng.randint(-1, 1))
                length = rng.choice([1, 1000, CHUNK, rng.randint(0, len(text))])
                file.seek(start)
                assert file.read(length) == text[start:start + length], (name, start, length)
        start, end = (rng.randint(-len(text) - 2, len(text) + 2) for _ in "ab")
        assert fs.cat_file(f"{folder}/{name}", start, end) == text[start:end], (name, start, end)


def test_objects_of_seal_cluster_need_the_option(gateway, tmp_path):
    device = Device(tmp_path, gateway, seal="cluster")
    deliver(device, {"a": LONG[:200_000], "empty": b""})
    with pytest.raises(NotSealedError, match=f"{device.name}/a: .*--seal cluster.*allow_unsealed"):
        at_gateway(gateway, device.owner).cat(f"sensors/{device.name}/a")
    fs = at_gateway(gateway, device.owner, allow_unsealed=True)
    assert list(fs.cat(f"sensors/{device.name}/*").values()) == [LONG[:200_000], b""]
    assert fs.cat_file(f"sensors/{device.name}/a", -70_000, -3) == LONG[130_000:199_997]
    with pytest.raises(TypeError, match="allow_unsealed"):
        at_gateway(gateway, device.owner, allow_unsealed="false")


def test_resealed_objects_open_with_the_new_identity_and_the_old_names(store, options, put, bucket, owner, stranger):
    for flag in "--compress", "--age", "--algorithm=chacha20-poly1305":
        put(f"a/{flag}", LONG[:100_000], flag, names=owner.key)
    store.cli("reseal", f"s3://{bucket}/", "--identity", owner.key, "--identity", stranger.key,
              "--recipient", stranger.recipient)
    opened = with_options(options, identity=stranger.key, names=owner.key).cat(f"{bucket}/a/*")
    assert list(opened.values()) == [LONG[:100_000]] * 3
    with pytest.raises(WrongKeyError, match="not sealed to any"):
        with_options(options, names=owner.key).cat(f"{bucket}/a/--age")


def test_a_seek_fetches_only_its_chunks(fs, line, put):
    path = put("a", LONG)
    line.take_requests()
    assert fs.cat_file(path, 3 * MIB + 5, 3 * MIB + 1005) == LONG[3 * MIB + 5:][:1000]
    assert line.take_requests() == [HEAD, SEALED]
    with fs.open(path) as file:
        assert file.seek(0, io.SEEK_END) == len(LONG)
        file.seek(MIB - 500)
        assert file.read(1000) == LONG[MIB - 500:][:1000]
        assert line.take_requests() == [HEAD, SEALED, 2 * SEALED]
        file.seek(0)
        assert b"".join(iter(lambda: file.read(8192), b"")) == LONG
        assert len(line.take_requests()) <= 8  # Each asks for twice as much.
    assert fs.cat(path) == LONG and len(line.take_requests()) == 2


def test_many_files_can_be_half_read(fs, put):
    """Each holds a connection, and s3fs would allow only ten."""
    path = put("a", LONG)
    files = [fs.open(path) for _ in range(12)]
    for file in files:
        file.seek(CHUNK)
        assert file.read1() == LONG[CHUNK:2 * CHUNK]
    for file in files:
        assert file.read(MIB) == LONG[2 * CHUNK:][:MIB]
        file.close()


def test_a_broken_answer_is_resumed(fs, line, put):
    with fs.open(put("a", LONG)) as file:
        line.take()
        line.take_requests()
        line.cut_answer_at = 3 * MIB
        assert file.read() == LONG
    first, second = line.take_requests()
    assert line.cut_answer_at is None and second < first


@pytest.mark.parametrize("sealed", [True, False])
def test_two_versions_are_never_mixed(options, put, sealed):
    path = put("a", LONG[:MIB], raw=None if sealed else LONG[:MIB])
    with with_options(options, allow_unsealed=not sealed).open(path) as file:
        put("a", bytes(MIB), raw=None if sealed else bytes(MIB))
        with pytest.raises(OSError, match="replaced while it was open"):
            file.read()


def test_a_truncated_object_has_no_size(fs, put, owner):
    path = put("a", raw=owner.seal(LONG[:3 * CHUNK])[:-SEALED])
    for call in fs.size, fs.info, fs.cat, fs.tail, lambda path: fs.cat_file(path, MIB, MIB + 1):
        with pytest.raises(DamagedError, match=f"{path}: chunk 1: "):
            call(path)


@pytest.mark.parametrize("sealed_names", [False, True])
def test_listings_have_plain_names_and_fetch_no_object(options, line, put, bucket, owner, sealed_names):
    names = owner.key if sealed_names else None
    keys = ["a.json", "d/b é+%.json", "d/c?versionId=1", "d/e/f.json"]
    paths = [put(key, key.encode() * 100, "--compress", names=names) for key in keys]
    fs = with_options(options, names=names)
    line.take_requests()
    assert fs.ls(f"godwit://{bucket}") == [paths[0], f"{bucket}/d"] and bucket in fs.ls("")
    assert fs.ls(paths[0]) == fs.find(paths[0]) == fs.glob(paths[0]) == paths[:1]
    assert fs.find(bucket) == paths and fs.find(bucket, maxdepth=2) == paths[:3]
    assert fs.find(f"{bucket}/d/", withdirs=True) == [f"{bucket}/d", *paths[1:3], f"{bucket}/d/e", paths[3]]
    assert fs.glob(f"{bucket}/**/*.json") == [paths[0], paths[1], paths[3]]
    assert fs.glob(f"{bucket}/d/b*") == paths[1:2] and fs.glob(f"{bucket}/x/*") == []
    assert [(folders, len(files)) for _, folders, files in fs.walk(bucket)] == [(["d"], 1), (["e"], 2), ([], 1)]
    assert fs.isfile(paths[1]) and fs.isdir(f"{bucket}/d/e") and fs.isdir(bucket)
    assert not fs.exists(f"{bucket}/x") and not fs.exists("no-bucket/x")
    assert [info["size"] for info in fs.ls(f"{bucket}/d", detail=True)] == [None, None, 0]
    assert fs.modified(paths[0]).tzinfo
    assert not any(line.take_requests())
    assert fs.ls(bucket, detail=True, sizes=True)[0]["size"] == fs.size(paths[0]) == 600
    assert fs.glob(f"{bucket}/a*", detail=True, sizes=True)[paths[0]]["size"] == 600
    assert pickle.loads(pickle.dumps(fs)).cat_file(paths[2]) == keys[2].encode() * 100
    for call in fs.ls, fs.open, fs.info:
        with pytest.raises(FileNotFoundError, match=f"{bucket}/x"):
            call(f"{bucket}/x")


def test_a_listing_has_all_its_pages(fs, store, bucket):
    raw = store.raw()
    for number in range(1001):
        raw.put(bucket, f"{number:04}", b"")
    assert fs.ls(bucket) == [f"{bucket}/{number:04}" for number in range(1001)]


def test_a_wrong_key_never_looks_like_an_empty_bucket(options, put, bucket, owner, stranger, tmp_path):
    assert with_options(options, names=stranger.key).ls(bucket) == []
    path = put("d/a", b"a", names=owner.key)
    for more, error in ({"names": stranger.key}, WrongKeyError), ({"secret": "wrong"}, PermissionError):
        fs = with_options(options, **more)
        for call in (fs.ls, fs.find, fs.du, lambda at: list(fs.walk(at)), lambda at: fs.glob(at + "/*"),
                     lambda at: fs.exists(at + "/a"), lambda at: fs.isdir(at + "/a"), lambda at: fs.cat(at + "/a"),
                     lambda at: fs.get(at, tmp_path, recursive=True), lambda at: fs.download_folder(at, tmp_path)):
            for at in bucket, f"{bucket}/d":
                with pytest.raises(error):
                    call(at)
    for pattern in f"{bucket}/d/*", f"{bucket}/**/a":
        with pytest.raises(WrongKeyError, match="pass names="):
            with_options(options).glob(pattern)
    with pytest.raises(WrongKeyError, match=path):
        with_options(options, names=owner.key, identity=stranger.key).info(path)


def test_names_that_do_not_open_are_reported(options, put, bucket, owner, tmp_path):
    path = put("d/a", b"a", names=owner.key)
    put(moved := Names(owner.key).seal("d/") + Names(owner.key).seal("b"), b"b")
    fs = with_options(options, names=owner.key)
    for call in fs.ls, fs.find, lambda at: fs.glob(at + "/*"):
        with pytest.raises(WrongKeyError, match=f"such as '{bucket}/{moved}'; the names key does not open"):
            call(f"{bucket}/d")
    assert with_options(options, names=owner.key, skip_unopened=True).ls(f"{bucket}/d") == [path]
    for download in fs.download_folder, lambda *at: fs.get(*at, recursive=True), lambda a, b: fs.get(a + "*", b):
        with pytest.raises(DownloadError, match=f"{moved}': the names key does not open"):
            download(f"{bucket}/d/", tmp_path)
        assert files_in(tmp_path) == {"a": b"a"}


def test_the_user_of_one_folder_finds_and_gets_it(store, options, put, bucket, tmp_path, tmp_path_factory):
    put("d/a", b"a"), put("other", b"b")
    (policy := tmp_path_factory.mktemp("policy") / "json").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/d/*"},
        {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{bucket}",
         "Condition": {"StringLike": {"s3:prefix": "d/*"}}}]}))
    ann = json.loads(store.cli("user", "add", "ann", "--account", "root", "--policy", str(policy), "--json").stdout)
    fs = with_options(options, key=ann["access_key"], secret=ann["secret_key"])
    assert fs.isdir(f"{bucket}/d") and fs.exists(f"{bucket}/d/")
    fs.get(f"{bucket}/d/", tmp_path, recursive=True)
    assert files_in(tmp_path) == {"a": b"a"}
    with pytest.raises(PermissionError):
        fs.exists(f"{bucket}/other")


def test_it_only_reads(fs, put, bucket):
    path = put("a", b"a")
    for call in (lambda: fs.open(path, "wb"), lambda: fs.open(path, "a"), lambda: fs.rm(path), lambda: fs.touch(path),
                 lambda: fs.pipe(path, b""), lambda: fs.mv(path, path + "b"), lambda: fs.mkdir(path + "b"),
                 lambda: fs.put(__file__, path), lambda: fs.cp(path, path + "b"), lambda: fs.delete(path)):
        with pytest.raises(PermissionError) as raised:
            call()
        assert raised.value.errno == errno.EROFS
    assert fs.cat(f"{bucket}/*") == {path: b"a"}


@pytest.mark.parametrize("by_get", [False, True])
def test_a_download_stays_in_its_folder_and_leaves_no_partial_file(options, put, bucket, owner, tmp_path, by_get):
    folder, outside = tmp_path / "folder", tmp_path / "outside"
    folder.mkdir(), outside.mkdir()
    (folder / "link").symlink_to(outside)
    (folder / "file-link").symlink_to(outside / "a")
    key = shutil.copy(owner.key, folder / "owner.key")
    before, names = files_in(tmp_path), Names(owner.key)
    refused = ["../escaped", f"{outside}/absolute", "link/a", "file-link", "owner.key", "Case", "case", "f", "f/g"]
    for name in *refused, "good/a":
        put(names.seal(f"d/{name}"), b"text")
    put(names.seal("d/cut"), raw=owner.seal(LONG[:3 * CHUNK])[:-1])
    put(names.seal("d/plain"), raw=b"plain")
    put(names.seal("d/marker/"), raw=b"")
    fs = with_options(options, identity=key, names=key)
    with pytest.raises(DownloadError) as raised:
        if by_get:
            fs.get(f"{bucket}/d/", folder, recursive=True)
        else:
            fs.download_folder(f"{bucket}/d", folder, overwrite=True)
    assert files_in(tmp_path) == before | {"folder/good/a": b"text"}
    assert len(raised.value.args) == len(refused) + 2
    for name in *refused, "cut", "plain":
        assert name in str(raised.value)


@pytest.mark.parametrize("source, target, recursive", [
    ("d/a", "new", False), ("d/a", "old", False), ("d/a", "new/", False), ("d", "new", True), ("d", "old", True),
    ("d/", "old", True), ("d/*", "old", False), ("d/*", "new", True), ("d/a*", "old", False), ("**/b", "old", False),
    (["d/a", "d/e/b"], "old", False)])
def test_get_places_files_as_fsspec_does(fs, put, bucket, tmp_path, source, target, recursive):
    model = fsspec.filesystem("memory")
    for key in "d/a", "d/c", "d/e/b":
        model.pipe("/" + put(key, key.encode()), key.encode())
    for name, system, root in ("ours", fs, bucket), ("model", model, "/" + bucket):
        (tmp_path / name / "old").mkdir(parents=True)
        paths = f"{root}/{source}" if isinstance(source, str) else [f"{root}/{path}" for path in source]
        system.get(paths, f"{tmp_path}/{name}/{target}", recursive=recursive)
    assert files_in(tmp_path / "ours") == files_in(tmp_path / "model") != {}


def test_the_command_downloads_a_prefix(store, put, bucket, owner, tmp_path):
    for key in "d/a", "d/e/b", "other":
        put(key, key.encode(), names=owner.key)
    arguments = "download", f"s3://{bucket}/d/", tmp_path, "--identity", owner.key, "--names", owner.key
    assert command(*arguments, store=store).stdout == b"Opened 2 objects.\n"
    assert files_in(tmp_path) == {"a": b"d/a", "e/b": b"d/e/b"}
    put(Names(owner.key).seal("d/\x1b[2J"), raw=b"plain")
    done = command(*arguments, store=store)
    assert done.returncode == 1 and done.stderr.count(b"--overwrite") == 2
    assert b"d/\\x1b[2J: it is not sealed" in done.stderr


def test_pandas_pyarrow_duckdb_and_mcap_read_sealed_objects(fs, options, line, put, bucket):
    import duckdb
    import mcap.reader
    import mcap.writer
    import pandas
    import pyarrow.parquet

    path = put("a.jsonl", b'{"n": 1}\n{"n": 2}\n', "--compress")
    assert list(pandas.read_json(f"godwit://{path}", lines=True, storage_options=options).n) == [1, 2]
    for name, flag in ("a", "--compress"), ("b", "--age"):
        pyarrow.parquet.write_table(pyarrow.table({"n": range(20_000)}), table := io.BytesIO())
        put(f"table/{name}.parquet", table.getvalue(), flag)
    assert pyarrow.parquet.read_table(f"{bucket}/table", filesystem=fs)["n"].to_pylist() == [*range(20_000)] * 2
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as sql:
        sql.register_filesystem(fs)
        assert sql.sql(f"SELECT count(*), max(n) FROM 'godwit://{bucket}/table/*.parquet'").fetchall() == [(40_000, 19_999)]
        assert sql.sql(f"SELECT sum(n) FROM read_json('godwit://{path}')").fetchall() == [(3,)]
    writer = mcap.writer.Writer(log := io.BytesIO(), chunk_size=CHUNK)
    writer.start()
    channel = writer.register_channel("lidar", "raw", 0)
    for time in range(60):
        writer.add_message(channel, time, LONG[time * 100_000:][:100_000], time)
    writer.finish()
    path = put("robot.mcap", log.getvalue())
    line.take()
    found = mcap.reader.make_reader(fs.open(path)).iter_messages(start_time=30, end_time=31)
    assert [message.data for _, _, message in found] == [LONG[3_000_000:3_100_000]]
    assert line.take() < MIB
