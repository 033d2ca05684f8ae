"""For each operation of the server, a request and what the model needs to allow it.

CALLS maps an operation's name to a function that draws a Call in a world
(access_world.py). The S3 actions are those of AWS's Service Authorization Reference.
A call that changes who may do what has an effect on the model. The others are valid
but harmless, or fail after the permission check because something is missing.
"""
import json
import re
from dataclasses import dataclass, field
from typing import Callable
from urllib.parse import quote, urlencode

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from rig import ROOT
from rig.access import access_model as m
from rig.edge import edge_device
from rig.access import sealed_body
from rig.access.access_model import NO, Verdict
from rig.edge.edge_gateway import pem
from rig.s3.s3http import checksum

SECRET = "one-secret-for-every-key"
KEYS = ["pub/a", "pub/b", "ann/a", "dev/a"]
UPLOAD = "dev/upload"
CANNED = {"s3:x-amz-acl": "public-read"}
WEBSITES = "web.test"
BYSTANDER, BYSTANDERS_KEY = "bystander", "BYSTANDERKEY"
BLOCKS = ["BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"]
WEBSITE = ("<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument>"
           "</WebsiteConfiguration>")


@dataclass
class Call:
    method: str
    path: str
    judge: Callable[[m.Caller], Verdict]
    actions: list[str] = field(default_factory=list)  # those that policies can name
    query: dict = field(default_factory=dict)
    headers: dict = field(default_factory=dict)
    body: str | bytes | Callable = b""  # a function takes the caller
    service: str = "s3"
    effect: Callable | None = None  # of a success; takes the caller and the reply
    refused: Callable = lambda reply: (reply.status in (403, 405)
                                       and reply.code != "InvalidObjectState")
    by_anyone: bool = False  # the caller's credentials play no part
    may_miss: Callable = lambda caller: NO  # may it get NoSuchKey in place of a refusal?
    form_key: str | None = None  # the request is a POST form for this key


CALLS: dict[str, Callable] = {}


def operation(*names):
    def register(draw):
        CALLS.update({name: lambda w, name=name: draw(w, name) for name in names})
    return register


def every(*judges):
    """The first refusal, or else the first verdict."""
    def judge(caller):
        verdicts = [j(caller) for j in judges]
        return next((v for v in verdicts if not v), verdicts[0])
    return judge


def needs(action, *place, **more):
    return lambda caller: m.on_bucket(caller, "s3:" + action, *place, **more)


def s3(method, bucket, key, action, query="", context={}, **more):
    """@query is a dictionary, or the name of a sub-resource."""
    if isinstance(query, str):
        query = {query: ""} if query else {}
    return Call(method, f"/{bucket.name}" + (f"/{key}" if key else ""),
                needs(action, bucket, key, context), ["s3:" + action], query, **more)


def also(call, action, *place, **more):
    call.judge = every(call.judge, needs(action, *place, **more))
    call.actions.append("s3:" + action)


def sets(thing, name, value):
    return lambda caller, reply: setattr(thing, name, value)


def xml(name, *children, **leaves):
    inner = "".join(children) + "".join(xml(n, v) for n, v in leaves.items())
    return f"<{name}>{inner}</{name}>"


def document(policy):
    return json.dumps({"Version": "2012-10-17", "Statement": policy})


# ---- Buckets ----

