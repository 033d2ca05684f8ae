#!/usr/bin/python3
"""Three sites end equal whatever happens to them (R1, R2, R4, R5, R6, R7).

    tests/soak/site_histories.py [--seed N] [--rounds 3] [--steps 150]

The sites' clocks are up to ten minutes apart. Clients change objects, tags, users and
bucket settings at random sites. Meanwhile lines go down, swallow answers and cut
requests short, and servers are killed. After each round the sites must report that
they are synced, and then list the same things in the same order. Every acknowledged
version must be there once, unless it was deleted; no deleted one may be.
"""
import argparse
import os
import pathlib
import random
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path[:0] = [str(ROOT / "tests/e2e"), str(ROOT / "tests/cluster")]
from server import Server  # noqa: E402
from site_group import Site, settle  # noqa: E402
from users import code  # noqa: E402
from wall_clock import WallClock  # noqa: E402

BUCKET = {"Bucket": "shared"}


class History:
    def __init__(self, sites, seed):
        self.sites, self.dice = sites, random.Random(seed)
        self.made, self.removed = set(), set()  # (key, id)

    def key(self):
        return {**BUCKET, "Key": f"k{self.dice.randrange(4)}"}

    def tags(self):
        return {"Tagging": {"TagSet": [{"Key": "n", "Value": str(self.dice.random())}]}}

    def some_version(self, site):
        found = site.s3.list_object_versions(**BUCKET)
        rows = found.get("Versions", []) + found.get("DeleteMarkers", [])
        row = self.dice.choice(rows) if rows else {"Key": "none", "VersionId": "null"}
        return {**BUCKET, "Key": row["Key"], "VersionId": row["VersionId"]}

    def put(self, site):
        where, body = self.key(), self.dice.randbytes(self.dice.choice((0, 9, 9, 200_000)))
        self.made.add((where["Key"], site.s3.put_object(**where, Body=body)["VersionId"]))

    def upload(self, site):
        where = self.key()
        where["UploadId"] = site.s3.create_multipart_upload(**where)["UploadId"]
        parts = [{"PartNumber": n, "ETag": site.s3.upload_part(
            **where, PartNumber=n, Body=self.dice.randbytes(60_000))["ETag"]} for n in (1, 2, 3)]
        done = site.s3.complete_multipart_upload(**where, MultipartUpload={"Parts": parts})
        self.made.add((where["Key"], done["VersionId"]))

    def mark(self, site):
        where = self.key()
        self.made.add((where["Key"], site.s3.delete_object(**where)["VersionId"]))

    def remove(self, site):
        where = self.some_version(site)
        site.s3.delete_object(**where)
        self.removed.add((where["Key"], where["VersionId"]))

    def tag(self, site):
        assert code(site.s3.put_object_tagging, **self.some_version(site), **self.tags()) in (
            "OK", "NoSuchVersion", "MethodNotAllowed")

    def setting(self, site):
        site.s3.put_bucket_tagging(**BUCKET, **self.tags())

    def user(self, site):
        words = self.dice.choice((("user", "add"), ("user", "rm"), ("key", "add")))
        site.cli(*words, f"user{self.dice.randrange(3)}", check=False)

    def disturb(self, site):
        kind = self.dice.randrange(8)
        if kind == 0:
            site.server.restart(kill=True)
        site.line.down = kind in (1, 2)
        site.line.swallow = 3 * (kind == 3)
        site.line.cut_after = 100_000 if kind == 4 else None

    def step(self):
        self.dice.choice((self.put, self.put, self.put, self.upload, self.mark, self.remove,
                          self.tag, self.setting, self.user, self.disturb))(
            self.dice.choice(self.sites))

    def check(self):
        for site in self.sites:
            site.line.down, site.line.swallow, site.line.cut_after = False, 0, None
        rows = settle(*self.sites, timeout=600)["s3://shared"]
        assert sorted(row[:2] for row in rows) == sorted(self.made - self.removed)
        tags = [[site.s3.get_bucket_tagging(**BUCKET)["TagSet"]] + [
            site.s3.get_object_tagging(**BUCKET, Key=row[0], VersionId=row[1])["TagSet"]
            for row in rows if row[3]] for site in self.sites]
        assert tags[1:] == tags[:-1]
        return len(rows)


def run(sites, options):
    history = History(sites, options.seed)
    sites[0].s3.create_bucket(**BUCKET)
    history.setting(sites[0])
    for n in (1, 2):
        sites[n].join(sites[0])
        settle(*sites[:n + 1])
    for n in range(options.rounds):
        for _ in range(options.steps):
            history.step()
        print(f"round {n + 1}: all sites have the same {history.check()} versions", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--steps", type=int, default=150)
    options, sites = parser.parse_args(), []
    print("seed", options.seed)
    with tempfile.TemporaryDirectory() as folder:
        clocks = [WallClock(folder) for _ in range(3)]
        try:
            for n, clock in enumerate(clocks):
                clock.set(300 * (n - 1))
                sites.append(Site(Server(env=clock.env(), flags=(
                    "--part-min", "1", "--partitions", str(n + 1)))))
            run(sites, options)
        finally:
            for site in sites:
                site.line.close()
                site.server.close()


if __name__ == "__main__":
    main()
