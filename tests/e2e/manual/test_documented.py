"""Goal: what the documents show works as it stands there. Method: every command
of the documents is run, on machines of our own, with what only stands for
something (TOKEN, age1...) replaced, and must have the effect that its text
promises; the last test finds those that were not run.
"""
import json
import os
import re

import pytest

from rig import manual_steps
from rig.cluster import netlab
from rig.documented import BARE, DEVICES, NEEDS_OWN_MACHINE, OPERATING, ROOT
from rig.manual_first_hour import CLEAN_UP, follow_the_tutorials
from rig.manual_live import follow_live_readings
from rig.manual_steps import (a_cluster, a_device, again, columns, docs, drill, drill_a_cluster, finish, ready,
                              recover, row, secrets, shrink, stop)
from rig.util import eventually, need

pytestmark = pytest.mark.skipif(netlab.why_not() is not None,
                                reason=str(netlab.why_not()))

lab = manual_steps.lab  # a fixture
machines = manual_steps.machines  # a fixture
serve = manual_steps.serve  # a fixture
ran = set()
# Makes a command ask the second store of a machine.
THERE = "AWS_SHARED_CREDENTIALS_FILE=there/credentials GODWIT_ENDPOINT=http://127.0.0.1:9300"


def test_the_first_hour(machines):
    """All that the tutorials show, each page pasted into a shell of its own."""
    ran.add("the first hour")
    follow_the_tutorials(machines())


def test_edge(machines, serve):
    ran.add("edge")
    m = machines()
    m.here.update({"s3.example.org:9000": "127.0.0.1:9443",
                   "s3.example.org": "127.0.0.1:9443"})
    serve(m, m.text("SENSOR.md", "build/godwit server --data S", {" > S.log 2>&1 &": ""}))
    m.env["GODWIT_CA_BUNDLE"] = "S/identity/ca.crt"
    m.env["GODWIT_ENDPOINT"] = "https://127.0.0.1:9443"
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "S/credentials"
    m.sh("godwit mb s3://sensors")
    recipient = m.run(DEVICES, "godwit identity add").split()[-1]
    code = m.run(DEVICES, "godwit edge enroll dev42",
                 {"age1...": recipient}).split()[-1]
    # The agent's folder is DATA wherever none is named.
    data = " --data " + os.path.join(m.folder, "E")
    m.here["godwit-edge "] = "godwit-edge" + data + " "
    with open(os.path.join(m.folder, "build/edge"), "w") as f:
        f.write(f"#!/bin/sh\nw=$1; shift\nexec godwit-edge-real $w \"$@\"{data}\n")
    os.chmod(os.path.join(m.folder, "build/edge"), 0o755)
    os.rename(os.path.join(m.folder, "build/godwit-edge"),
              os.path.join(m.folder, "build/godwit-edge-real"))
    os.rename(os.path.join(m.folder, "build/edge"),
              os.path.join(m.folder, "build/godwit-edge"))
    del m.here["godwit-edge "]
    agent = a_device(m, DEVICES, "godwit-edge enroll --gateway "
                     "https://s3.example.org:9000", code,
                     "godwit-edge run --listen")
    delivered = "godwit cat --identity owner.key s3://sensors/dev42/reading.json"
    m.until(f"{delivered} | cmp - reading.json")  # by curl
    for number, put in enumerate(("reading.json sensors", "reading.json")):
        m.sh(f"echo '{{\"reading\": {number}}}' > reading.json")
        m.run(DEVICES, f"godwit-edge put {put}")
        m.run(DEVICES, "godwit-edge flush")
        assert json.loads(m.sh(delivered)) == {"reading": number}
    assert row(m.sh("godwit-edge status"), "delivered_objects") == ["3"]
    assert json.loads(m.sh("godwit-edge status --json"))["objects"] == 0
    with open(os.path.join(m.folder, "policy.json"), "w") as f:
        f.write('{"version": 1, "rate": 1000000}')
    with open(os.path.join(ROOT, "docs/reference/DEVICES.md"), encoding="utf-8") as f:
        shown = re.search(r"\n    (\{\n(?:    .*\n|\n)*?    \})\n", f.read())
    if shown:  # the document's own example
        with open(os.path.join(m.folder, "policy.json"), "w") as f:
            f.write(shown.group(1))
    assert row(m.run(DEVICES, "godwit edge ls"), "dev42")[0] != "new"
    assert recipient in m.run(DEVICES, "godwit edge show dev42")
    m.run(DEVICES, "godwit edge policy dev42 --set policy.json")
    m.run(DEVICES, """printf '{"rate""")
    assert re.search('"32K".*"redact"', m.run(DEVICES, "godwit edge policy dev42 show"))
    m.run(DEVICES, "godwit bucket set sensors")
    m.run(DEVICES, """printf '{"write_only""")
    assert "write-only" in m.sh("godwit edge show dev42")
    m.run(DEVICES, "godwit edge policy dev42 clear")
    assert '"rate"' not in m.sh("godwit edge policy dev42 show")
    m.run(DEVICES, "godwit edge enroll dev43", {"age1...": recipient})
    assert recipient in m.sh("godwit edge show dev43")
    m.sh(f"godwit seal reading.json -r {recipient}; godwit cp --names owner.key "
         "reading.json.sealed s3://sensors/dev43/site/7/a.json")
    assert "a.json" in m.run(DEVICES, "godwit ls --names")
    assert "reading" in m.run(DEVICES, "godwit cat --names")
    m.sh("cp build/godwit-edge-real godwit-edge; godwit mb releases; "
         f"godwit edge group cams --bucket sensors --recipient {recipient}")
    shown = [m.run("UPDATES.md", command) for command in docs.commands["UPDATES.md"]]
    signer = shown[0].split()[0]
    assert signer.startswith("gwu1.") and "10%" in shown[-1]
    m.sh("mkdir models; echo 1 > models/detector.onnx")
    shown = [m.run("PARCELS.md", command, {"age1...": recipient})
             for command in docs.commands["PARCELS.md"]]
    assert "10%" in shown[0] and "detector.onnx" in shown[-1] and "watch = cam" in shown[-1]
    shown = [m.run("ROLLOUTS.md", command) for command in docs.commands["ROLLOUTS.md"]]
    assert re.search("policy +done +10%", shown[1]) and "100%" in shown[2] and "policy" not in shown[3]
    m.sh("godwit edge enroll sold --group cams > code; "
         "godwit-edge-real enroll --data sold $(grep -o -- '--gateway [^ ]*' code) --code $(tail -1 code)")
    sold = m.background("godwit-edge-real run --data sold --update-key " + signer)
    shown = [m.run("HANDOVER.md", command, {"age1...": recipient, "dev42": "sold"})
             for command in docs.commands["HANDOVER.md"]]
    assert "s3://sensors/buyer/sold/" in shown[-1]
    m.until("godwit-edge-real flush --data sold && godwit edge show sold | grep 'changed hands'")
    stop(sold)
    m.run(DEVICES, "godwit edge revoke dev42")
    m.sh("godwit-edge put reading.json late.json")
    m.sh("godwit-edge flush", ok=False)
    assert "late.json" in m.run(DEVICES, "godwit-edge ls")  # stays on the device
    m.run(DEVICES, "godwit edge rm dev42")
    assert "dev42" not in m.sh("godwit edge ls")
    assert "reading" in m.sh(delivered)  # its objects stay
    m.run(OPERATING, "godwit erase s3://sensors --device")
    m.sh(delivered, ok=False)
    assert "reading" in m.run(DEVICES, "godwit cat --names")  # not this device's
    stop(agent)
    agent = m.daemon(DEVICES, "godwit-edge run --mqtt")
    m.until("godwit-edge status | grep mqtt")
    stop(agent)
    assert m.sh("godwit-edge verify") == "1 objects, 0 damaged\n"
    # Another store: here it is ours, which speaks S3.
    os.rename(os.path.join(m.folder, "E"), os.path.join(m.folder, "E-old"))
    keys = secrets(m, "S/credentials")
    m.here["/etc/godwit/edge.keys"] = "keys"
    m.run(DEVICES, "printf '%s", {"ACCESSKEY": keys["aws_access_key_id"],
                                "SECRETKEY": keys["aws_secret_access_key"]})
    os.chmod(os.path.join(m.folder, "keys"), 0o600)
    command = m.text(DEVICES, "godwit-edge run --recipient",
                     {"age1...": recipient, "dev42/": '""'})
    m.host.spawn(["bash", "-c", f"exec {command} --listen 127.0.0.1:9081 "
                  "--s3-ca S/identity/ca.crt"],
                 os.path.join(m.folder, "log-s3"), m.env, m.folder)
    m.until("curl -s http://127.0.0.1:9081/")
    m.sh("curl -fsT reading.json http://127.0.0.1:9081/sensors/other")
    m.until("godwit cat --identity owner.key s3://sensors/other | grep read")


