"""What an agent and its store say of the agent's sources."""
import json
import os

from rig.util import need

TERMS = "stored", "waiting", "absent", "dropped", "lost"


def account(agent, kind, name=None):
    found, = [each for each in agent.status()["sources"] if each["kind"] == kind and name in (None, each["name"])]
    assert found["seen"] == sum(found[term] for term in TERMS), found
    return found


def terms(agent, kind):
    """The terms of the equation that are not 0."""
    return {term: count for term, count in account(agent, kind).items() if term in TERMS and count}


def flush(device):
    """Returns what the flush has to say."""
    result = device.command("flush")
    assert result.returncode == 0, result.stderr + device.text()
    return result.stderr


def finding(store, name):
    rows = json.loads(store.cli("status", "--ca", store.tls_ca, "--json", check=False).stdout)["findings"]
    return str([row for row in rows if row["name"] == name])


def body_of(device, name):
    """For a device whose objects the cluster opens."""
    return device.store.boto.get_object(Bucket="sensors", Key=device.key(name))["Body"].read()


def records_of(device, source):
    keys = sorted(device.versions(source + "/"), key=lambda key: key.split("-")[-1])
    return [json.loads(line) for key in keys for line in body_of(device, key).splitlines()]


def lines_of(device, source="app"):
    return [record["line"] for record in records_of(device, source)]


def append(log, *lines):
    with open(log, "a") as file:
        file.write("".join(line + "\n" for line in lines))


def record(path, size=100):
    """Puts a complete file into place, and returns its bytes."""
    body = os.urandom(size)
    path.with_name(".new").write_bytes(body)
    path.with_name(".new").rename(path)
    return body


def restart_without_privileges(device):
    """Makes the modes of files count for an agent of root too."""
    if os.geteuid() == 0:
        plain = device.arguments()
        device.arguments = lambda: [need("setpriv"), "--bounding-set=-dac_override,-dac_read_search", *plain]
    device.stop()
    device.start()


def fill_spool(device):
    """For an agent with --max-objects=100."""
    for i in range(100):
        device.give(str(i), b"fills the spool")
