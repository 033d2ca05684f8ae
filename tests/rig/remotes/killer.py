"""A line to a server, which kills a command when the server has carried out a chosen request."""
import contextlib
import re
import socket
import subprocess
import threading

from rig.server import GODWIT, environment

# A request of each step of `godwit move all --frozen`, in their order.
STEPS = (r"space=true", r"import=user", r"import=key", r"^PUT /\w+ ", r"action=start",
         r"action=start.*\n.*migration=.*\nGET /-/moves ", r"action=catch-up", r"^PUT .*\?lifecycle", r"action=cutover",
         r"count=true", r"action=prove", r"/-/moves/proof", r"stage=proved", r"action=end", r"stage=complete")


def run_until(request, server, *arguments, cwd):
    """Runs godwit, and kills it before it learns the answer to the request with which its request lines match."""
    listener = socket.create_server(("127.0.0.1", 0))
    lines = []
    access, secret = server.credentials
    process = subprocess.Popen(
        [GODWIT, *arguments], cwd=cwd, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, env=environment(
            GODWIT_ENDPOINT=f"http://127.0.0.1:{listener.getsockname()[1]}",
            AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret))

    def pass_on(source, target, look):
        with contextlib.suppress(OSError), source:
            while piece := source.recv(1 << 16):
                look(piece)
                target.sendall(piece)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def connect(client):
        upstream, asked = socket.create_connection(("127.0.0.1", server.port)), threading.Event()

        def at_request(piece):
            lines.extend(re.findall(r"^\w+ /\S* HTTP/1.1", piece.decode("latin-1")))
            if re.search(request, "\n".join(lines), re.M):
                asked.set()

        def at_answer(_):
            if asked.is_set():
                process.kill()

        for way in (client, upstream, at_request), (upstream, client, at_answer):
            threading.Thread(target=pass_on, args=way, daemon=True).start()

    def accept():
        with contextlib.suppress(OSError):
            while True:
                connect(listener.accept()[0])

    threading.Thread(target=accept, daemon=True).start()
    try:
        said = process.communicate(timeout=900)[0]
    finally:
        process.kill()
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
    assert process.returncode == -9, f"it ended before a request like {request}:\n{said}"
