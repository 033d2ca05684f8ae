"""Goal: what the chart, the units and the example files say works with the programs.

Method: their settings are applied without Kubernetes or systemd; tests/fresh has those.
"""
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import tempfile

import pytest

from reference import read
from rig import ROOT
from rig.nginx import nginx
from rig.s3.s3http import S3
from rig.server import GODWIT, Server, free_port
from rig.util import MIB, blob

CHART = "packaging/helm/godwit"


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


def test_the_charts_addresses_serve_both_families():
    hosts = dict(re.findall(r"^(listen|cluster) = (.*):", read(f"{CHART}/templates/_helpers.tpl"), re.M))
    port, peers = free_port(), free_port()
    store = Server(port=port, flags=["--listen", f"{hosts['listen']}:{port}", "--cluster",
                                     f"{hosts['cluster']}:{peers}", "--advertise", f"localhost:{peers}"])
    try:
        store.cli("mb", "near")
        store.client().put_bucket_policy(Bucket="near", Policy=json.dumps({"Statement": [{
            "Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::near",
            "Condition": {"StringEquals": {"aws:SourceIp": "127.0.0.1"}}}]}))
        for host, status in [("127.0.0.1", 200), *[("::1", 403)] * has_ipv6()]:
            socket.create_connection((host, peers)).close()
            connection = http.client.HTTPConnection(host, port)
            connection.request("GET", "/near")
            assert connection.getresponse().status == status
            connection.close()
    finally:
        store.close()


@pytest.mark.skipif(not shutil.which("helm"), reason="PATH must have helm")
def test_the_chart_passes_off_as_written():
    made = subprocess.check_output(["helm", "template", "store", f"{ROOT}/{CHART}", "-f", "-"], text=True, input="""
        options: {catalogue-mirror: off, minio-admin: true, bundle: 0}
        service: {ipFamilyPolicy: PreferDualStack}""")
    assert {"catalogue-mirror = off", "minio-admin = on", "bundle = 0",
            "ipFamilyPolicy: PreferDualStack"} <= {line.strip() for line in made.splitlines()}


@pytest.mark.skipif(not shutil.which("helm"), reason="PATH must have helm")
def test_the_chart_suits_openshift_and_ingress_nginx():
    made = subprocess.check_output(["helm", "template", "store", f"{ROOT}/{CHART}", "-f", "-"], text=True, input="""
        arbitraryUser: true
        ingress: {enabled: true, hosts: [s3.example.org], annotations: {mine: kept}}""")
    assert set(json.loads(re.search(r"securityContext: ({.*})", made)[1])) == {
        "runAsNonRoot", "fsGroupChangePolicy", "seccompProfile"}
    assert '"mine":"kept","nginx.ingress.kubernetes.io/proxy-body-size":"0"' in made


def test_the_charts_annotations_let_a_large_body_through_nginx(make_server, tmp_path):
    settings = {"proxy-body-size": "1m", "proxy-request-buffering": "on",  # These are the controller's defaults.
                **dict(re.findall(r'nginx.ingress.kubernetes.io/(.*): "(.*)"', read(f"{CHART}/values.yaml")))}
    store, body = make_server(), blob(8 * MIB)
    with nginx(tmp_path, store, more="proxy_http_version 1.1; client_max_body_size {proxy-body-size}; "
               "proxy_request_buffering {proxy-request-buffering};".format(**settings)) as port:
        front = S3("127.0.0.1", port, *store.credentials)
        front.request("PUT", "large")
        assert front.put("large", "part", body).status == 200
    assert store.raw().get("large", "part").body == body
    assert "buffered to a temporary file" not in (tmp_path / "error.log").read_text()


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_a_server_runs_as_a_user_that_openshift_has_made_up():
    """That user has no name and no home, and reaches root's volume and secret through a group."""
    user = 1000680000
    with tempfile.TemporaryDirectory(dir="/tmp") as pod:
        program, volume, key = shutil.copy(GODWIT, pod), f"{pod}/volume", f"{pod}/rootKey"
        os.mkdir(volume)
        with open(key, "w") as file:
            file.write(os.urandom(32).hex())
        for path, mode in (pod, 0o755), (volume, 0o2775), (key, 0o440):
            os.chown(path, 0, user)
            os.chmod(path, mode)

        class Pod(Server):
            def command(self, *more):
                return ["setpriv", f"--reuid={user}", "--regid=0", f"--groups={user}", "--pdeathsig=keep",
                        program, *super().command(*more)[1:]]

        store = Pod(data=volume, flags=["--master-key", key], env={"HOME": "/"})
        try:
            store.cli("mb", "kept")
            assert store.raw().put("kept", "key", blob(MIB)).status == 200
            store.restart()
            assert store.raw().get("kept", "key").body == blob(MIB)
            assert os.stat(f"{volume}/meta").st_uid == user
        finally:
            store.close()


