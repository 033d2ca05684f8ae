"""Goal: what a bucket's policy demands is kept, and told; P7. Method: the
examples of docs/operate/POLICY.md, each run as it stands there, by a clock that moves;
documents that the parser and the published schema must judge alike."""
import json
import os
import re
import tarfile
import time
from email.utils import parsedate_to_datetime

import jsonschema
import pytest

from rig.s3.multipart_calls import complete, create, multi_etag
from rig.s3.policy_example import DOCS, example
from rig.server import run_godwit
from rig.storage.traces import files_holding
from rig.util import etag, eventually, refused
from rig.year import Year

SSE = {"ServerSideEncryption": "AES256"}
RECIPIENT = "age13aqvttdk3ujkyjh9kg2w5an6dmy5mq5a84a4uxk3hfhnugfc9p0sy5p2wh"


# ---- the document ----

def rule(**more):
    return {"version": 1, "bucket": "abc", "rules": [{"name": "a", **more}]}


def retention(**more):
    return rule(retention=more)


def privacy(**more):
    return rule(privacy=more)

GOOD = [
    rule(), rule(prefix="", about="why"), rule(pattern="fleet/*/cam/"), rule(pattern="*/"),
    retention(minimum="90min"), retention(minimum="7y", mode="compliance"),
    retention(maximum="30d", at_end="erase", versions=0, hold=False),
    privacy(sealing="none"), privacy(sealing="cluster", key="k"),
    privacy(sealing="end-to-end", recipients=[RECIPIENT]),
    privacy(access_log="all"), privacy(purpose=["care", "billing"]),
    privacy(sealing="cluster", may_open=["ann"]), privacy(names="sealed"),
    rule(prefix="p/", privacy={"names": "sealed"}),
    rule(recode={"after": "90d", "ec": "6+2+2"}),
    {**rule(), "residency": {"data": ["eu-1", "eu-2"]}},
    {**rule(), "residency": {"data": ["eu"], "parity": ["eu"], "keys": ["eu"],
                             "catalogue": ["eu", "us"], "repair": ["eu"]}},
    {"version": 1, "bucket": "abc", "subject": "person"},
    {"version": 1, "bucket": "abc", "redact": {"json": ["gps"]}, "rules": []},
    {**rule(), "subject": "person_1"}, {**rule(), "redact": {}},
    {**rule(), "redact": {"metadata": ["serial"], "json": ["GPS \"x\""]}},
]
BAD = [
    [], {}, {"version": 1, "bucket": "abc"}, {**rule(), "version": 2},
    {**rule(), "bucket": "ab"}, {**rule(), "more": 1}, {**rule(), "rules": []},
    {**rule(), "rules": [{}]}, rule(colour=1), rule(name=""), rule(prefix=3),
    rule(pattern="a/"), rule(pattern="a/*"), rule(pattern="a*/*/"), rule(pattern="/*/"), rule(pattern="*/", prefix=""),
    rule(retention=[]), retention(minimum="7"), retention(minimum=7),
    retention(minimum="1w"), retention(maximum="6m"), retention(mode="compliance"),
    retention(minimum="1d", mode="x"), retention(at_end="delete"),
    retention(maximum="1d", at_end="burn"), retention(versions=-1),
    retention(versions=1.5), retention(hold="yes"), privacy(sealing="x"),
    privacy(key="k"), privacy(sealing="at-rest", key="k"),
    privacy(access_log="none"), privacy(may_open=["ann"]),
    privacy(sealing="cluster", may_open=[]), privacy(purpose="care"),
    privacy(names="x"), rule(prefix="p", privacy={"names": "sealed"}),
    privacy(recipients=[RECIPIENT]), privacy(sealing="end-to-end",
                                             recipients=[]),
    privacy(sealing="end-to-end", recipients=["ssh-rsa"]),
    rule(recode={"after": "90d"}), rule(recode={"after": "90d", "ec": "6"}),
    {**rule(), "residency": {}}, {**rule(), "residency": {"data": []}},
    {**rule(), "residency": {"data": ["eu", "eu"]}},
    {**rule(), "residency": {"keys": ["eu"]}},
    {**rule(), "residency": {"data": ["eu"], "keys": "eu"}},
    {**rule(), "residency": {"data": ["eu"], "names": ["eu"]}},
    {**rule(), "subject": ""}, {**rule(), "subject": "Person"},
    {**rule(), "subject": "godwit-device"},
    {**rule(), "redact": []}, {**rule(), "redact": {"xml": []}},
    {**rule(), "redact": {"metadata": ["Serial"]}},
    {**rule(), "redact": {"json": "gps"}}, {**rule(), "redact": {"json": [""]}},
]


