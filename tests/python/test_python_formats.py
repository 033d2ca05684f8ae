"""Goal: without a store, the package opens what `godwit` opens, and refuses the rest.
Method: the golden files, changed copies of real envelopes, and the command."""
import hashlib
import io
import pathlib
import random
import re
import signal
import subprocess
import sys
import tracemalloc

import pytest

from godwit_sealed import (DamagedError, Identity, IdentityError, NotSealedError, SealError, UnsupportedError,
                           WrongKeyError, local_names, open_sealed)
from godwit_sealed.names import Names
from rig import ROOT
from rig.edge import seal_vectors
from rig.edge.python_package import SOURCE, command, settings
from rig.server import GODWIT
from rig.util import eventually

GOLDEN_IDENTITY = Identity(seal_vectors.IDENTITY)
VECTORS = {vector.name: vector for vector in seal_vectors.vectors()}
ERRORS = {"damaged": DamagedError, "frame": DamagedError, "unsupported": UnsupportedError,
          "foreign": WrongKeyError, "unsealed": NotSealedError}
CHUNK = 65536


class Pipe(io.RawIOBase):
    """It cannot seek, and gives fewer bytes than it is asked for."""

    def __init__(self, data):
        self.data = io.BytesIO(data)

    def read(self, size):
        return self.data.read(min(size, 5000))


def opened(data, identity=GOLDEN_IDENTITY, kind=io.BytesIO, **more):
    with open_sealed(kind(data), identity, **more) as file:
        return file.read()


@pytest.mark.parametrize("name", VECTORS)
def test_each_vector_has_its_outcome(name):
    vector = VECTORS[name]
    for kind in io.BytesIO, Pipe:
        if vector.opens:
            assert hashlib.sha256(opened(vector.file, kind=kind)).hexdigest() == vector.outcome
            continue
        with pytest.raises(ERRORS[vector.outcome]):
            opened(vector.file, kind=kind)
        if vector.outcome != "unsealed":
            with pytest.raises(ERRORS[vector.outcome]):
                opened(vector.file, kind=kind, allow_unsealed=True)


def test_the_first_golden_envelopes_and_names_open():
    golden = re.findall(r"envelope-\d-(\w+) (\w+)", (seal_vectors.GOLDEN / "seal-v1.txt").read_text())
    assert [opened(bytes.fromhex(data)) for _, data in golden] == [b"hello, sealed world", b""] * 2
    page = (ROOT / "docs/internals/SEAL.md").read_text()
    assert Names(bytes(range(32))).seal("a/b.json") == re.search(r"a/b.json +(\S+)", page)[1]
    derived = bytes.fromhex(re.search(r"names key  (\w{64})", page)[1])
    assert Names(derived).open(Names(GOLDEN_IDENTITY).seal("a//é/")) == "a//é/"


def test_a_name_that_was_changed_or_moved_does_not_open():
    names = Names(bytes(32))
    a, b = names.seal("a/b").split("/")
    for name in b, f"{b}/{a}", f"{a}//{b}", f"/{a}", a + "=", a[:-1], a.swapcase(), "plain", "é" * 30, "A" * 20000:
        assert names.open(name) is None, name
    assert Names(bytes(range(32))).open(a) is None


@pytest.mark.parametrize("name", ["envelope-two-recipients", "age-by-age", "zstd-empty"])
def test_no_cut_and_no_changed_byte_goes_unnoticed(name):
    file, rng = VECTORS[name].file, random.Random(1)
    for at in range(len(file)):
        # A high link number would only cost time.
        bit = 1 if file.startswith(b"GWSE") and at == 9 else 1 << rng.randrange(8)
        for changed in file[:at], file[:at] + bytes([file[at] ^ bit]) + file[at + 1:]:
            with pytest.raises(SealError):
                opened(changed)


