"""No Kubernetes invariant calls the model function that it checks."""

from importlib import import_module
from inspect import unwrap

import pytest

from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.modules.discovery import invariant_modules, subcomponent_of

PACKAGES = ("wavetank.invariants.kube", "wavetank.invariants.feasibility")
MODULES = [module for package in PACKAGES for module in invariant_modules(package)[1:]]

READS_A_FIELD = {
    "component_name_of",
    "condition",
    "controller_of",
    "decode",
    "deep_copy_json",
    "digest",
    "encode",
    "encode_object",
    "enumerate_list_field",
    "evolve",
    "field_codecs",
    "format_resource_quantity",
    "format_time",
    "freeze",
    "frozen",
    "group_by",
    "group_pairs",
    "is_deleting",
    "key_of",
    "kind_by_name",
    "memoize_last_call",
    "memoize_recent_calls",
    "nested_object",
    "parse_json",
    "parse_quantity",
    "parse_resource_quantity",
    "parse_time",
    "request_target",
    "split_informer_name",
    "store_key",
    "store_prefix",
    "stored_name",
    "string_field",
    "struct_fields",
    "struct_name_of",
    "thaw",
    "try_parse_quantity",
    "value_at_path",
    "without_keys",
}
"""Functions that find, name, copy or remember something, and decide nothing."""

WHO_STANDS = {"election_candidates", "is_leader_election_enabled", "leaders"}
"""Who stands in an election and who leads: read from the processes."""

RUNS_IN_A_CONTAINER = {"command_time", "lost_exit_status", "read_script", "unsignalled_server"}
"""The container's shell. Invariants check what the kubelet does with its result, not the shell."""


@pytest.mark.parametrize("name", [*MODULES, "wavetank.invariants.selection"])
def test_invariants_do_not_call_the_model_functions_they_check(name: str) -> None:
    asked = sorted(
        f"{thing.__module__}.{word}"
        for word, thing in vars(import_module(name)).items()
        if str(getattr(thing, "__module__", "")).startswith("wavetank.model.")
        and hasattr(unwrap(thing), "__code__")
        and word not in READS_A_FIELD | WHO_STANDS | RUNS_IN_A_CONTAINER
    )
    assert not asked, "restate it in invariants/kube/oracle, from the documentation"


def test_invariants_import_nothing_from_checked_components() -> None:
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
    folders = {subcomponent_of(each) for each in invariants_for(model_named("kube"), None)}
    assert "scheduler" in folders
    assert "oracle" not in folders
