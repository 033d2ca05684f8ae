"""What every command, job, console page and recovery costs as the catalogue grows

A single server is filled with objects of 16 bytes by `bench_fill`. Of the objects, 60% are in the
bucket `plain`, 20% in `versions` with four versions of each key, 10% in `expiring`, 5% in `locked`
and 5% in `linked`, whose replicas are all still owed. A quarter lie in shared chunks on the drives.
Two more servers join while clients write 1,000 objects a second. Every folder such as `00001/` has
1,000 keys. CENSUS_OBJECTS has the two sizes.

Each cell has the figure of the smaller store, and then that of the larger one. Bytes are those of
the calls of read and write, so they include what the page cache serves. A row adds up the command
and all servers, but leaves out the threads of jobs unless the step waits for a job. Memory is the
peak of the command, or the most that one server grew. "Silent" is the longest time for which a
command printed nothing on a terminal. The lists of commands, routes, jobs and pages come from the
program, and the page names those that did not run.

Five minutes after its start, each server rehearses a recovery, and reads its mirror at up to 32 MB/s.
The drives' threads do that reading, so it counts for whichever step runs meanwhile. In the larger
store, those are the rows from "ten idle seconds" to `policy dry-run`.
"""
import contextlib
import glob
import json
import os
import pathlib
import re
import shutil
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from rig import ROOT, command_help
from rig.console.browser import Browser, own_network
from rig.server import Server
from rig.util import distant_hours, eventually
from size.census_taker import HOUR, MIB, Census
from size.filled import Filled

SIZES = [int(size) for size in os.environ.get("CENSUS_OBJECTS", "2000000 20000000").split()]
WRITES_A_SECOND = 1000
BURST = 5000

# Their work does not depend on the size of the store.
FIXED = """
status; support --output support.tar; trace --for 100ms; usage; clock; clock set-back; job ls
job pause scrubber; job resume scrubber; node ls; drive ls; drive label fast 1; drive unlabel 1
cluster rebalance; ls; ls s3://plain/00001/; ls s3://versions/00000/ --versions
stat s3://plain/00001/000; cat s3://plain/00001/000; share s3://plain/00001/000
explain s3://plain/00001/000; explain --lost s3://plain/00001/; du s3://plain/00001
find s3://plain/00001/ size>0; mb s3://few; cp -r s3://plain/00001/ s3://few/; sync s3://few files
sync files s3://plain/00001/; mv s3://few/000 s3://few/moved; rm -r --force s3://plain/00002
readings s3://plain/00001/; identity add --output identity; identity show identity
bucket ls; bucket show plain; bucket add more --versioning on; bucket set plain --public-read off
account add tenant; account ls; account kind; account rm tenant; user add ada; user ls
user show ada; user policy ada --policy readonly; group add team; group add team ada; group ls
group show team; group policy team --policy readonly; access who s3://plain
access can ada s3:GetObject s3://plain/00001/000
key add ada --access-key ADAKEY --secret-key ada-secret-key; key ls; key rotate ADAKEY
key rm ADAKEY; group rm team; user rm ada; kms add spare; kms ls; kms rotate spare
kms disable spare; kms enable spare; kms root; kms root save
event target add hook --url {FAR}/hook; event ls; event refused hook; event retry hook all
event drop hook all; event target rm hook; audit ls; audit level; audit export audit.log
audit verify; limit set s3://plain --objects 1G; limit ls; limit rm s3://plain
policy template records plain; policy check plain.json; policy diff plain.json
policy explain s3://plain/00001/000; policy explain s3://plain/0; erase s3://plain/0 --dry-run
erase s3://plain/00001/ --recursive --dry-run; erase ls; receipt key; remote ls
remote add far --url {FAR} --access-key CENSUS --secret-key-file secret; remote trust far --system-ca
link ls; link add more far/linked; link check more; link rm more; site ls; edge ls; edge groups
class ls; provider ls
provider add idp --oidc {FAR} --client-id census; provider set idp --scopes openid
provider map idp --claim team=a --attach readonly; provider unmap idp --claim team=a; provider rm idp
move start far old; move status far old; move switch far old; move prove far old
move verify old.proof; move end far old; bench put --requests 1000 --cleanup
bucket rm more; rb s3://few --force; catalogue follow
"""
# Each has to look at a whole bucket.
LINEAR = """
ls s3://plain/; ls -r s3://locked --summary; du s3://locked --versions; find s3://locked size>1MiB
explain --lost s3://locked; rm -r s3://locked --dry-run; sync s3://locked empty --dry-run
cp -r s3://locked empty --subject person=ada; erase s3://locked --subject person=ada --dry-run
erase s3://plain --recursive --dry-run; policy dry-run plain.json
"""
# The arguments of the console's pages and of the admin API's routes that need some.
PAGES = {"bucket": "plain", "calendar": "plain", "deleted": "versions", "objects": "plain/00001%2F",
         "object": "plain/00001%2F000", "policy": "plain", "device-search": "a"}
