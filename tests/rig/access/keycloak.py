"""A real Keycloak from the folder $KEYCLOAK, with the realm that docs/operate/SIGNIN.md describes."""
import html
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
from urllib.parse import urlencode

from rig.access.signin import FORM
from rig.server import free_port
from rig.util import eventually

PASSWORD = "a-password"


class Keycloak:
    client, secret = "godwit", "a-client-secret"

    def __init__(self, folder, group_of):
        """@group_of has the group of each user."""
        self.port, self.person, self.log = free_port(), {}, folder / "keycloak.log"
        self.url = f"http://127.0.0.1:{self.port}/realms/corp"
        home = shutil.copytree(os.environ["KEYCLOAK"], folder / "keycloak")
        (home / "data/import").mkdir(parents=True)
        (home / "data/import/corp.json").write_text(json.dumps(self.realm(group_of)))
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                ["sh", home / "bin/kc.sh", "start-dev", "--import-realm", "--http-host=127.0.0.1", f"--http-port={self.port}"],
                env={**os.environ, "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1"},
                stdout=log, stderr=log, start_new_session=True)

    def realm(self, group_of):
        mapper = {"name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper",
                  "config": {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"}}
        return {
            "realm": "corp", "enabled": True, "groups": [{"name": name} for name in group_of.values()],
            "clients": [{"clientId": self.client, "secret": self.secret, "directAccessGrantsEnabled": True,
                         "redirectUris": ["http://127.0.0.1/-/console"], "protocolMappers": [mapper]}],
            "users": [{"username": name, "firstName": name, "lastName": name, "email": f"{name}@example.org",
                       "enabled": True, "groups": [group], "credentials": [{"type": "password", "value": PASSWORD}]}
                      for name, group in group_of.items()]}

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def has_started(self):
        assert self.process.poll() is None, self.log.read_text()
        return "Listening on" in self.log.read_text()

    def ask(self, url, form=None, cookies=""):
        eventually(self.has_started, timeout=600)
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        connection.request("POST" if form else "GET", url[url.index("/realms"):], form and urlencode(form),
                           {**dict(FORM), "Cookie": cookies})
        reply = connection.getresponse()
        body = reply.read().decode()
        connection.close()
        assert reply.status < 400, body
        return reply.headers, body

    def token(self, user):
        return json.loads(self.ask(f"{self.url}/protocol/openid-connect/token", {
            "grant_type": "password", "scope": "openid", "client_id": self.client, "client_secret": self.secret,
            "username": user, "password": PASSWORD})[1])["id_token"]

    def sign_in(self, asked):
        """Fills in the sign-in page for self.person, and returns where the browser is sent back to."""
        headers, page = self.ask(f"{self.url}/protocol/openid-connect/auth?{urlencode(asked)}")
        cookies = "; ".join(cookie.partition(";")[0] for cookie in headers.get_all("Set-Cookie"))
        action = html.unescape(re.search(r'action="([^"]+)"', page)[1])
        return self.ask(action, {**self.person, "password": PASSWORD}, cookies)[0]["Location"]