def test_seal(machines):
    ran.add("seal")
    m = machines()
    m.sh("mkdir data; echo report > report.pdf; echo a > a.json; "
         "yes log | head -n 1000 > log.json")
    m.host.spawn(["bash", "-c", "exec godwit server --data ./data"],
                 os.path.join(m.folder, "log-0"), m.env, m.folder)
    ready(m, "--data ./data")
    m.sh("godwit mb bucket")
    recipient = {"age1...": m.run("SEAL.md",
                                  "godwit identity add --output key").split()[-1]}
    m.run("SEAL.md", "godwit seal report.pdf", recipient)
    m.run("SEAL.md", "godwit seal --compress", recipient)
    assert int(m.sh("wc -c < log.json.sealed")) < 1000
    m.sh("! grep -q report report.pdf.sealed && mv report.pdf original")
    m.run("SEAL.md", "godwit open report.pdf.sealed")
    assert m.sh("cat report.pdf") == "report\n"
    m.sh("godwit cp report.pdf.sealed s3://bucket/; rm report.pdf")
    m.run("SEAL.md", "godwit cp --identity key")
    assert m.sh("cat report.pdf") == "report\n"
    assert m.run("SEAL.md", "godwit cat --identity key") == "report\n"
    m.run("SEAL.md", "godwit cp --names key a.json")
    assert "a.json" in m.run("SEAL.md", "godwit ls --names key")
    assert "a.json" not in m.sh("godwit ls --recursive s3://bucket/")
    new = {f"age1{name}...": m.run("SEAL.md", f"godwit identity add --output {name}.key")
           .split()[-1] for name in ("new", "spare")}
    m.run("SEAL.md", "godwit reseal s3://bucket/ --identity key", new)
    new |= {f"age1{name}...": m.sh(f"godwit identity add --output {name}.key").split()[-1] for name in ("next", "partner")}
    m.run("SEAL.md", "godwit reseal s3://bucket/ --identity spare.key", new)
    m.sh("! godwit cat --identity new.key s3://bucket/report.pdf.sealed")
    assert m.sh("godwit cat --identity spare.key s3://bucket/report.pdf.sealed") == "report\n"


def test_the_first_cluster(machines):
    ran.add("the first cluster")
    made = [machines(**{"/srv/godwit": "D", "/mnt/": ""}) for _ in range(3)]
    _, first, token, second, third, export, *uses = docs.section("CREATE.md", "Make a cluster")
    a, b, c = made
    servers = [a.daemon("CREATE.md", first)]
    ready(a, "--data D")
    joining = {"TOKEN": a.run("CREATE.md", token).split()[-1]}
    for m, command in (b, second), (c, third):
        servers.append(m.daemon("CREATE.md", command, joining))
        ready(m, "--ready --data D")
    c.export("CREATE.md", export)
    for command in uses:
        c.run("CREATE.md", command)
    c.until("godwit status > status && grep 'Survives .* 1 server failure' status")
    c.until("test $(godwit node ls | grep -cE 'votes|leads') = 3")
    assert sorted(columns(c.sh("godwit drive ls"), "ZONE", "STATE")) == [
        (f"rack{n}", "up") for n in (1, 1, 2, 2, 3, 3)]
    for m in made:
        m.sh("test -f d1/drive -a -f d2/drive -a ! -e D/drives")
        c.sh(f"curl -f --cacert D/identity/ca.crt https://{m.host.address}:9000/-/live")
    servers[0].kill9()
    c.until("godwit cat s3://first/ls | cmp - /bin/ls")


