"""Goal: the podman, kubectl and sudo commands of the manual, which no test can
run as printed, name things that exist. Method: their files, names and ports are
compared with packaging/, and what they run inside a container is run here.
"""
import json
import os
import re
import shlex
import subprocess

import yaml

from documented import ROOT, Documents
from server import Server, free_port, run_godwit

docs = Documents()


def read(path: str) -> str:
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def words(start: str) -> list[str]:
    return shlex.split(docs.take("OPERATE.md", start))


def after(command: list[str], word: str) -> str:
    return command[command.index(word) + 1]


def test_the_service_reads_the_file_that_is_edited():
    path = words("sudoedit")[1]
    unit = words("sudo systemctl enable")[-1]
    assert path in read(f"packaging/deb/{unit}/conffiles").split()
    assert f"--config {path}\n" in read(f"packaging/systemd/{unit}.service")


def test_podman_commands_match_the_image():
    build, run, inside = map(words, ("podman build", "podman run", "podman exec"))
    image = read(after(build, "-f"))
    arguments = json.loads(re.search(r"^CMD (.*)", image, re.M)[1])
    data = after(arguments, "--data")
    assert run[-1] == after(build, "-t")
    assert after(run, "-v").split(":")[1] == data
    assert after(run, "-p").split(":")[1] == after(arguments, "--listen").split(":")[1]
    assert inside[2] == after(run, "--name")
    server = Server()
    try:
        shown = subprocess.run([word.replace(data, server.data) for word in inside[3:]],
                               capture_output=True, text=True, timeout=60, check=True)
        assert server.credentials[1] in shown.stdout
    finally:
        server.close()


def test_kubectl_commands_match_the_manifest():
    apply, inside, secret = map(words, ("kubectl apply", "kubectl exec", "kubectl create"))
    [servers] = [document for document in yaml.safe_load_all(read(after(apply, "-f")))
                 if document["kind"] == "StatefulSet"]
    pod = servers["spec"]["template"]["spec"]
    [container] = pod["containers"]
    variables = {entry["name"]: entry.get("value") for entry in container["env"]}
    [volume] = [volume for volume in pod["volumes"] if "secret" in volume]
    [mount] = [mount for mount in container["volumeMounts"] if mount["name"] == volume["name"]]
    assert inside[2] == servers["metadata"]["name"] + "-0"
    assert after(inside, "--data") == variables["DATA"]
    assert after(secret, "generic") == volume["secret"]["secretName"]
    file = after(inside, ">")
    assert f"--from-file={file}" in secret
    assert variables["TOKEN"] == f"{mount['mountPath']}/{file}"
    server = Server(flags=["--cluster", f"127.0.0.1:{free_port()}"])
    try:
        command = inside[inside.index("--") + 2:inside.index("|")]
        made = run_godwit(*[word.replace(variables["DATA"], server.data) for word in command])
        assert made.returncode == 0, made.stderr
        assert made.stdout.splitlines()[-1].startswith("gwj1.")
    finally:
        server.close()
