"""A download of many objects, which goes on after the failure of any of them."""
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from fsspec.callbacks import Callback, NoOpCallback

from . import local_names
from .download import Writer
from .errors import DownloadError, SealError, download_error
from .reader import PlainFile
from .store import BROKEN, UNREACHABLE

_FAILURES: tuple[type[Exception], ...] = (SealError, *BROKEN)


def watched(callback: Callback | None) -> Callback | None:
    """Progress costs a request for the size, which is saved if nobody watches."""
    return None if isinstance(callback, NoOpCallback) else callback


class Batch:
    """Collects the failures, and raises them in `finish`. Only an unreachable store ends it early."""

    def __init__(self, writer: Writer, open_plain: Callable[[str], PlainFile], callback: Callback | None) -> None:
        self._writer, self._open_plain, self._callback = writer, open_plain, Callback.as_callback(callback)
        self._lines: list[str] = []
        self._causes: list[tuple[type[Exception], int | None]] = []
        self.unopened: list[str] = []  # Listings add the names that the names key does not open.

    @contextmanager
    def attempt(self, path: str) -> Iterator[None]:
        try:
            yield
        except UNREACHABLE:
            raise  # Each further object would wait for its retries in vain.
        except _FAILURES as error:
            self._lines.append(str(error) if isinstance(error, SealError) else f"{path}: {error}")
            self._causes.append((type(error), getattr(error, "errno", None)))

    def _write(self, path: str, target: Path) -> None:
        with self._callback.branched(path, str(target)) as progress:
            self._writer.write(partial(self._open_plain, path), target, watched(progress))

    def write_to(self, files: Sequence[tuple[str, Path]]) -> None:
        """Writes each object to the file that the caller has chosen for it."""
        self._callback.set_size(len(files))
        for path, target in self._callback.wrap(files):
            with self.attempt(path):
                self._write(path, target)

    def write_into(self, folder: Path, files: Sequence[tuple[str, str]]) -> None:
        """Writes each object under its relative name, which the store has chosen."""
        root = folder.resolve()
        faults = local_names.faults([name for _, name in files], sys.platform)
        self._callback.set_size(len(files))
        for path, name in self._callback.wrap(files):
            with self.attempt(path):
                if name in faults:
                    raise DownloadError(f"{name!r}: {faults[name]}")
                target = root.joinpath(*name.split("/"))
                if not target.parent.resolve().is_relative_to(root):
                    raise DownloadError(f"{name!r}: a link leads out of the folder")
                self._write(path, target)

    def finish(self) -> None:
        lines = [f"{name!r}: the names key does not open this name" for name in self.unopened] + self._lines
        if not lines:
            return
        causes = (cause for base in (OSError, SealError) for cause in self._causes if issubclass(cause[0], base))
        raise download_error(*next(causes, (DownloadError, None)), *lines)
