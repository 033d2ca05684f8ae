"""Who may do what, according to docs/reference/ACCESS.md, ACCOUNTS.md and S3.md.

This model is written from those pages and from AWS's "Policy evaluation logic", and
not from the server's code. Keep it so: change the docs first. The step numbers are
those of ACCESS.md. A policy is a list of statements, and None stands for no policy.
"""
import ipaddress
import re
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import NamedTuple

S3 = "arn:aws:s3:::"
EVERYBODY, SIGNERS = "AllUsers", "AuthenticatedUsers"
BUCKET_ACL = {
    **dict.fromkeys(["s3:ListBucket", "s3:ListBucketVersions",
                     "s3:ListBucketMultipartUploads"], "READ"),
    **dict.fromkeys(["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload",
                     "s3:ListMultipartUploadParts"], "WRITE"),
    "s3:GetBucketAcl": "READ_ACP", "s3:PutBucketAcl": "WRITE_ACP"}
OBJECT_ACL = {
    f"s3:{verb}Object{version}{part}": permission for version in ("", "Version")
    for verb, part, permission in [("Get", "", "READ"), ("Get", "Attributes", "READ"),
                                   ("Get", "Acl", "READ_ACP"), ("Put", "Acl", "WRITE_ACP")]}
ON_POLICY = ("s3:GetBucketPolicy", "s3:PutBucketPolicy", "s3:DeleteBucketPolicy")
SEES_TAGS = re.compile(r"s3:GetObject(Version)?(Attributes)?|s3:.*Object(Version)?(Acl|Tagging)")
# What a key with a policy of its own can never do.
NEVER_BY_NARROW_KEY = re.compile(
    r"iam:(?!Get|List).*|godwit:Admin(Catalogue|(User|Key)(Put|Remove)"
    r"|Group(Put|Remove|Join|Leave)|Provider(Put|Remove|Map|Test)|Token(Create|Revoke)"
    r"|Device(Put|Approve|Revoke|Remove|Policy|Move|Handover|Group(Put|Remove|Code)|UpdatePut|ParcelPut))")
ON_SITES = re.compile(r"godwit:Admin(Site.+|Apply)")


@dataclass(eq=False)
class Entity:
    """Root, a tenant, colleague, user, role, group or device, or anonymous."""
    kind: str
    name: str
    within: Entity | None = None
    id: str = ""
    policies: dict[str, list] = field(default_factory=dict)
    groups: list[Entity] = field(default_factory=list)
    trust: list = field(default_factory=list)
    enabled: bool = True
    removed: bool = False

    @property
    def account(self) -> Entity:
        return self.within or self

    @property
    def arn(self) -> str:
        rest = {"user": "user/", "role": "role/", "group": "group/",
                "device": "user/device/"}.get(self.kind)
        return f"arn:aws:iam::{self.account.id}:{rest + self.name if rest else 'root'}"

    @property
    def policy(self) -> list | None:
        parts = [p for e in [self, *self.groups] for p in e.policies.values()]
        return sum(parts, []) if parts or self.within else None

    @property
    def identity(self) -> list | None:
        return None if self.kind == "tenant" else self.policy

    @property
    def outsider(self) -> bool:
        """Whether it is a member of an account other than root's."""
        return self.within is not None and self.within.kind != "root"


@dataclass(eq=False)
class Key:
    owner: Entity
    id: str
    policy: list | None = None
    enabled: bool = True
    removed: bool = False


@dataclass(eq=False)
class Caller:
    """A session has the key that created it, and acts as that key's owner or a role."""
    who: Entity
    key: Key | None = None
    session: tuple[str, str, str] | None = None
    session_policy: list | None = None
    ended: bool = False

    @property
    def valid(self) -> bool:
        parts = [self.who] + ([self.key, self.key.owner] if self.key else [])
        return not self.ended and all(p.enabled and not p.removed for p in parts)

    @property
    def narrow(self) -> bool:
        return self.key is not None and self.key.policy is not None

    @property
    def restrictions(self) -> list[tuple[str, list]]:
        bound = self.who.kind == "tenant" or self.who.outsider
        return [(rule, policy) for rule, policy in [
            ("account policy", self.who.account.policy if bound else None),
            ("key policy", self.key.policy if self.key else None),
            ("session policy", self.session_policy)] if policy is not None]


@dataclass
class Object:
    owner: Entity
    acl: list[tuple[Entity | str, str]] = field(default_factory=list)
    tags: dict[str, str] = field(default_factory=dict)


