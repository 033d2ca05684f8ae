"""A line to a server that cuts, delays and swallows as it is told."""
import contextlib
import socket
import threading


class CutLine:
    """Listens on a port of its own and passes connections on to @port.

    swallow: so many answers are not given back: the line is cut instead, when
             the server has done what it was asked
    cut_after: None, or bytes of a request after which the line is cut
    down: connections are refused at once
    plain: the server does not say that it is a Godwit
    change: None, or a function that each piece of an answer goes through
    open: while this event is cleared, PUT requests wait; waiting counts them
    requests: the first line of each PUT request
    """

    def __init__(self, port):
        self.target = port
        self.swallow = 0
        self.swallowed = 0
        self.cut_after = None
        self.cuts = 0
        self.down = False
        self.plain = False
        self.change = None
        self.hold = None
        self.open = threading.Event()
        self.open.set()
        self.waiting = 0
        self.requests = []
        self.lock = threading.Lock()
        self.clients = set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.acceptor = threading.Thread(target=self.accept, daemon=True)
        self.acceptor.start()

    def close(self):
        """The thread ends first, or it might accept for the next listener that
        gets this descriptor."""
        self.listener.shutdown(socket.SHUT_RDWR)
        self.acceptor.join()
        self.listener.close()

    def lead_to(self, port):
        """From now on nothing passes to the earlier target."""
        with self.lock:
            self.target = port
            for client in self.clients:
                with contextlib.suppress(OSError):
                    client.shutdown(socket.SHUT_RDWR)

    @contextlib.contextmanager
    def holding(self, words):
        """Keeps back the next answer with these words until the block ends, even if the line is led
        elsewhere. Yields an event that is set when that answer has come."""
        came, go = threading.Event(), threading.Event()
        self.hold = words, came, go
        try:
            yield came
        finally:
            self.hold = None
            go.set()

    def wait_if_held(self, data, client):
        with self.lock:
            hold = self.hold
            if hold is None or hold[0] not in data:
                return
            self.hold = None
            self.clients.discard(client)
        _, came, go = hold
        came.set()
        go.wait()

    def accept(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            if self.down:
                client.close()
                continue
            try:
                with self.lock:
                    server = socket.create_connection(("127.0.0.1", self.target))
                    self.clients.add(client)
            except OSError:  # the server was killed
                client.close()
                continue
            for a, b, answers in ((client, server, False),
                                  (server, client, True)):
                threading.Thread(target=self.carry, args=(a, b, answers),
                                 daemon=True).start()

    def is_cut(self, data, passed, answers):
        with self.lock:
            if self.down:
                return True
            if answers and self.swallow > 0 and data.startswith(b"HTTP/1.1 2"):
                self.swallow -= 1
                self.swallowed += 1
                return True
            if (not answers and self.cut_after is not None and
                    passed + len(data) > self.cut_after):
                self.cuts += 1
                return True
        return False

    def carry(self, a, b, answers):
        passed = 0
        try:
            while data := a.recv(65536):
                if self.is_cut(data, passed, answers):
                    break
                passed += len(data)
                if answers:
                    self.wait_if_held(data, b)
                if answers and self.plain:
                    data = data.replace(b"x-godwit-s", b"x-hidden-s")
                    data = data.replace(b"Server: Godwit", b"Server: Hidden")
                if answers and self.change is not None:
                    data = self.change(data)
                if data.startswith(b"PUT"):
                    self.requests.append(data.partition(b"\r")[0])
                if data.startswith(b"PUT") and not self.open.is_set():
                    self.waiting += 1
                    self.open.wait()
                b.sendall(data)
        except OSError:
            pass
        with self.lock:
            self.clients.discard(a)
        for sock in (a, b):
            try:
                sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
