"""Goal (R12): both halves of a two-way link end together, and what a lone half has queued
never arrives. An SDK that reads and writes the rules drops none of Godwit's elements.

Method: two stores, with lines that can be cut.
"""
import pytest

from rig.remotes.link_ends import Ends
from rig.access.users import code

UNLINKED = "ReplicationConfigurationNotFoundError"


@pytest.fixture(scope="module")
def ends():
    made = Ends()
    for end in made.here, made.there:
        end.s3.create_bucket(Bucket="third", ObjectLockEnabledForBucket=True)
    yield made
    made.close()


def rules_of(end):
    return code(end.s3.get_bucket_replication, **end.bucket)


def two_way(ends):
    here, there = ends.new_bucket()
    here.link("godwit", "--both")
    version = here.put("precious")
    for end in here, there, here:
        end.drain()
    return here, there, version


def remove_one_half(here, there):
    there.lines["godwit"].down = True
    try:
        return here.cli("link", "rm", here.bucket["Bucket"])
    finally:
        there.lines["godwit"].down = False


def test_removing_a_two_way_link_removes_both_halves(ends):
    here, there, version = two_way(ends)
    assert here.cli("link", "rm", here.bucket["Bucket"]).stderr == b""
    assert (rules_of(here), rules_of(there)) == (UNLINKED, UNLINKED)
    there.s3.delete_object(**version)
    here.link("godwit", "--both")
    there.drain()
    assert here.keys() == ["precious"]


def test_leading_a_two_way_link_elsewhere_removes_its_other_half(ends):
    here, there, _ = two_way(ends)
    here.redirect("godwit", "third")
    assert rules_of(there) == UNLINKED


def test_the_backlog_of_a_half_that_could_not_be_removed_never_arrives(ends):
    here, there, version = two_way(ends)
    name = here.bucket["Bucket"]
    said = remove_one_half(here, there).stderr.decode()
    assert f"godwit/{name}" in said and "run godwit link rm there" in said
    assert (rules_of(here), rules_of(there)) == (UNLINKED, "OK")
    there.s3.delete_object(**version)
    refused = there.cli("link", "add", name, "godwit", "--both", check=False)
    assert b"the other store has removed this link" in refused.stderr
    here.link("godwit", "--both")
    there.drain()
    assert here.keys() == ["precious"]


def test_a_link_of_the_other_store_to_a_third_bucket_stays(ends):
    here, there, _ = two_way(ends)
    remove_one_half(there, here)
    there.link("godwit/third", "--both")
    assert here.cli("link", "rm", here.bucket["Bucket"]).stderr == b""
    assert there.state()["target"] == "third"


@pytest.mark.parametrize("flag", ["--removals", "--both"])
def test_an_sdk_keeps_the_elements_that_it_does_not_know(ends, flag):
    here, there = ends.new_bucket()
    here.link("godwit", flag, "--rate", "1MiB")
    paused, later = here.put("paused"), here.put("later")
    here.drain()

    def set_status(status):
        rules = here.s3.get_bucket_replication(**here.bucket)["ReplicationConfiguration"]
        rules["Rules"][0]["Status"] = status
        here.s3.put_bucket_replication(**here.bucket, ReplicationConfiguration=rules)

    set_status("Disabled")
    here.s3.delete_object(**paused)
    set_status("Enabled")
    here.s3.delete_object(**later)
    here.drain()
    assert there.keys() == []
    assert (here.state()["both"], here.state()["rate"]) == (flag == "--both", 1 << 20)


def test_deletions_are_replicated_no_longer_than_they_are_wanted(ends):
    here, _ = ends.new_bucket()

    def ask(method, body=b""):
        reply = here.server.raw().request(method, here.bucket["Bucket"], body=body,
                                          query={"replication": ""})
        assert reply.status == 200, reply.body
        return reply.body

    element = b"<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
    here.link("godwit", "--removals")
    rules = ask("GET")
    for changed in (rules.replace(element, element.replace(b"Enabled", b"Disabled")),
                    rules.replace(element, b"").replace(b"<ID>link", b"<ID>other"),
                    rules.replace(element, b"").replace(b":godwit:", b":plain:")):
        ask("PUT", changed)
        assert element not in ask("GET")
        ask("PUT", rules)
    here.link("godwit", "--no-removals")
    assert element not in ask("GET")


def test_a_link_can_be_paused_while_its_remote_is_down(ends):
    def set_status(status):
        rules["Rules"][0]["Status"] = status
        return code(here.s3.put_bucket_replication, **here.bucket, ReplicationConfiguration=rules)

    here, there = ends.new_bucket()
    here.link("godwit")
    rules = here.s3.get_bucket_replication(**here.bucket)["ReplicationConfiguration"]
    there.lines["godwit"].down = True
    try:
        assert (set_status("Disabled"), set_status("Enabled")) == ("OK", "InvalidRequest")
    finally:
        there.lines["godwit"].down = False
