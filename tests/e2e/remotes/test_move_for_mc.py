"""Goal: after a migration, what mc takes away is gone, and the keys that MinIO's root made can be imported.

Method: exports are written by hand, and requests are those of mc. One test gives the same commands of a real mc to
a real MinIO and to its copy, if both programs are installed.
"""
import json
import subprocess
from pathlib import Path

import pytest

from model import peers
from rig.access.minio_admin import Admin
from rig.remotes import other_stores
from rig.s3.s3http import S3
from rig.server import Server
from rig.util import eventually, same_clock

MC = {"User-Agent": "MinIO (linux; amd64) minio-go/v7.0.90 mc/RELEASE.2025-08-13T08-35-41Z"}
LEFT = "imported-inline-policy"


def statement(actions, resources, effect="Allow", **more):
    return {"Effect": effect, "Action": ["s3:" + name for name in actions.split()],
            "Resource": ["arn:aws:s3:::" + name for name in resources.split()], **more}


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


POLICIES = {"read": policy(statement("GetObject", "photos/* logs/*")),
            "write": policy(statement("GetObject PutObject", "photos/*")),
            "logs": policy(statement("GetObject", "logs/*")),
            "guard": policy(statement("PutObject", "photos/b", "Deny"))}
MIGHTY = policy({"Effect": "Allow", "Action": ["s3:*", "admin:*"], "Resource": ["arn:aws:s3:::*"]})


@pytest.fixture(scope="module")
def store():
    server = Server(flags=["--minio-admin"])
    server.root = Admin(server, *server.credentials)
    server.root.s3.request("PUT", "photos")
    server.root.s3.put("photos", "a")
    yield server
    server.close()


def move(store, folder, *words, users=(), groups=(), keys=(), policies=(), status=0):
    """@users and @groups give the names of their policies. All users are in all groups."""
    users, groups = dict(users), dict(groups)
    files = {"users": {name: {"status": "enabled", "secretKey": f"secret-of-{name}"} for name in users},
             "groups": {name: {"status": "enabled", "members": list(users)} for name in groups},
             "svcaccts": {name: {"status": "on", "secretKey": f"secret-of-{name}", **more} for name, more in dict(keys).items()},
             "policies": POLICIES | dict(policies), "user_mappings": {name: {"policy": names} for name, names in users.items()},
             "group_mappings": {name: {"policy": names} for name, names in groups.items()}}
    for name, content in files.items():
        Path(folder, f"{name}.json").write_text(json.dumps(content))
    done = store.cli("move", "--users", folder, "--source", Path(folder).name[:60], *words, check=False)
    assert done.returncode == status, done
    return dict(line[6:].split(": ", 1) for line in done.stdout.decode().splitlines() if ": " in line)


def can(store, name):
    return [status == 200 for status in Admin(store, name, f"secret-of-{name}").can()]


def shown(store, user):
    return store.root("GET", "user-info", accessKey=user)["policyName"]


def detach(store, *names, **whose):
    return store.root.send("POST", "idp/builtin/policy/detach", {"policies": names, **whose})


def inline_policies(store):
    users = json.loads(store.cli("user", "ls", "--json").stdout)["users"]
    return {user["name"][1:]: json.loads(user["policy"])["policies"].get("default") for user in users}


def advice(store):
    return " ".join(json.loads(store.cli("status", "--json", check=False).stdout)["access_advice"])


def test_detaching_a_part_leaves_the_import_of_the_others(store, tmp_path):
    orders = ("read", "write", "guard", "logs"), ("guard", "logs", "read", "write")
    rests = {f"rest{n}{count}": ",".join(order[count:]) for n, order in enumerate(orders) for count in range(1, 5)}
    move(store, tmp_path, users={"user0": ",".join(POLICIES), "user1": ",".join(POLICIES), **rests})
    for n, order in enumerate(orders):
        for count, name in enumerate(order, 1):
            assert shown(store, f"user{n}") == ",".join(sorted(order[count - 1:]))
            assert detach(store, name, user=f"user{n}").status == 200
            stored = inline_policies(store)
            assert stored[f"user{n}"] == stored[f"rest{n}{count}"]
        assert shown(store, f"user{n}") == "" and can(store, f"user{n}") == [False, False]


