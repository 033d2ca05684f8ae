"""Runs the commands of LIVE.md on one machine, beside a store and a device."""
import json
import re
import textwrap

from rig.manual_steps import docs, ready, secrets, stop

PAGE = "LIVE.md"
READINGS = "godwit readings s3://sensors/ --identity owner.key "


def start_fleet(m):
    m.background("godwit server --data S --listen 127.0.0.1:9443 --tls auto")
    ready(m, "--data S")
    m.env.update(AWS_SHARED_CREDENTIALS_FILE="S/credentials", GODWIT_CA_BUNDLE="S/identity/ca.crt",
                 GODWIT_ENDPOINT="https://127.0.0.1:9443")
    recipient = m.sh("godwit mb s3://sensors && godwit identity add --output owner.key").split()[-1]
    code = m.sh(f"godwit edge enroll pump7 --bucket sensors --gather temp/ --recipient {recipient}").split()[-1]
    m.sh(f"godwit-edge enroll --gateway $GODWIT_ENDPOINT --code {code} --data E")
    m.background("godwit-edge run --data E --listen 127.0.0.1:9080")
    m.until("godwit-edge flush --data E && godwit-edge status --data E | grep 'policy_version  *[1-9]'")


def measure(m, celsius):
    m.sh(f"""curl -fsS -X PUT -d '{{"celsius": {celsius}}}' http://127.0.0.1:9080/sensors/pump7/temp/hall""")


def feed_a_database(m):
    """The database is a curl that records what it is given, and the turns are shorter."""
    docs.take(PAGE, READINGS + "--follow --flatten")
    script = textwrap.dedent(re.search(r"^    url=.*?^    done\n", docs.texts[PAGE], re.M | re.S)[0])
    m.sh("mkdir database")
    m.install("../database/curl", '#!/bin/sh\necho "$@" >> database/calls\ncat >> database/lines\n')
    m.install("feed", "#!/bin/sh\nPATH=$PWD/database:$PATH\n" + script.replace("status 10", "status 3"))
    feeder = m.background("feed")
    m.until("test -f place")
    measure(m, 22.5)
    m.until("grep 'readings,device=pump7,key=temp/hall celsius=22.5 ' database/lines && test ! -s lines")
    assert "http://localhost:8086/write?db=sensors" in m.sh("cat database/calls")
    m.sh("mv owner.key away.key")  # The follower fails without it, which ends the script.
    feeder.popen.wait(60)
    m.sh("mv away.key owner.key")


def follow_live_readings(m):
    start_fleet(m)
    follower = m.background(m.text(PAGE, READINGS + "--follow", {}) + " > followed")
    m.until("godwit-edge status --data E --json | grep '\"followed\": *true'")
    measure(m, 21.5)
    m.until("grep 21.5 followed")
    stop(follower)
    shown = json.loads(re.search(r'^    (\{"time".*)', docs.texts[PAGE], re.M)[1])
    assert json.loads(m.sh("cat followed")).keys() == shown.keys()
    feed_a_database(m)
    assert json.loads(m.run(PAGE, READINGS + "--latest"))["celsius"] == 22.5

    page = m.daemon(PAGE, READINGS + "--serve 9071")
    grafana = re.search(r"^    (http://\S+/query\S+)", docs.texts[PAGE], re.M)[1]
    m.until(f'__from=0 __to=$(date +%s999); curl -fs "{grafana}" | grep 22.5')
    stop(page)
    m.sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost "
         "-keyout key.pem -out chain.pem")
    m.daemon(PAGE, READINGS + "--serve '*:9071'")
    metrics = "curl -s --cacert chain.pem https://localhost:9071/metrics"
    m.until(f"{metrics} | grep 'user name and password'")
    m.until(f"{metrics} --user {':'.join(secrets(m, 'viewer').values())} | grep 'celsius.* 22.5'")
