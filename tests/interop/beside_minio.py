#!/usr/bin/env python3
"""Goal: under the name `minio`, Godwit answers as a real MinIO does, except where the list of differences says why not.

Method: both get the requests of rig/beside_minio/scenes.py. Each difference must be in rig/beside_minio/listed.py,
and each entry of that list must still be found. MinIO is installed if it is missing, as for the model.

    make beside-minio
"""
import os
import pathlib
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from model import peers  # noqa: E402
from rig.as_minio import Minio  # noqa: E402
from rig.beside_minio import answers, listed, scenes  # noqa: E402
from rig.events.receiver import Receiver  # noqa: E402
from rig.remotes import other_stores  # noqa: E402


def variables(receiver):
    settings = {"ENABLE": "on", "ENDPOINT": f"http://127.0.0.1:{receiver.port}/hook?from=store", "AUTH_TOKEN": scenes.TOKEN}
    return {f"MINIO_NOTIFY_WEBHOOK_{name}_{scenes.HOOK}": value for name, value in settings.items()}


def play(port, receiver, is_real=False):
    store = answers.Store(port, other_stores.KEYS, receiver, is_real)
    for scene in scenes.SCENES:
        scene(store)
    receiver.stop()
    return store


def ask_minio():
    receiver = Receiver()
    with other_stores.minio(peers.find("minio"), **variables(receiver)) as minio:
        minio.s3.delete_object(Bucket="ready", Key="ready")
        minio.s3.delete_bucket(Bucket="ready")
        return play(int(minio.url.rpartition(":")[2]), receiver, is_real=True)


def ask_godwit():
    receiver = Receiver()
    keys = dict(zip(("MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"), other_stores.KEYS))
    with tempfile.TemporaryDirectory() as folder:
        server = Minio(pathlib.Path(folder), f"{folder}/volume", env=keys | variables(receiver))
        try:
            return play(server.port, receiver)
        finally:
            server.close()


def main():
    if not (peers.find("minio") and peers.find("mc")):  # the target's other test needs mc
        peers.install()
    if not (peers.find("minio") and peers.find("mc")):
        sys.exit("This needs the programs minio and mc; conda-forge has minio-server and minio-client.")
    minio, godwit = ask_minio(), ask_godwit()
    found = list(answers.differences(minio, godwit))
    unlisted, stale = listed.judge(found)
    for line in unlisted:
        print("Not listed:", line)
    for pattern in stale:
        print("Listed, but not found:", pattern)
    print(f"{len(minio.notes)} requests, {len(found)} differences, {len(unlisted)} of them not listed")
    sys.exit(bool(unlisted or stale))


if __name__ == "__main__":
    main()