def test_the_agents_example_command_works_with_the_proc_of_its_unit():
    unit = dict(re.findall(r"^(\w+)=(.*)", read("packaging/systemd/godwit-edge.service"), re.M))
    options = f"hidepid={unit['ProtectProc']}" + ",subset=pid" * (unit.get("ProcSubset") == "pid")
    command = re.search(r"^#command = [^=]+=(.*)", read("packaging/etc/godwit-edge.conf"), re.M)[1]

    def run(line):
        return subprocess.run(["unshare", "--mount", "sh", "-c", f"mount -t proc -o {options} proc /proc && {line}"],
                              capture_output=True, text=True, check=False)
    if run(f"command -v {command}").returncode != 0:
        pytest.skip(f"needs root and {command}")
    assert "load average" in run(command).stdout


def test_the_agent_does_not_wait_for_the_network():
    with open(f"{ROOT}/packaging/systemd/godwit-edge.service") as unit:
        assert not [line for line in unit if line.startswith(("After=", "Wants=", "Requires=")) and "network" in line]


def test_a_bill_of_materials_names_the_release_and_the_source_of_each_package(tmp_path):
    for name in "musl", "mbedtls":
        (tmp_path / name / "debian").mkdir(parents=True)
        (tmp_path / name / "debian/changelog").write_text(f"{name} (1.2-3) unstable; urgency=low\n")
    text = subprocess.check_output([f"{ROOT}/packaging/sbom.sh", "edge", "1", "static", "/usr/bin/gcc",  # Debian's
                                    tmp_path / "musl", tmp_path / "mbedtls"])
    packages = {p["name"]: p for p in json.loads(text)["packages"]}
    assert (packages["debian"]["SPDXID"], packages["debian"]["versionInfo"]) == ("SPDXRef-OperatingSystem", "13")
    for name, release in ("musl", 12), ("mbedtls", 13):
        assert f"distro=debian-{release}&" in packages[name]["externalRefs"][0]["referenceLocator"]
        assert packages[name]["sourceInfo"] == f"built package from: {name} 1.2-3"


@pytest.mark.slow
@pytest.mark.parametrize("words, package, relation", [
    (["installed"], "dpkg", "CONTAINS"), (["depends", "libstdc++6 (>= 12), a | b"], "libstdc++6", "DEPENDS_ON")])
def test_bills_of_materials_pass_the_validator_of_spdx(tmp_path, words, package, relation):
    def is_valid(text):
        (tmp_path / "a.spdx.json").write_text(text)
        return subprocess.call([f"{ROOT}/packaging/sbom_check.sh", tmp_path / "a.spdx.json"]) == 0
    text = subprocess.check_output([f"{ROOT}/packaging/sbom.sh", "godwit", "1.0", *words], text=True)
    assert is_valid(text) and not is_valid(text.replace("SPDXRef-Godwit", "SPDXRef-Other", 1))
    bill = json.loads(text)
    ids = [p["SPDXID"] for p in bill["packages"] if p["name"] == package]
    assert {r["relationshipType"] for r in bill["relationships"] if r["relatedSpdxElement"] in ids} == {relation}