def test_a_script_attaches_again_and_one_detach_takes_both_away(store, tmp_path):
    export = {"users": {"ann": "write"}, "groups": {"readers": "read"}}
    move(store, tmp_path, **export)
    assert store.root.refusal("DELETE", "remove-canned-policy", name="write") == (400, "XMinioIAMPolicyInUse")
    store.root("PUT", "add-canned-policy", POLICIES["write"], name="write")
    store.root("POST", "idp/builtin/policy/attach", {"policies": ["write"], "user": "ann"})
    assert shown(store, "ann") == "write" and can(store, "ann") == [True, True]
    holders = store.root("GET", "idp/builtin/policy-entities", policy="read")["policyMappings"]
    assert [(row["policy"], row["groups"]) for row in holders] == [("read", ["readers"])]

    assert detach(store, "write", user="ann").status == 200 and can(store, "ann") == [True, False]
    assert store.root("GET", "group", group="readers")["policy"] == "read"
    assert detach(store, "read", group="readers").status == 200 and can(store, "ann") == [False, False]
    assert b"AlreadyApplied" in detach(store, "write", user="ann").body
    assert set(move(store, tmp_path, **export).values()) == {"here already"}
    assert shown(store, "ann") == "" and can(store, "ann") == [False, False]
    move(store, tmp_path, users={"ann": "write,logs"})
    assert shown(store, "ann") == "logs,write" and can(store, "ann") == [True, True]


def create(store, name, document):
    store.root("PUT", "add-canned-policy", document, name=name)


def attach(store, name, **whose):
    return store.root.send("POST", "idp/builtin/policy/attach", {"policies": [name], **whose})


def test_a_created_policy_replaces_the_part_of_its_name_for_all_holders(store, tmp_path):
    parts = dict.fromkeys(["wide", "twin"], POLICIES["write"]) | {"fence": POLICIES["guard"]}
    export = {"users": {"fay": "wide", "both": "twin,wide", "fenced": "fence,wide"}, "policies": parts}
    (other := tmp_path / "with-a-group").mkdir()
    move(store, other, users={"member": ""}, groups={"team": "wide"}, policies=parts)
    move(store, tmp_path, **export)

    def writers():
        rights = {name: can(store, name) for name in ("member", *export["users"])}
        assert all(reads for reads, _ in rights.values())
        return [name for name, (_, writes) in rights.items() if writes]

    assert writers() == ["member", "fay", "both"]
    for document, expected in (POLICIES["read"], ["both"]), (POLICIES["write"], ["member", "fay", "both"]), (POLICIES["read"], ["both"]):
        create(store, "wide", document)
        assert writers() == expected
        assert set(move(store, tmp_path, "--allow-wider-access", **export).values()) == {"here already"}
        assert writers() == expected and shown(store, "fenced") == "wide,fence"
    assert attach(store, "wide", user="fay").status == 200 and can(store, "fay") == [True, False]
    assert b"AlreadyApplied" in attach(store, "wide", user="fay").body
    assert detach(store, "twin", user="both").status == 200 and writers() == []
    assert detach(store, "wide", user="both").status == 200
    assert (shown(store, "both"), can(store, "both")) == ("", [False, False])


def test_an_import_takes_away_what_stands_for_a_part_that_minio_has_detached(store, tmp_path):
    parts = dict.fromkeys(["job", "task"], POLICIES["write"])
    users = {"created": "task", "attached": "job", "reset-twice": "job", "stays": "job", "local": "logs"}
    move(store, tmp_path, users=users, policies=parts)
    create(store, "job", POLICIES["write"])
    create(store, "task", policy(statement("PutObject", "photos/*")))
    for name in "attached", "stays", "local":
        assert attach(store, "job", user=name).status == 200
    for _ in range(2):
        store.root("PUT", "set-user-or-group-policy", policyName="job", userOrGroup="reset-twice", isGroup="false")
    move(store, tmp_path, users=dict.fromkeys(users, "read") | {"created": "", "stays": "job,read"}, policies=parts)
    assert [shown(store, name) for name in users] == ["", "read", "read", "job,read", "job,read"]
    assert [name for name in users if can(store, name)[1]] == ["stays", "local"]


