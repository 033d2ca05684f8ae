"""Goal: what the commands say about rules and the audit log is what the store does.

Method: rules that overlap each other or the bucket's settings, and options that select nothing."""
import json
import signal

from rig.access.rotation import NEW, credentials_file
from rig.util import eventually


def said(server, *words, **more):
    return server.cli(*words, text=True, **more)


def policy(tmp, bucket, *rules):
    with open(f"{tmp}/rules.json", "w") as file:
        json.dump({"version": 1, "bucket": bucket, "rules": rules}, file)
    return file.name


def entries(server, *words):
    return [json.loads(line) for line in said(server, "audit", "ls", "--json", *words).stdout.splitlines()]


def test_a_search_by_time_finds_entries_that_are_signed(server, s3):
    for name in "first", "second", "third":
        s3.create_bucket(Bucket=f"since-{name}")
        said(server, "audit", "export", "-")
    changes = entries(server)
    for change in changes:
        page = server.raw().request("GET", path="/-/audit", query={"since": str(change["time_ms"])})
        assert change in map(json.loads, page.body.splitlines())
    assert len(changes) >= 3


def test_a_delete_marker_displaces_no_version(server, s3, bucket, tmp):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for body in b"1", b"22", None, None, b"333":
        if body is None:
            s3.delete_object(Bucket=bucket, Key="k")
        else:
            s3.put_object(Bucket=bucket, Key="k", Body=body)
    rules = policy(tmp, bucket, {"name": "one", "retention": {"versions": 1}})
    assert said(server, "policy", "apply", rules).stderr == ""

    def sizes():
        return [v["Size"] for v in s3.list_object_versions(Bucket=bucket)["Versions"]]
    eventually(lambda: said(server, "job", "run", "lifecycle", "--wait") and 1 not in sizes())
    assert sizes() == [3, 2]


def test_an_overridden_period_is_not_promised(server, tmp):
    wide = {"name": "all", "retention": {"maximum": "30d", "versions": 1}}
    narrow = {"name": "old", "prefix": "old/", "retention": {"maximum": "10y", "versions": 5, "at_end": "erase"}}
    done = server.cli("policy", "check", policy(tmp, "files", wide, narrow), check=False, text=True)
    assert done.returncode != 0 and 'maximum: has no effect, because the rule "all"' in done.stderr, done
    assert "no effect" not in said(server, "policy", "check", policy(tmp, "files", {**wide, "prefix": "old/a/"}, narrow)).stderr

    text = said(server, "policy", "check", policy(
        tmp, "files", wide, {"name": "law", "retention": {"minimum": "1y"}})).stdout
    assert "not while a hold or minimum keeps it" in text and "in governance mode" in text


def test_rules_that_exclude_each_other_get_a_warning(server, tmp):
    def warned(field, wide, narrow, prefix=""):
        return said(server, "policy", "check", policy(
            tmp, "files",
            {"name": "all", "prefix": prefix, "privacy": {"sealing": "cluster", field: wide}},
            {"name": "hr", "prefix": "hr/", "privacy": {"sealing": "cluster", field: narrow}})).stderr

    assert "demand different keys" in warned("key", "a", "b")
    assert warned("key", "a", "b", prefix="hr/").count("demand different keys") == 1
    assert "no purpose in common" in warned("purpose", ["a"], ["b"])
    assert "nobody can read" in warned("may_open", ["/a"], ["/b"])
    assert warned("key", "a", "a") == warned("key", "a", "b", prefix="it/") == warned("purpose", ["a", "b"], ["b"]) == ""


def test_rules_are_compared_with_the_settings_of_the_bucket(server, s3, bucket, tmp):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [
        {"ID": "week", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 7}}]})

    def explained():
        return said(server, "policy", "explain", f"s3://{bucket}/k").stdout
    assert "by lifecycle rule week" in explained() and "never expires" not in explained()
    rules = policy(tmp, bucket, {"name": "year", "retention": {"maximum": "1y", "versions": 3}})
    for verb in "dry-run", "apply":
        warnings = said(server, "policy", verb, rules).stderr
        assert "versioning is off" in warnings and 'lifecycle rule "week" expires objects before' in warnings
    assert "by lifecycle rule week" in explained() and "by rule year" not in explained()
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    assert "hidden by a delete marker after" in explained() and "by rule year" in explained()
    assert said(server, "policy", "apply", policy(tmp, bucket, {"name": "day", "retention": {"maximum": "1d"}})).stderr == ""
    assert "lifecycle rule" not in explained()


def test_new_keys_of_root_are_logged(make_server):
    s = make_server()
    old = s.credentials

    def loads():
        said(s, "audit", "export", "-", "--data", s.data)  # it writes the entries that wait
        return [e["detail"] for e in entries(s, "--data", s.data) if e["operation"] == "ROOT_CREDENTIALS_LOADED"]

    def write(*pairs):
        with open(s.credentials_path, "w") as file:
            file.write(credentials_file(*pairs))

    said(s, "audit", "level", "none")
    s.process.send_signal(signal.SIGHUP)
    eventually(lambda: "loaded the root user's access keys" in s.log())
    assert loads() == []
    write(NEW, old)
    s.process.send_signal(signal.SIGHUP)
    assert eventually(loads) == [f"access_key={NEW[0]} previous={old[0]}"]
    write(NEW)
    s.restart()
    eventually(lambda: loads()[1:] == [f"access_key={NEW[0]}"])


def test_an_admin_request_is_logged_with_its_bucket(make_server):
    s = make_server()
    s.client().create_bucket(Bucket="people")
    said(s, "audit", "level", "all")
    said(s, "erase", "s3://people", "--subject", "person=17", "--dry-run")
    eventually(lambda: any(e["operation"].startswith("AdminErase") for e in entries(s, "--bucket", "people")))


def test_a_folder_does_not_stand_for_its_buckets_whole_policy(server, s3, bucket, tmp):
    said(server, "policy", "apply", policy(tmp, bucket, *(
        {"name": name, "prefix": f"{name}/", "retention": {"maximum": "30d"}} for name in ("gate", "yard"))))
    for target in f"s3://{bucket}/gate/", f"{bucket}/gate":
        refused = said(server, "policy", "rm", target, check=False)
        assert refused.returncode == 2 and "whole policy" in refused.stderr
        assert "yard/" in said(server, "policy", "show", bucket).stdout
    said(server, "policy", "rm", f"s3://{bucket}/")
    assert "yard/" not in said(server, "policy", "show", bucket, check=False).stdout
