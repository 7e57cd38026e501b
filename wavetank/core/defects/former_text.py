"""Translates a source edit that quotes the model by the names of an earlier release."""

from __future__ import annotations

import builtins
import re
import warnings
from functools import cache
from types import FunctionType

from wavetank.core.support.deprecation import aliases

_VARIABLES = {"world": "state", "layer": "model", "wish": "operation", "told": "reported"}
"""The local variables and parameters that were renamed throughout the model."""

_NAME = re.compile(r"(?<![\w.\"'])[A-Za-z_]\w*")
_OWN_VARIABLE = re.compile(r"(\w+) :?= |\b(?:for|as|def|import|lambda) ([\w, ]+?)(?: in |[(:\n]|$)")


def present_text(old: str, new: str, function: FunctionType, source: str) -> tuple[str, str]:
    """Return the two texts of an edit of ``function``, with the names that its ``source`` has now.

    Text that needs no translation, or that none makes valid, is returned as it is.
    """
    known = {*function.__globals__, *vars(builtins), *_NAME.findall(source)}
    own = {name for found in _OWN_VARIABLE.findall(new) for name in _NAME.findall(" ".join(found))}
    renamed = {}
    for name in {*_NAME.findall(new)} - known - (own - {*_NAME.findall(old)}):
        present = [each for each in _present_names().get(name, ()) if each in known]
        local = aliases().get(f"{function.__module__}:{name}", "").rpartition(":")[2]
        if present:
            renamed[name] = local if local in present else present[0]
    quoted = old
    if old not in source and len(found := list(re.finditer(_pattern(old), source))) == 1:
        quoted = found[0][0]
        words = zip(re.findall(r"\w+", old), re.findall(r"\w+", quoted), strict=True)
        renamed |= {former: present for former, present in words if former != present}
    translated = _NAME.sub(lambda name: renamed.get(name[0], name[0]), new)
    if (quoted, translated) != (old, new):
        edit = f"a SourceEdit of {function.__module__}.{function.__qualname__}"
        advice = f"replace {quoted!r} with {translated!r}"
        warnings.warn(f"{edit} uses former names; {advice}", DeprecationWarning, stacklevel=2)
    return quoted, translated


@cache
def _present_names() -> dict[str, list[str]]:
    """Return the present names of everything that once had a name, in any module."""
    names = {former: [present] for former, present in _VARIABLES.items()}
    for former, present in aliases().items():
        if ":" in former:
            names.setdefault(former.partition(":")[2], []).append(present.partition(":")[2])
    return names


def _pattern(text: str) -> str:
    """Return a pattern for the text under any present names, and with any line breaks."""
    body = text.strip()
    tokens = re.findall(r"\w+|\S", re.sub(r",(?=\s*[)\]}])", "", body))
    parts = []
    for token in tokens:
        choices = "|".join(map(re.escape, dict.fromkeys((token, *_present_names().get(token, ())))))
        if token in ")]}":
            parts.append(rf"(?:,\s*)?{choices}")
        else:
            parts.append(rf"\b(?:{choices})\b" if re.match(r"\w", token) else choices)
    before, _, after = text.partition(body) if body else (text, "", "")
    return re.escape(before) + r"\s*".join(parts) + re.escape(after)
