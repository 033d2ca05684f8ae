"""A seeded world of accounts, users, keys, sessions, devices, buckets and policies.

The world exists twice: in a running server, and in the model (access_model.py). Each
request goes to both, and World.differences collects those that they judge differently.
"""
import base64
import collections
import json
import random
import re
import time
from contextlib import ExitStack
from urllib.parse import quote

from rig.access import access_calls as calls
from rig.access import access_model as m
from rig.access.access_calls import CALLS, KEYS, SECRET, Call, document
from rig.edge.edge_device import Device, tls_server
from rig.s3.sigv4 import Signer, amz_date, mac

ACCOUNTS = ("root", "tenant", "colleague")
# The server delays its answers after 100 requests with unknown keys.
STALE_REQUESTS = 80
OBJECT_ACTIONS = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:GetObjectVersion",
                  "s3:PutObjectAcl", "s3:GetObjectAcl", "s3:PutObjectTagging"]
BUCKET_ACTIONS = ["s3:ListBucket", "s3:GetBucketAcl", *m.ON_POLICY]
S3_PATTERNS = ["s3:*"] * 4 + ["s3:Get*", "s3:Put*", "s3:List*", "s3:*Object", "s3:getobject*"]
OTHER_ACTIONS = ["iam:*", "iam:Get*", "iam:*User*", "sts:*", "sts:AssumeRole", "godwit:*",
                 "godwit:Admin*s", "godwit:Status", "admin:*", "admin:*User*"]
# The operations whose decision has the most steps are drawn most often.
FREQUENT = (["GetObject"] * 6 + ["PutObject"] * 5 + ["AssumeRole", "PutObjectAcl"] * 3 + """
    PutBucketPolicy PutBucketPolicy PutBucketAcl GetBucketPolicy HeadObject CopyObject
    DeleteObject DeleteObjects ListObjectsV2 GetObjectAcl PutObjectTagging PostObject
    EdgeBatch Website GetObjectAttributes UploadPartCopy Status iam:GetUser""".split())

# No policy is asked about these, so the store refuses one that tries to exempt them.
UNDENIABLE = ("EndSession", "Sts", "AssumeRoleWithLDAPIdentity", "AssumeRoleWithAuthorizationCode")


