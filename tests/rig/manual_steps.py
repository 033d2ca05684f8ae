"""The machines on which the manual's commands run, and the procedures that its tests build on.

All share `docs`, which records the commands that have run.
"""
import json
import os
import re
import shutil

import pytest

from rig.cluster import netlab
from rig.documented import OPERATING, Documents, Machine
from rig.util import eventually

docs = Documents()


@pytest.fixture
def lab():
    with netlab.Lab() as made:
        yield made


@pytest.fixture
def machines(lab, tmp_path):
    """Makes machines, which know each other as a document's 10.0.0.N."""
    made = []

    def make(**here):
        host = lab.host()
        folder = tmp_path / f"machine-{host.number}"
        folder.mkdir()
        machine = Machine(docs, host, folder,
                          {**{f"10.0.0.{m.host.number}": m.host.address
                              for m in made},
                           f"10.0.0.{host.number}": host.address, **here})
        made.append(machine)
        return machine

    yield make
    for machine in made:
        for process in machine.host.processes:
            process.term()


def ready(machine, words=""):
    machine.until(f"godwit status {words}")


@pytest.fixture(params=[False, pytest.param(True, marks=pytest.mark.slow)], ids=["single", "cluster"])
def serve(request):
    """Gives a function that starts a server's command, and waits for it. In a cluster, that server
    joins two others, so the guide's commands reach a follower. All three share the @drives."""
    def start(m, command, drives=6):
        data = re.search(r"--data (\S+)", command)[1]
        if not request.param:
            m.background(f"{command} --drives {drives}")
            ready(m, f"--data {data}")
            return
        joining = ""
        for n, folder in enumerate(("peer0", "peer1", data)):
            line = command
            if folder != data:
                line = re.sub(r" --(data|listen) \S+", "", command) + f" --data {folder} --listen 127.0.0.1:920{n}"
            m.background(f"{line} --drives {drives // 3} --cluster 127.0.0.1:910{n} {joining}")
            ready(m, f"--ready --data {folder}")
            joining = "--join 127.0.0.1:9100 --token " + m.sh("godwit token add --data peer0").split()[-1]
        m.sh(f"godwit cluster rebalance --data {data}")
        ready(m, f"--data {data}")

    return start


def stop(process):
    assert process.term() == 0, open(process.log).read()[-3000:]


def secrets(machine, path="data/credentials"):
    with open(os.path.join(machine.folder, path)) as f:
        text = f.read()
    return {name: re.search(rf"{name} = (\S+)", text).group(1)
            for name in ("aws_access_key_id", "aws_secret_access_key")}


def row(table, name):
    """The columns after @name, in the line of @table that begins with it."""
    found = [line.split()[1:] for line in table.splitlines()
             if line.split()[:1] == [name]]
    assert len(found) == 1, f"{name} in:\n{table}"
    return found[0]


def columns(table, *names):
    """For each line of @table, the words below the headings @names."""
    headings, *lines = [line.split() for line in table.splitlines()]
    return [tuple(line[headings.index(name)] for name in names) for line in lines]


def a_device(m, document, gateway, code, more=""):
    """Enrolled and running, with one reading put; gives its process."""
    with open(os.path.join(m.folder, "reading.json"), "w") as f:
        f.write('{"reading": 7}\n')
    m.run(document, f"{gateway} --code gwe1...", {"gwe1...": code})
    agent = m.daemon(document, more)
    m.until("curl -s http://127.0.0.1:9080/")
    m.run(document, "curl -T reading.json")
    return agent


def a_cluster(machines, count, more=""):
    """As CREATE.md makes one, but without TLS and --drive, and the first with @more in its
    line; gives the machines, their processes and what is replaced in their lines."""
    made = [machines() for _ in range(count)]
    for m in made:
        m.sh("mkdir backup keys srv")
        m.here.update({f"10.0.0.{o.host.number}": o.host.address
                       for o in made})
        m.here.update({" --tls auto --drive /mnt/d1 --drive /mnt/d2": "",
                       "/srv/godwit": f"{m.folder}/srv/godwit",
                       "/backup/": f"{m.folder}/backup/",
                       "/run/keys/": f"{m.folder}/keys/"})
    first = made[0]
    lines = [{}]
    processes = [first.daemon(OPERATING, "godwit server --data /srv/godwit "
                              "--listen 10.0.0.1:9000",
                              {"--zone rack1": f"--zone rack1 {more}"})]
    ready(first, "--data srv/godwit")
    for m in made[1:]:
        token = first.run(OPERATING, "godwit token add --data "
                          "/srv/godwit").split()[-1]
        number = m.host.number
        lines.append({"10.0.0.2": m.host.address, "rack2": f"rack{number}",
                      "TOKEN": token})
        processes.append(m.daemon(
            OPERATING, "godwit server --data /srv/godwit --listen "
            "10.0.0.2:9000", lines[-1]))
        m.until(f"curl -sf http://{m.host.address}:9000/-/ready")
    for m in made:
        m.env["GODWIT_ENDPOINT"] = f"http://{m.host.address}:9000"
        m.use_aws(m.env["GODWIT_ENDPOINT"])
        m.env["AWS_SHARED_CREDENTIALS_FILE"] = \
            f"{m.folder}/srv/godwit/credentials"
    ready(first)
    return made, processes, lines


def again(m, lines):
    """Start it by the line it had."""
    if not lines:
        return m.daemon(OPERATING, "godwit server --data /srv/godwit "
                        "--listen 10.0.0.1:9000")
    return m.daemon(OPERATING, "godwit server --data /srv/godwit "
                    "--listen 10.0.0.2:9000", lines)