def test_an_import_narrows_a_part_that_a_script_has_attached_again(store, tmp_path):
    move(store, tmp_path, users={"narrowed": "duty"}, policies={"duty": POLICIES["write"]})
    create(store, "duty", POLICIES["write"])
    assert attach(store, "duty", user="narrowed").status == 200
    move(store, tmp_path, users={"narrowed": "duty"}, policies={"duty": POLICIES["read"]})
    assert (shown(store, "narrowed"), can(store, "narrowed")) == ("duty", [True, False])


def test_a_failed_change_of_groups_does_not_outlast_the_next_import(store, tmp_path):
    export = {"users": {"hal": "write"}, "groups": {"guarded": "guard"}}
    move(store, tmp_path, **export)
    groups = {f"many{n}": {"status": "enabled", "members": ["hal"]} for n in range(11)}
    (tmp_path / "groups.json").write_text(json.dumps(groups | {"guarded": {"status": "enabled", "members": []}}))
    assert store.cli("move", "--users", tmp_path, "--source", tmp_path.name, check=False).returncode == 1
    assert can(store, "hal") == [False, False]
    move(store, tmp_path, **export)
    assert can(store, "hal") == [True, False]


def test_creating_the_same_policy_changes_no_part_and_the_parts_keep_it_in_use(store, tmp_path):
    parts = {"all": MIGHTY, "bar": policy({"Effect": "Deny", "Action": ["*"], "Resource": ["arn:aws:s3:::photos/b"]}),
             "idle": policy({"Effect": "Allow", "Action": ["admin:ServerInfo"]})}
    move(store, tmp_path, users={"kept": ",".join(parts)}, policies=parts)
    before = inline_policies(store)["kept"]
    for name, document in parts.items():
        create(store, name, document)
        assert store.root.refusal("DELETE", "remove-canned-policy", name=name) == (400, "XMinioIAMPolicyInUse")
    assert inline_policies(store)["kept"] == before and can(store, "kept") == [True, False]
    assert Admin(store, "kept", "secret-of-kept").refusal("GET", "list-users") == (403, "AccessDenied")
    assert detach(store, "all", user="kept").status == 200
    store.root("DELETE", "remove-canned-policy", name="all")


def test_a_policy_from_before_the_import_replaces_only_a_part_that_it_covers(store, tmp_path):
    create(store, "early", POLICIES["read"])
    move(store, tmp_path, "--allow-wider-access", users={"late": "early"}, policies={"early": POLICIES["write"]})
    assert attach(store, "early", user="late").status == 200 and can(store, "late") == [True, True]
    create(store, "early", POLICIES["read"])
    assert can(store, "late") == [True, False]


def test_what_replaces_the_inline_policy_ends_its_parts(store, tmp_path):
    move(store, tmp_path, users=dict.fromkeys(["cleared", "replaced", "reset"], "read,write"))
    store.cli("user", "policy", "cleared", "--clear")
    store.cli("user", "policy", "replaced", "--policy", "readonly")
    store.root("PUT", "set-user-or-group-policy", policyName="writeonly", userOrGroup="reset", isGroup="false")
    assert [(shown(store, name), can(store, name)) for name in ("cleared", "replaced", "reset")] == [
        ("", [False, False]), ("", [True, False]), ("writeonly", [False, True])]
    assert detach(store, "read", user="replaced").status == 400 and advice(store) == ""


