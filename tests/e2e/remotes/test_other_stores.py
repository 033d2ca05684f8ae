"""Goal: the table in docs/reference/STORES.md says what each use of a remote does with each store.

Method: a new Godwit tries every use against each store, directly and behind nginx. A use must work, or
be refused for a stated reason. With TABLE_WRITE=1, the test writes its rows into the page.
"""
import contextlib
import os
import pathlib
import re
import types

import pytest

from model import peers
from model.machines import Endpoint, Server, Shell
from rig import ROOT
from rig.nginx import nginx
from rig.remotes import disguises
from rig.util import eventually, same_clock

PAGE = pathlib.Path(ROOT, "docs/reference/STORES.md")
REAL = {"Godwit": ("godwit", "godwit"), "MinIO": ("minio", "minio"), "Garage": ("garage", "garage"),
        "SeaweedFS": ("seaweedfs", "weed"), "`rclone serve s3`": ("rclone", "rclone")}
MOCKS = {"AWS S3": disguises.Aws, "Google Cloud Storage": disguises.Google, "Cloudflare R2": disguises.R2}
LARGE = "large " * 50_000


def wait(ready):
    return eventually(ready, timeout=120, every=0.3)


class Uses:
    """Each public method tries one use on a bucket of its own, and returns a cell of the table."""

    def __init__(self, shell, peer, port):
        self.shell, self.peer, self.port = shell, peer, port
        self.url, self.here = f"http://127.0.0.1:{port}", Server(shell, f"here{port}")
        self.here.options |= {"gc-delay": "1s", "gc-interval": "1s"}
        self.here.start()
        self.here.order(f"remote add far --url {self.url} --access-key {peer.keys[0]} --accept ids,times "
                        f"--secret-key-file {shell.write('secret', peer.keys[1])}")

    def _bucket(self, use):
        self.peer.make_bucket(name := f"{use}-{self.port}")
        return name

    def _keys(self, bucket, store=None):
        return {row.findtext("Key") for row in (store or self.peer).get(bucket).xml.iter("Contents")}

    def _try_versioning(self, bucket):
        """It asks at the remote's address, where a mock may refuse."""
        Endpoint(self.shell, self.port, self.peer.keys).send(
            "PUT", bucket, {"versioning": ""}, may_fail=True,
            body="<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")

    def replication(self):
        bucket, here = self._bucket("link"), self.here
        self._try_versioning(bucket)
        here.make_bucket(bucket, "versioned")
        if not (added := here.order(f"link add {bucket} far", may_fail=True)).ok:
            assert "versioning" in added.said
            return "no: lacks versioning"
        erased = here.send("PUT", f"{bucket}/k", body="erased").headers["x-amz-version-id"]
        here.order(f"cp --multipart-min 5MiB {self.shell.write('parts', LARGE * 20)} s3://{bucket}/k")
        here.order(f"link check {bucket}")
        assert len(self.peer.listing(bucket)) == 2
        here.order(f"erase s3://{bucket}/k --version-id {erased} --wait")
        here.order(f"link check {bucket}")
        assert list(self.peer.contents(bucket)) == [LARGE.encode() * 20]
        return "yes" if self.peer.listing(bucket) == here.listing(bucket) else "yes, with new ids"

    def migration(self):
        bucket = self._bucket("move")
        self._try_versioning(bucket)
        for key, body in ("folder/k", LARGE), ("last", "first"), ("gone", "gone"):
            self.peer.send("PUT", f"{bucket}/{key}", body=body)
        self.here.order(f"move start far {bucket}")
        wait(lambda: (move := self.here.admin("moves")["moves"][0])["last"]["done_ms"] and not move["away_bytes"])
        self.peer.send("PUT", f"{bucket}/last", body="last")
        self.peer.send("DELETE", f"{bucket}/gone")
        self.here.order(f"move cutover far {bucket} --frozen")
        assert [self.here.get(f"{bucket}/{key}").body.decode() for key in ("folder/k", "last")] == [LARGE, "last"]
        assert self._keys(bucket) == self._keys(bucket, self.here) == {"folder/k", "last"}
        return "yes"

    def storage_class(self):
        bucket = self._bucket("class")
        self.here.make_bucket("cold")
        self.here.order(f"class add FAR --remote far --bucket {bucket} --keep 0")
        self.here.send("PUT", "cold/k", headers={"x-amz-storage-class": "FAR"}, body=LARGE)
        wait(lambda: self.here.admin("classes")["classes"][0]["runs"])
        assert self._keys(bucket) and self.here.get("cold/k").body.decode() == LARGE
        self.here.send("DELETE", "cold/k")
        wait(lambda: not self._keys(bucket))
        return "yes"

    def catalogue_backup(self):
        bucket = self._bucket("copy")
        self.here.order(f"catalogue follow far/{bucket}")
        os.mkdir(bucket)
        wait(lambda: any(key.endswith("/head") for key in self._keys(bucket)))
        self.shell.must(f"godwit catalogue restore --dry-run --data {bucket} --from s3://{bucket} "
                        f"--endpoint {self.url} --master-key {self.here.data}/master.key",
                        dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), self.peer.keys)))
        return "yes"

    def mv(self):
        bucket, keys = self._bucket("mv"), {"a/b", "a//b"}
        self.here.make_bucket("source")
        for key in keys:
            self.here.send("PUT", f"source/{key}", body=key)
        os.makedirs(".aws", exist_ok=True)
        self.shell.write(".aws/credentials", "[far]\naws_access_key_id = %s\naws_secret_access_key = %s\n" % self.peer.keys)
        command = f"mv -r s3://source s3://{bucket} --to-endpoint {self.url} --to-profile far"
        done = self.here.order(command, may_fail=True)
        moved = keys - {key for key, _ in self.here.listing("source")}
        assert moved == self._keys(bucket) == (keys if done.ok else {"a/b"}), done.said
        assert all(self.peer.get(f"{bucket}/{key}").body.decode() == key for key in moved)
        self.here.send("PUT", "source/a//b", body="again")
        assert self.here.ask(command + " --dry-run").ok == done.ok, "the trial that only reads must agree"
        return "yes" if done.ok else "yes, without `a//b`"


