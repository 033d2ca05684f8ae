"""Goal: a lifecycle rule decides when an unfinished upload ends, and a rule that cannot work is refused."""
import datetime

from rig.util import eventually, refused
from rig.year import Year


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


def test_the_age_of_an_upload_counts_from_its_last_part(tmp):
    year = Year(tmp)

    def put_part(key, number):
        assert year.request("PUT", "films", key, query={"uploadId": ids[key], "partNumber": str(number)}, body=b"x").status == 200

    def uploads():
        return [e.findtext("Key") for e in year.request("GET", "films", query={"uploads": ""}).xml.iter("Upload")]

    try:
        year.go_to(0)
        year.request("PUT", "films")
        ids = {key: year.request("POST", "films", key, query={"uploads": ""}).xml.findtext("UploadId") for key in ("busy", "idle")}
        for key in ids:
            put_part(key, 2)
        year.go_to(5)
        put_part("busy", 1)
        year.go_to(10)
        eventually(lambda: "idle" not in uploads())
        assert uploads() == ["busy"]
        year.go_to(13)
        eventually(lambda: not uploads())
    finally:
        year.server.close()


def test_a_rule_demands_no_more_tags_than_an_object_has(s3, bucket):
    tags = [{"Key": f"k{i}", "Value": "v"} for i in range(11)]
    put_rule(s3, bucket, Filter={"And": {"Tags": tags[:10]}}, Expiration={"Days": 1})
    with refused(400, "InvalidRequest"):
        put_rule(s3, bucket, Filter={"And": {"Tags": tags}}, Expiration={"Days": 1})
