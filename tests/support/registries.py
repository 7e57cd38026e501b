"""Restores the process-wide registries, so that no test sees what another has registered."""

import os
import site
import sys
from contextlib import contextmanager
from copy import copy
from importlib import import_module
from pathlib import Path

from wavetank.manifests import adapters

REGISTRIES = {
    "wavetank.core.models": ("_models", "_model_locations", "_rules", "_controllers"),
    "wavetank.core.secrets.secret_texts": (
        "HIDDEN_IN_TRACES",
        "HIDDEN_IN_MESSAGES",
        "LITERAL_PASSWORDS",
        "PASSWORDS_AFTER_WORDS",
        "WHOLE_VALUES",
        "QUOTED_VALUES",
        "SHORT_CODES",
    ),
    "wavetank.core.secrets.secret_lines": ("NEIGHBOURING_LINES",),
    "wavetank.manifests.secret_values": ("SECRET_VARIABLES",),
    "wavetank.core.extensions": ("_loaded", "_module_names"),
    "wavetank.programs.operators.mocks": ("_mocks",),
    "wavetank.core.defects.bank": ("_user_defects",),
    "wavetank.core.proofs.catalogue": ("_user_proofs",),
    "wavetank.core.traces.machines": ("_machines",),
    "wavetank.manifests.adapters": ("_adapters",),
    "wavetank.invariants.invariant": ("_declared",),
    "wavetank.invariants.own.tracking": ("_registered", "_periodic", "_singletons"),
    "wavetank.stateful.guard.opened_kubeconfigs": ("_unparsed", "_servers", "_mocks"),
    "wavetank.model.api.kind_names": ("_registered",),
}
"""The containers that users' code adds to, by module. List a new one here."""

_CONTAINERS = [
    getattr(import_module(module), name) for module, names in REGISTRIES.items() for name in names
]
_INVARIANTS = import_module("wavetank.invariants.invariant")._declared

# A user's adapter replaces a built-in one, which must be in the snapshot to be restored.
for _module in adapters._ADAPTER_MODULE_BY_GROUP.values():
    import_module(f"{adapters.__name__}.{_module}")


@contextmanager
def restored_registries():
    """Undo the registrations of the block, and forget the users' modules that made them."""
    snapshots = [copy(container) for container in _CONTAINERS]
    imported = list(sys.modules)
    try:
        yield
    finally:
        changed = [_restore(*pair) for pair in zip(_CONTAINERS, snapshots, strict=True)]
        if any(changed):  # a later import must run the module, and so register, again
            _forget_users_modules(sys.modules.keys() - imported)


def _restore(container, snapshot):
    """Put a container back in place, and return whether it had changed."""
    if container is _INVARIANTS and container != snapshot:
        # Built-in invariants are declared once, when their module is first needed.
        snapshot |= {
            name: invariant
            for name, invariant in container.items()
            if name not in snapshot and invariant.check.__module__.startswith("wavetank.")
        }
    if container == snapshot:
        return False
    container.clear()
    (container.extend if isinstance(container, list) else container.update)(snapshot)
    return True


def _forget_users_modules(names):
    for name in sorted(names, reverse=True):
        file = getattr(sys.modules[name], "__dict__", {}).get("__file__")
        if file is None or name.startswith("wavetank.") or _is_installed(Path(file)):
            continue
        del sys.modules[name]
        package, _, attribute = name.rpartition(".")
        if package in sys.modules:
            vars(sys.modules[package]).pop(attribute, None)


def _is_installed(file):
    folders = (Path(os.__file__).parent, *site.getsitepackages())
    return any(file.is_relative_to(folder) for folder in folders)
