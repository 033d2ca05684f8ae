"""Legal holds and retentions of single versions."""
from model.ledger import BUCKET, KEYS
from model.rules import Fault, Rule, Scope, need, step, wait_for
from model.subjects.objects import AGES, pick

SCOPE = Scope(excused={"locks with bucket=plain bucket=versioned": "Only a bucket with Object Lock takes locks."})
BYPASS = {"x-amz-bypass-governance-retention": "true"}
# One moment, as the libraries of different languages print it.
DATES = {"utc": "2099-01-01T00:00:00Z", "fraction": "2099-01-01T00:00:00.000Z", "offset": "2099-01-01T02:00:00+02:00"}


def send_hold(store, version, held):
    store.send("PUT", version.path, {"legal-hold": "", **version.query},
               body=f"<LegalHold><Status>{'ON' if held else 'OFF'}</Status></LegalHold>")


def shows_lock(store, version):
    hold, retention = (store.get(version.path, {part: "", **version.query}).body
                       for part in ("legal-hold", "retention"))
    return b">ON<" in hold or b">GOVERNANCE<" in retention


def lift_locks(store, version):
    send_hold(store, version, False)
    store.send("PUT", version.path, {"retention": "", **version.query}, BYPASS, "<Retention></Retention>")


def unlock_and_delete(w, version):
    """Deletes a version that a restore has brought back."""
    if w.ledger.rules:
        w.store.order(f"policy rm {BUCKET}")
        w.ledger.rules = set()
    if shows_lock(w.store, version):
        lift_locks(w.store, version)
    w.store.send("DELETE", version.path, version.query)


def set_hold(w, version, held, store=None):
    need(w.setting["bucket"] == "locked" and version.held != held)
    send_hold(store or w.store, version, held)
    version.held = held


@step(weight=4, key=KEYS, age=AGES)
def hold(w, key, age):
    set_hold(w, pick(w, key, age), True)


@step(weight=2.5, key=KEYS, age=AGES)
def release(w, key, age):
    set_hold(w, pick(w, key, age), False)


def set_retention(w, version, store, date=DATES["utc"]):
    need(w.setting["bucket"] == "locked")
    store.send("PUT", version.path, {"retention": "", **version.query},
               body=f"<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>{date}</RetainUntilDate></Retention>")
    version.retained = True
    shown = store.request("HEAD", version.path, version.query).headers.get("x-amz-object-lock-retain-until-date", "")
    if not shown.startswith(DATES["utc"].rstrip("Z")):
        raise Fault(Rule.TRUE, "a retention ends at another time", shown, date)


@step(weight=1.5, key=KEYS, age=AGES, date=tuple(DATES))
def retain(w, key, age, date):
    set_retention(w, pick(w, key, age), w.store, DATES[date])


@step(weight=2, key=KEYS, age=AGES, call=("single", "batch"))
def bypass_retention(w, key, age, call):
    def mentions():
        return w.store.ask("audit ls --json").out.count(key)

    version = pick(w, key, age)
    need(version.retained and not version.held and not w.ledger.rules)
    before = mentions()
    if call == "single":
        w.store.send("DELETE", version.path, version.query, BYPASS)
    else:
        w.store.send("POST", BUCKET, {"delete": ""}, BYPASS,
                     f"<Delete><Object><Key>{key}</Key><VersionId>{version.id}</VersionId></Object></Delete>")
    w.ledger.delete(version)
    if not wait_for(lambda: mentions() > before):
        raise Fault(Rule.FINAL, "a retained version goes, and the audit log does not name it", version, call)