# Operation: method, sub-resource, action, body.
PLAIN = {
    "HeadBucket": ("HEAD", "", "ListBucket"),
    "DeleteBucket": ("DELETE", "", "DeleteBucket"),  # it is never empty
    "GetBucketLocation": ("GET", "location", "GetBucketLocation"),
    "GetBucketAcl": ("GET", "acl", "GetBucketAcl"),
    "GetBucketPolicy": ("GET", "policy", "GetBucketPolicy"),
    "GetBucketPolicyStatus": ("GET", "policyStatus", "GetBucketPolicyStatus"),
    "GetPublicAccessBlock": ("GET", "publicAccessBlock", "GetBucketPublicAccessBlock"),
    "GetBucketOwnershipControls": ("GET", "ownershipControls", "GetBucketOwnershipControls"),
    "GetBucketWebsite": ("GET", "website", "GetBucketWebsite"),
    "ListMultipartUploads": ("GET", "uploads", "ListBucketMultipartUploads"),
    "Calendar": ("GET", "calendar", "ListBucketVersions"),
    "ResealReplicas": ("POST", {"godwit-reseal": "backlog"}, "ListBucketVersions"),
    "FindObjects": ("GET", {"query": "size > 0"}, "ListBucket"),
    "ListArrivals": ("GET", {"arrivals": "all"}, "ListBucket"),
    "GetLivePieces": ("GET", "live", "ListBucket"),
    "ListBucketInventoryConfigurations": ("GET", "inventory", "GetInventoryConfiguration"),
}
# Name, sub-resource, action, and the name of the deletion if there is one.
for noun, sub, right, deletion in [
        ("BucketVersioning", "versioning", "BucketVersioning", None),
        ("BucketTagging", "tagging", "BucketTagging", "BucketTagging"),
        ("BucketCors", "cors", "BucketCORS", "BucketCors"),
        ("BucketLifecycleConfiguration", "lifecycle", "LifecycleConfiguration",
         "BucketLifecycle"),
        ("BucketLogging", "logging", "BucketLogging", None),
        ("BucketNotificationConfiguration", "notification", "BucketNotification", None),
        ("BucketReplication", "replication", "ReplicationConfiguration", "BucketReplication"),
        ("BucketAccelerateConfiguration", "accelerate", "AccelerateConfiguration", None),
        ("BucketRequestPayment", "requestPayment", "BucketRequestPayment", None),
        ("BucketEncryption", "encryption", "EncryptionConfiguration", "BucketEncryption"),
        ("ObjectLockConfiguration", "object-lock", "BucketObjectLockConfiguration", None),
        ("BucketInventoryConfiguration", {"inventory": "", "id": "i"},
         "InventoryConfiguration", "BucketInventoryConfiguration")]:
    PLAIN["Get" + noun] = ("GET", sub, "Get" + right)
    PLAIN["Put" + noun] = ("PUT", sub, "Put" + right, "<Malformed/>")
    if deletion:
        PLAIN["Delete" + deletion] = ("DELETE", sub, "Put" + right)


@operation(*PLAIN)
def plain(w, name):
    method, query, action, *body = PLAIN[name]
    return s3(method, w.bucket(), None, action, query, body="".join(body))


@operation("PutBucketWebsite", "DeleteBucketWebsite")
def website_setting(w, name):
    bucket, put = w.bucket(), name.startswith("Put")
    return s3("PUT" if put else "DELETE", bucket, None, name, "website", body=WEBSITE * put,
              effect=sets(bucket, "website", put))


@operation("GetBucketAbsent", "DeleteBucketAbsent")
def absent(w, name):
    sub, noun = w.pick([("analytics", "Analytics"), ("metrics", "Metrics"),
                        ("intelligent-tiering", "IntelligentTiering")])
    method, verb = ("GET", "Get") if name == "GetBucketAbsent" else ("DELETE", "Put")
    return s3(method, w.bucket(), None, f"{verb}{noun}Configuration", {sub: "", "id": "i"})


@operation("ListObjects", "ListObjectsV2", "ListObjectVersions")
def listing(w, name):
    query = {"ListObjectsV2": {"list-type": "2"}, "ListObjectVersions": {"versions": ""}}
    prefix = w.pick([{}, {"prefix": "pub/"}, {"prefix": "dev/"}])
    return s3("GET", w.bucket(), None,
              "ListBucketVersions" if name == "ListObjectVersions" else "ListBucket",
              {**query.get(name, {}), **prefix}, {f"s3:{k}": v for k, v in prefix.items()})


@operation("ListBuckets")
def list_buckets(w, name):
    action = "s3:ListAllMyBuckets"
    return Call("GET", "/", lambda c: m.on_account(c, action, m.S3 + "*"), [action])


@operation("CreateBucket")
def create_bucket(w, name):
    action = "s3:CreateBucket"
    return Call("PUT", "/spare", lambda c: m.on_account(c, action, m.S3 + "spare"), [action],
                effect=lambda caller, reply: w.as_root("DELETE", "/spare"))


@operation("ListTagsForResource", "TagResource", "UntagResource")
def control(w, name):
    bucket = w.bucket()
    call = s3({"L": "GET", "T": "POST", "U": "DELETE"}[name[0]], bucket, None, name,
              {"tagKeys": "k"} if name[0] == "U" else "",
              headers={"x-amz-account-id": bucket.owner.id},
              body="<Malformed/>" * (name[0] == "T"))
    call.path = "/v20180820/tags/" + quote(m.S3 + bucket.name, safe="")
    return call


@operation("PutBucketPolicy", "DeleteBucketPolicy")
def bucket_policy(w, name):
    bucket = w.bucket()
    if name == "DeleteBucketPolicy":
        return s3("DELETE", bucket, None, name, "policy", effect=sets(bucket, "policy", []))
    policy = w.bucket_policy(bucket)
    call = s3("PUT", bucket, None, name, "policy", body=document(policy),
              effect=sets(bucket, "policy", policy))
    if "BlockPublicPolicy" in bucket.block and m.is_public(policy):
        call.judge = lambda caller: NO
    return call


