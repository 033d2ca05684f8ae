"""Every way to cause each effect of S3, according to docs/reference/ACCESS.md.

WAYS maps a name to a function that prepares a request on a stage (effect_stage.py). A way
lists its effects: each is an action with the values of all keys that describe it. A way
that is called "stray" sends something that its operation ignores.
"""
import base64
import hashlib
import io
import tarfile
import time
from dataclasses import dataclass, field
from typing import Callable, NamedTuple
from urllib.parse import quote

from rig.access.access_calls import PLAIN, xml
from rig.s3.s3http import checksum
from rig.setups import REGION

DAY = 86400
# The second bucket has a default retention and a default master key.
BUCKET, DEFAULTS = "plain", "defaults"
SSE = "x-amz-server-side-encryption"
ALL_USERS = 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'
SIGNERS = 'uri="http://acs.amazonaws.com/groups/global/AuthenticatedUsers"'
GRANTS = ["read", "write", "read-acp", "write-acp", "full-control"]


class Near(NamedTuple):
    """A number, or a date in seconds, that is known only within @slack."""
    value: int
    slack: int
    kind: str = "Numeric"


class Effect(NamedTuple):
    action: str
    values: dict = {}
    implied: dict = {}  # the effect is judged both without and with these


@dataclass
class Way:
    method: str
    path: str
    effects: list[Effect]
    query: dict | list = field(default_factory=dict)
    headers: dict = field(default_factory=dict)
    body: str | bytes = b""
    fails: bool = False  # after the decision, so that it changes nothing
    form: dict | None = None  # the fields of a POST form
    delivery: dict | None = None  # the members of a device's item


WAYS: dict[str, Callable] = {}


def ways(*names):
    def register(make):
        WAYS.update({name: lambda s, name=name: make(s, name) for name in names})
    return register


def does(action, values={}, implied={}):
    return Effect("s3:" + action, values, implied)


def keys_of(headers):
    return {"s3:" + name: value for name, value in headers.items()}


