"""The invariants that judge real components."""

from __future__ import annotations

from wavetank.extensions import invariants_for
from wavetank.invariants.applicability import judges_real_components
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.world import Model


def real_checker(model: Model[ControlPlane]) -> Checker[ControlPlane]:
    """Return the checker of a hunt: the guarantees, and the user's invariants."""
    return Checker.of(model, filter(judges_real_components, invariants_for(model)))
