"""Random histories of sites, after which they must be equal (R1, R2, R4, R5, R6, R7).

The sites are a group of three, or two whose bucket is linked in both directions. Their
clocks are up to ten minutes apart. Clients change objects, tags and locks at random
sites, and erase keys. In a group they also change users and bucket settings; the two
linked sites get other rules instead. A rule expires one key at once, at the first of the
linked sites or in the whole group. Meanwhile links are paused, lines go down, swallow answers
and cut requests short, and servers are killed.

After each round the sites must report that they owe nothing, and then list the same things
in the same order. Every acknowledged version must be there once, unless it was deleted or
erased; no deleted one may be, and none whose erasure was confirmed. Nothing else may be
there but the delete markers with which erasures hide older versions.
"""
import base64
import contextlib
import datetime
import json
import random
import re

from rig.server import Server, run_godwit
from rig.remotes.site_group import Site, wait_until_synced
from rig.access.users import code
from rig.util import eventually

from rig import wall_clock

BUCKET = {"Bucket": "shared"}
BRIEF = "brief"  # the key that expires
BYPASS = {"BypassGovernanceRetention": True}
GONE = ("OK", "NoSuchVersion", "MethodNotAllowed")  # what a version of a listing may answer
PATIENCE = 900  # seconds; a refused change waits twice as long each time


def rows_of(site):
    pages = site.s3.get_paginator("list_object_versions").paginate(**BUCKET)
    return [row for page in pages
            for row in page.get("Versions", []) + page.get("DeleteMarkers", [])]


def names_at(site):
    return {(row["Key"], row["VersionId"]) for row in rows_of(site)}


def where_of(name):
    return {**BUCKET, "Key": name[0], "VersionId": name[1]}


def replicas_of(site, erasure):
    receipt = eventually(lambda: site.cli("receipt", "get", str(erasure), check=False).stdout,
                         timeout=PATIENCE)
    return json.loads(base64.urlsafe_b64decode(receipt.split(b".")[1] + b"=="))["replicas"]


