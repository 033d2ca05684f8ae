"""An open object of the store, as one of fsspec's files."""
import io
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from fsspec.caching import BaseCache, MMapCache
from fsspec.spec import AbstractBufferedFile

from .identity import Identity
from .reader import PlainFile
from .store import ObjectSource
from .text import END, Piece

if TYPE_CHECKING:
    from .filesystem import SealedFileSystem


class ObjectFile(PlainFile, AbstractBufferedFile):
    """A PlainFile that can be pickled, and that fsspec's caching file systems can wrap.

    PlainFile does the reading, and fsspec's constructor is not called. That constructor needs the
    size, for which a compressed object must be read whole, and fsspec's reads trust that size.
    """

    _cache: BaseCache | None = None

    def __init__(self, fs: SealedFileSystem, path: str, source: ObjectSource, identities: Sequence[Identity],
                 allow_unsealed: bool, block_size: int | None) -> None:
        self.fs, self.path, self.version_id, self._etag = fs, path, source.version_id, source.etag
        self.blocksize = block_size if isinstance(block_size, int) and block_size > 0 else self.DEFAULT_BLOCK_SIZE
        self.closed = False  # type: ignore[misc]
        PlainFile.__init__(self, source, path, identities, allow_unsealed)

    # fsspec compares files by their `details`, which cost requests, and its `readlines` takes no limit.
    __eq__, __hash__ = object.__eq__, object.__hash__
    readlines = io.IOBase.readlines

    @property
    def loc(self) -> int:
        return self.tell()

    @property
    def details(self) -> dict[str, Any]:
        return self.fs.info(self.path, version_id=self.version_id)

    @property
    def cache(self) -> BaseCache:
        """`blockcache::` sets this. The default is not kept, because a cycle would delay closing."""
        return self._cache or BaseCache(self.blocksize, self._fetch_range, END)

    @cache.setter
    def cache(self, cache: BaseCache | None) -> None:
        if isinstance(cache, MMapCache):
            cache.multi_fetcher = None  # It would open the path anew, and so could mix two versions.
        self._cache = cache

    def _fetch_range(self, start: int, end: int) -> bytes:
        parts = []
        with self._lock:
            while start < end:
                piece = super()._fetch_piece(start, end)
                parts.append(piece.data[start - piece.start:end - piece.start])
                start = end if piece.last else piece.end
        return b"".join(parts)

    def _fetch_piece(self, position: int, until: int) -> Piece:
        cache = self._cache
        if not isinstance(cache, MMapCache):
            return super()._fetch_piece(position, until)
        start = min(position, cache.size)
        end = min(cache.size, start - start % cache.blocksize + cache.blocksize)
        # The cache marks blocks before it fetches them, even one beyond the end. It would later
        # give zeros for a block that has failed, or that is missing when the count seems complete.
        filled = set(cache.blocks)
        try:
            data = cache._fetch(start, end)
            filled = {block for block in cache.blocks if block * cache.blocksize < cache.size}
        finally:
            cache.blocks.intersection_update(filled)
        return Piece(start, bytes(data), end == cache.size)

    def __reduce__(self) -> tuple[Any, ...]:
        """The copy opens the same bytes anew. The keys are the file system's matter."""
        reopen = partial(self.fs._open_object, self.path, self.version_id, self._etag, self.blocksize)
        return reopen, (), {"position": self._position}

    def __setstate__(self, state: dict[str, int]) -> None:
        self._position = state["position"]
