"""What clients do with objects, and that each acknowledged one is served."""
from model.ledger import BUCKET, KEYS, PEOPLE, Content, Fate, Version
from model.machines import succeeded
from model.rules import Fault, Rule, Scope, check, need, step

SCOPE = Scope(settings={"bucket": ("plain", "versioned", "locked")})
SIZES = (100, 100, 20_000, 300_000)  # in the catalogue, in a shared chunk, in a chunk of its own
AGES = ("newest", "oldest")
PART_BYTES = 9 * 600_000  # whole lines of a Content, and above the least size of a part


def pick(w, key, age):
    return need(w.ledger.kept(key))[-1 if age == "newest" else 0]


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


@step(weight=5, key=KEYS, size=SIZES)
def put(w, key, size):
    write(w, key, size)


@step(weight=0.15, key=KEYS)
def put_in_parts(w, key):
    need("drives" not in w.subjects)  # their disks are too small
    path, content, parts = f"{BUCKET}/{key}", w.ledger.content(PART_BYTES + 100), ""
    upload = {"uploadId": w.store.send("POST", path, {"uploads": ""}).xml.findtext("UploadId")}
    for number, size in ("1", PART_BYTES), ("2", 100):
        reply = w.store.send("PUT", path, {**upload, "partNumber": number}, body=Content(content.name, size))
        parts += f"<Part><PartNumber>{number}</PartNumber><ETag>{reply.headers['etag']}</ETag></Part>"
    record(w, key, content,
           w.store.send("POST", path, upload, body=f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>"))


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
    need(version.id is None and version.person not in (person, None))
    w.store.send("PUT", version.path, headers={
        "x-amz-copy-source": version.path, "x-amz-metadata-directive": "REPLACE", "x-amz-meta-person": person})
    version.person = person


@step(weight=0.3, key=KEYS, age=AGES)
def tag(w, key, age):
    version = pick(w, key, age)
    w.store.send("PUT", version.path, {"tagging": "", **version.query},
                 body=f"<Tagging><TagSet><Tag><Key>k</Key><Value>{w.ledger.name('v')}</Value></Tag></TagSet></Tagging>")


@step("rm", weight=1.5, key=KEYS)
def delete(w, key):
    version = pick(w, key, "newest")
    need(succeeded(w.store.request("HEAD", version.path)))
    w.store.order(f"rm s3://{version.path}")
    if version.id is None:
        w.ledger.delete(version)


@step(weight=1.5, key=KEYS, age=AGES)
def delete_version(w, key, age):
    version = pick(w, key, age)
    need(version.id)
    locked = w.ledger.is_locked(version)
    if succeeded(w.store.send("DELETE", version.path, version.query, may_fail=locked)):
        w.ledger.delete(version)
        if locked:
            raise Fault(Rule.FINAL, "a locked version can be deleted", version)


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
        if version.fate is not Fate.OPEN and (fault := fault_of(w, version, w.store.serves(version))):
            version.fate = Fate.OPEN
            yield Fault(*fault, w.store.get(version.path, version.query).code or "", str(version))
