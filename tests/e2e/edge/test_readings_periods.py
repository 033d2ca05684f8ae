"""Goal: adjacent periods of `godwit readings` give each reading once, in the period of its column `time`.

Method: the test stores seeded random objects as agents name and describe them. Relays stand for other stores.
"""
import json
import random
import re
import time

import pytest

from rig.edge import readers
from rig.remotes import disguises

HOUR = 3600000
NEW_YEAR = 1609459200000  # 2021
CUTS = [NEW_YEAR + hours * HOUR for hours in (-2000, -70, -1, 0, 30, 61, 2000)]


def iso(ms):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(ms // 1000)) + f".{ms % 1000:03}Z"


class ListsNoMetadata(disguises.Plain):
    def edit(self, request, headers, body):
        return re.sub(rb"<UserMetadata>.*?</UserMetadata>", b"", body)


class RefusesTheParameter(disguises.Plain):
    def answer(self, request):
        return disguises.error(501, "NotImplemented") if "metadata" in request.query else None


def fill(s3, bucket, kinds):
    """Returns the number of readings."""
    draw, count = random.Random(1), 0
    for kind in kinds * 8:
        first = draw.choice(CUTS[1:-1]) + draw.choice([-26 * HOUR, -HOUR, -1000, 0, 40 * HOUR])
        span, lines, times = draw.choice([0, 2, 7200, 86000]), [], []
        for taken in first, first + span * 500, first + span * 1000:
            own = taken + draw.choice([-500, -30, -1, 0, 3, 23]) * HOUR
            times.append(own if "log" in kind else taken)
            value = [{"n": "a", "t": own / 1000, "v": count}] if kind == "senml" else {"v": count, "own": own}
            lines.append({"time": iso(times[-1]), **(value if "log" in kind else {"key": "t", "value": value})})
            count += 1
        meta = {"godwit-device": "d"}
        if kind != "old-log":
            meta |= {"first": iso(min(times)), "last": iso(max(times))}
        if "log" not in kind:
            meta["readings"] = "3"
        name = f"{kind}/{re.sub('[-:]', '', iso(first)[:19])}Z-{count:010}{span:05}{count * 2:018}.jsonl"
        s3.put_object(Bucket=bucket, Key=name, Metadata=meta, Body="".join(json.dumps(line) + "\n" for line in lines))
    return count


@pytest.mark.parametrize("relay", [disguises.Plain, ListsNoMetadata, RefusesTheParameter])
@pytest.mark.parametrize("kinds, options", [
    (["gathered", "old-log", "new-log"], []), (["gathered", "old-log", "new-log"], ["--time", "own"]),
    (["senml"], ["--senml"])])
def test_adjacent_periods_give_each_reading_once(server, s3, bucket, tmp_path, relay, kinds, options):
    count, printed, written = fill(s3, bucket, kinds), [], []
    with relay(server.port) as store:
        for since, until in zip(CUTS, CUTS[1:]):
            line = "readings", f"s3://{bucket}/", "--endpoint", store.url, "--since", iso(since), "--until", iso(until), *options
            rows = [json.loads(row) for row in server.cli(*line).stdout.splitlines()]
            assert all(iso(since) <= row["time"] < iso(until) for row in rows)
            printed += rows
            server.cli(*line, "--output", str(tmp_path / "table"), "--column", "v:double")
            written += readers.arrow_rows(tmp_path / "table") if rows else []
    assert sorted(row["v"] for row in printed) == sorted(row["v"] for row in written) == list(range(count))
