"""Goal: what reaches a fixed limit is taken whole. One more is refused with an error that names
the limit's value, or is reported.

Method: the values are those of the manual's table, which reads them from the source.
"""
import base64
import hashlib
import json
import re
import urllib.parse

import botocore.exceptions
import pytest

from reference_limits import value
from rig.access.iam_client import iam_of
from rig.edge.edge_agent import Agent, wait_for
from rig.edge.edge_device import tls_server
from rig.s3.sigv4 import Signer
from rig.server import Server, free_port

READ = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}
POLICY = json.dumps({"Version": "2012-10-17", "Statement": [READ]}, separators=(",", ":"))


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--cluster", f"127.0.0.1:{free_port()}"])
    assert s.raw().request("PUT", "full", headers={"x-amz-bucket-object-lock-enabled": "true"}).status == 200
    assert s.raw().put("full", "k").status == 200
    yield s
    s.close()


def names(text, limit):
    return re.search(rf"\b({limit}|{limit:,})\b", text)


def assert_refused(reply, code, limit):
    assert reply.code == code and names(reply.xml.findtext(".//Message"), limit), reply


def send(raw, resource, root, content, method="PUT", key=None):
    for name in reversed(root.split("/")):
        content = f"<{name}>{content}</{name}>"
    body = content.encode()
    return raw.request(method, "full", key, {resource: ""},
                       {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()}, body)


def post(raw, route, query=(), **members):
    return raw.request("POST", path=f"/-/{route}", query=query,
                       body=json.dumps(members).encode() if members else b"")


TAG = "<Tag><Key>k{0}</Key><Value>v</Value></Tag>"
LISTS = [
    ("S3_TAGS_OBJECT_MAX", "BadRequest", "k?tagging", "Tagging/TagSet", "", TAG),
    ("S3_TAGS_BUCKET_MAX", "BadRequest", "?tagging", "Tagging/TagSet", "", TAG),
    ("S3_CORS_RULES_MAX", "InvalidRequest", "?cors", "CORSConfiguration", "",
     "<CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>o{0}</AllowedOrigin></CORSRule>"),
    ("S3_LIFECYCLE_RULES_MAX", "InvalidRequest", "?lifecycle", "LifecycleConfiguration", "",
     "<Rule><ID>{0}</ID><Filter><Prefix>{0}/</Prefix></Filter><Status>Disabled</Status>"
     "<Expiration><Days>9</Days></Expiration></Rule>"),
    ("S3_WEBSITE_RULES_MAX", "InvalidRequest", "?website", "WebsiteConfiguration",
     "<IndexDocument><Suffix>i</Suffix></IndexDocument><RoutingRules>{0}</RoutingRules>",
     "<RoutingRule><Redirect><ReplaceKeyWith>{0}</ReplaceKeyWith></Redirect></RoutingRule>"),
]


@pytest.mark.parametrize("name, code, target, root, around, item", LISTS, ids=[row[0] for row in LISTS])
def test_a_full_configuration_is_kept_and_a_longer_one_refused(store, name, code, target, root, around, item):
    raw, limit = store.raw(), value(name)
    key, resource = target.split("?")

    def put(count):
        return send(raw, resource, root, (around or "{0}").format("".join(map(item.format, range(count)))),
                    key=key or None)

    assert put(limit).status < 300
    assert_refused(put(limit + 1), code, limit)
    kept = raw.request("GET", "full", key or None, {resource: ""}).body.decode()
    assert kept.count(item[:item.index(">") + 1]) == limit


def put_policy(raw, size):
    text = json.dumps({"Id": "@", "Statement": [
        {**READ, "Effect": "Deny", "Principal": "*", "Resource": "arn:aws:s3:::full/closed"}]}, separators=(",", ":"))
    return raw.request("PUT", "full", query={"policy": ""},
                       body=text.replace("@", "x" * (size - len(text) + 1)).encode())