class World:
    def __init__(self, seed, *flags):
        self.flags = flags
        self.seed, self.random = seed, random.Random(seed)
        self.pick = self.random.choice
        self.differences = []
        self.seen = collections.Counter()  # of (operation, allowed)
        self.rules = collections.Counter()  # of the model's verdicts
        self.entities, self.callers, self.buckets = [], [], []
        self.canonical, self.uploads, self.devices = {}, {}, {}
        self.sequence = self.stale_requests = 0

    def __enter__(self):
        with ExitStack() as stack:
            self.server = stack.enter_context(tls_server([
                *self.flags, "--website-domain", calls.WEBSITES,
                "--header-timeout", "1d"]))  # a device's connection may idle for long
            self.raw = self.server.raw()
            self.connection = self.raw.connect()
            stack.callback(self.connection.close)
            stack.callback(lambda: [device.close() for device in self.devices.values()])
            self.populate()
            self.close = stack.pop_all().close
        return self

    def __exit__(self, *error):
        self.close()

    def chance(self, share):
        return self.random.random() < share

    def some(self, things, most):
        return self.random.sample(things, self.random.randint(1, min(most, len(things))))

    def all(self, *kinds, removed=False):
        return [e for e in self.entities if e.kind in kinds and e.removed == removed]

    def find(self, arn):
        return next((e for e in self.entities if e.arn == arn and not e.removed), None)

    def bucket(self):
        return self.pick(self.buckets)

    def place(self):
        """A bucket and a key, which mostly exists."""
        bucket = self.bucket()
        return bucket, self.pick(KEYS + sorted(bucket.objects) * 3)

    # ---- Requests ----

    def keys_of(self, caller):
        return caller.session or (caller.key.id if caller.key else None, SECRET, None)

    def send(self, caller, call):
        headers, query = dict(call.headers), list(call.query.items())
        body = call.body(caller) if callable(call.body) else call.body
        body = body.encode() if isinstance(body, str) else body
        access, secret, token = self.keys_of(caller)
        signer = access and Signer(access, secret, service=call.service)
        device = self.devices.get(caller.who)
        more = {"sign": bool(signer), "host": headers.pop("Host", None),
                "connection": device.connection if device else self.connection}
        if call.form_key:
            headers["Content-Type"] = "multipart/form-data; boundary=cut"
            body, more["sign"] = post_form(call, signer, token), False
        elif signer and not headers and call.path[1:].startswith("bucket") and self.chance(0.1):
            query += [("X-Amz-Security-Token", token)] * bool(token)
            more.update(sign=False, raw_query=signer.presign(call.method, call.path, query,
                                                             self.raw.netloc))
            query = []
        elif signer and token:
            headers["x-amz-security-token"] = token
        return self.raw.request(call.method, path=call.path, query=query, headers=headers,
                                body=body, signer=signer, **more)

    def as_root(self, method, path, body="", **query):
        body = body if isinstance(body, str) else json.dumps(body)
        reply = self.send(self.root, Call(method, path, None, query=query, body=body))
        assert reply.status in (200, 204), (self.seed, method, path, query, body, reply)
        return reply

    def verdict(self, caller, call):
        return call.judge(caller) if caller.valid or call.by_anyone else m.Verdict(False, "stale")

    def check(self, name, caller, call):
        """Compares the server with the model, and says whether the call succeeded."""
        expected, reply = self.verdict(caller, call), self.send(caller, call)
        refused = call.refused(reply) or reply.code in ("InvalidToken", "ExpiredToken")
        self.seen[name, expected.allowed] += 1
        self.rules[expected] += 1
        self.stale_requests += not caller.valid
        if reply.status == 404 and caller.valid:
            expected = expected or call.may_miss(caller)
        if refused == expected.allowed or reply.status == 500:
            self.differ(name, caller, expected, f"{reply.status} {reply.body[:300]}",
                        f"{call.method} {call.path} {call.query} {call.headers} "
                        f"{call.body(caller) if callable(call.body) else call.body!r:.300}")
        succeeded = reply.status < 300 and not refused
        if succeeded and call.effect:
            call.effect(caller, reply)
        return succeeded

    def differ(self, name, caller, expected, answer, request):
        who = caller.who
        lines = [f"seed {self.seed}: {name} by the {who.kind} {full_name(who)}"
                 f"{' in a session' * bool(caller.session)} ({who.arn})",
                 f"model: {expected}", f"server: {answer}", f"request: {request}",
                 f"identity policy: {who.identity}"]
        lines += [f"{rule}: {policy}" for rule, policy in caller.restrictions]
        lines += [f"trust policy: {role.trust}" for role in self.all("role")
                  if role.arn in request or quote(role.arn, safe="") in request]
        lines += [describe(bucket) for bucket in self.buckets if bucket.name in request]
        self.differences.append("\n    ".join(lines))

    def report(self):
        return "\n".join([f"{len(self.differences)} differences", *self.differences[:5]])

    def request(self, name):
        """Draws callers, and gives each verdict among them the same chance."""
        call, by_verdict = CALLS[name](self), {}
        callers = [c for c in self.callers if c.valid or
                   self.stale_requests < STALE_REQUESTS and self.chance(0.05)]
        for caller in self.random.sample(callers, 10):
            by_verdict[self.verdict(caller, call)] = caller
        self.check(name, self.pick(list(by_verdict.values())), call)

    def ask(self):
        """Compares `godwit access can` with the model."""
        caller = self.pick([c for c in self.callers if c.valid and not c.session]
                           + [m.Caller(who) for who in self.all("role", "user")])
        bucket, key = self.place()
        action = self.pick(OBJECT_ACTIONS * 2 + BUCKET_ACTIONS + [
            "s3:CreateBucket", "godwit:" + self.pick(calls.ADMIN), "godwit:AdminUserPut",
            "iam:GetUser", "iam:DeleteUser"])
        key = key if action in OBJECT_ACTIONS else None
        resource = f"s3://{bucket.name}" + (f"/{key}" if key else "")
        if action.startswith("godwit:"):
            resource, expected = "*", m.on_admin(caller, action)
        elif action.startswith("iam:"):
            resource = f"arn:aws:iam::{caller.who.account.id}:user/ann"
            expected = m.on_account(caller, action, resource)
        elif action == "s3:CreateBucket":
            resource, expected = "s3://spare", m.on_account(caller, action, m.S3 + "spare")
        else:
            expected = m.on_bucket(caller, action, bucket, key)
            if expected and action in ("s3:GetObject", "s3:GetObjectVersion"):
                expected = m.opens(caller, bucket) and expected
        if not caller.valid:
            expected = m.Verdict(False, "inactive user")
        user = caller.key.id if caller.narrow else full_name(caller.who)
        answer = json.loads(self.as_root("GET", "/-/access/can", user=user, action=action,
                                         resource=resource).body)
        self.seen["access can", expected.allowed] += 1
        self.rules[expected] += 1
        if answer["allowed"] != expected.allowed or expected.rule not in ("", answer["rule"]):
            self.differ("access can", caller, expected, answer, f"{action} {resource}")

    # ---- Policies ----

    def principals(self):
        named = self.some(self.all(*ACCOUNTS, "user", "role", "device"), 3)
        return [e.id if e.kind in ACCOUNTS and self.chance(0.3) else e.arn for e in named]

    def condition(self, on_s3):
        person = self.pick(self.all("user", "role") or [self.root.who])
        choices = [
            ("Bool", "aws:SecureTransport", self.pick(["true", "false"])),
            (self.pick(["IpAddress", "NotIpAddress"]), "aws:SourceIp",
             self.pick(["127.0.0.1/32", "192.0.2.0/24"])),
            (self.pick(["StringEquals", "StringNotEquals"]), "aws:username", "ann"),
            (self.pick(["StringEquals", "StringNotEquals"]), "aws:PrincipalAccount",
             person.account.id),
            (self.pick(["ArnEquals", "ArnNotEquals"]), "aws:PrincipalArn",
             person.arn if person.within else "arn:aws:iam::000000000000:user/nobody")]
        if on_s3:
            choices += [
                (self.pick(["StringLike", "StringNotLike", "StringLikeIfExists"]),
                 "s3:prefix", "pub/*"),
                (self.pick(["StringEquals", "StringNotEquals"]),
                 "s3:ExistingObjectTag/colour", "red"),
                ("Null", "s3:x-amz-acl", self.pick(["true", "false"]))]
        operator, key, value = self.pick(choices)
        return {operator: {key: [value]}}

    def statement(self, actions, resources, deny):
        s = {"Effect": "Deny" if self.chance(deny) else "Allow",
             "NotAction" if self.chance(0.08) else "Action": self.some(actions, 3)}
        if resources:
            s["NotResource" if self.chance(0.08) else "Resource"] = self.some(resources, 3)
        if self.chance(0.5 if s["Effect"] == "Deny" else 0.2):
            s["Condition"] = self.condition(bool(resources))
        return workable(s) if resources and s["Effect"] == "Deny" and "Action" in s else s

    def policy(self, broad=False):
        """A broad policy starts by allowing everything, which suits a restriction."""
        resources = ["*"] * 4 + [m.S3 + "*", "arn:aws:iam::*:user/*", "arn:aws:iam::*:role/*"]
        resources += resources_in(f"bucket{self.random.randrange(4)}")
        actions = ["*"] * 3 + S3_PATTERNS + OTHER_ACTIONS + OBJECT_ACTIONS + BUCKET_ACTIONS
        start = [{"Effect": "Allow", "Action": "*", "Resource": "*"}] * self.chance(
            0.7 if broad else 0.2)
        return start + [self.statement(actions, resources, 0.25)
                        for _ in range(self.random.randint(1, 3))]

    def with_principal(self, s):
        if s["Effect"] == "Deny" and "Resource" in s and self.chance(0.2):
            user = self.pick(self.all("user"))
            return {**s, "NotPrincipal": {"AWS": [user.arn, user.account.arn]}}
        return {**s, "Principal": {"AWS": "*" if self.chance(0.3) else self.principals()}}

    def bucket_policy(self, bucket):
        """As on AWS, the actions of a statement must fit its resources."""
        statements = []
        for _ in range(self.random.randint(1, 4)):
            s = self.statement(S3_PATTERNS + OBJECT_ACTIONS + BUCKET_ACTIONS,
                               resources_in(bucket.name)[1:], 0.25)
            if "Resource" in s:
                s["Resource"].append(m.S3 + bucket.name)
            statements.append(self.with_principal(s))
        return statements

    def trust_policy(self):
        statements = [self.statement(["sts:AssumeRole"], None, 0.1) for _ in range(2)]
        return [self.with_principal({"Action": s.pop("NotAction", None), **s})
                for s in statements]

    def acl(self, bucket, *more):
        grantees = self.all("tenant", "colleague") + [self.root.who]
        if "BlockPublicAcls" not in bucket.block or self.chance(0.3):
            grantees += [m.EVERYBODY, m.SIGNERS]
        return [(grantee, self.pick(["READ", "READ_ACP", "WRITE_ACP", "FULL_CONTROL", *more]))
                for grantee in self.some(grantees, 3)]

    # ---- Changes ----

    def populate(self):
        root = m.Entity("root", "root")
        self.root = m.Caller(root, m.Key(root, "ROOTSKEY"))
        reply = self.raw.request("POST", path="/-/keys", body=json.dumps(
            {"name": "root", "access_key": "ROOTSKEY", "secret_key": SECRET}).encode())
        assert reply.status == 200, reply
        self.anonymous = m.Caller(m.Entity("anonymous", "anonymous"))
        self.callers.append(self.anonymous)
        self.admit(self.root)
        self.canonical[root] = self.as_root("GET", "/").xml.findtext("Owner/ID")
        self.as_root("POST", "/-/users", {"name": calls.BYSTANDER, "account": "root",
                                          "access_key": calls.BYSTANDER, "secret_key": SECRET})
        self.give_bystander_a_key()
        for name, kind in ("one", "tenant"), ("two", "colleague"), ("three", None), ("four", None):
            self.add_account(name, kind)
        for account in self.all(*ACCOUNTS):
            self.add_members(account)
        for number, owner in enumerate(self.all(*ACCOUNTS)[:4]):
            self.add_bucket(f"bucket{number}", owner)
        self.add_device("dev0")
        self.add_device("dev1")
        for bucket in self.buckets:
            self.refill(bucket)
        for change in [self.set_policy] * 8 + [self.add_key, self.join_group] * 4:
            change()

    def give_bystander_a_key(self):
        self.as_root("POST", "/-/keys", {"name": "/" + calls.BYSTANDER, "secret_key": SECRET,
                                         "access_key": calls.BYSTANDERS_KEY})

    def admit(self, caller):
        if caller.who.kind == "device":  # it cannot call STS, but a refusal has its ARN
            refusal = self.send(caller, Call("GET", "/", None)).body.decode()
            caller.who.id = re.search(r"arn:aws:iam::(\d+):", refusal)[1]
        elif not caller.who.within:
            reply = self.send(caller, calls.form("sts", "GetCallerIdentity", None))
            assert reply.status == 200, reply
            caller.who.id = reply.xml.findtext(".//Account")
        self.entities.append(caller.who)
        self.add_caller(caller)

    def add_caller(self, caller):
        """A new key takes the place of an old one with its name, but not of its sessions."""
        self.callers = [c for c in self.callers if c.session or not c.key
                        or self.keys_of(c) != self.keys_of(caller)] + [caller]

    def main_caller(self, who):
        return next(c for c in self.callers if c.who is who)

    def add_entity(self, who, policy, **fields):
        """An entity of an old name gets the old access key and secret too."""
        key = m.Key(who, f"KEY-OF-{who.account.name}-{who.name}".upper().ljust(16, "X"))
        if policy:
            who.policies["first"], fields["policy"] = policy, document(policy)
        reply = self.as_root("POST", "/-/users", {"name": who.name, "access_key": key.id,
                                                  "secret_key": SECRET, **fields})
        self.canonical[who] = json.loads(reply.body)["canonical_id"]
        self.admit(m.Caller(who, key))

    def add_account(self, name, kind=None, policy=None):
        kind = kind or self.pick(["tenant", "colleague"])
        self.add_entity(m.Entity(kind, name), policy, kind=kind)

    def add_user(self, account, name):
        self.add_entity(m.Entity("user", name, account),
                        self.policy() if self.chance(0.7) else None, account=account.name)

    def iam(self, action, entity, **fields):
        """The entity's account calls IAM, which its own policy may forbid."""
        if entity.kind != "policy":
            fields[entity.kind.title() + "Name"] = entity.name
        resource = f"{calls.IAM}{entity.kind}/{entity.name}"
        return self.check("iam:" + action, self.main_caller(entity.account),
                          calls.iam(action, resource, fields))

    def add_role(self, account):
        role = m.Entity("role", "worker", account, trust=self.trust_policy())
        if self.iam("CreateRole", role, AssumeRolePolicyDocument=document(role.trust)):
            self.entities.append(role)
            self.set_policy(role)

    def add_members(self, account):
        for name in self.some(["ann", "bob"], 2):
            self.add_user(account, name)
        self.add_role(account)
        group = m.Entity("group", "team", account)
        if self.iam("CreateGroup", group):
            self.entities.append(group)
            self.set_policy(group)

    def add_bucket(self, name, owner):
        bucket = m.Bucket(name, owner)
        assert self.send(self.main_caller(owner), Call("PUT", "/" + name, None)).status == 200
        self.as_root("PUT", f"/{name}/kept")
        self.uploads[bucket] = self.as_root("POST", f"/{name}/{calls.UPLOAD}",
                                            uploads="").xml.findtext("UploadId")
        self.buckets.append(bucket)

    def add_device(self, name):
        taken = [device.identity["settings"]["bucket"] for who, device in self.devices.items() if not who.removed]
        bucket, read = self.pick([b for b in self.buckets if b.name not in taken]), self.chance(0.5)
        device = Device(self.server, name, bucket.name, "--prefix", "dev/", *["--read"] * read)
        device.connection = device._connection = device.connect()
        who = m.Entity("device", name,
                       policies={"first": m.device_policy(bucket.name, "dev/", read)})
        self.devices[who] = device
        self.admit(m.Caller(who))

    def refill(self, bucket=None):
        """Opens a bucket, lets anybody write its objects, and gives it new settings."""
        bucket = bucket or self.bucket()
        for sub in "policy", "publicAccessBlock", "ownershipControls":
            self.as_root("DELETE", "/" + bucket.name, **{sub: ""})
        self.as_root("PUT", "/" + bucket.name, calls.WEBSITE, website="")
        bucket.policy, bucket.block, bucket.ownership = [], frozenset(), "ObjectWriter"
        bucket.acl, bucket.website = [(m.EVERYBODY, "WRITE")], True
        assert self.check("PutBucketAcl", self.root, calls.s3(
            "PUT", bucket, None, "PutBucketAcl", "acl",
            headers=calls.grant_headers(self, bucket.acl)))
        others, self.buckets = self.buckets, [bucket]
        for name in ["PutObject"] * 5:
            self.request(name)
        for name, share in [("PutObjectAcl", 1), ("PutObjectAcl", 1), ("PutBucketAcl", 1),
                            ("PutBucketOwnershipControls", 0.3), ("PutPublicAccessBlock", 0.5),
                            ("PutBucketPolicy", 0.9)]:
            if self.chance(share):
                self.check(name, self.root, CALLS[name](self))
        self.buckets = others

    def set_policy(self, who=None):
        who = who or self.pick(self.all("tenant", "colleague", "user", "role", "group"))
        policy = self.policy(broad=who.kind in ACCOUNTS)
        if who.kind == "group" and not who.within:
            self.as_root("POST", "/-/groups", document(policy), name=who.name, update="")
            who.policies["first"] = policy
        elif not who.within:
            who.policies = {"first": policy} if self.chance(0.7) else {}
            self.as_root("POST", "/-/users", {
                "name": who.name, "policy": document(policy) * len(who.policies)}, update="")
        elif self.iam(f"Put{who.kind.title()}Policy", who, PolicyName="second",
                      PolicyDocument=document(policy)):
            who.policies["second"] = policy

    def attach_policy(self):
        who = self.pick([e for e in self.all("user", "role", "group") if e.within])
        for arn in [name for name in who.policies if name.startswith("arn:")]:
            if self.iam(f"Detach{who.kind.title()}Policy", who, PolicyArn=arn):
                del who.policies[arn]
        self.sequence += 1
        managed, policy = m.Entity("policy", f"p{self.sequence}", who.account), self.policy()
        arn = f"{calls.IAM}policy/{managed.name}"
        if (self.iam("CreatePolicy", managed, PolicyName=managed.name,
                     PolicyDocument=document(policy))
                and self.iam(f"Attach{who.kind.title()}Policy", who, PolicyArn=arn)):
            who.policies[arn] = policy

    def set_trust(self):
        for role in self.all("role"):
            trust = self.trust_policy()
            if self.chance(0.3) and self.iam("UpdateAssumeRolePolicy", role,
                                             PolicyDocument=document(trust)):
                role.trust = trust

    def set_kind(self):
        who = self.pick(self.all("tenant", "colleague"))
        who.kind = "tenant" if who.kind == "colleague" else "colleague"
        self.as_root("POST", "/-/users", {"name": who.name, "kind": who.kind}, update="")

    def set_may_open(self):
        bucket = self.bucket()
        if bucket.may_open is not None or self.chance(0.5):
            if bucket.may_open is not None:
                self.as_root("DELETE", "/-/policy", bucket=bucket.name)
            bucket.may_open = None
            return
        bucket.may_open = self.some(self.all("tenant", "colleague", "user"), 8)
        self.as_root("POST", "/-/policy", {"version": 1, "bucket": bucket.name, "rules": [
            {"name": "open", "privacy": {"sealing": "cluster", "may_open": [
                full_name(e) for e in bucket.may_open]}}]})

    def join_group(self):
        """A user joins or leaves its account's group, or an account the operator's."""
        who = self.pick(self.all("tenant", "colleague", "user"))
        group = next((g for g in self.all("group") if g.within is who.within), None)
        if not group and not who.within:
            group = m.Entity("group", "staff")
            self.as_root("POST", "/-/groups", name=group.name)
            self.entities.append(group)
        leaves = group in who.groups
        if not who.within:
            self.as_root("DELETE" if leaves else "POST", "/-/groups/members", name=group.name,
                         user=who.name)
        elif not group or not self.iam("RemoveUserFromGroup" if leaves else "AddUserToGroup",
                                       group, UserName=who.name):
            return
        if leaves and group.policies and not (who.within or who.policies):
            who.policies = {"first": []}  # it stays restricted
        who.groups = [] if leaves else [group]

    def add_key(self, who=None, name=None, policy=None):
        self.sequence += 1
        who = who or self.pick(self.all(*ACCOUNTS, "user"))
        key = m.Key(who, name or f"FURTHERKEY{self.sequence:08}",
                    policy or (self.policy(broad=True) if self.chance(0.8) else None))
        self.as_root("POST", "/-/keys", {
            "name": full_name(who), "access_key": key.id, "secret_key": SECRET,
            **({"key_policy": document(key.policy)} if key.policy else {})})
        self.add_caller(m.Caller(who, key))

    def further_keys(self):
        return [c.key for c in self.callers if c.key and c.key.id.startswith("FURTHER")
                and not c.key.removed and not c.key.owner.removed]

    def replace_key(self):
        for key in self.further_keys()[-1:]:
            self.as_root("DELETE", "/-/keys", access_key=key.id)
            key.removed = True
            self.add_key(key.owner, key.id)

    def switch_key(self):
        key = self.main_caller(self.pick(self.all("user"))).key
        if self.iam("UpdateAccessKey", key.owner, AccessKeyId=key.id,
                    Status="Inactive" if key.enabled else "Active"):
            key.enabled = not key.enabled

    def switch_user(self):
        who = self.pick([e for e in self.all("user") if not e.outsider])
        who.enabled = not who.enabled
        self.as_root("PUT", "/minio/admin/v3/set-user-status", accessKey=who.name,
                     status="enabled" if who.enabled else "disabled")

    def rewrite(self, old, new):
        for policy in [b.policy for b in self.buckets] + [r.trust for r in self.all("role")]:
            m.rewrite(policy, old, new)

    def rename_user(self):
        who = self.pick(self.all("user"))
        old, name = who.arn, who.name + "x"
        if self.iam("UpdateUser", who, NewUserName=name):
            who.name = name
            for caller in self.callers:
                caller.ended |= caller.session is not None and caller.key.owner is who
            self.rewrite(old, who.arn)

    def remove(self, who):
        self.as_root("DELETE", "/-/users", name=full_name(who))
        who.removed = True
        self.rewrite(who.arn, None)

    def replace_member(self):
        who = self.pick(self.all("user", "role"))
        self.remove(who)
        if who.kind == "role":
            self.add_role(who.account)
        else:
            self.add_user(who.account, who.name)

    def replace_account(self):
        account = next(e for e in self.all(*ACCOUNTS) if e.name == "four")
        for who in self.all("user", "role", "group"):
            if who.within is account:
                if who.kind != "group":
                    self.remove(who)
                who.removed = True
        for user in json.loads(self.as_root("GET", "/-/users").body)["users"]:
            if user["name"] in ("four/extra", "four/role:extra"):
                self.as_root("DELETE", "/-/users", name=user["name"])
        self.remove(account)
        self.add_account("four", policy=self.policy(broad=True) if self.chance(0.5) else None)
        self.add_members(self.entities[-1])

    def replace_device(self):
        who = self.pick(self.all("device"))
        self.as_root("POST", "/-/devices/revoke", name=who.name)
        who.removed = True
        self.add_device(who.name)

    def step(self):
        if self.chance(0.08):
            self.pick([self.set_policy] * 6 + [self.refill] * 3 + [
                self.attach_policy, self.set_trust, self.set_kind, self.set_may_open,
                self.join_group, self.add_key, self.replace_key, self.switch_key,
                self.switch_user, self.rename_user, self.replace_member, self.replace_member,
                self.replace_account, self.replace_device])()
        elif self.chance(0.2):
            self.ask()
        else:
            self.request(self.pick(FREQUENT if self.chance(0.6) else list(CALLS)))

    def sweep(self):
        """Tries each operation with only its own actions, with all but one of them, and
        without credentials. Administration is also tried with a narrowed key of root.
        Other callers follow until both answers have been seen."""
        self.add_account("probe", "colleague")
        caller = self.callers[-1]
        self.add_key(self.root.who, policy=[{"Effect": "Allow", "Action": "*", "Resource": "*"}])
        narrow = self.callers[-1]
        self.check("GetSessionToken", self.root, CALLS["GetSessionToken"](self))
        for name, draw in CALLS.items():
            call = draw(self)
            for member, actions in ("NotAction", call.actions[-1:]), ("Action", call.actions):
                if actions and (member == "Action" or name not in UNDENIABLE):
                    policy = [{"Effect": "Allow", member: actions, "Resource": "*"}]
                    caller.who.policies = {"first": policy}
                    self.as_root("POST", "/-/users",
                                 {"name": "probe", "policy": document(policy)}, update="")
                self.check(name, caller, call)
            self.check(name, self.anonymous, draw(self))
            if name.startswith(("Admin", "iam:")):
                self.check(name, narrow, draw(self))
            for i in range(300 if name == "Website" else 30):
                if name == "Website" and i % 30 == 29:  # no object seems to be public
                    self.refill()
                call, other = draw(self), None
                for c in self.callers:
                    if c.valid and not self.seen[name, self.verdict(c, call).allowed]:
                        other = c
                if other:
                    self.check(name, other, call)
                if self.seen[name, True] and self.seen[name, False]:
                    break


