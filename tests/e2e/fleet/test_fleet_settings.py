"""Goal: one setting of a device or a group can change while the rest stays, and no protection ends in
silence. Method: the operator's commands at one store, with real agents and simulated ones."""
import concurrent.futures
import json
import tempfile
from contextlib import closing

from rig.edge import edge_at_store, edge_device
from rig.edge.edge_device import AGE, DELETE, DENIED, STORED, Item
from rig.edge.edge_policy import give
from rig.storage import damage, mistakes
from rig.util import eventually

store = edge_at_store.store
make_device = edge_at_store.make_device
TERMS = f"--bucket sensors --recipient {AGE}"
GPS = {"redact": {"json": ["gps"]}}


def edge(store, line, document=None, ok=True):
    """Returns the standard error. A file with the document ends the line."""
    with tempfile.NamedTemporaryFile("w") as file:
        print(json.dumps(document), file=file, flush=True)
        done = store.cli("edge", *line.split(), *[file.name] * (document is not None), "--ca", store.tls_ca, check=False)
    assert (done.returncode == 0) == ok, done.stderr
    return done.stderr.decode()


def settings(store, name):
    return json.loads(edge_device.edge(store, "show", name, "--json"))["devices"][0]["settings"]


def policy(store, name):
    return json.loads(settings(store, name)["policy"]["document"])["policy"]


def redacted(store, name):
    """The JSON members and the word for unreadable content, as an agent of any release reads them."""
    document = json.loads(settings(store, name)["policy"]["document"])
    own, added = document["policy"].get("redact", {}), document.get("redact", {})
    return {*own.get("json", []), *added.get("json", []), added.get("unreadable", own.get("unreadable"))} - {None}


def alarm(store, name):
    return damage.alarms(mistakes.status(store)).get(name, "")


def redacting_group(store, group, *devices):
    edge(store, f"group {group} {TERMS}")
    assert edge(store, f"policy --group {group} --set", GPS) == ""
    for name in devices:
        edge(store, f"enroll {name} --group {group}")


def test_a_merge_keeps_the_rest_and_the_group(store):
    redacting_group(store, "vans", "van", "odd")
    edge(store, "policy odd --set", {"zstd": True})
    assert edge(store, "policy --all --merge", {"rate": "64K"}) == ""
    assert (policy(store, "van"), policy(store, "odd")) == ({**GPS, "rate": "64K"}, {"zstd": True, "rate": "64K"})
    edge(store, "policy --group vans --merge", {"redact": {"metadata": ["serial"]}, "rate": "1K"})
    edge(store, "enroll van --group vans")
    both = {"redact": {"json": ["gps"], "metadata": ["serial"]}}
    assert policy(store, "van") == {**both, "rate": "64K"}
    edge(store, "policy van --merge", {"rate": None})
    assert policy(store, "van") == {**both, "rate": "1K"}
    for target in "van", "odd", "--group vans":
        assert "rat: not known" in edge(store, f"policy {target} --merge", {"rat": 1}, ok=False)
    assert "merge: must be an object" in edge(store, "policy van --merge", [], ok=False)
    assert policy(store, "van") == {**both, "rate": "1K"}


def test_merges_at_the_same_time_lose_nothing(store):
    def merge(number):
        return store.raw().request("POST", path="/-/devices/policy", query=[("group", "busy")],
                                   body=json.dumps({"merge": {"classes": {number: {"priority": 1}}}}).encode()).status

    redacting_group(store, "busy", "bee")
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        assert set(pool.map(merge, range(10))) == {200}
    assert len(policy(store, "bee")["classes"]) == 10


def test_every_way_to_end_redaction_says_so(store):
    edge(store, f"group plain {TERMS}")
    for i, (line, document) in enumerate([
            ("policy --group {g} --set", {"rate": 1}), ("policy --group {g} --merge", {"redact": None}),
            ("policy --group {g} clear", None), ("move {d}", None), ("enroll {d} --group plain", None)]):
        redacting_group(store, f"g{i}", f"d{i}")
        said = edge(store, line.format(d=f"d{i}", g=f"g{i}"), document)
        assert 'redact.json = "gps" for' in said and f"d{i}" in said, line
        assert "gps" not in redacted(store, f"d{i}")


