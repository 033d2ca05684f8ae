"""Seals and opens the names of objects, as docs/internals/SEAL.md specifies it."""
import hmac

from .encoding import URL_SAFE, from_base64, to_base64
from .errors import IdentityError
from .identity import FilePath, Identity, load_identities
from .kdf import expand, hkdf, mac

NamesKey = FilePath | Identity | bytes
_TAG_BYTES = 16
_NAME_CHARACTERS_MAX = 1024


def _split(component: str) -> tuple[bytes, bytes] | None:
    """Returns the tag and the encrypted text, if `component` has the form of a sealed one."""
    if not component.isascii() or len(component) > _NAME_CHARACTERS_MAX:
        return None
    data = from_base64(component.encode(), URL_SAFE)
    return (data[:_TAG_BYTES], data[_TAG_BYTES:]) if data and len(data) > _TAG_BYTES else None


def looks_sealed(key: str) -> bool:
    """A key is sealed whole, or not at all. Random base64 has letters of both cases, unlike UUIDs and digests."""
    return all(map(_split, key.rstrip("/").split("/"))) and key.lower() != key != key.upper()


class Names:
    """`key` has 32 bytes, or is an identity, or a file whose first identity counts."""

    def __init__(self, key: NamesKey) -> None:
        if not isinstance(key, bytes):
            key = hkdf(load_identities(key)[0].secret, b"", b"godwit names 1")
        if len(key) != 32:
            raise IdentityError(f"names: a key has 32 bytes, and this one has {len(key)}")
        self._mac_key, self._stream_key = mac(key, b"mac"), mac(key, b"stream")

    def _next_tag(self, tag: bytes, plain: bytes) -> bytes:
        return mac(self._mac_key, tag + plain)[:_TAG_BYTES]

    def _apply_stream(self, tag: bytes, text: bytes) -> bytes:
        stream = expand(mac(self._stream_key, tag), len(text))
        return (int.from_bytes(text) ^ int.from_bytes(stream)).to_bytes(len(text))

    def seal(self, name: str) -> str:
        tag, sealed = bytes(_TAG_BYTES), []
        for plain in name.encode("utf-8", "surrogateescape").split(b"/"):
            if len(plain) > _NAME_CHARACTERS_MAX:
                raise ValueError(f"a sealed name may have {_NAME_CHARACTERS_MAX} characters at most")
            tag = self._next_tag(tag, plain)
            sealed.append(to_base64(tag + self._apply_stream(tag, plain), URL_SAFE) if plain else b"")
        return b"/".join(sealed).decode()

    def open(self, name: str) -> str | None:
        """Returns None if `name` is not sealed, has another key, or was changed or moved."""
        tag, opened = bytes(_TAG_BYTES), []
        for component in name.split("/"):
            parts = _split(component)
            plain = self._apply_stream(*parts) if parts else b""
            tag = self._next_tag(tag, plain)
            if component and not (parts and hmac.compare_digest(tag, parts[0]) and b"/" not in plain):
                return None
            opened.append(plain)
        return b"/".join(opened).decode("utf-8", "surrogateescape")
