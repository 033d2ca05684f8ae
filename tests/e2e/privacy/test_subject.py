"""Goal: a person's data is exported and erased wholly, or the commands say what is missing.

Method: an agent at a real store whose bucket keeps versions.
"""
import concurrent.futures
import contextlib
import json

from rig.edge import edge_at_store, edge_device
from rig import util
from rig.edge.edge_agent import Device, versioned_bucket
from rig.edge.edge_policy import give
from rig.s3.s3http import S3
from rig.server import Server
from rig.storage import power_cut

store = edge_at_store.store
make_device = edge_at_store.make_device


def run(store, *arguments):
    return store.cli(*map(str, arguments), "--ca", store.tls_ca, check=False)


def test_readings_are_exported_and_erased(store, make_device, tmp_path):
    policy = tmp_path / "policy.json"
    policy.write_text('{"version": 1, "bucket": "sensors", "subject": "person"}')
    assert run(store, "policy", "apply", policy).returncode == 0
    d = make_device("--reveal-subject", "person")
    give(d, {"gather": [{"subject": "person", "wait": "24h"}]})
    for person in 17, 170, 17, None:
        d.give("r", json.dumps({"person": person}))
    d.flush()
    for body in b"", b"new":
        store.boto.put_object(Bucket="sensors", Key="x/../note", Body=body,
                              Metadata={"person": "17"}, Tagging="a=b")

    def export(name, *flags):
        return run(store, "cp", "-r", "--subject", "17", *flags, "s3://sensors", tmp_path / name)

    out = export("all", "--identity", d.owner)
    assert out.returncode == 0, out.stderr
    index = [json.loads(line) for line in (tmp_path / "all/index.jsonl").read_text().splitlines()]
    readings, *notes = [(tmp_path / "all" / v["file"]).read_bytes() for v in index]
    assert [json.loads(r)["value"] for r in readings.splitlines()] == [{"person": 17}] * 2
    assert notes == [b"new", b""] and index[2]["tags"] == "a=b"
    assert {v["headers"]["x-amz-meta-person"] for v in index} == {"17"}
    assert b"not empty" in export("all").stderr
    run_key = tmp_path / "other.key"
    store.cli("identity", "create", "--output", str(run_key))
    assert export("wrong", "--identity", run_key).returncode == 1
    assert not (tmp_path / "wrong/index.jsonl").exists()
    assert run(store, "cp", "-r", "--where", "meta.person = 170", "s3://sensors",
               tmp_path / "where").returncode == 0
    assert len(list((tmp_path / "where" / d.name).iterdir())) == 1

    d.give("r", '{"person": 17}')  # it waits on the device
    with concurrent.futures.ThreadPoolExecutor() as pool:
        erase = pool.submit(run, store, "erase", "s3://sensors", "--subject", "17",
                            "--wait-for-devices")
        util.eventually(lambda: d.name.encode() in run(store, "erase", "show", "1").stdout)
        util.eventually(lambda: d.flush() or erase.done())
    assert erase.result().stdout == b"erasure 1\nerasure 2\n", erase.result().stderr
    assert [json.loads(d.read(n)[0])["value"]["person"] for n in d.versions()] == [170, None]
    assert b"no object has this subject" in export("none").stderr

    give(d, {"gather": [{"wait": "24h"}]})
    d.give("r", '{"person": 17}')
    d.flush()
    assert b"not sorted" in export("unsorted").stderr
    assert b"Not erased: 1 objects of gathered" in run(store, "erase", "show", "2").stdout


def test_an_export_takes_two_pages_without_versioning(store, tmp_path):
    store.boto.create_bucket(Bucket="pages")
    store.boto.put_object(Bucket="pages", Key="k 0", Body=b"x", Metadata={"who": "a=b"})
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda i: store.boto.copy_object(
            Bucket="pages", Key=f"k {i}", CopySource="pages/k 0"), range(1, 1002)))
    out = run(store, "cp", "-r", "--subject", "who=a=b", "s3://pages", tmp_path / "out")
    assert b"exported 1002 versions" in out.stderr
    assert run(store, "cp", "-r", "--subject", "a", "s3://pages", tmp_path / "no").returncode == 2


def test_what_may_be_of_the_person_is_reported(store, make_device):
    def counted():
        found = run(store, "erase", "s3://sensors", "--subject", "who=17", "--dry-run", "--json")
        return json.loads(found.stdout).get("unsorted_versions", 0)

    d = make_device("--reveal-subject", "who")
    give(d, {"gather": [{"subject": "who", "wait": "24h"}]})
    before = counted()
    for nobody in '{"who": null, "note": "who knows"}', "21.5", "no JSON":
        d.give("r", nobody)
    d.give("r", '\ufeff{"who": 17}'.encode())  # known to be of the person, despite the mark
    d.flush()
    assert counted() == before
    for body in (
            '{"who": 17, "t": NaN}', '[{"who": 17}]', '{"Who": 17}',
            '{"who": 18}\n{"who": 17}', '{"at": {"who": 17}}',
            json.dumps({"who": True, "p": "x" * 5000}), json.dumps({"Who": 17, "p": "x" * 70000}),
            json.dumps({"who": 17, "p": "x" * 270000})):
        d.give("r", body.encode())
        d.flush()
        before += 2 if len(body) > 4096 else 1  # its own object, and that of its line
        assert counted() == before, body[:40]

    run(store, "edge", "revoke", d.name)
    said = run(store, "erase", "s3://sensors", "--subject", "who=17", "--wait").stderr
    assert b"1 revoked devices may hold data" in said