def test_the_schema_says_what_the_parser_takes(tmp_path):
    with open(os.path.join(DOCS, "policy.schema.json"), encoding="utf-8") as f:
        schema = jsonschema.Draft202012Validator(json.load(f))
    file = tmp_path / "policy.json"
    shown = [example(b) for b in ("trades", "cctv", "customers", "clinic", "sensors")]
    for good, policy in [(True, p) for p in GOOD + shown] + [
            (False, p) for p in BAD]:
        file.write_text(json.dumps(policy))
        result = run_godwit("policy", "check", str(file))
        assert schema.is_valid(policy) == good, policy
        assert (result.returncode == 0) == good, (policy, result)
        assert good or str(file) in result.stderr


@pytest.mark.parametrize("name, asks", [
    ("records", {"retention": {"minimum": "7y", "mode": "governance"}}),
    ("expiring", {"retention": {"maximum": "30d", "at_end": "erase"},
                  "privacy": {"sealing": "cluster"}}),
    ("personal", {"privacy": {"sealing": "cluster", "access_log": "all"}}),
    ("encrypted", {"privacy": {"sealing": "cluster"}})])
def test_a_template_is_a_valid_policy(tmp_path, name, asks):
    file = tmp_path / "policy.json"
    file.write_text(run_godwit("policy", "template", name, "abc").stdout)
    assert run_godwit("policy", "check", str(file)).returncode == 0
    assert json.loads(file.read_text()) == {
        **rule(name=name, **asks), **({"subject": "person"} if name == "personal" else {})}


@pytest.mark.parametrize("arguments, reason", [
    (["template", "nothing", "abc"], "records|expiring"),
    (["template", "records", 'a"bc'], "a bucket name"),
    (["template", "records"], "a template name and a bucket"),
    (["check", "one", "two"], "too many arguments")])
def test_wrong_arguments_print_no_policy(arguments, reason):
    done = run_godwit("policy", *arguments)
    assert (done.returncode, done.stdout) == (2, "") and reason in done.stderr


# ---- a store ----

class Store(Year):
    def godwit(self, *arguments, check=True):
        result = run_godwit(*arguments, "--data", self.server.data,
                            env=self.clock.env())
        assert not check or result.returncode == 0, result
        return result

    def apply(self, tmp_path, policy, check=True):
        file = tmp_path / "policy.json"
        file.write_text(json.dumps(policy))
        return self.godwit("policy", "apply", str(file), check=check)

    def put(self, bucket, key, **headers):
        reply = self.request("PUT", bucket, key, body=key.encode() * 9,
                             headers={k.replace("_", "-"): v
                                      for k, v in headers.items()})
        return reply

    def explain(self, bucket, key):
        told = self.godwit("policy", "explain", f"s3://{bucket}/{key}",
                           "--json").stdout
        return json.loads(told)["listed"]

    def remove(self, bucket, key, version):
        """For good, with all that a client can say."""
        return self.request(
            "DELETE", bucket, key, query=[("versionId", version)],
            headers={"x-amz-bypass-governance-retention": "true"})


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    s = Store(str(tmp_path_factory.mktemp("policy")))
    yield s
    s.server.close()


def test_records_stay_for_six_years(store, tmp_path):
    store.request("PUT", "trades")
    assert store.put("trades", "before").status == 200
    store.apply(tmp_path, example("trades"))
    assert store.put("trades", "after").status == 200
    assert store.put("trades", "after").status == 200  # another version
    for key in ("before", "after"):
        for told in store.explain("trades", key):
            assert (told["kept"], told["mode"]) == ("retention", "compliance")
            reply = store.remove("trades", key, told["version"])
            assert (reply.status, reply.code) == (403, "AccessDenied")
    weaker = example("trades")
    weaker["rules"][0]["retention"]["minimum"] = "5y"
    result = store.apply(tmp_path, weaker, check=False)
    assert "cannot be weakened" in result.stderr
    assert store.godwit("policy", "remove", "trades", check=False).returncode
    store.go_to(store.day + 6 * 366)
    for key in ("before", "after"):
        eventually(lambda: not any(told["kept"]  # the cluster's clock follows
                                   for told in store.explain("trades", key)))
        for told in store.explain("trades", key):
            reply = store.remove("trades", key, told["version"])
            assert reply.status == 204, reply


