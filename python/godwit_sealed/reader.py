"""The plain text of sealed data, as a file."""
import io
import operator
import os
import threading
from collections.abc import Sequence
from typing import BinaryIO

from .errors import SealError, about
from .identity import FilePath, Identities, Identity, load_identities
from .source import FileSource, Source
from .text import END, CompressedText, Piece, open_text


def _is_native_thread() -> bool:
    """Returns true if a library has started this thread without Python's module `threading`."""
    return isinstance(threading.current_thread(), threading._DummyThread)


class PlainFile(io.BufferedIOBase):
    """A binary file that can only be read. It owns its source.

    Every byte that it returns is authentic. It reports its end or its size only after it has
    authenticated the last chunk. A read that fails returns nothing, and keeps the position.

    Threads share the position, and their calls take turns. But DuckDB's native threads each seek
    and then read, without a lock around the pair. So once a native thread has sought, a read
    begins where its own thread has just sought. Python's threads alone never get that rule,
    because a program may hand a file from one of them to another between a seek and a read.
    """

    mode = "rb"

    def __init__(self, source: Source, label: str, identities: Sequence[Identity],
                 allow_unsealed: bool) -> None:
        # The attribute is not `name`, which some libraries would open as a local file.
        self._source, self._label = source, label
        self._position, self._piece = 0, Piece(0, b"", False)
        self._size: int | None = None
        self._lock = threading.RLock()
        self._thread = threading.local()  # Its `sought` is the position of a seek that no read has followed.
        self._has_native_threads = False
        try:
            with about(label):
                self._text = open_text(source, identities, allow_unsealed)
        except BaseException:
            self.close()
            raise

    def _fetch_piece(self, position: int, until: int) -> Piece:
        try:
            return self._text.piece(position, until)
        except SealError:
            with about(self._label):  # Entering this for every chunk would cost time.
                raise

    def _piece_at(self, position: int, until: int) -> Piece:
        self._check_open()
        if not self._piece.answers(position):
            self._piece = self._fetch_piece(position, until)
            if self._piece.last:
                self._size = self._piece.end
        return self._piece

    def _check_open(self) -> None:
        if self.closed:
            raise ValueError(f"{self._label}: the file is closed")

    def _check_seekable(self) -> None:
        self._check_open()
        if not self.seekable():
            raise io.UnsupportedOperation(f"{self._label}: a stream can only be read forwards")

    def _take(self, end: int, until: int) -> bytes:
        """Reads towards `end`, but not beyond one piece."""
        piece = self._piece_at(self._position, until)
        data = piece.data[self._position - piece.start:end - piece.start]
        self._position += len(data)
        return data

    def _resume(self) -> None:
        """Moves to where this thread's call begins."""
        sought = self._thread.__dict__.pop("sought", None)
        if sought is not None and self._has_native_threads:
            self._position = sought

    def _begin_read(self, size: int | None) -> tuple[int, int]:
        """Returns the start and the end of a read."""
        self._check_open()
        length = END if size is None or size < 0 else operator.index(size)
        self._resume()
        return self._position, min(END, self._position + length)

    @property
    def compressed(self) -> bool:
        return isinstance(self._text, CompressedText)

    @property
    def size(self) -> int:
        """The plain size. To learn it, a compressed file is read to its end."""
        with self._lock:
            if self._size is None:
                self._check_seekable()
                return self._piece_at(END, END).end
            return self._size

    def read(self, size: int | None = -1, /) -> bytes:
        with self._lock:
            (start, end), parts = self._begin_read(size), []
            try:
                while self._position < end and (part := self._take(end, end)):
                    parts.append(part)
            except BaseException:
                self._position = start
                raise
        return b"".join(parts)

    def read1(self, size: int = -1, /) -> bytes:
        """Without a size, this assumes that the caller will read on to the end."""
        with self._lock:
            start, end = self._begin_read(size)
            return self._take(end, end) if start < end else b""

    def readline(self, size: int | None = -1, /) -> bytes:
        with self._lock:
            (start, end), parts = self._begin_read(size), []
            try:
                while self._position < end:
                    piece = self._piece_at(self._position, 0)
                    newline = piece.data.find(b"\n", self._position - piece.start)
                    if newline >= 0:
                        end = min(end, piece.start + newline + 1)
                    elif piece.last:
                        end = min(end, piece.end)
                    parts.append(self._take(end, 0))
            except BaseException:
                self._position = start
                raise
        return b"".join(parts)

    def seek(self, offset: int, whence: int = io.SEEK_SET, /) -> int:
        if whence not in (io.SEEK_SET, io.SEEK_CUR, io.SEEK_END):
            raise ValueError(f"whence: {whence} is not 0, 1 or 2")
        with self._lock:
            self._check_seekable()
            if whence == io.SEEK_CUR:
                self._resume()
            origin = self.size if whence == io.SEEK_END else self._position if whence == io.SEEK_CUR else 0
            position = origin + operator.index(offset)
            if not 0 <= position < END:
                raise ValueError(f"{self._label}: there is no position {position}")
            self._position = position
            asks_size = (offset, whence) == (0, io.SEEK_END)  # No read belongs to such a seek.
            self._thread.sought = None if asks_size else position
            self._has_native_threads |= _is_native_thread()
            return position

    def tell(self) -> int:
        """Returns the shared position, from which this thread then reads on."""
        with self._lock:
            self._check_open()
            self._thread.__dict__.pop("sought", None)
            return self._position

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return self._source.size is not None

    def close(self) -> None:
        with self._lock:
            if not self.closed:
                super().close()
                self._source.close()


def open_sealed(file: FilePath | BinaryIO, identity: Identities, *,
                allow_unsealed: bool = False) -> PlainFile:
    """Opens an envelope or an age file, given as a path or as a binary stream.

    `identity` is an identity file, an Identity, or a list of those. The result can seek if `file`
    can. Closing it does not close a stream. With `allow_unsealed`, data that is not sealed is
    returned as it is, without authentication.
    """
    identities = load_identities(identity)
    if isinstance(file, (str, os.PathLike)):
        source, label = FileSource(open(file, "rb"), owned=True), os.fspath(file)
    else:
        source, label = FileSource(file, owned=False), str(getattr(file, "name", "the stream"))
    return PlainFile(source, label, identities, allow_unsealed)
