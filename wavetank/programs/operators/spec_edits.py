"""Edits of the fields of a custom resource, as merge patches that its CRD accepts."""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any

from attrs import evolve, frozen

from wavetank.manifests.field_values import (
    Path,
    alternative_values,
    field_name,
    walk_fields,
    with_value,
)
from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_mapping import ABSENT, freeze, thaw
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.structural.schema import NOTHING_SAID, Node, of_field
from wavetank.model.apiserver.custom_resources import custom_causes
from wavetank.model.apiserver.handler_options import Terms

MAX_EDITS = 24
"""Maximum number of edits per resource."""

_SIZE_FIELD = re.compile("(replicas?|size|count|instances|members|nodes|workers)$", re.I)
_VOLUME_FIELD = re.compile("storage|volume|disk|persistence|capacity|size", re.I)
_VERSION_FIELD = re.compile("(image|tag|version)$", re.I)
_IDENTITY_FIELD = re.compile("(name|ref|selector|matchLabels|class)$", re.I)
"""Strings in or below these fields refer to something else, or are usually immutable."""
_CREATION_FIELD = re.compile("^(init(ial|db)?|bootstrap|restore|seed|dataSource)([A-Z_]|$)")
"""By convention, these fields and those below them are read only when a resource is created."""
_PORT_FIELD = re.compile(r"([._]port|Port)$")
_SHARED_MAP = re.compile("(labels|annotations|limits|requests|selector)$", re.I)


@frozen
class SpecEdit:
    """An edit: the ``field``, its new ``value``, and the merge ``patch`` that sets it.

    ``is_guess``: whether the schema leaves open that the value makes sense.
    ``revert``: the edit that undoes it, for a count or a switch.
    """

    field: str
    value: Any
    patch: Any
    is_guess: bool
    revert: SpecEdit | None = None

    @property
    def is_port(self) -> bool:
        """Whether it changes a port, which some APIs fix at creation without a rule in the CRD."""
        return bool(_PORT_FIELD.search(self.field))


def spec_edits(resource: CustomResource, objects: Sequence[Any]) -> list[SpecEdit]:
    """Return edits of a resource: counts, volume sizes, versions, then the shallowest fields."""
    definitions = (each for each in objects if isinstance(each, CustomResourceDefinition))
    rows = {names: row for each in definitions for names, row in defined_kinds(each)}
    row = rows.get((resource.api_version, resource.custom_kind))
    root = row.schema.root if row and row.schema else NOTHING_SAID
    content = {"spec": thaw(resource.spec), **thaw(resource.rest)}
    names = {each.metadata.name for each in objects}

    def edits_of(path: Path, value: Any, node: Node) -> Iterator[SpecEdit]:
        for other in _other_values(path, value, node):
            edited = with_value(content, root, path, other)
            rest = {key: each for key, each in edited.items() if key != "spec"}
            new = evolve(resource, spec=freeze(edited["spec"]), rest=freeze(rest))
            if not custom_causes(new, resource, Terms(row=row)):
                field = "".join(f"[{p}]" if isinstance(p, int) else f".{p}" for p in path)
                is_reversible = isinstance(other, bool) or _rank(path, value) == 0
                is_known = "enum" in node or is_reversible or _rank(path, value) == 1
                is_known &= value is not ABSENT
                old = None if value is ABSENT else value
                revert = SpecEdit(field[1:], old, _merge_patch(content, edited), False)
                patch = _merge_patch(edited, content)
                yield SpecEdit(
                    field[1:], other, patch, not is_known, revert if is_reversible else None
                )

    fields = [
        (path, value, node)
        for key, part in content.items()
        for path, value, node in walk_fields(part, of_field(root, key) or NOTHING_SAID, (key,))
        if _is_editable(path, value, node) and not (isinstance(value, str) and value in names)
    ]
    fields.sort(key=lambda each: (_rank(each[0], each[1]), len(each[0])))
    return list(islice((edit for each in fields for edit in edits_of(*each)), MAX_EDITS))


def _is_editable(path: Path, value: Any, node: Node) -> bool:
    """Accept scalars, collections that can lose an entry, and the spec's unset switches."""
    if any(_CREATION_FIELD.match(str(each)) for each in path):
        return False
    if value is ABSENT:
        is_count = node.get("type") == "integer" and bool(_SIZE_FIELD.search(field_name(path)))
        return len(path) == 2 and (is_count or node.get("type") == "boolean")
    if isinstance(value, dict):
        is_own = "additionalProperties" in node and not _SHARED_MAP.search(field_name(path))
        return is_own and len(path) > 1 and len(value) > 1
    return len(value) > 1 if isinstance(value, list) else isinstance(value, int | float | str)


def _rank(path: Path, value: Any) -> int:
    if value is ABSENT:
        return 4
    if type(value) is int and _SIZE_FIELD.search(field_name(path)):
        return 0
    is_volume = any(_VOLUME_FIELD.search(str(each)) for each in path)
    if is_volume and re.fullmatch(r"\d+[MGT]i?", str(value)):
        return 1
    return 2 if _VERSION_FIELD.search(field_name(path)) else 3


def _other_values(path: Path, value: Any, node: Node) -> Iterator[Any]:
    if value is ABSENT:
        is_switch, default = node.get("type") == "boolean", node.get("default")
        yield not default if is_switch else (default or node.get("minimum") or 1) + 1
        return
    if isinstance(value, list | dict):
        yield value[:-1] if isinstance(value, list) else dict([*value.items()][:-1])
        return
    if isinstance(value, str) and "enum" not in node:
        if any(isinstance(each, str) and _IDENTITY_FIELD.search(each) for each in path):
            return
        if (text := _decode_base64(value)) is not None:
            yield b64encode(f"{text}2".encode()).decode()
            return
    others = alternative_values(value, node, field_name(path))
    yield from islice(others, 2 if "enum" in node or _rank(path, value) == 0 else 1)


def _decode_base64(value: str) -> str | None:
    """Return the ASCII text that a string encodes, or None if it does not look like base64."""
    try:
        text = b64decode(value, validate=True).decode("ascii")
    except ValueError:
        return None
    return text if text and text.strip().isprintable() else None


def _merge_patch(new: Any, old: Any) -> Any:
    """Return the merge patch from ``old`` to ``new``. It replaces a list whole."""
    if not (isinstance(new, dict) and isinstance(old, dict)):
        return new
    changed = (key for key in old | new if new.get(key) != old.get(key))
    return {key: _merge_patch(new.get(key), old.get(key)) for key in changed}
