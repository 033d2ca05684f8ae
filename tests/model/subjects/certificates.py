"""Servers with a certificate of the operator's own."""
from model.rules import need, prepare, step

NEW = "openssl req -x509 -key tls.key -out tls.crt -days 90 -subj /CN=store -addext subjectAltName=IP:127.0.0.1"


@prepare
def use_own_certificate(w, server):
    if not w.servers:
        w.shell.must("openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out tls.key")
        w.shell.must(NEW)
    server.options |= {"tls-cert": "tls.crt", "tls-key": "tls.key"}


@step(weight=0.5)
def renew_certificate(w):
    need(not w.troubles)
    w.shell.must(NEW)
    for server in w.servers:
        server.stop()
        server.start()
