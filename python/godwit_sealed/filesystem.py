"""The fsspec file system `godwit://`, which reads a store's sealed objects by their plain names."""
import errno
import os
import posixpath
import warnings
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from functools import partial
from glob import has_magic
from pathlib import Path
from typing import Any, NoReturn

from fsspec import AbstractFileSystem
from fsspec.callbacks import DEFAULT_CALLBACK, Callback

from . import placing
from .batch import Batch, watched
from .download import Writer, copy
from .errors import OptionWarning, WrongKeyError
from .identity import FilePath, Identities, as_list, load_identities
from .listing import Listing
from .names import Names, NamesKey
from .object_file import ObjectFile
from .store import Entry, ObjectSource, Store
from .text import HEAD_BYTES

Info = dict[str, Any]
# These options of s3fs tune its own files and caches, which are not used.
_S3FS_ONLY = ("default_block_size", "default_cache_type", "default_fill_cache", "max_concurrency",
              "use_listings_cache", "listings_expiry_time", "max_paths")


def _warn_of_ignored(options: dict[str, Any]) -> None:
    """An option that is switched off is honoured, and so is `refresh`, because nothing is cached."""
    for name, value in options.items():
        if name != "refresh" and value not in (None, False, "none", {}):
            warnings.warn(f"{name}: godwit:// ignores this option here", OptionWarning, stacklevel=3)


def _local(path: FilePath) -> Path:
    return Path(os.path.expanduser(path))


def _unpickle(cls: type[SealedFileSystem], args: Sequence[Any], options: dict[str, Any],
              key_files: dict[FilePath, str]) -> SealedFileSystem:
    """A worker may have another current folder, or be on another machine with its own identity file."""
    def located(key: Any) -> Any:
        if isinstance(key, (list, tuple, set)):
            return [located(item) for item in key]
        known = isinstance(key, (str, os.PathLike)) and key in key_files
        return key_files[key] if known and os.access(key_files[key], os.R_OK) else key

    keys = {name: located(options[name]) for name in ("identity", "names") if name in options}
    return cls(*map(located, args), **options | keys)


def _folder_info(path: str) -> Info:
    return {"name": path, "type": "directory", "size": 0}


def _info(bucket: str, entry: Entry) -> Info:
    if entry.is_folder:
        return _folder_info(f"{bucket}/{entry.key[:-1]}")
    return {"name": f"{bucket}/{entry.key}", "type": "file", "size": None,
            "stored_size": entry.stored_size, "mtime": entry.modified, "ETag": entry.etag}


class _WithSizes(AbstractFileSystem):
    """A view whose listings have sizes."""

    cachable = False

    def __init__(self, listed: SealedFileSystem) -> None:
        super().__init__()
        self.ls = partial(listed.ls, sizes=True)


