"""A firewall on one host of a Lab. Unlike Lab.cut, it can stop only the connections to the host,
or only those from it, and leave the others working in both directions."""
import contextlib
import shutil
import subprocess

NFT = shutil.which("nft") or shutil.which("nft", path="/usr/sbin")
HOOKS = {"incoming": ["input"], "outgoing": ["output"], "all": ["input", "output"]}


@contextlib.contextmanager
def dropping(host, port, direction):
    """Silently drops the packets for @port, in one of the directions of HOOKS."""
    def nft(script):
        subprocess.run(["ip", "netns", "exec", host.namespace, NFT, "-f", "-"], input=script, text=True, check=True)

    assert host.namespace, "only a host with a namespace of its own gets a firewall"
    chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; tcp dport {port} drop; }}\n"
                     for hook in HOOKS[direction])
    nft(f"table ip cut {{\n{chains}}}\n")
    try:
        yield
    finally:
        nft("delete table ip cut\n")
