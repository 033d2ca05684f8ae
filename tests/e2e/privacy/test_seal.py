"""Goal: what is sealed comes back through a store for its recipients, and for
nobody else. Method: godwit identity, seal, open, cp and cat against a running
server; age and a reader of docs/internals/SEAL.md in Python as second opinions."""
import os
import shutil
import signal
import stat
import subprocess

import pytest
from rig.edge import seal_reference
from rig.s3.site import Site
from rig.server import GODWIT
from rig.terminal import UNATTENDED, on_terminal
from rig.util import MIB, blob

needs_age = pytest.mark.skipif(shutil.which("age") is None,
                               reason="NO age PROGRAM")


def godwit(*args, stdin=None, status=0):
    done = subprocess.run([GODWIT, *args], input=stdin, capture_output=True,
                          check=False)
    assert done.returncode == status, done.stderr
    return done


@pytest.fixture(name="key")
def fixture_key(tmp):
    """An identity file and its recipient."""
    path = os.path.join(tmp, "key")
    to = godwit("identity", "create", "--output", path).stdout.decode().strip()
    return path, to


def secret_of(path):
    with open(path, encoding="ascii") as file:
        return next(line.strip() for line in file
                    if line.startswith("AGE-SECRET-KEY-1"))


def write(tmp, name, body):
    path = os.path.join(tmp, name)
    with open(path, "wb") as file:
        file.write(body)
    return path


def read(path):
    with open(path, "rb") as file:
        return file.read()


def left_in(folder):
    return sorted(os.listdir(folder))


def test_key_makes_a_private_file_and_never_replaces_one(tmp, key):
    path, to = key
    assert to.startswith("age1") and len(to) == 62
    assert stat.S_IMODE(os.stat(path).st_mode) == 0o600
    before = read(path)
    assert b"AGE-SECRET-KEY-1" in before and to.encode() in before
    again = godwit("identity", "create", "--output", path, status=1)
    assert b"already exists" in again.stderr
    assert read(path) == before
    assert godwit("identity", "show", path).stdout.decode().split() == [to]
    printed = godwit("identity", "create").stdout
    assert b"AGE-SECRET-KEY-1" in printed and to.encode() not in printed


