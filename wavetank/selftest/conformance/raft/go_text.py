"""Parses and quotes values as Go does, because the scripts were written for a Go program.

Error messages are those of Go's ``strconv``, because they appear in the expected output.
"""

from __future__ import annotations

import re

UNSIGNED_INT_PATTERN = re.compile(r"[0-9]+")
SIGNED_INT_PATTERN = re.compile(r"[+-]?[0-9]+")
BOOL_LITERALS = {
    **dict.fromkeys(("1", "t", "T", "TRUE", "true", "True"), True),
    **dict.fromkeys(("0", "f", "F", "FALSE", "false", "False"), False),
}
ESCAPES = {
    "\a": r"\a",
    "\b": r"\b",
    "\f": r"\f",
    "\n": r"\n",
    "\r": r"\r",
    "\t": r"\t",
    "\v": r"\v",
    "\\": r"\\",
    '"': r"\"",
}


class ParseError(ValueError):
    """The text is not a value of the expected type. The message is Go's."""


def parse_uint(text: str) -> int:
    """Parse a 64-bit decimal number as ``strconv.ParseUint`` does."""
    if UNSIGNED_INT_PATTERN.fullmatch(text) is None:
        raise ParseError(f"strconv.ParseUint: parsing {quote(text)}: invalid syntax")
    if int(text) >= 2**64:
        raise ParseError(f"strconv.ParseUint: parsing {quote(text)}: value out of range")
    return int(text)


def parse_int(text: str, function: str = "ParseInt") -> int:
    """Parse a 64-bit decimal number as ``strconv.ParseInt`` does. Errors name ``function``."""
    if SIGNED_INT_PATTERN.fullmatch(text) is None:
        raise ParseError(f"strconv.{function}: parsing {quote(text)}: invalid syntax")
    if not -(2**63) <= int(text) < 2**63:
        raise ParseError(f"strconv.{function}: parsing {quote(text)}: value out of range")
    return int(text)


def parse_bool(text: str) -> bool:
    """Parse a boolean as ``strconv.ParseBool`` does."""
    if text not in BOOL_LITERALS:
        raise ParseError(f"strconv.ParseBool: parsing {quote(text)}: invalid syntax")
    return BOOL_LITERALS[text]


def quote(text: str) -> str:
    """Quote a string as Go's ``%q`` does, with escapes for unprintable characters."""
    return '"' + "".join(map(_escape_character, text)) + '"'


def _escape_character(letter: str) -> str:
    if letter in ESCAPES:
        return ESCAPES[letter]
    if letter.isprintable():
        return letter
    code = ord(letter)
    if code < 0x80:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"
