"""Starts a real MinIO, SeaweedFS or Ceph on loopback, in a temporary folder.

conda-forge has the packages minio-server and seaweedfs, and Debian has radosgw, ceph-mon and ceph-osd.
"""
import base64
import contextlib
import glob
import json
import os
import subprocess
import tempfile
import uuid
from collections.abc import Iterator
from typing import Any

import boto3
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import BotoCoreError, ClientError
from botocore.handlers import add_expect_header
from botocore.httpsession import URLLib3Session

from rig.server import free_port
from rig.util import eventually

KEYS = "other-root", "other-root-secret"
KMS_KEY = "the-only-key"


class OtherStore:
    def __init__(self, port: int) -> None:
        self.url = f"http://127.0.0.1:{port}"
        self.s3: Any = boto3.client(
            "s3", endpoint_url=self.url, aws_access_key_id=KEYS[0], aws_secret_access_key=KEYS[1],
            region_name="us-east-1", config=Config(proxies={}))
        # botocore misreads the answer that follows an empty upload with Expect.
        self.s3.meta.events.unregister("before-call.s3", add_expect_header)

    def request(self, method: str, target: str, body: bytes = b"", **headers: str) -> bytes:
        """Sends a signed request that boto3 has no call for."""
        request = AWSRequest(method, self.url + target, data=body,
                             headers={k.replace("_", "-"): v for k, v in headers.items()})
        S3SigV4Auth(Credentials(*KEYS), "s3", "us-east-1").add_auth(request)
        reply = URLLib3Session().send(request.prepare())
        assert reply.status_code < 300, reply.content
        return bytes(reply.content)

    def takes_objects(self) -> bool:
        at = {"Bucket": "ready", "Key": "ready"}
        try:
            if not self.s3.list_buckets()["Buckets"]:
                self.s3.create_bucket(Bucket="ready")
            self.s3.put_object(**at, Body=bytes(5000))
        except (BotoCoreError, ClientError):
            return False
        return True


@contextlib.contextmanager
def running(command: list[str], folder: str, port: int, **env: str) -> Iterator[OtherStore]:
    with open(f"{folder}/log", "wb") as log:
        process = subprocess.Popen(command, cwd=folder, env={"HOME": folder, **env},
                                   stdout=log, stderr=log)
    try:
        store = OtherStore(port)
        eventually(lambda: process.poll() is not None or store.takes_objects(), timeout=300,
                   every=0.5)
        with open(f"{folder}/log") as text:
            assert process.poll() is None, text.read()
        yield store
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def minio(program: str, **env: str) -> Iterator[OtherStore]:
    """It has the KMS key KMS_KEY, and counts its objects as often as it can."""
    port = free_port()
    with tempfile.TemporaryDirectory() as folder, running(
            [program, "server", "--quiet", "--address", f"127.0.0.1:{port}", "data"], folder, port,
            MINIO_ROOT_USER=KEYS[0], MINIO_ROOT_PASSWORD=KEYS[1], MINIO_BROWSER="off",
            MINIO_UPDATE="off", MINIO_SCANNER_SPEED="fastest",
            MINIO_KMS_SECRET_KEY=f"{KMS_KEY}:{base64.b64encode(os.urandom(32)).decode()}",
            **env) as store:
        yield store


@contextlib.contextmanager
def seaweedfs(program: str) -> Iterator[OtherStore]:
    ports = {f"{part}.port{kind}": free_port()
             for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
    with tempfile.TemporaryDirectory() as folder:
        with open(f"{folder}/s3.json", "w") as file:
            json.dump({"identities": [{
                "name": "root", "actions": ["Admin", "Read", "Write", "List", "Tagging"],
                "credentials": [{"accessKey": KEYS[0], "secretKey": KEYS[1]}]}]}, file)
        with running([program, "server", "-ip=127.0.0.1", "-dir=.", "-s3", "-s3.config=s3.json",
                      "-s3.port.iceberg=0", f"-s3.localSocket={folder}/s3.sock",
                      f"-filer.localSocket={folder}/filer.sock", "-master.telemetry=false",
                      "-master.volumeSizeLimitMB=64", "-volume.max=1000",  # Each bucket takes seven volumes.
                      *(f"-{name}={port}" for name, port in ports.items())],
                     folder, ports["s3.port"]) as store:
            yield store


CEPH_CONF = """[global]
fsid = {fsid}
mon host = v2:127.0.0.1:{monitor}
public addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = {folder}
crash dir = {folder}
log file = {folder}/$name.log
mon cluster log file = {folder}/cluster.log
mon data = {folder}/mon
mon data avail crit = 0
osd data = {folder}/osd
osd objectstore = memstore
memstore device bytes = 4294967296
osd class dir = {classes}
erasure code dir = {libraries}/ceph/erasure-code
plugin dir = {libraries}/ceph
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd crush chooseleaf type = 0
rgw data = {folder}
rgw frontends = beast endpoint=127.0.0.1:{port}
"""


@contextlib.contextmanager
def ceph(gateway: str) -> Iterator[OtherStore]:
    """One monitor, one OSD that keeps its data in memory, and a gateway with the default settings."""
    programs, port, monitor, fsid = os.path.dirname(gateway), free_port(), free_port(), str(uuid.uuid4())
    classes = glob.glob(f"{programs}/../lib/*/rados-classes")[0]
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as daemons:
        env = {"CEPH_CONF": f"{folder}/ceph.conf", "LD_LIBRARY_PATH": f"{classes}/..:{classes}/../ceph",
               "PYTHONPATH": f"{programs}/../lib/python3/dist-packages"}

        def run(program: str, *words: str) -> None:
            subprocess.run([f"{programs}/{program}", *words], cwd=folder, env=env, check=True, timeout=300)

        def start(program: str, *words: str) -> None:
            process = daemons.enter_context(subprocess.Popen([f"{programs}/{program}", "-f", *words], env=env))
            daemons.callback(process.kill)

        with open(env["CEPH_CONF"], "w") as file:
            file.write(CEPH_CONF.format(fsid=fsid, monitor=monitor, port=port, folder=folder, classes=classes,
                                        libraries=os.path.dirname(classes)))
        run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", f"[v2:127.0.0.1:{monitor}]", "monmap")
        run("ceph-mon", "--mkfs", "-i", "a", "--monmap", "monmap")
        start("ceph-mon", "-i", "a", "--public-addr", f"v2:127.0.0.1:{monitor}")
        os.mkdir(f"{folder}/osd")
        run("ceph", "osd", "new", fsid)
        run("ceph-osd", "--mkfs", "-i", "0", "--osd-uuid", fsid)
        start("ceph-osd", "-i", "0")
        run("radosgw-admin", "user", "create", "--uid", "root", "--display-name", "root",
            "--access-key", KEYS[0], "--secret", KEYS[1])
        with running([gateway, "-f"], folder, port, **env) as store:
            yield store
