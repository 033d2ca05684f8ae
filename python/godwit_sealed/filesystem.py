"""The fsspec file system `godwit://`, which reads a store's sealed objects by their plain names."""
from __future__ import annotations

import errno
import os
import posixpath
import warnings
from collections.abc import Iterator, Sequence
from datetime import datetime
from functools import partial
from glob import has_magic
from pathlib import Path
from typing import Any, NoReturn

from fsspec import AbstractFileSystem
from fsspec.callbacks import DEFAULT_CALLBACK

from .download import Writer, copy
from .errors import DownloadError, NamesWarning, WrongKeyError
from .identity import FilePath, Identities, as_list, load_identities
from .listing import Listing
from .names import Names, NamesKey
from .reader import PlainFile
from .store import Entry, ObjectSource, Store
from .text import HEAD_BYTES

Info = dict[str, Any]


def _folder_info(path: str) -> Info:
    return {"name": path, "type": "directory", "size": 0}


def _info(bucket: str, entry: Entry) -> Info:
    if entry.is_folder:
        return _folder_info(f"{bucket}/{entry.key[:-1]}")
    return {"name": f"{bucket}/{entry.key}", "type": "file", "size": None,
            "stored_size": entry.stored_size, "mtime": entry.modified, "ETag": entry.etag}