ROUTES = {"/-/explain": "bucket=plain&key=00001/000", "/-/buckets": "bucket=plain",
          "/-/lost": "bucket=plain", "/-/keys": "all=", "/-/access/who": "bucket=plain",
          "/-/policy": "bucket=plain", "/-/subject": "bucket=plain&field=person&value=ada"}


def lines(text: str) -> list[str]:
    return re.split(r"; |\n", text.strip())


def routes() -> list[tuple[str, str, str]]:
    """The method, path and operation of each route below /-/."""
    text = (ROOT / "gateway/http/admin_routes.h").read_text()
    return re.findall(r'X\((GET|POST|DELETE), "(.*?)", (\w+),', text)


# ---- a single server ----

def remove_asides(server: Server) -> None:
    for aside in glob.glob(server.data + "/meta.aside-*"):
        shutil.rmtree(aside)


def start(c: Census, name: str, *servers: Server) -> None:
    with c.step(name):
        for server in servers:
            server.start(wait=False)
        for server in servers:
            server.wait_ready(HOUR)


def resume(c: Census) -> None:
    for server in c.store.servers:
        remove_asides(server)
    c.command("catalogue resume --yes")
    c.settle()


def begin_alone(c: Census) -> None:
    c.store.far.start()
    start(c, "a start of one server", c.store.first)
    with c.step("its first mirror, and the first round of its jobs"):
        c.settle()
    size = os.path.getsize(c.store.first.data + "/meta/catalogue.db")
    c.facts.append(f"The database has {size / MIB:,.0f} MiB.")


def back_up_and_restore(c: Census) -> None:
    first = c.store.first
    c.command("catalogue backup --output backup")
    c.stop(first)
    c.command("verify --data {DATA}")
    c.command("catalogue restore --data {DATA} --from backup --force")
    os.unlink(c.store.folder + "/backup")
    start(c, "a start after the restore", first)
    resume(c)


def lose_the_catalogue(c: Census) -> None:
    first = c.store.first
    c.stop(first)
    shutil.rmtree(first.data + "/meta")
    start(c, "a start without a catalogue, from the mirror", first)
    resume(c)


# ---- joining ----

@contextlib.contextmanager
def writing(c: Census) -> Iterator[Counter[str]]:
    """Writes in bursts, which keep the average rate if they can. Gives the ops and errors."""
    done: Counter[str] = Counter()
    over, began = threading.Event(), time.monotonic()

    def write() -> None:
        while not over.wait(began + done["ops"] / WRITES_A_SECOND - time.monotonic()):
            burst = json.loads(c.store.first.cli(
                "bench", "put", "--size", "16", "--parallel", "500", "--requests", str(BURST),
                "--duration", "1h", "--json", check=False, timeout=HOUR).stdout)
            done.update(ops=burst["ops"], errors=burst["errors"])

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield done
        finally:
            over.set()
        writer.result()


def readiness(server: Server) -> str | None:
    """What a server that is not ready answers."""
    assert server.alive(), server.log()
    try:
        urllib.request.urlopen(server.endpoint + "/-/ready", timeout=60).close()
    except urllib.error.HTTPError as error:
        return error.read().decode()
    except OSError:
        return ""
    return None


def join(c: Census, server: Server, name: str) -> None:
    answers, shown = set(), set()
    c.store.make_member(server)
    with c.step(f"the {name} server joins") as row, writing(c) as done:
        server.start(wait=False)
        while (answer := readiness(server)) is not None:
            answers.add(answer)
            said = server.cli("status", check=False, text=True).stdout
            shown |= {line for line in said.splitlines() if re.match("Catalogue.*copy", line)}
            time.sleep(1)
    log = server.log(100_000)
    c.facts.append(
        f"The {name} server was ready after {row.seconds:.0f} s, beside "
        f"{done['ops'] / row.seconds:.0f} writes a second, of which "
        f"{done['errors']} failed. Copies of the catalogue that it took: "
        f"{log.count('copy taken')}. Different reports of its progress: "
        f"{log.count('taking a copy')} in its log, {len(shown)} in `status`, and "
        f"{sum('copy' in answer for answer in answers)} in `/-/ready`.")
    print("   ", c.facts[-1], flush=True)


