"""Literal passwords and the copies of Secrets' values, and their removal from what is written.

Objects are read and simulated with their real values, so hiding a value changes no verdict. The
reader of manifests registers the values here, for the whole process: any output may quote any
input. The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from itertools import product
from typing import Any
from urllib.parse import quote, quote_plus

from wavetank.core.secrets.passwords import (
    CREDENTIAL_KEY,
    decode_base64,
    passwords_in,
    replace_passwords,
)
from wavetank.core.secrets.secret_annotations import (
    LABEL_FIELDS,
    MIN_FRAGMENT_LENGTH,
    MIN_SEARCHED_LENGTH,
    MIN_WORD_LENGTH,
    REDACTED,
)
from wavetank.core.secrets.secret_lines import (
    NEIGHBOURING_LINES,
    hide_neighbouring_lines,
    lines_of,
    quoted_spellings,
    register_neighbours,
)

BASE64 = re.compile(r"[A-Za-z0-9+/]{8,}={0,2}")
ORDINARY_WORD = re.compile(r"[A-Za-z][a-z]{,11}")
_NAME_FIELD = re.compile(r"(?i)(?:name|namespace|image|secret|ref)$|^key$")
_LINE_START = re.compile(r"\n\s+")
_LITERAL_BREAK = re.compile(r"""['"]\n[^'"\w\n]+b?['"]""")
_ELLIPSIS = re.compile(r"( ?\.\.\.|…)")
_PLACEHOLDER = re.compile(rf"{REDACTED}(?:_\d+)?")
_AFTER_FIELD_PATH = re.compile(rf"(?i)(?:]\.value|\.(?:args|command)\[\d+]|\.{CREDENTIAL_KEY}) .*")
"""Matches the rest of a line such as ``env[0].value is 'a' instead of 'b'``."""
_QUOTED_VALUE = re.compile(r"""(?<= ['"])[^'"]+(?=['"])""")

_WORD_BEFORE = re.compile(r"([\w./-]{1,200})\W{0,12}\Z")
_GAP_BEFORE_VALUE = r"""(?:\\x0a|\\n|[^\w\n]|value|b(?=['"])){1,12}?"""
"""Matches what is between the two in ``a=x``, ``put('a', b'x')`` and ``key='a', value='x'``."""

# The surroundings of a value. The group has those before it.
_IN_QUOTES = r"""(['"]|\\n)(?:{})(?=(?:\\r)?(?:\\n|\\*['"]))"""
_IN_DIFF = r"(?m)^(E? *[-+] )(?:{})(?=\r?$)"
_AS_OPERAND = r"(\bassert |\bwhere | [=!]= )(?=\d)(?:{})(?![\w.])"
_AS_LINE = r"(?m)^([ \t]*)(?:{})(?=[ \t\r]*$)"
_AS_WORD = r"((?<![A-Za-z\d])|(?<=\\[nrt]))(?:{})(?![A-Za-z\d])"

_CODE = re.compile(r"(?=.*\d|.*[a-z][A-Z])[^\s:=]+=*|[a-z]+(?:-[a-z]+)+")
"""Matches a line that is no word and no setting, such as a recovery code."""

_MIN_QUOTED_PASSWORD_LENGTH = 4

_IDENTIFYING_KEYS = ("stable_id", "trigger")
"""The JSON keys whose values must match an acceptance. They name no credential."""

HIDDEN_IN_TRACES: dict[str, str] = {}
"""The value that each spelling stands for."""

HIDDEN_IN_MESSAGES: dict[str, str] = {}
"""``HIDDEN_IN_TRACES`` without words such as ``rollout``, which messages use in their own sense."""

LITERAL_PASSWORDS: set[str] = set()
"""The spellings of all literal passwords. Even a short one is hidden after its setting's name."""

PASSWORDS_AFTER_WORDS: set[tuple[str, str]] = set()
"""The key or word before a password in etcd that is not searched for, and that password."""

WHOLE_VALUES: set[str] = set()
"""The base64 of each value in a test's Secrets, and the long lines of those and of etcd's.

Messages lose them wherever no letter or digit is next to them.
"""

QUOTED_VALUES: set[str] = set()
"""The values, lines and passwords that are too short or too ordinary to be searched for.

Messages lose them where they stand alone: as in ``b'4711'``, ``assert 4711 == 0`` or ``+ 4711``.
"""

SHORT_CODES: set[str] = set()
"""The short lines of values that no text has by chance. Messages lose them like long lines."""

PUBLIC_TERMS = {
    *("violated", "undecided", "survives", "outage", "rollout"),
    *("wavetank replay", "wavetank show", "traces/"),
}
"""Verdicts and commands, which stay whole in messages. ``check`` adds the ids of its findings."""


def register_passwords(data: Any) -> None:
    """Keep the literal passwords in JSON data out of all output.

    One that is short, a word, or part of a name is not searched for, as that would garble reports.
    """
    passwords = set(passwords_in(data)) - LITERAL_PASSWORDS
    names = "\n".join(_names_in(data)) if passwords else ""
    for password in sorted(passwords):
        _register(password, spellings_of(password), names)


def register_stored_password(
    password: str,
    key: str,
    value: str,
    data: bytes,
    other_spellings: Callable[[str], Iterable[str]],
    other_words: Iterable[str],
) -> None:
    """Like :func:`register_passwords`, for a password in the value of one of etcd's keys.

    Reports show such a value in many forms, and libraries send its ``data`` in base64. A short
    one is hidden only after its key, or after the ``other_words`` that stand for that key.
    """
    spellings = {*spellings_of(password), *other_spellings(password)}
    if not _register(password, spellings):
        found = _WORD_BEFORE.search(value.rpartition(password)[0][-300:])
        before = key if found is None else found[1]
        PASSWORDS_AFTER_WORDS.update(product((before, *other_words), spellings))
    if "\n" in password:  # a report or pytest's diff may quote its lines apart
        register_lines(password)
    encoded = b64encode(data).decode().rstrip("=")
    if BASE64.fullmatch(encoded):  # an assertion may quote only its start or its end
        HIDDEN_IN_MESSAGES[encoded] = password


def register_lines(
    value: str, is_private: Callable[[str], bool] = lambda line: len(line) >= MIN_WORD_LENGTH
) -> None:
    """Keep the lines of a value out of messages. One that is not private needs its neighbour."""
    lines = lines_of(value)
    register_neighbours(lines)
    for indented in lines:
        line = indented.strip()
        if not is_private(line):
            continue
        if len(line) >= MIN_FRAGMENT_LENGTH:
            WHOLE_VALUES.update(quoted_spellings(line))
        elif len(line) >= MIN_SEARCHED_LENGTH and _CODE.fullmatch(line):
            SHORT_CODES.update(quoted_spellings(line))
        else:
            QUOTED_VALUES.update(quoted_spellings(line), quoted_spellings(indented))


def _register(password: str, spellings: Iterable[str], names: str = "") -> bool:
    """Return whether the password is searched for in any text."""
    values = dict.fromkeys(spellings, password)
    LITERAL_PASSWORDS.update((password, *values))
    is_name = all(each in names for each in password.split("/"))
    if is_name or ORDINARY_WORD.fullmatch(password):
        return False
    if len(password) < MIN_SEARCHED_LENGTH:
        if len(password) >= _MIN_QUOTED_PASSWORD_LENGTH:  # such as a PIN
            QUOTED_VALUES.update(quoted_spellings(password))
        return False
    HIDDEN_IN_TRACES.update(values)
    HIDDEN_IN_MESSAGES.update(values)
    return True


def _names_in(data: Any, field: str = "") -> Iterator[str]:
    """Yield the keys, labels, images and names of objects in JSON data."""
    if isinstance(data, dict):
        for key, each in data.items():
            yield str(key)
            if key != "data":
                yield from _names_in(each, "name" if field in LABEL_FIELDS else str(key))
    elif isinstance(data, list):
        for each in data:
            yield from _names_in(each, field)
    elif _NAME_FIELD.search(field) and not passwords_in({field: data}):
        yield str(data)


def _hide_literal_passwords(text: str) -> str:
    if not LITERAL_PASSWORDS:
        return text

    def hide_quoted(found: re.Match[str]) -> str:
        return REDACTED if found[0] in LITERAL_PASSWORDS else found[0]

    quoted = (each for each in PASSWORDS_AFTER_WORDS if each[1] in text)
    for word, password in sorted(quoted, reverse=True):  # one may begin with another
        pattern = rf"({re.escape(word)}{_GAP_BEFORE_VALUE}){re.escape(password)}(?!\w)"
        text = re.sub(pattern, rf"\1{REDACTED}", text)
    text = _AFTER_FIELD_PATH.sub(lambda rest: _QUOTED_VALUE.sub(hide_quoted, rest[0]), text)
    return replace_passwords(text, lambda each: REDACTED if each in LITERAL_PASSWORDS else None)


def replace_values(
    text: str,
    spellings: Mapping[str, str],
    placeholder: Callable[[str], str | None],
    *,
    keeps_base64: bool = True,
) -> str:
    """Replace each spelling, also inside base64. A value without a placeholder stays.

    Unless it ``keeps_base64``, ``redacted`` replaces all of a base64 text that has a value. An
    encoded placeholder would look like a value to a reader.
    """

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
        if hidden == decoded:
            return found[0]
        return b64encode(hidden.encode()).decode() if keeps_base64 else REDACTED

    if not spellings or len(text) < MIN_SEARCHED_LENGTH:
        return text
    return replace_plain(BASE64.sub(replace_encoded, text))


def has_hidden_values() -> bool:
    """Return whether this process knows any value that a message must not have."""
    short = QUOTED_VALUES or SHORT_CODES or NEIGHBOURING_LINES
    return bool(HIDDEN_IN_MESSAGES or LITERAL_PASSWORDS or WHOLE_VALUES or short)


def may_have_value(text: str) -> bool:
    """Return whether a text has a known value in any place, even one that is short or a word."""
    known = (*HIDDEN_IN_TRACES, *HIDDEN_IN_MESSAGES, *LITERAL_PASSWORDS, *WHOLE_VALUES)
    short = (*QUOTED_VALUES, *SHORT_CODES)
    words = (each for each in (*known, *short) if len(each) >= MIN_WORD_LENGTH)
    if any(each in text for each in words):
        return True
    return hide_in_message(replace_values(text, HIDDEN_IN_TRACES, lambda e: REDACTED)) != text


def hide_in_message(text: str) -> str:
    """Return a text without the values, even if it quotes only the start or end of one.

    A value that has been wrapped or escaped is not found, so code that does so calls this first.
    """
    text = hide_neighbouring_lines(_hide_searched_values(text))
    text = _replace_between(text, WHOLE_VALUES, _AS_WORD)
    text = _replace_between(text, SHORT_CODES, _AS_WORD)
    return _replace_between(text, QUOTED_VALUES, _IN_QUOTES, _IN_DIFF, _AS_OPERAND)


def hide_lone_values(text: str) -> str:
    """Return a text of the user's code without the short values that are all of a line."""
    return _replace_between(text, QUOTED_VALUES, _AS_LINE)


def hide_distinctive_values(text: str) -> str:
    """Like :func:`hide_in_message`, but keep the values that a text may have by chance."""
    return _replace_between(_hide_searched_values(text), WHOLE_VALUES, _AS_WORD)


def _replace_between(text: str, values: Collection[str], *contexts: str) -> str:
    found = sorted((each for each in values if each in text), key=len, reverse=True)
    if found:
        for context in contexts:
            text = re.sub(context.format("|".join(map(re.escape, found))), rf"\1{REDACTED}", text)
    return text


def _hide_searched_values(text: str) -> str:
    if not HIDDEN_IN_MESSAGES:
        return _hide_literal_passwords(text)
    text = _unwrapped(text)
    spellings = HIDDEN_IN_MESSAGES | {each: each for each in PUBLIC_TERMS if each in text}
    hidden = replace_values(
        text, spellings, lambda e: e if e in PUBLIC_TERMS else REDACTED, keeps_base64=False
    )
    parts = _ELLIPSIS.split(hidden)
    for index in range(1, len(parts), 2):
        parts[index - 1] = _hide_start_of_value(parts[index - 1])
        parts[index + 1] = _hide_end_of_value(parts[index + 1])
    return _hide_literal_passwords("".join(parts))


def _unwrapped(text: str) -> str:
    """Join the pieces into which ``pprint`` cuts long literals, if a value is cut that way."""
    joined = _LITERAL_BREAK.sub("", text)
    if joined == text:
        return text
    is_cut = any(joined.count(each) > text.count(each) for each in HIDDEN_IN_MESSAGES)
    return joined if is_cut else text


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
    first, *others = map(re.escape, _PLACEHOLDER.split(saved))
    # Atomic groups, or the time for a text that differs would be exponential.
    middle = "".join(f"(?>.+?{each})" for each in others[:-1])
    pattern = f"{first}{middle}.+{others[-1]}" if others else first
    return bool(re.fullmatch(pattern, real, re.DOTALL))


def original_among(saved: Any, candidates: Collection[Any]) -> Any:
    """Return the candidate that has values where ``saved`` has placeholders, or else ``saved``."""
    text = repr(saved) if (HIDDEN_IN_TRACES or has_hidden_values()) and candidates else ""
    if not any(REDACTED in each for each in (text, *map(decode_base64, BASE64.findall(text)))):
        return saved
    for each in candidates:
        real = repr(each)
        hidden = _hide_literal_passwords(replace_values(real, HIDDEN_IN_TRACES, lambda e: REDACTED))
        hidden = _replace_between(hidden, WHOLE_VALUES, _AS_WORD)
        if hidden != real and (hidden == text or may_stand_for(text, real)):
            return each
    return saved


def format_json(data: Any, **options: Any) -> str:
    """Like ``json.dumps``, but without the values in the strings of a report."""
    return json.dumps(_hide_in_strings(data) if has_hidden_values() else data, **options)


def _hide_in_strings(data: Any) -> Any:
    if isinstance(data, dict):
        return {
            key: each if key in _IDENTIFYING_KEYS else _hide_in_strings(each)
            for key, each in data.items()
        }
    if isinstance(data, list | tuple):
        return list(map(_hide_in_strings, data))
    return hide_in_message(data) if isinstance(data, str) else data


def spellings_of(text: str) -> Iterator[str]:
    """Yield a text as YAML, JSON, Python, a URL and base64 may spell it."""
    data = text.encode(errors="replace")
    lines = unindented(text)
    escaped = json.dumps(text)[1:-1]
    yield from (lines, escaped, repr(text)[1:-1], lines.replace("'", "''"))
    yield from (repr(data)[2:-1], ascii(text)[1:-1])
    yield json.dumps(escaped)[1:-1]  # the summary of a patch quotes a JSON document as a string
    yield from (quote(data, safe=""), quote_plus(data), b64encode(data).decode().rstrip("="))


def unindented(text: str) -> str:
    """Return a text without the indentation that a block scalar may add."""
    return _LINE_START.sub("\n", text)
