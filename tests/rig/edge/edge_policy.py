"""Gives a device a policy, and checks what the device then refuses."""
import json
import os
import time


def edge(store, *arguments, given=None):
    path = None
    if given is not None:
        path = os.path.join(store.data, "given.json")
        with open(path, "w", encoding="utf-8") as f:
            f.write(given if isinstance(given, str) else json.dumps(given))
        arguments = (*arguments, "--set", path)
    return store.cli("edge", "policy", *arguments, "--ca", store.tls_ca,
                     check=False)


def wait_for(what, seconds=20):
    end = time.monotonic() + seconds
    while not what():
        assert time.monotonic() < end
        time.sleep(0.05)


def give(device, policy):
    """Until the device obeys it."""
    out = edge(device.store, device.name, given=policy)
    assert out.returncode == 0, out.stderr
    version = int(out.stdout.split()[-1])
    device.flush()  # a report comes with it
    wait_for(lambda: device.status()["policy_version"] == version)
    return version


def refused(device, name, body, status, *words, **fields):
    fields = {k.replace("_", "-"): v for k, v in fields.items()}
    got, text, _ = device.ask(
        "PUT", f"/sensors/{device.key(name)}", body, fields)
    assert got == status, text
    for word in words:
        assert word in text.decode()