@pytest.mark.parametrize("size", [0, 1, 65536, 3 * MIB + 7])
@pytest.mark.parametrize("algorithm", ["aes-256-gcm", "chacha20-poly1305"])
def test_a_sealed_file_opens_and_is_as_documented(tmp, key, size, algorithm):
    path, to = key
    body = blob(size)
    plain = write(tmp, "plain", body)
    godwit("seal", plain, "-r", to, "--algorithm", algorithm)
    sealed = read(plain + ".sealed")
    assert len(sealed) == size + 124 + 16 * max(1, -(-size // 65536))
    own = seal_reference.bech32_bytes(secret_of(path))
    assert seal_reference.open_envelope(own, sealed) == (0, body)
    os.unlink(plain)
    godwit("open", plain + ".sealed", "--identity", path)
    assert read(plain) == body
    piped = godwit("open", "-", "--identity", path, stdin=sealed)
    assert piped.stdout == body


def test_compressed_files_are_smaller_and_open(server, tmp, key):
    path, to = key
    for body in (b"", b"x", b'{"celsius": 23.5}\n' * 100000, blob(MIB)):
        plain = write(tmp, "plain", body)
        godwit("seal", plain, "--compress", "-r", to)
        sealed = read(plain + ".sealed")
        own = seal_reference.bech32_bytes(secret_of(path))
        flags, frame = seal_reference.open_envelope(own, sealed)
        assert flags == 1 and frame[:4] == b"\x28\xb5\x2f\xfd"
        if len(body) == 1800000:
            assert len(sealed) < 5000
        piped = godwit("open", "-", "--identity", path, stdin=sealed)
        assert piped.stdout == body
        cut = godwit("open", "-", "--identity", path, stdin=sealed[:-1],
                     status=1)
        assert b"tag does not match" in cut.stderr
    server.cli("mb", "s3://packed")
    server.cli("cp", plain + ".sealed", "s3://packed/o")
    assert server.cli("cat", "--identity", path,
                      "s3://packed/o").stdout == body
    both = godwit("seal", plain, "--age", "--compress", "-r", to, status=2)
    assert b"age tools do not decompress" in both.stderr


@needs_age
def test_age_opens_ours_and_we_open_ages(tmp, key):
    path, to = key
    body = blob(300000)
    plain = write(tmp, "plain", body)
    godwit("seal", plain, "--age", "-r", to)
    opened = subprocess.run(["age", "-d", "-i", path, plain + ".age"],
                            capture_output=True, check=True)
    assert opened.stdout == body
    made = subprocess.run(["age", "-r", to], input=body, capture_output=True,
                          check=True).stdout
    assert godwit("open", "-", "--identity", path, stdin=made).stdout == body


@needs_age
@pytest.mark.parametrize("size", [0, 1, 300002])
def test_open_reads_armor(key, size):
    path, to = key
    body, command = blob(size), ("open", "-", "--identity", path)
    made = subprocess.run(["age", "-a", "-r", to], input=body, capture_output=True, check=True).stdout
    assert b"godwit open --armor" in godwit(*command, stdin=made, status=2).stderr
    for text in made, b"\n" + made.replace(b"\n", b"\r\n"):
        assert godwit(*command, "--armor", stdin=text).stdout == body
    for text in b"", made[:-5], made + b"x", made.replace(b"\n", b"\n!", 1):
        assert b"not a whole age file" in godwit(*command, "--armor", stdin=text, status=2).stderr


def test_cp_and_cat_open_what_they_download(server, tmp, key):
    path, to = key
    body = blob(5 * MIB + 3)
    plain = write(tmp, "plain", body)
    server.cli("mb", "s3://sealed")
    for options in ([], ["--age"]):
        sealed = plain + (".age" if options else ".sealed")
        godwit("seal", plain, "-r", to, *options)
        server.cli("cp", sealed, "s3://sealed/object")
        assert server.cli("cat", "--raw", "s3://sealed/object").stdout == read(sealed)
        for part in [], ["--json"], ["--offset", "200"], ["--length", "4"]:
            done = server.cli("cat", *part, "s3://sealed/object", check=False)
            assert (done.returncode, done.stdout) == (1, b"") and b"is sealed" in done.stderr
        back = os.path.join(tmp, "back")
        server.cli("cp", "--identity", path, "s3://sealed/object", back)
        assert read(back) == body
        assert server.cli("cat", "--identity", path,
                          "s3://sealed/object").stdout == body
        assert server.cli("cp", "--identity", path, "s3://sealed/object",
                          "-").stdout == body
    server.cli("cp", "-r", "--identity", path, "s3://sealed",
               os.path.join(tmp, "all"))
    assert read(os.path.join(tmp, "all", "object")) == body


def test_what_does_not_open_leaves_no_file(server, raw, tmp, key):
    path, to = key
    other = os.path.join(tmp, "other")
    godwit("identity", "create", "--output", other)
    plain = write(tmp, "plain", blob(MIB))
    godwit("seal", plain, "-r", to)
    sealed = read(plain + ".sealed")
    changed = bytearray(sealed)
    changed[len(sealed) // 2] ^= 1
    server.cli("mb", "s3://shut")
    for name, body in (("right", sealed), ("changed", bytes(changed)),
                       ("cut", sealed[:-70000]), ("plain", blob(100000))):
        assert raw.put("shut", name, body).status == 200
    folder = os.path.join(tmp, "out")
    os.mkdir(folder)
    back = os.path.join(folder, "back")
    for name, identity, why in (
            ("right", other, b"not encrypted for this identity"),
            ("changed", path, b"tag does not match"),
            ("cut", path, b"tag does not match"),
            ("plain", path, b"not sealed: the data is neither in")):
        for command in (("cp", "--identity", identity, "s3://shut/" + name,
                         back),
                        ("cat", "--identity", identity, "s3://shut/" + name)):
            done = server.cli(*command, check=False)
            assert done.returncode != 0 and why in done.stderr, done.stderr
            assert b"s3://shut/" + name.encode() in done.stderr
        assert left_in(folder) == []
    local = write(folder, "changed.sealed", bytes(changed))
    done = godwit("open", local, "--identity", path, status=1)
    assert b"tag does not match" in done.stderr
    assert left_in(folder) == ["changed.sealed"]


def test_names_are_sealed_and_listed_by_folder(server, raw, tmp, key):
    path, _ = key
    server.cli("mb", "s3://names")
    for name in ("site/7/a.json", "site/7/b.json", "site/8/a.json", "topmost"):
        server.cli("cp", "--names", path, write(tmp, "f", name.encode()),
                   "s3://names/" + name)
    shown = server.cli("ls", "-r", "s3://names").stdout
    assert b"site" not in shown and b"json" not in shown
    assert b"topmost" not in shown

    def listed(prefix, *options):
        out = server.cli("ls", "--names", path, *options,
                         "s3://names/" + prefix).stdout.decode()
        return sorted(line.split()[-1] for line in out.splitlines())

    assert listed("") == ["site/", "topmost"]
    assert listed("site/7/") == ["a.json", "b.json"]
    assert listed("", "-r") == ["site/7/a.json", "site/7/b.json",
                                "site/8/a.json", "topmost"]
    assert server.cli("cat", "--names", path,
                      "s3://names/site/8/a.json").stdout == b"site/8/a.json"
    back = os.path.join(tmp, "back/")
    server.cli("cp", "--names", path, "s3://names/site/7/b.json", back)
    assert read(back + "b.json") == b"site/7/b.json"
    assert raw.put("names", "plain", b"x").status == 200
    assert b"(not sealed by this identity) plain" in server.cli(
        "ls", "--names", path, "s3://names").stdout
    half = server.cli("ls", "--names", path, "s3://names/si", check=False)
    assert half.returncode == 2 and b"must end in '/'" in half.stderr
    many = server.cli("cp", "-r", "--names", path, "s3://names", f"{tmp}/down",
                      check=False)
    assert many.returncode == 1 and b"plain: not copied" in many.stderr
    server.cli("cp", "-r", "--names", path, f"{tmp}/down/site", "s3://names/up")
    server.cli("cp", "-r", "--names", path, "s3://names/up", f"{tmp}/again")
    with open(f"{tmp}/again/7/b.json", "rb") as f:
        assert f.read() == b"site/7/b.json"


def test_seal_replaces_no_identity(tmp, key):
    path, to = key
    before = read(path)
    for source in path, write(tmp, "plain", b"text"):
        done = godwit("seal", source, "-r", to, "--output", path, status=1)
        assert b"it is an identity file" in done.stderr and read(path) == before


def test_a_person_is_asked_before_an_unnamed_file_is_replaced(tmp, key):
    def on_a_terminal(typed, *args):
        return on_terminal(typed, [GODWIT, *args])[0]

    path, to = key
    plain = write(tmp, "plain", b"first")
    seal = "seal", plain, "-r", to
    assert on_a_terminal(b"n\n", *seal) == 0
    assert on_a_terminal(b"n\n", *seal) == 1
    assert on_a_terminal(b"y\n", *seal) == on_a_terminal(b"n\n", *seal, "--output", plain + ".sealed") == 0
    for name, how in UNATTENDED.items():
        status, shown = on_terminal(b"n\n", [GODWIT, *seal], how)
        assert status == 0 and b"[y/N]" not in shown, name


def test_open_replaces_other_content_only_with_clobber(tmp, key):
    path, to = key
    body = blob(MIB)
    plain = write(tmp, "plain", body)
    assert godwit("seal", plain, "-r", to).stderr == b""
    assert b"was replaced" in godwit("seal", plain, "-r", to).stderr
    for there, differs in (body, False), (b"", False), (body + b"x", True), (body[:-1], True), (body[::-1], True):
        write(tmp, "plain", there)
        reopen = ["open", plain + ".sealed", "--identity", path]
        for named in [], ["--output", plain]:
            assert (b"--clobber" in godwit(*reopen, *named, status=int(differs)).stderr) == differs
            assert read(plain) == (there if differs else body)
        assert godwit(*reopen, "--clobber").stderr == b"" and read(plain) == body
        assert left_in(tmp) == ["key", "plain", "plain.sealed"]


def test_wrong_questions_are_answered(tmp, key):
    path, to = key
    mistyped = to[:-1] + ("q" if to[-1] == "x" else "x")
    plain = write(tmp, "plain", b"text")
    for args, why in (
            (("seal", plain), b"--recipient"),
            (("seal", plain, "-r", mistyped), b"not a recipient"),
            (("seal", plain, "-r", to, "--algorithm", "rot13"), b"rot13"),
            (("seal", plain, "-r", to, "--age", "--algorithm", "aes-256-gcm"), b"always has chacha20"),
            (("open", plain, "--identity", path), b"give --output FILE"),
            (("open", plain + ".sealed"), b"--identity FILE is required"),
            (("open", "-", "--identity", plain), b"plain:1: not an identity"),
            (("identity", "destroy"), b"expected add")):
        assert why in godwit(*args, status=2).stderr
    assert b"No such file" in godwit("open", "x.age", "--identity",
                                     "/nowhere/key", status=1).stderr


def test_a_signal_leaves_no_part_of_the_plaintext(tmp, key):
    sealed = godwit("seal", "-r", key[1], "--output", "-", "-", stdin=blob(2 * MIB)).stdout
    with subprocess.Popen([GODWIT, "open", "--identity", key[0], "--output", os.path.join(tmp, "plain"), "-"],
                          stdin=subprocess.PIPE) as opening:
        opening.stdin.write(sealed[:-1])  # That is more than a pipe holds, so the work has begun.
        opening.stdin.flush()
        assert any(name.endswith(".godwit-part") for name in os.listdir(tmp))
        opening.terminate()
        assert opening.wait() == -signal.SIGTERM
    assert not any(name.startswith("plain") for name in os.listdir(tmp))


def test_versions_and_where_heed_sealed_names(server, bucket, tmp):
    t = Site(server, bucket, tmp)
    key = t.tmp / "key"
    t.server.cli("identity", "create", "--output", str(key))
    t.server.cli("bucket", "set", t.bucket, "--versioning", "on")
    t.write("a.jpg")
    for _ in range(2):
        t.run("cp", "-r", "--names", key, t.dir, f"{t.url}/p")
    for place in "", "p/", "p/a.jpg":
        listing = t.server.cli("ls", "--versions", "--names", str(key), f"{t.url}/{place}", text=True).stdout
        assert [line.split()[-1] for line in listing.splitlines()] == ["p/a.jpg"] * 2
    move = "mv", "-r", "--names", key, f"{t.url}/p", t.tmp / "out", "--where"
    t.fails(2, "--exclude and --include", *move, 'size > 0 and not KEY like "*.jpg"')
    assert len(t.keys()) == 1
    t.run(*move, 'size > 0 or tag.key = "key"')
    assert t.keys() == []
