"""Writes plain files, each of which appears only once it is complete and authentic."""
import os
import stat
import tempfile
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO

from .errors import DownloadError
from .identity import FilePath
from .reader import PlainFile


def copy(plain: PlainFile, output: BinaryIO, progress: Any = None) -> None:
    """`progress` is one of fsspec's callbacks. It learns a compressed file's size only at the end."""
    if progress is not None:
        progress.set_size(None if plain.compressed else plain.size)
    while data := plain.read1():
        output.write(data)
        if progress is not None:
            progress.relative_update(len(data))
    if progress is not None and plain.compressed:
        progress.set_size(plain.size)


class Writer:
    """Writes the files of one download. It never replaces one of the `key_files`."""

    def __init__(self, key_files: Sequence[FilePath], overwrite: bool) -> None:
        self._overwrite = overwrite
        self._kept: dict[tuple[int, int], str] = {}
        for path in map(os.path.expanduser, key_files):
            with suppress(FileNotFoundError):
                self._keep(os.stat(path), "it is an identity file")

    def _keep(self, status: os.stat_result, reason: str) -> None:
        if status.st_ino:  # Some network drives of Windows do not number their files.
            self._kept[status.st_dev, status.st_ino] = reason

    def _check_target(self, target: Path) -> None:
        try:
            status = target.lstat()
        except FileNotFoundError:
            return
        reason = self._kept.get((status.st_dev, status.st_ino))
        if not stat.S_ISREG(status.st_mode):
            reason = "it is not a regular file"
        if reason is None and not self._overwrite:
            reason = "it exists; give --overwrite or overwrite=True"
        if reason is not None:
            raise DownloadError(f"{str(target)!r} is not replaced, because {reason}")

    def write(self, open_plain: Callable[[], PlainFile], target: Path, progress: Any = None) -> None:
        """Only its owner may read the new file."""
        self._check_target(target)
        with open_plain() as plain:
            target.parent.mkdir(parents=True, exist_ok=True)
            descriptor, temporary = tempfile.mkstemp(".godwit-part", ".", target.parent)
            try:
                with open(descriptor, "wb") as output:
                    copy(plain, output, progress)
                    output.flush()
                    os.fsync(descriptor)
                self._check_target(target)
                os.replace(temporary, target)
            except BaseException:
                with suppress(FileNotFoundError):
                    os.unlink(temporary)
                raise
        # A disk may equate further names, as Windows does with its short ones.
        self._keep(target.lstat(), "another object of this download was written to it")
