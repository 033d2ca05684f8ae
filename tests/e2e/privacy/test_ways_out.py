"""Goal: nothing that the store sends carries a confined catalogue out of its zones; P7.
Method: each way out is set up before the policy, and after it."""
import json

import pytest

from rig.remotes.linked import Linked, versioned
from rig.s3.tasks import inventory, link, log, notify
from rig.server import free_port


@pytest.fixture(scope="module")
def pair():
    with Linked("--zone", "eu", "--cluster", f"127.0.0.1:{free_port()}") as both:
        versioned(both.root, "sent", "local")
        versioned(both.far, "copies", "sent", "local")
        both.here.cli("link", "add", "sent", "dr")
        both.here.cli("event", "target", "add", "hook", "--url", both.there.endpoint)
        yield both


@pytest.fixture
def confine(pair, tmp_path):
    def run(*lists, strict=True):
        more = {} if strict else {"strict": False}
        (tmp_path / "policy.json").write_text(json.dumps(
            {"version": 1, "bucket": "clinic", "residency": dict.fromkeys(("data", *lists), ["eu"]) | more}))
        done = pair.here.cli("policy", "apply", str(tmp_path / "policy.json"), check=False)
        assert done.returncode == 0 or b"residency: " in done.stderr, done
        return done.returncode == 0

    pair.root.s3.create_bucket(Bucket="clinic")
    yield run
    pair.root.s3.delete_bucket(Bucket="clinic")


def test_the_end_of_a_residency_is_announced(pair, confine, tmp_path):
    assert confine()
    (tmp_path / "other.json").write_text('{"version": 1, "bucket": "clinic", "subject": "person"}')
    for name in "policy", "other":
        said = pair.here.cli("policy", "dry-run", str(tmp_path / f"{name}.json")).stderr
        assert (b"ends or widens the residency" in said) == (name == "other")


def test_a_confined_catalogue_is_not_copied(pair, confine):
    assert confine("keys")
    assert b"residency: " in pair.here.cli("catalogue", "follow", "dr/copies", check=False).stderr
    assert "Versions" not in pair.far.s3.list_object_versions(Bucket="copies")
    assert confine("repair")
    pair.here.cli("catalogue", "follow", "dr/copies")
    assert not confine("catalogue")
    pair.here.cli("catalogue", "follow", "--stop")
    assert confine("catalogue")


def test_with_strict_false_the_operator_knows_where_a_target_stands(pair, confine):
    assert confine("catalogue", "keys", strict=False)
    assert notify(pair.root, "clinic", "hook") == "OK"
    assert b"warning: the residency of clinic" in pair.here.cli("catalogue", "follow", "dr/copies").stderr
    pair.here.cli("catalogue", "follow", "--stop")


@pytest.mark.parametrize("task, to", [(notify, ["hook"]), (log, ["sent", ""]), (inventory, ["sent"])])
def test_no_task_sends_confined_names(pair, confine, task, to):
    assert confine("catalogue")
    assert task(pair.root, "clinic", *to) == "AccessDenied"
    assert confine()
    assert task(pair.root, "clinic", *to) == "OK"
    assert not confine("catalogue")


def test_a_log_may_go_to_a_bucket_that_stays_here(pair, confine):
    assert confine("catalogue")
    assert log(pair.root, "clinic", "local", "") == "OK"
    assert link(pair.root, "local", "dr") == "AccessDenied"