def form_cluster(c: Census) -> None:
    first, second, third = c.store.servers
    c.stop(*c.store.running())
    c.store.make_member(first)
    start(c, "the first start with --cluster", first)
    join(c, second, "second")
    join(c, third, "third")
    with c.step("their mirrors, and the move of shards to them"):
        c.settle()


# ---- three servers ----

def run_fixed(c: Census) -> None:
    far, first = c.store.far, c.store.first
    far.cli("mb", "s3://old")
    far.raw().put("old", "key", b"value")
    for bucket in "plain", "locked":
        pathlib.Path(c.store.folder, bucket + ".json").write_bytes(
            first.cli("policy", "template", "records", bucket).stdout)
    with c.step("ten idle seconds"):
        time.sleep(10)
    for line in lines(FIXED):
        c.command(line, FAR=far.endpoint)
    c.command("token add")
    c.command("token revoke {TOKEN}", TOKEN=c.command("token ls").splitlines()[-1].split()[0])
    recipient = first.cli("identity", "show", c.store.folder + "/identity").stdout.decode().strip()
    c.command("reseal --identity identity -r {KEY} s3://plain/00001/", KEY=recipient)
    for method, path, _ in routes():
        if method == "GET" and path not in ("/-/catalogue", "/-/trace") and "/edge/" not in path:
            query = [tuple(pair.split("=")) for pair in ROUTES.get(path, "").split("&") if pair]
            with c.step(f"GET {path}", with_jobs=False):
                status = first.raw().request("GET", path=path, query=query, timeout=HOUR).status
            if status != 200:  # a command gives it the arguments that it needs
                del c.rows[f"GET {path}"]


def visit_console(c: Census) -> None:
    main = (ROOT / "console/main.js").read_text()
    pages = re.findall(r'^  \["([\w-]+)", "', main, re.M)
    pages += re.findall(r'"?([\w-]+)"?: \w+\.(?:show|search)', main)
    with contextlib.closing(Browser(c.store.first.endpoint)) as browser:
        browser.sign_in(*c.store.first.credentials)
        browser.find("nav#menu")
        for page in pages:
            with c.step(f"console: {page}", with_jobs=False):
                browser.go(f"#/{page}/{PAGES.get(page, '')}".rstrip("/"))


def run_linear(c: Census) -> None:
    os.mkdir(c.store.folder + "/empty")
    for line in lines(LINEAR):
        c.command(line)


def replicate(c: Census) -> None:
    def owed() -> int:
        return c.ask("/-/links")["links"][0]["owed"]

    goal = owed() - 1000
    c.command("link add linked far --hours=", then=lambda: owed() <= goal)
    c.command("link add linked far --hours {LATER}", LATER=distant_hours())