class History:
    def __init__(self, sites, seed):
        self.sites, self.dice = sites, random.Random(seed)
        self.made, self.removed = set(), set()  # (key, id)
        self.doomed = set()  # those that an erasure may remove when it meets them
        self.erasures = []  # (site, id, the objects that it must cover)

    # ---- what clients do ----

    def key(self):
        return {**BUCKET, "Key": f"k{self.dice.randrange(4)}"}

    def tags(self):
        return {"Tagging": {"TagSet": [{"Key": "n", "Value": str(self.dice.random())}]}}

    def some_version(self, site):
        """It rolls the dice once, however many versions have arrived. Otherwise the timing
        would change all later steps of a seed."""
        names = sorted(name for name in names_at(site) if name[0] != BRIEF) or [("none", "null")]
        return where_of(names[int(self.dice.random() * len(names))])

    def bypass(self):
        return BYPASS if self.dice.randrange(2) else {}

    def put(self, site):
        where, body = self.key(), self.dice.randbytes(self.dice.choice((0, 9, 9, 200_000)))
        self.made.add((where["Key"], site.s3.put_object(**where, Body=body)["VersionId"]))

    def put_brief(self, site):
        self.made.add((BRIEF, site.s3.put_object(**BUCKET, Key=BRIEF, Body=b"x")["VersionId"]))

    def upload(self, site):
        where = self.key()
        where["UploadId"] = site.s3.create_multipart_upload(**where)["UploadId"]
        parts = [{"PartNumber": n, "ETag": site.s3.upload_part(
            **where, PartNumber=n, Body=self.dice.randbytes(size))["ETag"]}
            for n, size in ((1, 5 << 20), (2, 60_000))]
        done = site.s3.complete_multipart_upload(**where, MultipartUpload={"Parts": parts})
        self.made.add((where["Key"], done["VersionId"]))

    def mark(self, site):
        where = self.key()
        self.made.add((where["Key"], site.s3.delete_object(**where)["VersionId"]))

    def remove(self, site):
        where = self.some_version(site)
        answer = code(site.s3.delete_object, **where, **self.bypass())
        assert answer in ("OK", "AccessDenied")
        if answer == "OK":
            self.removed.add((where["Key"], where["VersionId"]))

    def tag(self, site):
        assert code(site.s3.put_object_tagging, **self.some_version(site), **self.tags()) in GONE

    def hold(self, site):
        assert code(site.s3.put_object_legal_hold, **self.some_version(site),
                    LegalHold={"Status": self.dice.choice(("ON", "OFF"))}) in GONE

    def retain(self, site):
        until = datetime.datetime(2099 + self.dice.randrange(5), 1, 1, tzinfo=datetime.timezone.utc)
        retention = self.dice.choice(({}, *[{"Mode": "GOVERNANCE", "RetainUntilDate": until}] * 3))
        assert code(site.s3.put_object_retention, **self.some_version(site), Retention=retention,
                    **self.bypass()) in (*GONE, "AccessDenied")

    def erase(self, site):
        """An erasure that a lock blocks is cancelled, or it would end at any later time."""
        key = self.key()["Key"]
        earlier = {name for name in self.made if name[0] == key}
        number = site.admin("POST", "erasures", {"bucket": BUCKET["Bucket"], "key": key})["id"]

        def state():
            return site.admin("GET", "erasures", {"id": str(number)})["erasures"][0]["state"]

        eventually(lambda: state() != "running", timeout=PATIENCE)
        site.cli("erase", "cancel", str(number), check=False)
        self.doomed |= earlier
        hiding = {(key, row["VersionId"]) for row in rows_of(site)
                  if row["Key"] == key and "ETag" not in row} - self.made
        self.made |= hiding
        self.doomed |= hiding
        if state() == "done":
            self.erasures.append((site, number, earlier))

    # ---- what goes wrong ----

    def disturb(self, site):
        kind = self.dice.randrange(9)
        if kind == 0:
            site.server.restart(kill=True)
        site.cli("job", "pause" if kind == 5 else "resume", "links")
        site.line.down = kind in (1, 2)
        site.line.swallow = 3 * (kind == 3)
        site.line.cut_after = 100_000 if kind == 4 else None

    def step(self):
        self.dice.choice((
            self.put, self.put, self.put, self.put, self.put_brief, self.upload, self.mark,
            self.remove, self.remove, self.tag, self.hold, self.retain, self.retain,
            self.dice.choice((self.erase, self.tag)), self.configure, self.disturb))(
                self.dice.choice(self.sites))

    # ---- the check ----

    def mend(self):
        for site in self.sites:
            site.line.down, site.line.swallow, site.line.cut_after = False, 0, None
            site.cli("job", "resume", "links")

    def is_idle(self):
        """A version that one site has removed may have been locked at another meanwhile."""
        links = [site.admin("GET", "links")["links"][0] for site in (self.sites * 2)[:4]]
        if any("lock" in link["trouble"] for link in links):
            present = [names_at(site) for site in self.sites]
            for site, names in zip(self.sites, present):
                for name in (names - set.intersection(*present)) & (self.removed | self.doomed):
                    code(site.s3.put_object_legal_hold, **where_of(name),
                         LegalHold={"Status": "OFF"})
                    code(site.s3.put_object_retention, **where_of(name), Retention={}, **BYPASS)
        return all(link["owed"] == 0 and link["existing"] == "done" for link in links)

    def settle(self):
        try:
            eventually(self.is_idle, timeout=PATIENCE, every=0.5)
        except AssertionError as error:
            raise AssertionError([site.admin("GET", "links") for site in self.sites]) from error

    def facts(self, site):
        def of(row):
            where = where_of((row["Key"], row["VersionId"]))
            head = site.s3.head_object(**where) if "ETag" in row else {}
            assert head.get("ReplicationStatus") in (("COMPLETED", "REPLICA") if head else (None,))
            return (where, row["LastModified"], row.get("ETag"), row["IsLatest"],
                    head.get("ObjectLockMode"), head.get("ObjectLockRetainUntilDate"),
                    head.get("ObjectLockLegalHoldStatus") == "ON",
                    head and site.s3.get_object_tagging(**where)["TagSet"])
        return [of(row) for row in rows_of(site) if row["Key"] != BRIEF]

    def check_receipts(self):
        objects = {(row["Key"], row["VersionId"]) for row in rows_of(self.sites[-1])
                   if "ETag" in row}
        for site, number, earlier in self.erasures:
            said = replicas_of(site, number)
            assert said == "incomplete" or (said == "confirmed" and not earlier & objects), (
                number, said, earlier & objects)
        self.erasures.clear()

    def hiding_markers(self, site):
        """A link leaves a marker where it erases a version above an older one. The marker
        goes when that one is erased too, but outlasts its ordinary deletion."""
        rows = rows_of(site)
        names = {(row["Key"], row["VersionId"]) for row in rows}

        def hides(marker):
            key = marker["Key"]
            erased = {name for name in self.doomed - names if name[0] == key}
            deleted = {name for name in self.removed if name[0] == key}
            older = [row for row in rows if row["Key"] == key and "ETag" in row
                     and row["LastModified"] <= marker["LastModified"]]
            return erased and (older or deleted and len(erased | deleted) > 1)
        return {(row["Key"], row["VersionId"]) for row in rows
                if "ETag" not in row and hides(row)} - self.made

    def check(self):
        self.mend()
        self.settle()
        facts = [self.facts(site) for site in self.sites]
        assert facts[1:] == facts[:-1], [
            [fact for fact in each if any(fact not in other for other in facts)] for each in facts]
        for site in self.sites[1:]:
            names, wanted = names_at(site), self.made - self.removed
            assert len(names) == len(rows_of(site))
            names -= self.hiding_markers(site)
            assert wanted - self.doomed <= names <= wanted, (
                wanted - self.doomed - names, names - wanted)
        self.check_receipts()
        return len(facts[0])

    def restore(self, steps):
        """The last site goes back to a backup, and a check brings back what it has lost. Nothing
        is deleted meanwhile, because a check leaves that to the operator."""
        site = self.sites[-1]
        backup = f"{site.server.data}/backup-{len(self.made)}"
        site.cli("catalogue", "backup", "--output", backup)
        for _ in range(steps):
            self.dice.choice((self.put, self.put, self.upload, self.mark, self.tag, self.hold,
                              self.retain))(self.dice.choice(self.sites))
        self.settle()
        site.server.stop()
        done = run_godwit("catalogue", "restore", "--data", site.server.data, "--from", backup,
                          "--force", env=site.clock.env())
        assert done.returncode == 0, done
        site.server.start()
        site.cli("catalogue", "resume", "--yes")
        site.cli("link", "check", BUCKET["Bucket"], check=False, timeout=PATIENCE)
        return self.check()

    def begin(self):
        first = self.sites[0]
        first.s3.create_bucket(**BUCKET, ObjectLockEnabledForBucket=True)
        self.connect()
        with open(first.server.data + "/policy.json", "w") as file:
            json.dump({"version": 1, "bucket": BUCKET["Bucket"], "rules": [
                {"name": "brief", "prefix": BRIEF, "retention": {"maximum": "1s"}}]}, file)
        first.cli("policy", "apply", file.name)