def test_a_server_whose_clock_lags_makes_nothing_older(store, tmp_path):
    store.request("PUT", "young")
    now = time.time() + store.day * 86400
    eventually(lambda: json.loads(store.request("GET", path="/-/status").body)[
        "catalogue"]["clock_ms"] > (now - 60) * 1000)
    store.clock.set(store.day * 86400 - 600)
    try:
        assert store.put("young", "k").status == 200
    finally:
        store.clock.set(store.day * 86400)
    made = store.request("HEAD", "young", "k").headers["last-modified"]
    assert parsedate_to_datetime(made).timestamp() > now - 60
    policy = retention(minimum="300s", mode="compliance")
    store.apply(tmp_path, {**policy, "bucket": "young"})
    [told] = store.explain("young", "k")
    reply = store.remove("young", "k", told["version"])
    assert (reply.status, reply.code) == (403, "AccessDenied")


def test_cameras_forget_after_a_month_but_for_the_court(store, tmp_path):
    policy = example("cctv")
    store.request("PUT", "cctv")
    store.apply(tmp_path, policy)
    for key in ("gate/1", "yard/1"):
        assert "x-amz-server-side-encryption" in store.put("cctv", key).headers
    store.go_to(store.day + 29)
    assert store.put("cctv", "yard/2").status == 200
    store.walked()
    assert store.keys("cctv") == ["gate/1", "yard/1", "yard/2"]
    store.go_to(store.day + 2)
    eventually(lambda: store.keys("cctv") == ["gate/1", "yard/2"])
    [told] = store.explain("cctv", "gate/1")
    assert (told["kept"], told["kept_by"]) == ("hold", "case-4711")
    del policy["rules"][1]  # the case is closed
    store.apply(tmp_path, policy)
    eventually(lambda: store.versions("cctv") == [
        ("Version", "yard/2", "true")])
    listed = json.loads(store.godwit("erase", "ls", "--json").stdout)
    done = [e for e in listed["erasures"] if e["bucket"] == "cctv"]
    assert [e["keys_destroyed"] for e in done] == [1, 1]
    assert {e["selector"] for e in done} == {"policy"}


def test_who_is_to_be_forgotten_is_once_the_invoice_may_go(store, tmp_path):
    store.request("PUT", "customers")
    store.apply(tmp_path, example("customers"))
    for key in ("invoices/1", "notes/1"):
        assert store.put("customers", key,
                         x_amz_meta_person="17").status == 200
    assert store.put("customers", "notes/2", x_amz_meta_person="18"
                     ).status == 200
    store.godwit("erase", "s3://customers", "--subject", "17")

    def request():
        listed = json.loads(store.godwit("erase", "ls", "--json").stdout)
        return next(e for e in listed["erasures"]
                    if e["bucket"] == "customers")

    eventually(lambda: request()["state"] == "blocked")
    assert (request()["versions"], request()["retained"]) == (1, 1)
    assert store.keys("customers") == ["invoices/1", "notes/2"]
    store.go_to(store.day + 3654)
    eventually(lambda: request()["state"] == "done")
    assert store.keys("customers") == ["notes/2"]


def test_what_must_be_sealed_is_or_is_refused(store, tmp_path):
    store.request("PUT", "sealed")
    store.put("sealed", "old")
    policy = {**privacy(sealing="cluster"), "bucket": "sealed"}
    file = tmp_path / "policy.json"
    file.write_text(json.dumps(policy))
    told = store.godwit("policy", "dry-run", str(file), "--json").stdout
    assert [v["key"] for v in json.loads(told)["listed"]] == ["old"]
    store.apply(tmp_path, policy)
    assert store.put("sealed", "new").status == 200
    policy["rules"][0]["privacy"] = {"sealing": "end-to-end"}
    store.apply(tmp_path, policy)
    reply = store.put("sealed", "plain")
    assert (reply.status, reply.code) == (403, "AccessDenied")
    assert b"requires the object to be sealed: end-to-end by rule a" in reply.body
    assert b"age file" not in reply.body
    policy["rules"][0]["privacy"]["recipients"] = [RECIPIENT]
    store.apply(tmp_path, policy)
    assert b"not as an age file" in store.put("sealed", "plain").body


