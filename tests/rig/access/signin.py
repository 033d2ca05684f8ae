"""Signing in through STS as MinIO's clients do, and using the session."""
import base64
import hashlib
import shlex
from urllib.parse import parse_qsl, urlencode, urlsplit

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from rig.s3.s3http import S3

from rig.documented import Documents
from rig.setups import REGION

FORM = [("Content-Type", "application/x-www-form-urlencoded")]
PATIENT = ("--timeout", "60s")  # for a machine under load
VERSION = {"Version": "2011-06-15"}


def sts(raw, action, in_query=False, **fields):
    """An action that is not signed."""
    form = urlencode({"Action": action, **VERSION, **fields})
    if in_query:
        return raw.request("POST", path="/", sign=False, raw_query=form)
    return raw.request("POST", path="/", sign=False, headers=FORM,
                       body=form.encode())


def signed_sts(raw, credentials, action):
    request = AWSRequest("POST", f"http://{raw.netloc}/", dict(FORM),
                         urlencode({"Action": action, **VERSION}))
    SigV4Auth(credentials, "sts", REGION).add_auth(request)
    return raw.request("POST", path="/", sign=False, body=request.data.encode(),
                       headers=list(request.headers.items()))


def by_token(raw, token, **more):
    return sts(raw, "AssumeRoleWithWebIdentity", WebIdentityToken=token, **more)


def by_password(raw, user, password=None, **more):
    return sts(raw, "AssumeRoleWithLDAPIdentity", LDAPUsername=user,
               LDAPPassword=f"{user}-password" if password is None else password,
               **more)


def code_for(issuer, verifier):
    """The fields that the console has when the provider sends it back."""
    digest = hashlib.sha256(verifier.encode()).digest()
    back = issuer.sign_in({
        "state": "s", "response_type": "code", "scope": "openid", "client_id": issuer.client,
        "redirect_uri": "http://127.0.0.1/-/console",
        "nonce": hashlib.sha256(f"nonce:{verifier}".encode()).hexdigest(),
        "code_challenge": base64.urlsafe_b64encode(digest).rstrip(b"=").decode(),
        "code_challenge_method": "S256"})
    return {"Code": dict(parse_qsl(urlsplit(back).query))["code"],
            "CodeVerifier": verifier, "RedirectUri": "http://127.0.0.1/-/console"}


def by_console(raw, name, issuer):
    return sts(raw, "AssumeRoleWithAuthorizationCode", ConfigName=name, **code_for(issuer, "v" * 43))


def refusal(reply):
    """The code and the message of an error of STS."""
    assert reply.status >= 400, reply
    return reply.xml.findtext(".//Code"), reply.xml.findtext(".//Message")


class Session:
    """The credentials in a reply of STS."""

    def __init__(self, raw, reply):
        assert reply.status == 200, reply.body
        self.raw = raw
        self.keys = Credentials(*(reply.xml.findtext(f".//{name}") for name in (
            "AccessKeyId", "SecretAccessKey", "SessionToken")))
        self.arn = reply.xml.findtext(".//Arn")
        self.id = reply.xml.findtext(".//AssumedRoleId")

    def request(self, method, path, at=None, **more):
        at = at or self.raw
        return S3(at.host, at.port, self.keys.access_key,
                  self.keys.secret_key).request(
            method, path=path, headers=[("x-amz-security-token", self.keys.token)], **more)

    def may(self):
        """What it may do with the object photos/x, and to the store."""
        asked = {"get": ("GET", "/photos/x"), "put": ("PUT", "/photos/x"),
                 "admin": ("GET", "/-/users")}
        codes = {what: self.request(*how).code for what, how in asked.items()}
        assert set(codes.values()) <= {None, "AccessDenied"}, codes
        return " ".join(what for what in asked if codes[what] is None)

    def has_ended(self, at=None):
        reply = self.request("GET", "/", at)
        assert reply.code in (None, "AccessDenied", "InvalidAccessKeyId"), reply
        return reply.code == "InvalidAccessKeyId"

    def sign_out(self):
        return signed_sts(self.raw, self.keys, "EndSession")


def with_photos(store):
    raw = store.raw()
    assert raw.request("PUT", "photos").status == 200
    assert raw.put("photos", "x", b"x").status == 200
    return store


def failure(store, *arguments):
    """What `godwit provider` says when it fails."""
    done = store.cli("provider", *arguments, check=False)
    assert done.returncode != 0, done.stdout
    return done.stderr.decode()


def run_section(store, heading, url, folder, **files):
    """Runs a section of docs/operate/SIGNIN.md with @url as its provider's, and gives the
    last output. @files are written first; "_" in their names stands for "."."""
    for name, text in files.items():
        (folder / name.replace("_", ".")).write_text(text)
    for command in Documents().section("SIGNIN.md", heading):
        words = [url if "://" in word else word for word in shlex.split(command)]
        done = store.cli(*words[1:], *(PATIENT if "add" in words else ()), cwd=folder)
    return done.stdout.decode()
