"""Lists and fetches stored bytes through s3fs. It knows nothing of sealing."""
import asyncio
import errno
import os
import re
import threading
from collections.abc import Iterator
from datetime import datetime
from functools import cache
from typing import Any, NamedTuple

from botocore.exceptions import BotoCoreError, ConnectTimeoutError, EndpointConnectionError
from fsspec.asyn import sync
from s3fs import S3FileSystem
from s3fs.core import S3_RETRYABLE_ERRORS

from .source import BLOCK_BYTES_MAX, Source

_AHEAD_BYTES_MAX = 256 << 20  # what a request asks for beyond the read that causes it
BROKEN: tuple[type[Exception], ...] = (*S3_RETRYABLE_ERRORS, BotoCoreError, OSError)
UNREACHABLE = EndpointConnectionError, ConnectTimeoutError


class Entry(NamedTuple):
    """An object, or a folder, whose key ends in a slash."""

    key: str
    stored_size: int = 0
    modified: datetime | None = None
    etag: str | None = None
    version_id: str | None = None

    @property
    def is_folder(self) -> bool:
        return self.key.endswith("/") and self.stored_size == 0


def _error_code(error: OSError) -> str | None:
    """s3fs keeps the store's answer as the cause of its error."""
    code: str | None = (getattr(error.__cause__, "response", None) or {}).get("Error", {}).get("Code")
    return code


def _naming(bucket: str, key: str, version_id: str | None) -> dict[str, str]:
    return {"Bucket": bucket, "Key": key} | ({"VersionId": version_id} if version_id else {})


def _check_version(answer: Any, version_id: str | None, label: str) -> None:
    """A store without versions may ignore the parameter, and answer with its only object."""
    if version_id and answer.get("VersionId", "null") != version_id:
        raise OSError(errno.EIO, f"the store did not answer with the version {version_id}", label)


@cache
def _loop_of(process: int) -> asyncio.AbstractEventLoop:
    """fsspec's generic functions call a file system from fsspec's own loop, which then cannot serve its requests."""
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, name=f"godwit-{process}", daemon=True).start()
    return loop


class Store:
    """Calls S3's operations directly, because s3fs gives some characters in paths a meaning."""

    def __init__(self, **options: Any) -> None:
        # Each open file may hold a connection, so a limit would let one file wait for another for ever.
        config = {"max_pool_connections": 0, **(options.pop("config_kwargs", None) or {})}
        # A cached one would go on signing with the credentials that it has read first.
        self._s3 = S3FileSystem(config_kwargs=config,
                                **{"loop": _loop_of(os.getpid())} | options | {"skip_instance_cache": True})
        self.loop: asyncio.AbstractEventLoop = self._s3.loop

    def call(self, operation: str, **parameters: Any) -> Any:
        return self._s3.call_s3(operation, **self._s3.req_kw, **parameters)

    def buckets(self) -> list[str]:
        return [bucket["Name"] for bucket in self._s3.call_s3("list_buckets")["Buckets"]]

    def head(self, bucket: str, key: str, version_id: str | None) -> Entry:
        answer = self.call("head_object", **_naming(bucket, key, version_id))
        _check_version(answer, version_id, f"{bucket}/{key}")
        return Entry(key, answer["ContentLength"], answer.get("LastModified"), answer.get("ETag"),
                     answer.get("VersionId"))

    def entries(self, bucket: str, prefix: str, recursive: bool) -> Iterator[Entry]:
        parameters = {"Bucket": bucket, "Prefix": prefix} | ({} if recursive else {"Delimiter": "/"})
        while True:
            page = self.call("list_objects_v2", **parameters)
            for folder in page.get("CommonPrefixes", ()):
                yield Entry(folder["Prefix"])
            for item in page.get("Contents", ()):
                yield Entry(item["Key"], item["Size"], item.get("LastModified"), item.get("ETag"))
            if not page.get("IsTruncated"):
                return
            parameters["ContinuationToken"] = page["NextContinuationToken"]


class ObjectSource(Source):
    """One version of an object, of which `head_bytes` are fetched at once.

    That is the newest version, unless `version_id` names one. If `etag` is given, it must match.

    After a seek, a request asks only for what the read needs. While reads follow each other, a
    request also asks for as much as has been read in a row. Its answer is taken in blocks.
    """

    def __init__(self, store: Store, bucket: str, key: str, label: str, head_bytes: int,
                 version_id: str | None, etag: str | None) -> None:
        self._store, self._label, self.version_id, self.etag = store, label, version_id, etag
        self._parameters = _naming(bucket, key, version_id) | ({"IfMatch": etag} if etag else {})
        self._body: Any = None  # the open answer, with the bytes from _position to _end
        self._position = self._end = self._run_start = 0
        try:
            answer = self._request(0, head_bytes)
        except OSError as error:
            if _error_code(error) != "InvalidRange":
                raise
            self.size = 0  # An empty object has no first byte.
            return
        if etag := answer.get("ETag"):
            self._parameters["IfMatch"] = self.etag = etag
        self._run_start = self._end

    def _request(self, start: int, end: int) -> Any:
        self.close()
        try:
            answer = self._store.call("get_object", Range=f"bytes={start}-{end - 1}", **self._parameters)
        except OSError as error:
            if _error_code(error) == "PreconditionFailed":
                raise OSError(errno.ESTALE, "the object was replaced while it was open", self._label) from error
            raise
        self._body, length = answer["Body"], answer["ContentLength"]
        # HTTP allows a server to answer with the whole object.
        span = re.fullmatch(r"bytes (\d+)-\d+/(\d+)", answer.get("ContentRange", ""))
        first, size = (int(span[1]), int(span[2])) if span else (0, length)
        try:
            _check_version(answer, self.version_id, self._label)
            if first != start or self.size not in (None, size):
                raise OSError(errno.EIO, f"the store did not send the range from byte {start}", self._label)
        except OSError:
            self.close()
            raise
        self.size, self._position, self._end = size, start, start + length
        return answer

    async def _receive(self, length: int) -> bytes:
        """Returns `length` bytes, or those that came before the answer broke off."""
        parts = []
        try:
            while length > 0 and (part := await self._body.read(length)):
                parts.append(part)
                length -= len(part)
        except BROKEN:
            if not parts:
                raise
        return b"".join(parts)

    def _take(self) -> bytes:
        length = min(BLOCK_BYTES_MAX, self._end - self._position)
        try:
            data: bytes = sync(self._store.loop, self._receive, length)
        except BaseException:
            self.close()
            raise
        self._position += len(data)
        if len(data) < length or self._position == self._end:
            self.close()
        return data

    def _fetch(self, offset: int, until: int) -> bytes:
        if offset != self._position:
            self._run_start = offset
        elif self._body is not None:
            try:
                if data := self._take():
                    return data
            except BROKEN:
                pass  # A store hangs up on a reader that pauses. The next request resumes there.
        assert self.size is not None
        ahead = min(offset - self._run_start, _AHEAD_BYTES_MAX)
        self._request(offset, min(max(until, offset + ahead), self.size))
        try:
            if data := self._take():
                return data
        except BROKEN as error:
            raise OSError(errno.EIO, f"the answer broke off at byte {offset}: {error}", self._label) from error
        raise OSError(errno.EIO, f"the answer ended at byte {offset}", self._label)

    def close(self) -> None:
        body, self._body = self._body, None
        if body is not None and not self._store.loop.is_closed():
            self._store.loop.call_soon_threadsafe(body.close)