def test_what_the_store_lacks_is_told_before_it_is_refused(server, bucket,
                                                           tmp_path):
    file = tmp_path / "policy.json"

    def write(**more):
        file.write_text(json.dumps({
            **privacy(sealing="cluster", key="lacking"), "bucket": bucket,
            **more}))

    def dry_run():
        return json.loads(server.cli("policy", "dry-run", str(file),
                                     "--json").stdout)["refused"]

    write(residency={"data": ["de-1"]})
    no_zones, no_key = dry_run()
    assert no_zones.startswith("residency.data: ")
    assert no_key == ("rules[0].privacy.key: there is no key lacking; create it "
                      "with godwit kms add lacking")
    said = server.cli("policy", "dry-run", str(file)).stdout.decode()
    assert f"the policy would be refused: {no_key}\n" in said
    write()
    said = server.cli("policy", "apply", str(file), check=False)
    assert said.returncode != 0 and no_key in said.stderr.decode()
    server.cli("kms", "create", "lacking")
    assert dry_run() == []
    server.cli("policy", "apply", str(file))
    reply = server.raw().request("PUT", bucket, "k", headers={"x-amz-server-side-encryption": "AES256"})
    assert reply.status == 403 and b"with the key lacking" in reply.body


def test_a_document_is_told_from_the_one_in_place(server, bucket, tmp_path):
    file = tmp_path / "policy.json"

    def diff(age):
        file.write_text(json.dumps({**retention(maximum=age),
                                    "bucket": bucket}))
        return server.cli("policy", "diff", str(file)).stdout.decode()

    assert "30d" in diff("30d")  # nothing is in place
    server.cli("policy", "apply", str(file))
    assert diff("30d") == "no difference\n"
    said = diff("40d")
    assert "maximum" in said and "30d" in said and "40d" in said
    assert diff("30d") == "no difference\n"  # it changed nothing


def test_a_dry_run_lists_all_that_breaks_a_policy(server, s3, bucket, tmp_path):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={
        "Status": "Enabled"})
    names = [f"k{i:03}" for i in range(230)]
    names = sorted(names + 30 * ["k099"])  # an answer ends with a whole key
    for name in names:
        s3.put_object(Bucket=bucket, Key=name, Body=b"x")
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({**privacy(sealing="cluster"), "bucket": bucket}))
    told = server.cli("policy", "dry-run", str(file), "--json").stdout
    answers = [json.loads(line) for line in told.splitlines()]
    assert [v["key"] for a in answers for v in a["listed"]] == names
    assert len(answers) == 3 and answers[0]["unsealed"] == len(names)
    text = server.cli("policy", "dry-run", str(file)).stdout
    assert text.count(b"not sealed as rule a requires") == len(names)