@operation("PutPublicAccessBlock", "DeletePublicAccessBlock")
def public_access_block(w, name):
    bucket, put = w.bucket(), name.startswith("Put")
    block = frozenset(b for b in BLOCKS if put and w.chance(0.4))
    body = xml("PublicAccessBlockConfiguration", **{b: str(b in block).lower() for b in BLOCKS})
    return s3("PUT" if put else "DELETE", bucket, None, "PutBucketPublicAccessBlock",
              "publicAccessBlock", body=body * put, effect=sets(bucket, "block", block))


@operation("PutBucketOwnershipControls", "DeleteBucketOwnershipControls")
def ownership(w, name):
    bucket, put = w.bucket(), name.startswith("Put")
    value = w.pick(["ObjectWriter"] + ["BucketOwnerPreferred", "BucketOwnerEnforced"] * put)
    body = xml("OwnershipControls", xml("Rule", ObjectOwnership=value))
    return s3("PUT" if put else "DELETE", bucket, None, "PutBucketOwnershipControls",
              "ownershipControls", body=body * put, effect=sets(bucket, "ownership", value))


def grant_headers(w, acl):
    headers = {}
    for grantee, permission in acl:
        text = (f'uri="http://acs.amazonaws.com/groups/global/{grantee}"'
                if isinstance(grantee, str) else f'id="{w.canonical[grantee]}"')
        headers.setdefault("x-amz-grant-" + permission.lower().replace("_", "-"), []).append(text)
    return {name: ", ".join(texts) for name, texts in headers.items()}


def also_as_canned(call, bucket, key, acl):
    """A public grant must also be allowed as a canned ACL. These worlds test only whether there is one."""
    action = call.actions[0]
    if any(isinstance(grantee, str) for grantee, _ in acl):
        call.judge = every(call.judge, lambda c: m.on_bucket(c, action, bucket, key, CANNED))
    return call


def unless_blocked(call, bucket, acl):
    if "BlockPublicAcls" in bucket.block and any(isinstance(g, str) for g, _ in acl):
        call.judge = lambda caller: NO
    return call


@operation("PutBucketAcl")
def bucket_acl(w, name):
    bucket = w.bucket()
    acl = w.acl(bucket, "WRITE")
    call = s3("PUT", bucket, None, name, "acl", headers=grant_headers(w, acl),
              effect=sets(bucket, "acl", acl))
    return unless_blocked(also_as_canned(call, bucket, None, acl), bucket, acl)


# ---- Objects ----

def of_version(w, action, query):
    """Every object of an unversioned bucket is the version "null"."""
    if w.chance(0.75):
        return action, query
    return action.replace("Object", "ObjectVersion"), {**query, "versionId": "null"}


def reads(call, bucket, key):
    call.judge = every(call.judge, lambda c: m.may_know(c, bucket, key))
    if key not in bucket.objects:
        call.may_miss = lambda c: m.may_know(c, bucket, key)
    return call


def on_existing(w, method, action, sub, **more):
    """A call for an object, which gets NoSuchKey if the object is missing."""
    bucket, key = w.place()
    action, query = of_version(w, action, {sub: ""} if sub else {})
    call = s3(method, bucket, key, action, query, **more)
    return reads(call, bucket, key), bucket, key


@operation("GetObject", "HeadObject")
def get_object(w, name):
    call, bucket, key = on_existing(w, name.removesuffix("Object").upper(), "GetObject", "")
    if name == "GetObject":
        call.judge = every(call.judge, lambda c: m.opens(c, bucket))
    return call


@operation("ListObjectAnnotations")
def list_annotations(w, name):
    return on_existing(w, "GET", "GetObject", "annotation")[0]


@operation("GetObjectAcl", "GetObjectTagging", "GetObjectAttributes")
def get_about(w, name):
    sub = name.removeprefix("GetObject").lower()
    call, bucket, key = on_existing(w, "GET", name, sub)
    if sub == "attributes":
        call.headers["x-amz-object-attributes"] = "ETag"
        also(call, call.actions[0][3:].removesuffix("Attributes"), bucket, key)
    return call


@operation("PutObjectAcl")
def object_acl(w, name):
    call, bucket, key = on_existing(w, "PUT", name, "acl")
    acl = w.acl(bucket)
    call.headers = grant_headers(w, acl)
    call.effect = sets(bucket.objects.get(key), "acl", acl)
    if any(grantee in (m.EVERYBODY, m.SIGNERS) for grantee, _ in acl):
        call.judge = every(call.judge, lambda c: m.publishes(c, bucket, key, {}) and m.publishes(c, bucket, key, CANNED))
    also_as_canned(call, bucket, key, acl)
    # An object from before the bucket's rule on sealing keeps its ACL (POLICY.md).
    call.refused = lambda reply: reply.status == 403 and b"to be sealed" not in reply.body
    return unless_blocked(call, bucket, acl) if key in bucket.objects else call


