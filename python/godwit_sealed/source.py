"""Where stored bytes come from. Nothing here is authenticated yet."""
import io
from abc import ABC, abstractmethod
from typing import BinaryIO

BLOCK_BYTES_MAX = 1 << 20  # what a source holds in memory


class Source(ABC):
    """Stored bytes, of which the block that was fetched last stays in memory."""

    size: int | None = None  # None for a stream, which can only be read forwards
    _block_start = 0
    _block = memoryview(b"")

    @abstractmethod
    def _fetch(self, offset: int, until: int) -> bytes:
        """Returns some of the bytes from `offset` on, and none only at the end."""

    @abstractmethod
    def close(self) -> None:
        """Releases the file or the connection."""

    def read(self, offset: int, length: int, until: int = 0) -> bytes | memoryview:
        """Returns fewer than `length` bytes only at the end. The caller will read on to `until`."""
        end, parts = offset + length, []
        while offset < end:
            if not 0 <= offset - self._block_start < len(self._block):
                if self.size is not None and offset >= self.size:
                    break
                block = self._fetch(offset, max(end, until))
                if not block:
                    break
                self._block_start, self._block = offset, memoryview(block)
            parts.append(self._block[offset - self._block_start:end - self._block_start])
            offset += len(parts[-1])
        return parts[0] if len(parts) == 1 else b"".join(parts)

    def ends_at(self, offset: int) -> bool:
        return not self.read(offset, 1) if self.size is None else offset >= self.size


class FileSource(Source):
    """A file or a stream, from its present position on. It is closed only if it is `owned`."""

    def __init__(self, file: BinaryIO, owned: bool) -> None:
        self._file, self._owned = file, owned
        self._origin = self._position = 0
        if hasattr(file, "seekable") and file.seekable():
            self._origin = file.tell()
            file.seek(0, io.SEEK_END)
            self.size = file.tell() - self._origin

    def _fetch(self, offset: int, until: int) -> bytes:
        if self.size is not None:
            self._file.seek(self._origin + offset)
        elif offset != self._position:
            raise io.UnsupportedOperation("a stream cannot be read again after an error")
        self._position = offset
        end, parts = min(until, offset + BLOCK_BYTES_MAX), []
        while self._position < end and (part := self._file.read(end - self._position)) != b"":
            if not isinstance(part, bytes):
                raise TypeError("the file must be binary, and in blocking mode")
            parts.append(part)
            self._position += len(part)
        return b"".join(parts)

    def close(self) -> None:
        if self._owned:
            self._file.close()
