"""Disks that acknowledge a write to a page of the catalogue, and never make it."""
from model.ledger import KEYS
from model.rules import Fault, Rule, Scope, need, step, wait_for
from model.subjects.objects import write
from model.subjects.servers import NUMBERS, VOTERS, pick
from rig.storage.damage import databases
from rig.storage.lost_write import OldPage, rows

SCOPE = Scope(excused={"lost_writes with as_minio servers=single servers=1 servers=2":
                       "Only a majority mends a copy. test_lost_write.py has the single server."})
SIZE = 300_000  # It has a run of its own.


def stop_and_fold(w, server):
    """Afterwards the database files have all pages."""
    server.stop()
    verified = w.shell.run(f"godwit verify {server.folders}")
    if "catalogue:" in verified.out:
        raise Fault(Rule.KEPT, "a catalogue has a defect", verified.said, ends_history=True)


def replacements(server):
    with open(f"{server.name}.log", errors="replace") as log:
        return log.read().count("database was replaced")


@step(weight=2, server=NUMBERS, key=KEYS, table=("version", "run", "body"))
def lose_catalogue_write(w, server, key, table):
    """The scrubber runs at the next start, and the server must end up with the majority's rows."""
    need(len(w.servers) >= VOTERS and not w.troubles and w.ledger.has_room(SIZE))
    server = pick(w, server)
    stop_and_fold(w, server)
    pages = [OldPage(path, table) for path in databases(server.data)]
    server.start()
    version = write(w, key, SIZE, server)
    server.request("HEAD", version.path)  # A read waits until this server has applied the write.
    stop_and_fold(w, server)
    # In another partition, the lost rows may be those of garbage, and the copies agree again once that is deleted.
    stale = [page for page in pages if page.is_stale_leaf()
             and rows(page.path, "SELECT 1 FROM version WHERE key = ? AND size = ?", key.encode(), SIZE)]
    for page in stale:
        w.shell.note(f"# Put back the page at offset {page.offset} of {page.path}, as it was at the stop before.")
        page.put_back()
    before = replacements(server)
    server.start()
    if stale and not wait_for(lambda: replacements(server) > before):
        raise Fault(Rule.KEPT, "a copy of the catalogue that has lost a write is kept", server.log(), ends_history=True)
