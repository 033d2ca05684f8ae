"""Opens the header of an envelope, as docs/internals/SEAL.md specifies it."""
import hashlib
import struct
from collections.abc import Sequence

from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305
from pyhpke import AEADId, CipherSuite, KDFId, KEMId, KEMKey, PyHPKEError

from .chunks import Chunks
from .errors import DamagedError, UnsupportedError, WrongKeyError
from .identity import Identity
from .kdf import hkdf, mac

MAGIC = b"GWSE"
_HEAD = struct.Struct("<4sBBHI")
_SEGMENT_HEAD = struct.Struct("<4sBBBB")
_PART = struct.Struct("8s32s48s")
_CIPHERS: dict[int, type[AESGCM | ChaCha20Poly1305]] = {2: AESGCM, 3: ChaCha20Poly1305}
_FLAG_ZSTD = 1
_SALT_BYTES = 16
_RECIPIENTS_MAX = 8
_LINK_MAX = 65535


def _check_segment_header(header: bytes) -> int:
    """Returns the algorithm."""
    if len(header) < _SEGMENT_HEAD.size or not header.startswith(b"GWSK"):
        raise DamagedError("segment header: it does not begin with GWSK")
    _, version, algorithm, count, reserved = _SEGMENT_HEAD.unpack_from(header)
    if version != 1:
        raise UnsupportedError(f"segment header: version {version} is unknown")
    if algorithm not in _CIPHERS:
        raise UnsupportedError(f"segment header: algorithm {algorithm} is unknown")
    if not 1 <= count <= _RECIPIENTS_MAX or len(header) != _SEGMENT_HEAD.size + count * _PART.size:
        raise DamagedError(f"segment header: {count} recipients do not fit its {len(header)} bytes")
    if reserved != 0:
        raise DamagedError("segment header: its reserved byte is not 0")
    return int(algorithm)


def _open_root(header: bytes, algorithm: int, identities: Sequence[Identity]) -> bytes:
    suite = CipherSuite.new(KEMId.DHKEM_X25519_HKDF_SHA256, KDFId.HKDF_SHA256, AEADId(algorithm))
    fixed, parts = header[:_SEGMENT_HEAD.size], header[_SEGMENT_HEAD.size:]
    ours = [(identity, enc, sealed) for identity in identities
            for recipient, enc, sealed in _PART.iter_unpack(parts)
            if hashlib.sha256(identity.public_key).digest().startswith(recipient)]
    if not ours:
        raise WrongKeyError("it is not sealed to any of the given identities")
    for identity, enc, sealed in ours:
        key = KEMKey.from_pyca_cryptography_key(identity.private_key())
        try:
            return suite.create_recipient_context(enc, key, b"godwit seal 1 segment").open(sealed, fixed)
        except (PyHPKEError, ValueError):  # ValueError: enc is a point of low order
            continue  # Two recipients may have the same id.
    raise DamagedError("segment header: the part for this identity is not authentic")


def open_header(head: bytes, identities: Sequence[Identity]) -> Chunks:
    """`head` is the beginning of an envelope. The first chunk that opens authenticates it."""
    if len(head) < _HEAD.size:
        raise DamagedError("envelope: it is truncated in its header")
    _, version, flags, header_bytes, link_number = _HEAD.unpack_from(head)
    if version != 1:
        raise UnsupportedError(f"envelope: version {version} is unknown")
    if flags & ~_FLAG_ZSTD:
        raise UnsupportedError(f"envelope: flags {flags:#04x} are unknown")
    if link_number > _LINK_MAX:
        raise DamagedError(f"envelope: link number {link_number} is above {_LINK_MAX}")
    salt_at = _HEAD.size + header_bytes
    header, salt = head[_HEAD.size:salt_at], head[salt_at:salt_at + _SALT_BYTES]
    if len(salt) < _SALT_BYTES:
        raise DamagedError(f"envelope: it is truncated, or its header length of {header_bytes} is wrong")
    algorithm = _check_segment_header(header)
    link = mac(hashlib.sha256(header).digest(), _open_root(header, algorithm, identities))
    for _ in range(link_number):
        link = mac(link, b"next")
    derived = hkdf(mac(link, b"object"), salt, b"godwit seal 1 body" + bytes([flags]), 32 + 7)
    return Chunks(salt_at + _SALT_BYTES, _CIPHERS[algorithm](derived[:32]), derived[32:],
                  compressed=bool(flags & _FLAG_ZSTD))