def test_what_must_come_sealed_does_so_to_whom_is_named(s3, server, bucket,
                                                        tmp_path):
    def recipient(name):
        run_godwit("identity", "create", "--output", str(tmp_path / name))
        text = (tmp_path / name).read_text()
        return re.search(r"age1\w+", text).group()

    def sealed(to):
        out = tmp_path / "sealed"
        result = run_godwit("seal", "--recipient", to, "--output", str(out),
                            __file__)
        assert result.returncode == 0, result
        body = out.read_bytes()
        out.unlink()
        return body
    owner, other = recipient("owner"), recipient("other")
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({**privacy(
        sealing="end-to-end", recipients=[owner]), "bucket": bucket}))
    server.cli("policy", "apply", str(file))
    s3.put_object(Bucket=bucket, Key="a", Body=sealed(owner))
    s3.copy_object(Bucket=bucket, Key="b", MetadataDirective="REPLACE",
                   CopySource={"Bucket": bucket, "Key": "a"})
    s3.put_object(Bucket=bucket, Key="c", Body=sealed(owner),
                  ServerSideEncryption="AES256")
    for body in (b"plain", sealed(other)):
        with refused(403, "AccessDenied"):
            s3.put_object(Bucket=bucket, Key="d", Body=body)
    for body, encryption, good in ((sealed(owner), {}, True),
                                   (sealed(owner), SSE, True),
                                   (sealed(other), {}, False)):
        upload = s3.create_multipart_upload(Bucket=bucket, Key="e",
                                            **encryption)["UploadId"]
        which = {"Bucket": bucket, "Key": "e", "UploadId": upload}
        tag = s3.upload_part(**which, PartNumber=1, Body=body)["ETag"]
        which["MultipartUpload"] = {"Parts": [{"PartNumber": 1, "ETag": tag}]}
        if good:
            s3.complete_multipart_upload(**which)
        else:
            with refused(403, "AccessDenied"):
                s3.complete_multipart_upload(**which)
    # What counts is the first part of the object, and not that of the upload.
    which = {"Bucket": bucket, "Key": "f"}
    which["UploadId"] = s3.create_multipart_upload(**which)["UploadId"]
    parts = [{"PartNumber": n, "ETag": s3.upload_part(**which, PartNumber=n, Body=body)["ETag"]}
             for n, body in ((1, sealed(owner)), (2, b"plain"), (3, sealed(owner)))]
    with refused(403, "AccessDenied"):
        s3.complete_multipart_upload(**which, MultipartUpload={"Parts": parts[1:2]})
    s3.upload_part(**which, PartNumber=1, Body=sealed(other))
    s3.complete_multipart_upload(**which, MultipartUpload={"Parts": parts[2:]})


def test_who_looks_at_what_is_watched_is_told(s3, server, bucket, tmp_path):
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": bucket, "rules": [
        {"name": "all", "privacy": {"access_log": "writes"}},
        {"name": "ill", "prefix": "ill/",
         "privacy": {"access_log": "all"}}]}))
    server.cli("policy", "apply", str(file))
    for key in ("ill/1", "well/1"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")
        s3.get_object(Bucket=bucket, Key=key)
        s3.copy_object(Bucket=bucket, Key="copy",
                       CopySource={"Bucket": bucket, "Key": key})
    s3.list_objects_v2(Bucket=bucket)

    def told():
        out = server.cli("audit", "ls", "--json", "--bucket", bucket).stdout
        return [(e["operation"], e["key"]) for e in map(
            json.loads, out.splitlines()) if e["kind"] == "decision"]

    eventually(lambda: told()[-1:] == [("ListObjectsV2", "")])
    assert told() == [
        ("PutObject", "ill/1"), ("GetObject", "ill/1"),
        ("GetObject", "ill/1"), ("CopyObject", "copy"),
        ("PutObject", "well/1"), ("CopyObject", "copy"),
        ("ListObjectsV2", "")]


def test_the_store_opens_it_for_whom_is_named_and_not_for_root(
        s3, server, bucket, tmp_path):
    server.cli("user", "add", "opener", "--access-key", "OPENERKEY",
               "--secret-key", "opener-secret")
    opener = server.client("OPENERKEY", "opener-secret")
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({
        "Version": "2012-10-17", "Statement": [{
            "Effect": "Allow", "Principal": "*", "Action": "s3:*",
            "Resource": f"arn:aws:s3:::{bucket}/*"}]}))
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({**privacy(
        sealing="cluster", may_open=["opener"]), "bucket": bucket}))
    server.cli("policy", "apply", str(file))
    key = {"Bucket": bucket, "Key": "k"}
    s3.put_object(**key, Body=b"x")
    assert s3.head_object(**key)["ContentLength"] == 1
    for read in (lambda: s3.get_object(**key),
                 lambda: s3.copy_object(Bucket=bucket, Key="b",
                                        CopySource=key)):
        with refused(403, "AccessDenied"):
            read()
    assert server.raw().request("GET", bucket, "k", sign=False).status == 403
    assert opener.get_object(**key)["Body"].read() == b"x"
    opener.copy_object(Bucket=bucket, Key="b", CopySource=key)
    server.cli("user", "remove", "opener")
    eventually(lambda: b"store policy" in server.cli(
        "audit", "ls", "--json", "--bucket", bucket).stdout)