def post_form(raw, fields):
    parts = [f'name="{name}"\r\n\r\n{text}' for name, text in fields.items()] + ['name="file"; filename="f"\r\n\r\n']
    body = "".join(f"--b\r\nContent-Disposition: form-data; {part}\r\n" for part in parts) + "--b--\r\n"
    return raw.request("POST", "full", headers={"content-type": "multipart/form-data; boundary=b"},
                       body=body.encode(), sign=False)


SIGNING_HEADERS = 4  # the host, the date, the body's digest and the signature
# Each function sends a request with the amount n.
REQUESTS = {
    "META_KEY_MAX": ("KeyTooLongError", lambda raw, n: raw.put("full", "k" * n)),
    "METADATA_BYTES_MAX": ("MetadataTooLarge", lambda raw, n: raw.put(
        "full", "m", headers={"x-amz-meta-a": "v" * (n - 1)})),
    "REQUEST_HEADERS_MAX": ("RequestHeaderSectionTooLarge", lambda raw, n: raw.get(
        "full", "k", extra=[(f"h{i}", "v") for i in range(n - SIGNING_HEADERS)])),
    "REQUEST_PARAMS_MAX": ("InvalidURI", lambda raw, n: raw.get("full", "k", query={f"x-{i}": "" for i in range(n)})),
    "META_DELETE_MAX": ("MalformedXML", lambda raw, n: send(
        raw, "delete", "Delete", "".join(f"<Object><Key>{i}</Key></Object>" for i in range(n)), "POST")),
    "META_PARTS_MAX": ("InvalidArgument", lambda raw, n: raw.request("PUT", "full", "p", {
        "partNumber": str(n), "uploadId": raw.request("POST", "full", "p", {"uploads": ""}).xml.findtext("UploadId")})),
    "IAM_RESOURCE_BYTES_MAX": ("MalformedPolicy", put_policy),
    "META_ERASE_REASON_MAX": ("InvalidArgument", lambda raw, n: post(
        raw, "erasures", {"bucket": "full", "key": "absent", "reason": "r" * n, "dry-run": ""})),
    "STORE_POLICY_RULES_MAX": ("InvalidArgument", lambda raw, n: post(
        raw, "policy", {"dry-run": ""}, version=1, bucket="full",
        rules=[{"name": f"r{i}", "retention": {"maximum": "1y"}} for i in range(n)])),
}
# For these, a request at the limit would be costly, or be refused for another reason.
EXCESSES = {
    "S3_PUT_MAX": ("EntityTooLarge", lambda raw, n: raw.put("full", "big", headers={"content-length": str(n)})),
    "REQUEST_HEADER_BYTES_MAX": ("RequestHeaderSectionTooLarge", lambda raw, n: raw.get(
        "full", "k", extra=[("h", "v" * n)])),
    "REQUEST_DOCUMENT_MAX": ("MaxMessageLengthExceeded", lambda raw, n: raw.request(
        "PUT", "full", query={"cors": ""}, headers={"content-length": str(n)})),
    "S3_TREE_NODES_MAX": ("MalformedXML", lambda raw, n: send(raw, "cors", "CORSConfiguration", "<a/>" * n)),
    "S3_REPLICATION_RULES_MAX": ("InvalidRequest", lambda raw, n: send(
        raw, "replication", "ReplicationConfiguration", "<Role>r</Role>" + "<Rule/>" * n)),
    "EVENT_RULES_MAX": ("InvalidArgument", lambda raw, n: send(raw, "notification", "NotificationConfiguration", "".join(
        "<QueueConfiguration><Queue>arn:aws:sqs:::t</Queue><Event>s3:ObjectCreated:*</Event><Filter><S3Key><FilterRule>"
        f"<Name>prefix</Name><Value>{i}/</Value></FilterRule></S3Key></Filter></QueueConfiguration>" for i in range(n)))),
    "META_LOCK_COUNT_MAX": ("InvalidArgument", lambda raw, n: send(
        raw, "object-lock", "ObjectLockConfiguration", "<ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
        f"<DefaultRetention><Mode>GOVERNANCE</Mode><Days>{n}</Days></DefaultRetention></Rule>")),
    "JSON_TREE_DEPTH_MAX": ("InvalidArgument", lambda raw, n: post(raw, "users", name=json.loads("[" * n + "]" * n))),
    "S3_FORM_FIELDS_MAX": ("MalformedPOSTRequest", lambda raw, n: post_form(raw, {f"f{i}": "" for i in range(n)})),
    "S3_FORM_FIELDS_BYTES_MAX": ("MaxPostPreDataLengthExceeded", lambda raw, n: post_form(raw, {"f": "v" * n})),
    "SESSION_POLICY_MAX": ("ValidationError", lambda raw, n: raw.request(
        "POST", headers={"content-type": "application/x-www-form-urlencoded"}, body=urllib.parse.urlencode(
            {"Action": "AssumeRole", "Version": "2011-06-15", "Policy": POLICY.ljust(n)}).encode(),
        signer=Signer(raw.signer.access, raw.signer.secret, service="sts"))),
}


