"""Which failures a store has promised to serve through. Only others excuse a failed request."""
import dataclasses
import enum


class Loss(enum.Enum):
    """What a failure takes away."""
    NOTHING = "a link, a clock or the like, which every shape must bear while it is the only failure"
    DRIVE = "one drive"
    SERVER = "one server"
    STORE = "the whole store"


@dataclasses.dataclass(frozen=True)
class Promise:
    """So many drives may be away, or so many servers."""
    drives: int = 0
    servers: int = 0

    @classmethod
    def of(cls, status: dict) -> "Promise":
        numbers = status["survives"]["keeps_writing"]
        return cls(numbers["drives"], numbers["servers"])

    def includes(self, other: "Promise") -> bool:
        return self.drives >= other.drives and self.servers >= other.servers

    def covers(self, failures: list) -> bool:
        losses = [failure.loss for failure in failures]
        if Loss.STORE in losses:
            return False
        if losses == [Loss.NOTHING] or losses.count(Loss.DRIVE) == len(losses) <= self.drives:
            return True
        return Loss.NOTHING not in losses and len({failure.server for failure in failures}) <= self.servers