@dataclass(eq=False)
class Bucket:
    name: str
    owner: Entity
    policy: list = field(default_factory=list)
    acl: list[tuple[Entity | str, str]] = field(default_factory=list)
    block: frozenset[str] = frozenset()
    ownership: str = "ObjectWriter"
    website: bool = False
    may_open: list[Entity] | None = None
    objects: dict[str, Object] = field(default_factory=dict)

    @property
    def acls(self) -> bool:
        return self.ownership != "BucketOwnerEnforced"


class Verdict(NamedTuple):
    allowed: bool
    rule: str = ""  # empty where the docs name no rule

    def __bool__(self) -> bool:
        return self.allowed


YES, NO = Verdict(True), Verdict(False)


# ---- The policy language ----

def listed(value) -> list:
    return value if isinstance(value, list) else [value]


def holds(operator: str, wanted: list[str], value: str | None) -> bool:
    if operator == "Null":
        return (value is None) == (wanted == ["true"])
    if value is None:
        return "Not" in operator or operator.endswith("IfExists")
    if "IpAddress" in operator:
        found = any(ipaddress.ip_address(value) in ipaddress.ip_network(w) for w in wanted)
    elif "Like" in operator:
        found = any(fnmatchcase(value, w) for w in wanted)
    else:
        found = value in wanted
    return found != ("Not" in operator)


def conditions(statement: dict) -> list[tuple[str, str, list[str]]]:
    return [(operator, key, listed(wanted))
            for operator, tests in statement.get("Condition", {}).items()
            for key, wanted in tests.items()]


def names(statement: dict, who: Entity) -> str | None:
    """How a statement's principal covers somebody: "self", "account" or not at all."""
    if "NotPrincipal" in statement:
        return None if who.arn in statement["NotPrincipal"]["AWS"] else "self"
    principal = statement.get("Principal", "*")
    named = ["*"] if principal == "*" else listed(principal["AWS"])
    if "*" in named or who.arn in named:
        return "self"
    if who.account.arn in named or who.account.id in named:
        return "account" if who.within else "self"
    return None


def is_public(policy: list) -> bool:
    fixed = {("StringEquals", "aws:PrincipalAccount"), ("IpAddress", "aws:SourceIp"),
             ("ArnEquals", "aws:PrincipalArn")}
    return any(s["Effect"] == "Allow" and s["Principal"] in ("*", {"AWS": "*"})
               and not fixed & {c[:2] for c in conditions(s)} for s in policy)


def rewrite(policy: list, old: str, new: str | None) -> None:
    """Follows a renaming, or with new = None a removal."""
    for s in policy:
        places = [(s[member]["AWS"], member == "Principal")
                  for member in ("Principal", "NotPrincipal") if s.get(member, "*") != "*"]
        places += [(wanted, "Not" not in operator) for operator, _, wanted in conditions(s)]
        for values, positive in places:
            if isinstance(values, list) and (new or positive == (s["Effect"] == "Allow")):
                values[:] = [new or old + ":removed" if v == old else v for v in values]


class Question:
    """One action on one resource, asked over TLS from the loopback address."""

    def __init__(self, caller: Caller, action: str, resource: str, context: dict = {}):
        self.caller, self.who = caller, caller.who
        self.action, self.resource = action, resource
        self.context = {"aws:SecureTransport": "true", "aws:SourceIp": "127.0.0.1", **context}
        if self.who.kind != "anonymous":
            self.context["aws:PrincipalAccount"] = self.who.account.id
            self.context["aws:PrincipalArn"] = self.who.arn
        if self.who.kind == "user":
            self.context["aws:username"] = self.who.name

    def applies(self, s: dict) -> bool:
        actions = listed(s.get("Action") or s["NotAction"])
        if any(fnmatchcase(self.action.lower(), a.lower()) for a in actions) != ("Action" in s):
            return False
        user = self.context.get("aws:username", "\0")
        covered = any(fnmatchcase(self.resource, r.replace("${aws:username}", user))
                      for r in listed(s.get("Resource") or s.get("NotResource", "*")))
        return covered != ("NotResource" in s) and all(
            holds(operator, wanted, self.context.get(key))
            for operator, key, wanted in conditions(s))

    def denies(self, policy: list | None) -> bool:
        return any(s["Effect"] == "Deny" and names(s, self.who) and self.applies(s)
                   for s in policy or [])

    def allows(self, policy: list | None) -> bool:
        ways = {names(s, self.who) for s in policy or []
                if s["Effect"] == "Allow" and self.applies(s)}
        return "self" in ways or "account" in ways and self.allows(self.who.identity)

    @property
    def owners_rights(self) -> bool:
        return self.who.identity is None or self.allows(self.who.identity)

    def refusal(self, needs_allow: bool = True) -> Verdict | None:
        """Steps 1 and 2."""
        if self.denies(self.who.identity):
            return Verdict(False, "user policy")
        for rule, policy in self.caller.restrictions:
            if self.denies(policy) or needs_allow and not self.allows(policy):
                return Verdict(False, rule)
        return None


