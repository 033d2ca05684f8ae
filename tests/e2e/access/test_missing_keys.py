"""Goal: whoever may list a key is told that it is missing, and nobody else can tell it from a forbidden one.

Method: each way to hold the right, with each operation; the answers are compared with root's."""
import pytest
from botocore.exceptions import ClientError

from rig.access.people import arn, document, made, policy_file, root_of, statement
from rig.access.users import code
from rig.remotes.linked import Linked
from rig.server import Server
from rig.util import eventually

FOLDER = {"StringLike": {"s3:prefix": "team/*"}}
SLASH = {"StringEquals": {"s3:delimiter": "/"}}


def rights(condition=FOLDER, bucket="shared", **more):
    """They cover all objects, so that only the right to list decides."""
    return [statement("Allow", "s3:*Object*", arn(f"{bucket}/*"), **more),
            statement("Allow", "s3:ListBucket", arn(bucket), Condition=condition, **more)]


def user(store, name, *statements):
    return made(store, "user", "add", name, "--account", "root", "--policy", policy_file(store, *statements))


def session(store, *statements):
    return store.root.session(store.root.sts.assume_role(
        RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="me", Policy=document(*statements)))


def tenant(store, *_):
    caller = made(store, "account", "add", "guest")
    store.root.s3.put_bucket_policy(
        Bucket="shared", Policy=document(*rights(Principal={"AWS": caller.identity()["Account"]})))
    return caller


def key(store, *statements):
    user(store, "bob", statement("Allow", "s3:*"))
    return made(store, "key", "add", "/bob", "--policy", policy_file(store, *statements))


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--website-domain", "web.test"])
    s.root = root_of(s)
    s.root.s3.create_bucket(Bucket="shared", ObjectLockEnabledForBucket=True)
    yield s
    s.close()


def absent(s3, folder):
    """A key that never was, a deleted one, its marker, and a deleted version."""
    gone = {"Bucket": "shared", "Key": folder + "gone"}
    version = s3.put_object(**gone)["VersionId"]
    marker = s3.delete_object(**gone)["VersionId"]
    s3.delete_object(**gone, VersionId=version)
    return [{**gone, "Key": folder + "a/never"}, gone, {**gone, "VersionId": marker}, {**gone, "VersionId": version}]


def refusal(call, **arguments):
    with pytest.raises(ClientError) as caught:
        call(**arguments)
    reply = caught.value.response["ResponseMetadata"]
    return reply["HTTPStatusCode"], *map(reply["HTTPHeaders"].get, ("x-amz-delete-marker", "x-amz-version-id"))


def answers(s3, source):
    target = {"Bucket": "shared", "Key": "team/copy"}
    upload = s3.create_multipart_upload(**target)["UploadId"]
    return [*(refusal(call, **source) for call in (
                s3.get_object, s3.head_object, s3.get_object_tagging, s3.get_object_acl,
                s3.get_object_retention, s3.get_object_legal_hold)),
            refusal(s3.get_object_attributes, **source, ObjectAttributes=["ETag"]),
            refusal(s3.put_object_acl, **source, ACL="private"),
            refusal(s3.restore_object, **source, RestoreRequest={"Days": 1}),
            refusal(s3.copy_object, **target, CopySource=source),
            refusal(s3.upload_part_copy, **target, CopySource=source, UploadId=upload, PartNumber=1)]


@pytest.mark.parametrize("make", [lambda store, *statements: user(store, "ann", *statements), key, session, tenant],
                         ids=["user", "key", "session", "bucket policy"])
def test_every_read_tells_what_is_missing_only_in_the_folder(store, make):
    s3, root = make(store, *rights()).s3, store.root.s3
    assert code(s3.get_object, Bucket="shared", Key="team/none") == "NoSuchKey"
    for source in absent(root, "team/"):
        assert answers(s3, source) == answers(root, source), source
    for source in absent(root, "teams/"):
        assert set(answers(s3, source)) == {(403, None, None)}, source


@pytest.mark.parametrize("statements, told, refused", [
    (rights({**FOLDER, **SLASH}), "team/ team/a team/a/b", "team a"),
    (rights({"StringEquals": {"s3:prefix": "team/"}}), "team/a", "a other/a"),
    (rights({"StringLike": {"s3:prefix": "team/log-*"}}), "team/log-1", "team/a"),
    (rights({"StringEquals": {"s3:prefix": ["", "home/"], "s3:delimiter": "/"}}), "a home/a", "home/bob/ home/bob/a"),
    (rights({**FOLDER, "IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}), "", "team/a"),
    ([*rights(), statement("Deny", "s3:ListBucket", Condition={"StringLike": {"s3:prefix": "team/hr/*"}})],
     "team/a", "team/hr/a"),
    ([statement("Allow", "s3:*"), statement("Deny", "s3:ListBucket", Condition={"StringNotLike": FOLDER["StringLike"]})],
     "team/a", "a")])
def test_the_listings_that_count(store, statements, told, refused):
    s3 = session(store, *statements).s3
    for names, expected in (told, "NoSuchKey"), (refused, "AccessDenied"):
        for name in names.split():
            assert code(s3.get_object, Bucket="shared", Key=name) == expected, name


def test_a_copy_is_judged_by_the_bucket_of_its_source(store):
    store.root.make_bucket("other")
    s3 = session(store, *rights(), statement("Allow", "s3:*Object", arn("other/*"))).s3
    assert code(s3.copy_object, Bucket="other", Key="a", CopySource="shared/team/none") == "NoSuchKey"
    assert code(s3.copy_object, Bucket="shared", Key="team/a", CopySource="other/team/none") == "AccessDenied"


def test_a_website_tells_what_visitors_may_list(store):
    s3 = store.root.s3
    store.root.make_bucket("site", rights(bucket="site", Principal="*")[1])
    s3.put_bucket_website(Bucket="site", WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}})
    for folder in "team", "other":
        s3.put_object(Bucket="site", Key=f"{folder}/a/index.html")
    assert [store.raw().exchange("GET", f"/{folder}/{name}", [("Host", "site.web.test")]).status
            for folder in ("team", "other") for name in ("none", "a", "a/")] == [404, 302, 403, 403, 403, 403]


def test_a_bucket_that_is_being_moved_in_answers_alike():
    with Linked() as stores:
        stores.far.make_bucket("shared")
        stores.here.cli("job", "pause", "move-bytes")
        stores.here.cli("move", "start", "dr")
        s3 = user(stores.here, "ann", *rights()).s3
        eventually(lambda: code(s3.get_object, Bucket="shared", Key="k") == "OK")
        assert code(s3.get_object, Bucket="shared", Key="team/none") == "NoSuchKey"
        assert code(s3.get_object, Bucket="shared", Key="none") == "AccessDenied"