def test_operate_day_by_day(machines):
    ran.add("operate")
    made, processes, lines = a_cluster(machines, 4)
    m = made[0]
    m.sh("set -e; for b in bucket photos readings videos pay clinic; do "
         "godwit mb $b; done; "
         "head -c 300000 /dev/urandom > file; echo k > key1; "
         "godwit cp file s3://bucket/key")

    def op(start, replaced=None, ok=True):
        return m.run(OPERATING, start, replaced, ok)

    # It exits with 1 while a late shard of that object waits for its repair.
    m.until(m.text(OPERATING, "godwit status", {}) + " > status")
    assert "24 in all, 0 of them not up" in m.sh("cat status")
    assert sorted(columns(op("godwit drive ls"), "NODE", "ZONE", "STATE")) == [
        (str(n), f"rack{n}", "up") for n in (1, 2, 3, 4) for _ in range(6)]
    assert "rack4" in op("godwit node ls")
    assert "code 4+2" in op("godwit explain s3://bucket/key")
    assert "can be read" in op("godwit explain --lost")
    assert "Durability" in op("godwit simulate")
    assert row(op("godwit bucket show photos"), "compression")[0] == "off"
    op("godwit bucket set photos")
    assert row(m.sh("godwit bucket show photos"), "ec") == ["4+2"]
    op("godwit bucket set readings")
    assert row(m.sh("godwit bucket show readings"), "compression") == ["zstd"]
    op("godwit bucket set videos")
    assert row(m.sh("godwit bucket show videos"), "ec") == ["6+2+2"]
    assert "recode" in op("godwit job ls")
    assert "has finished a round" in op("godwit job run lifecycle")
    assert "has finished a round" in op("godwit job run prover --wait")
    op("godwit job pause recode")
    assert row(m.sh("godwit job ls"), "recode")[0] == "paused"
    m.sh("godwit job resume recode")
    assert "sent between servers" in op("godwit bench put")
    assert "clock" in op("godwit clock")
    assert "agree" in op("godwit clock set-back")
    # Users.
    shown = re.search(r'\{"Version".*?\}\]\}', docs.texts["ACCOUNTS.md"], re.S)
    with open(os.path.join(m.folder, "policy.json"), "w") as f:
        f.write(shown[0])
    op("openssl rand -hex 20")
    op("godwit user add ci")
    m.sh("godwit cp key1 s3://photos/")
    assert "key1" in op("AWS_ACCESS_KEY_ID=ci-key")
    as_ci = "AWS_ACCESS_KEY_ID=ci-key AWS_SECRET_ACCESS_KEY=$(<secret) godwit"
    assert m.sh(f"{as_ci} cat s3://photos/key1") == "k\n"
    for denied in "cp key1 s3://photos/", "ls s3://bucket":
        assert "AccessDenied" in m.sh(f"{as_ci} {denied} 2>&1", ok=False)
    op("godwit group add /readers --policy")
    op("godwit group add /readers ci")
    assert row(op("godwit group ls"), "/readers") == ["own", "/ci"]
    m.sh("godwit group rm /readers ci")
    assert row(m.sh("godwit group ls"), "/readers") == ["own"]
    # Audit.
    key = re.search(r"[0-9a-f]{64}", op("godwit audit level --data")).group(0)
    op("godwit audit level all --keep 365d")
    assert row(m.sh("godwit audit level"), "level") == ["all"]
    root = secrets(m, "srv/godwit/credentials")["aws_access_key_id"]
    created = op("godwit audit ls --since 24h", {"alice": root})
    assert "BUCKET_CREATE" in created and "photos" not in created
    follow = m.daemon(OPERATING, "godwit audit ls --follow")
    assert "intact" in op("godwit audit verify")
    op("godwit audit export")
    exported = os.path.join(m.folder, "backup",
                            os.listdir(os.path.join(m.folder, "backup"))[0])
    assert "intact" in op("godwit audit verify FILE", {"FILE": exported, "HEX": key})
    op("godwit audit verify FILE", {"FILE": exported, "HEX": key[::-1]}, ok=False)
    eventually(lambda: os.path.getsize(follow.log) > 0, what="entries that are followed")
    follow.kill9()
    # Traces and bug reports.
    traces = [m.daemon(OPERATING, start) for start in ("godwit trace", "godwit trace --bucket")]
    for trace in traces:
        m.until(f"grep 'waiting for requests' {trace.log}")
    assert '"began"' in op("godwit trace --slower-than")
    m.until(f"godwit ls && grep ListBuckets {traces[0].log}")
    for trace in traces:
        trace.kill9()
    assert "Wrote support.tar" in op("godwit support")
    # Encryption.
    assert row(op("godwit kms ls"), "s3")[-1] == "enabled"
    op("godwit kms add payroll")
    op("godwit bucket set pay")
    m.until("godwit cp key1 s3://pay/k && s3 pay/k --head | grep payroll")
    op("godwit kms rotate payroll")
    assert row(m.sh("godwit kms ls"), "payroll")[0] == "2"
    assert m.sh("godwit cat s3://pay/k") == "k\n"
    op("godwit kms disable payroll")
    m.until("! godwit cat s3://pay/k")
    before = row(m.sh("godwit kms root"), "Key")
    op("godwit kms root rotate")
    assert row(op("godwit kms root"), "Key") != before
    m.sh("mv srv/godwit/master.key keys/")
    op("godwit kms root save")
    m.sh("test $(head -n 1 srv/godwit/master.key) = $(head -n 1 keys/master.key)")
    # Erasures.
    m.sh("set -e; for k in ann/a ann/b k scan; do s3 clinic/$k -T key1 "
         "-H 'x-amz-server-side-encryption: AES256' -H 'x-amz-meta-patient: ann'; done")
    m.sh("godwit cp key1 s3://clinic/other")

    def clinic():
        return [line.split()[-1].split("/")[-1] for line in
                m.sh("godwit ls --recursive s3://clinic").splitlines()]

    assert "would erase 2 " in op("godwit erase s3://clinic/ann/ --recursive --dry-run")
    assert clinic() == ["a", "b", "k", "other", "scan"]
    op("godwit erase s3://clinic/ann/ --recursive --reason")
    assert clinic() == ["k", "other", "scan"]
    version = re.search("<VersionId>(.*?)<", m.sh("s3 clinic?versions="))[1]
    op("godwit erase s3://clinic/k --version", {"ID": version})
    m.until("! godwit cat s3://clinic/k")
    op("godwit erase s3://clinic --subject")
    assert clinic() == ["other"]
    number = re.search(r"^ +(\d+) .*ann/", op("godwit erase ls"), re.M)[1]
    op("godwit receipt key")
    m.until(f"godwit receipt get {number}")
    op("godwit receipt get", {" 1 ": f" {number} "})
    assert "Keys destroyed: 2" in op("godwit receipt verify")
    # Drives and servers go.
    op("godwit node drain 4")
    op("godwit cluster rebalance")
    assert json.loads(m.sh("godwit status --json", None))["cluster"]["layout"]["moves_left"] == 0
    m.until("godwit status | grep 'server 4 is empty'")
    op("godwit node rm 4")
    processes[3].term()
    drive = m.sh("godwit drive ls | awk '$1 == 17 || $1 == 11 {print $1}' "
                 "| head -n 1").strip()
    op("godwit drive drain 17", {"17": drive})
    m.until_run(OPERATING, "godwit drive rm 17", {"17": drive})
    ready(m)
    assert "rack4" not in m.sh("godwit node ls")
    left = columns(m.sh("godwit drive ls"), "DRIVE", "STATE")
    assert len(left) == 17 and (drive, "up") not in left
    m.sh("godwit cat s3://bucket/key | cmp - file")
    for process in processes[:3]:
        stop(process)


