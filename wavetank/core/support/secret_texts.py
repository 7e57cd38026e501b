"""The values of Secrets that other objects repeat, and their removal from what is written.

Objects are read and simulated with their real values, so hiding a value changes no verdict. The
reader of manifests registers the values here, for the whole process: any output may quote any
input. The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from typing import Any

from wavetank.core.support.secret_annotations import MIN_SEARCHED_LENGTH, REDACTED

BASE64 = re.compile(r"[A-Za-z0-9+/]{8,}={0,2}")
_LINE_START = re.compile(r"\n\s+")
_ELLIPSIS = re.compile(r"( ?\.\.\.|…)")
_PLACEHOLDER = re.compile(rf"{REDACTED}(?:_\d+)?")

_IDENTIFYING_KEYS = ("stable_id", "trigger")
"""Their values must match an acceptance. They name a port, a field or a host, and no credential."""

HIDDEN_IN_TRACES: dict[str, str] = {}
"""The value that each spelling stands for."""

HIDDEN_IN_MESSAGES: dict[str, str] = {}
"""The same without words such as ``rollout``, which messages use in their own sense."""

PUBLIC_TERMS = {
    *("violated", "undecided", "survives", "outage", "rollout"),
    *("wavetank replay", "wavetank show", "traces/"),
}
"""Verdicts and commands, which stay whole in messages. ``check`` adds the ids of its findings."""


def replace_values(
    text: str, spellings: Mapping[str, str], placeholder: Callable[[str], str | None]
) -> str:
    """Replace each spelling, also inside base64. A value without a placeholder stays."""

    def replace_plain(plain: str) -> str:
        found = sorted(filter(unindented(plain).__contains__, spellings), key=len, reverse=True)
        placeholders = {each: new for each in found if (new := placeholder(spellings[each]))}
        if not placeholders:
            return plain
        pattern = "|".join(r"\n\s*".join(map(re.escape, e.split("\n"))) for e in placeholders)
        return re.sub(pattern, lambda each: placeholders[unindented(each[0])], plain)

    def replace_encoded(found: re.Match[str]) -> str:
        decoded = decode_base64(found[0])
        hidden = decoded and replace_plain(decoded)
        return found[0] if hidden == decoded else b64encode(hidden.encode()).decode()

    if not spellings or len(text) < MIN_SEARCHED_LENGTH:
        return text
    return replace_plain(BASE64.sub(replace_encoded, text))


def hide_in_message(text: str) -> str:
    """Return a text without the values, even if it quotes only the start or end of one.

    A value that has been wrapped or escaped is not found, so code that does so calls this first.
    """
    if not HIDDEN_IN_MESSAGES:
        return text
    spellings = HIDDEN_IN_MESSAGES | {each: each for each in PUBLIC_TERMS if each in text}
    hidden = replace_values(text, spellings, lambda e: e if e in PUBLIC_TERMS else REDACTED)
    parts = _ELLIPSIS.split(hidden)
    for index in range(1, len(parts), 2):
        parts[index - 1] = _hide_start_of_value(parts[index - 1])
        parts[index + 1] = _hide_end_of_value(parts[index + 1])
    return "".join(parts)


def _hide_start_of_value(text: str) -> str:
    for start in range(text.rfind("\n") + 1, len(text) - MIN_SEARCHED_LENGTH + 1):
        end = text[start:]
        if any(each.startswith(end) for each in HIDDEN_IN_MESSAGES):
            return text[:start] + REDACTED
    return text


def _hide_end_of_value(text: str) -> str:
    for stop in range(len(text.partition("\n")[0]), MIN_SEARCHED_LENGTH - 1, -1):
        start = text[:stop]
        if any(each.endswith(start) for each in HIDDEN_IN_MESSAGES):
            return REDACTED + text[stop:]
    return text


def may_stand_for(saved: str, real: str) -> bool:
    """Return whether two texts are equal, apart from the placeholders in the first."""
    return bool(re.fullmatch(".+?".join(map(re.escape, _PLACEHOLDER.split(saved))), real))


def original_among(saved: Any, candidates: Collection[Any]) -> Any:
    """Return the candidate that has values where ``saved`` has placeholders, or else ``saved``."""
    text = repr(saved) if HIDDEN_IN_TRACES and candidates else ""
    if not any(REDACTED in each for each in (text, *map(decode_base64, BASE64.findall(text)))):
        return saved
    for each in candidates:
        real = repr(each)
        hidden = replace_values(real, HIDDEN_IN_TRACES, lambda value: REDACTED)
        if hidden != real and (hidden == text or may_stand_for(text, real)):
            return each
    return saved


def format_json(data: Any, **options: Any) -> str:
    """Like ``json.dumps``, but without the values in the strings of a report."""
    return json.dumps(_hide_in_strings(data) if HIDDEN_IN_MESSAGES else data, **options)


def _hide_in_strings(data: Any) -> Any:
    if isinstance(data, dict):
        return {
            key: each if key in _IDENTIFYING_KEYS else _hide_in_strings(each)
            for key, each in data.items()
        }
    if isinstance(data, list | tuple):
        return list(map(_hide_in_strings, data))
    return hide_in_message(data) if isinstance(data, str) else data


def unindented(text: str) -> str:
    """Return a text without the indentation that a block scalar may add."""
    return _LINE_START.sub("\n", text)


def decode_base64(text: str) -> str:
    """Return the text that base64 encodes, or "" if there is none."""
    with suppress(ValueError):
        return b64decode(text + "=" * (-len(text) % 4), validate=True).decode()
    return ""
