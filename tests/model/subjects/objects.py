"""What clients do with objects, and that each acknowledged one is served."""
import shlex

from model import clients
from model.ledger import BUCKET, KEYS, PEOPLE, Fate, Version
from model.machines import iam_policy, succeeded
from model.rules import Fault, Rule, Scope, begin, check, need, remember, restored, step
from rig.util import MIB

SCOPE = Scope(settings={"bucket": ("plain", "versioned", "locked")})
SIZES = (100, 100, 20_000, 300_000, 0)  # in the catalogue, in a shared chunk, in a chunk of its own, nowhere
AGES = ("newest", "oldest")
ODD = "odd"  # in place of a key, for any with an odd name
ODD_KEYS = {word: f"bob/{name}" for word, name in clients.ODD_NAMES.items()}
WRITERS = ("root", "user")
SMALL_DISKS_ROOM_BYTES = 12 * MIB


def keys_of(person):
    return f"folder-{person}", f"secret-of-folder-{person}"


@begin
def give_each_person_a_folder(w):
    if "drives" in w.subjects and w.setting["disks"] == "small":
        w.ledger.room = SMALL_DISKS_ROOM_BYTES
    for person in PEOPLE:
        policy = iam_policy(["s3:GetObject", "s3:PutObject", "s3:PutObjectTagging"], f"{BUCKET}/{person}/*")
        policy["Statement"] += iam_policy(
            "s3:ListBucket", BUCKET, Condition={"StringLike": {"s3:prefix": f"{person}/*"}})["Statement"]
        name, secret = keys_of(person)
        w.store.order(f"user add {name} --account root --access-key {name} --secret-key {secret} "
                      f"--policy {w.shell.write('folder.json', policy)}")


def pick(w, key, age):
    kept = [v for v in w.ledger.kept() if v.key in ODD_KEYS.values()] if key == ODD else w.ledger.kept(key)
    return need(kept)[-1 if age == "newest" else 0]


def is_out_of_reach(w, version):
    return version.tiered and "remote" in w.troubles


def exact_copies(w):
    """The other stores that must have every version now, by their role."""
    return {place: store for place, store in w.copies.items()
            if not w.troubles and not (place == "replica" and w.remotes.accepts)}


def record(w, key, content, reply, person=None):
    version = Version(key, reply.headers.get("x-amz-version-id"), content, person)
    version.retained = "minimum" in w.ledger.rules  # this retention outlasts its rule
    w.ledger.add(version)
    return version


def write(w, key, size, store=None, headers=None, keys=None):
    content, person = w.ledger.content(size), key.partition("/")[0]
    reply = (store or w.store).send("PUT", f"{BUCKET}/{key}", body=content, keys=keys,
                                    headers={"x-amz-meta-person": person, **(headers or {})})
    return record(w, key, content, reply, person)


def write_large(w, key, mib, tool):
    clients.need_tool(tool)
    need(w.ledger.has_room(mib * MIB))
    content, path = w.ledger.content(mib * MIB), f"{BUCKET}/{key}"
    clients.upload(w.store, path, content, tool)
    record(w, key, content, w.store.request("HEAD", path))


@step(weight=5, key=KEYS, size=SIZES, by=WRITERS, tagged=("no", "no", "yes"))
def put(w, key, size, by, tagged):
    """Like many programs, the user looks before it writes."""
    need(w.ledger.has_room(size))
    keys = keys_of(key.partition("/")[0]) if by == "user" else None
    if keys and w.store.request("HEAD", f"{BUCKET}/{key}").status == 404:
        if (status := w.store.request("HEAD", f"{BUCKET}/{key}", keys=keys).status) != 404:
            w.report(Fault(Rule.CALM, "a user is not told that a key in its folder is missing", status))
    value = w.ledger.name("v") if tagged == "yes" else None
    write(w, key, size, headers=value and {"x-amz-tagging": f"k={value}"}, keys=keys).tag = value


@step(weight=1.2, name=tuple(ODD_KEYS), by=WRITERS)
def put_odd_name(w, name, by):
    put(w, ODD_KEYS[name], 20_000, by, "no")


@step(weight=0.3, key=KEYS, tool=clients.TOOLS)
def put_in_parts(w, key, tool):
    write_large(w, key, clients.LARGE_MIB[0], tool)


@step(weight=0.4, person=PEOPLE, by=WRITERS, style=("path", "host"))
def list_folder(w, person, by, style):
    """SDKs name the bucket in the host unless they are told otherwise. A server without --domain may refuse that."""
    host = f"{BUCKET}.store.test:{w.store.port}" if style == "host" else None
    reply = w.store.request("GET", "" if host else BUCKET, {"list-type": "2", "prefix": f"{person}/", "delimiter": "/"},
                            keys=keys_of(person) if by == "user" else None, host=host)
    if not (succeeded(reply) or host):
        raise Fault(Rule.CALM, f"a listing is refused with {reply.status} {reply.code}", reply.body)
    keys = {version.key for version in w.ledger.versions if version.key.rpartition("/")[0] == person}
    served = {key for key in keys if succeeded(w.store.request("HEAD", f"{BUCKET}/{key}"))}
    if succeeded(reply) and (wrong := served ^ (keys & {node.text for node in reply.xml.iter("Key")})):
        raise Fault(Rule.TRUE, "a listing does not show what is served", wrong, f"style={style}")


