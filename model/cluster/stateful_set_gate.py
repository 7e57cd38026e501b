"""The feature gate MaxUnavailableStatefulSet, which ``KubeConfig.feature_gates`` decides.

While it is off, the API server drops a StatefulSet's ``maxUnavailable``
(``dropStatefulSetDisabledFields`` in pkg/registry/apps/statefulset/strategy.go).
"""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.model.api.stateful_set import MAX_UNAVAILABLE_GATE, StatefulSet
from wavetank.model.cluster.config import KubeConfig


def has_max_unavailable(obj: Any) -> bool:
    """Return whether the object is a StatefulSet that sets ``maxUnavailable``."""
    update = obj.spec.update_strategy.rolling_update if isinstance(obj, StatefulSet) else None
    return update is not None and update.max_unavailable is not None


def without_disabled_field(config: KubeConfig, obj: Any) -> Any:
    """Return an object as this cluster's API server stores it."""
    if not has_max_unavailable(obj) or config.feature_gates.get(MAX_UNAVAILABLE_GATE):
        return obj
    strategy = obj.spec.update_strategy
    update = evolve(strategy.rolling_update, max_unavailable=None)
    spec = evolve(obj.spec, update_strategy=evolve(strategy, rolling_update=update))
    return evolve(obj, spec=spec)


def with_gate_if_used(config: KubeConfig) -> KubeConfig:
    """Turn the gate on if it is not stated, and an object, a patch or a request has its field."""
    is_used = (
        any(map(has_max_unavailable, (*config.objects, *config.edits, *(config.running or ()))))
        or any(e.kind == StatefulSet.kind and e.mentions("maxUnavailable") for e in config.patches)
        or any(
            each.collection.endswith("/statefulsets") and "maxUnavailable" in each.body
            for each in config.requests
        )
    )
    if not is_used or MAX_UNAVAILABLE_GATE in config.feature_gates:
        return config
    return evolve(config, feature_gates=config.feature_gates.set(MAX_UNAVAILABLE_GATE, True))
