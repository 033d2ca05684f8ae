"""A server on which callers take the ways of effect_ways.py, and a model of what policies
then see. The model follows docs/reference/ACCESS.md, and not the server's code."""
import base64
import hashlib
import json
import operator
import re
import time
from urllib.parse import urlencode

from rig.access import access_model as m
from rig.access.access_calls import SECRET, document, xml
from rig.access.effect_ways import BUCKET, DAY, DEFAULTS, Near, iso
from rig.access.key_table import TABLE, has_key
from rig.edge import edge_device
from rig.s3.sigv4 import UNSIGNED, Signer, amz_date, mac
from rig.setups import REGION

BROWSER = {"User-Agent": "a browser", "Referer": "https://site.test/"}
AGE = 600  # seconds since URLs and forms were signed
# The keys that S3 can have, with an example for those that stand for many.
EXAMPLES = {"aws:PrincipalTag/*": "team", "aws:RequestTag/*": "team"}
KEYS = [key.replace("*", EXAMPLES.get(key, "colour")) for key, actions in TABLE.items()
        if any(action == "*" or action.startswith("s3:") for action in actions)]
ALLOW_ALL = {"Effect": "Allow", "Action": "*", "Resource": "*"}


def implied_by(way, effect):
    """A public grant in the request's own headers also counts as its canned ACL."""
    grant = (way.form or way.headers).get("x-amz-grant-read", "")
    is_public = "AuthenticatedUsers" in grant and effect.values.get("s3:x-amz-grant-read") == grant
    return {"s3:x-amz-acl": "authenticated-read"} if is_public else effect.implied