@pytest.mark.parametrize("name", REQUESTS | EXCESSES)
def test_a_request_beyond_a_limit_is_told_its_value(store, name):
    raw, limit = store.raw(), value(name)
    code, request = (REQUESTS | EXCESSES)[name]
    if name in REQUESTS:
        reply = request(raw, limit)
        assert reply.status < 300, reply
    assert_refused(request(raw, limit + 1), code, limit)


@pytest.mark.parametrize("resource, root", [
    ("tagging", "Tagging"), ("website", "WebsiteConfiguration"), ("encryption", "ServerSideEncryptionConfiguration"),
    ("logging", "BucketLoggingStatus"), ("acl", "AccessControlPolicy"), ("ownershipControls", "OwnershipControls"),
    ("publicAccessBlock", "PublicAccessBlockConfiguration"), ("requestPayment", "RequestPaymentConfiguration")])
def test_a_document_with_too_many_elements_is_told_the_limit(store, resource, root):
    limit = value("S3_TREE_NODES_MAX")
    assert_refused(send(store.raw(), resource, root, "<a/>" * limit),
                   "MalformedACLError" if resource == "acl" else "MalformedXML", limit)


def test_a_long_key_in_a_batch_deletion_is_told_the_limit(store):
    limit = value("META_KEY_MAX")
    reply = send(store.raw(), "delete", "Delete/Object/Key", "k" * (limit + 1), "POST").xml
    assert reply.findtext("Error/Code") == "KeyTooLongError" and names(reply.findtext("Error/Message"), limit)


def test_the_eleventh_group_is_refused_as_such(store):
    limit = value("META_GROUPS_OF_USER_MAX")
    store.cli("user", "add", "joiner")
    for i in range(limit + 1):
        store.cli("group", "add", f"club{i}")
        done = store.cli("group", "add", f"club{i}", "joiner", check=i < limit)
    assert done.returncode == 1 and f"at most {limit} groups" in done.stderr.decode()


# Each function adds the item i.
ADDITIONS = {
    "META_EVENT_TARGETS_MAX": ("PreconditionFailed", lambda raw, i: post(
        raw, "events", name=f"t{i}", url=f"http://{raw.netloc}/hook")),
    "META_CLASSES_MAX": ("PreconditionFailed", lambda raw, i: post(raw, "classes", {"name": f"C{i}", "ec": "4+1"})),
    "META_TOKENS_MAX": ("InvalidRequest", lambda raw, i: post(raw, "tokens")),
    "S3_INVENTORIES_MAX": ("TooManyConfigurations", lambda raw, i: raw.request(
        "PUT", "full", query={"inventory": "", "id": f"i{i}"},
        body=f"<InventoryConfiguration><Id>i{i}</Id><IsEnabled>false</IsEnabled><Destination><S3BucketDestination>"
        "<Bucket>arn:aws:s3:::full</Bucket><Format>CSV</Format></S3BucketDestination></Destination>"
        "<IncludedObjectVersions>All</IncludedObjectVersions><Schedule><Frequency>Daily</Frequency></Schedule>"
        "</InventoryConfiguration>".encode())),
}


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.slow] * (value(name) > 100))
                                  for name in ADDITIONS])