def workable(deny):
    """The store refuses a Deny with an action that fits no resource, or with a key that no action has."""
    having = {"s3:prefix": "s3:ListBucket", "s3:ExistingObjectTag/colour": "s3:GetObject"}
    actions = deny["Action"] + [having[key] for _, key, _ in m.conditions(deny) if key in having]
    resources = deny.get("Resource")
    if resources is None or "*" in resources:
        return {**deny, "Action": actions}
    if any(action != "*" and not action.startswith("s3:") for action in actions):
        return {**deny, "Action": actions, "Resource": [*resources, "*"]}
    bucket = next((r.split("/")[0] for r in resources if r.startswith(m.S3)), m.S3 + "*")
    return {**deny, "Action": actions, "Resource": [*resources, bucket, bucket + "/pub/*"]}


def full_name(who):
    if who.kind == "device":
        return "device/" + who.name
    if not who.within:
        return who.name
    return f"{who.within.name * who.outsider}/{'role:' * (who.kind == 'role')}{who.name}"


def resources_in(bucket):
    return [m.S3 + bucket + rest
            for rest in ("", "/*", "/*", "/pub/*", "/???/a", "/${aws:username}/*")]


def describe(bucket):
    def grants(acl):
        return [(getattr(grantee, "name", grantee), given) for grantee, given in acl]

    objects = {key: (o.owner.name, grants(o.acl), o.tags) for key, o in bucket.objects.items()}
    return (f"{bucket.name} of {bucket.owner.name}, {bucket.ownership} {sorted(bucket.block)}, "
            f"may_open {bucket.may_open and [full_name(e) for e in bucket.may_open]}, "
            f"ACL {grants(bucket.acl)}, policy {bucket.policy}, objects {objects}")


def post_form(call, signer, token):
    fields = {"key": call.form_key}
    if signer:
        date = amz_date(time.time())
        fields.update({"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-date": date,
                       "x-amz-credential": f"{signer.access}/{signer.scope(date)}",
                       **({"x-amz-security-token": token} if token else {})})
        fields["policy"] = base64.b64encode(json.dumps({
            "expiration": "2199-01-01T00:00:00Z",
            "conditions": [{"bucket": call.path[1:]}, *({n: v} for n, v in fields.items())],
        }).encode()).decode()
        fields["x-amz-signature"] = mac(signer.key(date), fields["policy"]).hex()
    return ("".join(f'--cut\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                    for name, value in {**fields, "file": "x"}.items()) + "--cut--\r\n").encode()
