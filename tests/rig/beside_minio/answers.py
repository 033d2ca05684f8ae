"""Sends requests to one store, and reduces each answer to the facts that a client reads."""
import base64
import datetime
import json
import re
from xml.etree import ElementTree

from rig.access import sealed_body
from rig.access.minio_admin import Admin
from rig.s3.s3http import S3
from rig.s3.sigv4 import Signer, mac, uri_encode
from rig.util import content_md5

# Of these, the value counts. Of other headers with these beginnings, only that they are there.
EXACT_HEADERS = re.compile(
    r"content-(type|range|disposition|encoding|language)|cache-control|expires|etag|accept-ranges|x-content-type-options|"
    r"access-control-(allow-(origin|credentials|methods|headers)|max-age)|"
    r"x-amz-(meta-.*|checksum-.*|delete-marker|tagging-count|mp-parts-count|storage-class|object-lock-.*)")
READ_HEADERS = re.compile(r"last-modified|location|access-control-.*|x-amz-(?!id-2).*")
OF_OBJECTS = "content-type", "accept-ranges", "x-content-type-options"
# The values of these members differ between any two stores.
OWN_VALUES = re.compile(
    r".*(Id|ID|Marker|Token|Date|Modified|Initiated|Expiration|Location|DisplayName|AccessKey|Arn|Time|At|[tT]imestamp|"
    r"secretKey|expiration|policy|Message|sequencer|-id|-id-2|-endpoint|userAgent)")
PRESENT = "present"


def members(name, value):
    """Yields the path and the value of each leaf of an XML element or a JSON value. Empty ones count as missing."""
    if isinstance(value, ElementTree.Element):
        children = [(f"{name}/{child.tag}", child) for child in value]
        value = None if children else value.text
    elif isinstance(value, dict):
        children, value = [(f"{name}/{key}", child) for key, child in value.items()], None
    elif isinstance(value, list):
        children, value = [(name, child) for child in value], None
    else:
        children = []
    if value not in (None, ""):
        yield name, PRESENT if OWN_VALUES.fullmatch(name) else str(value)
    for path, child in children:
        yield from members(path, child)


def facts_of_document(root):
    found = {}
    for path, value in members("", root):
        found.setdefault("member " + path[1:], []).append(value)
    return {path: ",".join(sorted(values if path.endswith("Key") else set(values))) for path, values in found.items()}


def facts_of(reply, is_object):
    """Of a refusal, clients read the status and the code, and a browser whether it may see them."""
    code = reply.code or (reply.body.startswith(b'{"Code"') and json.loads(reply.body)["Code"])
    facts = {"answer": f"{reply.status} {code}" if reply.status >= 300 and code else str(reply.status)}
    for name, value in reply.headers.items():
        is_read = name == "access-control-allow-origin" or reply.status < 400
        if name in OF_OBJECTS and not (is_object and reply.status in (200, 206)):
            continue
        if is_read and name == "access-control-expose-headers":
            facts["header " + name] = "all" if "*" in value.split(", ") else value
        elif is_read and EXACT_HEADERS.fullmatch(name):
            facts["header " + name] = "any" if value == "*" else value
        elif is_read and READ_HEADERS.fullmatch(name):
            facts["header " + name] = PRESENT
    if reply.status >= 300 or not reply.body:
        return facts
    if is_object:
        return facts | {"body": content_md5(reply.body)}
    return facts | facts_of_document(reply.xml if reply.body.lstrip().startswith(b"<") else json.loads(reply.body))


