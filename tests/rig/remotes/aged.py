"""A relay that makes a Godwit, or those who call it, look like another release."""
import json

from rig.remotes.disguises import Plain, Request


class Aged(Plain):
    """server and caller are the releases that the two sides seem to have. None leaves a side as it is.

    Up to 0.8.0, a server names its release only in /-/status. Every client names it in its User-Agent.
    """

    hidden = ("transfer-encoding", "connection")

    def __init__(self, behind: int, server: str | None = None, caller: str | None = None) -> None:
        self.server, self.caller = server, caller
        self.seen: list[tuple[str, str]] = []
        super().__init__(behind)

    def answer(self, request: Request) -> tuple[int, bytes] | None:
        self.seen.append((request.command, request.path.partition("?")[0]))
        if self.caller:
            request.headers.replace_header("user-agent", f"godwit/{self.caller}")
        return None

    def edit(self, request: Request, headers: dict[str, str], body: bytes) -> bytes:
        if not self.server:
            return body
        headers.pop("x-godwit-release", None)
        if request.path == "/-/status" and body.startswith(b"{"):
            return json.dumps(json.loads(body) | {"version": self.server}).encode()
        return body
