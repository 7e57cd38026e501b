"""The rule that recognizes a literal password by the name of its setting or its place in a URL.

The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any
from urllib.parse import unquote_plus

from wavetank.core.secrets.secret_annotations import LABEL_FIELDS, REDACTED

Replace = Callable[[str], str | None]
"""Returns the placeholder for a password, or None to keep the password."""

_PINNED_THINGS = ("cpu", "core", "numa", "node", "gpio", "version", "image", "cert")
_PIN = (
    r"(?=pin)"
    + "".join(rf"(?<!{each})(?<!{each}[_.-])" for each in _PINNED_THINGS)
    + r"(?:(?<![a-z])|(?-i:(?<=[a-z])(?=P)|(?=Pi))|(?<=card|user)|(?<=sim))"
    + r"pin(?:[_.-]?(?:code|number))?"
)
"""Matches the word in ``card_pin`` and ``cardPin``, but not in ``spin`` or ``cpu-pin``."""

_HINT = (
    r"pass|pw|secret|token|cred|auth|key|salt|dsn|erlang.?cookie"
    rf"|\bpin\b|{_PIN}[_.-]?\d*(?![\w.-])"
)
_PASSWORD_WORD = (
    r"pass(?:word|wd|phrase)|(?<!by)(?<!com)(?<!proxy_)(?<!cgi_)(?<!sgi_)(?<!grpc_)pass|pwd?"
    rf"|(?<!by)(?<!com)pass[_.-]?code|{_PIN}|token|api[_.-]?key|client[_.-]?secret"
)

CREDENTIAL_KEY = (
    rf"(?<![\w-])(?!existing)[\w-]{{0,40}}?(?:{_PASSWORD_WORD}|masterauth|erlang.?cookie"
    r"|(?<!pull)(?<!pull[_-])(?<!tls)(?<!tls[_-])secret|credentials?"
    r"|(?:access|private|secret|encryption|signing|license|master)[_.-]?key)"
)
"""Matches the name of a setting whose value is probably a credential, in lower case."""

CREDENTIAL_NAME = re.compile(rf"(?i)(?!existing|.*(?:name|ref)$).*(?:{_HINT})")
"""Matches any name that suggests a credential, also ``TOKEN_TTL``."""

_SETTING_NAME = re.compile(rf"(?i){CREDENTIAL_KEY}[_.-]?\d*$")
_FIELD_NAME = re.compile(rf"(?i)(?!existing).*(?:{_PASSWORD_WORD})$")
"""In an API object, a field such as ``secret`` or ``secretKey`` refers to a Secret."""

_GENERATED = re.compile(r"(?=.*\d)(?:(?=.*[a-z])(?=.*[A-Z])[^\s.:]{8,}|[a-z\d]{20,})")
_NO_PASSWORD = re.compile(
    r"(?i:true|false|yes|no|on|off|null|none|enabled|disabled|required|optional)|[\d~*{\[]?|[|>][+-]?"
    r"|\{}|\[]|<[a-z ]+>"  # such as <any value> in the expected state of an operator
    r"|(?:\$[({]|\{\{|`|[a-z][\w+]*://).*|\$[A-Z_][A-Z\d_]*|\$[a-z_]+"  # a reference or a URL
    r"|\.{0,2}/[a-z]+(?:/[\w.-]+)*/?"  # a path
)
_PIN_NAME = re.compile(rf"(?i){_PIN}[_.-]?\d*$")
_NO_PIN = re.compile(r"\d\d?(?:[,-]\d\d?(?:,\d\d?(?:-\d\d?)?)*)?|[v=~^<>]*\d+(?:\.\d+)+\S*")
"""Matches the number of a hardware pin, a list of CPUs, or a pinned version."""

_PLACEHOLDER = re.compile(rf'{REDACTED}(?:[_-]\d+)?!?\s*|\{{"{REDACTED}":.*')
_FIELDS_WITHOUT_PASSWORDS = LABEL_FIELDS | {"description", "expression", "pattern", "rule"}

_NAME = rf"(?<![\w.-])(?P<name>(?=[\w.-]{{0,60}}?(?i:{_HINT}))[\w.-]++)"
_NEXT_SETTING = r"""[;&,][\w ]{1,30}=|&&|["'][,\]})]|(?<! ) ++(?:#|--?\w|[\w.]+=|\\\n)"""
_NOT_NESTED = r"""(?![{\[]++\\?["']?[\w.-]++\\?["']?[:=])"""
_QUOTED = (
    r"""b?(?:(?:""(?="))?"(?P<double>(?:[^"\\\n]|\\.)*+)"|\\"(?P<escaped>.*?)\\"|"""
    r"""'(?P<single>(?:[^'\n]|'')*+)')"""
)
_WORD = rf"""(?:{_QUOTED}|{_NOT_NESTED}(?P<plain>(?:(?!{_NEXT_SETTING})\S)+(?<![;,"'\]}})])))"""
_LINE = rf"(?:{_QUOTED}|{_NOT_NESTED}(?P<plain>(?:(?!{_NEXT_SETTING}).)+(?<![\s;,])))"
_INLINE_SETTING = rf"""{_NAME}\\?["']?\]?(?:=(?![=>])| +=>? +| *:(?: +|(?=["'\\]))){_WORD}"""

_NEXT_ARGUMENT = "\x1f"
"""Joins a list of arguments. Regular expressions take this control character for white space."""
_GAP = rf"(?:[ {_NEXT_ARGUMENT}]|\\\n)++"
_ARGUMENTS = rf"(?:\\\n|[^\n;|&]){{0,300}}?[ {_NEXT_ARGUMENT}]"
_COMMAND_FORMS = (
    rf"\b(?:mysql|mariadb){_ARGUMENTS}-p{_WORD}",
    rf"\b(?:redis|valkey)-cli{_ARGUMENTS}-a{_GAP}{_WORD}",
    rf"\b(?:mongo(?:sh|dump|restore)?|sshpass)(?=\s){_ARGUMENTS}-p{_GAP}(?!-){_WORD}",
    rf"\bsqlcmd{_ARGUMENTS}-P{_GAP}{_WORD}",
    rf"""\bcurl{_ARGUMENTS}(?:-u|--user){_GAP}["']?[\w.@-]+:{_WORD}""",
)
"""Options that have a password only for these programs."""

_FORMS = (
    r"PRIVATE KEY-----\s*+(?P<plain>(?:\s*+(?!-----)\S)++)\s*-----END",
    # URLs, and the data source names of Go's MySQL driver and of Oracle.
    r'://(?:[^/\s:@",]+@(?=[^/\s:@",]+:[^/\s@",]+@))?[^/\s:@"]*:(?!\d+[/,?])'
    r'(?P<plain>(?:(?!://)[^\s@"])+(?:@[^\s@",?]*)*)@',
    r"://(?P<plain>[\w-]{20,})@",
    r"""(?<![^\s"'=])\w+:(?P<plain>\S{1,200})@tcp\(""",
    r"jdbc:oracle:\w+:\w+/(?P<plain>[^\s@]{1,200})@",
    # A variable, as YAML, JSON, XML, Python or PHP writes it, and its default in a reference.
    rf"""(?:name|key)["']?[:=] ?["']?{_NAME}["']?,?\s*["']?value["']?[:=] ?{_WORD}""",
    rf"""define\( *["']{_NAME}["'], *{_QUOTED}""",
    rf"\$\{{{_NAME}:-?+(?![?+])(?P<plain>[^{{}}\n]+)}}",
    # A line of a configuration file, or a whole argument. A shell's variable is in upper case.
    rf"(?m)^(?P<indent> *){_NAME}: +[|>][+-]?\n\s*(?P<plain>.+(?:\n(?P=indent) .*)*)",
    rf"(?m)^[ \t]*(?:- )?{_NAME}(?:: +|[ \t]+=[ \t]*|(?<=[a-z])= *){_LINE}",
    # The same without "=" or ":". A name such as "token" may also start a sentence.
    r"(?m)^[ \t]*(?:\w+_header +)?(?=\w+[_-]|requirepass|masterauth|password)"
    rf"{_NAME}[ \t]+(?![=:]){_WORD};?\r?$",
    rf"\bsentinel auth-pass +\S+ +{_WORD}",
    # A setting within a line.
    rf"(?<=\w;){_NAME}=(?P<plain>[^;\n\"']+)(?=;)",
    _INLINE_SETTING,
    rf"""(?=-){_NAME}(?:{_GAP}|["'], ?(?=["']))(?!["']?-){_WORD}""",
    rf"<{_NAME}>(?:<!\[CDATA\[)?(?P<plain>[^<\n]+?)(?:]]>)?</",
    # Commands, SQL and headers.
    *_COMMAND_FORMS,
    r"\b(?:PASSWORD|with password|(?i:identified (?:with \w+ )?by)) +'(?P<single>(?:[^'\n]|'')++)'",
    r"\b(?:Bearer|Basic) (?P<plain>(?![A-Za-z][a-z-]+\.?(?!\S))[\w.~+/=-]{8,})",
)
"""Where a text has a password. The last group has it, unless a ``name`` is not a credential's.

A text can be a line of a megabyte, so a part that may run to its end and then fail has a limit.
"""
_MAY_HAVE_PASSWORD = re.compile(
    rf"(?i){_HINT}|@|mysql|mariadb|-cli|mongo|sqlcmd|curl|identified|Bearer|Basic"
)


def _is_password(name: str, value: str, names: re.Pattern[str] = _SETTING_NAME) -> bool:
    # A name such as ``PASSWORD_POLICY`` or ``KEY`` counts only if its value looks generated.
    if not CREDENTIAL_NAME.match(name) or _NO_PASSWORD.fullmatch(value):
        return False
    if _PLACEHOLDER.fullmatch(value) or _PLACEHOLDER.fullmatch(decode_base64(value)):
        return False
    if _NO_PIN.fullmatch(value) and _PIN_NAME.search(name):
        return False
    return bool(names.search(name) or (names is _SETTING_NAME and _GENERATED.fullmatch(value)))


def replace_passwords(
    text: str,
    replace: Replace,
    forms: tuple[str, ...] = _FORMS,
    *,
    unless: re.Pattern[str] | None = None,
) -> str:
    """Replace the passwords in the URLs, settings and options of a text.

    A setting stays if ``unless`` is found in it.
    """

    def replace_setting(found: re.Match[str]) -> str:
        return found[0] if unless and unless.search(found[0]) else _replace_value(replace, found)

    for form in _forms_with_passwords(text, forms):
        text = re.sub(form, replace_setting, text)
    return text


def replace_passwords_in_lists(text: str, replace: Replace) -> str:
    """Replace the passwords of the commands that a text has as lists of Python or JSON."""
    for separator in ("', '", '", "', '","'):
        if separator in text:
            text = separator.join(_map_command(text.split(separator), replace))
    return text


@lru_cache(maxsize=4096)
def _forms_with_passwords(text: str, forms: tuple[str, ...]) -> tuple[str, ...]:
    """Cached, because each trace has the same large files of ConfigMaps."""
    if not _MAY_HAVE_PASSWORD.search(text):
        return ()
    hide = partial(_replace_value, lambda password: REDACTED)
    return tuple(form for form in forms if re.sub(form, hide, text) != text)


def _replace_value(replace: Replace, found: re.Match[str], is_nested: bool = False) -> str:
    start, stop = found.span(found.lastindex or 0)
    value = found.string[start:stop]
    if _is_password(found.groupdict().get("name", "password"), value):
        value = replace(value) or value
    elif not is_nested:  # as in --auth-options=password=x
        value = re.sub(_INLINE_SETTING, partial(_replace_value, replace, is_nested=True), value)
    return found.string[found.start() : start] + value + found.string[stop : found.end()]


def map_passwords(data: Any, replace: Replace, name: str = "", is_setting: bool = False) -> Any:
    """Replace the passwords in JSON data that is the content of the field ``name``.

    With ``is_setting``, the application chose that name, as it does for a variable.
    """
    if name in _FIELDS_WITHOUT_PASSWORDS and not (is_setting and isinstance(data, str)):
        return data
    if isinstance(data, dict):
        if name == "binaryData":
            return {key: _map_base64(each, replace, str(key)) for key, each in data.items()}
        if data.get("kind") == "Secret" and isinstance(data.get("data"), dict):
            return data | {"data": map_passwords(data["data"], replace, "binaryData")}
        is_setting |= name in ("data", "stringData", "env")
        return {
            key: map_passwords(each, replace, _name_of_value(data), True)
            if key == "value"
            else map_passwords(each, replace, str(key), is_setting)
            for key, each in data.items()
        }
    if isinstance(data, list):
        data = _map_command(data, replace)
        return [
            map_passwords(each, replace, previous, True)
            if _is_option(previous) and not _is_option(each)
            else map_passwords(each, replace, "" if isinstance(each, dict) else name, is_setting)
            for previous, each in zip(["", *data], data, strict=False)
        ]
    if not isinstance(data, str | int):
        return data
    text = str(data).strip()
    if _is_password(name, text, _SETTING_NAME if is_setting else _FIELD_NAME):
        placeholder = replace(text)
        return data if placeholder is None else placeholder if isinstance(data, str) else 0
    if isinstance(data, int):
        return data
    embedded = map_embedded_json(data, lambda each: map_passwords(each, replace, "", is_setting))
    return replace_passwords(data, replace) if embedded is None else embedded


def number_passwords(data: Any) -> Any:
    """Return JSON data with numbered placeholders, so that different passwords still differ."""
    numbers: dict[str, int] = {}
    return map_passwords(data, lambda e: f"{REDACTED}_{numbers.setdefault(e, len(numbers) + 1)}")


def _map_command(arguments: list[Any], replace: Replace) -> list[Any]:
    """Replace the passwords in a list such as ``[redis-cli, -a, x]``."""
    if not all(isinstance(e, str) for e in arguments):
        return arguments
    line = replace_passwords(_NEXT_ARGUMENT.join(arguments), replace, _COMMAND_FORMS)
    hidden = line.split(_NEXT_ARGUMENT)
    return hidden if len(hidden) == len(arguments) else arguments


def _map_base64(value: Any, replace: Replace, name: str) -> Any:
    text = decode_base64(str(value))
    hidden = map_passwords(text, replace, name, True)
    return value if hidden == text else b64encode(hidden.encode()).decode()


def _name_of_value(parent: dict[str, Any]) -> str:
    """Return the name of a variable, or of the field that an operation of a JSON patch sets."""
    name = str(parent.get("name") or parent.get("path", "")).rpartition("/")[2]
    return "key" if name == "value" else name  # a patch has only the index of the variable


def _is_option(argument: Any) -> bool:
    return isinstance(argument, str) and bool(re.fullmatch(r"--?[\w.-]+", argument))


def map_embedded_json(text: str, change: Callable[[Any], Any]) -> str | None:
    """Change the object or list that a text holds as JSON. Return None if it holds none."""
    if text.lstrip().startswith(("{", "[")):
        with suppress(ValueError, RecursionError):
            data = json.loads(text)
            changed = change(data)
            ending = text[len(text.rstrip()) :]  # kubectl ends its annotation with a line feed
            return text if changed == data else json.dumps(changed, separators=(",", ":")) + ending
    return None


def decode_base64(text: str) -> str:
    """Return the text that base64 encodes, or "" if there is none."""
    with suppress(ValueError):
        return b64decode(text + "=" * (-len(text) % 4), validate=True).decode()
    return ""


def passwords_in(data: Any) -> list[str]:
    """Return the passwords in a text or in JSON data, also URL-decoded."""
    return _collect_passwords(data, "", is_setting=isinstance(data, str))


def setting_passwords(name: str, value: str) -> list[str]:
    """Like :func:`passwords_in`, for the value of a setting that an application has named."""
    return _collect_passwords(value, name, is_setting=True)


def _collect_passwords(data: Any, name: str, *, is_setting: bool) -> list[str]:
    passwords: list[str] = []

    def collect(password: str) -> str:
        passwords.extend((password, unquote_plus(password)))
        return REDACTED

    map_passwords(data, collect, name, is_setting)
    return passwords