class SealedFileSystem(AbstractFileSystem):
    """Reads sealed objects. Paths have the form `godwit://BUCKET/KEY`, or `BUCKET/KEY`.

    identity: an identity file, an Identity, or a list of those.
    names: the key of sealed names, as an identity file, an Identity or 32 bytes.
    allow_unsealed: whether to return objects that are not sealed, without authentication.
    All other options go to s3fs, which also takes the usual AWS settings.

    A listing gives None as a file's "size", unless it is called with `sizes=True`. `info` and
    `size` give the authenticated plain size. Nothing is cached.
    """

    protocol = "godwit"
    cachable = False  # fsspec would keep the keys for ever, and miss a changed identity file.

    def __init__(self, identity: Identities, names: NamesKey | None = None,
                 allow_unsealed: bool = False, **options: Any) -> None:
        super().__init__()
        if not isinstance(allow_unsealed, bool):  # such as "false", from fsspec's variables
            raise TypeError("allow_unsealed: it must be True or False")
        given = as_list(identity)
        self._identities = load_identities(given)
        self._key_files = [os.path.abspath(os.path.expanduser(item)) for item in (*given, names)
                           if isinstance(item, (str, os.PathLike))]
        self._allow_unsealed = allow_unsealed
        self._store = Store(**options)
        self._listing = Listing(self._store, None if names is None else Names(names))

    def _split(self, path: str) -> tuple[str, str]:
        bucket, _, key = self._strip_protocol(path).lstrip("/").partition("/")
        return bucket, key

    # Reading.

    def _open(self, path: str, mode: str = "rb", **kwargs: Any) -> PlainFile:
        if mode != "rb":
            self._refuse()
        bucket, key = self._split(path)
        if not key:
            raise IsADirectoryError(errno.EISDIR, "it is not an object", path)
        try:
            source = ObjectSource(self._store, bucket, self._listing.stored_key(key), path, HEAD_BYTES)
        except FileNotFoundError:
            raise self._listing.not_found(bucket, key) from None
        return PlainFile(source, path, self._identities, self._allow_unsealed)

    def cat_file(self, path: str, start: int | None = None, end: int | None = None, **kwargs: Any) -> bytes:
        """`start` and `end` are those of a slice."""
        with self._open(path) as file:
            start, end = (max(0, file.size + at) if at and at < 0 else at for at in (start, end))
            file.seek(start or 0)
            return file.read(None if end is None else max(0, end - file.tell()))

    # Listing. Unlike those of the base class, these methods hide no error.

    def _lookup(self, path: str) -> Info:
        bucket, key = self._split(path)
        if entry := self._listing.head(bucket, key):
            return _info(bucket, entry)
        if not bucket or self._listing.is_folder(bucket, key):
            return _folder_info(f"{bucket}/{key}" if key else bucket)
        raise self._listing.not_found(bucket, key)

    def _type(self, path: str) -> str | None:
        try:
            return str(self._lookup(path)["type"])
        except FileNotFoundError:
            return None

    def _with_size(self, info: Info) -> Info:
        if info["type"] != "file":
            return info
        with self._open(info["name"]) as file:
            return info | {"size": file.size}

    def _below(self, path: str, depth: int | None, unopened: list[str] | None = None) -> list[Info]:
        """Lists a folder, with itself first, or else the one file. Without `unopened`, it warns."""
        bucket, key = self._split(path)
        if not bucket:
            if depth != 1:
                raise ValueError("path: it must name a bucket")
            return [_folder_info(name) for name in ("", *self._store.buckets())]
        prefix, omitted = key and key + "/", list[str]()
        entries = list(self._listing.below(bucket, prefix, depth, omitted))
        if omitted and not any(entry.key[len(prefix):].strip("/") for entry in entries):
            self._listing.check_names_key(bucket)
            raise WrongKeyError(f"{path}: the names key opens none of its {len(omitted)} names")
        if unopened is not None:
            unopened += omitted
        elif omitted:
            warnings.warn(f"{path}: the listing omits {len(omitted)} names that the names key does not "
                          f"open, such as {omitted[0]!r}", NamesWarning)
        if key and not entries:
            return [self._lookup(path)]
        folders = {entry.key[:at + 1] for entry in entries
                   for at in range(len(prefix), len(entry.key) - 1) if entry.key[at] == "/"}
        found = {entry.key: entry for entry in (*map(Entry, folders), *entries)}
        return [_folder_info(f"{bucket}/{key}" if key else bucket),
                *(_info(bucket, entry) for name, entry in sorted(found.items())
                  if not (name == prefix and entry.is_folder))]

    def ls(self, path: str, detail: bool = False, sizes: bool = False, **kwargs: Any) -> list[Any]:
        found = self._below(path, 1)
        if found[0]["type"] == "directory":
            del found[0]
        return [(self._with_size(info) if sizes else info) if detail else info["name"] for info in found]

    def find(self, path: str, maxdepth: int | None = None, withdirs: bool = False, detail: bool = False,
             sizes: bool = False, unopened: list[str] | None = None, **kwargs: Any) -> Any:
        if maxdepth is not None and maxdepth < 1:
            raise ValueError("maxdepth: it must be at least 1")
        try:
            below = self._below(path, maxdepth, unopened)
        except FileNotFoundError:
            below = []
        # If a file and a folder have the same name, the file stays.
        found = {info["name"]: info for info in below if withdirs and info["type"] == "directory"}
        found |= {info["name"]: info for info in below if info["type"] == "file"}
        if not detail:
            return sorted(found)
        return {name: self._with_size(found[name]) if sizes else found[name] for name in sorted(found)}

    def glob(self, path: str, maxdepth: int | None = None, detail: bool = False, sizes: bool = False,
             **kwargs: Any) -> Any:
        if has_magic(path):
            found = super().glob(path, maxdepth, detail=True, **kwargs)
        else:
            try:
                found = {self._strip_protocol(path): self._lookup(path)}
            except FileNotFoundError:
                found = {}
        if not found and not has_magic(bucket := self._split(path)[0]) and self._type(bucket):
            self._listing.check_names_key(bucket)
        if not detail:
            return list(found)
        return {name: self._with_size(info) if sizes else info for name, info in found.items()}

    def walk(self, path: str, maxdepth: int | None = None, topdown: bool = True,
             on_error: Any = "raise", **kwargs: Any) -> Iterator[Any]:
        """By default, this raises an error instead of omitting a folder that cannot be listed."""
        yield from super().walk(path, maxdepth, topdown, on_error, **kwargs)

    def info(self, path: str, **kwargs: Any) -> Info:
        return self._with_size(self._lookup(path))

    def exists(self, path: str, **kwargs: Any) -> bool:
        return self._type(path) is not None

    def isfile(self, path: str) -> bool:
        return self._type(path) == "file"

    def isdir(self, path: str) -> bool:
        return self._type(path) == "directory"

    def modified(self, path: str) -> datetime:
        """The store's time, which is not authenticated."""
        info = self._lookup(path)
        if info["type"] != "file":
            raise IsADirectoryError(errno.EISDIR, "a folder has no time", path)
        time: datetime = info["mtime"]
        return time

    # Downloading.

    def _write_all(self, files: Sequence[tuple[str, str]], folder: FilePath, unopened: list[str],
                   overwrite: bool) -> None:
        if files:
            self._listing.warn_of_sealed(self._split(files[0][1])[0], (self._split(path)[1] for _, path in files))
        failures = [f"{name!r}: the names key does not open this name" for name in unopened]
        failures += Writer(self._key_files, overwrite).write_all(
            [(name, partial(self._open, path)) for name, path in files], folder)
        if failures:
            raise DownloadError(*failures)

    def download_folder(self, path: str, folder: FilePath, overwrite: bool = False) -> int:
        """Writes the objects below `path`, or that one object, into `folder`, and counts them.

        It writes all that it can, and then raises a DownloadError that names the others.
        """
        unopened: list[str] = []
        below = self._below(path, None, unopened)
        base = below[0]["name"] if below[0]["type"] == "directory" else posixpath.dirname(below[0]["name"])
        files = [(info["name"][len(base) + 1:], info["name"]) for info in below if info["type"] == "file"]
        self._write_all(files, folder, unopened, overwrite)
        return len(files)

    def get_file(self, rpath: str, lpath: Any = None, callback: Any = DEFAULT_CALLBACK,
                 outfile: Any = None, overwrite: bool = True, **kwargs: Any) -> None:
        output = lpath if outfile is None else outfile
        if isinstance(output, (str, os.PathLike)):
            Writer(self._key_files, overwrite).write(partial(self._open, rpath), Path(output))
        else:
            with self._open(rpath) as file:
                copy(file, output)

    def get(self, rpath: str | list[str], lpath: FilePath | list[FilePath], recursive: bool = False,
            callback: Any = DEFAULT_CALLBACK, maxdepth: int | None = None, overwrite: bool = True,
            **kwargs: Any) -> None:
        """Places files as fsspec's `get` does, with the checks of `download_folder`."""
        if isinstance(lpath, list):
            for source, target in zip(rpath, lpath, strict=True):
                self.get_file(source, target, overwrite=overwrite)
            return
        into = os.path.isdir(lpath) or os.fspath(lpath).endswith(("/", os.sep))
        if isinstance(rpath, str) and not into and not has_magic(rpath) and self.isfile(rpath):
            self.get_file(rpath, lpath, overwrite=overwrite)
            return
        files, unopened = list[tuple[str, str]](), list[str]()
        for pattern in [rpath] if isinstance(rpath, str) else rpath:
            matches = self.glob(pattern if has_magic(pattern) else pattern.rstrip("/"), maxdepth,
                                detail=True, unopened=unopened)
            if not matches:
                raise FileNotFoundError(errno.ENOENT, "there is no such object or folder", pattern)
            base = posixpath.dirname(os.path.commonprefix(list(matches)))
            if not has_magic(pattern) and self.isdir(pattern):
                if not recursive:
                    raise IsADirectoryError(errno.EISDIR, "give recursive=True for a folder", pattern)
                if not into or pattern.endswith("/"):
                    base = self._strip_protocol(pattern)
            paths = {name for name, info in matches.items() if info["type"] == "file"}
            for name in matches.keys() - paths if recursive else ():
                paths.update(self.find(name, maxdepth, unopened=unopened))
            files += [(path[len(base) + 1:] if base else path, path) for path in sorted(paths)]
        self._write_all(files, lpath, unopened, overwrite)

    def _refuse(self, *args: Any, **kwargs: Any) -> NoReturn:
        raise PermissionError(errno.EROFS, "godwit:// can only be read")

    mkdir = makedirs = rmdir = rm = rm_file = cp_file = copy = mv = touch = _refuse
    put = put_file = pipe = pipe_file = _refuse
