"""What the stores have acknowledged, kept outside of them."""
import dataclasses
import enum

BUCKET = "data"
PEOPLE = ("ann", "bob")
KEYS = ("ann/a", "ann/b", "bob/a")
CROWD = "many/"  # is in the keys of which there are so many that checks list them, and do not read each
SMALL_BYTES = 1 << 20
ROOM_BYTES = 64 << 20  # for the larger objects of a history, which the checks read after each step


class Fate(enum.Enum):
    KEPT = "must be served"
    DELETED = "must not be served here, but may have replicas"
    ERASED = "must not be served anywhere"
    OPEN = "may be served or not"


@dataclasses.dataclass(frozen=True)
class Content:
    """Bytes that no other write has, and that a shell can make again."""
    name: str
    size: int
    start: int = 0  # of a part, within the whole

    def __bytes__(self):
        line = self.name.encode() + b"\n"
        skipped = self.start % len(line)
        return (line * (self.size // len(line) + 2))[skipped:skipped + self.size]

    @property
    def command(self):
        skip = f" | tail -c +{self.start + 1}" if self.start else ""
        return f"yes {self.name}{skip} | head -c {self.size}"


@dataclasses.dataclass(eq=False)
class Version:
    key: str
    id: str | None
    content: Content
    person: str | None = None
    fate: Fate = Fate.KEPT
    held: bool = False
    retained: bool = False
    was_deleted: bool = False
    tag: str | None = None
    tiered: bool = False  # its bytes may be at the remote

    @property
    def path(self):
        return f"{BUCKET}/{self.key}"

    @property
    def fingerprint(self):
        """What the version goes by in Endpoint.contents."""
        return bytes(self.content) or self.key.encode()

    @property
    def query(self):
        return {"versionId": self.id} if self.id else {}

    def __str__(self):
        return f"{self.key} ({self.content.name})"


@dataclasses.dataclass
class Erasure:
    number: int
    selector: str
    covers: list
    done: bool = False
    receipt: dict | None = None


@dataclasses.dataclass
class Secret:
    user: str
    keys: tuple
    revoked: bool = False


class Ledger:
    def __init__(self):
        self.versions, self.erasures, self.secrets = [], [], []
        self.rules = set()  # the locks of the bucket's policy
        self.count = 0
        self.room = ROOM_BYTES

    def name(self, stem):
        self.count += 1
        return f"{stem}{self.count:03}"

    def content(self, size):
        return Content(self.name("write"), size)

    def has_room(self, size):
        """Only one version is empty, because the checks tell versions apart by their bytes."""
        sizes = [version.content.size for version in self.versions]
        if size == 0:
            return 0 not in sizes
        return size <= SMALL_BYTES or size + sum(sizes) <= self.room

    def kept(self, key=None):
        return [v for v in self.versions if v.fate is Fate.KEPT and key in (None, v.key)]

    def is_locked(self, version):
        return version.held or version.retained or bool(self.rules)

    def add(self, version):
        if version.id is None:
            self.delete(*self.kept(version.key))
        self.versions.append(version)

    def delete(self, *versions):
        for version in versions:
            version.fate, version.was_deleted = Fate.DELETED, True

    def forget_deletions(self):
        """A store that has missed deletions may bring those versions back."""
        for version in self.versions:
            if version.fate is Fate.DELETED:
                version.fate = Fate.OPEN
