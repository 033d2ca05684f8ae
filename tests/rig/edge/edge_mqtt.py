"""MQTT brokers for agents: a real one, and a connection that the test scripts."""
import socket
import struct
import subprocess
import weakref

from rig import util
from rig.server import free_port


class Broker:
    """mosquitto, with a folder that outlives it."""

    def __init__(self, folder, *lines):
        self.port = free_port()
        self.conf = folder / "mosquitto.conf"
        self.conf.write_text(
            f"listener {self.port} 127.0.0.1\nallow_anonymous false\n"
            f"password_file {folder}/users\npersistence true\n"
            f"persistence_location {folder}/\nautosave_interval 1\n"
            "max_queued_messages 0\nuser root\n" + "\n".join(lines))
        util.run(util.need("mosquitto_passwd"), "-b", "-c",
                 str(folder / "users"), "edge", "secret")
        self.start()

    def start(self):
        self.process = subprocess.Popen(
            [util.need("mosquitto"), "-c", str(self.conf)],
            stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

        def listens():
            with socket.socket() as s:
                return s.connect_ex(("127.0.0.1", self.port)) == 0
        try:
            util.eventually(listens, every=0.02)
        except AssertionError:
            self.stop()
            raise

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def publish(self, topic, lines, *more):
        """Quality 1: done when the broker has them."""
        subprocess.run([util.need("mosquitto_pub"), "-p", str(self.port), "-u",
                        "edge", "-P", "secret", "-q", "1", "-t", topic, "-l",
                        *more], input="\n".join(lines).encode(), check=True)


class Wire:
    """One connection of a broker, byte by byte. The agent subscribes only in its first one."""

    sessions = weakref.WeakSet()  # listeners

    def __init__(self, listener, subscribes=True):
        self.socket = listener.accept()[0]
        self.socket.settimeout(30)
        assert self.packet()[0] == 0x10
        self.socket.sendall(b"\x20\x02\x01\x00")
        if not subscribes or listener in self.sessions:
            return
        self.sessions.add(listener)
        first, body = self.packet()
        assert first == 0x82 and body[2:] == b"\0\x09sensors/#\x01"
        self.socket.sendall(b"\x90\x03" + body[:2] + b"\x01")

    def exactly(self, n):
        out = b""
        while len(out) < n:
            got = self.socket.recv(n - len(out))
            assert got, "the agent closed the connection"
            out += got
        return out

    def packet(self):
        first, length = self.exactly(2)
        return first, self.exactly(length)

    def publish(self, number, body, again=False, retained=False):
        rest = b"\0\x09sensors/a" + struct.pack(">H", number) + body
        self.socket.sendall(bytes([0x32 | 8 * again | retained, len(rest)]) + rest)

    def acknowledged(self):
        first, body = self.packet()
        assert first == 0x40
        return struct.unpack(">H", body)[0]


def listening():
    """For one broker's connections; who waits for none in vain ends."""
    listener = socket.create_server(("127.0.0.1", 0))
    listener.settimeout(60)
    return listener