def test_what_is_put_says_what_for(s3, server, bucket, tmp_path):
    s3.put_object(Bucket=bucket, Key="old", Body=b"x")
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({**privacy(purpose=["care", "billing"]),
                                "bucket": bucket}))
    server.cli("policy", "apply", str(file))
    s3.put_object(Bucket=bucket, Key="k", Body=b"x",
                  Metadata={"purpose": "care"})
    s3.copy_object(Bucket=bucket, Key="copy",
                   CopySource={"Bucket": bucket, "Key": "k"})
    for put in (lambda: s3.put_object(Bucket=bucket, Key="k", Body=b"y",
                                      Metadata={"purpose": "ads"}),
                lambda: s3.copy_object(
                    Bucket=bucket, Key="copy",
                    CopySource={"Bucket": bucket, "Key": "old"})):
        with refused(403, "AccessDenied"):
            put()
    reply = server.raw().put(bucket, "k", b"y")
    assert reply.status == 403 and b"x-amz-meta-purpose" in reply.body
    s3.put_object_acl(Bucket=bucket, Key="old", ACL="private")
    s3.delete_object(Bucket=bucket, Key="old")


def test_no_readable_name_comes_in(s3, server, bucket, tmp_path):
    key, file = tmp_path / "key", tmp_path / "policy.json"
    run_godwit("identity", "create", "--output", str(key))
    s3.put_object(Bucket=bucket, Key="old", Body=b"x")
    file.write_text(json.dumps({**privacy(names="sealed"), "bucket": bucket}))
    told = server.cli("policy", "dry-run", str(file), "--json").stdout
    assert [v["key"] for v in json.loads(told)["listed"]] == ["old"]
    server.cli("policy", "apply", str(file))
    server.cli("cp", "--names", str(key), str(file),
               f"s3://{bucket}/people/ann")
    reply = server.raw().put(bucket, "people/ann", b"x")
    assert reply.status == 403 and b"requires a sealed name" in reply.body
    with refused(403, "AccessDenied"):
        s3.create_multipart_upload(Bucket=bucket, Key="people/ann")
    s3.delete_object(Bucket=bucket, Key="old")
    names = [o["Key"] for o in s3.list_objects_v2(Bucket=bucket)["Contents"]]
    assert len(names) == 1 and not {"people", "ann"} & set(names[0].split("/"))


@pytest.fixture
def archive(tmp_path):
    s = Store(str(tmp_path), "--drives", "6", "--segment-bytes", "16MiB")
    s.request("PUT", "archive")
    yield s
    s.server.close()


def test_what_is_old_is_stored_by_another_code(archive, tmp_path):
    def recode(name, ec):
        return {"name": name, "prefix": name, "retention": {"hold": True},
                "recode": {"after": "90d", "ec": ec}}

    def apply(*rules, check=True):
        return archive.apply(tmp_path, {"version": 1, "bucket": "archive",
                                        "rules": rules}, check=check)

    def told(*arguments):
        return json.loads(archive.godwit(*arguments, "--json").stdout)

    def codes():
        return [told("explain", f"s3://archive/{key}")["chunks"][0]["ec"]
                for key in keys]

    def is_through():
        return not told("bucket", "show", "archive")["recoding"]["wanted"]

    keys, body = ("log", "new", "tmp"), os.urandom(300000)
    refusal = apply(recode("log", "6+2+2"), check=False).stderr
    assert "rules[0].recode.ec: " in refusal
    for key in keys:
        archive.request("PUT", "archive", key, body=body)
    apply(recode("log", "2+2"), recode("tmp", "2+2"))
    eventually(is_through)
    assert codes() == ["4+2", "4+2", "4+2"]
    archive.go_to(91)
    eventually(lambda: codes() == ["2+2", "4+2", "2+2"])
    [version] = archive.explain("archive", "log")
    assert (version["recode"], version["recoded_by"]) == ("2+2", "log")
    # The bucket's own code is for what no rule is about any more.
    archive.godwit("bucket", "set", "archive", "--ec", "3+3")
    apply(recode("log", "2+2"))
    eventually(lambda: is_through() and codes() == ["2+2", "3+3", "3+3"])
    assert archive.request("GET", "archive", "log").body == body


