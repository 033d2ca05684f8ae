"""Goal: the revocation lists in the file of --ca are heeded.

Method: a server whose certificate comes from an intermediate authority, and the command line
as its client.
"""
import pytest

from rig.authorities import Holder
from rig.server import Server

ROOT, OTHER = Holder("root"), Holder("other")
MIDDLE = Holder("middle", ROOT)
SERVER = Holder("server", MIDDLE)


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    folder = tmp_path_factory.mktemp("revocation")
    (folder / "root").write_bytes(ROOT.pem)
    (folder / "chain").write_bytes(SERVER.pem + MIDDLE.pem)
    (folder / "key").touch(0o600)
    (folder / "key").write_bytes(SERVER.key_bytes())
    s = Server(flags=["--tls-cert", str(folder / "chain"), "--tls-key", str(folder / "key")],
               tls_ca=str(folder / "root"))
    yield s
    s.close()


CASES = {
    "the server is revoked": (ROOT.pem + MIDDLE.revokes(SERVER), "certificate revoked"),
    "its authority is revoked": (ROOT.revokes(MIDDLE) + ROOT.pem, "certificate revoked"),
    "the list has expired": (ROOT.pem + MIDDLE.revokes(until=-1), "newer revocation list"),
    "a list is no reason to trust": (OTHER.pem + MIDDLE.revokes(), "not issued by the given CA"),
    "another is revoked": (ROOT.pem + ROOT.revokes(OTHER) + MIDDLE.revokes(OTHER), ""),
    "only another authority has a list": (ROOT.pem + OTHER.pem + OTHER.revokes(SERVER), ""),
}


@pytest.mark.parametrize("case", CASES)
def test_revocation_lists_are_heeded(store, tmp_path, case):
    text, refusal = CASES[case]
    (tmp_path / "ca").write_bytes(text)
    done = store.cli("ls", "--ca", str(tmp_path / "ca"), check=False, text=True)
    assert (done.returncode != 0) == bool(refusal) and refusal in done.stderr, done.stderr