def expire(c: Census) -> None:
    first = c.store.first
    with c.step("a new lifecycle rule expires 1,000 objects"):
        first.client().put_bucket_lifecycle_configuration(
            Bucket="expiring", LifecycleConfiguration={"Rules": [
                {"Status": "Enabled", "Filter": {"Prefix": "00001/"},
                 "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
        eventually(lambda: first.raw().head("expiring", "00001/999").status == 404, HOUR, 0.5)
        c.settle()


def erase(c: Census) -> None:
    c.command("erase s3://plain/00001/001 --wait", then=c.is_calm)
    number = str(c.ask("/-/erasures")["erasures"][-1]["id"])
    c.command("erase show {ID}", ID=number)
    pathlib.Path(c.store.folder, "receipt").write_text(c.command("receipt get {ID}", ID=number))
    c.command("receipt verify receipt")
    blocked = json.loads(c.command("erase s3://locked/00000/000 --json"))["id"]
    c.command("erase cancel {ID}", ID=str(blocked))


def change_servers(c: Census) -> None:
    third = c.store.servers[2]
    third.kill9()
    start(c, "a start of a member after a crash", third)
    with c.step("the check for missing shards after it"):
        c.settle()
    c.command("drive drain 1", then=c.is_calm)
    c.command("drive resume 1", then=c.is_calm)
    c.command("node drain 3")
    c.command("node resume 3", then=c.is_calm)


def has_walked(c: Census) -> bool:
    """Waits for a whole round of the job lifecycle on every server."""
    def rounds() -> list[int]:
        return [job["rounds"] for server in c.store.servers
                for job in c.ask("/-/status", server)["jobs"] if job["name"] == "lifecycle"]

    before = rounds()
    eventually(lambda: all(now > then + 1 for now, then in zip(rounds(), before)), HOUR, 1)
    return c.is_calm()


def shrink(c: Census) -> None:
    database = pathlib.Path(c.store.first.data, "meta/catalogue.db")
    old = database.stat().st_ino
    c.command("catalogue shrink", then=lambda: database.stat().st_ino != old and c.is_calm())


def walk_buckets(c: Census) -> None:
    first = c.store.first
    first.cli("mb", "s3://reports")
    with c.step("an inventory of `locked`, with its locks"):
        first.client().put_bucket_inventory_configuration(
            Bucket="locked", Id="all", InventoryConfiguration={
                "Id": "all", "IsEnabled": True, "IncludedObjectVersions": "All",
                "Schedule": {"Frequency": "Daily"}, "OptionalFields": ["ObjectLockMode"],
                "Destination": {"S3BucketDestination": {"Bucket": "arn:aws:s3:::reports",
                                                        "Format": "CSV"}}})
        eventually(lambda: any(key.endswith("manifest.json")
                               for key in first.raw().list_keys("reports")), HOUR, 1)
    c.command("policy apply locked.json", then=lambda: has_walked(c))
    c.command("policy show locked")
    c.command("policy rm locked")
    c.command("class add COLD --ec 3+3", then=lambda: has_walked(c))
    c.command("class empty COLD", then=lambda: has_walked(c))
    c.command("class rm COLD")


def follow(c: Census) -> None:
    c.store.far.cli("mb", "s3://copy")
    c.command("catalogue follow far/copy", then=lambda: any(
        c.ask("/-/catalogue/follow", server)["follow"]["state"] == "following"
        for server in c.store.servers))
    c.command("catalogue follow --stop")


def recover(c: Census) -> None:
    first, *others = c.store.servers
    c.stop(*c.store.servers)
    c.command("catalogue recover --data {DATA} --yes")
    for server in others:
        c.command("catalogue rejoin --data {DATA} --yes", server=server)
    for server in c.store.servers:
        remove_asides(server)
    start(c, "a start of all three after the recovery", first, *others)


PHASES = (begin_alone, back_up_and_restore, lose_the_catalogue, form_cluster, run_fixed,
          visit_console, replicate, erase, run_linear, change_servers, shrink, expire,
          walk_buckets, follow, recover)


def take(objects: int) -> Census:
    with tempfile.TemporaryDirectory(prefix="godwit-census.") as folder, own_network(), \
            contextlib.closing(Filled(folder, objects)) as store:
        c = Census(store)
        store.fill()
        for phase in PHASES:
            phase(c)
        c.stop(*store.running())
    return c


# ---- the page ----

def left_out(c: Census) -> list[str]:
    ran = [tuple(name.strip("`").split()) for name in c.rows if name.startswith("`")]
    forms = [(name, *form) for name in command_help.helps() for form in command_help.forms(name)]
    commands = sorted(" ".join(form) for form in forms
                      if not any(words[:len(form)] == form for words in ran))
    missed = [f"{method} {path}" for method, path, operation in routes()
              if operation not in c.operations]
    return [f"Commands that did not run: {', '.join(commands)}.", "",
            f"Routes that no step reached: {', '.join(missed)}."]


def page(both: list[Census]) -> list[str]:
    text = []
    for c in both:
        c.add_jobs()
        text += [f"**{c.store.objects:,} objects.** " + " ".join(c.facts), ""]
    text += ["| step | read, MiB | written, MiB | processor, s | memory, MiB | silent, s |",
             "|---|---|---|---|---|---|"]
    for name in both[0].rows:
        rows = [c.rows.get(name) for c in both]
        notes = sorted({f" ({row.note})" for row in rows if row is not None and row.note})
        cells = zip(*(row.cells() if row is not None else 5 * ["-"] for row in rows))
        text.append(f"| {name}{''.join(notes)} | {' | '.join(map(' / '.join, cells))} |")
    return [*text, "", *left_out(both[0])]


def measure(result: Any) -> None:
    result.text += page([take(objects) for objects in SIZES])
    print("\n".join(result.text))