@operation("PutObjectTagging", "DeleteObjectTagging")
def object_tags(w, name):
    put = name.startswith("Put")
    tags = {"colour": w.pick(["red", "blue"])} if put else {}
    body = xml("Tagging", xml("TagSet", *(xml("Tag", Key=k, Value=v) for k, v in tags.items())))
    call, bucket, key = on_existing(w, "PUT" if put else "DELETE", name, "tagging",
                                    body=body * put)
    call.effect = sets(bucket.objects.get(key), "tags", tags)
    if key not in bucket.objects:
        call.may_miss = lambda c: (m.may_know(c, bucket, key)
                                   or m.on_bucket(c, call.actions[0], bucket, key))
    return call


WITHOUT_EFFECT = {
    "GetObjectRetention": ("GET", "retention"), "PutObjectRetention": ("PUT", "retention"),
    "GetObjectLegalHold": ("GET", "legal-hold"), "PutObjectLegalHold": ("PUT", "legal-hold"),
    "RestoreObject": ("POST", "restore")}


@operation(*WITHOUT_EFFECT)
def without_effect(w, name):
    method, sub = WITHOUT_EFFECT[name]
    bucket, key = w.place()
    call = s3(method, bucket, key, name, sub, body="<Malformed/>" * (method != "GET"))
    return reads(call, bucket, key) if name == "RestoreObject" else call


def stores(bucket, key, acl=(), tags={}, gives_control=False):
    def effect(caller, reply):
        bucket.objects[key] = m.Object(m.writer(caller, bucket, gives_control),
                                       list(acl) if bucket.acls else [], tags)
    return effect


@operation("PutObject", "CreateMultipartUpload")
def put_object(w, name):
    bucket, key = w.bucket(), w.pick(KEYS)
    canned = w.pick([None] * 3 + ["public-read", "bucket-owner-full-control"])
    acl = {None: [], "public-read": [(m.EVERYBODY, "READ")],
           "bucket-owner-full-control": [(bucket.owner, "FULL_CONTROL")]}[canned]
    context = {"s3:x-amz-acl": canned} if canned else {}
    tags = w.pick([{}, {}, {"colour": "red"}])
    if name == "PutObject":
        call = s3("PUT", bucket, key, "PutObject", "", context, body="x",
                  effect=stores(bucket, key, acl, tags, canned == "bucket-owner-full-control"))
    else:
        call = s3("POST", bucket, key, "PutObject", "uploads", context)
    if tags:
        call.headers["x-amz-tagging"] = urlencode(tags)
        also(call, "PutObjectTagging", bucket, key, context, permission="WRITE")
    if canned:
        call.headers["x-amz-acl"] = canned
        call.judge = every(call.judge, lambda c: m.uploads_acl(c, bucket, key, context))
        call.actions.append("s3:PutObjectAcl")
    return unless_blocked(call, bucket, acl)


@operation("PostObject")
def post_object(w, name):
    bucket, key = w.bucket(), w.pick(KEYS)

    def signer(caller):
        return w.anonymous if caller.who.kind == "device" else caller

    return Call("POST", f"/{bucket.name}", lambda c: needs("PutObject", bucket, key)(signer(c)),
                ["s3:PutObject"], effect=stores(bucket, key), form_key=key)


def with_source(w, call):
    bucket, key = w.place()
    action, query = of_version(w, "GetObject", {})
    call.headers["x-amz-copy-source"] = f"/{bucket.name}/{key}" + "?versionId=null" * len(query)
    also(call, action, bucket, key)
    call.judge = every(call.judge, lambda c: m.opens(c, bucket))
    return reads(call, bucket, key)


@operation("CopyObject")
def copy_object(w, name):
    bucket, key = w.bucket(), w.pick(KEYS)
    return with_source(w, s3("PUT", bucket, key, "PutObject", effect=stores(bucket, key),
                             headers={"x-amz-metadata-directive": "REPLACE",
                                      "x-amz-tagging-directive": "REPLACE"}))


@operation("UploadPart", "UploadPartCopy", "ListParts", "CompleteMultipartUpload",
           "AbortMultipartUpload")
def multipart(w, name):
    bucket = w.bucket()
    query = {"uploadId": w.uploads[bucket]}
    if name == "ListParts":
        return s3("GET", bucket, UPLOAD, "ListMultipartUploadParts", query)
    if name == "AbortMultipartUpload":
        return s3("DELETE", bucket, UPLOAD, name, {"uploadId": "unknown"})
    if name == "CompleteMultipartUpload":
        return s3("POST", bucket, UPLOAD, "PutObject", query,
                  body=xml(name, xml("Part", PartNumber="2", ETag="0" * 32)))
    call = s3("PUT", bucket, UPLOAD, "PutObject", {**query, "partNumber": "1"})
    return call if name == "UploadPart" else with_source(w, call)


