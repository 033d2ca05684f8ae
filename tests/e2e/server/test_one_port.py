"""Goal: two servers never share a port, even if both found it free when they began.

Method: one server waits for its root key, from a pipe, while the other takes the port."""
import os

import pytest

from rig.server import Server


@pytest.mark.parametrize("option", ("--listen", "--admin-listen"))
def test_the_slower_server_is_refused(tmp, option):
    os.mkfifo(f"{tmp}/key")
    fast = Server(start=False)
    address = f"127.0.0.1:{fast.port}"
    slow = Server(flags=[option, address, "--master-key-command", f"cat {tmp}/key"], start=False)
    try:
        slow.start(wait=False)
        with open(f"{tmp}/key", "w") as key:
            fast.start()
            with open(f"{tmp}/file", "w") as for_later_reads:
                for_later_reads.write("5a" * 32)
            os.replace(f"{tmp}/file", f"{tmp}/key")
            key.write("5a" * 32)
        assert slow.process.wait(30) == 1
        assert f"listen on {address}: Address already in use" in slow.log()
        assert fast.raw().request("PUT", "bkt").status == 200
    finally:
        slow.kill9()
        slow.remove()
        fast.close()
