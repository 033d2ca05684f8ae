"""Users of the admin API, such as a customer whose rights name one group of devices."""
import json
import re
from urllib.parse import parse_qsl

from rig import ROOT
from rig.s3.s3http import S3

with open(f"{ROOT}/docs/operate/FLEET.md", encoding="utf-8") as page:
    OF_THE_MANUAL = re.search(r"```json\n(.*?)```", page.read().partition("## Give a customer")[2], re.S)[1]


class User:
    def __init__(self, store, keys):
        self.store, self.keys = store, keys

    def ask(self, line, body=None):
        method, path, query = re.fullmatch(r"(\w+) ([^?]+)\??(.*)", line).groups()
        reply = S3(self.store.host, self.store.port, *self.keys, ca=self.store.tls_ca).request(
            method, path=f"/-/{path}", query=parse_qsl(query), body=b"" if body is None else json.dumps(body).encode())
        text = reply.body.decode()
        return reply.status, text if reply.status == 200 else re.search("<Message>(.*)</Message>", text)[1]

    def __call__(self, line, body=None):
        status, text = self.ask(line, body)
        assert status == 200, (line, text)
        return json.loads(text)

    def names(self, query=""):
        return [d["name"] for d in self(f"GET devices?{query}")["devices"]]


def user(store, tmp_path, name, policy):
    (tmp_path / name).write_text(policy)
    out = store.cli("user", "add", name, "--account", "root", "--policy", str(tmp_path / name), "--json", "--ca", store.tls_ca)
    assert b"applies to none" not in out.stderr + out.stdout
    made = json.loads(out.stdout)
    return User(store, (made["access_key"], made["secret_key"]))