@operation("DeleteObject", "DeleteObjects")
def delete_object(w, name):
    bucket, key = w.bucket(), w.pick(KEYS)
    action, query = of_version(w, "DeleteObject", {})
    call = s3("DELETE", bucket, key, action, query,
              effect=lambda caller, reply: bucket.objects.pop(key, None))
    if name == "DeleteObjects":
        call.method, call.path, call.query = "POST", f"/{bucket.name}", {"delete": ""}
        call.body = xml("Delete", xml("Object", xml("Key", key),
                                      *(xml("VersionId", v) for v in query.values())))
        call.headers["x-amz-checksum-crc32"] = checksum("crc32", call.body.encode())
        call.refused = lambda reply: reply.status == 403 or reply.code == "AccessDenied"
    return call


@operation("Replica")
def replica(w, name):
    bucket, key = w.place()
    change, *more = w.pick([["ask"], ["marker", "ReplicateDelete"], ["tags", "ReplicateTags"],
                            ["remove", "ReplicateDelete", "DeleteObjectVersion"]])
    call = s3("POST", bucket, key, "ReplicateObject", {"godwit-replica": change, "stamp": "1"},
              headers={"x-amz-godwit-replica": "1/1/1"})
    for action in more:
        also(call, action, bucket, key)
    return call


@operation("Reseal")
def reseal(w, name):
    bucket, key = w.place()
    call = s3("POST", bucket, key, "ReplicateObject", {"godwit-reseal": "age"},
              headers={"x-amz-godwit-reseal": "null other-etag"})
    for action in "PutObject", "DeleteObjectVersion":
        also(call, action, bucket, key)
    return call


@operation("Website")
def website(w, name):
    """A website ignores signatures."""
    bucket, key = w.place()
    visitor = w.anonymous
    return Call("GET", "/" + key, lambda c: Verdict(bucket.website and key in bucket.objects)
                and m.on_bucket(visitor, "s3:GetObject", bucket, key)
                and m.opens(visitor, bucket),
                headers={"Host": f"{bucket.name}.{WEBSITES}"}, by_anyone=True,
                refused=lambda reply: reply.status != 200)


@operation("Preflight")
def preflight(w, name):
    """No bucket has CORS rules."""
    return Call("OPTIONS", f"/{w.bucket().name}", lambda c: NO, by_anyone=True,
                headers={"Origin": "https://a.test", "Access-Control-Request-Method": "GET"})


# ---- STS and IAM ----

def form(service, action, judge, fields={}, **more):
    version = {"sts": "2011-06-15", "iam": "2010-05-08"}[service]
    return Call("POST", "/", judge, [f"{service}:{action}"], service=service,
                headers={"Content-Type": "application/x-www-form-urlencoded"},
                body=lambda caller: urlencode({
                    "Action": action, "Version": version,
                    **{name: value.replace("ACCOUNT", caller.who.account.id or "0" * 12)
                       for name, value in fields.items()}}), **more)


def starts_session(w, policy, role=None):
    def effect(caller, reply):
        keys = tuple(reply.xml.findtext(".//" + name)
                     for name in ("AccessKeyId", "SecretAccessKey", "SessionToken"))
        w.callers.append(m.Caller(role or caller.who, caller.key, keys, policy))
    return effect


@operation("AssumeRole")
def assume_role(w, name):
    role = w.pick([None] + w.all("role", removed=w.chance(0.1)) * 2)
    if role and role.removed and (role.account.removed or w.find(role.arn)):
        role = None
    policy = w.policy(broad=True) if w.chance(0.5) else None
    fields = {"RoleArn": role.arn if role else "arn:minio:iam:::role/any",
              "RoleSessionName": "me", **({"Policy": document(policy)} if policy else {})}
    return form("sts", name, lambda c: m.on_role(c, role) if role
                else m.on_own_session(c, "sts:AssumeRole"), fields,
                effect=starts_session(w, policy, role))


@operation("GetSessionToken")
def session_token(w, name):
    return form("sts", name, lambda c: m.on_own_session(c, "sts:" + name),
                effect=starts_session(w, None))


@operation("GetCallerIdentity")
def caller_identity(w, name):
    def check(caller, reply):
        assert reply.xml.findtext(".//Account") == caller.who.account.id, (caller, reply)
    return form("sts", name, lambda c: Verdict(c.key is not None), effect=check)


@operation("EndSession")
def end_session(w, name):
    return form("sts", name, lambda c: Verdict(c.session is not None),
                effect=lambda caller, reply: setattr(caller, "ended", True),
                refused=lambda reply: reply.status != 200)


