"""A real Kubernetes cluster with one node, which is a container.

An emulated processor is too slow for the deadlines of four servers. The node runs the control plane,
the kubelet, containerd and CoreDNS, and the operator's shell. There is no kube-proxy, so only
headless services work.
"""
import json
import secrets
import shutil
import subprocess

from container import ADDRESS, Container
from rig.documented import ROOT
from images import PAUSE, send
from rig.util import eventually

PACKAGES = ["containerd", "containernetworking-plugins", "iptables", "e2fsprogs", "openssl"]
PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl",
            "helm", "kubelet", "coredns")
CONFIG = "/root/.kube/config"
# The kubelet insists on opening these. They belong to the host, so it gets ordinary files in their place.
KERNEL_FILES = ("/dev/kmsg /proc/sys/vm/{overcommit_memory,panic_on_oom} "
                "/proc/sys/kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes}")


def kubeconfig(token: str) -> str:
    return json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test",
                      "cluster": {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]})


class Kubernetes(Container):
    def __init__(self, folder: str):
        super().__init__(folder, PACKAGES, list(map(shutil.which, PROGRAMS)))
        self.volumes = 0
        shutil.copytree(f"{ROOT}/packaging", f"{self.root}/root/packaging")

    def start_control_plane(self) -> None:
        token = secrets.token_hex()
        self.write("/root/tokens", f"{token},admin,1,system:masters\n")
        self.write(CONFIG, kubeconfig(token), 0o600)
        self.sh("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout key -out crt")
        self.start("etcd")
        self.start(f"kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address={ADDRESS} "
                   "--tls-cert-file=crt --tls-private-key-file=key --token-auth-file=tokens "
                   "--authorization-mode=RBAC --service-account-issuer=https://localhost "
                   "--service-account-key-file=key --service-account-signing-key-file=key "
                   "--service-cluster-ip-range=10.96.0.0/24 --kubelet-preferred-address-types=InternalIP")
        self.until("kubectl get --raw /readyz")  # Its clients give up after ten seconds.
        client = f"--kubeconfig={CONFIG} --leader-elect=false --secure-port=0"
        self.start(f"kube-controller-manager {client} --root-ca-file=crt")
        self.start(f"kube-scheduler {client}")

    def start_runtime(self) -> None:
        """Starts containerd, and gives it Godwit's image."""
        self.write("/etc/containerd/config.toml", f"""version = 2
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{PAUSE}"
            cni.bin_dir = "/usr/lib/cni"
            restrict_oom_score_adj = true
            """)
        self.write("/etc/cni/net.d/10-pods.conflist", json.dumps({
            "cniVersion": "1.0.0", "name": "pods", "plugins": [{
                "type": "bridge", "bridge": "pods", "isDefaultGateway": True,
                "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}))
        self.start("containerd")
        self.until("ctr version")
        send(f"godwit {PAUSE}", self, "ctr -n k8s.io images import -")

    def start_node(self) -> None:
        self.start_runtime()
        self.sh(f"for path in {KERNEL_FILES}; do own=$(mktemp); echo 0 > $own; mount --bind $own $path; done")
        self.write("/etc/kubelet.json", json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local",
            "resolvConf": "", "makeIPTablesUtilChains": False, "authorization": {"mode": "AlwaysAllow"},
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            # The swap space and the disk are the host's business.
            "failSwapOn": False, "evictionHard": {"nodefs.available": "0%"}, "imageGCHighThresholdPercent": 100}))
        self.write("/etc/Corefile", f""". {{
            bind {ADDRESS}
            kubernetes cluster.local {{
                kubeconfig {CONFIG}
            }}
        }}
        """)
        self.start("coredns -conf /etc/Corefile")
        self.start(f"kubelet --config /etc/kubelet.json --kubeconfig {CONFIG} --node-ip {ADDRESS}")
        self.until("kubectl wait --for condition=Ready node/$HOSTNAME")

    def attempt(self, command: str) -> subprocess.CompletedProcess:
        return subprocess.run(self.argv(command), stdin=subprocess.DEVNULL, text=True,
                              capture_output=True, timeout=600, check=False)

    def until(self, command: str) -> None:
        eventually(lambda: self.attempt(command).returncode == 0, 1200, every=3, what=command)

    def add_volumes(self, count: int) -> None:
        """Offers new ext4 file systems as persistent volumes, as a cloud would."""
        for _ in range(count):
            self.volumes += 1
            name = f"disk{self.volumes}"
            path = f"/volumes/{name}"
            self.sh(f"mkdir -p {path}; mkfs.ext4 -q {path}.img 8G; mount {path}.img {path}")
            self.sh("kubectl create -f -", typed=json.dumps({
                "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
                "spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"],
                         "local": {"path": path},
                         "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
                             {"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}}))

    def lose_volume(self, claim: str) -> None:
        """After this, no new pod can mount the volume."""
        name = self.sh(f"kubectl get pvc/{claim} -o jsonpath={{.spec.volumeName}}")
        self.sh(f"umount -l /volumes/{name}; rmdir /volumes/{name}")

    def uids(self, names: str) -> set[str]:
        return set(self.sh(f"kubectl get {names} -o jsonpath={{..metadata.uid}}").split())

    def wait_until_gone(self, uids: set[str]) -> None:
        """kubectl would wait for the names to vanish, but a StatefulSet reuses them."""
        eventually(lambda: not uids & self.uids("pods,pvc"), 1200, every=3, what="the deletion")

    def delete(self, names: str) -> None:
        old = self.uids(names.removesuffix(" --all"))  # `get` does not know this option
        self.sh(f"kubectl delete --wait=false {names}")
        self.wait_until_gone(old)