def test_an_import_without_names_is_shown_and_advised_until_it_is_repeated(store, tmp_path):
    move(store, tmp_path, users={"model": "write"})
    item = {"source": tmp_path.name[:60], "name": "old", "secret_key": "secret-of-old", "expires": "",
            "policy": inline_policies(store)["model"]}

    def send(**query):
        return store.root.s3.request("POST", path="/-/users", query={"import": "user", **query}, body=json.dumps(item).encode())

    assert b"parts: does not describe" in send(parts="write 1").body
    assert send().status == 200
    assert shown(store, "old") == LEFT and can(store, "old") == [True, True]
    assert [detach(store, name, user="old").status for name in ("write", LEFT)] == [400, 400]
    replaced = store.root.send("PUT", "set-user-or-group-policy", policyName="readonly", userOrGroup="old", isGroup="false")
    assert replaced.status == 400 and b"can stay in force in an inline policy" in replaced.body
    eventually(lambda: "imported policies of /old" in advice(store))
    assert move(store, tmp_path, users={"model": "write", "old": "write"})["old"] == "here already"
    assert shown(store, "old") == "write"
    eventually(lambda: advice(store) == "")


def test_the_keys_of_root_get_their_policies_and_only_s3(store, tmp_path):
    root = {"parent": store.credentials[0]}
    keys = {"plain": root, "narrow": root | {"sessionPolicy": POLICIES["read"]}, "mighty": root | {"sessionPolicy": MIGHTY}}
    assert "add --root-keys" in move(store, tmp_path, keys=keys, status=1)["plain"]
    said = move(store, tmp_path, "--root-keys", "--check", keys=keys | {"person": {"parent": "uid=ann,dc=org"}}, status=1)
    assert said["narrow"] == "missing" and "no access key of root" in said["person"]
    move(store, tmp_path, "--root-keys", keys=keys | {"person": {"parent": "uid=ann,dc=org"}}, status=1)
    assert [can(store, name) for name in (*keys, "person")] == [[True, True], [True, False], [True, True], [False, False]]
    for name in keys:
        holder = Admin(store, name, f"secret-of-{name}")
        assert holder.s3.request("GET", path="/-/users").status == 403
        assert holder.refusal("GET", "list-users") == holder.refusal("PUT", "add-service-account", {}) == (403, "AccessDenied")
    assert set(move(store, tmp_path, "--root-keys", "--check", keys=keys).values()) == {"here already"}

    (other := tmp_path / "another").mkdir()
    said = move(store, other, "--root-keys", keys={"narrow": root | {"secretKey": "another-secret"}}, status=1)
    assert "another MinIO" in said["narrow"] and all(can(store, name)[0] for name in keys)
    move(store, tmp_path, keys={"plain": keys["narrow"], "narrow": root | {"status": "off"}})
    assert [can(store, name) for name in keys] == [[True, False], [False, False], [False, False]]


def test_mc_sees_a_translated_bucket_policy_as_minio_had_it(store, tmp_path):
    """The stored statements are those of a migration."""
    def anonymous(actions, resources, effect="Allow", **conditions):
        return statement(actions, resources, effect, Principal="*",
                         Condition={"StringEquals": {"aws:PrincipalType": "Anonymous"}, **conditions})

    def put(document, headers=()):
        assert root.request("PUT", "shown", query={"policy": ""}, headers=headers, body=json.dumps(document).encode()).status == 204

    def get(headers=()):
        return json.loads(root.request("GET", "shown", query={"policy": ""}, headers=headers).body)

    def readers(key):
        return [client.get("shown", key, sign=client is not nobody).status == 200 for client in (nobody, user, root)]

    move(store, tmp_path, users={"bare": ""})
    root, user, nobody = store.root.s3, Admin(store, "bare", "secret-of-bare").s3, S3("127.0.0.1", store.port, "", "")
    root.request("PUT", "shown")
    for key in "a/1", "a/secret", "b/1", "c/1":
        root.put("shown", key)
    stored = policy(anonymous("GetObject GetObjectVersion", "shown/a/* shown/b/*"),
                    anonymous("GetObjectTagging GetObjectVersionTagging", "shown/a/* shown/b/*", Null={"godwit:incidental": "false"}),
                    anonymous("ListBucket", "", Null={"godwit:incidental": "false"}) | {"Resource": ["*"]},
                    anonymous("GetObject GetObjectVersion", "shown/a/secret*", "Deny"))
    put(stored)
    everybody = {"Principal": {"AWS": ["*"]}}
    deny = statement("GetObject", "shown/a/secret*", "Deny", **everybody)
    assert get() == get({"User-Agent": "MinIO (linux; amd64) minio-go/v7.0.90"}) == stored
    assert get(MC) == policy(statement("GetObject", "shown/a/* shown/b/*", **everybody), deny)

    put(policy(deny, statement("GetObject", "shown/a/* shown/c/*", **everybody, Sid="")), MC)
    assert {key: readers(key) for key in ("a/1", "a/secret", "b/1", "c/1")} == {
        "a/1": [True, False, True], "a/secret": [False, False, True], "b/1": [False, False, True], "c/1": [True, True, True]}
    put(get(MC))
    assert readers("a/secret") == [False, False, False], "other clients write AWS's meaning"