@operation("Sts", "AssumeRoleWithWebIdentity", "AssumeRoleWithLDAPIdentity",
           "AssumeRoleWithAuthorizationCode")
def sign_in(w, name):
    """The store has no identity provider, and a signature is no substitute for one."""
    fields = {"AssumeRoleWithWebIdentity": {"WebIdentityToken": "a.b.c"},
              "AssumeRoleWithLDAPIdentity": {"LDAPUsername": "ann", "LDAPPassword": SECRET}}
    return form("sts", name, lambda c: NO, fields.get(name, {}),
                refused=lambda reply: 400 <= reply.status < 500)


IAM = "arn:aws:iam::ACCOUNT:"
NOTHING = document([{"Effect": "Deny", "Action": "s3:Get*", "Resource": m.S3 + "none"}])
TRUST = document([{"Effect": "Deny", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}}])
TAG = {"Tags.member.1.Key": "k", "Tags.member.1.Value": "v"}
UNTAG = {"TagKeys.member.1": "k"}


def iam_table():
    """Action: the resource and the fields. Nothing is called "nobody"."""
    table = {}

    def add(resource, base, actions, **fields):
        table.update({a: (resource, {**base, **fields}) for a in actions.split()})

    managed = {"PolicyArn": IAM + "policy/nobody"}
    for noun in "User", "Role", "Group":
        at = f"{IAM}{noun.lower()}/nobody", {noun + "Name": "nobody"}
        add(*at, f"Get{noun} Delete{noun} Update{noun} List{noun}Policies "
                 f"ListAttached{noun}Policies")
        add(*at, f"Get{noun}Policy Delete{noun}Policy", PolicyName="p")
        add(*at, f"Put{noun}Policy", PolicyName="p", PolicyDocument=NOTHING)
        add(*at, f"Attach{noun}Policy Detach{noun}Policy", **managed)
        add(f"{IAM}{noun.lower()}/extra", {noun + "Name": "extra"}, f"Create{noun}",
            **{"AssumeRolePolicyDocument": TRUST} if noun == "Role" else {})
    user, role, group = (table["Get" + noun] for noun in ("User", "Role", "Group"))
    policy = IAM + "policy/nobody", managed
    oidc = IAM + "oidc-provider/nobody", {"OpenIDConnectProviderArn": IAM + "oidc-provider/nobody"}
    for noun, at in ("User", user), ("Role", role), ("Policy", policy), (
            "OpenIDConnectProvider", oidc):
        add(*at, f"List{noun}Tags")
        add(*at, f"Tag{noun}", **TAG)
        add(*at, f"Untag{noun}", **UNTAG)
    add(*user, "CreateAccessKey ListAccessKeys ListGroupsForUser ListMFADevices "
               "ListSSHPublicKeys ListSigningCertificates ListServiceSpecificCredentials "
               "GetLoginProfile DeleteLoginProfile")
    add(*user, "UpdateAccessKey", AccessKeyId="NOBODYSKEYNOBODYSKEY", Status="Active")
    add(*user, "DeleteAccessKey", AccessKeyId="NOBODYSKEYNOBODYSKEY")
    add(*role, "ListInstanceProfilesForRole")
    add(*role, "UpdateRoleDescription", Description="d")
    add(*role, "UpdateAssumeRolePolicy", PolicyDocument=TRUST)
    add(*group, "AddUserToGroup RemoveUserFromGroup", UserName="nobody")
    add(*policy, "GetPolicy DeletePolicy ListEntitiesForPolicy ListPolicyVersions")
    add(*policy, "GetPolicyVersion SetDefaultPolicyVersion DeletePolicyVersion", VersionId="v1")
    add(*policy, "CreatePolicyVersion", PolicyDocument=NOTHING)
    add(IAM + "policy/extra", {}, "CreatePolicy", PolicyName="extra", PolicyDocument=NOTHING)
    add(*oidc, "GetOpenIDConnectProvider DeleteOpenIDConnectProvider "
               "UpdateOpenIDConnectProviderThumbprint")
    add(*oidc, "AddClientIDToOpenIDConnectProvider RemoveClientIDFromOpenIDConnectProvider",
        ClientID="c")
    # A listing is authorized for the ARN of its kind, with an empty name.
    add(IAM + "user/", {}, "ListUsers GetAccountSummary ListVirtualMFADevices")
    for kind, action in ("role", "ListRoles"), ("group", "ListGroups"), ("policy", "ListPolicies"):
        add(f"{IAM}{kind}/", {}, action)
    add("*", {}, "ListOpenIDConnectProviders")
    return table


IAM_TABLE = iam_table()


