"""Looks up invariants across all models, for the listings, completion and the reference pages."""

from __future__ import annotations

from collections.abc import Iterable

from attrs import frozen

from wavetank.core.extensions import invariants_for
from wavetank.core.models import all_models, model_named
from wavetank.core.modules.discovery import subcomponent_of
from wavetank.core.runs.step_failures import IMPLICIT_INVARIANTS
from wavetank.invariants.invariant import Invariant


@frozen
class InvariantEntry:
    """An invariant, and the names of the ``models`` that check it."""

    invariant: Invariant
    models: tuple[str, ...]


def all_invariants(models: Iterable[str] | None = None) -> dict[str, InvariantEntry]:
    """Return the invariants of these models by name, sorted by component, kind and name.

    Without ``models``, all are returned, including the checks that are part of every run.
    """
    names = [entry.name for entry in all_models()] if models is None else list(models)
    found: dict[str, InvariantEntry] = {}
    for name in names:
        implicit = IMPLICIT_INVARIANTS if models is None else ()
        for each in (*invariants_for(model_named(name), None), *implicit):
            known = found[each.name].models if each.name in found else ()
            found[each.name] = InvariantEntry(each, (*known, name))
    return dict(sorted(found.items(), key=lambda item: _sort_key(item[1].invariant)))


def _sort_key(invariant: Invariant) -> tuple[str, ...]:
    return invariant.component, subcomponent_of(invariant), invariant.kind.value, invariant.name


def component_path(invariant: Invariant) -> str:
    """Return the component with its subcomponent, such as ``raft`` or ``kube/scheduler``."""
    return "/".join(filter(None, (invariant.component, subcomponent_of(invariant))))


def docstring_summary(text: str) -> str:
    """Return the first paragraph of a docstring on one line."""
    return " ".join(text.strip().split("\n\n")[0].split()).replace("``", "`")