def test_operate_the_catalogue(machines):
    ran.add("catalogue")
    made, processes, lines = a_cluster(machines, 3)
    m = made[0]
    m.sh("godwit mb s3://kept; echo kept > file; godwit cp file s3://kept/k")
    shrink(m)
    m.run(OPERATING, "godwit catalogue backup --data /srv/godwit")
    m.run(OPERATING, "godwit catalogue backup --endpoint",
          {"FILE": "other-backup"})
    backup = os.path.join(m.folder, "backup",
                          os.listdir(os.path.join(m.folder, "backup"))[0])
    m.sh("godwit mb s3://after")
    for process in processes:
        stop(process)
    look, restore = docs.section("RESTORE.md", "Restore")[:2]
    for file in backup, "other-backup":
        assert "lost: 1 (after)" in m.run(OPERATING, look, {"FILE": file})
    m.run(OPERATING, restore, {"FILE": backup})
    for other in made[1:]:
        other.run(OPERATING, "godwit catalogue rejoin")
    processes = [again(x, y) for x, y in zip(made, lines)]
    for each in made:
        each.until("godwit cat s3://kept/k")
    finish(m, "kept", made[1:])
    assert "after" not in m.sh("godwit ls")
    m.until("test $(godwit status | grep -cE ' (votes|leads) ') = 3")
    for process in processes:
        stop(process)


def test_recover_what_the_code_bears(machines):
    """Two of three voters are lost; each server has a copy of everything."""
    ran.add("recover")
    made, processes, lines = a_cluster(machines, 3, "--ec 1+2")
    m = made[2]
    m.until("godwit status | grep 'any 2 nodes'")
    m.sh("godwit mb s3://kept; head -c 300000 /dev/urandom > file; "
         "godwit cp file s3://kept/k")
    m.until("test $(godwit explain s3://kept/k | grep -c ' here ') = 3")
    lost, m, remove, _ = recover(made, processes, lines, [2])
    for number in lost:
        m.until_run("FINISH.md", remove, {"N": number})
    m.until("godwit cat s3://kept/k | cmp - file")
    m.until("godwit cp file s3://kept/after")
    finish(m, "kept")


def test_recover_with_objects_lost(machines):
    """Three of five voters are lost, and more shards than 4+2 bears."""
    ran.add("recover with losses")
    made, processes, lines = a_cluster(machines, 5)
    made[3].sh("godwit mb s3://kept; head -c 300000 /dev/urandom > file; "
               "echo small > small; godwit cp small s3://kept/small; "
               "for i in 1 2 3 4 5 6; do godwit cp file s3://kept/$i; done")
    made[3].until("test $(godwit status | grep -cE ' (votes|leads) ') = 5")
    lost, m, remove, accept = recover(made, processes, lines, [3, 4])
    m.until(f"{m.text('FINISH.md', remove, {'N': lost[0]})} 2>&1 | "
            "grep accept-loss")
    for number in lost:
        m.until_run("FINISH.md", accept, {"N": number})
    assert m.sh("godwit cat s3://kept/small") == "small\n"
    m.sh("echo new > new")
    m.until("godwit cp new s3://kept/after")
    m.until("! godwit explain --lost s3://kept | grep silent")
    assert "required shards" in m.sh("godwit explain --lost s3://kept", False)


def test_operate_https_and_a_key_of_ones_own(machines):
    ran.add("https")
    m = machines()
    m.sh("mkdir -p srv keys")
    m.here.update({"/srv/godwit": "srv/godwit", "/run/keys/": "keys/",
                   "ca.crt": "srv/godwit/identity/ca.crt"})
    m.run(OPERATING, "openssl rand -hex 32")
    m.sh("chmod 400 keys/godwit")
    words = m.text(OPERATING, "godwit server --master-key /", {"...": ""})
    command = m.text(OPERATING, "godwit server --data /srv/godwit --listen "
                     "0.0.0.0:9000 --tls auto", {})
    command = command.replace("godwit server", words, 1)
    m.host.spawn(["bash", "-c", f"exec {command}"],
                 os.path.join(m.folder, "log-0"), m.env, m.folder)
    ready(m, "--data srv/godwit")
    assert not os.path.exists(os.path.join(m.folder, "srv/godwit/master.key"))
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "srv/godwit/credentials"
    url = f"https://{m.host.address}:9000"
    m.run(OPERATING, "curl --cacert", {"...": f"-sf {url}/-/ready"})
    m.run(OPERATING, "GODWIT_CA_BUNDLE=",
          {"...": f"mb s3://here --endpoint {url}"})
    m.run(OPERATING, "AWS_CA_BUNDLE=",
          {"...": f"--endpoint-url {url} s3 ls s3://here"})
    # The other ways to say it.
    m.sh("echo correct horse battery staple > keys/phrase; "
         "printf '#!/bin/sh\\ncat keys/godwit\\n' > build/vault; "
         "chmod 755 build/vault")
    for way in ("passphrase", "command"):
        m.daemon(OPERATING, f"godwit server --master-key-{way}",
                 {"...": f"--data srv/{way} --listen 127.0.0.1:0"})
        m.until(f"godwit kms ls --data srv/{way} | grep s3")
        assert not os.path.exists(f"{m.folder}/srv/{way}/master.key")