def test_a_store_takes_as_many_as_its_limit(store, name):
    raw, limit = store.raw(), value(name)
    code, add = ADDITIONS[name]
    for i in range(limit):
        reply = add(raw, i)
        assert reply.status == 200, reply
    assert_refused(add(raw, limit), code, limit)


def test_the_quotas_of_iam_name_their_values(store):
    iam = iam_of(store)

    def cross(name, add, first=0):
        limit = value(name)
        for i in range(first, limit):
            add(i)
        with pytest.raises(botocore.exceptions.ClientError) as refusal:
            add(limit)
        error = refusal.value.response["Error"]
        assert error["Code"] == "LimitExceeded" and names(error["Message"], limit), error

    def new_policy(name):
        return iam.create_policy(PolicyName=name, PolicyDocument=POLICY)["Policy"]["Arn"]

    for user in "keys", "inline", "attached":
        iam.create_user(UserName=user)
    arn = new_policy("versions")
    cross("IAM_VERSIONS_MAX", lambda i: iam.create_policy_version(PolicyArn=arn, PolicyDocument=POLICY), 1)
    cross("IAM_TAGS_MAX", lambda i: iam.tag_user(UserName="keys", Tags=[{"Key": f"k{i}", "Value": ""}]))
    cross("IAM_LIST_MAX", lambda i: iam.create_access_key(UserName="keys"))
    cross("IAM_LIST_MAX", lambda i: iam.put_user_policy(UserName="inline", PolicyName=f"p{i}", PolicyDocument=POLICY))
    cross("IAM_LIST_MAX", lambda i: iam.attach_user_policy(UserName="attached", PolicyArn=new_policy(f"p{i}")))
    cross("META_USER_POLICY_MAX", lambda n: iam.put_user_policy(
        UserName="keys", PolicyName="long", PolicyDocument=json.dumps({"Statement": [{**READ, "Sid": "s" * (n - 200)}]})),
        value("META_USER_POLICY_MAX"))
    listed = iam.get_paginator("list_policies").paginate(Scope="Local").build_full_result()["Policies"]
    assert len({policy["Arn"] for policy in listed}) == value("IAM_LIST_MAX") + 2


def test_status_counts_the_quota_warnings_that_it_leaves_out(store):
    raw = store.raw()
    for i in range(value("WARNINGS_MAX") + 2):
        assert raw.request("PUT", f"quota{i}").status == raw.put(f"quota{i}", "k").status == 200
        reply = post(raw, "limits", {"bucket": f"quota{i}", "objects": "1"})
        assert reply.status == 200, reply
    wait_for(lambda: b"and 2 more, which godwit usage lists" in store.cli("status", check=False).stdout, 60)


def test_the_log_names_what_does_not_fit_the_certificate():
    flags = [f"--website-domain=site{i}.test" for i in range(value("PKI_NAMES_MAX") // 2)]
    with tls_server(flags) as s:
        assert f"{flags[-1].split('=')[1]}: it has the limit of {value('PKI_NAMES_MAX')} names" in s.log(200)


def test_an_agent_names_its_limits(tmp_path):
    deepest = tmp_path.joinpath("watched", *["d"] * value("WATCH_DEPTH_MAX"))
    (deepest / "beyond").mkdir(parents=True)
    agent = Agent(tmp_path, "--watch", f"{tmp_path}/watched", "--watch-subfolders")
    try:
        wait_for(lambda: f"more than {value('WATCH_DEPTH_MAX')} folders deep" in str(agent.status()))
        for name, headers in {
                "HTTP_FIELDS_MAX": lambda n: {f"h{i}": "v" for i in range(n)},
                "HTTP_HEAD_MAX": lambda n: {"h": "v" * n},
                "INTAKE_META_MAX": lambda n: {f"x-amz-meta-m{i}": "v" for i in range(n)},
                "METADATA_BYTES_MAX": lambda n: {"x-amz-meta-m": "v" * n}}.items():
            status, text, _ = agent.ask("PUT", "/inbox/k", b"", headers(value(name) + 1))
            assert status >= 400 and names(text.decode(), value(name)), (name, text)
    finally:
        agent.stop()
