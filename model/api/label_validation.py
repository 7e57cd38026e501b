"""Validation of labels and label selectors, and generic field validators.

Models ``apimachinery/pkg/apis/meta/v1/validation``. Each function yields causes. The cause for an
invalid label has the path of the map that contains the label.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping
from typing import Any

from wavetank.model.api.causes import (
    DUPLICATE,
    FORBIDDEN,
    INVALID,
    NOT_SUPPORTED,
    REQUIRED,
    Cause,
    Causes,
)
from wavetank.model.api.json_mapping import to_camel_case
from wavetank.model.api.name_formats import label_value_error
from wavetank.model.api.name_formats import qualified_name_error as not_a_key
from wavetank.model.api.schema import openapi
from wavetank.model.api.selectors import LabelSelector, Requirement


def validate_non_negative(value: int | None, path: str) -> Causes:
    """Validate that a count or a number of seconds is not negative."""
    if value is not None and value < 0:
        yield Cause(path, INVALID, f"expected at least 0, found {value}")


def validate_non_negative_fields(struct: object, path: str, *attributes: str) -> Causes:
    """Apply :func:`validate_non_negative` to these attributes of the struct at this path."""
    for attribute in attributes:
        value = getattr(struct, attribute)
        if value is not None and value < 0:  # only an error needs the path
            yield from validate_non_negative(value, f"{path}.{to_camel_case(attribute)}")


def validate_range(value: int | None, path: str, least: int, most: int | None = None) -> Causes:
    """Validate that a number is within inclusive bounds. None means unset and is accepted."""
    if value is not None and (value < least or (most is not None and value > most)):
        expected = f"at least {least}" if most is None else f"{least} to {most}"
        yield Cause(path, INVALID, f"expected {expected}, found {value}")


def validate_immutable(old: object, new: object, path: str) -> Causes:
    """Validate that an update keeps a field's value (``ValidateImmutableField``)."""
    if old != new:
        yield Cause(path, INVALID, "field is immutable")


def validate_unique(key: Hashable, earlier: set[Any], path: str, described: str) -> Causes:
    """Validate that a list item's key is not one of the ``earlier`` ones, and add it to them."""
    if key in earlier:
        yield Cause(path, DUPLICATE, f"{described} is given twice")
    earlier.add(key)


def validate_unique_name(name: str, earlier: set[str], item_path: str) -> Causes:
    """Apply :func:`validate_unique` to the ``name`` of the list item at this path."""
    return validate_unique(name, earlier, f"{item_path}.name", f"the name {name!r}")


def validate_schema_enum(value: str, struct: str, field: str, path: str) -> Causes:
    """Validate that the value is one of the schema's enum values for the struct's field."""
    return validate_one_of(value, openapi.struct_fields(struct)[field].values, path)


def validate_one_of(value: str | None, known: tuple[str, ...], path: str) -> Causes:
    """Validate that the value is one of ``known``. None means unset and is accepted."""
    if value is not None and value not in known:
        yield Cause(path, NOT_SUPPORTED, f"expected one of {', '.join(known)}, found {value!r}")


def validate_format(text: str | None, wrong: Callable[[str], str | None], path: str) -> Causes:
    """Validate a string's format. None means unset and is accepted.

    ``wrong`` is a format check, such as ``dns_label_error``, that returns an error message or None.
    """
    if isinstance(text, str) and (error := wrong(text)) is not None:
        yield Cause(path, INVALID, f"{text!r}: {error}")


def validate_formats(
    texts: Iterable[str | None], wrong: Callable[[str], str | None], path: str
) -> Causes:
    """Apply :func:`validate_format` to each item of the list at this path."""
    for index, text in enumerate(texts):
        yield from validate_format(text, wrong, f"{path}[{index}]")


def validate_items[T](
    indexed_items: Iterable[tuple[int, T]], validate: Callable[[T, str], Causes], path: str
) -> Causes:
    """Call ``validate(item, item_path)`` for each (index, item) of the list at this path."""
    for index, item in indexed_items:
        yield from validate(item, f"{path}[{index}]")


def validate_required(
    text: Any, path: str, wrong: Callable[[str], str | None] | None = None
) -> Causes:
    """Validate that a required field is set and passes the optional format check ``wrong``."""
    if not text:
        yield Cause(path, REQUIRED, "the field is missing")
    elif wrong is not None:
        yield from validate_format(text, wrong, path)


def validate_label_key(key: str, path: str) -> Causes:
    """Validate a label key."""
    if (error := not_a_key(key)) is not None:
        yield Cause(path, INVALID, f"{key!r}: {error}")
        if not key.rpartition("/")[2]:
            yield Cause(path, INVALID, f"{key!r}: expected a name like 'app' or 'example.com/app'")


def validate_labels(labels: Mapping[str, str], path: str) -> Causes:
    """Validate the keys and values of labels."""
    for key, value in labels.items():
        yield from validate_label_key(key, path)
        if (error := label_value_error(value)) is not None:
            yield Cause(path, INVALID, f"the label {key!r}, {value!r}: {error}")


def validate_label_selector(selector: LabelSelector, path: str) -> Causes:
    """Validate a label selector."""
    yield from validate_labels(selector.match_labels, f"{path}.matchLabels")
    yield from validate_selector_requirements(
        selector.match_expressions, f"{path}.matchExpressions"
    )


def validate_selector_requirements(
    given: Iterable[Requirement], path: str, *, numbers: bool = False
) -> Causes:
    """Validate selector requirements. ``numbers`` also allows the operators Gt and Lt."""
    for number, requirement in enumerate(given):
        item_path = f"{path}[{number}]"
        if requirement.operator in ("In", "NotIn"):
            if not requirement.values:
                message = "must be specified when `operator` is 'In' or 'NotIn'"
                yield Cause(f"{item_path}.values", REQUIRED, message)
        elif requirement.operator in ("Exists", "DoesNotExist"):
            if requirement.values:
                message = "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"
                yield Cause(f"{item_path}.values", FORBIDDEN, message)
        elif numbers and requirement.operator in ("Gt", "Lt"):
            if len(requirement.values) != 1:
                message = "must be specified single value when `operator` is 'Lt' or 'Gt'"
                yield Cause(f"{item_path}.values", REQUIRED, message)
        else:
            message = f"{requirement.operator!r} is not a valid selector operator"
            yield Cause(f"{item_path}.operator", INVALID, message)
        yield from validate_label_key(requirement.key, f"{item_path}.key")
        if requirement.operator not in ("Gt", "Lt"):
            yield from validate_formats(
                requirement.values, label_value_error, f"{item_path}.values"
            )