def iam(action, resource, fields, **more):
    return form("iam", action, lambda c: m.on_account(
        c, "iam:" + action, resource.replace("ACCOUNT", c.who.account.id)), fields, **more)


@operation(*("iam:" + action for action in IAM_TABLE))
def iam_action(w, name):
    action = name.removeprefix("iam:")
    return iam(action, *IAM_TABLE[action])


@operation("iam:CreateOpenIDConnectProvider")
def create_provider(w, name):
    """The URL is the store's own, and the malformed thumbprint stops the creation."""
    place = f"127.0.0.1:{w.server.port}/nobody"
    return iam("CreateOpenIDConnectProvider", f"{IAM}oidc-provider/{place}",
               {"Url": "https://" + place, "ThumbprintList.member.1": "short"})


@operation("iam:GetAccessKeyLastUsed")
def last_used(w, name):
    key = w.pick([c.key for c in w.callers if c.valid and c.key and c.key.owner.within])
    call = iam("GetAccessKeyLastUsed", key.owner.arn, {"AccessKeyId": key.id},
               refused=lambda reply: reply.status != 200)
    call.judge = every(call.judge, lambda c: Verdict(c.who.account is key.owner.account))
    return call


# ---- The admin API, devices' routes and MinIO's admin API ----

def documented_routes():
    with open(f"{ROOT}/docs/openapi.yaml") as file:
        paths = yaml.load(file, yaml.CSafeLoader)["paths"]
    return {about["operationId"]: (method.upper(), path, about.get("security"))
            for path, item in paths.items() for method, about in item.items()}


ROUTES = documented_routes()
# A new operation belongs here once the model says whether a narrowed key may call it,
# and once it is clear that a call without parameters does no harm.
ADMIN = ["Status"] + ["Admin" + name for name in """
    Explain Lost Heal Catalogue CatalogueShrink CatalogueResume Follow FollowSet FollowStop
    Tokens TokenCreate TokenRevoke Trace Support Rehearse
    Server Drive Rebalance Job JobRun Clock ClockSetBack Bucket BucketSet Users UserPut UserRemove
    AccessWho AccessCan Groups GroupPut GroupRemove GroupJoin GroupLeave Keys KeyPut KeyRemove
    EventsRefused EventRetry EventDrop
    MasterKeys MasterKeySet Events EventTarget EventTargetRemove Providers ProviderPut
    ProviderRemove ProviderMap ProviderTest Remotes RemotePut RemoteRemove Links LinkCheck
    RemoteAccept RemoteTrust RemoteBucket Moves Move MoveProof MoveSource
    Classes ClassPut ClassRemove ClassEmpty ClassCheck Site SiteJoin SiteRules SiteDevices
    SiteLeave SiteRotate SiteOffer SiteTake SiteInvite Usage LimitSet Audit AuditSet Policy PolicyPut
    PolicyRemove Subject Apply
    Erasures Erase EraseCancel EraseReceipt Devices DevicePut DeviceRemove
    DeviceApprove DeviceMetrics
    DeviceRevoke DevicePolicy DeviceMove DeviceHandover DeviceGroups DeviceGroupPut DeviceGroupRemove
    DeviceGroupCode DeviceUpdates DeviceUpdatePut DeviceParcels DeviceParcelPut DeviceRollouts
    Fetch Fetches FetchCancel Kept""".split()]


@operation(*ADMIN)
def admin(w, name):
    method, path, _ = ROUTES[name]
    return Call(method, path, lambda c: m.on_admin(c, "godwit:" + name), ["godwit:" + name],
                refused=lambda reply: reply.status == 403)


@operation("Live", "Ready", "Metrics", "Health", "Console")
def public(w, name):
    method, path, security = ROUTES[name]
    return Call(method, path, lambda c: Verdict(security == []), by_anyone=True)


@operation("EdgeRenew", "EdgeReport", "EdgeUpdate", "EdgeParcel", "EdgeSettings", "EdgeListen", "EdgeKept",
           "EdgeFollowed", "EdgeLive")
def of_device(w, name):
    method, path, _ = ROUTES[name]
    return Call(method, path, lambda c: Verdict(c.who.kind == "device"),
                body="{}" * (method == "POST"), query={"wait": "0"} if name == "EdgeFollowed" else {})


@operation("EdgeEnroll")
def enroll(w, name):
    """No credentials replace a code."""
    request = x509.CertificateSigningRequestBuilder(x509.Name([])).sign(
        ec.generate_private_key(ec.SECP256R1()), hashes.SHA256())
    return Call(*ROUTES[name][:2], lambda c: NO,
                body=json.dumps({"code": "A" * 22, "request": pem(request).decode()}))


