"""Gives a test the parts of a complete cluster, and finds the names in its code."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from attrs import evolve

from wavetank.core.extensions import user_invariants_for
from wavetank.core.models import model_named
from wavetank.manifests import Manifests
from wavetank.manifests.approximations import REPLICATION_CONTROLLER
from wavetank.manifests.inventory.further_parts import (
    complete_fields,
    has_fixed_parts,
    with_replication_controllers,
)
from wavetank.model.api.kind_names import built_in_kind_for
from wavetank.model.cluster.config import KubeConfig
from wavetank.stateful.options.watched_system_objects import SYSTEM_PARTS
from wavetank.stateful.pass_warnings import PLAIN_TEST_ATTRIBUTE
from wavetank.stateful.user_code.side_effects import SharedState

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass

_names: WeakKeyDictionary[type[Any], frozenset[str]] = WeakKeyDictionary()


def names_in_code(machine: MachineClass) -> frozenset[str]:
    """Return the identifiers and strings that a test's code reaches, and the parts of its paths.

    A name as in kubectl, such as ``pvc/data``, also gives its kind. A keyword ends with ``=``.
    """
    if machine not in _names:
        roots = getattr(machine, PLAIN_TEST_ATTRIBUTE, ())
        code = SharedState(machine, (*user_invariants_for(model_named(machine.model)), *roots))
        names = code.names | code.strings | {f"{each}=" for each in code.keywords}
        for text in code.strings:
            if match := re.fullmatch(r"([\w.-]*)/([\w.-]*)", text):
                names.update((built_in_kind_for(match[1]) or "", match[2]))
            elif text.startswith(("metadata.", "spec.", "data.")):
                names.update(text.split("."))
        _names[machine] = frozenset(names)
    return _names[machine]


def with_parts(
    cluster: KubeConfig, manifests: Manifests, parts: Collection[str], omitted: set[str]
) -> KubeConfig:
    """Return the cluster with these parts, except the ``omitted`` system objects."""
    if REPLICATION_CONTROLLER in parts and not (cluster.running or cluster.controllers):
        cluster = with_replication_controllers(cluster, manifests)
    return evolve(cluster, **complete_fields(cluster, parts, omitted=omitted))


def describe_omitted_parts(cluster: KubeConfig, omitted: set[str]) -> Iterator[str]:
    """Yield a note of the system objects that the user's controllers and observers do not meet."""
    if omitted and not has_fixed_parts(cluster):
        objects = ", ".join(text for part, text in SYSTEM_PARTS.items() if part in omitted)
        yield (
            "system objects left out, of kinds that your controller or invariant watches: "
            f"{objects} (to add them, query their kind with system=True)"
        )
