"""Goal: the manual's commands for podman and Kubernetes start a store that keeps its
objects. Method: an ordinary user types them in a virtual machine, which also becomes
the node of a real Kubernetes cluster. A minimal Debian stands in for the base image,
so that no registry is needed. Each test continues where the previous one ended.
"""
import re
import shutil

import pytest

import debian
import kube
from reference import read

DATA = "/var/lib/godwit"
BASE = re.search(r"^FROM (\S+)", read("packaging/container/Containerfile"), re.M)[1]
CLIENT = f"env AWS_SHARED_CREDENTIALS_FILE={DATA}/credentials godwit"
needs_kubernetes = pytest.mark.skipif(not all(map(shutil.which, kube.PROGRAMS)),
                                      reason=f"PATH must have {', '.join(kube.PROGRAMS)}")


def test_podman_builds_and_runs_the_image(docs, machine):
    left_out = [f"--exclude=./{folder}/*" for folder in (
        "dev", "usr/share/doc", "usr/share/locale", "usr/share/man", "var/lib/apt/lists")]
    machine.receive(debian.minimal().root, [*left_out, "."], f"podman import - {BASE}")
    for command in "podman build", "podman run":
        machine.sh(docs.take("CONTAINERS.md", command))
    machine.until("podman healthcheck run godwit")
    machine.sh(docs.take("CONTAINERS.md", "podman exec") + " > credentials")
    machine.sh("sudo apt install ./build/godwit_*.deb", typed="y\n")
    outside = "AWS_SHARED_CREDENTIALS_FILE=credentials godwit"
    machine.sh(f"{outside} mb notes; {outside} cp /etc/os-release s3://notes/first")

    machine.sh("podman stop godwit")
    assert machine.sh("podman inspect -f '{{.State.ExitCode}}' godwit") == "0\n"
    machine.sh("podman rm godwit; " + docs.take("CONTAINERS.md", "podman run"))
    machine.until(f"{outside} cat s3://notes/first | cmp /etc/os-release")
    machine.sh("podman stop godwit")


@pytest.fixture(scope="module")
def node(machine, tmp_path_factory):
    with kube.control_plane(str(tmp_path_factory.mktemp("kubernetes"))) as config:
        kube.start_node(machine, config)
        machine.sh(f"mkdir empty; podman build -t {kube.PAUSE} -f - empty",
                   typed=f'FROM {BASE}\nENTRYPOINT ["sleep", "infinity"]\n')
        machine.sh(f"podman save -m godwit {kube.PAUSE} | sudo ctr -n k8s.io images import -")
        for number in range(4):
            kube.add_volume(machine, f"disk{number}")
        yield machine


def wait_for_three_servers(node):
    node.until("kubectl wait --for jsonpath={.status.readyReplicas}=3 statefulset/godwit")
    node.until(f"kubectl exec godwit-0 -- godwit status --data {DATA}")
    listed = node.sh(f"kubectl exec godwit-0 -- godwit node list --data {DATA}")
    assert sorted(re.findall(r"\b(godwit-\d) ", listed)) == ["godwit-0", "godwit-1", "godwit-2"]


def every_pod_reads_the_object(node):
    for number in range(3):
        node.sh(f"kubectl exec godwit-{number} -- {CLIENT} cat s3://notes/program | "
                "cmp /usr/bin/godwit")


def delete(node, names):
    """kubectl itself would wait for the names to vanish, but the StatefulSet reuses them."""
    old = node.sh(f"kubectl get {names} -o jsonpath={{..metadata.uid}}").split()
    node.sh(f"kubectl delete --wait=false {names}")
    node.until("ids=$(kubectl get pods,pvc -o jsonpath={..metadata.uid}); "
               f"! grep -E '{'|'.join(old)}' <<< $ids")


def put_a_token_into_the_secret(docs, node, pod="godwit-0"):
    node.sh(docs.take("CONTAINERS.md", "kubectl exec").replace("godwit-0", pod))
    node.sh(docs.take("CONTAINERS.md", "kubectl create"))


@needs_kubernetes
def test_three_pods_become_a_cluster(docs, node):
    node.sh(docs.take("CONTAINERS.md", "kubectl apply"))
    node.until("kubectl wait --for condition=Ready pod/godwit-0")
    put_a_token_into_the_secret(docs, node)
    wait_for_three_servers(node)
    node.sh(f"kubectl exec godwit-1 -- {CLIENT} mb notes; "
            f"kubectl exec godwit-1 -- {CLIENT} cp /usr/bin/godwit s3://notes/program")
    every_pod_reads_the_object(node)
    addresses = node.sh("kubectl get endpointslices -l kubernetes.io/service-name=godwit "
                        "-o jsonpath={..addresses[*]}")
    assert len(addresses.split()) == 3


@needs_kubernetes
def test_deleted_pods_return_with_new_addresses_and_need_no_token(node):
    node.sh("kubectl delete secret godwit-token")
    delete(node, "pods -l app=godwit")
    wait_for_three_servers(node)
    every_pod_reads_the_object(node)
    assert node.sh(f"kubectl exec godwit-0 -- stat -c %a {DATA}/master.key") == "600\n"


@needs_kubernetes
def test_the_first_pod_is_replaced_after_its_volume_is_lost(docs, node):
    volume = node.sh("kubectl get pvc/data-godwit-0 -o jsonpath={.spec.volumeName}")
    kube.lose_volume(node, volume)
    delete(node, "pod/godwit-0")
    node.until(f"kubectl exec godwit-1 -- godwit node remove 1 --force --data {DATA}")
    put_a_token_into_the_secret(docs, node, "godwit-1")
    delete(node, "pvc/data-godwit-0 pod/godwit-0")
    wait_for_three_servers(node)
    every_pod_reads_the_object(node)
