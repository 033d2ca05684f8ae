"""More than a page of keys, or of versions of one key.

The ledger has only one object of each crowd, its witness. That is written in the same step, for the same person and
into the same folder, so erasures, rules and restores treat the others as they treat it.
"""
import dataclasses

from model import clients
from model.ledger import BUCKET, CROWD, PEOPLE, Fate, Version
from model.rules import Fault, Rule, begin, check, need, step
from model.subjects.objects import exact_copies, write


@dataclasses.dataclass
class Crowd:
    prefix: str
    keys: list  # of each version, in the order of a listing
    witness: Version


@begin
def no_crowd_yet(w):
    w.crowds = None


@step(weight=8, of=("keys", "versions"), person=PEOPLE)
def put_crowd(w, of, person):
    need(not w.crowds and (of == "keys" or w.setting["bucket"] != "plain"))
    prefix = f"{person}/{CROWD}"
    keys = [f"{prefix}{number if of == 'keys' else 0:04}" for number in range(clients.CROWD_SIZE)]
    clients.write_crowd(w.store, [f"{BUCKET}/{key}" for key in keys], {"x-amz-meta-person": person})
    w.crowds = Crowd(prefix, keys, write(w, f"{person}/witness", 100))


@step(weight=1.5, command=("ls", "du"))
def count_crowd(w, command):
    crowd = need(w.crowds)
    need(crowd.witness.fate is Fate.KEPT)
    result = w.store.order(f"{command} --versions --json s3://{BUCKET}/{crowd.prefix}")
    count = len(result.out.splitlines()) if command == "ls" else result.json["bytes"]
    if count != len(crowd.keys):
        raise Fault(Rule.TRUE, f"godwit {command} miscounts a crowd", f"{count} of {len(crowd.keys)}")


@check
def a_crowd_shares_the_fate_of_its_witness(w):
    crowd = w.crowds
    if not crowd or crowd.witness.fate is Fate.OPEN:
        return
    wanted = crowd.keys if crowd.witness.fate is Fate.KEPT else []
    for place, store in {"store": w.store, **(exact_copies(w) if wanted else {})}.items():
        listed = [key for key, _ in store.listing(BUCKET, ["Version"], crowd.prefix)]
        if listed != wanted:
            yield Fault(Rule.KEPT if wanted else Rule.FINAL, f"the {place} lists other versions of a crowd",
                        f"{len(listed)} instead of {len(wanted)}")
    if (listed := w.store.current_keys(BUCKET, crowd.prefix)) != sorted(set(wanted)):
        yield Fault(Rule.TRUE, "the store lists other keys of a crowd", f"{len(listed)} instead of {len(set(wanted))}")
