"""Opens the objects that Godwit's devices have sealed.

`open_sealed` opens a file or a stream. `fsspec.filesystem("godwit", identity=...)` opens the
objects of a store; its class is `godwit_sealed.filesystem.SealedFileSystem`.
"""
from .errors import (DamagedError, DownloadError, IdentityError, NotSealedError,
                     OptionWarning, SealError, UnsupportedError, WrongKeyError)
from .identity import Identity
from .reader import PlainFile, open_sealed

__all__ = ["DamagedError", "DownloadError", "Identity", "IdentityError",
           "NotSealedError", "OptionWarning", "PlainFile", "SealError", "UnsupportedError",
           "WrongKeyError", "open_sealed"]
