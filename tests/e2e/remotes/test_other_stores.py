"""Goal: the table in docs/reference/STORES.md says what each use of a remote does with each store.

Method: a new Godwit tries every use against each store, directly and behind nginx. A use must work, or
be refused for a stated reason. With TABLE_WRITE=1, the test writes its rows into the page.
The data is ordinary: 40 MiB from AWS's command line, a device's file, tags, a legal hold, and many keys in random order.
"""
import collections
import contextlib
import os
import pathlib
import random
import re
import types

import pytest

from model import clients, peers
from model.ledger import Content
from model.machines import Daemon, Endpoint, Server, Shell, succeeded
from rig import ROOT
from rig.nginx import nginx
from rig.remotes import disguises
from rig.s3.s3http import S3
from rig.util import MIB, eventually, same_clock

PAGE = pathlib.Path(ROOT, "docs/reference/STORES.md")
REAL = {"Godwit": ("godwit", "godwit"), "MinIO": ("minio", "minio"), "Garage": ("garage", "garage"),
        "SeaweedFS": ("seaweedfs", "weed"), "Ceph": ("ceph", "radosgw"),
        "`rclone serve s3`": ("rclone", "rclone")}
MOCKS = {"AWS S3": disguises.Aws, "Google Cloud Storage": disguises.Google, "Cloudflare R2": disguises.R2,
         "Backblaze B2": disguises.B2}
BOTH_WAYS = "directly and behind nginx"  # both runs must give the same row
Amount = collections.namedtuple("Amount", "keys large")
FULL = Amount(2300, Content("large", 40 * MIB))
BRIEF = Amount(23, Content("large", 9 * MIB))  # behind nginx, and for mocks
CLIP = "camera/clip"
TO_FAR = ("<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Transition><Date>2020-01-01T00:00:00Z</Date>"
          "<StorageClass>FAR</StorageClass></Transition></Rule></LifecycleConfiguration>")


def wait(ready):
    return eventually(ready, timeout=240, every=0.3)


def fill(store, bucket, amount):
    """Writes what applications write, as far as the store takes it. Returns the keys."""
    keys = [f"many/{n:04}" for n in random.Random(1).sample(range(amount.keys), amount.keys)]
    client = S3("127.0.0.1", store.port, *store.keys)
    with contextlib.closing(store.connect()) as line:
        assert all(succeeded(client.request("PUT", bucket, key, body=b"x", connection=line)) for key in keys)
    clients.upload(store, f"{bucket}/large", amount.large, "aws" if peers.find("aws") else "boto3")
    for key, headers in ("tagged", {"x-amz-tagging": "k=v"}), ("held", {"x-amz-object-lock-legal-hold": "ON"}):
        if not succeeded(store.send("PUT", f"{bucket}/{key}", headers=headers, body=key, may_fail=True)):
            store.send("PUT", f"{bucket}/{key}", body=key)
    return {*keys, "large", "tagged", "held"}


def is_held(store, bucket):
    return b">ON<" in store.get(f"{bucket}/held", {"legal-hold": ""}).body


def assert_serves(store, path, content):
    assert store.get(path).body == bytes(content)
    assert not list(clients.faults_of_reading(store, path, {}, content))


def cell(*remarks):
    return ", ".join(["yes", *filter(None, remarks)])


