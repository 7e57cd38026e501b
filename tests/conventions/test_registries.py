"""Registrations do not outlast the test that made them."""

import sys
from importlib import import_module

import pytest

from tests.support.paths import ROOT
from tests.support.registries import REGISTRIES, restored_registries
from wavetank.core.extensions import invariants_for, load_extensions
from wavetank.core.models import all_models, model_named
from wavetank.manifests.adapters import adapter, adapter_for

INVARIANT = '''
from wavetank import always

@always("raft")
def declared_by_a_test(state):
    """Always holds."""
    yield from ()
'''


def registry_contents():
    return {
        (module, name): set(getattr(import_module(module), name))
        for module, names in REGISTRIES.items()
        for name in names
    }


def raft_invariants():
    return {invariant.name for invariant in invariants_for(model_named("raft"))}


@pytest.mark.slow
@pytest.mark.parametrize(
    "example", ["controller", "defect", "fault", "invariant", "proof", "model"]
)
def test_an_extension_file_is_unloaded_and_can_be_loaded_again(example):
    for entry in all_models():
        invariants_for(model_named(entry.name))
    with restored_registries():
        load_extensions([str(ROOT / f"examples/own_{example}.py")])
        loaded = registry_contents()
    unloaded = registry_contents()
    with restored_registries():
        load_extensions([str(ROOT / f"examples/own_{example}.py")])
        assert registry_contents() == loaded
    assert registry_contents() == unloaded
    changed = {module for (module, name), keys in loaded.items() if keys != unloaded[module, name]}
    assert changed > {"wavetank.core.extensions"}


def test_a_module_registers_again_when_a_later_test_imports_it(tmp_path, monkeypatch):
    (tmp_path / "some_invariants.py").write_text(INVARIANT)
    monkeypatch.syspath_prepend(tmp_path)
    for _ in range(2):
        with restored_registries():
            import_module("some_invariants")
            inside = raft_invariants()
        assert inside - raft_invariants() == {"declared_by_a_test"}
        assert "some_invariants" not in sys.modules


def test_a_replaced_built_in_adapter_is_restored():
    kind = "Rollout.argoproj.io"
    with restored_registries():
        replacement = adapter(kind)(lambda resource, inputs: ())
        assert adapter_for(kind).translate is replacement
    assert adapter_for(kind).translate.__module__.startswith("wavetank.manifests.adapters.")
