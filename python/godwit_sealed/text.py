"""Turns stored bytes into pieces of plain text.

A text gives the piece that holds a position. For a position at or beyond the end, it gives its
last piece. So whoever learns where a text ends has authenticated its last chunk.
"""
import sys
from collections.abc import Sequence
from compression import zstd
from typing import NamedTuple, Protocol

from . import age, envelope
from .chunks import CHUNK_BYTES, SEALED_CHUNK_BYTES, Chunks
from .errors import DamagedError, NotSealedError
from .identity import Identity
from .source import Source

HEAD_BYTES = age.HEAD_BYTES_MAX  # an envelope's header is shorter
END = sys.maxsize  # a position beyond the end of every text
_WINDOW_LOG_MAX = 23  # the format allows 8 MiB
_PIECE_BYTES_MAX = 256 << 10  # however well a chunk is compressed


class Piece(NamedTuple):
    start: int
    data: bytes
    last: bool

    @property
    def end(self) -> int:
        return self.start + len(self.data)

    def answers(self, position: int) -> bool:
        return self.start <= position and (position < self.end or self.last)


class Text(Protocol):
    def piece(self, position: int, until: int) -> Piece:
        """The caller will read on to `until`, so a source may fetch that much at once."""


class ChunkedText:
    def __init__(self, source: Source, chunks: Chunks) -> None:
        self._source, self._chunks = source, chunks

    def piece(self, position: int, until: int) -> Piece:
        number = position // CHUNK_BYTES
        if self._source.size is not None:
            number = min(number, self._chunks.last_number(self._source.size))
        start = self._chunks.start_of(number)
        sealed = self._source.read(start, SEALED_CHUNK_BYTES, self._chunks.start_of(-(-until // CHUNK_BYTES)))
        last = self._source.ends_at(start + len(sealed))
        return Piece(number * CHUNK_BYTES, self._chunks.open(number, sealed, last), last)


class CompressedText:
    """One zstd frame. Going back means decompressing again from the start."""

    def __init__(self, frame: Text) -> None:
        self._frame = frame
        self._restart()

    def _restart(self) -> None:
        self._decompressor = zstd.ZstdDecompressor(
            options={zstd.DecompressionParameter.window_log_max: _WINDOW_LOG_MAX})
        self._input = self._output = Piece(0, b"", False)

    def _next_input(self, until: int) -> bytes:
        self._input = self._frame.piece(self._input.end, until)
        return self._input.data

    def _advance(self, until: int) -> None:
        data = b""
        if self._decompressor.needs_input:
            if self._input.last:
                raise DamagedError("zstd: the frame is truncated")
            data = self._next_input(until)
        try:
            data = self._decompressor.decompress(data, _PIECE_BYTES_MAX)
        except zstd.ZstdError as error:
            raise DamagedError(f"zstd: {error}") from None
        ended = self._decompressor.eof
        if ended and (self._decompressor.unused_data or (not self._input.last and self._next_input(0))):
            raise DamagedError("zstd: extra bytes follow the frame")
        self._output = Piece(self._output.end, data, ended)

    def piece(self, position: int, until: int) -> Piece:
        if position < self._output.start:
            self._restart()
        try:
            while not self._output.answers(position):
                self._advance(END if until == END else 0)
        except BaseException:
            self._restart()  # Otherwise the next read could skip what this one has consumed.
            raise
        return self._output


class UnsealedText:
    def __init__(self, source: Source) -> None:
        self._source = source

    def piece(self, position: int, until: int) -> Piece:
        if self._source.size is not None:
            position = min(position, self._source.size)
        data = bytes(self._source.read(position, CHUNK_BYTES, until))
        return Piece(position, data, self._source.ends_at(position + len(data)))


def open_text(source: Source, identities: Sequence[Identity], allow_unsealed: bool) -> Text:
    head = bytes(source.read(0, HEAD_BYTES))
    if head.startswith(envelope.MAGIC):
        chunks = envelope.open_header(head, identities)
    elif head.startswith(age.MAGIC):
        chunks = age.open_header(head, identities)
    elif allow_unsealed:
        return UnsealedText(source)
    else:
        raise NotSealedError(
            "it is not sealed. Objects of devices with --seal cluster arrive so. To read it without "
            "authentication, pass allow_unsealed=True, or --allow-unsealed to the command")
    text = ChunkedText(source, chunks)
    return CompressedText(text) if chunks.compressed else text
