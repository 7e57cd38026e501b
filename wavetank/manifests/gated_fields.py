"""Checks manifests for fields behind a feature gate, under the settings of ``--feature-gates``."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from typing import Any

from wavetank.core.support.context_variables import setting
from wavetank.core.support.errors import errors_at
from wavetank.manifests.target_cluster import current_target_cluster
from wavetank.model.api.causes import Cause, FeatureGateCause
from wavetank.model.api.feature_gates import (
    GATES_ENABLED_IN_MODEL,
    disabled_gate_cause,
    disabled_gates,
    gated_fields,
    is_on_by_default,
    parse_gate_settings,
)
from wavetank.model.api.schema.tables import RELEASE
from wavetank.model.frozen_map import FrozenMap

_NO_SETTINGS: FrozenMap[str, bool] = FrozenMap()
_settings = ContextVar("feature_gates", default=_NO_SETTINGS)
_cached_disabled_gates = cache(disabled_gates)


@contextmanager
def override_feature_gates(text: str) -> Iterator[None]:
    """Within the block, read manifests with these gates, such as ``A=true,B=false``."""
    with errors_at("--feature-gates", ValueError):
        settings = FrozenMap(parse_gate_settings(text))
    with setting(_settings, settings):
        yield


def current_disabled_gates() -> frozenset[str]:
    """Return the gates that are off for the manifests being read."""
    return _cached_disabled_gates(_settings.get(), current_target_cluster().accepted_release)


def _assumed_gates() -> frozenset[str]:
    """Return the gates that the model has on, although the cluster may have them off."""
    release = current_target_cluster().accepted_release
    unset = GATES_ENABLED_IN_MODEL.difference(_settings.get())
    return frozenset(gate for gate in unset if not is_on_by_default(gate, release))


def enabled_controller_gates() -> FrozenMap[str, bool]:
    """Return the gates that are known to be on, and that change what a controller does."""
    enabled = GATES_ENABLED_IN_MODEL - current_disabled_gates() - _assumed_gates()
    return FrozenMap(dict.fromkeys(enabled, True))


def disabled_field_errors(data: Any, struct: str) -> Iterator[Cause]:
    """Yield an error for each field of an object whose gate is off."""
    for path, gate in gated_fields(data, struct, current_disabled_gates()):
        cause = disabled_gate_cause(path, gate)
        fix = f"remove the field, or pass --feature-gates {gate}=true if your cluster has it on"
        yield FeatureGateCause(path, cause.reason, f"{cause.message}; {fix}")


def off_by_default_field_warnings(data: Any, struct: str) -> Iterator[tuple[str, str]]:
    """Yield (path, warning) for each field that the model honours and a default cluster drops."""
    for path, gate in gated_fields(data, struct, _assumed_gates()):
        yield (
            path,
            f"simulated with the feature gate {gate} on; Kubernetes {RELEASE} has it off by "
            "default, and then drops this field",
        )
