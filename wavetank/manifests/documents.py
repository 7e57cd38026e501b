"""Splits manifest text into documents, one for each object, before they are decoded."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from functools import cached_property
from hashlib import sha256
from typing import Any

from attrs import evolve, frozen

from wavetank.core.settings.namespaces import current_namespace
from wavetank.manifests.helm_sources import HelmSources
from wavetank.manifests.located_yaml import (
    LocatedValue,
    SourceLocation,
    WarningCallback,
    non_breaking_space_hint,
    parse_documents,
)
from wavetank.model.api.kind_table import KINDS

SOPS_ENCRYPTED_PREFIX = "ENC["
"""How a value starts that SOPS has encrypted."""


@frozen(eq=False)
class Document:
    """One object of the input as it is written, with its location."""

    item: LocatedValue
    place: SourceLocation

    @classmethod
    def of(cls, data: Mapping[str, Any], place: SourceLocation) -> Document:
        """Return plain data as a document whose fields are all at ``place``."""
        return cls(copy_line_numbers(data, None, place.line), place)

    def get(self, path: str, default: Any = "") -> Any:
        """Return the value at a dotted path, or ``default`` if it is unset or of another type."""
        return self.item.get(path, default)

    def part(self, path: str) -> Document:
        """Return the mapping at a dotted path, which is empty if there is none."""
        return Document(self.item.at(path, dict) or LocatedValue({}, self.item.line), self.place)

    def each(self, path: str) -> list[Document]:
        """Return the mappings in the list at a dotted path."""
        items = found.value if (found := self.item.at(path, list)) else ()
        return [Document(each, self.place) for each in items if isinstance(each.value, dict)]

    def moved_to(self, place: SourceLocation, like: LocatedValue | None = None) -> Document:
        """Return the document at another location, with the lines of its fields in ``like``."""
        return Document(copy_line_numbers(self.item.plain(), like, place.line), place)

    def with_metadata(self, name: str, value: Any) -> Document:
        """Return the document with a field of its metadata set, or removed for an empty value."""
        if (metadata := self.item.at("metadata", dict)) is None:
            return self
        fields = dict(metadata.value)
        old = fields.pop(name, None)
        fields |= {name: copy_line_numbers(value, old, metadata.line)} if value else {}
        item = self.item.value | {"metadata": LocatedValue(fields, metadata.line)}
        return Document(LocatedValue(item, self.item.line), self.place)

    def in_namespace(self, namespace: str) -> Document:
        """Return the document in this namespace, unless it names one or is cluster-scoped."""
        is_placed = not namespace or not self.namespace or self.get("metadata.namespace")
        return self if is_placed else self.with_metadata("namespace", namespace)

    @cached_property
    def key(self) -> tuple[str, str, str]:
        """What identifies it in a cluster."""
        return self.kind, self.namespace, self.name

    @cached_property
    def kind(self) -> str:
        """The kind with its API group, unless that is built in: ``Website.example.com``."""
        kind = self.get("kind")
        group = self.get("apiVersion").rpartition("/")[0]
        return str(kind if "." not in group or self.is_built_in else f"{kind}.{group}")

    @property
    def is_built_in(self) -> bool:
        """Whether the model knows its kind."""
        row = KINDS.get(self.get("kind"))
        group = self.get("apiVersion").rpartition("/")[0]
        return row is not None and ("." not in group or group.endswith(".k8s.io"))

    @property
    def name(self) -> str:
        """The object's name, or the prefix of the name that is generated."""
        return str(self.get("metadata.name") or self.get("metadata.generateName"))

    @property
    def namespace(self) -> str:
        """The object's namespace, or "" for a built-in kind that has none."""
        if self.is_built_in and not KINDS[self.kind].namespaced:
            return ""
        return self.get("metadata.namespace") or current_namespace()

    @cached_property
    def pod_labels(self) -> dict[str, Any]:
        """The labels of the pod that it is, or of its pod template."""
        path = "metadata.labels" if self.kind == "Pod" else "spec.template.metadata.labels"
        return dict(self.get(path, {}))

    @cached_property
    def title(self) -> str:
        """The kind and key: ``Service shop/web``."""
        return f"{self.get('kind')} {'/'.join(filter(None, (self.namespace, self.name)))}"

    @cached_property
    def text(self) -> str:
        """The object as JSON, without comments, layout or the order of keys."""
        return json.dumps(self.item.plain(), sort_keys=True, default=str)