class Stage:
    """The callers are "user", "url" and "session" for the user ann, "anonymous" and "device"."""

    def __init__(self, server):
        self.raw, self.sequence = server.raw(), 1
        self.connection = self.raw.connect()
        self.admin("/-/users", name="ann", account="root", access_key="ANNSKEY", secret_key=SECRET)
        self.friend = self.admin("/-/users", name="friend")["canonical_id"]
        self.owner = self.as_root("GET", "/").xml.findtext("Owner/ID")
        self.ann = Signer("ANNSKEY", SECRET)
        self.query(self.raw.signer, "iam", "TagUser", UserName="ann",
                   **{"Tags.member.1.Key": "team", "Tags.member.1.Value": "blue"})
        self.identity = self.query(self.ann, "sts", "GetCallerIdentity")
        self.account = self.identity("Account")
        self.session = self.query(self.ann, "sts", "GetSessionToken")
        for name in "chosen", "standing":
            server.cli("kms", "add", name, env={"GODWIT_CA_BUNDLE": server.tls_ca})
        for bucket in BUCKET, DEFAULTS:
            self.as_root("PUT", "/" + bucket, {}, {"x-amz-bucket-object-lock-enabled": "true"})
        self.new_object()
        self.as_root("PUT", "/" + DEFAULTS, {"object-lock": ""}, body=xml(
            "ObjectLockConfiguration", xml("ObjectLockEnabled", "Enabled"),
            xml("Rule", xml("DefaultRetention", Mode="GOVERNANCE", Days="5"))))
        self.as_root("PUT", "/" + DEFAULTS, {"encryption": ""}, body=xml(
            "ServerSideEncryptionConfiguration", xml("Rule", xml(
                "ApplyServerSideEncryptionByDefault", SSEAlgorithm="aws:kms",
                KMSMasterKeyID="standing"))))
        self.device = edge_device.Device(server, "sensor", BUCKET)

    def close(self):
        self.device.close()
        self.connection.close()

    def as_root(self, method, path, query=(), headers=(), body="", check=True):
        reply = self.raw.request(method, path=path, query=query, headers=headers,
                                 body=body.encode(), connection=self.connection)
        assert reply.status < 300 or not check, (method, path, query, reply)
        return reply

    def admin(self, path, query=(), **members):
        return json.loads(self.as_root("POST", path, query, body=json.dumps(members)).body)

    def query(self, signer, service, action, **fields):
        reply = self.raw.request(
            "POST", path="/", signer=Signer(signer.access, signer.secret, service=service),
            headers={"Content-Type": "application/x-www-form-urlencoded"},
            body=urlencode({"Action": action, **fields, "Version": {
                "iam": "2010-05-08", "sts": "2011-06-15"}[service]}).encode())
        assert reply.status == 200, reply
        return lambda name: reply.xml.findtext(".//" + name)

    def new_path(self, bucket=BUCKET):
        self.sequence += 1
        return f"/{bucket}/k{self.sequence}"

    def new_object(self, headers={}):
        """Its path, version and ETag. It has the tag colour=red."""
        path = self.new_path()
        reply = self.as_root("PUT", path, {}, {"x-amz-tagging": "colour=red", **headers})
        return path, reply.headers["x-amz-version-id"], reply.headers["etag"].strip('"')

    # ---- What policies see ----

    def context(self, caller, way):
        """The keys that do not depend on the effect. None stands for an unknown value."""
        now = int(time.time())
        keys = {"aws:SourceIp": "127.0.0.1", "aws:SecureTransport": "true", "s3:TlsVersion": "1.3",
                "aws:CurrentTime": Near(now, DAY, "Date"), "aws:EpochTime": Near(now, DAY),
                "aws:RequestedRegion": REGION, "aws:ViaAWSService": "false",
                "aws:ResourceAccount": self.account, "s3:ResourceAccount": self.account}
        if caller == "device":
            return {**keys, "aws:PrincipalIsAWSService": "false", "aws:PrincipalType": "User",
                    **dict.fromkeys(["aws:PrincipalArn", "aws:PrincipalAccount", "aws:userid",
                                     "aws:username"])}
        keys.update({"aws:UserAgent": BROWSER["User-Agent"], "aws:Referer": BROWSER["Referer"]})
        if caller == "anonymous":
            return {**keys, "aws:PrincipalType": "Anonymous", "aws:userid": "anonymous",
                    "aws:PrincipalAccount": "anonymous"}
        keys.update({"aws:PrincipalType": "User", "aws:PrincipalIsAWSService": "false",
                     "aws:PrincipalArn": self.identity("Arn"), "aws:username": "ann",
                     "aws:PrincipalAccount": self.account, "aws:userid": self.identity("UserId"),
                     "aws:PrincipalTag/team": "blue", "s3:signatureversion": "AWS4-HMAC-SHA256",
                     "s3:authType": "REST-HEADER",
                     "s3:x-amz-content-sha256": hashlib.sha256(body_of(way)).hexdigest()})
        if caller == "session":
            keys.update({"aws:TokenIssueTime": Near(now, DAY, "Date"),
                         "aws:MultiFactorAuthPresent": "false"})
        if way.form or caller == "url":
            keys.update({"s3:authType": "POST" if way.form else "REST-QUERY-STRING",
                         "s3:signatureAge": Near(AGE * 1000 + 3600000, 3600001),
                         "s3:x-amz-content-sha256": UNSIGNED})
        return keys

    def questions(self, caller, way):
        """Each action that is judged, with the values that the table lets it have."""
        context = self.context(caller, way)
        return [(e.action, {key: value for key, value in {**context, **e.values, **more}.items()
                            if has_key(e.action, key)})
                for e in way.effects for more in [{}] + [implied_by(way, e)] * bool(implied_by(way, e))]

    # ---- Requests ----

    def set_policy(self, statements):
        self.admin("/-/users", {"update": ""}, name="/ann", policy=document(statements))

    def allows(self, caller, way, statements):
        """Takes the way under a policy with these statements. A Deny that the store refuses
        is left out, so the caller checks that it could not have matched."""
        try:
            return self.allows_under(caller, way, statements)
        except AssertionError as refusal:
            if "never occurs with" not in str(refusal):
                raise
        return self.allows_under(caller, way, [s for s in statements if s["Effect"] != "Deny"])

    def allows_under(self, caller, way, statements):
        if caller in ("anonymous", "device"):
            bucket = way.path.split("/")[1]
            self.as_root("PUT", "/" + bucket, {"policy": ""}, body=document([
                {**s, "Principal": "*", "Resource": [m.S3 + bucket, f"{m.S3}{bucket}/*"],
                 **({"Action": "s3:*"} if s is ALLOW_ALL else {})} for s in statements]))
            try:
                return self.send(caller, way)
            finally:
                self.as_root("DELETE", "/" + bucket, {"policy": ""})
        self.set_policy(statements)
        return self.send(caller, way)

    def send(self, caller, way):
        if caller == "device":
            self.sequence += 1
            status = edge_device.decode_answer(self.device.ask("POST", "batch", edge_device.encode(
                [edge_device.Item(self.sequence, **way.delivery)], 1), way.headers)[1])
            assert status[self.sequence] in (edge_device.STORED, edge_device.DENIED)
            return status[self.sequence] == edge_device.STORED
        signer, headers, body = self.ann, {**BROWSER, **way.headers}, body_of(way)
        query = list(way.query.items() if isinstance(way.query, dict) else way.query)
        token = {}
        if caller == "session":
            signer = Signer(self.session("AccessKeyId"), self.session("SecretAccessKey"))
            token = {"x-amz-security-token": self.session("SessionToken")}
        if way.form:
            headers["Content-Type"] = "multipart/form-data; boundary=cut"
            body = form_of(way, caller != "anonymous" and signer, token)
        elif caller == "url":
            query = presigned(signer, way, query, {"Host": self.raw.netloc, **headers})
        else:
            headers.update(token)
        reply = self.raw.request(way.method, path=way.path, query=query, headers=headers,
                                 body=body, signer=signer, connection=self.connection,
                                 sign=caller in ("user", "session") and not way.form)
        refused = reply.code == "AccessDenied" or way.method == "HEAD" and reply.status == 403
        assert refused or reply.status < 300 or way.fails, (way, reply)
        return not refused