class Caller:
    """Each method takes the name of its request first. The facts go into the store's @notes under that name."""

    def __init__(self, store, name, keys):
        self.store, self.name, self.keys = store, name, keys
        self.s3 = S3("127.0.0.1", store.port, *keys)

    def note(self, what, reply, is_object=False):
        if what is None:  # it only prepares others
            assert reply.status < 300, reply
        else:
            self.store.note(f"{self.name} {what}", facts_of(reply, is_object))
        return reply

    def __call__(self, what, method, target, body=b"", headers=(), **more):
        """@target is "BUCKET/KEY?QUERY", without escapes."""
        path, _, query = target.partition("?")
        query = [pair.partition("=")[::2] for pair in query.split("&") if pair]
        body, headers = body.encode() if isinstance(body, str) else body, dict(headers)
        if body.startswith(b"<") and headers.setdefault("Content-MD5", content_md5(body)) is None:
            del headers["Content-MD5"]
        reply = self.s3.request(method, path="/" + uri_encode(path, safe="/"), query=query, headers=headers, body=body,
                                sign=self.keys[0] is not None, **more)
        reads = method in ("GET", "HEAD") and "/" in path.rstrip("/") and all(
            name.startswith("response-") or name in ("versionId", "partNumber", "x-id") for name, _ in query)
        return self.note(what, reply, reads)

    def link(self, what, method, path, query=(), headers=(), body=b"", **terms):
        """A presigned URL, as a web page uses it."""
        signed = self.s3.signer.presign(method, "/" + path, query, self.s3.netloc, **terms)
        reply = self.s3.request(method, path="/" + path, raw_query=signed, headers=headers, body=body, sign=False)
        return self.note(what, reply, method == "GET")

    def form(self, what, bucket, fields, conditions=(), unsigned=()):
        """An upload by an HTML form. Its policy names the @fields, but not those @unsigned."""
        now = datetime.datetime.now(datetime.timezone.utc)
        date = now.strftime("%Y%m%dT%H%M%SZ")
        signer = self.s3.signer
        if self.keys[0]:
            fields = fields | {"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-date": date,
                               "x-amz-credential": f"{self.keys[0]}/{signer.scope(date)}"}
            named = [["starts-with", "$key", ""], *(["eq", "$" + k, v] for k, v in fields.items() if k != "key")]
            policy = base64.b64encode(json.dumps({
                "expiration": (now + datetime.timedelta(hours=1)).strftime("%Y-%m-%dT%H:%M:%S.000Z"),
                "conditions": [["eq", "$bucket", bucket], *named, *conditions]}).encode()).decode()
            fields |= {"policy": policy, "x-amz-signature": mac(signer.key(date), policy).hex()}
        parts = [f'name="{name}"\r\n\r\n{value}' for name, value in (fields | dict(unsigned)).items()]
        parts.append('name="file"; filename="scan.txt"\r\nContent-Type: text/plain\r\n\r\nscanned')
        body = "".join(f"--edge\r\nContent-Disposition: form-data; {part}\r\n" for part in parts) + "--edge--\r\n"
        return self.note(what, self.s3.request(
            "POST", bucket, headers={"Content-Type": "multipart/form-data; boundary=edge"}, body=body.encode(), sign=False))

    def admin(self, what, method, call, body=None, **query):
        reply = Admin(self.store, *self.keys).send(method, call, body, **query)
        if reply.status == 200 and reply.body and not is_json(reply.body):
            reply.body = sealed_body.unseal(self.keys[1], reply.body)
        reply.headers = {}  # MinIO's admin library reads none
        return self.note(what, reply)

    def sts(self, what, region="us-east-1", **fields):
        body = Signer.canonical_query({"Version": "2011-06-15", **fields}.items()).encode()
        return self.note(what, self.s3.request(
            "POST", headers={"Content-Type": "application/x-www-form-urlencoded"}, body=body,
            signer=Signer(*self.keys, region, "sts")))


def is_json(data):
    try:
        json.loads(data)
    except ValueError:
        return False
    return True


class Store:
    def __init__(self, port, root_keys, receiver=None, is_real=False):
        self.port, self.receiver, self.is_real, self.notes = port, receiver, is_real, {}
        self.root, self.anonymous = self.caller("root", *root_keys), self.caller("anonymous", None, None)

    def caller(self, name, *keys):
        return Caller(self, name, keys)

    def note(self, name, facts):
        assert name not in self.notes, f"two requests are called {name}"
        self.notes[name] = facts


def differences(minio, godwit):
    """Yields a line for each fact that differs. If the answers differ, nothing else about them counts."""
    for name in sorted(minio.notes.keys() | godwit.notes.keys()):
        theirs, ours = (store.notes.get(name, {"answer": "unsent"}) for store in (minio, godwit))
        for fact in ["answer"] if theirs.get("answer") != ours.get("answer") else sorted(theirs.keys() | ours.keys()):
            if theirs.get(fact) != ours.get(fact):
                yield f"{name}: {fact}: {theirs.get(fact, 'none')} -> {ours.get(fact, 'none')}"
