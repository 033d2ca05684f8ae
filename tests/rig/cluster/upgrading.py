"""Servers of a cluster that are replaced by others, while clients behind what a
load balancer does may see no error."""
import select
import threading
from collections.abc import Iterator
from typing import TYPE_CHECKING

from rig.cluster.cluster import ACCESS, SECRET, Member
from rig.cluster.history import Cut, NotSent, Wire
from rig.util import blob

if TYPE_CHECKING:
    from rig.cluster.history import Load
    from rig.s3.s3http import Reply

PRESENT_FORMAT = 15  # the program format of build/godwit (meta/format.c)
# Seconds between two turns of a client. An upgrade is mostly waiting, and clients that never
# pause would take a core for all of it.
PAUSE = 0.05


class Balancer:
    """Sends requests to servers that say they are ready, and asks them again
    ten times a second."""

    def __init__(self, members: list[Member]) -> None:
        self.members = members
        self.ready = dict.fromkeys(members, True)
        self.ending = threading.Event()
        self.done = 0
        self.failed: list[tuple[str, str, str]] = []
        self.threads = [threading.Thread(target=self._look, args=[m],
                                         daemon=True) for m in members]
        self.threads += [threading.Thread(target=self._client, args=[n],
                                          daemon=True) for n in range(4)]

    def __enter__(self) -> Balancer:
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ending.set()
        for thread in self.threads:
            thread.join(60)
            assert not thread.is_alive()

    def saw_no_error(self, least: int = 100) -> int:
        """Returns how many requests were answered."""
        assert self.failed == [], "\n".join(map(str, self.failed))
        assert self.done > least
        return self.done

    def _look(self, member: Member) -> None:
        """A server that answers slowly does not delay the news of another."""
        while not self.ending.wait(0.1):
            self.ready[member] = member.health("ready") == 200

    def _client(self, number: int) -> None:
        wires = {m: Wire(ACCESS, SECRET, 30) for m in self.members}
        turn = 0
        while not self.ending.wait(PAUSE):
            body = blob(5000 + turn, f"{number}/{turn}")
            path = f"/balanced/{number}"
            for method, sent in (("PUT", body), ("GET", b"")):
                reply = self._ask(wires, number + turn, method, path, sent)
                if reply is None or reply.status != 200:
                    self.failed.append((method, path, str(reply)))
                    break
                assert method == "PUT" or reply.body == body
                self.done += 1
            turn += 1
        for wire in wires.values():
            wire.close()

    def _ask(self, wires: dict[Member, Wire], at: int, method: str, path: str,
             body: bytes) -> Reply | None:
        """What was never sent goes to the next server."""
        for member in self._order(at):
            wire = wires[member]
            if wire.sock and select.select([wire.sock], [], [], 0)[0]:
                wire.close()  # the server did, long ago
            try:
                return wire.request(member.address, method, path, body=body)
            except NotSent:
                continue
            except Cut as why:
                self.failed.append((method, str(member), str(why)))
                return None
        return None

    def _order(self, at: int) -> Iterator[Member]:
        """Those that are ready when their turn comes."""
        for i in range(len(self.members)):
            member = self.members[(at + i) % len(self.members)]
            if self.ready[member]:
                yield member


def version_of(member: Member) -> tuple[str, list[int]]:
    """What @member's own answer says, and what all say of the format."""
    said = member.status()
    return said["version"], [s["format"] for s in said["cluster"]["servers"]]


def replace(load: Load, member: Member, program: str) -> None:
    load.wait_acked(200)
    member.stop()
    member.program = program
    member.start()
