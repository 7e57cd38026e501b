"""Represents any bytes as a key or a value of the model, which has text, and keeps their order.

UTF-8 sorts like its code points, so it stands for itself. Other bytes must sort between two
characters: ``d0 c0`` follows everything that begins with U+043F (``d0 bf``), and precedes U+0440
(``d1 80``). So from the first such byte on, the text has:

1. the last character that sorts before the remaining bytes,
2. U+10FFFF, which sorts after whatever else can follow that character,
3. the remaining bytes: ASCII as it is, and any other byte as a private-use character.

That reserves the noncharacter U+10FFFF, so its own bytes count as not being UTF-8.
"""

from __future__ import annotations

import re
from bisect import bisect_left

_MARK = "\U0010ffff"
_SURROGATES = range(0xD800, 0xE000)

_ESCAPES = {byte: 0x10FE00 + byte for byte in range(0x80, 0x100)}
_UNESCAPES = {escape: 0xDC00 + byte for byte, escape in _ESCAPES.items()}
"""To the characters that ``surrogateescape`` encodes as these bytes."""

_ESCAPES_START = re.compile(f"(?s).{_MARK}(?=[\U0010fe80-\U0010feff])")


def text_of(data: bytes) -> str:
    """Return the text that stands for these bytes."""
    try:
        text = data.decode()
    except UnicodeDecodeError as error:
        text = data[: error.start].decode()
    text = text.partition(_MARK)[0]
    rest = data[len(text.encode()) :]
    if not rest:
        return text
    return text + _character_before(rest) + _MARK + rest.decode("latin-1").translate(_ESCAPES)


def _character_before(data: bytes) -> str:
    def encoded(code_point: int) -> bytes:
        return chr(code_point).encode(errors="surrogatepass")

    code_point = bisect_left(range(ord(_MARK)), data, key=encoded) - 1
    return chr(_SURROGATES.start - 1 if code_point in _SURROGATES else code_point)


def bytes_of(text: str) -> bytes:
    """Return the bytes for which a whole key or value stands."""
    found = _ESCAPES_START.search(text) if _MARK in text else None
    if found is None:
        return text.encode()
    return text[: found.start()].encode() + bytes_in(text[found.end() :])


def bytes_in(text: str) -> bytes:
    """Return the bytes of a part of a value, or of a sentence that quotes several.

    Unlike :func:`bytes_of`, this takes the private-use characters for bytes wherever they are.
    """
    return _ESCAPES_START.sub("", text).translate(_UNESCAPES).encode(errors="surrogateescape")
