"""Goal: where a request leaves a doubt, it gets the narrower right.

Method: callers with one right try to use it for another, and succeed once they are given that too."""
import json
import urllib.error
import urllib.request

import botocore.exceptions
import pytest

from rig.access.people import arn, document, made, policy_file, root_of, statement
from rig.access.users import code
from rig.server import Server

GROUP = "uri=http://acs.amazonaws.com/groups/global/"


@pytest.fixture(scope="module")
def store():
    s = Server()
    yield s
    s.close()


def user(store, name, *statements):
    return made(store, "user", "add", name, "--account", "root", "--policy", policy_file(store, *statements))


def fetch(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as reply:
            return reply.status, reply.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read()


def test_a_right_to_upload_is_no_right_to_publish(store):
    root, guest = root_of(store), made(store, "account", "add", "guest")
    root.make_bucket("inbox", statement("Allow", "s3:PutObject", arn("inbox/*"), Principal="*"))
    place = {"Bucket": "inbox", "Key": "new"}
    owner = root.s3.get_bucket_acl(Bucket="inbox")["Owner"]["ID"]
    for acl in {"ACL": "private"}, {"ACL": "bucket-owner-full-control"}, {"GrantFullControl": f"id={owner}"}:
        guest.s3.put_object(**place, **acl)
    ways = [(call, acl) for call in (guest.s3.put_object, guest.s3.create_multipart_upload, guest.s3.put_object_acl)
            for acl in ({"ACL": "public-read"}, {"GrantRead": GROUP + "AllUsers"})]
    for call, acl in ways:
        with pytest.raises(botocore.exceptions.ClientError, match="not authorized to perform s3:PutObjectAcl"):
            call(**place, **acl)
    root.make_bucket("inbox", statement("Allow", ["s3:PutObject", "s3:PutObjectAcl"], arn("inbox/*"), Principal="*"))
    for call, acl in ways:
        call(**place, **acl)
    assert fetch(f"{store.endpoint}/inbox/new")[0] == 200


@pytest.mark.parametrize("canned, group", [("public-read", "AllUsers"), ("authenticated-read", "AuthenticatedUsers")])
def test_a_grant_meets_the_deny_of_its_canned_acl(store, canned, group):
    root = root_of(store)
    root.make_bucket(canned, statement("Deny", "s3:PutObject*", arn(f"{canned}/*"), Principal="*",
                                       Condition={"StringEquals": {"s3:x-amz-acl": canned}}))
    for call in root.s3.put_object, root.s3.create_multipart_upload, root.s3.put_object_acl:
        for header in "GrantRead", "GrantWriteACP", "GrantFullControl":
            assert code(call, Bucket=canned, Key="k", **{header: GROUP + group}) == "AccessDenied", header
        assert code(call, Bucket=canned, Key="k", ACL="private") == "OK"


@pytest.mark.parametrize("way", ["set", "apply"])
def test_public_read_off_closes_objects_too(store, tmp_path, way):
    root, name = root_of(store), f"closed-by-{way}"
    root.make_bucket(name)
    root.s3.put_object_acl(Bucket=name, Key="k", ACL="public-read")
    root.s3.put_public_access_block(Bucket=name, PublicAccessBlockConfiguration={"BlockPublicPolicy": True})
    assert fetch(f"{store.endpoint}/{name}/k")[0] == 200
    if way == "set":
        store.cli("bucket", "set", name, "--public-read", "off")
    else:
        policy = json.loads(document(statement("Deny", "s3:DeleteBucket", arn(name), Principal="*")))
        (tmp_path / "a.json").write_text(json.dumps({"buckets": {name: {"public_read": "off", "bucket_policy": policy}}}))
        store.cli("apply", str(tmp_path / "a.json"))
    assert fetch(f"{store.endpoint}/{name}/k")[0] == 403
    assert root.s3.get_public_access_block(Bucket=name)["PublicAccessBlockConfiguration"]["BlockPublicPolicy"]


def test_a_condition_on_contents_needs_the_right_to_see_them(store):
    root = root_of(store)
    root.make_bucket("votes")
    place, writes = {"Bucket": "votes", "Key": "k"}, ["s3:PutObject", "s3:DeleteObject"]
    etag = root.s3.head_object(**place)["ETag"]

    def answers(s3, guess):
        upload = s3.create_multipart_upload(**place)["UploadId"]
        parts = [{"PartNumber": 1, "ETag": s3.upload_part(**place, UploadId=upload, PartNumber=1)["ETag"]}]
        return {code(s3.put_object, **place, IfMatch=guess), code(s3.delete_object, **place, IfMatch=guess),
                code(s3.complete_multipart_upload, **place, UploadId=upload, MultipartUpload={"Parts": parts}, IfMatch=guess),
                s3.delete_objects(Bucket="votes", Delete={"Objects": [{"Key": "k", "ETag": guess}]})["Errors"][0]["Code"]}

    blind = user(store, "blind", statement("Allow", writes)).s3
    assert answers(blind, etag) == answers(blind, '"00"') == {"AccessDenied"}
    for name, action in ("reader", "s3:GetObject"), ("lister", "s3:ListBucket"):
        assert answers(user(store, name, statement("Allow", [*writes, action])).s3, '"00"') == {"PreconditionFailed"}
    assert code(blind.put_object, **place, IfNoneMatch="*") == "PreconditionFailed"
    assert code(blind.delete_object, **place, IfMatch="*") == "OK"


def test_a_wildcard_does_not_reach_a_tenants_bucket(store):
    tenant = made(store, "account", "add", "shop")
    tenant.make_bucket("till")
    root_of(store).make_bucket("ours")
    wide = [user(store, "wide", statement("Allow", "s3:*"), statement("Allow", "s3:*", arn("t*")),
                 statement("Allow", "s3:*", None, NotResource=arn("tills-of-others/*"))),
            made(store, "user", "add", "colleague", "--policy", "readwrite")]
    assert [(caller.reads("ours"), caller.reads("till")) for caller in wide] == [(True, False)] * 2
    assert user(store, "named", statement("Allow", "s3:*"), statement("Allow", "s3:*", arn("till/*"))).reads("till")
    assert root_of(store).reads("till")
    shown = store.cli("access", "who", "s3://till").stdout.decode()
    assert "named" in shown and "wide" not in shown
    tenant.make_bucket("till", statement("Allow", "s3:GetObject", arn("till/*"),
                                         Principal={"AWS": root_of(store).identity()["Account"]}))
    assert wide[0].reads("till")


def test_an_unknown_role_is_refused(store):
    sts = root_of(store).sts
    for role in "arn:aws:iam::123456789012:role/raeder", "arn:aws:iam:::role/raeder", "arn:aws:iam:123456789012:roles/a":
        with pytest.raises(botocore.exceptions.ClientError, match="not authorized to perform: sts:AssumeRole"):
            sts.assume_role(RoleArn=role, RoleSessionName="me")
    sts.assume_role(RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="me")


def test_a_read_shows_locks_only_with_their_rights_and_always_counts_tags(store):
    s3, place = root_of(store).s3, {"Bucket": "locked", "Key": "k"}
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    s3.put_object(**place, Tagging="a=b", ObjectLockLegalHoldStatus="ON", ObjectLockMode="GOVERNANCE",
                  ObjectLockRetainUntilDate="2099-01-01T00:00:00Z")
    details = {"s3:GetObjectRetention": "ObjectLockMode", "s3:GetObjectLegalHold": "ObjectLockLegalHoldStatus"}
    for action, detail in details.items():
        answer = user(store, action[3:], statement("Allow", ["s3:GetObject", action])).s3.get_object(**place)
        assert answer.keys() & set(details.values()) == {detail} and answer["TagCount"] == 1


def test_a_link_to_a_listing_cannot_be_made_to_show_metadata(store):
    root = root_of(store)
    root.make_bucket("scans")
    link = root.s3.generate_presigned_url("list_objects", {"Bucket": "scans"})
    assert "AWSAccessKeyId=" in link and fetch(link)[0] == 200
    assert b"does not sign metadata" in fetch(link + "&list-type=2&metadata=true")[1]
