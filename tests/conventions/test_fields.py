"""Every field of a model class is documented in the class's docstring, as ``name``.

Or in that of a class above it, or of one of the same module that it refers to.
"""

from __future__ import annotations

import inspect
import pkgutil
import re
from collections.abc import Iterator
from importlib import import_module

import attrs
import pytest

import wavetank.model
from wavetank.model.stated_fields import setting_fields

MODULES = tuple(m.name for m in pkgutil.walk_packages(wavetank.model.__path__, "wavetank.model."))

EVERYWHERE = {"rest": "wavetank.model.api"}
"""Fields that all classes of a package have alike, and that its own docstring tells."""


def undocumented_fields(module: str) -> Iterator[str]:
    """The fields of a module's classes that neither their class nor a class above it tells."""
    for name, cls in vars(import_module(module)).items():
        if inspect.isclass(cls) and cls.__module__ == module and attrs.has(cls):
            reported = _documented_fields(cls)
            for field in setting_fields(cls):
                known = (
                    field.name in reported
                    or field.alias in reported
                    or _is_documented_by_package(module, field)
                )
                if not known and not field.name.startswith("_"):
                    yield f"{name}.{field.name}"


def _documented_fields(cls: type) -> set[str]:
    docs = " ".join(each.__doc__ or "" for each in cls.__mro__)
    around = vars(import_module(cls.__module__))
    for name in re.findall(r":class:`(\w+)`", docs):
        docs += getattr(around.get(name), "__doc__", None) or ""
    return set(re.findall(r"``(\w+)\b", docs))


def _is_documented_by_package(module: str, field: attrs.Attribute[object]) -> bool:
    package = EVERYWHERE.get(field.name)
    return package is not None and module.startswith(f"{package}.")


def test_every_field_is_documented() -> None:
    missing = [f"{module}: {field}" for module in MODULES for field in undocumented_fields(module)]
    assert not missing, f"say what they are, in the class's docstring as ``name``: {missing}"


@pytest.mark.parametrize("name", EVERYWHERE)
def test_shared_fields_are_documented_by_their_package(name: str) -> None:
    assert f"``{name}``" in (import_module(EVERYWHERE[name]).__doc__ or "")