class SealedFileSystem(AbstractFileSystem):
    """Reads sealed objects. Paths have the form `godwit://BUCKET/KEY`, or `BUCKET/KEY`.

    identity: an identity file, an Identity, or a list of those.
    names: the key of sealed names, as an identity file, an Identity or 32 bytes.
    allow_unsealed: whether to return objects that are not sealed, without authentication.
    skip_unopened: whether to leave out names that cannot be opened, instead of raising an error.
    All other options go to s3fs, which also takes the usual AWS settings.

    A listing gives None as a file's "size", unless it is called with `sizes=True`. `info` and
    `size` give the authenticated plain size. Nothing is cached.
    """

    protocol = "godwit"
    cachable = False  # fsspec would keep the keys for ever, and miss a changed identity file.

    def __init__(self, identity: Identities, names: NamesKey | None = None,
                 allow_unsealed: bool = False, *, skip_unopened: bool = False, **options: Any) -> None:
        super().__init__()
        for name, value in ("allow_unsealed", allow_unsealed), ("skip_unopened", skip_unopened):
            if not isinstance(value, bool):  # such as "false", from fsspec's variables
                raise TypeError(f"{name}: it must be True or False")
        if "get_like_fsspec" in options:  # s3fs would fail on it much later, and obscurely.
            raise TypeError("get_like_fsspec: leave it out, because get always follows fsspec")
        if options.pop("version_id", None):
            raise TypeError("version_id: give it to a method such as open, and not to the file system")
        # Zarr asks every file system to be asynchronous, and wraps those without `async_impl`.
        options.pop("asynchronous", None)
        _warn_of_ignored({name: options[name] for name in _S3FS_ONLY if name in options})
        given = as_list(identity)
        self._identities = load_identities(given)
        self._key_files = {item: os.path.abspath(os.path.expanduser(item)) for item in (*given, names)
                           if isinstance(item, (str, os.PathLike))}
        self._allow_unsealed, self._skip_unopened = allow_unsealed, skip_unopened
        self.version_aware = bool(options.get("version_aware"))
        self._store = Store(**options)
        self._listing = Listing(self._store, None if names is None else Names(names), skip_unopened)

    def __reduce__(self) -> tuple[Any, ...]:
        """A pickle has the constructor's arguments, and so only the name of an identity file."""
        return _unpickle, (type(self), self.storage_args, self.storage_options, self._key_files)

    def _split(self, path: str) -> tuple[str, str]:
        bucket, _, key = self._strip_protocol(path).lstrip("/").partition("/")
        return bucket, key

    def _split_version(self, path: str, version_id: str | None) -> tuple[str, str | None]:
        """As with s3fs, a path can end in `?versionId=ID` if the file system is `version_aware`."""
        if not self.version_aware:
            return path, version_id or None
        path, _, in_path = self._strip_protocol(path).partition("?versionId=")
        if in_path and version_id and in_path != version_id:
            raise ValueError(f"version_id: it is {version_id}, but the path names the version {in_path}")
        return path, version_id or in_path or None

    # Reading.

    def _open_object(self, path: str, version_id: str | None = None, etag: str | None = None,
                     block_size: int | None = None) -> ObjectFile:
        bucket, key = self._split(path)
        if not key:
            raise IsADirectoryError(errno.EISDIR, "it is not an object", path)
        try:
            source = ObjectSource(self._store, bucket, self._listing.stored_key(key), path, HEAD_BYTES,
                                  version_id, etag)
        except FileNotFoundError:
            raise self._listing.not_found(bucket, key, version_id) from None
        return ObjectFile(self, path, source, self._identities, self._allow_unsealed, block_size)

    def _open(self, path: str, mode: str = "rb", block_size: int | None = None, autocommit: bool = True,
              size: int | None = None, version_id: str | None = None, **kwargs: Any) -> ObjectFile:
        """`autocommit` concerns only writing, and a caller's `size` would not be authenticated."""
        if mode != "rb":
            self._refuse()
        _warn_of_ignored(kwargs)
        return self._open_object(*self._split_version(path, version_id), block_size=block_size)

    def cat_file(self, path: str, start: int | None = None, end: int | None = None, **kwargs: Any) -> bytes:
        """`start` and `end` are those of a slice. fsspec's method reads on if the end is before the start."""
        with self._open(path, **kwargs) as file:
            start, end = (max(0, file.size + at) if at and at < 0 else at for at in (start, end))
            file.seek(start or 0)
            return file.read(None if end is None else max(0, end - file.tell()))

    # Listing. Unlike those of the base class, these methods hide no error.

    def _lookup(self, path: str, version_id: str | None = None) -> Info:
        path, version_id = self._split_version(path, version_id)
        bucket, key = self._split(path)
        if entry := self._listing.head(bucket, key, version_id):
            version = {"VersionId": version_id or entry.version_id} if version_id or self.version_aware else {}
            return _info(bucket, entry) | version
        if not version_id and (not bucket or self._listing.is_folder(bucket, key)):
            return _folder_info(f"{bucket}/{key}" if key else bucket)
        raise self._listing.not_found(bucket, key, version_id)

    def _type(self, path: str, version_id: str | None = None) -> str | None:
        try:
            return str(self._lookup(path, version_id)["type"])
        except FileNotFoundError:
            return None

    def _with_size(self, info: Info, asked: str, version_id: str | None = None) -> Info:
        """`asked` is the caller's path, which may name a version."""
        if info["type"] != "file":
            return info
        with self._open_object(info["name"], self._split_version(asked, version_id)[1]) as file:
            return info | {"size": file.size}

    def _below(self, path: str, depth: int | None, unopened: list[str] | None = None) -> list[Info]:
        """Lists a folder, with itself first, or else the one file. Without `unopened`, such names are an error."""
        bucket, key = self._split(path)
        if not bucket:
            if depth != 1:
                raise ValueError("path: it must name a bucket")
            return [_folder_info(name) for name in ("", *self._store.buckets())]
        prefix, omitted = key and key + "/", list[str]()
        entries = list(self._listing.below(bucket, prefix, depth, omitted))
        if omitted and not any(entry.key[len(prefix):].strip("/") for entry in entries):
            self._listing.check_names_key(bucket, key)
            raise WrongKeyError(f"{path}: the names key opens none of its {len(omitted)} names")
        if unopened is None:
            self._listing.refuse_unopened(path, omitted)
        elif not self._skip_unopened:
            unopened += omitted
        if key and not entries:
            return [self._lookup(path)]
        folders = {entry.key[:at + 1] for entry in entries
                   for at in range(len(prefix), len(entry.key) - 1) if entry.key[at] == "/"}
        found = {entry.key: entry for entry in (*map(Entry, folders), *entries)}
        return [_folder_info(f"{bucket}/{key}" if key else bucket),
                *(_info(bucket, entry) for name, entry in sorted(found.items())
                  if not (name == prefix and entry.is_folder))]

    def ls(self, path: str, detail: bool = False, sizes: bool = False, **kwargs: Any) -> list[Any]:
        _warn_of_ignored(kwargs)
        found = self._below(path, 1)
        if found[0]["type"] == "directory":
            del found[0]
        return [(self._with_size(info, path) if sizes else info) if detail else info["name"] for info in found]

    def find(self, path: str, maxdepth: int | None = None, withdirs: bool = False, detail: bool = False,
             sizes: bool = False, unopened: list[str] | None = None, listed: list[str] | None = None,
             folders: set[str] | None = None, **kwargs: Any) -> Any:
        """`listed` receives all paths, so that `glob` can tell which it has skipped. `folders` receives
        all folders, also those that an object of the same name hides.
        """
        _warn_of_ignored(kwargs)
        if maxdepth is not None and maxdepth < 1:
            raise ValueError("maxdepth: it must be at least 1")
        try:
            below = self._below(path, maxdepth, unopened)
        except FileNotFoundError:
            below = []
        # If a file and a folder have the same name, the file stays.
        found = {info["name"]: info for info in below if withdirs and info["type"] == "directory"}
        if folders is not None:
            folders.update(found)
        found |= {info["name"]: info for info in below if info["type"] == "file"}
        if listed is not None:
            listed += found
        if not detail:
            return sorted(found)
        return {name: self._with_size(found[name], path) if sizes else found[name] for name in sorted(found)}

    def glob(self, path: str, maxdepth: int | None = None, detail: bool = False, sizes: bool = False,
             withdirs: bool = True, unopened: list[str] | None = None, folders: set[str] | None = None,
             **kwargs: Any) -> Any:
        _warn_of_ignored(kwargs)
        (bucket, key), listed = self._split(path), list[str]()
        if has_magic(path):
            found = super().glob(path, maxdepth, detail=True, withdirs=withdirs, unopened=unopened, listed=listed,
                                 folders=folders)
        else:
            try:
                found = {self._strip_protocol(path): self._lookup(path)}
            except FileNotFoundError:
                found = {}
        if not found and not has_magic(bucket) and self._type(bucket):
            self._listing.check_names_key(bucket, key)
        depth = f"{bucket}/{key}".rstrip("/").count("/")
        self._listing.refuse_unmatched(path, [name for name in listed if name not in found
                                              and ("**" in key or name.count("/") == depth)])
        if not detail:
            return list(found)
        return {name: self._with_size(info, path) if sizes else info for name, info in found.items()}

    def expand_path(self, path: Any, recursive: bool = False, maxdepth: int | None = None,
                    assume_literal: bool = False, **kwargs: Any) -> Any:
        """fsspec's `cat` also passes the options that are meant for `cat_file`, which judges them."""
        return super().expand_path(path, recursive, maxdepth, assume_literal)

    def walk(self, path: str, maxdepth: int | None = None, topdown: bool = True,
             on_error: Any = "raise", **kwargs: Any) -> Iterator[Any]:
        """By default, this raises an error instead of omitting a folder that cannot be listed."""
        yield from super().walk(path, maxdepth, topdown, on_error, **kwargs)

    def tree(self, path: str = "", recursion_limit: int = 2, max_display: int = 25, display_size: bool = False,
             *arguments: Any, **kwargs: Any) -> Any:
        tree = _WithSizes(self).tree if display_size else super().tree
        return tree(path, recursion_limit, max_display, display_size, *arguments, **kwargs)

    def info(self, path: str, version_id: str | None = None, **kwargs: Any) -> Info:
        _warn_of_ignored(kwargs)
        return self._with_size(self._lookup(path, version_id), path, version_id)

    def exists(self, path: str, version_id: str | None = None, **kwargs: Any) -> bool:
        _warn_of_ignored(kwargs)
        return self._type(path, version_id) is not None

    def isfile(self, path: str) -> bool:
        return self._type(path) == "file"

    def isdir(self, path: str) -> bool:
        return self._type(path) == "directory"

    def modified(self, path: str, version_id: str | None = None) -> datetime:
        """The store's time, which is not authenticated."""
        info = self._lookup(path, version_id)
        if info["type"] != "file":
            raise IsADirectoryError(errno.EISDIR, "a folder has no time", path)
        time: datetime = info["mtime"]
        return time

    # Downloading.

    def _writer(self, overwrite: bool) -> Writer:
        return Writer(list(self._key_files.values()), overwrite)

    def download_folder(self, path: str, folder: FilePath, overwrite: bool = False) -> int:
        """Writes the objects below `path`, or that one object, into `folder`, and counts them.

        It writes all that it can, and then raises a DownloadError that names the others.
        """
        batch = Batch(self._writer(overwrite), self._open_object, None)
        below = self._below(path, None, batch.unopened)
        base = below[0]["name"] if below[0]["type"] == "directory" else posixpath.dirname(below[0]["name"])
        files = [(info["name"], info["name"][len(base) + 1:]) for info in below if info["type"] == "file"]
        batch.write_into(_local(folder), files)
        batch.finish()
        return len(files)

    def get_file(self, rpath: str, lpath: Any = None, callback: Any = DEFAULT_CALLBACK,
                 outfile: Any = None, overwrite: bool = True, **kwargs: Any) -> None:
        output = lpath if outfile is None else outfile
        if isinstance(output, (str, os.PathLike)):
            self._writer(overwrite).write(partial(self._open, rpath, **kwargs), _local(output), watched(callback))
        else:
            with self._open(rpath, **kwargs) as file:
                copy(file, output, watched(callback))

    def _expand(self, source: str, recursive: bool, maxdepth: int | None, unopened: list[str]) -> placing.Found:
        """Unlike fsspec's `expand_path`, this tells files from folders without a request for each."""
        is_pattern, folders = has_magic(source), set[str]()
        infos = self.glob(source if is_pattern else source.rstrip("/"), maxdepth, detail=True, unopened=unopened,
                          folders=folders)
        matches = {info["name"]: info["type"] for info in infos.values()}
        if not matches:
            raise FileNotFoundError(errno.ENOENT, "there is no such object or folder", source)
        files = {name for name, kind in matches.items() if kind == "file"}
        if files and not is_pattern and self._insists_on_folder(source):
            files.clear()
        if not (files or is_pattern or recursive):
            raise IsADirectoryError(errno.EISDIR, "give recursive=True for a folder", source)
        if is_pattern and maxdepth is not None:
            maxdepth -= 1  # fsspec counts the matches as the first level.
            recursive = recursive and maxdepth > 0
        for name in (matches.keys() - files) | (files & folders) if recursive else ():
            files.update(self.find(name, maxdepth, unopened=unopened))
        return placing.Found(is_pattern, sorted(matches), sorted(files))

    def get(self, rpath: str | list[str], lpath: FilePath | list[FilePath], recursive: bool = False,
            callback: Any = DEFAULT_CALLBACK, maxdepth: int | None = None, overwrite: bool = True,
            version_id: str | None = None, **kwargs: Any) -> None:
        """Downloads with the checks of `download_folder`.

        fsspec's own method ends at the first failure, and writes nothing if one name escapes.
        """
        _warn_of_ignored(kwargs)
        batch = Batch(self._writer(overwrite), partial(self._open, version_id=version_id), callback)
        if isinstance(lpath, list):
            batch.write_to(list(dict.fromkeys(zip(rpath, map(_local, lpath), strict=True))))
            batch.finish()
            return
        into = os.path.isdir(_local(lpath)) or os.fspath(lpath).endswith(("/", os.sep))
        if isinstance(rpath, str) and not into and self._names_one_object(rpath, version_id):
            callback = Callback.as_callback(callback)
            callback.set_size(1)
            with callback.branched(rpath, os.fspath(lpath)) as progress:
                self.get_file(rpath, lpath, progress, overwrite=overwrite, version_id=version_id)
            callback.relative_update()
            return

        def place(source: str) -> Iterable[tuple[str, str]]:
            path, version = self._split_version(source, version_id)
            if version and (has_magic(path) or path.endswith("/")):
                raise ValueError(f"version_id: a version belongs to one object, which {source!r} does not name")
            if version:  # No listing has an object whose newest version is a delete marker.
                return [(self._strip_protocol(source), posixpath.basename(path))]
            found = self._expand(source, recursive, maxdepth, batch.unopened)
            only_contents = not into or source.endswith("/")
            return zip(found.files, placing.targets(found, only_contents, recursive and maxdepth is None,
                                                    in_list=not isinstance(rpath, str)))

        files = list[tuple[str, str]]()
        if isinstance(rpath, str):
            files += place(rpath)
        else:
            for source in rpath:
                with batch.attempt(source):
                    files += place(source)
        batch.write_into(_local(lpath), files)
        batch.finish()

    def _names_one_object(self, source: str, version_id: str | None) -> bool:
        path, version_id = self._split_version(source, version_id)
        return not has_magic(path) and (version_id is not None
                                        or self.isfile(path) and not self._insists_on_folder(source))

    def _insists_on_folder(self, source: str) -> bool:
        """A final slash chooses the folder if an object has the same name."""
        return source.endswith("/") and self._listing.is_folder(*self._split(source))

    def _refuse(self, *args: Any, **kwargs: Any) -> NoReturn:
        raise PermissionError(errno.EROFS, "godwit:// can only be read")

    mkdir = makedirs = rmdir = rm = rm_file = cp_file = copy = mv = touch = _refuse
    put = put_file = pipe = pipe_file = _refuse
