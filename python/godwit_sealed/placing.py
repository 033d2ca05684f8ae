"""Decides where in the target folder `get` puts the objects that one source has led to."""
import posixpath
from collections.abc import Sequence
from typing import NamedTuple

from fsspec.utils import other_paths


class Found(NamedTuple):
    """What a path or a pattern has led to. The paths are sorted."""

    is_pattern: bool
    matches: Sequence[str]  # the files and folders that it names itself
    files: Sequence[str]  # those files, and with recursion the files in those folders


def targets(found: Found, only_contents: bool, folders_count: bool, in_list: bool) -> list[str]:
    """fsspec drops what all paths have in common, and all folders if the sources are a list."""
    if not found.files:
        return []
    paths = [*found.files, *(found.matches if folders_count else ())]
    names = other_paths(paths, ".", exists=not found.is_pattern and not only_contents, flatten=in_list)
    return [name[2:] or posixpath.basename(path) for name, path in zip(names, found.files)]