@operation("EdgeBatch")
def batch(w, name):
    bucket, key, deletes = w.bucket(), w.pick(KEYS + ["dev/a"] * 3), w.chance(0.3)
    w.sequence += 1
    item = edge_device.Item(w.sequence, key, b"" if deletes else b"x", bucket.name,
                            edge_device.DELETE if deletes else 0)
    return Call(*ROUTES[name][:2], every(
        lambda c: Verdict(c.who.kind == "device"),
        needs("DeleteObject" if deletes else "PutObject", bucket, key)),
        body=edge_device.encode([item], 1),
        effect=(lambda c, reply: bucket.objects.pop(key, None)) if deletes
        else stores(bucket, key),
        refused=lambda reply: reply.status == 403 or edge_device.decode_answer(
            reply.body) == {item.sequence: edge_device.DENIED})


NOBODY = {"accessKey": "nobody", "name": "nobody", "group": "nobody", "bucket": "nobody"}
# Path: method, MinIO's action, Godwit's action.
MINIO = {path: rest for path, *rest in map(str.split, """\
    info GET ServerInfo Status
    storageinfo GET StorageInfo Status
    background-heal/status POST Heal Status
    datausageinfo GET DataUsageInfo AdminUsage
    get-bucket-quota GET GetBucketQuota AdminUsage
    set-bucket-quota PUT SetBucketQuota AdminLimitSet
    add-user PUT CreateUser AdminUserPut
    remove-user DELETE DeleteUser AdminUserRemove
    list-users GET ListUsers AdminUsers
    user-info GET GetUser AdminUsers
    set-user-status PUT EnableUser AdminUserPut
    update-group-members PUT AddUserToGroup AdminGroupPut
    groups GET ListGroups AdminGroups
    group GET GetGroup AdminGroups
    set-group-status PUT EnableGroup AdminGroupPut
    add-canned-policy PUT CreatePolicy AdminUserPut
    remove-canned-policy DELETE DeletePolicy AdminUserRemove
    list-canned-policies GET ListUserPolicies AdminUsers
    info-canned-policy GET GetPolicy AdminUsers
    idp/builtin/policy/attach POST UpdatePolicyAssociation AdminUserPut
    idp/builtin/policy/detach POST UpdatePolicyAssociation AdminUserPut
    set-user-or-group-policy PUT AttachUserOrGroupPolicy AdminUserPut
    idp/builtin/policy-entities GET ListUserPolicies AdminUsers
    add-service-account PUT CreateServiceAccount AdminKeyPut
    idp/ldap/add-service-account PUT CreateServiceAccount AdminKeyPut
    update-service-account POST UpdateServiceAccount AdminKeyPut
    delete-service-account DELETE RemoveServiceAccount AdminKeyRemove
    info-service-account GET ListServiceAccounts AdminKeys
    info-access-key GET ListServiceAccounts AdminKeys
    list-service-accounts GET ListServiceAccounts AdminKeys
    list-access-keys-bulk GET ListServiceAccounts AdminKeys""".splitlines())}


@operation(*("minio:" + path for path in MINIO))
def minio(w, name):
    """The calls on access keys concern a user who is not the caller."""
    path = name.removeprefix("minio:")
    method, theirs, ours = MINIO[path]
    actions = ["admin:" + theirs, "godwit:" + ours]
    call = Call(method, "/minio/admin/v3/" + path, lambda c: m.on_minio_admin(c, *actions),
                [w.pick(actions)], NOBODY, refused=lambda reply: reply.status == 403)
    if "ServiceAccount" in theirs:
        call.query = {"accessKey": BYSTANDERS_KEY, "user": BYSTANDER, "users": BYSTANDER,
                      "listType": "all"}
    if theirs in ("CreateServiceAccount", "UpdateServiceAccount"):
        fields = json.dumps({"targetUser": BYSTANDER, "accessKey": BYSTANDERS_KEY}).encode()
        call.body = lambda caller: sealed_body.seal(w.keys_of(caller)[1], fields)
    if theirs == "RemoveServiceAccount":
        call.effect = lambda caller, reply: w.give_bystander_a_key()
    return call


def served():
    """The operations of the server's route tables, named as in CALLS."""
    def source(path):
        with open(f"{ROOT}/gateway/{path}") as file:
            return file.read()

    found = set(re.findall(r"\bX\((\w+),\s+[A-Z]+,", source("http/s3_ops.h")))
    found |= set(re.findall(r'"/-/[^"]+",[\s\\]+(\w+),', source("http/admin_routes.h")))
    found -= {"Iam", "MinioAdmin"}
    found |= {"iam:" + action for action in
              re.findall(r'\{"(\w+)",\s+[A-Z_]+,', source("access/iam/iam_api.c"))}
    return found | {"minio:" + path for path in
                    re.findall(r'\{"[A-Z]+",\s+"([^"]+)",', source("minio/minio.c"))}
