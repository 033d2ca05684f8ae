"""Goal: the admin API refuses a parameter or member that a route does not take, or that has
the wrong type. It does no more than a request says, and reports no success for less.

Method: signed requests to one server.
"""
import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from urllib.parse import parse_qsl

import pytest
import yaml

from rig import ROOT
from rig.s3.s3http import S3
from rig.s3.sigv4 import UNSIGNED
from rig.server import Server, free_port

TARGET = {"name": "hook", "url": "https://hook.invalid/"}


@pytest.fixture(scope="module")
def store():
    s = Server()
    yield s
    s.close()


def post(store, path, body):
    return store.raw().request("POST", path="/-/" + path, body=json.dumps(body).encode())


def test_every_route_refuses_what_it_does_not_take():
    paths = yaml.load((ROOT / "docs/openapi.yaml").read_text(), yaml.CSafeLoader)["paths"]
    routes = [(method.upper(), path.removeprefix("/-/"), about.get("requestBody"))
              for path, item in paths.items() for method, about in item.items() if "security" not in about]
    assert len(routes) > 90
    with closing(Server(flags=("--cluster", f"127.0.0.1:{free_port()}"))) as s:
        for method, path, body in routes:
            refused(ask(s.raw(), method, path + "?nmae=a", body and {}), "nmae: this parameter is not known")
            if body is None:
                refused(ask(s.raw(), method, path, {"name": "a"}), "body: this route takes none")
            elif body.get("required"):
                refused(ask(s.raw(), method, path, {"nmae": "a"}), "nmae: this member is not known")
                refused(ask(s.raw(), method, path, []), "must be a JSON object")


@pytest.mark.parametrize("path, member", [
    ("events", "room"), ("remotes", "users"), ("site", "own_ca"),
    ("providers/test", "user")])
def test_a_member_of_the_wrong_type_is_named(store, path, member):
    reply = post(store, path, {member: ["a"]})
    assert reply.status == 400 and f"{member}: must be".encode() in reply.body


@pytest.mark.parametrize("room, taken", [(5, 5), (None, 100000)])
def test_a_number_that_is_null_has_its_default(store, room, taken):
    assert post(store, "events", {**TARGET, "name": f"hook-{taken}", "room": room}).status == 200
    listed = json.loads(store.raw().request("GET", path="/-/events").body)
    assert {target["name"]: target["room"] for target in listed["targets"]}[f"hook-{taken}"] == taken


def post_in_chunks(store, path, body, **query):
    return store.raw().request("POST", path="/-/" + path, query=query, payload=UNSIGNED, extra=[("Transfer-Encoding", "chunked")],
                               body=b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body))


