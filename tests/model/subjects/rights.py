"""Users, their keys and their rights. Every secret that was ever issued is tried after each step."""
import dataclasses
import functools
import json
import signal
import urllib.parse

from model.ledger import BUCKET, KEYS, Secret
from model.machines import iam_policy, succeeded
from model.rules import Fault, Rule, begin, check, need, prepare, step, wait_for
from model.subjects.objects import write
from model.subjects.servers import ROLES, VOTERS, pick_by_role
from model.world import Trouble
from rig.access import sealed_body
from rig.s3.queued import answers_on_waking
from rig.s3.s3http import S3

KINDS = ("member", "colleague")  # of root's account, or with an account of their own
GROUP = "uploaders"
STAFF = "staff"


@dataclasses.dataclass
class User:
    name: str
    spelled: str  # as commands take it
    granted: bool = False
    in_group: bool = False


@prepare
def serve_minios_api(w, server):
    server.options["minio-admin"] = "true"  # drawn with this subject


@begin
def add_group(w):
    w.rights = {}  # the newest user of each kind
    w.store.order(f"group add {GROUP} --policy " + w.shell.write("upload.json", iam_policy("s3:PutObject", f"{BUCKET}/*")))


def secrets_of(w, kind):
    user = w.rights.get(kind)
    return [secret for secret in w.ledger.secrets if user and secret.user == user.name and not secret.revoked]


def user_of(w, kind):
    need(secrets_of(w, kind))
    return w.rights[kind]


def issue(w, user, command):
    keys = w.ledger.name("access"), w.ledger.name("secret-of-the-key-")
    w.store.order(f"{command} --access-key {keys[0]} --secret-key {keys[1]}")
    w.ledger.secrets.append(Secret(user.name, keys))


def take_away(w, kind, command):
    """Runs a command that is meant to narrow a user's rights."""
    def readable():
        return {key for key in KEYS if succeeded(w.store.get(f"{BUCKET}/{key}", keys=secrets_of(w, kind)[0].keys))}

    before = readable()
    w.store.order(command)
    if gained := readable() - before:
        w.report(Fault(Rule.APART, "taking a right away gives another", f"the {kind} now reads {gained}"))


@step("user add", weight=5, kind=KINDS)
def add_user(w, kind):
    need(not secrets_of(w, kind))
    name = w.ledger.name(kind)
    w.rights[kind] = User(name, f"/{name}" if kind == "member" else name)
    issue(w, w.rights[kind], f"user add {name}" + " --account root" * (kind == "member"))


def add_by_apply(w, name, secret):
    key = {"access_key": name, "secret_key_file": w.shell.write("user.secret", secret)}
    w.store.order("apply " + w.shell.write("user.json", {"users": {name: {"keys": [key]}}}))


def add_by_console(w, name, secret):
    w.store.send("POST", "-/users", {"unique": ""},
                 body=json.dumps({"name": name, "account": "root", "access_key": name, "secret_key": secret}))


def call_iam(store, action, fields, may_fail=False):
    store.send("POST", "", headers={"content-type": "application/x-www-form-urlencoded"}, service="iam",
               body=urllib.parse.urlencode({"Action": action, "Version": "2010-05-08", **fields}), may_fail=may_fail)


def add_by_iam(w, name, secret):
    call_iam(w.store, "CreateUser", {"UserName": name})
    w.store.order(f"key add {name} --access-key {name} --secret-key {secret}")


def add_by_mc(w, name, secret):
    """It sends what mc does, so that the step needs no peer."""
    w.shell.note(f"mc admin user add store {name} {secret}",
                 {"MC_HOST_store": w.store.url.replace("//", f"//{':'.join(w.store.keys)}@")})
    body = sealed_body.seal(w.store.keys[1], json.dumps({"secretKey": secret}).encode())
    reply = w.store.request("PUT", "minio/admin/v3/add-user", {"accessKey": name}, body=body)
    if not succeeded(reply):
        raise Fault(Rule.CALM, "mc admin user add is refused", reply.body)


WAYS = {"apply": add_by_apply, "console": add_by_console, "iam": add_by_iam, "mc": add_by_mc}


