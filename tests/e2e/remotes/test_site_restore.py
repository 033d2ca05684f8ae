"""Goal: a site that was restored fetches the users, keys and settings that it has lost,
and raises an alarm for as long as it cannot. No bucket loses its protection by that.

Method: three sites, so that the group is full, each behind a line that can go down.
"""
import json

from rig.access.revoking import DENIED, add_user, answer, keys_of
from rig.remotes.link_ends import restore
from rig.storage.mistakes import alarms
from rig.server import run_godwit
from rig.remotes.site_group import Site, settle, wait_until_synced
from rig.access.users import KEYS, code
from rig.util import eventually


def test_a_restored_site_catches_up_or_says_that_it_cannot(make_server, tmp_path):
    p, q, r = sites = [Site(make_server()) for _ in range(3)]
    backup = str(tmp_path / "backup")
    p.s3.create_bucket(Bucket="shared")
    p.cli("user", "add", "alice", "--access-key", KEYS["alice"][0],
          "--secret-key", KEYS["alice"][1])
    q.join(p)
    settle(p, q)
    r.join(p)
    settle(*sites)
    q.cli("catalogue", "backup", "--output", backup)
    p.s3.put_bucket_lifecycle_configuration(Bucket="shared", LifecycleConfiguration={
        "Rules": [{"ID": "later", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 9}}]})
    p.cli("user", "rm", "alice")
    r.cli("user", "add", "bob")
    p.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    latest = settle(*sites)

    q.server.stop()
    # The restore keeps this bucket, but must not create it anew for the whole group.
    p.s3.delete_bucket(Bucket="locked")
    del latest["s3://locked"]
    done = run_godwit("catalogue", "restore", "--data", q.server.data, "--from", backup, "--force")
    assert done.returncode == 0, done
    p.line.down = r.line.down = True
    q.server.start()
    eventually(lambda: "site-behind" in alarms(q.server), what="the alarm")

    p.line.down = r.line.down = False
    wait_until_synced(*sites)
    assert [site.content() for site in sites] == [latest] * 3
    assert code(q.server.client(*KEYS["alice"]).list_buckets) == "InvalidAccessKeyId"
    assert q.s3.get_bucket_lifecycle_configuration(Bucket="shared")["Rules"][0]["ID"] == "later"
    eventually(lambda: "site-behind" not in alarms(q.server), timeout=120, what="the alarm's end")
    for site in sites:
        site.line.close()


def test_buckets_that_only_one_state_has_keep_their_denies(make_server, tmp_path):
    def create(bucket):
        p.s3.create_bucket(Bucket=bucket)
        p.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": {
            "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/secret"}}))

    def has_caught_up():
        return (any("not empty here" in site["trouble"] for site in q.sites()) and
                "later" in [bucket["Name"] for bucket in q.s3.list_buckets()["Buckets"]])

    p, q = sites = [Site(make_server()) for _ in range(2)]
    add_user(p.server, "/ann")
    create("gone")
    q.join(p)
    wait_until_synced(*sites)
    version = p.s3.put_object(Bucket="gone", Key="secret")["VersionId"]
    wait_until_synced(*sites)
    q.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    p.s3.delete_object(Bucket="gone", Key="secret", VersionId=version)
    create("later")
    wait_until_synced(*sites)
    p.s3.delete_bucket(Bucket="gone")
    wait_until_synced(*sites)

    restore(q.server, tmp_path / "backup")
    eventually(has_caught_up, timeout=120, every=0.2)
    assert answer(q.server, keys_of("ann"), bucket="gone/secret") == DENIED
    q.s3.delete_object(Bucket="gone", Key="secret", VersionId=version)
    wait_until_synced(*sites)
    assert [answer(site.server, keys_of("ann"), bucket="later/secret") for site in sites] == [DENIED] * 2
    assert "s3://gone" not in settle(*sites)
    for site in sites:
        site.line.close()
