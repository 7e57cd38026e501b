"""Checks manifests for fields behind a feature gate, under the settings of ``--feature-gates``."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from wavetank.core.support.errors import BadInput
from wavetank.model.api.causes import Cause, GatedCause
from wavetank.model.api.feature_gates import (
    ON_IN_MODEL,
    disabled_gates,
    gate_cause,
    gated_fields,
    is_on_by_default,
    parse_gate_settings,
)
from wavetank.model.api.schema.tables import RELEASE
from wavetank.model.values import frozen


@frozen
class _Gates:
    """The ``disabled`` gates, and those that only the model has on (``assumed``)."""

    disabled: frozenset[str]
    assumed: frozenset[str]


def _gates_of(settings: dict[str, bool]) -> _Gates:
    assumed = (gate for gate in ON_IN_MODEL if gate not in settings and not is_on_by_default(gate))
    return _Gates(disabled_gates(settings), frozenset(assumed))


_DEFAULT = _gates_of({})
_current = ContextVar("feature_gates", default=_DEFAULT)


@contextmanager
def feature_gates(text: str) -> Iterator[None]:
    """Within the block, read manifests with these gates, such as ``A=true,B=false``."""
    try:
        token = _current.set(_gates_of(parse_gate_settings(text)))
    except ValueError as error:
        raise BadInput(f"--feature-gates: {error}") from None
    try:
        yield
    finally:
        _current.reset(token)


def gates_turned_off() -> frozenset[str]:
    """Return the gates that are off for the manifests being read."""
    return _current.get().disabled


def disabled_fields(data: Any, struct: str) -> Iterator[Cause]:
    """Yield an error for each field of an object whose gate is off."""
    for path, gate in gated_fields(data, struct, _current.get().disabled):
        cause = gate_cause(path, gate)
        fix = f"remove the field, or pass --feature-gates {gate}=true if your cluster has it on"
        yield GatedCause(path, cause.reason, f"{cause.message}; {fix}")


def assumed_fields(data: Any, struct: str) -> Iterator[tuple[str, str]]:
    """Yield (path, warning) for each field that the model honours and a default cluster drops."""
    for path, gate in gated_fields(data, struct, _current.get().assumed):
        yield (
            path,
            f"simulated with the feature gate {gate} on; Kubernetes {RELEASE} has it off by "
            "default, and then drops this field",
        )