class GroupHistory(History):
    SITES = 3

    def connect(self):
        self.sites[0].s3.put_bucket_tagging(**BUCKET, **self.tags())
        for n in (1, 2):
            self.sites[n].join(self.sites[0])
            wait_until_synced(*self.sites[:n + 1])

    def put_brief(self, site):
        super().put_brief(site)
        self.doomed |= {name for name in self.made if name[0] == BRIEF}

    def configure(self, site):
        if self.dice.randrange(2):
            site.s3.put_bucket_tagging(**BUCKET, **self.tags())
        else:
            words = self.dice.choice((("user", "add"), ("user", "rm"), ("key", "add")))
            site.cli(*words, f"user{self.dice.randrange(3)}", check=False)

    def settle(self):
        super().settle()
        wait_until_synced(*self.sites, timeout=PATIENCE)
        settings = [({**site.content(), "s3://shared": None},
                     site.s3.get_bucket_tagging(**BUCKET)["TagSet"]) for site in self.sites]
        assert settings[1:] == settings[:-1]


class PairHistory(History):
    """A change of the rules applies to both sites, unless a line loses it."""
    SITES = 2

    def connect(self):
        self.sites[1].s3.create_bucket(**BUCKET, ObjectLockEnabledForBucket=True)
        for site, other in zip(self.sites, self.sites[::-1]):
            with open(site.server.data + "/other-secret", "w") as file:
                file.write(other.server.credentials[1])
            site.cli("remote", "add", "other", "--url", other.url, "--access-key",
                     other.server.credentials[0], "--secret-file", file.name)
        self.sites[0].cli("link", "add", BUCKET["Bucket"], "other", "--both")
        self.rules = self.ask(self.sites[0], "GET").body

    def ask(self, site, method, body=b""):
        return site.server.raw().request(method, BUCKET["Bucket"], query={"replication": ""},
                                         body=body)

    def configure(self, site):
        """A narrow rule wants a tag that no object has. The key that expires has a rule of
        its own then, because what no rule covers may expire."""
        rule = re.search(b"<Rule>.*</Rule>", self.rules)[0]
        narrow = re.sub(
            b"<Filter>.*</DeleteMarkerReplication>",
            b"<Filter><Tag><Key>no</Key><Value>such</Value></Tag></Filter>", rule) + re.sub(
            b"<ID>.*</Filter>", b"<Status>Enabled</Status><Prefix>%s</Prefix>" % BRIEF.encode(),
            rule)
        self.ask(site, "PUT", self.rules.replace(rule, self.dice.choice((
            rule, rule.replace(b"Enabled", b"Disabled", 1), narrow))))

    def mend(self):
        """The last rules do not ask for existing objects, whose scan would hide a loss."""
        super().mend()
        rules = re.sub(b"<ExistingObjectReplication>.*</ExistingObjectReplication>", b"",
                       self.rules)
        eventually(lambda: self.ask(self.sites[0], "PUT", rules).status == 200, timeout=PATIENCE)


@contextlib.contextmanager
def history_of(kind, seed, folder):
    sites = []
    try:
        for n in range(kind.SITES):
            clock = wall_clock.WallClock(folder)
            clock.set(300 * (n - 1))
            sites.append(Site(Server(env=clock.env(), flags=(
                "--partitions", str((seed - 1 + n) % 3 + 1), "--lifecycle-interval", "500ms"))))  # drawn
            sites[-1].clock = clock
        history = kind(sites, seed)
        history.begin()
        yield history
    finally:
        for site in sites:
            site.line.close()
            site.server.close()
