"""The other stores: finds, installs and starts them."""
import os
import shutil
import subprocess
import urllib.parse

import pytest

from model.machines import PATH, Daemon, Endpoint, Server, succeeded
from model.rules import wait_for
from rig.ports import free_port
from rig.remotes import other_stores

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "godwit/peers")
CONDA = {"minio": "minio-server", "mc": "minio-client", "garage": "garage", "weed": "seaweedfs", "rclone": "rclone",
         "aws": "awscli"}
TOO_OLD = ("/usr/bin/rclone", "/usr/bin/aws")  # Debian's serves no S3, and sends no checksums
DEBIAN = {"nginx": "nginx-light", "mosquitto": "mosquitto", "mosquitto_pub": "mosquitto-clients",
          "chromedriver": "chromium-driver"}


def find(program):
    path = shutil.which(program, path=f"{CACHE}/{program}/bin:{PATH}")
    is_midnight_commander = program == "mc" and path and os.path.exists(path + "edit")
    return None if is_midnight_commander or path and os.path.realpath(path) in TOO_OLD else path


def find_or_skip(program):
    return find(program) or pytest.skip(f"{program} is not installed")


def install():
    """Each gets a folder of its own, so that one that cannot be had does not keep the others out."""
    tool = next(filter(shutil.which, ("micromamba", "mamba", "conda")), None)
    for program, package in CONDA.items():
        if tool and not find(program):
            print(f"Installing {package} into {CACHE}", flush=True)
            subprocess.run([tool, "create", "-qy", "-p", f"{CACHE}/{program}", "--override-channels",
                            "-c", "conda-forge", package], check=False)


def lacking():
    """Returns what this machine lacks, and how to get it."""
    ways = {program: f"conda-forge has {package}" for program, package in CONDA.items()}
    ways |= {program: f"Debian has {package}" for program, package in DEBIAN.items()}
    missing = {program: way for program, way in ways.items() if not find(program)}
    if subprocess.run("unshare --mount mount -t tmpfs disk /tmp", shell=True, capture_output=True).returncode:
        missing["mount"] = "small disks need root"
    return missing


def mc(peer, command):
    """Runs MinIO's client, to which @peer is the alias `peer`."""
    env = {"MC_HOST_peer": peer.url.replace("//", f"//{':'.join(peer.keys)}@"), "MC_UPDATE": "off"}
    return peer.shell.must(f"{find('mc')} {command}", env)


def start_garage(shell):
    peer = Endpoint(shell, free_port(), ("GK" + "01" * 12, "02" * 32))
    garage = f"{find('garage')} -c " + shell.write("garage.toml", "\n".join([
        'metadata_dir = "garage/meta"', 'data_dir = "garage/data"', "replication_factor = 1",
        f'rpc_bind_addr = "127.0.0.1:{free_port()}"', f'rpc_secret = "{os.urandom(32).hex()}"',
        "[s3_api]", 's3_region = "us-east-1"', f'api_bind_addr = "127.0.0.1:{peer.port}"']))
    Daemon(shell, "garage").spawn(f"{garage} server", RUST_LOG="warn")
    assert wait_for(lambda: shell.run(f"{garage} status", quiet=True).ok)
    node = shell.must(f"{garage} node id -q").out.strip().partition("@")[0]
    shell.must(f"{garage} layout assign -z here -c 1G {node}")
    shell.must(f"{garage} layout apply --version 1")
    shell.must(f"{garage} key import --yes {' '.join(peer.keys)}")
    shell.must(f"{garage} key allow --create-bucket {peer.keys[0]}")
    return peer


def start_rclone(shell):
    peer = Endpoint(shell, free_port(), other_stores.KEYS)
    shell.must("mkdir served")
    Daemon(shell, "rclone").spawn(
        f"{find('rclone')} serve s3 served --copy-links --addr 127.0.0.1:{peer.port} --auth-key {','.join(peer.keys)}")
    assert wait_for(lambda: succeeded(peer.get("")))
    return peer


class Seaweed(Endpoint):
    def make_bucket(self, name, kind="plain"):
        """Its first write to a bucket can take 20 seconds, which Godwit may take for an outage."""
        super().make_bucket(name, kind)
        version = self.send("PUT", f"{name}/first", body="first").headers.get("x-amz-version-id")
        self.send("DELETE", f"{name}/first", version and {"versionId": version})


def start(shell, make):
    if make == "godwit":
        peer = Server(shell, "peer")
        peer.start()
        return peer
    if make == "garage":
        return start_garage(shell)
    if make == "rclone":
        return start_rclone(shell)
    program = {"minio": "minio", "seaweedfs": "weed", "ceph": "radosgw"}[make]
    url = shell.enter_context(getattr(other_stores, make)(find(program))).url
    shell.note(f"# Start {make} at {url}, with the keys {' and '.join(other_stores.KEYS)}.")
    return (Seaweed if make == "seaweedfs" else Endpoint)(shell, urllib.parse.urlsplit(url).port, other_stores.KEYS)
