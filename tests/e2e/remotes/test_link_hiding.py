"""Goal (R4): if an erasure leaves an older version at another site, that version is hidden
at all sites, wherever it arrives later. The marker goes with the last version below it.

Method: one site sends nothing, and so is the only one with the older version during the erasure.
"""
import pytest

from rig.remotes.link_ends import Ends
from rig.remotes.site_history import BUCKET, GroupHistory, history_of, names_at, rows_of
from rig.util import eventually


@pytest.fixture(scope="module")
def ends():
    made = Ends()
    yield made
    made.close()


@pytest.mark.parametrize("deleted", [False, True], ids=["current", "deleted"])
def test_both_sides_hide_an_older_version_that_arrives_after_the_erasure(ends, deleted):
    here, there = ends.new_bucket()
    path = f"s3://{here.bucket['Bucket']}/k"

    def settle():
        for end in here, there, here, there:
            end.drain()

    here.link("godwit", "--both")
    settle()
    with there.backlog():
        older, newer = there.put("k", b"older"), here.put("k", b"newer")
        if deleted:
            here.s3.delete_object(**here.bucket, Key="k")
        here.drain()
        here.erase(path, "--version-id", newer["VersionId"], "--hide-older")
        here.drain()
        assert here.rows() == here.rows("DeleteMarkers") == []
    settle()
    for end in here, there:
        assert [(row["VersionId"], row["IsLatest"]) for row in end.rows()] == [(older["VersionId"], False)]
    markers = [[row["VersionId"] for row in end.rows("DeleteMarkers")] for end in (here, there)]
    assert markers[0] == markers[1] and len(markers[0]) == 1
    here.erase(path)
    settle()
    assert [end.rows() + end.rows("DeleteMarkers") for end in (here, there)] == [[], []]


@pytest.mark.slow
def test_a_group_hides_a_held_version_at_every_site_that_keeps_it(tmp):
    """Whether the held version stays depends on the way by which it arrives first."""
    with history_of(GroupHistory, 1, tmp) as history:
        holder, eraser, _ = history.sites
        history.key = lambda: {**BUCKET, "Key": "k"}
        holder.cli("job", "pause", "links")
        history.put(holder)
        holder.s3.put_object_legal_hold(**history.some_version(holder), LegalHold={"Status": "ON"})
        history.put(eraser)
        eventually(lambda: len(names_at(holder)) == 2, timeout=120)
        history.erase(eraser)
        eventually(lambda: len(names_at(holder) & history.made) == 1, timeout=120)
        history.check()
        assert not any("ETag" in row and row["IsLatest"] for site in history.sites for row in rows_of(site))
