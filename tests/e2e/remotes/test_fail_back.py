"""Goal: an erasure reaches replicas over a later link but no original, and a receipt says how far it reaches.

Method: two stores, "home" and "dr". A chain leads through further buckets of theirs.
"""
import pytest

from rig.remotes.link_ends import Ends, restore
from rig.util import eventually


@pytest.fixture(scope="module")
def ends():
    made = Ends(there=("--partitions", "2"))
    yield made
    made.close()


def wait(check):
    return eventually(check, timeout=120, every=0.1)


def replicated(ends, *flags):
    home, dr = ends.new_bucket()
    home.put("ann/older than the link")
    home.link("godwit", *flags)
    for key in "ann/1", "bob":
        home.put(key, Metadata={"person": key[:3]})
    home.s3.delete_object(**home.bucket, Key="ann/1")
    home.drain()
    return home, dr, "s3://" + home.bucket["Bucket"]


@pytest.mark.parametrize("linker, flags", [("home", ["--both"]), ("dr", ["--both"]), ("dr", [])])
def test_an_erasure_at_the_destination_does_not_travel_back_over_a_later_link(ends, linker, flags):
    home, dr, url = replicated(ends)
    name, before = home.bucket["Bucket"], home.keys()
    receipt = dr.erase(url + "/ann/", "--recursive")
    if not flags:
        home.cli("link", "rm", name)
    (home if linker == "home" else dr).link("godwit", *flags)
    dr.cli("link", "check", name)
    assert (home.keys(), home.keys("DeleteMarkers"), dr.keys()) == (before, ["ann/1"], ["bob"])
    if flags:
        wait(lambda: receipt() == "incomplete")
        home.erase(url + "/ann/", "--recursive")
        wait(lambda: receipt() == "none")


def test_a_bucket_that_was_created_again_takes_what_the_former_one_has_erased(ends):
    home, dr, url = replicated(ends)
    name, before = home.bucket["Bucket"], home.keys()
    home.cli("link", "rm", name)
    dr.erase(url, "--recursive")
    dr.cli("rb", url)
    dr.s3.create_bucket(**dr.bucket, ObjectLockEnabledForBucket=True)
    home.link("godwit", "--both")
    home.cli("link", "check", name)
    assert (home.keys(), dr.keys(), dr.keys("DeleteMarkers")) == (before, before, ["ann/1"])
    dr.erase(url + "/bob")
    wait(lambda: "bob" not in home.keys())


def test_the_erasures_of_a_former_bucket_spare_its_replicas(ends):
    home, dr, url = replicated(ends)
    name, before = home.bucket["Bucket"], dr.keys()
    home.cli("link", "rm", name)
    home.erase(url, "--recursive")
    home.cli("rb", url)
    home.s3.create_bucket(**home.bucket, ObjectLockEnabledForBucket=True)
    home.link("godwit")
    home.cli("link", "check", name)
    assert dr.keys() == before


@pytest.mark.parametrize("flags", [[], ["--both"]])
def test_an_erasure_without_a_link_reaches_the_replicas_later(ends, flags):
    home, dr, url = replicated(ends)
    home.cli("link", "rm", home.bucket["Bucket"])
    home.erase(url, "--subject", "person=bob")
    home.erase(url + "/ann/older than the link")
    home.link("godwit", *flags)
    wait(lambda: dr.keys() == ["ann/1"])


def test_a_receipt_names_the_site_that_passes_replicas_on(ends):
    home, dr, url = replicated(ends)
    place = f"http://127.0.0.1:{dr.lines['godwit'].port}/{dr.bucket['Bucket']}"
    receipt = home.erase(url + "/bob")
    home.drain()
    assert (receipt("replicas_confirmed_at"), receipt("replicas_passed_on_by")) == ([place], [])
    home.s3.create_bucket(Bucket="third", ObjectLockEnabledForBucket=True)
    dr.link("godwit/third")
    assert (receipt(), receipt("replicas_passed_on_by")) == ("confirmed", [place])
    dr.cli("link", "rm", dr.bucket["Bucket"])
    assert f"destinations of: {place}".encode() in home.cli(
        "erase", "show", str(receipt("id"))).stdout


def test_a_restored_site_loses_again_what_the_other_has_erased(ends, tmp_path):
    home, dr, url = replicated(ends, "--both")
    home.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    receipt = dr.erase(url + "/bob")
    wait(lambda: receipt() == "confirmed")
    assert receipt("replicas_passed_on_by") == []
    restore(home.server, tmp_path / "backup")
    home.cli("link", "check", home.bucket["Bucket"], check=False)
    wait(lambda: "bob" not in home.keys())
