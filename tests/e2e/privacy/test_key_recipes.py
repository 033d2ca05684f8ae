"""Goal: the recipes of docs/operate/KEYSERVICE.md work as they are written, and a server notices
when the service loses the key.

Method: real Vault, swtpm and SoftHSM2, each with its state in the test's folder. Only paths and
addresses are replaced. Debian has no Vault; conda-forge has it in the package `vault`.
"""
import pathlib
import re
import subprocess
import textwrap

import pytest

from rig import ROOT
from rig.ports import free_port
from rig.server import environment
from rig.storage.mistakes import alarms
from rig.util import eventually, need, run

MANUAL = (ROOT / "docs/operate/KEYSERVICE.md").read_text()


class Service:
    def __init__(self, folder):
        self.folder, self.process = folder, None
        self.replaced = {"/etc/godwit": str(folder)}
        self.env = {"HOME": str(folder)}
        self.admin_env = {}  # which the server does not get

    def blocks(self, heading):
        section = MANUAL.split(f"# {heading}\n")[1].split("\n#")[0]
        for written, here in self.replaced.items():
            section = section.replace(written, here)
        return [textwrap.dedent(block) for block in re.findall(r"```\w+\n(.*?)```", section, re.S)]

    def sh(self, script, check=True):
        return run("sh", "-ec", script, cwd=self.folder, check=check,
                   env=environment(**self.env, **self.admin_env))

    def start(self, command, probe):
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, cwd=self.folder,
                                        env=environment(**self.env))
        eventually(lambda: self.sh(probe, check=False).returncode == 0, timeout=120)


# Each of these prepares its service, and returns a script that destroys the key there.

def vault(service):
    address = f"127.0.0.1:{free_port()}"
    service.replaced["https://vault.example.org:8200"] = f"http://{address}"
    service.admin_env = {"VAULT_ADDR": f"http://{address}", "VAULT_TOKEN": "admin"}
    service.start([need("vault"), "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=admin",
                   f"-dev-listen-address={address}"], "vault token lookup")
    return ("vault write transit/keys/godwit/config deletion_allowed=true\n"
            "vault delete transit/keys/godwit")


def tpm(service):
    need("tpm2_unseal")
    path = service.folder / "tpm"
    service.replaced["device:/dev/tpmrm0"] = f"swtpm:path={path}"
    service.admin_env = {"TPM2TOOLS_TCTI": f"swtpm:path={path}"}
    service.start([need("swtpm"), "socket", "--tpm2", "--tpmstate", "dir=.",
                   "--server", f"type=unixio,path={path}", "--ctrl", f"type=unixio,path={path}.ctrl",
                   "--flags", "not-need-init,startup-clear"], "tpm2_getrandom --hex 1")
    return "tpm2_evictcontrol -C o -c 0x81000100"


def hsm(service):
    need("softhsm2-util")
    need("pkcs11-tool")
    service.env["SOFTHSM2_CONF"] = str(service.folder / "softhsm.conf")
    service.sh("mkdir tokens; echo directories.tokendir = $PWD/tokens > softhsm.conf\n"
               "echo 271828 > hsm.pin\n"
               "softhsm2-util --init-token --free --label godwit --pin 271828 --so-pin 314159")
    return "softhsm2-util --delete-token --token godwit"


@pytest.fixture
def service(tmp):
    made = Service(pathlib.Path(tmp))
    yield made
    if made.process:
        made.process.kill()
        made.process.wait()


@pytest.mark.parametrize("heading, prepare", [("Vault", vault), ("TPM", tpm), ("HSM", hsm)])
def test_a_store_moves_its_key_to_the_service(make_server, bucket_of, service, heading, prepare):
    destroy = prepare(service)
    s = make_server(env=service.env)
    bucket = bucket_of(s)
    assert s.raw().put(bucket, "k", b"secret", {"x-amz-server-side-encryption": "aws:kms"}).status == 200
    s.stop()

    setup, script = service.blocks(heading)
    [settings] = service.blocks("Keep the root key in Vault, a TPM or an HSM")
    service.sh(f"mv {s.data}/master.key root.key\n{setup}\nrm root.key")
    (service.folder / "print-key").write_text(script)
    (service.folder / "godwit.conf").write_text(settings)
    s.flags += ["--config", str(service.folder / "godwit.conf")]
    assert s.start().raw().get(bucket, "k").body == b"secret"
    assert b"not tested" not in s.cli("catalogue", "rehearse").stdout

    service.sh(destroy)
    assert b"would lack the root key" in s.cli("catalogue", "rehearse", check=False).stderr
    assert "root-key-command" in alarms(s)
    assert s.raw().get(bucket, "k").body == b"secret"
    s.stop()
    assert s.start(wait=False).process.wait(60) == 1
    s.kill9()
