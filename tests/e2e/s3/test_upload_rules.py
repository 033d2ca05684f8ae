"""Goal: a lifecycle rule decides when an unfinished upload ends, and a rule that cannot work is refused."""
import datetime

from rig.util import eventually, refused


def put_rule(s3, bucket, **rule):
    s3.put_bucket_lifecycle_configuration(
        Bucket=bucket, LifecycleConfiguration={"Rules": [{"ID": "rule", "Status": "Enabled", **rule}]})


def test_a_rule_wins_over_the_servers_default(make_server):
    s3 = make_server("--upload-expiry", "100ms").client()
    s3.create_bucket(Bucket="films")
    put_rule(s3, "films", Filter={"Prefix": "slow/"}, AbortIncompleteMultipartUpload={"DaysAfterInitiation": 30})

    def uploads():
        return s3.list_multipart_uploads(Bucket="films").get("Uploads", [])

    told = s3.create_multipart_upload(Bucket="films", Key="slow/a")
    s3.create_multipart_upload(Bucket="films", Key="younger")
    eventually(lambda: "younger" not in [upload["Key"] for upload in uploads()])
    [kept] = uploads()
    assert told["AbortRuleId"] == "rule"
    assert datetime.timedelta(days=30) <= told["AbortDate"] - kept["Initiated"] <= datetime.timedelta(days=31)
    s3.delete_bucket_lifecycle(Bucket="films")
    eventually(lambda: not uploads())


def test_a_rule_demands_no_more_tags_than_an_object_has(s3, bucket):
    tags = [{"Key": f"k{i}", "Value": "v"} for i in range(11)]
    put_rule(s3, bucket, Filter={"And": {"Tags": tags[:10]}}, Expiration={"Days": 1})
    with refused(400, "InvalidRequest"):
        put_rule(s3, bucket, Filter={"And": {"Tags": tags}}, Expiration={"Days": 1})
