"""Format checks for names, label keys and values, IP addresses and paths.

Models apimachinery ``pkg/util/validation`` (RFC 1123 and 1035 names, qualified names, label
values). Each function returns None for a valid string, and otherwise a message that describes the
required format.
"""

from __future__ import annotations

import re
from functools import lru_cache
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network

_DNS_LABEL_PATTERN = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?"
_DNS_SUBDOMAIN_PATTERN = rf"{_DNS_LABEL_PATTERN}(\.{_DNS_LABEL_PATTERN})*"
_QUALIFIED_NAME_PATTERN = r"([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]"


@lru_cache(4096)
def _format_error(text: str, max_length: int, pattern: str, mismatch: str) -> str | None:
    """Check the length of the text, and then return ``mismatch`` unless the pattern matches it."""
    if len(text) > max_length:
        return f"must be no more than {max_length} characters"
    return None if re.fullmatch(pattern, text) else mismatch


def dns_subdomain_error(text: str, most: int = 253) -> str | None:
    """Check for a lowercase RFC 1123 subdomain, the format of most object names.

    ``most`` is the maximum length.
    """
    return _format_error(
        text,
        most,
        _DNS_SUBDOMAIN_PATTERN,
        "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or "
        "'.', and must start and end with an alphanumeric character (like 'example.com')",
    )


def dns_label_error(text: str, most: int = 63) -> str | None:
    """Check for a lowercase RFC 1123 label, the format of namespace and container names.

    ``most`` is the maximum length.
    """
    return _format_error(
        text,
        most,
        _DNS_LABEL_PATTERN,
        "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and "
        "must start and end with an alphanumeric character (like 'my-name' or '123-abc')",
    )


def dns_1035_label_error(text: str) -> str | None:
    """Check for an RFC 1035 label, which starts with a letter: the format of Service names."""
    return _format_error(
        text,
        63,
        "[a-z]([-a-z0-9]*[a-z0-9])?",
        "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an "
        "alphabetic character, and end with an alphanumeric character "
        "(like 'my-name' or 'abc-123')",
    )


def qualified_name_error(text: str) -> str | None:
    """Check a label or annotation key: ``name`` or ``example.com/name``."""
    prefix, slash, name = text.rpartition("/")
    if slash and dns_subdomain_error(prefix):
        return f"prefix part {dns_subdomain_error(prefix)}"
    if not name:
        return "name part must be non-empty"
    error = _format_error(
        name,
        63,
        _QUALIFIED_NAME_PATTERN,
        "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
        "alphanumeric character (like 'MyName', 'my.name' or '123-abc')",
    )
    return error and f"name part {error}"


def label_value_error(text: str) -> str | None:
    """Check a label value."""
    return _format_error(
        text,
        63,
        f"|{_QUALIFIED_NAME_PATTERN}",
        "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or "
        "'.', and must start and end with an alphanumeric character (like 'MyValue' or '12345')",
    )


def config_key_error(text: str) -> str | None:
    """Check a ConfigMap or Secret key."""
    if text == "." or text.startswith(".."):
        return "must not be '.' or start with '..'"
    return _format_error(
        text,
        253,
        "[-._a-zA-Z0-9]+",
        "a valid config key must consist of alphanumeric characters, '-', '_' or '.'",
    )


def port_name_error(text: str) -> str | None:
    """Check a container port name (an IANA service name)."""
    error = _format_error(
        text,
        15,
        "[a-z0-9]+(-[a-z0-9]+)*",
        "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-), and neither "
        "start nor end with one nor have two in a row",
    )
    return error or (None if re.search("[a-z]", text) else "must contain at least one letter (a-z)")


def env_var_name_error(text: str) -> str | None:
    """Check an environment variable name. Since Kubernetes 1.32 most characters are allowed."""
    if text and all(" " <= each <= "~" and each != "=" for each in text):
        return None
    return "must consist only of printable ASCII characters other than '='"


def ip_address_error(text: str) -> str | None:
    """Check for an IPv4 or IPv6 address."""
    try:
        ip_address(text)
    except ValueError:
        return "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"
    return None


def cidr_error(text: str) -> str | None:
    """Check for a CIDR with a prefix length. Host bits may be set."""
    return "expected a CIDR like 10.0.0.0/8" if parse_cidr(text) is None else None


def parse_cidr(text: str, *, strict: bool = False) -> IPv4Network | IPv6Network | None:
    """Parse a CIDR with a prefix length, or return None. ``strict`` rejects host bits."""
    try:
        return ip_network(text, strict=strict) if "/" in text else None
    except ValueError:
        return None


def relative_path_error(text: str) -> str | None:
    """Check for a relative path without ``..`` elements."""
    if text.startswith("/"):
        return "must be a relative path"
    return "must not contain '..'" if ".." in text.split("/") else None
