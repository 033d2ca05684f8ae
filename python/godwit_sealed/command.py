"""The command `godwit-sealed`."""
import argparse
import gc
import os
import re
import signal
import sys
import warnings
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from .download import Writer, copy
from .errors import DownloadError, SealError
from .reader import PlainFile, open_sealed

if TYPE_CHECKING:
    from .filesystem import SealedFileSystem

_URL = re.compile("(godwit|s3)://")
_PIPE_BYTES = 1 << 20  # what Linux allows any user by default


def _parser() -> argparse.ArgumentParser:
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--identity", action="append", required=True, metavar="FILE",
                        help="a file with identities; repeatable")
    common.add_argument("--names", metavar="FILE", help="the identity file whose key has sealed the names")
    common.add_argument("--endpoint", metavar="URL", help="the store; by default, that of the AWS settings")
    common.add_argument("--allow-unsealed", action="store_true",
                        help="accept data that is not sealed, and therefore not authenticated")
    common.add_argument("--overwrite", action="store_true", help="replace files that exist")
    parser = argparse.ArgumentParser(prog="godwit-sealed", description="Open what Godwit has sealed.")
    verbs = parser.add_subparsers(dest="verb", required=True)
    one = verbs.add_parser("open", parents=[common], help="open one file, stream or object", description=(
        "An output file appears only when it is authentic and complete. Bytes written to standard "
        "output are authentic, but complete only if the command succeeds."))
    one.add_argument("source", help="a file, - for standard input, or s3://BUCKET/KEY")
    one.add_argument("--output", metavar="FILE", help="the file to write, or - for standard output; "
                     "by default, a local file's name without .sealed or .age")
    many = verbs.add_parser("download", parents=[common], help="open all objects below a prefix", description=(
        "The command writes all the objects that it can, names the others, and then fails if there are any."))
    many.add_argument("source", help="s3://BUCKET[/FOLDER]")
    many.add_argument("folder", help="the local folder")
    return parser


def _file_system(options: argparse.Namespace) -> SealedFileSystem:
    # Importing s3fs takes longer than opening most files. Its objects stay to the end, so the
    # garbage collector would search them in vain, now and at the exit.
    gc.disable()
    from .filesystem import SealedFileSystem
    gc.freeze()
    gc.enable()
    return SealedFileSystem(options.identity, options.names, options.allow_unsealed,
                            endpoint_url=options.endpoint)


def _open(options: argparse.Namespace) -> PlainFile:
    if url := _URL.match(options.source):
        file: PlainFile = _file_system(options).open(options.source[url.end():])
        return file
    source = sys.stdin.buffer if options.source == "-" else options.source
    return open_sealed(source, options.identity, allow_unsealed=options.allow_unsealed)


def _widen_pipe(descriptor: int) -> None:
    """A pipe holds one chunk by default, so its two ends could only take turns."""
    if sys.platform == "linux":
        import fcntl

        with suppress(OSError):  # It is no pipe, or the user's pipes are at their limit.
            fcntl.fcntl(descriptor, fcntl.F_SETPIPE_SZ, _PIPE_BYTES)


def _run(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    url = _URL.match(options.source)
    if options.verb == "download":
        if not url:
            parser.error("source: it must begin with s3:// or godwit://")
        count = _file_system(options).download_folder(options.source[url.end():], options.folder, options.overwrite)
        print(f"Opened {count} object{'' if count == 1 else 's'}.")
    elif options.output == "-":
        _widen_pipe(sys.stdout.fileno())
        with _open(options) as plain, open(sys.stdout.fileno(), "wb", closefd=False) as output:
            copy(plain, output)
    else:
        stem, suffix = os.path.splitext(options.source)
        if options.output is None and (url or suffix not in (".sealed", ".age")):
            parser.error("--output: it is needed, unless the source is a file that ends in .sealed or .age")
        keys = [*options.identity, *filter(None, [options.names])]
        Writer(keys, options.overwrite).write(lambda: _open(options), Path(options.output or stem))


def _report(message: object, *_: object) -> None:
    """Names come from the store, so they must not reach a terminal as control characters."""
    text = "".join(c if c.isprintable() else ascii(c)[1:-1] for c in str(message))
    print(f"godwit-sealed: {text}", file=sys.stderr)


def _is_expected(error: Exception) -> bool:
    """botocore and aiohttp raise their own errors for bad settings and failed connections."""
    return (isinstance(error, (SealError, OSError, ValueError))
            or type(error).__module__.startswith(("botocore.", "aiobotocore.", "aiohttp.")))


def main(arguments: Sequence[str] | None = None) -> int:
    """Returns 0 on success, 1 on failure and 2 for wrong arguments."""
    parser = _parser()
    options = parser.parse_args(arguments)
    warnings.showwarning = _report  # type: ignore[assignment]
    for name in "SIGTERM", "SIGHUP":  # An exception removes the unfinished file.
        if hasattr(signal, name) and signal.getsignal(getattr(signal, name)) == signal.SIG_DFL:
            signal.signal(getattr(signal, name), lambda number, _: sys.exit(128 + number))
    try:
        _run(parser, options)
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    except BrokenPipeError:
        return 1
    except Exception as error:
        if not _is_expected(error):
            raise
        for line in error.args if isinstance(error, DownloadError) else [error]:
            _report(line)
        return 1
    return 0
