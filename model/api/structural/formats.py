"""String formats in custom resource schemas (kube-openapi ``strfmt``)."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from ipaddress import ip_address

from wavetank.model.api.durations import parse_schema_duration
from wavetank.model.api.name_formats import parse_cidr
from wavetank.model.api.times import parse_time

_HEX = "[0-9a-fA-F]"
_UUID_PATTERN = rf"{_HEX}{{8}}-?{_HEX}{{4}}-?%s{_HEX}{{3}}-?%s{_HEX}{{3}}-?{_HEX}{{12}}"
"""A UUID pattern with placeholders for the version digit and the variant digit."""


def _regex_matcher(pattern: str) -> Callable[[str], bool]:
    """Return a matcher for the pattern, compiled on first use because most are never needed."""
    return lambda text: re.fullmatch(pattern, text) is not None


def _is_ip_address(text: str, version: int) -> bool:
    try:
        return ip_address(text).version == version
    except ValueError:
        return False


def _is_date(text: str) -> bool:
    return _regex_matcher(r"\d{4}-\d\d-\d\d")(text) and parse_time(f"{text}T00:00:00Z") is not None


_is_label = _regex_matcher(r"[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?")

_FORMAT_MATCHERS: Mapping[str, Callable[[str], bool]] = {
    "date": _is_date,
    "date-time": lambda text: parse_time(text) is not None,
    "datetime": lambda text: parse_time(text) is not None,
    "duration": lambda text: parse_schema_duration(text) is not None,
    "email": _regex_matcher(r"[^@\s]+@[^@\s]+"),
    "hostname": lambda text: all(map(_is_label, text.removesuffix(".").split("."))),
    "ipv4": lambda text: _is_ip_address(text, 4),
    "ipv6": lambda text: _is_ip_address(text, 6),
    "cidr": lambda text: parse_cidr(text) is not None,
    "mac": _regex_matcher(rf"{_HEX}{{2}}([:-]{_HEX}{{2}}){{5}}"),
    "uri": _regex_matcher(r"([a-zA-Z][a-zA-Z0-9+.-]*:\S+|/\S*)"),
    "uuid": _regex_matcher(_UUID_PATTERN % (_HEX, _HEX)),
    "uuid3": _regex_matcher(_UUID_PATTERN % ("3", _HEX)),
    "uuid4": _regex_matcher(_UUID_PATTERN % ("4", "[89abAB]")),
    "uuid5": _regex_matcher(_UUID_PATTERN % ("5", "[89abAB]")),
    "byte": _regex_matcher(r"(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?"),
    "hexcolor": _regex_matcher(rf"#?({_HEX}{{3}}|{_HEX}{{6}})"),
}


def matches_format(text: str, format: str) -> bool:
    """Return whether the text has the format. An unknown format accepts any text."""
    matcher = _FORMAT_MATCHERS.get(format)
    return matcher is None or matcher(text)
