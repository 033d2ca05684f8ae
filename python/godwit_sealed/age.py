"""Opens the header of an age file with X25519 recipients (c2sp.org/age)."""
import hmac
import re
from collections.abc import Iterator, Sequence

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from .chunks import Chunks
from .encoding import STANDARD, from_base64
from .errors import DamagedError, UnsupportedError, WrongKeyError
from .identity import Identity
from .kdf import hkdf, mac

MAGIC = b"age-encryption.org/v"
# With the nonce. This covers all that `godwit` reads: 16 KiB, and the rest of its last block.
HEAD_BYTES_MAX = 17 << 10
_VERSION_LINE = MAGIC + b"1\n"
_STANZA = re.compile(rb"->((?: [!-~]+)+)\n((?:[A-Za-z0-9+/]{64}\n)*[A-Za-z0-9+/]{0,63})\n")
_LAST_LINE = re.compile(rb"--- (.{43})\n")
_NONCE_BYTES = 16


def _decode(text: bytes, field: str) -> bytes:
    value = from_base64(text, STANDARD)
    if value is None or len(value) != 32:
        raise DamagedError(f"age header: the {field} is not 32 bytes in base64")
    return value


def _file_keys(arguments: list[bytes], body: bytes, identities: Sequence[Identity]) -> Iterator[bytes]:
    """Yields the file key for each identity that opens this stanza."""
    if arguments[0] == b"scrypt":
        raise UnsupportedError("age header: passphrases are not supported")
    if arguments[0] != b"X25519" or len(arguments) == 1:
        return
    share, wrapped = _decode(b" ".join(arguments[1:]), "X25519 share"), _decode(body, "wrapped key")
    for identity in identities:
        try:
            shared = identity.private_key().exchange(X25519PublicKey.from_public_bytes(share))
        except ValueError:
            raise DamagedError("age header: the X25519 share is a point of low order") from None
        key = hkdf(shared, share + identity.public_key, b"age-encryption.org/v1/X25519")
        try:
            yield ChaCha20Poly1305(key).decrypt(bytes(12), wrapped, None)
        except InvalidTag:
            continue  # A stanza does not name its recipient.


def open_header(head: bytes, identities: Sequence[Identity]) -> Chunks:
    """`head` is the beginning of an age file."""
    if not _VERSION_LINE.startswith(head[:len(_VERSION_LINE)]):
        raise UnsupportedError("age header: the version is unknown")
    at, keys = len(_VERSION_LINE), list[bytes]()
    while stanza := _STANZA.match(head, at):
        keys += _file_keys(stanza[1].split(), stanza[2], identities)
        at = stanza.end()
    last = _LAST_LINE.match(head, at)
    if last is None or at == len(_VERSION_LINE) or len(head) < last.end() + _NONCE_BYTES:
        raise DamagedError(f"age header: it is malformed, truncated or too long at byte {at}")
    if not keys:
        raise WrongKeyError("it is not sealed to any of the given identities")
    expected = mac(hkdf(keys[0], b"", b"header"), head[:at] + b"---")
    if not hmac.compare_digest(expected, _decode(last[1], "MAC")):
        raise DamagedError("age header: it is not authentic")
    offset = last.end() + _NONCE_BYTES
    cipher = ChaCha20Poly1305(hkdf(keys[0], head[last.end():offset], b"payload"))
    return Chunks(offset, cipher, bytes(7), compressed=False)
