"""Goal: a lost write to the catalogue's table of runs makes a single server delete nothing that a
manifest still names, and `status` says so. P10.

Method: that table's page is put back to an earlier content, which has a good checksum.
"""
import contextlib
import json

import pytest

from rig.jobs import run_job
from rig.storage.damage import alarms, databases, fold
from rig.storage.lost_write import OldPage
from rig.storage.sharing import metric
from rig.util import MIB, blob

BODY = blob(MIB // 2)


def alarms_of(s):
    return alarms(json.loads(s.cli("status", "--json", check=False).stdout))


@contextlib.contextmanager
def stopped(s):
    assert s.stop() == 0
    fold(s.data, *s.flags)
    yield
    s.start()


@contextlib.contextmanager
def losing_writes(s, tree):
    with stopped(s):
        page = OldPage(databases(s.data)[0], tree)
    yield
    with stopped(s):
        page.put_back()


def store_with_bucket(make_server, *flags):
    s = make_server("--partitions", "1", "--orphan-age", "0", *flags)
    assert s.raw().request("PUT", "bkt").status == 200
    return s


def a_version(s):
    assert s.raw().put("bkt", "key", BODY).status == 200


def a_part(s):
    upload = s.raw().request("POST", "bkt", "key", query={"uploads": ""}).xml.findtext("UploadId")
    assert s.raw().request("PUT", "bkt", "key", body=BODY, query={"uploadId": upload, "partNumber": "1"}).status == 200


def recent_garbage(s):
    a_version(s)
    assert s.raw().delete("bkt", "key").status == 204


@pytest.mark.parametrize("write", (a_version, a_part, recent_garbage))
def test_shards_that_a_manifest_names_are_no_orphans(make_server, write):
    s = store_with_bucket(make_server, "--gc-delay", "1h")
    with losing_writes(s, "run"):
        write(s)
    run_job(s, "orphans")
    assert metric(s, "godwit_orphan_shards_total") == 0
    assert "table of runs lacks it" in alarms_of(s)["deletion-refused"]


def test_the_contradiction_stops_garbage_collection_too(make_server):
    s = store_with_bucket(make_server, "--gc-delay", "0")
    with losing_writes(s, "run"):
        a_version(s)
    run_job(s, "orphans")
    assert s.raw().put("bkt", "other", BODY).status == 200
    assert s.raw().delete("bkt", "other").status == 204
    run_job(s, "janitor")
    assert metric(s, "godwit_garbage_runs_total") == 0
    assert s.raw().get("bkt", "key").body == BODY