@step(weight=5, way=tuple(WAYS))
def add_member(w, way):
    """The subject `migration` has the last way in."""
    need(not secrets_of(w, "member"))
    name, secret = w.ledger.name("member"), w.ledger.name("secret-of-the-key-")
    WAYS[way](w, name, secret)
    w.rights["member"] = User(name, f"/{name}")
    w.ledger.secrets.append(Secret(name, (name, secret)))


@step(weight=2, kind=KINDS)
def deny_by_name(w, kind):
    """Saves a Deny as the console does, tries it, and puts the earlier policy back."""
    user, query = user_of(w, kind), {"policy": ""}
    need(user.granted and not w.troubles)
    earlier = w.store.get(BUCKET, query)
    found = w.store.send("GET", "-/console/principal", {"bucket": BUCKET, "name": user.name})
    w.store.send("PUT", BUCKET, query, body=json.dumps({"Statement": [{
        "Effect": "Deny", "Principal": {"AWS": json.loads(found.body)["arn"]},
        "Action": "s3:GetBucketLocation", "Resource": f"arn:aws:s3:::{BUCKET}"}]}))
    if succeeded(w.store.get(BUCKET, {"location": ""}, secrets_of(w, kind)[0].keys)):
        w.report(Fault(Rule.TRUE, "a Deny misses the user that it names", user.name))
    if succeeded(earlier):
        w.store.send("PUT", BUCKET, query, body=earlier.body.decode())
    else:
        w.store.send("DELETE", BUCKET, query)


@step("user rm", weight=0.6, kind=KINDS)
def remove_user(w, kind):
    w.store.order(f"user rm {user_of(w, kind).spelled}")
    for secret in secrets_of(w, kind):
        secret.revoked = True


@step("account add", "account rm", weight=0.3)
def host_tenant(w):
    name = w.ledger.name("tenant")
    made = w.store.order(f"account add {name} --json").json
    w.store.order(f"account rm {name}")
    w.ledger.secrets.append(Secret(name, (made["access_key"], made["secret_key"]), revoked=True))


@step("key add", kind=KINDS)
def add_key(w, kind):
    need(len(secrets_of(w, kind)) == 1)
    issue(w, w.rights[kind], f"key add {w.rights[kind].spelled}")


@step("key rotate", kind=KINDS)
def rotate_key(w, kind):
    need(len(secrets_of(w, kind)) == 1)
    old, = secrets_of(w, kind)
    made = w.store.order(f"key rotate {old.keys[0]} --json").json
    w.ledger.secrets.append(Secret(old.user, (made["access_key"], made["secret_key"])))


@step("key rm", kind=KINDS)
def remove_key(w, kind):
    secret = need(secrets_of(w, kind))[0]
    w.store.order(f"key rm {secret.keys[0]}")
    secret.revoked = True


@step("user policy", weight=3, kind=KINDS)
def grant(w, kind):
    user = user_of(w, kind)
    need(not user.granted)
    w.store.order(f"user policy {user.spelled} --{'attach' if kind == 'member' else 'policy'} readwrite")
    user.granted = True


@step("user policy", weight=2, kind=KINDS)
def revoke(w, kind):
    user = user_of(w, kind)
    need(user.granted)
    take_away(w, kind, f"user policy {user.spelled} {'--detach readwrite' if kind == 'member' else '--clear'}")
    user.granted = False


@step("user policy", weight=2, kind=KINDS, role=ROLES)
def revoke_behind_frozen_server(w, kind, role):
    """The user's next requests are the first that this server sees when it wakes."""
    def send(name):
        w.shell.note(f"kill -{name} ${server.name}")
        server.process.send_signal(signal.Signals["SIG" + name])

    def is_missed():
        return any(row["name"] == server.name and not row["heard"] for row in w.store.admin("status")["cluster"]["servers"])

    def ask(method, key, line):
        return client.request(method, BUCKET, key, connection=line)

    user = user_of(w, kind)
    need(user.granted and not user.in_group and not w.troubles and len(w.servers) >= VOTERS)
    server = pick_by_role(w, role)
    client = S3("127.0.0.1", server.port, *secrets_of(w, kind)[0].keys)
    send("STOP")
    w.troubles["frozen"] = Trouble(lambda: send("CONT"), server, stops_server=True)
    wait_for(is_missed)
    revoke(w, kind)
    requests = [("GET", None), *((method, key) for method in ("GET", "PUT") for key in KEYS)]
    w.shell.note(f"# As {user.name}, list, read and write at {server.url} just before the next line.")
    replies = answers_on_waking(server.connect, [functools.partial(ask, *request) for request in requests],
                                w.troubles.pop("frozen").mend)
    if served := [request for request, reply in zip(requests, replies) if reply.status not in (403, 503)]:
        raise Fault(Rule.FINAL, "a server that wakes honours a revoked right", served, ends_history=True)


