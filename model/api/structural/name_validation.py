"""Validation of a CustomResourceDefinition's names, versions and JSON paths.

Models ``apis/apiextensions/validation`` of apiextensions-apiserver; schemas are validated in
``definition``. As there, an error in a setting that all versions share is reported once, under
``spec``.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.causes import INVALID, REQUIRED, Cause
from wavetank.model.api.custom_resources import CustomResourceDefinition, CustomResourceVersion
from wavetank.model.api.label_validation import among, named, needed
from wavetank.model.api.name_formats import not_a_1035_label, not_a_subdomain
from wavetank.model.api.untyped_fields import items_of, text_of, within

Causes = Iterator[Cause]


def names_are_good(obj: CustomResourceDefinition) -> Causes:
    """Validate the definition's names, group, scope and versions."""
    spec, names = obj.spec, obj.spec.names
    wanted = f"{names.plural}.{spec.group}"
    if obj.metadata.name != wanted:
        what = f"must be <spec.names.plural>.<spec.group>, which is {wanted!r}"
        yield Cause("metadata.name", INVALID, what)
    yield from needed(spec.group, "spec.group", _not_a_group)
    yield from needed(spec.scope, "spec.scope")
    yield from among(spec.scope or None, ("Cluster", "Namespaced"), "spec.scope")
    for key, name in (
        ("plural", names.plural),
        ("singular", names.singular),
        ("kind", names.kind.lower()),
        ("listKind", text_of(names.rest, "listKind").lower()),
    ):
        yield from needed(name, f"spec.names.{key}", not_a_1035_label)
    for number, name in enumerate(names.short_names):
        yield from named(name, not_a_1035_label, f"spec.names.shortNames[{number}]")
    yield from _versions(spec.versions)


def _not_a_group(text: str) -> str | None:
    return not_a_subdomain(text) or (
        None if "." in text else "must be a domain with at least one dot"
    )


def _versions(versions: tuple[CustomResourceVersion, ...]) -> Causes:
    stored = [version.name for version in versions if version.storage]
    if len(stored) != 1:
        yield Cause("spec.versions", INVALID, "exactly one version must have storage: true")

        yield Cause("status.storedVersions", INVALID, "must contain the storage version")
    if len({version.name for version in versions}) < len(versions):
        yield Cause("spec.versions", INVALID, "must contain unique version names")
    for number, version in enumerate(versions):
        at = f"spec.versions[{number}]"
        yield from named(version.name, not_a_1035_label, f"{at}.name")
        if not number:
            yield from named(version.name or None, not_a_1035_label, "spec.version")
        for rule, is_shared in (
            (_scale, all(each.subresources == version.subresources for each in versions)),
            (_columns, len({each.rest.get(_COLUMNS) for each in versions}) == 1),
        ):
            if not (is_shared and number):
                yield from rule(version, "spec" if is_shared else at)


def _scale(version: CustomResourceVersion, path: str) -> Causes:
    for part in ("spec", "status") if "scale" in version.subresources else ():
        key = f"{part}ReplicasPath"
        json_path = text_of(within(version.subresources, "scale"), key)
        if not json_path.startswith(f".{part}."):
            what = f"expected a path like .{part}.replicas"
            yield Cause(
                f"{path}.subresources.scale.{key}", INVALID if json_path else REQUIRED, what
            )


_COLUMNS = "additionalPrinterColumns"
_TYPES = ("boolean", "date", "integer", "number", "string")


def _columns(version: CustomResourceVersion, path: str) -> Causes:
    for number, column in items_of(version.rest, _COLUMNS):
        at = f"{path}.{_COLUMNS}[{number}]"
        type, json_path = text_of(column, "type"), text_of(column, "jsonPath")
        yield from needed(text_of(column, "name"), f"{at}.name")
        if type not in _TYPES:
            what = f"expected one of {', '.join(_TYPES)}"
            yield Cause(f"{at}.type", INVALID if type else REQUIRED, what)
        if not json_path.startswith("."):
            yield Cause(
                f"{at}.JSONPath",
                INVALID if json_path else REQUIRED,
                "expected a JSON path like .spec.a",
            )
