"""The one list of what Godwit answers otherwise than MinIO under the name `minio`. The table in
docs/reference/MINIO.md is written from it, by tests/reference.py.

A pattern has the form of a line of answers.differences: "CALLER REQUEST: FACT: MINIO -> GODWIT". A star matches any text.

A difference is mended only under that name. It stays if MinIO's answer would open what is private, hide what is there,
or begin to delete what is ignored today.
"""
import dataclasses
import re

AWS = "as in AWS"
PRIVATE = "MinIO's answer would open what is private"
LACKING = "Godwit lacks it"


@dataclasses.dataclass
class Difference:
    request: str
    minio: str
    godwit: str
    reason: str
    patterns: str  # one on each line


DIFFERENCES = [
    Difference("a key with a leading slash", "loses the slash", "keeps it, so `/a` and `a` are two objects", AWS, """
        root gets it without the slash: answer: 200 -> 404 NoSuchKey"""),
    Difference("a key with `//` or `/./`; CORS rules; a repeated completion of an upload; a backward range; "
               "deleting unset replication rules", "fails", "succeeds", AWS, """
        root puts two slashes: answer: 400 XMinioInvalidObjectName -> 200
        root puts a dot: answer: 400 XMinioInvalidResourceName -> 200
        root sets CORS rules: answer: 501 NotImplemented -> 200
        root deletes cors of first: answer: 501 NotImplemented -> 204
        root deletes replication of first: answer: 404 XMinioAdminRemoteTargetNotFoundError -> 204
        root completes it again: answer: 404 NoSuchUpload -> 200
        root *s a bad range: answer: 416* -> 200
        root gets two slashes: answer: unsent -> 200
        root gets a dot: answer: unsent -> 200
        root gets CORS rules: answer: unsent -> 200"""),
    Difference("`mc mb` of your own bucket", "fails", "succeeds in the region us-east-1", AWS, """
        root makes it again: answer: 409 BucketAlreadyOwnedByYou -> 200"""),
    Difference("`--noncurrent-expire-newer` without days", "expires surplus versions at once",
               "adds `--noncurrent-expire-days 1`", "AWS's rules need days", """
        root gets a number of versions: member Rule/NoncurrentVersionExpiration/NoncurrentDays: none -> 1"""),
    Difference("DeleteBucket with `x-minio-force-delete`", "deletes the objects too", "409; `mc rb --force` works",
               "an ignored header must not begin to delete", """
        root deletes a bucket by force: answer: 204 -> 409 BucketNotEmpty"""),
    Difference("an upload with `If-Match` to a missing key", "succeeds", "404", "conditions hold", """
        root puts If-Match of a missing key: answer: 200 -> 404 NoSuchKey
        root gets If-Match of a missing key: answer: 200 -> unsent"""),
    Difference("deleting a missing key in a versioned bucket", "does nothing", "adds a delete marker", AWS, """
        root deletes a key that never was: header x-amz-delete-marker: none -> true
        root deletes a key that never was: header x-amz-version-id: none -> present"""),
    Difference("a public link with `response-*`", "sets any header",
               "400, except for the disposition `attachment` and the type `application/octet-stream`",
               "a link could turn an upload into a web page", """
        anonymous asks for cache-control=no-cache: answer: 200 -> 400 InvalidRequest
        anonymous asks for content-disposition=inline: answer: 200 -> 400 InvalidRequest
        anonymous asks for content-type=text/html: answer: 200 -> 400 InvalidRequest"""),
    Difference("a missing bucket", "403 without rights; some settings seem unset", "404 NoSuchBucket", AWS, """
        anonymous *s /absent/a: answer: 403* -> 404*
        * HEADs /absent: answer: 403 -> 404
        * GETs /absent?location: answer: 403 AccessDenied -> 404 NoSuchBucket
        root gets object-lock of absent: answer: 404 ObjectLockConfigurationNotFoundError -> 404 NoSuchBucket
        root gets tagging of absent: answer: 404 NoSuchTagSet -> 404 NoSuchBucket
        root deletes tagging of absent: answer: 204 -> 404 NoSuchBucket"""),
    Difference("a web page's request", "allows its origin, with credentials; a preflight gets 204",
               "allows `*`, so **`withCredentials` fails** unless the bucket has CORS rules; a preflight gets 200", PRIVATE, """
        *: header access-control-allow-origin: https://app.example -> any
        *: header access-control-allow-credentials: true -> none
        anonymous asks before *: answer: 204 -> 200"""),
    Difference("an anonymous upload by a form", "400", "succeeds if the policy allows it", AWS, """
        anonymous posts a form: answer: 400 AuthorizationQueryParametersError -> 204"""),
    Difference("reading an object", "adds `X-Content-Type-Options: nosniff`, and drops an invalid `Expires`",
               "sends the stored headers", "browsers would refuse scripts that have no type", """
        *: header x-content-type-options: nosniff -> none
        root gets an odd Expires: header expires: none -> 0"""),
    Difference("a copy of a multipart object", "gets a new ETag", "keeps the ETag", "it shares the stored data", """
        root copies an object of parts: header etag: * -> "*-2"
        root copies an object of parts: member ETag: * -> "*-2\""""),
    Difference("a listing of uploads with a prefix", "finds an upload only by its whole key", "takes any prefix",
               "MinIO's answer hides uploads that use space", """
        root lists uploads with 'prefix=fi': member Upload/*: none -> *"""),
    Difference("DeleteObjects without a checksum", "500", "400", "clients repeat a request after a 500", """
        root deletes without an MD5: answer: 500 InternalError -> 400 InvalidRequest"""),
    Difference("GetBucketPolicyStatus", "`TRUE` or `FALSE`", "`true` or `false`", "boto3 reads `TRUE` as false", """
        root gets policyStatus of first: member IsPublic: FALSE -> false"""),
    Difference("a user reads its own entry, or a service account its user's keys or policy", "succeeds",
               "403, or an entry without that policy", PRIVATE, """
        user reads the user: answer: 200 -> 403 AccessDenied
        service lists service accounts: answer: 200 -> 403 AccessDenied
        * reads the service account: member policy: present -> none
        root reads a key: member policy: present -> none"""),
    Difference("`accountinfo`; rules for MinIO's own events, such as `s3:Replication:*`",
               "succeeds", "is refused", LACKING, """
        * reads the account: answer: 200 -> 501 NotImplemented
        root subscribes to replication: answer: 200 -> 400 InvalidArgument"""),
    Difference("a user's, group's or policy's name beyond letters, digits and `_+=,.@-`, or differing only in case; "
               "an eleventh group; a policy above 20 KiB with its translation; sessions above 12 hours; compressed snowball archives",
               "succeeds", "is refused", LACKING, """
        root adds a policy with a colon: answer: 200 -> 400 InvalidArgument
        root names a group *: answer: 200 -> 4*
        root joins an eleventh group: answer: 200 -> 4*
        root adds a large policy: answer: 200 -> 4*
        user assumes a role for a day: answer: 200 -> 400*
        root puts a compressed archive: answer: 200 -> 4*"""),
    Difference("a key with its own policy changes users; unsigned `x-amz-` headers except ACLs", "succeeds", "AccessDenied", PRIVATE, """
        service adds a user by its own policy: answer: 200 -> 403 AccessDenied
        root links to an upload with unsigned tags: answer: 200 -> 400 AccessDenied"""),
    Difference("a webhook", "hears of reads, and of new tags as `s3:ObjectCreated:*`",
               "hears of no reads, and of tags only as `s3:ObjectTagging:*`", "the events are AWS's", """
        webhook hears a read: answer: 1 messages -> 0 messages
        webhook hears new tags: answer: 1 messages -> 0 messages"""),
    Difference("details of answers and events", "has members of its own, such as `x-minio-deployment-id`",
               "has AWS's, such as checksums and owners", "clients verify data by those checksums", """
        webhook hears *: member Records/responseElements/x-minio-*: present -> none
        webhook hears a deletion: member Records/responseElements/content-length: 0 -> none
        root lists V2 with 'metadata=true': member Contents/Internal/*: * -> none
        root gets *: member AccessControlList/Grant/Grantee/Type: CanonicalUser -> none
        root deletes one twice: member Deleted/Key: crc -> crc,crc
        root deletes an unknown version: header x-amz-version-id: none -> present
        *: header x-amz-checksum-crc64nvme: none -> *
        *: header x-amz-checksum-type: none -> FULL_OBJECT
        *: header x-amz-bucket-region: none -> present
        *: header x-amz-transition-default-minimum-object-size: none -> present
        *: header access-control-allow-methods: none -> *
        *: member *Checksum*: none -> *
        *: member */ID: none -> present
        *: member */DisplayName: none -> present
        *: member Upload/StorageClass: none -> STANDARD
        *: member NextVersionIdMarker: none -> present
        *: member QueueConfiguration/Id: none -> present
        *: member AssumeRoleResult/AssumedRoleUser/*: none -> present
        * reads *: member accessKey: none -> *
        * reads *: member userProvider: none -> builtin
        * reads *: member userType: none -> Service Account"""),
]


def matches(pattern, line):
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), line)


def judge(found):
    """Returns the lines of @found that are not listed, and the patterns that match none."""
    patterns = [line.strip() for entry in DIFFERENCES for line in entry.patterns.strip().splitlines()]
    return ([line for line in found if not any(matches(pattern, line) for pattern in patterns)],
            [pattern for pattern in patterns if not any(matches(pattern, line) for line in found)])


def table():
    rows = [("request", "MinIO", "Godwit", "why"), *(dataclasses.astuple(entry)[:4] for entry in DIFFERENCES)]
    lines = [f"| {' | '.join(row)} |\n" for row in rows]
    return "".join([lines[0], "|---|---|---|---|\n", *lines[1:]])
