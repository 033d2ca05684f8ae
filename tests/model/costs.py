"""Counts what a job asks of a remote, and compares that with the job's work."""
import collections
import contextlib
import re
import threading
import time

from model.lines import Line
from model.rules import Fault, Rule
from rig.util import MIB

REQUEST = re.compile(rb"(?:GET|HEAD|PUT|POST|DELETE) /([^/? ]*)\S* HTTP/1\.1\r\n")
ALL_BUCKETS = ""  # in place of a bucket's name, for ListBuckets
MIDWAY_BYTES = 150_000

# The bounds are wide. They are meant for work that is repeated, or that grows with the square of a number.
REQUESTS_PER_BUCKET = 150  # its settings and the trials of the store's abilities
REQUESTS_PER_VERSION = 10  # its bytes, tags and locks, and a comparison
REQUESTS_PER_SECOND = 10   # to see whether the store is still the same, or has changed
LISTS_PER_SECOND = 2
LISTS_PER_JOB = 60
BYTES_PER_REQUEST = 4096   # its headers, and a row of a listing
PART_BYTES_MIN = 5 * MIB


class Meter(Line):
    """A relay that counts requests and bytes by bucket. It can also be cut "midway" through the next transfer."""

    def __init__(self, port):
        self.asked, self.carried = collections.Counter(), collections.Counter()
        self.fuse = None  # the bytes after which it goes down
        self.counting = threading.Lock()
        self.last_bucket, self.direction = {}, threading.local()
        super().__init__(port)

    def cut(self, how, caller=None):
        if how == "midway":
            self.fuse = MIDWAY_BYTES
        else:
            super().cut(how, caller)

    def mend(self):
        with self.counting:
            self.fuse = None
        super().mend()

    def carry(self, a, b, answers):
        self.direction.client = id(b if answers else a)
        super().carry(a, b, answers)
        if not answers:
            a.close()  # only this resets a sender whose bytes are not read any more

    def is_cut(self, data, passed, answers):
        with self.counting:
            if not answers and (request := REQUEST.match(data)):
                bucket = self.last_bucket[self.direction.client] = request[1].decode()
                self.asked[bucket] += 1
            self.carried[self.last_bucket.get(self.direction.client)] += len(data)
            if self.fuse is not None:
                self.fuse -= len(data)
                self.down = self.fuse < 0
        return super().is_cut(data, passed, answers)


def sizes_in(store, bucket, storage_class=None):
    """Returns the size of each version and delete marker."""
    rows = store.rows(bucket, {"versions": ""}, {"key-marker": "NextKeyMarker", "version-id-marker": "NextVersionIdMarker"})
    return [int(row.findtext("Size", "0")) for row in rows
            if row.findtext("Key") and storage_class in (None, row.findtext("StorageClass"))]


def excesses(asked, carried, seconds, buckets, sizes, transfers):
    """Yields the name, the amount and the bound of whatever a job has used too much of."""
    requests = (len(buckets) * (REQUESTS_PER_BUCKET + REQUESTS_PER_SECOND * seconds) +
                sum(REQUESTS_PER_VERSION + transfers * size // PART_BYTES_MIN for size in sizes))
    used = sum(asked[bucket] for bucket in buckets)
    for name, amount, bound in (
            ("requests", used, requests),
            ("bytes", sum(carried[bucket] for bucket in buckets),
             1.1 * transfers * sum(sizes) + BYTES_PER_REQUEST * (used + len(sizes))),
            ("lists of all buckets", asked[ALL_BUCKETS], LISTS_PER_JOB + 2 * len(buckets) + LISTS_PER_SECOND * seconds)):
        if amount > bound:
            yield name, amount, round(bound)


@contextlib.contextmanager
def job(w, name, buckets, sizes, transfers):
    """The block runs a job on the remote's @buckets to its end. `sizes()` then returns the size of each version
    that the job is about. Their bytes have to cross the line @transfers times."""
    def reading():
        with meter.counting:
            return meter.asked.copy(), meter.carried.copy(), time.monotonic()

    meter = w.remotes.line
    before = reading()
    yield
    used = [now - then for now, then in zip(reading(), before)]
    for what, amount, bound in excesses(*used, buckets, sizes(), transfers):
        w.report(Fault(Rule.CALM, f"{name} costs too many {what}", f"{amount}, where its work explains {bound}"))