def test_links(machines, serve):
    ran.add("links")
    m = machines()
    m.host.spawn(["bash", "-c", "exec build/godwit server --data there --listen "
                  "127.0.0.1:9300"], os.path.join(m.folder, "log-there"), m.env,
                 m.folder)
    serve(m, "godwit server --data D")
    ready(m, "--data there")
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    keys = secrets(m, "there/credentials")
    with open(os.path.join(m.folder, "secret"), "w") as f:
        f.write(keys["aws_secret_access_key"])
    with open(os.path.join(ROOT, "docs/operate/LINKS.md"), encoding="utf-8") as f:
        shown = re.search(r"\n    (\{\"Role.*?\}\]\})\n", f.read(), re.S)
    with open(os.path.join(m.folder, "rules.json"), "w") as f:
        f.write(shown.group(1))
    m.sh("godwit mb photos")
    m.run("LINKS.md", "godwit bucket add", {"photos": "photos --data there"})
    m.run("LINKS.md", "godwit bucket set")
    m.sh("echo before > before; godwit cp before s3://photos")
    m.run("REMOTES.md", "godwit remote add dr", {
        "https://s3.example.org": "http://127.0.0.1:9300",
        "KEY": keys["aws_access_key_id"] + " --secret-file secret"})
    m.run("LINKS.md", "godwit link add")
    assert row(m.run("LINKS.md", "godwit link ls"), "photos")[0] == "dr/photos"
    m.run("LINKS.md", "aws --endpoint-url")
    assert "<ID>all</ID>" in m.sh("s3 photos?replication=")
    replica = f"{THERE} godwit cat s3://photos/before | cmp - before"
    m.until(replica)
    m.run("LINKS.md", "godwit link check")  # after which nothing is on its way
    for version in re.findall("<VersionId>(.*?)<", m.sh(f"{THERE} s3 photos?versions=")):
        m.sh(f"{THERE} s3 photos/before?versionId={version} -X DELETE")
    m.run("LINKS.md", "godwit link check")
    m.sh(replica)
    m.sh(f"{THERE} godwit cp before s3://photos/old")
    m.run("MOVE.md", "godwit remote add old", {
        "https://minio.example.org:9000": "http://127.0.0.1:9300",
        "KEY": keys["aws_access_key_id"] + " --secret-file secret"})
    m.sh("godwit link rm photos")
    m.run("MOVE.md", "godwit move start")
    m.until(m.text("MOVE.md", "godwit move status", {}) + " | grep '0 B .*may be switched'")
    assert "has every write" in m.run("MOVE.md", "godwit move cutover")
    assert "may be switched" not in m.sh("godwit move status")
    assert "2 versions equal, 0 missing, 0 different" in m.run("MOVE.md", "godwit move prove")
    assert "2 versions equal" in m.run("MOVE.md", "godwit move verify")
    m.run("MOVE.md", "godwit move end")
    m.sh(f"godwit move start old --force && mkdir nobody && for name in $(ls {ROOT}/tests/rig/access/minio-export); "
         "do echo {} > nobody/$name; done")
    move_all = "godwit move all old --users iam-assets --root-keys"
    assert "the data is copied" in m.run("MOVE.md", move_all, {"iam-assets": "nobody"})
    assert "the migration is complete" in m.run("MOVE.md", move_all + " --frozen", {"iam-assets": "nobody"})
    m.sh("godwit remote rm old")  # which a move would still need
    m.sh("godwit cat s3://photos/old | cmp - before")
    m.sh(f"cp -r {ROOT}/tests/rig/access/minio-export iam-assets")
    report = m.run("MOVE.md", "godwit move --users", ok=False)  # it skips some
    assert "dave: left out, because it is disabled" in report
    for user, may in ("bob", True), ("dave", False):
        m.sh(f"AWS_ACCESS_KEY_ID={user} AWS_SECRET_ACCESS_KEY=secret-of-{user} "
             "godwit cat s3://photos/old", ok=may)


def test_buckets(machines, serve):
    ran.add("buckets")
    m = machines()
    serve(m, m.text("S3.md", "godwit server --data D --website-domain", {}))
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    for start in "add photos", "set photos", "add records":
        m.run("BUCKETS.md", f"godwit bucket {start}")
    assert m.sh("echo open | godwit cp --quiet - s3://photos/a && "
                "curl -sf http://127.0.0.1:9000/photos/a") == "open\n"
    m.sh("godwit rm s3://photos/a")
    marker = re.search(r"DELETED +\* (\w+)", m.run("BUCKETS.md", "godwit ls --versions"))[1]
    m.sh(m.text("BUCKETS.md", "godwit rm --version-id", {"ID": marker}))
    assert m.sh("godwit cat s3://photos/a") == "open\n"
    m.run("LIFECYCLE.md", "aws --endpoint-url")
    assert 'rule-id="logs"' in m.sh("echo a | godwit cp --quiet - s3://photos/logs/a && "
                                    "curl -sfI http://127.0.0.1:9000/photos/logs/a")
    assert row(m.run("BUCKETS.md", "godwit bucket show"), "retention") == ["governance:30d"]
    assert "s3://records" in m.run("BUCKETS.md", "godwit bucket ls")
    m.run("BUCKETS.md", "godwit bucket rm")
    assert "s3://records" not in m.sh("godwit ls")


def test_events(machines, serve):
    m = machines()
    serve(m, "godwit server --data D")
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    m.sh("godwit mb photos && echo {} > reading.json")
    m.run("EVENTS.md", "godwit event target add")
    m.run("EVENTS.md", "aws --endpoint-url http://127.0.0.1:9000 s3api")
    waiting = int(row(m.sh("godwit event ls"), "thumbs")[0])
    m.sh("godwit cp reading.json s3://photos/again.json")  # nobody takes its event
    assert int(row(m.run("EVENTS.md", "godwit event ls"), "thumbs")[0]) == waiting + 1


