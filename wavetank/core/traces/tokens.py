"""Recognizes the bearer tokens that ``serve`` issues, so that no trace contains one."""

from __future__ import annotations

import re
from base64 import b64decode, b64encode, urlsafe_b64encode

from wavetank.core.support.secret_annotations import REDACTED

TOKEN_PREFIX = urlsafe_b64encode(b'{"alg":"RS256","kid":"wavetank"}').decode().rstrip("=") + "."
"""The JWT header with which every token starts."""

_TOKEN = re.compile(re.escape(TOKEN_PREFIX) + r"[\w-]+\.[\w-]+", re.ASCII)
_BASE64 = re.compile(r"[A-Za-z0-9+/]{64,}={0,2}")
_ENCODED_PREFIXES = tuple(b64encode(TOKEN_PREFIX[n : n + 39].encode()).decode() for n in range(3))
"""Base64 text that contains a token contains one of these, depending on the token's offset."""


def without_tokens(text: str) -> str:
    """Replace each token in the text, wherever a client has put it, also in base64."""
    if any(each in text for each in _ENCODED_PREFIXES):
        text = _BASE64.sub(lambda found: _without_encoded_tokens(found[0]), text)
    return _TOKEN.sub(REDACTED, text) if TOKEN_PREFIX in text else text


def _without_encoded_tokens(text: str) -> str:
    if not any(each in text for each in _ENCODED_PREFIXES):
        return text
    try:
        decoded = b64decode(text).decode("latin-1")
    except ValueError:
        decoded = ""
    redacted = _TOKEN.sub(REDACTED, decoded)
    return REDACTED if redacted == decoded else b64encode(redacted.encode("latin-1")).decode()
