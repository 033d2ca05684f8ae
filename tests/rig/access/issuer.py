"""A provider of OpenID Connect on this machine: it gives tokens, rotates its keys,
hangs, and lies about where its keys are. Its sign-in page
lets a browser in at once, by the authorization code flow with PKCE."""
import base64
import hashlib
import http.server
import json
import secrets
import ssl
import threading
import time
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils


def b64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def number(n, size=None):
    return b64(n.to_bytes(size or (n.bit_length() + 7) // 8, "big"))


class Key:
    """RS256, or ES256."""

    def __init__(self, name, algorithm="RS256"):
        self.name = name
        self.algorithm = algorithm
        self.key = (rsa.generate_private_key(65537, 2048)
                    if algorithm == "RS256"
                    else ec.generate_private_key(ec.SECP256R1()))

    def jwk(self):
        n = self.key.public_key().public_numbers()
        more = ({"kty": "RSA", "n": number(n.n), "e": number(n.e)}
                if self.algorithm == "RS256" else
                {"kty": "EC", "crv": "P-256", "x": number(n.x, 32),
                 "y": number(n.y, 32)})
        return {"kid": self.name, "use": "sig", **more}

    def sign(self, text):
        if self.algorithm == "RS256":
            return self.key.sign(text, padding.PKCS1v15(), hashes.SHA256())
        r, s = utils.decode_dss_signature(
            self.key.sign(text, ec.ECDSA(hashes.SHA256())))
        return r.to_bytes(32, "big") + s.to_bytes(32, "big")


def send(handler, status, document=None, location=None):
    body = json.dumps(document).encode() if document else b""
    try:
        handler.send_response(status)
        if location:
            handler.send_header("Location", location)
        handler.send_header("Content-Length", str(len(body)))
        handler.end_headers()
        handler.wfile.write(body)
    except OSError:  # who asked has gone
        pass


class Issuer:
    def __init__(self, path="/realms/corp", tls=None, algorithm="RS256"):
        """@tls: the name, without .pem and .key, of its certificate's files."""
        self.client = "godwit"
        self.secret = None   # of that client; None: it is public
        self.person = {}     # the claims of who signs in; None: it refuses
        self.heeds_pkce = True
        self.codes = {}      # what each unused code was asked with
        self.discovery = {}  # replaces members of the discovery document
        self.hangs = threading.Event()  # set: it answers
        self.hangs.set()
        self.key_url = None  # where it says that its keys are
        self.redirect = None
        self.asked = []      # paths
        self.key = Key("first", algorithm)
        self.published = [self.key]
        self.servers = []
        self.server = self.listen("127.0.0.1", tls)
        self.address = f"127.0.0.1:{self.server.server_port}{path}"
        self.url = f"{'https' if tls else 'http'}://{self.address}"

    def listen(self, host, tls=None):
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                issuer.asked.append(self.path)
                issuer.hangs.wait()
                issuer.answer(self)

            def do_POST(self):
                issuer.asked.append(self.path)
                issuer.redeem(self)

            def log_message(self, *args):
                pass

        server = http.server.ThreadingHTTPServer((host, 0), Handler)
        server.daemon_threads = True
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(tls + ".pem", tls + ".key")
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.servers.append(server)
        return server

    def spread(self, keys_host, token_host):
        """Moves the keys and the token endpoint to other hosts, as Google has them."""
        self.key_url = f"http://{keys_host}:{self.listen(keys_host).server_port}/keys"
        self.discovery["token_endpoint"] = f"http://{token_host}:{self.listen(token_host).server_port}/token"

    def answer(self, handler):
        url = urlsplit(handler.path)
        if self.redirect:
            send(handler, 302, location=self.redirect)
        elif url.path.endswith("/auth"):
            send(handler, 302, location=self.sign_in(dict(parse_qsl(url.query))))
        elif url.path.endswith("/keys"):
            send(handler, 200, self.key_set())
        else:
            send(handler, 200, {
                "issuer": self.url, "jwks_uri": self.key_url or self.url + "/keys",
                "authorization_endpoint": self.url + "/auth",
                "token_endpoint": self.url + "/token", **self.discovery})

    def key_set(self):
        return {"keys": [k.jwk() for k in self.published]}

    def sign_in(self, asked):
        """Where the browser is sent back to."""
        answer = {"state": asked["state"], "iss": self.url}
        if self.person is None or "openid" not in asked["scope"].split():
            answer["error"] = "access_denied"
        else:
            answer["code"] = secrets.token_urlsafe()
            self.codes[answer["code"]] = asked
        return f"{asked['redirect_uri']}?{urlencode(answer)}"

    def redeem(self, handler):
        form = dict(parse_qsl(handler.rfile.read(
            int(handler.headers["Content-Length"])).decode()))
        basic = self.secret and "Basic " + base64.b64encode(
            f"{self.client}:{quote(self.secret, safe='')}".encode()).decode()
        asked = self.codes.pop(form["code"], None)
        challenge = b64(hashlib.sha256(form["code_verifier"].encode()).digest())
        if basic and "client_id" in form:  # Okta is this strict.
            send(handler, 400, {"error": "invalid_request"})
        elif handler.headers["Authorization"] != basic or not (basic or "client_id" in form):
            send(handler, 401, {"error": "invalid_client"})
        elif (not asked or form["redirect_uri"] != asked["redirect_uri"]
              or self.heeds_pkce and (challenge, "S256") != (
                  asked["code_challenge"], asked["code_challenge_method"])):
            send(handler, 400, {"error": "invalid_grant"})
        else:
            send(handler, 200, {"id_token": self.token(**{
                "aud": asked["client_id"], "nonce": asked["nonce"], **self.person})})

    def rotate(self, algorithm="RS256"):
        """From now on another key signs, and it alone is published."""
        self.key = Key(f"key-{len(self.asked)}-{time.monotonic_ns()}", algorithm)
        self.published = [self.key]

    def token(self, header=None, key=None, **claims):
        """Claims that are None are left out."""
        key = key or self.key
        now = int(time.time())
        claims = {"iss": self.url, "sub": "ann", "aud": "godwit", "iat": now,
                  "exp": now + 300, **claims}
        header = {"alg": key.algorithm, "kid": key.name, "typ": "JWT",
                  **(header or {})}
        text = ".".join(b64(json.dumps(
            {k: v for k, v in part.items() if v is not None}).encode())
            for part in (header, claims))
        return f"{text}.{b64(key.sign(text.encode()))}"

    def stop(self):
        self.hangs.set()
        for server in self.servers:
            server.shutdown()
            server.server_close()