def test_a_requested_round_recodes_what_has_come_of_age_today(make_server, tmp_path):
    def told(*words):
        return json.loads(s.cli(*words, "--json").stdout)

    def is_recoded():
        s.cli("job", "run", "recode", "--wait")
        return told("explain", "s3://abc/log")["chunks"][0]["ec"] == "2+2"

    s = make_server("--drives", "6", "--segment-bytes", "16MiB")
    s.raw().request("PUT", "abc")
    (tmp_path / "policy.json").write_text(json.dumps(rule(recode={"after": "1s", "ec": "2+2"})))
    s.cli("policy", "apply", str(tmp_path / "policy.json"))
    eventually(lambda: not told("bucket", "show", "abc")["recoding"]["wanted"])
    s.raw().put("abc", "log", os.urandom(300000))
    eventually(is_recoded, 60)  # the store's time moves in steps


def test_every_partition_of_the_catalogue_obeys(make_server, tmp_path):
    server = make_server("--partitions", "3")
    raw = server.raw()
    raw.request("PUT", "spread")
    keys = [f"old/{i}" for i in range(9)]
    for key in keys:
        assert raw.put("spread", key, b"x").status == 200
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": "spread", "rules": [
        {"name": "old", "prefix": "old/",
         "retention": {"minimum": "1d", "mode": "compliance"}},
        {"name": "new", "prefix": "new/",
         "privacy": {"sealing": "end-to-end"}}]}))
    server.cli("policy", "apply", str(file))
    for key in keys:
        gone = raw.request("DELETE", "spread", key,
                           query=[("versionId", "null")])
        assert gone.status == 403, key
        assert raw.put("spread", "new" + key[3:], b"x").status == 403, key


AGE_FILE = b"age-encryption.org/v1\n" + bytes(5000)
EXTRACT = {"x-amz-meta-snowball-auto-extract": "true"}


def tar_of(name, body):
    member = tarfile.TarInfo(name)
    member.size = len(body)
    return member.tobuf() + body + bytes(-len(body) % 512 + 1024)


def demand_end_to_end(server, bucket, tmp_path):
    file = tmp_path / "policy.json"
    file.write_text(json.dumps({**rule(prefix="sealed/", privacy={"sealing": "end-to-end"}), "bucket": bucket}))
    server.cli("policy", "apply", str(file))


def test_a_plain_upload_is_refused_before_it_reaches_a_disk(make_server, bucket_of, tmp_path):
    server = make_server()
    bucket, secret = bucket_of(server), b"a secret in plain words"
    demand_end_to_end(server, bucket, tmp_path)
    for count in (1, 10000):  # for the catalogue, and for the drives
        reply = server.raw().put(bucket, "sealed/k", secret * count)
        assert reply.status == 403 and b"end-to-end by rule a" in reply.body
        first_part = {"uploadId": create(server.raw(), bucket, "sealed/k"), "partNumber": "1"}
        reply = server.raw().request("PUT", bucket, "sealed/k", first_part, body=secret * count)
        assert reply.status == 403 and b"end-to-end by rule a" in reply.body
        tar = tar_of("sealed/member", secret * count)
        reply = server.raw().put(bucket, "tar", tar, EXTRACT)
        assert reply.status == 403 and b"sealed" in reply.body
        reply = server.raw().put(bucket, "tar", tar, {**EXTRACT, "x-amz-meta-snowball-ignore-errors": "true"})
        assert (reply.headers["x-godwit-skipped"], reply.headers["etag"]) == ("1", etag(tar))
    assert not files_holding(server.data, [secret])
    assert server.raw().put(bucket, "other", secret).status == 200


def send_part(raw, bucket, upload, number, body=b"", headers=()):
    reply = raw.request("PUT", bucket, "sealed/k", {"uploadId": upload, "partNumber": str(number)}, headers, body)
    assert reply.status == 200 and "x-amz-server-side-encryption" not in reply.headers, reply


