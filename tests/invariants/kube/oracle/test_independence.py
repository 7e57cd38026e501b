"""No Kubernetes invariant calls the model function that it checks."""

from importlib import import_module

import pytest

from wavetank.core.extensions import invariants_for
from wavetank.core.models import layer_named
from wavetank.core.support.discovery import invariant_modules, subcomponent_of

PACKAGES = ("wavetank.invariants.kube", "wavetank.invariants.feasibility")
MODULES = [module for package in PACKAGES for module in invariant_modules(package)[1:]]

READS_A_FIELD = {
    "component_of",
    "condition",
    "controller_of",
    "decode",
    "encode",
    "encode_object",
    "evolve",
    "format_amount",
    "format_time",
    "freeze",
    "frozen",
    "is_deleting",
    "items_of",
    "json_value",
    "key_of",
    "kind_named",
    "layout",
    "once",
    "parse_amount",
    "parse_quantity",
    "parse_time",
    "process_and_stream",
    "recent",
    "store_key",
    "store_prefix",
    "stored_name",
    "struct",
    "struct_of",
    "target_of",
    "text_of",
    "thaw",
    "within",
}
"""Functions that find, name, copy or remember something, and decide nothing."""

WHO_STANDS = {"candidates", "elects", "leaders"}
"""Who stands in an election and who leads: read from the processes."""


@pytest.mark.parametrize("name", [*MODULES, "wavetank.invariants.selection"])
def test_an_invariant_has_definitions_of_its_own(name: str) -> None:
    asked = sorted(
        f"{thing.__module__}.{word}"
        for word, thing in vars(import_module(name)).items()
        if str(getattr(thing, "__module__", "")).startswith("wavetank.model.")
        and hasattr(thing, "__code__")
        and word not in READS_A_FIELD | WHO_STANDS
    )
    assert not asked, "restate it in invariants/kube/oracle, from the documentation"


def test_nothing_is_imported_from_who_decides() -> None:
    """Not even a constant: a wrong one would be right here too."""
    deciders = ("controllers", "scheduler", "kubelet")
    found = [
        f"{name}: {thing.__module__}"
        for name in MODULES
        for thing in vars(import_module(name)).values()
        if str(getattr(thing, "__module__", "")).startswith(
            tuple(f"wavetank.model.{each}" for each in deciders)
        )
    ]
    assert not found


def test_the_oracle_declares_no_invariant() -> None:
    folders = {subcomponent_of(each) for each in invariants_for(layer_named("kube"), None)}
    assert "scheduler" in folders
    assert "oracle" not in folders
