"""What mc, minio-js, minio-py, the AWS SDKs, tus servers and web pages send. Each scene runs once on each store."""
import gzip
import json
import tarfile
import time

from rig.access.minio_admin import Admin
from rig.beside_minio.answers import facts_of_document
from rig.s3.s3http import checksum
from rig.s3.sigv4 import UNSIGNED

SCENES = []
PART = bytes(5 << 20)
ORIGIN = {"Origin": "https://app.example"}
UNKNOWN_VERSION = "11111111-2222-4333-8444-555555555555"
TAGS = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"
VERSIONING = "<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>"
RULE = "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status>%s</Rule></LifecycleConfiguration>"
NOTIFY = ("<NotificationConfiguration><QueueConfiguration><Id></Id>%s<Queue>arn:minio:sqs::%s:webhook</Queue>"
          "</QueueConfiguration></NotificationConfiguration>")
LOCATION = "<CreateBucketConfiguration><LocationConstraint>%s</LocationConstraint></CreateBucketConfiguration>"
HOOK, TOKEN = "PRIMARY", "token-of-the-hook"


def scene(play):
    SCENES.append(play)
    return play


def policy(*statements, **more):
    return {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": actions.split(), "Resource": ["arn:aws:s3:::" + r for r in resources.split()], **more}
        for actions, resources in statements]}


def deletion(*keys, quiet=False):
    return f"<Delete>{'<Quiet>true</Quiet>' * quiet}{''.join(f'<Object><Key>{k}</Key></Object>' for k in keys)}</Delete>"


def completion(*parts):
    rows = "".join(f"<Part><PartNumber>{n}</PartNumber><ETag>{etag}</ETag></Part>" for n, etag in parts)
    return f"<CompleteMultipartUpload>{rows}</CompleteMultipartUpload>"


def add_user(s, name, document):
    """Returns the user, and a service account of it."""
    if isinstance(document, dict):
        s.root.admin(None, "PUT", "add-canned-policy", document, name=name)
    s.root.admin(None, "PUT", "add-user", {"secretKey": "secret-of-" + name, "status": "enabled"}, accessKey=name)
    s.root.admin(None, "POST", "idp/builtin/policy/attach",
                 {"policies": [name if isinstance(document, dict) else document], "user": name})
    keys = name + "-key", "secret-of-key"
    s.root.admin(None, "PUT", "add-service-account", {"targetUser": name, "accessKey": keys[0], "secretKey": keys[1]})
    return s.caller("user", name, "secret-of-" + name), s.caller("service", *keys)


@scene
def buckets(s):
    root = s.root
    root("makes a bucket", "PUT", "first")
    root("makes it again", "PUT", "first")
    root("makes a bucket with a slash", "PUT", "second/")
    for region in "us-east-1", "eu-west-1", "":
        root(f"makes a bucket in the region '{region}'", "PUT", f"in-{region}x", LOCATION % region)
        root.s3.request("DELETE", f"in-{region}x")
    for name in "Upper", "a_b", "ab", "minio":
        root(f"makes the bucket {name}", "PUT", name)
    root("lists buckets", "GET", "")
    root(None, "PUT", "first/a", "x")
    for bucket in "first", "absent":
        root(f"heads the bucket {bucket}", "HEAD", bucket)
        for setting in ("location versioning policy policyStatus tagging lifecycle encryption object-lock replication "
                        "notification cors acl website logging accelerate requestPayment uploads").split():
            root(f"gets {setting} of {bucket}", "GET", f"{bucket}?{setting}")
        for setting in "policy tagging lifecycle encryption replication cors".split():
            root(f"deletes {setting} of {bucket}", "DELETE", f"{bucket}?{setting}")
        root(f"deletes the bucket {bucket}", "DELETE", bucket)
    root("deletes a bucket by force", "DELETE", "first", headers={"x-minio-force-delete": "true"})
    root("deletes an empty bucket", "DELETE", "second")