def test_websites(machines, serve):
    ran.add("websites")
    m = machines()
    serve(m, m.text("S3.md", "godwit server --data D --website-domain", {}))
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    m.use_aws("http://127.0.0.1:9000")
    with open(os.path.join(ROOT, "docs/reference/S3.md"), encoding="utf-8") as f:
        shown = re.search(r"\n    (\{\"Statement\": .*?\}\]\})\n", f.read(), re.S)
    with open(os.path.join(m.folder, "policy.json"), "w") as f:
        f.write(shown.group(1))
    m.sh("godwit mb docs && echo a guide > index.html && "
         "godwit cp index.html s3://docs/guide/ && s3 docs?policy= -T policy.json")
    m.run("S3.md", "aws s3 website")
    assert m.run("S3.md", "curl http://docs.web", {
        "curl ": "curl -sf --resolve docs.web.example.net:9000:127.0.0.1 "}) \
        == "a guide\n"


def test_limits(machines, serve):
    ran.add("limits")
    m = machines()
    serve(m, m.text("S3.md", "godwit server --data D --website-domain", {}))
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    m.sh("godwit mb s3://photos && godwit user add science")
    m.sh("mkdir bare && ln -s $(command -v godwit) bare")
    out = m.sh("set -e\n" + docs.pasted("LIMITS.md"))
    assert "NOT FOUND" not in out and "account/science: bytes 5 TiB" in out
    assert m.sh("godwit limit ls") == \
        "s3://photos: bytes 1 TiB, warn-at 80% (0% used)\n"
    m.sh("echo cat > cat.jpg; godwit cp cat.jpg s3://photos/")
    m.run("POLICY.md", "godwit policy template")
    effect = m.run("POLICY.md", "godwit policy dry-run")
    assert effect.startswith("of 1 versions") and "1 versions are not sealed" in effect
    assert "30d" not in m.sh("godwit policy show photos", None)
    m.run("POLICY.md", "godwit policy apply")
    assert "30d" in m.sh("godwit policy show photos")
    m.sh("godwit cp cat.jpg s3://photos/new && s3 photos/new --head | grep -i side-encryption")


def test_classes(machines, serve):
    ran.add("classes")
    m = machines()
    serve(m, "godwit server --data D --gc-delay 1s", drives=12)
    m.host.spawn(["bash", "-c", "exec build/godwit server --data there --listen "
                  "127.0.0.1:9300"], os.path.join(m.folder, "log-there"), m.env,
                 m.folder)
    ready(m, "--data there")
    m.sh(f"{THERE} godwit mb vault")
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    keys = secrets(m, "there/credentials")
    with open(os.path.join(m.folder, "secret"), "w") as f:
        f.write(keys["aws_secret_access_key"])
    m.sh("godwit remote add aws --url http://127.0.0.1:9300 "
         f"--access-key {keys['aws_access_key_id']} --secret-file secret "
         "--accept ids,times")
    m.run("CLASSES.md", "godwit class add WIDE")
    m.run("CLASSES.md", "godwit class add VAULT")
    m.run("CLASSES.md", "godwit drive label")
    m.run("CLASSES.md", "godwit class add COLD")
    classes = m.run("CLASSES.md", "godwit class ls")
    assert row(classes, "WIDE")[0] == "5+1" and "hdd" in " ".join(row(classes, "COLD"))
    assert row(classes, "VAULT")[0].startswith("aws/vault")
    m.sh("godwit mb films && head -c 300000 /dev/urandom > film")
    m.run("CLASSES.md", "godwit cp --storage-class")
    rounds = "for job in transition lifecycle transition away; do godwit job run $job --wait || exit; done; "
    m.until(rounds + "s3 films/film --head | grep -i 'storage-class: VAULT'")
    m.until(rounds + m.text("CLASSES.md", "godwit explain", {}) + " | grep 'in bucket vault of remote aws'")
    m.run("CLASSES.md", "godwit class empty")
    m.until(rounds + "godwit class rm VAULT")
    assert "VAULT" not in m.sh("s3 films/film --head")
    m.sh("godwit cat s3://films/film | cmp - film")


def test_accounts(machines, serve):
    ran.add("accounts")
    m = machines()
    serve(m, m.text("IDENTITIES.md", "godwit server --data D --minio-admin", {}))
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    m.run("ACCOUNTS.md", "godwit account add")
    m.run("ACCOUNTS.md", "godwit user add ann")
    users = m.run("ACCOUNTS.md", "godwit user ls")
    assert (row(users, "science")[-1], row(users, "/ann")[-1]) == ("science", "root")
    made = m.run("KEYS.md", "godwit key add")
    key = {"GWOLD": re.search(r"access key +(\S+)", made)[1]}
    assert "old key ends" in m.run("KEYS.md", "godwit key rotate", key)
    assert key["GWOLD"] in m.run("KEYS.md", "godwit key ls")
    m.sh("godwit mb s3://photos && echo cat > cat.jpg && godwit cp cat.jpg s3://photos/")
    secret = re.search(r"secret key +(\S+)", made)[1]
    by_key = f"AWS_ACCESS_KEY_ID={key['GWOLD']} AWS_SECRET_ACCESS_KEY={secret} godwit"
    assert m.sh(f"{by_key} cat s3://photos/cat.jpg") == "cat\n"
    m.sh(f"{by_key} cp cat.jpg s3://photos/", ok=False)  # the key is readonly
    m.run("KEYS.md", "godwit key rm", key)
    m.sh(f"{by_key} cat s3://photos/cat.jpg", ok=False)
    assert "root" in m.run("ACCESS.md", "godwit access who")
    assert m.run("ACCESS.md", "godwit access can").startswith("yes")