def digest_of(*parts: object) -> str:
    """Return a digest of bytes, and of values whose ``repr`` is stable."""
    digest = sha256()
    for part in parts:
        content = part if isinstance(part, bytes) else ascii(part).encode()
        digest.update(b"%d:" % len(content) + content)
    return digest.hexdigest()[:24]


def split_documents(
    name: str, text: str, warn: WarningCallback = lambda warning: None
) -> Iterator[Document]:
    """Yield the objects of a text, with lists expanded. Raises ``BadInput``."""
    sources = HelmSources(text)
    first = getattr(text, "line", 1)
    for number, document in parse_documents(text, name, warn):
        for item, place in _expand_lists(document, SourceLocation(name, number, document.line)):
            template = sources.template_at(place.line - first + 1)
            yield Document(_with_sops_placeholders(item), evolve(place, template=template))


def _with_sops_placeholders(item: LocatedValue) -> LocatedValue:
    """Return an object that SOPS has encrypted with its keys, and placeholders for their values."""
    fields = dict(item.value)
    if "sops" not in fields or not isinstance(fields.pop("sops").value, dict):
        return item
    # "e30=" is "{}" in base64.
    for name, placeholder in (("data", "e30="), ("stringData", "{}")):
        if item.get("kind") == "Secret" and (data := item.at(name, dict)):
            values = {
                key: LocatedValue(placeholder, each.line)
                if string_or_empty(each)[:4] == SOPS_ENCRYPTED_PREFIX
                else each
                for key, each in data.value.items()
            }
            fields[name] = LocatedValue(values, data.line)
    return LocatedValue(fields, item.line)


def copy_line_numbers(value: Any, like: LocatedValue | None, line: int) -> LocatedValue:
    """Give each field the line of the same field in ``like``, or else that of its parent."""
    line, parts = (line, None) if like is None else (like.line, like.value)
    if isinstance(value, Mapping):
        fields = parts if isinstance(parts, dict) else {}
        return LocatedValue(
            {k: copy_line_numbers(v, fields.get(k), line) for k, v in value.items()}, line
        )
    if isinstance(value, list | tuple):
        items = dict(enumerate(parts if isinstance(parts, list) else ()))
        return LocatedValue(
            [copy_line_numbers(each, items.get(n), line) for n, each in enumerate(value)], line
        )
    return LocatedValue(value, line)


def _expand_lists(
    document: LocatedValue, place: SourceLocation, path: str = ""
) -> Iterator[tuple[LocatedValue, SourceLocation]]:
    """Yield the document, or each item if it is a list, with its location.

    Lists have no name, so a named document is an object even if its kind is like ``AllowList``.
    """
    value = document.value
    if not isinstance(value, dict):
        message = (
            "expected an object"
            if path
            else "expected an object with apiVersion, kind and metadata"
        )
        hint = non_breaking_space_hint(value)
        raise evolve(place, path=path, line=document.line).error(message + hint)
    kind = document.get("kind")
    items = value.get("items")
    item_kind = kind.removesuffix("List")
    named = document.at("metadata.name") is not None
    if not kind.endswith("List") or (item_kind and (items is None or named)):
        yield document, evolve(place, path=path, line=document.line)
        return
    if item_kind and items is not None and items.value is None:
        return  # an empty list of `kubectl cluster-info dump`
    if items is None or not isinstance(items.value, list):
        raise evolve(place, path="items").error("expected a list of objects")
    for number, item in enumerate(items.value):
        if item_kind and isinstance(item.value, dict) and "kind" not in item.value:
            inherited = {
                "kind": LocatedValue(item_kind, item.line),
                "apiVersion": value.get("apiVersion"),
            }
            item = LocatedValue(
                {**{k: v for k, v in inherited.items() if v is not None}, **item.value}, item.line
            )
        item_path = f"{path}.items[{number}]".lstrip(".")
        yield from _expand_lists(item, place, item_path)


def string_or_empty(given: LocatedValue | None) -> str:
    """Return the value if it is a string, else ""."""
    return given.value if given is not None and isinstance(given.value, str) else ""
