"""Goal: an erasure at either end of a link survives a fail-over and the way back, nothing else
is deleted on that way, and a receipt says how far it reaches.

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


@pytest.mark.parametrize("linker", ["home", "dr"])
def test_an_erasure_at_the_destination_reaches_the_source(ends, linker):
    home, dr, url = replicated(ends)
    receipt = dr.erase(url + "/ann/", "--recursive")
    later = dr.put("ann/later")
    (home if linker == "home" else dr).link("godwit", "--both")
    wait(lambda: home.keys() == dr.keys() == ["ann/later", "bob"] and
         not home.keys("DeleteMarkers"))
    dr.s3.delete_object(**later)  # a listing's whole seconds may date it before the erasure
    wait(lambda: receipt() == "none")


def test_an_erasure_without_a_link_reaches_the_replicas_later(ends):
    home, dr, url = replicated(ends)
    home.cli("link", "rm", home.bucket["Bucket"])
    home.erase(url, "--subject", "person=bob")
    home.link("godwit")
    wait(lambda: dr.keys() == ["ann/1", "ann/older than the link"])


def test_what_is_left_is_reported(ends):
    home, dr, url = replicated(ends)
    name = home.bucket["Bucket"]
    held = home.put("cat")
    home.drain()
    home.cli("link", "rm", name)
    home.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    home.put("dan")  # never sent, so no erasure at dr lists it
    dr.put("dan", b"other")
    receipts = [dr.erase(f"{url}/{key}") for key in ("cat", "dan")]
    dr.link("godwit", "--both")
    assert dr.cli("link", "check", name, check=False).returncode == 1
    assert [receipt() for receipt in receipts] == ["incomplete"] * 2
    home.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    wait(lambda: home.state()["owed"] == 0)
    dr.cli("link", "check", name)
    assert "cat" not in home.keys() and "dan" in home.keys()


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
