"""The plain text of sealed data, as a file."""
from __future__ import annotations

import io
import operator
import os
from collections.abc import Sequence
from typing import BinaryIO

from .errors import SealError, about
from .identity import FilePath, Identities, Identity, load_identities
from .source import FileSource, Source
from .text import END, Piece, open_text


class PlainFile(io.BufferedIOBase):
    """A binary file that can only be read, by one thread at a time. It owns its source.

    Every byte that it returns is authentic. It reports its end or its size only after it has
    authenticated the last chunk. A read that fails returns nothing, and keeps the position.
    """

    mode = "rb"

    def __init__(self, source: Source, label: str, identities: Sequence[Identity],
                 allow_unsealed: bool) -> None:
        # The attribute is not `name`, which some libraries would open as a local file.
        self._source, self._label = source, label
        self._position, self._piece = 0, Piece(0, b"", False)
        self._size: int | None = None
        try:
            with about(label):
                self._text = open_text(source, identities, allow_unsealed)
        except BaseException:
            self.close()
            raise

    def _piece_at(self, position: int, until: int) -> Piece:
        self._check_open()
        if not self._piece.answers(position):
            try:
                self._piece = self._text.piece(position, until)
            except SealError:
                with about(self._label):  # Entering this for every chunk would cost time.
                    raise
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

    def _end_of(self, size: int | None) -> int:
        self._check_open()
        return END if size is None or size < 0 else min(END, self._position + operator.index(size))

    @property
    def size(self) -> int:
        """The plain size. To learn it, a compressed file is read to its end."""
        if self._size is None:
            self._check_seekable()
            return self._piece_at(END, END).end
        return self._size

    def read(self, size: int | None = -1, /) -> bytes:
        start, end, parts = self._position, self._end_of(size), []
        try:
            while self._position < end and (part := self._take(end, end)):
                parts.append(part)
        except BaseException:
            self._position = start
            raise
        return b"".join(parts)

    def read1(self, size: int = -1, /) -> bytes:
        """Without a size, this assumes that the caller will read on to the end."""
        end = self._end_of(size)
        return self._take(end, end) if self._position < end else b""

    def readline(self, size: int | None = -1, /) -> bytes:
        start, end, parts = self._position, self._end_of(size), []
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
        self._check_seekable()
        if whence not in (io.SEEK_SET, io.SEEK_CUR, io.SEEK_END):
            raise ValueError(f"whence: {whence} is not 0, 1 or 2")
        origin = self.size if whence == io.SEEK_END else self._position if whence == io.SEEK_CUR else 0
        position = origin + operator.index(offset)
        if not 0 <= position < END:
            raise ValueError(f"{self._label}: there is no position {position}")
        self._position = position
        return position

    def tell(self) -> int:
        self._check_open()
        return self._position

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return self._source.size is not None

    def close(self) -> None:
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