@pytest.mark.slow
def test_mc_anonymous_does_to_the_copy_what_it_does_to_minio(make_server, tmp_path):
    if not (peers.find("minio") and peers.find("mc")) or same_clock():
        pytest.skip("needs minio and mc, and the real date")
    custom = policy(statement("GetObject", "custom/*", Principal="*"),
                    statement("GetObject", "custom/a/*", "Deny", Principal="*",
                              Condition={"StringNotLike": {"aws:Referer": "https://app.example/*"}}))
    (tmp_path / "custom").write_text(json.dumps(custom))
    stories = {"down": ("download", "none"), "upload": ("upload", "none"), "public": ("public", "download", "none"),
               "again": ("download", "download", "none"), "folders": ("download/a public/b", "none/b", "upload/c", "none/a"),
               "custom": ("custom", "upload/b", "none")}
    server = make_server()

    def mc(url, keys, *words):
        done = subprocess.run([peers.find("mc"), "--config-dir", tmp_path / "mc", "anonymous", *map(str, words)], text=True,
                              capture_output=True, env={"MC_HOST_s": url.replace("//", f"//{':'.join(keys)}@"), "HOME": str(tmp_path)})
        assert done.returncode == 0, done
        return sorted(done.stdout.splitlines())

    def act(where, bucket, step):
        for right, _, folder in (word.partition("/") for word in step.split()):
            mc(*where, *(("set-json", tmp_path / right) if right == "custom" else ("set", right)), f"s/{bucket}/{folder}".rstrip("/"))

    def state(where, bucket):
        nobody = S3("127.0.0.1", int(where[0].rpartition(":")[2]), "", "")
        asked = [*(("GET", f"{folder}/old", {}) for folder in "abc"), *(("PUT", f"{folder}/new", {}) for folder in "abc"),
                 *(("GET", None, query) for query in ({}, {"prefix": "a"}, {"prefix": "b"}, {"versions": ""}, {"uploads": ""}))]
        return mc(*where, "list", f"s/{bucket}"), [nobody.request(method, bucket, key, query, sign=False).status
                                                   for method, key, query in asked]

    with other_stores.minio(peers.find("minio")) as minio:
        old, new = (minio.url, other_stores.KEYS), (server.endpoint, server.credentials)
        for bucket, steps in stories.items():
            minio.s3.create_bucket(Bucket=bucket)
            for folder in "abc":
                minio.s3.put_object(Bucket=bucket, Key=f"{folder}/old", Body=b"x")
            act(old, bucket, steps[0])
        (tmp_path / "secret").write_text(other_stores.KEYS[1])
        server.cli("remote", "add", "old", "--url", minio.url, "--access-key", other_stores.KEYS[0],
                   "--secret-file", tmp_path / "secret")
        server.cli("move", "start", "old", *stories)
        eventually(lambda: server.cli("move", "status").stdout.count(b"ready") >= len(stories))
        server.cli("move", "cutover", "old", "--frozen")
        eventually(lambda: server.cli("move", "end", "old", check=False).returncode == 0)
        for bucket, steps in stories.items():
            for step in "", *steps[1:]:
                for where in old, new:
                    act(where, bucket, step)
                assert state(new, bucket) == state(old, bucket), (bucket, step)
        assert server.raw().get("custom", "a/old").status == 200, "the Deny is still only for anonymous callers"
