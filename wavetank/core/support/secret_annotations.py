"""Which annotations of a Secret may be saved. Tools such as kapp keep its data in others."""

from __future__ import annotations

import re

REDACTED = "redacted"
"""The text that stands for a removed value."""

_PUBLIC_ANNOTATION = re.compile(
    r"kubernetes\.io/service-account\.(name|uid)$|(meta\.)?helm\.sh/|wavetank\b"
    r"|argocd\.argoproj\.io/(hook|sync-)"
)


def is_public_annotation(name: str) -> bool:
    """Return whether an annotation of a Secret is known to hold no copy of its data."""
    return _PUBLIC_ANNOTATION.match(name) is not None
