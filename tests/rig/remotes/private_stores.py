"""Stores with --tls auto, which trust each other only through a remote's CA."""
import json
import os

from rig.server import Server, scratch
from rig.util import eventually


def certificate_flags(folder, root, *chain):
    """Writes the files root, key and chain, and returns the server's two flags for them."""
    for name, content in (("root", root.pem), ("key", chain[0].key_bytes()),
                          ("chain", b"".join(holder.pem for holder in chain))):
        with open(f"{folder}/{name}", "wb") as file:
            os.fchmod(file.fileno(), 0o600)
            file.write(content)
    return f"--tls-cert={folder}/chain", f"--tls-key={folder}/key"


class Private(Server):
    def __init__(self, *flags, env=None):
        data = scratch()
        super().__init__(data, ["--tls", "auto", *flags], env, tls_ca=data + "/identity/ca.crt")
        self.own_data = True
        self.s3 = self.client()

    def run(self, *words, check=True):
        """Runs the command line against this store, and returns all that it printed."""
        done = self.cli(*words, check=check, text=True, env={"GODWIT_CA_BUNDLE": self.tls_ca})
        assert check or done.returncode != 0, done.stdout
        return done.stdout + done.stderr

    def refuses(self, *words):
        return self.run(*words, check=False)

    def ask(self, *words):
        return json.loads(self.run(*words, "--json"))

    def keys(self):
        """The options with which another store's command signs in here."""
        path = os.path.join(self.data, "secret")
        with open(path, "w") as file:
            file.write(self.credentials[1])
        return "--access-key", self.credentials[0], "--secret-file", path

    def as_remote(self, name):
        return "remote", "add", name, "--url", self.endpoint, *self.keys()

    def as_site(self):
        return "site", "join", self.endpoint, *self.keys()

    def trusted(self):
        """The subjects of each remote's CA."""
        return {remote["name"]: [cert["subject"] for cert in remote["ca"]]
                for remote in self.ask("remote", "ls")["remotes"]}

    def versioned(self, bucket):
        self.s3.create_bucket(Bucket=bucket)
        self.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})

    def gets(self, bucket, key):
        eventually(lambda: self.raw().get(bucket, key).status == 200, 120, what=f"{bucket}/{key}")

    def change_certificate(self, root, *chain):
        """Restarts with the certificate of the first holder in @chain."""
        self.flags[:2] = certificate_flags(self.data, root, *chain)
        self.tls_ca = self.data + "/root"
        self.restart()
        self.s3 = self.client()


def advice(message, ca_file):
    """The words that an error about a certificate tells its reader to type."""
    words = message.split("CA's file ")[1].split("\n")[0].split()
    assert words[0] == "with" or words[:2] == ["to", "godwit"], message
    return *words[1 if words[0] == "with" else 2:], ca_file
