"""The API fields, labels and annotations that the model's components read, found in their source.

A field of the OpenAPI schema counts as read if its parent does, and the source names it: as an
attribute where the model has one for it, and otherwise as a string. Names are not resolved to
types, so the list errs on the long side. Validation and defaulting alone do not count. Nor does
a status, which components write, unless a create request may set it.
"""

from __future__ import annotations

import ast
import re
import typing
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import attrs

import wavetank.model
from wavetank.model.api.codec import field_codecs
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.schema import openapi
from wavetank.search.generation.variations.boundaries import (
    qualified_field_name,
    schema_struct_name,
)

ROOT = Path(wavetank.model.__file__).parent

COMPONENTS = ("controllers", "scheduler", "kubelet", "machines", "services", "apiserver/admission")

_NOT_ACCESSORS = re.compile(
    r"validation|rules|defaults|conversion|rows|kind|gates|hints|queries|^codec|causes|time"
)
"""Matches the modules of ``api/`` through which components do not read objects."""

_WELL_KNOWN = re.compile(r"([\w.-]+\.)?(kubernetes|k8s)\.io/[\w.-]+")


@cache
def _attributes_and_strings(skipped: frozenset[str]) -> tuple[set[str], set[str]]:
    """Return the attributes and the strings in the source, except in ``skipped`` modules."""
    files = [path for each in COMPONENTS for path in (ROOT / each).rglob("*.py")]
    files += [path for path in ROOT.glob("api/*.py") if not _NOT_ACCESSORS.search(path.name)]
    attributes, strings = set(), set()
    for path in (*files, ROOT / "apiserver/eviction.py"):
        if path.relative_to(ROOT).as_posix() in skipped:
            continue
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.Attribute):
                attributes.add(node.attr)
            elif isinstance(node, ast.Constant) and isinstance(node.value, str):
                strings.add(node.value)
    return attributes, strings


def well_known_keys(skipped: frozenset[str]) -> set[str]:
    """Return the labels, annotations, taints and finalizers in Kubernetes's own domains."""
    return {
        each
        for each in _attributes_and_strings(skipped)[1]
        if _WELL_KNOWN.fullmatch(each) and "/v1" not in each
    }


def read_fields(kind: str, skipped: frozenset[str]) -> dict[str, openapi.FieldSchema]:
    """Return the fields of a kind that are read, by names such as ``JobSpec.parallelism``."""
    return dict(
        _read_struct_fields(
            schema_struct_name(kind), KINDS[kind].cls, KINDS[kind].keeps_status, skipped
        )
    )


@cache
def _read_struct_fields(
    struct: str, cls: Any, has_status: bool, skipped: frozenset[str]
) -> list[tuple[str, openapi.FieldSchema]]:
    attributes, strings = _attributes_and_strings(skipped)
    slots = {slot.key: slot.name for slot in field_codecs(cls)} if cls else {}
    hints = typing.get_type_hints(cls) if cls else {}
    fields, found = openapi.struct_fields(struct), []
    fixed = ("kind", "apiVersion", "" if has_status else "status") * ("metadata" in fields)
    for key, field in fields.items():
        if key not in fixed and (slots[key] in attributes if key in slots else key in strings):
            found.append((qualified_field_name(struct, key), field))
            if "/" in field.type:
                inner = next(_attrs_classes_in(hints.get(slots.get(key, ""))), None)
                found += _read_struct_fields(field.type.lstrip("[]{}"), inner, False, skipped)
    return found


def _attrs_classes_in(hint: Any) -> Iterator[type]:
    if isinstance(hint, type) and attrs.has(hint):
        yield hint
    for each in typing.get_args(hint):
        yield from _attrs_classes_in(each)
