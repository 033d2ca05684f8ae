"""Settings of the bucket and of the store, each of which must leave the others alone."""
import contextlib

from model.ledger import BUCKET, KEYS
from model.machines import ANONYMOUS, succeeded
from model.rules import Fault, Rule, check, need, settings, step
from rig.s3.s3http import S3, read_reply

VALUES = {"public_read": ("on", "off"), "encryption": ("on", "off"), "compression": ("zstd", "off"),
          "ec": ("3+3", "default")}
AUDIT_LEVELS = ("all", "writes", "denied", "none")
LIMITS = {"bytes": "10G", "objects": "1M", "requests": "100000/s"}


@step("bucket set", changes=["bucket {name}"], weight=3, name=tuple(VALUES), to=("on", "on", "off"))
def set_bucket(w, name, to):
    need("sites" not in w.subjects or w.copies and not w.troubles)  # a join refuses other settings
    need((name, to) != ("ec", "on") or w.has_drive_for_each_shard)
    w.store.order(f"bucket set {BUCKET} --{name.replace('_', '-')} {VALUES[name][to == 'off']}")


@step("limit set", changes=["limit {name}"], name=tuple(LIMITS))
def set_limit(w, name):
    w.store.order(f"limit set s3://{BUCKET} --{name} {LIMITS[name]}")


@step("limit rm", changes=["limit *"], weight=0.3)
def remove_limits(w):
    w.store.order(f"limit rm s3://{BUCKET}")


@step(*(f"audit level {level}" for level in AUDIT_LEVELS), weight=0.3, level=AUDIT_LEVELS)
def set_audit_level(w, level):
    w.store.order(f"audit level {level}")


@step("mb", "rb", "bucket add", "bucket rm", weight=0.4, spelling=("short", "long"))
def use_scratch_bucket(w, spelling):
    name = w.ledger.name("scratch")
    for command in ("mb", "rb") if spelling == "short" else ("bucket add", "bucket rm"):
        w.store.order(f"{command} s3://{name}")


@contextlib.contextmanager
def upload_around(w, path):
    """A PUT whose headers are judged before the block, and whose body is sent after it."""
    headers = [("content-length", "1"), ("expect", "100-continue")]
    signed = S3("127.0.0.1", w.store.port, *w.store.keys).signed_head("PUT", f"/{path}", headers)
    with contextlib.closing(w.store.connect()) as line:
        w.shell.note(f"# Begin a slow PUT of {path} at {w.store.url}.")
        line.request("PUT", f"/{path}", headers=dict(signed))
        reply = read_reply(line.sock)
        if reply is None or reply.status != 100:
            raise Fault(Rule.CALM, "a slow upload is refused", reply)
        yield
        w.shell.note("# The slow PUT ends.")
        line.send(b"x")
        line.getresponse().read()


@step(weight=0.4)
def reuse_bucket_name(w):
    need("sites" not in w.subjects and not w.troubles)
    name = w.ledger.name("reused")
    w.store.make_bucket(name)
    w.store.send("PUT", name, {"lifecycle": ""}, body=(
        "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule>"
        "</LifecycleConfiguration>"))
    with upload_around(w, f"{name}/late"):
        w.store.send("DELETE", name)
        w.store.make_bucket(name)
    if keys := w.store.listing(name):
        raise Fault(Rule.TRUE, "a new bucket gets an upload that was meant for a deleted one", keys)
    expiry = w.store.send("PUT", f"{name}/k").headers.get("x-amz-expiration")
    w.store.order(f"rb --force s3://{name}")
    if expiry:
        raise Fault(Rule.TRUE, "a new bucket tells of the rule of a deleted one", expiry)


@step("kms add", "kms rotate", "kms disable", "kms enable", weight=0.4)
def use_master_key(w):
    name = w.ledger.name("master")
    for verb in "add", "rotate", "disable", "enable":
        w.store.order(f"kms {verb} {name}")


@settings
def bucket_and_limits(w):
    w.buckets = w.store.ask(f"bucket show {BUCKET} --json").json
    rows = w.store.ask("limit ls --json").json["buckets"]
    limits = next((row["limits"] for row in rows if row["bucket"] == BUCKET), {})
    return ({f"bucket {name}": w.buckets[name] for name in (*VALUES, "versioning", "object_lock")} |
            {f"limit {name}": limits.get(name) for name in LIMITS})


@check
def public_means_everything_or_nothing(w):
    public = w.buckets["public_read"] == "on"
    for path in [f"{BUCKET}/{key}" for key in KEYS]:
        if succeeded(w.store.request("HEAD", path)) and succeeded(w.store.request("HEAD", path, keys=ANONYMOUS)) != public:
            yield Fault(Rule.TRUE, "a public bucket hides an object" if public else "a private object is public", path)