def shrink(m):
    """Leaves too little of the database unused for it to shrink by itself."""
    def size():
        return json.loads(m.sh("godwit status --json", None))["catalogue"]["database_bytes"]

    empty = size()
    m.sh("set -e; mkdir many; head -c 150000 /dev/urandom | split -b 3000 - many/; "
         "godwit cp -r many s3://kept/many/; godwit rm -r s3://kept/many/")
    eventually(lambda: size() > empty + 100000)
    m.run(OPERATING, "godwit catalogue shrink")
    eventually(lambda: size() < empty + 100000)


def recover(made, processes, lines, left):
    """The steps for a lost majority in their order, up to the removal of those lost, when
    only the machines @left are left. Gives the numbers of the lost servers, a
    machine, and the two last steps for it."""
    look, recover_, rejoin = docs.commands["QUORUM.md"]
    listing, remove, accept = docs.commands["FINISH.md"][1:4]
    for i, process in enumerate(processes):
        if i not in left:
            process.kill9()
            shutil.rmtree(os.path.join(made[i].folder, "srv"))
    copies = {tuple(json.loads(made[i].run(OPERATING, look).split(":")[1])): i
              for i in left}
    for i in left:
        stop(processes[i])
    newest = copies[max(copies)]
    made[newest].run(OPERATING, recover_)
    processes[newest] = again(made[newest], lines[newest])
    for i in left:
        if i != newest:
            made[i].run(OPERATING, rejoin)
            processes[i] = again(made[i], lines[i])
    for i in left:
        made[i].until(f"curl -sf http://{made[i].host.address}:9000/-/ready")
    m = made[newest]
    m.until(f"test $({m.text('FINISH.md', listing, {})} | grep -c ' NO ') = "
            f"{len(made) - len(left)}")
    lost = [line.split()[0] for line in
            m.run("FINISH.md", listing).splitlines() if " NO " in line]
    return lost, m, remove, accept


def finish(m, bucket, others=()):
    """The ending of every recovery, after the removal of the lost servers."""
    check, *_, resume, backup, status = docs.commands["FINISH.md"]
    m.until(m.text("FINISH.md", check, {"photos": bucket}) + " | grep 'can be read'")
    m.until_run("FINISH.md", resume)
    m.sh("mkdir -p backup")
    m.run("FINISH.md", backup)
    for each in m, *others:
        each.sh(f"rm -rf {each.here['/srv/godwit']}/meta.aside-*")
    # Data that moves after the backup calls for another one.
    m.until(f"{m.text('FINISH.md', status, {})} || ({m.text('FINISH.md', backup, {})}-$(date +%N); false)")


def drill(m):
    """Restores the store in D beside it. tests/e2e/catalogue/test_drill.py looks closer."""
    restore, serve, look, resume, take_over = docs.commands["TESTRESTORE.md"][:5]
    m.here["/srv/drill"] = "drill"
    m.sh("godwit catalogue backup --data D --output nightly")
    m.run(OPERATING, restore, {"FILE": "nightly"})
    server = m.host.spawn(["bash", "-c", "exec " + m.text(OPERATING, serve, {})],
                          os.path.join(m.folder, "log-drill"), m.env, m.folder)
    m.until("curl -sf http://127.0.0.1:9400/-/ready")
    assert "remote offsite" in m.run(OPERATING, look, ok=False)
    assert "this is a drill" in m.run(OPERATING, resume)
    m.sh("godwit usage --data drill")
    m.sh("godwit catalogue follow --stop --data drill")
    assert "this is the live store" in m.run(OPERATING, take_over)
    stop(server)


def drill_a_cluster(made, processes, spare):
    """Restores the cluster of the machines @made on @spare, first one server and then all."""
    restore, _, look, resume, _, first, other = docs.commands["TESTRESTORE.md"]
    originals = [f"{m.folder}/srv/godwit" for m in made]
    spare.here = {"/srv/godwit": originals[0], "/srv/drill": "drill", "FILE": "nightly"}
    spare.env.update(AWS_SHARED_CREDENTIALS_FILE="drill/credentials", GODWIT_ENDPOINT="http://127.0.0.1:9400")
    made[0].sh(f"godwit catalogue backup --output {spare.folder}/nightly")
    spare.sh(f"mkdir drill && cp -r {originals[0]}/identity drill")
    assert "only a test, leave the other servers alone" in spare.run(OPERATING, restore)
    servers = [spare.daemon(OPERATING, first)]
    ready(spare, "--ready")
    assert "remote offsite" in spare.run(OPERATING, look, ok=False)
    assert "this is a drill" in spare.run(OPERATING, resume)
    assert row(spare.sh("godwit usage --data drill"), "kept")
    for n, original in enumerate(originals[1:], 2):
        processes[n - 1].stop()  # so that the copy is a snapshot
        spare.sh(f"mkdir drill{n} && cp -r {original}/identity drill{n} && cp -r {original}/drives copy{n}")
        processes[n - 1].go_on()
        servers.append(spare.daemon(OPERATING, other, {
            "02 ": f"0{n} ", "drill2": f"drill{n}",
            "--drive /mnt/copy2/d1 --drive /mnt/copy2/d2": " ".join(f"--drive copy{n}/{i}" for i in range(6))}))
    spare.until("godwit cat s3://kept/ls | cmp - /bin/ls")
    for server in servers:
        stop(server)