def test_no_policy_of_a_device_hides_the_redaction_of_its_group(store):
    own = {"alone": ("--set", {"rate": "1K"}), "other": ("--merge", {"redact": {"json": ["plate"]}}),
           "none": ("--merge", {"redact": None, "zstd": True}), "lax": ("--merge", {"redact": {"unreadable": "seal"}})}
    redacting_group(store, "cabs", *own)
    for name, (how, document) in own.items():
        assert "gps" not in edge(store, f"policy {name} {how}", document)
        assert "gps" in redacted(store, name)
    assert "seal" not in str(policy(store, "lax"))
    edge(store, "policy --group cabs --merge", {"redact": {"unreadable": "seal"}})
    assert policy(store, "lax")["redact"]["unreadable"] == "seal"
    edge(store, "policy --group cabs --merge", {"redact": {"json": ["gps", "face"], "unreadable": "refuse"}})
    for name in own:
        assert redacted(store, name) - {"plate"} == {"gps", "face", "refuse"}
    assert "plate" in redacted(store, "other") and policy(store, "alone") == {"rate": "1K"}
    assert 'redact.json = "gps"' in edge(store, "move alone")
    assert redacted(store, "alone") == set()
    edge(store, "move alone --group cabs")
    assert redacted(store, "alone") == {"gps", "face", "refuse"}


def test_a_name_that_cannot_match_is_refused_with_its_spelling(store):
    edge(store, f"enroll typo {TERMS}")
    for name, right in [("$.gps", '"gps"'), ("gps, speed", '"gps", "speed"'), ("/fields/gps", '"fields.gps"'),
                        ("trips[*].gps", '"trips.gps"'), ("$['a']['b']", '"a.b"'), ("'gps'", '"gps"'), ("gps ", '"gps"'),
                        ("*.gps", '"gps"'), ("*", "each name in full")]:
        assert f"write {right}" in edge(store, "policy typo --merge", {"redact": {"json": [name]}}, ok=False)
    assert 'write "a", "b"' in edge(store, "policy typo --set", {"redact": {"metadata": ["a b"]}}, ok=False)
    rules = json.dumps({"version": 1, "bucket": "sensors", "redact": {"json": ["$.gps"]}}).encode()
    answer = store.raw().request("POST", path="/-/policy", body=rules)
    assert answer.status == 400 and b"cannot match" in answer.body
    assert edge(store, "policy typo --set", {"redact": {"json": ["$oid", "fields.gps", "@timestamp"]}}) == ""
    assert "as one member's name" in edge(store, "policy typo --set", {"redact": {"json": ["First Name", "km/h"]}})


def test_terms_are_merged_or_say_what_they_end(store):
    edge(store, f"group doors {TERMS} --prefix p/ --seal age")
    edge(store, "enroll old --group doors")
    before = settings(store, "old")
    assert edge(store, "group doors --merge", {"write_only": True}) == ""
    assert edge(store, "enroll old --merge", {"write_only": True}) == ""
    edge(store, "enroll new --group doors")
    assert settings(store, "old") == {**before, "write_only": True} == {**settings(store, "new"), "prefix": "p/old/"}
    for verb, name in ("group", "doors"), ("enroll", "old"):
        for patch, said in (({"read": True}, "write_only"), ({"names": True}, "seal"), ({"x": None}, "merge.x: this member is not known"),
                            ({"recipients": ["AGE-SECRET-KEY-1" + "Q" * 58]}, "no server may see")):
            assert said in edge(store, f"{verb} {name} --merge", patch, ok=False)
        assert "absent" in edge(store, f"{verb} absent --merge", {}, ok=False)
        said = edge(store, f"{verb} {name} --bucket sensors --seal cluster")
        assert all(words in said for words in ("write_only = true", 'seal = "age"', AGE))
        assert edge(store, f"{verb} {name} --bucket sensors --seal cluster") == ""


def test_a_merge_does_not_remove_a_prefix(store):
    edge(store, f"enroll fenced {TERMS} --read")
    assert "whole bucket" in edge(store, "enroll fenced --merge", {"prefix": None}, ok=False)
    assert settings(store, "fenced")["prefix"] == "fenced/"


def test_a_member_that_cannot_take_a_policy_holds_up_no_other(store):
    edge(store, f"group taxis {TERMS}")
    edge(store, "policy --group taxis --set", {"metered": {"file": "/run/metered"}})
    for name in "taxi1", "taxi2", "taxi3":
        edge(store, f"enroll {name} --group taxis")
    edge(store, "policy taxi2 --merge", {"metered": {"priority": 3}})
    try:
        assert "taxi2: policy: metered.file" in edge(store, "policy --group taxis --set", GPS, ok=False)
        assert policy(store, "taxi1") == policy(store, "taxi3") == GPS
    finally:
        edge(store, "rm taxi2")


