"""What happens in the year. The operator follows the guides, and asks the cluster through nginx."""
import json
import os
import re
import shlex
import shutil
import time

from journey.company import SCAN_BYTES
from journey.computers import WAIT_S, Dashcam, wait_until_none
from rig.server import GODWIT

THIS_BUILD = {"godwit": os.path.abspath(GODWIT), "godwit-edge": os.path.abspath(GODWIT) + "-edge"}
VISITORS_DAYS = 75
RULES = {"version": 1, "bucket": "office", "subject": "customer", "rules": [
    {"name": "erasable", "privacy": {"sealing": "cluster"}},
    {"name": "invoices", "prefix": "papers/invoices/", "retention": {"minimum": "10y", "mode": "compliance"}},
    {"name": "visitors", "prefix": "papers/visitors/", "retention": {"maximum": f"{VISITORS_DAYS}d"}}]}
GATHER = {"gather": [{"prefix": "temp/"}]}
KEEP = {"keep": [{"prefix": "", "size": "20MiB"}]}  # about eight clips
TO_THE_TIER = {"Rules": [
    {"ID": "old", "Status": "Enabled", "Filter": {}, "Transitions": [{"Days": 20, "StorageClass": "COLD"}]}]}
ONE_FOLDER = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::office/papers/*"},
    {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::office",
     "Condition": {"StringLike": {"s3:prefix": "papers/*"}}}]}


def file_of(document):
    return f"<(echo {shlex.quote(json.dumps(document))})"


def add_a_tier(c, asker, bucket):
    c.minio.wait("godwit ls")
    c.minio.sh(f"godwit mb {bucket}")
    asker.sh(f"godwit remote add minio --url {c.minio.url} {c.minio.key_options()}")
    asker.sh(f"godwit class add COLD --remote minio --bucket {bucket}")


def open_the_office(c):
    """The previous release is installed on three servers and seven devices."""
    for n in 1, 2, 3:
        c.add_server(f"s{n}", f"rack{n}")
    for computer in c.balancer, c.branch, c.minio:
        computer.boot()
    for desk in c.admin, c.clerk:
        desk.connect(c.balancer.url, c.servers[0])
    c.admin.env["AWS_SHARED_CREDENTIALS_FILE"] = shutil.copy(c.servers[0].path / "data/credentials", c.admin.path)
    c.await_health()
    c.admin.sh("godwit cluster rebalance && godwit mb videos && godwit mb sensors && godwit mb office")
    c.admin.sh(f"godwit policy apply {file_of(RULES)}")
    c.clerk.take_key(c.admin.sh(f"godwit user add clerk --account root --policy {file_of(ONE_FOLDER)}"))
    c.owner.take_key(c.admin.sh("godwit user add owner --account root --policy readonly"))
    c.recipient = c.owner.sh("godwit identity add --output owner.key").split()[-1]
    for bucket, devices in ("videos", c.cameras), ("sensors", c.sensors):
        for device in devices:
            code = c.admin.sh(f"godwit edge enroll {device.name} --bucket {bucket} --recipient {c.recipient}")
            if bucket == "sensors":
                c.admin.sh(f"godwit edge policy {device.name} --set {file_of(GATHER)}")
            device.enrol(c.balancer.url, code.split()[-1])
    add_a_tier(c, c.admin, "office")
    c.admin.sh("aws s3api put-bucket-lifecycle-configuration --bucket videos --lifecycle-configuration "
               + shlex.quote(json.dumps(TO_THE_TIER)))
    c.minio.sh("godwit mb catalogues")
    c.admin.sh("godwit catalogue follow minio/catalogues/office")
    for customer in "ann", "bob":
        c.file_paper(f"letters/{customer}.pdf", SCAN_BYTES, customer)
    c.record()


def open_the_branch(c):
    """A second site joins."""
    add_a_tier(c, c.branch, "branch")
    with c.recording():
        c.branch.sh(f"godwit site join {c.balancer.url} {c.servers[0].key_options()} --own-url {c.branch.url}")
        c.branch.wait("godwit ls s3://office/papers/letters/bob.pdf")


def faults(server):
    return {finding["name"] for finding in json.loads(server.sh("godwit status --json", None))["findings"]
            if finding["severity"] != "advice"}


def upgrade(c):
    """Servers and then devices are upgraded, one at a time."""
    c.release = THIS_BUILD
    with c.recording():
        for server in c.stores:
            server.shut_down()
            server.install_release(THIS_BUILD)
            server.boot()
            server.await_ready()
            wait_until_none(lambda: faults(server))
    for computer in *c.devices, c.admin, c.clerk, c.owner:
        computer.shut_down()
        computer.install_release(THIS_BUILD)
        computer.boot()


def fetch(c, first, last):
    """Asks the dashcam for the time from the middle of one clip to that of another. Returns the keys that it gets."""
    since, until = (f"$(date -d @{seconds} +%FT%T.%3NZ)" for seconds in (first.end_s - 1.5, last.end_s - 1))
    # The camera restarts between two clips, so the period may have gaps.
    urls = c.admin.sh(f"godwit edge fetch {c.dashcam.name} --since {since} --until {until} --wait --objects || [ $? = 1 ]",
                      timeout=WAIT_S)
    return re.findall(r"^s3://videos/(.+)", urls, re.M)


def fit_a_dashcam(c):
    """The van gets a dashcam, which delivers only the clip that is asked for."""
    van = c.dashcam = Dashcam(c, "van")
    c.cameras.append(van)
    code = c.admin.sh(f"godwit edge enroll {van.name} --bucket videos --recipient {c.recipient}")
    c.admin.sh(f"godwit edge policy {van.name} --set {file_of(KEEP)}")
    van.enrol(c.balancer.url, code.split()[-1])
    _, wanted, _ = van.drive(3)
    assert (keys := fetch(c, wanted, wanted)) == [wanted.key], keys
    van.expect(wanted)


def have_an_accident(van):
    """The trigger fires between two clips, and saves both from a drive that overwrites all others."""
    began = time.monotonic()
    van.expect(*van.drive(1))
    van.sh(f"godwit-edge trigger --data agent --before {time.monotonic() - began:.0f}s --after 1s --reason crash")
    van.expect(van.drive(9)[0])
    van.wait("! ls clips/*.mp4")  # the next jump of the clock would also change the date of a waiting file


def lose_the_network(c):
    """The devices are cut off for a month. They keep what they record, and the van its accident, through a power cut."""
    c.await_deliveries()
    for device in c.devices:
        c.lab.cut(device.host, c.balancer.host)
    c.record()
    have_an_accident(c.dashcam)
    c.go_to(c.month + 1)
    c.record()
    c.lab.heal()


def replace_a_disk(c):
    """A disk fails, and is replaced while its server runs."""
    disk = c.servers[1].path / "disk0"
    with c.recording():
        shutil.rmtree(disk.rename(disk.with_name("failed")))
        c.admin.wait("godwit drive ls | grep -wE 'failed|down|missing'")
        c.admin.sh("godwit status", ok=False)
        c.file_paper("letters/without a disk.pdf", SCAN_BYTES, "bob")
        disk.mkdir()
        c.await_health()


def replace_a_server(c):
    """The server that founded the cluster is lost with its disks, and a new one takes its place."""
    with c.recording():
        lost = c.servers.pop(0)
        lost.cut_power()
        c.computers.remove(lost)
        c.lab.isolate(lost.host)
        c.admin.wait(f"godwit node ls | grep ' {lost.name} .* NO '")
        c.file_paper("letters/without a server.pdf", SCAN_BYTES, "bob")
        c.add_server("s4", "rack1")
        c.balancer.shut_down()
        c.balancer.boot()
        c.admin.wait(f"godwit node rm {lost.name} --force")
        c.admin.sh("godwit cluster rebalance", timeout=WAIT_S)
        c.admin.wait("godwit status | grep 'Survives .* 1 server failure'")


def rotate_keys(c):
    """The root key, a master key, the sites' keys and the clerk's key are replaced."""
    c.note_audit_key()
    with c.recording():
        c.admin.sh("godwit kms rotate s3 && godwit kms root rotate && godwit site rotate")
        c.admin.wait("godwit kms root | grep 'previous root key on disk: none'")
        key, secret = (c.clerk.env[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
        c.clerk.take_key(c.admin.sh(f"godwit key rotate {key} --old-for 7d"))
        c.retired_keys.append(f"AWS_ACCESS_KEY_ID={key} AWS_SECRET_ACCESS_KEY={secret}")


def await_the_tier(c):
    """The clips of all earlier months have moved to MinIO, at both sites."""
    for asker in c.admin, c.branch:
        for camera in c.cameras:
            for key in camera.clips:
                asker.wait(f"godwit explain s3://videos/{key} | grep 'of remote minio'")


def erase_a_customer(c):
    """A customer has her letter erased, a clip that is in the tier, and one that only the van has."""
    clip = min(c.cameras[0].clips)
    with c.recording():
        for what in "s3://office --subject ann", f"s3://videos/{clip}":
            number = re.search(r"erasure (\d+)", c.admin.sh(f"godwit erase {what} --wait", timeout=WAIT_S))[1]
            receipt = c.admin.sh(f"godwit receipt get {number} > receipt && "
                                 'godwit receipt verify receipt --key "$(godwit receipt key)"')
            assert "Erased: 1 version" in receipt, receipt
    c.admin.sh(f"godwit erase s3://videos/{c.dashcam.recorded[-2].key} --wait", timeout=WAIT_S)
    del c.cameras[0].clips[clip]
    (c.papers / "letters/ann.pdf").unlink()


def restore(c):
    """The continuous backup undoes a mistake, and the branch returns what was delivered since."""
    before = c.admin.sh("date '+%F %T.%N'").strip()
    c.record()
    c.await_deliveries()
    c.await_sites()
    c.admin.sh("godwit edge policy --all clear")
    first, *others = c.servers
    for server in c.servers:
        server.shut_down()
    c.record()
    first.sh(f"AWS_ACCESS_KEY_ID={c.minio.KEY} AWS_SECRET_ACCESS_KEY={c.minio.SECRET} "
             f"godwit catalogue restore --data data --until '{before}' --force --yes "
             f"--from s3://catalogues/office --endpoint {c.minio.url} --ca {c.minio.ca}")
    for server in others:
        server.sh("godwit catalogue rejoin --data data --yes")
    for server in c.servers:
        server.boot()
    for server in c.servers:
        server.await_ready()
    first.sh("godwit catalogue resume --data data --yes")
    c.admin.wait("godwit ls")
    for server in c.servers:
        server.sh("rm -r data/meta.aside-*")
    for sensor in c.sensors:  # one that has fetched the mistake keeps it until its policy is set again
        assert "gather" in c.admin.sh(f"godwit edge policy {sensor.name} show")
        c.admin.sh(f"godwit edge policy {sensor.name} --set {file_of(GATHER)}")
    c.admin.sh(f"godwit edge policy {c.dashcam.name} --set {file_of(KEEP)}")


def ask_for_old_drives(c):
    """The van still has the end of its last drive, without the erased clip. Its first drive is overwritten."""
    van = c.dashcam
    overwritten, (before, _, after) = van.recorded[2], van.recorded[-3:]
    assert (keys := fetch(c, overwritten, overwritten)) == [], keys
    assert (keys := fetch(c, before, after)) == [before.key, after.key], keys
    van.expect(before, after)


YEAR = [(1, open_the_office), (2, open_the_branch), (3, upgrade), (3, fit_a_dashcam), (4, lose_the_network),
        (6, replace_a_disk), (8, replace_a_server), (9, rotate_keys), (11, await_the_tier), (11, erase_a_customer),
        (12, restore), (12, ask_for_old_drives), (13, await_the_tier)]
