"""Recognizes the API server's bearer tokens and secret paths, so that no trace contains one."""

from __future__ import annotations

import re
from base64 import b64decode, b64encode, urlsafe_b64encode

from wavetank.core.secrets.secret_annotations import REDACTED
from wavetank.core.servers.secret_path import SECRET_PATH_MARK

TOKEN_PREFIX = urlsafe_b64encode(b'{"alg":"RS256","kid":"wavetank"}').decode().rstrip("=") + "."
"""The JWT header with which every token starts."""

_TOKEN = re.compile(
    rf"{re.escape(TOKEN_PREFIX)}[\w-]+\.[\w-]+|{SECRET_PATH_MARK}\w{{32}}", re.ASCII
)
_BASE64 = re.compile(r"[A-Za-z0-9+/]{64,}={0,2}")
_ENCODED_PREFIXES = tuple(
    b64encode(prefix[n : n + length].encode()).decode()
    for prefix, length in ((TOKEN_PREFIX, 39), (SECRET_PATH_MARK, 15))
    for n in range(3)
)
"""Base64 text that contains a token contains one of these, depending on the token's offset."""


def without_tokens(text: str) -> str:
    """Replace each token in the text, wherever a client has put it, also in base64."""
    if any(each in text for each in _ENCODED_PREFIXES):
        text = _BASE64.sub(lambda found: _without_encoded_tokens(found[0]), text)
    return _TOKEN.sub(REDACTED, text) if TOKEN_PREFIX in text or SECRET_PATH_MARK in text else text


def _without_encoded_tokens(text: str) -> str:
    if not any(each in text for each in _ENCODED_PREFIXES):
        return text
    try:
        decoded = b64decode(text).decode("latin-1")
    except ValueError:
        decoded = ""
    redacted = _TOKEN.sub(REDACTED, decoded)
    return REDACTED if redacted == decoded else b64encode(redacted.encode("latin-1")).decode()