@pytest.mark.parametrize("name", ["aes-cut-after-second-chunk", "age-last-tag-changed", "chacha-extra-byte"])
def test_the_length_counts_only_with_the_last_chunk(name):
    with open_sealed(io.BytesIO(VECTORS[name].file), GOLDEN_IDENTITY) as file:
        assert file.read(8) == b"0000000\n"
        for attempt in lambda: file.size, lambda: file.seek(0, io.SEEK_END), file.read, file.read:
            with pytest.raises(DamagedError, match="chunk [12]: "):
                attempt()
            assert file.tell() == 8
        file.seek(1 << 40)
        with pytest.raises(DamagedError):
            file.read(1)
        file.seek(8)
        assert file.readline() == b"0000001\n"


@pytest.mark.parametrize("kind", [io.BytesIO, Pipe])
@pytest.mark.parametrize("name", ["zstd-extra-byte", "zstd-truncated", "aes-second-tag-changed"])
def test_an_error_never_turns_into_an_end(name, kind):
    with open_sealed(kind(VECTORS[name].file), GOLDEN_IDENTITY) as file:
        for _ in range(3):
            with pytest.raises((DamagedError, io.UnsupportedOperation)):
                file.read()


@pytest.mark.parametrize("flags", [(), ("--compress",), ("--age",), None])
def test_it_behaves_like_a_file_of_its_text(owner, flags):
    rng = random.Random(str(flags))
    text = b"".join(b"%x" % rng.getrandbits(rng.choice([8, 800, 300_000])) + b"\n" for _ in range(20)) + b"end"
    stream = io.BytesIO(b"before" + (text if flags is None else owner.seal(text, *flags)))
    stream.seek(6)
    model = io.BytesIO(text)
    with open_sealed(stream, owner.key, allow_unsealed=flags is None) as file:
        for _ in range(200):
            n = rng.choice([0, 1, CHUNK, len(text), rng.randrange(len(text) + 100)])
            call, *arguments = rng.choice([("read", n), ("read",), ("readline",), ("readline", n), ("seek", n),
                                           ("seek", n), ("seek", n, 1), ("seek", -min(n, len(text)), 2)])
            assert getattr(file, call)(*arguments) == getattr(model, call)(*arguments), (call, arguments)
            assert file.tell() == model.tell()
        file.seek(0)
        assert list(io.TextIOWrapper(file)) == text.decode().splitlines(True)
    assert not stream.closed
    with pytest.raises(ValueError, match="closed"):
        file.read()


def test_a_bomb_is_read_in_bounded_memory(owner):
    size = 256 << 20
    bomb = subprocess.run(f"head -c {size} /dev/zero | {GODWIT} seal - --output - --compress -r {owner.recipient}",
                          shell=True, check=True, stdout=subprocess.PIPE).stdout
    assert len(bomb) < CHUNK
    tracemalloc.start()
    try:
        with open_sealed(io.BytesIO(bomb), owner.key) as file:
            assert file.read(10) == bytes(10) and file.size == size
            file.seek(size - 3)
            assert file.read(1 << 60) == bytes(3)
        assert tracemalloc.get_traced_memory()[1] < 4 << 20
    finally:
        tracemalloc.stop()


def test_unsealed_data_needs_the_option():
    with pytest.raises(NotSealedError, match="--seal cluster.*allow_unsealed=True.*--allow-unsealed"):
        opened(b"plain")
    for text in b"", b"plain", bytes(2 * CHUNK):
        assert opened(text, kind=Pipe, allow_unsealed=True) == text


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "cp1252"])
def test_an_identity_file_in_another_encoding_is_refused(owner, tmp_path, encoding):
    (key := tmp_path / "key").write_bytes(("# Jürgen's\n" + pathlib.Path(owner.key).read_text()).encode(encoding))
    with pytest.raises(IdentityError, match="not UTF-8; convert it with iconv"):
        opened(b"", key)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_identity_files_work_after_windows_has_saved_them(owner, stranger, tmp_path, encoding):
    text = "# Jürgen's\n" + pathlib.Path(stranger.key).read_text() + pathlib.Path(owner.key).read_text()
    (key := tmp_path / "key").write_bytes(text.replace("\n", " \r\n").encode(encoding))
    assert opened(owner.seal(b"a"), key) == opened(stranger.seal(b"a", "--age"), key) == b"a"
    assert Names(key).seal("a") == Names(stranger.key).seal("a")