# ---- Buckets and objects ----

def acl_gives(bucket: Bucket, acl: list, q: Question, permission: str | None) -> bool:
    who = q.who
    grantees = [who] + [who.account] * (who.outsider or q.owners_rights)
    if "IgnorePublicAcls" not in bucket.block:
        grantees += [EVERYBODY] + [SIGNERS] * (who.kind != "anonymous")
    return bucket.acls and permission is not None and any(
        grantee in grantees and given in (permission, "FULL_CONTROL") for grantee, given in acl)


def bucket_grant(q: Question, bucket: Bucket, permission: str | None) -> Verdict:
    """Step 6."""
    shared = shares(q, bucket, permission)
    if q.who.account is bucket.owner and q.owners_rights:
        return YES if shared else Verdict(
            True, "owner" if q.who.identity is None else "user policy")
    return shared


def shares(q: Question, bucket: Bucket, permission: str | None) -> Verdict:
    """What the bucket's policy and ACL grant."""
    own = q.who.account is bucket.owner
    blocked = not own and "RestrictPublicBuckets" in bucket.block and is_public(bucket.policy)
    if q.allows(bucket.policy) and not blocked:
        return Verdict(True, "bucket policy")
    if not own and acl_gives(bucket, bucket.acl, q, permission):
        return Verdict(True, "bucket acl")
    return NO


def spelling_out(bucket: Bucket, policy: list | None) -> list | None:
    """Step 4: what of an identity policy needs no grant from the bucket."""
    if bucket.owner.kind != "tenant":
        return policy
    return [{**s, "Resource": named} for s in policy or []
            if (named := [r for r in listed(s.get("Resource", [])) if r.startswith(S3 + bucket.name)])]


def on_bucket(caller: Caller, action: str, bucket: Bucket, key: str | None = None,
              context: dict = {}, permission: str | None = None) -> Verdict:
    """@permission: the action comes with an upload, and the bucket's ACL can give it."""
    who, found = caller.who, None if permission else bucket.objects.get(key)
    if found and SEES_TAGS.fullmatch(action):
        context = {**context, **{f"s3:ExistingObjectTag/{k}": v for k, v in found.tags.items()}}
    q = Question(caller, action, S3 + bucket.name + (f"/{key}" if key else ""), context)
    own = who.account is bucket.owner
    if (refusal := q.refusal()) is not None:
        return refusal
    unlocks = action in ON_POLICY and (who.kind == "root" or who is bucket.owner)
    if q.denies(bucket.policy) and not (unlocks and q.owners_rights):  # 3
        return Verdict(False, "bucket policy")
    if who.kind == "root":  # 4
        return Verdict(True, "root")
    if not who.outsider and q.allows(spelling_out(bucket, who.identity)):
        return Verdict(True, "user policy")
    if who.outsider and not (q.owners_rights or own and q.allows(bucket.policy)):  # 5
        return NO
    grant = bucket_grant(q, bucket, permission or BUCKET_ACL.get(action))
    if action in ON_POLICY and not own:  # 7
        return Verdict(False, "account boundary" if grant else "")
    if not bucket.acls or action not in OBJECT_ACL or not found:  # 8
        return grant
    if grant and found.owner is bucket.owner:  # 9
        return grant
    if found.owner is who.account:
        return Verdict(q.owners_rights)
    given = acl_gives(bucket, found.acl, q, OBJECT_ACL[action])
    return Verdict(True, "object acl") if given else NO


def opens(caller: Caller, bucket: Bucket) -> Verdict:
    closed = bucket.may_open is not None and caller.who not in bucket.may_open
    return Verdict(False, "store policy") if closed else YES


def may_list(caller: Caller, bucket: Bucket, key: str) -> bool:
    listings = [{}] + [{"s3:prefix": prefix, **delimiter} for prefix in (key, key[:key.rfind("/") + 1])
                       for delimiter in ({}, {"s3:delimiter": "/"})]
    return any(on_bucket(caller, "s3:ListBucket", bucket, context=listing).allowed for listing in listings)


def may_know(caller: Caller, bucket: Bucket, key: str) -> Verdict:
    """Whether the caller gets the object or NoSuchKey, and not AccessDenied."""
    return Verdict(key in bucket.objects or may_list(caller, bucket, key)
                   or caller.who.kind == "device"
                   and on_bucket(caller, "s3:GetObject", bucket, key).allowed)