@step("cp", "mv", "sync", weight=0.4, command=("cp", "mv", "sync"), key=KEYS)
def upload_folder(w, command, key):
    content, (prefix, name) = w.ledger.content(1000 + w.ledger.count), key.split("/")
    w.shell.must(f"mkdir {content.name}")
    path = w.shell.write(f"{content.name}/{name}", content)
    w.store.order(f"{command} {content.name if command == 'sync' else path} s3://{BUCKET}/{prefix}/")
    record(w, key, content, w.store.request("HEAD", f"{BUCKET}/{key}"))


@step(key=KEYS, person=PEOPLE)
def correct_person(w, key, person):
    version = pick(w, key, "newest")
    need(version.id is None and version.person not in (person, None) and not is_out_of_reach(w, version))
    w.store.send("PUT", version.path, headers={
        "x-amz-copy-source": version.path, "x-amz-metadata-directive": "REPLACE", "x-amz-meta-person": person})
    version.person = person


def set_tag(w, version, store):
    value = w.ledger.name("v")
    clients.send_tag(store, version.path, version.query, value)
    version.tag = value


@step(key=(*KEYS, ODD), age=AGES)
def tag(w, key, age):
    set_tag(w, pick(w, key, age), w.store)


@step("rm", weight=1.5, key=(*KEYS, ODD))
def delete(w, key):
    version = pick(w, key, "newest")
    need(succeeded(w.store.request("HEAD", version.path)))
    w.store.order(shlex.join(["rm", f"s3://{version.path}"]))
    if version.id is None:
        w.ledger.delete(version)


@step(weight=1.5, key=(*KEYS, ODD), age=AGES)
def delete_version(w, key, age):
    version = pick(w, key, age)
    need(version.id)
    locked = w.ledger.is_locked(version)
    if succeeded(w.store.send("DELETE", version.path, version.query, may_fail=locked)):
        w.ledger.delete(version)
        if locked:
            raise Fault(Rule.FINAL, "a locked version can be deleted", version)


@remember
def tags(w):
    return [version.tag for version in w.ledger.versions]


@restored
def forget_later_tags(w, then):
    for version, value in zip(w.ledger.versions, then):
        if version.tag != value:
            version.tag = None


def fault_of(w, version, served):
    if version.fate is Fate.KEPT and not served:
        if w.ledger.is_locked(version):
            return Rule.FINAL, "a locked version is gone"
        return Rule.KEPT, "an acknowledged version is gone"
    if version.fate is Fate.DELETED and served:
        return Rule.TRUE, "a deleted version is served"
    if version.fate is Fate.ERASED and served:
        return Rule.FINAL, f"{'a deleted and then' if version.was_deleted else 'an'} erased version is served"
    return None


@check
def versions_meet_their_fate(w):
    for version in w.ledger.versions:
        if version.fate is Fate.OPEN or is_out_of_reach(w, version):
            continue
        if fault := fault_of(w, version, w.store.serves(version)):
            version.fate = Fate.OPEN
            yield Fault(*fault, w.store.get(version.path, version.query).code or "", str(version))


@check
def kept_versions_have_their_locks_tags_and_ranges(w):
    for version in w.ledger.kept():
        if version.held or version.retained:
            held, retained = clients.locks_of(w.store.request("HEAD", version.path, version.query))
            if version.held and not held or version.retained and not retained:
                yield Fault(Rule.FINAL, "a version has lost its lock", version, ends_history=True)
        if version.tag and (found := clients.tag_of(w.store, version.path, version.query)) != version.tag:
            yield Fault(Rule.KEPT, "a version has lost its tag", found, str(version), ends_history=True)
        if version.content.size > SIZES[0] and not is_out_of_reach(w, version):
            yield from clients.faults_of_reading(w.store, version.path, version.query, version.content)


@check
def copies_have_the_same_current_version(w):
    """A copy may keep what was deleted here, so keys with other versions than the store's are not compared."""
    def current(store, key):
        reply = store.request("GET", f"{BUCKET}/{key}", headers={"range": "bytes=0-7"})
        return reply.body.decode(errors="replace") if succeeded(reply) else reply.status

    def count(store, key):
        return [listed for listed, _ in store.listing(BUCKET, prefix=key)].count(key)

    keys = {v.key for v in w.ledger.kept()} - {v.key for v in w.ledger.versions if v.fate is not Fate.KEPT}
    for place, store in exact_copies(w).items():
        for key in sorted(keys):
            here, there = current(w.store, key), current(store, key)
            if here != there and count(store, key) <= count(w.store, key):
                yield Fault(Rule.TRUE, f"the {place} has another current version", f"{there} instead of {here}", key)
