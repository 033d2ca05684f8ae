"""The sealed chunks that follow the header, in envelopes and in age files alike."""
from dataclasses import dataclass

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305

from .errors import DamagedError

CHUNK_BYTES = 65536
TAG_BYTES = 16
SEALED_CHUNK_BYTES = CHUNK_BYTES + TAG_BYTES
_CHUNKS_MAX = 2**32 - 1  # a nonce has four bytes for the number


@dataclass(frozen=True, repr=False)
class Chunks:
    """What an opened header says: where the chunks begin, and how to open them."""

    offset: int
    cipher: AESGCM | ChaCha20Poly1305
    nonce_prefix: bytes
    compressed: bool

    def start_of(self, number: int) -> int:
        return self.offset + number * SEALED_CHUNK_BYTES

    def last_number(self, stored_bytes: int) -> int:
        """Only opening that chunk as the last proves that `stored_bytes` is true."""
        return max(0, stored_bytes - self.offset - 1) // SEALED_CHUNK_BYTES

    def open(self, number: int, sealed: bytes | memoryview, last: bool) -> bytes:
        if number >= _CHUNKS_MAX:
            raise DamagedError(f"chunk {number}: sealed data cannot have so many chunks")
        if len(sealed) < (TAG_BYTES + (number > 0) if last else SEALED_CHUNK_BYTES):
            raise DamagedError(f"chunk {number}: it is too short, with {len(sealed)} bytes")
        nonce = self.nonce_prefix + number.to_bytes(4, "big") + bytes([last])
        try:
            return self.cipher.decrypt(nonce, sealed, None)
        except InvalidTag:
            causes = "truncated, extended or changed" if last else "changed or reordered"
            raise DamagedError(f"chunk {number}: it is not authentic; the data was {causes}") from None