def test_a_bad_identity_is_named_but_never_quoted(tmp_path):
    secret, key = seal_vectors.IDENTITY, tmp_path / "key"
    for text, message in (("#\n" + secret[:-1] + "Q", "key: line 2: not an identity"), ("# a\n", "no identity"),
                          (secret[:30] + secret[30:].lower(), "line 1"), ("#" * (1 << 20), "more than")):
        key.write_text(text)
        with pytest.raises(IdentityError, match=message) as raised:
            opened(b"", key)
        assert secret[16:30] not in str(raised.value)
    with pytest.raises(IdentityError, match="^identity: give the name of a file, not the private key itself$"):
        opened(b"", secret)
    assert Identity(f"\u00a0{secret.lower()}\u200b").secret == bytes(range(32))
    assert Identity(f"# created: today\r\n# public key: age1\r\n{secret}\r\n").secret == bytes(range(32))


@pytest.mark.parametrize("platform", ["linux", "darwin", "win32"])
def test_names_that_must_not_become_files(platform):
    everywhere = ["", "..", "../a", "b/../../a", "/etc/a", "c//d", "e/", "./f", "g\0", "\udcff", "h" * 256, ".\u200c."]
    on_windows = ["..\\a", "C:a", "i:stream", "j?", "k.", "l /m", "NUL", "n/con.txt", "COM1 .a", "lpt²", "o\n"]
    colliding = ["p", "P", "\u00e9", "e\u0301", "Q/1", "q/2", "r", "r/s", "twice", "twice", "\u0131t", "It"]
    good = ["t/1", "t/2", ".u", "..v", "console", "w w", "x" * 255, "COM10"]
    faults = local_names.faults(everywhere + on_windows + colliding + good, platform)
    assert set(faults) == {*everywhere, *colliding, *(on_windows if platform == "win32" else ())}
    assert faults["Q/1"] == "'Q/' collides with 'q/'"
    assert bool(local_names.faults(["é" * 200], platform)) == (platform != "win32")


def test_the_command_opens_files_and_streams(owner, stranger, tmp_path):
    text, keys = bytes(range(256)) * 1000, ("--identity", stranger.key, "--identity", owner.key)
    (tmp_path / "a.bin.sealed").write_bytes(sealed := owner.seal(text))
    assert command("open", "-", "--output", "-", *keys, input=sealed).stdout == text
    assert command("open", tmp_path / "a.bin.sealed", *keys).returncode == 0
    assert (tmp_path / "a.bin").read_bytes() == text and (tmp_path / "a.bin").stat().st_mode & 0o777 == 0o600
    for flags, given, message in (
            (["--output", tmp_path / "a.bin"], sealed, b"it exists; give --overwrite"),
            (["--output", tmp_path / "a.bin", "--overwrite"], sealed[:-1], b"chunk 3: it is not authentic"),
            (["--output", owner.key, "--overwrite"], sealed, b"it is an identity file")):
        done = command("open", "-", *flags, *keys, input=given)
        assert done.returncode == 1 and message in done.stderr and done.stderr.count(b"\n") == 1
    assert sorted(path.name for path in tmp_path.iterdir()) == ["a.bin", "a.bin.sealed"]
    assert (tmp_path / "a.bin").read_bytes() == text


def test_a_terminated_command_leaves_no_file(owner, tmp_path):
    with subprocess.Popen([sys.executable, "-m", "godwit_sealed", "open", "-", "--identity", owner.key,
                           "--output", tmp_path / "a"], stdin=subprocess.PIPE,
                          env=settings(PYTHONPATH=str(SOURCE))) as process:
        process.stdin.write(owner.seal(bytes(2 << 20))[:-100])
        process.stdin.flush()
        eventually(lambda: any(path.stat().st_size for path in tmp_path.iterdir()))
        process.terminate()
        process.stdin.close()
        assert process.wait() == 128 + signal.SIGTERM
    assert list(tmp_path.iterdir()) == []
