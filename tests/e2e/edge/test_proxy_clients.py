"""Goal: ordinary programs read what a device has sealed, through `godwit proxy`. Method: a real agent
delivers to a store with TLS, and boto3, rclone, ffmpeg and polars read."""
import json
import pathlib
from contextlib import closing

import pytest

from rig.edge import edge_at_store, readers
from rig.edge.edge_policy import give
from rig.edge.proxy import Meter, Proxy, frame_at, record_video
from rig.server import environment
from rig.util import MIB, blob, need, run, same_clock

store = edge_at_store.store
make_device = edge_at_store.make_device


@pytest.mark.parametrize("seal, flags", [("end-to-end", ["--zstd"]), ("age", [])])
def test_boto3_and_rclone_download_in_parallel_ranges(store, make_device, tmp_path, seal, flags):
    same_clock()
    device = make_device(*flags, seal=seal)
    sent = {"large": blob(9 * MIB), "logs/long": b"a line\n" * 500_000, "logs/short": b"x" * 200, "empty": b""}
    for name, body in sent.items():
        device.give(name, body)
    device.flush()
    with Proxy(store, tmp_path, device.owner) as proxy:
        proxy.s3.download_file("sensors", device.key("large"), str(tmp_path / "large"))
        for verb in "copy", "check":
            run(need("rclone"), verb, f":s3:sensors/{device.name}", f"{tmp_path}/copy", "--config", "",
                "--s3-provider", "Other", "--s3-env-auth", "--s3-endpoint", proxy.endpoint,
                "--multi-thread-cutoff", "1M", "--retries", "1",
                env=environment(AWS_SHARED_CREDENTIALS_FILE=str(proxy.credentials), AWS_EC2_METADATA_DISABLED="true"))
    assert (tmp_path / "large").read_bytes() == sent["large"]
    assert {name: pathlib.Path(tmp_path, "copy", name).read_bytes() for name in sent} == sent


def test_ffmpeg_seeks_without_fetching_the_video(store, make_device, tmp_path):
    device, video = make_device(), tmp_path / "a.mov"
    second = record_video(video, 24 * MIB) - 3
    device.give("a.mov", video.read_bytes())
    device.flush()
    with closing(Meter(store)) as meter, Proxy(store, tmp_path, device.owner, through=meter) as proxy:
        seen = frame_at(proxy.link("sensors", device.key("a.mov")), second)
    assert seen == frame_at(video, second) != frame_at(video, 0)
    assert meter.take() < 12 * MIB  # the kernel decides how far ffmpeg's socket reads ahead


def test_polars_reads_gathered_readings(store, make_device, tmp_path):
    polars, device = readers.polars(), make_device()
    give(device, {"gather": [{"prefix": "temp/", "count": 10}], "zstd": True})
    for celsius in range(30):
        device.give("temp/now", json.dumps({"celsius": celsius}).encode())
    device.flush()
    with Proxy(store, tmp_path, device.owner) as proxy:
        table = polars.scan_ndjson(f"s3://sensors/{device.name}/temp/*.jsonl", storage_options={
            "aws_endpoint_url": proxy.endpoint, "aws_region": "us-east-1",
            "aws_access_key_id": proxy.keys[0], "aws_secret_access_key": proxy.keys[1]}).collect()
    assert sorted(value["celsius"] for value in table["value"]) == list(range(30))