@scene
def settings(s):
    root = s.root
    root(None, "PUT", "set")
    days = "<Expiration><Days>30</Days></Expiration>"
    for name, setting, body in (
            ("tags", "tagging", TAGS), ("versioning", "versioning", VERSIONING % "Enabled"),
            ("a suspension", "versioning", VERSIONING % "Suspended"),
            ("an expiry", "lifecycle", RULE % f"<Filter><Prefix>tmp/</Prefix></Filter>{days}"),
            ("an expiry without a filter", "lifecycle", RULE % days),
            ("a number of versions", "lifecycle", RULE % (
                "<Filter></Filter><NoncurrentVersionExpiration><NewerNoncurrentVersions>2</NewerNoncurrentVersions>"
                "</NoncurrentVersionExpiration>")),
            ("CORS rules", "cors", "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>"
                                   "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>"),
            ("a policy", "policy", json.dumps(policy(("s3:GetObject", "set/*"), Principal={"AWS": ["*"]}))),
            ("no events", "notification", "<NotificationConfiguration></NotificationConfiguration>")):
        if root(f"sets {name}", "PUT", f"set?{setting}", body).status < 300:
            root(f"gets {name}", "GET", f"set?{setting}")
    root("sets a policy that is no JSON", "PUT", "set?policy", "{")
    root("sets an empty policy", "PUT", "set?policy", "")
    root("sets a policy of another bucket", "PUT", "set?policy",
         json.dumps(policy(("s3:GetObject", "other/*"), Principal="*")))
    root("sets the bucket's ACL to private", "PUT", "set?acl", headers={"x-amz-acl": "private"})
    root("sets events for an unknown target", "PUT", "set?notification",
         NOTIFY % ("<Event>s3:ObjectCreated:*</Event>", "unknown"))