@pytest.fixture
def shell(tmp_path):
    with contextlib.chdir(tmp_path), Shell() as made:
        yield made


def check_row(name, how, uses):
    cells = [uses.replication(), uses.migration(), uses.storage_class(), uses.catalogue_backup(), uses.mv()]
    assert uses.here.admin("status")["alarms"] == []
    uses.here.stop()
    head = f"| {name} | {how} |"
    row = f"{head} {' | '.join(cells)} |"
    if os.environ.get("TABLE_WRITE"):
        PAGE.write_text(re.sub(f"(?m)^{re.escape(head)}.*", row, PAGE.read_text()))
    assert row in PAGE.read_text().splitlines()


@pytest.mark.parametrize("name", REAL, ids=lambda name: REAL[name][0])
def test_a_real_store(shell, name):
    make, program = REAL[name]
    if not peers.find(program) or (make != "godwit" and same_clock()):
        pytest.skip(f"needs {program}, at the real date")
    peer = peers.start(shell, make)
    check_row(name, "directly", Uses(shell, peer, peer.port))
    with nginx(os.getcwd(), types.SimpleNamespace(port=peer.port, tls_ca=None)) as port:
        check_row(name, "behind nginx", Uses(shell, peer, port))


@pytest.mark.parametrize("name", MOCKS, ids=lambda name: MOCKS[name].__name__)
def test_a_mock(shell, name):
    peer = peers.start(shell, "godwit")
    with MOCKS[name](peer.port) as mock:
        check_row(name, "with a mock only", Uses(shell, peer, mock.port))


def test_a_site_group_works_behind_nginx(shell):
    peer = peers.start(shell, "godwit")
    with nginx(os.getcwd(), types.SimpleNamespace(port=peer.port, tls_ca=None)) as port:
        here = Server(shell, "here")
        here.start()
        here.order(f"site join http://127.0.0.1:{port} --own-url {here.url} --access-key {peer.keys[0]} "
                   f"--secret-key-file {shell.write('secret', peer.keys[1])}")
        here.make_bucket("shared")
        here.send("PUT", "shared/k", body="shared")
        wait(lambda: peer.get("shared/k").body == b"shared")
