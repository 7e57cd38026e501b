"""Recognizes the bearer tokens that ``serve`` issues, so that no trace contains one."""

from __future__ import annotations

import re
from base64 import urlsafe_b64encode

from wavetank.support.secret_annotations import REDACTED

TOKEN_PREFIX = urlsafe_b64encode(b'{"alg":"RS256","kid":"wavetank"}').decode().rstrip("=") + "."
"""The JWT header with which every token starts."""

_TOKEN = re.compile(re.escape(TOKEN_PREFIX) + r"[\w-]+\.[\w-]+", re.ASCII)


def without_tokens(text: str) -> str:
    """Replace each token in the text, wherever a client has put it."""
    return _TOKEN.sub(REDACTED, text) if TOKEN_PREFIX in text else text