def test_follow_the_catalogue(machines):
    ran.add("follow")
    m = machines()
    m.here.update({"/srv/godwit": "D", "https://s3.example.com": "http://127.0.0.1:9300",
                   "FILE": "D/master.key"})
    m.host.spawn(["bash", "-c", "exec godwit server --data there --listen 127.0.0.1:9300"],
                 os.path.join(m.folder, "log-there"), m.env, m.folder)
    server = m.host.spawn(["bash", "-c", "exec godwit server --data D"],
                          os.path.join(m.folder, "log-here"), m.env, m.folder)
    ready(m, "--data there")
    ready(m, "--data D")
    keys = secrets(m, "there/credentials")
    m.env.update(AWS_SHARED_CREDENTIALS_FILE="both", GODWIT_ENDPOINT="http://127.0.0.1:9300")
    m.sh("(cat there/credentials; sed s/default/offsite/ there/credentials) > both; "
         "godwit mb s3://catalogues")
    m.sh(f"echo {keys['aws_secret_access_key']} > secret; godwit remote add offsite --data D "
         f"--url $GODWIT_ENDPOINT --access-key {keys['aws_access_key_id']} --secret-file secret")
    start, show, end, restore = docs.commands["CONTINUOUS.md"]
    m.run(OPERATING, start)
    m.until(m.text(OPERATING, show, {}) + " | grep behind")
    now = m.sh("date '+%F %T.%N'").strip()
    drill(m)
    m.run(OPERATING, end)
    stop(server)
    m.run(OPERATING, restore, {"--profile": "--dry-run --profile"})
    look, back, _ = docs.commands["PITR.md"]
    assert "nothing was changed" in m.run(OPERATING, look, {"10m ago": "0s ago"})
    assert "restored as of" in m.run(OPERATING, back, {
        "2026-11-23 14:05:00 UTC": now, "--force": "--from s3://catalogues/prod --force"})


def test_backups_of_a_cluster(machines, lab):
    """CONTINUOUS.md, TESTRESTORE.md and PITR.md."""
    ran.add("backups")
    made, processes, lines = a_cluster(machines, 3)
    m, offsite, spare = made[1], machines(), machines()
    lab.isolate(spare.host)
    url, ca = f"https://{offsite.host.address}:9000", f"{offsite.folder}/data/identity/ca.crt"
    offsite.background(f"godwit server --data data --listen {offsite.host.address}:9000 --tls auto")
    offsite.until("godwit bucket add catalogues --data data")
    key, secret = secrets(offsite).values()
    m.sh(f"godwit remote add offsite --url {url} --remote-ca {ca} --access-key {key} --secret-file <(echo {secret})")
    m.sh("godwit cluster rebalance && godwit mb kept && godwit cp /bin/ls s3://kept/")
    ready(m)  # which waits for late shards
    start, show, end, from_the_copy = docs.commands["CONTINUOUS.md"]
    m.run(OPERATING, start)
    eventually(lambda: any(" s behind" in each.run(OPERATING, show) for each in made), 60, what="the copy")
    drill_a_cluster(made, processes, spare)
    look, back, rejoin = docs.commands["PITR.md"]

    def rejoin_and_resume():
        for other in made[0], made[2]:
            other.run("PITR.md", rejoin)
        processes[:] = map(again, made, lines)
        for each in made:
            each.until("godwit cat s3://kept/ls | cmp - /bin/ls")
        m.run("FINISH.md", "godwit catalogue resume")
        ready(m)

    for process in processes:
        stop(process)
    m.sh(f"sed s/default/offsite/ {offsite.folder}/data/credentials > profiles")
    m.sh(f"AWS_SHARED_CREDENTIALS_FILE=profiles GODWIT_CA_BUNDLE={ca} " + m.text(
        OPERATING, from_the_copy, {"https://s3.example.com": url, "FILE": "srv/godwit/master.key"}))
    rejoin_and_resume()
    before = m.sh("date -u '+%F %T.%N'").strip()
    m.sh("godwit rm -r s3://kept/")
    for process in processes:
        stop(process)
    for each in made:
        assert "listed again: 1" in each.run("PITR.md", look, {"10m ago": f"{before} UTC"})
    m.run("PITR.md", back, {"2026-11-23 14:05:00": before})
    rejoin_and_resume()
    m.run(OPERATING, end)


def test_a_lost_data_folder(machines):
    ran.add("mirror")
    m = machines(**{"/srv/godwit": "D", "/mnt/": "", "/tmp/": ""})

    def serve(words):
        return m.host.spawn(["bash", "-c", f"exec godwit server {words}"],
                            os.path.join(m.folder, "log"), m.env, m.folder)

    alone = "--data D" + "".join(f" --drive {i}" for i in range(6))
    server = serve(alone)
    ready(m, "--data D")
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "D/credentials"
    m.sh("godwit mb one")
    m.run("RECOVERY.md", "godwit catalogue rehearse")
    m.run("RECOVERY.md", "godwit kms root confirm")
    stop(server)
    m.sh("rm -r D")
    server = serve(alone)
    m.until_run("FINISH.md", "godwit catalogue resume")
    ready(m, "--data D")
    stop(server)
    m.sh("truncate -s 100 D/meta/catalogue.db")
    assert "restore --from-drives" in m.run("RECOVER.md", "godwit diagnose")
    m.run("MIRROR.md", "godwit catalogue restore --data /srv/godwit --from-drives --force")
    server = serve(alone)
    m.until("godwit ls s3://one")
    stop(server)
    m.sh("rm -r D")

    first = "--data D --drive a --drive b --cluster 127.0.0.1:9100"
    servers = [serve(first)]
    m.until("godwit token add --data D")
    for i in 2, 3:
        servers.append(serve(
            f"--data D{i} --drive s{i}-a --drive s{i}-b --listen 127.0.0.1:900{i} "
            f"--cluster 127.0.0.1:910{i} --join 127.0.0.1:9100 "
            "--token $(godwit token add --data D | awk 'END { print $NF }')"))
        m.until(f"godwit status --data D{i} | grep 'Mirror  *kept'")
    m.sh("godwit mb three")
    m.until("test $(ls [ab]/catalogue s[23]-[ab]/catalogue | grep ^key | sort -u | wc -l) = 1")
    for server in servers:
        stop(server)
    m.sh("rm -r D D2 D3")
    m.run("MIRROR.md", "godwit catalogue restore --data /srv/godwit --from-drives --drive")
    serve(first)
    m.until("godwit ls s3://three")