def iso(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def tag_set(name="TagSet", **tags):
    return xml(name, *(xml("Tag", Key=key, Value=value) for key, value in tags.items()))


def retained(days):
    """A date, and the values of a retention until then."""
    until = int(time.time() + (days + 0.5) * DAY)
    return iso(until), {
        "s3:object-lock-mode": "GOVERNANCE",
        "s3:object-lock-retain-until-date": Near(until, 1, "Date"),
        "s3:object-lock-remaining-retention-days": str(days)}


def by_key(name):
    return {f"s3:{SSE}": "aws:kms", f"s3:{SSE}-aws-kms-key-id": f"arn:aws:kms:::key/{name}"}


CREATES, PREPARES = ({"s3:ObjectCreationOperation": value} for value in ("true", "false"))
RED = {"s3:ExistingObjectTag/colour": "red"}
NEW_TAGS = {"s3:RequestObjectTag/colour": "blue", "s3:RequestObjectTag/size": "9",
            "s3:RequestObjectTagKeys": ["colour", "size"]}
LISTING = {"prefix": "a/", "delimiter": "/", "max-keys": "7"}

# ---- Buckets ----

SETTINGS = {
    **{name: row for name, row in PLAIN.items() if name not in (
        "PutBucketInventoryConfiguration", "FindObjects", "Calendar", "ListMultipartUploads",
        "ListArrivals", "GetLivePieces", "ResealReplicas")},
    **{verb + name: (method, sub, verb + name, "<Malformed/>" * (verb == "Put"))
       for name, sub in [("BucketPolicy", "policy"), ("BucketWebsite", "website")]
       for verb, method in [("Put", "PUT"), ("Delete", "DELETE")]},
    "DeletePublicAccessBlock": ("DELETE", "publicAccessBlock", "PutBucketPublicAccessBlock"),
    "DeleteOwnership": ("DELETE", "ownershipControls", "PutBucketOwnershipControls"),
    "GetBucketAbac": ("GET", "abac", "GetBucketAbac"),
    **{verb + noun: (method, {sub: "", "id": "i"}, f"{verb}{noun}Configuration")
       for sub, noun in [("analytics", "Analytics"), ("metrics", "Metrics"),
                         ("intelligent-tiering", "IntelligentTiering")]
       for verb, method in [("Get", "GET"), ("Put", "DELETE")]}}


@ways(*(f"{name}, stray listing" for name in SETTINGS))
def setting(s, name):
    method, query, action, *body = SETTINGS[name.split(",")[0]]
    query = query if isinstance(query, dict) else {query: ""} if query else {}
    return Way(method, f"/{BUCKET}", [does(action)], {**query, **LISTING}, body="".join(body),
               fails=True)


LISTINGS = {
    "list": ({}, "ListBucket", LISTING),
    "list, version 2": ({"list-type": "2"}, "ListBucket", LISTING),
    "list versions": ({"versions": ""}, "ListBucketVersions", LISTING),
    "list uploads, stray max-keys": ({"uploads": ""}, "ListBucketMultipartUploads",
                                     ["prefix", "delimiter"]),
    "search, stray delimiter": ({"query": "size > 0"}, "ListBucket", ["prefix", "max-keys"]),
    "calendar, stray delimiter": ({"calendar": ""}, "ListBucketVersions", ["prefix"])}


@ways(*LISTINGS)
def listing(s, name):
    query, action, obeyed = LISTINGS[name]
    return Way("GET", f"/{BUCKET}", [does(action, {f"s3:{p}": LISTING[p] for p in obeyed})],
               {**query, **LISTING})


@ways("list buckets, stray prefix")
def list_buckets(s, name):
    return Way("GET", "/", [does("ListAllMyBuckets")], {"prefix": "p"})


def acls(s):
    """The headers of each ACL."""
    return {"canned": {"x-amz-acl": "public-read"},
            "grants": {f"x-amz-grant-{p}": f'id="{s.friend}"' for p in GRANTS},
            "public grant": {"x-amz-grant-read": SIGNERS}}


ACLS = ["canned", "grants", "public grant"]


@ways(*(f"new bucket, {acl}" for acl in ACLS))
def new_bucket(s, name):
    headers = acls(s)[name.split(", ")[1]]
    headers["x-amz-object-ownership"] = "BucketOwnerPreferred"
    values = {**keys_of(headers), "s3:LocationConstraint": REGION,
              "aws:RequestTag/team": "a", "aws:TagKeys": ["team"]}
    s.as_root("DELETE", "/spare", check=False)
    return Way("PUT", "/spare", [does(action, values) for action in (
        "CreateBucket", "PutBucketAcl", "PutBucketOwnershipControls", "TagResource")], {}, headers,
        xml("CreateBucketConfiguration", xml("LocationConstraint", REGION),
            tag_set("Tags", team="a")))


@ways("ownership in a body")
def ownership(s, name):
    return Way("PUT", f"/{BUCKET}", [does("PutBucketOwnershipControls", {
        "s3:x-amz-object-ownership": "ObjectWriter"})], {"ownershipControls": ""},
        body=xml("OwnershipControls", xml("Rule", ObjectOwnership="ObjectWriter")))


@ways("ListTagsForResource", "TagResource", "UntagResource")
def control(s, name):
    method, query, body, values = {
        "L": ("GET", [], "", {}),
        "T": ("POST", [], xml("TagResourceRequest", tag_set("Tags", team="a", site="b")), {
            "aws:RequestTag/team": "a", "aws:TagKeys": ["team", "site"]}),
        "U": ("DELETE", [("tagKeys", "site"), ("tagKeys", "x")], "",
              {"aws:TagKeys": ["site", "x"]})}[name[0]]
    return Way(method, "/v20180820/tags/" + quote(f"arn:aws:s3:::{BUCKET}", safe=""),
               [does(name, values)], query, {"x-amz-account-id": s.account}, body)


@ways("inventory")
def inventory(s, name):
    body = xml("InventoryConfiguration",
               xml("Destination", xml("S3BucketDestination", Format="CSV",
                                      Bucket=f"arn:aws:s3:::{BUCKET}")),
               xml("OptionalFields", xml("Field", "Size"), xml("Field", "ETag")),
               xml("Schedule", Frequency="Weekly"),
               IsEnabled="false", Id="i", IncludedObjectVersions="Current")
    return Way("PUT", f"/{BUCKET}", [does("PutInventoryConfiguration", {
        "s3:InventoryAccessibleOptionalFields": ["Size", "ETag"]})], {"inventory": "", "id": "i"},
        body=body)


# ---- Objects that exist ----

def on_object(s, name, method, action, sub, values={}, implied={}, **more):
    path, version, _ = s.new_object()
    query = {sub: ""} if sub else {}
    if "version" in name:
        query["versionId"], values = version, {**values, "s3:versionid": version}
        if not action.endswith(("Retention", "LegalHold")):
            action = action.replace("Object", "ObjectVersion")
    return Way(method, path, [does(action, values, implied)], query, **more)


def of_both(*names):
    return [name + end for name in names for end in ("", ", version")]


READS = {
    "get, stray conditions": ("GET", "GetObject", "", RED),
    "head": ("HEAD", "GetObject", "", RED),
    "get attributes": ("GET", "GetObjectAttributes", "attributes", RED),
    "get ACL": ("GET", "GetObjectAcl", "acl", RED),
    "get tags": ("GET", "GetObjectTagging", "tagging", RED),
    "delete tags": ("DELETE", "DeleteObjectTagging", "tagging", RED),
    "get retention": ("GET", "GetObjectRetention", "retention", {}),
    "get hold": ("GET", "GetObjectLegalHold", "legal-hold", {})}


@ways(*of_both(*READS))
def read(s, name):
    return on_object(s, name, *READS[name.removesuffix(", version")],
                     fails="retention" in name or "hold" in name,
                     headers={"x-amz-object-attributes": "ETag", "x-amz-acl": "private",
                              **({} if name.startswith("delete") else {"If-None-Match": '"other"'})})


@ways("restore")
def restore(s, name):
    return on_object(s, name, "POST", "RestoreObject", "restore", body="<Malformed/>", fails=True)


@ways(*of_both("put tags, stray header"))
def put_tags(s, name):
    return on_object(s, name, "PUT", "PutObjectTagging", "tagging", {**RED, **NEW_TAGS},
                     headers={"x-amz-tagging": "colour=green"},
                     body=xml("Tagging", tag_set(colour="blue", size="9")))


@ways(*(f"{what} ACL, {acl}" for what in ("bucket", "object", "version")
        for acl in ACLS + ["body"]))
def put_acl(s, name):
    def grant(kind, grantee, permission):
        return xml("Grant", '<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" '
                            f'xsi:type="{kind}">{grantee}</Grantee>', Permission=permission)

    headers = acls(s).get(name.split(", ")[1], {})
    implied = {} if headers else {
        "s3:x-amz-acl": "public-read", "s3:x-amz-grant-read": ALL_USERS,
        "s3:x-amz-grant-write-acp": f'id="{s.friend}"'}
    body = "" if headers else xml("AccessControlPolicy", xml("Owner", ID=s.owner), xml(
        "AccessControlList", grant("CanonicalUser", xml("ID", s.owner), "FULL_CONTROL"),
        grant("CanonicalUser", xml("ID", s.friend), "WRITE_ACP"),
        grant("Group", xml("URI", ALL_USERS[5:-1]), "READ")))
    if name.startswith("bucket"):
        return Way("PUT", f"/{BUCKET}", [does("PutBucketAcl", keys_of(headers), implied)],
                   {"acl": ""}, headers, body)
    return on_object(s, name, "PUT", "PutObjectAcl", "acl", {**RED, **keys_of(headers)}, implied,
                     headers=headers, body=body)


@ways(*of_both("retention in a body, stray headers"))
def put_retention(s, name):
    until, values = retained(30)
    return on_object(s, name, "PUT", "PutObjectRetention", "retention", values,
                     headers={"x-amz-object-lock-mode": "COMPLIANCE",
                              "x-amz-object-lock-retain-until-date": retained(1)[0]},
                     body=xml("Retention", Mode="GOVERNANCE", RetainUntilDate=until))


@ways(*of_both("hold in a body, stray header"))
def put_hold(s, name):
    return on_object(s, name, "PUT", "PutObjectLegalHold", "legal-hold",
                     {"s3:object-lock-legal-hold": "OFF"}, body=xml("LegalHold", Status="OFF"),
                     headers={"x-amz-object-lock-legal-hold": "ON"})


@ways(*of_both("delete", "delete in a batch, stray version"))
def delete(s, name):
    path, version, etag = s.new_object()
    named = {"VersionId": version} if name.endswith(", version") else {}
    values = {"s3:if-match": etag, **{"s3:versionid": v for v in named.values()}}
    effects = [does("DeleteObjectVersion", values), does("BypassGovernanceRetention", values)
               ] if named else [does("DeleteObject", values)]
    headers = {"x-amz-bypass-governance-retention": "true"} if named else {}
    if "batch" not in name:
        return Way("DELETE", path, effects, {"versionId": version} if named else {},
                   {**headers, "If-Match": etag})
    body = xml("Delete", xml("Object", Key=path.split("/", 2)[2], ETag=etag, **named))
    return Way("POST", f"/{BUCKET}", effects, {"delete": "", "versionId": "null"},
               {**headers, "x-amz-checksum-crc32": checksum("crc32", body.encode())}, body)


@ways(*(f"replica's {change}" for change in ("hold", "retention", "tags", "remove")))
def replica(s, name):
    change, (_, lock) = name.split()[1], retained(30)
    version = {"s3:versionid": "0000000000000005"}
    until = lock["s3:object-lock-retain-until-date"].value * 1000
    query, effects = {
        "hold": ({"on": "1"}, [does("PutObjectLegalHold", {
            "s3:object-lock-legal-hold": "ON", **version})]),
        "retention": ({"mode": "GOVERNANCE", "until": str(until)},
                      [does("PutObjectRetention", {**lock, **version})]),
        "tags": ({}, [does("ReplicateTags")]),
        "remove": ({}, [does("ReplicateDelete"), does("DeleteObjectVersion", version)])}[change]
    return Way("POST", s.new_path(), [does("ReplicateObject"), *effects],
               {"godwit-replica": change, "stamp": "1", "versionId": "null", **query},
               {"x-amz-godwit-replica": "1/5/1",
                "x-amz-godwit-version-id": version["s3:versionid"]})


# ---- New objects ----

def wishes(s):
    """What an upload can ask for. Name: its headers, its values, and the
    actions that it needs besides."""
    until, lock = retained(30)
    secret = b"k" * 32
    own = {"x-amz-storage-class": "STANDARD_IA", "x-amz-meta-colour": "green",
           "x-amz-website-redirect-location": "/other"}
    return {
        "nothing": ({}, {}, []),
        "defaults": ({}, {}, []),
        **{name: (headers, keys_of(headers), ["PutObjectAcl"])
           for name, headers in acls(s).items()},
        "class": ({**own, "x-amz-acl": "private"}, keys_of({**own, "x-amz-acl": "private"}),
                  ["PutObjectAcl"]),
        "tags": ({"x-amz-tagging": "colour=blue&size=9"}, NEW_TAGS, ["PutObjectTagging"]),
        "lock": ({"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-legal-hold": "ON",
                  "x-amz-object-lock-retain-until-date": until},
                 {**lock, "s3:object-lock-legal-hold": "ON"},
                 ["PutObjectRetention", "PutObjectLegalHold"]),
        "AES256": ({SSE: "AES256"}, {f"s3:{SSE}": "AES256"}, []),
        "alias": ({SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "alias/chosen"}, by_key("chosen"), []),
        "unnamed key": ({SSE: "aws:kms"}, {f"s3:{SSE}": "aws:kms"}, []),
        "own key": ({f"{SSE}-customer-algorithm": "AES256",
                     f"{SSE}-customer-key": base64.b64encode(secret).decode(),
                     f"{SSE}-customer-key-MD5":
                         base64.b64encode(hashlib.md5(secret).digest()).decode()},
                    {f"s3:{SSE}-customer-algorithm": "AES256"}, [])}


WISHES = ["nothing", "defaults", *ACLS, "class", "tags", "lock", "AES256", "alias",
          "unnamed key", "own key"]


def each_wish(*names):
    return [f"{name}: {wish}" for name in names for wish in WISHES]


def upload(s, name, method, more, carries=True):
    """@more: the values that do not come from the wish."""
    wish = name.split(": ")[1]
    headers, values, besides = wishes(s)[wish]
    values = {**values, **more}
    effects = [does("PutObject", values)]
    for action in besides * carries:
        incidental = wish == "class" or action == "PutObjectTagging"
        effects.append(does(action, {**values, **{"godwit:incidental": "true"}} if incidental
                            else values))
    return Way(method, s.new_path(DEFAULTS if wish == "defaults" else BUCKET), effects,
               headers=headers)


@ways(*each_wish("put, stray directive and version"))
def put(s, name):
    way = upload(s, name, "PUT", {**CREATES, "s3:if-none-match": "*"})
    way.headers.update({"If-None-Match": "*", "x-amz-metadata-directive": "REPLACE"})
    way.query = {"versionId": "null"}
    return way


@ways("get with another header", "put with another header")
def other_header(s, name):
    headers = {"x-amz-colour": "grey"}
    if name.startswith("get"):
        return on_object(s, name, "GET", "GetObject", "", {**RED, **keys_of(headers)},
                         headers=headers)
    return Way("PUT", s.new_path(), [does("PutObject", {**CREATES, **keys_of(headers)})],
               headers=headers)


@ways("put over an ETag")
def put_over(s, name):
    path, _, etag = s.new_object()
    return Way("PUT", path, [does("PutObject", {**CREATES, "s3:if-match": etag})],
               headers={"If-Match": etag})


@ways(*(f"replica: {wish}" for wish in ("AES256", "alias", "own key")))
def put_replica(s, name):
    way = upload(s, name, "PUT", CREATES)
    way.headers["x-amz-godwit-replica"] = f"1/{s.sequence}/1"
    way.effects.append(does("ReplicateObject", way.effects[0].values))
    return way


@ways(*each_wish("form"))
def form(s, name):
    way = upload(s, name, "POST", CREATES)
    _, bucket, key = way.path.split("/", 2)
    way.form = {"key": key, **way.headers}
    if "x-amz-acl" in way.form:
        way.form["acl"] = way.form.pop("x-amz-acl")
    if way.form.pop("x-amz-tagging", None):
        way.form["tagging"] = xml("Tagging", tag_set(colour="blue", size="9"))
    way.path, way.headers = "/" + bucket, {}
    return way


@ways(*each_wish("archive"))
def archive(s, name):
    """The archive itself is judged too, so its file differs only by what it does not get."""
    way, data = upload(s, name, "PUT", CREATES), io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        tar.addfile(tarfile.TarInfo(f"file{s.sequence}"))
    lost = "s3:x-amz-meta-"
    way.effects += [e._replace(values={k: v for k, v in e.values.items()
                                       if not k.startswith(lost)}) for e in way.effects]
    way.headers["x-amz-meta-snowball-auto-extract"], way.body = "true", data.getvalue()
    return way


@ways("delivery: nothing", "delivery: defaults")
def delivery(s, name):
    way = upload(s, name, "POST", {**CREATES, "s3:x-amz-meta-colour": "green"})
    _, bucket, key = way.path.split("/", 2)
    way.headers["x-amz-godwit-replica"] = "1/1/1"  # stray
    way.delivery = {"bucket": bucket, "key": key, "meta": {"colour": "green"}}
    return way


def with_source(s, way, headers={}):
    """The source is named by its version, and with a needless escape."""
    path, version, _ = s.new_object(headers)
    way.headers["x-amz-copy-source"] = f"{path.replace('k', '%6B')}?versionId={version}"
    way.effects = [e._replace(values={**e.values, "s3:x-amz-copy-source": path[1:]})
                   for e in way.effects]
    way.effects.append(does("GetObjectVersion", {**RED, "s3:versionid": version}))
    return way


@ways(*each_wish("copy"))
def copy(s, name):
    way = upload(s, name, "PUT", {**CREATES, "s3:x-amz-metadata-directive": "REPLACE"})
    way.headers.update({"x-amz-metadata-directive": "REPLACE",
                        "x-amz-tagging-directive": "REPLACE"})
    return with_source(s, way)


@ways("copy that inherits, stray metadata and tags")
def inherit(s, name):
    values = {**CREATES, "s3:x-amz-meta-colour": "green", "s3:RequestObjectTag/colour": "red",
              "s3:RequestObjectTagKeys": ["colour"]}
    incidental = {"godwit:incidental": "true"}
    way = with_source(s, Way("PUT", s.new_path(), [
        does("PutObject", values), does("PutObjectTagging", {**values, **incidental})],
        headers={"x-amz-tagging": "colour=blue", "x-amz-meta-colour": "blue"}),
        {"x-amz-meta-colour": "green", SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "chosen"})
    way.effects.append(does("GetObjectVersionTagging", {**way.effects[-1].values, **incidental}))
    return way


@ways(*each_wish("begin an upload, stray condition"))
def begin(s, name):
    way = upload(s, name, "POST", PREPARES)
    way.query, way.headers["If-None-Match"] = {"uploads": ""}, "*"
    return way


@ways(*each_wish("part, stray ACL", "copied part", "completion, stray ACL"))
def parts(s, name):
    completes = name.startswith("completion")
    way = upload(s, name, "POST" if completes else "PUT",
                 {**CREATES, "s3:if-none-match": "*"} if completes else PREPARES, carries=False)
    begun = s.as_root("POST", way.path, {"uploads": ""}, way.headers).xml.findtext("UploadId")
    way.headers = {name: value for name, value in way.headers.items() if "customer" in name}
    way.query = {"uploadId": begun, "partNumber": "1"}
    if completes:
        etag = s.as_root("PUT", way.path, way.query, way.headers).headers["etag"]
        way.query, way.headers = {"uploadId": begun}, {}
        way.body = xml("CompleteMultipartUpload", xml("Part", PartNumber="1", ETag=etag))
    way.headers.update({"x-amz-acl": "bucket-owner-read", "If-None-Match": "*"})
    return with_source(s, way) if name.startswith("copied") else way


@ways("AbortMultipartUpload", "ListMultipartUploadParts")
def on_upload(s, name):
    return Way("DELETE" if name[0] == "A" else "GET", s.new_path(), [does(name)],
               {"uploadId": "0" * 32}, fails=True)
