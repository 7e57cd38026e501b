"""The names with which 0.7.0 chose the rules of a cluster."""

from __future__ import annotations

from wavetank.manifests import gated_fields
from wavetank.model.cluster.legacy_switches import LEGACY_FIELDS

REPLACEMENTS = {
    "CONTAINER_RULES": "wavetank.model.cluster.present_rules:with_present_rules",
    "is_gate_on_in_cluster": "wavetank.manifests.gated_fields:enabled_controller_gates",
}

FORMAT_8_RULES = ("default_cluster", "precise_kubelet")

CONTAINER_RULES = {name: True for name in LEGACY_FIELDS if name not in FORMAT_8_RULES}


def is_gate_on_in_cluster(gate: str) -> bool:
    """Return whether the user's cluster has the gate on: by default, or as the user has said."""
    return gate not in gated_fields.current_disabled_gates() | gated_fields._assumed_gates()
