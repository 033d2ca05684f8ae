"""The objects of a store under their plain names."""
import errno
from collections.abc import Iterator, Sequence
from glob import has_magic
from itertools import islice

from .errors import WrongKeyError
from .names import Names, looks_sealed
from .store import Entry, Store

_SAMPLE_NAMES = 1000  # one page


class Listing:
    """Takes and gives plain keys. It never answers "nothing" if the names key is to blame."""

    def __init__(self, store: Store, names: Names | None, skip_unopened: bool) -> None:
        self._store, self._names, self._skip_unopened = store, names, skip_unopened

    def stored_key(self, key: str) -> str:
        return self._names.seal(key) if self._names else key

    def _plain_key(self, key: str) -> str | None:
        return self._names.open(key) if self._names else key

    def refuse_unopened(self, asked: str, unopened: Sequence[str]) -> None:
        """An answer to `asked` that left out these paths could be incomplete."""
        if unopened and not self._skip_unopened:
            remedy = "the names key does not open them" if self._names else "pass names=, or --names to the command"
            raise WrongKeyError(f"{asked}: some names there are sealed, such as {unopened[0]!r}; {remedy}. "
                                "With skip_unopened=True they are left out")

    def refuse_unmatched(self, pattern: str, paths: Sequence[str]) -> None:
        """Without a names key, `pattern` has taken the sealed ones among `paths` for plain."""
        if self._names is not None or self._skip_unopened:
            return
        for bucket, _, key in (path.partition("/") for path in paths):
            # A plain folder may look sealed, but hardly its objects too.
            first = next(self._store.entries(bucket, key, recursive=True), None) if looks_sealed(key) else None
            if first and looks_sealed(first.key):
                self.refuse_unopened(pattern, [f"{bucket}/{first.key}"])

    def _check_without_key(self, bucket: str, key: str, top: Sequence[str]) -> None:
        folder = key.partition("/")[0]
        if folder not in top and not has_magic(folder):  # A pattern has seen those names itself.
            self.refuse_unmatched(f"{bucket}/{key}", [f"{bucket}/{name}" for name in top])

    def check_names_key(self, bucket: str, key: str) -> None:
        """Called when nothing was found at `key`, which is also the result of a wrong or missing names key."""
        top = (name for entry in self._store.entries(bucket, "", recursive=False)
               if (name := entry.key.rstrip("/")))  # An empty name opens with every key.
        try:
            if self._names is None:
                if not self._skip_unopened:
                    self._check_without_key(bucket, key, list(islice(top, _SAMPLE_NAMES)))
                return
            name = ""
            for name in top:
                if self._names.open(name) is not None:
                    return
        except PermissionError:
            return  # A user of one folder needs the right key to get any answer but a refusal.
        if name:
            raise WrongKeyError(f"{bucket}: the names key opens none of its names. Either they are not "
                                "sealed, or they have another key; resealing does not change it")

    def not_found(self, bucket: str, key: str, version_id: str | None) -> FileNotFoundError:
        self.check_names_key(bucket, key)
        what = f"no version {version_id} of this object" if version_id else "no such object or folder"
        return FileNotFoundError(errno.ENOENT, f"there is {what}", f"{bucket}/{key}")

    def head(self, bucket: str, key: str, version_id: str | None) -> Entry | None:
        try:
            return self._store.head(bucket, self.stored_key(key), version_id)._replace(key=key) if key else None
        except FileNotFoundError:
            return None
        except PermissionError:
            # The user of one folder has no right to an object that is named like that folder.
            if not version_id and self.is_folder(bucket, key):
                return None
            raise

    def is_folder(self, bucket: str, key: str) -> bool:
        """Raises FileNotFoundError if the bucket is missing."""
        first = next(self._store.entries(bucket, self.stored_key(key and key + "/"), recursive=False), None)
        return first is not None or not key

    def below(self, bucket: str, prefix: str, depth: int | None, unopened: list[str]) -> Iterator[Entry]:
        """Yields the entries down to `depth` levels, and adds the names that do not open to `unopened`."""
        for entry in self._store.entries(bucket, self.stored_key(prefix), recursive=depth is None):
            key = self._plain_key(entry.key)
            if key is None or not key.startswith(prefix):
                unopened.append(f"{bucket}/{entry.key}")
                continue
            yield entry._replace(key=key)
            if depth is not None and depth > 1 and entry.is_folder and key != prefix:
                yield from self.below(bucket, key, depth - 1, unopened)
