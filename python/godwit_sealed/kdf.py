"""Short names for the functions of SHA-256 that the formats use."""
import hmac

from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF, HKDFExpand


def mac(key: bytes, text: bytes) -> bytes:
    """HMAC, which is also HKDF-Extract with `key` as the salt."""
    return hmac.digest(key, text, "sha256")


def hkdf(secret: bytes, salt: bytes, info: bytes, length: int = 32) -> bytes:
    return HKDF(SHA256(), length, salt, info).derive(secret)


def expand(key: bytes, length: int) -> bytes:
    """HKDF-Expand with an empty info."""
    return HKDFExpand(SHA256(), length, b"").derive(key)
