"""The package's errors. Bad data is never an OSError, which many callers take to mean a missing file."""
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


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


class _CausedDownloadError(DownloadError):
    kind: type[Exception]
    errno: int | None

    def __init__(self) -> None:  # With this, OSError leaves the arguments alone.
        super().__init__()

    def __reduce__(self) -> tuple[Any, ...]:
        return download_error, (self.kind, self.errno, *self.args)


def download_error(kind: type[Exception], errno: int | None, *lines: str) -> DownloadError:
    """The result is also a `kind`, so that `except PermissionError` catches a denied download."""
    if issubclass(kind, DownloadError):
        return DownloadError(*lines)
    error: _CausedDownloadError = type("DownloadError", (_CausedDownloadError, kind), {"kind": kind})()
    error.args, error.errno = lines, errno
    return error


class OptionWarning(UserWarning):
    """An option was given that has no effect here."""


@contextmanager
def about(name: str) -> Iterator[None]:
    """Puts `name` before the message of a SealError."""
    try:
        yield
    except SealError as error:
        error.args = (f"{name}: {error}",)
        raise