def test_a_chunked_body_is_not_taken_for_an_empty_one(store):
    deny = json.dumps({"Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "arn:aws:s3:::payroll/*"}]})
    assert post_in_chunks(store, "groups", deny.encode(), name="guests").status == 200
    assert b"payroll" in store.raw().request("GET", path="/-/groups").body


def test_a_body_is_not_gathered_beyond_the_limit_of_documents(store):
    body = bytes(5 << 20)
    for reply in post_in_chunks(store, "users", body), store.raw().request("POST", path="/-/users", body=body):
        assert reply.code == "MaxMessageLengthExceeded"


def ask(client, method, url, body=None):
    path, _, query = url.partition("?")
    return client.request(method, path="/-/" + path, query=parse_qsl(query, keep_blank_values=True),
                          body=b"" if body is None else json.dumps(body).encode())


def answer(client, method, url, body=None):
    reply = ask(client, method, url, body)
    assert reply.status == 200, reply.body
    return json.loads(reply.body)


def refused(reply, why):
    assert reply.status == 400 and why.encode() in reply.body, reply.body


def allowing(*actions):
    return json.dumps({"Statement": [{"Effect": "Allow", "Action": actions, "Resource": "*"}]})


@pytest.fixture(scope="module")
def root(store):
    s3 = store.client()
    s3.create_bucket(Bucket="people")
    s3.put_object(Bucket="people", Key="both", Body=b"x", Metadata={"who": "ann,bob"})
    answer(store.raw(), "POST", "policy", {"version": 1, "bucket": "people", "subject": "who"})
    return store.raw()


@pytest.mark.parametrize("query, named", [
    ("prefix=p/&value=ann", "value"), ("prefix=p/&field=&value=ann", "value"), ("field=who", "value"), ("subject=", "subject"),
    ("key=a&versionId=null", "versionId"), ("prefix=p/&Subject=ann", "Subject"), ("key=a&key=b", "key"),
    ("key=a&version=null&hide_older", "hide_older"), ("start=1&dry-run", "start: cannot be combined with"),
    ("prefix=p/&dry=true", "dry: this parameter is not known"), ("prefix=p/&dry-run=maybe", "must be true or false"),
    ("prefix=p/&names=5", "names: requires dry-run"), ("key=a&hide-older", "hide-older: requires version"),
    ("prefix=p/&dry_run", "dry_run"), ("prefix=" + "p" * 1025, "is longer than 1024")], ids=lambda text: text[:30])
def test_an_erasure_leaves_out_no_part_of_its_selection(root, query, named):
    before = len(answer(root, "GET", "erasures")["erasures"])
    reply = ask(root, "POST", "erasures?bucket=people&" + query)
    assert reply.status == 400 and named.encode() in reply.body
    assert len(answer(root, "GET", "erasures")["erasures"]) == before


def test_an_erasure_takes_parameters_that_select_nothing(root):
    answer(root, "POST", "erasures?bucket=people&key=a&field=&value=")


def test_a_dry_run_is_never_carried_out(root):
    before = answer(root, "GET", "policy?bucket=people")
    assert ask(root, "POST", "policy?dryrun", {"version": 1, "bucket": "people", "subject": "other"}).status == 400
    assert ask(root, "DELETE", "policy?bucket=people&dry-run").status == 400
    assert answer(root, "GET", "policy?bucket=people") == before


def test_a_reader_of_policies_may_make_only_a_dry_run(store, root):
    user = answer(root, "POST", "users", {"name": "reviewer", "account": "root", "policy": allowing("godwit:AdminPolicy")})
    reviewer = S3(store.host, store.port, user["access_key"], user["secret_key"])
    policy = {"version": 1, "bucket": "people", "subject": "other"}
    assert [ask(reviewer, "POST", "policy?dry-run=" + word, policy).status for word in ("", "false", "maybe")] == [200, 403, 403]
    assert answer(root, "GET", "policy?bucket=people")["policy"]["subject"] == "who"


def test_a_switch_that_is_false_is_off(root):
    mark = answer(root, "GET", "master-keys")["root"]["mark"]
    answer(root, "POST", "master-keys?name=a&create=true&root=false")
    answer(root, "POST", "master-keys?name=a&enable=True&disable=False")
    keys = answer(root, "GET", "master-keys")
    assert keys["root"]["mark"] == mark and not keys["keys"][0]["disabled"]
    answer(root, "POST", "users", {"name": "narrow", "policy": allowing("s3:GetObject")})
    assert ask(root, "POST", "users?update=false", {"name": "narrow"}).status != 200
    answer(root, "POST", "catalogue/resume?drill")
    stays_a_drill = not answer(root, "POST", "catalogue/resume?live=false")["live"]
    assert answer(root, "POST", "catalogue/resume?live")["live"] and stays_a_drill


@pytest.mark.parametrize("word", ["False", "no"])
def test_an_import_that_says_not_to_revoke_revokes_nothing(root, word):
    user = {"name": "imported" + word, "secret_key": "imported-secret"}
    answer(root, "POST", "users?import=user", user)
    assert answer(root, "POST", "users?import=user&revoke=" + word, user)["change"] == "none"


def test_a_required_boolean_has_the_same_words(root):
    job = "jobs?name=purge&paused="
    assert [ask(root, "POST", job + word).status for word in ("True", "0", "", "maybe")] == [200, 200, 400, 400]


def test_a_dry_run_that_is_off_is_none(root):
    assert "id" in answer(root, "POST", "erasures?bucket=people&key=a&dry-run=false")
    assert "id" not in answer(root, "POST", "erasures?bucket=people&key=a&dry-run=TRUE")


def test_a_second_change_in_a_request_is_not_dropped(root):
    answer(root, "POST", "audit?checkpoint&level=writes")
    assert answer(root, "GET", "audit?state")["level"] == "writes"
    refused(ask(root, "POST", "master-keys?name=b&create&disable"), "create: cannot be combined with disable")


def test_a_new_secret_does_not_remove_a_policy(root):
    user = {"name": "leaked", "access_key": "LEAKEDKEY", "secret_key": "leaked-secret", "policy": allowing("s3:GetObject")}
    answer(root, "POST", "users", user)
    refused(ask(root, "POST", "users?update", {"name": "leaked", "secret_key": "another-secret"}), "secret_key: cannot be combined with update")
    assert answer(root, "GET", "users?name=leaked")["users"][0]["policy"] == user["policy"]


def test_a_key_with_the_member_policy_is_refused(root):
    answer(root, "POST", "users", {"name": "keyed"})
    reply = ask(root, "POST", "keys", {"name": "keyed", "policy": allowing("s3:GetObject")})
    assert reply.status == 400 and b"policy: this member is not known" in reply.body and b"key_policy" in reply.body
    assert len(answer(root, "GET", "keys?user=keyed")["keys"]) == 1


def test_a_new_account_has_a_known_kind_and_a_name_of_its_own(root):
    for url, name in ("users", "Plain"), ("users?unique", "Unique"):
        answer(root, "POST", url, {"name": name})
        assert answer(root, "GET", f"users?name={name}")["users"][0]["kind"] == "colleague"
    for name, why in ("plain", b"not case-sensitive"), ("root", b"reserved for root"):
        reply = ask(root, "POST", "users", {"name": name})
        assert reply.status >= 400 and why in reply.body


def test_the_parameters_of_the_last_release_are_taken(root):
    answer(root, "GET", "status?shown")
    assert ask(root, "GET", "site/items?rules=true").status == 200
    refused(ask(root, "POST", "site?report=true", {}), "url: is missing")


@pytest.mark.parametrize("patch, why", [({"kepe": None}, "kepe: not known"), ({"classes": {"12": None}}, "12: a class must be"),
                                        ({"keep": None, "redact": {"dorp": None}}, "dorp: not known")])
def test_a_patch_cannot_remove_a_field_that_does_not_exist(root, patch, why):
    refused(ask(root, "POST", "devices/policy?all=true", {"merge": patch}), why)


def test_a_device_policy_takes_no_new_bare_m(root):
    refused(ask(root, "POST", "devices/policy?all=true", {"classes": {"1": {"deadline": "6m"}}}), "m can mean minutes or months")


def test_an_empty_object_is_no_body(root):
    answer(root, "POST", "audit?checkpoint", {})


@pytest.mark.parametrize("query, member, name", [("&label=a", {}, "label"), ("", {"expires": "2099-01-01"}, "expires")])
def test_an_imported_user_takes_nothing_of_a_key(root, query, member, name):
    user = {"name": "plain", "secret_key": "imported-secret"}
    refused(ask(root, "POST", "users?import=user" + query, user | member), name + ": requires import=key")


def test_no_part_of_a_declared_user_is_ignored(root):
    refused(ask(root, "POST", "apply?user=declared", {"policy": json.loads(allowing("s3:GetObject"))}), "policy: must be a string")
    key = {"access_key": "DECLARED", "secret_key": "declared-secret", "expires": "1d"}
    refused(ask(root, "POST", "apply?user=declared", {"keys": [key]}), "keys[0].expires: this member is not known")


@pytest.mark.parametrize("more, sees", [((), False), (("s3:ListBucketVersions",), True)])
def test_readers_of_erasures_and_policies_see_only_objects_that_they_may_list(store, root, more, sees):
    user = answer(root, "POST", "users", {"name": f"reader-{sees}", "account": "root",
                                          "policy": allowing("godwit:AdminErasures", "godwit:AdminPolicy", *more)})
    reader = S3(store.host, store.port, user["access_key"], user["secret_key"])
    number = answer(root, "POST", "erasures?bucket=people&subject=ann")["id"]
    erasure = ask(reader, "GET", f"erasures?id={number}&left=all").body
    listed = answer(reader, "GET", "policy?bucket=people&key=both")["listed"]
    assert b'"joint_versions":1' in erasure and (b"both" in erasure, len(listed) == 1) == (sees, sees)
    shown = store.cli("policy", "explain", "s3://people/both",
                      env={"AWS_ACCESS_KEY_ID": user["access_key"], "AWS_SECRET_ACCESS_KEY": user["secret_key"]})
    assert b"no object" not in shown.stdout


def test_simultaneous_changes_of_the_audit_settings_both_hold(store, root):
    with ThreadPoolExecutor(2) as pool:
        for level, keys in [("writes", "hashed"), ("denied", "plain")] * 10:
            list(pool.map(lambda url: answer(store.raw(), "POST", url), [f"audit?level={level}", f"audit?keys={keys}"]))
            state = answer(root, "GET", "audit?state")
            assert (state["level"], state["keys"]) == (level, keys)
