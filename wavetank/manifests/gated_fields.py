"""Checks manifests for fields behind a feature gate, under the settings of ``--feature-gates``."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from typing import Any

from wavetank.core.context_variables import setting
from wavetank.core.errors import errors_at
from wavetank.manifests.target_cluster import (
    NEXT_RELEASE_HINT,
    accepts_next_release,
    current_target_cluster,
)
from wavetank.model.api.causes import Cause, FeatureGateCause
from wavetank.model.api.feature_gates import (
    FEATURE_GATES,
    disabled_gate_cause,
    disabled_gates,
    gated_fields,
    is_on_by_default,
    parse_gate_settings,
)
from wavetank.model.api.next_release import NEXT_RELEASE, new_fields
from wavetank.model.api.schema.tables import RELEASE
from wavetank.model.api.stateful_set import MAX_UNAVAILABLE_GATE
from wavetank.model.cluster.stateful_set_gate import has_max_unavailable
from wavetank.model.frozen_map import FrozenMap

_NO_SETTINGS: FrozenMap[str, bool] = FrozenMap()
_settings = ContextVar("feature_gates", default=_NO_SETTINGS)


@contextmanager
def override_feature_gates(text: str) -> Iterator[None]:
    """Within the block, read manifests with these gates, such as ``A=true,B=false``."""
    accepted_only = {"HPAScaleToZero", *(each.gate for each in new_fields().values() if each.gate)}
    with errors_at("--feature-gates", ValueError):
        settings = FrozenMap(parse_gate_settings(text, accepted_only))
    with setting(_settings, settings):
        yield


def current_gate_settings() -> FrozenMap[str, bool]:
    """Return the gates that the user has set for the manifests being read."""
    return _settings.get()


def current_disabled_gates() -> frozenset[str]:
    """Return the gates whose fields are errors in the manifests being read.

    Many charts set a StatefulSet's ``maxUnavailable``, so that only gets a warning.
    """
    return _disabled_gates(_settings.get(), current_target_cluster().accepted_release)


@cache
def _disabled_gates(settings: FrozenMap[str, bool], release: str) -> frozenset[str]:
    return disabled_gates(settings, release) - {MAX_UNAVAILABLE_GATE}


def is_gate_enabled(gate: str) -> bool:
    """Return whether a gate is on for the manifests being read. It may be of the next release."""
    if gate in FEATURE_GATES:
        return gate not in current_disabled_gates()
    return _settings.get().get(gate, False)


def controller_gates(objects: Iterable[Any]) -> FrozenMap[str, bool]:
    """Return ``KubeConfig.feature_gates``. A field that a real API server kept has its gate on."""
    is_dumped = any(each.metadata.uid and has_max_unavailable(each) for each in objects)
    is_on = _settings.get().get(MAX_UNAVAILABLE_GATE, is_dumped or accepts_next_release())
    return FrozenMap({MAX_UNAVAILABLE_GATE: True} if is_on else {})


def disabled_field_errors(data: Any, struct: str) -> Iterator[Cause]:
    """Yield an error for each field of an object whose gate is off."""
    for path, gate in gated_fields(data, struct, current_disabled_gates()):
        yield disabled_field_error(path, gate)


def disabled_field_error(path: str, gate: str) -> Cause:
    """Return the error for a field whose gate is off."""
    cause = disabled_gate_cause(path, gate)
    fix = f"remove the field, or pass --feature-gates {gate}=true if your cluster has it on"
    return FeatureGateCause(path, cause.reason, f"{cause.message}; {fix}", gate)


def describe_newer_default(gate: str) -> str:
    """Return the end of an error about a gate that only the next release has on, or ""."""
    is_new = gate in current_disabled_gates() and is_on_by_default(gate, NEXT_RELEASE)
    return f"; {NEXT_RELEASE_HINT}" if is_new and gate not in _settings.get() else ""


def dropped_field_warnings(stateful_set: Any) -> Iterator[tuple[str, str]]:
    """Yield (path, warning) if the cluster drops the ``maxUnavailable`` in this JSON data."""
    disabled = frozenset(() if controller_gates(()) else (MAX_UNAVAILABLE_GATE,))
    for path, gate in gated_fields(stateful_set, "apps/v1/StatefulSet", disabled):
        yield (
            path,
            f"Kubernetes {RELEASE} drops this field, and replaces one pod at a time, unless the "
            f"feature gate {gate} is on",
        )
