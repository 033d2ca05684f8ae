"""Servers with --tls auto on this machine's loopback, at which devices can enrol."""
import json
import os
from collections.abc import Sequence
from contextlib import ExitStack

from rig.cluster.cluster import ACCESS, SECRET
from rig.ports import free_port
from rig.server import Server, run_godwit
from rig.util import eventually

KEYS = {"GODWIT_ACCESS_KEY_ID": ACCESS, "GODWIT_SECRET_ACCESS_KEY": SECRET}


def start_cluster(stack: ExitStack, folder: str, flags: Sequence[str],
                  envs: Sequence[dict[str, str]], kind: type[Server] = Server) -> list[Server]:
    """Starts a server for each of @envs, and waits until all vote. @stack closes them."""
    servers: list[Server] = []
    ca = os.path.join(folder, "0", "identity", "ca.crt")
    addresses = [f"127.0.0.1:{free_port()}" for _ in envs]
    for i, (address, env) in enumerate(zip(addresses, envs)):
        own = ["--tls", "auto", "--cluster", address, "--zone", f"z{i}"]
        if servers:
            token = run_godwit("token", "create", "--data", servers[0].data)
            own += ["--join", addresses[0], "--token", token.stdout.split()[-1]]
        servers.append(kind(os.path.join(folder, str(i)), [*flags, *own], tls_ca=ca,
                            env={**KEYS, **env}))
        stack.callback(servers[-1].close)

    def is_formed() -> bool:
        cluster = json.loads(servers[0].raw().request("GET", path="/-/status").body)["cluster"]
        return (all(s["catalogue"] in ("votes", "leads") for s in cluster["servers"])
                and cluster["layout"]["moves_left"] == 0)

    eventually(is_formed, 60, what="all voters")
    return servers
