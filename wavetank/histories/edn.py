"""As much of EDN as Jepsen's histories need (github.com/edn-format/edn).

Rules of this file: an atom stays the text that it is written as, for values are only compared and
shown; ``nil`` is None; a vector, list, set or map is the tuple of what is in it; tags are dropped.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[\[\](){}]|[^\s,\[\](){}"]+')
_CLOSING = {"[": "]", "(": ")", "{": "}"}

DEPTH_MOST = 100


def forms(text: str) -> Iterator[Any]:
    """The values in a text, in order. Raises ``ValueError`` where brackets do not fit."""
    inside: list[tuple[str, list[Any]]] = []
    for token in _TOKEN.findall(text):
        value = None if token in ("nil", "null") else token
        if token in _CLOSING:
            inside.append((_CLOSING[token], []))
            if len(inside) > DEPTH_MOST:
                raise ValueError(f"more than {DEPTH_MOST} brackets are open")
            continue
        if token in "])}":
            if not inside or inside[-1][0] != token:
                raise ValueError(f"{token} closes nothing")
            value = tuple(inside.pop()[1])
        elif token.startswith("#"):
            continue
        if inside:
            inside[-1][1].append(value)
        else:
            yield value
    if inside:
        raise ValueError(f"{inside[-1][0]} is missing")


def written(value: Any) -> str:
    """``[1 nil]``."""
    if isinstance(value, tuple):
        return f"[{' '.join(map(written, value))}]"
    return "nil" if value is None else str(value)
