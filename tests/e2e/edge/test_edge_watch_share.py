"""Goal: the agent leaves a file alone while it is written at the other end of a share.

Method: a real sshfs, which talks to an SFTP server through two pipes."""
import os
import subprocess

import pytest

from rig import util
from rig.edge.edge_agent import Agent, wait_for

SFTP_SERVER = "/usr/lib/openssh/sftp-server"


@pytest.fixture
def share(tmp_path):
    """Yields the exported folder and the place where it is mounted."""
    if not os.access("/dev/fuse", os.W_OK):
        pytest.skip("FUSE cannot be used here")
    sshfs, exported, mounted = util.need("sshfs"), tmp_path / "exported", tmp_path / "mounted"
    exported.mkdir()
    mounted.mkdir()
    with subprocess.Popen([util.need(SFTP_SERVER)], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as server:
        with subprocess.Popen([sshfs, "-f", "-o", "passive", f":{exported}", mounted],
                              stdin=server.stdout, stdout=server.stdin) as client:
            try:
                wait_for(mounted.is_mount)
                yield exported, mounted
            finally:
                client.terminate()


def test_a_granted_lease_does_not_end_a_remote_recording(share, tmp_path):
    exported, mounted = share
    with open(exported / "a-recording", "wb", 0) as recording:
        recording.write(b"first frame")
        agent = Agent(tmp_path, "--watch", str(mounted), "--bucket", "files")
        try:
            # Files are taken oldest first, so the recording has its turn before this one.
            (mounted / "b-closed").write_bytes(b"whole")
            wait_for(lambda: "b-closed" in agent.keys("files"))
            assert agent.keys("files") == ["b-closed"]
            assert (exported / "a-recording").read_bytes() == b"first frame"
        finally:
            agent.kill()
