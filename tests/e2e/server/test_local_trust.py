"""Goal: commands with --data reach a server that shows the operator's certificate, whatever its
names and dates are, and trust no other server.

Method: certificates of a private authority, for a name that is not the server's address."""
import shutil
import signal

import pytest

from rig.authorities import Holder
from rig.server import Server, run_godwit
from rig.storage.advised import diagnose
from rig.util import eventually

AUTHORITY = Holder("authority")


def install(folder, **more):
    holder = Holder("server", AUTHORITY, "s3.example.org", **more)
    (folder / "next.pem").write_bytes(holder.pem + holder.key_bytes())
    return str((folder / "next.pem").replace(folder / "own.pem"))


def ask(data, *more):
    return run_godwit("user", "ls", "--data", str(data), *more)


@pytest.fixture
def own(tmp_path):
    pem = install(tmp_path)
    server = Server(flags=["--tls-cert", pem, "--tls-key", pem], start=False).start(wait=False)
    yield server
    server.close()


def test_local_commands_trust_the_key_in_use_and_no_other(own, tmp_path):
    eventually(lambda: ask(own.data).returncode == 0)
    eventually(lambda: diagnose(*own.command()[2:])["state"] == "well")
    assert "certificate" in ask(own.data, "--endpoint", f"https://127.0.0.1:{own.port}").stderr
    shutil.copy(f"{own.data}/control", tmp_path)

    install(tmp_path, valid=(-9, -2))
    own.process.send_signal(signal.SIGHUP)
    eventually(lambda: "certificate-expiring" in run_godwit("status", "--data", own.data).stdout)
    assert ask(own.data).returncode == 0
    # The copy has the right secret, but names another key of the same authority.
    refused = ask(tmp_path)
    assert refused.returncode == 1 and "lacks the expected key" in refused.stderr, refused
