"""Identities, which are private keys, and the files that hold them."""
import os
import re
from collections.abc import Iterable

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey

from .encoding import from_bech32
from .errors import IdentityError, about

_PREFIX = "age-secret-key-"
_FILE_BYTES_MAX = 256 << 10  # more than `godwit` reads
# White space, and the invisible characters that come with text from a web page.
_BLANKS = re.compile("[\\s\u00ad\u200b-\u200f\u202a-\u202e\u2060\ufeff]")


def _has_key(line: str) -> bool:
    return _BLANKS.sub("", line)[:1] not in ("", "#")


class Identity:
    """One private key that is not in a file. `text` may have the comments of an identity file."""

    def __init__(self, text: str) -> None:
        secret = from_bech32(_BLANKS.sub("", "".join(filter(_has_key, text.split("\n")))), _PREFIX)
        if secret is None or len(secret) != 32:
            raise IdentityError("not an identity (expected AGE-SECRET-KEY-1 followed by 58 "
                                "characters, with a correct checksum)")
        self.secret = secret
        self.public_key = self.private_key().public_key().public_bytes_raw()

    def private_key(self) -> X25519PrivateKey:
        return X25519PrivateKey.from_private_bytes(self.secret)


FilePath = str | os.PathLike[str]
Identities = FilePath | Identity | Iterable[FilePath | Identity]


def _decode(data: bytes) -> str:
    try:
        if 0 not in data:
            return data.decode("utf-8-sig")
    except UnicodeDecodeError:
        pass  # Its arguments hold the private keys, so it must not become a cause.
    raise IdentityError("the text is not UTF-8; convert it with iconv -f ENCODING -t UTF-8, "
                        "where ENCODING is usually UTF-16 or CP1252")


def parse_identities(data: bytes) -> list[Identity]:
    """Parses an identity file. No error quotes it."""
    if len(data) > _FILE_BYTES_MAX:
        raise IdentityError(f"not an identity file: it has more than {_FILE_BYTES_MAX} bytes")
    identities = []
    for number, line in enumerate(_decode(data).split("\n"), 1):
        if _has_key(line):
            with about(f"line {number}"):
                identities.append(Identity(line))
    if not identities:
        raise IdentityError("the file contains no identity")
    return identities


def as_list(given: Identities) -> list[FilePath | Identity]:
    return [given] if isinstance(given, (str, os.PathLike, Identity)) else list(given)


def load_identities(given: Identities) -> list[Identity]:
    identities = []
    for item in as_list(given):
        if isinstance(item, Identity):
            identities.append(item)
            continue
        if not isinstance(item, (str, os.PathLike)):
            raise TypeError("identity: give the name of a file, or an Identity")
        path = os.path.expanduser(item)
        if _PREFIX + "1" in path.lower():
            raise IdentityError("identity: give the name of a file, not the private key itself")
        with open(path, "rb") as file, about(path):
            identities += parse_identities(file.read(_FILE_BYTES_MAX + 1))
    if not identities:
        raise IdentityError("identity: give at least one")
    return identities