def test_a_write_only_device_cannot_destroy_its_history(store):
    s3 = store.client()
    s3.create_bucket(Bucket="kept")
    assert "--versioning on" in edge(store, f"enroll cam --bucket kept --recipient {AGE} --write-only", ok=False)
    s3.put_bucket_versioning(Bucket="kept", VersioningConfiguration={"Status": "Enabled"})
    with closing(edge_device.Device(store, "cam", "kept", "--write-only")) as cam:
        assert cam.batch([Item(1, "cam/a", b"first")]) == {1: STORED}
        first = s3.head_object(Bucket="kept", Key="cam/a")["VersionId"]
        assert cam.batch([Item(2, "cam/a", b"", flags=DELETE), Item(3, "cam/a", b"second")]) == {2: DENIED, 3: STORED}
        for path in "/kept/cam/a", f"/kept/cam/a?versionId={first}":
            assert cam.ask("DELETE", path)[0] == 403
        assert cam.ask("POST", "report", "{}")[0] < 300
    assert s3.get_object(Bucket="kept", Key="cam/a", VersionId=first)["Body"].read() == b"first"
    for state in "Suspended", "Enabled":
        s3.put_bucket_versioning(Bucket="kept", VersioningConfiguration={"Status": state})
        eventually(lambda: ("cam" in alarm(store, "device-history-unprotected")) == (state == "Suspended"))


def test_a_write_only_agent_accepts_no_deletion_that_would_block_its_key(make_device):
    device = make_device(rights=["--write-only"])
    assert device.ask("DELETE", "/sensors/" + device.key("a"))[0] == 403
    device.give("a", b"1")
    device.flush()
    device.proper({"a": b"1"})


def test_nested_members_are_redacted(make_device):
    device = make_device(rights=["--write-only"])
    give(device, {"redact": {"json": ["fields.gps"]}})
    device.give("a", b'{"gps":1,"fields":{"gps":2,"celsius":3}}')
    device.flush()
    assert device.read("a")[0] == b'{"gps":1,"fields":{"celsius":3}}'


def test_a_prefix_that_looks_like_a_pattern_is_named(store):
    assert "--prefix is no pattern" in edge(store, f"enroll hall {TERMS} --prefix hall/#")
    for option, prefix, right in ("--set", "temp/#", "temp/"), ("--merge", "a/+/b", "a/"), ("--set", "temp*", "temp"):
        said = edge(store, f"policy hall {option}", {"gather": [{"prefix": prefix, "wait": "1h"}]}, ok=False)
        assert f'gather.0.prefix: cannot be a pattern; write how the names begin: "{right}"' in said
    assert "cannot be a pattern" in edge(store, f"enroll yard {TERMS} --gather temp/#", ok=False)
    edge(store, "policy hall --set", {"gather": [{"prefix": prefix, "wait": "1h"} for prefix in ("c++/", "/topic/")]})


def test_a_bare_enrolment_names_the_way_to_keep_the_settings(store):
    edge(store, f"enroll keeper {TERMS} --write-only")
    edge(store, "revoke keeper")
    assert "--merge -" in edge(store, "enroll keeper", ok=False)
    edge(store, "enroll keeper --merge", {})
    assert settings(store, "keeper")["write_only"]


def test_a_member_hears_that_its_gather_rules_hide_those_of_its_group(store):
    edge(store, f"group herd {TERMS}")
    edge(store, "policy --group herd --set", {"gather": [{"prefix": "a/", "wait": "1h"}]})
    assert "no longer reach" not in edge(store, "enroll cow --group herd --gather a/")
    assert "group herd no longer reach it" in edge(store, "enroll cow --group herd --gather b/")


def test_an_empty_prefix_and_a_list_with_commas_get_warnings(store):
    store.boto.create_bucket(Bucket="whole")
    said = edge(store, "enroll everywhere --bucket whole --seal cluster --prefix= --gather a/,b/")
    assert "the whole bucket" in said and "repeat the option" in said
    said = edge(store, f"enroll somewhere {TERMS} --gather a/ --gather b/")
    assert "the whole bucket" not in said and "repeat the option" not in said


def test_a_key_file_that_is_given_as_a_policy_is_not_sent(store, tmp_path):
    store.cli("identity", "add", "--output", str(tmp_path / "identity"))
    store.cli("edge", "keygen", str(tmp_path / "signing"))
    assert "no server may see" in edge(store, f"policy absent --set {tmp_path}/identity", ok=False)
    assert "godwit edge: --set: " in edge(store, f"policy absent --set {tmp_path}/signing", ok=False)


def test_rm_with_a_group_forgets_no_device_outside_it(store):
    edge(store, f"group gates {TERMS}")
    edge(store, f"enroll outsider {TERMS}")
    edge(store, "enroll insider --group gates")
    assert "not in the group" in edge(store, "rm outsider --group gates", ok=False)
    assert settings(store, "outsider")
    edge(store, "rm insider --group gates")


def test_a_new_code_needs_the_key_that_seals_the_device_s_names(store, tmp_path):
    for name in "right", "wrong":
        store.cli("identity", "add", "--output", str(tmp_path / name))
    edge(store, f"enroll hidden {TERMS} --names {tmp_path}/right")
    assert "another key" in edge(store, f"enroll hidden --names {tmp_path}/wrong --merge", {}, ok=False)
    edge(store, f"enroll hidden --names {tmp_path}/right --merge", {})