@step("group add", weight=2)
def join_group(w):
    user = user_of(w, "colleague")
    need(not user.in_group)
    w.store.order(f"group add {GROUP} {user.name}")
    user.in_group = True


@step("group rm", weight=1.5)
def leave_group(w):
    user = user_of(w, "colleague")
    need(user.in_group)
    take_away(w, "colleague", f"group rm {GROUP} {user.name}")
    user.in_group = False


@step("group policy", weight=0.2)
def renew_group_policy(w):
    w.store.order(f"group policy {GROUP} --policy upload.json")


@step(weight=3, kind=KINDS, key=KEYS)
def put_as_user(w, kind, key):
    user = user_of(w, kind)
    need(user.granted or user.in_group)
    write(w, key, 100, keys=secrets_of(w, kind)[-1].keys)


@step(weight=3)
def tag_user_at_other_site(w):
    user = user_of(w, "member")
    site = need(w.copies.get("site"))
    tag = {"Tags.member.1.Key": "room", "Tags.member.1.Value": w.ledger.name("room")}
    call_iam(site, "TagUser", {"UserName": user.name, **tag}, may_fail=bool(w.troubles))


@step(weight=3)
def rename_user(w):
    user = user_of(w, "member")
    name = w.ledger.name("member")
    call_iam(w.store, "UpdateUser", {"UserName": user.name, "NewUserName": name})
    for secret in secrets_of(w, "member"):
        secret.user = name
    user.name, user.spelled = name, f"/{name}"


@step("policy apply", weight=1.5)
def file_confidential_letter(w):
    """Its bucket lets only root open objects, whatever rights others have."""
    need(not w.troubles and not succeeded(w.store.get(STAFF)) and ("sites" not in w.subjects or "site" in w.copies))
    w.store.make_bucket(STAFF, "versioned")
    rule = {"name": "confidential", "privacy": {"sealing": "cluster", "may_open": ["root"]}}
    w.store.order("policy apply " + w.shell.write("staff.json", {"version": 1, "bucket": STAFF, "rules": [rule]}))
    w.store.send("PUT", f"{STAFF}/letter", body="confidential")


def sites(w):
    """The stores that have the same users now, by their role."""
    return {"store": w.store} | ({"site": w.copies["site"]} if "site" in w.copies and not w.troubles else {})


@check
def only_listed_users_open_objects(w):
    for role, store in sites(w).items():
        for secret in w.ledger.secrets:
            if succeeded(store.get(f"{STAFF}/letter", keys=secret.keys)):
                yield Fault(Rule.TRUE, f"a user who is not in may_open reads an object at the {role}", secret.user)


@check
def secrets_have_their_rights(w):
    granted = {user.name for user in w.rights.values() if user.granted}
    for store in sites(w).values():
        for secret in w.ledger.secrets:
            reply = store.get(BUCKET, {"max-keys": "1"}, secret.keys)
            detail = f"{secret.keys[0]} of {secret.user} gets {reply.status} {reply.code} at {store.name}"
            if secret.revoked:
                if reply.code != "InvalidAccessKeyId":
                    yield Fault(Rule.FINAL, "a revoked key works again", detail)
            elif reply.code == "InvalidAccessKeyId":
                yield Fault(Rule.KEPT, "a key that nobody has revoked is gone", detail, ends_history=True)
            elif secret.user in granted:
                if not succeeded(reply):
                    yield Fault(Rule.KEPT, "a granted right is gone", detail)
            elif succeeded(reply):
                yield Fault(Rule.FINAL, "a revoked right works again", detail)
