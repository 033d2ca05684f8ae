"""Goal: a mistaken keep rule is named at once, and a right one raises no complaint.

Method: godwit edge policy at a real store.
"""
import json

from rig.edge import edge_at_store
from rig.edge.edge_policy import edge
from rig.edge.fetching import keep

store = edge_at_store.store
make_device = edge_at_store.make_device


def rule(prefix):
    return {"keep": [{"prefix": prefix, "size": "4MiB"}]}


def make_group(store, name):
    store.cli("edge", "group", name, "--bucket", "sensors", "--seal", "cluster", "--data", store.data)


def test_mistaken_prefixes_are_named(store, tmp_path):
    make_group(store, "cars")
    store.cli("edge", "enroll", "car7", "--group", "cars", "--data", store.data)
    for target in ["--group", "cars"], ["car7"]:
        for prefix, refused, why in [("front-*", True, b"a pattern"), ("s3://sensors/car7/", True, b"a URL"),
                                     ("/front-", True, b'write "front-"'), ("cars/car7/front-", True, b'write "front-"'),
                                     ("sensors/cars/car7/front-", True, b'write "front-"'),
                                     ("sensors/front-", False, b"bucket's name"),
                                     ("car7/front-", False, b"device's name")]:
            said = edge(store, *target, given=rule(prefix))
            assert bool(said.returncode) == refused and why in said.stderr, said
        assert b"keep.0.prefix begins" not in edge(store, *target, given=rule("car7-")).stderr
    (tmp_path / "patch").write_text(json.dumps({"gather": [{"prefix": "gps/"}, {"prefix": "car7-speed/"}]}))
    said = edge(store, "car7", "--merge", str(tmp_path / "patch")).stderr
    assert b"keep.0 covers the readings of gather.1" in said and b"of gather.0" not in said


def test_a_restart_does_not_refuse_the_policy_of_the_enrolment(store, make_device):
    make_group(store, "vans")
    assert edge(store, "--group", "vans", given=rule("front-")).returncode == 0
    d = make_device(seal="cluster", rights=("--group", "vans"))
    assert d.status()["policy_version"] == 1
    keep(d).stop()
    d.start()
    assert d.status()["policy_version"] == 2 and "refused a policy" not in d.text()
