"""Base64 without padding, and Bech32. Both decoders accept only one spelling of each value."""
import base64

STANDARD, URL_SAFE = b"+/", b"-_"
_BECH32_DIGITS = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
_BECH32_GENERATOR = 0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3
_BECH32_CHECKSUM_DIGITS = 6


def to_base64(data: bytes, alphabet: bytes) -> bytes:
    return base64.b64encode(data, alphabet, padded=False)


def from_base64(text: bytes, alphabet: bytes) -> bytes | None:
    try:
        return base64.b64decode(text, alphabet, padded=False, ignorechars=b"", canonical=True)
    except ValueError:
        return None


def from_bech32(text: str, prefix: str) -> bytes | None:
    """Decodes `text` by BIP 173, if it has the lower-case `prefix` and a correct checksum."""
    if not text.isascii() or text not in (text.lower(), text.upper()):
        return None
    found, _, rest = text.lower().rpartition("1")
    digits = [_BECH32_DIGITS.find(character) for character in rest]
    if found != prefix or -1 in digits:
        return None
    checksum = 1
    for digit in [*(ord(c) >> 5 for c in prefix), 0, *(ord(c) & 31 for c in prefix), *digits]:
        top, checksum = checksum >> 25, (checksum & 0x1FFFFFF) << 5 ^ digit
        for bit, generator in enumerate(_BECH32_GENERATOR):
            if top >> bit & 1:
                checksum ^= generator
    bits = "".join(f"{digit:05b}" for digit in digits[:-_BECH32_CHECKSUM_DIGITS])
    whole = len(bits) // 8 * 8
    if checksum != 1 or len(bits) - whole >= 5 or "1" in bits[whole:]:
        return None
    return bytes(int(bits[at:at + 8], 2) for at in range(0, whole, 8))
