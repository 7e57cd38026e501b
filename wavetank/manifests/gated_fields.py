"""Checks manifests for fields behind a feature gate, under the settings of ``--feature-gates``."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from wavetank.core.support.context_variables import setting
from wavetank.core.support.errors import errors_at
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
from wavetank.model.values import frozen


@frozen
class _FeatureGateState:
    """The ``disabled`` gates, and those that only the model has on (``assumed``)."""

    disabled: frozenset[str]
    assumed: frozenset[str]


def _gate_state_from_settings(settings: dict[str, bool]) -> _FeatureGateState:
    assumed = (
        gate
        for gate in GATES_ENABLED_IN_MODEL
        if gate not in settings and not is_on_by_default(gate)
    )
    return _FeatureGateState(disabled_gates(settings), frozenset(assumed))


_DEFAULT_GATE_STATE = _gate_state_from_settings({})
_current = ContextVar("feature_gates", default=_DEFAULT_GATE_STATE)


@contextmanager
def override_feature_gates(text: str) -> Iterator[None]:
    """Within the block, read manifests with these gates, such as ``A=true,B=false``."""
    with errors_at("--feature-gates", ValueError):
        state = _gate_state_from_settings(parse_gate_settings(text))
    with setting(_current, state):
        yield


def current_disabled_gates() -> frozenset[str]:
    """Return the gates that are off for the manifests being read."""
    return _current.get().disabled


def enabled_controller_gates() -> FrozenMap[str, bool]:
    """Return the gates that the user has turned on, and that change what a controller does."""
    state = _current.get()
    return FrozenMap(dict.fromkeys(GATES_ENABLED_IN_MODEL - state.disabled - state.assumed, True))


def disabled_field_errors(data: Any, struct: str) -> Iterator[Cause]:
    """Yield an error for each field of an object whose gate is off."""
    for path, gate in gated_fields(data, struct, _current.get().disabled):
        cause = disabled_gate_cause(path, gate)
        fix = f"remove the field, or pass --feature-gates {gate}=true if your cluster has it on"
        yield FeatureGateCause(path, cause.reason, f"{cause.message}; {fix}")


def off_by_default_field_warnings(data: Any, struct: str) -> Iterator[tuple[str, str]]:
    """Yield (path, warning) for each field that the model honours and a default cluster drops."""
    for path, gate in gated_fields(data, struct, _current.get().assumed):
        yield (
            path,
            f"simulated with the feature gate {gate} on; Kubernetes {RELEASE} has it off by "
            "default, and then drops this field",
        )
