"""The package's errors. None is an OSError, which many callers take to mean a missing file."""
from collections.abc import Iterator
from contextlib import contextmanager


class SealError(Exception):
    """Something could not be opened."""


class DamagedError(SealError):
    """The data is malformed, or was truncated, extended, changed, reordered or spliced."""


class UnsupportedError(SealError):
    """The data has an unknown version or algorithm, or needs a passphrase."""


class WrongKeyError(SealError):
    """The data or the names are sealed to another key."""


class NotSealedError(SealError):
    """The data is neither an envelope nor an age file."""


class IdentityError(SealError):
    """An identity or a names key is malformed."""


class DownloadError(SealError):
    """Some files were not written. Each of the `args` names one, and gives the reason."""

    def __str__(self) -> str:
        return "\n".join(self.args)


class NamesWarning(UserWarning):
    """A listing may be incomplete, because of names that are sealed with another key."""


@contextmanager
def about(name: str) -> Iterator[None]:
    """Puts `name` before the message of a SealError."""
    try:
        yield
    except SealError as error:
        error.args = (f"{name}: {error}",)
        raise
