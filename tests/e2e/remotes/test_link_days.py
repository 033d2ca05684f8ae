"""Goal: a link is checked by itself after a day, and a change that waits too long raises an
alarm.

Method: the store's clock is moved two days ahead. The remote is a stand-in, which checks no
signature and gives no readable lifecycle rules.
"""
import json

import pytest

from rig.remotes.minio_stand_in import StandIn
from rig.util import distant_hours, eventually
from rig.year import Year


@pytest.fixture
def year(tmp_path):
    store = Year(str(tmp_path))
    yield store
    store.server.close()


def ask(year, path):
    return json.loads(year.request("GET", path=path).body)


def test_links_are_watched_without_being_asked(year, tmp_path):
    s3, cli = year.server.client(), year.server.cli
    (tmp_path / "secret").write_text("any secret")
    with StandIn() as remote:
        cli("remote", "add", "far", "--url", remote.url, "--access-key", "key",
            "--secret-file", str(tmp_path / "secret"))
        for bucket, flags in ("checked", ("--prefix", "k")), ("late", ("--hours", distant_hours())):
            s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
            cli("link", "add", bucket, "far", *flags)
            s3.put_object(Bucket=bucket, Key="k", Body=b"x")
        eventually(lambda: (link := ask(year, "/-/links")["links"][0])["owed"] == 0 and
                   link["existing"] == "done")
        assert ask(year, "/-/status")["alarms"] == []
        remote.versions.clear()
        year.go_to(2)
        eventually(lambda: {"link-late", "link-differs"} <= {
            alarm["name"] for alarm in ask(year, "/-/status")["alarms"]}, timeout=120)
        checked, late = (link["check"] for link in ask(year, "/-/links")["links"])
        assert (checked["withheld"], late["number"], remote.versions) == (1, 0, {})
