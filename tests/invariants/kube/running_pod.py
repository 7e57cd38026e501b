"""A running pod of the converged example cluster, and a builder for write events."""

from __future__ import annotations

from typing import Any

from tests.invariants.kube.test_convergence import PLANE
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.observed import ApiEvent

STEP = PassTime(1)

POD: Pod = PLANE.objects("Pod")[0]


def event(verb: str, before: Any, obj: Any, by: str, request: Any) -> ApiEvent:
    meta = obj.metadata
    return ApiEvent(verb, obj.kind, key_of(obj), meta.uid, 99, by, obj, before, request, 100)


KEY, NODE, UID = key_of(POD), POD.spec.node_name, POD.metadata.uid