@scene
def objects(s):
    root = s.root
    root(None, "PUT", "obj")
    kept = {"Content-Type": "text/plain", "Cache-Control": "max-age=60", "Content-Disposition": 'inline; filename="a"',
            "Content-Language": "de", "X-Amz-Meta-Original-Name": "A b", "x-amz-tagging": "k=v"}
    etag = root("puts an object", "PUT", "obj/a?x-id=PutObject", "0123456789", kept).headers["etag"]
    for name, key, body, headers in (
            ("no type", "plain.png", "x", {}), ("an empty object", "empty", "", {}), ("a folder", "dir/", "", {}),
            ("an odd key", "a b+c&é=.txt", "x", {}), ("two slashes", "x//y", "x", {}), ("a dot", "x/./y", "x", {}),
            ("a private ACL", "private", "x", {"x-amz-acl": "private"}),
            ("reduced redundancy", "rrs", "x", {"x-amz-storage-class": "REDUCED_REDUNDANCY"}),
            ("a CRC32", "crc", "x", {"x-amz-checksum-crc32": checksum("crc32", b"x"), "x-amz-sdk-checksum-algorithm": "CRC32"}),
            ("a wrong CRC32", "bad", "x", {"x-amz-checksum-crc32": checksum("crc32", b"y")}),
            ("a wrong MD5", "bad", "x", {"Content-MD5": checksum("md5", b"y")}),
            ("an odd Expires", "expires", "x", {"Expires": "0"}),
            ("much metadata", "much", "x", {"x-amz-meta-long": "x" * 3000}),
            ("If-None-Match", "a", "0123456789", {"If-None-Match": "*"}),
            ("If-Match of a missing key", "matched", "x", {"If-Match": etag})):
        if root(f"puts {name}", "PUT", f"obj/{key}", body, headers).status == 200:
            root(f"gets {name}", "GET", f"obj/{key}", headers={"x-amz-checksum-mode": "ENABLED"} if key == "crc" else {})
    root("puts a leading slash", "PUT", "obj//lead", "x")
    root("gets it without the slash", "GET", "obj/lead")
    root("puts an unsigned payload", "PUT", "obj/unsigned", "x", payload=UNSIGNED)
    root.note("puts signed chunks", root.s3.put_chunked("obj", "chunks", b"x" * 70000, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"))
    root.note("puts a trailer", root.s3.put_chunked("obj", "trailer", b"x", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
                                                    [("x-amz-checksum-crc32", checksum("crc32", b"x"))]))
    root("puts into a missing bucket", "PUT", "absent/a", "x")
    for method in "GET", "HEAD":
        for name, target, headers in (
                ("an object", "obj/a", {}), ("a missing key", "obj/absent", {}), ("a missing bucket", "absent/a", {}),
                ("a missing folder", "obj/absent/", {}), ("a range", "obj/a", {"Range": "bytes=2-4"}),
                ("a tail", "obj/a", {"Range": "bytes=-3"}), ("a long range", "obj/a", {"Range": "bytes=5-99"}),
                ("a range beyond the end", "obj/a", {"Range": "bytes=10-"}), ("a bad range", "obj/a", {"Range": "bytes=4-2"}),
                ("a range of nothing", "obj/empty", {"Range": "bytes=0-"}), ("part 1", "obj/a?partNumber=1", {}),
                ("a cached object", "obj/a", {"If-None-Match": etag}), ("a changed object", "obj/a", {"If-Match": '"0"'}),
                ("a bare ETag", "obj/a", {"If-Match": etag.strip('"')}), ("the version null", "obj/a?versionId=null", {}),
                ("an empty version", "obj/a?versionId=", {}), ("a bad version", "obj/a?versionId=undefined", {}),
                ("a download", "obj/a?response-content-disposition=attachment&response-content-type=text/html", {})):
            root(f"{method}s {name}", method, target, headers=headers)
    for key in "a", "absent":
        root(f"gets the tags of {key}", "GET", f"obj/{key}?tagging")
        root(f"sets the tags of {key}", "PUT", f"obj/{key}?tagging", TAGS)
        root(f"deletes the tags of {key}", "DELETE", f"obj/{key}?tagging")
        root(f"gets the ACL of {key}", "GET", f"obj/{key}?acl")
        root(f"gets the attributes of {key}", "GET", f"obj/{key}?attributes",
             headers={"x-amz-object-attributes": "ETag,ObjectSize,StorageClass"})
        root(f"gets the retention of {key}", "GET", f"obj/{key}?retention")
        root(f"copies {key}", "PUT", "obj/copy", headers={"x-amz-copy-source": f"/obj/{key}"})
    root("gets a copy", "GET", "obj/copy")
    root("copies onto itself", "PUT", "obj/a", headers={"x-amz-copy-source": "obj/a"})
    root("replaces metadata", "PUT", "obj/a", headers={
        "x-amz-copy-source": "obj/a", "x-amz-metadata-directive": "REPLACE", "x-amz-meta-new": "1"})
    root("gets replaced metadata", "GET", "obj/a")
    root("copies with a lower-case directive", "PUT", "obj/copy",
         headers={"x-amz-copy-source": "obj/a", "x-amz-metadata-directive": "replace"})
    for name in "an object", "it again":
        root(f"deletes {name}", "DELETE", "obj/copy")
    root("deletes in a missing bucket", "DELETE", "absent/a")
    root("deletes several", "POST", "obj?delete", deletion("empty", "absent"))
    root("deletes one twice", "POST", "obj?delete", deletion("crc", "crc"))
    root("deletes quietly", "POST", "obj?delete", deletion("rrs", quiet=True))
    root("deletes none", "POST", "obj?delete", deletion())
    root("deletes without an MD5", "POST", "obj?delete", deletion("private"), {"Content-MD5": None})


@scene
def listings(s):
    root = s.root
    root(None, "PUT", "list")
    for key in "a", "b c+d", "dir/", "dir/x", "dir/sub/y", "z":
        root(None, "PUT", f"list/{key}", "" if key.endswith("/") else "x", {"Content-Type": "text/plain", "x-amz-meta-m": "1"})
    for query in ("", "delimiter=/", "prefix=dir/&delimiter=/", "prefix=absent/", "prefix=/", "max-keys=2", "max-keys=0",
                  "max-keys=5000", "max-keys=-1", "encoding-type=url", "prefix=&delimiter=&encoding-type=url"):
        for name, kind in ("V1", ""), ("V2", "list-type=2"), ("versions", "versions"):
            root(f"lists {name} with '{query}'", "GET", f"list?{kind}&{query}")
    for query in "start-after=b", "fetch-owner=true", "metadata=true", "continuation-token=", "start-after=&max-keys=":
        root(f"lists V2 with '{query}'", "GET", f"list?list-type=2&{query}")
    root("lists V1 with a marker", "GET", "list?marker=b")
    root("lists a missing bucket", "GET", "absent?list-type=2")


@scene
def uploads_in_parts(s):
    """A tus server lists the parts to learn its offset, and probes keys that are missing."""
    root = s.root
    root(None, "PUT", "tus")

    def begin(what, key):
        begun = root(what, "POST", f"tus/{key}?uploads", headers={"x-amz-meta-filename": "film"})
        return f"tus/{key}?uploadId={begun.xml.findtext('UploadId')}"

    upload = begin("begins an upload", "film")
    root("lists no parts", "GET", upload)
    first = root("puts a part", "PUT", upload + "&partNumber=1", PART).headers["etag"]
    root("puts the part again", "PUT", upload + "&partNumber=1", PART)
    last = root("puts the last part", "PUT", upload + "&partNumber=2", "end").headers["etag"]
    root("puts part 0", "PUT", upload + "&partNumber=0", "x")
    for query in "", "&max-parts=1", "&max-parts=0", "&part-number-marker=1", "&part-number-marker=0", "&part-number-marker=":
        root(f"lists parts with '{query}'", "GET", upload + query)
    for query in "prefix=film", "prefix=fi", "prefix=film&key-marker=&upload-id-marker=&delimiter=&max-uploads=1000":
        root(f"lists uploads with '{query}'", "GET", f"tus?uploads&{query}")
    for name, parts in ("no part", []), ("a wrong ETag", [(1, last)]), ("parts in disorder", [(2, last), (1, first)]):
        root(f"completes with {name}", "POST", upload, completion(*parts))
    for name in "an upload", "it again":
        root(f"completes {name}", "POST", upload, completion((1, first.strip('"')), (2, last)))
    root("heads an object of parts", "HEAD", "tus/film")
    root("gets part 2", "GET", "tus/film?partNumber=2")
    root("gets part 3", "GET", "tus/film?partNumber=3")
    root("lists the parts of a completed upload", "GET", upload)
    root("aborts a completed upload", "DELETE", upload)
    root("copies an object of parts", "PUT", "tus/copy", headers={"x-amz-copy-source": "tus/film"})

    upload = begin(None, "joined")
    root("copies a part", "PUT", upload + "&partNumber=1",
         headers={"x-amz-copy-source": "tus/film", "x-amz-copy-source-range": "bytes=0-9"})
    small = [(n, root(None, "PUT", upload + f"&partNumber={n}", "x").headers["etag"]) for n in (1, 2)]
    root("completes with a small part", "POST", upload, completion(*small))
    for name in "an upload", "it again":
        root(f"aborts {name}", "DELETE", upload)
    root("puts a part of an aborted upload", "PUT", upload + "&partNumber=1", "x")
    root("aborts an unknown upload", "DELETE", "tus/joined?uploadId=unknown")
    root("lists the parts of an unknown upload", "GET", "tus/joined?uploadId=unknown")
    upload = begin(None, "nothing")
    root("completes an empty upload", "POST", upload,
         completion((1, root("puts an empty part", "PUT", upload + "&partNumber=1").headers["etag"])))


@scene
def versions_and_locks(s):
    root = s.root
    root("makes a locked bucket", "PUT", "locked", headers={"x-amz-bucket-object-lock-enabled": "true"})
    root("gets its lock", "GET", "locked?object-lock")
    root("suspends its versions", "PUT", "locked?versioning", VERSIONING % "Suspended")
    version = "locked/a?versionId=" + root("puts a version", "PUT", "locked/a", "1").headers["x-amz-version-id"]
    marker = "locked/a?versionId=" + root("adds a marker", "DELETE", "locked/a").headers["x-amz-version-id"]
    root("lists a marker", "GET", "locked?versions")
    root("deletes a key that never was", "DELETE", "locked/never")
    for method in "GET", "HEAD":
        for name, target in (("a deleted key", "locked/a"), ("a version", version), ("a marker", marker),
                             ("an unknown version", f"locked/a?versionId={UNKNOWN_VERSION}")):
            root(f"{method}s {name}", method, target)
    root("deletes an unknown version", "DELETE", f"locked/a?versionId={UNKNOWN_VERSION}")
    root("deletes a marker", "DELETE", marker)
    for setting, body in (("legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>"), ("retention", (
            "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2199-01-01T00:00:00Z</RetainUntilDate></Retention>"))):
        root(f"gets no {setting}", "GET", f"{version}&{setting}")
        root(f"sets a {setting}", "PUT", f"{version}&{setting}", body)
        root(f"gets a {setting}", "GET", f"{version}&{setting}")
    root("heads a retained version", "HEAD", version)
    root("deletes a retained version", "DELETE", version)
    root("deletes several with markers", "POST", "locked?delete", deletion("a"))
    root("bypasses a retention", "DELETE", version, headers={"x-amz-bypass-governance-retention": "true"})


@scene
def web_pages(s):
    root, anonymous = s.root, s.anonymous
    for bucket in "web", "closed":
        root(None, "PUT", bucket)
        root(None, "PUT", f"{bucket}/a.pdf", "pdf", {"Content-Type": "application/pdf"})
    root(None, "PUT", "web?policy", json.dumps(policy(
        ("s3:GetObject", "web/*"), ("s3:PutObject", "web/in/*"), Principal={"AWS": ["*"]})))
    for target in "", "web", "web?location", "web/a.pdf", "web/absent", "closed/a.pdf", "closed/absent", "absent/a", "web?policy":
        for method in "GET", "HEAD":
            anonymous(f"{method}s /{target}", method, target, headers=ORIGIN)
    for query in ("content-disposition=attachment", 'content-disposition=attachment; filename="b.pdf"',
                  "content-disposition=inline", "content-type=application/octet-stream", "content-type=text/html",
                  "cache-control=no-cache"):
        anonymous(f"asks for {query}", "GET", f"web/a.pdf?response-{query}")
    anonymous.note("busts a cache", anonymous.s3.get("web", "a.pdf", query={"v": "2"}, sign=False), True)
    for method, target in ("PUT", "web/in/a"), ("PUT", "web/a"), ("DELETE", "web/a.pdf"):
        anonymous(f"{method}s /{target}", method, target, "x" * (method == "PUT"), ORIGIN)
    for method, target in ("PUT", "closed/new"), ("POST", "closed"), ("GET", "absent/a"), ("GET", ""):
        anonymous(f"asks before {method} /{target}", "OPTIONS", target, headers=ORIGIN | {
            "Access-Control-Request-Method": method, "Access-Control-Request-Headers": "content-type,x-amz-meta-a"})
    for path in "live", "ready", "cluster", "cluster?maintenance=true":
        anonymous.note(f"probes {path}", anonymous.s3.exchange("HEAD", f"/minio/health/{path}", [("Host", "localhost")]))
    root.link("links to an object", "GET", "closed/a.pdf", headers=ORIGIN)
    root.link("links to a missing key", "GET", "closed/absent", headers=ORIGIN)
    root.link("links with an expired URL", "GET", "closed/a.pdf", headers=ORIGIN, now=time.time() - 600)
    root.link("links for eight days", "GET", "closed/a.pdf", expires=8 * 86400)
    root.link("links to an upload", "PUT", "closed/new", headers=ORIGIN | {"Content-Type": "image/png"}, body=b"png")
    root.link("links to an upload with unsigned metadata", "PUT", "closed/new", headers={"x-amz-meta-a": "1"}, body=b"png")
    root.link("links to an upload with metadata", "PUT", "closed/meta", [("x-amz-meta-a", "1")], body=b"png")
    root("gets what a link has uploaded", "GET", "closed/meta")
    root.form("posts a form", "closed", {"key": "in/${filename}", "Content-Type": "text/csv"})
    root("gets what a form has uploaded", "GET", "closed/in/scan.txt")
    root.form("posts a form for 201", "closed", {"key": "b", "success_action_status": "201"})
    root.form("posts a form with a redirect", "closed", {"key": "b", "success_action_redirect": "https://app.example/"})
    root.form("posts a form with its bucket", "closed", {"key": "b"}, unsigned={"bucket": "closed"})
    root.form("posts a form with an unsigned field", "closed", {"key": "b"}, unsigned={"x-amz-meta-a": "1"})
    root.form("posts too much", "closed", {"key": "b"}, [["content-length-range", 0, 2]])
    anonymous.form("posts a form", "web", {"key": "in/b"})
    root("puts a public ACL", "PUT", "closed/shown", "x", {"x-amz-acl": "public-read"})
    anonymous("gets an object with a public ACL", "GET", "closed/shown")
    s.caller("stranger", "unknown", "unknown-secret")("lists", "GET", "web", headers=ORIGIN)
    s.caller("stranger", root.keys[0], "wrong-secret")("lists with a wrong secret", "GET", "web", headers=ORIGIN)


@scene
def applications(s):
    for bucket in "app", "foreign":
        s.root(None, "PUT", bucket)
        s.root(None, "PUT", f"{bucket}/old", "x")
    s.root(None, "PUT", "foreign/public", "x")
    s.root(None, "PUT", "foreign?policy", json.dumps(policy(("s3:GetObject", "foreign/public"), Principal={"AWS": ["*"]})))
    callers = add_user(s, "app", policy(("s3:ListBucket s3:GetBucketLocation", "app"),
                                        ("s3:GetObject s3:PutObject s3:DeleteObject", "app/*")))
    for caller in callers:
        for method, target in (
                ("GET", ""), ("HEAD", "app"), ("PUT", "app"), ("GET", "app?location"), ("GET", "app?list-type=2&prefix=old"),
                ("GET", "app?policy"), ("GET", "app?versioning"), ("GET", "app?uploads"), ("GET", "app/old"),
                ("GET", "app/absent"), ("GET", "app/old?tagging"), ("GET", "app/old?acl"), ("DELETE", "app/absent"),
                ("HEAD", "foreign"), ("GET", "foreign?location"), ("GET", "foreign/old"), ("GET", "foreign/public"),
                ("GET", "foreign/absent"), ("HEAD", "absent"), ("GET", "absent?location"), ("PUT", "own"), ("DELETE", "app")):
            caller(f"{method}s /{target}", method, target)
        for name, value in ("acl", "private"), ("acl", "public-read"), ("tagging", "k=v"), ("copy-source", "app/old"):
            caller(f"puts with the {name} {value}", "PUT", "app/new", headers={"x-amz-" + name: value})
        upload = "app/parts?uploadId=" + caller("begins an upload", "POST", "app/parts?uploads").xml.findtext("UploadId")
        caller("lists parts", "GET", upload)
        caller("aborts", "DELETE", upload)
        caller("deletes several", "POST", "app?delete", deletion("new"))
        caller("deletes several of others", "POST", "foreign?delete", deletion("old"))
        caller.sts("assumes a role", Action="AssumeRole", DurationSeconds="900")
        caller.admin("reads the service account", "GET", "info-service-account", accessKey="app-key")
        caller.admin("lists service accounts", "GET", "list-service-accounts")
        caller.admin("reads the user", "GET", "user-info", accessKey="app")
        caller.admin("lists users", "GET", "list-users")
        caller.admin("reads the account", "GET", "accountinfo")
    reader, _ = add_user(s, "reader", "readonly")
    reader("lists with readonly", "GET", "app?prefix=old")
    reader("reads with readonly", "GET", "app/old")
    reader("reads a setting with readonly", "GET", "app?versioning")
    reader("misses an object with readonly", "GET", "app/missing")
    writer, _ = add_user(s, "writer", "writeonly")
    writer("writes with writeonly", "PUT", "app/written", "x")
    writer("reads with writeonly", "GET", "app/written")
    s.root("removes what was written", "DELETE", "app/written")
    s.root("publishes by an ACL", "PUT", "app/old?acl", headers={"x-amz-acl": "public-read"})


@scene
def scripts_of_mc(s):
    """A set-up's script runs at every start."""
    admin, document = s.root.admin, policy(("s3:GetObject", "none/*"))
    association = {"policies": ["script"], "user": "ann"}
    for turn in "", " again":
        admin("adds a policy" + turn, "PUT", "add-canned-policy", document, name="script")
        admin("adds a user" + turn, "PUT", "add-user", {"secretKey": "secret-of-ann", "status": "enabled"}, accessKey="ann")
        admin("attaches" + turn, "POST", "idp/builtin/policy/attach", association)
        admin("adds a group" + turn, "PUT", "update-group-members", {"group": "staff", "members": ["ann"], "isRemove": False})
        admin("adds a key" + turn, "PUT", "add-service-account",
              {"targetUser": "ann", "accessKey": "ann-key", "secretKey": "secret-of-key"})
    admin("adds a policy with a colon", "PUT", "add-canned-policy", document, name="team:read")
    admin("attaches an unknown policy", "POST", "idp/builtin/policy/attach", association | {"policies": ["unknown"]})
    admin("attaches to an unknown user", "POST", "idp/builtin/policy/attach", association | {"user": "unknown"})
    admin("removes a policy in use", "DELETE", "remove-canned-policy", name="script")
    admin("asks who has a policy", "GET", "idp/builtin/policy-entities", policy="script")
    for turn in "", " again":
        admin("reads a user" + turn, "GET", "user-info", accessKey="ann")
        admin("reads a group" + turn, "GET", "group", group="staff")
        admin("reads a policy" + turn, "GET", "info-canned-policy", name="script", v="2")
        admin("reads a key" + turn, "GET", "info-service-account", accessKey="ann-key")
        admin("removes a key" + turn, "DELETE", "delete-service-account", accessKey="ann-key")
        admin("detaches" + turn, "POST", "idp/builtin/policy/detach", association)
        admin("removes a user" + turn, "DELETE", "remove-user", accessKey="ann")
        admin("removes a group" + turn, "PUT", "update-group-members", {"group": "staff", "members": [], "isRemove": True})
        admin("removes a policy" + turn, "DELETE", "remove-canned-policy", name="script")


@scene
def meanings_of_policies(s):
    root, anonymous, everybody = s.root, s.anonymous, {"Principal": {"AWS": ["*"]}}
    root(None, "PUT", "meant")
    for key in "a", "keep/a", "hidden/a":
        root(None, "PUT", f"meant/{key}", "x")

    def bucket_policy(**condition):
        allowed = policy(("s3:GetObject s3:DeleteObject s3:DeleteObjectVersion", "meant/*"), **everybody)
        denied = policy(("s3:DeleteObject", "meant/keep/*"), ("s3:GetObject", "meant/hidden/*"), Effect="Deny",
                        **everybody, **condition)
        return json.dumps(allowed | {"Statement": allowed["Statement"] + denied["Statement"]})

    misspelt = {"Condition": {"IpAddress": {"aws:SourceIpp": "192.0.2.0/24"}}}
    replies = {"a misspelt key in a bucket policy": root.s3.request(
        "PUT", "meant", query={"policy": ""}, body=bucket_policy(**misspelt).encode())}
    for name, document in (("action", policy(("s3:DeleteObjects", "meant/*"), Effect="Deny")),
                           ("key", policy(("s3:DeleteObject", "meant/*"), Effect="Deny", **misspelt)),
                           ("admin action", {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": ["admin:CreateUsr"]}]})):
        replies[f"a misspelt {name}"] = Admin(s, *root.keys).send("PUT", "add-canned-policy", document, name="misspelt")
    for name, reply in replies.items():
        s.note(f"root writes {name}", {"answer": "accepted" if reply.status < 300 else "refused"})
    root(None, "PUT", "meant?policy", bucket_policy())
    for caller, method, target in ((root, "GET", "hidden/a"), (anonymous, "GET", "hidden/a"), (anonymous, "GET", "a?versionId=null"),
                                   (anonymous, "GET", "hidden/a?versionId=null"), (anonymous, "DELETE", "keep/a"),
                                   (anonymous, "DELETE", "keep/a?versionId=null")):
        reply = caller.s3.request(method, "meant", target.partition("?")[0], {"versionId": "null"} if "?" in target else {},
                                  sign=caller is root)
        s.note(f"{caller.name} {method}s /meant/{target}", {"answer": str(reply.status)})


@scene
def administration(s):
    root, admin = s.root, s.root.admin
    root(None, "PUT", "more")
    user, service = add_user(s, "eve", "readwrite")
    user.sts("assumes a role without a region", "", Action="AssumeRole")
    user.sts("assumes a role for a day", Action="AssumeRole", DurationSeconds="86400")
    for caller in service, user:
        caller.admin("sets the user's password", "PUT", "add-user", {"secretKey": "another-secret", "status": "enabled"}, accessKey="eve")
    user("signs with its old password", "GET", "more?location")
    admin(None, "PUT", "add-canned-policy", Admin(s, *root.keys)("GET", "info-canned-policy", name="consoleAdmin"), name="copied")
    deputy, _ = add_user(s, "deputy", "copied")
    deputy.admin("administers by a copy of consoleAdmin", "GET", "user-info", accessKey="deputy")
    keys = "making-key", "secret-of-key"
    admin(None, "PUT", "add-service-account", {"accessKey": keys[0], "secretKey": keys[1], "policy": {
        "Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["admin:CreateUser"]}]}})
    s.caller("service", *keys).admin("adds a user by its own policy", "PUT", "add-user",
                                     {"secretKey": "secret-of-made", "status": "enabled"}, accessKey="made")
    for name in "Data Team", "büro", "Ops", "ops":
        admin(f"names a group {name}", "PUT", "update-group-members", {"group": name, "members": ["eve"], "isRemove": False})
    for n in range(1, 12):
        admin("joins an eleventh group" if n == 11 else None, "PUT", "update-group-members",
              {"group": f"g{n}", "members": ["deputy"], "isRemove": False})
    admin("adds a large policy", "PUT", "add-canned-policy", policy((
        "s3:GetObject s3:PutObject s3:ListBucket", " ".join(f"customer-{n} customer-{n}/*" for n in range(170)))), name="large")
    root.link("links to an upload with an unsigned ACL", "PUT", "more/a", headers={"x-amz-acl": "public-read"}, body=b"x")
    s.anonymous("gets what had an unsigned ACL", "GET", "more/a")
    root.link("links to an upload with unsigned tags", "PUT", "more/a", headers={"x-amz-tagging": "k=v"}, body=b"x")
    root("puts a compressed archive", "PUT", "more/a.tar", gzip.compress(tarfile.TarInfo("b").tobuf() + bytes(1024), mtime=0),
         {"x-amz-meta-snowball-auto-extract": "true"})


@scene
def webhooks(s):
    root = s.root
    root(None, "PUT", "hooked")

    def subscribe(what, *kinds):
        root(what, "PUT", "hooked?notification", NOTIFY % ("".join(f"<Event>s3:{kind}:*</Event>" for kind in kinds), HOOK))

    def hear(what, *request):
        """Notes the messages up to that of a last upload."""
        before, last = len(s.receiver.messages), f"hooked/after {what}"
        root(None, *request)
        if s.is_real:  # MinIO has a message for each, and keeps no order
            s.receiver.wait(lambda: len(s.receiver.messages) > before)
        root(None, "PUT", last, "x")
        s.receiver.wait(lambda: any(json.loads(body).get("Key") == last for *_, body in s.receiver.messages))
        heard = [{"path": path, "token": headers["Authorization"], **json.loads(body)}
                 for _, path, headers, body in s.receiver.messages[before:] if json.loads(body).get("Key") != last]
        s.note(f"webhook hears {what}", {"answer": f"{len(heard)} messages", **facts_of_document(heard)})

    subscribe("subscribes to mc's default events", "ObjectCreated", "ObjectRemoved", "ObjectAccessed")
    root("gets its events", "GET", "hooked?notification")
    key = "hooked/in/a b+é.csv"
    hear("an upload", "PUT", key, "1,2", {"Content-Type": "text/csv", "x-amz-meta-sent-by": "ann", "Cache-Control": "no-cache"})
    hear("a read", "GET", key)
    hear("new tags", "PUT", key + "?tagging", TAGS)
    hear("a deletion", "DELETE", key)
    subscribe("subscribes to replication", "Replication")
