"""The value formats that ``table`` names. Each returns an error message, or None if valid."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from ipaddress import ip_interface
from typing import Any

from wavetank.model.api import name_formats as names
from wavetank.model.api.container_validation import resource_is_good
from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.label_validation import labels_are_good
from wavetank.model.api.struct_validation import struct_is_good
from wavetank.model.api.untyped_fields import text_of, within
from wavetank.model.api.validation import annotations_are_good, path_segment_name
from wavetank.model.frozen_map import FrozenMap

Format = Callable[[Any], str | None]


def _like(pattern: str, expected: str) -> Format:
    return lambda text: None if re.fullmatch(pattern, text) else f"expected {expected}"


def _first(*reasons: str | None) -> str | None:
    return next(filter(None, reasons), None)


def _struct(name: str) -> Format:
    return lambda value: _first(*(each.message for each in struct_is_good(value, name, "")))


def _driver(text: str) -> str | None:
    return names.not_a_subdomain(text.lower(), most=63)


def _strict(text: str) -> str | None:
    """Check that a well-formed address or CIDR means the same to every program."""
    try:
        found = ip_interface(text.strip())
    except ValueError:
        return None
    if getattr(found.ip, "ipv4_mapped", None):
        return "must not be an IPv4-mapped IPv6 address"
    is_exact = found.ip == found.network.network_address
    return None if is_exact else f"must not have bits set beyond the prefix; use {found.network}"


def _canonical(text: str) -> str | None:
    if names.not_an_address(address := text.partition("/")[0]):
        return None
    short = str(ip_interface(address).ip)
    return _strict(text) or (None if short == address else f"must be written {short}")


def _attribute(text: str) -> str | None:
    """Check a DRA attribute name: a C identifier, with an optional domain."""
    domain, slash, name = text.rpartition("/")
    return (_driver(domain) if slash else None) or _ATTRIBUTE_ID(name)


_ATTRIBUTE_ID = _like(r"[A-Za-z_]\w{0,31}", "an identifier of at most 32 characters")


def _template(metadata: Rest) -> str | None:
    """Check the metadata of a claim template."""
    causes = (
        *labels_are_good(within(metadata, "labels"), ""),
        *annotations_are_good(within(metadata, "annotations")),
    )
    others = sorted(set(metadata) - {"labels", "annotations"})
    return f"{others[0]} cannot be set" if others else _first(*(c.message for c in causes))


def _secret(reference: Rest) -> str | None:
    name, namespace = text_of(reference, "name"), text_of(reference, "namespace")
    if not name or not namespace:
        return "expected a name and a namespace"
    return names.not_a_subdomain(name) or names.not_a_label(namespace)


def _target(*counts: int) -> Format:
    """Return a check that a metric target has this many of ``value`` and ``averageValue``."""
    what = "expected either value or averageValue"
    return lambda target: (
        None if ("value" in target) + ("averageValue" in target) in counts else what
    )


_USAGES = (
    "any|(cert|crl) sign|(client|server) auth|(code |ocsp )?signing|content commitment|s/mime|"
    "(data|key) encipherment|(de|en)cipher only|digital signature|email protection|key agreement|"
    "ipsec (end system|tunnel|user)|(microsoft|netscape) sgc|timestamping"
)
_VERBS = r"\*|create|delete|deletecollection|get|list|patch|proxy|update|watch"
_NUMBER, _SYSCTL = "(0|[1-9][0-9]*)", "[a-z0-9]([-_a-z0-9]*[a-z0-9])?"

FORMATS: Mapping[str, Format] = {
    "absolute": _like(r"\*|/[^ ]*", "a path that starts with '/', or '*'"),
    "account": lambda text: None if text == "*" else names.not_a_subdomain(text),
    "api_version": _like(r"([-a-z0-9.]*/)?[a-z]([-a-z0-9]*[a-z0-9])?", "a version like apps/v1"),
    "attribute": lambda text: _attribute(text) if "/" in text else "expected domain/name",
    "attributes": lambda entries: _first(*map(_attribute, entries)),
    "canonical": _canonical,
    "class": lambda text: names.not_a_subdomain(text) if text else None,
    "downward": lambda text: "must not contain '..'" if ".." in text.split("/") else None,
    "driver": _driver,
    "extended": lambda text: (
        names.not_a_qualified_name(text) if "/" in text else "expected a name like example.com/gpu"
    ),
    "header": _like(r"[-A-Za-z0-9]+", "an HTTP header name of letters, digits and '-'"),
    "https": _like(r"(?i)https://[^/?#@ ]+(/[^?#]*)?[?#]*", "a URL like https://host/path"),
    "identifier": _like(r"[A-Za-z_]\w*", "a CEL identifier"),
    "inside": names.not_a_path_inside,
    "iscsi": _like(
        r"iqn\.\d{4}-\d{2}\.[-.a-zA-Z0-9]+:[^,;*&$|\s]+|eui.[a-zA-Z0-9]{16}|naa.[a-zA-Z0-9]{32}",
        "an iSCSI name like iqn.2001-04.com.example:disk",
    ),
    "json_path": _like(r"(\.(spec|status)\..*)?", "a path under .spec or .status"),
    "kind": lambda text: names.not_a_1035_label(text.lower()),
    "label": names.not_a_label,
    "label1035": names.not_a_1035_label,
    "label_value": names.not_a_label_value,
    "namespace": lambda text: None if text == "*" else names.not_a_label(text),
    "nodes": _struct("core/v1/NodeSelector"),
    "object": lambda value: None if isinstance(value, FrozenMap) else "expected an object",
    "parameters": lambda entries: "a key must not be empty" if "" in entries else None,
    "pool": lambda text: _first(*map(names.not_a_subdomain, text.split("/"))),
    "prefix": lambda text: "must not contain dots" if "." in text else None,
    "provisioner": lambda text: names.not_a_qualified_name(text.lower()),
    "qualified": names.not_a_qualified_name,
    "resource": lambda name: _first(*(each.message for each in resource_is_good(name, 0, ""))),
    "search": lambda text: (
        None if text == "." else names.not_a_subdomain(text.removesuffix(".").replace("_", "a"))
    ),
    "secret": _secret,
    "segment": path_segment_name,
    "segments": lambda text: (
        _first(*map(names.not_a_subdomain, text[1:].removesuffix("/").split("/")))
        if text[:1] == "/" and text[1:]
        else None
    ),
    "selector": _struct("meta/v1/LabelSelector"),
    "semver": _like(rf"{_NUMBER}(\.{_NUMBER}){{2}}([-+][-+.\w]+)?", "a version like 1.2.3"),
    "set": lambda text: None if text else "must not be empty",
    "signer": lambda text: (
        _first(*map(names.not_a_subdomain, text.split("/")))
        if text.count("/") == 1 and "." in text.partition("/")[0]
        else "expected a name like example.com/signer"
    ),
    "strict": _strict,
    "subdomain": names.not_a_subdomain,
    "sysctl": _like(rf"({_SYSCTL}[./])*{_SYSCTL}", "a name like net.core.somaxconn"),
    "template": _template,
    "trimmed": _like(r"\S(.*\S)?", "a name without surrounding whitespace"),
    "true": lambda value: None if value else "must be true or unset",
    "url_path": _like(r"[-\w/.~%!$&'()*+,;=:]*", "only characters of a URL path"),
    "usage": _like(_USAGES, "a key usage like 'client auth'"),
    "value": _target(1),
    "values": _target(1, 2),
    "variable": names.not_a_variable,
    "verb": _like(_VERBS, "an API verb like get, or '*'"),
    "visible": lambda text: "must not start with '..'" if re.match(r"\.\.[^/]", text) else None,
}
