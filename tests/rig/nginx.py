"""nginx as it comes, for tests that have one in front of a store."""
import contextlib
import os
import re
import socket
import subprocess

import pytest

from rig import ROOT, parent_death
from rig.server import environment, free_port
from rig.util import eventually, need

STREAM_MODULE = "/usr/lib/nginx/modules/ngx_stream_module.so"


@contextlib.contextmanager
def nginx(folder, store, listen="", more="", host="$http_host"):
    """Gives its port on 127.0.0.1. @listen: what follows that; @more: what else
    its block "server" has; @host: what the store gets for a Host."""
    port = free_port()
    scheme = "https" if store.tls_ca else "http"
    with running(str(folder), f"""
            client_max_body_size 0;
            upstream store {{ server 127.0.0.1:{store.port};
                              server 127.0.0.1:{store.port}; }}
            server {{
                listen 127.0.0.1:{port} {listen}; {more}
                location / {{ proxy_pass {scheme}://store;
                              proxy_set_header Host {host}; }}
            }}""", port):
        yield port


@contextlib.contextmanager
def balancer(folder, port, servers):
    """Passes TCP from @port to the three ports @servers, with the lines of BALANCER.md."""
    if not os.path.exists(STREAM_MODULE):
        pytest.skip("libnginx-mod-stream is not installed")
    shown = re.search(r"upstream godwit .*\n.*", (ROOT / "docs/operate/BALANCER.md").read_text())[0]
    shown = re.sub(r"10\.0\.0\.(\d):9000", lambda n: f"127.0.0.1:{servers[int(n[1]) - 1]}", shown)
    shown = shown.replace("listen 9000", f"listen 127.0.0.1:{port}")
    with running(str(folder), "", port, f"load_module {STREAM_MODULE}; stream {{ {shown} }}"):
        yield


@contextlib.contextmanager
def running(folder, http, port, top=""):
    """Runs nginx with @http in its block "http" and @top before that, and waits until it answers at @port.
    It is one process, so that none is left if the test is killed."""
    with open(f"{folder}/nginx.conf", "w") as file:
        file.write(f"""
            {top}
            {"user root;" if os.getuid() == 0 else ""}
            daemon off; master_process off; pid {folder}/pid; error_log {folder}/error.log info;
            events {{}}
            http {{
                access_log off;
                client_body_temp_path {folder}/body;
                proxy_temp_path {folder}/proxy;
                fastcgi_temp_path {folder}/fastcgi;
                uwsgi_temp_path {folder}/uwsgi; scgi_temp_path {folder}/scgi;
                {http}
            }}""")
    process = subprocess.Popen(
        [need("nginx"), "-p", folder, "-e", f"{folder}/error.log", "-c",
         f"{folder}/nginx.conf"], env=environment(), stderr=subprocess.DEVNULL,
        preexec_fn=parent_death.with_this_process())

    def answers():
        assert process.poll() is None, open(f"{folder}/error.log").read()
        try:
            socket.create_connection(("127.0.0.1", port), 5).close()
            return True
        except ConnectionRefusedError:
            return False

    try:
        eventually(answers)
        yield
    finally:
        process.terminate()
        process.wait(20)