def body_of(way):
    return way.body.encode() if isinstance(way.body, str) else way.body


def presigned(signer, way, query, headers):
    date, names = amz_date(time.time() - AGE), sorted(map(str.lower, headers))
    query = query + [("X-Amz-Algorithm", "AWS4-HMAC-SHA256"), ("X-Amz-Date", date),
                     ("X-Amz-Credential", f"{signer.access}/{signer.scope(date)}"),
                     ("X-Amz-Expires", str(DAY)), ("X-Amz-SignedHeaders", ";".join(names))]
    return query + [("X-Amz-Signature", signer.signature(
        way.method, way.path, query, list(headers.items()), names, UNSIGNED, date))]


def form_of(way, signer, token):
    fields = dict(way.form)
    if signer:
        date = amz_date(time.time() - AGE)
        fields.update({"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-date": date, **token,
                       "x-amz-credential": f"{signer.access}/{signer.scope(date)}"})
        fields["policy"] = base64.b64encode(json.dumps({
            "expiration": "2199-01-01T00:00:00Z",
            "conditions": [{"bucket": way.path[1:]}, *({n: v} for n, v in fields.items())],
        }).encode()).decode()
        fields["x-amz-signature"] = mac(signer.key(date), fields["policy"]).hex()
    return ("".join(f'--cut\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                    for name, value in {**fields, "file": "x"}.items()) + "--cut--\r\n").encode()


# ---- Conditions: an operator, a key, and the values that it wants ----

def pinning(key, values):
    """Conditions that all hold only if @key has its value among @values, or lacks one."""
    value = values.get(key)
    if value is None:
        return [("Null", key, [str(key not in values).lower()])]
    if isinstance(value, Near):
        show = iso if value.kind == "Date" else str
        return [(value.kind + "GreaterThan", key, [show(value.value - value.slack)]),
                (value.kind + "LessThan", key, [show(value.value + value.slack)])]
    if isinstance(value, list):
        return [("ForAllValues:StringEquals", key, value),
                *(("ForAnyValue:StringEquals", key, [one]) for one in value)]
    return [("StringEquals", key, [value])]


def opposite(condition):
    test, key, wanted = condition
    if test == "Null":
        return test, key, [str(wanted == ["false"]).lower()]
    if "Than" in test:
        kind, order = re.fullmatch("(.*)(Greater|Less)Than", test).groups()
        return f"{kind}{'Less' if order == 'Greater' else 'Greater'}ThanEqualsIfExists", key, wanted
    return {"StringEquals": "StringNotEquals",
            "ForAllValues:StringEquals": "ForAnyValue:StringNotEquals",
            "ForAnyValue:StringEquals": "ForAllValues:StringNotEquals"}[test], key, wanted


def holds(condition, values):
    test, key, wanted = condition
    value = values.get(key)
    if test == "Null":
        return (key not in values) == (wanted == ["true"])
    if test.startswith("For"):
        each = [m.holds(test.split(":")[1], wanted, one) for one in m.listed(value or [])]
        return all(each) if test.startswith("ForAll") else any(each)
    if isinstance(value, Near):
        mine, theirs = ((iso(value.value), wanted[0]) if value.kind == "Date"
                        else (value.value, int(wanted[0])))
        return (operator.gt if "Greater" in test else operator.lt)(mine, theirs)
    return m.holds(test, wanted, value)


def statement(effect, action, *conditions):
    tests: dict = {}
    for test, key, wanted in conditions:
        tests.setdefault(test, {})[key] = wanted
    return {"Effect": effect, "Action": action, "Resource": "*", "Condition": tests}
