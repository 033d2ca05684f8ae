"""The server under the name `minio`, with MinIO's command line. Each drive is a volume."""
import functools
import os
import shlex

from model.rules import Scope, prepare
from rig.server import GODWIT

SCOPE = Scope(excused={
    "as_minio with servers clocks network servers=1 servers=2 servers=3 drives=1 drives=unequal zones=shared":
        "Under this name a server is single.",
    "as_minio with drives": "The volumes are fixed at the first start.",
    "as_minio with root_key_from=command": "No value in GODWIT_OPTIONS can have a space."})


def launch(server, more=""):
    options = {"data": server.data, **server.options}
    options.pop("minio-admin", None)  # the name implies it
    words = [*(f"--{name}={value}" for name, value in options.items()), *shlex.split(more)]
    volumes = " ".join(map(os.path.dirname, server.drives))
    server.spawn(f"./minio server {volumes} --address 127.0.0.1:{server.port}", **server.env, HOME=os.getcwd(),
                 MINIO_ROOT_USER=server.keys[0], MINIO_ROOT_PASSWORD=server.keys[1], GODWIT_OPTIONS=" ".join(words),
                 MINIO_PROMETHEUS_AUTH_TYPE="public")


@prepare
def take_minios_place(w, server):
    w.shell.must(f"ln -sf {os.path.abspath(GODWIT)} minio")
    volumes = [f"{server.name}-volume{n}" for n in range(server.options.pop("drives"))]
    w.shell.must("mkdir " + " ".join(volumes))
    server.drives = [f"{volume}/.godwit-drive" for volume in volumes]
    server.options["segment-bytes"] = "9MiB"  # on two volumes, one shard is a whole chunk
    server.launch = functools.partial(launch, server)
