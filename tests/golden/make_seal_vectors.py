#!/usr/bin/env python3
"""Writes valid and damaged sealed files, which every reader must judge alike.

usage: tests/golden/make_seal_vectors.py

It needs build/godwit, age and zstd. The files of a release are never written again: further
vectors get a new number. seal-vectors-v1.txt explains their form.
"""
import base64
import hashlib
import os
import pathlib
import struct
import subprocess
import sys

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
from rig.edge.seal_reference import CHUNK, expand, extract, public_of  # noqa: E402
from rig.server import GODWIT  # noqa: E402

HEAD = """\
# Sealed files for the identity of seal-v1.txt. A line has a name, an outcome, and the parts of
# the file. A part is either hex digits, or FROM-TO for those bytes of seal-vectors-v1.bin,
# without the byte TO. The outcome is the SHA-256 of the text, or says why the file must not open:
#
#   damaged      It is malformed, or not authentic.
#   unsupported  It has an unknown version, flag or algorithm, or needs a passphrase.
#   foreign      It is sealed to others.
#   unsealed     It does not begin like a sealed file.
#   frame        It is authentic, but its text is not exactly one valid zstd frame.
"""
STRANGER = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
KNOWN = dict(reversed([line.split(" ", 1) for line in (HERE / "seal-v1.txt").read_text().splitlines()]))
OWN = KNOWN["recipient"]
SEALED = CHUNK + 16
HELLO = b"hello, sealed world"
LONG = b"".join(b"%07d\n" % i for i in range(2 * CHUNK // 8 + 5))
PIECE_MIN = 32  # shorter parts are written as hex


class Vectors:
    def __init__(self) -> None:
        self.pool, self.lines = b"", [HEAD]

    def add(self, name: str, outcome: str | bytes, *parts: bytes) -> None:
        words = [name, outcome if isinstance(outcome, str) else hashlib.sha256(outcome).hexdigest()]
        for part in filter(None, parts):
            if len(part) < PIECE_MIN:
                words.append(part.hex())
                continue
            if part not in self.pool:
                self.pool += part
            words.append(f"{self.pool.index(part)}-{self.pool.index(part) + len(part)}")
        self.lines.append(" ".join(words))

    def patch(self, name: str, outcome: str, file: bytes, at: int, new: bytes | None = None) -> None:
        """Without @new, one bit is flipped."""
        new = new or bytes([file[at] ^ 1])
        self.add(name, outcome, file[:at], new, file[at + len(new):])


def output(*command: str, given: bytes) -> bytes:
    return subprocess.run(command, input=given, stdout=subprocess.PIPE, check=True).stdout


def seal(text: bytes, *flags: str, to: tuple[str, ...] = (OWN,)) -> bytes:
    return output(GODWIT, "seal", "-", "--output", "-", *flags, *(f"--recipient={r}" for r in to), given=text)


def forge(*chunks: bytes, flags: int = 0, link: int = 0) -> bytes:
    """An authentic envelope that no program of Godwit would write, in the segment of seal-v1.txt."""
    at, salt, header = bytes.fromhex(KNOWN["link-0"]), os.urandom(16), bytes.fromhex(KNOWN["header"])
    for _ in range(link):
        at = extract(at, b"next")
    okm = expand(extract(salt, extract(at, b"object")), b"godwit seal 1 body" + bytes([flags]), 39)
    return struct.pack("<4sBBHI", b"GWSE", 1, flags, len(header), link) + header + salt + b"".join(
        AESGCM(okm[:32]).encrypt(okm[32:] + struct.pack(">IB", i, i == len(chunks) - 1), chunk, None)
        for i, chunk in enumerate(chunks))


def forge_age(before: bytes) -> bytes:
    """An authentic age file of HELLO, with these lines before the identity's stanza."""
    def b64(data: bytes) -> bytes:
        return base64.b64encode(data).rstrip(b"=")

    def derive(salt: bytes, secret: bytes, info: bytes) -> bytes:
        return expand(extract(salt, secret), info, 32)

    own = public_of(X25519PrivateKey.from_private_bytes(bytes(range(32))))
    ephemeral, key, nonce = X25519PrivateKey.generate(), os.urandom(16), os.urandom(16)
    share, shared = public_of(ephemeral), ephemeral.exchange(X25519PublicKey.from_public_bytes(own))
    wrapped = ChaCha20Poly1305(derive(share + own, shared, b"age-encryption.org/v1/X25519")).encrypt(
        bytes(12), key, None)
    header = b"age-encryption.org/v1\n%s-> X25519 %s\n%s\n---" % (before, b64(share), b64(wrapped))
    return (header + b" " + b64(extract(derive(b"", key, b"header"), header)) + b"\n" + nonce +
            ChaCha20Poly1305(derive(nonce, key, b"payload")).encrypt(bytes(11) + b"\1", HELLO, None))


def bodies(v: Vectors, kind: str, *flags: str) -> None:
    file, other = seal(LONG, *flags), seal(LONG, *flags)
    start = len(file) - len(LONG) - 3 * 16
    head, (a, b, c) = file[:start], (file[at:at + SEALED] for at in range(start, len(file), SEALED))
    v.add(f"{kind}-three-chunks", LONG, file)
    v.add(f"{kind}-empty", b"", seal(b"", *flags))
    v.add(f"{kind}-eighth-recipient", HELLO, seal(HELLO, *flags, to=(STRANGER,) * 7 + (OWN,)))
    v.add(f"{kind}-for-a-stranger", "foreign", seal(HELLO, *flags, to=(STRANGER,)))
    for name, parts in {
            "cut-in-header": [head[:60]], "cut-in-salt": [head[:-1]], "no-chunk": [head],
            "cut-in-first-chunk": [head, a[:1000]], "cut-after-first-chunk": [head, a],
            "cut-after-second-chunk": [head, a, b], "cut-to-less-than-a-tag": [head, a, b, c[:15]],
            "cut-to-a-tag": [head, a, b, c[:16]], "last-byte-missing": [file[:-1]],
            "extra-byte": [file, b"\0"], "last-chunk-twice": [file, c], "file-twice": [file, file],
            "chunks-swapped": [head, b, a, c], "first-chunk-dropped": [head, b, c],
            "second-chunk-dropped": [head, a, c], "first-chunk-twice": [head, a, a, c],
            "last-chunk-of-another": [head, a, b, other[-len(c):]],
            "header-of-another": [other[:start], a, b, c]}.items():
        v.add(f"{kind}-{name}", "damaged", *parts)
    for name, at in {"salt": start - 1, "first-chunk": start, "second-tag": start + 2 * SEALED - 1,
                     "last-tag": len(file) - 1}.items():
        v.patch(f"{kind}-{name}-changed", "damaged", file, at)


def envelopes(v: Vectors) -> None:
    file = seal(HELLO, to=(OWN, STRANGER))
    v.add("envelope-two-recipients", HELLO, file)
    v.add("envelope-last-link", HELLO, forge(HELLO, link=65535))
    v.add("envelope-beyond-last-link", "damaged", forge(HELLO, link=65536))
    v.add("envelope-full-last-chunk", LONG[:CHUNK], full := forge(LONG[:CHUNK]))
    v.add("envelope-full-last-chunk-and-more", "damaged", full, file)
    v.add("envelope-empty-last-chunk", "damaged", forge(LONG[:CHUNK], b""))
    v.add("envelope-short-first-chunk", "damaged", forge(HELLO, HELLO))
    v.add("envelope-unknown-flag", "unsupported", forge(HELLO, flags=2))
    for name, outcome, at, new in (
            ("magic", "unsealed", 0, None), ("version", "unsupported", 4, b"\2"),
            ("zstd-flag-set", "damaged", 5, b"\1"), ("header-length-0", "damaged", 6, b"\0\0"),
            ("header-length-65535", "damaged", 6, b"\xff\xff"), ("header-length-96", "damaged", 6, b"\x60\0"),
            ("link-changed", "damaged", 8, None), ("link-huge", "damaged", 8, b"\xff" * 4),
            ("segment-magic", "damaged", 12, None), ("segment-version", "unsupported", 16, b"\2"),
            ("algorithm-1", "unsupported", 17, b"\1"), ("algorithm-swapped", "damaged", 17, b"\3"),
            ("no-recipient", "damaged", 18, b"\0"), ("nine-recipients", "damaged", 18, b"\x09"),
            ("reserved-byte", "damaged", 19, None), ("id-changed", "foreign", 20, None),
            ("enc-changed", "damaged", 28, None), ("enc-of-low-order", "damaged", 28, bytes(32)),
            ("root-changed", "damaged", 60, None), ("other-part-changed", "damaged", 150, None)):
        v.patch(f"envelope-{name}", outcome, file, at, new)


def frames(v: Vectors) -> None:
    frame = output("zstd", "-c", given=HELLO)
    text = bytes(300_000)
    v.add("zstd-by-godwit", LONG, file := seal(LONG, "--compress"))
    v.add("zstd-empty", b"", seal(b"", "--compress"))
    v.add("zstd-window-of-8-mib", text, forge(output("zstd", "-c", "--zstd=wlog=23", given=text), flags=1))
    v.patch("zstd-flag-cleared", "damaged", file, 5, b"\0")
    for name, bad in {"window-of-16-mib": output("zstd", "-c", "--zstd=wlog=24", given=text),
                      "no-frame": b"", "not-a-frame": HELLO, "truncated": frame[:-1],
                      "wrong-checksum": frame[:-4] + bytes(4), "extra-byte": frame + b"\0",
                      "two-frames": frame * 2}.items():
        v.add(f"zstd-{name}", "frame", forge(bad, flags=1))


def age_files(v: Vectors) -> None:
    file = output("age", "-r", OWN, given=HELLO)
    zero = b"A" * 43
    v.add("age-by-age", HELLO, file)
    v.add("age-unknown-stanzas", HELLO, forge_age(b"-> a b\n\n-> ssh-rsa c\n" + b"A" * 64 + b"\nAA\n"))
    v.add("age-armor", "unsealed", output("age", "--armor", "-r", OWN, given=HELLO))
    v.add("age-passphrase", "unsupported", forge_age(b"-> scrypt %s 10\n%s\n" % (zero[:22], zero)))
    v.add("age-no-stanza", "damaged", file[:22], file[file.index(b"--- "):])
    v.add("age-stanza-added", "damaged", file[:22], b"-> a\n\n", file[22:])
    v.patch("age-version", "unsupported", file, 20, b"2")
    v.patch("age-mac-changed", "damaged", file, file.index(b"--- ") + 4, zero)
    for name, lines in {
            "share-of-low-order": b"-> X25519 %s\n%s\n" % (zero, zero),
            "share-not-canonical": b"-> X25519 C%sB\n%s\n" % (zero[2:], zero),
            "extra-argument": b"-> X25519 C%s a\n%s\n" % (zero[1:], zero),
            "short-wrapped-key": b"-> X25519 C%s\nAA\n" % zero[1:], "empty-argument": b"-> a  b\n\n",
            "long-line": b"-> a\n" + b"A" * 65 + b"\n", "carriage-return": b"-> a\r\n\n",
            "header-too-long": b"-> a\n\n" * 3000}.items():
        v.add(f"age-{name}", "damaged", forge_age(lines))


def main() -> None:
    v = Vectors()
    v.add("nothing", "unsealed")
    v.add("plain-text", "unsealed", LONG[:100])
    bodies(v, "aes")
    bodies(v, "chacha", "--algorithm", "chacha20-poly1305")
    bodies(v, "age", "--age")
    envelopes(v)
    frames(v)
    age_files(v)
    (HERE / "seal-vectors-v1.bin").write_bytes(v.pool)
    (HERE / "seal-vectors-v1.txt").write_text("\n".join(v.lines) + "\n")


if __name__ == "__main__":
    main()