class Uses:
    """Each public method tries one use on a remote bucket of its own, and returns a cell of the table.
    What goes out comes from the bucket "data"."""

    def __init__(self, shell, peer, port, amount):
        self.shell, self.peer, self.port, self.amount = shell, peer, port, amount
        self.far = Endpoint(shell, port, peer.keys)  # where a mock may refuse
        self.url, self.here = self.far.url, Server(shell, f"here{port}")
        self.here.options |= {"gc-delay": "1s", "gc-interval": "1s", "tls": "auto"}
        self.here.start()
        self.here.order(f"remote add far --url {self.url} --access-key {peer.keys[0]} --accept ids,times "
                        f"--secret-key-file {shell.write('secret', peer.keys[1])}")
        self.here.make_bucket("data", "locked")
        self.keys = fill(self.here, "data", amount) | {CLIP}
        self.clip = self._record_clip()

    def _record_clip(self):
        """Returns the sealed bytes."""
        shell, folder, agent = self.shell, f"camera{self.port}", Daemon(self.shell, "agent")
        os.makedirs(f"{folder}/card")
        pathlib.Path(folder, "card/clip").write_bytes(os.urandom(7 * MIB))
        owner = re.search(r"age1\w+", shell.must(f"godwit identity add --output {folder}/key").said)[0]
        code = self.here.order(f"edge enroll camera --bucket data --recipient {owner}").out.split()[-1]
        shell.must(f"godwit-edge enroll --data {folder}/data --gateway {self.here.url} --code {code}")
        agent.spawn(f"godwit-edge run --data {folder}/data --listen 127.0.0.1:0 --watch {folder}/card")
        wait(lambda: succeeded(self.here.request("HEAD", f"data/{CLIP}")))
        agent.stop()
        return self.here.get(f"data/{CLIP}").body

    def _bucket(self, use, kind="plain"):
        self.peer.make_bucket(name := f"{use}-{self.port}", kind)
        return name

    def _keys(self, bucket, store=None):
        return set((store or self.peer).current_keys(bucket))

    def _assert_has_files(self, bucket):
        assert self.peer.get(f"{bucket}/large").body == bytes(self.amount.large)
        assert self.peer.get(f"{bucket}/{CLIP}").body == self.clip

    def replication(self):
        bucket, here = self._bucket("link", "locked"), self.here
        if not (added := here.order(f"link add data far/{bucket}", may_fail=True)).ok:
            assert "versioning" in added.said
            return "no: lacks versioning"
        here.send("PUT", "data/erased", body="erased")
        wait(lambda: (link := here.admin("links")["links"][0])["existing"] != "walking" and not link["owed"])
        assert len(self.peer.listing(bucket)) == len(self.keys) + 1
        renamed = {key for key, _ in set(self.peer.listing(bucket)) - set(here.listing("data"))}
        here.order("erase s3://data/erased --wait")
        here.order("link check data")
        assert sorted(key for key, _ in self.peer.listing(bucket)) == sorted(self.keys) and is_held(self.peer, bucket)
        self._assert_has_files(bucket)
        here.order("link rm data")
        has_tags = clients.tag_of(self.peer, f"{bucket}/tagged") == "v"
        assert ("tags" not in added.err) == has_tags
        return cell(renamed and "with new ids" + " for earlier versions" * ("erased" not in renamed),
                    not has_tags and "without tags")

    def migration(self):
        bucket, here = self._bucket("move", "locked"), self.here
        keys = fill(self.far, bucket, self.amount)
        here.order(f"move start far {bucket}")
        wait(lambda: (move := here.admin("moves")["moves"][0])["last"]["done_ms"] and not move["away_bytes"])
        self.peer.send("PUT", f"{bucket}/many/0000", body="last")
        self.peer.send("DELETE", f"{bucket}/many/0001")
        here.order(f"move cutover far {bucket} --frozen")
        # A proof needs MinIO's own count, which its scanner brings up to date in the background.
        wait(lambda: not re.search("MinIO (has not yet )?counted", here.order(f"move prove far {bucket}", may_fail=True).said))
        here.order(f"move prove far {bucket} --bytes")
        assert here.get(f"{bucket}/many/0000").body == b"last" and self._keys(bucket, here) == keys - {"many/0001"}
        assert_serves(here, f"{bucket}/large", self.amount.large)
        assert clients.tag_of(here, f"{bucket}/tagged") == "v" or not clients.tag_of(self.far, f"{bucket}/tagged")
        assert is_held(here, bucket) == is_held(self.far, bucket)
        return "yes"

    def storage_class(self):
        def state():
            return here.admin("classes")["classes"][0]

        bucket, here = self._bucket("class"), self.here
        here.order(f"class add FAR --remote far --bucket {bucket} --keep 0")
        here.send("PUT", "data", {"lifecycle": ""}, body=TO_FAR)
        here.send("PUT", "data/erased", body=Content("erased", MIB))
        wait(lambda: here.get("data").body.count(b">FAR<") == 3)
        pieces = -(-self.amount.large.size // clients.PART_BYTES) + 2
        assert len(self._keys(bucket)) == pieces, "the parts of the clip are one piece"
        assert_serves(here, "data/large", self.amount.large)
        assert here.get(f"data/{CLIP}").body == self.clip
        here.order("class check FAR")
        wait(lambda: state()["checked_ms"])
        assert not state()["missing"]
        here.order("erase s3://data/erased --wait")
        wait(lambda: len(self._keys(bucket)) == pieces - 1)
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
        bucket, odd = self._bucket("mv"), {"a/b", "a//b"}
        for key in odd:
            self.here.send("PUT", f"data/{key}", body=key)
        os.makedirs(".aws", exist_ok=True)
        self.shell.write(".aws/credentials", "[far]\naws_access_key_id = %s\naws_secret_access_key = %s\n" % self.peer.keys)
        command = f"mv -r s3://data s3://{bucket} --to-endpoint {self.url} --to-profile far"
        done = self.here.order(command, may_fail=True)
        kept = self._keys("data", self.here)
        assert kept <= {"a//b", "tagged"} and done.ok == (not kept), done.err
        assert self._keys(bucket) == self.keys | (odd - kept)
        assert ("tagged" in kept) == (clients.tag_of(self.peer, f"{bucket}/tagged") != "v")
        assert all(self.peer.get(f"{bucket}/{key}").body.decode() == key for key in odd - kept)
        self._assert_has_files(bucket)
        self.here.send("PUT", "data/a//b", body="again")
        assert self.here.ask(command + " --dry-run").ok == ("a//b" not in kept), "the trial that only reads must agree"
        return cell("a//b" in kept and "without `a//b`", "tagged" in kept and "keeps tagged sources")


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
    check_row(name, BOTH_WAYS, Uses(shell, peer, peer.port, FULL))
    with nginx(os.getcwd(), types.SimpleNamespace(port=peer.port, tls_ca=None)) as port:
        check_row(name, BOTH_WAYS, Uses(shell, peer, port, BRIEF))


@pytest.mark.parametrize("name", MOCKS, ids=lambda name: MOCKS[name].__name__)
def test_a_mock(shell, name):
    peer = peers.start(shell, "godwit")
    with MOCKS[name](peer.port) as mock:
        check_row(name, "with a mock only", Uses(shell, peer, mock.port, BRIEF))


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
