"""Goal: the manual's commands for podman, Compose, Helm and Kubernetes start a store that
keeps its objects. Method: an ordinary user runs the images in a virtual machine, where
Docker's Compose talks to podman. A real Kubernetes cluster runs in a container.
Each test continues where the previous one ended.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess

import pytest
import yaml

import debian
import images
import kube
from model import peers
from rig import minio_setups
from rig.documented import ROOT
from reference import read
from rig.util import eventually

PAGES = ("CONTAINERS.md", "KUBERNETES.md")
DATA = "/var/lib/godwit"
CLIENT = f"env AWS_SHARED_CREDENTIALS_FILE={DATA}/credentials godwit"
CHART = "packaging/helm/godwit"
needs_compose = pytest.mark.skipif(not shutil.which("docker-compose"),
                                   reason="PATH must have docker-compose")


# ---- the images ----

@pytest.fixture(scope="module")
def built(docs):
    images.remove_old_layers()
    images.import_base()
    images.sh(docs.take(PAGES, "podman build"))
    images.sh("podman build --format docker -t godwit-edge --target edge .")


@pytest.fixture(scope="module")
def podman(built, machine):
    images.send("godwit godwit-edge", machine, "podman load")
    return machine


def test_the_images_name_their_version_and_commit(podman):
    version = re.search(r"^VERSION := (\S+)", read("Makefile"), re.M)[1]
    is_clone = os.path.isdir(f"{ROOT}/.git")
    commit = images.sh("packaging/commit.sh").strip() if is_clone else "unknown"
    for image in "godwit", "godwit-edge":
        said = podman.sh(f"podman run --rm --network none {image} --version")
        assert version in said and commit in said


@pytest.mark.parametrize("image, library", [("godwit", "libsqlite3-0"), ("godwit-edge", "libmbedtls21")])
def test_an_image_has_a_valid_bill_of_materials(built, tmp_path, image, library):
    bill = tmp_path / "image.spdx.json"
    images.sh(f'cp "$(podman image mount {image})/usr/share/sbom/{image}.spdx.json" {bill}; packaging/sbom_check.sh {bill}')
    assert library in [package["name"] for package in json.loads(bill.read_text())["packages"]]


def test_the_build_command_of_release_0_2_makes_the_same_image(built):
    images.sh("podman build --format docker -t old -f packaging/container/Containerfile .")
    layers = images.sh("podman inspect -f {{.RootFS.Layers}} old godwit; podman rmi old")
    assert layers.splitlines()[0] == layers.splitlines()[1]


def test_the_record_of_the_release_check_is_not_among_the_sources_of_an_image(built):
    stage = images.sh("podman build --format docker --quiet --target build .").split()[-1]
    names = images.sh(f'ls "$(podman image mount {stage})/src/tests"').split()
    assert "release_check.py" in names and "release-check" not in names


def test_podman_runs_the_image(docs, podman):
    podman.sh(docs.take(PAGES, "podman run"))
    podman.until("podman healthcheck run godwit")
    inside = podman.sh("podman exec godwit sh -c 'id -u; ldd /usr/lib/godwit/*'")
    assert inside.startswith("100\n") and "librdkafka" in inside and "not found" not in inside
    podman.sh(docs.take(PAGES, "podman exec") + " > credentials")
    outside = ("podman run --rm -i --network host -v ./credentials:/keys:ro "
               "-e AWS_SHARED_CREDENTIALS_FILE=/keys godwit")
    podman.sh(f"{outside} mb notes; {outside} cp - s3://notes/first < /etc/os-release")

    podman.sh("podman stop godwit")
    assert podman.sh("podman inspect -f '{{.State.ExitCode}}' godwit") == "0\n"
    podman.sh("podman rm godwit; " + docs.take(PAGES, "podman run"))
    podman.until(f"{outside} cat s3://notes/first | cmp /etc/os-release")
    podman.sh("podman stop godwit")


# ---- in MinIO's place ----

@pytest.fixture(scope="module")
def minio_image(docs, built, machine):
    # In another format, podman would compile the programs again.
    images.sh(docs.take("DROPIN.md", "docker build")
              .replace("docker build", "podman build --format docker"))
    images.send(minio_setups.IMAGE, machine, "podman load")
    return machine


@pytest.mark.parametrize("setup", minio_setups.SETUPS, ids=str)
def test_a_setup_for_minio_needs_only_the_images_name(minio_image, setup):
    minio_setups.try_out(setup, minio_setups.Container(
        lambda command: minio_image.sh(f"({command}) 2>&1 && echo ok || echo failed")))


# ---- Compose ----

@pytest.fixture(scope="module")
def compose(podman):
    podman.receive(os.path.dirname(shutil.which("docker-compose")),
                   ["--dereference", "docker-compose"], "sudo tar -xC /usr/local/bin")
    podman.receive(ROOT, ["compose.yaml"])
    podman.write("/usr/local/bin/docker", "#!/bin/sh\nshift\nDOCKER_HOST=unix://$XDG_RUNTIME_DIR/"
                 'podman/podman.sock exec docker-compose "$@"\n', "755")
    # Health checks every ten seconds would take all of an emulated processor.
    podman.sh("systemctl --user set-environment DISABLE_HC_SYSTEMD=true; "
              "systemctl --user start podman.socket")
    return podman


@pytest.fixture
def container_logs(podman):
    """A test that fails leaves its containers, and pytest shows their logs with the failure."""
    yield
    print(podman.sh("uptime; podman ps -aq | xargs -r podman logs --names --tail 60 2>&1"))


@needs_compose
def test_compose_starts_one_server(docs, compose, container_logs):
    compose.sh(docs.take(PAGES, "docker compose up"))
    compose.until(docs.take(PAGES, "docker compose exec") + " | grep aws_secret_access_key")
    compose.until("exec 3<>/dev/tcp/127.0.0.1/9000; printf 'GET /-/ready HTTP/1.0\\r\\n\\r\\n' >&3; "
                  "grep ^ready <&3")
    compose.sh(docs.take(PAGES, "docker compose down"))


@needs_compose
def test_compose_carries_an_object_from_the_device_to_the_cluster(docs, compose, container_logs):
    project = "docker compose -p godwit-cluster"
    up, down = docs.take(PAGES, "docker compose -f"), docs.take(PAGES, f"{project} down")
    arrived = docs.take(PAGES, f"{project} exec server2") + " | cmp sent"
    compose.sh("podman run --rm --network none --entrypoint cat godwit-edge /etc/os-release > sent; test -s sent")
    compose.sh(up)
    compose.until(docs.take(PAGES, f"{project} exec device"))
    compose.until(arrived)
    compose.until(f"{project} exec server3 godwit status | grep 'https://server1:9000'")

    compose.sh(f"{down}; {up}")
    compose.until(f"{project} exec device godwit-edge put /etc/os-release again")
    compose.until(arrived.replace("device/os-release", "device/again"))
    compose.sh(arrived)
    assert not re.search(r"gw[je]1\.", compose.sh(f"{project} logs"))
    compose.sh(down)


@pytest.fixture(scope="module")
def real_minio(built, machine):
    """The peer's program stands in for MinIO's image."""
    program = peers.find("minio") or pytest.skip("PATH must have minio")
    image = "docker.io/minio/minio"
    images.sh(f"mkdir /run/minio; cp -L {program} /run/minio; printf 'FROM {images.BASE}\\n"
              f'COPY minio /usr/bin/\\nENTRYPOINT ["minio"]\\n\' | podman build -t {image} -f - /run/minio')
    images.send(image, machine, "podman load")


FORMER_FILE = """
services:
  minio:
    image: minio/minio
    command: server /data
    environment: [MINIO_ROOT_USER, MINIO_ROOT_PASSWORD]
    ports: ["127.0.0.1:9000:9000"]
    volumes: ["minio-data:/data"]
