"""Goal: a library that gives wrong results stops a server, and a command that seals, before either
has written anything. The message names the library and its version.

Method: rig/storage/wrong_library.c is preloaded, and spoils one function at a time."""
import ctypes
import re
import subprocess

import pytest

from rig import ROOT, libraries
from rig.ports import free_port
from rig.server import GODWIT, run_godwit
from rig.util import blob, preload


def version_by(library, function, *arguments):
    """Asks the @library that the server loads. Python may bring another one of that name."""
    path = re.search(rf"{re.escape(library)} => (\S+)", subprocess.check_output(["ldd", GODWIT], text=True))[1]
    call = getattr(ctypes.CDLL(path), function)
    call.restype = ctypes.c_char_p
    return re.escape(call(*arguments).decode())


ISAL = r"isa-l 2\.\d\d"
OPENSSL = "OpenSSL " + version_by("libcrypto.so.3", "OpenSSL_version", 6)  # OPENSSL_VERSION_STRING
ZSTD = "zstd " + version_by("libzstd.so.1", "ZSTD_versionString")
FAULTS = {
    "ec_encode_data": (ISAL, "the parity of the code 11+5"),
    "xor_gen": (ISAL, "the parity of the code 4+2+1"),
    "gf_invert_matrix": (ISAL, "a rebuild with the code 2+1"),
    "crc32_iscsi": (ISAL, "the CRC32C of"),
    "crc32_gzip_refl": (ISAL, "the CRC32 of"),
    "isal_deflate_stateless": (ISAL, "gzip"),
    "XXH3_64bits_digest": (r"xxHash \d+\.\d+\.\d+", "the XXHASH3 of"),
    "MD5_Update": (OPENSSL, "the MD5 of"),
    "EVP_DigestUpdate": (OPENSSL, "the SHA1 of"),
    "EVP_CipherUpdate": (OPENSSL, "AES-256-GCM"),
    "EVP_DecryptFinal_ex": (OPENSSL, "AES-256-GCM"),
    "EVP_PKEY_derive": (OPENSSL, "X25519"),
    "argon2id_ctx": (r"libargon2 for Argon2 1\.3", "Argon2id"),
    "ZSTD_compress2": (ZSTD, "a compressed block"),
    "ZSTD_decompressDCtx": (ZSTD, "a compressed block"),
}


@pytest.fixture(scope="module")
def with_wrong(tmp_path_factory):
    """Returns the environment in which a function is wrong."""
    library = libraries.build(ROOT / "tests/rig/storage/wrong_library.c", tmp_path_factory.mktemp("library"))
    return lambda function: {"LD_PRELOAD": preload(library), "WRONG": function}


def check_stopped(done, function):
    library, what = FAULTS[function]
    assert done.returncode > 0, done
    assert re.search(f"self-test: {library} gives a wrong result for {re.escape(what)}", done.stderr), done


def test_the_preloaded_library_alone_stops_nothing(make_server, with_wrong):
    raw, body = make_server(env=with_wrong("")).raw(), blob(300_000)
    assert raw.request("PUT", "bkt").status == raw.put("bkt", "k", body).status == 200
    assert raw.get("bkt", "k").body == body


@pytest.mark.parametrize("function", FAULTS)
def test_a_server_does_not_start(with_wrong, tmp_path, function):
    check_stopped(run_godwit("server", "--data", str(tmp_path / "data"), "--listen", f"127.0.0.1:{free_port()}",
                             env=with_wrong(function)), function)
    assert not (tmp_path / "data").exists()


def test_a_member_of_a_cluster_does_not_start(with_wrong, tmp_path):
    check_stopped(run_godwit("server", "--data", str(tmp_path / "data"), "--listen", f"127.0.0.1:{free_port()}",
                             "--cluster", f"127.0.0.1:{free_port()}", env=with_wrong("xor_gen")), "xor_gen")
    assert not (tmp_path / "data").exists()


def test_commands_leave_a_stopped_store_alone(make_server, with_wrong):
    s = make_server()
    assert s.stop() == 0
    for command in ["verify", "--repair"], ["catalogue", "restore", "--from-drives", "--force"]:
        check_stopped(run_godwit(*command, "--data", s.data, env=with_wrong("gf_invert_matrix")), "gf_invert_matrix")


@pytest.mark.parametrize("function, line", [
    ("EVP_PKEY_derive", "identity create --output new.key"),
    ("EVP_CipherUpdate", "seal --recipient {recipient} plain"),
    ("EVP_PKEY_derive", "seal --age --recipient {recipient} plain"),
    ("ZSTD_compress2", "seal --compress --recipient {recipient} plain"),
    ("EVP_CipherUpdate", "reseal --identity owner.key --recipient {recipient} s3://bkt"),
    ("EVP_DigestUpdate", "cp --names owner.key plain s3://bkt/")])
def test_a_command_seals_nothing(server, with_wrong, tmp_path, function, line):
    recipient = run_godwit("identity", "create", "--output", "owner.key", cwd=tmp_path).stdout.split()[-1]
    (tmp_path / "plain").write_bytes(blob(10_000))
    server.raw().request("PUT", "bkt")
    access = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), server.credentials), GODWIT_ENDPOINT=server.endpoint)
    words = line.format(recipient=recipient).split()
    check_stopped(run_godwit(*words, cwd=tmp_path, env=with_wrong(function) | access), function)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["owner.key", "plain"]
    assert not server.raw().list_keys("bkt")