def test_sync(machines, serve):
    ran.add("sync")
    m = machines()
    serve(m, "godwit server --data data")
    m.sh("godwit mb photos && mkdir album && echo 1 >album/a.jpg && echo 2 >album/b.tmp"
         " && godwit cp album/a.jpg s3://photos/album/old.jpg")
    assert "would delete s3://photos/album/old.jpg" in m.run("SYNC.md", "godwit sync --dry-run")
    m.run("SYNC.md", "godwit sync --delete")
    m.run("SYNC.md", "godwit sync s3://")
    assert m.sh("ls copy") == "a.jpg\n"
    m.run("SYNC.md", "godwit mv")
    assert m.run("SYNC.md", "godwit du") == "2 B\t1 object\ts3://photos/archive\n"
    m.run("SYNC.md", "godwit rb")
    assert m.sh("godwit ls") == ""
    m.sh("godwit mb photos && godwit bucket set photos --versioning on")
    m.run("SYNC.md", "godwit cp --cache-control")
    assert all(word in m.sh("godwit stat s3://photos/a.jpg") for word in ("max-age=3600", "x100"))
    first = json.loads(m.sh("godwit ls --json --versions s3://photos"))["version_id"]
    m.sh("godwit cp album/b.tmp s3://photos/a.jpg")
    assert m.run("SYNC.md", "godwit cat", {"ID": first}) == "1\n"
    m.run("SYNC.md", "godwit cp --version-id", {"ID": first})
    assert m.sh("godwit cat s3://photos/a.jpg") == "1\n"


def test_from_mqtt_to_a_chart_and_an_alert(machines):
    chart = "curl -s 'http://127.0.0.1:9071/query?device=oven&member=temperature'"
    script = docs.pasted("CHART.md").replace(
        "echo 90", f"until {chart} > cool && grep -q '\"value\"' cool; do sleep 0.1; done\necho 90").replace(
        CLEAN_UP, f"{chart} > hot; curl -s http://127.0.0.1:9072/api/v1/alerts > alerts\n"
        f"grep -rlF temperature S S.log E > leaks\n{CLEAN_UP}")
    need("mosquitto")
    m = machines()
    m.sh(f"mkdir bare; ln -s {ROOT}/packaging .; "
         f"ln -s {' '.join(map(need, ('mosquitto_pub', 'prometheus', 'curl', *BARE)))} bare")
    out = m.sh("exec 2>&1\n" + script, timeout=600)
    assert "NOT FOUND" not in out and re.search(r"^temperature of oven is 9\d, which is above its limit$", out, re.M), out
    tens = [{point["value"] // 10 for point in json.loads(m.sh(f"cat {name}"))["points"] if point["value"]}
            for name in ("cool", "hot")]
    assert tens == [{6}, {6, 9}]
    assert ("GodwitReadingAboveLimit", "firing") in [
        (alert["labels"]["alertname"], alert["state"]) for alert in json.loads(m.sh("cat alerts"))["data"]["alerts"]]
    assert out.count(".jsonl\n") == 1, out  # Only the listing after the flush has an object.
    assert m.sh("cat leaks; ls").split() == ["alerts", "bare", "build", "cool", "hot", "leaks", "packaging"]


def test_live_readings(machines):
    follow_live_readings(machines())
    assert [command for page, command in docs.left() if page == "LIVE.md"] == []


def test_from_a_camera_to_playback(machines):
    script = docs.pasted("CAMERA.md")
    need("ffmpeg")
    m = machines()
    m.sh(f"mkdir bare; ln -s $(which godwit godwit-edge {' '.join(BARE)}) bare")
    out = m.sh("exec 2>&1\n" + script)
    assert "NOT FOUND" not in out
    shown = re.findall(r"^```\n(.*?)^```", docs.texts["CAMERA.md"], re.M | re.S)
    assert shown and all(text in out for text in shown), out
    m.sh("godwit open sealed.bin --identity owner.key --output clip.mp4 && "
         "ffmpeg -v error -ss 7 -i clip.mp4 -frames:v 1 same.png && cmp frame.png same.png")
    assert m.sh("grep -rlF ftypisom .") == "./clip.mp4\n"


def test_from_a_dashcam_to_playback(machines):
    """The guide's commands run on the tutorial's car."""
    script = docs.pasted("DASHCAM.md")
    guide = "".join(docs.take("KEEP.md", command) + "\n" for command in docs.commands["KEEP.md"])
    for shown, here in {"14:02": "$overtaken", "14:07 --wait": "$passed --wait | tee answer",
                        "ID": "$(grep -oEm1 '[0-9a-f]{16}' answer)", "--objects": "--objects > wanted",
                        "trigger": "trigger --data agent"}.items():
        guide = guide.replace(shown, here)
    rule = re.search(r"```json\n(.*)", docs.texts["KEEP.md"])[1]
    need("ffmpeg")
    m = machines()
    m.sh(f"mkdir bare; ln -s $(which godwit godwit-edge tee {' '.join(BARE)}) bare; echo '{rule}' > keep.json")
    script = script.replace("godwit-edge trigger", "godwit ls s3://cars > unasked\ngodwit-edge trigger")
    out = m.sh("exec 2>&1\n" + script.replace("godwit proxy", guide + "godwit proxy"), timeout=600)
    assert "NOT FOUND" not in out and "godwit edge:" not in out and "trigger: hard braking\n" in out, out
    assert m.sh("cat unasked") == ""
    assert os.path.exists(os.path.join(m.folder, "period.mp4")), out
    frames = m.sh("ffprobe -v error -count_frames -show_entries stream=nb_read_frames -of default=nw=1:nk=1 period.mp4")
    assert int(frames) == 20 * len(m.sh("cat wanted").split()) > 0
    assert m.sh("grep -rlF FFmpeg agent store || true") == ""


def test_nothing_is_left():
    if len(ran) < 10:
        pytest.skip("only some of the tests above ran")
    left = [(document, command) for document, command in docs.left()
            if not command.startswith(NEEDS_OWN_MACHINE)
            and not command.startswith("aws_")
            and document not in ("README.md", "SIGNIN.md", "APPLY.md", "LIFE.md")]  # tests/e2e runs these
    assert not left, "\n".join(f"{d}: {c}" for d, c in left)