volumes:
  minio-data:
"""


@needs_compose
def test_compose_leaves_minio(docs, compose, minio_image, real_minio, container_logs):
    in_shop = "cd shop; export MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=change-me; "

    def sh(command):
        return compose.sh(in_shop + command)

    def mc(script, keys="admin:change-me"):
        return ("podman run --rm --network host --entrypoint sh "
                f"-e MC_HOST_s=http://{keys}@127.0.0.1:9000 {minio_setups.IMAGE} -euc '{script}'")

    up, down, log = (docs.take("MOVE.md", f"docker compose {verb}") for verb in ("up", "down", "logs"))
    compose.sh("mkdir shop; cat > shop/compose.yaml", typed=FORMER_FILE)
    sh(up)
    compose.until(mc("mc mb --ignore-existing --with-lock s/shop"))
    compose.sh(mc("mc cp /bin/ls /bin/cat s/shop; mc admin user add s app app-secret; "
                  "mc admin policy attach s readwrite --user app"))
    sh(f"{down}; cp ../packaging/container/from-minio.yaml compose.yaml; {up}")
    assert "the migration is complete" in sh(log)
    assert "This is Godwit" in sh("docker compose logs minio 2>&1")
    compose.until(in_shop + "docker compose logs app | grep ' shop/'")
    compose.sh(mc("mc cat s/shop/ls | cmp - /bin/ls; mc rm --versions --force s/shop/cat", "app:app-secret"))

    sh(f"{down}; {up}")
    assert "nothing is imported or copied" in sh(log)
    assert compose.sh(mc("mc find s/shop", "app:app-secret")).split() == ["s/shop/ls"]

    final = yaml.safe_load(read("packaging/container/from-minio.yaml"))
    del final["services"]["old-minio"], final["services"]["move"], final["services"]["app"]["depends_on"]
    sh(down)
    compose.sh("cat > shop/compose.yaml", typed=yaml.safe_dump(final))
    sh(f"{up}; podman volume rm shop_minio-data")
    compose.until(mc("mc cat s/shop/ls | cmp - /bin/ls", "app:app-secret"))
    sh(f"{down} --volumes")


# ---- Kubernetes ----

@pytest.fixture(scope="module")
def k8s(built):
    if not all(map(shutil.which, kube.PROGRAMS)):
        pytest.skip(f"PATH must have {', '.join(kube.PROGRAMS)}")
    with debian.scratch() as folder, contextlib.closing(kube.Kubernetes(folder)) as cluster:
        cluster.start_control_plane()
        cluster.start_node()
        cluster.sh("head -c 1000000 /dev/urandom > object")
        yield cluster


def wait_for_servers(k8s, count, name="godwit") -> dict[str, dict]:
    """Returns the servers by name, once `status` finds nothing wrong."""
    k8s.until(f"kubectl wait --for jsonpath={{.status.readyReplicas}}={count} statefulset/{name}")
    k8s.until(f"kubectl exec {name}-0 -- godwit status --data {DATA}")
    status = json.loads(k8s.sh(f"kubectl exec {name}-0 -- godwit status --json --data {DATA}"))
    servers = status["cluster"]["servers"]
    assert sorted(server["name"] for server in servers) == [f"{name}-{n}" for n in range(count)]
    return {server["name"]: server for server in servers}


def put_the_object(k8s, name="godwit", client="godwit"):
    """It is encrypted, so that nobody can read it without the root key."""
    inside = f"kubectl exec -i {name}-1 -- {client}"
    k8s.sh(f"{inside} mb notes; {inside} policy template encrypted notes > policy; "
           f"cat policy | {inside} policy apply /dev/stdin")
    k8s.sh(f"{inside} cp - s3://notes/object < object")


def every_pod_reads_the_object(k8s, count, name="godwit", client="godwit"):
    for number in range(count):
        k8s.sh(f"kubectl exec {name}-{number} -- {client} cat s3://notes/object | cmp object")


def keys(k8s, pod) -> str:
    return k8s.sh(f"kubectl exec {pod} -- cat {DATA}/master.key {DATA}/credentials")


@pytest.fixture(scope="module")
def installed(docs, k8s):
    """Installs the chart and stores the object. Returns the first servers."""
    k8s.add_volumes(3)
    k8s.sh(docs.take(PAGES, "helm install godwit"))
    servers = wait_for_servers(k8s, 3)
    put_the_object(k8s)
    return servers


def test_helm_installs_a_cluster(docs, k8s, installed):
    assert installed["godwit-2"]["endpoint"] == "http://godwit-2.godwit-servers.default.svc:9000"
    k8s.until(docs.take(PAGES, "kubectl exec godwit-0 -- godwit status") + " > status")
    assert "0.0.0.0" not in k8s.sh("cat status")
    every_pod_reads_the_object(k8s, 3)
    assert keys(k8s, "godwit-0") == keys(k8s, "godwit-2")
    k8s.until("kubectl wait --for jsonpath={.status.disruptionsAllowed}=1 pdb/godwit")


def test_the_first_pod_rejoins_after_its_volume_is_lost(docs, k8s, installed):
    old = k8s.uids("pvc/data-godwit-0 pod/godwit-0")
    k8s.add_volumes(1)
    k8s.lose_volume("data-godwit-0")
    k8s.sh(docs.take(PAGES, "kubectl delete"))
    k8s.wait_until_gone(old)
    assert wait_for_servers(k8s, 3)["godwit-0"]["id"] == 4
    every_pod_reads_the_object(k8s, 3)
    assert keys(k8s, "godwit-0") == keys(k8s, "godwit-1")


def test_an_upgrade_restarts_one_server_at_a_time(k8s, installed):
    join_secret = "kubectl get secret/godwit-join -o jsonpath={.data}"
    before, old = (keys(k8s, "godwit-0"), k8s.sh(join_secret)), k8s.uids("pods")
    k8s.sh("ctr -n k8s.io images tag localhost/godwit:latest localhost/godwit:next")
    k8s.sh(f"helm upgrade godwit {CHART} --set image=localhost/godwit:next,minReadySeconds=5")
    counts = []

    def is_done():
        pods = json.loads(k8s.sh("kubectl get pods -o json"))["items"]
        counts.append(sum("deletionTimestamp" not in pod["metadata"] and
                          pod["status"]["phase"] == "Running" for pod in pods))
        return counts[-1] == 3 and not old & {pod["metadata"]["uid"] for pod in pods}

    eventually(is_done, 1800, every=3, what="the upgrade")
    assert min(counts) == 2
    wait_for_servers(k8s, 3)
    every_pod_reads_the_object(k8s, 3)
    assert (keys(k8s, "godwit-0"), k8s.sh(join_secret)) == before


def test_the_store_outlives_helm_uninstall(docs, k8s, installed):
    before, claims, pods = keys(k8s, "godwit-0"), k8s.uids("pvc"), k8s.uids("pods")
    k8s.sh(docs.take(PAGES, "helm uninstall"))
    k8s.wait_until_gone(pods)
    k8s.sh(docs.take(PAGES, "helm install godwit"))
    wait_for_servers(k8s, 3)
    every_pod_reads_the_object(k8s, 3)
    assert (keys(k8s, "godwit-0"), k8s.uids("pvc")) == (before, claims)


def test_a_new_server_joins_and_is_not_dropped_by_mistake(docs, k8s, installed):
    pods = k8s.uids("pods")
    k8s.add_volumes(1)
    k8s.sh(docs.take(PAGES, "helm upgrade"))
    wait_for_servers(k8s, 4)
    every_pod_reads_the_object(k8s, 4)
    # Helm forgets the earlier values only if it is given new ones.
    refused = k8s.attempt(f"helm upgrade godwit {CHART} --set image=localhost/godwit:next")
    assert "4 servers run" in refused.stderr
    assert pods < k8s.uids("pods")
    k8s.sh("helm uninstall godwit")
    k8s.delete("pods,pvc --all")


# What Kubernetes needs to store a ServiceMonitor without the Prometheus operator.
MONITOR_KIND = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
    "metadata": {"name": "servicemonitors.monitoring.coreos.com"},
    "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced",
             "names": {"plural": "servicemonitors", "kind": "ServiceMonitor"},
             "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                 "openAPIV3Schema": {"type": "object",
                                     "x-kubernetes-preserve-unknown-fields": True}}}]}}


def test_helm_uses_existing_secrets_tls_and_a_volume_for_each_drive(docs, k8s):
    k8s.add_volumes(6)
    k8s.sh("kubectl create -f -", typed=json.dumps(MONITOR_KIND))
    secrets = [os.urandom(size).hex() for size in (20, 32)]
    k8s.sh("cat > keys.env",
           typed="accessKeyId=ROOTOFTHETEST\nsecretAccessKey={}\nrootKey={}\n".format(*secrets))
    k8s.sh("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout tls.key -out tls.crt "
           "-addext subjectAltName=DNS:store-0.store-servers; "
           "kubectl create secret tls own --cert tls.crt --key tls.key")
    k8s.sh(docs.take(PAGES, "kubectl create secret generic keys"))
    k8s.sh(docs.take(PAGES, "helm install store") + ",tls.enabled=true,tls.existingSecret=own,"
           "drives.count=1,drives.size=1Gi,options.ec=2+1,serviceMonitor.enabled=true,"
           "ingress.enabled=true,ingress.hosts[0]=s3.example.org,ingress.tlsSecret=own")
    assert wait_for_servers(k8s, 3, "store")["store-0"]["endpoint"].startswith("https://store-0.")
    put_the_object(k8s, "store")
    every_pod_reads_the_object(k8s, 3, "store")
    k8s.sh("kubectl exec store-1 -- godwit ls --endpoint https://store-0.store-servers:9000 "
           "--ca /secrets/tls/tls.crt s3://notes")
    stored = k8s.sh(f"kubectl exec store-1 -- ls {DATA}").split()
    assert "meta" in stored and not {"master.key", "credentials", "drives"} & set(stored)

    monitor = json.loads(k8s.sh("kubectl get servicemonitor/store -o json"))["spec"]
    labels = ",".join(map("=".join, monitor["selector"]["matchLabels"].items()))
    [endpoint] = monitor["endpoints"]
    assert k8s.sh(f"kubectl get services -l {labels} -o name") == "service/store-servers\n"
    assert (endpoint["scheme"], endpoint["port"]) == ("https", "s3")
    assert k8s.sh("kubectl get ingress/store -o jsonpath={..service.name}") == "store"

    shown = k8s.sh("kubectl get pods,configmaps -o yaml; kubectl logs store-0; kubectl logs store-1")
    secrets.append(k8s.sh("kubectl get secret/store-join -o jsonpath={.data.joinSecret} | base64 -d"))
    assert not any(secret in shown for secret in secrets)
    refused = k8s.attempt(f"helm upgrade store {CHART} --reuse-values --set existingSecrets.rootKey=")
    assert "the servers need the secret keys" in refused.stderr
    k8s.sh("helm uninstall store; kubectl get secret/keys")
    k8s.delete("pods,pvc --all")


@pytest.mark.skipif(not shutil.which("helm"), reason="PATH must have helm")
@pytest.mark.parametrize("value, message", [
    ("replicas=2", "replicas"), ("replica=5", "replica"), ("storage.size=100GB", "size"),
    ("drives.count=1", "needs six drives"), ("tls.existingSecret=own", "require tls.enabled"),
    ("ingress.enabled=true", "ingress.hosts"), ("options.join=a:1", "the chart controls"),
    ("shrinkTo=4", "must equal replicas"), ("options.memroy=1GiB", "no such option"),
    ("options.memory=256Mi", "as 256MiB")])
def test_helm_names_a_wrong_value(value, message):
    done = subprocess.run(["helm", "template", "godwit", f"{ROOT}/{CHART}", "--set", value],
                          capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode != 0 and message in done.stderr


# ---- Kubernetes without Helm ----

def put_a_token_into_the_secret(docs, k8s, pod="godwit-0"):
    k8s.sh(docs.take(PAGES, "kubectl exec godwit-0 -- godwit token").replace("godwit-0", pod))
    k8s.sh(docs.take(PAGES, "kubectl create secret generic godwit-token"))


def test_three_pods_become_a_cluster(docs, k8s):
    k8s.add_volumes(4)
    k8s.sh(docs.take(PAGES, "kubectl apply"))
    k8s.until("kubectl wait --for condition=Ready pod/godwit-0")
    put_a_token_into_the_secret(docs, k8s)
    wait_for_servers(k8s, 3)
    put_the_object(k8s, client=CLIENT)
    every_pod_reads_the_object(k8s, 3, client=CLIENT)
    addresses = k8s.sh("kubectl get endpointslices -l kubernetes.io/service-name=godwit "
                       "-o jsonpath={..addresses[*]}")
    assert len(addresses.split()) == 3


def test_deleted_pods_return_with_new_addresses_and_need_no_token(k8s):
    k8s.sh("kubectl delete secret godwit-token")
    k8s.delete("pods -l app=godwit")
    wait_for_servers(k8s, 3)
    every_pod_reads_the_object(k8s, 3, client=CLIENT)
    assert k8s.sh(f"kubectl exec godwit-0 -- stat -c %a {DATA}/master.key") == "600\n"


def test_the_first_pod_is_replaced_by_hand_after_its_volume_is_lost(docs, k8s):
    k8s.lose_volume("data-godwit-0")
    k8s.delete("pod/godwit-0")
    k8s.until(f"kubectl exec godwit-1 -- godwit node remove godwit-0 --force --data {DATA}")
    put_a_token_into_the_secret(docs, k8s, "godwit-1")
    k8s.delete("pvc/data-godwit-0 pod/godwit-0")
    wait_for_servers(k8s, 3)
    every_pod_reads_the_object(k8s, 3, client=CLIENT)