def test_plain_parts_and_copies_reach_no_disk(make_server, bucket_of, tmp_path):
    server = make_server()
    raw, bucket, secret = server.raw(), bucket_of(server), b"a secret in plain words"
    demand_end_to_end(server, bucket, tmp_path)
    text, source = secret * 10000, {"x-amz-copy-source": f"{bucket}/source"}
    assert raw.put(bucket, "source", text, {"x-amz-server-side-encryption": "AES256"}).status == 200
    upload = create(raw, bucket, "sealed/k")
    send_part(raw, bucket, upload, 2, text)
    send_part(raw, bucket, upload, 1, headers=source)
    send_part(raw, bucket, upload, 3, headers=source)
    send_part(raw, bucket, upload, 4, secret)
    for number, body in (1, text), (2, text), (3, text), (4, secret):
        reply = complete(raw, bucket, "sealed/k", upload, [(number, etag(body))])
        assert reply.status == 403 and b"end-to-end by rule a" in reply.body
    reply = raw.put(bucket, "sealed/k", headers={**source, "x-amz-godwit-copy-encryption": "target"})
    assert reply.status == 403 and b"end-to-end by rule a" in reply.body
    assert not files_holding(server.data, [secret])


@pytest.mark.parametrize("first, last", [(1, b"end"), (2, b"")])
def test_sealed_parts_may_come_in_any_order(make_server, bucket_of, tmp_path, first, last):
    server = make_server("--part-min", "1")
    raw, bucket = server.raw(), bucket_of(server)
    demand_end_to_end(server, bucket, tmp_path)
    bodies = [AGE_FILE, os.urandom(200_000), os.urandom(70_000), os.urandom(5000), last]
    parts = [(first + i, etag(body)) for i, body in enumerate(bodies)]
    assert raw.put(bucket, "piece", bodies[2]).status == 200
    upload = create(raw, bucket, "sealed/k")
    send_part(raw, bucket, upload, first + 2, headers={"x-amz-copy-source": f"{bucket}/piece"})
    for i in 4, 1, 0, 3:
        send_part(raw, bucket, upload, first + i, bodies[i])
    assert server.cli("kms", "rotate", "s3").returncode == 0
    raw = server.restart(True).raw()
    listed = raw.request("GET", bucket, "sealed/k", {"uploadId": upload}).xml.iter("Part")
    assert [(p.findtext("ETag"), int(p.findtext("Size"))) for p in listed] == [(etag(b), len(b)) for b in bodies]
    assert complete(raw, bucket, "sealed/k", upload, parts).xml.findtext("ETag") == multi_etag(bodies)
    got = raw.request("GET", bucket, "sealed/k")
    assert got.body == b"".join(bodies) and "x-amz-server-side-encryption" not in got.headers
    server.stop()
    server.verify()


def test_sealed_parts_need_no_root_key(make_server, bucket_of, tmp_path):
    server = make_server("--part-min", "1", "--master-key", "none")
    raw, bucket, rest = server.raw(), bucket_of(server), os.urandom(200_000)
    demand_end_to_end(server, bucket, tmp_path)
    upload = create(raw, bucket, "sealed/k")
    send_part(raw, bucket, upload, 2, rest)
    assert not files_holding(server.data, [rest[:64]])
    send_part(raw, bucket, upload, 1, AGE_FILE)
    assert complete(raw, bucket, "sealed/k", upload, [(1, etag(AGE_FILE)), (2, etag(rest))]).status == 200
    assert raw.request("GET", bucket, "sealed/k").body == AGE_FILE + rest


def test_a_sealed_object_is_recognized_however_it_came(raw, server, bucket, tmp_path):
    def upload(key, headers):
        upload_id = create(raw, bucket, key, headers)
        raw.request("PUT", bucket, key, {"uploadId": upload_id, "partNumber": "1"}, body=AGE_FILE)
        return complete(raw, bucket, key, upload_id, [(1, etag(AGE_FILE))], headers)

    demand_end_to_end(server, bucket, tmp_path)
    encrypted = {"x-amz-server-side-encryption": "AES256"}  # MinIO's clients repeat it at the completion
    assert upload("sealed/parts", encrypted).status == 200
    for headers in ({}, encrypted):
        assert upload("outside", headers).status == 200
        assert raw.put(bucket, "sealed/copy", headers={"x-amz-copy-source": f"{bucket}/outside"}).status == 200
    raw.put(bucket, "plain", b"words")
    assert b"end-to-end" in raw.put(bucket, "sealed/copy", headers={"x-amz-copy-source": f"{bucket}/plain"}).body
    assert raw.put(bucket, "sealed/tar", tar_of("sealed/member", AGE_FILE), EXTRACT).status == 200