def uploads_acl(caller: Caller, bucket: Bucket, key: str, context: dict) -> Verdict:
    """What an upload with an ACL needs beside s3:PutObject (S3.md)."""
    if not re.match("private|bucket-owner-", context.get("s3:x-amz-acl", "")):
        return on_bucket(caller, "s3:PutObjectAcl", bucket, key, context, "WRITE")
    q = Question(caller, "s3:PutObjectAcl", f"{S3}{bucket.name}/{key}", context)
    if q.refusal() is not None or q.denies(bucket.policy):
        return NO
    upload = Question(caller, "s3:PutObject", q.resource, context)
    return Verdict(q.owners_rights or not caller.who.outsider
                   and shares(upload, bucket, "WRITE").allowed)


def publishes(caller: Caller, bucket: Bucket, key: str, context: dict) -> Verdict:
    """What a public ACL needs beside s3:PutObjectAcl on the object (S3.md)."""
    found = bucket.objects.get(key)
    if not found or not bucket.acls or found.owner is bucket.owner or (
            found.owner is not caller.who.account and caller.who.kind != "root"):
        return YES
    return on_bucket(caller, "s3:PutObjectAcl", bucket, key, context, "WRITE")


def writer(caller: Caller, bucket: Bucket, gives_control: bool) -> Entity:
    """Who owns a new object."""
    if (caller.who.kind in ("anonymous", "device") or not bucket.acls
            or bucket.ownership == "BucketOwnerPreferred" and gives_control):
        return bucket.owner
    return caller.who.account


def device_policy(bucket: str, prefix: str, read: bool) -> list:
    actions = ["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload",
               "s3:ListMultipartUploadParts"] + ["s3:GetObject"] * read
    return [{"Effect": "Allow", "Action": actions, "Resource": f"{S3}{bucket}/{prefix}*"}]


# ---- Everything else ----

def on_account(caller: Caller, action: str, resource: str) -> Verdict:
    """CreateBucket, ListBuckets and the IAM API."""
    q = Question(caller, action, resource)
    if (refusal := q.refusal()) is not None:
        return refusal
    if (caller.who.kind == "anonymous"
            or action.startswith("iam:") and (caller.session or caller.who.kind == "device")
            or "oidc-provider/" in resource and caller.who.account.kind != "root"
            or caller.narrow and NEVER_BY_NARROW_KEY.fullmatch(action)):
        return NO
    return Verdict(q.owners_rights)


def on_admin(caller: Caller, action: str) -> Verdict:
    verdict = on_admin_action(caller, action)
    if (not verdict and action in ("godwit:AdminFetches", "godwit:AdminFetchCancel")
            and Question(caller, action, "*").refusal(False) is None):
        return on_admin_action(caller, "godwit:AdminFetch")  # for one's own requests
    return verdict


def on_admin_action(caller: Caller, action: str) -> Verdict:
    q, who = Question(caller, action, "*"), caller.who
    if (refusal := q.refusal()) is not None:
        return refusal
    if (caller.narrow and NEVER_BY_NARROW_KEY.fullmatch(action)
            or ON_SITES.fullmatch(action) and (who.kind != "root" or caller.session
                                               or caller.narrow)):
        return NO
    if who.kind == "tenant" or who.outsider:
        return Verdict(False, "account boundary")
    if who.kind == "root":
        return Verdict(True, "root")
    return Verdict(True, "user policy") if q.allows(who.identity) else NO


def on_minio_admin(caller: Caller, theirs: str, ours: str) -> Verdict:
    if (any(Question(caller, a, "*").refusal(False) is not None for a in (theirs, ours))
            or caller.narrow and NEVER_BY_NARROW_KEY.fullmatch(ours)):
        return NO
    return on_admin(caller, theirs) or on_admin(caller, ours)


def on_role(caller: Caller, role: Entity) -> Verdict:
    q = Question(caller, "sts:AssumeRole", role.arn)
    if (refusal := q.refusal()) is not None:
        return refusal
    if not caller.key or caller.session or caller.narrow or role.removed:
        return NO
    if q.denies(role.trust) or not q.allows(role.trust):
        return NO
    return Verdict(q.owners_rights or caller.who.within is role.account)


def on_own_session(caller: Caller, action: str) -> Verdict:
    """GetSessionToken, and AssumeRole with a placeholder."""
    return Verdict(caller.key is not None and not caller.session
                   and Question(caller, action, caller.who.arn).refusal(False) is None)
