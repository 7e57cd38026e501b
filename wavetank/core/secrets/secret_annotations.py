"""Where copies of a Secret's values may be. Tools such as kapp keep them in its annotations."""

from __future__ import annotations

import re

REDACTED = "redacted"
"""The text that stands for a removed value."""

FREE_TEXT_FIELDS = frozenset(
    ("annotations", "args", "binaryData", "command", "data", "message", "note", "value")
)
"""Fields that accept any text, so a copied value can be replaced without making them invalid."""

LABEL_FIELDS = frozenset(
    (
        "labels",
        "matchLabels",
        "matchExpressions",
        "matchLabelExpressions",
        "selector",
        "nodeSelector",
    )
)

MIN_SEARCHED_LENGTH = 6
"""Length below which a value is not searched for in free text, where it would match by chance."""

MIN_FRAGMENT_LENGTH = 16
"""Length from which a line of a value is hidden in any text. A shorter one may be any file's."""

MIN_WORD_LENGTH = 3
"""Length below which a value is not recognized even as a whole word."""

_PUBLIC_ANNOTATION = re.compile(
    r"kubernetes\.io/service-account\.(name|uid)$|(meta\.)?helm\.sh/|wavetank\b"
    r"|argocd\.argoproj\.io/(hook|sync-)"
)


def is_public_annotation(name: str) -> bool:
    """Return whether an annotation of a Secret is known to hold no copy of its data."""
    return _PUBLIC_ANNOTATION.match(name) is not None
