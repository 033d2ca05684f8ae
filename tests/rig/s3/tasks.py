"""Configures the tasks of buckets. Each function returns "OK" or the error's code."""
from rig.access.people import arn
from rig.access.users import code


def link(caller, bucket, remote, to=None, prefix=""):
    return code(caller.s3.put_bucket_replication, Bucket=bucket, ReplicationConfiguration={
        "Role": "", "Rules": [{
            "ID": "r", "Priority": 1, "Status": "Enabled", "Filter": {"Prefix": prefix},
            "DeleteMarkerReplication": {"Status": "Enabled"},
            "Destination": {"Bucket": f"arn:aws:s3:{remote}::{to or bucket}"}}]})


def notify(caller, bucket, target):
    return code(caller.s3.put_bucket_notification_configuration, Bucket=bucket,
                NotificationConfiguration={"QueueConfigurations": [{
                    "QueueArn": f"arn:aws:sqs:::{target}", "Events": ["s3:ObjectCreated:*"]}]})


def log(caller, bucket, to, prefix):
    return code(caller.s3.put_bucket_logging, Bucket=bucket, BucketLoggingStatus={
        "LoggingEnabled": {"TargetBucket": to, "TargetPrefix": prefix}})


def inventory(caller, bucket, to):
    return code(caller.s3.put_bucket_inventory_configuration, Bucket=bucket, Id="all",
                InventoryConfiguration={
                    "Id": "all", "IsEnabled": True, "IncludedObjectVersions": "Current",
                    "Schedule": {"Frequency": "Daily"}, "Destination": {
                        "S3BucketDestination": {"Bucket": arn(to), "Format": "CSV"}}})