def test_the_erasure_of_a_device_names_it_while_it_may_deliver_more(store, make_device):
    d = make_device()
    give(d, {"gather": [{"wait": "24h"}]})
    d.give("r", "1")
    said = run(store, "erase", "s3://sensors", "--device", d.name).stderr.decode()
    assert f"1 devices may still deliver data from before the request: {d.name}\n" in said


def test_rules_and_erasures_reach_the_devices_of_another_site(tmp_path):
    with edge_device.tls_server() as far, contextlib.closing(Server()) as near:
        versioned_bucket(far)
        (tmp_path / "secret").write_text(near.credentials[1])
        joined = run(far, "site", "join", near.endpoint, "--access-key", near.credentials[0],
                     "--secret-key-file", tmp_path / "secret")
        assert joined.returncode == 0, joined.stderr
        s3, d = near.client(), Device(tmp_path, far, "--reveal-subject", "person")
        try:
            give(d, {"gather": [{"subject": "person", "wait": "24h"}]})
            util.eventually(lambda: near.cli("site", "ls").stdout.count(b"synced") == 2, timeout=120, every=0.3)
            (tmp_path / "rules").write_text('{"version": 1, "bucket": "sensors", "redact": {"json": ["gps"]}}')
            near.cli("policy", "apply", str(tmp_path / "rules"))
            util.eventually(lambda: d.flush() or b"gps" in run(far, "edge", "show", d.name, "--json").stdout,
                            timeout=120, every=0.3)
            d.give("r", '{"person": 17}')
            with concurrent.futures.ThreadPoolExecutor() as pool:
                erase = pool.submit(near.cli, "erase", "s3://sensors", "--subject", "person=17", "--wait-for-devices")
                util.eventually(lambda: f"{d.name} at ".encode() in near.cli("erase", "show", "1", check=False).stdout)
                util.eventually(lambda: d.flush() or erase.done(), timeout=120, every=0.3)
            assert erase.result().stdout.count(b"erasure") == 2
            util.eventually(lambda: not d.versions() and "Versions" not in s3.list_object_versions(Bucket="sensors"))
        finally:
            d.kill()


def test_metadata_in_latin_1_leaves_all_json_valid(tmp_path):
    with contextlib.closing(Server()) as s:
        s.cli("mb", "clinic")
        raw = S3("127.0.0.1", s.port, *s.credentials)
        headers = {"x-amz-meta-person": "1", "x-amz-meta-name": "m\udcfcller", "x-amz-meta-town": "Köln"}
        assert raw.request("PUT", "clinic", "a", headers=headers).status == 200
        s.cli("cp", "-r", "--subject", "person=1", "s3://clinic", str(tmp_path / "out"))
        index = (tmp_path / "out/index.jsonl").read_bytes()
        for text in (index, s.cli("stat", "--json", "s3://clinic/a").stdout,
                     s.cli("find", "s3://clinic", "size = 0", "--json").stdout):
            read = json.dumps(json.loads(text.decode()), ensure_ascii=False)
            assert "müller" in read and "Köln" in read
        assert json.loads(index)["raw_headers"] == {"x-amz-meta-name": "m%FCller"}


def test_a_name_is_synced_before_success_is_reported(store, tmp_path):
    library, disk = power_cut.build_library(tmp_path), tmp_path / "disk"
    disk.mkdir()
    store.boto.create_bucket(Bucket="synced")
    store.boto.put_object(Bucket="synced", Key="synced", Body=b"x", Metadata={"person": "synced"})
    export = "cp", "-r", "--subject", "person=synced", "s3://synced"
    for command, folder in (((*export, "out"), disk / "out"), (("cp", "s3://synced/synced", "copy"), disk),
                            (("identity", "create", "--output", "identity"), disk)):
        cut = power_cut.PowerCut(library, tmp_path / "cut", str(folder))
        cut.arm("list")
        more = ("--ca", store.tls_ca) if command[0] == "cp" else ()
        store.cli(*command, *more, env=cut.env, cwd=disk)
        assert cut.steps()[-1] == f"sync {folder}", command
    # The rig sees the index's rename only by an absolute path.
    cut = power_cut.PowerCut(library, tmp_path / "cut", str(disk))
    cut.arm("list")
    store.cli(*export, str(disk / "ex"), "--ca", store.tls_ca, env=cut.env)
    assert cut.steps()[-2:] == [f"rename {disk}/ex/index.jsonl", f"sync {disk}/ex"]
